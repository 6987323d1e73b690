"""The layers with attention that `OwnersHead` and `ClutterHead` have in common."""

from collections.abc import Sequence
from pathlib import Path

import numpy as np
from torch import Tensor, nn
from torch.nn import functional

from ..encoder.graph import GraphWriter
from .head import joined_tokens, load_layers, normalised
from .trunk import CHANNELS

WIDTH, FINE_WIDTH, _KEYS = 160, 48, 48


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


class Outliner(nn.Module):
    """Maps normalised tokens (N, 384 * blocks, h, w) to features, and to the logit of a person."""

    def __init__(self, blocks: int) -> None:
        super().__init__()
        self.reduce = nn.Conv2d(CHANNELS * blocks, WIDTH, 1)
        self.blocks = nn.Sequential(*(Block() for _ in range(3)))
        self.enlarge = nn.Conv2d(WIDTH, 4 * FINE_WIDTH, 1)
        self.refine, self.person = nn.Conv2d(FINE_WIDTH, FINE_WIDTH, 3, padding=1), nn.Conv2d(FINE_WIDTH, 4, 1)

    def features(self, tokens: Tensor) -> tuple[Tensor, Tensor, Tensor]:
        """Those of patches (N, 160, h, w), finer ones (N, 48, 2h, 2w), and the logits (N, 1, 4h, 4w)."""
        coarse = self.blocks(self.reduce(functional.dropout2d(tokens, 0.1, self.training)))
        fine = functional.pixel_shuffle(self.enlarge(coarse), 2)
        fine = fine + functional.relu(self.refine(fine))
        return coarse, fine, functional.pixel_shuffle(self.person(fine), 2)

    def written(self, writer: GraphWriter, names: Sequence[str]) -> tuple[str, str, str]:
        """The same in a graph, from the trunk's outputs of these names."""
        coarse = writer.convolution(joined_tokens(writer, names), self.reduce)
        for block in self.blocks:
            assert isinstance(block, Block)
            coarse = block.written(writer, coarse)
        fine = shuffled(writer, coarse, self.enlarge, 2)
        fine = writer.node("Add", [fine, writer.node("Relu", [writer.convolution(fine, self.refine)])])
        return coarse, fine, shuffled(writer, fine, self.person, 2)

    def start_from(self, path: Path, *more: nn.Module) -> None:
        """Take the weights of these layers from the graph of a head. more: the layers that follow them there."""
        inner = (block.get_submodule(name) for block in self.blocks for name in ("near", "mix", "key", "value"))
        load_layers([self.reduce, *inner, self.enlarge, self.refine, self.person, *more], path)


def shuffled(writer: GraphWriter, x: str, convolution: nn.Conv2d, factor: int) -> str:
    """A convolution whose channels become pixels of a map that is larger by a factor."""
    return writer.node("DepthToSpace", [writer.convolution(x, convolution)], blocksize=factor, mode="CRD")
