"""The last resort for somebody who has lost their joints: the pose network sees them cut out, on a blank ground.

It then fills any outline with a body, even that of a chair. So it is only asked about those who had joints before,
and never about their head.
"""

import cv2
import numpy as np

from ... import imaging
from ..._core.types import Float32Array, Mask
from ...networks.landmarks import POSE_PIXELS, Square
from ...scene.scene import HEAD, Detection, whole
from ..landmarks import Finder, shows_legs
from ..squares import angle_of, pieces_of, proposed_square, square_of_body, square_of_silhouette
from .looks import SIDE, Look
from .rotation import fit_of, is_cut, missed_legs

_FIT, _DISTINCT = 0.7, 0.38  # least `fit_of` and `Look.distinctness`
_MISSED = 0.25  # see `missed_legs`: from this share, joints are as good as lost
_RANGE, _GAIN, _GROUND = (15, 185), 3.0, 235  # levels to which a body is stretched, the most by which, and around it


def lacks_pose(person: Detection, grid: tuple[int, int]) -> bool:
    """Whether a whole body is in the frame, and no joints explain its legs."""
    return shows_legs(person) and (not person.has_joints or missed_legs(person) > _MISSED) and not is_cut(person, grid)


def cut_out(person: Detection, expected: Float32Array, finder: Finder) -> Look | None:
    """The pose that best fills a silhouette, if it is distinct. expected: their last keypoints (64, 4), moved here."""
    mask, square = person.silhouette_in(whole(finder.grid)), square_of_silhouette(person)
    angles = [square_of_body(expected, SIDE).angle]
    angles += [angle_of(each.mean(0) - square.centre) for each in pieces_of(person, HEAD)][:1]
    looks = [_look(square._replace(side=1.2 * square.side, angle=each), mask, finder) for each in angles]
    looks += [_look(proposed_square(each.pose.joints), mask, finder) for each in looks]
    good = (each for each in looks if each.distinctness >= _DISTINCT and fit_of(each, person) >= _FIT)
    return max(good, key=lambda each: each.distinctness * fit_of(each, person), default=None)


def _look(square: Square, mask: Mask, finder: Finder) -> Look:
    crop, inside = finder.crop(square, POSE_PIXELS), square.crop(mask.astype(np.float32), POSE_PIXELS)
    low, high = np.percentile(crop[inside >= inside.max() / 2], (2, 90))
    gain, weights = min(_GAIN, np.ptp(_RANGE) / (high - low + 1)), imaging.smooth(inside, 1)
    crop = cv2.addWeighted(crop, gain, crop, 0, _RANGE[0] - gain * low)
    crop = cv2.blendLinear(crop, np.full_like(crop, _GROUND), weights, 1 - weights)
    return Look(finder.pose_in(crop, square, in_mirror=False), square, finder.grid)
