"""Settings that are type-checked at runtime, whether they come from files or from callers."""

from collections.abc import Mapping
from dataclasses import MISSING, fields
from math import isfinite
from pathlib import Path
from typing import Annotated, Any, ClassVar, Literal, get_args, get_origin, get_type_hints

import msgspec

from motionveil import OptionError

ASSETS = Path(__file__).resolve().parent / "assets"  # page templates and tables that are part of the package
MOST = 1_000_000
Count = Annotated[int, msgspec.Meta(ge=1, le=MOST)]
CountOrNone = Annotated[int, msgspec.Meta(ge=0, le=MOST)]
Share = Annotated[float, msgspec.Meta(ge=0, le=1)]
Positive = Annotated[float, msgspec.Meta(gt=0)]
NotNegative = Annotated[float, msgspec.Meta(ge=0)]

_WORDS = {  # msgspec error phrases → plain wording
    " | null": "", "`int`": "a whole number", "`float`": "a number", "`str`": "a text", "`bool`": "true or false",
    "`array`": "a list", "`object`": "a table", ">= ": "of at least ", "<= ": "of at most ", "> ": "above ",
    "< ": "below ",
}  # fmt: skip


class TypedSettings:
    """Base class for frozen settings dataclasses. Raises OptionError, naming the field, on a type mismatch."""

    __dataclass_fields__: ClassVar[dict[str, Any]]

    def __post_init__(self) -> None:
        for name, kind in kinds_of(type(self)).items():
            checked(getattr(self, name), kind, name)


def kinds_of(settings: type) -> dict[str, Any]:
    """The fields of a dataclass with their annotated types."""
    hints = get_type_hints(settings, include_extras=True)
    return {item.name: hints[item.name] for item in fields(settings)}


def checked(value: Any, kind: Any, name: str) -> Any:
    """Coerce a value to its type; lists become tuples. Raises OptionError, with this name, on a mismatch."""
    key, of, where = name.partition(" of ")
    if isinstance(value, Mapping) and get_origin(kind) is Mapping:
        return {each: checked(item, get_args(kind)[1], f"{key}.{each}{of}{where}") for each, item in value.items()}
    try:
        found = msgspec.convert(value, kind)
        if isinstance(value, float) and not isfinite(value):
            raise msgspec.ValidationError("Expected `float`")
    except msgspec.ValidationError as error:
        text, _, place = str(error).partition(" - at `$")
        wanted = text.removeprefix("Expected ").partition(", got")[0]
        for code, words in _WORDS.items():
            wanted = wanted.replace(code, words)
        for one in (kind, *get_args(kind)):
            if get_origin(one) is Literal:
                wanted = f"one of {', '.join(get_args(one))}"
        raise OptionError(f"{key}{place.rstrip('`')}{of}{where} must be {wanted}, not {value!r:.200}") from None
    return found if isinstance(value, list) else value  # 1 is not converted to 1.0, because hashes depend on it


def read_settings[Made: "TypedSettings"](settings: type[Made], table: Any, where: str) -> Made:
    """Create settings from a TOML table. where: the name of the table in error messages.

    Raises OptionError if it is not a table, or for settings that are unknown, missing or invalid.
    """
    kinds = kinds_of(settings)
    check_names_of(table, kinds, where)
    for item in fields(settings):
        if item.default is MISSING and item.default_factory is MISSING and not table.get(item.name):
            raise OptionError(f"{item.name} of {where} is missing; write for instance: {item.name} = …")
    given = {name: checked(value, kinds[name], f"{name} of {where}") for name, value in table.items()}
    try:
        return settings(**given)
    except OptionError as error:
        raise OptionError(f"{where}: {error}") from None


def check_names_of(table: Any, known: Mapping[str, Any], where: str) -> None:
    """Raise OptionError if this is not a table, or contains an unknown setting."""
    if not isinstance(table, Mapping):
        raise OptionError(
            f"{where} must be a table, not {table!r}; write {where.partition(' of ')[0]} above its settings"
        )
    if unknown := set(table) - set(known):
        raise OptionError(f"{where} has a setting {min(unknown)!r} that does not exist; there are {', '.join(known)}")
