"""Landmarks that no body can have."""

from dataclasses import replace

import numpy as np
import pytest

from motionveil.analysis.merging import separated
from motionveil.analysis.plausibility import plausible, with_fitting_joints, with_heads_apart
from motionveil.analysis.refinement import Summary, summarise
from motionveil.analysis.tuning import Tuning
from motionveil.scene.keypoints import BODY, ELBOW, HANDS, HIP, INDEX, KEYPOINTS, SHOULDER, WRIST, Head
from motionveil.scene.scene import FRINGE, HEAD, Detection

from .test_smoothing import HAND, TORSO, keyframes_of


def standing(top: int = 20, head_y: float = 12, eyes: float = 1.0) -> Detection:
    """A trunk of 60 by 140 cells with joints, a head of radius 10 and one hand. The rows count from its top."""
    keypoints = np.zeros((len(KEYPOINTS), 4), np.float32)
    keypoints[BODY], keypoints[HANDS[0]] = (70, top + 70, 1, 0), (55, top + 70, 1, 0)
    for joint, y in ((SHOULDER, 30), (ELBOW, 55), (HIP, 80)):
        keypoints[joint : joint + 2, :2] = (55, top + y), (85, top + y)
    head = np.array(Head(70, top + head_y, 10, 0, 1, 0, 0, -1, eyes), np.float32)
    return Detection(40, top, np.full((140, 60), TORSO, np.uint8), 0.9, track=1, keypoints=keypoints, head=head)


def with_hair(row: int, column: int = 0) -> Detection:
    """A trunk without landmarks, and 20 by 20 cells of hair: on top of it in row 0, and otherwise inside it."""
    cells = np.zeros((140, 100), np.uint8)
    cells[20:] = TORSO
    cells[row : row + 20, 20 + column : 40 + column] = HEAD[0]
    return Detection(40, 20, cells, 0.9, track=1)


def last_of(*people: Detection) -> Detection:
    return [*plausible(keyframes_of([*people]))][-1].detections[0]


def test_a_whole_body_keeps_its_landmarks() -> None:
    person = last_of(standing())
    assert (person.has_joints, len(person.hands), person.head is not None) == (True, 1, True)


def test_joints_far_from_the_face_are_somebody_else_s() -> None:
    person = last_of(standing(head_y=-10, eyes=0.5))
    assert (person.has_joints, person.head is not None) == (False, True)


@pytest.mark.parametrize(("eyes", "is_kept"), [(1.0, False), (0.5, True)])
def test_a_trunk_that_is_cut_off_has_no_head_unless_a_face_is_seen(eyes: float, is_kept: bool) -> None:
    person = last_of(standing(top=0, eyes=eyes))
    assert person.has_joints == (person.head is not None) == is_kept


@pytest.mark.parametrize(("row", "is_head"), [(0, True), (70, False)])
def test_a_dark_patch_is_a_head_only_on_top_of_a_body(row: int, is_head: bool) -> None:
    assert (last_of(with_hair(row)).head is not None) == is_head


@pytest.mark.parametrize(("head_y", "heads"), [(16, [False, True]), (40, [True, True])])
def test_a_guessed_head_gives_way_to_a_confirmed_one(head_y: float, heads: list[bool]) -> None:
    people = [replace(standing(head_y=head_y, eyes=-1), keypoints=None, number=2), replace(standing(), number=1)]
    assert [each.head is not None for each in with_heads_apart(people)] == heads


def test_nobody_is_divided_from_their_own_head() -> None:
    body = standing()
    behind = Detection(body.left, body.top, body.cells[:25], 0.9, track=2)
    first, second = keyframes_of([replace(body, top=body.top + 25, cells=body.cells[25:]), body])
    *_, last = separated([replace(first, detections=(*first.detections, behind)), second], Tuning())
    assert last.detections == (body,)


@pytest.mark.parametrize(("x", "counts"), [(72, [1, 0]), (95, [0, 1]), (170, [0, 0])])
def test_a_hand_in_front_of_a_neighbour_goes_to_its_wrist(x: int, counts: list[int]) -> None:
    owner, neighbour = standing(), replace(standing(), left=80, track=2, head=None)
    assert owner.keypoints is not None
    assert neighbour.keypoints is not None
    neighbour.keypoints[BODY, 0] += 40
    owner.keypoints[HANDS[0]], neighbour.keypoints[HANDS[0]] = 0, (x, 90, 1, 0)
    (keyframe,) = plausible([replace(keyframes_of([owner])[0], detections=(owner, neighbour))])
    assert [len(each.hands) for each in keyframe.detections] == counts
    assert counts[1] or keyframe.detections[1].within((x, 90, x + 1, 91)).item() == HAND


@pytest.mark.parametrize(("width", "is_drawn"), [(5, False), (25, True)])
def test_a_sliver_of_somebody_who_is_lost_is_covered_but_left_to_its_host(width: int, is_drawn: bool) -> None:
    body = replace(standing(), keypoints=None, head=None)
    lost = replace(body, cells=body.cells[:, :width], track=2)
    first, second = keyframes_of([replace(body, left=body.left + width, cells=body.cells[:, width:]), body])
    *_, last = separated([replace(first, detections=(*first.detections, lost)), second], Tuning())
    host, piece = last.detections
    assert piece.box == lost.box
    assert not piece.is_assumed  # or else its cover would not be carried on
    assert piece.is_glimpse == host.silhouette.all() != is_drawn


def test_legs_that_are_taken_for_a_hand_once_do_not_become_one() -> None:
    legs, hand = (Detection(0, 0, np.full((60, 20), part, np.uint8), 0.9, track=1) for part in (TORSO + 1, HAND))
    summaries = dict[int, Summary]()
    list(summarise(keyframes_of([*[legs] * 5, hand]), summaries, Tuning()))
    assert summaries[1].handedness < 0


@pytest.mark.parametrize(("head_y", "fits"), [(12, True), (-10, False)])
def test_joints_that_do_not_lead_to_the_smoothed_head_are_only_covered(head_y: float, fits: bool) -> None:
    (person,) = with_fitting_joints(*keyframes_of([before := standing(head_y=head_y)])).detections
    assert (person.has_joints, len(person.hands), person.head is before.head) == (fits, 1, True)
    assert np.array_equal(np.array(person.keypoints if fits else person.doubted), np.array(before.keypoints))


def test_a_sliver_that_grows_stays_covered_and_gets_no_figure() -> None:
    body = replace(standing(), keypoints=None, head=None)
    lost, rest = (
        replace(body, cells=body.cells[:, :6], track=2),
        replace(body, left=body.left + 6, cells=body.cells[:, 6:]),
    )
    wider = replace(body, left=body.left - 3, cells=np.pad(body.cells, ((0, 0), (3, 0)), "edge"))
    first, *others = keyframes_of([rest, body, *[wider] * 8])
    *_, last = separated([replace(first, detections=(rest, lost)), *others], Tuning())
    host, piece = last.detections
    assert (piece.cells.shape, piece.is_glimpse, bool(host.silhouette.all())) == ((140, 9), True, True)


def test_arms_that_were_in_doubt_before_stay_covered_too() -> None:
    doubted = np.array((person := standing(head_y=-10)).keypoints)
    doubted[[WRIST, INDEX], :2] = 10, 75
    (person,) = with_fitting_joints(*keyframes_of([replace(person, doubted=doubted)])).detections
    assert person.within((10, 75, 11, 76)).item() == FRINGE
