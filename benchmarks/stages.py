"""What each stage of the default region contributes: it is taken out, and every frame is judged.

    python -m benchmarks.stages --data DIR -o DIR

The clips and their silhouettes are those of `benchmarks.kept_people`.
"""

from __future__ import annotations

import argparse
import time
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

import numpy as np

import motionveil
from benchmarks.kept_people import CLIPS, SEEN, judged_masks
from benchmarks.people_report import table
from benchmarks.silhouettes import Judge
from motionveil import ops
from motionveil._core.types import Clip, UInt8Array
from motionveil.regions import Everybody, Region, TemplateSaliency, Union, everything_in

COLUMNS = ["person pixels visible", "frames with a tenth of somebody visible", "background touched", "processor time"]
_AROUND = 0.05  # distance from people at which the background begins, relative to the short side of the frame


def variants(default: Region) -> dict[str, Region]:
    """The default region, and the same without one stage each."""
    (saliency,) = (each for each in everything_in(default) if isinstance(each, TemplateSaliency))
    usual = saliency.coverage
    coverages = {
        "without following (`hold`, `look_back`)": replace(usual, hold=0, look_back=0),
        "without keyframes for new content (`surprise`)": replace(usual, surprise=None),
        "without hysteresis and agreement (`sure`)": replace(usual, sure=0),
    }
    regions: dict[str, Region] = {"all stages": default, "without tracked people": saliency}
    for name, coverage in coverages.items():
        regions[name] = Union(TemplateSaliency(saliency.extractor, saliency.templates, coverage=coverage), Everybody())
    return regions | {"tracked people alone": Everybody()}


def judged(region: Region, clips: Sequence[Clip], who: UInt8Array) -> list[tuple[float, ...]]:
    """For each frame, the values of `COLUMNS`. who: see `Judge`."""
    begin = time.process_time()
    opacities = [each for opacity in region.stream(clips) for each in ops.to_host(opacity)]
    seconds, found = (time.process_time() - begin) / len(opacities), list[tuple[float, ...]]()
    for opacity, numbers in zip(opacities, who, strict=True):
        visible = [float((opacity[mask] < 0.5).mean()) for mask in judged_masks(numbers).values()] or [0.0]
        background = ops.depth(numbers == 0) > _AROUND * min(numbers.shape)
        found.append((float(np.mean(visible)), max(visible) >= SEEN, float((opacity[background] > 0).mean()), seconds))
    return found


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--data", type=Path, required=True, help="folder that holds clips/")
    parser.add_argument("-o", "--output", type=Path, required=True, help="for the silhouettes")
    options = parser.parse_args()
    judge, method = Judge(options.output / "silhouettes"), motionveil.build_obfuscator()
    regions = variants(method.region)
    results: dict[str, list[tuple[float, ...]]] = {name: [] for name in regions}
    assert method.people is not None
    for path in (options.data / "clips" / name for name in CLIPS):
        with motionveil.open_source(path, end=5) as source:
            clips = list(method.people.stream(motionveil.with_motion(source, method.flow)))
        who = judge.who(path, 5)
        for name, region in regions.items():
            results[name] += judged(region, clips, who)
    rows = []
    for name, frames in results.items():
        visible, share, background, seconds = np.mean(frames, 0)
        counted = f"{share * len(frames):.0f} of {len(frames)}"
        rows.append((name, [f"{visible:.2%}", counted, f"{background:.1%}", f"{1000 * seconds:.0f} ms"]))
    print(table(rows, COLUMNS))


if __name__ == "__main__":
    main()
