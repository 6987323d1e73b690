"""What cannot be read says so in one sentence that names it."""

import socket
from pathlib import Path

import av
import cv2
import numpy as np
import pytest

from motionveil._core.errors import InputError
from motionveil.video import open_source, probe, reading

from .films import make_film, numbered


def complaint(source: str | Path | int) -> str:
    with pytest.raises(InputError) as caught, open_source(source) as opened:
        list(opened)
    message = str(caught.value)
    assert "\n" not in message
    return message


def test_missing_file(tmp_path: Path) -> None:
    assert complaint(tmp_path / "a.mp4") == f"{tmp_path / 'a.mp4'} does not exist: check the name and the folder"


def test_empty_file(tmp_path: Path) -> None:
    (tmp_path / "a.mp4").touch()
    assert "a.mp4 is empty" in complaint(tmp_path / "a.mp4")


@pytest.mark.parametrize("name", ["a.mp4", "a.txt", "a.nfo"])
def test_text(tmp_path: Path, name: str) -> None:
    (tmp_path / name).write_text("It was a dark and stormy night.\n" * 50)
    assert f"{name} is " in complaint(tmp_path / name)


def test_encrypted_mp4(tmp_path: Path) -> None:
    key = {"encryption_scheme": "cenc-aes-ctr", "encryption_key": "12" * 16, "encryption_kid": "34" * 16}
    assert "a.mp4 is encrypted" in complaint(make_film(tmp_path / "a.mp4", numbered(30), container_options=key))


def test_encrypted_matroska(tmp_path: Path) -> None:
    def element(number: str, *parts: bytes) -> bytes:
        body = b"".join(parts)
        return bytes.fromhex(number) + (1 << 56 | len(body)).to_bytes(8) + body

    encryption = element("5035", element("47e1", b"\5"), element("47e2", bytes(range(16))))
    encodings = element("6d80", element("6240", element("5033", b"\1"), encryption))
    size = element("e0", element("b0", b"\x40"), element("ba", b"\x40"))
    track = element("ae", *(element(n, b"\1") for n in ("d7", "73c5", "83")), element("86", b"V_VP8"), size, encodings)
    cluster = element("1f43b675", element("e7", b"\0"), element("a3", b"\x81\0\0\x80" + bytes(range(100))))
    segment = element("18538067", element("1654ae6b", track), cluster)
    (tmp_path / "a.mkv").write_bytes(element("1a45dfa3", element("4282", b"matroska")) + segment)
    assert "a.mkv is encrypted" in complaint(tmp_path / "a.mkv")


# a video parameter set of HEVC with two layers; the second holds alpha, or the view of the other eye
_ALPHA = "40010c11ffff0408000003009fa800000300001e95c15b1e08000410a700600040a00a295f28"
_OTHER_VIEW = _ALPHA.replace("1e08000410", "1e20000410")


def test_alpha_in_hevc(tmp_path: Path) -> None:
    film = make_film(tmp_path / "a.hevc", numbered(4, 64, 96), codec="libx265", options={"x265-params": "log-level=0"})
    start, mark, rest = film.read_bytes().partition(b"\0\0\0\1\x42")  # the sequence parameter set
    assert start.startswith(b"\0\0\0\1\x40")
    film.write_bytes(b"\0\0\0\1" + bytes.fromhex(_ALPHA) + mark + rest)
    assert "a.hevc has an HEVC alpha layer" in complaint(film)
    film.write_bytes(b"\0\0\0\1" + bytes.fromhex(_OTHER_VIEW) + mark + rest)
    with open_source(film) as source:
        assert sum(len(clip) for clip in source) == 4


@pytest.mark.parametrize("sound", [False, True])
def test_scrambled_transport_stream(tmp_path: Path, sound: bool) -> None:
    film = make_film(tmp_path / "a.ts", numbered(50), sound=sound)
    packets = np.frombuffer(film.read_bytes(), np.uint8).reshape(-1, 188).copy()
    of_video = (packets[:, 1] & 0x1F == 1) & (packets[:, 2] == 0)
    packets[of_video, 3] |= 0x80
    packets[of_video, 20:] = np.random.default_rng(0).integers(0, 256, (of_video.sum(), 168))
    film.write_bytes(packets.tobytes())
    assert "a.ts is encrypted" in complaint(film)


def test_text_named_as_an_image(tmp_path: Path) -> None:
    (tmp_path / "a.jpg").write_text("not a picture")
    assert "a.jpg is not an image, or damaged" in complaint(tmp_path / "a.jpg")


def test_sound_only(tmp_path: Path) -> None:
    with av.open(str(tmp_path / "a.mp4"), "w") as container:
        stream = container.add_stream("aac", rate=16000)
        frame = av.AudioFrame.from_ndarray(np.zeros((2, 16000), np.float32), format="fltp", layout="stereo")
        frame.sample_rate = 16000
        container.mux(stream.encode(frame))
        container.mux(stream.encode(None))
    assert "a.mp4 contains only audio" in complaint(tmp_path / "a.mp4")


def test_no_frames(tmp_path: Path) -> None:
    with av.open(str(tmp_path / "a.mkv"), "w") as container:
        stream = container.add_stream("libx264", rate=25)
        stream.cctx.width, stream.cctx.height = 32, 32
        container.start_encoding()
    assert "a.mkv contains no frames" in complaint(tmp_path / "a.mkv")


def test_unknown_codec(tmp_path: Path) -> None:
    film = make_film(tmp_path / "a.mkv", numbered(3), codec="ffv1", pixel_format="bgr0")
    film.write_bytes(film.read_bytes().replace(b"V_FFV1", b"V_QQQ9"))
    assert "a.mkv" in complaint(film)


def test_folder_without_images(tmp_path: Path) -> None:
    (tmp_path / "notes.txt").touch()
    assert f"the folder {tmp_path} contains no images" in complaint(tmp_path)


@pytest.mark.parametrize("pattern", ["%06d.jpg", "*.png"])
def test_pattern_without_images(tmp_path: Path, pattern: str) -> None:
    assert complaint(tmp_path / pattern).startswith(f"no image matches {tmp_path / pattern}")


def test_images_of_different_sizes(tmp_path: Path) -> None:
    for name, width in (("1.png", 20), ("2.png", 20), ("10.png", 24)):
        cv2.imwrite(str(tmp_path / name), np.zeros((16, width, 3), np.uint8))
    assert "10.png is 24x16 but the images before it are 20x16" in complaint(tmp_path)


def test_no_camera() -> None:
    assert complaint(63).startswith("camera 63 cannot be opened")
    assert complaint("camera:63").startswith("camera 63 cannot be opened")
    assert "give its number" in complaint("camera:front")


def test_unreachable_address() -> None:
    with socket.socket() as free:
        free.bind(("127.0.0.1", 0))
        port = free.getsockname()[1]
    message = complaint(f"rtsp://me:secret@127.0.0.1:{port}/live")
    assert f"rtsp://127.0.0.1:{port}/live cannot be reached" in message
    assert "secret" not in message


def test_silent_address(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(reading, "_TIMEOUT", 0.3)
    with socket.create_server(("127.0.0.1", 0)) as server:  # accepts, and never says a word
        assert "does not respond within" in complaint(f"http://127.0.0.1:{server.getsockname()[1]}/a.mp4")


def test_probe_complains_alike(tmp_path: Path) -> None:
    with pytest.raises(InputError, match="does not exist"):
        probe(tmp_path / "a.mp4")
