"""Looks of the pose network at somebody who is already outlined."""

from typing import NamedTuple

import cv2
import numpy as np

from ... import imaging
from ..._core.types import Float32Array, Mask, UInt8Array
from ...networks.landmarks import POSE_PIXELS, Pose, Square
from ...scene.keypoints import HEEL, HIP, KEYPOINTS, PINKY
from ...scene.scene import Detection, whole
from ..heads import FACE_JOINTS
from ..landmarks import Finder, body_of

JOINTS = [*range(PINKY), *range(HIP, HEEL)]  # the main ones: from shoulders to wrists, and from hips to ankles
SIDE = 9.0  # of the square around a body, in upper arms
_MARGIN, _BLUR = 6, 5  # pixels of it that stay sharp around a silhouette, and the blur of the rest


class Look(NamedTuple):
    """What the pose network sees in a square. Both are in cells of a grid of (rows, columns)."""

    pose: Pose
    square: Square
    grid: tuple[int, int]

    @property
    def keypoints(self) -> Float32Array:
        """(64, 5): keypoints without fingers, and their `Pose.peaks`."""
        body = np.column_stack([body_of(self.pose.joints), self.pose.peaks[FACE_JOINTS:]])
        return np.pad(body, ((0, len(KEYPOINTS) - len(body)), (0, 0)))

    @property
    def distinctness(self) -> float:
        """The mean of `Pose.peaks` over the main joints in the frame; 0 if it sees nobody."""
        peaks = (joints := self.keypoints[JOINTS])[is_inside(joints, self.grid), 4]
        return float(peaks.mean()) if len(peaks) and self.pose.confidence > 0.5 else 0.0

    @property
    def silhouette(self) -> Mask:
        """(rows, columns)."""
        matrix = self.square.matrix(len(self.pose.silhouette))
        return cv2.warpAffine(self.pose.silhouette, matrix, self.grid[::-1]) > 0.5

    def overlap(self, person: Detection) -> float:
        """The IoU of its silhouette with somebody's."""
        seen, own = self.silhouette, person.silhouette_in(whole(self.grid))
        return float((seen & own).sum() / max(1, int((seen | own).sum())))


def look_at(square: Square, finder: Finder, *, only: Detection | None = None, in_mirror: bool = False) -> Look:
    """Run the pose network. only: somebody whose surroundings are faded out, as clutter and neighbours mislead it."""
    return Look(finder.pose_in(crop_of(square, finder, only=only), square, in_mirror=in_mirror), square, finder.grid)


def crop_of(square: Square, finder: Finder, *, only: Detection | None) -> UInt8Array:
    """The picture (256, 256, 3) for `look_at`."""
    crop = finder.crop(square, POSE_PIXELS)
    if only is not None:
        mask = square.crop(only.silhouette_in(whole(finder.grid)).view(np.uint8), POSE_PIXELS)
        weights = imaging.smooth(imaging.dilate(mask > 0, _MARGIN).astype(np.float32), 0.8 * _BLUR)
        faded = cv2.convertScaleAbs(imaging.smooth(crop, _BLUR), None, 0.5, 64)
        crop = cv2.blendLinear(crop, faded, weights, 1 - weights)
    return crop


def is_inside(points: Float32Array, grid: tuple[int, int]) -> Mask:
    """Which points (..., 2 or more) lie in the frame."""
    return np.asarray(((points[..., :2] >= 0) & (points[..., :2] < grid[::-1])).all(-1))
