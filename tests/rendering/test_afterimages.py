"""A held thing that is lost fades, and its afterimage shows nothing new."""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from typing import Any

import numpy as np
import pytest

from motionveil import Rectangle, Where
from motionveil._core.planar import PlanarFrames, as_planar
from motionveil._core.types import BODY_PARTS, Clip, UInt8Array
from motionveil.fillers.stand_in import StandIn
from motionveil.rendering.selection import Selection
from motionveil.scene.scene import Detection, Keyframe

from ..analysis.world import RED, film, scene_of
from ..conftest import clips_of

SIZE, GREEN = (80, 200), (0, 255, 0)


def clip_with(lefts: Sequence[int | None], background: tuple[int, int, int] = (0, 0, 0), zoom: int = 1) -> Clip:
    """A video that is all covered, except for a green ball in those frames that have a column for it."""
    frames, kept = np.full((len(lefts), *SIZE, 3), background, np.uint8), np.zeros((len(lefts), *SIZE), np.float32)
    for index, left in enumerate(lefts):
        if left is not None:
            frames[index, 30:50, left : left + 20], kept[index, 30:50, left : left + 20] = GREEN, 1
    (clip,) = clips_of(frames.repeat(zoom, 1).repeat(zoom, 2), [len(lefts)])
    shown = kept.repeat(zoom, 1).repeat(zoom, 2)
    flows = None, *[np.zeros((*SIZE, 2), np.float32)] * (len(lefts) - 1)
    what = (np.zeros(SIZE, np.uint8),) * len(lefts)
    return replace(clip, opacity=1 - shown, kept=shown, flow_to_previous=flows, what=what)


def filling_of(clip: Clip) -> UInt8Array:
    return np.asarray(next(StandIn(seed=0).stream([clip])))


def greenness(clip: Clip) -> np.ndarray:
    return np.asarray(np.diff(filling_of(clip)[..., :2].astype(int))[..., 0])


def test_a_lost_thing_moves_on_and_fades() -> None:
    green = greenness(clip_with([10, 20, 30, *[None] * 12]))
    assert np.flatnonzero(green[3, 40] > 200).mean() == pytest.approx(49.5, abs=1)
    assert (np.diff(green[3:10].max((1, 2))) < 0).all()
    assert not green[-1].any()


def test_a_thing_that_bounces_is_not_drawn_twice() -> None:
    assert not greenness(clip_with([10, 30, 50, 35, 20])).any()


@pytest.mark.parametrize("lefts", [[10, 35, 60, 85, 110], [10, 20, 30, 70, 110]])
def test_a_fast_thing_leaves_no_trail(lefts: list[int]) -> None:
    assert not greenness(clip_with(lefts)).any()


@pytest.mark.parametrize(("zoom", "cells", "is_planar"), [(1, 1, False), (1, 1, True), (6, 1, True), (1, 3, True)])
def test_an_afterimage_does_not_depend_on_hidden_pixels(zoom: int, cells: int, is_planar: bool) -> None:
    def filling(background: tuple[int, int, int]) -> UInt8Array:
        clip = clip_with([11, 21, None, None], background, zoom)
        clip = replace(clip, what=(np.zeros((cells * SIZE[0], cells * SIZE[1]), np.uint8),) * len(clip))
        planar: Any = PlanarFrames([as_planar(each, (0.2126, 0.0722)) for each in clip.frames])
        return filling_of(replace(clip, frames=planar) if is_planar else clip)

    one, other = filling((255, 0, 0)), filling((0, 0, 255))
    assert np.ptp(one[2, ..., 1]) > 100
    assert np.array_equal(one, other)


def test_nothing_fades_across_a_cut() -> None:
    clip = clip_with([10, 10, None])
    assert not greenness(replace(clip, flow_to_previous=(*(clip.flow_to_previous or ())[:2], None))).any()


@pytest.mark.parametrize(("left", "fades"), [(10, False), (150, True)])
def test_nothing_fades_over_what_else_is_hidden(left: int, fades: bool) -> None:
    clip, things = clip_with([10, 10, None, None]), np.zeros((4, *SIZE), np.float32)
    things[2, 35:40, left : left + 5] = 1
    assert greenness(replace(clip, things=things))[2:].any() == fades


def test_a_selection_tells_which_areas_and_things_it_hides() -> None:
    frames = film(4, (RED, lambda t: 100))
    sign = Detection(104, 60, np.ones((8, 8), np.uint8), 0.9, label="text")

    def live(clips: Iterable[Clip], tracks: object) -> Iterator[Keyframe]:
        for time in (float(each) for clip in clips for each in clip.pts):
            yield Keyframe(round(25 * time), (time,), None, np.zeros(frames.shape[1:3], bool), (sign,))

    with scene_of(frames) as scene:
        selection = Selection(Where(areas=(Rectangle(100, 80, 9, 9),)), scene, live, (*BODY_PARTS, "text"))
        (clip,) = selection.covered(clips_of(frames))
    assert clip.things is not None
    assert clip.things[:, [64, 84, 74], 106].tolist() == [[1, 1, 0]] * 4
