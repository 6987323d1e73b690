"""The rounded weights of SAM 2 compute nearly what the published ones do."""

import numpy as np
import pytest

from motionveil.networks.engine import FileSource, load_network
from motionveil.networks.sam2 import ENCODER_PATH

torch = pytest.importorskip("torch")
pytest.importorskip("onnx")
pytest.importorskip("transformers")

from recipes.sam2.export import rounded, traced  # noqa: E402


@pytest.mark.filterwarnings("ignore::DeprecationWarning")
def test_a_rounded_network_is_small_and_close_to_its_original() -> None:
    torch.manual_seed(0)
    layer, tokens = torch.nn.Linear(192, 96).requires_grad_(False), torch.randn(1, 5, 192)
    data = rounded(traced(layer, [tokens])).SerializeToString()
    (found,) = load_network(FileSource(ENCODER_PATH, data=data, compact=True), precision="f32")(tokens.numpy())
    assert len(data) < 1.2 * layer.weight.numel()
    assert 0 < np.abs(found - layer(tokens).numpy()).max() < 0.05
