"""Number plates in the layouts of many countries, with numbers that are drawn at random."""

import re
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

import cv2
import numpy as np

from ..encoder.data import UInt8Array
from .lettering import SCRIPTS, Fonts, word, written

Colour = tuple[int, int, int]
WHITE, YELLOW, BLACK, BLUE, GREEN, RED, GREY, ORANGE = (
    (238, 238, 234), (245, 200, 40), (22, 22, 24), (20, 50, 140), (15, 110, 70), (175, 25, 30), (165, 168, 168),
    (225, 110, 30),
)  # fmt: skip
HEIGHT = 96
"""Pixels of a plate as it is drawn."""
_FACES = re.compile(
    r"Roadgeek|OSP-DIN|BebasNeue-(Bold|Regular)|SansCondensed-Bold$|SansNarrow-Bold$|RobotoCondensed-(Bold|Medium)$|"
    r"routed-gothic(-narrow|-wide)?$|LeagueMono-(Condensed|Narrow)?(Semi|Extra)?Bold$|B612Mono-Bold$|OCRACondensed|"
    r"NationalPark|osifont|DejaVuSans(Mono)?-Bold$|Liberation(Sans|Mono)-Bold$|Overpass|BIZUDGothic-Bold"
)


class Layout(NamedTuple):
    """What the plates of a place look like. In `lines`, A is a letter, 9 a digit, Z one of either, and others stay.

    ratio: width by height. grounds: pairs of ground and ink. band: on the left, of this colour. captions: how often
    there are small words above, and below.
    """

    lines: tuple[str, ...]
    ratio: float
    grounds: tuple[tuple[Colour, Colour], ...] = ((WHITE, BLACK),)
    band: Colour | None = None
    captions: tuple[float, float] = (0.0, 0.0)
    script: str = "latin"


