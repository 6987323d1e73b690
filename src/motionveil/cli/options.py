"""Option types, and options that several commands share."""

import inspect
import re
from collections.abc import Callable, Mapping
from fractions import Fraction
from math import isfinite, nan
from pathlib import Path
from typing import Any

import click
from click.types import FuncParamType

from .._core.options import create
from .._core.workers import Workers
from ..fillers import FILLERS
from ..networks.engine import ENGINES, PRECISIONS
from ..networks.features import FEATURE_EXTRACTORS, FeatureExtractor
from ..pipeline.runner import Window
from ..rendering.selection import Pick
from ..selective.templates import OBJECT_FEATURES
from ..video import CODECS, meaning_of, source_name
from .groups import option_set


class Number(click.ParamType[Any]):
    """A number from `least` to `most`. Unlike click's own types, it rejects NaN."""

    name, kind = "n", "a number"
    parse: Callable[[Any], float] = float

    def __init__(self, least: float, most: float) -> None:
        self.least, self.most = least, most

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> Any:
        try:
            number = self.parse(value)
        except ValueError:
            number = nan
        if not self.least <= number <= self.most:
            self.fail(f"{str(value)[:40]!r} is not {self.kind} from {self.least:g} to {self.most:g}", param, ctx)
        return number


class Whole(Number):
    """An integer from `least` to `most`."""

    kind, parse = "a whole number", int


def parsed(name: str, read: Callable[[str], Any]) -> click.ParamType[Any]:
    """Wrap a parser as an option type that shows its ValueErrors to the user. name: shown in the help."""
    kind = FuncParamType(read)
    kind.name = name
    return kind


def finite(text: str) -> float:
    """Parse a finite number. Raises ValueError for anything else."""
    number = float(text)
    if not isfinite(number):
        raise ValueError(f"{text[:40]!r} is not a finite number")
    return number


def _names(text: str) -> tuple[str, ...]:
    names = tuple(part.strip() for part in text.split(",") if part.strip())
    if not names:
        raise ValueError("give at least one name")
    return names


def _size(text: str) -> int | tuple[int, int]:
    sides = [int(side) if re.fullmatch("[0-9]{1,4}", side) else 0 for side in text.lower().split("x")]
    if len(sides) > 2 or not all(8 <= side <= 8192 for side in sides):
        raise ValueError(
            f"invalid size {text[:40]!r}; expected a short side such as 480, or a size such as 640x480, from 8 to 8192"
        )
    return sides[0] if len(sides) == 1 else (sides[0], sides[1])


def _pair(text: str) -> tuple[float, float]:
    try:
        first, second = (finite(part) for part in text.split(","))
    except ValueError as error:
        raise ValueError(f"{text!r} is not two numbers with a comma between them") from error
    return first, second


def _filler(text: str) -> tuple[str, dict[str, Any]]:
    name, _, settings = text.partition(":")
    if name not in FILLERS:
        raise ValueError(f"{name!r} is not one of {', '.join(FILLERS)}")
    options: dict[str, Any] = {}
    for setting in filter(None, settings.split(",")):
        key, _, value = setting.partition("=")
        if not (key.isidentifier() and value):
            raise ValueError(f"{setting!r} is not of the form OPTION=VALUE, such as sigma=20")
        if key == "seed":
            raise ValueError("a seed is given with --seed")
        options[key] = _value(value)
    return name, options


def _value(text: str) -> bool | int | float | str:
    """Parse a boolean, an integer, or a finite number. Other text is returned unchanged."""
    if text in ("true", "false"):
        return text == "true"
    try:
        number = finite(text)
    except ValueError:
        return text
    return int(number) if re.fullmatch("[+-]?[0-9]+", text) else number


NAMES, PAIR = parsed("NAME,…", _names), parsed("A,B", _pair)
SECONDS = Number(0, 1e8)


def source_of(text: str) -> str | int:
    """Parse a source: `camera:0` is the number of a camera, unless there is such a file."""
    return int(text[7:]) if re.fullmatch(r"camera:[0-9]{1,6}", text) and meaning_of(text) == "camera" else text


def option(name: str, text: str, *others: str, **settings: Any) -> Callable[[Any], Any]:
    """An option with its help text."""
    return click.option(name, *others, help=text, **settings)


