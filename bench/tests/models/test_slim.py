"""Weights under the names of TF-slim, against what TF-slim computes with them."""

from pathlib import Path
from typing import Any

import numpy as np
import pytest
import torch
from safetensors.torch import save_file

from motionveil import WeightsError
from motionveil_bench.models import build_network
from motionveil_bench.models.network import HalvingPool, SameConvolution

from ..golden.make_slim import CLASSES, FILE, NAMES, given, weights

pytestmark = pytest.mark.usefixtures("one_torch_thread")


@pytest.fixture(scope="module")
def golden() -> dict[str, Any]:
    with np.load(FILE) as file:
        return dict(file)


def saved(name: str, golden: dict[str, Any], folder: Path, **more: torch.Tensor) -> Path:
    """A file with the weights of a network under their names there."""
    found = weights(bytes(golden[f"{name}/variables"]).decode())
    save_file(found | more, str(folder / "weights.safetensors"))
    return folder / "weights.safetensors"


@pytest.mark.parametrize("name", NAMES)
def test_equals_slim(name: str, golden: dict[str, Any], tmp_path: Path) -> None:
    module = build_network(name, CLASSES, checkpoint=saved(name, golden, tmp_path)).eval()
    with torch.inference_mode():
        logits = module(given()).numpy()
    expected = golden[f"{name}/logits"]
    if name in ("inception_v1", "resnet_v1_50"):
        # As torchvision has them: padded in another way, and halved at other places.
        assert np.corrcoef(logits.ravel(), expected.ravel())[0, 1] > 0.95
    else:
        assert np.abs(logits - expected).max() <= 1e-4 * expected.std()


def test_what_only_training_needs_is_left_out(golden: dict[str, Any], tmp_path: Path) -> None:
    name, layer = "mobilenet_v1_025", "MobilenetV1/Conv2d_0/weights"
    more = {f"{layer}/{slot}": torch.ones(3, 3, 3, 8) for slot in ("RMSProp", "RMSProp_1", "ExponentialMovingAverage")}
    path = saved(name, golden, tmp_path, global_step=torch.tensor(5), **more)
    loaded = build_network(name, 3, checkpoint=path).state_dict()
    expected = weights(bytes(golden[f"{name}/variables"]).decode())[layer]
    assert torch.equal(loaded["stem.0.weight"], expected.permute(3, 2, 0, 1))


def test_other_networks_are_refused(golden: dict[str, Any], tmp_path: Path) -> None:
    path = saved("mobilenet_v1_025", golden, tmp_path)
    for name in ("mobilenet_v1_050", "resnet_v2_50", "small_bag"):
        with pytest.raises(WeightsError, match="another network"):
            build_network(name, 5, checkpoint=path)


@pytest.mark.parametrize("size", [1, 2, 5, 6])
def test_halves_are_rounded_up_and_begin_at_the_first_whole_place(size: int) -> None:
    """Of an even size, the first three places are seen whole; of an odd one, the border comes first."""
    inputs = torch.arange(1.0, size * size + 1).view(1, 1, size, size)
    convolution = SameConvolution(1, 1, 3, 2)
    torch.nn.init.ones_(convolution.weight)
    with torch.inference_mode():
        sums, maxima = convolution(inputs), HalvingPool()(-inputs)
    assert sums.shape == maxima.shape == (1, 1, -(-size // 2), -(-size // 2))
    seen = inputs[0, 0, :3, :3] if size % 2 == 0 else inputs[0, 0, :2, :2]
    assert (sums[0, 0, 0, 0], maxima[0, 0, 0, 0]) == (seen.sum(), -1)
