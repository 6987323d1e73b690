"""The embedded networks for people: instance segmentation on top of the parts encoder, and BlazePose.

Boxes are (x0, y0, x1, y1) in pixels.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, NamedTuple, Protocol

import numpy as np

from .. import ops
from .._core.types import DeviceImage, Float32Array, UInt8Array
from ..networks.engine import FileSource, load_network
from ..networks.features import ENCODER_PATH, fitting_size
from ..networks.weights import ASSETS

DETECTOR_PATH = ASSETS / "people_detector.onnx"
FEATURES = ("near", "middle", "far", "fused")  # intermediate outputs of the encoder, with strides 8, 16, 32 and 8
_STRIDE, _MULTIPLE = 8, 32
BOX_WEIGHT = 6.0  # weight of the overlap of boxes against the squared distance of embeddings, as in training
SIDE = 320  # usual short side of the input, in pixels
_LARGE, _STEEPNESS = 200, 8  # `size_of` a box in the input from which a smaller input is better, and how sharply
_SAME = 1.0  # minimum `_affinity` of two peaks of one person
_NOBODY = -2.0  # the affinity with which somebody who was not detected competes for each cell
_FAINT = 0.02  # probability of people below which a cell has no owner
_SEGMENTED = 0.2  # minimum score of a person with a mask
_OUTLINE, _FINER = 0.45, 2  # probability at the outline of a person, and the factor by which masks are enlarged for it

POSE_PATH = ASSETS / "pose_landmark_full.tflite"
_SIDE = 256  # network input size, in pixels
_ROOM = 1.25  # side of the square around a person, relative to the person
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


class Segmentation(NamedTuple):
    """The people in a frame, by descending score. Maps lie on a grid that spans the frame.

    Attributes:
        boxes: (n, 5) float32: x0, y0, x1, y1 in pixels, and a score from 0 to 1.
        masks: (m, h, w) float32: the probability that a cell shows each of the first m people. The others are too
            uncertain to have a mask.
        somebody: (h, w) float32: the probability that it shows anybody, with or without a box.
    """

    boxes: Float32Array
    masks: Float32Array
    somebody: Float32Array

    def outlines(self, index: int, size: tuple[int, int]) -> tuple[Float32Array, ...]:
        """Polygons (n, 2) around the visible parts of a person, in pixels of a frame of (height, width)."""
        if index >= len(self.masks):
            return ()
        cells = np.array(self.somebody.shape) * _FINER
        mask = ops.resize_map(self.masks[index], (cells[0], cells[1])) >= _OUTLINE
        return tuple((each + 0.5) * (size / cells)[::-1].astype(np.float32) - 0.5 for each in ops.outlines_of(mask))


class PersonDetector:
    """Detects and segments people. threads: see `load_network`."""

    def __init__(self, *, threads: int | None = None) -> None:
        self._encoder = load_network(FileSource.read(ENCODER_PATH, FEATURES, dynamic=True), threads=threads)
        self._detector = load_network(FileSource.read(DETECTOR_PATH, dynamic=True), threads=threads)

    def __call__(self, frame: DeviceImage, least: float = 0.2, side: int = SIDE, *, close: bool = True) -> Segmentation:
        """Find the people with a score of at least `least` in a frame (H, W, 3) uint8 RGB.

        side: the short side of the network's input in pixels; people must be a tenth as tall. close: if there are large
        people, which the network splits into several, look at half of that size too, see `fused`.
        """
        output = self._output(frame, side)
        found = decoded(output, least)
        if close and (size_of(found.boxes)[: len(found.masks)] >= _LARGE).any():
            found = decoded(fused(output, self._output(frame, side // 2)), least)
        limits = np.array(frame.shape[1::-1] * 2)
        found.boxes[:, :4] = (found.boxes[:, :4] * limits / (output.shape[:0:-1] * 2) / _STRIDE).clip(0, limits)
        return found

    def _output(self, frame: DeviceImage, side: int) -> Float32Array:
        height, width = frame.shape[:2]
        scale = min(side / min(height, width), 3 * side / max(height, width))
        image = ops.resize_image(frame, fitting_size(height * scale, width * scale, _MULTIPLE))
        (output,) = self._detector(*self._encoder(ops.to_host(image)[None]))
        return np.asarray(ops.to_host(output)[0])


def size_of(boxes: Float32Array) -> Float32Array:
    """The root of the area of each box, (n,)."""
    return np.asarray(np.sqrt((boxes[:, 2:4] - boxes[:, :2]).prod(1)), np.float32)


def fused(fine: Float32Array, coarse: Float32Array) -> Float32Array:
    """Combine the outputs (14, h, w) for a frame and a smaller copy, which counts on large people; see `decoded`.

    Their embeddings are not comparable, and are concatenated: the result has 22 channels.
    """
    factors = np.divide(fine.shape[:0:-1] * 2, coarse.shape[:0:-1] * 2, dtype=np.float32)
    coarse = np.stack([ops.resize_map(channel, (fine.shape[1], fine.shape[2])) for channel in coarse])
    coarse[1:5] *= factors[:, None, None]
    size = np.prod([(each[1] + each[3]) * (each[2] + each[4]) for each in (fine, coarse)], 0) ** 0.25
    weight = 1 - 1 / (1 + (size / _LARGE) ** _STEEPNESS)
    mean = (1 - weight) * fine[:6] + weight * coarse[:6]
    return np.concatenate([mean, np.sqrt(1 - weight) * fine[6:], np.sqrt(weight) * coarse[6:]])


def decoded(output: Float32Array, least: float) -> Segmentation:
    """Decode the output of the detector. Boxes are in pixels of its input.

    output: (14, h, w). For each cell: the score as the centre of a person; the distances to the left, top, right and
    bottom of the box of the person that it shows; the logit that it shows anybody; and an embedding.
    """
    heat, somebody = output[0], 1 / (1 + np.exp(-output[5].clip(-30, 30)))
    centres = ops.pixel_grid(*heat.shape) * _STRIDE + (_STRIDE - 1) / 2
    channels = np.moveaxis(output, 0, -1)
    cells = np.concatenate([centres - channels[..., 1:3], centres + channels[..., 3:5], channels[..., 6:]], -1)
    is_peak = (heat >= least) & (heat >= ops.dilate(heat, 1.0))
    order = np.argsort(-heat[is_peak], kind="stable")
    peaks, scores = cells[is_peak][order], heat[is_peak][order]
    is_kept = np.ones(len(peaks), bool)
    for index, peak in enumerate(peaks):
        if is_kept[index]:
            is_kept[index + 1 :] &= _affinity(peak, peaks[index + 1 :]) < _SAME
    peaks, scores = peaks[is_kept], scores[is_kept]
    masks = np.zeros(((scores >= _SEGMENTED).sum(), *heat.shape), np.float32)
    if len(masks):
        has_owner = somebody >= _FAINT
        weights = np.exp([_affinity(peak, cells[has_owner]) for peak in peaks[: len(masks)]])
        masks[:, has_owner] = somebody[has_owner] * weights / (weights.sum(0) + np.exp(_NOBODY))
    return Segmentation(np.column_stack([peaks[:, :4], scores]), masks, somebody)


def _affinity(cell: Float32Array, cells: Float32Array) -> Float32Array:
    """The logits (n,) that cells (n, 12) show the same person as another (12,), from their boxes and embeddings."""
    return np.asarray(BOX_WEIGHT * overlap(cell, cells) - ((cells[:, 4:] - cell[4:]) ** 2).sum(1), np.float32)


class Segmenter(Protocol):
    """Follows silhouettes from frame to frame, see `networks.video_segmenter`. The caller holds their memories."""

    def start(self, points: Float32Array) -> Any:
        """The memory of somebody in the next frame.

        points: (n, 2), x and y from 0 to 1: the top left and bottom right of their box, then any points on them.
        """
        ...

    def __call__(self, frame: UInt8Array, memories: Sequence[Any]) -> list[Float32Array]:
        """For each memory, the logit (h, w) that a cell of the next frame (H, W, 3) shows that person."""
        ...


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
    """

    joints: Float32Array
    certainty: float


