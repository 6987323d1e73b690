"""A correction may be wrong, so every place of a limb stays covered, also if nothing else is hidden."""

from dataclasses import replace
from fractions import Fraction

import numpy as np
import pytest

from motionveil import Clip, Where
from motionveil._core.types import BODY_PARTS
from motionveil.analysis.plausibility import corrected, with_former_head
from motionveil.analysis.smoothing import smoothed
from motionveil.analysis.tuning import Tuning
from motionveil.rendering.selection import Selection
from motionveil.scene.keypoints import BODY, HANDS
from motionveil.scene.scene import Detection
from motionveil.scene.storage import decoded, encoded

from .test_limbs import GRID, LEFT_ARM, LEFT_LEG, TORSO, body, keyframe_of


def cover_of(person: Detection, part: str) -> np.ndarray:
    """(3, rows, columns): in two keyframes that were stored, and between them."""
    first = keyframe_of(person)
    again = person.discarding(np.array(person.keypoints))  # the two lists are seldom alike
    last = replace(keyframe_of(again), index=2, times=(1.0, 2.0), flows=np.zeros((2, 9, 9, 2), np.float32))
    keyframes = (decoded(each.index, encoded(each)) for each in (first, last))
    clip = Clip(np.zeros((3, *GRID, 3), np.uint8), 0, tuple(map(Fraction, range(3))))
    return next(Selection(Where(part), live=lambda *_: keyframes, labels=[part]).stream([clip])) > 0


@pytest.mark.parametrize(("part", "limb"), [("hand", LEFT_ARM), ("arm", LEFT_ARM), ("leg", LEFT_LEG)])
def test_every_place_of_a_limb_stays_covered(part: str, limb: list[int]) -> None:
    poses = [np.array(body(limb, shift).keypoints) for shift in ((0, 0), (50, -10), (100, -50), (0, 0))]
    person = body(limb)
    for pose in poses:
        person = corrected(person, pose, GRID)
    columns, rows = np.array(poses)[:, limb[1], :2].astype(int).T
    assert cover_of(person, part)[:, rows, columns].all()
    assert not cover_of(replace(person, discarded=None), part)[:, rows[1:3], columns[1:3]].any()
    assert not cover_of(person, "hair")[:, rows, columns].any()


@pytest.mark.parametrize(("offset", "is_covered"), [(0, True), (50, False)], ids=["at its wrist", "astray"])
def test_fingers_that_are_found_only_once_stay_covered(offset: int, is_covered: bool) -> None:
    keypoints = np.array((person := body(LEFT_ARM)).keypoints)
    keypoints[HANDS[0]] = np.linspace((240 + offset, 160, 1, 0), (290 + offset, 160, 1, 0), 21)
    people, still = [*[person] * 4, replace(person, keypoints=keypoints), *[person] * 4], np.zeros((1, 9, 9, 2), "f4")
    keyframes = (replace(keyframe_of(each), index=n, times=(n / 5,), flows=still) for n, each in enumerate(people))
    (result,) = [*smoothed(keyframes, Tuning())][4].detections
    assert not result.hands
    assert cover_of(result, "hand")[0, 160, 288 + offset] == is_covered


def test_a_sliver_between_two_covers_is_closed_and_a_wider_gap_is_not() -> None:
    people = (Detection(left, 50, np.full((99, 20), TORSO, np.uint8), 0.9) for left in (50, 85, 130))
    selection = Selection(Where(), live=lambda *_: iter([keyframe_of(*people)]), labels=BODY_PARTS, margin=0.015)
    row = next(selection.stream([Clip(np.zeros((1, *GRID, 3), np.uint8), 0, (Fraction(0),))]))[0, 100]
    assert np.flatnonzero(np.diff(row)).tolist() == [44, 109, 124, 154]


def test_a_former_head_stays_covered_and_renames_nothing() -> None:
    person = body(LEFT_ARM)
    person.cells[person.silhouette & (np.cumsum(person.silhouette).reshape(person.cells.shape) < 99)] = 1  # hair
    moved = with_former_head(person, np.array([30, 30, 9, 0, 1, 0, 0, -1, 1, 0], np.float32), GRID)
    assert cover_of(moved, "hair")[:, 22:38, 22:38].all()
    assert not cover_of(person, "hair")[:, 30, 30].any()
    assert np.array_equal(moved.silhouette_in(person.box), person.silhouette)


def test_a_pose_that_only_corrections_outvote_stays_covered() -> None:
    first, still = body(LEFT_ARM, (100, -50)), np.zeros((1, 9, 9, 2), "f4")
    (keypoints := np.array(body(LEFT_ARM).keypoints))[BODY, 1] += 35
    other = replace(first, keypoints=keypoints).discarding(np.array(first.keypoints))
    people = [*[other] * 3, first, *[other] * 3]
    keyframes = (replace(keyframe_of(each), index=n, times=(n / 5,), flows=still) for n, each in enumerate(people))
    x, y = np.array(first.keypoints)[LEFT_ARM[1], :2].astype(int).tolist()
    assert [*smoothed(keyframes, Tuning())][3].detections[0].within((x, y, x + 1, y + 1))
