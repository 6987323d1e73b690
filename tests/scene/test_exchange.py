"""Tracks go out and come in."""

import csv
import os
from collections.abc import Iterator
from pathlib import Path

import numpy as np
import pytest

from motionveil import Scene, Settings, analyse, export_tracks, obfuscate_video
from motionveil.scene.exchange import NAMES, read_tracks, rows_of

from ..analysis.world import BLUE, RED, ColourFinder, ColourNetworks, film, pixels_of, written
from ..cli.test_commands import Run, complaint, run
from ..pipeline.test_obfuscation import read

__all__ = ["run"]
pytestmark = pytest.mark.filterwarnings("ignore:movement and build")


@pytest.fixture(scope="module")
def video(tmp_path_factory: pytest.TempPathFactory) -> Path:
    frames = film(20, (RED, lambda t: 20 + t), (BLUE, lambda t: 200))
    return written(tmp_path_factory.mktemp("film") / "film.mkv", frames)


@pytest.fixture(scope="module")
def scene(video: Path) -> Iterator[Scene]:
    with analyse(video, video.with_suffix(".scene"), networks=ColourNetworks(ColourFinder(has_heads=True))) as scene:
        yield scene


def test_csv_follows_the_heads(run: Run, video: Path, scene: Scene, tmp_path: Path) -> None:
    code, _, said = run("export", video.with_suffix(".scene"), "-o", tmp_path / "tracks.csv")
    assert (code, said.count("can identify people")) == (0, 1)
    rows = [row for row in csv.DictReader((tmp_path / "tracks.csv").read_text().splitlines()) if row["person"] == "1"]
    assert [float(row["x"]) for row in rows] == pytest.approx(30 + np.arange(20), abs=2)
    assert [float(row["time"]) for row in rows] == pytest.approx(np.arange(20) / 25)


@pytest.mark.parametrize("name", ["tracks.txt", "tracks.json"])
def test_boxes_are_read_back(name: str, scene: Scene, tmp_path: Path) -> None:
    export_tracks(scene, tmp_path / name)
    boxes = read_tracks(tmp_path / name, 240, 120, 19)
    assert boxes[10][:, :4] == pytest.approx(np.array([[30, 30, 50, 100], [200, 30, 220, 100]]), abs=2)


def test_pycocotools_reads_the_same_numbers(scene: Scene, tmp_path: Path) -> None:
    export_tracks(scene, tmp_path / "tracks.json")
    found = pytest.importorskip("pycocotools.coco").COCO(tmp_path / "tracks.json").anns.values()
    expected = [(row.person, row.box, row.points[0, :2].tolist()) for row in rows_of(scene)]
    assert [(each["track_id"], each["bbox"], each["keypoints"][:2]) for each in found] == expected


def test_sleap_reads_the_same_numbers(scene: Scene, tmp_path: Path) -> None:
    sleap = pytest.importorskip("sleap_io", reason="this needs: pip install 'motionveil[sleap]'")
    export_tracks(scene, tmp_path / "tracks.slp")
    points = sleap.load_slp(str(tmp_path / "tracks.slp")).numpy()
    assert points.shape == (20, 2, len(NAMES), 2)
    assert all(points[row.frame, row.person - 1, 0] == pytest.approx(row.points[0, :2]) for row in rows_of(scene))


def test_imported_people_are_covered(video: Path, scene: Scene, tmp_path: Path) -> None:
    export_tracks(scene, tmp_path / "tracks.txt")
    with analyse(video, tracks=tmp_path / "tracks.txt", networks=ColourNetworks(ColourFinder(lambda left: 0))) as found:
        obfuscate_video(video, tmp_path / "out.mkv", scene=found, settings=Settings(filler="solid"))
        assert len(found.tracks) == 2
    assert not any(pixels_of(read(tmp_path / "out.mkv")[0], colour).any() for colour in (RED, BLUE))


@pytest.mark.parametrize(
    ("text", "says"),
    [
        ("1,1,5,5,10,10\n2,1,5,five,10,10", "line 2"),
        ("1,1,5,5,10", "line 1"),
        ("1,1,500,5,10,10", "outside this video"),
        ("900,1,5,5,10,10", "outside this video"),
        ('{"images":\n[', "line 2"),
        ('{"images": 3}', "not in the format COCO"),
        ("\n", "line 2"),
    ],
)
def test_broken_tracks_are_refused(text: str, says: str, run: Run, video: Path, tmp_path: Path) -> None:
    (tmp_path / "tracks").write_text(text)
    assert says in complaint(run("analyse", video, "--tracks", tmp_path / "tracks", "-o", tmp_path / "a.scene"))
    assert [each.name for each in tmp_path.iterdir()] == ["tracks"]


def test_tracks_are_files(run: Run, video: Path, scene: Scene, tmp_path: Path) -> None:
    os.mkfifo(pipe := tmp_path / "pipe")
    assert "is not a file" in complaint(run("analyse", video, "--tracks", pipe, "-o", tmp_path / "a.scene"))
    (folder := tmp_path / "a.csv").mkdir()
    assert "is a folder" in complaint(run("export", video.with_suffix(".scene"), "-o", folder, "--overwrite"))
