"""Tells apart people who touch. The segmenter takes two for one, or one for two, and fills the gaps between limbs.

DINOv2 looks at each group closely. What somebody loses stays in their fringe, so that doubt about it means covered.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from dataclasses import replace

import numpy as np

from ..networks.dinov2 import OwnerMaps
from ..scene.keypoints import Head
from ..scene.motion import grown
from ..scene.scene import FRINGE, Box, Detection, area, cropped, shared_cells, united
from .close_ups import has_sure_joints, is_close_up
from .instances import View, shared_out
from .landmarks import Finder
from .opinion import Opinion
from .plausibility import has_face, share_beyond_bones

_SPANS = 3.5, 7.0, 9.5  # roots of areas in patches: the least that is judged, the least in a group, and the usual one
_PATCHES, _BUDGET = 420, 900  # of one look at most, and of the looks in a frame after which no further one begins
_PIXELS = 20  # least root of the area of somebody who gets a look
_SCORE = 0.3  # their least score: so close, DINOv2 takes almost anything for a person
_ROOM = 0.3  # around a group, relative to that root
_STRAY = 0.06  # share of a silhouette beyond its bones from which it may show somebody else
_SAME = 0.92, 0.8  # IoU of two silhouettes below which the pose network tries again: if it has failed, and if not
Look = Callable[[Box, int], tuple[Opinion, OwnerMaps]]  # what DINOv2 sees in a window, with so many patches


def regrouped(found: Sequence[Detection], look: Look, finder: Finder) -> list[Detection]:
    """The people in a frame, with the outlines and owners of a close look where these are in doubt."""
    people, spent = [*found], 0
    waiting = [index for index, each in enumerate(found) if not is_close_up(each, finder.grid)]
    for index in sorted(waiting, key=lambda index: -_size(found[index])):
        if index in waiting and spent < _BUDGET and _is_in_doubt(found[index], found, finder.scale):
            window, patch = _window(people[index], [people[each] for each in waiting], finder.grid)
            members = [each for each in waiting if each == index or _is_judged(people[each], window, patch)]
            spent += (patches := max(4, round(area(window) / patch**2)))
            people = _redrawn(people, members, View(window, patch, *look(window, patches)), finder)
            waiting = [each for each in waiting if each not in members]
    return people


def _size(person: Detection) -> float:
    return float(np.sqrt(np.count_nonzero(person.silhouette)))


def _is_in_doubt(person: Detection, people: Sequence[Detection], scale: float) -> bool:
    """Whether somebody is clear enough for a look, unless they are alone and their joints explain all of them."""
    if _size(person) * scale < _PIXELS or person.score < _SCORE:
        return False
    touches = any(each is not person and each.silhouette.any() and shared_cells(each, person) for each in people)
    return touches or not has_sure_joints(person) or share_beyond_bones(person, range(1, FRINGE)) > _STRAY


def _window(person: Detection, people: Sequence[Detection], grid: tuple[int, int]) -> tuple[Box, float]:
    """The window around somebody and as many of their neighbours as one look resolves, and the side of its patches."""
    size, group = _size(person), person

    def around(each: Detection) -> Box:
        return grown(each.box, round(_ROOM * size), grid) or each.box

    for other in sorted(people, key=_size, reverse=True):
        is_near = 2 * _size(other) > size and shared_cells(other, group)
        if is_near and area(around(more := united(group, other))) <= _PATCHES * (size / _SPANS[1]) ** 2:
            group = more
    return around(group), max(size / _SPANS[2], (area(around(group)) / _PATCHES) ** 0.5)


def _is_judged(person: Detection, window: Box, patch: float) -> bool:
    return _size(person) >= _SPANS[0] * patch and person.silhouette_in(window).sum() >= 0.95 * _size(person) ** 2


def _redrawn(people: Sequence[Detection], members: Collection[int], view: View, finder: Finder) -> list[Detection]:
    """The people in a frame after a look, followed by those whom it has added."""
    window, cells, changed = view.window, view.cells_of(people), [*people]
    parts, masks = np.where(cells, cells, view.opinion.parts), shared_out(people, members, view)
    for index, mask in masks.items():
        donor = max(people, key=lambda each: (each.silhouette_in(window) & mask).sum())
        if (new := cropped(parts * mask, window, donor.score)) is None:
            continue
        if index >= len(people):
            changed.append(new)
        elif index in members:
            changed[index] = replace(united(people[index], new), left=new.left, top=new.top, cells=new.cells)
        else:
            changed[index] = united(people[index], replace(new, score=0))
    # Until the fringe is added, the box of a silhouette tells the pose network whom to look at.
    for index, person in enumerate(changed):
        if index >= len(people) or (index in members and _has_changed(people[index], person, window)):
            face = Head(*np.array(person.head).tolist()) if has_face(person) else None
            others = [each for each in changed if each is not person]
            changed[index] = finder.described(person, face, person.hands, others)
    for index in members:
        is_piece = changed[index] is people[index]
        changed[index] = replace(united(changed[index], people[index].as_fringe()), is_glimpse=is_piece)
    return changed


def _has_changed(before: Detection, now: Detection, window: Box) -> bool:
    old, new = (each.silhouette_in(window) for each in (before, now))
    return bool((old & new).sum() < _SAME[before.has_joints] * (old | new).sum())
