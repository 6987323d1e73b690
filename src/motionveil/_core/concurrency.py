"""Concurrency: how many cores to use, stages that run in threads, and interrupts."""

import os
import queue
import signal
import threading
import time
from collections import deque
from collections.abc import Callable, Generator, Iterable, Iterator
from contextlib import contextmanager, suppress
from types import FrameType
from typing import Any, Self

THREADS = "MOTIONVEIL_THREADS"  # environment variable that limits the number of threads of each process
_TASKS = "/proc/self/task"  # not a `Path`: the command line imports this module before it handles signals


_POLL = 0.1  # seconds between checks of the stop flag
_JOIN_TIMEOUT = 2.0  # seconds to wait for all threads at the end

_DEBOUNCE = 5.0  # seconds to ignore repeated interrupts, so that clean-up can finish


def thread_limit() -> int | None:
    """The limit set by MOTIONVEIL_THREADS; None if it is unset or not a number."""
    limit = os.environ.get(THREADS, "")
    return max(1, int(limit)) if limit.isdecimal() else None


def cores() -> int:
    """The number of cores that this process may use, at least 1 and at most `thread_limit`."""
    allowed = os.process_cpu_count() or 1
    return min(allowed, thread_limit() or allowed)


def share_of_cores(processes: int) -> int:
    """Cores per process when several run concurrently; at least 1."""
    return max(1, cores() // processes)


@contextmanager
def ordinary_scheduling() -> Iterator[None]:
    """Undo real-time scheduling that starts within the block.

    Where permitted (as root in a container), SVT-AV1 gives real-time priority to the opening thread, its own threads
    and thereby all threads started later, which starves the rest of the machine. On Linux, threads of this process that
    acquired it within the block return to the policy of the opening thread.
    """
    if not os.access(_TASKS, os.R_OK) or not hasattr(os, "sched_setscheduler"):
        yield
        return
    before = _real_time()
    policy, parameter = os.sched_getscheduler(0), os.sched_getparam(0)
    try:
        yield
    finally:
        for thread in _real_time() - before:
            with suppress(OSError):  # the thread has ended
                os.sched_setscheduler(thread, policy, parameter)


def _real_time() -> set[int]:
    """Thread ids of this process with real-time priority."""
    found = set()
    for task in list(os.scandir(_TASKS)):
        with suppress(OSError):
            if os.sched_getscheduler(int(task.name)) in (os.SCHED_FIFO, os.SCHED_RR):
                found.add(int(task.name))
    return found


def fork[Item](items: Iterable[Item], count: int = 2) -> tuple[Iterator[Item], ...]:
    """Return several independent iterators over one stream, which buffer only the items between them.

    Each item is freed immediately, whereas `itertools.tee` frees them in blocks of 57.
    """
    source = iter(items)
    buffers: list[deque[Item]] = [deque() for _ in range(count)]

    def branch(buffer: deque[Item]) -> Iterator[Item]:
        while True:
            if not buffer:
                try:
                    item = next(source)
                except StopIteration:
                    return
                for each in buffers:
                    each.append(item)
                del item  # otherwise the item would be kept alive while waiting for the next one
            yield buffer.popleft()

    return tuple(branch(buffer) for buffer in buffers)


class Stages:
    """Runs each step of a job in its own thread; a context manager that stops them all.

    Call it with a stream to get the same items, which a thread produces up to `depth` ahead. Decoding, networks and
    encoding release the GIL, so that stages run concurrently. Errors are raised in the consumer, in order.

    Example:
        ```
        with Stages() as stage:
            for clip in stage(with_motion(stage(source), estimator)):
                ...
        ```
    """

    def __init__(self, depth: int = 6) -> None:
        self._depth = depth
        self._stopped = threading.Event()
        self._threads: list[threading.Thread] = []
        self._stop_callbacks: list[Callable[[], None]] = []

    def on_stop(self, wake: Callable[[], None]) -> None:
        """Register a function to call before joining threads, to wake one that is blocked on its source."""
        self._stop_callbacks.append(wake)

    @property
    def stuck(self) -> bool:
        """Whether a thread did not stop in time, because it is blocked on a source that delivers nothing."""
        return any(thread.is_alive() for thread in self._threads)

    def __call__[Item](self, items: Iterable[Item], /) -> Iterator[Item]:
        buffered: queue.Queue[Any] = queue.Queue(maxsize=self._depth)
        thread = threading.Thread(target=self._produce, args=(items, buffered), name="motionveil-stage", daemon=True)
        self._threads.append(thread)
        thread.start()
        return self._consume(buffered)

    def _produce[Item](self, items: Iterable[Item], buffered: queue.Queue[Any]) -> None:
        end = _End()
        try:
            for item in items:
                if not self._put(buffered, item):
                    break
            # A generator must be closed by the thread that runs it.
            if isinstance(items, Generator):
                items.close()
        except BaseException as error:
            end.error = error
        self._put(buffered, end)

    def _put(self, buffered: queue.Queue[Any], item: object) -> bool:
        while not self._stopped.is_set():
            try:
                buffered.put(item, timeout=_POLL)
                return True
            except queue.Full:
                continue
        return False

    def _consume(self, buffered: queue.Queue[Any]) -> Iterator[Any]:
        while not self._stopped.is_set():
            try:
                item = buffered.get(timeout=_POLL)
            except queue.Empty:
                continue
            if isinstance(item, _End):
                if item.error is not None:
                    try:
                        raise item.error
                    finally:
                        # The error's traceback holds this frame: a reference back would keep all frames alive.
                        item.error = None
                        del item
                return
            yield item
            del item  # otherwise the last clip would be kept alive while waiting for the next one

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *error: object) -> None:
        self._stopped.set()
        for wake in self._stop_callbacks:
            wake()
        for thread in self._threads:
            thread.join(_JOIN_TIMEOUT / len(self._threads))


class _End:
    """Marks the end of a queue, with the error that ended the stream, if any."""

    error: BaseException | None = None


class Interrupts:
    """A signal handler that raises KeyboardInterrupt, but not within a `deferred` block."""

    def __init__(self) -> None:
        self.received = False  # whether an interrupt has arrived
        self._last = float("-inf")
        self._depth = 0
        self._pending = False

    def __call__(self, number: int, frame: FrameType | None) -> None:
        if self._depth:
            self._pending = True
            return
        if time.monotonic() < self._last + _DEBOUNCE:
            return
        self.received, self._last = True, time.monotonic()
        raise KeyboardInterrupt

    @contextmanager
    def deferred(self) -> Iterator[None]:
        """Defer interrupts to the end of the block. If the block raises another error, that one is raised instead."""
        self._depth += 1
        try:
            yield
        finally:
            self._depth -= 1
        if self._pending and not self._depth:
            self._pending = False
            self(signal.SIGINT, None)

    def reset(self) -> None:
        self.received, self._last, self._pending = False, float("-inf"), False


interrupts = Interrupts()  # has no effect until installed as a signal handler


@contextmanager
def restored_signal_handlers() -> Iterator[dict[int, Any]]:
    """Restore the handlers of SIGINT, SIGTERM and SIGHUP after the block. Yields them: signal → handler.

    Empty outside the main thread, where handlers cannot be changed.
    """
    is_main = threading.current_thread() is threading.main_thread()
    names = ("SIGINT", "SIGTERM", "SIGHUP") if is_main else ()  # Windows has no SIGHUP
    numbers = [getattr(signal, name) for name in names if hasattr(signal, name)]
    before = {number: signal.getsignal(number) for number in numbers}
    try:
        yield before
    finally:
        for number, handler in before.items():
            if handler is not None:
                signal.signal(number, handler)
