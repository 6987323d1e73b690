"""Smooths silhouettes and landmarks over a track: nothing comes and goes or trembles, and a head keeps its owner."""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import reduce
from itertools import compress

import cv2
import numpy as np

from .._core.types import Float32Array, Mask
from ..scene.keypoints import BODY, HANDS, KEYPOINTS, Head, reach_of
from ..scene.motion import grown
from ..scene.scene import FRINGE, HEAD, PERSON, Detection, Keyframe, cropped, slices, united, whole
from .landmarks import with_head

_JITTER = 0.05  # of the extent of a group of landmarks: smaller moves are averaged out
_GROWTH = 1.35  # factor by which the size of a body may differ from its usual one
Sample = tuple[float, Float32Array]  # seconds from now, and the values then


def smoothed(keyframes: Iterable[Keyframe], seconds: float) -> Iterator[Keyframe]:
    """Yield keyframes whose landmarks agree with those of the same track within this time before and after."""
    window, done = deque[Keyframe](), 0
    for keyframe in keyframes:
        window.append(replace(keyframe, detections=tuple(map(with_head, keyframe.detections))))
        while keyframe.time - window[done].time > seconds or len(window) - done > 50:
            yield _smoothed(window[done], window, seconds)
            done += 1
            while done and not 0 <= window[done].time - window[0].time <= seconds:
                window.popleft()
                done -= 1
    yield from (_smoothed(each, window, seconds) for each in [*window][done:])


def _smoothed(keyframe: Keyframe, window: Iterable[Keyframe], seconds: float) -> Keyframe:
    near = [each for each in window if abs(each.time - keyframe.time) <= seconds]
    detections, steady = [], dict[int, Head]()
    changed = np.any([each.changed | (each.flows is None) for each in near[1:] or near], 0)
    for person in keyframe.detections:
        track = [(each.time - keyframe.time, d) for each in near for d in each.detections if d.track == person.track]
        person = _with_steady_shape(person, track, changed)
        if (head := _steady_head(track)) is not None:
            steady[person.track] = Head(*head.tolist())
            head = (
                person.head if person.head is not None and person.head[-2] >= 0 and _is_at(person.head, head) else head
            )
            track = [(time, each if time else replace(each, head=head)) for time, each in track]
        is_bare = all(each.keypoints is None and each.head is None for _, each in track)
        detections.append(person if is_bare else _with_neighbours(person, track))
    return replace(keyframe, detections=tuple(_with_own_head(each, steady, keyframe.grid) for each in detections))


def _with_steady_shape(person: Detection, track: Sequence[tuple[float, Detection]], changed: Mask) -> Detection:
    """What belongs to somebody before and after, and has not changed, does so now."""
    before, after = ([each for time, each in track if side * time > 0 and not each.is_assumed] for side in (-1, 1))
    if person.is_assumed or person.label != PERSON or not (before and after):
        return person
    earlier, later = reduce(united, before[::-1]), reduce(united, after)
    box = grown(earlier.box, 0, (changed.shape[0], changed.shape[1])) or person.box
    cells = np.stack([earlier.within(box), later.within(box)])
    is_steady = ((cells > 0) & (cells != FRINGE)).all(0) & ~changed[slices(box)]
    return reduce(united, filter(None, [cropped(cells[0] * is_steady, box, 0)]), person)


def _is_at(head: Float32Array, other: Float32Array) -> bool:
    return bool(np.linalg.norm(head[:2] - other[:2]) < other[2])


def _steady_head(track: Sequence[tuple[float, Detection]]) -> Float32Array | None:
    """Where somebody's head is now, if it is in one place before and after, when they are recognised."""
    samples = [(time, each.head) for time, each in track if time and each.head is not None and each.is_recognised]
    samples = [(time, head) for time, head in samples if Head(*head).eyes >= 0]
    usual = np.median([head for _, head in samples], 0) if samples else None
    return _at_present([each for each in samples if usual is not None and _is_at(each[1], usual)], len(track))


def _with_own_head(person: Detection, steady: Mapping[int, Head], grid: tuple[int, int]) -> Detection:
    """A head does not change its owner for a moment: whoever has a steady head has that one, and nobody else's."""
    own, others = steady.get(person.track), [head for track, head in steady.items() if track != person.track]
    if own is None or not others:
        return person
    mine, theirs = _outlines([own], grid), _outlines(others, grid)
    cells = person.cells * ~Detection(0, 0, (theirs & ~mine).view(np.uint8), 0).within(person.box).view(bool)
    face = cropped((mine & ~theirs) * np.uint8(HEAD[-1]), whole(grid), 0)
    return person if face is None else united(replace(person, cells=cells, is_recognised=True), face)


def _outlines(heads: Iterable[Head], grid: tuple[int, int]) -> Mask:
    mask = np.zeros(grid, np.uint8)
    for head in heads:
        angle = np.degrees(np.arctan2(head.down_y, head.down_x))
        cv2.ellipse(mask, (head[:2], (2.5 * head.radius, 2 * head.radius), angle), 1, cv2.FILLED)
    return mask.view(bool)


def _with_neighbours(person: Detection, track: Sequence[tuple[float, Detection]]) -> Detection:
    keypoints = np.zeros((len(KEYPOINTS), 4), np.float32)
    for group in (BODY, *HANDS):
        known = [(time, each.keypoints[group]) for time, each in track if each.keypoints is not None]
        samples = [(time, values) for time, values in known if values.any()]
        if group == BODY and samples:  # nobody changes their size within a second
            sizes = np.log([reach_of(values) for _, values in samples])
            samples = [*compress(samples, abs(sizes - np.median(sizes)) < np.log(_GROWTH))]
        if (now := _at_present(samples, len(track))) is not None:
            keypoints[group] = _steadied(now, samples, _JITTER * float(np.ptp(now[:, :2], axis=0).max()) + 0.5)
    samples = [(time, each.head[None]) for time, each in track if each.head is not None]
    with_faces = [(time, values) for time, values in samples if Head(*values[0]).eyes >= 0]
    samples = samples if _at_present(with_faces, len(track)) is None else with_faces
    head = _at_present(samples, len(track))
    if head is not None:
        expression = head[0, -2:]
        head = _steadied(head, samples, 0.25 * float(head[0, 2]))[0]
        head[2], head[-2:] = np.median([values[0, 2] for _, values in samples]), expression
    return replace(person, keypoints=keypoints if keypoints.any() else None, head=head)


def _at_present(samples: Sequence[Sample], count: int) -> Float32Array | None:
    """The values now, or between those before and after; None if few of `count` keyframes have any."""
    before, after = [each for each in samples if each[0] <= 0], [each for each in samples if each[0] >= 0]
    if not before or not after or 3 * len(samples) < count:
        return None
    (start, first), (end, second) = before[-1], after[0]
    return first + np.float32(start / (start - end) if end > start else 0) * (second - first)


def _steadied(now: Float32Array, samples: Sequence[Sample], jitter: float) -> Float32Array:
    """A bilateral filter of points (n, 2 or more) over time: only those within about `jitter` cells are averaged."""
    values = np.stack([now, *(each for time, each in samples if time)])
    weights = np.exp(-((values - now)[..., :2] ** 2).sum(2, keepdims=True) / jitter**2)
    return np.asarray((weights * values).sum(0) / weights.sum(0), np.float32)
