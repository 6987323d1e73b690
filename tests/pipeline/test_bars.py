"""Video with black bars is analysed and filled as the picture between them."""

from dataclasses import replace
from pathlib import Path
from typing import Any

import cv2
import numpy as np
import pytest

from motionveil import Scene, Settings, Where, Workers, analyse, obfuscate_video
from motionveil._core.types import Inset, UInt8Array
from motionveil.analysis.bars import inset_of
from motionveil.fillers import make_filler
from motionveil.pipeline.methods import Wanted, build_obfuscator
from motionveil.pipeline.runner import Progress
from motionveil.rendering.letterbox import bars_of
from motionveil.scene.edits import Edit
from motionveil.scene.placement import placed
from motionveil.scene.scene import FRINGE, Detection, Keyframe, whole

from ..analysis.world import RED, SIZE, TOP, ColourFinder, ColourNetworks, covered, film, pixels_of, written
from ..conftest import clips_of
from .test_obfuscation import read

BARS = pytest.mark.parametrize("bars", [(20, 0), (0, 40), (20, 40)], ids=["letterbox", "pillarbox", "both"])


def boxed(frames: UInt8Array, rows: int, columns: int) -> UInt8Array:
    return np.pad(frames, ((0, 0), (rows, rows), (columns, columns), (0, 0)))


def walker(count: int = 12) -> UInt8Array:
    """Somebody whom the lower edge cuts off."""
    return film(count, (RED, lambda t: 100 + t))[:, :90]


@BARS
def test_the_picture_is_found_after_a_fade_from_black(bars: tuple[int, int]) -> None:
    frames = boxed(walker(), *bars)
    frames[:3] = 0
    rows, columns = bars
    assert inset_of(frames, frames.shape[1:3]) == (columns, rows, columns + 240, rows + 90, *frames.shape[1:3])


def test_what_shows_in_a_bar_even_once_is_analysed() -> None:
    frames = boxed(walker(), 20, 0)
    frames[-1, 2:8, 50:56] = 40
    assert inset_of(frames, (130, 240)) == (0, 0, 240, 110, 130, 240)


def test_a_lit_stage_has_no_bars() -> None:
    frames = walker()
    frames[:, np.hypot(*np.ogrid[-45:45, -120:120]) > 35] = 0
    assert inset_of(frames, (90, 240)) is None
    assert inset_of(np.zeros_like(frames), (90, 240)) is None


@pytest.mark.parametrize("colour", [(0, 0, 45), (6, 6, 6)], ids=["blue", "grey"])
def test_the_dark_room_around_a_window_is_no_bar(colour: tuple[int, int, int]) -> None:
    frames = boxed(walker(), 40, 60)
    frames[:, 10:160, 20:40] = colour  # somebody who shows if the video is brightened
    inset = inset_of(frames, (170, 360))
    assert inset is None or not bars_of(inset, (170, 360))[10:160, 20:40].any()


@pytest.mark.parametrize("levels", [(1, 4, 9, 25), (2, 2, 22, 22)], ids=["gradient", "edge"])
def test_a_dim_picture_does_not_ring_so_the_night_above_it_is_analysed(levels: tuple[int, ...]) -> None:
    frames = np.zeros((2, 360, 640, 3), np.uint8)
    frames[:, 3:] = np.interp(np.arange(3, 360), [3, 18, 19, 360], levels)[:, None, None]
    frames[:, 4:60, 300:314] = 40, 10, 10
    assert inset_of(frames, (360, 640)) is None


def test_ringing_is_part_of_a_bar(rng: np.random.Generator) -> None:
    frames = boxed(walker(), 20, 0)
    frames[:, 8:20] = rng.integers(0, 12, (12, 12, 240, 1)) * (rng.random((12, 12, 240, 1)) < 0.4)
    assert inset_of(frames, (130, 240)) == (0, 20, 240, 110, 130, 240)


def test_whoever_a_user_adds_in_a_bar_is_covered(tmp_path: Path) -> None:
    with analyse(written(tmp_path / "film.mkv", frames := boxed(walker(), 20, 40)), networks=ColourNetworks()) as scene:
        added = Detection(5, 30, np.full((40, 20), 8, np.uint8), 1, track=9, number=2)
        scene.edit(Edit("draw", 9, number=2), {each.index: added for each in scene.keyframes()})
        assert covered(frames, scene)[:, 30:70, 5:25].all()


def test_a_video_without_bars_is_read_no_further_than_its_first_frame() -> None:
    frames = iter(walker())
    assert inset_of(frames, (90, 240)) is None
    assert len([*frames]) == 11


