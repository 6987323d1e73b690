"""Tracks objects that were mistaken for people, so that they stay visible."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from fractions import Fraction

import numpy as np

from .. import ops
from .._core.errors import OptionError
from .._core.types import Clip, DeviceFloats, Person
from ..people.body import occupied
from .kept_people import Pick, check_place, check_times
from .region import Derived, Region, Seen, beside

_SHORT_SIDE = 144  # short side of the tracking grid, in cells
_DETECTED = 0.3  # opacity above which a cell counts as detected
_MARGIN = 2.0  # cells around the object that stay visible too
_GROWTH = 1.5  # maximum area growth per frame; more means it has merged with a nearby person


class Corrected(Derived):
    """A region without false detections, each of which is selected by a point.

    The connected component of the region's mask at the point is tracked by optical flow. It is hidden again from the
    next scene cut on, when it is lost, and as soon as a person may be next to it or behind it.

    Args:
        region: The region with the false detections.
        picks: For each, the point, the time of the selection, and the time until which the object stays visible.

    Raises:
        OptionError: While streaming, if the region covers nothing at a point.

    Example:
        ```
        without_statue = Corrected(region, Pick(320, 180, time=1.5))
        ```
    """

    def __init__(self, region: Region, *picks: Pick) -> None:
        for pick in picks:
            check_times(pick)
        self.parts, self.picks = (region,), picks

    def __repr__(self) -> str:
        return f"Corrected({', '.join(map(repr, (*self.parts, *self.picks)))})"

    def see(self, clips: Iterable[Clip]) -> Iterator[Seen]:
        objects = [_Object(pick) for pick in self.picks]
        for clip, found in beside(self.parts[0], clips):
            flows, people = clip.flow_to_previous or (None,) * len(clip), clip.people or ((),) * len(clip)
            opacities = []
            for covered, flow, present, time in zip(found.opacity, flows, people, clip.pts, strict=True):
                masks = [each.advance(covered, flow, present, time) for each in objects]
                opacities.append(covered * (1 - ops.greatest([0 * covered, *masks])))
            yield found._replace(opacity=ops.stack(opacities))


class _Object:
    """Tracks one false detection through one video."""

    def __init__(self, pick: Pick) -> None:
        self._pick, self._is_over = pick, False
        self._piece: ops.Mask | None = None
        self._false_people = set[int]()  # numbers of people detected on the object: the same false positive

    def advance(
        self, covered: DeviceFloats, flow: DeviceFloats | None, people: Sequence[Person], time: Fraction
    ) -> DeviceFloats:
        """Return the object's mask (H, W) in the next frame, given the opacity (H, W) of the region in it."""
        pick, size = self._pick, (covered.shape[0], covered.shape[1])
        if self._is_over or time < pick.time or (pick.end is not None and time >= pick.end):
            return 0 * covered
        cell = max(1.0, min(size) / _SHORT_SIDE)
        small = max(1, round(size[0] / cell)), max(1, round(size[1] / cell))
        found = ops.to_host(ops.resize_map(covered, small)) > _DETECTED
        if self._piece is None:
            check_place(pick, time, size)
            self._piece = _piece_at(found, pick, cell)
            self._false_people = {person.number for person in people if _touches([person], self._piece, cell)}
        else:
            self._piece = None if flow is None else _propagated(self._piece, found, flow)
        others = [person for person in people if person.number not in self._false_people]
        if self._piece is None or _touches(others, self._piece, cell):
            self._is_over = True
            return 0 * covered
        mask = ops.to_device(ops.dilate(ops.as_float32(self._piece), _MARGIN), ops.device_of(covered))
        return (2 * ops.resize_map(mask, size) - 1).clip(0, 1)


def _piece_at(found: ops.Mask, pick: Pick, cell: float) -> ops.Mask:
    """The connected component at a selected point."""
    _, pieces = ops.pieces(found)
    rows, columns = found.shape
    number = pieces[min(rows - 1, int(pick.y / cell)), min(columns - 1, int(pick.x / cell))]
    if number == 0:
        raise OptionError(f"nothing was found at {pick.place}, so that nothing needs to be left out there")
    return np.asarray(pieces == number)


def _propagated(piece: ops.Mask, found: ops.Mask, flow: DeviceFloats) -> ops.Mask | None:
    """The same component in the next frame; None if it is lost, or its area changes too much."""
    _, pieces = ops.pieces(found)
    flow = ops.to_host(ops.resize_flow(flow, (piece.shape[0], piece.shape[1])))
    before = ops.warp(ops.as_float32(piece), flow, border="zero") > 0.5
    own = np.unique(pieces[before & found])
    now = np.isin(pieces, own[own > 0])
    return now if 1 / _GROWTH < now.sum() / piece.sum() < _GROWTH else None


def _touches(people: Sequence[Person], piece: ops.Mask, cell: float) -> bool:
    """Whether any of these people overlaps with a component."""
    return bool((occupied(people, (piece.shape[0], piece.shape[1]), cell=cell) & piece).any())
