"""Finds the black bars of a video. They are left out of the analysis, so no frame may show anything in them."""

from collections.abc import Iterable
from functools import reduce

import cv2
import numpy as np

from .. import imaging
from .._core.types import Inset, Mask, Picture, UInt8Array

_BLACK, _FLAT = 6, 2  # the highest level in a bar, and the range of its levels; more would show if it were brightened
_RINGING, _BLOCK = 16, 8  # cells of a bar that a codec can disturb, and those over which that averages out
_FAINT = 6, 40  # the highest mean level of such a row, and that of a block
_STRAIGHT = 0.6  # least share of its side along which a picture begins
_THINNEST, _SMALLEST = 3, 32  # in cells: a bar that matters, and a picture


class _Lines:
    """What the rows of a video have shown so far; or its columns."""

    def __init__(self, count: int) -> None:
        self.is_flat, self.is_faint = np.ones(count, bool), np.ones(count, bool)

    def add(self, levels: UInt8Array) -> None:
        """Look at the brightest channel (count, length) of a frame."""
        self.is_flat &= (levels.max(1) <= _BLACK) & (np.ptp(levels, axis=1) <= _FLAT)
        self.is_faint &= (levels.mean(1) <= _FAINT[0]) & (cv2.blur(levels, (_BLOCK, 1)).max(1) <= _FAINT[1])

    @property
    def may_have_bars(self) -> bool:
        return bool(self.is_flat[:_THINNEST].all() or self.is_flat[-_THINNEST:].all())

    def picture(self, is_lit: Mask) -> tuple[int, int]:
        """The range of those between bars, given the cells (count, any) that were ever brighter than ringing."""
        shares = is_lit.mean(1)
        first, last = (_bar(self.is_flat[::way], self.is_faint[::way], shares[::way]) for way in (1, -1))
        return first, len(shares) - last


def inset_of(frames: Iterable[Picture], grid: tuple[int, int]) -> Inset | None:
    """Where the picture is in frames (H, W, 3) uint8 RGB; None, as soon as it is clear, if they have no bars."""
    is_lit, rows, columns = np.zeros(grid, bool), _Lines(grid[0]), _Lines(grid[1])
    for frame in frames:
        levels = reduce(np.maximum, np.moveaxis(imaging.resize_image(frame, grid), 2, 0))
        is_lit |= levels > _FAINT[1]
        rows.add(levels)
        columns.add(levels.T)
        if not (rows.may_have_bars or columns.may_have_bars):
            return None
    if min(np.count_nonzero(~each.is_faint) for each in (rows, columns)) < _SMALLEST:
        return None
    top, bottom = rows.picture(is_lit[:, ~columns.is_faint])
    left, right = columns.picture(is_lit[~rows.is_faint].T)
    return None if (bottom - top, right - left) == grid else Inset(left, top, right, bottom, *grid)


def _bar(is_flat: Mask, is_faint: Mask, shares: np.ndarray) -> int:
    """How many of the first lines are a bar. It ends in a straight edge, unlike the night around a lit stage."""
    flat, faint = int(is_flat.argmin()), int(is_faint.argmin())
    is_bar = flat >= _THINNEST and faint - flat <= _RINGING and shares[faint : faint + 3].max() > _STRAIGHT
    return faint if is_bar else 0
