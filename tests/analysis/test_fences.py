"""Fences, nets and rails are painted over for the analysis."""

from itertools import count, cycle
from pathlib import Path
from typing import Any, cast

import cv2
import numpy as np
import pytest
from scripts.fidelity import clips_in, degraded_frame, frames_at, lines, references_of

from motionveil import imaging
from motionveil._core.types import Float32Array, UInt8Array
from motionveil.analysis.analyser import Analyser
from motionveil.analysis.correction import PersonFollower
from motionveil.analysis.fences import without_fence
from motionveil.analysis.keyframes import frames_of
from motionveil.analysis.people import PeopleFinder
from motionveil.analysis.tuning import Tuning
from motionveil.networks.fences import FenceSegmenter
from motionveil.rendering.cover import cells_of
from motionveil.scene.scene import HEAD, Box, Detection, Keyframe, grid_of, slices, union

from ..conftest import clips_of
from .world import BOTTOM, RED, SIZE, THING, TOP, WIDTH, MaskFinder, analyser_of, covered, film, pixels_of, scene_of


def black_pixels(frame: Any) -> Float32Array:
    return np.asarray(np.asarray(frame).max(2) == 0, np.float32)


def is_red(frame: UInt8Array) -> np.ndarray:
    return np.asarray(np.ptp(frame, axis=2) > 50)


class BehindBars(MaskFinder):
    """Takes whatever is black for a fence."""

    def fences(self, frame: Any) -> Float32Array:
        return black_pixels(frame)


def barred(frames: UInt8Array, distance: int = 6) -> UInt8Array:
    return frames * (np.arange(frames.shape[-2]) % distance > 0)[:, None]


def test_somebody_who_walks_behind_bars_is_one_person() -> None:
    frames = film(20, (RED, lambda t: 40 + 3 * t))
    scene = scene_of(barred(frames), BehindBars(is_red))
    assert len(scene.tracks) == 1
    assert covered(barred(frames), scene)[pixels_of(frames, RED)].all()


def test_only_the_fence_is_painted_over() -> None:
    frame = barred(bare := film(1)[0])
    result, is_bar = np.asarray(without_fence(frame, black_pixels)), black_pixels(frame) > 0
    assert (result[~is_bar] == bare[~is_bar]).all()
    assert np.abs(result.astype(int) - bare)[is_bar].mean() < 8


def test_a_few_lines_are_no_fence() -> None:
    assert without_fence(frame := barred(film(1)[0], 120), black_pixels) is frame


def test_paint_that_comes_and_goes_is_no_cut() -> None:
    looks = count()

    def find(frame: Any) -> Float32Array:
        return black_pixels(frame) * (next(looks) % 2)

    frames = [*frames_of(clips_of(barred(film(6), 3)), Tuning(), find)]
    assert [each.bright.min() > 0 for each in frames] == [False, True] * 3
    assert [each.flow is None for each in frames] == [True, *[False] * 5]


class Mistaken(MaskFinder):
    """Takes people for fences."""

    def fences(self, frame: Any) -> Float32Array:
        return is_red(frame).astype(np.float32)


@pytest.mark.parametrize("present", [range(21), range(4, 16), range(7, 8)], ids=["always", "briefly", "for a frame"])
def test_somebody_who_is_taken_for_a_fence_is_covered(present: range) -> None:
    frames = film(21, (RED, lambda t: 100 + 2 * t if t in present else None))
    finder = Mistaken(is_red)
    assert not finder.find(np.asarray(without_fence(frames[7], finder.fences)))[0]
    assert covered(frames, scene_of(frames, finder))[pixels_of(frames, RED)].all()


def test_somebody_who_is_taken_for_a_fence_and_only_found_in_grey_is_covered() -> None:
    class MistakenInGrey(MaskFinder):
        def fences(self, frame: Any) -> Float32Array:
            return np.asarray(np.asarray(frame).max(2) < 40, np.float32)

    frames, is_person = film(21), pixels_of(film(21, (RED, lambda t: 100 + 2 * t)), RED)
    frames[is_person] = 20
    frames = (frames * (1, 0.6, 0.1)).astype(np.uint8)
    finder = MistakenInGrey(lambda frame: (frame.max(2) < 60) & (np.ptp(frame, axis=2).mean() < 10))
    assert covered(frames, scene_of(frames, finder))[is_person].all()


def test_a_head_that_is_taken_for_a_fence_is_still_a_head() -> None:
    frame, finder = film(1, (RED, lambda t: 100))[0], BehindBars(lambda frame: is_red(frame) | (frame.max(2) == 0))
    frame[TOP : TOP + 15, 100 : 100 + WIDTH], frame[-10:], finder.has_heads = 0, 0, False
    head = cells_of(analyser_of(finder).detect(frame), SIZE, HEAD)
    assert head[TOP : TOP + 15, 100 : 100 + WIDTH].all()


