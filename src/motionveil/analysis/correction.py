"""Finds what a user points at, and follows it through a scene. The results are the patches of `Edit`."""

from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from itertools import pairwise

import cv2
import numpy as np

from .. import imaging
from .._core.types import UInt8Array
from ..networks.landmarks import LandmarkEstimator
from ..scene.motion import displacements, grown, shift_of
from ..scene.scene import FRINGE, Box, Detection, Keyframe, area, grid_of, shared_cells, slices, united
from ..scene.storage import Scene
from .exposure import Exposure
from .fences import without_fence
from .gaps import changed_in
from .heads import with_head
from .landmarks import Finder, with_landmarks
from .people import PeopleFinder
from .sources import TORSO

Patch = tuple[Keyframe, Detection]
Update = Callable[[Detection, Keyframe, float], Detection | None]
"""Returns what is in a keyframe, or None to stop; given what is expected, and the share of that place that changed."""
_AROUND_CLICK = 0.15  # half the side of the box around a click, relative to the short side
_CHANGED = 0.1  # share of a place from which the networks look at it again


def followed(scene: Scene, start: Patch, update: Update, *, backwards: bool = False) -> Iterator[Patch]:
    """Follow a detection by flow through the keyframes after or before its own, until it or its shot ends."""
    place, seen, offset, changed = start[1], start[1], np.zeros(2), np.zeros(start[1].cells.shape, bool)
    for one, keyframe in pairwise(scene.keyframes(start[0].time, backwards=backwards)):
        later = one if backwards else keyframe
        if later.flows is None:
            return
        to_earlier, to_later = displacements(later.flows)
        offset += shift_of(place, to_earlier[-1] if backwards else to_later[0], keyframe.grid)
        place = seen.shifted(*offset) if np.abs(offset).max() >= 0.5 else seen
        changed |= changed_in(place, later)
        if grown(place.box, 0, keyframe.grid) is None:
            return
        found = update(place, keyframe, float(changed[place.cells > 0].mean()))
        if found is None:
            return
        if found is not place:
            place, seen, offset, changed = found, found, np.zeros(2), np.zeros(found.cells.shape, bool)
        yield keyframe, place


def fitted(detection: Detection, box: Box) -> Detection:
    """A detection stretched into a box, without landmarks."""
    cells = imaging.resize_map(detection.cells, (box[3] - box[1], box[2] - box[0]))
    return Detection(box[0], box[1], cells if cells.any() else cells + np.uint8(FRINGE), 1.0, detection.label)


@dataclass(frozen=True)
class PersonFollower:
    """Finds and follows somebody whom the analysis missed. read: returns the frame at a time, (H, W, 3) uint8 RGB."""

    finder: PeopleFinder
    landmarks: LandmarkEstimator
    read: Callable[[float], UInt8Array]

    def at(self, keyframe: Keyframe, box: Box) -> Detection:
        """Whoever is in a box of a keyframe, or at the cell that it consists of.

        If the networks see nobody, the whole box is covered, and GrabCut (Rother et al., 2004) tells the figure.
        """
        frame, is_click = self.read(keyframe.time), area(box) <= 1
        around = grown(box, round(_AROUND_CLICK * min(keyframe.grid)) * is_click, keyframe.grid) or box
        pointed = Detection(box[0], box[1], np.ones((box[3] - box[1], box[2] - box[0]), np.uint8), 1.0)
        return self._best(frame, pointed, around, 0.0 if is_click else 0.15) or _cut_out(frame, around)

    def __call__(self, expected: Detection, keyframe: Keyframe, changed: float) -> Detection | None:
        """An `Update`. They stay where they are expected unless they are seen elsewhere, or have a track there."""
        if any(not each.is_assumed and each.number and _mask_iou(each, expected) > 0.5 for each in keyframe.detections):
            return None
        if changed < _CHANGED:
            return expected
        found = self._best(self.read(keyframe.time), expected, expected.box, 0.05)
        return found or (expected.as_fringe() if changed > 0.5 else expected)

    def _best(self, frame: UInt8Array, expected: Detection, place: Box, least: float) -> Detection | None:
        clear = without_fence(frame, self.finder.fences)
        for image in map(Exposure.of(frame).corrected, [frame] if clear is frame else [clear, frame]):
            found = max(self.finder.find(image, [place])[0], key=lambda each: _mask_iou(each, expected), default=None)
            if found is not None and _mask_iou(found, expected) > least:
                return with_head(with_landmarks([found], Finder.of(image, self.landmarks))[0])
        return None


def _mask_iou(one: Detection, other: Detection) -> float:
    shared = shared_cells(one, other)
    return shared / (np.count_nonzero(one.cells) + np.count_nonzero(other.cells) - shared)


def _cut_out(frame: UInt8Array, box: Box) -> Detection:
    picture = imaging.resize_image(frame, grid_of(*frame.shape[:2]))
    labels = np.full(picture.shape[:2], cv2.GC_BGD, np.uint8)
    labels[slices(box)] = cv2.GC_PR_FGD
    if 25 <= area(box) <= labels.size - 25:
        cv2.grabCut(picture, labels, None, np.zeros((1, 65)), np.zeros((1, 65)), 2, cv2.GC_INIT_WITH_MASK)
    figure = Detection(box[0], box[1], (labels[slices(box)] == cv2.GC_PR_FGD) * np.uint8(TORSO), 1.0)
    return united(replace(figure, cells=np.full_like(figure.cells, FRINGE)), figure)
