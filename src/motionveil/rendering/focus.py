"""Draws figures. Those with an uncertain outline are out of focus, and those who rush past the lens are blurred."""

from collections.abc import Callable, Iterator, Sequence
from functools import cache, partial
from typing import NamedTuple

import cv2
import numpy as np

from .. import imaging
from .._core.types import Float32Array, Mask, Silhouette, UInt8Array
from ..scene.keypoints import BODY, VISIBLE, Head, direction
from ..scene.motion import flow_at, warped
from ..scene.scene import intersection
from .forearms import is_lone_hand, shows_fingers
from .layers import Layer, Stroke, Window, behind, behind_poles, blurred, lay, shaded, within

_BLUR, _WIDEST = 0.07, 0.022  # of the vaguest figures: relative to their size, and at most to the short side
_TOLERANCE = 1.5  # cells of blur that are left out, as small outlines always jump a little
_SHARP = 2.0  # cells of blur at which nothing is left of the sharp figure
_SECONDS = 0.15  # over which the vaguest figures are averaged
_SCALE = 0.4  # pixels per cell of blurred figures
_APART, _SHADOW = 0.08, 0.8  # the width of the shadow on a figure, relative to its size, and its darkness
_NEIGHBOUR = 1.4, 1.6  # ratios of two heads between which the larger comes to be out of reach
_LEVEL = 1.5, 2.5  # the same for the rows between their feet, in radii of a head
_FACING = 0.1, 0.25  # `Head.ahead_x` against an arm, between which a neighbour comes to face its owner
_NEAR = 0.15, 0.5  # shares of the frame between which a shape without landmarks comes too near for the lens
_LARGE = 2, 5  # widest blurs in cells between which such a shape ceases to be a distant person, who would vanish
_SHUTTER = 0.025, 0.07  # seconds of motion that blur a body without a head: with joints, and without
_SETTLING = 0.06  # seconds over which blurs change
_RIM = 8  # cells in which they fade towards the edge of the cover


class Figure(NamedTuple):
    """Somebody, and the layers of their figure from back to front: the body, then any head and arms.

    Attributes:
        plainness: From 0 to 1, how little of the recent past they had any landmarks.
        streak: Their motion while the shutter is open, as x + iy in cells.
    """

    person: Silhouette
    layers: Sequence[Layer]
    plainness: float = 0.0
    streak: complex = 0j

    @property
    def blur(self) -> float:
        """The standard deviation in cells by which it is out of focus."""
        area, vagueness = float(self.person.shares.sum()), self.person.vagueness
        widest = min(_BLUR * area**0.5, _WIDEST * min(self.person.grid) + _TOLERANCE)
        nearness = float(np.interp(area / np.prod(self.person.grid), _NEAR, (0, 1)))
        more = self.plainness * max(nearness, vagueness**2) * float(np.interp(widest, _LARGE, (0, 1.3)))
        return max(0.0, (vagueness + more) * widest - _TOLERANCE)

    @property
    def sharpness(self) -> float:
        """From 1 to 0, the share of it that is drawn without any blur."""
        return max(0.0, 1 - max(self.blur, abs(self.streak) / 4 - _TOLERANCE) / _SHARP)


def _set_apart(figures: Sequence[Figure]) -> Iterator[Figure]:
    """Yield figures, from back to front, whose bodies are darker beside nearer ones. Or their legs would fuse."""
    for index, figure in enumerate(figures, 1):
        person, (body, *rest) = figure.person, figure.layers
        nearer = (each for each in figures[index:] if intersection(each.person.box, person.box))
        casters = (each.layers[0]._replace(opacity=each.sharpness) for each in nearer)
        body = shaded(body, casters, _APART * float(np.sqrt(person.shares.sum())), 0, _SHADOW)
        arms = list[Layer]()
        for other in figures[: index - 1]:
            if not (share := _abreast(other, figure)):
                continue
            arms += _arms_around(other, figure, share)
            for front in other.layers[:2]:  # the far arm goes behind the body and the head of a partner
                rest = [behind(each, front, each.hidden * share) for each in rest]
        yield figure._replace(layers=[body, *arms, *rest])


def _abreast(farther: Figure, nearer: Figure) -> float:
    """From 0 to 1, how clearly two figures with heads overlap, and are at one distance from the camera."""
    one, two = farther.person, nearer.person
    if one.head is None or two.head is None or not intersection(one.box, two.box):
        return 0.0
    small, large = sorted((one.head[2], two.head[2]))
    feet = [each.box[1] + imaging.box_of(each.shares > 0.5)[0].stop for each in (one, two)]
    share = np.interp(large / small, _NEIGHBOUR, (1, 0)) * np.interp(np.ptp(feet) / large, _LEVEL, (1, 0))
    return float(share) * min(farther.sharpness, nearer.sharpness)


def _arms_around(farther: Figure, nearer: Figure, abreast: float) -> Iterator[Layer]:
    """Yield what lies of somebody's arms on a neighbour. If two embrace, the near arm of each is in front of both."""
    for layer in (each for each in farther.layers if each.reaching):
        facing = np.interp(-np.sign(layer.reaching) * Head(*np.array(nearer.person.head)).ahead_x, _FACING, (0, 1))
        if opacity := float(abreast * facing * abs(layer.reaching)):
            yield within(layer, nearer.layers[0], opacity)


