"""The last look at each hand: where it is taken, what it may change, and which hand it puts in front."""

from dataclasses import replace

import numpy as np
import pytest

from motionveil._core.types import Float32Array, UInt8Array
from motionveil.analysis.landmarks import Finder
from motionveil.analysis.poses.hands import with_exact_hands
from motionveil.analysis.sightings import Sighted, with_steady_depths
from motionveil.networks.landmarks import LandmarkEstimator, Square, _square_of_palm
from motionveil.rendering.posture import posture_of
from motionveil.scene.keypoints import ANKLE, BODY, HANDS, HIP, KEYPOINTS, KNEE, WRIST
from motionveil.scene.scene import Detection, Keyframe, whole

from ..rendering.test_parts import silhouette_of
from .test_persistence import walker

GRID = (200, 200)


def hand_at(x: float, y: float = 100) -> Float32Array:
    """The keypoints (21, 4) of an open hand that points up, with a palm of 20 cells."""
    fingers = [(across, -up) for across in (-4, 0, 4, 8) for up in (20, 28, 33, 38)]
    points = np.array([(0, 0), (-5, -4), (-9, -9), (-12, -13), (-15, -17), *fingers]) + np.array([x, y])
    return np.column_stack([points, np.ones(21), np.zeros(21)]).astype(np.float32)


class Knowing(LandmarkEstimator):
    """Sees the nearest of some hands, each with its confidence."""

    def __init__(self, hands: dict[float, float]) -> None:
        self.hands = hands

    def hand_again(self, image: UInt8Array, last: Float32Array) -> tuple[Float32Array, float]:
        x = min(self.hands, key=lambda each: abs(each - last[0, 0]))
        return hand_at(x)[:, [0, 1, 3]], self.hands[x]


def looked_at(keypoints: Float32Array, truth: dict[float, float]) -> Detection:
    keyframe = Keyframe(0, (0.0,), None, np.zeros(GRID, bool), (replace(walker(), keypoints=keypoints),))
    finder = Finder(Knowing(truth), np.zeros((*GRID, 3), np.uint8), 1.0, GRID)
    return with_exact_hands(keyframe, finder).detections[0]


def measured(keypoints: Float32Array, truth: dict[float, float]) -> Float32Array:
    return np.array(looked_at(keypoints, truth).keypoints)


def with_hands(*places: float) -> Float32Array:
    keypoints = np.zeros((len(KEYPOINTS), 4), np.float32)
    for group, x in zip(HANDS, places, strict=False):
        keypoints[group] = hand_at(x)
    return keypoints


def signer(right: float) -> Float32Array:
    """Somebody whose left hand is at 84. The pose network takes their right hand for the nearer."""
    keypoints = with_hands(84, right)
    keypoints[BODY] = np.array(walker().keypoints)[BODY]
    keypoints[WRIST:HIP:2], keypoints[WRIST + 1 : HIP : 2] = (94, 90, 1, 0), (right - 8, 90, 1, -30)
    return keypoints


@pytest.mark.parametrize("angle", [0, 1.0, -2.5])
def test_the_square_turns_with_a_hand_and_stays_as_it_closes(angle: float) -> None:
    hand, fist = hand_at(0, 0), hand_at(0, 0)
    fist[[7, 8, 11, 12, 15, 16, 19, 20], 1] = -15
    for each in (hand, fist):
        points = each[:, :2] @ (1, 1j) * np.exp(1j * angle)
        square = _square_of_palm(np.column_stack([points.real, points.imag]))
        assert (square.side, square.angle) == pytest.approx((56, angle), abs=0.1)
        assert complex(*square.centre) == pytest.approx((-2 - 16.8j) * np.exp(1j * angle), abs=0.5)


def test_a_hand_at_the_edge_of_the_frame_is_not_shown_beside_black() -> None:
    class Watching(LandmarkEstimator):
        def _hand_in(self, crop: Float32Array, square: Square) -> tuple[Float32Array, float]:
            return np.zeros((21, 3), np.float32), float(crop.min())

    assert Watching().hand_again(np.full((*GRID, 3), 255, np.uint8), hand_at(100, 10))[1] == 1


@pytest.mark.parametrize(
    ("truth", "expected"), [({104: 0.99}, 104), ({104: 0.5}, 100), ({130: 0.99}, 100)], ids=["sure", "lost", "far"]
)
def test_a_hand_is_corrected_but_never_dropped(truth: dict[float, float], expected: float) -> None:
    assert np.allclose(measured(with_hands(100), truth), with_hands(expected))


@pytest.mark.parametrize(("truth", "is_kept"), [(178, True), (171, False)], ids=["moved", "in place"])
def test_the_former_place_of_a_thumb_stays_covered(truth: float, is_kept: bool) -> None:
    person, (x, y) = looked_at(with_hands(170), {truth: 0.99}), hand_at(170)[4, :2].astype(int)
    assert bool(person.within(whole(GRID))[y, x]) == is_kept
    assert any(np.array_equal(each, with_hands(170)) for each in person.poses) == is_kept


def test_the_network_works_in_pixels_and_the_scene_in_cells() -> None:
    finder = Finder(Knowing({50: 0.9, 100: 0.9}), np.zeros((400, 400, 3), np.uint8), 2.0, GRID)
    assert np.allclose(finder.hand_again(hand_at(51))[0][:, :2], hand_at(100)[:, :2] / 2 - 0.25)


def test_a_hand_does_not_slip_onto_the_one_that_it_touches() -> None:
    assert np.allclose(measured(with_hands(100, 116), {108: 0.99}), with_hands(100, 116))


@pytest.mark.parametrize(
    ("other", "confidence", "nearer"),
    [(104, 0.9, 0), (104, 0.99, 1), (170, 0.9, 1)],
    ids=["clearer", "as clear", "apart"],
)
def test_the_clearer_of_two_hands_that_overlap_is_in_front(other: float, confidence: float, nearer: int) -> None:
    assert measured(signer(other), {84: 0.995, other: confidence})[WRIST : WRIST + 2, 3].argmin() == nearer


def test_hands_are_in_order_from_the_moment_they_meet() -> None:
    apart, together = signer(170), measured(signer(104), {84: 0.995, 104: 0.9})
    track = [Sighted(step / 10, 0.1, apart if step < 0 else together) for step in range(-5, 6)]
    steady = with_steady_depths(replace(walker(), keypoints=together), track)
    assert np.array(steady.keypoints)[WRIST : WRIST + 2, 3].argmin() == 0


@pytest.mark.parametrize(("seen", "nearer"), [(0.0, 0), (1.0, 1)])
def test_only_knees_that_are_seen_decide_which_side_is_nearer(seen: float, nearer: int) -> None:
    keypoints = np.array(walker().keypoints)
    keypoints[WRIST : WRIST + 2, [0, 3]], keypoints[KNEE:ANKLE, 2:] = ((40, -5), (60, 0)), ((seen, 50), (seen, 0))
    sides = posture_of(silhouette_of(replace(walker(), keypoints=keypoints)), None, ()).limbs
    assert sides[-1].arm[2].real == (40, 60)[nearer]
