"""The embedded networks on frames that they were not trained on."""

import subprocess
import sys
from pathlib import Path

import cv2
import numpy as np
import pytest
from scripts.fidelity import frames_at

from motionveil._core.types import UInt8Array
from motionveil.analysis.analyser import Analyser
from motionveil.analysis.instances import modes_of
from motionveil.analysis.landmarks import Finder, with_landmarks
from motionveil.analysis.people import PeopleFinder, _is_free
from motionveil.networks.landmarks import LandmarkEstimator
from motionveil.scene.keypoints import VISIBLE, WRIST, Head
from motionveil.scene.scene import HEAD, Detection, grid_of, union

pytestmark = pytest.mark.data


@pytest.fixture(scope="module")
def finder() -> PeopleFinder:
    return PeopleFinder()


def labelled(data_dir: Path, clip: str, index: int) -> tuple[UInt8Array, np.ndarray]:
    if not (data_dir / "judge" / clip).is_file():
        pytest.skip(f"{data_dir} has no judge/{clip}")
    labels = cv2.imread(str(data_dir / "judge" / "fidelity" / Path(clip).stem / f"{index}.png"), cv2.IMREAD_GRAYSCALE)
    return frames_at(data_dir / "judge" / clip, [index])[index], np.asarray(labels) > 0


def found_in(finder: PeopleFinder, frame: UInt8Array) -> np.ndarray:
    mask = union(finder(np.ascontiguousarray(frame)), grid_of(*frame.shape[:2]))
    return np.asarray(cv2.resize(mask.astype(np.uint8), frame.shape[1::-1])) > 0


@pytest.mark.parametrize("turn", [0, 1, 2])
def test_a_man_on_a_bed_is_found_in_any_orientation(finder: PeopleFinder, data_dir: Path, turn: int) -> None:
    frame, man = (np.rot90(each, turn) for each in labelled(data_dir, "clips/lying_on_bed.mp4", 72))
    found = found_in(finder, frame)
    assert found[man].mean() > 0.85
    assert found[~man].mean() < 0.12  # bedding next to him is covered too, but not the room


def test_a_man_on_a_bed_is_covered_in_grey(finder: PeopleFinder, data_dir: Path) -> None:
    frame, man = labelled(data_dir, "clips/lying_on_bed.mp4", 52)
    found = found_in(finder, np.dstack([cv2.cvtColor(frame, cv2.COLOR_RGB2GRAY)] * 3))
    assert found[man].mean() > 0.85
    assert found[~man].mean() < 0.12


def test_a_man_on_a_bed_is_mostly_covered_from_across_a_ward(finder: PeopleFinder, data_dir: Path) -> None:
    """Single views are borderline. But a network that has learnt too many empty beds misses nearly all of them."""
    frame, man = labelled(data_dir, "clips/lying_on_bed.mp4", 72)
    grey, size, covered = np.dstack([cv2.cvtColor(frame, cv2.COLOR_RGB2GRAY)] * 3), frame.shape[1::-1], 0
    for image, degrees, scale in (grey, 0, 0.6), (frame, 0, 0.45), (frame, -25, 0.7), (grey, 90, 0.7), (grey, -15, 0.5):
        matrix = cv2.getRotationMatrix2D((size[0] / 2, size[1] * 0.6), degrees, scale)
        found = found_in(finder, np.asarray(cv2.warpAffine(image, matrix, size, borderMode=cv2.BORDER_REPLICATE)))
        covered += found[cv2.warpAffine(man.view(np.uint8), matrix, size) > 0].mean() > 0.75
    assert covered >= 3


@pytest.mark.parametrize("side", [1, -1])
def test_somebody_who_lies_far_away_is_covered(finder: PeopleFinder, data_dir: Path, side: int) -> None:
    path = data_dir / "wild/people/imagenet_people/n03792782_mountain_bike.jpg"
    if not path.is_file():
        pytest.skip(f"{data_dir} has no wild/people")
    found = found_in(finder, frames_at(path, [0])[0][:, ::side])[:, ::side]
    assert found[218:232, 290:350].mean() > 0.9
    assert not found[270:].any()


def test_a_man_who_sits_with_his_back_to_the_camera_is_covered(finder: PeopleFinder, data_dir: Path) -> None:
    if not (paths := sorted(data_dir.glob("judge/nyu_rooms/*/nyu_271.*"))):
        pytest.skip(f"{data_dir} has no judge/nyu_rooms")
    frame, labels = (frames_at(each, [0])[0] for each in paths)
    found, man = found_in(finder, frame), labels[..., 0] == 1
    assert found[man].mean() > 0.85
    assert found[~man].mean() < 0.03


def test_hands_are_found_and_the_table_stays(finder: PeopleFinder, data_dir: Path) -> None:
    frame, hands = labelled(data_dir, "clips/hands_closeup.mp4", 104)
    found = found_in(finder, frame)
    assert found[hands].mean() > 0.9
    assert found[~hands].mean() < 0.15


def test_a_hand_that_the_segmenter_loses_gets_a_second_look(finder: PeopleFinder, data_dir: Path) -> None:
    frame = frames_at(data_dir / "judge/clips/hands_closeup.mp4", [132])[132]
    opinion = finder.find(frame)[1]
    people, _ = finder.find(frame, opinion=opinion._replace(alone=0 * opinion.alone))
    assert union(people, opinion.grid)[opinion.person > 0.9].mean() > 0.95


