"""BlazePose: the joints of one person (Bazarevsky et al., *On-device Real-time Body Pose Tracking*, 2020)."""

from __future__ import annotations

from typing import NamedTuple

import numpy as np

from .. import ops
from .._core.types import Float32Array, UInt8Array
from .engine import FileSource, load_network
from .weights import ASSETS

POSE_PATH = ASSETS / "pose_landmark_full.tflite"
_SIDE, _JOINTS = 256, 33


class Square(NamedTuple):
    """A square in which somebody is upright: its centre and side in pixels, and its clockwise angle in radians."""

    x: float
    y: float
    side: float
    angle: float = 0.0

    def matrix(self, size: int) -> Float32Array:
        """The affine map (2, 3) from the pixels of a crop of this size to those of the image."""
        across, down = np.cos(self.angle) * self.side / size, np.sin(self.angle) * self.side / size
        turn = np.array([[across, -down], [down, across]])
        return np.column_stack([turn, np.array(self[:2]) - turn.sum(1) * (size - 1) / 2]).astype(np.float32)


class PoseEstimator:
    """Finds joints. threads: see `load_network`."""

    def __init__(self, *, threads: int | None = None) -> None:
        self._network = load_network(FileSource.read(POSE_PATH, ("Identity", "Identity_1")), threads=threads)

    def __call__(self, image: UInt8Array, square: Square) -> tuple[Float32Array, float]:
        """Estimate the pose of the person in a square of an image (H, W, 3) uint8 RGB.

        Returns:
            The joints (33, 3), from the nose to the toes: x and y in pixels of the image, and visibility from 0 to 1;
            and the confidence that the square shows a person, from 0 to 1.
        """
        matrix = square.matrix(_SIDE)
        found, confidence = self._network(
            ops.sample_affine(image, matrix, (_SIDE, _SIDE))[None].astype(np.float32) / 255
        )
        raw = ops.to_host(found).reshape(-1, 5)[:_JOINTS]
        visibility = 1 / (1 + np.exp(-raw[:, 3].clip(-30, 30)))
        joints = np.column_stack([raw[:, :2] @ matrix[:, :2].T + matrix[:, 2], visibility])
        return joints, float(ops.to_host(confidence).ravel()[0])
