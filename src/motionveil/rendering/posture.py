"""From keypoints to the limbs of a figure: which are drawn, how thick they are, and what hides them."""

from collections.abc import Sequence
from typing import NamedTuple

import numpy as np

from .._core.types import BODY_PARTS, Float32Array, Silhouette
from ..scene.keypoints import (
    ANKLE,
    BODY,
    CLEAR,
    ELBOW,
    FAINT,
    HANDS,
    HEEL,
    HIP,
    INDEX,
    KEYPOINTS,
    KNEE,
    PINKY,
    SHAPED,
    SHOULDER,
    THUMB,
    TOE,
    VISIBLE,
    WRIST,
    Head,
    direction,
    reach_of,
)
from .hands import Mitten, as_points
from .layers import Colour, Stroke

_TORSO = 1 + BODY_PARTS.index("torso")
LEG_RADII = 0.26, 0.19, 0.13, 0.12, 0.1  # at hip, knee, ankle, heel and toe, in lengths of an upper arm
_TOE_CAP, _SIDEWAYS = (
    0.165,
    (0.15, 0.45),
)  # that of a toe from the front, and how far it sticks out until it is in profile
_FOREARM, _SPAN = 1.3, 3.2  # longest distances to a hand from elbow and shoulder, in lengths of an upper arm
_BEHIND = 0.7, 1.2  # depths of a wrist beyond the shoulders between which the body hides it, in the same unit
_BEFORE = 0.3, 0.45  # leads of an upper arm over the middle of the shoulders between which it hides the head
_NEAR_SIDE = 1.0, 1.3  # those of an elbow between which its arm comes to be on the side of the camera
_OUT = 0.55, 0.7  # sideways distances from a shoulder between which its wrist comes to reach out
_OF_LEG, _OF_AREA = 0.38, 0.37  # usual length of an upper arm, relative to a leg and to the root of the area of a body
_FREE = 0.3  # share of an upper arm that the body leaves to the sleeve that is drawn over it


class Side(NamedTuple):
    """The limbs on one side.

    Attributes:
        arm: Shoulder, elbow, wrist and knuckles.
        mitten: What is drawn if there is no hand.
        opacity: Of the arm; 0 if it was not seen.
        hand: Its keypoints (21, 4); None if it was not seen.
        leg: Hip, knee, ankle, heel and toe.
        seen: How many of them were seen, from the hip.
        hidden: From 0 if the forearm is in front of the body, to 1 if it is behind.
        sleeve: From 0 to 1, how clearly the upper arm stands out from the body.
        nearness: From 0 to 1, how clearly it is nearer than the middle of the shoulders.
        reaching: How clearly the arm is on the side of the camera, and reaches out: -1 to the left, 1 to the right.
    """

    arm: list[complex]
    mitten: Mitten
    opacity: float
    hand: Float32Array | None
    leg: list[complex]
    seen: int
    hidden: float
    sleeve: float
    nearness: float
    reaching: float

    @property
    def sleeve_ends(self) -> tuple[complex, complex]:
        """The ends of the part of an upper arm that is drawn with the body. Without a forearm, that is all of it."""
        return self.arm[0], self.arm[1] + _FREE * self.opacity * (self.arm[0] - self.arm[1])


class Posture(NamedTuple):
    """limbs: the farther first. reach: see `reach_of`. others: heads behind it. has_torso: to draw."""

    limbs: list[Side]
    has_joints: bool
    reach: float
    head: Head | None
    others: Sequence[Head]
    has_torso: bool

    @property
    def sides(self) -> list[Side]:
        """The limbs that have bones; none without joints."""
        return self.limbs if self.has_joints else []

    @property
    def hands(self) -> list[Float32Array]:
        return [each.hand for each in self.limbs if each.hand is not None]

    @property
    def spine(self) -> tuple[complex, complex]:
        """The middle of the shoulders, and that of the hips."""
        return sum(each.arm[0] for each in self.sides) / 2, sum(each.leg[0] for each in self.sides) / 2

    @property
    def lacks_arm(self) -> bool:
        """Whether joints show fewer than two. Nobody has a third."""
        return any(each.opacity <= 0.5 for each in self.sides)

    def slimmest_leg(self, side: Side) -> Stroke:
        """A shoe is wider than it is high. With the same toe from the front as from the side, a leg ends in a peg."""
        _, knee, ankle, heel, toe = side.leg
        sideways = abs(((toe - heel) / direction(ankle - knee)).imag) / self.reach
        return self.stroke(
            side.leg, [*LEG_RADII[:-1], float(np.interp(sideways, _SIDEWAYS, (_TOE_CAP, LEG_RADII[-1])))]
        )

    def stroke(self, points: Sequence[complex], radii: Sequence[float], value: Colour | float = 255) -> Stroke:
        """A stroke whose radii are given in lengths of an upper arm."""
        return Stroke(points, [self.reach * each for each in radii], value)


