"""Parts that a mask does not show: those that only landmarks name, and those behind somebody else."""

from collections.abc import Sequence
from dataclasses import replace

import numpy as np
import pytest

from motionveil._core.types import BODY_PARTS, Mask, Silhouette
from motionveil.rendering.cloth import Cloth, draw_texture
from motionveil.rendering.figures import Outfit, layers_of
from motionveil.rendering.heads import Heads
from motionveil.rendering.layers import lay
from motionveil.rendering.necks import is_head_alone
from motionveil.rendering.outlines import continued_behind, with_whole_trunk
from motionveil.rendering.selection import Selection, Where, _Choice
from motionveil.scene.frames import SceneFrame, Subject
from motionveil.scene.keypoints import BODY, ELBOW, HANDS, HIP, KEYPOINTS, WRIST, Head
from motionveil.scene.scene import FRINGE, HEAD, Detection

from ..analysis.test_persistence import walker

GRID, TORSO = (200, 200), 1 + BODY_PARTS.index("torso")


@pytest.mark.parametrize(
    ("labels", "row"), [(["hand"], 150), (["leg"], 100), ([BODY_PARTS[each - 1] for each in HEAD], 40)]
)
def test_a_part_is_covered_and_drawn_where_only_landmarks_show_it(labels: list[str], row: int) -> None:
    points, head = np.zeros((len(KEYPOINTS), 4), np.float32), np.array(Head(100, 40, 12, 0, 1, 0, 0, -1), np.float32)
    points[BODY], points[WRIST:HIP, 1] = (100, 100, 1, 0), 150
    person = Detection(60, 20, np.full((160, 80), TORSO, np.uint8), 0.9, number=1, keypoints=points, head=head)
    frame = SceneFrame(0, GRID, None, [Subject([person], [1.0])])
    covered, *_, drawn = Selection(Where(), labels=labels, margin=0.02)._cells(frame, _Choice(Where(), {}), GRID)
    assert [each for each in (40, 100, 150) if covered[each, 100]] == [row]
    assert len(drawn) == 1


@pytest.mark.parametrize("is_known", [True, False])
def test_fingers_that_were_not_found_are_covered_beyond_the_knuckles(is_known: bool) -> None:
    points = np.array(walker().keypoints)
    points[:HIP:2, :2] = (80, 50), (120, 50), (155, 50), (165, 52), (165, 48), (160, 46)
    points[HANDS[0]] = 160, 50, is_known, 0
    frame = SceneFrame(0, GRID, None, [Subject([replace(walker(), keypoints=points)], [1.0])])
    covered, *_ = Selection(Where(), labels=BODY_PARTS)._cells(frame, _Choice(Where(), {}), GRID)
    assert covered[56, [178, 195]].tolist() == [not is_known, False]


def test_a_trunk_goes_on_behind_somebody_else_but_not_behind_a_thing() -> None:
    cells = np.full((100, 80), TORSO, np.uint8)
    cells[20:40, :40] = cells[60:80, :40] = 0
    people = Detection(2, 2, cells, 0.9), Detection(2, 22, cells[:20, :40], 0.9)
    behind, nearer = (Subject([each], [1.0]).silhouette(GRID, range(1, FRINGE)) for each in people)
    assert behind is not None
    assert nearer is not None
    assert continued_behind(behind, [nearer]).shares[[30, 70], 20].tolist() == [1, 0]


def drawn(detection: Detection, trousers: tuple[int, int, int] = (0, 0, 200)) -> np.ndarray:
    """A figure with a blue top, on black."""
    person, picture = Subject([detection], [1.0]).silhouette(GRID, range(1, FRINGE)), np.zeros((*GRID, 3), np.uint8)
    assert person is not None
    (cloth := Cloth(draw_texture(np.random.default_rng(0)), person)).advance(person, None, 0)
    for layer in layers_of(person, [], Outfit((0, 0, 200), trousers), cloth, Heads(), 1):
        lay(picture, 1, layer)
    return picture


@pytest.mark.parametrize(("depth", "is_drawn"), [(-60, True), (60, False)])
def test_a_body_hides_the_forearms_behind_it(depth: float, is_drawn: bool) -> None:
    keypoints = np.array(walker().keypoints)
    keypoints[WRIST:HIP, 3] = depth
    assert (drawn(replace(walker(), keypoints=keypoints))[90, 70, 0] > 100) == is_drawn


@pytest.mark.parametrize(("rows", "is_drawn"), [(110, True), (70, False)])
def test_shins_are_added_to_thighs_but_no_legs_to_a_trunk(rows: int, is_drawn: bool) -> None:
    assert drawn(replace(walker(), cells=walker().cells[:rows]))[148, 55].any() == is_drawn


def test_between_keyframes_fingers_are_covered_where_either_has_them() -> None:
    def view(x: float) -> Detection:
        keypoints = np.zeros((len(KEYPOINTS), 4), np.float32)
        keypoints[HANDS[0]] = x, 100, 1, 0
        keypoints[HANDS[0].start, 1] = 110
        return Detection(20, 20, np.full((160, 160), TORSO, np.uint8), 0.9, number=1, keypoints=keypoints)

    frame = SceneFrame(0, GRID, None, [Subject([view(40), view(160)], [0.5, 0.5])])
    covered, *_, drawn = Selection(Where(), labels=["hand"])._cells(frame, _Choice(Where(), {}), GRID)
    assert [each for each in range(40, 161, 30) if covered[100, each]] == [40, 100, 160]
    assert len(drawn) == 1


