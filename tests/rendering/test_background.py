"""The clean plate."""

import cv2
import numpy as np
import pytest

from motionveil._core.types import BODY_PARTS, UInt8Array
from motionveil.rendering.background import CleanPlate, fill, future_plates
from motionveil.rendering.camera import View
from motionveil.rendering.selection import Selection, Where
from motionveil.scene.keypoints import BODY, ELBOW, HIP, KEYPOINTS, WRIST
from motionveil.scene.scene import Detection, Keyframe

from ..conftest import clips_of


def test_a_plate_is_not_taken_from_frames_with_another_exposure() -> None:
    frames = np.full((41, 160, 160, 3), 150, np.uint8)
    frames[20] = 90
    person, still = Detection(60, 60, np.ones((40, 40), np.uint8), 0.9), np.zeros((20, 32, 32, 2), np.float32)
    keyframes = [
        Keyframe(index, (index / 25,), still if index else None, np.zeros((160, 160), bool), (person,) * (not index))
        for index in (0, 20, 40)
    ]
    (plate,) = future_plates(clips_of(frames), keyframes, 0.0)
    assert (plate[80, 80] == (150, 150, 150, 255)).all()


@pytest.mark.parametrize("is_doubted", [False, True])
def test_an_arm_that_only_joints_show_is_no_background(is_doubted: bool) -> None:
    points = np.zeros((len(KEYPOINTS), 4), np.float32)
    points[BODY], points[ELBOW, 0], points[WRIST:HIP:2, 0] = (30, 80, 1, 0), 70, 110
    keypoints, doubted = (None, points) if is_doubted else (points, None)
    person = Detection(10, 60, np.ones((40, 40), np.uint8), 0.9, keypoints=keypoints, doubted=doubted)
    keyframe = Keyframe(0, (0,), None, np.zeros((160, 160), bool), (person,))
    (plate,) = future_plates(clips_of(np.full((1, 160, 160, 3), 150, np.uint8)), [keyframe], 0.0)
    assert plate[[80, 120], 100, 3].tolist() == [0, 255]


def test_a_passing_car_does_not_stay_in_the_plate() -> None:
    street, nothing, plate = np.full((160, 160, 3), 100, np.uint8), np.zeros((160, 160), bool), CleanPlate()
    with_car, hidden, (still, passing) = street.copy(), nothing.copy(), np.zeros((2, 80, 80, 2), np.float32)
    with_car[60:100, 60:100], hidden[50:110, 50:110], passing[30:50, 30:50] = (250, 200, 0), True, (3, 0)
    plate(street, nothing, None, None, nothing.view(np.uint8))
    plate(with_car, nothing, passing, None, nothing.view(np.uint8))
    assert np.abs(plate(street, hidden, still, None, nothing.view(np.uint8)).astype(int) - 100).max() <= 2


@pytest.mark.parametrize(("frames", "expected"), [(5, 100), (80, 220)])
def test_a_missed_limb_does_not_stay_in_the_plate_but_a_lasting_change_does(frames: int, expected: int) -> None:
    wall, nothing, plate = np.full((160, 160, 3), 100, np.uint8), np.zeros((160, 160), bool), CleanPlate()
    changed, hidden, still = wall.copy(), nothing.copy(), np.zeros((80, 80, 2), np.float32)
    changed[70:90, 70:90], hidden[50:110, 50:110] = 220, True
    for image in [wall] * 30 + [changed] * frames:
        plate(image, nothing, still, None, nothing.view(np.uint8))
    assert (
        np.abs(plate(wall, hidden, still, None, nothing.view(np.uint8))[70:90, 70:90].astype(int) - expected).max() <= 2
    )


def test_the_filling_of_a_crowded_frame_changes_slowly_except_at_a_cut() -> None:
    hidden, nothing, plate = np.ones((160, 160), bool), np.zeros((160, 160), bool), CleanPlate()
    hidden[:20, :20], still = False, np.zeros((80, 80, 2), np.float32)
    first, second, third = (
        int(plate(np.full((160, 160, 3), level, np.uint8), hidden, flow, None, nothing.view(np.uint8))[100, 100, 0])
        for level, flow in ((50, None), (200, still), (200, None))
    )
    assert first < second < first + (third - first) / 5


def test_a_gap_that_closes_in_a_crowded_frame_leaves_no_spot() -> None:
    image, hidden, plate = np.full((160, 160, 3), 200, np.uint8), np.ones((160, 160), bool), CleanPlate()
    image[:30, :30], image[118:122, 118:122], hidden[:30, :30] = 20, 255, False
    for flow in (None, np.zeros((80, 80, 2), np.float32)):
        hidden[105:135, 105:135] = flow is not None
        filled = plate(image, hidden.copy(), flow, None, np.zeros_like(hidden, np.uint8))
    assert filled[100:140, 100:140].min() > 160
    assert np.ptp(filled[114:126, 114:126]) < 5  # what was visible may be somebody who was missed


