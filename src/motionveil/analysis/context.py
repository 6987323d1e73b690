"""A window that slides over keyframes, so that memory does not grow with the length of a video."""

from collections import deque
from collections.abc import Iterable, Iterator
from typing import NamedTuple, Protocol, Self, TypeVar

from .._core.types import Float32Array
from ..scene.motion import displacements
from ..scene.scene import Keyframe


class _HasTime(Protocol):
    @property
    def time(self) -> float: ...


Timed = TypeVar("Timed", bound=_HasTime)


class Step(NamedTuple):
    """A keyframe with the flow from the one before it, and the flow back; with neither if a shot begins."""

    time: float
    keyframe: Keyframe
    flows: tuple[Float32Array, ...]

    @classmethod
    def of(cls, keyframe: Keyframe) -> Self:
        if keyframe.flows is None:
            return cls(keyframe.time, keyframe, ())
        to_first, to_last = displacements(keyframe.flows)
        return cls(keyframe.time, keyframe, (to_last[0], to_first[-1]))


def with_context(keyframes: Iterable[Timed], seconds: float) -> Iterator[tuple[Timed, list[Timed]]]:
    """Yield each keyframe with all that are within this time of it, up to 50 on each side."""
    window, done = deque[Timed](), 0

    def around(keyframe: Timed) -> tuple[Timed, list[Timed]]:
        return keyframe, [each for each in window if abs(each.time - keyframe.time) <= seconds]

    for keyframe in keyframes:
        window.append(keyframe)
        while keyframe.time - window[done].time > seconds or len(window) - done > 50:
            yield around(window[done])
            done += 1
            while done and not (0 <= window[done].time - window[0].time <= seconds and done <= 50):
                window.popleft()
                done -= 1
    yield from map(around, [*window][done:])
