"""Nothing under the cover changes at once, unless it moves. Any other wide change becomes a short dissolve.

So a figure that appears, vanishes, or changes its shape, colour or depth needs no rule of its own.
"""

from collections.abc import Iterator, Sequence
from functools import reduce
from typing import NamedTuple

import cv2
import numpy as np

from .. import imaging
from .._core.types import Float32Array, Mask, Silhouette, UInt8Array
from ..scene.keypoints import ELBOW, HANDS, VISIBLE, size_of_hand, with_sides_of
from ..scene.motion import on_grid, warped
from .heads import TALL
from .layers import Stroke, Window

_SECONDS = 0.24  # of a dissolve
_STRIDE = 0.05  # motion that ends it early, relative to the short side
_LEVEL = 16  # difference from which a cell has changed
_WIDTH, _WIDEST = 0.3, 0.09  # of a wide change: relative to the root of a figure's area, and at most to the short side
_DENSE, _SPARSE = 0.7, 0.2  # changed shares of a square of that width that start a dissolve, and to which it spreads
_FAST = 0.4  # motion per frame that can explain such a change, in its widths
_RELIT = 0.15  # share of a frame that changes in plain view, from which the light has changed
_SIDE = 180  # the largest short side at which changes are judged


class _Frame(NamedTuple):
    """A picture (H, W, 3) as it is shown, and maps (h, w, ...) of it.

    Attributes:
        hidden: 255 under the cover.
        drawn: The picture before the dissolve.
        rest: The share of a dissolve that is still to come.
        speeds: See `_speeds`.
    """

    time: float
    people: Sequence[Silhouette]
    shown: UInt8Array
    hidden: UInt8Array
    drawn: UInt8Array
    rest: Float32Array
    speeds: Float32Array


class Dissolve:
    """Calms the pictures of one video. Call it once per frame."""

    def __init__(self) -> None:
        self._last: _Frame | None = None

    def __call__(
        self, picture: UInt8Array, people: Sequence[Silhouette], hidden: Mask, flow: Float32Array | None, time: float
    ) -> None:
        """Mix the last picture into this one (H, W, 3) where it has jumped. For the other arguments, see `Focus`."""
        shape = tuple(max(1, round(each * min(1, _SIDE / min(hidden.shape)))) for each in hidden.shape)
        covered, drawn = (imaging.resize_image(each, shape).copy() for each in (hidden * np.uint8(255), picture))
        now, last = _Frame(time, people, picture, covered, drawn, *np.zeros((2, *shape), np.float32)), self._last
        if last is not None and flow is not None and 0 < time - last.time < _SECONDS and hidden.any():
            now = _mixed(now, last, on_grid(flow, shape))
        self._last = now._replace(shown=picture.copy())


