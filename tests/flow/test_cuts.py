"""Cuts, and what only looks like one."""

from collections.abc import Callable
from fractions import Fraction

import cv2
import numpy as np
import pytest

from motionveil import Clip
from motionveil._core.types import UInt8Array
from motionveil.flow import DISFlow, is_relit, with_motion
from motionveil.flow.cuts import Transition, thumbnail_of, transition_between

Dress = Callable[[UInt8Array], UInt8Array]


def shot(seed: int, level: int = 100) -> UInt8Array:
    patches = np.random.default_rng(seed).integers(level - 50, level + 50, (6, 8, 1), np.uint8).repeat(3, 2)
    return np.asarray(cv2.resize(patches, (384, 288)), np.uint8)


def between(before: UInt8Array, now: UInt8Array) -> Transition:
    return transition_between(thumbnail_of(before), thumbnail_of(now))


def bars(rows: int, columns: int) -> Dress:
    return lambda frame: np.pad(frame, ((rows, rows), (columns, columns), (0, 0)))


def subtitled(frame: UInt8Array) -> UInt8Array:
    return np.asarray(cv2.putText(bars(60, 0)(frame), "Who is it?", (110, 385), 0, 1, (255, 255, 255), 2), np.uint8)


def watermarked(frame: UInt8Array) -> UInt8Array:
    frame = frame.copy()
    for y in range(40, 288, 55):
        cv2.putText(frame, "DRAFT  DRAFT  DRAFT", (y % 30, y), 0, 1.1, (200, 200, 200), 2)
    return frame


DRESSES = pytest.mark.parametrize(
    "dress",
    [bars(50, 0), bars(0, 300), bars(50, 80), subtitled, watermarked],
    ids=["letterbox", "pillarbox", "both", "subtitles", "watermark"],
)


@DRESSES
def test_what_two_shots_share_does_not_hide_the_cut(dress: Dress) -> None:
    assert between(dress(shot(0)), dress(shot(1, 140))) is Transition.CUT


@DRESSES
def test_nor_does_it_make_one(dress: Dress) -> None:
    assert between(dress(shot(0)), dress(np.roll(shot(0), 8, 1))) is Transition.MOTION
    (lit := shot(0))[120:] += 100
    assert between(dress(shot(0)), dress(lit)) is Transition.LIGHT


def test_a_white_frame_between_bars_is_blank() -> None:
    assert between(bars(50, 0)(shot(0)), bars(50, 0)(np.full_like(shot(0), 255))) is Transition.BLANK


def test_a_screen_in_a_dark_room_is_no_picture_between_bars() -> None:
    """A cut would end the cover of somebody who sleeps below it."""
    before, now, blank = (bars(110, 110)(each) for each in (shot(0), shot(1, 140), np.full_like(shot(0), 200)))
    before[430:480, 200:330] = now[430:480, 200:330] = blank[430:480, 200:330] = 120
    assert between(before, now) is not Transition.CUT
    assert between(blank, blank) is Transition.MOTION


def test_the_night_around_a_lit_stage_is_no_pair_of_bars() -> None:
    spot = np.exp(-(np.hypot(*np.ogrid[-144:144, -192:192]) ** 2) / 2 / 90**2)[..., None] ** 2
    before, now = ((spot * shot(seed)).astype(np.uint8) for seed in (0, 1))
    assert between(before, now) is Transition.MOTION


def test_a_cut_in_half_of_a_split_screen_is_no_change_of_light() -> None:
    before, now = (np.hstack([shot(2), each]) for each in (shot(0), shot(1, 180)))
    assert not is_relit(before, now)
    assert is_relit(before, np.hstack([shot(2), shot(0) + 80]))


def test_a_flash_may_burn_out_a_part_of_the_picture() -> None:
    (lit := shot(0))[180:] = 255
    assert between(shot(0), lit) is Transition.LIGHT


@pytest.mark.parametrize(("shift", "is_cut"), [(16, False), (200, True)])
def test_a_fast_pan_is_no_cut(shift: int, is_cut: bool) -> None:
    world = cv2.resize(np.random.default_rng(0).integers(0, 256, (12, 36, 3), np.uint8), (432, 144))
    clip = Clip(np.stack([world[:, :192], world[:, shift : shift + 192]]), 0, (Fraction(0), Fraction(1, 25)))
    _, flow = next(with_motion([clip], DISFlow())).flow_to_previous or ()
    assert (flow is None) == is_cut
