"""The base class of all sources: time window, resizing, and division into clips."""

from abc import ABC, abstractmethod
from collections.abc import Iterator
from dataclasses import dataclass
from fractions import Fraction
from typing import Self

import cv2
import numpy as np

from .. import imaging
from .._core.errors import InputError, NoFramesError, OptionError
from .._core.planar import Weights, as_planar
from .._core.types import Clip, Picture, UInt8Array, UInt16Array, VideoInfo

_MAX_SECONDS = 1e8  # three years
_CLIP_BYTES = 2_000_000  # amortises the overhead per clip, and limits memory


@dataclass(frozen=True)
class ReadOptions:
    """Options of :func:`open_source`."""

    clip_length: int | None = None
    start: float | None = None
    end: float | None = None
    size: tuple[int, int] | int | None = None
    image_rate: Fraction = Fraction(25)
    strict: bool = False
    frame_rate: Fraction | None = None
    full_depth: bool = False
    planar: bool = False

    def __post_init__(self) -> None:
        if self.clip_length is not None and self.clip_length < 1:
            raise OptionError(f"a clip needs at least 1 frame, not {self.clip_length}")
        for name, time in (("start", self.start), ("end", self.end)):
            if time is not None and not abs(time) <= _MAX_SECONDS:
                raise OptionError(f"the {name} must be at most {_MAX_SECONDS:g} seconds, not {time}")
        if self.start is not None and self.start < 0:
            raise OptionError(f"the start must be at least 0 seconds, not {self.start}")
        if self.end is not None and self.end <= (self.start or 0):
            raise OptionError(f"the end ({self.end} s) must come after the start ({self.start or 0} s)")
        if self.size is not None and min(self.size if isinstance(self.size, tuple) else (self.size,)) < 1:
            raise OptionError(f"the size must be at least 1 pixel, not {self.size}")
        for name, rate in (("frame rate of images", self.image_rate), ("frame rate", self.frame_rate)):
            if rate is not None and rate <= 0:
                raise OptionError(f"the {name} must be above 0, not {rate}")

    def fit(self, width: int, height: int) -> tuple[int, int]:
        """The (width, height) of frames of this size after resizing."""
        if isinstance(self.size, tuple):
            return self.size
        if self.size is None:
            return width, height
        short = min(width, height)
        # Round the other side to an even number, as most codecs require.
        wide, high = (max(2, round(length * self.size / short / 2) * 2) for length in (width, height))
        return (self.size, high) if width <= height else (wide, self.size)

    @property
    def first(self) -> Fraction:
        """The start of the window, in seconds."""
        return _seconds(self.start or 0)

    def is_before(self, time: Fraction) -> bool:
        """Whether a frame at this time precedes the window."""
        return self.start is not None and time < self.first

    def is_after(self, time: Fraction) -> bool:
        """Whether a frame at this time follows the window."""
        return self.end is not None and time >= _seconds(self.end)

    def contains(self, time: Fraction) -> bool:
        return not self.is_before(time) and not self.is_after(time)

    def limit(self, duration: Fraction | None) -> Fraction | None:
        """The end of the window in a source of this duration."""
        return duration if self.end is None or duration is None else min(duration, _seconds(self.end))

    @property
    def is_windowed(self) -> bool:
        return bool(self.start) or self.end is not None


def _seconds(time: float) -> Fraction:
    # The float 0.1 is slightly more than 1/10, but must include a frame at 1/10.
    return Fraction(time).limit_denominator(1_000_000)


class Source(ABC):
    """A source of frames, iterated in clips; a context manager.

    A file can be iterated repeatedly, each time from the beginning; a camera, a stream and standard input cannot
    (InputError). Subclasses set ``info``.

    Attributes:
        info: Size, frame rate and more.
        can_seek: Whether it begins in the middle without reading all that comes before.
        name: The name used in messages.
        notices: Messages for the user. Those about damage are added while reading.
        set_aside: With ``full_depth``, frames at full bit depth: `Clip.start` → (T, H, W, 3) uint16, in the primaries
            and transfer of ``info.colours``. The consumer must remove the entries.
    """

    info: VideoInfo
    can_seek = False

    def __init__(self, name: str, options: ReadOptions) -> None:
        self.name, self.options = name, options
        self.notices: list[str] = []
        self.set_aside: dict[int, UInt16Array] = {}
        self._deep: UInt16Array | None = None  # of the last frame
        self._planar: Weights | None = None  # if frames are kept as `Planar`

    @property
    def rereadable(self) -> bool:
        """Whether the source can be opened again and yields the same frames."""
        return True

    @abstractmethod
    def _frames(self) -> Iterator[tuple[Picture, Fraction]]:
        """Yield the upright frames of the window, (H, W, 3) RGB or planar in the original size, with their times."""

    def cancel(self) -> None:  # noqa: B027 - most sources never block
        """Wake a thread that is blocked on the next frame. It gets an error."""

    def close(self) -> None:  # noqa: B027 - images hold none
        """Close files and devices."""

    def __iter__(self) -> Iterator[Clip]:
        """Iterate over clips of ``clip_length`` frames (None: about 2 MB); the last may be shorter.

        Raises:
            InputError: If the window contains no frame, or nothing can be decoded.
            TruncatedError: In strict mode, if the source is damaged or truncated; otherwise a TruncationWarning is
                issued. Other irregularities issue a SourceWarning.
        """
        size, start = (self.info.width, self.info.height), 0
        length = self.options.clip_length or max(1, min(8, _CLIP_BYTES // (3 * size[0] * size[1])))
        batch: list[tuple[Picture, Fraction, UInt16Array | None]] = []
        for frame, time in self._frames():
            if isinstance(frame, np.ndarray):  # planar frames have the right size already
                frame = resized(frame, size)
            frame = frame if self._planar is None else as_planar(frame, self._planar)
            batch.append((frame, time, None if self._deep is None else resized(self._deep, size)))
            if len(batch) == length:
                yield self._clip(start, batch)
                start, batch = start + length, []
        if batch:
            yield self._clip(start, batch)
        elif not start:
            raise self._no_frames()

    def _clip(self, start: int, batch: list[tuple[Picture, Fraction, UInt16Array | None]]) -> Clip:
        frames, times, deep = zip(*batch, strict=True)
        if deep[0] is not None:
            self.set_aside[start] = np.stack(deep)
        return Clip(imaging.stack(frames), start, times)

    def _no_frames(self) -> InputError:
        if not self.options.is_windowed:
            return InputError(f"{self.name} contains no decodable frame: check that it plays in other software")
        length = "" if self.info.duration is None else f", which ends at {float(self.info.duration):.3f} s"
        begin, end = self.options.start or 0, self.options.end
        window = f"after {begin} s" if end is None else f"between {begin} s and {end} s"
        return NoFramesError(f"there is no frame {window} in {self.name}{length}: choose an earlier start")

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *error: object) -> None:
        self.close()


def resized[Pixels: (UInt8Array, UInt16Array)](frame: Pixels, size: tuple[int, int]) -> Pixels:
    """Resize a (H, W, 3) frame to this (width, height): area average when shrinking, bilinear otherwise."""
    if (frame.shape[1], frame.shape[0]) == size:
        return frame
    shrinking = size[0] * size[1] < frame.shape[0] * frame.shape[1]
    return cv2.resize(frame, size, interpolation=cv2.INTER_AREA if shrinking else cv2.INTER_LINEAR)
