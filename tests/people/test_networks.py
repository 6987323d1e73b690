"""The embedded networks find people and their joints in real pictures."""

from __future__ import annotations

from pathlib import Path

import numpy as np
import pytest

import motionveil
from motionveil import ops
from motionveil.detection.people import PersonDetector, PoseEstimator, Square, decoded, fused, overlap
from motionveil.people import People, box_of
from motionveil.pipeline.people_list import list_people
from motionveil.pipeline.runner import Window


def test_cells_belong_to_the_person_whose_box_and_embedding_they_share() -> None:
    output = np.zeros((14, 6, 12), np.float32)
    y, x = np.mgrid[:6, :12] * 8 + 3.5
    for columns, (left, right), embedding in (
        (np.s_[:4], (0, 40), 0),
        (np.s_[4:8], (24, 64), 2),
        (np.s_[8:10], (64, 80), 9),
    ):
        output[1:5, :, columns] = np.stack([x - left, y, right - x, 48 - y])[..., columns]
        output[6, :, columns] = embedding
    output[5] = np.where(x < 80, 9, -9)
    output[0, 2, 1], output[0, 5, 1], output[0, 2, 6] = 0.8, 0.5, 0.6  # the first one twice; the third is not detected
    found = decoded(output, 0.3)
    assert found.boxes == pytest.approx(np.array([[0, 0, 40, 48, 0.8], [24, 0, 64, 48, 0.6]]))
    assert found.masks[:, 3].round().tolist() == [[1] * 4 + [0] * 8, [0] * 4 + [1] * 4 + [0] * 4]
    assert found.somebody[3].round().tolist() == [1] * 10 + [0] * 2


@pytest.mark.parametrize(("cells", "count"), [(48, 1), (12, 2)])
def test_a_smaller_input_joins_the_halves_of_large_people_only(cells: int, count: int) -> None:
    def output(side: int, *people: tuple[int, int]) -> np.ndarray[tuple[int, ...], np.dtype[np.float32]]:
        found, (y, x) = np.zeros((14, side, side), np.float32), np.mgrid[:side, :side] * 8 + 3.5
        for index, (left, right) in enumerate(people):
            found[1:5, :, left:right] = np.stack([x - 8 * left, y, 8 * right - x, 8 * side - y])[..., left:right]
            found[5:7, :, left:right] = np.array([9, 3 * index])[:, None, None]
            found[0, side // 2, (left + right) // 2] = 0.8
        return found

    half = cells // 2
    found = decoded(fused(output(cells, (0, half), (half, cells)), output(half, (0, half))), 0.3)
    assert len(found.boxes) == count
    assert found.boxes[0, 2:4] == pytest.approx([8 * cells / count, 8 * cells], rel=0.1)


@pytest.mark.data
@pytest.mark.slow
def test_a_close_up_is_one_person(data_dir: Path) -> None:
    assert len(list_people(data_dir / "clips" / "carphone_pristine.mp4")) == 1


@pytest.mark.data
def test_joints_are_on_the_person(data_dir: Path) -> None:
    with motionveil.open_source(data_dir / "clips" / "juggle_720p.mp4", start=1, end=1.1, size=360) as source:
        frame = ops.to_host(next(iter(source)).frames[0])
    found = PersonDetector()(frame)
    box, outline = found.boxes[0], max(found.outlines(0, (360, 640)), key=len)
    estimate = PoseEstimator()
    joints, certainty = estimate(frame, Square.around(box))
    again = estimate(frame, Square.of(joints)).joints
    assert certainty > 0.9
    assert overlap(box, box_of(joints)[None])[0] > 0.5
    assert np.abs(again - joints)[11:29, :2].max() < 0.15 * (box[3] - box[1])
    nose, hips, ankles = joints[0, 1], joints[23:25, 1].mean(), joints[27:29, 1].mean()
    assert nose < hips < ankles
    assert overlap(box, np.concatenate([outline.min(0), outline.max(0)])[None])[0] > 0.7
    shown = ops.fill_polygon(outline.tolist(), frame.shape[:2]) > 0
    assert 0.25 < shown.sum() / ((box[2] - box[0]) * (box[3] - box[1])) < 0.75
    assert estimate(frame[:60, :60], Square.around(np.array([0, 0, 60, 60], np.float32))).certainty < 0.5


@pytest.mark.data
def test_a_gym_has_five_people_and_later_six(data_dir: Path) -> None:
    """Two of them stand behind others."""
    found = list_people(data_dir / "clips" / "pexels_gym.mp4", window=Window(start=4, end=7))
    assert 4 <= len(found) <= 7
    assert sum(each.end - each.start > 2 for each in found) >= 4


@pytest.mark.data
def test_people_do_not_depend_on_whether_frames_are_planar(data_dir: Path) -> None:
    """Otherwise, a number from the list of people could select somebody else."""
    people, joints = People(), []
    for planar in (False, True):
        with motionveil.open_source(data_dir / "clips" / "pexels_gym.mp4", end=0.01, planar=planar) as source:
            (clip,) = people.stream(source)
        assert clip.people is not None
        joints.append(np.stack([person.joints for person in clip.people[0]]))
    np.testing.assert_array_equal(joints[0], joints[1])
