"""Fingers that are found only now and then neither blink nor leave their wrist."""

from dataclasses import replace

import numpy as np
import pytest

from motionveil._core.types import BODY_PARTS
from motionveil.analysis.fingers import with_lasting_fingers, without_stray_hands
from motionveil.analysis.sightings import sightings
from motionveil.analysis.smoothing import smoothed
from motionveil.analysis.tuning import Tuning
from motionveil.scene.keypoints import (
    ELBOW,
    FAINT,
    HANDS,
    HIP,
    KNEE,
    SHAPED,
    SHOULDER,
    VISIBLE,
    WRIST,
    mirrored,
    reach_of,
)
from motionveil.scene.scene import Detection

from .test_persistence import walker
from .test_smoothing import keyframes_of
from .test_verification import cover_of, refined

SHAPE = np.linspace(0, 12, 21) + 1j * np.resize([0, 2, -1], 21)  # of a hand that points to the right


def waving(degrees: float = 90, hand: float = 1, wrist: float = 1, turn: complex = 1) -> Detection:
    """Somebody whose left forearm has this angle. hand, wrist: their confidences. turn: of the hand against it."""
    keypoints, along = np.array(walker().keypoints), np.exp(1j * np.radians(degrees))
    keypoints[ELBOW, :2] = keypoints[SHOULDER, :2] + (0, 25)
    joints = complex(*keypoints[ELBOW, :2]) + along * np.array([22, 28, 28, 26])
    keypoints[WRIST:HIP:2, :3] = np.column_stack([joints.real, joints.imag, np.full(4, wrist)])
    points = joints[0] + along * turn * SHAPE
    keypoints[HANDS[0], :3] = np.column_stack([points.real, points.imag, np.full(21, hand)]) * bool(hand)
    return replace(walker(), keypoints=keypoints)


def hands_of(people: list[Detection], side: int = 0) -> np.ndarray:
    keyframes = keyframes_of(people)
    people = [each.detections[0] for each in keyframes]
    found = (
        with_lasting_fingers(each, sightings(each, keyframes, index)).keypoints for index, each in enumerate(people)
    )
    return np.array([np.array(each)[HANDS[side]] for each in found])


def test_fingers_last_through_a_gap_that_is_too_long_for_interpolation() -> None:
    people = [waving(hand=not 10 <= index < 16) for index in range(26)]
    found = [np.array(each.detections[0].keypoints) for each in smoothed(keyframes_of(people), Tuning())]
    assert min(each[HANDS[0].start, 2] for each in found) > 0.8


def test_a_missing_hand_turns_with_its_forearm() -> None:
    hands = hands_of([waving(0)] * 5 + [waving(90, hand=0)] + [waving(0)] * 5)
    assert np.allclose(hands[5, :, :2], np.array(waving(90).keypoints)[HANDS[0], :2], atol=3)
    assert (hands[:5, :, 2] == 1).all()


def test_fingers_fade_after_their_last_sighting_and_a_single_one_counts_less() -> None:
    confidences = hands_of([waving()] * 8 + [waving(hand=0)] * 10)[:, 0, 2]
    assert (np.diff(confidences[8:]) < 0).all()
    assert confidences[8] > 0.85 > VISIBLE + 0.03 > confidences[-1]
    assert VISIBLE < hands_of([waving(hand=index == 5) for index in range(11)])[5, 0, 2] < SHAPED


@pytest.mark.parametrize(
    "people",
    [
        [waving(), waving(hand=0, wrist=0.1), waving()],
        [waving(hand=FAINT), waving(hand=0), waving(hand=FAINT)],
        [waving(turn=-1), waving(hand=0), waving(turn=-1)],
    ],
    ids=["hidden wrist", "doubtful hand", "hand that contradicts the joints"],
)
def test_no_fingers_are_made_up(people: list[Detection]) -> None:
    assert np.array_equal(hands_of(people), [np.array(each.keypoints)[HANDS[0]] for each in people])


def test_a_hand_stays_on_its_arm_when_left_and_right_are_confused() -> None:
    people = [waving()] * 3 + [replace(walker(), keypoints=mirrored(np.array(waving(hand=0).keypoints)))]
    assert not hands_of(people)[3].any()
    assert np.allclose(hands_of(people, 1)[3, :, :2], hands_of(people)[0, :, :2], atol=0.01)


@pytest.mark.parametrize("parts", [["hand"], BODY_PARTS])
def test_fingers_that_flash_up_on_an_unseen_arm_are_not_drawn_but_stay_covered(parts: list[str]) -> None:
    people = [waving(180, hand=index in (6, 7), wrist=0.2) for index in range(13)]
    frames = refined([replace(each, cells=each.cells[:, 20:], left=each.left + 20) for each in people])
    x, y = np.array(people[6].keypoints)[HANDS[0].start + 5, :2].astype(int)
    assert np.array(frames[12].subjects[0].keypoints())[HANDS[0].start, 2] < VISIBLE
    assert [cover_of(frames[each], parts)[y, x] for each in (4, 11, 13, 15)] == [False, True, True, True]


@pytest.mark.parametrize(("shift", "is_drawn"), [((4, 0), True), ((0, 15), True), ((0, -15), False), ((40, 0), False)])
def test_a_hand_away_from_its_wrist_is_only_covered(shift: tuple[int, int], is_drawn: bool) -> None:
    keypoints = np.array(waving().keypoints)
    keypoints[HANDS[0], :2] += shift
    (found,) = without_stray_hands(keyframes_of([replace(waving(), keypoints=keypoints)])[0]).detections
    assert bool(found.hands) == is_drawn
    assert np.array_equal(np.array(found.keypoints if is_drawn else found.doubted), keypoints)


def test_a_hand_as_long_as_an_arm_is_not_drawn() -> None:
    assert not without_stray_hands(keyframes_of([waving(turn=3)])[0]).detections[0].hands


@pytest.mark.parametrize(("side", "count"), [(4, 1), (8, 0)])
def test_only_somebody_near_the_camera_can_have_a_huge_hand(side: int, count: int) -> None:
    keypoints = np.array(waving(turn=3).keypoints)
    keypoints[KNEE : KNEE + 2, 1] = 9_000
    (keyframe,) = keyframes_of([replace(waving(), keypoints=keypoints)])
    keyframe = replace(keyframe, changed=np.zeros([round(side * reach_of(keypoints))] * 2, bool))
    assert len(without_stray_hands(keyframe).detections[0].hands) == count
