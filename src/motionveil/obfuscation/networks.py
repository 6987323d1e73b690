"""The networks of a preset, loaded on first use."""

from __future__ import annotations

import inspect
from collections.abc import Callable, Mapping
from functools import cached_property
from typing import TypeVar

from .._core.cores import share_of_cores
from .._core.errors import OptionError
from .._core.option_values import check_values
from .._core.types import UInt8Array
from ..detection.features import FEATURE_EXTRACTORS, FeatureExtractor, SignsEncoder, ViTEncoder
from ..detection.hub_detector import HubDetector
from ..flow import FLOW_ESTIMATORS, FlowEstimator
from ..people import People
from .presets import Preset, get_preset

Made = TypeVar("Made")
Frames = Callable[[], UInt8Array | None]
"""Returns frames (T, H, W, 3) spread over the first seconds of a source; None if it can be read only once."""


class Networks:
    """The feature extractor and flow estimator of a preset, loaded on first use and reused for further videos.

    Args:
        preset: Name of a preset, or a preset of your own.

    Example:
        ```
        networks = Networks("secure")
        for name in ("a.mp4", "b.mp4"):
            obfuscate_video(name, f"veiled/{name}", networks=networks)
        ```
    """

    def __init__(self, preset: str | Preset = "secure") -> None:
        self.preset = get_preset(preset) if isinstance(preset, str) else preset
        self._extractors: dict[bool, FeatureExtractor] = {}
        self._people: dict[bool, People] = {}
        self._others: dict[str, FeatureExtractor] = {}

    def __repr__(self) -> str:
        return f"Networks(preset={self.preset.name!r}, features={self.preset.features!r}, flow={self.preset.flow!r})"

    def extractor(self, *, still: bool = False, frames: Frames | UInt8Array | None = None) -> FeatureExtractor:
        """The extractor, for videos or single images.

        Args:
            still: For single images.
            frames: Calibration data for precision='int8'.

        Raises:
            OptionError: For an unknown name or option.
        """
        if still not in self._extractors:
            settings = self.preset.for_still() if still else self.preset
            options = dict(settings.feature_options)
            if settings.features == "parts" and not still:
                # The other stages of a video run concurrently, on the other half of the cores.
                options.setdefault("threads", share_of_cores(2))
            if options.get("precision") == "int8" and settings.features == "parts":
                raise OptionError("the features parts do not support int8; omit `precision`, or choose other features")
            if options.get("precision") == "int8" and "examples" not in options:
                options["examples"] = frames_for("calibrating int8", "choose another `precision`", frames)
            self._extractors[still] = create("features", FEATURE_EXTRACTORS, settings.features, options)
        return self._extractors[still]

    def people(self, *, still: bool = False, objects: bool = False) -> People:
        """The stage that detects and tracks people.

        Args:
            still: For single images.
            objects: Whether the preset's detector is also used for objects; then it need not support people.

        Raises:
            MotionveilError: If the preset's detector cannot be used.
        """
        if still not in self._people:
            is_used = self.preset.detector is not None and (not objects or self.detector.knows("person"))
            second = self.detector.for_labels(["person"]) if is_used else None
            self._people[still] = People(second=second, still=still)
        return self._people[still]

    def extractor_of(self, fingerprint: str) -> FeatureExtractor:
        """The extractor that produced an object template. Raises the same errors as `ViTEncoder.of`."""
        if fingerprint not in self._others:
            self._others[fingerprint] = ViTEncoder.of(fingerprint, threads=share_of_cores(2))
        return self._others[fingerprint]

    @cached_property
    def detector(self) -> HubDetector:
        """The object detector. Raises MotionveilError if the preset has none, or if it fails to load."""
        if self.preset.detector is None:
            raise OptionError('objects are found by a detector; name one, such as `detector="facebook/detr-resnet-50"`')
        return HubDetector(self.preset.detector, (), threads=share_of_cores(2))

    @cached_property
    def signs(self) -> FeatureExtractor:
        """The extractor for text and number plates."""
        return SignsEncoder(threads=share_of_cores(2))

    @cached_property
    def flow(self) -> FlowEstimator:
        """The flow estimator. Raises OptionError for an unknown name or option."""
        return create("flow", FLOW_ESTIMATORS, self.preset.flow, self.preset.flow_options)


def create(kind: str, table: Mapping[str, Callable[..., Made]], name: str, options: Mapping[str, object]) -> Made:
    """Instantiate a registered class by name. Raises OptionError for an unknown name or option."""
    if name not in table:
        raise OptionError(f"unknown {kind} {name!r}; choose from {', '.join(table)}")
    known = inspect.signature(table[name]).parameters
    if unknown := [option for option in options if option not in known]:
        raise OptionError(f"the {kind} {name} has no option {unknown[0]}; omit it, or choose another `{kind}`")
    check_values(f"the {kind} {name}", table[name], options)
    try:
        return table[name](**options)
    except (TypeError, ValueError) as error:
        given = ", ".join(f"{key}={value}" for key, value in options.items())
        raise OptionError(f"the {kind} {name} does not accept {given} ({error})") from error


def frames_for(purpose: str, remedy: str, frames: Frames | UInt8Array | None) -> UInt8Array:
    """Return `frames`, calling it first if it is a function. Raises OptionError if there are none.

    purpose, remedy: for the message, what the frames are needed for, and what to do without them.
    """
    found = frames() if callable(frames) else frames
    if found is None:
        raise OptionError(f"{purpose} needs a file that can be read twice (in Python, pass frames=); {remedy}")
    return found
