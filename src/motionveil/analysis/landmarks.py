"""What describes a detected person besides their mask: the colours of their clothes, and their joints."""

from __future__ import annotations

from dataclasses import replace

import cv2
import numpy as np

from .. import ops
from .._core.types import Float32Array, UInt8Array
from ..networks.pose import PoseEstimator, Square
from ..scene.scene import HEAD, Detection, slices

_LARGE = 0.2  # of the short side: smaller people get no joints
_ROOM = 1.25  # side of the square around a person, relative to the person
_FITTING = 0.8  # share of the visible joints that must lie on the mask
_BODY = 11  # the first joint that is not part of the face


def with_colours(person: Detection, picture: UInt8Array) -> Detection:
    """Set the colours of somebody, given the frame on the grid, (rows, columns, 3) uint8 RGB."""
    # Coarse in lightness, finer in hue. The most saturated colours share the outermost bins.
    lab = (
        cv2.cvtColor(picture[slices(person.box)], cv2.COLOR_RGB2Lab).clip((0, 64, 64), (255, 191, 191)).astype(np.uint8)
    )
    counts = cv2.calcHist([lab], [0, 1, 2], person.silhouette.view(np.uint8), [4, 16, 16], [0, 256, 64, 192, 64, 192])
    return replace(person, colours=np.sqrt(counts.ravel() / max(1.0, float(counts.sum())), dtype=np.float32))


def with_keypoints(person: Detection, picture: UInt8Array, estimator: PoseEstimator) -> Detection:
    """Set the keypoints of somebody who is large enough and has a head, unless they contradict the mask."""
    head = np.argwhere(np.isin(person.cells, HEAD))
    if max(person.cells.shape) < _LARGE * min(picture.shape[:2]) or not len(head):
        return person
    corner = np.array([person.left, person.top], np.float32)
    joints, confidence = estimator(picture, _square(person, head[:, ::-1].astype(np.float32), corner))
    visible = joints[(joints[:, 2] > 0.5) & ((joints[:, :2] >= 0) & (joints[:, :2] < picture.shape[1::-1])).all(1)]
    around = ops.dilate_mask(np.pad(person.cells > 0, 4), 2)
    columns, rows = (visible[:, :2] - corner + 4).clip(0, np.array(around.shape[::-1]) - 1).astype(int).T
    fits = confidence > 0.5 and len(visible) > 0 and around[rows, columns].mean() >= _FITTING
    return replace(person, keypoints=joints[_BODY:]) if fits else person


def _square(person: Detection, head: Float32Array, corner: Float32Array) -> Square:
    """The square in which somebody is upright, given the cells (n, 2) of their head as x and y from their corner."""
    size = np.array(person.cells.shape[::-1])
    upwards = head.mean(0) - np.argwhere(person.silhouette).mean(0)[::-1]
    angle = float(np.rint(np.arctan2(upwards[0], -upwards[1]) / (np.pi / 2)) * np.pi / 2)
    # The network expects the hips in the middle, even if they are outside the frame.
    height = 7.5 * float(np.sqrt(len(head)))
    if height > 1.5 * size.max():
        x, y = corner + head.mean(0) + 0.37 * height * np.array([-np.sin(angle), np.cos(angle)])
        return Square(x, y, height, angle)
    x, y = corner + size / 2
    return Square(x, y, _ROOM * float(size.max()), angle)
