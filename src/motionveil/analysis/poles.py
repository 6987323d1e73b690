"""A pole that somebody passes behind stays in front of their figure. Silhouettes and limbs go straight across it.

It is a strip that does not change while they cross it, although both its sides do. That needs a camera at rest.
No cover changes: the pole comes from the clean plate. Lengths are relative to the height of the person.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import pairwise
from typing import NamedTuple

import cv2
import numpy as np

from .._core.types import Float32Array, Mask
from ..scene.context import with_context
from ..scene.scene import Box, Detection, Keyframe, cropped, intersection
from .votes.voters import is_drawn

_SECONDS = 2.0  # before and after, within which they cross it
_HEIGHT, _NARROWEST = 32, 4  # least height of a person, and least width of a pole, in cells
_TRAVEL = 0.4  # least distance that they go sideways
_WIDEST = 0.2  # anything wider may be a door in the colour of their clothes
_SIDE = 0.08  # width of what must change beside it
_LEANS = -0.1, -0.07, -0.04, -0.02, 0.0, 0.02, 0.04, 0.07, 0.1  # in columns per row
_CORE, _EDGE, _BESIDE = 0.06, 0.3, 0.5  # changed shares of columns: in the middle of a pole, at its edge, and beside it
_CROSSED = 0.5  # least share of it that their outline spans at some time


class _Outlined(NamedTuple):
    time: float
    changed: Detection
    spans: dict[int, Detection]  # by track, the cells from the left edge of a silhouette to the right
    keyframe: Keyframe


def with_poles(keyframes: Iterable[Keyframe]) -> Iterator[Keyframe]:
    """Set `Detection.poles`."""
    for now, near in with_context(map(_outlined, keyframes), _SECONDS):
        poles = {key: _poles(key, span.box, near) for key, span in now.spans.items()}
        people = (replace(each, poles=poles.get(each.track)) for each in now.keyframe.detections)
        yield replace(now.keyframe, detections=tuple(people))


def _outlined(keyframe: Keyframe) -> _Outlined:
    spans = {}
    for person in filter(is_drawn, keyframe.detections):
        left, right = (np.maximum.accumulate(person.silhouette[:, ::way], 1)[:, ::way] for way in (1, -1))
        if span := cropped((left & right).view(np.uint8), person.box, 0):
            spans[person.track] = span
    return _Outlined(keyframe.time, Detection(0, 0, keyframe.changed.view(np.uint8), 0), spans, keyframe)


def _poles(key: int, place: Box, near: Sequence[_Outlined]) -> Float32Array | None:
    """The poles that the person of a track passes behind, near their place."""
    boxes, height = np.array([place, *(each.spans[key].box for each in near if key in each.spans)]), place[3] - place[1]
    if height < _HEIGHT or np.ptp(boxes[:, ::2], axis=0).min() < _TRAVEL * height:
        return None
    box = place[0] - height // 2, place[1], place[2] + height // 2, place[3]
    traces, found = np.dstack(_traces(key, box, near)) * np.uint8(255), []
    for lean in _LEANS:
        matrix = np.array([[1, -lean, lean * height / 2], [0, 1, 0]])
        upright = cv2.warpAffine(traces, matrix, traces.shape[1::-1], flags=cv2.INTER_NEAREST)
        changed, crossed = cv2.reduce(upright, 0, cv2.REDUCE_AVG, dtype=cv2.CV_32F)[0].T / 255
        found += [(*strip, lean) for strip in _strips(changed, crossed, height)]
    rows = height * np.array([-0.7, -0.7, 0.55, 0.55])  # from the middle; a figure can be taller than its silhouette
    poles = [
        np.column_stack([np.add([left, right, right, left], lean * rows), rows + height / 2]) + box[:2]
        for left, right, lean in _merged(np.array(found))
    ]
    return np.array(poles, np.float32) if poles else None


def _merged(strips: np.ndarray) -> Iterator[np.ndarray]:
    """Yield the edges and the lean of each pole, given `_strips` with their leans (n, 4). The best alone wobbles."""
    while len(strips):
        best, left, right, _ = strips[strips[:, 0].argmax()]
        is_same = (strips[:, 1] < right) & (strips[:, 2] > left)
        yield np.average(strips[is_same, 1:], 0, (strips[is_same, 0] / best) ** 16)
        strips = strips[~is_same]


def _traces(key: int, box: Box, near: Sequence[_Outlined]) -> tuple[Mask, Mask]:
    """The cells of a box that change while the person of a track crosses them alone, and all that they cross.

    What they never leave does not count: the middle of a plain coat does not change either.
    """
    changed, crossed, vacated = np.zeros((3, box[3] - box[1], box[2] - box[0]), bool)
    for last, now in pairwise(near):
        is_free = np.ones_like(changed)
        for other in (span for each in (last, now) for track, span in each.spans.items() if track != key):
            if intersection(other.box, box):
                is_free &= other.within(box) == 0
        for span in (each.spans[key] for each in (last, now) if key in each.spans):
            is_theirs = is_free & (is_spanned := span.within(box).view(bool))
            vacated |= ~is_spanned
            changed |= is_theirs & now.changed.within(box).view(bool)
            crossed |= is_theirs
    return changed & vacated, crossed & vacated


def _strips(changed: Float32Array, crossed: Float32Array, height: int) -> Iterator[tuple[float, float, float]]:
    """Yield the sharpness and the edges of each pole, given the shares (w,) of columns in `_traces`."""
    side, shares = round(_SIDE * height), changed / (crossed + 1e-6)
    for left, right in np.flatnonzero(np.diff(shares < _EDGE, prepend=False, append=False)).reshape(-1, 2).tolist():
        beside = min(each.max(initial=0) for each in (changed[:left][-side:], changed[right:][:side]))
        is_hidden = shares[left:right].min() < _CORE and crossed[left:right].mean() > _CROSSED
        if _NARROWEST <= right - left <= _WIDEST * height and is_hidden and beside > _BESIDE:
            yield float((_EDGE - shares[left:right]).sum()), left - 0.5, right - 0.5
