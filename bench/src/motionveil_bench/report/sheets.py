"""Contact sheets that show obfuscated frames, their optical flow, and template matches.

Videos are (T, H, W, 3) uint8 RGB, all of one length and size, the original first. The sheets show the original, so they
are just as sensitive.
"""

from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path

import cv2
import numpy as np

import motionveil as mv
from motionveil import drawing, imaging
from motionveil.flow.motion import DISFlow, FlowEstimator
from motionveil.networks.features import FeatureExtractor, PartsEncoder
from motionveil.selective.method import saliency_maps
from motionveil.selective.templates import Template, built_in_library, default_library

from ..arrays import Float32Array, UInt8Array
from ..copies.libraries import with_found
from ..copies.obfuscations import OBFUSCATIONS, ORIGINAL, get_obfuscation
from ..flow_colours import flow_colours
from ..learned import load_learned
from .names import obfuscator_name, obfuscator_order, titled
from .writing import Sheet

Videos = Mapping[str, UInt8Array]
_HEIGHT, _PER_ROW = 150, 6
_ZOOM = 3  # magnification of the details in a flow sheet


def video_sheets(
    source: str | Path,
    names: Iterable[str],
    *,
    substitutes: Mapping[str, str] | None = None,
    dataset: str = "",
    learned: Mapping[str, Path] | None = None,
    num_frames: int = 24,
    height: int = 240,
) -> list[Sheet]:
    """All sheets for the first frames of a video under these obfuscations. Unknown names are omitted.

    Raises InputError if the video cannot be read, WeightsError if weights are missing or damaged.

    Args:
        substitutes: See `Obfuscation.with_substitutes`.
        dataset: See `Obfuscation.for_dataset`.
        learned: Files of learned obfuscators by name, to be shown as well.
        height: Maximum height; larger videos are downsampled.
    """
    files = learned or {}
    clips = _beginning(source, num_frames, height)
    original = np.concatenate([clip.frames for clip in clips])
    videos = {ORIGINAL: original}
    for name in sorted({*names, *files}, key=obfuscator_order):
        if name in files:
            stream = load_learned(files[name]).stream(iter(clips))
        elif made := get_obfuscation(name, substitutes, dataset=dataset) if name in OBFUSCATIONS else None:
            networks, library = made.networks(), built_in_library()
            if made.detects and made.preset.features != "parts":
                library = with_found(library, networks.extractor, list(original[:: max(1, num_frames // 6)]))
            stream = made.make(networks, library).stream(iter(clips))
        else:
            continue
        videos[name] = np.concatenate([np.asarray(clip.frames) for clip in stream])
    extractor = PartsEncoder(short_side=384, levels=3)
    templates = default_library().made_with(extractor.fingerprint).select("attributes")
    return [
        obfuscation_sheet(videos),
        *([flow_sheet(videos, DISFlow())] if len(original) > 1 else []),
        saliency_sheet(original[[0, -1]], extractor, templates),
    ]


def _beginning(source: str | Path, num_frames: int, height: int) -> list[mv.Clip]:
    clips: list[mv.Clip] = []
    with mv.open_source(source) as reader:
        for clip in reader:
            kept = clip.frames[: num_frames - sum(map(len, clips))]
            scale = min(1.0, height / kept.shape[1])
            size = (max(1, round(kept.shape[1] * scale)), max(1, round(kept.shape[2] * scale)))
            frames = np.stack([imaging.resize_image(frame, size) for frame in kept])
            clips.append(mv.Clip(frames, clip.start, clip.pts[: len(kept)]))
            if sum(map(len, clips)) >= num_frames:
                break
    return clips


def saliency_sheet(frames: Iterable[UInt8Array], extractor: FeatureExtractor, templates: Sequence[Template]) -> Sheet:
    """Fig. 4 of Ilic et al. (CVPR 2024): each frame (H, W, 3) with its saliency for each template."""
    rows = []
    for frame in frames:
        tiles = [("input", frame)]
        for template, saliency in zip(templates, saliency_maps(frame, templates, extractor), strict=True):
            tiles.append((template.name, drawing.overlay(frame, saliency)))
        rows += [("", tiles[start : start + 5]) for start in range(0, len(tiles), 5)]
    return Sheet("figure_4", *titled("figure_4"), drawing.contact_sheet(rows, height=_HEIGHT))


def flow_sheet(videos: Videos, estimator: FlowEstimator) -> Sheet:
    """Fig. 6: for each video a frame, its flow to the previous frame, and a detail of that.

    The original determines the frame and the detail, those with the most motion, and the scale of all flows.
    """
    first = next(iter(videos.values()))
    height, width = first.shape[1:3]

    def flow_at(video: UInt8Array, index: int) -> Float32Array:
        return imaging.resize_flow(estimator(video[index], video[index - 1]), (height, width))

    places = {round(place) for place in np.linspace(1, len(first) - 1, 12)}
    speeds = {place: np.hypot(*np.moveaxis(flow_at(first, place), -1, 0)) for place in sorted(places)}
    index = max(speeds, key=lambda place: float(speeds[place].mean()))
    largest = max(float(np.quantile(speeds[index], 0.995)), 1e-3)
    rows, columns = height // _ZOOM, width // _ZOOM
    motion = cv2.boxFilter(speeds[index], -1, (columns, rows), anchor=(0, 0))[
        : height - rows + 1, : width - columns + 1
    ]
    top, left = np.unravel_index(motion.argmax(), motion.shape)
    shown = []
    for name, video in videos.items():
        colours = flow_colours(flow_at(video, index), largest=largest)
        detail = colours[top : top + rows, left : left + columns].repeat(_ZOOM, 0).repeat(_ZOOM, 1)
        shown.append([(_title(name), video[index]), ("flow", colours), ("detail", detail)])
    return Sheet("figure_6", *titled("figure_6", largest=largest), _side_by_side(shown))


def obfuscation_sheet(videos: Videos) -> Sheet:
    """All videos at the same moments: the first frame and the last."""
    columns = [[(_title(name), video[index]) for index in (0, -1)[: len(video)]] for name, video in videos.items()]
    return Sheet("obfuscations", *titled("obfuscations"), _side_by_side(columns))


def _side_by_side(columns: Sequence[Sequence[tuple[str, UInt8Array]]]) -> UInt8Array:
    """Columns of titled pictures."""
    parts = [columns[start : start + _PER_ROW] for start in range(0, len(columns), _PER_ROW)]
    rows = [("", list(line)) for part in parts for line in zip(*part, strict=True)]
    return drawing.contact_sheet(rows, height=_HEIGHT)


def _title(name: str) -> str:
    """The title, limited to characters that the font supports."""
    text = obfuscator_name(name).translate(str.maketrans("×κσ", "xks"))
    return text.encode("ascii", "replace").decode()
