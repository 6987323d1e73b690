"""Privacy objectives, per-phase losses, and transform selection for inverse super-resolution.

Throughout, logits are (N, C) float; targets are (N,) int, or (N, C) multi-hot for multi-label tasks. Equations are
those of Wu et al., TPAMI 2020 (arXiv 1906.05675), unless a docstring names another paper.
"""

import math
from collections.abc import Sequence
from typing import Any, NamedTuple, cast

import numpy as np
import torch
from torch import Tensor
from torch.nn import functional

from ..clips.sampling import TestClips
from ..learned import LowResolution, transformed
from ..training.fitting import recognition_accuracy, recognition_loss
from .parts import Draws, Parts
from .settings import Learning, Phase


class _Reversal(torch.autograd.Function):
    @staticmethod
    def forward(context: Any, inputs: Tensor, weight: float) -> Tensor:
        context.weight = weight
        return inputs.view_as(inputs)

    @staticmethod
    def backward(context: Any, *gradients: Tensor) -> tuple[Tensor, None]:
        return -context.weight * gradients[0], None


def reverse_gradient(inputs: Tensor, weight: float) -> Tensor:
    """Gradient reversal: the identity, with a negated and scaled gradient (Ganin and Lempitsky, ICML 2015)."""
    return _Reversal.apply(inputs, weight)


def loss_of_guessing(num_classes: int, *, multilabel: bool = False) -> float:
    """Return the loss of a uniform prediction, in nats."""
    return math.log(2 if multilabel else num_classes)


def negative_entropy(logits: Tensor, *, multilabel: bool = False) -> Tensor:
    """Return the negative entropy of each prediction, (N,), in nats; averaged over labels if multi-label.

    The minimum, -log C (-log 2), is reached for uniform predictions.
    """
    if multilabel:
        yes = torch.sigmoid(logits)
        entropies = -(yes * functional.logsigmoid(logits) + (1 - yes) * functional.logsigmoid(-logits))
        return -entropies.mean(1)
    logs = functional.log_softmax(logits, 1)
    return (logs.exp() * logs).sum(1)


def uniform_cross_entropy(logits: Tensor, *, multilabel: bool = False) -> Tensor:
    """Return the cross entropy of the uniform distribution and each prediction, (N,), in nats.

    The minimum, log C (log 2), is reached for uniform predictions. Unlike that of the entropy, its gradient does not
    vanish for confident predictions, which is why the published code uses it.
    """
    if multilabel:
        return -(functional.logsigmoid(logits) + functional.logsigmoid(-logits)).mean(1) / 2
    return -functional.log_softmax(logits, 1).mean(1)


def worst_of(values: Sequence[Tensor]) -> Tensor:
    """Return the maximum over M networks for each clip, (N,) each, averaged over the clips (model ensemble)."""
    return torch.stack(list(values)).amax(0).mean()


def contrastive_loss(first: Tensor, second: Tensor, temperature: float = 0.1) -> Tensor:
    """Return NT-Xent (Chen et al., ICML 2020) of embeddings (N, D) of two views of the same N clips, as in SPAct.

    Low if the views of a clip are similar, and different from those of other clips, so that clips can be distinguished.
    """
    found = functional.normalize(torch.cat([first, second]), dim=1)
    similarities = found @ found.T / temperature
    itself = torch.eye(len(found), dtype=torch.bool, device=found.device)
    others = torch.arange(len(found), device=found.device).roll(len(first))
    return functional.cross_entropy(similarities.masked_fill(itself, float("-inf")), others)


def retrieval_accuracy(first: Tensor, second: Tensor) -> float:
    """Return the fraction of clips whose second view resembles their first view more than that of any other clip."""
    similarities = functional.normalize(first, dim=1) @ functional.normalize(second, dim=1).T
    return float((similarities.argmax(1).cpu() == torch.arange(len(first))).float().mean())


class Data(NamedTuple):
    """Clips of both tasks, for training and for validation."""

    actions: Draws
    attributes: Draws
    action_validation: TestClips
    attribute_validation: TestClips
    # Whether attributes come from another dataset than actions. If so, losses without labels use the clips of the
    # actions, as published; otherwise the training clips of the attribute, since attackers may be tested on the others.
    apart: bool = False


