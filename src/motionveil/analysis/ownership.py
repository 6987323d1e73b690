"""Decides who owns what among large people who touch. The segmenter gives a sleeve now to one, and now to the other."""

from collections.abc import Iterable, Sequence
from dataclasses import replace
from functools import reduce

import cv2
import numpy as np

from .. import imaging
from .._core.types import Float32Array, Mask
from ..networks.dinov2 import OwnerMaps
from ..scene.scene import FRINGE, Detection, cropped, shared_cells, united, whole
from .close_ups import is_close_up

_MODE, _PRIOR = 0.4, 0.3  # squared distances of embeddings: the width of a mode, and the weight of the segmenter
_SAME = 0.5  # squared distance of the modes of two pieces of one person
_LEAST = 0.009  # share of the frame from which DINOv2 can judge somebody
FACE_REACH = 1.4  # radii of a head within which its face lies


def reassigned(
    people: Sequence[Detection], maps: OwnerMaps, grid: tuple[int, int], faces: Iterable[Float32Array] = ()
) -> list[Detection]:
    """Give each cell of the large people in a frame to the one whose embedding is nearest.

    What somebody loses stays in their fringe, so that doubt about its owner means covered. faces: heads, see
    `Head`, that keep their owners. A face goes wholly to one person later, so that an error could show it.
    """
    masks = {each: each.silhouette_in(whole(grid)) for each in people}
    costs = {each: cost for each, mask in masks.items() if (cost := misfit(mask, maps)) is not None}
    if len(costs) < 2:
        return [*people]
    parts, best = reduce(united, costs).within(whole(grid)), np.argmin([*costs.values()], 0)
    is_known, changed = (imaging.resize_map(maps.logits, grid) > 0) & (parts > 0), {}
    is_known &= np.sum([masks[each] for each in costs], 0) < 2  # or the loser's name for the part would be lost
    for x, y, radius in (each[:3].tolist() for each in faces):
        cv2.circle(is_known.view(np.uint8), (round(x), round(y)), round(FACE_REACH * radius), 0, cv2.FILLED)
    for index, person in enumerate(costs):
        old, mask = person.within(whole(grid)), masks[person]
        cells = np.where(is_known & (best == index) & ~mask, parts, old)
        cells[is_known & (best != index) & mask] = FRINGE
        if (cells != old).any() and (new := cropped(cells, whole(grid), 0)):
            changed[person] = replace(person, left=new.left, top=new.top, cells=new.cells)
    return [changed.get(each, each) for each in people]


def with_pieces(people: Sequence[Detection], maps: OwnerMaps, grid: tuple[int, int]) -> list[Detection]:
    """Draw a piece without landmarks, such as a shoulder, as part of somebody in close-up whose embedding it has.

    It also stays a detection of its own, without a figure. If it is somebody else after all, they are still covered.
    """
    modes = {each: _mode(each.silhouette_in(whole(grid)), maps) for each in people}
    known, changed = {each: mode for each, mode in modes.items() if mode is not None}, {each: each for each in people}
    hosts = [each for each in known if each.head is not None and is_close_up(each, grid)]
    for piece in (each for each in known if each.head is None and each.keypoints is None):
        near = (each for each in hosts if shared_cells(each, piece))
        distances = {each: float(((known[each] - known[piece]) ** 2).sum()) for each in near}
        if min(distances.values(), default=np.inf) < _SAME:
            host = min(distances, key=lambda each: distances[each])
            changed[host] = united(changed[host], replace(piece, score=0))
            changed[piece] = replace(piece, is_glimpse=True)
    return [*changed.values()]


def misfit(mask: Mask, maps: OwnerMaps) -> Float32Array | None:
    """How badly each cell fits the owner of a mask (rows, columns); None if they are too small."""
    if (mode := _mode(mask, maps)) is None:
        return None
    distances = imaging.resize_map(((maps.embeddings - mode) ** 2).sum(2), mask.shape)
    return np.asarray(distances - _PRIOR * mask, np.float32)


def _mode(mask: Mask, maps: OwnerMaps) -> Float32Array | None:
    """The commonest embedding (16,) in a mask (rows, columns); None if that is too small."""
    is_own, is_person = (imaging.resize_map(each, maps.embeddings.shape) > 0 for each in (mask.view("u1"), maps.logits))
    if len(points := maps.embeddings[is_own & is_person]) < _LEAST * is_own.size:
        return None
    # The mean of all may lie between two people.
    is_near = ((points[:: 1 + len(points) // 64, None] - points) ** 2).sum(2) < _MODE
    return np.asarray(points[is_near[is_near.sum(1).argmax()]].mean(0), np.float32)
