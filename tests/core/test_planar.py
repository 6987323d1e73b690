"""Planar frames against plain arithmetic, and against the same frames in RGB."""

from typing import Any

import numpy as np
import pytest

from motionveil import imaging
from motionveil._core.planar import Planar, as_planar, planes_of, rgb_of
from motionveil._core.types import Float32Array, UInt8Array

from ..conftest import textured

BT601, BT709 = (0.299, 0.114), (0.2126, 0.0722)


def plain(y: float, u: float, v: float, weights: tuple[float, float], *, full: bool) -> list[float]:
    """Rec. ITU-R BT.709, item 3, solved for R, G and B."""
    red, blue = weights
    luma, at_blue, at_red = (y, u - 128, v - 128) if full else ((y - 16) * 255 / 219, 0.0, 0.0)
    if not full:
        at_blue, at_red = ((each - 128) * 255 / 224 for each in (u, v))
    r, b = luma + 2 * (1 - red) * at_red, luma + 2 * (1 - blue) * at_blue
    return [min(max(each, 0), 255) for each in (r, (luma - red * r - blue * b) / (1 - red - blue), b)]


def flat(value: int, height: int, width: int) -> UInt8Array:
    return np.full((height, width), value, np.uint8)


@pytest.mark.parametrize("weights", [BT601, BT709])
@pytest.mark.parametrize("full", [False, True])
def test_flat_colours(weights: tuple[float, float], full: bool) -> None:
    for y, u, v in [(16, 128, 128), (235, 128, 128), (90, 100, 160), (180, 140, 110), (60, 120, 135)]:
        found = rgb_of((flat(y, 5, 7), flat(u, 3, 4), flat(v, 3, 4)), weights, full=full)
        assert found.shape == (5, 7, 3)
        assert (found == found[0, 0]).all()
        np.testing.assert_allclose(found[0, 0], plain(y, u, v, weights, full=full), atol=1)


def test_greys_stay_grey() -> None:
    y = np.arange(256, dtype=np.uint8)[None].repeat(2, 0)
    found = rgb_of((y, flat(128, 1, 128), flat(128, 1, 128)), BT709, full=True)
    np.testing.assert_array_equal(found, y[..., None].repeat(3, -1))


def test_chroma_lies_at_even_columns_and_between_rows() -> None:
    v = np.array([[128, 168], [168, 128]], np.uint8)
    found = rgb_of((flat(100, 4, 4), flat(128, 2, 2), v), BT709, full=True)[..., 0].astype(float)
    chroma = (found - 100) / (2 * (1 - 0.2126)) + 128
    np.testing.assert_allclose(chroma[0], [128, 148, 168, 168], atol=1)
    np.testing.assert_allclose(chroma[:, 0], [128, 138, 158, 168], atol=1)


def test_one_pixel() -> None:
    assert rgb_of((flat(7, 1, 1), flat(128, 1, 1), flat(128, 1, 1)), BT709, full=True).tolist() == [[[7, 7, 7]]]


@pytest.fixture
def frame(rng: np.random.Generator) -> Any:
    """Smooth enough that nothing depends on how chroma is interpolated."""
    picture = 60 + imaging.smooth(textured(96, 130, rng), 3) // 2
    return as_planar(picture, BT709)


def test_there_and_back(frame: Any) -> None:
    for plane, again in zip(frame.planes, planes_of(np.asarray(frame), BT709), strict=True):
        np.testing.assert_allclose(plane.astype(int), again, atol=2)


@pytest.mark.parametrize("size", [(96, 130), (90, 100), (48, 65), (30, 40), (5, 7)])
def test_smaller_pictures_are_those_of_rgb(frame: Any, size: tuple[int, int]) -> None:
    np.testing.assert_allclose(
        imaging.resize_image(frame, size).astype(int), imaging.resize_image(np.asarray(frame), size), atol=5
    )


def soft_disc() -> Float32Array:
    """Opacity that is exactly 0 and 1 outside and inside."""
    y, x = np.mgrid[:96, :130]
    return np.asarray((30 - np.hypot(y - 41, x - 55)) / 6, np.float32).clip(0, 1)


def test_blend_touches_nothing_else_and_hides_all(frame: Any, rng: np.random.Generator) -> None:
    filling, opacity = rng.integers(0, 256, (96, 130, 3), np.uint8), soft_disc()
    blended: Any = imaging.blend(frame, filling, opacity)
    assert isinstance(blended, Planar)
    np.testing.assert_array_equal(blended.planes[0][opacity == 0], frame.planes[0][opacity == 0])
    other = as_planar(255 - np.asarray(frame), BT709)
    hidden = opacity == 1
    of_chroma = hidden[::2, ::2] | hidden[1::2, ::2] | hidden[::2, 1::2] | hidden[1::2, 1::2]
    again: Any = imaging.blend(other, filling, opacity)
    for inside, one, two in zip((hidden, of_chroma, of_chroma), blended.planes, again.planes, strict=True):
        np.testing.assert_array_equal(one[inside], two[inside])
    far = opacity.reshape(48, 2, 65, 2).max((1, 3)) == 0
    far[:, 1:] &= far[:, :-1].copy()
    for before, after in zip(frame.planes[1:], blended.planes[1:], strict=True):
        np.testing.assert_array_equal(before[far], after[far])


def test_blend_is_that_of_rgb(frame: Any) -> None:
    filling, opacity = np.full((96, 130, 3), (150, 130, 120), np.uint8), soft_disc()
    found: Any
    expected = as_planar(imaging.blend(np.asarray(frame), filling, opacity), BT709)
    given: Any
    for given in (filling, as_planar(filling, BT709)):
        found = imaging.blend(frame, given, opacity)
        np.testing.assert_allclose(found.planes[0].astype(int), expected.planes[0], atol=2)


def test_nothing_to_blend_is_not_copied(frame: Any) -> None:
    assert imaging.blend(frame, frame, np.zeros((96, 130), np.float32)) is frame


def test_they_stand_for_arrays(frame: Any) -> None:
    frames = imaging.stack([frame, frame])
    assert (frames.shape, len(frames[:1])) == ((2, 96, 130, 3), 1)
    np.testing.assert_array_equal(np.asarray(frames)[1], np.asarray(frame))
