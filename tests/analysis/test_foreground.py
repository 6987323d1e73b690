"""Somebody stands in a room, lies down, and is lost. A stand-in for DINOv2 takes the darkest level for a person."""

from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

import cv2
import numpy as np
import pytest
from scripts.fidelity import cover_at, frames_at, references_of

from motionveil import analyse
from motionveil._core.types import UInt8Array
from motionveil.analysis.analyser import refine
from motionveil.analysis.foreground import Footage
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
    return replace(filling(box, 0.9), keypoints=standing().keypoints, colours=np.full(1024, 1 / 32, np.float32))


def stands(box: Box = STANDING) -> Step:
    return room((box, BODY)), [posed(box)]


def lies(count: int, *found: Detection) -> list[Step]:
    return [(room((LYING, BODY)), found)] * count


class Run:
    """The refined keyframes of some steps, five to a second.

    pans: by how many cells the picture has moved in each. unread: those whose frames cannot be read again.
    """

    def __init__(
        self, steps: Sequence[Step], pans: Sequence[float] = (), cut: int = 0, unread: Sequence[int] = ()
    ) -> None:
        self.looks, keyframes, frames = 0, list[Keyframe](), dict[float, Frame | None]()
        for index, (image, found) in enumerate(steps):
            pan = pans[index] if index < len(pans) else 0
            flows = None if index in (0, cut) else np.full((1, 72, 96, 2), (-pan / 5, 0), np.float32)
            changed = differs(image, steps[max(0, index - 1)][0], Tuning().changed_level)
            keyframes.append(Keyframe(index, (index / 5,), flows, changed, (*found,)))
            picture = np.asarray(cv2.cvtColor(image, cv2.COLOR_RGB2YCrCb))
            frames[index / 5] = None if index in unread else Frame(index, index / 5, image, picture, None, False)
        with Scene.begin(Description(None, *GRID[::-1], {PERSON: ""})) as scene:
            list(_joined([map(encoded, keyframes)], scene, Tuning()))
            refine(scene, Tuning(), Footage(lambda times: [frames[each] for each in times], self._look))
            self.keyframes = [*scene.keyframes()]
        self.covers = [union(each.detections, GRID) for each in self.keyframes]
        self.cover = self.covers[-1]

    def _look(self, image: UInt8Array, window: Box, patches: int, turn: int) -> Opinion:
        self.looks += 1
        person = (image[..., 0] <= 1.5 * BODY) * np.float32(0.3 if turn == 3 else 0.05)
        return seen(window, 0)._replace(person=person).within(window)


@pytest.mark.parametrize("found", [[], [filling((210, 190, 250, 220), 0.3)]], ids=["wholly", "but for a piece"])
@pytest.mark.parametrize("first", [[(room(), [])], []], ids=["after entering", "from the start"])
def test_somebody_who_lies_down_and_is_lost_stays_covered(first: list[Step], found: list[Detection]) -> None:
    run = Run([*first, stands(), stands(), *lies(20, *found)])
    assert run.cover[slices(LYING)].all()
    assert run.cover.sum() < 2 * filling(LYING, 0).cells.size
    assert run.looks <= 6


def test_so_is_somebody_who_was_never_found_until_they_got_up() -> None:
    covers = Run([*lies(20), stands(), stands(), stands()]).covers
    assert all(each[slices(LYING)].all() for each in covers[:20])
    assert not covers[-1][slices(LYING)][:, 60:].any()


@pytest.mark.parametrize("order", [1, -1], ids=["lying down", "getting up"])
def test_they_are_covered_on_their_way(order: int) -> None:
    way = [(210, 190 - 10 * step, 330 - 12 * step, 220 - 8 * step) for step in range(6, 0, -1)]
    steps = [(room(), []), stands(), stands(), *((room((box, BODY)), []) for box in way), *lies(8)]
    covers = Run(steps[::order]).covers[::order]
    assert all(cover[slices(box)].all() for cover, box in zip(covers[3:], [*way, *[LYING] * 8], strict=True))


@pytest.mark.parametrize("order", [1, -1], ids=["after lying down", "before getting up"])
def test_a_sleeper_who_turns_over_much_later_stays_covered(order: int) -> None:
    boxes = [LYING] * 160 + [(210, 190 - step, 330, 220 - step) for step in (8, 16, 24, 32, *[40] * 8)]
    steps = [(room(), []), stands(), *((room((box, BODY)), []) for box in boxes)]
    covers = Run(steps[::order]).covers[::order]
    assert all(cover[slices(box)].all() for cover, box in zip(covers[2:], boxes, strict=True))
    assert not covers[-1][slices(LYING)].any()


