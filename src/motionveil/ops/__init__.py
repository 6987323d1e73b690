"""Operations on images, maps and flow.

Frames may be `Planar`, as videos store them. `DeviceImage` and `DeviceFrames` are the types of values that are NumPy
arrays or planar, and `to_host` turns them into arrays.

Points are (x, y) with pixel centres at integers. Flow is (h, w, 2) float32, x right then y down, in pixels of its own
grid: point p of the source lies at p + flow[p] in the target.
"""

import threading
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from functools import lru_cache, reduce, wraps
from itertools import pairwise
from types import ModuleType
from typing import Any, Literal, TypeVar, cast, overload

import cv2
import numpy as np
import numpy.typing as npt

from .._core.errors import OptionError
from .._core.types import DeviceArray, DeviceFrames, DeviceImage, Float32Array, UInt8Array
from . import planar
from .planar import Planar, PlanarFrames, Weights, as_planar, weights_of

Image = TypeVar("Image", UInt8Array, DeviceImage)
Array = TypeVar("Array", UInt8Array, Float32Array, DeviceFrames, DeviceImage)
Function = TypeVar("Function", bound=Callable[..., Any])
Size = tuple[int, int]  # (height, width)
Mask = npt.NDArray[np.bool_]
Labels = npt.NDArray[np.int32]
Border = Literal["replicate", "zero", "wrap"]
Interpolation = Literal["nearest", "linear", "cubic", "area", "lanczos"]

_BORDERS = {"replicate": cv2.BORDER_REPLICATE, "zero": cv2.BORDER_CONSTANT, "wrap": cv2.BORDER_WRAP}
INTERPOLATIONS = {
    "nearest": cv2.INTER_NEAREST_EXACT,
    "linear": cv2.INTER_LINEAR,
    "cubic": cv2.INTER_CUBIC,
    "area": cv2.INTER_AREA,
    "lanczos": cv2.INTER_LANCZOS4,
}
_FRACTION = 8  # fractional bits of the fixed-point coordinates in which OpenCV draws


def _also_planar(function: Function) -> Function:
    """For planar frames, call the function of the same name in `planar` instead, or convert them."""
    of_planar = getattr(planar, function.__name__, None)

    @wraps(function)
    def call(first: Any, *others: Any, **options: Any) -> Any:
        array = first[0] if isinstance(first, list | tuple) else first
        if isinstance(array, Planar | PlanarFrames):
            return of_planar(first, *others, **options) if of_planar else function(array.rgb, *others, **options)
        return function(first, *others, **options)

    return cast(Function, call)


@overload
def to_host(array: Float32Array) -> Float32Array: ...
@overload
def to_host(array: DeviceImage) -> UInt8Array: ...
def to_host(array: Any) -> npt.NDArray[Any]:
    """Convert planar frames to RGB. Arrays are returned as they are."""
    return array.rgb if isinstance(array, Planar | PlanarFrames) else np.asarray(array)


def pixel_grid(height: int, width: int) -> Float32Array:
    """(height, width, 2) float32: the coordinates (x, y) of each pixel."""
    grid = np.empty((height, width, 2), np.float32)
    grid[..., 0], grid[..., 1] = np.arange(width, dtype=np.float32), np.arange(height, dtype=np.float32)[:, None]
    return grid


_lock = threading.Lock()
_threads_before: list[int] = []


@contextmanager
def single_threaded() -> Iterator[None]:
    """Disable OpenCV's own threads, which slow down stages that run concurrently."""
    with _lock:
        _threads_before.append(cv2.getNumThreads())
        cv2.setNumThreads(1)
    try:
        yield
    finally:
        with _lock:  # the setting is process-wide: the last user restores it
            cv2.setNumThreads(_threads_before.pop())


@overload
def stack(arrays: Sequence[Float32Array]) -> Float32Array: ...
@overload
def stack(arrays: Sequence[UInt8Array]) -> UInt8Array: ...
@overload
def stack(arrays: Sequence[DeviceImage]) -> DeviceFrames: ...
@_also_planar
def stack(arrays: Sequence[Any]) -> DeviceArray[Any]:
    """Stack arrays of one shape along a new first axis; a single one is not copied."""
    return arrays[0][None] if len(arrays) == 1 else np.stack(arrays)


