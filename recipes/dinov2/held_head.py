"""The fourth head on frozen DINOv2: the outlines of things that people hold."""

import torch
from torch import Tensor
from torch.nn import functional

from ..encoder.data import IGNORE
from .contours_head import UNet
from .held import THING

_WEIGHTS = 0.4, 1.0, 1.5  # the background has things without labels, and showing it exposes nobody


class HeldHead(UNet):
    """Its guide has colours. Its logits are those of the background, of people and of things."""

    def __init__(self, blocks: int) -> None:
        super().__init__(blocks, "dinov2_held", 3, len(_WEIGHTS))

    def loss(self, tokens: Tensor, cells: Tensor, angles: Tensor) -> Tensor:
        """The loss for labels (N, 8h, 8w, 4), see `held_views`. The term for the IoU lets thin things count."""
        labels, logits = cells[..., 3], self(tokens, cells[..., :3].permute(0, 3, 1, 2) / 255).contiguous()
        own, is_known = (labels == THING).long(), labels != IGNORE
        classes, logs = ((labels > 0) + own).masked_fill(~is_known, IGNORE), logits.log_softmax(1)
        shares = logs[:, 2].exp() * is_known
        shared, either = (each.sum((1, 2)) + 30 for each in (shares * own, shares + own - shares * own))
        entropy = functional.nll_loss(logs, classes, torch.tensor(_WEIGHTS), ignore_index=IGNORE)
        return 3 * entropy + (own.any(2).any(1) * (1 - shared / either)).mean()
