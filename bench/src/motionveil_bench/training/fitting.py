"""The training loop shared by all networks."""

import json
import math
import time
from collections.abc import Callable, Mapping
from contextlib import nullcontext
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any

import msgspec
import torch
from lightning_fabric import Fabric
from safetensors.torch import save
from torch import Tensor, nn
from torch.nn import functional

from motionveil import OptionError, WeightsError

from ..files import write_file
from ..records import hash_of
from .history import HISTORY, Saving, compare, is_finished, load_trained, read_state, remove_state, write_state
from .loading import Batches, Predictor, TrainingSet, ViewSet, plan, sum_over_devices, training_loader
from .settings import Training, make_fabric, random_numbers

BEST = "best.safetensors"


@dataclass(frozen=True)
class Epoch:
    """One epoch, counted from 0.

    The training loss is the mean during the epoch; validation loss and accuracy are measured after it. With several
    labels, accuracy is that of the binary decision for each class.
    """

    epoch: int
    train_loss: float
    validation_loss: float
    validation_accuracy: float
    seconds: float


@dataclass(frozen=True)
class TrainingProgress:
    """The state of a training: optimiser steps done and in total for this epoch, mean training loss so far, lowest
    validation loss (infinite before the first), and seconds until the last epoch (infinite if unknown; patience may end
    it earlier).
    """

    epoch: int
    epochs: int
    step: int
    steps: int
    train_loss: float
    validation_loss: float
    seconds_left: float


@dataclass(frozen=True)
class Fitted:
    """A finished training: the file with the best weights, and all epochs."""

    weights: Path
    history: tuple[Epoch, ...]

    @property
    def best(self) -> Epoch:
        """The epoch whose weights were kept: the first with the lowest validation loss."""
        return min(self.history, key=lambda epoch: epoch.validation_loss)


def recognition_loss(logits: Tensor, targets: Tensor, smoothing: float = 0.0) -> Tensor:
    """Return the mean cross entropy over clips; for several labels, the binary one over clips and labels.

    logits: (N, C). targets: (N,) int, or (N, C) 0 and 1 for several labels.
    """
    if targets.ndim == 1:
        return functional.cross_entropy(logits, targets, label_smoothing=smoothing)
    return functional.binary_cross_entropy_with_logits(logits, targets.float() * (1 - smoothing) + smoothing / 2)


def recognition_accuracy(logits: Tensor, targets: Tensor) -> float:
    """Return the fraction of correct clips; for several labels, of correct binary decisions."""
    right = logits.argmax(1) == targets if targets.ndim == 1 else (logits > 0) == (targets > 0.5)
    return float(right.float().mean())


def fit(
    network: nn.Module,
    train: TrainingSet,
    validation: ViewSet,
    settings: Training,
    folder: Path,
    *,
    seed: int,
    multilabel: bool = False,
    fabric: Fabric | None = None,
    on_progress: Callable[[TrainingProgress], None] | None = None,
) -> Fitted:
    """Train a network until the validation loss stops falling. It ends with the best weights, in evaluation mode.

    Minimises the cross entropy, or with `multilabel` the binary cross entropy, with AdamW. The seed determines the
    order of clips and dropout in each epoch, independently of the caller's random state. An interrupted training
    resumes after the last saved epoch and ends with the same weights (bit-identical on a CPU). The folder then contains
    best.safetensors, history.json and files for TensorBoard. A finished training is not repeated.

    Args:
        on_progress: Called before each step and after each epoch.
        fabric: For several devices, from `make_fabric`, launched.

    Raises:
        OptionError: If settings and devices do not match, the folder contains another training, or the loss is not a
            number.
        WeightsError: If files in the folder are damaged.
    """
    fabric = fabric or make_fabric(settings.precision)
    if fabric.strategy.precision.precision != settings.precision:
        raise OptionError(
            f"precision is {settings.precision}, but {fabric.device.type} was set up for "
            f"{fabric.strategy.precision.precision}; give the same to both (16-mixed needs a GPU)"
        )
    if settings.accumulate % fabric.world_size:
        raise OptionError(
            f"{fabric.world_size} devices work on as many batches at once: set accumulate, the batches behind one "
            f"step, to a multiple of that instead of {settings.accumulate}"
        )
    shapes = {name: [str(value.dtype), *value.shape] for name, value in network.state_dict().items()}
    setup = {
        **settings.as_record(),
        "seed": seed,
        "multilabel": multilabel,
        "network": hash_of(shapes),
        "train_clips": len(train),
        "validation_clips": len(validation),
    }
    if is_finished(folder):
        history = _read_finished(folder, setup)
    else:
        run = _Run(network, train, validation, settings, folder, seed, fabric, setup)
        history = run.run_epochs(on_progress or (lambda progress: None))
    load_trained(network, folder / BEST)
    return Fitted(folder / BEST, tuple(history))


