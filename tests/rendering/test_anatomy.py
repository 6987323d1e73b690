"""A figure holds together, even if its landmarks do not."""

from dataclasses import replace
from typing import Any

import numpy as np
import pytest

from motionveil._core.types import Silhouette
from motionveil.rendering.cloth import Cloth, draw_texture
from motionveil.rendering.figures import Outfit, layers_of
from motionveil.rendering.heads import Heads
from motionveil.rendering.layers import lay
from motionveil.rendering.necks import with_head_on_shoulders
from motionveil.scene.frames import Subject
from motionveil.scene.keypoints import HIP, KNEE, Head
from motionveil.scene.scene import FRINGE

from ..analysis.test_limbs import GRID, LEFT_ARM, body, true_joints


def standing(y: float = 60, **changes: Any) -> Silhouette:
    """Somebody whose shoulders are at (180, 90), with a head at this height."""
    person = replace(body(LEFT_ARM), head=np.array(Head(180, y, 17, 0, 1, 0, 0, -1), np.float32), **changes)
    found = Subject([person], [1.0]).silhouette(GRID, range(1, FRINGE))
    assert found is not None
    return found


def drawn(person: Silhouette) -> np.ndarray:
    picture, blue = np.zeros((*GRID, 3), np.uint8), (0, 0, 200)
    (cloth := Cloth(draw_texture(np.random.default_rng(0)), person)).advance(person, None, 0.0)
    for layer in layers_of(person, [], Outfit(blue, blue), cloth, Heads(), 1.0):
        lay(picture, 1.0, layer)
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
