"""Batches of files: skips completed files, retries after temporary errors, and continues after failures."""

import queue
import time
import warnings
from collections import Counter, deque
from collections.abc import Callable, Sequence
from concurrent.futures import Future
from contextlib import closing
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path

from .._core.atomic_files import sweep
from .._core.errors import MotionveilError, OptionError
from ..outputs.ledger import Ledger
from .jobs import BatchSettings, Job, Outcome, TemporaryError
from .obfuscation import Result
from .runner import BatchProgress, OnProgress, Progress
from .worker_process import WorkerDiedError
from .workers import Processes, RayTasks


class BatchCallbacks:
    """Batch event hooks. Override the ones you need."""

    def on_start(self, job: Job, batch: BatchProgress) -> None:
        """A job has started."""

    def on_progress(self, job: Job, progress: Progress, batch: BatchProgress) -> None:
        """A job has written more frames."""

    def on_skip(self, job: Job, batch: BatchProgress) -> None:
        """A file was skipped because it is already complete."""

    def on_complete(self, job: Job, result: Result, batch: BatchProgress) -> None:
        """A file is complete."""

    def on_failure(self, job: Job, error: str, batch: BatchProgress, *, again: bool) -> None:
        """An attempt failed. again: whether it will be retried."""


@dataclass(frozen=True)
class BatchResult:
    """The outputs of a batch."""

    completed: tuple[Path, ...]  # written in this run
    skipped: tuple[Path, ...]  # already complete
    failed: dict[Path, str] = field(default_factory=dict)  # with reasons


def run_batch(
    pairs: Sequence[tuple[str | Path | int, Path]],
    settings: BatchSettings | None = None,
    *,
    folder: str | Path | None = None,
    jobs: int | None = None,
    cluster: str | None = None,
    resume: bool = False,
    retries: int = 2,
    callbacks: BatchCallbacks | None = None,
    on_result: Callable[[Result], object] | None = None,
) -> BatchResult:
    """Obfuscate many files. A file that fails does not stop the others.

    Args:
        pairs: Sources and targets, see `plan`.
        settings: The settings for all files. Default: hide people with the preset 'secure'.
        folder: The output folder, in which a ledger records what is done. None: there is no ledger, only the manifests
            beside the outputs.
        jobs: Number of jobs to run at once. With 1, they run in this process, otherwise each in a process with its
            share of the cores. Default: 1; on a cluster one per core.
        cluster: Run the jobs with Ray: 'local', or the address of a cluster, see `RayTasks`.
        resume: Skip files that are complete. According to the ledger or the manifest, they were made from the same
            input with the same settings and version, and neither file has changed since.
        retries: Number of retries after transient errors, such as a killed process.
        callbacks: Called on events.
        on_result: Called in this process with each result. If it raises a `MotionveilError`, the file counts as failed.

    Raises:
        OptionError: For invalid arguments, or if there is no such cluster.
        DependencyError: If Ray is needed and not installed.
        OutputError: If the ledger cannot be written, or another run uses it. Complete files are kept.

    Example:
        ```
        pairs = plan(["videos"], "out")
        result = run_batch(pairs, folder="out", jobs=2, resume=True)
        ```
    """
    if (jobs is not None and jobs < 1) or retries < 0:
        raise OptionError(f"jobs must be at least 1, and retries at least 0, not {jobs} and {retries}")
    settings = replace(settings or BatchSettings())  # networks are freed with the copy
    with Ledger(None if folder is None else Path(folder)) as ledger:
        batch = Batch(pairs, settings, ledger, resume, retries, callbacks, on_result)
        if cluster is not None:
            _run_in_parallel(batch, RayTasks(settings, cluster, jobs))
        elif jobs in (None, 1):
            while (job := batch.next_job()) is not None:
                batch.record_outcome(job, settings.attempt(job, partial(batch.record_progress, job)))
        else:
            _run_in_parallel(batch, Processes(settings, jobs))
        return batch.result()


def process_file(
    source: str | Path | int,
    target: Path,
    settings: BatchSettings,
    *,
    resume: bool = False,
    on_progress: OnProgress | None = None,
) -> Result | None:
    """Obfuscate one file like a batch, without a ledger. For errors, see `obfuscate_video`.

    Returns None with `resume`, if its manifest says that it is complete.
    """
    if resume:
        with Ledger() as ledger:
            if ledger.is_complete(source, target, settings.digest()):
                return None
    # A manifest without its output is a leftover, see `Batch.next_job`.
    overwrite = settings.encoding.overwrite or (resume and not target.exists())
    return replace(settings).run(Job(source, target, overwrite), on_progress)  # networks are freed with the copy


