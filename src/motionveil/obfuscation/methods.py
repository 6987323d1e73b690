"""Puts a method together from settings: what is found, what is selected, and what fills it."""

from __future__ import annotations

import hashlib
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from math import ceil

import numpy as np

from .._core.errors import OptionError
from .._core.types import BODY_PARTS, Clip, UInt8Array, VideoInfo
from ..fillers import Filler, SolidColour, StandIn
from ..flow import DISFlow, FlowEstimator
from ..networks.features import FeatureExtractor
from ..rendering.selection import Selection, Where
from ..scene.scene import OBJECT, PERSON, SIGNS
from ..scene.storage import Scene
from ..selective.saliency import TemplateSaliency
from ..selective.template_transfer import Choice, Frames, choose_templates
from ..selective.templates import Template, TemplateLibrary, default_library
from .networks import Networks
from .obfuscators import Selective
from .presets import Preset
from .tables import check_filler_options, make_filler

DEFAULT_HIDE = ("person",)


def where_of(hide: str | Sequence[str] | None, where: Where | None) -> Where:
    """Return `where`, or a description of `hide` alone. Raises OptionError if both are given."""
    if where is not None and hide is not None:
        raise OptionError("give either hide or where; where includes names to hide")
    return where or Where(hide=DEFAULT_HIDE if hide is None else hide)


@dataclass(frozen=True)
class Wanted:
    """What must be found for a `Where`, and by which path.

    Attributes:
        where: With a preset that replaces whole frames, what else it names is the figure in them.
        parts: The parts of people that are hidden according to a scene.
        things: Templates that a scene holds the matches of.
        published: Names of the templates that the published method looks for.
    """

    where: Where
    parts: Sequence[str] = ()
    things: Sequence[Template] = ()
    published: Sequence[str] = ()

    @classmethod
    def of(cls, where: Where, preset: Preset, library: TemplateLibrary | None = None) -> Wanted:
        """Resolve the names in `where`. Raises TemplateError for an unknown one."""
        if preset.covers_all and where.whole_frame and (where.hide or where.areas or where.masks):
            where = replace(where, whole_frame=False)
        if not where.needs_templates:
            return cls(where)
        library = library or default_library()
        names = library.names(where.hide)
        things = [*library.objects(names), *(library[name] for name in names if name in SIGNS)]
        names = [name for name in names if all(name != each.name for each in things)]
        if not preset.tracks_people:
            return cls(where, (), things, names)
        others = [library[name] for name in names if name not in BODY_PARTS]
        return cls(where, [name for name in names if name in BODY_PARTS], [*things, *others])

    @property
    def labels(self) -> dict[str, str]:
        """The labels that a scene must hold, each with the digest of its template, if it has one."""
        people = {PERSON: ""} if self.parts or self.where.keeps_people else {}
        objects = {OBJECT + name: "" for name in self.where.objects if not self.where.whole_frame}
        return people | {each.name: _digest(each) for each in self.things} | objects

    def missing_in(self, scene: Scene | None) -> list[str]:
        """The labels that a scene lacks, or has from another template of the same name."""
        known = {} if scene is None else scene.description.labels
        return [label for label, digest in self.labels.items() if known.get(label) != digest]


def _digest(template: Template) -> str:
    return hashlib.sha256(np.append(template.vector, template.span).astype("<f4").tobytes()).hexdigest()[:16]


