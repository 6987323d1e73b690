"""A stand-in for DINOv2 takes red for hair in a quick look, and green in a fine one."""

from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest

from motionveil import Scene, analyse
from motionveil._core.types import UInt8Array
from motionveil.analysis.analyser import refine
from motionveil.analysis.keyframes import Frame
from motionveil.analysis.opinion import PATCHES
from motionveil.analysis.slivers import SLIVER, Slivers
from motionveil.analysis.tracking import Tracker
from motionveil.analysis.tuning import Tuning
from motionveil.networks.dinov2 import PersonMaps
from motionveil.rendering.cover import cells_of
from motionveil.rendering.selection import Pick, subject_at
from motionveil.scene.frames import frame_at
from motionveil.scene.scene import FRINGE, HEAD, PERSON, Box, Detection, Keyframe, slices, union
from motionveil.scene.storage import Description

from .test_limbs import TORSO

GRID = 200, 200
EDGE, DOOR = (0, 40, 8, 70), (100, 40, 110, 70)


def classifier(image: UInt8Array, patches: int) -> PersonMaps:
    parts = np.zeros((*GRID, FRINGE - 1), np.float32)
    parts[..., HEAD[0] - 1] = 1
    probability = np.asarray(image[..., int(patches == PATCHES)] / 255, np.float32)
    return PersonMaps(probability, parts, np.zeros((*GRID, 2), np.float32))


def person(left: int, width: int = 30) -> Detection:
    return Detection(left, 40, np.full((90, width), TORSO, np.uint8), 0.9)


def keyframe(index: int, *people: Detection) -> Keyframe:
    flows = np.zeros((1, 40, 40, 2), np.float32) if index else None
    return Keyframe(index, (index / 10,), flows, np.zeros(GRID, bool), people)


def looked_at(slivers: Slivers, found: Keyframe, box: Box | None, colour: Sequence[int] = (255, 255, 0)) -> Keyframe:
    image = np.zeros((*GRID, 3), np.uint8)
    if box is not None:
        image[slices(box)], found.changed[slices(box)] = colour, True
    return slivers(found, Frame(found.index, found.time, image, image, None, False))


def refined(keyframes: Sequence[Keyframe]) -> Scene:
    scene = Scene.begin(Description(None, *GRID, {PERSON: ""}))
    scene.add(map(Tracker(Tuning()), keyframes))
    refine(scene, Tuning())
    return scene


def test_a_strip_of_a_head_at_the_edge_is_hidden_as_a_head_and_gets_no_figure() -> None:
    slivers = Slivers(classifier, Tuning())
    with refined([looked_at(slivers, keyframe(index), EDGE if index > 1 else None) for index in range(4)]) as scene:
        (sliver,) = [*scene.keyframes()][2].detections
        assert (sliver.label, sliver.number, scene.tracks) == (PERSON, 0, {})
        assert cells_of([sliver], GRID, HEAD)[slices(EDGE)].all()


def test_a_sliver_that_is_taken_for_a_fence_is_found() -> None:
    image = np.zeros((*GRID, 3), np.uint8)
    image[:100, :8] = 255, 255, 0
    frame = Frame.alone(image, 0, lambda each: np.asarray(np.asarray(each)[..., 0] > 0, np.float32))
    assert not frame.bright.any()
    assert Slivers(classifier, Tuning())(keyframe(0), frame).detections


@pytest.mark.parametrize(
    ("box", "colour"),
    [(DOOR, (255, 255, 0)), ((0, 40, 60, 120), (255, 255, 0)), (EDGE, (255, 150, 0)), (EDGE, (100, 255, 0))],
    ids=["in full view", "thick", "only the quick look", "only the fine look"],
)
def test_other_shapes_are_no_slivers(box: Box, colour: Sequence[int]) -> None:
    assert not looked_at(Slivers(classifier, Tuning()), keyframe(0), box, colour).detections


@pytest.mark.parametrize("step", [1, 5], ids=["10 fps", "2 fps"])
def test_what_shows_of_somebody_who_went_behind_a_door_stays_covered(step: int) -> None:
    slivers = Slivers(classifier, Tuning())
    assert len(looked_at(slivers, keyframe(0, person(90)), DOOR).detections) == 1
    for index in range(step, 8 * step, step):
        assert union(looked_at(slivers, keyframe(index), DOOR).detections, GRID)[slices(DOOR)].all()


def test_a_still_picture_gets_few_looks() -> None:
    looks = []

    def counting(image: UInt8Array, patches: int) -> PersonMaps:
        looks.append(patches)
        return classifier(image, patches)

    slivers = Slivers(counting, Tuning())
    for index in range(12):
        looked_at(slivers, keyframe(index, person(90)), None)
    assert len(looks) == 2


def test_somebody_who_is_missed_is_not_behind_their_own_sliver() -> None:
    sliver = replace(person(90), label=SLIVER, score=0.2)
    with refined([keyframe(index, sliver if 6 <= index < 13 else person(90)) for index in range(20)]) as scene:
        (view,) = subject_at(Pick(100, 80, 0.9), frame_at(scene, 0.9), GRID).views
        assert view.number == 1
        assert not view.is_glimpse
        assert len([*scene.keyframes()][13].detections) == 1  # they could not be kept visible under it


def test_a_sliver_does_not_end_the_wait_for_somebody_behind_a_neighbour() -> None:
    tracker, sliver = Tracker(Tuning()), replace(person(100, 20), label=SLIVER, score=0.2)
    for index in range(2):
        tracker(keyframe(index, person(90), person(60)))
    for index in range(2, 20):
        tracker(keyframe(index, person(60, 40), sliver))
    assert 1 in [each.track for each in tracker.expected]


@pytest.mark.slow
def test_the_profile_of_a_man_who_is_pushed_out_of_the_frame_is_covered(data_dir: Path) -> None:
    with analyse(next((data_dir / "ut_interaction").rglob("5_1_5.avi"))) as scene:
        frame = frame_at(scene, [time for each in scene.keyframes() for time in each.times][82])
        assert union((view for each in frame.subjects for view in each.views), frame.grid)[46:72, :8].all()
