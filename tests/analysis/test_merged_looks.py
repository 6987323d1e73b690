"""Two views of somebody add up to their cover, but to one figure."""

from dataclasses import replace

import numpy as np
import pytest

from motionveil._core.types import BODY_PARTS
from motionveil.analysis.gaps import carried
from motionveil.analysis.people import merged
from motionveil.analysis.refinement import Summary, doubts_of, keyed, numbered, resolve, summarise
from motionveil.analysis.smoothing import smoothed
from motionveil.analysis.tuning import Tuning
from motionveil.scene.frames import Subject
from motionveil.scene.scene import Detection, Keyframe

from .test_persistence import walker
from .test_smoothing import TORSO, keyframes_of


def body(left: int, width: int) -> Detection:
    return Detection(left, 20, np.full((60, width), TORSO, np.uint8), 0.6, track=1)


def test_a_look_that_takes_two_people_for_one_draws_neither_twice() -> None:
    one, two = merged([body(10, 20), body(30, 20)], [body(5, 45)])
    assert one.within(two.box).all()
    assert [one.silhouette.sum(), two.silhouette.sum()] == [25 * 60, 20 * 60]


def test_a_gap_is_covered_from_both_ends_and_drawn_from_the_nearer() -> None:
    empty = Keyframe(0, (0.0,), np.zeros((1, 20, 20, 2), np.float32), np.zeros((200, 200), bool))
    found, summaries, tuning = [(body(10, 80),), (), (), (body(40, 20),)], dict[int, Summary](), Tuning()
    keyframes = (replace(empty, index=index, times=(0.2 * index,), detections=each) for index, each in enumerate(found))
    forwards = [*carried([*summarise(keyframes, summaries, tuning)], summaries, tuning)]
    (late,) = [*carried(forwards[::-1], summaries, tuning, backwards=True)][1].detections
    assert [(late.cells > 0).sum(), late.silhouette.sum()] == [80 * 60, 20 * 60]


def test_a_hand_in_front_of_somebody_else_stays_a_hand() -> None:
    both, hand = body(5, 45), 1 + BODY_PARTS.index("hand")
    both.cells[:10, -10:] = hand
    assert (merged([body(10, 20), body(30, 20)], [both])[1].cells == hand).sum() == 100


@pytest.mark.parametrize(("index", "score", "number"), [(1, 0.6, 0), (1, 0.9, 1), (0, 0.6, 1), (2, 0.6, 1)])
def test_an_uncertain_glimpse_within_a_shot_gets_no_figure_but_is_reported(
    index: int, score: float, number: int
) -> None:
    keyframes, summaries = keyframes_of([replace(walker(), score=score)] * 3), dict[int, Summary]()
    keyframes = [replace(each, detections=each.detections * (each.index == index)) for each in keyframes]
    list(summarise(keyframes, summaries, Tuning()))
    (track,) = resolve(summaries, Tuning()).values()
    (person,) = [*smoothed((numbered(each, {1: track}, Tuning()) for each in keyframes), Tuning())][index].detections
    figure = Subject([person], [1.0]).silhouette((200, 200), [TORSO])
    assert (person.number, figure and figure.number) == (1, number)
    assert len(doubts_of([track], [(0.0, 0.2)], (200, 200), np.s_[0:200, 0:200], Tuning())) == (index == 1)


def test_somebody_whose_track_splits_at_a_pole_stays_one_figure() -> None:
    people, summaries = [replace(walker(), track=each) for each in (1, 1, 2, 2, 1, 1)], dict[int, Summary]()
    keyframes = [*summarise(keyframes_of(people), summaries, Tuning())]
    tracks = resolve(summaries, Tuning())
    numbers = [[tracks[one.track].number for one in each.detections] for each in keyed(keyframes, tracks, Tuning())]
    assert numbers == [[1], [1], [0, 1], [0, 1], [1], [1]]


def test_a_small_runner_is_drawn_on_their_way_through_a_gap() -> None:
    runner, summaries = replace(body(10, 6), cells=body(10, 6).cells[:20]), dict[int, Summary]()
    first, middle, last = keyframes_of([runner, runner, runner.shifted(20, 0)])
    keyframes = [*summarise([first, replace(middle, detections=()), last], summaries, Tuning())]
    keyframes = [*carried([*carried(keyframes, summaries, Tuning())][::-1], summaries, Tuning(), backwards=True)]
    assert np.flatnonzero(keyframes[1].detections[0].silhouette_in((0, 25, 50, 26))).tolist() == [*range(20, 26)]
