"""Original and output side by side: pairs of frames, where they differ, and the excerpts that are attacked."""

from collections.abc import Iterator, Sequence
from contextlib import ExitStack
from dataclasses import dataclass, field, replace
from fractions import Fraction
from itertools import zip_longest
from pathlib import Path
from typing import Self

import cv2
import numpy as np

from .. import ops
from .._core.concurrency import Stages
from .._core.errors import OptionError
from .._core.types import Clip, Float32Array, UInt8Array
from ..obfuscation.obfuscators import Stage
from ..pipeline.runner import Window
from ..video import meaning_of, open_source, source_name


@dataclass(frozen=True)
class Pair:
    """A frame of the original, and the same frame of the output."""

    index: int  # in the output
    pts: Fraction  # seconds in the original
    original: UInt8Array  # (H, W, 3) RGB
    output: UInt8Array  # (H, W, 3) RGB
    altered: ops.Mask  # (H, W), where they differ, see `altered_area`
    people: ops.Mask = field(default_factory=lambda: np.zeros((1, 1), bool))  # (H, W), where people are in the original
    parts: ops.Mask | None = None  # (K, r, c), body parts in the original, see `PartFinder`; None if not examined
    parts_after: ops.Mask | None = None  # the same in the output
    detections: Sequence[tuple[str, Float32Array, Float32Array]] = ()  # kind, and boxes in original and output


class PairReader:
    """Reads an original, resized to its output, and the output together; a context manager.

    Raises OptionError if the two do not match: different aspect ratios, or (while reading) different numbers or times
    of frames. Frames that do not match would seem to be replaced completely.

    window: the part of the original that was processed. stages: for reading in threads. info: of the output.
    expected: the approximate number of frames; None if unknown.
    """

    def __init__(self, original: str | Path, output: str | Path, window: Window) -> None:
        for name in (original, output):
            if meaning_of(name) not in ("file", "pattern"):
                raise OptionError(f"{source_name(name)} cannot be audited; give files, or folders of images")
        self._names = source_name(original), source_name(output)
        self.stages = Stages()
        with replace(window, size=None).open(original) as opened:
            shape = opened.info
        with ExitStack() as stack:
            self._output = stack.enter_context(open_source(output, image_rate=window.image_rate))
            self.info, self.expected = self._output.info, self._output.info.num_frames
            if self.expected is None and self.info.duration is not None:
                self.expected = max(1, round(self.info.duration * self.info.frame_rate))
            size = (self.info.width, self.info.height)
            # Resizing rounds sides to even numbers.
            difference = abs(shape.width * size[1] - shape.height * size[0])
            if not isinstance(window.size, tuple) and difference > 2.5 * max(shape.width, shape.height):
                raise OptionError(
                    f"{self._names[1]} is {size[0]}x{size[1]} and {self._names[0]} is {shape.width}x{shape.height}, "
                    "with another aspect ratio; give the original that the output was made from, and the same `size`"
                )
            self._original = stack.enter_context(replace(window, size=size).open(original))
            self._open = stack.pop_all()
        for source in (self._original, self._output):
            self.stages.on_stop(source.cancel)

    def pairs(self, stage: Stage = iter) -> Iterator[Pair]:
        """Yield all pairs of frames. stage: `stages`, to read concurrently."""
        exact = "image" not in (self._original.info.codec, self._output.info.codec)
        tolerance = Fraction(3, 4) / self.info.frame_rate
        shift: Fraction | None = None
        both = zip_longest(_frames(stage(self._original)), _frames(stage(self._output)))
        for index, (before, after) in enumerate(both):
            if before is None or after is None:
                more, fewer = self._names if after is None else self._names[::-1]
                raise OptionError(
                    f"{fewer} ends after {index} frames but {more} continues: give the original that the output was "
                    "made from, with the same `start` and `end`"
                )
            shift = before[1] - after[1] if shift is None else shift
            if exact and abs(before[1] - after[1] - shift) > tolerance:
                raise OptionError(
                    f"frame {index} is at {float(before[1] - shift):.3f} s in {self._names[0]} but at "
                    f"{float(after[1]):.3f} s in {self._names[1]}: give the original that the output was made from"
                )
            yield Pair(index, before[1], before[0], after[0], altered_area(before[0], after[0]))

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *error: object) -> None:
        if not self.stages.stuck:  # a file cannot be closed while a thread reads it
            self._open.close()


def _frames(clips: Iterator[Clip]) -> Iterator[tuple[UInt8Array, Fraction]]:
    for clip in clips:
        yield from zip(clip.frames, clip.pts, strict=True)


