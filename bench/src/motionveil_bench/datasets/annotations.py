"""Reads annotation files. Errors include the file name and line number."""

import csv
import json
import re
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any

from motionveil import InputError

from ..files import read_text

Line = Mapping[str, str]  # the values of one line by column


def read_lines[Item](
    path: Path, parse: Callable[[Line], Item], columns: Sequence[str] = (), *, ends_early: bool = False
) -> list[Item]:
    """Parse each row of a CSV file with a header.

    Args:
        path: The file.
        parse: May raise ValueError, LookupError or TypeError for a malformed line.
        columns: Column names for a headerless, whitespace-separated file.
        ends_early: Whether trailing values may be missing.

    Raises InputError for a malformed line (with its number), or if there are no rows.
    """
    names, items = list(columns), []
    for number, line in enumerate(read_text(path, most=1_000_000_000).removeprefix("\ufeff").splitlines(), 1):
        values = line.split() if columns else [value.strip() for value in next(csv.reader([line]), [])]
        if not any(values):
            continue
        if not names:
            names = values
            continue
        try:
            if len(values) > len(names) or (len(values) < len(names) and not ends_early):
                raise ValueError(f"it has {len(values)} values where {len(names)} belong")
            items.append(parse(dict(zip(names, values, strict=False))))
        except (ValueError, LookupError, TypeError) as error:
            raise InputError(
                f"{path}, line {number}, cannot be used ({error}): {line}; mend it, or take the file from the original "
                "archive again"
            ) from error
    if not items:
        raise InputError(f"{path} names no clip; take it from the original archive again")
    return items


def span_of(line: Line, first: str, last: str) -> tuple[int, int]:
    """Convert a 1-based inclusive frame range in two columns to a 0-based (start, stop)."""
    start, stop = int(line[first]) - 1, int(line[last])
    if not 0 <= start < stop:
        raise ValueError(f"the clip goes from frame {start + 1} to {stop}")
    return start, stop


def groups_of(pattern: re.Pattern[str], text: str) -> tuple[str, ...]:
    """Match a whole name against a pattern and return the groups. Raises ValueError if it does not match."""
    match = pattern.fullmatch(text)
    if match is None:
        raise ValueError(f"{text!r} is no such name")
    return match.groups()


def read_json(path: Path) -> Any:
    """Read a JSON file. Raises InputError, with the line number, if it is malformed."""
    try:
        return json.loads(read_text(path, most=1_000_000_000))
    except json.JSONDecodeError as error:
        raise InputError(
            f"{path}, line {error.lineno}: this is no JSON ({error.msg}); take it from the original archive again"
        ) from error
