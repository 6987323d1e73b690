"""Follows objects through a video, and writes their mask."""

from collections.abc import Sequence
from math import inf
from pathlib import Path

import numpy as np

from .. import imaging
from .._core.errors import OptionError
from .._core.types import Clip
from ..networks.hub_detector import load_follower
from ..rendering.selection import Pick
from ..video import Encoding, VideoWriter, can_reread, check_target, source_name
from .runner import OnProgress, Run, Window

FOLLOWER = "facebook/sam2.1-hiera-tiny"


def follow_objects(
    source: str | Path | int,
    target: str | Path,
    points: Sequence[Pick],
    *,
    until: float = inf,
    segmenter: str = FOLLOWER,
    overwrite: bool = False,
    on_progress: OnProgress | None = None,
) -> int:
    """Write a mask video in which objects are white, for `Where.keep_masks`. Returns the number of frames with any.

    Args:
        source: A video, an image, or a folder or sequence of images.
        target: The mask, with as many frames; see `VideoWriter`.
        points: One on each object. It is followed from that time on.
        until: The time in seconds from which the mask is black.
        segmenter: A SAM 2 network: its name on the Hugging Face hub, or a folder. Nothing is downloaded.
        overwrite: Replace an existing target.
        on_progress: Called as the work advances.

    Raises:
        MotionveilError: If a point is outside the video, or a file or the network cannot be used.

    Example:
        ```
        follow_objects("film.mp4", "ball.mp4", [Pick(652, 320, time=0.0)])
        obfuscate_video("film.mp4", "veiled.mp4", where=Where(keep_masks=("ball.mp4",)))
        ```
    """
    if not points or not all(0 <= each.time < until for each in points):
        raise OptionError("give a point on each object, at a time from 0 seconds and before following ends")
    if not can_reread(source):
        raise OptionError(f"{source_name(source)} can be read only once, so a mask is of no use; record it first")
    check_target(target, [source], overwrite)
    with (
        Run(source, Window(), on_progress=on_progress) as run,
        VideoWriter(target, run.info, encoding=Encoding(overwrite=overwrite)) as writer,
    ):
        size, count = (run.info.height, run.info.width), 0
        for each in points:
            each.check_inside(size)
        follow, waiting = load_follower(segmenter).begin(), [*points]
        for clip in run.reader:
            for frame, time in zip(clip.frames, clip.pts, strict=True):
                due = [each for each in waiting if each.is_due(float(time)) and time < until]
                waiting, mask = [each for each in waiting if each not in due], np.zeros((1, *size, 3), np.uint8)
                if len(waiting) < len(points) and time < until:
                    logits = follow(np.asarray(frame), [(each.x / size[1], each.y / size[0]) for each in due])
                    mask[0, imaging.resize_map(logits, size) > 0] = 255
                writer.write(Clip(mask, run.done, (time,)))
                count += bool(mask.any())
                run.advance(1)
        if waiting:
            raise OptionError(f"there is no frame to follow from {waiting[0].time:g} s; choose an earlier time")
    return count
