"""Progress bars on the terminal."""

import sys
from pathlib import Path
from typing import Any, Self

from tqdm import tqdm

from .._core.printable import printable
from ..pipeline.batch import BatchCallbacks
from ..pipeline.jobs import Job
from ..pipeline.runner import BatchProgress, Progress
from ..video import source_name
from .terminal import say


def make_bar(name: str, *, quiet: bool, **options: Any) -> Any:
    """Create a tqdm bar. It appears after two seconds, and disappears at the end."""
    return tqdm(desc=printable(name), delay=2, disable=quiet or None, dynamic_ncols=True, leave=False, **options)


class ProgressBar:
    """Shows frames, speed and remaining time of a run; a context manager. Call it with each `Progress`."""

    def __init__(self, name: str, *, quiet: bool) -> None:
        text = "{desc}: {percentage:3.0f}%|{bar}| {n_fmt}/{total_fmt} frames, {rate_fmt}, {remaining} left"
        self._bar = make_bar(name, quiet=quiet, unit=" frames", bar_format=text)

    def __call__(self, progress: Progress) -> None:
        self._bar.total = self._bar.total or progress.total
        if progress.total is None:
            self._bar.bar_format = "{desc}: {n_fmt} frames, {rate_fmt}, {elapsed}"
        self._bar.update(progress.done - self._bar.n)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *error: object) -> None:
        self._bar.close()


class BatchBars(BatchCallbacks):
    """Shows a bar for each running job and one for the whole batch; a context manager."""

    def __init__(self, *, quiet: bool) -> None:
        self._quiet = quiet
        self._all = make_bar("", quiet=quiet, total=1.0, bar_format="{desc}: {percentage:3.0f}%|{bar}|{postfix}")
        self._jobs: dict[Path, ProgressBar] = {}

    def on_start(self, job: Job, batch: BatchProgress) -> None:
        self._jobs[job.target] = ProgressBar(source_name(job.source), quiet=self._quiet)
        self._show(batch)

    def on_progress(self, job: Job, progress: Progress, batch: BatchProgress) -> None:
        self._jobs[job.target](progress)
        self._show(batch)

    def on_skip(self, job: Job, batch: BatchProgress) -> None:
        self._show(batch)
        if not self._quiet:
            with self.paused():
                say(f"{job.target}  (already complete)")

    def on_complete(self, job: Job, result: object, batch: BatchProgress) -> None:
        self._show(batch, ended=job)

    def on_failure(self, job: Job, error: str, batch: BatchProgress, *, again: bool) -> None:
        self._show(batch, ended=job)
        if again:
            with self.paused():
                say(f"motionveil: warning: {error}; trying again", error=True)

    def paused(self) -> Any:
        """Hide the bars within the block, so that lines can be printed."""
        return tqdm.external_write_mode(file=sys.stderr)

    def _show(self, batch: BatchProgress, *, ended: Job | None = None) -> None:
        if ended is not None and ended.target in self._jobs:
            self._jobs.pop(ended.target).__exit__()
        failed = f", {batch.failed} failed" if batch.failed else ""
        self._all.set_description_str(f"{batch.done}/{batch.total} files{failed}", refresh=False)
        if batch.seconds_left is not None:
            self._all.set_postfix_str(f"{tqdm.format_interval(batch.seconds_left)} left", refresh=False)
        self._all.update(batch.share - self._all.n)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *error: object) -> None:
        for bar in (*self._jobs.values(), self._all):
            bar.__exit__(None, None, None)
