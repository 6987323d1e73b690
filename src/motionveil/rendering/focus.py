"""Draws figures. Those with an uncertain outline are out of focus."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from functools import cache, partial
from typing import NamedTuple

import cv2
import numpy as np

from .. import imaging
from .._core.types import Float32Array, Mask, Silhouette, UInt8Array
from ..scene.keypoints import Head
from ..scene.motion import warped
from ..scene.scene import intersection
from .layers import Layer, blurred, lay, shaded

_BLUR, _WIDEST = 0.07, 0.022  # of the vaguest figures: relative to their size, and at most to the short side
_TOLERANCE = 1.5  # cells of blur that are left out, as small outlines always jump a little
_SHARP = 2.0  # cells of blur at which nothing is left of the sharp figure
_SECONDS = 0.15  # over which the vaguest figures are averaged
_SCALE = 0.4  # pixels per cell of blurred figures
_APART, _SHADOW = 0.08, 0.8  # the width of the shadow on a figure, relative to its size, and its darkness
_RIM = 8  # cells in which they fade towards the edge of the cover


class Figure(NamedTuple):
    """Somebody, and the layers of their figure from back to front: body, head if any, and arms."""

    person: Silhouette
    layers: Sequence[Layer]

    @property
    def blur(self) -> float:
        """The standard deviation in cells by which it is out of focus."""
        size = float(np.sqrt(self.person.shares.sum()))
        widest = min(_BLUR * size, _WIDEST * min(self.person.grid) + _TOLERANCE)
        return max(0.0, self.person.vagueness * widest - _TOLERANCE)


def set_apart(figures: Sequence[Figure]) -> Iterator[Figure]:
    """Yield figures, from back to front, whose bodies are darker beside nearer ones. Or their legs would fuse."""
    for index, (person, (body, *rest)) in enumerate(figures, 1):
        nearer = (each for each in figures[index:] if intersection(each.person.box, person.box))
        casters = (each.layers[0]._replace(opacity=max(0, 1 - each.blur / _SHARP)) for each in nearer)
        yield Figure(person, [shaded(body, casters, _APART * float(np.sqrt(person.shares.sum())), 0, _SHADOW), *rest])


class Focus:
    """Draws the figures of one video. Call it once per frame."""

    def __init__(self) -> None:
        self._hazes: dict[int, Float32Array] = {}
        self._time = -np.inf

    def __call__(
        self, picture: UInt8Array, figures: Sequence[Figure], hidden: Mask, flow: Float32Array | None, time: float
    ) -> None:
        """Draw figures into a picture (H, W, 3), in their order.

        hidden: the covered cells. flow: to the previous frame; None if a shot begins. time: in seconds.
        """
        last, seconds = self._hazes, abs(time - self._time) or np.inf  # a haze must move on if the clock stands still
        self._hazes, self._time, room = {}, time, cache(partial(_room, hidden))
        for figure in figures:
            number = figure.person.number
            before = warped(last[number], flow) if number in last and flow is not None else None
            if (haze := _draw(picture, figure, room, before, seconds)) is not None:
                self._hazes[number] = haze


def _room(hidden: Mask) -> Float32Array:
    """The opacity that hazes may have: it falls to 0 at the edge of the cover."""
    shape = tuple(max(1, round(_SCALE * each)) for each in hidden.shape)
    return imaging.resize_map(np.asarray(imaging.distance_transform(hidden).clip(0, _RIM) / _RIM, np.float32), shape)


def _draw(
    picture: UInt8Array,
    figure: Figure,
    room: Callable[[], Float32Array],
    last: Float32Array | None,
    seconds: float,
) -> Float32Array | None:
    """Draw a figure. Returns its haze, if any: RGBA with premultiplied alpha, averaged with the one `seconds` ago."""
    haze, blur, head = None, figure.blur, figure.person.head
    # A face stays sharp, and the hands with it. A sharp hand alone would float on the haze.
    count = 1 if head is not None and Head(*head.tolist()).eyes >= 0 else len(figure.layers)
    if blur:
        haze = _haze(figure._replace(layers=figure.layers[:count]), room().shape)
        # A haze that lags behind a figure that is still partly sharp would show it twice.
        memory = _SECONDS * min(figure.person.vagueness, blur / _SHARP - 1)
        if memory > 0 and last is not None:
            haze += np.float32(np.exp(-seconds / memory)) * (last - haze)
        _lay_haze(picture, haze, room())
    scale, sharpness = len(picture) / figure.person.grid[0], 1 - blur / _SHARP
    if sharpness > 0:
        # If the layers faded one by one, a neck would show through its head.
        sharp = picture.copy() if blur else picture
        for layer in figure.layers[:count]:
            lay(sharp, scale, layer)
        if blur:
            cv2.addWeighted(sharp, sharpness, picture, 1 - sharpness, 0, picture)
    for layer in figure.layers[count:]:
        lay(picture, scale, layer)
    return haze


def _haze(figure: Figure, shape: tuple[int, ...]) -> Float32Array:
    canvas = np.zeros((*shape, 4), np.uint8)
    for layer in figure.layers:
        lay(canvas, len(canvas) / figure.person.grid[0], layer)
    return blurred(canvas, max(0.9, _SCALE * figure.blur)).astype(np.float32)


def _lay_haze(picture: UInt8Array, haze: Float32Array, room: Float32Array) -> None:
    """Draw a blurred figure (h, w, 4) into a picture (H, W, 3), as far as there is room (h, w) for it."""
    # Averaging calms the outline. It must not make a ghost of the figure.
    gain = room * (2.2 - 70 / (haze[..., 3] + 1e-3)).clip(0, 255 / (haze[..., 3] + 1e-3))
    pixels, zoom = cv2.convertScaleAbs(haze * gain[..., None]), np.divide(picture.shape[:2], haze.shape[:2])
    box = imaging.box_of(pixels[..., 3] > 1, 1)
    rows, columns = (
        slice(round((each.start or 0) * by), round(each.stop * by)) for each, by in zip(box, zoom, strict=True)
    )
    if (inside := picture[rows, columns]).size:
        large = cv2.resize(pixels[box], inside.shape[1::-1])
        behind = cv2.multiply(inside, cv2.merge([~cv2.extractChannel(large, 3)] * 3), scale=1 / 255)
        cv2.add(behind, cv2.cvtColor(large, cv2.COLOR_RGBA2RGB), inside)
