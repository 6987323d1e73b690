"""The arms of those who embrace. Lengths are in upper arms.

The pose network sees one person at a time. It gives them any arm that lies on them, and straightens one that wraps.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import permutations, starmap

import numpy as np

from .._core.types import Float32Array
from ..scene.context import with_context
from ..scene.keypoints import ELBOW, FAINT, HANDS, INDEX, LIMBS, VISIBLE, WRIST, Head, direction, reach_of
from ..scene.scene import Detection, Keyframe, intersection, united
from .bodies import TRUNK
from .plausibility import corrected

_SECONDS = 2.0  # before and after
_CLOSE = 1.5  # between two trunks, at most. Side by side, they are farther apart
_ALIKE = 1.4  # largest ratio of their sizes
_FACING = 1.1  # least sum of `Head.ahead_x` of both, each towards the other
_BACKWARDS = 0.6, 0.3  # least cosine of such a forearm, and least distance of its wrist behind the shoulder
_SPAN = 2.3  # from a shoulder to its wrist, at most
_SAME = 0.7  # distance up to which two wrists are the same
_HAND, _FOLD = 0.7, 0.55  # the length of a hand, and the largest share by which an arm that wraps looks shorter
# Between these, an arm comes to be around a partner: its cosine, and how far its wrist is beyond and below their neck.
_AROUND = (0.4, 0.7), (-0.3, 0.0), (-0.9, -0.5)


def without_borrowed_arms(keyframes: Iterable[Keyframe]) -> Iterator[Keyframe]:
    """A forearm that points at somebody's own back is only covered, and drawn on their partner if they lack one."""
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


def with_wrapped_arms(keyframe: Keyframe) -> Keyframe:
    """A keyframe in which no hand sticks out of the back of those who embrace, unless it was seen there."""
    people = [each for each in keyframe.detections if each.number and each.has_joints]
    found = (_wrapped(each, people, keyframe.grid) if each in people else each for each in keyframe.detections)
    return replace(keyframe, detections=tuple(found))


def _wrapped(person: Detection, people: Sequence[Detection], grid: tuple[int, int]) -> Detection:
    """Thresholds would make arms jump, so each move is weighted by its evidence."""
    others = (each for each in people if each is not person and intersection(each.box, person.box))
    partner = max(others, key=lambda each: _closeness(person, each), default=None)
    if partner is None or not (closeness := _closeness(person, partner)):
        return person
    reach = reach_of(keypoints := np.array(person.keypoints))
    own, theirs = (np.array(each.keypoints)[:, :2] @ (1, 1j) / reach for each in (person, partner))
    ahead = np.sign((theirs - own)[TRUNK].mean().real)
    for side in (side for side in (0, 1) if keypoints[HANDS[side].start, 2] < VISIBLE):
        elbow, wrist = own[[ELBOW + side, WRIST + side]]
        seen, beyond = np.interp(keypoints[WRIST + side, 2], (FAINT, VISIBLE), (0, 1)), wrist - theirs[:ELBOW].mean()
        evidence = ahead * direction(wrist - elbow).real, ahead * beyond.real, beyond.imag
        around = np.prod([np.interp(*each, (0, 1)) for each in zip(evidence, _AROUND, strict=True)])
        if not seen * around:
            continue
        # Both bones look shorter by the same factor, so that neither turns over.
        upper, lower = reach * abs(elbow - own[side]), reach * abs(wrist - elbow)
        step = min(_overshoot(keypoints, side, united(person, partner), grid), _FOLD * (upper + lower))
        steps = -seen * around * step * direction(wrist - elbow) * np.r_[upper / (upper + lower + 1e-6), 1, 1, 1, 1]
        keypoints[LIMBS[side], :2] += closeness * np.column_stack([steps.real, steps.imag])
    return corrected(person, keypoints, grid)


def _closeness(person: Detection, other: Detection) -> float:
    """From 0 to 1, how clearly two people with joints are close enough to embrace."""
    one, two = np.array(person.keypoints), np.array(other.keypoints)
    least, reach = sorted(map(reach_of, (one, two)))
    excess = max(np.hypot(*(one - two)[TRUNK, :2].mean(0)) / reach / _CLOSE, reach / least / _ALIKE)
    return float(np.interp(excess, (1, 1.2), (1, 0)))


def _overshoot(keypoints: Float32Array, side: int, pair: Detection, grid: tuple[int, int]) -> float:
    """By how much a hand sticks out of a silhouette, along its forearm, in cells; at most by its arm."""
    elbow, wrist, knuckle = keypoints[np.add([ELBOW, WRIST, INDEX], side), :2] @ (1, 1j)
    tip = wrist + _HAND * (reach := reach_of(keypoints)) * direction(knuckle - wrist + 0.1 * (wrist - elbow))
    for step in np.linspace(0, 2 * reach, 40) * direction(wrist - elbow):
        x, y = np.clip([round((tip - step).real), round((tip - step).imag)], 0, np.subtract(grid[::-1], 1)).tolist()
        if pair.silhouette_in((x - 1, y - 1, x + 2, y + 2)).any():
            return float(abs(step))
    return 2 * reach
