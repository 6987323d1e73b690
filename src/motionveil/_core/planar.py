"""Frames as videos store them: luma, and chroma at half the resolution (YUV 4:2:0).

Most pixels of a video are copied unchanged, or needed only at a much lower resolution. Planar frames avoid converting
them to RGB and back, and take half the memory.

Chroma samples lie at every second luma column and between two rows, as in MPEG-2 and later.
"""

from collections.abc import Iterator, Sequence
from functools import cached_property, lru_cache
from typing import Any, Literal, cast

import cv2
import numpy as np
import numpy.typing as npt

UInt8Array = npt.NDArray[np.uint8]
Planes = tuple[UInt8Array, UInt8Array, UInt8Array]  # luma (H, W), and two chroma planes (ceil(H / 2), ceil(W / 2))
Weights = tuple[float, float]  # luma coefficients of red and blue, such as (0.2126, 0.0722) for BT.709


class Planar:
    """One frame of even width and height, used in place of an RGB image (H, W, 3) uint8; `np.asarray` converts it.

    Args:
        data: (3 H / 2, W) uint8, limited range: the planes one after the other, as in OpenCV and FFmpeg.
        weights: See `Weights`.
    """

    dtype = np.dtype(np.uint8)

    def __init__(self, data: UInt8Array, weights: Weights) -> None:
        self.data, self.weights = data, weights
        self.shape = (data.shape[0] * 2 // 3, data.shape[1], 3)

    def __getitem__(self, key: Any) -> Any:
        return PlanarFrames([self]) if key is None else np.asarray(self)[key]

    @property
    def planes(self) -> Planes:
        height, width, _ = self.shape
        first, second = self.data[height:].reshape(2, height // 2, width // 2)
        return self.data[:height], first, second

    def __array__(self, dtype: Any = None, copy: bool | None = None) -> UInt8Array:
        return rgb_of(self.planes, self.weights, full=False)

    @cached_property
    def _half_luma(self) -> UInt8Array:
        return _halved(self.planes[0])

    def luma(self, size: tuple[int, ...]) -> UInt8Array:
        """Its luma at (height, width), in limited range."""
        is_small = 2 * size[0] <= self.shape[0] and 2 * size[1] <= self.shape[1]
        return resized(self._half_luma if is_small else self.planes[0], size)

    def resized(self, size: tuple[int, ...]) -> UInt8Array:
        """The RGB image at (height, width)."""
        if size[0] >= self.shape[0] or size[1] >= self.shape[1]:
            return resized(np.asarray(self), size)
        chroma = (resized(_moved(plane, 1), size) for plane in self.planes[1:])
        return cv2.transform(cv2.merge([self.luma(size), *chroma]), _to_rgb(self.weights, full=False))

    def blended(self, filling: UInt8Array, opacity: npt.NDArray[np.float32]) -> Planar:
        """See `imaging.blend`. Luma is unchanged where opacity is 0; so is chroma whose pixels all have opacity 0."""
        share = cv2.convertScaleAbs(opacity, alpha=255)
        left, top, width, height = cv2.boundingRect(share)
        if not width:
            return self
        # A chroma sample affects two rows of luma, and three columns.
        box = np.s_[top & ~1 : top + height + 1 & ~1, left & ~1 : left + width + 2 & ~1]
        share, blended = share[box], Planar(self.data.copy(), self.weights)
        of_chroma = cv2.dilate(share, np.ones((2, 3), np.uint8), anchor=(1, 0))[::2, ::2]
        layers = _part(blended.planes, box), planes_of(filling[box], self.weights), (share, of_chroma, of_chroma)
        for plane, fill, weight in zip(*layers, strict=True):
            rest = cv2.multiply(plane, cv2.bitwise_not(weight), scale=1 / 255)
            cv2.add(cv2.multiply(fill, weight, scale=1 / 255), rest, plane)
        return blended


class PlanarFrames:
    """Several planar frames, used in place of an array (T, H, W, 3) uint8."""

    dtype = np.dtype(np.uint8)

    def __init__(self, frames: Sequence[Planar]) -> None:
        self._frames = tuple(frames)
        self.weights = self._frames[0].weights
        self.shape = (len(self._frames), *self._frames[0].shape)

    def __len__(self) -> int:
        return len(self._frames)

    def __iter__(self) -> Iterator[Planar]:
        return iter(self._frames)

    def __getitem__(self, key: int | slice) -> Any:
        return PlanarFrames(self._frames[key]) if isinstance(key, slice) else self._frames[key]

    def __array__(self, dtype: Any = None, copy: bool | None = None) -> UInt8Array:
        return np.stack([np.asarray(frame) for frame in self._frames])


def resized(image: UInt8Array, size: tuple[int, ...]) -> UInt8Array:
    """Resize an array to (height, width). Area averaging is fast for integer factors only, so it is halved first."""
    while image.shape[0] >= 2 * size[0] and image.shape[1] >= 2 * size[1]:
        image = _halved(image)
    return image if image.shape[:2] == size[:2] else cv2.resize(image, size[1::-1], interpolation=cv2.INTER_LINEAR)


def _part(planes: Planes, box: tuple[slice, slice]) -> Planes:
    """Views of a box in all planes. Its bounds in luma must be even."""
    luma, first, second = planes
    half = tuple(slice(each.start // 2, each.stop // 2) for each in box)
    return luma[box], first[half], second[half]


def as_planar(picture: Any, weights: Weights) -> Any:
    """Convert an RGB frame (H, W, 3) of even width and height; planar frames are returned unchanged."""
    if isinstance(picture, Planar):
        return picture
    height, width = picture.shape[:2]
    frame = Planar(np.empty((height * 3 // 2, width), np.uint8), weights)
    for plane, values in zip(frame.planes, planes_of(picture, weights), strict=True):
        plane[:] = values
    return frame


def planes_of(picture: UInt8Array, weights: Weights) -> Planes:
    """Convert RGB (H, W, 3) of even width and height to planes, limited range."""
    luma, *chroma = cv2.split(cv2.transform(picture, _from_rgb(weights)))
    first, second = (_moved(_halved(plane), -1) for plane in chroma)
    return cast(UInt8Array, luma), first, second


def rgb_of(planes: Planes, weights: Weights, *, full: bool) -> UInt8Array:
    """Convert planes to RGB (H, W, 3). Faster than the accurate path of libswscale, and within 2 levels of it.

    full: full instead of limited range.
    """
    luma, *chroma = planes
    merged = cv2.merge([luma, *(_upsampled(plane)[: luma.shape[0], : luma.shape[1]] for plane in chroma)])
    return cv2.transform(merged, _to_rgb(weights, full))


def _halved(plane: Any) -> UInt8Array:
    half = (plane.shape[1] // 2, plane.shape[0] // 2)
    return cv2.resize(plane, half, interpolation=cv2.INTER_AREA)


def _moved(chroma: UInt8Array, direction: Literal[-1, 1]) -> UInt8Array:
    """Shift samples by half a luma column: right to the middle of two columns (1), or back to the first (-1)."""
    moved = chroma.copy()
    if chroma.shape[1] > 1:
        here, beside = (np.s_[:, :-1], np.s_[:, 1:])[::direction]
        moved[here] = cv2.addWeighted(chroma[here], 0.75, chroma[beside], 0.25, 0)
    return moved


def _upsampled(chroma: UInt8Array) -> UInt8Array:
    """Upsample chroma to twice its resolution, linear."""
    wide = np.empty((chroma.shape[0], 2 * chroma.shape[1]), np.uint8)
    wide[:, ::2] = chroma
    if chroma.shape[1] > 1:
        # Halves are rounded down here and up below, so that colours do not drift when a video is converted often.
        wide[:, 1:-1:2] = cv2.addWeighted(chroma[:, :-1], 0.5, chroma[:, 1:], 0.5, -0.25)
    wide[:, -1] = chroma[:, -1]
    size = (wide.shape[1], 2 * wide.shape[0])
    return cv2.resize(wide, size, interpolation=cv2.INTER_LINEAR)


def _matrix(weights: Weights, full: bool) -> npt.NDArray[np.float64]:
    """(3, 3) matrix from Y, U - 128 and V - 128 to R, G and B, without the offset of luma."""
    red, blue = weights
    green = 1 - red - blue
    at_green = [1, -2 * blue * (1 - blue) / green, -2 * red * (1 - red) / green]
    matrix = np.array([[1, 0, 2 * (1 - red)], at_green, [1, 2 * (1 - blue), 0]])
    return matrix if full else matrix * [255 / 219, 255 / 224, 255 / 224]


@lru_cache(maxsize=16)
def _to_rgb(weights: Weights, full: bool) -> npt.NDArray[np.float64]:
    """(3, 4) matrix from Y, U, V and 1 to R, G and B."""
    # OpenCV rounds to 10 bits. The offset must match the rounded matrix, so that greys stay grey.
    matrix = np.rint(_matrix(weights, full) * 1024) / 1024
    offset = matrix @ [0.0 if full else 16.0, 128.0, 128.0]
    return np.concatenate([matrix, -offset[:, None]], 1)


@lru_cache(maxsize=16)
def _from_rgb(weights: Weights) -> npt.NDArray[np.float64]:
    """(3, 4) matrix from R, G, B and 1 to Y, U and V, limited range."""
    return np.concatenate([np.linalg.inv(_matrix(weights, full=False)), [[16.0], [128.0], [128.0]]], 1)
