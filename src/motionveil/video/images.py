"""Reads still images, image sequences, and animations."""

import warnings
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from fractions import Fraction
from io import BytesIO
from pathlib import Path
from typing import Any

import av
import numpy as np
import simplejpeg
from PIL import Image, ImageCms, ImageFile, ImageOps

from .._core.errors import InputError, TruncatedError, TruncationWarning
from .._core.types import UInt8Array, VideoInfo
from .colour import over_black
from .files import is_heif, read_file
from .heif import read_heif
from .source import ReadOptions, Source

_FORMATS = ("JPEG", "PNG", "WEBP", "TIFF", "BMP", "PPM", "JPEG2000", "GIF", "AVIF")
_MAX_PIXELS = 1 << 28
_MAX_PROFILE_DIFFERENCE = 3  # maximum difference in levels of profiles that are treated as sRGB


class ImageSource(Source):
    """One still image (at time 0), or a sequence at ``image_rate`` images per second."""

    def __init__(self, name: str, paths: Sequence[Path], options: ReadOptions, is_sequence: bool) -> None:
        super().__init__(name, options)
        rate = options.image_rate
        self._images = [(path, time) for i, path in enumerate(paths) if options.contains(time := i / rate)]
        self._is_damaged = False
        photo = read_photo(paths[0])
        self.notices += photo.notices
        if photo.alpha is not None and is_sequence:
            self.notices.append(f"{name} has transparent parts: they are composited over black")
        self._size = (photo.pixels.shape[1], photo.pixels.shape[0])
        self.info = VideoInfo(
            *options.fit(*self._size),
            rate,
            len(self._images),
            options.limit(len(paths) / rate),
            "image",
            "rgb24",
            is_image=not is_sequence,
            start=options.first,
        )
        if not self._images:
            raise self._no_frames()

    def _frames(self) -> Iterator[tuple[UInt8Array, Fraction]]:
        for path, time in self._images:
            photo = read_photo(path, check=True)
            if photo.is_damaged and self.options.strict:
                raise TruncatedError(f"{path} is damaged: get an undamaged copy or omit `strict`")
            if photo.is_damaged and not self._is_damaged:
                self._is_damaged = True
                self.notices.append(f"{path} is damaged: using what could be read of it and of similar images")
                warnings.warn(self.notices[-1], TruncationWarning, stacklevel=2)
            height, width = photo.pixels.shape[:2]
            if (width, height) != self._size:
                others = f"{self._size[0]}x{self._size[1]}"
                raise InputError(
                    f"{path} is {width}x{height} but the images before it are {others}: a folder is read as one video; "
                    f"to process unrelated images, pass them individually, like {self.name}/*.jpg"
                )
            yield photo.pixels, time


class AnimationSource(Source):
    """The frames of an animated WebP, PNG or AVIF at their times, with transparency composited over black."""

    def __init__(self, name: str, path: Path, options: ReadOptions) -> None:
        super().__init__(name, options)
        self._file = path.read_bytes()
        ends, size = [0.0], (0, 0)
        is_transparent = is_damaged = False
        try:
            for image, length in self._pictures():
                ends.append(ends[-1] + length)
                size = image.size
                is_transparent |= image.mode == "RGBA"
        except Exception as error:  # corrupt files can raise anything
            if len(ends) == 1:
                raise InputError(f"{path} is an animation that is damaged: convert it to MP4") from error
            is_damaged = True
        *self._times, duration = (Fraction(round(end), 1000) for end in ends)
        if is_damaged:
            if options.strict:
                raise TruncatedError(f"{path} is damaged: get an undamaged copy or omit `strict`")
            self.notices.append(f"{path} is damaged: using the part that could be read")
        if is_transparent:
            self.notices.append(f"{name} has transparent parts: they are composited over black")
        rate, count = len(self._times) / duration, None if options.is_windowed else len(self._times)
        end = options.limit(duration)
        self.info = VideoInfo(*options.fit(*size), rate, count, end, "image", "rgb24", start=options.first)
        if options.start and options.first >= duration:
            raise self._no_frames()

    def _frames(self) -> Iterator[tuple[UInt8Array, Fraction]]:
        for time, (image, _) in zip(self._times, self._pictures(), strict=False):  # stops at the first corrupt frame
            if self.options.contains(time):
                pixels = np.asarray(image)
                yield (pixels if image.mode == "RGB" else over_black(pixels)), time

    def _pictures(self) -> Iterator[tuple[Image.Image, float]]:
        """Yield the frames as RGB or RGBA, with durations in milliseconds. Corrupt frames can raise anything."""
        image = open_image(self._file)
        has_substitute = bool(image.info.get("default_image"))  # a still image for viewers without animations
        for index in range(has_substitute, getattr(image, "n_frames", 1)):
            image.seek(index)
            image.load()
            yield _in_srgb(image, b"")[0], image.info.get("duration") or 100  # as in browsers


@dataclass(frozen=True)
class Photo:
    """An image as viewers display it.

    pixels: (H, W, 3) uint8 RGB, upright, in sRGB, composited over black. alpha: (H, W) uint8; None if the image is
    opaque. notices: messages about what could not be converted.
    """

    pixels: UInt8Array
    alpha: UInt8Array | None
    notices: tuple[str, ...]
    is_damaged: bool


