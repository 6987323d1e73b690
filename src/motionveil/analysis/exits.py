"""A head that leaves the frame for a moment does not stick to its edge.

The pose network squeezes it into the picture, and gaps are bridged within the picture. But flow follows it out.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import islice, product
from typing import NamedTuple

import numpy as np

from .._core.types import Float32Array
from ..scene.context import with_context
from ..scene.keypoints import Head
from ..scene.scene import Detection, Keyframe
from .following import is_out_of_view, shift_of_head
from .people import is_cut_off
from .plausibility import has_face, with_covered, with_former_head, without_joints

_SECONDS = 1.5  # for which a head is followed
_DRIFT = 3.0  # radii by which its paths from before and after may miss each other
_VIEWS = 2  # that are tried on each side, as DINOv2 can take a neck at the edge for a head


class _View(NamedTuple):
    """A head (10,) that is seen some seconds from now, and the same where flow has it now."""

    seconds: float
    head: Float32Array
    moved: Float32Array


def with_exits(keyframes: Iterable[Keyframe]) -> Iterator[Keyframe]:
    """Yield keyframes in which such heads are beyond the frame. Where they would have been stays covered."""
    for keyframe, near in with_context(keyframes, _SECONDS):
        yield replace(keyframe, detections=tuple(_with_exit(each, keyframe, near) for each in keyframe.detections))


def _is_seen(person: Detection) -> bool:
    """Whether the face network or DINOv2 bears a head out."""
    return has_face(person) or (person.head is not None and person.turn is not None)


def _with_exit(person: Detection, keyframe: Keyframe, near: Sequence[Keyframe]) -> Detection:
    grid, now = keyframe.grid, keyframe.time
    if _is_seen(person) or person.former_head is not None or not (is_cut_off(person, grid) and person.silhouette.any()):
        return person
    pairs = product(_views(person.track, now, near, -1), _views(person.track, now, near, 1))
    if (pair := next((each for each in pairs if _agree(*each)), None)) is None:
        return person
    share = pair[0].seconds / (pair[0].seconds + pair[1].seconds)
    head, straight = _between(pair[0].moved, pair[1].moved, share), _between(pair[0].head, pair[1].head, share)
    is_there = person.head is not None and np.linalg.norm((person.head - head)[:2]) < head[2]
    if is_there or not is_out_of_view(Head(*head), grid):
        return person
    # Flow may have followed a hand that waves in front of it.
    person = with_former_head(person, straight if person.head is None else person.head, grid)
    if person.has_joints and person.head is not None:  # they were squeezed in with the head
        for pose in (person.keypoints, person.doubted):
            person = with_covered(person, pose, None, grid)
        person = without_joints(person)
    return replace(person, head=head, turn=None)


def _views(track: int, now: float, near: Sequence[Keyframe], side: int) -> Iterator[_View]:
    """Yield the nearest views of a head in the same shot: before a time if side is -1, and after it if side is 1."""
    own = ((each.time, person) for each in near[::side] for person in each.detections if person.track == track)
    seen = ((time, np.array(person.head)) for time, person in own if side * (time - now) > 0 and _is_seen(person))
    for time, head in islice(seen, _VIEWS):
        if (shift := shift_of_head(head, time, now, near)) is not None:
            yield _View(abs(time - now), head, np.r_[head[:2] + shift, head[2:]])


def _agree(one: _View, two: _View) -> bool:
    """Whether flow takes two views to one place. One alone may be of somebody else, or be dragged off by them."""
    return bool(np.linalg.norm((one.moved - two.moved)[:2]) < _DRIFT * min(one.head[2], two.head[2]))


def _between(first: Float32Array, second: Float32Array, share: float) -> Float32Array:
    """A head (10,) between two others, turned like the nearer one, and without an expression."""
    turn = (first if share < 0.5 else second)[3:8]
    return np.asarray(np.r_[(first + share * (second - first))[:3], turn, 1, 0], np.float32)
