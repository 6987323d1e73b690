"""The colours of figures. They are drawn by lot, and say nothing about the people."""

from __future__ import annotations

from itertools import cycle
from typing import NamedTuple

import cv2
import numpy as np

from .._core.types import Silhouette, UInt8Array
from .layers import Colour

# Colours are muted, as networks take bright figures for toys.
TOPS = (
    (84, 116, 160),
    (160, 88, 80),
    (98, 128, 104),
    (186, 162, 112),
    (126, 106, 142),
    (92, 136, 144),
    (168, 170, 178),
)
TROUSERS = ((62, 76, 104), (62, 62, 68), (72, 82, 96))
_CHOICE = 3  # tops that are drawn for each person


class Outfit(NamedTuple):
    """The colours of a figure's clothes."""

    top: Colour
    trousers: Colour


class Wardrobe:
    """The outfits of one video. No top is worn twice before all are, unless `is_uniform` gives everybody the same."""

    def __init__(self, generator: np.random.Generator, *, is_uniform: bool = False) -> None:
        self._tops, trousers = (generator.permutation(np.array(each)).tolist() for each in (TOPS, TROUSERS))
        self._all_trousers, self._is_uniform = cycle(trousers), is_uniform
        self._left: list[Outfit] = []
        self._worn: dict[int, Outfit] = {}

    def __call__(self, person: Silhouette, background: UInt8Array) -> Outfit:
        """Somebody's outfit. At first, it is the one of a few that stands out most from the background (H, W, 3)."""
        number = 0 if self._is_uniform else person.number
        if number not in self._worn:
            if not self._left:
                trousers = next(self._all_trousers)
                self._left = [Outfit(top, trousers) for top in self._tops]
            left, top, right, bottom = (int(each * len(background) / person.grid[0]) for each in person.box)
            behind = np.array(cv2.mean(background[top : bottom + 1, left : right + 1])[:3])
            self._worn[number] = max(self._left[:_CHOICE], key=lambda each: float(np.linalg.norm(behind - each.top)))
            self._left.remove(self._worn[number])
        return self._worn[number]
