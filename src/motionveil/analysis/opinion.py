"""What DINOv2 sees in a frame: bounds on the probability of a person, within which the segmenter draws outlines."""

from collections.abc import Sequence
from typing import Any, NamedTuple

import numpy as np

from .. import imaging
from .._core.types import Float32Array, Mask, UInt8Array
from ..networks.dinov2 import PersonMaps
from ..scene.motion import leads_outside, on_grid, warped
from ..scene.scene import FRINGE, HEAD, Box, slices

PATCHES = 448  # of a look at a whole frame
STALE = 0.02  # share of a place that must look different for DINOv2 to look at it again
_HEAD = 0.4  # probability of all parts of a head together from which a cell is labelled as one of them
_CLEAR = 0.9  # probability that a close look does not overrule
_UPRIGHT = 0.004  # share of a window that is counted as upright people, so that little evidence turns nothing


class Opinion(NamedTuple):
    """Maps (rows, columns) on the grid of the scene.

    Attributes:
        person: The probability of a person.
        bound: The most that it can be, given the uncertainty of outlines.
        alone: The probability of a person whose outline the segmenter may not know.
        parts: The value of the likeliest part, see `Detection.cells`.
        head: The probability of a head; the highest of all looks.
        up: (rows, columns, 2), see `PersonMaps`, weighted by the probability of a person.
        is_sharp: 1 where a close look has ruled out even small people, else 0.
        is_stale: 1 where it comes from other frames that looked different, else 0.
    """

    person: Float32Array
    bound: Float32Array
    alone: Float32Array
    parts: UInt8Array
    head: Float32Array
    up: Float32Array
    is_sharp: UInt8Array
    is_stale: UInt8Array

    @classmethod
    def of(cls, maps: PersonMaps, shape: tuple[int, ...]) -> Opinion:
        """The opinion of one look, on a grid of this shape."""
        is_head = (head := maps.parts[..., np.array(HEAD) - 1].sum(2))[..., None] > _HEAD
        parts = (1 + (maps.parts + is_head * np.isin(np.arange(1, FRINGE), HEAD)).argmax(2)).astype(np.uint8)
        person, bound = (imaging.resize_map(each, shape) for each in (maps.person, imaging.dilate(maps.person, 1)))
        up, nowhere = imaging.resize_map(maps.up * maps.person[..., None], shape), np.zeros(shape[:2], np.uint8)
        head = imaging.resize_map(imaging.dilate(head * maps.person, 1), shape)
        return cls(person, bound, person, imaging.resize_map(parts, shape), head, up, nowhere, nowhere)

    @classmethod
    def between(cls, sides: Sequence[tuple[Opinion, Float32Array]], other: Mask, new: Mask) -> Opinion:
        """The opinion on a frame, from those on two others with the flow to them. For the masks, see `Change`."""
        flows = [on_grid(flow, new.shape) for _, flow in sides]
        one, two = (opinion._warped(flow) for (opinion, _), flow in zip(sides, flows, strict=True))
        parts = np.where(one.person >= two.person, one.parts, two.parts)
        # A frame says nothing about whoever has left it, or has yet to enter.
        for side, opposite, flow in zip((one, two), (two, one), flows, strict=True):
            is_outside = leads_outside(flow)
            for own, theirs in ((side.person, opposite.person), (side.alone, opposite.alone)):
                np.maximum(own, theirs, out=own, where=is_outside)
        is_known = ~imaging.dilate(new, 6)
        return cls(
            np.minimum(one.person, two.person),
            np.where(is_known, np.maximum(one.bound, two.bound), np.float32(1)),
            np.minimum(one.alone, two.alone),
            parts,
            np.maximum(one.head, two.head),
            (one.up + two.up) * np.float32(0.5),
            one.is_sharp | two.is_sharp,
            (one.is_stale & two.is_stale) | other,
        )

    def _warped(self, flow: Float32Array) -> Opinion:
        fields: Any = (warped(each, flow, nearest=True) for each in self)
        return Opinion(*fields)

    @property
    def grid(self) -> tuple[int, int]:
        return self.person.shape[0], self.person.shape[1]

    @property
    def patch(self) -> float:
        """The side of a patch in cells, if this is the opinion on a whole frame."""
        return float(np.sqrt(self.person.size / PATCHES))

    def within(self, window: Box) -> Opinion:
        """Views of the maps in a window."""
        fields: Any = (each[slices(window)] for each in self)
        return Opinion(*fields)

    def renewed(self, new: Opinion, window: Box) -> Opinion:
        """A copy with a new opinion on a window."""
        fields: Any = (each.copy() for each in self)
        opinion = Opinion(*fields)
        for name in self._fields:
            getattr(opinion, name)[slices(window)] = getattr(new, name)
        return opinion

    def refreshed(self, new: Opinion) -> Opinion:
        """A new, coarser opinion with the heads of both, if any of this one is stale."""
        return new._replace(head=np.maximum(new.head, self.head)) if self.is_stale.any() else self

    def with_people_of(self, other: Opinion) -> Opinion:
        """A copy that also sees whomever another opinion on the same frame sees."""
        person, bound, alone = map(np.maximum, self[:3], other[:3], strict=False)
        parts = np.where(other.person > self.person, other.parts, self.parts)
        return self._replace(
            person=person, bound=bound, alone=alone, parts=parts, head=np.maximum(self.head, other.head)
        )

    def with_close_look(self, close: Opinion, window: Box, box: Box) -> Opinion:
        """A copy with the opinion on a window, in a box inside it. Whom the first look saw clearly, it keeps."""
        fields: Any = (each.copy() for each in self)
        opinion = Opinion(*fields)
        old, new = opinion.within(box), [each[slices(box, window)] for each in close]
        clear = old.person * (old.person >= _CLEAR)
        old.person[:], old.bound[:] = np.maximum(clear, new[0]), np.maximum(clear, new[1])
        old.parts[:], old.head[:] = new[3], np.maximum(old.head, new[4])
        return opinion

    def without(self, box: Box) -> Opinion:
        """A copy in which a close look has ruled out anybody new in a box."""
        person, bound, alone, is_sharp = self.person.copy(), self.bound.copy(), self.alone.copy(), self.is_sharp.copy()
        for each in (person[slices(box)], bound[slices(box)], alone[slices(box)]):
            each[each < _CLEAR] = 0
        is_sharp[slices(box)] = 1
        return self._replace(person=person, bound=bound, alone=alone, is_sharp=is_sharp)

    def turns(self, window: Box | None = None) -> Float32Array:
        """The shares (4,) of the people in a window who are turned clockwise by 0 to 3 quarters."""
        sine, cosine = (self.up if window is None else self.up[slices(window)])[::3, ::3].reshape(-1, 2).T
        quarters = np.rint(np.arctan2(sine, cosine) / (np.pi / 2)).astype(int) % 4
        masses = np.bincount(quarters, sine**2 + cosine**2, 4)
        masses[0] += _UPRIGHT * len(sine)
        return np.asarray(masses / masses.sum(), np.float32)
