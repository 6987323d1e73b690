"""Source files: what a name refers to, what kind of file it is, how it is opened, and what FFmpeg does not report.

All packages use these functions, so that a name means the same everywhere.
"""

import errno
import hashlib
import logging
import math
import mmap
import os
import re
import select
import stat
import struct
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import IO, Any, Literal, Self, cast
from urllib.parse import urlsplit

import av
import cv2
from av.packet import PacketSideData, packet_sidedata_type_from_literal
from av.sidedata.sidedata import SideDataContainer
from av.stream import Disposition
from av.video.codeccontext import VideoCodecContext
from av.video.stream import VideoStream

from .._core.atomic_files import is_same
from .._core.concurrency import interrupts
from .._core.errors import InputError
from .encoding import IMAGE_SUFFIXES, VIDEO_SUFFIXES

Meaning = Literal["file", "pattern", "camera", "address", "standard input"]
FileKind = Literal["video", "image", "other"]

NUMBER = r"(%0?\d{0,2}d)(?![a-zA-Z])"
"""The frame number in a pattern."""

_STILL_BRANDS = (b"heic", b"heix", b"heim", b"heis", b"mif1", b"mif2", b"avif", b"heif")  # HEIF brands
_MOVING_BRANDS = (b"msf1", b"hevc", b"hevx", b"hevm", b"hevs", b"avis")
_CONTAINERS = re.compile(  # first bytes of MP4, Matroska, AVI, ASF, FLV, Dahua and MPEG files
    rb".{4}(ftyp|moov|mdat)|\x1aE\xdf\xa3|RIFF.{4}AVI |0&\xb2u\x8ef\xcf\x11|FLV\x01|DHAV|\0\0\1\xba", re.DOTALL
)

_log = logging.getLogger(__name__)
_NONBLOCK = getattr(os, "O_NONBLOCK", 0)


def meaning_of(source: str | Path | int) -> Meaning:
    """Classify a source. An existing path is always a file; only the string ``"-"`` means standard input."""
    if isinstance(source, int):
        return "camera"
    if source == "-":
        return "standard input"
    text = str(source)
    if os.path.exists(text):  # noqa: PTH110 - unlike `Path.exists`, it accepts names that are too long
        return "file"
    if "://" in text:
        return "address"
    if text.startswith("camera:"):
        return "camera"
    return "pattern" if any(sign in Path(text).name for sign in "%*?") else "file"


def file_of(source: str | Path | int) -> Path | None:
    """The path of a source that is a file or folder; None for any other."""
    return Path(source) if not isinstance(source, int) and meaning_of(source) == "file" else None


def is_pattern(source: str | Path | int) -> bool:
    """Whether a source is a pattern of many images (``dir/%06d.jpg``, ``dir/*.png``)."""
    return meaning_of(source) == "pattern"


def is_pipe(path: Path) -> bool:
    """Whether a path may block and can be read only once: a named pipe, a terminal or the like."""
    try:
        mode = path.stat().st_mode
    except OSError:
        return False
    return stat.S_ISFIFO(mode) or stat.S_ISCHR(mode) or stat.S_ISSOCK(mode)


def can_reread(source: str | Path | int) -> bool:
    """Whether a source can be opened again, judged by its name; pipes and streams cannot."""
    return meaning_of(source) not in ("camera", "standard input") and not is_pipe(Path(str(source)))


def source_name(source: str | Path | int) -> str:
    """A name that is safe to share: no directories, URL credentials or query string."""
    meaning, text = meaning_of(source), str(source)
    if meaning == "camera":
        return f"camera{text.removeprefix('camera:')}"
    if meaning == "standard input":
        return "stdin"
    if meaning == "address":
        parts = urlsplit(text)
        return Path(parts.path).name or parts.hostname or parts.scheme
    return Path(text).name or Path(text).resolve().name


def is_numbered(name: str) -> bool:
    """Whether a name is a numbered pattern: contains ``%06d`` or ``%d``, but not as in ``50%discount``."""
    return re.search(NUMBER, name) is not None


def natural_order(path: Path) -> list[tuple[int, str]]:
    """Sort key for file names, which puts ``frame2`` before ``frame10``."""
    return [(int(part), "") if part.isdecimal() else (-1, part) for part in re.split(r"(\d+)", path.name)]


