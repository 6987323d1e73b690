"""Builds methods from settings: networks, templates, region and filler."""

from __future__ import annotations

import inspect
import logging
import types
import typing
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cached_property, partial
from math import isfinite
from typing import Any, TypeVar

from .._core.concurrency import share_of_cores
from .._core.errors import OptionError, TemplateError
from .._core.sections import SECTION
from .._core.types import Part, UInt8Array
from ..networks.features import FEATURE_EXTRACTORS, FeatureExtractor, PartsEncoder, SignsEncoder, ViTEncoder
from ..networks.hub_detector import HubDetector, load_segmenter
from ..detection.people import Segmenter
from ..detection.template_transfer import Found, find_templates, not_found
from ..detection.templates import GROUPS, SIGNS, Template, TemplateLibrary, built_in_library, default_library
from ..fillers import FILLERS, Filler, StandIn
from ..flow import FLOW_ESTIMATORS, DISFlow, FlowEstimator
from ..noise import NoiseStatistics
from ..people import People
from ..regions import (
    Coverage,
    Doubt,
    Everybody,
    HeadSaliency,
    Inverse,
    KeptPeople,
    MovingShape,
    Objects,
    Region,
    TemplateSaliency,
    Things,
    Union,
    Where,
    WholeFrame,
    everything_in,
)
from .obfuscators import Selective
from .presets import PRESETS, Preset, get_preset

Made = TypeVar("Made")
Frames = Callable[[], UInt8Array | None]
"""Returns frames (T, H, W, 3) spread over the first seconds of a source; None if it can be read only once."""

_log = logging.getLogger(__name__)

DEFAULT_HIDE = ("person",)
# Coverage of signs and of templates of objects, for all presets. Signs are rigid, so that few keyframes suffice.
# Objects need more, as optical flow fails for small and fast ones.
_SIGNS = Coverage(
    thresholds=(0.4, 0.5), sure=0.95, margin=0.004, boards=True, hold=1.0, look_back=0.5, keyframe_every=15,
    keyframe_seconds=0.5,
)  # fmt: skip
OBJECT_COVERAGE = Coverage(
    thresholds=(0.3, 0.4), sure=0.6, margin=0.01, hold=0.4, look_back=0.3, keyframe_every=4, keyframe_seconds=0.16
)

_TYPE_NAMES = {float: "a number", int: "an integer", bool: "true or false", str: "a name"}


class Networks:
    """The feature extractor and flow estimator of a preset, loaded on first use and reused for further videos.

    Args:
        preset: Name of a preset, or a preset of your own.

    Example:
        ```
        networks = Networks("secure")
        for name in ("a.mp4", "b.mp4"):
            obfuscate_video(name, f"veiled/{name}", networks=networks)
        ```
    """

    def __init__(self, preset: str | Preset = "secure") -> None:
        self.preset = get_preset(preset) if isinstance(preset, str) else preset
        self._extractors: dict[bool, FeatureExtractor] = {}
        self._people: dict[bool, People] = {}
        self._others: dict[str, FeatureExtractor] = {}

    def __repr__(self) -> str:
        return f"Networks(preset={self.preset.name!r}, features={self.preset.features!r}, flow={self.preset.flow!r})"

    def extractor(self, *, still: bool = False, frames: Frames | UInt8Array | None = None) -> FeatureExtractor:
        """The extractor, for videos or single images.

        Args:
            still: For single images.
            frames: Calibration data for precision='int8'.

        Raises:
            OptionError: For an unknown name or option.
        """
        if still not in self._extractors:
            settings = self.preset.for_still() if still else self.preset
            options = dict(settings.feature_options)
            if settings.features == "parts" and not still:
                # The other stages of a video run concurrently, on the other half of the cores.
                options.setdefault("threads", share_of_cores(2))
            if options.get("precision") == "int8" and settings.features == "parts":
                raise OptionError("the features parts do not support int8; omit `precision`, or choose other features")
            if options.get("precision") == "int8" and "examples" not in options:
                options["examples"] = frames_for("calibrating int8", "choose another `precision`", frames)
            self._extractors[still] = create("features", FEATURE_EXTRACTORS, settings.features, options)
        return self._extractors[still]

    def people(self, *, still: bool = False, objects: bool = False) -> People:
        """The stage that detects and tracks people.

        Args:
            still: For single images.
            objects: Whether the preset's detector is also used for objects; then it need not support people.

        Raises:
            MotionveilError: If the preset's detector cannot be used.
        """
        if still not in self._people:
            is_used = self.preset.detector is not None and (not objects or self.detector.knows("person"))
            second = self.detector.for_labels(["person"]) if is_used else None
            self._people[still] = People(second=second, still=still)
        return self._people[still]

    def extractor_of(self, fingerprint: str) -> FeatureExtractor:
        """The extractor that produced an object template. Raises the same errors as `ViTEncoder.of`."""
        if fingerprint not in self._others:
            self._others[fingerprint] = ViTEncoder.of(fingerprint, threads=share_of_cores(2))
        return self._others[fingerprint]

    @cached_property
    def detector(self) -> HubDetector:
        """The object detector. Raises MotionveilError if the preset has none, or if it fails to load."""
        if self.preset.detector is None:
            raise OptionError('objects are found by a detector; name one, such as `detector="facebook/detr-resnet-50"`')
        return HubDetector(self.preset.detector, (), threads=share_of_cores(2))

    @cached_property
    def segmenter(self) -> Segmenter | None:
        """The segmenter of the preset, if any. Raises MotionveilError if it fails to load."""
        return None if self.preset.segmenter is None else load_segmenter(self.preset.segmenter)

    @cached_property
    def signs(self) -> FeatureExtractor:
        """The extractor for text and number plates."""
        return SignsEncoder(threads=share_of_cores(2))

    @cached_property
    def flow(self) -> FlowEstimator:
        """The flow estimator. Raises OptionError for an unknown name or option."""
        return create("flow", FLOW_ESTIMATORS, self.preset.flow, self.preset.flow_options)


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


