"""Reads the keyframes of a video again, forwards or backwards."""

from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

import cv2
import numpy as np

from .._core.errors import NoFramesError
from .._core.spill import spill
from .._core.types import Clip
from ..analysis.analyser import Analyser
from ..analysis.keyframes import Frame
from .runner import Window

_HELD = 64  # frames that are reversed at a time
_JPEG = cv2.IMWRITE_JPEG_QUALITY, 95, cv2.IMWRITE_JPEG_SAMPLING_FACTOR, cv2.IMWRITE_JPEG_SAMPLING_FACTOR_444
_EARLY = 1e-4  # seconds by which a seek precedes its frame, so that rounding cannot skip it


def frames_at(
    times: Sequence[float], source: str | Path | int, window: Window, analyser: Analyser
) -> Iterator[Frame | None]:
    """Yield the frames at times in ascending or descending order; see `Analyser.stills`. Raises InputError.

    Going backwards needs seeks, or else a temporary file (OutputError). A frame is None if it has another time after
    a seek, as in some damaged files.
    """
    if times[0] <= times[-1]:
        yield from _in_order(times, source, window, analyser)
        return
    with window.open(source) as reader:
        can_seek = reader.can_seek
    if not can_seek and len(times) > _HELD:
        yield from _reversed_on_disk(_in_order(times[::-1], source, window, analyser))
        return
    for first in range(0, len(times), _HELD):
        part = times[first : first + _HELD][::-1]
        start = window.start if first + _HELD >= len(times) else max(part[0] - _EARLY, 0)
        yield from reversed([*_in_order(part, source, replace(window, start=start), analyser)])


def _reversed_on_disk(frames: Iterable[Frame | None]) -> Iterator[Frame | None]:
    """To read an AVI from its start for every few frames would take longer than its analysis."""
    emptied, nothing = list[Frame | None](), np.empty(0, np.uint8)
    with spill() as stack:
        for frame in frames:
            for pixels in (cv2.cvtColor(frame.picture, cv2.COLOR_YCrCb2RGB), frame.image) if frame else ():
                stack.push(cv2.imencode(".jpg", np.asarray(pixels), _JPEG)[1].tobytes())
            emptied.append(frame and replace(frame, image=nothing, picture=nothing))
        for frame in reversed(emptied):
            if frame is not None:
                image, picture = (
                    cv2.imdecode(np.frombuffer(stack.pop(), np.uint8), cv2.IMREAD_COLOR) for _ in range(2)
                )
                frame = replace(frame, image=image, picture=cv2.cvtColor(picture, cv2.COLOR_RGB2YCrCb))
            yield frame


def _in_order(
    times: Sequence[float], source: str | Path | int, window: Window, analyser: Analyser
) -> Iterator[Frame | None]:
    done = 0
    with suppress(NoFramesError), window.open(source, planar=True, clip_length=1) as reader:
        for frame in analyser.stills(_until(times[-1], reader), {*times}):
            while done < len(times) and times[done] <= frame.time:
                yield frame if times[done] == frame.time else None
                done += 1
    yield from [None] * (len(times) - done)


def _until(time: float, clips: Iterable[Clip]) -> Iterator[Clip]:
    """Stop at the frame of this time. At the end of a damaged file, the reader would repeat its warnings."""
    for clip in clips:
        yield clip
        if float(clip.pts[-1]) >= time:
            return
