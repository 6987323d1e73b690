"""Noise: its distribution, and that it follows the scene as each transport promises."""

from __future__ import annotations

from itertools import pairwise

import numpy as np
import pytest

from motionveil import imaging
from motionveil._core.errors import OptionError
from motionveil._core.types import Float32Array, UInt8Array
from motionveil.flow import DISFlow
from motionveil.noise import KINETICS, NoiseField, NoiseStatistics, Transport, draw_noise
from motionveil.noise.image import AccumulatedTransport, stretch

from ..conftest import textured


def constant(height: int, width: int, x: float, y: float) -> Float32Array:
    """flow_to_previous of a scene that moves by (x, y) per frame."""
    return np.zeros((height, width, 2), np.float32) - np.array([x, y], np.float32)


def measured_shift(before: UInt8Array, after: UInt8Array) -> tuple[float, float]:
    """How far the picture moved, in pixels, by least squares on gradients over several passes, subpixel exact."""
    import cv2

    a, b = (frame[24:-24, 24:-24].mean(2).astype(np.float32) for frame in (before, after))
    (x, y), _ = cv2.phaseCorrelate(a, b, cv2.createHanningWindow((a.shape[1], a.shape[0]), cv2.CV_32F))
    return x, y


@pytest.mark.parametrize("grain", [1.0, 4.0, 12.0])
def test_noise_is_uniform_within_one_standard_deviation(grain: float, rng: np.random.Generator) -> None:
    statistics = NoiseStatistics((0.5, 0.4, 0.3), (0.2, 0.1, 0.25))
    noise = draw_noise(512, 640, grain=grain, statistics=statistics, generator=rng).astype(np.float64) / 255
    for channel in range(3):
        mean, std = statistics.mean[channel], statistics.std[channel]
        values = noise[..., channel]
        assert values.min() >= mean - std - 1 / 255
        assert values.max() <= mean + std + 1 / 255
        # A uniform distribution on [m - s, m + s] has mean m and standard deviation s / sqrt(3).
        assert values.mean() == pytest.approx(mean, abs=0.02)
        assert values.std() == pytest.approx(std / np.sqrt(3), rel=0.08)


def test_grain_sets_how_far_values_agree(rng: np.random.Generator) -> None:
    def correlation(noise: UInt8Array, distance: int) -> float:
        a, b = noise[:, :-distance, 0].ravel(), noise[:, distance:, 0].ravel()
        return float(np.corrcoef(a, b)[0, 1])

    fine = draw_noise(256, 256, grain=1, generator=rng)
    coarse = draw_noise(256, 256, grain=12, generator=rng)
    assert abs(correlation(fine, 2)) < 0.05
    assert correlation(coarse, 2) > 0.9
    assert abs(correlation(coarse, 40)) < 0.15


def test_noise_wraps_around_seamlessly(rng: np.random.Generator) -> None:
    noise = draw_noise(120, 160, grain=10, generator=rng).astype(int)
    inner = np.abs(np.diff(noise, axis=1)).mean()
    assert np.abs(noise[:, 0] - noise[:, -1]).mean() < 2 * inner
    assert np.abs(noise[0] - noise[-1]).mean() < 2 * np.abs(np.diff(noise, axis=0)).mean()


@pytest.mark.parametrize("grain", [1.0, 12.0])
@pytest.mark.parametrize("transport", ["particles", "accumulated", "first_frame"])
def test_zero_flow_keeps_the_noise_bit_for_bit(transport: Transport, grain: float, rng: np.random.Generator) -> None:
    field = NoiseField(96, 128, transport=transport, grain=grain, generator=rng)
    first = field.advance(None)
    for _ in range(20):
        assert np.array_equal(field.advance(np.zeros((96, 128, 2), np.float32)), first)


