"""Tracks the content of a shape through a video, forwards and backwards."""

import time as clock
from bisect import bisect_right
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from math import inf
from pathlib import Path
from typing import Self

import numpy as np

from .. import ops
from .._core.errors import InputError, OptionError
from .._core.types import Float32Array, UInt8Array
from ..analysis.shape_tracking import ShapeTracker
from ..ops import Mask
from ..rendering.areas import MovingShape, Polygon, Rectangle, ShapeStep, Stroke
from ..video import open_source

Timed = tuple[float, UInt8Array]  # time in seconds, and frame
_SHORT_SIDE = 360  # tracking resolution, in pixels
_PATIENCE = 0.4  # seconds for which the tracker may be uncertain before the shape counts as lost
_EDGE = 0.5  # seconds for which a shape stays at the edge of the frame after it has left
_CLOSE = 0.004  # largest error of the simplified trajectory, as a fraction of the short side
_MAX_RATE = 16.0  # maximum frames per second to track; motion in between is interpolated
_CHUNK = 1.0  # seconds to read at once when tracking backwards


@dataclass(frozen=True)
class _Trajectory:
    """The trajectory in one direction."""

    steps: list[ShapeStep]  # without the initial one
    end: float | None = None  # time at which the shape ends for certain; None if it continues to the end of the video
    lost: float | None = None  # time at which it was lost


def follow_shape(
    source: str | Path,
    shape: Rectangle | Polygon | Stroke,
    time: float,
    *,
    mask: Float32Array | None = None,
    seconds: float = 120.0,
    work: float = 60.0,
    stop: Callable[[], bool] = lambda: False,
) -> MovingShape:
    """Track the content of a shape in a file in both directions, until it leaves the frame or the scene changes.

    If tracking is lost, the shape holds its last position to the end (or start) of the video, and that time is added to
    the result's doubts. The shape's `start` and `end` are replaced.

    Args:
        source: A file.
        shape: In pixels.
        time: Seconds on the source's clock. Raises InputError if there is no frame, and OptionError if it does not show
            the shape.
        mask: (H, W), above 0.5 on what to track; None for the inside of the shape.
        seconds: Maximum time of the video to track in each direction.
        work: Maximum seconds to spend on each direction.
        stop: Polled regularly; return true to stop early with a partial result.
    """
    target = _Target.at(source, shape, time, mask)
    earlier, later = (target.track(sign, seconds, work, stop) for sign in (-1, 1))
    here = ShapeStep(target.time, 0.0, 0.0)
    before, after = target.simplified([*reversed(earlier.steps), here]), target.simplified([here, *later.steps])
    return MovingShape(
        replace(shape, start=earlier.end, end=later.end),
        (*before, *after[1:]),
        tuple(lost for lost in (earlier.lost, later.lost) if lost is not None),
        (after[0].time,),
    )


def follow_on(
    source: str | Path,
    shape: MovingShape,
    time: float,
    *,
    seconds: float = 120.0,
    work: float = 60.0,
    stop: Callable[[], bool] = lambda: False,
) -> MovingShape:
    """Re-track a moving shape from a given time to its next key, or like `follow_shape` if there is none.

    Earlier steps, and those from the next key on, do not change. For arguments and errors, see `follow_shape`.
    """
    index = max(1, bisect_right(shape.way, time, key=lambda step: step.time))
    begin = shape.way[index - 1]
    key = min((key for key in shape.keys if key > begin.time), default=inf)
    target = _Target.at(source, shape.shape.moved(*begin[1:]), time)
    found = target.track(1, seconds, work, stop, until=key)
    lost = found.lost
    if found.end is not None and key < inf:
        # It is visible again at the next key, but the time of its return is unknown.
        lost = found.steps[-1].time if found.steps else target.time
    steps = [
        ShapeStep(step.time, begin.x + step.x, begin.y + step.y, round(begin.scale * step.scale, 4), begin.stretch)
        for step in target.simplified([ShapeStep(target.time, 0.0, 0.0), *found.steps])
        if begin.time < step.time < key
    ]
    return replace(
        shape,
        shape=replace(shape.shape, end=found.end) if key == inf else shape.shape,
        way=(*shape.way[:index], *steps, *(step for step in shape.way[index:] if step.time >= key)),
        doubts=(
            *(doubt for doubt in shape.doubts if doubt < begin.time),
            *([] if lost is None else [lost]),
            *(doubt for doubt in shape.doubts if doubt >= key),
        ),
    )


