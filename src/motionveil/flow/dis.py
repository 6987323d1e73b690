"""Optical flow estimators of OpenCV: DIS (dense inverse search) and Farneback."""

from dataclasses import dataclass, replace
from typing import Any, NamedTuple, Self, cast

import cv2
import numpy as np

from .. import ops
from .._core.errors import OptionError
from .._core.types import Float32Array, UInt8Array
from .motion import FlowEstimator

_PRESETS = {
    "ultrafast": cv2.DISOPTICAL_FLOW_PRESET_ULTRAFAST,
    "fast": cv2.DISOPTICAL_FLOW_PRESET_FAST,
    "medium": cv2.DISOPTICAL_FLOW_PRESET_MEDIUM,
}
_MASK_SIDE = 180  # short side in pixels at which flow is accurate enough for masks
_MIN_SIDE = 16  # minimum side in pixels; DIS needs about 12
_TEXTURE = 0.5  # squared gradient, in grey levels per pixel, that gives a confidence of 0.5
_SMOOTHNESS = 0.2  # neighbourhood weight, relative to a fully confident estimate


class PreparedFrame(NamedTuple):
    """A frame prepared for DIS."""

    picture: UInt8Array  # (h, w) luma, at least 16 pixels along each side
    certainty: Float32Array  # (h / 2, w / 2), rounded up, in [0, 1): how well texture determines the motion
    size: tuple[int, int]  # (height, width) of the frame within the image; the rest is padding
    device: ops.Device  # the frame's device; the search itself runs on the CPU


