"""A held thing that is lost fades, and its afterimage shows nothing new."""

from collections.abc import Sequence
from dataclasses import replace

import numpy as np
import pytest

from motionveil._core.types import Clip, Part, UInt8Array
from motionveil.fillers.stand_in import StandIn

from ..conftest import clips_of

SIZE, GREEN = (80, 200), (0, 255, 0)


def clip_with(lefts: Sequence[int | None], background: int = 0) -> Clip:
    """A video that is all covered, except for a green ball in those frames that have a column for it."""
    frames, kept = np.full((len(lefts), *SIZE, 3), background, np.uint8), np.zeros((len(lefts), *SIZE), np.float32)
    for index, left in enumerate(lefts):
        if left is not None:
            frames[index, 30:50, left : left + 20], kept[index, 30:50, left : left + 20] = GREEN, 1
    (clip,) = clips_of(frames, [len(lefts)])
    flows = None, *[np.zeros((*SIZE, 2), np.float32)] * (len(lefts) - 1)
    what = (np.zeros(SIZE, np.uint8),) * len(lefts)
    return replace(clip, opacity=1 - kept, kept=kept, flow_to_previous=flows, what=what)


def filling_of(clip: Clip) -> UInt8Array:
    return np.asarray(next(StandIn(seed=0).stream([clip])))


def greenness(clip: Clip) -> np.ndarray:
    return np.asarray(np.diff(filling_of(clip)[..., :2].astype(int))[..., 0])


def test_a_lost_thing_moves_on_and_fades() -> None:
    green = greenness(clip_with([10, 20, 30, *[None] * 12]))
    assert np.flatnonzero(green[3, 40] > 200).mean() == pytest.approx(49.5, abs=1)
    assert (np.diff(green[3:10].max((1, 2))) < 0).all()
    assert not green[-1].any()


def test_a_thing_that_bounces_is_not_drawn_twice() -> None:
    assert not greenness(clip_with([10, 30, 50, 35, 20])).any()


def test_an_afterimage_does_not_depend_on_hidden_pixels() -> None:
    one, other = (filling_of(clip_with([10, 20, None, None], background)) for background in (0, 255))
    assert np.array_equal(one, other)


def test_nothing_fades_across_a_cut() -> None:
    clip = clip_with([10, 10, None])
    assert not greenness(replace(clip, flow_to_previous=(*(clip.flow_to_previous or ())[:2], None))).any()


def test_nothing_fades_over_text_that_is_hidden() -> None:
    clip = clip_with([10, 10, None])
    assert not greenness(replace(clip, what=(*(clip.what or ())[:2], np.full(SIZE, Part.SIGN, np.uint8)))).any()
