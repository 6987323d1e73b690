"""A slender thing in a hand is drawn as a prop. Nothing else is, and no cover changes."""

from collections.abc import Callable, Container, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

import cv2
import numpy as np
import pytest

from motionveil import Where, Window, analyse
from motionveil._core.types import BODY_PARTS, Float32Array, UInt8Array
from motionveil.analysis.keyframes import Frame
from motionveil.analysis.props import _without_flashes, with_grasped, with_props
from motionveil.analysis.tuning import Tuning
from motionveil.fillers.stand_in import StandIn
from motionveil.rendering.arms import props_in
from motionveil.rendering.selection import Selection
from motionveil.scene.frames import Subject
from motionveil.scene.keypoints import Capsule, middle_of_hand, mirrored, size_of_hand
from motionveil.scene.scene import FRINGE, PERSON, Box, Detection, Keyframe, slices
from motionveil.scene.storage import Description, Scene, decoded, encoded

from ..conftest import clips_of
from .test_hand_paths import GRID, hand, person

STILL, GREY = np.zeros(GRID, bool), np.full((*GRID, 3), 128, np.uint8)
GRIP = middle_of_hand(hand(120)[2:])
Shape = tuple[complex, complex, int]  # the ends of a line, from the middle of the fingers, and its width


def grasped(*shapes: Shape) -> Capsule | None:
    logits = np.full(GRID, -5, np.float32)
    for *ends, width in shapes:
        one, two = ((round((GRIP + each).real), round((GRIP + each).imag)) for each in ends)
        cv2.line(logits, one, two, 5, width)

    def look(image: UInt8Array, window: Box, patches: int) -> Float32Array:
        return logits[slices(window)]

    keyframe, frame = Keyframe(0, (0,), None, STILL, (person(hand(120)),)), Frame(0, 0, GREY, GREY, None, False)
    rows = decoded(0, encoded(with_grasped(keyframe, frame, look))).grasped
    return None if rows is None else Capsule.of(rows[0])


@pytest.mark.parametrize(
    ("shapes", "ends"), [([(18, 45, 4)], (0, 45)), ([(18, 45, 4), (-18, -30, 4)], (-30, 45))], ids=["one", "two"]
)
def test_the_pieces_of_a_stick_are_joined_through_the_fingers(shapes: list[Shape], ends: tuple[int, int]) -> None:
    assert (capsule := grasped(*shapes)) is not None
    assert np.sort(np.subtract(capsule.ends, GRIP)) == pytest.approx(ends, abs=2)
    assert 1 < capsule.radius < 3


@pytest.mark.parametrize(
    "shape",
    [(22, 28, 14), (25 - 20j, 25 + 20j, 4), (-20j, 25j, 30), (36j, 50j, 3)],
    ids=["a badge", "beside the fingers", "too thick", "at the wrist"],
)
def test_other_things_at_a_hand_are_no_props(shape: Shape) -> None:
    assert grasped(shape) is None


def film(
    seen: Container[int], way: Callable[[int], Sequence[Float32Array]] = lambda n: [hand(60 + 4 * n)], count: int = 21
) -> list[Keyframe]:
    """Refined keyframes, five a second. In some, a stick was seen in the first hand, from its middle to the right."""
    keyframes = []
    for n in range(count):
        row = Capsule(middle_of_hand(way(n)[0]) + 20, 20, 3).row[None] if n in seen else None
        flows = np.zeros((1, 32, 48, 2), np.float32) if n else None
        keyframes.append(Keyframe(n, (n / 5,), flows, STILL, (person(*way(n)),), grasped=row))
    return [decoded(each.index, encoded(each)) for each in with_props(keyframes, Tuning())]


def props_of(*views: Detection, weights: Sequence[float] = (1,)) -> list[tuple[Capsule, float]]:
    silhouette = Subject(views, weights).silhouette(GRID, range(1, FRINGE))
    assert silhouette is not None
    return [(Capsule.of(row), opacity) for row, opacity in silhouette.props]


def test_a_prop_stays_in_its_moving_hand_while_it_is_missed() -> None:
    for n, keyframe in enumerate(film({*range(21)} - {9, 10, 11})):
        ((capsule, opacity),) = props_of(*keyframe.detections)
        assert capsule.row == pytest.approx(Capsule(middle_of_hand(hand(60 + 4 * n)) + 20, 20, 3).row, abs=0.2)
        assert opacity == 1
        assert keyframe.grasped is None


def test_a_missed_prop_turns_with_its_hand() -> None:
    upright = hand(120)
    turned = upright.copy()
    turned[:, :2] = (upright[:, :2] - (120, 80)) @ [[0, 1], [-1, 0]] + (120, 80)
    ((capsule, _),) = props_of(*film({*range(21)} - {10}, lambda n: [turned if n == 10 else upright])[10].detections)
    assert capsule.centre - middle_of_hand(turned) == pytest.approx(20j, abs=0.2)
    assert abs(capsule.half.imag) == pytest.approx(20, abs=0.2)


@pytest.mark.parametrize(("seen", "count"), [((), 21), ((9, 10), 21), (range(0, 21, 5), 21), ((0,), 1)])
def test_what_is_seldom_seen_is_not_drawn(seen: Container[int], count: int) -> None:
    assert all(each.detections[0].props is None for each in film(seen, count=count))


