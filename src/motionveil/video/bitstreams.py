"""Parsers for what FFmpeg does not report: truncation, alpha layers, persistent orientations, and coded sizes."""

from __future__ import annotations

import math
import mmap
import struct
from collections.abc import Iterator
from pathlib import Path
from typing import Any, cast

import av
from av.packet import PacketSideData, packet_sidedata_type_from_literal
from av.video.codeccontext import VideoCodecContext


def is_truncated(container: str, path: Path) -> bool:
    """Whether a GIF or Matroska file is truncated; False for other formats. container: FFmpeg's name of the format."""
    if container != "gif" and "matroska" not in container:
        return False
    try:
        with path.open("rb") as file, mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_READ) as data:
            if container == "gif":
                return not _has_gif_trailer(data)
            return _is_truncated_matroska(data)
    except (OSError, ValueError):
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
