"""What a player does not show is not read: margins, transparent parts, and the turn that a stream states."""

import struct
from collections.abc import Callable
from pathlib import Path
from typing import Any

import av
import numpy as np
import pytest

from motionveil._core.types import UInt8Array, VideoInfo
from motionveil.video import open_source

from .films import make_film, picture

Margins = tuple[int, int, int, int]


def read(path: Path, **options: Any) -> tuple[UInt8Array, VideoInfo]:
    """All frames, read twice: for the second time, the file is opened anew."""
    with open_source(path, **options) as source:
        first, second = (
            np.concatenate([np.asarray(getattr(clip.frames, "rgb", clip.frames)) for clip in source]) for _ in range(2)
        )
    np.testing.assert_array_equal(first, second)
    return first, source.info


def assert_all_are(frames: UInt8Array, expected: UInt8Array, tolerance: float = 8) -> None:
    assert frames.shape[1:] == expected.shape
    assert np.abs(frames.astype(int) - expected).mean(axis=(1, 2, 3)).max() < tolerance


def remuxed(source: Path, target: Path, change: Callable[[int, bytes], bytes] = lambda _, data: data) -> Path:
    """The video in another container, with its packets changed. change: of the number and the bytes of a packet."""
    with av.open(str(source)) as old, av.open(str(target), "w") as new:
        stream = new.add_stream_from_template(old.streams.video[0])
        for number, packet in enumerate(old.demux(old.streams.video[0])):
            if packet.size:
                other = av.Packet(change(number, bytes(packet)))
                other.pts, other.dts, other.time_base = packet.pts, packet.dts, packet.time_base
                other.is_keyframe, other.stream = packet.is_keyframe, stream
                new.mux(other)
    return target


def with_clean_aperture(film: Path, hidden: Margins, *, displayed: bool = False) -> Path:
    """Add a `clap` box that hides margins (left, right, top, bottom); displayed: the track states the shown size."""
    file, at, parents = bytearray(film.read_bytes()), 0, []
    for kind in (b"moov", b"trak", b"mdia", b"minf", b"stbl", b"stsd", b"avc1"):
        while bytes(file[at + 4 : at + 8]) != kind:
            at += int.from_bytes(file[at : at + 4])
        parents.append(at)
        at += 16 if kind == b"stsd" else 8
    left, right, top, bottom = hidden
    wide, high = struct.unpack_from(">HH", file, at + 24)
    shown = wide - left - right, high - top - bottom
    if displayed:
        track = file.index(b"tkhd") - 4
        struct.pack_into(">II", file, track + int.from_bytes(file[track : track + 4]) - 8, *(n << 16 for n in shown))
    end = parents[-1] + int.from_bytes(file[parents[-1] : parents[-1] + 4])
    file[end:end] = struct.pack(">I4sIIIIiIiI", 40, b"clap", shown[0], 1, shown[1], 1, left - right, 2, top - bottom, 2)
    for parent in parents:
        struct.pack_into(">I", file, parent, int.from_bytes(file[parent : parent + 4]) + 40)
    film.write_bytes(file)
    return film


@pytest.mark.parametrize("hidden", [(0, 48, 0, 0), (8, 6, 4, 10), (7, 2, 3, 0)])
@pytest.mark.parametrize("suffix", [".mp4", ".mkv"])
def test_margins_that_players_crop_are_not_read(tmp_path: Path, suffix: str, hidden: Margins) -> None:
    left, right, top, bottom = hidden
    whole = np.full((64, 96, 3), 250, np.uint8)
    whole[top : 64 - bottom, left : 96 - right] = shown = picture(64 - top - bottom, 96 - left - right)
    film = with_clean_aperture(make_film(tmp_path / "a.mp4", np.stack([whole] * 6)), hidden)
    film = film if suffix == ".mp4" else remuxed(film, tmp_path / "b.mkv")
    for options in ({}, {"start": 0.12}, {"planar": True}, {"full_depth": True}):
        frames, info = read(film, **options)
        assert (info.height, info.width) == shown.shape[:2]
        assert_all_are(frames, shown)


