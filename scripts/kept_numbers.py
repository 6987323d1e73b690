"""Whether people keep their numbers: ``python -m scripts.kept_numbers --data DIR/ut_interaction -o DIR``.

In the clips of UT-Interaction, two people walk up to each other, interact, and never pass each other; one who points is
alone. Their numbers are kept if the one on the left and the one on the right have the same numbers whenever they are
seen beside each other, and not in each other's arms. Passers-by, who are farther away, do not count. DIR/CLIP.png shows
the keyframes of each clip with a fault: some passers-by are as large as the two. Scenes in DIR are used again.
"""

from __future__ import annotations

import argparse
import re
from collections import defaultdict
from pathlib import Path

import cv2
import numpy as np

import motionveil
from motionveil._core.types import UInt8Array
from motionveil.scene.scene import FRINGE, Detection, Keyframe, whole

from .fidelity import frames_at

ACTIONS = ("shake hands", "hug", "kick", "point", "punch", "push")
APART, AS_LARGE = 0.5, 0.7
"""Distance of two people, relative to a torso, from which one is on the left; and the ratio of their sizes at least."""
_SHOULDERS, _HIPS = [0, 1], [12, 13]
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


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--data", type=Path, required=True, help="UT-Interaction: folders with *.avi")
    parser.add_argument("--clips", default="*", metavar="PATTERN", help="only clips with such names")
    parser.add_argument("-o", "--output", type=Path, required=True, metavar="DIR")
    options = parser.parse_args()
    networks, kept = motionveil.Networks(), defaultdict[str, list[bool]](list)
    for path in sorted(options.data.rglob(f"{options.clips}.avi")):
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


if __name__ == "__main__":
    main()
