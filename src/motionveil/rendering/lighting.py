"""Figures take on some of the light of their scene. It is measured only in what stays visible."""

import cv2
import numpy as np

from .._core.types import Silhouette, UInt8Array
from .layers import Colour, Layer

_SECONDS = 1.0  # over which the light is averaged
_DIMMEST, _WELL_LIT = 0.8, 140  # exposure of figures in the dark, and the level of highlights from which it is 1
_CAST = 0.06  # the most by which the colour of the light changes a channel
_MUTED, _ABOVE = 0.9, 20  # share of grey in a large, wholly vague top, and its levels above a dark scene
_SLATE = 0.8, 1.05, 1.15  # its tint; mixed with a neutral grey, orange would look like bare skin
_DISTANT = 0.15, 0.3  # lengths, relative to the short side, between which a figure ceases to need contrast
_VIVID, _BRIGHT = 210, (130, 170)  # the highest channel of its top, and mean levels of a scene between which that ends
_LIFT = 42, 58, 76  # levels by which trousers are paler in the dark; bluish, so that none look like bare skin
_DARK = 55, 75  # mean levels of a scene between which that ends


class Lighting:
    """The light in one video. Call `measure` once per frame."""

    def __init__(self) -> None:
        self._time, self._highlights, self._brightness = -np.inf, np.zeros(3), 0.0

    def measure(self, background: UInt8Array, time: float, *, is_cut: bool) -> None:
        """Look at a picture (H, W, 3) without its figures. time: in seconds."""
        memory = 0.0 if is_cut else float(np.exp(-abs(time - self._time) / _SECONDS))
        samples = background[::8, ::8].reshape(-1, 3).astype(np.float32)
        highlights = (samples**4).mean(0) ** 0.25  # shades of grey (Finlayson and Trezzi, 2004)
        self._highlights = highlights + memory * (self._highlights - highlights)
        self._time, self._brightness = time, memory * self._brightness + (1 - memory) * float(samples.mean())

    def top(self, usual: Colour, person: Silhouette) -> Colour:
        """The colour of somebody's top. Distant figures must stand out, and large, vague shapes must not."""
        length = max(person.shares.shape) / min(person.grid)
        need = np.interp(length, _DISTANT, (1, 0)) * np.interp(self._brightness, _BRIGHT, (1, 0))
        colour = np.multiply(usual, 1 + need * (_VIVID / max(usual) - 1))
        grey = np.multiply(_SLATE, min(120.0, self._brightness + _ABOVE))
        return [*map(float, colour + _MUTED * person.vagueness * min(1.0, 2 * length) ** 2 * (grey - colour))]

    def trousers(self, usual: Colour) -> Colour:
        """The colour of somebody's trousers. Dark ones would vanish in a dark scene, and the gait with them."""
        return [*map(float, np.add(usual, np.multiply(_LIFT, np.interp(self._brightness, _DARK, (1, 0)))))]

    def exposed(self, layer: Layer) -> Layer:
        """A layer in this light."""
        level = float(self._highlights.mean())
        cast = _CAST * np.tanh(4 * (self._highlights - level) / (level + 40))
        gains = (1 + cast) * np.interp(level, (0, _WELL_LIT), (_DIMMEST, 1))
        return layer._replace(pixels=cv2.transform(layer.pixels, np.diag([*gains, 1])))
