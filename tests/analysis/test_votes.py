"""Limbs and heads do not twitch, and legs keep their sides."""

from dataclasses import replace

import numpy as np
import pytest

from motionveil.analysis.votes import voted
from motionveil.rendering.cover import cells_of
from motionveil.scene.frames import Subject
from motionveil.scene.keypoints import ANKLE, BODY, ELBOW, HANDS, HIP, KNEE, SHOULDER, VISIBLE, WRIST, Head
from motionveil.scene.scene import FRINGE, HEAD, Detection, Keyframe, united

from .test_persistence import walker
from .test_smoothing import TORSO


def reaching() -> Detection:
    keypoints = np.array(walker().keypoints)
    keypoints[ELBOW:HIP:2, :2] = 190, 50
    return replace(walker(), keypoints=keypoints)


def calmed(people: list[Detection], flow: float | None = 0.0) -> Detection:
    """The middle one of five. flow: towards them, and back; None for cuts."""
    flows = [None if flow is None else np.full((1, 20, 20, 2), flow * each, np.float32) for each in (0, 0, 1, -1, 0)]
    keyframes = (
        Keyframe(index, (0.2 * index,), flows[index], np.zeros((200, 200), bool), (replace(each, number=1),))
        for index, each in enumerate(people)
    )
    return [*voted(keyframes)][2].detections[0]


def test_an_arm_does_not_twitch_in_a_calm_picture_but_its_place_stays_covered() -> None:
    person = calmed([walker(), walker(), reaching(), walker(), walker()])
    assert np.allclose(np.array(person.keypoints), np.array(walker().keypoints), atol=0.1)
    assert person.within((190, 50, 191, 51)).item() == FRINGE


def test_a_fast_motion_or_another_shot_is_not_outvoted() -> None:
    for flow in (2.0, None):
        person = calmed([walker(), walker(), reaching(), walker(), walker()], flow)
        assert np.allclose(np.array(person.keypoints)[WRIST, :2], (190, 50), atol=0.1)


def test_legs_do_not_cross_between_keyframes_if_only_their_names_do() -> None:
    keypoints, legs = np.array(walker().keypoints), np.arange(HIP, BODY.stop)
    keypoints[legs] = keypoints[legs ^ 1]
    between = Subject([walker(), replace(walker(), keypoints=keypoints)], [0.5, 0.5]).keypoints()
    assert np.allclose(np.array(between)[ANKLE : ANKLE + 2, 0], (55, 85))


def test_a_wrist_is_not_outvoted_by_guesses_nor_at_its_hand() -> None:
    keypoints = np.array(reaching().keypoints)
    keypoints[HANDS[0]] = 190, 50, 1, 0
    for other, now in ((walker(wrist=0), reaching()), (walker(), replace(reaching(), keypoints=keypoints))):
        assert np.array(calmed([other, other, now, other, other]).keypoints)[WRIST, 0] > 189


def at_rest(people: list[Detection], *, changes: bool = False) -> list[Detection]:
    """The same people after the vote, with five keyframes per second and no flow."""
    flows, changed = np.zeros((1, 20, 20, 2), np.float32), np.full((200, 200), changes)
    keyframes = (Keyframe(n, (n / 5,), flows, changed, (replace(each, number=1),)) for n, each in enumerate(people))
    return [each.detections[0] for each in voted(keyframes)]


@pytest.mark.parametrize("changes", [False, True])
def test_an_arm_moves_for_most_of_a_second_only_if_the_picture_changes(changes: bool) -> None:
    person = at_rest([*[walker()] * 9, *[reaching()] * 4, *[walker()] * 9], changes=changes)[10]
    assert (np.array(person.keypoints)[WRIST, 0] > 189) == changes


