"""Progress of a single run, and of a batch."""

from collections.abc import Callable
from dataclasses import dataclass


@dataclass(frozen=True)
class Progress:
    """Progress of a run.

    Attributes:
        done: Frames written so far.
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
class BatchProgress:
    """The progress of a batch."""

    done: int  # complete files, including those that were skipped
    failed: int  # files that failed after all attempts
    total: int  # all files
    share: float  # fraction complete, weighted by file size, in [0, 1]
    seconds_left: float | None  # None if unknown
