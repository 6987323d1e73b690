"""Stretches of one video, analysed side by side, give the same people."""

from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from motionveil import Workers, analyse
from motionveil._core.worker_process import WorkerDiedError

from ..analysis.world import BLUE, RED, ColourNetworks, covered, film, pixels_of, written
from .test_cluster import needs_ray


def test_numbers_carry_on_although_workers_die(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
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
    frames = film(130, (RED, lambda t: 20 + t), (BLUE, lambda t: 200))
    with analyse(written(tmp_path / "film.mkv", frames), workers=Workers(2)) as scene:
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
