"""A plate that moves with the camera."""

import cv2
import numpy as np
import pytest

from motionveil._core.types import Float32Array, UInt8Array
from motionveil.rendering.background import CleanPlate
from motionveil.rendering.mosaic import Mosaic, transformed

SIZE = 120, 160


def wall() -> UInt8Array:
    """A plate with details of three pixels."""
    colours = cv2.resize(np.random.default_rng(0).integers(0, 255, (40, 53, 3), np.uint8), SIZE[::-1])
    return np.asarray(cv2.cvtColor(colours, cv2.COLOR_RGB2RGBA))


def step(x: float = 0, degrees: float = 0, zoom: float = 1) -> Float32Array:
    matrix = np.vstack([cv2.getRotationMatrix2D((80, 60), degrees, zoom), [0, 0, 1]]).astype(np.float32)
    matrix[0, 2] += x
    return matrix


@pytest.mark.parametrize("matrix", [step(x=0.55), step(degrees=0.2), step(zoom=0.997)], ids=["pan", "roll", "zoom"])
def test_a_plate_stays_sharp_and_in_its_place(matrix: Float32Array) -> None:
    mosaic, plate = Mosaic(SIZE), wall()
    for _ in range(60):
        plate = mosaic.moved(plate, matrix)
    expected = transformed(wall(), np.linalg.matrix_power(matrix, 60), SIZE)
    assert cv2.absdiff(plate, expected)[30:90, 40:110].mean() < 8


def test_what_is_added_or_erased_stays_so() -> None:
    mosaic = Mosaic(SIZE)
    plate = mosaic.moved(wall(), step(x=1.5))
    plate[20:40, 60:100], plate[60:80, 60:100] = 0, 255
    for _ in range(10):
        plate = mosaic.moved(plate, step(x=1.5))
    assert (plate[20:40, 46:84] == 0).all()
    assert (plate[61:79, 48:82] == 255).all()
    assert (plate[:, -15:, 3] == 0).all()


def test_what_has_left_the_view_does_not_come_back() -> None:
    mosaic = Mosaic(SIZE)
    plate = mosaic.moved(mosaic.moved(wall(), step(x=5)), step(x=-5))
    assert (plate[:, :5] == 0).all()
    assert (plate[:, 5:] == wall()[:, 5:]).all()


def test_the_background_of_a_shaking_camera_stays_sharp_under_a_cover() -> None:
    hidden, still, plate = np.zeros(SIZE, bool), np.zeros((24, 32, 2), np.float32), CleanPlate()
    for index in range(80):
        hidden[40:80, 60:100] = index >= 20
        frame = np.ascontiguousarray(transformed(wall(), step(x=1.5 * (index % 2)), SIZE)[..., :3])
        filled = plate(frame, hidden, still, None, hidden.view(np.uint8))
    assert filled[45:75, 65:95].std() > 0.7 * frame[45:75, 65:95].std()
