"""People keep one number for as long as they are in a scene."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from fractions import Fraction
from typing import Any

import numpy as np
import pytest

from motionveil import ops
from motionveil._core.types import STRANGER, Clip, Float32Array, Person, UInt8Array
from motionveil.detection.people import Body, Segmentation, Square
from motionveil.people import People
from motionveil.people.body import box_of, stabilised

from .bodies import standing

RATE, SIZE = 20, (120, 400)
RED, BLUE, GREEN = (200, 30, 30), (30, 30, 200), (30, 160, 30)
Way = Callable[[int], float | None]
"""The column of somebody in a frame; None while they are not to be seen."""


class World:
    """People who walk, and networks that know where they are. The first pixel of a frame is its number.

    clothes: a colour for each; the first one is in front. Default: all wear the same.
    """

    def __init__(self, *ways: Way, clothes: Sequence[tuple[int, int, int]] = (RED,) * 9) -> None:
        self.ways, self.clothes = ways, clothes

    def frames(self, count: int, *, cuts: Sequence[int] = (), clip: int = 7) -> Iterator[Clip]:
        """After every other cut, the background is brighter."""
        still = np.zeros((1, 1, 2), np.float32)
        for start in range(0, count, clip):
            numbers = range(start, min(start + clip, count))
            frames = np.zeros((len(numbers), *SIZE, 3), np.uint8)
            for frame, number in zip(frames, numbers, strict=True):
                background = (200 * (sum(number >= cut for cut in cuts) % 2),) * 3
                frame[:] = np.array([background, *self.clothes])[self._who(number)]
                frame[0, 0, 0] = number
            flows = tuple(None if number in (0, *cuts) else still for number in numbers)
            yield Clip(frames, start, tuple(Fraction(n, RATE) for n in numbers), flow_to_previous=flows)

    def _who(self, number: int) -> UInt8Array:
        who = np.zeros(SIZE, np.uint8)
        for index, way in reversed(list(enumerate(self.ways, 1))):
            if (column := way(number)) is not None:
                who[10:110, max(0, round(column) - 16) : round(column) + 16] = index
        return who

    def detect(self, frame: UInt8Array, /) -> Segmentation:
        """The visible parts of everybody of whom at least a third is visible."""
        who = self._who(int(frame[0, 0, 0]))
        masks = [mask for index in range(len(self.ways)) if (mask := who == index + 1).sum() > 1000]
        boxes = [[x.start, y.start, x.stop, y.stop, 1] for y, x in map(ops.box_of, masks)]
        cells = np.array(masks, np.float32).reshape(-1, *SIZE)[:, 2::4, 2::4]
        return Segmentation(np.array(boxes, np.float32).reshape(-1, 5), cells, cells.sum(0))

    def pose(self, image: UInt8Array, square: Square) -> Body:
        """The nearest person in the square; the one in front, where two are there."""
        columns = [way(int(image[0, 0, 0])) for way in self.ways]
        near = [column for column in columns if column is not None and abs(column - square.x) < 0.3 * square.side]
        if not near:
            return Body(standing(0), 0.0)
        return Body(standing(min(near, key=lambda column: round(abs(column - square.x) / 12))), 1.0)

    def found(self, count: int, **options: Any) -> list[dict[int, Person]]:
        """The person with each number in each frame."""
        clips = People(self.detect, self.pose).stream(self.frames(count, **options))
        return [{person.number: person for person in frame} for clip in clips for frame in clip.people or ()]

    def people(self, count: int, **options: Any) -> list[dict[int, float]]:
        """The column of each number in each frame."""
        return [{n: float(each.joints[0, 0]) for n, each in frame.items()} for frame in self.found(count, **options)]


def test_two_who_pass_each_other_keep_their_numbers() -> None:
    found = World(lambda t: 60 + 4 * t, lambda t: 340 - 4 * t).people(70)
    assert set(found[0]) == {1, 2}
    left, right = (min(found[0], key=found[0].__getitem__), max(found[0], key=found[0].__getitem__))
    assert found[-1][left] > 300
    assert found[-1][right] < 100


def test_joints_are_where_people_are_between_poses() -> None:
    for number, frame in enumerate(World(lambda t: 60 + 3 * t).people(40)):
        assert frame[1] == pytest.approx(60 + 3 * number, abs=2)


def test_who_comes_is_known_before_they_are_detected() -> None:
    found = World(lambda t: 200 if t >= 13 else None).people(40)
    assert not found[10]
    assert all(1 in frame for frame in found[14:])


def test_who_goes_and_returns_keeps_their_number() -> None:
    found = World(lambda t: None if 25 <= t < 50 else 200, lambda t: 60).people(90)
    assert set(found[0]) == set(found[-1]) == {1, 2}
    assert len(found[40]) == 1


def test_somebody_else_gets_another_number() -> None:
    found = World(lambda t: 60 if t < 30 else None, lambda t: 340 if t > 35 else None).people(80)
    assert set(found[0]) == {1}
    assert set(found[-1]) == {2}


def test_a_cut_to_another_view_gives_new_numbers() -> None:
    found = World(lambda t: 60 if t < 30 else None, lambda t: 340 if t >= 30 else None).people(60, cuts=[30])
    assert (set(found[29]), set(found[30])) == ({1}, {2})
    assert found[30][2] == pytest.approx(340)


def test_nothing_depends_on_how_frames_come_in_clips() -> None:
    world = World(lambda t: 60 + 4 * t, lambda t: 340 - 4 * t)
    assert world.people(50, clip=1) == world.people(50, clip=7) == world.people(50, clip=50)


def test_squares_follow_people() -> None:
    joints = standing(100, height=80)
    square = Square.of(joints)
    assert square.x == pytest.approx(100)
    assert square.angle == pytest.approx(0)
    assert square.side == pytest.approx(Square.around(np.array([80, 10, 120, 90], np.float32)).side, rel=0.2)


def test_who_stands_still_does_not_tremble() -> None:
    before = standing(100)
    moved, walked = before + np.float32(0.5), before + np.float32(20)
    assert np.abs(stabilised(moved, before) - before)[:, 0].max() < 0.35
    assert np.allclose(stabilised(walked, before), walked, atol=0.01)


def test_clips_stay_as_they_are() -> None:
    world = World(lambda t: 60)
    clips = list(world.frames(10))
    found = list(People(world.detect, world.pose).stream(clips))
    assert [len(clip.people or ()) for clip in found] == [len(clip) for clip in clips]
    assert all(replace(clip, people=None).frames is given.frames for clip, given in zip(found, clips, strict=True))


def test_a_second_detector_adds_whom_the_first_one_misses() -> None:
    """Somebody without a pose is taken for upright; it is told that only the second one has found them."""
    world, told = World(lambda t: 60 + 2 * t), list[int]()
    missed = np.array([[300, 30, 320, 90, 0.8]], np.float32)
    finder = People(world.detect, world.pose, second=lambda frame: np.concatenate([missed, world.detect(frame).boxes]))
    clips = list(finder.for_video(on_found=lambda number, *_: told.append(number)).stream(world.frames(50)))
    for people in (people for clip in clips for people in clip.people or ()):
        assert len(people) == 2
        assert box_of(people[told[0] - 1].joints)[0] == pytest.approx(300, abs=15)
    assert len(told) == 1


def test_somebody_whom_only_a_second_detector_finds_behind_another_stays_tracked() -> None:
    world, box = World(lambda t: 200), np.array([[196, 10, 228, 110, 1]], np.float32)

    def both(frame: UInt8Array) -> Float32Array:
        return np.concatenate([world.detect(frame).boxes, box])

    clips = People(world.detect, lambda image, square: Body(standing(0), 0), second=both).stream(world.frames(40))
    assert {len(frame) for clip in clips for frame in clip.people or ()} == {2}


def test_unlikely_boxes_are_hints_and_nobody() -> None:
    """They hold from the detection before a frame to the one after it."""
    world, weak = World(), np.array([[300, 30, 320, 90, 0.1]], np.float32)
    finder = People(lambda frame: weak if frame[0, 0, 0] == 20 else weak[:0], world.pose)
    clips = list(finder.stream(world.frames(50)))
    assert not any(people for clip in clips for people in clip.people or ())
    hinted = [len(hints) for clip in clips for hints in clip.hints or ()]
    assert hinted == [int(16 < number <= 24) for number in range(50)]


def test_a_partly_occluded_person_is_found_once_the_one_in_front_is_painted_over() -> None:
    world = World(lambda t: 100, lambda t: 120, clothes=(RED, BLUE))

    def pose(image: UInt8Array, square: Square) -> Body:
        return Body(standing(100 if (image == RED).all(-1).sum() > 200 else 120), 1.0)

    (clip,) = People(world.detect, pose).stream(world.frames(1))
    assert clip.people is not None
    assert [(person.joints[0, 0], person.has_pose) for person in clip.people[0]] == [(100, True), (120, True)]


def test_people_without_a_pose_are_tracked_by_their_outlines() -> None:
    world = World(lambda t: 60 + 3 * t)
    clips = People(world.detect, lambda image, square: Body(standing(0), 0.0)).stream(world.frames(21))
    (person,) = [frame for clip in clips for frame in clip.people or ()][-1]
    assert (person.number, person.has_pose) == (1, False)
    (outline,) = person.outlines
    assert [*outline.min(0), *outline.max(0)] == pytest.approx([104, 10, 136, 110], abs=4)


@pytest.mark.parametrize(("score", "is_assumed"), [(0.9, True), (0.3, False)])
def test_only_a_clear_detection_without_a_pose_is_carried_on(score: float, is_assumed: bool) -> None:
    world = World(lambda t: None if t >= 20 else 200)

    def detect(frame: UInt8Array) -> Segmentation:
        found = world.detect(frame)
        found.boxes[:, 4] = score if frame[0, 0, 0] else 1
        return found

    clips = People(detect, lambda image, square: Body(standing(0), 0.0)).stream(world.frames(21))
    people = [frame for clip in clips for frame in clip.people or ()]
    assert (len(people[15]), len(people[20])) == (1, is_assumed)


def meeting(*clothes: tuple[int, int, int]) -> list[dict[int, Person]]:
    """Two people walk up to each other, stand in the same place for a second, and return."""

    def distance(t: int) -> int:
        return 4 * max(0, abs(t - 35) - 10)

    return World(lambda t: 200 - distance(t), lambda t: 200 + distance(t), clothes=clothes).found(70)


def test_people_who_have_met_are_told_apart_by_their_clothes() -> None:
    first, *_, last = meeting(RED, BLUE)
    assert {n: (round(each.joints[0, 0]), each.rivals) for n, each in last.items()} == {1: (104, ()), 2: (296, ())}
    assert first[1].joints[0, 0] < first[2].joints[0, 0]


def test_people_in_the_same_clothes_who_have_met_may_be_each_other() -> None:
    found = meeting(RED, RED)
    assert [each.rivals for each in found[10].values()] == [(), ()]
    assert {number: list(dict(each.rivals)) for number, each in found[-1].items()} == {1: [2], 2: [1]}


def test_people_in_the_same_clothes_who_stand_side_by_side_are_not_in_doubt() -> None:
    assert not any(each.rivals for each in World(lambda t: 180, lambda t: 212).found(40)[-1].values())


@pytest.mark.parametrize("arrival", [20, 40])
def test_somebody_in_other_clothes_does_not_take_the_number_of_one_who_has_gone(arrival: int) -> None:
    world = World(lambda t: 200 if t < 20 else None, lambda t: 200 if t >= arrival else None, clothes=(RED, BLUE))
    assert set(world.people(60)[-1]) == {2}


@pytest.mark.parametrize(("before", "after"), [(16, 16), (16, 60), (60, 16)])
def test_who_returns_through_the_edge_of_the_frame_may_be_a_stranger(before: int, after: int) -> None:
    (person,) = World(lambda t: before if t < 20 else after if t >= 45 else None).found(60)[-1].values()
    assert (person.number, list(dict(person.rivals))) == (1, [STRANGER])


def dialogue(*clothes: tuple[int, int, int], place: int = 100) -> dict[int, Person]:
    """Shots of one person, of another, and of the first again, at this place. Returns the last frame."""
    ways = (lambda t: 100 if t < 20 else place if t >= 40 else None), (lambda t: 300 if 20 <= t < 40 else None)
    return World(*ways, clothes=clothes).found(60, cuts=[20, 40])[-1]


def test_a_cut_back_to_the_same_view_keeps_the_number() -> None:
    assert [(each.number, each.rivals) for each in dialogue(RED, BLUE).values()] == [(1, ())]


def test_after_a_cut_people_in_uniforms_or_in_other_places_are_lookalikes() -> None:
    assert {n: each.lookalikes for n, each in dialogue(RED, RED).items()} == {3: {1, 2}}
    assert {n: each.lookalikes for n, each in dialogue(RED, BLUE, place=200).items()} == {3: {1}}


def test_somebody_who_is_not_detected_is_not_recognised() -> None:
    found = World(lambda t: None if t == 20 else 200).found(30)
    assert [frame[1].is_recognised for frame in found[16:26]] == [True, *[False] * 4, *[True] * 5]


def test_boxes_without_an_area_in_the_frame_are_nobody() -> None:
    world, boxes = World(), np.array([[10, 120, 30, 120, 0.9], [500, 10, 530, 110, 0.9]], np.float32)
    assert not any(any(clip.people or ()) for clip in People(lambda frame: boxes, world.pose).stream(world.frames(9)))


def test_numbers_outlast_sections_where_people_are_chosen() -> None:
    world = World(lambda t: 60)
    people = People(world.detect, world.pose).for_video(section=5)
    for finder, number in ((people, 1001), (people.without_sections(), 1)):
        *_, clip = finder.stream(world.frames(40))
        assert [person.number for person in (clip.people or ())[-1]] == [number]


def test_somebody_whose_silhouette_swallows_an_unknown_neighbour_is_not_recognised() -> None:
    world = World(lambda t: 200, lambda t: 225 if 10 < t < 24 else None, clothes=(RED, BLUE))

    def merged(frame: UInt8Array) -> Segmentation:
        boxes, _, somebody = world.detect(frame)
        return Segmentation(np.array([[*boxes[0, :2], *boxes[-1, 2:]]]), somebody[None], somebody)

    clips = People(merged, world.pose).stream(world.frames(33))
    found = [person for clip in clips for (person,) in clip.people or ()]
    assert [found[t].is_recognised for t in (8, 12, 20, 32)] == [True, False, False, True]
