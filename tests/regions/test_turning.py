"""Frames that were recorded sideways or upside down."""

from __future__ import annotations

from collections.abc import Sequence
from fractions import Fraction
from pathlib import Path

import numpy as np
import pytest

from motionveil import drawing, ops
from motionveil._core.types import DeviceImage, Float32Array, Point, UInt8Array
from motionveil.networks.features import DescriptorGrid, PartsEncoder
from motionveil.detection.templates import built_in_library
from motionveil.obfuscation.presets import PRESETS
from motionveil.pipeline.obfuscation import obfuscate_video
from motionveil.regions import TemplateSaliency
from motionveil.regions.template_saliency import Orientation, described

from ..conftest import BrightnessExtractor, clips_of


@pytest.fixture(scope="module")
def astronaut() -> UInt8Array:
    """A photograph of a person, in the public domain."""
    data = pytest.importorskip("skimage.data")
    return np.asarray(data.astronaut()[:, :400], np.uint8)


def turned(picture: UInt8Array, quarters: int) -> UInt8Array:
    return ops.turn(picture[None], quarters)[0]


def test_as_much_is_hidden_in_whatever_way_the_camera_was_held(astronaut: UInt8Array) -> None:
    turns: list[int] = []
    region = TemplateSaliency(
        PartsEncoder(short_side=256, levels=2), built_in_library().select("person"),
        coverage=PRESETS["secure"].coverage, on_turned=turns.append,
    )  # fmt: skip

    def hidden(quarters: int) -> Float32Array:
        (opacity,) = region.stream(clips_of(turned(astronaut, quarters)[None]))
        return ops.turn(opacity, -quarters)[0]

    upright = hidden(0)
    assert turns == []
    for quarters in (1, 2, 3):
        assert hidden(quarters)[upright == 1].mean() > 0.99
    assert turns == [3, 2, 1]


def test_the_user_is_told_once_and_the_picture_stays_as_it_is(astronaut: UInt8Array, tmp_path: Path) -> None:
    source, target = tmp_path / "scan.png", tmp_path / "out.png"
    source.write_bytes(drawing.encode_image(turned(astronaut, 1), ".png"))
    with pytest.warns(UserWarning, match="sideways"):
        result = obfuscate_video(source, target)
    assert result.notices == (
        "scan.png: the picture seems to be sideways: people are looked for in frames turned by 270°",
    )
    assert (result.info.height, result.info.width) == (400, 512)


class Glances(BrightnessExtractor):
    """Is told what it sees at each glance."""

    def __init__(self, *shares: Sequence[float]) -> None:
        super().__init__()
        self.left = list(shares)

    def people_by_turn(self, frame: DeviceImage) -> Sequence[float]:
        return self.left.pop(0)


NOBODY, UPRIGHT, ON_ITS_SIDE = (0, 0.002, 0, 0), (0.1, 0, 0.04, 0), (0.01, 0.1, 0, 0.03)


def orientations(extractor: Glances, times: Sequence[int], cuts: Sequence[int] = (0,)) -> list[int]:
    turning, frame = Orientation(extractor), np.zeros((8, 8, 3), np.uint8)
    return [turning(frame, Fraction(time), cut=time in cuts) for time in times]


def test_the_extractor_glances_until_somebody_is_upright() -> None:
    extractor = Glances(NOBODY, NOBODY, ON_ITS_SIDE, NOBODY, NOBODY, UPRIGHT)
    assert orientations(extractor, [0, 1, 2, 3, 4, 7, 8, 11, 12, 99]) == [0, 0, 1, 1, 1, 1, 1, 1, 0, 0]
    assert extractor.left == []


def test_every_scene_has_an_orientation_of_its_own() -> None:
    assert orientations(Glances(ON_ITS_SIDE, UPRIGHT, NOBODY), [0, 1, 2, 3], [0, 1, 3]) == [1, 0, 0, 0]


def test_who_lies_among_others_does_not_turn_the_picture() -> None:
    assert orientations(Glances([0.06, 0.1, 0, 0], ON_ITS_SIDE), [0, 1]) == [0, 1]
    assert orientations(Glances([0.1, 0.04, 0, 0]), [0, 1]) == [0, 0]  # upright for certain


@pytest.mark.parametrize("quarters", [0, 1, 2, 3])
def test_cells_are_where_they_were(quarters: int) -> None:
    """Also where they do not tile the frame: 8 pixels wide from the top left, with a rest at the other sides."""
    frame = np.zeros((45, 70, 3), np.uint8)
    frame[16:32, 40:48] = 255

    grid: DescriptorGrid = described(BrightnessExtractor(), frame[None], quarters)
    bright = grid.descriptors[0, ..., 0]
    rows, columns = np.indices(bright.shape)
    y, x = (np.average(each, weights=bright) for each in (rows, columns))
    found = Point(grid.offset.x + grid.stride.x * x, grid.offset.y + grid.stride.y * y)
    assert found == pytest.approx((43.5, 23.5), abs=1.5)
