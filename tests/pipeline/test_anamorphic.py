"""Video whose pixels are not square is analysed and drawn in the shape that players show."""

from dataclasses import replace
from fractions import Fraction
from pathlib import Path

import cv2
import numpy as np
import pytest

from motionveil import Scene, Settings, Where, Workers, analyse, audit_video, imaging, obfuscate_video
from motionveil._core.planar import as_planar
from motionveil._core.types import UInt8Array, VideoInfo
from motionveil.fillers import make_filler
from motionveil.pipeline.methods import Wanted, build_obfuscator
from motionveil.pipeline.people import picture_of
from motionveil.pipeline.runner import Progress
from motionveil.rendering.cover import at_full_size
from motionveil.scene.exchange import rows_of
from motionveil.scene.scene import grid_of
from motionveil.video import probe

from ..analysis.world import BLUE, RED, SIZE, ColourFinder, ColourNetworks, film, pixels_of, scene_of, written
from ..audit.test_auditing import striped
from ..conftest import clips_of
from .test_obfuscation import read

ASPECTS = pytest.mark.parametrize("aspect", [Fraction(2), Fraction(1, 2)], ids=["wide pixels", "tall pixels"])


def resized(frames: UInt8Array, size: tuple[int, ...]) -> UInt8Array:
    return np.stack([cv2.resize(each, size[1::-1], interpolation=cv2.INTER_AREA) for each in frames]).astype(np.uint8)


def squeezed(path: Path, aspect: Fraction, frames: UInt8Array | None = None) -> Path:
    frames = film(12, (RED, lambda t: 160 + t)) if frames is None else frames
    return written(
        path, resized(frames, (int(SIZE[0] * min(float(aspect), 1)), int(SIZE[1] / max(float(aspect), 1)))), aspect
    )


def box_of(scene: Scene) -> list[int]:
    return [*next(scene.keyframes()).detections[0].box]


@ASPECTS
@pytest.mark.parametrize("workers", [None, Workers(2)], ids=["alone", "with workers"])
@pytest.mark.usefixtures("calls")
def test_people_are_found_in_their_true_shape(aspect: Fraction, workers: Workers | None, tmp_path: Path) -> None:
    source = squeezed(tmp_path / "film.mp4", aspect)
    with analyse(source, networks=ColourNetworks(), workers=workers) as scene:
        assert box_of(scene) == pytest.approx([160, 30, 180, 100], abs=4)
        assert picture_of(scene.tracks[1], scene, source).shape[:2] == pytest.approx((70, 20), abs=8)
        in_pixels = np.multiply([160, 30], [1 / max(float(aspect), 1), min(float(aspect), 1)])
        assert next(rows_of(scene)).box[:2] == pytest.approx(in_pixels, abs=4)


@ASPECTS
def test_the_result_looks_like_that_of_square_pixels(aspect: Fraction, tmp_path: Path) -> None:
    def result(source: Path) -> UInt8Array:
        networks = ColourNetworks(ColourFinder(has_heads=True))
        return read(obfuscate_video(source, source.with_suffix(".out.mp4"), networks=networks, seed=1).target)[0]

    shown, usual = (result(squeezed(tmp_path / f"{n}.mp4", each)) for n, each in enumerate([aspect, Fraction(1)]))
    assert probe(tmp_path / "0.out.mp4").sample_aspect_ratio == aspect
    assert not pixels_of(shown, RED).any()
    assert (cv2.absdiff(resized(shown, SIZE), usual).max(3) > 50).mean() < 0.004


@pytest.mark.parametrize("size", [(120, 120), (60, 240), (120, 720), (480, 240)])
def test_a_scene_fits_any_shape_and_shows_no_hidden_pixel(size: tuple[int, int], rng: np.random.Generator) -> None:
    original = film(12, (RED, lambda t: 100 + 2 * t))
    method = build_obfuscator(Wanted.of(Where()), make_filler("stand_in", seed=1), Settings(), scene=scene_of(original))
    (first,) = method.explain(clips_of(frames := resized(original, size)))
    is_covered = np.asarray(first.original.opacity) > 0
    noisy = np.where(is_covered[..., None], rng.integers(0, 256, frames.shape, np.uint8), frames)
    assert np.array_equal(np.asarray(first.obfuscated.frames), np.asarray(next(method.stream(clips_of(noisy))).frames))
    is_figure = np.ptp(np.asarray(first.obfuscated.frames), axis=3) > 15
    assert is_covered[pixels_of(frames, RED)].all()
    assert is_figure[pixels_of(frames, RED)].mean() > 0.7


