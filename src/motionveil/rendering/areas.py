"""Geometric regions: the whole frame, and rectangles, polygons and brush strokes, which may move."""

from __future__ import annotations

import re
from bisect import bisect_right
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from fractions import Fraction
from itertools import pairwise
from math import ceil, floor, isfinite
from typing import Any, NamedTuple, Self

import numpy as np

from .. import ops
from .._core.errors import OptionError
from .._core.types import Clip, Float32Array
from ..scene.scene import Doubt

Length = float | str
"""Pixels of the frame as it is read, or text like ``12.5%`` of its width (for x) or height (for y)."""
Box = tuple[float, float, float, float]  # (left, top, right, bottom) in pixels
_MOST = 100_000  # maximum steps per moving shape
_TOLERANCE = 0.001  # rounding tolerance for step and doubt times, in seconds


class WholeFrame:
    """The whole frame.

    Example:
        ```
        region = WholeFrame()
        ```
    """

    def __repr__(self) -> str:
        return "WholeFrame()"

    def stream(self, clips: Iterable[Clip]) -> Iterator[Float32Array]:
        """Opacity 1 everywhere."""
        return (1 + np.zeros(clip.frames.shape[:3], np.float32) for clip in clips)


class Shape:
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

    def drawn(self, height: int, width: int) -> Float32Array:
        """Draw the shape: (height, width) float32, 1 inside. All 0 if it lies outside the frame."""
        raise NotImplementedError

    def at(self, time: float) -> Shape:
        """The shape at its position at a time in seconds."""
        return self

    def stream(self, clips: Iterable[Clip]) -> Iterator[Float32Array]:
        """Opacity (T, H, W) of each clip.

        Raises OptionError if a shape that does not move is outside the frame, or its times are outside the video.
        """
        begin, end = (None if time is None else Fraction(time).limit_denominator(1_000_000) for time in self.times)
        last: Shape = self
        mask: Float32Array | None = None  # of the last shape
        was_active = False
        for clip in clips:
            (height, width), opacity = clip.frames.shape[1:3], list[Float32Array]()
            for time in clip.pts:
                is_active = (begin is None or begin <= time) and (end is None or time < end)
                shape = self.at(float(time)) if is_active or mask is None else last
                if mask is None or shape is not last:
                    last, mask = shape, shape.drawn(height, width)
                    if shape is self and not mask.any():
                        raise OptionError(f"the area {self} is outside the {width}x{height} frame")
                opacity.append(mask if is_active else mask * 0)
                was_active |= is_active
            yield ops.stack(opacity)
        if mask is not None and not was_active:
            raise OptionError(f"the area {last} has no effect: its times are outside the video")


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

    def box(self) -> Box:
        """(left, top, right, bottom) in pixels. Raises OptionError if the shape uses percentages."""
        x, y, width, height = (_in_pixels(length) for length in (self.x, self.y, self.width, self.height))
        return x, y, x + width, y + height

    def moved(self, x: float, y: float, scale: float = 1.0, stretch: float = 1.0) -> Self:
        """The shape with its centre moved by (x, y) pixels, scaled about it. stretch: extra vertical scale.

        Raises OptionError if the shape uses percentages.
        """
        left, top, right, bottom = box = self.box()
        (left, top), (right, bottom) = _transformed([(left, top), (right, bottom)], box, x, y, scale, stretch)
        return replace(self, x=left, y=top, width=right - left, height=bottom - top)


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
        return ops.fill_polygon([(pixels_of(x, width), pixels_of(y, height)) for x, y in self.points], (height, width))

    def box(self) -> Box:
        """See `Rectangle.box`."""
        return _bounds(self.points)

    def moved(self, x: float, y: float, scale: float = 1.0, stretch: float = 1.0) -> Self:
        """See `Rectangle.moved`."""
        return replace(self, points=_transformed(self.points, self.box(), x, y, scale, stretch))


@dataclass(frozen=True)
class Stroke(Shape):
    """A brush stroke: all pixels within `radius` pixels of a line through points (x, y), in pixels.

    Args:
        points: One or more.
        radius: Half the width of the brush.
        start: Start time in seconds; see `Rectangle`, also for `end`.

    Raises:
        OptionError: For invalid numbers or times.
    """

    points: tuple[tuple[float, float], ...]
    radius: float
    start: float | None = None
    end: float | None = None

    def __post_init__(self) -> None:
        super().__post_init__()
        if not self.points:
            raise OptionError("a stroke needs at least one point")
        _bounds(self.points)  # raises OptionError for invalid numbers
        if not 0 < self.radius <= 5000:
            raise OptionError(f"the radius of a stroke must be above 0 and up to 5000 pixels, not {self.radius:g}")

    def drawn(self, height: int, width: int) -> Float32Array:
        return ops.draw_stroke(self.points, self.radius, (height, width))

    def box(self) -> Box:
        """See `Rectangle.box`."""
        left, top, right, bottom = _bounds(self.points)
        return left - self.radius, top - self.radius, right + self.radius, bottom + self.radius

    def moved(self, x: float, y: float, scale: float = 1.0, stretch: float = 1.0) -> Self:
        """See `Rectangle.moved`."""
        points = _transformed(self.points, self.box(), x, y, scale, stretch)
        return replace(self, points=points, radius=self.radius * scale * max(1.0, stretch))


class ShapeStep(NamedTuple):
    """The position and size of a shape at a time (seconds on the source's clock), relative to those it was drawn with.

    x, y: displacement in pixels. scale: scale factor about the centre. stretch: extra vertical scale.
    """

    time: float
    x: float
    y: float
    scale: float = 1.0
    stretch: float = 1.0


