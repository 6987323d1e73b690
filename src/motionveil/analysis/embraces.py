"""In an embrace, a forearm that points at somebody's own back is their partner's. Lengths are in upper arms.

The pose network sees one person at a time, and gives them any arm that lies on them.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import permutations, starmap

import numpy as np

from .._core.types import Float32Array
from ..scene.context import with_context
from ..scene.keypoints import ELBOW, FAINT, HANDS, LIMBS, VISIBLE, WRIST, Head, direction, reach_of
from ..scene.scene import Detection, Keyframe, intersection
from .bodies import TRUNK
from .plausibility import corrected

_SECONDS = 2.0  # before and after
_CLOSE = 1.5  # between two trunks, at most. Side by side, they are farther apart
_ALIKE = 1.4  # largest ratio of their sizes
_FACING = 1.1  # least sum of `Head.ahead_x` of both, each towards the other
_BACKWARDS = 0.6, 0.3  # least cosine of such a forearm, and least distance of its wrist behind the shoulder
_SPAN = 2.3  # from a shoulder to its wrist, at most
_SAME = 0.7  # distance up to which two wrists are the same


def without_borrowed_arms(keyframes: Iterable[Keyframe]) -> Iterator[Keyframe]:
    """Yield keyframes in which such arms are only covered, and drawn on the partner if they lack one."""
    return starmap(_exchanged, with_context(keyframes, _SECONDS))


def _exchanged(keyframe: Keyframe, near: Sequence[Keyframe]) -> Keyframe:
    people = [each for each in keyframe.detections if each.number and each.has_joints]
    points = {each: np.array(each.keypoints) for each in people}
    pairs = ((one, two) for one, two in permutations(people, 2) if intersection(one.box, two.box))
    moves = {(one, side): two for one, two in pairs for side in _borrowed(one, two, near)}
    for one, side in moves:
        points[one][LIMBS[side], 2] = points[one][LIMBS[side], 2].clip(max=FAINT)
    for (one, side), two in moves.items():
        points[two] = _with_arm(points[two], np.array(one.keypoints), side)
    found = (corrected(each, points[each], keyframe.grid) if each in points else each for each in keyframe.detections)
    return replace(keyframe, detections=tuple(found))


def _borrowed(person: Detection, partner: Detection, near: Sequence[Keyframe]) -> list[int]:
    """The sides on which somebody has an arm of another. With fingers, it is left to `without_double_hands`."""
    keypoints, others = np.array(person.keypoints), np.array(partner.keypoints)
    least, reach = sorted(map(reach_of, (keypoints, others)))
    own, theirs = (each[:, :2] @ (1, 1j) / reach for each in (keypoints, others))
    back = np.sign((apart := (own - theirs)[TRUNK].mean()).real)
    if abs(apart) > _CLOSE or reach > _ALIKE * least:
        return []
    return [
        side
        for side, wrist in enumerate(own[WRIST : WRIST + 2])
        if keypoints[HANDS[side].start, 2] < VISIBLE <= keypoints[WRIST + side, 2]
        and (back * np.real([direction(wrist - own[ELBOW + side]), wrist - own[side]]) > _BACKWARDS).all()
        and abs(wrist - theirs[:ELBOW]).min() < _SPAN
        and back * (_facing(partner, near) - _facing(person, near)) > _FACING
    ]


def _facing(person: Detection, near: Sequence[Keyframe]) -> float:
    """Somebody's usual `Head.ahead_x`. While two embrace, networks confuse their faces too."""
    heads = (each.head for keyframe in near for each in keyframe.detections if each.track == person.track)
    return float(np.median([Head(*each).ahead_x for each in heads if each is not None] or 0))


def _with_arm(keypoints: Float32Array, other: Float32Array, side: int) -> Float32Array:
    """Keypoints (64, 4) with an arm of others in the place of an unseen one, unless they have it already."""
    keypoints, arm, wrists = keypoints.copy(), other[LIMBS[side]], keypoints[WRIST : WRIST + 2]
    is_seen = (wrists[:, 2] >= VISIBLE) | [keypoints[each].any() for each in HANDS]
    if is_seen.all() or (np.hypot(*(wrists - arm[1])[is_seen, :2].T) < _SAME * reach_of(keypoints)).any():
        return keypoints
    arm[:, 3] += (keypoints - other)[:ELBOW, 3].mean()
    own = min(np.flatnonzero(~is_seen).tolist(), key=lambda each: abs(keypoints[each, 3] - arm[0, 3]))
    arm[0, :2] += (keypoints[own] - other[side])[:2] / 3  # the elbow was drawn towards the wrong shoulder
    keypoints[LIMBS[own]] = arm
    return keypoints
