"""Landmarks that the networks lose while people touch, and at the ends of a track."""

from collections.abc import Sequence
from dataclasses import replace

import numpy as np
import pytest

from motionveil.analysis.limbs import with_limbs_in_group
from motionveil.analysis.merging import separated
from motionveil.analysis.persistence import bridged
from motionveil.analysis.tuning import Tuning
from motionveil.rendering.outlines import continued_along_bones
from motionveil.scene.frames import Subject
from motionveil.scene.keypoints import BODY, HIP, Head
from motionveil.scene.scene import FRINGE, Detection, united, whole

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


def test_an_interpolated_trunk_moves_onto_its_silhouette() -> None:
    moved = with_limbs_in_group(body([*range(BODY.stop)], (35, 0)), [neighbour(-30)], GRID)
    assert np.array(moved.keypoints)[[0, 1, HIP, HIP + 1], 0].mean() < 200


def test_landmarks_last_until_somebody_is_out_of_view_for_a_while() -> None:
    assert results([seen(), seen().shifted(0, 0), *(neighbour(0) for _ in range(6)), seen()])[1].has_joints


def test_the_head_of_one_on_the_body_of_another_does_not_merge_them() -> None:
    former = np.array(body(LEFT_ARM, (70, -100)).keypoints)
    merged = replace(united(seen(), neighbour(-90)), head=seen(90).head, doubted=former)
    later = replace(keyframe_of(merged), times=(0.2,), flows=np.zeros((1, 9, 9, 2), np.float32))
    _, divided = separated([keyframe_of(seen(), neighbour(-90)), later], Tuning())
    assert [(each.track, each.has_joints) for each in divided.detections] == [(1, False), (2, False)]
    assert all(each.within(whole(GRID))[60, [310, 323]].all() for each in divided.detections)  # wrist and fingers