class Focus:
    """Draws the figures of one video. Call it once per frame."""

    def __init__(self) -> None:
        self._hazes: dict[int, Float32Array] = {}
        self._figures: dict[int, Figure] = {}
        self._time = -np.inf

    def __call__(
        self, picture: UInt8Array, figures: Sequence[Figure], hidden: Mask, flow: Float32Array | None, time: float
    ) -> None:
        """Draw figures into a picture (H, W, 3), in their order.

        hidden: the covered cells. flow: to the previous frame; None if a shot begins. time: in seconds.
        """
        last, seconds = self._hazes, abs(time - self._time) or np.inf  # a haze must move on if the clock stands still
        self._hazes, self._time, room = {}, time, cache(partial(_room, hidden))
        figures = [_settled(each, self._figures.get(each.person.number), flow, seconds) for each in figures]
        self._figures = {each.person.number: each for each in figures}
        for figure in _set_apart(figures):
            number = figure.person.number
            before = warped(last[number], flow) if number in last and flow is not None else None
            with behind_poles(picture, figure.person):
                if (haze := _draw(picture, figure, room, before, seconds)) is not None:
                    self._hazes[number] = haze


def _settled(figure: Figure, last: Figure | None, flow: Float32Array | None, seconds: float) -> Figure:
    """A figure with its plainness and its streak. last: the result `seconds` ago. Heads and parts stay sharp."""
    person, plainness, streak = figure.person, 0.0, 0j
    if person.head is None and person.has_arms and not (is_lone_hand(person) or shows_fingers(person)):
        plainness = float(person.keypoints is None or person.keypoints[BODY, 2].max() < VISIBLE)
        cells = np.argwhere(person.shares > 0.5)[:, ::-1] + person.box[:2]
        if flow is not None and len(cells):
            steps = flow_at(flow, cells[:: 1 + len(cells) // 200].astype(np.float32), person.grid)
            streak = complex(*steps.mean(0)) * _SHUTTER[int(plainness)] / seconds
            streak = direction(streak) * min(abs(streak), 0.2 * len(cells) ** 0.5)  # or a distant runner would vanish
    if last is not None and flow is not None:
        memory = float(np.exp(-seconds / _SETTLING))
        plainness, streak = plainness + memory * (last.plainness - plainness), streak + memory * (last.streak - streak)
    return figure._replace(plainness=plainness, streak=streak)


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
    if is_blurred := figure.sharpness < 1:
        haze = _haze(figure._replace(layers=figure.layers[:count]), room().shape)
        # A haze that lags behind a figure that is still partly sharp would show it twice.
        memory = _SECONDS * min(figure.person.vagueness, blur / _SHARP - 1)
        if memory > 0 and last is not None:
            haze += np.float32(np.exp(-seconds / memory)) * (last - haze)
        _lay_haze(picture, haze, room(), figure.plainness * (1 - figure.sharpness))
    scale, sharpness = len(picture) / figure.person.grid[0], figure.sharpness
    if sharpness > 0:
        # If the layers faded one by one, a neck would show through its head.
        sharp = picture.copy() if is_blurred else picture
        for layer in figure.layers[:count]:
            lay(sharp, scale, layer)
        if is_blurred:
            cv2.addWeighted(sharp, sharpness, picture, 1 - sharpness, 0, picture)
    for layer in figure.layers[count:]:
        lay(picture, scale, layer)
    return haze


def _haze(figure: Figure, shape: tuple[int, ...]) -> Float32Array:
    canvas = np.zeros((*shape, 4), np.uint8)
    for layer in figure.layers:
        lay(canvas, len(canvas) / figure.person.grid[0], layer)
    if half := round(abs(end := figure.streak * _SCALE / 2)):
        kernel = Window(-half * (1 + 1j), 1, (2 * half + 1, 2 * half + 1)).mask([Stroke([-end, end], [0.7, 0.7])])
        cv2.filter2D(canvas, -1, kernel / kernel.sum(), canvas, borderType=cv2.BORDER_REPLICATE)
    return blurred(canvas, max(0.9, _SCALE * figure.blur)).astype(np.float32)


def _lay_haze(picture: UInt8Array, haze: Float32Array, room: Float32Array, softness: float) -> None:
    """Draw a blurred figure (h, w, 4) into a picture (H, W, 3), as far as there is room (h, w) for it."""
    # Averaging calms the outline. It must not make a ghost of the figure, unless that is a soft, plain shape.
    opacity = haze[..., 3] + 1e-3
    gain = room * (1.1 + (1 - softness) * (1.1 - 70 / opacity)).clip(0, 255 / opacity)
    pixels, zoom = cv2.convertScaleAbs(haze * gain[..., None]), np.divide(picture.shape[:2], haze.shape[:2])
    box = imaging.box_of(pixels[..., 3] > 1, 1)
    rows, columns = (
        slice(round((each.start or 0) * by), round(each.stop * by)) for each, by in zip(box, zoom, strict=True)
    )
    if (inside := picture[rows, columns]).size:
        large = cv2.resize(pixels[box], inside.shape[1::-1])
        behind = cv2.multiply(inside, cv2.merge([~cv2.extractChannel(large, 3)] * 3), scale=1 / 255)
        cv2.add(behind, cv2.cvtColor(large, cv2.COLOR_RGBA2RGB), inside)
