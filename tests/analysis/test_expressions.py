"""Eyes, mouths and heads move in every frame, in the right figure, and not with the noise of the network."""

from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

import cv2
import numpy as np
import pytest

from motionveil import Window, analyse
from motionveil._core.types import Float32Array, Inset, UInt8Array
from motionveil.analysis.expressions import with_expressions
from motionveil.analysis.heads import head_of_face
from motionveil.analysis.keyframes import Frame
from motionveil.analysis.landmarks import Finder
from motionveil.analysis.smoothing import smoothed
from motionveil.analysis.tuning import Tuning
from motionveil.networks.landmarks import LandmarkEstimator, Square
from motionveil.scene.frames import Subject, scene_frames
from motionveil.scene.keypoints import Head
from motionveil.scene.placement import placed
from motionveil.scene.scene import HEAD, Detection, Keyframe
from motionveil.scene.storage import decoded, encoded

GRID, STEP = (120, 240), 5  # frames from one keyframe to the next
OPEN, SHUT, WIDE = 0.3, 0.03, 0.2  # the gaps between lids, and that between lips in a shout
Gaps = tuple[float, float] | None  # between lids and between lips; None if no face is seen


class Scripted(LandmarkEstimator):
    """Finds faces at x = 60 and x = 180. The level of an image is the number of its frame."""

    def __init__(
        self, left: Sequence[Gaps], right: Sequence[Gaps] = (), width: float = 50, yaws: Sequence[float] = (0,)
    ) -> None:
        self.scripts, self.width, self.yaws, self.calls = (left, right), width, np.radians(np.resize(yaws, 99)), 0

    def fine_face(self, image: UInt8Array, square: Square) -> tuple[Float32Array, float]:
        self.calls += 1
        side, face = int(square.centre[0] > 120), np.zeros((468, 3), np.float32)
        lids, lips = (gaps := self.scripts[side][int(image[0, 0, 0])]) or (0, 0)
        face[[234, 454], 0], face[[10, 152], 1], face[14, 1] = (-0.5, 0.5), (-0.5, 0.5), lips
        face[[33, 133, 362, 263], 0], face[[145, 374], 1] = (-0.3, -0.1, 0.1, 0.3), 0.2 * lids
        face[:, [0, 2]] = face[:, :1] * [np.cos(yaw := self.yaws[image[0, 0, 0]]), np.sin(yaw)]
        return face * np.float32(self.width) + np.array([60 + 120 * side, 60, 0], np.float32), float(gaps is not None)


def person(x: int, radius: float = 32, eyes: float = 0.99) -> Detection:
    head = np.array(Head(x, 55, radius, 0, 1, 0, 0, -1, eyes), np.float32)
    return Detection(x - 40, 10, np.full((100, 80), HEAD[0], np.uint8), 0.9, track=x, number=x, head=head)


def keyframes_of(estimator: Scripted, people: Sequence[Sequence[Detection]], cut: int = 0) -> list[Keyframe]:
    """The stored keyframes with their faces. cut: the index of one with which another shot begins."""
    keyframes, frames = list[Keyframe](), list[Frame]()
    for index, found in enumerate(people):
        numbers = range(len(frames), len(frames) + (1 if index in (0, cut) else STEP))
        flows = None if len(numbers) == 1 else np.zeros((STEP, 24, 48, 2), np.float32)
        keyframes.append(Keyframe(numbers[-1], tuple(n / 25 for n in numbers), flows, np.zeros(GRID, bool), (*found,)))
        images = {n: np.full((*GRID, 3), n, np.uint8) for n in numbers}
        frames += (Frame(n, n / 25, image, image, None, False) for n, image in images.items())
    keyframes = [*with_expressions(keyframes, iter(frames), estimator)]
    pairs = zip(keyframes, smoothed(keyframes, Tuning(), is_live=True), strict=True)
    return [decoded(each.index, encoded(replace(each, faces=steady.faces))) for each, steady in pairs]


def heads_in(keyframes: Sequence[Keyframe], subject: int = 0) -> list[Head]:
    return [Head(*np.array(each.subjects[subject].head()).tolist()) for each in scene_frames(keyframes)]


def test_a_syllable_and_a_blink_between_keyframes_go_to_their_own_heads() -> None:
    speaks, blinks = ([(OPEN, 0.0)] * 11 for _ in range(2))
    speaks[2], blinks[7] = (OPEN, WIDE), (SHUT, 0)
    keyframes = keyframes_of(Scripted(speaks, blinks), [[person(60), person(180)]] * 3)
    for subject, expected in enumerate([([2], []), ([], [7])]):
        heads = [*enumerate(heads_in(keyframes, subject))]
        assert ([n for n, x in heads if x.mouth > 0.01], [n for n, x in heads if x.eyes < 0.5]) == expected


