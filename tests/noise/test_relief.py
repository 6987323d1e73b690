"""Shading: a body with the outline of what is hidden, lit from the top left."""

from __future__ import annotations

import numpy as np

from motionveil import imaging
from motionveil.noise import NoiseField, relief


def disc(x: float, radius: float = 50) -> np.ndarray:
    rows, columns = np.mgrid[0:160, 0:240]
    return (((rows - 80) ** 2 + (columns - x) ** 2) <= radius**2).astype(np.float32)


def test_a_disc_is_lit_like_a_ball() -> None:
    light = relief(disc(120))
    assert light is not None
    assert light[50, 85] > light[80, 120] > light[112, 158]
    assert np.abs(light).max() <= 1.1


def test_heads_stand_out_from_the_body_behind_them() -> None:
    plain, with_head = relief(disc(120)), relief(disc(120), disc(120, 14))
    assert plain is not None
    assert with_head is not None
    around = np.s_[60:101, 100:141]
    assert np.ptp(with_head[around]) > 1.5 * np.ptp(plain[around])


def test_without_an_outline_there_is_no_shading() -> None:
    assert relief(np.ones((160, 240), np.float32)) is None
    assert relief(np.zeros((160, 240), np.float32)) is None
    # The edge of the frame is no outline: a band across it is lit evenly from one side to the other.
    band = np.zeros((160, 240), np.float32)
    band[40:120] = 1
    light = relief(band)
    assert light is not None
    assert np.ptp(light[80]) < 0.05


def test_noise_takes_the_light() -> None:
    opacity = disc(120)
    field = NoiseField(160, 240, generator=np.random.default_rng(1))
    light = np.zeros((40, 60), np.float32)
    light[:, :30], light[:, 30:] = 0.8, -0.8
    noise = field.advance(None, opacity, light).astype(float)
    assert noise[60:100, 85:110].mean() > noise[60:100, 130:155].mean() + 60
