"""Lists the contents of a file other than its frames, and selects the tags that a photo may keep."""

import mmap
import re
import struct
import warnings
import zlib
from collections.abc import Collection, Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from io import BytesIO
from pathlib import Path
from typing import Any

import av
from av.stream import Disposition
from PIL import Image
from PIL.ExifTags import IFD, TAGS
from PIL.TiffImagePlugin import ImageFileDirectory_v2

from .encoding import HEIF_SUFFIXES, IMAGE_SUFFIXES
from .files import file_location, open_container, read_file, side_data
from .heif import boxes
from .images import open_image


@dataclass(frozen=True)
class Tag:
    """A metadata tag. place: where it is stored, for instance 'file', 'stream 0', 'EXIF' or 'GPS'."""

    place: str
    name: str
    value: str


@dataclass(frozen=True)
class StreamContents:
    """A stream of a container.

    kind: video, audio, subtitle, data or attachment. size: (width, height) of a video. is_cover: for cover art.
    """

    index: int
    kind: str
    codec: str
    size: tuple[int, int] | None = None
    is_cover: bool = False


@dataclass
class Contents:
    """The contents of a file, except for its frames.

    format: FFmpeg's name of the container, or ``image``. thumbnails: (width, height) of each. chapters: their titles.
    others: short descriptions of anything else. is_parsed: False for image formats that cannot be parsed.
    """

    format: str
    streams: list[StreamContents] = field(default_factory=list)
    tags: list[Tag] = field(default_factory=list)
    thumbnails: list[tuple[int, int]] = field(default_factory=list)
    chapters: list[str] = field(default_factory=list)
    others: list[str] = field(default_factory=list)
    is_parsed: bool = True


def read_contents(path: str | Path) -> Contents:
    """List the contents of a file. Raises InputError if it cannot be read."""
    path = Path(path)
    if path.suffix.lower() in IMAGE_SUFFIXES - HEIF_SUFFIXES:
        return _image_contents(read_file(path))
    with open_container(file_location(path)) as container:
        found = Contents(container.format.name)
        found.tags += [Tag("file", name, value) for name, value in container.metadata.items()]
        for stream in container.streams:
            # Data streams, and streams that FFmpeg cannot decode, have no codec context.
            context: Any = stream.cctx
            codec = "unknown" if context is None else str(context.name)
            size = (context.width, context.height) if stream.type == "video" and context is not None else None
            is_cover = bool(stream.disposition & Disposition.attached_pic)
            found.streams.append(StreamContents(stream.index, str(stream.type), codec, size, is_cover))
            found.tags += [Tag(f"stream {stream.index}", name, value) for name, value in stream.metadata.items()]
        found.chapters += [str(chapter["metadata"].get("title", "")) for chapter in container.chapters()]
        found.others += _frame_data(container)
    if "mp4" in found.format:
        found.others += _unusual_boxes(path)
    return found


def _frame_data(container: av.container.InputContainer) -> list[str]:
    """Descriptions of side data in the first frames: captions, and vendor data."""
    videos = [stream for stream in container.streams.video if not stream.disposition & Disposition.attached_pic]
    found = set()
    with suppress(av.error.FFmpegError):  # damaged
        for count, frame in enumerate(container.decode(videos[0]) if videos else ()):
            for data in side_data(frame)[:]:
                note = bytes(data)[16:20]  # the first 16 bytes are a UUID of the owner
                if data.type.name == "A53_CC":
                    found.add("captions inside the video stream")
                elif data.type.name == "SEI_UNREGISTERED" and note not in (b"x264", b"x265", b"Lavc"):
                    found.add("vendor data inside the video stream")
            if count >= 8:
                break
    return sorted(found)


_BOXES = {b"ftyp", b"styp", b"moov", b"moof", b"mfra", b"mdat", b"sidx", b"pdin", b"free", b"skip", b"wide"}


def _unusual_boxes(path: Path) -> Iterator[str]:
    """Yield descriptions of MP4 data that players ignore, in which vendors store private data."""
    with path.open("rb") as file, mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_READ) as data:
        last = 0
        for kind, start, end in boxes(data):
            if not kind.isascii():
                break
            if kind not in _BOXES:
                yield f"a box {kind.decode()!r} of {end - start + 8} bytes that players ignore"
            elif kind in (b"free", b"skip") and data[start : min(end, start + (1 << 20))].strip(b"\0"):
                yield f"{end - start} bytes in the file's free space"
            last = end
        if last < len(data):
            yield f"{len(data) - last} bytes after the end of the video"


def _image_contents(data: bytes) -> Contents:
    """List the contents of a JPEG, PNG, WebP or TIFF file. Parsing stops at corrupt data."""
    found = Contents("image")
    parse = next((parse for start, parse in _PARSERS.items() if data.startswith(start)), None)
    try:
        with warnings.catch_warnings(action="ignore"):
            if data.startswith((b"II*\0", b"MM\0*")):
                _read_tiff(data, found)
            elif parse is not None and (data[:4] != b"RIFF" or data[8:12] == b"WEBP"):
                for kind, body in parse(data):
                    _read_block(kind, body, found)
            else:
                found.is_parsed = False
    except Exception:  # corrupt files can raise anything
        found.others.append("a part that cannot be read")
    return found


