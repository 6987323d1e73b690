"""Analyses stretches of one video side by side, into one scene. Tracking runs over all of them, so numbers carry on."""

from __future__ import annotations

from collections import deque
from collections.abc import Iterator
from contextlib import closing
from dataclasses import dataclass, replace
from functools import cached_property
from itertools import count, islice, takewhile
from math import inf
from pathlib import Path

from .._core.errors import InputError, NoFramesError
from .._core.types import Clip, VideoInfo
from .._core.worker_process import WorkerDiedError
from .._core.workers import Pool, Workers
from ..analysis.analyser import Analyser
from ..analysis.tracking import Tracker, untracked
from ..analysis.tuning import Tuning
from ..scene.scene import Keyframe
from ..scene.storage import Scene, decoded, encoded
from ..settings import Settings
from .methods import Wanted
from .networks import Networks
from .runner import Run, Window

__all__ = ["Workers", "record_stretches"]
_SECONDS = (2.0, 20.0)  # the shortest and the longest stretch
_ATTEMPTS = 4  # for a stretch whose worker dies


@dataclass(frozen=True)
class _Stretches:
    """What a worker does. Keyframes are sent to the driver, and never touch the worker's disk."""

    source: str | Path | int
    wanted: Wanted
    settings: Settings
    window: Window

    @cached_property
    def _analyser(self) -> Analyser:
        return Networks().analyser(self.wanted.labels, self.wanted.things, self.settings)

    def __call__(self, span: tuple[float, float], on_progress: object) -> list[bytes]:
        """The keyframes from the first frame at or after one time to the first at or after another."""
        try:
            with Run(self.source, replace(self.window, start=span[0] or None), planar=True) as run:
                analyser = replace(self._analyser, wraps=run.info.is_spherical)
                return [encoded(each) for each in analyser.keyframes(_until(iter(run.reader), span[1]))]
        except NoFramesError:
            return []


def _until(clips: Iterator[Clip], time: float) -> Iterator[Clip]:
    for clip in clips:
        before = sum(float(each) < time for each in clip.pts)
        yield Clip(clip.frames[: before + 1], clip.start, clip.pts[: before + 1])
        if before < len(clip):
            return


def record_stretches(
    source: str | Path | int,
    wanted: Wanted,
    settings: Settings,
    window: Window,
    info: VideoInfo,
    scene: Scene,
    workers: Workers,
) -> Iterator[int]:
    """Like `Analyser.record`, for a source whose duration is known."""
    tracker, last = Tracker(Tuning(hold=settings.hold)), None
    for keyframe in scene.keyframes():
        last = tracker(keyframe)
    with closing(Pool(_Stretches(source, wanted, settings, window), workers)) as pool:
        # Times lie between frames, so that rounding cannot put a frame on either side.
        start, end = (window.start or 0.0) if last is None else last.time - 1e-4, float(info.duration or 0)
        length = min(max((end - start) / (4 * pool.count), _SECONDS[0]), _SECONDS[1]) + 1.234e-4
        starts = takewhile(lambda time: time < end, (start + index * length for index in count()))
        spans = ((time, time + length if time + length < end else inf) for time in starts)
        pending = deque((span, pool.submit(span)) for span in islice(spans, 2 * pool.count))
        while pending:
            span, future = pending.popleft()
            for _ in range(_ATTEMPTS - 1):
                future = pool.submit(span) if isinstance(future.exception(), WorkerDiedError) else future
            pending += ((span, pool.submit(span)) for span in islice(spans, 1))
            if keyframes := [*_continued(last, future.result(), tracker)]:
                scene.add(keyframes)
                last = keyframes[-1]
                yield last.index + 1
    if last is None:
        raise InputError(f"{source} has no frames in this part; choose an earlier start")


def _continued(last: Keyframe | None, stretch: list[bytes], tracker: Tracker) -> Iterator[Keyframe]:
    """Number and track the keyframes of a stretch, which begins with the last one of the previous stretch."""
    keyframes, index = (decoded(0, data) for data in stretch), -1 if last is None else last.index
    if last is not None and abs(next(keyframes, last).time - last.time) > 1e-4:
        raise InputError("the times of this video do not allow to divide it; omit `jobs` and `cluster`")
    for keyframe in keyframes:
        index += len(keyframe.times)
        yield tracker(untracked(replace(keyframe, index=index)))
