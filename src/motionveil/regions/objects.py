"""Object regions: detected twice a second and at cuts, and tracked by optical flow in between."""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable, Iterator, Sequence
from fractions import Fraction
from itertools import accumulate
from typing import NamedTuple, Protocol

import numpy as np

from .. import ops
from .._core.sections import SECTION
from .._core.types import Clip, DeviceFloats, DeviceImage, Float32Array
from ..detection.frames import Frame, groups_of, per_clip

_NEW, _KNOWN = 0.5, 0.3  # score thresholds for new and for already tracked objects
_MAX_RATIO, _MAX_DISTANCE = 2.5, 2.0  # limits for matching two boxes: area ratio, and distance relative to size
_HOLD, _LOOK_BACK = Fraction(1), Fraction(1, 2)  # seconds covered after the last detection, and before the first one
_MARGIN, _MIN_MARGIN = 0.05, 0.005  # on each side of a box, relative to the box; minimum relative to the short side

_Path = list[Float32Array]  # a box (4,) for each of several frames


class ObjectDetector(Protocol):
    """Detects objects, see `HubDetector`."""

    @property
    def labels(self) -> tuple[str, ...]: ...

    def __call__(self, frame: DeviceImage, /, least: float) -> Float32Array: ...


class Objects:
    """Opacity 1 on the boxes of all objects that a detector finds, with a margin.

    Between two detections, boxes are propagated by optical flow from both, and interpolated; all three are covered. An
    object stays covered for a second after its last detection, and for half a second before the first.

    Args:
        detector: Detects objects.
        section: Length of sections in seconds, see `_core.sections`.
    """

    def __init__(self, detector: ObjectDetector, *, section: float = SECTION) -> None:
        self.detector, self.section = detector, section

    def __repr__(self) -> str:
        return f"Objects({', '.join(self.detector.labels)})"

    def stream(self, clips: Iterable[Clip]) -> Iterator[DeviceFloats]:
        """Opacity (T, H, W) of each clip; reads up to a second ahead."""
        return (ops.stack(opacity) for _, opacity in per_clip(clips, self._covered))

    def _covered(self, clips: Iterable[Clip]) -> Iterator[DeviceFloats]:
        tracks, waiting, scene = list[_Track](), deque[_Covered](), list[_Covered]()
        for group in groups_of(clips, self.section):
            new = [_Covered(frame, []) for frame in group]
            if group[0].begins:
                tracks, scene = [], []
            scene = [*(each for each in scene if each.frame.pts >= group[0].pts - _LOOK_BACK), *new]
            tracks = self._advance(tracks, new, scene)
            waiting.extend(new)
            while waiting and waiting[0].frame.pts <= group[-1].pts - _LOOK_BACK:
                yield waiting.popleft().opacity()
        for each in waiting:
            yield each.opacity()

    def _advance(self, tracks: Sequence[_Track], group: Sequence[_Covered], scene: Sequence[_Covered]) -> list[_Track]:
        """Cover objects in a group of frames, and new ones also in `scene`, which includes earlier frames.

        Returns the tracks that continue.
        """
        now, found = group[-1].frame.pts, self.detector(group[-1].frame.image, least=_KNOWN)
        paths = [_path(track.box, group) for track in tracks]
        pairs = _pairs([path[-1] for path in paths], found)
        continued = [_Track(found[index, :4], now) for index in pairs.values()]
        for number, (track, path) in enumerate(zip(tracks, paths, strict=True)):
            _cover(group, path)
            if number in pairs:
                back = _path_back(found[pairs[number], :4], group)
                _cover(group, back)
                # Linear interpolation, as the flow of fast objects may be wrong.
                shares = np.linspace(0, 1, len(path) + 1, dtype=np.float32)[1:]
                _cover(group, [(1 - s) * one + s * other for s, one, other in zip(shares, path, back, strict=True)])
            elif now - track.seen < _HOLD:
                continued.append(_Track(path[-1], track.seen))
        for index, (*_, score) in enumerate(found):
            if index not in pairs.values() and score >= _NEW:
                _cover(scene, _path_back(found[index, :4], scene))
                continued.append(_Track(found[index, :4], now))
        return continued


