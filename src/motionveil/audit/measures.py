"""Measurements in one pass over original and output: coverage, re-detection, and legible words."""

import os
import subprocess
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from difflib import SequenceMatcher
from fractions import Fraction
from math import ceil
from shutil import which
from typing import Any, NamedTuple

import numpy as np

from .. import drawing, ops
from .._core.errors import DependencyError
from .._core.types import Float32Array, UInt8Array
from ..networks.boxes import box_iou
from ..networks.dinov2 import PersonClassifier
from ..networks.features import FeatureExtractor, PartsEncoder
from ..selective.templates import GROUPS, Cells, Template, built_in_library, clamped_cosines, refine
from .detectors import EVERYBODY, Detector
from .footage import SMALLEST, Excerpt, ExcerptChooser, Pair, PairReader, hidden_area, shares

REPLACED = 0.9  # minimum fraction of a part that must be replaced in a frame; otherwise the frame belongs to a gap
SAME = 0.3  # IoU threshold for matching two boxes
_ABSENCE = Fraction(1, 2)  # seconds without a part after which a gap ends; shorter absences are detection errors
_MAX_FRAMES = 2000  # frames sampled for coverage; long videos get at least one per `_MAX_INTERVAL` seconds
_MAX_INTERVAL = 0.2
_MAX_DETECTOR_FRAMES = 600
_NUM_READ_FRAMES = 12  # approximate number of frames to run OCR on


class PartFinder:
    """Locates the body parts that templates show: by default, the ten built-in ones.

    The embedded encoder mistakes furniture for limbs, so limbs and torsos count only if DINOv2 sees a person there.
    """

    def __init__(self, extractor: FeatureExtractor | None = None, templates: Sequence[Template] | None = None) -> None:
        self.extractor = extractor or PartsEncoder(short_side=320, levels=2, threads=1)
        self.templates = templates or built_in_library().select(GROUPS["person"])
        self.names = tuple(template.name for template in self.templates)
        self.classifier = None if templates else PersonClassifier(threads=1)

    def __call__(self, frame: UInt8Array) -> ops.Mask:
        """Locate all parts in a frame (H, W, 3) uint8: masks (K, r, c) bool on r x c cells that tile the frame."""
        grid = self.extractor(frame[None])
        cells = Cells(grid.stride, grid.offset)
        # Smaller cells avoid jagged outlines.
        parts = np.stack([refine(part, cells, 2)[0] for part in clamped_cosines(grid, self.templates)[0]]) >= 0.5
        if self.classifier is not None and parts.any():
            person = ops.resize_map(self.classifier(frame, 108).person, parts.shape[1:])
            for part in (parts[self.names.index(name)] for name in ("arm", "torso", "leg")):
                numbers = ops.pieces(part)[1]
                sizes, seen = (np.bincount(numbers.ravel(), weights) for weights in (None, person.ravel()))
                part &= (seen >= 0.1 * sizes)[numbers]
        return parts


class Coverage:
    """How much of each body part is replaced, over all examined frames in which it was found.

    If a frame shows a part several times, as with two people, the least covered instance counts. step: seconds between
    examined frames.
    """

    def __init__(self, names: Sequence[str], step: Fraction) -> None:
        self.names, self.num_examined, self._step = names, 0, step
        # Per part: (coverage, index, time) of each frame, and (coverage, time, image) of the worst.
        self._seen: dict[str, list[tuple[float, int, Fraction]]] = {}
        self.worst: dict[str, tuple[float, Fraction, UInt8Array]] = {}

    def add(self, pair: Pair, parts: ops.Mask) -> None:
        """Add a frame with its parts, and with the people that a detector found in it, as `EVERYBODY`."""
        self.num_examined += 1
        replaced = hidden_area(pair)
        on_cells = shares(replaced, parts.shape[1:])
        for name, mask in zip(self.names, parts, strict=True):
            count, numbers = ops.pieces(mask)
            sizes, totals = (np.bincount(numbers.ravel(), w, count + 1)[1:] for w in (None, on_cells.ravel()))
            large = sizes >= SMALLEST * mask.size
            if large.any():
                self._add(name, pair, (totals[large] / sizes[large]).min(), mask, replaced)
        boxes = [box for kind, found, _ in pair.detections if kind == EVERYBODY for box in found]
        if people := [mask for mask in (middle_of(box, replaced.shape) for box in boxes) if mask.any()]:
            least = min(people, key=lambda mask: replaced[mask].mean())
            self._add(EVERYBODY, pair, replaced[least].mean(), least, replaced)

    def _add(self, name: str, pair: Pair, share: float, mask: ops.Mask, replaced: ops.Mask) -> None:
        share = round(float(share), 6)  # resampling leaves rounding errors
        self._seen.setdefault(name, []).append((share, pair.index, pair.pts))
        if name not in self.worst or share < self.worst[name][0]:
            self.worst[name] = share, pair.pts, _uncovered(pair, mask, replaced)

    def figures(self) -> dict[str, dict[str, Any]]:
        """Report metrics for each detected part."""
        rows = {}
        for name in (*self.names, EVERYBODY):
            if seen := self._seen.get(name):
                worst, index, pts = min(seen)
                rows[name] = {
                    "frames": len(seen),
                    "mean": float(np.mean([share for share, _, _ in seen])),
                    "worst_frame": worst,
                    "worst_frame_index": index,
                    "worst_frame_at_s": float(pts),
                    "longest_gap_s": float(self._longest_gap(name)),
                }
        return rows

    def _longest_gap(self, name: str) -> Fraction:
        """Longest time in seconds during which less than `REPLACED` of a part is replaced."""
        longest = begin = Fraction(0)
        end: Fraction | None = None
        for share, _, pts in self._seen[name]:
            if share >= REPLACED:
                end = None
                continue
            if end is None or pts - end >= _ABSENCE:
                begin = pts
            end = pts + self._step
            longest = max(longest, end - begin)
        return longest


