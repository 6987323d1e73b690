"""The noise of one video: particles or a warped image, which move with the optical flow."""

from typing import Literal, get_args

import numpy as np

from .. import ops
from .._core.errors import OptionError
from .._core.types import DeviceImage, Float32Array
from .colours import PALETTES, WIDE, NoiseStatistics, Palette, table_of
from .image import NoiseImage
from .particles import ParticleField

Transport = Literal["particles", "accumulated", "first_frame"]

_MIN_PARTICLE_GRAIN = 4.0  # minimum grain in pixels of particles; finer noise would need too many
_BLOB = 0.577  # standard deviation of a particle's blob relative to the grain, as wide as the splines of drawn noise
_TEXTURE, _LIGHT = 0.8, 0.7  # contrast of shaded noise and of its shading, relative to noise without shading


def default_grain(height: int, width: int) -> float:
    """The default grain in pixels: 12 at a short side of 480, in proportion to it, at least 4."""
    return max(4.0, 12.0 * min(height, width) / 480)


class NoiseField:
    """The noise of one video. Call `advance` once per frame.

    Args:
        height: Height of the frames in pixels.
        width: Width of the frames in pixels.
        transport: How noise moves: as ``particles``, see `ParticleField`, or as a warped image: ``accumulated`` or
            ``first_frame``, see `NoiseImage`. Noise finer than 4 pixels always uses ``accumulated`` instead of
            particles.
        grain: Approximate distance in pixels between independent values, see `draw_noise`; None for `default_grain`.
        statistics: Each channel lies within mean ± deviation.
        palette: Colours of particles, see `PALETTES`; noise images always use all colours.
        generator: Random generator; None for one seeded from the operating system's entropy.
        planar: Return noise of particles as `ops.Planar` with these weights; None for RGB.

    Raises:
        OptionError: For unknown names or a grain below 1.
    """

    def __init__(
        self,
        height: int,
        width: int,
        *,
        transport: Transport = "particles",
        grain: float | None = None,
        statistics: NoiseStatistics = WIDE,
        palette: Palette = "slate",
        generator: np.random.Generator | None = None,
        planar: ops.Weights | None = None,
    ) -> None:
        if transport not in get_args(Transport):
            raise OptionError(f"unknown noise transport {transport!r}; choose from {', '.join(get_args(Transport))}")
        if palette not in PALETTES:
            raise OptionError(f"unknown palette {palette!r}; choose from {', '.join(PALETTES)}")
        grain = default_grain(height, width) if grain is None else grain
        if not grain >= 1:
            raise OptionError(f"the grain of the noise must be at least 1 pixel, not {grain:g}")
        generator = np.random.default_rng() if generator is None else generator
        self.image: NoiseImage | None = None
        if transport != "particles" or grain < _MIN_PARTICLE_GRAIN:
            first_frame = transport == "first_frame"
            self.image = NoiseImage((height, width), grain, statistics, generator, first_frame=first_frame)
            return
        sigma = _BLOB * grain
        self._factor = max(1, round(sigma / 2))  # a blob about two pixels wide can be interpolated smoothly
        fields = np.array(PALETTES[palette].fields, np.float32)
        colours = fields / np.sqrt((fields**2).sum(0))
        size = (-(-height // self._factor), -(-width // self._factor))
        self._particles = ParticleField(size, sigma / self._factor, colours, generator)
        table = table_of(PALETTES[palette])
        self._table = None if table is None else table
        self._middle, self._half = (255 * np.array(each, np.float32) for each in (statistics.mean, statistics.std))
        blank = ops.resize_image(self._coloured(np.zeros((1, 1, 1), np.float32)), (height, width))
        self._blank: DeviceImage = blank if planar is None else ops.as_planar(blank, planar)

    def advance(
        self,
        flow_to_previous: Float32Array | None,
        opacity: Float32Array | None = None,
        light: Float32Array | None = None,
    ) -> DeviceImage:
        """The noise of the next frame, (H, W, 3) uint8.

        Args:
            flow_to_previous: (h, w, 2) flow to the previous frame; None after a cut.
            opacity: (H, W), where the noise will be visible; None for everywhere. Ignored by noise images.
            light: (r, c) in [-1, 1], shading over the whole frame, see `relief`. Ignored by noise images.
        """
        if self.image is not None:
            return self.image.advance(flow_to_previous)
        values, (rows, columns) = self._particles.advance(flow_to_previous, opacity)
        if not values.shape[0]:
            return self._blank
        # Map the normal distribution to a nearly uniform one.
        level: Float32Array = values / (values * values + np.float32(np.pi / 2)) ** 0.5
        if light is not None:
            lit = ops.resize_map(light, self._particles.size)[rows, columns, None]
            level = np.float32(_TEXTURE) * level + np.float32(_LIGHT) * lit
        top, left = rows.start * self._factor, columns.start * self._factor
        return ops.enlarge(self._blank, self._coloured(level), self._factor, top, left)

    def _coloured(self, level: Float32Array) -> DeviceImage:
        """Map a field (h, w, C) in [-1, 1] to colours (h, w, 3)."""
        shown = ops.as_uint8(self._middle + self._half * level)
        return shown if self._table is None else ops.recoloured(shown, self._table)
