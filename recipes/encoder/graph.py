"""Networks as ONNX graphs, written node by node, and read again to train them further."""

from collections.abc import Iterator
from pathlib import Path
from typing import Any

import numpy as np
import onnx
import torch
from onnx import TensorProto, helper, numpy_helper
from torch import Tensor


class GraphWriter:
    """Collects ONNX nodes; every method returns the name of its output."""

    def __init__(self) -> None:
        self.nodes: list[onnx.NodeProto] = []
        self.constants: list[onnx.TensorProto] = []
        self.count = 0

    def node(self, operator: str, inputs: list[str], **attributes: Any) -> str:
        self.count += 1
        name = f"{operator.lower()}_{self.count}"
        self.nodes.append(helper.make_node(operator, inputs, [name], name=name, **attributes))
        return name

    def constant(self, values: np.ndarray, *, half: bool = False) -> str:
        self.count += 1
        name = f"constant_{self.count}"
        self.constants.append(numpy_helper.from_array(values.astype(np.float16) if half else values, name))
        return self.node("Cast", [name], to=TensorProto.FLOAT) if half else name

    def convolution(self, x: str, convolution: Any, norm: Any = None) -> str:
        weight, bias = convolution.weight.detach().double(), convolution.bias
        shift = torch.zeros(len(weight), dtype=torch.float64) if bias is None else bias.detach().double()
        if norm is not None:
            gain = norm.weight.detach().double() / torch.sqrt(norm.running_var.double() + norm.eps)
            weight = weight * gain[:, None, None, None]
            shift = (shift - norm.running_mean.double()) * gain + norm.bias.detach().double()
        inputs = [x, self.constant(weight.float().numpy(), half=True), self.constant(shift.float().numpy())]
        before, after = getattr(convolution, "before_and_after", (convolution.padding[0],) * 2)
        return self.node(
            "Conv", inputs, kernel_shape=list(convolution.kernel_size), strides=list(convolution.stride),
            pads=[before, before, after, after], group=convolution.groups, dilations=list(convolution.dilation),
        )  # fmt: skip

    def relu6(self, x: str) -> str:
        limits = [self.constant(np.array(limit, np.float32)) for limit in (0, 6)]
        return self.node("Clip", [x, *limits])

    def block(self, x: str, layers: Any) -> str:
        return self.node("Relu", [self.convolution(x, layers[0], layers[1])])

    def residual(self, x: str, block: Any) -> str:
        inner = x if block.expand is None else self.relu6(self.convolution(x, block.expand))
        inner = self.convolution(self.relu6(self.convolution(inner, block.depthwise)), block.project)
        return self.node("Add", [inner, x]) if block.shortcut else inner


def written_weights(path: Path) -> Iterator[tuple[Tensor, Tensor]]:
    """Weight and bias of every convolution in an ONNX file, whether they are 32 or 16-bit floats or 8-bit integers."""
    graph = onnx.load(str(path)).graph
    constants = {constant.name: numpy_helper.to_array(constant) for constant in graph.initializer}
    for node in graph.node:
        if node.op_type == "Cast" and node.input[0] in constants:
            constants[node.output[0]] = constants[node.input[0]].astype(np.float32)
        elif node.op_type == "DequantizeLinear" and node.input[0] in constants:
            weight, steps, _ = (constants[name] for name in node.input)
            constants[node.output[0]] = weight * steps[:, None, None, None]
        elif node.op_type == "Conv" and len(node.input) == 3:
            yield torch.tensor(constants[node.input[1]]), torch.tensor(constants[node.input[2]])
