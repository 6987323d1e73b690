"""Corrects people in close-up. They lose only cover that is clearly background, and only if they are seen clearly.

The segmenter sees only a piece of them at a time: it takes a fist for a head, trousers for a top, and a table for
their lap. The pose network fails too. DINOv2 sees them whole, and its patches are fine enough at that size.
"""

from collections.abc import Sequence
from dataclasses import replace

import numpy as np

from .. import imaging
from .._core.types import BODY_PARTS, Float32Array, Mask
from ..networks.dinov2 import OwnerMaps
from ..scene.scene import FRINGE, HEAD, Detection, cropped, has_values, slices, whole
from .opinion import Opinion
from .plausibility import has_face, within_frame

_LARGE = 4.0  # least root of the area of somebody whom DINOv2 can outline, in patches
_HUGE = 0.12  # share of the frame from which it does so better than the pose network
_PRIOR, _LEVEL = 0.5, 1.0  # in logits: the weight of the segmenter's outline, and the highest level of DINOv2's
_CORE = 85  # percentile of the logits in a silhouette
_VACANT = -3.0, 0.4  # the logit of one head of DINOv2, and the probability of the other, below which nobody is there
_RIM = 0.45  # patches by which its outlines may err
_HEAD, _MAYBE = 0.4, 0.2  # probabilities of a head
_AROUND = 3.0  # patches around the core of a large head that may be more of it
_OF_LEGS = 0.15  # least share of legs in somebody who shows them
_SURE = 0.75  # score of somebody in plain view
_FACE = [1 + BODY_PARTS.index(name) for name in ("forehead", "eyes", "cheek", "lips")]
_HAND, _ARM, _LEG = (1 + BODY_PARTS.index(name) for name in ("hand", "arm", "leg"))


def has_close_ups(people: Sequence[Detection], opinion: Opinion) -> bool:
    """Whether the frame cuts off somebody large who has no reliable joints, or several who are very large."""
    are_several = sum(is_close_up(each, opinion.grid) for each in people) > 1
    return are_several or any(_is_unclear(each, opinion) and _is_cut_off(each, opinion.grid) for each in people)


def with_close_ups(people: Sequence[Detection], opinion: Opinion, owners: OwnerMaps) -> list[Detection]:
    """The people in a frame, with DINOv2's outlines and parts for close-ups and the large without joints."""
    people, logits = [*people], imaging.resize_map(owners.logits, opinion.grid)
    is_vacant = imaging.distance_transform((logits < _VACANT[0]) & (opinion.person < _VACANT[1])) > _RIM * opinion.patch
    for index, person in enumerate(people):
        if _is_unclear(person, opinion) or is_close_up(person, opinion.grid):
            others, box = [each for each in people if each is not person], slices(person.box)
            people[index] = _redrawn(person, others, opinion, logits[box], is_vacant[box])
    return people


def is_close_up(person: Detection, grid: tuple[int, int]) -> bool:
    """Whether somebody is very large, and cut off by the frame."""
    return bool(person.silhouette.sum() >= _HUGE * grid[0] * grid[1]) and _is_cut_off(person, grid)


def _is_unclear(person: Detection, opinion: Opinion) -> bool:
    return _size(person, opinion) >= _LARGE and not has_sure_joints(person)


def _size(person: Detection, opinion: Opinion) -> float:
    return float(np.sqrt(np.count_nonzero(person.silhouette)) / opinion.patch)


def _is_cut_off(person: Detection, grid: tuple[int, int]) -> bool:
    return bool(abs(np.subtract(person.box, whole(grid))).min() <= 1)


def has_sure_joints(person: Detection) -> bool:
    """Whether a high score, a face or legs bear out the pose network, whose outlines are finer."""
    has_legs = (person.cells == _LEG).sum() > _OF_LEGS * person.silhouette.sum()
    return within_frame(person).has_joints and bool(person.score >= _SURE or has_face(person) or has_legs)


def _redrawn(
    person: Detection, others: Sequence[Detection], opinion: Opinion, logits: Float32Array, is_vacant: Mask
) -> Detection:
    local, cells = opinion.within(person.box), person.cells
    # A head in their fringe may be that of a neighbour who was missed.
    is_taken = np.any([local.head >= _HEAD, *(each.silhouette_in(person.box) for each in others)], 0)
    # DINOv2 is faintly sure of whatever somebody touches, so the level rises with its certainty about them.
    # In a close-up, most of a silhouette can be the table on which an arm rests, so only its core counts.
    certainty = np.percentile(logits[person.silhouette], _CORE if is_close_up(person, opinion.grid) else 50)
    level = min(float(certainty) / 4, _LEVEL)
    inside = imaging.smooth(logits + np.where(person.silhouette, _PRIOR, -_PRIOR), opinion.patch / 10) > level
    inside &= person.silhouette | ~is_taken
    are_legs = (local.parts == _LEG)[person.silhouette].mean() > 2 * _OF_LEGS  # ankles are thinner than a patch
    inside |= person.silhouette & ((local.parts == _HAND) | are_legs | (level <= 0))
    # DINOv2 can miss fingers, and most of a blurred face. They must stay covered if only those parts are hidden.
    no_head = imaging.distance_transform(opinion.head >= _HEAD) < opinion.patch
    no_head[slices(person.box)] &= ~has_values(cells, _FACE)
    is_near = imaging.distance_transform(no_head)[slices(person.box)] <= _AROUND * opinion.patch
    is_head = has_values(cells, HEAD) & (is_near | (local.head >= _MAYBE) | has_sure_joints(person))
    stays = has_values(cells, [0, *_FACE, _HAND]) | is_head | (inside & (local.bound < 0.5))
    cells = np.where(stays, cells, np.where(inside, local.parts, np.uint8(FRINGE)))
    if level >= _LEVEL and is_close_up(person, opinion.grid):  # of others, DINOv2 may miss a whole limb
        cells[is_vacant & (cells == FRINGE) & ~has_values(person.cells, [*HEAD, _ARM])] = 0
    tight = cropped(cells, person.box, 0) or person
    return replace(person, left=tight.left, top=tight.top, cells=tight.cells)
