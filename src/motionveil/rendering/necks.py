"""Joins a head to its body. The two are found and smoothed separately. Lengths are in radii of the head."""

from collections.abc import Iterator

import cv2
import numpy as np

from .._core.types import Silhouette, UInt8Array
from ..scene.keypoints import BODY, ELBOW, HIP, KNEE, VISIBLE, Head, direction, reach_of
from ..scene.scene import HEAD, has_values
from .heads import skull_of
from .layers import Stroke, Window
from .posture import Posture

_USUAL, _LONGEST = 1.9, 2.4  # distances from the middle of a skull to that of the shoulders
_LOWEST = 1.0  # height of a skull above them, along the spine
_SPINE = 1.0, 1.4  # its lengths in upper arms between which that comes to hold; whoever bows looks shorter
_HIPS = 0.3, 0.7  # the same for their confidence


def with_head_on_shoulders(person: Silhouette) -> Silhouette:
    """Somebody whose head is at the nearest place that a neck allows."""
    if person.head is None or person.keypoints is None or person.keypoints[BODY, 2].max() < VISIBLE:
        return person
    head, points, reach = person.head.copy(), person.keypoints[:, :2] @ (1, 1j), reach_of(person.keypoints)
    shoulders = points[:ELBOW].mean()
    up = float(head[2]) * direction(spine := shoulders - points[HIP:KNEE].mean())
    old = (complex(*skull_of(Head(*head.tolist()))[:2]) - shoulders) / up
    evidence = (abs(spine) / reach, _SPINE), (person.keypoints[HIP:KNEE, 2].min(), _HIPS)
    new = old + max(0, _LOWEST - old.real) * np.prod([np.interp(value, ramp, (0, 1)) for value, ramp in evidence])
    step = (new / max(1, abs(new) / _LONGEST) - old) * up
    head[:2] += step.real, step.imag
    return person if np.array_equal(head, person.head) else person._replace(head=head)


def collar_of(pose: Posture) -> Iterator[Stroke]:
    """Yield what leads from a chest up to a long neck."""
    if (head := pose.head) is not None and (stretch := _stretch(pose, head)):
        (shoulders, hips), centre = pose.spine, complex(head.x, head.y)
        ends = [centre + 2.05 * head.radius * direction(shoulders - centre), 0.8 * shoulders + 0.2 * hips]
        yield Stroke(ends, [each * stretch * head.radius for each in (0.85, 1.0)])


def _stretch(pose: Posture, head: Head) -> float:
    """From 0 to 1, how clearly a neck is longer than usual."""
    length = abs(pose.spine[0] - complex(head.x, head.y)) / head.radius if pose.sides and pose.has_torso else 0
    return float(np.interp(length, (_USUAL, (_USUAL + _LONGEST) / 2), (0, 1)))


def is_head_alone(person: Silhouette) -> bool:
    """Whether only somebody's head is hidden. The parts alone cannot tell: they can take a whole bust for a head."""
    return not person.has_trunk and bool(has_values(person.parts, (0, *HEAD)).all())


def neck_of(head: Head, pose: Posture, person: Silhouette, shape: UInt8Array, window: Window) -> UInt8Array:
    """The mask of a neck from a head to the body below it, in the frame or just beyond; a short one without any."""
    centre = complex(head.x, head.y)
    below = centre + head.radius * (1.9 * direction(complex(*head[3:5])) - 0.35 * complex(*head[5:7]))
    radii, short = [0.55 * head.radius] * 2, 0.3 * centre + 0.7 * below
    if is_head_alone(person):  # the body is not known, and what is left of the mask comes and goes
        return window.mask([Stroke([centre, short], radii)])
    below += _stretch(pose, head) * (pose.spine[0] - below)
    near = cv2.moments(cv2.min(window.mask([Stroke([below] * 2, [head.radius] * 2)]), shape))
    if near["m00"] < 25 * (head.radius * window.scale) ** 2:
        is_cut = person.box[3] >= person.grid[0] and below.imag + head.radius / 2 > person.grid[0] and head.down_y > 0.8
        end = centre + 1.3 * head.radius * direction(pose.spine[0] - centre) if pose.sides else short
        return window.mask([Stroke([centre, below if is_cut else end], radii)])
    body = window.origin + complex(near["m10"], near["m01"]) / near["m00"] / window.scale
    end = centre + 1.3 * head.radius * direction(body + below - 2 * centre)
    return window.mask([Stroke([centre, end], [0.55 * head.radius, 0.6 * head.radius])])
