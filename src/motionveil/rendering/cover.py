"""Which cells cover a person or a thing."""

from __future__ import annotations

from collections.abc import Collection, Iterable
from dataclasses import replace

import cv2
import numpy as np

from .. import imaging
from .._core.types import BODY_PARTS, Float32Array, Mask, Silhouette, UInt8Array
from ..scene.frames import Subject
from ..scene.keypoints import Head
from ..scene.motion import grown
from ..scene.scene import FRINGE, HEAD, PERSON, Detection, has_values, slices, whole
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


def protected(people: Iterable[Subject], objects: Mask, margin: float, *, is_given: bool = True) -> Mask:
    """The cells of people that stay covered whatever a mask of objects (rows, columns) says. It may have slipped.

    These are heads, and all of somebody who is mostly in the mask. If a user has given it, so is the fringe of those
    whose head is unknown. If not, DINOv2 has seen nobody in it; still, so is the silhouette of a figure without a head,
    and a quarter of somebody with one counts as most.
    """
    grid, cells = (objects.shape[0], objects.shape[1]), np.zeros_like(objects)
    for person in people:
        for view in person.views:
            body = view.without_guesses().silhouette_in(whole(grid))
            parts = (*HEAD, FRINGE) if is_given and view.head is None else HEAD
            is_taken = (body & objects).sum() > (0.5 if is_given or view.head is None else 0.25) * body.sum()
            parts = tuple(range(1, FRINGE + 1)) if is_taken or (is_given and not body.any()) else parts
            # What is probably nobody, and only assumed to be there, gives way to an object that is seen.
            cells |= cells_of([view], grid, parts if view.number or not view.is_assumed else HEAD, margin)
            cells |= body & bool(view.number and view.head is None and not is_given)
        known = (each for view in person.views for each in (view.head, view.former_head))
        if heads := [each for each in (person.head(), *known) if each is not None]:
            path, radius = np.rint([*heads, heads[0]])[:, :2].astype(np.int32), max(each[2] for each in heads)
            cv2.polylines(cells.view(np.uint8), [path], False, 1, min(9_999, int(2.8 * radius) + 3))
    return cells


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
    smooth: UInt8Array = cv2.blur(mask * np.uint8(255), (3, 3))
    large = cv2.resize(np.maximum(smooth, mask * np.uint8(160)), size[::-1])
    return np.asarray(cv2.threshold(large, 80, 1, cv2.THRESH_BINARY, large)[1], np.float32)
