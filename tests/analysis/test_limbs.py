"""Limbs do not twitch, and legs keep their sides."""

from dataclasses import replace

import numpy as np

from motionveil.analysis.limbs import with_calm_limbs
from motionveil.scene.frames import Subject
from motionveil.scene.keypoints import ANKLE, BODY, ELBOW, HANDS, HIP, WRIST
from motionveil.scene.scene import FRINGE, Detection, Keyframe

from .test_persistence import walker


def reaching() -> Detection:
    keypoints = np.array(walker().keypoints)
    keypoints[ELBOW:HIP:2, :2] = 190, 50
    return replace(walker(), keypoints=keypoints)


def calmed(people: list[Detection], flow: float | None = 0.0) -> Detection:
    """The middle one of five. flow: towards them, and back; None for cuts."""
    flows = [None if flow is None else np.full((1, 20, 20, 2), flow * each, np.float32) for each in (0, 0, 1, -1, 0)]
    keyframes = (
        Keyframe(index, (0.2 * index,), flows[index], np.zeros((200, 200), bool), (each,))
        for index, each in enumerate(people)
    )
    return [*with_calm_limbs(keyframes)][2].detections[0]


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
