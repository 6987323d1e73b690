"""Without joints, a hand is known by its path. The networks call it left or right, and one person's or another's.

So hands get tracks of their own. One that lasts is drawn once in every keyframe; all others are only covered.
"""

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import count
from typing import NamedTuple

import numpy as np

from .._core.types import BODY_PARTS, Float32Array
from ..imaging import distance_transform
from ..scene.bones import hand_between
from ..scene.context import with_context
from ..scene.keypoints import HANDS, KEYPOINTS, VISIBLE, size_of_hand, with_sides_of
from ..scene.scene import Detection, Keyframe, union, whole
from .following import shift_between
from .landmarks import hull_of, is_same_hand
from .persistence import holds
from .plausibility import corrected
from .tracking import best_pairs
from .tuning import Tuning
from .votes.voters import is_drawn

_SECONDS = 2.0  # before and after, over which a hand is judged
_STEP = 2.0  # palms that it moves between two sightings, at most
_APART = 0.75  # least palms between two hands; any nearer, the network has read one in two ways
_MISSED = -0.6  # the evidence of a keyframe that lacks it
_COVERED = 0.5  # least share of an interpolated hand that lies within the cover of its owners
_LEGS, _LEG = 0.3, 1 + BODY_PARTS.index("leg")  # least share of legs in a pair of legs


class _Sighting(NamedTuple):
    time: float
    hand: Float32Array  # (21, 4)
    owners: list[int]  # the tracks in which it was found


class _Step(NamedTuple):
    """A keyframe, which stands for some seconds. hands: by their own tracks."""

    time: float
    seconds: float
    keyframe: Keyframe
    hands: dict[int, _Sighting]


def with_tracked_hands(keyframes: Iterable[Keyframe], found: Iterable[Keyframe], tuning: Tuning) -> Iterator[Keyframe]:
    """Yield keyframes in which figures without joints have the hands that last. found: the same before smoothing."""
    for now, near in with_context(_tracked(keyframes, found, tuning), _SECONDS):
        keyframe = now.keyframe
        drawn = (each for each in keyframe.detections if is_drawn(each) and not each.has_joints)
        hands = {each: dict[int, Float32Array]() for each in drawn}
        keys = Counter(key for each in near for key in each.hands if hands)
        for key in sorted(keys, key=lambda key: (key not in now.hands, -keys[key])):
            hand, taken = _hand_at(key, now, near), [one for each in hands.values() for one in each.values()]
            if hand is None or _is_drawn_already(hand, keyframe, taken):
                continue
            owner = _owner(hand, key, [each for each in hands if len(hands[each]) < 2], now, near)
            # A fast hand can have several tracks. Two are two hands only if they are found together.
            together = (each for each in near if owner and {key, *hands[owner]} <= each.hands.keys())
            if owner and any(together) and _lasts(key, owner, now, near, tuning):
                hands[owner][key] = _steadied(hand, owner) if key in now.hands else hand
        changed = {each: _with_hands(each, [*own.values()], keyframe.grid) for each, own in hands.items()}
        yield replace(keyframe, detections=tuple(changed.get(each, each) for each in keyframe.detections))


def _tracked(keyframes: Iterable[Keyframe], found: Iterable[Keyframe], tuning: Tuning) -> Iterator[_Step]:
    last, keys = dict[int, _Sighting](), count()
    for keyframe, (now, past) in zip(keyframes, with_context(found, tuning.patience, waits=False), strict=True):
        last = {key: each for key, each in last.items() if each.time >= past[0].time and now.flows is not None}
        seen = _sightings(now)
        # Flow follows the camera, but can leave a hand for what is behind it.
        places = [(each.hand, _moved(each, now.time, past)) for each in last.values()] if seen else []
        affinities = [max(_affinity(each.hand, one) for one in both) for each in seen for both in places]
        scores = np.reshape(affinities, (len(seen), len(places)))
        scores *= [np.exp((each.time - now.time) / tuning.patience) for each in last.values()] if seen else 1
        known = {row: [*last][column] for row, column in best_pairs(scores) if scores[row, column]}
        hands = {known.get(row, next(keys)): each for row, each in enumerate(seen)}
        last |= hands
        seconds = now.time - past[-2].time if len(past) > 1 and now.flows is not None else np.inf
        yield _Step(now.time, float(np.clip(seconds, 1e-3, tuning.keyframe_seconds)), keyframe, hands)


def _sightings(keyframe: Keyframe) -> list[_Sighting]:
    """Each hand once, even if it is found in several people."""
    seen = list[_Sighting]()
    for person in keyframe.detections:
        for hand in _shown(person):
            if same := next((each for each in seen if is_same_hand(hand, each.hand)), None):
                same.owners.append(person.track)
            else:
                seen.append(_Sighting(keyframe.time, hand, [person.track]))
    return seen


def _shown(person: Detection) -> list[Float32Array]:
    return [each for each in person.hands if each[0, 2] >= VISIBLE]


