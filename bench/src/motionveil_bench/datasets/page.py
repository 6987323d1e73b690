"""An HTML page for browsing the clips of a dataset: frames, flow, saliency, noise, result."""

from collections import defaultdict
from collections.abc import Callable, Sequence
from fractions import Fraction
from itertools import islice
from pathlib import Path

import numpy as np

from motionveil import Clip, InputError, Networks, OutputError, Settings, Where, Window, drawing, imaging
from motionveil.fillers.noise import MotionNoise
from motionveil.networks.features import PartsEncoder
from motionveil.pipeline.methods import Wanted, build_obfuscator
from motionveil.selective.method import saliency_maps
from motionveil.selective.templates import default_library
from motionveil.video import probe

from ..arrays import UInt8Array
from ..files import write_file
from ..flow_colours import flow_colours
from ..pages import embedded, render_page
from ..records import Record, Split
from .dataset import AnnotatedDataset
from .sources import is_there

# The rows of a clip: frames; flow to the previous frame in Middlebury colours; maximum saliency of all templates;
# output of the filler; result.
STRIPS = ("original", "flow", "saliency", "noise", "obfuscated")
_MOMENTS = 6  # frames shown per clip
_HEIGHT = 112  # their height on the page
_SIDE = 224  # short side at which clips are processed
_LONGEST = 90  # maximum frames processed per clip, taken from its middle


def write_page(
    dataset: AnnotatedDataset,
    path: Path,
    *,
    task: str,
    fold: int = 0,
    limit: int = 24,
    hide: Sequence[str] = ("person",),
    overwrite: bool = False,
    on_progress: Callable[[int, int], None] | None = None,
) -> int:
    """Write a self-contained HTML page with up to `limit` clips of a split. Returns their number.

    Clips are spread evenly over classes and parts; those whose files are missing are omitted. The page shows originals.

    Args:
        hide: Templates and groups for saliency and result.
        on_progress: Called with the finished and total clip counts.

    Raises:
        OutputError: If the file exists or cannot be written.
        InputError: If no clip exists, or one cannot be read.
    """
    if path.exists() and not overwrite:
        raise OutputError(f"{path} exists already: choose another name or allow it with --overwrite")
    split = dataset.split(task, fold)
    chosen = choose_clips(dataset.root, split, task, limit)
    if not chosen:
        raise InputError(
            f"none of the files of {dataset.name} is below {dataset.root}; see what is missing with: "
            f"motionveil bench data check {dataset.name} --root {dataset.root}"
        )
    networks, shown, tell = Networks(), [], on_progress or (lambda done, total: None)
    for number, (part, record) in enumerate(chosen):
        tell(number, len(chosen))
        strips = [
            (name, embedded("jpeg", drawing.encode_image(image, ".jpg")))
            for name, image in draw_strips(dataset.root, record, networks, hide).items()
        ]
        shown.append({"record": record, "part": part, "label": label_of(record, task), "strips": strips})
    tell(len(chosen), len(chosen))
    page = render_page(
        "dataset.html.j2",
        dataset=dataset,
        task=dataset.tasks[task],
        fold=fold,
        sizes={part: len(clips) for part, clips in split.parts.items()},
        clips=shown,
        labels=sorted({label_of(record, task) for _, record in chosen}),
    )
    write_file(path, page.encode(), private=True)
    return len(shown)


def choose_clips(root: Path, split: Split, task: str, limit: int) -> list[tuple[str, Record]]:
    """(part, record) of up to `limit` existing clips, taken round-robin from each class and part."""
    queues: dict[tuple[str, str], list[Record]] = defaultdict(list)
    for part, records in split.parts.items():
        for record in records:
            queues[label_of(record, task), part].append(record)
    # Parts alternate faster than classes, so that a short page contains all of them.
    labels, parts = sorted({label for label, _ in queues}), list(split.parts)
    turns = [(label, parts[(number + shift) % 3]) for shift in range(3) for number, label in enumerate(labels)]
    there = (
        (turn, number, queues[turn][number])
        for number in range(max(map(len, queues.values())))
        for turn in turns
        if number < len(queues[turn]) and is_there(root, queues[turn][number].source)
    )
    picked = sorted(islice(there, limit), key=lambda item: item[:2])
    return [(part, record) for (_, part), _, record in picked]


def label_of(record: Record, task: str) -> str:
    """Return the label as text."""
    return ", ".join(record.classes(task)) or "none"


def draw_strips(root: Path, record: Record, networks: Networks, hide: Sequence[str]) -> dict[str, UInt8Array]:
    """Return the rows of a clip by name: images of six moments from beginning to end, side by side.

    Only the middle of a long clip is processed. Raises InputError if the clip cannot be read.
    """
    window, count = window_of(root, record)
    moments = {round(moment) for moment in np.linspace(min(1, count - 1), count - 1, _MOMENTS)}
    strips: dict[str, list[UInt8Array]] = {name: [] for name in STRIPS}
    with window.open(root / record.source) as reader:
        extractor = PartsEncoder(levels=2)
        method = build_obfuscator(Wanted.of(Where(hide)), MotionNoise(), Settings(), networks=networks)
        templates = default_library().made_with(extractor.fingerprint).select(hide)
        frames = ((explained, index) for explained in method.explain(reader) for index in range(len(explained.filling)))
        for number, (explained, index) in enumerate(frames):
            if number in moments:
                frame = explained.original.frames[index]
                saliency = drawing.overlay(frame, saliency_maps(frame, templates, extractor).max(0))
                flow = _flow(explained.original, index)
                pictures = (frame, flow, saliency, explained.filling[index], explained.obfuscated.frames[index])
                for strip, picture in zip(strips.values(), pictures, strict=True):
                    tile = drawing.thumbnail(picture, _HEIGHT)
                    strip.append(np.pad(tile, [(0, 0), (0, 3), (0, 0)], constant_values=255))
    if not strips["original"]:
        raise InputError(f"{root / record.source} holds none of the frames of {record.name}; fetch that file again")
    return {name: np.hstack(strip) for name, strip in strips.items()}


def window_of(root: Path, record: Record) -> tuple[Window, int]:
    """Return the window for reading a clip at a small size, and its approximate number of frames."""
    info = probe(root / record.source)
    side, rate = min(_SIDE, info.width, info.height), info.frame_rate
    if info.is_image:
        return Window(size=side), 1
    total = info.num_frames or round((info.duration or 0) * rate) or record.start + _LONGEST
    stop = record.stop if record.stop is not None else total
    count = min(stop - record.start, _LONGEST)
    first = record.start + (stop - record.start - count) // 2
    start, end = (float((frame - Fraction(1, 2)) / rate) for frame in (first, first + count))  # between two frames
    return Window(max(0.0, start), end, size=side, image_rate=rate), count


def _flow(clip: Clip, index: int) -> UInt8Array:
    """Return the flow to the previous frame in colours; white if there is none."""
    height, width = clip.frames.shape[1:3]
    flow = clip.flow_to_previous[index] if clip.flow_to_previous is not None else None
    if flow is None:
        return np.full((height, width, 3), 255, np.uint8)
    # Colours saturate at a motion of 2% of the height per frame.
    return flow_colours(imaging.resize_flow(flow, (height, width)), largest=max(0.5, 0.02 * height))
