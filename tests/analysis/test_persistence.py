"""Joints, limbs and heads must persist along a track."""

from dataclasses import replace
from itertools import product

import numpy as np
import pytest

from motionveil._core.types import BODY_PARTS
from motionveil.analysis.persistence import bridged, holds, persistent, unblinking, with_lasting_limbs
from motionveil.analysis.plausibility import plausible
from motionveil.analysis.smoothing import smoothed
from motionveil.analysis.tuning import Tuning
from motionveil.rendering.cover import cover_landmarks
from motionveil.scene.frames import Subject
from motionveil.scene.keypoints import (
    ANKLE,
    BODY,
    ELBOW,
    FAINT,
    HANDS,
    HIP,
    KNEE,
    SHOULDER,
    VISIBLE,
    WRIST,
    Head,
    mirrored,
    with_sides_of,
)
from motionveil.scene.scene import HEAD, Detection

from .test_plausibility import standing, with_hair
from .test_smoothing import LEG, TORSO, keyframes_of, person


def walker(shift: float = 0, wrist: float = 1, left: int = 0) -> Detection:
    """Somebody whose joints fill their silhouette. shift: of the shoulders alone. wrist: its confidence."""
    body = standing()
    keypoints = np.array(body.keypoints)
    keypoints[[KNEE, KNEE + 1, ANKLE, ANKLE + 1], :2] = (55, 125), (85, 125), (55, 155), (85, 155)
    keypoints[SHOULDER : SHOULDER + 2, 1] += shift
    keypoints[WRIST, 2], keypoints[BODY.stop :] = wrist, 0
    keypoints[BODY, 0] += left
    body.cells[:25] = HEAD[0]
    return replace(body, left=body.left + left, keypoints=keypoints, head=None)


def decided(people: list[Detection]) -> list[Detection]:
    keyframes = persistent(plausible(keyframes_of(people)), Tuning())
    return [each.detections[0] for each in unblinking(bridged(keyframes, Tuning()), Tuning())]


def test_states_are_those_of_the_best_sequence() -> None:
    sequences = np.array([*product((0, 1), repeat=8)])
    for evidence in np.random.default_rng(0).normal(size=(30, 8)):
        best = sequences[np.argmax(sequences @ evidence - 0.8 * np.abs(np.diff(sequences)).sum(1))]
        assert [holds(evidence.tolist(), index, 0.8) for index in range(8)] == best.tolist()


@pytest.mark.parametrize(
    ("found", "kept"),
    [
        ("..........jjjj..........", "........................"),
        ("....j...j...j...j...j...", "........................"),
        (".....jjjjj..jjjjjj......", ".....jjjjjjjjjjjjj......"),
        ("jjj", "jjj"),
        ("j", "j"),
    ],
)
def test_joints_do_not_come_and_go(found: str, kept: str) -> None:
    keyframes = keyframes_of([walker() if each == "j" else replace(walker(), keypoints=None) for each in found])
    assert "".join(".j"[each.detections[0].has_joints] for each in smoothed(keyframes, Tuning())) == kept


@pytest.mark.parametrize("distance", [10, 150])
def test_joints_that_are_lost_beside_somebody_else_count_less_against_the_others(distance: int) -> None:
    (whole := walker()).cells[90:] = LEG
    other = replace(whole.shifted(distance, 0), track=9, number=9)
    keyframes = keyframes_of([replace(whole, keypoints=whole.keypoints if n % 7 < 2 else None) for n in range(30)])
    both = (replace(each, detections=(*each.detections, other)) for each in keyframes)
    assert [*persistent(both, Tuning())][15].detections[0].has_joints == (distance == 10)


def test_joints_move_only_with_their_body() -> None:
    assert not any(each.has_joints for each in decided([walker(shift=-20 * (n % 2)) for n in range(20)]))
    assert all(each.has_joints for each in decided([walker(left=20 * (n % 2)) for n in range(20)]))


def test_a_small_pose_on_a_large_torso_is_made_up() -> None:
    wide = replace(walker(), cells=np.full((140, 130), TORSO, np.uint8))
    assert not any(each.has_joints for each in decided([replace(wide) for _ in range(20)]))


