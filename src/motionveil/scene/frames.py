"""From keyframes to every frame: where each detection is between them."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace

import cv2
import numpy as np

from .._core.types import BODY_PARTS, Float32Array, Silhouette
from .keypoints import BODY, KNEE, with_sides_of
from .motion import displacements, grown, moved
from .scene import AREA, FRINGE, HEAD, Box, Detection, Keyframe, has_values, shared_cells
from .storage import Scene

_HAND, _ARM, _LEG = (1 + BODY_PARTS.index(name) for name in ("hand", "arm", "leg"))
_SMALL = 48  # length in cells below which flow is too coarse to move a detection


@dataclass(frozen=True, eq=False)
class Subject:
    """A person or a thing in one frame, as the keyframes before and after it predict it.

    Attributes:
        views: One or two detections, moved into this frame; the first is that of the nearer keyframe.
        weights: Their shares, by distance in time. The sum is below 1 if one of the keyframes lacks the subject.
    """

    views: Sequence[Detection]
    weights: Sequence[float]

    @property
    def box(self) -> Box:
        lefts, tops, rights, bottoms = zip(*(view.box for view in self.views), strict=True)
        return min(lefts), min(tops), max(rights), max(bottoms)

    def silhouette(self, grid: tuple[int, int], parts: Collection[int]) -> Silhouette | None:
        """The shape of these parts, between its views; None if nothing is to be drawn."""
        box = grown(self.box, 2, grid)
        if box is None or sum(self.weights) < 0.5:
            return None
        cells = [(each := view.as_drawn().within(box)) * has_values(each, parts) for view in self.views]
        first, last = ((each > 0).view(np.uint8) for each in (cells[0], cells[-1]))
        share = max(0.7, self.weights[0] / sum(self.weights))  # the first view prevails, or both would be translucent
        shares = cv2.addWeighted(first, share, last, 1 - share, 0, dtype=cv2.CV_32F)
        if shares.max() <= 0.5:
            return None
        values, keypoints = cv2.copyTo(cells[0], first, cells[-1]), self.keypoints(parts)
        known = [
            (view.head, weight) for view, weight in zip(self.views, self.weights, strict=True) if view.head is not None
        ]
        has_head = sum(weight for _, weight in known) >= 0.5 and not set(HEAD).isdisjoint(parts)
        head = np.average([head for head, _ in known], 0, [weight for _, weight in known]) if has_head else None
        vagueness = float(np.average([view.vagueness for view in self.views], weights=self.weights))
        return Silhouette(self.views[0].number, box, grid, shares, values, keypoints, head, vagueness)

    def keypoints(self, parts: Collection[int] = range(FRINGE)) -> Float32Array | None:
        """Those of these parts. What only one view has loses confidence with the distance from it."""
        pairs = zip(self.views, self.weights, strict=True)
        found = [(view.keypoints, weight) for view, weight in pairs if view.keypoints is not None]
        if not found:
            return None
        found[1:] = [(with_sides_of(points, found[0][0]), weight) for points, weight in found[1:]]
        known = [(points, weight * points.any(1, keepdims=True)) for points, weight in found]
        shares = np.sum([weights for _, weights in known], 0)
        keypoints = np.sum([points * weights for points, weights in known], 0) / (shares + 1e-9)
        keypoints[:, 2:3] *= shares
        keypoints[BODY] *= _ARM in parts
        keypoints[KNEE : BODY.stop, 2] *= _LEG in parts
        keypoints[BODY.stop :] *= _HAND in parts
        return np.asarray(keypoints, np.float32) if keypoints.any() else None


@dataclass(frozen=True, eq=False)
class SceneFrame:
    """What a scene says about one frame. time: in seconds. flow: see `Keyframe.flows`; None if a shot begins."""

    time: float
    grid: tuple[int, int]
    flow: Float32Array | None
    subjects: Sequence[Subject]


def scene_frames(keyframes: Iterable[Keyframe]) -> Iterator[SceneFrame]:
    """Yield every frame from the first of these keyframes to the last."""
    before = None
    for keyframe in keyframes:
        if before is not None and keyframe.flows is not None and len(keyframe.times) > 1:
            flows = [*zip(*displacements(keyframe.flows), strict=True)][1:-1]
            for index, (to_before, to_next) in enumerate(flows):
                share = (index + 1) / len(keyframe.times)
                sides = [(before, to_before, 1 - share), (keyframe, to_next, share)]
                yield SceneFrame(keyframe.times[index], keyframe.grid, keyframe.flows[index], _between(sides))
        subjects = [Subject([each], [1.0]) for each in keyframe.detections]
        yield SceneFrame(keyframe.time, keyframe.grid, None if keyframe.flows is None else keyframe.flows[-1], subjects)
        before = keyframe


def frame_at(scene: Scene, time: float) -> SceneFrame:
    """The last frame at or before a time in seconds, or the first of all."""
    frames = scene_frames(scene.keyframes(time))
    found = next(frames)
    for frame in frames:
        if frame.time > time:
            break
        found = frame
    return found


def _between(sides: Sequence[tuple[Keyframe, Float32Array, float]]) -> list[Subject]:
    """The subjects in a frame, given both keyframes with the flow to them and their weights."""
    views = defaultdict[int, list[tuple[Detection, float]]](list)
    known = {each.track for each in sides[0][0].detections} & {each.track for each in sides[1][0].detections}
    for keyframe, flow, weight in sorted(sides, key=lambda side: -side[2]):
        for each in keyframe.detections:
            stays = each.label == AREA or (each.track in known and _is_small(each))
            views[each.track].append((each if stays else moved(each, flow, keyframe.grid), weight))
    return [subject for pairs in views.values() for subject in _aligned(Subject(*zip(*pairs, strict=True)))]


def _is_small(detection: Detection) -> bool:
    return max(detection.cells.shape) < _SMALL


def _aligned(subject: Subject) -> list[Subject]:
    """Flow fails for whatever is small or fast. If two views are small, or hardly overlap, it is between them."""
    if len(subject.views) == 1:
        return [subject]
    (one, two), (_, share) = subject.views, subject.weights
    is_apart = 2 * shared_cells(one, two) < min(np.count_nonzero(one.cells), np.count_nonzero(two.cells))
    if not (is_apart or (_is_small(one) and _is_small(two))):
        return [subject]
    step = np.subtract(two.box, one.box).reshape(2, 2).mean(0)
    # Landmarks are interpolated anyway.
    views = [
        replace(each.shifted(*(factor * step)), keypoints=each.keypoints, head=each.head)
        for each, factor in ((one, share), (two, share - 1))
    ]
    return [replace(subject, views=views), replace(subject, weights=(0.0, 0.0))][: 1 + is_apart]
