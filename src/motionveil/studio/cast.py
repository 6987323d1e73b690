"""The people in a video. They are found once, stored with the project, and used for previews and results."""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from fractions import Fraction
from functools import lru_cache
from pathlib import Path
from typing import Any

import numpy as np

from .. import drawing
from .._core.atomic_files import read_small_text, write_file
from .._core.types import UInt8Array
from ..detection.people import overlap
from ..people import KnownPeople, box_of
from ..people.body import head_of, torso_of
from ..pipeline.people_list import Appearance, list_people
from ..pipeline.runner import OnProgress
from ..regions import Where, may_be_visible
from .workspace import Film

_KNOWN, _LIST = "known.npz", "people.json"
_MAX_HEIGHT, _MIN_SIDE = 160, 8  # portrait size limits in pixels
_SHOULDERS = 0.6  # half the width of a portrait, relative to the torso
_SEARCH_WINDOW = Fraction(1, 2)  # seconds to search for a person before and after a moment


@dataclass(frozen=True, eq=False)
class Cast:
    """The people in a video: their tracks, and an `Appearance` (without picture) per person number."""

    known: KnownPeople
    people: Mapping[int, Appearance]

    def person_in(self, box: Sequence[float], time: Fraction, where: Where) -> tuple[int | None, bool]:
        """The number of the person in a box (left, top, width, height) around a time, and whether they stay visible.

        If there are several, a hidden person is preferred.
        """
        left, top, width, height = box
        corners = np.array([left, top, left + width, top + height], np.float32)
        best, found = (False, 0.0), None
        for _, people in self.known.between(time - _SEARCH_WINDOW, time + _SEARCH_WINDOW):
            for person in people:
                share = float(overlap(corners, box_of(person.joints)[None])[0])
                is_visible = may_be_visible(person, where.keep_people) or (
                    bool(where.only_people) and may_be_visible(person, where.only_people, others=True)
                )
                if share > 0 and (not is_visible, share) > best:
                    best, found = (not is_visible, share), person.number
        return found, found is not None and not best[0]

    def at(self, film: Film, time: float) -> list[dict[str, Any]]:
        """Numbers and boxes (left, top, width, height) of the people in a frame, the largest last."""
        found = []
        for person in self.known.at(time):
            box = box_of(person.joints).clip(0, [film.width, film.height] * 2)
            left, top, right, bottom = (round(float(value)) for value in box)
            found.append({"number": person.number, "box": [left, top, right - left, bottom - top]})
        return sorted(found, key=lambda each: each["box"][3])


def known_people(folder: Path, *, still: bool = False) -> KnownPeople:
    """Load saved tracks from a folder. If there are none, they are computed during processing."""
    path = folder / _KNOWN
    return KnownPeople.load(path) if path.is_file() else KnownPeople(still=still)


def keep_people(folder: Path, known: KnownPeople) -> None:
    """Save the tracks from a run to a folder."""
    if known.is_complete and not (folder / _KNOWN).is_file():
        known.save(folder / _KNOWN)


def find_cast(source: Path, folder: Path, film: Film, *, on_progress: OnProgress) -> None:
    """Find the people in a video, unless a run has done so, and write them to a folder."""
    known = known_people(folder, still=film.is_image)
    keep_cast(folder, known, list_people(source, people=known, on_progress=on_progress))


def keep_cast(folder: Path, known: KnownPeople, people: Sequence[Appearance]) -> None:
    """Write people with their pictures to a folder, for `read_cast`."""
    for person in people:
        picture = drawing.encode_image(_portrait(person, known), ".jpg")
        write_file(folder / f"{person.number}.jpg", picture, private=True)
    known.save(folder / _KNOWN)
    write_file(folder / _LIST, json.dumps([person.as_record() for person in people]).encode(), private=True)


@lru_cache(2)
def read_cast(folder: Path) -> Cast:
    """Load the cast from a folder; empty if nothing has been saved yet."""
    people, path = {}, folder / _LIST
    for record in json.loads(read_small_text(path)) if path.is_file() else ():
        met = {int(number): time for number, time in record["met"].items()}
        people[record["number"]] = Appearance(**{**record, "met": met}, picture=np.zeros((0, 0, 3), np.uint8))
    return Cast(known_people(folder), people)


def _portrait(person: Appearance, known: KnownPeople) -> UInt8Array:
    """Head and shoulders of a person; the whole picture if their position is unknown."""
    picture = person.picture
    joints = next((each.joints for each in known.at(person.time) if each.number == person.number), None)
    if joints is not None:
        half = _SHOULDERS * torso_of(joints)
        x, y = (head_of(joints) - person.box[:2]).tolist()
        left, top = max(0, round(x - half)), max(0, round(y - 0.8 * half))
        found = picture[top : top + round(2 * half), left : left + round(2 * half)]
        picture = found if min(found.shape[:2]) >= _MIN_SIDE else picture
    return drawing.thumbnail(picture, min(_MAX_HEIGHT, picture.shape[0]))
