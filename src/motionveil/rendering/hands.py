"""Hands: with the fingers that were seen, as a mitten if none were, and anything in between."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

import cv2
import numpy as np

from .._core.types import Float32Array, Silhouette
from ..scene.keypoints import FINGERS, size_of_hand
from .heads import SKIN
from .layers import Colour, Layer, direction
from .tubes import Ball, Tube

_THUMB = 0.55  # greatest distance of a thumb from the axis of a mitten, relative to the length of its palm
# The joints of closed fingers along that axis, and the index, middle, ring and little finger across it.
_JOINTS, _COLUMNS = (0.7, 0.92, 1.08, 1.2), (0.21, 0.07, -0.07, -0.21)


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
        along = direction(along) * min(max(abs(along), 0.22 * reach), 0.36 * reach)
        return cls(wrist, along, min(max(2 * ((thumb - knuckles) / (along or 1)).imag, -_THUMB), _THUMB), reach)

    def tubes(self) -> list[Tube]:
        """Closed fingers, and the thumb."""
        wrist, along, across, reach = self
        palm = (((0.35 + 0.7j * each, 0.08), (1.5 - abs(each) + 1.05j * each, 0.034)) for each in _COLUMNS)
        thumb = (0.2, 0.075), (complex(0.75, across), 0.038)
        return [[Ball(wrist + place * along, 0, radius * reach) for place, radius in each] for each in (*palm, thumb)]

    def opened(self, hand: Float32Array, share: float) -> Float32Array:
        """Keypoints (21, 4) at this share of the way from closed fingers in the place of the mitten to a hand."""
        at = as_points(hand)
        side = 1 if ((at[5] - at[17]) * (at[9] - at[0]).conjugate()).imag > 0 else -1
        fingers = (complex(joint, side * column) for column in _COLUMNS for joint in _JOINTS)
        closed = self.wrist + self.along * np.r_[0, np.linspace(0.2, complex(0.8, side * _THUMB), 4), [*fingers]]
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


def guessed_forearm(hand: Float32Array, person: Silhouette) -> Tube:
    """The part of a forearm in line with a hand, as far as the silhouette or the picture goes."""
    size, wrist = size_of_hand(hand), complex(*hand[0, :2])
    end, step = wrist, 0.1 * size * direction(wrist - complex(*hand[9, :2]))
    for _ in range(14):
        column, row = int(end.real) - person.box[0], int(end.imag) - person.box[1]
        is_in_box = 0 <= row < person.shares.shape[0] and 0 <= column < person.shares.shape[1]
        is_in_picture = 0 <= end.real < person.grid[1] and 0 <= end.imag < person.grid[0]
        end += step * bool(person.shares[row, column] > 0 if is_in_box else not is_in_picture)
    return [Ball(end, 0.3 * abs(end - wrist), 0.25 * size + 0.06 * abs(end - wrist)), Ball(wrist, 0, 0.25 * size)]


def merging(layer: Layer, hand: Float32Array) -> Layer:
    """A hand whose forearm fades into the body behind it. Its direction is a guess, and it would end in a stump."""
    wrist, size = complex(*hand[0, :2]), size_of_hand(hand)
    back, (x, y) = direction(wrist - complex(*hand[9, :2])), layer.window.offsets(wrist)
    start = max(((each - wrist) / back).real for each in as_points(hand))
    beyond = (x * back.real + y * back.imag - start) / (size or 1)
    return layer._replace(fading=np.interp(beyond, (0.15, 0.8), (1, 0)).astype(np.float32))


def in_sleeve(layer: Layer, forearm: Tube, top: Colour) -> Layer:
    """A hand whose forearm has the colour of the top. Bare, and without an upper arm, it would look severed."""
    (end, _, radius), (wrist, *_) = forearm
    back, sleeve = radius * direction(end - wrist), np.zeros(layer.window.shape, np.uint8)
    layer.window.fill(
        sleeve, np.array([wrist, wrist, end, end]) + back * np.array([0.8 + 2j, 0.8 - 2j, 2 - 2j, 2 + 2j]), 1
    )
    dyed = cv2.multiply(layer.pixels, (*np.divide(top, SKIN).tolist(), 1))
    return layer._replace(pixels=cv2.copyTo(dyed, sleeve, layer.pixels)) if abs(end - wrist) > radius else layer
