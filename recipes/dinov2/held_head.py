"""The fourth head on frozen DINOv2: the outlines of things that people hold."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path

import onnx
import torch
from torch import Tensor
from torch.nn import functional

from motionveil.networks.dinov2 import OWNERS_TOKENS

from ..encoder.data import IGNORE
from ..encoder.graph import GraphWriter
from .head import model_of
from .held import THING
from .outliner import Outliner

_BACKGROUND = 0.3  # its weight: it has things without labels, and showing it exposes nobody


class HeldHead(Outliner):
    """Maps normalised tokens (N, 384 * blocks, h, w) to logits (N, 1, 4h, 4w)."""

    def forward(self, tokens: Tensor) -> Tensor:
        return self.features(tokens)[2]

    def start_from(self, path: Path) -> None:
        """Take the weights of a head that reads `OWNERS_TOKENS`, except for its output and its earlier tokens."""
        (other := Outliner(len(OWNERS_TOKENS))).start_from(path)
        weights = other.state_dict()
        self.load_state_dict(weights | {"reduce.weight": weights["reduce.weight"][:, -self.reduce.in_channels :]})
        self.person.reset_parameters()

    def graph(self, names: Sequence[str]) -> onnx.ModelProto:
        """See `Head.graph`."""
        *_, things = self.written(writer := GraphWriter(), names)
        return model_of(writer, "dinov2_held", names, {"things": things})

    def loss(self, tokens: Tensor, labels: Tensor, angles: Tensor) -> Tensor:
        """The loss for labels (N, 4h, 4w), see `held_views`."""
        weights = torch.where(labels == 0, _BACKGROUND, (labels != IGNORE).float())
        return 5 * functional.binary_cross_entropy_with_logits(self(tokens)[:, 0], (labels == THING).float(), weights)
