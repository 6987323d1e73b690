"""The proportions of figures."""

import numpy as np
import pytest

from motionveil._core.types import Silhouette
from motionveil.rendering.cloth import Cloth, Waist, draw_texture
from motionveil.rendering.figures import Outfit, layers_of
from motionveil.rendering.heads import Heads
from motionveil.rendering.layers import Window, lay
from motionveil.rendering.outlines import bend_of_spine
from motionveil.rendering.posture import posture_of
from motionveil.rendering.trousers import add_shoe, add_shoes_at_ends
from motionveil.scene.keypoints import ANKLE, ELBOW, HEEL, HIP, KEYPOINTS, KNEE, SHOULDER, TOE, Head

from ..analysis.test_smoothing import TORSO

WINDOW = Window(0, 1, (200, 200))


def upright(rows: dict[int, float], width: int = 40) -> Silhouette:
    """A column with joints in these rows."""
    keypoints, shares = np.zeros((len(KEYPOINTS), 4), np.float32), np.zeros(WINDOW.shape, np.float32)
    keypoints[:, :2], shares[40:, 100 - width // 2 : 100 + width // 2] = (100, 60), 1
    for joint, row in rows.items():
        keypoints[joint : joint + 2, :3] = (90, row, 1), (110, row, 1)
    return Silhouette(1, (0, 0, 200, 200), WINDOW.shape, shares, (TORSO * shares).astype(np.uint8), keypoints, None)


def picture_of(person: Silhouette) -> np.ndarray:
    """With a red top and blue trousers."""
    picture, cloth = np.zeros((200, 200, 3), np.uint8), Cloth(draw_texture(np.random.default_rng(0)), person)
    cloth.advance(person, None, 0.0)
    for layer in layers_of(person, [], Outfit((200, 0, 0), (0, 0, 200)), cloth, Heads(), 1.0):
        lay(picture, 1.0, layer)
    return picture


@pytest.mark.parametrize(("ankles", "width", "grows"), [(190, 40, True), (110, 40, False), (190, 10, False)])
def test_a_short_trunk_makes_no_stick_of_a_body_with_long_legs(ankles: int, width: int, grows: bool) -> None:
    person = upright({SHOULDER: 45, ELBOW: 60, HIP: 70, KNEE: 90, ANKLE: ankles}, width)
    assert (posture_of(person, None, []).reach > 17) == grows


@pytest.mark.parametrize(
    ("left", "right", "bend"), [(82, 119, 0), (95, 126, 10), (75, 106, -10), (82, 150, 0), (0, 0, 0)]
)
def test_a_spine_follows_a_round_back_but_not_a_backpack(left: int, right: int, bend: int) -> None:
    shape = np.zeros(WINDOW.shape, np.uint8)
    shape[:, left:right] = 255
    assert bend_of_spine(shape, 100 + 40j, 100 + 120j, 40, WINDOW) == pytest.approx(bend, abs=4)


def test_a_top_ends_at_the_hips_even_if_no_legs_are_seen() -> None:
    assert picture_of(upright({SHOULDER: 50, HIP: 130}))[[120, 150], 100].argmax(1).tolist() == [0, 2]


@pytest.mark.parametrize("way", [-1, 1])
def test_most_of_a_skull_lies_behind_the_ears(way: int) -> None:
    head = np.array(Head(100, 30, 20, 0, 1, way, 0, 0), np.float32)
    columns = np.flatnonzero(picture_of(upright({})._replace(head=head))[22].any(1))
    assert 3 < way * (100 - columns.mean()) < 8


@pytest.mark.parametrize(("knee", "sole", "upper"), [(20, 105, 95), (180, 95, 105)])
def test_a_sole_is_on_the_far_side_from_the_knee(knee: int, sole: int, upper: int) -> None:
    shape, colours = np.zeros(WINDOW.shape, np.uint8), np.zeros((200, 200, 3), np.uint8)
    shape[94:107, 90:140] = 255
    add_shoe(colours, shape, [100 + knee * 1j, 100 + 100j, 100 + 100j, 130 + 100j], 50, WINDOW)
    assert 0 < 2 * colours[upper, 115].mean() < colours[sole, 115].mean()


@pytest.mark.parametrize(("end", "has_shoe"), [(190, True), (200, False), (130, False)], ids=["foot", "cut", "knee"])
def test_a_long_leg_without_joints_ends_in_a_shoe(end: int, has_shoe: bool) -> None:
    shape, colours = np.zeros(WINDOW.shape, np.uint8), np.zeros((*WINDOW.shape, 3), np.uint8)
    shape[20:100, 80:120] = shape[100:end, 90:110] = 255
    add_shoes_at_ends(colours, shape, Waist(100 + 100j, 0.5, 80j), WINDOW, WINDOW.shape)
    assert colours[[end - 25, end - 5], 100].any(1).tolist() == [False, has_shoe]


def test_a_shoe_seen_from_the_front_is_wider_than_its_ankle() -> None:
    person = upright({SHOULDER: 20, ELBOW: 50, HIP: 80, KNEE: 120, ANKLE: 160, HEEL: 166, TOE: 180})
    person.shares[140:] = 0
    widths = picture_of(person).any(2).sum(1)
    assert widths[179] > widths[164]
