"""The second head on frozen DINOv2: exact outlines of large people, and who is who.

Cells of one person get embeddings that are close to each other (Fathi et al., 2017, Eq. 1).
"""

from __future__ import annotations

from collections.abc import Sequence

import numpy as np
import onnx
import torch
from torch import Tensor, nn
from torch.nn import functional

from ..encoder.data import IGNORE
from ..encoder.graph import GraphWriter
from .head import joined_tokens, model_of, normalised
from .owners import ANYBODY
from .trunk import CHANNELS

_WIDTH, _KEYS, _EMBEDDING, _ANCHORS = 160, 48, 16, 48
_STEEPNESS = 4.0  # the logit that two cells have one owner is this times 1 minus their squared distance


class Block(nn.Module):
    """Mixes each patch with its neighbours, and then with similar patches anywhere."""

    def __init__(self) -> None:
        super().__init__()
        self.near = nn.Conv2d(_WIDTH, _WIDTH, 3, padding=1, groups=5)
        self.mix, self.value, self.key = (nn.Conv2d(_WIDTH, width, 1) for width in (_WIDTH, _WIDTH, _KEYS))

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


class OwnersHead(nn.Module):
    """Maps normalised tokens (N, 384 * blocks, h, w) to logits (N, 1, 4h, 4w) and embeddings (N, 16, 2h, 2w)."""

    def __init__(self, blocks: int) -> None:
        super().__init__()
        self.reduce = nn.Conv2d(CHANNELS * blocks, _WIDTH, 1)
        self.blocks = nn.Sequential(*(Block() for _ in range(3)))
        self.enlarge, self.refine = nn.Conv2d(_WIDTH, 4 * 48, 1), nn.Conv2d(48, 48, 3, padding=1)
        self.person, self.embedding = nn.Conv2d(48, 4, 1), nn.Conv2d(48, _EMBEDDING, 1)

    def forward(self, tokens: Tensor) -> tuple[Tensor, Tensor]:
        x = self.blocks(self.reduce(functional.dropout2d(tokens, 0.1, self.training)))
        x = functional.pixel_shuffle(self.enlarge(x), 2)
        x = x + functional.relu(self.refine(x))
        return functional.pixel_shuffle(self.person(x), 2), self.embedding(x) / _STEEPNESS

    def graph(self, names: Sequence[str]) -> onnx.ModelProto:
        """See `Head.graph`."""
        writer = GraphWriter()
        x = writer.convolution(joined_tokens(writer, names), self.reduce)
        for block in self.blocks:
            assert isinstance(block, Block)
            x = block.written(writer, x)
        x = writer.node("DepthToSpace", [writer.convolution(x, self.enlarge)], blocksize=2, mode="CRD")
        x = writer.node("Add", [x, writer.node("Relu", [writer.convolution(x, self.refine)])])
        person = writer.node("DepthToSpace", [writer.convolution(x, self.person)], blocksize=2, mode="CRD")
        steepness = writer.constant(np.array(_STEEPNESS, np.float32))
        embeddings = writer.node("Div", [writer.convolution(x, self.embedding), steepness])
        return model_of(writer, "dinov2_owners", names, {"person": person, "embeddings": embeddings})

    def loss(self, tokens: Tensor, who: Tensor, angles: Tensor) -> Tensor:
        """The loss for owners (N, 4h, 4w), see `with_owners`."""
        logits, embeddings = self(tokens)
        person = functional.binary_cross_entropy_with_logits(logits[:, 0], (who > 0).float(), (who != IGNORE).float())
        corner, owners = who[:, 1::2, 1::2].flatten(1), who[:, ::2, ::2].flatten(1).long()
        is_known = ((owners > 0) & (owners < ANYBODY) & (owners == corner)).float()
        sizes = torch.zeros(len(who), 256).scatter_add(1, owners, is_known).gather(1, owners)
        weights, points = is_known / (sizes + 16).sqrt(), embeddings.flatten(2).mT
        anchors = torch.arange(len(who))[:, None], torch.multinomial(weights + 1e-9, _ANCHORS, replacement=True)
        squares = points.square().sum(2)
        distances = squares[anchors][..., None] + squares[:, None] - 2 * points[anchors] @ points.mT
        is_same, weights = (
            owners[anchors][..., None] == owners[:, None],
            is_known[anchors][..., None] * weights[:, None],
        )
        pairs = functional.binary_cross_entropy_with_logits(_STEEPNESS * (1 - distances), is_same.float(), weights)
        return 2 * person + pairs / (weights.mean() + 1e-9)
