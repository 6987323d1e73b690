"""Keyframes, tracking and refinement, on films in which it is known who is where."""

from dataclasses import fields
from fractions import Fraction

import cv2
import numpy as np
import pytest

from motionveil._core.types import BODY_PARTS, Clip
from motionveil.analysis.keyframes import frames_of
from motionveil.analysis.tuning import Tuning
from motionveil.rendering.selection import Selection, Where
from motionveil.scene.motion import on_grid

from ..conftest import clips_of
from .world import BLUE, BOTTOM, RED, TOP, WIDTH, ColourFinder, analyser_of, covered, film, pixels_of, room, scene_of


def test_few_tuned_numbers() -> None:
    assert len(fields(Tuning)) <= 30


def test_a_walker_is_covered_in_every_frame_from_few_keyframes() -> None:
    frames = film(50, (RED, lambda t: 20 + 2 * t))
    scene = scene_of(frames)
    cover, person = covered(frames, scene), pixels_of(frames, RED)
    assert cover[person].all()
    assert cover.sum() < 1.8 * person.sum()
    assert len([*scene.keyframes()]) < 20
    assert [(track.start, track.end) for track in scene.tracks.values()] == [(0, 1.96)]
    assert not scene.doubts


@pytest.mark.parametrize("first", range(11, 16))
@pytest.mark.parametrize("count", [1, 4])
def test_somebody_who_is_there_for_a_few_frames(first: int, count: int) -> None:
    frames = film(30, (RED, lambda t: 100 if first <= t < first + count else None))
    cover = covered(frames, scene_of(frames))
    assert cover[pixels_of(frames, RED)].all()
    assert np.flatnonzero(cover.any((1, 2))).tolist() == [*range(first, first + count)]


@pytest.mark.parametrize("colour", [RED, (0, 0, 0)])
def test_a_tiny_change_makes_a_keyframe_if_it_may_be_a_person(colour: tuple[int, int, int]) -> None:
    frames = film(20)
    frames[7, 50:56, 100:106] = colour
    assert (7 in [keyframe.index for keyframe in scene_of(frames).keyframes()]) == (colour == RED)


def test_somebody_who_is_as_bright_as_the_wall_makes_a_keyframe() -> None:
    frames = film(20)
    frames[7, TOP:BOTTOM, 100:120] = frames[7, TOP:BOTTOM, 100:120] + np.array([14, 14, -110])
    assert covered(frames, scene_of(frames))[7, TOP:BOTTOM, 100:120].all()


def test_a_shift_of_white_balance_does_not_end_the_cover_of_a_sleeper() -> None:
    frames, finder = film(75, (RED, lambda t: 100)), ColourFinder()
    finder.score, finder.saturation = (lambda left: 0.9 * (len(finder.looks) < 3)), 120
    frames[40:] = frames[40:] + np.array([20, -3, -38]).clip(-frames[40:].astype(int), 255 - frames[40:])
    assert covered(frames, scene_of(frames, finder))[:, TOP:BOTTOM, 100 : 100 + WIDTH].all()


def test_a_dissolve_is_covered_from_its_first_frame() -> None:
    share = np.linspace(-0.5, 1.3, 90).clip(0, 1)[:, None, None, None]
    frames = ((1 - share) * film(90, seed=5) + share * film(90, (RED, lambda t: 100))).astype(np.uint8)
    cover = covered(frames, scene_of(frames, ColourFinder(saturation=150)))
    assert cover[share.ravel() > 0, TOP:BOTTOM, 100 : 100 + WIDTH].all()
    assert not cover[0].any()


def test_a_slow_pan_is_no_dissolve() -> None:
    world = cv2.resize(np.random.default_rng(0).integers(0, 256, (20, 40), np.uint8), (300, 120), interpolation=2)
    views = [cv2.warpAffine(world, np.array([[1, 0, -0.5 * t], [0, 1, 0]]), (240, 120)) for t in range(30)]
    assert not any(each.is_fading for each in scene_of(np.stack([np.stack(views)] * 3, 3)).keyframes())