def mirror(frames: Array) -> Array:
    """Mirror (T, h, w, ...) left to right."""
    return cast(Array, np.ascontiguousarray(frames[:, :, ::-1]))


def as_uint8(values: Any) -> UInt8Array:
    """Round and clip to 0–255."""
    return np.clip(values + np.float32(0.5), 0, 255).astype(np.uint8)


def greatest(maps: Sequence[Float32Array]) -> Float32Array:
    """Elementwise maximum of several arrays of one shape."""
    return reduce(np.maximum, map(np.asarray, maps))


@_also_planar
def grey(frame: Image) -> Image:
    """Convert (H, W, 3) RGB to (H, W) luma."""
    return cast(Image, cv2.cvtColor(np.asarray(frame), cv2.COLOR_RGB2GRAY))


@_also_planar
def recoloured(image: Image, table: Image) -> Image:
    """Map each channel of (H, W, 3) by its column of a table (256, 3)."""
    return cast(Image, cv2.LUT(np.asarray(image), table[None]))


@_also_planar
def resize_image(image: Image, size: Size) -> Image:
    """Resize (H, W, 3) or (H, W) uint8 to (height, width): area average when shrinking, bilinear otherwise."""
    height, width = size
    # Area averaging is fast for integer factors; otherwise it is cheaper to halve first and interpolate the rest.
    while image.shape[0] >= 2 * height and image.shape[1] >= 2 * width:
        half = (image.shape[1] // 2, image.shape[0] // 2)
        image = cast(Image, cv2.resize(np.asarray(image), half, interpolation=cv2.INTER_AREA))
    if image.shape[:2] == (height, width):
        return image
    return cast(Image, cv2.resize(np.asarray(image), (width, height), interpolation=cv2.INTER_LINEAR))


def resize_grey(frame: DeviceImage, size: Size) -> DeviceImage:
    """Resize (H, W, 3) RGB to luma (height, width). Planar frames need no conversion for that."""
    return planar.resize_grey(frame, size) if isinstance(frame, Planar) else grey(resize_image(frame, size))


@lru_cache(maxsize=32)
def lanczos_weights(length: int, target: int) -> Float32Array:
    """(target, length) resampling weights of the Lanczos filter with 3 lobes, widened when shrinking."""
    scale = max(1.0, length / target)
    centre = (np.arange(target) + 0.5) * length / target
    distance = (np.arange(length)[None] + 0.5 - centre[:, None]) / scale
    weights = np.where(np.abs(distance) < 3, np.sinc(distance) * np.sinc(distance / 3), 0)
    return cast(Float32Array, (weights / weights.sum(1, keepdims=True)).astype(np.float32))


@_also_planar
def resize_lanczos(image: Image, size: Size) -> Image:
    """Resize (H, W, 3) uint8 to (height, width) by Lanczos resampling as in Pillow: rows first, rounded in between."""
    vertical, horizontal = (lanczos_weights(*pair) for pair in zip(image.shape, size, strict=False))
    across = np.einsum("xw,hwc->hxc", horizontal, np.asarray(image, np.float32), optimize=True)
    across = np.clip(np.floor(across + 0.5), 0, 255)
    down = np.einsum("yh,hxc->yxc", vertical, across, optimize=True)
    return cast(Image, np.clip(np.floor(down + 0.5), 0, 255).astype(np.uint8))


@_also_planar
def enlarge(around: Image, small: Image, factor: int, top: int, left: int) -> Image:
    """Upscale an image by an integer factor, and paste it into a copy of `around` (H, W, 3) at this row and column.

    Parts outside the image are cropped.
    """
    large = resize_image(small, (small.shape[0] * factor, small.shape[1] * factor))
    enlarged = np.asarray(around).copy()
    place = enlarged[top : top + large.shape[0], left : left + large.shape[1]]
    place[:] = large[: place.shape[0], : place.shape[1]]
    return enlarged


def resize_map(values: Float32Array, size: Size) -> Float32Array:
    """Resize (h, w) or (h, w, C) float32 to (height, width), bilinear, with aligned pixel centres."""
    if values.shape[:2] == size:
        return values
    return cast(Float32Array, cv2.resize(np.asarray(values), size[::-1], interpolation=cv2.INTER_LINEAR))


def resize_flow(flow: Float32Array, size: Size) -> Float32Array:
    """Resample flow to another grid, with x and y scaled separately to pixels of the new grid."""
    height, width = flow.shape[:2]
    if (height, width) == size:
        return flow
    scale = np.full((size[1], 2), (size[1] / width, size[0] / height), np.float32)  # whole rows multiply faster
    method = cv2.INTER_AREA if size[0] < height and size[1] < width else cv2.INTER_LINEAR
    return cast(Float32Array, cv2.resize(np.asarray(flow), size[::-1], interpolation=method) * scale)


def sample(image: Float32Array, points: Float32Array, *, border: Border = "replicate") -> Float32Array:
    """Sample (h, w) or (h, w, C) float32 at points (H, W, 2), bilinear; exact at integer points."""
    return _remapped(image, points, border, cv2.INTER_LINEAR)


@_also_planar
def sample_image(image: Image, points: Float32Array, *, border: Border, nearest: bool = False) -> Image:
    """Sample (h, w, 3) uint8 at points (H, W, 2), bilinear or nearest neighbour."""
    return _remapped(image, points, border, cv2.INTER_NEAREST if nearest else cv2.INTER_LINEAR)


def _remapped(image: Array, points: Float32Array, border: Border, method: int) -> Array:
    remap: Any = cv2.remap  # OpenCV's type stubs do not allow None for the second map
    return cast(Array, remap(image, points, None, method, borderMode=_BORDERS[border]))


def warp(image: Float32Array, flow: Float32Array, *, border: Border = "replicate") -> Float32Array:
    """Backward warp: result[p] = image[p + flow[p]]. Zero flow is the identity, bit for bit."""
    height, width = flow.shape[:2]
    if image.shape[:2] != (height, width):
        raise OptionError(f"image {tuple(image.shape[:2])} and flow {(height, width)} must have the same size")
    return sample(image, pixel_grid(height, width) + flow, border=border)


def dilate(values: Float32Array, radius: float) -> Float32Array:
    """Dilate (h, w) by a disc: the maximum within `radius` pixels of each pixel."""
    return cast(Float32Array, cv2.dilate(np.asarray(values), _disc(radius))) if radius > 0 else values


@lru_cache(maxsize=64)
def _disc(radius: float) -> UInt8Array:
    """A disc of 1 in a square of 0, with a radius of at least 1 pixel."""
    reach = int(np.ceil(radius))
    y, x = np.mgrid[-reach : reach + 1, -reach : reach + 1]
    return (x * x + y * y <= max(radius, 1.0) ** 2 + 1e-6).astype(np.uint8)


@_also_planar
def smooth(values: Array, sigma: float, width: int = 0) -> Array:
    """Gaussian blur with border replication, `sigma` in pixels.

    width: truncate the filter to this odd number of pixels; 0 for as many as it needs.
    """
    return cast(Array, cv2.GaussianBlur(np.asarray(values), (width, width), sigma, borderType=cv2.BORDER_REPLICATE))


@_also_planar
def mix(first: Image, first_weight: float, second: Image, second_weight: float, offset: float) -> Image:
    """first * first_weight + second * second_weight + offset, rounded and clipped to 0–255."""
    return cast(Image, cv2.addWeighted(np.asarray(first), first_weight, np.asarray(second), second_weight, offset))


@_also_planar
def blend(image: Image, filling: Image, opacity: Float32Array) -> Image:
    """Eq. 5, O = I + S (N - I), rounded; bit-exact where S is 0 (the image) and 1 (the filling)."""
    return _blended(np.asarray(image), np.asarray(filling), np.asarray(opacity))


def _blended(image: UInt8Array, filling: UInt8Array, opacity: Float32Array) -> UInt8Array:
    blended = image.copy()
    full = opacity >= 1
    cv2.copyTo(filling, full.view(np.uint8), blended)
    partly = np.flatnonzero((opacity > 0) ^ full)
    if len(partly) > opacity.size // 4:
        return cast(UInt8Array, cv2.blendLinear(image, filling, np.float32(1) - opacity, opacity))
    if len(partly):  # usually outlines
        share = opacity.ravel()[partly][None]
        before, fill = (frame.reshape(-1, 3).take(partly, 0)[None] for frame in (image, filling))
        blended.reshape(-1, 3)[partly] = cv2.blendLinear(before, fill, np.float32(1) - share, share)[0]
    return blended


# Operations on masks and labels, and image degradations


def fill_polygon(points: Sequence[tuple[float, float]], size: Size) -> Float32Array:
    """(height, width) float32: 1 inside and on a closed polygon with vertices (x, y); 0 elsewhere."""
    drawn = np.zeros(size, np.uint8)
    draw_shape(drawn, np.array(points, np.float64), 1)
    return drawn.astype(np.float32)


def draw_stroke(points: Sequence[tuple[float, float]], radius: float, size: Size) -> Float32Array:
    """(height, width) float32: 1 within `radius` pixels of a line through points (x, y); 0 elsewhere."""
    drawn = np.zeros(size, np.uint8)
    at = [(round(x * 2**_FRACTION), round(y * 2**_FRACTION)) for x, y in points]
    for first, second in pairwise(at):
        cv2.line(drawn, first, second, 1, 2 * int(np.ceil(radius)) + 1, shift=_FRACTION)
    for point in at:
        cv2.circle(drawn, point, round((radius + 0.5) * 2**_FRACTION), 1, cv2.FILLED, shift=_FRACTION)
    return drawn.astype(np.float32)


def sample_affine(image: UInt8Array, matrix: Float32Array, size: Size) -> UInt8Array:
    """Sample an image (H, W, 3) at `matrix @ (x, y, 1)` for each pixel of (height, width); black outside."""
    return cast(UInt8Array, cv2.warpAffine(image, matrix, size[::-1], flags=cv2.INTER_LINEAR | cv2.WARP_INVERSE_MAP))


def dilate_mask(mask: Mask, radius: float) -> Mask:
    """Dilate a binary mask (h, w) by a disc, with a radius of at least 1 pixel."""
    return cast(Mask, cv2.dilate(mask.view(np.uint8), _disc(radius)).view(bool))


def draw_shape(labels: UInt8Array, points: npt.NDArray[Any], label: int) -> None:
    """Draw any polygon with vertices (x, y), (n, 2), into a map of labels (h, w), in place. n may be 0."""
    if len(points):
        cv2.fillPoly(labels, [np.rint(points * 2**_FRACTION).astype(np.int32)], label, shift=_FRACTION)


def pieces(mask: Mask) -> tuple[int, Labels]:
    """The 8-connected components of a mask (h, w): their number, and a map of labels from 1, 0 outside."""
    count, numbers = cv2.connectedComponents(mask.astype(np.uint8), connectivity=8)
    return count - 1, cast(Labels, numbers)


def rectangles(mask: Mask, least: float) -> Mask:
    """Fill the holes of a mask (h, w), and replace nearly rectangular components by rectangles, at any angle.

    least: minimum area of a component relative to its smallest enclosing rectangle.
    """
    found = mask.astype(np.uint8)
    outlines, _ = cv2.findContours(found, cv2.RETR_EXTERNAL, cv2.CHAIN_APPROX_NONE)
    cv2.drawContours(found, outlines, -1, 1, cv2.FILLED)
    for outline in outlines:
        middle, (width, height), angle = cv2.minAreaRect(outline)
        # Contours run through pixel centres, so areas are corrected by half a pixel on each side.
        if cv2.contourArea(outline) + len(outline) / 2 + 1 >= least * (width + 1) * (height + 1):
            corners = cv2.boxPoints((middle, (width, height), angle))
            cv2.fillConvexPoly(found, np.rint(corners).astype(np.int32), 1)
    return found > 0


def box_of(mask: Mask, margin: int = 0) -> tuple[slice, slice]:
    """Rows and columns of the bounding box of a mask (h, w), and a margin in pixels around it.

    Empty slices for an empty mask.
    """
    left, top, width, height = cv2.boundingRect(np.asarray(mask, bool).view(np.uint8))
    if not width:
        return slice(0, 0), slice(0, 0)
    return (
        slice(max(0, top - margin), min(mask.shape[0], top + height + margin)),
        slice(max(0, left - margin), min(mask.shape[1], left + width + margin)),
    )


def depth(mask: Mask) -> Float32Array:
    """Distance transform of a mask (h, w): pixels to the nearest zero; 0 outside."""
    return cast(Float32Array, cv2.distanceTransform(mask.astype(np.uint8), cv2.DIST_L2, 3))


def nearest(mask: Mask) -> tuple[Float32Array, npt.NDArray[np.intp], npt.NDArray[np.intp]]:
    """For each pixel, the distance, row and column of the nearest pixel in a non-empty mask (h, w)."""
    outside = (~mask).astype(np.uint8)
    distance, labels = cv2.distanceTransformWithLabels(outside, cv2.DIST_L2, 5, labelType=cv2.DIST_LABEL_PIXEL)
    places = np.zeros(int(labels.max()) + 1, np.intp)
    places[labels[mask]] = np.flatnonzero(mask)
    rows, columns = np.divmod(places[labels], mask.shape[1])
    return cast(Float32Array, distance), rows, columns


def resize_labels(labels: UInt8Array, size: Size) -> UInt8Array:
    """Resize a map of labels (h, w) to (height, width), nearest neighbour."""
    return labels if labels.shape == size else resample_image(labels, size, "nearest")


def medians(values: Float32Array) -> Float32Array:
    """The median of each row: (k, n) to (k, 1). For even n, the upper of the two middle values.

    Ten times as fast as `numpy.median`.
    """
    half = values.shape[1] // 2
    return np.partition(values, half, axis=1)[:, half : half + 1]


def resample_image(image: UInt8Array, size: Size, interpolation: Interpolation) -> UInt8Array:
    """Resize (H, W, 3) uint8 to (height, width); 'area' averages when shrinking."""
    return cast(UInt8Array, cv2.resize(image, size[::-1], interpolation=INTERPOLATIONS[interpolation]))


def inpaint(image: UInt8Array, hidden: Mask, short_side: int) -> UInt8Array:
    """Inpaint the pixels of (H, W, 3) uint8 where `hidden` (H, W) is true; the others are unchanged.

    Computed on frames shrunk to about `short_side`. If everything is hidden, the result is grey.
    """
    if not hidden.any():
        return image
    height, width = image.shape[:2]
    factor = max(1.0, min(height, width) / short_side)
    size = (max(1, round(width / factor)), max(1, round(height / factor)))
    # Averages must exclude hidden pixels, which get weight 0.
    weights = (~hidden).astype(np.float32)
    shown = cv2.resize(weights, size, interpolation=cv2.INTER_AREA)
    missing = shown < 1e-3
    if missing.all():
        return np.full_like(image, 115)
    small = cv2.resize(image * weights[..., None], size, interpolation=cv2.INTER_AREA)
    small = np.rint(small / np.maximum(shown, 1e-6)[..., None]).clip(0, 255)
    small = np.where(missing[..., None], 0, small).astype(np.uint8)
    painted = cv2.inpaint(small, missing.astype(np.uint8), 3, cv2.INPAINT_TELEA)
    painted = cv2.resize(painted, (width, height), interpolation=cv2.INTER_LINEAR)
    return cast(UInt8Array, np.where(hidden[..., None], painted, image))