def images_in(folder: Path) -> list[Path]:
    """The images directly in a folder, in natural order. Hidden files are ignored."""
    found = (p for p in folder.iterdir() if p.suffix.lower() in IMAGE_SUFFIXES and not p.name.startswith("."))
    return sorted(found, key=natural_order)


def images_matching(pattern: str) -> list[Path]:
    """The images of a numbered pattern (``dir/%06d.jpg``) or a glob (``dir/*.png``), in natural order."""
    path = Path(pattern)
    if not path.parent.is_dir():
        return []
    if not is_numbered(path.name):
        return sorted(path.parent.glob(path.name), key=natural_order)
    begin, _, rest = re.split(NUMBER, path.name, maxsplit=1)
    expression = re.compile(re.escape(begin) + r"\d+" + re.escape(rest))
    return sorted((p for p in path.parent.iterdir() if expression.fullmatch(p.name)), key=natural_order)


def recognise(path: Path) -> FileKind:
    """Determine the type of a file. Do not call this for pipes and devices, which may block.

    Files with a video or image extension are not opened, which keeps large folders fast. Others are sniffed: a file
    with a video signature counts as a video, even if it is too corrupt to open.
    """
    suffix = path.suffix.lower()
    if suffix in IMAGE_SUFFIXES:
        return "image"
    if suffix in VIDEO_SUFFIXES or not os.access(path, os.R_OK):
        return "video"
    head = first_bytes(path, 4096)
    if 0 not in head:  # text, which FFmpeg might read as a playlist of URLs
        return "other"
    if is_heif(head):
        return "image"
    probed = {"formatprobesize": str(1 << 16)}  # bytes; the default is slow for unknown formats
    try:
        with open_container(replace(file_location(path), options=probed)) as container:
            if not any(is_video(stream) for stream in container.streams.video):
                return "other"
            is_still = container.format.name.endswith("_pipe") or container.format.name in ("image2", "ico")
            return "image" if is_still else "video"
    except InputError:
        return "video" if _CONTAINERS.match(head) else "other"


def is_image(path: Path) -> bool:
    """Whether a file is a still image that `read_photo` can read, whatever its extension."""
    suffix = path.suffix.lower()
    if suffix in IMAGE_SUFFIXES or suffix in VIDEO_SUFFIXES or not path.is_file():
        return suffix in IMAGE_SUFFIXES
    return (is_heif(first_bytes(path, 12)) or cv2.haveImageReader(str(path))) and recognise(path) == "image"


def is_heif(head: bytes) -> bool:
    """Whether this file header belongs to a HEIF still image."""
    return head[4:8] == b"ftyp" and head[8:12] in _STILL_BRANDS


def has_moving_image(path: Path) -> bool:
    """Whether a file is an animated WebP, PNG or AVIF, judged by its first bytes."""
    head = first_bytes(path, 4096)
    if head[:4] == b"RIFF" and head[8:16] == b"WEBPVP8X":
        return bool(head[20] & 2)
    if head.startswith(b"\x89PNG\r\n\x1a\n"):  # the control chunk of an animation precedes the pixels
        return b"acTL" in head.partition(b"IDAT")[0]
    return head[4:12] == b"ftypavis"


def is_animation(path: Path) -> bool:
    """Whether a file is an animated WebP, PNG, AVIF or HEIC, judged by its first bytes."""
    head = first_bytes(path, 12) if path.is_file() else b""
    return (head[4:8] == b"ftyp" and head[8:12] in _MOVING_BRANDS) or (bool(head) and has_moving_image(path))


@dataclass(frozen=True)
class Location:
    """The location of a source, and how to open it."""

    name: str  # used in messages
    source: Any  # an address for FFmpeg, or a file object
    path: Path | None = None  # of a regular file
    format: str | None = None
    options: dict[str, str] = field(default_factory=dict)
    timeout: float | None = None  # seconds to wait for a device or a network
    is_live: bool = False
    rereadable: bool = True
    cancel: Callable[[], None] = lambda: None  # wakes a thread that is blocked in `source.read`


