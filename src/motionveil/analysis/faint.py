"""DINOv2 looks closer where it faintly sees somebody who is not covered, such as a patient across a ward.

The segmenter misses those who lie or are half hidden, and in a whole frame they span too few patches for DINOv2.
"""

from collections.abc import Callable, Sequence

import cv2
import numpy as np

from .. import imaging
from .._core.types import Mask
from ..scene.motion import grown
from ..scene.scene import FRINGE, Box, Detection, cropped, shared_cells, slices, union, united
from .opinion import Opinion
from .tuning import CERTAIN

_HINT, _HINTS = 0.07, 2  # the least probability that gets a look, averaged over about a patch; and the most hints
_PATCHES, _HALF = 256, 0.26  # of that look, and half the side of its window, relative to the short side
_CORE, _LEAST = 0.6, 2.0  # a probability, and the number of patches in which the mean of two views must reach it
_LIKELY, _CLEAR = 0.7, 0.95  # peaks of that mean: the least for a cover, and for a figure or somebody upright
_LYING, _SLANT = 1.5, 30.0  # of somebody who lies: the least ratio of length to width, and degrees from the vertical
_SCORES = 0.5, 0.55  # for a cover alone, and for a figure; see `Tuning.convincing`
Look = Callable[[Box, int, int], Opinion]  # at a window of the frame, with so many patches, turned by quarters


def with_faint_people(found: Sequence[Detection], opinion: Opinion, look: Look) -> list[Detection]:
    """The people of a frame with those whom a closer look reveals. Of somebody uncertain, it may reveal the rest."""
    people, grid, half = [*found], opinion.grid, round(_HALF * min(opinion.grid))
    taken = imaging.dilate(union((each for each in found if each.score >= CERTAIN), grid), opinion.patch / 2)
    looked = taken.copy()
    for _ in range(_HINTS):
        bare = opinion.person * ~union(people, grid) * ~looked
        hints = imaging.smooth(bare, 0.8 * opinion.patch) + _HINT * (bare >= _LIKELY)  # however small
        _, hint, _, (x, y) = cv2.minMaxLoc(hints)
        if hint < _HINT or (window := grown((x, y, x + 1, y + 1), half, grid)) is None:
            break
        looked[slices(grown((x, y, x, y), half * 2 // 3, grid) or window)] = True
        if (person := _person_near(window, taken, look, half // 2)) is None:
            continue
        if (owner := max(people, key=lambda each: shared_cells(each, person), default=None)) and _meets(person, owner):
            people[people.index(owner)] = united(owner, person if person.score == _SCORES[1] else person.as_fringe())
        else:
            people.append(person)
    return people


def _meets(person: Detection, other: Detection) -> bool:
    return bool((person.silhouette & other.silhouette_in(person.box)).any())


def _person_near(window: Box, taken: Mask, look: Look, room: int) -> Detection | None:
    """Somebody in full view around the middle of a window, and apart from the taken cells (rows, columns).

    Without its surroundings, a sofa passes for a back. And what adjoins somebody is mostly their seat or their bag.
    """
    person = _person_in(window, taken, look)
    if person is not None and _is_cut(person, window):
        person = _person_in(window := grown(person.box, room, taken.shape) or window, taken, look)
    if person is None or _is_cut(person, window):
        return None
    return None if (imaging.dilate(person.silhouette, 2) & taken[slices(person.box)]).any() else person


def _person_in(window: Box, taken: Mask, look: Look) -> Detection | None:
    """The clearest shape in a window, if it is likely a person."""
    free, plain = ~taken[slices(window)], look(window, _PATCHES, 0)
    if (plain.person * free).max() < 2 * _LIKELY - 1:
        return None
    # DINOv2 errs differently in a turned picture. One of the two turns puts somebody who lies upright.
    turns = (look(window, _PATCHES, turn) for turn in (1, 3))
    turned = max(turns, key=lambda each: float((each.person * plain.person * free).sum()))
    mean, patch = (plain.person + turned.person) / 2 * free, (free.size / _PATCHES) ** 0.5
    pieces = imaging.components(mean >= 0.5)
    cores = np.bincount(pieces[mean >= _CORE], minlength=1)
    if cores.max() < _LEAST * patch**2:
        return None
    shape = pieces == cores.argmax()
    (*_, width, height), peak = cv2.boundingRect(shape.view(np.uint8)), mean[shape].max()
    # The segmenter would have found somebody upright. What looks like one is mostly a bottle or a coat.
    if peak < (_LIKELY if (is_wide := width >= _LYING * height) or _is_diagonal(shape) else _CLEAR):
        return None
    limbs = imaging.components((np.maximum(plain.person, turned.person) >= 0.5) & free)  # one view may lack a leg
    fringe = imaging.dilate(np.isin(limbs, limbs[shape]), patch / 2)
    parts = max((plain, turned), key=lambda each: float(each.person[shape].sum())).parts
    return cropped(np.where(shape, parts, fringe * np.uint8(FRINGE)), window, _SCORES[int(is_wide and peak >= _CLEAR)])


def _is_diagonal(shape: Mask) -> bool:
    """Whether a shape is long, and not upright. From a corner of the room, a bed runs diagonally through the frame."""
    (across, along), axes = np.linalg.eigh(np.cov(np.nonzero(shape), bias=True))
    return bool(along >= _LYING**2 * across and abs(axes[1, 1]) >= np.sin(np.radians(_SLANT)))


def _is_cut(person: Detection, window: Box) -> bool:
    """Whether a silhouette reaches a side of a window."""
    body = cropped(person.silhouette.view(np.uint8), person.box, 0) or person
    return bool(np.equal(body.box, window).any())
