"""Which of DINOv2's limbs a body gets. Lengths are in upper arms."""

from collections.abc import Sequence

import numpy as np

from ..._core.types import Float32Array
from ...scene.keypoints import (
    ANKLE,
    BODY,
    CLEAR,
    ELBOW,
    HANDS,
    HIP,
    KNEE,
    PINKY,
    SHOULDER,
    TOE,
    VISIBLE,
    WRIST,
    direction,
    reach_of,
)
from ...scene.scene import Detection
from ..bodies import GROWTH
from .looks import is_inside
from .parsing import JointMaps, Points, as_rows, limbs_in, side_by_side

_HINT, _LIMB, _ELSEWHERE = 0.04, 0.27, 0.4  # least support of a limb: as a guess, to be seen, and to replace another
_LEAD = 0.22  # by which it must exceed that of a limb that the pose network has seen
_NEAR = {SHOULDER: 0.6, HIP: 0.45}  # distances up to which both networks mean the same arm or leg
_FAINTLY = 0.35  # the same if the pose network has hardly seen it
_SLACK, _PEAK = 0.13, 0.15  # distance that a joint may keep from a peak, and the least height of that
_JOINED = 0.7  # the same for a shoulder or a hip
_PROFILE = 0.6  # width of the shoulders below which the far arm is mostly hidden
_HAND = 0.28 + 0.05j, 0.28 - 0.05j, 0.2 - 0.08j  # little finger, index and thumb from the wrist, along the forearm
_FEET = 0.3, 0.42, 0.55  # distances from an ankle at which its toes are looked for


def with_mapped_limbs(
    person: Detection, others: Sequence[Detection], maps: JointMaps, grid: tuple[int, int]
) -> Float32Array:
    """Somebody's keypoints (64, 4) with the limbs of maps. Arms with fingers stay, as does what leaves the frame."""
    reach = reach_of(keypoints := np.array(person.keypoints))
    for root, stop in (SHOULDER, HIP), (HIP, BODY.stop):
        joints = keypoints[root + np.array([[0, 2, 4], [1, 3, 5]])]
        old, is_known, is_seen = joints[..., :2] @ (1, 1j), joints[:, 1, 2] > 0, joints[:, 2, 2] >= VISIBLE
        is_fixed = is_seen & ~is_inside(joints[:, 2], grid)
        is_fixed |= [root == SHOULDER and keypoints[each].any() for each in HANDS]
        leads = np.select([is_fixed, is_seen, is_known], [1, _LEAD, _LEAD / 2])
        limbs, support = limbs_in(maps, root, old, leads, reach)
        if root == HIP and not is_known.any():
            support, limbs = maps.support(root, limbs), side_by_side(maps, limbs, reach)
        is_elsewhere = is_known & (abs(limbs - old).max(1) > np.where(is_seen, _NEAR[root], _FAINTLY) * reach)
        clarity = np.cbrt(support[:, 0] * support[:, 1] ** 2) * ~is_fixed
        is_clear = (clarity > np.where(is_seen, _ELSEWHERE, _LIMB)) & (limbs[:, 2].imag < grid[0])
        for side in np.lexsort((-clarity, ~is_seen)).tolist():
            rest, is_taken = keypoints[root + 2 + side : stop : 2], is_clear[side] and (is_elsewhere | ~is_seen)[side]
            if root == SHOULDER and _is_echo(limbs[side], keypoints[1 - side : PINKY : 2], reach):
                continue
            if _is_theirs(limbs[side, 2], root, others, reach):
                continue
            is_taken = is_taken and (root == HIP or _shows_hand(limbs[side], person, reach))
            # The silhouette or the track may yet confirm a guess.
            if (is_taken and is_elsewhere[side]) or (clarity[side] > _HINT and not is_known[side]):
                rest[:, :2], rest[:, 3] = as_rows(_with_ends(limbs[side, 1:], root, maps, reach)), joints[side, 0, 3]
                rest[0, 2] = max(rest[0, 2], CLEAR * (support[side, 0] > _LIMB))
            rest[:, 2] = rest[:, 2].clip(CLEAR * is_taken)
    return keypoints


