"""The network, from tokens and rough masks to the maps of `motionveil.analysis.poses.affinity`."""

from collections.abc import Sequence

import onnx
import torch
from onnx import TensorProto, helper
from torch import Tensor, nn
from torch.nn import functional

from motionveil.analysis.poses.affinity import KINDS, PARENTS

from ...encoder.graph import GraphWriter
from ..contours_head import normalised_layer
from ..head import joined_tokens, model_of
from ..outliner import WIDTH, Block, shuffled
from ..trunk import CHANNELS
from .views import GUIDE

_FINE, _BLOCKS, _MAPS = 64, 5, (len(KINDS), 2 * len(PARENTS))


class JointsHead(nn.Module):
    """Tokens say what a joint is, and masks whose it is."""

    def __init__(self, blocks: int) -> None:
        super().__init__()
        self.half_size, self.embed = normalised_layer(GUIDE, _FINE, 2), nn.Conv2d(_FINE, WIDTH, 2, 2)
        self.reduce, self.enlarge = nn.Conv2d(CHANNELS * blocks, WIDTH, 1), nn.Conv2d(WIDTH, 4 * _FINE, 1)
        self.blocks = nn.Sequential(*(Block() for _ in range(_BLOCKS)))
        self.fuse, self.last = normalised_layer(_FINE, _FINE), nn.Conv2d(_FINE, 4 * sum(_MAPS), 1)
        self.last.weight.data *= 0.1
        self.last.state_dict()["bias"].zero_()[: 4 * len(KINDS)] = -5  # joints are rare

    def forward(self, tokens: Tensor, guide: Tensor) -> Tensor:
        """(N, 22, 4h, 4w): the logits of heatmaps, and the fields. guide: (N, 5, 4h, 4w), see `ContoursHead`."""
        half = self.half_size(guide)
        coarse = self.blocks(self.reduce(functional.dropout2d(tokens, 0.1, self.training)) + self.embed(half))
        fine = self.fuse(functional.pixel_shuffle(self.enlarge(coarse), 2) + half)
        return functional.pixel_shuffle(self.last(fine), 2)

    def graph(self, names: Sequence[str]) -> onnx.ModelProto:
        """See `ContoursHead.graph`."""
        node = (writer := GraphWriter()).node
        half = writer.block(node("Transpose", ["guide"], perm=[0, 3, 1, 2]), self.half_size)
        x = writer.convolution(joined_tokens(writer, names), self.reduce)
        x = node("Add", [x, writer.convolution(half, self.embed)])
        for block in self.blocks:
            assert isinstance(block, Block)
            x = block.written(writer, x)
        x = writer.block(node("Add", [shuffled(writer, x, self.enlarge, 2), half]), self.fuse)
        model = model_of(writer, "dinov2_joints", names, {"maps": shuffled(writer, x, self.last, 2)})
        model.graph.input.append(helper.make_tensor_value_info("guide", TensorProto.FLOAT, [1, "H", "W", GUIDE]))
        return model

    def loss(self, tokens: Tensor, cells: Tensor, angles: Tensor) -> Tensor:
        """The loss for labels (N, 4h, 4w, 42), see `joint_views`."""
        sizes = [GUIDE, *_MAPS, len(KINDS), len(PARENTS)]
        guide, heatmaps, fields, *weights = torch.split(cells.permute(0, 3, 1, 2) / 254, sizes, 1)
        logits, vectors = self(tokens, guide).split(_MAPS, 1)
        errors = (vectors - (2 * fields - 1)).square().unflatten(1, (-1, 2)) * weights[1][:, :, None]
        return 30 * functional.binary_cross_entropy_with_logits(logits, heatmaps, weights[0]) + 45 * errors.mean()
