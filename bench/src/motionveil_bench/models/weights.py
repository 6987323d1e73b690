"""Loading of published weights: those of PyTorchVideo and torchvision, and of TF-slim, which Wu et al. used."""

import logging
import re
from collections import defaultdict
from collections.abc import Iterable, Mapping
from pathlib import Path

import torch
from torch import Tensor, nn

from motionveil import WeightsError
from motionveil.networks.engine import read_checkpoint

from .network import Network
from .tensorflow_checkpoint import find_table, read_tensorflow

_log = logging.getLogger("motionveil.bench")  # displayed by the command line, like all loggers of motionveil


def load_weights(module: nn.Module, path: str | Path, network: Network) -> None:
    """Load a checkpoint into a module that `network` built, in place.

    Supports files of PyTorchVideo, torchvision, TF-slim and our own. A checkpoint of a single stream is loaded into all
    streams. If it has other classes or a single stream, the head keeps its weights, which is logged.

    Raises:
        WeightsError: If the file cannot be read or belongs to another network; the module is then unchanged.
    """
    found, expected = read_tensors(Path(path)), module.state_dict()
    if any("/" in name for name in found):
        found = from_slim(found, expected, network.deviation)
    found = {name: value for name, value in found.items() if not name.startswith(network.ignored)}
    head = {name for name in expected if network.head and name.startswith(network.head)}
    single = network.streams and not any(name.startswith(network.streams) for name in found)
    if single:
        found = {prefix + name: value for prefix in network.streams for name, value in found.items()}
    if single or any(name in found and found[name].shape[:1] != expected[name].shape[:1] for name in head):
        reason = "one stream" if single else "other classes"
        _log.info("%s was trained for %s: the last layer starts from random weights", path, reason)
        found = {name: value for name, value in found.items() if name not in head}
        expected = {name: value for name, value in expected.items() if name not in head}
    # Older files lack the counters of batch normalisation, which do not affect outputs.
    needed = {name for name in expected if not name.endswith("num_batches_tracked")}
    other_shapes = {name for name in expected.keys() & found.keys() if expected[name].shape != found[name].shape}
    if misfits := needed - found.keys() | found.keys() - expected.keys() | other_shapes:
        more = f" and {len(misfits) - 1} more are" if len(misfits) > 1 else " is"
        fitting = f", such as {network.pretrained}" if network.pretrained else ""
        raise WeightsError(
            f"{path} is a checkpoint of another network ({min(misfits)}{more} missing, unknown or of another shape); "
            f"give weights of this one{fitting}"
        )
    module.load_state_dict(found, strict=False)


def read_tensors(path: Path) -> dict[str, Tensor]:
    """Read tensors by name from a checkpoint of PyTorch, TensorFlow or safetensors."""
    if table := find_table(path):
        return {name: torch.from_numpy(value) for name, value in read_tensorflow(table).items()}
    return read_checkpoint(path)


# TF-slim variable -> suffix that distinguishes the two convolutions of a separable one, and our name. The rest is
# training state: counters, moving averages of weights, and the state of the optimiser.
_VARIABLES = {
    "depthwise_weights": ("depthwise", "weight"),
    "pointwise_weights": ("layer", "weight"),
    "weights": ("layer", "weight"),
    "biases": ("layer", "bias"),
    "gamma": ("", "weight"),
    "beta": ("", "bias"),
    "moving_mean": ("", "running_mean"),
    "moving_variance": ("", "running_var"),
}
# Layer name prefixes whose alphabetical order differs from execution order.
_ORDER = (
    *("depthwise", "layer", "BatchNorm"),
    *("preact", "conv", "Conv", "block", "Mixed", "shortcut"),
    *("postnorm", "logits", "Logits"),
)


def from_slim(
    found: Mapping[str, Tensor], names: Iterable[str], deviation: tuple[float, float, float]
) -> dict[str, Tensor]:
    """Rename and convert weights of TF-slim, whose MobileNet v1, ResNets and Inception have the same layers as here.

    Layers that the module does not have keep their names.

    Args:
        found: Variables by name.
        names: The state dict of the module, in its order.
        deviation: The standard deviation by which the module's input is divided.
    """
    layers = defaultdict[str, dict[str, Tensor]](dict)
    for name, value in found.items():
        layer, _, variable = name.rpartition("/")
        if variable in _VARIABLES:
            kind, key = _VARIABLES[variable]
            layers[f"{layer}/{kind}".rstrip("/")][key] = _converted(name, value, deviation)
    theirs = sorted(layers, key=_place)
    ours = list(dict.fromkeys(name.rpartition(".")[0] for name in names))
    state: dict[str, Tensor] = {}
    for layer, name in zip(theirs, ours + theirs[len(ours) :], strict=False):
        weights = layers[layer]
        if "running_var" in weights:
            # Inception has no scale parameters.
            weights.setdefault("weight", torch.ones_like(weights["running_var"]))
        state |= {f"{name}.{key}": value for key, value in weights.items()}
    return state


def _place(layer: str) -> list[tuple[int, list[str | int]]]:
    """Return a natural sort key that puts layer names in execution order."""
    return [
        (
            next((place for place, word in enumerate(_ORDER) if part.startswith(word)), 0),
            [int(text) if text.isdecimal() else text for text in re.split(r"(\d+)", part)],
        )
        for part in layer.split("/")
    ]


def _converted(name: str, value: Tensor, deviation: tuple[float, float, float]) -> Tensor:
    """Return the weights of a convolution as (outputs, inputs, height, width); others are unchanged."""
    if value.ndim != 4:
        return value
    if name.endswith("/depthwise_weights"):  # (height, width, channels, outputs of each)
        return value.permute(2, 3, 0, 1).flatten(0, 1).unsqueeze(1)
    value = value.permute(3, 2, 0, 1)  # from (height, width, inputs, outputs)
    if "/logits/" in name.lower():  # 1x1 convolutions are linear layers here
        return value.flatten(1)
    if re.fullmatch(r"resnet_v1_\d+/conv1/weights", name) and value.shape[1] == len(deviation):
        # Trained on pixels in [0, 255] minus their mean.
        return value * 255 * torch.tensor(deviation).view(-1, 1, 1)
    return value
