"""Landmarks that are not found move with the picture. A straight path would leave whoever jumps or turns back."""

from collections.abc import Sequence
from dataclasses import replace

import numpy as np

from .._core.types import Float32Array
from ..scene.keypoints import BODY, Head
from ..scene.motion import flow_at
from ..scene.scene import FRINGE, Detection, Keyframe
from .plausibility import share_under

_ON_HEAD = (0, 0), (-0.5, 0), (0.5, 0), (0, -0.5), (0, 0.5)  # places at which flow is sampled, in radii
_KEPT = 0.5  # least share of its cover that a head keeps if it is moved
_IN_FRONT = 0.7  # least relative size of a head that may be nearer than another


def followed(person: Detection, start: float, end: float, keyframes: Sequence[Keyframe]) -> Detection:
    """Somebody whose head and joints are moved from the time of one of these consecutive keyframes to that of another.

    Joints move with the head, so that it stays on its shoulders. Returns the person themselves if they have no head,
    or if flow cannot follow it.
    """
    if person.head is None:
        return person
    head = Head(*person.head.tolist())
    if (shift := shift_of_head(person.head, start, end, keyframes)) is None:
        return person
    moved = head._replace(x=head.x + float(shift[0]), y=head.y + float(shift[1]))
    if _is_astray(moved, head, person.track, min(keyframes, key=lambda each: abs(each.time - end))):
        return person
    if person.has_joints:
        keypoints = np.array(person.keypoints)
        keypoints[BODY, :2] += shift
        person = replace(person, keypoints=keypoints)
    return replace(person, head=np.array(moved, np.float32))


def _is_astray(moved: Head, head: Head, track: int, keyframe: Keyframe) -> bool:
    """Whether a head has left the cover of its track, or reached another head. Flow passes to whatever is in front."""
    for each in keyframe.detections:
        if each.track == track:
            new, old = (share_under(place, each, range(1, FRINGE + 1), keyframe.grid) for place in (moved, head))
            if new < _KEPT * old:
                return True
        elif each.head is not None:
            x, y, radius = each.head[:3]
            if radius > _IN_FRONT * head.radius and np.hypot(x - moved.x, y - moved.y) < radius + head.radius:
                return True
    return False


def shift_of_head(head: Float32Array, start: float, end: float, keyframes: Sequence[Keyframe]) -> Float32Array | None:
    """Like `shift_between`, for a head (10,)."""
    return shift_between(head[:2] + head[2] * np.array(_ON_HEAD, np.float32), start, end, keyframes)


def shift_between(points: Float32Array, start: float, end: float, keyframes: Sequence[Keyframe]) -> Float32Array | None:
    """The x and y by which a group of points (n, 2) moves between two times; None across a cut."""
    shift, grid = np.zeros(2, np.float32), keyframes[0].grid
    steps = [each.flows for each in keyframes if min(start, end) < each.time - 1e-6 < max(start, end)]
    if any(each is None for each in steps):
        return None
    flows = [flow for each in steps if each is not None for flow in each]
    for flow in flows if start < end else flows[::-1]:
        back = flow_at(flow, points + shift, grid)
        shift += np.median(-flow_at(flow, points + shift - back, grid) if start < end else back, 0)
    return shift
