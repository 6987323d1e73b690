"""Which track a detection continues."""

from collections.abc import Sequence
from dataclasses import replace
from itertools import permutations
from typing import Any

import numpy as np
import pytest

from motionveil.analysis.gaps import carried
from motionveil.analysis.landmarks import with_colours
from motionveil.analysis.merging import separated
from motionveil.analysis.refinement import Summary, keyed, numbered, resolve, summarise
from motionveil.analysis.tracking import Tracker, best_pairs, similarity
from motionveil.analysis.tuning import INDISTINCT, Tuning
from motionveil.scene.scene import FRINGE, HEAD, Detection, Keyframe

from .test_close_ups import TORSO


def person(left: int, hue: float) -> Detection:
    colours = np.zeros(1024, np.float32)
    colours[:2] = np.cos(hue), np.sin(hue)
    return Detection(left, 20, np.ones((80, 30), np.uint8), 0.9, colours=colours)


def tracked(frames: Sequence[tuple[Detection, ...]], tuning: Tuning) -> list[Keyframe]:
    tracker, flows = Tracker(tuning), np.zeros((1, 24, 24, 2), np.float32)
    return [
        tracker(Keyframe(index, (index / 5,), flows if index else None, np.zeros((120, 120), bool), people))
        for index, people in enumerate(frames)
    ]


@pytest.mark.parametrize(("tuning", "track"), [(Tuning(), 1), (replace(Tuning(), missed=1.0), 2)])
def test_somebody_in_front_keeps_their_track_when_the_light_changes(tuning: Tuning, track: int) -> None:
    frames = [(person(40, 0.0), person(55, 0.3)), (person(40, 0.0),), (person(40, 0.2),)]
    assert tracked(frames, tuning)[-1].detections[0].track == track


@pytest.mark.parametrize(("tuning", "track"), [(Tuning(), 1), (replace(Tuning(), missed=1.0), 2)])
def test_somebody_who_is_detected_twice_for_a_moment_keeps_their_track(tuning: Tuning, track: int) -> None:
    frames = [(person(40, 0),), (person(40, 0), person(52, 0)), (person(47, 0),)]
    assert tracked(frames, tuning)[-1].detections[0].track == track


def test_a_double_in_one_keyframe_gets_no_number() -> None:
    one, two = (replace(person(left, 0), head=np.ones(10, np.float32)) for left in (40, 52))
    summaries = dict[int, Summary]()
    list(summarise(tracked([(one,), (one, two), (one,)], Tuning()), summaries, Tuning()))
    assert [each.number for each in resolve(summaries, Tuning()).values()] == [1, 0]


@pytest.mark.parametrize(("column", "stays"), [(10, True), (0, False)])
def test_somebody_still_at_the_edge_keeps_their_figure_if_their_head_is_inside(column: int, stays: bool) -> None:
    cells, summaries = np.full((80, 30), TORSO, np.uint8), dict[int, Summary]()
    cells[:10, column : column + 10] = HEAD[0]
    keyframes = [*summarise(tracked([*[(Detection(0, 20, cells, 0.9),)] * 4, (), ()], Tuning()), summaries, Tuning())]
    *_, last = carried(keyframes, summaries, Tuning())
    assert last.detections[0].is_glimpse != stays


def test_a_lost_track_does_not_move_on_with_somebody_whose_box_only_passes_over_it() -> None:
    corner = np.ones((80, 70), np.uint8)
    corner[:75, 30:] = 0
    passer = replace(person(0, 0.0), cells=corner)
    tracker, flows = Tracker(Tuning()), np.zeros((1, 24, 24, 2), np.float32)
    for index, people in enumerate([(passer, person(40, 0.3)), (passer,)]):
        tracker(Keyframe(index, (index / 5,), flows if index else None, np.zeros((120, 120), bool), people))
    assert [each.left for each in tracker.expected] == [0, 40]


@pytest.mark.parametrize("shape", [(0, 2), (2, 0), (1, 2), (4, 4), (5, 3), (3, 5)])
def test_pairs_have_the_highest_sum_of_scores(shape: tuple[int, int]) -> None:
    for scores in np.random.default_rng(0).normal(-50, 100, (20, *shape)):
        wide = scores if shape[0] <= shape[1] else scores.T
        sums = (sum(wide[pair] for pair in enumerate(each)) for each in permutations(range(max(shape)), min(shape)))
        assert sum(scores[pair] for pair in best_pairs(scores)) == pytest.approx(max(sums))


