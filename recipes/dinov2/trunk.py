"""DINOv2-small as an ONNX graph with 8-bit weights. Oquab et al., TMLR 2024.

Input ``images``: (1, H, W, 3) uint8 RGB of any size. Outputs ``tokens_0`` to ``tokens_11``: what each block makes of
the patches, (1, H // 14, W // 14, 384) float32. The arithmetic stays in floats.
"""

from collections.abc import Mapping
from typing import Any

import numpy as np
import onnx
from onnx import TensorProto, helper

from motionveil.networks.dinov2 import BLOCKS, PATCH

from ..encoder.graph import GraphWriter

HUB_NAME = "facebook/dinov2-small"
CHANNELS, HEADS, POSITIONS = 384, 6, 37
_MEAN, _STD = np.array([(0.485, 0.456, 0.406), (0.229, 0.224, 0.225)], np.float32)
_GROUP = 64  # weights that share a step; DINOv2 has outliers, which would coarsen a whole row

State = Mapping[str, Any]


class TrunkWriter(GraphWriter):
    """Writes the layers of a state dict of Hugging Face, as NumPy arrays."""

    def __init__(self, state: State) -> None:
        super().__init__()
        self.state = state

    def integers(self, *values: int) -> str:
        return self.constant(np.array(values, np.int64))

    def quantised(self, values: np.ndarray) -> str:
        groups = values.reshape(-1, _GROUP)
        steps = (np.abs(groups).max(1, keepdims=True) / 127).clip(1e-12).astype(np.float32)
        rounded = self.node("Cast", [self.constant(np.round(groups / steps).astype(np.int8))], to=TensorProto.FLOAT)
        return self.node("Reshape", [self.node("Mul", [rounded, self.constant(steps)]), self.integers(*values.shape)])

    def linear(self, x: str, name: str, gain: Any = 1.0) -> str:
        weight, bias = self.state[f"{name}.weight"].T * gain, self.state[f"{name}.bias"] * gain
        matrix = self.node("Transpose", [self.quantised(np.ascontiguousarray(weight.T))], perm=[1, 0])
        return self.node("Add", [self.node("MatMul", [x, matrix]), self.constant(bias)])

    def norm(self, x: str, name: str) -> str:
        affine = [self.constant(self.state[f"{name}.{part}"]) for part in ("weight", "bias")]
        return self.node("LayerNormalization", [x, *affine], epsilon=1e-6)

    def embedded(self) -> tuple[str, str]:
        """The tokens of the input, and the shape of their grid without the class token."""
        x = self.node("Sub", [self.node("Cast", ["images"], to=TensorProto.FLOAT), self.constant(255 * _MEAN)])
        x = self.node("Transpose", [self.node("Div", [x, self.constant(255 * _STD)])], perm=[0, 3, 1, 2])
        name = "embeddings.patch_embeddings.projection"
        layer = [self.constant(self.state[f"{name}.weight"], half=True), self.constant(self.state[f"{name}.bias"])]
        x = self.node("Conv", [x, *layer], kernel_shape=[PATCH, PATCH], strides=[PATCH, PATCH])
        first, others = np.split(self.state["embeddings.position_embeddings"], [1], 1)
        square = self.constant(others.reshape(1, POSITIONS, POSITIONS, CHANNELS).transpose(0, 3, 1, 2), half=True)
        positions = self.node("Resize", [square, "", "", self.node("Shape", [x])], mode="cubic")
        grid = self.node("Transpose", [self.node("Add", [x, positions])], perm=[0, 2, 3, 1])
        patches = self.node("Reshape", [grid, self.integers(1, -1, CHANNELS)])
        start = self.constant(self.state["embeddings.cls_token"] + first)
        return self.node("Concat", [start, patches], axis=1), self.node("Shape", [grid])

    def transformed(self, x: str, name: str) -> str:
        """One block. LayerScale and the scale of the attention are folded into the weights."""
        normalised, split = self.norm(x, f"{name}.norm1"), self.integers(0, 0, HEADS, CHANNELS // HEADS)

        def facet(kind: str, order: list[int], gain: float = 1.0) -> str:
            values = self.linear(normalised, f"{name}.attention.attention.{kind}", gain)
            return self.node("Transpose", [self.node("Reshape", [values, split])], perm=order)

        query, key = facet("query", [0, 2, 1, 3], (CHANNELS // HEADS) ** -0.5), facet("key", [0, 2, 3, 1])
        weights = self.node("Softmax", [self.node("MatMul", [query, key])], axis=-1)
        mixed = self.node(
            "Transpose", [self.node("MatMul", [weights, facet("value", [0, 2, 1, 3])])], perm=[0, 2, 1, 3]
        )
        mixed = self.node("Reshape", [mixed, self.integers(0, 0, CHANNELS)])
        gains = [self.state[f"{name}.layer_scale{number}.lambda1"] for number in (1, 2)]
        x = self.node("Add", [x, self.linear(mixed, f"{name}.attention.output.dense", gains[0])])
        hidden = self.node("Gelu", [self.linear(self.norm(x, f"{name}.norm2"), f"{name}.mlp.fc1")])
        return self.node("Add", [x, self.linear(hidden, f"{name}.mlp.fc2", gains[1])])


def trunk_graph(state: State) -> onnx.ModelProto:
    """The network with these weights."""
    writer = TrunkWriter(state)
    tokens, shape = writer.embedded()
    names = [f"tokens_{block}" for block in range(BLOCKS)]
    for block, name in enumerate(names):
        tokens = writer.transformed(tokens, f"encoder.layer.{block}")
        patches = writer.node("Slice", [tokens, writer.integers(1), writer.integers(2**31 - 1), writer.integers(1)])
        writer.nodes.append(helper.make_node("Reshape", [patches, shape], [name]))
    images = helper.make_tensor_value_info("images", TensorProto.UINT8, [1, "height", "width", 3])
    outputs = [helper.make_tensor_value_info(name, TensorProto.FLOAT, [1, "h", "w", CHANNELS]) for name in names]
    graph = helper.make_graph(writer.nodes, "dinov2_small", [images], outputs, writer.constants)
    return helper.make_model(graph, opset_imports=[helper.make_opsetid("", 20)], ir_version=9)


def published_weights() -> State:
    """Download the weights of the authors."""
    from huggingface_hub import hf_hub_download
    from safetensors.numpy import load_file

    return load_file(hf_hub_download(HUB_NAME, "model.safetensors"))
