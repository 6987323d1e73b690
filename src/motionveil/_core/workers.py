"""Workers that call one function in parallel: processes on this machine, or Ray actors on a cluster."""

import importlib
import logging
import os
import warnings
from collections import deque
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass
from itertools import islice
from pathlib import Path
from typing import Any

from .concurrency import THREADS, cores, restored_signal_handlers, share_of_cores
from .errors import DependencyError, MotionveilError, OptionError
from .worker_process import WorkerDiedError, WorkerProcess

_ATTEMPTS = 4  # of `Pool.map`, for a call whose worker dies


@dataclass(frozen=True)
class Workers:
    """Where work is done in parallel.

    Attributes:
        count: The number of workers. Default: one for each core.
        cluster: Use Ray: ``local``, or the address of a cluster: ``auto`` on one of its machines, or HOST:PORT. Files
            must have the same paths on all machines.
    """

    count: int | None = None
    cluster: str | None = None

    def __post_init__(self) -> None:
        if self.count is not None and self.count < 1:
            raise OptionError(f"there must be at least 1 worker, not {self.count}")


class Pool:
    """Calls a function in workers, each of which keeps its own copy of it. Workers that die are replaced.

    function: can be pickled, and takes the keyword argument `on_progress`. Raises OptionError if there is no such
    cluster, and DependencyError without Ray.
    """

    def __init__(self, function: Callable[..., Any], workers: Workers) -> None:
        self._connection = ExitStack()
        self._function, self._ray = function, self._connection.enter_context(connected(workers))
        available = int(self._ray.cluster_resources().get("CPU", 1)) if self._ray else cores()
        self.count = workers.count or available
        self._cores = max(1, min(available // self.count, share_of_cores(1)))
        self._threads = ThreadPoolExecutor(self.count)  # each waits for the result of a worker
        self._all, self._idle = list[Any](), list[Any]()

    def submit(self, argument: object, on_progress: Callable[..., object] = lambda *_: None) -> Future[Any]:
        """Start a call. Its result raises WorkerDiedError if the worker is lost. Ray reports no progress."""
        return self._threads.submit(self._call, argument, on_progress)

    def map(self, arguments: Iterable[object]) -> Iterator[Any]:
        """Yield the result for each argument, in their order. Few are held at once, and lost calls are repeated."""
        calls = ((each, self.submit(each)) for each in arguments)
        pending = deque(islice(calls, 2 * self.count))
        while pending:
            argument, future = pending.popleft()
            for _ in range(_ATTEMPTS - 1):
                future = self.submit(argument) if isinstance(future.exception(), WorkerDiedError) else future
            pending += islice(calls, 1)
            yield future.result()

    def _call(self, argument: object, on_progress: Callable[..., object]) -> Any:
        try:
            worker = self._idle.pop()
        except IndexError:
            worker = (
                _RayWorker(self._ray, self._function, self._cores)
                if self._ray
                else WorkerProcess(self._function, threads=self._cores)
            )
            self._all.append(worker)
        result = worker.call(argument, on_progress=on_progress)
        self._idle.append(worker)
        return result

    def close(self) -> None:
        """Interrupt all workers, and wait for them."""
        self._threads.shutdown(wait=False, cancel_futures=True)
        for worker in self._all:
            worker.interrupt()
        for worker in self._all:
            worker.close()
        self._threads.shutdown()
        self._connection.close()


@contextmanager
def connected(workers: Workers | None) -> Iterator[Any]:
    """Ray, connected to the cluster of workers; None without one. Pools within the block share the connection."""
    if workers is None or not workers.cluster:
        yield None
        return
    os.environ["RAY_USAGE_STATS_ENABLED"] = "0"
    try:
        ray = importlib.import_module("ray")  # takes a second
    except ImportError as error:
        raise DependencyError("--cluster needs Ray: pip install 'motionveil[cluster]', with Python 3.14") from error
    with ExitStack() as stack:
        if not ray.is_initialized():
            _connect(ray, workers)
            stack.callback(ray.shutdown)
        yield ray


def _connect(ray: Any, workers: Workers) -> None:
    place: dict[str, Any] = {"address": workers.cluster}
    if workers.cluster == "local":
        place |= {"num_cpus": max(cores(), workers.count or 1), "include_dashboard": False}
    try:
        with restored_signal_handlers():  # Ray's handlers end the process without any clean-up
            ray.init(**place, logging_level=logging.ERROR, log_to_driver=False)
    except Exception as error:  # Ray has no specific class
        reason = " ".join(str(error).split())[:200]
        remedy = "start one with 'ray start --head', or use --jobs without --cluster"
        raise OptionError(f"there is no Ray cluster at {workers.cluster} ({reason}); {remedy}") from error


class _Actor:
    """Holds the function on a machine of the cluster."""

    def __init__(self, function: Callable[..., Any], threads: int, folder: Path) -> None:
        os.environ[THREADS], self._function = str(threads), function
        warnings.simplefilter("ignore")  # the driver issues them
        with suppress(OSError):  # if it does not exist on this machine, only absolute paths work
            os.chdir(folder)

    def call(self, argument: object) -> Any:
        try:
            return self._function(argument, on_progress=lambda *_: None), None
        except MotionveilError as error:
            return None, error


class _RayWorker:
    """Like `WorkerProcess`, on Ray."""

    def __init__(self, ray: Any, function: Callable[..., Any], threads: int) -> None:
        self._ray, self._actor = ray, ray.remote(num_cpus=threads)(_Actor).remote(function, threads, Path.cwd())

    def call(self, argument: object, on_progress: object) -> Any:
        try:
            result, problem = self._ray.get(self._actor.call.remote(argument))
        except self._ray.exceptions.RayError as error:
            self.interrupt()
            raise WorkerDiedError from error
        if problem is not None:
            raise problem
        return result

    def interrupt(self) -> None:
        self._ray.kill(self._actor)

    def close(self) -> None:
        pass
