"""What else is in a frame: text, number plates, the matches of templates, and the objects of a detector."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass

import cv2
import numpy as np

from .. import imaging
from .._core.types import Float32Array, Mask, UInt8Array
from ..networks.features import FeatureExtractor
from ..scene.scene import OBJECT, SIGNS, Detection, cropped, grid_of
from ..selective.method import saliency_maps
from ..selective.templates import Template
from .exposure import Exposure
from .sources import on_grid

ThingFinder = Callable[[UInt8Array], list[Detection]]
"""Finds things in a frame (H, W, 3) uint8 RGB."""

SIGN_THRESHOLDS, TEMPLATE_THRESHOLDS = (0.45, 0.95), (0.35, 0.6)
"""The saliency from which a pixel matches, and which a match must reach somewhere (hysteresis: Canny, 1986)."""
_BOARD = 0.55  # share of its rectangle that text must fill for the whole rectangle to be covered
_BOX_MARGIN = 0.05  # on each side of the box of an object, relative to it


@dataclass(frozen=True)
class TemplateFinder:
    """Finds the matches of templates that were made with an extractor."""

    extractor: FeatureExtractor
    templates: Sequence[Template]

    def __call__(self, frame: UInt8Array) -> list[Detection]:
        grid, found = grid_of(*frame.shape[:2]), list[Detection]()
        for template, saliency in zip(self.templates, self._saliencies(frame), strict=True):
            is_sign = template.name in SIGNS
            least, sure = SIGN_THRESHOLDS if is_sign else TEMPLATE_THRESHOLDS
            pieces = imaging.components(saliency >= least)
            mask = np.isin(pieces, np.unique(pieces[saliency >= sure]))
            mask = _boards(mask) if is_sign else mask
            cells = cv2.resize(mask.astype(np.float32), grid[::-1], interpolation=cv2.INTER_AREA) > 0
            numbers = imaging.components(cells)
            masks = ((numbers == n).view(np.uint8) for n in range(1, numbers.max() + 1))
            found += filter(None, (cropped(each, (0, 0, 0, 0), 1.0, template.name) for each in masks))
        return found

    def _saliencies(self, frame: UInt8Array) -> list[Float32Array]:
        """In poor light, the corrected frame counts too. Alone, it would lack what differs only in colour."""
        maps = [*saliency_maps(frame, self.templates, self.extractor)]
        if (exposure := Exposure.of(frame)) == Exposure():
            return maps
        return [
            *map(
                np.maximum, maps, saliency_maps(exposure.corrected(frame), self.templates, self.extractor), strict=False
            )
        ]


def _boards(mask: Mask) -> Mask:
    """Fill the holes of a mask (h, w), and replace its nearly rectangular components by rectangles, at any angle."""
    found = mask.astype(np.uint8)
    outlines, _ = cv2.findContours(found, cv2.RETR_EXTERNAL, cv2.CHAIN_APPROX_NONE)
    cv2.drawContours(found, outlines, -1, 1, cv2.FILLED)
    for outline in outlines:
        rectangle = _, (width, height), _ = cv2.minAreaRect(outline)
        # Contours run through pixel centres, so areas are corrected by half a pixel on each side.
        if cv2.contourArea(outline) + len(outline) / 2 + 1 >= _BOARD * (width + 1) * (height + 1):
            cv2.fillConvexPoly(found, np.rint(cv2.boxPoints(rectangle)).astype(np.int32), 1)
    return found > 0


@dataclass(frozen=True)
class ObjectFinder:
    """Finds the boxes of objects of a class. detector: detects that class."""

    detector: Callable[[UInt8Array], Float32Array]
    name: str

    def __call__(self, frame: UInt8Array) -> list[Detection]:
        return [
            Detection(left, top, np.ones((bottom - top, right - left), np.uint8), score, OBJECT + self.name)
            for (left, top, right, bottom), score in on_grid(self.detector(frame), frame, _BOX_MARGIN)
        ]
