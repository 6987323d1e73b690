"""Lit shapes. They are shaded at a low resolution, and get sharp outlines at any size from a soft opacity.

Points are complex numbers x + iy, in cells.
"""

from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from typing import NamedTuple

import cv2
import numpy as np

from .._core.types import Float32Array, Silhouette, UInt8Array
from ..imaging import box_of

LIGHT = (-0.42, -0.58, 0.70)
"""The direction from which the light comes; z is towards the camera."""
_WARMTH = 0.92, 1.06, 1.12  # the contrast of red, green and blue on skin
_SHADOW = 0.75  # its darkness
_ARC = tuple(1j ** (step / 4) for step in range(-4, 5))
Colour = Sequence[float]  # RGB from 0 to 255


class Stroke(NamedTuple):
    """A tube with round ends through points, with a radius at each of them, and the value to paint it with."""

    points: Sequence[complex]
    radii: Sequence[float]
    value: Colour | float = 255


class Window(NamedTuple):
    """Pixels over a part of the grid: the place of the first, their number per cell, and (rows, columns)."""

    origin: complex
    scale: float
    shape: tuple[int, int]

    @classmethod
    def around(cls, points: Sequence[complex], room: float, scale: float, sides: tuple[int, int]) -> Window:
        """The window with room around points; at this scale, if its longer side then has between `sides` pixels."""
        x, y = [each.real for each in points], [each.imag for each in points]
        width, height = max(x) - min(x) + 2 * room, max(y) - min(y) + 2 * room
        scale = min(max(scale * max(width, height), sides[0]), sides[1]) / max(width, height)
        origin = complex(min(x), min(y)) - (room + 2 / scale) * (1 + 1j)
        return cls(origin, scale, (int(height * scale) + 6, int(width * scale) + 6))

    def offsets(self, point: complex) -> tuple[Float32Array, Float32Array]:
        """The x (1, columns) and y (rows, 1) of each pixel from a point, in cells."""
        y, x = (np.arange(length, dtype=np.float32) / np.float32(self.scale) for length in self.shape)
        return x[None] + np.float32((self.origin - point).real), y[:, None] + np.float32((self.origin - point).imag)

    def view[Map: np.ndarray](self, values: Map, window: Window) -> Map:
        """The part in this window of a map in another; 0 outside it."""
        zoom, shift = self.scale / window.scale, (window.origin - self.origin) * self.scale
        return cv2.warpAffine(values, np.array([[zoom, 0, shift.real], [0, zoom, shift.imag]]), self.shape[::-1])

    def fill(self, image: UInt8Array, corners: Sequence[complex] | np.ndarray, value: Colour | float) -> None:
        """Paint a convex polygon into an image of this window."""
        pixels = (np.asarray(corners, complex) - self.origin) * (16 * self.scale)
        cv2.fillConvexPoly(image, pixels.view(float).astype(np.int32).reshape(-1, 2), value, cv2.LINE_AA, 4)

    def paint(self, image: UInt8Array, strokes: Iterable[Stroke]) -> UInt8Array:
        """Paint strokes into an image of this window, one over the other. Returns the image."""
        bones = [
            (points[index : index + 2], radii[index : index + 2], value)
            for points, radii, value in strokes
            for index in range(len(points) - 1)
        ]
        if bones:
            points, radii, values = zip(*bones, strict=True)
            ends = (np.array(points) - self.origin) * self.scale
            ahead = np.exp(1j * np.angle(ends[:, 1:] - ends[:, :1])) * [-1, 1]
            # Antialiasing adds 0.6 pixels.
            outlines = ends[..., None] + (ahead * np.maximum(np.array(radii) * self.scale - 0.6, 0))[..., None] * _ARC
            polygons = (16 * outlines).view(float).astype(np.int32).reshape(len(bones), -1, 2)
            for polygon, value in zip(polygons, values, strict=True):
                cv2.fillConvexPoly(image, polygon, value, cv2.LINE_AA, 4)
        return image

    def mask(self, strokes: Iterable[Stroke]) -> UInt8Array:
        """(rows, columns), 255 on strokes and 0 elsewhere."""
        return self.paint(np.zeros(self.shape, np.uint8), strokes)


