"""Several looks at a body outvote the first. That one goes by a rough silhouette, and can fold a body into its trunk.

One look follows the joints of the last keyframe, as the network was meant to (Bazarevsky et al., 2020). Only if it
disagrees are there more. Lengths are in upper arms.
"""

from collections.abc import Sequence

import numpy as np

from ..._core.types import Float32Array
from ...scene.keypoints import ELBOW, FAINT, HEEL, HIP, PINKY, VISIBLE, WRIST, reach_of, with_sides_of
from ...scene.scene import Detection
from ..heads import FACE_JOINTS
from ..landmarks import Finder
from ..squares import proposed_square, square_of_body
from .looks import JOINTS, SIDE, Look, is_inside, look_at

_NARROW, _WIDE = 8.5, 11.0  # sides of further squares around a body
_SAME, _APART = 0.3, 0.45  # distance over which the vote of a joint fades, and that from which it is elsewhere
_USUAL, _DISTINCT = 0.45, 0.33  # `Pose.peaks`: of joints for which they are not known, and the least mean of a winner
_LEAD = 1.1  # least ratio of the votes for a winner to those for the first look
_WITNESSES = 3  # least number of votes for a wrist that is drawn
_SHIFT = 0.6  # largest move of the shoulders; beyond it, they are somebody else's


def consensus_on(
    person: Detection, expected: Float32Array | None, others: Sequence[Detection], finder: Finder
) -> tuple[Look | None, float]:
    """The pose on which most looks at somebody with joints agree; None unless it is clearly better than theirs.

    Also returns the `Look.distinctness` of whichever pose stands.
    expected: their last keypoints (64, 4), moved here. others: their neighbours, whose bodies the network may prefer.
    """
    known = [_with_usual_peaks(each) for each in (person.keypoints, expected) if each is not None]
    own, first = known[0], look_at(square_of_body(known[-1], SIDE), finder)
    if not _differs(with_sides_of(first.keypoints, own), own, finder.grid):
        return None, first.distinctness
    squares = proposed_square(first.pose.joints), square_of_body(own, _NARROW)
    mirrored = (look_at(each, finder, in_mirror=True) for each in squares)
    looks = [first, *mirrored, look_at(square_of_body(own, _WIDE), finder)]
    looks = [each for each in looks if each.distinctness and _is_theirs(each.keypoints, own, others)]
    votes = np.stack([with_sides_of(each, own) for each in (*(look.keypoints for look in looks), *known)])
    *support, usual = _support(votes[:, JOINTS], max(map(reach_of, known)), finder.grid)[: len(looks) + 1]
    typical = float(np.median([each.distinctness for each in looks] or [0]))
    if len(looks) < 2 or support[best := int(np.argmax(support))] < _LEAD * usual:
        return None, typical
    is_better = looks[best].distinctness >= _DISTINCT and _differs(votes[best], own, finder.grid)
    return (_without_lone_wrists(looks[best], votes), looks[best].distinctness) if is_better else (None, typical)


def _without_lone_wrists(look: Look, votes: Float32Array) -> Look:
    """An arm that the network makes up is somewhere else each time. votes: (n, 64, 5), among them the look's own."""
    joints, seen = look.pose.joints.copy(), votes[:, WRIST:PINKY]
    for wrist in joints[FACE_JOINTS:][WRIST:PINKY]:
        is_near = np.linalg.norm(seen[..., :2] - wrist[:2], axis=2) < _APART * reach_of(look.keypoints)
        if (is_near & (seen[..., 2] >= VISIBLE)).any(1).sum() < _WITNESSES:
            wrist[3] = min(wrist[3], FAINT)
    return look._replace(pose=look.pose._replace(joints=joints))


def _with_usual_peaks(keypoints: Float32Array) -> Float32Array:
    return np.column_stack([keypoints, _USUAL * keypoints[:, 2]])


def _differs(keypoints: Float32Array, own: Float32Array, grid: tuple[int, int]) -> bool:
    """Whether a joint that either of two poses (64, 5) sees in the frame is elsewhere in the other."""
    both = np.stack([keypoints, own])[:, JOINTS]
    is_seen = ((both[..., 2] >= VISIBLE) & is_inside(both, grid)).any(0)
    return bool((np.linalg.norm((both[0] - both[1])[is_seen, :2], axis=1) > _APART * reach_of(own)).any())


def _is_theirs(body: Float32Array, own: Float32Array, others: Sequence[Detection]) -> bool:
    """Whether keypoints begin at somebody's shoulders, and put hardly more of trunk and legs on their neighbours."""

    def on_others(joints: Float32Array) -> int:
        seen = ((int(x), int(y)) for x, y, confidence in joints[np.r_[:ELBOW, HIP:HEEL], :3] if confidence >= VISIBLE)
        return sum(any(each.silhouette_in((x, y, x + 1, y + 1)) for each in others) for x, y in seen)

    shift = np.linalg.norm((body[:ELBOW, :2] - own[:ELBOW, :2]).mean(0)) / max(reach_of(body), reach_of(own))
    return bool(shift < _SHIFT) and on_others(body) <= on_others(own) + 1


def _support(votes: Float32Array, reach: float, grid: tuple[int, int]) -> Float32Array:
    """(n,), the density of all votes (n, joints, 5) at each of them. Distinct joints count more, and its own half."""
    weights, points = votes[..., 4] ** 2 * is_inside(votes, grid), votes[..., :2] / (_SAME * reach)
    nearness = np.exp(-((points[:, None] - points) ** 2).sum(3))
    return np.asarray((nearness * weights).sum((1, 2)) - weights.sum(1) / 2)
