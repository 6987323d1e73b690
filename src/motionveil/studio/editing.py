"""Turns what a user does on the page into edits of a scene, and draws its frames."""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from fractions import Fraction
from functools import lru_cache, reduce
from itertools import chain, islice, takewhile
from math import inf
from pathlib import Path
from typing import Any

import numpy as np

from .. import drawing
from .._core.errors import InputError, OptionError
from .._core.types import Clip, Point, UInt8Array
from ..analysis.correction import Patch, PersonFollower, fitted, followed
from ..analysis.things import TemplateFinder
from ..networks.features import ViTEncoder
from ..pipeline.methods import Wanted, build_obfuscator, filler_for, where_in
from ..pipeline.people import read_frame
from ..scene.edits import Edit
from ..scene.frames import frame_at
from ..scene.scene import AREA, MANUAL, PERSON, Box, Detection, Keyframe, Track, grid_of, united
from ..selective.templates import OBJECT_FEATURES, make_object_template
from ..settings import Settings
from .workspace import Video, Workspace

_FIRST_KEY = 10**9  # of the tracks that edits create, above those of any analysis
_EAGER = (0.12, 0.3)  # thresholds for somebody whom a user has pointed at


@lru_cache(4)
def _frame(source: Path, time: float) -> UInt8Array:
    return read_frame(source, time)


def picture(workspace: Workspace, video: Video, time: float, view: str) -> UInt8Array:
    """The frame at a time: the ``original``, with its ``cover`` marked, or the ``result``. No network runs."""
    if not video.scene_path.exists():
        return _frame(video.source, time)
    scene, settings = video.scene, Settings()
    time = frame_at(scene, time + 1e-3).time
    image = _frame(video.source, time)
    if view == "original":
        return image
    wanted = Wanted.of(where_in(scene))
    filler = filler_for(settings, wanted.where, scene, workspace.seed)
    method = build_obfuscator(wanted, filler, settings, scene=scene, is_preview=True)
    (made,) = method.explain([Clip(image[None], 0, (Fraction(time),))])
    assert made.original.opacity is not None
    return (
        drawing.overlay(image, made.original.opacity[0]) if view == "cover" else np.asarray(made.obfuscated.frames[0])
    )


