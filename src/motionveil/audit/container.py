"""Examines what an output file reveals besides its frames: audio, tags, locations, dates, devices, thumbnails …"""

import re
from collections import Counter
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any, Literal, NamedTuple

import numpy as np

from .._core.errors import InputError
from ..outputs.output_paths import side_paths
from ..video import IMAGE_SUFFIXES, Contents, Tag, images_in, images_matching, is_pattern, read_contents

_MAX_FILES = 300  # maximum images to examine per sequence, evenly spaced


class Finding(NamedTuple):
    """One piece of metadata or extra content found in a file."""

    kind: str  # its subject, for instance gps or date
    level: Literal["reveals", "harmless"]  # whether it can reveal a person, a place, a time or a device
    text: str


def examine(path: str | Path, original: str | Path | None = None) -> dict[str, Any]:
    """Examine a video, image, folder of images or pattern. File names are not judged.

    original: the source, to report what was removed.

    Returns:
        The field `container` of the report, see docs/audit.md.

    Raises:
        InputError: If a file cannot be read.
    """
    contents = [read_contents(file) for file in _files(path)]
    streams = contents[0].streams
    tags = list(dict.fromkeys(tag for one in contents for tag in one.tags))
    kinds = [(_kind(tag), {"place": tag.place, "name": tag.name, "value": tag.value}) for tag in tags]
    findings = [*_merged(contents), *_other_files(path)]
    before = [] if original is None else _merged([read_contents(file) for file in _files(original)])
    preview, sheet, record = side_paths(path, preview=True, record=True)
    beside = [f"{each.name} beside it shows the original" for each in (preview, sheet) if each and each.is_file()]
    if record and record.is_file():
        beside.append(f"{record.name} beside it names the original file")
    kept, had = ({each.kind: None for each in found if each.level == "reveals"} for found in (findings, before))
    return {
        "format": contents[0].format,
        "streams": [f"{s.kind}, {s.codec}" + (f", {s.size[0]}x{s.size[1]}" if s.size else "") for s in streams],
        "tags": {f"{tag.place}: {tag.name}": tag.value for tag in tags},
        "thumbnails": [
            *(size for one in contents for size in one.thumbnails),
            *(stream.size or (0, 0) for stream in streams if stream.is_cover),
        ],
        "gps": [tag for kind, tag in kinds if kind == "gps"],
        "chapters": [title for one in contents for title in one.chapters],
        "dates": [tag for kind, tag in kinds if kind == "date"],
        "devices": [tag for kind, tag in kinds if kind == "device"],
        "findings": [finding._asdict() for finding in findings],
        "beside": [f"{text}: do not release it" for text in beside],
        "removed": [_NAMES[kind] for kind in had if kind not in kept],
    }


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


def _merged(contents: Sequence[Contents]) -> list[Finding]:
    """The findings of all files without duplicates; for a sequence, with the number of images."""
    counts = Counter(finding for one in contents for finding in dict.fromkeys(_findings(one)))
    if len(contents) == 1:
        return list(counts)
    merged: dict[tuple[str, str], tuple[Finding, int]] = {}
    for finding, count in counts.items():
        # Values differ between images, so merge messages with the same prefix.
        key = finding.kind, finding.text.partition(":")[0]
        first, number = merged.get(key, (finding, 0))
        merged[key] = first, number + count
    return [
        first._replace(text=f"{first.text} (in {number} of {len(contents)} images)")
        for first, number in merged.values()
    ]


_STREAMS = {"subtitle": "subtitles are kept", "attachment": "a file is attached", "data": "a data stream is kept"}


def _findings(contents: Contents) -> Iterator[Finding]:
    films = [stream for stream in contents.streams if stream.kind == "video" and not stream.is_cover]
    for stream in contents.streams:
        if stream.is_cover:
            size = f" of {stream.size[0]}x{stream.size[1]}" if stream.size else ""
            yield Finding("thumbnail", "reveals", f"the file contains a cover image{size}")
        elif stream in films[1:]:
            yield Finding("streams", "reveals", f"the file contains another video (stream {stream.index})")
        elif stream.kind == "audio":
            yield Finding("sound", "reveals", "audio is kept: voices identify speakers")
        elif stream.kind != "video":
            text = _STREAMS.get(stream.kind, f"there is a stream of kind {stream.kind}")
            kind = stream.kind if stream.kind in _STREAMS else "streams"
            yield Finding(kind, "reveals", f"{text} (stream {stream.index}, {stream.codec})")
    for width, height in contents.thumbnails:
        size = f" of {width}x{height}" if width else ""
        yield Finding("thumbnail", "reveals", f"the file contains a thumbnail{size}")
    if any(contents.chapters):
        yield Finding("chapters", "reveals", f"chapters with titles: {', '.join(filter(None, contents.chapters))}")
    elif contents.chapters:
        yield Finding("chapters", "harmless", f"{len(contents.chapters)} chapters without titles")
    for tag in contents.tags:
        kind, text = _kind(tag), f"{tag.name} ({tag.place}) is {tag.value[:80]!r}"
        if kind == "harmless":
            yield Finding("tag", "harmless", f"technical: {text}")
        else:
            yield Finding(kind, "reveals", f"the file contains {_NAMES[kind]}: {text}")
    for other in contents.others:
        yield Finding("other", "reveals", f"the file also contains {other}")
    if not contents.is_parsed:
        yield Finding("other", "harmless", "this file format was not examined; PNG, JPEG, WebP and TIFF can be")


_NAMES = {
    "gps": "the recording location",
    "date": "a date",
    "device": "the name of the device or its software",
    "text": "a title or text",
    "sound": "sound",
    "thumbnail": "a thumbnail",
    "chapters": "chapters with titles",
    "streams": "another stream",
    "subtitle": "subtitles",
    "attachment": "an attached file",
    "data": "a data stream",
    "other": "other things",
}
"""Kind of a finding → what was found."""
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


def _other_files(path: str | Path) -> Iterator[Finding]:
    """Find stray files in an output folder. File managers' caches may contain thumbnails."""
    if not is_pattern(path) and Path(path).is_dir():
        names = sorted(p.name for p in Path(path).iterdir() if p.suffix.lower() not in IMAGE_SUFFIXES)
        if names:
            more = f" and {len(names) - 3} more" if len(names) > 3 else ""
            yield Finding("other", "reveals", f"the folder contains other files too: {', '.join(names[:3])}{more}")
