"""Landmarks that the networks lose while people touch, and at the ends of a track."""

from collections.abc import Sequence
from dataclasses import replace

import numpy as np
import pytest

from motionveil.analysis.limbs import with_limbs_in_group
from motionveil.analysis.persistence import bridged
from motionveil.analysis.tuning import Tuning
from motionveil.rendering.outlines import continued_along_bones
from motionveil.scene.frames import Subject
from motionveil.scene.keypoints import Head
from motionveil.scene.scene import FRINGE, Detection

from .test_limbs import GRID, LEFT_ARM, LEFT_LEG, LEG, body, keyframe_of


def seen(x: int = 180) -> Detection:
    return replace(body(LEFT_ARM), head=np.array(Head(x, 62, 15, 0, 1, 0, 0, -1), np.float32), track=1)


def neighbour(x: int) -> Detection:
    return replace(seen().shifted(x, 0), track=2, number=2)


def results(track: Sequence[Detection], *others: Detection) -> list[Detection]:
    flows = np.zeros((1, 9, 9, 2), np.float32)
    keyframes = (replace(keyframe_of(each, *others), times=(n / 5,), flows=flows) for n, each in enumerate(track))
    return [each.detections[0] for each in bridged(keyframes, Tuning())]


@pytest.mark.parametrize(("distance", "count", "is_bridged"), [(30, 12, True), (150, 7, False), (30, 20, False)])
def test_a_hug_keeps_heads_and_joints(distance: int, count: int, is_bridged: bool) -> None:
    gap = results([seen(), *(seen().shifted(0, 0) for _ in range(count)), seen()], neighbour(distance))[1:-1]
    assert {(each.has_joints, each.head is not None) for each in gap} == {(is_bridged, is_bridged)}


@pytest.mark.parametrize("order", [1, -1])
@pytest.mark.parametrize(("count", "shift", "is_held"), [(1, 0, True), (4, 0, False), (1, 70, False)])
def test_landmarks_last_to_the_end_of_a_track(order: int, count: int, shift: int, is_held: bool) -> None:
    track = [seen(), seen(), *(seen().shifted(shift, 0) for _ in range(count))]
    first = results(track[::order])[::order][2]
    assert (first.has_joints, first.head is not None) == (is_held, is_held)


def test_interpolated_joints_jump_with_the_head() -> None:
    jumping = replace(seen().shifted(0, -40), head=np.array(Head(180, 22, 15, 0, 1, 0, 0, -1), np.float32))
    assert np.array(results([seen(), jumping, seen()])[1].keypoints)[0, 1] == pytest.approx(50)


def test_joints_are_not_held_if_the_head_has_moved_on() -> None:
    assert not results([seen(), replace(seen(205), keypoints=None)])[-1].has_joints


@pytest.mark.parametrize("limb", [LEFT_ARM, LEFT_LEG])
def test_an_interpolated_limb_does_not_stick_out_of_a_group(limb: list[int]) -> None:
    person = body(limb, (50, 0))
    moved = with_limbs_in_group(person, [neighbour(-30)], GRID)
    assert all(
        person.silhouette_in((x, y, x + 1, y + 1)) for x, y in np.array(moved.keypoints)[limb, :2].round().astype(int)
    )
    assert moved.doubted is person.keypoints
    assert with_limbs_in_group(person, [neighbour(-150)], GRID) is person


def test_legs_that_a_neighbour_has_taken_are_drawn() -> None:
    legless = replace(seen(), cells=seen().cells * (seen().cells != LEG))
    one, two = (Subject([each], [1.0]).silhouette(GRID, range(1, FRINGE)) for each in (legless, neighbour(0)))
    assert one and two  # noqa: PT018
    assert (continued_along_bones(one, [two]).parts == LEG).sum() > 0.7 * (two.parts == LEG).sum()
    assert continued_along_bones(one, []) is one
