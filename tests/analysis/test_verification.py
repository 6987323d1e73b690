"""DINOv2 turns heads round and doubts forearms, and what it rejects stays covered."""

from collections.abc import Sequence
from dataclasses import replace
from itertools import islice, product
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import cv2
import numpy as np
import pytest

from motionveil import Window
from motionveil._core.types import BODY_PARTS
from motionveil.analysis.analyser import Analyser
from motionveil.analysis.landmarks import Finder
from motionveil.analysis.people import PeopleFinder
from motionveil.analysis.persistence import bridged, unblinking
from motionveil.analysis.smoothing import smoothed
from motionveil.analysis.squares import square_of_body, square_of_bust, square_of_forearm
from motionveil.analysis.tuning import Tuning
from motionveil.analysis.verification import verified
from motionveil.networks.landmarks import LandmarkEstimator, Pose, Square
from motionveil.rendering.selection import Selection, Where, _Choice
from motionveil.scene.frames import SceneFrame, scene_frames
from motionveil.scene.keypoints import BODY, ELBOW, HANDS, HIP, VISIBLE, WRIST, Head, reach_of
from motionveil.scene.scene import Detection, Keyframe
from motionveil.scene.storage import decoded, encoded

from .test_persistence import walker
from .test_smoothing import keyframes_of
from .test_votes import reaching

GRID = 200, 200
FRONT, BACK, UNKNOWN, NOBODY = [6.0, 0, -3], [6.0, 0, 1], [6.0, 0, -0.9], [-4.0, 0, 3]


def hanging() -> np.ndarray:
    keypoints = np.array(walker().keypoints)
    keypoints[WRIST:HIP:2, 0] = 5
    return keypoints


