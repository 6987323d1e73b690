"""The networks of a training run (f_d, f_T and the f_b), their optimisers, and batching."""

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from typing import Any, NamedTuple

import torch
from torch import Tensor, nn

from ..clips.sampling import TestClips, TrainingClips
from ..learned import Degradation
from ..models import build_network, get_network
from ..training.loading import plan
from ..training.settings import random_numbers
from .settings import Learning, Part

EMBEDDING = 128  # embedding dimension of a contrastive f_b (SPAct)


class Batch(NamedTuple):
    """Clips with their targets."""

    frames: Tensor  # (N, 3, T, H, W) float32 in [0, 1]
    previous: Tensor | None  # the previous video frames, if f_d needs them
    targets: Tensor

    @classmethod
    def of(cls, items: list[tuple[Tensor, Tensor]], device: torch.device) -> Batch:
        """Return a batch of (clip, target)."""
        frames, targets = (torch.stack(list(each)).to(device) for each in zip(*items, strict=True))
        return cls(frames[:, :3], frames[:, 3:] if frames.shape[1] == 6 else None, targets)


class Draws:
    """An endless stream of training batches, determined by the seed and the `num_drawn` counter."""

    def __init__(self, clips: TrainingClips, batch_size: int, seed: int, device: torch.device) -> None:
        self.num_drawn = 0
        self._clips, self._batch_size, self._seed, self._device = clips, min(batch_size, len(clips)), seed, device
        self._epoch, self._order = 0, self._plan(0)

    def _plan(self, epoch: int) -> list[list[int]]:
        return [batch for step in plan(len(self._clips), self._batch_size, 1, 1, self._seed, epoch) for batch in step]

    def __call__(self) -> Batch:
        epoch, number = divmod(self.num_drawn, len(self._order))  # all epochs are the same length
        if epoch != self._epoch:
            self._epoch, self._order = epoch, self._plan(epoch)
        self._clips.set_epoch(epoch)
        self.num_drawn += 1
        return Batch.of([self._clips[index] for index in self._order[number]], self._device)


def evaluation_batches(clips: TestClips, batch_size: int, device: torch.device) -> Iterator[Batch]:
    """Return all clips, each with its single view, in order."""
    for start in range(0, len(clips), batch_size):
        items = [clips[index] for index in range(start, min(start + batch_size, len(clips)))]
        yield Batch.of([(views[0], target) for views, target in items], device)


