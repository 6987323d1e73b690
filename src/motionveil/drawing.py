"""Draws overlays, labelled tiles and contact sheets."""

from collections.abc import Sequence
from functools import cache
from pathlib import Path
from typing import cast

import cv2
import numpy as np

from . import ops
from ._core.atomic_files import write_file
from ._core.errors import OutputError
from ._core.types import Float32Array, Point, UInt8Array

_FONT = cv2.FONT_HERSHEY_SIMPLEX
_BAR = 22  # height of caption bars in pixels
_STEPS = (15, 6, 4, 11, 13, 6)  # colours of the Middlebury wheel from red to yellow, green, cyan, blue, magenta, red


def overlay(frame: UInt8Array, saliency: Float32Array, *, begin: float | None = None) -> UInt8Array:
    """The frame in greyscale, with saliency (H, W) in [0, 1] overlaid from dark violet (low) to yellow (high).

    begin: saliency up to which nothing is overlaid, less than 1; with it, a legend is drawn in the lower left corner.
    """
    if begin is not None:
        saliency = ((saliency - begin) / (1 - begin)).clip(0, 1).astype(np.float32)
    muted = cast(UInt8Array, cv2.cvtColor(ops.grey(frame), cv2.COLOR_GRAY2RGB))
    shown = ops.blend(muted, _heat(saliency), np.clip(saliency * np.float32(1.5), 0, 1) * np.float32(0.65))
    return shown if begin is None else _with_legend(shown, begin)


def _heat(saliency: Float32Array) -> UInt8Array:
    colours = cv2.applyColorMap((np.clip(saliency, 0, 1) * 255).astype(np.uint8), cv2.COLORMAP_INFERNO)
    return cast(UInt8Array, cv2.cvtColor(colours, cv2.COLOR_BGR2RGB))


def _with_legend(picture: UInt8Array, begin: float) -> UInt8Array:
    """The colours of saliency from `begin` to 1, in the lower left corner; readable in thumbnails too."""
    ramp = _heat(np.tile(np.linspace(0, 1, 60, dtype=np.float32), (12, 1)))
    bar = np.hstack([np.full((12, 30, 3), 24, np.uint8), ramp, np.full((12, 14, 3), 24, np.uint8)])
    for text, left in ((f"{begin:.2f}", 2), ("1", 93)):
        cv2.putText(bar, text, (left, 10), _FONT, 0.33, (235, 235, 235), 1, cv2.LINE_AA)
    scale = min(picture.shape[0] / 200, picture.shape[1] / bar.shape[1])
    bar = ops.resize_image(bar, (max(1, int(bar.shape[0] * scale)), max(1, int(bar.shape[1] * scale))))
    picture[-bar.shape[0] :, : bar.shape[1]] = bar
    return picture


@cache
def colour_wheel() -> Float32Array:
    """(55, 3) RGB in [0, 255]; hues are closer where they are easier to distinguish."""
    corners = np.array([(1, 0, 0), (1, 1, 0), (0, 1, 0), (0, 1, 1), (0, 0, 1), (1, 0, 1), (1, 0, 0)]) * 255
    parts = []
    for steps, begin, end in zip(_STEPS, corners[:-1], corners[1:], strict=True):
        # One channel changes at a time, in integers rounded down as in the original.
        change = np.floor(255 * np.arange(steps) / steps)[:, None]
        parts.append(begin + np.sign(end - begin) * change)
    return cast(Float32Array, np.concatenate(parts).astype(np.float32))


def flow_colours(flow: Float32Array, *, largest: float | None = None) -> UInt8Array:
    """Visualise flow (H, W, 2) in pixels as (H, W, 3) uint8 RGB, in the colours of the Middlebury benchmark.

    Baker et al., A Database and Evaluation Methodology for Optical Flow, IJCV 2011.

    The hue is the direction, the saturation the speed, up to `largest` pixels; faster motion is darker. Zero is white.
    None uses the maximum of this flow, so that images are not comparable with each other.
    """
    speed = np.hypot(flow[..., 0], flow[..., 1])
    if largest is None:
        largest = float(speed.max(initial=0))
    relative = (speed / max(largest, 1e-9))[..., None]
    # 0 at +x, clockwise on the screen. (Negative zero would select the other end of the wheel, a different red.)
    around = (np.arctan2(flow[..., 1], flow[..., 0]) / (2 * np.pi) % 1.0) * 54
    wheel = colour_wheel() / 255
    below = np.floor(around).astype(np.intp)
    share = (around - below)[..., None]
    colours = (1 - share) * wheel[below % 55] + share * wheel[(below + 1) % 55]
    colours = np.where(relative <= 1, 1 - relative * (1 - colours), colours * 0.75)
    return cast(UInt8Array, np.floor(255 * colours + 1e-6).astype(np.uint8))


