"""Saliency: the similarity of each pixel to templates (Eq. 1 and 2 of Ilic et al., CVPR 2024). Pure functions."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Literal, NamedTuple, cast, get_args

import numpy as np

from .. import ops
from .._core.errors import OptionError
from .._core.types import Float32Array, Part, Point, UInt8Array
from .features import DescriptorGrid, FeatureExtractor
from .templates import Template, check_fingerprints

Combine = Literal["max", "mean"]
PARTS: Mapping[str, Part] = {
    "hair": Part.HAIR,
    **dict.fromkeys(("forehead", "eyes", "cheek", "lips", "other_person"), Part.FACE),
    "hand": Part.HAND,
    "arm": Part.ARM,
    "torso": Part.TORSO,
    "leg": Part.LEG,
}
"""The part that each template of people shows. All other templates show `Part.OTHER`."""
_CELL = 4  # side of a cell in the maps of `things_in`, in pixels
_ALIKE = 0.5  # minimum cosine between a template and its replacement, see `matched`


class Cells(NamedTuple):
    """The position of a map's cells in the frame, as in `DescriptorGrid`."""

    stride: Point
    offset: Point


def clamped_cosines(grid: DescriptorGrid, templates: Sequence[Template]) -> Float32Array:
    """max(0, cosine) of each cell and template, (T, K, h, w) float32 in [0, 1]: the summand of Eq. 1.

    For templates of objects, `Template.span` is mapped to [0, 1].
    """
    device = ops.device_of(grid.descriptors)
    vectors = np.stack([template.vector for template in templates])
    cosines = grid.descriptors @ ops.to_device(vectors, device).T
    if any(template.is_object for template in templates):
        begin, full = np.array([template.span for template in templates], np.float32).T
        cosines = (cosines - ops.to_device(begin, device)) / ops.to_device(full - begin, device)
    return ops.as_float32(cosines.clip(0, 1).swapaxes(1, 3).swapaxes(2, 3))


def combine(maps: Float32Array, how: Combine) -> Float32Array:
    """Combine maps (..., K, h, w) to (..., h, w): 'mean' is Eq. 1; with 'max', one matching template suffices."""
    if how == "mean":
        return cast(Float32Array, maps.mean(axis=-3))
    if how == "max":
        return ops.greatest([maps[..., index, :, :] for index in range(maps.shape[-3])])
    raise OptionError(f"unknown combination {how!r}; choose from {', '.join(get_args(Combine))}")


def matched(templates: Sequence[Template], grid: DescriptorGrid) -> list[Template]:
    """Replace each template by the most similar descriptor in the first frame of the grid.

    This adapts the templates to the person in a video, as the published code can do. Templates of objects, and those
    without a similar descriptor (cosine of at least 0.5), are kept.
    """
    cells = ops.to_host(grid.descriptors[0]).reshape(-1, grid.descriptors.shape[-1])
    found = []
    for template in templates:
        cosines = cells @ template.vector
        best = int(np.argmax(cosines))
        if cosines[best] >= _ALIKE and not template.is_object:
            vector = np.asarray(cells[best] / np.linalg.norm(cells[best]), np.float32)
            template = replace(template, vector=vector, origin=f"{template.origin}; matched to the first frame")
        found.append(template)
    return found


def refine(values: Float32Array, cells: Cells, factor: int) -> tuple[Float32Array, Cells]:
    """Resample a map (h, w) to cells smaller by an integer factor; returns it with those cells."""
    stride = Point(cells.stride.x / factor, cells.stride.y / factor)
    offset = Point(*(o - (s - t) / 2 for o, s, t in zip(cells.offset, cells.stride, stride, strict=True)))
    finer = ops.resize_map(values, (values.shape[0] * factor, values.shape[1] * factor))
    return finer, Cells(stride, offset)


def to_frame(values: Float32Array, grid: DescriptorGrid | Cells, size: tuple[int, int]) -> Float32Array:
    """Resample a map (h, w) to the frame (height, width), bilinear between cell centres: R in Eq. 2."""
    rows, columns = values.shape
    (x, y), offset = grid.stride, grid.offset
    if np.allclose((x * columns, y * rows, *offset), (size[1], size[0], (x - 1) / 2, (y - 1) / 2), rtol=0, atol=1e-6):
        return ops.resize_map(values, size)
    points = ops.pixel_grid(*size, device=ops.device_of(values))
    points[..., 0] = (points[..., 0] - offset.x) / x
    points[..., 1] = (points[..., 1] - offset.y) / y
    return ops.sample(values, points)


def background(saliency: Float32Array) -> float:
    """The median of a saliency map (H, W), rounded down to a multiple of 0.05. Only higher values stand out."""
    return min(float(np.floor(np.median(saliency) * 20) / 20), 0.95)


def saliency_maps(frame: UInt8Array, templates: Sequence[Template], extractor: FeatureExtractor) -> Float32Array:
    """Compute one saliency map per template, (K, H, W) float32 in [0, 1].

    Args:
        frame: (H, W, 3) uint8 RGB.
        templates: K templates, made with `extractor`.
        extractor: Feature extractor.

    Raises:
        TemplateError: A template was made with another extractor.

    Example:
        ```
        maps = saliency_maps(read_picture("film.mp4"), built_in_library().select(["hair", "hand"]), PartsEncoder())
        ```
    """
    check_fingerprints(templates, extractor)
    grid = extractor(frame[None])
    maps = clamped_cosines(grid, templates)[0]
    return ops.stack([to_frame(values, grid, (frame.shape[0], frame.shape[1])) for values in maps])


def heads_in(what: UInt8Array | None) -> Float32Array | None:
    """A mask of heads, (h, w) float32, given an entry of `Clip.what`; None if there are none."""
    heads = None if what is None else (what == Part.HAIR) | (what == Part.FACE)
    return None if heads is None or not heads.any() else heads.astype(np.float32)


def things_in(opacity: Float32Array, part: Part = Part.OTHER) -> UInt8Array:
    """An entry of `Clip.what` with the same part wherever the opacity (H, W) is at least 0.5."""
    size = -(-opacity.shape[0] // _CELL), -(-opacity.shape[1] // _CELL)
    return np.where(ops.to_host(ops.resize_map(opacity, size)) >= 0.5, part, 0).astype(np.uint8)
