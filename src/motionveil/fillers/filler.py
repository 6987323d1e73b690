"""The filler interface and the stateless fillers: colours, blur, pixelation, inpainting."""

import re
from abc import abstractmethod
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from math import ceil, sqrt
from typing import Any, Protocol

import numpy as np

from .. import ops
from .._core.errors import OptionError
from .._core.types import Clip, DeviceFrames, Float32Array, UInt8Array

Colour = str | tuple[int, int, int]

# Grey is the mean of the default noise, so that attacks on both can be compared.
_COLOURS = {"black": (0, 0, 0), "grey": (115, 115, 115), "white": (255, 255, 255)}
_REFERENCE_SIDE = 224  # reference short side for blur and cell sizes, as in the paper; they scale with the frame


class Filler(Protocol):
    """Generates replacement pixels. Holds settings only; the state for one video lives in the generator of `stream`.

    Example:
        ```
        filler: Filler = SolidColour(colour="black")
        ```
    """

    @property
    def independent(self) -> bool:
        """Whether pixels at opacity 1 reveal nothing about the original but motion and outline."""
        ...

    def stream(self, clips: Iterable[Clip]) -> Iterator[DeviceFrames]:
        """The filling (T, H, W, 3) uint8 for each clip (with `flow_to_previous` and `opacity`)."""
        ...


def _filled(clip: Clip, fill: Callable[[UInt8Array, Float32Array], UInt8Array]) -> DeviceFrames:
    """Apply a function to each frame (H, W, 3) of a clip and its opacity, on the CPU."""
    assert clip.opacity is not None
    frames = zip(clip.frames, clip.opacity, strict=True)
    filled = [fill(ops.to_host(frame), ops.to_host(opacity)) for frame, opacity in frames]
    return ops.stack(filled)


@dataclass(kw_only=True, eq=False)
class SolidColour(Filler):
    """A fixed colour.

    Args:
        colour: (red, green, blue) from 0 to 255, ``#rrggbb``, or black, grey, white.

    Raises:
        OptionError: For an invalid colour.

    Example:
        ```
        obfuscate_video("film.mp4", "out.mp4", filler=SolidColour(colour="black"))
        ```
    """

    independent = True

    colour: Colour = "grey"

    def __post_init__(self) -> None:
        self.colour = _parse(self.colour)

    def stream(self, clips: Iterable[Clip]) -> Iterator[DeviceFrames]:
        """Frames of that colour."""
        for clip in clips:
            yield np.full(tuple(clip.frames.shape), self.colour, np.uint8)


def _parse(colour: Any) -> tuple[int, int, int]:
    if isinstance(colour, str):
        if colour in _COLOURS:
            return _COLOURS[colour]
        if re.fullmatch(r"#[0-9a-fA-F]{6}", colour):
            red, green, blue = bytes.fromhex(colour[1:])
            return red, green, blue
    elif len(colour) == 3 and all(isinstance(part, int) and 0 <= part <= 255 for part in colour):
        return colour[0], colour[1], colour[2]
    raise OptionError(f"invalid colour {colour!r}; use #rrggbb, or choose from {', '.join(_COLOURS)}")


@dataclass(eq=False)
class MeanFill(Filler):
    """The mean colour of the region, frame by frame (the baseline ``mask`` of Ilic et al., CVPR 2024, Sec. 4.1).

    Example:
        ```
        obfuscate_video("film.mp4", "out.mp4", filler=MeanFill())
        ```
    """

    independent = False

    def stream(self, clips: Iterable[Clip]) -> Iterator[DeviceFrames]:
        """Frames of the mean colour of the covered pixels; of the whole frame if there are none."""

        def fill(frame: UInt8Array, opacity: Float32Array) -> UInt8Array:
            weights = opacity if opacity.any() else opacity + 1
            return np.full_like(frame, np.rint(np.tensordot(weights, np.asarray(frame, np.float32), 2) / weights.sum()))

        for clip in clips:
            yield _filled(clip, fill)


@dataclass(kw_only=True, eq=False)
class Inpainting(Filler):
    """Inpainting with Telea's fast marching method (2004), from OpenCV. Uses only pixels of opacity 0.

    Frames that are covered completely become grey.

    Args:
        short_side: Short side in pixels at which frames are processed, as the method is slow and its output smooth.

    Raises:
        OptionError: For a short side below 16 pixels.

    Example:
        ```
        obfuscate_video("film.mp4", "out.mp4", filler=Inpainting())
        ```
    """

    independent = True

    short_side: int = 160

    def __post_init__(self) -> None:
        if self.short_side < 16:
            raise OptionError(f"inpainting needs a short side of at least 16 pixels, not {self.short_side}")

    def stream(self, clips: Iterable[Clip]) -> Iterator[DeviceFrames]:
        """The frames with covered pixels inpainted."""
        for clip in clips:
            yield _filled(clip, lambda frame, opacity: ops.inpaint(frame, opacity > 0, self.short_side))


