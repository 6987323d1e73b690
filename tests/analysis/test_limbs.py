"""Limbs against their silhouette, and against a second look."""

from dataclasses import replace
from types import SimpleNamespace
from typing import Any

import cv2
import numpy as np
import pytest

from motionveil._core.types import BODY_PARTS
from motionveil.analysis.fingers import without_unfitting_hands
from motionveil.analysis.landmarks import Finder
from motionveil.analysis.limbs import with_arms_in_place, with_checked_limbs
from motionveil.analysis.persistence import with_lasting_limbs
from motionveil.analysis.poses import SecondLook
from motionveil.analysis.sightings import Sighted, with_steady_depths
from motionveil.analysis.tuning import Tuning
from motionveil.analysis.votes.limbs import with_calm_limbs
from motionveil.analysis.votes.voters import Voter
from motionveil.networks.landmarks import Pose, Square
from motionveil.scene.frames import Subject
from motionveil.scene.keypoints import ANKLE, BODY, HANDS, KEYPOINTS, KNEE, LIMBS, VISIBLE, WRIST, mirrored
from motionveil.scene.scene import FRINGE, HEAD, Detection, Keyframe, cropped, whole

GRID = 360, 360
ARM, TORSO, LEG = (1 + BODY_PARTS.index(name) for name in ("arm", "torso", "leg"))
LEFT_ARM, _, LEFT_LEG, _ = LIMBS


def true_joints() -> np.ndarray:
    keypoints = np.zeros((len(KEYPOINTS), 4), np.float32)
    left = np.array([(22, 90), (45, 125), *[(60, 160)] * 4, (14, 170), (25, 230), *[(35, 290)] * 3])
    keypoints[: BODY.stop : 2, :2], keypoints[1 : BODY.stop : 2, :2] = left, left * (-1, 1)
    keypoints[BODY] += 180, 0, 0.9, 0
    return keypoints


def body(limb: list[int], shift: tuple[int, int] = (0, 0), confidence: float = 0.9) -> Detection:
    """Somebody with a true silhouette, and one limb as the pose network has it."""
    keypoints, cells = true_joints(), np.zeros(GRID, np.uint8)
    cells[80:180, 158:202], cells[45:80, 165:195] = TORSO, HEAD[0]
    for (first, second, *_), part in zip(LIMBS, (ARM, ARM, LEG, LEG), strict=True):
        cv2.polylines(cells, [keypoints[[first - 2, first, second], :2].astype(np.int32)], False, part, 18)
    keypoints[limb, :2] += shift
    keypoints[limb, 2] = confidence
    person = cropped(cells, whole(GRID), 0.9)
    assert person is not None
    return replace(person, keypoints=keypoints, number=1)


def keyframe_of(*people: Detection) -> Keyframe:
    return Keyframe(0, (0.0,), None, np.zeros(GRID, bool), people)


def checked(*people: Detection) -> np.ndarray:
    return np.array(with_checked_limbs(keyframe_of(*people)).detections[0].keypoints)


@pytest.mark.parametrize(
    ("limb", "shift", "is_seen"),
    [(LEFT_ARM, 0, True), (LEFT_ARM, -50, False), (LEFT_LEG, 0, True), (LEFT_LEG, -60, False)],
    ids=["free arm", "arm on the trunk", "free leg", "leg on the other"],
)
def test_a_faint_limb_is_real_if_only_it_explains_the_silhouette(limb: list[int], shift: int, is_seen: bool) -> None:
    assert (checked(body(limb, (shift, 0), 0.1))[limb[1], 2] >= VISIBLE) == is_seen


def test_an_arm_on_nobody_is_made_up_unless_it_has_fingers() -> None:
    person, neighbour = body(LEFT_ARM, (20, -60)), Detection(230, 40, np.full((90, 60), TORSO, np.uint8), 0.9)
    assert checked(person)[WRIST, 2] < VISIBLE <= checked(person, neighbour)[WRIST, 2]
    keypoints = np.array(person.keypoints)
    keypoints[HANDS[0]] = keypoints[WRIST]
    assert checked(replace(person, keypoints=keypoints))[WRIST, 2] >= VISIBLE


@pytest.mark.parametrize("side", [0, 1])
def test_an_interpolated_arm_moves_onto_its_body_nearby_and_its_old_place_stays_covered(side: int) -> None:
    guess = body(arm := LIMBS[side], (25 - 50 * side, -45))
    (person,) = with_arms_in_place(keyframe_of(guess), keyframe_of()).detections
    x, y, confidence, _ = (keypoints := np.array(person.keypoints))[WRIST + side]
    assert person.silhouette_in(whole(GRID))[round(y), round(x)]
    assert np.hypot(*(keypoints - true_joints())[WRIST + side, :2]) < 40
    assert confidence >= VISIBLE
    assert np.array_equal(np.array(person.doubted), np.array(guess.keypoints))
    assert np.array_equal(np.delete(keypoints, arm, 0), np.delete(true_joints(), arm, 0))


