"""The head on frozen DINOv2: the outlines of things that people hold."""

from collections.abc import Mapping, Sequence

import numpy as np
import onnx
import torch
from onnx import TensorProto, helper
from torch import Tensor, nn
from torch.nn import functional

from ..encoder.data import IGNORE
from ..encoder.graph import GraphWriter
from .held import THING
from .trunk import CHANNELS, normalised

WIDTH, FINE_WIDTH, _FINEST, _KEYS = 160, 48, 32, 48  # channels
_WEIGHTS = 0.4, 1.0, 1.5  # the background has things without labels, and showing it exposes nobody


class Block(nn.Module):
    """Mixes each patch with its neighbours, and then with similar patches anywhere."""

    def __init__(self) -> None:
        super().__init__()
        self.near = nn.Conv2d(WIDTH, WIDTH, 3, padding=1, groups=5)
        self.mix, self.value, self.key = (nn.Conv2d(WIDTH, width, 1) for width in (WIDTH, WIDTH, _KEYS))

    def forward(self, x: Tensor) -> Tensor:
        x = x + self.mix(functional.relu(self.near(x)))
        keys = functional.layer_norm(self.key(x).flatten(2).mT, (_KEYS,))
        mixed = (keys @ keys.mT * _KEYS**-0.5).softmax(2) @ self.value(x).flatten(2).mT
        return x + mixed.mT.reshape(x.shape)

    def written(self, writer: GraphWriter, x: str) -> str:
        """The same in a graph."""
        node, convolution = writer.node, writer.convolution

        def transposed(x: str) -> str:
            return node("Transpose", [x], perm=[0, 2, 1])

        x, flat = node("Add", [x, convolution(node("Relu", [convolution(x, self.near)]), self.mix)]), [0, 0, -1]
        keys, values = (
            transposed(node("Reshape", [convolution(x, each), writer.constant(np.array(flat))]))
            for each in (self.key, self.value)
        )
        keys = node("Mul", [normalised(writer, keys, _KEYS), writer.constant(np.array(_KEYS**-0.25, np.float32))])
        mixed = node("MatMul", [node("Softmax", [node("MatMul", [keys, transposed(keys)])], axis=-1), values])
        return node("Add", [x, node("Reshape", [transposed(mixed), node("Shape", [x])])])


