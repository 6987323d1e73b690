"""Creates registered classes by name, and checks their options."""

from __future__ import annotations

import inspect
import types
import typing
from collections.abc import Callable, Mapping
from functools import partial
from math import isfinite
from typing import Any, TypeVar

from .._core.errors import OptionError
from .._core.types import UInt8Array
from ..fillers import FILLERS, Filler
from ..noise import NoiseStatistics
from ..selective.template_transfer import Frames, frames_for

Made = TypeVar("Made")
_TYPE_NAMES = {float: "a number", int: "an integer", bool: "true or false", str: "a name"}


def create(kind: str, table: Mapping[str, Callable[..., Made]], name: str, options: Mapping[str, object]) -> Made:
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


def make_filler(
    name: str,
    /,
    *,
    seed: int | None = None,
    frames: Frames | UInt8Array | None = None,
    **options: object,
) -> Filler:
    """Create a filler of the table `FILLERS` by name.

    Args:
        name: Name of the filler.
        seed: Seed of its noise.
        frames: Frames from which `statistics="video"` is measured, (T, H, W, 3) uint8 RGB, or a function that returns
            them.
        options: Options of the filler.

    Raises:
        OptionError: Unknown name or option.

    Example:
        ```
        filler = make_filler("pixelate", cell=16)
        ```
    """
    if options.get("statistics") == "video":
        measured = frames_for("measuring the statistics of the noise", "choose other `statistics`", frames)
        options["statistics"] = NoiseStatistics.of(measured)
    known = inspect.signature(FILLERS[name]).parameters if name in FILLERS else {}
    options |= {"seed": seed} if "seed" in known else {}
    return create("filler", FILLERS, name, options)


def check_filler_options(name: str, options: Mapping[str, object]) -> None:
    """Raise OptionError for filler options that are set elsewhere, unknown or unusable."""
    if taken := sorted({"seed", "frames"} & set(options)):
        remedy = "set it as the `seed` of the run" if "seed" in taken else "omit it"
        raise OptionError(f"{taken[0]} is not an option of the filler {name} here; {remedy}")
    given: dict[str, Any] = {key: value for key, value in options.items() if value != "video"}
    make_filler(name, **given)


def check_values(owner: str, target: Callable[..., object], options: Mapping[str, object]) -> None:
    """Check options of basic types (numbers, booleans, strings) against the parameters' annotations.

    Args:
        owner: What the options belong to, for messages.
        target: A class or function with annotated parameters.
        options: Values by parameter name. Objects of other types are not checked.
    """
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
