"""Regions of interest: where people may be, so that a network can skip the rest of a frame."""

from collections.abc import Iterable

import numpy as np

from .. import ops
from .._core.types import Float32Array

_WORTHWHILE = 0.75  # fraction of a frame from which processing all of it is as fast


def pooled(mask: ops.Mask, shape: tuple[int, int]) -> ops.Mask:
    """Resize a mask (h, w) to another grid, without losing any of its cells."""
    for axis, length in enumerate(shape):
        mask = np.logical_or.reduceat(mask, np.arange(length) * mask.shape[axis] // length, axis)
    return mask


def mask_of(boxes: Iterable[Float32Array], size: tuple[int, int], shape: tuple[int, int]) -> ops.Mask:
    """Draw boxes (x0, y0, x1, y1), in pixels of a frame of `size`, into a mask of `shape`."""
    mask, scale = np.zeros(shape, bool), np.tile(np.divide(shape, size)[::-1], 2)
    for box in boxes:
        left, top, right, bottom = (box[:4] * scale).clip(0).astype(int)
        mask[top : bottom + 1, left : right + 1] = True
    return mask


def windows(mask: ops.Mask) -> list[tuple[int, int, int, int]]:
    """Disjoint rectangles (top, bottom, left, right) that contain a mask (h, w), with one cell of context."""
    mask = ops.dilate_mask(mask, 1)
    while True:
        count, numbers = ops.pieces(mask)
        boxes = [ops.box_of(numbers == number) for number in range(1, count + 1)]
        if all(mask[box].all() for box in boxes):
            break
        for box in boxes:
            mask[box] = True
    if mask.mean() >= _WORTHWHILE:
        return [(0, mask.shape[0], 0, mask.shape[1])]
    return [(rows.start, rows.stop, columns.start, columns.stop) for rows, columns in boxes]
