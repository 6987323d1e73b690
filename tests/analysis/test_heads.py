"""The size and the turn of a head."""

from pathlib import Path

import cv2
import numpy as np
import pytest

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
