"""Finds the black bars of a video. They are left out of the analysis, so every frame must show nothing in them."""

from __future__ import annotations

from collections.abc import Iterable

import cv2
import numpy as np

from .. import imaging
from .._core.types import Inset, Mask, Picture

_BLACK, _RINGING, _BLOCK = 4, 14, 8  # the highest mean level along a bar, and that of so many cells in a row
_EDGE, _STRAIGHT = 2, 0.6  # cells within which a picture begins along at least this share of its side
_THINNEST, _SMALLEST = 3, 32  # in cells: a bar that matters, and a picture


def inset_of(frames: Iterable[Picture], grid: tuple[int, int]) -> Inset | None:
    """Where the picture is in frames (H, W, 3) uint8 RGB; None, as soon as it is clear, if they have no bars."""
    is_lit, used = np.zeros(grid, bool), [np.zeros(each, bool) for each in grid]
    for frame in frames:
        grey = imaging.resize_grey(frame, grid)
        is_lit |= grey > _BLACK
        for own, lines in zip(used, (grey, grey.T), strict=True):
            own |= (lines.mean(1) > _BLACK) | (cv2.blur(lines, (_BLOCK, 1)).max(1) > _RINGING)
        if all(each[:_THINNEST].any() and each[-_THINNEST:].any() for each in used):
            return None
    if min(each.sum() for each in used) < _SMALLEST:
        return None
    rows, columns = (slice(each.argmax(), len(each) - each[::-1].argmax()) for each in used)
    (top, bottom), (left, right) = _between_bars(is_lit[:, columns], rows), _between_bars(is_lit[rows].T, columns)
    return None if (bottom - top, right - left) == grid else Inset(left, top, right, bottom, *grid)


def _between_bars(is_lit: Mask, used: slice) -> tuple[int, int]:
    """The range of the used rows of a mask (h, w). Only a straight edge ends it, as a lit stage has no bars."""
    shares = is_lit[used].mean(1)
    first, last = (
        int(height) if height >= _THINNEST and side[:_EDGE].max() > _STRAIGHT else 0
        for height, side in ((used.start, shares), (len(is_lit) - used.stop, shares[::-1]))
    )
    return first, len(is_lit) - last
