"""A held thing shows only while it is outlined. Once it is lost, its last view moves on and fades."""

from collections.abc import Iterator
from typing import NamedTuple

import cv2
import numpy as np

from .. import imaging
from .._core.types import Float32Array, Mask, UInt8Array
from .layers import Layer, Window, lay

_SECONDS = 0.3  # over which an afterimage fades
_COASTING = 0.12  # seconds for which it keeps its speed, in effect
_LEAP = 3  # lengths of a lost thing within which a new one may be the same, and faster
_MOST = 16  # things in a frame


class _View(NamedTuple):
    """A thing as it was shown. centre: x + iy in cells. velocity: in cells per second; None if it is new."""

    time: float
    layer: Layer
    centre: complex
    velocity: complex | None = None

    def shift_at(self, time: float) -> complex:
        return (self.velocity or 0j) * _COASTING * float(np.tanh((time - self.time) / _COASTING))

    def layer_at(self, time: float) -> Layer:
        window = self.layer.window._replace(origin=self.layer.window.origin + self.shift_at(time))
        return self.layer._replace(window=window, opacity=1 - ((time - self.time) / _SECONDS) ** 2)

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
        views = [*map(self._moving, _views(frame, imaging.resize_map(kept, hidden.shape), hidden, time))]
        reaches = [(each, _LEAP if each.velocity is None else 1) for each in views]
        self._views = [old for old in self._views if all(old.distance(new) >= by for new, by in reaches)] + views

    def _moving(self, view: _View) -> _View:
        last = min(self._views, key=lambda old: old.distance(view), default=None)
        if last is None or last.distance(view) >= 1 or last.time >= view.time:
            return view
        return view._replace(velocity=(view.centre - last.centre) / (view.time - last.time))

    def draw(self, picture: UInt8Array, barred: Mask, time: float) -> None:
        """Draw the things that were lost into a picture (H, W, 3). One that touches a barred cell (h, w) ends."""
        lost = [each for each in self._views if 0 < time - each.time < _SECONDS and each.velocity is not None]
        lost = [each for each in lost if not _touches(each.layer_at(time).window, barred)]
        self._views = [*lost, *(each for each in self._views if each.time == time)]
        for view in lost:
            lay(picture, len(picture) / len(barred), view.layer_at(time))


def _touches(window: Window, cells: Mask) -> bool:
    return bool(window.view(cells * np.uint8(255), Window(0j, 1, (len(cells), cells.shape[1]))).any())


def _views(frame: UInt8Array, kept: Float32Array, hidden: Mask, time: float) -> Iterator[_View]:
    """Yield the things in a mask (h, w). Their rims get the colours inside, as hidden pixels are mixed into them."""
    things, picture = imaging.components(kept > 0.25), imaging.resize_image(frame, kept.shape)
    numbers, areas = np.unique(things[(things > 0) & ~hidden], return_counts=True)
    for number in numbers[np.argsort(-areas)[:_MOST]]:
        rows, columns = box = imaging.box_of(things == number, 2)
        thing, corner = things[box] == number, complex(columns.start, rows.start)
        is_known = thing & ~hidden[box]
        colours = (imaging.nearest_values(each.clip(1) * is_known) for each in np.moveaxis(picture[box], 2, 0))
        pixels = cv2.merge([*colours, cv2.convertScaleAbs(kept[box] * imaging.dilate(thing, 1), alpha=255)])
        centre = corner + complex(np.argwhere(thing).mean(0) @ (1j, 1))
        yield _View(time, Layer(Window(corner, 1, thing.shape), np.asarray(pixels, np.uint8), 1), centre)
