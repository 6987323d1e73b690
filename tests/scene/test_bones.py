"""Arms and hands between keyframes."""

from dataclasses import replace

import numpy as np
import pytest

from motionveil.rendering.hands import Mitten
from motionveil.scene.bones import hand_between
from motionveil.scene.frames import Subject
from motionveil.scene.keypoints import BODY, ELBOW, HANDS, HIP, KEYPOINTS, WRIST, size_of_hand
from motionveil.scene.scene import Detection


def hand(degrees: float, wrist: complex = 0j) -> np.ndarray:
    fingers = [complex(length, column) for column in (-9, -4, 0, 3, 6) for length in (16, 22, 26, 29)]
    points = wrist + np.array([0, *fingers]) * np.exp(1j * np.radians(degrees))
    return np.column_stack([points.real, points.imag, np.ones(21), np.zeros(21)]).astype(np.float32)


def waving(wrist: complex, depth: float = 0.0) -> Detection:
    keypoints = np.zeros((len(KEYPOINTS), 4), np.float32)
    keypoints[BODY], keypoints[ELBOW, 0] = (-40, 0, 1, 0), 0
    keypoints[WRIST:HIP:2], keypoints[HANDS[0]] = (wrist.real, wrist.imag, 1, depth), hand(0, wrist)
    return Detection(0, 0, np.ones((9, 9), np.uint8), 1, keypoints=keypoints)


@pytest.mark.parametrize("share", [0, 0.3, 0.5, 1])
def test_a_hand_turns_without_shrinking(share: float) -> None:
    between = hand_between(hand(0), hand(100), share)
    assert (between - between[0])[:, :2] == pytest.approx(hand(100 * share)[:, :2], abs=0.01)


def test_a_hand_that_the_network_mirrors_keeps_its_width() -> None:
    assert np.ptp(hand_between(hand(0), hand(0) * np.array([1, -1, 1, 1], np.float32), 0.5)[:, 1]) == pytest.approx(15)


def test_a_forearm_swings_with_its_hand() -> None:
    subject = Subject([waving(24 + 32j), waving(24 - 32j)], [0.5, 0.5])
    keypoints = np.array(subject.keypoints())
    assert keypoints[[WRIST, HANDS[0].start], 0] == pytest.approx([40, 40])
    assert not keypoints[HANDS[1]].any()
    assert np.array(replace(subject, swings=False).keypoints())[WRIST, 0] == pytest.approx(24)


def test_a_forearm_that_swings_towards_the_camera_looks_short() -> None:
    subject = Subject([waving(4 + 30j, -60), waving(4 - 30j, -60)], [0.5, 0.5])
    assert np.array(subject.keypoints())[WRIST, 0] < 7


def test_a_hand_keeps_its_size_as_its_fingers_are_lost() -> None:
    closed = Mitten.of(-40, 0, 12, 10 + 3j, 40).opened(hand(0), 0)
    assert size_of_hand(closed) > 0.75 * size_of_hand(hand(0))
