"""The cells around limbs and fingers. They are covered, whether these are drawn or given up."""

import cv2
import numpy as np

from .._core.types import Float32Array, Mask
from .keypoints import (
    ANKLE,
    COVERED,
    ELBOW,
    FINGERS,
    HANDS,
    HIP,
    INDEX,
    KNEE,
    PINKY,
    SHAPED,
    SHOULDER,
    TOE,
    VISIBLE,
    WRIST,
    reach_of,
    size_of_hand,
)

_LIMB, _FIST = 0.18, 0.32  # radii of a limb, and around fingers that were not found; in upper arms
_FINGER = 0.22  # its radius, in palms


def stroke(covered: Mask, points: Float32Array, radius: float) -> None:
    """Add to a mask (rows, columns) a line through points (n, 2 or more), with a radius in cells."""
    line = np.rint(points[:, :2]).astype(np.int32)
    cv2.polylines(covered.view(np.uint8), [line], False, 1, int(np.clip(2 * radius + 3, 1, 9_999)))


def cover_limbs(covered: Mask, keypoints: Float32Array, *, is_doubted: bool = False) -> None:
    """Add to a mask (rows, columns) the limbs and fingers of keypoints (64, 4).

    is_doubted: whether they may be wrong. Then faint legs count, and the fingers may be elsewhere at their wrists.
    """
    reach = reach_of(keypoints)
    for side, hand in enumerate(keypoints[each] for each in HANDS):
        arm, leg = keypoints[np.add([[SHOULDER, ELBOW, WRIST, INDEX], [HIP, KNEE, ANKLE, TOE]], side)]
        if arm[2, 2] >= COVERED:
            stroke(covered, arm, _LIMB * reach)
            if is_doubted or hand[0, 2] < (1 + SHAPED) / 2:  # the joints end at the knuckles
                knuckles = (arm[3] + keypoints[PINKY + side]) / 2
                stroke(covered, np.stack([knuckles + 0.6 * (knuckles - arm[2])] * 2), _FIST * reach)
        if leg[2, 2] >= COVERED if is_doubted else leg[1:3, 2].min() >= VISIBLE:
            stroke(covered, leg, _LIMB * reach)
        for finger in FINGERS if hand[0, 2] >= COVERED else ():
            stroke(covered, hand[[*finger]], _FINGER * size_of_hand(hand))
