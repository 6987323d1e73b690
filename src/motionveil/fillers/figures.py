"""Draws people as figures from their joints, and everything else that is hidden from a map of parts."""

from collections.abc import Callable
from functools import reduce
from typing import NamedTuple, Self

import numpy as np
import numpy.typing as npt

from .. import ops
from .._core.types import Float32Array, Part, UInt8Array
from ..people.body import EARS, JOINTS, body_model, torso_of

# Muted colours, because networks classify bright ones as drawings. Skin and hair are the same for all figures.
SKIN, HAIR = (196, 150, 122), (56, 42, 35)
_THING = (112, 116, 122)  # hidden objects
_SHIRTS = ((118, 54, 50), (196, 192, 184), (56, 78, 120), (82, 102, 74), (160, 126, 74), (134, 98, 128), (62, 64, 70))
_TROUSERS = ((46, 50, 66), (62, 76, 106), (64, 60, 55), (98, 90, 78))
_SHOES = (44, 42, 42)
SETS = 8  # number of outfits; reused in larger groups

# Lengths are relative to a torso, unless noted otherwise.
_NOSE, _EYES = 0, (2, 5)  # joint indices
_HEAD, _TALL = 0.165, 1.28  # half the width of a head, and its height relative to its width
_ABOVE = 0.42  # half the width of a head relative to its height above the shoulders
_AHEAD = 0.12  # distance from the ears to the middle of a head, relative to half its width
_HAIRLINE = 0.5  # height above the middle of a head at which hair begins, relative to half its height
_IN_FRONT = 0.4  # how far in front of the head a limb must be to occlude it
_TRUNK, _FACE, _HAIR = 253, 254, 255  # labels of bodies that consist of several pieces; limbs are numbered from 1

_SHADE, _LEVEL = 0.5, 0.62  # contrast of light and shadow, and the light on a flat surface
_STEEP = 0.75  # vertical component of surface normals; lower values exaggerate the relief
_LIGHT = (-0.295, -0.738, 0.59)  # direction of the light: from above, and a little from the left
_SOFT = 0.7  # smoothing of outlines, in pixels
_ROOM = 4  # pixels around a figure, for that smoothing

# Regions without a figure are drawn only if they contain one of these parts; in frames without figures, also a hand.
_DISTINCTIVE = (Part.HAIR, Part.FACE, Part.OTHER)
_MIN_REGION = 0.004  # minimum area of such a region, relative to the picture
_MIN_TOTAL = 0.002  # minimum total area


def wardrobe(generator: np.random.Generator, *, same: bool = False) -> UInt8Array:
    """Colours (`SETS`, 11, 3) uint8 RGB: for each set, by `Part`, and then of shoes. same: all sets are equal."""
    colours = np.zeros((SETS, len(Part) + 1, 3), np.uint8)
    colours[:, Part.HAIR] = HAIR
    colours[:, [Part.FACE, Part.HAND, Part.ARM]] = SKIN
    shirts, trousers = generator.permutation(_SHIRTS), generator.permutation(_TROUSERS)
    chosen = np.arange(SETS) * (not same)
    colours[:, Part.TORSO], colours[:, Part.LEG] = shirts[chosen % len(_SHIRTS)], trousers[chosen % len(_TROUSERS)]
    colours[:, [Part.OTHER, Part.OBJECT]], colours[:, -1] = _THING, _SHOES
    return colours


class Figure(NamedTuple):
    """A drawn figure."""

    box: tuple[slice, slice]  # its rows and columns in the picture
    colours: UInt8Array  # (h, w, 3) RGB
    opacity: Float32Array  # (h, w) in [0, 1]