@pytest.mark.parametrize(("size", "aspect"), [((240, 320), 1), ((256, 340), 64 / 51), ((480, 480), 4 / 3)])
def test_no_hidden_colour_reaches_the_background_of_small_video(size: tuple[int, int], aspect: float) -> None:
    original = film(3, (RED, lambda t: 100 + 3 * t))
    scene, (clip,) = (
        scene_of(resized(original, grid_of(*imaging.square_size(size, aspect)))),
        clips_of(resized(original, size)),
    )
    method = build_obfuscator(Wanted.of(Where()), make_filler("stand_in", seed=1), Settings(), scene=scene)
    covers = np.asarray(next(method.explain([clip])).original.opacity) > 0

    def result(level: int) -> UInt8Array:
        frames = [as_planar(each, (0.299, 0.114)) for each in clip.frames]
        for frame, cover in zip(frames, covers, strict=True):
            luma, *chroma = frame.planes
            luma[cover] = level
            for plane in chroma:  # all samples that the output replaces
                plane[cv2.dilate(cover.view(np.uint8), np.ones((2, 3), np.uint8), anchor=(1, 0))[::2, ::2] > 0] = level
        return np.asarray(next(method.stream([replace(clip, frames=imaging.stack(frames))])).frames)

    assert np.array_equal(result(60), result(200))


def test_no_hidden_colour_reaches_the_background_from_later_frames() -> None:
    original = film(16, (RED, lambda t: 60 + 4 * t))
    scene, frames = scene_of(resized(original, (360, 640))), resized(original, (576, 352))

    def result(frames: UInt8Array) -> tuple[UInt8Array, np.ndarray]:
        (clip,) = clips_of(frames)
        clips = [replace(clip, frames=imaging.stack([as_planar(each, (0.299, 0.114)) for each in frames]))]
        filler = make_filler("stand_in", seed=1)
        method = build_obfuscator(Wanted.of(Where()), filler, Settings(), scene=scene, reread=lambda: iter(clips))
        (steps,) = method.explain(clips)
        return np.asarray(steps.filling), np.asarray(steps.original.opacity) > 0

    first, is_covered = result(frames)
    second, _ = result(np.where(is_covered[..., None], np.array([0, 255, 0], np.uint8), frames))
    assert np.abs(first.astype(np.int16) - second)[is_covered].max() <= 2


def test_a_thin_cover_survives_in_a_narrow_frame() -> None:
    for column in range(100, 108):
        mask = np.zeros((120, 480), bool)
        mask[40:80, column] = True
        assert at_full_size(mask, (120, 120))[40:80, column // 4].all()


def test_an_analysis_that_began_in_another_shape_starts_again(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def interrupt(progress: Progress) -> None:
        if progress.done > 35:
            raise KeyboardInterrupt

    source = squeezed(tmp_path / "film.mp4", Fraction(2), film(60, (RED, lambda t: 100 + t)))
    with monkeypatch.context() as earlier:
        earlier.setattr(VideoInfo, "stretch", 1.0)
        with pytest.raises(KeyboardInterrupt):
            analyse(source, tmp_path / "film.scene", networks=ColourNetworks(), on_progress=interrupt)
    with analyse(source, tmp_path / "film.scene", networks=ColourNetworks()) as scene:
        assert {each.grid for each in scene.keyframes()} == {SIZE}


@ASPECTS
def test_imported_boxes_are_in_pixels_of_the_file(aspect: Fraction, tmp_path: Path) -> None:
    x, y = 1 / max(float(aspect), 1), min(float(aspect), 1)
    (tracks := tmp_path / "tracks.txt").write_text(f"1,1,{160 * x},{30 * y},{20 * x},{70 * y},1,-1,-1,-1\n")
    networks = ColourNetworks(ColourFinder(lambda left: 0))
    with analyse(squeezed(tmp_path / "film.mp4", aspect), tracks=tracks, networks=networks) as scene:
        assert box_of(scene) == pytest.approx([160, 30, 180, 100], abs=2)


def test_the_audit_looks_at_the_true_shape(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    finder = ColourFinder(lambda left: 0.9 * (left > 150))
    monkeypatch.setattr("motionveil.audit.auditing.Networks", lambda: ColourNetworks(finder))
    source = squeezed(tmp_path / "film.mp4", Fraction(2), striped(film(2, (BLUE, lambda t: 200))))
    (finding,) = audit_video(source, source).findings
    assert finding.box == pytest.approx((100, 30, 10, 70), abs=3)


@pytest.mark.parametrize("aspect", [Fraction(101, 100), Fraction(200), Fraction(1, 200)])
def test_negligible_and_absurd_ratios_are_ignored(aspect: Fraction, tmp_path: Path) -> None:
    source = written(tmp_path / "film.mp4", film(2, (RED, lambda t: 160)), aspect)
    with analyse(source, networks=ColourNetworks()) as scene:
        assert next(scene.keyframes()).grid == SIZE