def build_obfuscator(
    *,
    hide: str | Sequence[str] | None = None,
    where: Where | None = None,
    preset: str | Preset | None = None,
    filler: str | Filler | None = None,
    scene: Scene | None = None,
    library: TemplateLibrary | None = None,
    networks: Networks | None = None,
    extractor: FeatureExtractor | None = None,
    flow: FlowEstimator | None = None,
    seed: int | None = None,
    info: VideoInfo | None = None,
    is_whole: bool = True,
    reread: Callable[[], Iterator[Clip]] | None = None,
    frames: Frames | UInt8Array | None = None,
) -> Selective:
    """Build the method of a preset. Without a scene, it analyses frames as they come, about a second ahead.

    Args:
        hide: Names of templates and groups, see `templates.GROUPS`. Default: 'person'.
        where: A complete description of the regions, instead of `hide`.
        preset: Name of a preset, or a preset of your own. Default: that of `networks`, or 'secure'.
        filler: What to replace pixels with, by its name in `FILLERS` or as an object. Default: the preset's.
        scene: That of the one video for which the method is, see `analyse`. What it lacks is found by networks.
        library: Templates to choose from. Default: those of `default_library`.
        networks: Loaded networks.
        extractor: Feature extractor of the published method. Default: the preset's.
        flow: Optical flow estimator. Default: the preset's.
        seed: For experiments only. By default, noise is drawn from the operating system's entropy, and no seed is kept.
        info: Properties of the source: whether it is an image or 360° video, and where masks begin.
        is_whole: Whether the source is read to its end, so that masks must not be longer.
        reread: See `Selection`.
        frames: Frames in which to find templates that the extractor lacks, (T, H, W, 3) uint8 RGB, or a function that
            returns them.

    Raises:
        MotionveilError: If the settings are invalid, or people are chosen by number without a scene.

    Example:
        ```
        method = build_obfuscator(hide="face")
        obfuscate_video("film.mp4", "veiled.mp4", obfuscator=method)
        ```
    """
    networks = networks or Networks(preset or "secure")
    settings = Networks(preset).preset if preset else networks.preset
    wanted, still = Wanted.of(where_of(hide, where), settings, library), info is not None and info.is_image
    filling = _filler(settings, wanted, filler, seed, frames)
    _check_numbers(wanted, scene)
    missing, live = wanted.missing_in(scene), None
    if missing:
        analyser = networks.analyser(missing, wanted.things, settings)
        live = replace(analyser, wraps=info is not None and info.is_spherical).live
    if flow is None and (wanted.published or not wanted.labels or not isinstance(filling, StandIn | SolidColour)):
        # It may be missing, so it is loaded before the slow search for templates.
        flow = DISFlow() if still else networks.flow
    saliency, choice = None, Choice(())
    if wanted.published:
        extractor = extractor or networks.extractor(still=still)
        choice = choose_templates(wanted.published, extractor, library=library, frames=frames, strict=settings.strict)
        # Saliency that is interpolated between keyframes lets people show through.
        coverage = replace(settings.coverage, keyframe_every=1) if settings.strict else settings.coverage
        saliency = TemplateSaliency(extractor, choice.templates, coverage=coverage)
    selection = Selection(
        wanted.where,
        scene if len(missing) < len(wanted.labels) else None,
        live,
        labels=[*wanted.parts, *(label for label in wanted.labels if label != PERSON)],
        margin=settings.coverage.margin,
        saliency=saliency,
        on_ground=settings.covers_all,
        reread=reread if isinstance(filling, StandIn) else None,
        skip=0 if info is None else ceil(info.start * info.frame_rate),
        whole=is_whole,
    )
    return Selective(selection, filling, flow, choice=choice)


def _filler(
    preset: Preset, wanted: Wanted, filler: str | Filler | None, seed: int | None, frames: Frames | UInt8Array | None
) -> Filler:
    """Stand-ins need silhouettes and a background. Where either is missing, noise takes their place."""
    if filler is not None and not isinstance(filler, str):
        return filler
    preset = preset if filler is None else preset.with_filler(filler)
    if preset.filler == "stand_in" and (wanted.where.whole_frame or wanted.where.inverse or wanted.published):
        preset = preset.with_filler("motion_noise")
    check_filler_options(preset.filler, preset.filler_options)
    return make_filler(preset.filler, seed=seed, frames=frames, **preset.filler_options)


def _check_numbers(wanted: Wanted, scene: Scene | None) -> None:
    numbers = {*wanted.where.keep_people, *wanted.where.only_people}
    if numbers and PERSON in wanted.missing_in(scene):
        raise OptionError("people have numbers only in files and scenes; choose them by a point, or record the video")
    if scene is not None and (absent := sorted(numbers - scene.tracks.keys())):
        raise OptionError(f"there is no person {absent[0]} in this video; see who is there with: motionveil people")
