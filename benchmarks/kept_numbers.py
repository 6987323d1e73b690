"""Whether people keep their numbers: ``python benchmarks/kept_numbers.py --data DIR/ut_interaction -o DIR``.

In the clips of UT-Interaction, two people walk up to each other, interact, and never pass each other; one who points is
alone. Their numbers are kept if the one on the left and the one on the right have the same numbers whenever they are
seen beside each other, and not in each other's arms. Passers-by, who are farther away, do not count. The table gives
the clips by action, and the names of those with a fault follow. DIR/CLIP.png shows every frame of these, and of every
tenth clip: some passers-by are as large as the two.
"""

from __future__ import annotations

import argparse
import re
import sys
from collections import defaultdict
from collections.abc import Sequence
from pathlib import Path

import cv2
import numpy as np

import motionveil
from motionveil import ops
from motionveil._core.types import Person, UInt8Array
from motionveil.people import People
from motionveil.people.body import TRUNK, is_certain, silhouette, torso_of
from motionveil.pipeline.people_list import Cuts

ACTIONS = ("shake hands", "hug", "kick", "point", "punch", "push")
APART, AS_LARGE = 0.5, 0.7
"""Distance of two people, relative to a torso, from which one is on the left; and the ratio of their sizes at least."""
_TILE, _PER_ROW = (120, 90), 16
_COLOURS = np.array([(255, 0, 0), (0, 255, 0), (0, 90, 255), (255, 255, 0), (255, 0, 255), (0, 255, 255)], np.uint8)


def largest(people: Sequence[Person], count: int) -> tuple[int, ...] | None:
    """The numbers of the one or two largest people, from left to right; None if they are not seen apart."""
    found = sorted((p for p in people if p.has_pose and is_certain(p.joints)), key=lambda p: -torso_of(p.joints))[
        :count
    ]
    if len(found) < count or torso_of(found[-1].joints) < AS_LARGE * torso_of(found[0].joints):
        return None
    columns = {person.number: float(person.joints[TRUNK, 0].mean()) for person in found}
    is_apart = count == 1 or np.ptp(list(columns.values())) >= APART * torso_of(found[-1].joints)
    return tuple(sorted(columns, key=columns.__getitem__)) if is_apart else None


def tile(frame: UInt8Array, people: Sequence[Person]) -> UInt8Array:
    """A small frame in which everybody has the colour of their number, and a question mark while that is in doubt."""
    drawn = np.array(frame)
    for person in people:
        colour = _COLOURS[(person.number - 1) % len(_COLOURS)]
        mask = silhouette(person, (frame.shape[0], frame.shape[1]), 1) & is_certain(person.joints)
        drawn[mask] = 0.6 * drawn[mask] + 0.4 * colour
        label = f"{person.number}{'?' * bool(person.rivals)}"
        cv2.putText(drawn, label, (int(person.joints[0, 0]) - 20, 45), 0, 1.7, colour.tolist(), 4)
    return ops.resize_image(drawn, _TILE[::-1])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--data", type=Path, required=True, help="UT-Interaction: folders with *.avi")
    parser.add_argument("--clips", default="*", metavar="PATTERN", help="only clips with such names")
    parser.add_argument("-o", "--output", type=Path, required=True, metavar="DIR", help="for the pictures")
    options = parser.parse_args()
    options.output.mkdir(parents=True, exist_ok=True)
    people, kept, wrong = People(), defaultdict[str, list[bool]](list), list[str]()
    for index, path in enumerate(sorted(options.data.rglob(f"{options.clips}.avi"))):
        action = ACTIONS[int(re.findall("[0-9]+", path.stem)[-1])]
        with motionveil.open_source(path) as source:
            clips = people.stream(motionveil.with_motion(source, Cuts()))
            frames = [each for clip in clips for each in zip(ops.to_host(clip.frames), clip.people or (), strict=True)]
        numbers = {each for _, there in frames if (each := largest(there, 1 if action == "point" else 2))}
        kept[action].append(len(numbers) == 1)
        if len(numbers) != 1:
            wrong.append(f"{path.stem}: {sorted(numbers) or 'they are never seen'}")
        if len(numbers) != 1 or index % 10 == 0:
            tiles = [tile(*each) for each in frames]
            tiles += [0 * tiles[0]] * (-len(tiles) % _PER_ROW)
            sheet = np.vstack([np.hstack(tiles[first : first + _PER_ROW]) for first in range(0, len(tiles), _PER_ROW)])
            cv2.imwrite(str(options.output / f"{path.stem}.png"), sheet[..., ::-1])
        print(path.stem, len(numbers), file=sys.stderr, flush=True)
    for action, fine in kept.items():
        print(f"| {action} | {sum(fine)}/{len(fine)} |")
    print(f"| all | {sum(map(sum, kept.values()))}/{sum(map(len, kept.values()))} |", *wrong, sep="\n")


if __name__ == "__main__":
    main()
