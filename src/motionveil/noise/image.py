"""Noise images: drawn once (Eq. 3 of Ilic et al., CVPR 2024), and sampled at positions that move with the scene."""

from statistics import NormalDist
from typing import NamedTuple

import numpy as np

from .. import ops
from .._core.types import DeviceImage, Float32Array, UInt8Array
from .colours import WIDE, NoiseStatistics


def draw_noise(
    height: int,
    width: int,
    *,
    grain: float = 1.0,
    statistics: NoiseStatistics = WIDE,
    generator: np.random.Generator,
) -> UInt8Array:
    """Periodic noise (height, width, 3) uint8, uniform in [mu - sigma, mu + sigma] per channel (Eq. 3).

    grain: distance in pixels between independent values; above 1, values in between are interpolated smoothly and
    mapped back to a uniform distribution. The image tiles seamlessly.
    """
    if grain <= 1:
        uniform = generator.random((height, width, 3), np.float32)
    else:
        rows, columns = max(2, round(height / grain)), max(2, round(width / grain))
        lattice = generator.standard_normal((rows, columns, 3), np.float32)
        vertical, horizontal = _periodic_spline(rows, height), _periodic_spline(columns, width)
        smooth = np.einsum("yr,rcd->ycd", vertical, lattice)
        smooth = np.einsum("xc,ycd->yxd", horizontal, smooth)
        # Interpolation reduces the variance between lattice points: undo that, then map normal values to uniform.
        spread = np.sqrt((vertical**2).sum(1)[:, None] * (horizontal**2).sum(1)[None, :])[..., None]
        steps = np.linspace(-5, 5, 1001)
        table = np.array([NormalDist().cdf(step) for step in steps], np.float32)
        uniform = np.interp(smooth / spread, steps, table).astype(np.float32)
    mean, std = np.array(statistics.mean, np.float32), np.array(statistics.std, np.float32)
    values = mean + (2 * uniform - 1) * std
    return (np.clip(values, 0, 1) * 255 + 0.5).astype(np.uint8)


def _periodic_spline(points: int, length: int) -> Float32Array:
    """Weights (length, points) of a periodic cubic B-spline through `points` equally spaced values."""
    position = np.arange(length) * points / length
    base = np.floor(position).astype(int)
    t = position - base
    weights = np.stack([(1 - t) ** 3, 3 * t**3 - 6 * t**2 + 4, -3 * t**3 + 3 * t**2 + 3 * t + 1, t**3], 1) / 6
    matrix = np.zeros((length, points), np.float32)
    for tap in range(4):
        np.add.at(matrix, (np.arange(length), (base + tap - 1) % points), weights[:, tap])
    return matrix


