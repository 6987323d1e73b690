"""Everybody in a video is listed with their numbers."""

import stat
from pathlib import Path

import numpy as np
import pytest

from motionveil.cli.root import run

from .test_obfuscation import write


def film(path: Path, count: int = 45) -> Path:
    """A grey film."""
    frames = np.full((count, 120, 400, 3), 128, np.uint8)
    return write(path, frames)


def test_nobody_is_a_result_too(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert run(["people", str(film(tmp_path / "film.mp4", 10))]) == 0
    assert "nobody was found" in capsys.readouterr().out
    assert stat.S_IMODE((tmp_path / "film_people.png").stat().st_mode) == 0o600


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
