"""Batching, data loading and prediction."""

import math
from typing import Any, Protocol

import numpy as np
import numpy.typing as npt
import torch
from lightning_fabric import Fabric
from torch import Tensor, nn
from torch.utils.data import DataLoader

from motionveil import OptionError

from ..arrays import Float32Array
from .settings import make_fabric

Target = int | Tensor  # a class index, or a multi-hot float vector
Batches = list[list[tuple[int, int]]]  # the batches of one device in one epoch, with each clip as (epoch, index)


class ViewSet(Protocol):
    """Clips for evaluation: `[i]` gives all views of a clip, (V, …) float32, with any V, and its target."""

    def __len__(self) -> int: ...
    def __getitem__(self, index: int, /) -> tuple[Tensor, Target]: ...


class TrainingSet(ViewSet, Protocol):
    """Training clips: `[i]` gives an input (float32) and its target.

    Augmentation depends only on a seed, the epoch set by `set_epoch`, and i.
    """

    def set_epoch(self, epoch: int, /) -> None: ...


def plan(num_clips: int, batch_size: int, accumulate: int, num_devices: int, *seeds: int) -> list[list[list[int]]]:
    """Return the steps of one epoch, each of several batches of clip indices: each clip once, in an order determined by
    the seeds.

    Batches are as equal in size as possible, and none consists of a single clip (whose variance batch norm cannot
    compute), unless `batch_size` is 1 or there is only one clip; for that, a batch of two may become one of three. The
    number of batches per step is a multiple of the devices.

    Raises:
        OptionError: If there are fewer clips than the devices need.
    """
    smallest = min(2, batch_size)
    if num_clips < (smallest * num_devices if num_devices > 1 else 1):
        raise OptionError(f"there are {num_clips} clips to learn from for {num_devices} devices; use fewer devices")
    order = np.random.default_rng(seeds).permutation(num_clips)
    num_steps = math.ceil(num_clips / (batch_size * accumulate))
    # Each device needs a batch in each step.
    num_steps = max(1, min(num_steps, num_clips // (smallest * num_devices)))
    steps = []
    for step in np.array_split(order, num_steps):
        wanted = math.ceil(len(step) / (batch_size * num_devices))
        possible = max(1, len(step) // (smallest * num_devices))
        batches = np.array_split(step, num_devices * min(wanted, possible))
        steps.append([batch.tolist() for batch in batches])
    return steps


class _ByEpoch:
    """Accepts (epoch, index), so that loader processes that outlive an epoch know the current one."""

    def __init__(self, dataset: TrainingSet) -> None:
        self._dataset = dataset

    def __getitem__(self, key: tuple[int, int]) -> tuple[Tensor, Target]:
        epoch, index = key
        self._dataset.set_epoch(epoch)
        return self._dataset[index]


def training_loader(dataset: TrainingSet, batches: Batches, workers: int, device: torch.device) -> DataLoader[Any]:
    """Return a loader of inputs (N, …) and targets that re-reads `batches` at the start of each epoch."""
    return _loader(_ByEpoch(dataset), workers, device, batch_sampler=batches)


def _loader(dataset: Any, workers: int, device: torch.device, **order: Any) -> DataLoader[Any]:
    return DataLoader(
        dataset,
        num_workers=workers,
        # Forking a process whose libraries run threads may crash, so loader processes are spawned.
        multiprocessing_context="spawn" if workers else None,
        persistent_workers=workers > 0,
        pin_memory=device.type == "cuda",
        # Use a separate generator, so that loader workers do not advance dropout's RNG.
        generator=torch.Generator().manual_seed(0),
        **order,
    )


def predict(
    network: nn.Module, dataset: ViewSet, *, batch_size: int = 16, workers: int = 0, fabric: Fabric | None = None
) -> Float32Array:
    """Return logits (N, num_classes), averaged over the views of each clip.

    The network processes `batch_size` views at once; it is moved to the device and left in evaluation mode. Several
    devices share the clips, and each receives all logits.

    Raises:
        OptionError: If there are fewer clips than devices.
    """
    fabric = fabric or make_fabric()
    network.to(fabric.device)
    return Predictor(dataset, batch_size, workers, fabric)(network)[0]


class Predictor:
    """Evaluates a network repeatedly on the same clips."""

    def __init__(self, dataset: ViewSet, batch_size: int, workers: int, fabric: Fabric) -> None:
        if len(dataset) < fabric.world_size:
            raise OptionError(f"there are {len(dataset)} clips to judge for {fabric.world_size} devices; use fewer")
        self._num_clips, self._batch_size, self._fabric = len(dataset), batch_size, fabric
        self._share = range(fabric.global_rank, len(dataset), fabric.world_size)
        # One by one, as clips may have different numbers of views.
        self._loader = _loader(dataset, workers, fabric.device, batch_size=None, sampler=self._share)

    @torch.inference_mode()
    def __call__(self, network: nn.Module) -> tuple[Float32Array, npt.NDArray[Any]]:
        """Return logits (N, num_classes) of all clips, and targets: (N,) int64, or (N, num_classes) float32."""
        network.eval()
        counts: list[int] = []
        targets: list[Tensor] = []
        logits: list[Tensor] = []
        waiting = torch.empty(0)
        for views, target in self._loader:
            counts.append(len(views))
            targets.append(torch.as_tensor(target))
            waiting = torch.cat([waiting, views]) if len(waiting) else views
            while len(waiting) >= self._batch_size or (len(waiting) and len(counts) == len(self._share)):
                with self._fabric.autocast():
                    answer = network(self._fabric.to_device(waiting[: self._batch_size]))
                logits.append(answer.float())
                waiting = waiting[self._batch_size :]
        # Averaged on the CPU in the order of the views, regardless of batches.
        clips = torch.cat(logits).cpu().split(counts)
        truth = torch.stack(targets)
        return (
            self._gathered(torch.stack([clip.mean(0) for clip in clips])).numpy(),
            self._gathered(truth if truth.ndim == 1 else truth.float()).numpy(),
        )

    def _gathered(self, mine: Tensor) -> Tensor:
        """Return the results of all devices, by clip index."""
        everything = torch.zeros((self._num_clips, *mine.shape[1:]), dtype=mine.dtype)
        everything[list(self._share)] = mine
        return sum_over_devices(self._fabric, everything.to(self._fabric.device)).cpu()


def sum_over_devices(fabric: Fabric, value: Tensor) -> Tensor:
    """All-reduce: sum a tensor across devices."""
    if fabric.world_size == 1:
        return value
    total = fabric.all_reduce(value, reduce_op="sum")
    assert isinstance(total, Tensor)
    return total
