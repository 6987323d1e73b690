"""Colour statistics of a dataset, and the overlap of saliency maps."""

import json
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from itertools import combinations_with_replacement
from pathlib import Path

import numpy as np

from motionveil import InputError, Window, drawing, open_source, read_picture
from motionveil.networks.features import FeatureExtractor
from motionveil.selective.method import saliency_maps
from motionveil.selective.templates import Template

from ..files import write_file
from ..first_frames import first_frames


def dataset_statistics(videos: Iterable[Path]) -> str:
    """Mean and deviation per channel (Eq. 3 of Ilic et al.) for `statistics_of`, from eight frames each.

    Raises InputError if a video cannot be read, or if there are none.
    """
    found = [
        [np.mean((frames / 255) ** power, (0, 1, 2)) for power in (1, 2)]
        for video in videos
        if (frames := first_frames(video, Window(), seconds=float("inf"), count=8)) is not None
    ]
    if not found:
        raise InputError("no video to measure; check the dataset with: motionveil bench data check")
    mean, squares = np.mean(found, 0)
    deviation = np.sqrt(np.maximum(squares - mean**2, 0))
    return " / ".join(" ".join(f"{number:.4f}" for number in part) for part in (mean, deviation))


def write_maps(source: Path, folder: Path, templates: Sequence[Template], extractor: FeatureExtractor) -> None:
    """Write the saliency of each template in each frame as FOLDER/<template>/<frame>.png, then FOLDER/settings.json."""
    with open_source(source) as reader:
        for index, frame in enumerate(frame for clip in reader for frame in clip.frames):
            for template, values in zip(templates, saliency_maps(frame, templates, extractor), strict=True):
                drawing.write_image(folder / template.name / f"{index:06}.png", np.rint(255 * values).astype(np.uint8))
    write_file(folder / "settings.json", json.dumps({"features": extractor.fingerprint}).encode())


@dataclass(frozen=True)
class Overlap:
    """The similarity of the maps of two attributes, averaged over the frames that both have."""

    one: str
    other: str
    shared: float  # sum of the minima divided by the sum of the maxima: 1 for equal maps
    correlation: float  # over pixels
    num_frames: int


def overlaps(folder: Path, other: Path | None = None) -> list[Overlap]:
    """Compare maps of `motionveil bench saliency`: each pair of attributes in a folder, or each with itself
    in two folders.

    Raises InputError if there is nothing to compare.
    """
    maps, others = _maps_in(folder), _maps_in(other or folder)
    pairs = list(combinations_with_replacement(sorted(maps), 2))
    if other is not None:
        pairs = [(name, name) for name in sorted(maps.keys() & others.keys())]
    found = [_compared(one, maps[one], two, others[two]) for one, two in pairs if maps[one].keys() & others[two].keys()]
    if not found:
        raise InputError(
            f"no maps to compare in {folder}{f' and {other}' if other else ''}; see: motionveil bench saliency"
        )
    return found


def _maps_in(folder: Path) -> dict[str, dict[str, Path]]:
    """Return the maps by attribute, then by video and frame."""
    found: dict[str, dict[str, Path]] = {}
    for settings in sorted(folder.rglob("settings.json")):
        for path in settings.parent.glob("*/*.png"):
            place = f"{settings.parent.relative_to(folder).as_posix()}/{path.stem}"
            found.setdefault(path.parent.name, {})[place] = path
    return found


def _compared(one: str, maps: dict[str, Path], other: str, others: dict[str, Path]) -> Overlap:
    shared, correlations = [], []
    for place in sorted(maps.keys() & others.keys()):
        first, second = (np.asarray(read_picture(path)[..., 0], np.float32) for path in (maps[place], others[place]))
        if first.shape != second.shape:
            raise InputError(f"{maps[place]} and {others[place]} differ in size; make both from the same video")
        greater = float(np.maximum(first, second).sum())
        shared.append(float(np.minimum(first, second).sum()) / greater if greater else 1.0)
        if first.std() and second.std():
            correlations.append(float(np.corrcoef(first.ravel(), second.ravel())[0, 1]))
    correlation = float(np.mean(correlations)) if correlations else float("nan")
    return Overlap(one, other, float(np.mean(shared)), correlation, len(shared))
