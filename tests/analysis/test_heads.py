"""The turn of a head."""

import numpy as np
import pytest

from motionveil.analysis.heads import head_of_pose


@pytest.mark.parametrize("degrees", [0, 45, 85, 95, 180, -90])
def test_a_head_turns_with_its_joints_and_does_not_flip_in_profile(degrees: int) -> None:
    sine, cosine = np.sin(np.radians(degrees)), np.cos(np.radians(degrees))
    joints = np.zeros((13, 3), np.float32)
    joints[:, 0], joints[9:11, 1], joints[11:, 1] = 6 * sine, 5, 20
    joints[[7, 8, 11, 12], 0] = np.array([7, -7, 18, -18]) * cosine
    head = head_of_pose(joints, 26, 500)
    assert head.ahead_x * sine - head.ahead_z * cosine > np.cos(np.radians(15))
