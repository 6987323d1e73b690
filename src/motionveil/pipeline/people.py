"""Pictures of the people in a video, so that they can be hidden or kept by number."""

from dataclasses import replace
from pathlib import Path

import numpy as np

from .. import drawing, imaging
from .._core.types import UInt8Array
from ..scene.frames import frame_at
from ..scene.scene import Track
from ..scene.storage import Scene
from .runner import Window

_HEIGHT, _PER_ROW = 200, 8  # of the pictures in a sheet
_MIN_ASPECT = 0.75  # least width of a picture relative to its height, to leave room for its caption


def read_frame(source: str | Path | int, time: float, window: Window | None = None) -> UInt8Array:
    """The frame (H, W, 3) uint8 RGB at a time of its scene, with square pixels. window: how the source is read."""
    with replace(window or Window(), start=time - 1e-4 if time > 1e-4 else None, end=None).open(source) as reader:
        return np.asarray(imaging.with_square_pixels(next(iter(reader)).frames[0], reader.info.stretch))


def picture_of(track: Track, scene: Scene, source: str | Path | int, window: Window | None = None) -> UInt8Array:
    """The clearest view of somebody, (h, w, 3) uint8 RGB."""
    time, box = track.best
    frame = frame_at(scene, min(max(time, track.start), track.end))
    if frame.time != time:  # their track was split
        box = next((each.box for each in frame.subjects if each.views[0].track == track.key), box)
    image = read_frame(source, frame.time, window)
    scale = np.tile(np.divide(image.shape[:2], frame.grid)[::-1], 2)
    left, top, right, bottom = (np.array(box) * scale).clip(0, np.tile(image.shape[1::-1], 2) - 1).astype(int)
    return image[top : bottom + 1, left : right + 1]


def sheet_of(scene: Scene, source: str | Path | int, window: Window | None = None) -> UInt8Array:
    """A sheet with a picture of each person, their number and their times."""
    tiles = []
    for track in scene.tracks.values():
        picture = drawing.thumbnail(picture_of(track, scene, source, window), _HEIGHT)
        missing = max(0, round(_MIN_ASPECT * _HEIGHT) - picture.shape[1])
        picture = np.pad(picture, [(0, 0), (missing // 2, missing - missing // 2), (0, 0)])
        tiles.append((f"{track.number}: {track.start:.1f}-{track.end:.1f} s", picture))
    tiles = tiles or [("Nobody was found", np.zeros((_HEIGHT, _HEIGHT, 3), np.uint8))]
    return drawing.contact_sheet(
        [("", tiles[at : at + _PER_ROW]) for at in range(0, len(tiles), _PER_ROW)], height=_HEIGHT
    )
