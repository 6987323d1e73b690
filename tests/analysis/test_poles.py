"""Somebody of 30 by 100 cells walks from left to right, past a pole in the columns from 150 on."""

from dataclasses import replace
from fractions import Fraction

import numpy as np
import pytest

from motionveil import Clip, Where
from motionveil._core.types import BODY_PARTS
from motionveil.analysis.poles import with_poles
from motionveil.fillers.stand_in import StandIn
from motionveil.rendering.selection import Selection
from motionveil.scene.scene import Detection, Keyframe, union
from motionveil.scene.storage import decoded, encoded

GRID, POLE = (140, 300), 150


def pole_of(width: int = 10, lean: float = 0.0) -> np.ndarray:
    rows, columns = np.indices(GRID)
    across = columns - POLE - lean * (rows - 70)
    return np.asarray((across >= 0) & (across < width))


def walk(unchanged: np.ndarray, step: int = 10, *, is_followed: bool = False) -> list[Keyframe]:
    """is_followed: by somebody who passes in front of the pole."""
    body = np.full((100, 30), 1 + BODY_PARTS.index("torso"), np.uint8)
    keyframes, last = [], np.zeros(GRID, bool)
    for index, left in enumerate(range(60, 260, step)):
        people = [Detection(left - 55 * n, 20, body, 0.9, track=n + 1, number=n + 1) for n in range(1 + is_followed)]
        seen = (union(people[:1], GRID) & ~unchanged) | union(people[1:], GRID)
        flows = np.zeros((1, 28, 60, 2), np.float32) if index else None
        keyframes.append(Keyframe(index, (index / 8,), flows, seen | last, tuple(people)))
        last = seen
    return [decoded(each.index, encoded(each)) for each in with_poles(keyframes)]


@pytest.mark.parametrize("lean", [0.0, 0.05, -0.08])
def test_a_pole_is_found_with_its_width_and_lean(lean: float) -> None:
    (corners,) = np.array(walk(pole_of(lean=lean))[8].detections[0].poles)
    assert corners[:, 0] - lean * (corners[:, 1] - 70) - POLE == pytest.approx([0, 10, 10, 0], abs=1.5)
    assert corners[0, 1] < 20 < 120 < corners[2, 1]


def test_it_is_in_front_only_of_those_who_pass_behind_it() -> None:
    keyframes = walk(pole_of(), is_followed=True)
    assert keyframes[8].detections[0].poles is not None
    assert all(each.detections[1].poles is None for each in keyframes)


@pytest.mark.parametrize(
    ("unchanged", "step"),
    [
        pytest.param(pole_of(0), 40, id="the gaps between the places of a runner"),
        pytest.param(pole_of(30), 10, id="a door in the colour of their clothes"),
        pytest.param(pole_of() & (np.indices(GRID)[0] > 40), 10, id="such a post, which their head passes"),
        pytest.param(pole_of() | (np.indices(GRID)[0] > 60), 10, id="a background that they hardly change"),
    ],
)
def test_nothing_else_cuts_a_figure(unchanged: np.ndarray, step: int) -> None:
    assert all(each.detections[0].poles is None for each in walk(unchanged, step))


def test_the_middle_of_a_plain_coat_is_no_pole() -> None:
    people = [Detection(left, 20, np.ones((100, 55), np.uint8), 0.9, track=1, number=1) for left in range(60, 110, 5)]
    changes = np.diff([union([each], GRID) for each in (people[0], *people)], axis=0)
    keyframes = (Keyframe(n, (n / 8,), None, changes[n], (each,)) for n, each in enumerate(people))
    assert all(each.detections[0].poles is None for each in with_poles(keyframes))


def test_the_pole_in_front_of_a_figure_comes_from_the_clean_plate() -> None:
    keyframes = walk(pole_of(), 4)[:21]
    frames = np.full((len(keyframes), *GRID, 3), 60, np.uint8)
    frames[:, pole_of()] = 255
    frames[-1, union(keyframes[-1].detections, GRID)] = 255, 0, 0

    def middle_row(scene: list[Keyframe]) -> np.ndarray:
        clip = Clip(frames, 0, tuple(Fraction(each.time) for each in scene))
        (covered,) = Selection(Where(), live=lambda *_: iter(scene), labels=BODY_PARTS).covered([clip])
        assert np.array(covered.opacity)[-1, 20:120, 140:170].all()
        return np.asarray(next(StandIn(seed=0).stream([covered]))[-1])[70]

    behind = middle_row(keyframes)
    in_front = middle_row([replace(each, detections=(replace(each.detections[0], poles=None),)) for each in keyframes])
    assert behind[153:157].min() > 240 > in_front[153:157].max()
    assert behind[[145, 164], 2].min() > 70
