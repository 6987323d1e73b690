"""Linear probes on DINOv2 (Alain and Bengio, 2016). Each judges a crop that is aligned with a landmark."""

from collections.abc import Sequence
from typing import Literal

import numpy as np

from .._core.types import Float32Array
from .weights import ASSETS

PROBES_PATH = ASSETS / "dinov2_probes.safetensors"
PROBE_TOKENS, PROBE_PATCHES = ("tokens_8", "tokens_11"), 7  # the outputs of the trunk that they read, and their side
Probe = Literal["bust", "forearm"]
"""They return logits.

bust: that a head is in its place, that it is turned to the right of the crop, and that it is turned away.
forearm: that a forearm is in its place.
"""
_REGIONS = {
    "bust": (np.s_[:2, 2:5], np.s_[2:4, 1:3], np.s_[2:4, 3:4], np.s_[2:4, 4:6], np.s_[5:, 1:6]),
    "forearm": (np.s_[1:3, 3:4], np.s_[3:4, 3:4], np.s_[4:6, 3:4], np.s_[1:5, 2:5:2]),
}


def features_of(probe: Probe, tokens: Sequence[Float32Array]) -> Float32Array:
    """The input (n,) of a probe, from `PROBE_TOKENS` (1, 7, 7, 384): their means over regions of the crop, and a 1."""
    blocks = np.concatenate(tokens)
    blocks = (blocks - blocks.mean(3, keepdims=True)) / blocks.std(3, keepdims=True)
    return np.append([blocks[:, rows, columns].mean((1, 2)) for rows, columns in _REGIONS[probe]], np.float32(1))
