"""Bodies that turn over get more keyframes."""

from collections.abc import Iterable
from dataclasses import replace
from typing import Any

import cv2
import numpy as np
import pytest

from motionveil._core.types import UInt8Array
from motionveil.analysis.keyframes import tumbles
from motionveil.scene.scene import Detection, cropped, whole

from .test_limbs import GRID, LEFT_LEG, LEG, body
from .world import RED, ColourFinder, room, scene_of


def gymnast(degrees: float = 0, scale: float = 1, x: int = 0) -> Detection:
    """Somebody without joints, turned and scaled about their hips, and moved sideways."""
    matrix = cv2.getRotationMatrix2D((180, 170), degrees, scale)
    matrix[0, 2] += x
    cells = cv2.warpAffine(body(LEFT_LEG).within(whole(GRID)), matrix, GRID, flags=cv2.INTER_NEAREST)
    person = cropped(np.asarray(cells, np.uint8), whole(GRID), 0.9)
    assert person is not None
    return person


class LegFinder(ColourFinder):
    """Takes people for nothing but legs, as the segmenter does with those who are upside down."""

    def find(self, frame: UInt8Array, places: Iterable[Any] = (), opinion: None = None) -> tuple[list[Detection], None]:
        return [replace(each, cells=(each.cells > 0) * np.uint8(LEG)) for each in super().find(frame)[0]], None


@pytest.mark.parametrize("start", [0, 45, 90, 170])
def test_a_turn_counts_at_any_angle_unless_it_is_slow(start: int) -> None:
    assert tumbles([gymnast(start)], [gymnast(start + 25, x=30)], GRID)
    assert not tumbles([gymnast(start)], [gymnast(start + 5, x=30)], GRID)


@pytest.mark.parametrize(
    "later",
    [[], [gymnast(scale=1.2)], [gymnast(90, scale=0.6)], [gymnast(25), gymnast(25, x=50)]],
    ids=["gone", "nearer", "somebody smaller", "beside a partner"],
)
def test_other_changes_of_an_outline_are_no_tumble(later: list[Detection]) -> None:
    assert not tumbles([gymnast()], later, GRID)


def test_somebody_who_lies_far_away_is_somebody_else() -> None:
    assert not tumbles([gymnast(0, 0.5, -90)], [gymnast(90, 0.5, 90)], GRID)


@pytest.mark.parametrize("x", [60, 130], ids=["by a foot", "by both legs"])
def test_an_outline_that_the_frame_cuts_off_tells_nothing(x: int) -> None:
    assert not tumbles([gymnast(70, x=x)], [gymnast(100, x=x)], GRID)


def test_a_cartwheel_gets_more_keyframes_than_a_walk() -> None:
    def count(degrees: float) -> int:
        frames = np.stack([room()] * 26)
        for index, frame in enumerate(frames):
            cv2.ellipse(frame, (60 + 3 * index, 60), (12, 40), degrees * index, 0, 360, RED, cv2.FILLED)
        return len([*scene_of(frames, LegFinder()).keyframes()])

    assert count(5) > 1.5 * count(0)
