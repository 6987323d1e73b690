"""Training settings, devices and seeding."""

import math
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import asdict, dataclass
from typing import Annotated, Any, Literal

import numpy as np
import torch
from lightning_fabric import Fabric
from msgspec import Meta

from motionveil import OptionError

from ..settings import Count, CountOrNone, NotNegative, Positive, TypedSettings


@contextmanager
def random_numbers(*seeds: int, device: torch.device | None = None) -> Iterator[None]:
    """Seed torch's generators within the block, on the CPU and a GPU if given, and restore them afterwards.

    Used for dropout, and for the random weights of a new network.
    """
    seed = int(np.random.SeedSequence(seeds).generate_state(1, np.uint64)[0] >> np.uint64(1))
    on_gpu = device is not None and device.type == "cuda"
    with torch.random.fork_rng(devices=[device] if on_gpu else []):
        torch.default_generator.manual_seed(seed)
        if on_gpu:
            with torch.cuda.device(device):
                torch.cuda.manual_seed(seed)
        yield


Schedule = Literal["constant", "cosine"]
Precision = Literal["32-true", "bf16-mixed", "16-mixed"]


@dataclass(frozen=True)
class Training(TypedSettings):
    """Training settings. Defaults follow Ilic et al. (CVPR 2024, Sec. 4.2) where the paper gives them.

    Attributes:
        epochs: Maximum number of epochs.
        patience: Stop early after this many epochs without a lower validation loss.
        learning_rate: Passed to AdamW, along with `weight_decay`.
        batch_size: Inputs per batch on each device.
        accumulate: Batches per optimiser step, over all devices, so that results do not depend on their number.
        warmup_epochs: Epochs in which the learning rate rises from zero.
        schedule: The learning rate afterwards: 'constant', or 'cosine', which falls to zero.
        label_smoothing: In [0, 1).
        clip_gradients: Maximum norm of the gradient; 0 for no limit.
        precision: '32-true', 'bf16-mixed' or '16-mixed'.
        train: Which weights: 'all'; 'head', with a frozen pretrained trunk, see `models.freeze_trunk`; or 'probe', a
            linear layer on the features of the trunk, see `clips.features`.
        workers: Loader processes; results do not depend on them.

    Raises:
        OptionError: For invalid values.
    """

    epochs: Count = 300
    patience: Count = 100
    learning_rate: Positive = 3e-4
    weight_decay: NotNegative = 0.01
    batch_size: Annotated[int, Meta(ge=1, le=65_536)] = 16
    accumulate: Count = 1
    warmup_epochs: CountOrNone = 0
    schedule: Schedule = "constant"
    label_smoothing: Annotated[float, Meta(ge=0, lt=1)] = 0.0
    clip_gradients: NotNegative = 0.0
    precision: Precision = "32-true"
    train: Literal["all", "head", "probe"] = "all"
    workers: Annotated[int, Meta(ge=0, le=256)] = 0

    def as_record(self) -> dict[str, Any]:
        """Return the settings that results depend on, for JSON and for hashes."""
        record = {name: value for name, value in asdict(self).items() if name != "workers"}
        if self.train == "all":
            del record["train"]  # absent from older runs
        return record

    def learning_rate_at(self, epoch: float) -> float:
        """Return the learning rate after this many epochs, which may be a fraction."""
        if epoch < self.warmup_epochs:
            return self.learning_rate * epoch / self.warmup_epochs
        if self.schedule == "constant":
            return self.learning_rate
        done = (epoch - self.warmup_epochs) / max(1, self.epochs - self.warmup_epochs)
        return self.learning_rate * (1 + math.cos(math.pi * min(done, 1))) / 2


def make_fabric(
    precision: Precision = "32-true", *, accelerator: str = "auto", devices: int | list[int] = 1, strategy: str = "auto"
) -> Fabric:
    """Return a Fabric for the training devices. Default: one GPU if there is one. Raises OptionError if unavailable.

    For several devices, call `launch()` on it first, see Lightning Fabric.
    """
    try:
        return Fabric(accelerator=accelerator, devices=devices, strategy=strategy, precision=precision)
    except (RuntimeError, ValueError, TypeError) as error:
        raise OptionError(f"no training on {devices} of {accelerator!r} with {precision}: {error}") from error
