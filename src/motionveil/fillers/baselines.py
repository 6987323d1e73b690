"""Fillers without a memory: a colour, inpainting, blur, pixelation."""

import re
from abc import ABC, abstractmethod
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from math import ceil
from typing import Literal

import cv2
import numpy as np

from .. import imaging
from .._core.errors import OptionError
from .._core.types import Clip, Float32Array, Frames, UInt8Array
from ..inpainting import inpainted

_COLOURS = {"black": "#000000", "grey": "#737373", "white": "#ffffff"}
_REFERENCE_SIDE = 224  # the short side for which blur and cells are given, as in the paper; they scale with the frame


class _PerFrame(ABC):
    independent = False

    def stream(self, clips: Iterable[Clip]) -> Iterator[Frames]:
        """The filling of each clip."""
        for clip in clips:
            yield np.stack([self._fill(np.asarray(frame), opacity) for frame, opacity, _, _ in clip.per_frame()])

    @abstractmethod
    def _fill(self, frame: UInt8Array, opacity: Float32Array) -> UInt8Array:
        """The filling (H, W, 3) of one frame."""


@dataclass(kw_only=True, eq=False)
class SolidColour:
    """One colour: ``#rrggbb``, black, grey or white."""

    independent = True

    colour: str = "grey"

    def __post_init__(self) -> None:
        if not re.fullmatch(r"#[0-9a-fA-F]{6}", _COLOURS.get(self.colour, self.colour)):
            raise OptionError(f"invalid colour {self.colour!r}; use #rrggbb, or choose from {', '.join(_COLOURS)}")

    def stream(self, clips: Iterable[Clip]) -> Iterator[Frames]:
        """Frames of that colour."""
        colour = [*bytes.fromhex(_COLOURS.get(self.colour, self.colour)[1:])]
        return (np.full(clip.frames.shape, colour, np.uint8) for clip in clips)


@dataclass(eq=False)
class Inpainting(_PerFrame):
    """The surroundings, continued smoothly. Frames that are covered completely become grey."""

    independent = True

    def _fill(self, frame: UInt8Array, opacity: Float32Array) -> UInt8Array:
        visible = ~imaging.dilate(opacity > 0, 2)  # chroma reaches beyond the cover
        return cv2.convertScaleAbs(inpainted(frame.astype(np.float32), visible, 115))


@dataclass(eq=False)
class MeanFill(_PerFrame):
    """The mean colour of the region, frame by frame (the baseline ``mask`` of Ilic et al., CVPR 2024, Sec. 4.1)."""

    def _fill(self, frame: UInt8Array, opacity: Float32Array) -> UInt8Array:
        weights = opacity if opacity.any() else opacity + 1
        return np.full_like(frame, np.rint(np.tensordot(weights, frame.astype(np.float32), 2) / weights.sum()))


@dataclass(kw_only=True, eq=False)
class GaussianBlur(_PerFrame):
    """A blur of this standard deviation, and optionally this filter width, in pixels at a short side of 224."""

    sigma: float = 10.0
    kernel: int | None = None

    def __post_init__(self) -> None:
        if not all(value is None or value > 0 for value in (self.sigma, self.kernel)):
            raise OptionError("sigma and kernel of the blur must be above 0")

    def _fill(self, frame: UInt8Array, opacity: Float32Array) -> UInt8Array:
        scale, most = min(frame.shape[:2]) / _REFERENCE_SIDE, 2.0 * max(frame.shape[:2])
        width, sigma = (min(value * scale, most) for value in (self.kernel or 6 * self.sigma, self.sigma))
        return imaging.smooth(frame, sigma, 2 * ceil((width - 1) / 2) + 1)


@dataclass(kw_only=True, eq=False)
class Pixelation(_PerFrame):
    """Average pooling in cells of this size, in pixels at a short side of 224."""

    cell: float = 16.0

    def __post_init__(self) -> None:
        if not self.cell >= 1:
            raise OptionError("the cell of the pixelation must be at least 1 pixel")

    def _fill(self, frame: UInt8Array, opacity: Float32Array) -> UInt8Array:
        return _resampled(frame, self.cell * min(frame.shape[:2]) / _REFERENCE_SIDE, cv2.INTER_NEAREST_EXACT)


@dataclass(kw_only=True, eq=False)
class Resampling(_PerFrame):
    """Downsampling by a factor, or else to a short side in pixels, and upsampling (Wu et al., TPAMI 2020)."""

    short_side: int = 32
    factor: float | None = None
    interpolation: Literal["nearest", "linear", "cubic"] = "linear"

    def __post_init__(self) -> None:
        if not (self.short_side >= 1 and (self.factor is None or self.factor >= 1)):
            raise OptionError("the short side and the factor must be at least 1")

    def _fill(self, frame: UInt8Array, opacity: Float32Array) -> UInt8Array:
        upsampling = getattr(cv2, f"INTER_{self.interpolation.upper()}")
        return _resampled(frame, self.factor or min(frame.shape[:2]) / self.short_side, upsampling)


def _resampled(frame: UInt8Array, factor: float, upsampling: int) -> UInt8Array:
    size = [max(1, round(side / max(factor, 1.0))) for side in frame.shape[1::-1]]
    small = cv2.resize(frame, size, interpolation=cv2.INTER_AREA)
    return cv2.resize(small, frame.shape[1::-1], interpolation=upsampling)
