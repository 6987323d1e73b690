"""Sample frames of a video."""

from pathlib import Path

import numpy as np

from motionveil import Window
from motionveil.video import can_reread

from .arrays import UInt8Array


def first_frames(
    source: str | Path | int, window: Window, *, seconds: float = 2.0, count: int = 6
) -> UInt8Array | None:
    """Sample up to `count` frames, evenly over the first `seconds` seconds.

    Returns:
        (T, H, W, 3) uint8 RGB, or None if the source can be read only once.
    """
    if not can_reread(source):
        return None
    with window.open(source) as reader:
        if not reader.rereadable:
            return None
        # Drop every other frame when there are too many: their total number is unknown, and they may be large.
        frames: list[UInt8Array] = []
        step = 1
        for clip in reader:
            for index, frame in enumerate(np.asarray(clip.frames), clip.start):
                if index % step == 0:
                    frames.append(frame)
                if len(frames) > 2 * count:
                    frames, step = frames[::2], 2 * step
            if clip.pts[-1] - reader.info.start >= seconds:
                break
    return np.stack([frames[i] for i in np.linspace(0, len(frames) - 1, min(count, len(frames))).astype(int)])
