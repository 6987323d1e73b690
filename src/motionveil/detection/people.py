"""The embedded networks for people: a detector on top of the parts encoder, and BlazePose.

Boxes are (x0, y0, x1, y1) in pixels.
"""

from __future__ import annotations

from copy import copy
from typing import NamedTuple

import numpy as np

from .. import ops
from .._core.types import DeviceImage, Float32Array, UInt8Array
from ..models.engine import FileSource, load_network
from .features import ASSETS, ENCODER_PATH, fitting_size

DETECTOR_PATH = ASSETS / "people_detector.onnx"
FEATURES = ("near", "middle", "far", "fused")  # intermediate outputs of the encoder, with strides 8, 16, 32 and 8
_STRIDE, _MULTIPLE = 8, 32
_SAME = 0.55  # IoU threshold for duplicate boxes

POSE_PATH = ASSETS / "pose_landmark_full.tflite"
_SIDE = 256  # network input size, in pixels
_ROOM = 1.25  # side of the square around a person, relative to the person
_INSIDE = -1.0  # segmentation logit threshold; negative, to include uncertain pixels
_VERTICES = 64  # maximum vertices per outline
_MIDDLE, _RIM = 33, 34  # auxiliary keypoints: the hip centre, and a point above it on the body's bounding circle


def overlap(box: Float32Array, boxes: Float32Array) -> Float32Array:
    """Intersection over union of a box (4,) with each of (n, 4). Further columns are ignored."""
    shared = (np.minimum(box[2:4], boxes[:, 2:4]) - np.maximum(box[:2], boxes[:, :2])).clip(0).prod(1)
    areas = (boxes[:, 2:4] - boxes[:, :2]).prod(1), (box[2:4] - box[:2]).prod()
    return np.asarray(shared / (areas[0] + areas[1] - shared).clip(1e-6), np.float32)


def non_maximum_suppression(boxes: Float32Array, same: float) -> Float32Array:
    """Drop boxes whose IoU with a higher-scoring box is at least `same`.

    boxes: (n, 5 or more), with the score in column 4. Returns the remaining boxes, by descending score.
    """
    kept: list[int] = []
    for index in np.argsort(-boxes[:, 4], kind="stable"):
        if not kept or overlap(boxes[index], boxes[kept]).max() < same:
            kept.append(int(index))
    return boxes[kept].astype(np.float32).reshape(-1, boxes.shape[1])


class PersonDetector:
    """Detects people at least a tenth as tall as `short_side`, the network's input size in pixels.

    threads: see `load_network`.
    """

    def __init__(self, *, short_side: int = 320, threads: int | None = None) -> None:
        self.short_side = short_side
        self._encoder = load_network(FileSource.read(ENCODER_PATH, FEATURES, dynamic=True), threads=threads)
        self._detector = load_network(FileSource.read(DETECTOR_PATH, dynamic=True), threads=threads)

    def at(self, short_side: int) -> PersonDetector:
        """The same networks with another input size, without reloading."""
        other = copy(self)
        other.short_side = short_side
        return other

    def __call__(self, frame: DeviceImage, least: float = 0.2) -> Float32Array:
        """Detect people in a frame (H, W, 3) uint8 RGB.

        Returns (n, 5) float32: x0, y0, x1, y1 in pixels, and a score from `least` to 1.
        """
        height, width = frame.shape[:2]
        scale = min(self.short_side / min(height, width), 3 * self.short_side / max(height, width))
        size = fitting_size(height * scale, width * scale, _MULTIPLE)
        (found,) = self._detector(*self._encoder(ops.to_host(ops.resize_image(frame, size))[None]))
        boxes = decoded(ops.to_host(found)[0], least)
        boxes[:, :4] *= np.array([width / size[1], height / size[0]] * 2, np.float32)
        boxes[:, :4] = boxes[:, :4].clip(0, [width, height, width, height])
        return boxes


def decoded(found: Float32Array, least: float) -> Float32Array:
    """Decode the output of the detector into boxes (n, 5) in pixels of its input, by descending score.

    found: (5, h, w), the probability that a cell contains the centre of a person, and the distances from there to the
    left, top, right and bottom of their box.
    """
    heat = found[0]
    rows, columns = np.nonzero((heat >= least) & (heat >= ops.dilate(heat, 1.0)))
    middles = np.stack([columns, rows], 1) * _STRIDE + (_STRIDE - 1) / 2
    left, top, right, bottom = found[1:, rows, columns]
    boxes = np.column_stack([middles - np.stack([left, top], 1), middles + np.stack([right, bottom], 1)])
    return non_maximum_suppression(np.column_stack([boxes, heat[rows, columns]]), _SAME)


