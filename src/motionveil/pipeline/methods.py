"""Puts the method together: what is found, what is selected, and what fills it."""

import hashlib
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from typing import Any

import numpy as np

from .._core.errors import OptionError
from .._core.types import BODY_PARTS, Clip, Filler, VideoInfo
from ..fillers import make_filler
from ..fillers.baselines import SolidColour
from ..fillers.stand_in import StandIn
from ..flow import DISFlow
from ..rendering.compositor import Compositor
from ..rendering.selection import Selection, Where
from ..scene.scene import OBJECT, PERSON
from ..scene.storage import Scene
from ..selective.templates import Template, TemplateLibrary, default_library
from ..settings import Settings
from .networks import Networks


def where_in(scene: Scene | None, **given: Any) -> Where:
    """What to hide: the attributes of `Where` that are given and not None, and else the choices in a scene."""
    choices, tracks = ({}, {}) if scene is None else (scene.choices, scene.tracks)
    # Tracks may have been deleted since they were chosen.
    chosen: dict[str, Any] = {
        name: tuple(n for n in choices.get(name, ()) if n in tracks) for name in ("keep_people", "only_people")
    }
    chosen |= {"hide": tuple(choices.get("hide", (PERSON,))), "cover_held": choices.get("cover_held", False)}
    given = {name: value for name, value in given.items() if value is not None}
    if given.keys() & {"keep", "keep_people", "only_people"}:
        chosen |= {"keep_people": (), "only_people": ()}
    return Where(**chosen | given)


@dataclass(frozen=True)
class Wanted:
    """What must be found for a `Where`: parts of people, and the matches of templates."""

    where: Where
    parts: Sequence[str] = ()
    things: Sequence[Template] = ()

    @classmethod
    def of(cls, where: Where, library: TemplateLibrary | None = None) -> Wanted:
        """Resolve the names in `where`. Raises TemplateError for an unknown one."""
        if not where.needs_templates:
            return cls(where)
        library = library or default_library()
        names, latest = library.names(where.hide), {template.name: template for template in library}
        return cls(
            where,
            [name for name in names if name in BODY_PARTS],
            [latest[name] for name in names if name not in BODY_PARTS],
        )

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


def filler_for(settings: Settings, where: Where, scene: Scene | None, seed: int | None = None) -> Filler:
    """The filler of settings, or the one chosen in a scene. Without a background to stand in, noise is the default."""
    chosen = {} if scene is None else scene.choices
    name = (
        settings.filler
        or chosen.get("filler")
        or ("motion_noise" if where.whole_frame or where.inverse else "stand_in")
    )
    still = {"expressions": False} if name == "stand_in" and chosen.get("expressions") is False else {}
    return make_filler(name, seed=seed, **{**still, **settings.filler_options})


def build_obfuscator(
    wanted: Wanted,
    filler: Filler,
    settings: Settings,
    *,
    scene: Scene | None = None,
    networks: Networks | None = None,
    info: VideoInfo | None = None,
    skip: int = 0,
    is_whole: bool = True,
    reread: Callable[[], Iterator[Clip]] | None = None,
    is_preview: bool = False,
) -> Compositor:
    """Build the method. What a scene lacks is found by networks as the frames come, about a second ahead.

    info: properties of the source. skip, is_whole, reread, is_preview: see `Selection`.

    Raises:
        MotionveilError: If a network cannot be used, or people are chosen by numbers that the scene does not have.
    """
    where, missing, live = wanted.where, wanted.missing_in(scene), None
    numbers = {*where.keep_people, *where.only_people}
    if numbers and PERSON in missing:
        raise OptionError("people have numbers only in files and scenes; choose them by a point, or record the video")
    if scene is not None and (absent := sorted(numbers - scene.tracks.keys())):
        raise OptionError(f"there is no person {absent[0]} in this video; see who is there with: motionveil people")
    if missing:
        analyser = (networks or Networks()).analyser(missing, wanted.things, settings)
        live = analyser.for_video(info).live
    on_ground = getattr(filler, "draws_ground", False)
    check_keep_masks(wanted, filler)
    selection = Selection(
        where,
        scene,
        live,
        labels=[*wanted.parts, *(label for label in wanted.labels if label != PERSON)],
        margin=0.0 if on_ground else settings.margin,
        on_ground=on_ground,
        reread=reread if isinstance(filler, StandIn) else None,
        skip=skip,
        whole=is_whole,
        is_preview=is_preview,
    )
    has_flow = bool(wanted.labels) and isinstance(filler, StandIn | SolidColour)
    return Compositor(selection, filler, None if has_flow else DISFlow())


def check_keep_masks(wanted: Wanted, filler: Filler) -> None:
    """Raise OptionError if there are masks of objects to keep, and they would have no effect."""
    where = wanted.where
    if where.keep_masks and (
        getattr(filler, "draws_ground", False) or where.inverse or where.whole_frame or not wanted.parts
    ):
        raise OptionError("objects can be kept only if people are hidden and the background is not; omit the mask")