class PoseEstimator:
    """BlazePose: joints of the person in a square of an image. threads: see `load_network`.

    Bazarevsky et al., *On-device Real-time Body Pose Tracking*, 2020.
    """

    def __init__(self, *, threads: int | None = None) -> None:
        self._network = load_network(FileSource.read(POSE_PATH, ("Identity", "Identity_1")), threads=threads)

    def __call__(self, image: UInt8Array, square: Square) -> Body:
        """Estimate the pose of the person in a square of an image (H, W, 3) uint8 RGB."""
        scale = square.side / _SIDE
        across, down = np.cos(square.angle) * scale, np.sin(square.angle) * scale
        turned = np.array([[across, -down], [down, across]], np.float32)
        middle = np.array([square.x, square.y], np.float32)
        corner = middle - turned.sum(1) * (_SIDE - 1) / 2
        crop = ops.sample_affine(image, np.column_stack([turned, corner]), (_SIDE, _SIDE))
        found, certainty = self._network(crop[None].astype(np.float32) / 255)
        raw = ops.to_host(found).reshape(-1, 5)[: _RIM + 1]
        joints = np.empty((len(raw), 4), np.float32)
        joints[:, :2] = (raw[:, :2] - _SIDE / 2) @ turned.T + middle
        joints[:, 2] = raw[:, 2] * scale
        joints[:, 3] = 1 / (1 + np.exp(-raw[:, 3].clip(-30, 30)))
        return Body(joints, float(ops.to_host(certainty).ravel()[0]))
