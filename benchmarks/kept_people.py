"""Whether somebody who is kept stays visible, and nobody else does.

    python -m benchmarks.kept_people --data DIR -o DIR

In each of ten clips of DIR/clips, the person who is there longest is kept by their number, and everybody else is
hidden. Twice a second, DETR finds people in the original, and SAM 2.1 their silhouettes. Fetch both first: hf download
facebook/detr-resnet-50, and facebook/sam2.1-hiera-tiny. The one who is kept counts as visible if half of their
silhouette is unchanged, anybody else if a tenth of theirs is. DIR/CLIP.png shows the frames, and in red what is visible
of others. Silhouettes are kept in DIR/silhouettes.
"""

from __future__ import annotations

import argparse
from collections.abc import Iterator
from functools import cached_property
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np
from recipes.encoder.coco import Annotation
from recipes.encoder.silhouettes import load_segmenter, segmented

import motionveil
from benchmarks.people_report import table
from motionveil import drawing, ops
from motionveil._core.types import Clip, UInt8Array
from motionveil.detection.hub_detector import HubDetector
from motionveil.people.body import silhouette

CLIPS = (
    "arm_wrestling.mp4", "pexels_gym.mp4", "bedroom.mp4", "juggle_720p.mp4", "exercise.avi", "structuralize.mp4",
    "v_IceDancing_g01_c01.avi", "v_Bowling_g01_c01.avi", "sequence_apple", "flipping_a_pancake.mkv",
)  # fmt: skip
_STEP = 0.5
_GREEN, _RED = np.array([[0, 200, 0], [255, 0, 0]], np.uint8)
_RIM = 0.008  # of silhouettes, which is not judged; relative to the short side of the frame


class Look(NamedTuple):
    """A frame: the shares of the one who is kept, and of the most visible of the others, that are unchanged."""

    time: float
    kept: float | None
    others: float
    picture: UInt8Array


class Judge:
    """Finds silhouettes, and keeps them in a folder."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        folder.mkdir(parents=True, exist_ok=True)

    @cached_property
    def _networks(self) -> tuple[HubDetector, Any]:
        return HubDetector("facebook/detr-resnet-50"), load_segmenter()

    def who(self, frame: UInt8Array, name: str) -> UInt8Array:
        """A number for each person, (H, W)."""
        path = self.folder / f"{name}.npy"
        if not path.exists():
            detector, segmenter = self._networks
            boxes = detector(frame, 0.8)[:, :4].tolist()
            people = [Annotation(tuple(box), np.zeros((17, 3), np.float32), [], False) for box in boxes]
            np.save(path, segmented(segmenter, frame, people) if people else np.zeros(frame.shape[:2], np.uint8))
        return np.asarray(np.load(path), np.uint8)


def look(clip: Clip, index: int, number: int, who: UInt8Array) -> Look:
    """Judge a frame of a clip with opacity and people. who: see `Judge`."""
    assert clip.opacity is not None
    frame, opacity = ops.to_host(clip.frames[index]), ops.to_host(clip.opacity[index])
    masks = [~ops.dilate_mask(who != each, max(1, _RIM * min(who.shape))) for each in range(1, who.max() + 1)]
    masks, kept = [mask for mask in masks if mask.any()], None
    for person in (clip.people or ())[index]:
        if person.number == number and masks:
            tracked = silhouette(person, (who.shape[0], who.shape[1]), 1)
            own = masks.pop(int(np.argmax([(mask & tracked).sum() / (mask | tracked).sum() for mask in masks])))
            kept = float((opacity[own] < 0.5).mean())
    picture = ops.blend(frame, np.broadcast_to(_GREEN, frame.shape), (0.7 * opacity).astype(np.float32)).copy()
    for mask in masks:
        picture[mask & (opacity < 0.5)] = _RED
    most = max((float((opacity[mask] < 0.5).mean()) for mask in masks), default=0.0)
    return Look(float(clip.pts[index]), kept, most, picture)


def looks(path: Path, judge: Judge, seconds: float) -> Iterator[Look]:
    """The frames of a clip in which the person who is there longest is kept."""
    window = motionveil.Window(end=seconds)
    people = motionveil.list_people(path, window=window)
    if not people:
        return
    number = max(people, key=lambda each: each.end - each.start).number
    method = motionveil.build_obfuscator(where=motionveil.Where(keep_people=(number,)))
    due = 0.0
    with motionveil.open_source(path, end=seconds) as source:
        for explained in method.explain(source):
            for index, pts in enumerate(explained.original.pts):
                if pts >= due:
                    due = float(pts) + _STEP
                    frame = ops.to_host(explained.original.frames[index])
                    yield look(explained.original, index, number, judge.who(frame, f"{path.stem} {float(pts):.3f}"))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--data", type=Path, required=True, help="folder that holds clips/")
    parser.add_argument("-o", "--output", type=Path, required=True, help="for the pictures")
    parser.add_argument("--clips", nargs="+", default=CLIPS)
    parser.add_argument("--seconds", type=float, default=5, help="of each clip")
    options = parser.parse_args()
    options.output.mkdir(parents=True, exist_ok=True)
    judge, rows = Judge(options.output / "silhouettes"), []
    for name in options.clips:
        found = list(looks(options.data / "clips" / name, judge, options.seconds))
        kept = [each.kept >= 0.5 for each in found if each.kept is not None]
        seen = sum(each.others >= 0.1 for each in found)
        visible = f"{np.mean(kept):.0%} of {len(kept)}" if kept else "nobody was found"
        rows.append(
            (name, [visible, f"{seen} of {len(found)}", f"{max((each.others for each in found), default=0):.0%}"])
        )
        print(rows[-1], flush=True)
        if found:
            tiles = [(f"{each.time:.1f} s", each.picture) for each in found]
            rows_of_tiles = [("", tiles[first : first + 6]) for first in range(0, len(tiles), 6)]
            drawing.write_image(options.output / f"{Path(name).stem}.png", drawing.contact_sheet(rows_of_tiles))
    print(table(rows, ["frames in which they are visible", "frames in which somebody else is", "of them, at most"]))


if __name__ == "__main__":
    main()
