"""Somebody stands in a room, lies down, and is lost. A stand-in for DINOv2 takes the darkest level for a person."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

import cv2
import numpy as np
import pytest
from scripts.fidelity import cover_at, frames_at, references_of

from motionveil import analyse
from motionveil._core.types import Mask, UInt8Array
from motionveil.analysis.analyser import refine
from motionveil.analysis.foreground import Foreground
from motionveil.analysis.keyframes import Frame
from motionveil.analysis.opinion import Opinion
from motionveil.analysis.tuning import Tuning
from motionveil.imaging import differs
from motionveil.pipeline.stretches import _joined
from motionveil.scene.scene import PERSON, Box, Detection, Keyframe, slices, union
from motionveil.scene.storage import Description, Scene, encoded

from .test_faint import GRID, filling, seen
from .test_plausibility import standing
from .world import written

STANDING, LYING, BENCH = (200, 100, 230, 220), (210, 190, 330, 220), (90, 180, 205, 220)
BODY, WOOD = 20, 60
Step = tuple[UInt8Array, Sequence[Detection]]  # a frame, and whom the networks find in it


def room(*boxes: tuple[Box, int], shift: int = 0) -> UInt8Array:
    texture = cv2.resize(np.random.default_rng(0).integers(100, 220, (36, 48), np.uint8), GRID[::-1])
    image = np.dstack([np.roll(texture, shift, 1)] * 3)
    for box, level in boxes:
        image[slices(box)] = level
    return image


def posed(box: Box) -> Detection:
    return replace(filling(box, 0.9), keypoints=standing().keypoints)


def stands(box: Box = STANDING) -> Step:
    return room((box, BODY)), [posed(box)]


def lies(count: int, *found: Detection) -> list[Step]:
    return [(room((LYING, BODY)), found)] * count


class Run:
    """The keyframes of some steps, five to a second. restart: the step at which a new stretch begins."""

    def __init__(self, steps: Sequence[Step], restart: int = 0, pan: float = 0.0, cut: int = 0) -> None:
        self.looks, self.keyframes = 0, list[Keyframe]()
        for index, (image, found) in enumerate(steps):
            if index in (0, restart):
                foreground = Foreground(self._look, Tuning(), GRID)
            flows = None if index in (0, cut) else np.full((1, 72, 96, 2), (-pan / 5, 0), np.float32)
            changed = differs(image, steps[max(0, index - 1)][0], Tuning().changed_level)
            frame = Frame(index, index / 5, image, np.asarray(cv2.cvtColor(image, cv2.COLOR_RGB2YCrCb)), None, False)
            self.keyframes.append(foreground(Keyframe(index, (index / 5,), flows, changed, (*found,)), frame))

    def _look(self, image: UInt8Array, window: Box, patches: int, turn: int) -> Opinion:
        self.looks += 1
        person = (image[..., 0] <= 1.5 * BODY) * np.float32(0.3 if turn == 3 else 0.05)
        return seen(window, 0)._replace(person=person).within(window)

    @property
    def cover(self) -> Mask:
        return union(self.keyframes[-1].detections, GRID)

    def refined(self) -> list[Keyframe]:
        with Scene.begin(Description(None, *GRID[::-1], {PERSON: ""})) as scene:
            list(_joined([map(encoded, self.keyframes)], scene, Tuning()))
            refine(scene, Tuning())
            return [*scene.keyframes()]


@pytest.mark.parametrize("found", [[], [filling((210, 190, 250, 220), 0.3)]], ids=["wholly", "but for a piece"])
@pytest.mark.parametrize("first", [[(room(), [])], []], ids=["after entering", "from the start"])
def test_somebody_who_lies_down_and_is_lost_stays_covered(first: list[Step], found: list[Detection]) -> None:
    run = Run([*first, stands(), stands(), *lies(20, *found)])
    assert run.cover[slices(LYING)].all()
    assert run.cover.sum() < 2 * filling(LYING, 0).cells.size
    assert run.looks <= 6


def test_the_cover_outlasts_its_stretch_and_gets_no_figure() -> None:
    (sliver,) = Run([(room(), []), stands(), stands(), *lies(30)], restart=12).refined()[-1].detections
    assert sliver.within(LYING).all()
    assert (sliver.label, sliver.number, sliver.is_glimpse) == (PERSON, 0, True)


def test_two_sleepers_have_a_track_each() -> None:
    other, bed = (40, 100, 70, 220), (20, 190, 140, 220)
    upright = room((STANDING, BODY), (other, BODY)), [posed(STANDING), posed(other)]
    steps = [(room(), []), upright, upright, *[(room((LYING, BODY), (bed, BODY)), [])] * 12, *lies(15)]
    cover = union(Run(steps, restart=12).refined()[-1].detections, GRID)
    assert cover[slices(LYING)].all()
    assert not cover[slices(bed)].any()


def test_the_cover_ends_when_the_place_looks_empty() -> None:
    assert not Run([(room(), []), stands(), *lies(8), (room(), [])]).cover.any()


def test_so_it_does_if_the_place_was_never_seen_empty() -> None:
    steps = [*lies(2, posed(LYING)), *lies(8), *[(room(), [])] * 12]
    assert [bool(each.detections) for each in Run(steps).refined()[6::15]] == [True, False]


def test_the_rest_of_somebody_is_covered_if_only_their_head_is_found() -> None:
    head = filling((210, 190, 245, 220), 0.9)
    run = Run([(room(), []), *lies(2, posed(LYING)), *lies(8, head)])
    assert run.cover[slices(LYING)].mean() > 0.85
    assert Run([(room(), []), stands(), *lies(8, head), *lies(8)]).cover[slices(LYING)].all()


def test_a_bench_that_they_have_moved_is_covered_only_where_their_head_could_be() -> None:
    run = Run([(room(), []), stands(), *[(room((LYING, BODY), (BENCH, WOOD)), [])] * 8])
    assert run.cover[slices(LYING)].all()
    assert run.cover[slices(BENCH)][:, -25:].all()
    assert not run.cover[slices(BENCH)][:, :45].any()


def test_somebody_who_passes_in_front_does_not_end_the_cover() -> None:
    nurse = 190, 60, 350, 340
    passing = room((nurse, WOOD)), [filling(nurse, 0.9)]
    assert Run([(room(), []), stands(), *lies(8), passing, passing, *lies(1)]).cover[slices(LYING)].all()


@pytest.mark.parametrize("gain", [0.8, 0.05, (0.5, 1.0, 1.15)], ids=["exposure", "darkness", "coloured light"])
def test_nor_does_a_change_of_light(gain: float | tuple[float, ...]) -> None:
    relit: Step = (room((LYING, BODY)) * np.array(gain)).astype(np.uint8), []
    run = Run([(room(), []), stands(), *lies(8), *[relit] * 4, *lies(3)])
    assert all(union(each.detections, GRID)[slices(LYING)].all() for each in run.keyframes[8:])


@pytest.mark.parametrize(
    "steps",
    [
        [stands((left, 100, left + 30, 220)) for left in range(100, 300, 10)],
        [stands(), *[(room(), [])] * 5],
        [(room((STANDING, BODY)), [filling(STANDING, 0.6)]), *lies(8)],
    ],
    ids=["a walker who is found", "somebody who has gone", "what never was a person"],
)
def test_no_look_is_spent_on(steps: list[Step]) -> None:
    assert Run([(room(), []), *steps]).looks == 0


def test_a_passing_car_is_not_covered() -> None:
    car = [(room(((left, 150, left + 150, 220), BODY)), ()) for left in range(150, 330, 40)]
    assert not any(each.detections for each in Run([(room(), []), stands(), *car]).keyframes[2:])


def test_nothing_is_carried_over_a_cut() -> None:
    assert not Run([(room(), []), stands(), *lies(12)], cut=10).cover.any()


def test_a_moving_camera_has_no_background() -> None:
    steps: list[Step] = [(room(shift=0), []), (room((STANDING, BODY), shift=5), [posed(STANDING)])]
    steps += [(room((LYING, BODY), shift=shift), []) for shift in (10, 15, 20)]
    assert Run(steps, pan=5).looks == 0


@pytest.mark.data
@pytest.mark.slow
def test_a_man_who_lies_down_across_a_grey_room_stays_covered(data_dir: Path, tmp_path: Path) -> None:
    video = data_dir / "judge" / "clips" / "lying_on_bed.mp4"
    matrix = cv2.getRotationMatrix2D((320, 288), 0, 0.6)

    def distant(image: np.ndarray) -> np.ndarray:
        return cv2.warpAffine(image, matrix, (640, 480), borderMode=cv2.BORDER_REPLICATE)

    frames = [distant(cv2.cvtColor(each, cv2.COLOR_RGB2GRAY)) for each in frames_at(video, range(105)).values()]
    index, reference = max(references_of(data_dir, video).items())
    with analyse(written(tmp_path / "ward.mkv", np.stack([frames] * 3, -1))) as scene:
        assert cover_at(index, scene, "person")[distant(reference.labels) == 1].mean() > 0.97