def test_a_father_is_told_from_the_child_in_his_arms(finder: PeopleFinder, data_dir: Path) -> None:
    maps = finder.owners(frames_at(data_dir / "judge/clips/pexels_family.mp4", [104])[104])[1]
    points, modes = cv2.resize(maps.embeddings, (10, 10))[[3, 7, 7], [6, 8, 2]], np.array(modes_of(maps))
    face, chest, child = np.linalg.norm(points[:, None] - modes, axis=2).argmin(1)
    assert len(modes) == 2
    assert face == chest != child
    assert maps.logits[0, 0] < 0 < maps.logits[-8, -8]


@pytest.mark.parametrize("size", [(1, 1), (3, 900), (900, 3)])
def test_owners_of_odd_frames(finder: PeopleFinder, size: tuple[int, int]) -> None:
    assert all(np.isfinite(each).all() for each in finder.owners(np.zeros((*size, 3), np.uint8))[1])


@pytest.mark.parametrize("side", [-1, 1])
def test_a_large_profile_looks_the_right_way(finder: PeopleFinder, data_dir: Path, side: int) -> None:
    frame = frames_at(data_dir / "clips/arm_wrestling.mp4", [104])[104][:, ::side].copy()
    wrestler = min(finder(frame), key=lambda each: side * (each.box[0] + each.box[2]))
    head = Finder.of(frame, LandmarkEstimator()).with_profile(wrestler).head
    assert head is not None
    assert side * Head(*head).ahead_x > 0.7


def test_small_players_are_found_one_by_one(finder: PeopleFinder, data_dir: Path) -> None:
    frame, players = labelled(data_dir, "clips/team_sport.mp4", 62)
    assert 13 <= len(finder(frame)) <= 30
    assert found_in(finder, frame)[players].mean() > 0.8


def test_people_and_clicked_objects_are_found_without_torch() -> None:
    code = """
import sys
sys.modules["torch"] = None
import numpy as np, motionveil
image = np.random.default_rng(0).integers(90, 110, (96, 128, 3), np.uint8)
image[30:60, 40:80] = 200, 30, 30
extractor = motionveil.ViTEncoder("dinov2_vits14", short_side=112)
from motionveil._core.types import Point
library = motionveil.TemplateLibrary([motionveil.make_object_template("box", image, [Point(60, 45)], extractor)])
library = library.with_templates(motionveil.selective.templates.built_in_library())
settings = motionveil.Settings(filler="solid", filler_options={"colour": "black"})
result = motionveil.obfuscate_image(image, hide="person,box", library=library, settings=settings)
print(result[45, 60].max(), result[88, 5].min() > 80)
"""
    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True)
    assert done.stdout.split() == ["0", "True"]


def test_thin_raised_arms_are_covered(finder: PeopleFinder, data_dir: Path) -> None:
    frame = frames_at(data_dir / "clips" / "pexels_gym.mp4", [28])[28]
    thorough, opinion = finder.find(frame)
    for people in (thorough, finder.find(frame, opinion=opinion)[0]):
        covered = union(people, opinion.grid)
        assert covered[25, 101]  # the teacher's elbow
        assert covered[35:65, 503:523].any()  # a hand in the last row
        assert not covered[:30, 260:340].any()


def test_neighbours_do_not_cost_somebody_an_arm(finder: PeopleFinder, data_dir: Path) -> None:
    frame = frames_at(data_dir / "clips" / "pexels_gym.mp4", [8])[8]
    people = with_landmarks(finder(frame), Finder.of(frame, LandmarkEstimator()))
    teacher = max(people, key=lambda each: np.count_nonzero(each.within((140, 100, 180, 180))))
    wrists = np.array(teacher.keypoints)[WRIST : WRIST + 2]
    assert wrists[:, 2].min() >= VISIBLE
    assert np.ptp(wrists[:, 0]) > 140


def test_a_barbell_is_not_part_of_its_lifter(finder: PeopleFinder, data_dir: Path) -> None:
    covered = found_in(finder, frames_at(data_dir / "clips" / "clean_and_jerk.mp4", [0])[0])
    assert covered[110:160, 165:175].all()
    assert not covered[95:125, 100:120].any()


def test_small_faces_in_a_video_call_get_heads(finder: PeopleFinder, cases_dir: Path) -> None:
    people = Analyser(finder, LandmarkEstimator()).detect(frames_at(cases_dir / "31_call_grid.mp4", [24])[24])
    assert sum(each.head is not None for each in people) >= 6
    assert all(np.array(each.keypoints)[0, 1] > np.array(each.head)[1] for each in people if each.has_joints)


def test_the_head_of_a_man_on_a_bed_is_named(finder: PeopleFinder, data_dir: Path) -> None:
    people = finder(frames_at(data_dir / "judge" / "clips" / "lying_on_bed.mp4", [104])[104])
    assert any(np.isin(each.within((164, 160, 172, 168)), HEAD).any() for each in people)


def test_the_wheels_of_a_passing_car_are_no_people(finder: PeopleFinder, data_dir: Path) -> None:
    frame = frames_at(data_dir / "judge" / "clips" / "pexels_seg.mp4", [69])[69]
    people, _ = finder.find(frame, [(158, 202, 174, 218)])
    assert not union(people, grid_of(*frame.shape[:2]))[195:225, 150:180].any()


@pytest.mark.parametrize(("top", "score", "is_free"), [(10, 0.4, True), (10, 0.9, False), (0, 0.4, False)])
def test_only_an_uncertain_find_in_full_view_may_be_the_legs_of_somebody_who_lies(
    top: int, score: float, is_free: bool
) -> None:
    found = Detection(20, top, np.ones((20, 40), np.uint8), score)
    assert _is_free((20, 5, 90, 30), [found], (100, 100)) == is_free
