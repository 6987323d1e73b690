"""What to hide, and the opacity that follows from it in each frame."""

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial, reduce
from itertools import chain, dropwhile
from pathlib import Path
from typing import NamedTuple

import cv2
import numpy as np

from .. import imaging
from .._core.concurrency import fork
from .._core.errors import InputError, OptionError
from .._core.types import BODY_PARTS, Clip, Float32Array, Inset, Mask, Part, Region, Silhouette, UInt8Array
from ..scene.frames import SceneFrame, Subject, frame_at, scene_frames
from ..scene.motion import grown
from ..scene.scene import AREA, FRINGE, HEAD, MANUAL, OBJECT, PERSON, SIGNS, Detection, Keyframe, Track, slices
from ..scene.storage import Scene
from .areas import Shape
from .background import future_plates
from .cover import at_full_size, cells_of, close_slivers, cover_landmarks, feather
from .letterbox import bars_of
from .mask_video import MaskVideo
from .necks import with_head_on_shoulders
from .objects import FLASH, protected, with_visible_things

LiveAnalysis = Callable[[Iterable[Clip], dict[int, Track]], Iterator[Keyframe]]
"""Yields the keyframes of clips, and keeps the people in them up to date; see `Analyser.live`."""

_FEATHER = 1.0  # cells of blur at the outline of a held thing, whose steps would make it look cut out
_ALL = range(1, FRINGE + 1)
_PARTS = np.array([0, Part.HAIR, *[Part.FACE] * 4, Part.HAND, Part.ARM, Part.TORSO, Part.LEG, Part.FACE], np.uint8)
_TOLERANCE, _LATE = 1e-4, 0.5  # seconds by which two times may differ, and by which a frame may come after a pick


class Pick(NamedTuple):
    """A person or an object, by a point (x, y) in pixels of the frame as it is read, at a time in seconds.

    Example:
        ```
        Where(keep=(Pick(312, 140, time=2.5),))
        ```
    """

    x: float
    y: float
    time: float = 0.0

    def is_due(self, time: float) -> bool:
        """Whether a frame at this time is that of the point, or a later one."""
        return self.time <= time + _TOLERANCE

    def check_inside(self, size: tuple[int, ...]) -> None:
        """Raise OptionError unless it is in a frame of (height, width)."""
        if not (0 <= self.x < size[1] and 0 <= self.y < size[0]):
            raise OptionError(f"the point {self.x:g},{self.y:g} is outside the {size[1]}x{size[0]} frame")


