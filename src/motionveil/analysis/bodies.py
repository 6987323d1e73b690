"""Bodies and hands are near where they just were, and a limb is part of the body whose bones run through it.

So the landmark networks follow those whom the segmenter loses, or sees in pieces: against the light, or in rare poses.
"""

from collections.abc import Iterable, Sequence
from dataclasses import replace
from functools import reduce
from itertools import product
from typing import NamedTuple

import cv2
import numpy as np

from .. import imaging
from .._core.types import BODY_PARTS, Float32Array, Mask, UInt8Array
from ..scene.keypoints import (
    ANKLE,
    BODY,
    ELBOW,
    HIP,
    INDEX,
    KEYPOINTS,
    KNEE,
    SHOULDER,
    TOE,
    VISIBLE,
    WRIST,
    reach_of,
)
from ..scene.motion import flow_at
from ..scene.scene import FRINGE, Detection, cropped, slices, united, whole
from .close_ups import is_close_up
from .heads import head_of_pose
from .landmarks import Finder, body_of, is_same_hand, may_be_limb, with_more_hands, with_true_legs
from .squares import proposed_square, square_of_body

GROWTH = 1.35  # factor by which the size of a body may differ from its usual one
_SURE, _SETTLED = 0.98, 0.25  # the least confidence of a pose, and its largest move at a second look, in upper arms
_SIDE = 9.0  # of the square around a body, in upper arms
_REACH = 8  # least length of an upper arm, in pixels
_SCORE = 0.45  # of somebody whom only the pose network sees: too low to make a track convincing
_ARM, _LEG = (SHOULDER, ELBOW, WRIST, INDEX), (HIP, KNEE, ANKLE, TOE)
TRUNK = [SHOULDER, SHOULDER + 1, HIP + 1, HIP]


class Trace(NamedTuple):
    """Where a body (22, 4) or a hand (21, 4) was at a time."""

    time: float
    points: Float32Array

    @property
    def is_body(self) -> bool:
        return len(self.points) == BODY.stop

    def moved(self, flow: Float32Array, grid: tuple[int, int]) -> Trace:
        """Move it by the mean of a flow (h, w, 2) at its points."""
        shift = flow_at(flow, self.points[:, :2], grid).mean(0)
        return self._replace(points=self.points + np.pad(shift, (0, 2)))

    def is_lost(self, people: Iterable[Detection]) -> bool:
        """Whether none of these people has it."""
        others = (each.points for each in traces_of(people, self.time) if each.is_body == self.is_body)
        if not self.is_body:
            return not any(is_same_hand(self.points, each) for each in others)
        return all(np.linalg.norm((each - self.points)[TRUNK, :2].mean(0)) > reach_of(self.points) for each in others)


def traces_of(people: Iterable[Detection], time: float) -> list[Trace]:
    """The bodies and hands of the people in a keyframe."""
    found = ([each.keypoints[BODY], *each.hands] for each in people if each.keypoints is not None)
    return [Trace(time, points) for each in found for points in each if points.any()]


def followed(people: Sequence[Detection], traces: Iterable[Trace], finder: Finder) -> list[Detection]:
    """The people in a frame, with the bodies and hands that are found where these traces point."""
    people = [*people]
    for trace in (each for each in sorted(traces, key=lambda each: not each.is_body) if each.is_lost(people)):
        if not trace.is_body:
            people = finder.with_hand_again(people, trace.points)
        elif (found := _settled(trace.points, finder)) and Trace(trace.time, body_of(found[0])).is_lost(people):
            people = _with_body(people, *found)
    return people


def _settled(last: Float32Array, finder: Finder) -> tuple[Float32Array, Mask] | None:
    """The joints (35, 4) and the silhouette of a pose that the network finds again in the square that it proposes."""
    reach = reach_of(last)
    if last[HIP : HIP + 2, 2].min() < VISIBLE or reach * finder.scale < _REACH:  # it cannot follow close-ups
        return None
    square, before = square_of_body(last, _SIDE), None
    for _ in range(3):
        joints, confidence, silhouette, _ = finder.pose(square)
        body = body_of(joints)
        if confidence < 0.5 or not (is_seen := body[:, 2] >= VISIBLE).any():
            break
        moved = np.inf if before is None else np.linalg.norm((body - before)[is_seen, :2], axis=1).mean()
        if confidence >= _SURE and moved < _SETTLED * reach and 1 / GROWTH < reach_of(body) / reach < GROWTH:
            return joints, cv2.warpAffine(silhouette, square.matrix(len(silhouette)), finder.grid[::-1]) > 0.5
        square, before = proposed_square(joints), body
    return None


