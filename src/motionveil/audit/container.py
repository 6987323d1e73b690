"""Examines what an output file reveals besides its frames: audio, tags, locations, dates, devices, thumbnails …"""

import re
from collections.abc import Iterator
from pathlib import Path

import numpy as np

from .._core.errors import InputError
from ..video import IMAGE_SUFFIXES, Contents, Tag, images_in, images_matching, is_pattern, read_contents

_MAX_FILES, _MAX_FINDINGS = 300, 50  # images of a sequence that are examined, evenly spaced; findings that are listed


def revealing_metadata(path: str | Path) -> list[str]:
    """What a video, image, folder of images or pattern reveals besides its frames. Raises InputError."""
    found = [*dict.fromkeys(text for file in _files(path) for text in _findings(read_contents(file)))]
    if not is_pattern(path) and Path(path).is_dir():  # the caches of file managers may contain thumbnails
        names = sorted(each.name for each in Path(path).iterdir() if each.suffix.lower() not in IMAGE_SUFFIXES)
        found += [f"the folder contains other files too: {', '.join(names[:3])}"] * bool(names)
    return found[:_MAX_FINDINGS]


def _files(path: str | Path) -> list[Path]:
    """The files of an output, at most `_MAX_FILES`."""
    if is_pattern(path):
        found = images_matching(str(path))
    elif Path(path).is_dir():
        found = images_in(Path(path))
    else:
        return [Path(path)]
    if not found:
        raise InputError(f"there is no image in {path}: check the folder and the name")
    return [found[i] for i in np.unique(np.linspace(0, len(found) - 1, min(len(found), _MAX_FILES)).astype(int))]


def _findings(contents: Contents) -> Iterator[str]:
    films = [stream for stream in contents.streams if stream.kind == "video" and not stream.is_cover]
    for stream in (each for each in contents.streams if each not in films[:1]):
        what = "a cover image" if stream.is_cover else _STREAMS.get(stream.kind, f"a stream of kind {stream.kind}")
        yield f"the file contains {what} (stream {stream.index}, {stream.codec})"
    yield from ("the file contains a thumbnail" for _ in contents.thumbnails)
    if any(contents.chapters):
        yield f"the file contains chapters with titles: {', '.join(filter(None, contents.chapters))}"
    for tag in (each for each in contents.tags if _kind(each) != "harmless"):
        yield f"the file contains {_NAMES[_kind(tag)]}: {tag.name} ({tag.place}) is {tag.value[:80]!r}"
    yield from (f"the file also contains {other}" for other in contents.others)
    if not contents.is_parsed:
        yield "the metadata of this format was not examined; that of PNG, JPEG, WebP and TIFF can be"


_STREAMS = {"audio": "sound, and voices identify speakers", "video": "another video", "subtitle": "subtitles"}
_NAMES = {"gps": "the location", "date": "a date", "device": "the name of a device or program", "text": "a text"}
_KINDS = (
    ("gps", re.compile(r"location|gps|©xyz|geotag|latitude|longitude", re.IGNORECASE)),
    ("harmless", re.compile(
        r"^(minor_version|duration|bps|number_of_(frames|bytes)|rotate|alpha_mode|_statistics_tags|variant_bitrate|"
        r"side_data|is_default)(-\w{3})?$", re.IGNORECASE)),
    ("device", re.compile(
        r"make|model|lens|serial|camera|device|manufacturer|android|hostcomputer|product|software|writing_app|writer|"
        r"encoder|encod(ed|ing)[-_ ]?(with|tool)|creatortool|brand|vendor", re.IGNORECASE)),
    ("date", re.compile(r"date|time|year|tdr|tyer", re.IGNORECASE)),
)  # fmt: skip
"""Kind → tag name pattern. The first match wins."""
_POSITION = re.compile(r"^[+-]\d{1,2}\.\d+[+-]\d{1,3}\.\d+")  # the beginning of an ISO 6709 position
_ENCODERS = re.compile(
    r"lav[fc][\d.]*( [\w-]+)?|"
    r"(ffmpeg|mencoder|(lib)?x26[45]|libvpx|libaom|(lib)?svt)[-\w]*"
    r"( -| core| encoder| lib| [rv]?\d[\w.+-]*| [0-9a-f]{7})*",
    re.IGNORECASE,
)
"""Common encoders. Other names may identify a camera or phone."""
_STANDARD = {
    "handler_name": re.compile(
        r"((video|sound|audio)handler|(iso ?media file produced by google|gpac|l-smash).*)", re.IGNORECASE
    ),
    "major_brand": re.compile(
        r"(iso[\dm]|iso[a-c]|mp4[12]|avc1|hvc1|hev1|av01|dash|msdh|msix|cmfc|m4[av][ hp]|qt  |3g[p2]\w|f4v |mif1|"
        r"avi[fs])+", re.IGNORECASE),
    "vendor_id": re.compile(r"\[0\]\[0\]\[0\]\[0\]|FFMP"),
}  # fmt: skip
"""Tag → values written by standards and common software. Other values are vendor-specific."""


def _kind(tag: Tag) -> str:
    """Classify a tag: gps, date, device, text, or harmless."""
    if tag.place == "GPS" or _POSITION.match(tag.value):
        return "gps"
    name = tag.name.lower()
    if not tag.value.strip() or _ENCODERS.fullmatch(tag.value.strip()):
        return "harmless"
    if name == "language":
        return "harmless" if tag.value.lower() in ("und", "zxx") else "text"
    if standard := _STANDARD.get("major_brand" if name == "compatible_brands" else name):
        value = tag.value.ljust(-(-len(tag.value) // 4) * 4) if "brand" in name else tag.value
        return "harmless" if standard.fullmatch(value) else "device"
    name = name.replace("quicktime", "")  # not a time
    return next((kind for kind, pattern in _KINDS if pattern.search(name)), "text")
