"""What is measured in one pass over original and output, in numbers that are known beforehand, and on real clips."""

from __future__ import annotations

import threading
from collections.abc import Sequence
from dataclasses import replace
from fractions import Fraction
from pathlib import Path
from shutil import which

import cv2
import numpy as np
import pytest
from PIL import Image, ImageDraw, ImageFont

import motionveil
from motionveil import imaging
from motionveil._core.types import Frames, Float32Array, UInt8Array, VideoInfo
from motionveil.audit.detectors import EVERYBODY, Detector, YuNet
from motionveil.audit.footage import ExcerptChooser, Pair, PairReader, altered_area
from motionveil.audit.measures import Coverage, PartFinder, Reading, Redetection, measure, middle_of, strides
from motionveil.networks.features import DescriptorGrid
from motionveil.obfuscation.methods import build_obfuscator
from motionveil.obfuscation.presets import PRESETS
from motionveil.pipeline.runner import Window
from motionveil.video import Encoding, VideoWriter

from ..conftest import BRIGHT, DARK, BrightnessExtractor, clips_of, textured


class Counting(Detector):
    """A stand-in: a face at a fixed place in every frame that is bright in its middle."""

    kind = "face"

    def __init__(self) -> None:
        self.calls = 0

    def __call__(self, frame: UInt8Array) -> Float32Array:
        self.calls += 1
        return boxes((40, 20, 60, 40, 0.9)) if frame[40, 60, 0] > 128 else boxes()


def boxes(*rows: Sequence[float]) -> Float32Array:
    return np.array(rows, np.float32).reshape(-1, 5)


def written(path: Path, frames: UInt8Array) -> Path:
    info = VideoInfo(frames.shape[2], frames.shape[1], Fraction(10), len(frames), None, "", "")
    with VideoWriter(path, info, encoding=Encoding(codec="ffv1")) as writer:
        for clip in clips_of(frames, [4, len(frames) - 4], rate=10):
            writer.write(clip)
    return path


def test_one_pass_measures_all(tmp_path: Path) -> None:
    original = np.full((20, 80, 120, 3), 20, np.uint8)
    original[:, 20:60, 40:80] = 250  # what the stand-in finds
    output = original.copy()
    output[:, 20:60, 40:80] = 90
    output[6:9, 20:60, 60:80] = 250  # half of it, for three frames
    extractor, detector, seen = BrightnessExtractor(), Counting(), list[float]()
    films = written(tmp_path / "a.mkv", original), written(tmp_path / "b.mkv", output)
    with PairReader(*films, Window()) as footage:
        found = measure(footage, finder=PartFinder(extractor, [BRIGHT]), detectors=[detector], on_progress=seen.append)
    assert found.num_frames == 20
    assert seen == [count / 20 for count in range(1, 21)]
    assert extractor.calls == detector.calls == 40
    bright = found.coverage.figures()["bright"]
    assert bright["frames"] == found.coverage.num_examined == 20
    assert bright["worst_frame"] == pytest.approx(0.5, abs=0.1)
    assert bright["worst_frame_index"] == 6
    assert bright["worst_frame_at_s"] == pytest.approx(0.6)
    assert bright["longest_gap_s"] == pytest.approx(0.3)
    assert found.redetection.kinds["face"].frames == 20
    assert found.redetection.kinds["face"].rate == pytest.approx(0.15)
    assert found.redetection.parts["bright"].rate == pytest.approx(0.15)
    assert found.altered == pytest.approx(40 * 40 / (80 * 120), rel=0.25)
    assert [window.start for window in found.excerpts] == [0]


