"""Settings in project files, which `motionveil studio` writes and `--settings` reads."""

from __future__ import annotations

import base64
import binascii
import inspect
import json
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any, Literal, TypeVar

import numpy as np

from .._core.atomic_files import read_small_text
from .._core.errors import OptionError
from ..fillers import FILLERS
from ..noise import PALETTES
from ..obfuscation.presets import PRESETS, Preset, get_preset
from ..obfuscation.tables import check_values
from ..rendering.areas import MovingShape, Polygon, Rectangle, ShapeStep, Stroke
from ..rendering.selection import Pick, Where
from ..selective.templates import ATTRIBUTES, Template, TemplateLibrary, default_library
from ..video import Encoding

PROJECT_FORMAT = "motionveil-project-1"
Area = Rectangle | Polygon | Stroke | MovingShape
Made = TypeVar("Made")
_MOST, _MOST_POINTS = 500, 20_000  # limits: names, areas or people per file; points or path steps per shape
_MOST_TEXT = 100_000  # maximum length of an encoded descriptor


@dataclass(frozen=True)
class ClickedTemplate:
    """A template that was created from a point in a video, as in a project file; see `make_template`."""

    name: str
    vector: str  # its descriptor, little-endian float32 in Base64
    fingerprint: str
    origin: str
    x: float = 0.0  # the point, in pixels of the frame and seconds
    y: float = 0.0
    time: float = 0.0
    begin: float = 0.0  # and `full`: see `Template.span`
    full: float = 1.0

    def __post_init__(self) -> None:
        if self.name in (*ATTRIBUTES, "other_person"):
            raise OptionError(f"{self.name} is built in; give the template another name")
        self.template()

    @classmethod
    def of(cls, template: Template, x: float, y: float, time: float) -> ClickedTemplate:
        """Store a template that was created at this point."""
        vector = base64.b64encode(template.vector.astype("<f4").tobytes()).decode()
        return cls(template.name, vector, template.fingerprint, template.origin, x, y, time, *template.span)

    def template(self) -> Template:
        """The template. Raises OptionError if its descriptor is damaged, and TemplateError if it is invalid."""
        try:
            data = base64.b64decode(self.vector, validate=True)
            vector = np.frombuffer(data, "<f4").astype(np.float32)
        except (binascii.Error, ValueError) as error:
            raise OptionError(f"the template {self.name[:60]!r} is damaged; create it again") from error
        return Template(self.name, vector, self.fingerprint, self.origin, (self.begin, self.full))


@dataclass(frozen=True)
class Settings:
    """What to hide and how."""

    hide: tuple[str, ...] = ("person",)  # template and group names; may be empty
    templates: tuple[ClickedTemplate, ...] = ()  # project templates, usable in `hide`
    areas: tuple[Area, ...] = ()  # extra shapes to hide, in pixels of the frame, with times in seconds
    who: Literal["everyone", "only", "except"] = "everyone"  # whether to hide all, only `people`, or all but these
    people: tuple[int, ...] = ()  # their numbers, see `Track`
    leave_out: tuple[Pick, ...] = ()  # false detections, see `Where.leave_out`
    whole_frame: bool = False  # hide everything
    preset: str = "secure"  # a key of `PRESETS`
    fill: str = "stand_in"  # a key of `FILLERS`
    palette: str = "slate"  # colours of the noise, for fillers with noise
    smallest_person: float | None = None  # height in pixels of the smallest people to find; None: the preset's
    audio: Literal["drop", "keep"] = "drop"
    seed: int | None = None  # for experiments only, see `build_obfuscator`

    def __post_init__(self) -> None:
        choices: dict[str, Collection[str]] = {
            "preset": PRESETS, "fill": FILLERS, "palette": PALETTES, "who": ("everyone", "only", "except"),
            "audio": ("drop", "keep"),
        }  # fmt: skip
        for name, known in choices.items():
            if getattr(self, name) not in known:
                raise OptionError(f"no {name} {getattr(self, name)!r}; choose from {', '.join(known)}")
        if self.smallest_person is not None and not 4 <= self.smallest_person <= 4320:
            raise OptionError(f"the smallest person must be 4 to 4320 pixels high, not {self.smallest_person:g}")
        if self.seed is not None and not 0 <= self.seed < 2**63:
            raise OptionError("the seed must be a whole number from 0 on")
        names = [template.name for template in self.templates]
        if len(set(names)) < len(names):
            raise OptionError("two templates of a project have the same name; rename one of them")

    @property
    def hides_nothing(self) -> bool:
        """Whether nothing is selected yet, so that `where` raises an error."""
        return not (self._names or self.areas or self.whole_frame)

    @property
    def _names(self) -> tuple[str, ...]:
        """Names to detect. If no person is to be hidden, these are templates of objects only."""
        if self.who != "only" or self.people:
            return self.hide
        things = {template.name for template in self.templates}
        return tuple(name for name in self.hide if name in things)

    def where(self) -> Where:
        """The regions to hide. Raises OptionError if nothing is selected."""
        if self.hides_nothing:
            raise OptionError(
                "nothing would be hidden; choose a person and at least one part of people, or draw an area"
            )
        return Where(
            hide=self._names, areas=self.areas, leave_out=self.leave_out, whole_frame=self.whole_frame,
            keep_people=self.people if self.who == "except" else (),
            only_people=self.people if self.who == "only" else (),
        )  # fmt: skip

    def library(self) -> TemplateLibrary:
        """The templates to choose from: those of this project, and those of `default_library`."""
        return default_library().with_templates(template.template() for template in self.templates)

    def make_preset(self) -> Preset:
        """The preset with the chosen filler."""
        preset = get_preset(self.preset)
        if self.smallest_person is not None:
            preset = preset.with_features(preset.features, smallest_person=self.smallest_person)
        takes_palette = "palette" in inspect.signature(FILLERS[self.fill]).parameters
        return preset.with_filler(self.fill, **({"palette": self.palette} if takes_palette else {}))

    def encoding(self) -> Encoding:
        """How to encode the result."""
        return Encoding(audio=self.audio)

    def as_record(self) -> dict[str, Any]:
        """The settings as JSON-serialisable data."""
        return {
            **vars(self),
            "hide": list(self.hide),
            "templates": [dict(vars(template)) for template in self.templates],
            "areas": [area_record(area) for area in self.areas],
            "people": list(self.people),
            "leave_out": [pick._asdict() for pick in self.leave_out],
        }

    @classmethod
    def from_record(cls, record: object) -> Settings:
        """Create settings from the result of `as_record`. Raises OptionError if it is invalid."""
        if not isinstance(record, Mapping):
            raise OptionError("settings must be a table of names and values; save them again in motionveil studio")
        if strange := sorted(str(key) for key in record if key not in cls.__dataclass_fields__):
            raise OptionError(f"unknown setting {strange[0]!r}; remove it, or update motionveil")
        elements: dict[str, Callable[[Any], Any]] = {
            "hide": _name, "templates": partial(_made, ClickedTemplate), "areas": area_from, "people": _number,
            "leave_out": partial(_made, Pick),
        }  # fmt: skip
        lists = {
            key: tuple(element(each) for each in _list(key, record[key]))
            for key, element in elements.items()
            if record.get(key) is not None
        }
        return _made(cls, {key: value for key, value in record.items() if key not in elements}, **lists)


