"""A head that leaves the frame for a moment does not stick to its edge."""

from __future__ import annotations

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
from motionveil.scene.keypoints import SHOULDER
from motionveil.scene.scene import Detection, Keyframe

from .test_following import swaying
from .test_persistence import walker
from .test_plausibility import standing

PLACES = [*[0] * 6, -30, -60, -80, -90, -90, -80, -60, -30, *[0] * 6]  # the head is at 70 more
OUT = range(8, 12)


def at(place: int, eyes: float = 0.5) -> Detection:
    head = np.array(standing(eyes=eyes).head)
    head[0] += place
    return replace(walker(left=place), head=head)


def panned(meanwhile: Detection, places: Sequence[int] = PLACES) -> list[Keyframe]:
    """A pan away from somebody and back. meanwhile: what is found while their head is out of view."""
    return swaying([meanwhile if n in OUT else at(place) for n, place in enumerate(PLACES)], places, ())


@pytest.mark.parametrize("is_squeezed", [True, False])
def test_a_head_leaves_the_frame_and_returns(is_squeezed: bool) -> None:
    meanwhile = at(-62, eyes=1) if is_squeezed else standing().shifted(-80, 25)
    people = [each.detections[0] for each in smoothed(panned(meanwhile), Tuning())]
    assert [np.array(each.head)[0] - 70 for each in people] == pytest.approx(PLACES, abs=3)
    for person in (people[each] for each in OUT):  # in case the flow is wrong
        assert np.array(person.former_head)[0] == pytest.approx(9, abs=1.5)
        assert person.within((0, 27, 19, 38)).all()


def test_squeezed_joints_are_covered_and_give_way_to_those_that_flow_has_moved() -> None:
    squeezed = at(-62, eyes=1)
    person = [*smoothed(panned(squeezed), Tuning())][9].detections[0]
    assert np.array(person.keypoints)[SHOULDER, 0] == pytest.approx(55 + PLACES[9], abs=3)
    assert any(np.array_equal(each, np.array(squeezed.keypoints)) for each in person.poses)


@pytest.mark.parametrize("meanwhile", [at(-62), replace(at(-62, eyes=1), turn=np.zeros(3, np.float32))])
def test_flow_does_not_overrule_a_head_that_is_seen(meanwhile: Detection) -> None:
    assert [*with_exits(panned(meanwhile))][9].detections == (meanwhile,)


def test_one_view_is_not_enough() -> None:
    keyframes = panned(meanwhile := at(-62, eyes=1))
    assert [*with_exits(keyframes[:12])][9].detections == (meanwhile,)
    keyframes[12] = replace(keyframes[12], flows=None)  # a cut
    assert [*with_exits(keyframes)][9].detections == (meanwhile,)


def test_what_passes_in_front_of_a_head_does_not_carry_it_out() -> None:
    passing = [*PLACES[:8], *range(-100, -580, -40)]
    assert [*with_exits(panned(meanwhile := at(-62, eyes=1), passing))][10].detections == (meanwhile,)


@pytest.mark.data
@pytest.mark.slow
def test_a_signer_s_head_is_not_drawn_when_the_camera_pans_off_it(data_dir: Path, tmp_path: Path) -> None:
    with av.open(tmp_path / "pan.mp4", "w") as output:
        stream = output.add_stream("h264", 25)
        stream.width, stream.height = 260, 480
        for index, frame in frames_at(data_dir / "clips" / "asl" / "book.mkv", range(56)).items():
            left = round(170 + 210 * np.sin(np.pi * np.clip((index - 10) / 36, 0, 1)) ** 2)  # her head is at 300
            output.mux(stream.encode(av.VideoFrame.from_ndarray(frame[:, left : left + 260].copy(), "rgb24")))
        output.mux(stream.encode())
    with motionveil.analyse(tmp_path / "pan.mp4") as scene:
        away = (each for each in scene.keyframes() if 25 <= each.index <= 31)
        heads = [person.head for each in away for person in each.detections if person.head is not None]
    assert heads
    assert all(head[0] < -head[2] for head in heads)
