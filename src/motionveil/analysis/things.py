"""What else is in a frame: text, number plates, the matches of templates, and the objects of a detector."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Protocol

import cv2
import numpy as np

from .. import ops
from .._core.types import Float32Array, UInt8Array
from ..networks.features import FeatureExtractor
from ..scene.scene import OBJECT, SIGNS, Box, Detection, cropped, grid_of
from ..selective.templates import Template, saliency_maps

ThingFinder = Callable[[UInt8Array], list[Detection]]
"""Finds things in a frame (H, W, 3) uint8 RGB."""

SIGN_THRESHOLDS, TEMPLATE_THRESHOLDS = (0.45, 0.95), (0.35, 0.6)
"""The saliency from which a pixel matches, and which a match must reach somewhere (hysteresis: Canny, 1986)."""
_BOARD = 0.55  # share of its rectangle that text must fill for the whole rectangle to be covered
_LEAST, _BOX_MARGIN = 0.4, 0.05  # score of an object, and the margin on each side of its box, relative to it


class BoxDetector(Protocol):
    """Returns boxes (n, 5) with a score of at least `least`, see `HubDetector`."""

    def __call__(self, frame: UInt8Array, /, least: float) -> Float32Array: ...


@dataclass(frozen=True)
class TemplateFinder:
    """Finds the matches of templates that were made with an extractor."""

    extractor: FeatureExtractor
    templates: Sequence[Template]

    def __call__(self, frame: UInt8Array) -> list[Detection]:
        grid, found = grid_of(*frame.shape[:2]), list[Detection]()
        for template, saliency in zip(
            self.templates, saliency_maps(frame, self.templates, self.extractor), strict=True
        ):
            is_sign = template.name in SIGNS
            least, sure = SIGN_THRESHOLDS if is_sign else TEMPLATE_THRESHOLDS
            _, pieces = ops.pieces(saliency >= least)
            mask = np.isin(pieces, np.unique(pieces[saliency >= sure]))
            mask = ops.rectangles(mask, _BOARD) if is_sign else mask
            cells = cv2.resize(mask.astype(np.float32), grid[::-1], interpolation=cv2.INTER_AREA) > 0
            count, numbers = ops.pieces(cells)
            each = (
                cropped((numbers == n).view(np.uint8), (0, 0, 0, 0), 1.0, template.name) for n in range(1, count + 1)
            )
            found += filter(None, each)
        return found


@dataclass(frozen=True)
class ObjectFinder:
    """Finds the boxes of objects of a class. detector: detects that class."""

    detector: BoxDetector
    name: str

    def __call__(self, frame: UInt8Array) -> list[Detection]:
        return [
            Detection(left, top, np.ones((bottom - top, right - left), np.uint8), score, OBJECT + self.name)
            for (left, top, right, bottom), score in boxes_on_grid(self.detector, frame, _BOX_MARGIN)
        ]


def boxes_on_grid(detector: BoxDetector, frame: UInt8Array, margin: float = 0.0) -> list[tuple[Box, float]]:
    """The boxes of a detector in a frame, in cells and with a margin relative to their sizes, and their scores."""
    found, (rows, columns) = detector(frame, least=_LEAST), grid_of(*frame.shape[:2])
    corners = found[:, :4] * np.array([columns / frame.shape[1], rows / frame.shape[0]] * 2)
    room = margin * (corners[:, 2:] - corners[:, :2])
    first = np.floor(corners[:, :2] - room).clip(0, [columns - 1, rows - 1])
    last = np.ceil(corners[:, 2:] + room).clip(first + 1, [columns, rows])
    boxes = np.hstack([first, last]).astype(int).tolist()
    return [((x0, y0, x1, y1), score) for (x0, y0, x1, y1), score in zip(boxes, found[:, 4].tolist(), strict=True)]
