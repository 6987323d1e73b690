"""Landmarks along a track."""

from dataclasses import replace

import numpy as np
import pytest

from motionveil._core.types import BODY_PARTS
from motionveil.analysis.refinement import Summary, numbered, resolve, summarise
from motionveil.analysis.smoothing import smoothed
from motionveil.analysis.tuning import Tuning
from motionveil.rendering.cover import cells_of
from motionveil.scene.keypoints import BODY, HANDS, KEYPOINTS, Head
from motionveil.scene.scene import HEAD, Detection, Keyframe

HAND, TORSO, LEG = (1 + BODY_PARTS.index(name) for name in ("hand", "torso", "leg"))


def keyframes_of(people: list[Detection]) -> list[Keyframe]:
    """A still shot with ten keyframes per second."""
    flows, changed = np.zeros((1, 40, 40, 2), np.float32), np.zeros((200, 200), bool)
    return [Keyframe(n, (n / 10,), flows if n else None, changed, (each,)) for n, each in enumerate(people)]


def person(part: int = TORSO, group: slice | None = None, size: float = 60, width: int = 60) -> Detection:
    """A rectangle of one part, with a group of keypoints that spans this size."""
    keypoints = np.zeros((len(KEYPOINTS), 4), np.float32)
    if group is not None:
        keypoints[group] = np.linspace((50, 50, 1, 0), (50, 50 + size, 1, 0), len(keypoints[group]))
    cells = np.full((100, width), part, np.uint8)
    return Detection(40, 40, cells, 0.9, track=1, keypoints=None if group is None else keypoints)


def test_what_joins_a_still_person_for_a_moment_is_covered_but_not_drawn() -> None:
    keyframes = keyframes_of([person(width=90 if index == 5 else 60) for index in range(11)])
    (steadied,) = [*smoothed(keyframes, Tuning())][5].detections
    assert np.count_nonzero(steadied.cells) == 100 * 90
    assert steadied.silhouette.sum() == 100 * 60


@pytest.mark.parametrize(("size", "part"), [(15, LEG), (60, HAND)])
def test_legs_beside_a_small_hand_are_no_hand(size: float, part: int) -> None:
    keyframes, summaries = keyframes_of([person(LEG, HANDS[0], size)] * 5), dict[int, Summary]()
    *_, last = summarise(keyframes, summaries, Tuning())
    assert (numbered(last, resolve(summaries, Tuning()), Tuning()).detections[0].as_drawn().cells == part).all()


@pytest.mark.parametrize("rows", [40, 80])
def test_legs_that_are_missed_for_a_moment_stay_covered_though_they_move(rows: int) -> None:
    people = [replace(person(), cells=person().cells[: rows if index == 5 else 100]) for index in range(11)]
    keyframes = [replace(each, changed=~each.changed) for each in keyframes_of(people)]
    (steadied,) = [*smoothed(keyframes, Tuning())][5].detections
    assert np.count_nonzero(steadied.cells) == 100 * 60
    assert steadied.silhouette.sum() == rows * 60


@pytest.mark.parametrize(("step", "group", "vagueness"), [(0, None, 0.8), (40, None, 1), (40, BODY, 0)])
def test_an_uncertain_shape_is_vague_unless_it_has_joints(step: int, group: slice | None, vagueness: float) -> None:
    people = [replace(person(LEG, group), left=40 + step * (index % 2), number=1, score=0.5) for index in range(31)]
    keyframes = [replace(each, changed=~each.changed) for each in keyframes_of(people)]
    assert [*smoothed(keyframes, Tuning())][15].detections[0].vagueness == vagueness


def test_a_head_keeps_its_face_while_it_stays_in_place() -> None:
    heads = [Head(70, 40, 12, 0, 1, 0, 0, -1, -1 if 7 < index < 14 else 0.5) for index in range(21)]
    people = [replace(person(HEAD[0]), head=np.array(each, np.float32)) for each in heads]
    head = [*smoothed(keyframes_of(people), Tuning())][10].detections[0].head
    assert head is not None
    assert Head(*head).eyes >= 0


