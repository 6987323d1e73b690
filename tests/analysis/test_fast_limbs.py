"""Limbs that really swing, and limbs that only the pose network moves."""

from dataclasses import replace

import numpy as np
import pytest

from motionveil._core.types import Float32Array
from motionveil.analysis.keyframes import swings
from motionveil.analysis.spikes import without_spikes
from motionveil.scene.bones import angle_of_hands
from motionveil.scene.keypoints import HANDS, WRIST
from motionveil.scene.scene import Detection

from .test_hand_paths import hand
from .test_limbs import LEFT_ARM, LEFT_LEG, body, keyframe_of, true_joints


def panned(person: Detection, x: int) -> Detection:
    return replace(person.shifted(x, 0), keypoints=np.add(np.array(person.keypoints), (x, 0, 0, 0), dtype=np.float32))


def mended(people: list[Detection], seconds: float = 0.06) -> list[Detection]:
    keyframes = [replace(keyframe_of(each), times=(index * seconds,)) for index, each in enumerate(people)]
    return [without_spikes(each, keyframes).detections[0] for each in keyframes]


@pytest.mark.parametrize("limb", [LEFT_ARM, LEFT_LEG])
def test_a_limb_does_not_dart_away_and_back_but_that_place_stays_covered(limb: list[int]) -> None:
    people = [body(limb, (50, -40) if index == 2 else (0, 0)) for index in range(5)]
    results = mended([panned(each, 9 * index) for index, each in enumerate(people)])
    for index, each in enumerate(results):
        assert np.allclose(np.array(each.keypoints)[limb, :2], true_joints()[limb, :2] + (9 * index, 0))
    assert np.allclose(np.array(results[2].doubted)[limb, :2], true_joints()[limb, :2] + (68, -40))


def test_a_slower_motion_stays() -> None:
    people = [body(LEFT_ARM, (50, -40) if index == 1 else (0, 0)) for index in range(3)]
    assert mended(people, 0.2) == people


def test_a_jab_that_the_silhouette_shows_stays() -> None:
    people = [body(LEFT_ARM, (0, 0) if index == 1 else (-40, -40)) for index in range(3)]
    assert mended(people) == people


def test_a_true_place_beside_a_spike_stays() -> None:
    wrists = [np.array(each.keypoints)[WRIST, 0] for each in mended([body(LEFT_ARM, (x, -60)) for x in (30, 0, 90, 0)])]
    assert wrists == pytest.approx([270, 240, 240, 240])


def rolled(degrees: float, x: float = 200) -> Float32Array:
    """An upright hand (21, 4) that is turned about its long axis."""
    points = hand(0)
    points[:, [0, 3]] = np.outer(points[:, 0], (np.cos(np.radians(degrees)), np.sin(np.radians(degrees))))
    return np.add(points, (x, 0, 0, 0), dtype=np.float32)


def with_hand(points: Float32Array, side: int = 0) -> Detection:
    keypoints = np.array((person := body(LEFT_ARM)).keypoints)
    keypoints[HANDS[side]] = points
    return replace(person, keypoints=keypoints)


@pytest.mark.parametrize("side", [0, 1])
def test_a_hand_does_not_turn_over_and_back_but_its_fingers_stay_covered(side: int) -> None:
    found = rolled(175, 210)
    before, now, after = mended([with_hand(each, side) for each in (rolled(0), found, rolled(20))])
    assert np.degrees(angle_of_hands(now.hands[0], rolled(10))) < 1
    assert np.allclose(now.hands[0][:, :2].mean(0), found[:, :2].mean(0), atol=1e-3)
    assert np.array_equal(np.array(now.doubted)[HANDS[side]], found)
    assert before.doubted is after.doubted is None


@pytest.mark.parametrize("angles", [(0, 170, 175), (0, 70, 0), (0, 110, 220), (0, 5, 170, 0, 170, 5, 0)])
def test_a_hand_that_turns_over_for_good_or_keeps_turning_stays(angles: tuple[int, ...]) -> None:
    people = [with_hand(rolled(each)) for each in angles]
    assert mended(people) == people


@pytest.mark.parametrize(("index", "x", "stays"), [(1, 200, True), (2, 200, True), (1, 90, False)])
def test_a_hand_stays_on_a_path_to_or_from_it_which_would_else_lose_its_cover(index: int, x: int, stays: bool) -> None:
    people, angles = [with_hand(rolled(each)) for each in (0, 170, 0)], (0, 50, 110, 170, 110, 50, 0)
    keyframes = [replace(keyframe_of(each), times=(number / 10,)) for number, each in enumerate(people)]
    path = np.stack([rolled(each, x) for each in angles[3 * index - 3 : 3 * index + 1]])
    keyframes[index] = replace(keyframes[index], hand_paths=path[None])
    assert (without_spikes(keyframes[1], keyframes).detections[0] is people[1]) == stays


def test_a_kick_needs_a_further_keyframe_but_neither_a_pan_nor_an_embrace_does() -> None:
    standing, kicking = body(LEFT_LEG), body(LEFT_LEG, (60, -40))
    assert swings([standing], [kicking])
    assert not swings([standing], [panned(standing, 70)])
    assert not swings([standing], [kicking, standing.shifted(30, 0)])