def frames_for(purpose: str, remedy: str, frames: Frames | UInt8Array | None) -> UInt8Array:
    """Return `frames`, calling it first if it is a function. Raises OptionError if there are none.

    purpose, remedy: for the message, what the frames are needed for, and what to do without them.
    """
    found = frames() if callable(frames) else frames
    if found is None:
        raise OptionError(f"{purpose} needs a file that can be read twice (in Python, pass frames=); {remedy}")
    return found


def build_obfuscator(
    *,
    hide: str | Sequence[str] | None = None,
    where: Where | None = None,
    preset: str | Preset = "secure",
    library: TemplateLibrary | None = None,
    extractor: FeatureExtractor | None = None,
    flow: FlowEstimator | None = None,
    seed: int | None = None,
    still: bool = False,
    frames: Frames | UInt8Array | None = None,
) -> Selective:
    """Build the selective method of a preset. The result can be used for any number of videos.

    Args:
        hide: Names of templates and groups, see `templates.GROUPS`. Default: 'person'.
        where: A complete description of the regions, instead of `hide`.
        preset: Name of a preset, or a preset of your own.
        library: Templates to choose from. Default: those of `default_library`.
        extractor: Feature extractor. Default: the preset's.
        flow: Optical flow estimator. Default: the preset's.
        seed: For experiments only. By default, noise is drawn from the operating system's entropy, and no seed is kept.
        still: Use the settings for single images.
        frames: Frames in which to find templates that the extractor lacks, (T, H, W, 3) uint8 RGB, or a function that
            returns them.

    Example:
        ```
        method = build_obfuscator(hide="face")
        obfuscate_video("film.mp4", "veiled.mp4", obfuscator=method)
        ```
    """
    networks, where = Networks(preset), where_of(hide, where)
    region, _ = choose_region(where, networks, still=still, extractor=extractor, library=library, frames=frames)
    people = networks.people(still=still, objects=where.needs_detector)
    return assemble(networks.preset, region, flow or networks.flow, seed=seed, frames=frames, people=people)


def where_of(hide: str | Sequence[str] | None, where: Where | None) -> Where:
    """Return `where`, or a description of `hide` alone. Raises OptionError if both are given."""
    if where is not None and hide is not None:
        raise OptionError("give either hide or where; where includes names to hide")
    return where or Where(hide=DEFAULT_HIDE if hide is None else hide)


@dataclass(frozen=True)
class Choice:
    """The templates chosen for an extractor.

    Attributes:
        templates: All of them.
        found: Those that were located in `frames`.
        frames: The frames that were searched; None if that was not necessary.
        missing: Names of templates that were not found.
    """

    templates: tuple[Template, ...]
    found: tuple[Found, ...] = ()
    frames: UInt8Array | None = None
    missing: tuple[str, ...] = ()


