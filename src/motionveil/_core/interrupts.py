"""Defers interrupts during critical sections."""

import signal
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from types import FrameType
from typing import Any

_DEBOUNCE = 5.0  # seconds to ignore repeated interrupts, so that clean-up can finish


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
