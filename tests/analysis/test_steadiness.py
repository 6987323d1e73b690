"""Limbs, hands and shapes that the networks show only for a moment, or twice."""

from dataclasses import replace

import numpy as np
import pytest

from motionveil._core.types import BODY_PARTS
from motionveil.analysis.doubles import without_double_hands
from motionveil.analysis.enclosure import without_enclosed
from motionveil.analysis.fingers import without_stray_hands
from motionveil.analysis.smoothing import smoothed
from motionveil.analysis.tuning import Tuning
from motionveil.scene.frames import scene_frames
from motionveil.scene.keypoints import BODY, HANDS, HIP, WRIST
from motionveil.scene.scene import Detection

from .test_fingers import waving
from .test_persistence import walker
from .test_plausibility import standing
from .test_smoothing import keyframes_of, person
from .test_verification import cover_of


@pytest.mark.parametrize(("behind", "is_behind"), [(range(10, 11), False), (range(4, 17), True)])
def test_a_swinging_arm_does_not_pass_behind_the_body_for_an_instant(behind: range, is_behind: bool) -> None:
    people = [waving(30 * index, hand=0) for index in range(21)]
    for index, each in enumerate(people):
        assert each.keypoints is not None
        each.keypoints[WRIST, 3] = 40 if index in behind else -20
    (found,) = [*smoothed(keyframes_of(people), Tuning())][10].detections
    assert (np.array(found.keypoints)[WRIST, 3] > 0) == is_behind


@pytest.mark.parametrize("order", [1, -1])
def test_a_hand_goes_to_the_arm_that_fits_it(order: int) -> None:
    owner, keypoints = replace(waving(), track=1, number=1), np.array(waving().keypoints)
    keypoints[BODY, 0] += 9
    people = (owner, replace(owner, track=2, number=2, keypoints=keypoints))[::order]
    one, two = without_double_hands(replace(keyframes_of([owner])[0], detections=people)).detections[::order]
    assert (len(one.hands), len(two.hands)) == (1, 0)
    assert np.array_equal(np.array(two.doubted), keypoints)


def test_somebody_keeps_both_of_their_clasped_hands() -> None:
    keypoints = np.array(waving().keypoints)
    keypoints[HANDS[1]] = keypoints[HANDS[0]]
    (found,) = without_double_hands(keyframes_of([replace(waving(), keypoints=keypoints, number=1)])[0]).detections
    assert len(found.hands) == 2


@pytest.mark.parametrize(("turn", "count"), [(1, 1), (1j, 1), (-1, 0)])
def test_no_wrist_folds_back(turn: complex, count: int) -> None:
    keypoints = np.array(waving(turn=turn).keypoints)
    keypoints[HANDS[0]][9] = keypoints[HANDS[0]][18]  # the middle knuckle, a palm away
    assert (
        len(without_stray_hands(keyframes_of([replace(waving(), keypoints=keypoints)])[0]).detections[0].hands) == count
    )


@pytest.mark.parametrize("parts", [["hand"], BODY_PARTS])
def test_a_rejected_hand_stays_covered_if_another_was_rejected_before(parts: list[str]) -> None:
    keypoints = np.array(waving().keypoints)
    keypoints[HANDS[0], 0] += 90
    found = replace(waving(), keypoints=keypoints, doubted=waving().keypoints, number=1)
    (frame,) = scene_frames(map(without_stray_hands, keyframes_of([found])))
    x, y = keypoints[HANDS[0].start + 5, :2].astype(int)
    assert not frame.subjects[0].views[0].hands
    assert cover_of(frame, parts)[y, x]


@pytest.mark.parametrize(
    ("shape", "seen", "is_drawn"),
    [
        (replace(person(), score=0.55), range(8, 14), False),
        (replace(person(), score=0.55), range(2, 18), True),
        (replace(person(), score=0.55), range(14), True),
        (replace(walker(), score=0.55), range(8, 14), True),
        (person(), range(8, 14), True),
        (person(), range(10, 12), False),
        (replace(person(), cells=np.ones((150, 60), np.uint8)), range(10, 12), True),
    ],
    ids=["fleeting", "lasting", "from the start", "with joints", "certain", "certain flash", "near"],
)
def test_a_fleeting_shape_is_only_covered(shape: Detection, seen: range, is_drawn: bool) -> None:
    keyframes = keyframes_of([replace(shape, number=1)] * 21)
    keyframes = [each if each.index in seen else replace(each, detections=()) for each in keyframes]
    (found,) = [*without_enclosed(keyframes)][10].detections
    assert found.is_glimpse != is_drawn
    assert np.array_equal(found.cells, shape.cells)


@pytest.mark.parametrize(
    ("left", "top", "is_hand", "is_drawn"),
    [(52, 55, True, False), (66, 55, True, True), (66, 55, False, False), (130, 55, False, True)],
    ids=["on an arm", "a hand before a trunk", "on a trunk", "apart"],
)
def test_what_other_figures_show_is_not_drawn_again(left: int, top: int, is_hand: bool, is_drawn: bool) -> None:
    hand = np.array(person(group=HANDS[0]).keypoints)
    shape = Detection(left, top, np.ones((15, 5), np.uint8), 0.9, track=2, number=2, keypoints=hand, is_hand=is_hand)
    keyframes = (replace(each, detections=(*each.detections, shape)) for each in keyframes_of([upright()] * 9))
    body, found = [*without_enclosed(keyframes)][4].detections
    assert (body.is_glimpse, found.is_glimpse) == (False, not is_drawn)
    assert np.array_equal(found.cells, shape.cells)


def test_a_guessed_shape_without_a_figure_cannot_be_kept_visible() -> None:
    shape = Detection(66, 55, np.ones((15, 5), np.uint8), 0.9, track=2, number=2, is_assumed=True)
    keyframes = (replace(each, detections=(*each.detections, shape)) for each in keyframes_of([upright()] * 9))
    assert [each.is_recognised for each in [*without_enclosed(keyframes)][4].detections] == [True, False]


def upright() -> Detection:
    """Somebody whose arms hang down at x = 55 and 85."""
    keypoints = np.array(walker().keypoints)
    keypoints[WRIST:HIP, :2] = np.tile([(55, 100), (85, 100)], ((HIP - WRIST) // 2, 1))
    return replace(walker(), number=1, keypoints=keypoints)


@pytest.mark.parametrize("is_glimpse", [False, True])
def test_a_steady_head_is_drawn_through_a_miss_only_if_it_is_drawn_around_it(is_glimpse: bool) -> None:
    seen = replace(walker(), number=1, head=standing().head, is_glimpse=is_glimpse)
    people = [seen] * 5 + [replace(seen, is_assumed=True, is_glimpse=True).with_landmarks_of(None)] + [seen] * 5
    head = np.array([160, *np.array(seen.head)[1:]], np.float32)
    other = replace(walker(left=90), track=2, number=2, head=head)
    others = (replace(each, detections=(*each.detections, other)) for each in keyframes_of(people))
    now = [*smoothed(others, Tuning())][5].detections[0]
    assert (not now.is_glimpse and now.silhouette.any()) != is_glimpse