@pytest.mark.parametrize("finds", [0, 1])
def test_a_face_is_followed_to_a_keyframe_that_has_missed_it(finds: int) -> None:
    people = [[person(60, eyes=0.99 if index == finds else 1)] for index in range(2)]
    assert all(each.mouth > 0.9 for each in heads_in(keyframes_of(Scripted([(OPEN, WIDE)] * 6), people))[1:])


def test_a_face_is_looked_at_once_in_each_frame() -> None:
    keyframes = keyframes_of(estimator := Scripted([(OPEN, 0)] * 11), [[person(60)]] * 3)
    assert estimator.calls == 1 + 11
    assert all(np.array(each.faces).shape[1] == 1 for each in keyframes)


def test_noise_moves_neither_lids_nor_lips() -> None:
    script = [(0.13 + 0.025 * (-1) ** n, 0.08 + 0.005 * (-1) ** n) for n in range(11)]
    ((eyes, mouth),) = {each[-2:] for each in heads_in(keyframes_of(Scripted(script), [[person(60)]] * 3))}
    assert (eyes, mouth) == pytest.approx((1, 0.33), abs=0.04)


def test_shut_eyes_stay_shut_until_they_clearly_open() -> None:
    script = [(each, 0.0) for each in (SHUT, 0.13, 0.09, 0.13, OPEN, 0.11)]
    heads = heads_in(keyframes_of(Scripted(script), [[person(60)]] * 2))
    assert [round(each.eyes) for each in heads] == [0, 0, 0, 0, 1, 1]


def test_a_face_that_is_lost_or_small_is_at_rest() -> None:
    lost = heads_in(keyframes_of(Scripted([(SHUT, WIDE)] * 2 + [None] * 4), [[person(60)]] * 2))
    small = heads_in(keyframes_of(Scripted([(SHUT, WIDE)] * 6, width=24), [[person(60, radius=15)]] * 2))
    assert [(round(each.eyes), round(each.mouth)) for each in (*lost, *small)] == [(0, 1)] * 4 + [(1, 0)] * 8


def test_a_face_is_followed_neither_across_a_cut_nor_where_nobody_is() -> None:
    script, turned = [(OPEN, WIDE)] * 11, person(60, eyes=1)
    for people, cut in (([[person(60)], [turned], [turned]], 2), ([[person(60)], [], []], 0)):
        assert [each.faces is None for each in keyframes_of(Scripted(script), people, cut)] == [False, False, True]


def test_a_face_that_is_doubted_for_a_moment_stays_as_it_is() -> None:
    script = [None if n in (2, 5, 6) else (SHUT, WIDE) for n in range(11)]
    assert all(x.mouth > 0.9 and not x.eyes for x in heads_in(keyframes_of(Scripted(script), [[person(60)]] * 3)))


def test_a_face_goes_to_the_nearest_head_that_has_one() -> None:
    (keyframe,) = keyframes_of(Scripted([(OPEN, WIDE)]), [[person(60)]])
    keyframes = [replace(keyframe, detections=(person(60, eyes=-1), person(75), person(66)))]
    heads = [heads_in(keyframes, each)[0] for each in range(3)]
    assert [(round(each.eyes), round(each.mouth)) for each in heads] == [(-1, 0), (1, 0), (1, 1)]