def test_a_glimpse_of_somebody_does_not_become_background() -> None:
    frames, hidden = np.full((41, 160, 160, 3), 100, np.uint8), np.zeros((160, 160), bool)
    frames[:, 70:90, 70:90], hidden[60:100, 60:100], nothing = 220, True, np.zeros_like(hidden)
    person, still = Detection(60, 60, np.ones((40, 40), np.uint8), 0.9), np.zeros((20, 32, 32, 2), np.float32)
    keyframes = [Keyframe(n, (n / 25,), still if n else None, nothing, (person,) * (n != 20)) for n in (0, 20, 40)]
    (future,), plate = future_plates(clips_of(frames), keyframes, 0.0), CleanPlate()
    for index, frame in enumerate(frames):
        cover = hidden & (index != 20)
        filled = plate(frame, cover, still[0] if index else None, future, cover.view(np.uint8))
        assert index == 20 or filled.max() < 105


@pytest.mark.parametrize("slope", [0.0, 0.5, -1.0])
def test_the_edge_between_wall_and_floor_goes_on_behind_somebody(slope: float) -> None:
    rows, columns = np.mgrid[-180:180, -180:180]
    below, hidden = rows - slope * columns, (np.abs(columns) < 20) & (np.abs(rows) < 100)
    room = np.repeat(np.where(below > 0, 30, 220).astype(np.uint8)[..., None], 3, 2)
    filled = fill(room * ~hidden[..., None], hidden, np.zeros((360, 360, 4), np.uint8))
    assert np.abs(filled.astype(int) - room)[hidden & (np.abs(below) > 6) & (np.abs(below) < 30)].mean() < 10


def test_a_dark_room_stays_dark_when_people_fill_the_frame() -> None:
    plate, image, hidden = CleanPlate(), np.full((120, 160, 3), 20, np.uint8), np.ones((120, 160), bool)
    for index in range(60):
        hidden[:12, :12], flow = index > 0, np.zeros((30, 40, 2), np.float32) if index else None
        filled = plate(image, hidden.copy(), flow, None, hidden.view(np.uint8))
    assert filled[60, 80].max() < 25


@pytest.mark.parametrize("speed", [0.0, 0.25])
def test_the_plate_follows_a_pan_that_is_too_slow_for_the_flow_without_looking_under_the_cover(speed: float) -> None:
    generator = np.random.default_rng(0)
    wall = cv2.resize(generator.integers(0, 255, (20, 24, 3), np.uint8), (240, 200), interpolation=cv2.INTER_CUBIC)
    hidden, still, plates = np.zeros((200, 200), bool), np.zeros((40, 40, 2), np.float32), (CleanPlate(), CleanPlate())
    for index in range(60):
        hidden[70:130, 70:130] = index >= 30
        frame = cv2.warpAffine(wall, np.array([[1, 0, -speed * index], [0, 1, 0]]), (200, 200))
        images = frame, np.where(hidden[..., None], generator.integers(0, 255, frame.shape, np.uint8), frame)
        one, two = (
            plate(each, hidden, still, None, hidden.view(np.uint8)) for plate, each in zip(plates, images, strict=True)
        )
        assert (one == two).all()
    assert cv2.absdiff(one, frame)[hidden].mean() < (12 if speed else 1)


def test_a_car_that_passes_in_the_first_frame_is_no_background() -> None:
    frames, flows = np.full((21, 160, 160, 3), 150, np.uint8), np.zeros((20, 32, 32, 2), np.float32)
    frames[0, 60:100, 60:100], flows[0, 12:20, 12:20] = 0, (2, 0)
    keyframes = [Keyframe(n, (n / 25,), flows if n else None, np.zeros((160, 160), bool)) for n in (0, 20)]
    (plate,) = future_plates(clips_of(frames), keyframes, 0.0)
    assert (plate[80, 80] == (150, 150, 150, 255)).all()


def test_a_ticker_is_not_taken_for_the_camera() -> None:
    frame = np.full((360, 640, 3), 128, np.uint8)
    frame[300:340] = cv2.resize(np.random.default_rng(0).integers(0, 255, (5, 80, 3), np.uint8), (640, 40))
    first, second = (View(np.roll(frame, shift, 1), np.zeros((360, 640), bool)) for shift in (0, 2))
    assert first.map_from(second, np.eye(3, dtype=np.float32)) is None