def test_a_kept_person_does_not_lend_their_number_across_a_cut_between_bars() -> None:
    rooms = [cv2.resize(np.random.default_rng(n).integers(60, 200, (6, 12), np.uint8), (240, 120)) for n in (0, 1)]
    frames = film(30, (RED, lambda t: 100))
    frames = np.where(pixels_of(frames, RED)[..., None], frames, np.repeat(rooms, 15, 0)[..., None])
    frames = np.pad(frames, ((0, 0), (30, 30), (0, 0), (0, 0)))
    cover, person = covered(frames, scene_of(frames), keep_people=[1]), pixels_of(frames, RED)
    assert not cover[:10][person[:10]].any()
    assert cover[15:][person[15:]].all()


def test_nothing_is_carried_between_the_frames_of_a_time_lapse() -> None:
    frames = film(40, (RED, lambda t: (100, 100, None, 104, None, None, 30)[t % 7]))
    cover, person = covered(frames, scene_of(frames)), pixels_of(frames, RED)
    assert cover[person].all()
    assert cover.any((1, 2)).tolist() == person.any((1, 2)).tolist()


def test_a_gap_is_interpolated() -> None:
    frames, finder = film(50, (RED, lambda t: 20 + 3 * t)), ColourFinder(lambda left: 0.0 if 60 < left < 110 else 0.9)
    person, scene = pixels_of(frames, RED), scene_of(frames, finder, hold=0.0)
    assert covered(frames, scene)[person].all()
    assert [*scene.tracks] == [1]


@pytest.mark.parametrize("order", [1, -1])
def test_somebody_who_is_no_longer_detected_stays_covered_while_their_place_is_unchanged(order: int) -> None:
    frames = film(200, (RED, lambda t: min(100, 70 + t)))[::order]
    scene = scene_of(frames, ColourFinder(lambda left: 0.9 * (left < 100)))
    assert covered(frames, scene)[pixels_of(frames, RED)].all()
    assert [doubt.message for doubt in scene.doubts] == [f"person 1 {'vanishes' if order == 1 else 'appears'}"]


def test_somebody_who_has_left_leaves_no_cover_and_no_doubt() -> None:
    frames = film(80, (RED, lambda t: 150 + 3 * t if t < 30 else None))
    scene = scene_of(frames)
    assert not covered(frames, scene)[45:].any()
    assert not scene.doubts


def test_pieces_of_a_track_are_joined() -> None:
    frames = film(110, (RED, lambda t: 60 + t / 2))
    finder = ColourFinder(lambda left: 0.0 if 70 < left < 100 else 0.9)
    assert [*scene_of(frames, finder).tracks] == [1]
    assert [*scene_of(frames, finder, join_seconds=0.0).tracks] == [1, 2]


def test_what_never_convinces_is_covered_without_a_number() -> None:
    """It may be somebody who is asleep."""
    frames = film(50, (BLUE, lambda t: 200), (RED, lambda t: 20 + 2 * t))
    scene = scene_of(frames, ColourFinder(lambda left: 0.3))
    assert covered(frames, scene)[pixels_of(frames, BLUE) | pixels_of(frames, RED)].all()
    assert not scene.tracks


def test_numbers_are_kept_when_people_cross() -> None:
    frames = film(70, (BLUE, lambda t: 190 - 2 * t), (RED, lambda t: 40 + 2 * t))
    scene = scene_of(frames)
    last = {each.number: each.left for each in next(scene.keyframes(backwards=True)).detections}
    first = {each.number: each.left for each in next(scene.keyframes()).detections}
    assert {(first[number], last[number]) for number in scene.tracks} == {(190, 52), (40, 178)}


