"""One head for everybody. Only its place, its turn, and how far eyes and mouth are open come from the person."""

from collections.abc import Iterable
from functools import cache

import cv2
import numpy as np

from .. import imaging
from .._core.types import Float32Array, UInt8Array
from ..scene.keypoints import Head, direction, unit
from .layers import Colour, Layer, Window, blurred, lit, on_skin

SKIN, HAIR = (198, 154, 130), (58, 46, 42)
TALL = 1.25
"""The height of a head relative to its width."""
_EYE, _WHITE, _LIPS, _MOUTH = (62, 48, 44), (232, 222, 212), (174, 106, 98), (84, 40, 44)
_SHADE = (150, 104, 90)
_ROWS, _REACH = 256, 1.4  # of the surface, and the height that they span above and below the middle
_THICK, _EDGE = 0.06, 4.0  # the thickness of hair; see `Layer.edge`
_SEAM = 0.07  # depth within which two forms merge
# Lengths are in radii: sideways, downwards and forwards. Each form is an ellipsoid with a centre, semi-axes, and the
# slope at which its lower end comes forward.
_Form = tuple[tuple[float, float, float], tuple[float, float, float], float]
_SHAPE: tuple[_Form, ...] = (
    ((0, -0.3, -0.02), (0.9, 0.96, 1.0), 0.0),  # skull
    ((0, 0.26, 0.27), (0.79, 0.91, 0.69), 0.22),  # face
    ((0, 0.62, 0.52), (0.6, 0.59, 0.45), 0.2),  # chin
    ((0, 0.15, -0.15), (0.68, 0.8, 0.66), 0.12),  # nape
)
_EARS = tuple(((side * 0.85, 0.17, -0.03), (0.13, 0.26, 0.16), 0.15) for side in (-1, 1))
_NOSE = ((0, 0.21, 0.97), (0.125, 0.26, 0.13), 0.5), ((0, 0.38, 0.99), (0.19, 0.1, 0.12), 0.0)
_BACK = 0.22  # from the centre that landmarks give to that of a skull
_FINE = 3  # radius in pixels from which ears and a nose can be seen


def skull_of(head: Head) -> Head:
    """A head around the middle of its skull. Networks see the ears on the cheeks, so that a profile would jut out."""
    back = _BACK * head.radius
    return head._replace(x=head.x - back * head.ahead_x, y=head.y - back * head.ahead_y)


