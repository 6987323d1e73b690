"""How well number plates and text are hidden, and what else is touched.

    python -m scripts.plates --data DIR -o DIR [--sheets] [--degrade KIND]

Plates are judged on the photos of DIR/judge/plates, each as an image by itself; words on frames of DIR/clips, whose
boxes (tests/golden/words.json) were drawn by hand, in runs on what surrounds them. A plate or word is covered where at
least 98 % of its box is hidden, and bare where less than half is. Background is everything outside the boxes, grown by
a fifth of their height, and outside ignored places. --sheets writes pictures of what is hidden into the output folder.
--degrade simulates poor light, see scripts.fidelity.
"""

import argparse
import json
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from fractions import Fraction
from pathlib import Path

import cv2
import numpy as np

import motionveil
from motionveil._core.types import UInt8Array
from motionveil.fillers.baselines import SolidColour
from motionveil.pipeline.methods import Wanted, build_obfuscator
from motionveil.rendering.compositor import Compositor

from .fidelity import DEGRADATIONS, degraded_frame, frames_at

ROOT = Path(__file__).resolve().parent.parent
HEIGHTS = {"plates": ((0, 20), (20, 40), (40, 10_000)), "words": ((0, 12), (12, 20), (20, 10_000))}
"""Heights in pixels of boxes, from, to below."""
_AROUND = 0.2
COVERED, BARE = 0.98, 0.5
_CONTEXT = 12
"""Frames before and after a labelled one that are looked at."""
Box = Sequence[float]


@dataclass
class Tally:
    """What is known of all boxes of a kind, and of the background."""

    boxes: list[tuple[float, float]] = field(default_factory=list)
    """Height, and the share that is hidden."""
    background: int = 0
    touched: int = 0

    def add(self, states: UInt8Array, boxes: Sequence[Box], ignored: Sequence[Box] = ()) -> None:
        """Take a picture with these states (H, W). Boxes are x, y, width and height."""
        others = np.ones(states.shape, bool)
        for box in boxes:
            self.boxes.append((box[3], float(states[_inside(box)].mean())))
            others[_inside(box, _AROUND * box[3])] = False
        for box in ignored:
            others[_inside(box)] = False
        self.background += int(others.sum())
        self.touched += int((states[others] > 0).sum())

    def rows(self, heights: Sequence[tuple[int, int]]) -> Iterator[tuple[str, list[str]]]:
        """Height, number, covered, bare; then the background."""
        for low, high in heights:
            hidden = [share for height, share in self.boxes if low <= height < high]
            name = f"{low}–{high} px" if high < heights[-1][1] else f"from {low} px"
            if hidden:
                shares = np.mean(np.array(hidden) >= COVERED), np.mean(np.array(hidden) < BARE)
                yield name, [str(len(hidden)), *(f"{100 * share:.1f} %" for share in shares)]
        yield "background touched", ["", f"{100 * self.touched / max(1, self.background):.2f} %", ""]


def _inside(box: Box, margin: float = 0.0) -> tuple[slice, slice]:
    x, y, width, height = box
    rows = slice(max(0, round(y - margin)), max(1, round(y + height + margin)))
    return rows, slice(max(0, round(x - margin)), max(1, round(x + width + margin)))


def method_for(hide: str) -> Compositor:
    wanted = Wanted.of(motionveil.Where(hide))
    return build_obfuscator(wanted, SolidColour(), motionveil.Settings(), networks=motionveil.Networks())


def cover_of(frames: Sequence[UInt8Array], index: int, method: Compositor, kind: str | None = None) -> UInt8Array:
    """1 where one of these frames is covered, (H, W). kind: of degradation."""
    random = np.random.default_rng(0)
    frames = [degraded_frame(each, kind, random) for each in frames] if kind else frames
    clip = motionveil.Clip(np.stack(frames), 0, tuple(Fraction(number, 25) for number in range(len(frames))))
    (opacity,) = method.region.stream([clip])
    return np.asarray(opacity[index] > 0, np.uint8)


def plates(data: Path, sheets: Path | None, kind: str | None = None) -> Tally:
    """Judge photos of cars."""
    folder, tally, method = data / "judge" / "plates", Tally(), method_for("plate")
    for entry in json.loads((folder / "boxes.json").read_text(encoding="utf-8")):
        photo = motionveil.read_picture(folder / entry["file"])
        tally.add(states := cover_of([photo], 0, method, kind), entry["plates"])
        if sheets is not None:
            _draw(sheets / entry["file"], photo, states, entry["plates"])
    return tally


def words(data: Path, sheets: Path | None, kind: str | None = None) -> Tally:
    """Judge frames of clips."""
    tally, method = Tally(), method_for("text")
    for each in json.loads((ROOT / "tests" / "golden" / "words.json").read_text(encoding="utf-8"))["frames"]:
        first = max(0, each["frame"] - _CONTEXT)
        frames = frames_at(data / "clips" / each["clip"], range(first, each["frame"] + _CONTEXT))
        states = cover_of([*frames.values()], each["frame"] - first, method, kind)
        tally.add(states, each["words"], each["ignore"])
        if sheets is not None:
            _draw(
                sheets / f"{Path(each['clip']).stem}_{each['frame']}.jpg", frames[each["frame"]], states, each["words"]
            )
    return tally


def _draw(path: Path, picture: UInt8Array, states: UInt8Array, boxes: Sequence[Box]) -> None:
    """A picture in which hidden places are red, with the boxes that were judged."""
    shown = picture.copy()
    shown[states > 0] = shown[states > 0] // 2 + np.array([110, 0, 0], np.uint8)
    for box in boxes:
        rows, columns = _inside(box)
        cv2.rectangle(shown, (columns.start, rows.start), (columns.stop, rows.stop), (0, 255, 0), 1)
    path.parent.mkdir(parents=True, exist_ok=True)
    cv2.imwrite(str(path), shown[..., ::-1])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--data", type=Path, required=True)
    parser.add_argument("-o", "--output", type=Path, required=True)
    parser.add_argument("--only", choices=list(HEIGHTS), help="judge nothing else")
    parser.add_argument("--sheets", action="store_true")
    parser.add_argument("--degrade", choices=DEGRADATIONS)
    options = parser.parse_args()
    sheets = options.output / "sheets" if options.sheets else None
    for kind, heights in HEIGHTS.items():
        if options.only in (None, kind):
            print(f"| {kind} | number | covered | bare |\n|---|--:|--:|--:|")
            tally = (plates if kind == "plates" else words)(options.data, sheets, options.degrade)
            for name, cells in tally.rows(heights):
                print("|", " | ".join([name, *cells]), "|", flush=True)


if __name__ == "__main__":
    main()
