"""Long files are made in sections: the same frames, whoever makes them and whatever interrupts it."""

from __future__ import annotations

import shutil
from collections.abc import Callable
from contextlib import closing
from dataclasses import replace
from fractions import Fraction
from pathlib import Path

import av
import numpy as np
import pytest

from motionveil import Encoding, InputError, MotionveilError, OptionError, OutputError, Where, ops
from motionveil._core.sections import DETECTION_LEAD
from motionveil._core.types import UInt8Array
from motionveil.cli.root import run
from motionveil.obfuscation.obfuscators import Explained
from motionveil.outputs.ledger import Ledger
from motionveil.pipeline.batch import Batch, BatchResult, run_batch
from motionveil.pipeline.jobs import BatchSettings, Job, Outcome, divide, planned_sections
from motionveil.pipeline.obfuscation import Result, obfuscate_video
from motionveil.pipeline.runner import Progress, Section, Window
from motionveil.regions import Rectangle
from motionveil.video import EncodedPart, VideoWriter, probe

from ..conftest import clips_of, textured
from ..video.films import make_film
from .test_batch_faults import run_scripted
from .test_obfuscation import info_of, read

RATE = 10
SETTINGS = BatchSettings(where=Where(hide=(), areas=(Rectangle(8, 8, 64, 48),)), seed=5, section=5.0)


