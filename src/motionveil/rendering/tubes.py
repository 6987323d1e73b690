"""Arms and fingers as solid tubes in a depth buffer, so that a bent finger hides and shades what is behind it."""

from collections.abc import Iterable, Iterator, Sequence
from itertools import pairwise
from typing import NamedTuple

import cv2
import numpy as np

from .._core.types import Float32Array
from ..scene.keypoints import direction
from .layers import Colour, Layer, Stroke, Window, blurred, lit, on_skin

_EDGE = 3.0  # see `Layer.edge`
_CREVICE = 0.6  # darkness of the deepest crevice


class Ball(NamedTuple):
    """A cross-section of a tube, in cells. depth: away from the camera."""

    centre: complex
    depth: float
    radius: float


Tube = Sequence[Ball]


class _Surface(NamedTuple):
    """Maps of a bone in a box, in pixels. rim: the distance inside its outline. x, y, z: its normals."""

    box: tuple[slice, slice]
    rim: Float32Array
    x: Float32Array
    y: Float32Array
    z: Float32Array
    height: Float32Array
    radius: Float32Array


def solid(tubes: Sequence[Tube], colour: Colour, scale: float, sides: tuple[int, int]) -> Layer:
    """Lit tubes, which merge where they meet. For `scale` and `sides`, see `Window.around`.

    Crevices are darkened by unsharp masking of the depth buffer (Luft et al., SIGGRAPH 2006).
    """
    balls = [each for tube in tubes for each in tube]
    corners = [each.centre + way * each.radius for each in balls for way in (1 + 1j, -1 - 1j)]
    window, usual = Window.around(corners, 0.1, scale, sides), float(np.median([each.radius for each in balls]))
    rim, x, y, z, heights, radii = _nearest(_surfaces(tubes, window), window.shape)
    opacity, width = (0.5 + rim / _EDGE).clip(0, 1), max(usual * window.scale, 1.0)

    def mean(values: Float32Array, weights: Float32Array, sigma: float) -> Float32Array:
        return blurred(values * weights, sigma) / (blurred(weights, sigma) + np.float32(1e-6))

    crevices = np.tanh((mean(heights, opacity, 0.8 * width) - heights).clip(0) * (1.3 / width))
    light = lit(x, y, 0.6 * z) * (1 - _CREVICE * crevices)
    # The thick tubes of a palm or an elbow melt into one; fingers stay apart.
    thick = (4 * radii / width - 3.6).clip(0, 1) * opacity
    light += thick * (mean(light, thick, 0.4 * width) - light)
    pixels = cv2.multiply(on_skin(blurred(light, 0.6)), (*colour, 0), scale=1 / 200)
    return Layer(window, cv2.merge([pixels, cv2.convertScaleAbs(opacity, alpha=255)]), _EDGE)


def outline(tubes: Iterable[Tube], window: Window) -> Float32Array:
    """(h, w), 1 on tubes and 0 elsewhere."""
    strokes = (Stroke([each.centre for each in tube], [each.radius for each in tube]) for tube in tubes)
    return np.asarray(window.mask(strokes) / 255, np.float32)


def _nearest(surfaces: Iterable[_Surface], shape: tuple[int, int]) -> Float32Array:
    """The maps (6, h, w) of whichever surface is in front."""
    maps, ranks = np.zeros((6, *shape), np.float32), np.full(shape, -np.inf, np.float32)
    maps[0] = -_EDGE
    for box, rim, *others in surfaces:
        rank = others[3] + 1e4 * np.minimum(rim, 0)  # beyond all outlines, the closest one counts
        np.copyto(maps[1:, *box], others, where=rank > ranks[box])
        ranks[box], maps[0, *box] = np.maximum(ranks[box], rank), np.maximum(maps[0, *box], rim)
    return maps


def _surfaces(tubes: Sequence[Tube], window: Window) -> Iterator[_Surface]:
    """Yield the front of each bone. Heights are towards the camera."""
    rows, columns = (np.arange(each, dtype=np.float32) for each in window.shape)
    for bone in (each for tube in tubes for each in pairwise(tube)):
        start, end = (complex(each.centre - window.origin) * float(window.scale) for each in bone)
        first, last = (float(each.radius * window.scale) for each in bone)
        near, far = (float(-each.depth * window.scale) for each in bone)
        down, across = (
            slice(max(0, int(min(one - first, two - last)) - 2), int(max(one + first, two + last)) + 4)
            for one, two in ((start.imag, end.imag), (start.real, end.real))
        )
        x, y = columns[across] - start.real, rows[down, None] - start.imag
        axis, length = direction(end - start), max(abs(end - start), 1e-3)
        along, aside = x * axis.real + y * axis.imag, (y * axis.real - x * axis.imag) ** 2
        share = (along / length).clip(0, 1)
        radius = np.asarray(first + share * (last - first), np.float32)
        rim = radius - np.sqrt(aside + (along - share * length) ** 2, dtype=np.float32)
        # A bone that points at the camera shows a cross-section that lies further along it.
        sine = (far - near) / abs(complex(length, far - near))
        share = ((along + sine * np.sqrt((radius**2 - aside).clip(0))) / length).clip(0, 1)
        x, y = x - share * (end - start).real, y - share * (end - start).imag
        z = np.sqrt((radius**2 - x * x - y * y).clip(0))
        yield _Surface((down, across), rim, x, y, z, z + near + share * (far - near), radius)
