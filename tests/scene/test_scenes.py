"""Scenes as files: analyse once, render often."""

import os
import random
import sqlite3
import stat
from contextlib import closing
from pathlib import Path
from typing import Any

import numpy as np
import pytest

import motionveil
from motionveil import InputError, OptionError, OutputError, Scene, Settings, Where, Window
from motionveil.fillers import make_filler
from motionveil.networks.engine.openvino import OpenVINONetwork
from motionveil.pipeline.methods import Wanted, build_obfuscator
from motionveil.pipeline.runner import Progress
from motionveil.video import probe

from ..analysis.world import BLUE, RED, ColourNetworks, covered, film, pixels_of, scene_of, written
from ..attacks.test_mutated_files import MUTATIONS
from ..cli.test_commands import Run, complaint, run
from ..conftest import clips_of
from ..pipeline.test_obfuscation import read

__all__ = ["run"]
FRAMES = 70


@pytest.fixture
def video(tmp_path: Path) -> Path:
    return written(tmp_path / "film.mkv", film(FRAMES, (RED, lambda t: 20 + t), (BLUE, lambda t: 200)))


@pytest.fixture
def scene(video: Path) -> Path:
    motionveil.analyse(video, video.with_suffix(".scene"), networks=ColourNetworks()).close()
    return video.with_suffix(".scene")


def names_in(folder: Path) -> set[str]:
    return {path.name for path in folder.iterdir()}


def test_a_scene_is_private_and_the_only_new_file(scene: Path) -> None:
    assert stat.S_IMODE(scene.stat().st_mode) == 0o600
    assert names_in(scene.parent) == {"film.mkv", "film.scene"}


