"""Complete methods: the interface, and `Selective`, which replaces regions."""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field, replace
from typing import Protocol, TypeVar

from .. import ops
from .._core.concurrency import fork
from .._core.types import Clip, DeviceFrames, Float32Array, Region
from ..fillers import Filler
from ..flow import FlowEstimator, with_motion
from ..rendering.selection import Selection
from ..selective.saliency import TemplateSaliency
from ..selective.template_transfer import Choice

Item = TypeVar("Item")


class Obfuscator(Protocol):
    """An obfuscation method. It holds only settings and weights, so one object can process several videos at once.

    An optional `as_record` method returns JSON-serialisable settings for the run manifest.
    """

    def stream(self, clips: Iterable[Clip]) -> Iterator[Clip]:
        """Yield one obfuscated clip per input clip; frame counts, sizes and timestamps are preserved."""
        ...


class Stage(Protocol):
    """Yields the same items, possibly from another thread, see `concurrency.Stages`."""

    def __call__(self, items: Iterable[Item], /) -> Iterator[Item]: ...


@dataclass(frozen=True)
class Explained:
    """An obfuscated clip with the intermediate results.

    Attributes:
        original: The input, with `flow_to_previous` and `opacity` if the method computes them.
        filling: (T, H, W, 3) uint8, the output of the filler.
    """

    original: Clip
    filling: DeviceFrames = field(repr=False)
    obfuscated: Clip

    @property
    def opacity(self) -> Float32Array:
        """(T, H, W) float32 in [0, 1], how much of each pixel was replaced."""
        assert self.original.opacity is not None
        return self.original.opacity


class Selective:
    """Replaces a region with the output of a filler (Eq. 5 of Ilic et al., CVPR 2024).

    Args:
        region: Where to replace pixels.
        filler: What to replace them with.
        flow: Optical flow estimator; None if the region is a `Selection` whose scene has all the motion that is needed.
        choice: The templates of the published method, for previews and manifests.

    Example:
        ```
        method = Selective(WholeFrame(), MotionNoise(), DISFlow())
        for clip in method.stream(source):
            writer.write(clip)
        ```
    """

    def __init__(
        self, region: Region, filler: Filler, flow: FlowEstimator | None, *, choice: Choice | None = None
    ) -> None:
        self.region = region
        self.filler = filler
        self.flow = flow
        self.choice = choice or Choice(tuple(region.templates) if isinstance(region, TemplateSaliency) else ())

    def __repr__(self) -> str:
        return f"Selective({self.region!r}, {self.filler!r}, {self.flow!r})"

    @property
    def draws_figures(self) -> bool:
        """Whether whole frames are replaced, and the selection is the figure in them."""
        return isinstance(self.region, Selection) and self.region.on_ground

    def stream(self, clips: Iterable[Clip]) -> Iterator[Clip]:
        """The obfuscated clips."""
        return (explained.obfuscated for explained in self.explain(clips))

    def explain(self, clips: Iterable[Clip], *, stage: Stage = iter) -> Iterator[Explained]:
        """Like `stream`, with originals, opacity and filling. Clips that already have flow keep it.

        stage: wraps the stream between two steps; with `concurrency.Stages`, the steps run concurrently.
        """
        moving = stage(clips) if self.flow is None else stage(with_motion(stage(clips), self.flow))
        covered, for_filler = fork(stage(self._with_opacity(moving)))
        for clip, filling in zip(covered, self.filler.stream(for_filler), strict=True):
            assert clip.opacity is not None
            frames = [
                ops.blend(image, fill, alpha)
                for image, fill, alpha in zip(clip.frames, filling, clip.opacity, strict=True)
            ]
            result = Clip(ops.stack(frames), clip.start, clip.pts, clip.flow_to_previous)
            yield Explained(clip, filling, result)

    def _with_opacity(self, clips: Iterable[Clip]) -> Iterator[Clip]:
        if isinstance(self.region, Selection):
            return self.region.covered(clips)
        own, for_region = fork(clips)
        return (replace(clip, opacity=each) for clip, each in zip(own, self.region.stream(for_region), strict=True))
