"""Forearms that are traced from a hand without joints."""

import numpy as np
import pytest

from motionveil._core.types import BODY_PARTS, Silhouette
from motionveil.fillers.stand_in import StandIn, _outfit_of
from motionveil.rendering.cloth import Cloth, draw_texture
from motionveil.rendering.depth import DepthOrder
from motionveil.rendering.figures import Outfit, layers_of
from motionveil.rendering.forearms import Forearm, Forearms
from motionveil.rendering.heads import Heads
from motionveil.rendering.layers import Stroke, Window, lay
from motionveil.scene.keypoints import HANDS, KEYPOINTS

WINDOW, WRIST = Window(0, 1, (200, 200)), 100 + 80j
LEFT, RIGHT = 60 + 140j, 150 + 130j  # elbows


def shape(number: int, part: str, *strokes: Stroke) -> Silhouette:
    mask = WINDOW.mask(strokes) > 127
    parts = mask * np.uint8(1 + BODY_PARTS.index(part))
    return Silhouette(number, (0, 0, 200, 200), WINDOW.shape, mask.astype(np.float32), parts)


def hand_with(*elbows: complex) -> Silhouette:
    """A lone hand that points up, whose silhouette goes on to these places."""
    keypoints = np.zeros((len(KEYPOINTS), 4), np.float32)
    keypoints[HANDS[0]] = 100, 58, 1, 0
    keypoints[HANDS[0].start, 1] = WRIST.imag
    strokes = (Stroke([WRIST - 15j, each], [11, 11]) for each in (WRIST - 30j, *elbows))
    return shape(1, "hand", *strokes)._replace(keypoints=keypoints)


def body_at(place: complex, number: int = 2, radius: float = 25) -> Silhouette:
    return shape(number, "torso", Stroke([place] * 2, [radius] * 2))


def traced(*people: Silhouette) -> list[Forearm]:
    return Forearms()(people, 0, is_cut=True)[0]


def picture_of(person: Silhouette) -> np.ndarray:
    picture, cloth = np.zeros((200, 200, 3), np.uint8), Cloth(draw_texture(np.random.default_rng(0)), person)
    cloth.advance(person, None, 0.0)
    outfit = Outfit((0, 0, 200), (0, 0, 200), [(each, (0, 0, 200)) for each in traced(person)])
    for layer in layers_of(person, [], outfit, cloth, Heads(), 1.0):
        lay(picture, 1.0, layer)
    return picture


@pytest.mark.parametrize("elbow", [LEFT, RIGHT, 100 + 145j])
def test_a_forearm_follows_the_silhouette(elbow: complex) -> None:
    (arm,) = traced(hand_with(elbow))
    assert abs(arm.end - elbow) < 0.8 * arm.palm


def test_no_forearm_leads_through_the_fingers() -> None:
    assert not traced(hand_with())[-1].has_sleeve


def test_clasped_hands_have_an_arm_of_each_owner() -> None:
    arms = traced(hand_with(LEFT, RIGHT), body_at(LEFT + 15j), body_at(RIGHT + 15j, 3))
    assert [each.owner for each in sorted(arms, key=lambda each: each.end.real)] == [2, 3]


def test_an_arm_that_reaches_across_somebody_is_in_front_and_not_theirs() -> None:
    people = hand_with(LEFT), body_at(WRIST, radius=110)
    assert [each.owner for each in traced(*people)] == [1]
    assert DepthOrder()(people, 0)[-1].number == 1


@pytest.mark.parametrize(("is_cut", "owner"), [(False, 2), (True, 1)])
def test_an_arm_keeps_an_owner_who_leaves_the_shot(is_cut: bool, owner: int) -> None:
    forearms = Forearms()
    forearms([hand_with(LEFT), body_at(LEFT + 15j)], 0, is_cut=True)
    assert forearms([hand_with(LEFT)], 0.04, is_cut=is_cut)[0][0].owner == owner


@pytest.mark.parametrize("has_arms", [True, False])
def test_a_hand_comes_out_of_a_sleeve_unless_the_real_arm_shows(has_arms: bool) -> None:
    palm, forearm = picture_of(hand_with(100 + 150j)._replace(has_arms=has_arms))[[68, 115], 100]
    assert palm[0] > palm[2]
    assert (forearm[2] > forearm[0]) == has_arms


def test_lone_hands_share_an_outfit_and_bodies_do_not() -> None:
    outfits = StandIn(seed=1)._outfits()
    assert _outfit_of(hand_with(LEFT), outfits) == _outfit_of(hand_with(RIGHT)._replace(number=2), outfits)
    assert _outfit_of(body_at(LEFT, 1), outfits) != _outfit_of(body_at(RIGHT, 2), outfits)


@pytest.mark.parametrize("is_cut", [False, True])
def test_a_forearm_stays_when_its_hand_is_misread(is_cut: bool) -> None:
    forearms, person = Forearms(), hand_with(100 + 145j)
    forearms([person], 0, is_cut=True)
    keypoints = np.array(person.keypoints)
    keypoints[HANDS[0]][1:, :2] = 116, 96
    person.shares[:72] = 0  # no arm lies behind the misread wrist
    arm = forearms([person._replace(keypoints=keypoints)], 0.2, is_cut=is_cut)[0][-1]
    assert (arm.back.imag > 0.9) != is_cut


@pytest.mark.parametrize(("is_cut", "stays", "owner"), [(False, True, 2), (True, True, 3), (False, False, 3)])
def test_a_hand_keeps_its_owner_when_their_joints_are_lost(is_cut: bool, stays: bool, owner: int) -> None:
    forearms, person, other = Forearms(), body_at(RIGHT), body_at(LEFT + 15j, 3)
    keypoints = np.array(hand_with().keypoints)
    keypoints[:6, :3] = [(x, y, 1) for x, y in ((120, 130), (170, 130), (70, 125), (180, 170), (100, 80), (170, 190))]
    forearms([other, person._replace(keypoints=keypoints)], 0, is_cut=True)
    forearms([other, person._replace(keypoints=keypoints)], 0.04, is_cut=False)
    assert forearms([hand_with(LEFT), other, person][: 2 + stays], 0.08, is_cut=is_cut)[0][0].owner == owner
