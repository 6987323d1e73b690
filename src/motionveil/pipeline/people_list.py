"""Lists the people in a video, so that they can be hidden or kept by number."""

from __future__ import annotations

import json
from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

import numpy as np

from .. import drawing, ops
from .._core.atomic_files import Transaction
from .._core.types import STRANGER, DeviceImage, Float32Array, Person, UInt8Array
from ..flow import FlowEstimator, with_motion
from ..people import People, box_of
from ..video import check_target
from .runner import OnProgress, Run, Window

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
        lost: Time from which somebody else may have come in with their number. If they should stay visible, they are
            hidden from then on, see `KeptPeople`. None if that never happens.
        met: The times at which they may first have been exchanged with others, by number. If the other person is
            hidden, so are they, until they are recognised.
        lookalikes: Numbers of earlier people who may be the same person.
    """

    number: int
    start: float
    end: float
    time: float
    box: tuple[int, int, int, int]
    picture: UInt8Array = field(repr=False)
    lost: float | None = None
    met: Mapping[int, float] = field(default_factory=dict)
    lookalikes: Sequence[int] = ()

    def as_record(self) -> dict[str, Any]:
        """Everything but the picture, as JSON-serialisable data."""
        return {key: value for key, value in vars(self).items() if key != "picture"}


def list_people(
    source: str | Path | int,
    *,
    window: Window | None = None,
    people: People | None = None,
    on_progress: OnProgress | None = None,
) -> list[Appearance]:
    """List the people in a video, with the numbers that `obfuscate_video` gives them in the same window.

    Args:
        source: Anything that `open_source` reads.
        window: Which part of the source to read.
        people: Finds people. Default: the embedded networks.
        on_progress: Called after each clip.

    Raises:
        MotionveilError: If the source cannot be read.

    Example:
        ```
        times = {person.number: (person.start, person.end) for person in list_people("film.mp4")}
        ```
    """
    found: dict[int, tuple[float, Appearance]] = {}
    rivals = defaultdict[int, dict[int, float]](dict)
    with Run(source, window or Window(), planar=True, on_progress=on_progress) as run, run.stages:
        finder = (people or People(still=run.info.is_image)).without_sections()
        for clip in run.stages(finder.stream(with_motion(run.stages(run.reader), Cuts()))):
            for frame, time, present in zip(clip.frames, clip.pts, clip.people or (), strict=True):
                for person in present:
                    rivals[person.number] = dict.fromkeys(dict(person.rivals), float(time)) | rivals[person.number]
                    _add(found, person, frame, float(time))
            run.advance(len(clip))
    return [
        replace(appearance, lost=rivals[number].pop(STRANGER, None), met=rivals[number])
        for number, (_, appearance) in sorted(found.items())
    ]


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


class Cuts(FlowEstimator):
    """A flow estimator that returns zero flow, for tracking of people, which only needs scene cuts."""

    def prepare(self, frame: DeviceImage) -> None:
        """Return nothing, as frames are not used."""

    def between(self, source: None, target: None) -> Float32Array:
        """Zero flow, (1, 1, 2)."""
        return ops.zeros((1, 1, 2))


def _add(found: dict[int, tuple[float, Appearance]], person: Person, frame: DeviceImage, time: float) -> None:
    """Record a person in a frame. The picture that is kept is the largest in which they are clearly themselves."""
    left, top, right, bottom = (round(float(value)) for value in box_of(person.joints, frame))
    quality = float((bottom - top) * person.joints[:, 3].mean())
    best, before = found.get(person.number, (-1.0, None))
    if before is not None and (quality <= 1.05 * best or person.rivals or not person.is_recognised):
        found[person.number] = best, replace(before, end=time)
    elif right - left >= 4 and bottom - top >= 4:
        picture = np.array(ops.to_host(frame)[top:bottom, left:right])
        start = time if before is None else before.start
        box = left, top, right - left, bottom - top
        found[person.number] = (
            quality,
            Appearance(person.number, start, time, time, box, picture, lookalikes=sorted(person.lookalikes)),
        )
