"""Loaded networks, and the analysers that are made of them."""

from collections.abc import Collection, Sequence
from dataclasses import replace
from functools import cache, partial

from .._core.errors import OptionError
from ..analysis.analyser import Analyser
from ..analysis.people import PeopleFinder
from ..analysis.sources import Detected
from ..analysis.things import ObjectFinder, TemplateFinder, ThingFinder
from ..analysis.tuning import Tuning
from ..networks.features import FeatureExtractor, PartsEncoder, SignsEncoder, ViTEncoder
from ..networks.hub_detector import HubDetector, HubSegmenter
from ..networks.landmarks import LandmarkEstimator
from ..scene.scene import OBJECT, PERSON
from ..selective.templates import Template
from ..settings import Settings


class Networks:
    """Networks that are loaded on first use, and kept for further videos.

    Example:
        ```
        networks = Networks()
        for name in ("a.mp4", "b.mp4"):
            obfuscate_video(name, f"veiled/{name}", networks=networks)
        ```
    """

    def __init__(self) -> None:
        self.landmarks, self.extractor_of, self.finder = LandmarkEstimator(), cache(_extractor_of), cache(PeopleFinder)
        self._detector, self._segmenter = cache(partial(HubDetector, labels=())), cache(HubSegmenter)

    def analyser(self, labels: Collection[str], templates: Sequence[Template], settings: Settings) -> Analyser:
        """The analyser for these labels, see `Detection.label`. Raises MotionveilError if a network cannot be used."""
        objects = [label.removeprefix(OBJECT) for label in labels if label.startswith(OBJECT)]
        detector = self._detector(settings.detector) if settings.detector else None
        if objects and detector is None:
            raise OptionError('objects are found by a detector; name one, such as `detector="facebook/detr-resnet-50"`')
        things: list[ThingFinder] = [ObjectFinder(detector.for_labels([name]), name) for name in objects if detector]
        wanted = [each for each in templates if each.name in labels]
        for fingerprint in dict.fromkeys(each.fingerprint for each in wanted):
            group = [each for each in wanted if each.fingerprint == fingerprint]
            things.append(TemplateFinder(self.extractor_of(fingerprint), group))
        analyser = Analyser(None, things=things, tuning=Tuning(hold=settings.hold), every=settings.keyframe_every)
        if PERSON not in labels:
            return analyser
        return replace(
            analyser,
            people=self.finder(settings.thresholds, smallest_person=settings.smallest_person),
            landmarks=self.landmarks,
            sources=[Detected(detector.for_labels([PERSON]))]
            if detector and (not objects or detector.knows(PERSON))
            else [],
            segmenter=self._segmenter(settings.segmenter) if settings.segmenter else None,
        )


def _extractor_of(fingerprint: str) -> FeatureExtractor:
    """The extractor that made a template. Raises the same errors as `ViTEncoder.of`."""
    if fingerprint.startswith("parts-encoder:"):
        return PartsEncoder(short_side=448, levels=2)
    return SignsEncoder() if fingerprint.startswith("signs:") else ViTEncoder.of(fingerprint)
