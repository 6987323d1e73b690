"""Figures of a real person: where they are, and what of them moves."""

from collections.abc import Iterator
from dataclasses import replace
from itertools import pairwise
from pathlib import Path

import cv2
import numpy as np
import pytest

from motionveil import Clip, Scene, Settings, Where, Window, analyse
from motionveil._core.types import BODY_PARTS, Silhouette
from motionveil.fillers.stand_in import Skeleton, StandIn
from motionveil.networks.landmarks import LandmarkEstimator, Square
from motionveil.pipeline.methods import Wanted, build_obfuscator
from motionveil.rendering.cloth import Cloth, draw_texture
from motionveil.rendering.figures import Outfit, layers_of
from motionveil.rendering.heads import Heads
from motionveil.rendering.layers import lay
from motionveil.scene.keypoints import ELBOW, HANDS, HIP, KEYPOINTS, KNEE, SHAPED, VISIBLE, Head

from ..analysis.test_persistence import walker

pytestmark = pytest.mark.data
WINDOW = Window(0.9, 1.0)


@pytest.fixture(scope="module")
def scene(data_dir: Path) -> Iterator[Scene]:
    with analyse(data_dir / "clips" / "asl" / "help.mkv", window=WINDOW) as scene:
        yield scene


@pytest.fixture(scope="module")
def clip(data_dir: Path, scene: Scene) -> Clip:
    """The signer, with her cover and her silhouette."""
    with WINDOW.open(data_dir / "clips" / "asl" / "help.mkv") as video:
        return next(build_obfuscator(Wanted.of(Where()), StandIn(), Settings(), scene=scene).explain(video)).original


def drawn(filler: StandIn, clip: Clip) -> np.ndarray:
    return np.asarray(next(filler.stream([clip]))[0])


def test_fingers_are_found_again_in_the_figure(clip: Clip, scene: Scene) -> None:
    (person,) = (keyframe := next(scene.keyframes())).detections
    assert person.keypoints is not None
    hand = max((person.keypoints[each, :2] for each in HANDS), key=np.ptp) * clip.frames.shape[1] / keyframe.grid[0]
    size, (x, y) = float(np.ptp(hand, axis=0).max()), hand[9] - hand[0]
    square = Square(np.asarray((hand.min(0) + hand.max(0)) / 2, np.float32), 2 * size, float(np.arctan2(x, -y)))
    found, _ = LandmarkEstimator().hand(drawn(StandIn(seed=1), clip), square)
    assert np.median(np.linalg.norm(found[:, :2] - hand, axis=1)) < 0.2 * size


@pytest.mark.parametrize("expressions", [True, False])
def test_the_mouth_moves_unless_expressions_are_off(expressions: bool, clip: Clip) -> None:
    def with_mouth(value: float) -> np.ndarray:
        assert clip.people is not None
        (person,) = clip.people[0]
        assert person.head is not None
        head = np.array(Head(*person.head.tolist())._replace(mouth=value), np.float32)
        people = ((person._replace(head=head),), *clip.people[1:])
        return drawn(StandIn(seed=1, expressions=expressions), replace(clip, people=people))

    assert np.array_equal(with_mouth(0), with_mouth(1)) != expressions


def test_a_skeleton_is_much_thinner_than_a_figure(clip: Clip) -> None:
    empty = drawn(StandIn(), replace(clip, people=((),) * len(clip)))
    figure, skeleton = ((cv2.absdiff(drawn(each, clip), empty).max(2) > 8).sum() for each in (StandIn(), Skeleton()))
    assert 0.02 * figure < skeleton < 0.5 * figure


def block(part: str, keypoints: np.ndarray | None = None, head: Head | None = None, side: int = 200) -> np.ndarray:
    """The picture of a figure with a blue top, whose silhouette is a square of one part."""
    return picture_of(np.full((160, 160), 1 + BODY_PARTS.index(part), np.uint8), keypoints, head, side)


def picture_of(
    parts: np.ndarray,
    keypoints: np.ndarray | None = None,
    head: Head | None = None,
    side: int = 200,
    *,
    has_trunk: bool = True,
) -> np.ndarray:
    """The picture of a figure with a blue top. parts: (160, 160)."""
    values = None if head is None else np.array(head, np.float32)
    person = Silhouette(1, (20, 20, 180, 180), (side, side), (parts > 0).astype(np.float32), parts, keypoints, values)
    person = person._replace(has_trunk=has_trunk)
    picture, cloth = np.zeros((200, 200, 3), np.uint8), Cloth(draw_texture(np.random.default_rng(0)), person)
    cloth.advance(person, None, 0.0)
    for layer in layers_of(person, [], Outfit((0, 0, 200), (0, 0, 200)), cloth, Heads(), 1.0):
        lay(picture, 1.0, layer)
    return picture


