"""The clean plate."""

from __future__ import annotations

import numpy as np

from motionveil.rendering.background import CleanPlate, future_plates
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


def test_a_passing_car_does_not_stay_in_the_plate() -> None:
    street, nothing, plate = np.full((160, 160, 3), 100, np.uint8), np.zeros((160, 160), bool), CleanPlate()
    with_car, hidden, (still, passing) = street.copy(), nothing.copy(), np.zeros((2, 80, 80, 2), np.float32)
    with_car[60:100, 60:100], hidden[50:110, 50:110], passing[30:50, 30:50] = (250, 200, 0), True, (3, 0)
    plate(street, nothing, None, None, nothing)
    plate(with_car, nothing, passing, None, nothing)
    assert np.abs(plate(street, hidden, still, None, nothing).astype(int) - 100).max() <= 2
