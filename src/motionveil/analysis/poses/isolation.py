"""Looks at a body with all that surrounds it faded out. Lengths are in upper arms."""

from functools import cache

import cv2
import numpy as np

from ..._core.types import Float32Array
from ...scene.keypoints import HANDS, HEEL, HIP, KNEE, LIMBS, VISIBLE, reach_of, with_sides_of
from ...scene.scene import HEAD, Detection
from ..bodies import TRUNK
from ..heads import is_at_head
from ..landmarks import Finder
from ..people import is_cut_off
from ..plausibility import corrected
from ..squares import body_squares, pieces_of, square_of_body, square_of_forearm, square_of_silhouette
from ..verification import CROP, Prober
from .adoption import posed
from .looks import JOINTS, SIDE, look_at

_FIT, _BETTER = 0.5, 0.04  # least IoU of a distant pose with the silhouette, and its least gain over the first
_SURE, _BLURRED = 0.9, 0.3  # its least confidence and peaks
_SAME, _APART = 0.23, 0.4  # distances up to which joints agree, and from which they do not
_DISTINCT = 0.45  # least mean of `Pose.peaks`


def outvoted(person: Detection, probe: Prober, finder: Finder) -> Detection:
    """Move each limb on whose place a look and its mirror image agree. Fingers and DINOv2 know better."""
    own = np.array(person.keypoints)
    keypoints, reach = own.copy(), reach_of(own)

    @cache
    def look(*, in_mirror: bool) -> Float32Array:
        found = look_at(square_of_body(own, SIDE), finder, only=person, in_mirror=in_mirror).keypoints
        return with_sides_of(found, np.pad(own, ((0, 0), (0, 1))))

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


def with_joints(person: Detection, finder: Finder) -> Detection | None:
    """Somebody with joints, if these are distinct, and fit the silhouette and the parts of a head."""
    cells = next(pieces_of(person, HEAD), np.zeros((0, 2), np.float32))
    first = look_at(body_squares(person, cells, finder.grid, None)[0], finder, only=person, in_mirror=True)
    keypoints = (look := look_at(square_of_body(first.keypoints, SIDE), finder, only=person)).keypoints
    spine = np.linspace(keypoints[TRUNK[:2], :2].mean(0), keypoints[TRUNK[2:], :2].mean(0), 4).astype(int).tolist()
    is_distinct = keypoints[JOINTS, 4].mean() >= _DISTINCT
    is_inside = all(person.silhouette_in((x, y, x + 1, y + 1)) for x, y in spine)
    fits = is_distinct and is_inside and (is_at_head(look.pose.joints, cells) or not len(cells))
    return posed(look, person) if fits else None


def refitted(person: Detection, finder: Finder) -> Detection | None:
    """Somebody distant with joints that fill their exact outline, if the first do not. These were fitted to a blob."""
    if is_cut_off(person, finder.grid):
        return None
    first = _fit(np.array(person.keypoints), person) if person.has_joints else 0.0
    keypoints = (look := look_at(square_of_silhouette(person), finder, only=person)).keypoints
    is_sure = look.pose.confidence >= _SURE and keypoints[np.r_[TRUNK, KNEE:HEEL], 4].mean() >= _BLURRED
    fits = is_sure and _fit(keypoints, person) >= max(_FIT, first + _BETTER)
    return posed(look, person) if fits else None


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
