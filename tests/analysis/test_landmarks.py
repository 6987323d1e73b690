"""Where the landmark networks look, and where their results are between keyframes."""

from dataclasses import replace

import numpy as np
import pytest

from motionveil._core.types import BODY_PARTS, Float32Array, UInt8Array
from motionveil.analysis.landmarks import Finder
from motionveil.analysis.opinion import Opinion
from motionveil.analysis.squares import body_squares
from motionveil.networks.dinov2 import PersonMaps
from motionveil.networks.landmarks import LandmarkEstimator, Pose, Square, _on_peaks
from motionveil.scene.frames import scene_frames
from motionveil.scene.keypoints import KEYPOINTS, Head
from motionveil.scene.scene import FRINGE, Detection, Keyframe

GRID = (200, 200)
NOWHERE = np.zeros(GRID, bool)


class Picky(LandmarkEstimator):
    """Knows a body that leans by 45 degrees, and a hand that points down. It finds that only if it is upright."""

    def pose(self, image: UInt8Array, square: Square) -> Pose:
        joints = np.full((35, 4), 100, np.float32)
        joints[34, :2] = 140, 60
        return Pose(joints, 1.0, np.zeros((256, 256), np.float32), np.ones(33, np.float32))

    def hand(self, image: UInt8Array, square: Square) -> tuple[Float32Array, float]:
        return np.linspace((100, 0, 0), (100, 58, 0), 21, dtype=np.float32), float(np.cos(square.angle) < -0.9)


@pytest.fixture
def finder() -> Finder:
    return Finder(Picky(), np.zeros((*GRID, 3), np.uint8), 1.0, GRID)


@pytest.mark.parametrize(("guess", "angle"), [(0.0, np.pi / 4), (0.75, 0.75)])
def test_a_pose_comes_from_a_square_that_is_aligned_with_the_spine(finder: Finder, guess: float, angle: float) -> None:
    _, square = next(finder._looks(Square(np.full(2, 100, np.float32), 140, guess)))
    assert square.angle == pytest.approx(angle)


def test_joints_move_to_near_peaks_of_their_own_heatmaps() -> None:
    heatmaps, points = np.full((64, 64, 3), -20, np.float32), np.array([(10.5, 20), (10.5, 20), (-9, 5)], np.float32)
    heatmaps[21, 12, 0] = heatmaps[40, 12, 1] = heatmaps[5, 0, 2] = 5
    assert np.allclose(_on_peaks(points, heatmaps), [(12, 21), *points[1:]], atol=0.01)


def test_a_hand_that_reaches_in_from_above_gets_fingers_once(finder: Finder) -> None:
    hand = Detection(70, 0, np.full((60, 60), 1 + BODY_PARTS.index("hand"), np.uint8), 0.5)
    assert [len(each.hands) for each in finder.with_missed_hands([hand, replace(hand)])] == [1, 0]


@pytest.mark.parametrize(("steps", "end", "middle"), [((2, -2), 100, 110), ((0, 0), 108, 104)], ids=["shake", "missed"])
def test_landmarks_follow_the_flow(steps: tuple[int, int], end: int, middle: int) -> None:
    def person(x: int) -> tuple[Detection]:
        keypoints = np.tile(np.array([x, 100, 1, 0], np.float32), (len(KEYPOINTS), 1))
        head = np.array([x, 70, 9, 0, 1, 0, 0, -1, 1, 0], np.float32)
        return (Detection(x - 30, 60, np.ones((90, 60), np.uint8), 0.9, keypoints=keypoints, head=head),)

    flows = np.stack([np.full((40, 40, 2), (-step, 0), np.float32) for step in steps])
    keyframes = Keyframe(0, (0.0,), None, NOWHERE, person(100)), Keyframe(2, (0.1, 0.2), flows, NOWHERE, person(end))
    (subject,) = [*scene_frames(keyframes)][1].subjects
    assert np.allclose(np.array(subject.keypoints())[:, :3], (middle, 100, 1))
    assert np.allclose(np.array(subject.head())[:3], (middle, 70, 9))


def test_a_keyframe_has_no_veto_on_what_has_left_it() -> None:
    parts, still = np.zeros((*GRID, len(BODY_PARTS)), np.float32), np.zeros((*GRID, 2), np.float32)
    full, empty = (Opinion.of(PersonMaps(np.full(GRID, each, np.float32), parts, still), GRID) for each in (1, 0))
    opinion = Opinion.between([(full, still), (empty, np.full_like(still, (0, -50)))], NOWHERE, NOWHERE)
    assert opinion.alone[:50].all()
    assert not opinion.alone[50:].any()
    assert not empty.alone.any()


def test_the_square_of_somebody_seen_from_the_waist_up_is_centred_on_their_hips() -> None:
    trunk = Detection(60, 20, np.full((180, 80), 1 + BODY_PARTS.index("torso"), np.uint8), 0.9)
    cells, face = np.tile(np.array([100, 40], np.float32), (1100, 1)), Head(100, 40, 16, 0, 1, 0, 0, -1)
    assert body_squares(trunk, cells, GRID, face)[0].centre == pytest.approx((100, 40 + 8 * face.radius), abs=8)


@pytest.mark.parametrize("feet", [0, 1])
def test_a_trunk_without_feet_is_not_continued_through_a_table(finder: Finder, feet: int) -> None:
    trunk = Detection(60, 20, np.full((100, 80), 1 + BODY_PARTS.index("torso"), np.uint8), 0.9)
    pose = Pose(np.full((35, 4), feet, np.float32), 1.0, np.ones((256, 256), np.float32), np.ones(33, np.float32))
    refined, _ = finder._refined(trunk, [], pose, Square(np.full(2, 100, np.float32), 200))
    assert refined.within((100, 127, 101, 128)).item() == (trunk.cells[0, 0] if feet else FRINGE)