def file_location(path: str | Path) -> Location:
    """The location of a file. Its protocol is explicit, so that a colon in the name is not parsed as one."""
    is_file = Path(path).is_file()
    return Location(str(path), f"file:{path}", Path(path) if is_file else None, rereadable=is_file)


def read_file(path: Path) -> bytes:
    """Read a file. Raises InputError if it cannot be read."""
    try:
        return path.read_bytes()
    except OSError as error:
        raise InputError(f"{path} cannot be read ({error.strerror}): check its name and permissions") from error


def first_bytes(path: Path, count: int) -> bytes:
    """The first bytes of a file; empty if it cannot be read."""
    try:
        with path.open("rb") as file:
            return file.read(count)
    except OSError:
        return b""


def open_container(location: Location) -> av.container.InputContainer:
    """Open a location. Raises InputError if it cannot be read, or is not a video."""
    name, timeout = location.name, location.timeout
    try:
        container: av.container.InputContainer = av.open(
            location.source,
            "r",
            format=location.format,
            options=location.options,
            timeout=timeout,
        )
    except av.error.ExitError as error:
        message = f"{name} does not respond within {timeout:.0f} s: check the address and the network"
        raise InputError(message) from error
    except (av.error.FFmpegError, OSError) as error:
        reason = (getattr(error, "strerror", None) or str(error)).lower()
        if is_scrambled(location):
            message = encrypted_message(name)
        elif location.format is not None:
            message = f"{name} cannot be opened ({reason}): check that a camera is connected and not in use"
        elif "://" in str(location.source):
            message = f"{name} cannot be reached ({reason}): check the address and the network"
        elif isinstance(error, PermissionError) and error.errno == errno.EACCES:  # EPERM: FFmpeg refuses an unsafe list
            message = f"{name} cannot be read: check its permissions"
        elif isinstance(error, av.error.InvalidDataError):
            message = f"{name} is not a video, or it is damaged or truncated: check that it plays in other software"
        elif isinstance(error, EOFError):
            message = f"{name} contains no frames: check that the recording was completed"
        else:
            message = f"{name} cannot be opened ({reason}): check that it plays in other software"
        raise InputError(message) from error
    if container.format.name == "tty":  # FFmpeg would render any text file as a terminal
        container.close()
        raise InputError(f"{name} is a text file, not a video: give a video, an image or a folder of images")
    return container


def video_stream(container: av.container.InputContainer, name: str) -> VideoStream:
    """The main video stream of a container. Raises InputError if there is none, or it cannot be decoded."""
    videos = [stream for stream in container.streams.video if is_video(stream)]
    if not videos:
        what = "only audio" if container.streams.audio else "no video"
        raise InputError(f"{name} contains {what}: give a file with a video stream")
    best = container.streams.best("video")
    stream = next((video for video in videos if video is best), videos[0])
    if stream.cctx is None:
        raise InputError(f"{name} has a video codec that this FFmpeg build cannot decode: convert the file to H.264")
    if "enc_key_id" in stream.metadata:  # Matroska; in MP4, packets are marked
        raise InputError(encrypted_message(name))
    return stream


def is_video(stream: VideoStream) -> bool:
    """Whether a stream is a video, rather than cover art or a tile of an image."""
    return not stream.disposition & (Disposition.attached_pic | Disposition.dependent | Disposition.timed_thumbnails)


def encrypted_message(name: str) -> str:
    """The message for encrypted files, which decoders treat as damaged or show as noise."""
    return f"{name} is encrypted: decrypt it first, or get a copy without copy protection"


def is_scrambled(location: Location) -> bool:
    """Whether a file is an MPEG transport stream with encrypted packets, judged by its beginning."""
    head = b"" if location.path is None else first_bytes(location.path, 5000 * 188)
    return set(head[::188]) == {0x47} and any(control >= 0x40 for control in head[3::188])


def side_data(frame: av.VideoFrame) -> Any:
    """The side data of a frame: a mapping by type, such as DISPLAYMATRIX. [:] gives a list, as types may repeat.

    `frame.side_data` creates a reference cycle, so hundreds of megabytes of frames would pile up before the garbage
    collector frees them.
    """
    return cast(Any, SideDataContainer)(frame)


