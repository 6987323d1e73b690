"""Corrects people in close-up. Their cover as a whole stays the same.

The segmenter sees only a piece of them at a time: it takes a fist for a head, trousers for a top, and a table for
their lap. The pose network fails too. DINOv2 sees them whole, and its patches are fine enough at that size.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import replace

import numpy as np

from .. import imaging
from .._core.types import BODY_PARTS, Mask, UInt8Array
from ..scene.scene import FRINGE, HEAD, Detection, has_values, slices, whole
from .opinion import STALE, Opinion
from .plausibility import has_face, within_frame

_LARGE = 4.0  # least root of the area of a close-up, in patches
_PRIOR, _LEVEL = 0.5, 2.0  # in logits: the weight of the segmenter's outline, and the highest level of DINOv2's
_CLEAR = 0.97  # probability from which a cell of the fringe may join the silhouette
_HEAD, _MAYBE = 0.4, 0.2  # probabilities of a head
_AROUND = 3.0  # patches around the core of a large head that may be more of it
_OF_LEGS = 0.3  # share of legs from which an outline stays, as ankles are thinner than a patch
_SURE = 0.75  # score of somebody in plain view
_FACE = [1 + BODY_PARTS.index(name) for name in ("forehead", "eyes", "cheek", "lips")]
_HAND, _LEG = (1 + BODY_PARTS.index(name) for name in ("hand", "leg"))


def with_close_ups(people: Sequence[Detection], opinion: Opinion, look: Callable[[], Opinion]) -> list[Detection]:
    """The people in a frame, with DINOv2's outlines and parts for close-ups. look: renews a stale opinion."""
    chosen = [each for each in people if _size(each, opinion) >= _LARGE and not _has_sure_joints(each)]
    if not any(_is_cut_off(each, opinion.grid) for each in chosen):
        return [*people]
    if any(opinion.is_stale[slices(each.box)][each.silhouette].mean() > STALE for each in chosen):
        opinion = (new := look())._replace(head=np.maximum(new.head, opinion.head))
    people = [*people]
    for index, person in enumerate(people):
        if person in chosen:
            people[index] = _redrawn(person, [each for each in people if each is not person], opinion)
    return people


def _size(person: Detection, opinion: Opinion) -> float:
    return float(np.sqrt(np.count_nonzero(person.silhouette)) / opinion.patch)


def _is_cut_off(person: Detection, grid: tuple[int, int]) -> bool:
    return bool(abs(np.subtract(person.box, whole(grid))).min() <= 1)


def _has_sure_joints(person: Detection) -> bool:
    """Whether a high score, a face or legs bear out the pose network, whose outlines are finer."""
    has_legs = (person.cells == _LEG).sum() > _OF_LEGS / 2 * person.silhouette.sum()
    return within_frame(person).has_joints and bool(person.score >= _SURE or has_face(person) or has_legs)


def _redrawn(person: Detection, others: Sequence[Detection], opinion: Opinion) -> Detection:
    local, cells = opinion.within(person.box), person.cells
    # A head in their fringe may be that of a neighbour who was missed.
    is_taken = np.any([local.head >= _HEAD, *(_is_drawn(each.within(person.box)) for each in others)], 0)
    inside = _outline(person, opinion) & (person.silhouette | (~is_taken & (local.person >= _CLEAR)))
    inside |= person.silhouette & (local.parts == _HAND)
    # DINOv2 can miss fingers, and most of a blurred face. They must stay covered if only those parts are hidden.
    no_head = imaging.distance_transform(opinion.head >= _HEAD) < opinion.patch
    no_head[slices(person.box)] &= ~has_values(cells, _FACE)
    is_near = imaging.distance_transform(no_head)[slices(person.box)] <= _AROUND * opinion.patch
    is_head = has_values(cells, HEAD) & (is_near | (local.head >= _MAYBE))
    stays = has_values(cells, [0, *_FACE, _HAND]) | is_head | (inside & (local.bound < 0.5))
    return replace(person, cells=np.where(stays, cells, np.where(inside, local.parts, np.uint8(FRINGE))))


def _is_drawn(cells: UInt8Array) -> Mask:
    return has_values(cells, range(1, FRINGE))


def _outline(person: Detection, opinion: Opinion) -> Mask:
    """Where DINOv2 is at least half as sure as on most of somebody. It is faintly so of whatever they touch."""
    probability, own = opinion.person[slices(person.box)].clip(0.01, 0.99), person.silhouette
    logits = np.log(probability / (1 - probability))
    level = min(float(np.median(logits[own])) / 2, _LEVEL)
    if level <= 0 or (opinion.parts[slices(person.box)] == _LEG)[own].mean() > _OF_LEGS:
        return own
    return np.asarray(imaging.smooth(logits + np.where(own, _PRIOR, -_PRIOR), opinion.patch / 10) > level)
