"""Gives detections the numbers of their tracks, in two rounds as in ByteTrack (Zhang et al., ECCV 2022)."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace

import numpy as np
from scipy.optimize import linear_sum_assignment

from .._core.types import Float32Array
from ..networks.boxes import box_iou
from ..scene.motion import displacements, shift_of
from ..scene.scene import Detection, Keyframe, shared_cells
from .tuning import Tuning


@dataclass(frozen=True)
class _Track:
    expected: Detection  # the last one, moved along by flow, with the usual colours of the track
    time: float  # of the last detection


class Tracker:
    """The tracks of one video. Call it with each keyframe in turn."""

    def __init__(self, tuning: Tuning) -> None:
        self._tuning, self._count = tuning, 0
        self._tracks: dict[int, _Track] = {}

    @property
    def expected(self) -> list[Detection]:
        """Where everybody was assumed to be in the last keyframe, also those who were missed lately."""
        return [track.expected for track in self._tracks.values()]

    def __call__(self, keyframe: Keyframe) -> Keyframe:
        """Number the detections of a keyframe. Those that have numbers keep them, which resumes an analysis."""
        self._advance(keyframe)
        detections = list(keyframe.detections)
        for is_confident in (True, False):
            taken = {each.track for each in detections}
            free = [each for each in self.expected if each.track not in taken]
            chosen = [
                index
                for index, each in enumerate(detections)
                if not each.track and (each.score >= self._tuning.confident) == is_confident
            ]
            for row, column in self._matches([detections[index] for index in chosen], free):
                detections[chosen[row]] = replace(detections[chosen[row]], track=free[column].track)
        for index, each in enumerate(detections):
            detections[index] = each = each if each.track else replace(each, track=self._count + 1)
            self._count = max(self._count, each.track)
            self._tracks[each.track] = _Track(replace(each, colours=self._usual_colours(each)), keyframe.time)
        return replace(keyframe, detections=tuple(detections))

    def _advance(self, keyframe: Keyframe) -> None:
        """Move the tracks to a keyframe, and end those that have waited too long."""
        if keyframe.flows is None:
            self._tracks = {}
            return
        onwards = displacements(keyframe.flows)[1][0]
        self._tracks = {
            number: _Track(track.expected.shifted(*shift_of(track.expected, onwards, keyframe.grid)), track.time)
            for number, track in self._tracks.items()
            if keyframe.times[0] - track.time <= self._tuning.patience
        }

    def _matches(self, detections: Sequence[Detection], expected: Sequence[Detection]) -> list[tuple[int, int]]:
        affinities = np.zeros((len(detections), len(expected)))
        if affinities.size:
            boxes = np.array([_buffered(each) for each in expected])
            for row, detection in enumerate(detections):
                nearness = box_iou(_buffered(detection), boxes)
                for column in np.flatnonzero(nearness):
                    affinities[row, column] = self._affinity(detection, expected[column], float(nearness[column]))
        affinities[affinities < self._tuning.least_affinity] = 0
        pairs = zip(*linear_sum_assignment(affinities, maximize=True), strict=True)
        return [(int(row), int(column)) for row, column in pairs if affinities[row, column]]

    def _affinity(self, detection: Detection, expected: Detection, nearness: float) -> float:
        """The mean of the IoU of masks and that of buffered boxes, lowered where colours differ."""
        if detection.label != expected.label:
            return 0.0
        shared = shared_cells(detection, expected)
        mask_iou = shared / (np.count_nonzero(detection.cells) + np.count_nonzero(expected.cells) - shared)
        likeness = similarity(detection.colours, expected.colours)
        return float((mask_iou + nearness) / 2 * likeness**self._tuning.colour_weight)

    def _usual_colours(self, detection: Detection) -> Float32Array | None:
        track, memory = self._tracks.get(detection.track), self._tuning.colour_memory
        if track is None or track.expected.colours is None or detection.colours is None:
            return detection.colours
        return np.asarray(np.sqrt(memory * track.expected.colours**2 + (1 - memory) * detection.colours**2), np.float32)


def similarity(colours: Float32Array | None, others: Float32Array | None) -> float:
    """The Bhattacharyya coefficient of two `Detection.colours`, from 0 to 1; 1 if one is unknown."""
    return 1.0 if colours is None or others is None else float(colours @ others)


def _buffered(detection: Detection) -> Float32Array:
    """Its box at twice the size, so that small and fast people still overlap (Yang et al., WACV 2023)."""
    rows, columns = detection.cells.shape
    return np.asarray(np.array(detection.box) + np.array([-columns, -rows, columns, rows]) / 2, np.float32)
