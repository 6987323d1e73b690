"""A close look adds to the cover of those who are seen in part, and never takes from it."""

from dataclasses import replace

import numpy as np
import pytest

from motionveil.analysis.completion import Look, completed, with_lost_bodies
from motionveil.analysis.landmarks import Finder
from motionveil.analysis.opinion import Opinion
from motionveil.networks.dinov2 import OwnerMaps
from motionveil.networks.landmarks import LandmarkEstimator
from motionveil.scene.keypoints import BODY
from motionveil.scene.scene import FRINGE, Box, Detection, slices, union, whole

from .test_close_ups import LEG, TORSO, opinion_of
from .test_plausibility import standing

GRID = 200, 200


def trunk(score: float = 0.5) -> Detection:
    return Detection(50, 50, np.full((60, 30), TORSO, np.uint8), score)


def look_of(logit: float = 5.0, distance: float = 0.0) -> Look:
    """DINOv2 sees the trunk, legs with embeddings at this distance, and somebody apart on the left."""
    logits, embeddings = np.full(GRID, -5, np.float32), np.zeros((*GRID, 16), np.float32)
    logits[50:130, 50:80] = logits[50:130, 20:35] = logit
    embeddings[110:, :, 0] = distance

    def look(window: Box) -> tuple[Opinion, OwnerMaps]:
        return opinion_of(LEG).within(window), OwnerMaps(logits[slices(window)], embeddings[slices(window)])

    return look


def cells_after(look: Look, *people: Detection) -> list[int]:
    """The cells of the first person at the trunk, at the legs, and on the left."""
    finder = Finder(LandmarkEstimator(), np.zeros((*GRID, 3), np.uint8), 1.0, GRID)
    return [*completed(people, look, finder)[0].within(whole(GRID))[[80, 122, 80], [65, 65, 28]]]


@pytest.mark.parametrize(("logit", "distance", "legs"), [(5, 0, LEG), (5, 2, FRINGE), (-5, 0, 0)])
def test_attached_legs_are_covered_and_drawn_for_their_owner(logit: float, distance: float, legs: int) -> None:
    assert cells_after(look_of(logit, distance), trunk()) == [TORSO, legs, 0]


def test_nothing_is_added_to_somebody_certain_or_taken_from_a_neighbour() -> None:
    assert cells_after(look_of(), trunk(0.9)) == [TORSO, 0, 0]
    assert cells_after(look_of(), trunk(), replace(trunk(0.9), top=110)) == [TORSO, 0, 0]


def test_the_owner_of_a_lone_hand_is_looked_for_around_it() -> None:
    finder, hand = Finder(LandmarkEstimator(), np.zeros((*GRID, 3), np.uint8), 1.0, GRID), trunk(0.3).as_fringe()
    assert union(completed([hand], look_of(), finder), GRID)[[80, 122, 80], [65, 65, 28]].all()
    assert completed([hand], look_of(-5), finder) == [hand]


@pytest.mark.parametrize(
    ("logit", "found", "count"), [(5, [], 2), (-5, [], 0), (5, [trunk(0.1)], 2), (5, [trunk()], 1)]
)
def test_a_lost_body_is_looked_for_unless_somebody_is_there(logit: float, found: list[Detection], count: int) -> None:
    people = with_lost_bodies(found, [np.array(standing().keypoints)[BODY]], look_of(logit), GRID)
    assert len(people) == count
    assert union(people, GRID)[[80, 122], 65].tolist() == [count > 0, count > 1]
