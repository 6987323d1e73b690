"""Geometric regions: rectangles and polygons."""

import re
from abc import ABC, abstractmethod
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from fractions import Fraction
from math import ceil, floor, isfinite

import cv2
import numpy as np

from .._core.errors import OptionError
from .._core.types import Clip, Float32Array

Length = float | str
"""Pixels of the frame as it is read, or text like ``12.5%`` of its width (for x) or height (for y)."""


class Shape(ABC):
    """An area of opacity 1 in frames with start <= time < end (seconds on the source's clock; None: unbounded)."""

    start: float | None
    end: float | None

    def __post_init__(self) -> None:
        begin, end = self.times
        if any(time is not None and not (isfinite(time) and time >= 0) for time in self.times):
            raise OptionError("the times of an area must be at least 0 seconds")
        if end is not None and end <= (begin or 0):
            raise OptionError(f"the end of an area ({end:g} s) must come after its start ({begin or 0:g} s)")

    @property
    def times(self) -> tuple[float | None, float | None]:
        """Start and end in seconds, or None."""
        return self.start, self.end

    @abstractmethod
    def drawn(self, height: int, width: int) -> Float32Array:
        """Draw the shape: (height, width) float32, 1 inside. All 0 if it lies outside the frame."""

    def stream(self, clips: Iterable[Clip]) -> Iterator[Float32Array]:
        """Opacity (T, H, W) of each clip.

        Raises OptionError if it is outside the frame, or its times are outside the video.
        """
        begin, end = (None if time is None else Fraction(time).limit_denominator(1_000_000) for time in self.times)
        mask, was_active = np.zeros((0, 0), np.float32), False
        for clip in clips:
            height, width = clip.frames.shape[1:3]
            if not mask.size and not (mask := self.drawn(height, width)).any():
                raise OptionError(f"the area {self} is outside the {width}x{height} frame")
            active = [(begin is None or begin <= time) and (end is None or time < end) for time in clip.pts]
            was_active |= any(active)
            yield np.stack([mask * each for each in active])
        if mask.size and not was_active:
            raise OptionError(f"the area {self} has no effect: its times are outside the video")


@dataclass(frozen=True)
class Rectangle(Shape):
    """All pixels inside or touched by a rectangle: columns x to x + width, rows y to y + height.

    Args:
        x: Left edge, in pixels or as a percentage such as ``"12.5%"``.
        y: Top edge.
        width: Width.
        height: Height.
        start: Seconds on the source's clock; None for the beginning.
        end: Seconds; None for the end.

    Raises:
        OptionError: For invalid lengths or times.

    Example:
        ```
        top_strip = Rectangle(0, 0, "100%", 80, start=2.0, end=5.0)
        ```
    """

    x: Length
    y: Length
    width: Length
    height: Length
    start: float | None = None
    end: float | None = None

    def __post_init__(self) -> None:
        super().__post_init__()
        _, _, width, height = (pixels_of(length, 100) for length in (self.x, self.y, self.width, self.height))
        if width <= 0 or height <= 0:
            raise OptionError("a rectangle must have a width and height above 0")

    def drawn(self, height: int, width: int) -> Float32Array:
        inside = np.zeros((height, width), np.float32)
        rows, columns = (
            slice(max(0, floor(pixels_of(first, side))), max(0, ceil(pixels_of(first, side) + pixels_of(length, side))))
            for first, length, side in ((self.y, self.height, height), (self.x, self.width, width))
        )
        inside[rows, columns] = 1
        return inside


@dataclass(frozen=True)
class Polygon(Shape):
    """The inside of a polygon with at least three points (x, y), including its outline.

    Args:
        points: Vertices, in pixels or as percentages.
        start: Start time in seconds; see `Rectangle`, also for `end`.

    Raises:
        OptionError: For fewer points, or invalid lengths or times.

    Example:
        ```
        corner = Polygon(((0, 0), ("50%", 0), (0, "50%")))
        ```
    """

    points: tuple[tuple[Length, Length], ...]
    start: float | None = None
    end: float | None = None

    def __post_init__(self) -> None:
        super().__post_init__()
        if len(self.points) < 3:
            raise OptionError(f"a polygon needs at least 3 points, not {len(self.points)}")
        for length in (length for point in self.points for length in point):
            pixels_of(length, 100)

    def drawn(self, height: int, width: int) -> Float32Array:
        points = np.array([(pixels_of(x, width), pixels_of(y, height)) for x, y in self.points])
        inside = cv2.fillPoly(np.zeros((height, width), np.uint8), [np.rint(256 * points).astype(np.int32)], 1, shift=8)
        return inside.astype(np.float32)


def pixels_of(length: Length, side: int) -> float:
    """Convert a length to pixels, given the frame size along its axis. Raises OptionError if invalid."""
    text = str(length).strip()
    if not re.fullmatch(r"[+-]?(\d+\.?\d*|\.\d+)(e[+-]?\d{1,2})?%?", text) or abs(float(text.rstrip("%"))) > 1e6:
        raise OptionError(f"invalid length {text!r}; give pixels like 120, or a percentage of the frame like 12.5%")
    return float(text[:-1]) * side / 100 if text.endswith("%") else float(text)
