"""Fingers move between keyframes as they really do, if the network follows them from one to the next."""

from collections.abc import Sequence
from dataclasses import replace
from fractions import Fraction
from pathlib import Path

import numpy as np
import pytest

from motionveil import Where, Window, analyse
from motionveil._core.types import BODY_PARTS, Clip, Float32Array, Inset, UInt8Array
from motionveil.analysis.hand_paths import with_hand_paths, without_finger_spikes
from motionveil.analysis.keyframes import Frame
from motionveil.networks.landmarks import LandmarkEstimator
from motionveil.rendering.selection import Selection
from motionveil.scene.frames import scene_frames
from motionveil.scene.keypoints import HANDS, KEYPOINTS, size_of_hand
from motionveil.scene.placement import placed
from motionveil.scene.scene import Detection, Keyframe
from motionveil.scene.storage import decoded, encoded

GRID, TIP, THUMB = (160, 240), 8, 4
TAP = 0, 10, 30, 30, 0, 0  # cells by which the tip of the index finger is off its place in each frame


def hand(x: float = 60, bend: float = 0) -> Float32Array:
    """An upright hand (21, 4) with a palm of about 30 cells."""
    points = np.r_[0, np.outer(np.exp(0.3j * np.arange(-7, -2)), (30, 42, 50, 56)).ravel()] + x + 120j
    points[TIP] += 1j * bend
    return np.column_stack([points.real, points.imag, np.ones(21), np.zeros(21)]).astype(np.float32)


class Scripted(LandmarkEstimator):
    """Finds the nearest of the hands in a frame, whose number is the level of its image."""

    def __init__(self, *scripts: Sequence[Float32Array | None]) -> None:
        self.scripts = scripts

    def hand_again(self, image: UInt8Array, last: Float32Array) -> tuple[Float32Array, float]:
        hands = (each for script in self.scripts if (each := script[image[0, 0, 0]]) is not None)
        found = min(hands, key=lambda each: abs(each[:, :2] - last).sum(), default=None)
        return (hand()[:, [0, 1, 3]], 0.1) if found is None else (found[:, [0, 1, 3]], 0.99)


def person(*hands: Float32Array) -> Detection:
    keypoints = np.zeros((len(KEYPOINTS), 4), np.float32)
    for group, each in zip(HANDS, hands, strict=False):
        keypoints[group] = each
    return Detection(
        0, 0, np.full(GRID, 1 + BODY_PARTS.index("hand"), np.uint8), 0.9, "person", 1, 1, keypoints=keypoints
    )


def keyframes_of(estimator: Scripted, first: Detection, last: Detection) -> list[Keyframe]:
    images, still = [np.full((*GRID, 3), n, np.uint8) for n in range(6)], np.zeros(GRID, bool)
    frames = [Frame(n, n / 25, image, image, None, False) for n, image in enumerate(images)]
    before = Keyframe(0, (0,), None, still, (first,))
    keyframe = Keyframe(5, tuple(x.time for x in frames[1:]), np.zeros((5, 32, 48, 2), np.float32), still, (last,))
    return [decoded(x.index, encoded(x)) for x in (before, with_hand_paths(keyframe, before, frames, estimator))]


def bends_in(keyframes: Sequence[Keyframe], side: int = 0) -> list[int]:
    people = (each.subjects[0] for each in scene_frames(keyframes))
    hands = (np.array(each.keypoints())[HANDS[side]] for each in people)
    return [round((each - hand())[TIP, 1] - (each - hand())[0, 1]) for each in hands]


def tapping() -> list[Keyframe]:
    return keyframes_of(Scripted([hand(bend=each) for each in TAP]), person(hand()), person(hand()))


def test_a_tap_between_keyframes_is_drawn_on_its_own_hand() -> None:
    estimator = Scripted([hand()] * 6, [hand(150 + 6 * n, each) for n, each in enumerate(TAP)])
    keyframes = keyframes_of(estimator, person(hand(), hand(150)), person(hand(), hand(180)))
    assert (bends_in(keyframes, 0), bends_in(keyframes, 1)) == ([0] * 6, [*TAP])
    assert len(np.array(keyframes[1].hand_paths)) == 2


