"""How well people are found in single frames: ``python -m scripts.single_frames --data DIR``.

Intersection over union of silhouettes with the masks of `fidelity`, summed over the frames of each clip: of the
segmenter alone, and of both networks, also in turned frames. Then the processor time of one look of each network.
"""

from __future__ import annotations

import argparse
import time
from collections.abc import Callable, Iterable
from functools import partial
from pathlib import Path

import cv2
import numpy as np

from motionveil._core.types import UInt8Array
from motionveil.analysis.people import PATCHES, PeopleFinder
from motionveil.scene.scene import grid_of, slices

from .fidelity import clips_in, frames_at, references_of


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


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--data", type=Path, required=True)
    data, finder, rows = parser.parse_args().data, PeopleFinder(threads=1), []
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


if __name__ == "__main__":
    main()