@pytest.mark.parametrize(("radius", "is_close_up"), [(25, True), (12, False)])
def test_a_portrait_has_no_hump_beside_its_face(radius: int, is_close_up: bool) -> None:
    beside, below = block("torso", head=Head(100, 55, radius, 0, 1, 0, 0, -1))[[55, 150], 150]
    assert (beside.any(), below.any()) == (not is_close_up, True)


@pytest.mark.parametrize("has_hand", [True, False])
def test_beside_a_face_in_close_up_only_an_arm_with_a_hand_stays(has_hand: bool) -> None:
    parts, keypoints = np.zeros((160, 160), np.uint8), np.zeros((len(KEYPOINTS), 4), np.float32)
    parts[70:, 30:140], parts[10:90, 125:150] = (1 + BODY_PARTS.index(each) for each in ("torso", "arm"))
    keypoints[HANDS[0]] = 160, 10, 1, 0
    keypoints[HANDS[0].start, 1] = 35
    picture = picture_of(parts, keypoints if has_hand else None, Head(100, 55, 25, 0, 1, 0, 0, -1))
    assert picture[60, 152].any() == has_hand


def test_a_body_beside_a_distant_face_stays() -> None:
    assert block("torso", head=Head(100, 55, 25, 0, 1, 0, 0, -1), side=800)[55, 150].any()


@pytest.mark.parametrize(
    ("piece", "is_drawn"),
    [(np.s_[55:65, 75:125], True), (np.s_[45:85, 75:100], False), (np.s_[55:65, 88:125], False)],
    ids=["arm", "bag", "floating"],
)
def test_beyond_the_bones_only_a_slender_piece_that_is_attached_is_drawn(
    piece: tuple[slice, ...], is_drawn: bool
) -> None:
    parts = np.zeros((160, 160), np.uint8)
    parts[20:140, 25:75], parts[piece] = 1 + BODY_PARTS.index("torso"), 1 + BODY_PARTS.index("arm")
    assert picture_of(parts, walker(wrist=0).keypoints)[80, 114].any() == is_drawn


@pytest.mark.parametrize(("part", "wrist"), [("arm", 1), ("leg", 0), ("torso", 0)])
def test_nobody_has_a_third_limb(part: str, wrist: float) -> None:
    parts = np.zeros((160, 160), np.uint8)
    parts[20:140, 25:75], parts[55:65, 75:125] = 1 + BODY_PARTS.index("torso"), 1 + BODY_PARTS.index(part)
    assert not picture_of(parts, walker(wrist=wrist).keypoints)[80, 114].any()


def test_a_trunk_has_no_bite_where_something_is_held_in_front_of_it() -> None:
    parts = np.zeros((160, 160), np.uint8)
    parts[20:140, 25:75] = 1 + BODY_PARTS.index("torso")
    parts[42:62, 45:] = 0
    assert picture_of(parts, walker(wrist=0).keypoints)[72, 72].any()


def test_each_face_in_a_video_call_gets_a_head(cases_dir: Path) -> None:
    with analyse(cases_dir / "31_call_grid.mp4", window=Window(end=0.03)) as scene:
        assert sum(each.head is not None and each.number > 0 for each in next(scene.keyframes()).detections) == 8


def test_fingers_open_gradually_out_of_a_mitten() -> None:
    keypoints = np.zeros((len(KEYPOINTS), 4), np.float32)
    keypoints[:ELBOW, :3], keypoints[HIP:KNEE, :3] = [(40, 40, 1), (140, 40, 1)], [(50, 190, 1), (130, 190, 1)]
    keypoints[ELBOW:HIP:2, :3] = [(40, 110, 1), (90, 110, 1), (115, 114, 1), (115, 106, 1), (105, 100, 1)]
    keypoints[ELBOW + 1, :2] = 140, 110
    spread = np.r_[0, np.outer(np.exp(0.45j * np.arange(-3, 2)), (25, 36, 46, 55)).ravel()] + 90 + 110j
    skins = []
    for confidence in (0, *np.linspace(VISIBLE, SHAPED, 5), 1):
        keypoints[HANDS[0], :3] = np.column_stack([spread.real, spread.imag, np.full(21, confidence)])
        picture = block("torso", keypoints).astype(int)
        skins.append(picture[..., 0] > picture[..., 2] + 30)
    steps = [(one != two).sum() for one, two in pairwise(skins)]
    assert 0 < steps[0] < 0.3 * (skins[0] != skins[-1]).sum()
    assert steps[-1] == 0


