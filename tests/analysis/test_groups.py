"""A close look tells apart people who touch. Nobody loses cover, and heads and hands keep their names."""

from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest
from scripts.fidelity import frames_at, references_of

from motionveil import imaging
from motionveil._core.types import BODY_PARTS
from motionveil.analysis.analyser import Analyser
from motionveil.analysis.groups import Look, regrouped
from motionveil.analysis.instances import modes_of
from motionveil.analysis.landmarks import Finder
from motionveil.analysis.opinion import Opinion
from motionveil.analysis.people import PeopleFinder
from motionveil.networks.dinov2 import OwnerMaps, PersonMaps
from motionveil.networks.landmarks import LandmarkEstimator
from motionveil.scene.keypoints import Head
from motionveil.scene.scene import FRINGE, Box, Detection, grid_of, slices, whole

from .test_close_ups import HAIR, TORSO

GRID = 200, 200
HAND, LEG = (1 + BODY_PARTS.index(name) for name in ("hand", "leg"))


def look_of(distance: float = 2.0, *, heads: int = 2, gap: slice = np.s_[:0], legs: int = 0) -> Look:
    """Two halves of a shape, with embeddings at this distance, and heads and legs on so many. gap: empty columns."""
    logits, embeddings = np.full(GRID, -6, np.float32), np.zeros((*GRID, 16), np.float32)
    logits[40:160, 60:140], embeddings[:, 100:, 0] = 6, distance
    logits[:, gap], parts = -6, np.full(GRID, TORSO)
    parts[:60, : 60 + 40 * heads], parts[110:, : 60 + 40 * legs] = HAIR, LEG

    def look(window: Box, patches: int) -> tuple[Opinion, OwnerMaps]:
        own, names = logits[slices(window)], np.eye(len(BODY_PARTS), dtype=np.float32)[parts[slices(window)] - 1]
        maps = PersonMaps(
            np.where(own > 0, np.float32(0.99), np.float32(0.01)), names, np.zeros((*own.shape, 2), np.float32)
        )
        return Opinion.of(maps, own.shape), OwnerMaps(own, embeddings[slices(window)][::4, ::4])

    return look


def shape(left: int = 60, right: int = 140, score: float = 0.7) -> Detection:
    return Detection(left, 40, np.full((120, right - left), TORSO, np.uint8), score)


def after(look: Look, *people: Detection) -> list[Detection]:
    changed = regrouped(people, look, Finder(LandmarkEstimator(), np.zeros((*GRID, 3), np.uint8), 1.0, GRID))
    assert all(new.within(old.box)[old.cells > 0].all() for old, new in zip(people, changed, strict=False))
    return changed


def halves(people: list[Detection], row: int = 100) -> list[list[int]]:
    return [each.within(whole(GRID))[row, [80, 120]].tolist() for each in people]


def test_two_who_were_taken_for_one_are_divided() -> None:
    assert halves(after(look_of(), shape(right=135))) == [[TORSO, FRINGE], [0, TORSO]]


@pytest.mark.parametrize("look", [look_of(0.9), look_of(heads=1), look_of(heads=0), look_of(heads=1, legs=1)])
def test_nobody_is_made_up_from_a_part_that_is_similar_or_has_no_head(look: Look) -> None:
    assert halves(after(look, shape())) == [[TORSO, TORSO]]


@pytest.mark.parametrize("is_glimpse", [False, True])
def test_a_second_body_is_somebody_even_if_its_head_is_hidden(is_glimpse: bool) -> None:
    people = after(look_of(0.9, heads=1, legs=2), replace(shape(right=135), is_glimpse=is_glimpse))
    assert halves(people) == [[TORSO, FRINGE], [0, TORSO]]
    assert people[1].is_glimpse == is_glimpse


def test_a_headless_shape_that_is_mostly_beside_a_detection_is_nobody() -> None:
    assert len(after(look_of(heads=1, legs=2), shape(right=114))) == 1


def test_a_bulky_body_gets_a_look_but_changes_only_if_it_is_two() -> None:
    cells = np.pad(shape().cells, ((0, 40), (0, 0)), constant_values=FRINGE)
    cells[70:120] = LEG
    close_up = replace(shape(), cells=cells)
    assert len(after(look_of(heads=1, legs=2), close_up)) == 2
    assert after(look_of(0, legs=2, gap=np.s_[130:]), close_up) == [close_up]


def test_cells_go_to_their_owner() -> None:
    assert halves(after(look_of(), shape(right=125), shape(125))) == [[TORSO, FRINGE], [0, TORSO]]


