"""The networks of a preset, and the analysers that are made of them."""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from dataclasses import replace
from functools import cached_property

from .._core.concurrency import share_of_cores
from .._core.errors import OptionError
from ..analysis.analyser import Analyser
from ..analysis.people import PeopleFinder
from ..analysis.things import ObjectFinder, TemplateFinder, ThingFinder
from ..analysis.tuning import Tuning
from ..flow import FLOW_ESTIMATORS, FlowEstimator
from ..networks.features import FEATURE_EXTRACTORS, FeatureExtractor, PartsEncoder, SignsEncoder, ViTEncoder
from ..networks.hub_detector import HubDetector
from ..networks.landmarks import LandmarkEstimator
from ..scene.scene import OBJECT, PERSON
from ..selective.templates import Template, check_fingerprints
from .presets import PRESETS, Preset, get_preset
from .tables import create


class Networks:
    """The networks of a preset, loaded on first use and reused for further videos.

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
        self._others: dict[str, FeatureExtractor] = {}
        self._finders: dict[PeopleFinder, PeopleFinder] = {}

    def __repr__(self) -> str:
        return f"Networks(preset={self.preset.name!r}, features={self.preset.features!r}, flow={self.preset.flow!r})"

    def extractor(self, *, still: bool = False) -> FeatureExtractor:
        """The preset's feature extractor, for videos or single images.

        Args:
            still: For single images.

        Raises:
            OptionError: For an unknown name or option.
        """
        if still not in self._extractors:
            settings = self.preset.for_still() if still else self.preset
            options = dict(settings.feature_options)
            if settings.features == "parts" and not still:
                # The other stages of a video run concurrently, on the other half of the cores.
                options.setdefault("threads", share_of_cores(2))
            self._extractors[still] = create("features", FEATURE_EXTRACTORS, settings.features, options)
        return self._extractors[still]

    def extractor_of(self, fingerprint: str) -> FeatureExtractor:
        """The extractor that made a template. Raises the same errors as `ViTEncoder.of`."""
        if fingerprint not in self._others:
            embedded: dict[str, Callable[[], FeatureExtractor]] = {
                "signs": SignsEncoder,
                "parts-encoder": lambda: PartsEncoder(short_side=448, levels=2),
            }
            self._others[fingerprint] = embedded.get(fingerprint.split(":")[0], lambda: ViTEncoder.of(fingerprint))()
        return self._others[fingerprint]

    @cached_property
    def detector(self) -> HubDetector:
        """The object detector. Raises MotionveilError if the preset has none, or if it fails to load."""
        if self.preset.detector is None:
            raise OptionError('objects are found by a detector; name one, such as `detector="facebook/detr-resnet-50"`')
        return HubDetector(self.preset.detector, ())

    @cached_property
    def flow(self) -> FlowEstimator:
        """The flow estimator. Raises OptionError for an unknown name or option."""
        return create("flow", FLOW_ESTIMATORS, self.preset.flow, self.preset.flow_options)

    @cached_property
    def _landmarks(self) -> LandmarkEstimator:
        return LandmarkEstimator()

    def analyser(
        self, labels: Collection[str], templates: Sequence[Template], preset: Preset | None = None
    ) -> Analyser:
        """The analyser for these labels, see `Detection.label`.

        Args:
            labels: What to look for.
            templates: Those of the labels, and any others.
            preset: Other settings than those of the networks' own preset.

        Raises:
            MotionveilError: If a network cannot be used.
        """
        preset = preset or self.preset
        settings = preset if preset.tracks_people else PRESETS["secure"]
        coverage, objects = (
            settings.coverage,
            [label.removeprefix(OBJECT) for label in labels if label.startswith(OBJECT)],
        )
        things: list[ThingFinder] = [ObjectFinder(self.detector.for_labels([name]), name) for name in objects]
        wanted = [each for each in templates if each.name in labels]
        for fingerprint in dict.fromkeys(each.fingerprint for each in wanted):
            group = [each for each in wanted if each.fingerprint == fingerprint]
            check_fingerprints(group, self.extractor_of(fingerprint))
            things.append(TemplateFinder(self.extractor_of(fingerprint), group))
        tuning = Tuning(keyframe_seconds=coverage.keyframe_seconds, hold=coverage.hold)
        analyser = Analyser(None, things=things, tuning=tuning, every=coverage.keyframe_every)
        if PERSON not in labels:
            return analyser
        options = settings.feature_options
        finder = PeopleFinder(
            coverage.thresholds, options.get("short_side", PeopleFinder.side), options.get("smallest_person")
        )
        has_second = preset.detector is not None and (not objects or self.detector.knows(PERSON))
        second = self.detector.for_labels([PERSON]) if has_second else None
        return replace(
            analyser, people=self._finders.setdefault(finder, finder), landmarks=self._landmarks, second=second
        )
