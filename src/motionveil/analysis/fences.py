"""Paints over fences, nets and rails for the networks that find people. Behind them, even large people are missed."""

from collections.abc import Callable

import cv2
import numpy as np

from .. import imaging
from .._core.types import Float32Array, Picture
from ..inpainting import inpainted

FenceFinder = Callable[[Picture], Float32Array]
"""See `FenceSegmenter`."""

_SURE, _LEAST = 0.9, 0.015  # a frame has a fence if this probability is reached in this share of it
_FAINT, _SOLID = 0.05, 0.25  # probabilities from which a pixel is painted over in part, and altogether


def without_fence(frame: Picture, find: FenceFinder) -> Picture:
    """A frame (H, W, 3) uint8 RGB with its fence filled in from both sides; the frame itself if it has none."""
    if ((fence := find(frame)) >= _SURE).mean() < _LEAST:
        return frame
    opacity = ((fence - _FAINT) / (_SOLID - _FAINT)).clip(0, 1)
    filling = inpainted(imaging.resize_image(frame, fence.shape).astype(np.float32), 1 - opacity, 128)
    enlarged = imaging.resize_image(cv2.convertScaleAbs(filling), frame.shape)
    return imaging.blend(np.asarray(frame), enlarged, imaging.resize_map(opacity, frame.shape[:2]))
