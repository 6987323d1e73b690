"""Who is in front of whom. People do not pass through each other, so the order of a pair lasts while they overlap."""

from collections.abc import Iterable
from itertools import combinations
from typing import NamedTuple

import cv2
import numpy as np

from .._core.types import BODY_PARTS, Silhouette
from ..scene.keypoints import BODY, Head
from ..scene.scene import Box, area, intersection
from .forearms import is_lone_hand, shows_fingers

_LEG = 1 + BODY_PARTS.index("leg")
_OVERLAPS = 0.3, 0.8  # shares of the smaller box in the other,
_SECONDS = 0.15, 1.2  # and the times over which the evidence is then averaged
_DISTANT = 3.5  # ratio of the roots of two areas from which the smaller person is much farther away
_OUTWEIGHING = 10.0  # the weight of that, so that it wins within a few frames
_LEGS = 0.25  # their least share of somebody whose feet are seen
_HEADS = 0.2, 0.6  # logs of the ratio of two heads between which the larger comes to be nearer; less is a child
_HYSTERESIS = 0.15  # the evidence that the last order has on its side
_SLIVER = 0.7  # ratio of the roots of two areas below which the smaller may be mostly hidden, and its feet misplaced
_STEP = 0.1  # by which feet are clearly lower than others, relative to the root of the area of a body


class _Cues(NamedTuple):
    """What tells somebody's depth. box: tight. size: the root of their area. rank: how clearly they are seen."""

    box: Box
    size: float
    head: Head | None
    rank: int
    stands: bool


class DepthOrder:
    """Sorts the people of one video. Call it once per frame."""

    def __init__(self) -> None:
        self._leads: dict[tuple[int, int], float] = {}
        self._time = -np.inf

    def __call__(self, people: Iterable[Silhouette], time: float) -> list[Silhouette]:
        """People from back to front. time: in seconds."""
        people, last, seconds = sorted(people, key=lambda each: each.number), self._leads, abs(time - self._time)
        self._leads, self._time, leads = {}, time, np.zeros((len(people), len(people)))
        for (first, one), (second, two) in combinations(enumerate(map(_cues_of, people)), 2):
            if intersection(people[first].box, people[second].box):
                pair, now = (people[first].number, people[second].number), _lead(one, two)
                now += _HYSTERESIS * np.sign(last.get(pair, 0))
                shared = intersection(one.box, two.box)
                overlap = area(shared) / min(area(one.box), area(two.box)) if shared else 0
                memory = np.exp(-seconds / np.interp(overlap, _OVERLAPS, _SECONDS))
                leads[first, second] = self._leads[pair] = np.clip(now + memory * (last.get(pair, now) - now), -1, 1)
        return [people[each] for each in _from_the_back(leads - leads.T)]


def _from_the_back(leads: np.ndarray) -> Iterable[int]:
    """Sort topologically, given by how much (n, n) each is in front of each. A cycle breaks at its weakest link."""
    rest = [*range(len(leads))]
    while rest:
        yield rest.pop(leads[np.ix_(rest, rest)].clip(0).sum(1).argmin())


def _cues_of(person: Silhouette) -> _Cues:
    mask, head = person.shares > 0.5, None if person.head is None else Head(*person.head.tolist())
    x, y, width, height = np.add(cv2.boundingRect(mask.view(np.uint8)), (*person.box[:2], 0, 0)).tolist()
    has_joints = person.keypoints is not None and bool(person.keypoints[BODY].any())
    reaches_in = not has_joints and shows_fingers(person) and is_lone_hand(person)  # nothing hides these fingers
    rank, cells = 4 * reaches_in + 2 * has_joints + (head is not None and head.eyes >= 0), np.count_nonzero(mask)
    stands = (has_joints or head is not None) and bool((person.parts[mask] == _LEG).sum() > _LEGS * cells)
    return _Cues((x, y, x + width, y + height), float(cells**0.5), head, rank, stands)


def _lead(one: _Cues, two: _Cues) -> float:
    """The evidence that one is in front of the other: 1 is clear, and -1 is the opposite.

    Of two who stand, the nearer has the lower feet. Otherwise, they have the larger head, and more landmarks.
    """
    small, large = sorted((one, two), key=lambda each: each.size)
    if small.head is not None and large.size > _DISTANT * small.size:  # more so than a baby in arms
        return _OUTWEIGHING if large is one else -_OUTWEIGHING
    feet = float(np.clip((one.box[3] - two.box[3]) / (_STEP * large.size + 1), -1, 1))
    rest = float(np.sign(one.rank - two.rank)) or feet / 2
    if one.head and two.head:
        ratio, chins = np.log(one.head.radius / two.head.radius), sum(one.head[1:3]) - sum(two.head[1:3])
        rest += float(np.sign(ratio) * np.interp(abs(ratio), _HEADS, (0, 2)) + np.sign(chins) / 100)
    return feet + rest / 10 if one.stands and two.stands and small.size > _SLIVER * large.size else rest