def _mixed(now: _Frame, last: _Frame, flow: Float32Array) -> _Frame:
    """Start and continue dissolves in the picture of a frame. flow: (h, w, 2), to the last one."""
    # Beside whatever moves, flow drags the background along.
    changed = _differs(now.drawn, warped(last.drawn, flow)) & _differs(now.drawn, last.drawn)
    if (changed & (cv2.max(now.hidden, last.hidden) == 0)).mean() > _RELIT:  # the old light would linger as a halo
        return now
    # What was visible a frame ago may be somebody who was missed.
    is_free = ~imaging.dilate(cv2.min(now.hidden, warped(last.hidden, flow)) < 255, 1.5)
    now, size = now._replace(speeds=(speeds := _speeds(now, last, flow))), now.shown.shape
    before = np.maximum(warped(last.rest, flow), _jumps(now, last, changed & is_free, speeds))
    rest = (before - np.float32((now.time - last.time) / _SECONDS) - speeds / (_STRIDE * min(speeds.shape))).clip(0)
    if not (rest := rest * (is_free := is_free & ~_details(now, last))).any():
        return now
    shares = cv2.blur(rest / (before + np.float32(1e-6)), (3, 3)) * is_free  # with these, the fade is linear
    box = imaging.box_of((shares := imaging.resize_map(shares, size)) > 0, size[0] // 20)
    if not shares[box].size:  # the picture is smaller than the grid
        return now
    earlier = cv2.remap(
        last.shown[box],
        on_grid(flow, size)[box],
        None,
        cv2.INTER_LINEAR | cv2.WARP_RELATIVE_MAP,
        None,
        cv2.BORDER_REPLICATE,
    )
    cv2.blendLinear(earlier, now.shown[box], shares[box], 1 - shares[box], now.shown[box])
    return now._replace(rest=rest)


def _jumps(now: _Frame, last: _Frame, is_changed: Mask, speeds: Float32Array) -> Mask:
    """The cells (h, w) that belong to wide changes which no motion explains."""
    changed, jumps, grid = is_changed * np.uint8(255), np.zeros_like(is_changed), is_changed.shape
    widest, places = _WIDEST * min(grid), (_place(each, grid) for each in (*now.people, *last.people))
    for box, width in [*(each for each in places if each[1] < widest), (np.array([0, 0, *grid[::-1]]), widest)]:
        side = max(3, round(width) | 1)
        shares = cv2.blur(changed[around := _around(box, side)], (side, side))
        if (is_dense := shares > 255 * _DENSE).any():
            pieces = imaging.components((shares > 255 * _SPARSE) & (speeds[around] < _FAST * side))
            jumps[around] |= np.isin(pieces, np.setdiff1d(pieces[is_dense], 0))
    return jumps


def _place(person: Silhouette, shape: tuple[int, ...]) -> tuple[np.ndarray, float]:
    """The box (4,) of somebody in a map of this shape, and the width from which a change in it is wide."""
    scale = shape[0] / person.grid[0]
    return np.multiply(person.box, scale), min(_WIDTH * scale * float(person.shares.sum()) ** 0.5, _WIDEST * min(shape))


def _around(box: np.ndarray, room: int) -> tuple[slice, slice]:
    """The rows and columns of a box (4,) with a margin."""
    left, top, right, bottom = (box + np.array([-1, -1, 1, 1]) * room).clip(0).astype(int).tolist()
    return np.s_[top : bottom + 1, left : right + 1]


def _differs(picture: UInt8Array, other: UInt8Array) -> Mask:
    return np.asarray(reduce(cv2.max, cv2.split(cv2.absdiff(picture, other))) > _LEVEL)


def _pairs(people: Sequence[Silhouette], earlier: Sequence[Silhouette]) -> Iterator[tuple[Silhouette, Silhouette]]:
    before = {each.number: each for each in earlier}
    return ((each, before[each.number]) for each in people if each.number in before)


def _speeds(now: _Frame, last: _Frame, flow: Float32Array) -> Float32Array:
    """(h, w), the fastest motion of flow, figures and landmarks. Flow alone misses what is small or fast."""
    speeds, present = np.zeros(flow.shape[:2], np.float32), {each.number for each in now.people}
    for person in (each for each in last.people if each.number not in present and _is_at_edge(each)):
        box, width = _place(person, speeds.shape)  # whoever was leaving has gone on, and does not fade on the spot
        speeds[_around(box, round(width))] = last.speeds[_around(box, 0)].max(initial=0)
    for person, before in _pairs(now.people, last.people):
        (box, width), (earlier, _) = _place(person, speeds.shape), _place(before, speeds.shape)
        # Opposite sides of a box move together, unless it only grows or shrinks.
        shift = np.hypot(*np.median([*(box - earlier).reshape(2, 2), (0, 0)], 0))
        steps, scale = [(box, shift), (earlier, shift)], len(speeds) / person.grid[0]
        if person.head is not None and before.head is not None:
            head = np.tile(person.head[:2], 2) + TALL * person.head[2] * np.array([-1, -1, 1, 1])
            steps.append((scale * head, scale * np.hypot(*(person.head - before.head)[:2])))
        if person.keypoints is not None and before.keypoints is not None:
            pairs = np.stack([person.keypoints, with_sides_of(before.keypoints, person.keypoints)], 1)
            ends = pairs[pairs[..., 2].min(1) >= VISIBLE, :, :2] * scale
            steps += zip(np.sort(ends, 1).reshape(-1, 4), np.hypot(*(ends[:, 0] - ends[:, 1]).T), strict=True)
        for place, step in (each for each in steps if each[1] >= 1):
            near = speeds[_around(place, round(width))]
            np.maximum(near, np.float32(step), out=near)
    return np.asarray(cv2.max(speeds, cv2.magnitude(*cv2.split(flow))), np.float32)


def _is_at_edge(person: Silhouette) -> bool:
    return bool(min(*person.box[:2], *np.subtract(person.grid[::-1], person.box[2:])) <= 0)


def _details(now: _Frame, last: _Frame) -> Mask:
    """(h, w), the heads and hands of those who have landmarks in both frames. A dissolve would show them twice."""
    mask = np.zeros_like(now.hidden)
    for one, two in _pairs(now.people, last.people):
        window = Window(0, len(mask) / one.grid[0], (mask.shape[0], mask.shape[1]))
        if one.head is not None and two.head is not None:
            radii = [TALL * float(each[2]) for each in (one.head, two.head)]
            window.paint(mask, [Stroke([complex(*one.head[:2]), complex(*two.head[:2])], radii)])
        if one.keypoints is not None and two.keypoints is not None:
            window.paint(mask, [*_hands(one.keypoints), *_hands(two.keypoints)])
    return mask > 0


def _hands(keypoints: Float32Array) -> Iterator[Stroke]:
    """Yield strokes around the hands that have fingers, and around their forearms."""
    for side, group in enumerate(HANDS):
        if (hand := keypoints[group])[0, 2] >= VISIBLE:
            elbow = keypoints[ELBOW + side]
            ends = [complex(*each[:2]) for each in (elbow if elbow.any() else hand[0], hand[0], hand[9])]
            yield Stroke(ends, [size_of_hand(hand) * each for each in (0.6, 0.6, 1.1)])
