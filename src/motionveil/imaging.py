"""Arithmetic on pictures, masks and flow that several packages share.

Points are (x, y) with pixel centres at integers. Flow is (h, w, 2) float32, x right then y down, in pixels of its own
grid: point p of the source lies at p + flow[p] in the target. Sizes are (height, width).
"""

from collections.abc import Sequence
from functools import lru_cache, reduce
from typing import Any

import cv2
import numpy as np
import numpy.typing as npt

from ._core.planar import Planar, PlanarFrames, resized
from ._core.types import Float32Array, Frames, Mask, Picture, UInt8Array


def stack(pictures: Sequence[Any]) -> Frames:
    """Stack pictures of one size; planar ones stay planar."""
    if isinstance(pictures[0], Planar):
        return PlanarFrames(pictures)
    return pictures[0][None] if len(pictures) == 1 else np.stack(pictures)


def resize_image(image: Picture, size: tuple[int, ...]) -> UInt8Array:
    """Resize (H, W, C) or (H, W) uint8: area average when shrinking, bilinear otherwise."""
    return image.resized(size) if isinstance(image, Planar) else resized(np.asarray(image), size)


def square_size(size: tuple[int, ...], aspect: float) -> tuple[int, int]:
    """The (height, width) at which pixels of this width / height become square. No side shrinks."""
    return round(size[0] / min(aspect, 1)), round(size[1] * max(aspect, 1))


def with_square_pixels(image: Picture, aspect: float) -> Picture:
    """An image (H, W, 3) in the shape that players show, given the width / height of its pixels."""
    return image if aspect == 1 else resize_image(image, square_size(image.shape, aspect))


def resize_grey(frame: Picture, size: tuple[int, ...]) -> UInt8Array:
    """Resize (H, W, 3) RGB to luma in full range."""
    if isinstance(frame, Planar):
        luma = frame.luma(size)
        return cv2.addWeighted(luma, 255 / 219, luma, 0, -16 * 255 / 219)
    return cv2.cvtColor(resize_image(frame, size), cv2.COLOR_RGB2GRAY)


def resize_map[Map: np.ndarray](values: Map, size: tuple[int, ...]) -> Map:
    """Resize a map (h, w, ...): bilinear, or by nearest neighbour if it holds uint8 labels."""
    method = cv2.INTER_NEAREST_EXACT if values.dtype == np.uint8 else cv2.INTER_LINEAR
    return values if values.shape[:2] == size[:2] else cv2.resize(values, size[1::-1], interpolation=method)


def resize_flow(flow: Float32Array, size: tuple[int, ...]) -> Float32Array:
    """Resample flow to another grid, in pixels of that grid."""
    height, width = flow.shape[:2]
    if (height, width) == size:
        return flow
    scale = np.full((size[1], 2), (size[1] / width, size[0] / height), np.float32)  # whole rows multiply faster
    method = cv2.INTER_AREA if size[0] < height and size[1] < width else cv2.INTER_LINEAR
    return cv2.resize(flow, size[::-1], interpolation=method) * scale


def pixel_grid(height: int, width: int) -> Float32Array:
    """(height, width, 2): the coordinates (x, y) of each pixel."""
    grid = np.empty((height, width, 2), np.float32)
    grid[..., 0], grid[..., 1] = np.arange(width, dtype=np.float32), np.arange(height, dtype=np.float32)[:, None]
    return grid


def sample[Map: np.ndarray](values: Map, points: Float32Array, *, nearest: bool = False) -> Map:
    """Sample a map (h, w, ...) at points (H, W, 2). Beyond its edge, the edge continues."""
    method = cv2.INTER_NEAREST if nearest else cv2.INTER_LINEAR
    return cv2.remap(values, points, None, method, borderMode=cv2.BORDER_REPLICATE)


def smooth[Map: np.ndarray](values: Map, sigma: float, width: int = 0) -> Map:
    """A Gaussian blur that continues the edge. width: the odd width of the filter; 0 for as much as it needs."""
    return cv2.GaussianBlur(values, (width, width), sigma, borderType=cv2.BORDER_REPLICATE)


def dilate[Map: np.ndarray](values: Map, radius: float) -> Map:
    """The maximum of a map or mask (h, w) within a radius, of at least 1 pixel unless it is 0."""
    is_mask = values.dtype == np.bool_
    return (
        cv2.dilate(values.view(np.uint8) if is_mask else values, _disc(radius)).view(values.dtype) if radius else values
    )


@lru_cache(maxsize=64)
def _disc(radius: float) -> UInt8Array:
    reach = int(np.ceil(radius))
    y, x = np.mgrid[-reach : reach + 1, -reach : reach + 1]
    return (x * x + y * y <= max(radius, 1.0) ** 2 + 1e-6).astype(np.uint8)


def differs(image: UInt8Array, expected: UInt8Array, level: int) -> Mask:
    """(h, w), where any channel of a picture differs by more than `level` from all pixels around it in another."""
    around = np.ones((3, 3), np.uint8)
    above, below = cv2.subtract(image, cv2.dilate(expected, around)), cv2.subtract(cv2.erode(expected, around), image)
    return np.asarray(reduce(cv2.max, cv2.split(cv2.max(above, below))) > level)


def distance_transform(mask: Mask) -> Float32Array:
    """The distance of each pixel of a mask (h, w) to the nearest one outside it."""
    return cv2.distanceTransform(mask.astype(np.uint8), cv2.DIST_L2, 3)


def nearest_values(values: UInt8Array) -> UInt8Array:
    """A map (h, w) in which each 0 is replaced by the nearest other value."""
    is_zero = (values == 0).view(np.uint8)
    nearest = cv2.distanceTransformWithLabels(is_zero, cv2.DIST_L2, 5, labelType=cv2.DIST_LABEL_PIXEL)[1]
    return np.asarray(np.append(np.uint8(0), values[values > 0])[nearest], np.uint8)


def components(mask: Mask) -> npt.NDArray[np.int32]:
    """The 8-connected components of a mask (h, w), numbered from 1; 0 outside."""
    return cv2.connectedComponents(mask.astype(np.uint8))[1]


def box_of(mask: Mask | UInt8Array, margin: int = 0) -> tuple[slice, slice]:
    """Rows and columns of the bounding box of a mask (h, w), with a margin in pixels; empty for an empty mask."""
    left, top, width, height = cv2.boundingRect(mask.view(np.uint8))
    rows = slice(max(0, top - margin), min(mask.shape[0], top + height + margin))
    return (rows, slice(max(0, left - margin), min(mask.shape[1], left + width + margin))) if width else np.s_[:0, :0]


def medians(values: Float32Array) -> Float32Array:
    """The upper median of each row, (k, n) to (k, 1). Ten times as fast as `numpy.median`."""
    half = values.shape[1] // 2
    return np.partition(values, half, axis=1)[:, half : half + 1]


def blend(image: Picture, filling: Picture, opacity: Float32Array) -> Picture:
    """image + opacity (filling - image), rounded; exact where the opacity (H, W) is 0 or 1."""
    if isinstance(image, Planar):
        return image.blended(np.asarray(filling), opacity)
    mixed = cv2.blendLinear(np.asarray(image), np.asarray(filling), np.float32(1) - opacity, opacity)
    mixed = cv2.copyTo(np.asarray(image), (opacity <= 0).view(np.uint8), mixed)
    return cv2.copyTo(np.asarray(filling), (opacity >= 1).view(np.uint8), mixed)
