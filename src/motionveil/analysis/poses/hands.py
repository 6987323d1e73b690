"""Hands are found in wide squares, which forgive a poor guess. Their fingers are then measured in tight ones."""

from collections.abc import Sequence
from dataclasses import replace

import numpy as np

from ..._core.types import Float32Array
from ...scene.keypoints import BODY, HANDS, HIP, WRIST, hands_overlap, reach_of, size_of_hand
from ...scene.scene import Detection, Keyframe
from ..landmarks import Finder, is_same_hand
from ..plausibility import with_covered

_LOOKS = 3  # at most, for one hand
_SURE = 0.8  # least confidence of a look
_SETTLED = 0.1  # mean move of the landmarks, in palms, after which no further look is taken
_LITTLE = 0.1  # palms by which a finger may move; half the radius of its cover
_LEAD = 0.5  # upper arms by which one of two hands that overlap is put in front
_CLEARER = 3.0  # factor by which the network's doubt about that one is smaller


def with_exact_hands(keyframe: Keyframe, finder: Finder) -> Keyframe:
    """A keyframe with the same hands, whose landmarks and depths are more exact."""
    hands = [hand for each in keyframe.detections for hand in each.hands]

    def measured(person: Detection) -> Detection:
        keypoints, doubts = np.array(person.keypoints), [1.0, 1.0]
        for side, group in enumerate(HANDS):
            if keypoints[group].any():
                others = [each for each in hands if not is_same_hand(each, keypoints[group])]
                keypoints[group], doubts[side] = _settled(keypoints[group], others, finder)
        return replace(with_former_fingers(person, keypoints, finder.grid), keypoints=_ordered(keypoints, doubts))

    return replace(keyframe, detections=tuple(measured(each) if each.hands else each for each in keyframe.detections))


def _settled(found: Float32Array, others: Sequence[Float32Array], finder: Finder) -> tuple[Float32Array, float]:
    """A hand (21, 4) after further looks, unless these lose it or slip onto another; and 1 minus its confidence."""
    hand, doubt = found, 1 - _SURE
    for _ in range(_LOOKS):
        new, confidence = finder.hand_again(hand)
        if confidence < _SURE or not is_same_hand(new, found) or any(is_same_hand(new, each) for each in others):
            break
        step, hand, doubt = np.hypot(*(new - hand)[:, :2].T).mean(), new, 1 - confidence
        if step < _SETTLED * size_of_hand(hand):
            break
    return hand, doubt


def with_former_fingers(person: Detection, keypoints: Float32Array, grid: tuple[int, int]) -> Detection:
    """Somebody whose fingers stay covered if new keypoints (64, 4) move any. A blurred thumb may be in both places."""
    former = np.array(person.keypoints)
    if all(abs(keypoints - former)[each, :2].max() <= _LITTLE * size_of_hand(former[each]) for each in HANDS):
        return person
    former[BODY] = 0
    return with_covered(person, former, None, grid)


def _ordered(keypoints: Float32Array, doubts: Sequence[float]) -> Float32Array:
    """Keypoints (64, 4) in which the clearer of two hands that overlap is the nearer. The pose network cannot tell."""
    if hands_overlap(keypoints) and _CLEARER * min(doubts) < max(doubts):
        front = int(np.argmin(doubts))
        keypoints, lag = keypoints.copy(), keypoints[WRIST + front, 3] - keypoints[WRIST + 1 - front, 3]
        keypoints[WRIST + front : HIP : 2, 3] -= max(0, lag + _LEAD * reach_of(keypoints))
    return keypoints