def draw_figure(
    joints: Float32Array, colours: UInt8Array, size: tuple[int, int], is_hidden: Callable[[Float32Array], bool]
) -> Figure | None:
    """Draw one person; None if none of their limbs is hidden.

    Proportions and haircut are the same for all figures.

    Args:
        joints: See `Person.joints`, in pixels of the picture.
        colours: One set of `wardrobe`.
        size: (height, width) of the picture.
        is_hidden: Whether a point (x, y) is hidden. Limbs are drawn if their middle is.
    """
    torso, limbs = torso_of(joints), body_model()
    head, depths, outlines = _Head.of(joints, torso), limbs.depths(joints), limbs.outlines(joints)
    has_head, middles = is_hidden(head.middle), limbs.ends.mean(1) @ joints[:JOINTS, :2]
    order = [index for index in np.argsort(-depths[:-1], kind="stable").tolist() if is_hidden(middles[index])]
    if not order and not has_head:
        return None
    corners = head.middle + 1.5 * head.radius * np.array([[-1], [1]])
    reach = np.concatenate([outlines[order].reshape(-1, 2), corners[: 2 * has_head]])
    first = np.floor(reach.min(0) - _ROOM).clip(0).astype(int)
    last = np.minimum(np.ceil(reach.max(0) + _ROOM).astype(int), size[::-1])
    if (first >= last).any():
        return None
    what, table = np.zeros((last[1] - first[1], last[0] - first[0]), np.uint8), np.zeros((256, 3), np.uint8)
    table[_TRUNK], table[_FACE], table[_HAIR] = colours[[Part.TORSO, Part.FACE, Part.HAIR]]
    table[1 : len(depths) + 1] = colours[limbs.colours]
    is_trunk = (limbs.colours == Part.TORSO) & (limbs.joints == 0)
    labels, polygons = np.where(is_trunk, _TRUNK, np.arange(len(depths)) + 1)[order], outlines[order] - first
    behind = depths[order] >= head.depth - _IN_FRONT
    ops.draw_polygons(what, polygons[behind], labels[behind])
    if has_head:
        head.draw(what, first)
    ops.draw_polygons(what, polygons[~behind], labels[~behind])
    box = slice(int(first[1]), int(last[1])), slice(int(first[0]), int(last[0]))
    return Figure(box, *_shaded(what, table, softness=max(0.8, 0.02 * torso)))


class _Head(NamedTuple):
    """The position and orientation of a head."""

    middle: Float32Array  # (x, y)
    radius: float  # half its width
    up: Float32Array  # direction of its crown, (x, y)
    face: tuple[float, float, float]  # direction of its face: components to the right, to the crown, to the camera
    depth: float  # in torso lengths; smaller is nearer

    @classmethod
    def of(cls, joints: Float32Array, torso: float) -> Self:
        """The head of a person with these joints."""
        ears, neck, pelvis = (joints[list(pair), :2].mean(0) for pair in (EARS, (11, 12), (23, 24)))
        up = _unit(_unit(ears - neck) + 0.6 * _unit(neck - pelvis))
        right = np.array([-up[1], up[0]], np.float32)
        # In close-ups, heads appear larger relative to the torso.
        radius = float(np.clip(_ABOVE * np.linalg.norm(ears - neck), _HEAD * torso, 2 * _HEAD * torso))
        nose = (joints[_NOSE, :2] - ears) / radius
        turned, nods = float((nose @ right).clip(-1, 1)), float((0.35 * (nose @ up) + 0.12).clip(-0.35, 0.35))
        # From the front, the left eye and ear are on the right.
        sides = sum(joints[left, :2] - joints[other, :2] for left, other in (_EYES, EARS))
        towards = float(np.sqrt(max(0.0, 1 - turned**2 - nods**2))) * (1 if sides @ right > 0 else -1)
        depth = float(joints[[_NOSE, *EARS], 2].min()) / torso
        return cls(ears + _AHEAD * radius * up, radius, up, (turned, nods, towards), depth)

    def draw(self, what: UInt8Array, first: npt.NDArray[np.int_]) -> None:
        """Draw hair and face into a map of labels, in place. first: (column, row) of its corner in the picture."""
        x, y = self.middle - first
        reach = 1.5 * self.radius + 1
        rows, columns = (slice(max(0, int(at - reach)), max(0, int(at + reach) + 1)) for at in (y, x))
        patch = what[rows, columns]
        down, across = np.indices(patch.shape, np.float32)
        across, down = (across + columns.start - x) / self.radius, (down + rows.start - y) / self.radius
        right = -self.up[1] * across + self.up[0] * down
        high = (self.up[0] * across + self.up[1] * down) / _TALL
        right = right * (1 + 0.22 * (-high).clip(0, 1))  # a chin is narrower
        towards = 1 - right**2 - high**2
        in_front = right * self.face[0] + high * self.face[1] + np.sqrt(towards.clip(0)) * self.face[2]
        # Seen from the front, a face reaches to the outline.
        is_face = (in_front > 0.15 - 0.2 * max(0.0, self.face[2])) & (high < _HAIRLINE + 0.1 * in_front)
        patch[towards >= 0] = np.where(is_face, _FACE, _HAIR)[towards >= 0]