def test_a_torso_may_go_on_below_hips_that_are_a_guess() -> None:
    keypoints = np.array(walker().keypoints)
    keypoints[KNEE : BODY.stop] = 70, 100, 0, 0
    assert all(each.has_joints for each in decided([replace(walker(), keypoints=keypoints) for _ in range(20)]))


def test_nobody_turns_over_for_an_instant() -> None:
    people = [replace(walker(), cells=np.full((140, 60), TORSO + 1, np.uint8)) for _ in range(11)]
    assert people[5].keypoints is not None
    people[5].keypoints[HIP : HIP + 2, 1] = 0
    assert [np.array(each.keypoints)[HIP, 1] for each in decided(people)] == [100] * 11


def test_an_arm_does_not_blink_and_a_doubtful_one_stays_covered() -> None:
    def wrist(usual: float, once: float) -> float:
        people = decided([walker(wrist=once if index == 5 else usual) for index in range(11)])
        return float(np.array(people[5].keypoints)[WRIST, 2])

    assert wrist(0.9, 0.1) > VISIBLE
    assert wrist(0.1, 0.9) == FAINT


def test_a_head_moves_only_with_its_body() -> None:
    assert all(each.head is None for each in decided([with_hair(0, 40 * (n % 2)) for n in range(10)]))
    assert all(each.head is not None for each in decided([replace(with_hair(0), left=40 * (n % 2)) for n in range(10)]))


def test_a_head_does_not_swell_when_its_face_is_lost() -> None:
    face = np.array(Head(70, 60, 12, 0, 1, 0, 0, -1, 0.5), np.float32)
    people = decided([replace(person(HEAD[0]), head=face if index < 10 else None) for index in range(20)])
    assert [np.array(each.head)[2] for each in people] == [12] * 20


def test_limbs_do_not_cross_when_left_and_right_are_confused() -> None:
    keypoints = np.array(walker().keypoints)
    keypoints[BODY] = keypoints[np.arange(BODY.stop) ^ 1]
    between = Subject([walker(), replace(walker(), keypoints=keypoints)], [0.5, 0.5]).keypoints()
    assert np.allclose(np.array(between), np.array(walker().keypoints))


def test_a_hand_that_changes_sides_stays_one_hand() -> None:
    between = Subject([person(group=each) for each in HANDS], [0.5, 0.5]).keypoints()
    assert np.allclose(np.array(between), np.array(person(group=HANDS[0]).keypoints))


def test_legs_that_are_missed_for_a_moment_are_drawn_if_joints_confirm_them() -> None:
    people = [replace(walker(), cells=walker().cells[: 60 if index == 5 else 140]) for index in range(11)]
    keyframes = [replace(each, changed=~each.changed) for each in keyframes_of(people)]
    assert [*smoothed(keyframes, Tuning())][5].detections[0].silhouette.sum() == 140 * 60


@pytest.mark.parametrize("names", [("torso", "arm"), ("torso", "arm", "leg")])
def test_shins_are_covered_only_if_legs_are_hidden(names: tuple[str, ...]) -> None:
    silhouette = Subject([walker()], [1.0]).silhouette((200, 200), [1 + BODY_PARTS.index(each) for each in names])
    assert silhouette is not None
    cover_landmarks(covered := np.zeros((200, 200), bool), silhouette)
    assert covered[140, 55] == ("leg" in names)


def calmed(people: list[Detection]) -> list[Detection]:
    return [each.detections[0] for each in unblinking(bridged(keyframes_of(people), Tuning()), Tuning())]


@pytest.mark.parametrize(
    ("found", "kept"),
    [
        ("bbbbbbbbffffffff", "bbbbbbbbffffffff"),
        ("bbbbbbbFbbbbbbbb", "bbbbbbbfbbbbbbbb"),
        ("fffffff..fffffff", "ffffffffffffffff"),
        ("fff..........fff", "fff..........fff"),
    ],
)
def test_a_head_does_not_vanish_for_an_instant(found: str, kept: str) -> None:
    """b: from behind. f: from the front. F: the face network confirms that."""
    views = {"b": (1, 1), "f": (-1, 1), "F": (-1, 0.5)}
    heads = {key: np.array(Head(70, 60, 12, 0, 1, 0, 0, *view), np.float32) for key, view in views.items()}
    people = calmed([replace(person(), head=heads.get(each)) for each in found])
    assert "".join("." if each.head is None else "fb"[int(each.head[7] > 0)] for each in people) == kept


