"""How well people are tracked: ``python -m scripts.tracking numbers|rules --data DIR [-o DIR] [CLIP …]``.

rules: each rule of the analysis is switched off in turn, on the clips of `fidelity` and then on UT-Interaction, until
it has helped on --enough of them. It helps if one of `_MEASURES` is worse without it; masks are those of `fidelity`.
Two rules are for events that these clips hardly have: the one about abrupt changes is tried on time-lapses of them, and
the one about unchanged places with networks that miss everybody for two seconds.

numbers: in the clips of UT-Interaction, two people walk up to each other, interact, and never pass each other; one who
points is alone. Their numbers are kept if the one on the left and the one on the right have the same numbers whenever
they are seen beside each other, and not in each other's arms. Passers-by, who are farther away, do not count. The
output folder gets a sheet of each clip with a fault. Scenes in it are used again.
"""

import argparse
import hashlib
import re
from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from fractions import Fraction
from itertools import compress, pairwise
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
from motionveil.scene.frames import frame_at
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
    "tracks that were just seen come first": {"missed": 1.0},
    "pieces of a track are joined": {"join_seconds": 0.0},
    "people who touch are divided": {"merged_share": inf},
    "gaps are bridged": {"gap_seconds": 0.0},
    "an unchanged place stays covered": {"unchanged_share": inf},
    "a place is held before and after a track": {"hold": 0.0},
    "joints and heads must last": {"lasting_seconds": 0.0},
    "nothing is carried over an abrupt change": {"abrupt_share": inf},
}
_NEED_NETWORKS, _NEED_TRACKING = 2, 4  # the first rules change the keyframes, the next the tracks; others only refine
_MEASURES = {  # and the differences that count
    "people uncovered": 0.002,
    "scene covered": 0.0002,
    "people without a figure": 0.5,
    "figures made up": 0.5,
    "numbers": 0.5,
    "figures that come or go": 0.5,
    "joints and heads that come or go": 0.5,
}
_LAPSE = 15  # frames of a clip per frame of its time-lapse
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


def tracked(clips: Iterable[motionveil.Clip], analyser: Analyser) -> tuple[Description, list[Keyframe]]:
    clips = [*clips]
    height, width = clips[0].frames.shape[1:3]
    return Description(None, width, height, {PERSON: ""}), [*analyser.keyframes(clips)]


def time_lapse(clip: Path, references: dict[int, Reference]) -> tuple[list[motionveil.Clip], dict[int, Reference]]:
    """A time-lapse that has the labelled frames of a clip, and their labels."""
    frames = frames_at(clip, {*references, *range(0, max(references), _LAPSE)})
    clips = [motionveil.Clip(frame[None], index, (Fraction(index, 25),)) for index, frame in enumerate(frames.values())]
    return clips, {index: references[each] for index, each in enumerate(frames) if each in references}


