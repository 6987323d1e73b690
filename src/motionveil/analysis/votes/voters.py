"""The keyframes that vote in another one, and how much their votes count in each place."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple

import cv2
import numpy as np

from ... import imaging
from ..._core.types import Float32Array
from ...scene.context import with_context
from ...scene.motion import displacements, leads_outside, warped
from ...scene.scene import Detection, Keyframe
from ..tuning import NOISE

_SECONDS = 2.0  # before and after
_SPACING, _THINNING = 0.15, 0.35  # least time between two keyframes that vote: in seconds, and relative to their age
_SPAN = 0.225  # seconds for which one vote stands; a keyframe has up to three
_AGE = 1.5  # seconds in which a vote loses a factor of e, even if nothing changes
_DOUBT = 4.0  # factors of e that it loses in a step over a cell of the flow in which everything looks different
_CAMERA = 0.25  # share of the camera's motion that counts as travel; flow follows it well


class Voter(NamedTuple):
    """Another keyframe of the same shot.

    Attributes:
        people: Those who have a figure in it, by track.
        maps: (h, w, 4), spanning the grid: x and y of the flow to it, and the length of the way there, all in cells;
            and the log of the weight of a vote that does not travel.
        scale: Cells of the maps per cell of the grid, as x and y.
    """

    people: Mapping[int, Detection]
    maps: Float32Array
    scale: Float32Array

    def at(self, points: Float32Array, travel: float) -> tuple[Float32Array, Float32Array]:
        """The flow (n, m, 2) to this keyframe at points (n, m, 2), and the logs of the weights (n, m) of its votes.

        travel: the cells over which these lose a factor of e. Flow lags, so that what is fast has only its own vote.
        """
        values = imaging.sample(self.maps, (points + np.float32(0.5)) * self.scale - np.float32(0.5))
        return values[..., :2], values[..., 3] - values[..., 2] / np.float32(travel + NOISE / 4)

    def fetched(self, points: Float32Array) -> Float32Array:
        """Where points (n, 2) of this keyframe lie in the one in which it votes."""
        guess = points - self.at(points[None], 1)[0]
        return points - self.at(guess, 1)[0][0]


class _Step(NamedTuple):
    """A keyframe. maps: those of a `Voter` in their own cells, from the one before it and back; none at a cut."""

    time: float
    keyframe: Keyframe
    people: Mapping[int, Detection]
    maps: tuple[Float32Array, ...]


def is_drawn(person: Detection) -> bool:
    """Whether somebody gets a figure."""
    return bool(person.number and not person.is_glimpse and person.silhouette.any())


def with_voters(keyframes: Iterable[Keyframe]) -> Iterator[tuple[Keyframe, list[Voter]]]:
    """Yield each keyframe with those that vote in it."""
    for now, near in with_context(map(_step, keyframes), _SECONDS):
        index = [each.keyframe for each in near].index(now.keyframe)
        yield now.keyframe, [*_voters(near, index, 1), *_voters(near, index, -1)] if now.people else []


def _step(keyframe: Keyframe) -> _Step:
    people = {each.track: each for each in keyframe.detections if is_drawn(each)}
    if keyframe.flows is None:
        return _Step(keyframe.time, keyframe, people, ())
    to_first, to_last = displacements(keyframe.flows)
    onwards, back, size = to_last[0], to_first[-1], keyframe.flows.shape[2:0:-1]
    mask = keyframe.changed if keyframe.unexplained is None else keyframe.unexplained
    doubt = cv2.resize(mask.astype(np.float32), size, interpolation=cv2.INTER_AREA)
    camera = np.median(back[::4, ::4], (0, 1))
    travel = np.linalg.norm(back - camera, axis=2) + _CAMERA * np.linalg.norm(camera)
    costs = np.dstack([travel, -_DOUBT * doubt]).astype(np.float32)
    maps = np.dstack([onwards, warped(costs, onwards)]), np.dstack([back, costs])
    return _Step(keyframe.time, keyframe, people, maps)


def _voters(near: Sequence[_Step], index: int, way: int) -> Iterator[Voter]:
    """Yield keyframes before (way -1) or after (1) the one at an index."""
    now, grid, last = near[index].time, near[index].keyframe.grid, 0.0
    maps = flow = None
    for other in range(index + way, len(near) if way > 0 else -1, way):
        if not (both := near[max(other, other - way)].maps):  # the later one holds what happened between the two
            return
        maps = both[way < 0] if maps is None or flow is None else maps + warped(both[way < 0], flow)
        flow, age = cv2.merge(cv2.split(maps)[:2]), abs(near[other].time - now)
        if other == index + way or age - last >= max(_SPACING, _THINNING * last):
            x, y = scale = np.divide(maps.shape[:2], grid, dtype=np.float32)[::-1]
            scaled = cv2.multiply(maps, (1 / float(x), 1 / float(y), 1 / float(y), 1))
            scaled[..., 3] += np.log(np.clip((age - last) / _SPAN, 1, 3)) - age / _AGE - 20 * leads_outside(flow)
            yield Voter(near[other].people, scaled, scale)
            last = age