# Iterators over an image's (type, body) blocks. The last block has no type and holds trailing data.


def _jpeg_segments(data: bytes) -> Iterator[tuple[bytes, bytes]]:
    """A segment's type is its marker byte."""
    at = 2
    while at < len(data):
        marker = data[at + 1]
        if data[at] != 0xFF or marker in (0x00, 0xFF) or 0xD0 <= marker <= 0xD7:  # entropy-coded data, or padding
            at = data.find(b"\xff", at + 1)
            if at < 0:
                return
            continue
        if marker == 0xD9:
            yield b"", data[at + 2 :]
            return
        (length,) = struct.unpack_from(">H", data, at + 2)
        yield bytes([marker]), data[at + 4 : at + 2 + length]
        at += 2 + length


def _png_chunks(data: bytes) -> Iterator[tuple[bytes, bytes]]:
    at, kind = 8, b""
    while at < len(data) and kind != b"IEND":
        length, kind = struct.unpack_from(">I4s", data, at)
        yield kind, data[at + 8 : at + 8 + length]
        at += 12 + length
    yield b"", data[at:]


def _webp_chunks(data: bytes) -> Iterator[tuple[bytes, bytes]]:
    (length,) = struct.unpack_from("<I", data, 4)
    at, end = 12, min(len(data), 8 + length + length % 2)
    while at + 8 <= end:
        kind, length = struct.unpack_from("<4sI", data, at)
        yield kind, data[at + 8 : at + 8 + length]
        at += 8 + length + length % 2
    yield b"", data[end:]


_PARSERS = {b"\xff\xd8": _jpeg_segments, b"\x89PNG\r\n\x1a\n": _png_chunks, b"RIFF": _webp_chunks}


def _read_block(kind: bytes, body: bytes, found: Contents) -> None:
    """Record what a block of JPEG, PNG or WebP contains."""
    if kind in (b"eXIf", b"EXIF") or (kind == b"\xe1" and body.startswith(b"Exif\0\0")):
        _read_tiff(body.removeprefix(b"Exif\0\0"), found)
    elif kind in (b"\xe1", b"XMP "):
        found.tags.append(Tag("XMP", "XMP", _text(body)))
    elif kind == b"\xe0" and body.startswith(b"JFIF\0") and len(body) >= 14 and body[12] and body[13]:
        found.thumbnails.append((body[12], body[13]))
    elif kind == b"\xe2" and body.startswith(b"MPF\0"):
        found.others.append("an index of further images (MPF)")
    elif kind == b"\xed":
        found.tags.append(Tag("IPTC", "Photoshop", f"{len(body)} bytes"))
    elif kind == b"\xfe":
        found.tags.append(Tag("file", "comment", _text(body)))
    elif b"\xe0" <= kind <= b"\xef" and not body.startswith((b"JFIF", b"JFXX", b"ICC_PROFILE", b"Adobe")):
        found.others.append(f"a segment APP{kind[0] - 0xE0} of {len(body)} bytes ({_text(body[:12])!r})")
    elif kind == b"tIME":
        year, *rest = struct.unpack(">H5B", body)
        found.tags.append(Tag("file", "time", "{}-{:02}-{:02} {:02}:{:02}:{:02}".format(year, *rest)))
    elif kind in (b"tEXt", b"zTXt", b"iTXt"):
        name, _, text = body.partition(b"\0")
        if kind == b"zTXt":
            text = zlib.decompressobj().decompress(text[1:], 1 << 16)
        found.tags.append(Tag("file", _text(name), _text(text)))
    elif not kind and body.strip(b"\0"):
        found.others.append(f"{len(body)} bytes after the end of the image")


# EXIF tags about people and devices whose values are not strings: XMP, IPTC, Photoshop, notes, Windows' tags, lens
_BINARY_TAGS = {0x02BC, 0x83BB, 0x8649, 0x927C, 0x9286, *range(0x9C9B, 0x9CA0), 0xA432}