@dataclass(frozen=True)
class Where:
    """What to hide. Attributes apply in this order.

    Attributes:
        hide: Names of templates and groups; may be empty.
        cover_held: Cover what is in front of people too. Otherwise, what they hold stays visible if it is recognised.
        keep_masks: Masks of objects that stay visible in front of people, see `follow_objects`. Neither they nor
            held things uncover a head that was found, most of a person, or anything else that is hidden.
        areas: Shapes to hide as well.
        masks: Masks to hide as well, read by `MaskVideo`.
        objects: Objects to hide as well, by names that `Settings.detector` knows, such as ``("car", "tv")``.
        whole_frame: Hide everything.
        inverse: Hide everything except the above instead.
        except_areas: Shapes that are never hidden.
        keep: People who stay visible from the time of the pick on, while they cannot be mistaken for others.
        keep_people: The same by number, see `Track`.
        only_people: Hide only the people with these numbers, and those who may be mistaken for them.
        strength: A factor on the opacity, for research. Below 1, the original shows through, which protects nobody.

    Raises:
        OptionError: If nothing would be hidden, or a time or the strength is invalid.

    Example:
        ```
        Where(hide=("head",), areas=(Rectangle(0, 0, "25%", 80),))
        ```
    """

    hide: str | Sequence[str] = ("person",)
    areas: tuple[Shape, ...] = ()
    masks: tuple[str | Path, ...] = ()
    objects: tuple[str, ...] = ()
    whole_frame: bool = False
    inverse: bool = False
    except_areas: tuple[Shape, ...] = ()
    keep: tuple[Pick, ...] = ()
    keep_people: tuple[int, ...] = ()
    only_people: tuple[int, ...] = ()
    strength: float = 1.0
    keep_masks: tuple[str | Path, ...] = ()
    cover_held: bool = False

    def __post_init__(self) -> None:
        if isinstance(self.objects, str):
            raise OptionError(f"objects are a tuple of names, such as ({self.objects!r},)")
        for name in ("masks", "keep_masks"):
            if isinstance(paths := getattr(self, name), str | Path):
                raise OptionError(f"{name} are a tuple of files, such as ({str(paths)!r},)")
            object.__setattr__(self, name, tuple(map(Path, paths)))  # manifests omit the folders of paths
        if not (self.hide or self.areas or self.masks or self.objects or self.whole_frame):
            raise OptionError("nothing would be hidden; give `hide`, `areas`, `masks`, `objects` or `whole_frame`")
        if self.whole_frame and self.inverse:
            raise OptionError("the inverse of the whole frame hides nothing; choose one of them")
        if not 0 < self.strength <= 1:
            raise OptionError(f"the strength must be above 0 and at most 1, not {self.strength:g}")
        if any(pick.time < 0 for pick in self.keep):
            raise OptionError("the time of a person must be at least 0 seconds")

    @property
    def needs_templates(self) -> bool:
        """Whether the names in `hide` are needed."""
        return bool(self.hide) and not self.whole_frame

    @property
    def keeps_people(self) -> bool:
        """Whether some people stay visible."""
        return bool(self.keep or self.keep_people or self.only_people)


