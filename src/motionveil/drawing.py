"""Draws overlays, labelled tiles and contact sheets."""

from collections.abc import Sequence
from pathlib import Path

import cv2
import numpy as np

from . import imaging
from ._core.atomic_files import write_file
from ._core.errors import OutputError
from ._core.types import Float32Array, UInt8Array

_FONT = cv2.FONT_HERSHEY_SIMPLEX
_BAR = 22  # height of caption bars in pixels


def overlay(frame: UInt8Array, saliency: Float32Array) -> UInt8Array:
    """The frame in greyscale, with saliency (H, W) in [0, 1] overlaid from dark violet (low) to yellow (high)."""
    muted = cv2.cvtColor(cv2.cvtColor(frame, cv2.COLOR_RGB2GRAY), cv2.COLOR_GRAY2RGB)
    heat = cv2.cvtColor(
        cv2.applyColorMap(cv2.convertScaleAbs(saliency, alpha=255), cv2.COLORMAP_INFERNO), cv2.COLOR_BGR2RGB
    )
    return np.asarray(imaging.blend(muted, heat, (saliency * np.float32(1.5)).clip(0, 1) * np.float32(0.65)))


def outline(picture: UInt8Array, box: Sequence[float]) -> None:
    """Draw a rectangle around a box (left, top, width, height), in place."""
    left, top, width, height = box
    cv2.rectangle(picture, (round(left), round(top)), (round(left + width), round(top + height)), (255, 70, 70), 2)


def labelled(picture: UInt8Array, text: str) -> UInt8Array:
    """The image with a caption bar above it."""
    bar = np.full((_BAR, picture.shape[1], 3), 24, np.uint8)
    cv2.putText(bar, text, (6, 15), _FONT, 0.45, (235, 235, 235), 1, cv2.LINE_AA)
    return np.vstack([bar, picture])


def thumbnail(picture: UInt8Array, height: int) -> UInt8Array:
    """The image resized to this height, with its aspect ratio kept."""
    return imaging.resize_image(picture, (height, max(1, round(picture.shape[1] * height / picture.shape[0]))))


def contact_sheet(rows: Sequence[tuple[str, Sequence[tuple[str, UInt8Array]]]], *, height: int = 180) -> UInt8Array:
    """Rows of labelled images, each row with a heading; images are resized to one height."""
    drawn = []
    for heading, pictures in rows:
        tiles = [labelled(thumbnail(picture, height), text) for text, picture in pictures]
        row = np.hstack([np.pad(tile, [(0, 4), (0, 4), (0, 0)]) for tile in tiles])
        drawn.append(labelled(row, heading) if heading else row)
    width = max(row.shape[1] for row in drawn)
    return np.vstack([np.pad(row, [(0, 0), (0, width - row.shape[1]), (0, 0)]) for row in drawn])


def encode_image(picture: UInt8Array, suffix: str) -> bytes:
    """Encode (H, W, 3) RGB or (H, W) grey uint8 in this format. Raises OutputError if it is not supported."""
    if picture.ndim == 3:
        picture = cv2.cvtColor(picture, cv2.COLOR_RGB2BGR)
    try:
        done, data = cv2.imencode(suffix, picture)
    except cv2.error:
        done, data = False, None
    if not done or data is None:
        raise OutputError(f"cannot write images as {suffix or 'a file without extension'}; use .png or .jpg")
    return data.tobytes()


def write_image(path: str | Path, picture: UInt8Array, *, private: bool = False) -> None:
    """Write (H, W, 3) RGB or (H, W) grey uint8 by file extension. private: see `atomic_files.move_into_place`."""
    path = Path(path)
    write_file(path, encode_image(picture, path.suffix), private=private)
