"""Calms figures. Those with an uncertain outline are out of focus, and none appears, changes or vanishes at once."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from functools import cache, partial
from typing import NamedTuple

import cv2
import numpy as np

from .. import imaging
from .._core.types import Float32Array, Mask, Silhouette, UInt8Array
from ..scene.keypoints import ANKLE, BODY, KEYPOINTS, VISIBLE, Head
from ..scene.motion import shift_of, warped
from ..scene.scene import Detection, shared_cells
from .layers import Layer, blurred, lay

_BLUR, _WIDEST = 0.07, 0.022  # of the vaguest figures: relative to their size, and at most to the short side
_TOLERANCE = 1.5  # cells of blur that are left out, as small outlines always jump a little
_SHARP = 2.0  # cells of blur at which nothing is left of the sharp figure
_SECONDS = 0.15  # over which the vaguest figures are averaged
_DISSOLVE = 0.2  # seconds in which a figure appears, vanishes, or turns into one of another kind
_STRIDE = 0.08  # motion of a figure that ends a dissolve early, relative to its length
_SAME = 0.5  # share of a new figure that another one must have filled, for it to take over
_SCALE = 0.4  # pixels per cell of blurred figures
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

    @property
    def place(self) -> Detection:
        """Its cells, with a value of 1."""
        return Detection(*self.person.box[:2], (self.person.parts > 0).view(np.uint8), 0)

    def moved(self, flow: Float32Array) -> Figure:
        """The same in the next frame, given the flow from there."""
        shift = complex(*shift_of(self.place, flow, self.person.grid))
        layers = [each._replace(window=each.window._replace(origin=each.window.origin - shift)) for each in self.layers]
        return Figure(self.person, layers)

    def with_details_of(self, other: Figure | None) -> Figure:
        """The same with the head and arms of another, if both have them. A dissolve would show them twice."""
        if other is None or other.person.head is None or self.person.head is None:
            return self
        have_joints = _kind(self)[1] and _kind(other)[1]
        return self._replace(layers=[self.layers[0], other.layers[1], *(other if have_joints else self).layers[2:]])


class _Shown(NamedTuple):
    """What was drawn for somebody: a figure, its haze, and an earlier figure with its share in a dissolve."""

    figure: Figure | None = None
    haze: Float32Array | None = None
    earlier: Figure | None = None
    share: float = 0.0

    def followed_by(self, figure: Figure | None, flow: Float32Array, seconds: float) -> _Shown:
        """The same in the next frame, moved along the flow to this one. A figure of another kind starts a dissolve."""
        earlier, share = self.earlier, self.share
        if _kind(figure) != _kind(self.figure):
            if share and _kind(figure) == _kind(earlier):  # the dissolve turns back
                earlier, share = self.figure, 1 - share
            elif share <= 0.5:
                earlier, share = self.figure, 1.0
        share -= seconds / _DISSOLVE
        if share > 0 and earlier and figure and self.figure:  # motion hides the change, and would show two figures
            step = np.abs(np.subtract(figure.person.box, self.figure.person.box)).mean()
            share -= step / (_STRIDE * max(figure.person.shares.shape))
        haze = None if self.haze is None else warped(self.haze, flow)
        return _Shown(figure, haze, earlier.moved(flow) if earlier and share > 0 else None, max(0.0, share))


def _kind(figure: Figure | None) -> tuple[bool, ...]:
    """Whether a figure has a head, joints, feet, and hands without joints. Each changes its look at once."""
    if figure is None:
        return ()
    keypoints = figure.person.keypoints
    seen = np.zeros(len(KEYPOINTS), bool) if keypoints is None else keypoints[:, 2] >= VISIBLE
    return figure.person.head is not None, *(bool(each.any()) for each in (seen[BODY], seen[ANKLE : ANKLE + 2], seen))


def _handed_over(last: Mapping[int, _Shown], present: Mapping[int, Figure]) -> dict[int, _Shown]:
    """What was shown, with a past for those who take over from another figure. A fade would leave a hole there."""
    shown, before = dict(last), [each.figure for each in last.values() if each.figure]
    for number, figure in present.items():
        if number in last and last[number].figure:
            continue
        place = figure.place
        former = max(before, key=lambda each: shared_cells(each.place, place), default=None)
        if former is None or shared_cells(former.place, place) < _SAME * place.cells.sum():
            if _kind(figure)[1] and (place.left <= 0 or place.box[2] >= figure.person.grid[1]):
                shown[number] = _Shown(figure)  # who walks in from the side does not fade in
            continue
        if former.person.number not in present and former.person.number in shown:
            shown[number] = shown.pop(former.person.number)._replace(figure=figure, earlier=former, share=1.0)
        else:
            shown[number] = _Shown(figure)
    return shown


class Focus:
    """Draws the figures of one video. Call it once per frame."""

    def __init__(self) -> None:
        self._shown: dict[int, _Shown] = {}
        self._time = -np.inf

    def __call__(
        self, picture: UInt8Array, figures: Sequence[Figure], hidden: Mask, flow: Float32Array | None, time: float
    ) -> None:
        """Draw figures into a picture (H, W, 3), in their order.

        hidden: the covered cells. flow: to the previous frame; None if a shot begins. time: in seconds.
        """
        present, last = {each.person.number: each for each in figures}, self._shown
        seconds = abs(time - self._time) or np.inf  # a dissolve must end even if the clock stands still
        self._shown, self._time = {}, time
        room, last = cache(partial(_room, hidden)), _handed_over(last, present)
        for number in [*(each for each in last if each not in present), *present]:
            figure = present.get(number)
            shown = _Shown(figure) if flow is None else last.get(number, _Shown()).followed_by(figure, flow, seconds)
            other = picture.copy() if shown.share else picture
            if shown.earlier:
                _draw(other, shown.earlier.with_details_of(figure), room)
            haze = _draw(picture, figure, room, shown.haze, seconds) if figure else None
            if shown.share:
                cv2.addWeighted(other, shown.share, picture, 1 - shown.share, 0, picture)
            if figure or shown.share:
                self._shown[number] = shown._replace(haze=haze)


def _room(hidden: Mask) -> Float32Array:
    """The opacity that hazes may have: it falls to 0 at the edge of the cover."""
    shape = tuple(max(1, round(_SCALE * each)) for each in hidden.shape)
    return imaging.resize_map(np.asarray(imaging.distance_transform(hidden).clip(0, _RIM) / _RIM, np.float32), shape)


def _draw(
    picture: UInt8Array,
    figure: Figure,
    room: Callable[[], Float32Array],
    last: Float32Array | None = None,
    seconds: float = 0.0,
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
    return blurred(canvas, _SCALE * figure.blur).astype(np.float32)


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
