"""The audit finds who was left, and accepts a covered film."""

import json
from pathlib import Path

import pytest

from motionveil import obfuscate_video
from motionveil._core.types import UInt8Array

from ..analysis.world import BLUE, RED, ColourNetworks, film, written
from ..cli.test_commands import Run, complaint, run

__all__ = ["run"]


def striped(frames: UInt8Array) -> UInt8Array:
    """Plain places look the same under any cover, and are not judged."""
    frames[:, ::2] -= frames[:, ::2] // 4
    return frames


@pytest.fixture
def video(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setattr("motionveil.audit.auditing.Networks", ColourNetworks)
    return written(tmp_path / "film.mkv", striped(film(20, (RED, lambda t: 20 + t), (BLUE, lambda t: 200))))


def test_a_covered_film_is_clean(run: Run, video: Path, tmp_path: Path) -> None:
    result = obfuscate_video(video, tmp_path / "out.mp4", networks=ColourNetworks())
    code, out, _ = run("audit", video, result.target)
    assert (code, "nothing was found" in out) == (0, True)


def test_somebody_who_was_left_is_found(run: Run, video: Path, tmp_path: Path) -> None:
    output = written(tmp_path / "out.mkv", striped(film(20, (BLUE, lambda t: 200))))
    assert run("audit", video, output)[0] == 1
    findings = json.loads((tmp_path / "out.mkv.audit" / "report.json").read_text())["findings"]
    assert [(each["time"], each["box"][0]) for each in findings] == [(0, 200), (0.52, 200)]
    assert "data:image/jpeg" in (tmp_path / "out.mkv.audit" / "report.html").read_text()


def test_films_that_do_not_belong_together(run: Run, video: Path, tmp_path: Path) -> None:
    assert "fewer frames" in complaint(run("audit", video, written(tmp_path / "out.mkv", film(5))))
    assert not (tmp_path / "out.mkv.audit").exists()