def outline(picture: UInt8Array, box: tuple[float, float, float, float]) -> None:
    """Draw a rectangle around a box (left, top, width, height), in place."""
    left, top, width, height = box
    cv2.rectangle(picture, (round(left), round(top)), (round(left + width), round(top + height)), (255, 70, 70), 2)


def labelled(picture: UInt8Array, text: str) -> UInt8Array:
    """The image with a caption bar above it."""
    bar = np.full((_BAR, picture.shape[1], 3), 24, np.uint8)
    cv2.putText(bar, text, (6, 15), _FONT, 0.45, (235, 235, 235), 1, cv2.LINE_AA)
    return np.vstack([bar, picture])


def side_by_side(pictures: Sequence[UInt8Array]) -> UInt8Array:
    """Images of one height in a row, cropped to an even width."""
    row = np.hstack(list(pictures))
    return row[:, : row.shape[1] // 2 * 2]


def thumbnail(picture: UInt8Array, height: int) -> UInt8Array:
    """The image resized to this height, with its aspect ratio kept."""
    return ops.resize_image(picture, (height, max(1, round(picture.shape[1] * height / picture.shape[0]))))


def contact_sheet(rows: Sequence[tuple[str, Sequence[tuple[str, UInt8Array]]]], *, height: int = 180) -> UInt8Array:
    """Rows of labelled images, each row with a heading; images are resized to one height."""
    drawn = []
    for heading, pictures in rows:
        tiles = [labelled(thumbnail(picture, height), text) for text, picture in pictures]
        row = np.hstack([np.pad(tile, [(0, 4), (0, 4), (0, 0)]) for tile in tiles])
        drawn.append(labelled(row, heading) if heading else row)
    return stacked(drawn)


def stacked(pictures: Sequence[UInt8Array]) -> UInt8Array:
    """Stack images vertically, padded to the same width."""
    width = max(picture.shape[1] for picture in pictures)
    return np.vstack([np.pad(picture, [(0, 0), (0, width - picture.shape[1]), (0, 0)]) for picture in pictures])


def mark_point(picture: UInt8Array, point: Point) -> UInt8Array:
    """A copy with a ring around one point."""
    marked = picture.copy()
    radius = max(4, min(picture.shape[:2]) // 60)
    for colour, thickness in (((0, 0, 0), 4), ((255, 230, 0), 2)):
        cv2.circle(marked, (round(point.x), round(point.y)), radius, colour, thickness, cv2.LINE_AA)
    return marked


def encode_image(picture: UInt8Array, suffix: str) -> bytes:
    """Encode (H, W, 3) RGB or (H, W) grey uint8 in this format. Raises OutputError if it is not supported."""
    if picture.ndim == 3:
        picture = cast(UInt8Array, cv2.cvtColor(picture, cv2.COLOR_RGB2BGR))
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


class Moments:
    """Rows of labelled images, evenly spaced over a video of unknown length."""

    def __init__(self, *, shown: int = 5, height: int = 200) -> None:
        self._shown, self._height, self._every = shown, height, 1
        self._rows: list[list[tuple[str, UInt8Array]]] = []

    def wants(self, index: int) -> bool:
        """Whether to add the frame at this index."""
        return index % self._every == 0

    def add(self, tiles: Sequence[tuple[str, UInt8Array]]) -> None:
        """Add a moment. When full, drop every other one and halve the sampling rate."""
        self._rows.append([(text, thumbnail(picture, self._height)) for text, picture in tiles])
        if len(self._rows) > 2 * self._shown:
            self._rows = self._rows[::2]
            self._every *= 2

    def draw(self) -> UInt8Array:
        """The contact sheet of the kept moments, one row each."""
        step = max(1, -(-len(self._rows) // self._shown))
        return contact_sheet([("", row) for row in self._rows[::step]], height=self._height)
