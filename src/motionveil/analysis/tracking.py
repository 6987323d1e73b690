"""Gives detections the numbers of their tracks. Uncertain ones are matched too (Zhang et al., ECCV 2022)."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace

import lap
import numpy as np

from .._core.types import Float32Array
from ..networks.boxes import box_iou
from ..scene.motion import displacements, shift_of
from ..scene.scene import Box, Detection, Keyframe, area, intersection, shared_cells
from .tuning import Tuning

_FAR = 2.5  # ratio of the lengths of two people from which one is much farther away


@dataclass(frozen=True)
class _Track:
    expected: Detection  # the last one, moved along by flow, with the usual colours of the track
    time: float  # of the last detection
    until: float  # the time up to which it waits
    best: float  # score
    is_new: bool  # whether it was detected only once
    has_landmarks: bool  # in its last detection
    length: float  # the longest of its recent detections, in cells
    is_passed: bool = False  # whether somebody much nearer hides it, so that the flow there is theirs


class Tracker:
    """The tracks of one video. Call it with each keyframe in turn."""

    def __init__(self, tuning: Tuning) -> None:
        self._tuning, self._count, self._time = tuning, 0, 0.0
        self._tracks: dict[int, _Track] = {}

    @property
    def expected(self) -> list[Detection]:
        """Where everybody was assumed to be in the last keyframe, also those who were missed lately."""
        return [track.expected for track in self._tracks.values()]

    def __call__(self, keyframe: Keyframe, places: Mapping[int, Detection] | None = None) -> Keyframe:
        """Number the detections of a keyframe. Those that have numbers keep them, which resumes an analysis.

        places: by track, where people are in this keyframe, if that is known better than flow can tell.
        """
        self._advance(keyframe)
        places = places or {}
        for key, place in places.items():
            if track := self._tracks.get(key):
                expected = replace(track.expected, left=place.left, top=place.top, cells=place.cells)
                self._tracks[key] = replace(track, expected=expected)
        detections = list(keyframe.detections)
        taken = {each.track for each in detections}
        free = [each for each in self.expected if each.track not in taken]
        # A track that has just begun may be a piece of somebody whose place is known. They choose first.
        new = (each for each in free if self._tracks[each.track].is_new and each.track not in places)
        late = [each for each in new if any(shared_cells(each, place) for place in places.values())]
        for tracks in ([each for each in free if each not in late], late):
            chosen = [index for index, each in enumerate(detections) if not each.track]
            for row, column in self._matches([detections[index] for index in chosen], tracks):
                detections[chosen[row]] = replace(detections[chosen[row]], track=tracks[column].track)
        for index, each in enumerate(detections):
            detections[index] = each if each.track else replace(each, track=self._count + 1)
            self._count = max(self._count, detections[index].track)
        self._update(detections, keyframe.time)
        self._time = keyframe.time
        return replace(keyframe, detections=tuple(detections))

    def _update(self, detections: Sequence[Detection], time: float) -> None:
        """Continue tracks with their detections. Whoever has vanished in somebody else is expected there."""
        present, hosts = {each.track: each for each in detections}, set[int]()
        for key, lost in self._tracks.items():
            candidates = () if key in present or lost.best < self._tuning.convincing else detections
            alike = (each for each in candidates if each.label == lost.expected.label)
            host = max(alike, key=lambda each: shared_cells(each, lost.expected), default=None)
            least = self._tuning.sliver * np.count_nonzero(lost.expected.cells)
            if host is None or shared_cells(host, lost.expected) < least:
                self._tracks[key] = replace(lost, is_passed=False)
            elif not are_at_one_depth(lost.length, length_of(host.box)):
                self._tracks[key] = replace(lost, is_passed=True)
            elif lost.is_new and not lost.has_landmarks and _is_within(lost.expected, host):  # it was a piece of them
                self._tracks[key] = replace(lost, until=-np.inf)
            else:
                place, until = replace(host, track=key, colours=lost.expected.colours), self._tuning.join_seconds
                self._tracks[key] = replace(lost, expected=place, until=lost.time + until, is_passed=False)
                hosts.add(host.track)
        for key, each in present.items():
            track, memory = self._tracks.get(key), 1.0 if key in hosts else self._tuning.colour_memory
            if track is not None and track.expected.colours is not None and each.colours is not None:
                histogram = memory * track.expected.colours**2 + (1 - memory) * each.colours**2
                each = replace(each, colours=np.sqrt(histogram, dtype=np.float32))
            best = max(each.score, track.best if track else 0.0)
            length = max(length_of(each.box), track.length * 0.5 ** abs(time - track.time) if track else 0.0)
            until, has_landmarks = time + self._tuning.patience, each.head is not None or each.keypoints is not None
            self._tracks[key] = _Track(each, time, until, best, track is None, has_landmarks, length)

    def _advance(self, keyframe: Keyframe) -> None:
        """Move the tracks to a keyframe, and end those that have waited too long."""
        if keyframe.flows is None:
            self._tracks = {}
            return
        onwards = displacements(keyframe.flows)[1][0]
        self._tracks = {
            key: track
            if track.is_passed
            else replace(track, expected=track.expected.shifted(*shift_of(track.expected, onwards, keyframe.grid)))
            for key, track in self._tracks.items()
            if keyframe.times[0] <= track.until or track.time == self._time
        }

    def _matches(self, detections: Sequence[Detection], expected: Sequence[Detection]) -> list[tuple[int, int]]:
        affinities = np.zeros((len(detections), len(expected)))
        if affinities.size:
            boxes = np.array([_buffered(each) for each in expected])
            for row, detection in enumerate(detections):
                nearness = box_iou(_buffered(detection), boxes)
                for column in np.flatnonzero(nearness).tolist():
                    affinities[row, column] = self._affinity(detection, expected[column], float(nearness[column]))
        affinities[affinities < self._tuning.least_affinity] = 0
        # Whoever has vanished behind somebody is expected in the same place, and would take over their detections.
        is_seen = np.array([self._tracks[each.track].time == self._time for each in expected], bool)
        affinities[:, ~is_seen] *= self._tuning.missed
        # If somebody is detected twice for a moment, as on both sides of a pole, their older track goes on.
        is_new = np.array([self._tracks[each.track].is_new for each in expected], bool)
        affinities[np.ix_(affinities[:, is_seen & ~is_new].any(1), is_seen & is_new)] *= self._tuning.missed
        return [pair for pair in best_pairs(affinities) if affinities[pair]]

    def _affinity(self, detection: Detection, expected: Detection, nearness: float) -> float:
        """The mean of the IoU of masks and that of buffered boxes, lowered where colours differ."""
        if detection.label != expected.label:
            return 0.0
        if detection.silhouette.any() and expected.silhouette.any():  # a fringe may be a neighbour
            detection, expected = (
                replace(each, cells=each.silhouette.view(np.uint8)) for each in (detection, expected)
            )
        shared = shared_cells(detection, expected)
        mask_iou = shared / (np.count_nonzero(detection.cells) + np.count_nonzero(expected.cells) - shared)
        likeness = similarity(detection.colours, expected.colours)
        return float((mask_iou + nearness) / 2 * likeness**self._tuning.colour_weight)


def _is_within(piece: Detection, host: Detection) -> bool:
    return bool(shared_cells(piece, host) > 0.8 * np.count_nonzero(piece.cells))


def best_pairs(scores: np.ndarray) -> list[tuple[int, int]]:
    """The rows and columns of the one-to-one assignment with the highest sum of scores (n, m)."""
    costs = np.asarray_chkfinite(scores.max(initial=0) - scores.astype(np.float64))
    columns = lap.lapjv(costs, extend_cost=True)[1].tolist() if costs.size else []
    return [(row, column) for row, column in enumerate(columns) if column >= 0]


def untracked(keyframe: Keyframe) -> Keyframe:
    """A keyframe whose detections are in no track."""
    return replace(keyframe, detections=tuple(replace(each, track=0) for each in keyframe.detections))


def similarity(colours: Float32Array | None, others: Float32Array | None) -> float:
    """The Bhattacharyya coefficient of two `Detection.colours`, from 0 to 1; 1 if one is unknown."""
    return 1.0 if colours is None or others is None else float(colours @ others)


def length_of(box: Box) -> int:
    """The longer side of a box."""
    return max(box[2] - box[0], box[3] - box[1])


def are_at_one_depth(length: float, other: float) -> bool:
    """Whether people of these lengths may be about equally far from the camera."""
    return max(length, other) < _FAR * min(length, other)


def hides(detection: Detection, other: Detection, tuning: Tuning) -> bool:
    """Whether a detection takes up part of the place of another of its kind."""
    shared = intersection(detection.box, other.box) if detection.label == other.label else None
    return shared is not None and area(shared) >= tuning.sliver * area(other.box)


def _buffered(detection: Detection) -> Float32Array:
    """Its box at twice the size, so that small and fast people still overlap (Yang et al., WACV 2023)."""
    rows, columns = detection.cells.shape
    return np.asarray(np.array(detection.box) + np.array([-columns, -rows, columns, rows]) / 2, np.float32)
