"""A close look at each person, for their exact outline and their joints. The segmenter's outlines are blobs.

It follows tracking. What somebody loses stays covered as fringe. Heads and hands lose nothing.
"""

from collections.abc import Callable, Sequence
from dataclasses import replace

import cv2
import numpy as np

from .. import imaging
from .._core.types import Mask, UInt8Array
from ..networks.dinov2 import CELLS, PATCH, Individual
from ..networks.landmarks import Square
from ..scene.motion import grown
from ..scene.scene import PERSON, Box, Detection, Keyframe, cropped, has_values, united
from .instances import DETAILS, attached
from .joints import with_joints
from .landmarks import Finder, with_colours
from .squares import square_of_silhouette
from .verification import Prober, with_turn

_MOST = 32  # people in a frame who get a close look, the most certain first
_CELLS, _SCORE = 12, 0.4  # their least area and score
_TINY = 0.12  # length of somebody distant, relative to the short side
_PATCHES, _PIXELS = (9, 14), 10  # along the side of a look: the fewest and the most, and the pixels that fill one
_ROOM = 8  # cells by which a close look is wider than usual, as the silhouette may be only a part of them
_SAME, _FREE = 0.45, 0.85  # least IoU of the two outlines, and least share of the new one that is nobody else's
Looker = Callable[[UInt8Array, Mask], Individual]  # see `PersonClassifier.individual`


def with_individuals(keyframe: Keyframe, looker: Looker, probe: Prober, finder: Finder) -> Keyframe:
    """Redraw the silhouettes of the people in a keyframe, and correct their joints."""
    people = [*keyframe.detections]
    chosen = (each for each in people if each.label == PERSON and (each.score >= _SCORE or each.has_joints))
    for person in sorted((each for each in chosen if each.silhouette.sum() >= _CELLS), key=lambda x: -x.score)[:_MOST]:
        others = [each for each in people if each is not person and each.label == PERSON]
        square = square_of_silhouette(person, _ROOM)
        patches = int(np.clip(square.side * finder.scale / _PIXELS, *_PATCHES))
        look = looker(finder.crop(square, 3 * PATCH * patches), masks_in(square, person, others, CELLS * patches))
        if (outline := outline_of(look, square, person, finder.grid)) is not None:
            found = with_joints(redrawn(person, outline, others, finder), look.joints, square, outline, finder.grid)
            people[people.index(person)] = found if found.head is person.head else with_turn(found, probe, finder)
    return replace(keyframe, detections=tuple(people))


def is_distant(person: Detection, grid: tuple[int, int]) -> bool:
    """Whether somebody is so small that the segmenter may take a thing for them."""
    return max(cv2.boundingRect(person.silhouette.view(np.uint8))[2:]) < _TINY * min(grid)


def redrawn(person: Detection, outline: Detection, others: Sequence[Detection], finder: Finder) -> Detection:
    """Somebody with the outline of a close look, unless that shows something else."""
    both = united(person, outline)
    own = person.silhouette_in(both.box)
    is_kept = outline.silhouette_in(both.box) & (own | ~imaging.dilate(_silhouettes_in(both.box, others), 1.5))
    if (is_kept & own).sum() < _SAME * both.silhouette.sum() or is_kept.sum() < _FREE * outline.silhouette.sum():
        return person
    is_kept |= own & has_values(both.cells, DETAILS)
    return with_colours(
        united(person.as_fringe(), cropped(both.cells * is_kept, both.box, 0) or person), finder.picture
    )


def _silhouettes_in(box: Box, people: Sequence[Detection]) -> Mask:
    nobody = np.zeros((box[3] - box[1], box[2] - box[0]), bool)
    return np.asarray(np.any([nobody, *(each.silhouette_in(box) for each in people)], 0))


def masks_in(square: Square, person: Detection, others: Sequence[Detection], side: int) -> Mask:
    """(side, side, 2), the silhouette of somebody in an upright square, and those of all others."""
    (x, y), half = square.centre.astype(int).tolist(), round(square.side / 2)
    own = person.silhouette_in(box := (x - half, y - half, x + half, y + half))
    both = np.dstack([own, _silhouettes_in(box, others) & ~own]) * np.uint8(255)
    return (
        imaging.resize_image(square._replace(centre=square.centre - box[:2]).crop(both, 3 * side), (side, side)) > 100
    )


def outline_of(look: Individual, square: Square, person: Detection, grid: tuple[int, int]) -> Detection | None:
    """What a look at a square shows at a rough silhouette. Its score is DINOv2's probability of a person."""
    x, y = square.centre.astype(int).tolist()
    if (box := grown((x, y, x, y), round(square.side / 2), grid)) is None:
        return None
    own, local = person.silhouette_in(box), square._replace(centre=square.centre - box[:2])

    def on_grid(values: np.ndarray, flags: int = cv2.INTER_LINEAR) -> np.ndarray:
        return cv2.warpAffine(values, local.matrix(len(values)), own.shape[::-1], flags=flags)

    # Only a part of a cell need show somebody, or else distant people would have no limbs.
    new = attached(on_grid(imaging.dilate(look.outline, round(0.4 * len(look.outline) / square.side))) > 0, own)
    parts = on_grid(1 + look.maps.parts.argmax(2).astype(np.uint8), cv2.INTER_NEAREST)
    return cropped(parts * new, box, float(on_grid(look.maps.person)[new].mean())) if new.any() else None
