"""Stretches of one video, analysed side by side, give the same scene."""

import os
import random
import signal
import subprocess
import sys
import time
from dataclasses import replace
from itertools import takewhile
from pathlib import Path

import numpy as np
import pytest

from motionveil import Scene, Window, Workers, analyse
from motionveil._core.types import Clip
from motionveil.analysis.tracking import Tracker
from motionveil.analysis.tuning import Tuning
from motionveil.pipeline.stretches import _continued
from motionveil.scene.scene import Detection, Keyframe
from motionveil.scene.storage import encoded
from motionveil.video import VideoWriter, open_source, probe

from ..analysis.world import BLUE, RED, ColourNetworks, covered, film, pixels_of, written
from .test_cluster import needs_ray


def _contents(scene: Scene) -> list[tuple[int, bytes]]:
    return [(each.index, encoded(each)) for each in scene.keyframes()]


def test_numbers_carry_on_although_workers_die(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, calls: list[object]
) -> None:
    monkeypatch.setattr("motionveil.pipeline.stretches._SECONDS", 2.0)
    frames = film(130, (RED, lambda t: 20 + t), (BLUE, lambda t: 200))
    with analyse(written(tmp_path / "film.mkv", frames), workers=Workers(2)) as scene:
        assert [each.spans for each in scene.tracks.values()] == [((0, 5.16),)] * 2
        assert covered(frames, scene)[pixels_of(frames, RED) | pixels_of(frames, BLUE)].all()
    assert len(calls) == 6


@pytest.mark.usefixtures("calls")
@pytest.mark.parametrize(
    ("seconds", "window"),
    [(0.5, Window()), (0.52, Window()), (0.5, Window(start=0.3, end=1.03)), (0.015, Window(end=0.3))],
    ids=["between frames", "at the last frame", "in a window", "shorter than a frame"],
)
def test_the_scene_is_the_same_wherever_stretches_end(
    seconds: float, window: Window, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("motionveil.pipeline.stretches._SECONDS", seconds)
    source = written(tmp_path / "film.mkv", film(40, (RED, lambda t: 20 + 3 * t), (BLUE, lambda t: 200 - 3 * t)))
    with (
        analyse(source, window=window, networks=ColourNetworks()) as alone,
        analyse(source, window=window, workers=Workers(2)) as shared,
    ):
        assert _contents(shared) == _contents(alone)


def _slowed(source: Path, target: Path, factor: int, count: int) -> Path:
    """The first frames of a video, played so slowly that they make many stretches."""
    with open_source(source) as reader:
        info = replace(reader.info, frame_rate=reader.info.frame_rate / factor)
        with VideoWriter(target, info) as writer:
            for clip in takewhile(lambda clip: clip.start < count, reader):
                frames = clip.frames[: count - clip.start]
                writer.write(Clip(frames, clip.start, tuple(factor * each for each in clip.pts[: len(frames)])))
    return target


@pytest.mark.data
@pytest.mark.slow
@pytest.mark.parametrize("cluster", [None, pytest.param("local", marks=needs_ray)])
def test_real_workers_make_the_same_scene(cluster: str | None, data_dir: Path, tmp_path: Path) -> None:
    source = _slowed(data_dir / "clips" / "asl" / "again.mkv", tmp_path / "film.mp4", 150, 10)
    with analyse(source, workers=Workers(2, cluster)) as shared, analyse(source) as alone:
        assert len(shared.tracks) == 1
        assert _contents(shared) == _contents(alone)


def _workers_of(driver: int) -> list[int]:
    children = [
        int(each) for path in Path(f"/proc/{driver}/task").glob("*/children") for each in path.read_text().split()
    ]
    return [each for each in children if b"resource_tracker" not in Path(f"/proc/{each}/cmdline").read_bytes()]


@pytest.mark.data
@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="workers are found in /proc")
def test_twenty_kills_of_workers_and_drivers_lose_nothing(
    data_dir: Path, tmp_path: Path, tmp_path_factory: pytest.TempPathFactory
) -> None:
    slow = tmp_path_factory.mktemp("input") / "film.mp4"
    source = _slowed(data_dir / "clips" / "people_entering_768x432.mp4", slow, 50, 64)
    scene, chance = tmp_path / "a.scene", random.Random(1)

    def start(*arguments: object) -> subprocess.Popen[bytes]:
        return subprocess.Popen([sys.executable, "-m", "motionveil", *map(str, arguments), source, "--jobs=2"])

    for verb, target in [("obfuscate", tmp_path / "a.mp4")] * 3 + [("analyse", scene)] * 7:
        with start(verb, "-o", target) as driver:
            while driver.poll() is None and not _workers_of(driver.pid):
                time.sleep(0.1)
            time.sleep(chance.uniform(0.5, 3))
            os.kill(chance.choice(_workers_of(driver.pid)), signal.SIGKILL)
            time.sleep(chance.uniform(0.5, 5))
            assert driver.poll() is None
            driver.kill()
        left = {path.name.removesuffix("-journal") for path in tmp_path.glob("[!.]*")}  # SQLite's, if killed in a write
        assert left <= {f"{target.stem}.scene.unfinished"}
        assert verb == "analyse" or not any(b"SQLite" in path.read_bytes() for path in tmp_path.iterdir())
    assert start("analyse", "-o", scene).wait() == 0
    with Scene.open(scene) as result:
        assert [round(time / 5) for each in result.keyframes() for time in each.times] == [*range(64)]
        assert result.tracks


