"""A hand has one owner, but the hand network finds it from every wrist nearby."""

from dataclasses import replace

import numpy as np

from .._core.types import Float32Array
from ..scene.keypoints import HANDS, INDEX, PINKY, VISIBLE, WRIST
from ..scene.scene import Detection, Keyframe
from .landmarks import is_same_hand
from .plausibility import corrected


def without_double_hands(keyframe: Keyframe) -> Keyframe:
    """Of the people who share a hand, the one whose joints fit it best keeps it. It stays covered for all."""
    points = {each: np.array(each.keypoints) for each in keyframe.detections if each.number and each.has_joints}
    arms = [(each, side) for each in points for side in (0, 1) if points[each][HANDS[side].start, 2] >= VISIBLE]
    taken = list[tuple[Detection, Float32Array]]()
    for person, side in sorted(arms, key=lambda each: _misfit(*each)):
        hand = points[person][HANDS[side]]
        if any(is_same_hand(hand, other) for owner, other in taken if owner is not person):  # their own may be clasped
            hand[:] = 0
        else:
            taken.append((person, hand))
    people = (corrected(each, points[each], keyframe.grid) if each in points else each for each in keyframe.detections)
    return replace(keyframe, detections=tuple(people))


def _misfit(person: Detection, side: int) -> float:
    """The cells between a hand and the wrist and knuckles that the pose network gives it; more if it is unsure."""
    keypoints = np.array(person.keypoints)
    hand, (wrist, *knuckles) = keypoints[HANDS[side]], keypoints[np.add([WRIST, INDEX, PINKY], side)]
    offsets = hand[[0, 9]] - (wrist, np.mean(knuckles, 0))
    return float(np.hypot(*offsets[:, :2].T).sum() / (wrist[2] + 0.1))
