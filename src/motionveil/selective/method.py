"""Selective obfuscation as published (Ilic et al., CVPR 2024): templates → saliency → noise → blend.

* Eq. 1, the similarity of a patch to templates: `similarities`, and their mean in `TemplateSaliency`.
* Eq. 2, the saliency map: `to_frame`.
* Eq. 3, the noise: `draw_noise`.
* Eq. 4, noise that is warped by optical flow: `WarpedNoise`.
* Eq. 5, O = I + S (N - I): `selective_method`, through `imaging.blend`.

Saliency is rarely 1, so that part of the original shows through: this method is for research.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from typing import Literal

import cv2
import numpy as np

from .. import imaging
from .._core.errors import OptionError, TemplateError
from .._core.types import Clip, Float32Array, Frames, Picture, UInt8Array
from ..flow import DISFlow, FlowEstimator
from ..networks.features import DescriptorGrid, FeatureExtractor, ViTEncoder
from ..rendering.compositor import Compositor
from .templates import Template, TemplateLibrary, check_fingerprints, default_library, dinov2_library

STATISTICS = {
    "kinetics": "0.45 0.45 0.45 / 0.225 0.225 0.225",
    "imagenet": "0.485 0.456 0.406 / 0.229 0.224 0.225",
    "uniform": "0.5 0.5 0.5 / 0.5 0.5 0.5",  # all of [0, 1], as in the published code
    "wide": "0.45 0.45 0.45 / 0.35 0.35 0.35",
}
"""The mean and the standard deviation of red, green and blue, by name."""
_ALIKE = 0.5  # least cosine between a template and its replacement, see `matched`


def similarities(grid: DescriptorGrid, templates: Sequence[Template]) -> Float32Array:
    """max(0, cosine) of each template and cell of the first frame, (K, h, w): the summand of Eq. 1.

    For templates of objects, `Template.span` is mapped to [0, 1].
    """
    cosines = (grid.descriptors @ np.stack([template.vector for template in templates]).T)[0]
    begin, full = np.array([template.span for template in templates], np.float32).T
    return np.moveaxis(((cosines - begin) / (full - begin)).clip(0, 1), 2, 0)


def to_frame(values: Float32Array, grid: DescriptorGrid, size: tuple[int, ...]) -> Float32Array:
    """Resample a map (h, w) to the frame (height, width), bilinear between the centres of cells: R in Eq. 2."""
    (rows, columns), (x, y) = values.shape, grid.stride
    if np.allclose((x * columns, y * rows, *grid.offset), (size[1], size[0], (x - 1) / 2, (y - 1) / 2), 0, 1e-6):
        return imaging.resize_map(values, size)
    offset, stride = np.array([grid.offset, grid.stride], np.float32)
    return imaging.sample(values, (imaging.pixel_grid(*size[:2]) - offset) / stride)


def saliency_maps(frame: Picture, templates: Sequence[Template], extractor: FeatureExtractor) -> Float32Array:
    """One map per template, (K, H, W) in [0, 1]. Raises TemplateError if one was made with another extractor."""
    check_fingerprints(templates, extractor)
    grid = extractor(frame[None])
    return np.stack([to_frame(values, grid, frame.shape) for values in similarities(grid, templates)])


def matched(template: Template, grid: DescriptorGrid) -> Template:
    """Replace the template of a body part by the most similar descriptor of a frame, as the published code can."""
    cells = grid.descriptors[0].reshape(-1, template.vector.size)
    best = cells[(cells @ template.vector).argmax()]
    is_alike = best @ template.vector >= _ALIKE and not template.is_object
    return replace(template, vector=best / np.linalg.norm(best)) if is_alike else template


@dataclass(frozen=True)
class TemplateSaliency:
    """The region that resembles templates, which were made with this extractor.

    Attributes:
        combine: 'mean' is Eq. 1; with 'max', one matching template suffices.
        match_first: Adapt the templates to the first frame, see `matched`.
    """

    extractor: FeatureExtractor
    templates: Sequence[Template]
    combine: Literal["mean", "max"] = "mean"
    match_first: bool = False

    def stream(self, clips: Iterable[Clip]) -> Iterator[Float32Array]:
        """The saliency (T, H, W) of each clip."""
        check_fingerprints(self.templates, self.extractor)
        templates, must_match = self.templates, self.match_first
        for clip in clips:
            maps = []
            for frame in clip.frames:
                grid = self.extractor(frame[None])
                templates, must_match = [matched(each, grid) if must_match else each for each in templates], False
                found = similarities(grid, templates)
                maps.append(to_frame(found.mean(0) if self.combine == "mean" else found.max(0), grid, frame.shape))
            yield np.stack(maps)


def statistics_of(text: str) -> Float32Array:
    """Mean and deviation (2, 3) from a name in `STATISTICS`, or from text like its values. Raises OptionError."""
    try:
        values = np.array([part.split() for part in STATISTICS.get(text, text).split("/")], np.float32)
        if values.shape == (2, 3) and ((values >= 0) & (values <= 1)).all():
            return values
    except ValueError:
        pass
    example = STATISTICS["kinetics"]
    raise OptionError(f'unknown statistics {text!r}; choose from {", ".join(STATISTICS)}, or give such as "{example}"')


def draw_noise(size: tuple[int, ...], statistics: str, generator: np.random.Generator) -> UInt8Array:
    """Noise (height, width, 3), uniform within mean ± deviation in each channel: Eq. 3."""
    mean, deviation = statistics_of(statistics)
    values = mean + (2 * generator.random((*size[:2], 3), np.float32) - 1) * deviation
    return (values.clip(0, 1) * 255 + 0.5).astype(np.uint8)


@dataclass(kw_only=True, eq=False)
class WarpedNoise:
    """N(p, t) = N(p + v(p, t), 1): the first frame of noise, moved by one step of flow (Eq. 4).

    Args:
        statistics: See `statistics_of`.
        seed: For experiments. None draws from the operating system's entropy.
    """

    independent = True

    statistics: str = "kinetics"
    seed: int | None = field(default=None, repr=False)  # the repr goes into manifests

    def __post_init__(self) -> None:
        statistics_of(self.statistics)

    def stream(self, clips: Iterable[Clip]) -> Iterator[Frames]:
        """The noise for each clip."""
        generator, first = np.random.default_rng(self.seed), None
        for clip in clips:
            first = draw_noise(clip.frames.shape[1:], self.statistics, generator) if first is None else first
            flows = clip.flow_to_previous or (None,) * len(clip)
            yield np.stack([self._frame(first, flow, generator) for flow in flows])

    def _frame(self, first: UInt8Array, flow: Float32Array | None, generator: np.random.Generator) -> UInt8Array:
        if flow is None:
            return first
        size = first.shape[:2]
        points = (imaging.pixel_grid(*size) + imaging.resize_flow(flow, size)) % np.array(size[::-1], np.float32)
        return cv2.remap(first, points, None, cv2.INTER_NEAREST, borderMode=cv2.BORDER_WRAP)


class StaticNoise(WarpedNoise):
    """One frame of noise for the whole video, a baseline of Sec. 4.1."""

    def _frame(self, first: UInt8Array, flow: Float32Array | None, generator: np.random.Generator) -> UInt8Array:
        return first


class IidNoise(WarpedNoise):
    """Noise that is independent in each frame, the baseline of Fig. 8."""

    def _frame(self, first: UInt8Array, flow: Float32Array | None, generator: np.random.Generator) -> UInt8Array:
        return draw_noise(first.shape, self.statistics, generator)


def selective_method(
    hide: str | Sequence[str] = "attributes",
    extractor: FeatureExtractor | None = None,
    flow: FlowEstimator | None = None,
    *,
    library: TemplateLibrary | None = None,
    match_first: bool = False,
    statistics: str = "kinetics",
    seed: int | None = None,
) -> Compositor:
    """The published method, as an `obfuscator` for `obfuscate_video`: it blends noise in by saliency (Eq. 5).

    Args:
        hide: Names of templates and groups.
        extractor: Default: the embedded DINOv2. The paper uses ``ViTEncoder("dino_vits8")``.
        flow: Default: DIS. The paper uses ``RAFTFlow()``.
        library: Default: the built-in templates and the user's.
        match_first: See `TemplateSaliency`.
        statistics: See `WarpedNoise`, also for `seed`.

    Raises:
        TemplateError: If a template does not exist for this extractor.

    Example:
        ```
        obfuscate_video("film.mp4", "out.mp4", obfuscator=selective_method("hair,hand"))
        ```
    """
    extractor, library = extractor or ViTEncoder("dinov2_vits14"), library or default_library()
    fitting = dinov2_library().with_templates(library).made_with(extractor.fingerprint)
    if absent := [name for name in library.names(hide) if name not in fitting]:
        raise TemplateError(
            f"there is no template {absent[0]!r} for these features; create it with the same options: "
            f"motionveil template add {absent[0]} --image IMAGE --point X,Y --features …"
        )
    region = TemplateSaliency(extractor, fitting.select(hide), match_first=match_first)
    return Compositor(region, WarpedNoise(statistics=statistics, seed=seed), flow or DISFlow())
