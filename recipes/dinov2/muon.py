"""Muon (Jordan et al., 2024). That of PyTorch takes no convolutions, and needs bfloat16, which many CPUs lack."""

from collections.abc import Iterable
from typing import Any

import torch
from torch import Tensor

_MOMENTUM, _QUINTIC = 0.92, (3.4445, -4.775, 2.0315)


class Muon(torch.optim.Optimizer):
    """Momentum with orthogonal updates, which are scaled to the size of those of AdamW (Liu et al., 2025)."""

    def __init__(self, parameters: Iterable[Tensor], weight_decay: float) -> None:
        super().__init__(parameters, {"lr": 0.0, "momentum": _MOMENTUM, "weight_decay": weight_decay})

    @torch.no_grad()
    def step(self, closure: Any = None) -> Any:
        (group,) = self.param_groups
        for each in (each for each in group["params"] if each.grad is not None):
            mean = self.state[each].setdefault("mean", torch.zeros_like(each)).lerp_(each.grad, 1 - group["momentum"])
            update = _orthogonal(each.grad.lerp(mean, group["momentum"]).reshape(len(each), -1))
            each *= 1 - group["lr"] * group["weight_decay"] * (each.ndim > 1)
            each -= group["lr"] * 0.2 * max(update.shape) ** 0.5 * update.reshape(each.shape)


def _orthogonal(matrix: Tensor) -> Tensor:
    """A matrix with all singular values near 1, by Newton-Schulz iteration."""
    if len(matrix) > matrix.shape[1]:
        return _orthogonal(matrix.T).T
    matrix = matrix / (matrix.norm() + 1e-9)
    for _ in range(5):
        square = matrix @ matrix.T
        matrix = _QUINTIC[0] * matrix + (_QUINTIC[1] * square + _QUINTIC[2] * square @ square) @ matrix
    return matrix
