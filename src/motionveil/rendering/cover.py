"""Which cells cover a person or a thing."""

from collections.abc import Collection, Iterable
from dataclasses import replace

import cv2
import numpy as np

from .. import imaging
from .._core.types import BODY_PARTS, Float32Array, Mask, Silhouette, UInt8Array
from ..scene.keypoints import Head
from ..scene.motion import grown
from ..scene.scene import FRINGE, HEAD, PERSON, Detection, has_values, slices
from ..scene.strokes import cover_limbs, stroke

_HAND = 1 + BODY_PARTS.index("hand")
_SLIVER = 8  # cells; in a narrower gap, the clean plate sees nothing that it could match
_HEAD_MARGIN = 0.1  # relative to the root of the area of a head: hair and ears have the least certain outlines


def cells_of(views: Iterable[Detection], grid: tuple[int, int], parts: Collection[int], margin: float = 0.0) -> Mask:
    """(rows, columns), the cells of detections that have one of these values.

    margin: in cells. If it is above 0, heads get a margin in proportion to their size, where that is more.
    """
    covered, heads = np.zeros(grid, bool), np.zeros(grid, bool)
    for view in map(Detection.without_guesses, views) if FRINGE in parts else views:
        if (box := grown(view.box, 0, grid)) is None:
            continue
        covered[slices(box)] |= has_values(view.within(box), parts)
        if view.is_hand and _HAND in parts:
            covered[slices(box)] |= view.silhouette_in(box)
        if margin and view.label == PERSON and view.cells.size > (margin / _HEAD_MARGIN) ** 2:
            head = replace(view, cells=has_values(view.cells, {*parts} & {*HEAD}).view(np.uint8))
            if (head_margin := _HEAD_MARGIN * cv2.countNonZero(head.cells) ** 0.5) > margin:
                box = grown(view.box, int(head_margin) + 1, grid) or box
                heads[slices(box)] |= _dilated(head.within(box).view(bool), head_margin)
    return _dilated(covered, margin) | heads


def cover_landmarks(covered: Mask, person: Silhouette | Detection) -> None:
    """Add to a mask (rows, columns) the head, limbs and fingers of somebody, which their silhouette may lack."""
    if person.head is not None:
        head = Head(*person.head.tolist())
        stroke(covered, head[:2] + np.outer([-0.26, 0.2], head[3:5]) * head.radius, 1.12 * head.radius)
    if person.keypoints is not None:
        cover_limbs(covered, person.keypoints)


def _dilated(mask: Mask, radius: float) -> Mask:
    """Grow a mask in place."""
    if radius and (inside := mask[imaging.box_of(mask, int(radius) + 1)]).size:
        inside[:] = cv2.distanceTransform((~inside).view(np.uint8), cv2.DIST_L2, 3) <= radius
    return mask


def close_slivers(covered: Mask, margin: float) -> None:
    """Add to a mask (rows, columns) with a margin in cells its narrow gaps. They blink, and can show somebody."""
    if (radius := min(margin, _SLIVER / 2)) >= 1 and (inside := covered[imaging.box_of(covered, _SLIVER + 2)]).size:
        inside |= ~imaging.dilate(~imaging.dilate(inside, radius), radius)


def feather(kept: Float32Array, sigma: float) -> None:
    """Round and soften the outline of what is visible (H, W), in place and only inwards. sigma: in pixels."""
    if (inside := kept[imaging.box_of(kept > 0, int(3 * sigma) + 1)]).size:
        inside *= (2.5 * imaging.smooth(inside, sigma) - 1.25).clip(0, 1)


def at_full_size(mask: Mask, size: tuple[int, int]) -> Float32Array:
    """The opacity (height, width) of a mask, with a smooth outline. It is 0 or 1: in between, pixels would leak."""
    if mask.shape == size:
        return mask.astype(np.float32)
    narrow = min(mask.shape[0], size[0]), min(mask.shape[1], size[1])
    if narrow != mask.shape:  # sampling would skip cells
        return at_full_size(cv2.resize(mask.astype(np.float32), narrow[::-1], interpolation=cv2.INTER_AREA) > 0, size)
    smooth: UInt8Array = cv2.blur(mask * np.uint8(255), (3, 3))
    large = cv2.resize(np.maximum(smooth, mask * np.uint8(160)), size[::-1])
    return np.asarray(cv2.threshold(large, 80, 1, cv2.THRESH_BINARY, large)[1], np.float32)
