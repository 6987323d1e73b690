"""Clip features from a pretrained backbone, for linear probing."""

from dataclasses import dataclass
from typing import Any

import numpy as np
import torch
from torch import Tensor, nn

from ..arrays import Float32Array
from .sampling import TestClips


class Trunk:
    """A pretrained network without its last layer, see `models.without_head`. digest: identifies its weights."""

    def __init__(
        self, module: nn.Module, num_features: int, digest: str, batch_size: int, device: torch.device
    ) -> None:
        self.num_features = num_features
        self.digest = digest
        self._module = module.to(device).eval().requires_grad_(False)
        self._batch_size = batch_size
        self._device = device

    @torch.inference_mode()
    def __call__(self, views: Tensor) -> Float32Array:
        """Return features (V, D) of the views (V, ...) of a clip."""
        parts = [self._module(part.to(self._device)).float().cpu() for part in views.split(self._batch_size)]
        return torch.cat(parts).numpy()


@dataclass
class ClipFeatures:
    """Clip features, computed once for all runs and cached next to the decoded clips.

    For training, `[i]` gives those of one view, (D,), which depends on (seed, epoch, i) alone; for evaluation those of
    all views, (V, D). Augmentation is left out, as usual for linear probes.
    """

    clips: TestClips
    trunk: Trunk
    learning: bool = False
    seed: int = 0
    epoch: int = 0

    def set_epoch(self, epoch: int) -> None:
        self.epoch = epoch

    def __len__(self) -> int:
        return len(self.clips)

    def __getitem__(self, item: int) -> tuple[Tensor, Tensor]:
        record, clips = self.clips.records[item], self.clips
        seen = repr(
            (
                self.trunk.digest,
                clips.network.num_frames,
                clips.network.frame_stride,
                clips.network.size,
                clips.sampling,
                clips.sampling.views or clips.network.views,
            )
        )
        features: Any = clips.store.features(record, clips.obfuscator, seen, lambda: self.trunk(clips[item][0]))
        if self.learning:
            features = features[np.random.default_rng([self.seed, self.epoch, item]).integers(len(features))]
        return torch.from_numpy(np.array(features)), clips.target(record)