def pan(frames: int, flow: float, *, has_captions: bool = False) -> UInt8Array:
    """The last filling of a square on a rink, which has a dark mark under it and then moves by 5 pixels per frame."""
    rink, hidden, plate = np.full((200, 400, 3), 200, np.uint8), np.zeros((200, 200), bool), CleanPlate()
    rink[90:110, 100:120], hidden[70:130, 70:130] = 0, True
    caption = cv2.resize(np.random.default_rng(0).integers(0, 255, (5, 25, 3), np.uint8), (200, 40))
    for index in range(-15, frames):
        frame = rink[:, 5 * max(index, 0) :][:, :200].copy()
        if has_captions and index > 1:
            frame[:40] = frame[-40:] = caption
        flows = np.full((40, 40, 2), (flow / 5 * (index > 0), 0), np.float32)
        filled = plate(frame, hidden & (index >= 0), flows, None, np.zeros((200, 200), np.uint8))
    return np.asarray(filled[70:130, 70:130])


def test_a_view_is_forgotten_once_the_camera_has_moved_far_without_being_measured() -> None:
    """The mark leaves the cover after 10 frames, but the flow takes it only half as far."""
    assert pan(3, 2.5).min() < 50
    assert pan(13, 2.5).min() > 150


def test_captions_do_not_halt_a_pan() -> None:
    assert pan(13, 5, has_captions=True).min() > 150


@pytest.mark.parametrize("margin", [0, 0.015, 0.03])
@pytest.mark.parametrize("labels", [BODY_PARTS, ["hair"]])
@pytest.mark.parametrize("is_guess", [False, True])
def test_a_plate_knows_no_hidden_pixel(margin: float, labels: list[str], is_guess: bool) -> None:
    head = Detection(60, 60, np.ones((150, 150), np.uint8), 0.9, is_assumed=is_guess, is_glimpse=is_guess)
    keyframes = [Keyframe(0, (0,), None, np.zeros((360, 360), bool), (head, head.shifted(168, 0)))]
    clips = [*clips_of(np.zeros((1, 720, 720, 3), np.uint8))]
    (opacity,) = Selection(Where(), live=lambda *_: iter(keyframes), labels=labels, margin=margin).stream(clips)
    (plate,) = future_plates(clips, keyframes, margin)
    assert plate[opacity[0] > 0, 3].max() == 0 < plate[opacity[0] == 0, 3].mean() - 150


def carpet() -> tuple[UInt8Array, np.ndarray]:
    """A plate with stripes, and the hidden cells in its middle."""
    plate, hidden = np.full((360, 360, 4), (160, 160, 160, 255), np.uint8), np.zeros((360, 360), bool)
    plate[np.arange(360) % 2 == 0, :, :3], hidden[100:260, 100:260] = 200, True
    return plate, hidden


def test_a_pattern_goes_on_under_a_shadow() -> None:
    plate, hidden = carpet()
    image = cv2.convertScaleAbs(plate[..., :3], alpha=0.7)
    assert cv2.absdiff(fill(image * ~hidden[..., None], hidden, plate), image).max() <= 8


def test_a_plate_is_used_up_to_its_edge_which_leaves_no_dark_line() -> None:
    plate, hidden = carpet()
    image = plate[..., :3].copy()
    plate[120:240, 120:240] = 0
    filled = fill(image * ~hidden[..., None], hidden, plate)
    assert np.ptp(filled[170:190, 117]) > 25
    assert filled.min() >= 155


def test_shadows_on_a_plain_wall_do_not_move_the_plate() -> None:
    wall, hidden, plate = np.full((200, 200, 3), 200, np.uint8), np.zeros((200, 200), bool), CleanPlate()
    wall[20:24], wall[:, 170:174], wall[90:110, 90:110], hidden[60:140, 60:140] = 90, 90, 0, True
    for index in range(-15, 10):
        flow = np.full((40, 40, 2), (0.3 * (index > 0), 0), np.float32)
        filled = plate(wall, hidden & (index >= 0), flow, None, np.zeros((200, 200), np.uint8))
    assert np.abs(filled.astype(int) - wall).max() <= 2


def test_a_caption_on_a_soft_background_is_not_taken_for_a_camera_at_rest() -> None:
    frame = np.full((360, 640, 3), 128, np.uint8)
    cv2.putText(frame, "LIVE 12:30", (30, 50), cv2.FONT_HERSHEY_SIMPLEX, 1, (255, 255, 255), 2)
    view = View(frame, np.zeros((360, 640), bool))
    assert view.map_from(view, np.eye(3, dtype=np.float32)) is None