def test_files_are_not_closed_under_a_thread_that_reads_them(tmp_path: Path) -> None:
    hanging, goes_on, closed = threading.Event(), threading.Event(), list[str]()

    class Hanging(BrightnessExtractor):
        def __call__(self, frames: Frames) -> DescriptorGrid:
            if np.asarray(frames).mean() > 100:
                hanging.set()
                goes_on.wait(60)
            return super().__call__(frames)

    def interrupted(share: float) -> None:
        assert hanging.wait(30)
        raise KeyboardInterrupt

    frames = np.full((20, 80, 120, 3), 20, np.uint8)
    frames[3:] = 200
    film = written(tmp_path / "a.mkv", frames)
    footage = PairReader(film, film, Window())
    footage._open.callback(lambda: closed.append("while it was read"))
    with pytest.raises(KeyboardInterrupt), footage:
        measure(footage, finder=PartFinder(Hanging(), [BRIGHT]), on_progress=interrupted)
    goes_on.set()
    with PairReader(film, film, Window()) as footage:
        footage._open.callback(lambda: closed.append("at the end"))
        measure(footage, finder=PartFinder(BrightnessExtractor(), [BRIGHT]))
    assert closed == ["at the end"]


@pytest.mark.parametrize(
    ("frames", "rate", "expected"),
    [
        (None, 25, (1, 1)), (1, 25, (1, 1)), (600, 25, (1, 1)), (1800, 30, (1, 3)), (4000, 30, (2, 8)),
        (100_000, 30, (6, 168)), (3000, 2, (1, 5)),
    ],
)  # fmt: skip
def test_long_videos_are_looked_at_less_often(frames: int | None, rate: float, expected: tuple[int, int]) -> None:
    assert strides(frames, rate) == expected


@pytest.mark.data
@pytest.mark.parametrize(
    ("filler", "encoding", "least"),
    [
        ("motion_noise", Encoding(codec="ffv1"), 0.99),
        ("motion_noise", Encoding(), 0.99),
        ("motion_noise", Encoding(quality=35), 0.95),
        ("stand_in", Encoding(), 0.88),  # around figures, the background comes back as it was
    ],
)
def test_what_is_altered_is_what_was_replaced(
    data_dir: Path, tmp_path: Path, filler: str, encoding: Encoding, least: float
) -> None:
    """The opacity itself says where a real clip was replaced, and by how much, blurred by coarse encoding."""
    source = data_dir / "clips" / "asl" / "help.mkv"
    window = Window(end=0.4)
    method = build_obfuscator(seed=1, preset=PRESETS["secure"].with_filler(filler))
    explained = list(method.explain(window.open(source)))
    opacity = np.concatenate([item.opacity for item in explained])
    target = tmp_path / "out.mkv"
    with VideoWriter(target, window.open(source).info, encoding=encoding) as writer:
        for item in explained:
            writer.write(item.obfuscated)
    with PairReader(source, target, window) as footage:
        pairs = list(footage.pairs())
    found = np.stack([pair.altered for pair in pairs])
    assert found.shape == opacity.shape
    assert found[opacity == 1].mean() > least
    # The encoder smears a sharp border by a pixel or two.
    assert (opacity[found] > 0).mean() > 0.95
    chooser, finder = ExcerptChooser(len(pairs)), PartFinder()
    for pair in pairs:
        anybody = np.any(finder(pair.original), axis=0).astype(np.float32)
        chooser.add(replace(pair, people=cv2.resize(anybody, pair.altered.shape[::-1]) >= 0.5))
    (chosen,) = chooser.result()
    assert chosen.core.mean() > 0.1
    assert (opacity[: len(chosen.pts)][chosen.core] == 1).mean() > 0.998


@pytest.mark.data
@pytest.mark.weights
def test_a_real_clip(data_dir: Path, weights_dir: Path, tmp_path: Path) -> None:
    source = data_dir / "clips" / "asl" / "help.mkv"
    window = Window(end=0.5)
    faces = YuNet(weights_dir / "yunet_n_640_640.onnx")
    finder = PartFinder()
    found = {}
    for hide in ("person", "lips"):
        target = tmp_path / f"{hide}.mp4"
        motionveil.obfuscate_video(source, target, hide=hide, window=window)
        with PairReader(source, target, window) as footage:
            found[hide] = measure(footage, detectors=[faces], finder=finder)
    whole, lips = found["person"], found["lips"]
    for part in whole.coverage.figures().values():
        assert part["worst_frame"] > 0.97
        assert not part["longest_gap_s"]
    of_faces = [each.redetection.kinds["face"] for each in (whole, lips)]
    assert [each.frames for each in of_faces] == [whole.num_frames] * 2
    assert [each.rate for each in of_faces] == [0, 1]
    assert lips.redetection.parts["hair"].rate == 1
    assert (whole.redetection.parts["eyes"].rate or 0) < 0.5
    assert lips.coverage.figures()["lips"]["mean"] == pytest.approx(1, abs=0.02)
    assert lips.coverage.figures()["eyes"]["mean"] < 0.1
    assert lips.coverage.figures()["hair"]["longest_gap_s"] > 0.4
    assert whole.altered > 10 * lips.altered


