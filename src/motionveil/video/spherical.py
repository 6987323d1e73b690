"""360° video in equirectangular projection: recognising it, and marking an MP4 file as such."""

import mmap
from pathlib import Path

import av

from .files import side_data

# Spherical Video V1 (github.com/google/spatial-media), which players and platforms read.
_UUID = bytes.fromhex("ffcc8263f8554a938814587a02521fdd")
_DESCRIPTION = (
    b'<?xml version="1.0"?><rdf:SphericalVideo xmlns:rdf="http://www.w3.org/1999/02/22-rdf-syntax-ns#" '
    b'xmlns:GSpherical="http://ns.google.com/videos/1.0/spherical/"><GSpherical:Spherical>true</GSpherical:Spherical>'
    b"<GSpherical:Stitched>true</GSpherical:Stitched><GSpherical:StitchingSoftware>unknown"
    b"</GSpherical:StitchingSoftware><GSpherical:ProjectionType>equirectangular</GSpherical:ProjectionType>"
    b"</rdf:SphericalVideo>"
)
PLACEHOLDER = "s" * (len(_UUID) + len(_DESCRIPTION))
"""PyAV cannot write the projection. As the title of the track, this reserves room for it, so that no offset moves."""


def is_spherical(frame: av.VideoFrame) -> bool:
    """Whether a decoded frame shows the whole sphere in equirectangular projection."""
    return any(each.type.name == "SPHERICAL" and bytes(each)[:4] == bytes(4) for each in side_data(frame)[:])


def mark_spherical(path: Path) -> None:
    """Replace the box of a complete MP4 or MOV file that holds `PLACEHOLDER` by the description of the projection."""
    with path.open("r+b") as file, mmap.mmap(file.fileno(), 0) as data:
        start = data.rfind(b"udta", 0, data.find(PLACEHOLDER.encode()))
        size = int.from_bytes(data[start - 4 : start], "big") - 4
        data[start : start + size] = (b"uuid" + _UUID + _DESCRIPTION).ljust(size)