@pytest.mark.parametrize(("depth", "is_in_front"), [(-30, True), (30, False)])
def test_a_raised_arm_hides_the_head_only_if_it_is_nearer(depth: float, is_in_front: bool) -> None:
    keypoints = np.zeros((len(KEYPOINTS), 4), np.float32)
    keypoints[:22] = 100, 170, 0, 0
    keypoints[:ELBOW], keypoints[ELBOW:HIP:2] = [(100, 110, 1, depth), (100, 110, 1, -depth)], (100, 25, 1, depth)
    keypoints[ELBOW, 1] = 65
    red, _, blue = block("torso", keypoints, Head(100, 82, 14, 0, 1, 0, 0, -1))[85, 100].tolist()
    assert (blue > red) == is_in_front


@pytest.mark.parametrize(("side", "part"), [(180, "torso"), (300, "torso"), (300, "hair")])
def test_a_head_keeps_its_neck_without_a_body(side: int, part: str) -> None:
    parts = np.full((160, 160), 1 + BODY_PARTS.index("hair"), np.uint8)
    parts[136:] = 1 + BODY_PARTS.index(part)
    parts[136:, :75] = parts[136:, 85:] = 0
    assert picture_of(parts, head=Head(100, 80, 60, 0, 1, 0, 0, -1), side=side)[175, 80].any()


def test_a_close_up_has_shoulders_that_the_parts_miss() -> None:
    red, _, blue = block("hair", head=Head(100, 95, 40, 0, 1, 0, 0, -1))[175, 60].tolist()
    assert blue > red + 50


def test_a_head_alone_has_a_neck_but_no_scraps_of_cloth() -> None:
    parts = np.full((160, 160), 1 + BODY_PARTS.index("hair"), np.uint8)
    picture = picture_of(parts, head=Head(100, 70, 40, 0, 1, 0, 0, -1), has_trunk=False)
    assert picture[130, 100].any()
    assert (picture[..., 0] >= picture[..., 2]).all()


@pytest.mark.parametrize("cells_of_torso", [0, 1])
def test_a_bust_that_the_parts_take_for_a_head_keeps_its_body(cells_of_torso: int) -> None:
    parts = np.zeros((160, 160), np.uint8)
    parts[:, 50:110] = 1 + BODY_PARTS.index("hair")
    parts[100, 80 : 80 + cells_of_torso] = 1 + BODY_PARTS.index("torso")
    red, _, blue = picture_of(parts, head=Head(100, 45, 18, 0, 1, 0, 0, -1), side=400)[110, 100].tolist()
    assert blue > red + 50


@pytest.mark.parametrize("rest", ["arm", "torso"])
@pytest.mark.parametrize("head", [None, Head(100, 35, 14, 0, 1, 0, 0, -1)])
def test_a_large_hand_without_fingers_is_bare_only_if_it_is_not_on_a_trunk(head: Head | None, rest: str) -> None:
    parts = np.full((160, 160), 1 + BODY_PARTS.index(rest), np.uint8)
    parts[60:] = 1 + BODY_PARTS.index("hand")
    red, _, blue = picture_of(parts, head=head)[130, 100].tolist()
    assert (red > blue) == (head is None and rest == "arm")


@pytest.mark.parametrize(("depth", "is_hidden"), [(-60, False), (60, True)])
def test_a_head_hides_a_hand_behind_it(depth: int, is_hidden: bool) -> None:
    keypoints, head = np.array(walker().keypoints), Head(70, 35, 14, 0, 1, 0, 0, 1)
    keypoints[ELBOW:HIP:2] = [(x, 28, 1, depth) for x in (42, 66, 72, 72, 70)]
    assert (block("torso", keypoints, head)[28, 70, 0] < 120) == is_hidden  # hair is darker than skin


@pytest.mark.parametrize(("growth", "expected"), [(1.2, 1.0), (2.0, 2.0)])
def test_limbs_keep_their_width_while_bones_tremble(growth: float, expected: float) -> None:
    cells, keypoints = np.ones((9, 9), np.uint8), np.array(walker().keypoints)
    person = Silhouette(1, (0, 0, 9, 9), (200, 200), cells.astype(np.float32), cells, keypoints)
    (cloth := Cloth([], person)).advance(person, None, 0.0)
    before = cloth.reach
    cloth.advance(person._replace(keypoints=keypoints * np.float32(growth)), np.zeros((40, 40, 2), np.float32), 0.04)
    assert cloth.reach / before == pytest.approx(expected, abs=0.05)
