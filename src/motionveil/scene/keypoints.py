"""The layout of `Detection.keypoints` and `Detection.head`."""

from typing import NamedTuple

import numpy as np

from .._core.types import Float32Array

_JOINTS = ("shoulder", "elbow", "wrist", "pinky", "index", "thumb", "hip", "knee", "ankle", "heel", "toe")
_HAND = ("base", *(f"{finger}_{n}" for finger in ("thumb", "index", "middle", "ring", "pinky") for n in range(1, 5)))
KEYPOINTS = (
    *(f"{side}_{joint}" for joint in _JOINTS for side in ("left", "right")),
    *(f"{side}_hand_{point}" for side in ("left", "right") for point in _HAND),
)
"""The joints 11 to 32 of BlazePose, then the 21 landmarks of each hand."""
SHOULDER, ELBOW, WRIST, PINKY, INDEX, THUMB, HIP, KNEE, ANKLE, HEEL, TOE = range(0, 22, 2)
"""The indices on the left; add 1 for the right."""
BODY, HANDS = slice(0, 22), (slice(22, 43), slice(43, 64))
LIMBS = tuple([*range(start + side, stop, 2)] for start, stop in ((ELBOW, HIP), (KNEE, BODY.stop)) for side in (0, 1))
"""The joints of each arm from its elbow on, and of each leg from its knee on."""
FINGERS = ((0, 1, 2, 3, 4), (0, 5, 6, 7, 8), (0, 9, 10, 11, 12), (0, 13, 14, 15, 16), (0, 17, 18, 19, 20))
"""Chains of the landmarks of a hand, from its base to each fingertip."""
AHEAD = slice(5, 8)
"""The direction in which a `Head` faces, among its values."""
CONFIRMED = 0.99
"""`Head.eyes` of a head whose face the network has confirmed, at most."""
UPPER_ARM = 2.6
"""Its usual length, in radii of a head."""
VISIBLE = 0.5
"""The confidence from which a keypoint counts as seen."""
CLEAR = 0.7
"""The least confidence of a limb that other evidence bears out."""
SHAPED = 0.9
"""The confidence from which fingers are drawn as they are. Towards `VISIBLE`, they close into a plain hand."""
FAINT = 0.375
"""The confidence of a limb that may be there. It is covered, but not drawn."""
COVERED = 0.9 * FAINT  # confidence from which a limb is covered, with room for interpolation
_SATURATED = 0.45, 0.85  # true yaws between which the face network ceases to follow a turn
_FRONTAL = 0.2  # its own yaw below which it contradicts a profile


class Head(NamedTuple):
    """All that a scene holds of a head. It says nothing about the shape of the face.

    Attributes:
        x: Its centre, in cells.
        y: The same.
        radius: Half its width, in cells.
        down_x: The direction from crown to chin.
        down_y: The same.
        ahead_x: The direction in which it faces.
        ahead_y: The same.
        ahead_z: The same; negative towards the camera.
        eyes: How far they are open, from 0 to `CONFIRMED`; 1 if they were not seen. Below 0, only the outline is known,
            and it gets no face.
        mouth: How far it is open, from 0 to 1. In a keyframe, both are at rest; `Keyframe.faces` says how they move.
    """

    x: float
    y: float
    radius: float
    down_x: float
    down_y: float
    ahead_x: float
    ahead_y: float
    ahead_z: float
    eyes: float = 1.0
    mouth: float = 0.0

    @property
    def yaw(self) -> float:
        """Radians from facing the camera, towards the right of the picture if the head is upright."""
        ahead = complex(self.ahead_x, self.ahead_y) / direction(complex(self.down_x, self.down_y))
        return float(np.arctan2(-ahead.imag, -self.ahead_z))

    def with_yaw(self, yaw: float) -> Head:
        """A turned copy. It stays tilted up or down only as far as its yaw was right."""
        down = direction(complex(self.down_x, self.down_y))
        pitch = (complex(self.ahead_x, self.ahead_y) / down).real * max(0, np.cos(yaw - self.yaw))
        level = np.sqrt(max(0, 1 - pitch**2))
        ahead = complex(down * (pitch - 1j * level * np.sin(yaw)))
        return self._replace(ahead_x=ahead.real, ahead_y=ahead.imag, ahead_z=float(-level * np.cos(yaw)))

    def towards_profile(self, yaw: float) -> Head:
        """A head of the face network, given another estimate of its yaw. That network shows no profiles."""
        share = np.interp(abs(yaw), _SATURATED, (0, 1)) * np.clip(np.sign(yaw) * self.yaw / _FRONTAL, 0, 1)
        return self.with_yaw(self.yaw + share * (yaw - self.yaw)) if share else self


