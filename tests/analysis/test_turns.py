"""Heads turn gradually, whatever single keyframes say."""

from dataclasses import replace
from itertools import product

import numpy as np
import pytest

from motionveil.analysis.smoothing import smoothed
from motionveil.analysis.tuning import Tuning
from motionveil.analysis.turns import likeliest_yaw, turned
from motionveil.scene.keypoints import BODY, WRIST, Head
from motionveil.scene.scene import Detection

from .test_persistence import walker
from .test_smoothing import keyframes_of


def facing(degrees: float, probe: float | None = None, eyes: float = 1) -> Detection:
    """Somebody whose landmarks give this yaw. probe: the yaw that DINOv2 sees."""
    yaws = np.radians([degrees, probe or 0])
    own, seen = np.column_stack([np.sin(yaws), 0 * yaws, -np.cos(yaws)]).astype(np.float32)
    keypoints = np.array(walker().keypoints)
    keypoints[WRIST, 3] = 20 * own[2]
    head = np.array([70, 20, 10, 0, 1, *own, eyes, 0], np.float32)
    return replace(walker(), keypoints=keypoints, head=head, turn=None if probe is None else seen)


def yaws_of(people: list[Detection], *, is_live: bool = False) -> np.ndarray:
    """In degrees, after the whole refinement."""
    keyframes = smoothed(keyframes_of(people), Tuning(), is_live=is_live)
    heads = [Head(*np.array(each.detections[0].head)) for each in keyframes]
    return np.degrees([np.arctan2(each.ahead_x, -each.ahead_z) for each in heads])


def test_yaws_are_those_of_the_best_path() -> None:
    paths, times = np.array([*product(range(6), repeat=4)]), np.array([0, 0.2, 0.3, 0.9])
    steps = np.angle(np.exp(2j * np.pi * np.diff(paths) / 6))
    costs = (steps**2 / (2 * 1.2**2 * (np.diff(times) + 1e-3))).sum(1)
    for evidence in 3 * np.random.default_rng(0).standard_normal((20, 4, 6), np.float32):
        best = paths[np.argmax(evidence[np.arange(4), paths].sum(1) - costs)]
        found = [likeliest_yaw([*zip(times.tolist(), evidence, strict=True)], index) for index in range(4)]
        assert found == pytest.approx(2 * np.pi * best / 6)


@pytest.mark.parametrize("is_live", [False, True])
def test_a_head_does_not_jerk_where_the_networks_disagree(*, is_live: bool) -> None:
    people = [facing(0, probe) for probe in [0] * 10 + [140, 120, 130, -110, -130] + [0] * 10]
    assert abs(yaws_of(people, is_live=is_live)).max() < 25


def test_a_back_that_is_taken_for_a_front_for_an_instant_stays_a_back() -> None:
    assert abs(yaws_of([facing(each) for each in [180] * 8 + [0] * 3 + [180] * 8])).min() > 150


def test_a_head_follows_a_pirouette() -> None:
    expected = np.r_[np.zeros(5), np.linspace(0, 360, 15), np.zeros(5)]
    found = yaws_of([facing(each, each) for each in expected])
    assert abs((found - expected + 180) % 360 - 180).max() < 45


def test_head_and_arms_turn_round_if_dinov2_keeps_seeing_a_back() -> None:
    person = [*turned(keyframes_of([facing(0, 180)] * 9), Tuning())][4].detections[0]
    assert Head(*np.array(person.head)).ahead_z > 0.99
    assert np.array(person.keypoints)[WRIST, 3] == 20
    assert np.array_equal(np.array(person.keypoints)[BODY, :3], np.array(walker().keypoints)[BODY, :3])


def test_a_face_that_was_found_keeps_its_turn() -> None:
    people = [facing(180, 180)] * 5 + [facing(20, eyes=0.9)] + [facing(180, 180)] * 5
    assert [*turned(keyframes_of(people), Tuning())][5].detections[0].head is people[5].head


def test_a_live_source_is_not_delayed() -> None:
    keyframes = iter(keyframes_of([facing(0)] * 30))
    assert next(turned(keyframes, Tuning(), is_live=True)).index == 0
    assert next(keyframes).index == 1
