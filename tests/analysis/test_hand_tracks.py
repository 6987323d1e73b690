"""Hands of figures without joints."""

from dataclasses import replace

import numpy as np
import pytest

from motionveil._core.types import BODY_PARTS
from motionveil.analysis.hand_tracks import with_tracked_hands
from motionveil.analysis.smoothing import smoothed
from motionveil.analysis.tuning import Tuning
from motionveil.scene.frames import scene_frames
from motionveil.scene.keypoints import BODY, HANDS
from motionveil.scene.scene import Detection, Keyframe

from .test_smoothing import LEG, TORSO, keyframes_of, person
from .test_verification import cover_of


def with_hand(x: float | None, side: int = 0, track: int = 1, part: int = TORSO) -> Detection:
    """Somebody from column 40 to 100, whose hand is in this column."""
    found = replace(person(part, None if x is None else HANDS[side], 16), track=track, number=track)
    if found.keypoints is not None:
        found.keypoints[HANDS[side], 0] = x
    return found


def tracked(keyframes: list[Keyframe]) -> list[Keyframe]:
    return [*with_tracked_hands(keyframes, keyframes, Tuning())]


def columns(keyframe: Keyframe) -> list[int]:
    return [round(hand[0, 0]) for each in keyframe.detections for hand in each.hands]


@pytest.mark.parametrize("parts", [["hand"], BODY_PARTS])
def test_a_hand_that_is_found_for_an_instant_is_only_covered(parts: list[str]) -> None:
    keyframes = tracked(keyframes_of([with_hand(99 if n == 5 else 50 if n > 20 else None) for n in range(31)]))
    assert [columns(keyframes[n]) for n in (5, 25)] == [[], [50]]
    assert cover_of([*scene_frames(keyframes)][5], parts)[60, 102]


@pytest.mark.parametrize(("x", "drawn"), [(55, 55), (95, 50)])
def test_a_hand_does_not_vouch_for_one_elsewhere(x: int, drawn: int) -> None:
    assert columns(tracked(keyframes_of([with_hand(x if n == 10 else 50) for n in range(21)]))[10]) == [drawn]


@pytest.mark.parametrize(("part", "count"), [(LEG, 0), (TORSO, 1)])
def test_a_hand_beside_a_pair_of_legs_is_not_drawn(part: int, count: int) -> None:
    assert len(columns(tracked(keyframes_of([with_hand(50, part=part) for _ in range(11)]))[5])) == count


def test_a_hand_that_changes_sides_and_owners_is_drawn_once_on_the_usual_one() -> None:
    pairs = [[with_hand(50 if (n % 5 < 3) == (k == 1) else None, n % 2, k) for k in (1, 2)] for n in range(21)]
    keyframes = [replace(each, detections=tuple(pairs[each.index])) for each in keyframes_of([person()] * 21)]
    for keyframe in smoothed(keyframes, Tuning()):
        assert [len(each.hands) for each in keyframe.detections] == [1, 0]


@pytest.mark.parametrize(("left", "is_cut", "drawn"), [(40, False, [63]), (68, False, []), (40, True, [])])
def test_a_gap_is_bridged_on_its_owner_and_within_a_shot(left: int, is_cut: bool, drawn: list[int]) -> None:
    keyframes = keyframes_of(
        [with_hand(None).shifted(left - 40, 0) if 10 < n < 17 else with_hand(50 + n) for n in range(30)]
    )
    keyframes[15] = replace(keyframes[15], flows=None) if is_cut else keyframes[15]
    assert columns(tracked(keyframes)[13]) == drawn


@pytest.mark.parametrize("is_hand", [True, False])
def test_a_fast_hand_is_not_drawn_twice(is_hand: bool) -> None:
    places = [45, 45, 95, 95] * 5
    keyframes = tracked(keyframes_of([replace(with_hand(x), is_hand=is_hand) for x in places]))
    assert [columns(each) for each in keyframes] == [[x] for x in places]


def test_a_hand_that_passes_from_one_track_to_another_stays_one() -> None:
    spans = {1: range(9), 2: range(5, 14)}
    keyframes = keyframes_of([person()] * 14)
    for n, keyframe in enumerate(keyframes):
        pair = (with_hand(50 if n in span else None, track=k) for k, span in spans.items())
        keyframes[n] = replace(keyframe, detections=tuple(replace(each, is_hand=True) for each in pair))
    assert [columns(each) for each in smoothed(keyframes, Tuning())] == [[50]] * 14


@pytest.mark.parametrize(("x", "count"), [(50, 1), (80, 2)])
def test_a_hand_that_is_also_read_upside_down_is_drawn_once(x: int, count: int) -> None:
    keypoints = np.array(with_hand(50).keypoints)
    keypoints[HANDS[1]] = with_hand(x).hands[0][::-1]
    assert len(columns(tracked(keyframes_of([replace(with_hand(50), keypoints=keypoints)] * 11))[5])) == count


def test_a_hand_moves_with_the_camera() -> None:
    people = [replace(with_hand(None if n == 5 else 50 + 60 * (n >= 5)), left=40 + 60 * (n >= 5)) for n in range(15)]
    keyframes = keyframes_of(people)
    keyframes[5] = replace(keyframes[5], flows=np.full((1, 40, 40, 2), (-12, 0), np.float32))
    assert columns(tracked(keyframes)[5]) == [110]


def test_a_neighbour_does_not_get_the_hand_of_somebody_with_joints() -> None:
    found = keyframes_of([with_hand(50, track=1 + (n == 3)) for n in range(21)])
    pair = replace(person(group=BODY), number=1), with_hand(None, track=2)
    keyframes = with_tracked_hands([replace(each, detections=pair) for each in found], found, Tuning())
    assert not any(map(columns, keyframes))
