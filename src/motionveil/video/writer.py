"""Writes videos and images atomically.

`VideoWriter` is the entry point. For videos it uses an `Encoder`, which encodes frames with their exact times, and adds
audio and tags.
"""

import errno
import math
import os
import re
from collections.abc import Iterable, Iterator, Sequence
from contextlib import ExitStack, closing, contextmanager, suppress
from dataclasses import dataclass, replace
from fractions import Fraction
from io import BytesIO
from pathlib import Path
from typing import Any, NamedTuple, Self, cast

import av
import av.filter
import cv2
import numpy as np
from av.video.stream import VideoStream
from PIL import Image
from PIL.PngImagePlugin import PngInfo

from .._core.atomic_files import check_folder, check_replaceable, move_into_place, remove, temporary_path
from .._core.concurrency import ordinary_scheduling
from .._core.errors import InputError, MotionveilError, OptionError, OutputError
from .._core.types import Clip, Colours, UInt8Array, UInt16Array, VideoInfo
from .colour import BT709, BT2020, HLG, LIMITED, PQ, SMPTE170M, YuvConverter, default_matrix
from .decoder import Decoder, Packet
from .encoding import (
    ALPHA_IMAGE_SUFFIXES,
    CODECS,
    CONTAINERS,
    HEIF_SUFFIXES,
    IMAGE_SUFFIXES,
    NAMED_TAGS,
    TAGGED_IMAGE_SUFFIXES,
    Container,
    Encoding,
    choose,
    choose_image_suffix,
)
from .files import NUMBER, encrypted_message, file_location, is_numbered, open_container
from .heif import encode_heic
from .images import read_photo
from .metadata import PhotoTags, read_photo_tags
from .spherical import PLACEHOLDER, mark_spherical

_DEFAULT = Encoding()


@dataclass(frozen=True)
class Target:
    """A file, or a folder of numbered images, that appears under its name only when it is complete.

    pattern: for a folder, the file names of the images, such as ``%06d.png``; empty for the default.
    """

    path: Path
    pattern: str | None = None

    @classmethod
    def parse(cls, target: str | Path) -> Target:
        """Parse a path. Names with ``%06d``, and names without an extension, denote a folder of images."""
        path = Path(target)
        if str(path) == "-":
            raise OutputError("cannot write to standard output: name a file")
        if is_numbered(path.name) and path.suffix.lower() in IMAGE_SUFFIXES:
            if path.parent.name in ("", ".."):
                raise OutputError(f"numbered images need their own folder: write to images/{path.name}, for instance")
            return cls(path.parent, path.name)
        return cls(path, "" if not path.suffix or (path.is_dir() and path.suffix.lower() not in CONTAINERS) else None)

    @property
    def is_folder(self) -> bool:
        return self.pattern is not None

    @property
    def is_still(self) -> bool:
        return not self.is_folder and self.path.suffix.lower() in IMAGE_SUFFIXES

    def has_full_colour(self, encoding: Encoding) -> bool:
        """Whether the format stores colour at full resolution, unlike YUV 4:2:0."""
        is_picture = self.is_folder or self.is_still
        return is_picture or CODECS[choose(self.path, encoding)[0]].pixel_format != "yuv420p"

    def takes_segments(self, encoding: Encoding) -> bool:
        """Whether parts of the video can be encoded separately, see `encode_segment`."""
        if self.is_folder or self.is_still or encoding.colours == "keep":
            return False
        codec, container = choose(self.path, encoding)
        return codec in ("h264", "hevc", "vp9") and container.format != "avi"

    def check(self, sources: Iterable[str | Path | int], overwrite: bool) -> None:
        """Raise OutputError if the target is not writable, is a source, or exists without `overwrite`."""
        exists = self.path.exists()
        for path in (Path(source) for source in sources if not isinstance(source, int)):
            # A folder of images may also be given by one of them or by a pattern.
            places = [path, path.parent] if self.is_folder else [path]
            if exists and any(place.exists() and place.samefile(self.path) for place in places):
                raise OutputError(f"the output {self.path} is the input itself: choose another name")
            if path.is_dir() and path.resolve() in self.path.resolve().parents:  # the next run would read the output
                raise OutputError(f"the output {self.path} lies inside the input folder {path}: choose another one")
        if exists and self.path.is_dir() != self.is_folder:
            what = "a folder" if self.path.is_dir() else "a file"
            raise OutputError(f"{self.path} already exists and is {what}: choose another name")
        if exists and self.is_folder:
            # Images with names that would be written here may be replaced.
            begin, _, rest = re.split(NUMBER, self.pattern or "%06d.", maxsplit=1)
            own = re.compile(re.escape(begin) + r"\d+" + (re.escape(rest) if self.pattern else r"\.[a-z0-9]+"))
            names = sorted(path.name for path in self.path.iterdir())
            for name in names:
                path = self.path / name
                if not (own.fullmatch(name) and path.suffix.lower() in IMAGE_SUFFIXES and path.is_file()):
                    raise OutputError(f"the folder {self.path} contains other files ({name}): choose another name")
            exists = bool(names)
        check_replaceable(self.path, overwrite=overwrite or not exists)
        check_folder(self.path.absolute().parent)


