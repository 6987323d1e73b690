"""Complete methods: their interface, and the one that replaces a region by the output of a filler."""

from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, replace
from typing import Any, NamedTuple, Protocol

from .. import imaging
from .._core.concurrency import fork
from .._core.types import Clip, Filler, Frames, Region
from ..flow import FlowEstimator, with_motion
from .selection import Selection


class Obfuscator(Protocol):
    """A method. It holds only settings and weights, so that one object can process several videos at once."""

    def stream(self, clips: Iterable[Clip]) -> Iterator[Clip]:
        """Yield an obfuscated clip for each one, with the same number of frames, size and times."""


class Explained(NamedTuple):
    """An obfuscated clip, and how it was made. original: has flow and opacity, if the method computes them."""

    original: Clip
    filling: Frames
    obfuscated: Clip


@dataclass(frozen=True)
class Compositor:
    """Blends a filler into a region. flow: None if the region is a `Selection` whose scene has all motion needed."""

    region: Region
    filler: Filler
    flow: FlowEstimator | None

    def stream(self, clips: Iterable[Clip]) -> Iterator[Clip]:
        """The obfuscated clips."""
        return (explained.obfuscated for explained in self.explain(clips))

    def explain(self, clips: Iterable[Clip], stage: Callable[[Any], Iterator[Clip]] = iter) -> Iterator[Explained]:
        """Like `stream`, with intermediate results. stage: wraps the stream between two steps, see `Stages`."""
        moving = stage(clips) if self.flow is None else stage(with_motion(stage(clips), self.flow))
        covered, for_filler = fork(stage(self._with_opacity(moving)))
        for clip, filling in zip(covered, self.filler.stream(for_filler), strict=True):
            assert clip.opacity is not None
            frames = [imaging.blend(*each) for each in zip(clip.frames, filling, clip.opacity, strict=True)]
            yield Explained(clip, filling, Clip(imaging.stack(frames), clip.start, clip.pts, clip.flow_to_previous))

    def _with_opacity(self, clips: Iterable[Clip]) -> Iterator[Clip]:
        if isinstance(self.region, Selection):
            return self.region.covered(clips)
        own, for_region = fork(clips)
        return (replace(clip, opacity=each) for clip, each in zip(own, self.region.stream(for_region), strict=True))
