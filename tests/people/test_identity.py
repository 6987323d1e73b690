"""Doubts about who somebody is end when their reason does."""

from __future__ import annotations

from fractions import Fraction

import numpy as np
import pytest

from motionveil._core.types import STRANGER
from motionveil.people.identity import Identities, Identity

RED, BLUE, GREEN = (np.tile(each, (2, 1)) for each in np.eye(3, 512, dtype=np.float32))
BOX = np.array([100, 10, 130, 110], np.float32)


@pytest.mark.parametrize(("back", "rivals"), [(4, set()), (9, {STRANGER})])
def test_who_has_their_own_colours_again_soon_is_no_stranger(back: int, rivals: set[int]) -> None:
    identity = Identity(1, RED)
    for time in range(3):
        identity.learn(BLUE, Fraction(time))
    assert identity.rivals.keys() == {STRANGER}
    identity.learn(RED, Fraction(back))
    assert identity.rivals.keys() == rivals


def test_who_has_met_a_stranger_may_be_one_until_they_are_told_apart() -> None:
    identities = Identities()
    one, other = (identities.identify(colours, Fraction(0), BOX, set()) for colours in (RED, GREEN))
    other.rivals[STRANGER] = 0.0
    one.confuse(other, Fraction(1))
    assert identities.doubts_of(one).keys() == {STRANGER, 2}
    identities.recognise([(one, RED), (other, GREEN)], Fraction(2))
    assert [identities.doubts_of(each).keys() for each in (one, other)] == [set(), {STRANGER}]
