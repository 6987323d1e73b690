"""The vote on each cell, as in label propagation (Badrinarayanan et al., CVPR 2010). It decides only what is drawn."""

from collections.abc import Container, Sequence
from dataclasses import replace

import cv2
import numpy as np

from ... import imaging
from ..._core.types import Float32Array, Mask, UInt8Array
from ...scene.motion import grown
from ...scene.scene import FRINGE, UNDRAWN, UNSEEN, Detection, cropped, slices
from .voters import Voter

_GRAIN = 0.016  # distance between votes, relative to the root of the area of somebody
_TRAVEL = 0.8  # over which they lose a factor of e, in the same unit


def with_calm_outline(person: Detection, voters: Sequence[Voter], covered: Mask, rivals: Container[int]) -> Detection:
    """Somebody who is drawn in the cells of a cover (rows, columns) that they have in most keyframes.

    rivals: the tracks that have a figure now. A vote for any other owner is void, or a limb would be nobody's.
    """
    size = float(np.sqrt(person.silhouette.sum()))
    if (box := grown(person.box, round(size / 2), covered.shape)) is None:
        return person
    own, is_own = person.within(box), person.silhouette_in(box)
    # Votes are cast at a lattice of places, which is as fine for somebody near as for somebody distant.
    shape = np.ceil(np.divide(own.shape, max(1.0, _GRAIN * size))).astype(int).tolist()
    places = imaging.resize_map(imaging.pixel_grid(*own.shape), shape) + np.array(box[:2], np.float32)
    balance = imaging.resize_map(np.where(is_own, np.float32(1), np.float32(-1)), shape).copy()
    parts = np.zeros(shape, np.uint8)
    for voter in voters:
        if (other := voter.people.get(person.track)) is not None:
            flow, logs = voter.at(places, _TRAVEL * size)
            theirs, weights = _parts_at(other, places + flow), np.exp(logs) * (0.5 if other.is_assumed else 1)
            gone = [_parts_at(each, places + flow) for key, each in voter.people.items() if key not in rivals]
            balance += np.where(theirs, weights, -weights * ~np.any(gone, 0))
            parts = np.where(parts, parts, theirs)
    parts = np.where(is_own, own, imaging.resize_map(imaging.nearest_values(parts), own.shape))
    is_elected = (imaging.resize_map(imaging.smooth(balance, 0.8), own.shape) > 0) & covered[slices(box)] & (parts > 0)
    cells = np.select([is_own & ~is_elected, is_elected & ~is_own], [own + UNDRAWN, parts + UNSEEN], own)
    new = cropped(cells, box, 0)
    if new is None or not is_elected.any():  # their landmarks are covered only with a figure
        return person
    return replace(person, left=new.left, top=new.top, cells=new.cells)


def _parts_at(person: Detection, places: Float32Array) -> UInt8Array:
    """The parts (n, m) of a silhouette at places (n, m, 2); 0 beyond it."""
    parts = cv2.remap(person.cells, cv2.subtract(places, (person.left, person.top, 0, 0)), None, cv2.INTER_NEAREST)
    return np.asarray(parts * (parts != FRINGE))
