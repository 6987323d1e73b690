"""A forearm has one owner, but the pose network also gives it to whomever it passes. Lengths are in upper arms."""

from collections.abc import Iterator, Sequence
from dataclasses import replace

import cv2
import numpy as np

from ..._core.types import Float32Array
from ...scene.keypoints import LIMBS, PINKY, VISIBLE, reach_of, unit, with_sides_of
from ...scene.scene import Detection, Keyframe
from ..bodies import TRUNK
from ..landmarks import Finder
from ..plausibility import corrected
from ..squares import square_of_body
from .looks import SIDE, look_at

_REACH = 10  # least length of an upper arm, in cells
_NEAR, _PARALLEL = 0.5, 0.6  # distance up to which joints are in one place, and least cosine between such forearms
_WIDTH, _HAND = 0.5, 0.9  # of what is painted out; and how far that goes beyond the wrist, relative to the forearm
_DISTINCT = 0.5  # least mean of `Pose.peaks` of an arm that is found instead
_Arm = tuple[Float32Array, float]  # shoulder, elbow, wrist and fingertips (4, 2), and its owner's `reach_of`


def with_own_arms(keyframe: Keyframe, finder: Finder) -> Keyframe:
    """Look again at those who share a forearm, with their neighbour's painted out. Former arms stay covered."""
    known = {each: np.array(each.keypoints) for each in keyframe.detections if each.has_joints}
    known, found = {each: own for each, own in known.items() if reach_of(own) >= _REACH}, {}
    for person, own in known.items():
        others = (arm for each, theirs in known.items() if each is not person for arm in _arms(theirs))
        if shared := [arm for arm in others if any(_ends_on(each, arm) for each in _arms(own, 0))]:
            found[person] = corrected(person, _seen_in(_painted_out(shared, finder), person), finder.grid)
    return replace(keyframe, detections=tuple(found.get(each, each) for each in keyframe.detections))


def _arms(keypoints: Float32Array, least: float = VISIBLE) -> Iterator[_Arm]:
    for shoulder, elbow, wrist in (keypoints[side:PINKY:2] for side in (0, 1)):
        if wrist[2] >= least:
            yield np.stack([shoulder, elbow, wrist, wrist + _HAND * (wrist - elbow)])[:, :2], reach_of(keypoints)


def _ends_on(arm: _Arm, other: _Arm) -> bool:
    """Whether a wrist lies on another forearm or hand, which points the same way. In a handshake, it does not."""
    ((_, elbow, wrist, _), reach), (joints, _) = arm, other
    is_parallel = unit(wrist - elbow) @ unit(joints[2] - joints[1]) > _PARALLEL
    return bool(is_parallel) and _distance(wrist, joints[1:]) < _NEAR * reach


def _painted_out(arms: Sequence[_Arm], finder: Finder) -> Finder:
    mask = np.zeros(finder.image.shape[:2], np.uint8)
    for points, reach in arms:
        width = int(min(_WIDTH * reach * finder.scale, 9_999))
        cv2.polylines(mask, [np.rint(points * finder.scale).astype(np.int32)], False, 1, width)
    return replace(finder, image=cv2.inpaint(finder.image, mask, 3, cv2.INPAINT_TELEA))


def _seen_in(finder: Finder, person: Detection) -> Float32Array:
    """Somebody's keypoints (64, 4), with the arms that are clearly elsewhere on their silhouette in another image."""
    reach = reach_of(own := np.array(person.keypoints))
    looks = (look_at(square_of_body(own, SIDE), finder, only=person, in_mirror=each) for each in (False, True))
    new = max((each.keypoints for each in looks), key=lambda each: each[:PINKY, 4].mean())
    new = with_sides_of(new, np.pad(own, ((0, 0), (0, 1))))
    if np.hypot(*(new[TRUNK, :2] - own[TRUNK, :2]).T).mean() >= _NEAR * reach:
        return own
    for side, arm in enumerate(LIMBS[:2]):
        elbow, wrist = forearm = new[arm[:2]]
        cells = np.linspace(elbow[:2], wrist[:2], 5).astype(int).tolist()
        is_theirs = sum(person.within((x, y, x + 1, y + 1)).any() for x, y in cells) > len(cells) / 2
        # The arm of the true owner only gets shorter.
        is_elsewhere = _distance(wrist[:2], own[side:PINKY:2, :2]) > _NEAR * reach
        if is_theirs and is_elsewhere and wrist[2] >= VISIBLE and forearm[:, 4].mean() >= _DISTINCT:
            own[arm] = new[arm, :4]
    return own


def _distance(point: Float32Array, joints: Float32Array) -> float:
    """Of a point (2,) from the bones between joints (n, 2)."""
    return float(np.linalg.norm(np.linspace(joints[:-1], joints[1:], 8) - point, axis=2).min())
