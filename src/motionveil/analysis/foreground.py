"""Nobody vanishes in front of a camera at rest, or appears from nowhere. A place that is not empty may hold them.

The networks can lose somebody who lies down, wholly or in part, above all in grey video. Background subtraction does
not, but it also finds shadows, doors and chairs. So DINOv2 must see a trace of a person where it has come to rest.
Somebody who gets up is the same with time reversed, so these sweeps read the video again, in either direction.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from typing import NamedTuple

import cv2
import numpy as np

from .. import imaging
from .._core.types import Float32Array, Mask, UInt8Array
from ..flow import camera_motion
from ..scene.context import with_context
from ..scene.motion import grown, warped
from ..scene.scene import FRINGE, PERSON, Box, Detection, Keyframe, cropped, slices, union, whole
from .keyframes import Frame
from .opinion import Opinion
from .slivers import LOST
from .tracking import Tracker
from .tuning import CERTAIN, INDISTINCT, INSTANT, Tuning

_LEVEL = 8  # by which a cell must differ from the background; a sleeper has little contrast
_RELIT = 0.25  # share of the background that differs, at least, if the light has changed
_GAIN = 1.4  # largest change of exposure; in much less light, any place would look empty
_TEXTURE, _SHADED = 3, 0.8  # a shadow keeps the texture within so many cells, with this correlation at least
_RIM = 2  # cells by which outlines err
_LEAST = 0.03  # root of the area that is worth a look, relative to the short side
_PATCHES, _CONTEXT = 256, 1.5  # of a look, and its side relative to the length of the place
_TRACE = 0.2  # probability of a person, in the best of three turns, from which a cell is covered
_REACH = 0.7  # within which foreground may be a head or a limb that it misses, relative to the root of their area
_WAY = 1.0  # likewise, how far they may be from their place of rest while they move
_LARGER = 2.0  # and how much larger their foreground may be than that place; more may be a passing car
_PATIENCE = 30.0  # seconds at rest after which foreground without a trace of anybody becomes background
Look = Callable[[UInt8Array, Box, int, int], Opinion]  # at a window of a frame, with so many patches, by quarter turns


class Footage(NamedTuple):
    """A video that can be read again.

    frames: yields its frames at times in ascending or descending order; None for one that cannot be found.
    """

    frames: Callable[[Sequence[float]], Iterable[Frame | None]]
    look: Look


class _Step(NamedTuple):
    """The places in a keyframe, (rows, columns) each.

    time: grows in the order of the sweep. shot: counts the cuts before it. cells: what DINOv2 has confirmed, see
    `Detection.cells`. unjudged: what it has not seen at rest.
    """

    time: float
    shot: int
    keyframe: Keyframe
    places: Mask
    cells: UInt8Array
    unjudged: Mask


def with_lost_people(
    keyframes: Iterable[Keyframe], frames: Iterable[Frame | None], look: Look, tuning: Tuning, *, backwards: bool
) -> Iterator[Keyframe]:
    """Yield keyframes with a detection for each place in which somebody is missed. These are in no track.

    frames: one for each keyframe. backwards: whether both come in reverse order.
    """
    for step, near in with_context(_steps(keyframes, frames, look, tuning, backwards=backwards), tuning.join_seconds):
        keyframe, cells = step.keyframe, np.where(_under_way(step, near), np.uint8(FRINGE), step.cells)
        for each in (each for each in keyframe.detections if each.label == LOST):
            cells = np.where(cells, cells, each.within(whole(keyframe.grid)))
        pieces = _pieces(step.places | (cells > 0), cells > 0)
        covers = filter(None, (cropped(cells * each, whole(keyframe.grid), INDISTINCT, LOST) for each in pieces))
        yield replace(keyframe, detections=(*(each for each in keyframe.detections if each.label != LOST), *covers))


def with_lost_tracks(keyframes: Iterable[Keyframe], last: int, tuning: Tuning) -> Iterator[Keyframe]:
    """Yield keyframes in which the detections of `with_lost_people` have tracks, after the last that is in use."""
    tracker = Tracker(tuning)
    for keyframe in keyframes:
        lost = tracker(replace(keyframe, detections=tuple(x for x in keyframe.detections if x.label == LOST)))
        others = (each for each in keyframe.detections if each.label != LOST)
        yield replace(keyframe, detections=(*others, *(replace(x, track=last + x.track) for x in lost.detections)))


def _steps(
    keyframes: Iterable[Keyframe], frames: Iterable[Frame | None], look: Look, tuning: Tuning, *, backwards: bool
) -> Iterator[_Step]:
    foreground, before, shot = None, None, 0
    for keyframe, frame in zip(keyframes, frames, strict=True):
        shown, before = _reversed(keyframe, before or keyframe) if backwards else keyframe, keyframe
        if foreground is None or shown.flows is None:
            foreground, shot = _Foreground(look, tuning, keyframe.grid), shot + 1
        yield _Step(shown.time, shot, keyframe, *foreground(shown, frame))


def _reversed(keyframe: Keyframe, later: Keyframe) -> Keyframe:
    """A keyframe as in a video that runs backwards. The later one holds what happened between the two."""
    flows = None if later.flows is None else -later.flows
    return replace(later, times=(-keyframe.time,), flows=flows, detections=keyframe.detections)


def _under_way(step: _Step, near: Iterable[_Step]) -> Mask:
    """What moves close to where somebody is at rest a moment before or after: they lie down, or turn over."""
    found = np.zeros_like(step.places)
    if step.unjudged.any():
        resting = np.any([each.cells > 0 for each in near if each.shot == step.shot], 0)
        pieces = imaging.components(step.places)
        areas = np.bincount(pieces.ravel())[pieces]
        for shape in _pieces(resting, resting):
            is_near = imaging.distance_transform(~shape) <= _WAY * np.sqrt(shape.sum())
            found |= is_near & (areas <= _LARGER * shape.sum())
    return found & step.unjudged & (step.cells == 0)


class _Background:
    """A picture (rows, columns, 3) YCrCb of a scene without people, and the cells of it that are known."""

    def __init__(self, picture: UInt8Array, known: Mask) -> None:
        self.picture, self.known = picture, known

    def differences(self, picture: UInt8Array, free: Mask) -> Mask:
        """The known cells in which a picture differs. It first takes on the exposure of the free cells, if it can."""
        ratios = ((picture[::8, ::8, 0] + 1.0) / (self.picture[::8, ::8, 0] + 1.0))[(free & self.known)[::8, ::8]]
        if 1 / _GAIN < (gain := float(np.median(ratios)) if ratios.size else 1.0) < _GAIN:
            self.picture = np.asarray(cv2.multiply(self.picture, (gain, 1, 1, 0)))
        if (other := imaging.differs(picture, self.picture, _LEVEL) & self.known).any():
            box = imaging.box_of(other, 3 * _TEXTURE)
            other[box] &= _correlation(picture[box][..., 0], self.picture[box][..., 0]) < _SHADED
        return other

    def learn(self, picture: UInt8Array, empty: Mask) -> None:
        self.picture, self.known = cv2.copyTo(picture, empty.view(np.uint8), self.picture), self.known | empty


class _Foreground:
    """The places of those who were lost in one shot. Call it with each keyframe in turn."""

    def __init__(self, look: Look, tuning: Tuning, grid: tuple[int, int]) -> None:
        self._look, self._tuning, self._grid, self._due = look, tuning, grid, -np.inf
        self._background: _Background | None = None
        self._before: list[Detection] = []  # the numbered people of the last keyframe who have had joints
        self._lost = {0: np.zeros(grid, bool)}  # the foreground that each track has turned into; 0 for those that end
        self._since: dict[int, float] = {}  # when they were lost
        self._places = np.zeros(grid, bool)  # all of that foreground
        self._changed = np.full(grid, -np.inf)  # the time at which each cell last changed
        self._judged = np.zeros(grid, bool)  # what DINOv2 has seen of it since it last changed
        self._cells = np.zeros(grid, np.uint8)  # what is covered of it, see `Detection.cells`

    def __call__(self, keyframe: Keyframe, frame: Frame | None) -> tuple[Mask, UInt8Array, Mask]:
        """The places, cells and unjudged cells of a `_Step`. Without a frame, they stay as they are."""
        if frame is None:
            return self._places.copy(), self._cells.copy(), self._places & ~self._judged
        people, grid = [x for x in keyframe.detections if x.label == PERSON and not x.is_assumed], self._grid
        picture, near = imaging.smooth(frame.picture, 1.0), imaging.dilate(union(people, grid), _RIM)
        found = [each for each in people if each.score >= CERTAIN or each.keypoints is not None]
        sure = imaging.dilate(union(found, grid), _RIM)
        self._places = self._missed(found, sure, keyframe.time)
        background, other = self._compared(picture, near, keyframe)
        shapes = imaging.dilate(other, _RIM) | near | (self._places & ~background.known)
        # Somebody who passes in front of a place says nothing about it.
        self._lost = {key: _reached(shapes & ~sure, each) | (each & sure) for key, each in self._lost.items()}
        self._places = self._occupied()
        self._cells *= self._places
        self._judge((other | ~background.known) & ~near, sure, keyframe, frame)
        is_thing = self._judged & (self._cells == 0) & (self._changed < keyframe.time - _PATIENCE) & self._lost[0]
        self._lost[0] = self._lost[0] & ~is_thing
        self._places = self._occupied()
        is_new = (is_thing | ~background.known) & ~near & ~self._places
        background.learn(picture, is_new | ~_reached(shapes | self._places, near | self._places))
        return self._places.copy(), self._cells * ~sure, self._places & ~self._judged & ~sure

    def _missed(self, found: Sequence[Detection], sure: Mask, time: float) -> Mask:
        """Add the places of those who have just been lost, and give up those of people who are found again."""
        for each, place in ((each, union([each], self._grid)) for each in self._before):
            if 2 * sure[place].sum() < place.sum():
                self._lost[each.track] = place | self._lost.get(each.track, False)
                self._since[each.track] = time
        known = {each.track for each in self._before}
        self._before = [each for each in found if each.number and (each.has_joints or each.track in known)]
        back = {each.track for each in found if each.has_joints and each.score >= CERTAIN}
        for track, since in [*self._since.items()]:
            if track in back or time - since > self._tuning.join_seconds:
                place, _ = self._lost.pop(track), self._since.pop(track)
                self._lost[0] = self._lost[0] | (place & (track not in back))
        return self._occupied()

    def _occupied(self) -> Mask:
        return np.asarray(np.any([*self._lost.values()], 0))

    def _compared(self, picture: UInt8Array, near: Mask, keyframe: Keyframe) -> tuple[_Background, Mask]:
        """The background, and where a picture differs from it. It is learnt anew if the view or the light changes."""
        free, background = ~near & ~self._places, self._background
        if background is not None and keyframe.flows is not None:
            other, free = background.differences(picture, free), free & background.known
            camera = camera_motion(keyframe.flows.sum(0), near.astype(np.float32))
            moved = other if camera is None else imaging.differs(picture, warped(background.picture, camera), _LEVEL)
            has_moved = moved[free].sum() < other[free].sum()
            if not has_moved and other[free].sum() <= _RELIT * free.sum():
                return background, other
            if has_moved and camera is not None:  # only those who are known to be there move along
                self._cells = warped(self._cells, camera, nearest=True)
                self._places, self._judged = self._cells > 0, np.zeros_like(near)
                self._lost, self._since = {0: self._places}, {}
        self._background = _Background(picture, ~near & ~self._places)
        return self._background, np.zeros_like(near)

    def _judge(self, bare: Mask, sure: Mask, keyframe: Keyframe, frame: Frame) -> None:
        """Let DINOv2 look at the places with bare cells that have come to rest. What still moves may be a car."""
        if not keyframe.is_relit:  # in the dark, it would see nobody
            self._changed[imaging.dilate(keyframe.changed, _RIM)] = keyframe.time
        is_still = self._changed < keyframe.time - INSTANT
        self._judged &= self._places & is_still & ~sure
        unseen = (bare & self._places & is_still & ~self._judged).view(np.uint8)
        places = _pieces(self._places, cv2.morphologyEx(unseen, cv2.MORPH_OPEN, np.ones((3, 3), np.uint8)) > 0)
        for place in places if keyframe.time >= self._due else ():
            parts, self._due = self._parts_in(place, sure, frame) * place, keyframe.time + INSTANT
            self._cells[place & (parts == 0) & ~self._judged] = 0
            self._judged |= place & is_still & ~sure
            for shape in _pieces(parts > 0, parts > 0):
                if is_still[shape].mean() < self._tuning.unchanged_share:
                    self._judged &= ~shape
                    continue
                is_near = imaging.distance_transform(~shape) <= _REACH * np.sqrt(shape.sum())
                self._cells[place & is_near & (self._cells == 0)], self._cells[shape] = FRINGE, parts[shape]

    def _parts_in(self, place: Mask, sure: Mask, frame: Frame) -> UInt8Array:
        """(rows, columns), the parts that DINOv2 sees around a place, apart from those who were found."""
        left, top, width, height = cv2.boundingRect(place.view(np.uint8))
        centre, half = (left + width // 2, top + height // 2), round(_CONTEXT * max(width, height) / 2)
        window = grown((*centre, *centre), half, self._grid) or whole(self._grid)
        image, cells, patch = frame.bright, np.zeros(self._grid, np.uint8), 2 * half / _PATCHES**0.5
        views = [self._look(image, window, _PATCHES, turn) for turn in (0, 1, 3)]
        person = np.max([each.person for each in views], 0) * ~imaging.dilate(sure, patch)[slices(window)]
        parts = max(views, key=lambda each: float(each.person[place[slices(window)]].sum())).parts
        cells[slices(window)] = np.where(person >= 0.5, parts, imaging.dilate(person >= _TRACE, patch / 2) * FRINGE)
        return cells


def _correlation(one: UInt8Array, two: UInt8Array) -> Float32Array:
    """The local normalised cross-correlation of two grey pictures (h, w). It is low where either is plain."""

    def mean(values: Float32Array) -> Float32Array:
        return imaging.smooth(values, _TEXTURE)

    first, second = (each - mean(each) for each in (one.astype(np.float32), two.astype(np.float32)))
    return np.asarray(mean(first * second) / (np.sqrt(mean(first * first) * mean(second * second)) + 1))


def _reached(mask: Mask, seeds: Mask) -> Mask:
    """The pieces of a mask (h, w) that have any of the seeds."""
    pieces = imaging.components(mask)
    return np.asarray((np.bincount(pieces[seeds & mask], minlength=pieces.max() + 1) > 0)[pieces])


def _pieces(places: Mask, cells: Mask) -> Iterator[Mask]:
    """Yield the pieces of a mask (rows, columns) that have enough of some cells."""
    pieces = imaging.components(places)
    counts = np.bincount(pieces[cells & places], minlength=1)
    return (pieces == number for number in np.flatnonzero(counts >= (_LEAST * min(places.shape)) ** 2))
