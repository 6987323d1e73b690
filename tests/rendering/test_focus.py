"""Figures that are out of focus, or dissolve."""

from collections.abc import Sequence

import numpy as np
import pytest

from motionveil._core.types import Silhouette
from motionveil.rendering.dissolve import Dissolve
from motionveil.rendering.focus import Figure, Focus
from motionveil.rendering.layers import Layer
from motionveil.rendering.tubes import Ball, solid
from motionveil.scene.keypoints import HANDS, KEYPOINTS, Head

SIDE = 200


def ball(x: float, radius: float, grey: float) -> Layer:
    return solid([[Ball(x + 100j, 0, radius)] * 2], (grey,) * 3, 1.0, (48, 192))


def disc(vagueness: float = 0.0, x: int = 100, grey: int = 255) -> Figure:
    """A figure with a radius of 40 cells, halfway down."""
    shares = np.ones((80, 80), np.float32)
    person = Silhouette(
        1, (x - 40, 60, x + 40, 140), (SIDE, SIDE), shares, shares.astype(np.uint8), None, None, vagueness
    )
    return Figure(person, [ball(x, 40, grey)])


def film(figures: Sequence[Figure | None], cuts: Sequence[int] = (0,), covered: bool = True) -> np.ndarray:
    """The middle row of each frame, on black, at 25 frames per second."""
    focus, dissolve, hidden = Focus(), Dissolve(), np.full((SIDE, SIDE), covered)
    pictures = np.zeros((len(figures), SIDE, SIDE, 3), np.uint8)
    for index, figure in enumerate(figures):
        flow = None if index in cuts else np.zeros((50, 50, 2), np.float32)
        focus(pictures[index], [figure] if figure else [], hidden, flow, index / 25)
        dissolve(pictures[index], [figure.person] if figure else [], hidden, flow, index / 25)
    return pictures[:, SIDE // 2, :, 0].astype(int)


def test_a_vague_figure_has_a_soft_outline_but_is_opaque() -> None:
    sharp, vague = film([disc()])[0], film([disc(1.0)])[0]
    assert np.abs(np.diff(vague)).max() < 0.4 * np.abs(np.diff(sharp)).max()
    assert abs(vague[100] - sharp[85:115].mean()) < 15


def test_a_body_does_not_show_through_the_head_of_a_half_sharp_figure() -> None:
    figure, head = disc(0.45), ball(100, 20, 0)
    assert 0.5 < figure.blur < 1.5
    assert film([figure._replace(layers=[*figure.layers, head])])[0, 100] == 0


def test_a_haze_needs_a_cover() -> None:
    assert not film([disc(1.0)], covered=False).any()


@pytest.mark.parametrize("vagueness", [0.0, 1.0])
def test_figures_dissolve_within_a_shot(vagueness: float) -> None:
    middle = film([None] * 2 + [disc(vagueness)] * 8 + [None] * 8)[:, 100]
    assert np.abs(np.diff(middle)).max() < 0.25 * middle[9]
    assert middle[-1] == 0


def test_a_figure_that_is_missed_for_a_frame_hardly_fades() -> None:
    middle = film([disc()] * 3 + [None] + [disc()] * 3)[:, 100]
    assert middle.min() > 0.75 * middle[0]


def test_nothing_dissolves_across_a_cut() -> None:
    first, second, third = film([disc(1.0), None, disc(1.0)], cuts=(0, 1, 2))
    assert not second.any()
    assert np.array_equal(first, third)


def test_no_sharp_hand_floats_on_a_vague_figure() -> None:
    body, hand = disc(1.0), ball(100, 12, 0)
    keypoints = np.zeros((len(KEYPOINTS), 4), np.float32)
    keypoints[HANDS[0]] = 100, 100, 1, 0
    body = body._replace(person=body.person._replace(keypoints=keypoints))
    (row,) = film([body._replace(layers=[*body.layers, hand])])
    assert row[100] < 60
    assert np.abs(np.diff(row[80:120])).max() < 50


def test_a_dissolve_shows_one_head() -> None:
    def with_head(x: int, keypoints: np.ndarray | None) -> Figure:
        person = disc().person._replace(head=np.array(Head(x, 100, 10, 0, 1, 0, 0, -1)), keypoints=keypoints)
        head = ball(x, 10, 255)
        return Figure(person, [*disc().layers, head])

    rows = film([with_head(30, None), with_head(170, np.ones((len(KEYPOINTS), 4)))])
    assert (rows[:, [30, 170]] > 0).tolist() == [[True, False], [False, True]]


def test_a_figure_that_changes_its_owner_stays_opaque() -> None:
    other = disc()._replace(person=disc().person._replace(number=2))
    middle = film([disc()] * 2 + [other] * 7)[:, 100]
    assert middle.min() >= middle[0] - 2


def test_a_figure_that_changes_its_colour_dissolves() -> None:
    middle = film([disc()] * 2 + [disc(grey=80)] * 8)[:, 100]
    assert np.abs(np.diff(middle)).max() < 0.25 * (middle[0] - middle[-1])
    assert middle[-1] == film([disc(grey=80)])[0, 100]


def test_a_fast_figure_leaves_no_trail_although_flow_misses_it() -> None:
    figures = [disc(x=x) for x in (45, 75, 105, 135)]
    assert np.array_equal(film(figures), film(figures, cuts=range(4)))


def test_what_was_visible_does_not_linger_under_a_new_cover() -> None:
    dissolve, flow = Dissolve(), np.zeros((50, 50, 2), np.float32)
    hidden, before = np.zeros((360, 360), bool), np.zeros((720, 720, 3), np.uint8)
    hidden[:, :180], before[:, 360:, 0], before[:, :360, 1] = True, 255, 255
    dissolve(before, [], hidden, None, 0.0)
    dissolve(picture := np.zeros_like(before), [], np.ones_like(hidden), flow, 0.04)
    assert picture.any((0, 1)).tolist() == [False, True, False]


@pytest.mark.parametrize(
    ("has_head", "seconds", "is_blurred"), [(False, 0.04, True), (True, 0.04, False), (False, 1, False)]
)
def test_a_shape_that_rushes_past_is_blurred_along_its_way(has_head: bool, seconds: float, is_blurred: bool) -> None:
    focus, figure, flow = Focus(), disc(), np.full((50, 50, 2), (4, 0), np.float32)
    head = np.array(Head(100, 70, 10, 0, 1, 0, 0, -1)) if has_head else None
    figure = figure._replace(person=figure.person._replace(head=head))
    for index, picture in enumerate(np.zeros((8, SIDE, SIDE, 3), np.uint8)):
        focus(picture, [figure], np.ones((SIDE, SIDE), bool), flow, index * seconds)
    assert (picture[[100, 147], [145, 100], 0] > 20).tolist() == [is_blurred, False]


@pytest.mark.parametrize("is_part", [False, True])
def test_a_shape_at_the_lens_is_out_of_focus_unless_only_a_part_is_hidden(is_part: bool) -> None:
    person = disc().person._replace(
        shares=np.ones((150, 150), np.float32), parts=np.ones((150, 150), np.uint8), has_arms=not is_part
    )
    assert np.array_equal(film([disc()._replace(person=person)]), film([disc()])) == is_part


def test_a_shadow_sets_two_figures_of_one_colour_apart() -> None:
    nearer, picture = disc(x=140), np.zeros((SIDE, SIDE, 3), np.uint8)
    nearer = nearer._replace(person=nearer.person._replace(number=2))
    Focus()(picture, [disc(), nearer], np.ones((SIDE, SIDE), bool), None, 0)
    assert (picture[100, [70, 98], 0] < 0.85 * film([disc()])[0, [70, 98]]).tolist() == [False, True]


def test_a_dissolve_may_be_too_small_for_a_tiny_picture() -> None:
    dissolve, hidden, flow = Dissolve(), np.zeros((SIDE, SIDE), bool), np.zeros((50, 50, 2), np.float32)
    hidden[90:110, 90:110] = True
    dissolve(picture := np.zeros((8, 8, 3), np.uint8), [], hidden, None, 0)
    picture[4, 4] = 255
    dissolve(picture, [], hidden, flow, 0.04)
    assert picture[4, 4].all()


@pytest.mark.parametrize(("last", "lingers"), [(160, False), (150, True)])
def test_whoever_leaves_the_frame_does_not_fade_at_its_edge(last: int, lingers: bool) -> None:
    assert film([*(disc(x=last - step) for step in (16, 8, 0)), None])[-1].any() == lingers
