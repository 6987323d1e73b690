"""Keyframes are read again in either direction."""

import warnings
from fractions import Fraction
from pathlib import Path
from unittest.mock import Mock

import numpy as np
import pytest

from motionveil._core.types import Inset
from motionveil.analysis.analyser import Analyser
from motionveil.imaging import differs
from motionveil.pipeline import rereading
from motionveil.pipeline.rereading import frames_at
from motionveil.pipeline.runner import Window

from ..analysis.world import RED, film, written


def times_in(video: Path, window: Window) -> list[float]:
    with window.open(video) as reader:
        return [float(time) for clip in reader for time in clip.pts]


@pytest.fixture
def video(tmp_path: Path) -> Path:
    return written(tmp_path / "walk.mkv", film(40, (RED, lambda index: 10 + 3 * index)))


@pytest.mark.parametrize("order", [1, -1], ids=["forwards", "backwards"])
@pytest.mark.parametrize("window", [Window(), Window(0.3, 1.3, 64)], ids=["whole", "part"])
def test_they_are_the_frames_that_were_analysed(
    video: Path, window: Window, order: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(rereading, "_HELD", 3)
    analyser = Analyser(None, stretch=1.5, inset=Inset(8, 4, 96, 56, 64, 192))
    with window.open(video, planar=True) as reader:
        expected = [*analyser._frames(reader)][::3][::order]
    for frame, own in zip(frames_at([each.time for each in expected], video, window, analyser), expected, strict=True):
        assert frame is not None
        assert np.array_equal(frame.picture, own.picture)


@pytest.mark.parametrize(("suffix", "passes"), [(".avi", 1), (".mkv", 14)])
def test_a_video_without_seeks_is_read_only_once(
    tmp_path: Path, suffix: str, passes: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    video = written(tmp_path / f"walk{suffix}", film(40, (RED, lambda index: 10 + 3 * index)), Fraction(1))
    times, read = [9.0, *times_in(video, Window())[::-1]], Mock(wraps=rereading._in_order)
    expected = [*frames_at(times[::-1], video, Window(), Analyser(None))][::-1]
    monkeypatch.setattr(rereading, "_HELD", 3)
    monkeypatch.setattr(rereading, "_in_order", read)
    missing, *frames = frames_at(times, video, Window(), Analyser(None))
    assert (missing, read.call_count) == (None, passes)
    for frame, own in zip(frames, expected[1:], strict=True):
        assert frame is not None
        assert own is not None
        assert frame.time == own.time
        assert not differs(frame.picture, own.picture, 8).any()
        assert np.abs(frame.bright.astype(int) - own.bright).mean() < 2


@pytest.mark.parametrize("order", [1, -1], ids=["forwards", "backwards"])
def test_no_other_frame_stands_in_for_one_that_is_missing(video: Path, order: int) -> None:
    frames = frames_at([0.0, 0.05, 0.4, 9.0][::order], video, Window(), Analyser(None))
    assert [each and each.time for each in frames][::order] == [0.0, None, 0.4, None]


def test_large_frames_are_reduced_to_twice_their_grid(tmp_path: Path) -> None:
    video = written(tmp_path / "large.mkv", np.full((2, 1080, 1450, 3), 128, np.uint8))
    for frame in frames_at([0.04, 0.0], video, Window(), Analyser(None)):
        assert frame is not None
        assert (frame.grid, frame.image.shape) == ((360, 483), (720, 966, 3))


def test_damage_is_not_reported_again(video: Path) -> None:
    video.write_bytes(video.read_bytes()[: video.stat().st_size * 3 // 4])
    with pytest.warns(UserWarning, match="could be read"):
        times = times_in(video, Window())
    with warnings.catch_warnings(action="error"):
        assert all(frames_at(times[::-1], video, Window(), Analyser(None)))
