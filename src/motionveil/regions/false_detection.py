"""Tracks objects that were mistaken for people, so that they stay visible."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

import numpy as np

from .. import ops
from .._core.errors import OptionError
from .._core.types import Clip, DeviceFloats, Person
from ..people.body import occupied
from .kept_people import Pick, check_place, check_times
from .region import Derived, Region

_SHORT_SIDE = 144  # short side of the tracking grid, in cells
_DETECTED = 0.3  # opacity above which a cell counts as detected
_MARGIN = 2.0  # cells around the object that stay visible too
_GROWTH = 1.5  # maximum area growth per frame; more means it has merged with a nearby person


class FalseDetection(Derived):
    """Opacity 1 on a false detection of a region, selected by a point: `Difference(region, this)` leaves it visible.

    The connected component of the region's mask at the point is tracked by optical flow. It is hidden again from the
    next scene cut on, when it is lost, and as soon as a person may be next to it or behind it.

    Args:
        region: The region with the false detection.
        pick: The point, the time of the selection, and the time until which the object stays visible.

    Raises:
        OptionError: While streaming, if the region covers nothing at the point.

    Example:
        ```
        corrected = Difference(region, FalseDetection(region, Pick(320, 180, time=1.5)))
        ```
    """

    def __init__(self, region: Region, pick: Pick) -> None:
        check_times(pick)
        self.parts, self.pick = (region,), pick

    def __repr__(self) -> str:
        return f"FalseDetection({self.parts[0]!r}, {self.pick})"

    def derive(self, clips: Iterator[Clip], opacities: Sequence[Iterator[DeviceFloats]]) -> Iterator[DeviceFloats]:
        """Opacity (T, H, W) of each clip."""
        piece: ops.Mask | None = None
        false_people = set[int]()  # IDs of people detected on the object: the same false positive
        is_over = False
        for clip, opacity in zip(clips, *opacities, strict=True):
            size = (clip.frames.shape[1], clip.frames.shape[2])
            cell = max(1.0, min(size) / _SHORT_SIDE)
            small = (max(1, round(size[0] / cell)), max(1, round(size[1] / cell)))
            shown = []
            flows, people = (each or (None,) * len(clip) for each in (clip.flow_to_previous, clip.people))
            for covered, flow, present, time in zip(opacity, flows, people, clip.pts, strict=True):
                is_over = is_over or (self.pick.end is not None and time >= self.pick.end)
                if not is_over and (piece is not None or time >= self.pick.time):
                    found = ops.to_host(ops.resize_map(covered, small)) > _DETECTED
                    if piece is None:
                        check_place(self.pick, time, size)
                        piece = _piece_at(found, self.pick, cell)
                        false_people = {person.number for person in present or () if _touches([person], piece, cell)}
                    else:
                        piece = None if flow is None else _propagated(piece, found, flow)
                    others = [person for person in present or () if person.number not in false_people]
                    is_over = piece is None or _touches(others, piece, cell)
                mask = np.zeros(small, np.float32)
                if piece is not None and not is_over:
                    mask = ops.dilate(ops.as_float32(piece), _MARGIN)
                shown.append((2 * ops.resize_map(ops.to_device(mask, ops.device_of(covered)), size) - 1).clip(0, 1))
            yield ops.stack(shown)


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
