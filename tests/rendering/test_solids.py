"""Heads and hands as solids, their shadows, and the light of the scene."""

from dataclasses import replace

import cv2
import numpy as np
import pytest

from motionveil._core.types import BODY_PARTS, Silhouette
from motionveil.rendering.hands import tubes_of
from motionveil.rendering.heads import SKIN, Heads
from motionveil.rendering.layers import Layer, lay, with_shadows
from motionveil.rendering.lighting import Lighting
from motionveil.rendering.tubes import Ball, Tube, solid
from motionveil.scene.keypoints import ELBOW, HIP, SHOULDER, WRIST, Head
from motionveil.scene.scene import Detection

from ..analysis.test_persistence import walker
from .test_parts import drawn, silhouette_of


def picture_of(*layers: Layer) -> np.ndarray:
    picture = np.zeros((200, 200, 3), np.uint8)
    for layer in layers:
        lay(picture, 1, layer)
    return picture


def skin(*tubes: Tube) -> Layer:
    return solid(tubes, SKIN, 1, (48, 192))


def block(height: int, width: int) -> Silhouette:
    return silhouette_of(Detection(50, 50, np.full((height, width), 1 + BODY_PARTS.index("torso"), np.uint8), 0.9))


@pytest.mark.parametrize("depth", [-30, 30])
def test_the_nearer_of_two_fingers_is_unbroken_in_either_order(depth: float) -> None:
    across, down = [Ball(x + 100j, depth, 8) for x in (40, 160)], [Ball(100 + y, 0, 8) for y in (40j, 160j)]
    for tubes in ((across, down), (down, across)):
        red = picture_of(skin(*tubes))[..., 0]
        assert (np.ptp(red[100, 70:130]) < np.ptp(red[70:130, 100])) == (depth < 0)


def test_a_finger_that_points_at_the_camera_is_a_disc() -> None:
    picture = picture_of(skin([Ball(100 + 100j, 0, 20), Ball(100 + 100j, -60, 20)]))
    assert picture.any(2).sum() == pytest.approx(np.pi * 20**2, rel=0.1)


def test_a_wrong_depth_does_not_swell_a_hand() -> None:
    hand = np.zeros((21, 4), np.float32)
    hand[1:] = 0, 25, 1, 1000
    assert max(ball.radius for tube in tubes_of(hand) for ball in tube) < 10


def test_a_hand_shades_its_figure_away_from_the_light_but_not_the_scene() -> None:
    layers = skin([Ball(100 + 100j, 0, 60)] * 2), skin([Ball(100 + 100j, 0, 15)] * 2)
    plain, shaded = picture_of(*layers), picture_of(*with_shadows(layers, 8))
    above, on, below = cv2.subtract(plain, shaded)[[81, 100, 119], 100, 0]
    assert below > 2 * int(above) >= on == 0
    assert np.array_equal(plain[170:], shaded[170:])


def test_a_sleeve_reaches_the_wrist() -> None:
    keypoints = np.array(walker().keypoints)
    keypoints[SHOULDER, :2], keypoints[ELBOW, :2], keypoints[WRIST:HIP:2, :2] = (55, 50), (15, 50), (15, 15)
    assert drawn(replace(walker(), keypoints=keypoints))[[15, 32, 50], [15, 15, 30]].argmax(1).tolist() == [0, 2, 2]


@pytest.mark.parametrize(("eyes", "has_nose"), [(1, True), (-1, False)])
def test_a_profile_has_a_nose_only_if_it_has_a_face(eyes: float, has_nose: bool) -> None:
    picture = picture_of(Heads().layer(Head(100, 100, 60, 0, 1, 1, 0, 0, eyes), 1))
    assert picture[120, [165, 35]].any(1).tolist() == [has_nose, False]


@pytest.mark.filterwarnings("error::RuntimeWarning")
@pytest.mark.parametrize("ahead", [(0, 0, -1), (0, 1, -0.001), (0, -1, 0), (0, 0, 0), (-1, 0.5, 1)])
def test_a_head_is_whole_whichever_way_it_faces(ahead: tuple[float, float, float]) -> None:
    area = picture_of(Heads().layer(Head(100, 100, 50, 0, 1, *ahead), 1)).any(2).sum()
    assert 0.9 < area / (np.pi * 50**2) < 1.45


def lighting_of(*colours: tuple[int, int, int], is_cut: bool = False) -> Lighting:
    """After frames of these colours."""
    lighting = Lighting()
    for index, colour in enumerate(colours):
        lighting.measure(np.full((32, 32, 3), colour, np.uint8), index / 25, is_cut=is_cut)
    return lighting


def gains_of(lighting: Lighting) -> np.ndarray:
    ball = skin([Ball(100 + 100j, 0, 30)] * 2)
    return np.asarray(picture_of(lighting.exposed(ball))[100, 100] / picture_of(ball)[100, 100])


def test_figures_take_on_the_light_but_stay_readable() -> None:
    assert gains_of(lighting_of((200, 200, 200))) == pytest.approx(1)
    assert 0.7 < gains_of(lighting_of((0, 0, 0))).min() < 0.9
    red, green, blue = gains_of(lighting_of((255, 120, 0)))
    assert 1.15 > red > green > blue > 0.8


@pytest.mark.parametrize("is_cut", [True, False])
def test_the_light_jumps_only_at_a_cut(is_cut: bool) -> None:
    assert (gains_of(lighting_of((160, 160, 160), (0, 0, 0), is_cut=is_cut)).max() < 0.95) == is_cut


@pytest.mark.parametrize(("height", "level", "is_brighter"), [(15, 100, True), (15, 220, False), (100, 100, False)])
def test_distant_tops_stand_out_from_a_dull_scene(height: int, level: int, is_brighter: bool) -> None:
    assert (lighting_of((level, level, level)).top((96, 146, 116), block(height, 6))[1] > 150) == is_brighter


@pytest.mark.parametrize("level", [10, 35, 55])
def test_trousers_stand_out_from_a_dark_scene(level: int) -> None:
    lighting = lighting_of((level, level, level))
    assert np.mean(lighting.trousers((54, 54, 62)) * gains_of(lighting)) > level + 40


def test_trousers_keep_their_colour_in_daylight() -> None:
    assert lighting_of((110, 110, 110)).trousers((54, 54, 62)) == [54, 54, 62]
