"""The recipe of the network that finds fences."""

import numpy as np
import pytest

from motionveil.networks.engine import FileSource, load_network
from motionveil.networks.fences import FENCES_PATH

torch = pytest.importorskip("torch")
pytest.importorskip("onnx")

from recipes.encoder.data import make_photo  # noqa: E402
from recipes.fences.drawing import fenced_crop  # noqa: E402
from recipes.fences.network import FenceNetwork  # noqa: E402


def test_labels_lie_where_the_fence_is() -> None:
    photo = make_photo("wall", "empty", np.full((90, 120, 3), 128, np.uint8), np.zeros((90, 120), np.uint8))
    crops = [fenced_crop(photo, np.random.default_rng(seed)) for seed in range(40)]
    marks = np.array([np.abs(each.image - np.median(each.image, (0, 1))).mean(2) for each in crops])
    labels = np.array([each.fence for each in crops])
    assert 5 < sum(not each.any() for each in labels) < 25
    assert marks[labels == 1].mean() > 8 * marks[labels == 0].mean()


def test_the_graph_computes_what_the_network_does(rng: np.random.Generator) -> None:
    torch.manual_seed(0)
    network, image = FenceNetwork(), rng.integers(0, 256, (1, 64, 96, 3), np.uint8)
    pixels = torch.tensor(image).permute(0, 3, 1, 2).float()
    for _ in range(20):  # gives batch norm its statistics
        network(pixels)
    (found,) = load_network(FileSource(FENCES_PATH, data=network.graph().SerializeToString(), dynamic=True))(image)
    np.testing.assert_allclose(found[0], network.eval()(pixels).sigmoid().detach(), atol=0.02)
