"""Whoever falls, lies, bends or tumbles may be at any angle. The pose network needs their spine upright."""

from dataclasses import replace

import cv2
import numpy as np

from ..._core.types import BODY_PARTS, Float32Array
from ...scene.keypoints import HEEL, KNEE, VISIBLE
from ...scene.scene import Detection, whole
from ..landmarks import Finder, shows_legs
from ..plausibility import has_face, share_beyond_bones
from ..squares import proposed_square, square_of_body, square_of_silhouette
from .looks import SIDE, Look, look_at

_LEG = 1 + BODY_PARTS.index("leg")
_STANDING = 1.9  # least ratio of height to width of somebody who stands
_TIP = 0.25  # width of a hand or a foot, in roots of the area of a body
_ANGLES, _BEST = 10, 2  # looks all round, and how many of them are refined
_CURLED = 3.2  # least side of the square, in roots of the area; the network expects room for stretched limbs
_VAGUE, _DISTINCT = 0.36, 0.38  # `Look.distinctness` below which a pose is doubted, and from which a new one counts
_GAIN = 0.08  # the least that it must gain
_FIT = 0.7  # least IoU of its silhouette with the known one


def missed_legs(person: Detection) -> float:
    """The share of somebody's legs that their joints, if any, do not explain. The network can put both on one."""
    return share_beyond_bones(person, [_LEG]) if person.has_joints else 0.0


def fit_of(look: Look, person: Detection) -> float:
    """`Look.overlap`, less the share of somebody's legs that no bone explains."""
    return look.overlap(person) - missed_legs(replace(person, keypoints=look.keypoints))


def may_be_turned(person: Detection, expected: Float32Array | None, distinctness: float, grid: tuple[int, int]) -> bool:
    """Whether a whole body is in the frame, does not stand, and has no distinct joints or face. See `at_any_angle`."""
    *_, width, height = cv2.boundingRect(person.silhouette.view(np.uint8))
    if distinctness >= _VAGUE or height > _STANDING * width or has_face(person) or is_cut(person, grid):
        return False
    return shows_legs(person) or (expected is not None and bool(expected[KNEE:HEEL, 2].max() >= VISIBLE))


def is_cut(person: Detection, grid: tuple[int, int]) -> bool:
    """Whether more than a hand or a foot lies on the edge of the frame. Legs alone would be taken for a body."""
    mask = person.silhouette_in(whole(grid))
    return bool(mask[[0, -1]].sum() + mask[:, [0, -1]].sum() > _TIP * np.sqrt(mask.sum()))


def at_any_angle(person: Detection, expected: Float32Array | None, distinctness: float, finder: Finder) -> Look | None:
    """The pose that best fills somebody's silhouette; None unless it is distinct, and clearly more so than theirs.

    expected: their last keypoints (64, 4), moved here. distinctness: of their present pose, see `Look`.
    """
    own, square = person.silhouette_in(whole(finder.grid)), square_of_silhouette(person)
    square = square._replace(side=max(1.1 * square.side, _CURLED * float(own.sum()) ** 0.5))

    def ranked(looks: list[Look]) -> list[Look]:
        return sorted(looks, key=lambda each: -each.distinctness * fit_of(each, person))

    squares = [square._replace(angle=2 * np.pi * each / _ANGLES) for each in range(_ANGLES)]
    squares += [] if expected is None else [square_of_body(expected, SIDE)] * 2
    looks = [look_at(each, finder, only=person if index % 2 else None) for index, each in enumerate(squares)]
    for proposed in [proposed_square(each.pose.joints) for each in ranked(looks)[:_BEST] if each.distinctness]:
        looks += look_at(proposed, finder, in_mirror=True), look_at(proposed, finder, only=person)
    least = max(_DISTINCT, distinctness + _GAIN)
    return next((each for each in ranked(looks) if each.distinctness >= least and fit_of(each, person) >= _FIT), None)
