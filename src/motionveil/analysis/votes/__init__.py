"""Where the picture stays the same, so does the figure. The networks judge each keyframe anew.

Flow carries what they found in neighbouring keyframes into this one, where it votes. No vote takes away cover.
"""

from collections.abc import Iterable, Iterator
from dataclasses import replace

from ...scene.motion import is_small
from ...scene.scene import Keyframe, union
from .hands import with_borrowed_hand
from .heads import with_calm_head
from .limbs import with_calm_limbs
from .outlines import with_calm_outline
from .voters import is_drawn, with_voters


def voted(keyframes: Iterable[Keyframe]) -> Iterator[Keyframe]:
    """Yield keyframes whose limbs, outlines and heads are where most votes put them."""
    for keyframe, voters in with_voters(keyframes):
        grid, people, covered = keyframe.grid, [], union(keyframe.detections, keyframe.grid)
        drawn = {each.track for each in keyframe.detections if is_drawn(each)}
        for person in keyframe.detections:
            # Outlines come first, as they weigh the votes for legs.
            if is_drawn(person) and not is_small(person):
                person = with_calm_outline(person, voters, covered, drawn)
            person = with_calm_limbs(person, voters, grid) if person.has_joints else person
            person = with_borrowed_hand(person, voters, keyframe) if is_drawn(person) else person
            people.append(with_calm_head(person, voters, grid) if is_drawn(person) else person)
        yield replace(keyframe, detections=tuple(people))