class Layer(NamedTuple):
    """A picture (h, w, 4) uint8 in a window. Its outline is where the last channel crosses 128, over `edge` pixels.

    fading: (h, w), a factor on the opacity. reaching, hidden: of an arm or a hand, see `Side`.
    """

    window: Window
    pixels: UInt8Array
    edge: float
    opacity: float = 1.0
    fading: Float32Array | None = None
    reaching: float = 0.0
    hidden: float = 0.0


def lay(canvas: UInt8Array, scale: float, layer: Layer) -> None:
    """Draw a layer into a picture (H, W, 3), or (H, W, 4) with premultiplied alpha, with `scale` pixels per cell."""
    zoom, corner = scale / layer.window.scale, (layer.window.origin + 0.5 + 0.5j) * scale - 0.5 - 0.5j
    x, y, width, height = cv2.boundingRect((layer.pixels[..., 3] > 40).view(np.uint8))
    left, top = max(0, int(corner.real + zoom * (x - 1))), max(0, int(corner.imag + zoom * (y - 1)))
    right, bottom = int(corner.real + zoom * (x + width)) + 1, int(corner.imag + zoom * (y + height)) + 1
    inside = canvas[top : max(0, bottom), left : max(0, right)]
    if not (inside.size and width):
        return
    matrix = np.array([[zoom, 0, corner.real - left], [0, zoom, corner.imag - top]])
    placed = cv2.warpAffine(layer.pixels, matrix, inside.shape[1::-1], borderMode=cv2.BORDER_REPLICATE)
    ramp = ((np.arange(256, dtype=np.float32) / 255 - 0.5) * max(2.5, layer.edge * zoom) + 0.5).clip(0, 1)
    alpha = cv2.LUT(cv2.extractChannel(placed, 3), ramp * np.float32(layer.opacity))
    if layer.fading is not None:
        alpha *= cv2.warpAffine(layer.fading, matrix, inside.shape[1::-1], borderMode=cv2.BORDER_REPLICATE)
    colours = cv2.cvtColor(placed, cv2.COLOR_RGBA2RGB)
    colours = cv2.cvtColor(colours, cv2.COLOR_RGB2RGBA) if canvas.shape[2] == 4 else colours
    cv2.blendLinear(colours, inside, alpha, 1 - alpha, inside)


def behind(layer: Layer, front: Layer, share: float) -> Layer:
    """A layer that another one hides, by a share from 0 to 1, although it is drawn later."""
    if not share:
        return layer
    shape = layer.window.view(front.pixels[..., 3], front.window)
    fading = np.interp(shape, (128, 200), (1, 1 - share)).astype(np.float32)
    return layer._replace(fading=fading if layer.fading is None else fading * layer.fading)


def within(layer: Layer, other: Layer, share: float) -> Layer:
    """What lies of a layer on another and its rim, at this share of its opacity."""
    inside = share * np.interp(layer.window.view(other.pixels[..., 3], other.window), (30, 80), (0, 1))
    return layer._replace(fading=np.asarray(inside if layer.fading is None else inside * layer.fading, np.float32))


@contextmanager
def behind_poles(canvas: UInt8Array, person: Silhouette) -> Iterator[None]:
    """What is drawn into a picture (H, W, 3) meanwhile goes behind the poles in front of somebody."""
    if person.poles is None:
        yield
        return
    scale, mask = len(canvas) / person.grid[0], np.zeros(canvas.shape[:2], np.uint8)
    for corners in person.poles:
        Window((0.5 + 0.5j) * (1 / scale - 1), scale, canvas.shape[:2]).fill(mask, corners @ (1, 1j), 255)
    poles, shares = canvas[box := box_of(mask)].copy(), mask[box] / np.float32(255)
    yield
    if poles.size:
        cv2.blendLinear(poles, canvas[box], shares, 1 - shares, canvas[box])