_EUROPE = 4.7
LAYOUTS: dict[str, Layout] = {
    "germany": Layout(("AA·AA 9999",), _EUROPE, band=BLUE),
    "france": Layout(("AA-999-AA",), _EUROPE, band=BLUE),
    "italy": Layout(("AA 999AA",), _EUROPE, band=BLUE),
    "spain": Layout(("9999 AAA",), _EUROPE, band=BLUE),
    "poland": Layout(("AA 9999A",), _EUROPE, band=BLUE),
    "netherlands": Layout(("AA-999-A",), _EUROPE, ((YELLOW, BLACK),), BLUE),
    "belgium": Layout(("9-AAA-999",), _EUROPE, ((WHITE, RED),), BLUE),
    "britain": Layout(("AA99 AAA",), _EUROPE, ((WHITE, BLACK), (YELLOW, BLACK))),
    "portugal": Layout(("99-AA-99",), _EUROPE, band=BLUE),
    "switzerland": Layout(("AA·999999",), _EUROPE),
    "austria": Layout(("AA 9999A",), _EUROPE, band=BLUE),
    "sweden": Layout(("AAA 999",), _EUROPE, band=BLUE),
    "denmark": Layout(("AA 99 999",), _EUROPE, band=BLUE),
    "norway": Layout(("AA 99999",), _EUROPE, ((WHITE, BLACK), (GREEN, WHITE))),
    "czechia": Layout(("9A9 9999",), _EUROPE, band=BLUE),
    "croatia": Layout(("AA 9999-AA",), _EUROPE, band=BLUE),
    "hungary": Layout(("AAA-999",), _EUROPE, band=BLUE),
    "greece": Layout(("AAA-9999",), _EUROPE, band=BLUE),
    "ireland": Layout(("999-A-9999",), _EUROPE, band=BLUE, captions=(0.5, 0)),
    "turkey": Layout(("99 AAA 999",), _EUROPE, band=BLUE),
    "russia": Layout(("A999AA|99",), _EUROPE),
    "ukraine": Layout(("AA 9999 AA",), _EUROPE, band=BLUE),
    "two lines, europe": Layout(("AA 99", "999 AA"), 1.4, ((WHITE, BLACK), (YELLOW, BLACK)), BLUE),
    "states": Layout(
        ("ZZZ ZZZZ",),
        2.0,
        ((WHITE, BLUE), (WHITE, BLACK), (WHITE, GREEN), (WHITE, RED), (YELLOW, BLACK), (BLUE, YELLOW), (GREEN, WHITE)),
        captions=(0.95, 0.7),
    ),
    "states, dash": Layout(("AAA-9999",), 2.0, ((WHITE, BLUE), (WHITE, BLACK)), captions=(0.95, 0.7)),
    "states, short": Layout(("999 AAA",), 2.0, ((WHITE, BLUE), (WHITE, RED), (WHITE, GREEN)), captions=(0.95, 0.7)),
    "canada": Layout(("AAAA 999",), 2.0, ((WHITE, BLUE), (WHITE, RED)), captions=(0.9, 0.8)),
    "mexico": Layout(("AAA-99-99",), 2.0, ((WHITE, BLACK), (WHITE, GREEN)), captions=(0.9, 0.8)),
    "brazil, old": Layout(
        ("AAA-9999",),
        3.1,
        ((GREY, BLACK), (GREY, BLACK), (GREY, BLACK), (RED, WHITE)),
        captions=(0.95, 0),
    ),
    "brazil": Layout(("AAA9A99",), 3.1, captions=(1, 0)),
    "brazil, motorcycle": Layout(("AAA", "9999"), 1.2, ((GREY, BLACK), (RED, WHITE)), captions=(0.9, 0)),
    "argentina": Layout(("AAA 999",), 2.3, ((BLACK, WHITE),), captions=(0.9, 0)),
    "chile": Layout(("AAAA·99",), 2.8, captions=(0, 0.9)),
    "colombia": Layout(("AAA 999",), 2.1, ((YELLOW, BLACK),), captions=(0, 0.9)),
    "india": Layout(("AA 99 AA 9999",), 4.5, ((WHITE, BLACK), (YELLOW, BLACK))),
    "india, two lines": Layout(("AA 99 AA", "9999"), 1.7, ((WHITE, BLACK), (YELLOW, BLACK))),
    "china": Layout(("汉A·99999",), 3.1, ((BLUE, WHITE), (BLUE, WHITE), (YELLOW, BLACK), (GREEN, BLACK)), script="han"),
    "japan": Layout(("汉汉 999", "99-99"), 2.0, ((WHITE, GREEN), (YELLOW, BLACK), (GREEN, WHITE)), script="kana"),
    "korea": Layout(("99汉 9999",), 4.3, script="hangul"),
    "thailand": Layout(("汉汉 9999",), 2.3, captions=(0, 0.95), script="thai"),
    "arabia": Layout(("9999 AAA", "汉汉汉 汉汉汉"), 2.0, script="arabic"),
    "iran": Layout(("99汉999|99",), _EUROPE, band=BLUE, script="arabic"),
    "malaysia": Layout(("AAA 9999",), 4.0, ((BLACK, WHITE),)),
    "indonesia": Layout(("A 9999 AA",), 3.1, ((BLACK, WHITE), (WHITE, BLACK))),
    "vietnam": Layout(("99-A9", "999.99"), 1.5),
    "israel": Layout(("999-99-999",), _EUROPE, ((YELLOW, BLACK),), BLUE),
    "south africa": Layout(("AA 99 AA AA",), 4.2, captions=(0, 0.3)),
    "kenya": Layout(("AAA 999A",), 4.5, ((YELLOW, BLACK), (WHITE, BLACK))),
    "nigeria": Layout(("AAA-999AA",), 2.2, ((WHITE, BLUE),), captions=(0.9, 0.8)),
    "australia": Layout(("AAA 99A",), 2.8, ((WHITE, BLUE), (YELLOW, BLACK), (WHITE, GREEN)), captions=(0.3, 0.7)),
    "new zealand": Layout(("AAA999",), 2.9),
    "taxi": Layout(("AAA 999",), 3.0, ((ORANGE, BLACK), (RED, WHITE))),
}
_OFTEN = {"states": 5.0, "states, dash": 3.0, "states, short": 3.0, "brazil, old": 4.0, "france": 2.0, "germany": 2.0}


