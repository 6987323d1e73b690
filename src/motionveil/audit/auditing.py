"""Looks for people and text in the original, more eagerly than the analysis, and checks that they were replaced."""

import base64
import json
from collections.abc import Iterator, Sequence
from dataclasses import asdict, dataclass, field
from pathlib import Path

import cv2
import jinja2
import numpy as np

from .. import drawing, imaging
from .._core.atomic_files import Transaction, check_folder
from .._core.errors import InputError, OptionError, OutputError
from .._core.types import BODY_PARTS, Mask, Picture, UInt8Array
from ..networks.weights import ASSETS
from ..pipeline.manifest import SidePaths
from ..pipeline.methods import Wanted, where_in
from ..pipeline.networks import Networks
from ..pipeline.runner import OnProgress, Run, Window
from ..scene.motion import grown
from ..scene.scene import HEAD, PERSON, Detection, grid_of, slices, whole
from ..settings import Settings
from ..video import can_reread, source_name
from .container import revealing_metadata

_SAME = 10  # levels up to which a pixel counts as unchanged, which allows for encoding
_DETAIL = 12  # contrast from which a neighbourhood has detail; plain places look the same under any cover
_VISIBLE, _LEAST = 0.35, 12  # share and number of the cells with detail that must be unchanged for a finding
_SURE = 0.4  # score from which a detection is checked
_PICTURES = 48  # findings that get a picture


@dataclass(frozen=True)
class Finding:
    """Something that is still visible: at a time of the output in seconds, in a box (left, top, width, height)."""

    time: float
    what: str
    share: float
    box: tuple[int, int, int, int]
    picture: UInt8Array | None = field(default=None, repr=False)


@dataclass(frozen=True)
class Audit:
    """What is left in an output: in the frames that were checked, in its metadata, and in the files beside it."""

    findings: Sequence[Finding]
    metadata: Sequence[str]
    beside: Sequence[str]
    num_frames: int

    @property
    def is_clean(self) -> bool:
        return not (self.findings or self.metadata)


def audit_video(
    original: str | Path,
    output: str | Path,
    directory: str | Path | None = None,
    *,
    hide: str | Sequence[str] = "person",
    every: float = 0.5,
    settings: Settings | None = None,
    window: Window | None = None,
    overwrite: bool = False,
    on_progress: OnProgress | None = None,
) -> Audit:
    """Check whether anything that was to be hidden is unchanged in an output, whichever tool made it.

    It does not try to reverse blur or pixelation, and finds nobody whom its networks miss in the original.

    Args:
        original: A video, an image, or a folder or sequence of images.
        output: What was made from it.
        directory: Where to write report.html and report.json. The page shows crops of the output.
        hide: What should be hidden.
        every: Seconds between the frames that are checked.
        settings: How to look. A `detector` is a judge that the analysis does not share.
        window: The part of the original that the output was made from.
        overwrite: Replace an existing report.
        on_progress: Called as the work advances.

    Raises:
        MotionveilError: If a file cannot be read or written, or the two do not belong together.

    Example:
        ```
        is_clean = audit_video("film.mp4", "veiled.mp4", hide="person,text").is_clean
        ```
    """
    if not (can_reread(original) and can_reread(output)):
        raise OptionError("cameras, streams and pipes cannot be audited; give files")
    if directory is not None:
        check_folder(Path(directory))
        if (Path(directory) / "report.html").exists() and not overwrite:
            raise OutputError(f"{directory} holds a report already: choose another folder or pass `overwrite=True`")
    wanted = Wanted.of(where_in(None, hide=hide))
    analyser = Networks().analyser(wanted.labels, wanted.things, settings or Settings(thresholds=(0.15, 0.4)))
    findings, count = list[Finding](), 0
    for index, time, shown, before, after in _pairs(original, output, window or Window(), every, on_progress):
        count += 1
        found, grid = analyser.detect(np.asarray(shown), index), grid_of(*shown.shape[:2])
        for each in _visible(found, grid, wanted.parts, before, after, time):
            findings.append(each if len(findings) < _PICTURES else Finding(each.time, each.what, each.share, each.box))
    paths = SidePaths.of(output)
    beside = [
        f"{each.name} {'names' if each == paths.manifest else 'shows'} the original" for each in paths if each.is_file()
    ]
    audit = Audit(findings, revealing_metadata(output), beside, count)
    if directory is not None:
        _write_report(audit, source_name(output), Path(directory))
    return audit


