"""The people in a video. They are found once, stored with the project, and used for previews and results."""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import dataclass, replace
from functools import lru_cache
from pathlib import Path
from typing import Any

import numpy as np

from .. import drawing
from .._core.atomic_files import read_small_text, write_file
from .._core.errors import OptionError
from .._core.types import UInt8Array
from ..networks.boxes import box_iou
from ..pipeline.analysis import analyse
from ..pipeline.people_list import Appearance, list_people
from ..pipeline.runner import OnProgress
from ..rendering.cover import SceneFrame, scene_frames
from ..rendering.selection import Where
from ..scene.storage import Scene
from .workspace import Film

SCENE, _LIST = "film.scene", "people.json"
_MAX_HEIGHT = 160  # of a portrait, in pixels


@dataclass(frozen=True, eq=False)
class Cast:
    """The people in a video: its scene, and an `Appearance` (without picture) per person number."""

    scene: Scene
    people: Mapping[int, Appearance]

    def at(self, film: Film, time: float) -> list[dict[str, Any]]:
        """Numbers and boxes (left, top, width, height) of the people in a frame, the largest last."""
        frame, found = frame_at(self.scene, time + 0.5 / film.frame_rate), []
        scale = np.array([film.width / frame.grid[1], film.height / frame.grid[0]] * 2)
        for subject in frame.subjects:
            if subject.views[0].number and sum(subject.weights) >= 0.5:
                box = (np.array(subject.views[0].box) * scale).clip(0, [film.width, film.height] * 2)
                left, top, right, bottom = box.round().astype(int).tolist()
                found.append({"number": subject.views[0].number, "box": [left, top, right - left, bottom - top]})
        return sorted(found, key=lambda each: each["box"][3])

    def translated(self, where: Where, other: Scene) -> Where:
        """`where` with the numbers that the same people have in another scene of the video. Raises OptionError."""

        def number_of(number: int) -> int:
            if number not in self.scene.tracks:
                raise OptionError(f"there is no person {number} in this video; choose the people again")
            time, box = self.scene.tracks[number].best
            views = [each.views[0] for each in frame_at(other, time).subjects if each.views[0].number]
            ious = box_iou(np.array(box, np.float32), np.array([each.box for each in views], np.float32).reshape(-1, 4))
            if ious.max(initial=0) < 0.5:
                raise OptionError(
                    f"person {number} is not found with these settings; reset the size of the smallest person"
                )
            return views[int(ious.argmax())].number

        keep, only = (tuple(map(number_of, each)) for each in (where.keep_people, where.only_people))
        return replace(where, keep_people=keep, only_people=only)


def frame_at(scene: Scene, time: float) -> SceneFrame:
    """The last frame at or before a time in seconds, or the first of all."""
    frames = scene_frames(scene.keyframes(time))
    found = next(frames)
    for frame in frames:
        if frame.time > time:
            break
        found = frame
    return found


def find_cast(source: Path, folder: Path, *, on_progress: OnProgress) -> None:
    """Analyse a video, unless that was done, and write its people with their pictures to a folder."""
    folder.mkdir(parents=True, exist_ok=True)
    path = folder / SCENE
    if (folder / _LIST).is_file() and path.is_file():
        return
    with Scene.open(path) if path.exists() else analyse(source, path, on_progress=on_progress) as scene:
        people = list_people(source, scene=scene)
    for person in people:
        write_file(folder / f"{person.number}.jpg", drawing.encode_image(_portrait(person), ".jpg"), private=True)
    write_file(folder / _LIST, json.dumps([person.as_record() for person in people]).encode(), private=True)


@lru_cache(2)
def read_cast(folder: Path) -> Cast:
    """Load what `find_cast` has written to a folder."""
    people = {}
    for record in json.loads(read_small_text(folder / _LIST)):
        met = {int(number): time for number, time in record["met"].items()}
        people[record["number"]] = Appearance(**{**record, "met": met}, picture=np.zeros((0, 0, 3), np.uint8))
    return Cast(Scene.open(folder / SCENE), people)


def _portrait(person: Appearance) -> UInt8Array:
    """The square at the top of somebody's picture, which shows head and shoulders of those who stand."""
    picture = person.picture[: person.picture.shape[1]]
    return drawing.thumbnail(picture, min(_MAX_HEIGHT, len(picture)))
