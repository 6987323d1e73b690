"""Everybody in a video is listed with their numbers."""

from __future__ import annotations

import json
import stat
from pathlib import Path

import numpy as np
import pytest
from motionveil.pipeline.people_list import list_people, write_people

from motionveil._core.errors import MotionveilError
from motionveil.cli.root import run
from motionveil.pipeline.people import sheet_of

from ..analysis import world
from .test_obfuscation import write


def film(path: Path, count: int = 45) -> Path:
    """A grey film."""
    frames = np.full((count, 120, 400, 3), 128, np.uint8)
    return write(path, frames)


def test_everybody_is_listed(tmp_path: Path) -> None:
    networks = world.ColourNetworks()
    source = world.written(
        tmp_path / "film.mkv", world.film(45, (world.RED, lambda t: 50), (world.BLUE, lambda t: 200))
    )
    found = list_people(source, networks=networks)
    assert [each.number for each in found] == [1, 2]
    assert all(each.start == 0 and each.end > 1 for each in found)
    left, _, width, height = found[0].box
    assert left < 60 < left + width
    assert found[0].picture.shape == (height, width, 3)
    sheet = tmp_path / "people.png"
    write_people(source, sheet, networks=networks)
    told = json.loads(sheet.with_suffix(".json").read_text("utf-8"))
    assert [each["number"] for each in told] == [1, 2]
    for path in (sheet, sheet.with_suffix(".json")):
        assert stat.S_IMODE(path.stat().st_mode) == 0o600
    with pytest.raises(MotionveilError, match="exists"):
        write_people(source, sheet, networks=networks)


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