def choose_templates(
    hide: str | Sequence[str],
    extractor: FeatureExtractor,
    *,
    library: TemplateLibrary | None = None,
    frames: Frames | UInt8Array | None = None,
    strict: bool = False,
) -> Choice:
    """Choose the templates of these names or groups for an extractor.

    Templates that do not exist for the extractor are located in `frames` with the embedded encoder. Missing ones are
    dropped, or an error if `strict`.

    Raises:
        TemplateError: For an unknown name, or if no template is left.
    """
    library = library or default_library()
    names = library.names(hide)
    existing = library.made_with(extractor.fingerprint)
    absent = [name for name in names if name not in existing]
    if not absent:
        return Choice(tuple(existing.select(names)))
    finder = PartsEncoder(short_side=768, levels=3)
    known = library.made_with(finder.fingerprint)
    if unknown := next((name for name in absent if name not in known), None):
        raise TemplateError(
            f"template {unknown!r} was made with {library[unknown].fingerprint}, not with {extractor.fingerprint}; "
            f"create it with these features: motionveil template add {unknown} --image IMAGE --point X,Y"
        )
    searched = frames_for(
        f"finding {', '.join(absent)}",
        "create the templates first, with: motionveil template find NAME --image FILE --features …",
        frames,
    )
    _log.info("looking for %s in the first frames", ", ".join(absent))
    found = find_templates(known.select(absent), searched, finder, extractor)
    for item in found:
        _log.info("%s: at %g,%g of frame %d (%.2f)", item.template.name, *item.point, item.frame, item.similarity)
    new = {item.template.name: item.template for item in found}
    missing = tuple(name for name in absent if name not in new)
    chosen = tuple(new.get(name) or existing[name] for name in names if name not in missing)
    if missing and (strict or not chosen):
        raise not_found(missing, strict=strict)
    return Choice(chosen, tuple(found), searched, missing)


def choose_region(
    where: Where,
    networks: Networks,
    *,
    still: bool = False,
    extractor: FeatureExtractor | None = None,
    library: TemplateLibrary | None = None,
    frames: Frames | UInt8Array | None = None,
    skip: int = 0,
    whole: bool = True,
    on_doubt: Callable[[Doubt], None] | None = None,
    on_turned: Callable[[int], None] | None = None,
    section: float = SECTION,
) -> tuple[Region, Choice]:
    """Build the region described by `where`. Returns it with the templates that were chosen for it.

    If the preset replaces whole frames, the selection of `where` is the figure in them, see `regions.FigureOnGround`.

    Args:
        where: What to hide.
        networks: Those of the preset. Only the necessary ones are loaded.
        still: For a single image.
        extractor: Feature extractor for people. Default: that of the preset.
        library, frames: See `choose_templates`.
        skip, whole: See `regions.MaskVideo`.
        on_doubt, on_turned, section: See `regions.TemplateSaliency`; `on_doubt` also `regions.KeptPeople`.
    """

    def make_extractor() -> FeatureExtractor:
        return extractor or networks.extractor(still=still, frames=frames)

    preset, choice, found = networks.preset, Choice(()), list[Region]()
    if preset.covers_all and where.whole_frame and (where.hide or where.areas or where.masks):
        where = replace(where, whole_frame=False)
    if where.needs_templates:
        library = library or default_library()
        names = library.names(where.hide)
        objects, signs = library.objects(names), [name for name in names if name in SIGNS]
        not_people = {*signs, *(template.name for template in objects)}
        if people := [name for name in names if name not in not_people]:
            choice = choose_templates(people, make_extractor(), library=library, frames=frames, strict=preset.strict)
            hidden = {template.name for template in choice.templates}
            uses_people = preset.strict and not preset.covers_all  # whole frames need exact outlines instead
            hides_heads = uses_people and set(GROUPS["face"]) <= hidden <= set(GROUPS["head"])
            saliency = HeadSaliency if hides_heads else TemplateSaliency
            found.append(
                saliency(
                    make_extractor(), choice.templates, coverage=preset.coverage, section=section,
                    on_doubt=on_doubt, on_turned=on_turned,
                )
            )  # fmt: skip
            if uses_people and hidden >= set(GROUPS["person"]):
                found.append(Everybody())
        every = min(OBJECT_COVERAGE.keyframe_every, preset.coverage.keyframe_every)
        coverage = replace(OBJECT_COVERAGE, keyframe_every=every)
        for made_with in dict.fromkeys(template.fingerprint for template in objects):
            group = [template for template in objects if template.fingerprint == made_with]
            network = networks.extractor_of(made_with)
            found.append(Things(TemplateSaliency(network, group, coverage=coverage, section=section)))
        if signs:
            of_signs = library.made_with(networks.signs.fingerprint).select(signs)
            saliency_of_signs = TemplateSaliency(networks.signs, of_signs, coverage=_SIGNS, section=section)
            found.append(Things(saliency_of_signs, Part.SIGN))
            objects += of_signs
        choice = replace(choice, templates=(*choice.templates, *objects))
    if on_doubt is not None:
        for area in where.areas:
            for doubt in area.as_doubts() if isinstance(area, MovingShape) else ():
                on_doubt(doubt)
    detected = None
    if where.needs_detector:
        detected = Things(Objects(networks.detector.for_labels(where.objects), section=section), Part.OBJECT)
    region = where.region(
        Union(*found) if len(found) > 1 else found[0] if found else None,
        _heads(preset, make_extractor) if where.keeps_people else None,
        detected, on_ground=preset.covers_all, skip=skip, whole=whole, on_doubt=on_doubt,
        segmenter=detection.people if where.keep or where.keep_people else None,
    )  # fmt: skip
    return region, choice


