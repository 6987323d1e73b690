"""Black bars are not part of the picture: neither figures nor background reach into them."""

import numpy as np

from .. import imaging
from .._core.types import Inset, Mask, UInt8Array

_BLACK, _EDGE = 14, 3  # the brightest level of a bar, and the width of its edge in pixels
_STEP = 8  # between the pixels of a row that are looked at


def bars_of(inset: Inset | None, size: tuple[int, ...]) -> Mask:
    """The mask (height, width) of the bars that a whole video has."""
    bars = np.full(size[:2], inset is not None)
    bars[inset.slices_in(size) if inset else ...] = False
    return bars


def restore_bars(picture: UInt8Array, frame: UInt8Array, hidden: Mask) -> None:
    """Continue the bars of a frame (H, W, 3) through its hidden cells (rows, columns), in a picture of its size.

    This is for those that no `Inset` describes: they may last for only some shots, or have subtitles.
    """
    visible = imaging.resize_map((~hidden).view(np.uint8), frame.shape).view(bool)
    for axis in (0, 1):
        pixels, known = frame.swapaxes(0, axis)[:, ::_STEP], visible.swapaxes(0, axis)[:, ::_STEP]
        first, last = _height(pixels, known), _height(pixels[::-1], known[::-1])
        if first and last and abs(first - last) <= _EDGE + 0.2 * first:  # one alone may be the sky at night
            picture.swapaxes(0, axis)[np.arange(-last, first)] = np.median(pixels[0][known[0]], 0)


def _height(pixels: UInt8Array, visible: Mask) -> int:
    """The number of black rows at the top of an image (h, w, 3), if they end in a straight edge; or else 0."""
    if not visible[0].any() or pixels[0][visible[0]].max() > _BLACK:
        return 0
    bright = ((pixels[..., 1] > _BLACK) & visible).sum(1) / visible.sum(1).clip(1)
    height = int((bright > 0.1).argmax())
    return height if bright[height : height + _EDGE + 1].max() > 0.6 and visible[height - 1].mean() > 0.2 else 0
