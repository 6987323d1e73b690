"""Signal handling: at any time, a signal leads to one message and exit code 130."""

import os
import signal
import sys
import threading
from _thread import interrupt_main
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from types import FrameType

from .._core.concurrency import interrupts, restored_signal_handlers

INTERRUPTED = 130
INTERRUPT_MESSAGE = "motionveil: interrupted; no partial output was kept"


def report_interrupt() -> int:
    """Print the message for interrupts, whatever the state of the process. Returns the exit code."""
    with suppress(OSError):
        os.write(2, f"{INTERRUPT_MESSAGE}\n".encode())
    return INTERRUPTED


def _exit_at_once(number: int, frame: FrameType | None) -> None:
    """Exit without any clean-up: no work has begun, and libraries may be half imported."""
    os._exit(report_interrupt())


def _interrupt_again(error: sys.UnraisableHookArgs) -> None:
    """Repeat an interrupt that was raised in a finaliser, where Python ignores exceptions."""
    numbers = [number for number in signal.valid_signals() if signal.getsignal(number) is interrupts]
    if error.exc_type is KeyboardInterrupt and numbers:
        interrupts.reset()
        threading.Timer(0.05, interrupt_main, numbers[:1]).start()
    else:
        sys.__unraisablehook__(error)


@contextmanager
def handle_signals() -> Iterator[None]:
    """Handle signals within the block. Signals that are ignored (nohup) stay ignored."""
    with restored_signal_handlers() as handlers:
        for number, handler in handlers.items():
            if handler not in (signal.SIG_IGN, None):
                signal.signal(number, _exit_at_once)
        hook, sys.unraisablehook = sys.unraisablehook, _interrupt_again
        try:
            yield
        finally:
            sys.unraisablehook = hook


def raise_interrupts() -> None:
    """From now on, raise KeyboardInterrupt for signals, so that work in progress is cleaned up."""
    interrupts.reset()
    for number in signal.valid_signals():
        if signal.getsignal(number) is _exit_at_once:
            signal.signal(number, interrupts)


def exit_if_interrupted(code: int) -> None:
    """End the process here if it was interrupted, or if a thread is still blocked on its source.

    A regular exit would free resources that such threads, and those of the inference library, still use. The process
    would crash.
    """
    waiting = any(thread.name == "motionveil-stage" and thread.is_alive() for thread in threading.enumerate())
    if not (interrupts.received or waiting):
        return
    from .._core.atomic_files import remove_all_hidden

    remove_all_hidden()
    for stream in (sys.stdout, sys.stderr):
        with suppress(OSError, ValueError):
            stream.flush()
    os._exit(code)