def _read_tiff(data: bytes, found: Contents) -> None:
    """Record the tags of EXIF data or of a whole TIFF file: a linked structure of directories."""
    places, seen = [("EXIF", ImageFileDirectory_v2(data[:8]).next)], set[int]()
    while places and len(seen) < 64:
        place, at = places.pop(0)
        if not at or at in seen:
            continue
        seen.add(at)
        directory, file = ImageFileDirectory_v2(data[:8]), BytesIO(data)
        file.seek(at)
        directory.load(file)
        values = {tag: directory[tag] for tag in sorted(directory)}
        if place == "GPS":
            found.tags.append(Tag("GPS", "position", _position(values)))
            continue
        places += [("EXIF", values.get(IFD.Exif)), ("GPS", values.get(IFD.GPSInfo)), ("EXIF", directory.next)]
        for tag, value in values.items():
            if isinstance(value, str) or tag in _BINARY_TAGS:
                encoding = "utf-16-le" if 0x9C9B <= tag <= 0x9C9F else "utf-8"
                found.tags.append(Tag("EXIF", TAGS.get(tag, f"tag {tag:#06x}"), _text(value, encoding)))
        if 0x0201 in values and 0x0202 in values:
            try:
                found.thumbnails.append(open_image(data[values[0x0201] :][: values[0x0202]]).size)
            except Exception:  # damaged
                found.thumbnails.append((0, 0))


def _position(gps: Mapping[int, Any]) -> str:
    """Latitude and longitude in degrees, if the GPS directory has both."""
    try:
        angles = [sum(float(part) / 60**index for index, part in enumerate(gps[tag])) for tag in (2, 4)]
    except KeyError, TypeError:
        return "GPS data without a position"
    signs = [-1 if gps.get(tag) in ("S", "W") else 1 for tag in (1, 3)]
    return ", ".join(f"{sign * angle:.5f}" for sign, angle in zip(signs, angles, strict=True))


def _text(value: Any, encoding: str = "utf-8") -> str:
    text = value.decode(encoding, "replace") if isinstance(value, bytes) else str(value)
    return " ".join("".join(sign if sign.isprintable() else " " for sign in text).split())[:200]


# EXIF 2.32 tags that reveal neither the location, nor the camera, nor a person
_EXPOSURE: Mapping[int, str] = {
    0x829A: "exposure time", 0x829D: "aperture", 0x8822: "exposure program", 0x8827: "sensitivity",
    0x9003: "date and time", 0x9204: "exposure bias", 0x9207: "metering", 0x9209: "flash", 0x920A: "focal length",
    0xA402: "exposure mode", 0xA403: "white balance", 0xA405: "focal length of 35 mm film",
}  # fmt: skip
_LENS: Mapping[int, str] = {0xA433: "lens", 0xA434: "lens"}
_DEVICE: Mapping[int, str] = {0x010F: "device", 0x0110: "device"}
_PLACE: Mapping[int, str] = dict.fromkeys(range(7), "place")  # latitude, longitude, altitude; not time, method and text
_EXIF_BLOCK = re.compile(rb"(?:Exif\0\0|eXIf|EXIF).{0,12}?(II\*\0|MM\0\*)", re.DOTALL)  # in all image formats
_PANORAMA = re.compile(rb"GPano:([A-Za-z]{1,40})(?:=\"([\w.+-]{1,40})\"|>([\w.+-]{1,40})</)")


@dataclass(frozen=True)
class PhotoTags:
    """Tags of a photo: EXIF and XMP data that can be written to another one, and what they state."""

    exif: bytes
    xmp: bytes
    names: tuple[str, ...]


def read_photo_tags(path: Path, named: Collection[str] = ()) -> PhotoTags:
    """Read the tags of a photo that may be kept: exposure and panorama data. Damaged tags are dropped.

    named: extra tag groups to include: `place`, `device`.
    """
    file, kept = read_file(path), Image.Exif()
    names: list[str] = []

    def keep(values: Mapping[int, Any], directory: int | None, tags: Mapping[int, str]) -> None:
        for tag, name in tags.items():
            value = values.get(tag)
            if value is not None and not (isinstance(value, str | bytes | tuple) and len(value) > 64):
                (kept if directory is None else kept.get_ifd(directory))[tag] = value
                names.append(name)

    with suppress(Exception):  # corrupt files can raise anything
        source = Image.Exif()
        if block := _EXIF_BLOCK.search(file):
            source.load(file[block.start(1) :])
        keep(source.get_ifd(IFD.Exif), IFD.Exif, {**_EXPOSURE, **_LENS} if "device" in named else _EXPOSURE)
        keep(source, None, _DEVICE if "device" in named else {})
        keep(source.get_ifd(IFD.GPSInfo), IFD.GPSInfo, _PLACE if "place" in named else {})
    exif = kept.tobytes() if names else b""
    panorama = {name.decode(): (one or other).decode() for name, one, other in _PANORAMA.findall(file[: 1 << 20])}
    xmp = ""
    if panorama:
        names.append("panorama projection")
        fields = " ".join(f'GPano:{name}="{value}"' for name, value in sorted(panorama.items()))
        xmp = (
            '<x:xmpmeta xmlns:x="adobe:ns:meta/"><rdf:RDF xmlns:rdf="http://www.w3.org/1999/02/22-rdf-syntax-ns#">'
            f'<rdf:Description xmlns:GPano="http://ns.google.com/photos/1.0/panorama/" {fields}/></rdf:RDF></x:xmpmeta>'
        )
    return PhotoTags(exif, xmp.encode(), tuple(dict.fromkeys(names)))