def posture_of(person: Silhouette, head: Head | None, others: Sequence[Head]) -> Posture:
    """The posture of somebody with this head."""
    keypoints = np.zeros((len(KEYPOINTS), 4), np.float32) if person.keypoints is None else person.keypoints
    # The depths of knees that are out of view are noise, by which two hands would pass through each other.
    shown = float(np.interp(keypoints[KNEE:ANKLE, 2].max(), (FAINT, CLEAR), (0, 1)))
    order = sorted((0, 1), key=lambda side: -keypoints[WRIST + side, 3] - shown * keypoints[KNEE + side, 3])
    sides, reach = [_side(keypoints, side) for side in order], reach_of(keypoints)
    if all(each.seen < 3 for each in sides):  # without any foot, the pose network makes up knees
        sides = [each._replace(seen=min(each.seen, 1)) for each in sides]
    # A trunk that points at the camera looks short. If legs and area agree on more, the figure would be a stick.
    leg = max(abs(np.diff(each.leg[:3])).sum() * (each.seen > 2) for each in sides)
    reach = float(np.clip(min(_OF_LEG * leg, _OF_AREA * float(person.shares.sum()) ** 0.5), reach, 1.5 * reach))
    return Posture(sides, bool(keypoints[BODY, 2].max() >= VISIBLE), reach, head, others, _TORSO in person.parts)


def _side(keypoints: Float32Array, side: int) -> Side:
    at, seen, hand = as_points(keypoints[BODY][side::2]), keypoints[BODY][side::2, 2].tolist(), keypoints[HANDS[side]]
    has_hand, reach = bool(hand[0, 2] >= VISIBLE), reach_of(keypoints)
    knuckles, shaped = (at[PINKY // 2] + at[INDEX // 2]) / 2, float(has_hand)
    mitten = Mitten.of(at[ELBOW // 2], at[WRIST // 2], knuckles, at[THUMB // 2], reach)
    if has_hand and seen[WRIST // 2] >= VISIBLE and hand[0, 2] < SHAPED:
        hand = mitten.opened(hand, shaped := float(np.interp(hand[0, 2], (VISIBLE, SHAPED), (0, 1))))
    wrist, joints = complex(*hand[0, :2]) if has_hand else at[WRIST // 2], (HIP, KNEE, ANKLE, HEEL, TOE)
    arm = [at[SHOULDER // 2], at[ELBOW // 2], wrist, knuckles]
    # Arms fade, so that none appears at once.
    opacity = float(any(seen)) if has_hand else min(max(4 * (seen[WRIST // 2] - VISIBLE + 0.1), 0.0), 1.0)
    opacity *= abs(wrist - arm[0]) < _SPAN * reach  # or else the hand is somebody else's
    # Hands are found more reliably than elbows. If a forearm is too long, the elbow gives way.
    arm[1] += ((arm[0] + wrist) / 2 - arm[1]) * min(max(abs(wrist - arm[1]) / reach - _FOREARM, 0.0), 1.0)
    count = next((index for index, joint in enumerate(joints[:3]) if seen[joint // 2] < VISIBLE), len(joints))
    depth = (keypoints[WRIST + side, 3] - keypoints[SHOULDER:ELBOW, 3].mean()) / reach
    leg, hidden = [at[each // 2] for each in joints], (1 - shaped) * float(np.interp(depth, _BEHIND, (0, 1)))
    sleeve = max(opacity, float(np.interp(seen[ELBOW // 2], (0.4, 0.8), (0, 1)))) * (1 - hidden)
    lead = (keypoints[SHOULDER:ELBOW, 3].mean() - keypoints[[SHOULDER + side, ELBOW + side], 3].max()) / reach
    nearness = float(np.interp(lead, _BEFORE, (0, 1)))
    out, ahead = (wrist - arm[0]).real / reach, (keypoints[:ELBOW, 3].mean() - keypoints[ELBOW + side, 3]) / reach
    reaching = float(np.sign(out) * np.interp(abs(out), _OUT, (0, 1)) * np.interp(ahead, _NEAR_SIDE, (0, 1)))
    return Side(arm, mitten, opacity, hand if has_hand else None, leg, count, hidden, sleeve, nearness, reaching)
