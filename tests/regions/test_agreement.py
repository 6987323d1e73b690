"""What the detector of people adds to saliency."""

from __future__ import annotations

import numpy as np
import pytest

from motionveil._core.types import Float32Array, Part, Person
from motionveil.ops import Mask
from motionveil.people.body import upright_in
from motionveil.regions import Coverage
from motionveil.regions.template_saliency import agreement

SIZE = 200, 400
"""Of the frame, in pixels; the maps have a cell for every four."""
PARTS = np.zeros((50, 100, 7), np.float32)
COVERAGE = Coverage(thresholds=(0.2, 0.4), sure=0.7)
NOBODY = np.zeros((0, 5), np.float32)


def map_with(*pieces: tuple[int, int, int, int], saliency: float = 0.9) -> Float32Array:
    """A map with rectangles of saliency: first row and column, and those behind the last."""
    found = np.zeros((50, 100), np.float32)
    for top, left, bottom, right in pieces:
        found[top:bottom, left:right] = saliency
    return found


def box(left: float, top: float, right: float, bottom: float, score: float) -> Float32Array:
    return np.array([[left, top, right, bottom, score]], np.float32)


def dropped(saliency: Float32Array, parts: Float32Array, hints: Float32Array) -> Mask:
    """Where nobody is."""
    return agreement(saliency, parts, (), hints, SIZE, COVERAGE) == 0


def test_specks_need_a_hint_of_somebody() -> None:
    speck = map_with((20, 30, 24, 34))
    np.testing.assert_array_equal(dropped(speck, PARTS, NOBODY), speck > 0)
    for score, stays in ((0.05, False), (0.3, True)):
        assert dropped(speck, PARTS, box(110, 70, 150, 110, score)).any() != stays
    # A box elsewhere is no hint.
    assert dropped(speck, PARTS, box(300, 70, 340, 110, 0.9)).any()


@pytest.mark.parametrize(
    "piece", [(0, 30, 4, 34), (20, 0, 24, 4), (46, 30, 50, 34), (20, 96, 24, 100), (10, 30, 30, 50)],
    ids=["top", "left", "bottom", "right", "large"],
)  # fmt: skip
def test_large_pieces_and_those_that_the_frame_cuts_off_stay(piece: tuple[int, int, int, int]) -> None:
    assert not dropped(map_with(piece), PARTS, NOBODY).any()


def test_large_pieces_that_are_hardly_certain_need_a_hint_too() -> None:
    wall = map_with((10, 30, 30, 50), saliency=0.4)
    wall[20, 40] = 0.9
    assert dropped(wall, PARTS, NOBODY).any()
    assert not dropped(wall, PARTS, box(110, 30, 210, 130, 0.3)).any()


def test_who_shows_a_torso_and_legs_stays() -> None:
    """The detector may miss those who lie, or bend over."""
    speck, parts = map_with((20, 30, 24, 34)), PARTS.copy()
    parts[21, 31, Part.TORSO - 1] = 0.9
    assert dropped(speck, parts, NOBODY).any()
    parts[23, 31, Part.LEG - 1] = 0.9
    assert not dropped(speck, parts, NOBODY).any()


def test_less_evidence_is_needed_where_somebody_small_was_detected() -> None:
    nothing, far, near = map_with(), box(100, 80, 112, 110, 0.5), box(200, 20, 280, 180, 0.5)
    hints = np.concatenate([far, near, box(0, 0, 40, 40, 0.1)])
    gain = agreement(nothing, PARTS, (), hints, SIZE, COVERAGE)
    assert gain[24, 26] > 1
    assert gain[5, 5] == gain[45, 95] == gain[24, 60] == 1
    known = Person(1, upright_in(far[0])[:33])
    assert agreement(nothing, PARTS, [known], NOBODY, SIZE, COVERAGE)[24, 26] > 1


def test_a_box_makes_a_nearly_certain_piece_certain() -> None:
    shoulder = map_with((30, 80, 50, 100), saliency=0.6)
    for hints, is_kept in ((NOBODY, False), (box(320, 100, 400, 200, 0.22), True)):
        assert ((shoulder * agreement(shoulder, PARTS, (), hints, SIZE, COVERAGE)).max() >= COVERAGE.sure) == is_kept
