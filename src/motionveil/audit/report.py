"""Writes the audit report: an HTML page with images, which show the original, and a JSON file."""

import json
from base64 import b64encode
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np
from jinja2 import Environment, FileSystemLoader, StrictUndefined

from .. import drawing, ops
from .._core.atomic_files import Transaction, check_folder, make_folders, remove_empty, sweep
from .._core.errors import OutputError
from .._core.types import UInt8Array
from ..networks.weights import ASSETS
from ..pipeline.runner import Window, first_frames
from ..scene.scene import Doubt
from .measures import REPLACED, Measures
from .reconstruction import Recovery

PAGE, DATA = "report.html", "report.json"
_MOST = 6  # maximum images each for uncovered parts and flagged moments


class Picture(NamedTuple):
    """An image (H, W, 3) uint8 RGB with a caption."""

    caption: str
    image: UInt8Array


Pictures = Mapping[str, Sequence[Picture]]
"""Images by section of the page: overview, coverage, doubts, redetection, reconstruction."""


def check_place(directory: Path, *, overwrite: bool, sources: Iterable[str | Path] = ()) -> None:
    """Check that a report can be written to a folder.

    sources: image folders. The report must not be inside them.

    Raises:
        OutputError: If it cannot.
    """
    place = directory.resolve()
    for folder in (Path(source).resolve() for source in sources):
        if folder.is_dir() and (place == folder or folder in place.parents):
            raise OutputError(f"{directory} is inside the image folder {folder.name}; choose another folder")
    check_folder(directory)
    for name in (PAGE, DATA):
        if (directory / name).exists() and not overwrite:
            raise OutputError(f"{directory / name} already exists; choose another folder, or pass `overwrite=True`")


def write_report(directory: Path, report: Mapping[str, Any], pictures: Pictures, *, overwrite: bool = False) -> None:
    """Write report.html and report.json to a folder, both or neither. report: see docs/audit.md.

    With images, the page shows the original, and is readable by its owner only.
    """
    check_place(directory, overwrite=overwrite)
    data = json.dumps(report, indent=2, ensure_ascii=False, allow_nan=False) + "\n"
    page = render(report, pictures)
    with Transaction() as outputs:
        outputs.callback(remove_empty, make_folders(directory))
        sweep(directory)
        for name, text, private in ((DATA, data, False), (PAGE, page, bool(pictures))):
            # Undecodable bytes of a file name are escaped.
            shown = text.encode("utf-8", "backslashreplace")
            outputs.write(directory / name, shown, overwrite=overwrite, private=private)
        outputs.commit()


def render(report: Mapping[str, Any], pictures: Pictures) -> str:
    """Render the HTML page. It is self-contained, has no scripts, and all text is escaped."""
    shown = {
        section: [{"caption": caption, "data": _data_url(image)} for caption, image in items]
        for section, items in pictures.items()
        if items
    }
    environment = Environment(
        loader=FileSystemLoader(ASSETS), autoescape=True, undefined=StrictUndefined, trim_blocks=True
    )
    return environment.get_template("audit.html.j2").render(report=report, pictures=shown)


def _data_url(image: UInt8Array) -> str:
    height, width = image.shape[:2]
    scale = min(1.0, 1600 / height, 3200 / width)
    image = ops.resize_image(image, (max(1, round(height * scale)), max(1, round(width * scale))))
    return f"data:image/jpeg;base64,{b64encode(drawing.encode_image(image, '.jpg')).decode()}"


def pictures_of(measures: Measures, recoveries: Mapping[str, Recovery]) -> Pictures:
    """Images of the result, the worst frames of each part, redetected faces, and the results of all attacks."""
    overview = []
    for excerpt in measures.excerpts:
        middle = len(excerpt.pts) // 2
        original, output = excerpt.original[middle], excerpt.output[middle]
        replaced = drawing.overlay(original, excerpt.altered[middle].astype(np.float32))
        overview.append(Picture(f"{float(excerpt.pts[middle]):.2f} s", _row([original, replaced, output])))
    return {
        "overview": overview,
        "coverage": [
            Picture(f"{name}: {share:.0%} covered at {float(at):.2f} s; the visible rest in red", image)
            for name, (share, at, image) in sorted(measures.coverage.worst.items(), key=lambda each: each[1][0])[:_MOST]
            if share < REPLACED
        ],
        "redetection": [
            Picture(f"redetected at {at:.2f} s with a score of {score:.0%}", image)
            for score, at, image in measures.redetection.faces
        ],
        "reconstruction": [_recovered(name, recovery) for name, recovery in recoveries.items() if recovery.moments],
    }


def _recovered(name: str, recovery: Recovery) -> Picture:
    """The frame with the largest core: original, output, recovery, and floor."""
    frames = [(moments, index) for moments in recovery.moments for index in range(len(moments.core))]
    moments, index = max(frames, key=lambda frame: int(frame[0].core[frame[1]].sum()))
    row = [
        drawing.labelled(drawing.thumbnail(np.ascontiguousarray(pictures[index][moments.box]), 240), text)
        for text, pictures in (
            ("original", moments.original),
            ("output", moments.output),
            ("recovered", moments.recovered),
            ("floor", moments.floor_recovered),
        )
    ]
    text = f"{name.replace('_', ' ')}: {recovery.psnr:.1f} dB, floor {recovery.floor_psnr:.1f} dB"
    return Picture(text, _row(row))


def doubts_of(doubts: Sequence[Doubt], original: str | Path, output: str | Path, window: Window) -> list[Picture]:
    """Original and output at the first flagged moments, with a box around the area."""
    shown = []
    for doubt in doubts[:_MOST]:
        at = float(doubt.time)
        before = first_frames(original, replace(window, start=at, end=at + 0.5), count=1)
        after = first_frames(output, Window(start=max(0.0, at - (window.start or 0.0))), count=1)
        if before is not None and after is not None:
            row = [before[0].copy(), after[0].copy()]
            for picture in row:
                drawing.outline(picture, doubt.box)
            shown.append(Picture(f"{at:.2f} s", _row(row)))
    return shown


def _row(pictures: Sequence[UInt8Array]) -> UInt8Array:
    return drawing.side_by_side(
        [drawing.thumbnail(picture, max(240, pictures[0].shape[0] // 2)) for picture in pictures]
    )