@pytest.mark.parametrize("where", [{"keep_people": (1,)}, {"only_people": (2,)}])
def test_a_kept_person_is_whole_beside_a_hidden_one(where: dict[str, tuple[int]]) -> None:
    frames = film(20, (RED, lambda t: 100), (BLUE, lambda t: 101 + WIDTH))
    cover = covered(frames, scene_of(frames), **where)
    assert cover[pixels_of(frames, BLUE)].all()
    assert not cover[pixels_of(frames, RED)].any()


def test_somebody_who_merges_with_a_kept_person_stays_covered() -> None:
    frames = film(60, (RED, lambda t: 100), (BLUE, lambda t: 118 + abs(t - 30) // 2))
    assert covered(frames, scene_of(frames), keep_people=(1,))[pixels_of(frames, BLUE)].all()


def test_people_who_touch_keep_a_silhouette_each() -> None:
    frames = film(50, (RED, lambda t: min(60 + 2 * t, 100)), (BLUE, lambda t: 120))
    people = next(scene_of(frames, ColourFinder(has_heads=True)).keyframes(backwards=True)).detections
    columns = {each.number: each.left + np.flatnonzero(each.silhouette.any(0)).mean() for each in people}
    assert columns == pytest.approx({1: 110, 2: 130}, abs=3)


def test_an_empty_room_needs_few_keyframes() -> None:
    assert len([*scene_of(film(75)).keyframes()]) <= 5


def test_people_in_the_same_clothes_are_both_hidden_after_they_have_met() -> None:
    frames = film(70, (RED, lambda t: 100), (RED, lambda t: 110 + 3 * abs(t - 30)))
    scene = scene_of(frames)
    cover = covered(frames, scene, keep_people=(1,))[:, TOP:BOTTOM, 100 : 100 + WIDTH]
    assert not cover[:10].any()
    assert cover[40:].all()
    assert not covered(frames, scene, keep_people=(1, 2))[-10:].any()


def test_somebody_who_returns_after_a_cut_may_be_the_one_to_hide() -> None:
    other = 255 - room(3)
    later = np.where(pixels_of(film(10, (RED, lambda t: 30)), RED)[..., None], film(10, (RED, lambda t: 30)), other)
    frames = np.concatenate([film(10, (RED, lambda t: 100), (BLUE, lambda t: 180)), later])
    scene = scene_of(frames)
    cover = covered(frames, scene, only_people=(1,))
    assert scene.shots == (0, 0.4)
    assert cover[pixels_of(frames, RED)].all()
    assert not cover[pixels_of(frames, BLUE)].any()


def test_somebody_at_the_seam_of_a_360_degree_video_is_one_person() -> None:
    frames = np.roll(film(10, (RED, lambda t: 100)), -110, axis=2)
    assert (len(scene_of(frames).tracks), len(scene_of(frames, wraps=True).tracks)) == (2, 1)


def test_a_stream_is_covered_like_a_file_and_read_little_ahead() -> None:
    frames, finder = film(150, (RED, lambda t: 20 + t)), ColourFinder(lambda left: 0.0 if 60 < left < 75 else 0.9)
    clips = iter(clips_of(frames, [1] * 150))
    opacities = Selection(Where(), live=analyser_of(finder).live, labels=BODY_PARTS, margin=0.02).stream(clips)
    cover = np.concatenate([next(opacities) for _ in range(70)]) > 0
    assert cover[pixels_of(frames[:70], RED)].all()
    assert next(clips).start <= 70 + 50


def test_at_a_high_frame_rate_slow_motion_is_not_rounded_away() -> None:
    world = cv2.resize(np.random.default_rng(0).integers(0, 256, (20, 40, 3), np.uint8), (300, 120), interpolation=2)
    views = [cv2.warpAffine(world, np.array([[1, 0, -t / 8], [0, 1, 0]]), (240, 120)) for t in range(41)]
    clip = Clip(np.stack(views), 0, tuple(Fraction(t, 240) for t in range(41)))
    flows = [each.flow for each in frames_of([clip], Tuning()) if each.flow is not None]
    assert np.median(on_grid(np.sum(flows, 0), (120, 240))[..., 0]) == pytest.approx(5, abs=1)
