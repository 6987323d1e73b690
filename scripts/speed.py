"""Time and memory of whole processes, side by side: ``python -m scripts.speed CLIP… [--other COMMAND]…``.

Each clip is analysed, rendered from its scene, and transcoded by FFmpeg, in turns; the medians are summed over all
clips. --other adds a command, such as ``"deface {clip} -o {output}"``. --once adds one that is not repeated.

With --jobs, clips are analysed and rendered by one worker, and by so many, as processes and on Ray, in turns. Each
worker has one thread. The wall time is what counts, as the processor time of workers is not always included.
"""

import argparse
import hashlib
import os
import shlex
import shutil
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import numpy as np

from motionveil import Scene
from motionveil.scene.storage import encoded

ANALYSE = "{python} -m motionveil analyse {clip} -o {scene} --overwrite"
COMMANDS = {
    "analyse": ANALYSE,
    "render": "{python} -m motionveil obfuscate {clip} --scene {scene} -o {output} --overwrite",
    "ffmpeg": "ffmpeg -y -i {clip} -an -preset veryfast {output}",
}


def measured(command: str, clip: Path, folder: Path) -> tuple[float, float, float]:
    """Processor seconds, wall seconds, and peak megabytes."""
    names = {"python": sys.executable, "clip": clip.resolve(), "scene": folder / "a.scene", "output": folder / "a.mp4"}
    arguments, start = [word.format(**names) for word in shlex.split(command)], time.perf_counter()
    if shutil.which(arguments[0]) is None:
        raise SystemExit(f"{arguments[0]} was not found; install it, or add its folder to PATH")
    process = subprocess.Popen(
        arguments, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL
    )
    _, status, usage = os.wait4(process.pid, 0)
    if status:
        raise SystemExit(f"this failed: {shlex.join(arguments)}")
    return usage.ru_utime + usage.ru_stime, time.perf_counter() - start, usage.ru_maxrss / 1e3


def compare_commands(options: argparse.Namespace, folder: Path) -> None:
    commands, medians = COMMANDS | {each.partition(" {")[0]: each for each in options.other + options.once}, []
    repeated = [each for each in commands.values() if each not in options.once]
    for clip in options.clips:
        runs = [[measured(each, clip, folder) for each in repeated] for _ in range(options.repeats)]
        medians.append([*np.median(runs, 0), *(measured(each, clip, folder) for each in options.once)])
        print(clip.name, *(f"{each[0]:.1f} s, {each[2]:.0f} MB;" for each in medians[-1]), flush=True)
    totals = dict(zip(commands, np.sum(medians, 0), strict=True))
    print("| | processor seconds | relative to FFmpeg | wall seconds | peak MB |\n|---|--:|--:|--:|--:|")
    for (name, (processor, wall, _)), peak in zip(totals.items(), np.max(medians, 0)[:, 2], strict=True):
        print(f"| {name} | {processor:.0f} | {processor / totals['ffmpeg'][0]:.1f} | {wall:.0f} | {peak:.0f} |")


def compare_workers(options: argparse.Namespace, folder: Path) -> None:
    ways = ("--jobs 1", f"--jobs {options.jobs}", f"--jobs {options.jobs} --cluster local")
    for clip in options.clips:
        medians = np.median([[_both_passes(each, clip, folder) for each in ways] for _ in range(options.repeats)], 0)
        print("| wall seconds | analysis | rendering | both | speed-up |\n|---|--:|--:|--:|--:|")
        for jobs, (analysis, rendering, both) in zip(ways, medians, strict=True):
            print(f"| {jobs} | {analysis:.0f} | {rendering:.0f} | {both:.0f} | {medians[0, 2] / both:.2f} |")


def _both_passes(jobs: str, clip: Path, folder: Path) -> tuple[float, float, float]:
    """Wall seconds of the analysis, the rendering, and both. Prints what the scene holds."""
    commands = (f"env MOTIONVEIL_THREADS=1 {COMMANDS[name]} {jobs}" for name in ("analyse", "render"))
    analysis, rendering = (measured(each, clip, folder)[1] for each in commands)
    with Scene.open(file := folder / "a.scene") as scene:
        digest = hashlib.sha256(b"".join(map(encoded, scene.keyframes()))).hexdigest()[:8]
        contents = f"{len(scene.tracks)} people, {file.stat().st_size / 1e6:.1f} MB, digest {digest}"
    print(f"{clip.name} {jobs}: {analysis:.0f} s and {rendering:.0f} s; {contents}", flush=True)
    return analysis, rendering, analysis + rendering


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("clips", nargs="+", type=Path)
    parser.add_argument("--other", action="append", default=[])
    parser.add_argument("--once", action="append", default=[])
    parser.add_argument("--jobs", type=int)
    parser.add_argument("--repeats", type=int, default=3)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder:
        (compare_workers if options.jobs else compare_commands)(options, Path(folder))


if __name__ == "__main__":
    main()