@pytest.mark.parametrize("transport", ["particles", "accumulated"])
@pytest.mark.parametrize("grain", [4.0, 12.0])
@pytest.mark.parametrize("motion", [(2.0, 0.0), (0.3, 0.0), (-0.3, 0.7), (0.0, 2.0)])
def test_noise_moves_with_the_scene(
    motion: tuple[float, float], grain: float, transport: Transport, rng: np.random.Generator
) -> None:
    """Known flow: after n frames the noise has moved by n times the motion."""
    height, width = 240, 320
    field = NoiseField(height, width, grain=grain, transport=transport, generator=rng)
    frames = [field.advance(None)] + [
        field.advance(constant(height, width, *motion)) for _ in range(10)
    ]
    x, y = measured_shift(frames[0], frames[10])
    assert x / 10 == pytest.approx(motion[0], abs=0.1)
    assert y / 10 == pytest.approx(motion[1], abs=0.1)


def test_first_frame_noise_stands_still_under_constant_motion(rng: np.random.Generator) -> None:
    """Eq. 4 taken literally: one jump, then nothing."""
    field = NoiseField(240, 320, transport="first_frame", grain=12, generator=rng)
    frames = [field.advance(None)] + [
        field.advance(constant(240, 320, 2, 0)) for _ in range(5)
    ]
    assert measured_shift(frames[0], frames[1])[0] == pytest.approx(2, abs=0.1)
    for before, after in pairwise(frames[1:]):
        assert np.array_equal(before, after)


@pytest.mark.parametrize("motion", [(2.0, 0.0), (0.3, 0.0)])
def test_noise_moves_with_a_picture_that_moves(motion: tuple[float, float], rng: np.random.Generator) -> None:
    """The same with flow that is estimated from a shifted picture, per frame."""
    import cv2

    height, width, count = 240, 320, 10
    canvas = textured(height + 40, width + 60, rng)
    frames = []
    for t in range(count + 1):
        matrix = np.array([[1, 0, motion[0] * t - 30], [0, 1, motion[1] * t - 20]], np.float32)
        frames.append(np.asarray(cv2.warpAffine(canvas, matrix, (width, height), flags=cv2.INTER_CUBIC), np.uint8))
    flow = DISFlow()
    field = NoiseField(height, width, generator=rng)
    noise = [field.advance(None)]
    noise += [field.advance(flow(now, before)) for before, now in pairwise(frames)]
    x, y = measured_shift(noise[0], noise[-1])
    assert x / count == pytest.approx(motion[0], abs=0.1)
    assert y / count == pytest.approx(motion[1], abs=0.1)


def test_flow_on_another_grid_moves_the_noise_as_far(rng: np.random.Generator) -> None:
    field = NoiseField(240, 320, generator=rng)
    first = field.advance(None)
    later = first
    for _ in range(5):
        later = field.advance(constant(120, 80, 0.5, 1.0))  # 2 px in x, 2 px in y at full size
    x, y = measured_shift(first, later)
    assert (x / 5, y / 5) == pytest.approx((2, 2), abs=0.1)


def test_a_cut_starts_at_another_place(rng: np.random.Generator) -> None:
    field = NoiseField(120, 160, generator=rng)
    first = field.advance(None)
    assert np.abs(field.advance(None).astype(int) - first).mean() > 20


def zoom(height: int, width: int, rate: float) -> Float32Array:
    """flow_to_previous of a camera that moves into the scene: everything flows apart from the middle."""
    y, x = np.mgrid[0:height, 0:width].astype(np.float32)
    return np.asarray(-rate * np.stack([x - width / 2, y - height / 2], -1), np.float32)


def drawn_out(noise: UInt8Array) -> float:
    """How far neighbouring pixels differ, in grey values: falls when the grain grows."""
    return float(np.abs(np.diff(noise.astype(np.float32), axis=1)).mean())


def test_noise_is_born_again_before_it_is_drawn_out(rng: np.random.Generator) -> None:
    """A zoom by 2 % per frame for 200 frames would enlarge the grain fiftyfold."""
    flow = zoom(120, 160, 0.02)
    field = NoiseField(120, 160, transport="accumulated", grain=8, generator=rng)
    fresh = drawn_out(field.advance(None))
    contrast = []
    for t in range(200):
        noise = field.advance(flow)
        contrast.append(float(noise.std()))
        if t > 20:
            assert drawn_out(noise) > 0.25 * fresh, t
    # One layer takes over from the other without a dip in contrast.
    assert min(contrast) > 0.8 * contrast[0]