_WINDOW = (15, 15)  # pixels in which texture is measured; encoding errors spread that far
_SPARSE = 4  # step in pixels of the grid on which detail is evaluated


def altered_area(original: UInt8Array, output: UInt8Array) -> ops.Mask:
    """Find where a frame (H, W, 3) uint8 was altered by more than its encoding: (H, W) bool.

    Uses the largest difference of the three channels, averaged locally; noise rarely matches the original in all of
    them. The encoding error is estimated by the median, which lies in smooth areas if less than half of the frame is
    replaced. Where the original is smooth, encoding changes little, and even noise of a similar colour differs by more.
    Holes of up to 2 % of the short side are closed. Areas that the filler leaves unchanged, such as blurred plain
    walls, are not included.
    """
    differences = np.maximum.reduce(cv2.split(cv2.blur(cv2.absdiff(original, output), (7, 7))))
    # Differences below 5 grey levels hide nothing, and common encoders cause none above 24. 99.9 % of encoding
    # errors are below 6 times their median.
    threshold = float(np.clip(6 * np.median(differences[::4, ::4]), 5, 24))
    deviations = cv2.blur(cv2.absdiff(original, cv2.blur(original, _WINDOW)), _WINDOW)
    texture = np.maximum.reduce(cv2.split(deviations)).astype(np.float32)
    return closed(differences > np.minimum(threshold, 5 + texture), 0.02)


def hidden_area(pair: Pair) -> ops.Mask:
    """Find where nothing of the original is visible, (H, W) bool, including areas that look unaltered by chance.

    Skin or hair that is replaced by the same colour is not in `Pair.altered`, but its detail is lost. Plain areas have
    no detail: they take the value of the nearest textured area.
    """
    before, after = (np.asarray(ops.grey(frame), np.float32) for frame in (pair.original, pair.output))
    before, after = (grey - cv2.blur(grey, _WINDOW) for grey in (before, after))
    # Where the original is visible, any encoder leaves at least 40 % of its detail.
    kept = cv2.blur(before * after, _WINDOW) / (cv2.blur(before * before, _WINDOW) + 1e-3)
    plain = cv2.blur(np.abs(before), _WINDOW) < 2.5
    hidden: ops.Mask = pair.altered | (~plain & (kept < 0.4))
    detailed = ~plain[::_SPARSE, ::_SPARSE]
    if not detailed.any():
        return hidden
    _, rows, columns = ops.nearest(detailed)
    like = hidden[::_SPARSE, ::_SPARSE][rows, columns].repeat(_SPARSE, 0).repeat(_SPARSE, 1)
    return hidden | (plain & like[: hidden.shape[0], : hidden.shape[1]])


def closed(mask: ops.Mask, share: float = 0.08) -> ops.Mask:
    """Close holes of up to this share of the short side. Blur hardly changes the areas between edges."""
    side = 2 * max(1, round(share * min(mask.shape) / 2)) + 1
    return cv2.morphologyEx(mask.astype(np.uint8), cv2.MORPH_CLOSE, np.ones((side, side), np.uint8)) > 0


def interior(altered: ops.Mask) -> ops.Mask:
    """The interior of an altered area (H, W), without its soft outline.

    The outline is 3 % of the short side wide, half the depth in narrow components, and at least one pixel. The border
    of the frame is not an outline. Components below 0.02 % of the frame have no interior.
    """
    found = closed(altered).astype(np.uint8)
    depth = cv2.distanceTransform(found, cv2.DIST_C, 3)
    _, numbers, pieces, _ = cv2.connectedComponentsWithStats(found)
    widest = max(1, round(0.03 * min(found.shape)))
    deep = np.zeros(found.shape, bool)
    for number, (left, top, width, height, area) in enumerate(pieces.tolist()):
        if number > 0 and area >= SMALLEST * found.size:
            box = slice(top, top + height), slice(left, left + width)
            within = np.where(numbers[box] == number, depth[box], 0)
            deep[box] |= within > min(widest, max(1.0, float(within.max()) / 2))
    return deep


SMALLEST = 0.0002  # minimum area of a component, as a fraction of the frame


def shares(mask: ops.Mask, size: tuple[int, ...]) -> Float32Array:
    """Resize (H, W) bool to (height, width): the fraction of each pixel that is true."""
    return np.asarray(cv2.resize(mask.astype(np.float32), (size[1], size[0]), interpolation=cv2.INTER_AREA), np.float32)


def shrunk_size(size: tuple[int, ...], short_side: int) -> tuple[int, int]:
    """(height, width) at a short side of at most this many pixels."""
    factor = min(1.0, short_side / min(size))
    return max(1, round(size[0] * factor)), max(1, round(size[1] * factor))


