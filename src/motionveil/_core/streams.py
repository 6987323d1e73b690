"""Streams of clips: shared between several consumers, and passed between threads."""

import queue
import threading
from collections import deque
from collections.abc import Callable, Generator, Iterable, Iterator
from typing import Any, Self, TypeVar

Item = TypeVar("Item")

_POLL = 0.1  # seconds between checks of the stop flag
_JOIN_TIMEOUT = 2.0  # seconds to wait for all threads at the end


def fork(items: Iterable[Item], count: int = 2) -> tuple[Iterator[Item], ...]:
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

    def __call__(self, items: Iterable[Item], /) -> Iterator[Item]:
        buffered: queue.Queue[Any] = queue.Queue(maxsize=self._depth)
        thread = threading.Thread(target=self._produce, args=(items, buffered), name="motionveil-stage", daemon=True)
        self._threads.append(thread)
        thread.start()
        return self._consume(buffered)

    def _produce(self, items: Iterable[Item], buffered: queue.Queue[Any]) -> None:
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
