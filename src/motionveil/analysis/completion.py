"""Completes those whom the segmenter sees only in part: in a fall, on a bed, or an arm from below the camera.

DINOv2 looks at them closely. It only adds to the cover, as it can miss somebody altogether who lies on a bed.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from functools import reduce

import numpy as np

from .. import imaging
from .._core.types import Float32Array, Mask
from ..networks.dinov2 import OwnerMaps
from ..scene.keypoints import Head, reach_of
from ..scene.motion import grown
from ..scene.scene import FRINGE, HEAD, Box, Detection, cropped, has_values, shared_cells, slices, union, united
from .bodies import TRUNK
from .close_ups import has_sure_joints
from .landmarks import Finder
from .opinion import Opinion
from .ownership import misfit
from .people import window_around
from .plausibility import has_face

_SCORES, _LENGTHS = (0.3, 0.65), (0.2, 0.9)  # of those who get a look; lengths are relative to the short side
_MOST = 3  # looks in a frame
_RIM = 0.03  # by which DINOv2 errs at outlines, relative to its window
_GAIN = 1.15  # factor by which a silhouette must grow, for the pose network to try again
_HAND, _AROUND = 0.35, 0.25  # the longest lone hand, and the room around it for a look, relative to the short side
_REACHES = 0.7, 4.5  # half the sides of the place of a lost trunk, and of the window around it, in upper arms
_CLEAR, _CORE = 0.88, 0.3  # probability that DINOv2 must reach there, and on how much, in squares of an upper arm
Look = Callable[[Box], tuple[Opinion, OwnerMaps]]  # what DINOv2 sees in a window of the frame


def completed(found: Sequence[Detection], look: Look, finder: Finder) -> list[Detection]:
    """The people in a frame, with more of those who are uncertain."""
    people = [*found]
    partial = (each for each in found if _is_partial(each, finder.grid))
    for person in sorted(partial, key=lambda each: -each.score)[:_MOST]:
        window = window_around(person.box, finder.grid)[0] or person.box
        others = [each for each in people if each is not person]
        more = _with_rest(person, others, window, *look(window))
        if more.silhouette.sum() > _GAIN * person.silhouette.sum():
            face = Head(*np.array(person.head).tolist()) if has_face(person) else None
            again = finder.described(more, face, person.hands, others)
            if has_sure_joints(again):  # its finer outline must not take a head from what is hidden as one
                more = united(again, replace(person, cells=person.cells * has_values(person.cells, HEAD)))
        people[people.index(person)] = more
    for hand in [each for each in found if _is_lone_hand(each, finder.grid)][:1]:
        window = grown(hand.box, round(_AROUND * min(finder.grid)), finder.grid) or hand.box
        people += _missed(union(people, finder.grid)[slices(window)], window, *look(window))
    return people


def with_lost_bodies(
    found: Sequence[Detection], bodies: Iterable[Float32Array], look: Look, grid: tuple[int, int]
) -> list[Detection]:
    """Add those whom DINOv2 sees clearly where joints (22, 4) were a moment ago, and nobody is now.

    The other networks lose people in a somersault or against the light. Joints rule out things that resemble people.
    """
    people, spent = [*found], 0
    for joints in sorted(bodies, key=reach_of, reverse=True):
        (x, y), reach = np.rint(joints[TRUNK, :2].mean(0)).astype(int).tolist(), reach_of(joints)
        place, window = (grown((x, y, x + 1, y + 1), round(each * reach), grid) for each in _REACHES)
        sure = [each for each in people if each.score >= _SCORES[0]]
        if spent == _MOST or place is None or window is None or any(each.silhouette_in(place).any() for each in sure):
            continue
        spent, (opinion, owners) = spent + 1, look(window)
        for new in _missed(union(sure, grid)[slices(window)], window, opinion, owners):
            is_clear = new.silhouette_in(window) & (opinion.person >= _CLEAR)
            if is_clear.sum() > _CORE * reach**2:
                pieces = [each for each in people if each not in sure and shared_cells(each, new)]
                people = [*(each for each in people if each not in pieces), reduce(united, pieces, new)]
    return people


def _is_lone_hand(person: Detection, grid: tuple[int, int]) -> bool:
    """Whether only a hand of somebody was found. Their arms are near it."""
    is_hand = bool(person.hands) or not person.silhouette.any()  # see `Finder.with_hands`
    return is_hand and person.head is None and not person.has_joints and max(person.cells.shape) < _HAND * min(grid)


def _missed(covered: Mask, window: Box, opinion: Opinion, owners: OwnerMaps) -> Iterator[Detection]:
    """Yield what all heads see in a window, beyond the rim of its covered cells (h, w), as uncertain people."""
    rim, seen = _RIM * max(covered.shape), _seen(opinion, owners) & ~covered
    pieces = imaging.components(imaging.dilate(seen & ~imaging.dilate(covered, rim), rim))
    for piece in (pieces == number for number in range(1, pieces.max() + 1)):
        if (piece & seen).sum() > 2 * rim**2:
            yield from filter(
                None, [cropped(np.where(seen, opinion.parts, np.uint8(FRINGE)) * piece, window, _SCORES[0])]
            )


def _seen(opinion: Opinion, owners: OwnerMaps) -> Mask:
    return (opinion.person >= 0.5) & (imaging.resize_map(owners.logits, opinion.grid) > 0)


def _is_partial(person: Detection, grid: tuple[int, int]) -> bool:
    is_medium = _LENGTHS[0] < max(person.cells.shape) / min(grid) < _LENGTHS[1]
    is_uncertain = _SCORES[0] <= person.score < _SCORES[1] and bool(person.silhouette.any())
    return is_medium and is_uncertain and not has_sure_joints(person)


def _with_rest(
    person: Detection, others: Sequence[Detection], window: Box, opinion: Opinion, owners: OwnerMaps
) -> Detection:
    """Add what all heads see attached to somebody, beyond a mere rim. If it may be another's, it is only covered."""
    own, *theirs = (each.silhouette_in(window) for each in (person, *others))
    seen, rim = _seen(opinion, owners), _RIM * max(own.shape)
    if seen[own].mean() < 0.5:
        return person
    free = seen & ~imaging.dilate(np.any([np.zeros_like(own), *theirs], 0), rim)
    pieces, cost = imaging.components(free), misfit(own, owners)
    attached = np.isin(pieces, pieces[own & free])
    attached &= imaging.dilate(attached & ~imaging.dilate(own, rim), rim + 1)
    cells = np.where(cost is not None and cost < 1, opinion.parts, np.uint8(FRINGE))
    return united(person, cropped(cells * attached, window, 0) or person)
