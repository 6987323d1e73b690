"""A figure is only as sharp as its outline is certain. Vague ones are out of focus, and change slowly."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

import cv2
import numpy as np

from .. import imaging
from .._core.types import Float32Array, Mask, Silhouette, UInt8Array
from ..scene.motion import warped
from .layers import Layer, blurred, lay

_BLUR, _WIDEST = 0.07, 0.022  # of the vaguest figures: relative to their size, and at most to the short side
_TOLERANCE = 1.5  # cells of blur that are left out, as small outlines always jump a little
_SHARP = 2.0  # cells of blur at which nothing is left of the sharp figure
_SECONDS = 0.25  # over which the vaguest figures are averaged
_SCALE = 0.4  # pixels per cell of blurred figures
_RIM = 8  # cells in which they fade towards the edge of the cover


class Figure(NamedTuple):
    """Somebody, and the layers of their figure from back to front."""

    person: Silhouette
    layers: Sequence[Layer]

    @property
    def blur(self) -> float:
        """The standard deviation in cells by which it is out of focus."""
        size = float(np.sqrt(self.person.shares.sum()))
        widest = min(_BLUR * size, _WIDEST * min(self.person.grid) + _TOLERANCE)
        return max(0.0, self.person.vagueness * widest - _TOLERANCE)


class Focus:
    """Draws the figures of one video. Call it once per frame."""

    def __init__(self) -> None:
        self._hazes: dict[int, Float32Array] = {}  # blurred figures by number: RGBA with premultiplied alpha
        self._present: set[int] = set()
        self._time = -np.inf

    def __call__(
        self, picture: UInt8Array, figures: Sequence[Figure], hidden: Mask, flow: Float32Array | None, time: float
    ) -> None:
        """Draw figures into a picture (H, W, 3), in their order.

        hidden: the covered cells. flow: to the previous frame; None if a shot begins. time: in seconds.
        """
        shape = max(1, round(_SCALE * hidden.shape[0])), max(1, round(_SCALE * hidden.shape[1]))
        seconds = np.inf if flow is None else abs(time - self._time)
        last = {} if flow is None else {number: warped(each, flow) for number, each in self._hazes.items()}
        present, room = {each.person.number for each in figures}, np.ones(shape, np.float32)
        if last or any(each.blur for each in figures):
            room = imaging.resize_map(imaging.distance_transform(hidden).clip(0, _RIM) / _RIM, shape)
        gone = (number for number, haze in last.items() if number not in present and haze[..., 3].max() > 16)
        self._hazes = {number: last[number] * np.float32(np.exp(-seconds / _SECONDS)) for number in gone}
        for haze in self._hazes.values():
            _lay_haze(picture, haze, room)
        for figure in figures:
            number, blur = figure.person.number, figure.blur
            if blur:
                haze = _haze(figure, shape)
                # A haze that lags behind a figure that is still partly sharp would show it twice.
                memory = _SECONDS * min(figure.person.vagueness, blur / _SHARP - 1)
                if memory > 0 and (number in last or number not in self._present):
                    haze += np.float32(np.exp(-seconds / memory)) * (last.get(number, 0) - haze)
                self._hazes[number] = haze
                _lay_haze(picture, haze, room)
            for layer in figure.layers if blur < _SHARP else ():
                lay(picture, len(picture) / len(hidden), layer._replace(opacity=(1 - blur / _SHARP) * layer.opacity))
        self._present, self._time = present, time


def _haze(figure: Figure, shape: tuple[int, int]) -> Float32Array:
    canvas = np.zeros((*shape, 4), np.uint8)
    for layer in figure.layers:
        lay(canvas, len(canvas) / figure.person.grid[0], layer)
    return blurred(canvas, _SCALE * figure.blur).astype(np.float32)


def _lay_haze(picture: UInt8Array, haze: Float32Array, room: Float32Array) -> None:
    """Draw a blurred figure (h, w, 4) into a picture (H, W, 3), as far as there is room (h, w) for it."""
    pixels, zoom = cv2.convertScaleAbs(haze * room[..., None]), np.divide(picture.shape[:2], haze.shape[:2])
    box = imaging.box_of(pixels[..., 3] > 1, 1)
    rows, columns = (
        slice(round((each.start or 0) * by), round(each.stop * by)) for each, by in zip(box, zoom, strict=True)
    )
    if (inside := picture[rows, columns]).size:
        large = cv2.resize(pixels[box], inside.shape[1::-1])
        behind = cv2.multiply(inside, cv2.merge([~cv2.extractChannel(large, 3)] * 3), scale=1 / 255)
        cv2.add(behind, cv2.cvtColor(large, cv2.COLOR_RGBA2RGB), inside)