@pytest.mark.parametrize(("count", "is_drawn"), [(3, False), (8, True)])
def test_a_prop_does_not_flash_where_keyframes_are_dense(count: int, is_drawn: bool) -> None:
    empty, props = person(hand()), np.ones((2, 5), np.float32)
    people = [replace(empty, props=props) if 5 <= n < 5 + count else empty for n in range(20)]
    near = [Keyframe(n, (n / 10,), None, STILL, (each,)) for n, each in enumerate(people)]
    assert (_without_flashes(near[6], near).detections[0].props is not None) == is_drawn


def test_a_prop_that_is_put_down_goes() -> None:
    assert [each.detections[0].props is not None for each in film(range(10))] == [True] * 10 + [False] * 11


@pytest.mark.parametrize("other", [75, 180])
def test_one_thing_is_drawn_once_whether_the_other_hand_touches_it_or_not(other: int) -> None:
    for keyframe in film(range(21), lambda n: [hand(60), hand(other)]):
        ((capsule, _),) = props_of(*keyframe.detections)
        assert capsule.centre == pytest.approx(middle_of_hand(hand(60)) + 20, abs=0.2)


def test_a_hand_that_shows_for_a_moment_does_not_inherit_the_prop_of_the_other() -> None:
    keyframes = film(range(21), lambda n: [hand(120), *[hand(65)] * (n in range(8, 12))])
    assert all(len(props_of(*each.detections)) == 1 for each in keyframes)


def test_two_people_whose_hands_are_on_one_thing_have_one_prop() -> None:
    people = person(hand(60)), replace(person(hand(70)), track=2, number=2)
    row = Capsule(middle_of_hand(hand(60)) + 20, 20, 3).row[None]
    for keyframe in with_props((Keyframe(n, (n / 5,), None, STILL, people, grasped=row) for n in range(9)), Tuning()):
        assert sum(each.props is not None for each in keyframe.detections) == 1


def test_no_prop_floats_without_its_hand() -> None:
    silhouette = Subject(film(range(21))[0].detections, [1]).silhouette(GRID, range(1, FRINGE))
    assert silhouette is not None
    assert [len([*props_in(hands, silhouette, 1)]) for hands in ([hand(60)], [hand(180)], [])] == [1, 0, 0]


def test_between_keyframes_a_prop_keeps_its_hand_and_its_length_and_fades_if_one_lacks_it() -> None:
    (one,) = film(range(21), lambda n: [hand(60), hand(180)])[10].detections
    props = np.array(one.props)[::-1] * np.array([1, 1, -1, -1, 1], np.float32)
    two = replace(one, keypoints=mirrored(np.array(one.keypoints)), props=props)
    ((capsule, opacity),) = props_of(one, two, weights=(0.6, 0.4))
    assert (*capsule.row, opacity) == pytest.approx((*props_of(one)[0][0].row, 1), abs=0.01)
    assert props_of(one, replace(two, props=None), weights=(0.6, 0.4))[0][1] == pytest.approx(0.6)


def rendered(keyframes: Sequence[Keyframe], labels: Sequence[str] = BODY_PARTS, **where: Any) -> Any:
    """The opacity and the filling of the first frame."""
    with Scene.begin(Description(None, GRID[1], GRID[0], {PERSON: ""})) as scene:
        scene.add(keyframes)
        (clip,) = Selection(Where(**where), scene, labels=labels, margin=0.02).covered(clips_of(GREY[None]))
    return clip.opacity, next(StandIn(seed=0).stream([clip]))[0]


@pytest.mark.parametrize(
    ("options", "is_drawn"), [({}, True), ({"cover_held": True}, False), ({"labels": ["hand"]}, False)]
)
def test_a_prop_is_drawn_unless_held_things_are_hidden_and_changes_no_cover(options: Any, is_drawn: bool) -> None:
    keyframe, (x, y) = film(range(21))[0], np.rint(hand()[:, :2].mean(0)).astype(int) + np.array([38, 0])
    owner = replace(keyframe.detections[0], cells=keyframe.detections[0].cells[:, : x - 5])
    (cover, picture), (usual, plain) = (
        rendered([replace(keyframe, detections=(each,))], **options) for each in (owner, replace(owner, props=None))
    )
    assert np.array_equal(cover, usual)
    assert (cv2.absdiff(picture, plain)[y, x].max() > 30) == is_drawn


@pytest.mark.parametrize("value", [np.nan, 6e4])
def test_a_scene_with_an_impossible_prop_is_damaged(value: float) -> None:
    owner = replace(person(hand()), props=np.full((2, 5), value, np.float32))
    with pytest.raises(ValueError):
        decoded(0, encoded(Keyframe(0, (0,), None, STILL, (owner,))))


@pytest.mark.data
def test_a_brush_at_an_eyebrow_is_found(data_dir: Path) -> None:
    with analyse(data_dir / "clips" / "pexels_portrait.mp4", window=Window(start=3, end=4)) as scene:
        owners = [one for each in scene.keyframes() for one in each.detections if one.number]
    for owner in owners:
        ((capsule, _),) = props_of(replace(owner, cells=owner.cells[:1, :1] * 0 + 1, left=0, top=0))
        assert abs(capsule.half) > 5 * capsule.radius
        assert abs(capsule.centre - middle_of_hand(owner.hands[0])) < size_of_hand(owner.hands[0])
    assert owners
