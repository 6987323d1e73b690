"""Which cells cover a person or a thing."""

from __future__ import annotations

from collections.abc import Collection, Iterable

import cv2
import numpy as np

from .._core.types import Float32Array, Mask, Silhouette, UInt8Array
from ..scene.keypoints import ELBOW, FINGERS, HANDS, INDEX, SHOULDER, VISIBLE, WRIST, Head, reach_of, size_of_hand
from ..scene.motion import grown
from ..scene.scene import FRINGE, HEAD, PERSON, Detection, slices

_HEAD_MARGIN = 0.1  # relative to the root of the area of a head: hair and ears have the least certain outlines


def cells_of(views: Iterable[Detection], grid: tuple[int, int], parts: Collection[int], margin: float = 0.0) -> Mask:
    """(rows, columns), the cells of detections that have one of these values.

    margin: in cells. If it is above 0, heads get a margin in proportion to their size, where that is more.
    """
    covered, is_chosen = np.zeros(grid, bool), np.isin(np.arange(FRINGE + 1), list(parts))
    is_head = is_chosen & np.isin(np.arange(FRINGE + 1), HEAD)
    for view in views:
        has_head = margin > 0 and view.label == PERSON
        head_margin = _HEAD_MARGIN * float(np.sqrt(is_head[view.cells].sum())) if has_head else 0.0
        if (box := grown(view.box, int(max(margin, head_margin)) + 1, grid)) is not None:
            cells = view.within(box)
            covered[slices(box)] |= _dilated(is_chosen[cells], margin)
            if head_margin > margin:
                covered[slices(box)] |= _dilated(is_head[cells], head_margin)
    return covered


def cover_landmarks(covered: Mask, person: Silhouette) -> None:
    """Add to a mask (rows, columns) the head, arms and fingers of somebody, which their silhouette may lack."""

    def stroke(points: Float32Array, radius: float) -> None:
        line = np.rint(points[:, :2]).astype(np.int32)
        cv2.polylines(covered.view(np.uint8), [line], False, 1, int(np.clip(2 * radius + 3, 1, 9_999)))

    if person.head is not None:
        head = Head(*person.head.tolist())
        stroke(head[:2] + np.outer([-0.26, 0.2], head[3:5]) * head.radius, 1.12 * head.radius)
    for side in (0, 1) if person.keypoints is not None else ():
        assert person.keypoints is not None
        arm, hand = person.keypoints[np.add([SHOULDER, ELBOW, WRIST, INDEX], side)], person.keypoints[HANDS[side]]
        if arm[2, 2] >= VISIBLE:
            stroke(arm, 0.18 * reach_of(person.keypoints))
        for finger in FINGERS if hand[0, 2] >= VISIBLE else ():
            stroke(hand[[*finger]], 0.22 * size_of_hand(hand))


def _dilated(mask: Mask, radius: float) -> Mask:
    return np.asarray(cv2.distanceTransform((~mask).view(np.uint8), cv2.DIST_L2, 3) <= radius) if radius else mask


def at_full_size(mask: Mask, size: tuple[int, int]) -> Float32Array:
    """The opacity (height, width) of a mask, with a smooth outline. It is 0 or 1: in between, pixels would leak."""
    if mask.shape == size:
        return mask.astype(np.float32)
    smooth: UInt8Array = cv2.blur(mask * np.uint8(255), (3, 3))
    return np.asarray(cv2.resize(np.maximum(smooth, mask * np.uint8(160)), size[::-1]) > 80, np.float32)
