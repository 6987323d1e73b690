"""Skeletons: thin lines through joints and fingers, which hide build as well."""

from collections.abc import Iterator

import cv2
import numpy as np

from .._core.types import Float32Array, Silhouette, UInt8Array
from ..scene.keypoints import (
    ANKLE,
    BODY,
    ELBOW,
    FINGERS,
    HANDS,
    HIP,
    KNEE,
    SHOULDER,
    TOE,
    VISIBLE,
    WRIST,
    Head,
    reach_of,
)
from .heads import TALL
from .layers import Colour

_SIDE = ((SHOULDER, ELBOW), (ELBOW, WRIST), (SHOULDER, HIP), (HIP, KNEE), (KNEE, ANKLE), (ANKLE, TOE))
_BONES = ((SHOULDER, SHOULDER + 1), (HIP, HIP + 1), *_SIDE, *((a + 1, b + 1) for a, b in _SIDE))
_OUTLINE = (30, 30, 34)


def draw_skeleton(canvas: UInt8Array, scale: float, person: Silhouette, colour: Colour) -> None:
    """Draw somebody into a picture (H, W, 3) with `scale` pixels per cell. Without joints, they are an oval."""
    has_joints = person.keypoints is not None and person.keypoints[BODY].any()
    size = (
        reach_of(person.keypoints) if person.keypoints is not None and has_joints else np.sqrt(person.shares.sum()) / 3
    )
    lines = [(np.rint(16 * ((line + 0.5) * scale - 0.5)).astype(np.int32), width) for line, width in _lines(person)]
    for tone, extra in ((_OUTLINE, 2), ([0.6 * each + 100 for each in colour], 0)):
        for line, width in lines:
            thickness = int(np.clip(0.09 * size * scale * width, 1, 12)) + extra
            cv2.polylines(canvas, [line], False, tone, thickness, cv2.LINE_AA, 4)


def _lines(person: Silhouette) -> Iterator[tuple[Float32Array, float]]:
    """Yield lines (n, 2) in cells, each with its relative width."""
    angles = np.linspace(0, 2 * np.pi, 33)
    circle, points = np.column_stack([np.cos(angles), np.sin(angles)]), person.keypoints
    if person.head is not None:
        head = Head(*person.head.tolist())
        axes = np.array([[head.down_y, -head.down_x], [TALL * head.down_x, TALL * head.down_y]])
        yield head[:2] + 0.8 * head.radius * circle @ axes, 1.0
    if points is not None:
        yield from ((points[[*bone], :2], 1.0) for bone in _BONES if points[[*bone], 2].min() >= VISIBLE)
        for hand in (points[each] for each in HANDS if points[each.start, 2] >= VISIBLE):
            yield from ((hand[[*finger], :2], 0.4) for finger in FINGERS)
    elif len(cells := np.argwhere((person.shares > 0.5) & (person.parts > 5) & (person.parts < 10))[:, ::-1]) > 4:
        variances, axes = np.linalg.eigh(np.cov(cells.T))
        yield cells.mean(0) + person.box[:2] + 1.3 * circle * np.sqrt(variances.clip(0)) @ axes.T, 1.0