def _list(name: str, value: object, most: int = _MOST) -> Sequence[Any]:
    if not isinstance(value, list) or len(value) > most:
        raise OptionError(f"{name} must be a list of at most {most}")
    return value


def _name(value: object) -> str:
    if not isinstance(value, str) or not value:
        raise OptionError("hide must be a list of names, such as head or hand")
    return value


def _number(value: object) -> int:
    if type(value) is not int or value <= 0:
        raise OptionError("people must be a list of their numbers")
    return value


def _made(kind: Callable[..., Made], record: object, **lists: Any) -> Made:
    """Build an object from a mapping of scalars. lists: fields that are already validated."""
    name = getattr(kind, "__name__", "").lower()
    if not isinstance(record, Mapping):
        raise OptionError(f"a {name} must be a table of names and values")
    given = {key: value for key, value in record.items() if value is not None}
    expected = "single value" if kind in (Settings, ClickedTemplate) else "number"
    for key, value in given.items():
        is_text = isinstance(value, str) and len(value) <= _MOST_TEXT and expected != "number"
        if not is_text and not (isinstance(value, int | float) and abs(value) < 2**63):
            raise OptionError(f"{key} must be a {expected}, not {str(value)[:40]!r}")
    check_values(f"a {name}", kind, given)
    try:
        return kind(**given, **lists)
    except TypeError as error:
        raise OptionError(f"invalid {name} ({error})") from error


def area_record(area: Area) -> dict[str, Any]:
    """An area as JSON-serialisable data: its fields, and the path and doubts of a moving one."""
    if isinstance(area, MovingShape):
        moving = {"way": [list(step) for step in area.way], "doubts": list(area.doubts), "keys": list(area.keys)}
        return {**area_record(area.shape), **moving}
    return {key: [list(point) for point in value] if key == "points" else value for key, value in vars(area).items()}


def area_from(record: object) -> Area:
    """Create an area from the result of `area_record`. Raises OptionError if the record is invalid."""
    if not isinstance(record, Mapping):
        raise OptionError("an area must be a table of numbers")
    fields = {key: value for key, value in record.items() if value is not None}
    way, doubts, keys = fields.pop("way", None), fields.pop("doubts", []), fields.pop("keys", [])
    lists: dict[str, Any] = {}
    if "points" in fields:
        points = _list("points", fields.pop("points"), _MOST_POINTS)
        lists["points"] = tuple(_numbers("points", point, 2) for point in points)
    kind: Any = Rectangle if not lists else Stroke if "radius" in fields else Polygon
    shape: Rectangle | Polygon | Stroke = _made(kind, fields, **lists)
    if way is None:
        return shape
    steps = tuple(ShapeStep(*_numbers("way", step, 4, 5)) for step in _list("way", way, _MOST_POINTS))
    return MovingShape(shape, steps, _numbers("doubts", doubts), _numbers("keys", keys))


def _numbers(name: str, values: object, *counts: int) -> Any:
    """Convert a list to a tuple of finite numbers. counts: the permitted lengths; any if there are none."""
    found = _list(name, values)
    if (counts and len(found) not in counts) or not all(
        type(number) in (int, float) and abs(number) < 1e9 for number in found
    ):
        raise OptionError(f"the {name} of an area must be numbers")
    return tuple(found)


def read_settings(path: str | Path) -> Settings:
    """Read the settings in a project file of `motionveil studio`.

    Raises InputError if the file cannot be read, and OptionError if it is not a project file.
    """
    try:
        record = json.loads(read_small_text(Path(path)))
    except (ValueError, RecursionError):
        record = None
    if not isinstance(record, dict) or record.get("format") != PROJECT_FORMAT:
        raise OptionError(f"{path} is not a project file of this version of motionveil studio; save it there again")
    return Settings.from_record(record.get("settings"))
