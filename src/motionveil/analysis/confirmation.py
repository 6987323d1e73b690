"""A limb is real if it explains a piece of the silhouette that nothing else does, however unsure the network is."""

from __future__ import annotations

from dataclasses import replace

import cv2
import numpy as np

from .._core.types import BODY_PARTS, Float32Array, Mask
from ..scene.keypoints import ANKLE, CLEAR, ELBOW, HIP, KNEE, SHOULDER, VISIBLE, WRIST, reach_of
from ..scene.scene import HEAD, Detection, Keyframe, has_values
from .bodies import TRUNK
from .plausibility import share_beyond_bones

_LEG = 1 + BODY_PARTS.index("leg")
_ARMS, _LEGS = (np.add(each, [[0], [1]]) for each in ((SHOULDER, ELBOW, WRIST), (HIP, KNEE, ANKLE)))
_REACH = 6  # least length of an upper arm, in cells; other lengths are in upper arms
_FLESH = 0.7, 0.5  # widths of what the outline of a trunk explains, and of what a limb does
_FOREARM, _THIGH, _SHIN = 0.45, 1.0, 0.85  # least lengths; a shorter bone fits anywhere
_ON_ARM, _ON_LEG = 0.6, 0.8  # least shares of bones that lie on such a piece
_BEYOND = 0.05  # largest share of the legs that is far from all bones; with more, both may lie on one leg


def with_confirmed_limbs(keyframe: Keyframe) -> Keyframe:
    """Raise the confidence of limbs that their silhouette bears out. No joint moves, and none loses confidence."""
    people = (_confirmed(each, keyframe.grid) if each.has_joints else each for each in keyframe.detections)
    return replace(keyframe, detections=tuple(people))


def _confirmed(person: Detection, grid: tuple[int, int]) -> Detection:
    if (reach := reach_of(keypoints := np.array(person.keypoints))) < _REACH:
        return person

    def share_on(mask: Mask, bone: np.ndarray, least: float) -> float:
        """Of the part of a bone that is in the frame; 0 if it is shorter than a length, or hardly in the frame."""
        points = np.linspace(*keypoints[bone, :2], 10)
        cells = np.rint(points[((points >= 0) & (points + 1 < grid[::-1])).all(1)] - person.box[:2]).astype(int)
        x, y = cells[((cells >= 0) & (cells < mask.shape[::-1])).all(1)].T
        is_telling = len(cells) >= 3 and np.linalg.norm(points[-1] - points[0]) >= least * reach
        return float(mask[y, x].sum() / len(cells)) if is_telling else 0.0

    legs, is_leg = [each for each in _LEGS if keypoints[each[1:], 2].min() < CLEAR], person.cells == _LEG
    for leg in legs if legs and share_beyond_bones(person, [_LEG]) < _BEYOND else ():
        if min(share_on(person.silhouette, leg[:2], _THIGH), share_on(is_leg, leg[1:], _SHIN)) >= _ON_LEG:
            keypoints[leg[1:], 2] = keypoints[leg[1:], 2].clip(CLEAR)
    # Two arms may lie on one piece. The likelier gets it.
    for arm in sorted(_ARMS, key=lambda each: -keypoints[each[2], 2]):
        if keypoints[arm[2], 2] < CLEAR and share_on(_unexplained(person, keypoints, arm), arm[1:], _FOREARM) >= _ON_ARM:
            keypoints[arm[1:], 2] = keypoints[arm[1:], 2].clip(CLEAR)
    return replace(person, keypoints=keypoints)


def _unexplained(person: Detection, keypoints: Float32Array, limb: np.ndarray) -> Mask:
    """The silhouette (h, w) without head and trunk, and without the limbs that are seen, apart from one."""
    points, reach = np.rint(keypoints[:, :2] - person.box[:2]).astype(np.int32), reach_of(keypoints)
    rest = (person.silhouette & ~has_values(person.cells, HEAD)).view(np.uint8)
    others = [points[each] for each in (*_ARMS, *_LEGS) if each[2] != limb[2] and keypoints[each[2], 2] >= VISIBLE]
    cv2.fillConvexPoly(rest, trunk := cv2.convexHull(points[TRUNK]), 0)
    cv2.polylines(rest, [trunk], True, 0, round(_FLESH[0] * reach))
    cv2.polylines(rest, others, False, 0, round(_FLESH[1] * reach))
    return rest.view(bool)
