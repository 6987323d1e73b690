"""Output encoding: file formats, codecs, containers, audio and metadata."""

from dataclasses import dataclass, field
from pathlib import Path
from typing import Literal

import av

from .._core.errors import OptionError, OutputError

HEIF_SUFFIXES = frozenset({".heic", ".heif", ".hif", ".avif"})
IMAGE_SUFFIXES = HEIF_SUFFIXES | {
    ".jpg", ".jpeg", ".jpe", ".mpo", ".png", ".webp", ".bmp", ".tif", ".tiff", ".pgm", ".ppm", ".jp2",
}  # fmt: skip
"""Image formats that can be read and written."""
COLOUR_IMAGE_SUFFIXES = IMAGE_SUFFIXES - {".pgm"}
ALPHA_IMAGE_SUFFIXES = frozenset({".png", ".webp", ".tif", ".tiff"})  # written with transparency
TAGGED_IMAGE_SUFFIXES = frozenset({".jpg", ".jpeg", ".jpe", ".png"})  # written with tags

NAMED_TAGS = ("place", "device")  # groups of tags that a photo keeps only on request


@dataclass(frozen=True)
class Encoding:
    """How to write a video.

    Attributes:
        codec: A name in CODECS; None for the default of the target's extension.
        quality: Quality on the codec's own scale (h264, hevc, av1, vp9: constant rate factor, lower is better; jpg: 1
            to 100, higher is better); None for the default.
        speed: The encoder's preset.
        overwrite: Replace an existing target.
        audio: ``drop`` (default) or ``keep``. Voices can identify people.
        metadata: ``drop`` (default), or ``keep`` to copy the source's tags, which can identify people.
            ``keep,place,device`` also keeps where and with which camera a photo was taken; either may be omitted.
        colours: ``standard`` writes 8-bit BT.709. ``keep`` writes video with more than 8 bits, high dynamic range
            (PQ, HLG) or a wide gamut with 10 bits in its own colour space.
        repeatable: Write the same bytes each time for the same frames. x264's macroblock tree does not on some
            processors; most H.264 files are larger without it.

    Raises:
        OptionError: For an unknown codec, or a value outside its scale.

    Example:
        ```
        obfuscate_video("film.mp4", "veiled.mp4", encoding=Encoding(codec="h264", quality=18))
        ```
    """

    codec: str | None = None
    quality: int | None = None
    speed: str | None = None
    overwrite: bool = False
    audio: Literal["drop", "keep"] = "drop"
    metadata: str = "drop"
    colours: Literal["standard", "keep"] = "standard"
    repeatable: bool = False

    def __post_init__(self) -> None:
        if self.codec is not None and self.codec not in CODECS:
            raise OptionError(f"unknown codec {self.codec!r}: choose one of {', '.join(CODECS)}")
        if self.audio not in ("drop", "keep"):
            raise OptionError(f"invalid audio {self.audio!r}: choose drop or keep")
        kind, *named = self.metadata.split(",")
        if kind not in ("drop", "keep") or (kind == "drop" and named) or not set(named) <= set(NAMED_TAGS):
            choices = f"drop, keep, or keep,{','.join(NAMED_TAGS)}"
            raise OptionError(f"invalid metadata {self.metadata!r}: choose {choices}")
        if self.colours not in ("standard", "keep"):
            raise OptionError(f"invalid colours {self.colours!r}: choose standard or keep")

    @property
    def keeps_tags(self) -> bool:
        """Whether any tags are kept."""
        return self.metadata != "drop"

    @property
    def named_tags(self) -> tuple[str, ...]:
        """Extra tag groups kept from a photo: place, device."""
        return tuple(self.metadata.split(",")[1:])

    def options(self, codec: str) -> dict[str, str]:
        """The encoder's options for quality and speed."""
        row = CODECS[codec]
        quality = row.quality if self.quality is None else self.quality
        if not row.best <= quality <= row.worst:
            scale = f"must be {row.best} to {row.worst}" if row.worst else "cannot be set: omit it"
            raise OptionError(f"the quality of {codec} {scale}, not {quality}")
        if self.speed and self.speed not in row.speeds:
            choice = f"must be one of {', '.join(row.speeds)}" if row.speeds else "cannot be set: omit it"
            raise OptionError(f"the speed of {codec} {choice}, not {self.speed}")
        options = {"crf": str(quality)} if row.worst else {}
        if speed := self.speed or row.speed:
            options[row.speed_option] = speed
        return options | (row.repeatable if self.repeatable else {})


@dataclass(frozen=True)
class Codec:
    """A row of `CODECS`."""

    encoder: str
    quality: int = 0
    best: int = 0  # end of the quality scale; both ends are 0 if there is none
    worst: int = 0
    speed_option: str = "preset"
    speed: str = ""
    speeds: tuple[str, ...] = ()  # values of `speed` from fast to slow; empty if it cannot be set
    pixel_format: str = "yuv420p"
    deep_format: str | None = None  # with 10 bits; None if there is none that players support
    options: dict[str, str] = field(default_factory=dict)
    repeatable: dict[str, str] = field(default_factory=dict)  # options that make the output deterministic
    strip: str | None = None  # a bitstream filter that removes the encoder's version string
    tag: str | None = None  # that players expect in MP4 and MOV, where FFmpeg's default differs
    smallest: int = 1  # width and height
    stores_aspect: bool = False  # whether the bitstream stores the pixel aspect ratio