def blinded(keyframes: Sequence[Keyframe], references: dict[int, Reference]) -> list[Keyframe]:
    """Keyframes in which nobody is detected within a second of the middle one of the labelled frames."""
    time = next(each.time for each in keyframes if each.index >= sorted(references)[len(references) // 2])
    return [replace(each, detections=()) if abs(each.time - time) < 1 else each for each in keyframes]


def misplaced(scene: Scene, index: int, reference: Reference) -> tuple[int, int]:
    """How many people in a frame have no figure with an IoU of 0.5, and how many figures are mostly on nobody."""
    frame = frame_at(scene, next(k.times[index - k.index - 1] for k in scene.keyframes() if k.index >= index) + 1e-4)
    cells = (each.views[0].within(whole(frame.grid)) for each in frame.subjects if each.views[0].number)
    figures = [mask for each in cells if (mask := (each > 0) & (each != FRINGE)).any()]
    *people, nobody = (
        cv2.resize(each.astype(np.uint8), frame.grid[::-1]) > 0 for each in (*reference.people(), reference.scene())
    )
    missing = sum(all(2 * (each & figure).sum() < (each | figure).sum() for figure in figures) for each in people)
    return missing, sum(nobody[figure].mean() > 0.5 for figure in figures)


def switches(keyframes: Iterable[Keyframe]) -> tuple[int, int]:
    """How often somebody gains or loses their figure, and how often their joints or their head."""
    drawn = ((each for each in keyframe.detections if each.number and each.silhouette.any()) for keyframe in keyframes)
    pairs = [*pairwise({each.track: (each.has_joints, each.head is None) for each in people} for people in drawn)]
    figures = sum(len(one.keys() ^ two.keys()) for one, two in pairs)
    return figures, sum(one[key] != two[key] for one, two in pairs for key in one.keys() & two.keys())


def measured(
    description: Description, keyframes: Sequence[Keyframe], tuning: Tuning, references: dict[int, Reference]
) -> list[float]:
    """The `_MEASURES` after refinement."""
    with Scene.begin(description) as scene:
        scene.add(keyframes)
        refine(scene, tuning)
        covers = {index: cover_at(index, scene, PERSON) for index in references}
        figures = np.sum([(0, 0), *(misplaced(scene, *each) for each in references.items())], 0)
        changes = switches(scene.keyframes())
    people = [1 - covers[index][person].mean() for index, each in references.items() for person in each.people()]
    others = [(covers[index] & each.scene()).mean() for index, each in references.items()]
    return [float(np.mean(people or [0])), float(np.mean(others or [0])), *figures, len(scene.tracks), *changes]


def judge_rules(options: argparse.Namespace) -> None:
    networks, landmarks = PeopleFinder(), LandmarkEstimator()
    tried, helped, harmed = Counter[str](), Counter[str](), Counter[str]()
    labelled = sorted(clips_in(options.data, options.clips), key=lambda clip: clip.stat().st_size)
    for clip in [*labelled, *(() if options.clips else sorted((options.data / "ut_interaction").rglob("*.avi")))]:
        if all(helped[name] >= options.enough for name in RULES):
            break
        finder, references = PeopleFinder(), references_of(options.data, clip) if clip in labelled else {}
        vars(finder).update({name: remembering(getattr(networks, name)) for name in ("segmenter", "classifier")})
        with motionveil.open_source(clip, planar=True) as source:
            frames = [*source]
        usual = tracked(frames, Analyser(finder, landmarks))
        before = measured(*usual, Tuning(), references)
        for index, (name, changes) in enumerate(RULES.items()):
            if helped[name] >= options.enough:
                continue
            tuning, found, labels, base = replace(Tuning(), **changes), usual, references, before
            if index < _NEED_NETWORKS:
                found = tracked(frames, Analyser(finder, landmarks, tuning=tuning))
            elif index < _NEED_TRACKING:
                found = usual[0], [*map(Tracker(tuning), map(untracked, usual[1]))]
            elif "abrupt_share" in changes and references:
                lapse, labels = time_lapse(clip, references)
                found = tracked(lapse, Analyser(finder, landmarks))
                base = measured(*found, Tuning(), labels)
            elif "unchanged_share" in changes and references:
                found = usual[0], blinded(usual[1], references)
                base = measured(*found, Tuning(), labels)
            worse = np.subtract(measured(*found, tuning, labels), base) / [*_MEASURES.values()]
            # Flicker is a side effect of most rules, and counts only for those against it.
            worse[-2:] *= "gap_seconds" in changes or "missed" in changes, "lasting_seconds" in changes
            helps, harms = ([*compress(_MEASURES, sign * worse >= 1)] for sign in (1, -1))
            for counter, counts in ((tried, True), (helped, helps), (harmed, harms)):
                counter[name] += bool(counts)
            if helps or harms:
                print(f"{clip.stem}: {name}: fewer {helps}, more {harms}", flush=True)
    print("| rule | clips | helps | harms |\n|---|--:|--:|--:|")
    for name in RULES:
        print(f"| {name} | {tried[name]} | {helped[name]} | {harmed[name]} |")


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
    parser.add_argument("--enough", type=int, default=3, help="clips on which a rule must help; default: 3")
    options = parser.parse_intermixed_args()
    (judge_numbers if options.what == "numbers" else judge_rules)(options)


if __name__ == "__main__":
    main()
