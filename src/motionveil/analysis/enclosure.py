"""A shape without head or joints gets no figure if it is fleeting, or lies on or between others. It stays covered.

Such a shape is a post, a bag, the dark gap between heads, crossed arms, or a glimpse of somebody. Drawn, it would look
like none.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import takewhile
from typing import NamedTuple

import numpy as np

from ..imaging import dilate
from ..scene.context import with_context
from ..scene.scene import Detection, Keyframe, intersection, silhouettes, whole
from ..scene.strokes import cover_limbs
from .tuning import CERTAIN, INSTANT
from .votes.voters import is_drawn

_SECONDS = 3.0  # before and after, over which a track is judged
_FLEETING = 1.0  # seconds for which an uncertain shape must last
_RIM, _ENCLOSED = 3, 0.35  # cells around a silhouette, and the mean share of them from which others enclose it
_DOUBLE = 0.5  # mean share of a silhouette from which other figures show it already


class _Measured(NamedTuple):
    time: float
    keyframe: Keyframe
    shares: dict[int, float]  # by track, see `_enclosure`; -1 for those with landmarks
    overlaps: dict[int, float]  # by track, see `_overlaps`; only for those without head and joints


def without_enclosed(keyframes: Iterable[Keyframe]) -> Iterator[Keyframe]:
    """Yield keyframes in which such shapes are glimpses. Whoever has landmarks within seconds is not enclosed."""
    for now, near in with_context(map(_measured, keyframes), _SECONDS):
        shares = {key: np.array([each.shares[key] for each in near if key in each.shares]) for key in now.shares}
        enclosed = {key for key, each in shares.items() if each.min() >= 0 and each.mean() > _ENCLOSED}
        enclosed |= {key for key in now.shares if _is_fleeting(key, now, near)}
        moment = [each.overlaps for each in near if abs(each.time - now.time) <= INSTANT]
        enclosed |= {key for key in now.overlaps if np.mean([each[key] for each in moment if key in each]) > _DOUBLE}
        people = (each.as_glimpse() if each.track in enclosed else each for each in now.keyframe.detections)
        yield replace(now.keyframe, detections=tuple(people))


def _is_fleeting(key: int, now: _Measured, near: Sequence[_Measured]) -> bool:
    """Whether a track comes and goes within a shot, and has no landmarks in between."""
    index = [each.keyframe for each in near].index(now.keyframe)
    before, after = (len([*takewhile(lambda each: key in each.shares, near[index::way])]) for way in (-1, 1))
    run = near[index - before + 1 : index + after]
    if before > index or index + after == len(near) or any(each.shares[key] < 0 for each in run):
        return False
    seen = [one for each in run for one in each.keyframe.detections if one.track == key]
    is_cut = any(each.keyframe.flows is None for each in (run[0], near[index + after]))
    is_certain = seen[0].is_hand or np.mean([each.score for each in seen]) >= CERTAIN
    is_near = any(each.score >= CERTAIN and 2 * each.silhouette.any(1).sum() > now.keyframe.grid[0] for each in seen)
    least = 0 if is_near else INSTANT / 2 if is_certain else _FLEETING  # people do rush past the lens
    return not is_cut and run[-1].time - run[0].time < least


def _measured(keyframe: Keyframe) -> _Measured:
    people = [*filter(is_drawn, keyframe.detections)]
    known = [each for each in people if each.head is not None or each.keypoints is not None]
    shares = {each.track: -1.0 if each in known else _enclosure(each, known) for each in people}
    return _Measured(keyframe.time, keyframe, shares, dict(_overlaps(people, keyframe.grid)))


def _overlaps(people: Sequence[Detection], grid: tuple[int, int]) -> Iterator[tuple[int, float]]:
    """Yield the track of each shape, and its share on others' limbs and, unless it is a hand in front, their bodies."""
    shapes = [each for each in people if each.head is None and not each.has_joints]
    bodies, limbs = [each for each in people if shapes and each.has_joints], np.zeros(grid, bool)
    for each in bodies:
        cover_limbs(limbs, np.array(each.keypoints))
    figures = limbs | silhouettes(bodies, grid)
    for each in shapes:
        own = each.silhouette_in(whole(grid))
        yield each.track, float((limbs if each.is_hand else figures)[own].sum() / max(1, int(own.sum())))


def _enclosure(person: Detection, others: Sequence[Detection]) -> float:
    """The share of the rim of a silhouette that lies on others."""
    left, top, right, bottom = person.box
    box = left - _RIM, top - _RIM, right + _RIM, bottom + _RIM
    own = person.silhouette_in(box)
    rim = dilate(own, _RIM) & ~own
    theirs = [each.silhouette_in(box)[rim] for each in others if intersection(each.box, box)]
    return float(np.any(theirs, 0).sum() / max(1, int(rim.sum())))