def with_shadows(layers: Sequence[Layer], distance: float) -> Iterator[Layer]:
    """Yield layers, from back to front, with the shadows of those in front. distance: between them, in cells."""
    return (shaded(layer, layers[index:], distance) for index, layer in enumerate(layers, 1))


def shaded(
    layer: Layer, casters: Iterable[Layer], distance: float, slant: float = 1.0, depth: float = _SHADOW
) -> Layer:
    """A layer with the shadows of others, which are so many cells in front of it.

    slant: 1 for the shadow of the light, and 0 for one all around. depth: its darkness, from 0 to 1.
    """
    window = layer.window._replace(origin=layer.window.origin + slant * distance * complex(*LIGHT[:2]))
    shapes = [window.view(_opacity(each), each.window) for each in casters]
    if not (shapes and (shape := np.max(shapes, 0)).any()):
        return layer
    sigma = min(0.7 * distance * window.scale, 0.1 * max(window.shape))
    light = cv2.cvtColor(cv2.convertScaleAbs(blurred(shape, sigma), None, -depth, 255), cv2.COLOR_GRAY2RGBA)
    return layer._replace(pixels=cv2.multiply(layer.pixels, light, scale=1 / 255))


def _opacity(layer: Layer) -> UInt8Array:
    shape = layer.pixels[..., 3] if layer.fading is None else layer.pixels[..., 3] * layer.fading
    return np.asarray(cv2.convertScaleAbs(shape, alpha=layer.opacity))


def lit(x: Float32Array, y: Float32Array, z: Float32Array | float) -> Float32Array:
    """The brightness of a matt surface with normals of any length, z towards the camera; from 0.52 to 1.12."""
    light = (x * LIGHT[0] + y * LIGHT[1] + z * LIGHT[2]) / np.sqrt(x * x + y * y + z * z + np.float32(1e-9))
    return np.asarray(0.52 + 0.48 * (light + 0.25).clip(0), np.float32)


def on_skin(light: Float32Array) -> UInt8Array:
    """A result (h, w) of `lit` as factors (h, w, 3) on red, green and blue, 200 for 1. Shadows on skin are warm."""
    return np.asarray(cv2.merge([cv2.convertScaleAbs(light, None, 212 * each, 200 * (1 - each)) for each in _WARMTH]))


def slopes(values: Float32Array) -> tuple[Float32Array, Float32Array]:
    """The derivatives of a map (h, w) along x and y."""
    x, y = (cv2.Sobel(values, -1, dx, 1 - dx, scale=1 / 8) for dx in (1, 0))
    return x, y


def blurred[Map: np.ndarray](values: Map, sigma: float) -> Map:
    """A Gaussian blur of a map, by at least 0.6 pixels."""
    sigma = max(sigma, 0.6)
    kernel = cv2.getGaussianKernel(2 * int(2.5 * sigma + 0.5) + 1, sigma, cv2.CV_32F)
    return cv2.sepFilter2D(values, -1, kernel, kernel, borderType=cv2.BORDER_REPLICATE)


def inflated(mask: Float32Array) -> Float32Array:
    """The height (h, w) of a balloon with this outline, in pixels: the root of the solution of Poisson's equation."""
    solution, scale = np.zeros((2, 2), np.float32), 1.0
    for side in (16, 48):
        scale = min(1.0, side / max(mask.shape))
        size = max(2, round(mask.shape[1] * scale)), max(2, round(mask.shape[0] * scale))
        inside = cv2.resize(mask, size, interpolation=cv2.INTER_AREA) ** 2
        solution = cv2.resize(solution, size)
        for _ in range(12):
            solution = (cv2.blur(solution, (3, 3), borderType=cv2.BORDER_REPLICATE) + 0.67 / scale**2) * inside
    return blurred(np.sqrt(cv2.resize(solution, mask.shape[::-1]).clip(0)), 0.7 / scale)
