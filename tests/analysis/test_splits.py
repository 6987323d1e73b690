"""One person gets one figure, even if they are detected in pieces."""

from dataclasses import replace

import numpy as np
import pytest

from motionveil.analysis.merging import separated
from motionveil.analysis.refinement import Summary, keyed, resolve, summarise
from motionveil.analysis.splits import rejoined
from motionveil.analysis.tuning import Tuning
from motionveil.scene.keypoints import BODY, HANDS
from motionveil.scene.scene import Detection, Keyframe

from .test_smoothing import keyframes_of, person

RED, BLUE = np.eye(2, 1024, dtype=np.float32)


def body(track: int, width: int = 60, left: int = 40) -> Detection:
    return replace(person(group=BODY, width=width), track=track, left=left, colours=RED)


def halves() -> list[Detection]:
    return [body(1, 32), replace(body(2, 30, 70), keypoints=None)]


def shot(*groups: list[Detection]) -> list[Keyframe]:
    return [replace(each, detections=(*groups[each.index],)) for each in keyframes_of([person()] * len(groups))]


def tracks(keyframes: list[Keyframe]) -> list[list[int]]:
    return [[one.track for one in each.detections] for each in keyframes]


def test_somebody_who_passes_a_pole_stays_whole_and_is_not_shown_from_then_on() -> None:
    keyframes, summaries = shot([body(1)], halves(), halves(), [body(2)], [body(1)]), dict[int, Summary]()
    keyframes = [*summarise(rejoined(keyframes, Tuning()), summaries, Tuning())]
    assert tracks(keyframes) == [[1]] * 5
    people = [each.detections[0] for each in keyed(keyframes, resolve(summaries, Tuning()), Tuning())]
    assert [each.silhouette.sum() for each in people] == [6000] * 5
    assert [each.is_recognised for each in people] == [True, False, False, False, False]


@pytest.mark.parametrize(
    "rest",
    [
        pytest.param([halves(), [replace(body(2), colours=BLUE)]], id="other clothes"),
        pytest.param([halves(), [body(2, 30)]], id="other size"),
        pytest.param([[body(1, 32), body(2, 30, 70)], [body(2)]], id="two poses"),
        pytest.param([*[halves()] * 7, [body(2)]], id="too long"),
    ],
)
def test_those_who_may_be_two_keep_their_tracks(rest: list[list[Detection]]) -> None:
    keyframes = shot([body(1)], *rest)
    assert tracks([*rejoined(keyframes, Tuning())]) == tracks(keyframes)


def test_the_fingers_of_a_piece_stay_covered() -> None:
    piece = replace(halves()[1], keypoints=person(group=HANDS[0], size=120).keypoints)
    (joined,) = [*rejoined(shot([body(1)], [halves()[0], piece], [body(2)]), Tuning())][1].detections
    assert joined.within((49, 160, 51, 165)).all()


@pytest.mark.parametrize("track", [2, 3])
@pytest.mark.parametrize("others", [[], [body(2, left=130)]])
def test_the_doubt_outlasts_a_dropout(track: int, others: list[Detection]) -> None:
    keyframes = shot([body(1), *others], [body(1)], halves(), [body(2)], [], [body(track)])
    keyframes = [*summarise(rejoined(keyframes, Tuning()), summaries := dict[int, Summary](), Tuning())]
    *_, last = keyed(keyframes, resolve(summaries, Tuning()), Tuning())
    assert not last.detections[0].is_recognised


def test_no_track_is_given_to_two_at_once() -> None:
    keyframes = shot([body(1)], halves(), [body(2)], [body(2), body(1, left=120)], [body(2)])
    assert tracks([*rejoined(keyframes, Tuning())]) == [[1], [1], [1], [2, 1], [2]]


@pytest.mark.parametrize(("has_joints", "returns"), [(False, False), (False, True), (True, False)])
def test_a_shape_that_never_comes_out_again_does_not_divide_its_host(has_joints: bool, returns: bool) -> None:
    keyframes = shot([body(1, 32), body(2, 30, 70)] if has_joints else halves(), [body(1)], [body(1)])
    host, piece = [*separated(keyframes, Tuning(), returns=lambda *_: returns)][-1].detections
    assert host.silhouette.all() == piece.is_glimpse == (not has_joints and not returns)
    assert piece.cells.size > 2500
