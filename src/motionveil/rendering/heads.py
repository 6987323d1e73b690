"""One head for everybody. Only its place, its turn, and how far eyes and mouth are open come from the person."""

from __future__ import annotations

from collections.abc import Iterator

import cv2
import numpy as np

from .._core.types import BODY_PARTS, Float32Array, Silhouette
from ..scene.keypoints import Head, unit
from ..scene.scene import HEAD
from .layers import Layer, Window, blurred, lit, slopes, tinted

SKIN, HAIR = (208, 162, 134), (66, 52, 46)
TALL = 1.25
"""The height of a head relative to its width."""
_EYE, _WHITE, _LIPS, _MOUTH = (44, 38, 42), (236, 228, 220), (172, 108, 98), (84, 40, 44)
_HAIR_PART = 1 + BODY_PARTS.index("hair")


def heads_of(person: Silhouette) -> Iterator[tuple[Head, bool]]:
    """Yield the heads in a silhouette, and whether each has landmarks. Those that have none get no face."""
    known = None if person.head is None else Head(*person.head.tolist())
    if known is not None:
        yield known, True
    size = float(np.sqrt(person.shares.sum()))
    is_head = blurred(person.shares * np.isin(person.parts, HEAD), min(4, 0.02 * size)) > 0.5
    count, numbers, stats, centres = cv2.connectedComponentsWithStats(is_head.view(np.uint8))
    least = max(3.0, 0.012 * size**2, 0.4 * stats[1:, 4].max(initial=0))
    for number in (number for number in range(1, count) if stats[number, 4] >= least):
        centre, radius = centres[number], 0.47 * float(np.sqrt(stats[number, 4]))
        if known is None or np.linalg.norm(centre + person.box[:2] - known[:2]) > 2 * (known.radius + radius):
            body = np.argwhere((person.shares > 0.5) & ~is_head)[::4, ::-1] - centre
            near = body[np.linalg.norm(body, axis=1) < 4 * radius]
            down = unit(unit(near.sum(0)) + np.array([0, 0.4]))
            share = float((person.parts[numbers == number] == _HAIR_PART).mean())
            yield Head(*np.r_[centre + person.box[:2], radius, down, 0, 0, 4 * share - 2.8].tolist()), False


def head_layer(head: Head, scale: float, *, has_face: bool) -> Layer:
    """Draw a head. scale: pixels per cell of the picture."""
    centre, down = np.array(head[:2], np.float32), unit(np.array(head[3:5]) + np.array([0, 1e-3]))
    window = Window.around(centre[None], 1.35 * head.radius, scale, 200)
    size, (x, y) = head.radius * window.scale, window.offsets(centre)
    # From here on, coordinates are those of the upright head, in which it is a unit sphere.
    across, along = (
        (x * down[1] - y * down[0]) / np.float32(head.radius),
        (x * down[0] + y * down[1]) / np.float32(TALL * head.radius),
    )
    ahead = unit(
        np.array([head.ahead_x * down[1] - head.ahead_y * down[0], 0.7 * np.dot(head[5:7], down), head.ahead_z + 1e-3])
    )
    right = unit(np.cross(ahead, [0, 1, 0]))
    chin = along.clip(0) ** 2
    across = (across - 0.2 * ahead[0] * chin) * (1 + 0.14 * chin)
    rim = 1 - across * across - along * along
    height = np.sqrt(rim.clip(0))
    u, v, w = (across * a + along * b - height * c for a, b, c in (right, unit(np.cross(right, ahead)), ahead))
    hair = 0.04 - 0.72 * w.clip(-0.9, 0.72) - 0.95 * v + 0.05 * u
    colours = np.empty((*window.shape, 3), np.float32)
    colours[:] = SKIN
    _paint(colours, hair * size, HAIR)
    relief = size * (height + 0.012 * np.sin(26 * u + 5 * v) * (hair > 0))
    if has_face and size > 3 and ahead[2] < 0.5:
        relief += size * _draw_face(colours, np.abs(u), v + (w < 0), head, size)
    dx, dy = slopes(blurred(relief, 0.7))
    light = 0.16 + 0.86 * lit(-dx, -dy, 1.0)
    return Layer(window, tinted(colours, light), (rim / 2 + 0.04 * (5 * hair).clip(0, 1)) * np.float32(size))


def _draw_face(colours: Float32Array, u: Float32Array, v: Float32Array, head: Head, size: float) -> Float32Array:
    """Paint a symmetric face at the coordinates (h, w) from its middle, sideways and down. Returns its relief."""

    def oval(x: float, y: Float32Array | float, width: float, height: float) -> Float32Array:
        return np.asarray((1 - cv2.magnitude((u - x) / width, (v - y) / height)) * (height * size), np.float32)

    lids = oval(0.37, -0.02, 0.15, 0.012 + 0.05 * head.eyes)
    _paint(colours, oval(0.37, -0.03, 0.165, 0.022 + 0.05 * head.eyes), HAIR, 0.8)
    _paint(colours, lids, _WHITE, 0.7 * head.eyes)
    _paint(colours, np.minimum(lids, oval(0.36, -0.025, 0.09, 0.075)), _EYE)
    _paint(colours, oval(0.37, -0.215 + 0.9 * (u - 0.33) ** 2, 0.19, 0.024), HAIR, 0.6)
    lips = 0.53 + 0.06 * head.mouth - 0.5 * u * u
    _paint(colours, oval(0, lips, 0.27, 0.055 + 0.1 * head.mouth), _LIPS, 0.8)
    _paint(colours, oval(0, lips, 0.25 - 0.04 * head.mouth, 0.008 + 0.11 * head.mouth), _MOUTH, 0.8)
    nose = np.exp(-((u / 0.13) ** 2) - ((v - 0.25) / np.where(v < 0.25, np.float32(0.22), np.float32(0.07))) ** 2)
    return np.asarray(0.13 * nose - 0.04 * np.exp(-(((u - 0.36) / 0.22) ** 2) - ((v + 0.04) / 0.13) ** 2), np.float32)


def _paint(colours: Float32Array, depth: Float32Array, colour: tuple[int, int, int], opacity: float = 1.0) -> None:
    alpha = (depth + 0.5).clip(0, 1)
    left, top, width, height = cv2.boundingRect((alpha > 0).view(np.uint8))
    box = np.s_[top : top + height, left : left + width]
    colours[box] += (opacity * alpha[box])[..., None] * (np.array(colour, np.float32) - colours[box])
