"""What the network that finds text and number plates learns from, and how it is written."""

from pathlib import Path

import numpy as np
import pytest

from motionveil.networks.engine import FileSource, load_network

from ..conftest import textured

torch = pytest.importorskip("torch")
matplotlib = pytest.importorskip("matplotlib", reason="this needs its fonts")
pytest.importorskip("fontTools")
pytest.importorskip("onnx")

from recipes.encoder.data import IGNORE, Photo, make_photo  # noqa: E402
from recipes.signs.export import build, build_frozen  # noqa: E402
from recipes.signs.lettering import Fonts  # noqa: E402
from recipes.signs.network import SignNetwork  # noqa: E402
from recipes.signs.photographs import MOUNTS  # noqa: E402
from recipes.signs.plates import HEIGHT, PlateMaker  # noqa: E402
from recipes.signs.scenes import PLATE, WORD, SceneMaker, cells_of  # noqa: E402
from recipes.signs.train import losses  # noqa: E402


@pytest.fixture(scope="module")
def fonts() -> Fonts:
    return Fonts(Path(matplotlib.get_data_path()) / "fonts" / "ttf")


@pytest.fixture(scope="module")
def photos() -> list[Photo]:
    """A wall, and what stands for a car."""
    image = textured(288, 384, np.random.default_rng(0))
    names = ["wall", next(iter(MOUNTS))]
    return [make_photo(name, "empty", image, np.zeros((288, 384), np.uint8)) for name in names]


def test_plates_are_as_their_layouts_say(fonts: Fonts) -> None:
    generator, maker = np.random.default_rng(1), PlateMaker(fonts)
    plates = [maker(generator) for _ in range(20)]
    assert {plate.shape[0] for plate in plates} == {HEIGHT}
    assert {round(plate.shape[1] / HEIGHT) for plate in plates} >= {2, 5}
    assert min(plate.std() for plate in plates) > 15  # something is written on them


def test_scenes_are_labelled_where_signs_were_drawn(fonts: Fonts, photos: list[Photo]) -> None:
    scenes = [SceneMaker(photos, fonts, seed=seed).scene(160) for seed in range(12)]
    assert {image.shape for image, _ in scenes} == {(160, 160, 3)}
    assert {labels.shape for _, labels in scenes} == {(40, 40)}
    seen = set(np.unique([labels for _, labels in scenes]))
    assert {0, WORD, PLATE} <= seen <= {0, WORD, PLATE, IGNORE}
    again = SceneMaker(photos, fonts, seed=3).scene(160)
    assert all(np.array_equal(a, b) for a, b in zip(again, scenes[3], strict=True))


def test_cells_show_a_sign_from_a_third_on() -> None:
    labels = np.zeros((8, 8), np.uint8)
    labels[:, :2] = WORD
    labels[:, 7] = PLATE
    assert cells_of(labels).tolist() == [[WORD, 0], [WORD, 0]]


def test_nothing_is_learnt_where_labels_are_ignored() -> None:
    labels = torch.tensor([[[0, 1], [2, IGNORE]]], dtype=torch.uint8)
    right = 9.0 * torch.nn.functional.one_hot(torch.tensor([[[0, 1], [2, 0]]]), 3).permute(0, 3, 1, 2)
    wrong = right.clone()
    wrong[..., 1, 1] = torch.tensor([0.0, 9.0, 9.0])
    assert torch.equal(losses(right, labels), losses(wrong, labels))
    assert losses(right, labels).sum() < 0.1 < losses(-right, labels).sum()


def test_what_is_written_is_the_network() -> None:
    torch.manual_seed(0)
    network = SignNetwork().eval()
    image = textured(64, 96, np.random.default_rng(3))[None]
    with torch.no_grad():
        frozen = network.frozen(torch.from_numpy(image).permute(0, 3, 1, 2).float())
        wanted = torch.softmax(network(*frozen), 1).sqrt().permute(0, 2, 3, 1).numpy()
    for model, expected in ((build_frozen(network), [each.numpy() for each in frozen]), (build(network), [wanted])):
        found = load_network(FileSource(Path("made.onnx"), data=model.SerializeToString()), precision="f32")(image)
        for one, other in zip(found, expected, strict=True):
            np.testing.assert_allclose(one, other, atol=0.02)
