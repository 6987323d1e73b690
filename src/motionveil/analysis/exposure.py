"""Brightens dim frames for the analysis. Otherwise the networks miss people, and cuts and motion go unnoticed."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import replace
from functools import reduce

import cv2
import numpy as np

from .. import imaging
from .._core.types import Clip, Picture, UInt8Array

_WHITE = 170  # level to which the highlights of a dim frame are raised
_ROOM = 9  # pixels of the thumbnail over which the gain falls off
_GAINS = 1.4, 3.5  # the least change of gain, and the largest gain, beyond which there is mostly noise


def gain_of(frame: Picture, last: float = 1.0) -> float:
    """The factor, 1 or more, by which a frame (H, W, 3) is too dark.

    last: that of the frame before. It is kept while it fits, as each change looks like motion and like other clothes.
    """
    (step, most), highlights = _GAINS, np.percentile(_levels(frame), (99, 90)).clip(1)
    ideal, bearable = (_WHITE / highlights).clip(1, most).tolist()
    return last if ideal / step < last < bearable * step else float(ideal if ideal >= step else 1)


def brightened(frame: Picture, gain: float) -> UInt8Array:
    """A frame (H, W, 3) uint8 RGB times a gain, which falls off around what is well lit: it may be a face."""
    if gain == 1:
        return np.asarray(frame)
    gains = (255 / cv2.dilate(_levels(frame).clip(1), np.ones((_ROOM + 2,) * 2, np.uint8))).clip(1, gain)
    sixteenths = cv2.convertScaleAbs(cv2.blur(gains, (_ROOM, _ROOM)), alpha=16)
    factors = imaging.resize_image(cv2.merge([sixteenths] * 3), frame.shape)
    return np.asarray(cv2.multiply(np.asarray(frame), factors, scale=1 / 16))


def _levels(frame: Picture) -> UInt8Array:
    """The brightest channel of a thumbnail."""
    return reduce(np.maximum, np.moveaxis(imaging.resize_image(frame, (90, 160)), 2, 0))


def well_exposed(clips: Iterable[Clip]) -> Iterator[tuple[Clip, list[float]]]:
    """Yield each clip of a video with brightened frames, and their gains."""
    gain = 1.0
    for clip in clips:
        gains = [gain := gain_of(frame, gain) for frame in clip.frames]
        is_dim = max(gains, default=1) > 1
        yield replace(clip, frames=np.stack([*map(brightened, clip.frames, gains)])) if is_dim else clip, gains