SIZE = (80, 160)


def pair_of(index: int, altered: Mask, *detections: tuple[str, Float32Array, Float32Array]) -> Pair:
    frame = np.full((*altered.shape, 3), index, np.uint8)
    return Pair(index, Fraction(index, 10), frame, frame + 100, altered, detections=detections)


def covered(shares: list[float | None]) -> Coverage:
    """Coverage of a part 40 pixels wide that is replaced by so much in every frame; None where it is not there."""
    coverage = Coverage(["hair", "hand"], Fraction(1, 10))
    for index, share in enumerate(shares):
        parts, altered = np.zeros((2, 20, 40), bool), np.zeros(SIZE, bool)
        if share is not None:
            parts[0, :, 10:20] = True
            altered[:, 40 : 40 + round(40 * share)] = True
        coverage.add(pair_of(index, altered), parts)
    return coverage


def test_mean_worst_frame_and_gap() -> None:
    coverage = covered([1.0, 0.5, 0.75, 1.0, 0.25, 0.875, 0.5, 0.95])
    assert coverage.num_examined == 8
    assert coverage.figures() == {
        "hair": {
            "frames": 8,
            "mean": pytest.approx(np.mean([1.0, 0.5, 0.75, 1.0, 0.25, 0.875, 0.5, 0.95]), abs=1e-6),
            "worst_frame": pytest.approx(0.25),
            "worst_frame_index": 4,
            "worst_frame_at_s": pytest.approx(0.4),
            "longest_gap_s": pytest.approx(0.3),
        }
    }


@pytest.mark.parametrize(
    ("shares", "gap"),
    [
        ([0.5, None, None, None, None, None, 0.5, 0.5], 0.2),  # a part that is not there leaves no gap
        ([0.5, None, None, None, None, 0.5, None, 0.5], 0.8),  # unless for a moment only
        ([0.5, None, 1.0, 0.5], 0.1),
        ([0.5, None, None], 0.1),
    ],
)
def test_gaps(shares: list[float | None], gap: float) -> None:
    hair = covered(shares).figures()["hair"]
    assert hair["frames"] == len(shares) - shares.count(None)
    assert hair["longest_gap_s"] == pytest.approx(gap)


def test_a_small_one_that_shows_is_not_hidden_by_a_large_one() -> None:
    coverage = Coverage(["hair"], Fraction(1, 10))
    parts, altered = np.zeros((1, 20, 40), bool), np.zeros(SIZE, bool)
    parts[0, 2:18, 4:20] = parts[0, 4:8, 30:34] = True
    altered[:, :100] = True
    coverage.add(pair_of(0, altered), parts)
    hair = coverage.figures()["hair"]
    assert hair["worst_frame"] == hair["mean"] == 0
    assert hair["longest_gap_s"] == pytest.approx(0.1)


def test_the_worst_frame_is_shown() -> None:
    share, at, picture = covered([1.0, 0.5, 1.0]).worst["hair"]
    assert (share, at) == (0.5, Fraction(1, 10))
    assert picture.shape == (SIZE[0], 2 * SIZE[1], 3)
    red = picture[:, SIZE[1] :, 0].astype(int) - picture[:, SIZE[1] :, 1]
    assert (red[:, 62:78] > 50).all()
    assert (red[:, :38] == 0).all()
    assert (red[:, 42:58] == 0).all()


