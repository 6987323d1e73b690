"""Labels joints in photographs: those of COCO, and those on which the pose network agrees with its mirror image."""

from collections.abc import Iterator
from typing import NamedTuple

import cv2
import numpy as np

from motionveil import imaging
from motionveil.analysis.heads import FACE_JOINTS
from motionveil.analysis.poses.affinity import SKULL
from motionveil.analysis.squares import proposed_square
from motionveil.networks.landmarks import POSE_PIXELS, LandmarkEstimator, Pose, Square
from motionveil.scene.keypoints import ELBOW, HEEL, HIP, PINKY, SHOULDER, WRIST, reach_of

from ...encoder.data import PERSON, Photo
from ..coco import FIRST_THING, Annotated

HIDDEN, SEEN, UNKNOWN = range(3)
_SURE, _SMALLEST = 0.9, 70  # least score of a person, and their least length in pixels
_SAME, _DISTINCT = 0.3, 0.3  # distance in upper arms up to which joints agree, and their least `Pose.peaks`


class Body(NamedTuple):
    """Somebody in a photograph.

    Attributes:
        points: (24,), x + iy in pixels: the joints of `BODY`, and twice `SKULL`.
        states: (24,), `HIDDEN`, `SEEN` or `UNKNOWN`.
        reach: See `reach_of`.
        outline: (128, 128), their mask in the square.
    """

    photo: Photo
    points: np.ndarray
    states: np.ndarray
    reach: float
    square: Square
    outline: np.ndarray

    @property
    def mask(self) -> np.ndarray:
        """Their pixels in the photograph."""
        return cv2.warpAffine(self.outline, self.square.matrix(len(self.outline)), self.photo.labels.shape[::-1]) > 127


def bodies_in(photo: Photo, estimator: LandmarkEstimator) -> Iterator[Body]:
    """Yield those whose head and shoulders are certain, and whose outline fills their box."""
    for box in photo.persons[photo.persons[:, 0] >= _SURE, 1:].reshape(-1, 2, 2):
        width, height = (box[1] - box[0]).tolist()
        if max(width, height) < _SMALLEST:
            continue
        whole = np.clip(2 * width, height, 1.7 * height)  # most of those who are not slim are cut off
        square = Square(box[0] + (width / 2, whole / 2), 1.25 * max(width, whole))
        if (first := estimator.pose(photo.images[0], square)).confidence < 0.5:
            continue
        if (second := estimator.pose(photo.images[0], square := proposed_square(first.joints))).confidence < 0.5:
            continue
        body = _agreed(photo, second, _in_mirror(photo, proposed_square(second.joints), estimator), square)
        left, top, *size = cv2.boundingRect(body.mask.view(np.uint8))
        shared = (np.minimum(box[1], np.add((left, top), size)) - np.maximum(box[0], (left, top))).clip(0).prod()
        if shared > 0.65 * max(width * height, np.prod(size)) and SEEN == body.states[SKULL] in body.states[:ELBOW]:
            yield body


def annotated_bodies(annotated: Annotated) -> Iterator[Body]:
    """Yield those who have an outline, and joints that were labelled by hand."""
    who = annotated.who
    photo = Photo(
        f"coco/{annotated.name}", "coco", (annotated.image,), ((who > 0) & (who < FIRST_THING)) * np.uint8(PERSON), 0
    )
    for number, person in enumerate(annotated.people, 1):
        if (person.joints[5:, 2] > 0).sum() < 3 or (who[person.window] == number).mean() < 0.15:
            continue
        mask, box = (who == number) * np.uint8(255), np.reshape(person.box, (2, 2))
        square, joints = Square(box.mean(0), 1.05 * np.ptp(box, axis=0).max()), _as_ours(person.joints)
        points = np.where(joints[:, 2] > 0, joints[:, :2] @ (1, 1j), complex(square.centre[0], box[0, 1]))
        states = np.where(joints[:, 2] > 0, SEEN, HIDDEN)
        states[HEEL:] = np.where(joints[HEEL:, 2] > 0, SEEN, UNKNOWN)
        reach = 0.38 * np.sqrt(np.count_nonzero(mask))
        yield Body(photo, points, states, reach, square, square.crop(mask, POSE_PIXELS // 2))


def _as_ours(joints: np.ndarray) -> np.ndarray:
    """COCO's joints (17, 3) in the order of `Body.points`, without occluded arms. A figure must not show these."""
    ours = np.zeros((SKULL + 2, 3))
    ours[:PINKY], ours[HIP:HEEL] = joints[5:11], joints[11:]
    ours[WRIST:PINKY, 2] *= ours[WRIST:PINKY, 2] == 2
    ours[ELBOW:WRIST, 2] *= (ours[ELBOW:WRIST, 2] == 2) | (ours[WRIST:PINKY, 2] == 2)
    if (weights := (joints[1:5, 2] > 0) * (1, 1, 2, 2)).any():  # of eyes and ears
        ours[SKULL:] = np.average(joints[1:5], 0, weights)
    return ours


def _in_mirror(photo: Photo, square: Square, estimator: LandmarkEstimator) -> Pose:
    width = photo.labels.shape[1]
    mirrored = Square(square.centre * (-1, 1) + (width - 1, 0), square.side, -square.angle)
    return estimator.pose(cv2.flip(photo.images[0], 1), mirrored).mirrored(width)


def _agreed(photo: Photo, first: Pose, second: Pose, square: Square) -> Body:
    tables = (np.column_stack([each.joints[:33], each.peaks]) for each in (first, second))
    one, two = (np.vstack([each[FACE_JOINTS:], *[each[[2, 5, 7, 8, 7, 8]].mean(0)] * 2]) for each in tables)
    for limbs in np.arange(SHOULDER, HIP), np.arange(HIP, SKULL):
        both = np.stack([two[limbs], two[limbs ^ 1]])
        two[limbs] = both[abs(both - one[limbs])[..., :2].sum((1, 2)).argmin()]
    x, y, _, visibility, peaks = ((one + two) / 2).T
    reach, (rows, columns) = reach_of(one[:, [0, 1, 3, 2]]), photo.labels.shape
    is_same = np.hypot(*(one - two)[:, :2].T) < _SAME * reach
    is_outside = (x < 0) | (y < 0) | (x > columns) | (y > rows)
    is_seen = is_same & (peaks > _DISTINCT) & (visibility > 0.3)
    states = np.select([is_outside, is_seen, visibility < 0.3], [HIDDEN, SEEN, HIDDEN], UNKNOWN)
    outline = imaging.resize_image(cv2.convertScaleAbs(first.silhouette, alpha=255), (POSE_PIXELS // 2,) * 2)
    return Body(photo, x + 1j * y, states, reach, square, outline)
