"""MediaPipe's networks for landmarks: BlazePose, BlazePalm, Hands, BlazeFace, Face Mesh and Attention Mesh."""

from functools import cached_property
from typing import NamedTuple

import cv2
import numpy as np

from .._core.types import Float32Array, UInt8Array
from .engine import FileSource, InferenceNetwork, load_network
from .weights import ASSETS

ATTENTION_PATH = ASSETS / "attention_mesh.onnx"
POSE_PIXELS, FACE_PIXELS, _HAND_PIXELS = 256, 192, 224  # along a side of what these networks see
_INNER = np.array([0, 1, 2, 3, 5, 6, 9, 10, 13, 14, 17, 18])  # the landmarks of a hand that hardly move as it closes


class Square(NamedTuple):
    """A square in which something is upright: its centre (x, y) and side in pixels, and its clockwise angle."""

    centre: Float32Array
    side: float
    angle: float = 0.0

    def matrix(self, size: int) -> Float32Array:
        """The affine map (2, 3) from the pixels of a crop of this size to those of the image."""
        across, down = np.cos(self.angle) * self.side / size, np.sin(self.angle) * self.side / size
        turn = np.array([[across, -down], [down, across]])
        return np.column_stack([turn, self.centre - turn.sum(1) * (size - 1) / 2]).astype(np.float32)

    def crop(self, image: UInt8Array, size: int, border: int = cv2.BORDER_CONSTANT) -> UInt8Array:
        """What it shows of an image (H, W, C), upright and with so many pixels a side; by default 0 beyond it."""
        flags = cv2.INTER_LINEAR | cv2.WARP_INVERSE_MAP
        return np.asarray(cv2.warpAffine(image, self.matrix(size), (size, size), flags=flags, borderMode=border))

    def distance(self, other: Square) -> float:
        """How far its corners are from those of another square at most, relative to its side."""
        turned = self.side * np.exp(1j * self.angle) - other.side * np.exp(1j * other.angle)
        return float(np.linalg.norm(self.centre - other.centre) + abs(turned) / np.sqrt(2)) / self.side


class Pose(NamedTuple):
    """A body.

    Attributes:
        joints: (35, 4): x, y and depth in pixels, and visibility from 0 to 1. The last two are the middle of the hips
            and a point above the head.
        confidence: That there is a person, from 0 to 1.
        silhouette: (256, 256), the probability that a pixel of the square shows them.
        peaks: (33,), from 0 to 1, the heatmap of each joint at its place. Unlike visibility, it is low for a guess.
    """

    joints: Float32Array
    confidence: float
    silhouette: Float32Array
    peaks: Float32Array

    def mirrored(self, width: int) -> Pose:
        """The same body in the mirror image of a picture that is so many pixels wide."""
        order = np.r_[0, 4:7, 1:4, 7 + (np.arange(26) ^ 1), 33, 34]  # exchanges left and right
        joints = self.joints[order]
        joints[:, 0] = width - 1 - joints[:, 0]
        return Pose(joints, self.confidence, self.silhouette[:, ::-1], self.peaks[order[:33]])


