"""Workers that run the jobs of a batch in parallel: processes on this machine, or Ray tasks on a cluster."""

import importlib
import logging
import os
import warnings
from collections.abc import Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Any

from .._core.concurrency import THREADS, cores, restored_signal_handlers, share_of_cores
from .._core.errors import DependencyError, OptionError
from ..selective.templates import default_library
from .jobs import BatchSettings, Job, Outcome
from .runner import OnProgress
from .worker_process import WorkerProcess


class Processes:
    """Runs jobs in several processes on this machine, each with its share of the cores and its own networks."""

    def __init__(self, settings: BatchSettings, count: int) -> None:
        self.count = count
        self._settings = settings
        self._threads = ThreadPoolExecutor(count)  # each waits for the result of a process
        self._processes: list[WorkerProcess[Outcome]] = []
        self._idle: list[WorkerProcess[Outcome]] = []

    def submit(self, job: Job, on_progress: OnProgress) -> Future[Outcome]:
        """Start a job. The result raises an error if its worker is lost."""
        if self._idle:
            process = self._idle.pop()
        else:
            process = WorkerProcess(self._settings.attempt, threads=share_of_cores(self.count))
            self._processes.append(process)
        return self._threads.submit(self._run, process, job, on_progress)

    def _run(self, process: WorkerProcess[Outcome], job: Job, on_progress: OnProgress) -> Outcome:
        outcome = process.call(job, on_progress=on_progress)
        self._idle.append(process)
        return outcome

    def close(self) -> None:
        """Interrupt all workers, and wait for them."""
        for process in self._processes:
            process.interrupt()
        for process in self._processes:
            process.close()
        self._threads.shutdown()


class RayTasks:
    """Runs jobs with Ray, on this machine or on a cluster, each on cores that are reserved for it.

    Sources and targets must have the same paths on all machines. There is no progress within files.

    address: 'local' to start Ray on this machine only; or the address of a running cluster: 'auto' on one of its
    machines, or HOST:PORT. count: number of jobs to run at once. None: one per core, also on machines that join later.
    """

    def __init__(self, settings: BatchSettings, address: str, count: int | None) -> None:
        os.environ["RAY_USAGE_STATS_ENABLED"] = "0"
        try:
            self._ray: Any = importlib.import_module("ray")  # takes a second
        except ImportError as error:
            raise DependencyError("--cluster needs Ray: pip install 'motionveil[cluster]'") from error
        place: dict[str, Any] = {"address": address}
        if address == "local":
            place = {"num_cpus": max(cores(), count or 1), "include_dashboard": False}
        try:
            with restored_signal_handlers():  # Ray's handlers end the process without any clean-up
                self._ray.init(**place, logging_level=logging.ERROR, log_to_driver=False)
        except Exception as error:  # Ray has no specific class
            problem, remedy = "Ray does not start on this machine", "use --jobs without --cluster"
            if address != "local":
                problem = f"there is no Ray cluster at {address}"
                remedy = "start one with 'ray start --head', or use --cluster local"
            raise OptionError(f"{problem} ({' '.join(str(error).split())[:200]}); {remedy}") from error
        self._count = count
        machines = self._cores_of_machines() or [1]
        self._cores = 1 if count is None else max(1, min(*machines, sum(machines) // count))
        self._task = self._ray.remote(num_cpus=self._cores, max_retries=0)(run_task)
        # Send the driver's templates to the workers.
        self._settings = self._ray.put(replace(settings, library=settings.library or default_library()))

    def _cores_of_machines(self) -> list[int]:
        numbers = [int(node["Resources"].get("CPU", 0)) for node in self._ray.nodes() if node["Alive"]]
        return [number for number in numbers if number]

    @property
    def count(self) -> int:
        """The number of jobs that can run now."""
        return self._count or max(1, sum(number // self._cores for number in self._cores_of_machines()))

    def submit(self, job: Job, on_progress: OnProgress) -> Future[Outcome]:
        """Submit a job to the cluster. `on_progress` is ignored."""
        # Ray resolves references in arguments for each job, but not those in a list: the worker fetches them once.
        outcome: Future[Outcome] = self._task.remote([self._settings], self._cores, Path.cwd(), job).future()
        return outcome

    def close(self) -> None:
        """End all workers."""
        self._ray.shutdown()


_received: dict[Any, BatchSettings] = {}  # in a Ray worker: the settings of the last batch, with loaded networks


def run_task(settings: Sequence[Any], threads: int, folder: Path, job: Job) -> Outcome:
    """Run a job in a Ray worker."""
    (reference,) = settings
    if reference not in _received:
        os.environ[THREADS] = str(threads)
        with suppress(OSError):  # if it does not exist on this machine, only absolute paths work
            os.chdir(folder)
        warnings.simplefilter("ignore")  # the driver issues them
        _received.clear()
        _received[reference] = importlib.import_module("ray").get(reference)
    return _received[reference].attempt(job)