class NoiseImage:
    """A noise image, and the positions at which the frames of one video sample it.

    With `first_frame`, these are those of Eq. 4 taken literally: N(p, t) = N(p + v(p, t), 1), the first noise frame
    moved by one step of flow. In a scene that moves at constant speed, that noise does not move. Otherwise they are
    accumulated, see `AccumulatedTransport`.
    """

    def __init__(
        self,
        frame_size: ops.Size,
        grain: float,
        statistics: NoiseStatistics,
        generator: np.random.Generator,
        *,
        first_frame: bool,
    ) -> None:
        self.frame_size = frame_size
        # Smooth noise can be computed at half the resolution.
        self.factor = 2 if grain >= 4 and min(frame_size) >= 64 else 1
        while max(frame_size) > 16_000 * self.factor:  # OpenCV samples at coordinates below 2^15
            self.factor *= 2
        self.size = (-(-frame_size[0] // self.factor), -(-frame_size[1] // self.factor))
        image = draw_noise(*self.size, grain=max(1.0, grain / self.factor), statistics=statistics, generator=generator)
        self.image = image
        self.nearest = grain <= 1
        self.mean = 255 * float(np.mean(statistics.mean))
        # Displacements are smoother still, so half of that resolution is sufficient.
        step = 2 if self.factor > 1 else 1
        self._coarse_size = (-(-self.size[0] // step), -(-self.size[1] // step))
        self.transport = None if first_frame else AccumulatedTransport(self._coarse_size, generator)
        self._grid = ops.pixel_grid(*self.size)

    def advance(self, flow_to_previous: Float32Array | None) -> DeviceImage:
        """The noise of the next frame, (H, W, 3) uint8."""
        if self.transport is not None:
            layers = self.transport.advance(flow_to_previous)
        elif flow_to_previous is None:
            layers = [Layer(0 * self._grid)]
        else:
            layers = [Layer(ops.resize_flow(flow_to_previous, self._coarse_size))]
        noise, *others = (self._sample(layer.displacement) for layer in layers)
        if others:
            first, second = (layer.weight for layer in layers)
            noise = ops.mix(noise, first, others[0], second, (1 - first - second) * self.mean)
        return ops.resize_image(noise, self.frame_size)

    def _sample(self, displacement: Float32Array) -> DeviceImage:
        """Sample the noise image at displaced pixels."""
        points = self._grid + ops.resize_flow(displacement, self.size)
        # The image is periodic: keep coordinates small, where sampling is exact.
        points[..., 0] %= self.size[1]
        points[..., 1] %= self.size[0]
        return ops.sample_image(self.image, points, border="wrap", nearest=self.nearest)


class Layer(NamedTuple):
    """One sample of the noise image. A frame blends one or two layers."""

    displacement: Float32Array  # (h, w, 2), from each pixel to its sampling position
    weight: float = 1.0  # the squared weights of a frame's layers sum to 1, which preserves contrast


_LIMIT = 2.0  # noise may be stretched or compressed by this factor
_SHARE = 0.03  # regenerate once this fraction of the frame exceeds that limit
_FADE = 12  # cross-fade length, and minimum gap between regenerations, in frames
_COARSE = 2  # distortion is measured at every second pixel; finer distortion is invisible


class AccumulatedTransport:
    """N(p, t) = N(p + v(p, t), t - 1): the sampling position moves with the scene. Holds the state of one video.

    Only displacements are accumulated, never colours, so that sub-pixel motion adds up and the noise is sampled once.
    Two mechanisms limit distortion. Displacements relax towards their neighbours where they would distort the noise too
    much. Where that affects a part of the frame, the noise is regenerated: an undistorted layer at another position is
    cross-faded in while both move with the scene (Neyret, Advected Textures, SCA 2003). Regenerations affect the whole
    frame, and are rare; regenerating single pixels would destroy the motion.
    """

    def __init__(self, size: tuple[int, int], generator: np.random.Generator) -> None:
        self.size, self.generator = size, generator
        self.displacement = np.zeros((*size, 2), np.float32)
        self.next_displacement: Float32Array | None = None
        self.age = 0

    def advance(self, flow_to_previous: Float32Array | None) -> list[Layer]:
        """The layers of the next frame: one, or two during a cross-fade."""
        if flow_to_previous is None:
            # A new scene shares no motion with the last one, so it starts at another position of the noise.
            if self.age:
                self.displacement = self._random_offset()
            self.next_displacement, self.age = None, 1
            return [Layer(self.displacement)]
        self.age += 1
        flow = ops.resize_flow(flow_to_previous, self.size)
        self.displacement, distorted = self._propagate(self.displacement, flow)
        if self.next_displacement is not None:
            self.next_displacement, _ = self._propagate(self.next_displacement, flow)
            if self.age > _FADE:
                self.displacement, self.next_displacement = self.next_displacement, None
        elif self.age > _FADE and distorted > _SHARE:
            self.next_displacement, self.age = self._random_offset(), 1
        if self.next_displacement is None:
            return [Layer(self.displacement)]
        angle = np.pi / 2 * self.age / (_FADE + 1)
        return [Layer(self.displacement, float(np.cos(angle))), Layer(self.next_displacement, float(np.sin(angle)))]

    def _random_offset(self) -> Float32Array:
        """Displacements (h, w, 2) to one random position of the noise."""
        offset = np.asarray(self.generator.random(2) * self.size[::-1], np.float32)
        return np.zeros((*self.size, 2), np.float32) + offset

    def _propagate(self, displacement: Float32Array, flow: Float32Array) -> tuple[Float32Array, float]:
        """Displacements moved with the flow and relaxed, and the fraction of the frame that was distorted."""
        propagated = ops.warp(displacement, flow) + flow
        largest, smallest = stretch(propagated[::_COARSE, ::_COARSE], float(_COARSE))
        distorted_cells = np.asarray((largest > _LIMIT) | (smallest < 1 / _LIMIT), np.float32)
        distorted = float(distorted_cells.mean())
        if distorted:
            softness = ops.resize_map(ops.smooth(ops.dilate(distorted_cells, 1), 0.7), self.size)[..., None]
            propagated += softness * (ops.smooth(propagated, float(_COARSE)) - propagated)
        return propagated, distorted


def stretch(displacement: Float32Array, spacing: float) -> tuple[Float32Array, Float32Array]:
    """The largest and smallest singular values of the Jacobian of p + d(p), (h, w) each.

    Noise is compressed above 1 and stretched below. spacing: distance between samples of the displacement in pixels.
    """
    # The displacement is extrapolated as constant beyond the border.
    dx, dy = (np.zeros(displacement.shape, np.float32) for _ in range(2))
    dx[:, :-1] = (displacement[:, 1:] - displacement[:, :-1]) / spacing
    dy[:-1] = (displacement[1:] - displacement[:-1]) / spacing
    a, b, c, d = 1 + dx[..., 0], dy[..., 0], dx[..., 1], 1 + dy[..., 1]
    determinant, half_norm = a * d - b * c, (a * a + b * b + c * c + d * d) / 2
    root = (half_norm**2 - determinant**2).clip(0) ** 0.5
    largest = (half_norm + root) ** 0.5
    return largest, abs(determinant) / largest.clip(1e-6)