def test_a_hidden_arm_stays_hidden_when_left_and_right_are_confused() -> None:
    people = [walker(wrist=0.1) for _ in range(11)]
    people[5] = replace(people[5], keypoints=mirrored(np.array(people[5].keypoints)))
    assert (np.array(calmed(people)[5].keypoints)[WRIST : WRIST + 2, 2] >= VISIBLE).tolist() == [True, False]


def test_shoulders_do_not_pass_each_other_even_if_the_pose_changes() -> None:
    before, after = np.array(walker().keypoints), np.array(walker().keypoints)
    after[KNEE : BODY.stop, 1] += 60
    assert np.array_equal(with_sides_of(mirrored(after), before), after)


@pytest.mark.parametrize(
    ("elbow", "has_hand", "is_drawn"), [(1.1, False, False), (1.1, True, True), (0.7, False, True)]
)
def test_a_forearm_from_below_the_frame_needs_a_hand(elbow: float, has_hand: bool, is_drawn: bool) -> None:
    keypoints, rows = np.array(walker().keypoints), keyframes_of([walker()])[0].grid[0]
    keypoints[ELBOW : ELBOW + 2, 1], keypoints[HIP : HIP + 2, 1] = elbow * rows, 1.5 * rows
    keypoints[HANDS[0]] = has_hand
    people = calmed([replace(walker(), keypoints=keypoints) for _ in range(11)])
    assert (np.array(people[5].keypoints)[WRIST, 2] >= VISIBLE) == is_drawn


@pytest.mark.parametrize(
    ("found", "kept"),
    [
        ("jjjjj.....jjjjj", "jjjjjjjjjjjjjjj"),
        ("jjjjj..........jjjjj", "jjjjj..........jjjjj"),
        ("jjjjjeeeeejjjjj", "jjjjj.....jjjjj"),
    ],
)
def test_joints_do_not_vanish_for_a_moment(found: str, kept: str) -> None:
    """e: the silhouette is elsewhere."""
    kinds = {"j": walker(), ".": replace(walker(), keypoints=None), "e": replace(walker(left=90), keypoints=None)}
    assert "".join(".j"[each.has_joints] for each in calmed([replace(kinds[each]) for each in found])) == kept


@pytest.mark.parametrize(("length", "stays"), [(1, True), (5, False)])
def test_a_head_stays_if_the_mask_lacks_it_only_for_an_instant(length: int, stays: bool) -> None:
    people = [replace(standing(), top=60, head=None) if 5 <= index < 5 + length else standing() for index in range(15)]
    assert (calmed(people)[5].head is not None) == stays


def test_a_face_does_not_vanish_for_a_moment() -> None:
    people = calmed([standing(eyes=1 if each == "f" else -1) for each in "fff...fff....."])
    assert "".join(".f"[int(np.array(each.head)[-2] >= 0)] for each in people) == "fffffffff....."


@pytest.mark.parametrize(("left", "has_eyes"), [(20, True), (110, False)])
def test_a_large_face_does_not_follow_its_track_across_the_frame(left: int, has_eyes: bool) -> None:
    face, hair = np.array(Head(45, 85, 42, 0, 1, 0, 0, -1, 0.5), np.float32), person(HEAD[0], width=90)
    people = [replace(hair, left=0, head=face) if index < 10 else replace(hair, left=left) for index in range(20)]
    assert (Head(*np.array(decided(people)[15].head)).eyes >= 0) == has_eyes


def beside(people: list[Detection], other: Detection) -> list[Detection]:
    other = replace(other, track=2, number=2)
    keyframes = (replace(each, detections=(*each.detections, other)) for each in keyframes_of(people))
    return [each.detections[0] for each in persistent(keyframes, Tuning())]


