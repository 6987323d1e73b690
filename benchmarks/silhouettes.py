"""A judge of who is where in every frame of a video: DETR finds people, and SAM 2.1 follows their silhouettes.

Fetch both first: hf download facebook/detr-resnet-50, and facebook/sam2.1-hiera-tiny.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from fractions import Fraction
from functools import cached_property
from pathlib import Path
from typing import Any

import numpy as np

import motionveil
from motionveil import ops
from motionveil._core.types import UInt8Array
from motionveil.networks.hub_detector import HubDetector, load_segmenter
from motionveil.detection.people import Segmenter, overlap

_SIDE = 384  # of the segmenter's input; a clip takes one to five minutes on two cores
_SCORE, _SAME = 0.9, 0.3  # minimum score of a new person; maximum IoU with the box of a known one


class Judge:
    """Finds silhouettes, and keeps them in a folder."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        folder.mkdir(parents=True, exist_ok=True)

    def who(self, path: Path, seconds: float) -> UInt8Array:
        """A number for each person in the first seconds of a video, (T, H, W); 0 for nobody."""
        stored = self.folder / f"{path.stem} {seconds:g}.npz"
        if not stored.exists():
            with motionveil.open_source(path, end=seconds) as source:
                frames = (each for clip in source for each in zip(ops.to_host(clip.frames), clip.pts, strict=True))
                np.savez_compressed(stored, who=np.stack(list(self._followed(frames))))
        return np.asarray(np.load(stored)["who"], np.uint8)

    @cached_property
    def _networks(self) -> tuple[HubDetector, Segmenter]:
        return HubDetector("facebook/detr-resnet-50"), load_segmenter("facebook/sam2.1-hiera-tiny", _SIDE)

    def _followed(self, frames: Iterable[tuple[UInt8Array, Fraction]]) -> Iterator[UInt8Array]:
        """Yield who is where in each frame. New people are looked for once a second."""
        (detector, segmenter), memories = self._networks, list[Any]()
        who, due = np.zeros((1, 1), np.uint8), Fraction(0)
        for frame, time in frames:
            size = frame.shape[0], frame.shape[1]
            if time >= due:
                due = time + 1
                memories += [
                    segmenter.start(box.reshape(2, 2) / size[::-1]) for box in _new(detector(frame, _SCORE), who)
                ]
            logits = [ops.resize_map(each, size) for each in segmenter(frame, memories)]
            who = np.argmax([np.zeros(size, np.float32), *logits], 0).astype(np.uint8)
            yield who


def _new(boxes: Any, who: UInt8Array) -> list[Any]:
    """The boxes (4,) among (n, 5) that fit none of the silhouettes in `who`."""
    spans = [ops.box_of(who == number) for number in np.unique(who[who > 0])]
    known = np.array([[x.start, y.start, x.stop, y.stop] for y, x in spans], np.float32).reshape(-1, 4)
    return [box[:4] for box in boxes if overlap(box, known).max(initial=0) < _SAME]
