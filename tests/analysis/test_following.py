"""Landmarks that are not found move with the picture."""

from collections.abc import Collection, Sequence
from dataclasses import replace

import numpy as np
import pytest

from motionveil.analysis.following import followed
from motionveil.analysis.persistence import bridged, persistent, unblinking
from motionveil.analysis.smoothing import smoothed
from motionveil.analysis.tuning import Tuning
from motionveil.scene.keypoints import SHOULDER, Head
from motionveil.scene.scene import HEAD, Detection, Keyframe

from .test_persistence import walker
from .test_plausibility import standing
from .test_smoothing import keyframes_of


def swaying(people: list[Detection], places: Sequence[int], missed: Collection[int]) -> list[Keyframe]:
    """Keyframes whose picture moves sideways to these places, and of which some lack landmarks."""
    keyframes = keyframes_of([each.with_landmarks_of(None) if n in missed else each for n, each in enumerate(people)])
    for index, step in enumerate(np.diff(places), 1):
        flows = np.full((1, 40, 40, 2), (-step / 5, 0), np.float32)
        keyframes[index] = replace(keyframes[index], flows=flows, changed=np.full((200, 200), step != 0))
    return keyframes


@pytest.mark.parametrize("detour", [[20], [10, 20, 30, 30, 20, 10]])
def test_missed_landmarks_turn_back_with_the_body(detour: list[int]) -> None:
    places = [*[0] * 10, *detour, *[0] * 10]
    bodies = [replace(walker(left=each), head=standing().head) for each in places]
    keyframes = swaying(bodies, places, range(10, 10 + len(detour)))
    people = [each.detections[0] for each in smoothed(keyframes, Tuning())]
    assert [np.array(each.head)[0] - 70 for each in people] == pytest.approx(places, abs=2)
    assert [np.array(each.keypoints)[SHOULDER, 0] - 55 for each in people] == pytest.approx(places, abs=2)


def test_a_head_leaves_the_frame_although_its_mask_stays() -> None:
    head = np.array(Head(130, 100, 40, 0, 1, 0, 0, -1), np.float32)
    close_up = Detection(80, 40, np.full((120, 120), HEAD[0], np.uint8), 0.9, track=1, head=head)
    places = [0, 0, 0, 0, 20, 40, 60, 80]
    keyframes = persistent(swaying([close_up] * 8, places, range(4, 8)), Tuning())
    assert [np.array(each.detections[0].head)[0] - 130 for each in keyframes] == pytest.approx(places, abs=1)


@pytest.mark.parametrize(("start", "end", "shift"), [(0.1, 0.1 + 0.2, 6), (0.3, 0.1, -6), (0.2, 0.2, 0), (0.1, 0.4, 0)])
def test_flow_is_followed_both_ways_but_not_across_a_cut(start: float, end: float, shift: float) -> None:
    keyframes = swaying([standing()] * 5, [0, 1, 3, 7, 15], ())
    keyframes[4] = replace(keyframes[4], flows=None)
    assert np.array(followed(standing(), start, end, keyframes).head)[0] == pytest.approx(70 + shift)


@pytest.mark.parametrize(("radius", "x"), [(12, 70), (4, 100)])
def test_flow_does_not_lead_to_the_head_of_somebody_in_front(radius: float, x: float) -> None:
    first, second = swaying([standing()] * 2, [0, 30], ())
    other = replace(standing(), track=2, head=np.array(Head(105, 32, radius, 0, 1, 0, 0, -1), np.float32))
    assert np.array(followed(standing(), 0, 0.1, [first, replace(second, detections=(other,))]).head)[0] == x


@pytest.mark.parametrize("is_live", [False, True])
def test_a_hand_that_waves_past_a_head_does_not_carry_it_off(is_live: bool) -> None:
    people = [replace(standing(), keypoints=None)] * 14
    keyframes = smoothed(swaying(people, [*[0] * 6, 45, 45, *[0] * 6], (6, 7)), Tuning(), is_live=is_live)
    assert [np.array(each.detections[0].head)[0] for each in keyframes] == pytest.approx([70] * 14, abs=2)


def test_one_poor_mask_does_not_interrupt_bridged_joints() -> None:
    bare = replace(walker(), keypoints=None)
    people = [*[walker()] * 8, bare, bare, replace(bare, cells=bare.cells[:20]), bare, *[walker()] * 8]
    assert all(each.detections[0].has_joints for each in unblinking(bridged(keyframes_of(people), Tuning()), Tuning()))
