"""Nobody vanishes in front of a camera at rest. Until their place looks empty again, they may still be in it.

The networks can lose somebody who lies down, wholly or in part, above all in grey video. Background subtraction does
not, but it also finds shadows, doors and chairs. So DINOv2 must see a trace of a person where it has come to rest.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import replace

import cv2
import numpy as np

from .. import imaging
from .._core.types import Mask, UInt8Array
from ..flow import camera_motion
from ..scene.motion import grown, warped
from ..scene.scene import FRINGE, PERSON, Box, Detection, Keyframe, cropped, slices, union, whole
from .keyframes import Frame
from .opinion import Opinion
from .slivers import LOST
from .tuning import CERTAIN, INDISTINCT, INSTANT, Tuning

_LEVEL = 8  # by which a cell must differ from the background; a sleeper has little contrast
_RELIT = 0.25  # share of the background that differs, at least, if the light has changed
_GAIN = 1.4  # largest change of exposure; in much less light, any place would look empty
_RIM = 2  # cells by which outlines err
_LEAST = 0.03  # root of the area that is worth a look, relative to the short side
_PATCHES, _CONTEXT = 256, 1.5  # of a look, and its side relative to the length of the place
_TRACE = 0.2  # probability of a person, in the best of three turns, from which a cell is covered
_REACH = 0.7  # within which foreground may be a head or a limb that it misses, relative to the root of their area
Look = Callable[[UInt8Array, Box, int, int], Opinion]  # at a window of a frame, with so many patches, by quarter turns


class _Background:
    """A picture (rows, columns, 3) YCrCb of a scene without people, and the cells of it that are known."""

    def __init__(self, picture: UInt8Array, known: Mask) -> None:
        self.picture, self.known = picture, known

    def differences(self, picture: UInt8Array, free: Mask) -> Mask:
        """The known cells in which a picture differs. It first takes on the exposure of the free cells, if it can."""
        ratios = ((picture[::8, ::8, 0] + 1.0) / (self.picture[::8, ::8, 0] + 1.0))[(free & self.known)[::8, ::8]]
        if 1 / _GAIN < (gain := float(np.median(ratios)) if ratios.size else 1.0) < _GAIN:
            self.picture = np.asarray(cv2.multiply(self.picture, (gain, 1, 1, 0)))
        return imaging.differs(picture, self.picture, _LEVEL) & self.known

    def learn(self, picture: UInt8Array, empty: Mask) -> None:
        self.picture, self.known = cv2.copyTo(picture, empty.view(np.uint8), self.picture), self.known | empty


class Foreground:
    """The places of those who were lost in one stretch of a video. Call it with each keyframe in turn."""

    def __init__(self, look: Look, tuning: Tuning, grid: tuple[int, int]) -> None:
        self._look, self._tuning, self._grid, self._due = look, tuning, grid, -np.inf
        self._background: _Background | None = None
        self._before: list[Detection] = []  # those who had joints in the last keyframe
        self._places = np.zeros(grid, bool)  # the foreground that they have turned into
        self._changed = np.full(grid, -np.inf)  # the time at which each cell last changed
        self._judged = np.zeros(grid, bool)  # what DINOv2 has seen of it since it last changed
        self._cells = np.zeros(grid, np.uint8)  # what is covered of it, see `Detection.cells`

    def __call__(self, keyframe: Keyframe, frame: Frame) -> Keyframe:
        """A keyframe with a detection, which is in no track yet, for each place in which somebody is missed."""
        people, grid = [each for each in keyframe.detections if each.label == PERSON], self._grid
        picture, near = imaging.smooth(frame.picture, 1.0), imaging.dilate(union(people, grid), _RIM)
        found = [each for each in people if each.score >= CERTAIN or each.keypoints is not None]
        sure = imaging.dilate(union(found, grid), _RIM)
        for place in (union([each], grid) for each in self._before):
            self._places |= place & (2 * sure[place].sum() < place.sum())
        self._before = [each for each in found if each.has_joints]
        background, other = self._compared(picture, near, keyframe)
        shapes = imaging.dilate(other, _RIM) | near | (self._places & ~background.known)
        # Somebody who passes in front of a place says nothing about it.
        self._places = _reached(shapes & ~sure, self._places) | (self._places & sure)
        self._cells *= self._places
        self._judge((other | ~background.known) & ~near, sure, keyframe, frame)
        is_new = ~background.known & ~near & ~self._places
        background.learn(picture, is_new | ~_reached(shapes | self._places, near | self._places))
        return replace(keyframe, detections=(*keyframe.detections, *self._covers(sure)))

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
            self._places &= not has_moved
        self._places &= keyframe.flows is not None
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

    def _covers(self, sure: Mask) -> Iterator[Detection]:
        """Yield the covers of places. Only those that are unchanged since their last look may outlast the stretch."""
        for place in _pieces(self._places, covered := (self._cells > 0) & ~sure):
            is_lasting = self._judged[place & covered].mean() >= 1 - self._tuning.sliver
            score = self._tuning.convincing if is_lasting else INDISTINCT
            yield from filter(None, [cropped(self._cells * (place & covered), whole(self._grid), score, LOST)])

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


def _reached(mask: Mask, seeds: Mask) -> Mask:
    """The pieces of a mask (h, w) that have any of the seeds."""
    pieces = imaging.components(mask)
    return np.asarray((np.bincount(pieces[seeds & mask], minlength=pieces.max() + 1) > 0)[pieces])


def _pieces(places: Mask, cells: Mask) -> Iterator[Mask]:
    """Yield the pieces of a mask (rows, columns) that have enough of some cells."""
    pieces = imaging.components(places)
    counts = np.bincount(pieces[cells & places], minlength=1)
    return (pieces == number for number in np.flatnonzero(counts >= (_LEAST * min(places.shape)) ** 2))
