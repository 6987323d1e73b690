"""Where trousers begin on a figure without joints."""

import numpy as np
import pytest

from motionveil._core.types import BODY_PARTS, Silhouette
from motionveil.rendering.cloth import Cloth, draw_texture
from motionveil.rendering.figures import Outfit, layers_of
from motionveil.rendering.heads import Heads
from motionveil.rendering.layers import lay


def dressed(waist: int, top: int = 0) -> Silhouette:
    parts = np.full((100, 30), 1 + BODY_PARTS.index("torso"), np.uint8)
    parts[waist:] = 1 + BODY_PARTS.index("leg")
    return Silhouette(1, (0, top, 30, top + 100), (200, 200), np.ones(parts.shape, np.float32), parts, None, None)


def test_a_waist_moves_with_the_body_at_once_and_with_its_parts_slowly() -> None:
    cloth, flow, heights = Cloth([], dressed(50)), np.zeros((20, 20, 2), np.float32), []
    for index, person in enumerate([dressed(50), dressed(50, 40), *[dressed(80, 40)] * 40]):
        cloth.advance(person, flow, index / 25)
        heights.append(cloth.waist.middle.imag)
    assert [*heights[:3], heights[-1]] == pytest.approx([50, 90, 94, 120], abs=1)
    cloth.advance(dressed(20), None, 1.7)
    assert cloth.waist.middle.imag == pytest.approx(20, abs=1)


def test_a_leg_that_is_raised_above_the_waist_wears_trousers() -> None:
    parts = np.zeros((100, 70), np.uint8)
    parts[:, :30], parts[:75, 55:], parts[60:75, 30:] = dressed(50).parts, *[1 + BODY_PARTS.index("leg")] * 2
    person = Silhouette(1, (0, 0, 70, 100), (200, 200), (parts > 0).astype(np.float32), parts, None, None)
    (cloth := Cloth(draw_texture(np.random.default_rng(0)), person)).advance(person, None, 0)
    picture = np.zeros((200, 200, 3), np.uint8)
    for layer in layers_of(person, [], Outfit((200, 0, 0), (0, 0, 200)), cloth, Heads(), 1.0):
        lay(picture, 1.0, layer)
    assert (picture[10, 15].argmax(), picture[10, 62].argmax()) == (0, 2)