def _uncovered(pair: Pair, mask: ops.Mask, replaced: ops.Mask) -> UInt8Array:
    """The original beside the output in greyscale, with the visible area of a part in red."""
    original, output = (drawing.thumbnail(each, min(270, len(each))) for each in (pair.original, pair.output))
    size = (original.shape[0], original.shape[1])
    there, hidden = (ops.resize_map(part.astype(np.float32), size) >= 0.5 for part in (mask, replaced))
    grey = np.repeat(ops.grey(output)[..., None], 3, axis=2)
    red = np.full(grey.shape, (255, 40, 40), np.uint8)
    return drawing.side_by_side([original, ops.blend(grey, red, np.float32(0.7) * (there & ~hidden))])


def middle_of(box: Float32Array, size: tuple[int, ...]) -> ops.Mask:
    """The central ellipse of a person's box, which excludes background; (height, width) bool."""
    middle, sides = (box[:2] + box[2:4]) / 2, box[2:4] - box[:2]
    across, down = np.maximum(1, sides * ((0.3, 0.6) if sides[0] < sides[1] else (0.6, 0.3)) / 2)
    rows, columns = np.ogrid[: size[0], : size[1]]
    return np.asarray(((columns - middle[0]) / across) ** 2 + ((rows - middle[1]) / down) ** 2 <= 1)


@dataclass
class Rate:
    """Re-detection counts."""

    frames: int = 0  # examined frames with a detection in the original
    redetected: int = 0  # of those, frames where it is also detected and visible at that spot in the output
    false_positives: int = 0  # other detections in the output, such as noise that resembles a face, over all frames

    @property
    def rate(self) -> float | None:
        """The re-detection rate; None if the original has no detections."""
        return self.redetected / self.frames if self.frames else None


class Redetection:
    """How often people and objects of the original are detected in the output.

    A part counts if the embedded encoder finds at least half of its area again, as the same part; a person, if it does
    so as any part.

    faces: score, time in seconds and picture of the three redetected faces with the highest scores.
    """

    def __init__(self, names: Sequence[str], kinds: Sequence[str] = ()) -> None:
        self.parts, self.person = {name: Rate() for name in names}, Rate()
        self.kinds = {kind: Rate() for kind in kinds}
        self.num_examined = 0
        self.faces: list[tuple[float, float, UInt8Array]] = []

    def add(self, pair: Pair, before: ops.Mask, after: ops.Mask) -> None:
        """Add a frame with its detections. before, after: parts (K, r, c) in original and output, see `PartFinder`."""
        self.num_examined += 1
        whole = (self.person, before.any(0), after.any(0))
        for rate, there, found in (*zip(self.parts.values(), before, after, strict=True), whole):
            if np.count_nonzero(there) >= SMALLEST * there.size:
                rate.frames += 1
                rate.redetected += int(np.count_nonzero(there & found) >= 0.5 * np.count_nonzero(there))
        for kind, rate in self.kinds.items():
            originals, outputs = (
                np.concatenate([each[i] for each in pair.detections if each[0] == kind]) for i in (1, 2)
            )
            redetected = [box for box in outputs if (box_iou(box, originals) >= SAME).any() and _shows(pair, box)]
            rate.frames += bool(len(originals))
            rate.redetected += bool(redetected)
            rate.false_positives += len(outputs) - len(redetected)
            if kind == "face" and redetected:
                best = max(redetected, key=lambda box: float(box[4]))
                self.faces.append((float(best[4]), float(pair.pts), _crops(pair, best)))
                self.faces = sorted(self.faces, key=lambda face: -face[0])[:3]

    def figures(self) -> dict[str, Any]:
        """Report metrics."""
        faces = self.kinds.get("face", Rate())
        return {
            "face_rate": faces.rate,
            "face_frames": faces.frames,
            "faces_invented": faces.false_positives,
            "person_rate": self.person.rate,
            "person_frames": self.person.frames,
            "parts": {name: rate.rate for name, rate in self.parts.items() if rate.frames},
            "others": [
                {"detector": "detector", "kind": kind, "frames": rate.frames, "rate": rate.rate}
                for kind, rate in self.kinds.items()
                if kind != "face"
            ],
        }