def judged(
    person: Detection,
    bust: list[float] = UNKNOWN,
    forearms: Sequence[float] = (3, 3),
    other: np.ndarray | None = None,
    faces: Sequence[tuple[Square, np.ndarray]] = (),
) -> Detection:
    """forearms: the logits in turn. other: the keypoints that the pose network finds, but only in the mirror."""
    image, logits = np.zeros((*GRID, 3), np.uint8), iter(forearms)
    image[:, 0] = 255

    def pose(seen: np.ndarray, square: Square) -> Pose:
        joints = np.zeros((35, 4), np.float32)
        if other is not None and seen[:, len(seen) // 2 :].any():
            matrix = square_of_body(np.array(person.keypoints), 9).matrix(len(seen))
            joints[11:33] = other[BODY][:, [0, 1, 3, 2]]
            joints[:, :2] = np.linalg.solve(matrix[:, :2], (joints[:, :2] - matrix[:, 2]).T).T
            joints[:, 0] = len(seen) - 1 - joints[:, 0]
        return Pose(joints, 1, joints, joints)

    estimator: Any = SimpleNamespace(pose=pose, faces=lambda *_: faces)
    return verified([person], lambda name, _: bust if name == "bust" else [next(logits)], Finder.of(image, estimator))[
        0
    ]


def facing(ahead_z: float, eyes: float = 1, down: tuple[int, int] = (0, 1)) -> Detection:
    return replace(walker(), head=np.array(Head(70, 20, 10, *down, 0, 0, ahead_z, eyes), np.float32))


def head_of(person: Detection) -> Head:
    return Head(*np.array(person.head).tolist())


@pytest.mark.parametrize(
    ("eyes", "bust", "away"), [(1, BACK, 1), (1, FRONT, -1), (1, UNKNOWN, 0), (1, NOBODY, None), (0.9, BACK, None)]
)
def test_the_probe_tells_the_turn_of_heads_without_a_face(eyes: float, bust: list[float], away: int | None) -> None:
    turn = judged(facing(-1, eyes), bust).turn
    assert (None if turn is None else round(turn[2])) == away


def test_the_right_of_the_crop_is_upwards_for_somebody_who_lies_with_their_chin_to_the_right() -> None:
    assert np.array(judged(facing(-1, down=(1, 0)), [6, 2, -2]).turn)[1] < -0.7


def faceless(radius: int = 15) -> Detection:
    cells = np.zeros((120, 60), np.uint8)
    cells[28:] = 8
    return Detection(40, 10, np.asarray(cv2.circle(cells, (30, 15), radius, 4, -1), np.uint8), 0.8)


def refined(people: Sequence[Detection], *, is_live: bool = False) -> list[SceneFrame]:
    """The frames of a scene in which every second one is a keyframe."""
    flows, unchanged = np.zeros((2, 20, 20, 2), np.float32), np.zeros(GRID, bool)
    keyframes = (
        Keyframe(2 * n, (0.2 * n - 0.1, 0.2 * n), flows if n else None, unchanged, (replace(each, track=1, number=1),))
        for n, each in enumerate(people)
    )
    return [
        *scene_frames(decoded(each.index, encoded(each)) for each in smoothed(keyframes, Tuning(), is_live=is_live))
    ]


def cover_of(frame: SceneFrame, parts: Sequence[str]) -> np.ndarray:
    where = Where()
    return Selection(where, labels=parts)._cells(frame, _Choice(where, {}), GRID)[0]


@pytest.mark.parametrize(("bust", "eyes"), [([2, 0, 3], -1), (BACK, 1)])
def test_a_head_that_only_the_parts_show_is_turned_if_the_probe_is_sure(bust: list[float], eyes: float) -> None:
    person = judged(faceless(), bust)
    assert person.head is None  # no rule may take it for a landmark
    head, guess = (head_of(refined([each] * 7)[6].subjects[0].views[0]) for each in (person, faceless()))
    assert head[:5] == guess[:5]
    assert (head.eyes, head.ahead_z > 0) == (eyes, eyes > 0)


def detected(degrees: float, x: float = 70, radius: float = 15) -> list[tuple[Square, np.ndarray]]:
    """What the face detector finds on a head at y = 25 with this yaw."""
    sine, cosine = np.sin(np.radians(degrees)), np.cos(np.radians(degrees))
    sideways, down, forwards = np.array([(-0.3, 0.3, 0, 0, -1, 1), (0, 0, 0.3, 0.7, 0, 0), (0.8, 0.8, 1, 0.8, 0, 0)])
    points = np.column_stack([x + radius * (sideways * cosine + forwards * sine), 25 + radius * down])
    return [(Square(points[2], radius / 0.37), points.astype(np.float32))]


def turned_by(degrees: float, eyes: float) -> Detection:
    head = Head(70, 25, 15, 0, 1, 0, 0, -1, eyes).with_yaw(np.radians(degrees))
    return replace(faceless(), head=np.array(head, np.float32))


@pytest.mark.parametrize(("own", "seen", "result"), [(35, 70, 77), (-20, -70, -77), (5, 20, 5), (20, -80, 20)])
def test_the_detector_turns_a_face_only_further_into_profile(own: int, seen: int, result: int) -> None:
    head = head_of(judged(person := turned_by(own, 0.99), BACK, faces=detected(seen)))
    assert np.degrees(head.yaw) == pytest.approx(result, abs=2)
    assert (head[:5], head[8:]) == (head_of(person)[:5], head_of(person)[8:])


@pytest.mark.parametrize("person", [turned_by(170, 1), faceless(17)])
def test_the_detector_overrules_pose_and_probe_but_adds_no_head(person: Detection) -> None:
    found = judged(person, BACK, faces=detected(-60))
    assert (found.head is None) == (person.head is None)
    assert np.degrees(head_of(refined([found] * 7)[6].subjects[0].views[0]).yaw) == pytest.approx(-65, abs=6)


def test_a_body_is_turned_round_with_its_head() -> None:
    keypoints = np.array(walker().keypoints)
    keypoints[BODY, 3] = 1
    found = judged(replace(turned_by(170, 1), keypoints=keypoints), faces=detected(10))
    assert (np.array(found.keypoints)[BODY, 3] == -1).all()


def test_a_profile_is_found_upside_down() -> None:
    ((square, points),) = detected(70)
    person = replace(faceless(), head=np.array(Head(70, 25, 15, 0, -1, 0, 0, -1), np.float32))
    head = head_of(judged(person, faces=[(square, np.array([140, 50]) - points)]))
    assert (np.degrees(head.yaw), head.ahead_x) == pytest.approx((77, -0.97), rel=0.03)


@pytest.mark.parametrize("faces", [detected(0, x=88), detected(0, radius=6), detected(0, radius=35)])
def test_the_face_of_a_neighbour_does_not_turn_a_head(faces: list[tuple[Square, np.ndarray]]) -> None:
    assert np.array(judged(turned_by(180, 1), BACK, faces=faces).turn)[2] > 0.5


@pytest.mark.parametrize("is_live", [False, True])
@pytest.mark.parametrize("parts", [BODY_PARTS, ["hand"], ["arm"]])
@pytest.mark.parametrize("other", [None, hanging()])
def test_a_rejected_arm_is_not_drawn_but_stays_covered(parts: list[str], other: np.ndarray, *, is_live: bool) -> None:
    faint = np.array(reaching().keypoints)
    faint[WRIST, 2] = 0.1
    people = [reaching()] * 3 + [replace(reaching(), keypoints=faint)] + [reaching()] * 3
    checked = [judged(each, forearms=[-4, 3, 3, 3], other=other) for each in people]
    for before, after in zip(refined(people, is_live=is_live), refined(checked, is_live=is_live), strict=True):
        assert not (cover_of(before, parts) & ~cover_of(after, parts)).any()
        x, _, confidence, _ = np.array(after.subjects[0].keypoints())[WRIST]
        assert confidence < VISIBLE or x < 150 or after.time == pytest.approx(0.6, abs=0.15)


def test_an_arm_that_is_rejected_for_a_moment_stays_where_it_was() -> None:
    wrong = np.array(walker().keypoints)
    wrong[WRIST:HIP:2, :2] = 40, 55
    people = [walker()] * 3 + [judged(replace(walker(), keypoints=wrong), forearms=[-4, 3])] + [walker()] * 3
    *_, (person,) = (
        each.detections for each in islice(unblinking(bridged(keyframes_of(people), Tuning()), Tuning()), 4)
    )
    assert np.allclose(np.array(person.keypoints)[WRIST, :2], np.array(walker().keypoints)[WRIST, :2])
    assert np.array(person.keypoints)[WRIST, 2] >= VISIBLE


def test_a_likelier_arm_from_the_mirror_replaces_an_unlikely_one() -> None:
    assert judged(reaching(), other=hanging()).doubted is None
    person = judged(reaching(), forearms=[-0.5, 3, 3], other=hanging())
    assert np.allclose(np.array(person.keypoints)[BODY, :3], hanging()[BODY, :3], atol=0.01)
    assert np.array_equal(np.array(person.doubted), np.array(reaching().keypoints))


@pytest.mark.parametrize(("logit", "is_drawn"), [(1, False), (4, True)])
def test_a_faint_arm_is_drawn_if_the_probe_is_sure(logit: float, *, is_drawn: bool) -> None:
    keypoints = np.array(reaching().keypoints)
    keypoints[WRIST, 2] = 0.3
    person = judged(replace(reaching(), keypoints=keypoints), forearms=[logit, 3])
    assert (np.array(person.keypoints)[WRIST, 2] >= VISIBLE) == is_drawn


def test_fingers_confirm_a_forearm() -> None:
    keypoints = np.array(reaching().keypoints)
    keypoints[HANDS[0]] = 190, 50, 1, 0
    wrists = np.array(judged(replace(reaching(), keypoints=keypoints), forearms=[-3]).keypoints)[WRIST : WRIST + 2, 2]
    assert wrists[1] < VISIBLE < wrists[0]


def test_the_hand_points_up_in_the_crop_of_a_forearm() -> None:
    joints, image = np.array(reaching().keypoints)[:, :2], np.zeros((*GRID, 3), np.uint8)
    joints[ELBOW] = 150, 50
    cv2.line(image, (150, 50), (190, 50), (255, 255, 255), 5)
    rows, columns = np.nonzero(square_of_forearm(joints[ELBOW], joints[WRIST], 40).crop(image, 98)[..., 0])
    assert np.ptp(columns) < 8
    assert 40 < rows.min() < 49 < 75 < rows.max()


@pytest.mark.data
def test_the_probes_tell_back_from_front_and_arms_from_walls(data_dir: Path) -> None:
    with Window(4.3, 4.4).open(data_dir / "clips" / "pexels_gym.mp4") as video:
        image = np.asarray(next(iter(video)).frames[0])
    analyser = Analyser(PeopleFinder(), LandmarkEstimator())
    assert analyser.people is not None
    assert analyser.landmarks is not None
    finder, probe = Finder.of(image, analyser.landmarks), analyser.people.classifier.probe
    people = sorted((each for each in analyser.detect(image) if each.has_joints), key=lambda each: -each.cells.size)
    away = sorted(probe("bust", finder.crop(square_of_bust(head_of(each)), 196))[2] for each in people)
    assert away[-1] > -1.4 > away[-2]  # only the trainer has her back to the camera
    logits = []
    for joints, side in product((np.array(each.keypoints) for each in people[:2]), (0, 1)):
        arm, reach = joints[[ELBOW + side, WRIST + side], :2], reach_of(joints)
        squares = (square_of_forearm(each[0], each[1], reach) for each in (arm, np.add(arm, (0, 1.5 * reach))))
        logits.append([probe("forearm", finder.crop(each, 196))[0] for each in squares])
    assert np.median(logits, 0)[0] > 1 > 0 > np.median(logits, 0)[1]
