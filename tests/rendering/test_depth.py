"""The order of figures from back to front."""

import numpy as np
import pytest

from motionveil._core.types import BODY_PARTS, Silhouette
from motionveil.rendering.depth import DepthOrder
from motionveil.scene.keypoints import KEYPOINTS, Head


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
        shares = np.ones((side, side), np.float32)
        return person._replace(box=(0, 0, side, side), shares=shares, parts=shares.astype(np.uint8))

    small = square(person(1, 100), side)._replace(head=np.ones(10, np.float32))
    assert DepthOrder()([small, square(person(2, 100, has_joints=False), 70)], 0.0)[-1].number == front


def with_head(someone: Silhouette, radius: float = 4, part: str = "leg") -> Silhouette:
    head = np.array(Head(10, 20, radius, 0, 1, 0, 0, -1), np.float32)
    return someone._replace(head=head, parts=np.full_like(someone.parts, 1 + BODY_PARTS.index(part)))


def test_of_two_who_stand_the_lower_feet_are_in_front_even_without_joints() -> None:
    assert DepthOrder()(map(with_head, [person(1, 90, has_joints=False), person(2, 85)]), 0)[-1].number == 1


@pytest.mark.parametrize(("radius", "front"), [(4.8, 2), (7, 1)])
def test_a_much_larger_head_is_nearer_but_that_of_a_parent_is_not(radius: float, front: int) -> None:
    people = with_head(person(1, 80), radius, "torso"), with_head(person(2, 90), 4, "torso")
    assert DepthOrder()(people, 0)[-1].number == front


def test_a_row_is_sorted_although_its_ends_do_not_meet() -> None:
    assert [each.number for each in DepthOrder()([person(1, 130), person(2, 50), person(3, 90)], 0)] == [2, 3, 1]