def _read_finished(folder: Path, setup: Mapping[str, Any]) -> list[Epoch]:
    path = folder / HISTORY
    try:
        record = json.loads(path.read_text("utf-8"))
        before, history = record["training"], msgspec.convert(record["epochs"], list[Epoch])
    except (OSError, ValueError, TypeError, KeyError) as error:
        raise WeightsError(f"{path} is damaged; remove {folder} and train again") from error
    compare(folder, setup, before)
    return history


class _Run:
    """The state of a training run."""

    def __init__(
        self,
        network: nn.Module,
        train: TrainingSet,
        validation: ViewSet,
        settings: Training,
        folder: Path,
        seed: int,
        fabric: Fabric,
        setup: Mapping[str, Any],
    ) -> None:
        self.network, self.settings, self.folder, self.setup = network, settings, folder, setup
        self.seed, self.fabric, self.num_clips = seed, fabric, len(train)
        learned = [parameter for parameter in network.parameters() if parameter.requires_grad]
        optimizer = torch.optim.AdamW(learned, lr=settings.learning_rate, weight_decay=settings.weight_decay)
        self.module, self.optimizer = fabric.setup(network, optimizer)
        self.batches: Batches = []
        self.loader = training_loader(train, self.batches, settings.workers, fabric.device)
        self.predictor = Predictor(validation, settings.batch_size, settings.workers, fabric)
        self.history: list[Epoch] = []
        self.best: dict[str, Tensor] = {}

    def run_epochs(self, on_progress: Callable[[TrainingProgress], None]) -> list[Epoch]:
        """Train to completion, resuming an interrupted run."""
        from torch.utils.tensorboard import SummaryWriter  # takes a second

        self._restore()
        start, first, saving = time.monotonic(), len(self.history), Saving()
        lowest, lowest_at = math.inf, first
        for each in self.history:
            if each.validation_loss < lowest:
                lowest, lowest_at = each.validation_loss, each.epoch

        def report_progress(epoch: int, step: int, steps: int, train_loss: float) -> None:
            done = epoch - first + step / steps
            left = (time.monotonic() - start) / done * (self.settings.epochs - first - done) if done else math.inf
            on_progress(TrainingProgress(epoch, self.settings.epochs, step, steps, train_loss, lowest, left))

        # None on all devices but the first.
        curves = (
            SummaryWriter(str(self.folder / "tensorboard"), purge_step=first)
            if self.fabric.is_global_zero
            else nullcontext()
        )
        with curves as self.curves:
            for number in range(first, self.settings.epochs):
                if number - lowest_at > self.settings.patience:
                    break
                begin = time.monotonic()
                train_loss, steps = self._train_epoch(number, report_progress)
                logits, targets = self._validate()
                validation_loss = self._finite(float(recognition_loss(logits, targets)), number)
                accuracy = recognition_accuracy(logits, targets)
                if validation_loss < lowest:
                    lowest, lowest_at, state = validation_loss, number, self.network.state_dict()
                    self.best = {name: value.detach().cpu().clone().contiguous() for name, value in state.items()}
                self.history.append(Epoch(number, train_loss, validation_loss, accuracy, time.monotonic() - begin))
                if self.curves:
                    _add_epoch(self.curves, self.history[-1], logits, targets)
                if self.fabric.is_global_zero:
                    saving(lambda: write_state(self.folder, self.setup, self._state()))
                report_progress(number, steps, steps, train_loss)
        if self.fabric.is_global_zero:
            write_file(self.folder / BEST, save(self.best))
            record = {"training": self.setup, "epochs": [asdict(epoch) for epoch in self.history]}
            write_file(self.folder / HISTORY, (json.dumps(record, indent=1) + "\n").encode())
            remove_state(self.folder)
        self.fabric.barrier()
        return self.history

    def _train_epoch(self, epoch: int, report_progress: Callable[[int, int, int, float], None]) -> tuple[float, int]:
        """Train for one epoch. Returns the mean loss over its clips, and the number of steps."""
        settings, fabric = self.settings, self.fabric
        rank, world = fabric.global_rank, fabric.world_size
        steps = plan(self.num_clips, settings.batch_size, settings.accumulate, world, self.seed, epoch)
        shares = [step[rank::world] for step in steps]
        self.batches[:] = [[(epoch, index) for index in batch] for share in shares for batch in share]
        _set_training(self.network)
        sum_of_losses, clips = 0.0, 0
        with random_numbers(self.seed, epoch, rank, device=fabric.device):
            loaded = iter(self.loader)
            for number, (step, share) in enumerate(zip(steps, shares, strict=True)):
                report_progress(epoch, number, len(steps), sum_of_losses / max(1, clips))
                in_step = sum(map(len, step))
                step_loss = torch.zeros((), device=fabric.device)
                for place, batch in enumerate(share, 1):
                    inputs, targets = fabric.to_device(next(loaded))
                    if self.curves and not (epoch or number) and place == 1 and inputs.ndim > 2:  # no features
                        self.curves.add_image("clips", clips_picture(inputs), epoch)
                    with fabric.no_backward_sync(self.module, enabled=place < len(share)):
                        loss = recognition_loss(self.module(inputs), targets, settings.label_smoothing)
                        loss = loss * (len(batch) / in_step)
                        fabric.backward(loss * world)  # gradients are averaged over devices
                    step_loss += loss.detach()
                mean = self._finite(float(sum_over_devices(fabric, step_loss)), epoch)
                for group in self.optimizer.param_groups:
                    group["lr"] = settings.learning_rate_at(epoch + (number + 0.5) / len(steps))
                if settings.clip_gradients:
                    fabric.clip_gradients(
                        self.module, self.optimizer, max_norm=settings.clip_gradients, error_if_nonfinite=False
                    )
                self.optimizer.step()
                self.optimizer.zero_grad()
                sum_of_losses, clips = sum_of_losses + mean * in_step, clips + in_step
        return sum_of_losses / clips, len(steps)

    def _validate(self) -> tuple[Tensor, Tensor]:
        """Return the logits of the validation clips, and their targets."""
        if self.fabric.world_size > 1:  # with the batch norm statistics of the first device, as in the file
            for buffer in self.network.buffers():
                torch.distributed.broadcast(buffer, 0)
        logits, targets = self.predictor(self.network)
        return torch.from_numpy(logits), torch.from_numpy(targets)

    def _finite(self, loss: float, epoch: int) -> float:
        if not math.isfinite(loss):
            raise OptionError(
                f"the loss is no longer a number in epoch {epoch + 1}: lower learning_rate, which is "
                f"{self.settings.learning_rate:g}, set clip_gradients, or use precision 32-true"
            )
        return loss

    def _state(self) -> dict[str, Any]:
        return {
            "history": [asdict(epoch) for epoch in self.history],
            "network": self.network.state_dict(),
            "best": self.best,
            "optimizer": self.optimizer.state_dict(),
            "precision": self.fabric.strategy.precision.state_dict(),
        }

    def _restore(self) -> None:
        state = read_state(self.folder, self.setup, {"history": list[Epoch]})
        if state is not None:
            self.history, self.best = state["history"], state["best"]
            self.network.load_state_dict(state["network"])
            self.optimizer.load_state_dict(state["optimizer"])
            self.fabric.strategy.precision.load_state_dict(state["precision"])


