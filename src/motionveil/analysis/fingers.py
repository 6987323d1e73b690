"""A hand keeps its shape for a moment. The hand network finds small or fast hands only now and then."""

from collections.abc import Sequence
from dataclasses import replace

import numpy as np

from .._core.types import Float32Array
from ..scene.bones import hand_between
from ..scene.keypoints import (
    CLEAR,
    ELBOW,
    HANDS,
    INDEX,
    KNEE,
    PINKY,
    SHAPED,
    VISIBLE,
    WRIST,
    reach_of,
    size_of_hand,
    unit,
)
from ..scene.scene import Detection, Keyframe
from .plausibility import corrected
from .sightings import Sighted

_SECONDS = 0.25  # in which a sighting loses a factor of e
_GAIN = 1.6  # certainty at the end of a long run of sightings; from 1, a hand has its full shape
_ASTRAY = 0.4  # upper arms between a hand and a wrist, from which they do not move together
_HUGE = 0.6  # longest palm, in upper arms, of somebody who is too far away for perspective to enlarge it
_FAR = 0.2  # longest upper arm of theirs, relative to the short side of the frame, if that cuts off their knees
_FLAT, _FOLDED = 0.6, -0.5  # upper arms from which a forearm shows its direction; least cosine of its hand with that
_MOVED = 0.2  # palms from which a finger has left its cover
_STRAY = 0.35, 0.65  # upper arms from which a hand is not drawn: if nearer to the elbow, and in any case


def without_stray_hands(keyframe: Keyframe) -> Keyframe:
    """A hand begins at its wrist. Elsewhere it is a bare forearm, a face or a neighbour's: covered, but not drawn."""

    def checked(person: Detection) -> Detection:
        reach = reach_of(keypoints := np.array(person.keypoints))
        in_frame = np.asarray(((keypoints[:, :2] >= 0) & (keypoints[:, :2] < keyframe.grid[::-1])).all(1))
        for side, group in enumerate(HANDS):
            forearm = [ELBOW + side, WRIST + side]
            to_elbow, to_wrist = np.hypot(*(keypoints[forearm] - keypoints[group.start])[:, :2].T) / reach
            is_far = in_frame[KNEE + side] or reach < _FAR * min(keyframe.grid)
            is_huge = is_far and size_of_hand(keypoints[group]) > _HUGE * reach
            if (
                is_huge
                or _is_folded(keypoints, side)
                or (in_frame[forearm].all() and to_wrist > np.clip(to_elbow, *_STRAY))
            ):
                keypoints[group] = 0
        return corrected(person, keypoints, keyframe.grid)

    return replace(
        keyframe, detections=tuple(checked(each) if each.has_joints else each for each in keyframe.detections)
    )


def _is_folded(keypoints: Float32Array, side: int) -> bool:
    """Whether a hand points back along its forearm. No wrist bends so far."""
    hand, forearm = keypoints[HANDS[side], :2], (keypoints[WRIST + side] - keypoints[ELBOW + side])[:2]
    is_flat = np.hypot(*forearm) > _FLAT * reach_of(keypoints)
    return bool(is_flat and (hand[9] - hand[0]) @ unit(forearm) < _FOLDED * size_of_hand(hand))


def without_unfitting_hands(person: Detection, found: Detection) -> Detection:
    """Somebody whose interpolated hands give way to the wrists that were found. They stay covered.

    `with_lasting_fingers` then moves and turns the hands with their forearms instead.
    """
    if found.keypoints is None or not (found.has_joints and person.has_joints):
        return person
    keypoints = np.array(person.keypoints)
    for side, hand in enumerate(HANDS):
        is_interpolated = keypoints[hand].any() and not found.keypoints[hand].any()
        if (
            is_interpolated
            and found.keypoints[WRIST + side, 2] >= CLEAR
            and not _fits(keypoints[hand], keypoints, side)
        ):
            keypoints[hand] = 0
    return person.drawn_with(keypoints)


def with_found_hands(person: Detection, found: Detection) -> Detection:
    """Fingers that were found at a wrist stay covered, whichever step has since moved or dropped them."""
    if found.keypoints is None or not found.has_joints:
        return person
    keypoints, kept = found.keypoints, [each for each in person.hands if each[0, 2] >= SHAPED]
    for side, hand in enumerate(keypoints[each] for each in HANDS):
        is_at_wrist = np.hypot(*(hand[0] - keypoints[WRIST + side])[:2]) < _STRAY[1] * reach_of(keypoints)
        is_kept = any(abs(each - hand)[:, :2].max() < _MOVED * size_of_hand(hand) for each in kept)
        if hand.any() and is_at_wrist and not is_kept:
            return person.discarding(keypoints)
    return person


def with_lasting_fingers(person: Detection, track: Sequence[Sighted]) -> Detection:
    """Give a wrist the hand that it has just before and after. Its confidence falls as sightings get rarer."""
    own = np.array(person.keypoints)
    for side, group in enumerate(HANDS):
        seen = [each for each in track if each.keypoints[group.start, 2] >= VISIBLE]
        certainty = min(1.0, _GAIN / _SECONDS * sum(each.seconds * np.exp(-abs(each.time) / _SECONDS) for each in seen))
        hand = own[group] if own[group].any() else _between(seen, own, side)
        if hand is not None and _fits(hand, own, side) and (certainty < 1 or not own[group].any()):
            own[group] = hand
            own[group, 2] = VISIBLE + certainty * (SHAPED - VISIBLE)
    return person.drawn_with(own)


def _between(seen: Sequence[Sighted], now: Float32Array, side: int) -> Float32Array | None:
    """The mean of the last hand (21, 4) before and the first after, each at the wrist of keypoints (64, 4)."""
    fitting = (each for each in seen if _fits(each.keypoints[HANDS[side]], each.keypoints, side))
    hands = [(each.time, hand) for each in fitting if _fits(hand := _carried(each.keypoints, now, side), now, side)]
    ends = [each for each in hands if each[0] < 0][-1:] + [each for each in hands if each[0] > 0][:1]
    if len(ends) < 2:
        return ends[0][1] if ends else None
    (start, first), (end, second) = ends
    hand = hand_between(first, second, start / (start - end))
    hand[:, :2] += ((first[0] + second[0]) / 2 - hand[0])[:2]
    return hand


def _fits(hand: Float32Array, keypoints: Float32Array, side: int) -> bool:
    """Whether a hand (21, 4) is drawn, and has about the place and the direction that joints (64, 4) give it."""
    wrist, knuckles = keypoints[WRIST + side], keypoints[[INDEX + side, PINKY + side]].mean(0)
    is_near = np.hypot(*(hand[0] - wrist)[:2]) < _ASTRAY * reach_of(keypoints)
    return bool(
        min(hand[0, 2], wrist[2]) >= VISIBLE and is_near and (hand[9] - hand[0])[:2] @ (knuckles - wrist)[:2] > 0
    )


def _carried(then: Float32Array, now: Float32Array, side: int) -> Float32Array:
    """The hand (21, 4) of keypoints (64, 4), moved and turned with its forearm to that of others."""
    first, second = (each[:, :2] @ (1, 1j) for each in (then, now))
    one, two = (each[[INDEX + side, PINKY + side]].mean() - each[ELBOW + side] for each in (first, second))
    turn = two * one.conjugate() / reach_of(now) ** 2 + 0.1  # a forearm that points at the camera has no direction
    points = second[WRIST + side] + (first[HANDS[side]] - first[WRIST + side]) * np.exp(1j * np.angle(turn))
    return np.column_stack([points.real, points.imag, np.ones(len(points)), then[HANDS[side], 3]])
