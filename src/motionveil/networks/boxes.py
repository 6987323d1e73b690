"""Arithmetic on boxes: x0, y0, x1, y1, and any further columns."""

import numpy as np

from .._core.types import Float32Array


def box_iou(box: Float32Array, boxes: Float32Array) -> Float32Array:
    """Intersection over union of a box (4,) with each of (n, 4)."""
    shared = (np.minimum(box[2:4], boxes[:, 2:4]) - np.maximum(box[:2], boxes[:, :2])).clip(0).prod(1)
    areas = (boxes[:, 2:4] - boxes[:, :2]).prod(1), (box[2:4] - box[:2]).prod()
    return np.asarray(shared / (areas[0] + areas[1] - shared).clip(1e-6), np.float32)


def non_maximum_suppression(boxes: Float32Array, same: float) -> Float32Array:
    """Drop boxes whose IoU with a higher-scoring box is at least `same`.

    boxes: (n, 5 or more), with the score in column 4. Returns the remaining boxes, by descending score.
    """
    kept: list[int] = []
    for index in np.argsort(-boxes[:, 4], kind="stable"):
        if not kept or box_iou(boxes[index], boxes[kept]).max() < same:
            kept.append(int(index))
    return boxes[kept].astype(np.float32).reshape(-1, boxes.shape[1])
