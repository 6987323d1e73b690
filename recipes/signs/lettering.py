"""Words in many fonts and scripts."""

from functools import lru_cache
from pathlib import Path

import numpy as np
from fontTools.ttLib import TTCollection, TTFont
from PIL import Image, ImageDraw, ImageFont

from ..encoder.data import UInt8Array

SCRIPTS = {
    "latin": "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789",
    "cyrillic": "АБВГДЕЖЗИКЛМНОПРСТУФХЦЧШЩЫЭЮЯабвгдежзиклмнопрстуфхцчшщыэюя",
    "greek": "ΑΒΓΔΕΖΗΘΙΚΛΜΝΞΟΠΡΣΤΥΦΧΨΩαβγδεζηθικλμνξοπρστυφχψω",
    "arabic": "ابتثجحخدذرزسشصضطظعغفقكلمنهوي",
    "hebrew": "אבגדהוזחטיכלמנסעפצקרשת",
    "devanagari": "अआइउएकखगघचछजझटठडढणतथदधनपफबभमयरलवशषसह",
    "bengali": "অআইউএকখগঘচছজঝটঠডঢণতথদধনপফবভমযরলশষসহ",
    "tamil": "அஆஇஉஎகஙசஞடணதநபமயரலவழளறன",
    "thai": "กขคงจฉชซญดตถทธนบปผพฟภมยรลวศสหอ",
    "hangul": "가나다라마바사아자차카타파하한국어서울시장문화대학교식당은행약병원",
    "kana": "あいうえおかきくけこさしすせそたちつてとアイウエオカキクケコサシスセソタチツテト",
    "han": "中国人大学小店车站出口入公司有限东西南北京上海广州银行医院路街市场酒茶食品百货新华书水火电话",
}
_SHARES = {"latin": 0.68, "cyrillic": 0.05, "han": 0.07, "kana": 0.04, "hangul": 0.04, "arabic": 0.04}
"""How often scripts are drawn; the others share what is left."""
_VOWELS, _CONSONANTS = "aeiou", "bcdfghklmnprstvwz"


class Fonts:
    """The fonts below a folder, by script."""

    def __init__(self, folder: Path) -> None:
        self.by_script: dict[str, list[Path]] = {script: [] for script in SCRIPTS}
        for path in sorted(path for path in folder.rglob("*") if path.suffix.lower() in (".ttf", ".otf", ".ttc")):
            for script in scripts_of(path):
                self.by_script[script].append(path)
        if not self.by_script["latin"]:
            raise SystemExit(f"no fonts in {folder}; give a folder that holds TrueType or OpenType fonts with --fonts")
        names = [script for script in SCRIPTS if self.by_script[script]]
        rest = (1 - sum(_SHARES.values())) / (len(SCRIPTS) - len(_SHARES))
        shares = np.array([_SHARES.get(name, rest) for name in names])
        self.scripts, self.shares = names, shares / shares.sum()

    def draw(self, generator: np.random.Generator) -> tuple[str, Path]:
        """A script, and a font that has it."""
        script = str(generator.choice(self.scripts, p=self.shares))
        fonts = self.by_script[script]
        return script, fonts[generator.integers(len(fonts))]


def scripts_of(path: Path) -> list[str]:
    """The scripts that a font has letters for; none if it cannot be read."""
    try:
        font = TTCollection(path, lazy=True).fonts[0] if path.suffix.lower() == ".ttc" else TTFont(path, lazy=True)
        known = font.getBestCmap() or {}
    except Exception:  # a font of a distribution may be broken in any way
        return []
    return [name for name, letters in SCRIPTS.items() if all(ord(letter) in known for letter in letters + "0123456789")]


@lru_cache(maxsize=256)
def font_of(path: Path, size: int) -> ImageFont.FreeTypeFont:
    """A font at this size in pixels."""
    return ImageFont.truetype(str(path), size)


def word(generator: np.random.Generator, script: str) -> str:
    """A word that nobody has written, a number, a price or a time."""
    length = int(generator.integers(1, 11))
    if script != "latin":
        return "".join(generator.choice(list(SCRIPTS[script]), length))
    kind = generator.random()
    if kind < 0.2:
        return "".join(generator.choice(list("0123456789"), min(length, 5)))
    if kind < 0.27:
        return f"{generator.choice(list('$€£'))}{generator.integers(1, 99)}.{generator.integers(10, 99)}"
    if kind < 0.32:
        return f"{generator.integers(0, 24)}:{generator.integers(10, 60)}"
    if kind < 0.4:
        return "".join(generator.choice(list(SCRIPTS["latin"]), length))
    start = int(generator.integers(2))
    letters = [str(generator.choice(list(_VOWELS if (n + start) % 2 else _CONSONANTS))) for n in range(length)]
    made = "".join(letters)
    return made.upper() if generator.random() < 0.45 else made.capitalize() if generator.random() < 0.5 else made


def written(
    lines: list[str], path: Path, size: int, *, gap: float = 0.25, align: float = 0.0
) -> tuple[UInt8Array, UInt8Array]:
    """Lines of text as ink (h, w) from 0 to 255, and the same size with 1 where a line is, from its first to its last
    letter.

    gap: between lines, in parts of their height. align: 0 left, 0.5 middle, 1 right.
    """
    font = font_of(path, size)
    boxes = [tuple(map(int, font.getbbox(line))) for line in lines]
    widths, heights = [box[2] - box[0] for box in boxes], [box[3] - box[1] for box in boxes]
    if min(widths) < 2 or min(heights) < 2:
        raise OSError(f"{path} draws nothing")
    around = max(2, size // 5)
    total = sum(heights) + int(gap * size) * (len(lines) - 1)
    canvas = Image.new("L", (max(widths) + 2 * around, total + 2 * around))
    shown = np.zeros((canvas.height, canvas.width), np.uint8)
    draw, y = ImageDraw.Draw(canvas), around
    for line, box, width, height in zip(lines, boxes, widths, heights, strict=True):
        x = around + int(align * (max(widths) - width))
        draw.text((x - box[0], y - box[1]), line, fill=255, font=font)
        margin = max(1, round(0.12 * height))
        shown[max(0, y - margin) : y + height + margin, max(0, x - margin) : x + width + margin] = 1
        y += height + int(gap * size)
    return np.asarray(canvas, np.uint8), shown
