"""Write the embedded network from trained weights: ``python -m recipes.people.export people.safetensors``.

Inputs: ``images``, (1, 14h, 14w, 3) uint8 RGB, and ``prompts``, (1, 4h, 4w, 2) float32. The outputs are those of
`Outputs`, with their channels last.
"""

import argparse
from pathlib import Path

import numpy as np
import onnx
from onnx import TensorProto, helper
from safetensors.torch import load_file

from motionveil.networks.dinov2 import PEOPLE_PATH

from ..dinov2.trunk import TrunkWriter, normalised
from .network import CHANNELS, JOINTS, SIZES, STEEPNESS, TAPS, Outputs, PersonNetwork


def graph_of(network: PersonNetwork) -> onnx.ModelProto:
    """The network, with the matrices of its trunk in 8 bits."""
    writer = TrunkWriter({name: each.numpy() for name, each in network.state_dict().items()})
    node, integers = writer.node, writer.integers

    def enlarged(x: str) -> str:
        return node("DepthToSpace", [x], blocksize=2, mode="CRD")

    x, shape = writer.embedded(writer.convolution(node("Transpose", ["prompts"], perm=[0, 3, 1, 2]), network.prompt))
    taps = []
    for index in range(1 + TAPS[-1]):
        x = writer.transformed(x, f"encoder.layer.{index}")
        taps += [normalised(writer, x, CHANNELS)] if index in TAPS else []
    x = node("Transpose", [node("Concat", [writer.patches(each, shape) for each in taps], axis=3)], perm=[0, 3, 1, 2])
    for enlarge, refine in zip(network.enlarge, network.refine, strict=True):
        x = node("Gelu", [enlarged(writer.convolution(x, enlarge))])
        x = node("Add", [x, node("Gelu", [writer.convolution(x, refine)])])
    x, ends = writer.convolution(x, network.maps), np.cumsum(SIZES).tolist()
    maps = [node("Slice", [x, *map(integers, (end - size, end, 1))]) for size, end in zip(SIZES, ends, strict=True)]
    pooled = node("AveragePool", [maps[3]], kernel_shape=[2, 2], strides=[2, 2])
    maps[3:5] = node("Div", [pooled, writer.constant(np.array(STEEPNESS, np.float32))]), enlarged(maps[4])
    states = writer.linear(node("Slice", [taps[-1], *map(integers, (0, 1, 1))]), "states")
    for name, x in zip(Outputs._fields, maps, strict=False):
        writer.nodes.append(helper.make_node("Transpose", [x], [name], perm=[0, 2, 3, 1]))
    writer.nodes.append(helper.make_node("Reshape", [states, integers(1, 1, JOINTS, 3)], ["states"]))
    inputs = [
        helper.make_tensor_value_info("images", TensorProto.UINT8, [1, "height", "width", 3]),
        helper.make_tensor_value_info("prompts", TensorProto.FLOAT, [1, "rows", "columns", 2]),
    ]
    outputs = [
        helper.make_tensor_value_info(name, TensorProto.FLOAT, [1, None, None, None]) for name in Outputs._fields
    ]
    graph = helper.make_graph(writer.nodes, "dinov2_people", inputs, outputs, writer.constants)
    return helper.make_model(graph, opset_imports=[helper.make_opsetid("", 20)], ir_version=9)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("weights", type=Path)
    (network := PersonNetwork()).load_state_dict(load_file(parser.parse_args().weights))
    onnx.save(graph_of(network), PEOPLE_PATH)


if __name__ == "__main__":
    main()
