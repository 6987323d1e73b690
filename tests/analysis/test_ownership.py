"""Cells go to the person whom DINOv2 takes for their owner, and nobody loses cover."""

from __future__ import annotations

import numpy as np
import pytest

from motionveil.analysis.ownership import reassigned
from motionveil.networks.dinov2 import OwnerMaps
from motionveil.scene.scene import FRINGE, Detection, union, whole

from .test_close_ups import HAND, TORSO

GRID = 100, 200


def maps_of(distance: float, logit: float = 5.0) -> OwnerMaps:
    """Two people who meet in the middle of the frame, with embeddings at this distance."""
    embeddings = np.zeros((20, 40, 16), np.float32)
    embeddings[:, 20:, 0] = distance
    return OwnerMaps(np.full((40, 80), logit, np.float32), embeddings)


def pair() -> list[Detection]:
    """The one on the left has a hand of the one on the right."""
    left, right = (Detection(x, 9, np.full((90, width), TORSO, np.uint8), 0.8) for x, width in ((9, 131), (140, 50)))
    left.cells[:, 91:] = HAND
    return [left, right]


def test_a_hand_goes_to_its_owner_and_stays_in_the_cover_of_both() -> None:
    people = reassigned(pair(), maps_of(2), GRID)
    assert [each.within(whole(GRID))[50, [50, 120]].tolist() for each in people] == [[TORSO, FRINGE], [0, HAND]]
    assert np.array_equal(union(people, GRID), union(pair(), GRID))


@pytest.mark.parametrize(("distance", "logit"), [(0.4, 5), (2, -5)])
def test_the_segmenter_prevails_if_dinov2_sees_one_person_or_none(distance: float, logit: float) -> None:
    assert reassigned(people := pair(), maps_of(distance, logit), GRID) == people


def test_small_people_neither_gain_nor_lose() -> None:
    small = Detection(0, 0, np.full((8, 8), TORSO, np.uint8), 0.8)
    assert reassigned([small, *pair()], maps_of(2), GRID)[0] is small
