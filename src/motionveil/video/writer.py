"""Writes videos and images atomically."""

from __future__ import annotations

import errno
import re
from collections.abc import Iterable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from fractions import Fraction
from io import BytesIO
from pathlib import Path
from typing import Any, Self

import av
import cv2
import numpy as np
from PIL import Image
from PIL.PngImagePlugin import PngInfo

from .. import ops
from .._core.atomic_files import check_folder, move_into_place, remove, temporary_path
from .._core.errors import MotionveilError, OptionError, OutputError
from .._core.types import Clip, UInt8Array, UInt16Array, VideoInfo
from .encoder import EncodedPart, Encoder, Joiner
from .encoding import (
    ALPHA_IMAGE_SUFFIXES,
    CODECS,
    CONTAINERS,
    HEIF_SUFFIXES,
    IMAGE_SUFFIXES,
    NAMED_TAGS,
    TAGGED_IMAGE_SUFFIXES,
    Encoding,
    choose,
    choose_image_suffix,
)
from .files import NUMBER, is_numbered
from .heif import encode_heic
from .images import read_photo
from .metadata import PhotoTags, read_photo_tags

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
        """Whether it can hold a colour for each pixel. In YUV 4:2:0, four pixels share one."""
        is_picture = self.is_folder or self.is_still
        return is_picture or CODECS[choose(self.path, encoding)[0]].pixel_formats[0] != "yuv420p"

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
        if exists and not overwrite:
            raise OutputError(f"{self.path} already exists: choose another name or pass `overwrite=True`")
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
        parts: Encoded videos to join, instead of frames to write.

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
        parts: Sequence[EncodedPart] = (),
    ) -> None:
        self.notices: list[str] = []
        """Messages about unusual properties of the output."""
        self._target = Target.parse(target)
        self._info = info
        self._parts, self._count = parts, len(parts)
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

    def _encoder(self, encoding: Encoding, source: str | Path | None) -> Encoder | Joiner:
        codec, container = choose(self._target.path, encoding, deep=self._is_deep)
        if (encoding.audio == "keep" or encoding.keeps_tags) and not (source and Path(source).is_file()):
            raise OptionError("audio and tags are kept only if the source is a video file: omit `audio` and `metadata`")
        aspect = self._info.sample_aspect_ratio
        if aspect != 1 and container.format in ("matroska", "webm") and not CODECS[codec].stores_aspect:
            self.notices.append(f"pixels become square (the aspect ratio was {aspect}): h264 or .mp4 keep it")
        encoder: Encoder | Joiner
        if self._parts:
            encoder = Joiner(self._temporary, self._info, container, self._parts)
        else:
            options = encoding.options(codec)
            encoder = Encoder(self._temporary, self._info, codec, container, options, deep=self._is_deep)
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
        assert not isinstance(self._sink, Joiner), "frames cannot be added to encoded parts"
        with _as_output_errors(self._target.path):
            frames = deep if self._is_deep and deep is not None else clip.frames
            for frame, time in zip(frames, clip.pts, strict=True):
                self._sink.write(frame, time)
                self._count += 1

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
        pixels = ops.to_host(frame)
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
