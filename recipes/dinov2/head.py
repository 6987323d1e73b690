"""The head on frozen DINOv2: for each cell, whether it shows a person and which part, and which way is up for them."""

from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path

import numpy as np
import onnx
import torch
from onnx import TensorProto, helper
from torch import Tensor, nn
from torch.nn import functional

from ..encoder.data import ATTRIBUTES, DOUBTFUL, IGNORE, MEMBERS, PERSON
from ..encoder.graph import GraphWriter, written_weights
from .trunk import CHANNELS
from .views import CELLS

_WIDTH = 192
_DOUBTFUL_WEIGHT = 0.3  # of background in which somebody may have been overlooked


class Head(nn.Module):
    """Maps normalised tokens (N, 384 * blocks, h, w) to the cells and the patches.

    Cells, (N, 11, 4h, 4w): the logit of a person, then those of the parts. Patches, (N, 2, h, w): the sine and cosine
    of the person's clockwise angle, shorter where it is uncertain.
    """

    def __init__(self, blocks: int) -> None:
        super().__init__()
        self.reduce = nn.Conv2d(CHANNELS * blocks, _WIDTH, 1)
        self.context = nn.Conv2d(_WIDTH, _WIDTH, 3, padding=1)
        self.cells = nn.Conv2d(_WIDTH, (1 + len(ATTRIBUTES)) * CELLS**2, 1)
        self.up = nn.Conv2d(_WIDTH, 2, 1)

    def forward(self, tokens: Tensor) -> tuple[Tensor, Tensor]:
        x = functional.relu(self.reduce(functional.dropout2d(tokens, 0.1, self.training)))
        x = x + functional.relu(self.context(x))
        return functional.pixel_shuffle(self.cells(x), CELLS), self.up(x)

    def start_from(self, path: Path) -> None:
        """Take all weights from the result of `graph`."""
        load_layers(self.children(), path)

    def graph(self, names: Sequence[str]) -> onnx.ModelProto:
        """The head with the trunk's outputs of these names as inputs. Its outputs have their channels last."""
        writer = GraphWriter()
        x = joined_tokens(writer, names)
        x = writer.node("Relu", [writer.convolution(x, self.reduce)])
        x = writer.node("Add", [x, writer.node("Relu", [writer.convolution(x, self.context)])])
        cells = writer.node("DepthToSpace", [writer.convolution(x, self.cells)], blocksize=CELLS, mode="CRD")
        return model_of(writer, "dinov2_people", names, {"cells": cells, "up": writer.convolution(x, self.up)})

    def loss(self, tokens: Tensor, labels: Tensor, angles: Tensor) -> Tensor:
        """See `loss_of`."""
        cells, up = self(tokens)
        return loss_of(cells, up, labels, angles)


def load_layers(layers: Iterable[nn.Module], path: Path) -> None:
    """Set convolutions to the first ones in the graph of a head."""
    for layer, (weight, bias) in zip(layers, written_weights(path), strict=False):
        layer.load_state_dict({"weight": weight, "bias": bias})


def normalised(writer: GraphWriter, x: str, channels: int) -> str:
    """Layer normalisation without weights."""
    return writer.node("LayerNormalization", [x, writer.constant(np.ones(channels, np.float32))])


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


def loss_of(cells: Tensor, up: Tensor, labels: Tensor, angles: Tensor) -> Tensor:
    """The loss for labels (N, 4h, 4w), which may name several parts at once, and angles (N,) in radians or NaN."""
    is_person = (labels > 0) & (labels <= PERSON)
    weights = torch.where(labels == DOUBTFUL, _DOUBTFUL_WEIGHT, (labels != IGNORE).float())
    person = functional.binary_cross_entropy_with_logits(cells[:, 0], is_person.float(), weights)
    classes = range(1, len(ATTRIBUTES) + 1)
    allowed = torch.tensor([[part in MEMBERS[label] for part in classes] for label in range(PERSON + 1)])
    likelihood = cells[:, 1:].permute(0, 2, 3, 1)[is_person].softmax(1) * allowed[labels[is_person].long()]
    parts = -(likelihood.sum(1) + 1e-6).log().sum() / labels.numel()
    share = functional.avg_pool2d(is_person.float()[:, None], CELLS) * angles.isfinite()[:, None, None, None]
    direction = (share * (up - torch.stack([angles.sin(), angles.cos()], 1).nan_to_num()[..., None, None]) ** 2).mean()
    return person + 0.5 * parts + 0.5 * direction
