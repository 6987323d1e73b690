"""Obfuscation of arrays, for programs that read and write video themselves."""

from collections.abc import Iterable, Iterator, Sequence
from fractions import Fraction
from itertools import islice
from typing import Any, Literal

import numpy as np

from .._core.errors import InputError, OptionError
from .._core.types import Clip, UInt8Array, VideoInfo
from ..fillers import Filler
from ..obfuscation.methods import build_obfuscator
from ..obfuscation.networks import Networks
from ..obfuscation.obfuscators import Obfuscator
from ..obfuscation.presets import Preset
from ..rendering.selection import Where

Channels = Literal["rgb", "bgr"]  # order of the channels; that of OpenCV is "bgr"


def obfuscate_frames(
    frames: Iterable[UInt8Array],
    *,
    frame_rate: float = 25.0,
    channels: Channels = "rgb",
    hide: str | Sequence[str] | None = None,
    where: Where | None = None,
    preset: str | Preset | None = None,
    filler: str | Filler | None = None,
    obfuscator: Obfuscator | None = None,
    networks: Networks | None = None,
    seed: int | None = None,
) -> Iterator[UInt8Array]:
    """Obfuscate the frames of one video, one by one, for programs that read and write video themselves.

    The first result is delayed by up to two seconds of frames, because people are covered from before their first
    detection. Pass the frames of one video only; motion is estimated from each frame to the next.

    Args:
        frames: (H, W, 3) uint8 arrays, all of one size.
        frame_rate: Frames per second, for all settings in seconds.
        channels: "rgb" or, as in OpenCV, "bgr"; also the order of the results.
        hide: Names of templates and groups. Default: 'person'.
        where: A complete description of the regions, instead of `hide`.
        preset: Settings of the method. Default: 'secure'.
        filler: What to replace pixels with, by its name in `FILLERS` or as an object. Default: the preset's.
        obfuscator: Any method of your own, instead of the above.
        networks: The networks of a preset, loaded once for several videos, instead of `preset`.
        seed: Makes the noise reproducible, for experiments.

    Yields:
        The same number of arrays, of the same size.

    Raises:
        MotionveilError: If the arguments are invalid; the message names the fix.

    Example:
        ```
        for veiled in obfuscate_frames(frames, frame_rate=30, channels="bgr"):
            cv2.imshow("veiled", veiled)
        ```
    """
    method = obfuscator or build_obfuscator(
        hide=hide, where=where, preset=preset, filler=filler, networks=networks, seed=seed
    )
    if not frame_rate > 0:
        raise OptionError(f"the frame rate must be above 0, not {frame_rate}")
    return _obfuscated(method, frames, Fraction(frame_rate).limit_denominator(1001), _order(channels))


def obfuscate_image(
    image: UInt8Array,
    *,
    channels: Channels = "rgb",
    hide: str | Sequence[str] | None = None,
    where: Where | None = None,
    preset: str | Preset | None = None,
    filler: str | Filler | None = None,
    networks: Networks | None = None,
    seed: int | None = None,
) -> UInt8Array:
    """Obfuscate one image, (H, W, 3) uint8.

    Keyword arguments are the same as for `obfuscate_frames`.

    Returns:
        (H, W, 3) uint8, a new array.

    Raises:
        MotionveilError: If the arguments are invalid; the message names the fix.

    Example:
        ```
        veiled = obfuscate_image(read_picture("photo.jpg"), hide="face")
        ```
    """
    info = VideoInfo(0, 0, Fraction(25), 1, None, "image", "rgb24", is_image=True)
    method = build_obfuscator(
        hide=hide, where=where, preset=preset, filler=filler, networks=networks, seed=seed, info=info
    )
    (result,) = _obfuscated(method, [image], Fraction(25), _order(channels))
    return result


def _order(channels: Channels) -> slice:
    """The slice that converts between this order of channels and RGB, in either direction."""
    if channels not in ("rgb", "bgr"):
        raise OptionError(f"channels must be 'rgb' or 'bgr', not {channels!r}")
    return slice(None, None, -1 if channels == "bgr" else 1)


def _obfuscated(method: Obfuscator, frames: Iterable[Any], rate: Fraction, order: slice) -> Iterator[UInt8Array]:
    for clip in method.stream(_clips(frames, rate, order)):
        for frame in clip.frames:
            yield np.ascontiguousarray(frame[..., order])


def _clips(frames: Iterable[Any], rate: Fraction, order: slice) -> Iterator[Clip]:
    """Validate frames, and group them into short RGB clips."""
    start, shape, remaining = 0, None, iter(frames)
    while group := list(islice(remaining, 4)):
        for index, frame in enumerate(group, start):
            if not isinstance(frame, np.ndarray) or frame.ndim != 3 or frame.shape[2] != 3 or frame.dtype != np.uint8:
                what = f"{getattr(frame, 'shape', type(frame).__name__)} {getattr(frame, 'dtype', '')}".strip()
                raise InputError(f"frame {index} must be a (H, W, 3) uint8 array, not {what}; convert it first")
            shape = shape or frame.shape
            if frame.shape != shape:
                size = f"{frame.shape[1]}x{frame.shape[0]}"
                raise InputError(f"frame {index} is {size}, unlike the others; resize it first")
        pts = tuple((start + index) / rate for index in range(len(group)))
        yield Clip(np.ascontiguousarray(np.stack(group)[..., order]), start, pts)
        start += len(group)
    if not start:
        raise InputError("there are no frames to obfuscate")
