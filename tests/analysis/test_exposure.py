"""Dim light, coloured light and haze are corrected for the analysis."""

import json
from pathlib import Path

import cv2
import numpy as np
import pytest
from scripts import plates
from scripts.fidelity import degraded_frame, frames_at, references_of

from motionveil import imaging, read_picture
from motionveil._core.types import UInt8Array
from motionveil.analysis.analyser import Analyser
from motionveil.analysis.exposure import Exposure, well_exposed
from motionveil.analysis.keyframes import frames_of, unexplained
from motionveil.analysis.people import PeopleFinder
from motionveil.analysis.tuning import Tuning
from motionveil.scene.scene import grid_of, union

from ..conftest import clips_of
from .world import RED, MaskFinder, covered, film, pixels_of, room, scene_of


def test_somebody_who_shows_for_one_dim_frame_is_covered() -> None:
    frames = film(12, (RED, lambda t: 100 if t == 4 else None))
    assert covered(frames // 4, scene_of(frames // 4))[pixels_of(frames, RED)].all()


def test_a_cut_between_dim_shots_is_found() -> None:
    frames = np.concatenate([film(5), film(5, seed=1)]) // 5
    frames[:5, :, :120] -= 10
    frames[5:, :, 120:] -= 10
    assert [each.index for each in scene_of(frames).keyframes() if each.flows is None] == [0, 5]


def test_somebody_in_a_spotlight_is_not_washed_out() -> None:
    frame = room() // 5
    frame[50:60, 100:110] = 250, 180, 120
    result = Exposure.of(frame).corrected(frame)
    assert np.allclose(result[50:60, 100:110], (250, 180, 120), atol=5)
    assert result[:30].mean() > 3 * frame[:30].mean()


@pytest.mark.parametrize("bars", [0, 200])
def test_the_gain_follows_the_light_but_not_a_bright_shirt(bars: int) -> None:
    frames = film(5) // 5
    frames[1, 30:100, 100:140], frames[2], frames[3] = 255, room(), 0
    frames[4] = room()
    frames = np.pad(frames, ((0, 0), (0, 0), (bars, bars), (0, 0)))
    gains = [each.gain for _, exposures in well_exposed(clips_of(frames)) for each in exposures]
    assert gains == pytest.approx([3.5, 3.5, 1, 3.5, 1], rel=0.05)


def test_a_black_frame_stays_black() -> None:
    black = np.zeros((3, 5, 3), np.uint8)
    assert np.array_equal(Exposure.of(black).corrected(black), black)


def test_haze_is_removed(rng: np.random.Generator) -> None:
    frame = degraded_frame(clear := film(1, (RED, lambda t: 100))[0], "fog", rng)
    result = Exposure.of(frame).corrected(frame)
    assert Exposure.of(clear).haze == 0
    assert result.std() > 2.5 * frame.std()
    assert result.min() > 0


def test_somebody_small_and_dark_in_the_snow_shows_that_the_air_is_clear() -> None:
    frame = np.full((360, 640, 3), 220, np.uint8)
    frame[100:124, 300:310] = 30, 30, 90
    assert np.array_equal(Exposure.of(frame).corrected(frame), frame)


def test_a_lamp_does_not_keep_a_dark_room_dark() -> None:
    frame = room() // 5
    frame[:20, :40] = 250
    assert Exposure.of(frame).corrected(frame)[60:].mean() > 3 * frame[60:].mean()
    frame[:, :100] = 250  # a white wall
    assert Exposure.of(frame) == Exposure()


@pytest.mark.parametrize("kind", ["sodium", "blue", "green"])
def test_coloured_light_turns_grey_and_not_dark(kind: str, rng: np.random.Generator) -> None:
    frame = degraded_frame(room(), kind, rng)
    result = Exposure.of(frame).corrected(frame)
    assert not np.ptp(result, axis=2).any()
    assert np.median(result) > 100
    frame[5:12, 10:100:4] = 255  # a white caption
    assert Exposure.of(frame).saturation == 0


def test_a_lawn_keeps_its_colour() -> None:
    frame = room() - np.array([120, 20, 130], np.uint8)
    assert Exposure.of(frame) == Exposure()


def test_a_coloured_lamp_is_a_lamp_too(rng: np.random.Generator) -> None:
    frame = degraded_frame(room() // 5, "sodium", rng)
    frame[:20, :40] = 255, 153, 30
    assert Exposure.of(frame).gain > 3


def is_dark(frame: UInt8Array) -> np.ndarray:
    grey = cv2.cvtColor(frame, cv2.COLOR_RGB2GRAY)
    return np.asarray(grey < 0.85 * np.median(grey))


@pytest.mark.parametrize("light", [(1, 0.6, 0.12), (1, 0.75, 0.4)])
def test_clothes_tell_a_stranger_from_somebody_kept_in_coloured_light(light: tuple[float, ...]) -> None:
    kept, stranger = (
        ((200, 30, 30), lambda t: 100 if t < 20 else None),
        ((30, 150, 60), lambda t: 100 if t > 29 else None),
    )
    frames = (film(50, kept, stranger) * light).astype(np.uint8)
    assert Exposure.of(frames[0]).saturation == 0
    assert covered(frames, scene_of(frames, MaskFinder(is_dark)), keep_people=(1,))[40, 30:100, 100:120].all()


def test_a_change_of_colour_alone_is_noticed_in_coloured_light() -> None:
    pixels = (film(2, ((60, 230, 60), lambda t: 100 if t else None)) * (1, 0.6, 0.12)).astype(np.uint8)
    before, now = frames_of(clips_of(pixels), Tuning())
    neighbour = before.picture, np.zeros(now.grid, np.uint8), np.zeros((*now.grid, 2), np.float32)
    assert unexplained(now, [neighbour], Tuning()).new[40:90, 102:118].all()


@pytest.mark.data
@pytest.mark.parametrize("kind", ["sodium", "green"])
def test_distant_players_are_found_in_coloured_light(data_dir: Path, kind: str, rng: np.random.Generator) -> None:
    video = data_dir / "judge" / "clips" / "team_sport.mp4"
    frame = degraded_frame(frames_at(video, [62])[62], kind, rng)
    cells = imaging.dilate(union(Analyser(PeopleFinder()).detect(frame), grid_of(*frame.shape[:2])), 5)
    covered = imaging.resize_map(cells.view(np.uint8), frame.shape)
    assert np.mean([covered[each].mean() > 0.9 for each in references_of(data_dir, video)[62].people()]) > 0.8


@pytest.mark.data
def test_a_plate_is_found_through_night_vision(data_dir: Path) -> None:
    folder, tally = data_dir / "judge" / "plates", plates.Tally()
    photo = next(each for each in json.loads((folder / "boxes.json").read_text("utf-8")) if "us_021" in each["file"])
    cover = plates.cover_of([read_picture(folder / photo["file"])], 0, plates.method_for("plate"), "green")
    tally.add(cover, photo["plates"])
    assert tally.boxes[0][1] >= plates.COVERED


def test_somebody_whom_only_colour_sets_off_is_found_in_coloured_light() -> None:
    frames = film(5, (RED, lambda t: 100))
    tinted = (frames * (0.45, 0.4, 1)).astype(np.uint8)
    assert Exposure.of(tinted[0]).saturation == 0
    scene = scene_of(tinted, MaskFinder(lambda frame: frame[..., 0] > frame[..., 2]))
    assert covered(tinted, scene)[pixels_of(frames, RED)].all()
