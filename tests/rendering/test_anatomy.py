"""A figure holds together, even if its landmarks do not."""

from dataclasses import replace
from typing import Any

import numpy as np
import pytest

from motionveil._core.types import Silhouette
from motionveil.rendering.cloth import Cloth, draw_texture
from motionveil.rendering.figures import Outfit, layers_of
from motionveil.rendering.focus import Figure, Focus
from motionveil.rendering.heads import Heads
from motionveil.rendering.layers import Window
from motionveil.rendering.necks import neck_of, with_head_on_shoulders
from motionveil.rendering.posture import posture_of
from motionveil.scene.frames import Subject
from motionveil.scene.keypoints import HIP, KNEE, Head
from motionveil.scene.scene import FRINGE

from ..analysis.test_limbs import GRID, LEFT_ARM, body, true_joints


def standing(y: float = 60, shift: int = 0, **changes: Any) -> Silhouette:
    """Somebody whose shoulders are at (180, 90), with a head at this height."""
    head = np.array(Head(180 + shift, y, 17, 0, 1, 0, 0, -1), np.float32)
    changes.setdefault("keypoints", true_joints() + np.array([shift, 0, 0, 0], np.float32))
    person = replace(body(LEFT_ARM).shifted(shift, 0), head=head, **changes)
    found = Subject([person], [1.0]).silhouette(GRID, range(1, FRINGE))
    assert found is not None
    return found


def drawn(*people: Silhouette) -> np.ndarray:
    """On black, the first in blue, and the second in green in front."""
    picture, figures = np.zeros((*GRID, 3), np.uint8), []
    for person, colour in zip(people, [(0, 0, 200), (0, 200, 0)], strict=False):
        (cloth := Cloth(draw_texture(np.random.default_rng(0)), person)).advance(person, None, 0.0)
        figures.append(Figure(person, [*layers_of(person, [], Outfit(colour, colour), cloth, Heads(), 1.0)]))
    Focus()(picture, figures, np.ones(GRID, bool), None, 0.0)
    return picture


def test_a_head_in_its_place_is_not_moved() -> None:
    assert with_head_on_shoulders(person := standing()) is person


@pytest.mark.parametrize("y", [20, 45, 115])
def test_a_head_neither_floats_nor_sinks_into_the_chest(y: float) -> None:
    head = Head(*np.array((person := with_head_on_shoulders(standing(y))).head).tolist())
    assert 45 < head.y < 75
    assert drawn(person)[round(head.y) : 150, 176:185].any(2).all()


def test_the_head_of_somebody_who_bows_to_the_camera_stays_low() -> None:
    (keypoints := true_joints())[HIP:KNEE, 1] = 105
    assert with_head_on_shoulders(person := standing(100, keypoints=keypoints)) is person


def test_legs_are_joined_to_the_shoulders() -> None:
    (cells := body(LEFT_ARM).cells)[55:120] = FRINGE
    assert drawn(standing(cells=cells))[95:170, 172:189].any(2).all()


@pytest.mark.parametrize(
    ("depth", "radius", "ahead", "shows"),
    [(-90, 17, -1, True), (0, 17, -1, False), (-90, 30, -1, False), (-90, 17, 0, False)],
    ids=["embrace", "not the near arm", "somebody much nearer", "somebody who faces the camera"],
)
def test_the_near_arm_lies_on_a_partner(depth: float, radius: float, ahead: float, shows: bool) -> None:
    keypoints, head = true_joints(), np.array(Head(235, 60, radius, 0, 1, ahead, 0, 0), np.float32)
    keypoints[LEFT_ARM, 3] = depth
    _, green, blue = drawn(standing(keypoints=keypoints), standing(shift=55, number=2)._replace(head=head))[140, 231]
    assert (blue > green) == shows


@pytest.mark.parametrize(
    ("depth", "radius", "is_hidden"),
    [(90, 17, True), (0, 17, False), (90, 9, False)],
    ids=["embrace", "not the far arm", "somebody much farther"],
)
def test_the_far_arm_goes_behind_a_partner(depth: float, radius: float, is_hidden: bool) -> None:
    keypoints, head = true_joints(), np.array(Head(235, 60, radius, 0, 1, -1, 0, 0), np.float32)
    keypoints[LEFT_ARM, 3] = depth
    partner = standing(shift=55)._replace(head=head)
    _, green, blue = drawn(partner, standing(keypoints=keypoints, number=2))[140, 231]
    assert (blue > green) == is_hidden


def test_the_neck_of_a_head_that_is_misread_leads_to_its_shoulders() -> None:
    tilted = np.array(Head(180, 55, 17, 0.8, -0.6, 0, 0, -1), np.float32)
    person = standing()._replace(head=tilted)
    window = Window(0, 1, GRID)
    neck = neck_of(head := Head(*tilted.tolist()), posture_of(person, head, ()), person, window.mask([]), window)
    assert neck[[80, 40], [180, 200]].tolist() == [255, 0]
