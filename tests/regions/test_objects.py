"""Things that a detector finds, followed between looks."""

from __future__ import annotations

from fractions import Fraction
from typing import Any

import numpy as np
import pytest

from motionveil._core.types import Clip, Float32Array
from motionveil.flow import DISFlow, with_motion
from motionveil.regions import Objects

from ..conftest import textured

SIZE, SIDE, RATE = (120, 240), 30, 20


class Film:
    """A film in which a textured square goes its way, and a detector that knows where it is.

    way: left and top of the square in each frame, None where there is none. scores: what the detector gives it.
    """

    labels = ("square",)

    def __init__(self, way: list[tuple[int, int] | None], scores: dict[int, float] | None = None) -> None:
        rng = np.random.default_rng(5)
        ground, square = textured(*SIZE, rng) // 3, 150 + textured(SIDE, SIDE, rng) // 3
        self.way, self.scores, self.asked = way, scores or {}, list[int]()
        self.frames = np.stack([ground] * len(way))
        for number, (frame, place) in enumerate(zip(self.frames, way, strict=True)):
            if place is not None:
                frame[place[1] : place[1] + SIDE, place[0] : place[0] + SIDE] = square
            frame[0, 0] = number  # so that the detector knows which frame it sees

    def __call__(self, frame: Any, /, least: float) -> Float32Array:
        number = int(frame[0, 0, 0])
        self.asked.append(number)
        place, score = self.way[number], self.scores.get(number, 0.9)
        if place is None or score < least:
            return np.zeros((0, 5), np.float32)
        return np.array([[*place, place[0] + SIDE, place[1] + SIDE, score]], np.float32)

    def covered(self, *lengths: int) -> Float32Array:
        """Opacity (T, H, W), the film being cut into clips of these lengths."""
        clips, start = [], 0
        for length in lengths or (len(self.way),):
            times = tuple(Fraction(start + index, RATE) for index in range(length))
            clips.append(Clip(self.frames[start : start + length], start, times))
            start += length
        return np.concatenate(list(Objects(self).stream(with_motion(clips, DISFlow()))))

    def shares(self, opacity: Float32Array) -> list[float]:
        """How much of the square is covered in each frame that shows it."""
        there = [(frame, place) for frame, place in zip(opacity, self.way, strict=True) if place is not None]
        return [float(frame[y : y + SIDE, x : x + SIDE].mean()) for frame, (x, y) in there]


def test_what_moves_is_covered_in_every_frame_and_little_else() -> None:
    film = Film([(10 + 3 * t, 40) for t in range(50)])
    opacity = film.covered()
    assert min(film.shares(opacity)) == 1
    assert opacity.sum((1, 2)).max() < 2 * SIDE**2
    assert set(np.unique(opacity)) == {0, 1}
    assert len(film.asked) <= 7  # twice a second


def test_clips_do_not_matter() -> None:
    film = Film([(10 + 3 * t, 40) for t in range(30)], {10: 0.1, 20: 0.4})
    assert np.array_equal(film.covered(), film.covered(1, 7, 2, 20))


def test_what_is_too_fast_for_the_flow_is_covered() -> None:
    film = Film([(5 + 5 * t, 40 + t) for t in range(40)])
    film.frames[:] = film.frames[:1]  # the flow sees nothing move
    film.frames[:, 0, 0] = np.arange(40)[:, None]
    assert min(film.shares(film.covered())) == 1


def test_what_is_missed_stays_covered_for_a_second() -> None:
    film = Film([(20 + t, 40) for t in range(60)], dict.fromkeys(range(15, 60), 0.1))
    shares = film.shares(film.covered())
    assert min(shares[:30]) == 1
    assert max(shares[35:]) == 0


def test_what_is_found_late_is_covered_for_half_a_second_before() -> None:
    film = Film([(20 + t, 40) for t in range(45)], dict.fromkeys(range(25), 0.4))
    shares = film.shares(film.covered())
    assert max(shares[:8]) == 0  # a faint score is not enough for something new
    assert min(shares[20:]) == 1


def test_a_faint_score_is_enough_for_what_is_known() -> None:
    film = Film([(20 + t, 40) for t in range(60)], dict.fromkeys(range(5, 60), 0.35))
    assert min(film.shares(film.covered())) == 1


@pytest.mark.parametrize("first", [True, False])
def test_nothing_is_followed_across_a_cut(first: bool) -> None:
    film = Film([(20, 40) if (t < 15) == first else None for t in range(30)])
    film.frames[15:] = 255 - film.frames[15:, ::-1]
    film.frames[:, 0, 0] = np.arange(30)[:, None]
    opacity = film.covered()
    there, elsewhere = (opacity[:15], opacity[15:]) if first else (opacity[15:], opacity[:15])
    assert there.any((1, 2)).all()
    assert not elsewhere.any()
