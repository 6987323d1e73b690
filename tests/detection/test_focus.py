"""Networks skip parts of frames, and miss nobody for it."""

from collections.abc import Sequence
from dataclasses import replace

import numpy as np
import pytest
from skimage import data

from motionveil import ops
from motionveil._core.types import DeviceFrames, Float32Array
from motionveil.networks.features import DescriptorGrid, PartsEncoder, index_of, pooled, tiles, windows
from motionveil.detection.templates import built_in_library, clamped_cosines
from motionveil.regions import Coverage, TemplateSaliency

from ..conftest import BRIGHT, BrightnessExtractor, clips_of


@pytest.mark.parametrize("shape", [(1, 1), (3, 50), (14, 25), (68, 120)])
@pytest.mark.parametrize("density", [0, 0.005, 0.02, 1])
def test_tiles_cover_each_cell_of_a_mask_once(shape: tuple[int, int], density: float, rng: np.random.Generator) -> None:
    mask, count = rng.random(shape) < density, np.zeros((1, *shape), int)
    numbers = np.arange(mask.size).reshape(count.shape)
    for window in windows(mask):
        for tile, padded in tiles(window):
            count[index_of(tile, 1)] += 1
            assert numbers[index_of(padded, 1)].size < 700
            assert (numbers[index_of(padded, 1)][index_of(tile, 1, padded)] == numbers[index_of(tile, 1)]).all()
    assert count[0][mask].all()
    assert count.max() == mask.any()


@pytest.mark.parametrize("shape", [(3, 4), (13, 17), (30, 5), (40, 40)])
def test_pooling_loses_no_cell(shape: tuple[int, int]) -> None:
    for mask in np.eye(13 * 17, dtype=bool).reshape(-1, 13, 17):
        assert pooled(mask, shape).shape == shape
        assert 0 < pooled(mask, shape).mean() < 0.1


def test_the_encoder_finds_the_same_head_in_a_window() -> None:
    frames = np.full((1, 256, 768, 3), 120, np.uint8)
    frames[0, :, 512:] = ops.resize_image(np.asarray(data.astronaut(), np.uint8), (256, 256))
    encoder, head = PartsEncoder(short_side=256), built_in_library().select("head")
    part = encoder.within(frames, np.array([[False, False, True]]))
    whole, found = (ops.to_host(clamped_cosines(grid, head)).max(1) > 0.5 for grid in (encoder(frames), part))
    assert (whole & found).sum() > 0.85 * (whole | found).sum()
    assert not part.descriptors[:, :, :96].any()


class FocusingExtractor(BrightnessExtractor):
    """Sees nothing outside the focus."""

    def within(self, frames: DeviceFrames, focus: ops.Mask) -> DescriptorGrid:
        grid = self(frames)
        return replace(
            grid,
            descriptors=grid.descriptors
            * pooled(focus, (grid.descriptors.shape[1], grid.descriptors.shape[2]))[..., None],
        )


def first_covered(boxes: Sequence[Sequence[float]] | None, surprise: float | None = None, name: str = "torso") -> int:
    """The first frame in which a square is covered that appears in frame 6."""
    frames = np.zeros((30, 64, 128, 3), np.uint8)
    frames[6:, 16:48, 80:112] = 255
    hints: tuple[Float32Array, ...] | None = None
    if boxes is not None:
        hints = (np.array(boxes, np.float32).reshape(-1, 5),) * len(frames)
    coverage = Coverage(thresholds=(0.3, 0.5), keyframe_every=2, sweep_seconds=4, surprise=surprise)
    region = TemplateSaliency(FocusingExtractor(), [replace(BRIGHT, name=name)], coverage=coverage)
    (clip,) = clips_of(frames)
    flows = (None, *[ops.zeros((64, 128, 2))] * (len(frames) - 1))
    (opacity,) = region.stream([replace(clip, hints=hints, flow_to_previous=flows)])
    return int(np.flatnonzero(opacity[:, 32, 96] == 1)[0])


def test_hints_and_new_pixels_draw_the_focus() -> None:
    assert first_covered([[80, 16, 112, 48, 0.11]]) == 5
    assert first_covered([], surprise=0.001) == 5


def test_without_either_people_are_found_within_a_second() -> None:
    assert first_covered([]) == 25


def test_whole_frames_are_processed_without_a_detector_and_for_objects() -> None:
    assert first_covered(None) == 5
    assert first_covered([], name="sign") == 5
