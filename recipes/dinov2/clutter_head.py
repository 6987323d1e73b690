"""The third head on frozen DINOv2: a second opinion on people, trained on exact outlines and among things."""

from collections.abc import Sequence

import onnx
import torch
from torch import Tensor, nn
from torch.nn import functional

from ..encoder.data import ATTRIBUTES
from ..encoder.graph import GraphWriter
from .head import loss_of, model_of
from .outliner import WIDTH, Outliner, shuffled
from .views import CELLS


class ClutterHead(Outliner):
    """Has the inputs and outputs of `Head`."""

    def __init__(self, blocks: int) -> None:
        super().__init__(blocks)
        self.meaning = nn.Conv2d(WIDTH, WIDTH, 1)
        self.parts, self.up = nn.Conv2d(WIDTH, len(ATTRIBUTES) * CELLS**2, 1), nn.Conv2d(WIDTH, 2, 1)

    def forward(self, tokens: Tensor) -> tuple[Tensor, Tensor]:
        coarse, _, person = self.features(tokens)
        x = functional.relu(self.meaning(coarse))
        return torch.cat([person, functional.pixel_shuffle(self.parts(x), CELLS)], 1), self.up(x)

    def graph(self, names: Sequence[str]) -> onnx.ModelProto:
        """See `Head.graph`."""
        coarse, _, person = self.written(writer := GraphWriter(), names)
        x = writer.node("Relu", [writer.convolution(coarse, self.meaning)])
        cells = writer.node("Concat", [person, shuffled(writer, x, self.parts, CELLS)], axis=1)
        return model_of(writer, "dinov2_clutter", names, {"cells": cells, "up": writer.convolution(x, self.up)})

    def loss(self, tokens: Tensor, labels: Tensor, angles: Tensor) -> Tensor:
        """See `loss_of`."""
        cells, up = self(tokens)
        return loss_of(cells, up, labels, angles)
