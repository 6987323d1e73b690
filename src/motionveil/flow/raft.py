"""RAFT (Teed and Deng, ECCV 2020) on torch."""

from collections.abc import Callable
from importlib import import_module
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np

from .. import imaging
from .._core.errors import OptionError
from .._core.types import Float32Array, Picture
from ..networks.engine import ModuleSource, load_network, read_checkpoint, require_torch
from ..networks.weights import WEIGHTS, find_weights, weights_sha256
from .motion import FlowEstimator

_MAX_MEMORY = 8e9  # bytes


class EncodedFrame(NamedTuple):
    """A frame prepared for RAFT."""

    features: Any  # see `networks.raft.Features`
    size: tuple[int, int]  # (height, width) in pixels after scaling


class RAFTFlow(FlowEstimator):
    """Optical flow with RAFT, the estimator of the published method. Slower than DIS, better at large and fine motion.

    Memory grows with the fourth power of the frame's sides: 0.1 GB at 640x480, 1.1 GB at 1280x720, 5.6 GB at 1920x1080.

    Args:
        weights: A name in `WEIGHTS` (default raft_sintel, as in the published method), or a checkpoint of
            princeton-vl/RAFT or torchvision's RAFT; its size, small or large, is detected.
        iterations: Number of refinement steps.
        scale: Resize frames by this factor first (4 for KTH's small frames, as published); flow is returned on the
            grid of the resized frames.
        engine: See `engine.load_network`; for the convolutions. Correlation and flow are always float32.
        precision: See `engine.load_network`.
        threads: See `engine.load_network`.

    Raises:
        DependencyError: If torch is not installed.
        WeightsError: If the file is not a RAFT checkpoint.
        OptionError: For invalid settings, and for frames that would need too much memory.
    """

    def __init__(
        self,
        weights: str | Path | None = None,
        *,
        iterations: int = 12,
        scale: float = 1.0,
        engine: str = "auto",
        precision: str = "auto",
        threads: int | None = None,
    ) -> None:
        if iterations < 1 or not scale > 0:
            raise OptionError(f"RAFT needs at least 1 iteration and a scale above 0, not {iterations} and {scale:g}")
        require_torch()
        self.iterations, self.scale = iterations, scale
        # Verify files that are named like published weights.
        name = "raft_sintel" if weights is None else str(weights)
        names = [known.name for known in WEIGHTS.values() if name == known.name or Path(name).name == known.file]
        self.weights = find_weights(names[0], None if name == names[0] else name) if names else Path(name)
        raft = import_module("motionveil.networks.raft")
        self._raft = raft.load_raft(read_checkpoint(self.weights), origin=str(self.weights)).requires_grad_(False)
        digest = self._digest = weights_sha256(self.weights)

        def step(name: str, module: Any) -> Callable[..., tuple[Any, ...]]:
            source = ModuleSource(f"raft-{name}", f"{digest}:{name}", "motionveil.networks.raft", lambda shapes: module)
            network = load_network(source, engine=engine, precision=precision, threads=threads)
            self.engine = network.engine
            return lambda *inputs: tuple(map(require_torch().from_numpy, network(*map(np.asarray, inputs))))

        self._encode = step("encode", raft.EncodeStep(self._raft))
        self._update = step("update", self._raft.update_block)

    def __repr__(self) -> str:
        return (
            f"RAFTFlow(weights='{self.weights.name} {self._digest[:16]}', iterations={self.iterations}, "
            f"scale={self.scale:g}, engine={self.engine!r})"
        )

    def prepare(self, frame: Picture) -> EncodedFrame:
        """Encode a frame."""
        height, width = (max(1, round(length * self.scale)) for length in frame.shape[:2])
        needed = 4 * (height / 8 * width / 8) ** 2 * 4 / 3  # for the correlation volume
        if needed > _MAX_MEMORY:
            raise OptionError(
                f"RAFT would need {needed / 1e9:.0f} GB for frames of {width}x{height}; "
                'choose a `scale` of at most 0.5, a smaller `size`, or `flow="dis"`'
            )
        features = self._encode(imaging.resize_image(frame, (height, width))[None])
        return EncodedFrame(features, (height, width))

    def between(self, source: EncodedFrame, target: EncodedFrame) -> Float32Array:
        """Flow (h, w, 2) in pixels of the resized frames."""
        with require_torch().inference_mode():
            flow = self._raft.estimate(source.features, target.features, source.size, self.iterations, self._update)
        return np.ascontiguousarray(flow[0].permute(1, 2, 0).numpy())
