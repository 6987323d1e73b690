"""A head that leaves the frame does not stick to its edge."""

from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

import av
import numpy as np
import pytest
from scripts.fidelity import frames_at

import motionveil
from motionveil.analysis.exits import with_exits
from motionveil.analysis.smoothing import smoothed
from motionveil.analysis.tuning import Tuning
from motionveil.scene.frames import Subject
from motionveil.scene.keypoints import Head
from motionveil.scene.scene import HEAD, Detection, Keyframe, cropped

from .test_following import swaying
from .test_persistence import walker
from .test_plausibility import standing
from .test_smoothing import TORSO, keyframes_of

PLACES = [*[0] * 6, -30, -60, -80, -90, -90, -80, -60, -30, *[0] * 6]  # the head is at 70 more
OUT = range(8, 12)


def at(place: int, eyes: float = 0.5) -> Detection:
    head = np.array(standing(eyes=eyes).head)
    head[0] += place
    return replace(walker(left=place), head=head)


def panned(meanwhile: Detection, places: Sequence[int] = PLACES) -> list[Keyframe]:
    """A pan away from somebody and back. meanwhile: what is found while their head is out of view."""
    return swaying([meanwhile if n in OUT else at(place) for n, place in enumerate(PLACES)], places, ())


def test_a_head_leaves_the_frame_and_returns() -> None:
    people = [each.detections[0] for each in smoothed(panned(at(-62, eyes=1)), Tuning())]
    assert [np.array(each.head)[0] - 70 for each in people] == pytest.approx(PLACES, abs=3)
    for person in (people[each] for each in OUT):  # in case the flow is wrong
        assert np.array(person.former_head)[0] == pytest.approx(9, abs=1.5)
        assert person.within((0, 27, 19, 38)).all()


def exited(keyframes: Sequence[Keyframe], index: int = 9) -> Detection:
    return [*with_exits(keyframes, keyframes)][index].detections[0]


def test_only_the_head_moves() -> None:
    person = exited(panned(squeezed := at(-62, eyes=1)))
    assert np.array(person.head)[0] == pytest.approx(70 + PLACES[9])
    assert person.keypoints is squeezed.keypoints
    assert np.array_equal(person.within(squeezed.box), squeezed.cells)


@pytest.mark.parametrize("meanwhile", [at(-62), replace(at(-62, eyes=1), turn=np.zeros(3, np.float32))])
def test_flow_does_not_overrule_a_head_that_is_confirmed(meanwhile: Detection) -> None:
    assert exited(panned(meanwhile)) is meanwhile


def test_one_view_is_not_enough() -> None:
    keyframes = panned(meanwhile := at(-62, eyes=1))
    assert exited(keyframes[:12]) is meanwhile
    keyframes[12] = replace(keyframes[12], flows=None)  # a cut
    assert exited(keyframes) is meanwhile


def test_what_passes_in_front_of_a_head_does_not_carry_it_out() -> None:
    passing = [*PLACES[:8], *range(-100, -580, -40)]
    assert exited(panned(meanwhile := at(-62, eyes=1), passing), 10) is meanwhile


def test_between_keyframes_each_path_from_a_head_or_a_former_one_is_covered() -> None:
    views = [replace(at(place), former_head=at(former).head) for place, former in ((0, 10), (100, 40))]
    copies = Subject(views, (0.5, 0.5)).with_former_head()
    assert sorted(np.array(each.head())[0] - 70 for each in copies) == pytest.approx([20, 25, 55])


def bust(x: int, top: int, head: Head) -> Detection:
    """What the frame shows of a head of 36 by 44 cells on a wide trunk, and the head that networks find in that."""
    cells = np.zeros((400, 400), np.uint8)
    cells[top : top + 44, 82 + x : 118 + x], cells[top + 44 :, 60 + x : 140 + x] = HEAD[0], TORSO
    person = cropped(cells[:200, 100:300], (0, 0, 200, 200), 0.9)
    assert person
    return replace(person, track=1, number=1, head=np.array(head, np.float32))


