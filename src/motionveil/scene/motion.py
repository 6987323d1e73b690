"""Moves masks from keyframes to the frames between them, by the flow that a scene holds."""

from collections.abc import Sequence
from dataclasses import replace

import cv2
import numpy as np

from .._core.types import Float32Array, Mask
from ..imaging import dilate, sample
from .scene import Box, Detection, Keyframe, cropped, intersection, whole

FLOW_STEPS = 16  # per cell of the flow, in which it is stored
_BLOCK = 4  # cells of the flow

_SMALL = 48  # length in cells below which flow is too coarse to move a detection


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


def flow_across(later: Keyframe, *, backwards: bool) -> Float32Array | None:
    """The flow between a keyframe and the one before it, in the direction of a sweep; None at a cut."""
    if later.flows is None:
        return None
    to_earlier, to_later = displacements(later.flows)
    return to_earlier[-1] if backwards else to_later[0]


def on_grid(flow: Float32Array, grid: tuple[int, ...]) -> Float32Array:
    """A flow (h, w, 2) enlarged to a grid of (rows, columns), in its cells."""
    if flow.shape[:2] == grid[:2]:
        return flow
    return cv2.resize(cv2.multiply(flow, (grid[1] / flow.shape[1], grid[0] / flow.shape[0], 0, 0)), grid[1::-1])


def warped[Map: np.ndarray](values: Map, flow: Float32Array, *, nearest: bool = False) -> Map:
    """Move a map (h, w, ...) of the frame that a flow points to into the frame that it starts from."""
    method = (cv2.INTER_NEAREST if nearest else cv2.INTER_LINEAR) | cv2.WARP_RELATIVE_MAP
    return cv2.remap(values, on_grid(flow, values.shape), None, method, borderMode=cv2.BORDER_REPLICATE)


def leads_outside(flow: Float32Array) -> Mask:
    """The cells (h, w) at which a flow points beyond the frame."""
    inside = cv2.remap(np.ones(flow.shape[:2], np.uint8), flow, None, cv2.INTER_NEAREST | cv2.WARP_RELATIVE_MAP)
    return np.asarray(inside == 0)


def simplified(flows: Float32Array, detailed: Mask) -> Float32Array:
    """Flows (n, h, w, 2) that are uniform in blocks, except near a mask (rows, columns). They take much less space."""
    rows, columns = flows.shape[1:3]
    is_near = dilate(cv2.resize(detailed * np.uint8(255), (columns, rows), interpolation=cv2.INTER_AREA) > 0, _BLOCK)
    y, x = (np.minimum(np.arange(length) // _BLOCK * _BLOCK + _BLOCK // 2, length - 1) for length in (rows, columns))
    return np.where(is_near[..., None], flows, flows[:, y][:, :, x])


def flow_at(flow: Float32Array, points: Float32Array, grid: tuple[int, int]) -> Float32Array:
    """A flow (h, w, 2) at points (n, 2) of a grid, as x and y in its cells."""
    scale = np.divide(flow.shape[1::-1], grid[::-1], dtype=np.float32)
    return np.asarray(sample(flow, ((points[None] + 0.5) * scale - 0.5).astype(np.float32))[0] / scale)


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


def moved(detection: Detection, flow: Float32Array, grid: tuple[int, int]) -> Detection:
    """A detection in the frame that a flow (h, w, 2) starts from. It stays if nothing of it would be left."""
    scale, box = np.divide(flow.shape[1::-1], grid[::-1]), detection.box
    for _ in range(2):  # only the flow in the box that it moves into counts
        left, top, right, bottom = (max(0, int(each * scale[index % 2])) for index, each in enumerate(box))
        near = flow[max(0, top - _BLOCK) : bottom + _BLOCK, max(0, left - _BLOCK) : right + _BLOCK]
        if (reach := np.abs(near).max(initial=0) / scale.min()) < 0.5:
            return detection
        box = grown(detection.box, int(reach) + 2, grid) or box
    matrix = np.column_stack([np.diag(scale), (np.array(box[:2]) + 0.5) * scale - 0.5])
    size, flags = (box[2] - box[0], box[3] - box[1]), cv2.INTER_LINEAR | cv2.WARP_INVERSE_MAP
    local = cv2.warpAffine(cv2.multiply(flow, (*1 / scale, 0, 0)), matrix, size, None, flags, cv2.BORDER_REPLICATE)
    there = cropped(warped(detection.within(box), local, nearest=True), box, detection.score)
    return replace(detection, left=there.left, top=there.top, cells=there.cells) if there else detection


def is_small(detection: Detection) -> bool:
    """Whether flow is too coarse to move it."""
    return max(detection.cells.shape) < _SMALL


def step_between(one: Detection, two: Detection) -> Float32Array:
    """The x and y from the centre of one silhouette to that of another. Fringes count only without a silhouette."""
    last, first = ((cropped(each.silhouette.view(np.uint8), each.box, 0) or each).box for each in (two, one))
    return np.asarray(np.subtract(last, first).reshape(2, 2).mean(0), np.float32)
