"""The vote of neighbouring keyframes on what is drawn."""

from dataclasses import replace

import numpy as np
import pytest

from motionveil._core.types import BODY_PARTS
from motionveil.analysis.votes import voted
from motionveil.rendering.cover import cells_of
from motionveil.scene.frames import Subject
from motionveil.scene.scene import FRINGE, Detection, Keyframe
from motionveil.scene.storage import decoded, encoded

HAND, ARM, TORSO = (1 + BODY_PARTS.index(name) for name in ("hand", "arm", "torso"))
GRID, STEP = (200, 200), 5  # cells by which everybody moves to the right in each keyframe


def body(rest: int = 0) -> Detection:
    """A trunk of 60 columns, and 30 more with this value."""
    return Detection(0, 40, np.hstack([np.full((100, 60), TORSO), np.full((100, 30), rest)]).astype(np.uint8), 0.9)


def middle(usual: Detection, odd: Detection, *, is_new: bool = False, cuts: tuple[int, ...] = (0,)) -> Detection:
    """Somebody after the vote in the one keyframe in which they differ. is_new: whether the picture does so too."""
    flows, keyframes = np.full((1, 40, 40, 2), (-STEP / 5, 0), np.float32), []
    for index in range(11):
        person = replace(odd if index == 5 else usual, left=STEP * index, track=1, number=1)
        unexplained = np.full(GRID, is_new and index in (5, 6))
        motion = None if index in cuts else flows
        keyframes.append(Keyframe(index, (index / 5,), motion, np.ones(GRID, bool), (person,), False, unexplained))
    stored = (decoded(each.index, encoded(each)) for each in keyframes)
    return decoded(5, encoded([*voted(stored)][5])).detections[0]


def columns(person: Detection) -> int:
    return round(int(person.as_drawn(is_whole=True).silhouette.sum()) / 1000) * 10


def test_what_joins_somebody_for_a_moment_is_not_drawn() -> None:
    assert columns(middle(body(), body(ARM))) == 60


@pytest.mark.parametrize(("is_hand", "part", "cells"), [(False, ARM, 3000), (True, HAND, 9000)])
def test_it_stays_covered_under_its_name(is_hand: bool, part: int, cells: int) -> None:
    person = replace(middle(body(), body(ARM)), is_hand=is_hand)
    assert cells_of([person], GRID, [part]).sum() == cells


def test_an_arm_that_the_picture_shows_for_a_moment_is_drawn() -> None:
    assert columns(middle(body(), body(ARM), is_new=True)) == 90


@pytest.mark.parametrize(("rest", "drawn"), [(FRINGE, 90), (0, 60)])
def test_what_is_lost_for_a_moment_is_drawn_as_far_as_it_is_covered(rest: int, drawn: int) -> None:
    assert columns(middle(body(ARM), body(rest))) == drawn


@pytest.mark.parametrize(("usual", "odd"), [(0, ARM), (ARM, FRINGE)])
def test_single_parts_and_those_who_are_kept_stay_as_they_were_found(usual: int, odd: int) -> None:
    elected, found = middle(body(usual), body(odd)), replace(body(odd), left=5 * STEP)
    for parts in [ARM], [FRINGE], range(1, FRINGE):
        assert np.array_equal(cells_of([elected], GRID, parts), cells_of([found], GRID, parts))
    assert np.array_equal(elected.as_drawn().within(found.box), found.cells)


def test_other_shots_have_no_vote() -> None:
    assert columns(middle(body(), body(ARM), cuts=(0, 5, 6))) == 90


def test_an_outline_moves_steadily_from_one_keyframe_to_the_next() -> None:
    views = [Detection(20, 20, np.full((150, width), TORSO, np.uint8), 0.9, number=1) for width in (100, 106)]
    shapes = (Subject(views, (1 - share, share)).silhouette(GRID, range(1, FRINGE)) for share in (0, 0.2, 0.4))
    assert [int((each.shares[75] > 0.5).sum()) for each in shapes if each] == [100, 101, 102]
