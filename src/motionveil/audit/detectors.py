"""Detectors of faces and people."""

import threading
from collections.abc import Collection
from pathlib import Path
from typing import Any, Protocol

import cv2
import numpy as np

from .. import ops
from .._core.errors import WeightsError
from .._core.types import Float32Array, UInt8Array
from ..networks.boxes import non_maximum_suppression
from ..networks.engine import load_network
from ..networks.hub_detector import HubDetector
from ..networks.weights import find_weights

EVERYBODY = "everybody"  # `kind` of person detectors, which run on the original only


class Detector(Protocol):
    """Detects objects of one kind: ``face``, `EVERYBODY` or another. Must be safe to use for several videos at once."""

    kind: str

    def __call__(self, frame: UInt8Array) -> Float32Array:
        """Boxes (n, 5) float32 in a frame (H, W, 3) uint8 RGB: x0, y0, x1, y1 in pixels, and a score in [0, 1]."""
        ...


class YuNet(Detector):
    """Face detection with YuNet (Wu, Peng, Yu, Machine Intelligence Research 2023), run by OpenCV.

    weights: an ONNX file with the outputs that OpenCV expects; None to locate ``yunet`` with `find_weights`. Raises
    WeightsError if it is missing or not YuNet.
    """

    kind = "face"

    def __init__(self, weights: str | Path | None = None) -> None:
        self.path = find_weights("yunet", weights)
        self._lock = threading.Lock()
        level = cv2.utils.logging.getLogLevel()
        # OpenCV would print messages about its engines to the terminal.
        cv2.utils.logging.setLogLevel(cv2.utils.logging.LOG_LEVEL_SILENT)
        try:
            self._network = cv2.FaceDetectorYN.create(str(self.path), "", (64, 64), 0.7, 0.3, 500)
            self._network.detect(np.zeros((64, 64, 3), np.uint8))
        except cv2.error as error:
            raise WeightsError(f"{self.path} is not YuNet; give a YuNet file such as yunet_n_640_640.onnx") from error
        finally:
            cv2.utils.logging.setLogLevel(level)

    def __call__(self, frame: UInt8Array) -> Float32Array:
        height, width = frame.shape[:2]
        scale = min(1.0, 368 / min(height, width))
        size = (max(1, round(height * scale)), max(1, round(width * scale)))
        picture = np.ascontiguousarray(ops.resize_image(frame, size)[..., ::-1])
        with self._lock:  # the network stores the size of the last frame
            self._network.setInputSize((size[1], size[0]))
            found: Any = self._network.detect(picture)[1]
        if found is None:
            return np.zeros((0, 5), np.float32)
        corners, sides = (found[:, i : i + 2] * (width / size[1], height / size[0]) for i in (0, 2))
        return np.column_stack([corners, corners + sides, found[:, 14]]).astype(np.float32)


class PeopleDetector(Detector):
    """A Hugging Face Hub detector, used as an independent check of coverage. See `HubDetector`."""

    kind = EVERYBODY

    def __init__(self, name: str) -> None:
        self._detector = HubDetector(name)

    def __call__(self, frame: UInt8Array) -> Float32Array:
        return self._detector(frame, 0.8)


class ONNXDetector(Detector):
    """Any detector in an ONNX file with the following interface.

    Input: one, (1, 3, h, w) float32 RGB in [0, 1]; frames are resized to fit into `size` (h, w) and padded with grey at
    the right and bottom. First output: rows (N, 5 or 6) or (1, N, 5 or 6) of x1, y1, x2, y2, score and optionally
    class, in pixels of the input; or as in YOLOv8, (1, 4 + C, N) of centre x, y, width, height and scores of C classes,
    to which non-maximum suppression is applied. classes: numbers of those to use; None for all. threshold: the minimum
    score.

    Raises:
        WeightsError: If the file is not a network with this interface.
    """

    def __init__(
        self,
        weights: str | Path,
        *,
        kind: str = "face",
        size: tuple[int, int] = (640, 640),
        classes: Collection[int] | None = None,
        threshold: float = 0.5,
    ) -> None:
        self.path, self.kind, self.size = Path(weights), kind, size
        self.classes, self.threshold = classes, threshold
        if not self.path.is_file():
            raise WeightsError(f"the detector {self.path} does not exist; check the path")
        try:
            self._network = load_network(self.path, precision="f32")  # coordinates need more digits than bf16 has
        except WeightsError as error:
            raise WeightsError(
                f"{self.path} is not a network that can be run; give other ONNX files as `detectors`"
            ) from error
        self(np.zeros((64, 64, 3), np.uint8))

    def __call__(self, frame: UInt8Array) -> Float32Array:
        height, width = frame.shape[:2]
        scale = min(self.size[0] / height, self.size[1] / width)
        fitted = ops.resize_image(frame, (max(1, round(height * scale)), max(1, round(width * scale))))
        picture = np.full((*self.size, 3), 114, np.uint8)
        picture[: fitted.shape[0], : fitted.shape[1]] = fitted
        planes = np.ascontiguousarray(np.asarray(picture, np.float32).transpose(2, 0, 1)[None] / np.float32(255))
        try:
            output = self._network(planes)[0]
        except RuntimeError as error:
            raise WeightsError(
                f"{self.path} does not accept images of {self.size[1]}x{self.size[0]}; "
                "give a detector with one input (1, 3, height, width), and its size"
            ) from error
        rows = output[0] if output.ndim == 3 and len(output) == 1 else output
        if output.ndim == 3 and rows.ndim == 2 and rows.shape[1] not in (5, 6) and len(rows) > 4:
            centre, half = rows[:2].T, rows[2:4].T / 2
            rows = np.column_stack([centre - half, centre + half, rows[4:].max(0), rows[4:].argmax(0)])
            rows = non_maximum_suppression(rows[rows[:, 4] >= self.threshold], 0.5)
        if rows.ndim != 2 or rows.shape[1] not in (5, 6):
            raise WeightsError(
                f"{self.path} has an output of shape {output.shape}; boxes must be rows of x1, y1, x2, y2, score and "
                "optionally class, or (1, 4 + classes, N) as in YOLOv8"
            )
        chosen = rows[:, 4] >= self.threshold
        if self.classes is not None:
            chosen &= np.isin(rows[:, 5:].sum(1), list(self.classes))  # networks without classes have class 0
        factors = np.array([width / fitted.shape[1], height / fitted.shape[0]] * 2 + [1], np.float32)
        return np.asarray(rows[chosen, :5] * factors, np.float32)
