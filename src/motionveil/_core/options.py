"""Creates registered classes by name, and checks their options."""

import inspect
import types
import typing
from collections.abc import Callable, Mapping
from functools import partial
from math import isfinite
from typing import Any

from .errors import OptionError

_TYPE_NAMES = {float: "a number", int: "an integer", bool: "true or false", str: "a name"}


def create[Made](kind: str, table: Mapping[str, Callable[..., Made]], name: str, options: Mapping[str, object]) -> Made:
    """Instantiate a registered class by name. Raises OptionError for an unknown name or option."""
    if name not in table:
        raise OptionError(f"unknown {kind} {name!r}; choose from {', '.join(table)}")
    known = inspect.signature(table[name]).parameters
    if unknown := [option for option in options if option not in known]:
        raise OptionError(f"the {kind} {name} has no option {unknown[0]}; omit it, or choose another `{kind}`")
    check_values(f"the {kind} {name}", table[name], options)
    try:
        return table[name](**options)
    except (TypeError, ValueError) as error:
        given = ", ".join(f"{key}={value}" for key, value in options.items())
        raise OptionError(f"the {kind} {name} does not accept {given} ({error})") from error


def check_values(owner: str, target: Callable[..., object], options: Mapping[str, object]) -> None:
    """Check numbers, booleans and strings against the annotations of a target. owner: its name in messages."""
    while isinstance(target, partial):
        target = target.func
    try:
        hints = typing.get_type_hints(target.__init__ if isinstance(target, type) else target)  # type: ignore[misc]
    except NameError:  # annotations that are imported for type checkers only
        return
    for name, value in options.items():
        if name not in hints or not isinstance(value, bool | int | float | str):
            continue
        is_union = typing.get_origin(hints[name]) in (typing.Union, types.UnionType)
        kinds = typing.get_args(hints[name]) if is_union else (hints[name],)
        if not any(_fits(value, kind) for kind in kinds):
            choices = [f"one of {', '.join(map(str, typing.get_args(kind)))}" for kind in kinds if _is_literal(kind)]
            expected = " or ".join([*choices, *(_TYPE_NAMES[kind] for kind in kinds if kind in _TYPE_NAMES)])
            raise OptionError(f"invalid {name}={value!r:.60} for {owner}; give {expected or 'something else'}")


def _is_literal(kind: Any) -> bool:
    return typing.get_origin(kind) is typing.Literal


def _fits(value: bool | int | float | str, kind: Any) -> bool:
    if isinstance(value, float) and not isfinite(value):
        return False
    if kind in (Any, object) or (_is_literal(kind) and value in typing.get_args(kind)):
        return True
    if isinstance(value, bool | str):
        return kind is type(value)
    return kind is float or (kind is int and isinstance(value, int))
