"""Where the picture stays the same, so does the figure. The networks judge each keyframe anew.

Flow carries what they found in neighbouring keyframes into this one, where it votes. No vote takes away cover.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import replace

from ...scene.motion import is_small
from ...scene.scene import Keyframe, union
from .heads import with_calm_head
from .limbs import with_calm_limbs
from .outlines import with_calm_outline
from .voters import is_drawn, with_voters


def voted(keyframes: Iterable[Keyframe]) -> Iterator[Keyframe]:
    """Yield keyframes whose limbs, outlines and heads are where most votes put them."""
    for keyframe, voters in with_voters(keyframes):
        grid, people = keyframe.grid, []
        found = [with_calm_limbs(each, voters, grid) if each.has_joints else each for each in keyframe.detections]
        covered = union(found, grid)
        for person in found:
            if is_drawn(person):
                person = person if is_small(person) else with_calm_outline(person, voters, covered)
                person = with_calm_head(person, voters, grid)
            people.append(person)
        yield replace(keyframe, detections=tuple(people), unexplained=None)