def _unit(vector: Float32Array) -> Float32Array:
    return vector / max(1e-6, float(np.linalg.norm(vector)))


def draw_others(what: UInt8Array, drawn: Float32Array, colours: UInt8Array, size: tuple[int, int]) -> Figure | None:
    """Draw hidden regions without a figure: objects, and people whose joints are unknown. None if there are none.

    Args:
        what: (h, w), see `Clip.what`.
        drawn: Where figures are, with a margin, in [0, 1]; any size.
        colours: One set of `wardrobe`.
        size: (height, width) of the picture.
    """
    objects = what == Part.OBJECT
    what = np.where(objects | (what == Part.SIGN), Part.NOTHING, what)  # signs are inpainted
    own = np.where((what == Part.OTHER) | (ops.resize_map(drawn, what.shape) < 0.5), what, 0).astype(np.uint8)
    if np.count_nonzero(own) < _MIN_REGION * own.size and not objects.any():
        return None
    # A torso or a leg alone is usually a false detection, unless the rest is outside the frame.
    numbers = ops.pieces(own > 0)[1]
    distinctive = np.isin(own, _DISTINCTIVE if drawn.any() else (*_DISTINCTIVE, Part.HAND))
    distinctive[[0, -1]], distinctive[:, [0, -1]] = True, True
    # So are small regions.
    large = np.flatnonzero(np.bincount(numbers.ravel()) >= _MIN_REGION * own.size)
    own[~np.isin(numbers, np.intersect1d(numbers[distinctive], large))] = 0
    own[objects] = Part.OBJECT
    if (own > 0).mean() < _MIN_TOTAL and not objects.any():
        return None
    present = np.flatnonzero(np.bincount(own.ravel())[1:]) + 1
    parts = {part: ops.resize_map(ops.smooth((own == part).astype(np.float32), 1.0), size) for part in present.tolist()}
    inside = reduce(np.add, parts.values()) >= 0.5
    if not inside.any():
        return None
    box = ops.box_of(inside, _ROOM)
    shown = ops.strongest({part: values[box] for part, values in parts.items()}) * inside[box]
    table = np.zeros((256, 3), np.uint8)
    table[: len(colours)] = colours
    return Figure(box, *_shaded(shown, table, softness=1.5))


def _shaded(what: UInt8Array, table: UInt8Array, *, softness: float) -> tuple[UInt8Array, Float32Array]:
    """Shade bodies as soft surfaces lit from above. Returns colours (h, w, 3) and opacity (h, w).

    The height of each body is the square root of the distance to its border (similar to Johnston, *Lumo*, NPAR 2002),
    so that an arm in front of a chest stands out.

    Args:
        what: Labels of bodies, (h, w); 0 for none.
        table: Colours of the labels, (256, 3).
        softness: Smoothing of the relief, in pixels.
    """
    bodies = np.minimum(what, _FACE)  # hair and face are one body
    inner = what > 0
    across, down = bodies[:, 1:] == bodies[:, :-1], bodies[1:] == bodies[:-1]
    inner[:, 1:] &= across
    inner[:, :-1] &= across
    inner[1:] &= down
    inner[:-1] &= down
    height = ops.smooth(np.sqrt(ops.depth(inner)), softness)
    x, y = np.zeros_like(height), np.zeros_like(height)
    x[:, 1:-1], y[1:-1] = (height[:, 2:] - height[:, :-2]) / 2, (height[2:] - height[:-2]) / 2
    light = (_STEEP * _LIGHT[2] - x * _LIGHT[0] - y * _LIGHT[1]) / np.sqrt(x**2 + y**2 + np.float32(_STEEP**2))
    weight = (what > 0).astype(np.float32)
    bright = (1 + _SHADE * (light - _LEVEL)) * weight
    coverage = ops.smooth(weight, _SOFT)
    shades = ops.smooth(ops.scale_image(ops.paint(what, table), ops.as_float32(bright)), _SOFT)
    colours = ops.scale_image(shades, np.reciprocal(coverage.clip(0.02)))
    return colours, (1.6 * (coverage - 0.5) + 0.5).clip(0, 1)
