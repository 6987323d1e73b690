"""The main job on a real video, offline: ``make demo``, or ``make demo VIDEO=path``.

The default video is the demo of Sports2D (David Pagnon, BSD-3-Clause), read from its wheel.
"""

import sys
import warnings
import zipfile
from dataclasses import replace
from itertools import islice
from pathlib import Path

import numpy as np

import motionveil
from motionveil import drawing
from motionveil.cli import signals
from motionveil.cli.bars import ProgressBar
from motionveil.selective.method import TemplateSaliency, saliency_maps

FOLDER, SHORT_SIDE = Path("demo"), 540


def write_side_by_side(source: Path, result: Path, target: Path, window: motionveil.Window) -> None:
    """Write the original and the result as one video."""
    with window.open(source) as left, motionveil.open_source(result) as right:
        info, encoding = replace(right.info, width=2 * right.info.width), motionveil.Encoding(overwrite=True)
        with motionveil.VideoWriter(target, info, encoding=encoding) as writer:
            for one, other in zip(left, right, strict=True):
                writer.write(replace(other, frames=np.concatenate([one.frames, other.frames], axis=2)))


def write_steps(source: Path, target: Path, window: motionveil.Window) -> None:
    """Draw the steps of selective obfuscation (Ilic et al., CVPR 2024) for one frame."""
    method = motionveil.selective_method("kth")
    assert isinstance(method.region, TemplateSaliency)
    with window.open(source) as video:
        *_, clip = islice(video, 6)
    (made,) = method.explain([replace(clip, frames=clip.frames[-2:], pts=clip.pts[-2:])])
    frame, templates = np.asarray(clip.frames[-1]), method.region.templates
    maps = saliency_maps(frame, templates, method.region.extractor)
    matches = [(each.name, drawing.overlay(frame, found)) for each, found in zip(templates, maps, strict=True)]
    steps = [
        ("original", frame),
        ("saliency (Eq. 1, 2)", drawing.overlay(frame, maps.mean(0))),
        ("noise, moved by flow (Eq. 3, 4)", np.asarray(made.filling[-1])),
        ("blend (Eq. 5)", np.asarray(made.obfuscated.frames[-1])),
    ]
    drawing.write_image(target, drawing.contact_sheet([("Templates", matches), ("Steps", steps)], height=225))


def main(source: Path) -> None:
    """Obfuscate a video, or the one in a wheel, and say where the results are."""
    FOLDER.mkdir(exist_ok=True)
    if source.suffix == ".whl":
        with zipfile.ZipFile(source) as wheel:
            (source := FOLDER / "sport.mp4").write_bytes(wheel.read("Sports2D/Demo/demo.mp4"))
    with motionveil.open_source(source) as video:
        window = motionveil.Window(size=SHORT_SIDE if min(video.info.width, video.info.height) > SHORT_SIDE else None)
    target, both, steps = (FOLDER / f"{source.stem}_{name}" for name in ("veiled.mp4", "both.mp4", "steps.jpg"))
    with warnings.catch_warnings(action="ignore"), ProgressBar(source.name) as bar:
        result = motionveil.obfuscate_video(source, target, window=window, overwrite=True, on_progress=bar)
    write_side_by_side(source, target, both, window)
    write_steps(source, steps, window)
    print(*result.notices, f"the result:           {target}", sep="\n")
    print(f"beside the original:  {both}\nthe published method: {steps}")


if __name__ == "__main__":
    with signals.handle_signals():
        try:
            signals.raise_interrupts()
            main(Path(sys.argv[1]))
        except KeyboardInterrupt:
            signals.exit_if_interrupted(signals.report_interrupt())
        except motionveil.MotionveilError as error:
            print(f"motionveil: error: {error}", file=sys.stderr)
            sys.exit(2)