@dataclass(frozen=True)
class Action:
    """Something that a user has done. Each method without arguments is a kind of it, and edits the scene.

    Attributes:
        time: Of the frame that was shown, in seconds.
        track: The key of the selected track.
        other: That of a second one.
        box: Left, top, right and bottom, as fractions of the frame; without an extent for a click.
        choices: See `Scene.choices`.
    """

    workspace: Workspace
    video: Video
    time: float = 0.0
    track: int = 0
    other: int = 0
    box: tuple[float, float, float, float] = (0, 0, 0, 0)
    choices: Mapping[str, Any] | None = None

    def choose(self) -> None:
        """Choose who and what is hidden, and how."""
        edit = Edit("choose", choices=self.choices or {})
        where = where_in(
            self.video.scene, **{name: edit.choices.get(name) for name in ("hide", "keep_people", "only_people")}
        )
        filler_for(Settings(filler=edit.choices.get("filler")), Wanted.of(where).where, None)
        self.video.scene.edit(edit)

    def undo(self) -> None:
        self.video.scene.undo()

    def redo(self) -> None:
        self.video.scene.undo(redo=True)

    def delete(self) -> None:
        self.video.scene.edit(Edit("remove", self.track))

    def end(self) -> None:
        """End a track at this frame."""
        self.video.scene.edit(Edit("remove", self.track, self.time))

    def begin(self) -> None:
        """Begin a track at this frame."""
        self.video.scene.edit(Edit("remove", self.track, end=self.time))

    def split(self) -> None:
        key, number = self._new(self._selected(self.track).label)
        self.video.scene.edit(Edit("relabel", self.track, self.time, into=key, number=number))

    def merge(self) -> None:
        first, second = sorted((self._selected(self.track), self._selected(self.other)), key=lambda each: each.number)
        if first is second or first.label != second.label:
            raise OptionError("choose another person to merge with")
        self.video.scene.edit(Edit("relabel", second.key, into=first.key, number=first.number))

    def trust(self) -> None:
        self.video.scene.edit(Edit("trust", self.track))

    def dismiss(self) -> None:
        self.video.scene.edit(Edit("dismiss", start=self.time - 1e-3, end=self.time + 1e-3))

    def person(self) -> None:
        """Find somebody at a click or in a box, and follow them in both directions."""
        keyframe, follower = min(self._around(), key=lambda each: abs(each.time - self.time)), self._follower()
        start = keyframe, follower.at(keyframe, self._cells(keyframe))
        self._draw(
            PERSON,
            chain([start], *(followed(self.video.scene, start, follower, backwards=each) for each in (False, True))),
        )

    def extend(self) -> None:
        """Follow a track from its nearest end to this frame."""
        scene, track = self.video.scene, self._selected(self.track)
        end = min((time for span in track.spans for time in span), key=lambda time: abs(time - self.time))
        inwards = islice(scene.keyframes(end, backwards=self.time > end), 4)
        seen = (patch for keyframe in inwards if (patch := self._in(keyframe)))
        start, follower = max(seen, key=lambda patch: not patch[1].is_assumed, default=None), self._follower()
        if start is None or any(first <= self.time <= last for first, last in track.spans):
            raise OptionError("go to a frame outside the track, up to which it should be extended")

        def update(expected: Detection, keyframe: Keyframe, changed: float) -> Detection | None:
            others = replace(keyframe, detections=())
            return follower(expected, others, changed) if track.label == PERSON else expected

        first, last = (self._around()[0].time, inf) if self.time < end else (-inf, self._around()[-1].time)
        patches = takewhile(
            lambda patch: first <= patch[0].time <= last, followed(scene, start, update, backwards=self.time < end)
        )
        self._draw(track.label, chain([start], patches), track)

    def area(self) -> None:
        """Cover a box that stays in place, in the whole video."""
        area = self._filled()
        self._draw(AREA, ((keyframe, area) for keyframe in self.video.scene.keyframes()))

    def moving(self) -> None:
        """Cover a box that moves with what is in it, in this shot."""
        start = self._around()[0], self._filled()
        ways = (
            followed(self.video.scene, start, lambda expected, *_: expected, backwards=each) for each in (False, True)
        )
        self._draw(AREA, chain([start], *ways))

    def resize(self) -> None:
        """Fit a track into a box, from this frame on: an area to its end, a person while the place is unchanged."""
        track, around = self._selected(self.track), self._around()
        own = next((patch[1] for keyframe in around if (patch := self._in(keyframe))), None)
        if own is None:
            raise OptionError("this track is not in this frame; extend it first")
        shape = fitted(own, self._cells(around[0]))

        def update(expected: Detection, keyframe: Keyframe, changed: float) -> Detection | None:
            now = self._in(keyframe)
            if now is None or track.label != AREA:
                return expected if now and changed < 0.5 else None
            return shape.shifted(now[1].left - own.left, now[1].top - own.top)

        self._draw(
            track.label,
            chain(((each, shape) for each in around), followed(self.video.scene, (around[-1], shape), update)),
            track,
        )

    def similar(self) -> None:
        """Cover everything that looks like what was clicked."""
        image, extractor = self._read(frame_at(self.video.scene, self.time + 1e-3).time), ViTEncoder(OBJECT_FEATURES)
        point = Point(*(np.reshape(self.box, (2, 2)).mean(0) * (np.array(image.shape[1::-1]) - 1)))
        finder = TemplateFinder(extractor, [make_object_template("thing", image, [point], extractor)])

        def matches() -> Iterator[Patch]:
            for keyframe in self.video.scene.keyframes():
                self.video.report("Searching", keyframe.time / float(self.video.info.duration or 1))
                yield from ((keyframe, reduce(united, found)) for found in [finder(self._read(keyframe.time))] if found)

        self._draw(MANUAL, matches())

    def _read(self, time: float) -> UInt8Array:
        image = _frame(self.video.source, time)
        if grid_of(*image.shape[:2]) != self._around(time)[0].grid:
            raise InputError("an older version has analysed this video in another shape; delete it, and add it again")
        return image

    def _follower(self) -> PersonFollower:
        networks = self.workspace.networks
        return PersonFollower(networks.finder(_EAGER), networks.landmarks, self._read)

    def _selected(self, key: int) -> Track:
        for track in (*self.video.scene.tracks.values(), *self.video.scene.additions):
            if track.key == key:
                return track
        raise OptionError("select a person or an area first")

    def _new(self, label: str) -> tuple[int, int]:
        """The key and the number of a new track."""
        scene = self.video.scene
        # A number that was ever chosen is not given again, as that could leave somebody visible.
        chosen = (number for name in ("keep_people", "only_people") for number in scene.choices.get(name, ()))
        last = max([0, *scene.tracks, *chosen, *(each.number for each in scene.edits)])
        return _FIRST_KEY + len(scene.edits), last + 1 if label == PERSON else 0

    def _around(self, time: float | None = None) -> list[Keyframe]:
        """The keyframe at a time, or those before and after it."""
        time = self.time if time is None else time
        found = [*islice(self.video.scene.keyframes(time + 1e-3), 2)]
        return found[:1] if found[0].time > time - 1e-3 or found[-1].flows is None else found

    def _in(self, keyframe: Keyframe) -> Patch | None:
        return next(((keyframe, each) for each in keyframe.detections if each.track == self.track), None)

    def _cells(self, keyframe: Keyframe) -> Box:
        size = np.array(keyframe.grid[::-1])
        first = (np.array(self.box[:2]) * size).clip(0, size - 1).astype(int)
        left, top, right, bottom = (
            np.append(first, np.ceil(self.box[2:] * size).clip(first + 1, size)).astype(int).tolist()
        )
        return left, top, right, bottom

    def _filled(self) -> Detection:
        return fitted(Detection(0, 0, np.ones((1, 1), np.uint8), 1.0, AREA), self._cells(self._around()[0]))

    def _draw(self, label: str, patches: Iterable[Patch], track: Track | None = None) -> None:
        found, times = dict[int, Detection](), list[float]()
        for keyframe, detection in patches:
            found[keyframe.index] = replace(
                detection, is_assumed=False, is_glimpse=False, is_recognised=True, colours=None
            )
            times.append(keyframe.time)
            self.video.report(
                "Following",
                (max(times[-1], times[0]) - min(times[-1], times[0])) / float(self.video.info.duration or 1),
            )
        if not found:
            raise OptionError("nothing was found there; cover it with an area instead")
        key, number = (track.key, track.number) if track else self._new(label)
        best = times[0], *next(iter(found.values())).box
        self.video.scene.edit(Edit("draw", key, min(times), max(times), number=number, label=label, best=best), found)
        if number and track is None and (only := where_in(self.video.scene).only_people):
            self.video.scene.edit(Edit("choose", choices={"only_people": [*only, number]}))


QUICK = ("choose", "undo", "redo", "delete", "end", "begin", "split", "merge", "trust", "dismiss")
SLOW = ("person", "extend", "area", "moving", "resize", "similar")
"""The kinds of `Action` that are done at once, and those that run in the background."""