@pytest.mark.parametrize(("heads", "is_piece"), [(1, True), (2, False)])
def test_a_second_detection_of_somebody_is_a_piece_unless_it_has_a_head_too(heads: int, is_piece: bool) -> None:
    people = after(look_of(0, heads=heads), shape(right=106), shape(105))
    assert halves(people) == [[TORSO, TORSO * is_piece], [0, TORSO]]
    assert [each.is_glimpse for each in people] == [False, is_piece]


@pytest.mark.parametrize(("part", "cell"), [(TORSO, FRINGE), (HAIR, HAIR), (HAND, HAND)])
def test_a_gap_is_not_drawn_but_heads_and_hands_keep_their_names(part: int, cell: int) -> None:
    person = shape()
    person.cells[:, 50:70] = part
    assert halves(after(look_of(0, gap=np.s_[110:130]), person)) == [[TORSO, cell]]


def test_somebody_new_is_covered_where_dinov2_misses_them() -> None:
    _, new = after(look_of(gap=np.s_[132:]), shape())
    assert new.within(whole(GRID))[100, [80, 120, 136]].tolist() == [0, TORSO, FRINGE]


def test_a_hand_in_two_silhouettes_keeps_its_name() -> None:
    right = shape(90)
    right.cells[50:70, :8] = HAND
    assert after(look_of(), shape(right=100), right)[0].within(whole(GRID))[100, 94] == HAND


def test_a_head_stays_if_the_pose_network_fails_on_the_new_silhouette() -> None:
    left, right = after(look_of(), replace(shape(right=135), head=np.array(Head(80, 50, 9, 0, 1, 0, 0, 1), np.float32)))
    assert (left.head is not None, right.head is not None) == (True, False)


def test_a_face_keeps_its_owner() -> None:
    face = np.array(Head(98, 52, 12, 0, 1, 0, 0, -1, 0.5), np.float32)
    left, right = after(look_of(), replace(shape(right=115), head=face), shape(115))
    assert [each.silhouette_in(whole(GRID))[52, 105] for each in (left, right)] == [True, False]


def test_somebody_whom_dinov2_misses_stays_as_they_were() -> None:
    (person,) = after(look_of(gap=np.s_[70:]), shape())
    assert person.silhouette.all()
    assert not person.is_glimpse


@pytest.mark.parametrize("person", [shape(score=0.2), shape(right=62), replace(shape(0), top=80)])
def test_the_uncertain_the_tiny_and_close_ups_get_no_look(person: Detection) -> None:
    assert after(lambda window, patches: pytest.fail("a look"), person) == [person]


def test_the_border_between_two_people_is_no_third() -> None:
    embeddings = np.zeros((20, 20, 16), np.float32)
    embeddings[:, 9:11, 0], embeddings[:, 11:, 0] = 1, 2
    assert [each[0] for each in modes_of(OwnerMaps(np.ones((40, 40), np.float32), embeddings))] == [0, 2]


@pytest.mark.data
@pytest.mark.parametrize(("clip", "index"), [("demo_skeleton.mp4", 63), ("crowd_1080p.mp4", 10)])
def test_people_who_overlap_get_a_silhouette_each(data_dir: Path, clip: str, index: int) -> None:
    frame = frames_at(video := data_dir / "judge" / "clips" / clip, [index])[index]
    grid, people = grid_of(*frame.shape[:2]), Analyser(PeopleFinder(), LandmarkEstimator()).detect(frame)
    masks = [each.silhouette_in(whole(grid)) for each in people]
    truths = [
        imaging.resize_map(each.view(np.uint8), grid) > 0 for each in references_of(data_dir, video)[index].people()
    ]
    for truth in sorted(truths, key=np.count_nonzero)[-5:]:
        assert max((truth & each).sum() / (truth | each).sum() for each in masks) > 0.6


@pytest.mark.data
@pytest.mark.parametrize(("clip", "index"), [("19_14_1", 73), ("40_7_1", 72), ("2_1_1", 90)])
def test_two_who_hug_get_a_silhouette_each(data_dir: Path, clip: str, index: int) -> None:
    frame = frames_at(next((data_dir / "ut_interaction").rglob(f"{clip}.avi")), [index])[index]
    people = Analyser(PeopleFinder(), LandmarkEstimator()).detect(frame)
    *_, smaller, larger = 0, *sorted(each.silhouette.sum() for each in people if not each.is_glimpse)
    assert smaller > 0.4 * larger
