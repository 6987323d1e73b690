"""What is covered and what is drawn while the networks miss somebody."""

from collections.abc import Sequence
from dataclasses import replace

import numpy as np
import pytest

from motionveil.analysis.gaps import carried
from motionveil.analysis.refinement import Summary, numbered, resolve, summarise
from motionveil.analysis.smoothing import smoothed
from motionveil.analysis.tuning import Tuning
from motionveil.rendering.cover import cells_of
from motionveil.rendering.objects import protected
from motionveil.scene.frames import Subject
from motionveil.scene.scene import FRINGE, HEAD, Box, Detection, Keyframe, slices, whole

from .test_persistence import walker
from .test_smoothing import TORSO, keyframes_of

GRID, NOWHERE = (200, 200), (0, 0, 0, 0)


def somebody() -> Detection:
    """Their silhouette is (50, 50, 70, 110), within a wide fringe."""
    cells = np.full((60, 20), TORSO, np.uint8)
    cells[:12] = HEAD[0]
    return Detection(35, 35, np.pad(cells, 15, constant_values=FRINGE), 0.9, track=1)


def refined(people: Sequence[Detection | None], changed: Box) -> list[Keyframe]:
    """Five keyframes a second, in all of which this box changes."""
    mask, flows, summaries = np.zeros(GRID, bool), np.zeros((2, 20, 20, 2), np.float32), dict[int, Summary]()
    mask[slices(changed)], tuning = True, Tuning()
    keyframes = [
        Keyframe(2 * index, (index / 5 - 0.1, index / 5), flows if index else None, mask, (each,) if each else ())
        for index, each in enumerate(people)
    ]
    list(summarise(keyframes, summaries, tuning))
    tracks = resolve(summaries, tuning)
    keyframes = [*carried([*carried(keyframes, tracks, tuning)][::-1], tracks, tuning, backwards=True)]
    return [*smoothed((numbered(each, tracks, tuning) for each in keyframes[::-1]), tuning)]


def has_figure(keyframe: Keyframe) -> bool:
    figure = Subject(keyframe.detections, [1.0]).silhouette(GRID, range(1, FRINGE))
    return figure is not None and figure.number > 0


@pytest.mark.parametrize("step", [0, 15])
def test_a_runner_who_is_lost_leaves_a_cover_but_no_figure_behind(step: int) -> None:
    last = refined([*(somebody().shifted(step * index, 0) for index in range(6)), *[None] * 8], NOWHERE)[-1]
    assert (len(last.detections), has_figure(last)) == (1, step == 0)


@pytest.mark.parametrize(("changed", "count"), [(NOWHERE, 1), ((50, 62, 70, 110), 1), ((50, 50, 70, 110), 0)])
def test_an_unchanged_fringe_does_not_keep_the_cover_of_somebody_who_is_gone(changed: Box, count: int) -> None:
    assert len(refined([somebody(), *[None] * 9], changed)[-1].detections) == count


@pytest.mark.parametrize(("changed", "is_drawn"), [((50, 50, 70, 110), True), (whole(GRID), False)])
def test_nobody_is_drawn_on_a_car_that_passes_in_front_of_them(changed: Box, is_drawn: bool) -> None:
    assert has_figure(refined([somebody(), None, None, None, somebody()], changed)[2]) == is_drawn


@pytest.mark.parametrize("index", range(3, 9))
def test_one_missed_keyframe_leaves_the_figure_however_its_times_are_rounded(index: int) -> None:
    assert has_figure(refined([*[somebody()] * index, None, *[somebody()] * 3], whole(GRID))[index])


def test_a_head_stays_covered_just_before_and_after_a_track() -> None:
    first, *_, last = refined([None, somebody(), somebody(), None], whole(GRID))
    for each in first, last:
        assert cells_of(each.detections, GRID, HEAD)[50:62, 50:70].all()
        assert not has_figure(each)


@pytest.mark.parametrize(("changed", "stays"), [(NOWHERE, True), (whole(GRID), False)])
def test_a_still_body_stays_covered_when_only_its_top_is_found(changed: Box, stays: bool) -> None:
    body = replace(somebody(), keypoints=walker().keypoints)
    tops = [replace(somebody(), cells=body.cells[:35])] * 9
    first, *_, last = refined([*tops, *[body] * 4, *tops], changed)
    assert [each.detections[0].within((50, 50, 70, 110)).all() for each in (first, last)] == [stays] * 2


def test_a_mask_of_objects_does_not_uncover_somebody_who_was_just_lost() -> None:
    objects = np.zeros(GRID, bool)
    objects[70:90, 50:70] = True
    lost = Subject(refined([somebody(), None], whole(GRID))[-1].detections, [1.0])
    assert protected([lost], objects, 2)[objects].all()


@pytest.mark.parametrize(("changed", "is_drawn"), [(NOWHERE, True), ((50, 62, 70, 110), False)])
def test_no_figure_stays_behind_in_a_wide_fringe(changed: Box, is_drawn: bool) -> None:
    person = replace(somebody(), left=5, top=5, cells=np.pad(somebody().cells, 30, constant_values=FRINGE))
    assert has_figure(refined([*[person] * 4, *[None] * 5], changed)[-1]) == is_drawn


def test_a_distant_walker_stays_covered_when_a_car_drags_the_flow_away() -> None:
    keyframes, summaries, tuning = [], dict[int, Summary](), Tuning()
    for index in range(14):
        people = (Detection(60 + 2 * index, 50, np.full((30, 10), TORSO, np.uint8), 0.9, track=1),) * (index < 12)
        flows = np.full((2, 20, 20, 2), (-0.1 if people else 1, 0), np.float32) if index else None
        keyframes.append(Keyframe(2 * index, (index / 10 - 0.05, index / 10), flows, np.ones(GRID, bool), people))
    list(summarise(keyframes, summaries, tuning))
    *_, last = carried(keyframes, resolve(summaries, tuning), tuning)
    assert cells_of(last.detections, GRID, range(1, FRINGE + 1))[50:80, 86:95].all()


@pytest.mark.parametrize(("changed", "stays"), [((50, 85, 70, 110), True), ((50, 50, 70, 110), False)])
def test_somebody_who_fidgets_in_a_pause_keeps_their_figure(changed: Box, stays: bool) -> None:
    seen = replace(somebody(), head=np.array([60, 56, 7, 0, 1, 0, 0, -1, 1, 0], np.float32))
    assert has_figure(refined([*[seen] * 4, *[None] * 9, *[seen] * 4], changed)[8]) == stays


@pytest.mark.parametrize("backwards", [False, True])
def test_a_head_is_covered_in_the_frame_in_which_it_crosses_the_edge(backwards: bool) -> None:
    """At ten frames a second, all of its place changes at once, and flow misses it."""
    body, summaries = np.full((120, 60), TORSO, np.uint8), dict[int, Summary]()
    people = [Detection(40 + n * 10, top, body[: 200 - top], 0.9, track=1) for n, top in enumerate((80, 110, 140))]
    found = [*((each,) for each in people), ()][:: -1 if backwards else 1]
    keyframes = [
        replace(each, detections=own, changed=np.ones(GRID, bool))
        for each, own in zip(keyframes_of([*people, people[0]]), found, strict=True)
    ]
    order = [*summarise(keyframes, summaries, Tuning())][:: -1 if backwards else 1]
    *_, last = carried(order, summaries, Tuning(), backwards=backwards)
    assert cells_of(last.detections, GRID, range(1, FRINGE + 1))[170:, 70:123].all()
