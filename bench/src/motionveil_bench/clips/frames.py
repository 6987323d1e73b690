"""Downsampled frames of a dataset's clips, and the files in which they are stored."""

import logging
import shutil
from collections import OrderedDict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from functools import cache, partial
from pathlib import Path
from typing import Any, BinaryIO, Literal

import cv2
import numpy as np
from filelock import FileLock
from torch.utils.data import get_worker_info

from motionveil import InputError, open_source
from motionveil.flow.motion import DISFlow

from ..arrays import Float32Array, UInt8Array
from ..copies.preparation import Preparation
from ..datasets.sources import files_of, is_pattern
from ..files import replacing
from ..flow_colours import flow_colours
from ..records import Record, hash_of

_log = logging.getLogger("motionveil.bench")  # displayed by the command line, like all loggers of motionveil
VERSION = 1  # increase this if the same sources would be decoded to other frames or flow; older files are then rebuilt
Span = tuple[int, int | None]  # first frame and last frame (exclusive); None for the end, as in `Record`
Parts = Iterator[tuple[Span, UInt8Array]]  # parts of clips of one source, in frame order
Fit = Literal["crop", "squash"]

FASTEST = 0.05  # flow between frames, as a fraction of the image side, that is shown in full colour
_FLOW_SIDE = 160
_STILL, _LEVELS = 128, 96  # the byte for no motion, and the distance of the fastest distinguishable motion from it


@dataclass(frozen=True)
class Look:
    """How frames become square: `crop` keeps the aspect ratio and crops the sides, `squash` does not."""

    size: int
    fit: Fit = "crop"


def flow_pictures(flow: UInt8Array, *, mirrored: bool = False) -> UInt8Array:
    """Return the flow of `FrameStore.flow` in Middlebury colours, (T, h, w, 3). mirrored: for mirrored clips."""
    x, y = flow[..., 0].astype(np.intp), flow[..., 1]
    if mirrored:
        x, y = np.minimum(2 * _STILL - x[:, :, ::-1], 255), y[:, :, ::-1]
    return _colours()[y, x]


@cache
def _colours() -> UInt8Array:
    """Return (256, 256, 3): the colour of each flow that bytes can represent, by y and x."""
    axis = (np.arange(256, dtype=np.float32) - _STILL) / _LEVELS
    return flow_colours(np.stack(np.meshgrid(axis, axis), -1).astype(np.float32), largest=1.0)