def _with_body(people: list[Detection], joints: Float32Array, mask: Mask) -> list[Detection]:
    """Add a result of `_settled`. Detections without joints that lie in it become parts of it."""
    grid, size, keypoints = (len(mask), mask.shape[1]), int(mask.sum()), np.zeros((len(KEYPOINTS), 4), np.float32)
    keypoints[BODY] = body_of(joints)
    near = imaging.dilate(mask, 0.4 * reach_of(keypoints))
    pieces = [each for each in people if not each.has_joints and _share_in(each, near[slices(each.box)]) > 0.7]
    others, faces = (
        [each for each in people if each not in pieces],
        [each.head for each in pieces if each.head is not None],
    )
    for each in others:
        mask[slices(each.box)] &= ~each.silhouette
    head = faces[0] if faces else np.array(head_of_pose(joints[:, :3], reach_of(keypoints), size // 12), np.float32)
    body = cropped(mask * parts_of(keypoints, head, grid), whole(grid), _SCORE)
    if any(is_close_up(each, grid) for each in pieces):  # DINOv2 has outlined these, and does it better
        return people
    if body is None or len(faces) > 1 or mask.sum() < 0.7 * size:  # where people touch, the pose network outlines both
        return people
    keypoints[BODY] = with_true_legs(keypoints[BODY], body, grid)
    body = reduce(united, (each.as_fringe() for each in pieces), replace(body, keypoints=keypoints, head=head))
    return [*others, with_more_hands(body, [hand for each in pieces for hand in each.hands], grid[1])]


def _share_in(person: Detection, mask: Mask) -> float:
    """The share of somebody that lies in a mask (h, w) of their box."""
    return float(mask[person.silhouette if person.silhouette.any() else person.cells > 0].mean())


def parts_of(keypoints: Float32Array, head: Float32Array, grid: tuple[int, int]) -> UInt8Array:
    """(rows, columns), the part whose bone is nearest to each cell."""
    bones, points = np.zeros(grid, np.uint8), np.rint(keypoints[:, :2]).astype(np.int32)
    cv2.fillConvexPoly(bones, points[TRUNK], 1 + BODY_PARTS.index("torso"))
    for (name, chain), side in product({"leg": _LEG, "arm": _ARM[:3], "hand": _ARM[2:]}.items(), (0, 1)):
        cv2.polylines(bones, [points[np.add(chain, side)]], False, 1 + BODY_PARTS.index(name))
    cv2.circle(bones, (round(head[0]), round(head[1])), round(1.2 * head[2]), 1 + BODY_PARTS.index("cheek"), cv2.FILLED)
    return imaging.nearest_values(bones)


def with_limbs(people: Sequence[Detection], grid: tuple[int, int]) -> list[Detection]:
    """Give arms and legs that were detected on their own to their owners."""
    joined = [*people]
    for owner in (each for each in people if each.has_joints):
        limbs = [each for each in joined if may_be_limb(each, owner) and _is_on_bones(each, np.array(owner.keypoints))]
        if limbs:
            complete = with_more_hands(
                reduce(united, limbs, owner), [hand for each in limbs for hand in each.hands], grid[1]
            )
            joined = [complete if each is owner else each for each in joined if each not in limbs]
    return joined


def _is_on_bones(piece: Detection, keypoints: Float32Array) -> bool:
    """Whether a piece has one of these wrists or ankles, and little else than what is near these limbs."""
    near, has_joint = np.zeros(piece.cells.shape, np.uint8), False
    for limb in (keypoints[np.add(chain, side)] for chain, side in product((_ARM, _LEG), (0, 1))):
        if limb[2, 2] >= VISIBLE:
            points = np.rint(limb[:, :2] - piece.box[:2]).astype(np.int32)
            cv2.polylines(near, [points], False, 1, round(1.1 * reach_of(keypoints)))
            x, y = (points[2] + piece.box[:2]).tolist()
            has_joint |= piece.within((x, y, x + 1, y + 1)).item() not in (0, FRINGE)
    return has_joint and _share_in(piece, near.view(bool)) > 0.7