def yaws_in(script: Sequence[Gaps], yaws: Sequence[float]) -> Float32Array:
    """The degrees by which a head is drawn turned, although keyframes say that it faces the camera."""
    heads = heads_in(keyframes_of(Scripted(script, yaws=yaws), [[person(60)]] * (1 + len(script) // STEP)))
    return np.array([np.degrees(np.arctan2(each.ahead_x, -each.ahead_z)) for each in heads], np.float32)


def test_a_head_shakes_between_keyframes_but_does_not_tremble() -> None:
    shake = 10 * np.sin(np.arange(31) * np.pi / STEP)  # 0 in each keyframe
    assert abs(yaws_in([(OPEN, 0)] * 31, shake.tolist()) - shake).max() < 3
    assert abs(yaws_in([(OPEN, 0)] * 31, [3, -3])[1:-1]).max() < 1


def test_a_head_does_not_jerk_when_its_face_is_lost() -> None:
    yaws = yaws_in([(OPEN, 0)] * 14 + [None] * 17, [15])
    assert (yaws[0], yaws[-1]) == pytest.approx((15, 0), abs=0.5)
    assert abs(np.diff(yaws)).max() < 4


def test_a_turn_is_not_smoothed_across_a_cut() -> None:
    heads = heads_in(keyframes_of(Scripted([(OPEN, 0)] * 12, yaws=[15] * 6 + [-15] * 6), [[person(60)]] * 4, cut=2))
    assert [abs(each.ahead_x) for each in heads] == pytest.approx([np.sin(np.radians(15))] * 12, abs=0.01)


def test_a_face_that_the_network_never_confirms_is_not_stored() -> None:
    assert all(each.faces is None for each in keyframes_of(Scripted([None] * 6), [[person(60)]] * 2))


def test_a_face_does_not_overrule_a_quite_different_turn() -> None:
    assert not yaws_in([(OPEN, 0)] * 6, [60]).any()


def test_a_face_does_not_turn_a_profile_back() -> None:
    profile = replace(person(60), head=np.array(Head(60, 55, 32, 0, 1, 0, 0, -1, 0.99).with_yaw(1), np.float32))
    heads = heads_in(keyframes_of(Scripted([(OPEN, 0)] * 11, yaws=[35]), [[profile]] * 3))
    assert [each.yaw for each in heads] == pytest.approx([1] * 11, abs=0.02)


@pytest.mark.parametrize("usual", [0.6, 1.0, 3.0])
def test_a_turned_head_does_not_jump_as_its_face_passes_the_front(usual: float) -> None:
    nodding = Head(60, 55, 32, 0, 0.9, 0, 0.34, -0.94, 0.99)
    view = replace(person(60), head=np.array(nodding.with_yaw(usual), np.float32))
    faces = (np.array(nodding.with_yaw(each), np.float32) for each in (-0.005, 0.005))
    one, two = (np.array(Subject([view], [1.0], face=each).head()) for each in faces)
    assert abs(one - two).max() < 0.03


def test_a_mouth_moves_between_black_bars() -> None:
    (keyframe,) = keyframes_of(Scripted([(OPEN, WIDE)]), [[person(60)]])
    assert heads_in([placed(keyframe, Inset(0, 90, 240, 210, 300, 240))])[0].mouth > 0.9


@pytest.mark.parametrize("faces", [np.full((1, 1, 10), np.nan, np.float32), np.ones((1, 1, 3), np.float32)])
def test_damaged_faces_are_refused(faces: Float32Array) -> None:
    with pytest.raises(ValueError):
        decoded(0, encoded(Keyframe(0, (0,), None, np.zeros(GRID, bool), faces=faces)))


@pytest.mark.data
@pytest.mark.parametrize("is_mirrored", [False, True])
@pytest.mark.parametrize(("index", "eyes"), [(16, 1), (218, 0)])
def test_a_single_frame_tells_whether_eyes_are_shut(index: int, eyes: int, is_mirrored: bool, data_dir: Path) -> None:
    video = cv2.VideoCapture(str(data_dir / "clips" / "pexels_portrait.mp4"))
    video.set(cv2.CAP_PROP_POS_FRAMES, index)
    image, estimator = video.read()[1][:, :: -1 if is_mirrored else 1, ::-1].copy(), LandmarkEstimator()
    (face,) = (finder := Finder.of(image, estimator)).faces([])
    found = replace(person(0), head=np.array(head_of_face(face), np.float32))
    keyframe = Keyframe(0, (0,), None, np.zeros(finder.grid, bool), (found,))
    (result,) = with_expressions([keyframe], iter([Frame.alone(image, 0, None)]), estimator)
    assert round(Head(*np.array(result.faces)[0, 0].tolist()).eyes) == eyes


@pytest.mark.data
def test_a_real_blink_closes_the_eyes(cases_dir: Path) -> None:
    with analyse(cases_dir / "36_closeup.mp4", window=Window(end=0.8)) as scene:
        shut = {n for n, each in enumerate(heads_in([*scene.keyframes()])) if each.eyes < 0.5}
    assert {*range(9, 13)} <= shut <= {*range(7, 16)}


@pytest.mark.data
def test_real_syllables_open_the_mouth(data_dir: Path) -> None:
    with analyse(data_dir / "clips" / "carphone_pristine.mp4", window=Window(start=2.4, end=3)) as scene:
        mouths = dict(enumerate((each.mouth for each in heads_in([*scene.keyframes()])), 72))
    assert min(mouths[76], mouths[85]) > 0.4
    assert max(mouths[79], mouths[82], mouths[83]) < 0.1
