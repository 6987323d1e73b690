"""Closer looks at what DINOv2 sees only faintly."""

from collections.abc import Sequence

import cv2
import numpy as np
import pytest

from motionveil._core.types import BODY_PARTS
from motionveil.analysis.faint import with_faint_people
from motionveil.analysis.opinion import Opinion
from motionveil.analysis.tuning import Tuning
from motionveil.scene.scene import Box, Detection, silhouettes, slices, union

GRID, TORSO = (360, 480), 1 + BODY_PARTS.index("torso")
LYING, UPRIGHT = (200, 200, 300, 225), (240, 140, 265, 240)


def seen(box: Box, probability: float) -> Opinion:
    person, none = np.zeros(GRID, np.float32), np.zeros(GRID, np.uint8)
    person[slices(box)] = probability
    return Opinion(person, person, person, none + TORSO, 0 * person, np.zeros((*GRID, 2), np.float32), none, none)


def filling(box: Box, score: float) -> Detection:
    return Detection(*box[:2], np.full((box[3] - box[1], box[2] - box[0]), TORSO, np.uint8), score)


def looked_at(
    box: Box, turns: Sequence[float], found: Sequence[Detection] = (), first: float = 0.2
) -> tuple[list[Detection], int]:
    """The people, and the number of looks, if a box has these probabilities as it is, and when turned either way."""
    windows = []

    def look(window: Box, patches: int, turn: int) -> Opinion:
        windows.append(window)
        return seen(box, turns[min(turn, 2)]).within(window)

    return with_faint_people(found, seen(box, first), look), len(windows)


@pytest.mark.parametrize(
    ("box", "turns", "has_figure"),
    [(LYING, (1, 1, 1), True), (LYING, (0.6, 0.1, 0.9), False), (UPRIGHT, (1, 1, 1), False)],
)
def test_what_a_closer_look_confirms_is_covered(box: Box, turns: Sequence[float], has_figure: bool) -> None:
    (person,), _ = looked_at(box, turns)
    assert silhouettes([person], GRID)[slices(box)].all()
    assert union([person], GRID).sum() < 2 * filling(box, 0).cells.size
    assert person.score >= Tuning().convincing
    assert (person.score > Tuning().convincing) == has_figure


@pytest.mark.parametrize(
    ("box", "turns"),
    [
        (UPRIGHT, (0.9, 0.9, 0.9)),  # a bottle
        (LYING, (1, 0.3, 0.3)),  # one view is not enough
        ((0, 200, 100, 225), (1, 1, 1)),  # the end of a sofa
        ((60, 200, 420, 260), (1, 1, 1)),  # so large a person would have been clear at first
    ],
)
def test_things_stay(box: Box, turns: Sequence[float]) -> None:
    people, looks = looked_at(box, turns)
    assert looks
    assert not people


@pytest.mark.parametrize(
    ("end", "probability", "is_covered"), [((290, 230), 0.8, True), ((290, 230), 1, True), ((225, 250), 0.8, False)]
)
def test_somebody_can_lie_diagonally(end: tuple[int, int], probability: float, is_covered: bool) -> None:
    """They get no figure, as a diagonal shape is often a whole bed."""
    shape = cv2.line(np.zeros(GRID, np.float32), (210, 150), end, 1, 25)
    first, close = (seen(LYING, 0)._replace(person=shape * np.float32(each)) for each in (0.2, probability))
    people = with_faint_people([], first, lambda window, *_: close.within(window))
    assert silhouettes(people, GRID)[shape > 0].all() == is_covered
    assert all(each.score == Tuning().convincing for each in people)


def test_looks_are_spent_on_hints_only() -> None:
    assert looked_at(LYING, (1, 1, 1), first=0.03) == ([], 0)
    assert looked_at(LYING, (1, 1, 1), [filling(LYING, 0.3)])[1] == 0
    assert looked_at(LYING, (0.3, 1, 1))[1] <= 2


def test_the_window_moves_to_somebody_whom_it_cuts() -> None:
    (person,), _ = looked_at(long := (100, 200, 290, 230), (1, 1, 1))
    assert silhouettes([person], GRID)[slices(long)].all()


def test_a_piece_of_somebody_gets_the_rest() -> None:
    (person,), _ = looked_at(LYING, (1, 1, 1), [filling((200, 200, 220, 225), 0.3)])
    assert silhouettes([person], GRID)[slices(LYING)].all()


def test_the_seat_of_somebody_certain_stays() -> None:
    sitting = filling((230, 120, 270, 200), 0.9)
    people, looks = looked_at((180, 195, 320, 240), (1, 1, 1), [sitting])
    assert looks
    assert people == [sitting]