class FrameStore:
    """Decoded clips. The first access to a clip decodes its source once and writes all expected clips of it; later
    accesses, also from other processes and in later runs, read them from there. They are in the folder `decoded` next
    to the obfuscated copies, which may be deleted at any time.

    Args:
        preparation: Provides the sources.
        spare: Disk space to keep free, in GiB. With less, or if nothing can be written, clips are kept in memory.
        memory: Limit for that in GiB, shared by loader processes; the least recently used clips are dropped first.
    """

    def __init__(self, preparation: Preparation, *, memory: float = 2.0, spare: float = 2.0) -> None:
        self.preparation = preparation
        self.folder = preparation.cache.with_name("decoded")
        self._limit = int(memory * 2**30)
        self._spare = spare
        self._writes = True
        self._flow = DISFlow(short_side=_FLOW_SIDE)
        self._expected: dict[str, set[Span]] = {}
        self._folders: dict[tuple[str, str], tuple[Path, Path]] = {}
        self._kept: OrderedDict[Path, Any] = OrderedDict()

    def expect(self, records: Iterable[Record]) -> None:
        """Register clips in advance, so that clips of the same source are decoded together."""
        for record in records:
            self._expected.setdefault(record.source, set()).add((record.start, record.stop))

    def frames(self, record: Record, obfuscator: str, look: Look) -> UInt8Array:
        """Return all frames of a clip under this obfuscator, (T, h, w, 3) uint8 RGB; the short side is `look.size`.

        Raises:
            InputError: If the source has fewer frames than the record states.
        """
        size = (look.size, look.size) if look.fit == "squash" else look.size
        return self._get(record, obfuscator, f"{look.fit}{look.size}", partial(_decoded, size=size))

    def flow(self, record: Record, obfuscator: str, look: Look) -> UInt8Array:
        """Return the flow from each frame to the next one, (T, h, w, 2) uint8, for `flow_pictures`, at the size of
        `frames`.

        The last frame repeats the previous one.
        """
        shape = self.frames(record, obfuscator, look).shape[1:3]

        def parts(path: Path, spans: Sequence[Span]) -> Parts:
            return self._flows(_decoded(path, spans, _FLOW_SIDE), shape, look.fit)

        return self._get(record, obfuscator, f"{look.fit}{look.size}-flow{hash_of(repr(self._flow))}", parts)

    def features(self, record: Record, obfuscator: str, seen: str, compute: Callable[[], Float32Array]) -> Float32Array:
        """Return the output of a network for a clip, computed once. seen: the rest of the cache key."""
        _, folder = self._places(record.source, obfuscator)
        path = folder / f"features-{hash_of([seen, record.start, record.stop])}.npy"
        if not path.exists() and path not in self._kept and self._may_write():
            features = compute()
            try:
                with replacing(path) as temporary, temporary.open("wb") as file:
                    np.save(file, features)
            except OSError as error:
                self._stay_in_memory(f"{folder} cannot be written ({error.strerror})")
        return np.load(path) if path.exists() else self._keep(path, compute)

    def _flows(self, decoded: Parts, shape: tuple[int, int], fit: Fit) -> Parts:
        height, width = shape
        before: dict[Span, Any] = {}
        last: dict[Span, UInt8Array] = {}
        for span, frames in decoded:
            levels = []
            for frame in frames:
                now = self._flow.prepare(frame)
                if span in before:
                    flow = self._flow.between(before[span], now)
                    # In fractions of both sides, so that squashed frames have the directions of the square;
                    # with the aspect ratio kept, of the short side, so that directions are preserved.
                    sides = (flow.shape[1], flow.shape[0]) if fit == "squash" else (min(flow.shape[:2]),) * 2
                    share: Any = flow / np.array(sides, np.float32)
                    share = cv2.resize(share, (width, height), interpolation=cv2.INTER_AREA)
                    levels.append(np.clip(np.rint(share * (_LEVELS / FASTEST) + _STILL), 0, 255).astype(np.uint8))
                before[span] = now
            if levels:
                last[span] = levels[-1][None]
                yield span, np.stack(levels)
        for span in before:
            yield span, last.get(span, np.full((1, height, width, 2), _STILL, np.uint8))

    def _places(self, source: str, obfuscator: str) -> tuple[Path, Path]:
        """Return the location of a source under this obfuscator, and the folder of its decoded clips."""
        key = (source, obfuscator)
        if key not in self._folders:
            path = self.preparation.prepare(source, obfuscator)
            files = sorted((file.name, (found := file.stat()).st_size, found.st_mtime_ns) for file in files_of(path))
            name = path.parent.name if is_pattern(path) else path.stem
            self._folders[key] = path, self.folder / obfuscator / f"{name}-{hash_of([VERSION, source, files])}"
        return self._folders[key]

    def _get(
        self, record: Record, obfuscator: str, kind: str, parts: Callable[[Path, Sequence[Span]], Parts]
    ) -> UInt8Array:
        """Return the record's part of a source as computed by `parts`: from a file, which is created if missing."""
        path, folder = self._places(record.source, obfuscator)

        def place(span: Span) -> Path:
            return folder / f"{kind}-{span[0]}-{'end' if span[1] is None else span[1]}.npy"

        own = (record.start, record.stop)
        if not place(own).exists() and place(own) not in self._kept and self._may_write():
            spans = sorted(self._expected.get(record.source, set()) | {own}, key=str)
            try:
                folder.mkdir(parents=True, exist_ok=True)
                with FileLock(folder / f".{kind}.lock"):  # another process may be writing the same files
                    missing = {span: place(span) for span in spans if not place(span).exists()}
                    if own in missing:
                        write_clips(missing, parts(path, list(missing)))
            except OSError as error:
                self._stay_in_memory(f"{folder} cannot be written ({error.strerror})")
        if place(own).exists():
            # Memory-mapped: several processes may read a clip, and share one copy.
            frames = np.asarray(np.load(place(own), mmap_mode="r"))
        else:
            frames = self._keep(place(own), lambda: np.concatenate([part for _, part in parts(path, [own])] or [_NONE]))
        wanted = (record.stop or 0) - record.start
        if len(frames) < max(1, wanted - max(2, wanted // 20)):  # lists and decoders may differ by some frames
            raise InputError(
                f"{path} has only {record.start + len(frames)} of the {record.stop or 'expected'} frames that "
                f"{record.name} needs; fetch that file again"
            )
        return frames

    def _may_write(self) -> bool:
        if self._writes:
            there = next(folder for folder in (self.folder, *self.folder.absolute().parents) if folder.exists())
            disk = shutil.disk_usage(there)
            if disk.free <= self._spare * 2**30:
                self._stay_in_memory(f"the disk of {there} has only {disk.free / 2**30:.0f} GiB left")
        return self._writes

    def _stay_in_memory(self, reason: str) -> None:
        _log.warning("%s: decoded clips stay in memory, and are decoded again when that is full", reason)
        self._writes = False

    def _keep(self, key: Path, read: Callable[[], Any]) -> Any:
        if key not in self._kept:
            self._kept[key] = read()
        self._kept.move_to_end(key)
        worker = get_worker_info()
        limit = self._limit / (worker.num_workers if worker else 1)
        while len(self._kept) > 1 and sum(frames.nbytes for frames in self._kept.values()) > limit:
            self._kept.popitem(last=False)
        return self._kept[key]


_NONE: UInt8Array = np.empty((0, 0, 0, 3), np.uint8)


def _decoded(path: Path, spans: Sequence[Span], size: int | tuple[int, int]) -> Parts:
    """Return the frames of several spans of a source, in parts as they are decoded."""
    with open_source(path, size=size) as reader:
        for clip in reader:
            for start, stop in spans:
                begin = max(0, start - clip.start)
                end = len(clip) if stop is None else min(len(clip), stop - clip.start)
                if begin < end:
                    yield (start, stop), clip.frames[begin:end]
            if all(stop is not None and clip.start + len(clip) >= stop for _, stop in spans):
                break


def write_clips(places: Mapping[Span, Path], parts: Parts) -> None:
    """Write clips of one source as ``.npy`` files, part by part, so that memory never holds all of them.

    The files are written atomically. Raises OSError if they cannot be written.
    """
    with ExitStack() as stack:
        files = {span: stack.enter_context(_hidden_file(place)) for span, place in places.items()}
        shapes = dict.fromkeys(places, _NONE.shape)

        def write_header(span: Span) -> None:
            # NumPy reserves space in the header for the number of frames to grow, so its length does not change.
            heading = {"descr": "|u1", "fortran_order": False, "shape": shapes[span]}
            np.lib.format.write_array_header_1_0(files[span], heading)

        for span, frames in parts:
            if not shapes[span][0]:
                shapes[span] = (0, *frames.shape[1:])
                write_header(span)
            files[span].write(np.ascontiguousarray(frames).data)
            shapes[span] = (shapes[span][0] + len(frames), *shapes[span][1:])
        for span, file in files.items():
            file.seek(0)
            write_header(span)


@contextmanager
def _hidden_file(path: Path) -> Iterator[BinaryIO]:
    with replacing(path) as temporary, temporary.open("wb") as file:
        yield file