def test_rendering_runs_no_network(run: Run, video: Path, scene: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(OpenVINONetwork, "__init__", None)
    frames, _ = read(video)
    for option, hidden, shown in (("--keep-person", BLUE, RED), ("--only-person", RED, BLUE)):
        target = video.with_name(f"{option}.mkv")
        code, _, error = run("obfuscate", video, "--scene", scene, option, "1", "-o", target, "--codec", "ffv1")
        assert code == 0, error
        result, _ = read(target)
        assert not pixels_of(result, hidden).any()
        assert np.array_equal(result[pixels_of(frames, shown)], frames[pixels_of(frames, shown)])
    assert run("people", video, "--scene", scene)[1].startswith("person 1: 0.0 to 2.8 s\nperson 2:")


def test_two_passes_equal_a_stored_scene_and_leave_none(video: Path, scene: Path) -> None:
    progress = list[Progress]()
    options: dict[str, Any] = {"seed": 1, "on_progress": progress.append}
    motionveil.obfuscate_video(video, video.with_name("a.mp4"), networks=ColourNetworks(), **options)
    done = [each.done for each in progress]
    motionveil.obfuscate_video(video, video.with_name("b.mp4"), scene=scene, **options)
    assert video.with_name("a.mp4").read_bytes() == video.with_name("b.mp4").read_bytes()
    assert (done, done[-1]) == (sorted(done), FRAMES), "one bar for both passes"
    assert names_in(video.parent) == {"film.mkv", "film.scene", "a.mp4", "b.mp4"}


def test_a_scene_fits_any_part_and_size_of_its_video(video: Path, scene: Path) -> None:
    window, target = Window(1.1, 1.9, size=60), video.with_name("part.mkv")
    motionveil.obfuscate_video(video, target, scene=scene, window=window, filler="solid")
    result, _ = read(target)
    assert result.shape == (20, 60, 120, 3)
    assert np.ptp(result, axis=3).max() < 40


def test_a_scene_of_a_part_does_not_fit_the_whole(video: Path) -> None:
    with motionveil.analyse(video, networks=ColourNetworks(), window=Window(end=1)) as part:  # noqa: SIM117
        with pytest.raises(InputError, match="has no frame at 1"):
            motionveil.obfuscate_video(video, video.with_name("out.mp4"), scene=part)
    assert names_in(video.parent) == {"film.mkv"}


@pytest.mark.parametrize("filler", ["stand_in", "skeleton", "solid", "inpaint", "static_noise"])
def test_the_result_does_not_depend_on_hidden_pixels(filler: str, rng: np.random.Generator) -> None:
    frames = np.stack([np.roll(each, t, axis=1) for t, each in enumerate(film(25, (RED, lambda t: 30 + 2 * t)))])
    method = build_obfuscator(Wanted.of(Where()), make_filler(filler, seed=1), Settings(), scene=scene_of(frames))
    (first,) = method.explain(clips_of(frames))
    is_covered = np.asarray(first.original.opacity)[..., None] > 0
    (second,) = method.stream(clips_of(np.where(is_covered, rng.integers(0, 256, frames.shape, np.uint8), frames)))
    assert 0.03 < is_covered.mean() < 0.3
    assert np.array_equal(np.asarray(first.obfuscated.frames), np.asarray(second.frames))


def test_an_interrupted_analysis_continues(video: Path) -> None:
    def interrupt(progress: Progress) -> None:
        if progress.done > 35:
            raise KeyboardInterrupt

    target, first, second = video.with_suffix(".scene"), ColourNetworks(), ColourNetworks()
    with pytest.raises(KeyboardInterrupt):
        motionveil.analyse(video, target, networks=first, on_progress=interrupt)
    assert names_in(video.parent) == {"film.mkv", "film.scene.unfinished"}
    with pytest.raises(InputError, match="incomplete"):
        Scene.open(f"{target}.unfinished")
    with motionveil.analyse(video, target, networks=second) as scene:
        frames, _ = read(video)
        assert covered(frames, scene)[pixels_of(frames, RED)].all()
        assert [(each.number, each.start) for each in scene.tracks.values()] == [(1, 0), (2, 0)]
        # Only the keyframes that were not written yet are looked at twice.
        assert len(second.colours.looks) <= len([*scene.keyframes()]) - len(first.colours.looks) + 4
    assert names_in(video.parent) == {"film.mkv", "film.scene"}


def test_neither_a_scene_nor_the_video_is_overwritten(video: Path, scene: Path) -> None:
    with pytest.raises(OutputError, match="exists"):
        motionveil.analyse(video, scene)
    with pytest.raises(OutputError, match="the input itself"):
        motionveil.analyse(video, video, overwrite=True)


def altered(scene: Path, statement: str) -> None:
    with closing(sqlite3.connect(scene)) as database, database:
        database.execute(statement)


@pytest.mark.parametrize(
    ("damage", "says"),
    [
        (lambda path: path.write_bytes(b""), "is not a scene"),
        (lambda path: path.write_bytes(os.urandom(9000)), "is not a scene"),
        (lambda path: path.write_bytes(path.read_bytes()[:-5000]), "damaged"),
        (lambda path: path.unlink(), "there is no scene"),
        (lambda path: altered(path, "PRAGMA user_version = 99"), "another version"),
        (lambda path: altered(path, "DELETE FROM keyframes WHERE frame = 20"), "damaged"),
        (lambda path: altered(path, "UPDATE keyframes SET data = 'text'"), "damaged"),
        (lambda path: altered(path, "CREATE VIEW code AS SELECT 1"), "damaged"),
    ],
)
def test_a_bad_scene_is_refused(run: Run, video: Path, scene: Path, damage: Any, says: str) -> None:
    damage(scene)
    assert says in complaint(run("obfuscate", video, "--scene", scene))
    assert names_in(video.parent) <= {"film.mkv", "film.scene"}


def test_a_scene_with_a_changed_byte_is_refused_or_unharmed(scene: Path, rng: np.random.Generator) -> None:
    def contents() -> list[Any]:
        with Scene.open(scene) as opened:
            return [(each.time, [one.cells.tobytes() for one in each.detections]) for each in opened.keyframes(1.0)]

    data, before, refused = scene.read_bytes(), contents(), 0
    for place in rng.integers(0, len(data), 60):
        scene.write_bytes(data[:place] + bytes([data[place] ^ 0x55]) + data[place + 1 :])
        try:
            assert contents()[-5:] == before[-5:]
        except InputError:
            refused += 1
    assert refused > 10


@pytest.mark.slow
def test_two_hundred_damaged_scenes(run: Run, video: Path, scene: Path) -> None:
    data, chance, target = scene.read_bytes(), random.Random(2), video.with_name("out.mp4")
    for _ in range(200):
        scene.write_bytes(chance.choice(MUTATIONS)(bytearray(data), chance))
        code, _, message = run("obfuscate", video, "--scene", scene, "--end", 0.2, "-o", target)
        assert (code, target.exists()) in ((0, True), (2, False))
        assert "internal error" not in message
        for path in target.parent.glob("out.*"):
            path.unlink()


def test_the_scene_of_another_video_is_refused(run: Run, scene: Path, tmp_path: Path) -> None:
    other = written(tmp_path / "other.mkv", film(FRAMES))
    assert "is not the scene of other.mkv" in complaint(run("obfuscate", other, "--scene", scene))


def test_what_a_scene_lacks_is_not_left_visible(run: Run, video: Path, scene: Path) -> None:
    assert "again with --hide plate" in complaint(run("obfuscate", video, "--scene", scene, "--hide", "person,plate"))
    assert "no effect on a scene" in complaint(run("obfuscate", video, "--scene", scene, "--smallest-person", "20"))


def test_streams_have_no_numbers() -> None:
    with pytest.raises(OptionError, match="only in files and scenes"):
        motionveil.obfuscate_frames(film(3), where=Where(keep_people=(1,)))


@pytest.mark.data
def test_the_projection_of_360_degree_video_is_kept(cases_dir: Path, tmp_path: Path) -> None:
    source, where = cases_dir / "29_spherical_seam.mp4", Where(whole_frame=True)
    for name in ("out.mp4", "out.mov"):
        result = motionveil.obfuscate_video(source, tmp_path / name, where=where, window=Window(end=0.2))
        assert probe(result.target).is_spherical
        assert len(read(result.target)[0]) == 5
    assert not probe(cases_dir / "27_four_frames.mp4").is_spherical


@pytest.mark.data
def test_dropped_sound_is_mentioned(run: Run, cases_dir: Path, tmp_path: Path) -> None:
    options = cases_dir / "02b_audio_first_3frames.mp4", "--hide=everything", "--overwrite", "-o", tmp_path / "out.mp4"
    assert "the sound is dropped, as voices identify people; keep it with --audio keep" in run("obfuscate", *options)[2]
    assert "dropped" not in run("obfuscate", *options, "--audio", "keep")[2]