PATH = click.Path(path_type=Path)
SOURCE = click.argument("source", type=click.Path(), metavar="IN")
OVERWRITE = option("--overwrite", "Overwrite existing output.", is_flag=True)
SEED = option("--seed", "Make the output reproducible. For experiments.", type=Whole(0, 2**64 - 1))
OBJECTS = option("--objects", "Also things that --detector knows, such as car,tv.", type=NAMES)
PREVIEW = option("--preview", "Also write input, cover and output side by side.", is_flag=True)
finding_options = option_set(
    option(
        "--smallest-person",
        "Height of the smallest people to find. Default: 40.",
        type=Number(4, 4320),
        metavar="PIXELS",
    ),
    option("--detector", "A second detector, such as facebook/detr-resnet-50.", metavar="NAME"),
)
worker_options = option_set(
    option("--jobs", "Work on this many files, or stretches of one, at once.", type=Whole(1, 100_000)),
    option("--cluster", "Use Ray for that.", metavar="local|ADDRESS"),
)
window_options = option_set(
    option("--start", "Start at this time.", type=SECONDS, metavar="SECONDS"),
    option("--end", "Stop at this time.", type=SECONDS, metavar="SECONDS"),
    option("--size", "Resize to this short side, or this size.", type=parsed("size", _size), metavar="N|WxH"),
    option("--frame-rate", "Of images, and of raw streams that state none.", type=Number(0.01, 1000)),
    option("--strict", "Reject damaged or truncated input.", is_flag=True),
)
encoding_options = option_set(
    option("--codec", f"{', '.join(CODECS)}. Default: by extension.", type=click.Choice(list(CODECS)), metavar="NAME"),
    option("--quality", "On the codec's own scale. For video, lower is better.", type=Whole(0, 100)),
    option("--audio", "A voice can identify a person. Default: drop.", type=click.Choice(["drop", "keep"])),
    option("--metadata", "drop (default), keep, or for photos keep,place,device.", metavar="WHICH"),
    option("--colours", "keep: HDR and 10 bits.", type=click.Choice(["standard", "keep"])),
)
feature_options = option_set(
    option(
        "--features",
        f"{', '.join(FEATURE_EXTRACTORS)}.",
        type=click.Choice(list(FEATURE_EXTRACTORS)),
        metavar="NAME",
        default=OBJECT_FEATURES,
        show_default=True,
    ),
    option("--weights", "Their weights, if not in the weights folder.", metavar="FILE"),
    option("--short-side", "To which frames are resized for them.", type=Whole(16, 2160)),
    option("--layer", "Counted from 0. Default: the last.", type=Whole(0, 1000)),
    option("--facet", "Default: key, or token for DINOv2.", type=click.Choice(["key", "query", "value", "token"])),
    option("--stride", "Between patches, in pixels.", type=Whole(1, 1000)),
    option("--bins", "Log-binned descriptors, which include surroundings.", is_flag=True, default=None),
    option("--placement", "How patches map to the frame.", type=click.Choice(["frame", "patches"])),
    option("--engine", "Default: torch with a GPU, otherwise openvino.", type=click.Choice(list(ENGINES))),
    option("--precision", "Default: auto.", type=click.Choice(PRECISIONS)),
)
FILLER = parsed("NAME[:OPTION=VALUE]", _filler)


def given(options: Mapping[str, Any], *names: str) -> dict[str, Any]:
    """The options of these names that the user has given."""
    return {name: options[name] for name in names if options.get(name) not in (None, ())}


def make[Made](kind: Callable[..., Made], options: Mapping[str, Any], **others: Any) -> Made:
    """Build a dataclass from the given options that match its fields, and from others."""
    return kind(**given(options, *inspect.signature(kind).parameters) | others)


def window_of(options: Mapping[str, Any]) -> Window:
    """The part of the input to read, from `window_options`."""
    if (rate := options["frame_rate"]) is None:
        return make(Window, options)
    is_ntsc = abs(rate - round(rate) / 1.001) < 0.005 < abs(rate - round(rate))  # 59.94 stands for 60000/1001
    exact = Fraction(round(rate) * 1000, 1001) if is_ntsc else Fraction(rate).limit_denominator(100_000)
    return make(Window, options, image_rate=exact, frame_rate=exact)


def workers_of(options: Mapping[str, Any]) -> Workers | None:
    """From `worker_options`; None to work in this process."""
    return Workers(options["jobs"], options["cluster"]) if (options["jobs"] or 1) > 1 or options["cluster"] else None


def extractor_of(options: Mapping[str, Any]) -> FeatureExtractor:
    """From `feature_options`."""
    names = ("weights", "short_side", "layer", "facet", "stride", "bins", "placement", "engine", "precision")
    return create("features", FEATURE_EXTRACTORS, options["features"], given(options, *names))


def beside(source: str, ending: str) -> Path:
    """The default path of an output: the name of the source with this ending, in its folder."""
    path = Path(source)
    return (path.parent if path.exists() else Path()) / f"{Path(source_name(source_of(source))).stem}{ending}"


def pick_of(text: str) -> Pick:
    """Parse X,Y[@TIME]. Raises ValueError."""
    place, at, time = text.partition("@")
    try:
        x, y = (finite(part) for part in place.split(","))
    except ValueError:
        raise ValueError(f"invalid point {text!r}; expected X,Y@SECONDS, such as 312,140@2.5") from None
    return Pick(x, y, SECONDS.convert(time, None, None) if at else 0.0)