class Capsule(NamedTuple):
    """The shape of a thing in a hand: all within a radius of the line from centre - half to centre + half (x + iy)."""

    centre: complex
    half: complex
    radius: float

    @classmethod
    def of(cls, row: Float32Array) -> Capsule:
        """The inverse of `row`."""
        return cls(complex(*row[:2]), complex(*row[2:4]), float(row[4]))

    @property
    def row(self) -> Float32Array:
        """(5,), its numbers."""
        return np.array([self.centre.real, self.centre.imag, self.half.real, self.half.imag, self.radius], np.float32)

    @property
    def ends(self) -> tuple[complex, complex]:
        return self.centre - self.half, self.centre + self.half


def unit(vector: Float32Array) -> Float32Array:
    """A vector scaled to length 1; 0 stays 0."""
    return np.asarray(vector / (np.linalg.norm(vector) + 1e-6), np.float32)


def direction(vector: complex) -> complex:
    """A vector scaled to length 1; downwards if it is 0."""
    return vector / abs(vector) if vector else 1j


def reach_of(keypoints: Float32Array) -> float:
    """The length of an upper arm in cells, from whichever bones of (n, 4) keypoints are least foreshortened."""
    bones = (SHOULDER, SHOULDER + 1, 0.8), (SHOULDER, ELBOW, 0.9), (SHOULDER + 1, ELBOW + 1, 0.9), (SHOULDER, HIP, 0.52)
    lengths = [np.linalg.norm(keypoints[a, :2] - keypoints[b, :2]) * factor for a, b, factor in bones]
    return float(max(*lengths[:3], lengths[3] * (keypoints[HIP, 2] >= VISIBLE), 1.0))


def size_of_hand(hand: Float32Array) -> float:
    """The length of a palm in cells, from whichever of its sides is least foreshortened. hand: (21, 2 or more)."""
    sides = (0, 5, 1.0), (0, 17, 1.15), (5, 17, 1.55), (5, 8, 1.1), (1, 4, 1.0)
    return float(max(np.linalg.norm(hand[a, :2] - hand[b, :2]) * factor for a, b, factor in sides))


def middle_of_hand(hand: Float32Array) -> complex:
    """The mean of the landmarks (21, 2 or more) of a hand, as x + iy."""
    return complex(*hand[:, :2].mean(0))


def distance_of_hands(hand: Float32Array, other: Float32Array) -> float:
    """The mean distance between the landmarks (21, 4) of two hands, in palms of the second."""
    return float(np.linalg.norm((hand - other)[:, :2], axis=1).mean() / (size_of_hand(other) + 1e-6))


def hands_overlap(keypoints: Float32Array) -> bool:
    """Whether both wrists of keypoints (64, 4) are seen, with their hands in one place and the fingers of either."""
    are_seen = keypoints[WRIST : WRIST + 2, 2].min() >= VISIBLE and keypoints[BODY.stop :].any()
    return bool(are_seen and np.hypot(*(keypoints[INDEX] - keypoints[INDEX + 1])[:2]) < 0.6 * reach_of(keypoints))


def mirrored(keypoints: Float32Array) -> Float32Array:
    """Keypoints (64, 4) with left and right exchanged."""
    return np.concatenate([keypoints[np.arange(BODY.stop) ^ 1], keypoints[HANDS[1]], keypoints[HANDS[0]]])


def with_sides_of(keypoints: Float32Array, other: Float32Array) -> Float32Array:
    """Keypoints (64, 4) with left and right as in others. Networks confuse sides, often of the legs alone."""
    keypoints, legs = mirrored(keypoints) if is_mirrored(keypoints, other) else keypoints, np.arange(HIP, BODY.stop)
    straight, crossed = (np.hypot(*(keypoints[each] - other[legs])[:6, :2].T).sum() for each in (legs, legs ^ 1))
    return keypoints[np.r_[:HIP, legs ^ 1, BODY.stop : len(KEYPOINTS)]] if crossed < 0.8 * straight else keypoints


def is_mirrored(keypoints: Float32Array, other: Float32Array) -> bool:
    """Whether keypoints (64, 4) fit others better with left and right exchanged."""
    swapped = mirrored(keypoints)
    if keypoints[BODY].any() and other[BODY].any():
        offsets = [(each - other)[BODY, :2] for each in (keypoints, swapped)]
        straight, crossed = (float(np.abs(each - each.mean(0)).sum()) for each in offsets)
        # Seen from the side, limbs pass each other. Seen from the front, shoulders do not.
        one, two = (each[SHOULDER, :2] - each[SHOULDER + 1, :2] for each in (keypoints, other))
        is_reversed = one @ two < -0.25 * reach_of(keypoints) * reach_of(other)
        return crossed < (1 if is_reversed else 0.5) * straight

    def nearness(points: Float32Array) -> float:
        """Of hands to the other hands, or else to the other wrists."""
        wrists = (
            [each[hand.start if each[hand].any() else WRIST + side] for each in (points, other)]
            for side, hand in enumerate(HANDS)
        )
        size = max(size_of_hand(each[hand]) for each in (points, other) for hand in HANDS) + 1
        return sum(max(0.0, 3 * size - float(np.hypot(*(a - b)[:2]))) for a, b in wrists if a.any() and b.any())

    return nearness(swapped) > nearness(keypoints)
