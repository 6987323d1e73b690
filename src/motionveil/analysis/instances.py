"""Shares out the cells of a close look among people, by clustering embeddings (De Brabandere et al., 2017)."""

from collections.abc import Collection, Iterable, Sequence
from dataclasses import replace
from itertools import combinations, product
from typing import NamedTuple

import cv2
import numpy as np

from .. import imaging
from .._core.types import BODY_PARTS, Float32Array, Mask, UInt8Array
from ..networks.dinov2 import OwnerMaps
from ..scene.scene import HEAD, Box, Detection, has_values
from .opinion import Opinion
from .ownership import FACE_REACH
from .plausibility import has_face, share_beyond_bones
from .tracking import best_pairs

_MODE, _APART, _MIXED = 0.55, 0.8, 0.45  # distances of embeddings: within a mode, to the next, and to a mix of two
_OTHER = 0.95  # the same, of somebody new from the person in whose silhouette they are
_DENSE = 10  # least number of embeddings in a mode
_HEAD, _BODY = 2.0, 8.0  # least areas of a head, and of somebody new, in patches
_UNEQUAL = 2.5  # ratio of the areas of two bodies from which one may be a stray leg, or a thing
_IOU = 0.1  # least overlap of an instance with the detection that it replaces
_SEEN = 0.65  # least share of a silhouette in which DINOv2 must see somebody to redraw it
_HALF, _LEG = 0.2, 1 + BODY_PARTS.index("leg")  # least share of the legs in a whole body, and of the rest
DETAILS = (*HEAD, 1 + BODY_PARTS.index("hand"))
"""The parts that never leave all silhouettes. They must stay covered if only these are hidden."""


class View(NamedTuple):
    """What DINOv2 sees in a window of the grid. patch: the side of one, in cells."""

    window: Box
    patch: float
    opinion: Opinion
    owners: OwnerMaps

    def parts_of(self, people: Iterable[Detection]) -> UInt8Array:
        """(h, w), the part of each cell. Heads and hands prevail, then the segmenter."""
        parts = np.zeros(self.opinion.grid, np.uint8)
        for cells in (each.within(self.window) * each.silhouette_in(self.window) for each in people):
            parts = np.where((parts == 0) | (has_values(cells, DETAILS) & ~has_values(parts, HEAD)), cells, parts)
        is_head = has_values(self.opinion.parts, HEAD) & ~has_values(parts, DETAILS)
        return np.where((parts == 0) | is_head, self.opinion.parts, parts)

    def has_head(self, mask: Mask) -> bool:
        """Whether there is a head in a mask (h, w)."""
        return bool((mask & has_values(self.opinion.parts, HEAD)).sum() > _HEAD * self.patch**2)

    def has_body(self, mask: Mask) -> bool:
        """Whether there are legs and an upper body in a mask (h, w). In a hug, its head may be hidden."""
        legs = (mask & (self.opinion.parts == _LEG)).sum()
        return bool(min(legs, mask.sum() - legs) > max(_HALF * mask.sum(), _BODY / 2 * self.patch**2))


def shared_out(people: Sequence[Detection], members: Collection[int], view: View) -> dict[int, Mask]:
    """The silhouettes (h, w) in a view, by the indices of their owners. Further indices are of people who are new.

    Only members lose cells. One who gets no silhouette is a piece of somebody else.
    """
    old = [each.silhouette_in(view.window) for each in people]
    faces = [_face_of(each, view.window) & mask for each, mask in zip(people, old, strict=True)]
    masks = _matched(people, faces, members, view)
    nothing, kept = np.zeros(view.opinion.grid, bool), dict[int, Mask]()
    taken = np.any([nothing, *masks.values()], 0)
    for index, mask in ((index, each) for index, each in enumerate(old) if each.any()):
        host = max(masks, key=lambda each: (masks[each] & mask).sum(), default=index)
        has_own_head = faces[index].any() or (host < len(old) and view.has_head(mask) and view.has_head(old[host]))
        # DINOv2 can take two for one, or miss much of somebody.
        is_second = index not in masks and (people[index].has_joints or has_own_head)
        if index not in members or is_second or taken[mask].mean() < _SEEN:
            kept[index] = mask
        elif index in masks:
            kept[index] = faces[index] | (~taken & has_values(people[index].within(view.window), DETAILS))
    free = ~np.any([nothing, *kept.values()], 0)
    return {key: (masks.get(key, nothing) & free) | kept.get(key, nothing) for key in sorted({*masks, *kept})}


def _matched(
    people: Sequence[Detection], faces: Sequence[Mask], members: Collection[int], view: View
) -> dict[int, Mask]:
    """The instances in a view, by the indices of the people whose silhouettes they replace. See `shared_out`."""
    old = [each.silhouette_in(view.window) for each in people]
    instances = _instances(modes := modes_of(view.owners), np.any(old, 0), view)
    ious, on_faces = np.zeros((2, len(instances), len(old)))
    for (row, new), (column, mask) in product(enumerate(instances), enumerate(old)):
        ious[row, column] = (new & mask).sum() / max(1, int((new | mask).sum()))
        on_faces[row, column] = (new & faces[column]).sum() / max(1, int(faces[column].sum()))
    rows = {column: row for row, column in best_pairs((ious + on_faces) * (ious > _IOU)) if ious[row, column] > _IOU}
    masks = {column: attached(instances[row], old[column]) for column, row in rows.items()}
    for row in sorted({*range(len(modes))} - {*rows.values()}):
        if (host := int(np.argmax([(instances[row] & each).sum() for each in old]))) in rows:
            new = attached(instances[row], old[host])
            is_other = np.linalg.norm(modes[row] - modes[rows[host]]) > _OTHER and new.sum() > _BODY * view.patch**2
            is_other = is_other and _is_second(new, masks[host], people[host], view)
            if host in members and (is_other or _are_couple(new & old[host], masks[host], view)):
                masks[len(old) + row] = new
            else:
                masks[host] = masks[host] | (new & old[host])
    return masks


def _is_second(new: Mask, rest: Mask, host: Detection, view: View) -> bool:
    """Whether a piece of a silhouette is somebody else: it has a second head, or is far from the bones of its host."""
    piece = replace(host, left=view.window[0], top=view.window[1], cells=new.view(np.uint8))
    return view.has_head(rest) and (view.has_head(new) or (host.has_joints and share_beyond_bones(piece, [1]) > 0.5))


def _are_couple(one: Mask, two: Mask, view: View) -> bool:
    """Whether two pieces of a silhouette are whole bodies of similar size. Both heads may be too small to see."""
    return view.has_body(one) and view.has_body(two) and bool(1 / _UNEQUAL < one.sum() / two.sum() < _UNEQUAL)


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


def attached(mask: Mask, other: Mask) -> Mask:
    """The connected pieces of a mask of which a tenth or more lies in another."""
    pieces = imaging.components(mask)
    is_attached = 10 * np.bincount(pieces.ravel(), other.ravel()) >= np.bincount(pieces.ravel())
    return np.asarray(mask & is_attached[pieces])


def _face_of(person: Detection, window: Box) -> Mask:
    """The mask of somebody's face in a window. It keeps its owner, as an error could show it."""
    mask = np.zeros((window[3] - window[1], window[2] - window[0]), np.uint8)
    if person.head is not None and has_face(person):
        x, y, radius = (person.head[:3] - (*window[:2], 0)).tolist()
        cv2.circle(mask, (round(x), round(y)), round(FACE_REACH * radius), 1, cv2.FILLED)
    return mask.view(bool)
