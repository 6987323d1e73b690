"""What joints say about silhouettes. A body is near where it just was, and a limb is its owner's.

The pose network follows people whom the segmenter loses, or sees in pieces: against the light, or in rare poses.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import replace
from functools import reduce
from itertools import product
from typing import NamedTuple

import cv2
import numpy as np

from .. import imaging
from .._core.types import BODY_PARTS, Float32Array, Mask, UInt8Array
from ..networks.landmarks import Square
from ..scene.keypoints import ANKLE, BODY, ELBOW, HIP, INDEX, KEYPOINTS, KNEE, SHOULDER, TOE, VISIBLE, WRIST, reach_of
from ..scene.scene import FRINGE, Detection, cropped, slices, united, whole
from .landmarks import Finder, angle_of, body_of, head_of_pose, may_be_limb, proposed_square, with_true_legs

_SURE, _SETTLED = 0.98, 0.25  # the least confidence of a pose, and its largest move at a second look, in upper arms
_GROWTH = 1.35  # factor by which the size of a body may change between keyframes
_SIDE = 9.0  # of the square around a body, in upper arms
_REACH = 8  # least length of an upper arm, in pixels
_SCORE = 0.45  # of somebody whom only the pose network sees: too low to make a track convincing
_BONES = {
    "torso": (SHOULDER, HIP),
    "leg": (HIP, KNEE, ANKLE, TOE),
    "arm": (SHOULDER, ELBOW, WRIST),
    "hand": (WRIST, INDEX),
}


class Body(NamedTuple):
    """The joints (22, 4) that somebody had at a time."""

    time: float
    joints: Float32Array

    def moved(self, flow: Float32Array, grid: tuple[int, ...]) -> Body:
        """Move it by the mean of a flow (h, w, 2) at its joints."""
        scale = np.divide(flow.shape[1::-1], grid[::-1], dtype=np.float32)
        shift = imaging.sample(flow, self.joints[None, :, :2] * scale).mean((0, 1)) / scale
        return self._replace(joints=self.joints + np.pad(shift, (0, 2)))


def bodies_of(people: Iterable[Detection], time: float) -> list[Body]:
    """Those who have joints in a keyframe."""
    return [Body(time, each.keypoints[BODY]) for each in people if each.keypoints is not None and each.has_joints]


def is_lost(joints: Float32Array, people: Sequence[Detection]) -> bool:
    """Whether a body (22, 4) has hips, which the pose network needs, and none of these people has its joints."""
    trunk = [SHOULDER, SHOULDER + 1, HIP, HIP + 1]
    distances = (np.linalg.norm((other.joints - joints)[trunk, :2].mean(0)) for other in bodies_of(people, 0))
    return bool(joints[HIP : HIP + 2, 2].min() >= VISIBLE and min(distances, default=np.inf) > reach_of(joints))


def with_body(people: Sequence[Detection], last: Float32Array, finder: Finder) -> list[Detection]:
    """Look for a lost body near its last joints (22, 4). Detections without joints that lie in it become its parts."""
    found = _settled(last, finder) if reach_of(last) * finder.scale >= _REACH else None
    if found is None or not is_lost(body_of(found[0]), people):
        return [*people]
    joints, mask = found
    near = imaging.dilate(mask, 0.4 * reach_of(last))
    pieces = [each for each in people if not each.has_joints and _share_in(each, near) > 0.7]
    others = [each for each in people if each not in pieces]
    faces, size = [each.head for each in pieces if each.head is not None], mask.sum()
    for each in others:
        mask &= np.isin(each.within(whole(finder.grid)), (0, FRINGE))
    # Where two people touch, the pose network outlines both.
    if (
        len(faces) > 1
        or mask.sum() < 0.7 * size
        or not (body := cropped(mask.view(np.uint8), whole(mask.shape), _SCORE))
    ):
        return [*people]
    head = faces[0] if faces else np.array(head_of_pose(joints[:, :3], reach_of(last), size // 12), np.float32)
    keypoints = np.zeros((len(KEYPOINTS), 4), np.float32)
    body = replace(body, cells=body.cells * _parts(body_of(joints), head, finder.grid)[slices(body.box)], head=head)
    keypoints[BODY] = with_true_legs(body_of(joints), body, finder.grid)
    body = reduce(united, (each.as_fringe() for each in pieces), replace(body, keypoints=keypoints))
    return [*others, finder.with_fingers(body, [hand for each in pieces for hand in each.hands])]


def _settled(last: Float32Array, finder: Finder) -> tuple[Float32Array, Mask] | None:
    """The joints (35, 4) and the silhouette of a pose that the network finds again in the square that it proposes."""
    hips, reach = last[HIP : HIP + 2, :2].mean(0), reach_of(last)
    square, before = Square(hips, _SIDE * reach, angle_of(last[: SHOULDER + 2, :2].mean(0) - hips)), None
    for _ in range(3):
        pose = finder.pose(square)
        body = body_of(pose.joints)
        if pose.confidence < 0.5 or not (is_seen := body[:, 2] >= VISIBLE).any():
            break
        moved = np.inf if before is None else np.linalg.norm((body - before)[is_seen, :2], axis=1).mean()
        if pose.confidence >= _SURE and moved < _SETTLED * reach and 1 / _GROWTH < reach_of(body) / reach < _GROWTH:
            return pose.joints, cv2.warpAffine(pose.silhouette, square.matrix(256), finder.grid[::-1]) > 0.5
        square, before = proposed_square(pose.joints), body
    return None


def _share_in(person: Detection, mask: Mask) -> float:
    own = person.silhouette if person.silhouette.any() else person.cells > 0
    return float(mask[slices(person.box)][own].mean())


def _parts(joints: Float32Array, head: Float32Array, grid: tuple[int, int]) -> UInt8Array:
    """(rows, columns), the part whose bone is nearest to each cell."""
    bones, points = np.zeros(grid, np.uint8), np.rint(joints[:, :2]).astype(np.int32)
    for name, chain in _BONES.items():
        lines = [points[np.add(chain, side)] for side in (0, 1)]
        cv2.polylines(
            bones, lines, False, 1 + BODY_PARTS.index(name), 1 + int(reach_of(joints) / 3) * (name == "torso")
        )
    cv2.circle(bones, (round(head[0]), round(head[1])), round(1.2 * head[2]), 1 + BODY_PARTS.index("cheek"), cv2.FILLED)
    return imaging.nearest_values(bones)


def with_limbs(people: Sequence[Detection], finder: Finder) -> list[Detection]:
    """Give arms and legs that were detected on their own to the bodies whose bones run through them."""
    joined = [*people]
    for owner in (each for each in people if each.has_joints):
        if limbs := [each for each in joined if may_be_limb(each, owner) and _is_on_bones(each, owner)]:
            complete = finder.with_fingers(
                reduce(united, limbs, owner), [hand for each in limbs for hand in each.hands]
            )
            joined = [complete if each is owner else each for each in joined if each not in limbs]
    return joined


def _is_on_bones(piece: Detection, owner: Detection) -> bool:
    """Whether a piece has one of somebody's wrists or ankles, and little else than what is near their limbs."""
    assert owner.keypoints is not None
    near, has_joint = np.zeros(piece.cells.shape, np.uint8), False
    for name, side in product(("arm", "leg"), (0, 1)):
        chain = owner.keypoints[np.add(_BONES[name] + (INDEX,) * (name == "arm"), side)]
        points = np.rint(chain[:, :2] - piece.box[:2]).astype(np.int32)
        if chain[2, 2] >= VISIBLE:
            cv2.polylines(near, [points], False, 1, round(1.1 * reach_of(owner.keypoints)))
            x, y = (points[2] + piece.box[:2]).tolist()
            has_joint |= piece.within((x, y, x + 1, y + 1)).item() not in (0, FRINGE)
    return has_joint and bool(near[piece.silhouette].mean() > 0.7)
