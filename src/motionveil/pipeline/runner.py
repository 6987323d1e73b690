"""The common part of all runs over a source: opens it, reads it in stages, reports progress, and closes it."""

import time
import warnings
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from fractions import Fraction
from math import ceil
from pathlib import Path
from typing import Self

import cv2

from .._core.concurrency import Stages
from .._core.errors import SourceWarning
from ..video import Source, SourceFile, open_source


@dataclass(frozen=True)
class Progress:
    """Progress of a run.

    Attributes:
        done: Frames written so far. With two passes, the same share of the frames as of the work.
        total: Expected number of frames, approximately; None if unknown.
        frames_per_second: Average speed since the start.
    """

    done: int
    total: int | None
    frames_per_second: float

    @property
    def seconds_left(self) -> float | None:
        """Estimated seconds until the end; None if the length is unknown."""
        if self.total is None or not self.frames_per_second:
            return None
        return max(0, self.total - self.done) / self.frames_per_second


OnProgress = Callable[[Progress], None]


@dataclass(frozen=True)
class Window:
    """The part of a source to read, and how to read it; see `open_source`.

    Attributes:
        start: Start time in seconds; None begins at the first frame.
        end: End time in seconds, exclusive; None reads to the end.
        size: Short side, or (width, height), in pixels; None keeps the size.
        image_rate: Frame rate of a folder of images.
        strict: Reject damaged or truncated sources.
        frame_rate: Frame rate of a raw stream that does not state it.

    Example:
        ```
        obfuscate_video("film.mp4", "veiled.mp4", window=Window(end=10, size=360))
        ```
    """

    start: float | None = None
    end: float | None = None
    size: int | tuple[int, int] | None = None
    image_rate: Fraction = Fraction(25)
    strict: bool = False
    frame_rate: Fraction | None = None

    def open(
        self,
        source: str | Path | int,
        *,
        full_depth: bool = False,
        planar: bool = False,
        clip_length: int | None = None,
    ) -> Source:
        """Open a source with these settings; see `open_source`."""
        return open_source(source, **vars(self), full_depth=full_depth, planar=planar, clip_length=clip_length)


@contextmanager
def single_threaded() -> Iterator[None]:
    """Disable OpenCV's own threads, which slow down stages that run concurrently."""
    before = cv2.getNumThreads()
    cv2.setNumThreads(1)
    try:
        yield
    finally:
        cv2.setNumThreads(before)


class Notices(list[str]):
    """Messages for the user, each of which is also issued as a warning."""

    def add(self, *texts: str, kind: type[Warning] = UserWarning) -> None:
        """Issue messages as warnings, and append them."""
        for text in texts:
            warnings.warn(text, kind, stacklevel=3)
        self += texts


class Run:
    """One pass over a source; a context manager. Raises InputError as `open_source`.

    Enter `stages` inside writers, so that threads end before files are closed. For `full_depth` and `planar`, see
    `open_source`.

    Attributes:
        reader: The opened source.
        info: Its properties.
        source_file: Its file, for the hash of the data that was read.
        stages: Threads of the run.
        notices: Messages for the user.
        done: Number of frames processed so far.
    """

    def __init__(
        self,
        source: str | Path | int,
        window: Window,
        *,
        full_depth: bool = False,
        planar: bool = False,
        on_progress: OnProgress | None = None,
    ) -> None:
        self.stages, self.notices, self.done = Stages(), Notices(), 0
        self._on_progress, self._first_share = on_progress, 0.0
        with ExitStack() as stack:
            stack.enter_context(single_threaded())
            self.source_file = stack.enter_context(SourceFile(source))
            self.reader = window.open(source, full_depth=full_depth, planar=planar)
            self.info = self.reader.info
            # A source cannot be closed while a thread is blocked in it.
            stack.callback(lambda: None if self.stages.stuck else self.reader.close())
            self.source_file.check()
            self.stages.on_stop(self.reader.cancel)
            self.notices.add(*self.reader.notices, kind=SourceWarning)
            self._stack = stack.pop_all()
        self._begin = time.monotonic()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *error: object) -> None:
        self._stack.close()

    @property
    def seconds(self) -> float:
        """Seconds since the source was opened."""
        return time.monotonic() - self._begin

    @property
    def last_frame(self) -> int | None:
        """The greatest index that a frame of the whole source can have; None if its length is unknown."""
        return None if self.info.duration is None else ceil(self.info.duration * self.info.frame_rate)

    @property
    def total(self) -> int | None:
        """See `Progress.total`."""
        info = self.info
        if info.num_frames is None and info.duration is not None and not info.is_live:
            return round((info.duration - info.start) * info.frame_rate)
        return info.num_frames

    def advance(self, num_frames: int) -> None:
        """Count frames that were processed, and report progress."""
        self.done += num_frames
        self._report(self._first_share * (self.total or self.done) + (1 - self._first_share) * self.done, self.total)

    def share_progress(self, share: float) -> OnProgress:
        """Give a share of the progress, from 0 to 1, to an earlier pass. Returns what that pass reports to."""
        self._first_share = share
        return lambda progress: self._report(share * progress.done, progress.total)

    def _report(self, done: float, total: int | None) -> None:
        if self._on_progress is not None:
            self._on_progress(Progress(round(done), total, done / max(self.seconds, 1e-6)))
