"""Figures of a real person: where they are, and what of them moves."""

from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import cv2
import numpy as np
import pytest

from motionveil import Clip, Scene, Settings, Where, Window, analyse
from motionveil.fillers.stand_in import Skeleton, StandIn
from motionveil.networks.landmarks import LandmarkEstimator, Square
from motionveil.pipeline.methods import Wanted, build_obfuscator
from motionveil.scene.keypoints import HANDS, Head

pytestmark = pytest.mark.data
WINDOW = Window(0.9, 1.0)


@pytest.fixture(scope="module")
def scene(data_dir: Path) -> Iterator[Scene]:
    with analyse(data_dir / "clips" / "asl" / "help.mkv", window=WINDOW) as scene:
        yield scene


@pytest.fixture(scope="module")
def clip(data_dir: Path, scene: Scene) -> Clip:
    """The signer, with her cover and her silhouette."""
    with WINDOW.open(data_dir / "clips" / "asl" / "help.mkv") as video:
        return next(build_obfuscator(Wanted.of(Where()), StandIn(), Settings(), scene=scene).explain(video)).original


def drawn(filler: StandIn, clip: Clip) -> np.ndarray:
    return np.asarray(next(filler.stream([clip]))[0])


def test_fingers_are_found_again_in_the_figure(clip: Clip, scene: Scene) -> None:
    (person,) = (keyframe := next(scene.keyframes())).detections
    assert person.keypoints is not None
    hand = max((person.keypoints[each, :2] for each in HANDS), key=np.ptp) * clip.frames.shape[1] / keyframe.grid[0]
    size, (x, y) = float(np.ptp(hand, axis=0).max()), hand[9] - hand[0]
    square = Square((hand.min(0) + hand.max(0)) / 2, 2 * size, float(np.arctan2(x, -y)))
    found, _ = LandmarkEstimator().hand(drawn(StandIn(seed=1), clip), square)
    assert np.median(np.linalg.norm(found[:, :2] - hand, axis=1)) < 0.2 * size


@pytest.mark.parametrize("expressions", [True, False])
def test_the_mouth_moves_unless_expressions_are_off(expressions: bool, clip: Clip) -> None:
    def with_mouth(value: float) -> np.ndarray:
        assert clip.people is not None
        (person,) = clip.people[0]
        assert person.head is not None
        head = np.array(Head(*person.head.tolist())._replace(mouth=value), np.float32)
        people = ((person._replace(head=head),), *clip.people[1:])
        return drawn(StandIn(seed=1, expressions=expressions), replace(clip, people=people))

    assert np.array_equal(with_mouth(0), with_mouth(1)) != expressions


def test_a_skeleton_is_much_thinner_than_a_figure(clip: Clip) -> None:
    empty = drawn(StandIn(), replace(clip, people=((),) * len(clip)))
    figure, skeleton = ((cv2.absdiff(drawn(each, clip), empty).max(2) > 8).sum() for each in (StandIn(), Skeleton()))
    assert 0.02 * figure < skeleton < 0.5 * figure
