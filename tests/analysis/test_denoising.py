"""Noise is removed before the analysis, and nothing else is."""

from typing import Any

import cv2
import numpy as np
import pytest

from motionveil._core.types import UInt8Array
from motionveil.analysis.denoising import denoised

from ..conftest import clips_of
from .world import ColourFinder, analyser_of

SIZE = 120, 200


def view(seed: int = 0, cell: int = 12) -> UInt8Array:
    """Twice as wide as a frame."""
    patches = np.random.default_rng(seed).integers(50, 200, (SIZE[0] // cell, 2 * SIZE[1] // cell, 3), np.uint8)
    return np.asarray(cv2.resize(patches, (2 * SIZE[1], SIZE[0]), interpolation=cv2.INTER_CUBIC), np.uint8)


def pan(speed: int, cell: int = 12, count: int = 9) -> UInt8Array:
    return np.stack([view(0, cell)[:, speed * index :][:, : SIZE[1]] for index in range(count)])


def noisy(frames: UInt8Array, sigma: float = 8) -> UInt8Array:
    noise = np.random.default_rng(1).normal(0, sigma, frames.shape)
    return np.asarray((frames + noise).round().clip(0, 255), np.uint8)


def result(frames: UInt8Array) -> UInt8Array:
    return np.concatenate([np.asarray(each.frames) for each in denoised(clips_of(frames))])


def error(frames: UInt8Array, clean: UInt8Array) -> float:
    return float(np.sqrt(np.mean((frames - clean.astype(float)) ** 2)))


@pytest.mark.parametrize("speed", [0, 3])
def test_most_noise_is_removed_from_every_frame(speed: int) -> None:
    clean = pan(speed)
    assert max(map(error, result(noisy(clean)), clean, strict=False)) < 4.5


@pytest.mark.parametrize("speed", [0, 3])
def test_fine_texture_is_no_noise(speed: int) -> None:
    assert np.array_equal(result(frames := pan(speed, cell=3)), frames)


def test_weak_noise_counts_only_in_video_that_will_be_brightened() -> None:
    bright, dim = noisy(pan(0), 1.5), noisy(pan(0) // 5, 1.5)
    assert np.array_equal(result(bright), bright)
    assert error(result(dim), pan(0) // 5) < 1


def test_black_bars_and_a_white_sky_do_not_hide_the_noise() -> None:
    frames = noisy(clean := pan(0))
    frames[:, :32], frames[:, -32:] = 255, 0
    assert error(result(frames)[:, 40:-40], clean[:, 40:-40]) < 4.5


@pytest.mark.parametrize("contrast", [-12, -25])
def test_somebody_faint_and_fast_does_not_fade(contrast: int) -> None:
    clean, person = pan(0), np.s_[4, 40:70, 90:100]
    clean[person] -= -contrast
    assert (result(noisy(clean))[person] - clean[person].astype(float)).mean() < -contrast / 5


def test_nor_do_they_under_a_flickering_lamp() -> None:
    clean, person = pan(0), np.s_[4, 40:70, 90:100]
    clean[:] = clean * np.reshape([1.05, 0.95, 1.05, 0.95, 1, 1.05, 0.95, 1.05, 0.95], (-1, 1, 1, 1))
    clean[person] -= 14
    assert (result(noisy(clean))[person] - clean[person].astype(float)).mean() < 14 / 10


def test_a_change_of_light_stays_sudden() -> None:
    """Spread over several frames, it would pass for a change of the scene, which ends the cover of a sleeper."""
    clean = pan(0)
    clean[4:] = clean[4:] * 0.9
    assert np.allclose(result(noisy(clean)).mean((1, 2, 3)), clean.mean((1, 2, 3)), atol=1)


def test_stripes_in_a_single_frame_do_not_fade() -> None:
    clean = pan(0)
    clean[4, 40:70:2, 90:110] += 12
    clean[4, 41:70:2, 90:110] -= 12
    assert error(result(noisy(clean))[4, 40:70, 90:110], clean[4, 40:70, 90:110]) < 8


def test_repeated_frames_are_denoised_alike() -> None:
    clean = pan(0, count=4)
    assert max(map(error, result(noisy(clean).repeat(5, 0))[2:-2], clean.repeat(5, 0)[2:-2], strict=False)) < 6.5


def test_unrelated_frames_are_not_mixed() -> None:
    clean = np.stack([view(seed)[:, : SIZE[1]] for seed in range(7)])
    assert error(result(noisy(clean)), clean) < 8


def test_a_cut_is_no_noise() -> None:
    textured = noisy(np.stack([view(seed)[:, : SIZE[1]] for seed in range(2)]))
    assert np.array_equal(result(frames := textured.repeat(4, 0)), frames)


@pytest.mark.parametrize("count", [1, 2, 3, 4, 11])
@pytest.mark.parametrize("size", [SIZE, (1, 1), (2, 33)])
def test_every_frame_keeps_its_number_and_time(count: int, size: tuple[int, int]) -> None:
    clips = clips_of(noisy(pan(0, count=count)[:, : size[0], : size[1]]))
    times = [time for clip in clips for time in clip.pts]
    assert [(each.start, *each.pts) for each in denoised(clips)] == [*enumerate(times)]


def test_the_networks_see_the_denoised_frames() -> None:
    seen = []

    class Finder(ColourFinder):
        def find(self, frame: UInt8Array, *others: Any, **options: Any) -> Any:
            seen.append(frame)
            return super().find(frame)

    clean = pan(0)
    assert [*analyser_of(Finder()).keyframes(clips_of(noisy(clean)))]
    assert max(error(each, clean[0]) for each in seen) < 4.5