def test_somebody_who_is_taken_for_a_fence_can_be_followed(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("motionveil.analysis.correction.with_landmarks", lambda found, finder: found)
    frame, networks = film(1, (RED, lambda t: 100))[0], cast(Any, (Mistaken(is_red), None))
    keyframe = Keyframe(0, (0.0,), None, np.zeros(SIZE, bool))
    expected = Detection(94, TOP, np.ones((BOTTOM - TOP, WIDTH), np.uint8), 1.0)
    found = PersonFollower(networks[0], networks[1], lambda time: frame)(expected, keyframe, 1.0)
    assert found is not None
    assert found.left == 100


@pytest.mark.parametrize(("has_edge", "is_held"), [(False, False), (True, True)])
def test_a_wire_is_not_the_edge_of_a_held_thing(has_edge: bool, is_held: bool) -> None:
    class Guessing(BehindBars):
        def held(self, frame: UInt8Array, window: Box, patches: int) -> Float32Array:
            return np.where(is_thing[slices(window)], np.float32(5), np.float32(-5))

    frames, is_thing = film(20, (RED, lambda t: 100)), np.zeros(SIZE, bool)
    is_thing[60:76, 110:126] = True
    frames[:, 55:81, 105:131] = RED
    frames[:, is_thing] = THING if has_edge else RED
    scene = scene_of(barred(frames), Guessing(is_red))
    assert any(each.held is not None and each.held.any() for each in scene.keyframes()) == is_held


def test_text_is_looked_for_in_the_original() -> None:
    frames, seen = barred(film(2)), list[UInt8Array]()

    def find_text(frame: UInt8Array) -> list[Detection]:
        seen.append(frame)
        return []

    analyser = analyser_of(BehindBars(is_red), things=[find_text])
    analyser.detect(frames[0])
    list(analyser.keyframes(clips_of(frames)))
    assert len(seen) == 3
    assert all((each == frames[0]).all() for each in seen)


@pytest.mark.parametrize("size", [(1, 1), (3, 5), (9, 5000), (2000, 31)])
def test_frames_of_any_size(size: tuple[int, int], rng: np.random.Generator) -> None:
    frame, segmenter = rng.integers(0, 256, (*size, 3), np.uint8), FenceSegmenter()
    assert without_fence(frame, lambda image: np.maximum(segmenter(image), np.float32(0.9))).shape == frame.shape


@pytest.mark.parametrize("kind", ["net", "bars"])
def test_the_network_restores_a_photograph(kind: str, rng: np.random.Generator) -> None:
    photo, segmenter = np.asarray(pytest.importorskip("skimage.data").astronaut(), np.uint8), FenceSegmenter()
    fenced = degraded_frame(photo, kind, rng)
    before, after = (
        np.square(each - photo.astype(float)).mean() for each in (fenced, without_fence(fenced, segmenter))
    )
    assert after < before / 3
    assert without_fence(photo, segmenter) is photo


@pytest.mark.data
def test_a_wall_of_cameras_with_captions_is_no_fence(data_dir: Path, rng: np.random.Generator) -> None:
    tiles = np.array([imaging.resize_image(frames_at(clip, [0])[0], (90, 160)) for clip in clips_in(data_dir)])
    tiles[:, 76:, :90], segmenter = 20, FenceSegmenter()
    for tile in tiles:
        cv2.putText(tile, "Bill Williams", (3, 87), cv2.FONT_HERSHEY_SIMPLEX, 0.42, (255, 255, 255), 1, cv2.LINE_AA)
    for _ in range(20):
        wall = np.vstack([np.hstack([*row]) for row in np.split(rng.permutation(tiles)[:9], 3)])
        assert without_fence(wall, segmenter) is wall


@pytest.mark.data
@pytest.mark.parametrize("name", ["fall", "lying_on_bed"])
def test_a_man_who_lies_is_found_behind_most_nets(data_dir: Path, name: str) -> None:
    """Not behind all: in a single frame, the man on the bed is close to the threshold. Unpainted, he is missed."""
    video, analyser, found = data_dir / "judge" / "clips" / f"{name}.mp4", Analyser(PeopleFinder()), 0
    index, reference = max(references_of(data_dir, video).items())
    frame = frames_at(video, [index])[index]
    for wires, grey in zip(range(15, 25), cycle((170, 60, 220))):
        fenced = np.where(lines(frame, wires, 0.1, 1) | lines(frame, wires, 0.1, -1), np.uint8(grey), frame)
        cells = imaging.dilate(union(analyser.detect(fenced), grid_of(*frame.shape[:2])), 5)
        found += imaging.resize_map(cells.view(np.uint8), frame.shape)[next(reference.people())].mean() > 0.9
    assert found > 5
