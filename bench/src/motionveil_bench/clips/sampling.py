"""Frame sampling: which frames of a clip a network sees."""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Annotated, Any

import numpy as np
import numpy.typing as npt
import torch
from msgspec import Meta
from torch.utils.data import Dataset

from motionveil import OptionError

from ..arrays import UInt8Array
from ..copies.preparation import Preparation
from ..datasets import AnnotatedDataset
from ..models.network import Network
from ..records import Record, Split, Task, hash_of
from ..settings import TypedSettings
from .frames import Fit, FrameStore, Look, flow_pictures

Indices = npt.NDArray[np.int64]


@dataclass(frozen=True)
class Sampling(TypedSettings):
    """How clips are sampled in space and time.

    Args:
        spread: Take the network's frames evenly from the whole clip, instead of with its own stride from a window.
        fit: See `frames.Look`.
        margin: In training, frames are larger than the network's random crop by this fraction.
        flip: Mirror half of the clips in training; some then show another class (`Task.mirrored`).
        samples: How often an epoch visits each clip, for frame networks.
        views: Number of views of a test clip; None for the network's default.
        size: Size of the crop in pixels; None for the network's own.
        num_frames: Frames of a clip, for clip networks that accept any number; None for the network's own.

    Raises:
        OptionError: For invalid values.
    """

    spread: bool = False
    fit: Fit = "crop"
    margin: Annotated[float, Meta(ge=0, lt=1)] = 0.1
    flip: bool = True
    samples: Annotated[int, Meta(ge=1, le=10_000)] = 1
    views: Annotated[int, Meta(ge=1, le=10_000)] | None = None
    size: Annotated[int, Meta(ge=16, le=4096)] | None = None
    num_frames: Annotated[int, Meta(ge=1, le=1024)] | None = None

    def applied_to(self, network: Network) -> Network:
        """Return the network with crops and clips of this size. Raises OptionError if it sees single frames."""
        if self.num_frames and network.level == "frame":
            raise OptionError("num_frames is for networks that see clips; others see one frame, `views` times")
        return replace(network, size=self.size or network.size, num_frames=self.num_frames or network.num_frames)

    def as_record(self) -> dict[str, Any]:
        """Return JSON-serialisable settings, without `num_frames` if it is not set, as in older results."""
        return {name: value for name, value in vars(self).items() if name != "num_frames" or value}

    def look(self, network: Network) -> Look:
        """Return the size at which frames are read for a network."""
        return Look(round(network.size * (1 + self.margin)), self.fit)


def sampled_for_training(length: int, network: Network, spread: bool, rng: np.random.Generator) -> Indices:
    """Return training frame indices, (num_frames,), for a clip of `length` frames: one per equal segment (`spread`;
    Wang et al., Temporal Segment Networks, ECCV 2016), or a random f x r window.
    """
    count, window = network.num_frames, network.num_frames * network.frame_stride
    if spread or length < window:
        parts = (np.arange(count) + rng.random(count)) * length / count
        return np.minimum(parts.astype(np.int64), length - 1)
    return int(rng.integers(length - window + 1)) + np.arange(count) * network.frame_stride


def sampled_for_evaluation(length: int, network: Network, spread: bool, views: int) -> Indices:
    """Return test frame indices (views, num_frames): the same segments, evenly shifted, or evenly spaced windows."""
    count, window = network.num_frames, network.num_frames * network.frame_stride
    if spread or length < window:
        shifts = (np.arange(views)[:, None] + 0.5) / views
        return np.minimum(((np.arange(count) + shifts) * length / count).astype(np.int64), length - 1)
    starts = np.linspace(0, length - window, views + 2)[1:-1] if views > 1 else np.array([(length - window) / 2])
    return starts.astype(np.int64)[:, None] + np.arange(count) * network.frame_stride


