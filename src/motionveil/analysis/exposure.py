"""Brightens dim frames for the analysis. Otherwise the networks miss people, and cuts and motion go unnoticed."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import replace
from functools import reduce

import cv2
import numpy as np

from .. import imaging
from .._core.types import Clip, Picture, UInt8Array

_WHITES, _GAINS = (48, 80, 120), (3.5, 2.1, 1.0)  # by the 99th percentile of a frame; more gain would raise only noise
_BLACK = 2  # the highest level in the bars around a picture
_ROOM = 9  # pixels of the thumbnail over which the gain falls off
_DOUBLING = 4.0  # seconds in which the gain may double in steady light


def gain_of(frame: Picture) -> float:
    """The factor, 1 or more, by which a frame (H, W, 3) is too dark."""
    return _measured(frame)[0]


def _measured(frame: Picture) -> tuple[float, float]:
    """The result of `gain_of`, and the median level between black bars."""
    levels = _levels(frame)[::2, ::2]
    picture = levels[levels.max(1) > _BLACK][:, levels.max(0) > _BLACK]
    median = float(np.median(picture)) if picture.size else 0
    return float(np.interp(np.percentile(levels, 99), _WHITES, _GAINS)), max(1.0, median)


def brightened(frame: Picture, gain: float) -> UInt8Array:
    """A frame (H, W, 3) uint8 RGB times a gain, which falls off around what is well lit: it may be a face."""
    if gain == 1:
        return np.asarray(frame)
    gains = (255 / cv2.dilate(_levels(frame).clip(1), np.ones((_ROOM + 2,) * 2, np.uint8))).clip(1, gain)
    steps = cv2.convertScaleAbs(cv2.blur(gains, (_ROOM, _ROOM)), alpha=64)
    factors = imaging.resize_image(cv2.merge([steps] * 3), frame.shape)
    return np.asarray(cv2.multiply(np.asarray(frame), factors, scale=1 / 64))


def _levels(frame: Picture) -> UInt8Array:
    """The brightest channel of a thumbnail."""
    return reduce(np.maximum, np.moveaxis(imaging.resize_image(frame, (90, 160)), 2, 0))


def well_exposed(clips: Iterable[Clip]) -> Iterator[tuple[Clip, list[float]]]:
    """Yield each clip of a video with brightened frames, and their gains.

    The gain jumps only as far as the light does. Any other jump would look like a cut, and like other clothes.
    """
    last: tuple[float, float, float] | None = None
    for clip in clips:
        gains = list[float]()
        for time, (wanted, median) in zip(map(float, clip.pts), map(_measured, clip.frames), strict=True):
            then, gain, light = last or (time, wanted, median)
            (low, high), drift = sorted((gain, gain * light / median)), 2 ** min(abs(time - then) / _DOUBLING, 2)
            gains.append(min(max(wanted, low / drift), high * drift))
            last = time, gains[-1], median
        is_dim = max(gains, default=1) > 1
        yield replace(clip, frames=np.stack([*map(brightened, clip.frames, gains)])) if is_dim else clip, gains