def check_target(target: str | Path, sources: Iterable[str | Path | int], overwrite: bool = False) -> None:
    """Check, before any frame is read, that a target can be written; writes nothing.

    Raises:
        OutputError: If the target exists and ``overwrite`` is false, is one of the sources (also through a link, and
            even with ``overwrite``), is a folder that contains non-image files, or is not writable.
    """
    Target.parse(target).check(sources, overwrite)


@contextmanager
def _as_output_errors(path: Path) -> Iterator[None]:
    """Convert errors while writing to a path to OutputError, with one sentence that names the fix."""
    try:
        yield
    except MotionveilError:
        raise
    except (OSError, av.error.FFmpegError, cv2.error, ValueError) as error:
        code = getattr(error, "errno", None)
        reason = getattr(error, "strerror", None) or str(error)
        message = f"{path} cannot be written ({reason}): choose another name, format or codec"
        if code in (errno.ENOSPC, errno.EDQUOT, errno.EFBIG):
            message = f"no space left to write {path}: free some or choose another disk"
        elif code in (errno.EACCES, errno.EPERM, errno.EROFS):
            message = f"{path} is not writable: check the folder's permissions or choose another"
        raise OutputError(message) from error


class VideoWriter:
    """Writes clips to a video file, a still image, or a folder of numbered images; a context manager.

    The target appears when the ``with`` block ends without an exception. Otherwise nothing is written, and an existing
    file is left as it was.

    Args:
        target: The extension selects the format; no extension, or a pattern such as ``frames/%06d.png``, selects a
            folder of images.
        info: The properties of the source; its ``start`` becomes time 0.
        encoding: Codec, quality and more.
        audio_from: The source file, for audio and tags if ``encoding`` keeps them, and for the transparency of an
            image.
        private: Make the output readable by its owner only, as it is while being written.

    Raises:
        OutputError: If the target exists, is not writable, the disk is full, or no frame was written.
        OptionError: If the format does not support the encoding.

    Example:
        ```
        with open_source("film.mp4") as source, VideoWriter("copy.mp4", source.info) as writer:
            for clip in source:
                writer.write(clip)
        ```
    """

    def __init__(
        self,
        target: str | Path,
        info: VideoInfo,
        *,
        encoding: Encoding = _DEFAULT,
        audio_from: str | Path | None = None,
        private: bool = False,
    ) -> None:
        self.notices: list[str] = []
        """Messages about unusual properties of the output."""
        self._target = Target.parse(target)
        self._info = info
        self._count = 0
        self._overwrite, self._private = encoding.overwrite, private
        self._finished = self._committed = False
        self._is_deep = encoding.colours == "keep" and info.colours is not None
        self._target.check([] if audio_from is None else [audio_from], encoding.overwrite)
        self._stack = ExitStack()
        try:
            with _as_output_errors(self._target.path):
                hidden = temporary_path(self._target.path, folder=self._target.is_folder)
                self._temporary = self._stack.enter_context(hidden)
                is_picture = self._target.is_folder or self._target.is_still
                self._sink = (self._image_writer if is_picture else self._encoder)(encoding, audio_from)
        except BaseException:
            self._stack.close()
            raise

    def _image_writer(self, encoding: Encoding, source: str | Path | None) -> _ImageWriter:
        if encoding.audio == "keep":
            raise OptionError("images cannot hold audio: omit `audio`, or write a video")
        pattern = self._target.pattern
        suffix = choose_image_suffix(Path(pattern or self._target.path), encoding)
        quality = CODECS["jpg"].quality if encoding.quality is None else encoding.quality
        writer = _ImageWriter(self._temporary, suffix, f"%06d{suffix}" if pattern == "" else pattern, quality)
        photo = Path(source) if source is not None and self._info.is_image and self._target.is_still else None
        if encoding.keeps_tags:
            if photo is None or suffix not in TAGGED_IMAGE_SUFFIXES:
                raise OptionError(
                    "tags are kept from a photo in a JPEG or PNG, or from a video in a video: omit `metadata`"
                )
            writer.tags = read_photo_tags(photo, encoding.named_tags)
            left = ", ".join([*(name for name in NAMED_TAGS if name not in encoding.named_tags), "names"])
            kept = ", ".join(writer.tags.names) or "none"
            self.notices.append(f"tags kept: {kept}; {left} and thumbnails are dropped")
        if photo is not None and photo.suffix.lower() in ALPHA_IMAGE_SUFFIXES and photo.is_file():
            writer.alpha = read_photo(photo).alpha
        if writer.alpha is not None and suffix not in ALPHA_IMAGE_SUFFIXES:
            self.notices.append(f"{suffix} images cannot be transparent: those parts of {source} become black")
            writer.alpha = None
        return writer

    def _encoder(self, encoding: Encoding, source: str | Path | None) -> Encoder:
        codec, container = choose(self._target.path, encoding, deep=self._is_deep)
        if (encoding.audio == "keep" or encoding.keeps_tags) and not (source and Path(source).is_file()):
            raise OptionError("audio and tags are kept only if the source is a video file: omit `audio` and `metadata`")
        aspect = self._info.sample_aspect_ratio
        if aspect != 1 and container.format in ("matroska", "webm") and not CODECS[codec].stores_aspect:
            self.notices.append(f"pixels become square (the aspect ratio was {aspect}): h264 or .mp4 keep it")
        if self._info.is_spherical and container.format not in ("mp4", "mov"):
            self.notices.append("players will not recognise the result as 360° video: .mp4 or .mov keep that")
        encoder = Encoder(self._temporary, self._info, codec, container, encoding.options(codec), deep=self._is_deep)
        self._stack.callback(encoder.close)
        self._stack.callback(remove, self._temporary)  # closing may write it again; `temporary_path` deletes that
        self.notices += encoder.start(
            audio=source if encoding.audio == "keep" and self._info.has_audio else None,
            tags=source if encoding.keeps_tags else None,
            target=self._target.path,
        )
        return encoder

    def write(self, clip: Clip, deep: UInt16Array | None = None) -> None:
        """Write the next frames, in the size given by ``info``, at their times.

        deep: (T, H, W, 3) uint16, the same frames in the colours of ``info``; needed if the encoding keeps colours.
        """
        if self._is_deep and deep is None:
            raise OptionError("keeping colours needs frames at full depth: pass deep=, or use colours='standard'")
        height, width = clip.frames.shape[1:3]
        if (width, height) != (self._info.width, self._info.height):
            size = f"{self._info.width}x{self._info.height}"
            raise OptionError(f"frames for this writer must be {size}, not {width}x{height}")
        with _as_output_errors(self._target.path):
            frames = deep if self._is_deep and deep is not None else clip.frames
            for frame, time in zip(frames, clip.pts, strict=True):
                self._sink.write(frame, time)
                self._count += 1

    def append(self, segment: Segment) -> None:
        """Add frames that another process has encoded. A file takes either these or those of `write`."""
        assert isinstance(self._sink, Encoder)
        with _as_output_errors(self._target.path):
            self._sink.append(segment)
        self._count += len(segment.packets)

    def finish(self) -> Path:
        """Complete the file, and return its temporary path. `commit` moves it to the target."""
        if not self._finished:
            if not self._count:
                raise OutputError(f"no frame was written to {self._target.path}: check the source")
            if not isinstance(self._sink, _ImageWriter):
                with _as_output_errors(self._target.path):
                    self._sink.finish()
            self._finished = True
        return self._temporary

    def commit(self) -> None:
        """Complete the file and move it to the target, as the end of the ``with`` block does. Idempotent."""
        self.finish()
        if not self._committed:
            with _as_output_errors(self._target.path):
                move_into_place(self._temporary, self._target.path, overwrite=self._overwrite, private=self._private)
            self._committed = True

    def __enter__(self) -> Self:
        return self

    def __exit__(self, kind: object, error: object, trace: object) -> None:
        try:
            if error is None:
                self.commit()
        finally:
            self._stack.close()


