"""How well people are tracked: ``python -m scripts.tracking numbers|rules --data DIR [-o DIR] [CLIP …]``.

rules: each rule of the analysis is switched off in turn. It helps on a clip if, without it, more of the people in the
frames of `fidelity` are uncovered, or more of the scene is covered, or people have more numbers.

numbers: in the clips of UT-Interaction, two people walk up to each other, interact, and never pass each other; one who
points is alone. Their numbers are kept if the one on the left and the one on the right have the same numbers whenever
they are seen beside each other, and not in each other's arms. Passers-by, who are farther away, do not count. The
output folder gets a sheet of each clip with a fault. Scenes in it are used again.
"""

from __future__ import annotations

import argparse
import hashlib
import re
from collections import defaultdict
from collections.abc import Callable, Sequence
from dataclasses import replace
from math import inf
from pathlib import Path
from typing import Any

import cv2
import numpy as np

import motionveil
from motionveil._core.types import UInt8Array
from motionveil.analysis.analyser import Analyser, refine
from motionveil.analysis.people import PeopleFinder
from motionveil.analysis.tracking import Tracker, untracked
from motionveil.analysis.tuning import Tuning
from motionveil.networks.landmarks import LandmarkEstimator
from motionveil.scene.scene import FRINGE, PERSON, Detection, Keyframe, whole
from motionveil.scene.storage import Description, Scene

from .fidelity import Reference, clips_in, cover_at, frames_at, references_of

ACTIONS = ("shake hands", "hug", "kick", "point", "punch", "push")
APART, AS_LARGE = 0.5, 0.7
"""Distance of two people, relative to a torso, from which one is on the left; and the ratio of their sizes at least."""
_SHOULDERS, _HIPS = [0, 1], [12, 13]
RULES: dict[str, dict[str, Any]] = {
    "unexplained frames are keyframes": {"unexplained_level": 255, "large_share": inf},
    "tracks wait, and are looked for closely": {"patience": 0.0},
    "colours count in tracking": {"colour_weight": 0.0},
    "confident detections are matched first": {"confident": 0.0},
    "what never moves and never convinces is dropped": {"still_speed": 0.0},
    "pieces of a track are joined": {"join_seconds": 0.0},
    "people who touch are divided": {"merged_share": inf},
    "gaps are bridged": {"gap_seconds": 0.0},
    "an unchanged place stays covered": {"unchanged_share": inf},
    "a place is held before and after a track": {"hold": 0.0},
    "nothing is carried over an abrupt change": {"abrupt_share": inf},
}
_NEED_NETWORKS, _NEED_TRACKING = 2, 4  # the first rules change the keyframes, the next the tracks; others only refine
_MEASURES = {"people uncovered": 0.002, "scene covered": 0.0002, "numbers": 0.5}  # and differences that count
_TILE, _PER_ROW = (160, 120), 12
_COLOURS = np.array([(255, 0, 0), (0, 255, 0), (0, 90, 255), (255, 255, 0), (255, 0, 255), (0, 255, 255)], np.uint8)


def torso_of(person: Detection) -> tuple[float, float]:
    """The length of somebody's torso, and the column of its middle; 0 without joints."""
    if person.keypoints is None:
        return 0.0, 0.0
    top, bottom = (person.keypoints[each, :2].mean(0) for each in (_SHOULDERS, _HIPS))
    return float(np.linalg.norm(top - bottom)), float(top[0] + bottom[0]) / 2


def largest(keyframe: Keyframe, count: int) -> tuple[int, ...] | None:
    """The numbers of the one or two largest people, from left to right; None if they are not seen apart."""
    found = sorted((each for each in keyframe.detections if not each.is_assumed), key=lambda each: -len(each.cells))
    torsos = {each.number: torso_of(each) for each in found[:count]}
    lengths, columns = np.array([*torsos.values()]).reshape(-1, 2).T
    if len(torsos) < count or lengths.min() <= AS_LARGE * lengths.max():
        return None
    is_apart = count == 1 or np.ptp(columns) >= APART * lengths.min()
    return tuple(sorted(torsos, key=lambda number: torsos[number][1])) if is_apart else None


def tile(frame: UInt8Array, keyframe: Keyframe) -> UInt8Array:
    """A small frame in which everybody who is detected has the colour of their number."""
    drawn = cv2.resize(frame, keyframe.grid[::-1])
    for person in (each for each in keyframe.detections if not each.is_assumed):
        colour, cells = _COLOURS[(person.number - 1) % len(_COLOURS)], person.within(whole(keyframe.grid))
        mask = (cells > 0) & (cells != FRINGE)
        drawn[mask] = 0.6 * drawn[mask] + 0.4 * colour
        cv2.putText(drawn, str(person.number), (person.left, person.top + 30), 0, 1.2, colour.tolist(), 3)
    return np.asarray(cv2.resize(drawn, _TILE, interpolation=cv2.INTER_AREA), np.uint8)


