"""Everybody in a video is listed with their numbers."""

from __future__ import annotations

import json
import stat
from dataclasses import replace
from fractions import Fraction
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from motionveil._core.errors import MotionveilError
from motionveil.cli.root import run
from motionveil.people import KnownPeople, People
from motionveil.pipeline.obfuscation import obfuscate_video
from motionveil.pipeline.people_list import list_people, sheet_of, write_people
from motionveil.regions import Where

from ..people.test_tracks import World
from .test_obfuscation import read, write


def film(path: Path, count: int = 45) -> Path:
    """A grey film of the size of `World`."""
    frames = np.full((count, 120, 400, 3), 128, np.uint8)
    return write(path, frames)


def test_everybody_is_listed(tmp_path: Path) -> None:
    world = World(lambda t: 60, lambda t: 300)
    finder = People(world.detect, world.pose)
    source = film(tmp_path / "film.mp4")
    found = list_people(source, people=finder)
    assert [each.number for each in found] == [1, 2]
    assert all(each.start == 0 and each.end > 1 for each in found)
    left, _, width, height = found[0].box
    assert left < 60 < left + width
    assert found[0].picture.shape == (height, width, 3)
    sheet = tmp_path / "people.png"
    write_people(source, sheet, people=finder)
    told = json.loads(sheet.with_suffix(".json").read_text("utf-8"))
    assert [each["number"] for each in told] == [1, 2]
    for path in (sheet, sheet.with_suffix(".json")):
        assert stat.S_IMODE(path.stat().st_mode) == 0o600
    with pytest.raises(MotionveilError, match="exists"):
        write_people(source, sheet, people=finder)


def test_nobody_is_a_result_too(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert sheet_of([]).shape[1] >= 100
    assert run(["people", str(film(tmp_path / "film.mp4", 10))]) == 0
    assert "nobody was found" in capsys.readouterr().out
    assert json.loads((tmp_path / "film_people.json").read_text("utf-8")) == []


def test_errors_leave_nothing(tmp_path: Path) -> None:
    source = film(tmp_path / "film.mp4", 3)
    assert run(["people", str(source), "-o", str(tmp_path / "people.xyz")]) == 2
    assert run(["people", str(tmp_path / "missing.mp4")]) == 2
    assert [path.name for path in tmp_path.iterdir()] == ["film.mp4"]


def test_a_number_that_nobody_has_is_no_result(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    """With --only-person, everybody would stay visible."""
    source = write(tmp_path / "film.mp4", np.full((3, 64, 96, 3), 128, np.uint8))
    for option in ("--only-person", "--keep-person"):
        assert run(["obfuscate", str(source), option, "7"]) == 2
        assert "there is no person 7" in capsys.readouterr().err
    assert [path.name for path in tmp_path.iterdir()] == ["film.mp4"]


def known_of(world: World, count: int, **options: Any) -> KnownPeople:
    """The people of a world, at the frame rate of `film`."""
    known = KnownPeople(world.detect, world.pose)
    clips = world.frames(count, **options)
    list(known.stream(replace(c, pts=tuple(Fraction(c.start + n, 25) for n in range(len(c)))) for c in clips))
    return known


def test_the_list_tells_who_may_be_mistaken_for_whom(tmp_path: Path) -> None:
    """Two people in the same clothes meet, and one of them is seen again after a cut."""
    world = World(lambda t: 200 if t < 80 else 50, lambda t: 200 + 4 * max(0, abs(t - 35) - 10) if t < 80 else None)
    one, two, three = list_people(film(tmp_path / "film.mp4", 90), people=known_of(world, 90, cuts=[80]))
    assert (list(one.met), list(two.met), three.met) == ([2], [1], {})
    assert 0.6 < one.met[2] < 2.2
    assert (one.lost, one.lookalikes, three.lookalikes) == (None, [], [1, 2])


def test_people_who_are_known_are_not_looked_for_again(tmp_path: Path) -> None:
    """What hides one of two people uses the numbers of the list, and the same frames come of it."""
    world = World(lambda t: 60, lambda t: 300)
    source, known = film(tmp_path / "film.mp4"), KnownPeople(world.detect, world.pose)
    assert [each.number for each in list_people(source, people=known)] == [1, 2]
    options: dict[str, Any] = {"where": Where(only_people=(2,)), "filler": "solid", "seed": 1}
    finder = People(world.detect, world.pose)
    obfuscate_video(source, tmp_path / "found.mp4", people=finder, **options)
    world.ways = ()
    obfuscate_video(source, tmp_path / "known.mp4", people=known, **options)
    assert (tmp_path / "known.mp4").read_bytes() == (tmp_path / "found.mp4").read_bytes()
    frames, _ = read(tmp_path / "known.mp4")
    changed = np.abs(frames[20].astype(int) - 128).mean(axis=(0, 2))
    assert changed[290:310].mean() > 10
    assert changed[:200].mean() < 3