class Recogniser(nn.Module):
    """A network downstream of f_d: images (N, 3, T, H, W) in [0, 1] to logits (N, C).

    Since f_d outputs whole frames, this crops them to `size` pixels (random crop in training, centre crop otherwise)
    and normalises them. Frame networks average their logits over the T frames.
    """

    mean: Tensor
    deviation: Tensor

    def __init__(self, name: str, num_classes: int, size: int, checkpoint: str | None = None) -> None:
        super().__init__()
        entry = get_network(name)
        self.size, self.by_frame = size, entry.level == "frame"
        self.network = build_network(name, num_classes, checkpoint=checkpoint)
        # Not persistent: only the network is saved.
        self.register_buffer("mean", torch.tensor(entry.mean).view(3, 1, 1, 1), persistent=False)
        self.register_buffer("deviation", torch.tensor(entry.deviation).view(3, 1, 1, 1), persistent=False)

    def forward(self, frames: Tensor) -> Tensor:
        spare = [length - self.size for length in frames.shape[-2:]]
        # From torch's generator on the CPU, for reproducibility.
        top, left = (int(torch.randint(each + 1, ())) if self.training else each // 2 for each in spare)
        clips = (frames[..., top : top + self.size, left : left + self.size] - self.mean) / self.deviation
        if not self.by_frame:
            return self.network(clips)
        return self.network(clips.transpose(1, 2).flatten(0, 1)).unflatten(0, (len(frames), -1)).mean(1)

    def halves(self, frames: Tensor) -> tuple[Tensor, Tensor]:
        """Embed both halves of each clip. In training, each gets its own crop, and the second may be flipped."""
        half = max(1, frames.shape[2] // 2)
        later = frames[:, :, -half:]
        if self.training and torch.rand(()) < 0.5:
            later = later.flip(-1)
        return self(frames[:, :, :half]), self(later)


class Parts:
    """The networks in adversarial training.

    Args:
        num_classes: Number of classes of the attribute; 0 if f_b is contrastive.
        size: Size of the crop for f_b.
        weights: Files of pretrained weights by network. f_b start from these, or from an initialisation that depends on
            the seed and the number of restarts alone.
    """

    def __init__(
        self,
        degradation: Degradation,
        utility: Recogniser,
        settings: Learning,
        num_classes: int,
        seed: int,
        device: torch.device,
        size: int,
        weights: Mapping[str, str] | None = None,
    ) -> None:
        # All networks are in evaluation mode, except within `training`.
        self.degradation, self.utility, self.device = degradation.to(device).eval(), utility.to(device).eval(), device
        self.num_classes = num_classes or EMBEDDING
        self._settings, self._seed, self._size, self._weights = settings, seed, size, weights or {}
        self._generation = -1
        self.budgets: list[Recogniser] = []
        self._optimisers: dict[str, torch.optim.Optimizer] = {}
        if learned := list(self.degradation.parameters()):
            self._optimisers["degradation"] = torch.optim.Adam(learned, lr=settings.degradation_learning_rate)
        self._optimisers["utility"] = torch.optim.Adam(self.utility.parameters(), lr=settings.utility_learning_rate)
        self.restart()

    def restart(self) -> None:
        """Reinitialise all f_b, each with its own weights."""
        self._generation += 1
        self.budgets = []
        for number in range(self._settings.num_budgets if self._settings.privacy_term else 0):
            name = self._settings.budget_name(number)
            with random_numbers(self._seed, self._generation, number):
                budget = Recogniser(name, self.num_classes, self._size, self._weights.get(name)).to(self.device).eval()
            self.budgets.append(budget)
            rate = self._settings.budget_learning_rate
            self._optimisers[f"budget{number}"] = torch.optim.Adam(budget.parameters(), lr=rate)

    def hidden(self, batch: Batch) -> Tensor:
        """Return the output of f_d for a batch."""
        return self.degradation(batch.frames, batch.previous)

    @contextmanager
    def training(self, learns: frozenset[Part]) -> Iterator[None]:
        """Within the block, these parts are trained; the others are frozen, in evaluation mode."""
        for module, part in self._modules():
            # f_d stays in training mode, in which extreme low resolution varies its output.
            module.train(part in learns or part == "degradation")
            module.requires_grad_(part in learns)
        try:
            yield
        finally:
            for module, _ in self._modules():
                module.requires_grad_(True)
                module.eval()

    def _modules(self) -> list[tuple[nn.Module, Part]]:
        budgets: list[tuple[nn.Module, Part]] = [(budget, "budget") for budget in self.budgets]
        return [(self.degradation, "degradation"), (self.utility, "utility"), *budgets]

    def step(self, learns: frozenset[Part]) -> None:
        """Update the weights of these parts, and reset all gradients."""
        for name, optimiser in self._optimisers.items():
            if name.startswith(tuple(learns)):
                optimiser.step()
            optimiser.zero_grad()

    def state(self) -> dict[str, Any]:
        """Return the full state for a checkpoint."""
        return {
            "generation": self._generation,
            "degradation": self.degradation.state_dict(),
            "utility": self.utility.state_dict(),
            "budgets": [budget.state_dict() for budget in self.budgets],
            "optimisers": {name: optimiser.state_dict() for name, optimiser in self._optimisers.items()},
        }

    def load(self, state: dict[str, Any]) -> None:
        """Restore a state from `state`."""
        self._generation = state["generation"]
        self.degradation.load_state_dict(state["degradation"])
        self.utility.load_state_dict(state["utility"])
        for budget, saved in zip(self.budgets, state["budgets"], strict=True):
            budget.load_state_dict(saved)
        for name, saved in state["optimisers"].items():
            self._optimisers[name].load_state_dict(saved)