@dataclass(frozen=True, eq=False)
class Selection:
    """The region that a `Where` describes.

    Attributes:
        where: What to hide.
        scene: Says where people and things are.
        live: Finds those that no scene holds.
        labels: What to hide of them: names of `BODY_PARTS`, and labels of things.
        margin: Around them, as a fraction of the frame's short side.
        saliency: A further region, for the published method.
        on_ground: Whether whole frames are replaced, and the selection is only the figure in them, see `Clip.what`.
        reread: Reads the video a second time, for the clean plate; None if there is no need, or no way.
        skip: See `MaskVideo`, also for `whole`.
        is_preview: Whether to save the time of looking at other frames. More of held things may then show.
    """

    where: Where
    scene: Scene | None = None
    live: LiveAnalysis | None = None
    labels: Collection[str] = ()
    margin: float = 0.0
    saliency: Region | None = None
    on_ground: bool = False
    reread: Callable[[], Iterator[Clip]] | None = None
    skip: int = 0
    whole: bool = True
    is_preview: bool = False

    def stream(self, clips: Iterable[Clip]) -> Iterator[Float32Array]:
        """Opacity (T, H, W) of each clip."""
        return (clip.opacity for clip in self.covered(clips) if clip.opacity is not None)

    def covered(self, clips: Iterable[Clip]) -> Iterator[Clip]:
        """Set `opacity`, `what`, `people` and `plates` of clips. Those without flow get that of the scene."""
        where, read = self.where, partial(MaskVideo, skip=self.skip, whole=self.whole)
        groups: list[Sequence[Region]] = [
            [*filter(None, [self.saliency]), *where.areas, *map(read, where.masks)],
            where.except_areas,
            [*map(read, where.keep_masks)],
        ]
        own, *copies = fork(clips, 1 + (self.live is not None) + sum(map(len, groups)))
        recent, plates = dict[int, Track](), self._plates()
        frames = [] if self.live is None else [self._frames(self.live(copies.pop(), recent), 0)]
        streams = [[region.stream(copies.pop()) for region in group] for group in groups]
        choice = _Choice(where, self.scene.tracks if self.scene is not None and self.scene.tracks else recent)
        for index, clip in enumerate(replace(each, opacity=None) for each in own):
            if index == 0 and self.scene is not None:
                delay = FLASH if self._shows_held and not self.is_preview else 0
                frames.append(self._frames(self.scene.keyframes(float(clip.pts[0]) - delay), delay))
                choice.pick_before(float(clip.pts[0]), self.scene, clip.frames.shape[1:3])
            hidden, spared, objects = ([next(stream) for stream in group] for group in streams)
            if frames:
                found = [_merged([_frame_at(each, float(time)) for each in frames]) for time in clip.pts]
                clip, kept = self._with_subjects(clip, found, choice)
                spared += kept
                if things := [*hidden, *self._opacity_of_things(found, clip.frames.shape[1:3])]:
                    clip = replace(clip, things=reduce(np.maximum, things))
                if objects:
                    clip = self._with_objects(clip, found, reduce(np.maximum, objects) > 0.5, is_given=True)
                if any(each.held is not None for each in found):
                    held = np.stack([_held_in(each, (clip.frames.shape[1], clip.frames.shape[2])) for each in found])
                    clip = self._with_objects(clip, found, held, is_given=False)
            yield replace(self._combined(clip, hidden, spared), plates=tuple(map(plates, clip.flow_to_previous or ())))
        for stream in chain(*streams):  # they check their times and lengths at the end
            next(stream, None)
        choice.check()

    def _plates(self) -> Callable[[Float32Array | None], UInt8Array | None]:
        """Returns what looks up the future plate of each frame in turn, given its flow."""
        where, is_first = self.where, True
        # Only the scene says what is hidden in frames to come.
        if self.reread is None or self.scene is None or self.live or self.saliency or where.areas or where.masks:
            return lambda flow: None
        plates = future_plates(self.reread(), self.scene.keyframes(), self.margin, self._inset)

        def plate(flow: Float32Array | None) -> UInt8Array | None:
            nonlocal is_first
            begins, is_first = is_first or flow is None, False
            return next(plates, None) if begins else None

        return plate

    def _with_subjects(
        self, clip: Clip, frames: Sequence[SceneFrame], choice: _Choice
    ) -> tuple[Clip, list[Float32Array]]:
        """Cover people and things in a clip. Returns it with the opacity of those who are kept, if there are any."""
        size = (clip.frames.shape[1], clip.frames.shape[2])
        covered, kept, what, people = zip(*(self._cells(frame, choice, size) for frame in frames), strict=True)

        def full(masks: Sequence[Mask]) -> Float32Array:
            return np.asarray(imaging.stack([at_full_size(mask, size) for mask in masks]))

        flows = clip.flow_to_previous or tuple(frame.flow for frame in frames)
        clip = replace(clip, opacity=full(covered), what=what, people=people, flow_to_previous=flows, inset=self._inset)
        return clip, [1 - full([~mask for mask in kept])] if self.where.keeps_people else []

    @property
    def _inset(self) -> Inset | None:
        """What people are confined to, unless a user has added somebody: they may have seen more in a bar."""
        if self.scene is None or any(each.kind == "draw" for each in self.scene.edits):
            return None
        return self.scene.description.inset

    @property
    def _shows_held(self) -> bool:
        """If only a part of people is hidden, a wrong outline could uncover all of it."""
        is_covered = self.where.cover_held or self.where.inverse or self.where.whole_frame or self.on_ground
        return not is_covered and {*BODY_PARTS} <= {*self.labels}

    def _frames(self, keyframes: Iterable[Keyframe], delay: float) -> Iterator[SceneFrame]:
        """Every frame, with only those held things that show. delay: see `with_visible_things`."""
        frames = scene_frames(each if self._shows_held else replace(each, held=None) for each in keyframes)
        return with_visible_things(frames, self.margin, delay)

    def _with_objects(self, clip: Clip, frames: Sequence[SceneFrame], objects: Mask, *, is_given: bool) -> Clip:
        """Uncover objects (T, H, W), except where that could expose anything. Held ones are `protected` already."""
        assert clip.opacity is not None
        kept = objects.astype(np.float32)
        for mask, frame in zip(kept, frames, strict=True):
            cells = [each for _, each in self._things(frame.subjects, frame.grid)]
            if is_given:
                on_grid = imaging.resize_map(mask, frame.grid) > 0.5
                cells.append(protected(frame.subjects, on_grid, self.margin * min(frame.grid)))
            if cells:
                mask[at_full_size(reduce(np.logical_or, cells), mask.shape) > 0] = 0
            if not is_given:
                feather(mask, _FEATHER * len(mask) / frame.grid[0])
        kept = kept if clip.kept is None else np.maximum(kept, clip.kept)
        return replace(clip, opacity=clip.opacity * (1 - kept), kept=kept)

    def _cells(
        self, frame: SceneFrame, choice: _Choice, size: tuple[int, int]
    ) -> tuple[Mask, Mask, UInt8Array, tuple[Silhouette, ...]]:
        """The covered and the kept cells of a frame, its `Clip.what`, and the people to draw."""
        hidden, shown = choice.split(frame, size)
        grid, margin = frame.grid, self.margin * min(frame.grid)
        people = [each for each in hidden if each.views[0].label == PERSON]
        parts = [value for value, name in enumerate(BODY_PARTS, 1) if name in self.labels]
        covered = cells_of(_views(people), grid, _ALL if len(parts) == len(BODY_PARTS) else parts, margin)
        # A hidden person's margin gives way to whoever is kept, but none of their cells does.
        theirs = cells_of(_views(people if shown else ()), grid, _ALL)
        seen = [each for each in _views(shown) if not each.is_assumed]
        kept = cells_of(seen, grid, _ALL[:-1]) & ~theirs
        covered |= cells_of(_views(shown), grid, parts) & theirs  # a fringe has no names for its parts
        if shown:  # what is probably nobody, and only assumed to be there, gives way to a head that is seen
            others = (each for each in _views(people) if each.number or not each.is_assumed)
            kept |= cells_of(map(Detection.as_drawn, seen), grid, HEAD) & ~cells_of(others, grid, _ALL)
        what = np.zeros(grid, np.uint8)
        silhouettes = _silhouettes((each for person in people for each in person.with_doubted()), grid, parts)
        interpolated = (each for person in people for each in person.without_paths())
        possible = [*silhouettes, *_silhouettes(interpolated, grid, parts)]
        if len(parts) < len(BODY_PARTS):  # landmarks add to single parts
            sides = (each for person in people if "hand" in self.labels for each in person.from_either_side())
            former = (each for person in people if {*parts} - {*HEAD} for each in person.as_discarded())
            heads = (each for person in people for each in person.with_former_head())
            moving = (each for person in people if len(person.views) > 1 for each in person.with_doubted())
            straight = (replace(each, swings=False) for each in moving if {"hand", "arm"} & {*self.labels})
            possible += _silhouettes(chain(sides, former, heads, straight), grid, parts)
            covered |= cells_of((Detection(*each.box[:2], each.parts, 0) for each in possible), grid, parts, margin)
        else:
            silhouettes = [with_head_on_shoulders(each) if each.number else each for each in silhouettes]
            possible += [new for new in silhouettes if all(new is not old for old in possible)]
        for each in possible:
            cover_landmarks(covered, each)
        if len(parts) == len(BODY_PARTS):
            close_slivers(covered, margin)
        covered &= ~bars_of(self._inset, grid)
        for each in silhouettes:
            cv2.copyTo(_PARTS.take(each.parts), (each.shares > 0.5).view(np.uint8), what[slices(each.box)])
        for label, cells in self._things(hidden, grid):
            what[cells & ((what == 0) | (label == AREA))] = (
                Part.SIGN if label in SIGNS else Part.OBJECT if label.startswith(OBJECT) else Part.OTHER
            )
            covered, kept = covered | cells, kept & ~cells
        drawn = (each if self._shows_held else each._replace(props=()) for each in silhouettes if each.number)
        return covered, kept, what, tuple(drawn)

    def _things(self, subjects: Iterable[Subject], grid: tuple[int, int]) -> Iterator[tuple[str, Mask]]:
        """The label and the cells of each thing that is hidden."""
        for thing in (each for each in subjects if each.views[0].label in (*self.labels, AREA, MANUAL)):
            label, cells = thing.views[0].label, cells_of(thing.views, grid, _ALL, self.margin * min(grid) / 2)
            cells[slices(grown(thing.box, 0, grid) or (0, 0, 0, 0))] |= label == AREA
            yield label, cells

    def _opacity_of_things(self, frames: Sequence[SceneFrame], size: tuple[int, ...]) -> Iterator[Float32Array]:
        """Yield that (T, height, width) of the things that are hidden in some frames, if there are any."""
        cells = [[each for _, each in self._things(frame.subjects, frame.grid)] for frame in frames]
        if any(cells):
            masks = (reduce(np.logical_or, each, np.zeros(frames[0].grid, bool)) for each in cells)
            yield np.stack([at_full_size(each, (size[0], size[1])) for each in masks])

    def _combined(self, clip: Clip, hidden: Sequence[Float32Array], spared: Sequence[Float32Array]) -> Clip:
        """Apply the other attributes of `where` to a clip, given the opacities of its areas and masks."""
        where, nothing = self.where, np.broadcast_to(np.float32(0), clip.frames.shape[:3])
        opacity = reduce(np.maximum, hidden, nothing.copy() if clip.opacity is None else clip.opacity)
        opacity = nothing + 1 if where.whole_frame else 1 - opacity if where.inverse else opacity
        is_plain = clip.what is None or where.inverse
        if self.on_ground:
            others = opacity if is_plain else np.maximum.reduce([nothing, *hidden])
            what = tuple(
                _figure(each, None if is_plain else (clip.what or ())[index]) for index, each in enumerate(others)
            )
            clip, opacity = replace(clip, what=what), nothing + 1
        elif hidden and not is_plain:  # without a label, a screen would stay in view as it was last seen
            clip = replace(clip, what=tuple(map(_with_areas, np.maximum.reduce(hidden), clip.what or (), strict=False)))
        if spared:
            opacity = opacity * (1 - np.maximum.reduce(spared))
        return replace(clip, opacity=opacity if where.strength == 1 else opacity * np.float32(where.strength))


