"""Speed and memory of this version beside an earlier one, and beside deface.

    python benchmarks/versions.py VIDEO --before CHECKOUT [--deface PROGRAM] [--sizes 1280x720] [--runs 5]

The programs take turns on the same frames, with default settings, after a short run that fills their caches. Figures
are medians of whole processes, start included. deface runs once, at 1280x720.
"""

import argparse
import os
import statistics
import sys
import tempfile
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
sys.path.insert(0, str(ROOT))

from benchmarks.pipeline import clips, end_to_end, load, measure, write  # noqa: E402


def print_row(name: str, runs: list[dict[str, float]], count: int) -> None:
    seconds, processor, memory = (statistics.median(run[key] for run in runs) for key in runs[0])
    print(f"| {name} | {count / seconds:.1f} | {1000 * processor / count:.0f} | {memory:.0f} |", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("video", type=Path)
    parser.add_argument("--before", type=Path, required=True, help="a checkout of the earlier version")
    parser.add_argument("--deface", help="the program deface")
    parser.add_argument("--sizes", nargs="+", default=["640x480", "1280x720", "1920x1080"])
    parser.add_argument("--frames", type=int, default=360)
    parser.add_argument("--runs", type=int, default=5)
    options = parser.parse_args()
    if not (options.before / "src" / "motionveil").is_dir():
        parser.error(f"{options.before} is not a checkout of motionveil")
    print("| | frames per second | processor ms per frame | MB |\n|---|---:|---:|---:|")
    for size in options.sizes:
        with tempfile.TemporaryDirectory() as folder:
            video, (width, height) = Path(folder, "video.mp4"), map(int, size.split("x"))
            write(video, clips(load(options.video, (width, height)), options.frames), options.frames)
            runs: dict[str, list[dict[str, float]]] = {"before": [], "now": []}
            for turn in range(1 + options.runs):
                for name, checkout in zip(runs, (options.before, ROOT), strict=True):
                    os.environ["PYTHONPATH"] = str(checkout / "src")
                    runs[name].append(end_to_end(video, video.parent, [] if turn else ["--end", "0.6"]))
            for name, results in runs.items():
                print_row(f"{size}, {name}", results[1:], options.frames)
            if options.deface and size == "1280x720":
                print_row(f"{size}, deface", [measure([options.deface, str(video)])], options.frames)


if __name__ == "__main__":
    main()
