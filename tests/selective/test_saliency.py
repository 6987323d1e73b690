"""Eq. 1 to 5 against plain arithmetic."""

import numpy as np
import pytest

from motionveil import TemplateLibrary
from motionveil._core.errors import TemplateError
from motionveil._core.types import Point
from motionveil.flow import with_motion
from motionveil.networks.features import DescriptorGrid
from motionveil.selective.method import (
    TemplateSaliency,
    WarpedNoise,
    saliency_maps,
    selective_method,
    similarities,
    to_frame,
)
from motionveil.selective.templates import Template

from ..conftest import BRIGHT, DARK, BrightnessExtractor, ConstantFlow, clips_of, textured


def test_equation_1(rng: np.random.Generator) -> None:
    vectors = rng.standard_normal((38, 16)).astype(np.float32)
    vectors /= np.linalg.norm(vectors, axis=-1, keepdims=True)
    grid = DescriptorGrid(vectors[3:].reshape(1, 5, 7, 16), Point(4, 4), Point(1.5, 1.5))
    maps = similarities(grid, [Template(f"t{k}", vectors[k], "f", "") for k in range(3)])
    for k, y, x in [(0, 0, 0), (2, 4, 6), (1, 3, 2)]:
        assert maps[k, y, x] == pytest.approx(max(0.0, sum(grid.descriptors[0, y, x] * vectors[k])), abs=1e-5)
    (mean,) = TemplateSaliency(BrightnessExtractor(), [BRIGHT, DARK]).stream(
        clips_of(np.zeros((1, 16, 16, 3), np.uint8))
    )
    assert mean == pytest.approx(0.5)


def test_equations_3_and_4(rng: np.random.Generator) -> None:
    picture = textured(32, 48, rng)
    frames = np.stack([np.roll(picture, 2 * t, axis=1) for t in range(3)])
    (noise,) = WarpedNoise(seed=1).stream(with_motion(clips_of(frames), ConstantFlow(2, 0)))
    assert (np.min(noise), np.max(noise)) == pytest.approx((255 * 0.225, 255 * 0.675), abs=1)
    # Every frame is one step from the first.
    assert np.array_equal(noise[1], np.roll(noise[0], 2, axis=1))
    assert np.array_equal(noise[2], noise[1])


def test_equation_5(rng: np.random.Generator) -> None:
    frames = textured(32, 48, rng)[None]
    method = selective_method("bright", BrightnessExtractor(), library=TemplateLibrary([BRIGHT]))
    (made,) = method.explain(clips_of(frames))
    expected = frames + np.asarray(made.original.opacity)[..., None] * (np.asarray(made.filling, float) - frames)
    assert np.abs(made.obfuscated.frames - expected).max() <= 1


def test_cells_land_on_their_pixels() -> None:
    """A grid with stride 4 whose first cell is centred at 5.5: a ramp over cells becomes the ramp over pixels."""
    ramp = np.tile(np.arange(10, dtype=np.float32), (8, 1))
    grid = DescriptorGrid(np.zeros((1, 8, 10, 2), np.float32), Point(4, 4), Point(5.5, 5.5))
    frame = to_frame(ramp, grid, (40, 50))
    x = np.arange(50)
    assert np.allclose(frame[20], np.clip((x - 5.5) / 4, 0, 9), atol=0.04)


def test_both_ways_to_the_frame_agree(rng: np.random.Generator) -> None:
    values = rng.random((8, 10), np.float32)
    exact = DescriptorGrid(np.zeros((1, 8, 10, 2), np.float32), Point(4, 4), Point(1.5, 1.5))
    # The same grid, told apart only by rounding, takes the general path.
    general = DescriptorGrid(exact.descriptors, Point(4, 4), Point(1.5 + 1e-5, 1.5))
    assert np.allclose(to_frame(values, exact, (32, 40)), to_frame(values, general, (32, 40)), atol=0.03)


def test_maps_of_a_frame() -> None:
    frame = np.zeros((64, 96, 3), np.uint8)
    frame[:, 48:] = 255
    bright, dark = saliency_maps(frame, [BRIGHT, DARK], BrightnessExtractor())
    assert bright.shape == (64, 96)
    assert bright[:, :40].max() < 0.01
    assert bright[:, 56:].min() > 0.99
    assert np.allclose(bright + dark, 1, atol=0.01)


def test_a_template_of_another_network_is_refused() -> None:
    other = Template("logo", np.array([1, 0], np.float32), "dino", "")
    with pytest.raises(TemplateError, match="motionveil template add logo"):
        saliency_maps(np.zeros((64, 64, 3), np.uint8), [other], BrightnessExtractor())
