"""The networks of a preset, with a cache: several obfuscations of one video share their results."""

import hashlib
import threading
from collections.abc import Callable
from dataclasses import replace
from functools import cache, cached_property
from pathlib import Path
from typing import Any, Self

import numpy as np

from motionveil import Networks, Scene, TemplateLibrary, Where, analyse
from motionveil._core.options import create
from motionveil._core.types import Float32Array, Frames, Picture
from motionveil.flow import FLOW_ESTIMATORS, FlowEstimator
from motionveil.networks.features import FEATURE_EXTRACTORS, DescriptorGrid, FeatureExtractor
from motionveil.pipeline.methods import Wanted

from .presets import Preset

_MAX_BYTES = 1_000_000_000  # thousands of frames with the embedded encoder, hundreds with DINO and RAFT


class ResultCache:
    """A cache of results by key, with a maximum size in bytes. Thread-safe."""

    def __init__(self, size: int) -> None:
        self._size = size
        self._held = 0
        self._results: dict[object, Any] = {}
        self._lock = threading.Lock()

    def get_or_compute[Result](self, key: object, compute: Callable[[], Result]) -> Result:
        """Return the cached result for a key, or compute it.

        When the cache is full, new results are not stored. Evicting the oldest instead would leave no hits at all when
        a video that does not fit is processed again.
        """
        with self._lock:
            if key in self._results:
                cached: Result = self._results[key]
                return cached
        result = compute()
        size = getattr(getattr(result, "descriptors", result), "nbytes", 0)
        with self._lock:
            if key not in self._results and self._held + size <= self._size:
                self._results[key] = result
                self._held += size
        return result

    def forget(self) -> None:
        """Drop all results."""
        with self._lock:
            self._results.clear()
            self._held = 0


class _CachedNetwork:
    """A network with a cache."""

    def __init__(self, network: Any, results: ResultCache) -> None:
        self._network, self._cache = network, results

    def __repr__(self) -> str:
        return repr(self._network)

    def _cached[Result](self, compute: Callable[[], Result], *key: object) -> Result:
        # Not by fingerprint, which extractors at several resolutions may share.
        return self._cache.get_or_compute((id(self._network), *key), compute)


class CachedExtractor(_CachedNetwork):
    """A feature extractor with a cache."""

    @property
    def fingerprint(self) -> str:
        return str(self._network.fingerprint)

    @property
    def channels(self) -> int:
        return int(self._network.channels)

    def __call__(self, frames: Frames) -> DescriptorGrid:
        grid: DescriptorGrid = self._cached(lambda: self._network(frames), _frames_key(frames))
        return grid


Prepared = tuple[object, Callable[[], Any]]
"""The key of a frame, and a function that prepares it, which runs only if flow has to be computed."""


class CachedFlow(_CachedNetwork, FlowEstimator):
    """A flow estimator with a cache."""

    def prepare(self, frame: Picture) -> Prepared:
        """Return the frame's cache key, and defer preprocessing until a cache miss."""
        return _frames_key(frame), cache(lambda: self._network.prepare(frame))

    def between(self, source: Prepared, target: Prepared) -> Float32Array:
        """Return the flow (h, w, 2) between two prepared frames, from the cache if possible."""
        flow: Float32Array = self._cached(lambda: self._network.between(source[1](), target[1]()), source[0], target[0])
        return flow


class RememberingNetworks:
    """The networks of a preset, loaded on first use, with a cache of up to 1 GB for their results."""

    def __init__(self, preset: Preset) -> None:
        self.preset, self.embedded, self._cache = preset, Networks(), ResultCache(_MAX_BYTES)
        self._subject: object = None

    def about(self, subject: object) -> Self:
        """Select the video or frame to process, and clear the cache if it has changed. Returns the networks."""
        if subject != self._subject:
            self._cache.forget()
            self._subject = subject
        return self

    def scene(self, source: Path, where: Where, preset: Preset, library: TemplateLibrary | None = None) -> Scene:
        """The scene of a video. It is shared by all presets that differ only in how it is rendered."""
        settings = replace(preset.coverage.settings(), margin=0.0)
        key = repr((source, Wanted.of(where, library).labels, settings))
        options: dict[str, Any] = {"where": where, "settings": settings, "library": library, "networks": self.embedded}
        return self._cache.get_or_compute(key, lambda: analyse(source, **options))

    @cached_property
    def extractor(self) -> FeatureExtractor:
        """Raises MotionveilError if it cannot be loaded; so does `flow`."""
        return CachedExtractor(
            create("features", FEATURE_EXTRACTORS, self.preset.features, self.preset.feature_options), self._cache
        )

    @cached_property
    def flow(self) -> FlowEstimator:
        return CachedFlow(create("flow", FLOW_ESTIMATORS, self.preset.flow, self.preset.flow_options), self._cache)


def _frames_key(frames: Picture) -> tuple[object, ...]:
    """Cache key for frames, from their content."""
    return frames.shape, hashlib.blake2b(np.asarray(frames).tobytes()).digest()
