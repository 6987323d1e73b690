"""Figures. The body is the silhouette itself, inflated and lit, so that it cannot be where nobody is."""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

import cv2
import numpy as np

from .._core.types import BODY_PARTS, Float32Array, Silhouette
from ..scene.scene import HEAD

# Skin and hair are the same for everybody. Colours are muted, as networks take bright figures for toys.
SKIN, HAIR = (205, 165, 138), (70, 58, 54)
TOPS = ((76, 118, 168), (176, 92, 78), (92, 140, 104), (196, 160, 84), (136, 104, 152), (80, 146, 150), (184, 116, 132))
TROUSERS = ((66, 80, 104), (74, 72, 78), (104, 94, 82))
_HAIR, _HAND, _LEG = (1 + BODY_PARTS.index(name) for name in ("hair", "hand", "leg"))
_LIGHT = np.array([-0.42, -0.58, 0.70], np.float32)  # the direction from which it comes
_HEAD_SHAPE = 1.22  # height of a head, relative to its width


class Outfit(NamedTuple):
    """The colours of a figure's clothes, each (3,) float32 RGB from 0 to 255."""

    top: Float32Array
    trousers: Float32Array


class Layer(NamedTuple):
    """Colours (h, w, 3) from 0 to 255, and their opacity (h, w) from 0 to 1."""

    colours: Float32Array
    opacity: Float32Array


def layers_of(person: Silhouette, outfit: Outfit) -> Iterator[Layer]:
    """Draw a figure inside the box of its silhouette, from back to front."""
    size = float(np.sqrt(person.shares.sum()))
    is_head = np.isin(person.parts, HEAD)
    shape = blurred(person.shares * ~is_head, 0.012 * size)
    yield _body(person, shape, outfit, size)
    count, heads = cv2.connectedComponents((blurred(person.shares * is_head, 0.02 * size) > 0.5).view(np.uint8))
    for number in range(1, count):
        yield _head(heads == number, person.parts == _HAIR)


def _body(person: Silhouette, shape: Float32Array, outfit: Outfit, size: float) -> Layer:
    known = blurred(np.sign(person.parts).astype(np.float32), 0.02 * size) + np.float32(1e-6)
    colours = np.broadcast_to(outfit.top, (*shape.shape, 3))
    for part, colour in ((_LEG, outfit.trousers), (_HAND, np.array(SKIN, np.float32))):
        share = blurred((person.parts == part).astype(np.float32), 0.02 * size) / known
        colours = colours + _edge(share)[..., None] * (colour - colours)
    opacity = _edge(shape)
    return Layer(colours * shading(inflated(opacity))[..., None], opacity)


def _head(
    cells: np.ndarray[tuple[int, ...], np.dtype[np.bool_]], hair: np.ndarray[tuple[int, ...], np.dtype[np.bool_]]
) -> Layer:
    """One clean head in place of these cells, which hides profile and hairstyle. Its hair is on the same side."""
    rows, columns = np.nonzero(cells)
    radius = float(np.sqrt(len(rows) / np.pi / _HEAD_SHAPE)) * 0.95
    y, x = np.indices(cells.shape, np.float32)
    x, y = (x - np.float32(columns.mean())) / radius, (y - np.float32(rows.mean())) / (radius * _HEAD_SHAPE)
    depth = 1 - x**2 - y**2
    share = float(hair[cells].mean())
    towards = np.array([x[cells & hair].sum(), y[cells & hair].sum() - 0.1 * len(rows)])
    along = (x * towards[0] + y * towards[1]) / (np.hypot(*towards) + 1e-6)
    is_hair = ((along + 0.25 * (1 - depth) - 1.05 + 2 * share) * radius).clip(0, 1)
    colours = np.array(SKIN) + is_hair[..., None] * np.subtract(HAIR, SKIN)
    lit = colours * shading(radius * np.sqrt(depth.clip(0)))[..., None]
    return Layer(lit.astype(np.float32), (depth * radius / 2 + 0.5).clip(0, 1))


def _edge(values: Float32Array) -> Float32Array:
    """The opacity of the region in which smooth values (h, w) exceed 0.5, with an edge one pixel wide."""
    slope = cv2.magnitude(*(cv2.Sobel(values, -1, dx, 1 - dx, scale=1 / 8) for dx in (0, 1)))
    return np.asarray(((values - 0.5) / (slope + np.float32(1e-3)) + 0.5).clip(0, 1), np.float32)


def blurred(values: Float32Array, sigma: float) -> Float32Array:
    """A Gaussian blur of a map (h, w), by at least 0.7 pixels."""
    return np.asarray(cv2.GaussianBlur(values, (0, 0), max(sigma, 0.7), borderType=cv2.BORDER_REPLICATE), np.float32)


def inflated(mask: Float32Array) -> Float32Array:
    """The height (h, w) of a balloon with this outline, in pixels: the root of the solution of Poisson's equation."""
    solution, scale = np.zeros((2, 2), np.float32), 1.0
    for side in (12, 24, 48, 96):
        scale = min(1.0, side / max(mask.shape))
        size = max(2, round(mask.shape[1] * scale)), max(2, round(mask.shape[0] * scale))
        inside = cv2.resize(mask, size, interpolation=cv2.INTER_AREA) ** 2
        solution = np.asarray(cv2.resize(solution, size), np.float32)
        for _ in range(20):
            solution = (cv2.blur(solution, (3, 3), borderType=cv2.BORDER_REPLICATE) + 0.67 / scale**2) * inside
    return blurred(np.sqrt(cv2.resize(solution, mask.shape[::-1]).clip(0)), 0.8 / scale)


def shading(height: Float32Array) -> Float32Array:
    """The brightness (h, w) of a matt surface of this height, from 0.5 to about 1.1."""
    x, y = (cv2.Sobel(height, -1, dx, 1 - dx, scale=-1 / 8) for dx in (1, 0))
    light = (x * _LIGHT[0] + y * _LIGHT[1] + _LIGHT[2]) / np.sqrt(x**2 + y**2 + 1)
    return np.asarray(0.5 + 0.48 * (light + 0.25).clip(0), np.float32)
