"""Figures take on some of the light of their scene. It is measured in the background, never on a person."""

from __future__ import annotations

from collections.abc import Iterable

import cv2
import numpy as np

from .._core.types import Silhouette, UInt8Array
from .layers import Colour, Layer

_SECONDS = 1.0  # over which the light is averaged
_LUMA = 0.299, 0.587, 0.114
_DIMMEST, _WELL_LIT = 0.75, 160  # exposure of figures in the dark, and the level of highlights from which it is 1
_CAST = 0.12  # the most by which the colour of the light changes a channel
_MUTED, _ABOVE = 0.9, 20  # share of grey in a large, wholly vague top, and its levels above a dark scene
_SLATE = 0.8, 1.05, 1.15  # its tint; mixed with a neutral grey, orange would look like bare skin
_DISTANT = 0.15, 0.3  # lengths, relative to the short side, between which a figure ceases to need contrast
_CONTRAST, _BRIGHT = 85, 140  # its levels of luma, and the background from which a top is darker rather than lighter


class Lighting:
    """The light in one video. Call `measure` once per frame."""

    def __init__(self) -> None:
        self._time, self._highlights, self._brightness = -np.inf, np.zeros(3), 0.0
        self._lumas: dict[int, float] = {}  # by person, that of a top which stands out from their background

    def measure(self, background: UInt8Array, people: Iterable[Silhouette], time: float, *, is_cut: bool) -> None:
        """Look at a picture (H, W, 3) without its figures. time: in seconds."""
        memory = 0.0 if is_cut else float(np.exp(-abs(time - self._time) / _SECONDS))
        samples, before = background[::8, ::8].reshape(-1, 3).astype(np.float32), self._lumas
        highlights = (samples**4).mean(0) ** 0.25  # shades of grey (Finlayson and Trezzi, 2004)
        self._highlights = highlights + memory * (self._highlights - highlights)
        self._time, self._brightness, self._lumas = time, float(samples.mean()), {}
        for person in people:
            left, top, right, bottom = (int(each * len(background) / person.grid[0]) for each in person.box)
            behind = float(np.dot(cv2.mean(background[top : bottom + 1, left : right + 1])[:3], _LUMA))
            luma = max(behind + _CONTRAST, _BRIGHT) if behind < _BRIGHT else behind - _CONTRAST
            self._lumas[person.number] = luma + memory * (before.get(person.number, luma) - luma)

    def top(self, usual: Colour, person: Silhouette) -> Colour:
        """The colour of somebody's top. Distant figures must stand out, and large, vague shapes must not."""
        length = max(person.shares.shape) / min(person.grid)
        gain = np.interp(length, _DISTANT, (self._lumas[person.number] / np.dot(usual, _LUMA), 1))
        colour = np.multiply(usual, min(gain, 255 / max(usual)))
        grey = np.multiply(_SLATE, min(120.0, self._brightness + _ABOVE))
        return [*map(float, colour + _MUTED * person.vagueness * min(1.0, 2 * length) ** 2 * (grey - colour))]

    def exposed(self, layer: Layer) -> Layer:
        """A layer in this light."""
        level = float(self._highlights.mean())
        cast = _CAST * np.tanh(4 * (self._highlights - level) / (level + 40))
        gains = (1 + cast) * np.interp(level, (0, _WELL_LIT), (_DIMMEST, 1))
        return layer._replace(pixels=cv2.transform(layer.pixels, np.diag([*gains, 1])))
