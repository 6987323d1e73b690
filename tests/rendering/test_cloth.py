"""The trousers and sleeves of a figure without joints."""

import numpy as np
import pytest

from motionveil._core.types import BODY_PARTS, Silhouette, UInt8Array
from motionveil.rendering.cloth import Cloth, draw_texture
from motionveil.rendering.figures import Outfit, layers_of
from motionveil.rendering.heads import Heads
from motionveil.rendering.layers import lay

ARM, TORSO, LEG = (1 + BODY_PARTS.index(name) for name in ("arm", "torso", "leg"))


def dressed(waist: int, top: int = 0) -> Silhouette:
    parts = np.full((100, 30), TORSO, np.uint8)
    parts[waist:] = LEG
    return Silhouette(1, (0, top, 30, top + 100), (200, 200), np.ones(parts.shape, np.float32), parts, None, None)


def test_a_waist_moves_with_the_body_at_once_and_with_its_parts_slowly() -> None:
    cloth, flow, heights = Cloth([], dressed(50)), np.zeros((20, 20, 2), np.float32), []
    for index, person in enumerate([dressed(50), dressed(50, 40), *[dressed(80, 40)] * 40]):
        cloth.advance(person, flow, index / 25)
        heights.append(cloth.waist.middle.imag)
    assert [*heights[:3], heights[-1]] == pytest.approx([50, 90, 94, 120], abs=1)
    cloth.advance(dressed(20), None, 1.7)
    assert cloth.waist.middle.imag == pytest.approx(20, abs=1)


@pytest.mark.parametrize(("legs", "least", "most"), [(4, 0, 0), (9, 2, 8), (15, 10, 15)])
def test_a_strip_of_trousers_is_narrower_rather_than_faint(legs: int, least: int, most: int) -> None:
    red, _, blue = picture_of(dressed(100 - legs).parts)[:99, 15].T.astype(int)
    assert least <= (blue > 3 * red).sum() <= most
    assert (np.minimum(red, blue) > 0.3 * np.maximum(red, blue)).sum() <= 2


def test_a_leg_that_is_raised_above_the_waist_wears_trousers() -> None:
    parts = np.zeros((100, 70), np.uint8)
    parts[:, :30], parts[:75, 55:], parts[60:75, 30:] = dressed(50).parts, LEG, LEG
    picture = picture_of(parts)
    assert (picture[10, 15].argmax(), picture[10, 62].argmax()) == (0, 2)


@pytest.mark.parametrize(
    ("width", "is_parted"), [(14, False), (36, True), (80, False)], ids=["one leg", "a skirt", "seated"]
)
def test_only_somebody_who_stands_gets_a_gap_between_two_legs(width: int, is_parted: bool) -> None:
    parts = np.zeros((100, 80), np.uint8)
    parts[:50, 28:52], parts[50:, 40 - width // 2 : 40 + width // 2] = TORSO, LEG
    is_drawn = picture_of(parts).max(2) > 0
    assert is_drawn[90, 40] != is_parted
    assert is_drawn[[55, 90, 90], [40, 43 - width // 2, 36 + width // 2]].all()


def test_a_leg_that_enters_from_the_side_is_not_split() -> None:
    parts = np.zeros((100, 80), np.uint8)
    parts[:50, :24], parts[50:, :36] = TORSO, LEG
    assert picture_of(parts)[90, 4:30].max(1).all()


def test_the_one_leg_of_somebody_half_hidden_is_not_split() -> None:
    parts = np.zeros((180, 40), np.uint8)
    parts[:90, 14:26], parts[90:, 6:34] = TORSO, LEG
    assert picture_of(parts)[160, 12:28].max(1).all()


@pytest.mark.parametrize(("count", "has_relief"), [(1, False), (20, True)])
def test_an_arm_stands_out_if_the_parts_keep_showing_it(count: int, has_relief: bool) -> None:
    plain = np.full((120, 120), TORSO, np.uint8)
    with_arm = plain.copy()
    with_arm[45:70, 20:100] = ARM
    shadow = picture_of(*[plain] * 20, *[with_arm] * count)[73, 30:90, 0] / picture_of(plain)[73, 30:90, 0]
    assert (shadow.mean() < 0.9) == has_relief


@pytest.mark.parametrize(("height", "has_head"), [(20, True), (60, False)])
def test_only_somebody_distant_gets_a_head_that_their_parts_lack(height: int, has_head: bool) -> None:
    parts = np.zeros((80, 20), np.uint8)
    parts[10:, 7:13][: height // 2], parts[10 + height // 2 : 10 + height, 7:13] = TORSO, LEG
    head, chest = (each / each.sum() for each in picture_of(parts)[[11, 16], 9])
    assert (abs(head - chest).max() > 0.1) == has_head


@pytest.mark.parametrize(("side", "is_plain"), [(120, False), (180, True)])
def test_a_shape_that_fills_the_frame_has_neither_trousers_nor_bulges(side: int, is_plain: bool) -> None:
    plain = np.full((side, side), TORSO, np.uint8)
    for part in (ARM, LEG):
        parts = plain.copy()
        parts[side // 2 : -10, 10:-10] = part
        assert (np.abs(picture_of(parts).astype(int) - picture_of(plain)).max() <= 1) == is_plain


@pytest.mark.parametrize(("gap", "is_joined"), [(8, True), (40, False)])
def test_a_foot_that_has_come_off_is_joined_to_its_leg(gap: int, is_joined: bool) -> None:
    parts = np.zeros((190, 80), np.uint8)
    parts[5:105, 10:70] = parts[105 + gap : 135 + gap, 25:55] = TORSO
    assert picture_of(parts)[105 : 105 + gap].any((1, 2)).all() == is_joined


@pytest.mark.parametrize(("vagueness", "has_tendril"), [(0.0, True), (1.0, False)])
def test_a_vague_shape_has_no_tendrils(vagueness: float, has_tendril: bool) -> None:
    parts = np.zeros((170, 120), np.uint8)
    parts[10:110, 10:110] = parts[110:160, 55:65] = TORSO
    assert picture_of(parts, vagueness=vagueness)[140].any() == has_tendril


def picture_of(*frames: UInt8Array, vagueness: float = 0.0) -> UInt8Array:
    """The last picture of a figure with these parts, a red top and blue trousers."""
    shapes = (((0, 0, each.shape[1], len(each)), (200, 200), (each > 0).astype(np.float32), each) for each in frames)
    people = [Silhouette(1, *each, vagueness=vagueness) for each in shapes]
    cloth, picture = Cloth(draw_texture(np.random.default_rng(0)), people[0]), np.zeros((200, 200, 3), np.uint8)
    for index, person in enumerate(people):
        cloth.advance(person, np.zeros((100, 100, 2), np.float32), index / 25)
    for layer in layers_of(people[-1], [], Outfit((200, 0, 0), (0, 0, 200)), cloth, Heads(), 1.0):
        lay(picture, 1.0, layer)
    return picture
