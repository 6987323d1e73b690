"""A limb does not twitch where the picture is calm. The pose network misplaces one in about every twentieth keyframe.

Flow carries the joints of neighbouring keyframes into this one, where they vote (Pfister et al., ICCV 2015).
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace

import cv2
import numpy as np

from .. import imaging
from .._core.types import Float32Array
from ..scene.keypoints import BODY, ELBOW, FAINT, HANDS, HIP, KNEE, reach_of, with_sides_of
from ..scene.motion import flow_at
from ..scene.scene import FRINGE, Detection, Keyframe, cropped, united, whole
from .context import Step, with_context

_SECONDS, _KEYFRAMES = 0.42, 2  # before and after, at most
# A vote loses a factor of e for each of these. Flow lags behind a fast limb, so that has only its own vote.
_AGE, _TRAVEL, _MISFIT = 0.25, 0.2, 0.1  # seconds; upper arms that flow moves it; and of its `_misfits`
_AGREEING = 0.3  # upper arms between votes for the same place
_WIDTH = 0.36  # of a limb, in upper arms
_LIMBS = [slice(start + side, stop, 2) for start, stop in ((ELBOW, HIP), (KNEE, BODY.stop)) for side in (0, 1)]


def with_calm_limbs(keyframes: Iterable[Keyframe]) -> Iterator[Keyframe]:
    """Yield keyframes whose elbows, wrists, knees and feet are where most votes put them."""
    for (_, keyframe, _), near in with_context(map(Step.of, keyframes), _SECONDS):
        index = [each.keyframe for each in near].index(keyframe)
        people = (
            _elected(each, [*_votes(each, near, index)], keyframe.grid) if each.has_joints else each
            for each in keyframe.detections
        )
        yield replace(keyframe, detections=tuple(people))


def _votes(person: Detection, near: Sequence[Step], index: int) -> Iterator[Float32Array]:
    """Yield somebody's joints in the keyframes around an index, moved there: (22, 3), x, y and the log of a weight."""
    own = np.array(person.keypoints)
    for start in range(max(0, index - _KEYFRAMES), min(len(near), index + _KEYFRAMES + 1)):
        time, keyframe, _ = near[start]
        other = next((each for each in keyframe.detections if each.track == person.track and each.has_joints), None)
        steps = near[start + 1 : index + 1] or near[start:index:-1]
        if other is not None and all(each.flows for each in steps):
            joints = with_sides_of(np.array(other.keypoints), own)[BODY]
            points, age = joints[:, :2], abs(time - near[index].time)
            for step in steps:
                points = points + flow_at(step.flows[start > index], points, keyframe.grid)
            travel = np.linalg.norm(points - joints[:, :2], axis=1) / reach_of(own)
            yield np.column_stack([points, 2 * np.log(joints[:, 2].clip(0.05)) - travel / _TRAVEL - age / _AGE])


def _elected(person: Detection, votes: Sequence[Float32Array], grid: tuple[int, int]) -> Detection:
    """Somebody whose limbs are at the mean of the votes around the densest one. Their old places join the fringe."""
    keypoints, former = np.array(person.keypoints), np.zeros(grid, np.uint8)
    reach = reach_of(keypoints)
    for limb in _LIMBS:
        points, logs = np.split(np.stack(votes)[:, limb], [2], 2)
        misfits = _misfits(points, limb, person) / (_MISFIT * reach)
        apart = np.linalg.norm(points[:, None, :2] - points[:, :2], axis=3).mean(2) / (_AGREEING * reach)
        support = np.exp(logs[:, :2].mean((1, 2)) - misfits.clip(max=3) - apart**2)
        old = keypoints[limb.start - 2 : limb.stop : 2].copy()
        keypoints[limb, :2] = np.average(points, 0, support[support.sum(1).argmax()])
        if old[2, 2] >= 0.9 * FAINT and abs(keypoints[limb] - old[1:]).max() > _WIDTH / 4 * reach:
            cv2.polylines(former, [np.rint(old[:, :2]).astype(np.int32)], False, FRINGE, int(_WIDTH * reach) + 3)
    return united(replace(person, keypoints=keypoints), cropped(former, whole(grid), 0) or person)


def _misfits(points: Float32Array, limb: slice, person: Detection) -> Float32Array:
    """The cells by which votes (n, joints, 2) for a leg miss the silhouette, or those for an arm its hand, if known."""
    if limb.start < KNEE:  # silhouettes often lack an arm
        hand = np.array(person.keypoints)[HANDS[limb.start % 2]]
        return np.asarray(np.linalg.norm(points[:, 1] - hand[0, :2], axis=1) * hand.any())
    places = np.rint(points[:, :3] - person.box[:2]).astype(int)
    inside = places.clip(0, np.array(person.cells.shape[::-1]) - 1)
    distances = imaging.distance_transform(~person.silhouette)[inside[..., 1], inside[..., 0]].clip(max=9_999)
    return np.asarray((distances + np.linalg.norm(places - inside, axis=2)).mean(1))
