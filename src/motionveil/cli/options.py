"""Option types, and options that several commands share."""

import inspect
import re
from collections.abc import Callable, Mapping
from dataclasses import replace
from fractions import Fraction
from math import isfinite, nan
from typing import Any, TypeVar

import click
from click.types import FuncParamType

from .._core.errors import OptionError
from ..fillers import FILLERS
from ..flow import FLOW_ESTIMATORS
from ..networks.engine import ENGINES, PRECISIONS
from ..networks.features import FEATURE_EXTRACTORS
from ..obfuscation.methods import DEFAULT_HIDE
from ..obfuscation.presets import PRESETS, Preset, get_preset
from ..obfuscation.tables import check_filler_options
from ..pipeline.runner import Window
from ..video import meaning_of
from .groups import option_set, panel

Made = TypeVar("Made")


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
OVERWRITE = click.option("--overwrite", is_flag=True, help="Overwrite existing output.")
QUIET = panel("General")("-q", "--quiet", is_flag=True, help="Hide progress and summary.")


def source_of(text: str) -> str | int:
    """Parse a source: `camera:0` is the number of a camera, unless there is such a file."""
    return int(text[7:]) if re.fullmatch(r"camera:[0-9]{1,6}", text) and meaning_of(text) == "camera" else text


_input, _detection, _network, _flow = map(panel, ("Input", "Detection", "Feature network", "Optical flow"))
window_options = option_set(
    click.option("--start", type=SECONDS, metavar="SECONDS", help="Start at this time."),
    click.option("--end", type=SECONDS, metavar="SECONDS", help="Stop at this time."),
    _input("--size", type=parsed("size", _size), metavar="N|WxH",
           help="Resize the input to this short side, or to WIDTHxHEIGHT."),
    _input("--image-rate", type=Number(0.01, 1000), default=25.0, show_default=True, help="Frame rate of images."),
    _input("--frame-rate", type=Number(0.01, 1000), help="Frame rate of a raw stream that does not state it."),
    _input("--strict", is_flag=True, help="Reject damaged or truncated input instead of using what can be read."),
)  # fmt: skip
_SIZES = option_set(
    click.option("--smallest-person", type=Number(4, 4320), metavar="PIXELS",
                 help="Height of the smallest people to find; less is slower. Default: 40 in frames of 1080 rows."),
    _detection("--short-side", type=Whole(16, 2160), help="Short side to which keyframes are resized for detection."),
)  # fmt: skip
feature_options = option_set(
    _SIZES,
    _network("--features", type=click.Choice(list(FEATURE_EXTRACTORS)), metavar="NAME",
             help=f"Feature extractor: {', '.join(FEATURE_EXTRACTORS)}. Default: the preset's."),
    _network("--weights", metavar="FILE", help="Weights of the feature network, if not in the weights folder."),
    _network("--layer", type=Whole(0, 1000), help="Layer to take features from, counted from 0. Default: the last."),
    _network("--facet", type=click.Choice(["key", "query", "value", "token"]),
             help="Its output. Default: key, or token for DINOv2."),
    _network("--stride", type=Whole(1, 1000), help="Stride between patches, in pixels."),
    _network("--bins", is_flag=True, default=None, help="Use log-binned descriptors, which include surroundings."),
    _network("--placement", type=click.Choice(["frame", "patches"]), help="How patches map to the frame."),
    _network("--engine", type=click.Choice(["auto", *ENGINES]), help="Inference engine. Default: auto."),
    _network("--precision", type=click.Choice(PRECISIONS), help="Numerical precision."),
)  # fmt: skip
flow_options = option_set(
    _flow("--flow", type=click.Choice(list(FLOW_ESTIMATORS)), help="Optical flow estimator. Default: the preset's."),
    _flow("--flow-weights", metavar="NAME|FILE", help="Weights of RAFT. Default: raft_sintel."),
    _flow("--flow-iterations", type=Whole(1, 1000), help="Iterations of RAFT. Default: 12."),
    _flow("--flow-scale", type=Number(0.05, 8), help="Scale frames by this factor first. Default: 1."),
)
FILLER = click.option(
    "--filler", type=parsed("NAME[:OPTION=VALUE,…]", _filler), help="What to fill regions with, as in blur:sigma=20."
)
HIDE = click.option(
    "--hide", type=NAMES, default=",".join(DEFAULT_HIDE), show_default=True,
    help="What to hide: hair, forehead, eyes, cheek, lips, hand, arm, torso, leg, other_person; a group (face, head, "
    "person, all, attributes); plate for number plates, or text for every word; one of your own templates; or nothing.",
)  # fmt: skip
PRESET = panel("Coverage")(
    "--preset", type=click.Choice(list(PRESETS)), default="secure", show_default=True,
    help="secure: cover every detected region completely. figure_ground: replace the whole frame, and keep outlines "
    "and motion. paper: the published method (needs weights). paper_fast: close to it, and much faster. The last two "
    "are for research and protect nobody.",
)  # fmt: skip
OBJECTS = panel("Regions")("--objects", type=NAMES, help="Also things that --detector knows, such as car,truck,tv.")
tracking_options = option_set(
    _detection("--thresholds", type=PAIR, metavar="LOW,HIGH",
               help="Probability from which a pixel is covered, and from which it belongs to a figure."),
    _detection("--hold", type=Number(0, 1e6), help="Seconds for which a place stays covered before and after a track."),
    _detection("--detector", metavar="NAME|DIR",
               help="Also find people with this detector, such as facebook/detr-resnet-50."),
    _detection("--keyframe-every", type=Whole(0, 1_000_000), help="Run detection at least every N frames."),
)  # fmt: skip
analysis_options = option_set(_SIZES, tracking_options)
MATCH_FIRST = _detection(
    "--match-first", is_flag=True, default=None, help="Replace each template with its best match in the first frame."
)
SEED = panel("Research")("--seed", type=Whole(0, 2**64 - 1), help="Make the noise reproducible. Weakens protection.")