class Heads:
    """Draws heads. Their surface is painted once for each expression, by longitude and height."""

    def __init__(self) -> None:
        self._surface = cache(self._painted)

    def layer(self, head: Head, scale: float) -> Layer:
        """Draw a head, for a picture with `scale` pixels per cell."""
        centre, right = complex(head.x, head.y), direction(complex(head.down_x, head.down_y)) * -1j
        window, turned = Window.around([centre], 1.5 * head.radius, scale, (28, 176)), complex(*head[5:7]) / right
        ahead = unit(np.array([turned.real, 0.9 * turned.imag, head.ahead_z or 1e-3]))
        yaw = np.arctan2(ahead[0], -ahead[2])
        sideways = np.array([np.cos(yaw), 0, np.sin(yaw)])
        upright = np.array([[right.real, right.imag, 0], [-right.imag, right.real, 0], [0, 0, 1]])
        axes, size = np.array([sideways, np.cross(sideways, ahead), ahead]) @ upright, head.radius * window.scale
        x, y = (each / np.float32(head.radius) for each in window.offsets(centre))
        details = (*_EARS, *_NOSE * (head.eyes >= 0)) * (head.radius * scale > _FINE)
        rim, z, normals = _cast(x, y, (*_SHAPE, *details), axes)
        u, v, w = (a * x + b * y + c * z for a, b, c in axes.tolist())
        level = int(np.clip(np.log2(_ROWS / 3 / size), 0, 3))
        expression = (round(3 * head.eyes), round(12 * head.mouth)) if head.eyes >= 0 else (None, 0)
        rows = len(surface := self._surface(level, *expression))
        column, row = cv2.phase(-w, -u) * (rows / np.pi) - 0.5, (v / _REACH + 1) * (rows / 2) - 0.5
        colours = cv2.remap(surface, column, row, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REPLICATE)
        depth = (rim + colours[..., 3] * np.float32(_THICK / 255)) * (size * 255 / _EDGE) + 128
        light = on_skin(blurred(lit(normals[0], normals[1], -normals[2]), 0.015 * size))
        # A face is a little darker than the hands, which must stand out in front of it.
        pixels = cv2.multiply(cv2.cvtColor(colours, cv2.COLOR_RGBA2RGB), light, scale=0.94 / 200)
        return Layer(window, cv2.merge([pixels, cv2.convertScaleAbs(np.maximum(depth, 0))]), _EDGE)

    def _painted(self, level: int, eyes: int | None, mouth: int) -> UInt8Array:
        """(n, 2 n, 4): colours, and how far hair stands out. eyes: 0 to 3, None for no face."""
        if level:
            return np.asarray(cv2.pyrDown(self._surface(level - 1, eyes, mouth)))
        v = np.linspace(-_REACH, _REACH, _ROWS, dtype=np.float32)[:, None]
        longitude = np.tile(np.linspace(-np.pi, np.pi, 2 * _ROWS, dtype=np.float32), (_ROWS, 1))
        if eyes is None:
            return _scalp(longitude, v)
        surface, front = self._surface(0, None, 0).copy(), np.s_[_ROWS // 3 :, 2 * _ROWS // 3 : -2 * _ROWS // 3]
        colours = surface[front].astype(np.float32)
        _paint_face(colours, longitude[front], v[front[0]], eyes / 3, mouth / 12)
        surface[front] = cv2.convertScaleAbs(colours)
        return surface


def _cast(x: Float32Array, y: Float32Array, forms: Iterable[_Form], axes: np.ndarray) -> tuple[Float32Array, ...]:
    """Cast rays through x (1, w) and y (h, 1) at a head with these axes (3, 3).

    Returns the distance (h, w) inside its outline, the depth (h, w) of its surface, and the normals (3, h, w) there.
    """
    rim, sums = np.full((y.size, x.size), -1, np.float32), np.zeros((5, y.size, x.size), np.float32)
    for centre, radii, slope in forms:
        to_sphere = np.array([[1, 0, 0], [0, 1, 0], [0, -slope, 1]]) @ axes / np.array(radii)[:, None]
        middle, room, form = (centre @ axes).tolist(), 1.1 * max(radii) + 0.3, to_sphere.T @ to_sphere
        columns, rows = (
            slice(*each.ravel().searchsorted([at - room, at + room])) for each, at in ((x, middle[0]), (y, middle[1]))
        )
        across, down = x[:, columns] - middle[0], y[rows] - middle[1]
        # The outline of an ellipsoid is the ellipse of the Schur complement of its quadratic form.
        outline, (a, b, c) = (form[:2, :2] - np.outer(form[2, :2], form[2, :2]) / form[2, 2]).tolist(), form[2].tolist()
        one, two = (p * across + q * down for p, q in outline)
        length = np.sqrt((across * one + down * two).clip(0)) + 1e-6
        inside, chord = (1 - length) * length / (cv2.magnitude(one, two) + 1e-6), np.sqrt((1 - length**2).clip(0) / c)
        z = middle[2] - a / c * across - b / c * down - chord
        normals = np.array([one - a * chord, two - b * chord, -c * chord])
        weights = np.exp(((8 * inside.clip(max=0) - z) / _SEAM).clip(-60))
        sums[:3, rows, columns] += normals * (weights / np.sqrt((normals**2).sum(0)))
        sums[3:, rows, columns] += weights * z, weights
        np.maximum(rim[rows, columns], inside, out=rim[rows, columns])
    sums /= sums[4] + np.float32(1e-30)
    return rim, sums[3], sums[:3]


def _scalp(longitude: Float32Array, v: Float32Array) -> UInt8Array:
    """Skin, hair and ears, at angles (n, 2 n) from the nose and heights (n, 1) below the eyes."""
    noise, around = np.random.default_rng(0).standard_normal(longitude.shape, np.float32), np.abs(longitude)
    locks = 8 * cv2.GaussianBlur(noise, (0, 0), 1.2, sigmaY=9) + 14 * cv2.GaussianBlur(noise, (0, 0), 5, sigmaY=14)
    swept = cv2.warpAffine(locks, np.array([[1, 0.9, 0], [0, 1, 0]]), locks.shape[::-1], borderMode=cv2.BORDER_WRAP)
    # The hairline runs over the temple, around the ear, and down to the nape.
    line = np.interp(around, (0, 0.7, 1.1, 1.33, 1.5, 1.8, 2.3), (-0.68, -0.6, -0.2, 0.16, -0.1, -0.05, 0.8))
    depth = (line + 0.1 * np.sin(2 * longitude) * (around < 1.57) - v + 0.02 * swept).astype(np.float32)
    hair, colours = (14 * depth).clip(0, 1), np.empty((*longitude.shape, 4), np.float32)
    colours[:] = (*SKIN, 0)
    _paint(colours, 1 + 7 * depth, _SHADE, 0.5)
    _paint(colours, hair, HAIR)
    _paint(colours, 2 * _oval(around - 1.58, v - 0.17, 0.11, 0.19), _SHADE)
    sheen = np.exp(-(((v + 0.9) / 0.25) ** 2))
    colours *= (1 + hair * (0.15 * swept + 0.25 * sheen) + 0.04 * blurred(noise, 1.0))[..., None]
    colours[..., 3] = 255 * (3 * depth).clip(0, 1)
    return np.asarray(cv2.convertScaleAbs(colours))


def _paint_face(colours: Float32Array, signed: Float32Array, v: Float32Array, eyes: float, mouth: float) -> None:
    """Paint a face at coordinates from its middle, sideways and down. eyes, mouth: how far they are open, 0 to 1."""
    u, lips = np.abs(signed), 0.7 + 0.11 * mouth - 0.65 * (1 - mouth) * signed**2  # a shout is no grin
    eye, arch = u - 0.37, v - 0.04 + 0.05 * eyes - (2.4 * eyes - 1.4) * (u - 0.37) ** 2 - 0.05 * (u - 0.37)
    lids = _oval(eye, arch, 0.16, 0.008 + 0.055 * eyes)
    _paint(colours, 1.6 * _oval(u - 0.33, v + 0.06, 0.3, 0.22), _SHADE, 0.65)
    _paint(colours, _oval(u - 0.55, v - 0.38, 0.32, 0.28), _LIPS, 0.35)
    _paint(colours, 1.5 * _oval(u, v - 0.49, 0.2, 0.07), _SHADE, 0.6)
    _paint(colours, 1.5 * _oval(u, v - lips - 0.16 - 0.17 * mouth, 0.24, 0.08), _SHADE, 0.5)
    _paint(colours, 2 * _oval(u - 0.075, v - 0.45, 0.05, 0.025), _MOUTH, 0.7)
    _paint(colours, 5 * _oval(eye, arch + 0.02, 0.19, 0.024 + 0.05 * eyes), HAIR, 0.85)
    _paint(colours, 6 * lids, _WHITE, 0.7 * eyes)
    _paint(colours, 8 * np.minimum(lids, _oval(eye, v + 0.02, 0.085, 0.085)), _EYE)
    _paint(colours, 2 * np.minimum(lids, _oval(abs(signed + 0.025) - 0.37, v + 0.04, 0.02, 0.02)), _WHITE, 0.8 * eyes)
    _paint(colours, 2.5 * _oval(u - 0.4, v + 0.25 - 0.8 * (u - 0.34) ** 2, 0.26, 0.046), HAIR, 0.8)
    _paint(colours, 4 * _oval(u, v - lips - 0.01, 0.3, 0.09 + 0.15 * mouth), _LIPS, 0.8)
    _paint(colours, 4 * (gap := _oval(u, v - lips, 0.32 - 0.07 * mouth, 0.016 + 0.17 * mouth)), _MOUTH, 0.85)
    teeth = np.minimum(6 * gap - 0.8, 50 * (lips + 0.02 - 0.11 * mouth - v))
    _paint(colours, teeth, _WHITE, min(0.85, 5 * mouth))


def _oval(x: np.ndarray, y: np.ndarray, width: float, height: float) -> Float32Array:
    """1 at the origin, falling to 0 on an ellipse."""
    return np.asarray(1 - np.hypot(x / width, y / height), np.float32)


def _paint(colours: Float32Array, share: Float32Array, colour: Colour, opacity: float = 1.0) -> None:
    box = imaging.box_of(share > 0)
    inside = colours[box][..., : len(colour)]
    inside += opacity * share[box].clip(0, 1)[..., None] * (np.array(colour, np.float32) - inside)