class Pipe:
    """A pipe that can be read by FFmpeg, and cancelled.

    descriptor: closed with this object; None for standard input without one, as in notebooks.
    """

    def __init__(self, name: str, descriptor: int | None) -> None:
        self.name, self._descriptor = name, descriptor
        self.head = b""
        """Data buffered from `receive`, which `read` returns first."""
        self._cancelled = self._has_notified = False

    def read(self, size: int) -> bytes:
        """Read up to `size` bytes for FFmpeg; empty at EOF or after `cancel`."""
        if self.head:
            part, self.head = self.head[:size], self.head[size:]
            return part
        try:
            return self.receive(size)
        except KeyboardInterrupt:
            self._cancelled = True  # FFmpeg may read again before it passes the interrupt on
            if not interrupts.received:
                raise
            # FFmpeg would print the error and continue. Simulate EOF; `Decoder.packets` raises the interrupt.
            return b""

    def receive(self, size: int) -> bytes:
        """Wait for up to `size` bytes; empty at EOF or after `cancel`."""
        if self._descriptor is None:
            return sys.stdin.buffer.read(size)
        since = time.monotonic()
        # On Windows, pipes cannot be polled.
        while os.name == "posix" and not select.select([self._descriptor], [], [], 0.1)[0]:
            if self._cancelled:
                return b""
            if not self._has_notified and time.monotonic() - since > 1.5:
                self._has_notified = True
                _log.info("waiting for data from %s; press Ctrl-C to stop", self.name)
        return os.read(self._descriptor, size)

    def cancel(self) -> None:
        """Wake a blocked reader in any thread."""
        self._cancelled = True

    def __del__(self) -> None:
        if self._descriptor is not None:
            os.close(self._descriptor)


def pipe_location(path: Path | None) -> Location:
    """The location of a named pipe, or of standard input (None). Raises InputError if it cannot be opened.

    Most MP4 and MOV files have their index at the end, so they are copied completely first. The copy has no name, so
    that no other process can open it, and is deleted when closed.
    """
    name = "standard input" if path is None else str(path)
    try:
        # without waiting for a writer
        descriptor = os.dup(sys.stdin.fileno()) if path is None else os.open(path, os.O_RDONLY | _NONBLOCK)
    except (OSError, ValueError, AttributeError) as error:
        if path is not None:
            reason = getattr(error, "strerror", error)
            raise InputError(f"{path} cannot be opened ({reason}): check its permissions") from error
        descriptor = None
    pipe = Pipe(name, descriptor)
    while len(pipe.head) < 12 and (more := pipe.receive(12 - len(pipe.head))):
        pipe.head += more
    source: Pipe | IO[bytes] = pipe
    if pipe.head[4:8] == b"ftyp":
        source = tempfile.TemporaryFile()  # noqa: SIM115 - the reader closes it
        source.write(pipe.head)
        while part := pipe.receive(1 << 20):
            source.write(part)
        source.seek(0)
    return Location(name, source, rereadable=False, cancel=pipe.cancel)


class SourceFile:
    """Keeps the file of a source open, so that its hash is that of the data read, even if the file is replaced.

    A context manager. Enter it before the source is opened for reading. Does nothing for sources that are not files.
    """

    def __init__(self, source: str | Path | int) -> None:
        self._path = Path(str(source))
        self._file = None
        if file_of(source) is not None and self._path.is_file():
            with suppress(OSError):  # the reader will report why
                self._file = self._path.open("rb")
        self._begin = self._state()

    def _state(self) -> tuple[int, int] | None:
        if self._file is None:
            return None
        status = os.fstat(self._file.fileno())
        return status.st_size, status.st_mtime_ns

    def check(self) -> None:
        """Raise InputError if the file has been replaced. Call this after the source was opened for reading."""
        if self._file is not None and not is_same(self._file.fileno(), self._path):
            raise InputError(f"{self._path} was replaced while it was being opened: run the command again")

    def digest(self, *, reopened: bool = False) -> tuple[str | None, str | None]:
        """Return the sha256 of the data read, and a notice if the file was changed or replaced in the meantime.

        The hash is None for sources that are not files, and if it is unknown which data was read: the file was
        modified, or it was replaced and the reader opens it several times (`reopened`).
        """
        if self._file is None:
            return None, None
        self._file.seek(0)
        found = hashlib.file_digest(self._file, "sha256").hexdigest()
        name = source_name(self._path)
        if self._state() != self._begin:
            return None, f"{name} was modified while it was read, so the manifest contains no hash of it"
        if is_same(self._file.fileno(), self._path):
            return found, None
        if reopened:
            return None, f"{name} was replaced while it was read, so the manifest contains no hash of it"
        return found, f"{name} was replaced while it was read; the manifest describes the version that was read"

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *error: object) -> None:
        if self._file is not None:
            self._file.close()