def test_somebody_is_followed_who_has_lost_their_joints_first() -> None:
    shape: Step = room((STANDING, BODY)), [filling(STANDING, 0.9)]
    assert Run([(room(), []), stands(), shape, shape, *lies(8)]).cover[slices(LYING)].all()


def test_the_cover_gets_a_track_of_its_own_and_no_figure() -> None:
    keyframes = Run([(room(), []), stands(), stands(), *lies(30)]).keyframes
    (before,), (sliver,) = (each.detections for each in keyframes[-2:])
    assert sliver.within(LYING).all()
    assert (sliver.label, sliver.number, sliver.is_glimpse) == (PERSON, 0, True)
    assert before.track == sliver.track > keyframes[2].detections[0].track


def test_what_they_leave_behind_is_shown_once_they_are_found_again() -> None:
    coat = 230, 190, 330, 220
    back: Step = room((coat, BODY), (STANDING, BODY)), [posed(STANDING)]
    covers = Run([(room(), []), stands(), stands(), *lies(8), *[back] * 12]).covers
    assert covers[6][slices(LYING)].all()
    assert not covers[-1][slices(coat)][:, 30:].any()


def test_a_shadow_on_a_patterned_floor_is_no_foreground() -> None:
    steps, shadow = [(room(), []), stands(), *((room((LYING, BODY)), []) for _ in range(8))], (210, 220, 330, 300)
    for index, (image, _) in enumerate(steps):
        image[slices(shadow)] = (0.6 if index > 1 else 1) * (130 + 60 * (np.arange(120) // 4 % 2))[:, None]
    cover = Run(steps).cover
    assert cover[slices(LYING)].all()
    assert not cover[slices(shadow)][16:-16, 16:-16].any()


def test_a_thing_that_they_have_moved_becomes_background() -> None:
    moved, passing = ((room((LYING, level)), list[Detection]()) for level in (WOOD, WOOD + 20))
    run = Run([(room(), []), stands(), *[moved] * 160, *[passing] * 5])
    assert run.looks == 3


def test_frames_that_cannot_be_read_do_not_end_the_cover() -> None:
    covers = Run([(room(), []), stands(), *lies(14)], unread=[10, 11, 15]).covers
    assert all(each[slices(LYING)].all() for each in covers[2:])


def test_the_cover_moves_along_when_the_camera_is_bumped() -> None:
    steps = [(room(), []), stands(), *lies(8), *[(np.roll(room((LYING, BODY)), 20, 1), [])] * 8]
    assert all(each[190:220, 230:350].all() for each in Run(steps, pans=[0] * 10 + [20]).covers[10:])


def test_one_of_two_sleepers_stays_covered_when_the_other_has_gone() -> None:
    other, bed = (40, 100, 70, 220), (20, 190, 140, 220)
    upright = room((STANDING, BODY), (other, BODY)), [posed(STANDING), posed(other)]
    steps = [(room(), []), upright, upright, *[(room((LYING, BODY), (bed, BODY)), [])] * 12, *lies(15)]
    cover = Run(steps).cover
    assert cover[slices(LYING)].all()
    assert not cover[slices(bed)].any()


def test_the_cover_ends_when_the_place_looks_empty() -> None:
    assert not Run([(room(), []), stands(), *lies(8), (room(), [])]).cover.any()


def test_so_it_does_if_the_place_was_never_seen_empty() -> None:
    steps = [*lies(2, posed(LYING)), *lies(8), *[(room(), [])] * 12]
    assert [bool(each.detections) for each in Run(steps).keyframes[6::15]] == [True, False]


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
    assert all(each[slices(LYING)].all() for each in run.covers[2:])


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
    assert not any(each[:, 240:].any() for each in Run([(room(), []), stands(), *car]).covers)


def test_nor_is_one_that_passes_in_front_of_a_sleeper() -> None:
    car = [(room((LYING, BODY), ((left, 110, left + 200, 230), WOOD)), ()) for left in range(80, 280, 40)]
    run = Run([(room(), []), stands(), *lies(8), *car, *lies(8)])
    assert run.cover[slices(LYING)].all()
    assert not any(each[110:170, 245:].any() for each in run.covers)


def test_a_sleeper_stays_covered_while_a_car_hides_a_part_of_them() -> None:
    car = [(room((LYING, BODY), ((x, 130, x + 170, 205), WOOD + x % 60)), ()) for x in range(100, 340, 30)]
    covers = Run([(room(), []), stands(), *lies(8), *car, *lies(8)]).covers
    assert all(each[205:220, 210:330].all() for each in covers[2:])


def test_so_does_somebody_who_lies_down_beside_traffic() -> None:
    traffic = [(room((LYING, BODY), ((0, 150, 480, 188), WOOD + 30 * (index % 2))), ()) for index in range(8)]
    assert all(each[slices(LYING)].all() for each in Run([(room(), []), stands(), *traffic, *lies(8)]).covers[2:])


@pytest.mark.parametrize(
    ("first", "others"),
    [(STANDING, []), ((200, 0, 230, 220), [posed((20, 20, 32, 60))]), ((170, 0, 260, 220), [])],
    ids=["in full view", "up to the top, behind somebody small", "headless"],
)
def test_the_way_of_somebody_is_covered_who_rests_only_briefly(first: Box, others: list[Detection]) -> None:
    way = [(210, 190 - 10 * step, 330 - 12 * step, 220 - 8 * step) for step in range(6, 0, -1)]
    steps = [(room(), []), stands(first), *((room((box, BODY)), []) for box in way), *lies(5), *[(room(), [])] * 7]
    covers = Run([(image, [*found, *others]) for image, found in steps]).covers
    assert all(cover[slices(box)].all() for cover, box in zip(covers[2:], way, strict=False))


@pytest.mark.parametrize(
    "shifts",
    [
        [0] * 10 + [0, 8, 16, 24, 32, 40, 32, 24, 16, 8] * 3 + [0] * 4 + [8, 16, 24],
        [each for each in (0, 25, 50, 75, 50, 25, 0, 25, 50) for _ in range(5)],
    ],
    ids=["hardly pausing", "once a second"],
)
def test_somebody_restless_stays_covered(shifts: list[int]) -> None:
    boxes = [(210, 190 + each, 330, 220 + each) for each in shifts]
    covers = Run([(room(), []), stands(), *((room((box, BODY)), []) for box in boxes)]).covers
    assert all(cover[slices(box)].all() for cover, box in zip(covers[2:], boxes, strict=True))


def test_what_had_joints_once_but_never_convinced_is_not_covered_for_long() -> None:
    bottle = replace(posed(STANDING), score=0.3)
    image = room((STANDING, BODY))
    assert not Run([(image, [bottle]), *[(image, [])] * 20]).cover.any()


def test_nothing_is_carried_over_a_cut() -> None:
    assert not Run([(room(), []), stands(), *lies(12)], cut=10).cover.any()


def test_a_moving_camera_has_no_background() -> None:
    steps: list[Step] = [(room(shift=0), []), (room((STANDING, BODY), shift=5), [posed(STANDING)])]
    steps += [(room((LYING, BODY), shift=shift), []) for shift in (10, 15, 20)]
    assert Run(steps, pans=[5] * 5).looks == 0


@pytest.mark.data
@pytest.mark.slow
@pytest.mark.parametrize("order", [1, -1], ids=["lies down", "gets up"])
def test_a_man_across_a_grey_room_stays_covered(data_dir: Path, tmp_path: Path, order: int) -> None:
    video = data_dir / "judge" / "clips" / "lying_on_bed.mp4"
    matrix = cv2.getRotationMatrix2D((320, 288), 0, 0.6)

    def distant(image: np.ndarray) -> np.ndarray:
        return cv2.warpAffine(image, matrix, (640, 480), borderMode=cv2.BORDER_REPLICATE)

    frames = [distant(cv2.cvtColor(each, cv2.COLOR_RGB2GRAY)) for each in frames_at(video, range(105)).values()]
    body = distant(max(references_of(data_dir, video).items())[1].labels) == 1
    with analyse(written(tmp_path / "ward.mkv", np.stack([frames[::order]] * 3, -1))) as scene:
        shares = [cover_at(index, scene, "person")[body].mean() for index in range(105)[::order][60:]]
    assert min(shares) > 0.97