def losses_of(phase: Phase, parts: Parts, data: Data, settings: Learning) -> tuple[Tensor, float, float]:
    """Return the loss of a phase on the next batches, its non-utility term, and the accuracy."""
    total = torch.zeros((), device=parts.device)
    privacy, accuracy = 0.0, 0.0
    shown: Tensor | None = None
    if phase.utility:
        batch = data.actions()
        shown = parts.hidden(batch)
        logits = parts.utility(shown)
        total, accuracy = recognition_loss(logits, batch.targets), recognition_accuracy(logits.detach(), batch.targets)
    if phase.term == "identity":
        batch = data.actions()
        term = functional.mse_loss(parts.hidden(batch), batch.frames)
        total, privacy = total + term, float(term.detach())
    elif phase.term in ("entropy", "uniform"):
        if shown is None or not data.apart:
            shown = parts.hidden(data.attributes())
        measure = negative_entropy if phase.term == "entropy" else uniform_cross_entropy
        multilabel = data.attribute_validation.task.multilabel
        term = worst_of([measure(budget(shown), multilabel=multilabel) for budget in parts.budgets])
        total, privacy = total + settings.gamma * term, float(term.detach())
    elif phase.term:
        term, of_budgets = _attack(phase, parts, data, settings)
        weighted = "degradation" in phase.learns and phase.term != "reversal"
        total, privacy = total + (settings.gamma if weighted else 1.0) * term, float(term.detach())
        if phase.term in ("attack", "reversal") and not phase.utility:
            accuracy = of_budgets
    return total, privacy, accuracy


def _attack(phase: Phase, parts: Parts, data: Data, settings: Learning) -> tuple[Tensor, float]:
    """Return the mean loss of all f_b, or minus that of the strongest one, and the accuracy of the weakest one."""
    batch = data.attributes()
    shown = parts.hidden(batch)
    if phase.term == "reversal":
        shown = reverse_gradient(shown, settings.gamma)
    if settings.of_method.needs_labels:
        answers = [budget(shown) for budget in parts.budgets]
        losses = [recognition_loss(answer, batch.targets) for answer in answers]
        accuracies = [recognition_accuracy(answer.detach(), batch.targets) for answer in answers]
    else:
        pairs = [budget.halves(shown) for budget in parts.budgets]
        losses = [contrastive_loss(*pair) for pair in pairs]
        accuracies = [retrieval_accuracy(*pair) for pair in pairs]
    if phase.term in ("attack", "reversal"):
        return torch.stack(losses).mean(), min(accuracies)
    strongest = min(losses, key=lambda loss: float(loss.detach()))  # ties go to the first (K-beam, Algorithm 1)
    if phase.term == "strongest" and settings.up_to_chance:
        strongest = strongest.clamp(max=loss_of_guessing(parts.num_classes, multilabel=batch.targets.ndim > 1))
    return -strongest, min(accuracies)


def _candidates(count: int, seeds: tuple[int, ...]) -> Tensor:
    """Return random transforms (count, 4), see `learned.transformed`."""
    rng = np.random.default_rng(seeds)
    drawn = np.concatenate(
        [rng.uniform(-1, 1, (count, 2)), rng.uniform(-0.15, 0.15, (count, 1)), rng.uniform(-0.1, 0.1, (count, 1))], 1
    )
    return torch.from_numpy(drawn.astype(np.float32))


@torch.no_grad()
def choose_transforms(parts: Parts, clips: Draws, seeds: tuple[int, ...]) -> None:
    """Set the transforms of f_d to those with the lowest confidence of f_T, always including the identity.

    This is the "maximum entropy" of the paper: the network learns most from what it cannot recognise yet.
    """
    degradation = cast(LowResolution, parts.degradation)
    wanted = len(degradation.transforms) - 1
    tried = _candidates(max(32, wanted), seeds).to(parts.device)
    frames = clips().frames
    uncertain = []
    for each in tried:
        moved = transformed(frames, each.expand(len(frames), 4), degradation.size)
        uncertain.append(-negative_entropy(parts.utility(degradation(moved))).mean())
    best = torch.stack(uncertain).argsort(descending=True)[:wanted]
    degradation.transforms.copy_(torch.cat([torch.zeros(1, 4, device=parts.device), tried[best]]))
