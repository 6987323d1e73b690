"""The size and the turn of a head."""

from pathlib import Path

import cv2
import numpy as np
import pytest
from scripts.fidelity import frames_at

from motionveil.analysis.heads import head_of_face, head_of_pose, with_head
from motionveil.analysis.landmarks import Finder
from motionveil.networks.landmarks import LandmarkEstimator
from motionveil.rendering.heads import TALL
from motionveil.scene.keypoints import Head
from motionveil.scene.scene import HEAD, Detection

from .test_smoothing import TORSO


@pytest.mark.parametrize("degrees", [0, 45, 85, 95, 180, -90])
def test_a_head_turns_with_its_joints_and_does_not_flip_in_profile(degrees: int) -> None:
    sine, cosine = np.sin(np.radians(degrees)), np.cos(np.radians(degrees))
    joints = np.zeros((13, 3), np.float32)
    joints[:, 0], joints[9:11, 1], joints[11:, 1] = 6 * sine, 5, 20
    joints[[7, 8, 11, 12], 0] = np.array([7, -7, 18, -18]) * cosine
    head = head_of_pose(joints, 26, 500)
    assert head.ahead_x * sine - head.ahead_z * cosine > np.cos(np.radians(15))


@pytest.mark.parametrize("roll", [0, 40, 90, 180])
@pytest.mark.parametrize("degrees", [-150, -80, 0, 30])
def test_a_head_is_turned_about_its_own_axis(roll: int, degrees: int) -> None:
    down = np.sin(np.radians(roll)), np.cos(np.radians(roll))
    head = Head(0, 0, 9, 0.8 * down[0], 0.8 * down[1], 0.6 * down[0], 0.6 * down[1], -0.8).with_yaw(np.radians(degrees))
    assert (np.degrees(head.yaw), np.linalg.norm(head[5:8])) == pytest.approx((degrees, 1))
    assert np.dot(head[5:7], down) == pytest.approx(0.6 * max(0, np.cos(np.radians(degrees))))


@pytest.mark.parametrize(("seen", "true"), [(-19, -30), (1, 0), (21, 30)])
def test_a_head_nods_further_than_the_face_network_says(seen: int, true: int) -> None:
    face, chin = np.zeros((468, 3), np.float32), (0, np.cos(np.radians(seen)), np.sin(np.radians(seen)))
    face[454, 0], face[152] = 1, chin
    assert np.degrees(np.arcsin(head_of_face(face).ahead_y)) == pytest.approx(true, abs=1)


@pytest.mark.data
@pytest.mark.parametrize("side", [-1, 1])
def test_a_girl_who_looks_at_her_father_is_in_profile(data_dir: Path, side: int) -> None:
    frame = frames_at(data_dir / "judge/clips/pexels_family.mp4", [130])[130][:, ::side].copy()
    finder = Finder.of(frame, LandmarkEstimator())
    heads = sorted(map(head_of_face, finder.faces([])), key=lambda each: each.y)
    father, girl = (side * np.degrees(each.towards_profile(finder.yaw_at(each) or 0).yaw) for each in heads)
    assert -30 < father < 0
    assert 50 < girl < 95


@pytest.mark.data
def test_the_head_of_a_face_reaches_from_the_chin_to_the_hair(data_dir: Path) -> None:
    estimator, errors = LandmarkEstimator(), []
    for path in sorted((data_dir / "parts" / "images").iterdir())[:30]:
        top = np.s_[:300, 125:425]
        photo = np.array(cv2.imread(str(path), cv2.IMREAD_COLOR_RGB))[top].copy()
        labels = np.array(cv2.imread(str(data_dir / "parts" / "labels" / f"{path.stem}.png"), 0))[top]
        for face in Finder.of(photo, estimator).faces([])[:1]:
            head, crown = head_of_face(face), (labels == 1).any(1).argmax()
            errors.append(np.array([head.y - crown, face[:, 1].max() - head.y]) / head.radius - TALL)
    assert len(errors) > 20
    assert abs(np.median(errors, 0)).max() < 0.3


@pytest.mark.parametrize(("rows", "is_upright"), [(2, True), (60, False)])
def test_a_body_above_a_head_turns_it_over_but_a_few_stray_cells_do_not(rows: int, is_upright: bool) -> None:
    cells = np.full((rows + 40, 40), HEAD[0], np.uint8)
    cells[:rows] = TORSO
    assert (Head(*np.array(with_head(Detection(50, 50, cells, 0.9)).head)).down_y > 0) == is_upright