def _set_training(network: nn.Module) -> None:
    """Set training mode, except for layers with frozen weights, whose batch norm keeps its statistics."""
    network.train()
    for module in network.modules():
        own = list(module.parameters(recurse=False))
        if own and not any(parameter.requires_grad for parameter in own):
            module.training = False


def _add_epoch(curves: Any, epoch: Epoch, logits: Tensor, targets: Tensor) -> None:
    """Add losses and accuracies of the validation clips; for a single label also the confusion matrix."""
    for name in ("train_loss", "validation_loss", "validation_accuracy"):
        curves.add_scalar(name, getattr(epoch, name), epoch.epoch)
    if targets.ndim == 1:
        count = logits.shape[1]
        best = logits.topk(min(5, count), dim=1).indices
        curves.add_scalar("validation_top5", float((best == targets[:, None]).any(1).float().mean()), epoch.epoch)
        # The fraction of each class (row) that was assigned to each class (column), in cells of 8 pixels.
        matrix = torch.zeros(count, count)
        matrix.index_put_((targets, logits.argmax(1)), torch.ones(len(targets)), accumulate=True)
        shares = matrix / matrix.sum(1, keepdim=True).clamp(min=1)
        curves.add_image("validation_confusion", torch.kron(shares, torch.ones(8, 8))[None], epoch.epoch)
    curves.flush()


def clips_picture(inputs: Tensor) -> Tensor:
    """Return (3, H, W) in [0, 1]: up to six frames of four clips of a batch, each clip in the full range of brightness.

    inputs: as the network receives them, (N, C, T, H, W), or frames (N, C, H, W).
    """
    clips = inputs[:4, :3].detach().float().cpu()
    clips = clips if clips.ndim == 5 else clips[:, :, None]
    clips = clips[:, :, :: max(1, clips.shape[2] // 6)][:, :, :6]
    lowest, highest = (edge(clips, (1, 2, 3, 4), keepdim=True) for edge in (torch.amin, torch.amax))
    shown = (clips - lowest) / (highest - lowest).clamp(min=1e-6)
    return shown.permute(1, 0, 3, 2, 4).flatten(3, 4).flatten(1, 2)
