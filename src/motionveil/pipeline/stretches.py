"""Analyses a video in stretches, in turn or side by side. Tracking runs over all of them, so numbers carry on.

Each stretch is analysed on its own, and they end at fixed times. So the scene is the same for any number of workers.
"""

from collections.abc import Iterable, Iterator
from contextlib import closing
from dataclasses import dataclass, replace
from functools import cached_property
from itertools import chain, count, islice, pairwise, takewhile
from math import floor, inf
from pathlib import Path

from .._core.errors import InputError, NoFramesError
from .._core.types import Clip, Inset, VideoInfo
from .._core.workers import Pool, Workers
from ..analysis.analyser import Analyser
from ..analysis.tracking import Tracker
from ..analysis.tuning import Tuning
from ..scene.scene import Keyframe
from ..scene.storage import Scene, decoded, encoded
from ..settings import Settings
from .methods import Wanted
from .networks import Networks
from .runner import Run, Window

__all__ = ["INDIVISIBLE", "Workers", "record", "record_side_by_side"]
_SECONDS = 20.0  # of a stretch
_EARLY = 1.234e-4  # seconds by which it ends early, so that rounding cannot put a frame on either side
_BATCH = 4  # keyframes that are written at once
INDIVISIBLE = "the times of this video do not allow to divide it; omit `jobs` and `cluster`"


@dataclass(frozen=True)
class _Stretches:
    """What a worker does. Keyframes are sent to the driver, and never touch the worker's disk."""

    source: str | Path | int
    wanted: Wanted
    settings: Settings
    window: Window
    inset: Inset | None

    @cached_property
    def _analyser(self) -> Analyser:
        return Networks().analyser(self.wanted.labels, self.wanted.things, self.settings)

    def __call__(self, span: tuple[float, float], on_progress: object) -> list[list[bytes]]:
        """The keyframes of the stretches that begin between two times."""
        try:
            with Run(self.source, replace(self.window, start=span[0] or None), planar=True) as run:
                analyser = replace(self._analyser.for_video(run.info), inset=self.inset)
                return [[*map(encoded, analyser.keyframes(each))] for each in _divided(run.reader, span[1])]
        except NoFramesError:
            return []


def record(analyser: Analyser, clips: Iterable[Clip], scene: Scene) -> Iterator[int]:
    """Analyse a video into a scene, after the keyframes that it has. Then call `refine`.

    Yields the number of frames that are done.
    """
    done = next((each.index for each in scene.keyframes(backwards=True)), 0)
    analyser = replace(analyser, inset=scene.description.inset)
    remaining = (_part(clip, max(0, done - clip.start)) for clip in clips if clip.start + len(clip) > done)
    return _joined((map(encoded, analyser.keyframes(each)) for each in _divided(remaining)), scene, analyser.tuning)


def record_side_by_side(
    source: str | Path | int,
    wanted: Wanted,
    settings: Settings,
    window: Window,
    info: VideoInfo,
    scene: Scene,
    workers: Workers,
) -> Iterator[int]:
    """Like `record`, for a source whose duration is known."""
    start = next((each.time - 1e-4 for each in scene.keyframes(backwards=True)), window.start or 0.0)
    ends = (_end_of_stretch(start) + index * _SECONDS for index in count())
    spans = pairwise(chain([start], takewhile(lambda time: time < float(info.duration or 0), ends), [inf]))
    with closing(Pool(_Stretches(source, wanted, settings, window, scene.description.inset), workers)) as pool:
        yield from _joined(chain.from_iterable(pool.map(spans)), scene, Tuning(hold=settings.hold))
    if next(scene.keyframes(), None) is None:
        raise InputError(f"{source} has no frames in this part; choose an earlier start")


def _end_of_stretch(time: float) -> float:
    return (floor((time + _EARLY) / _SECONDS) + 1) * _SECONDS - _EARLY


def _part(clip: Clip, start: int, stop: int | None = None) -> Clip:
    return Clip(clip.frames[start:stop], clip.start + start, clip.pts[start:stop])


def _divided(clips: Iterable[Clip], until: float = inf) -> Iterator[Iterator[Clip]]:
    """Yield the stretches that begin before a time. Each begins with the last frame of the one before."""
    source = iter(clips)
    waiting = [*islice(source, 1)]

    def stretch(first: Clip) -> Iterator[Clip]:
        end = _end_of_stretch(float(first.pts[0]))
        for clip in chain([first], source):
            last = next((index for index, time in enumerate(clip.pts) if float(time) >= end), len(clip))
            yield _part(clip, 0, last + 1)
            if last < len(clip):
                waiting.append(_part(clip, last))
                return

    while waiting and float(waiting[0].pts[0]) < until:
        yield stretch(waiting.pop())


def _joined(stretches: Iterable[Iterable[bytes]], scene: Scene, tuning: Tuning) -> Iterator[int]:
    """Number and track the keyframes of stretches, and add them to a scene. Yields the number of frames in it."""
    tracker, last = Tracker(tuning), None
    for keyframe in scene.keyframes():
        last = tracker(keyframe)
    for stretch in stretches:
        keyframes = _continued(last, stretch, tracker)
        while batch := [*islice(keyframes, _BATCH)]:
            scene.add(batch)
            last = batch[-1]
            yield last.index + 1


def _continued(last: Keyframe | None, stretch: Iterable[bytes], tracker: Tracker) -> Iterator[Keyframe]:
    """The keyframes of a stretch after its first, which is the last one of the previous stretch, if there is one."""
    keyframes, index = (decoded(0, data) for data in stretch), -1 if last is None else last.index
    if last is not None and abs(next(keyframes, last).time - last.time) > 1e-4:
        raise InputError(INDIVISIBLE)
    names: dict[int, int] = {}  # the tracks of the stretch, which has seen the pixels, and those that they continue
    for keyframe in keyframes:
        index += len(keyframe.times)
        named = tuple(replace(each, track=names.get(each.track, 0)) for each in keyframe.detections)
        result = tracker(replace(keyframe, index=index, detections=named))
        pairs = zip(keyframe.detections, result.detections, strict=True)
        new = {one.track: two.track for one, two in pairs if one.track}
        names = {key: name for key, name in names.items() if name not in new.values()} | new
        yield result
