"""Joints that are lost in a somersault."""

from collections.abc import Callable, Collection
from dataclasses import replace

import cv2
import numpy as np
import pytest

from motionveil.analysis.smoothing import smoothed
from motionveil.analysis.spikes import without_spikes
from motionveil.analysis.spins import with_spins
from motionveil.analysis.tuning import Tuning
from motionveil.imaging import pixel_grid
from motionveil.scene.keypoints import BODY, HANDS, HIP, KNEE, LIMBS, SHOULDER, Head, reach_of
from motionveil.scene.scene import HEAD, Detection, Keyframe, cropped, whole

from .test_limbs import ARM, GRID, LEG, TORSO, true_joints

CENTRE, STEP, GAP, NOW = 180 + 170j, 0.1, range(8, 12), 10


def gymnast(degrees: float, bend: float = 25) -> Detection:
    """Somebody who is turned clockwise, with their legs turned further at the hips."""
    keypoints, cells, turn = true_joints(), np.zeros(GRID, np.uint8), np.exp(1j * np.radians(degrees))
    points = keypoints[BODY, :2] @ (1, 1j)
    for leg in (points[HIP + side :: 2] for side in (0, 1)):
        leg[:] = leg[0] + (leg - leg[0]) * np.exp(1j * np.radians(bend))
    points = CENTRE + turn * (np.r_[points, 180 + 62j] - CENTRE)
    places = np.c_[points.real, points.imag]
    keypoints[BODY, :2], places = places[:-1], places.astype(np.int32)
    for (first, second, *_), part in zip(LIMBS, (ARM, ARM, LEG, LEG), strict=True):
        cv2.polylines(cells, [places[[first - 2, first, second]]], False, part, 18)
    cv2.fillConvexPoly(cells, places[[0, 1, HIP + 1, HIP]], TORSO)
    cv2.circle(cells, places[-1].tolist(), 17, HEAD[0], cv2.FILLED)
    person, head = (
        cropped(cells, whole(GRID), 0.9),
        Head(points[-1].real, points[-1].imag, 15, -turn.imag, turn.real, 0, 0, -1),
    )
    assert person is not None
    return replace(person, keypoints=keypoints, head=np.array(head, np.float32), track=1, number=1)


def film(degrees: Callable[[int], float], gap: Collection[int] = GAP) -> list[Keyframe]:
    """Keyframes of a gymnast at these angles, who has no landmarks in some."""
    keyframes, offsets = [], (pixel_grid(72, 72) + 0.5) @ (1, 1j) - CENTRE / 5
    for index in range(24):
        back = offsets * (np.exp(1j * np.radians(degrees(index - 1) - degrees(index))) - 1)
        person, flows = gymnast(degrees(index)), np.stack([back.real, back.imag], 2, dtype=np.float32)[None]
        people = (person.with_landmarks_of(None) if index in gap else person,)
        keyframes.append(Keyframe(index, (STEP * index,), flows if index else None, np.ones(GRID, bool), people))
    return keyframes


def bridged(keyframes: list[Keyframe], person: Detection | None = None) -> Detection:
    """The gymnast in the gap, or somebody in their stead."""
    keyframe = keyframes[NOW] if person is None else replace(keyframes[NOW], detections=(person,))
    return [*with_spins([*keyframes[:NOW], keyframe, *keyframes[NOW + 1 :]])][NOW].detections[0]


def error_of(found: Detection, true: Detection) -> float:
    """The mean distance of their joints, in upper arms."""
    distances = np.hypot(*(np.array(found.keypoints) - np.array(true.keypoints))[BODY, :2].T)
    return float(distances.mean()) / reach_of(np.array(true.keypoints))


@pytest.mark.parametrize("rate", [15, -30, 48, -48], ids=["cartwheel", "back", "the long way", "the long way back"])
def test_a_body_goes_on_spinning(rate: float) -> None:
    found, true = bridged(film(lambda index: rate * index)), gymnast(rate * NOW)
    assert error_of(found, true) < 0.4
    assert np.array(found.head)[:2] == pytest.approx(np.array(true.head)[:2], abs=15)
    assert np.array(found.head)[3:5] @ np.array(true.head)[3:5] > 0.95


def test_a_smoothed_somersault_does_not_shrink() -> None:
    (found,) = [*smoothed(film(lambda index: 36 * index), Tuning())][NOW].detections
    assert error_of(found, gymnast(36 * NOW)) < 0.4


@pytest.mark.parametrize(
    ("degrees", "gap"),
    [
        (lambda index: 30 * min(index, 12), GAP),
        (lambda index: -20 * abs(index - 7), GAP),
        (lambda index: 7 * index, GAP),
        (lambda index: 15 * index - 110 * (index > 9), GAP),
        (lambda index: 5 * index + 200 * (index > 9), GAP),
        (lambda index: 20 * index, range(6, 15)),
        (lambda index: 30 * index, range(8, 24)),
    ],
    ids=[
        "still after",
        "the other way before",
        "hardly turned",
        "a sway",
        "too sudden",
        "too long",
        "never found again",
    ],
)
def test_no_spin_is_made_up(degrees: Callable[[int], float], gap: range) -> None:
    assert not bridged(film(degrees, gap)).has_joints