# Look-ahead is short, because every frame buffered in an encoder takes memory.
# x265 leaves dts unset in videos shorter than its delay, which is one frame without a B-pyramid.
_X265 = "b-pyramid=0:log-level=error:info=0:pools=2:frame-threads=1:rc-lookahead=10"
_X26X = ("ultrafast", "superfast", "veryfast", "faster", "fast", "medium", "slow", "slower", "veryslow")
CODECS = {
    # x264 is slow on noise. With the look-ahead of veryfast, superfast takes half its time and 9% more space.
    "h264": Codec("libx264", quality=20, best=0, worst=51, speed="superfast", speeds=_X26X,
                  options={"rc-lookahead": "10", "mbtree": "1"}, repeatable={"mbtree": "0"},
                  strip="filter_units=remove_types=6", stores_aspect=True),
    # x265 writes out of bounds below 64 pixels.
    "hevc": Codec("libx265", 23, 0, 51, "preset", "veryfast", _X26X, "yuv420p",
                  "yuv420p10le", {"x265-params": _X265}, tag="hvc1", smallest=64, stores_aspect=True),
    "av1": Codec("libsvtav1", 30, 1, 63, "preset", "9", tuple(map(str, range(13, -1, -1))),
                 deep_format="yuv420p10le", options={"svtav1-params": "lp=2:lookahead=16"}),
    "vp9": Codec("libvpx-vp9", 31, 0, 63, "cpu-used", "5", tuple(map(str, range(8, -1, -1))),
                 options={"b": "0", "deadline": "good", "row-mt": "1", "lag-in-frames": "10"}),
    "ffv1": Codec("ffv1", pixel_format="bgr0", deep_format="gbrp10le",
                  options={"level": "3", "slicecrc": "1"}),
    "gif": Codec("gif", pixel_format="pal8"),
    "png": Codec("png"),
    "jpg": Codec("jpg", 95, 1, 100),
}  # fmt: skip


@dataclass(frozen=True)
class Container:
    """A row of `CONTAINERS`. The first of the codecs is the default."""

    format: str
    codecs: tuple[str, ...]
    options: dict[str, str] = field(default_factory=dict)
    stores_colours: bool = True  # the colour description of 10-bit video


_FASTSTART = {"movflags": "+faststart"}
CONTAINERS = {
    ".mp4": Container("mp4", ("h264", "hevc", "av1", "vp9"), _FASTSTART),
    ".m4v": Container("mp4", ("h264", "hevc"), _FASTSTART),
    ".mov": Container("mov", ("h264", "hevc"), _FASTSTART),
    ".mkv": Container("matroska", ("h264", "hevc", "av1", "vp9", "ffv1")),
    ".webm": Container("webm", ("vp9", "av1")),
    ".avi": Container("avi", ("h264", "ffv1"), stores_colours=False),
    ".gif": Container("gif", ("gif",), stores_colours=False),
}
VIDEO_SUFFIXES = frozenset(
    (*CONTAINERS, ".3g2", ".3gp", ".asf", ".dv", ".f4v", ".flv", ".m2ts", ".mpeg", ".mpg", ".mts", ".mxf", ".ogv",
     ".rm", ".rmvb", ".ts", ".vob", ".wmv", ".y4m",
     ".264", ".265", ".avc", ".h264", ".h265", ".hevc", ".m2v", ".mjpeg", ".mjpg",
     ".360", ".dav", ".insv", ".lrv")
)  # fmt: skip
"""Extensions of videos: containers, raw streams, and recorders. Such files are not opened to determine their type."""


def choose(target: Path, encoding: Encoding, *, deep: bool = False) -> tuple[str, Container]:
    """Choose codec (a name in `CODECS`) and container for a video file by its extension. deep: prefer 10 bits.

    Raises:
        OutputError: If the extension is not supported.
        OptionError: If the container cannot hold the codec.
    """
    container = CONTAINERS.get(target.suffix.lower())
    if container is None:
        known = ", ".join(CONTAINERS)
        raise OutputError(f"{target} has an unsupported extension: use one of {known}, or an image format")
    deep_codecs = [name for name in container.codecs if CODECS[name].deep_format and container.stores_colours]
    name = encoding.codec or (deep_codecs if deep and deep_codecs else container.codecs)[0]
    if name not in container.codecs:
        homes = [extension for extension, other in CONTAINERS.items() if name in other.codecs]
        where = f"write to {' or '.join(homes)}" if homes else "write to a folder of images"
        raise OptionError(f"{target.suffix} files cannot hold {name}: {where}, or choose {container.codecs[0]}")
    if encoding.colours == "keep" and name not in deep_codecs and (deep or not deep_codecs or encoding.codec):
        better = f"choose {' or '.join(deep_codecs)}" if deep_codecs else "write to .mp4, .mov, .mkv or .webm"
        what = name if deep_codecs else f"{target.suffix} files"
        raise OptionError(f"{what} cannot store 10 bits or HDR: {better}, or omit `colours`")
    return name, container


def choose_image_suffix(target: Path, encoding: Encoding) -> str:
    """Choose the extension for a still image, numbered images, or (without extension) a folder of images.

    Raises OptionError if the codec is not an image format.
    """
    suffix = target.suffix.lower()
    if encoding.colours == "keep":
        raise OptionError("images are written with 8 bits: omit `colours`, or write to .mp4, .mov, .mkv or .webm")
    if suffix in IMAGE_SUFFIXES:
        return suffix
    if suffix or encoding.codec not in (None, "png", "jpg"):
        raise OptionError(f"{target} is an image output: choose png or jpg, or name a video such as {target.stem}.mp4")
    return f".{encoding.codec or 'png'}"


def codec_available(name: str) -> bool:
    """Whether this FFmpeg build can write a codec of `CODECS`. Images do not need FFmpeg."""
    return name in ("png", "jpg") or CODECS[name].encoder in av.codecs_available