def _shows(pair: Pair, box: Float32Array) -> bool:
    """Whether a box shows anything of the original: unaltered pixels, or a replacement that resembles them."""
    height, width = pair.altered.shape
    left, top = box[:2].clip(0, (width - 1, height - 1)).astype(int)
    part = slice(top, max(top + 1, int(box[3]))), slice(left, max(left + 1, int(box[2])))
    if pair.altered[part].mean() < REPLACED:
        return True
    before, after = (
        ops.resize_map(np.asarray(ops.grey(each[part]), np.float32), (16, 16)) for each in (pair.original, pair.output)
    )
    before, after = before - before.mean(), after - after.mean()
    # From a correlation of 0.4 the original counts as visible, as behind blur.
    return bool((before * after).sum() >= 0.4 * np.sqrt((before**2).sum() * (after**2).sum()))


def _crops(pair: Pair, box: Float32Array) -> UInt8Array:
    """A face in original and output, with a margin of half its size."""
    margin = (box[2:4] - box[:2]) / 2
    left, top = (box[:2] - margin).clip(0).astype(int)
    right, bottom = (box[2:4] + margin).astype(int)
    part = slice(top, max(top, bottom) + 1), slice(left, max(left, right) + 1)
    return drawing.side_by_side([drawing.thumbnail(each[part], 160) for each in (pair.original, pair.output)])


Word = tuple[str, Float32Array]  # letters and digits in upper case; x0, y0, x1, y1 and the confidence in percent


def read_words(frame: UInt8Array) -> list[Word]:
    """The words in a frame (H, W, 3) uint8 RGB, read by Tesseract (Smith, ICDAR 2007). Raises DependencyError."""
    program = which("tesseract")
    if program is None:
        raise DependencyError("Tesseract is not installed; install it, on Debian with: apt install tesseract-ocr")
    height, width = frame.shape[:2]
    scale = min(4.0, max(1.0, 1080 / min(height, width)))  # letters must be about 20 pixels tall
    image = drawing.encode_image(ops.resize_image(frame, (round(height * scale), round(width * scale))), ".png")
    done = subprocess.run(  # sparse text; as a table with a header
        [program, "stdin", "stdout", "--psm", "11", "tsv"],
        input=image, capture_output=True, check=False, env={**os.environ, "OMP_THREAD_LIMIT": "1"},
    )  # fmt: skip
    if done.returncode:
        raise DependencyError("Tesseract does not work; run `tesseract --list-langs` to see why")
    words = []
    for line in done.stdout.decode("utf-8", "replace").splitlines()[1:]:
        *_, x, y, w, h, confidence, text = line.split("\t")
        letters = "".join(filter(str.isalnum, text.upper()))
        if len(letters) >= 3:  # noise yields shorter ones
            box = np.array([int(x), int(y), int(x) + int(w), int(y) + int(h)]) / scale
            words.append((letters, np.append(box, float(confidence)).astype(np.float32)))
    return words


