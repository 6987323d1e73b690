"""Golden values of the networks of TF-slim, from TF-slim.

    pip install tensorflow-cpu tf-slim tf-keras torch
    python -m bench.tests.golden.make_slim

Needs neither motionveil nor published weights. Writes slim.npz beside this file. Under the name of each network:
NAME/variables  names and shapes, as lines of text
NAME/logits     (2, 10) for the input that `given` makes, with the weights of `weights`
"""

import importlib
import sys
import types
from collections.abc import Callable
from pathlib import Path
from typing import Any

import numpy as np
import torch

from .random_networks import random_input, uniform

FILE = Path(__file__).parent / "slim.npz"
NAMES = ("mobilenet_v1_025", "inception_v1", "inception_v2", "resnet_v1_50", "resnet_v2_50")
CLASSES = 10


def weights(variables: str) -> dict[str, torch.Tensor]:
    """By name, from lines of names and shapes."""
    made = {}
    for line in variables.split("\n"):
        name, *lengths = line.split()
        shape = tuple(map(int, lengths))
        made[name] = uniform(name, shape) / 4
        if len(shape) == 4:
            inputs = shape[0] * shape[1] * (1 if "depthwise" in name else shape[2])
            made[name] *= 4 * (6 / inputs) ** 0.5
        elif name.endswith(("gamma", "moving_variance")):
            made[name] += 1
    return made


def given() -> torch.Tensor:
    """(2, 3, 224, 224), normalised as the benchmark does it."""
    return random_input(2, 3, 224, 224) / 2


def _mobilenet(slim: Any, tensorflow: Any, inputs: Any, width: float) -> Any:
    """After Howard et al. (2017), table 1, under the published names; the package has all networks but this one."""
    layers = ((64, 1), (128, 2), (128, 1), (256, 2), (256, 1), (512, 2), *[(512, 1)] * 5, (1024, 2), (1024, 1))
    normalisation = {"scale": True, "epsilon": 0.001, "is_training": False}
    with (
        tensorflow.compat.v1.variable_scope("MobilenetV1"),
        slim.arg_scope(
            [slim.conv2d, slim.separable_conv2d],
            activation_fn=tensorflow.nn.relu6,
            normalizer_fn=slim.batch_norm,
            normalizer_params=normalisation,
        ),
    ):
        found = slim.conv2d(inputs, int(32 * width), 3, 2, scope="Conv2d_0")
        for index, (channels, stride) in enumerate(layers, 1):
            found = slim.separable_conv2d(found, None, 3, 1, stride, scope=f"Conv2d_{index}_depthwise")
            found = slim.conv2d(found, int(channels * width), 1, scope=f"Conv2d_{index}_pointwise")
        found = tensorflow.reduce_mean(found, [1, 2], keepdims=True)
        return slim.conv2d(found, CLASSES, 1, activation_fn=None, normalizer_fn=None, scope="Logits/Conv2d_1c_1x1")


def _network(name: str, slim: Any, tensorflow: Any) -> Callable[[Any], Any]:
    """Pictures (N, H, W, 3) -> logits (N, 1, 1, CLASSES) or (N, CLASSES)."""
    if name.startswith("mobilenet"):
        return lambda inputs: _mobilenet(slim, tensorflow, inputs, int(name[-3:]) / 100)
    module = importlib.import_module(f"tf_slim.nets.{name.removesuffix('_50')}")
    if name.startswith("resnet"):
        scope = module.resnet_utils.resnet_arg_scope()
    else:
        normalisation = {"normalizer_fn": slim.batch_norm, "normalizer_params": {"epsilon": 0.001}}
        with slim.arg_scope([slim.conv2d], activation_fn=tensorflow.nn.relu, **normalisation) as scope:
            pass

    def build(inputs: Any) -> Any:
        with slim.arg_scope(scope):
            return getattr(module, name)(inputs, CLASSES, is_training=False)[0]

    return build


def main() -> None:
    """Write the file."""
    # TensorFlow 2.22 looks for the layers of its first version where tf-keras no longer has them.
    package = "tf_keras.legacy_tf_layers"
    sys.modules[package] = types.ModuleType(package)
    sys.modules[f"{package}.normalization"] = importlib.import_module("tf_keras.src.legacy_tf_layers.normalization")
    tensorflow, slim = importlib.import_module("tensorflow"), importlib.import_module("tf_slim")
    first = tensorflow.compat.v1
    first.disable_eager_execution()
    made: dict[str, Any] = {}
    for name in NAMES:
        first.reset_default_graph()
        pictures = given().permute(0, 2, 3, 1).numpy()
        if name.startswith("resnet_v1"):
            pictures = pictures * 255 * np.array([0.229, 0.224, 0.225], np.float32)
        inputs = first.placeholder(tensorflow.float32, pictures.shape)
        logits = _network(name, slim, tensorflow)(inputs)
        variables = {variable.op.name: variable for variable in first.global_variables()}
        text = "\n".join(" ".join(map(str, (key, *value.shape.as_list()))) for key, value in variables.items())
        with first.Session() as session:
            for key, value in weights(text).items():
                variables[key].load(value.numpy(), session)
            made[f"{name}/logits"] = session.run(logits, {inputs: pictures}).reshape(2, CLASSES)
        made[f"{name}/variables"] = np.frombuffer(text.encode(), np.uint8)
        print(f"{name}: standard deviation of the logits {made[f'{name}/logits'].std():.3g}", flush=True)
    np.savez_compressed(FILE, **made)


if __name__ == "__main__":
    main()
