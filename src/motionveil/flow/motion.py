"""Motion of a stream: optical flow between the frames of each shot, and the motion of the camera.

Includes the estimator that needs no weights: OpenCV's dense inverse search.
"""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from typing import Any, NamedTuple, Protocol, cast

import cv2
import numpy as np

from .. import imaging
from .._core.errors import OptionError
from .._core.types import Clip, Float32Array, Picture, UInt8Array
from .cuts import Transition, thumbnail_of, transition_between

_MARGIN = 0.02  # distance from hidden regions at which the background begins, relative to the short side
_SAMPLES, _MIN_SAMPLES = 600, 20  # target and minimum sample counts for fitting camera motion
_AT_REST = 0.1  # motion in pixels of the flow below which the camera counts as static


class FlowEstimator(Protocol):
    """An optical flow estimator. Must be safe to use for several videos at once.

    Each frame of a video is part of two pairs, so the work per frame (`prepare`) is separate from that per pair
    (`between`). Subclasses inherit `__call__`, which does both.
    """

    def prepare(self, frame: Picture) -> Any:
        """Preprocess a frame (H, W, 3) uint8 RGB. The result is opaque and must not be modified."""
        ...

    def between(self, source: Any, target: Any) -> Float32Array:
        """Estimate flow from one prepared frame to another of the same size.

        Returns:
            (h, w, 2) float32 in pixels of its own grid, which may be coarser or finer than the frames (see
            `imaging.resize_flow`).
        """
        ...

    def __call__(self, source: Picture, target: Picture) -> Float32Array:
        """Estimate flow from `source` to `target`, both (H, W, 3) uint8 RGB. Returns the same as `between`.

        Raises:
            OptionError: If their sizes differ.
        """
        if source.shape != target.shape:
            raise OptionError(f"flow needs two frames of the same size, not {source.shape} and {target.shape}")
        return self.between(self.prepare(source), self.prepare(target))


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
    last: Any = None
    before: UInt8Array | None = None
    for clip in clips:
        if clip.flow_to_previous is not None:
            yield clip
            continue
        flows: list[Float32Array | None] = []
        for frame in clip.frames:
            now = thumbnail_of(frame)
            transition = Transition.CUT if before is None else transition_between(before, now)
            if transition is Transition.BLANK:
                # Blank frames and flashes do not start a scene; their flow is zero.
                flows.append(np.zeros((1, 1, 2), np.float32))
                continue
            prepared = estimator.prepare(frame)
            if transition is Transition.CUT:
                flows.append(None)
            elif transition is Transition.LIGHT:
                flows.append(_flow_of_patterns(frame, last, estimator))
            else:
                flows.append(estimator.between(prepared, previous))
            previous, before, last = prepared, now, frame
        yield replace(clip, flow_to_previous=tuple(flows))


def _flow_of_patterns(source: Picture, target: Picture, estimator: FlowEstimator) -> Float32Array:
    """The flow between two frames in different light, which it would follow otherwise."""
    one, two = _pattern(source), _pattern(target)
    flow = estimator(*(cv2.cvtColor(each, cv2.COLOR_GRAY2RGB) for each in (one, two)))
    # Where a flash has burnt out the pattern, flow is arbitrary. It counts only if it fits better than rest.
    flags, fine = cv2.INTER_LINEAR | cv2.WARP_RELATIVE_MAP, imaging.resize_flow(flow, one.shape)
    moved = cv2.remap(two, fine, None, flags, borderMode=cv2.BORDER_REPLICATE)
    moving, resting = (imaging.smooth(cv2.absdiff(one, each).astype(np.float32), 5.0) for each in (moved, two))
    return flow * imaging.resize_map((moving < resting).astype(np.float32), flow.shape)[..., None]


def _pattern(frame: Picture) -> UInt8Array:
    """A small grey image (h, w) with the same brightness and contrast everywhere."""
    grey = imaging.smooth(_small_grey(frame, 144).astype(np.float32), _SMOOTHING)
    detail = grey - imaging.smooth(grey, 2.0)
    return np.asarray((128 + 50 * detail / np.sqrt(imaging.smooth(detail**2, 4.0) + 4)).clip(0, 255), np.uint8)


