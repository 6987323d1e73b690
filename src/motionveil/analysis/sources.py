"""Other sources of people: detectors of the hub, and annotations. They add to what the embedded networks find."""

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Protocol

import numpy as np

from .. import imaging
from .._core.types import BODY_PARTS, Float32Array, Mask, UInt8Array
from ..scene.scene import FRINGE, Box, Detection, cropped, grid_of, slices

BoxSegmenter = Callable[[UInt8Array, Float32Array], Float32Array]
"""See `HubSegmenter`."""
TORSO = 1 + BODY_PARTS.index("torso")
"""The value of cells whose part is unknown."""


class PeopleSource(Protocol):
    """Says where people are in the frame (H, W, 3) of an index. It may be silent unless the look is thorough."""

    def __call__(self, frame: UInt8Array, index: int, is_thorough: bool, /) -> Float32Array:
        """Boxes (n, 5): left, top, right and bottom in pixels, and a score from 0 to 1."""


@dataclass(frozen=True)
class Detected:
    """The people whom a detector finds, see `HubDetector`."""

    detector: Callable[[UInt8Array], Float32Array]

    def __call__(self, frame: UInt8Array, index: int, is_thorough: bool, /) -> Float32Array:
        return self.detector(frame) if is_thorough else np.zeros((0, 5), np.float32)


@dataclass(frozen=True)
class Annotated:
    """The people in a file: boxes (n, 5) by the index of their frame, which has this (height, width) there."""

    boxes: Mapping[int, Float32Array]
    size: tuple[int, int]

    def __call__(self, frame: UInt8Array, index: int, is_thorough: bool, /) -> Float32Array:
        y, x = np.divide(frame.shape[:2], self.size)
        return self.boxes.get(index, np.zeros((0, 5), np.float32)) * np.array([x, y, x, y, 1], np.float32)


def on_grid(found: Float32Array, frame: UInt8Array, margin: float = 0.0) -> list[tuple[Box, float]]:
    """Boxes (n, 5) of a frame in cells, with a margin relative to their sizes, and their scores."""
    rows, columns = grid_of(*frame.shape[:2])
    corners = found[:, :4] * np.array([columns / frame.shape[1], rows / frame.shape[0]] * 2)
    room = margin * (corners[:, 2:] - corners[:, :2])
    first = np.floor(corners[:, :2] - room).clip(0, [columns - 1, rows - 1])
    last = np.ceil(corners[:, 2:] + room).clip(first + 1, [columns, rows])
    boxes = np.hstack([first, last]).astype(int).tolist()
    return [((x0, y0, x1, y1), score) for (x0, y0, x1, y1), score in zip(boxes, found[:, 4].tolist(), strict=True)]


def overlooked(
    frame: UInt8Array, boxes: Sequence[tuple[Box, float]], covered: Mask, segmenter: BoxSegmenter | None
) -> Iterator[Detection]:
    """Those in boxes who are not covered yet. Without a mask from a segmenter, their whole box is covered."""
    missed = [(box, score) for box, score in boxes if covered[slices(box)].mean() < 0.15]
    fractions = np.array([box for box, _ in missed], np.float32).reshape(-1, 4) / np.tile(covered.shape[::-1], 2)
    masks = (
        segmenter(frame, fractions.astype(np.float32))
        if segmenter and missed
        else np.zeros((len(missed), 1, 1), np.float32)
    )
    for (box, score), mask in zip(missed, masks, strict=True):
        inside = imaging.resize_map(mask, covered.shape)[slices(box)] > 0.5
        cells = inside * np.uint8(TORSO) if inside.mean() > 0.1 else np.full(inside.shape, FRINGE, np.uint8)
        yield from filter(None, [cropped(cells, box, score)])
