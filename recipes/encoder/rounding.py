"""Let the convolutions of an encoder work on 8-bit integers: ``python -m recipes.encoder.rounding --data DIR``.

Weights are written in steps of each output channel's own; what enters a layer, in 256 steps between the values that
occur in some training photographs. Layers that work on integers already stay as they are. The first three convolutions
keep 16-bit floats: rounding the first depthwise one alone changes the descriptors ten times as much as rounding the
seven layers after it together, and with the third, fewer people in rooms are found.
"""

import argparse
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any

import cv2
import numpy as np
import onnx
from onnx import TensorProto, helper, numpy_helper

from motionveil.networks.engine.openvino import import_openvino
from motionveil.selective.templates import TemplateLibrary

from .data import DOMAINS, UInt8Array, load_photo, read_image, split_names, split_paths
from .network import MULTIPLE

Range = tuple[float, float]
EXACT = 3
"""Convolutions, from the input on, that work on floating-point numbers."""
SHORT_SIDES = (224, 320)
_RARE = 2e-4
"""Share of the values at either end that are clipped: a few of them would make the steps of all others coarse."""
_PHOTOS = 6
"""Of each kind, for training; which ones does not matter much."""
_MOST = 200_000
"""Values of one layer and one photograph that are looked at."""


def rounded(model: onnx.ModelProto, images: Iterable[UInt8Array]) -> onnx.ModelProto:
    """The same network with integers in all convolutions but the first `EXACT`. images: RGB, (H, W, 3)."""
    made = onnx.ModelProto()
    made.CopyFrom(model)
    graph = made.graph
    makers = {output: node for node in graph.node for output in node.output}
    convolutions = [node for node in graph.node if node.op_type == "Conv"]
    # Weights of 16 bits are cast; those that are integers are not, and neither are the templates.
    layers = [
        node for node in convolutions[EXACT:] if node.input[1] in makers and makers[node.input[1]].op_type == "Cast"
    ]
    ranges = observe(model, {layer.input[0] for layer in layers}, images)
    constants = {constant.name: constant for constant in graph.initializer}
    added: dict[str, list[onnx.NodeProto]] = {}
    in_steps: dict[str, str] = {}
    for layer in layers:
        name, (source, weight) = layer.name, layer.input[:2]
        nodes = added[name] = []
        if source not in in_steps:
            step, zero = steps_of(ranges[source])
            scale = [_constant(graph, f"{name}_{what}", value) for what, value in (("step", step), ("zero", zero))]
            nodes += [
                helper.make_node("QuantizeLinear", [source, *scale], [f"{name}_integers"], name=f"{name}_integers"),
                helper.make_node(
                    "DequantizeLinear", [f"{name}_integers", *scale], [f"{name}_input"], name=f"{name}_input"
                ),
            ]
            in_steps[source] = f"{name}_input"
        cast = makers[weight]
        weights = numpy_helper.to_array(constants[cast.input[0]]).astype(np.float64)
        steps = np.maximum(np.abs(weights).max((1, 2, 3)) / 127, 1e-8)
        integers = np.round(weights / steps[:, None, None, None]).astype(np.int8)
        kernel = {
            "weight": integers,
            "weight_steps": steps.astype(np.float32),
            "weight_zeros": np.zeros_like(steps, np.int8),
        }
        inputs = [_constant(graph, f"{name}_{what}", value) for what, value in kernel.items()]
        nodes.append(helper.make_node("DequantizeLinear", inputs, [f"{name}_kernel"], name=f"{name}_kernel", axis=0))
        layer.input[0], layer.input[1] = in_steps[source], f"{name}_kernel"
        graph.node.remove(cast)
        graph.initializer.remove(constants[cast.input[0]])
    ordered = [each for node in graph.node for each in (*added.get(node.name, ()), node)]
    del graph.node[:]
    graph.node.extend(ordered)
    onnx.checker.check_model(made)
    return made


def steps_of(limits: Range) -> tuple[np.ndarray[Any, Any], np.ndarray[Any, Any]]:
    """The size of 255 steps between two limits, and the one at which zero lies."""
    step = max((limits[1] - limits[0]) / 255, 1e-8)
    return np.array(step, np.float32), np.array(round(-limits[0] / step), np.uint8)


def _constant(graph: onnx.GraphProto, name: str, values: np.ndarray[Any, Any]) -> str:
    graph.initializer.append(numpy_helper.from_array(np.asarray(values), name))
    return name


def observe(model: onnx.ModelProto, names: Iterable[str], images: Iterable[UInt8Array]) -> dict[str, Range]:
    """The least and the greatest value with these names, rare ones left out; zero always lies between."""
    watched = onnx.ModelProto()
    watched.CopyFrom(model)
    del watched.graph.output[:]
    found = dict.fromkeys(sorted(names), (0.0, 0.0))
    watched.graph.output.extend(helper.make_tensor_value_info(name, TensorProto.FLOAT, None) for name in found)
    core = import_openvino().Core()
    network = core.read_model(watched.SerializeToString(), b"")
    run = core.compile_model(network, "CPU", {"INFERENCE_PRECISION_HINT": "f32"})
    for image in images:
        for short_side in SHORT_SIDES:
            seen = run([_as_input(image, short_side)])
            for number, (name, before) in enumerate(found.items()):
                values = seen[number].ravel()
                low, high = np.quantile(values[:: max(1, len(values) // _MOST)], [_RARE, 1 - _RARE])
                found[name] = min(before[0], float(low)), max(before[1], float(high))
    return found


def _as_input(image: UInt8Array, short_side: int) -> UInt8Array:
    scale = short_side / min(image.shape[:2])
    height, width = (max(MULTIPLE, round(side * scale / MULTIPLE) * MULTIPLE) for side in image.shape[:2])
    return np.asarray(cv2.resize(image, (width, height), interpolation=cv2.INTER_AREA), np.uint8)[None]


def examples(root: Path) -> Iterator[UInt8Array]:
    """Some photographs of every kind from the training splits."""
    for domain in DOMAINS:
        for name in split_names(root, domain)["train"][:_PHOTOS]:
            yield load_photo(root, domain, name).images[0]
    for domain in ("wild", "empty"):
        for path in split_paths(root, domain)["train"][:_PHOTOS]:
            yield read_image(path)


def main() -> None:
    from .export import ASSETS, ship

    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--data", type=Path, required=True, help="holds the photographs that it was trained on")
    parser.add_argument("--out", type=Path, default=ASSETS, help="holds the network and its templates")
    options = parser.parse_args()
    model = rounded(onnx.load(options.out / "parts_encoder.onnx"), examples(options.data))
    templates = {
        template.name: template.vector
        for template in TemplateLibrary.load(options.out / "templates.safetensors").select("person")
    }
    print(ship(model, templates, options.out))


if __name__ == "__main__":
    main()
