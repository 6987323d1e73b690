"""Nobody distant gets a figure on the segmenter's word alone, as it takes bottles and bollards for people.

The longer such a thing is in view, the likelier is one high score. It stays covered: DINOv2 misses some people too.
"""

from dataclasses import replace

from .. import imaging
from ..scene.scene import PERSON, Detection, Keyframe
from .contours import is_distant, masks_in
from .landmarks import Finder
from .plausibility import has_face
from .propagation import Classifier
from .squares import square_of_silhouette
from .tuning import CERTAIN, Tuning

_PATCHES, _CROP, _ROOM = 81, 252, 8  # of a close look: its patches, its pixels, and further cells along a side
_POSSIBLE = 0.3  # mean probability of a person in a silhouette from which DINOv2 does not object


class Confirmation:
    """The confirmed tracks of one stretch of a video. Call it with each tracked keyframe in turn."""

    def __init__(self, classifier: Classifier, tuning: Tuning) -> None:
        self._classifier, self._tuning, self._confirmed = classifier, tuning, set[int]()

    def __call__(self, keyframe: Keyframe, finder: Finder) -> Keyframe:
        """A keyframe with lower scores in tracks that are not confirmed yet: enough for a cover, not for a figure."""
        return replace(keyframe, detections=tuple(self._judged(each, finder) for each in keyframe.detections))

    def _judged(self, person: Detection, finder: Finder) -> Detection:
        if person.label != PERSON or person.track in self._confirmed or person.score < self._tuning.convincing:
            return person
        is_evident = person.score >= CERTAIN or has_face(person) or person.hands or not is_distant(person, finder.grid)
        if is_evident or not person.silhouette.any() or self._probability(person, finder) >= _POSSIBLE:
            self._confirmed.add(person.track)
            return person
        return replace(person, score=self._tuning.convincing)

    def _probability(self, person: Detection, finder: Finder) -> float:
        square = square_of_silhouette(person, _ROOM)
        own, maps = masks_in(square, person, ())[..., 0], self._classifier(finder.crop(square, _CROP), _PATCHES)
        return float(imaging.resize_map(maps.person, own.shape)[own].sum() / max(1, int(own.sum())))