def _views(subjects: Iterable[Subject]) -> Iterator[Detection]:
    return (view for subject in subjects for view in subject.views)


def _silhouettes(people: Iterable[Subject], grid: tuple[int, int], parts: Collection[int]) -> list[Silhouette]:
    return [found for each in people if (found := each.silhouette(grid, parts)) is not None]


def _held_in(frame: SceneFrame, size: tuple[int, int]) -> Mask:
    """The pixels (height, width) that lie well within what people hold."""
    return np.zeros(size, bool) if frame.held is None else at_full_size(~frame.held, size) == 0


def _figure(opacity: Float32Array, what: UInt8Array | None) -> UInt8Array:
    """An entry of `Clip.what` in which all that has an opacity (H, W) of at least 0.5 has a label."""
    labels = 0 if what is None else imaging.resize_map(what, (opacity.shape[0], opacity.shape[1]))
    return np.where(labels, labels, (opacity >= 0.5) * Part.OTHER).astype(np.uint8)


def _with_areas(opacity: Float32Array, what: UInt8Array | None) -> UInt8Array | None:
    """An entry of `Clip.what` with areas (H, W). They take the place of people too, whose figures leave gaps."""
    return None if what is None else np.where(imaging.resize_map(opacity, what.shape) > 0, np.uint8(Part.OTHER), what)


