"""The region that resembles templates (Eq. 1 and 2 of Ilic et al., CVPR 2024), in every frame or in keyframes."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass
from fractions import Fraction
from itertools import islice
from typing import Any

from .. import ops
from .._core.concurrency import fork
from .._core.errors import OptionError
from .._core.types import Clip, DeviceImage, Float32Array
from ..networks.features import Detailed, FeatureExtractor
from .keyframes import groups_of, propagated
from .templates import Cells, Combine, Template, check_fingerprints, clamped_cosines, combine, matched, to_frame


@dataclass(frozen=True)
class Coverage:
    """Settings that turn what networks see into an opacity mask.

    Attributes:
        combine: For the published method: how the maps of several templates are combined, see `templates.combine`.
        thresholds: The probability from which a pixel is covered, and from which it is part of a silhouette. For the
            published method: the saliency at which opacity starts to rise above 0, and at which it reaches 1.
        margin: Dilation of the mask, as a fraction of the frame's short side.
        hold: Seconds for which somebody's place stays covered before and after their track, even if it changes. The
            published method has no tracks.
        keyframe_every: The largest distance between keyframes, in frames. In between, masks are moved by optical flow.
        keyframe_seconds: The same in seconds; whichever comes first counts.
        recheck: For the published method: insert a keyframe where flow from the last one is invalid in more than this
            fraction of the frame; None disables it.
        match_first: For the published method, see `templates.matched`.

    Raises:
        OptionError: For values out of range.
    """

    combine: Combine = "max"
    thresholds: tuple[float, float] = (0.0, 1.0)
    margin: float = 0.0
    hold: float = 0.0
    keyframe_every: int = 1
    keyframe_seconds: float = 0.15
    recheck: float | None = None
    match_first: bool = False

    def __post_init__(self) -> None:
        low, high = self.thresholds
        if not 0 <= low < high <= 1:
            raise OptionError(
                f"the thresholds {low:g},{high:g} must be two rising numbers from 0 to 1, such as 0.2,0.4"
            )
        if self.keyframe_every < 1:
            raise OptionError(f"keyframes must be at least 1 frame apart, not {self.keyframe_every}")
        for name, most in {"margin": 0.5, "hold": 3600}.items():
            if not 0 <= getattr(self, name) <= most:
                raise OptionError(f"{name} must be between 0 and {most:g}, not {getattr(self, name):g}")
        if self.recheck is not None and not 0 < self.recheck <= 1:
            raise OptionError(
                f"recheck must be a fraction of the frame above 0 and up to 1 (1: never), not {self.recheck:g}"
            )

    def as_record(self) -> dict[str, Any]:
        """The settings as JSON-serialisable data. The thresholds are stored as `begin` and `full`."""
        record = asdict(self)
        begin, full = record.pop("thresholds")
        return {"begin": begin, "full": full, **record}

    @classmethod
    def from_record(cls, record: Mapping[str, Any]) -> Coverage:
        """The inverse of `as_record`. Raises TypeError or KeyError if the record is invalid."""
        options = dict(record)
        return cls(thresholds=(options.pop("begin"), options.pop("full")), **options)


class TemplateSaliency:
    """The region that resembles several templates.

    Args:
        extractor: Feature extractor. If it is `Detailed`, a keyframe per second is also processed at full resolution.
        templates: Templates made with this extractor.
        coverage: Settings. By default, the opacity is the greatest saliency in every frame.

    Raises:
        TemplateError: If a template was made with another extractor.
    """

    def __init__(
        self, extractor: FeatureExtractor, templates: Sequence[Template], *, coverage: Coverage | None = None
    ) -> None:
        check_fingerprints(templates, extractor)
        self.extractor, self.templates, self.coverage = extractor, tuple(templates), coverage or Coverage()

    def __repr__(self) -> str:
        return f"TemplateSaliency({', '.join(template.name for template in self.templates)})"

    def stream(self, clips: Iterable[Clip]) -> Iterator[Float32Array]:
        """Opacity (T, H, W) of each clip (with `flow_to_previous`); reads up to the next keyframe."""
        own, read_ahead = fork(clips)
        opacities = self._opacities(read_ahead)
        return (ops.stack(list(islice(opacities, len(clip)))) for clip in own)

    def _opacities(self, clips: Iterable[Clip]) -> Iterator[Float32Array]:
        coverage, templates = self.coverage, self.templates
        last: Float32Array | None = None
        detailed_at = Fraction(0)
        for group in groups_of(clips, coverage.keyframe_seconds, coverage.keyframe_every, coverage.recheck):
            image, time, flow = group[-1]
            size, grid = (image.shape[0], image.shape[1]), self.extractor(image[None])
            if last is None and coverage.match_first:
                templates = tuple(matched(templates, grid))
            saliency = combine(clamped_cosines(grid, templates)[0], coverage.combine)
            if last is None or flow is None or time - detailed_at >= 1:
                saliency, detailed_at = self._with_details(saliency, image, templates), time
            opacity = saliency if coverage.thresholds == (0, 1) else opacity_curve(saliency, *coverage.thresholds)
            opacity = ops.dilate(opacity, coverage.margin * min(size) / min(grid.stride))
            for each in propagated(opacity if last is None else last, [frame.flow for frame in group], opacity):
                yield to_frame(each, Cells(grid.stride, grid.offset), size)
            last = opacity

    def _with_details(self, saliency: Float32Array, image: DeviceImage, templates: Sequence[Template]) -> Float32Array:
        """Add to a saliency map what the extractor sees at full resolution, however small that is."""
        detailed = self.extractor.in_detail(*image.shape[:2]) if isinstance(self.extractor, Detailed) else None
        if detailed is None:
            return saliency
        fine = combine(clamped_cosines(detailed(image[None]), templates)[0], self.coverage.combine)
        reach = 0.5 * fine.shape[0] / saliency.shape[0]
        peaks: Float32Array = ops.dilate(fine, reach) if reach > 0.75 else fine
        coarse = ops.resize_map(peaks, (len(saliency), saliency.shape[1]))
        return ops.greatest([saliency, coarse])


def opacity_curve(saliency: Float32Array, begin: float, full: float) -> Float32Array:
    """Map saliency to opacity: 0 up to `begin`, rising linearly to exactly 1 at `full`."""
    return ((saliency - begin) / (full - begin)).clip(0, 1)
