"""People are described, and told apart, by their colours."""

from __future__ import annotations

from fractions import Fraction

import numpy as np
import pytest

from motionveil._core.types import STRANGER, Float32Array
from motionveil.people.identity import Identities, Identity, colour_distance, colours_of

from .test_tracks import BLUE, GREEN, RED

BOX = np.array([10, 10, 40, 110], np.float32)


def dressed(*colours: tuple[int, int, int]) -> Float32Array:
    """The description of stripes of these colours, from top to bottom."""
    image = np.array(colours, np.uint8).repeat(10, 0)[:, None].repeat(4, 1)
    return colours_of(image, np.ones(image.shape[:2], bool))


def test_colours_tell_shirts_from_trousers_and_hardly_depend_on_light() -> None:
    assert dressed(RED, BLUE).sum(1) == pytest.approx([1, 1])
    assert colour_distance(dressed(RED, BLUE), dressed(BLUE, RED)) == pytest.approx(1)
    assert colour_distance(dressed((100, 100, 100)), dressed((108, 108, 108))) < 0.25
    assert colour_distance(dressed((20, 20, 20)), dressed((100, 100, 100))) > 0.9


def test_an_empty_mask_resembles_nobody() -> None:
    nothing = colours_of(np.zeros((4, 4, 3), np.uint8), np.zeros((4, 4), bool))
    assert colour_distance(nothing, dressed(RED)) == 1


def test_a_mixture_of_two_people_is_neither() -> None:
    red, blue = Identity(1, dressed(RED)), Identity(2, dressed(BLUE))
    assert red.fits_better(dressed(RED), blue)
    mixture = dressed(RED, BLUE, RED, BLUE)
    assert not red.fits_better(mixture, blue)
    assert not blue.fits_better(mixture, red)


def test_doubt_spreads_and_nothing_is_learnt_meanwhile() -> None:
    one, two, three = (Identity(number, dressed(RED)) for number in (1, 2, 3))
    one.confuse(two, Fraction(1))
    two.confuse(three, Fraction(2))
    assert (one.rivals, three.rivals) == ({2: 1}, {1: 2, 2: 2})
    one.learn(dressed(RED, RED, RED, RED, RED, GREEN), Fraction(3))
    np.testing.assert_array_equal(one.colours, dressed(RED))


def test_a_section_forgets_numbers_but_not_lookalikes() -> None:
    identities = Identities()
    identities.see(np.zeros((120, 400, 3), np.uint8))
    identities.lose(identities.identify(dressed(RED), Fraction(0), BOX, set()), Fraction(596), BOX)
    identities.begin(1)
    again = identities.identify(dressed(RED), Fraction(596), BOX, set())
    assert (again.number, again.lookalikes) == (1001, frozenset({1}))
    other = identities.identify(dressed(BLUE), Fraction(597), BOX, {1001})
    assert not identities.lookalikes_of(other)
    other.confuse(again, Fraction(598))
    assert identities.lookalikes_of(other) == {1}


def test_who_keeps_other_colours_may_be_a_stranger() -> None:
    person = Identity(1, dressed(RED))
    person.learn(dressed(BLUE), Fraction(0))
    assert (person.unusual_since, person.rivals) == (Fraction(0), {})
    person.learn(dressed(BLUE), Fraction(2))
    assert (person.unusual_since, person.rivals) == (None, {STRANGER: 2})
