"""Noise that moves with the scene: in the hidden region, or as light figures on a dark ground."""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field

import cv2
import numpy as np

from .. import imaging
from .._core.errors import OptionError
from .._core.types import Clip, Float32Array, Frames, Part, UInt8Array
from ..flow import camera_motion
from ..rendering.layers import inflated, lit, slopes
from .noise_motion import hidden_motion, with_stiff_heads
from .particles import ParticleField

Palette = tuple[tuple[int, int, int], ...]  # colours from dark to light
_SLATE = ((50, 54, 67), (104, 110, 124), (157, 163, 175), (198, 200, 205))
_FIGURE, _GROUND = ((70, 82, 104), (150, 152, 152), (252, 245, 226)), ((14, 18, 26), (37, 43, 56))
_BLOB = 0.577  # standard deviation of a particle's blob, relative to the grain
_RELIEF_SIDE = 160  # short side in pixels at which shading is computed
_FAST = 0.005  # speed, in short sides per frame, at which a figure is half lit
_AFTERGLOW = 0.8  # share of that light that remains after a frame


@dataclass(kw_only=True, eq=False)
class MotionNoise:
    """Shaded noise that moves with what it covers. Heads move rigidly, so that lips cannot be read.

    Args:
        grain: The distance between independent values in pixels, at least 4. Default: a fortieth of the short side.
        seed: For experiments. None draws from the operating system's entropy, and stores nothing.
    """

    independent = True

    grain: float | None = None
    seed: int | None = field(default=None, repr=False)  # the repr goes into manifests

    def __post_init__(self) -> None:
        if self.grain is not None and not 4 <= self.grain <= 1e4:
            raise OptionError(f"the grain of the noise must be 4 to 10000 pixels, not {self.grain:g}")

    def stream(self, clips: Iterable[Clip]) -> Iterator[Frames]:
        """The noise for each clip."""
        noise = None
        for clip in clips:
            noise, pictures = noise or self._field(clip, 1.0, np.random.default_rng(self.seed)), []
            for _, opacity, what, flow in clip.per_frame():
                level = noise.advance(_own_motion(flow, opacity, what), opacity)
                pictures.append(_coloured(0.8 * level + _relief(opacity, level.shape), _SLATE, opacity.shape))
            yield np.stack(pictures)

    def _field(self, clip: Clip, coarseness: float, generator: np.random.Generator) -> ParticleField:
        height, width = clip.frames.shape[1:3]
        sigma = _BLOB * max(4.0, coarseness * (self.grain or min(height, width) / 40))
        factor = max(1, round(sigma / 2))  # a blob about two pixels wide can be interpolated smoothly
        return ParticleField((-(-height // factor), -(-width // factor)), sigma / factor, generator)


class FigureAndGround(MotionNoise):
    """Replaces whole frames: light, fine noise where people are, and dark, coarse noise elsewhere.

    Figures are brighter where they move, so that a hand is visible in front of a body. The ground moves with the camera
    as one plane, and reveals nothing else about the background.
    """

    draws_ground = True

    def stream(self, clips: Iterable[Clip]) -> Iterator[Frames]:
        """Frames of figures on a ground."""
        generator, fields, glow = np.random.default_rng(self.seed), None, np.zeros((1, 1), np.float32)
        for clip in clips:
            fields, pictures = fields or [self._field(clip, each, generator) for each in (0.75, 2.0)], []
            for _, opacity, what, flow in clip.per_frame():
                size = opacity.shape
                shape = opacity if what is None else imaging.resize_map((what > 0).astype(np.float32), size)
                # Smoothing removes hairstyles and collars.
                shape = (imaging.smooth((shape >= 0.5).astype(np.float32), 0.006 * min(size)) >= 0.5).astype(np.float32)
                own, camera = _own_motion(flow, shape, what), None
                if flow is not None and own is not None:
                    camera = camera_motion(flow, shape)
                    camera = 0 * flow if camera is None else camera
                    speed = np.linalg.norm(own - camera, axis=2) / min(flow.shape[:2])
                    glow = np.maximum(speed / (speed + _FAST), _AFTERGLOW * imaging.resize_map(glow, speed.shape))
                level = fields[0].advance(own, shape)
                level *= 0.5
                level += (level + 1) * (imaging.resize_map(glow, level.shape) - np.float32(0.65))
                figure = _coloured(level + _relief(shape, level.shape) * np.float32(0.5), _FIGURE, size)
                pictures.append(imaging.blend(_coloured(fields[1].advance(camera), _GROUND, size), figure, shape))
            yield imaging.stack(pictures)


def _own_motion(flow: Float32Array | None, opacity: Float32Array, what: UInt8Array | None) -> Float32Array | None:
    if flow is None:
        return None
    heads = np.zeros((1, 1), bool) if what is None else (what == Part.HAIR) | (what == Part.FACE)
    return hidden_motion(with_stiff_heads(flow, heads), opacity)


def _relief(opacity: Float32Array, size: tuple[int, ...]) -> Float32Array:
    """Shading around 0 at this size, which depends only on the outline of a region (H, W)."""
    scale = min(1.0, _RELIEF_SIDE / min(opacity.shape))
    inside = imaging.resize_map(opacity, tuple(max(2, round(side * scale)) for side in opacity.shape)) >= 0.5
    if inside.all() or not inside.any():
        return np.zeros(size, np.float32)
    x, y = slopes(inflated(inside.astype(np.float32)))
    return imaging.resize_map(2.4 * (lit(-x, -y, 1.0) - 0.85), size)


def _coloured(level: Float32Array, palette: Palette, size: tuple[int, ...]) -> UInt8Array:
    """A picture of this size from a field (h, w) in about [-1, 1]."""
    steps = np.linspace(0, 255, len(palette))
    table = np.stack([np.interp(np.arange(256), steps, channel) for channel in zip(*palette, strict=True)], 1)
    shades = (127.5 * (level + 1)).clip(0, 255).astype(np.uint8)
    return cv2.resize(table.round().astype(np.uint8)[shades], size[1::-1])