def test_an_arm_that_is_somewhere_else_each_time_is_not_drawn() -> None:
    people = [walker() for _ in range(15)]
    for index, each in enumerate(people):
        assert each.keypoints is not None
        way = 30 * np.array([np.cos(2.4 * index), np.sin(2.4 * index)])
        each.keypoints[[ELBOW, WRIST], :2] = each.keypoints[SHOULDER, :2] + [way, 2 * way]
    assert np.array(at_rest(people)[7].keypoints)[WRIST, 2] < VISIBLE
    assert np.array(at_rest(people, changes=True)[7].keypoints)[WRIST, 2] >= VISIBLE


def test_a_leg_at_rest_stays_although_both_joints_and_silhouette_lose_it_for_a_moment() -> None:
    keypoints, cells = np.array(walker().keypoints), walker().cells.copy()
    keypoints[KNEE : BODY.stop : 2] = keypoints[KNEE + 1 : BODY.stop : 2]
    cells[100 - walker().top :, : 78 - walker().left] = FRINGE
    person = at_rest([*[walker()] * 9, *[replace(walker(), keypoints=keypoints, cells=cells)] * 3, *[walker()] * 9])[10]
    assert np.array(person.keypoints)[ANKLE, 0] == pytest.approx(55, abs=2)


@pytest.mark.parametrize("has_figure", [False, True])
def test_an_arm_that_changes_owner_is_drawn_on_exactly_one(has_figure: bool) -> None:
    body = Detection(20, 20, np.full((120, 60), TORSO, np.uint8), 0.9, track=1, number=1)
    arm = Detection(80, 40, np.full((20, 70), TORSO, np.uint8), 0.9, track=2, number=2)
    views = [(body, arm)] * 4 + [(united(body, arm), *[arm] * has_figure)] + [(body, arm)] * 4
    flows, changed = np.zeros((1, 20, 20, 2), np.float32), np.zeros((200, 200), bool)
    keyframe = [*voted(Keyframe(n, (n / 5,), flows, changed, each) for n, each in enumerate(views))][4]
    drawn = [each.as_drawn(is_whole=True).silhouette_in((100, 45, 140, 55)).all() for each in keyframe.detections]
    assert drawn == [False] * has_figure + [True]


def with_head(x: float, radius: float = 12, eyes: float = 1) -> Detection:
    return replace(walker(), head=np.array(Head(x, 30, radius, 0, 1, 0, 0, -1, eyes), np.float32))


def test_a_head_does_not_jump_or_swell_in_a_calm_picture_but_its_place_stays_covered() -> None:
    usual = [with_head(70, eyes=0.9)] * 5
    jumped, swollen = (at_rest([*usual, *[odd] * 3, *usual])[6] for odd in (with_head(150), with_head(70, 20)))
    assert np.allclose(np.array(jumped.head)[:3], (70, 30, 12), atol=0.1)
    assert cells_of([jumped], (200, 200), HEAD)[22:38, 142:158].all()
    assert not jumped.as_drawn(is_whole=True).within((142, 22, 158, 38)).min() < FRINGE
    assert np.array(swollen.head)[2] < 13.5


def test_a_face_is_not_outvoted() -> None:
    usual = [with_head(70, eyes=0.9)] * 5
    assert np.array(at_rest([*usual, with_head(150, eyes=0.9), *usual])[5].head)[0] == pytest.approx(150)
    assert np.array(at_rest([*usual, with_head(70, 20, 0.9), *usual])[5].head)[2] == pytest.approx(20)


@pytest.mark.parametrize(("left", "flow", "is_borrowed"), [(56, 0, True), (120, 0, False), (56, None, False)])
def test_a_lone_hand_borrows_fingers_that_fit_it_from_its_shot(
    left: int, flow: float | None, is_borrowed: bool
) -> None:
    keypoints = np.zeros_like(walker().keypoints)
    keypoints[HANDS[0]] = np.linspace((52, 52, 1, 0), (64, 64, 1, 0), 21)
    hand = Detection(50, 50, np.ones((16, 16), np.uint8), 0.9, keypoints=keypoints, is_hand=True)
    assert bool(calmed([hand, hand, replace(hand, left=left, keypoints=None), hand, hand], flow).hands) == is_borrowed