def _small_grey(frame: UInt8Array, short_side: int) -> UInt8Array:
    """The luma (h, w) of a frame, downsampled to about this short side by an integer factor; on the CPU."""
    height, width = frame.shape[:2]
    factor = max(1, round(min(height, width) / short_side))
    return ops.to_host(ops.resize_grey(frame, (max(1, height // factor), max(1, width // factor))))


@dataclass(kw_only=True, eq=False)
class DISFlow(FlowEstimator):
    """Dense flow on a coarse grid, fast enough for every frame of a video on a laptop.

    Args:
        preset: 'ultrafast', 'fast' or 'medium'.
        short_side: Frames are downsampled to about this short side by an integer factor; smaller ones keep their size.
        smoothing: Standard deviation in pixels of the blur before the search; without it, fine texture distorts the
            flow.
        reach: Where texture does not determine the motion, it is taken from reliable estimates within about this
            fraction of the short side; 0 leaves the flow unchanged.
        refinements: Iterations of variational refinement per scale; each costs time and adds a little accuracy.
        sparse: Search fewer patches with fewer iterations, which is faster and blurs the edges of moving objects.
    """

    preset: str = "fast"
    short_side: int = 240
    smoothing: float = 0.7
    reach: float = 0.1
    refinements: int = 3
    sparse: bool = False

    def __post_init__(self) -> None:
        if not self.refinements >= 0:
            raise OptionError(f"the number of refinements must be 0 or more, not {self.refinements}")
        if self.preset not in _PRESETS:
            raise OptionError(f"no DIS preset {self.preset!r}; choose from {', '.join(_PRESETS)}")
        self._idle: list[cv2.DISOpticalFlow] = []

    def for_masks(self, *, sparse: bool = False) -> Self:
        """A copy that is coarser and faster: accurate enough to warp masks and to estimate camera motion."""
        return replace(self, short_side=min(self.short_side, _MASK_SIDE), refinements=1, sparse=sparse or self.sparse)

    def prepare(self, frame: UInt8Array) -> PreparedFrame:
        """Downsample and smooth the frame in greyscale, and measure its texture."""
        small = _small_grey(frame, self.short_side)
        height, width = small.shape
        if self.smoothing:
            small = cast(UInt8Array, cv2.GaussianBlur(small, (0, 0), self.smoothing))
        if min(height, width) < _MIN_SIDE:  # the result is cropped
            small = np.pad(small, [(0, max(0, _MIN_SIDE - length)) for length in small.shape], mode="edge")
        return PreparedFrame(small, _certainty(small), (height, width), ops.device_of(frame))

    def between(self, source: PreparedFrame, target: PreparedFrame) -> Float32Array:
        """Flow (h, w, 2) at half the resolution of the downsampled frames, in pixels of its own grid."""
        # OpenCV's object holds buffers, so each call takes an idle one: several videos may share one estimator.
        try:
            search: Any = self._idle.pop()
        except IndexError:
            search = cv2.DISOpticalFlow.create(_PRESETS[self.preset])
            search.setFinestScale(1)
            search.setVariationalRefinementIterations(self.refinements)
            if self.sparse:
                search.setPatchStride(6)
                search.setGradientDescentIterations(8)
        found = search.calc(source.picture, target.picture, None)
        self._idle.append(search)
        flow = ops.resize_flow(found, (source.certainty.shape[0], source.certainty.shape[1]))
        if self.reach:
            flow = _filled_in(flow, source.certainty, self.reach * min(flow.shape[:2]))
        height, width = (-(-length // 2) for length in source.size)
        return ops.to_device(np.ascontiguousarray(flow[:height, :width], np.float32), source.device)


def _certainty(picture: UInt8Array) -> Float32Array:
    """How well the texture of a luma image (h, w) determines motion: by the smaller eigenvalue of its structure tensor.

    Shi and Tomasi, Good Features to Track, CVPR 1994. At half the resolution, in [0, 1).
    """
    height, width = picture.shape
    x, y = (cv2.Sobel(picture, cv2.CV_32F, *order, scale=1 / 8) for order in ((1, 0), (0, 1)))
    half = (-(-width // 2), -(-height // 2))
    products = (cv2.resize(each, half, interpolation=cv2.INTER_AREA) for each in (x * x, x * y, y * y))
    xx, xy, yy = (ops.smooth(cast(Float32Array, each), 1.0) for each in products)
    lesser = np.maximum((xx + yy) / 2 - np.sqrt(((xx - yy) / 2) ** 2 + xy**2), 0)
    return cast(Float32Array, lesser / (lesser + np.float32(_TEXTURE)))


def _filled_in(flow: Float32Array, certainty: Float32Array, sigma: float) -> Float32Array:
    """Fill in unreliable flow from confident neighbours: normalised convolution (Knutsson and Westin, CVPR 1993).

    sigma: in pixels of the flow.
    """
    height, width = certainty.shape
    step = max(1, int(sigma / 2))  # a coarse grid is sufficient for a wide average

    def around(values: Any) -> Float32Array:
        small = cv2.resize(values, (-(-width // step), -(-height // step)), interpolation=cv2.INTER_AREA)
        return ops.resize_map(ops.smooth(cast(Float32Array, small), sigma / step), (height, width))

    weight = certainty + np.float32(1e-4)
    share, total = np.float32(_SMOOTHNESS) / around(weight), weight + np.float32(_SMOOTHNESS)
    weighted = (flow[..., axis] * weight for axis in (0, 1))
    return cast(Float32Array, cv2.merge([(each + share * around(each)) / total for each in weighted]))


@dataclass(kw_only=True, eq=False)
class FarnebackFlow(FlowEstimator):
    """Farnebäck's optical flow: polynomial expansion. Less accurate than DIS and RAFT, and independent of both.

    Args:
        short_side: Frames are downsampled to about this short side by an integer factor; smaller ones keep their size.
        window: Side in pixels of the averaging window.
        levels: Number of pyramid levels.
        iterations: Iterations per level.
    """

    short_side: int = 240
    window: int = 21
    levels: int = 4
    iterations: int = 2

    def prepare(self, frame: UInt8Array) -> tuple[UInt8Array, ops.Device]:
        """The luma (h, w) of the downsampled frame, and the frame's device; estimation itself runs on the CPU."""
        return _small_grey(frame, self.short_side), ops.device_of(frame)

    def between(self, source: tuple[UInt8Array, ops.Device], target: tuple[UInt8Array, ops.Device]) -> Float32Array:
        """Flow (h, w, 2) in pixels of the downsampled frames."""
        estimate: Any = cv2.calcOpticalFlowFarneback
        flow = estimate(source[0], target[0], None, 0.5, self.levels, self.window, self.iterations, 7, 1.5, 0)
        return ops.to_device(np.ascontiguousarray(flow, np.float32), source[1])
