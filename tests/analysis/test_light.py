"""A flash or a lamp changes what everything looks like, but not who is there."""

import cv2
import numpy as np
import pytest

from motionveil._core.types import UInt8Array
from motionveil.rendering.dissolve import Dissolve

from .world import RED, ColourFinder, covered, film, pixels_of, scene_of


def dim(frames: UInt8Array, lit: slice) -> UInt8Array:
    """A dim film, in which the lower part of some frames is lit."""
    frames = frames // 2
    frames[lit, 60:] += 120
    return frames


def seen_until(looks: int) -> ColourFinder:
    finder = ColourFinder(lambda left: 0.9 * (len(finder.looks) <= looks))
    return finder


@pytest.mark.parametrize("lit", [np.s_[30:31], np.s_[30:]], ids=["flash", "lamp"])
def test_a_sleeper_who_is_missed_stays_covered(lit: slice) -> None:
    frames = film(70, (RED, lambda t: 100))
    scene = scene_of(shown := dim(frames, lit), seen_until(2))
    assert len(scene.shots) == 1
    assert covered(shown, scene)[pixels_of(frames, RED)].all()


@pytest.mark.parametrize("lit", [np.s_[30:31], np.s_[30:]], ids=["flash", "lamp"])
def test_in_the_dark_a_few_levels_are_a_change_of_light(lit: slice) -> None:
    shown = (frames := film(70, (RED, lambda t: 100))) // 5
    shown[lit, 60:] += 10
    assert covered(shown, scene_of(shown, seen_until(2)))[pixels_of(frames, RED)].all()


def test_a_walker_keeps_their_number_through_flashes() -> None:
    frames = film(40, (RED, lambda t: 60 + 2 * t))
    scene = scene_of(shown := dim(frames, np.s_[8::12]))
    assert [*scene.tracks] == [1]
    assert covered(shown, scene)[pixels_of(frames, RED)].all()


def test_the_cover_still_ends_when_somebody_leaves_after_a_flash() -> None:
    shown = dim(film(70, (RED, lambda t: 100 if t < 40 else None)), np.s_[20:21])
    assert not covered(shown, scene_of(shown))[60:].any()


@pytest.mark.parametrize("is_everywhere", [False, True])
def test_a_flash_leaves_no_halo_under_the_cover(is_everywhere: bool) -> None:
    hidden = cv2.circle(np.zeros((120, 240), np.uint8), (120, 60), 40, 1, -1) > 0
    dissolve, flash = Dissolve(), np.zeros((120, 240, 3), np.uint8)
    flash[hidden | is_everywhere] = 200
    dissolve(flash, [], hidden, None, 0.0)
    dissolve(picture := np.zeros_like(flash), [], hidden, np.zeros((24, 48, 2), np.float32), 0.04)
    assert picture.any() != is_everywhere


def test_a_sleeper_stays_covered_after_a_white_frame() -> None:
    shown = (frames := film(70, (RED, lambda t: 100))).copy()
    shown[30] = 255
    assert covered(shown, scene_of(shown, seen_until(2)))[31:][pixels_of(frames, RED)[31:]].all()


def test_the_cover_of_a_missed_walker_moves_on_in_a_strobe() -> None:
    frames = film(50, (RED, lambda t: 20 + 4 * t))
    scene = scene_of(shown := dim(frames, np.s_[1::2]), ColourFinder(lambda left: 0 if 80 < left < 150 else 0.9))
    assert covered(shown, scene)[pixels_of(frames, RED)].mean() > 0.97


@pytest.mark.parametrize("is_lamp", [False, True], ids=["exposure", "lamp"])
def test_no_figure_stays_of_somebody_who_goes_as_the_light_changes(is_lamp: bool) -> None:
    frames = film(90, (RED, lambda t: 100 if t < 30 else None))
    shown = dim(frames, np.s_[30:]) if is_lamp else np.concatenate([frames[:30], frames[30:] // 3 * 2])
    people = [each for keyframe in scene_of(shown).keyframes(2.8) for each in keyframe.detections]
    assert [each.is_glimpse for each in people] == [True] * len(people)
    assert people