def bust(down: tuple[int, int] = (0, 1)) -> Detection:
    """A head with a radius of 10 cells at (100, 30), and a trunk without joints below it."""
    cells = np.zeros((70, 160), np.uint8)
    cells[:22, 70:90], cells[22:, 60:100] = HEAD[0], TORSO
    return Detection(20, 20, cells, 0.9, head=np.array(Head(100, 30, 10, *down, 0, 0, -1), np.float32))


def silhouette_of(detection: Detection) -> Silhouette:
    person = Subject([detection], [1.0]).silhouette(GRID, range(1, FRINGE))
    assert person is not None
    return person


@pytest.mark.parametrize(("down", "stands"), [((0, 1), True), ((1, 0), False)])
def test_somebody_upright_has_legs_behind_a_nearer_person(down: tuple[int, int], stands: bool) -> None:
    nearer = silhouette_of(Detection(60, 90, np.full((50, 80), TORSO, np.uint8), 0.9))
    person = continued_behind(silhouette_of(bust(down)), [nearer])
    parts = Detection(*person.box[:2], person.parts, 0).within((0, 0, *GRID))
    assert parts[120, 100] == stands * (1 + BODY_PARTS.index("leg"))
    assert not parts[[120, 150], [130, 100]].any(), "nothing is added beside the body, or where it would be seen"


def test_somebody_whom_nobody_hides_stays_as_they_are() -> None:
    person, other = silhouette_of(bust()), silhouette_of(Detection(150, 100, np.full((40, 40), TORSO, np.uint8), 0.9))
    assert continued_behind(person, [other]) is person


@pytest.mark.parametrize(("part", "stays"), [("torso", False), ("arm", True)])
def test_a_figure_without_joints_keeps_its_arms_but_not_the_shoulder_of_a_neighbour(part: str, stays: bool) -> None:
    person = bust()
    person.cells[35:65, 100:118] = 1 + BODY_PARTS.index(part)
    assert drawn(person)[[70, 70], [100, 133]].any(1).tolist() == [True, stays]


def test_a_thin_arm_survives_the_rounding() -> None:
    person = bust()
    person.cells[41:46, 100:150] = 1 + BODY_PARTS.index("arm")
    assert drawn(person)[63, 160].any()


def test_a_shoulder_wears_no_trousers() -> None:
    person = bust()
    person.cells[22:45, 60:100] = 1 + BODY_PARTS.index("leg")
    assert drawn(person, trousers=(0, 200, 0))[55, 88].argmax() == 2


def test_a_sleeve_without_a_forearm_has_no_round_end() -> None:
    def below_elbow(confidence: float) -> float:
        keypoints = np.array(walker(wrist=0).keypoints)
        keypoints[0, :2], keypoints[ELBOW, :3] = (70, 45), (70, 75, confidence)
        return float(drawn(replace(walker(), keypoints=keypoints))[79:83, 69:72, 2].mean())

    assert below_elbow(1) > 0.95 * below_elbow(0)


def test_a_body_that_ends_by_itself_does_not_go_on_around_a_head_below_it() -> None:
    person, other = silhouette_of(bust()), silhouette_of(Detection(80, 115, np.full((40, 40), TORSO, np.uint8), 0.9))
    assert continued_behind(person, [other]) is person


def test_a_shin_is_joined_to_its_body_behind_a_nearer_person() -> None:
    cells = np.zeros((140, 30), np.uint8)
    cells[:50], cells[110:, 8:22] = TORSO, 1 + BODY_PARTS.index("leg")
    nearer = silhouette_of(Detection(2, 52, np.full((60, 60), TORSO, np.uint8), 0.9))
    assert continued_behind(silhouette_of(Detection(2, 2, cells, 0.9)), [nearer]).shares[5:135, 17].all()


@pytest.mark.parametrize("more", [[], ["arm"], ["arm", "torso"]])
@pytest.mark.parametrize("is_hand", [False, True])
def test_a_head_is_alone_unless_its_trunk_is_hidden_too(more: list[str], is_hand: bool) -> None:
    head = replace(bust(), cells=bust().cells[:22], is_hand=is_hand)
    person = Subject([head], [1.0]).silhouette(GRID, [*HEAD, *(1 + BODY_PARTS.index(each) for each in more)])
    assert person is not None
    assert is_head_alone(person) == ("torso" not in more)


def notched(side: int = 100) -> Detection:
    """A trunk without a head, which lacks the middle of its lower half."""
    cells = np.full((side, side), TORSO, np.uint8)
    cells[side // 2 :, side // 4 : -side // 4] = 0
    return Detection(100 - side // 2, 0, cells, 0.9)


def is_closed(person: Detection, hidden: Mask | None = None, farther: Sequence[Detection] = ()) -> bool:
    hidden = np.ones(GRID, bool) if hidden is None else hidden
    whole = with_whole_trunk(silhouette_of(person), hidden, map(silhouette_of, farther))
    return bool(whole.shares[3 * len(person.cells) // 4 - whole.box[1], 100 - whole.box[0]] == 1)


def test_only_a_close_trunk_without_joints_goes_on_behind_a_thing() -> None:
    assert is_closed(notched())
    assert not is_closed(notched(36))
    assert not is_closed(replace(notched(), keypoints=walker().keypoints))


def test_a_trunk_does_not_go_on_over_the_background_or_a_child() -> None:
    hidden = np.ones(GRID, bool)
    hidden[75, 103] = False
    assert not is_closed(notched(), hidden)
    assert not is_closed(notched(), farther=[Detection(85, 60, np.full((30, 30), TORSO, np.uint8), 0.9)])
