"""Stretches of one video, analysed side by side, give the same people."""

import os
import random
import signal
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from motionveil import Scene, Workers, analyse
from motionveil._core.worker_process import WorkerDiedError
from motionveil.scene.storage import encoded

from ..analysis.world import BLUE, RED, ColourNetworks, covered, film, pixels_of, written
from .test_cluster import needs_ray


def _contents(scene: Scene) -> list[tuple[int, bytes]]:
    return [(each.index, encoded(each)) for each in scene.keyframes()]


def test_the_scene_is_the_same_although_workers_die(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    calls = list[object]()

    class Flaky:
        """A worker in this process, which dies at the first attempt of each stretch."""

        def __init__(self, function: Callable[..., Any], threads: int) -> None:
            self.function, self.interrupt, self.close = function, lambda: None, lambda: None

        def call(self, span: object, on_progress: object) -> Any:
            calls.append(span)
            if calls.count(span) == 1:
                raise WorkerDiedError
            return self.function(span, on_progress)

    monkeypatch.setattr("motionveil._core.workers.WorkerProcess", Flaky)
    monkeypatch.setattr("motionveil.pipeline.stretches.Networks", ColourNetworks)
    monkeypatch.setattr("motionveil.pipeline.stretches._SECONDS", 2.0)
    frames = film(130, (RED, lambda t: 20 + t), (BLUE, lambda t: 200))
    source = written(tmp_path / "film.mkv", frames)
    with analyse(source, workers=Workers(2)) as scene, analyse(source, networks=ColourNetworks()) as alone:
        assert _contents(scene) == _contents(alone)
        assert [each.spans for each in scene.tracks.values()] == [((0, 5.16),)] * 2
        assert covered(frames, scene)[pixels_of(frames, RED) | pixels_of(frames, BLUE)].all()
    assert len(calls) == 6


@pytest.mark.data
@pytest.mark.slow
@pytest.mark.parametrize("cluster", [None, pytest.param("local", marks=needs_ray)])
def test_real_workers_find_the_signer(cluster: str | None, data_dir: Path) -> None:
    with analyse(data_dir / "clips" / "asl" / "again.mkv", workers=Workers(2, cluster)) as scene:
        (track,) = scene.tracks.values()
        assert track.spans == ((track.start, next(scene.keyframes(backwards=True)).time),)


def _workers_of(driver: int) -> list[int]:
    children = [
        int(each) for path in Path(f"/proc/{driver}/task").glob("*/children") for each in path.read_text().split()
    ]
    return [each for each in children if b"resource_tracker" not in Path(f"/proc/{each}/cmdline").read_bytes()]


@pytest.mark.data
@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="workers are found in /proc")
def test_twenty_kills_of_workers_and_drivers_lose_nothing(data_dir: Path, tmp_path: Path) -> None:
    source, scene, chance = data_dir / "clips" / "people_entering_768x432.mp4", tmp_path / "a.scene", random.Random(1)

    def start(*arguments: object) -> subprocess.Popen[bytes]:
        return subprocess.Popen(
            [sys.executable, "-m", "motionveil", *map(str, arguments), source, "--jobs=2", "--end=24"]
        )

    for verb, target in [("obfuscate", tmp_path / "a.mp4")] * 3 + [("analyse", scene)] * 7:
        with start(verb, "-o", target) as driver:
            time.sleep(chance.uniform(2, 4))
            os.kill(chance.choice(_workers_of(driver.pid)), signal.SIGKILL)
            time.sleep(chance.uniform(0.5, 3))
            assert driver.poll() is None
            driver.kill()
        assert {path.name for path in tmp_path.glob("[!.]*")} <= {f"{target.stem}.scene.unfinished"}
        assert verb == "analyse" or not any(b"SQLite" in path.read_bytes() for path in tmp_path.iterdir())
    assert start("analyse", "-o", scene).wait() == 0
    with Scene.open(scene) as result:
        assert [round(10 * time) for each in result.keyframes() for time in each.times] == [*range(240)]
        assert result.tracks