@pytest.mark.parametrize(("shoulder", "is_own"), [(85, True), (102, False)])
def test_an_arm_may_reach_across_a_neighbour_but_not_begin_on_them(shoulder: int, is_own: bool) -> None:
    keypoints = np.array(walker().keypoints)
    keypoints[1 : WRIST + 2 : 2, :2] = (shoulder, 50), (115, 60), (140, 60)
    assert beside([replace(walker(), keypoints=keypoints)] * 15, walker(left=60))[7].has_joints == is_own


def test_a_face_that_has_passed_to_another_track_is_not_drawn_twice() -> None:
    headless = replace(walker(), keypoints=None)
    face = replace(headless, head=standing(eyes=0.5).head)
    assert beside([face] * 8 + [headless], headless)[-1].head is not None
    assert beside([face] * 8 + [headless], face)[-1].head is None


@pytest.mark.parametrize(("wrist", "confidence"), [(40, FAINT), (47, 1)])
def test_a_face_is_no_fist_but_a_hand_may_cover_it(wrist: int, confidence: float) -> None:
    keypoints = np.zeros_like(np.array(walker().keypoints))
    keypoints[HANDS[0]], keypoints[HANDS[0].start, 1] = (70, 30, 1, 0), wrist
    (keyframe,) = plausible(keyframes_of([replace(walker(), keypoints=keypoints, head=standing(eyes=0.5).head)]))
    assert keyframe.detections[0].hands[0][0, 2] == confidence


def test_a_larger_face_on_a_shirt_does_not_take_the_head_for_an_instant() -> None:
    people = [replace(walker(), head=standing(eyes=0.5).head) for _ in range(11)]
    people[5] = replace(walker(), head=np.array(Head(70, 70, 19, 0, 1, 0, 0, -1, 0.5), np.float32))
    assert np.array([*smoothed(keyframes_of(people), Tuning())][5].detections[0].head)[1] == pytest.approx(32, abs=1)


@pytest.mark.parametrize("ankle", [0.1, 0.9])
def test_a_hidden_knee_counts_as_seen_if_its_foot_is(ankle: float) -> None:
    keypoints = np.array(walker().keypoints)
    keypoints[[KNEE, ANKLE], 2] = 0.2, ankle
    found = calmed([replace(walker(), keypoints=keypoints)] * 5)[2]
    assert (np.array(found.keypoints)[KNEE, 2] > 0.5) == (ankle > 0.5)


