"""Reads HEIF photos (HEIC, AVIF), which may consist of tiles, and writes HEIC.

FFmpeg does the decoding and encoding; this module handles only the container. The libraries for that do not suit a
default installation: the wheels of pillow-heif are under the GPL, and pi-heif is discontinued, with a known heap
overflow (CVE-2026-84383).
"""

import struct
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from io import BytesIO
from pathlib import Path
from typing import Any, cast

import av
import numpy as np

from .._core.concurrency import ordinary_scheduling
from .._core.errors import InputError, OptionError
from .._core.types import UInt8Array
from .colour import BT601, BT709, FULL, SMPTE170M, RgbConverter, YuvConverter
from .files import file_location, open_container

_MAX_TILES = 4096
_MAX_PIXELS = 1 << 28


def read_heif(path: Path) -> tuple[UInt8Array, bytes]:
    """Read the primary image of a file: (H, W, 3) uint8 RGB, upright; and the ICC profile, empty if there is none.

    Raises InputError if it cannot be read.
    """
    file = path.read_bytes()
    try:
        items = _read_items(file)
        is_grid = items.kinds[items.primary] == b"grid"
        tiles = items.tiles[items.primary] if is_grid else [items.primary]
        if any(items.kinds[tile] not in (b"hvc1", b"av01") for tile in tiles) or not 0 < len(tiles) <= _MAX_TILES:
            raise KeyError
        width, height = items.size(items.primary)
        if max(width * height, sum(wide * high for wide, high in map(items.size, tiles))) > _MAX_PIXELS:
            raise InputError(f"{path} declares more than {_MAX_PIXELS >> 20} megapixels: export it smaller")
        decoded = _decode(path, tiles)
        pixels = decoded[tiles[0]]
        if is_grid:
            pixels = assembled([decoded[tile] for tile in tiles], width, height)
        properties = [*items.properties.get(items.primary, ()), *items.properties.get(tiles[0], ())]
        profiles = (body[4:] for kind, body in properties if kind == b"colr" and body[:4] in (b"prof", b"rICC"))
        return upright(pixels, items.properties.get(items.primary, [])), next(profiles, b"")
    except (KeyError, IndexError, struct.error, ValueError, ZeroDivisionError, av.error.FFmpegError) as error:
        raise InputError(f"{path} is damaged, or an unsupported kind of HEIF image: export it as JPEG") from error


def _decode(path: Path, items: list[int]) -> dict[int, UInt8Array]:
    """Decode these items: item → RGB. FFmpeg exposes each item as a stream."""
    convert = RgbConverter(matrix=BT601)  # the MIAF default
    found: dict[int, UInt8Array] = {}
    with open_container(file_location(path)) as container:
        wanted = tuple(stream for stream in container.streams.video if stream.id in items)
        for packet in container.demux(wanted):
            if packet.size and packet.stream is not None and packet.stream.id not in found:
                frames = packet.decode() or packet.stream.cctx.decode(None)
                found[packet.stream.id] = convert(frames[0])
    return found


