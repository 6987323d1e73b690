"""One head for everybody. Only its place, its turn, and how far eyes and mouth are open come from the person."""

from __future__ import annotations

import cv2
import numpy as np

from .._core.types import BODY_PARTS, Float32Array, Silhouette
from ..scene.keypoints import Head, unit
from ..scene.scene import HEAD
from .layers import Bone, Layer, Window, blurred, lit, slopes, tinted

SKIN, HAIR = (198, 154, 130), (58, 46, 42)
TALL = 1.25
"""The height of a head relative to its width."""
_EYE, _WHITE, _LIPS, _MOUTH = (44, 38, 42), (236, 228, 220), (172, 108, 98), (84, 40, 44)
_HAIR_PART = 1 + BODY_PARTS.index("hair")


def head_of(person: Silhouette) -> Head | None:
    """Somebody's head: from landmarks, or else where the parts show one that is round. It then gets no face."""
    if person.head is not None:
        return Head(*person.head.tolist())
    size = float(np.sqrt(person.shares.sum()))
    is_head = blurred(person.shares * np.isin(person.parts, HEAD), min(4, 0.02 * size)) > 0.5
    count, numbers, stats, centres = cv2.connectedComponentsWithStats(is_head.view(np.uint8))
    number = 1 + int(stats[1:, 4].argmax()) if count > 1 else 0
    *_, width, height, area = stats[number]
    if not number or area < max(3.0, 0.012 * size**2, 0.33 * max(width, height) ** 2):
        return None
    centre, radius = centres[number], 0.45 * float(np.sqrt(area))
    body = np.argwhere((person.shares > 0.5) & ~is_head)[::4, ::-1] - centre
    down = unit(unit(body[np.linalg.norm(body, axis=1) < 4 * radius].sum(0)) + np.array([0, 0.4]))
    share = float((person.parts[numbers == number] == _HAIR_PART).mean())
    return Head(*np.r_[centre + person.box[:2], radius, down, 0, 0, 4 * share - 2.8].tolist())


def head_layer(head: Head, scale: float, texture: Float32Array, *, has_face: bool) -> Layer:
    """Draw a head. scale: pixels per cell of the picture. texture: see `draw_texture`."""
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
    strands, pores = (
        _sampled(texture, *each) for each in ((u * (1.3 + 0.5 * v), 0.12 * v + 0.1 * u), (0.45 * u, 0.55 * v))
    )
    hair = 0.04 - 0.72 * w.clip(-0.9, 0.72) - 0.95 * v + 0.1 * u + 0.25 * strands
    colours = np.empty((*window.shape, 3), np.float32)
    colours[:] = SKIN
    _paint(colours, hair * size, HAIR)
    is_hair = (hair * size).clip(0, 1)
    relief, grain = size * height, is_hair * 2.5 * strands + (1 - is_hair) * 0.25 * pores
    if has_face and size > 3 and ahead[2] < 0.5:
        relief += size * _draw_face(colours, np.abs(u), v + np.float32(9) * (w < 0), head, size)
    dx, dy = slopes(blurred(relief, 0.7))
    light = (0.06 + 0.97 * lit(-dx, -dy, 1.0)) * (1 + grain)
    return Layer(
        window, tinted(colours, light), (rim / 2 + (0.06 + 0.15 * strands) * (5 * hair).clip(0, 1)) * np.float32(size)
    )


def _sampled(texture: Float32Array, x: Float32Array, y: Float32Array) -> Float32Array:
    points = np.dstack([x, y]).astype(np.float32) * np.float32(len(texture) / 4)
    return cv2.remap(texture, points, None, cv2.INTER_LINEAR, borderMode=cv2.BORDER_WRAP)[..., 1]


def ears_of(head: Head) -> list[Bone]:
    """They are drawn behind the head, and show where it faces the camera or turns its back."""
    down = unit(np.array([head.down_x, head.down_y, 0], np.float32))
    across, centre = np.cross(down, unit(np.array(head[5:8]))) * head.radius, np.array([head.x, head.y, 0], np.float32)
    ends = (
        (centre + side * 0.99 * across, centre + side * 0.92 * across + 0.3 * head.radius * down) for side in (-1, 1)
    )
    return [(top, bottom, 0.14 * head.radius, 0.09 * head.radius) for top, bottom in ends]


def _draw_face(colours: Float32Array, u: Float32Array, v: Float32Array, head: Head, size: float) -> Float32Array:
    """Paint a symmetric face at the coordinates (h, w) from its middle, sideways and down. Returns its relief."""

    def oval(x: float, y: Float32Array | float, width: float, height: float) -> Float32Array:
        return np.asarray((1 - cv2.magnitude((u - x) / width, (v - y) / height)) * (height * size), np.float32)

    _paint(colours, oval(0.34, -0.06, 0.3, 0.17) * (8 / size), _LIPS, 0.45)
    _paint(colours, oval(0.07, 0.315, 0.05, 0.016), _MOUTH, 0.6)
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