def test_what_is_tiny_does_not_count() -> None:
    coverage, parts = Coverage(["hair"], Fraction(1, 10)), np.zeros((1, 100, 100), bool)
    parts[0, 0, 0] = True
    coverage.add(pair_of(0, np.zeros(SIZE, bool)), parts)
    assert not coverage.figures()


def test_parts_are_where_the_saliency_is_high() -> None:
    finder = PartFinder(BrightnessExtractor(), [BRIGHT, DARK])
    frame = np.zeros((48, 64, 3), np.uint8)
    frame[:, 32:] = 255
    bright, dark = finder(frame)
    assert finder.names == ("bright", "dark")
    assert bright.shape == (12, 16)
    assert bright[:, 9:].all()
    assert not bright[:, :7].any()
    assert dark[:, :7].all()
    assert not dark[:, 9:].any()


def test_of_people_whom_a_detector_finds_the_least_covered_counts() -> None:
    coverage, altered, nothing = Coverage(["hand"], Fraction(1, 5)), np.zeros((120, 200), bool), np.zeros((1, 12, 20))
    altered[:, :60] = True
    hidden, bare = (10, 10, 50, 110, 1), (120, 10, 160, 110, 1)
    for index, people in ((0, [hidden]), (5, [hidden, bare]), (6, [])):
        coverage.add(pair_of(index, altered, (EVERYBODY, boxes(*people), boxes())), nothing > 0)
    found = coverage.figures()[EVERYBODY]
    assert (found["frames"], found["mean"], found["worst_frame"], found["worst_frame_index"]) == (2, 0.5, 0, 5)


@pytest.mark.parametrize("box", [(20, 10, 60, 110, 1), (20, 40, 140, 70, 1)])
def test_the_middle_is_long_where_the_person_is(box: tuple[float, ...]) -> None:
    rows, columns = np.nonzero(middle_of(boxes(box)[0], (120, 200)))
    assert columns.mean() == pytest.approx((box[0] + box[2]) / 2, abs=1)
    assert rows.mean() == pytest.approx((box[1] + box[3]) / 2, abs=1)
    assert (np.ptp(rows) > np.ptp(columns)) == (box[3] - box[1] > box[2] - box[0])


FACE, NEAR, FAR = (20, 10, 40, 30, 0.9), (22, 10, 42, 30, 0.8), (60, 40, 80, 60, 0.7)
NO_PARTS = np.zeros((2, 10, 10), bool)


def redetected(*frames: tuple[Sequence[Sequence[float]], Sequence[Sequence[float]]], kind: str = "face") -> Redetection:
    found = Redetection(["hair", "hand"], ["face", "car"])
    for index, (before, after) in enumerate(frames):
        known = {"face": (boxes(), boxes()), "car": (boxes(), boxes()), kind: (boxes(*before), boxes(*after))}
        detections = [(name, *both) for name, both in known.items()]
        found.add(pair_of(index, np.zeros((80, 100), bool), *detections), NO_PARTS, NO_PARTS)
    return found


def test_faces_are_the_same_where_their_boxes_overlap() -> None:
    found = redetected(
        ([FACE], [NEAR]), ([FACE], [FAR]), ([FACE, FAR], []), ([], [FAR, FAR]), ([FACE, FAR], [FAR])
    )  # fmt: skip
    face = found.kinds["face"]
    assert (face.frames, face.rate, face.false_positives) == (4, 0.5, 3)
    assert found.kinds["car"].rate is None
    assert [(round(score, 3), at) for score, at, _ in found.faces] == [(0.8, 0), (0.7, 0.4)]
    assert found.faces[0][2].shape == (160, 320, 3)
    assert redetected(([], [FAR])).kinds["face"].rate is None
    assert redetected(([FAR], [FAR]), ([FAR], []), kind="car").kinds["car"].rate == 0.5