def _run_in_parallel(batch: "Batch", workers: Processes | RayTasks) -> None:
    """Dispatch jobs as workers become free. Dead workers are replaced."""
    # Events from worker threads are recorded on this thread.
    reports: queue.Queue[Callable[[], None]] = queue.Queue()
    num_running = 0

    def start(job: Job) -> None:
        future = workers.submit(job, lambda progress: reports.put(partial(batch.record_progress, job, progress)))
        future.add_done_callback(lambda future: reports.put(partial(end, job, future)))

    def end(job: Job, future: Future[Outcome]) -> None:
        nonlocal num_running
        num_running -= 1
        outcome = TemporaryError(f"{job.source}: {WorkerDiedError()}") if future.exception() else future.result()
        if isinstance(outcome, Result):
            for text in outcome.notices:
                warnings.warn(text, stacklevel=2)
        batch.record_outcome(job, outcome)

    with closing(workers):
        while True:
            while num_running < workers.count and (job := batch.next_job()) is not None:
                start(job)
                num_running += 1
            if not num_running:
                return
            reports.get()()


class Batch:
    """Hands out the jobs of a batch, and records their outcomes. For the arguments, see `run_batch`."""

    def __init__(
        self,
        pairs: Sequence[tuple[str | Path | int, Path]],
        settings: BatchSettings,
        ledger: Ledger,
        resume: bool = False,
        retries: int = 2,
        callbacks: BatchCallbacks | None = None,
        on_result: Callable[[Result], object] | None = None,
    ) -> None:
        self._settings, self._ledger, self._resume, self._retries = settings, ledger, resume, retries
        self._callbacks, self._on_result = callbacks or BatchCallbacks(), on_result
        self._digest = settings.digest()
        self._waiting = deque(Job(source, target, settings.encoding.overwrite) for source, target in pairs)
        self._attempts = Counter[Path]()
        self._completed, self._skipped, self._failed = list[Path](), list[Path](), dict[Path, str]()
        self._num_files = len(self._waiting)
        # Per target: source size in bytes, and bytes processed.
        self._sizes = {job.target: _size_of(job.source) for job in self._waiting}
        self._done = dict.fromkeys(self._sizes, 0.0)
        self._total, self._total_done, self._done_before = max(1.0, sum(self._sizes.values())), 0.0, 0.0
        self._began: float | None = None
        ledger.expect(self._sizes)
        for folder in {target.parent for target in self._sizes}:
            sweep(folder)

    def next_job(self) -> Job | None:
        """The next job to run; None if there is none at the moment."""
        while self._waiting:
            job = self._waiting.popleft()
            if self._resume or self._attempts[job.target]:
                # A killed worker may have finished the file.
                if self._ledger.is_complete(job.source, job.target, self._digest):
                    self._done_before += self._advance(job, 1.0)
                    self._skipped.append(job.target)
                    self._callbacks.on_skip(job, self._progress)
                    continue
                # A manifest without its output is a leftover: the output was deleted, or the process was killed.
                job = replace(job, overwrite=job.overwrite or not job.target.exists())
            self._ledger.begin(job.source, job.target, self._digest)
            self._attempts[job.target] += 1
            self._began = self._began or time.monotonic()
            self._callbacks.on_start(job, self._progress)
            return job
        return None

    def record_progress(self, job: Job, progress: Progress) -> None:
        """A job has written more frames."""
        if progress.total:
            self._advance(job, min(1.0, progress.done / progress.total))
        self._callbacks.on_progress(job, progress, self._progress)

    def _advance(self, job: Job, share: float) -> float:
        """Record a job's progress in [0, 1]. Returns the newly processed bytes."""
        done = share * self._sizes[job.target]
        new = max(0.0, done - self._done.get(job.target, 0.0))
        self._done[job.target] = self._done.get(job.target, 0.0) + new
        self._total_done += new
        return new

    @property
    def _progress(self) -> BatchProgress:
        done, seconds_left = self._total_done - self._done_before, None
        if self._began is not None and done > 0:
            seconds_left = max(0.0, self._total - self._total_done) / done * (time.monotonic() - self._began)
        num_done, share = len(self._completed) + len(self._skipped), min(1.0, self._total_done / self._total)
        return BatchProgress(num_done, len(self._failed), self._num_files, share, seconds_left)

    def record_outcome(self, job: Job, outcome: Outcome) -> None:
        """Record the outcome of an attempt, and schedule a retry if it may help."""
        can_retry = self._can_retry(job, outcome)
        if isinstance(outcome, Result):
            try:
                if self._on_result is not None:
                    self._on_result(outcome)
            except MotionveilError as rejection:
                outcome = rejection
        if isinstance(outcome, Result):
            self._ledger.complete(job.target)
            self._advance(job, 1.0)
            self._completed.append(job.target)
            self._callbacks.on_complete(job, outcome, self._progress)
            return
        self._ledger.fail(job.target, str(outcome).replace(str(job.source), Path(str(job.source)).name))
        if can_retry:
            self._waiting.append(job)
        else:
            self._advance(job, 1.0)
            self._failed[job.target] = str(outcome)
        self._callbacks.on_failure(job, str(outcome), self._progress, again=can_retry)

    def _can_retry(self, job: Job, outcome: Outcome) -> bool:
        return isinstance(outcome, TemporaryError) and self._attempts[job.target] <= self._retries

    def result(self) -> BatchResult:
        """The outputs so far."""
        return BatchResult(tuple(self._completed), tuple(self._skipped), self._failed)


def _size_of(source: str | Path | int) -> float:
    """The size of a source in bytes; 1 if it is not a file."""
    try:
        return max(1, Path(str(source)).stat().st_size)
    except OSError:
        return 1
