"""Dim video is brightened for the analysis."""

import numpy as np
import pytest

from motionveil.analysis.exposure import brightened, gain_of, well_exposed

from ..conftest import clips_of
from .world import RED, covered, film, pixels_of, room, scene_of


def test_somebody_who_shows_for_one_dim_frame_is_covered() -> None:
    frames = film(12, (RED, lambda t: 100 if t == 4 else None))
    assert covered(frames // 4, scene_of(frames // 4))[pixels_of(frames, RED)].all()


def test_a_cut_between_dim_shots_is_found() -> None:
    frames = film(10) // 5
    frames[:5, :, :120] -= 10
    frames[5:, :, 120:] -= 10
    assert [each.index for each in scene_of(frames).keyframes() if each.flows is None] == [0, 5]


def test_somebody_in_a_spotlight_is_not_washed_out() -> None:
    frame = room() // 5
    frame[50:60, 100:110] = 250, 180, 120
    result = brightened(frame, gain_of(frame))
    assert np.allclose(result[50:60, 100:110], (250, 180, 120), atol=5)
    assert result[:30].mean() > 3 * frame[:30].mean()


@pytest.mark.parametrize("bars", [0, 200])
def test_the_gain_follows_the_light_but_not_a_bright_shirt(bars: int) -> None:
    frames = film(5) // 5
    frames[1, 30:100, 100:140], frames[2], frames[3] = 255, room(), 0
    frames[4] = room()
    frames = np.pad(frames, ((0, 0), (0, 0), (bars, bars), (0, 0)))
    gains = [gain for _, each in well_exposed(clips_of(frames)) for gain in each]
    assert gains == pytest.approx([3.5, 3.5, 1, 3.5, 1], rel=0.05)


def test_a_black_frame_stays_black() -> None:
    black = np.zeros((3, 5, 3), np.uint8)
    assert np.array_equal(brightened(black, gain_of(black)), black)