class _Reduced(Filler):
    """A filling computed from the original image, which can be partly reversed."""

    independent = False
    relative: float | None = None

    def stream(self, clips: Iterable[Clip]) -> Iterator[DeviceFrames]:
        largest = 0.0

        def fill(frame: UInt8Array, opacity: Float32Array) -> UInt8Array:
            nonlocal largest
            if self.relative is not None:
                # The size shrinks slowly, so that people are not blurred less when they turn aside.
                largest = max(sqrt(float(opacity.sum()) or opacity.size), 0.98 * largest)
            return self._reduce(frame, largest)

        for clip in clips:
            yield _filled(clip, fill)

    @abstractmethod
    def _reduce(self, frame: UInt8Array, region: float) -> UInt8Array:
        """Reduce a frame (H, W, 3). region: the square root of its area in pixels, if `relative` is used."""


@dataclass(kw_only=True, eq=False)
class GaussianBlur(_Reduced):
    """Gaussian blur.

    Args:
        sigma: Standard deviation in pixels of a frame whose short side is 224.
        kernel: Full width of the filter in the same unit; None for at least six standard deviations.
        relative: Standard deviation as a fraction of the size of the region (the square root of its area) instead.

    Raises:
        OptionError: For values of 0 or less.

    Example:
        ```
        obfuscate_video("film.mp4", "out.mp4", filler=GaussianBlur(sigma=12))
        ```
    """

    sigma: float = 10.0
    kernel: int | None = None
    relative: float | None = None

    def __post_init__(self) -> None:
        if not all(value is None or value > 0 for value in (self.sigma, self.kernel, self.relative)):
            raise OptionError("sigma, kernel and relative of the blur must be above 0")

    def _reduce(self, frame: UInt8Array, region: float) -> UInt8Array:
        scale = min(frame.shape[:2]) / _REFERENCE_SIDE
        sigma = self.sigma * scale if self.relative is None else max(self.relative * region, 0.3)
        width = 6 * sigma if self.kernel is None or self.relative is not None else self.kernel * scale
        # Kernels over twice the frame size make no difference, and OpenCV does not support them.
        width, sigma = (min(value, 2.0 * max(frame.shape[:2])) for value in (width, sigma))
        return ops.smooth(frame, sigma, 2 * ceil((width - 1) / 2) + 1)


@dataclass(kw_only=True, eq=False)
class Pixelation(_Reduced):
    """Pixelation by average pooling.

    Args:
        cell: Cell size in pixels of a frame whose short side is 224.
        relative: Number of cells along the size of the region (the square root of its area) instead.

    Raises:
        OptionError: For cells smaller than 1 pixel, or `relative` of 0 or less.

    Example:
        ```
        obfuscate_video("film.mp4", "out.mp4", filler=Pixelation(cell=24))
        ```
    """

    cell: float = 16.0
    relative: float | None = None

    def __post_init__(self) -> None:
        if not self.cell >= 1 or (self.relative is not None and not self.relative > 0):
            raise OptionError("cell of the pixelation must be at least 1 pixel, and relative above 0")

    def _reduce(self, frame: UInt8Array, region: float) -> UInt8Array:
        cell = self.cell * min(frame.shape[:2]) / _REFERENCE_SIDE if self.relative is None else region / self.relative
        return _resampled(frame, max(cell, 1.0), "area", "nearest")


@dataclass(kw_only=True, eq=False)
class Resampling(_Reduced):
    """Downsampling followed by upsampling to the original size.

    Args:
        short_side: Short side of the downsampled frame in pixels.
        factor: Downsampling factor, as an alternative to `short_side`.
        interpolation: Upsampling method, a name in `ops.INTERPOLATIONS`. Downsampling is by area average, or by
            nearest neighbour with 'nearest'.

    Raises:
        OptionError: For an empty size, a factor below 1 or an unknown method.

    Example:
        ```
        obfuscate_video("film.mp4", "out.mp4", filler=Resampling(short_side=16))
        ```
    """

    short_side: int = 32
    factor: float | None = None
    interpolation: ops.Interpolation = "linear"

    def __post_init__(self) -> None:
        if self.short_side < 1:
            raise OptionError(f"the short side must be at least 1 pixel, not {self.short_side}")
        if self.factor is not None and not self.factor >= 1:
            raise OptionError(f"the factor must be at least 1, not {self.factor:g}; frames cannot be made larger")
        if self.interpolation not in ops.INTERPOLATIONS:
            known = ", ".join(ops.INTERPOLATIONS)
            raise OptionError(f"unknown interpolation {self.interpolation!r}; choose from {known}")

    def _reduce(self, frame: UInt8Array, region: float) -> UInt8Array:
        factor = max(1.0, min(frame.shape[:2]) / self.short_side) if self.factor is None else self.factor
        return _resampled(frame, factor, "nearest" if self.interpolation == "nearest" else "area", self.interpolation)


def _resampled(frame: UInt8Array, factor: float, down: ops.Interpolation, up: ops.Interpolation) -> UInt8Array:
    """Downsample a frame by a factor, then upsample it back."""
    height, width = frame.shape[:2]
    small = ops.resample_image(frame, (max(1, round(height / factor)), max(1, round(width / factor))), down)
    return ops.resample_image(small, (height, width), up)