@pytest.mark.parametrize(("number", "width"), [(0, 90), (2, 60)])
def test_a_shoulder_that_is_found_on_its_own_is_still_drawn_unless_it_is_somebody_else(number: int, width: int) -> None:
    piece = replace(person(width=30), left=100, track=2, number=number)
    keyframes = keyframes_of([replace(person(width=90), number=1) for _ in range(25)])
    for index in range(7, 18):
        keyframes[index] = replace(keyframes[index], detections=(replace(person(), number=1), replace(piece)))
    assert [*smoothed(keyframes, Tuning())][12].detections[0].silhouette.sum() == 100 * width


@pytest.mark.parametrize(("top", "rows"), [(60, 100), (145, 70)])
def test_a_piece_in_the_first_keyframe_is_drawn_only_if_it_is_theirs_later(top: int, rows: int) -> None:
    ends, piece = replace(person(), number=1), replace(person(), top=top, cells=person().cells[:30], track=2)
    ends.cells[20:50] = 0
    first, *later = keyframes_of([replace(person(), number=1) for _ in range(3)])
    keyframe, *_ = smoothed([replace(first, detections=(ends, piece)), *later], Tuning())
    assert keyframe.detections[0].silhouette.sum() == 60 * rows


@pytest.mark.parametrize(("part", "rows"), [(HEAD[0], 30), (LEG, 70), (HAND, 100)])
def test_what_joins_the_track_of_a_hand_is_covered_under_both_names(part: int, rows: int) -> None:
    owner, summaries = person(LEG), dict[int, Summary]()
    owner.cells[:30] = HEAD[0]
    *_, last = summarise(keyframes_of([*[person(HAND)] * 5, owner]), summaries, Tuning())
    people = numbered(last, resolve(summaries, Tuning()), Tuning()).detections
    assert cells_of(people, last.grid, [part]).sum() == 60 * rows


@pytest.mark.parametrize(("top", "width", "vagueness"), [(0, 60, 0), (40, 140, 0), (40, 60, 0.8)])
def test_a_certain_shape_stays_sharp_unless_its_head_should_be_seen(top: int, width: int, vagueness: float) -> None:
    people = [replace(person(LEG, None, width=width), top=top, number=1, score=0.8)] * 31
    assert [*smoothed(keyframes_of(people), Tuning())][15].detections[0].vagueness == vagueness


@pytest.mark.parametrize(("length", "is_drawn"), [(2, True), (8, False)])
def test_a_figure_does_not_vanish_for_an_instant(length: int, *, is_drawn: bool) -> None:
    people = [replace(person(), number=1, is_glimpse=8 <= index < 8 + length) for index in range(24)]
    assert [*smoothed(keyframes_of(people), Tuning())][8].detections[0].is_glimpse != is_drawn


@pytest.mark.parametrize(
    ("lefts", "has_head", "is_drawn"), [((0, 80), False, False), ((140,), False, True), ((0, 80), True, True)]
)
def test_the_gap_between_heads_is_covered_but_not_drawn(lefts: tuple[int, ...], has_head: bool, is_drawn: bool) -> None:
    def at(left: int, track: int, *, has_head: bool) -> Detection:
        head = np.array(Head(left + 20, 55, 10, 0, 1, 0, 0, -1, 0.5), np.float32)
        return replace(person(width=40), left=left, track=track, number=track, head=head if has_head else None)

    people = at(40, 1, has_head=has_head), *(at(left, 2 + n, has_head=True) for n, left in enumerate(lefts))
    keyframes = [replace(each, detections=people) for each in keyframes_of([person()] * 11)]
    shape, *others = [*smoothed(keyframes, Tuning())][5].detections
    assert (shape.is_glimpse, any(each.is_glimpse for each in others)) == (not is_drawn, False)
    assert cells_of([shape], (200, 200), [TORSO])[40:140, 40:80].all()
