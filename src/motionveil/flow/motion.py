"""Motion of a stream: flow from each frame to the previous one, scene cuts, and the motion of the camera."""

from collections.abc import Iterable, Iterator
from dataclasses import replace
from typing import Any, Protocol

import numpy as np

from .. import ops
from .._core.errors import OptionError
from .._core.types import Clip, Float32Array, UInt8Array

_SIGNATURE_SIZE = (36, 48)
_BLANK = 3.0  # standard deviation in grey levels below which a frame is blank
_MARGIN = 0.02  # distance from hidden regions at which the background begins, relative to the short side
_SAMPLES, _MIN_SAMPLES = 600, 20  # target and minimum sample counts for fitting camera motion
_AT_REST = 0.1  # motion in pixels of the flow below which the camera counts as static


class FlowEstimator(Protocol):
    """An optical flow estimator. Must be safe to use for several videos at once.

    Each frame of a video is part of two pairs, so the work per frame (`prepare`) is separate from that per pair
    (`between`). Subclasses inherit `__call__`, which does both.
    """

    def prepare(self, frame: UInt8Array) -> Any:
        """Preprocess a frame (H, W, 3) uint8 RGB. The result is opaque and must not be modified."""
        ...

    def between(self, source: Any, target: Any) -> Float32Array:
        """Estimate flow from one prepared frame to another of the same size.

        Returns:
            (h, w, 2) float32 in pixels of its own grid, which may be coarser or finer than the frames (see
            `ops.resize_flow`).
        """
        ...

    def __call__(self, source: UInt8Array, target: UInt8Array) -> Float32Array:
        """Estimate flow from `source` to `target`, both (H, W, 3) uint8 RGB. Returns the same as `between`.

        Raises:
            OptionError: If their sizes differ.
        """
        if source.shape != target.shape:
            raise OptionError(f"flow needs two frames of the same size, not {source.shape} and {target.shape}")
        return self.between(self.prepare(source), self.prepare(target))


def _signature(frame: UInt8Array) -> Float32Array:
    """A small, smoothed luma image to compare whole frames, (36, 48) float32."""
    return ops.smooth(ops.as_float32(ops.resize_grey(frame, _SIGNATURE_SIZE)), 1.0)


def _is_cut(before: Float32Array, now: Float32Array) -> bool:
    """Whether there is a cut between two frames: they differ strongly, by more than their brightness."""
    if np.abs(before - now).mean() < 12.0:
        return False
    a, b = before - before.mean(), now - now.mean()
    scale = float(np.sqrt((a * a).sum() * (b * b).sum()))
    return scale == 0 or float((a * b).sum()) / scale < 0.6


def shows_another_scene(before: UInt8Array, now: UInt8Array) -> bool:
    """Whether there is a cut between two consecutive frames, (H, W, 3) uint8 each."""
    return _is_cut(*(ops.to_host(_signature(frame)) for frame in (before, now)))


def with_motion(clips: Iterable[Clip], estimator: FlowEstimator) -> Iterator[Clip]:
    """Set `flow_to_previous` of clips; None at the first frame and after cuts. Clips that have flow are unchanged.

    Args:
        clips: Consecutive clips of one video.
        estimator: Optical flow estimator.

    Example:
        ```
        with open_source("film.mp4") as source:
            for clip in with_motion(source, DISFlow()):
                flow = clip.flow_to_previous
        ```
    """
    previous: Any = None
    before: Float32Array | None = None
    for clip in clips:
        if clip.flow_to_previous is not None:
            yield clip
            continue
        flows: list[Float32Array | None] = []
        # Cuts are detected on the host; only the small images of a clip are transferred, all at once.
        signatures = ops.to_host(ops.stack([_signature(frame) for frame in clip.frames]))
        for frame, now in zip(clip.frames, signatures, strict=True):
            if before is not None and now.std() < _BLANK:
                # Blank frames and flashes do not start a scene; their flow is zero.
                flows.append(ops.zeros((1, 1, 2), device=ops.device_of(frame)))
                continue
            prepared = estimator.prepare(frame)
            is_first = before is None or _is_cut(before, now)
            flows.append(None if is_first else estimator.between(prepared, previous))
            previous, before = prepared, now
        yield replace(clip, flow_to_previous=tuple(flows))


def camera_motion(flow: Float32Array, hidden: Float32Array) -> Float32Array | None:
    """Fit a similarity transform (translation, rotation, scale) to the background flow.

    Least squares, reweighted by how well each point fits, so that independently moving objects do not count. Parallax
    is not modelled. hidden: (H, W), above 0 where there is no background.

    Returns:
        The fitted flow on the same grid, (h, w, 2) float32. None if the camera is almost static, or too little
        background is visible.
    """
    height, width = size = (flow.shape[0], flow.shape[1])
    ground = ops.to_host(ops.dilate(ops.resize_map(hidden, size), _MARGIN * min(size))) <= 0
    step = max(1, round((height * width / _SAMPLES) ** 0.5))
    sampled = np.s_[step // 2 :: step, step // 2 :: step]
    chosen = ground[sampled]
    if chosen.sum() < _MIN_SAMPLES:
        return None
    # With points as complex numbers, the motion is shift + factor * point: the factor rotates and zooms.
    grid = ops.pixel_grid(height, width).view(np.complex64)[..., 0]
    vectors = np.ascontiguousarray(ops.to_host(flow)[sampled][chosen], np.float32)
    points, observed = grid[sampled][chosen], vectors.view(np.complex64)[:, 0]
    shift, factor = complex(*ops.medians(vectors.T)[:, 0]), 0j
    for _ in range(4):
        error = np.abs(shift + factor * points - observed) ** 2
        weight = 1 / (1 + error / max(0.0025, 2.25 * float(ops.medians(error[None])[0, 0])))
        weight /= weight.sum()
        centred = points - (weight * points).sum()
        factor = complex((weight * centred.conj() * observed).sum() / (weight * np.abs(centred) ** 2).sum())
        shift = complex((weight * (observed - factor * points)).sum())
    motion = np.asarray(shift + factor * grid, np.complex64)
    if np.abs(fitted := motion[..., None].view(np.float32)).max() < _AT_REST:
        return None
    return ops.to_device(fitted, ops.device_of(flow))
