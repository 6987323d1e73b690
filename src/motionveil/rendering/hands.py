"""Hands: with the fingers that were seen, as a mitten if none were, and anything in between."""

from collections.abc import Sequence
from typing import NamedTuple

import numpy as np

from .._core.types import Float32Array
from ..scene.keypoints import FINGERS, direction, size_of_hand
from .tubes import Ball, Tube

_THUMB = 0.55  # greatest distance of a thumb from the axis of a mitten, relative to the length of its palm
# The joints of closed fingers along that axis, and the index, middle, ring and little finger across it.
_JOINTS, _COLUMNS = (1.0, 1.3, 1.5, 1.65), (0.25, 0.085, -0.085, -0.25)


class Mitten(NamedTuple):
    """A hand whose fingers are unknown.

    Attributes:
        wrist: In cells.
        along: From there to the knuckles.
        across: The distance of the thumb from that axis, relative to its length, with a sign.
        reach: See `reach_of`.
    """

    wrist: complex
    along: complex
    across: float
    reach: float

    @classmethod
    def of(cls, elbow: complex, wrist: complex, knuckles: complex, thumb: complex, reach: float) -> Mitten:
        """From the joints of the pose network. These end at the knuckles, so that they would look like a stump."""
        along = knuckles - wrist + 0.1 * (wrist - elbow)
        along = direction(along) * min(max(abs(along), 0.26 * reach), 0.36 * reach)
        return cls(wrist, along, min(max(2 * ((thumb - knuckles) / (along or 1)).imag, -_THUMB), _THUMB), reach)

    def tubes(self) -> list[Tube]:
        """Closed fingers, and the thumb."""
        wrist, along, across, reach = self
        palm = (((0.25 + 0.5j * each, 0.08), (1.75 - abs(each) + 0.95j * each, 0.036)) for each in _COLUMNS)
        thumb = (0.2, 0.075), (complex(0.95, across), 0.038)
        return [[Ball(wrist + place * along, 0, radius * reach) for place, radius in each] for each in (*palm, thumb)]

    def opened(self, hand: Float32Array, share: float) -> Float32Array:
        """Keypoints (21, 4) at this share of the way from closed fingers in the place of the mitten to a hand."""
        at = as_points(hand)
        side = 1 if ((at[5] - at[17]) * (at[9] - at[0]).conjugate()).imag > 0 else -1
        fingers = (complex(joint * (1 - column**2), side * column) for column in _COLUMNS for joint in _JOINTS)
        closed = self.wrist + self.along * np.r_[0, np.linspace(0.2, complex(1.05, side * _THUMB), 4), [*fingers]]
        points = closed + share * (np.array(at) - closed)
        return np.column_stack([points.real, points.imag, hand[:, 2:]]).astype(np.float32)


def as_points(keypoints: Float32Array) -> list[complex]:
    """The places of keypoints (n, 2 or more)."""
    return [complex(x, y) for x, y in keypoints[:, :2].tolist()]


def tubes_of(hand: Float32Array) -> list[Tube]:
    """The palm and the fingers of a hand (21, 4), whose wrist is at a depth of 0."""
    at, size, depths = as_points(hand), size_of_hand(hand), (hand[:, 3] - hand[0, 3]).tolist()
    # A palm that points at the camera is longer than it looks.
    size = float(np.clip(0.85 * np.linalg.norm((hand[9] - hand[0])[[0, 1, 3]]), size, 1.4 * size))
    width = min(0.112 * size, 0.085 * size + 2.6)  # small fingers are thicker than in life, to stay readable
    for tip in range(4, len(at), 4):  # the last landmark is the pad of a finger, not its end
        at[tip] += 0.1 * (at[tip] - at[tip - 1])
    at[1] += 0.25 * ((at[0] + at[9]) / 2 - at[1])  # the first landmark of the thumb lies on the edge of its ball

    def tube(joints: Sequence[int], radii: Sequence[float]) -> Tube:
        return [Ball(at[each], depths[each], radius * width) for each, radius in zip(joints, radii, strict=True)]

    fingers = (tube(each, (1.9, 1.25, 1.02, 0.9, 0.8)) for each in FINGERS[1:])
    webs = tube((2, 5), (1.1, 0.9)), tube((1, 5, 9, 13, 17), (1.7, 1.2, 1.2, 1.2, 1.1))
    return [tube(FINGERS[0], (1.9, 1.8, 1.25, 1.05, 0.9)), *fingers, *webs]