def _frame_at(frames: Iterator[SceneFrame], time: float) -> SceneFrame:
    frame = next(dropwhile(lambda each: each.time < time - _TOLERANCE, frames), None)
    if frame is None or frame.time > time + _TOLERANCE:
        raise InputError(f"the scene has no frame at {time:.3f} s; analyse the same part of the video, or all of it")
    return frame


def _merged(frames: Sequence[SceneFrame]) -> SceneFrame:
    """Held things are only `protected` from the people of their own source, so they yield to all others."""
    held = next((each.held for each in frames if each.held is not None and each.grid == frames[0].grid), None)
    if held is not None and (others := [one for each in frames if each.held is not held for one in each.subjects]):
        held = held & ~cells_of((each for each in _views(others) if each.label == PERSON), frames[0].grid, _ALL)
    return replace(frames[0], subjects=[subject for frame in frames for subject in frame.subjects], held=held)


class _Choice:
    """Decides who stays visible in the frames of one video."""

    def __init__(self, where: Where, tracks: Mapping[int, Track]) -> None:
        self._where, self._tracks = where, tracks
        self._picked: dict[Pick, Subject] = {}

    def split(self, frame: SceneFrame, size: tuple[int, ...]) -> tuple[list[Subject], list[Subject]]:
        """The subjects of a frame of (height, width) that are hidden, and the people who are kept."""
        for pick in (pick for pick in self._where.keep if pick.is_due(frame.time)):
            self._picked[pick] = self._picked.get(pick) or subject_at(pick, frame, size)
        kept = {*self._where.keep_people, *(each.views[0].number for each in self._picked.values())}
        hidden, shown = list[Subject](), list[Subject]()
        for subject in frame.subjects:
            is_recognised = all(view.is_recognised for view in subject.views)
            is_shown = is_recognised and self._may_be_visible(subject.views[0].number, kept, frame.time)
            (shown if is_shown else hidden).append(subject)
        return hidden, shown

    def pick_before(self, time: float, scene: Scene, size: tuple[int, ...]) -> None:
        """Look up the picks before the first frame that is rendered."""
        for pick in (pick for pick in self._where.keep if pick.time < time):
            self._picked[pick] = subject_at(pick, frame_at(scene, pick.time + _TOLERANCE), size)

    def check(self) -> None:
        """Raise OptionError if the video ended before the time of a pick."""
        for pick in self._where.keep:
            if pick not in self._picked:
                raise OptionError(f"the video ends before {pick.time:g} s; choose a time within it")

    def _may_be_visible(self, number: int, kept: Collection[int], time: float) -> bool:
        """Whether somebody is certainly one of those who are kept, or certainly none of `only_people`."""
        track = self._tracks.get(number)
        if track is None:
            return False
        possible = {number, *(rival for rival, since in track.rivals.items() if since <= time)}
        only = self._where.only_people
        return possible <= {*kept} or (bool(only) and {*possible, *track.lookalikes}.isdisjoint(only))


def subject_at(pick: Pick, frame: SceneFrame, size: tuple[int, ...]) -> Subject:
    """The person or thing at a point of a frame of (height, width). Raises OptionError if there is none."""
    if 0 < pick.time < frame.time - _LATE:
        raise OptionError(
            f"{pick.time:g} s is before the start of the processed part at {frame.time:g} s; choose a time within it"
        )
    pick.check_inside(size)
    column, row = int(pick.x * frame.grid[1] / size[1]), int(pick.y * frame.grid[0] / size[0])
    cell = column, row, column + 1, row + 1
    found = [each for each in frame.subjects if each.views[0].within(cell).any()]
    found.sort(key=lambda each: not each.views[0].silhouette_in(cell).any())
    found.sort(key=lambda each: each.views[0].is_glimpse and not each.views[0].number)  # these cannot be kept
    if not found:
        raise OptionError(
            f"nobody was found at {pick.x:g},{pick.y:g} at {pick.time:.2f} s; choose a point in the middle of a person"
        )
    return found[0]
