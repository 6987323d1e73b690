"""Shoes, and trousers with two legs, above all for those of whom only a silhouette is known."""

from collections.abc import Sequence

import cv2
import numpy as np

from .._core.types import UInt8Array
from ..imaging import distance_transform
from ..scene.keypoints import direction
from .cloth import Waist
from .layers import Colour, Stroke, Window, blurred

_BOTH = 0.25, 0.95  # shares of legs in a silhouette between which the parts tell trousers from the top
_SLIGHT = 0.05, 0.12  # shares of either between which it comes to be drawn in full
# Lengths are relative to the root of the area of a silhouette. Limits come in pairs, so that nothing appears at once.
_STANDING = 1.55, 1.8  # height between which somebody ceases to sit or crouch
_CUT = 0.3, 0.8  # length along a side of the frame between which the second leg comes to be taken as beyond it
_BUILD = 0.42  # that root relative to the height of a whole person
_CROTCH, _KNEE = 0.22, 0.8  # depths below the waist
_WIDTHS = 0.3, 0.19  # of a leg there
_SLIMMEST = 0.15  # width down to which legs stay apart below a gap, rather than form a ring
_FOOT = 0.38  # height of the higher ankle
_INSTEP, _STRIDE = 0.16, (0.85, 1.0)  # height of a shoe, and distances from the waist between which it is no knee
_SLANT = 1.05  # factor by which an upright leg is wider than it is thick
_APART = 0.15, 0.35, 0.7, 1.0  # upper arms between two legs, over which they come to be side by side, and then part
_SHADOW = 0.45  # darkness between the legs
_SHOE, _SOLE = 0.2, 0.06  # the radius of a shoe and the height of its sole, in upper arms
_LEATHER, _RUBBER = (66, 52, 46), (214, 210, 202)


def add_trousers(
    colours: UInt8Array, legs: UInt8Array, whole: UInt8Array, waist: Waist, window: Window, clothes: tuple[Colour, ...]
) -> None:
    """Paint a top and trousers into a picture (h, w, 3), given the masks (h, w) of legs and of a whole silhouette."""
    share, sigma = waist.share, 0.05 * _size(whole)
    # A small share of either is mostly an error. It shrinks rather than fades, which would give a third colour.
    lower = float(np.interp(share, (*_SLIGHT, *np.subtract(1, _SLIGHT[::-1])), (0, _SLIGHT[1], 1 - _SLIGHT[1], 1)))
    colours[:] = clothes[lower > 0.5]
    if 0 < lower < 1 and (is_inside := whole > 127).any():
        (x, y), down = window.offsets(0), direction(waist.axis)
        depths = x * np.float32(down.real) + y * np.float32(down.imag)
        shares = (0.5 + (depths - np.float32(np.quantile(depths[is_inside], 1 - lower))) * window.scale).clip(0, 1)
        top, trousers = (np.full_like(colours, each) for each in clothes)
        cv2.blendLinear(trousers, top, shares, 1 - shares, colours)
    if _BOTH[0] < share < _BOTH[1]:  # a leg that is raised or hangs down crosses a straight waist
        shares = blurred(legs, sigma) / (blurred(whole, sigma) + np.float32(1))
        shares = (4 * shares - 2.6).clip(0, 1) * np.float32(np.interp(share, (_BOTH[0], 0.45), (0, 1)))
        cv2.blendLinear(np.full_like(colours, clothes[1]), colours, shares, 1 - shares, colours)


def part_legs(shape: UInt8Array, colours: UInt8Array, waist: Waist, window: Window, width: int) -> None:
    """Cut the gap between two legs out of a mask (h, w), and shade it in a picture (h, w, 3).

    A silhouette often lacks that gap, and would wear a sack. The legs of somebody who stands run along its two sides.
    width: that of the grid.
    """
    is_inside, size = shape > 127, _size(shape)
    certainty = np.interp(is_inside.any(1).sum() / size, _STANDING, (0, 1))
    certainty *= np.interp(direction(waist.axis).imag, (0.8, 0.93), (0, 1))
    certainty *= np.interp(waist.share, (0.15, 0.25, 0.75, 0.85), (0, 1, 1, 0))
    x = window.offsets(0)[0][0]
    certainty *= np.interp(is_inside[:, (x < 1) | (x > width - 2)].any(1).sum() / size, _CUT, (1, 0))
    if not certainty:
        return
    size = max(size, _BUILD * float(np.ptp(np.nonzero(is_inside)[0])))  # half-hidden people have no thinner legs
    rows, columns = np.arange(len(shape))[:, None], np.arange(shape.shape[1])
    depths = (rows - (waist.middle - window.origin).imag * window.scale) / size
    left, right = is_inside.argmax(1)[:, None], len(columns) - 1 - is_inside[:, ::-1].argmax(1)[:, None]
    # Where one foot ends, or a sole is round, the sides close in. The legs must not curl around with them.
    filled = np.flatnonzero(is_inside.any(1))
    ankles = filled[filled >= filled[-1] - _FOOT * size][0]
    left[ankles:], right[ankles:] = left[ankles], right[ankles]
    inwards, half = np.minimum(columns - left, right - columns) / size, (right - left) / 2 / size
    # The gap opens below the crotch, however wide the hips are.
    opening = 0.5 * (depths - _CROTCH) * certainty
    gaps = np.minimum(half - np.interp(depths, (_CROTCH, _KNEE), _WIDTHS), opening) * is_inside.max(1)[:, None]
    widths = np.maximum(half - np.maximum.accumulate(gaps), _SLIMMEST)
    # A thigh that slants is wider along a row than it is thick. Below the feet, the outline must not count.
    outline = (inwards >= 0) & is_inside.max(1)[:, None] | (rows > ankles)
    inwards = np.minimum(inwards, distance_transform(outline).clip(max=size) * (_SLANT / size))
    cv2.min(shape, cv2.convertScaleAbs((0.5 + (widths - inwards) * size / 1.5).clip(0, 1), alpha=255), shape)
    seam = np.exp(-(((inwards - np.minimum(widths, half)) / 0.035) ** 2)) * (20 * opening).clip(0, 1)
    light = 1 - _SHADOW * certainty * seam * np.interp(half, (0.1, 0.15), (0, 1))
    colours[:] = colours * light[..., None]


