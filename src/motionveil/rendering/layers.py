"""Lit shapes. They are shaded at a low resolution, and get sharp outlines at any size from a signed distance."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

import cv2
import numpy as np

from .._core.types import Float32Array, UInt8Array

_LIGHT = np.array([-0.42, -0.58, 0.70], np.float32)  # the direction from which it comes
Bone = tuple[Float32Array, Float32Array, float, float]  # both ends as x, y and depth, and the radius at each


class Window(NamedTuple):
    """Pixels over a part of the grid: the cell (x, y) of the first, their number per cell, and (rows, columns)."""

    origin: Float32Array
    scale: float
    shape: tuple[int, int]

    @classmethod
    def around(cls, points: Float32Array, room: float, scale: float, most: int) -> Window:
        """The window with room around points (n, 2), at this scale unless that takes more than `most` pixels a side."""
        low, size = points.min(0) - room, np.ptp(points, axis=0) + 2 * room
        scale = min(scale, most / float(size.max()))
        columns, rows = np.ceil(size * scale).astype(int) + 3
        return cls(np.asarray(low - 1 / scale, np.float32), scale, (int(rows), int(columns)))

    def pixels(self, points: Float32Array) -> Float32Array:
        """Convert points (..., 2 or more) from cells to pixels (..., 2)."""
        return np.asarray((points[..., :2] - self.origin) * self.scale, np.float32)

    def offsets(self, point: Float32Array) -> tuple[Float32Array, Float32Array]:
        """The x (1, columns) and y (rows, 1) of each pixel from a point, in cells."""
        y, x = (np.arange(length, dtype=np.float32) / np.float32(self.scale) for length in self.shape)
        return x[None] + np.float32(self.origin[0] - point[0]), y[:, None] + np.float32(self.origin[1] - point[1])

    def stroke(self, lines: Sequence[Float32Array], radius: float) -> Float32Array:
        """1 within a radius, in cells, of lines through points (n, 2 or more); else 0."""
        drawn, fixed = (
            np.zeros(self.shape, np.uint8),
            [np.rint(16 * self.pixels(each)).astype(np.int32) for each in lines],
        )
        cv2.polylines(drawn, fixed, False, 1, int(np.clip(2 * radius * self.scale, 1, 2000)), shift=4)
        return drawn.astype(np.float32)


class Layer(NamedTuple):
    """Colours (h, w, 3) from 0 to 255, the distance (h, w) inside their outline in pixels, and an opacity."""

    window: Window
    colours: Float32Array
    depth: Float32Array
    opacity: Float32Array | float = 1.0


def lay(canvas: UInt8Array, scale: float, layer: Layer) -> None:
    """Draw a layer into a picture (H, W, 3) that has `scale` pixels per cell."""
    zoom, corner = scale / layer.window.scale, (layer.window.origin + 0.5) * scale - 0.5
    extent = np.array([corner, corner + zoom * (np.array(layer.window.shape[::-1]) - 1) + 1])
    (left, top), (right, bottom) = extent.clip(0, canvas.shape[1::-1]).astype(int)
    if right <= left or bottom <= top:
        return

    def placed(values: np.ndarray) -> np.ndarray:
        matrix = np.array([[zoom, 0, corner[0] - left], [0, zoom, corner[1] - top]])
        return cv2.warpAffine(values, matrix, (right - left, bottom - top), borderMode=cv2.BORDER_REPLICATE)

    alpha = placed(layer.depth * np.float32(zoom) + np.float32(0.5)).clip(0, 1)
    alpha *= placed(layer.opacity) if isinstance(layer.opacity, np.ndarray) else layer.opacity
    inside = canvas[top:bottom, left:right]
    inside[:] = cv2.blendLinear(placed(cv2.convertScaleAbs(layer.colours)), inside, alpha, 1 - alpha)


def capsules(bones: Sequence[Bone], colour: Float32Array, scale: float, most: int) -> Layer:
    """Tapered capsules, of which the nearer hide the farther. For `scale` and `most`, see `Window.around`."""
    starts, ends, first, last = (np.array(each, np.float32) for each in zip(*bones, strict=True))
    window = Window.around(np.vstack([starts, ends])[:, :2], float(max(first.max(), last.max())), scale, most)
    x, y = window.offsets(np.zeros(2, np.float32))
    starts, steps = starts.T[..., None, None], (ends - starts).T[..., None, None]
    x, y, length = x - starts[0], y - starts[1], steps[0] ** 2 + steps[1] ** 2 + np.float32(1e-6)
    along = (x * (steps[0] / length) + y * (steps[1] / length)).clip(0, 1)
    x, y, radius = (
        x - along * steps[0],
        y - along * steps[1],
        first[:, None, None] + along * (last - first)[:, None, None],
    )
    inside = radius - np.sqrt(x * x + y * y)
    height = np.sqrt((inside * (2 * radius - inside)).clip(0))
    front = (height - starts[2] - along * steps[2] + 1e3 * inside.clip(max=0)).argmax(0)[None]
    x, y, height = (np.take_along_axis(each, front, 0)[0] for each in (x, y, height))
    return Layer(window, tinted(colour, blurred(lit(x, y, height), 0.6)), inside.max(0) * np.float32(window.scale))


def tinted(colours: Float32Array, light: Float32Array) -> Float32Array:
    """Colours (3,) or (h, w, 3) times a brightness (h, w)."""
    return cv2.merge([light * colours[..., channel] for channel in range(3)])


def lit(x: Float32Array, y: Float32Array, z: Float32Array | float) -> Float32Array:
    """The brightness of a matt surface with normals of any length, z towards the camera; from 0.52 to 1.12."""
    light = (x * _LIGHT[0] + y * _LIGHT[1] + z * _LIGHT[2]) / np.sqrt(x * x + y * y + z * z + np.float32(1e-9))
    return np.asarray(0.52 + 0.48 * (light + 0.25).clip(0), np.float32)


def slopes(values: Float32Array) -> tuple[Float32Array, Float32Array]:
    """The derivatives of a map (h, w) along x and y."""
    x, y = (cv2.Sobel(values, -1, dx, 1 - dx, scale=1 / 8) for dx in (1, 0))
    return x, y


def depth_of(values: Float32Array) -> Float32Array:
    """The distance in pixels inside the region in which a smooth map (h, w) exceeds 0.5; exact near its outline."""
    return np.asarray(((values - 0.5) / (cv2.magnitude(*slopes(values)) + np.float32(0.02))).clip(-3, 3), np.float32)


def blurred(values: Float32Array, sigma: float) -> Float32Array:
    """A Gaussian blur of a map, by at least 0.6 pixels."""
    sigma = max(sigma, 0.6)
    width = 2 * int(2.5 * sigma + 0.5) + 1
    return cv2.GaussianBlur(values, (width, width), sigma, borderType=cv2.BORDER_REPLICATE)


def inflated(mask: Float32Array) -> Float32Array:
    """The height (h, w) of a balloon with this outline, in pixels: the root of the solution of Poisson's equation."""
    solution, scale = np.zeros((2, 2), np.float32), 1.0
    for side in (16, 32, 80):
        scale = min(1.0, side / max(mask.shape))
        size = max(2, round(mask.shape[1] * scale)), max(2, round(mask.shape[0] * scale))
        inside = cv2.resize(mask, size, interpolation=cv2.INTER_AREA) ** 2
        solution = cv2.resize(solution, size)
        for _ in range(14):
            solution = (cv2.blur(solution, (3, 3), borderType=cv2.BORDER_REPLICATE) + 0.67 / scale**2) * inside
    return blurred(np.sqrt(cv2.resize(solution, mask.shape[::-1]).clip(0)), 0.7 / scale)
