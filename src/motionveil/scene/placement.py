"""Moves what was found in the picture between black bars from its own grid into that of whole frames."""

from dataclasses import replace
from typing import Any

import cv2
import numpy as np

from .. import imaging
from .._core.types import Float32Array, Inset, Mask
from .scene import FRINGE, Box, Detection, Keyframe, cropped, whole

# The attributes of `Detection` that hold points, each with the indices of the lengths that follow x and y.
_POINTS = {"keypoints": [3], "doubted": [3], "discarded": [3], "head": [2], "former_head": [2], "poles": []}


def placed(keyframe: Keyframe, inset: Inset) -> Keyframe:
    """A refined keyframe of the picture, in the whole frame. All that it covers stays covered."""
    detections = (_placed_detection(each, keyframe.grid, inset) for each in keyframe.detections)
    flows, held, bars = keyframe.flows, keyframe.held, _bars(inset.size, inset)
    faces, paths = keyframe.faces, keyframe.hand_paths
    return replace(
        keyframe,
        flows=None if flows is None else np.pad(flows, [(0, 0), *_bars(flows.shape[1:], inset), (0, 0)], "edge"),
        changed=np.pad(_touched(keyframe.changed, inset), bars),
        detections=tuple(each for each in detections if each is not None),
        unexplained=None,
        held=None if held is None else np.stack([np.pad(~_touched(~each, inset), bars) for each in held]),
        faces=None if faces is None else _placed_points(faces, [2], keyframe.grid, inset),
        hand_paths=None if paths is None else _placed_points(paths, [3], keyframe.grid, inset),
    )


def placed_box(box: Box, grid: tuple[int, int], inset: Inset) -> Box:
    """A box in the grid of the picture, in the whole frame."""
    left, top, right, bottom = np.rint(box * np.tile(_scale(grid, inset), 2) + inset[:2] * 2).astype(int).tolist()
    return left, top, max(right, left + 1), max(bottom, top + 1)


def _placed_detection(detection: Detection, grid: tuple[int, int], inset: Inset) -> Detection | None:
    own = detection.within(whole(grid))
    cells = imaging.resize_map(own, inset.size)
    found = cropped(np.where(cells, cells, _touched(own > 0, inset) * np.uint8(FRINGE)), inset[:4], 0)
    points: dict[str, Any] = {
        name: _placed_points(values, lengths, grid, inset)
        for name, lengths in _POINTS.items()
        if (values := getattr(detection, name)) is not None
    }
    return found and replace(detection, left=found.left, top=found.top, cells=found.cells, **points)


def _placed_points(points: Float32Array, lengths: list[int], grid: tuple[int, int], inset: Inset) -> Float32Array:
    """Points (..., 2 or more) in the whole frame. Those that are unknown stay 0."""
    result, scale = points.copy(), _scale(grid, inset)
    result[..., :2] = (points[..., :2] + 0.5) * scale - 0.5 + inset[:2]
    result[..., lengths] *= scale.mean()
    return np.asarray(result * points.any(-1, keepdims=True), np.float32)


def _scale(grid: tuple[int, int], inset: Inset) -> Float32Array:
    return np.asarray(np.divide(inset.size, grid)[::-1], np.float32)


def _bars(size: tuple[int, ...], inset: Inset) -> list[tuple[int, int]]:
    """Their rows and columns on each side of a picture of this (height, width)."""
    y, x = np.divide(size[:2], inset.size).tolist()
    return [
        (round(y * inset.top), round(y * (inset.rows - inset.bottom))),
        (round(x * inset.left), round(x * (inset.columns - inset.right))),
    ]


def _touched(mask: Mask, inset: Inset) -> Mask:
    """The cells of an inset that any of a mask (h, w) of its picture falls in."""
    return np.asarray(cv2.resize(mask.astype(np.float32), inset.size[::-1], interpolation=cv2.INTER_AREA) > 0)