def remembering(network: Callable[..., Any]) -> Callable[..., Any]:
    results: dict[tuple[Any, ...], Any] = {}

    def call(image: np.ndarray, *arguments: Any, **options: Any) -> Any:
        key = hashlib.sha1(image[::2, ::2].tobytes()).digest(), image.shape, repr((arguments, options))
        if key not in results:
            results[key] = network(image, *arguments, **options)
        return results[key]

    return call


def tracked(clip: Path, analyser: Analyser) -> tuple[Description, list[Keyframe]]:
    with motionveil.open_source(clip, planar=True) as source:
        scene = Scene.begin(Description(None, source.info.width, source.info.height, {PERSON: ""}))
        for _ in analyser.record(source, scene):
            pass
    return scene.description, [*scene.keyframes()]


def measured(
    description: Description, keyframes: Sequence[Keyframe], tuning: Tuning, references: dict[int, Reference]
) -> list[float]:
    """The `_MEASURES` after refinement."""
    with Scene.begin(description) as scene:
        scene.add(keyframes)
        refine(scene, tuning)
        covers = {index: cover_at(index, scene, PERSON) for index in references}
    people = [1 - covers[index][person].mean() for index, each in references.items() for person in each.people()]
    others = [(covers[index] & each.scene()).mean() for index, each in references.items()]
    return [float(np.mean(people or [0])), float(np.mean(others)), len(scene.tracks)]


def judge_rules(options: argparse.Namespace) -> None:
    networks, landmarks = PeopleFinder(), LandmarkEstimator()
    differences = {name: list[np.ndarray]() for name in RULES}
    for clip in clips_in(options.data, options.clips):
        finder, references = PeopleFinder(), references_of(options.data, clip)
        vars(finder).update({name: remembering(getattr(networks, name)) for name in ("segmenter", "classifier")})
        usual = tracked(clip, Analyser(finder, landmarks))
        before = measured(*usual, Tuning(), references)
        for index, (name, changes) in enumerate(RULES.items()):
            tuning = replace(Tuning(), **changes)
            found = tracked(clip, Analyser(finder, landmarks, tuning=tuning)) if index < _NEED_NETWORKS else usual
            if _NEED_NETWORKS <= index < _NEED_TRACKING:
                tracker = Tracker(tuning)
                found = usual[0], [tracker(untracked(each)) for each in usual[1]]
            differences[name].append(np.subtract(measured(*found, tuning, references), before))
        print(clip.stem, [each[-1].round(4).tolist() for each in differences.values()], flush=True)
    print("| clips on which the rule helps; harms |", " | ".join(_MEASURES), "|\n|---|--:|--:|--:|")
    for name, each in differences.items():
        helps, harms = ((sign * np.array(each) >= [*_MEASURES.values()]).sum(0) for sign in (1, -1))
        print(f"| {name} |", *(f"{one}; {other} |" for one, other in zip(helps, harms, strict=True)))


def judge_numbers(options: argparse.Namespace) -> None:
    networks, kept = motionveil.Networks(), defaultdict[str, list[bool]](list)
    for path in sorted((options.data / "ut_interaction").rglob("*.avi")):
        if options.clips and path.stem not in options.clips:
            continue
        action, file = ACTIONS[int(re.findall("[0-9]+", path.stem)[-1])], options.output / f"{path.stem}.scene"
        with (
            motionveil.Scene.open(file) if file.exists() else motionveil.analyse(path, file, networks=networks) as scene
        ):
            keyframes = [*scene.keyframes()]
        numbers = {each for keyframe in keyframes if (each := largest(keyframe, 1 if action == "point" else 2))}
        kept[action].append(len(numbers) == 1)
        if len(numbers) != 1:
            print(f"{path.stem}: {sorted(numbers) or 'they are never seen'}", flush=True)
            frames = frames_at(path, [each.index for each in keyframes])
            tiles = [tile(frames[each.index], each) for each in keyframes if each.index in frames]
            tiles += [0 * tiles[0]] * (-len(tiles) % _PER_ROW)
            sheet = np.vstack([np.hstack(tiles[first : first + _PER_ROW]) for first in range(0, len(tiles), _PER_ROW)])
            cv2.imwrite(str(options.output / f"{path.stem}.png"), sheet[..., ::-1])
    for action, fine in kept.items():
        print(f"| {action} | {sum(fine)}/{len(fine)} |")
    print(f"| all | {sum(map(sum, kept.values()))}/{sum(map(len, kept.values()))} |")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("what", choices=["numbers", "rules"])
    parser.add_argument("clips", nargs="*", help="names without their extensions; default: all")
    parser.add_argument("--data", type=Path, required=True)
    parser.add_argument("-o", "--output", type=Path, default=Path("build"), metavar="DIR")
    options = parser.parse_intermixed_args()
    (judge_numbers if options.what == "numbers" else judge_rules)(options)


if __name__ == "__main__":
    main()
