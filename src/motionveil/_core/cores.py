"""Thread counts and scheduling."""

import os
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

THREADS = "MOTIONVEIL_THREADS"  # environment variable that limits the number of threads of each process


def thread_limit() -> int | None:
    """The limit set by MOTIONVEIL_THREADS; None if it is unset or not a number."""
    limit = os.environ.get(THREADS, "")
    return max(1, int(limit)) if limit.isdecimal() else None


def cores() -> int:
    """The number of cores that this process may use, at least 1 and at most `thread_limit`."""
    allowed = len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count() or 1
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
    if not Path("/proc/self/task").is_dir() or not hasattr(os, "sched_setscheduler"):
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
    for task in Path("/proc/self/task").iterdir():
        with suppress(OSError):
            if os.sched_getscheduler(int(task.name)) in (os.SCHED_FIFO, os.SCHED_RR):
                found.add(int(task.name))
    return found