def assembled(tiles: list[UInt8Array], width: int, height: int) -> UInt8Array:
    """Lay tiles in rows, and crop them to the size of the whole image."""
    columns, rows = -(-width // tiles[0].shape[1]), -(-height // tiles[0].shape[0])
    if len(tiles) != rows * columns:
        raise ValueError("a tile is missing")
    lines = [np.concatenate(tiles[row * columns : (row + 1) * columns], axis=1) for row in range(rows)]
    return np.concatenate(lines)[:height, :width]


def upright(pixels: UInt8Array, properties: list[tuple[bytes, bytes]]) -> UInt8Array:
    """Apply rotations, mirroring and cropping, in their order."""
    for kind, body in properties:
        if kind == b"irot":
            pixels = np.rot90(pixels, body[0] & 3)
        elif kind == b"imir":  # 0: flip vertically, 1: flip horizontally
            pixels = pixels[:, ::-1] if body[0] & 1 else pixels[::-1]
        elif kind == b"clap":  # width, height, and the offset of the centre from that of the image
            numbers = struct.unpack_from(">iIiIiIiI", body)
            wide, high, right, down = (top / bottom for top, bottom in zip(numbers[::2], numbers[1::2], strict=True))
            height, width = pixels.shape[:2]
            left, top = max(0, round((width - wide) / 2 + right)), max(0, round((height - high) / 2 + down))
            pixels = pixels[top : top + round(high), left : left + round(wide)]
            if wide < 1 or high < 1 or not pixels.size:
                raise ValueError("the clean aperture is empty")
    return np.ascontiguousarray(pixels)


@dataclass
class _Items:
    """The item directory of a HEIF file (ISO/IEC 14496-12 and 23008-12).

    tiles: derived item → the items that it consists of. properties: item → (type, body) of each.
    """

    primary: int = 0
    kinds: dict[int, bytes] = field(default_factory=dict)
    tiles: dict[int, list[int]] = field(default_factory=dict)
    properties: dict[int, list[tuple[bytes, bytes]]] = field(default_factory=dict)

    def size(self, item: int) -> tuple[int, int]:
        """The (width, height) that an item declares."""
        return cast("tuple[int, int]", struct.unpack_from(">II", dict(self.properties[item])[b"ispe"], 4))


def _read_items(file: bytes) -> _Items:
    found = _Items()
    meta = next(file[start:end] for kind, start, end in boxes(file) if kind == b"meta")
    parts = _bodies(meta[4:])
    primary, kinds, references = dict(parts)[b"pitm"], dict(parts)[b"iinf"], dict(parts).get(b"iref", bytes(4))
    (found.primary,) = struct.unpack_from(">I" if primary[0] else ">H", primary, 4)
    for _, entry in _bodies(kinds[8 if kinds[0] else 6 :]):
        if entry[0] >= 2:
            item, kind = struct.unpack_from(">H2x4s" if entry[0] == 2 else ">I2x4s", entry, 4)
            found.kinds[item] = kind
    width = 4 if references[0] else 2
    for kind, reference in _bodies(references[4:]):
        if kind == b"dimg":
            number = _numbers(reference)
            source = number(width)
            found.tiles[source] = [number(width) for _ in range(number(2))]
    found.properties = read_properties(dict(parts)[b"iprp"])
    return found


def read_properties(body: bytes) -> dict[int, list[tuple[bytes, bytes]]]:
    """The properties of each item. Raises ValueError if the box is cut off."""
    parts = _bodies(body)
    properties = _bodies(dict(parts)[b"ipco"])
    found: dict[int, list[tuple[bytes, bytes]]] = {}
    for ipma in (inner for kind, inner in parts if kind == b"ipma"):
        number = _numbers(ipma)
        version, is_wide = number(1), number(3) & 1
        for _ in range(number(4)):
            item = number(4 if version else 2)
            for _ in range(number(1)):
                if index := number(2) & 0x7FFF if is_wide else number(1) & 0x7F:
                    found.setdefault(item, []).append(properties[index - 1])
    return found


def _numbers(body: bytes) -> Callable[[int], int]:
    """Return a function that reads the next n-byte unsigned integer. It raises ValueError at EOF."""
    file = BytesIO(body)

    def number(size: int) -> int:
        data = file.read(size)
        if len(data) < size:
            raise ValueError("the directory is cut off")
        return int.from_bytes(data)

    return number


def boxes(data: Any) -> Iterator[tuple[bytes, int, int]]:
    """Yield (type, start of the body, end) of each box in a sequence of boxes. data: bytes or a memory-mapped file."""
    at = 0
    while at + 8 <= len(data):
        length, kind = struct.unpack_from(">I4s", data, at)
        header = 8
        if length == 1:
            (length,), header = struct.unpack_from(">Q", data, at + 8), 16
        length = length or len(data) - at
        if length < header:
            return
        yield kind, at + header, at + length
        at += length


def _bodies(data: bytes) -> list[tuple[bytes, bytes]]:
    return [(kind, data[start:end]) for kind, start, end in boxes(data)]


_SRGB = 13  # transfer characteristics in ITU-T H.273
_MIN_SIDE = 64  # x265 writes out of bounds below this size


def encode_heic(frame: UInt8Array, quality: int) -> bytes:
    """Encode (H, W, 3) uint8 RGB as a HEIC file: the first frame of a video. quality: 1 to 100.

    Raises OptionError if this FFmpeg build lacks the codec, or the image is too small.
    """
    height, width = frame.shape[:2]
    if min(height, width) < _MIN_SIDE:
        raise OptionError(f"a {width}x{height} image is too small for HEIC: use .avif or .png")
    if "libx265" not in av.codecs_available:
        raise OptionError("HEIC needs libx265, which this FFmpeg lacks: use .jpg or .png")
    # Chroma is stored per 2x2 pixels, so odd sizes get an extra row or column, which is cropped for display.
    padded = np.pad(frame, ((0, height % 2), (0, width % 2), (0, 0)), mode="edge")
    buffer = BytesIO()
    with av.open(buffer, "w", format="mp4") as container:
        stream = container.add_stream("libx265", rate=1)
        stream.cctx.height, stream.cctx.width = padded.shape[:2]
        stream.cctx.pix_fmt = "yuv420p"
        context = stream.cctx
        parameters = "log-level=error:info=0:pools=2:frame-threads=1:bframes=0"
        context.options = {"crf": str(round(5 + (100 - quality) / 2)), "preset": "medium", "x265-params": parameters}
        context.codec_tag = "hvc1"
        context.color_primaries, context.color_trc, context.colorspace = BT709, _SRGB, SMPTE170M
        context.color_range = FULL
        picture = YuvConverter("yuv420p", BT601, full=True)(padded)
        picture.pts = 0
        with ordinary_scheduling():
            container.start_encoding()
        container.mux(stream.encode(picture))
        container.mux(stream.encode(None))
    video = buffer.getvalue()
    at = video.rindex(b"hvcC") - 4
    (length,) = struct.unpack_from(">I", video, at)
    data = dict(_bodies(video))[b"mdat"]
    properties = [
        video[at : at + length],
        _box(b"ispe", struct.pack(">III", 0, padded.shape[1], padded.shape[0])),
        _box(b"colr", b"nclx" + struct.pack(">HHHB", BT709, _SRGB, SMPTE170M, 0x80)),
        _box(b"pixi", struct.pack(">I4B", 0, 3, 8, 8, 8)),
    ]
    if padded.shape != frame.shape:
        middle = (width - padded.shape[1], 2, height - padded.shape[0], 2)
        properties.append(_box(b"clap", struct.pack(">4IiIiI", width, 1, height, 1, *middle)))
    head = _box(b"ftyp", b"heic" + bytes(4) + b"mif1heicmiaf")
    # The data offset depends on the length of the metadata, but not the other way round.
    offset = len(head) + len(_meta(properties, 0, len(data))) + 8
    return head + _meta(properties, offset, len(data)) + _box(b"mdat", data)


def _meta(properties: list[bytes], offset: int, length: int) -> bytes:
    """The meta box of a file with one image, whose data is at this offset."""
    essential = (b"hvcC", b"clap")
    places = [index | (0x80 if box[4:8] in essential else 0) for index, box in enumerate(properties, 1)]
    ipma = _box(b"ipma", struct.pack(">IIHB", 0, 1, 1, len(places)) + bytes(places))
    item = _box(b"infe", struct.pack(">IHH4sB", 0x2000000, 1, 0, b"hvc1", 0))
    return _box(
        b"meta",
        bytes(4)
        + _box(b"hdlr", bytes(8) + b"pict" + bytes(13))
        + _box(b"pitm", struct.pack(">IH", 0, 1))
        + _box(b"iloc", struct.pack(">IBBHHHHII", 0, 0x44, 0, 1, 1, 0, 1, offset, length))
        + _box(b"iinf", struct.pack(">IH", 0, 1) + item)
        + _box(b"iprp", _box(b"ipco", b"".join(properties)) + ipma),
    )


def _box(kind: bytes, body: bytes) -> bytes:
    return struct.pack(">I4s", len(body) + 8, kind) + body