# What FFmpeg does not report: truncation, alpha layers, persistent orientations, and coded sizes


def is_truncated(container: str, path: Path) -> bool:
    """Whether a GIF or Matroska file is truncated; False for other formats. container: FFmpeg's name of the format."""
    if container != "gif" and "matroska" not in container:
        return False
    try:
        with path.open("rb") as file, mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_READ) as data:
            if container == "gif":
                return not _has_gif_trailer(data)
            return _is_truncated_matroska(data)
    except OSError, ValueError:
        return False


def _has_gif_trailer(data: mmap.mmap) -> bool:
    """Whether the blocks of a GIF end with its trailer. Anything may follow it."""

    def colour_table(flags: int) -> int:
        return 3 * 2 ** ((flags & 7) + 1) if flags & 0x80 else 0

    try:
        at = 13 + colour_table(data[10])
        while data[at] != ord(";"):
            if data[at] == ord("!"):
                at += 2
            elif data[at] == ord(","):
                at += 11 + colour_table(data[at + 9])
            else:
                return False
            while data[at]:
                at += 1 + data[at]
            at += 1
    except IndexError:
        return False
    return True


def _is_truncated_matroska(data: mmap.mmap) -> bool:
    """Whether the last element extends past the end. Elements of unknown length, as in streams, are entered."""
    at, segment, cluster = 0, 0x18538067, 0x1F43B675
    while at < len(data):
        numbers = []
        for _ in range(2):  # type and length; the first set bit of a number marks its own length
            width = 9 - int.from_bytes(data[at : at + 1]).bit_length()
            if at + width > len(data):
                return True
            if width == 9:  # malformed
                return False
            numbers.append(int.from_bytes(data[at : at + width]))
            at += width
        kind, length = numbers[0], numbers[1] - (1 << 7 * width)
        if length == (1 << 7 * width) - 1:  # unknown
            if kind not in (segment, cluster):
                return False
        elif kind == segment:
            return length > len(data) - at
        else:
            at += length
    return at > len(data)


def coded_size(packet: bytes) -> tuple[int, int] | None:
    """(width, height) in the first sequence header of MPEG-2 video; None if there is none."""
    at = packet.find(b"\0\0\1\xb3")
    if at < 0 or at + 7 > len(packet):
        return None
    sizes = int.from_bytes(packet[at + 4 : at + 7])
    return sizes >> 12, sizes & 0xFFF


def has_alpha_layer(extradata: bytes) -> bool:
    """Whether the parameter sets of HEVC declare an alpha channel in a second layer, which FFmpeg ignores."""
    _, found, data = extradata.partition(b"\x40\x01\x0c")  # a video parameter set (H.265, 7.3.2.1 and F.7.3.2.1)
    bits = "".join(f"{byte:08b}" for byte in data[:256].replace(b"\0\0\3", b"\0\0"))
    at = 0

    def number(count: int) -> int:
        nonlocal at
        at += count
        return int(bits[at - count : at] or "0", 2)

    def golomb() -> int:
        return number(2 * max(0, bits.find("1", at) - at) + 1) - 1

    def skip_profile(general: int) -> None:
        number(general)
        present = [number(2) for _ in range(8)][:sublayers] if sublayers else []
        number(sum(88 * (each >> 1) + 8 * (each & 1) for each in present))

    layers, sublayers = number(4), number(3)
    if not found or not layers:
        return False
    number(17)
    skip_profile(96)
    for _ in range(3 * (sublayers + 1 if number(1) else 1)):
        golomb()
    last = number(6)
    number(golomb() * (last + 1))
    if number(1):  # timing
        number(64)
        if number(1):
            golomb()
        if golomb():  # buffer parameters, not parsed
            return True
    if not number(1):
        return False
    at += -at % 8
    skip_profile(8)
    return bool(number(17) >> 12 & 1)  # a flag, then a 16-bit mask of layer types; the fourth is auxiliary