@dataclass(frozen=True)
class _Target:
    """The content to track, as it appears in the first frame."""

    source: str | Path
    frame: UInt8Array  # (h, w, 3), downsampled by `factor`
    time: float  # of the frame
    mask: Mask  # (h, w), the content
    size: float  # longer side of the shape, in pixels of the video
    step: float  # seconds between frames
    factor: float

    @classmethod
    def at(
        cls, source: str | Path, shape: Rectangle | Polygon | Stroke, time: float, mask: Float32Array | None = None
    ) -> Self:
        """The content of a shape at a time."""
        with open_source(source) as opened:
            info = opened.info
        step, short = 1 / float(info.frame_rate), min(info.width, info.height)
        # A few frames before it are read too, or all if there is a gap.
        for start in (max(0.0, time - 2.5 * step), 0.0):
            if last := deque(_frames(source, start, time + step / 2, min(_SHORT_SIDE, short)), maxlen=1):
                break
        else:
            raise InputError(f"there is no frame at {time:g} s; choose another one")
        begin, frame = last[0]
        inside = ops.resize_map(
            shape.drawn(info.height, info.width) if mask is None else mask, (frame.shape[0], frame.shape[1])
        )
        small: Mask = inside > 0.5
        if mask is None and small.any():  # the margin of a drawn shape may show background
            depth = ops.depth(np.pad(small, 1))[1:-1, 1:-1]
            inner = depth > 0.3 * depth.max()
            small = inner if inner.any() else small
        if not small.any():
            raise OptionError("there is nothing to follow: the area is too small, or outside the frame")
        left, top, right, bottom = shape.box()
        return cls(source, frame, begin, small, max(right - left, bottom - top), step, info.width / frame.shape[1])

    def track(
        self, sign: int, seconds: float, work: float, stop: Callable[[], bool], *, until: float = inf
    ) -> _Trajectory:
        """Track it forwards (sign 1) or backwards (-1), for this many seconds of the video. until: only forwards."""
        short = min(self.frame.shape[:2])
        if sign > 0:
            frames = _frames(self.source, self.time + self.step / 2, min(until, self.time + seconds), short)
        else:
            frames = _frames_backwards(self.source, self.time, self.step, short, max(0.0, self.time - seconds))
        tracker, deadline = ShapeTracker(self.frame, self.mask), clock.monotonic() + work
        steps, num_certain = list[ShapeStep](), 0
        time = last_certain = self.time
        for time, frame in _subsampled(frames):
            state = tracker.advance(frame)
            if state == "cut":
                # Do not cover frames of the other scene.
                end = max(0.0, time if sign > 0 else time + self.step / 2)
                return _Trajectory(steps[:num_certain], end=end)
            if state == "left":
                end = time + sign * _EDGE
                return _Trajectory(steps, end=end if end > 0 else None)
            steps.append(ShapeStep(time, tracker.x * self.factor, tracker.y * self.factor, tracker.scale))
            if state == "sure":
                last_certain, num_certain = time, len(steps)
            if abs(time - last_certain) > _PATIENCE or clock.monotonic() > deadline or stop():
                return _Trajectory(steps[:num_certain], lost=last_certain)
        # The rest of the video was not read, or the tracker was uncertain at its end.
        is_lost = abs(time - last_certain) > self.step or abs(time - self.time) > seconds - 2 * self.step
        return _Trajectory(steps[:num_certain], lost=last_certain if is_lost else None)

    def simplified(self, way: Sequence[ShapeStep]) -> list[ShapeStep]:
        """Simplify a path while keeping it close to all original steps (Douglas and Peucker, 1973)."""
        close = _CLOSE * self.factor * min(self.frame.shape[:2])
        values = np.array([(step.x, step.y, step.scale * self.size) for step in way], np.float64)
        times = np.array([step.time for step in way])
        kept, spans = {0, len(way) - 1}, [(0, len(way) - 1)]
        while spans:
            first, last = spans.pop()
            if last - first < 2:
                continue
            share = ((times[first + 1 : last] - times[first]) / (times[last] - times[first]))[:, None]
            off = np.abs(values[first] + share * (values[last] - values[first]) - values[first + 1 : last]).max(axis=1)
            worst = int(off.argmax())
            if off[worst] > close:
                middle = first + 1 + worst
                kept.add(middle)
                spans += [(first, middle), (middle, last)]
        return [
            ShapeStep(round(way[i].time, 4), round(way[i].x, 2), round(way[i].y, 2), round(way[i].scale, 4))
            for i in sorted(kept)
        ]


def _subsampled(frames: Iterator[Timed]) -> Iterator[Timed]:
    """Drop frames above `_MAX_RATE`, but not the last one."""
    before: float | None = None
    skipped: Timed | None = None
    for time, frame in frames:
        if before is None or abs(time - before) > 0.999 / _MAX_RATE:
            before, skipped = time, None
            yield time, frame
        else:
            skipped = time, frame
    if skipped is not None:
        yield skipped


def _frames_backwards(source: str | Path, begin: float, step: float, short: int, end: float) -> Iterator[Timed]:
    """Yield frames before a time, from last to first."""
    later = begin - step / 2
    while later > end:
        earlier = max(end, later - _CHUNK)
        yield from reversed(list(_frames(source, earlier, later, short)))
        later = earlier


def _frames(source: str | Path, start: float, end: float, short: int) -> Iterator[Timed]:
    """Yield the frames between two times, possibly none."""
    if end > start:
        with (
            suppress(InputError),
            open_source(source, start=start or None, end=end, clip_length=1, size=short) as opened,
        ):
            for clip in opened:
                yield float(clip.pts[-1]), clip.frames[-1]
