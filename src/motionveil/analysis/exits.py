"""A head that leaves the frame for a moment does not stick to its edge.

The pose network squeezes it into the picture, and gaps are bridged within the picture. But flow follows it out.
This is the last stage, so that no cover depends on it: flow may just as well follow a hand that waves.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import islice, product
from typing import NamedTuple

import numpy as np

from .._core.types import Float32Array
from ..scene.context import with_context
from ..scene.scene import Detection, Keyframe
from .following import shift_of_head
from .people import is_cut_off
from .plausibility import has_face, with_former_head

_SECONDS = 1.5  # for which a head is followed
_VIEWS = 2  # that are tried on each side; the nearest may be a neck at the edge that DINOv2 took for a head
_DRIFT = 3.0  # radii by which the paths from before and after may miss each other
_ASTRAY = 0.5  # radii from that place, beyond which a head is moved there


class _Step(NamedTuple):
    """A keyframe, and by track its heads (10,) that the face network or DINOv2 has confirmed."""

    time: float
    keyframe: Keyframe
    confirmed: dict[int, Float32Array]


def with_exits(keyframes: Iterable[Keyframe], originals: Iterable[Keyframe]) -> Iterator[Keyframe]:
    """Yield keyframes in which heads that have left the frame are beyond it. Their former places stay covered.

    originals: the same keyframes before smoothing.
    """
    for now, near in with_context(map(_step, keyframes, originals, strict=False), _SECONDS):
        yield replace(now.keyframe, detections=tuple(_with_exit(each, now, near) for each in now.keyframe.detections))


def _step(keyframe: Keyframe, original: Keyframe) -> _Step:
    found = (each for each in original.detections if each.head is not None)
    tracks = {each.track for each in found if has_face(each) or each.turn is not None}
    heads = {each.track: each.head for each in keyframe.detections if each.head is not None and each.track in tracks}
    return _Step(keyframe.time, keyframe, heads)


def _with_exit(person: Detection, now: _Step, near: Sequence[_Step]) -> Detection:
    head, grid = person.head, now.keyframe.grid
    if head is None or person.track in now.confirmed or person.former_head is not None or not is_cut_off(person, grid):
        return person
    # One view alone may be of somebody else, or be dragged off by what passes in front.
    for (since, first), (until, second) in product(*(_places(person.track, now, near, side) for side in (-1, 1))):
        if np.linalg.norm(first - second) < _DRIFT * head[2]:
            place = first + since / (since + until) * (second - first)
            if ((place >= 0) & (place < grid[::-1])).all() or np.linalg.norm(place - head[:2]) < _ASTRAY * head[2]:
                break
            return replace(with_former_head(person, head, grid), head=np.r_[place, head[2:]])
    return person


def _places(track: int, now: _Step, near: Sequence[_Step], side: int) -> Iterator[tuple[float, Float32Array]]:
    """Yield for the nearest views of a head in a shot their distance in seconds, and where flow has that head now.

    side: -1 for earlier views, and 1 for later ones.
    """
    views = (each for each in near[::side] if side * (each.time - now.time) > 0 and track in each.confirmed)
    for time, _, heads in islice(views, _VIEWS):
        if (shift := shift_of_head(heads[track], time, now.time, [each.keyframe for each in near])) is not None:
            yield abs(time - now.time), heads[track][:2] + shift