@dataclass
class _Clips(Dataset[tuple[torch.Tensor, torch.Tensor]]):
    """Training or test clips. previous: whether the frame before each one is appended as three more channels."""

    records: Sequence[Record]
    obfuscator: str
    task: Task
    network: Network
    sampling: Sampling
    store: FrameStore
    previous: bool = False

    def __post_init__(self) -> None:
        self.store.expect(self.records)

    def target(self, record: Record, *, mirrored: bool = False) -> torch.Tensor:
        """Return the class index, or a multi-hot vector if multi-label. mirrored: label the flipped clip."""
        names = record.classes(self.task.name)
        if mirrored:
            names = tuple(self.task.mirrored.get(name, name) for name in names)
        if isinstance(record.labels[self.task.name], str):
            return torch.tensor(self.task.index(names[0]))
        return torch.tensor([float(name in names) for name in self.task.classes])

    def _open(self, record: Record) -> tuple[UInt8Array, UInt8Array | None]:
        """Return all frames of a clip, with the flow between them if the network uses it."""
        where = (record, self.obfuscator, self.sampling.look(self.network))
        return self.store.frames(*where), self.store.flow(*where) if self.network.flow else None

    def _look(
        self, clip: tuple[UInt8Array, UInt8Array | None], indices: Indices, corner: tuple[float, float], mirrored: bool
    ) -> torch.Tensor:
        """Return (C, T, size, size) float32, normalised; (C, size, size) for a frame network.

        corner: the position of the crop, from 0 (top, left) to 1 (bottom, right).
        """
        (frames, flow), size = clip, self.network.size
        wanted = [indices, np.maximum(indices - 1, 0)] if self.previous else [indices]
        pictures = [frames[each][:, :, ::-1] if mirrored else frames[each] for each in wanted]
        if flow is not None:
            pictures.append(flow_pictures(flow[indices], mirrored=mirrored))
        top, left = (round(share * (side - size)) for share, side in zip(corner, frames.shape[1:3], strict=True))
        crops = [np.ascontiguousarray(each[:, top : top + size, left : left + size]) for each in pictures]
        mean, deviation = (torch.tensor(v).view(3, 1, 1, 1) for v in (self.network.mean, self.network.deviation))
        tensors = [(torch.from_numpy(each).permute(3, 0, 1, 2).float() / 255 - mean) / deviation for each in crops]
        tensor = torch.cat(tensors)
        return tensor if self.network.level == "clip" else tensor[:, 0]


@dataclass
class TrainingClips(_Clips):
    """Training clips, whose frames, crops and mirroring depend on (seed, epoch, item) alone."""

    seed: int = 0
    epoch: int = 0

    def set_epoch(self, epoch: int) -> None:
        self.epoch = epoch

    def __len__(self) -> int:
        return len(self.records) * self.sampling.samples

    def __getitem__(self, item: int) -> tuple[torch.Tensor, torch.Tensor]:
        record = self.records[item % len(self.records)]
        rng = np.random.default_rng([self.seed, self.epoch, item])
        clip = self._open(record)
        indices = sampled_for_training(len(clip[0]), self.network, self.sampling.spread, rng)
        mirrored = bool(self.sampling.flip and rng.random() < 0.5)
        corner = (float(rng.random()), float(rng.random()))
        return self._look(clip, indices, corner, mirrored), self.target(record, mirrored=mirrored)


@dataclass
class TestClips(_Clips):
    """Test clips: all views of a clip at once, (views, C, …), from the centre of the frames."""

    __test__ = False  # keep pytest from collecting this

    def __len__(self) -> int:
        return len(self.records)

    def __getitem__(self, item: int) -> tuple[torch.Tensor, torch.Tensor]:
        record = self.records[item]
        clip = self._open(record)
        # All views of a single picture are the same.
        views = 1 if len(clip[0]) == 1 else self.sampling.views or self.network.views
        chosen = sampled_for_evaluation(len(clip[0]), self.network, self.sampling.spread, views)
        return torch.stack([self._look(clip, indices, (0.5, 0.5), False) for indices in chosen]), self.target(record)


@dataclass(frozen=True)
class Footage:
    """A dataset, its files and its frames. without_test: whether test clips are removed from all splits."""

    dataset: AnnotatedDataset
    preparation: Preparation
    store: FrameStore
    without_test: bool = False

    def split(self, task: str, fold: int) -> Split:
        """Return a split of the dataset."""
        split = self.dataset.split(task, fold)
        return replace(split, test=()) if self.without_test else split

    def digest(self, split: Split, task: str) -> str:
        """Return a hash of the clips of a split, their labels, and the contents of their files."""
        return hash_of(
            [
                [[r.name, r.labels[task], r.start, r.stop, self.preparation.digest(r.source)] for r in part]
                for part in split.parts.values()
            ]
        )