def _distance(one: Float32Array, two: Float32Array) -> float:
    """Between the centres of two hands (21, 4), in palms of the smaller."""
    return float(np.hypot(*(one - two)[:, :2].mean(0))) / (min(size_of_hand(one), size_of_hand(two)) + 1)


def _affinity(hand: Float32Array, last: Float32Array) -> float:
    """How well a hand (21, 4) continues another, by place and shape; 0 if it is too far away."""
    misfit = float(np.hypot(*(hand - last)[:, :2].T).mean()) / (size_of_hand(last) + 1)
    return (_distance(hand, last) < _STEP) / (0.1 + misfit)


def _moved(seen: _Sighting, time: float, keyframes: Sequence[Keyframe]) -> Float32Array:
    shift = shift_between(seen.hand[::4, :2], seen.time, time, keyframes)
    return seen.hand if shift is None else seen.hand + np.pad(shift, (0, 2))


def _hand_at(key: int, now: _Step, near: Sequence[_Step]) -> Float32Array | None:
    """The hand (21, 4) of a track, as found or between two sightings; None beyond its ends."""
    if key in now.hands:
        return now.hands[key].hand
    seen = [each.hands[key] for each in near if key in each.hands]
    before, after = ([each for each in seen if side * (each.time - now.time) > 0] for side in (-1, 1))
    if not (before and after):
        return None
    ends, keyframes = (before[-1], after[0]), [each.keyframe for each in near]
    ways = [each.hand for each in ends], [_moved(each, now.time, keyframes) for each in ends]
    first, second = min(ways, key=lambda way: _distance(*way))
    return hand_between(first, second, (now.time - ends[0].time) / (ends[1].time - ends[0].time))


def _steadied(hand: Float32Array, owner: Detection) -> Float32Array:
    """The hand (21, 4) that smoothing has given somebody in the place of one that was found, if any."""
    there = (each for each in _shown(owner) if _distance(each, hand) < _APART)
    return min(there, key=lambda each: abs(each - hand).sum(), default=hand)


def _is_drawn_already(hand: Float32Array, keyframe: Keyframe, others: Sequence[Float32Array]) -> bool:
    """Whether a hand (21, 4) is among others, or on an arm of a figure with joints."""
    on_arms = (one for each in keyframe.detections if each.has_joints and is_drawn(each) for one in _shown(each))
    return any(is_same_hand(hand, each) for each in on_arms) or any(_distance(hand, each) < _APART for each in others)


def _owner(
    hand: Float32Array, key: int, people: Sequence[Detection], now: _Step, near: Sequence[_Step]
) -> Detection | None:
    """The one beside the hand (21, 4) of a track in whom it is found most often, unless they have joints."""
    owners, grid = [one for each in near if key in each.hands for one in each.hands[key].owners], now.keyframe.grid
    hull, theirs = hull_of(hand, grid), union((each for each in now.keyframe.detections if each.track in owners), grid)
    if key not in now.hands and theirs[hull].sum() < _COVERED * hull.sum():
        return None
    around = distance_transform(~hull) <= size_of_hand(hand)
    possible = [each for each in people if each.track in owners and each.within(whole(grid))[around].any()]
    possible += (each for each in now.keyframe.detections if each.has_joints and is_drawn(each))
    owner = max(possible, key=lambda each: (each.is_hand, owners.count(each.track)), default=None)
    return owner if owner in people else None


def _lasts(key: int, owner: Detection, now: _Step, near: Sequence[_Step], tuning: Tuning) -> bool:
    """Whether the hand of a track is found often enough while its owner is there. A lone hand needs no proof."""
    if owner.is_hand:
        return True
    track = {one: each for each in near for one in each.keyframe.detections if one.track == owner.track}
    track = {one: each for one, each in track.items() if one.silhouette.any()}
    # Beside a pair of legs that passes the camera, a hand without an arm would float.
    if owner.head is None and sum((one.cells == _LEG).sum() - _LEGS * one.silhouette.sum() for one in track) > 0:
        return False
    evidence = [each.seconds * (1 if key in each.hands else _MISSED) for each in track.values()]
    beyond = min(sum(evidence), 0)  # what is mostly missing needs as much evidence at the ends as in the middle
    return holds([beyond, *evidence, beyond], 1 + [*track].index(owner), tuning.lasting_seconds)


def _with_hands(person: Detection, hands: Sequence[Float32Array], grid: tuple[int, int]) -> Detection:
    """Somebody without joints with up to two hands (21, 4). Those that they had stay covered."""
    keypoints = np.zeros((len(KEYPOINTS), 4), np.float32)
    for group, hand in zip(HANDS, hands, strict=False):
        keypoints[group] = hand
    if person.keypoints is not None:
        keypoints = with_sides_of(keypoints, person.keypoints)
        person = corrected(person, keypoints, grid)
    return replace(person, keypoints=keypoints if hands else None)
