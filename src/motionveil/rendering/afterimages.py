"""A held thing shows only while it is outlined. Once it is lost, its last view moves on and fades."""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

import cv2
import numpy as np

from .. import imaging
from .._core.types import Float32Array, Mask, UInt8Array
from .layers import Layer, Window, lay

_SECONDS = 0.3  # over which an afterimage fades
_COASTING = 0.12  # seconds for which it keeps its speed, in effect


class _View(NamedTuple):
    """A thing as it was shown. centre: x + iy in cells. velocity: in cells per second."""

    time: float
    layer: Layer
    centre: complex
    velocity: complex = 0j

    def shift_at(self, time: float) -> complex:
        return self.velocity * _COASTING * float(np.tanh((time - self.time) / _COASTING))

    def distance(self, later: _View) -> float:
        """That of a later view from this one, or from where it has got to, in lengths of the longer. Things bounce."""
        length = max(*self.layer.window.shape, *later.layer.window.shape)
        return min(abs(later.centre - self.centre - each) for each in (0, self.shift_at(later.time))) / length


class Afterimages:
    """Draws those of one video, from pixels that were shown. Call `remember` and `draw` once per frame."""

    def __init__(self) -> None:
        self._views: list[_View] = []

    def remember(self, frame: UInt8Array, kept: Float32Array, hidden: Mask, time: float) -> None:
        """Note the things that show in a frame (H, W, 3).

        kept: (H, W), their opacity. hidden: the cells that hidden pixels have any influence on. time: in seconds.
        """
        views = [*_views(frame, imaging.resize_map(kept, hidden.shape), hidden, time)]
        lost = [old for old in self._views if all(old.distance(new) >= 1 for new in views)]
        self._views = [*lost, *map(self._moving, views)]

    def _moving(self, view: _View) -> _View:
        last = min(self._views, key=lambda old: old.distance(view), default=None)
        if last is None or last.distance(view) >= 1 or last.time >= view.time:
            return view
        return view._replace(velocity=(view.centre - last.centre) / (view.time - last.time))

    def draw(self, picture: UInt8Array, rows: int, time: float) -> None:
        """Draw the things that were lost into a picture (H, W, 3) of a grid with so many rows."""
        self._views = [each for each in self._views if 0 <= time - each.time < _SECONDS]
        for view in (each for each in self._views if each.time < time):
            window = view.layer.window._replace(origin=view.layer.window.origin + view.shift_at(time))
            opacity = 1 - ((time - view.time) / _SECONDS) ** 2
            lay(picture, len(picture) / rows, view.layer._replace(window=window, opacity=opacity))


def _views(frame: UInt8Array, kept: Float32Array, hidden: Mask, time: float) -> Iterator[_View]:
    """Yield the things in a mask (h, w). Their rims get the colours inside, as hidden pixels are mixed into them."""
    things, picture = imaging.components(kept > 0.25), imaging.resize_image(frame, kept.shape)
    for number in np.unique(things[(things > 0) & ~hidden]):
        rows, columns = box = imaging.box_of(things == number, 2)
        thing, corner = things[box] == number, complex(columns.start, rows.start)
        is_known = thing & ~hidden[box]
        colours = (imaging.nearest_values(each.clip(1) * is_known) for each in np.moveaxis(picture[box], 2, 0))
        pixels = cv2.merge([*colours, cv2.convertScaleAbs(kept[box] * imaging.dilate(thing, 1), alpha=255)])
        centre = corner + complex(np.argwhere(thing).mean(0) @ (1j, 1))
        yield _View(time, Layer(Window(corner, 1, thing.shape), np.asarray(pixels, np.uint8), 1), centre)
