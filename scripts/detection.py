"""How well people are found: ``python -m scripts.detection frames|heads --data DIR [--scenes DIR]``.

frames: intersection over union of silhouettes with the masks of `fidelity` in single frames, summed over each clip: of
the segmenter alone, and of both networks, also in turned frames. Then the processor time of one look of each network.

heads: those of DIR/heads.json were drawn by hand; tests/golden/heads.json has more. A head is covered if 98 % of the
ellipse in its box is. Clips without a scene in the folder of `fidelity` are analysed for a second around each frame.
"""

import argparse
import json
import time
from collections.abc import Callable, Iterable
from functools import partial
from pathlib import Path

import cv2
import numpy as np

import motionveil
from motionveil._core.types import UInt8Array
from motionveil.analysis.opinion import PATCHES
from motionveil.analysis.people import PeopleFinder
from motionveil.scene.scene import grid_of, slices

from .fidelity import clips_in, cover_at, frames_at, references_of


def silhouettes(finder: PeopleFinder, frame: UInt8Array) -> np.ndarray:
    mask = np.zeros(grid_of(*frame.shape[:2]), np.float32)
    for person in finder(frame):
        mask[slices(person.box)][person.silhouette] = 1
    return mask


def mask_iou(
    find: Callable[[UInt8Array], np.ndarray], pairs: Iterable[tuple[UInt8Array, UInt8Array]], turn: int
) -> float:
    shared = either = 0
    for pair in pairs:
        frame, labels = (np.ascontiguousarray(np.rot90(each, -turn)) for each in pair)
        found = cv2.resize(find(frame), labels.shape[::-1]) > 0.5
        shared += int((found & (labels > 0) & (labels < 255)).sum())
        either += int(((found | (labels > 0)) & (labels < 255)).sum())
    return shared / max(either, 1)


def judge_frames(options: argparse.Namespace) -> None:
    data, finder, rows = options.data, PeopleFinder(threads=1), []
    print("| clip | segmenter alone | both | turned by 90° | by 180° |\n|---|--:|--:|--:|--:|")
    for clip in clips_in(data):
        references = references_of(data, clip)
        pairs = [(frame, references[index].labels) for index, frame in frames_at(clip, references).items()]
        if any(labels.any() for _, labels in pairs):
            alone = mask_iou(lambda frame: finder.segmenter(frame, 0.2, close_ups=True).person, pairs, 0)
            rows.append([alone, *(mask_iou(partial(silhouettes, finder), pairs, turn) for turn in range(3))])
            print(f"| {clip.stem} |", *(f"{value:.2f} |" for value in rows[-1]), flush=True)
    print("| mean |", *(f"{value:.3f} |" for value in np.mean(rows, 0)))
    frame = np.zeros((720, 1280, 3), np.uint8)
    looks: dict[str, Callable[[], object]] = {
        "segmenter": partial(finder.segmenter, frame, 0.2),
        "DINOv2": partial(finder.classifier, frame, PATCHES),
    }
    for name, look in looks.items():
        times = [(look(), time.process_time())[1] for _ in range(12)]
        print(f"{name}: {1000 * np.median(np.diff(times)):.0f} ms")


def judge_heads(options: argparse.Namespace) -> None:
    networks, shares = motionveil.Networks(), {"person": list[float](), "head": list[float]()}
    for each in json.loads((options.heads or options.data / "heads.json").read_text("utf-8"))["frames"]:
        clip, index = options.data / "clips" / each["clip"], each["frame"]
        if not each["heads"]:
            continue
        if (file := options.scenes / f"{clip.stem}.scene").exists():
            scene = motionveil.Scene.open(file)
        else:
            with motionveil.open_source(clip, planar=True) as source:
                times = [float(pts) for part in source for pts in part.pts]
            window = motionveil.Window(max(0, times[index] - 1.001), times[index] + 1)
            scene = motionveil.analyse(clip, networks=networks, window=window)
            index -= sum(pts < (window.start or 0) for pts in times)
        for hide, found in shares.items():
            cover = cover_at(index, scene, hide)
            for x, y, width, height in (head["box"] for head in each["heads"]):
                ellipse = np.zeros(cover.shape, np.uint8)
                cv2.ellipse(ellipse, ((x + (width - 1) / 2, y + (height - 1) / 2), (width, height), 0), 1, -1)
                found.append(float(cover[ellipse > 0].mean()))
                if found[-1] < 0.98:
                    print(f"{each['clip']}, frame {each['frame']}, {height} pixels, --hide {hide}: {found[-1]:.0%}")
    for hide, found in shares.items():
        print(f"--hide {hide}: {sum(share >= 0.98 for share in found)} of {len(found)} heads are covered")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("what", choices=["frames", "heads"])
    parser.add_argument("--data", type=Path, required=True)
    parser.add_argument("--scenes", type=Path, default=Path())
    parser.add_argument("--heads", type=Path)
    options = parser.parse_args()
    (judge_frames if options.what == "frames" else judge_heads)(options)


if __name__ == "__main__":
    main()
