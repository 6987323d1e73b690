"""Who stands in front of whom. People do not pass through each other, so the evidence is averaged over time."""

from __future__ import annotations

from collections.abc import Iterable

import cv2
import numpy as np

from .._core.types import Silhouette
from ..scene.keypoints import BODY, Head
from ..scene.scene import intersection
from .forearms import is_lone_hand, shows_fingers

_SECONDS = 0.8  # over which it is averaged
_DISTANT = 3.5  # ratio of the roots of two areas from which the smaller person is much farther away
_OUTWEIGHING = 20  # the weight of that: far more than `_nearness`, so that it wins within a few frames


class DepthOrder:
    """Sorts the people of one video. Call it once per frame."""

    def __init__(self) -> None:
        self._nearness: dict[int, float] = {}
        self._time = -np.inf

    def __call__(self, people: Iterable[Silhouette], time: float) -> list[Silhouette]:
        """People from back to front. time: in seconds."""
        memory, people = float(np.exp(-abs(time - self._time) / _SECONDS)), [*people]
        now = {each.number: _nearness(each) - _OUTWEIGHING * _is_distant(each, people) for each in people}
        self._nearness = {key: each + memory * (self._nearness.get(key, each) - each) for key, each in now.items()}
        self._time = time
        return sorted(people, key=lambda each: self._nearness[each.number])


def _is_distant(person: Silhouette, people: Iterable[Silhouette]) -> bool:
    """Whether somebody with a head is far smaller than another whom they overlap, more so than a baby in arms."""
    others = (each for each in people if person.head is not None and intersection(each.box, person.box))
    return any(each.shares.sum() > _DISTANT**2 * person.shares.sum() for each in others)


def _nearness(person: Silhouette) -> float:
    """Where two claim one place, joints and then a face are better evidence than who stands lower in the frame."""
    has_joints = person.keypoints is not None and bool(person.keypoints[BODY].any())
    has_face = person.head is not None and Head(*person.head.tolist()).eyes >= 0
    feet = person.box[1] + sum(cv2.boundingRect((person.shares > 0.5).view(np.uint8))[1::2])
    chin = 0.0 if person.head is None else float(person.head[1:3].sum())  # decides if the frame cuts off their feet
    reaches_in = not has_joints and shows_fingers(person) and is_lone_hand(person)  # nothing hides these fingers
    return 8 * reaches_in + 4 * has_joints + 2 * has_face + (feet + chin / 1000) / person.grid[0]
