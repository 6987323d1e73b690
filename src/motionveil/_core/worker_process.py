"""Worker processes, which run a function for their parent process.

``python -m motionveil._core.worker_process`` reads pickled arguments from standard input, and writes pickled results
to standard output. It exits when standard input is closed, so that no worker outlives its parent process.
"""

import os
import pickle
import queue
import signal
import subprocess
import sys
import threading
import time
import traceback
import warnings
from collections.abc import Callable
from contextlib import suppress
from typing import Any

from .atomic_files import remove_all_hidden
from .concurrency import THREADS, interrupts
from .errors import MotionveilError

_PATIENCE = 10.0  # grace period before a process is killed, in seconds


class WorkerDiedError(MotionveilError):
    """A worker process ended before its function returned."""

    def __init__(self) -> None:
        super().__init__("the process was killed, perhaps for lack of memory")


class WorkerProcess[Value]:
    """A reusable subprocess that runs one function.

    Args:
        function: A function that can be pickled. It reports progress by calling its keyword argument `on_progress`.
        threads: Limits the number of threads of numerical libraries.
    """

    command = (sys.executable, "-m", "motionveil._core.worker_process")

    def __init__(self, function: Callable[..., Value], *, threads: int | None = None) -> None:
        names = (THREADS, "OMP_NUM_THREADS", "OPENBLAS_NUM_THREADS", "MKL_NUM_THREADS")
        limits = {} if threads is None else dict.fromkeys(names, str(threads))
        process = subprocess.Popen(
            self.command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, env={**os.environ, **limits}
        )
        assert process.stdin is not None
        assert process.stdout is not None
        self._process, self._input, self._output = process, process.stdin, process.stdout
        self._send(function)

    def call(self, *arguments: Any, on_progress: Callable[..., object]) -> Value:
        """Call the function in the process, and return its result.

        Raises WorkerDiedError if the process was interrupted or killed, and MotionveilError if the function failed.
        """
        self._send(arguments)
        while True:
            try:
                kind, value = pickle.load(self._output)
            except (EOFError, OSError, pickle.UnpicklingError) as error:
                raise WorkerDiedError from error
            if kind == "error":
                raise value
            if kind == "result":
                return value
            on_progress(*value)

    def _send(self, message: object) -> None:
        with suppress(OSError):  # if the process has died, `call` reports it
            pickle.dump(message, self._input)
            self._input.flush()

    def interrupt(self) -> None:
        """Interrupt the function, which deletes its partial outputs. Can be called from any thread."""
        self._process.terminate()

    def close(self) -> None:
        """End the process, and wait for it."""
        with suppress(OSError):
            self._input.close()
        try:
            self._process.wait(_PATIENCE)
        except subprocess.TimeoutExpired:
            self._process.kill()
            self._process.wait()
        self._output.close()


def _receive_calls(calls: queue.Queue[tuple[Any, ...]]) -> None:
    """Receive arguments until standard input is closed. Then interrupt the function, and exit."""
    with suppress(EOFError, OSError, pickle.UnpicklingError):
        while True:
            calls.put(pickle.load(sys.stdin.buffer))
    os.kill(os.getpid(), signal.SIGTERM)
    time.sleep(_PATIENCE / 2)
    _exit()


def _exit() -> None:
    """Exit at once: a regular exit would free memory that threads of libraries still use."""
    remove_all_hidden()
    os._exit(130)


def _main() -> None:
    """Call a function until standard input is closed."""
    output = os.fdopen(os.dup(1), "wb")
    os.dup2(2, 1)  # send library output to stderr

    def send(kind: str, value: object) -> None:
        pickle.dump((kind, value), output)
        output.flush()

    for name in ("SIGINT", "SIGHUP"):  # the parent process handles these
        if hasattr(signal, name):
            signal.signal(getattr(signal, name), signal.SIG_IGN)
    signal.signal(signal.SIGTERM, interrupts)
    warnings.simplefilter("ignore")  # the parent re-issues warnings from the results
    calls: queue.Queue[tuple[Any, ...]] = queue.Queue()
    try:
        function = pickle.load(sys.stdin.buffer)
        threading.Thread(target=_receive_calls, args=(calls,), daemon=True).start()
        while True:
            arguments = calls.get()
            try:
                send("result", function(*arguments, on_progress=lambda *progress: send("progress", progress)))
            except Exception as error:
                if interrupts.received:  # libraries may raise other errors instead
                    break
                if isinstance(error, MemoryError):
                    error = MotionveilError("there is not enough memory; close other programs and try again")
                elif not isinstance(error, MotionveilError):  # it may not be picklable
                    traceback.print_exception(error)
                    error = MotionveilError(f"internal error ({type(error).__name__}: {error}); please report it")
                send("error", error)
    except KeyboardInterrupt, EOFError, BrokenPipeError:
        pass
    _exit()


if __name__ == "__main__":
    _main()