class PlateMaker:
    """Draws plates. fonts: see `Fonts`."""

    def __init__(self, fonts: Fonts) -> None:
        self.fonts = fonts
        latin = fonts.by_script["latin"]
        self.faces = [path for path in latin if _FACES.search(path.stem)] or latin
        shares = np.array([_OFTEN.get(name, 1.0) for name in LAYOUTS])
        self.shares = shares / shares.sum()

    def __call__(self, generator: np.random.Generator) -> UInt8Array:
        """A plate (96, w, 3) RGB: new and clean."""
        g = generator
        layout = LAYOUTS[str(g.choice(list(LAYOUTS), p=self.shares))]
        ground, ink = layout.grounds[g.integers(len(layout.grounds))]
        width = int(HEIGHT * layout.ratio * g.uniform(0.93, 1.07))
        plate = np.empty((HEIGHT, width, 3), np.float32)
        plate[:] = np.clip(np.array(ground) + g.normal(0, 10, 3), 0, 255)
        if layout.ratio == 2.0 and g.random() < 0.6:  # pictures of mountains, lakes and orange trees
            rough = g.normal(0, g.uniform(5, 45), (int(g.integers(2, 7)), int(g.integers(2, 7)), 3)).astype(np.float32)
            plate += cv2.resize(rough, (width, HEIGHT), interpolation=cv2.INTER_CUBIC)
        ink_now = np.clip(np.array(ink) + g.normal(0, 12, 3), 0, 255).astype(np.float32)
        face = self.faces[g.integers(len(self.faces))]
        left = int(0.1 * width) if layout.band else int(0.03 * width)
        if layout.band:
            plate[:, : left - 3] = layout.band
            plate[HEIGHT // 5 : HEIGHT // 2, left // 4 : left // 2] = YELLOW
        top, bottom = (0.19 if g.random() < chance else 0.07 for chance in layout.captions)
        for where, share in (("top", top), ("bottom", bottom)):
            if share > 0.1:
                caption = " ".join(word(g, "latin") for _ in range(g.integers(1, 3)))
                _, path = "latin", self.fonts.by_script["latin"][g.integers(len(self.fonts.by_script["latin"]))]
                y = 2 if where == "top" else int(HEIGHT * (1 - share)) - 1
                wide = int(width * g.uniform(0.3, 0.75))
                self._write(plate, [caption], path, ink_now, ((width - wide) // 2, y, wide, int(HEIGHT * share) - 1))
        rows = len(layout.lines)
        free = HEIGHT * (1 - top - bottom)
        for row, pattern in enumerate(layout.lines):
            own = face
            if "汉" in pattern and self.fonts.by_script[layout.script]:
                scripts = self.fonts.by_script[layout.script]
                own = scripts[g.integers(len(scripts))]
            text = "".join(_filled(g, character, layout.script) for character in pattern)
            y = int(HEIGHT * top + row * free / rows + 2)
            right = int(width * g.uniform(0.02, 0.07))
            self._write(plate, [text], own, ink_now, (left + 4, y, width - left - right - 4, int(free / rows) - 4))
        if g.random() < 0.7:
            edge = int(g.integers(1, 4))
            cv2.rectangle(plate, (edge, edge), (width - 1 - edge, HEIGHT - 1 - edge), ink_now.tolist(), edge)
        if g.random() < 0.4:  # bolts
            for x in (int(width * 0.15), int(width * 0.85)):
                for y in (8, HEIGHT - 9)[: g.integers(1, 3)]:
                    cv2.circle(plate, (x, y), int(g.integers(2, 5)), g.uniform(40, 220, 3).tolist(), -1)
        return np.clip(plate, 0, 255).astype(np.uint8)

    @staticmethod
    def _write(
        plate: np.ndarray, lines: Sequence[str], path: Path, ink: np.ndarray, box: tuple[int, int, int, int]
    ) -> None:
        """Text that fills a box (x, y, width, height), as embossed letters do."""
        x, y, width, height = box
        drawn, _ = written(list(lines), path, 64 if height > 30 else 28)
        rows, columns = np.nonzero(drawn)
        if not len(rows) or width < 4 or height < 4:
            return
        drawn = drawn[rows.min() : rows.max() + 1, columns.min() : columns.max() + 1]
        natural = drawn.shape[1] * height / drawn.shape[0]
        fitted = int(min(width, max(natural * 1.25, 0.75 * width)))
        opacity = cv2.resize(drawn, (fitted, height), interpolation=cv2.INTER_AREA)[..., None] / np.float32(255)
        start = x + (width - fitted) // 2
        place = plate[y : y + height, start : start + fitted]
        place[:] = place * (1 - opacity) + ink * opacity


def _filled(generator: np.random.Generator, character: str, script: str) -> str:
    letters = {"A": "ABCDEFGHJKLMNPRSTUVWXYZ", "9": "0123456789", "汉": SCRIPTS[script]}
    letters["Z"] = letters["A"] + letters["9"]
    return str(generator.choice(list(letters[character]))) if character in letters else character
