"""DINOv2 corrects the outlines and parts of people in close-up."""

from dataclasses import replace

import numpy as np
import pytest

from motionveil._core.types import BODY_PARTS
from motionveil.analysis.close_ups import has_close_ups, with_close_ups
from motionveil.analysis.opinion import Opinion
from motionveil.networks.dinov2 import OwnerMaps, PersonMaps
from motionveil.scene.scene import FRINGE, Detection

from .test_plausibility import standing

HAIR, CHEEK, HAND, TORSO, LEG = (1 + BODY_PARTS.index(name) for name in ("hair", "cheek", "hand", "torso", "leg"))


def opinion_of(part: int, beside: float = 0.99, head: int = 0) -> Opinion:
    """Somebody in the left half of 200 by 200 cells. beside: the probability in the right half. head: its rows."""
    person, parts = np.full((50, 50), 0.99, np.float32), np.full((50, 50), part)
    person[:, 25:], parts[: head // 4] = beside, HAIR
    maps = PersonMaps(person, np.eye(len(BODY_PARTS), dtype=np.float32)[parts - 1], np.zeros((50, 50, 2), np.float32))
    return Opinion.of(maps, (200, 200))


def close_up(part: int) -> Detection:
    return Detection(0, 0, np.full((180, 150), part, np.uint8), 0.8)


def corrected(opinion: Opinion, *people: Detection) -> Detection:
    owners = OwnerMaps(np.log(opinion.person / (1 - opinion.person)), np.zeros((25, 25, 16), np.float32))
    result = with_close_ups(people, opinion, owners)[0]
    assert np.array_equal(result.cells > 0, people[0].cells > 0)
    return result


@pytest.mark.parametrize(("found", "part"), [(TORSO, LEG), (HAIR, LEG), (CHEEK, CHEEK), (HAND, HAND)])
def test_parts_are_renamed_except_faces_and_hands(found: int, part: int) -> None:
    assert (corrected(opinion_of(LEG), close_up(found)).cells == part).all()


@pytest.mark.parametrize(("seen", "cell"), [(TORSO, FRINGE), (LEG, LEG), (HAND, HAND)])
def test_a_table_is_covered_but_not_drawn_and_thin_limbs_stay(seen: int, cell: int) -> None:
    assert corrected(opinion_of(seen, beside=0.6), close_up(TORSO)).cells[90, [50, 130]].tolist() == [seen, cell]


def test_a_head_of_which_dinov2_sees_a_part_stays_a_head() -> None:
    assert corrected(opinion_of(TORSO, head=40), close_up(HAIR)).cells[[55, 120], 50].tolist() == [HAIR, TORSO]


def test_the_fringe_is_drawn_unless_it_may_be_a_neighbour() -> None:
    person, neighbour = close_up(TORSO), Detection(100, 150, np.full((20, 40), TORSO, np.uint8), 0.5)
    person.cells[:, 100:] = FRINGE
    cells = corrected(opinion_of(TORSO, head=40), person, neighbour).cells
    assert cells[[20, 100, 160], 120].tolist() == [FRINGE, TORSO, FRINGE]


def test_those_who_are_whole_or_small_or_have_joints_need_no_second_look() -> None:
    large = close_up(TORSO)
    assert has_close_ups([large], opinion_of(LEG))
    for each in (replace(large, left=9, top=9), replace(large, cells=large.cells[:30, :30]), standing(top=60)):
        assert not has_close_ups([each], opinion_of(LEG))


def test_a_stale_opinion_is_renewed_but_its_heads_count() -> None:
    stale = opinion_of(TORSO, head=40)._replace(is_stale=np.ones((200, 200), np.uint8))
    person = corrected(stale.refreshed(opinion_of(LEG)), close_up(HAIR))
    assert person.cells[[20, 120], 50].tolist() == [HAIR, LEG]


def test_joints_that_are_made_up_for_a_pair_of_legs_do_not_count() -> None:
    assert (corrected(opinion_of(LEG), standing(top=0)).cells == LEG).all()


def test_a_stale_opinion_does_not_rename_the_head_of_a_neighbour() -> None:
    stale, neighbour = opinion_of(TORSO), Detection(155, 50, np.full((60, 40), HAIR, np.uint8), 0.8)
    stale.is_stale[:, 155:] = 1
    assert (corrected(stale.refreshed(opinion_of(HAIR)), neighbour, close_up(TORSO)).cells == HAIR).all()


def test_somebody_whom_the_second_head_misses_keeps_their_silhouette() -> None:
    nobody = OwnerMaps(np.full((50, 50), -2, np.float32), np.zeros((25, 25, 16), np.float32))
    assert with_close_ups([close_up(TORSO)], opinion_of(TORSO), nobody)[0].silhouette.all()


def test_an_arm_is_told_from_a_table_that_makes_up_most_of_its_silhouette() -> None:
    arm_and_table = replace(close_up(TORSO), left=50)
    assert corrected(opinion_of(TORSO, beside=0.3), arm_and_table).cells[90, [20, 120]].tolist() == [TORSO, FRINGE]


def owners_of(core: float) -> OwnerMaps:
    """This logit in the left half, and nobody in the right one."""
    logits = np.tile(np.repeat(np.array([core, -6], np.float32), 25), (50, 1))
    return OwnerMaps(logits, np.zeros((25, 25, 16), np.float32))


def test_a_close_up_does_not_cover_what_is_clearly_a_table_but_keeps_a_rim() -> None:
    (person,) = with_close_ups([close_up(TORSO)], opinion_of(TORSO, beside=0.01), owners_of(8))
    assert person.within((0, 90, 150, 91))[0, [50, 102, 130]].tolist() == [TORSO, FRINGE, 0]
    assert person.cells[:, -1].any()


@pytest.mark.parametrize(
    ("person", "core", "beside"),
    [
        (close_up(TORSO), 2, 0.01),
        (close_up(TORSO), 8, 0.6),
        (close_up(CHEEK), 8, 0.01),
        (close_up(HAND), 8, 0.01),
        (close_up(HAIR), 8, 0.01),
        (close_up(1 + BODY_PARTS.index("arm")), 8, 0.01),
        (replace(close_up(TORSO), left=9, top=9), 8, 0.01),
    ],
    ids=["seen faintly", "the heads disagree", "a face", "a hand", "hair", "an arm", "no close-up"],
)
def test_in_doubt_all_of_the_cover_stays(person: Detection, core: float, beside: float) -> None:
    assert with_close_ups([person], opinion_of(TORSO, beside), owners_of(core))[0].within(person.box).all()