def make(kind: Callable[..., Made], options: Mapping[str, Any], **others: Any) -> Made:
    """Build a dataclass from the options that match its fields. Explicit overrides take precedence."""
    same = {name: options[name] for name in inspect.signature(kind).parameters if name in options}
    return kind(**{**same, **others})


def window_of(options: Mapping[str, Any]) -> Window:
    """The part of the input to read, from `window_options`."""
    rate, image_rate = options["frame_rate"], Fraction(options["image_rate"]).limit_denominator(100_000)
    return make(Window, options, image_rate=image_rate, frame_rate=None if rate is None else _exact(rate))


def _exact(rate: float) -> Fraction:
    """The exact frame rate for a rounded one: 59.94 is 60000/1001."""
    whole = round(rate)
    if whole and abs(rate - whole / 1.001) < 0.005 < abs(rate - whole):
        return Fraction(whole * 1000, 1001)
    return Fraction(rate).limit_denominator(100_000)


def preset_of(options: Mapping[str, Any], preset: Preset | None = None) -> Preset:
    """Apply the given method options to `preset`, or to the one that --preset names.

    Raises:
        OptionError: If the filler has no such option, or it is given twice.
    """

    def given(*names: str) -> dict[str, Any]:
        return {name: options[name] for name in names if options.get(name) is not None}

    preset = preset or get_preset(options.get("preset", "secure"))
    features = given(
        "short_side", "smallest_person", "weights", "layer", "facet", "stride", "bins", "placement", "engine",
        "precision",
    )  # fmt: skip
    preset = preset.with_features(options.get("features") or preset.features, **features)
    flow = given("flow_weights", "flow_iterations", "flow_scale")
    flow = {name.removeprefix("flow_"): value for name, value in flow.items()}
    preset = preset.with_flow(options.get("flow") or preset.flow, **flow)
    changes = given("thresholds", "margin", "hold", "keyframe_every", "recheck", "match_first")
    coverage = replace(preset.coverage, **changes)
    # Noise options imply the noise filler, unless another was chosen.
    single = given("grain", "transport", "statistics", "palette", "shading", "face_motion", "same_colours")
    filler: tuple[str, dict[str, Any]] = options.get("filler") or (preset.with_options(**single).filler, {})
    name, settings = filler
    if both := sorted(single.keys() & settings.keys()):
        raise OptionError(f"{both[0]} is given both in --filler and as --{both[0]}; omit one of them")
    check_filler_options(name, {**single, **settings})
    preset = preset.with_filler(name, **single, **settings)
    return replace(preset, coverage=coverage, detector=options.get("detector"))
