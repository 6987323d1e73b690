"""Progress bars on the terminal."""

import sys
import threading
from collections.abc import Callable
from typing import Any, Self

from tqdm import tqdm

from .._core.printable import printable
from ..batch.batch import BatchResult
from ..pipeline.runner import Progress
from .terminal import is_quiet


class _Bar(tqdm):  # type: ignore[misc]
    _lock = threading.RLock()  # tqdm's own starts a process, which warns of a leaked semaphore after an interrupt


def make_bar(name: str, **options: Any) -> Any:
    """Create a tqdm bar. It appears after two seconds, and disappears at the end."""
    return _Bar(
        desc=printable(name), disable=is_quiet() or None, dynamic_ncols=True, leave=False, **{"delay": 2} | options
    )


class ProgressBar:
    """Shows frames, speed and remaining time of a run; a context manager. Call it with each `Progress`."""

    def __init__(self, name: str) -> None:
        text = "{desc}: {percentage:3.0f}%|{bar}| {n_fmt}/{total_fmt} frames, {rate_fmt}, {remaining} left"
        self._bar = make_bar(name, unit=" frames", bar_format=text)

    def __call__(self, progress: Progress) -> None:
        self._bar.total = self._bar.total or progress.total
        if progress.total is None:
            self._bar.bar_format = "{desc}: {n_fmt} frames, {rate_fmt}, {elapsed}"
        self._bar.update(progress.done - self._bar.n)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *error: object) -> None:
        self._bar.close()


class BatchBar(ProgressBar):
    """Shows the files and the remaining time of a batch. Call it as `run_batch` calls `on_progress`."""

    def __init__(self, count: int) -> None:
        self._count = count
        self._bar = make_bar("", total=1.0, bar_format="{desc}: {percentage:3.0f}%|{bar}| {remaining} left")

    def __call__(self, share: float, result: BatchResult) -> None:  # type: ignore[override]
        failed = f", {len(result.failed)} failed" if result.failed else ""
        self._bar.set_description_str(
            f"{len(result.completed) + len(result.skipped)}/{self._count} files{failed}", False
        )
        self._bar.update(share - self._bar.n)

    def pause(self, function: Callable[[Any], object], argument: object) -> None:
        """Call a function that prints lines, while the bar is hidden."""
        with _Bar.external_write_mode(file=sys.stderr):
            function(argument)