def add_seam(colours: UInt8Array, legs: Sequence[Sequence[complex]], reach: float, window: Window) -> None:
    """Shade a picture (h, w, 3) between two legs (hip, knee, ankle) that are side by side, or they look like one."""
    (hips, knees, ankles), across = np.mean(legs, 0), np.subtract(legs[0], legs[1]).mean()
    shade = 255 * float(np.interp(abs((across / direction(ankles - hips)).imag) / reach, _APART, (0, 1, 1, 0)))
    seam = window.mask([Stroke([0.65 * hips + 0.35 * knees, knees, ankles], [0.045 * reach] * 3, shade)])
    light = cv2.convertScaleAbs(blurred(seam, 0.05 * reach * window.scale), None, -1.5 * _SHADOW, 255)
    cv2.multiply(colours, cv2.merge([light] * 3), colours, 1 / 255)


def add_shoe(colours: UInt8Array, shape: UInt8Array, leg: Sequence[complex], reach: float, window: Window) -> None:
    """Paint a shoe into a picture (h, w, 3) of a mask (h, w). leg: knee, ankle, heel and toe.

    With a dark upper and a pale sole, steps can be seen on any floor.
    """
    knee, ankle, heel, toe = leg
    along, shin = (toe - heel) / reach, direction(ankle - knee)
    # Seen from the side, a sole runs from heel to toe. Seen from the front, it lies across the shin.
    down = direction(shin + 12j * along * (shin * along.conjugate()).imag)
    shoe = Stroke([heel, toe], [_SHOE * reach] * 2)
    below = window._replace(origin=window.origin + _SOLE * reach * down).view(shape, window)
    sole = cv2.subtract(window.mask([shoe]), below) * np.float32(1 / 255)
    window.paint(colours, [shoe._replace(value=_LEATHER)])
    cv2.blendLinear(np.full_like(colours, _RUBBER), colours, sole, 1 - sole, colours)


def add_shoes_at_ends(
    colours: UInt8Array, shape: UInt8Array, waist: Waist, window: Window, grid: tuple[int, int]
) -> None:
    """Paint shoes into a picture (h, w, 3) where the legs of a mask (h, w) end. Without, they look like stumps.

    Feet are local maxima of the distance from the waist, as in a star skeleton (Fujiyoshi and Lipton, 1998).
    """
    if not (certainty := np.interp(waist.share, (0.2, 0.3), (0, 1))):
        return
    size, down, (x, y) = _size(shape), direction(waist.axis), window.offsets(waist.middle)
    distances = np.hypot(x, y) * np.float32(window.scale / size)
    is_below = (x * down.real + y * down.imag) > 0.3 * np.hypot(x, y)
    x, y = window.offsets(0)
    is_cut = (x < 1) | (y < 1) | (x > grid[1] - 2) | (y > grid[0] - 2)  # such a leg goes on
    side = 2 * round(1.3 * _INSTEP * size) + 1
    ends = cv2.dilate((distances + is_cut) * ((shape > 127) & is_below), np.ones((side, side), np.uint8))
    shoes = (0.5 + (distances - ends + _INSTEP) * size / 1.5).clip(0, 1) * np.interp(ends, _STRIDE, (0, certainty))
    shoes = (shoes * is_below).astype(np.float32)
    below = window._replace(origin=window.origin + _SOLE * 0.4 * size / window.scale * down).view(shape, window)
    for colour, share in ((_LEATHER, shoes), (_RUBBER, shoes * (2 - below * np.float32(3 / 255)).clip(0, 1))):
        cv2.blendLinear(np.full_like(colours, colour), colours, share, 1 - share, colours)


def _size(shape: UInt8Array) -> float:
    return max(1.0, float(np.sqrt(shape.sum() / 255)))
