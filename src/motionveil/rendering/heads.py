"""One head for everybody. Only its place, its turn, and how far eyes and mouth are open come from the person."""

from __future__ import annotations

from functools import cache

import cv2
import numpy as np

from .. import imaging
from .._core.types import Float32Array, UInt8Array
from ..scene.keypoints import Head, unit
from .layers import LIGHT, Colour, Layer, Window, blurred, direction, lit, slopes

SKIN, HAIR = (198, 154, 130), (58, 46, 42)
TALL = 1.25
"""The height of a head relative to its width."""
_EYE, _WHITE, _LIPS, _MOUTH = (44, 38, 42), (236, 228, 220), (172, 108, 98), (84, 40, 44)
_SHADE = (150, 104, 90)
_ROWS, _BULGE, _EDGE = 192, 0.17, 4.0  # of the surface; the most that stands out, in radii; see `Layer.edge`


class Heads:
    """Draws heads. Their surface is painted once for each expression, by longitude and height."""

    def __init__(self) -> None:
        self._surface = cache(self._painted)

    def layer(self, head: Head, scale: float) -> Layer:
        """Draw a head, for a picture with `scale` pixels per cell."""
        centre, down = complex(head.x, head.y), direction(complex(head.down_x, head.down_y))
        window = Window.around([centre], 1.45 * head.radius, scale, (28, 176))
        size, (x, y) = head.radius * window.scale, window.offsets(centre)
        # From here on, coordinates are those of the upright head, in which it is a unit sphere.
        right, turned = down * -1j, complex(head.ahead_x, head.ahead_y) / (down * -1j)
        across = x * (right.real / head.radius) + y * (right.imag / head.radius)
        along = x * (down.real / TALL / head.radius) + y * (down.imag / TALL / head.radius)
        ahead = unit(np.array([turned.real, 0.7 * turned.imag, head.ahead_z + 1e-3]))
        chin = np.maximum(along, 0) ** 2
        across = (across - 0.2 * ahead[0] * chin) * (1 + 0.16 * chin)
        rim = 1 - across * across - along * along
        sideways, light = unit(np.array([-ahead[2], 0, ahead[0]])), complex(*LIGHT[:2]) / right
        axes = np.array([sideways, np.cross(sideways, ahead), ahead, (light.real, light.imag, -LIGHT[2])])
        u, v, w, facing = cv2.split(cv2.transform(cv2.merge([across, along, -np.sqrt(np.maximum(rim, 0))]), axes))
        level = int(np.clip(np.log2(_ROWS / 3.5 / size), 0, 3))
        surface = self._surface(
            level, *((round(2 * head.eyes), round(7 * head.mouth)) if head.eyes >= 0 else (None, 0))
        )
        rows = len(surface)
        column, row = cv2.phase(-w, -u) * (rows / np.pi) - 0.5, (v + 1) * (rows / 2) - 0.5
        colours = cv2.remap(surface, column, row, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REPLICATE)
        brightness = cv2.convertScaleAbs(0.58 + 0.45 * np.maximum(facing + 0.25, 0), alpha=200)
        depth = (rim / 2 + colours[..., 3] * np.float32(_BULGE / 255)) * (size * 255 / _EDGE) + 128
        pixels = cv2.multiply(colours, cv2.merge([brightness] * 4), scale=1 / 200)
        pixels[..., 3] = cv2.convertScaleAbs(np.maximum(depth, 0))
        return Layer(window, pixels, _EDGE)

    def _painted(self, level: int, eyes: int | None, mouth: int) -> UInt8Array:
        """(n, 2 n, 4): colours, and how far hair, ears and nose stand out. eyes: 0 to 2, None for no face."""
        if level:
            return np.asarray(cv2.pyrDown(self._surface(level - 1, eyes, mouth)))
        v, longitude = np.linspace(-1, 1, _ROWS, dtype=np.float32)[:, None], np.linspace(-np.pi, np.pi, 2 * _ROWS)
        u, w = (np.sqrt(1 - v * v) * each(longitude).astype(np.float32) for each in (np.sin, np.cos))
        if eyes is None:
            return _scalp(u, v, w)
        surface, front = (
            self._surface(0, None, 0).copy(),
            np.s_[_ROWS // 3 : -_ROWS // 12, 2 * _ROWS // 3 : -2 * _ROWS // 3],
        )
        colours = surface[front].astype(np.float32)
        _paint_face(colours, u[front], v[front[0]], eyes / 2, mouth / 7)
        surface[front] = cv2.convertScaleAbs(colours)
        return surface


def _scalp(u: Float32Array, v: Float32Array, w: Float32Array) -> UInt8Array:
    """Skin, hair and ears at the points of a sphere, given sideways, downwards and forwards."""
    noise = np.random.default_rng(0).standard_normal(u.shape, np.float32)
    strands, pores = 9 * cv2.GaussianBlur(noise, (0, 0), 1.2, sigmaY=9), blurred(noise, 1.0)
    hair = ((0.04 - 0.72 * w.clip(-0.9, 0.72) - 0.95 * v + 0.1 * u + 0.02 * strands) * 25).clip(0, 1)
    colours = np.empty((*u.shape, 4), np.float32)
    colours[:] = (*SKIN, 0)
    _paint(colours, hair, (*HAIR, 130))
    _paint(colours, 4 * _oval(w + 0.05, v - 0.14, 0.14, 0.21), (188, 136, 114, 255))
    _paint(colours, _oval(w + 0.03, v - 0.14, 0.08, 0.13), (*_MOUTH, 255), 0.5)
    colours *= cv2.merge([*[1 + 0.2 * hair * strands + 0.04 * pores] * 3, np.ones_like(u)])
    return np.asarray(cv2.convertScaleAbs(colours))


def _paint_face(colours: Float32Array, signed: Float32Array, v: Float32Array, eyes: float, mouth: float) -> None:
    """Paint a face at coordinates from its middle, sideways and down. eyes, mouth: how far they are open, 0 to 1."""
    u, lips = np.abs(signed), 0.53 + 0.06 * mouth - 0.5 * signed**2
    lids = _oval(u - 0.37, v + 0.02, 0.15, 0.012 + 0.05 * eyes)
    _paint(colours, 1.5 * _oval(u - 0.34, v + 0.06, 0.32, 0.18), _SHADE, 0.55)
    _paint(colours, _oval(u - 0.52, v - 0.3, 0.24, 0.2), _LIPS, 0.3)
    _paint(colours, 3 * _oval(u - 0.07, v - 0.315, 0.055, 0.02), _MOUTH, 0.7)
    _paint(colours, 5 * _oval(u - 0.37, v + 0.03, 0.17, 0.024 + 0.05 * eyes), HAIR, 0.85)
    _paint(colours, 6 * lids, _WHITE, 0.7 * eyes)
    _paint(colours, 8 * np.minimum(lids, _oval(u - 0.36, v + 0.025, 0.09, 0.08)), _EYE)
    _paint(colours, 3 * _oval(u - 0.37, v + 0.2 - 0.9 * (u - 0.33) ** 2, 0.21, 0.032), HAIR, 0.8)
    _paint(colours, 5 * _oval(u, v - lips, 0.28, 0.06 + 0.1 * mouth), _LIPS, 0.8)
    _paint(colours, 5 * _oval(u, v - lips, 0.26 - 0.04 * mouth, 0.012 + 0.11 * mouth), _MOUTH, 0.85)
    nose = np.exp(-((u / 0.13) ** 2) - ((v - 0.25) / np.where(v < 0.25, np.float32(0.22), np.float32(0.07))) ** 2)
    dx, dy = slopes(np.asarray(nose * (0.08 * _ROWS), np.float32))
    colours[..., :3] *= (lit(-dx, -dy, 1.0) / lit(0 * u, 0 * u, 1.0))[..., None]
    colours[..., 3] = np.maximum(colours[..., 3], 255 * nose)


def _oval(x: np.ndarray, y: np.ndarray, width: float, height: float) -> Float32Array:
    """1 at the origin, falling to 0 on an ellipse."""
    return np.asarray(1 - np.hypot(x / width, y / height), np.float32)


def _paint(colours: Float32Array, share: Float32Array, colour: Colour, opacity: float = 1.0) -> None:
    box = imaging.box_of(share > 0)
    inside = colours[box][..., : len(colour)]
    inside += opacity * share[box].clip(0, 1)[..., None] * (np.array(colour, np.float32) - inside)
