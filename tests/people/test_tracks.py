"""People keep one number for as long as they are in a scene."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import replace
from fractions import Fraction

import numpy as np
import pytest

from motionveil._core.types import Clip, Float32Array, UInt8Array
from motionveil.detection.people import Body, Square
from motionveil.people import People
from motionveil.people.body import box_of, fraction_within, stabilised

from .bodies import standing

RATE, SIZE = 20, (120, 400)
OUTLINE = np.array([[-9, -40], [9, -40], [9, 40], [-9, 40]], np.float32)
"""Around somebody, from the middle of their hips."""
Way = Callable[[int], float | None]
"""The column of somebody in a frame; None while they are not to be seen."""


class World:
    """People who walk, and networks that know where they are. The first pixel of a frame is its number."""

    def __init__(self, *ways: Way) -> None:
        self.ways = ways

    def frames(self, count: int, *, cut: int | None = None, clip: int = 7) -> Iterator[Clip]:
        still = np.zeros((1, 1, 2), np.float32)
        for start in range(0, count, clip):
            numbers = range(start, min(start + clip, count))
            frames = np.zeros((len(numbers), *SIZE, 3), np.uint8)
            frames[:, 0, 0, 0] = numbers
            flows = tuple(None if number in (0, cut) else still for number in numbers)
            yield Clip(frames, start, tuple(Fraction(n, RATE) for n in numbers), flow_to_previous=flows)

    def _there(self, image: UInt8Array) -> list[Float32Array]:
        columns = [way(int(image[0, 0, 0])) for way in self.ways]
        return [standing(column) for column in columns if column is not None]

    def detect(self, frame: UInt8Array, /) -> Float32Array:
        boxes = [[*box_of(joints), 1.0] for joints in self._there(frame)]
        return np.array(boxes, np.float32).reshape(-1, 5)

    def pose(self, image: UInt8Array, square: Square, *, outline: bool = True) -> Body:
        """The nearest person in the square; the one in front, where two are there."""
        near = [joints for joints in self._there(image) if abs(joints[33, 0] - square.x) < 0.3 * square.side]
        if not near:
            return Body(standing(0), 0.0, OUTLINE)
        joints = min(near, key=lambda joints: round(abs(joints[33, 0] - square.x) / 12)).copy()
        return Body(joints, 1.0, OUTLINE + joints[33, :2])

    def people(self, count: int, **options: int) -> list[dict[int, float]]:
        """The column of each number in each frame."""
        finder = People(self.detect, self.pose)
        clips = list(finder.stream(self.frames(count, **options)))
        return [{p.number: float(p.joints[0, 0]) for p in frame} for clip in clips for frame in clip.people or ()]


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


def test_nobody_keeps_a_number_beyond_a_cut() -> None:
    found = World(lambda t: 60 if t < 30 else None, lambda t: 340 if t >= 30 else None).people(60, cut=30)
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
    finder = People(world.detect, world.pose, second=lambda frame: np.concatenate([missed, world.detect(frame)]))
    clips = list(finder.for_video(on_found=lambda number, *_: told.append(number)).stream(world.frames(50)))
    for people in (people for clip in clips for people in clip.people or ()):
        assert len(people) == 2
        assert box_of(people[told[0] - 1].joints)[0] == pytest.approx(300, abs=15)
    assert len(told) == 1


def test_how_much_of_a_silhouette_lies_within_others() -> None:
    body, leg = OUTLINE + 50, OUTLINE * np.float32(0.5) + 50
    assert fraction_within(leg, [body], SIZE) == 1
    assert fraction_within(leg + 30, [body], SIZE) < 0.1
    assert fraction_within(leg, [], SIZE) == 0


def test_unlikely_boxes_are_hints_and_nobody() -> None:
    """They hold from the detection before a frame to the one after it."""
    world, weak = World(), np.array([[300, 30, 320, 90, 0.1]], np.float32)
    finder = People(lambda frame: weak if frame[0, 0, 0] == 20 else weak[:0], world.pose)
    clips = list(finder.stream(world.frames(50)))
    assert not any(people for clip in clips for people in clip.people or ())
    hinted = [len(hints) for clip in clips for hints in clip.hints or ()]
    assert hinted == [int(10 < number <= 30) for number in range(50)]


def test_a_partly_occluded_person_is_found_once_the_one_in_front_is_painted_over() -> None:
    front, behind = standing(100), standing(130)
    frames = np.zeros((1, *SIZE, 3), np.uint8)
    frames[0, 50:70, 97:103] = 255

    def pose(image: UInt8Array, square: Square, *, outline: bool = True) -> Body:
        joints = front if image.max() == 255 else behind
        return Body(joints.copy(), 1.0, OUTLINE + joints[33, :2])

    boxes = np.array([[*box_of(front), 0.5], [*box_of(behind), 0.4]], np.float32)
    (clip,) = People(lambda frame: boxes, pose).stream([Clip(frames, 0, (Fraction(0),))])
    assert clip.people is not None
    assert [person.joints[0, 0] for person in clip.people[0]] == [100, 130]


def test_a_newcomer_does_not_take_the_number_of_an_occluded_person_who_is_still_detected() -> None:
    front, newcomer = (lambda t: 222), (lambda t: 140 if t >= 30 else None)
    detected, posed = World(lambda t: 200, front, newcomer), World(lambda t: 200 if t < 15 else None, front, newcomer)
    clip = list(People(detected.detect, posed.pose).stream(detected.frames(31)))[-1]
    assert clip.people is not None
    assert {each.number: round(each.joints[0, 0]) for each in clip.people[-1]} == {1: 200, 2: 222, 3: 140}
