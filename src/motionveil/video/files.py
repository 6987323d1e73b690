"""Parses source names, lists image sequences, and sniffs file types.

All packages use these functions, so that a name means the same everywhere.
"""

import os
import re
import stat
from dataclasses import replace
from pathlib import Path
from typing import Literal
from urllib.parse import urlsplit

import cv2

from .._core.errors import InputError
from .container import file_location, first_bytes, is_video, open_container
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