def _pairs(
    original: str | Path, output: str | Path, window: Window, every: float, on_progress: OnProgress | None
) -> Iterator[tuple[int, float, Picture, Picture, Picture]]:
    """Yield the index, the time in the output, the original with square pixels, and both frames, every so often."""
    with Run(original, window, planar=True, on_progress=on_progress) as one, Run(output, Window(), planar=True) as two:
        others, due = (pair for clip in two.reader for pair in zip(clip.pts, clip.frames, strict=True)), 0.0
        for frame in (frame for clip in one.reader for frame in clip.frames):
            if (other := next(others, None)) is None:
                raise InputError(
                    f"{output} has fewer frames than {original}; give the part that was used with `start` and `end`"
                )
            if other[0] >= due:
                due = float(other[0]) + every
                yield one.done, float(other[0]), imaging.with_square_pixels(frame, one.info.stretch), frame, other[1]
            one.advance(1)
        if next(others, None) is not None:
            raise InputError(f"{output} has more frames than {original}; give the original that it was made from")


def _visible(
    found: Sequence[Detection],
    grid: tuple[int, int],
    parts: Sequence[str],
    before: Picture,
    after: Picture,
    time: float,
) -> Iterator[Finding]:
    """Those detections in a frame whose details are unchanged. Heads are judged by themselves."""
    scale = np.tile(np.divide(after.shape[:2], grid)[::-1], 2)
    old, new = (imaging.resize_image(each, grid) for each in (before, after))
    has_detail = cv2.morphologyEx(old, cv2.MORPH_GRADIENT, np.ones((3, 3), np.uint8)).max(2) >= _DETAIL
    is_same = cv2.blur(cv2.absdiff(old, new).max(2), (3, 3)) <= _SAME
    values = {1 + BODY_PARTS.index(name) for name in parts}
    for each in (each for each in found if each.score >= _SURE):
        cells = each.within(whole(grid))
        masks: dict[str, Mask] = {each.label: cells > 0}
        if each.label == PERSON:
            masks = {
                "head": np.isin(cells, [*values & {*HEAD}]),
                PERSON: np.isin(cells, [*values] if each.silhouette.any() else cells.max()),
            }
        for what, mask in masks.items():
            unchanged = is_same[has_detail & (imaging.distance_transform(mask) > 1)]
            if unchanged.sum() >= _LEAST and unchanged.mean() >= _VISIBLE:
                left, top, right, bottom = np.rint(each.box * scale).astype(int).tolist()
                picture = drawing.thumbnail(new[slices(grown(each.box, 12, grid) or each.box)], 160)
                yield Finding(
                    round(time, 3),
                    what,
                    round(float(unchanged.mean()), 2),
                    (left, top, right - left, bottom - top),
                    picture,
                )
                break


def _write_report(audit: Audit, name: str, directory: Path) -> None:
    def embedded(picture: UInt8Array) -> str:
        return f"data:image/jpeg;base64,{base64.b64encode(drawing.encode_image(picture, '.jpg')).decode()}"

    template = jinja2.Environment(autoescape=True).from_string((ASSETS / "audit.html.j2").read_text("utf-8"))
    record = asdict(audit, dict_factory=lambda items: {key: value for key, value in items if key != "picture"})
    page = template.render(audit=audit, name=name, embedded=embedded)
    with Transaction() as outputs:
        outputs.write(directory / "report.html", page.encode("utf-8", "backslashreplace"), private=True)
        outputs.write(directory / "report.json", json.dumps(record, indent=2).encode(), private=True)
        outputs.commit()
