"""A second look at each body, with all that surrounds it faded out. Clutter and neighbours mislead the pose network.

It follows tracking. What it moves stays covered, see `corrected`. Lengths are in upper arms.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from functools import cache

import cv2
import numpy as np

from .. import imaging
from .._core.types import BODY_PARTS, Float32Array, UInt8Array
from ..networks.landmarks import Pose, Square
from ..networks.probes import Probe
from ..scene.keypoints import BODY, HANDS, HIP, KEYPOINTS, LIMBS, VISIBLE, mirrored, reach_of, with_sides_of
from ..scene.scene import HEAD, PERSON, Detection, Keyframe, whole
from .bodies import TRUNK, Trace
from .heads import FACE_JOINTS, head_of_pose, is_at_head, with_head
from .landmarks import Finder, body_of, with_more_hands, with_true_legs
from .plausibility import corrected, with_covered
from .squares import body_squares, pieces_of, square_of_body, square_of_forearm
from .verification import CROP, verified

_LEG = 1 + BODY_PARTS.index("leg")
_MOST = 12  # people in a frame who get a second look, the largest first
_CELLS, _LEGS, _SCORE = 250, 0.15, 0.5  # their least area, share of legs and score
_SIDE, _PIXELS = 9.0, 256  # of the square around a body
_MARGIN, _BLUR = 6, 5  # pixels of it that stay sharp around a silhouette, and the blur of the rest
_SAME, _APART = 0.23, 0.4  # distances up to which joints agree, and from which they do not
_DISTINCT = 0.45  # least mean of `Pose.peaks`
_Probe = Callable[[Probe, UInt8Array], list[float]]


def with_second_look(keyframe: Keyframe, probe: _Probe, finder: Finder) -> Keyframe:
    """Correct limbs, and find missing joints. probe: see `verified`."""
    people = [*keyframe.detections]
    for person in sorted(filter(_is_whole, people), key=lambda each: -each.cells.size)[:_MOST]:
        if person.has_joints:
            people[people.index(person)] = _outvoted(person, probe, finder)
        elif (found := _with_joints(person, finder)) and Trace(0, np.array(found.keypoints)[BODY]).is_lost(people):
            people[people.index(person)] = verified([found], probe, finder)[0]
    return replace(keyframe, detections=tuple(people))


def _is_whole(person: Detection) -> bool:
    """For somebody who is seen only in part, the network would make up the rest in what is faded."""
    area, legs = person.silhouette.sum(), (person.cells == _LEG).sum()
    return person.label == PERSON and person.score >= _SCORE and bool(area >= _CELLS and legs >= _LEGS * area)


def _outvoted(person: Detection, probe: _Probe, finder: Finder) -> Detection:
    """Move each limb on whose place a look and its mirror image agree. Fingers and DINOv2 know better."""
    own = np.array(person.keypoints)
    keypoints, reach = own.copy(), reach_of(own)

    @cache
    def look(*, in_mirror: bool) -> Float32Array:
        found = _keypoints_of(_isolated(person, square_of_body(own, _SIDE), finder, in_mirror=in_mirror))
        return with_sides_of(mirrored(found) if in_mirror else found, np.pad(own, ((0, 0), (0, 1))))

    def distances(one: Float32Array, two: Float32Array) -> Float32Array:
        return np.asarray(np.linalg.norm(one[:, :2] - two[:, :2], axis=1) / reach)

    errors = distances(first := look(in_mirror=True), own)
    for limb in LIMBS if errors[TRUNK].mean() < _APART else ():
        bone, is_arm = limb[:2], limb[0] < HIP
        if errors[bone].max() < _APART or (is_arm and (own[HANDS[limb[0] % 2]].any() or person.doubted is not None)):
            continue
        is_distinct = first[bone[1], 2] >= VISIBLE and first[bone, 4].mean() >= _DISTINCT
        if is_distinct and distances(first, second := look(in_mirror=False))[bone].mean() < _SAME:
            new = (first + second)[limb, :4] / np.float32(2)
            if not is_arm:
                keypoints[limb] = new
            elif probe("forearm", finder.crop(square_of_forearm(new[0, :2], new[1, :2], reach), CROP))[0] > 0:
                keypoints[limb], keypoints[limb, 2] = new, own[limb, 2]  # a hidden arm stays hidden
    return corrected(person, keypoints, finder.grid)


def _with_joints(person: Detection, finder: Finder) -> Detection | None:
    """Somebody with joints, if these are distinct, and fit the silhouette and the parts of a head."""
    cells = next(pieces_of(person, HEAD), np.zeros((0, 2), np.float32))
    pose = _isolated(person, body_squares(person, cells, finder.grid, None)[0], finder, in_mirror=True)
    pose = _isolated(person, square_of_body(body_of(pose.joints), _SIDE), finder, in_mirror=False)
    keypoints, peaks = np.hsplit(_keypoints_of(pose), [4])
    spine = np.linspace(keypoints[TRUNK[:2], :2].mean(0), keypoints[TRUNK[2:], :2].mean(0), 4).astype(int).tolist()
    is_distinct = peaks[np.r_[TRUNK, *(each[:2] for each in LIMBS)]].mean() >= _DISTINCT
    is_inside = all(person.silhouette_in((x, y, x + 1, y + 1)) for x, y in spine)
    if not (is_distinct and is_inside and (is_at_head(pose.joints, cells) or not len(cells))):
        return None
    keypoints[BODY] = with_true_legs(keypoints[BODY], person, finder.grid)
    head = head_of_pose(pose.joints[:, :3], reach_of(keypoints), len(cells)) if person.head is None else person.head
    found = with_covered(person, None, with_head(person).head if person.head is None else None, finder.grid)
    found = replace(found, keypoints=keypoints, head=np.array(head, np.float32))
    return with_more_hands(found, person.hands, finder.grid[1])


def _isolated(person: Detection, square: Square, finder: Finder, *, in_mirror: bool) -> Pose:
    """Somebody's pose, with joints in cells of the frame. From the mirror, left and right are exchanged."""
    crop = finder.crop(square, _PIXELS)
    mask = square.crop(person.silhouette_in(whole(finder.grid)).view(np.uint8), _PIXELS)
    weights = imaging.smooth(imaging.dilate(mask > 0, _MARGIN).astype(np.float32), 0.8 * _BLUR)
    crop = cv2.blendLinear(crop, cv2.convertScaleAbs(imaging.smooth(crop, _BLUR), None, 0.5, 64), weights, 1 - weights)
    all_of_it = Square(np.full(2, (_PIXELS - 1) / 2, np.float32), _PIXELS)
    pose = finder.estimator.pose(cv2.flip(crop, 1) if in_mirror else crop, all_of_it)
    x, y, depth, seen = pose.joints.T
    x, y = square.matrix(_PIXELS) @ [_PIXELS - 1 - x if in_mirror else x, y, np.ones_like(x)]
    return pose._replace(joints=np.column_stack([x, y, depth * square.side / _PIXELS, seen]).astype(np.float32))


def _keypoints_of(pose: Pose) -> Float32Array:
    """(64, 5): keypoints without fingers, and their `Pose.peaks`."""
    body = np.column_stack([body_of(pose.joints), pose.peaks[FACE_JOINTS:]])
    return np.pad(body, ((0, len(KEYPOINTS) - len(body)), (0, 0)))
