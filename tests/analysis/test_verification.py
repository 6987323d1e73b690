"""DINOv2 turns heads round and doubts forearms, and no cover shrinks."""

from dataclasses import replace
from typing import Any

import cv2
import numpy as np
import pytest

from motionveil.analysis.landmarks import Finder
from motionveil.analysis.squares import square_of_forearm
from motionveil.analysis.verification import verified
from motionveil.scene.keypoints import BODY, ELBOW, HANDS, VISIBLE, WRIST, Head
from motionveil.scene.scene import FRINGE, Detection, whole

from .test_persistence import walker
from .test_votes import reaching

GRID = 200, 200
FRONT, BACK, UNKNOWN, NOBODY = [6.0, 0, -3], [6.0, 0, 1], [6.0, 0, -0.9], [-4.0, 0, 3]


def judged(person: Detection, bust: list[float] = UNKNOWN, forearm: float = 3) -> Detection:
    estimator: Any = None
    finder = Finder.of(np.zeros((*GRID, 3), np.uint8), estimator)
    return verified([person], lambda name, _: bust if name == "bust" else [forearm], finder)[0]


def facing(ahead_z: float, eyes: float = 1, down: tuple[int, int] = (0, 1)) -> Detection:
    keypoints = np.array(walker().keypoints)
    keypoints[WRIST, 3] = 20 * ahead_z
    return replace(
        walker(), keypoints=keypoints, head=np.array(Head(70, 20, 10, *down, 0, 0, ahead_z, eyes), np.float32)
    )


def head_of(person: Detection) -> Head:
    return Head(*np.array(person.head).tolist())


@pytest.mark.parametrize(("ahead_z", "bust"), [(-1, BACK), (1, FRONT)])
def test_head_and_arms_turn_round_if_front_and_back_were_confused(ahead_z: float, bust: list[float]) -> None:
    person = judged(facing(ahead_z), bust)
    assert head_of(person).ahead_z == pytest.approx(-ahead_z)
    assert np.array(person.keypoints)[WRIST, 3] == -20 * ahead_z
    assert np.array_equal(np.array(person.keypoints)[BODY, :3], np.array(walker().keypoints)[BODY, :3])


@pytest.mark.parametrize(("eyes", "bust"), [(1, UNKNOWN), (1, NOBODY), (0.9, BACK)])
def test_a_head_keeps_its_turn_if_the_crop_tells_nothing_or_its_face_was_found(eyes: float, bust: list[float]) -> None:
    assert np.allclose(head_of(judged(facing(-1, eyes), bust)), head_of(facing(-1, eyes)))


def test_the_right_of_the_crop_is_upwards_for_somebody_who_lies_with_their_chin_to_the_right() -> None:
    assert head_of(judged(facing(-1, down=(1, 0)), [6, 2, -2])).ahead_y < -0.7


def test_a_head_that_only_the_parts_show_gets_a_face_if_the_probe_is_sure() -> None:
    cells = np.zeros((120, 60), np.uint8)
    cells[28:] = 8
    person = Detection(40, 10, np.asarray(cv2.circle(cells, (30, 15), 15, 4, -1), np.uint8), 0.8)
    assert judged(person, [2, 0, -3]).head is None
    head = head_of(judged(person, FRONT))
    assert (head.x, head.y, head.ahead_z, head.eyes) == pytest.approx((70, 25, -1, 1), abs=0.5)


def test_a_forearm_that_is_not_seen_is_covered_but_not_drawn() -> None:
    assert np.array_equal(np.array(judged(reaching()).keypoints), np.array(reaching().keypoints))
    person = judged(reaching(), forearm=-3)
    assert np.array(person.keypoints)[WRIST, 2] < VISIBLE
    assert person.within((190, 50, 191, 51)).item() == FRINGE
    assert np.array_equal(person.silhouette_in(whole(GRID)), reaching().silhouette_in(whole(GRID)))


def test_fingers_confirm_a_forearm() -> None:
    keypoints = np.array(reaching().keypoints)
    keypoints[HANDS[0]] = 190, 50, 1, 0
    wrists = np.array(judged(replace(reaching(), keypoints=keypoints), forearm=-3).keypoints)[WRIST : WRIST + 2, 2]
    assert wrists[1] < VISIBLE < wrists[0]


def test_the_hand_points_up_in_the_crop_of_a_forearm() -> None:
    joints, image = np.array(reaching().keypoints)[:, :2], np.zeros((*GRID, 3), np.uint8)
    joints[ELBOW] = 150, 50
    cv2.line(image, (150, 50), (190, 50), (255, 255, 255), 5)
    rows, columns = np.nonzero(square_of_forearm(joints[ELBOW], joints[WRIST], 40).crop(image, 98)[..., 0])
    assert np.ptp(columns) < 8
    assert 40 < rows.min() < 49 < 75 < rows.max()