@pytest.mark.parametrize("part", ["hand", "person"])
def test_a_hand_that_swings_out_is_covered_there_and_on_the_straight_way(part: str) -> None:
    ends, frames = replace(person(hand()), cells=person().cells[118:122, 58:62]), np.zeros((6, *GRID, 3), np.uint8)
    keyframes = keyframes_of(Scripted([hand(each) for each in (60, 120, 180, 180, 120, 60)]), ends, ends)
    labels = BODY_PARTS if part == "person" else [part]
    selection = Selection(Where(part), live=lambda *_: iter(keyframes), labels=labels)
    cover = next(selection.stream([Clip(frames, 0, tuple(Fraction(n, 25) for n in range(6)))]))[2]
    for x in (60, 180):
        assert cover[*hand(x)[:, 1::-1].astype(int).T].all()


@pytest.mark.parametrize("index", [2, 5], ids=["between keyframes", "in a keyframe"])
def test_a_finger_does_not_jump_out_for_one_frame(index: int) -> None:
    hands = [hand(bend=30 * (n == index)) for n in range(6)]
    first, middle = keyframes_of(Scripted(hands), person(hands[0]), person(hands[5]))
    _, last = keyframes_of(Scripted([hand()] * 6), person(hands[5]), person(hand()))
    keyframes = [*without_finger_spikes([first, middle, replace(last, index=10)])]
    assert bends_in(keyframes) == [0] * 11
    assert any(np.allclose(each[HANDS[0]], hands[5], atol=0.1) for each in keyframes[1].detections[0].poses)


def test_a_finger_does_not_tremble() -> None:
    keyframes = keyframes_of(Scripted([hand(bend=n % 2) for n in (0, 1, 2, 3, 4, 6)]), person(hand()), person(hand()))
    assert keyframes[1].hand_paths is not None
    assert bends_in(keyframes) == [0] * 6


@pytest.mark.parametrize("script", [[hand(), hand(bend=30), None, hand(), hand(), hand()], [hand(75, 30)] * 6])
def test_a_path_that_breaks_off_or_leads_elsewhere_is_not_drawn(script: list[Float32Array | None]) -> None:
    assert keyframes_of(Scripted(script), person(hand()), person(hand()))[1].hand_paths is None


def test_a_hand_that_is_lost_on_the_way_there_is_followed_back() -> None:
    estimator = Scripted([*(hand(bend=each) for each in TAP[:-1]), None])
    assert bends_in(keyframes_of(estimator, person(hand()), person(hand()))) == [*TAP]


def test_a_path_moves_with_the_ends_that_refinement_has_moved_but_not_to_another_hand() -> None:
    first, last = tapping()
    assert bends_in([first, replace(last, detections=(person(hand(bend=5)),))]) == [0, 11, 32, 33, 4, 5]
    assert bends_in([first, replace(last, detections=(person(hand(90)),))]) == [0] * 6


def test_a_finger_taps_between_black_bars() -> None:
    assert bends_in([placed(each, Inset(0, 90, 240, 250, 340, 240)) for each in tapping()]) == [*TAP]


@pytest.mark.parametrize("paths", [np.full((1, 6, 21, 4), np.inf, np.float32), np.ones((1, 5, 21, 4), np.float32)])
def test_damaged_paths_are_refused(paths: Float32Array) -> None:
    with pytest.raises(ValueError):
        decoded(5, encoded(replace(tapping()[1], hand_paths=paths)))


@pytest.mark.data
def test_the_sign_for_no_keeps_its_taps(data_dir: Path) -> None:
    with analyse(data_dir / "clips" / "asl" / "no.mkv", window=Window(start=0.99, end=1.65)) as scene:
        people = (np.array(each.subjects[0].keypoints()) for each in scene_frames(scene.keyframes()))
        hands = [min((each[x] for x in HANDS if each[x].any()), key=lambda one: one[0, 1]) for each in people]
    gaps = {n: np.linalg.norm((each[TIP] - each[THUMB])[:2]) / size_of_hand(each) for n, each in enumerate(hands, 30)}
    assert 2 * max(gaps[38], gaps[45]) < min(gaps[34], gaps[42])