@pytest.mark.parametrize("side", [-1, 1])
@pytest.mark.parametrize(("eyes", "x", "ahead"), [(1, 110, 1), (0.5, 95, 0)], ids=["unseen", "confirmed"])
def test_a_head_that_walks_out_goes_with_its_silhouette_and_keeps_its_turn(
    side: int, eyes: float, x: float, ahead: float
) -> None:
    before = bust(100 + 60 * side, 60, Head(100 + 60 * side, 82, 20, 0, 1, side, 0, 0))
    squeezed = bust(100 + 110 * side, 60, Head(100 + 95 * side, 82, 20, 0, 1, 0, 0, -1, eyes))
    person = exited(keyframes_of([before, squeezed]), 1)
    assert np.array(person.head)[[0, 1, 5]] == pytest.approx([100 + side * x, 82, side * ahead], abs=0.1)
    assert person.former_head is (None if eyes < 1 else squeezed.head)


@pytest.mark.parametrize(("x", "is_taken"), [(195, True), (178, False)], ids=["with a former head", "wholly in view"])
def test_a_head_stays_if_it_would_lose_its_cover_or_is_not_cut(x: int, is_taken: bool) -> None:
    person = bust(210, 60, Head(x, 82, 20, 0, 1, 0, 0, -1))
    person = replace(person, former_head=standing().head if is_taken else None)
    assert exited(keyframes_of([person]), 0) is person


def test_the_turn_of_a_head_is_not_taken_from_another_shot() -> None:
    people = [bust(160, 60, Head(160, 82, 20, 0, 1, 1, 0, 0)), bust(190, 60, Head(190, 82, 20, 0, 1, 0, 0, -1))]
    keyframes = [replace(each, flows=None) for each in keyframes_of(people)]
    assert np.array_equal(np.array(exited(keyframes, 1).head), np.array(people[1].head))


@pytest.mark.parametrize(("later", "radius"), [(100, 15), (154, 11)], ids=["rises", "stays"])
def test_a_head_that_rises_into_the_frame_is_as_large_as_its_parts(later: int, radius: float) -> None:
    people = [bust(100, top, Head(100, top + 14, 11, 0, 1, 0, 0, 1)) for top in (154, later)]
    assert np.array(exited(keyframes_of(people), 0).head)[1:3] == pytest.approx([157 + radius, radius])


@pytest.mark.parametrize(
    ("rows", "score", "eyes", "has_head"),
    [(46, 0.5, 1, False), (80, 0.5, 1, True), (46, 0.8, 1, True), (46, 0.5, 0.5, True)],
)
def test_an_uncertain_head_without_a_body_is_a_plain_shape(
    rows: int, score: float, eyes: float, has_head: bool
) -> None:
    whole = bust(100, 20, Head(100, 42, 20, 0, 1, 0, 0, -1, eyes))
    keyframes = [*smoothed(keyframes_of([replace(whole, cells=whole.cells[:rows], score=score)] * 12), Tuning())]
    assert {each.detections[0].head is not None for each in keyframes} == {has_head}
    assert keyframes[5].detections[0].within((78, 40, 122, 44)).all() != has_head


@pytest.mark.data
@pytest.mark.slow
def test_a_signer_s_head_is_not_drawn_when_the_camera_pans_off_it(data_dir: Path, tmp_path: Path) -> None:
    with av.open(tmp_path / "pan.mp4", "w") as output:
        stream = output.add_stream("h264", 25)
        stream.cctx.width, stream.cctx.height = 260, 480
        for index, frame in frames_at(data_dir / "clips" / "asl" / "book.mkv", range(56)).items():
            left = round(170 + 210 * np.sin(np.pi * np.clip((index - 10) / 36, 0, 1)) ** 2)  # her head is at 300
            output.mux(stream.encode(av.VideoFrame.from_ndarray(frame[:, left : left + 260].copy(), "rgb24")))
        output.mux(stream.encode())
    with motionveil.analyse(tmp_path / "pan.mp4") as scene:
        away = (each for each in scene.keyframes() if 25 <= each.index <= 31)
        heads = [person.head for each in away for person in each.detections if person.head is not None]
    assert heads
    assert all(head[0] < -head[2] for head in heads)