def test_margins_are_read_without_the_log(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """If its level changes while another thread decodes or encodes, PyAV can crash."""
    film = with_clean_aperture(make_film(tmp_path / "a.mp4", np.stack([picture()])), (0, 24, 0, 0))
    monkeypatch.delattr(av.logging, "set_level")
    assert_all_are(read(film)[0], picture()[:, :24])


def test_margins_belong_to_the_stored_picture(tmp_path: Path) -> None:
    film = make_film(tmp_path / "a.mp4", np.stack([picture()] * 2), rotation=(90, False))
    assert_all_are(read(with_clean_aperture(film, (0, 24, 0, 0)))[0], np.rot90(picture()[:, :24]))


def test_the_displayed_size_is_that_without_margins(tmp_path: Path) -> None:
    film = with_clean_aperture(make_film(tmp_path / "a.mp4", np.stack([picture()])), (0, 24, 0, 0), displayed=True)
    assert read(film)[1].sample_aspect_ratio == 1


@pytest.mark.parametrize(
    ("name", "codec", "pixel_format", "options"),
    [
        ("a.webm", "libvpx-vp9", "yuva420p", {}),
        ("a.webm", "libvpx", "yuva420p", {"auto-alt-ref": "0"}),
        ("a.mov", "prores_ks", "yuva444p10le", {}),
        ("a.mov", "qtrle", "argb", {}),
        ("a.mov", "png", "rgba", {}),
        ("a.mkv", "ffv1", "yuva420p", {}),
        ("a.avi", "utvideo", "gbrap", {}),
    ],
)
@pytest.mark.parametrize("transfer", [1, 18])  # BT.709 and HLG
def test_transparent_parts_stay_hidden(
    tmp_path: Path, name: str, codec: str, pixel_format: str, options: dict[str, str], transfer: int
) -> None:
    rgba = np.full((64, 96, 4), 200, np.uint8)
    rgba[..., 3] = 255
    rgba[:, 48:, 3] = 0
    frames = [av.VideoFrame.from_ndarray(rgba, format="rgba") for _ in range(4)]
    for frame in frames:
        frame.color_trc = transfer
    film = make_film(
        tmp_path / name, frames, codec=codec, pixel_format=pixel_format, options=options, tags={"color_trc": transfer}
    )
    for wanted in ({}, {"planar": True}, {"full_depth": True}, {"start": 0.08}):
        pixels, _ = read(film, **wanted)
        assert pixels[:, :, :40].min() > 150
        assert pixels[:, :, 56:].max() < 3


def turn(codec: str, degrees: int, *, flip_x: bool = False, flip_y: bool = False, cancel: bool = False) -> bytes:
    """A display orientation message as a NAL unit with its length, as in MP4."""
    bits = f"{cancel:d}{flip_x:d}{flip_y:d}{degrees * 65536 // 360:016b}" + ("1" if codec == "hevc" else "010")
    body = int((bits + "1").ljust(24, "0"), 2).to_bytes(3)
    unit = (b"\x4e\x01" if codec == "hevc" else b"\x06") + b"\x2f\x03" + body + b"\x80"
    return len(unit).to_bytes(4) + unit


def turned_film(path: Path, codec: str, turns: dict[int, bytes]) -> Path:
    """24 pictures with a keyframe every 6. turns: messages, by the number of the packet that they precede."""
    encoder, options = "libx265", {"x265-params": "keyint=6:min-keyint=6:qp=4:log-level=none"}
    if codec == "h264":
        encoder, options = "libx264", {"g": "6", "qp": "4"}
    plain = make_film(path.with_suffix(".plain.mp4"), np.stack([picture()] * 24), codec=encoder, options=options)
    marked = remuxed(plain, path.with_suffix(".marked.mp4"), lambda number, data: turns.get(number, b"") + data)
    return remuxed(marked, path)


@pytest.mark.parametrize("codec", ["h264", "hevc"])
@pytest.mark.parametrize("suffix", [".mp4", ".mkv", ".ts", ""])  # without: an elementary stream
def test_a_turn_stated_once_by_the_stream_applies_to_all(tmp_path: Path, codec: str, suffix: str) -> None:
    film = turned_film(tmp_path / ("a" + (suffix or f".{codec}")), codec, {0: turn(codec, 90)})
    for options in ({}, {"start": 0.6}):
        frames, info = read(film, **options)
        assert (info.width, info.height) == (32, 48)
        assert_all_are(frames, np.rot90(picture()))


@pytest.mark.parametrize(("flip_x", "flip_y"), [(True, False), (False, True), (True, True)])
def test_a_stream_is_mirrored_before_it_is_turned(tmp_path: Path, flip_x: bool, flip_y: bool) -> None:
    film = turned_film(tmp_path / "a.mp4", "h264", {0: turn("h264", 270, flip_x=flip_x, flip_y=flip_y)})
    assert_all_are(read(film)[0], np.rot90(picture()[:: -1 if flip_y else 1, :: -1 if flip_x else 1], 3))


@pytest.mark.parametrize("last", [turn("h264", 0), turn("h264", 0, cancel=True)])
def test_a_stream_turns_on_the_way(tmp_path: Path, last: bytes) -> None:
    frames, _ = read(turned_film(tmp_path / "a.ts", "h264", {0: turn("h264", 180), 12: last}))
    assert_all_are(frames[:12], picture()[::-1, ::-1])
    assert_all_are(frames[12:], picture())


def test_the_next_recording_is_not_turned(tmp_path: Path) -> None:
    first = turned_film(tmp_path / "a.ts", "h264", {0: turn("h264", 180)})
    second = turned_film(tmp_path / "b.ts", "h264", {})
    first.write_bytes(first.read_bytes() + second.read_bytes())
    with pytest.warns(match="several recordings"):
        frames, _ = read(first)
    assert_all_are(frames[:24], picture()[::-1, ::-1])
    assert_all_are(frames[24:], picture())


def test_the_turn_of_the_container_has_priority(tmp_path: Path) -> None:
    film = turned_film(tmp_path / "a.mp4", "h264", {0: turn("h264", 90)}).read_bytes()
    upright = struct.pack(">9i", 65536, 0, 0, 0, 65536, 0, 0, 0, 1 << 30)
    at = film.index(upright, film.index(b"tkhd"))
    half = struct.pack(">9i", -65536, 0, 0, 0, -65536, 0, 0, 0, 1 << 30)
    (tmp_path / "b.mp4").write_bytes(film[:at] + half + film[at + 36 :])
    assert_all_are(read(tmp_path / "b.mp4")[0], picture()[::-1, ::-1])