def test_a_jitter_is_no_spin() -> None:
    keyframes = film(lambda index: {6: -11, 14: 11}.get(index, 0), range(8, 13))[6:15]
    keyframes[0], keyframes[-1] = replace(keyframes[0], times=(0.667,)), replace(keyframes[-1], times=(1.333,))
    assert not [*with_spins(keyframes)][4].detections[0].has_joints


def test_guessed_hips_show_no_spin() -> None:
    keyframes = film(lambda index: 30 * index)
    for keypoints in (each.detections[0].keypoints for each in keyframes):
        if keypoints is not None:
            keypoints[HIP:KNEE, 2] = 0.1
    assert not bridged(keyframes).has_joints


def test_a_scrap_gets_no_body() -> None:
    scrap = Detection(170, 160, np.full((20, 20), TORSO, np.uint8), 0.9, track=1, number=1)
    assert bridged(film(lambda index: 30 * index), scrap) is scrap


def test_no_held_thing_shows_beside_a_guessed_head() -> None:
    keyframes = (replace(each, held=np.ones((1, *GRID), bool)) for each in film(lambda index: 30 * index))
    assert [each.index for each in with_spins(keyframes) if each.held is None] == [*GAP, GAP.stop]


def test_the_straight_way_stays_covered() -> None:
    found, ends = bridged(film(lambda index: 30 * index)), (gymnast(210), gymnast(360))
    assert np.array(found.former_head)[:2] == pytest.approx(
        np.average([x.head[:2] for x in ends if x.head is not None], 0, (2, 3))
    )
    assert len(found.poses) == 2


def test_a_head_is_not_replaced_if_it_could_not_stay_covered() -> None:
    keyframes, head = film(lambda index: 30 * index), np.array(Head(180, 60, 15, 0, 1, 0, 0, -1, -1), np.float32)
    assert bridged(keyframes, replace(keyframes[NOW].detections[0], head=head, former_head=head + 9)).head is head


def test_a_silhouette_refutes_a_spin() -> None:
    giant = Detection(0, 0, np.full(GRID, TORSO, np.uint8), 0.9, track=1, number=1)
    assert bridged(film(lambda index: 30 * index), giant) is giant


@pytest.mark.parametrize("is_assumed", [False, True])
def test_legs_bend_with_a_silhouette_that_was_seen(is_assumed: bool) -> None:
    piked, usual = gymnast(30 * NOW, 90), gymnast(30 * NOW)
    found = bridged(film(lambda index: 30 * index), replace(piked.with_landmarks_of(None), is_assumed=is_assumed))
    assert (error_of(found, usual) < error_of(found, piked)) == is_assumed


def test_hips_do_not_bend_backwards() -> None:
    arched = gymnast(30 * NOW, -50).with_landmarks_of(None)
    joints = np.array(bridged(film(lambda index: 30 * index), arched).keypoints)[:, :2] @ (1, 1j)
    assert np.angle((joints[KNEE] - joints[HIP]) / (joints[HIP] - joints[SHOULDER])) > -0.01


def test_what_was_found_in_the_gap_stays_covered() -> None:
    keyframes, keypoints = film(lambda index: 30 * index), np.zeros_like(true_joints())
    keypoints[HANDS[0]] = 50, 50, 1, 0
    head = np.array(Head(300, 300, 15, 0, 1, 0, 0, -1, -1), np.float32)
    found = bridged(keyframes, replace(keyframes[NOW].detections[0], keypoints=keypoints, head=head))
    assert np.array(found.keypoints)[KNEE].any()
    assert np.array_equal(found.hands[0], keypoints[HANDS[0]])
    assert found.former_head is head
    assert found.within((290, 290, 310, 310)).all()


def test_a_face_that_was_found_is_not_replaced() -> None:
    keyframes, face = film(lambda index: 30 * index), np.array(Head(180, 60, 15, 0, 1, 0, 0, -1, 0.5), np.float32)
    assert bridged(keyframes, replace(keyframes[NOW].detections[0], head=face)).head is face


@pytest.mark.parametrize(("degrees", "is_spike"), [(0, True), (110, False)], ids=["at rest", "in a spin"])
def test_legs_that_go_round_with_the_trunk_are_no_spike(degrees: float, is_spike: bool) -> None:
    keyframes = film(lambda index: degrees * index, ())
    person = gymnast(degrees * NOW, 90)
    keyframes[NOW] = replace(keyframes[NOW], detections=(person.as_fringe(),))  # so no silhouette vouches for them
    found = without_spikes(keyframes[NOW], keyframes[NOW - 1 : NOW + 2]).detections[0]
    assert (error_of(found, person) > 0) == is_spike
