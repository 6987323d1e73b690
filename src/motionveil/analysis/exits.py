"""A head that leaves the frame does not stick to its edge.

The pose network squeezes it into the picture, and gaps are bridged within the picture. But the silhouette shows how
much of it is left, and flow follows it out.
This is the last stage, so that no cover depends on it: flow may just as well follow a hand that waves.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import islice, product
from typing import NamedTuple

import numpy as np

from .._core.types import Float32Array
from ..scene.context import with_context
from ..scene.keypoints import AHEAD, Head, unit
from ..scene.scene import HEAD, Detection, Keyframe, has_values
from .following import shift_of_head
from .people import is_cut_off
from .plausibility import has_face, with_former_head

_SECONDS = 1.5  # for which a head is followed
_VIEWS = 2  # that are tried on each side; the nearest may be a neck at the edge that DINOv2 took for a head
_DRIFT = 3.0  # radii by which the paths from before and after may miss each other
_ASTRAY = 0.5  # radii from that place, beyond which a head is moved there
_CUT = 1.2  # radii from a side of the frame within which that may cut a head
_BACK = 0.9  # least distance from the centre of a head to its outline, in its radii
_SINKING = 0.4  # radii by which it may sink meanwhile; networks put it on the shoulder that is still in view
_MEMORY = 0.4, 1.2  # seconds since it was whole, between which its turn is forgotten
_ALONE = 0.25, 0.6  # shares of a silhouette between which its head comes to tell the size of the drawn one
_RISE = 2.0, 3.0  # the same for the radii by which it is higher at another time
_HAIR, _GROWTH = 1.2, 1.5  # half the width of a head with its hair in radii, and the factor by which it may grow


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
        people = (_with_cut_head(_with_exit(each, now, near), now, near) for each in now.keyframe.detections)
        yield replace(now.keyframe, detections=tuple(_with_rising_head(each, now, near) for each in people))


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


def _with_cut_head(person: Detection, now: _Step, near: Sequence[_Step]) -> Detection:
    """A head that a side of the frame cuts is no farther in than its silhouette, and turned as when it was whole."""
    grid = now.keyframe.grid
    if person.head is None or has_face(person) or not _is_cut(person.head, grid[1]):
        return person
    head, views = person.head.copy(), (each for each in _heads_of(person, now, near) if not _is_cut(each[1], grid[1]))
    seconds, last = min(views, key=lambda each: each[0], default=(np.inf, head))
    x, y, radius = head[:3].tolist()
    if (weight := np.interp(seconds, _MEMORY, (1, 0))) and min(Head(*each).eyes for each in (head, last)) >= 0:
        head[AHEAD] = unit(head[AHEAD] + weight * (last[AHEAD] - head[AHEAD]))
    if person.track not in now.confirmed:
        y -= weight * np.clip(y - last[1] - _SINKING * radius, 0, radius)
    inwards = 1 if x < grid[1] / 2 else -1
    rows = person.silhouette_in((0, round(y - radius / 2), grid[1], round(y + radius / 2) + 1))[:, ::inwards]
    width = np.median((rows[:, : int(3 * radius) + 1] * np.arange(1, min(grid[1], int(3 * radius) + 1) + 1)).max(1))
    place = (inwards < 0) * grid[1] + inwards * (width - _BACK * radius)
    is_movable = min(x, grid[1] - x) < radius and 0 < y < grid[0] and person.former_head is None  # one is kept covered
    if is_movable and inwards * place < inwards * x:
        person, head[:2] = with_former_head(person, person.head, grid), (place, y)
    return person if np.allclose(head, np.array(person.head), atol=1e-4) else replace(person, head=head)


def _with_rising_head(person: Detection, now: _Step, near: Sequence[_Step]) -> Detection:
    """A head that rises into the frame is as large as its parts. Networks fit a whole bust into these."""
    grid = now.keyframe.grid
    if person.head is None or has_face(person) or person.has_joints or person.top <= 0 or person.box[3] < grid[0]:
        return person
    is_head, head = has_values(person.cells, HEAD), person.head.copy()
    rise = max(head[1] - each[1] for _, each in _heads_of(person, now, near)) / head[2]
    share = int(is_head.sum()) / max(1, int(person.silhouette.sum()))
    weight = np.interp(rise, _RISE, (0, 1)) * np.interp(share, _ALONE, (0, 1))
    if not weight or (radius := min(is_head.sum(1).max() / 2 / _HAIR, _GROWTH * head[2])) <= head[2]:
        return person
    head[1:3] += weight * (radius - head[2])  # its crown stays
    return replace(with_former_head(person, person.head, grid), head=head)


def _heads_of(person: Detection, now: _Step, near: Sequence[_Step]) -> Iterator[tuple[float, Float32Array]]:
    """Yield somebody's heads (10,) in the same shot, each with its distance in seconds."""
    cuts = [each.time for each in near if each.keyframe.flows is None]
    for time, keyframe, _ in (each for each in near if all((each.time < cut) == (now.time < cut) for cut in cuts)):
        own = (each.head for each in keyframe.detections if each.track == person.track)
        yield from ((abs(time - now.time), each) for each in own if each is not None)


def _is_cut(head: Float32Array, width: int) -> bool:
    return bool(min(head[0], width - head[0]) < _CUT * head[2])


def _places(track: int, now: _Step, near: Sequence[_Step], side: int) -> Iterator[tuple[float, Float32Array]]:
    """Yield for the nearest views of a head in a shot their distance in seconds, and where flow has that head now.

    side: -1 for earlier views, and 1 for later ones.
    """
    views = (each for each in near[::side] if side * (each.time - now.time) > 0 and track in each.confirmed)
    for time, _, heads in islice(views, _VIEWS):
        if (shift := shift_of_head(heads[track], time, now.time, [each.keyframe for each in near])) is not None:
            yield abs(time - now.time), heads[track][:2] + shift