def camera_motion(flow: Float32Array, hidden: Float32Array) -> Float32Array | None:
    """Fit a similarity transform (translation, rotation, scale) to the background flow.

    Least squares, reweighted by how well each point fits, so that independently moving objects do not count. Parallax
    is not modelled. hidden: (H, W), above 0 where there is no background.

    Returns:
        The fitted flow on the same grid, (h, w, 2) float32. None if the camera is almost static, or too little
        background is visible.
    """
    height, width = size = (flow.shape[0], flow.shape[1])
    ground = imaging.dilate(imaging.resize_map(hidden, size), _MARGIN * min(size)) <= 0
    step = max(1, round((height * width / _SAMPLES) ** 0.5))
    sampled = np.s_[step // 2 :: step, step // 2 :: step]
    chosen = ground[sampled]
    if chosen.sum() < _MIN_SAMPLES:
        return None
    # With points as complex numbers, the motion is shift + factor * point: the factor rotates and zooms.
    grid = imaging.pixel_grid(height, width).view(np.complex64)[..., 0]
    vectors = np.ascontiguousarray(flow[sampled][chosen], np.float32)
    points, observed = grid[sampled][chosen], vectors.view(np.complex64)[:, 0]
    shift, factor = complex(*imaging.medians(vectors.T)[:, 0]), 0j
    for _ in range(4):
        error = np.abs(shift + factor * points - observed) ** 2
        weight = 1 / (1 + error / max(0.0025, 2.25 * float(imaging.medians(error[None])[0, 0])))
        weight /= weight.sum()
        centred = points - (weight * points).sum()
        factor = complex((weight * centred.conj() * observed).sum() / (weight * np.abs(centred) ** 2).sum())
        shift = complex((weight * (observed - factor * points)).sum())
    motion = np.asarray(shift + factor * grid, np.complex64)
    if np.abs(fitted := motion[..., None].view(np.float32)).max() < _AT_REST:
        return None
    return fitted


_SMOOTHING = 0.7  # standard deviation of the blur before the search; without it, fine texture distorts the flow
_REACH = 0.1  # of the short side: where texture does not determine the motion, it is taken from within this
_MIN_SIDE = 16  # minimum side in pixels; DIS needs about 12
_TEXTURE = 0.5  # squared gradient, in grey levels per pixel, that gives a confidence of 0.5
_SMOOTHNESS = 0.2  # neighbourhood weight, relative to a fully confident estimate


class PreparedFrame(NamedTuple):
    """A frame prepared for DIS."""

    picture: UInt8Array  # (h, w) luma, at least 16 pixels along each side
    certainty: Float32Array  # (h / 2, w / 2), rounded up, in [0, 1): how well texture determines the motion
    size: tuple[int, int]  # (height, width) of the frame within the image; the rest is padding


def _small_grey(frame: Picture, short_side: int) -> UInt8Array:
    """The luma (h, w) of a frame, downsampled to about this short side by an integer factor."""
    height, width = frame.shape[:2]
    factor = max(1, round(min(height, width) / short_side))
    return imaging.resize_grey(frame, (max(1, height // factor), max(1, width // factor)))


@dataclass(kw_only=True, eq=False)
class DISFlow(FlowEstimator):
    """Dense flow on a coarse grid, fast enough for every frame of a video on a laptop.

    Args:
        short_side: Frames are downsampled to about this short side by an integer factor; smaller ones keep their size.
        refinements: Iterations of variational refinement per scale; each costs time and adds a little accuracy.
    """

    short_side: int = 240
    refinements: int = 3

    def __post_init__(self) -> None:
        self._idle: list[cv2.DISOpticalFlow] = []

    def prepare(self, frame: Picture) -> PreparedFrame:
        """Downsample and smooth the frame in greyscale, and measure its texture."""
        small = _small_grey(frame, self.short_side)
        height, width = small.shape
        small = cv2.GaussianBlur(small, (0, 0), _SMOOTHING)
        if min(height, width) < _MIN_SIDE:  # the result is cropped
            small = np.pad(small, [(0, max(0, _MIN_SIDE - length)) for length in small.shape], mode="edge")
        return PreparedFrame(small, _certainty(small), (height, width))

    def between(self, source: PreparedFrame, target: PreparedFrame) -> Float32Array:
        """Flow (h, w, 2) at half the resolution of the downsampled frames, in pixels of its own grid."""
        # OpenCV's object holds buffers, so each call takes an idle one: several videos may share one estimator.
        try:
            search: Any = self._idle.pop()
        except IndexError:
            search = cv2.DISOpticalFlow.create(cv2.DISOPTICAL_FLOW_PRESET_FAST)
            search.setFinestScale(1)
            search.setVariationalRefinementIterations(self.refinements)
        found = search.calc(source.picture, target.picture, None)
        self._idle.append(search)
        flow = imaging.resize_flow(found, (source.certainty.shape[0], source.certainty.shape[1]))
        flow = _filled_in(flow, source.certainty, _REACH * min(flow.shape[:2]))
        height, width = (-(-length // 2) for length in source.size)
        return np.ascontiguousarray(flow[:height, :width], np.float32)


def _certainty(picture: UInt8Array) -> Float32Array:
    """How well the texture of a luma image (h, w) determines motion: by the smaller eigenvalue of its structure tensor.

    Shi and Tomasi, Good Features to Track, CVPR 1994. At half the resolution, in [0, 1).
    """
    height, width = picture.shape
    x, y = (cv2.Sobel(picture, cv2.CV_32F, *order, scale=1 / 8) for order in ((1, 0), (0, 1)))
    half = (-(-width // 2), -(-height // 2))
    products = (cv2.resize(each, half, interpolation=cv2.INTER_AREA) for each in (x * x, x * y, y * y))
    xx, xy, yy = (imaging.smooth(cast(Float32Array, each), 1.0) for each in products)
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
        return imaging.resize_map(imaging.smooth(cast(Float32Array, small), sigma / step), (height, width))

    weight = certainty + np.float32(1e-4)
    share, total = np.float32(_SMOOTHNESS) / around(weight), weight + np.float32(_SMOOTHNESS)
    weighted = (flow[..., axis] * weight for axis in (0, 1))
    return cv2.merge([(each + share * around(each)) / total for each in weighted])
