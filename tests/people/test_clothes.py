"""People who have met are told apart by their clothes."""

from __future__ import annotations

from fractions import Fraction

import numpy as np

from motionveil._core.types import Float32Array
from motionveil.people.tracking import Track, clothes_colours, fix_identity_switches

from .bodies import standing

RED, BLUE = (200, 30, 30), (30, 30, 200)


def street(*colours: tuple[int, int, int]) -> np.ndarray:
    """A frame with somebody in these clothes every 100 pixels."""
    image = np.full((120, 100 * len(colours), 3), 90, np.uint8)
    for place, colour in enumerate(colours):
        image[:, 100 * place + 30 : 100 * place + 71] = colour
    return image


def walker(number: int, x: float, colours: Float32Array | None = None) -> Track:
    return Track(number, Fraction(0), {0: standing(x)}, colours=colours)


def test_colours_are_those_of_clothes() -> None:
    found = clothes_colours(street(RED, BLUE), standing(150))
    assert found.shape == (7, 3)
    assert (found == BLUE).all()


def test_exchanged_numbers_are_put_right() -> None:
    one, other = walker(1, 50), walker(2, 150)
    fix_identity_switches([one, other], 0, street(RED, BLUE))
    met = [walker(1, 50, one.colours), walker(2, 150, other.colours)]
    fix_identity_switches(met, 0, street(BLUE, RED))
    assert [track.number for track in met] == [2, 1]
    assert met[0].colours is not None
    assert set(met[0].colours.ravel()) == set(BLUE)


def test_who_wears_the_same_keeps_their_number() -> None:
    one, other = walker(1, 50), walker(2, 150)
    fix_identity_switches([one, other], 0, street(RED, RED))
    met = [walker(1, 50, one.colours), walker(2, 150, other.colours)]
    fix_identity_switches(met, 0, street(RED, RED))
    assert [track.number for track in met] == [1, 2]


def test_who_was_not_beside_anybody_keeps_their_number_in_other_light() -> None:
    tracks = [walker(1, 50), walker(2, 150)]
    fix_identity_switches(tracks, 0, street(RED, BLUE))
    fix_identity_switches(tracks, 0, street(BLUE, RED))
    assert [track.number for track in tracks] == [1, 2]


def test_who_was_hidden_by_somebody_gets_their_number_back() -> None:
    """Their former place, where nobody is any more, is forgotten."""
    known = walker(1, 50)
    fix_identity_switches([known], 0, street(RED, BLUE))
    hidden, found = walker(1, 60, known.colours), walker(2, 150)
    hidden.is_occluded, hidden.missed = True, 1
    fix_identity_switches([hidden, found], 0, street(BLUE, RED))
    assert found.number == 1
    assert not hidden.is_tracked(0)


def test_numbers_are_corrected_only_after_people_met() -> None:
    red, blue = (clothes_colours(street(RED, BLUE), standing(x)) for x in (50, 150))
    one, other = (
        Track(number, Fraction(0), dict(enumerate(map(standing, way))), colours=colours)
        for number, way, colours in ((1, (50, 98, 150), red), (2, (150, 102, 50), blue))
    )
    fix_identity_switches([one, other], 2, street(RED, BLUE))
    assert other.number == 1
    assert [other.joints[index][0, 0] for index in (0, 2)] == [50, 50]


def test_a_distant_passer_by_in_the_same_clothes_gets_nobodys_number() -> None:
    known = walker(1, 50, clothes_colours(street(RED), standing(50)))
    known.missed = 1
    distant = Track(2, Fraction(0), {0: standing(150, height=40)})
    fix_identity_switches([known, distant], 0, street(RED, RED))
    assert (known.number, distant.number) == (1, 2)
