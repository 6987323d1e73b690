"""Whether somebody who is kept stays visible, and nobody else does, in every frame.

    python -m benchmarks.kept_people --data DIR -o DIR [--segmenter NAME]

In each of ten clips of DIR/clips, the person who is there longest is kept by their number, and everybody else is
hidden. `benchmarks.silhouettes` says who is where. The one who is kept counts as visible if half of their silhouette is
unchanged, anybody else if a tenth of theirs is. Those are either uncovered by keeping somebody, or missed in any case.
DIR/CLIP.png shows the worst frame of every fifth of a second, with both in red and yellow.
"""

from __future__ import annotations

import argparse
from collections.abc import Iterator, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np

import motionveil
from benchmarks.people_report import table
from benchmarks.silhouettes import Judge
from motionveil import drawing, ops
from motionveil._core.types import Float32Array, Person, UInt8Array
from motionveil.people.body import silhouette

CLIPS = (
    "arm_wrestling.mp4", "pexels_gym.mp4", "bedroom.mp4", "juggle_720p.mp4", "exercise.avi", "structuralize.mp4",
    "v_IceDancing_g01_c01.avi", "v_Bowling_g01_c01.avi", "sequence_apple", "flipping_a_pancake.mkv",
)  # fmt: skip
COLUMNS = ["frames", "kept person visible", "somebody else uncovered", "of them, at most", "somebody else missed"]
_GREEN, _RED, _YELLOW = np.array([[0, 200, 0], [255, 0, 0], [255, 255, 0]], np.uint8)
_RIM = 0.008  # of silhouettes, which is not judged; relative to the short side of the frame
_SPECK = 0.0005  # silhouettes below this share of the frame are not judged
_KEPT, SEEN = 0.5, 0.1
_TILES = 24


class Look(NamedTuple):
    """A frame: the visible shares of the one who is kept, if they are there, and of the most visible of the others."""

    kept: float | None
    uncovered: float
    missed: float
    picture: UInt8Array


def judged_masks(who: UInt8Array) -> dict[int, ops.Mask]:
    """The silhouettes of a frame by number, see `Judge`, without their rims and without tiny ones."""
    masks = {each: ~ops.dilate_mask(who != each, max(1, _RIM * min(who.shape))) for each in range(1, who.max() + 1)}
    return {each: mask for each, mask in masks.items() if mask.mean() >= _SPECK}


def look(frame: UInt8Array, opacity: Float32Array, usual: Float32Array, who: UInt8Array, number: int) -> Look:
    """Judge a frame. usual: its opacity if nobody is kept. number: that of the kept person in `who`, see `Judge`."""
    picture = ops.blend(frame, np.broadcast_to(_GREEN, frame.shape), (0.7 * opacity).astype(np.float32)).copy()
    is_visible, is_missed, kept, uncovered, missed = opacity < 0.5, usual < 0.5, None, 0.0, 0.0
    for each, mask in judged_masks(who).items():
        if each == number:
            kept = float(is_visible[mask].mean())
            continue
        picture[mask & is_visible], picture[mask & is_missed] = _RED, _YELLOW
        uncovered = max(uncovered, float((is_visible & ~is_missed)[mask].mean()))
        missed = max(missed, float(is_missed[mask].mean()))
    return Look(kept, uncovered, missed, ops.resize_image(picture, (240, round(240 * frame.shape[1] / len(frame)))))


def judged_as(number: int, people: Sequence[Sequence[Person]], who: UInt8Array) -> int:
    """The judge's number of a tracked person, when both first see them."""
    for present, labels in zip(people, who, strict=True):
        for person in present:
            votes = np.bincount(labels[silhouette(person, (labels.shape[0], labels.shape[1]), 1)], minlength=2)
            if person.number == number and 2 * votes[1:].max() > votes[0]:
                return int(votes[1:].argmax()) + 1
    return 0


def analysed(path: Path, seconds: float, **options: Any) -> Iterator[tuple[UInt8Array, Float32Array, Any]]:
    """Yield frames with their opacity and people. options: see `build_obfuscator`."""
    with motionveil.open_source(path, end=seconds) as source:
        for explained in motionveil.build_obfuscator(**options).explain(source):
            clip = explained.original
            yield from zip(ops.to_host(clip.frames), ops.to_host(explained.opacity), clip.people or (), strict=True)


def longest_there(people: Sequence[Sequence[Person]]) -> int:
    """The number of the person who is in most frames."""
    return int(np.bincount([person.number for present in people for person in present]).argmax())


def row_of(looks: Sequence[Look]) -> list[str]:
    """See `COLUMNS`."""
    kept = [each.kept >= _KEPT for each in looks if each.kept is not None]
    return [
        str(len(looks)), f"{np.mean(kept):.0%}" if kept else "–", str(sum(each.uncovered >= SEEN for each in looks)),
        f"{max(each.uncovered for each in looks):.0%}", str(sum(each.missed >= SEEN for each in looks)),
    ]  # fmt: skip


def sheet_of(looks: Sequence[Look]) -> UInt8Array:
    """The frames that uncover most of somebody else, one of each part of a clip."""
    parts = np.array_split(np.arange(len(looks)), min(_TILES, len(looks)))
    worst = [max(part, key=lambda index: looks[index].uncovered) for part in parts]
    tiles = [(f"frame {index}: {looks[index].uncovered:.0%}", looks[index].picture) for index in worst]
    return drawing.contact_sheet([("", tiles[first : first + 6]) for first in range(0, len(tiles), 6)])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--data", type=Path, required=True, help="folder that holds clips/")
    parser.add_argument("-o", "--output", type=Path, required=True, help="for the pictures and silhouettes")
    parser.add_argument("--clips", nargs="+", default=CLIPS)
    parser.add_argument("--seconds", type=float, default=5, help="of each clip")
    parser.add_argument("--segmenter", help="see motionveil obfuscate")
    options = parser.parse_args()
    judge, rows = Judge(options.output / "silhouettes"), []
    preset = replace(motionveil.PRESETS["secure"], segmenter=options.segmenter)
    for name in options.clips:
        path = options.data / "clips" / name
        who = judge.who(path, options.seconds)
        _, usual, people = zip(*analysed(path, options.seconds), strict=True)
        number = longest_there(people)
        kept = analysed(path, options.seconds, where=motionveil.Where(keep_people=(number,)), preset=preset)
        theirs = judged_as(number, people, who)
        looks = [look(frame, opacity, usual[i], who[i], theirs) for i, (frame, opacity, _) in enumerate(kept)]
        rows.append((path.name, row_of(looks)))
        print(rows[-1], flush=True)
        drawing.write_image(options.output / f"{path.stem}.png", sheet_of(looks))
    print(table(rows, COLUMNS))


if __name__ == "__main__":
    main()
