"""Lists the people in a video with their pictures, so that they can be hidden or kept by number."""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from contextlib import ExitStack
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

import numpy as np

from .. import drawing, ops
from .._core.atomic_files import Transaction
from .._core.types import UInt8Array
from ..obfuscation.methods import Wanted
from ..rendering.selection import Where
from ..scene.storage import Scene
from ..video import check_target
from .analysis import analyse, check_scene
from .runner import Window

_HEIGHT, _PER_ROW = 200, 8  # height in pixels of the pictures in a sheet, and their number per row
_MIN_ASPECT = 0.75  # minimum width of a picture relative to its height, to leave room for its caption


@dataclass(frozen=True)
class Appearance:
    """A person in a video.

    Attributes:
        number: For `Where.keep_people` and `Where.only_people`.
        start: Time in seconds at which they are first seen.
        end: Time at which they are last seen.
        time: Time of the picture.
        box: (left, top, width, height) of the person in the frame of the picture, in pixels.
        picture: Their clearest view, (h, w, 3) uint8 RGB.
        met: See `Track.rivals`. If one of these people is hidden, so are they, from that time on.
        lookalikes: See `Track.lookalikes`.
    """

    number: int
    start: float
    end: float
    time: float
    box: tuple[int, int, int, int]
    picture: UInt8Array = field(repr=False)
    met: Mapping[int, float] = field(default_factory=dict)
    lookalikes: Sequence[int] = ()

    def as_record(self) -> dict[str, Any]:
        """Everything but the picture, as JSON-serialisable data."""
        return {key: value for key, value in vars(self).items() if key != "picture"}


def list_people(
    source: str | Path | int, *, scene: str | Path | Scene | None = None, window: Window | None = None, **options: Any
) -> list[Appearance]:
    """List the people in a video, with the numbers that `obfuscate_video` gives them with the same scene or settings.

    Args:
        source: A video, an image, or a folder or sequence of images.
        scene: The result of `analyse` for it, or its file. Default: it is analysed.
        window: Which part of the source to read.
        options: Those of `analyse`.

    Raises:
        MotionveilError: If the source or the scene cannot be read.

    Example:
        ```
        times = {person.number: (person.start, person.end) for person in list_people("film.mp4")}
        ```
    """
    with ExitStack() as stack:
        if not isinstance(scene, Scene):
            scene = stack.enter_context(
                analyse(source, window=window, **options) if scene is None else Scene.open(scene)
            )
        check_scene(scene, source, Wanted(Where(), ["head"]))
        pending, grid = sorted(scene.tracks.values(), key=lambda each: -each.best.time), next(scene.keyframes()).grid
        found = []
        for clip in (
            stack.enter_context(replace(window or Window(), start=None, end=None).open(source, planar=True))
            if pending
            else ()
        ):
            while pending and pending[-1].best.time <= float(clip.pts[-1]):
                track = pending.pop()
                frame = ops.to_host(clip.frames[sum(float(time) < track.best.time for time in clip.pts)])
                scale = np.tile(np.divide(frame.shape[:2], grid)[::-1], 2)
                left, top, right, bottom = (np.array(track.best.box) * scale).astype(int).tolist()
                picture = frame[top : max(bottom, top + 1), left : max(right, left + 1)].copy()
                box, times = (left, top, right - left, bottom - top), (track.start, track.end, track.best.time)
                found.append(Appearance(track.number, *times, box, picture, track.rivals, track.lookalikes))
            if not pending:
                break
    return sorted(found, key=lambda each: each.number)


def write_people(
    source: str | Path | int, target: str | Path, *, overwrite: bool = False, **options: Any
) -> list[Appearance]:
    """Write the result of `list_people` as a sheet of pictures, and as a JSON file beside it.

    Both show who is in the video, and are readable by their owner only.

    Args:
        source: Anything that `open_source` reads.
        target: The image to write. The JSON file has the same name with the extension .json.
        overwrite: Replace existing files.
        options: Those of `list_people`, which also describes the result and the errors.
    """
    target = Path(target)
    # Check the format and the paths before any slow work.
    drawing.encode_image(np.zeros((2, 2, 3), np.uint8), target.suffix)
    for path in (target, target.with_suffix(".json")):
        check_target(path, [source], overwrite)
    found = list_people(source, **options)
    described = json.dumps([each.as_record() for each in found], indent=2).encode()
    with Transaction() as outputs:
        sheet = drawing.encode_image(sheet_of(found), target.suffix)
        outputs.write(target, sheet, overwrite=overwrite, private=True)
        outputs.write(target.with_suffix(".json"), described, overwrite=overwrite, private=True)
        outputs.commit()
    return found


def sheet_of(people: Sequence[Appearance]) -> UInt8Array:
    """Draw a sheet with pictures of people, their numbers and times."""
    if not people:
        return drawing.labelled(np.zeros((40, 320, 3), np.uint8), "Nobody was found")
    tiles = []
    for each in people:
        missing = max(0, round(_MIN_ASPECT * each.picture.shape[0]) - each.picture.shape[1])
        picture = np.pad(each.picture, [(0, 0), (missing // 2, missing - missing // 2), (0, 0)])
        tiles.append((f"{each.number}: {each.start:.1f}-{each.end:.1f} s", picture))
    rows = [("", tiles[first : first + _PER_ROW]) for first in range(0, len(tiles), _PER_ROW)]
    return drawing.contact_sheet(rows, height=_HEIGHT)
