"""Flow as a scene stores it, and masks that it moves."""

import numpy as np

from motionveil.scene.frames import Subject
from motionveil.scene.motion import FLOW_STEPS, moved, simplified
from motionveil.scene.scene import Detection, Keyframe
from motionveil.scene.storage import decoded, encoded


def test_a_joint_that_is_not_seen_keeps_its_place() -> None:
    keypoints = np.full((64, 4), (30, 40, 0, 0), np.float32)
    view = Detection(0, 0, np.ones((9, 9), np.uint8), 1.0, keypoints=keypoints)
    np.testing.assert_allclose(np.array(Subject([view, view], [0.5, 0.5]).keypoints()), keypoints, atol=1e-3)


def test_flow_and_cells_are_stored_exactly(rng: np.random.Generator) -> None:
    flows = (rng.integers(-900, 900, (2, 7, 9, 2)) / FLOW_STEPS).astype(np.float32)
    person = Detection(3, 4, rng.integers(0, 12, (9, 5), np.uint8), 0.5)
    read = decoded(2, encoded(Keyframe(2, (0.1, 0.2), flows, np.ones((35, 45), bool), (person,))))
    assert np.array_equal(np.asarray(read.flows), flows)
    assert np.array_equal(read.detections[0].cells, person.cells)
    assert read.changed.shape == (35, 45)


def test_flow_keeps_its_detail_only_near_people(rng: np.random.Generator) -> None:
    flows, people = rng.standard_normal((1, 20, 40, 2), np.float32), np.zeros((100, 200), bool)
    people[20:60, 20:50] = True
    result = simplified(flows, people)
    assert np.array_equal(result[:, 4:12, 4:10], flows[:, 4:12, 4:10])
    assert len(np.unique(result[0, :, 20:, 0])) == 25


def test_a_mask_moves_against_the_flow_that_points_to_it() -> None:
    flow = np.full((20, 40, 2), (-3, 1), np.float32)
    assert moved(Detection(50, 40, np.ones((20, 10), np.uint8), 1.0), flow, (100, 200)).box == (65, 35, 75, 55)
