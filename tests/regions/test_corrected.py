"""What was taken for a person stays visible; nobody ever does because of it."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace

import numpy as np
import pytest

from motionveil._core.errors import OptionError
from motionveil._core.types import Clip, Float32Array, Person
from motionveil.flow import DISFlow, with_motion
from motionveil.regions import Corrected, Difference, Pick, Rectangle, Where

from ..conftest import clips_of, textured
from ..people.bodies import standing

SIZE, RATE = (96, 192), 10
LEFT = [(20 + 2 * t, 30, 30, 40) for t in range(20)]
"""x, y, width and height of a statue on a cart."""


class Found:
    """Opacity 1 in a box that moves, and in another one that stands still."""

    def stream(self, clips: Iterable[Clip]) -> Iterator[Float32Array]:
        for clip in clips:
            yield np.stack(
                [_painted(LEFT[index], (130, 30, 30, 40)) for index in range(clip.start, clip.start + len(clip))]
            )


def _painted(*boxes: tuple[int, int, int, int]) -> Float32Array:
    mask = np.zeros(SIZE, np.float32)
    for x, y, width, height in boxes:
        mask[y : y + height, x : x + width] = 1
    return mask


def clips(*people: Sequence[Person], cut: int | None = None) -> list[Clip]:
    """The film, with these people in its frames."""
    ground, skin = (textured(*SIZE, np.random.default_rng(seed)) for seed in (1, 2))
    inside = [_painted(box)[..., None] > 0 for box in LEFT]
    frames = np.stack([np.where(each, np.roll(skin, 2 * t, 1), ground // 4) for t, each in enumerate(inside)])
    if cut is not None:
        frames[cut:] = 255 - frames[cut:, ::-1, ::-1]
    made, start = [], 0
    for clip in with_motion(clips_of(frames.astype(np.uint8), [7, 13], rate=RATE), DISFlow()):
        there = people[start : start + len(clip)] if people else ((),) * len(clip)
        made.append(replace(clip, people=tuple(map(tuple, there))))
        start += len(clip)
    return made


def shown(pick: Pick, film: list[Clip]) -> Float32Array:
    return np.concatenate(list(Difference(Found(), Corrected(Found(), pick)).stream(film)))


def test_it_stays_visible_wherever_it_moves() -> None:
    found = shown(Pick(30, 50), clips())
    for mask, box in zip(found, LEFT, strict=True):
        assert mask[_painted(box) > 0].mean() > 0.97
        assert mask[:, 125:].max() == 0


def test_several_objects_stay_visible_each_for_its_own_time() -> None:
    region = Corrected(Found(), Pick(30, 50, 0, 1.0), Pick(145, 50, 0.5))
    found = np.concatenate(list(region.stream(clips())))
    assert [each[50, LEFT[t][0] + 15] for t, each in enumerate(found)] == [0] * 10 + [1] * 10
    assert found[:, 50, 145].tolist() == [1] * 5 + [0] * 15


def test_it_begins_and_ends_when_it_should() -> None:
    found = shown(Pick(40, 50, 0.5, 1.0), clips())
    assert np.flatnonzero(found.any(axis=(1, 2))).tolist() == [5, 6, 7, 8, 9]
    assert shown(Pick(30, 50), clips(cut=12))[12:].max() == 0


def test_it_is_hidden_from_when_somebody_is_there() -> None:
    """Whoever was there from the beginning is the mistake itself."""
    itself, somebody = (Person(number, standing(42, 25, 50)[:33]) for number in (1, 2))
    there = [[itself]] * 8 + [[itself, somebody]] + [[itself]] * 11
    found = shown(Pick(30, 50), clips(*there))
    assert found[:8].any(axis=(1, 2)).all()
    assert found[8:].max() == 0


@pytest.mark.parametrize(
    ("pick", "says"),
    [
        (Pick(100, 50), "nothing was found at 100,50 at 0.00 s"),
        (Pick(500, 5), "is outside the 192x96 frame"),
        (Pick(30, 50, -1), "at least 0 seconds"),
        (Pick(30, 50, 2, 1), "must come after"),
    ],
)
def test_impossible_selections_are_refused(pick: Pick, says: str) -> None:
    with pytest.raises(OptionError, match=says):
        shown(pick, clips())


def test_what_is_left_out_is_hidden_by_an_area_all_the_same() -> None:
    region = Where(areas=(Rectangle(130, 30, 8, 8),), leave_out=(Pick(145, 50),)).region(Found())
    found = next(iter(region.stream(clips())))[0]
    assert found[50, 30] == 1
    assert found[60, 145] == 0
    assert found[34, 134] == 1