def read_photo(path: Path, *, check: bool = False) -> Photo:
    """Read an image. Applies its orientation and colour profile, and composites it over black.

    check: look for damage that does not prevent decoding. Raises InputError if the image cannot be read.
    """
    file, count, notices = read_file(path), 1, []
    if is_heif(file):
        pixels, profile = read_heif(path)
        image = Image.fromarray(pixels)
    else:
        try:
            image, profile, count = _decode(file)
        except Exception as error:  # corrupt files can raise anything
            what = "not an image, or damaged" if file else "empty"
            raise InputError(f"{path} is {what}: remove or replace it") from error
    if count > 1:
        notices.append(f"{path} contains {count} images: only the first is used; save the others as separate files")
    image, is_known_profile = _in_srgb(image, profile)
    if not is_known_profile:
        notices.append(f"{path} has an unsupported colour profile: its colours may look different")
    shown, alpha = np.asarray(image), None
    if image.mode == "RGBA":
        shown, alpha = over_black(shown), np.ascontiguousarray(shown[..., 3])
    return Photo(shown, alpha, tuple(notices), check and _is_damaged_jpeg(file))


def open_image(file: bytes) -> ImageFile.ImageFile:
    """Open an image without decoding its pixels. Unsupported files can raise any exception.

    Like `Image.open`, but with its own size limit, because Pillow's is process-wide.
    """
    Image.init()
    kinds = (Image.OPEN[name] for name in _FORMATS)
    factory = next((factory for factory, accepts in kinds if accepts and accepts(file[:16]) is True), None)
    if factory is None:
        raise ValueError("unknown format")
    image = factory(BytesIO(file), "")
    if not 0 < image.width * image.height <= _MAX_PIXELS:
        raise ValueError(f"{image.width}x{image.height} pixels")
    return image


def _decode(file: bytes) -> tuple[Image.Image, bytes, int]:
    """Decode the first image in a file. Corrupt files can raise any exception.

    Returns:
        The upright image with 8 bits per channel; its ICC profile, empty if there is none; and the number of images.
    """
    image = open_image(file)
    shown: Image.Image = image
    count, size = getattr(image, "n_frames", 1), image.size
    if image.format == "MPO":  # smaller images beside a photo are thumbnails or gain maps
        sizes = []
        for index in reversed(range(count)):
            image.seek(index)
            sizes.append(image.size)
        count = sizes.count(size)
    image.load()
    # Pillow truncates 16-bit colour to 8 bits; in JPEG 2000, white even becomes black.
    levels = np.asarray(image) if image.mode.startswith(("I", "F")) else None
    if levels is None and (image.format == "JPEG2000" or (image.format == "PNG" and file[24] == 16)):
        context: Any = av.CodecContext.create(str(image.format).lower(), "r")
        frame: av.VideoFrame = next(iter(context.decode(av.Packet(file)) or context.decode(None)))
        levels = frame.to_ndarray() if frame.format.is_rgb else None
    if levels is not None:
        if levels.dtype == np.float32:  # in [0, 1]
            levels = np.nan_to_num(levels * 255).clip(0, 255)
        elif levels.dtype != np.uint8:
            levels = (levels.clip(0, 65535).astype(np.uint32) * 255 + 32767) // 65535
        shown = Image.fromarray(levels.astype(np.uint8))
        shown.info = image.info
    with suppress(Exception):  # damaged EXIF data
        ImageOps.exif_transpose(shown, in_place=True)
    return shown, image.info.get("icc_profile") or b"", count


def _in_srgb(image: Image.Image, profile: bytes) -> tuple[Image.Image, bool]:
    """Convert an image to sRGB: RGB, or RGBA if parts are transparent. Also return whether its profile is supported."""
    mode, is_known = "RGBA" if image.has_transparency_data else "RGB", True
    if profile:
        try:
            source = ImageCms.ImageCmsProfile(BytesIO(profile))
            if source.profile.xcolor_space == "RGB " and image.mode != mode:
                image = image.convert(mode)
            to_srgb = ImageCms.buildTransform(source, ImageCms.createProfile("sRGB"), image.mode, mode)
            # Cameras write approximate sRGB profiles, which differ from it by a level or two.
            levels = np.linspace(0, 255, 9).astype(np.uint8)
            colours = np.stack(np.meshgrid(levels, levels, levels), -1).reshape(1, -1, 3)
            is_srgb = image.mode == mode
            if is_srgb:
                shown = np.asarray(to_srgb.apply(Image.fromarray(colours).convert(mode)))[..., :3]
                is_srgb = bool(np.abs(shown.astype(int) - colours).max() <= _MAX_PROFILE_DIFFERENCE)
            image = image if is_srgb else to_srgb.apply(image)
        except ImageCms.PyCMSError, OSError:
            is_known = False
    if image.mode != mode:
        image = image.convert(mode)
    if mode == "RGBA" and image.getchannel("A").getextrema() == (255, 255):
        image = image.convert("RGB")
    return image, is_known


def _is_damaged_jpeg(file: bytes) -> bool:
    """Whether a JPEG is damaged in a way that Pillow's decoder conceals."""
    if not file.startswith(b"\xff\xd8"):
        return False
    context: Any = av.CodecContext.create("mjpeg", "r")
    context.options = {"err_detect": "explode"}
    context.thread_count = 1
    try:
        simplejpeg.decode_jpeg(file, "GRAY")
        context.decode(av.Packet(file))
        context.decode(None)
    except (ValueError, av.error.FFmpegError) as error:
        return isinstance(error, ValueError)  # like `InvalidDataError`; others mean an unsupported kind of JPEG
    return False
