"""Moves masks from keyframes to the frames between them, by the flow that a scene holds."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

import cv2
import numpy as np

from .._core.types import Float32Array
from ..imaging import Map, sample
from .scene import Box, Detection, intersection, slices, whole

FLOW_STEPS = 16  # per cell of the flow, in which it is stored


def displacements(flows: Sequence[Float32Array] | Float32Array) -> tuple[list[Float32Array], list[Float32Array]]:
    """Chain the flows (h, w, 2) of n frames, each to the one before.

    Returns:
        For all n + 1 frames, the flow to the first of them, and the flow to the last. The second is approximate, as it
        inverts the given flow.
    """
    to_first, to_last = [np.zeros_like(flows[0])], [np.zeros_like(flows[0])]
    for forwards, backwards in zip(flows, flows[::-1], strict=True):
        to_first.append(warped(to_first[-1], forwards) + forwards)
        inverse = -warped(backwards, -backwards)
        to_last.append(warped(to_last[-1], inverse) + inverse)
    return to_first, to_last[::-1]


def source_points(flow: Float32Array, grid: tuple[int, ...]) -> Float32Array:
    """(rows, columns, 2): where a flow (h, w, 2) takes each cell of a grid, as x and y on that grid."""
    rows, columns = grid[:2]
    scaled = flow * np.array([columns / flow.shape[1], rows / flow.shape[0]], np.float32)
    points = cv2.resize(scaled, (columns, rows))
    points[..., 0] += np.arange(columns, dtype=np.float32)
    points[..., 1] += np.arange(rows, dtype=np.float32)[:, None]
    return points


def warped(values: Map, flow: Float32Array, *, nearest: bool = False) -> Map:
    """Move a map (h, w, ...) of the frame that a flow points to into the frame that it starts from."""
    return sample(values, source_points(flow, values.shape), nearest=nearest)


def shift_of(detection: Detection, flow: Float32Array, grid: tuple[int, int]) -> tuple[float, float]:
    """The mean of a flow (h, w, 2) over a detection in the frame that it starts from, as x and y in cells."""
    scale = np.divide(flow.shape[:2], grid)
    step = max(1, min(detection.cells.shape) // 8)
    places = (np.argwhere(detection.cells[::step, ::step]) * step + (detection.top, detection.left)) * scale
    rows, columns = places.astype(int).clip(0, np.array(flow.shape[:2]) - 1).T
    x, y = flow[rows, columns].mean(0) / scale[::-1] if len(rows) else (0, 0)
    return float(x), float(y)


def grown(box: Box, cells: int, grid: tuple[int, ...]) -> Box | None:
    """A box with a margin, within a grid; None if it lies outside."""
    return intersection((box[0] - cells, box[1] - cells, box[2] + cells, box[3] + cells), whole(grid))


def moved(detection: Detection, points: Float32Array, box: Box) -> np.ndarray[Any, np.dtype[np.uint8]]:
    """The cells of a detection inside a box of another frame. points: see `source_points`, from that frame."""
    frame = grown(detection.box, 1, points.shape)  # empty cells around it, except at the edge of the picture
    if frame is None:
        return np.zeros((box[3] - box[1], box[2] - box[0]), np.uint8)
    return sample(detection.within(frame), points[slices(box)] - np.array(frame[:2], np.float32), nearest=True)