@pytest.mark.parametrize(("found", "now", "stays"), [(0.9, 0.9, True), (0.1, 0.7, False), (0.1, 0.1, True)])
def test_an_arm_that_the_silhouette_lacks_stays_if_it_was_found_or_is_not_drawn(
    found: float, now: float, stays: bool
) -> None:
    original, keyframe = (keyframe_of(body(LEFT_ARM, (25, -45), each)) for each in (found, now))
    assert (with_arms_in_place(keyframe, original).detections == keyframe.detections) == stays


def test_neither_an_arm_with_fingers_nor_one_on_a_neighbour_is_moved() -> None:
    person, neighbour = body(LEFT_ARM, (25, -45)), Detection(230, 40, np.full((90, 60), TORSO, np.uint8), 0.9)
    keypoints = np.array(person.keypoints)
    keypoints[HANDS[0]] = keypoints[WRIST]
    for keyframe in (keyframe_of(person, neighbour), keyframe_of(replace(person, keypoints=keypoints))):
        assert with_arms_in_place(keyframe, keyframe_of()).detections == keyframe.detections


def test_a_leg_beside_its_silhouette_moves_onto_it_and_its_old_place_stays_a_leg() -> None:
    (person,) = with_checked_limbs(keyframe_of(body(LEFT_LEG, (25, 0)))).detections
    assert abs(np.array(person.keypoints) - true_joints())[LEFT_LEG].max() < 10
    shapes = filter(None, (each.silhouette(GRID, [LEG]) for each in Subject([person], [1.0]).with_doubted()))
    assert any(Detection(*each.box[:2], each.parts, 0).within(whole(GRID))[260, 235] == LEG for each in shapes)


def test_no_foot_grows_out_of_a_hip() -> None:
    keypoints = true_joints()
    keypoints[KNEE, :2], keypoints[LEFT_LEG[1:], :2] = (195, 190), (215, 185)
    assert checked(replace(body([]), keypoints=keypoints))[ANKLE, 1] == 290


def looked_at(*people: Detection, peak: float = 0.8, forearm: float = 3, ears: int = 62, error: int = 0) -> Detection:
    """The first person, given a network that sees them only in isolation. error: of limbs, except in a mirror."""
    x, y = np.meshgrid(*[np.arange(GRID[0])] * 2)

    def pose(crop: np.ndarray, square: Square) -> Pose:
        # The colours tell where a crop is from. Only its middle is not faded.
        window = np.s_[95:122, 124:132]
        colours, pixels = crop[window].reshape(-1, 3), np.mgrid[window][::-1].reshape(2, -1).T
        matrix = np.linalg.lstsq(colours, pixels)[0]
        keypoints = mirrored(true_joints()) if matrix[0, 0] < 0 else true_joints()
        keypoints[LEFT_ARM + LEFT_LEG, 0] += error * (matrix[0, 0] > 0)
        points = np.vstack([[(180, ears)] * 11, keypoints[BODY, :2], [(180, 170), (180, 30)]])
        joints = np.column_stack([points @ matrix[:2] + matrix[2], np.zeros(35), np.ones(35)]).astype(np.float32)
        return Pose(joints, float(crop[20, 20, 2] > 50), joints, np.full(33, peak, np.float32))

    estimator: Any = SimpleNamespace(pose=pose, faces=lambda *_: [])
    finder = Finder.of(np.dstack([x, y, np.ones(GRID)]).clip(max=255).astype(np.uint8), estimator)
    return SecondLook(lambda *_: [forearm] * 3)(keyframe_of(*people), finder).detections[0]


@pytest.mark.parametrize("limb", [LEFT_ARM, LEFT_LEG], ids=["arm", "leg"])
@pytest.mark.parametrize("doubt", [{}, {"peak": 0.2}, {"error": -30}], ids=str)
def test_two_distinct_looks_that_agree_outvote_the_first(limb: list[int], doubt: dict[str, Any]) -> None:
    found = looked_at(person := body(limb, (-25, 0)), **doubt)
    assert abs(np.array(found.keypoints) - true_joints())[limb, :2].max() == pytest.approx(25 * bool(doubt), abs=6)
    assert found.doubted is (None if doubt else person.keypoints)


def test_no_arm_moves_to_where_dinov2_sees_none() -> None:
    assert looked_at(person := body(LEFT_ARM, (-25, 0)), forearm=-2) is person


def test_missing_joints_must_be_distinct_fit_the_head_and_be_nobody_elses() -> None:
    person = replace(body([]), keypoints=None)
    assert abs(np.array(looked_at(person).keypoints) - true_joints())[:, :2].max() < 6
    for found in (looked_at(person, peak=0.2), looked_at(person, ears=200), looked_at(person, body([]))):
        assert found is person


