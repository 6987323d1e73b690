"""A synthetic dataset in which actions are only motion, and identities are only texture."""

from collections.abc import Callable, Iterable
from fractions import Fraction
from itertools import product
from math import cos, pi, sin
from pathlib import Path
from typing import NamedTuple

import cv2
import numpy as np

from motionveil import Clip, Encoding, InputError, OptionError, VideoWriter
from motionveil._core.types import VideoInfo

from ..arrays import Float32Array, UInt8Array
from ..files import replacing
from ..records import ACTION, Record, Split, Task
from .annotations import read_lines
from .dataset import AnnotatedDataset, Origin, mirrored_names, rotated, split_by

_COLUMNS = ("video", "subject", "action", "number")


class Pose(NamedTuple):
    """The pose of an actor: offset from its centre and size, in units of its radius; angle in radians."""

    x: float = 0.0
    y: float = 0.0
    angle: float = 0.0
    size: float = 1.0


# Actions: the pose at a phase in radians. Clips start at random phases and places, so that single frames reveal little.
MOTIONS: dict[str, Callable[[float], Pose]] = {
    "horizontal": lambda phase: Pose(x=sin(phase)),
    "vertical": lambda phase: Pose(y=sin(phase)),
    "clockwise": lambda phase: Pose(x=cos(phase), y=sin(phase)),
    "anticlockwise": lambda phase: Pose(x=cos(phase), y=-sin(phase)),
    "spin": lambda phase: Pose(angle=phase),
    "pulse": lambda phase: Pose(size=1 + 0.3 * sin(phase)),
}


class Procedural(AnnotatedDataset):
    """Textured discs that move in front of a textured wall, drawn by `make`. Needs no download.

    Task `action`: six motions. Three folds, which test each subject once; no subject is in two parts.
    Task `identity`: the texture. Three folds, which test each clip of a subject and an action once.
    """

    name = "procedural"
    origin = Origin(
        title="Procedural actors",
        url="motionveil itself: motionveil_bench.datasets.procedural.make(ROOT)",
        licence="free of rights",
        size="about 9 MB for 108 clips of 64x64",
        layout="""\
            ROOT/
              labels.csv           (columns video,subject,action,number)
              videos/subject00_spin_00.mkv …""",
    )
    key_files = ("labels.csv",)
    folds = (3, 3)

    def _make_tasks(self) -> Iterable[Task]:
        self._lines = read_lines(self.annotations / "labels.csv", dict)
        self._numbers = {Path(line["video"]).stem: int(line["number"]) for line in self._lines}
        actions, subjects = tuple(MOTIONS), tuple(sorted({line["subject"] for line in self._lines}))
        return Task("action", actions, mirrored=mirrored_names(actions)), Task("identity", subjects)

    def _read(self) -> Iterable[Record]:
        for line in self._lines:
            labels = {"action": line["action"], "identity": line["subject"]}
            yield Record(Path(line["video"]).stem, line["video"], labels, line["subject"])

    def _split(self, task: str, fold: int) -> Split:
        if task == ACTION:
            of_subject = rotated(self.tasks["identity"].classes, fold)
            return split_by(self.records(task), lambda record: of_subject[record.subject])
        of_number = rotated(sorted(set(self._numbers.values())), fold)
        return split_by(self.records(task), lambda record: of_number[self._numbers[record.name]])