def resized(frames: UInt8Array, size: tuple[int, int]) -> UInt8Array:
    """Resize (T, H, W, 3) uint8 to (height, width): area average when shrinking, bicubic otherwise."""
    if frames.shape[1:3] == size:
        return frames
    method = cv2.INTER_AREA if size[0] < frames.shape[1] else cv2.INTER_CUBIC
    return np.stack([cv2.resize(frame, size[::-1], interpolation=method) for frame in frames]).astype(np.uint8)


@dataclass(frozen=True)
class Excerpt:
    """Consecutive frames of an original and its output, in memory.

    The core is the part of the altered area that shows people, without its outline. Secure methods replace it
    completely; attacks are evaluated on it.
    """

    start: int  # index of the first frame
    pts: tuple[Fraction, ...]  # T presentation times in seconds
    original: UInt8Array  # (T, H, W, 3) RGB, at the size of the output or smaller
    output: UInt8Array  # (T, H, W, 3) RGB
    altered: ops.Mask  # (T, H, W), where they differ by more than encoding
    core: ops.Mask  # (T, H, W)
    people: ops.Mask | None = None  # (T, H, W), where people are, including outlines; None if unknown

    def shrunk(self, short_side: int) -> Self:
        """Downsample to at most this short side. Pixels of the core then consist of core pixels only."""
        size = shrunk_size(self.original.shape[1:3], short_side)
        if size == self.original.shape[1:3]:
            return self
        return replace(
            self,
            original=resized(self.original, size),
            output=resized(self.output, size),
            altered=np.stack([shares(mask, size) > 0 for mask in self.altered]),
            core=np.stack([shares(mask, size) > 0.999 for mask in self.core]),
            people=None if self.people is None else np.stack([shares(mask, size) > 0.5 for mask in self.people]),
        )


class ExcerptChooser:
    """Selects `count` excerpts of `length` frames while a video is read: those with the largest replaced area.

    Given `expected`, the approximate frame count, excerpts are spread across the video. The core of an
    excerpt is the interior of the altered area that shows people. If it hardly shows any, because other things are
    hidden, it is the whole interior. (Opacity is partial around people, and in the preset `secure` where they were a
    moment ago, but nobody is there.)
    """

    def __init__(self, expected: int | None, *, length: int = 12, count: int = 3) -> None:
        self.length, self.count = length, count
        self._part = max(length, (expected or 0) / count)
        self._run: list[Pair] = []
        self._best: dict[int, tuple[tuple[int, int], list[Pair]]] = {}

    def add(self, pair: Pair) -> None:
        """Add the next frame, with its people."""
        size = pair.altered.shape
        if min(size) > 480:
            # Attacks downsample to 320; with this rounding, the size is then the same as directly from the video.
            height, width = (round(side * 3 / 2) for side in shrunk_size(size, 320))
            original, output = (ops.resize_image(frame, (height, width)) for frame in (pair.original, pair.output))
            # Eroding by at least a pixel removes partially altered pixels.
            altered, people = shares(pair.altered, (height, width)) > 0, shares(pair.people, (height, width)) > 0.999
            pair = Pair(pair.index, pair.pts, original, output, altered, people=people)
        self._run.append(pair)
        if len(self._run) == self.length:
            self._keep()

    def _keep(self) -> None:
        run, self._run = self._run, []
        cores = [(interior(pair.altered), pair.people) for pair in run[::4]]
        within = sum(int(np.count_nonzero(core)) for core, _ in cores)
        of_people = sum(int(np.count_nonzero(core & people)) for core, people in cores)
        rank = of_people if of_people >= SMALLEST * sum(core.size for core, _ in cores) else 0, within
        part = min(self.count - 1, int((run[0].index + len(run) / 2) / self._part))
        if within and (part not in self._best or rank > self._best[part][0]):
            self._best[part] = rank, run

    def result(self) -> tuple[Excerpt, ...]:
        """The excerpts in temporal order; none if only outlines were replaced. Can be called once."""
        if not self._best and self._run:
            self._keep()
        # Stack one excerpt at a time, because stacking copies frames.
        return tuple(_excerpt(*self._best.pop(part)) for part in sorted(self._best))


def _excerpt(rank: tuple[int, int], run: Sequence[Pair]) -> Excerpt:
    original, output, altered, people = (
        np.stack([getattr(pair, name) for pair in run]) for name in ("original", "output", "altered", "people")
    )
    core = np.stack([interior(mask) for mask in altered])
    found = (core & people, people) if rank[0] else (core, None)
    return Excerpt(run[0].index, tuple(pair.pts for pair in run), original, output, altered, *found)
