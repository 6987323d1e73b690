"""What each rule of the analysis is good for: ``python -m scripts.rules --data DIR [CLIP …]``.

Each rule is switched off in turn. It helps on a clip if, without it, more of the people in the frames of `fidelity` are
uncovered, or more of the scene is covered, or people have more numbers. Networks run once for each frame and crop.
"""

from __future__ import annotations

import argparse
import hashlib
from collections.abc import Callable, Sequence
from dataclasses import replace
from math import inf
from pathlib import Path
from typing import Any

import numpy as np

import motionveil
from motionveil.analysis.analyser import Analyser, refine
from motionveil.analysis.people import PeopleFinder
from motionveil.analysis.tracking import Tracker, untracked
from motionveil.analysis.tuning import Tuning
from motionveil.networks.landmarks import LandmarkEstimator
from motionveil.scene.scene import PERSON, Keyframe
from motionveil.scene.storage import Description, Scene

from .fidelity import Reference, clips_in, cover_at, references_of

RULES: dict[str, dict[str, Any]] = {
    "unexplained frames are keyframes": {"unexplained_level": 255, "large_share": inf},
    "tracks wait, and are looked for closely": {"patience": 0.0},
    "colours count in tracking": {"colour_weight": 0.0},
    "confident detections are matched first": {"confident": 0.0},
    "what never moves and never convinces is dropped": {"still_speed": 0.0},
    "pieces of a track are joined": {"join_seconds": 0.0},
    "gaps are bridged": {"gap_seconds": 0.0},
    "an unchanged place stays covered": {"unchanged_share": inf},
    "a place is held before and after a track": {"hold": 0.0},
    "nothing is carried over an abrupt change": {"abrupt_share": inf},
}
_NEED_NETWORKS, _NEED_TRACKING = 2, 4  # the first rules change the keyframes, the next the tracks; others only refine
_MEASURES = {"people uncovered": 0.002, "scene covered": 0.0002, "numbers": 0.5}  # and differences that count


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


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("clips", nargs="*", help="names without their extensions; default: all")
    parser.add_argument("--data", type=Path, required=True)
    options, networks, landmarks = parser.parse_args(), PeopleFinder(), LandmarkEstimator()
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


if __name__ == "__main__":
    main()