def bust(size: int, part: int = HEAD[0]) -> Detection:
    """A trunk without landmarks, below a square of one part of the head."""
    cells = np.zeros((160, 100), np.uint8)
    cells[80:], cells[80 - size : 80, 50 - size // 2 : 50 + size // 2] = TORSO, part
    return Detection(40, 20, cells, 0.9, track=1)


@pytest.mark.parametrize(
    ("size", "part", "is_head"), [(70, HEAD[0], True), (70, HEAD[-1], False), (30, HEAD[-1], True)]
)
def test_a_large_head_without_a_face_shows_hair(size: int, part: int, is_head: bool) -> None:
    assert (decided([bust(size, part) for _ in range(10)])[5].head is not None) == is_head


def test_a_guessed_head_keeps_its_size() -> None:
    people = decided([bust(size) for size in [30] * 15 + [70] * 6])
    assert people[0].head is not None
    assert all(each.head is None or Head(*each.head).radius < 20 for each in people)


@pytest.mark.parametrize("speed", [0, 6])
def test_a_head_follows_its_mask_only_as_far_as_the_picture_moves(speed: int) -> None:
    known = replace(bust(20), head=np.array(Head(90, 90, 10, 0, 1, 0, 0, -1, 0.9), np.float32))
    keyframes = keyframes_of([known] * 10 + [replace(bust(20), left=90)] * 3)
    keyframes[10] = replace(keyframes[10], flows=np.full((1, 40, 40, 2), (-speed, 0), np.float32))
    head = [*persistent(keyframes, Tuning())][11].detections[0].head
    assert (head is not None and head[0] == pytest.approx(140)) == bool(speed)


def test_copies_do_not_confirm_a_guessed_head() -> None:
    assert all(each.head is None for each in decided([replace(bust(30), is_assumed=n != 5) for n in range(10)]))


@pytest.mark.parametrize(("found", "kept"), [("||||||/||||||", "|||||||||||||"), ("||||||///////", "||||||///////")])
def test_a_head_does_not_tilt_for_an_instant(found: str, kept: str) -> None:
    heads = {"|": Head(70, 60, 12, 0, 1, 0, 0, -1), "/": Head(70, 60, 12, -0.8, 0.6, 0, 0, -1)}
    people = calmed([replace(person(), head=np.array(heads[each], np.float32)) for each in found])
    assert "".join("|/"[int(np.array(each.head)[3] < -0.1)] for each in people) == kept


@pytest.mark.parametrize(("body", "y"), [(0, 32), (12, 44)])
def test_a_head_does_not_leap_for_an_instant_unless_its_body_does(body: int, y: float) -> None:
    people = [replace(walker(), head=standing().head)] * 21
    people[10] = replace(walker(), top=20 + body, head=standing(head_y=24).head)
    assert np.array([*unblinking(bridged(keyframes_of(people), Tuning()), Tuning())][10].detections[0].head)[1] == y


@pytest.mark.parametrize("growth", [0, 0.1])
def test_a_head_does_not_swell_for_a_moment_but_grows_with_an_approach(growth: float) -> None:
    radii = 8 + growth * np.arange(41)
    heads = np.tile(np.array(standing().head), (41, 1))
    heads[:, 2] = radii + 4 * (abs(np.arange(41) - 20) < 2)
    keyframes = unblinking(bridged(keyframes_of([replace(walker(), head=each) for each in heads]), Tuning()), Tuning())
    assert np.allclose([np.array(each.detections[0].head)[2] for each in keyframes], radii, atol=0.5)


def test_a_hand_that_is_missed_for_an_instant_swings_with_its_wrist() -> None:
    people = [replace(walker(), number=1) for _ in range(11)]
    for index, each in enumerate(people):
        assert each.keypoints is not None
        each.keypoints[WRIST, 0] = 45 if index == 5 else 30  # only then on the silhouette
        each.keypoints[HANDS[0]] = (each.keypoints[WRIST] + np.linspace(0, (5, 10, 0, 0), 21)) * (index != 5)
    before, now = (np.array(each.detections[0].keypoints) for each in [*smoothed(keyframes_of(people), Tuning())][4:6])
    assert now[HANDS[0]][0, 0] - before[HANDS[0]][0, 0] == pytest.approx(15, abs=1)


def test_a_leg_that_the_last_pass_drops_stays_covered() -> None:
    people = [walker() for _ in range(15)]
    for each in people[:7] + people[8:]:
        assert each.keypoints is not None
        each.keypoints[KNEE : BODY.stop, 2] = 0.1
    found = [*with_lasting_limbs(keyframes_of(people), Tuning())][7].detections[0]
    assert np.array(found.keypoints)[KNEE, 2] < VISIBLE
    assert np.array_equal(np.array(found.doubted), np.array(walker().keypoints))


def test_a_head_does_not_leap_from_the_way_of_somebody_who_walks() -> None:
    heads = [np.array(Head(70 + 5 * n, 57 if n == 10 else 32, 10, 0, 1, 0, 0, -1), np.float32) for n in range(21)]
    people = [replace(walker(left=5 * n), head=each) for n, each in enumerate(heads)]
    (now,) = [*unblinking(bridged(keyframes_of(people), Tuning()), Tuning())][10].detections
    assert np.allclose(np.array(now.head)[:2], (120, 32))
    assert now.within((120, 57, 121, 58)).item() in HEAD  # they may have ducked


@pytest.mark.parametrize(("index", "x"), [(10, 70), (0, None), (20, None)])
def test_a_head_does_not_follow_a_mask_that_passes_to_somebody_else(index: int, x: int | None) -> None:
    people = [replace(walker(), keypoints=None, head=standing().head)] * 21
    head = np.array(Head(*np.array(standing().head))._replace(x=160), np.float32)
    people[index] = replace(walker(left=90), keypoints=None, head=head)
    (now,) = [*unblinking(keyframes_of(people), Tuning())][index].detections
    assert (None if now.head is None else now.head[0]) == x
    assert now.within((160, 32, 161, 33)).item() in HEAD


@pytest.mark.parametrize(("count", "stays"), [(8, False), (16, True)])
def test_a_head_that_only_the_parts_show_must_last_a_second(count: int, stays: bool) -> None:
    trunk = replace(with_hair(0), cells=with_hair(0).cells * (with_hair(0).cells == TORSO))
    now = decided([trunk] * 15 + [with_hair(0)] * count + [trunk] * 15)[19]
    assert (now.head is not None, now.former_head is not None) == (stays, not stays)


def test_nobody_turns_over_between_gaps_in_their_joints() -> None:
    people = [replace(walker(), cells=np.full((140, 60), TORSO + 1, np.uint8)) for _ in range(31)]
    assert people[15].keypoints is not None
    people[15].keypoints[HIP : HIP + 2, 1] = 0
    people[16:20] = [replace(each, keypoints=None) for each in people[16:20]]
    assert {np.array(each.keypoints)[HIP, 1] for each in decided(people) if each.has_joints} == {100}


@pytest.mark.parametrize(("x", "eyes", "stays"), [(70, 1, False), (70, 0.5, True), (112, 1, True)])
def test_a_brief_head_on_a_truncated_body_needs_a_face_or_a_place_of_its_own(x: int, eyes: float, stays: bool) -> None:
    keypoints = np.array(walker().keypoints)
    keypoints[BODY, 1] -= keypoints[SHOULDER, 1]
    body = replace(walker(), left=45, top=0, cells=np.full((120, 50), TORSO, np.uint8), keypoints=keypoints)
    head = np.array([x, 18, 15, 0, 1, 0, 0, -1, eyes, 0], np.float32)
    found = decided([body] * 12 + [replace(body, head=head)] * 4 + [body] * 12)
    assert found[0].has_joints
    assert (found[14].head is not None) == stays
    assert stays or np.isin(found[14].within((x - 9, 9, x + 9, 27)), HEAD).all()


@pytest.mark.parametrize(("radius", "is_drawn"), [(12, True), (30, False)])
def test_the_forearms_of_a_body_that_is_shrunk_into_the_frame_are_guesses(radius: int, is_drawn: bool) -> None:
    keypoints, rows = np.array(walker().keypoints), keyframes_of([walker()])[0].grid[0]
    keypoints[:KNEE, 1] = rows - np.repeat([60, 30, 55, 60, 60, 60, 5], 2)
    head = np.array(Head(70, rows - 90, radius, 0, 1, 0, 0, -1), np.float32)
    people = [replace(walker(), keypoints=keypoints, head=head) for _ in range(11)]
    (result,) = [*with_lasting_limbs(keyframes_of(people), Tuning())][5].detections
    assert np.array(result.keypoints)[WRIST, 2] == (1 if is_drawn else FAINT)


@pytest.mark.parametrize("has_limbs", [True, False])
def test_shoulders_alone_must_last_longer_than_a_whole_pose(has_limbs: bool) -> None:
    keypoints = np.array(walker().keypoints)
    keypoints[ELBOW:, 2] *= has_limbs
    people = [replace(walker(), keypoints=keypoints if 10 <= n < 18 else None) for n in range(30)]
    assert decided(people)[14].has_joints == has_limbs


@pytest.mark.parametrize(("top", "rows", "has_head"), [(50, 80, True), (50, 30, False), (170, 30, True)])
def test_a_head_that_only_the_parts_show_needs_a_body_unless_that_is_below_the_frame(
    top: int, rows: int, has_head: bool
) -> None:
    cells = np.full((rows, 30), TORSO, np.uint8)
    cells[:30] = HEAD[0]
    people = decided([Detection(50, top, cells, 0.9, track=1, number=1) for _ in range(9)])
    assert (people[4].head is not None, people[4].former_head is None) == (has_head, has_head)
