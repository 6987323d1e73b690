"""Covers the little that shows of somebody at the edge of the frame, or who is going behind a door.

The segmenter needs more of a person, and to a close look a foot or a strip of a face is just a shape. In the context of
the whole frame, DINOv2 knows it. Slivers have a label of their own until the end, so that no track of a person takes
them over, and no figure changes. Lengths are in patches.
"""

from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace

import numpy as np

from .. import imaging
from .._core.types import Mask, UInt8Array
from ..networks.dinov2 import PersonMaps
from ..scene.scene import FRINGE, PERSON, Detection, Keyframe, cropped, silhouettes, union, whole
from .keyframes import Frame
from .opinion import PATCHES, Opinion
from .tuning import INSTANT, Tuning

SLIVER, LOST = ":sliver", ":lost"  # no template can have these names; the second is for `with_lost_people`
_PATCHES = 220  # of the first look
_CLEAR, _FAINT = 0.78, 0.25  # probability that a sliver must reach, and from which a cell beside it is covered
_RIM = 0.35  # by which DINOv2 errs at outlines
_THICKEST = 1.0  # half its width; whatever is thicker, the other stages have seen well enough to reject
_LEAST = 0.08  # area of a sliver, and of a change that is worth a look
_SCORE = 0.2  # too low for a track to be convincing


class Slivers:
    """The slivers of one video. Call it with each keyframe in turn, before tracking."""

    def __init__(self, classifier: Callable[[UInt8Array, int], PersonMaps], tuning: Tuning) -> None:
        self._classifier, self._tuning, self._due, self._last = classifier, tuning, -np.inf, np.inf
        self._recent: list[tuple[float, Detection]] = []

    def __call__(self, keyframe: Keyframe, frame: Frame) -> Keyframe:
        """A keyframe with its slivers. DINOv2 looks now and then, and whenever a likely place has changed."""
        people = [each for each in keyframe.detections if each.label == PERSON]
        patch, begins = float(np.sqrt(keyframe.changed.size / _PATCHES)), keyframe.flows is None
        free = imaging.distance_transform(~union(people, keyframe.grid)) > _RIM * patch
        since, self._last = np.inf if begins else min(self._last, keyframe.time - INSTANT / 2), keyframe.time
        recent = [(time, each) for time, each in self._recent if time >= since]
        places = free & _likely_places((each for _, each in recent), keyframe.grid, patch)
        self._recent = recent + [(keyframe.time, each) for each in people if each.score >= self._tuning.convincing]
        if not (begins or keyframe.time >= self._due or (places & keyframe.changed).sum() > _LEAST * patch**2):
            return keyframe
        found = [each for image in frame.versions for each in self._found(image, free, places, patch)]
        self._recent += [(keyframe.time, each) for each in found]
        self._due = keyframe.time + (0 if found else self._tuning.thorough_seconds)
        return replace(keyframe, detections=(*keyframe.detections, *found))

    def _found(self, image: UInt8Array, free: Mask, places: Mask, patch: float) -> Iterator[Detection]:
        """Yield what a quick look suspects, and a finer one confirms. Each alone takes some things for people."""
        quick = Opinion.of(self._classifier(image, _PATCHES), free.shape)
        if not (places & (quick.person >= 0.5)).any():
            return
        fine = Opinion.of(self._classifier(image, PATCHES), free.shape)
        person = (quick.person + fine.person) * np.float32(0.5)
        cells = np.where(person >= _FAINT, fine.parts, np.uint8(FRINGE) * (quick.bound >= _FAINT))
        for piece in _thin_pieces(free & (person >= 0.5), places, patch):
            if fine.person[piece].max() >= _CLEAR:
                is_near = imaging.distance_transform(~piece) <= 1 + _RIM * patch
                yield from filter(None, [cropped(cells * is_near, whole(free.shape), _SCORE, SLIVER)])


def _likely_places(before: Iterable[Detection], grid: tuple[int, int], patch: float) -> Mask:
    """The edge of the frame, and the silhouettes of those who were there a moment ago."""
    is_edge, width = np.ones(grid, bool), 1 + int(_RIM * patch)
    is_edge[width:-width, width:-width] = False
    return is_edge | silhouettes(before, grid)


def _thin_pieces(mask: Mask, places: Mask, patch: float) -> Iterator[Mask]:
    """Yield the thin pieces of a mask (rows, columns) that reach into one of the places."""
    pieces = imaging.components(mask)
    for piece in (pieces == number for number in np.unique(pieces[mask & places])):
        if piece.sum() > _LEAST * patch**2 and imaging.distance_transform(np.pad(piece, 1)).max() <= _THICKEST * patch:
            yield piece


def without_slivers(keyframe: Keyframe) -> Keyframe:
    """A keyframe without slivers, and without the places of those who were lost."""
    return replace(keyframe, detections=tuple(x for x in keyframe.detections if x.label not in (SLIVER, LOST)))


def with_slivers_of(keyframe: Keyframe, original: Keyframe) -> Keyframe:
    """A refined keyframe with slivers as people who get no figure. They leave out those who may be kept visible."""
    people = [*keyframe.detections]
    seen = silhouettes((each for each in people if each.number and not each.is_assumed), keyframe.grid)
    free = Detection(0, 0, (~seen).view(np.uint8), 0)
    for each in (each for each in original.detections if each.label in (SLIVER, LOST)):
        if rest := cropped(each.cells * free.within(each.box), each.box, each.score):
            people.append(replace(rest, track=each.track, is_assumed=each.is_assumed, is_glimpse=True))
    return replace(keyframe, detections=tuple(people))
