"""Obfuscation of arrays, for programs that read and write video themselves."""

from collections.abc import Iterable, Iterator
from fractions import Fraction
from typing import Any, Literal

import numpy as np

from .._core.errors import InputError, OptionError
from .._core.types import Clip, UInt8Array
from .methods import Wanted, build_obfuscator, where_in
from .obfuscation import Options


def obfuscate_frames(
    frames: Iterable[UInt8Array], *, frame_rate: float = 25.0, channels: Literal["rgb", "bgr"] = "rgb", **options: Any
) -> Iterator[UInt8Array]:
    """Obfuscate the frames of one video. Results come up to two seconds and three frames later.

    Args:
        frames: (H, W, 3) uint8 arrays, all of one size.
        frame_rate: Frames per second.
        channels: Their order, also in the results; that of OpenCV is "bgr".
        options: What to hide and how, see `Options`.

    Raises:
        MotionveilError: If the arguments are invalid; the message names the fix.

    Example:
        ```
        veiled = list(obfuscate_frames(frames, frame_rate=30, hide="head"))
        ```
    """
    given = Options(**options)
    if not frame_rate > 0 or channels not in ("rgb", "bgr"):
        raise OptionError("the frame rate must be above 0, and the channels 'rgb' or 'bgr'")
    wanted, order = (
        Wanted.of(given.where or where_in(None, hide=given.hide), given.library),
        -1 if channels == "bgr" else 1,
    )
    method = given.obfuscator or build_obfuscator(
        wanted, given.filler_for(wanted.where, None), given.settings, networks=given.loaded
    )
    clips = _clips(frames, Fraction(frame_rate).limit_denominator(1001), order)
    return (np.ascontiguousarray(frame[..., ::order]) for clip in method.stream(clips) for frame in clip.frames)


def obfuscate_image(image: UInt8Array, **options: Any) -> UInt8Array:
    """Obfuscate one image, (H, W, 3) uint8. Takes the keyword arguments of `obfuscate_frames`.

    Example:
        ```
        veiled = obfuscate_image(read_picture("photo.jpg"), hide="face")
        ```
    """
    (result,) = obfuscate_frames([image], **options)
    return result


def _clips(frames: Iterable[Any], rate: Fraction, order: int) -> Iterator[Clip]:
    shape = None
    for index, frame in enumerate(frames):
        if not isinstance(frame, np.ndarray) or frame.ndim != 3 or frame.shape[2] != 3 or frame.dtype != np.uint8:
            what = f"{getattr(frame, 'shape', type(frame).__name__)} {getattr(frame, 'dtype', '')}".strip()
            raise InputError(f"frame {index} must be a (H, W, 3) uint8 array, not {what}; convert it first")
        if frame.shape != (shape := shape or frame.shape):
            raise InputError(f"frame {index} is {frame.shape[1]}x{frame.shape[0]}, unlike the others; resize it first")
        yield Clip(frame[None, ..., ::order].copy(), index, (index / rate,))
    if shape is None:
        raise InputError("there are no frames to obfuscate")