def _heads(preset: Preset, make_extractor: Callable[[], FeatureExtractor]) -> TemplateSaliency:
    """The region of all heads for `KeptPeople`. Always uses the embedded encoder."""
    secure = PRESETS["secure"]
    base = preset.coverage if preset.strict else secure.coverage
    extractor = make_extractor() if preset.features == secure.features else Networks(secure).extractor()
    # Without margins, necks, hats and scarves, so that heads next to each other remain separate.
    names = (name for name in GROUPS["head"] if name != "other_person")
    coverage = Coverage(
        keyframe_every=base.keyframe_every, keyframe_seconds=base.keyframe_seconds, surprise=base.surprise
    )
    templates = built_in_library().made_with(extractor.fingerprint).select(names)
    return TemplateSaliency(extractor, templates, coverage=coverage)


def make_filler(
    name: str,
    /,
    *,
    seed: int | None = None,
    section: float = SECTION,
    frames: Frames | UInt8Array | None = None,
    **options: object,
) -> Filler:
    """Create a filler of the table `FILLERS` by name.

    Args:
        name: Name of the filler.
        seed: Seed of its noise.
        section: See `MotionNoise`.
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
    options |= {key: value for key, value in {"seed": seed, "section": section}.items() if key in known}
    return create("filler", FILLERS, name, options)


def check_filler_options(name: str, options: Mapping[str, object]) -> None:
    """Raise OptionError for filler options that are set elsewhere, unknown or unusable."""
    if taken := sorted({"seed", "section", "frames"} & set(options)):
        remedy = "set it as the `seed` of the run" if "seed" in taken else "omit it"
        raise OptionError(f"{taken[0]} is not an option of the filler {name} here; {remedy}")
    given: dict[str, Any] = {key: value for key, value in options.items() if value != "video"}
    make_filler(name, **given)


def assemble(
    preset: Preset,
    region: Region,
    flow: FlowEstimator,
    *,
    filler: str | Filler | None = None,
    seed: int | None = None,
    section: float = SECTION,
    frames: Frames | UInt8Array | None = None,
    people: People | None = None,
) -> Selective:
    """Build the method of a preset from existing parts.

    Stand-ins need a background. They are replaced by noise if the region is the whole frame, or the inverse of another.

    Args:
        preset: Determines the filler.
        region: Where to replace pixels.
        flow: Optical flow estimator.
        filler: Used instead of that of the preset: a name in `FILLERS`, or an object.
        seed: See `make_filler`, as for `section` and `frames`.
        people: Detects people, if the region or the filler needs them. Default: the embedded networks.
    """
    parts = everything_in(region)
    if isinstance(filler, str):
        preset, filler = preset.with_filler(filler), None
    if filler is None:
        if preset.filler == "stand_in" and any(isinstance(part, WholeFrame | Inverse) for part in parts):
            preset = preset.with_filler("motion_noise")
        check_filler_options(preset.filler, preset.filler_options)
        filler = make_filler(preset.filler, seed=seed, section=section, frames=frames, **preset.filler_options)
    draws_people = isinstance(filler, StandIn) and any(isinstance(part, TemplateSaliency) for part in parts)
    needs_people = draws_people or any(isinstance(part, Everybody | HeadSaliency | KeptPeople) for part in parts)
    if isinstance(filler, StandIn) and isinstance(flow, DISFlow):
        # Whole people are also covered by their poses. Heads and other parts depend on the flow alone.
        flow = flow.for_masks(sparse=any(isinstance(part, Everybody) for part in parts))
    people = people or People().for_video(section=section)
    if any(isinstance(part, KeptPeople) for part in parts):
        people = people.without_sections()
    return Selective(region, filler, flow, people if needs_people else None)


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
