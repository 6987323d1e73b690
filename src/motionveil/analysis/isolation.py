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
from ..scene.keypoints import (
    BODY,
    HANDS,
    HEEL,
    HIP,
    KEYPOINTS,
    KNEE,
    LIMBS,
    VISIBLE,
    Head,
    mirrored,
    reach_of,
    with_sides_of,
)
from ..scene.scene import HEAD, PERSON, Detection, Keyframe, whole
from .bodies import TRUNK, Trace
from .contours import is_distant
from .heads import FACE_JOINTS, head_of_pose, is_at_head, with_head
from .landmarks import Finder, body_of, shows_legs, with_more_hands, with_true_legs
from .people import is_cut_off
from .plausibility import corrected, has_face, share_under, with_covered
from .squares import body_squares, pieces_of, square_of_body, square_of_forearm, square_of_silhouette
from .verification import CROP, verified

_HAND = 1 + BODY_PARTS.index("hand")
_MOST = 24  # people in a frame who get a second look, the largest first
_SCORE = 0.5  # their least score
_CELLS = 40, 250  # their least area: for a pose that is judged by their outline, and for one that is not
_FIT, _BETTER = 0.5, 0.04  # least IoU of such a pose with the silhouette, and its least gain over the first
_SURE, _BLURRED = 0.9, 0.3  # its least confidence and peaks
_SIDE, _PIXELS = 9.0, 256  # of the square around a body
_MARGIN, _BLUR = 6, 5  # pixels of it that stay sharp around a silhouette, and the blur of the rest
_SAME, _APART = 0.23, 0.4  # distances up to which joints agree, and from which they do not
_DISTINCT = 0.45  # least mean of `Pose.peaks`
_Probe = Callable[[Probe, UInt8Array], list[float]]


def with_second_look(keyframe: Keyframe, probe: _Probe, finder: Finder) -> Keyframe:
    """Correct limbs, and find missing joints. probe: see `verified`."""
    people = [*keyframe.detections]
    for person in sorted(filter(_is_whole, people), key=lambda each: -each.cells.size)[:_MOST]:
        index, is_large = people.index(person), person.silhouette.sum() >= _CELLS[1]
        found = _refitted(person, finder) if is_distant(person, finder.grid) else None
        if found is None and is_large and not person.has_joints:
            found = _with_joints(person, finder)
        if found and Trace(0, np.array(found.keypoints)[BODY]).is_lost(people[:index] + people[index + 1 :]):
            people[index] = _with_former(verified([found], probe, finder)[0], person, finder.grid)
        elif is_large and person.has_joints:
            people[index] = _outvoted(person, probe, finder)
    return replace(keyframe, detections=tuple(people))


def _is_whole(person: Detection) -> bool:
    """For somebody who is seen only in part, the network would make up the rest in what is faded."""
    area = int(person.silhouette.sum())
    return person.label == PERSON and person.score >= _SCORE and area >= _CELLS[0] and shows_legs(person)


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
    return _posed(person, keypoints, pose, finder.grid)


def _refitted(person: Detection, finder: Finder) -> Detection | None:
    """Somebody distant with joints that fill their exact outline, if the first do not. These were fitted to a blob."""
    if is_cut_off(person, finder.grid):
        return None
    first = _fit(np.array(person.keypoints), person) if person.has_joints else 0.0
    pose = _isolated(person, square_of_silhouette(person), finder, in_mirror=False)
    keypoints, peaks = np.hsplit(_keypoints_of(pose), [4])
    is_sure = pose.confidence >= _SURE and peaks[np.r_[TRUNK, KNEE:HEEL]].mean() >= _BLURRED
    fits = is_sure and _fit(keypoints, person) >= max(_FIT, first + _BETTER)
    return _posed(person, keypoints, pose, finder.grid) if fits else None


def _fit(keypoints: Float32Array, person: Detection) -> float:
    """The IoU of a silhouette with a figure of strokes through keypoints (64, 4)."""
    square, figure = square_of_silhouette(person), np.zeros((64, 64), np.uint8)
    scale = len(figure) / square.side
    points = (keypoints[:, :2] - square.centre) * scale + (len(figure) - 1) / 2
    neck, hips = points[TRUNK].reshape(2, 2, 2).mean(1)
    limbs = (points[[each[0] - 2, *each]] for each in LIMBS if keypoints[each[1], 2] > 0)
    lines = [points[[*TRUNK, TRUNK[0]]], np.array([hips, 1.4 * neck - 0.4 * hips]), *limbs]
    cv2.polylines(figure, [np.rint(each).astype(np.int32) for each in lines], False, 1, 5)
    mask = square._replace(centre=square.centre - person.box[:2]).crop(person.silhouette.view(np.uint8), len(figure))
    return float((figure & mask).sum() / max(1, (figure | mask).sum()))


def _posed(person: Detection, keypoints: Float32Array, pose: Pose, grid: tuple[int, int]) -> Detection:
    """Somebody with new joints (64, 4), and with the head of their pose unless they have a better one."""
    is_rough = person.has_joints and not has_face(person)
    # A head that is given up is stamped into the parts, which would unname a hand in front of it.
    if person.head is None or (is_rough and not share_under(Head(*person.head.tolist()), person, [_HAND])):
        head = head_of_pose(pose.joints[:, :3], reach_of(keypoints), len(next(pieces_of(person, HEAD), ())))
        person = replace(with_covered(person, None, with_head(person).head, grid), head=np.array(head, np.float32))
    return with_more_hands(replace(person, keypoints=keypoints, doubted=None), person.hands, grid[1])


def _with_former(person: Detection, former: Detection, grid: tuple[int, int]) -> Detection:
    """Somebody with new joints, whose first limbs stay covered."""
    if former.doubted is None and not former.has_joints:
        return person
    first = replace(
        with_covered(person, person.doubted, None, grid), keypoints=former.keypoints, doubted=former.doubted
    )
    return corrected(first, np.array(person.keypoints), grid)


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