class HeldHead(nn.Module):
    """A U-Net (Ronneberger et al., 2015) around attention. Tokens say what is there, and colours where it ends."""

    def __init__(self, blocks: int) -> None:
        super().__init__()
        self.reduce, self.enlarge = nn.Conv2d(CHANNELS * blocks, WIDTH, 1), nn.Conv2d(WIDTH, 4 * FINE_WIDTH, 1)
        self.blocks = nn.Sequential(*(Block() for _ in range(3)))
        self.half_size, self.quarter_size = (
            normalised_layer(3, _FINEST, 2),
            normalised_layer(_FINEST, FINE_WIDTH, 2),
        )
        self.embed, self.spread = nn.Conv2d(FINE_WIDTH, WIDTH, 2, 2), nn.Conv2d(FINE_WIDTH, 4 * _FINEST, 1)
        self.fuse, self.last = normalised_layer(FINE_WIDTH, FINE_WIDTH), nn.Conv2d(_FINEST, 4 * len(_WEIGHTS), 1)
        self.sharpen = nn.Sequential(normalised_layer(_FINEST, _FINEST), normalised_layer(_FINEST, _FINEST))

    def forward(self, tokens: Tensor, guide: Tensor) -> Tensor:
        """Logits (N, 3, 8h, 8w) of the background, people and things. guide: colours of that shape, from 0 to 1."""
        quarter = self.quarter_size(half := self.half_size(guide))
        coarse = self.blocks(self.reduce(functional.dropout2d(tokens, 0.1, self.training)) + self.embed(quarter))
        fine = self.fuse(functional.pixel_shuffle(self.enlarge(coarse), 2) + quarter)
        finest = self.sharpen(functional.pixel_shuffle(self.spread(fine), 2) + half)
        return functional.pixel_shuffle(self.last(finest), 2)

    def graph(self, names: Sequence[str]) -> onnx.ModelProto:
        """The head, whose inputs are the trunk's outputs of these names, and the guide. Channels are last."""
        node, layer = (writer := GraphWriter()).node, writer.block
        half = layer(node("Transpose", ["guide"], perm=[0, 3, 1, 2]), self.half_size)
        quarter, x = layer(half, self.quarter_size), writer.convolution(joined_tokens(writer, names), self.reduce)
        x = node("Add", [x, writer.convolution(quarter, self.embed)])
        for block in self.blocks:
            assert isinstance(block, Block)
            x = block.written(writer, x)
        x = layer(node("Add", [shuffled(writer, x, self.enlarge, 2), quarter]), self.fuse)
        x = node("Add", [shuffled(writer, x, self.spread, 2), half])
        for each in self.sharpen:
            x = layer(x, each)
        model = model_of(writer, "dinov2_held", names, {"logits": shuffled(writer, x, self.last, 2)})
        model.graph.input.append(helper.make_tensor_value_info("guide", TensorProto.FLOAT, [1, "H", "W", 3]))
        return model

    def loss(self, tokens: Tensor, cells: Tensor) -> Tensor:
        """The loss for labels (N, 8h, 8w, 4), see `held_views`. The term for the IoU lets thin things count."""
        labels, logits = cells[..., 3], self(tokens, cells[..., :3].permute(0, 3, 1, 2) / 255).contiguous()
        own, is_known = (labels == THING).long(), labels != IGNORE
        classes, logs = ((labels > 0) + own).masked_fill(~is_known, IGNORE), logits.log_softmax(1)
        shares = logs[:, 2].exp() * is_known
        shared, either = (each.sum((1, 2)) + 30 for each in (shares * own, shares + own - shares * own))
        entropy = functional.nll_loss(logs, classes, torch.tensor(_WEIGHTS), ignore_index=IGNORE)
        return 3 * entropy + (own.any(2).any(1) * (1 - shared / either)).mean()


def normalised_layer(inputs: int, outputs: int, stride: int = 1) -> nn.Sequential:
    convolution = nn.Conv2d(inputs, outputs, 2 + stride, stride, 1, bias=False)
    return nn.Sequential(convolution, nn.BatchNorm2d(outputs), nn.ReLU(inplace=True))


def shuffled(writer: GraphWriter, x: str, convolution: nn.Conv2d, factor: int) -> str:
    """A convolution whose channels become pixels of a map that is larger by a factor."""
    return writer.node("DepthToSpace", [writer.convolution(x, convolution)], blocksize=factor, mode="CRD")


def joined_tokens(writer: GraphWriter, names: Sequence[str]) -> str:
    """The input of a head, from the trunk's outputs of these names."""
    tokens = writer.node("Concat", [normalised(writer, name, CHANNELS) for name in names], axis=3)
    return writer.node("Transpose", [tokens], perm=[0, 3, 1, 2])


def model_of(writer: GraphWriter, title: str, names: Sequence[str], results: Mapping[str, str]) -> onnx.ModelProto:
    """A head from the inputs of these names to these results, which get their channels last."""
    writer.nodes += [helper.make_node("Transpose", [x], [name], perm=[0, 2, 3, 1]) for name, x in results.items()]
    inputs = [helper.make_tensor_value_info(name, TensorProto.FLOAT, [1, "h", "w", CHANNELS]) for name in names]
    outputs = [helper.make_tensor_value_info(name, TensorProto.FLOAT, [1, None, None, None]) for name in results]
    graph = helper.make_graph(writer.nodes, title, inputs, outputs, writer.constants)
    return helper.make_model(graph, opset_imports=[helper.make_opsetid("", 20)], ir_version=9)
