"""The second head on frozen DINOv2: exact outlines of large people, and who is who.

Cells of one person get embeddings that are close to each other (Fathi et al., 2017, Eq. 1).
"""

from collections.abc import Sequence

import numpy as np
import onnx
import torch
from torch import Tensor, nn
from torch.nn import functional

from ..encoder.data import IGNORE
from ..encoder.graph import GraphWriter
from .head import model_of
from .outliner import FINE_WIDTH, Outliner
from .owners import ANYBODY

_EMBEDDING, _ANCHORS = 16, 48
_STEEPNESS = 4.0  # the logit that two cells have one owner is this times 1 minus their squared distance


class OwnersHead(Outliner):
    """Maps normalised tokens (N, 384 * blocks, h, w) to logits (N, 1, 4h, 4w) and embeddings (N, 16, 2h, 2w)."""

    def __init__(self, blocks: int) -> None:
        super().__init__(blocks)
        self.embedding = nn.Conv2d(FINE_WIDTH, _EMBEDDING, 1)

    def forward(self, tokens: Tensor) -> tuple[Tensor, Tensor]:
        _, fine, person = self.features(tokens)
        return person, self.embedding(fine) / _STEEPNESS

    def graph(self, names: Sequence[str]) -> onnx.ModelProto:
        """See `Head.graph`."""
        _, fine, person = self.written(writer := GraphWriter(), names)
        steepness = writer.constant(np.array(_STEEPNESS, np.float32))
        embeddings = writer.node("Div", [writer.convolution(fine, self.embedding), steepness])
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
