"""Exact outlines, from a close look at each person. The segmenter's are blobs without shins or arms.

It follows tracking. What somebody loses stays covered as fringe. Heads and hands lose nothing.
"""

from collections.abc import Callable, Sequence
from dataclasses import replace

import cv2
import numpy as np

from .. import imaging
from .._core.types import Float32Array, Mask, UInt8Array
from ..networks.dinov2 import CONTOUR_CELLS, CONTOUR_PIXELS, PersonMaps
from ..networks.landmarks import Square
from ..scene.motion import grown
from ..scene.scene import PERSON, Box, Detection, Keyframe, cropped, has_values, united
from .instances import DETAILS, attached
from .landmarks import Finder, shows_legs, with_colours
from .people import is_cut_off
from .squares import square_of_silhouette

_MOST = 24  # people in a frame who get a close look, the most certain first
_CELLS, _SCORE = 12, 0.4  # their least area and score
_TINY, _SMALL, _LARGE = 0.12, 0.4, 0.9  # lengths, relative to the short side
_ROOM = 8  # cells by which a close look is wider than usual, as the silhouette may be only a part of them
_SAME, _FREE = 0.45, 0.85  # least IoU of the two outlines, and least share of the new one that is nobody else's
Outliner = Callable[[UInt8Array, Mask], tuple[Float32Array, PersonMaps]]  # see `PersonClassifier.contour`


def with_contours(keyframe: Keyframe, outliner: Outliner, finder: Finder) -> Keyframe:
    """Redraw the silhouettes of those who are small, or have no joints."""
    people = [*keyframe.detections]
    rough = (each for each in people if _is_rough(each, finder.grid))
    for person in sorted(rough, key=lambda each: -each.score)[:_MOST]:
        others = [each for each in people if each is not person and each.label == PERSON]
        people[people.index(person)] = redrawn(person, others, outliner, finder)
    return replace(keyframe, detections=tuple(people))


def is_distant(person: Detection, grid: tuple[int, int]) -> bool:
    """Whether somebody is so small that a close look outlines them better than the pose network does."""
    return max(cv2.boundingRect(person.silhouette.view(np.uint8))[2:]) < _SMALL * min(grid)


def _is_rough(person: Detection, grid: tuple[int, int]) -> bool:
    """Of those who are seen only in part, a close look knows no more than the other networks."""
    area, length = int(person.silhouette.sum()), max(person.cells.shape) / min(grid)
    is_whole = shows_legs(person) and length < _LARGE
    may_gain = length < _TINY or (is_whole and (is_distant(person, grid) or not person.has_joints))
    return person.label == PERSON and person.score >= _SCORE and area >= _CELLS and bool(may_gain)


def redrawn(person: Detection, others: Sequence[Detection], outliner: Outliner, finder: Finder) -> Detection:
    """Somebody with the outline of a close look, unless that shows something else. It fails at the frame's edge."""
    if is_cut_off(person, finder.grid) or (found := outlined(person, others, outliner, finder)) is None:
        return person
    both = united(person, found)
    own = person.silhouette_in(both.box)
    is_kept = found.silhouette_in(both.box) & (own | ~imaging.dilate(_silhouettes_in(both.box, others), 1.5))
    if (is_kept & own).sum() < _SAME * both.silhouette.sum() or is_kept.sum() < _FREE * found.silhouette.sum():
        return person
    is_kept |= own & has_values(both.cells, DETAILS)
    return with_colours(
        united(person.as_fringe(), cropped(both.cells * is_kept, both.box, 0) or person), finder.picture
    )


def _silhouettes_in(box: Box, people: Sequence[Detection]) -> Mask:
    nobody = np.zeros((box[3] - box[1], box[2] - box[0]), bool)
    return np.asarray(np.any([nobody, *(each.silhouette_in(box) for each in people)], 0))


def masks_in(square: Square, person: Detection, others: Sequence[Detection]) -> Mask:
    """(72, 72, 2), the silhouette of somebody in an upright square, and those of all others."""
    (x, y), half = square.centre.astype(int).tolist(), round(square.side / 2)
    own = person.silhouette_in(box := (x - half, y - half, x + half, y + half))
    both = np.dstack([own, _silhouettes_in(box, others) & ~own]).view(np.uint8)
    return square._replace(centre=square.centre - box[:2]).crop(both, CONTOUR_CELLS) > 0


def outlined(person: Detection, others: Sequence[Detection], outliner: Outliner, finder: Finder) -> Detection | None:
    """What a close look shows at a rough silhouette. Its score is DINOv2's probability of a person."""
    centre = (square := square_of_silhouette(person, _ROOM)).centre
    x, y = centre.astype(int).tolist()
    if (box := grown((x, y, x, y), round(square.side / 2), finder.grid)) is None:
        return None
    own, local = person.silhouette_in(box), square._replace(centre=centre - box[:2])
    logits, maps = outliner(finder.crop(square, 3 * CONTOUR_PIXELS), masks_in(square, person, others))

    def on_grid(values: np.ndarray, flags: int = cv2.INTER_LINEAR) -> np.ndarray:
        return cv2.warpAffine(values, local.matrix(len(values)), own.shape[::-1], flags=flags)

    # Only a part of a cell need show somebody, or else distant people would have no limbs.
    new = attached(on_grid(imaging.dilate(logits, round(0.4 * len(logits) / square.side))) > 0, own)
    parts = on_grid(1 + maps.parts.argmax(2).astype(np.uint8), cv2.INTER_NEAREST)
    return cropped(parts * new, box, float(on_grid(maps.person)[new].mean())) if new.any() else None
