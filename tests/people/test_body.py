"""Bodies: proportions, and people who are covered whole."""

from __future__ import annotations

import pytest

from motionveil._core.types import Person
from motionveil.people.body import body_model, occupied, torso_of

from .bodies import standing

SIZE = (120, 160)


def test_a_torso_is_as_long_as_it_looks_from_the_front() -> None:
    upright, leaning = standing(80), standing(80)
    leaning[:11, 1], leaning[11:23, 1] = leaning[23, 1], leaning[23, 1]
    leaning[11:13, 2] = -31  # towards the camera
    assert torso_of(upright) == pytest.approx(33, abs=1)
    assert torso_of(leaning) == pytest.approx(24, abs=2)


def test_limbs_reach_from_joint_to_joint() -> None:
    joints = standing(80)
    drawn = body_model().outlines(joints)[:-1].reshape(-1, 2)
    assert drawn[:, 0].min() == pytest.approx(80 - 14, abs=4)
    assert drawn[:, 1].max() == pytest.approx(110, abs=3)
    seen = occupied([Person(1, joints)], SIZE)
    assert seen[60, 80]
    assert not seen[60, 10]
