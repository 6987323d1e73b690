"""The shortcut of the preset `paper_fast`: saliency in keyframes only, moved to the other frames by optical flow."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from fractions import Fraction
from typing import Any, NamedTuple

import numpy as np

from .. import ops
from .._core.types import Clip, DeviceImage, Float32Array
from ..flow import DISFlow


class Frame(NamedTuple):
    """A frame, its time in seconds, and its entry of `Clip.flow_to_previous`."""

    image: DeviceImage
    time: Fraction
    flow: Float32Array | None


def groups_of(clips: Iterable[Clip], seconds: float, every: int, recheck: float | None) -> Iterator[list[Frame]]:
    """Yield frames in groups, each of which ends with a keyframe. For the arguments, see `Coverage`."""
    group, last, invalid = list[Frame](), Fraction(0), InvalidFlow()
    for clip in clips:
        for frame in map(Frame, clip.frames, clip.pts, clip.flow_to_previous or (None,) * len(clip)):
            if frame.flow is None and group:
                yield group
                group = []
            group.append(frame)
            is_due = frame.flow is None or frame.time - last >= seconds or len(group) == every
            if recheck is not None and every > 1:
                is_due |= invalid.advance(frame, reset=len(group) == 1) > recheck
            if is_due:
                yield group
                group, last = [], frame.time
    if group:
        yield group


def propagated(last: Float32Array, flows: Sequence[Float32Array | None], key: Float32Array) -> list[Float32Array]:
    """A map (h, w) for each frame of a group: a blend of those of both keyframes, weighted by distance in time.

    Displacements are accumulated and each keyframe is sampled once, as repeated interpolation erodes edges. flows:
    those of the frames; only that of a group's single frame may be None.
    """
    size = (key.shape[0], key.shape[1])
    steps = [ops.resize_flow(flow, size) for flow in flows if flow is not None] if len(flows) > 1 else []
    grid, to_last = ops.pixel_grid(*size), [np.zeros((*size, 2), np.float32)]
    to_key = to_last.copy()
    for forwards, backwards in zip(steps[:-1], steps[:0:-1], strict=True):
        to_last.append(ops.warp(to_last[-1], forwards) + forwards)
        to_key.append(ops.warp(to_key[-1], -backwards) - backwards)  # approximately the inverse
    found = []
    for index, (back, ahead) in enumerate(zip(to_last[1:], to_key[:0:-1], strict=True), 1):
        weight = np.float32(index / len(flows))
        found.append(ops.sample(last, grid + back) * (1 - weight) + ops.sample(key, grid + ahead) * weight)
    return [*found, key]


class InvalidFlow:
    """The fraction of a frame where flow from the last keyframe is invalid: content that entered the frame or was
    disoccluded, and violations of forward-backward consistency (Sundaram et al., ECCV 2010, Eq. 5).
    """

    def __init__(self) -> None:
        # reach=0, because the flow of new content must not be replaced by that of its neighbours.
        self._checker = DISFlow(preset="medium", short_side=160, smoothing=1.5, reach=0)
        self._before: Any = None
        self._map: Float32Array | None = None

    def advance(self, frame: Frame, *, reset: bool) -> float:
        """Return that fraction for the next frame. reset: whether the previous frame is a keyframe."""
        before, self._before = self._before, self._checker.prepare(frame.image)
        self._map = None if reset else self._map
        if before is None or frame.flow is None:
            return 0.0
        forward = self._checker.between(before, self._before)
        height, width = size = (forward.shape[0], forward.shape[1])
        flow = ops.resize_flow(frame.flow, size)
        back = ops.warp(forward, flow)
        error = ((flow + back) ** 2).sum(-1)
        places = ops.pixel_grid(*size) + flow
        x, y = places[..., 0], places[..., 1]
        outside = (x < -0.5) | (x > width - 0.5) | (y < -0.5) | (y > height - 0.5)
        now = np.asarray((error > 0.01 * ((flow**2).sum(-1) + (back**2).sum(-1)) + 0.5) | outside, np.float32)
        self._map = now if self._map is None else ops.greatest([ops.warp(self._map, flow), now])
        return float(self._map.mean())
