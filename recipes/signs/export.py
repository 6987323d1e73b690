"""Write the trained network and its templates: ``python -m recipes.signs.export --out DIR``, DIR as for training."""

import argparse
import hashlib
from pathlib import Path
from typing import Any

import numpy as np
import onnx
import torch
from onnx import TensorProto, helper

from motionveil.networks.features import SIGNS_PATH
from motionveil.selective.templates import BUILT_IN_PATH, Template, TemplateLibrary

from ..encoder.graph import GraphWriter
from .network import CLASSES, FROZEN, LEVELS, SignNetwork


class _Graph(GraphWriter):
    """The parts of the network as nodes."""

    def trunk(self, network: Any, blocks: int) -> list[str]:
        """The outputs of the first blocks."""
        x = self.node("Transpose", [self.node("Cast", ["images"], to=TensorProto.FLOAT)], perm=[0, 3, 1, 2])
        x = self.node("Sub", [x, self.constant(np.array(127, np.float32))])
        x = self.node("Div", [x, self.constant(np.array(128, np.float32))])
        x, found = self.relu6(self.convolution(x, network.stem)), []
        for block in network.blocks[:blocks]:
            x = self.residual(x, block)
            found.append(x)
        return found

    def model(self, name: str, outputs: dict[str, list[int | str]]) -> onnx.ModelProto:
        """A network from images (n, H, W, 3) uint8 RGB to the nodes with these names."""
        images = helper.make_tensor_value_info("images", TensorProto.UINT8, ["frames", "height", "width", 3])
        values = [helper.make_tensor_value_info(key, TensorProto.FLOAT, shape) for key, shape in outputs.items()]
        graph = helper.make_graph(self.nodes, name, [images], values, self.constants)
        made = helper.make_model(graph, opset_imports=[helper.make_opsetid("", 18)], ir_version=8, producer_name="")
        onnx.checker.check_model(made)
        return made


def build_frozen(network: Any) -> onnx.ModelProto:
    """`SignNetwork.frozen`: on a processor, half of the work of a training step if torch did it."""
    g = _Graph()
    fine, x = g.trunk(network, FROZEN)[-2:]
    return g.model("frozen", {fine: ["n", 24, "h", "w"], x: ["n", 40, "rows", "columns"]})


def build(network: Any) -> onnx.ModelProto:
    """The whole network, with the square roots of probabilities as output, (n, H/4, W/4, 3)."""
    g = _Graph()
    larger = g.constant(np.array([1, 1, 2, 2], np.float32))

    def added(x: str, layer: Any) -> str:
        return g.node("Add", [x, g.node("Relu", [g.convolution(x, layer)])])

    blocks = g.trunk(network, len(network.blocks))
    features = [blocks[number - 1] for number in LEVELS]
    x = g.node("Relu", [g.convolution(features[2], network.lateral[2])])
    for layer in network.context:
        x = added(x, layer)
    for level in (1, 0):
        x = g.node(
            "Resize", [g.convolution(x, network.down[level]), "", larger], mode="linear",
            coordinate_transformation_mode="half_pixel",
        )  # fmt: skip
        x = g.node("Relu", [g.node("Add", [g.convolution(features[level], network.lateral[level]), x])])
        x = added(x, network.fuse[level])
    x = g.node("Sqrt", [g.node("Softmax", [g.convolution(x, network.head)], axis=1)])
    g.nodes.append(helper.make_node("Transpose", [x], ["descriptors"], name="descriptors", perm=[0, 2, 3, 1]))
    return g.model("signs_encoder", {"descriptors": ["frames", "rows", "columns", len(CLASSES)]})


def ship(model: onnx.ModelProto) -> str:
    """Write the network, and its templates beside the others. Returns its size and fingerprint."""
    data = model.SerializeToString()
    SIGNS_PATH.write_bytes(data)
    fingerprint = f"signs:{hashlib.sha256(data).hexdigest()[:16]}"
    others = [template for template in TemplateLibrary.load(BUILT_IN_PATH) if template.name not in CLASSES]
    own = [
        Template(name, np.eye(len(CLASSES), dtype=np.float32)[number], fingerprint, "learned with the network")
        for number, name in enumerate(CLASSES)
        if number
    ]
    TemplateLibrary([*others, *own]).save(BUILT_IN_PATH)
    return f"{len(data) / 1e6:.1f} MB, {fingerprint}"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--out", type=Path, required=True, help="holds the last checkpoint")
    state = torch.load(parser.parse_args().out / "signs.pt", weights_only=True)
    network = SignNetwork()
    network.load_state_dict(state["mean"])
    print(f"{ship(build(network))}, from step {state['step']}")


if __name__ == "__main__":
    main()