@BARS
@pytest.mark.parametrize("workers", [None, Workers(2)], ids=["alone", "with workers"])
@pytest.mark.usefixtures("calls")
def test_the_scene_is_in_pixels_of_the_file(bars: tuple[int, int], workers: Workers | None, tmp_path: Path) -> None:
    frames = boxed(film(30, (RED, lambda t: 100 + t if t < 15 else None)), *bars)
    source, (rows, columns) = written(tmp_path / "film.mkv", frames), bars
    analyse(source, tmp_path / "film.scene", networks=ColourNetworks(), workers=workers).close()
    with Scene.open(tmp_path / "film.scene") as scene:
        assert scene.description.inset == Inset(columns, rows, columns + 240, rows + 120, *frames.shape[1:3])
        assert {each.grid for each in scene.keyframes()} == {frames.shape[1:3]}
        person = next(scene.keyframes()).detections[0]
        assert person.silhouette_in(whole(frames.shape[1:3]))[pixels_of(frames[0], RED)].all()
        assert scene.tracks[1].best.box[:2] == pytest.approx((columns + 107, rows + TOP), abs=8)
        assert scene.doubts[0].box[:2] == pytest.approx((columns + 114, rows + TOP), abs=2)


def test_the_networks_see_no_bars(tmp_path: Path) -> None:
    sizes = set()

    class Finder(ColourFinder):
        def find(self, frame: UInt8Array, *others: Any, **options: Any) -> Any:
            sizes.add(frame.shape[:2])
            return super().find(frame)

    analyse(written(tmp_path / "film.mkv", boxed(film(3), 20, 40)), networks=ColourNetworks(Finder())).close()
    assert sizes == {SIZE}


@BARS
def test_the_result_is_that_without_bars(bars: tuple[int, int], tmp_path: Path) -> None:
    def result(name: str, frames: UInt8Array) -> UInt8Array:
        source, networks = written(tmp_path / f"{name}.mkv", frames), ColourNetworks(ColourFinder(has_heads=True))
        return read(obfuscate_video(source, tmp_path / f"{name}.out.mp4", networks=networks, seed=1).target)[0]

    shown, usual = result("boxed", boxed(walker(), *bars)), boxed(result("plain", walker()), *bars)
    assert not pixels_of(shown, RED).any()
    assert (cv2.absdiff(shown, usual).max(3) > 50).mean() < 0.002


@pytest.mark.parametrize("size", [(130, 320), (97, 241), (400, 985)])
def test_nothing_depends_on_hidden_pixels(size: tuple[int, int], rng: np.random.Generator, tmp_path: Path) -> None:
    original = boxed(walker(), 20, 40)
    frames = np.stack([cv2.resize(each, size[::-1], interpolation=cv2.INTER_AREA) for each in original])
    with analyse(written(tmp_path / "film.mkv", original), networks=ColourNetworks()) as scene:

        def result(frames: UInt8Array) -> Any:
            filler, clips = make_filler("stand_in", seed=1), lambda: iter(clips_of(frames))
            method = build_obfuscator(Wanted.of(Where()), filler, Settings(), scene=scene, reread=clips)
            return next(method.explain(clips()))

        is_covered = np.asarray((first := result(frames)).original.opacity) > 0
        second = result(np.where(is_covered[..., None], rng.integers(0, 256, frames.shape, np.uint8), frames))
    assert is_covered[frames[..., 0] > frames[..., 1].astype(int) + 10].all()
    assert np.array_equal(np.asarray(first.obfuscated.frames), np.asarray(second.obfuscated.frames))


def test_an_interrupted_analysis_continues(tmp_path: Path) -> None:
    def interrupt(progress: Progress) -> None:
        if progress.done > 45:
            raise KeyboardInterrupt

    source, finder = written(tmp_path / "film.mkv", frames := boxed(walker(70), 20, 40)), ColourFinder()
    with pytest.raises(KeyboardInterrupt):
        analyse(source, tmp_path / "film.scene", networks=ColourNetworks(finder), on_progress=interrupt)
    before = len(finder.looks)
    with analyse(source, tmp_path / "film.scene", networks=ColourNetworks(finder)) as scene:
        assert len(finder.looks) - before < before
        for keyframe in scene.keyframes():
            assert keyframe.detections[0].within(whole(keyframe.grid))[pixels_of(frames[keyframe.index], RED)].all()


def test_on_a_coarser_grid_no_cover_is_lost_and_no_held_thing_grows() -> None:
    keypoints, held = np.zeros((64, 4), np.float32), np.zeros((1, 360, 640), bool)
    keypoints[0], held[0, 11:19, 11:19] = (100.5, 50.5, 0.9, 8), True
    thin = Detection(100, 50, np.full((9, 1), 3, np.uint8), 1, keypoints=keypoints)
    first = Keyframe(0, (0.0,), None, np.zeros((360, 640), bool), (thin, replace(thin, left=101)), held=held)
    keyframe = placed(first, Inset(0, 30, 320, 210, 240, 320))
    assert [each.box for each in keyframe.detections] == [(50, 55, 51, 60)] * 2
    assert {*np.concatenate([each.cells.ravel() for each in keyframe.detections])} == {3, FRINGE}
    assert np.array(keyframe.detections[0].keypoints)[:2].tolist() == [pytest.approx([50, 55, 0.9, 4]), [0] * 4]
    assert np.array(keyframe.held)[0, 36:39, 6:9].sum() == np.sum(np.array(keyframe.held)) == 9