def make(
    root: str | Path,
    *,
    num_subjects: int = 6,
    num_clips: int = 3,
    seed: int = 0,
    size: int = 64,
    num_frames: int = 24,
    overwrite: bool = False,
) -> Procedural:
    """Write a dataset into a new folder, with `num_clips` clips of each subject and action.

    The same arguments yield the same frames. The folder is created atomically.

    Args:
        num_subjects: At least 3, like `num_clips`.
        size: Side of the square frames in pixels, even, at least 32.
        overwrite: Replace an older dataset of this kind.

    Raises:
        OptionError: For invalid settings.
        InputError: If the folder contains anything else.
    """
    if min(num_subjects, num_clips) < 3 or size < 32 or size % 2 or num_frames < 2:
        raise OptionError("three subjects, three clips, an even size of 32 pixels and two frames are the least")
    root = Path(root)
    if root.is_dir() and any(root.iterdir()) and not (overwrite and (root / "labels.csv").is_file()):
        raise InputError(
            f"{root} holds something already; choose another folder, or an older one of its kind to replace"
        )
    rows = [",".join(_COLUMNS)]
    with replacing(root) as folder:
        (folder / "videos").mkdir(parents=True)
        for subject, (index, action), number in product(range(num_subjects), enumerate(MOTIONS), range(num_clips)):
            rng = np.random.default_rng([seed, subject, index, number])
            frames = draw(subject_texture(subject, num_subjects, seed), MOTIONS[action], num_frames, size, rng)
            video = f"videos/subject{subject:02}_{action}_{number:02}.mkv"
            _write(folder / video, frames)
            rows.append(f"{video},subject{subject:02},{action},{number}")
        (folder / "labels.csv").write_text("\n".join(rows) + "\n", "utf-8", newline="")
    return Procedural(root)


def subject_texture(subject: int, num_subjects: int, seed: int) -> UInt8Array:
    """The texture (64, 64, 3) of a subject: blotches of its two colours."""
    rng = np.random.default_rng([seed, subject])
    hues = np.array([subject, subject + num_subjects / 3]) / num_subjects * 180 % 180
    light = np.array([[hues[0], 200, 245], [hues[1], 220, 130]], np.uint8)[None]
    colours = cv2.cvtColor(light, cv2.COLOR_HSV2RGB)[0].astype(np.float32)
    share = _blotches(64, 4.0, rng)[..., None]
    return (share * colours[0] + (1 - share) * colours[1]).astype(np.uint8)


def draw(
    texture: UInt8Array, motion: Callable[[float], Pose], num_frames: int, size: int, rng: np.random.Generator
) -> UInt8Array:
    """Frames (num_frames, size, size, 3) of one clip. Place, size, speed, phase and wall are drawn from `rng`."""
    wall = 96 + 64 * _blotches(size, size / 24, rng)[..., None] * rng.uniform(0.6, 1.0, 3).astype(np.float32)
    radius = size * rng.uniform(0.16, 0.22)
    centre = size * rng.uniform(0.36, 0.64, 2)
    begin, turned = rng.uniform(0, 2 * pi, 2)
    pace = 2 * pi / rng.uniform(12, 18)
    distance = np.hypot(*np.indices(texture.shape[:2]) - 31.5)
    edge = np.clip(31 - distance, 0, 1).astype(np.float32)
    actor = np.dstack([texture.astype(np.float32), edge])
    frames = []
    for step in range(num_frames):
        pose = motion(begin + pace * step)
        scale, angle = radius * pose.size / 32, turned + pose.angle
        across, down = centre + 0.7 * radius * np.array([pose.x, pose.y])
        turn = scale * np.array([[cos(angle), -sin(angle)], [sin(angle), cos(angle)]])
        place = np.array([across, down]) - turn @ [31.5, 31.5]
        drawn = cv2.warpAffine(actor, np.column_stack([turn, place]), (size, size), flags=cv2.INTER_LINEAR)
        frames.append(wall + drawn[..., 3:] * (drawn[..., :3] - wall))
    return np.clip(np.rint(frames), 0, 255).astype(np.uint8)


def _blotches(size: int, grain: float, rng: np.random.Generator) -> Float32Array:
    """Smooth noise (size, size) float32 in [0, 1]."""
    smooth = cv2.GaussianBlur(rng.normal(size=(size, size)).astype(np.float32), (0, 0), grain)
    return ((smooth - smooth.min()) / max(float(np.ptp(smooth)), 1e-6)).astype(np.float32)


def _write(path: Path, frames: UInt8Array) -> None:
    (count, height, width, _), rate = frames.shape, Fraction(15)
    info = VideoInfo(width, height, rate, count, count / rate, "ffv1", "bgr0")
    # Lossless and deterministic, unlike x264 with several threads.
    with VideoWriter(path, info, encoding=Encoding(codec="ffv1")) as writer:
        writer.write(Clip(frames, 0, tuple(index / rate for index in range(count))))
