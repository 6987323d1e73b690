"""Noise that moves with the scene: a field of particles, or a noise image that is warped."""

from .colours import KINETICS, PALETTES, STATISTICS, WIDE, NoiseStatistics, Palette, statistics_of
from .field import NoiseField, Transport, default_grain
from .image import draw_noise
from .region import hidden_motion, relief, with_stiff_heads
