"""Opens files, pipes and containers, and reads frame side data."""

from __future__ import annotations

import logging
import os
import select
import sys
import tempfile
import time
from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path
from typing import IO, Any, cast

import av
from av.sidedata.sidedata import SideDataContainer
from av.stream import Disposition
from av.video.stream import VideoStream

from .._core.errors import InputError
from .._core.interrupts import interrupts

_log = logging.getLogger(__name__)
_NONBLOCK = getattr(os, "O_NONBLOCK", 0)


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
            metadata_errors="ignore",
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
        elif isinstance(error, PermissionError):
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
    if stream.codec_context is None:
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