class LandmarkEstimator:
    """Finds landmarks in squares of images (H, W, 3) uint8 RGB. Each network is loaded on first use."""

    def pose(self, image: UInt8Array, square: Square) -> Pose:
        """The body whose hips are in the middle of the square."""
        raw, confidence, silhouette, heatmaps = self._pose(_crop(image, square, POSE_PIXELS))
        raw = raw.reshape(-1, 5)[:35].copy()
        raw[:33, :2] = 4 * _on_peaks(raw[:33, :2] / np.float32(4), heatmaps[0])
        joints = np.column_stack([_placed(raw, square, POSE_PIXELS), _sigmoid(raw[:, 3])])
        x, y = np.rint(raw[:33, :2] / 4).astype(int).clip(0, len(heatmaps[0]) - 1).T
        return Pose(joints, confidence.item(), _sigmoid(silhouette[0, ..., 0]), _sigmoid(heatmaps[0, y, x, range(33)]))

    def hand(self, image: UInt8Array, square: Square) -> tuple[Float32Array, float]:
        """The landmarks (21, 3) of a hand as x, y and depth in pixels, and the confidence from 0 to 1."""
        return self._hand_in(_crop(image, square, _HAND_PIXELS), square)

    def hand_again(self, image: UInt8Array, last: Float32Array) -> tuple[Float32Array, float]:
        """Like `hand`, near landmarks (21, 2 or more), and as MediaPipe tracks a hand (Zhang et al., 2020).

        Its square is too tight to search with. In a wider one, or beside black, a hand comes out too large.
        """
        square = _square_of_palm(last)
        return self._hand_in(_crop(image, square, _HAND_PIXELS, cv2.BORDER_REPLICATE), square)

    def _hand_in(self, crop: Float32Array, square: Square) -> tuple[Float32Array, float]:
        raw, confidence = self._hand(crop)
        return _placed(raw.reshape(-1, 3), square, _HAND_PIXELS), confidence.item()

    def palms(self, image: UInt8Array, square: Square) -> list[Square]:
        """The squares for `hand` of the hands that are at least about a tenth as large as a square."""
        logits, boxes = sorted(self._palms(_crop(image, square, 192)), key=np.size)
        logits, found = logits.ravel(), list[Square]()
        for index in sorted(np.flatnonzero(logits > -0.5), key=lambda index: -logits[index]):
            # There are two anchors in each cell of 8 pixels, then six in each of 16.
            cell, stride = (index // 2, 8) if index < 2 * 24**2 else ((index - 2 * 24**2) // 6, 16)
            centre, size, wrist, _, knuckle = boxes[0, index, :10].reshape(5, 2)
            x, y = upwards = (knuckle - wrist) / (np.linalg.norm(knuckle - wrist) + 1e-6)
            centre = centre + stride * (np.array(divmod(cell, 192 // stride))[::-1] + 0.5) + size[1] / 2 * upwards
            centre, side = square.matrix(192) @ [*(centre - 0.5), 1], 2.6 * float(size.max()) * square.side / 192
            if all(np.linalg.norm(centre - other.centre) > other.side / 4 for other in found):
                found.append(Square(centre, side, square.angle + float(np.arctan2(x, -y))))
        return found

    def faces(self, image: UInt8Array, square: Square) -> list[tuple[Square, Float32Array]]:
        """The faces that are at least a twentieth as large as a square, the likeliest first.

        Returns for each its square for `face`, and (6, 2) pixels: both eyes, nose, mouth, and both ears.
        """
        logits, boxes = sorted(self._faces(2 * _crop(image, square, 192) - 1), key=np.size)
        logits, found = logits.ravel(), list[tuple[Square, Float32Array]]()
        for index in sorted(np.flatnonzero(logits > 0), key=lambda index: -logits[index]):
            raw, matrix = boxes[0, index].reshape(8, 2), square.matrix(192)
            points = (raw + 4 * np.array(divmod(index, 48))[::-1] + 1.5) @ matrix[:, :2].T + matrix[:, 2]
            side, (x, y) = 1.5 * float(raw[1].max()) * square.side / 192, raw[3] - raw[2]
            if all(np.linalg.norm(points[0] - other.centre) > other.side / 3 for other, _ in found):
                found.append((Square(points[0], side, square.angle + float(np.arctan2(y, x))), points[2:]))
        return found

    def face(self, image: UInt8Array, square: Square) -> tuple[Float32Array, float]:
        """The landmarks (468, 3) of a face as x, y and depth in pixels, and the confidence from 0 to 1."""
        return _mesh(self._face, _crop(image, square, FACE_PIXELS), square)

    def fine_face(self, image: UInt8Array, square: Square) -> tuple[Float32Array, float]:
        """Like `face`, which misses most speech and leaves shut eyes open, with a close look at lips and lids.

        Source: Grishchenko et al., Attention Mesh, CVPR Workshops 2020.
        """
        return _mesh(self._fine_face, _crop(image, square, FACE_PIXELS, cv2.BORDER_REPLICATE), square)

    @cached_property
    def _pose(self) -> InferenceNetwork:
        outputs = "Identity", "Identity_1", "Identity_2", "Identity_3"
        return load_network(FileSource(ASSETS / "pose_landmark_full.tflite", outputs))

    @cached_property
    def _hand(self) -> InferenceNetwork:
        return load_network(FileSource(ASSETS / "hand_landmark_full.tflite", ("Identity", "Identity_1")))

    @cached_property
    def _palms(self) -> InferenceNetwork:
        return load_network(ASSETS / "palm_detection_full.tflite")

    @cached_property
    def _faces(self) -> InferenceNetwork:
        return load_network(ASSETS / "face_detection_full_range_sparse.tflite")

    @cached_property
    def _face(self) -> InferenceNetwork:
        return load_network(ASSETS / "face_landmark.tflite")

    @cached_property
    def _fine_face(self) -> InferenceNetwork:
        return load_network(ATTENTION_PATH)


def _mesh(network: InferenceNetwork, crop: Float32Array, square: Square) -> tuple[Float32Array, float]:
    logit, raw = sorted(network(crop), key=np.size)
    return _placed(raw.reshape(-1, 3), square, FACE_PIXELS), _sigmoid(logit).item()


def _crop(image: UInt8Array, square: Square, size: int, border: int = cv2.BORDER_CONSTANT) -> Float32Array:
    return square.crop(image, size, border)[None].astype(np.float32) / np.float32(255)


def _square_of_palm(hand: Float32Array) -> Square:
    """Twice the upright box around a hand (21, 2 or more) without its outer joints, a little towards the fingers."""
    points = hand[:, :2] @ (1, 1j)
    angle = float(np.angle(1j * (points[[5, 9, 9, 13]].mean() - points[0])))
    upright = points[_INNER] * np.exp(-1j * angle)
    low, high = (complex(each(upright.real), each(upright.imag)) for each in (np.min, np.max))
    centre, size = ((low + high) / 2 - 0.1j * (high - low).imag) * np.exp(1j * angle), high - low
    return Square(np.array([centre.real, centre.imag], np.float32), 2 * max(size.real, size.imag, 1), angle)


def _on_peaks(points: Float32Array, heatmaps: Float32Array) -> Float32Array:
    """Move regressed points (n, 2) to the centroids of clear peaks nearby in logits (h, w, n), as MediaPipe does."""
    cells = np.floor(points).astype(int)[:, None] + np.mgrid[-3:4, -3:4].reshape(2, -1).T
    inside = cells.clip(0, np.subtract(heatmaps.shape[1::-1], 1))
    weights = _sigmoid(heatmaps[inside[..., 1], inside[..., 0], np.arange(len(points))[:, None]])[..., None]
    weights *= (cells == inside).all(2, keepdims=True)
    centroids = (weights * cells).sum(1) / (weights.sum(1) + 1e-6)
    return np.asarray(np.where(weights.max(1) >= 0.5, centroids, points), np.float32)


def _sigmoid(logits: Float32Array) -> Float32Array:
    return np.asarray(0.5 + 0.5 * np.tanh(0.5 * logits), np.float32)


def _placed(points: Float32Array, square: Square, size: int) -> Float32Array:
    matrix = square.matrix(size)
    return np.column_stack([points[:, :2] @ matrix[:, :2].T + matrix[:, 2], points[:, 2] * square.side / size])