def test_the_joints_of_somebody_distant_give_way_to_those_that_fill_the_outline(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr("motionveil.analysis.poses.is_distant", lambda *_: True)
    squeezed = true_joints()
    squeezed[BODY, 1] = 20 + 0.6 * squeezed[BODY, 1]
    found = looked_at(person := replace(body([]), keypoints=squeezed))
    assert abs(np.array(found.keypoints) - true_joints())[:, :2].max() < 6
    assert found.doubted is squeezed
    assert looked_at(person, peak=0.2) is person
    assert looked_at(right := body([])) is right


def test_a_leg_on_the_other_moves_onto_the_free_one() -> None:
    keypoints = true_joints()
    keypoints[LEFT_LEG] = mirrored(keypoints)[LEFT_LEG] + (7, 0, -0.1, 0)
    assert abs(checked(replace(body([]), keypoints=keypoints)) - true_joints())[BODY].max() < 15


@pytest.mark.parametrize(("way", "is_found", "is_drawn"), [(1, False, True), (-1, False, False), (-1, True, True)])
def test_an_interpolated_hand_does_not_point_back(way: int, is_found: bool, is_drawn: bool) -> None:
    found = body(LEFT_ARM[2:], (0, 12))
    keypoints = np.array(found.keypoints)
    keypoints[HANDS[0]] = keypoints[WRIST] + np.outer(np.arange(21), (0, way, 0, 0))
    person = replace(found, keypoints=keypoints)
    person = without_unfitting_hands(person, person if is_found else found)
    assert bool(person.hands) == is_drawn
    assert is_drawn or np.array_equal(np.array(person.doubted), keypoints)


@pytest.mark.parametrize(("part", "count", "is_drawn"), [(ARM, 3, True), (ARM, 1, False), (TORSO, 3, False)])
def test_an_arm_that_swings_out_from_behind_a_body_is_drawn(part: int, count: int, is_drawn: bool) -> None:
    behind, out = body(LEFT_ARM, (-50, 0), 0.1), body(LEFT_ARM)
    out.cells[out.cells == ARM] = part  # a torso there is a backpack
    people, flows = [behind] * 10 + [out] * count + [behind] * 10, np.zeros((1, 8, 8, 2), np.float32)
    track = (replace(keyframe_of(replace(each)), times=(n / 10,), flows=flows) for n, each in enumerate(people))
    seen = [np.array(each.detections[0].keypoints)[WRIST, 2] >= VISIBLE for each in with_lasting_limbs(track, Tuning())]
    assert seen == [is_drawn and each is out for each in people]


def test_an_elbow_does_not_blink() -> None:
    person = body(LEFT_ARM, confidence=0.1)
    track = [Sighted(time, 0.1, true_joints() if time else np.array(person.keypoints)) for time in (-0.1, 0, 0.1)]
    elbow, wrist = np.array(with_steady_depths(person, track).keypoints)[LEFT_ARM[:2], 2]
    assert wrist < VISIBLE < elbow


@pytest.mark.parametrize(("shift", "moved"), [(-20, -20), (40, 0)])
def test_a_vote_moves_a_faint_arm_but_not_away_from_its_shoulder(shift: int, moved: int) -> None:
    (maps := np.zeros((*GRID, 4), np.float32))[..., 0] = -shift
    voter = Voter({0: body(LEFT_ARM)}, maps, np.ones(2, np.float32))
    person = with_calm_limbs(body(LEFT_ARM, confidence=0.1), [voter], GRID)
    assert (person.poses[0] - true_joints())[WRIST, 0] == pytest.approx(moved, abs=1)


def test_a_leg_in_the_fringe_outvotes_one_that_is_put_on_the_other() -> None:
    lost, keypoints = body(LEFT_LEG), true_joints()
    shin = lost.cells[200 - lost.top :, 180 - lost.left :]
    shin[shin > 0], keypoints[LEFT_LEG] = FRINGE, keypoints[LIMBS[3]]
    voter = Voter({0: body(LEFT_LEG)}, np.zeros((*GRID, 4), np.float32), np.ones(2, np.float32))
    person = with_calm_limbs(replace(lost, keypoints=keypoints), [voter], GRID)
    assert np.allclose(person.poses[0][ANKLE], true_joints()[ANKLE], atol=1)


@pytest.mark.parametrize("has_shin", [True, False])
def test_a_short_leg_stays_if_its_shin_sticks_out(has_shin: bool) -> None:
    keypoints, cells = true_joints(), body(LEFT_LEG).within(whole(GRID))
    keypoints[LEFT_LEG, :2], keypoints[LIMBS[3][1:], 1] = [(210, 188), *[(250, 200)] * 3], 330
    cells[180:, 180:] = 0
    cells[182:208, 200:256] = LEG * has_shin
    assert (checked(Detection(0, 0, cells, 0.9, keypoints=keypoints))[ANKLE, 0] == 250) == has_shin
