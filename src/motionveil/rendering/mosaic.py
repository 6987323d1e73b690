"""Moves a plate with the camera. Resampled in each frame, it would turn into a blur within seconds."""

from functools import partial

import cv2
import numpy as np

from .._core.types import Float32Array, UInt8Array
from .camera import largest_shift

_BORDER = 0.05  # of the canvas around a frame, relative to its short side


def transformed[Map: np.ndarray](values: Map, matrix: Float32Array, size: tuple[int, ...]) -> Map:
    """A picture of (height, width), given the map (3, 3) from its pixels to those of another.

    In a plate (H, W, 4), what is known does not wear away.
    """
    warp = partial(cv2.warpAffine, values, matrix[:2], size[1::-1])
    smooth = warp(flags=cv2.INTER_LINEAR | cv2.WARP_INVERSE_MAP)
    if values.shape[2:] != (4,):
        return smooth
    is_known = cv2.extractChannel(smooth, 3) == 255
    return cv2.copyTo(smooth, is_known.view(np.uint8), warp(flags=cv2.INTER_NEAREST | cv2.WARP_INVERSE_MAP))


class Mosaic:
    """Keeps the plate of one shot on a canvas, which follows the camera by whole pixels if it can."""

    def __init__(self, size: tuple[int, int]) -> None:
        self._size, self._border = size, int(_BORDER * min(size)) + 1
        self._canvas = np.zeros((*np.add(size, 2 * self._border), 4), np.uint8)
        self._last = np.zeros((*size, 4), np.uint8)  # the last result
        self._inset = _shift(self._border, self._border)
        self._rest = _shift(0, 0)  # the motion that the canvas has not followed

    def moved(self, plate: UInt8Array, matrix: Float32Array) -> UInt8Array:
        """A plate (H, W, 4) in the next view. It is the last result, with any changes.

        matrix: (3, 3), from the pixels of that view to those of the plate.
        """
        back, shape = np.linalg.pinv(self._inset @ self._rest), self._canvas.shape
        # What is out of view goes. It may be somebody who was missed, and nothing could erase it there.
        stays = transformed(np.asarray(cv2.inRange(plate, self._last, self._last)), back, shape) >= 128
        cv2.copyTo(transformed(plate, back, shape), (~stays).view(np.uint8), self._canvas)
        self._rest = self._rest @ matrix
        if largest_shift(self._rest, self._size) > self._border:
            self._follow()
        self._last = transformed(self._canvas, self._inset @ self._rest, self._size)
        return self._last.copy()

    def _follow(self) -> None:
        centre = np.array([*np.divide(self._size[::-1], 2), 1])
        x, y, _ = np.rint(self._rest @ centre - centre)
        step, rest = _shift(x, y), _shift(-x, -y) @ self._rest
        if largest_shift(rest, self._size) > self._border / 2:  # a zoom or a roll
            step, rest = self._rest, _shift(0, 0)
        matrix = np.asarray(self._inset @ step @ _shift(-self._border, -self._border), np.float32)
        self._canvas, self._rest = transformed(self._canvas, matrix, self._canvas.shape), rest


def _shift(x: float, y: float) -> Float32Array:
    return np.array([[1, 0, x], [0, 1, y], [0, 0, 1]], np.float32)
