"""Opens any supported source, in clips or frame by frame."""

import sys
from fractions import Fraction
from pathlib import Path
from urllib.parse import urlsplit

import av

from .._core.atomic_files import is_missing
from .._core.errors import InputError
from .._core.types import UInt8Array, VideoInfo
from .decoder import StreamSource
from .files import (
    Location,
    file_location,
    first_bytes,
    has_moving_image,
    images_in,
    images_matching,
    is_heif,
    is_image,
    is_pattern,
    is_pipe,
    meaning_of,
    pipe_location,
)
from .images import AnimationSource, ImageSource
from .source import ReadOptions, Source

_LIVE_SCHEMES = frozenset({"rtsp", "rtsps", "rtmp", "rtmps", "udp", "rtp", "srt", "tcp"})
_TIMEOUT = 10.0  # seconds to wait for a device or a network


def open_source(
    source: str | Path | int,
    *,
    clip_length: int | None = None,
    start: float | None = None,
    end: float | None = None,
    size: tuple[int, int] | int | None = None,
    image_rate: Fraction = Fraction(25),
    strict: bool = False,
    frame_rate: Fraction | None = None,
    full_depth: bool = False,
    planar: bool = False,
) -> Source:
    """Open anything that contains frames.

    Args:
        source: A video or image file, a folder of images, a numbered pattern (``dir/%06d.jpg``) or glob
            (``dir/*.png``), a camera (``0`` or ``"camera:0"``), an RTSP, RTMP, UDP, SRT or HTTP(S) URL, or ``"-"`` for
            standard input. What exists is that file or folder, whatever its name.
        clip_length: Frames per clip; None for about 2 MB.
        start: Seconds; earlier frames are skipped.
        end: Seconds; frames at or after this time are not read.
        size: (width, height) in pixels, or the length of the short side.
        image_rate: Images per second of a folder or pattern.
        strict: Raise TruncatedError, instead of issuing a TruncationWarning, if a source is damaged or truncated.
        frame_rate: Frame rate of an elementary stream (.h264, .hevc, .m4v, .mjpeg), which stores no times; None for
            what it declares, or else 25.
        full_depth: Also provide frames at full bit depth, see `Source.set_aside`.
        planar: Keep the frames of usual videos as they are stored: `PlanarFrames` instead of numpy arrays.

    Returns:
        An iterable of clips.

    Raises:
        InputError: If the source is missing or contains no video.
        OptionError: For invalid settings.

    Example:
        ```
        with open_source("film.mp4", size=240) as source:
            for clip in source:
                frames = clip.frames
        ```
    """
    options = ReadOptions(clip_length, start, end, size, Fraction(image_rate), strict, frame_rate, full_depth, planar)
    meaning, text = meaning_of(source), str(source)
    if meaning == "standard input":
        return StreamSource(pipe_location(None), options)
    if meaning == "camera":
        return StreamSource(_camera(text), options)
    if meaning == "address" and urlsplit(text).scheme.lower() in _LIVE_SCHEMES | {"http", "https"}:
        return StreamSource(_address(text), options)
    return _open_path(text, options)


def read_picture(source: str | Path, *, time: float = 0.0) -> UInt8Array:
    """One upright frame, (H, W, 3) uint8 RGB: an image, or the first frame of a video at or after `time` seconds.

    Raises InputError if there is no such frame. source: anything that `open_source` reads.

    Example:
        ```
        frame = read_picture("film.mp4", time=0.5)
        ```
    """
    with open_source(source, start=time or None, clip_length=1) as opened:
        for clip in opened:
            frame: UInt8Array = clip.frames[0]
            return frame
    raise InputError(f"{source} contains no frames: check that it plays in other software")


def probe(source: str | Path | int) -> VideoInfo:
    """Size, frame rate and other properties of a source. Decodes only the first frame.

    Raises InputError if the source is missing or contains no video.

    Example:
        ```
        info = probe("film.mp4")
        width, height, fps = info.width, info.height, float(info.frame_rate)
        ```
    """
    with open_source(source) as opened:
        return opened.info


def _open_path(text: str, options: ReadOptions) -> Source:
    path = Path(text)
    if path.is_dir():
        if images := images_in(path):
            return ImageSource(text, images, options, is_sequence=True)
        raise InputError(f"the folder {path} contains no images: pass those of one video, or videos like {path}/*.mp4")
    if is_missing(path):
        if not is_pattern(text):
            raise InputError(f"{path} does not exist: check the name and the folder")
        if images := images_matching(text):
            return ImageSource(text, images, options, is_sequence=True)
        raise InputError(f"no image matches {text}: check the folder and the pattern")
    if path.is_char_device():  # FFmpeg can take endless random bytes for a video, and never return
        raise InputError(f"{path} is a device, not a video: give a file, a pipe, or a camera such as camera:0")
    if is_pipe(path):
        return StreamSource(pipe_location(path), options)
    if path.is_file() and path.stat().st_size == 0:
        raise InputError(f"{path} is empty: check that it was copied completely")
    if has_moving_image(path):
        return AnimationSource(text, path, options)
    head = first_bytes(path, 12)
    if is_image(path) and (head[4:8] != b"ftyp" or is_heif(head)):  # FFmpeg reads image sequences like videos
        return ImageSource(text, [path], options, is_sequence=False)
    return StreamSource(file_location(path), options)


def _camera(text: str) -> Location:
    number = text.removeprefix("camera:")
    if not number.isdecimal():
        raise InputError(f"{text} is not a camera: give its number, for example camera:0")
    options: dict[str, str] = {}
    system, url = "v4l2", f"/dev/video{int(number)}"
    if sys.platform == "darwin":
        system, url, options = "avfoundation", f"{int(number)}:none", {"framerate": "30"}  # it has no default rate
    elif sys.platform == "win32":
        cameras = [d.name for d in av.device.enumerate_input_devices("dshow") if "video" in d.media_types]
        if int(number) >= len(cameras):
            raise InputError(f"camera {number} cannot be opened ({len(cameras)} found): check that it is connected")
        system, url = "dshow", f"video={cameras[int(number)]}"
    return Location(f"camera {int(number)}", url, None, system, options, _TIMEOUT, is_live=True, rereadable=False)


def _address(url: str) -> Location:
    parts = urlsplit(url)
    scheme = parts.scheme.lower()
    options = {"rtsp_flags": "prefer_tcp"} if scheme.startswith("rtsp") else {}
    name = parts._replace(netloc=parts.netloc.rpartition("@")[2]).geturl()  # passwords stay out of messages
    live = scheme in _LIVE_SCHEMES
    return Location(name, url, None, options=options, timeout=_TIMEOUT, is_live=live, rereadable=not live)
