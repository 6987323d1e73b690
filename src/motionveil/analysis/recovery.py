"""Recovers limbs from poses that were rejected. Lengths are in upper arms.

A pose that mixes two people is wrong as a whole, but each of its limbs is somebody's. The interpolated poses that
replace it know nothing of an arm that is raised in the meantime.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import product

import numpy as np

from .._core.types import Float32Array
from ..scene.keypoints import CLEAR, HANDS, HIP, LIMBS, VISIBLE, reach_of
from ..scene.scene import Detection, Keyframe, intersection
from .plausibility import corrected

_REACH = 6  # least length of an upper arm, in cells
_SAME = 0.3  # distance up to which two joints are the same
_ROOT = 1.0  # farthest that a limb may begin from its new shoulder or hip
_LONGEST = 1.8  # from there to its elbow or knee; interpolated poses are too small
_FLESH = 0.3  # around a bone
_ASTRAY = 0.5  # cost of a leg beside the silhouette, and of a gap to the shoulder or hip, by length
_GAIN = 0.5  # length of silhouette that a limb must explain, beyond what the one that it replaces does


def with_recovered_limbs(keyframe: Keyframe, original: Keyframe) -> Keyframe:
    """Give the limbs that only the original of a keyframe has to those whose silhouettes they explain better.

    Whoever had a pose of their own gets no arms: too much else, such as a bag or a rope, would pass for one.
    """
    people, posed = [*keyframe.detections], {each.track for each in original.detections if each.has_joints}
    for found, kind in _lost_limbs(keyframe, original):
        offers = [
            (_gain(found, person, limb, people), index, limb)
            for (index, person), limb in product(enumerate(people), LIMBS)
            if limb[0] // 2 == kind // 2
            and (kind >= HIP or person.track not in posed)
            and _may_own(found, person, limb)
        ]
        gain, index, limb = max(offers, default=(0, 0, []))
        if gain > _GAIN:
            people[index] = corrected(people[index], _attached(found, people[index], limb), keyframe.grid)
    return replace(keyframe, detections=tuple(people))


def _attached(found: Float32Array, person: Detection, limb: Sequence[int]) -> Float32Array:
    """Somebody's keypoints (64, 4) with other joints of a limb. A longer upper arm would make their figure swell."""
    reach, root = reach_of(keypoints := np.array(person.keypoints)), limb[0] - 2
    keypoints[limb] = found[1:]
    keypoints[limb, 3] += keypoints[root, 3] - found[0, 3]
    keypoints[limb, :2] += (keypoints[root] - found[1])[:2] * max(0, 1 - reach / reach_of(keypoints))
    return keypoints


def _lost_limbs(keyframe: Keyframe, original: Keyframe) -> Iterator[tuple[Float32Array, int]]:
    """Yield the joints (n, 4) of limbs that nobody has now, from shoulder or hip on, and the index of the second."""
    drawn = np.array([each.keypoints for each in keyframe.detections if each.has_joints])
    poses = (pose for each in original.detections for pose in each.poses if pose is not each.doubted)
    for pose, limb in product(poses, LIMBS) if len(drawn) else ():
        offsets = drawn[:, [limb[1], limb[1] ^ 1], :2] - pose[limb[1], :2]
        if pose[limb[:2], 2].min() >= CLEAR and np.hypot(*offsets.T).min() > _SAME * reach_of(pose):
            yield pose[[limb[0] - 2, *limb]], limb[0]


def _may_own(found: Float32Array, person: Detection, limb: Sequence[int]) -> bool:
    """Whether the joints of a limb begin where one of somebody's does. An arm with fingers is right as it is."""
    if not (person.number and person.has_joints) or (reach := reach_of(own := np.array(person.keypoints))) < _REACH:
        return False
    has_fingers = limb[0] < HIP and own[HANDS[limb[0] % 2]].any()
    distances = np.hypot(*(found[:2] - own[limb[0] - 2])[:, :2].T) / reach
    return not has_fingers and bool((distances < (_ROOT, _LONGEST)).all())


def _gain(found: Float32Array, person: Detection, limb: Sequence[int], people: Sequence[Detection]) -> float:
    """How much more of the silhouettes the joints of a limb explain than somebody's own."""
    own, group = np.array(person.keypoints), [each for each in people if intersection(each.box, person.box)]
    bones = np.concatenate([bone for each in group for bone in _bones(each, limb if each is person else ())])
    reach, old, is_leg = reach_of(own), own[[limb[0] - 2, *limb[:2]]], limb[0] >= HIP
    owners = [person] if is_leg else [each for each in group if each.has_joints]  # neighbours often get one's arms

    def explained(joints: Float32Array) -> float:
        points = _along(joints)
        cells = ((round(each.real), round(each.imag)) for each in points[1:])
        is_on = [any(each.silhouette_in((x - 1, y - 1, x + 2, y + 2)).any() for each in owners) for x, y in cells]
        is_free = abs(points[1:, None] - bones).min(1) > _FLESH * reach
        return float(abs(np.diff(points)) @ np.where(is_on, is_free, -_ASTRAY * is_leg))  # masks often lack an arm

    gain = explained(found[:3]) - explained(old) * (old[2, 2] >= VISIBLE)
    return float(gain - _ASTRAY * np.hypot(*(found[0] - old[0])[:2])) / reach


def _bones(person: Detection, without: Sequence[int]) -> Iterator[np.ndarray]:
    """Yield points x + iy on somebody's head, trunk and visible limbs, apart from one of `LIMBS`."""
    if person.head is not None:
        yield np.array([complex(*person.head[:2])])
    if person.has_joints:
        keypoints = np.array(person.keypoints)
        yield _along(keypoints[[0, HIP, 1, HIP + 1, 0, 1]])
        for limb in (each for each in LIMBS if each != without and keypoints[each[1], 2] >= VISIBLE):
            yield _along(keypoints[[limb[0] - 2, *limb[:2]]])


def _along(joints: Float32Array) -> np.ndarray:
    """Points x + iy on the bones between consecutive joints (n, 4)."""
    return np.interp(np.arange(8 * len(joints) - 7) / 8, np.arange(len(joints)), joints[:, :2] @ (1, 1j))
