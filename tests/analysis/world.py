"""Films of coloured figures in a grey room, and a finder for them, so that tests need no networks."""

from collections.abc import Callable, Collection, Iterable, Sequence
from dataclasses import dataclass, field, replace
from fractions import Fraction
from pathlib import Path
from typing import Any

import cv2
import numpy as np

from motionveil._core.types import BODY_PARTS, Float32Array, UInt8Array, VideoInfo
from motionveil.analysis.analyser import Analyser, refine
from motionveil.analysis.opinion import Opinion
from motionveil.analysis.tuning import Tuning
from motionveil.networks.dinov2 import PersonMaps
from motionveil.pipeline.networks import Networks
from motionveil.pipeline.stretches import record
from motionveil.rendering.selection import Selection, Where
from motionveil.scene.scene import PERSON, Box, Detection, cropped, slices
from motionveil.scene.storage import Description, Scene
from motionveil.selective.templates import Template
from motionveil.settings import Settings
from motionveil.video import Encoding, VideoWriter

from ..conftest import clips_of, textured

SIZE, WIDTH, TOP, BOTTOM = (120, 240), 20, 30, 100
RED, BLUE, THING = (230, 30, 30), (10, 10, 120), (0, 250, 250)
Way = Callable[[int], float | None]  # the left edge of somebody in a frame; None where they are absent


def room(seed: int = 0) -> UInt8Array:
    grey = textured(*SIZE, np.random.default_rng(seed))[..., :1] // 5 + 150
    grey[:3, :3] = 30  # without anything dark, it would be in fog
    return np.repeat(grey, 3, 2).astype(np.uint8)


def film(count: int, *people: tuple[tuple[int, int, int], Way], seed: int = 0) -> UInt8Array:
    """Frames at 25 per second. people: the colour and the way of each, from back to front."""
    frames, cloth = (
        np.stack([room(seed)] * count),
        textured(BOTTOM - TOP, WIDTH, np.random.default_rng(1))[..., :1] // 12,
    )
    for index, frame in enumerate(frames):
        for colour, way in people:
            if (left := way(index)) is not None:
                place = frame[TOP:BOTTOM, round(left) : round(left) + WIDTH]
                place[:] = (np.array(colour) + cloth)[:, : place.shape[1]]
    return frames


@dataclass(eq=False)
class ColourFinder:
    """Takes whatever is colourful for a person with a head. Those who touch are one person.

    score: that of somebody whose left edge is in this column; 0 if they are missed. saturation: the least.
    """

    score: Callable[[int], float] = lambda left: 0.9
    saturation: int = 60
    has_heads: bool = False
    looks: list[int] = field(default_factory=list)

    def fences(self, frame: Any) -> Float32Array:
        return np.zeros((1, 1), np.float32)

    def glance(self, frame: UInt8Array, places: Iterable[Any], cells: np.ndarray) -> bool:
        return bool((np.ptp(frame, axis=2) >= self.saturation)[cells].any())

    def held(self, frame: UInt8Array, window: Box, patches: int) -> Float32Array:
        """Whatever has the colour of `THING` is one."""
        return np.where((frame[slices(window)] == THING).all(2), np.float32(5), np.float32(-5))

    def find(self, frame: UInt8Array, places: Iterable[Any] = (), opinion: None = None) -> tuple[list[Detection], None]:
        self.looks.append(len(self.looks))
        count, numbers = cv2.connectedComponents((np.ptp(frame, axis=2) >= self.saturation).astype(np.uint8))
        parts = np.full(frame.shape[:2], 1 + BODY_PARTS.index("torso"), np.uint8)
        parts[: TOP + 15] = 1 + BODY_PARTS.index("cheek")
        found = (cropped(parts * (numbers == number), (0, 0, 0, 0), 1.0) for number in range(1, count))
        people = [replace(each, score=self.score(each.left)) for each in found if each and each.cells.size > 30]
        if self.has_heads:
            people = [
                replace(each, head=np.array([each.left + 10, TOP + 8, 6, 0, 1, 0, 0, -1, 1, 0], np.float32))
                for each in people
            ]
        return [each for each in people if each.score], None


class MaskFinder(ColourFinder):
    """Finds people in the mask that a function makes of a frame."""

    def __init__(self, mask_of: Callable[[UInt8Array], np.ndarray]) -> None:
        super().__init__(has_heads=True)
        self.mask_of = mask_of

    def find(self, frame: UInt8Array, places: Iterable[Any] = (), opinion: None = None) -> Any:
        mask = self.mask_of(frame)
        maps = PersonMaps(mask.astype(np.float32), *(np.zeros((*mask.shape, each), np.float32) for each in (10, 2)))
        return super().find(mask[..., None] * np.array(RED, np.uint8))[0], Opinion.of(maps, mask.shape)


class ColourNetworks(Networks):
    """Networks whose analyser finds colourful people."""

    def __init__(self, finder: ColourFinder | None = None) -> None:
        super().__init__()
        self.colours = finder or ColourFinder()
        self.finder: Any = lambda *_, **__: self.colours

    def analyser(self, labels: Collection[str], templates: Sequence[Template], settings: Settings) -> Analyser:
        return replace(analyser_of(self.colours), things=super().analyser(labels, templates, settings).things)


def analyser_of(finder: Any = None, **options: Any) -> Analyser:
    people: Any = finder or ColourFinder()
    return Analyser(people, **options)


def scene_of(frames: UInt8Array, finder: ColourFinder | None = None, *, wraps: bool = False, **tuning: Any) -> Scene:
    analyser = analyser_of(finder, tuning=Tuning(**tuning), wraps=wraps)
    scene = Scene.begin(Description(None, frames.shape[2], frames.shape[1], {PERSON: ""}))
    for _ in record(analyser, clips_of(frames), scene):
        pass
    refine(scene, analyser.tuning)
    return scene


def covered(frames: UInt8Array, scene: Scene, **where: Any) -> np.ndarray[Any, np.dtype[np.bool_]]:
    """(T, H, W), the pixels that are covered."""
    selection = Selection(Where(**where), scene, labels=BODY_PARTS, margin=0.02)
    return np.concatenate(list(selection.stream(clips_of(frames)))) > 0


def pixels_of(frames: UInt8Array, colour: tuple[int, int, int]) -> np.ndarray[Any, np.dtype[np.bool_]]:
    """(T, H, W), the pixels of the people of a colour."""
    return np.asarray((np.abs(frames.astype(int) - colour) < 25).all(-1))


def written(path: Path, frames: UInt8Array, aspect: Fraction | None = None) -> Path:
    """Write frames without loss to a .mkv file, or with pixels of another aspect ratio to a .mp4 file."""
    (clip,) = clips_of(frames)
    info = VideoInfo(frames.shape[2], frames.shape[1], 1 / clip.pts[1], len(frames), None, "ffv1", "bgr0")
    info = replace(info, sample_aspect_ratio=aspect or Fraction(1))
    with VideoWriter(path, info, encoding=Encoding(codec="h264" if aspect else "ffv1")) as writer:
        writer.write(clip)
    return path
