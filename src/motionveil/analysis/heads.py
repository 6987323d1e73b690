"""The place, size and turn of a head: from body parts, from joints, from a profile, or from a face."""

from collections.abc import Sequence
from dataclasses import replace

import cv2
import numpy as np

from .. import imaging
from .._core.types import Float32Array
from ..scene.keypoints import CONFIRMED, Head, direction, unit
from ..scene.scene import HEAD, PERSON, Detection, has_values
from .squares import points_of

FACE_SIZE = 24  # in pixels, from which faces get landmarks
FACE_JOINTS = 11  # the number of joints of the pose network that lie in the face
_NOD, _LEVEL = 1.5, 0.03  # the true pitch of a face relative to that of the network, and the offset then, in radians


def with_head(person: Detection) -> Detection:
    """Give somebody who has no head one without a face, where their parts show one that is round."""
    if person.head is not None or person.label != PERSON or person.is_hand or person.is_truncated:
        return person
    size = float(np.sqrt(person.silhouette.sum()))
    is_head = imaging.smooth(has_values(person.cells, HEAD).astype(np.float32), min(4, 0.02 * size + 0.3)) > 0.5
    count, numbers, stats, centres = cv2.connectedComponentsWithStats(is_head.view(np.uint8))
    number = 1 + int(stats[1:, 4].argmax()) if count > 1 else 0
    *_, width, height, area = stats[number]
    if not number or area < max(3.0, 0.012 * size**2, 0.33 * max(width, height) ** 2):
        return person
    centre, radius = centres[number] + person.box[:2], max(0.45 * float(np.sqrt(area)), 0.1 * size)
    body = points_of(person.silhouette & ~is_head, person)[::4] - centre
    # Only a body tells which way is down. A few stray cells around a head do not.
    pull = 4 * body[np.linalg.norm(body, axis=1) < 4 * radius].sum(0) / (area * radius)
    down = unit(pull / max(1.0, float(np.linalg.norm(pull))) + np.array([0, 0.4]))
    of_hair = float((person.cells[numbers == number] == HEAD[0]).mean())
    # A large face that looks at the camera would have been found.
    depth = max(4 * of_hair - 2.8, 1.0 if radius > FACE_SIZE else -np.inf)
    return replace(person, head=np.array([*centre, radius, *down, 0, 0, depth, -1, 0], np.float32))


def is_at_head(joints: Float32Array, cells: Float32Array) -> bool:
    """Whether the ears among `Pose.joints` are near the cells (n, 2) of a head."""
    return bool(len(cells) and np.linalg.norm(joints[7:9, :2].mean(0) - cells.mean(0)) ** 2 < len(cells))


def radius_of_head(reach: float, area: int) -> float:
    """From the length of an upper arm, and the number of cells that the parts give a head."""
    return float(np.clip(0.45 * np.sqrt(area), 0.32 * reach, 0.44 * reach))


def head_of_pose(joints: Float32Array, reach: float, area: int) -> Head:
    """A head from the joints (n, 3) of the pose network, and the number of its cells."""
    ears, eyes, mouth = joints[7:9].mean(0), joints[[2, 5]].mean(0), joints[9:11].mean(0)
    radius = radius_of_head(reach, area)
    down = unit(unit((mouth - eyes)[:2]) + unit((joints[FACE_JOINTS : FACE_JOINTS + 2].mean(0) - ears)[:2]))
    nose, right = ((joints[0] + eyes) / 2 - ears)[:2], np.array([down[1], -down[0]])
    # Whoever faces the camera has their left ear on the right. In a profile, the ears coincide. So do all points of
    # a face that the network cannot make out; then the shoulders decide.
    width = (0.5 * (joints[7] - joints[8]) + 0.03 * (joints[FACE_JOINTS] - joints[FACE_JOINTS + 1]))[:2] @ right
    turn = np.arctan2(nose @ right, width + 0.15 * abs(nose @ right))
    ahead = unit(np.r_[np.sin(turn) * right + nose @ down / radius * down, -np.cos(turn)])
    return Head(*np.r_[ears[:2] - 0.1 * radius * down, radius, down, ahead].tolist())


def head_of_profile(points: Float32Array, radius: float, down_guess: Sequence[float] = (0, 1)) -> Head:
    """A head without an expression, from the points (6, 2) of `LandmarkEstimator.faces`."""
    eyes, mouth = points[:2].mean(0), points[3]
    down = unit(unit(mouth - eyes) + np.array(down_guess))  # these points are rough
    right = np.array([down[1], -down[0]])
    turn = yaw_of_profile(points)
    centre = eyes - 0.75 * radius * np.sin(turn) * right
    return Head(*np.r_[centre, radius, down, np.sin(turn) * right, -np.cos(turn)].tolist())


def yaw_of_profile(points: Float32Array) -> float:
    """The `Head.yaw` of the points (6, 2) of `LandmarkEstimator.faces`, fitted to Pointing'04 (Gourier et al., 2004).

    The nose leaves the middle of the ears with its sine, and the eyes draw together with its cosine.
    """
    right_eye, left_eye, nose, mouth, *ears = points @ (1, 1j)
    aside = ((np.mean(ears) - nose) / direction(mouth - (right_eye + left_eye) / 2)).imag
    return float(np.arctan2(0.6 * aside, abs(left_eye - right_eye) - 0.08 * abs(aside)))


def head_of_face(face: Float32Array) -> Head:
    """A head from the landmarks (468, 3) of its face. Skull and hair reach well above and behind these."""
    right, down = unit(across := face[454] - face[234]), unit(face[152] - face[10])
    ahead, width = unit(np.cross(down, right)), float(np.linalg.norm(across))
    centre = ((face[454] + face[234]) / 2 - width * (0.14 * down + 0.07 * ahead))[:2]
    pitch = (_NOD - 1) * np.arcsin(np.clip(down[2], -1, 1)) - _LEVEL
    ahead = np.cos(pitch) * ahead + np.sin(pitch) * down
    return Head(*np.r_[centre, 0.63 * width, unit(down[:2]), unit(ahead), CONFIRMED].tolist())
