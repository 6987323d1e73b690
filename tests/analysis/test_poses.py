"""The second look with the real pose network, at a real person whose first pose is spoilt."""

from dataclasses import replace
from pathlib import Path

import cv2
import numpy as np
import pytest
from scripts.fidelity import frames_at

from motionveil.analysis.analyser import Analyser
from motionveil.analysis.landmarks import Finder
from motionveil.analysis.people import PeopleFinder
from motionveil.analysis.poses import SecondLook
from motionveil.analysis.poses.adoption import completed_by, with_former
from motionveil.analysis.poses.cutouts import cut_out, lacks_pose
from motionveil.analysis.poses.fusion import Fusion
from motionveil.analysis.poses.grafting import with_limbs_of
from motionveil.analysis.poses.looks import JOINTS, SIDE, look_at
from motionveil.analysis.poses.truncation import Continuation
from motionveil.analysis.squares import square_of_body
from motionveil.networks.dinov2 import PersonClassifier
from motionveil.networks.landmarks import LandmarkEstimator
from motionveil.scene.keypoints import (
    ANKLE,
    BODY,
    ELBOW,
    HANDS,
    HIP,
    KNEE,
    VISIBLE,
    WRIST,
    mirrored,
    reach_of,
    with_sides_of,
)
from motionveil.scene.scene import FRINGE, HEAD, Detection, Keyframe, cropped, whole
from motionveil.video import read_picture

Seen = tuple[Detection, Finder]


