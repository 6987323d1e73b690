"""Limbs that really swing, and limbs that only the pose network moves."""

from dataclasses import replace

import numpy as np
import pytest

from motionveil.analysis.keyframes import swings
from motionveil.analysis.spikes import without_spikes
from motionveil.scene.keypoints import WRIST
from motionveil.scene.scene import Detection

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


def test_a_kick_needs_a_further_keyframe_but_neither_a_pan_nor_an_embrace_does() -> None:
    standing, kicking = body(LEFT_LEG), body(LEFT_LEG, (60, -40))
    assert swings([standing], [kicking])
    assert not swings([standing], [panned(standing, 70)])
    assert not swings([standing], [kicking, standing.shifted(30, 0)])
