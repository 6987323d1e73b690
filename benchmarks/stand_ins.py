"""What networks that know ordinary video only understand of obfuscated people.

    python benchmarks/stand_ins.py --data DIR --pose pose_landmark_heavy.tflite -o DIR [--half 1] [--fillers stand_in …]

DIR holds UT-Interaction. In the middle frame of each clip: how many of the people whom DETR finds in the original does
it find again, and how many of their joints does BlazePose find within a tenth of their height? Over eight frames of
each clip: how many actions does a linear probe of DINOv2 recognise that learnt from originals (frozen), or from the
same obfuscation (retrained), and how many pairs of people? Pairs of people, and actions, are left out in turn.
Centred: the mean features of all judged clips are moved to those of the originals first, which takes no labels (as in
Li et al., Revisiting batch normalization for practical domain adaptation, 2016).

Settings were chosen on the pairs with odd numbers (--half 1), and are reported on the others. Results go to
stand_ins-HALF.json one by one, and are not made again; a table is printed at the end.
"""

from __future__ import annotations

import argparse
import json
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np
import numpy.typing as npt
from sklearn.linear_model import LogisticRegression
from sklearn.pipeline import make_pipeline
from sklearn.preprocessing import StandardScaler

from benchmarks.frozen_judges import FrameFeatures, PersonDetector, PoseEstimator, found_again
from motionveil import ops
from motionveil._core.types import DeviceFrames, Float32Array, UInt8Array
from motionveil.obfuscation.factory import build_obfuscator, make_filler
from motionveil.video import open_source
from motionveil_bench.datasets import DATASETS

FRAMES = 8
NOBODY = "nobody"
"""Not a filler: the background alone, without anybody. What is recognised then tells nothing about people."""
Labels = npt.NDArray[np.str_]


def shown(path: Path, fillers: Sequence[str]) -> Iterator[list[UInt8Array]]:
    """Evenly spaced frames of a clip, (H, W, 3) RGB: as they are, and with people replaced by each filler."""
    method = build_obfuscator(preset="secure", seed=1)
    with open_source(path) as source:
        covered = [explained.original for explained in method.explain(source)]
    count = sum(map(len, covered))
    chosen = set(np.linspace(0, count - 1, FRAMES + 2).round().astype(int)[1:-1].tolist())
    for filler in (None, *fillers):
        if filler is None:
            fillings: Iterable[DeviceFrames] = [clip.frames for clip in covered]
        elif filler == NOBODY:
            nothing = np.zeros((1, 1), np.uint8)
            empty = [replace(clip, what=(nothing,) * len(clip), people=None) for clip in covered]
            fillings = make_filler("stand_in", seed=1).stream(empty)
        else:
            fillings = make_filler(filler, seed=1).stream(covered)
        frames = []
        for clip, filling in zip(covered, fillings, strict=True):
            assert clip.opacity is not None
            for index in chosen & set(range(clip.start, clip.start + len(clip))):
                at = index - clip.start
                frames.append(ops.to_host(ops.blend(clip.frames[at], filling[at], clip.opacity[at])))
        yield frames


class Judges:
    """All judges, with what they saw in the originals."""

    def __init__(self, pose: Path) -> None:
        self._people, self._pose, self._features = PersonDetector(), PoseEstimator(pose), FrameFeatures()

    def look(self, frames: list[UInt8Array], boxes: Float32Array | None = None) -> dict[str, Any]:
        """What they see. boxes: of people in the original, (n, 4); None if this is it."""
        middle = frames[FRAMES // 2]
        found = self._people(middle, 0.7 if boxes is None else 0.5)
        joints = [self._pose(middle, box) for box in (found if boxes is None else boxes)]
        return {
            "people": found.tolist(),
            "joints": [points.tolist() for points, _ in joints],
            "visible": [visible.tolist() for _, visible in joints],
            "features": self._features(frames).tolist(),
        }


def joints_found(original: dict[str, Any], other: dict[str, Any]) -> tuple[int, int]:
    """Number of joints that are found again, and of all that are visible in the original."""
    found = total = 0
    for index, visible in enumerate(original["visible"]):
        apart = np.linalg.norm(np.subtract(original["joints"][index], other["joints"][index]), axis=1)
        found += int((np.array(visible) & (apart < 0.1)).sum())
        total += sum(visible)
    return found, total


def recognised(learnt: Float32Array, judged: Float32Array, truth: Labels, groups: Labels) -> float:
    """Share of clips that a linear probe recognises, in per cent; clips of one group are left out at a time."""
    correct = 0
    for group in np.unique(groups):
        out = groups == group
        probe = make_pipeline(StandardScaler(), LogisticRegression(C=0.1, max_iter=500)).fit(learnt[~out], truth[~out])
        correct += int((probe.predict(judged[out]) == truth[out]).sum())
    return 100 * correct / len(truth)


def summary(
    seen: dict[str, dict[str, Any]], original: dict[str, dict[str, Any]], truth: dict[str, Labels]
) -> list[str]:
    """One row of the table."""
    people = sum(found_again(np.array(original[k]["people"]), np.array(seen[k]["people"])) for k in original)
    joints = np.array([joints_found(original[k], seen[k]) for k in original]).sum(0)
    before, after = (np.array([each[k]["features"] for k in original], np.float32) for each in (original, seen))
    centred = after - after.mean(0) + before.mean(0)
    actions, pairs = truth["action"], truth["identity"]
    return [
        f"{100 * people / sum(len(each['people']) for each in original.values()):.0f}",
        f"{100 * joints[0] / joints[1]:.0f}",
        *(
            f"{recognised(learnt, judged, labels, left_out):.0f}"
            for labels, left_out in ((actions, pairs), (pairs, actions))
            for learnt, judged in ((before, after), (before, centred), (after, after))
        ),
    ]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--data", type=Path, required=True)
    parser.add_argument("--pose", type=Path, required=True)
    parser.add_argument("-o", "--output", type=Path, required=True)
    parser.add_argument("--half", type=int, choices=(0, 1), default=0)
    parser.add_argument("--fillers", nargs="+", default=["stand_in", "motion_noise", NOBODY])
    options = parser.parse_args()
    dataset = DATASETS["ut_interaction"](options.data)
    records = [r for r in dataset.records("action") if int(str(r.labels["identity"])[3:]) % 2 == options.half]
    truth = {task: np.array([str(record.labels[task]) for record in records]) for task in ("action", "identity")}
    options.output.mkdir(parents=True, exist_ok=True)
    file = options.output / f"stand_ins-{options.half}.json"
    results: dict[str, dict[str, Any]] = json.loads(file.read_text()) if file.exists() else {}
    judges = Judges(options.pose)
    names = ("original", *options.fillers)
    for record in records:
        missing = [name for name in names if record.name not in results.setdefault(name, {})]
        if not missing:
            continue
        frames = dict(zip(names, shown(options.data / record.source, options.fillers), strict=True))
        for name in missing:
            known = results["original"].get(record.name)
            boxes = None if known is None else np.array(known["people"], np.float32)
            results[name][record.name] = judges.look(frames[name], boxes)
        file.write_text(json.dumps(results))
    probes = "frozen | centred | retrained"
    print(f"| | people | joints | actions, {probes} | pairs, {probes} |\n|---|" + "---:|" * 8)
    for name in names:
        print(f"| {name} | {' | '.join(summary(results[name], results['original'], truth))} |")


if __name__ == "__main__":
    main()