def test_births_are_rare_and_each_goes_on_moving_with_the_scene(rng: np.random.Generator) -> None:
    flow = zoom(120, 160, 0.02)
    transport = AccumulatedTransport((120, 160), rng)
    transport.advance(None)
    two = [len(transport.advance(flow)) == 2 for _ in range(300)]
    begins = [t for t in range(1, 300) if two[t] and not two[t - 1]]
    assert 2 <= len(begins) <= 300 // 12
    assert min(np.diff(begins)) >= 12


def stretched(transport: AccumulatedTransport, flow: Float32Array) -> float:
    """Share of the frame in which the noise is seen drawn out or crushed more than twice."""
    layers = transport.advance(flow)
    found = 0.0
    for layer in layers:
        largest, smallest = stretch(layer.displacement, 1.0)
        found += layer.weight**2 * float(((largest > 2) | (smallest < 0.5)).mean())
    return found


def test_noise_stays_whole_over_a_long_time(rng: np.random.Generator) -> None:
    """A body that slides to and fro before a scene at rest tears the noise at its sides, again and again."""
    y, x = np.mgrid[0:120, 0:160]
    transport = AccumulatedTransport((120, 160), rng)
    transport.advance(None)
    shares = []
    for t in range(1800):
        place = 80 + 30 * np.sin(t / 12)
        flow = constant(120, 160, 0, 0)
        flow[np.hypot(x - place, y - 60) < 25, 0] = -30 / 12 * np.cos(t / 12)
        shares.append(stretched(transport, flow))
    # Neither at its end nor on the way; without births or relaxation a sixth of the frame stays torn.
    assert np.mean(shares[-100:]) < 0.1
    assert max(shares) < 0.18


def test_plain_motion_needs_no_births(rng: np.random.Generator) -> None:
    transport = AccumulatedTransport((120, 160), rng)
    transport.advance(None)
    for _ in range(300):
        (layer,) = transport.advance(constant(120, 160, 1.5, -0.25))
    assert np.allclose(layer.displacement, np.array([-450, 75]), atol=0.1)


def test_what_tears_is_relaxed_and_the_rest_is_left_alone(
    rng: np.random.Generator, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The right half slides along the left half: a tear of 2 pixels more in every frame."""
    flow = constant(120, 160, 0, 0)
    flow[:, 80:, 1] = -2
    monkeypatch.setattr("motionveil.noise.image._SHARE", 1.0)  # never begin anew
    transport = AccumulatedTransport((120, 160), rng)
    transport.advance(None)
    for _ in range(40):
        (layer,) = transport.advance(flow)
    d = layer.displacement[40:80]
    assert np.abs(d[:, :40]).max() < 0.5
    assert np.allclose(d[:, 125:, 1], -80, atol=1)
    assert np.abs(np.diff(d[..., 1], axis=1)).max() < 12


@pytest.mark.parametrize(("size", "grain"), [((480, 640), 12), ((1080, 1920), 27), ((256, 340), 6.4), ((64, 64), 4)])
def test_the_grain_goes_with_the_frame(size: tuple[int, int], grain: float) -> None:
    def noise(chosen: float | None) -> UInt8Array:
        return NoiseField(*size, grain=chosen, generator=np.random.default_rng(3)).advance(None)

    assert np.array_equal(noise(None), noise(grain))


def test_bad_settings_are_refused(rng: np.random.Generator) -> None:
    with pytest.raises(OptionError, match="grain"):
        NoiseField(64, 64, grain=0)
    with pytest.raises(OptionError, match="transport"):
        NoiseField(64, 64, transport="sideways")  # type: ignore[arg-type]


def test_seeds_repeat_and_entropy_does_not() -> None:
    def first(seed: int | None) -> UInt8Array:
        return NoiseField(64, 96, statistics=KINETICS, generator=np.random.default_rng(seed)).advance(None)

    assert np.array_equal(first(3), first(3))
    assert not np.array_equal(first(None), first(None))