@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="workers are found in /proc")
def test_twenty_kills_while_rendering_lose_nothing(tmp_path: Path, tmp_path_factory: pytest.TempPathFactory) -> None:
    folder, chance = tmp_path_factory.mktemp("input"), random.Random(1)
    source = _slowed(written(folder / "a.mkv", film(600, (RED, lambda t: t / 3))), folder / "a.mp4", 12, 600)
    analyse(source, folder / "a.scene", networks=ColourNetworks()).close()
    command = [
        sys.executable,
        "-m",
        "motionveil",
        "obfuscate",
        str(source),
        f"--scene={folder / 'a.scene'}",
        "--jobs=2",
    ]
    for survives in [False] * 9 + [True] * 2:
        with subprocess.Popen([*command, "-o", tmp_path / "a.mp4", "--overwrite"]) as driver:
            while driver.poll() is None and not _workers_of(driver.pid):
                time.sleep(0.1)
            time.sleep(chance.uniform(0.1, 1.5))
            os.kill(chance.choice(_workers_of(driver.pid)), signal.SIGKILL)
            if not survives:
                time.sleep(chance.uniform(0, 1))
                driver.kill()
        assert driver.returncode == (0 if survives else -signal.SIGKILL)
        assert [probe(path).num_frames for path in tmp_path.glob("[!.]*.mp4")] == [600] * survives
    assert {path.name for path in tmp_path.iterdir()} == {"a.mp4", "a.mp4.json"}


def test_a_track_that_a_stretch_has_followed_is_not_torn_by_joining() -> None:
    def stretch(*places: tuple[int, int]) -> list[bytes]:
        flows, unchanged = np.zeros((1, 10, 40, 2), np.float32), np.zeros((50, 200), bool)
        people = (Detection(left, 10, np.ones((20, 10), np.uint8), 0.8, track=track) for track, left in places)
        return [
            encoded(Keyframe(n, (0.2 * n,), flows if n else None, unchanged, (each,))) for n, each in enumerate(people)
        ]

    # The leap is too far for the tracker alone.
    joined = _continued(None, stretch((7, 10), (7, 150), (8, 10)), Tracker(Tuning()))
    assert [each.detections[0].track for each in joined] == [1, 1, 2]


def test_detections_that_a_stretch_has_not_tracked_get_a_track_each() -> None:
    flows, unchanged = np.zeros((1, 10, 40, 2), np.float32), np.zeros((50, 200), bool)
    both = tuple(Detection(left, 10, np.ones((20, 10), np.uint8), 0.8) for left in (10, 150))
    stretch = [encoded(Keyframe(n, (0.2 * n,), flows if n else None, unchanged, both)) for n in range(3)]
    joined = _continued(None, stretch, Tracker(Tuning()))
    assert [[each.track for each in keyframe.detections] for keyframe in joined] == [[1, 2]] * 3
