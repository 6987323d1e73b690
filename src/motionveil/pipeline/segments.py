"""Renders a long video in segments, side by side. Workers encode them, and the driver only joins their packets.

Cloth, noise and the clean plate begin anew in each segment. So a worker also renders the first second of the next one,
and dissolves into that. With the same seed, the next worker carries on from the very same picture.
"""

from bisect import bisect_left
from collections.abc import Iterable, Iterator, Sequence
from contextlib import ExitStack, closing
from dataclasses import dataclass, replace
from fractions import Fraction
from itertools import pairwise
from math import inf
from pathlib import Path
from typing import NamedTuple

import cv2
import numpy as np

from .. import imaging
from .._core.errors import InputError, SourceWarning
from .._core.types import Clip, Filler, Picture, VideoInfo
from .._core.workers import Pool, Workers
from ..rendering.background import AHEAD
from ..rendering.compositor import Explained
from ..rendering.objects import FLASH
from ..rendering.selection import Where
from ..scene.storage import Scene
from ..settings import Settings
from ..video import Encoding, Segment, VideoWriter, encode_segment
from .methods import Wanted, build_obfuscator
from .runner import Run, Window
from .stretches import INDIVISIBLE

_SECONDS, _DISSOLVE = 60.0, 1.0  # of a segment, roughly, and from one to the next
_EARLY = 1e-4  # seconds by which a seam precedes its frames, so that rounding cannot put them on either side


class Seam(NamedTuple):
    """The times in seconds between which one segment dissolves into the next."""

    start: float
    end: float


def seams_of(scene: Scene, where: Where, window: Window, info: VideoInfo) -> list[Seam]:
    """Where to divide a video. Nowhere if it is short, or if `where` must be checked against all of it."""
    is_timed = any(each.times != (None, None) for each in (*where.areas, *where.except_areas))
    times = [time for time in scene.keyframe_times() if (window.start or 0) <= time < (window.end or inf)]
    if is_timed or where.masks or where.keep_masks or where.keep or not times:
        return []
    if times[-1] >= (info.duration or inf):  # its header is wrong, so that seeking is unreliable
        return []
    seams, last = [], 0
    for time in np.linspace(times[0], times[-1], round((times[-1] - times[0]) / _SECONDS) + 1)[1:-1]:
        start = bisect_left(times, time)
        if last < start < (end := bisect_left(times, times[start] + _DISSOLVE)) < len(times) - 1:
            seams.append(Seam(times[start] - _EARLY, times[end] - _EARLY))
            last = end
    return seams


@dataclass(frozen=True)
class Segments:
    """What a worker needs to render any segment. filler: has a seed. info: of the whole window."""

    source: str | Path | int
    wanted: Wanted
    filler: Filler
    settings: Settings
    window: Window
    info: VideoInfo
    target: Path
    encoding: Encoding

    def write(self, scene: Scene, seams: Sequence[Seam], workers: Workers, run: Run, writer: VideoWriter) -> None:
        """Render all segments, and append them to a file."""
        start, end = (self.window.start or 0.0) - FLASH, (self.window.end or inf) + FLASH
        tasks = (
            (before, after, scene.excerpt(before.start if before else start, after.end + AHEAD if after else end))
            for before, after in pairwise([None, *seams, None])
        )
        with closing(Pool(self, workers)) as pool:
            for segment, notices in pool.map(tasks):
                writer.append(segment)
                run.notices.add(*(text for text in notices if text not in run.notices), kind=SourceWarning)
                run.advance(len(segment.packets))
        run.source_file.check()

    def __call__(self, task: tuple[Seam | None, Seam | None, bytes], on_progress: object) -> tuple[Segment, list[str]]:
        """The segment between the ends of two seams, and the notices of its reader. Nothing touches the disk."""
        before, after, excerpt = task
        with Scene.of_excerpt(excerpt) as scene, ExitStack() as stack:
            start, end = before.start if before else self.window.start, after.end if after else self.window.end
            clips, notices = self._rendered(scene, start, end, stack)
            following = self._rendered(scene, *after, stack)[0] if after else ()
            frames = _dissolved(clips, following, after or Seam(inf, inf))
            own = ((frame, time) for frame, time in frames if before is None or time >= before.end)
            return encode_segment(own, self.target, self.info, self.encoding), notices

    def _rendered(
        self, scene: Scene, start: float | None, end: float | None, stack: ExitStack
    ) -> tuple[Iterator[Explained], list[str]]:
        """The clips between two times, and the notices that accumulate while they are read."""
        onwards = replace(self.window, start=start)
        run = stack.enter_context(Run(self.source, replace(onwards, end=end), planar=True))

        def reread() -> Iterator[Clip]:
            return iter(stack.enter_context(onwards.open(self.source, planar=True)))

        method = build_obfuscator(self.wanted, self.filler, self.settings, scene=scene, info=run.info, reread=reread)
        return method.explain(run.reader), run.reader.notices


def _dissolved(
    clips: Iterable[Explained], following: Iterable[Explained], seam: Seam
) -> Iterator[tuple[Picture, Fraction]]:
    """Yield obfuscated frames and their times. Within the seam, their filling turns into that of `following`."""
    others = (pair for clip in following for pair in zip(clip.filling, clip.original.pts, strict=True))
    for original, filling, obfuscated in clips:
        for index, (frame, opacity, _, _) in enumerate(original.per_frame()):
            if (time := original.pts[index]) < seam.start:
                yield obfuscated.frames[index], time
                continue
            other, its_time = next(others, (None, None))
            if its_time != time:
                raise InputError(INDIVISIBLE)
            share = (time - seam.start) / (seam.end - seam.start)
            mixed = cv2.addWeighted(np.asarray(filling[index]), 1 - share, np.asarray(other), share, 0)
            yield imaging.blend(frame, mixed, opacity), time
    if next(others, None) is not None:
        raise InputError(INDIVISIBLE)
