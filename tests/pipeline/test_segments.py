"""Segments of one video, rendered side by side, join into the same film."""

from collections.abc import Iterator
from dataclasses import replace
from fractions import Fraction
from pathlib import Path
from typing import Any

import av
import numpy as np
import pytest

from motionveil import (
    Encoding,
    InputError,
    OptionError,
    Rectangle,
    Scene,
    Where,
    Window,
    Workers,
    analyse,
    obfuscate_video,
)
from motionveil._core.types import UInt8Array
from motionveil._core.worker_process import WorkerDiedError
from motionveil.pipeline.segments import Segments, seams_of
from motionveil.rendering.selection import Pick
from motionveil.scene.edits import Edit
from motionveil.video import VideoWriter, encode_segment, open_source, probe

from ..analysis.world import BLUE, RED, SIZE, ColourNetworks, film, pixels_of, written
from .test_cluster import needs_ray

pytestmark = pytest.mark.filterwarnings("ignore::UserWarning")
_STANDING = np.s_[:, 45:85, 204:216]


@pytest.fixture(autouse=True)
def short_segments(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("motionveil.pipeline.segments._SECONDS", 1.3)
    monkeypatch.setattr("motionveil.pipeline.segments._DISSOLVE", 0.4)


@pytest.fixture(scope="module")
def source(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Four seconds with sound, at a frame rate that varies. One person walks, and one stands."""
    path, gaps = tmp_path_factory.mktemp("input") / "film.mkv", np.random.default_rng(0).choice([10, 20, 120], 80)
    with av.open(path, "w") as file:
        video, audio = file.add_stream("h264", options={"crf": "10"}), file.add_stream("aac", rate=8000)
        video.cctx.height, video.cctx.width = SIZE
        video.cctx.time_base = Fraction(1, 1000)
        for pixels, time in zip(film(80, (RED, lambda t: 20 + t), (BLUE, lambda t: 200)), gaps.cumsum(), strict=True):
            frame = av.VideoFrame.from_ndarray(pixels)
            frame.pts = int(time - gaps[0])
            file.mux(video.encode(frame))
        sound = av.AudioFrame.from_ndarray(np.zeros((2, 32000), np.float32), "fltp")
        sound.sample_rate, sound.pts = 8000, 0
        file.mux([*video.encode(), *audio.encode(sound), *audio.encode()])
    return path


@pytest.fixture
def scene(source: Path) -> Iterator[Scene]:
    with analyse(source, networks=ColourNetworks()) as result:
        yield result


def _frames(path: Path) -> UInt8Array:
    with open_source(path, strict=True) as reader:
        return np.concatenate([clip.frames for clip in reader]).astype(np.int16)


def _times(path: Path) -> list[tuple[int, int]]:
    with av.open(path) as file:
        return sorted((each.stream_index, each.pts) for each in file.demux() if each.pts is not None)


def _check_same(source: Path, target: Path, workers: Workers, **options: Any) -> None:
    alone = obfuscate_video(source, target.with_stem("alone"), filler="solid", **options)
    shared = obfuscate_video(source, target, filler="solid", workers=workers, **options)
    assert (shared.num_frames, {*shared.notices}) == (alone.num_frames, {*alone.notices})
    assert _times(target) == _times(alone.target)
    assert probe(target).duration == pytest.approx(probe(alone.target).duration, abs=0.01)
    assert (np.abs(_frames(target) - _frames(alone.target)) > 40).mean((1, 2, 3)).max() < 0.001


@pytest.mark.parametrize(
    ("name", "options"),
    [
        ("a.mp4", {"encoding": Encoding(audio="keep")}),
        ("a.mkv", {"encoding": Encoding(audio="keep"), "window": Window(0.5, 3.6, (201, 101))}),
        ("a.mov", {"encoding": Encoding("hevc")}),
        ("a.webm", {"where": Where(areas=(Rectangle(0, 0, 50, 20),))}),
    ],
)
def test_frames_and_sound_are_the_same_although_workers_die(
    name: str, options: dict[str, Any], source: Path, scene: Scene, tmp_path: Path, calls: list[object]
) -> None:
    _check_same(source, tmp_path / name, Workers(2), scene=scene, **options)
    assert len(calls) >= 4
    assert b"x264" not in (tmp_path / name).read_bytes()


@pytest.mark.parametrize("cluster", [None, pytest.param("local", marks=needs_ray)])
def test_real_workers_follow_edits(
    cluster: str | None, source: Path, scene: Scene, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("RAY_worker_niceness", "0")
    scene.edit(Edit("remove", scene.tracks[1].key, start=2))
    _check_same(source, tmp_path / "a.mp4", Workers(2, cluster), scene=scene)


@pytest.mark.parametrize(
    ("name", "options"),
    [
        ("a.mp4", {"where": Where(areas=(Rectangle(0, 0, 50, 20, end=1),))}),
        ("a.mp4", {"where": Where(keep=(Pick(210, 60, 3),))}),
        ("a.mkv", {"encoding": Encoding("ffv1")}),
    ],
)
def test_what_cannot_be_divided_is_rendered_whole(
    name: str, options: dict[str, Any], source: Path, scene: Scene, tmp_path: Path, calls: list[object]
) -> None:
    _check_same(source, tmp_path / name, Workers(2), scene=scene, **options)
    assert not calls


@pytest.mark.parametrize("filler", ["stand_in", "motion_noise"])
def test_clothes_and_noise_do_not_jump_at_seams(filler: str, tmp_path: Path, calls: list[object]) -> None:
    source = written(tmp_path / "film.mkv", film(100, (BLUE, lambda t: min(200, 170 + 2 * t))))
    options: dict[str, Any] = {"networks": ColourNetworks(), "workers": Workers(2), "encoding": Encoding(quality=0)}
    frames = _frames(obfuscate_video(source, tmp_path / "a.mp4", filler=filler, **options).target)[_STANDING][25:]
    assert len(calls) >= 6  # one stretch, and several segments, each twice
    assert np.abs(np.diff(frames, axis=0)).mean((1, 2, 3)).max() < np.abs(frames - frames[0]).mean((1, 2, 3)).max() / 3


@pytest.mark.usefixtures("calls")
def test_a_truncated_video_is_reported(tmp_path: Path) -> None:
    source = written(tmp_path / "film.mkv", film(130, (RED, lambda t: 20 + t)))
    source.write_bytes(source.read_bytes()[: source.stat().st_size * 2 // 3])
    with analyse(source, networks=ColourNetworks()) as scene:
        with pytest.raises(InputError, match="complete copy"):
            obfuscate_video(source, tmp_path / "a.mp4", scene=scene, workers=Workers(2), window=Window(strict=True))
        assert [*tmp_path.iterdir()] == [source]
        result = obfuscate_video(source, tmp_path / "a.mp4", scene=scene, workers=Workers(2))
    assert any("the readable part" in each for each in result.notices)


@pytest.mark.usefixtures("calls")
def test_a_segment_that_always_fails_leaves_nothing(
    source: Path, scene: Scene, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def dies_at_the_end(self: Segments, task: Any, on_progress: object, render: Any = Segments.__call__) -> Any:
        if task[1] is None:
            raise WorkerDiedError
        return render(self, task, on_progress)

    monkeypatch.setattr(Segments, "__call__", dies_at_the_end)
    with pytest.raises(WorkerDiedError):
        obfuscate_video(source, tmp_path / "a.mp4", scene=scene, workers=Workers(2))
    assert not [*tmp_path.iterdir()]


def test_a_segment_of_another_encoder_is_refused(source: Path, tmp_path: Path) -> None:
    info, target = replace(probe(source), duration=None), tmp_path / "a.mp4"
    segment = encode_segment([(film(1)[0], Fraction(0))], target, info, Encoding(speed="ultrafast"))
    with pytest.raises(OptionError, match="same versions"), VideoWriter(target, info) as writer:
        writer.append(segment)


@pytest.mark.usefixtures("calls")
@pytest.mark.parametrize("moment", [0, 1], ids=["at the start of a seam", "at its end"])
def test_somebody_who_is_missed_for_a_moment_does_not_become_background(moment: int, tmp_path: Path) -> None:
    source = written(tmp_path / "film.mkv", film(100, (RED, lambda t: min(60, 20 + 3 * t))))
    with analyse(source, networks=ColourNetworks()) as scene:
        time = seams_of(scene, Where(), Window(), probe(source))[0][moment]
        scene.edit(Edit("remove", scene.tracks[1].key, start=time - 0.01, end=time + 0.01))
        result = obfuscate_video(source, tmp_path / "a.mp4", scene=scene, filler="skeleton", workers=Workers(2))
    assert pixels_of(_frames(result.target), RED).any((1, 2)).sum() == 1


@pytest.mark.usefixtures("calls")
def test_a_video_that_is_longer_than_its_header_says_is_complete(tmp_path: Path) -> None:
    source = written(tmp_path / "film.mkv", film(100, (RED, lambda t: 20 + t)))
    source.write_bytes(source.read_bytes().replace(b"00:00:04.0", b"00:00:02.0"))
    assert probe(source).duration == 2
    assert obfuscate_video(source, tmp_path / "a.mp4", networks=ColourNetworks(), workers=Workers(2)).num_frames == 100
