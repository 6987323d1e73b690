"""Time and memory of whole processes, side by side: ``python -m scripts.speed CLIP… [--other COMMAND]…``.

Each clip is analysed, rendered from its scene, and transcoded by FFmpeg, in turns; the medians are summed over all
clips. --other adds a command, such as ``"deface {clip} -o {output}"``. --jobs adds analyses with so many workers, as
processes and on Ray; their wall time is what counts, as the processor time of workers is not always included.
"""

import argparse
import os
import shlex
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import numpy as np

ANALYSE = "{python} -m motionveil analyse {clip} -o {scene} --overwrite"
COMMANDS = {
    "analyse": ANALYSE,
    "render": "{python} -m motionveil obfuscate {clip} --scene {scene} -o {output} --overwrite",
    "ffmpeg": "ffmpeg -y -i {clip} -an -preset veryfast {output}",
}


def measured(command: str, **names: object) -> tuple[float, float, float]:
    """Processor seconds, wall seconds, and peak megabytes."""
    arguments, start = [word.format(**names) for word in shlex.split(command)], time.perf_counter()
    process = subprocess.Popen(
        arguments, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL
    )
    _, status, usage = os.wait4(process.pid, 0)
    if status:
        raise SystemExit(f"this failed: {shlex.join(arguments)}")
    return usage.ru_utime + usage.ru_stime, time.perf_counter() - start, usage.ru_maxrss / 1e3


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("clips", nargs="+", type=Path)
    parser.add_argument("--other", action="append", default=[])
    parser.add_argument("--jobs", type=int)
    parser.add_argument("--repeats", type=int, default=3)
    options = parser.parse_args()
    commands, medians = COMMANDS | {each.partition(" {")[0]: each for each in options.other}, []
    for more in (f"--jobs {options.jobs}", f"--jobs {options.jobs} --cluster local") if options.jobs else ():
        commands[f"analyse {more}"] = f"{ANALYSE} {more}"
    for clip in options.clips:
        with tempfile.TemporaryDirectory() as folder:
            names = {"python": sys.executable, "clip": clip, "scene": f"{folder}/a.scene", "output": f"{folder}/a.mp4"}
            runs = [[measured(each, **names) for each in commands.values()] for _ in range(options.repeats)]
        medians.append(np.median(runs, 0))
        print(clip.name, *(f"{each[0]:.1f} s, {each[2]:.0f} MB;" for each in medians[-1]), flush=True)
    totals = dict(zip(commands, np.sum(medians, 0), strict=True))
    print("| | processor seconds | relative to FFmpeg | wall seconds | peak MB |\n|---|--:|--:|--:|--:|")
    for (name, (processor, wall, _)), peak in zip(totals.items(), np.max(medians, 0)[:, 2], strict=True):
        print(f"| {name} | {processor:.0f} | {processor / totals['ffmpeg'][0]:.1f} | {wall:.0f} | {peak:.0f} |")


if __name__ == "__main__":
    main()