@dataclass(frozen=True)
class MovingShape(Shape):
    """A shape that moves. Its position is interpolated linearly between steps, and constant before the first step and
    after the last one.

    Between a doubt and the next key, the position is unknown: the bounding box of both positions is covered.

    Args:
        shape: The shape as it was drawn, in pixels.
        way: One or more steps, by ascending time.
        doubts: Times at which tracking of the shape became uncertain.
        keys: Times of the steps at which a user has placed the shape.

    Raises:
        OptionError: For invalid numbers, or steps out of order.
    """

    shape: Rectangle | Polygon | Stroke
    way: tuple[ShapeStep, ...]
    doubts: tuple[float, ...] = ()
    keys: tuple[float, ...] = ()

    def __post_init__(self) -> None:
        self.shape.box()
        if not 1 <= len(self.way) <= _MOST or max(len(self.doubts), len(self.keys)) > _MOST:
            raise OptionError(f"the way of a shape must have 1 to {_MOST} steps")
        if not all(isfinite(number) and abs(number) < 1e6 for step in self.way for number in step):
            raise OptionError("the steps of a shape must be numbers")
        if any(later.time <= step.time for step, later in pairwise(self.way)):
            raise OptionError("the steps of a shape must follow each other in time")
        if not all(0 < factor <= 100 for step in self.way for factor in step[3:]):
            raise OptionError("the scale of a shape must be above 0 and at most 100")
        if not all(isfinite(time) and time >= 0 for time in (*self.doubts, *self.keys)):
            raise OptionError("the doubts and keys of a shape must be times in seconds")

    @property
    def times(self) -> tuple[float | None, float | None]:
        return self.shape.times

    def at(self, time: float) -> Rectangle | Polygon | Stroke:
        """The shape at its position at a time in seconds."""
        later = bisect_right(self.way, time, key=lambda step: step.time)
        before, after = self.way[max(0, later - 1)], self.way[min(later, len(self.way) - 1)]
        if after.time in self.keys and any(before.time - _TOLERANCE < doubt < after.time for doubt in self.doubts):
            ends = zip(*(self.shape.moved(*step[1:]).box() for step in (before, after)), strict=True)
            left, top, right, bottom = (choose(sides) for choose, sides in zip((min, min, max, max), ends, strict=True))
            # Polygons and strokes are drawn with their outline, which may extend a pixel further.
            return Rectangle(left - 1, top - 1, right - left + 3, bottom - top + 3, *self.times)
        share = 0.0 if after.time <= before.time else (time - before.time) / (after.time - before.time)
        return self.shape.moved(*(a + share * (b - a) for a, b in zip(before[1:], after[1:], strict=True)))

    def as_doubts(self) -> list[Doubt]:
        """The `doubts` as moments to review, with the position of the shape."""
        found = []
        for time in self.doubts:
            left, top, right, bottom = (round(number) for number in self.at(time).box())
            box = (max(0, left), max(0, top), max(1, right - max(0, left)), max(1, bottom - max(0, top)))
            found.append(Doubt(time, box, "an area is lost"))
        return found


def _bounds(points: Iterable[tuple[Length, Length]]) -> Box:
    columns, rows = ([_in_pixels(length) for length in lengths] for lengths in zip(*points, strict=True))
    return min(columns), min(rows), max(columns), max(rows)


def _transformed(
    points: Iterable[tuple[Length, Length]], box: Box, x: float, y: float, scale: float, stretch: float
) -> tuple[tuple[float, float], ...]:
    """Points scaled about the centre of a box, and moved by (x, y)."""
    middle, centre = (box[0] + box[2]) / 2, (box[1] + box[3]) / 2
    return tuple(
        (middle + x + scale * (_in_pixels(column) - middle), centre + y + scale * stretch * (_in_pixels(row) - centre))
        for column, row in points
    )


def _in_pixels(length: Length) -> float:
    if isinstance(length, str) or not isfinite(length) or abs(length) > 1e6:
        raise OptionError(f"a shape that moves is given in pixels, not as {str(length)[:40]}")
    return float(length)


def pixels_of(length: Length, side: int) -> float:
    """Convert a length to pixels, given the frame size along its axis. Raises OptionError if invalid."""
    text = str(length).strip()
    if not re.fullmatch(r"[+-]?(\d+\.?\d*|\.\d+)(e[+-]?\d{1,2})?%?", text) or abs(float(text.rstrip("%"))) > 1e6:
        raise OptionError(f"invalid length {text!r}; give pixels like 120, or a percentage of the frame like 12.5%")
    return float(text[:-1]) * side / 100 if text.endswith("%") else float(text)


_SHAPES: dict[str, Any] = {"rectangle": Rectangle, "polygon": Polygon, "stroke": Stroke}


def record_of(shape: Shape) -> dict[str, Any]:
    """A shape as JSON-serialisable data."""
    if isinstance(shape, MovingShape):
        moving = {"way": [list(step) for step in shape.way], "doubts": list(shape.doubts), "keys": list(shape.keys)}
        return {**record_of(shape.shape), **moving}
    return {"shape": type(shape).__name__.lower(), **vars(shape)}


def shape_of(record: Mapping[str, Any]) -> Shape:
    """The inverse of `record_of`."""
    options = {key: value for key, value in record.items() if key not in ("shape", "way", "doubts", "keys")}
    if "points" in options:
        options["points"] = tuple((x, y) for x, y in options["points"])
    shape: Rectangle | Polygon | Stroke = _SHAPES[record["shape"]](**options)
    if "way" not in record:
        return shape
    steps = tuple(ShapeStep(*step) for step in record["way"])
    return MovingShape(shape, steps, tuple(record.get("doubts", ())), tuple(record.get("keys", ())))
