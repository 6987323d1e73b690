"""Tells apart people who touch. The segmenter takes two for one, or one for two, and fills the gaps between limbs.

DINOv2 looks at each group closely. What somebody loses stays in their fringe, so that doubt about it means covered.
"""

from collections.abc import Callable, Collection, Sequence
from dataclasses import replace

import cv2
import numpy as np

from .. import imaging
from ..networks.dinov2 import OwnerMaps
from ..scene.keypoints import Head
from ..scene.motion import grown
from ..scene.scene import FRINGE, Box, Detection, area, cropped, has_values, intersection, shared_cells, slices, united
from .close_ups import has_sure_joints, is_close_up
from .instances import DETAILS, View, shared_out
from .landmarks import Finder, shows_legs
from .merging import with_landmarks_in
from .opinion import Opinion
from .plausibility import has_face, share_beyond_bones

_SPANS = 3.5, 7.0, 9.5  # roots of areas in patches: the least that is judged, the least in a group, and the usual one
_PATCHES, _BUDGET = 420, 900  # of one look at most, and of the looks in a frame after which no further one begins
_PIXELS = 20  # least root of the area of somebody who gets a look
_SCORE = 0.3  # their least score: so close, DINOv2 takes almost anything for a person
_ROOM = 0.3  # around a group, relative to that root
_STRAY = 0.06  # share of a silhouette beyond its bones from which it may show somebody else
_BULK = 0.25  # area of a silhouette over its squared length; about 0.19 for one who stands, and 0.3 for two who hug
_SAME = 0.8  # IoU of two silhouettes below which the pose network tries again
Look = Callable[[Box, int], tuple[Opinion, OwnerMaps]]  # what DINOv2 sees in a window, with so many patches


def regrouped(found: Sequence[Detection], look: Look, finder: Finder) -> list[Detection]:
    """The people in a frame, with the outlines and owners of a close look where these are in doubt."""
    people, spent = [*found], 0
    waiting = [index for index, each in enumerate(found) if not is_close_up(each, finder.grid)]
    clear = [
        index for index, each in enumerate(found) if _size(each) * finder.scale >= _PIXELS and each.score >= _SCORE
    ]
    in_doubt = {index for index in clear if index in waiting and _is_in_doubt(found[index], found)}
    due = in_doubt | {index for index in clear if _may_be_two(found[index])}
    for index in sorted(due, key=lambda index: (index not in in_doubt, -_size(found[index]))):
        if index in due and spent < _BUDGET:
            window, patch = _window(people[index], [people[each] for each in waiting], finder.grid)
            members = {index, *(each for each in waiting if _is_judged(people[each], window, patch))}
            spent += (patches := max(4, round(area(window) / patch**2)))
            redrawn = _redrawn(people, members, View(window, patch, *look(window, patches)), finder)
            # If it is one person after all, the outline that they have is finer.
            if index in in_doubt or any(not each.is_glimpse for each in redrawn[len(people) :]):
                people, waiting, due = redrawn, [each for each in waiting if each not in members], due - members
    return people


def _size(person: Detection) -> float:
    return float(np.sqrt(np.count_nonzero(person.silhouette)))


def _is_in_doubt(person: Detection, people: Sequence[Detection]) -> bool:
    """False if somebody is alone, and their joints explain all of them."""
    touches = any(each is not person and each.silhouette.any() and shared_cells(each, person) for each in people)
    return touches or not has_sure_joints(person) or share_beyond_bones(person, range(1, FRINGE)) > _STRAY


def _may_be_two(person: Detection) -> bool:
    """Whether a body is bulky. The pose network can explain a couple as one person, with a leg of each."""
    length = max(cv2.boundingRect(person.silhouette.view(np.uint8))[2:])
    return shows_legs(person) and _size(person) ** 2 > _BULK * length**2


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
    return _size(person) >= _SPANS[0] * patch and int(person.silhouette_in(window).sum()) >= 0.95 * _size(person) ** 2


def _redrawn(people: Sequence[Detection], members: Collection[int], view: View, finder: Finder) -> list[Detection]:
    """The people in a frame after a look, followed by those whom it has added."""
    changed, sources = _reshaped(people, members, view)
    # Until the fringe is added, the box of a silhouette tells the pose network whom to look at.
    for index, source in sources.items():
        changed[index] = _described(changed[index], source, changed, finder)
    for index, source in sources.items():
        rest = source if index < len(people) else _nearer_to(changed[index], changed[people.index(source)], source)
        changed[index] = united(changed[index], rest.as_fringe())
    return changed


def _reshaped(
    people: Sequence[Detection], members: Collection[int], view: View
) -> tuple[list[Detection], dict[int, Detection]]:
    """Everybody with the silhouette that a look gives them, and for each new silhouette, whose it was before."""
    indices = [index for index, each in enumerate(people) if intersection(each.box, view.window)]
    near, changed, sources = [people[each] for each in indices], [*people], dict[int, Detection]()
    parts, masks = view.parts_of(near), shared_out(near, [indices.index(each) for each in members], view)
    for key, mask in masks.items():
        donor = max(near, key=lambda each: (each.silhouette_in(view.window) & mask).sum())
        if (new := cropped(parts * mask, view.window, donor.score)) is None:
            continue
        if key >= len(near):  # somebody whom the segmenter has merged with another
            sources[len(changed)] = donor
            is_evident = view.has_head(mask) or (view.has_body(mask) and not donor.is_glimpse)
            changed.append(replace(new, is_glimpse=not is_evident))
        elif indices[key] in members:
            sources[indices[key]], changed[indices[key]] = near[key], _with_silhouette(near[key], new, view.window)
        else:  # a neighbour who is too small or cut off to be judged, and only gains
            changed[indices[key]] = united(near[key], replace(new, score=0))
    for index in (each for each in members if indices.index(each) not in masks):  # they were a piece of another
        changed[index] = replace(people[index], is_glimpse=True)
    return changed, sources


def _with_silhouette(person: Detection, new: Detection, window: Box) -> Detection:
    """Somebody with a new silhouette in a window, and without a fringe."""
    outside = person.cells * person.silhouette
    outside[slices(intersection(window, person.box) or person.box, person.box)] = 0
    new = united(new, cropped(outside, person.box, 0) or new)
    return replace(person, left=new.left, top=new.top, cells=new.cells, score=max(person.score, new.score))


def _described(person: Detection, source: Detection, people: Sequence[Detection], finder: Finder) -> Detection:
    """Somebody whose silhouette was redrawn from a source, with joints and a head that fit it."""
    shared = int((person.silhouette & source.silhouette_in(person.box)).sum())
    if shared >= _SAME * (_size(person) ** 2 + _size(source) ** 2 - shared):
        return person
    face = Head(*np.array(person.head).tolist()) if has_face(person) else None
    new = finder.described(person, face, person.hands, [each for each in people if each is not person])
    new = united(new, replace(person, cells=person.cells * has_values(person.cells, DETAILS)))
    # If the pose network fails now, what it found before goes to the person on whom it lies.
    old = with_landmarks_in(person, source, person.silhouette_in(source.box))
    if old.has_joints and not new.has_joints and person.keypoints is source.keypoints:
        new = replace(new, keypoints=source.keypoints)
    return replace(new, head=old.head) if new.head is None and not has_face(old) else new


def _nearer_to(person: Detection, other: Detection, both: Detection) -> Detection:
    """Those cells of a detection of two people that are nearer to the first."""
    one, two = (imaging.distance_transform(~each.silhouette_in(both.box)) for each in (person, other))
    return cropped(both.cells * (one <= two), both.box, 0) or person
