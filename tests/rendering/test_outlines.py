"""A figure has one trunk and two legs, whatever its silhouette lacks."""

import numpy as np
import pytest

from motionveil._core.types import BODY_PARTS, Silhouette
from motionveil.imaging import components
from motionveil.rendering.cloth import Waist
from motionveil.rendering.layers import Window
from motionveil.rendering.outlines import add_trunk, as_bust, chest_of, open_end
from motionveil.rendering.trousers import add_seam, part_legs
from motionveil.scene.frames import Subject
from motionveil.scene.keypoints import Head
from motionveil.scene.scene import Detection

WINDOW = Window(0j, 1, (300, 200))


@pytest.mark.parametrize("legs", [0, 0.8])
def test_a_head_does_not_float_above_its_legs(legs: float) -> None:
    shape = np.zeros(WINDOW.shape, np.uint8)
    shape[140:290, 80:120] = 255
    add_trunk(shape, Head(100, 30, 16, 0, 1, 0, 0, -1), legs, WINDOW)
    assert shape[60:140, 90:110].all() == bool(legs)


def test_legs_do_not_curl_into_a_ring_at_a_round_sole() -> None:
    rows, columns = np.mgrid[:300, :200]
    shape = (np.hypot((rows - 250).clip(0), columns - 100) < 40) * np.uint8(255)
    part_legs(shape, np.zeros((*shape.shape, 3), np.uint8), Waist(100 + 120j, 0.5, 100j), WINDOW, 200)
    assert components(shape[230:] > 127).max() == 2


@pytest.mark.parametrize("apart", [0, 20, 50])
def test_a_shadow_separates_legs_only_if_they_are_side_by_side(apart: int) -> None:
    colours = np.full((*WINDOW.shape, 3), 200, np.uint8)
    add_seam(colours, [[complex(100 + x / 2, y) for y in (100, 160, 220)] for x in (apart, -apart)], 40, WINDOW)
    assert (colours[180, [85, 100, 115], 0] < 160).tolist() == [False, apart == 20, False]


def test_eyes_do_not_blink_before_a_face_is_lost() -> None:
    heads = (np.array(Head(9, 9, 5, 0, 1, 0, 0, -1, eyes), np.float32) for eyes in (1, -1))
    views = [Detection(0, 0, np.ones((20, 20), np.uint8), 1, head=each) for each in heads]
    assert Head(*np.array(Subject(views, [0.6, 0.4]).head())).eyes == 1


@pytest.mark.parametrize(("end", "legs", "fades"), [(130, 0, True), (130, 0.4, False), (250, 0, False)])
def test_only_a_bust_fades_at_its_lower_end(end: int, legs: float, fades: bool) -> None:
    shape = np.zeros(WINDOW.shape, np.uint8)
    shape[50:end, 70:130] = 255
    opacity = open_end(shape, Head(100, 30, 16, 0, 1, 0, 0, -1), legs, WINDOW, WINDOW.shape)
    assert (opacity is not None and opacity[[80, end - 2], 100].round().tolist() == [1, 0]) == fades


@pytest.mark.parametrize(("spine", "axis"), [(0.6 + 0.8j, 24 + 32j), (1, 40j)])
def test_a_waist_turns_in_a_fall_but_not_with_a_misplaced_head(spine: complex, axis: complex) -> None:
    assert Waist(0, 0.5, axis, spine).after(Waist(0, 0.5, 40j, 1j), 0.9).axis == pytest.approx(axis)


@pytest.mark.parametrize(
    ("part", "down", "is_filled"), [("torso", (0, 1), True), ("torso", (1, 0), False), ("hair", (0, 1), False)]
)
def test_a_chest_is_whole_but_ends_with_its_silhouette(part: str, down: tuple[int, int], is_filled: bool) -> None:
    shares = np.ones((90, 70), np.float32)
    shares[30:60, :45] = 0
    parts = np.full(shares.shape, 1 + BODY_PARTS.index(part), np.uint8)
    person = Silhouette(1, (65, 60, 135, 150), WINDOW.shape, shares, parts)
    chest = WINDOW.mask(chest_of(person, Head(100, 35, 20, *down, 0, 0, -1)))
    assert chest[90:120, 85:115].all() == chest.any() == is_filled
    assert not chest[153:].any()


@pytest.mark.parametrize(
    ("has_hand", "waist", "rows", "stays"),
    [
        (False, Waist(0, 0, 1j, 1j), 100, False),
        (True, Waist(0, 0, 1j, 1j), 100, True),
        (False, Waist(0, 0, 1j, 1j), 400, True),  # too distant for a hand to be found
        (False, Waist(0, 0.4, 1j, 1j), 170, True),  # with legs
        (False, Waist(0, 0.4, 1j, 1j), 100, False),  # with no room for them
        (False, Waist(0, 0, 1, 1), 100, True),  # lying
    ],
)
def test_a_bust_in_close_up_has_no_stump(has_hand: bool, waist: Waist, rows: int, stays: bool) -> None:
    shape, arm = np.zeros((2, *WINDOW.shape), np.uint8)
    shape[55:160, 70:130] = arm[60:80, 120:195] = 255
    bust = as_bust(shape | arm, Head(100, 30, 16, 0, 1, 0, 0, -1), waist, arm * has_hand, WINDOW, (rows, 900)) > 127
    assert bust[70:150, 75:125].all()
    assert bust[70, 150:185].all() == bust[:, 150:].any() == stays