@dataclass
class _ImageWriter:
    """Writes frames as one still image, or as numbered images in a folder.

    pattern: file names in the folder; None for a still image. quality: of JPEG, WebP, HEIC and AVIF, 1 to 100.
    alpha, tags: for a still image whose format supports them.
    """

    path: Path
    suffix: str
    pattern: str | None
    quality: int
    alpha: UInt8Array | None = None
    tags: PhotoTags | None = None
    _count: int = 0

    def write(self, frame: UInt8Array, time: Fraction) -> None:
        """Write a frame, (H, W, 3) uint8 RGB. The timestamp is ignored."""
        path = self.path if self.pattern is None else self.path / numbered_name(self.pattern, self._count)
        if self.pattern is None and self._count:
            raise OutputError("a still image holds one frame: name a video file, a folder, or a pattern like %06d.png")
        self._count += 1
        pixels = np.asarray(frame)
        if self.alpha is not None:
            pixels = with_alpha(pixels, self.alpha)
        path.write_bytes(self._encoded(pixels))

    def _encoded(self, pixels: UInt8Array) -> bytes:
        if self.suffix in HEIF_SUFFIXES - {".avif"}:
            return encode_heic(pixels, self.quality)
        if self.suffix in (".png", ".tif", ".tiff") and self.tags is None:  # OpenCV is faster
            order = cv2.COLOR_RGB2BGR if pixels.shape[2] == 3 else cv2.COLOR_RGBA2BGRA
            return cv2.imencode(self.suffix, cv2.cvtColor(pixels, order))[1].tobytes()
        # MPO is JPEG with extra images.
        kind = "JPEG" if self.suffix == ".mpo" else Image.registered_extensions()[self.suffix]
        options: dict[str, Any] = {"quality": self.quality, "speed": 10}  # speed: of AVIF
        if self.tags is not None:
            text = PngInfo()
            if self.tags.xmp:
                text.add_itxt("XML:com.adobe.xmp", self.tags.xmp.decode())
            options |= {"exif": self.tags.exif, "xmp": self.tags.xmp, "pnginfo": text}
        buffer, image = BytesIO(), Image.fromarray(pixels)
        (image.convert("L") if self.suffix == ".pgm" else image).save(buffer, kind, **options)
        return buffer.getvalue()