def two_keyframes(*frames: tuple[Detection, ...]) -> list[Keyframe]:
    flows = None, np.zeros((1, 24, 24, 2), np.float32)
    return [Keyframe(n, (n / 5,), flows[n], np.zeros((120, 120), bool), people) for n, people in enumerate(frames)]


def test_neighbours_who_are_in_each_others_fringe_keep_their_tracks() -> None:
    left, right = person(40, 0), person(40, 0)
    left.cells[:, 15:], right.cells[:, :15] = FRINGE, FRINGE
    for order, tracks in (((left, right), [1, 2]), ((right, left), [2, 1])):
        _, last = map(Tracker(Tuning()), two_keyframes((left, right), order))
        assert [each.track for each in last.detections] == tracks


@pytest.mark.parametrize(("fragments", "width"), [((), 30), ((2,), 60)])
def test_a_fragment_stays_hidden_but_takes_nothing_from_a_figure(fragments: tuple[int, ...], width: int) -> None:
    host, piece = replace(person(10, 0), track=1), replace(person(40, 0), track=2)
    both = replace(host, cells=np.ones((80, 60), np.uint8))
    _, last = separated(two_keyframes((host, piece), (both,)), Tuning(), fragments)
    assert [each.silhouette[0].sum() for each in last.detections] == [width, 30]


def test_somebody_far_away_does_not_move_on_with_a_passer_by() -> None:
    far = replace(person(10, 0.0), cells=np.ones((20, 8), np.uint8))
    frames = [(far, person(0, 0.3)), *((person(left, 0.3),) for left in (5, 20, 35)), (far, person(50, 0.3))]
    assert [each.track for each in tracked(frames, Tuning())[-1].detections] == [1, 2]


@pytest.mark.parametrize(("middle", "rows", "count"), [((2,), 80, 1), ((1, 2), 80, 2), ((2,), 20, 2)])
def test_tracks_that_take_turns_are_one_person_unless_they_meet_or_differ_in_size(
    middle: tuple[int, ...], rows: int, count: int
) -> None:
    one, summaries = replace(person(40, 0), track=1, head=np.ones(10, np.float32)), dict[int, Summary]()
    people = {1: one, 2: replace(one, track=2, cells=one.cells[:rows])}
    frames = [tuple(people[key] for key in each) for each in [(1,), (2,), middle, (2,), (2,), (1,)]]
    list(summarise(tracked(frames, Tuning()), summaries, Tuning()))
    assert len({*resolve(summaries, Tuning()).values()}) == count


@pytest.mark.parametrize("left", [40, 75])
def test_a_stranger_in_the_same_clothes_does_not_pass_for_somebody_who_is_missed(left: int) -> None:
    one, summaries = replace(person(40, 0), track=1, head=np.ones(10, np.float32)), dict[int, Summary]()
    frames = [(one,), *[(replace(one, track=2, left=left),)] * 4, (one,)]
    keyframes = [*summarise(tracked(frames, Tuning()), summaries, Tuning())]
    tracks = resolve(summaries, Tuning())
    (stranger,) = numbered([*keyed(keyframes, tracks, Tuning())][2], tracks, Tuning()).detections
    assert (stranger.number, stranger.is_recognised) == ((1, False) if left == 40 else (2, True))


def test_people_who_part_are_divided_for_an_instant_before() -> None:
    both = replace(person(20, 0), cells=np.ones((80, 60), np.uint8))
    keyframes = tracked([*[(both,)] * 4, (person(20, 0), person(50, 1))], Tuning())
    divided = [each.detections for each in separated(keyframes[::-1], Tuning(), backwards=True)]
    assert [len(each) for each in divided] == [2, 2, 2, 1, 1]
    assert not divided[1][1].is_recognised


@pytest.mark.parametrize(
    ("pause", "hues", "count"), [(0, (0.7, 1.2), 1), (3, (0.7, 1.2), 2), (0, (1.4, 1.1), 2), (0, (0.7, 1.57), 2)]
)
def test_pieces_are_joined_if_they_look_alike_where_they_meet(pause: int, hues: Sequence[float], count: int) -> None:
    first = [(replace(person(40, hue), track=1),) for hue in (0, 0, 0, 0.3, 0.7)]
    second = [(replace(person(40, hue), track=2),) for hue in (hues[0], *[hues[1]] * 9)]
    summaries = dict[int, Summary]()
    list(summarise(tracked([*first, *[()] * pause, *second], Tuning()), summaries, Tuning()))
    assert len({each.number for each in resolve(summaries, Tuning()).values()}) == count


