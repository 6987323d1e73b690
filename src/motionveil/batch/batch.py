"""Batches of files: skips completed files, retries after temporary errors, and continues after failures."""

import queue
import warnings
from collections import Counter, deque
from collections.abc import Callable, Sequence
from concurrent.futures import Future
from contextlib import closing
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path
from typing import Any, NamedTuple

from .._core.atomic_files import sweep
from .._core.concurrency import interrupts
from .._core.errors import MotionveilError, OptionError
from .._core.worker_process import WorkerDiedError
from .._core.workers import Pool
from ..pipeline.obfuscation import Options, Result, obfuscate_with
from ..pipeline.runner import OnProgress, Progress
from ..selective.templates import default_library
from .ledger import Ledger

_ATTEMPTS = 3  # for a file that fails for reasons other than its own
Outcome = Result | MotionveilError


class _TemporaryError(MotionveilError):
    """A failure that is not known to be caused by the file or the settings."""


class _Job(NamedTuple):
    source: str | Path | int
    target: Path
    overwrite: bool


@dataclass
class BatchResult:
    """The outputs of a batch: those written, those that were complete already, and why the others failed."""

    completed: list[Path] = field(default_factory=list)
    skipped: list[Path] = field(default_factory=list)
    failed: dict[Path, str] = field(default_factory=dict)


def run_batch(
    pairs: Sequence[tuple[str | Path | int, Path]],
    *,
    folder: str | Path | None = None,
    resume: bool = False,
    on_result: Callable[[Result], object] = lambda result: None,
    on_progress: Callable[[float, BatchResult], object] = lambda share, result: None,
    **options: Any,
) -> BatchResult:
    """Obfuscate many files, each with a manifest. A file that fails does not stop the others.

    Args:
        pairs: Sources and targets.
        folder: Where a ledger records what is done, so that resuming need not read the files.
        resume: Skip files that were made from the same input with the same settings and version.
        on_result: Called with each result.
        on_progress: Called with the share of the bytes that is done, from 0 to 1, and the outputs so far.
        options: See `Options`. Its `workers` take one file each.

    Raises:
        MotionveilError: For invalid options, or if the ledger cannot be written. Complete files are kept.

    Example:
        ```
        run_batch([("a.mp4", Path("out/a.mp4")), ("b.mp4", Path("out/b.mp4"))], resume=True)
        ```
    """
    given = replace(Options(**options), record=True)
    if given.where and given.where.keep_masks and len(pairs) > 1:
        raise OptionError("a mask of objects belongs to one video; name only that, or omit the mask")
    attempt = _Attempt(replace(given, workers=None, library=given.library or default_library()))
    with Ledger(None if folder is None else Path(folder)) as ledger:
        batch = _Batch(pairs, given, ledger, resume, on_result, on_progress)
        if given.workers is not None:
            with closing(Pool(attempt, given.workers)) as pool:
                _run_in_parallel(batch, pool)
        while (job := batch.next_job()) is not None:
            batch.record(job, attempt(job, partial(batch.advance, job)))
        return batch.result


@dataclass(frozen=True)
class _Attempt:
    """Runs a job, and returns its result or error. Interrupts propagate, even if a library wraps them."""

    options: Options

    def __call__(self, job: _Job, on_progress: OnProgress) -> Outcome:
        try:
            options = replace(self.options, overwrite=job.overwrite, networks=self.options.loaded)
            return obfuscate_with(options, job.source, job.target, on_progress)
        except Exception as error:
            if interrupts.received:
                raise KeyboardInterrupt from error
            if isinstance(error, MotionveilError):
                return error
            reason = f"internal error ({type(error).__name__}: {' '.join(str(error).split())}); run it alone with -v"
            return _TemporaryError(
                f"{job.source}: {'not enough memory; try fewer --jobs' if isinstance(error, MemoryError) else reason}"
            )


def _run_in_parallel(batch: _Batch, pool: Pool) -> None:
    """Dispatch jobs as workers become free. Their reports are recorded on this thread."""
    reports, running = queue.Queue[Callable[[], None]](), set[_Job]()

    def start(job: _Job) -> None:
        running.add(job)
        future = pool.submit(job, lambda progress: reports.put(partial(batch.advance, job, progress)))
        future.add_done_callback(lambda future: reports.put(partial(end, job, future)))

    def end(job: _Job, future: Future[Outcome]) -> None:
        running.remove(job)
        outcome = _TemporaryError(f"{job.source}: {WorkerDiedError()}") if future.exception() else future.result()
        for text in outcome.notices if isinstance(outcome, Result) else ():
            warnings.warn(text, stacklevel=2)
        batch.record(job, outcome)

    while True:
        while len(running) < pool.count and (job := batch.next_job()) is not None:
            start(job)
        if not running:
            return
        reports.get()()


class _Batch:
    """Hands out the jobs of a batch, and records their outcomes. For the arguments, see `run_batch`."""

    def __init__(
        self,
        pairs: Sequence[tuple[str | Path | int, Path]],
        options: Options,
        ledger: Ledger,
        resume: bool,
        on_result: Callable[[Result], object],
        on_progress: Callable[[float, BatchResult], object],
    ) -> None:
        self._ledger, self._resume, self._on_result, self._on_progress = ledger, resume, on_result, on_progress
        self._digest, self._attempts, self.result = options.digest(), Counter[Path](), BatchResult()
        self._waiting = deque(_Job(source, Path(target), options.overwrite) for source, target in pairs)
        sources = {job.target: Path(str(job.source)) for job in self._waiting}
        self._sizes = {target: path.stat().st_size + 1 if path.is_file() else 1 for target, path in sources.items()}
        self._total, self._done, self._shares = sum(self._sizes.values()), 0.0, dict.fromkeys(sources, 0.0)
        ledger.expect(sources)
        for parent in {target.parent for target in sources}:
            sweep(parent)

    def next_job(self) -> _Job | None:
        """The next job to run; None if there is none at the moment."""
        while self._waiting:
            job = self._waiting.popleft()
            if self._resume or self._attempts[job.target]:  # a killed worker may have finished the file
                if self._ledger.is_complete(job.source, job.target, self._digest):
                    self.result.skipped.append(job.target)
                    self.advance(job)
                    continue
                # A manifest without its output is a leftover: the output was deleted, or the process was killed.
                job = job._replace(overwrite=job.overwrite or not job.target.exists())
            self._ledger.begin(job.source, job.target, self._digest)
            self._attempts[job.target] += 1
            return job
        return None

    def advance(self, job: _Job, progress: Progress | None = None) -> None:
        """Record the progress of a job; None if it has ended."""
        share = 1.0 if progress is None else min(1.0, progress.done / progress.total) if progress.total else 0.0
        self._done += (share - self._shares[job.target]) * self._sizes[job.target]
        self._shares[job.target] = share
        self._on_progress(min(1.0, self._done / self._total), self.result)

    def record(self, job: _Job, outcome: Outcome) -> None:
        """Record the outcome of an attempt, and schedule another if it may help."""
        if isinstance(outcome, Result):
            self._ledger.complete(job.target)
            self.result.completed.append(job.target)
            self._on_result(outcome)
        else:
            self._ledger.fail(job.target, str(outcome).replace(str(job.source), Path(str(job.source)).name))
            if isinstance(outcome, _TemporaryError) and self._attempts[job.target] < _ATTEMPTS:
                return self._waiting.append(job)
            self.result.failed[job.target] = str(outcome)
        return self.advance(job)
