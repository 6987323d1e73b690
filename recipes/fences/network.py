"""A small U-Net (Ronneberger et al., MICCAI 2015) that finds the pixels of fences."""

from itertools import pairwise
from typing import Any

import numpy as np
import onnx
from onnx import TensorProto, helper
from torch import Tensor, nn
from torch.nn import functional

from ..encoder.graph import GraphWriter

_WIDTHS, _DEPTHS = (16, 32, 48, 64, 96), (0, 1, 2, 2, 2)  # channels and residual layers, at strides from 2 to 32


def _layer(inputs: int, outputs: int, stride: int = 1) -> nn.Sequential:
    convolution = nn.Conv2d(inputs, outputs, 2 + stride, stride, 1, bias=False)
    return nn.Sequential(convolution, nn.BatchNorm2d(outputs), nn.ReLU())


class FenceNetwork(nn.Module):
    """Maps images (N, 3, H, W), float RGB from 0 to 255, to logits (N, H, W). H and W are multiples of 32."""

    def __init__(self) -> None:
        super().__init__()
        self.down: Any = nn.ModuleList(
            nn.ModuleList([_layer(inputs, width, 2), *(_layer(width, width) for _ in range(depth))])
            for (inputs, width), depth in zip(pairwise((3, *_WIDTHS)), _DEPTHS, strict=True)
        )
        self.narrow = nn.ModuleList(nn.Conv2d(wider, width, 1) for width, wider in pairwise(_WIDTHS))
        self.up = nn.ModuleList(_layer(width, width) for width in _WIDTHS[:-1])
        self.head = nn.Conv2d(_WIDTHS[0], 4, 1)

    def forward(self, images: Tensor) -> Tensor:
        x, skips = (images - 127) / 128, []
        for first, *others in self.down:
            x = first(x)
            for layer in others:
                x = x + layer(x)
            skips.append(x)
        for level in reversed(range(len(self.up))):
            x = self.up[level](skips[level] + functional.interpolate(self.narrow[level](x), scale_factor=2.0))
        return functional.pixel_shuffle(self.head(x), 2)[:, 0]

    def graph(self) -> onnx.ModelProto:
        """The same from an image (1, H, W, 3) uint8 to probabilities (1, 1, H, W)."""
        writer, skips = GraphWriter(), []
        node, constant = writer.node, lambda value: writer.constant(np.array(value, np.float32))
        x = node("Transpose", [node("Cast", ["images"], to=TensorProto.FLOAT)], perm=[0, 3, 1, 2])
        x = node("Div", [node("Sub", [x, constant(127)]), constant(128)])
        for first, *others in self.down:
            x = writer.block(x, first)
            for layer in others:
                x = node("Add", [x, writer.block(x, layer)])
            skips.append(x)
        for level in reversed(range(len(self.up))):
            x = node("Resize", [writer.convolution(x, self.narrow[level]), "", constant([1, 1, 2, 2])], mode="nearest")
            x = writer.block(node("Add", [skips[level], x]), self.up[level])
        x = node("Sigmoid", [node("DepthToSpace", [writer.convolution(x, self.head)], blocksize=2, mode="CRD")])
        images = helper.make_tensor_value_info("images", TensorProto.UINT8, [1, "height", "width", 3])
        result = helper.make_tensor_value_info(x, TensorProto.FLOAT, [1, 1, "height", "width"])
        graph = helper.make_graph(writer.nodes, "fences", [images], [result], writer.constants)
        return helper.make_model(graph, opset_imports=[helper.make_opsetid("", 18)], ir_version=8)