class Reading:
    """Counts frames with words to hide, and those in which a word is still legible in the output.

    everywhere: whether all text should be hidden, not just text in replaced areas.
    """

    def __init__(self, *, everywhere: bool = False) -> None:
        self.everywhere, self.rate = everywhere, Rate()
        self.not_run: str | None = None  # why OCR was skipped

    def add(self, pair: Pair) -> None:
        """Run OCR on a frame."""
        if self.not_run is not None or not (self.everywhere or pair.altered.any()):
            return
        try:
            hidden = [word for word in read_words(pair.original) if self._is_hidden(pair, word[1])]
            found = read_words(pair.output) if hidden else []
        except DependencyError as error:
            self.not_run = str(error)
            return
        self.rate.frames += bool(hidden)
        self.rate.redetected += any(
            SequenceMatcher(None, text, other, autojunk=False).ratio() >= 0.7 and box_iou(box, there[None])[0] >= SAME
            for text, box in hidden
            for other, there in found
        )

    def figures(self) -> dict[str, Any]:
        """Report metrics."""
        missing = None if self.rate.frames else "no hidden words were read in the original"
        return {"frames": self.rate.frames, "rate": self.rate.rate, "not_run": self.not_run or missing}

    def _is_hidden(self, pair: Pair, box: Float32Array) -> bool:
        left, top, right, bottom = box[:4].round().astype(int)
        within = pair.altered[top:bottom, left:right]
        return box[4] >= 50 and (self.everywhere or bool(within.size and within.mean() >= 0.5))


class Measures(NamedTuple):
    """The results of one pass over original and output."""

    num_frames: int
    altered: float  # mean fraction of a frame that differs from the original
    strides: tuple[int, int]  # see `strides`
    coverage: Coverage
    redetection: Redetection
    reading: Reading
    excerpts: tuple[Excerpt, ...]  # to be attacked


def strides(expected: int | None, rate: float) -> tuple[int, int]:
    """Frame strides for coverage and for detectors. The second is a multiple of the first.

    expected: number of frames; None if unknown. rate: frames per second.
    """
    stride = max(1, min(ceil((expected or 0) / _MAX_FRAMES), int(_MAX_INTERVAL * rate)))
    return stride, stride * max(1, ceil((expected or 0) / stride / _MAX_DETECTOR_FRAMES))


def measure(
    footage: PairReader,
    *,
    detectors: Sequence[Detector] = (),
    finder: PartFinder | None = None,
    requested: Collection[str] = (),
    all_words: bool = False,
    on_progress: Callable[[float], None] = lambda share: None,
) -> Measures:
    """Read original and output once, and select the excerpts for all other measurements.

    requested: names of the parts to hide, which the attacks target. all_words: see `Reading`. on_progress: called with
    the fraction complete.
    """
    finder = finder or PartFinder()
    # If only areas were requested, count everyone inside them.
    attacked = [i for i, name in enumerate(finder.names) if name in requested] or list(range(len(finder.names)))
    stride, detector_stride = strides(footage.expected, float(footage.info.frame_rate))
    coverage = Coverage(finder.names, stride / footage.info.frame_rate)
    redetection = Redetection(finder.names, [each.kind for each in detectors if each.kind != EVERYBODY])
    chooser, reading = ExcerptChooser(footage.expected), Reading(everywhere=all_words)
    reading_stride = ceil((footage.expected or _MAX_FRAMES) / _NUM_READ_FRAMES)

    def detect(pair: Pair) -> Pair:
        found = []
        for each in detectors:
            before = each(pair.original)
            # Person detectors are only needed for coverage, so skip them on the output.
            found.append((each.kind, before, before[:0] if each.kind == EVERYBODY else each(pair.output)))
        return replace(pair, detections=found)

    count, altered, people = 0, 0.0, np.zeros((1, 1), bool)
    with ops.single_threaded(), footage.stages as stage:
        pairs = stage(footage.pairs(stage))
        pairs = stage(_each(pairs, stride, lambda pair: replace(pair, parts=finder(pair.original))))
        pairs = stage(_each(pairs, detector_stride, lambda pair: replace(pair, parts_after=finder(pair.output))))
        for pair in stage(_each(pairs, detector_stride, detect)):
            count += 1
            altered += float(pair.altered.mean())
            if pair.parts is not None:
                coverage.add(pair, pair.parts)
                attacked_parts = np.any(pair.parts[attacked], axis=0).astype(np.float32)
                people = ops.resize_map(attacked_parts, (pair.altered.shape[0], pair.altered.shape[1])) >= 0.5
                if pair.parts_after is not None:
                    redetection.add(pair, pair.parts, pair.parts_after)
            chooser.add(replace(pair, people=people))
            if pair.index % reading_stride == 0:
                reading.add(pair)
            on_progress(min(1.0, count / (footage.expected or _MAX_FRAMES)))
    excerpts = chooser.result()
    return Measures(count, altered / count, (stride, detector_stride), coverage, redetection, reading, excerpts)


def _each(pairs: Iterable[Pair], stride: int, step: Callable[[Pair], Pair]) -> Iterator[Pair]:
    """Yield all pairs, after applying a step to every `stride`th one."""
    return (pair if pair.index % stride else step(pair) for pair in pairs)
