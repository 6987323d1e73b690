"""Bodies and hands that the segmenter has lost, and limbs that it has split off."""

from dataclasses import dataclass, replace
from typing import Any

import numpy as np
import pytest

from motionveil._core.types import BODY_PARTS, Float32Array, UInt8Array
from motionveil.analysis.bodies import Trace, followed, with_limbs
from motionveil.analysis.landmarks import Finder
from motionveil.networks.landmarks import Pose, Square
from motionveil.scene.keypoints import BODY, KEYPOINTS
from motionveil.scene.scene import HEAD, Detection, has_values, union

GRID, TORSO = (200, 200), 1 + BODY_PARTS.index("torso")
# One side of somebody whose arms are spread, from the shoulder to the toe.
_SIDE = np.array([[10, 60], [30, 60], [50, 60], *[[55, 60]] * 3, [8, 100], [8, 130], *[[8, 160]] * 3])
JOINTS = np.array([[100 + sign * x, y, 1, 0] for x, y in _SIDE for sign in (1, -1)], np.float32)
HAND = np.linspace((95, 70, 1, 0), (105, 95, 1, 0), 21, dtype=np.float32)


@dataclass
class Estimator:
    """Finds `JOINTS` and `HAND` in any square. drift: by which the joints move each time."""

    confidence: float = 1.0
    drift: float = 0.0
    calls: int = 0

    def pose(self, image: UInt8Array, square: Square) -> Pose:
        self.calls += 1
        others = np.array([[100, 45, 0, 1]] * 11 + [[100, 100, 0, 1], [100, 30, 0, 1]])
        joints = np.vstack([others[:11], JOINTS[:, [0, 1, 3, 2]], others[11:]])
        joints[:, 0] += self.calls * self.drift
        rows, columns = np.mgrid[:256, :256]
        x, y = np.tensordot(square.matrix(256), [columns, rows, np.ones_like(rows)], 1)
        return Pose(
            joints.astype(np.float32),
            self.confidence,
            (abs(x - 100) < 15) * (abs(y - 100) < 65) * np.float32(1),
            np.ones(33, np.float32),
        )

    def hand(self, image: UInt8Array, square: Square) -> tuple[Float32Array, float]:
        return HAND[:, [0, 1, 3]], self.confidence


def found(people: list[Detection], points: Float32Array = JOINTS, **options: Any) -> list[Detection]:
    estimator: Any = Estimator(**options)
    return followed(people, [Trace(0, points)], Finder.of(np.zeros((*GRID, 3), np.uint8), estimator))


def block(left: int, top: int, width: int, height: int, *, has_joints: bool = False) -> Detection:
    keypoints = np.zeros((len(KEYPOINTS), 4), np.float32)
    keypoints[BODY] = JOINTS
    return Detection(
        left, top, np.full((height, width), TORSO, np.uint8), 0.6, keypoints=keypoints if has_joints else None
    )


def test_somebody_whom_the_segmenter_misses_is_found_with_a_head_but_convinces_nobody() -> None:
    (person,) = found([])
    assert person.has_joints
    assert has_values(person.within((97, 42, 103, 48)), HEAD).all()
    assert person.score < 0.5


def test_pieces_become_one_body_and_stay_covered() -> None:
    pieces, bystander = [block(83, 40, 36, 50), block(90, 120, 10, 45)], block(10, 40, 30, 120)
    other, person = found([*pieces, bystander])
    assert other is bystander
    assert (union([person], GRID) >= union(pieces, GRID)).all()


@pytest.mark.parametrize(
    "options", [{"confidence": 0.9}, {"drift": 8}, {"points": JOINTS * np.array([0.6, 0.6, 1, 1], np.float32)}]
)
def test_a_pose_that_is_unsure_or_restless_or_of_another_size_makes_up_nobody(options: dict[str, Any]) -> None:
    assert found([], **options) == []


@pytest.mark.parametrize("person", [block(85, 35, 30, 130, has_joints=True), block(85, 35, 80, 130)])
def test_nobody_is_added_where_somebody_is(person: Detection) -> None:
    assert found([person]) == [person]


@pytest.mark.parametrize(("left", "confidence", "count"), [(85, 1.0, 1), (85, 0.8, 0), (10, 1.0, 0)])
def test_a_hand_is_found_again_if_it_is_clear_and_lies_on_somebody(left: int, confidence: float, count: int) -> None:
    (person,) = found([block(left, 35, 30, 130)], HAND, confidence=confidence)
    assert len(person.hands) == count


@pytest.mark.parametrize(
    ("piece", "count"),
    [
        (block(125, 55, 33, 10), 1),
        (block(145, 55, 12, 60), 2),
        (replace(block(140, 52, 16, 16), head=np.ones(10, np.float32)), 2),
    ],
    ids=["forearm", "somebody behind the hand", "face behind the hand"],
)
def test_a_limb_is_its_owners(piece: Detection, count: int) -> None:
    people = [block(85, 35, 30, 130, has_joints=True), piece]
    joined = with_limbs(people, GRID)
    assert len(joined) == count
    assert (union(joined, GRID) == union(people, GRID)).all()
