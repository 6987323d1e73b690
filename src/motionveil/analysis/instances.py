"""Shares out the cells of a close look among people, by clustering embeddings (De Brabandere et al., 2017)."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from functools import reduce
from itertools import combinations, product
from typing import NamedTuple

import cv2
import numpy as np

from .. import imaging
from .._core.types import BODY_PARTS, Float32Array, Mask, UInt8Array
from ..networks.dinov2 import OwnerMaps
from ..scene.scene import HEAD, Box, Detection, has_values, united
from .opinion import Opinion
from .plausibility import has_face
from .tracking import best_pairs

_MODE, _APART, _MIXED = 0.55, 0.8, 0.45  # distances of embeddings: within a mode, to the next, and to a mix of two
_OTHER = 0.95  # the same, of somebody new from the person in whose silhouette they are
_DENSE = 10  # least number of embeddings in a mode
_HEAD, _BODY = 2.0, 8.0  # least areas of a head, and of somebody new, in patches
_IOU = 0.1  # least overlap of an instance with the detection that it replaces
_HAND = 1 + BODY_PARTS.index("hand")


class View(NamedTuple):
    """What DINOv2 sees in a window of the grid. patch: the side of one, in cells."""

    window: Box
    patch: float
    opinion: Opinion
    owners: OwnerMaps

    def cells_of(self, people: Sequence[Detection]) -> UInt8Array:
        """(h, w), the parts of all silhouettes in the window."""
        everybody = reduce(united, people)
        return everybody.within(self.window) * everybody.silhouette_in(self.window)

    def has_head(self, mask: Mask) -> bool:
        """Whether there is a head in a mask (h, w)."""
        return bool((mask & has_values(self.opinion.parts, HEAD)).sum() > _HEAD * self.patch**2)


def shared_out(people: Sequence[Detection], members: Collection[int], view: View) -> dict[int, Mask]:
    """The silhouettes (h, w) in a view, by the indices of their owners. Further indices are of people who are new.

    Only members lose cells. One who gets no silhouette is a piece of somebody else.
    """
    old, cells = [each.silhouette_in(view.window) for each in people], view.cells_of(people)
    faces = [_face_of(each, view.window) & mask for each, mask in zip(people, old, strict=True)]
    masks = _matched(old, faces, members, view)
    taken = np.any([np.zeros(cells.shape, bool), *masks.values()], 0)
    for index, mask in enumerate(old):
        host = max(masks, key=lambda each: (masks[each] & mask).sum(), default=index)
        has_own_head = faces[index].any() or (host < len(old) and view.has_head(mask) and view.has_head(old[host]))
        # DINOv2 can take two for one, or miss somebody.
        is_second = index not in masks and (people[index].has_joints or has_own_head)
        if index not in members or is_second or 2 * (mask & taken).sum() < mask.sum():
            stays = mask
        elif index in masks:  # heads and hands must stay covered if only these are hidden
            stays = faces[index] | (mask & ~taken & has_values(cells, [*HEAD, _HAND]))
        else:
            continue
        masks = {key: each & ~stays for key, each in masks.items()} | {index: masks.get(index, stays) | stays}
    return masks


def _matched(old: Sequence[Mask], faces: Sequence[Mask], members: Collection[int], view: View) -> dict[int, Mask]:
    """The instances in a view, by the indices of the silhouettes that they replace. See `shared_out`."""
    instances = _instances(modes := modes_of(view.owners), np.any(old, 0), view)
    ious, on_faces = np.zeros((2, len(instances), len(old)))
    for (row, new), (column, mask) in product(enumerate(instances), enumerate(old)):
        ious[row, column] = (new & mask).sum() / max(1, (new | mask).sum())
        on_faces[row, column] = (new & faces[column]).sum() / max(1, faces[column].sum())
    rows = {column: row for row, column in best_pairs((ious + on_faces) * (ious > _IOU)) if ious[row, column] > _IOU}
    masks = {column: _attached(instances[row], old[column]) for column, row in rows.items()}
    for row in sorted({*range(len(modes))} - {*rows.values()}):
        if (host := int(np.argmax([(instances[row] & each).sum() for each in old]))) in rows:
            new = _attached(instances[row], old[host])
            is_other = np.linalg.norm(modes[row] - modes[rows[host]]) > _OTHER and new.sum() > _BODY * view.patch**2
            if is_other and host in members and view.has_head(new) and view.has_head(masks[host]):
                masks[len(old) + row] = new
            else:
                masks[host] = masks[host] | (new & old[host])
    return masks


def modes_of(owners: OwnerMaps) -> list[Float32Array]:
    """The embedding (16,) of each person, the largest first."""
    points = owners.embeddings[imaging.resize_map(owners.logits, owners.embeddings.shape) > 0]
    squares, modes = (points**2).sum(1), list[Float32Array]()
    is_near, is_free = squares[:, None] + squares - 2 * points @ points.T < _MODE**2, np.ones(len(points), bool)
    while (counts := is_near[:, is_free].sum(1) * is_free).max(initial=0) >= _DENSE:
        mode = points[is_near[counts.argmax()]].mean(0)
        is_free &= np.linalg.norm(points - mode, axis=1) > _APART
        # Along the border of two people, embeddings are a mix of theirs.
        mixes = (np.linspace(one, two, 12) for one, two in combinations(modes, 2))
        if all(np.linalg.norm(each - mode, axis=1).min() > _MIXED for each in mixes):
            modes.append(mode)
    return modes


def _instances(modes: Sequence[Float32Array], known: Mask, view: View) -> list[Mask]:
    """The mask (h, w) of each mode. known: the silhouettes so far, which have a say in the outline."""
    person, logits = view.opinion.person.clip(1e-4, 1 - 1e-4), imaging.resize_map(view.owners.logits, known.shape)
    prior = imaging.smooth(np.where(known, np.float32(1), np.float32(-1)), view.patch / 4)
    is_seen = (logits + np.log(person / (1 - person))) / 2 + prior > 0
    maps = [imaging.resize_map(np.linalg.norm(view.owners.embeddings - each, axis=2), known.shape) for each in modes]
    nearest = np.argmin(maps, 0) if maps else None
    return [is_seen & (nearest == index) for index in range(len(maps))]


def _attached(mask: Mask, other: Mask) -> Mask:
    """The connected pieces of a mask of which a tenth or more lies in another."""
    pieces = imaging.components(mask)
    is_attached = 10 * np.bincount(pieces.ravel(), other.ravel()) >= np.bincount(pieces.ravel())
    return np.asarray(mask & is_attached[pieces])


def _face_of(person: Detection, window: Box) -> Mask:
    """The mask of somebody's face in a window. It keeps its owner, as an error could show it."""
    mask = np.zeros((window[3] - window[1], window[2] - window[0]), np.uint8)
    if person.head is not None and has_face(person):
        x, y, radius = np.rint(person.head[:3] - (*window[:2], 0)).astype(int).tolist()
        cv2.circle(mask, (x, y), radius, 1, cv2.FILLED)
    return mask.view(bool)
