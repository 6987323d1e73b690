"""Held things neither flash nor swell."""

from collections.abc import Iterator

import numpy as np
import pytest

from motionveil._core.types import Mask
from motionveil.rendering.objects import FLASH, with_visible_things
from motionveil.scene.frames import SceneFrame

COUNT, GRID = 60, (50, 200)


def flying(frames: range = range(COUNT)) -> Mask:
    held = np.zeros((COUNT, *GRID), bool)
    for index in frames:
        held[index, 10:20, 3 * index : 3 * index + 10] = True
    return held


def frames_of(held: Mask, rate: int = 25) -> Iterator[SceneFrame]:
    return (SceneFrame(index / rate, GRID, None, [], each) for index, each in enumerate(held))


def visible(held: Mask, rate: int = 25) -> Mask:
    frames = with_visible_things(frames_of(held, rate), 0)
    return np.stack([np.zeros(GRID, bool) if each.held is None else each.held for each in frames])


@pytest.mark.parametrize("rate", [2, 10, 24, 30, 60])
def test_a_thing_shows_in_all_its_frames_or_in_none(rate: int) -> None:
    for length in range(1, 22):
        held = flying(range(20, 20 + length))
        assert np.array_equal(visible(held, rate), held & (length / rate > FLASH))


def test_a_thing_that_is_partly_hidden_for_a_moment_is_whole_before_and_after() -> None:
    held = flying()
    held[30:36, 14:] = False
    assert np.array_equal(visible(held), held)


@pytest.mark.parametrize("top", [20, 22])
def test_a_shoe_does_not_show_with_the_ball_that_it_kicks(top: int) -> None:
    held = flying()
    held[30:32, top : top + 9, 94:99] = True
    assert not visible(held)[:, 21:].any()
    assert np.array_equal(visible(held)[:, 11:20], flying()[:, 11:20])


def test_a_thing_that_comes_closer_is_not_trimmed() -> None:
    held = np.zeros((COUNT, *GRID), bool)
    for index in range(COUNT):
        held[index, : 25 + index // 3, : 25 + index // 3] = True
    assert np.array_equal(visible(held), held)


def test_nothing_shows_that_was_not_outlined_in_that_frame() -> None:
    held = flying() ^ (np.random.default_rng(0).random((COUNT, *GRID)) < 0.2)
    assert visible(held).any()
    assert not (visible(held) & ~held).any()


@pytest.mark.parametrize(("seconds", "read"), [(0, 1), (FLASH, 9)])
def test_frames_are_delayed_no_longer_than_necessary(seconds: float, read: int) -> None:
    assert next(with_visible_things(frames := frames_of(flying()), 0, seconds)).held is not None
    assert len([*frames]) == COUNT - read