def test_noise_that_looks_like_a_face_is_none(rng: np.random.Generator) -> None:
    """It counts where the original shows: through blur, or beside what was replaced."""
    original, noise = textured(80, 100, rng), textured(80, 100, rng)
    everywhere = np.ones((80, 100), bool)
    half = everywhere & (np.arange(100) >= 30)
    for output, altered, again in (
        (noise, everywhere, 0), (noise, half, 1), (cv2.blur(original, (5, 5)).astype(np.uint8), everywhere, 1),
    ):  # fmt: skip
        found, detections = Redetection(["hair"], ["face"]), [("face", boxes(FACE), boxes(NEAR))]
        pair = Pair(0, Fraction(0), original, output, altered, detections=detections)
        found.add(pair, NO_PARTS[:1], NO_PARTS[:1])
        assert (found.kinds["face"].redetected, found.kinds["face"].false_positives) == (again, 1 - again)


def test_parts_are_found_again_as_the_same_part() -> None:
    before, after = NO_PARTS.copy(), NO_PARTS.copy()
    before[0, :4], after[0, :2] = True, True  # half of the hair
    before[1, 6:], after[1, 7:9, :9] = True, True  # less than half of the hand
    for found_again, rates, person in ((after, [1, 0], 0), (before[::-1], [0, 0], 1)):
        found = Redetection(["hair", "hand"])
        found.add(pair_of(0, np.zeros((80, 100), bool)), before, found_again)
        assert [rate.rate for rate in found.parts.values()] == rates
        assert found.person.rate == person


needs_tesseract = pytest.mark.skipif(which("tesseract") is None, reason="this needs Tesseract, the program")
BOARD = slice(60, 130), slice(40, 280)


@pytest.fixture(scope="module")
def signs() -> UInt8Array:
    """A sign at the top, and another one below, (240, 320, 3)."""
    picture = Image.new("RGB", (320, 240), (225, 225, 220))
    draw = ImageDraw.Draw(picture)
    draw.text((160, 95), "HOSPITAL", fill=(20, 20, 20), font=ImageFont.load_default(40), anchor="mm")
    draw.text((160, 190), "ENTRANCE", fill=(20, 20, 20), font=ImageFont.load_default(40), anchor="mm")
    return np.asarray(picture, np.uint8)


def read(original: UInt8Array, output: UInt8Array, *, everywhere: bool = False) -> Reading:
    reading = Reading(everywhere=everywhere)
    reading.add(Pair(0, Fraction(0), original, output, altered_area(original, output)))
    return reading


@needs_tesseract
@pytest.mark.parametrize("blur", [0.0, 1.5])
def test_words_that_can_be_read_are_found(signs: UInt8Array, blur: float) -> None:
    output = signs.copy()
    output[BOARD] = cv2.GaussianBlur(output[BOARD], (0, 0), blur) if blur else 120
    rate = read(signs, output).rate
    assert (rate.frames, rate.rate) == (1, bool(blur))


@needs_tesseract
def test_words_that_were_missed_count_if_all_text_was_to_be_hidden(signs: UInt8Array) -> None:
    assert read(signs, signs, everywhere=True).rate.rate == 1


@pytest.mark.parametrize(
    ("words", "again"),
    [([("HOSPLTAL", 70)], 1), ([("ENTRANCE", 165)], 0), ([("HOSPITAL", 165), ("KIOSK", 70)], 0)],
)
def test_other_words_and_other_places_do_not_count(
    signs: UInt8Array, monkeypatch: pytest.MonkeyPatch, words: list[tuple[str, int]], again: int
) -> None:
    given = iter([[("HOSPITAL", 70), ("ENTRANCE", 165)], words])  # the second one was not hidden
    monkeypatch.setattr(
        "motionveil.audit.measures.read_words",
        lambda _: [(text, boxes((40, top, 280, top + 50, 90))[0]) for text, top in next(given)],
    )
    output = signs.copy()
    output[BOARD] = 120
    assert read(signs, output).rate.redetected == again


def test_without_tesseract_it_says_what_is_missing(signs: UInt8Array, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PATH", "")
    assert "apt install tesseract-ocr" in str(read(signs, 255 - signs).not_run)
