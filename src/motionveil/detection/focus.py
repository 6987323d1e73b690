"""Regions of interest: where people may be, so that a network can skip the rest of a frame."""

from collections.abc import Iterable, Iterator

import numpy as np

from .. import ops
from .._core.types import Float32Array

_WORTHWHILE = 0.75  # fraction of a frame from which processing all of it is as fast
# Sides of windows in cells, from the size of the encoder's training crops. They are few, as each size is compiled.
_SIDES = (7, 10, 14, 20, 28, 40)
_MAX_CELLS = 560  # of a tile; the memory that a network needs grows with its input

Window = tuple[int, int, int, int]  # top, bottom, left and right, in cells


def pooled(mask: ops.Mask, shape: tuple[int, int]) -> ops.Mask:
    """Resize a mask (h, w) to another grid, without losing any of its cells."""
    for axis, length in enumerate(shape):
        if length != mask.shape[axis]:
            mask = np.logical_or.reduceat(mask, np.arange(length) * mask.shape[axis] // length, axis)
    return mask


def mask_of(boxes: Iterable[Float32Array], size: tuple[int, int], shape: tuple[int, int]) -> ops.Mask:
    """Draw boxes (x0, y0, x1, y1), in pixels of a frame of `size`, into a mask of `shape`."""
    mask, scale = np.zeros(shape, bool), np.tile(np.divide(shape, size)[::-1], 2)
    for box in boxes:
        left, top, right, bottom = (box[:4] * scale).clip(0).astype(int)
        mask[top : bottom + 1, left : right + 1] = True
    return mask


def windows(mask: ops.Mask) -> list[Window]:
    """Disjoint rectangles that contain a mask (h, w), with one cell of context."""
    mask = ops.dilate_mask(mask, 1)
    while True:
        count, numbers = ops.pieces(mask)
        tight = (ops.box_of(numbers == number) for number in range(1, count + 1))
        boxes = [(_widened(rows, mask.shape[0]), _widened(columns, mask.shape[1])) for rows, columns in tight]
        if all(mask[box].all() for box in boxes):
            break
        for box in boxes:
            mask[box] = True
    if mask.mean() >= _WORTHWHILE:
        return [(0, mask.shape[0], 0, mask.shape[1])]
    return [(rows.start, rows.stop, columns.start, columns.stop) for rows, columns in boxes]


def _widened(cells: slice, length: int) -> slice:
    """Extend a range to the next of `_SIDES`, within an axis of this length."""
    side = min(side for side in (*_SIDES, length) if side >= cells.stop - cells.start)
    start = min(max(0, (cells.start + cells.stop - side) // 2), length - side)
    return slice(start, start + side)


def tiles(window: Window) -> Iterator[tuple[Window, Window]]:
    """Split a large window. Yields each tile, and the same with one cell of context from its neighbours."""
    pending = [window]
    while pending:
        top, bottom, left, right = tile = pending.pop()
        row, column = (top + bottom) // 2, (left + right) // 2
        if (bottom - top) * (right - left) <= _MAX_CELLS:
            rows = max(top - 1, window[0]), min(bottom + 1, window[1])
            yield tile, (*rows, max(left - 1, window[2]), min(right + 1, window[3]))
        elif bottom - top > right - left:
            pending += [(top, row, left, right), (row, bottom, left, right)]
        else:
            pending += [(top, bottom, left, column), (top, bottom, column, right)]


def index_of(window: Window, side: int, origin: Window = (0, 0, 0, 0)) -> tuple[slice, slice, slice]:
    """The index of a window in arrays (T, h, w, ...) that start at `origin`, and have `side` elements per cell."""
    top, bottom, left, right = (side * (edge - origin[axis]) for edge, axis in zip(window, (0, 0, 2, 2), strict=True))
    return np.s_[:, top:bottom, left:right]
