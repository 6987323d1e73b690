"""Templates of objects: what they match, what they must not, and how they are hidden."""

from pathlib import Path

import numpy as np
import pytest

from motionveil import Settings, Where
from motionveil._core.errors import OptionError, TemplateError
from motionveil._core.types import Frames, Point, UInt8Array
from motionveil.fillers import make_filler
from motionveil.networks.features import DescriptorGrid
from motionveil.pipeline.methods import Wanted, build_obfuscator
from motionveil.pipeline.networks import Networks
from motionveil.selective.method import saliency_maps
from motionveil.selective.templates import Template, TemplateLibrary, built_in_library, is_vague, make_object_template

from ..conftest import clips_of

BALL, BOX, LAWN = (230, 60, 50), (228, 85, 55), (60, 120, 70)


class ColourExtractor:
    """A stand-in network: cells of 8x8 pixels, described by their mean colour and, as networks do, much else."""

    fingerprint = "colours"
    channels = 64

    def __call__(self, frames: Frames) -> DescriptorGrid:
        t, h, w, _ = frames.shape
        cells = np.asarray(frames).reshape(t, h // 8, 8, w // 8, 8, 3).mean((2, 4)) / 255
        cells = np.concatenate([cells, np.full((*cells.shape[:3], self.channels - 3), 0.01)], -1)
        cells /= np.linalg.norm(cells, axis=-1, keepdims=True)
        return DescriptorGrid(cells.astype(np.float32), Point(8, 8), Point(3.5, 3.5))


def scene(rng: np.random.Generator, *, ball: int = 16, box: int | None = 96) -> UInt8Array:
    """A lawn of 96x160 pixels with a ball at the column `ball`, and a box."""
    picture = np.full((96, 160, 3), LAWN) + rng.normal(0, 12, (96, 160, 1))
    picture[32:56, ball : ball + 24] = BALL
    if box is not None:
        picture[32:56, box : box + 24] = BOX
    return picture.clip(0, 255).astype(np.uint8)


def matches(picture: UInt8Array, template: Template) -> set[str]:
    """What a template matches in a scene with the default places."""
    (found,) = saliency_maps(picture, [template], ColourExtractor()) >= 0.5
    places = {"ball": (44, 28), "box": (44, 108), "lawn": (80, 60)}
    return {name for name, place in places.items() if found[place]}


def test_an_object_is_what_differs_from_the_rest(rng: np.random.Generator) -> None:
    picture = scene(rng, box=None)
    ball = make_object_template("ball", picture, [Point(28, 44)], ColourExtractor())
    assert ball.origin == "point 28,44"
    assert not is_vague(ball)
    (found,) = saliency_maps(picture, [ball], ColourExtractor())
    assert found[36:52, 20:36].min() > 0.9
    assert found[64:].max() < 0.1
    (elsewhere,) = saliency_maps(scene(rng, ball=120, box=None), [ball], ColourExtractor())
    assert elsewhere[44, 132] > 0.9


def test_points_that_are_meant_and_not_meant(rng: np.random.Generator) -> None:
    picture, extractor = scene(rng), ColourExtractor()
    ball, box = Point(28, 44), Point(108, 44)
    assert matches(picture, make_object_template("a", picture, [ball], extractor)) == {"ball", "box"}
    assert matches(picture, make_object_template("a", picture, [ball], extractor, not_points=[box])) == {"ball"}
    assert matches(picture, make_object_template("a", picture, [box], extractor, not_points=[ball])) == {"box"}
    assert matches(picture, make_object_template("a", picture, [ball, box], extractor)) == {"ball", "box"}


def test_what_cannot_be_told_apart_is_refused(rng: np.random.Generator) -> None:
    picture, extractor, ball = scene(rng), ColourExtractor(), Point(28, 44)
    with pytest.raises(OptionError, match="points further apart"):
        make_object_template("a", picture, [ball], extractor, not_points=[ball])
    with pytest.raises(OptionError, match="shows more than the object"):
        make_object_template("a", np.full((96, 160, 3), 90, np.uint8), [ball], extractor)
    with pytest.raises(OptionError, match="outside the image"):
        make_object_template("a", picture, [ball], extractor, not_points=[Point(160, 1)])
    with pytest.raises(TemplateError, match="hair is a part of people"):
        make_object_template("hair", picture, [ball], extractor)


def test_a_lawn_is_vague(rng: np.random.Generator) -> None:
    picture = (np.full((96, 160, 3), LAWN) + rng.normal(0, 40, (12, 20, 3)).repeat(8, 0).repeat(8, 1)).clip(0, 255)
    assert is_vague(make_object_template("lawn", picture.astype(np.uint8), [Point(80, 50)], ColourExtractor()))


def test_objects_are_hidden_beside_people(
    rng: np.random.Generator, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Each template with the network that it was made with, which the library remembers."""
    ball = make_object_template("ball", scene(rng, box=None), [Point(28, 44)], ColourExtractor())
    TemplateLibrary([ball]).save(tmp_path / "own.safetensors")
    library = built_in_library().with_templates(TemplateLibrary.load(tmp_path / "own.safetensors"))
    assert library["ball"].span == ball.span
    asked: list[str] = []

    def extractor_of(fingerprint: str) -> ColourExtractor:
        asked.append(fingerprint)
        return ColourExtractor()

    networks = Networks()
    monkeypatch.setattr(networks, "finder", None)  # no people are to be hidden
    monkeypatch.setattr(networks, "extractor_of", extractor_of)
    region = build_obfuscator(
        Wanted.of(Where("ball"), library), make_filler("solid"), Settings(), networks=networks
    ).region
    assert set(asked) == {"colours"}
    film = np.stack([scene(rng, ball=16 + 4 * step, box=None) for step in range(12)])
    opacity = np.concatenate(list(region.stream(clips_of(film))))
    for step, covered in enumerate(opacity):
        assert covered[32:56, 16 + 4 * step : 40 + 4 * step].mean() > 0.98  # corners are rounded
        assert covered[72:].max() == 0