_UPRIGHT = struct.pack("=9i", 65536, 0, 0, 0, 65536, 0, 0, 0, 1 << 30)


class DisplayOrientation:
    """Makes display orientation messages of H.264 (D.2.27) and HEVC (D.3.17) persistent. context: the decoder.

    FFmpeg applies a message only to its own frame. Here it applies until the next message, or until a new recording
    begins without one. The standard requires it at each keyframe, but many encoders write it only once.
    """

    def __init__(self, context: VideoCodecContext) -> None:
        extradata = context.extradata or b""
        self._is_hevc = context.name == "hevc"
        sizes = extradata[21 if self._is_hevc else 4 :][:1] if extradata[:1] == b"\1" else b""
        self._length_size = (sizes[0] & 3) + 1 if sizes else 0  # bytes of a unit's length; 0 for start codes
        self._matrix: bytes | None = None
        self._recording: tuple[int, list[bytes]] | None = None

    def mark(self, packet: av.Packet[Any], part: int) -> None:
        """Attach the current orientation to a packet, for its frame. Takes packets in decoding order.

        part: index of the recording in a concatenated file.
        """
        header, messages, parameters = (2, 39, 33) if self._is_hevc else (1, 6, 7)
        units = [(unit[0] >> 1 & 63 if self._is_hevc else unit[0] & 31, unit) for unit in self._units(packet)]
        recording = part, [unit for kind, unit in units if kind == parameters]
        if recording[1] and recording != self._recording:
            self._matrix, self._recording = self._matrix and _UPRIGHT, recording
        for unit in (unit for kind, unit in units if kind == messages):
            for number, body in _messages(unit[header:]):
                if number == 47:
                    self._matrix = _matrix(body)
        if self._matrix:
            data = cast(Any, PacketSideData)(packet_sidedata_type_from_literal("display_matrix"), len(self._matrix))
            data.update(self._matrix)
            packet.set_sidedata(data)

    def _units(self, packet: av.Packet[Any]) -> Iterator[bytes]:
        """The first NAL units of a packet; messages and parameter sets precede the slices of a frame."""
        head = bytes(memoryview(packet)[: 1 << 14])
        if self._length_size == 0 or head[:4] == b"\0\0\0\1":  # some writers leave start codes in MP4
            yield from (unit for unit in head.split(b"\0\0\1")[1:] if unit)
            return
        at = 0
        while at + self._length_size < len(head):
            length, at = int.from_bytes(head[at : at + self._length_size]), at + self._length_size
            if length:
                yield head[at : at + length]
            at += length


def _messages(unit: bytes) -> Iterator[tuple[int, bytes]]:
    """Yield (payload type, payload) of the messages in an SEI unit without its header."""
    data = unit.replace(b"\0\0\3", b"\0\0")  # without emulation prevention bytes
    at = 0
    while at + 2 < len(data):
        numbers = [0, 0]
        for index in range(2):  # type and size: the sum of bytes up to the first below 255
            while at < len(data) and data[at] == 255:
                numbers[index], at = numbers[index] + 255, at + 1
            numbers[index] += data[at] if at < len(data) else 0
            at += 1
        yield numbers[0], data[at : at + numbers[1]]
        at += numbers[1]


def _matrix(message: bytes) -> bytes:
    """The display matrix for a message: flips come first, then an anticlockwise rotation."""
    bits = int.from_bytes(message[:3].ljust(3, b"\0"))
    if bits >> 23:  # cancelled
        return _UPRIGHT
    flip_x, flip_y = 1 - (bits >> 21 & 2), 1 - (bits >> 20 & 2)
    angle = 2 * math.pi * (bits >> 5 & 0xFFFF) / 65536
    cos, sin = round(math.cos(angle) * 65536), round(math.sin(angle) * 65536)
    return struct.pack("=9i", flip_x * cos, -flip_x * sin, 0, flip_y * sin, flip_y * cos, 0, 0, 0, 1 << 30)