@pytest.fixture(scope="module")
def seen(data_dir: Path) -> Seen:
    """Somebody who stands in plain view, with room around them."""
    frame = frames_at(data_dir / "judge/clips/ta_chi.mp4", [209])[209]
    frame, estimator = np.pad(frame, ((len(frame) // 5,) * 2, (0, 0), (0, 0)), "edge"), LandmarkEstimator()
    person = max(Analyser(PeopleFinder(), estimator).detect(frame), key=lambda each: each.cells.size)
    return person, Finder.of(frame, estimator)


def looked_at(finder: Finder, *people: Detection) -> Detection:
    keyframe = Keyframe(0, (0.0,), None, np.zeros(finder.grid, bool), people)
    return SecondLook(lambda *_: [3.0] * 3)(keyframe, finder).detections[0]


def error(found: Detection, truth: np.ndarray) -> float:
    """The mean distance of the main joints, in upper arms."""
    offsets = (with_sides_of(np.array(found.keypoints), truth) - truth)[JOINTS, :2]
    return float(np.linalg.norm(offsets, axis=1).mean()) / reach_of(truth)


def folded(person: Detection) -> Detection:
    """Somebody without shins, whose joints are squeezed into the rest."""
    keypoints, cells = np.array(person.keypoints), person.cells.copy()
    cells[int(keypoints[KNEE, 1]) - person.top :] = 0
    keypoints[BODY, 1] += 0.3 * (keypoints[0, 1] - keypoints[BODY, 1])
    return replace(person, keypoints=keypoints, cells=cells)


def ankle_of(person: Detection) -> tuple[int, int, int, int]:
    x, y = np.array(person.keypoints)[ANKLE, :2].astype(int).tolist()
    return x, y, x + 1, y + 1


def test_a_look_in_the_mirror_has_the_same_sides_and_silhouette(seen: Seen) -> None:
    square = square_of_body(np.array(seen[0].keypoints), SIDE)
    one, two = (look_at(square, seen[1], in_mirror=each) for each in (False, True))
    offsets = abs(one.pose.joints - two.pose.joints)[:33, :2] / reach_of(one.keypoints)
    assert offsets.max() < 0.6
    assert offsets[:11].max() < 0.15
    assert (one.silhouette & two.silhouette).sum() > 0.9 * one.silhouette.sum()


def test_a_true_pose_stays(seen: Seen) -> None:
    assert looked_at(seen[1], seen[0]) is seen[0]


def test_a_folded_body_gets_its_joints_and_shins_back_and_loses_no_cover(seen: Seen) -> None:
    (person, finder), truth = seen, np.array(seen[0].keypoints)
    found = looked_at(finder, wrong := folded(person))
    assert error(found, truth) < 0.15 < 0.3 < error(wrong, truth)
    assert found.silhouette_in(ankle_of(person))
    assert found.doubted is wrong.keypoints
    assert found.head is wrong.head
    assert found.within(wrong.box)[wrong.cells > 0].all()


def test_nobody_gains_cells_in_the_margin_of_a_neighbour(seen: Seen) -> None:
    (person, finder), ankle = seen, ankle_of(seen[0])
    look = look_at(square_of_body(np.array(person.keypoints), SIDE), finder)
    neighbour = Detection(ankle[0] + 4, ankle[1], np.full((9, 9), FRINGE, np.uint8), 0.9)
    assert not completed_by(look, folded(person), [neighbour]).within(ankle)


def test_new_joints_must_lead_to_a_confirmed_face(seen: Seen) -> None:
    face = np.array([20, 20, 9, 0, 1, 0, 0, -1, 0.5, 0], np.float32)
    assert not looked_at(seen[1], replace(folded(seen[0]), head=face)).silhouette_in(ankle_of(seen[0]))


def test_of_two_former_poses_the_likelier_stays_covered_as_limbs(seen: Seen) -> None:
    former = replace(folded(seen[0]), doubted=np.array(seen[0].keypoints))
    found = with_former(folded(seen[0]), former, seen[1].grid)
    assert found.doubted is former.keypoints
    assert found.within(ankle_of(seen[0])) == FRINGE


def turned(seen: Seen, degrees: float) -> tuple[Detection, Finder, np.ndarray]:
    """The same picture at an angle: somebody uncertain without landmarks, its finder, and the true keypoints."""
    (person, finder), truth = seen, np.array(seen[0].keypoints)
    matrix = cv2.getRotationMatrix2D(truth[JOINTS, :2].mean(0).tolist(), degrees, 0.9)
    cells = cv2.warpAffine(person.within(whole(finder.grid)), matrix, finder.grid[::-1], flags=cv2.INTER_NEAREST)
    truth[:, :2] = truth[:, :2] @ matrix[:, :2].T + matrix[:, 2]
    shape = cropped(cells, whole(finder.grid), 0.45)
    assert shape is not None
    return shape, Finder.of(cv2.warpAffine(finder.picture, matrix, finder.grid[::-1]), finder.estimator), truth


@pytest.mark.parametrize("degrees", [55, 130, 250])
def test_whoever_tumbles_gets_their_joints(seen: Seen, degrees: int) -> None:
    person, finder, truth = turned(seen, degrees)
    assert error(looked_at(finder, person), truth) < 0.35


def test_a_shape_without_a_body_gets_no_joints_and_fewer_searches(seen: Seen, monkeypatch: pytest.MonkeyPatch) -> None:
    person, finder, _ = turned(seen, 90)
    assert looked_at(replace(finder, image=np.full_like(finder.image, 128)), person) is person
    index, searches, second_look = 0, list[int](), SecondLook(lambda *_: [])
    monkeypatch.setattr("motionveil.analysis.poses.at_any_angle", lambda *_: searches.append(index))
    for index in range(13):
        second_look(Keyframe(index, (index / 5,), None, np.zeros(finder.grid, bool), (person,)), finder)
    assert searches == [0, 1, 2, 3, 4, 8, 12]


def test_a_cut_out_shows_the_pose_of_somebody_in_the_dark(seen: Seen) -> None:
    (person, finder), truth = seen, np.array(seen[0].keypoints)
    lost = replace(person, keypoints=None)
    assert [lacks_pose(each, finder.grid) for each in (person, lost)] == [False, True]
    look = cut_out(lost, truth, replace(finder, image=finder.image // 8))
    assert look is not None
    assert error(replace(lost, keypoints=look.keypoints[:, :4]), truth) < 0.2


def beheaded(seen: Seen) -> tuple[Detection, Finder, np.ndarray]:
    """Like `turned`, in a picture that begins at their chest."""
    (person, finder), truth = seen, np.array(seen[0].keypoints)
    top = int(0.75 * truth[:2, 1].mean() + 0.25 * truth[HIP, 1])
    truth[:, 1] -= top
    finder = replace(
        finder, image=finder.image[round(finder.scale * top) :], grid=(finder.grid[0] - top, finder.grid[1])
    )
    rest = cropped(person.shifted(0, -top).within(whole(finder.grid)), whole(finder.grid), 0.8)
    assert rest is not None
    return rest, finder, truth


def continued(finder: Finder, *people: Detection) -> tuple[Detection, ...]:
    keyframe = Keyframe(0, (0.0,), None, np.zeros(finder.grid, bool), people)
    return Continuation(lambda *_: [3.0] * 3)(keyframe, finder).detections


def error_of_legs(found: Detection, truth: np.ndarray) -> float:
    """Like `error`, from hips to ankles."""
    offsets = (with_sides_of(np.array(found.keypoints), truth) - truth)[HIP : ANKLE + 2, :2]
    return float(np.linalg.norm(offsets, axis=1).mean()) / reach_of(truth)


def test_somebody_whose_head_is_above_the_frame_gets_their_true_legs(seen: Seen) -> None:
    """Paint would bend these."""
    rest, finder, truth = beheaded(seen)
    hair = replace(rest, cells=rest.silhouette * np.uint8(HEAD[0]))
    found, *others = continued(finder, rest, seen[0], hair)
    assert found.is_truncated
    assert error_of_legs(found, truth) < 0.2
    assert others == [seen[0], hair]


def test_a_painted_head_reveals_legs_that_are_missed_without_it(data_dir: Path, seen: Seen) -> None:
    frame, estimator = read_picture(data_dir / "wild/people/bike_helmets/BikesHelmets171.jpg"), seen[1].estimator
    person = min(Analyser(PeopleFinder(), estimator).detect(frame), key=lambda each: abs(each.left - 328))
    rest, finder, truth = beheaded((person, Finder.of(frame, estimator)))
    (found,) = continued(finder, rest)
    assert found.is_truncated
    assert error_of_legs(found, truth) < 0.4


@pytest.fixture(scope="module")
def classifier() -> PersonClassifier:
    return PersonClassifier()


def fused(classifier: PersonClassifier, finder: Finder, *keyframes: list[Detection]) -> Detection:
    """The first person in the last of some keyframes."""
    fusion, still = Fusion(classifier.joints, classifier.probe), np.zeros(finder.grid, bool)
    return [fusion(Keyframe(0, (0.0,), None, still, tuple(each)), finder) for each in keyframes][-1].detections[0]


def with_wrong_limb(person: Detection, first: int) -> Detection:
    """Somebody without fingers, whose limb from an elbow or a knee on points the opposite way."""
    keypoints, limb = np.array(person.keypoints), np.s_[first : HIP if first < HIP else BODY.stop : 2]
    keypoints[limb, :2], keypoints[BODY.stop :] = 2 * keypoints[first - 2, :2] - keypoints[limb, :2], 0
    return replace(person, keypoints=keypoints)


def test_fusion_leaves_a_true_pose(seen: Seen, classifier: PersonClassifier) -> None:
    assert error(fused(classifier, seen[1], [seen[0]]), np.array(seen[0].keypoints)) < 0.02


def test_fusion_draws_a_knee_towards_its_place_and_keeps_the_other_covered(
    seen: Seen, classifier: PersonClassifier
) -> None:
    keypoints, truth = np.array(seen[0].keypoints), np.array(seen[0].keypoints)
    keypoints[KNEE, 0] += 0.4 * reach_of(truth)
    found = fused(classifier, seen[1], [replace(seen[0], keypoints=keypoints)])
    assert abs(np.array(found.keypoints) - truth)[KNEE, 0] < 0.3 * reach_of(truth)
    assert any(np.array_equal(each, keypoints) for each in np.array(found.discarded))


@pytest.mark.parametrize("degrees", [0, 50])
def test_fusion_finds_lost_joints_but_only_of_a_known_person(
    seen: Seen, classifier: PersonClassifier, degrees: int
) -> None:
    shape, finder, truth = turned(seen, degrees)
    assert error(fused(classifier, finder, [seen[0]], [shape]), truth) < 0.35
    assert fused(classifier, finder, [shape]) is shape


@pytest.mark.parametrize("first", [ELBOW, KNEE])
def test_fusion_moves_a_wrong_limb_whose_place_stays_covered(
    seen: Seen, classifier: PersonClassifier, first: int
) -> None:
    found = fused(classifier, seen[1], [wrong := with_wrong_limb(seen[0], first)])
    assert error(found, truth := np.array(seen[0].keypoints)) < 0.1 < 0.3 < error(wrong, truth)
    assert any(np.array_equal(each, np.array(wrong.keypoints)) for each in found.poses)


def test_fusion_moves_no_arm_away_from_its_fingers(seen: Seen, classifier: PersonClassifier) -> None:
    keypoints = np.array(with_wrong_limb(seen[0], ELBOW).keypoints)
    keypoints[HANDS[0]] = keypoints[WRIST]
    found = np.array(fused(classifier, seen[1], [replace(seen[0], keypoints=keypoints)]).keypoints)
    assert np.array_equal(found[[ELBOW, WRIST]], keypoints[[ELBOW, WRIST]])


def test_fusion_adds_no_arm_whose_hand_is_hidden_or_a_neighbours(seen: Seen, classifier: PersonClassifier) -> None:
    keypoints, cells = np.array(seen[0].keypoints), seen[0].cells.copy()
    keypoints[WRIST, 2], keypoints[BODY.stop :] = 0.1, 0
    person, neighbour = (
        replace(seen[0], keypoints=keypoints),
        Detection(0, 0, cells[:1, :1], 0.9, keypoints=seen[0].keypoints),
    )
    beyond = 1.4 * keypoints[WRIST, :2] - 0.4 * keypoints[ELBOW, :2] - person.box[:2]
    cv2.circle(cells, beyond.astype(int).tolist(), round(0.55 * reach_of(keypoints)), 0, cv2.FILLED)
    results = (
        fused(classifier, seen[1], each) for each in ([person], [person, neighbour], [replace(person, cells=cells)])
    )
    assert [np.array(each.keypoints)[WRIST, 2] >= VISIBLE for each in results] == [True, False, False]


def test_fusion_replaces_a_misplaced_body_unless_it_has_a_face(seen: Seen, classifier: PersonClassifier) -> None:
    (person, finder), truth = seen, np.array(seen[0].keypoints)
    keypoints, head = np.pad(truth[BODY], ((0, 42), (0, 0))), np.array(person.head)
    keypoints[BODY, 1] += 1.3 * reach_of(truth)
    head[1], head[-2] = head[1] + 1.3 * reach_of(truth), 1
    found = fused(classifier, finder, [wrong := replace(person, keypoints=keypoints, head=head)])
    assert error(found, truth) < 0.35
    assert found.former_head is head
    assert np.array_equal(np.array(found.discarded)[-1], keypoints)
    head[-2] = 0.5
    assert (found := fused(classifier, finder, [wrong])).head is head
    assert error(found, keypoints) < 0.2


def test_fusion_moves_a_head_off_the_chest_but_not_onto_a_neighbours(seen: Seen, classifier: PersonClassifier) -> None:
    truth, head = np.array(seen[0].head), np.array(seen[0].head)
    head[1], head[-2] = head[1] + 2 * head[2], 1
    wrong, neighbour = replace(seen[0], head=head), Detection(0, 0, np.ones((1, 1), np.uint8), 0.9, head=truth)
    assert np.hypot(*(np.array(fused(classifier, seen[1], [wrong]).head) - truth)[:2]) < 0.6 * truth[2]
    assert fused(classifier, seen[1], [wrong, neighbour]).head is head


def test_fusion_keeps_the_limbs_from_before_a_gap_covered(seen: Seen, classifier: PersonClassifier) -> None:
    (keypoints := np.array(seen[0].keypoints))[WRIST, :3] = 30, 30, 1
    found = fused(classifier, seen[1], [replace(seen[0], keypoints=keypoints)], [seen[0].with_landmarks_of(None)])
    assert found.within((30, 30, 31, 31)) == FRINGE


@pytest.mark.parametrize(("shift", "is_kept"), [(0.3, True), (1.2, False)])
def test_a_new_body_keeps_a_former_arm_that_fits_its_shoulder(seen: Seen, shift: float, is_kept: bool) -> None:
    former, new = np.array(seen[0].keypoints), np.array(seen[0].keypoints)
    new[BODY, 1] += shift * reach_of(former)
    new[WRIST, 2] = 0
    found = with_limbs_of(new, mirrored(former))
    assert np.array_equal(found[WRIST, :3], (former if is_kept else new)[WRIST, :3])
    assert np.array_equal(found[WRIST + 1], new[WRIST + 1])
