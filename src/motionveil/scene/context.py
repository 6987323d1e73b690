"""A window that slides over keyframes, so that memory does not grow with the length of a video."""

from collections import deque
from collections.abc import Iterable, Iterator
from typing import Protocol


class _HasTime(Protocol):
    @property
    def time(self) -> float: ...


def with_context[Timed: _HasTime](
    keyframes: Iterable[Timed], seconds: float, *, waits: bool = True
) -> Iterator[tuple[Timed, list[Timed]]]:
    """Yield each keyframe with all that are within this time of it, up to 50 on each side.

    waits: whether later ones are included. If not, each keyframe is yielded at once.
    """
    window, done = deque[Timed](), 0

    def around(keyframe: Timed) -> tuple[Timed, list[Timed]]:
        return keyframe, [each for each in window if abs(each.time - keyframe.time) <= seconds]

    for keyframe in keyframes:
        window.append(keyframe)
        while done < len(window) and (
            not waits or keyframe.time - window[done].time > seconds or len(window) - done > 50
        ):
            yield around(window[done])
            done += 1
            following = window[min(done, len(window) - 1)].time
            while done and not (0 <= following - window[0].time <= seconds and done <= 50):
                window.popleft()
                done -= 1
    yield from map(around, [*window][done:])