class _Track(NamedTuple):
    """A tracked object: its last box (4,), and the time of its last detection."""

    box: Float32Array
    seen: Fraction


class _Covered(NamedTuple):
    """A frame, and the boxes (4,) to cover in it."""

    frame: Frame
    boxes: _Path

    def opacity(self) -> DeviceFloats:
        """(H, W), 1 in each box and its margin."""
        height, width = self.frame.image.shape[:2]
        found = np.zeros((height, width), np.float32)
        for box in self.boxes:
            margin = np.maximum(_MARGIN * (box[2:] - box[:2]), _MIN_MARGIN * min(height, width))
            left, top = np.floor(box[:2] - margin).clip(0).astype(int)
            right, bottom = np.ceil(box[2:] + margin).clip(0).astype(int)
            found[top:bottom, left:right] = 1
        return ops.to_device(found, ops.device_of(self.frame.image))

    def moved(self, box: Float32Array, *, forwards: bool) -> Float32Array:
        """Move a box (4,) from the previous frame to this one, or back, by the median flow inside it."""
        flow, image = self.frame.flow, self.frame.image
        if flow is None:
            return box
        flow = ops.to_host(flow)
        scale = np.array([image.shape[1] / flow.shape[1], image.shape[0] / flow.shape[0]], np.float32)
        shift = np.zeros(2, np.float32)
        for _ in range(2 if forwards else 1):  # flow is given at the positions in this frame, which are not known yet
            # The centre of the box contains little background.
            middle, size = (box[:2] + box[2:]) / 2 - (shift if forwards else 0), (box[2:] - box[:2]) / 4
            first = ((middle - size) / scale).astype(int).clip(0, np.array(flow.shape[1::-1]) - 1)
            last = np.maximum(first + 1, np.ceil((middle + size) / scale).astype(int))
            inside = flow[first[1] : last[1], first[0] : last[0]].reshape(-1, 2)
            shift = ops.medians(np.ascontiguousarray(inside.T))[:, 0] * scale
        return np.asarray(box + np.tile(-shift if forwards else shift, 2), np.float32)


def _cover(group: Sequence[_Covered], path: _Path) -> None:
    """Cover an object on its path. Each frame also gets the boxes of its neighbours."""
    for index, covered in enumerate(group):
        covered.boxes.extend(path[max(0, index - 1) : index + 2])


def _path(box: Float32Array, group: Sequence[_Covered]) -> _Path:
    """Propagate a box (4,) of the frame before a group to each of its frames."""
    return list(accumulate(group, lambda last, covered: covered.moved(last, forwards=True), initial=box))[1:]


def _path_back(box: Float32Array, group: Sequence[_Covered]) -> _Path:
    """Propagate a box (4,) of the last frame of a group back to each of its frames."""
    moved = accumulate(reversed(group[1:]), lambda last, covered: covered.moved(last, forwards=False), initial=box)
    return list(moved)[::-1]


def _pairs(expected: _Path, found: Float32Array) -> dict[int, int]:
    """Assign detected boxes (n, 5) to expected ones, the nearest first. Returns indices: expected → detected."""
    pairs = dict[int, int]()
    for distance, one, other in sorted(
        (_distance(a, b), one, other) for one, a in enumerate(expected) for other, b in enumerate(found)
    ):
        if distance < _MAX_DISTANCE and one not in pairs and other not in pairs.values():
            pairs[one] = other
    return pairs


def _distance(box: Float32Array, other: Float32Array) -> float:
    """The distance between the centres of two boxes, relative to their sizes; infinite if these differ too much."""
    sizes = box[2:4] - box[:2], other[2:4] - other[:2]
    ratio = sizes[0].prod() / max(1.0, float(sizes[1].prod()))
    away = np.abs(box[:2] + box[2:4] - other[:2] - other[2:4]) / 2 / np.maximum(1, np.maximum(*sizes))
    return float(away.max()) if 1 / _MAX_RATIO < ratio < _MAX_RATIO else np.inf