class Square(NamedTuple):
    """A rotated square around a person, in which they are upright: centre and side in pixels, and angle in radians."""

    x: float
    y: float
    side: float
    angle: float = 0.0

    @classmethod
    def around(cls, box: Float32Array) -> Square:
        """The square for a person in a box (x0, y0, x1, y1), assumed to be upright."""
        x0, y0, x1, y1 = (float(value) for value in box[:4])
        return cls((x0 + x1) / 2, (y0 + y1) / 2, _ROOM * max(x1 - x0, y1 - y0))

    @classmethod
    def below(cls, box: Float32Array) -> Square:
        """The square for a person in a box whose lower half is cut off by the bottom of the frame."""
        x0, y0, x1, y1 = (float(value) for value in box[:4])
        return cls((x0 + x1) / 2, y1, 2 * _ROOM * (y1 - y0))

    @classmethod
    def of(cls, joints: Float32Array) -> Square:
        """The square for a person with these joints in the previous frame, see `Body`."""
        (x, y), (right, down) = joints[_MIDDLE, :2], joints[_RIM, :2] - joints[_MIDDLE, :2]
        radius = max(1.0, float(np.hypot(right, down)))
        return cls(float(x), float(y), 2 * _ROOM * radius, float(np.arctan2(right, -down)))


class Body(NamedTuple):
    """The result of `PoseEstimator`.

    Attributes:
        joints: (35, 4) float32: x, y and z in pixels of the image, and visibility in [0, 1]; 33 joints, see `Person`,
            and two points for `Square.of`.
        certainty: Confidence that the square shows a person, in [0, 1].
        outline: (n, 2) float32: a polygon around the person, in pixels of the image; (0, 2) if not requested.
    """

    joints: Float32Array
    certainty: float
    outline: Float32Array


class PoseEstimator:
    """BlazePose: joints and outline of the person in a square of an image. threads: see `load_network`.

    Bazarevsky et al., *On-device Real-time Body Pose Tracking*, 2020.
    """

    def __init__(self, *, threads: int | None = None) -> None:
        joints, outline = ("Identity", "Identity_1"), ("Identity_2",)
        self._network = load_network(FileSource.read(POSE_PATH, joints), threads=threads)
        self._network_of_outlines = load_network(FileSource.read(POSE_PATH, joints + outline), threads=threads)

    def __call__(self, image: UInt8Array, square: Square, *, outline: bool = True) -> Body:
        """Estimate the pose of the person in a square of an image (H, W, 3) uint8 RGB.

        outline: whether to compute the outline too, which more than doubles the time.
        """
        scale = square.side / _SIDE
        across, down = np.cos(square.angle) * scale, np.sin(square.angle) * scale
        turned = np.array([[across, -down], [down, across]], np.float32)
        middle = np.array([square.x, square.y], np.float32)
        corner = middle - turned.sum(1) * (_SIDE - 1) / 2
        crop = ops.sample_affine(image, np.column_stack([turned, corner]), (_SIDE, _SIDE))
        network = self._network_of_outlines if outline else self._network
        found, certainty, *silhouettes = network(crop[None].astype(np.float32) / 255)
        raw = ops.to_host(found).reshape(-1, 5)[: _RIM + 1]
        joints = np.empty((len(raw), 4), np.float32)
        joints[:, :2] = (raw[:, :2] - _SIDE / 2) @ turned.T + middle
        joints[:, 2] = raw[:, 2] * scale
        joints[:, 3] = 1 / (1 + np.exp(-raw[:, 3].clip(-30, 30)))
        around = [ops.outline_of(ops.to_host(each)[0, ..., 0] > _INSIDE, _VERTICES) for each in silhouettes]
        placed = (np.concatenate([*around, np.zeros((0, 2))]) - (_SIDE - 1) / 2) @ turned.T + middle
        return Body(joints, float(ops.to_host(certainty).ravel()[0]), placed.astype(np.float32))
