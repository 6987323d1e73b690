"""All terminal output. Parameter names in library messages are rewritten as command-line options."""

import logging
import re
from collections.abc import Callable, Collection, Sequence

import click

from .._core.errors import MotionveilError
from .._core.printable import printable

_MAX_LINE_LENGTH = 2000  # characters
_OPTIONS = {"areas": "--area", "masks": "--mask", "scale": "--flow-scale", "whole_frame": "--hide everything"}
"""The parameters whose options have other names."""


def say(text: object, *, error: bool = False) -> None:
    """Print one line, to standard error if `error` is set. Control characters in the text are escaped."""
    line = printable(with_options(str(text)) if error else text)
    if len(line) > _MAX_LINE_LENGTH:
        line = f"{line[: _MAX_LINE_LENGTH // 2]} … {line[-_MAX_LINE_LENGTH // 2 :]}"
    click.echo(line, err=error)


def is_quiet() -> bool:
    """Whether the user has asked for no progress and summaries."""
    return not logging.getLogger("motionveil").isEnabledFor(logging.INFO)


def tell(text: object) -> None:
    """Print a line of a summary, unless the user has asked for none."""
    if not is_quiet():
        say(text)


def with_options(message: str) -> str:
    """Replace parameters in a message by options: `overwrite=True` becomes --overwrite, `flow="dis"` --flow dis."""

    def option(match: re.Match[str]) -> str:
        name, value = match.groups()
        flag = _OPTIONS.get(name, f"--{name.replace('_', '-')}")
        return flag if value in (None, "True") else " ".join([flag, value.strip('"')])

    return re.sub(r"(?<![\w/])`(\w+)(?:=([^`]*))?`(?!\.?\w)", option, message)


def say_failures(errors: Collection[str], total: int) -> None:
    """Print a summary of the failed items."""
    for error in errors:
        say(f"motionveil: error: {error}", error=True)
    if errors:
        others = "; the others are complete" if len(errors) < total else ""
        say(f"motionveil: {len(errors)} of {total} failed{others}", error=True)


def for_each[Item](items: Sequence[Item], work: Callable[[Item], None]) -> int:
    """Process all items. If one of several fails, report it and continue. Returns the exit code."""
    errors = []
    for item in items:
        try:
            work(item)
        except MotionveilError as error:
            if len(items) == 1:
                raise
            errors.append(str(error))
    say_failures(errors, len(items))
    return 2 if errors else 0
