"""The fifth head on frozen DINOv2: the exact outline of the person whom a rough mask shows."""

from collections.abc import Sequence

import cv2
import numpy as np
import onnx
import torch
from onnx import TensorProto, helper
from torch import Tensor, nn
from torch.nn import functional

from ..encoder.data import IGNORE
from ..encoder.graph import GraphWriter
from .contours import OWN, rough_masks
from .head import joined_tokens, model_of
from .outliner import FINE_WIDTH, WIDTH, Block, Outliner, shuffled

_GUIDE, _FINEST = 5, 32  # channels: of colours and masks, and of the features of 2x2 cells


def normalised_layer(inputs: int, outputs: int, stride: int = 1) -> nn.Sequential:
    convolution = nn.Conv2d(inputs, outputs, 2 + stride, stride, 1, bias=False)
    return nn.Sequential(convolution, nn.BatchNorm2d(outputs), nn.ReLU(inplace=True))


class UNet(Outliner):
    """A U-Net (Ronneberger et al., 2015) around an `Outliner`. Tokens say what is there, and colours where it ends."""

    def __init__(self, blocks: int, name: str, guide: int, outputs: int) -> None:
        super().__init__(blocks)
        self._name, self._guide = name, guide
        self.half_size, self.quarter_size = (
            normalised_layer(guide, _FINEST, 2),
            normalised_layer(_FINEST, FINE_WIDTH, 2),
        )
        self.embed, self.spread = nn.Conv2d(FINE_WIDTH, WIDTH, 2, 2), nn.Conv2d(FINE_WIDTH, 4 * _FINEST, 1)
        self.fuse, self.last = normalised_layer(FINE_WIDTH, FINE_WIDTH), nn.Conv2d(_FINEST, 4 * outputs, 1)
        self.sharpen = nn.Sequential(normalised_layer(_FINEST, _FINEST), normalised_layer(_FINEST, _FINEST))

    def forward(self, tokens: Tensor, guide: Tensor) -> Tensor:
        """Logits (N, outputs, 8h, 8w). guide: (N, channels, 8h, 8w) from 0 to 1."""
        quarter = self.quarter_size(half := self.half_size(guide))
        coarse = self.blocks(self.reduce(functional.dropout2d(tokens, 0.1, self.training)) + self.embed(quarter))
        fine = self.fuse(functional.pixel_shuffle(self.enlarge(coarse), 2) + quarter)
        finest = self.sharpen(functional.pixel_shuffle(self.spread(fine), 2) + half)
        return functional.pixel_shuffle(self.last(finest), 2)

    def graph(self, names: Sequence[str]) -> onnx.ModelProto:
        """See `Head.graph`. Its last input is the guide, with channels last."""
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
        model = model_of(writer, self._name, names, {"logits": shuffled(writer, x, self.last, 2)})
        model.graph.input.append(helper.make_tensor_value_info("guide", TensorProto.FLOAT, [1, "H", "W", self._guide]))
        return model


class ContoursHead(UNet):
    """Its guide has colours, and the result of `rough_masks`."""

    def __init__(self, blocks: int) -> None:
        super().__init__(blocks, "dinov2_contours", _GUIDE, 1)
        self._random = np.random.default_rng(0)

    def loss(self, tokens: Tensor, cells: Tensor, angles: Tensor) -> Tensor:
        """The loss for labels (N, 8h, 8w, 4), see `contour_views`. Thin limbs weigh more, as they have few cells."""
        labels = cells[..., 3]
        masks = torch.from_numpy(np.stack([rough_masks(each, self._random) for each in labels.numpy()]))
        logits = self(tokens, torch.cat([cells[..., :3] / 255, masks], 3).permute(0, 3, 1, 2))[:, 0]
        own = (labels == OWN).float()
        around = torch.from_numpy(np.stack([cv2.blur(each, (9, 9)) for each in own.numpy()]))
        weights, shares = (1 + 2 * (own - around).abs()) * (labels != IGNORE), logits.sigmoid()
        shared, either = ((weights * each).sum((1, 2)) + 20 for each in (shares * own, shares + own - shares * own))
        return 4 * functional.binary_cross_entropy_with_logits(logits, own, weights) + 1 - (shared / either).mean()
