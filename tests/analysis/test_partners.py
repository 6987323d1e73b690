"""The limbs and shoulders of people who touch, and whom the pose network mixes up."""

from dataclasses import replace

import numpy as np
import pytest

from motionveil.analysis.embraces import with_wrapped_arms, without_borrowed_arms
from motionveil.analysis.merging import divided_by_place
from motionveil.analysis.recovery import with_recovered_limbs
from motionveil.analysis.spikes import without_spikes
from motionveil.analysis.tuning import Tuning
from motionveil.scene.keypoints import BODY, ELBOW, HANDS, VISIBLE, WRIST, Head, reach_of
from motionveil.scene.scene import Detection, united

from .test_limbs import LEFT_ARM, LEFT_LEG, body, keyframe_of, true_joints


def recovered(original: Detection, *people: Detection) -> Detection:
    original = replace(original, keypoints=None).discarding(original.poses[0])
    return with_recovered_limbs(keyframe_of(*people), keyframe_of(original)).detections[0]


def standing(shift: int = 0, ahead: float = 0, track: int = 1) -> Detection:
    keypoints, head = true_joints(), np.array(Head(180 + shift, 60, 17, 0, 1, ahead, 0, 0), np.float32)
    keypoints[BODY, 0] += shift
    return replace(body(LEFT_ARM).shifted(shift, 0), keypoints=keypoints, head=head, track=track, number=track)


@pytest.mark.parametrize("limb", [LEFT_ARM, LEFT_LEG])
def test_a_rejected_limb_returns_only_if_it_fits_the_silhouette_better(limb: list[int]) -> None:
    right, wrong = body(limb), body(limb, (-40, 0))
    found = recovered(right, wrong)
    assert np.array_equal(np.array(found.keypoints), true_joints())
    assert found.doubted is wrong.keypoints
    (posed,) = with_recovered_limbs(keyframe_of(wrong), keyframe_of(right)).detections
    assert (posed is wrong) == (limb is LEFT_ARM)
    assert recovered(wrong, right) is right
    assert recovered(body(limb, confidence=0.5), wrong) is wrong


def test_a_long_arm_does_not_make_a_figure_swell() -> None:
    found = recovered(body(LEFT_ARM, (7, 16)), wrong := body(LEFT_ARM, (-40, 0)))
    assert found is not wrong
    assert reach_of(found.poses[0]) == pytest.approx(reach_of(wrong.poses[0]))


def test_a_pose_that_lies_on_two_people_stays_covered_for_both() -> None:
    one, two, mixed = standing(), standing(90, track=2), true_joints()
    mixed[: BODY.stop : 2, 0] += 90
    pair = divided_by_place(two, {1: replace(united(one, two), keypoints=mixed)}, {1: one, 2: two}, Tuning())
    assert [(each.has_joints, len(each.poses)) for each in pair.values()] == [(False, 1)] * 2


def test_nobody_gets_the_leg_of_a_neighbour() -> None:
    person, neighbour = body(LEFT_LEG, (-60, 0)), replace(standing(30, track=2), keypoints=None)
    assert recovered(standing(30), person, neighbour).poses[0][LEFT_LEG, 0].max() < 220


def test_nobody_gets_the_arm_of_a_neighbour_without_joints() -> None:
    person, neighbour = body(LEFT_ARM, confidence=0.3), replace(standing(30, track=2), keypoints=None)
    assert recovered(standing(30), person, neighbour) is person


def test_an_arm_with_fingers_is_not_replaced() -> None:
    (keypoints := (person := body(LEFT_ARM, (-40, 0))).poses[0])[HANDS[0]] = 200, 160, 1, 0
    assert recovered(body(LEFT_ARM), person).keypoints is keypoints


@pytest.mark.parametrize(
    ("apart", "ahead", "fingers", "moves"),
    [(45, -1, 0, True), (45, 1, 0, False), (70, -1, 0, False), (45, -1, 1, False)],
    ids=["embrace", "queue", "conversation", "fingers"],
)
def test_an_arm_that_points_backwards_is_the_partners(apart: int, ahead: int, fingers: int, moves: bool) -> None:
    person, partner = standing(0, 1), standing(apart, ahead, 2)
    own, theirs = person.poses[0], partner.poses[0]
    own[LEFT_ARM, :2], own[ELBOW, :2], own[HANDS[0], 2], theirs[WRIST + 1, 2] = (165, 120), (200, 120), fingers, 0.1
    one, two = next(without_borrowed_arms([keyframe_of(person, partner)])).detections
    assert (one.poses[0][WRIST, 2] < VISIBLE) == np.array_equal(two.poses[0][WRIST + 1], own[WRIST]) == moves
    assert one.poses[-1] is own


@pytest.mark.parametrize(
    ("shifts", "of_head", "seconds", "left"),
    [((0, 20), 0, 0.1, 0), ((0, 20), 20, 0.1, 20), ((0, 20), 0, 0.2, 20), ((20, 0), 0, 0.1, 0)],
    ids=["glitch", "dodge", "shrug", "between two glitches"],
)
def test_shoulders_do_not_dart_without_their_head(
    shifts: tuple[int, int], of_head: int, seconds: float, left: int
) -> None:
    track = [replace(standing(), head=standing(of_head * (index == 2)).head) for index in range(5)]
    for person, shift in zip(track[1:4], (*shifts, shifts[0]), strict=True):
        person.poses[0][:ELBOW, 0] += shift
    near = [replace(keyframe_of(each), times=(index * seconds,)) for index, each in enumerate(track)]
    assert without_spikes(near[2], near).detections[0].poses[0][:ELBOW, 0].mean() == pytest.approx(180 + left)


@pytest.mark.parametrize(
    ("apart", "row", "fingers", "wraps"),
    [(45, 100, 0, True), (45, 100, 1, False), (45, 40, 0, False), (100, 100, 0, False)],
    ids=["embrace", "fingers", "waving", "pointing"],
)
def test_no_hand_sticks_out_of_the_back_of_a_partner(apart: int, row: int, fingers: int, wraps: bool) -> None:
    person, partner = standing(), standing(apart, track=2)
    own, back = person.poses[0], partner.left + np.flatnonzero(partner.silhouette[100 - partner.top]).max()
    own[LEFT_ARM, :2], own[ELBOW, :2], own[HANDS[0], 2] = (back, row), (220, (row + 100) / 2), fingers
    found = with_wrapped_arms(keyframe_of(person, partner)).detections[0]
    assert back - found.poses[0][WRIST, 0] == pytest.approx(0.7 * reach_of(own) * wraps, abs=4)
    assert found.poses[-1] is own


def test_an_arm_that_wraps_neither_jumps_nor_turns_over() -> None:
    arms = []
    for wrist in range(220, 300, 2):
        own = (person := standing()).poses[0]
        own[LEFT_ARM, :2], own[ELBOW, :2] = (wrist, 100), (wrist - 20, 100)
        found = with_wrapped_arms(keyframe_of(person, standing(45, track=2))).detections[0]
        arms.append(found.poses[0][[ELBOW, WRIST], 0])
    assert np.diff(arms).min() > 8
    assert abs(np.diff(arms, axis=0)).max() < 15
