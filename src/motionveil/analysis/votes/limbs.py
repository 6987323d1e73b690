"""The vote on joints (Pfister et al., ICCV 2015). The pose network misplaces a limb in every twentieth keyframe."""

from collections.abc import Iterator, Sequence
from dataclasses import replace

import cv2
import numpy as np

from ... import imaging
from ..._core.types import Float32Array
from ...scene.keypoints import (
    BODY,
    CLEAR,
    COVERED,
    ELBOW,
    FAINT,
    HANDS,
    KNEE,
    LIMBS,
    VISIBLE,
    WRIST,
    reach_of,
    with_sides_of,
)
from ...scene.scene import FRINGE, UNSEEN, Detection, cropped, united, whole
from ..bodies import TRUNK
from .voters import Voter

# A vote loses a factor of e for each of these, in upper arms. So a fast limb has only its own vote.
_TRAVEL, _MISFIT = 0.15, 0.1  # by which flow moves it; and of its `_misfits`
_AGREEING = 0.3  # upper arms between votes for the same place
_DOUBLED = 1.5  # factors of e that a vote loses if it puts one leg on the other
_IN_FRINGE = 0.1  # largest misfit within the fringe, where a leg may well be
_SUPPORT = 0.3, 0.42  # shares of all votes between which a forearm comes to be drawn
_LONGEST = 1.25  # upper arm in a vote, relative to the usual one. The pose that is voted on may be crumpled
_WIDTH = 0.36  # of a limb, in upper arms


def with_calm_limbs(person: Detection, voters: Sequence[Voter], grid: tuple[int, int]) -> Detection:
    """Somebody whose joints are at the mean of the votes around the densest one. Their old places join the fringe."""
    own, former = np.array(person.keypoints), np.zeros(grid, np.uint8)
    keypoints, reach = own.copy(), reach_of(own)
    votes = np.stack([np.column_stack([own[BODY, :3], np.zeros(BODY.stop)]), *_votes(person, voters)])
    distances = imaging.distance_transform(~(person.silhouette | (person.cells > UNSEEN))).clip(max=9_999)
    distances = np.minimum(distances, imaging.distance_transform(person.cells == 0) + _IN_FRINGE * reach)
    others = filter(None, (each.people.get(person.track) for each in voters))
    longest = _LONGEST * max(reach, np.median([reach_of(each.poses[0]) for each in others if each.has_joints] or 0))
    for joints in (TRUNK, *LIMBS):
        points, seen, logs = votes[:, joints, :2], votes[:, joints[:2], 2], votes[:, joints[:2], 3].mean(1)
        logs = logs - (_misfits(points, joints[0], person, distances) / (_MISFIT * reach)).clip(max=3)
        if joints[0] >= KNEE:
            logs -= _DOUBLED * _on_other_leg(votes, joints[0], reach)
        if joints[0] in (ELBOW, ELBOW + 1):  # flow can leave an arm on the background, far from its shoulder
            logs[np.hypot(*(points[:, 0] - own[joints[0] - 2, :2]).T) > longest] = -np.inf
        apart = np.linalg.norm(points[:, None, :2] - points[:, :2], axis=3).mean(2) / (_AGREEING * reach)
        support = np.exp(logs + 2 * np.log(seen.clip(0.05)).mean(1) - apart**2)
        best = support.sum(1).argmax()
        keypoints[joints, :2] = np.average(points, 0, support[best])
        if joints[1] in (WRIST, WRIST + 1) and own[HANDS[joints[1] % 2].start, 2] < VISIBLE:
            # An arm that the network makes up is somewhere else each time.
            share = np.average((seen[:, 1] >= VISIBLE) & (apart[best] < 2), weights=np.exp(logs))
            limits = min(seen[0, 1], FAINT), max(seen[0, 1], CLEAR)
            keypoints[joints[1], 2] = np.interp(share, _SUPPORT, limits)
    for joints in LIMBS:
        line = np.r_[joints[0] - 2, joints]
        has_moved = abs(keypoints - own)[line, :2].max() > _WIDTH / 4 * reach
        if own[joints[1], 2] >= COVERED and (has_moved or keypoints[joints[1], 2] < own[joints[1], 2]):
            cv2.polylines(former, [np.rint(own[line, :2]).astype(np.int32)], False, FRINGE, int(_WIDTH * reach) + 3)
    person, fringe = replace(person, keypoints=keypoints), cropped(former, whole(grid), 0)
    return person if fringe is None else united(person.discarding(own), fringe)


def _on_other_leg(votes: Float32Array, knee: int, reach: float) -> Float32Array:
    """From 0 to 1, how closely a shin lies along the other leg in each of the votes (n, 22, 4).

    The pose network puts a leg there if it cannot find it, and there it always fits the silhouette.
    """
    points = votes[..., :2] @ (1, 1j)
    other = points[:, np.array([knee - 2, knee, knee + 2]) ^ 1]
    along = np.hstack([*np.linspace(other[:, :2], other[:, 1:], 8)])
    apart = abs(points[:, [knee, knee + 2], None] - along[:, None]).min(2).mean(1) / (_WIDTH * reach)
    return np.asarray(np.exp(-(apart**2)), np.float32)


def _votes(person: Detection, voters: Sequence[Voter]) -> Iterator[Float32Array]:
    """Yield somebody's joints (22, 4) in other keyframes, moved here: x, y, confidence and the log of a weight.

    A vote counts if the picture is the same both where it puts a joint, and where that was found now.
    """
    travel = _TRAVEL * reach_of(own := np.array(person.keypoints))
    for voter in voters:
        if (other := voter.people.get(person.track)) is not None and other.has_joints:
            joints = with_sides_of(np.array(other.keypoints), own)[BODY]
            points = voter.fetched(joints[:, :2])
            logs = voter.at(np.stack([points, own[BODY, :2]]), travel)[1].min(0)
            yield np.column_stack([points, joints[:, 2], logs])


def _misfits(points: Float32Array, first: int, person: Detection, distances: Float32Array) -> Float32Array:
    """The cells by which votes (n, joints, 2) for a leg miss the silhouette, or those for an arm its hand, if known.

    first: the index of the first joint. distances: from the silhouette, in its box.
    """
    if first < KNEE:  # silhouettes often lack an arm
        hand = np.array(person.keypoints)[HANDS[first % 2]]
        return np.asarray(
            np.linalg.norm(points[:, 1] - hand[0, :2], axis=1) * (hand[0, 2] >= VISIBLE and first >= ELBOW)
        )
    places = np.rint(points[:, :3] - person.box[:2]).astype(int)
    inside = places.clip(0, np.array(person.cells.shape[::-1]) - 1)
    return np.asarray((distances[inside[..., 1], inside[..., 0]] + np.linalg.norm(places - inside, axis=2)).mean(1))