@pytest.fixture(scope="module")
def film(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Eighteen seconds: four sections."""
    path = tmp_path_factory.mktemp("films") / "film.mp4"
    picture = textured(64, 96, np.random.default_rng(1))
    frames = np.stack([np.roll(picture, t, axis=1) for t in range(18 * RATE)])
    with VideoWriter(path, info_of(frames, RATE), encoding=Encoding(quality=10)) as writer:
        for clip in clips_of(frames, rate=RATE):
            writer.write(clip)
    return path


def make(film: Path, target: Path, script: Callable[[Job, int], Outcome | None] | None = None,
         settings: BatchSettings = SETTINGS, **how: object) -> tuple[BatchResult, list[str]]:  # fmt: skip
    """Make one file; returns the result, and the names of what was worked on."""
    return run_scripted([(film, target)], settings, script or (lambda job, attempt: None), **how)


def only(folder: Path) -> set[str]:
    return {path.name for path in folder.iterdir()}


def test_sections_lie_at_multiples_of_their_length(film: Path) -> None:
    def starts(start: float | None = None, end: float | None = None) -> list[float]:
        settings = replace(SETTINGS, window=Window(start, end))
        return [float(each.start) for each in planned_sections(film, settings)]

    assert starts() == [0, 5, 10, 15]
    assert starts(start=4.5) == [4.5, 10, 15]  # too short for one of its own
    assert starts(start=2, end=11) == [2, 5]
    assert starts(end=6) == []


def test_the_frames_are_those_of_one_piece(film: Path, tmp_path: Path) -> None:
    settings = replace(SETTINGS, encoding=Encoding(quality=0))
    result, began = make(film, tmp_path / "out.mp4", settings=settings)
    assert result.completed == (tmp_path / "out.mp4",)
    assert began == ["00000.mp4", "00001.mp4", "00002.mp4", "00003.mp4", "out.mp4"]
    assert only(tmp_path) == {"out.mp4", "out.mp4.json"}
    frames, times = read(tmp_path / "out.mp4")
    one = Section(Fraction(0), None, 5.0, 5)
    obfuscate_video(film, tmp_path / "one.mp4", where=SETTINGS.where, encoding=settings.encoding, section=one)
    expected, expected_times = read(tmp_path / "one.mp4")
    assert times == expected_times
    assert np.array_equal(frames, expected)
    with Ledger() as ledger:
        assert ledger.is_complete(film, tmp_path / "out.mp4", settings.digest())


def test_an_interrupted_run_goes_on_with_the_sections_that_are_left(film: Path, tmp_path: Path) -> None:
    make(film, tmp_path / "expected.mp4")

    def interrupted(job: Job, attempt: int) -> None:
        if job.target.name == "00001.mp4":
            raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        make(film, tmp_path / "out.mp4", interrupted)
    assert "out.mp4" not in only(tmp_path)
    # Other settings have other sections.
    with pytest.raises(KeyboardInterrupt):
        make(film, tmp_path / "out.mp4", interrupted, replace(SETTINGS, encoding=Encoding(quality=30)), resume=True)
    with pytest.raises(KeyboardInterrupt):
        make(film, tmp_path / "out.mp4", interrupted)
    _, began = make(film, tmp_path / "out.mp4", resume=True)
    assert began == ["00001.mp4", "00002.mp4", "00003.mp4", "out.mp4"]
    assert (tmp_path / "out.mp4").read_bytes() == (tmp_path / "expected.mp4").read_bytes()
    assert only(tmp_path) == {f"{name}.mp4{end}" for name in ("out", "expected") for end in ("", ".json")}


def test_a_section_that_fails_fails_the_file_and_keeps_the_others(film: Path, tmp_path: Path) -> None:
    def full(job: Job, attempt: int) -> Outcome | None:
        return MotionveilError("the disk is full") if job.target.name == "00001.mp4" else None

    result, began = make(film, tmp_path / "out.mp4", full)
    assert result.failed == {tmp_path / "out.mp4": "the disk is full"}
    assert began == ["00000.mp4", "00001.mp4"]
    assert make(film, tmp_path / "out.mp4", resume=True)[1] == ["00001.mp4", "00002.mp4", "00003.mp4", "out.mp4"]


def test_a_file_may_be_shorter_than_it_says(film: Path, tmp_path: Path) -> None:
    with av.open(str(film)) as source, av.open(str(tmp_path / "cut.mkv"), "w") as whole:
        stream = whole.add_stream_from_template(source.streams.video[0])
        for packet in source.demux(video=0):
            if packet.size:
                packet.stream = stream
                whole.mux(packet)
    data = (tmp_path / "cut.mkv").read_bytes()
    (tmp_path / "cut.mkv").write_bytes(data[: len(data) // 2])
    for name, section in (("out.mp4", 5.0), ("one.mp4", None)):
        with pytest.warns(UserWarning, match=r"ends early.* of 18\.00 s") as told:
            make(tmp_path / "cut.mkv", tmp_path / name, settings=replace(SETTINGS, section=section))
        assert len(told) == 1
    assert read(tmp_path / "out.mp4")[1] == read(tmp_path / "one.mp4")[1]


@pytest.mark.parametrize("first", [0, 60])
def test_a_film_may_pause_or_begin_late(tmp_path: Path, rng: np.random.Generator, first: int) -> None:
    frames = np.stack([textured(64, 96, rng) for _ in range(2)] * 60)
    times = [Fraction(index, RATE) + (12 if index >= first else 0) for index in range(len(frames))]
    source = make_film(tmp_path / "film.mkv", frames, rate=RATE, times=times)
    assert make(source, tmp_path / "out.mkv")[0].completed
    assert read(tmp_path / "out.mkv")[1] == times


def test_sections_of_different_files_are_never_joined(film: Path, tmp_path: Path) -> None:
    source = Path(shutil.copy(film, tmp_path))

    def replaced(job: Job, attempt: int) -> None:
        if job.target.name == "00002.mp4":
            source.touch()

    result, _ = make(source, tmp_path / "out.mp4", replaced)
    assert "was changed while it was read" in result.failed[tmp_path / "out.mp4"]


def test_other_workers_may_go_on_after_a_section_has_failed(film: Path, tmp_path: Path) -> None:
    with Ledger() as ledger, closing(Batch([(film, tmp_path / "out.mp4")], SETTINGS, ledger)) as batch:
        first, second = batch.next_job(), batch.next_job()
        assert first is not None
        assert second is not None
        batch.record_outcome(first, MotionveilError("the disk is full"))
        batch.record_progress(second, Progress(1, 50, 10.0))
        batch.record_outcome(second, SETTINGS.attempt(second))
        assert batch.next_job() is None
        assert batch.result().failed == {tmp_path / "out.mp4": "the disk is full"}


@pytest.mark.parametrize("settings", [SETTINGS, replace(SETTINGS, section=None)], ids=["sections", "one_piece"])
def test_no_section_is_left_beside_a_result(film: Path, tmp_path: Path, settings: BatchSettings) -> None:
    def interrupted(job: Job, attempt: int) -> None:
        if job.target.name == "00001.mp4":
            raise KeyboardInterrupt

    def refused(result: Result) -> None:
        raise InputError("the audit is not possible")

    with pytest.raises(KeyboardInterrupt):
        make(film, tmp_path / "out.mp4", interrupted)
    make(film, tmp_path / "out.mp4", settings=settings, on_result=refused)
    assert only(tmp_path) == {"out.mp4", "out.mp4.json"}


def test_a_run_that_completes_no_section_leaves_nothing(film: Path, tmp_path: Path) -> None:
    def full(job: Job, attempt: int) -> Outcome:
        return MotionveilError(f"no space left to write {job.target}")

    result, _ = make(film, tmp_path / "out.mp4", full)
    assert result.failed == {tmp_path / "out.mp4": f"no space left to write {tmp_path / 'out.mp4'}"}
    assert not only(tmp_path)


def test_another_run_with_the_same_target_ends_at_once(film: Path, tmp_path: Path) -> None:
    def other_run(job: Job, attempt: int) -> None:
        if job.target.name == "00001.mp4":
            for resume in (False, True):
                other, began = make(film, tmp_path / "out.mp4", settings=settings, resume=resume)
                assert began == []
                assert "another run" in other.failed[tmp_path / "out.mp4"]

    settings = replace(SETTINGS, record=False)
    result, _ = make(film, tmp_path / "out.mp4", other_run, settings)
    assert result.completed
    assert only(tmp_path) == {"out.mp4"}


def test_sections_that_another_run_has_begun_since_are_kept(film: Path, tmp_path: Path) -> None:
    job = Job(film, tmp_path / "out.mp4")
    first = divide(job, SETTINGS, resume=False)
    assert first is not None
    first.close()
    second = divide(job, SETTINGS, resume=False)
    first.close()
    assert second is not None
    assert len(only(tmp_path)) == 1
    second.close()
    assert not only(tmp_path)


def test_names_may_be_as_long_as_without_sections(film: Path, tmp_path: Path) -> None:
    for length in (235, 240):  # records have longer names
        target = tmp_path / f"{'a' * (length - 4)}.mp4"
        assert make(film, target, settings=replace(SETTINGS, record=length == 235))[0].completed


def test_sections_have_a_minimum_length() -> None:
    with pytest.raises(OptionError, match="at least 4 seconds"):
        BatchSettings(section=1e-9)


def test_a_single_long_file_fails_as_a_short_one_does(
    film: Path, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    (tmp_path / "out.mp4").touch()
    options = ["--section", "5", "--hide", "nothing", "--area", "rect:8,8,64,48", "-o", str(tmp_path / "out.mp4")]
    assert run(["obfuscate", str(film), *options]) == 2
    assert capsys.readouterr().err.count("\n") == 1


@pytest.mark.parametrize("name", ["out.mp4", "out.mp4.json"])
def test_a_target_that_exists_is_noticed_before_any_work(film: Path, tmp_path: Path, name: str) -> None:
    (tmp_path / name).write_bytes(b"something else")
    result, began = make(film, tmp_path / "out.mp4")
    assert "already exists" in result.failed[tmp_path / "out.mp4"]
    assert began == ["out.mp4"]


@pytest.mark.parametrize("name", ["out.mkv", "out.mov"])
def test_audio_and_uneven_times_are_kept(tmp_path: Path, rng: np.random.Generator, name: str) -> None:
    frames = np.stack([textured(64, 96, rng) for _ in range(2)] * 60)
    times = [Fraction(index, RATE) + Fraction(index % 3, 50) for index in range(len(frames))]
    source = make_film(tmp_path / "film.mkv", frames, rate=RATE, times=times, sound=True)
    settings = replace(SETTINGS, encoding=Encoding(audio="keep"))
    make(source, tmp_path / name, settings=settings)
    make(source, tmp_path / f"one_{name}", settings=replace(settings, section=None))

    def contents(path: Path) -> list[tuple[str, list[float]]]:
        with av.open(str(path)) as container:
            times: dict[int, list[float]] = {stream.index: [] for stream in container.streams}
            for packet in container.demux():
                if packet.size and packet.pts is not None:
                    times[packet.stream.index].append(round(float(packet.pts * packet.time_base), 2))
            return [(stream.type, sorted(times[stream.index])) for stream in container.streams]

    assert contents(tmp_path / name) == contents(tmp_path / f"one_{name}")


@pytest.mark.filterwarnings("ignore:pixels become square")
@pytest.mark.parametrize(("name", "codec"), [("out.mp4", "hevc"), ("out.mkv", "h264"), ("out.webm", "vp9")])
def test_joined_files_describe_themselves_as_others_do(
    tmp_path: Path, rng: np.random.Generator, name: str, codec: str
) -> None:
    frames = np.stack([textured(64, 96, rng) for _ in range(2)] * 60)
    source = make_film(tmp_path / "film.mkv", frames, rate=RATE, tags={"sample_aspect_ratio": 2})

    def told(section: float | None) -> tuple[object, ...]:
        target, results = tmp_path / f"{section}_{name}", list[Result]()
        settings = replace(SETTINGS, encoding=Encoding(codec=codec), section=section)
        run_batch([(source, target)], settings, on_result=results.append)
        with av.open(str(target)) as container:
            stream = container.streams.video[0]
            context = stream.codec_context
            return context.codec_tag, stream.average_rate, context.sample_aspect_ratio, results[0].notices

    assert told(5.0) == told(None)


def test_only_parts_of_the_same_encoder_are_joined(tmp_path: Path, rng: np.random.Generator) -> None:
    paths = [make_film(tmp_path / f"{side}.mp4", rng.integers(0, 255, (9, side, 64, 3), np.uint8)) for side in (32, 48)]
    parts = [EncodedPart(path, Fraction(index)) for index, path in enumerate(paths)]
    with (
        pytest.raises(OutputError, match="different versions"),
        VideoWriter(tmp_path / "out.mp4", probe(paths[0]), parts=parts),
    ):
        pass
    assert not (tmp_path / "out.mp4").exists()


def test_several_processes_make_the_same_file(film: Path, tmp_path: Path) -> None:
    run_batch([(film, tmp_path / "two.mp4")], SETTINGS, jobs=2)
    make(film, tmp_path / "one.mp4")
    assert (tmp_path / "two.mp4").read_bytes() == (tmp_path / "one.mp4").read_bytes()


@pytest.mark.slow
def test_people_are_found_as_in_one_piece(data_dir: Path, tmp_path: Path, coarse_encoder: None) -> None:
    """What is hidden depends on the frames around a section only."""
    source, length = data_dir / "clips" / "pexels_gym.mp4", 2 * DETECTION_LEAD
    frames: dict[bool, dict[Fraction, UInt8Array]] = {True: {}, False: {}}
    for start, end in ((0, None), (length, None)):

        def keep(clip: Explained, place: dict[Fraction, UInt8Array] = frames[start > 0]) -> None:
            place.update(zip(clip.obfuscated.pts, ops.to_host(clip.obfuscated.frames[:]), strict=True))

        section = Section(Fraction(start), end, length, 5)
        obfuscate_video(
            source, tmp_path / "out.mp4", window=Window(end=length + 2, size=144), section=section, on_clip=keep,
            overwrite=True,
        )  # fmt: skip
    assert min(frames[True]) == length
    for time, frame in frames[True].items():
        assert np.array_equal(frame, frames[False][time])
