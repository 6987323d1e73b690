"""Completes those whom the segmenter sees only in part, or loses: in a fall, behind a pole, or in a fast pan.

DINOv2 looks at them closely. It only adds to the cover, as it can miss somebody altogether who lies on a bed.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from itertools import islice

import numpy as np

from .. import imaging
from .._core.types import Mask
from ..networks.dinov2 import OwnerMaps
from ..scene.keypoints import Head
from ..scene.scene import FRINGE, HEAD, Box, Detection, cropped, has_values, union, united, whole
from .close_ups import has_sure_joints, is_close_up
from .landmarks import Finder
from .opinion import Opinion
from .ownership import misfit
from .people import window_around
from .plausibility import has_face

_SCORES, _LENGTHS = (0.3, 0.65), (0.2, 0.9)  # of those who get a look; lengths are relative to the short side
_MOST = 3  # looks in a frame
_RIM = 0.015  # by which DINOv2 errs at outlines, relative to its window
_GAIN = 1.15  # factor by which a silhouette must grow, for the pose network to try again
_GONE, _BACK = 0.2, 0.15  # shares of somebody's last silhouette: the most that is covered now, the least seen again
_UNCONVINCING, _DECAY = 0.49, 0.93  # the score of somebody who is found again: its limit, and its factor each time
Look = Callable[[Box], tuple[Opinion, OwnerMaps]]  # what DINOv2 sees in a window of the frame


def completed(found: Sequence[Detection], look: Look, finder: Finder) -> list[Detection]:
    """The people in a frame, with more of those who are uncertain."""
    people = [*found]
    for person in sorted((each for each in found if _is_partial(each, finder.grid)), key=lambda each: -each.score)[
        :_MOST
    ]:
        window, others = (
            window_around(person.box, finder.grid)[0] or person.box,
            [each for each in people if each is not person],
        )
        more = _with_rest(person, others, window, *look(window))
        if more.silhouette.sum() > _GAIN * person.silhouette.sum():
            face = Head(*np.array(person.head).tolist()) if has_face(person) else None
            again = finder.described(more, face, person.hands, others)
            if has_sure_joints(again):  # its finer outline must not take a head from what is hidden as one
                more = united(again, replace(person, cells=person.cells * has_values(person.cells, HEAD)))
        people[people.index(person)] = more
    return people


def recovered(
    found: Sequence[Detection], expected: Iterable[Detection], look: Look, grid: tuple[int, int]
) -> list[Detection]:
    """What DINOv2 still sees of those who are expected in a frame, but were not found.

    It may be only a part of them, or somebody else. So it is marked as assumed, and adds to the cover of their track
    instead of continuing it. Its score falls each time, so that a thing is not followed for ever.
    """
    people = [*found]
    for last in islice(
        (each for each in expected if _deserves_look(each, grid) and _is_gone(each, people, grid)), _MOST
    ):
        if window := window_around(last.box, grid)[0]:
            opinion, owners = look(window)
            mask = _attached(last, people, window, _seen(opinion, owners))
            if (mask & _drawn(last, window)).sum() > _BACK * last.silhouette.sum():
                cells = np.where(mask, opinion.parts, imaging.dilate(mask, 2 * _rim(mask)) * np.uint8(FRINGE))
                people += filter(None, [cropped(cells, window, min(_DECAY * last.score, _UNCONVINCING))])
    return [replace(each, is_assumed=True) for each in people[len(found) :]]


def _deserves_look(person: Detection, grid: tuple[int, int]) -> bool:
    is_medium = _LENGTHS[0] < max(person.cells.shape) / min(grid) < _LENGTHS[1]
    return is_medium and person.score >= _SCORES[0] and bool(person.silhouette.any()) and not is_close_up(person, grid)


def _is_partial(person: Detection, grid: tuple[int, int]) -> bool:
    return person.score < _SCORES[1] and _deserves_look(person, grid) and not has_sure_joints(person)


def _is_gone(last: Detection, people: Sequence[Detection], grid: tuple[int, int]) -> bool:
    covered = union(people, grid)[_drawn(last, whole(grid))]
    return bool(covered.sum() < _GONE * covered.size)


def _with_rest(
    person: Detection, others: Sequence[Detection], window: Box, opinion: Opinion, owners: OwnerMaps
) -> Detection:
    """Add what is attached to somebody. If it is a mere rim, or may be somebody else's, it is only covered."""
    own, seen = _drawn(person, window), _seen(opinion, owners)
    if seen[own].mean() < 0.5:
        return person
    mask, cost = _attached(person, others, window, seen), misfit(own, owners)
    is_more = imaging.dilate(mask & ~imaging.dilate(own, 2 * _rim(own)), 2 * _rim(own) + 1)
    cells = np.where(is_more & (cost is not None and cost < 1), opinion.parts, np.uint8(FRINGE))
    return united(person, cropped(cells * mask, window, 0) or person)


def _seen(opinion: Opinion, owners: OwnerMaps) -> Mask:
    """Where both heads of DINOv2 see a person."""
    return (opinion.person >= 0.5) & (imaging.resize_map(owners.logits, opinion.grid) > 0)


def _attached(person: Detection, others: Iterable[Detection], window: Box, seen: Mask) -> Mask:
    """The pieces of a mask that overlap somebody, once the others are taken out of it."""
    taken = np.any([np.zeros_like(seen), *(_drawn(each, window) for each in others)], 0)
    pieces = imaging.components(free := seen & ~imaging.dilate(taken, 2 * _rim(seen)))
    return np.isin(pieces, pieces[free & _drawn(person, window)])


def _drawn(person: Detection, window: Box) -> Mask:
    return has_values(person.within(window), range(1, FRINGE))


def _rim(mask: Mask) -> float:
    return _RIM * int(max(mask.shape))