def numbered_name(pattern: str, index: int) -> str:
    """Insert a number into a pattern such as ``%06d.png``. Other percent signs are kept."""
    return re.sub(NUMBER, lambda found: f"{index:{found[1][1:]}}", pattern, count=1)


def with_alpha(pixels: UInt8Array, alpha: UInt8Array) -> UInt8Array:
    """Add an alpha channel (h, w) of any size to (H, W, 3) pixels that were composited over black."""
    if alpha.shape != pixels.shape[:2]:
        alpha = cv2.resize(alpha, (pixels.shape[1], pixels.shape[0]), interpolation=cv2.INTER_AREA).astype(np.uint8)
    share = np.maximum(alpha, 1)[..., None].astype(np.uint16)
    straight = np.minimum((pixels.astype(np.uint16) * 255 + share // 2) // share, 255).astype(np.uint8)
    return np.concatenate([straight, alpha[..., None]], axis=2)


class _VideoFile:
    """An output file, with the audio of one source and the tags of another. path: None keeps it in memory."""

    def __init__(self, path: Path | None, info: VideoInfo, container: Container) -> None:
        self._info = info
        self._audio: AudioTracks | None = None
        options = {"fflags": "+bitexact", **container.options}
        self.container = av.open(f"file:{path}" if path else BytesIO(), "w", format=container.format, options=options)

    def start(self, audio: str | Path | None, tags: str | Path | None, target: Path) -> list[str]:
        """Write the header, with audio and tags of these files, if given. Returns messages for the user."""
        notices = []
        if tags is not None:
            own = {"major_brand", "minor_version", "compatible_brands", "encoder"}  # the new container writes its own
            with open_container(file_location(tags)) as source:
                kept = {key: value for key, value in source.metadata.items() if key not in own}
            self.container.metadata.update(kept)
            notices.append(f"tags kept: {', '.join(kept) or 'none'}")
        if audio is not None:
            self._audio = AudioTracks(audio, self._info.start, self.container, target)
            notices += self._audio.notices
        with ordinary_scheduling():
            self.container.start_encoding()
        return notices

    def close(self) -> None:
        """Close the files. An unfinished output is unusable."""
        if self._audio is not None:
            self._audio.close()
        with suppress(Exception):  # a full disk fails here again
            self.container.close()


class Encoder(_VideoFile):
    """Encodes frames. ``info.start`` becomes time 0, and the last frame ends where the source ends.

    Each frame is encoded when the next one arrives, because its duration is not known until then. options: for quality
    and speed, see `Encoding.options`. deep: write 10 bits, in the colours given in ``info``.
    """

    def __init__(
        self,
        path: Path | None,
        info: VideoInfo,
        codec: str,
        container: Container,
        options: dict[str, str],
        *,
        deep: bool,
    ) -> None:
        if codec == "av1":
            os.environ.setdefault("SVT_LOG", "1")  # otherwise SVT-AV1 writes to the terminal
        self._codec = CODECS[codec]
        if min(info.width, info.height) < (least := self._codec.smallest):
            size = f"{info.width}x{info.height}"
            raise OptionError(f"{codec} needs frames of at least {least}x{least}, not {size}: choose h264")
        super().__init__(path, info, container)
        self._path, self._is_spherical = path, info.is_spherical and container.format in ("mp4", "mov")
        self._time_base = _time_base(info.frame_rate, container.format)
        self._held: av.VideoFrame | None = None
        self._gap = max(round(1 / info.frame_rate / self._time_base), 1)
        self._durations: dict[int, int] = {}  # of the buffered frames, by timestamp
        self._last_packet: Packet | None = None
        self._first_dts: int | None = None
        self._end = 0  # of the last frame that was encoded
        colours = info.colours if deep else None
        is_wide = colours is not None and (colours.primaries == BT2020 or colours.transfer in (PQ, HLG))
        self.stream = self._add_stream(options, colours, is_wide)
        self._convert = YuvConverter(self.stream.cctx.pix_fmt or "", BT2020 if is_wide else None)
        strip = self._codec.strip
        self._strip = None if strip is None else av.BitStreamFilterContext(strip, self.stream)

    def _add_stream(self, options: dict[str, str], colours: Colours | None, is_wide: bool) -> VideoStream:
        info, codec = self._info, self._codec
        stream = cast(
            "VideoStream", self.container.add_stream(codec.encoder, rate=info.frame_rate.limit_denominator(65535))
        )
        pixel_format = codec.pixel_format if colours is None else codec.deep_format or codec.pixel_format
        stream.cctx.pix_fmt = pixel_format
        # Chroma at half the resolution needs even sides, and players reject any other.
        is_padded = "420" in pixel_format
        stream.cctx.width, stream.cctx.height = (side + side % 2 * is_padded for side in (info.width, info.height))
        if self._is_spherical:
            stream.metadata["title"] = PLACEHOLDER
        context = stream.cctx
        context.time_base = self._time_base
        options = {**codec.options, **options}
        if colours is not None:
            for name, more in _mastering_options(codec.encoder, colours).items():
                options[name] += f":{more}"
        context.options = {**options}
        context.thread_count = 2  # each thread buffers frames, and the cores are needed elsewhere
        if codec.tag is not None and self.container.format.name in ("mp4", "mov"):
            context.codec_tag = codec.tag
        context.sample_aspect_ratio = info.sample_aspect_ratio.limit_denominator(255)
        if self.container.format.name == "avi":
            context.max_b_frames = 0  # AVI stores no display order
        if pixel_format.startswith("yuv"):
            matrix = BT709 if default_matrix(stream.cctx.height) == BT709 else SMPTE170M
            context.color_primaries = context.color_trc = matrix
            context.colorspace = BT2020 if is_wide else matrix
            context.color_range = LIMITED
        if colours is not None and colours.primaries != BT709:
            context.color_primaries, context.color_trc = colours.primaries, colours.transfer
        return stream

    def start(self, audio: str | Path | None, tags: str | Path | None, target: Path) -> list[str]:
        size, notices = f"{self._info.width}x{self._info.height}", []
        if (padded := f"{self.stream.cctx.width}x{self.stream.cctx.height}") != size:
            notices.append(f"the size {size} is odd, which players reject: it is padded to {padded}")
        try:
            return notices + super().start(audio, tags, target)
        except (av.error.ArgumentError, av.error.ExternalError) as error:
            reason = f"{self._codec.encoder} rejects frames of {size} with these settings"
            raise OptionError(f"{reason}: choose another speed, quality or codec") from error

    def write(self, frame: UInt8Array | UInt16Array, time: Fraction) -> None:
        """Add a frame, (H, W, 3) uint8 RGB, or uint16 with `deep`. time: in seconds."""
        tick = round((time - self._info.start) / self._time_base)
        if self._held is not None:
            last = cast(int, self._held.pts)
            tick = max(tick, last + 1)
            self._gap = tick - last
            self._encode_held(self._gap)
        rows, columns = self.stream.cctx.height - frame.shape[0], self.stream.cctx.width - frame.shape[1]
        padded: Any = np.pad(frame, [(0, rows), (0, columns), (0, 0)], "edge") if rows or columns else frame
        self._held = self._convert(padded)
        self._held.pts = tick
        self._held.time_base = self._time_base

    def _encode_held(self, duration: int) -> None:
        assert self._held is not None
        self._held.duration = duration
        timestamp = cast(int, self._held.pts)
        self._durations[timestamp], self._end = duration, timestamp + duration
        if self._audio is not None:
            self._audio.copy_until(timestamp * self._time_base)
        self._mux(self.stream.encode(self._held))

    def _mux(self, packets: Sequence[Packet | None]) -> None:
        """Strip packets, and mux them except for the last one. None flushes the filter."""
        for packet in packets:
            if packet is not None and packet.pts is not None:
                packet.duration = self._durations.pop(packet.pts, packet.duration)
            stripped = [packet] if self._strip is None else self._strip.filter(packet)
            for each in cast("list[Packet]", [each for each in stripped if each is not None]):
                if self._last_packet is not None:
                    self._first_dts = self._last_packet.dts if self._first_dts is None else self._first_dts
                    self.container.mux(self._last_packet)
                self._last_packet = each

    def append(self, segment: Segment) -> None:
        """Add the packets of a segment."""
        if segment.header != self.stream.cctx.extradata:
            raise OptionError("a worker encodes video differently: install the same versions on all machines")
        for data, pts, dts, duration, is_keyframe in segment.packets:
            packet, last = av.Packet(data), self._last_packet
            # An encoder extrapolates its first decoding times, which overlap the last segment if the frame rate varies.
            packet.dts = dts if last is None or last.dts is None else max(dts, last.dts + 1)
            packet.stream, packet.time_base = self.stream, self._time_base
            packet.pts, packet.duration, packet.is_keyframe = pts, duration, is_keyframe
            self._end = max(self._end, pts + duration)
            if self._audio is not None:
                self._audio.copy_until(dts * self._time_base)
            self._mux([packet])

    def _flush(self) -> None:
        """Encode the last frame, and those that the encoder holds back."""
        if self._held is None:
            return
        last = cast(int, self._held.pts)
        duration = self._gap
        if self._info.duration is not None:
            rest = round((self._info.duration - self._info.start) / self._time_base) - last
            # a longer remainder means that reading stopped before the end
            if 0 < rest <= max(3 * self._gap, round(1 / self._time_base)):
                duration = rest
        self._encode_held(duration)
        self._mux([*self.stream.encode(None), None])

    def finish(self) -> None:
        """Flush the encoder and complete the file."""
        self._flush()
        packet = self._last_packet
        assert packet is not None
        if self._first_dts is None:
            packet.dts = packet.pts  # the only packet; not every encoder sets dts then
        elif self.container.format.name in ("mp4", "mov") and packet.dts is not None:
            # The length of such a track is the sum of its packet durations, and decoding times begin before 0.
            packet.duration = max(packet.duration or 0, self._end - packet.dts + min(self._first_dts, 0))
        self.container.mux(packet)
        if self._audio is not None:
            self._audio.copy_until(self._end * self._time_base)
        self.container.close()
        if self._is_spherical and self._path:
            mark_spherical(self._path)


class Segment(NamedTuple):
    """Encoded frames. header: the codec's parameters. packets: data, pts, dts, duration, is_keyframe."""

    header: bytes | None
    packets: list[tuple[bytes, int, int, int, bool]]


def encode_segment(
    frames: Iterable[tuple[Any, Fraction]], target: Path, info: VideoInfo, encoding: Encoding
) -> Segment:
    """Encode frames with their times in memory, for the `VideoWriter` that has the same other arguments."""
    (codec, container), packets = choose(target, encoding), []

    class Recorder(Encoder):
        def _mux(self, encoded: Sequence[Packet | None]) -> None:
            for each in filter(None, encoded):
                pts = cast(int, each.pts)
                dts = pts if each.dts is None else min(each.dts, pts)
                packets.append((bytes(each), pts, dts, self._durations.pop(pts), each.is_keyframe))

    recorder = Recorder(None, info, codec, replace(container, options={}), encoding.options(codec), deep=False)
    with closing(recorder), _as_output_errors(target):
        recorder.start(None, None, target)
        for frame, time in frames:
            recorder.write(frame, time)
        recorder._flush()
        return Segment(recorder.stream.cctx.extradata, packets)


def _mastering_options(encoder: str, colours: Colours) -> dict[str, str]:
    """Encoder options that store the mastering display and light levels in the video."""
    # x265 uses units of 0.00002 and 0.0001 nits
    names = {
        "libx265": ("x265-params", "master-display", "max-cll", 50_000, 10_000, ".0f"),
        "libsvtav1": ("svtav1-params", "mastering-display", "content-light", 1, 1, ".6f"),
    }
    if encoder not in names or (colours.mastering is None and colours.light is None):
        return {}
    option, display, light, xy, nits, digits = names[encoder]
    parts = []
    if colours.mastering is not None:
        scaled = [*(value * xy for value in colours.mastering[:8]), *(value * nits for value in colours.mastering[8:])]
        rx, ry, gx, gy, bx, by, wx, wy, least, most = (format(value, digits) for value in scaled)
        parts.append(f"{display}=G({gx},{gy})B({bx},{by})R({rx},{ry})WP({wx},{wy})L({most},{least})")
    if colours.light is not None:
        parts.append(f"{light}={colours.light[0]},{colours.light[1]}")
    return {option: ":".join(parts)}


def _time_base(frame_rate: Fraction, container: str) -> Fraction:
    """The time base of a container; if it can be chosen, one that is exact for frames, milliseconds and 1/90000 s."""
    if container == "gif":
        return Fraction(1, 100)
    if container == "avi":
        return 1 / frame_rate
    ticks = [math.lcm(frame_rate.numerator, grid) for grid in (90_000, 1000)]
    return Fraction(1, next((each for each in ticks if each <= 1_000_000), 90_000))


_AUDIO_ENCODERS = {"mp4": "aac", "mov": "aac", "matroska": "libopus", "webm": "libopus", "avi": "ac3"}
_AUDIO_OPTIONS = {"aac": {"aac_coder": "fast"}}  # in FFmpeg 9.1, both other coders can hang at low sample rates
_BITEXACT = 1 << 23  # AV_CODEC_FLAG_BITEXACT


class AudioTracks:
    """The audio of a file, muxed into another container in sync with the frames.

    Streams are copied where the container can hold them, and re-encoded otherwise. Source time `start` becomes time 0;
    earlier audio is dropped. target: the path of the output, for messages.
    """

    def __init__(self, source: str | Path, start: Fraction, output: av.container.OutputContainer, target: Path) -> None:
        self.notices: list[str] = []
        self._decoder, self._output = Decoder(file_location(source)), output
        self._shift = start + (self._decoder.origin or 0)
        self._copied: dict[int, av.stream.Stream] = {}  # index in the source → stream of the output
        self._encoded: dict[int, _EncodedTrack] = {}
        try:
            for stream in self._decoder.container.streams.audio:
                self._add(stream, source, target.suffix)
        except BaseException:
            self.close()
            raise
        self._packets = self._timed_packets()
        self._next: Packet | None = None

    def _add(self, stream: av.AudioStream, source: str | Path, suffix: str) -> None:
        if cast("av.AudioCodecContext | None", stream.cctx) is None:
            self.notices.append(f"an audio track of {source} has a codec that FFmpeg does not support: it is dropped")
            return
        kind, encoder = stream.cctx.name, _AUDIO_ENCODERS.get(self._output.format.name)
        try:
            self._copied[stream.index] = self._output.add_stream_from_template(stream)
        except ValueError as error:
            if encoder is None:
                message = f"{suffix} files cannot hold {kind} audio of {source}: write to .mkv or omit `audio`"
                raise OptionError(message) from error
            self._encoded[stream.index] = _EncodedTrack(self._output, encoder, stream)
            name = encoder.removeprefix("lib")
            self.notices.append(f"{suffix} files cannot hold {kind} audio: it is re-encoded as {name}")

    def copy_until(self, time: Fraction) -> None:
        """Mux audio up to this output time in seconds. The header must have been written."""
        while packet := self._next or next(self._packets, None):
            self._next = packet
            if (packet.pts or 0) * packet.time_base >= time:
                return
            self._output.mux(packet)
            self._next = None

    def _timed_packets(self) -> Iterator[Packet]:
        """Packets that begin within the output, with their output times."""
        lasts: dict[int, Fraction] = {}
        for packet in self._decoder.packets():
            index = packet.stream_index
            if index not in self._copied and index not in self._encoded:
                continue
            if packet.has_sidedata("encryption_info"):
                raise InputError(encrypted_message(self._decoder.location.name))
            if index in self._encoded:
                yield from self._encoded[index].packets(packet, self._shift)
            elif packet.pts is not None and packet.dts is not None:
                ticks = round(self._shift / packet.time_base)
                packet.pts -= ticks
                packet.dts -= ticks
                packet.stream = self._copied[index]
                decoded = packet.dts * packet.time_base
                # Timestamps must be monotonic, so drop late packets from overlapping recordings.
                if packet.pts >= 0 and (index not in lasts or decoded > lasts[index]):
                    lasts[index] = decoded
                    yield packet
        for track in self._encoded.values():
            yield from track.rest()

    def close(self) -> None:
        self._decoder.close()


class _EncodedTrack:
    """An audio track that is re-encoded."""

    def __init__(self, output: av.container.OutputContainer, encoder: str, source: av.AudioStream) -> None:
        rates = av.Codec(encoder, "w").audio_rates
        rate = source.cctx.rate if not rates or source.cctx.rate in rates else 48_000
        self._stream = cast("av.AudioStream", output.add_stream(encoder, rate, _AUDIO_OPTIONS.get(encoder)))
        self._stream.cctx.flags |= _BITEXACT
        # Downmix to stereo at most: encoders differ in the multichannel layouts that they accept.
        self._stream.cctx.layout = "mono" if source.cctx.channels == 1 else "stereo"
        self._graph: av.filter.Graph | None = None

    def packets(self, packet: Packet, shift: Fraction) -> Iterator[Packet]:
        """Yield re-encoded packets with their output times. Damaged audio is replaced by silence."""
        try:
            frames = cast("list[av.AudioFrame]", packet.decode())
        except av.error.FFmpegError:
            return
        for frame in frames:
            if self._graph is None:  # cuts audio before time 0, and fills gaps with silence
                self._graph = av.filter.Graph()
                source = self._graph.add_abuffer(
                    sample_rate=frame.sample_rate,
                    format=frame.format.name,
                    layout=frame.layout.name,
                    time_base=Fraction(1, frame.sample_rate),
                )
                fill = self._graph.add("aresample", "async=1:first_pts=0")
                self._graph.link_nodes(source, fill, self._graph.add("abuffersink")).configure()
            if frame.pts is not None and frame.time_base:
                frame.pts = round((frame.pts * frame.time_base - shift) * frame.sample_rate)
                frame.time_base = Fraction(1, frame.sample_rate)
            yield from self._encoded(self._graph, frame)

    def rest(self) -> Iterator[Packet]:
        """Flush the filter and the encoder."""
        if self._graph is not None:
            yield from self._encoded(self._graph, None)
            yield from self._stream.encode(None)

    def _encoded(self, graph: av.filter.Graph, frame: av.AudioFrame | None) -> Iterator[Packet]:
        graph.push(frame)
        while True:
            try:
                filtered = cast("av.AudioFrame", graph.pull())
            except av.error.BlockingIOError, av.error.EOFError:
                return
            yield from self._stream.encode(filtered)
