"""The order of figures from back to front."""

from __future__ import annotations

import numpy as np
import pytest

from motionveil._core.types import Silhouette
from motionveil.rendering.depth import DepthOrder
from motionveil.scene.keypoints import KEYPOINTS


def person(number: int, bottom: int, *, has_joints: bool = True) -> Silhouette:
    shares, keypoints = np.ones((50, 20), np.float32), np.ones((len(KEYPOINTS), 4), np.float32) * has_joints
    return Silhouette(number, (0, bottom - 50, 20, bottom), (100, 100), shares, shares.astype(np.uint8), keypoints)


@pytest.mark.parametrize(("frames", "front"), [(0, 1), (3, 1), (50, 2)])
def test_the_order_changes_only_if_the_evidence_lasts(frames: int, front: int) -> None:
    order = DepthOrder()
    film = [[person(1, 100), person(2, 60)]] * 10 + [[person(1, 60), person(2, 100)]] * frames
    *_, last = (order(people, index / 25) for index, people in enumerate(film))
    assert last[-1].number == front


def test_joints_count_more_than_the_place_in_the_frame() -> None:
    assert DepthOrder()([person(1, 60), person(2, 100, has_joints=False)], 0.0)[-1].number == 1


@pytest.mark.parametrize(("side", "front"), [(10, 2), (25, 1)])
def test_somebody_distant_is_behind_legs_without_joints_but_a_baby_is_not(side: int, front: int) -> None:
    def square(person: Silhouette, side: int) -> Silhouette:
        return person._replace(box=(0, 0, side, side), shares=np.ones((side, side), np.float32))

    small = square(person(1, 100), side)._replace(head=np.ones(10, np.float32))
    assert DepthOrder()([small, square(person(2, 100, has_joints=False), 70)], 0.0)[-1].number == front