def with_settled_joints(keypoints: Float32Array, maps: JointMaps) -> Float32Array:
    """Keypoints (64, 4) that are near the peaks of maps. The two networks err in different ways."""
    keypoints, points, reach = keypoints.copy(), keypoints[:, :2] @ (1, 1j), reach_of(keypoints)
    is_free = np.array([not keypoints[each].any() for each in HANDS])
    for joint in SHOULDER, ELBOW, WRIST, HIP, KNEE, ANKLE:
        steps = (peaks := maps.settled(joint, pair := points[joint : joint + 2], _FAINTLY * reach)) - pair
        steps *= (maps.heat(joint, peaks) > _PEAK) * (1 - _SLACK * reach / abs(steps).clip(_SLACK * reach))
        steps *= (keypoints[joint : joint + 2, 2] >= VISIBLE) & (is_free | (joint != WRIST))
        steps *= abs(steps) < _JOINED * reach
        moving = keypoints[joint : {WRIST: HIP, ANKLE: BODY.stop}.get(joint, joint + 2)]
        moving[:, :2] += as_rows(np.resize(steps, len(moving)))
    return keypoints


def with_limbs_of(own: Float32Array, former: Float32Array) -> Float32Array:
    """New keypoints (64, 4) with the former limbs that they lack, where these fit. DINOv2 misses many."""
    keypoints, reach = own.copy(), reach_of(own)
    if not 1 / GROWTH < reach_of(former) / reach < GROWTH:
        return own
    for root, stop in (SHOULDER, HIP), (HIP, BODY.stop):
        new, old = (each[root : root + 2, :2] @ (1, 1j) for each in (own, former))
        swap = int(abs(new - old[::-1]).sum() < abs(new - old).sum())
        for side in (0, 1):
            limb, mine, other = (
                former[root + (side ^ swap) : stop : 2],
                keypoints[root + side : stop : 2],
                own[root + 5 - side],
            )
            is_double = other[2] >= VISIBLE and np.hypot(*(other - limb[2])[:2]) < _NEAR[root] * reach
            if (
                mine[2, 2] < VISIBLE <= limb[2, 2]
                and not is_double
                and np.hypot(*(mine - limb)[0, :2]) < _JOINED * reach
            ):
                mine[1:] = limb[1:] - (0, 0, 0, limb[0, 3])
    return keypoints


def _is_echo(arm: Points, other: Float32Array, reach: float) -> bool:
    """Whether an arm (3,) may be a mere double of another (3, 4). DINOv2 expects two, also in a profile."""
    shoulders, elbows, _ = abs(arm - other[:, :2] @ (1, 1j)) / reach
    return bool(other[2, 2] >= VISIBLE and min(shoulders, elbows) < _PROFILE)


def _is_theirs(end: complex, root: int, others: Sequence[Detection], reach: float) -> bool:
    """Whether the end of a limb from a shoulder or a hip is at the wrist or the ankle of a neighbour."""
    ends = (joint for each in others if each.keypoints is not None for joint in each.keypoints[root + 4 : root + 6])
    return any(each[2] >= VISIBLE and abs(complex(*each[:2]) - end) < _NEAR[root] * reach for each in ends)


def _shows_hand(arm: Points, person: Detection, reach: float) -> bool:
    """Whether an arm (3,) ends on somebody's silhouette. DINOv2 also guesses what is under a table."""
    knuckles, room = arm[2] + _HAND[0].real * reach * direction(arm[2] - arm[1]), max(1, round(0.1 * reach))
    x, y = round(knuckles.real), max(0, round(knuckles.imag))  # a raised hand may be above the frame
    return bool(person.silhouette_in((x - room, y - room, x + room + 1, y + room + 1)).any())


def _with_ends(bone: Points, root: int, maps: JointMaps, reach: float) -> Points:
    """A forearm (2,) followed by the joints of its hand, or a shin by heel and toe."""
    end, onwards = bone[1], reach * direction(bone[1] - bone[0])
    if root == SHOULDER:
        return np.asarray(np.r_[bone, end + onwards * np.array(_HAND)])
    toes = end + onwards * np.outer(_FEET, np.exp(1j * np.linspace(-1.9, 1.9, 15))).ravel()
    toe = np.average(toes, weights=(maps.heat(TOE, toes) * maps.affinity(TOE, end, toes)) ** 3 + 1e-9)
    return np.asarray(np.r_[bone, end + 0.18 * onwards - 0.2 * (toe - end), toe])