@pytest.mark.parametrize(("pause", "count"), [(0, 2), (9, 1)])
def test_a_lookalike_is_somebody_else_unless_there_was_time_to_walk_there(pause: int, count: int) -> None:
    first, summaries = replace(person(40, 0), track=1), dict[int, Summary]()
    second = replace(first, track=2).shifted(0.9 * len(first.cells), 0)
    list(summarise(tracked([*[(first,)] * 5, *[()] * pause, *[(second,)] * 5], Tuning()), summaries, Tuning()))
    assert len({each.number for each in resolve(summaries, Tuning()).values()}) == count


def test_an_indistinct_part_of_somebody_does_not_end_the_cover_of_the_rest() -> None:
    part, summaries = replace(person(40, 0), cells=np.ones((40, 30), np.uint8), score=INDISTINCT), dict[int, Summary]()
    keyframes = [*summarise(tracked([(person(40, 0),), (part,), (part,)], Tuning()), summaries, Tuning())]
    for backwards in (False, True):
        keyframes = [*carried(keyframes, summaries, Tuning(), backwards=backwards)][::-1]
    assert [(each.box, each.score) for each in keyframes[-1].detections] == [(person(40, 0).box, INDISTINCT)]
    assert (keyframes[-1].detections[0].cells == HEAD[0]).all()


def after_indistinct(first: Detection, parts: Sequence[Detection], **fields: Any) -> Detection:
    """Somebody who becomes indistinct, in the last keyframe. fields: of all keyframes but the first."""
    people = [replace(each, track=1) for each in (first, *(replace(each, score=INDISTINCT) for each in parts))]
    start, *others = tracked([()] * len(people), Tuning())
    frames = zip([start, *(replace(each, **fields) for each in others)], people, strict=True)
    return [*carried((replace(frame, detections=(each,)) for frame, each in frames), {}, Tuning())][-1].detections[0]


def test_somebody_indistinct_keeps_their_head_when_their_legs_move() -> None:
    cells, changed = np.full((80, 30), TORSO, np.uint8), np.zeros((120, 120), bool)
    cells[:10], changed[40:] = HEAD[0], True
    last = after_indistinct(Detection(40, 20, cells, 0.9), [Detection(40, 60, cells[40:], 0)] * 2, changed=changed)
    assert last.cells[[5, 20, 60], 0].tolist() == [HEAD[0], FRINGE, TORSO]


def test_a_head_is_found_on_somebody_indistinct() -> None:
    headless = Detection(40, 20, np.full((80, 30), TORSO, np.uint8), 0.9)
    assert (after_indistinct(headless, [person(40, 0)]).cells == HEAD[0]).all()


def test_the_cover_of_somebody_indistinct_follows_a_pan() -> None:
    flows = np.broadcast_to(np.array([-2, 0], np.float32), (1, 24, 24, 2))
    parts = [Detection(left, 20, np.ones((40, 30), np.uint8), 0) for left in (50, 60)]
    last = after_indistinct(person(40, 0), parts, flows=flows)
    assert last.box == person(60, 0).box
    assert last.cells.all()


def test_somebody_indistinct_leaves_no_endless_trail() -> None:
    first, *parts = (Detection(left, 20, np.ones((10, 10), np.uint8), 0.9) for left in range(0, 101, 5))
    assert after_indistinct(first, parts, changed=np.ones((120, 120), bool)).left >= 80


@pytest.mark.parametrize(("head", "track"), [(None, 1), (np.ones(10, np.float32), 2)])
def test_a_piece_that_splits_off_once_is_expected_again_only_if_it_has_landmarks(head: Any, track: int) -> None:
    piece = replace(person(40, 0.5), cells=np.ones((40, 30), np.uint8), head=head)
    frames = [(person(40, 0),), (person(40, 0), piece), (person(40, 0),), (person(40, 0),), (person(40, 0.8),)]
    assert tracked(frames, Tuning())[-1].detections[0].track == track


@pytest.mark.parametrize(
    ("colour", "is_same"), [((160, 150, 60), True), ((60, 90, 200), False), ((90, 85, 20), False)], ids=str
)
def test_somebody_small_resembles_themselves_and_nobody_else(colour: tuple[int, ...], is_same: bool) -> None:
    small, random = Detection(0, 0, np.ones((10, 3), np.uint8), 0.9), np.random.default_rng(0)

    def colours(mean: tuple[int, ...]) -> Any:
        return with_colours(small, random.normal(mean, 12, (10, 3, 3)).clip(0, 255).astype(np.uint8)).colours

    likeness = np.median([similarity(colours((160, 150, 60)), colours(colour)) for _ in range(20)])
    assert likeness > Tuning().same_colours if is_same else likeness < Tuning().similar_colours
