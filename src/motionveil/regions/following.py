"""Covers people while the network misses them: for `Coverage.hold` seconds after a detection, and for
`Coverage.look_back` seconds before the first one.

Each connected component of the mask of a keyframe is a piece. A piece that the next keyframe misses is tracked: it
moves as a whole, by the median optical flow inside it, and stays covered. All maps are small arrays in host memory.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from fractions import Fraction
from typing import Any, NamedTuple

import numpy as np
import numpy.typing as npt

from .. import ops
from .._core.types import DeviceFloats, Float32Array, UInt8Array
from ..detection.templates import Cells
from ..ops import Mask

Labels = npt.NDArray[np.int32]

COVERED = 0.5  # opacity threshold for a detection
_MISSED = 0.4  # fraction of a piece that must be uncovered for it to count as missed
_MISSED_WHOLE = 0.65  # the same for a whole person to be tracked; of the others, the missed parts are
# The depth of a mask is the maximum distance of its cells from its edge.
_LIMB_DEPTH = 0.0125  # minimum depth of a missed limb, relative to the short side; thinner parts are caused by motion
_BODY_DEPTH = 0.03  # the same for a new person who merges with another piece
_COMPACT = 0.33  # and relative to the root of its area; crescents are caused by the motion of the known person
_SMALLEST = 2  # minimum size of a tracked piece, in cells
_FAINT = 0.08  # minimum mean saliency of a missed part; below this, the limb has moved away
_REPORT_AFTER = Fraction(3, 10)  # seconds for which a person must be missed before this is reported
_LISTED = 8  # maximum number of moments in a message


@dataclass(frozen=True)
class Doubt:
    """A moment flagged for review: the network lost a person it had detected, or someone who should stay visible was
    hidden.

    Attributes:
        time: Seconds on the source's clock at which they were first missed or hidden.
        box: (left, top, width, height) in pixels of the frame: their assumed position, which is covered.
        message: What happened, for the user; None if they were missed.
    """

    time: Fraction
    box: tuple[int, int, int, int]
    message: str | None = None


def doubt_messages(name: str, doubts: Sequence[Doubt]) -> list[str]:
    """Messages for the user that list the moments to review. name: the name of the source."""
    messages = [f"{name}: {doubt.message}" for doubt in doubts if doubt.message is not None]
    if len(messages) > _LISTED:
        messages[_LISTED:] = [f"{name}: {len(messages) - _LISTED} more such moments"]
    seconds = list(dict.fromkeys(f"{float(doubt.time):.1f}" for doubt in doubts if doubt.message is None))
    if seconds:
        more = f" and {len(seconds) - _LISTED} more" if len(seconds) > _LISTED else ""
        messages.append(
            f"{name}: check the result at {', '.join(seconds[:_LISTED])}{more} s, where a person who had been found "
            "was missed, and covered at their assumed position"
        )
    return messages


class Detections(NamedTuple):
    """The detections in a keyframe. All but `opacity` and `parts` are in host memory.

    Attributes:
        opacity: (h, w) float32 in [0, 1].
        saliency: (h, w) float32, from which the opacity was computed.
        people: (h, w), the number of the piece that each cell belongs to; 0 for none.
        heads: The same for heads.
        cells: The position of the cells in the frame.
        parts: Saliency of each `Part` but the first, (h, w, 7).
        usual: (h, w), 1 where the normal resolution suffices for a detection; None if no other resolution was used.
    """

    opacity: DeviceFloats
    saliency: Any  # on the host, except for plain coverage, where nobody is followed
    people: Labels
    heads: Labels
    cells: Cells
    parts: DeviceFloats
    usual: Labels | None = None


@dataclass
class Piece:
    """A tracked piece.

    Attributes:
        mask: (h, w), cropped to the piece.
        x: Column of its left edge in the frame, which need not be an integer.
        y: Row of its top edge.
        found: Time in seconds at which it was first missed.
        until: Time at which tracking ends.
        doubtful: Whether it is a whole person or a head, so that a miss is flagged for review.
    """

    mask: Mask
    x: float
    y: float
    found: Fraction
    until: Fraction
    doubtful: bool = False

    @classmethod
    def of(cls, mask: Mask, found: Fraction, until: Fraction, *, doubtful: bool = False) -> Piece:
        """Create a piece from a non-empty mask (h, w) of the whole frame."""
        rows, columns = ops.box_of(mask)
        return cls(mask[rows, columns].copy(), columns.start, rows.start, found, until, doubtful)

    def within(self, values: npt.NDArray[Any], x: float = 0.0, y: float = 0.0) -> tuple[npt.NDArray[Any], Mask]:
        """Crop a map (h, w, ...) to the piece, displaced by (x, y), and the mask of the piece to the map."""
        left, top = round(self.x + x), round(self.y + y)
        height, width = self.mask.shape
        part = values[max(0, top) : max(0, top + height), max(0, left) : max(0, left + width)]
        return part, self.mask[max(0, -top) :, max(0, -left) :][: part.shape[0], : part.shape[1]]

    def draw(self, opacity: Float32Array) -> None:
        """Set the opacity (h, w) to 1 inside the piece."""
        part, mask = self.within(opacity)
        part[mask] = 1

    def is_missed_in(self, opacity: Float32Array) -> bool:
        """Whether an opacity map covers too little of the piece. False if the piece has left the frame."""
        part, mask = self.within(opacity)
        return float((part[mask] < COVERED).sum()) / max(1, int(self.mask.sum())) > _MISSED

    def forward(self, flow: Float32Array) -> None:
        """Advance to the next frame, given the flow from that frame to this one."""
        x, y = self._moved(flow, *self._moved(flow, 0.0, 0.0, -1), -1)
        self.x, self.y = self.x + x, self.y + y

    def backward(self, flow: Float32Array) -> None:
        """Go back to the previous frame, given the flow from this frame to it."""
        x, y = self._moved(flow, 0.0, 0.0, 1)
        self.x, self.y = self.x + x, self.y + y

    def _moved(self, flow: Float32Array, x: float, y: float, sign: int) -> tuple[float, float]:
        part, mask = self.within(flow, x, y)
        if not mask.any():
            return 0.0, 0.0
        across, down = ops.medians(part[mask].T)[:, 0]
        return sign * float(across), sign * float(down)


def missed(
    people: Labels, heads: Labels, now: Float32Array, saliency: Float32Array, found: Fraction, *, hold: float
) -> list[Piece]:
    """Find the pieces that a keyframe misses.

    Whole people and heads are tracked for `hold` seconds. A part of a person may be background that a limb has moved
    away from. It is tracked for a quarter of that, and only if it is thick and still has some saliency.

    Args:
        people: The pieces of the last keyframe, moved to their current positions, see `Detections`.
        heads: The same for heads.
        now: Opacity of the keyframe, (h, w).
        saliency: Saliency of the keyframe, (h, w).
        found: Time of the keyframe in seconds.
        hold: See `Coverage`.
    """
    uncovered = now < COVERED
    whole, part = (found + Fraction(time).limit_denominator(10_000) for time in (hold, hold / 4))
    kinds = (heads, _MISSED), (people, _MISSED_WHOLE)
    masks = [labels == number for labels, least in kinds for number in _missed_labels(labels, uncovered, least)]
    pieces = [Piece.of(mask, found, whole, doubtful=True) for mask in masks]
    rest = (people > 0) & uncovered & ~np.any([np.zeros(uncovered.shape, bool), *masks], axis=0)
    limbs = _thick(rest, _LIMB_DEPTH, ops.depth(rest))
    return pieces + [Piece.of(mask, found, part) for mask in limbs if saliency[mask].mean() >= _FAINT]


def appeared(labels: Labels, before: Float32Array, now: Fraction) -> list[Piece]:
    """Find the pieces of a keyframe that are new: they were not covered `before` (opacity, (h, w)).

    A new person next to a known one belongs to the same piece. Thick and compact parts that are new count as well.
    """
    uncovered = before < COVERED
    numbers = _missed_labels(labels, uncovered, _MISSED)
    masks = [labels == number for number in numbers]
    rest = (labels > 0) & uncovered & ~np.isin(labels, numbers)
    depth = ops.depth(rest)
    masks += [mask for mask in _thick(rest, _BODY_DEPTH, depth) if depth[mask].max() >= _COMPACT * mask.sum() ** 0.5]
    return [Piece.of(mask, now, now) for mask in masks]


def _missed_labels(labels: Labels, uncovered: Mask, least: float) -> npt.NDArray[np.intp]:
    """The numbers of the labelled pieces of which more than a fraction `least` lies in a mask of uncovered cells."""
    sizes = np.bincount(labels.ravel())
    num_uncovered = np.bincount(labels[uncovered].ravel(), minlength=len(sizes))
    return np.flatnonzero((sizes[1:] >= _SMALLEST) & (num_uncovered[1:] > least * sizes[1:])) + 1


def _thick(mask: Mask, share: float, depth: Float32Array) -> list[Mask]:
    """The components of a mask whose depth reaches two cells, and `share` of the short side of the frame."""
    thick = depth >= max(2.0, share * min(mask.shape))
    if not thick.any():
        return []
    _, numbers = ops.pieces(mask)
    return [numbers == number for number in np.unique(numbers[thick])]


@dataclass
class PendingFrame:
    """A frame whose opacity may still be extended by later detections. All maps are on the grid of `cells`.

    flow, what: see `Clip`. size: (height, width) of the frame.
    """

    opacity: Any  # `DeviceFloats`, until `Following.advance` moves it to the host; so is the flow
    flow: Any | None
    pts: Fraction
    cells: Cells
    size: tuple[int, int]
    what: UInt8Array | None


class Following:
    """Covers missed people in one video. Call `advance` for each group of frames.

    hold, look_back: see `Coverage`. on_doubt: called with each flagged moment.
    """

    def __init__(self, hold: float, look_back: float, on_doubt: Callable[[Doubt], None] | None = None) -> None:
        self._hold, self._look_back, self._on_doubt = hold, look_back, on_doubt
        self._pieces: list[Piece] = []
        self._reported: set[int] = set()

    def advance(
        self,
        last: Detections,
        points: DeviceFloats | None,
        key: Detections,
        group: Sequence[PendingFrame],
        before: Sequence[PendingFrame],
    ) -> None:
        """Cover missed people in a group of frames that ends with a keyframe. Changes `opacity` of the frames.

        Args:
            last: The detections in the last keyframe.
            points: The position of each cell in the last keyframe, (h, w, 2); None after a cut.
            key: The detections in this keyframe.
            group: The frames of the group.
            before: Earlier frames, in which people who appear now are covered too.
        """
        now = group[-1].pts
        for frame in group:
            frame.opacity = np.array(ops.to_host(frame.opacity))
            if frame.flow is None:
                self._pieces = []
                continue
            frame.flow = ops.to_host(frame.flow)
            for piece in self._pieces:
                piece.forward(frame.flow)
                if frame.pts <= piece.until:
                    piece.draw(frame.opacity)
        found, saliency = ops.to_host(key.opacity), key.saliency
        earlier, fresh = np.zeros_like(found), list[Piece]()
        if points is not None:
            points = ops.to_host(points)
            people, heads = (ops.sample_numbers(labels, points) for labels in (last.people, last.heads))
            fresh = missed(people, heads, found, saliency, now, hold=self._hold)
            if last.usual is not None:
                # The next keyframe always misses people found only at full resolution, so don't flag them.
                usual = ops.sample_numbers(last.usual, points)
                for piece in fresh:
                    part, mask = piece.within(usual)
                    piece.doubtful = piece.doubtful and bool(part[mask].any())
            earlier = (people > 0).astype(np.float32)
        for piece in self._pieces:
            piece.draw(earlier)
        if self._look_back:
            self._cover_earlier(key, earlier, group, before)
        for piece in self._pieces:
            part, mask = piece.within(saliency)
            if piece.doubtful and mask.any() and float(part[mask].mean()) >= _FAINT:  # they may still be there
                piece.until = now + Fraction(self._hold).limit_denominator(10_000)
        self._pieces = [piece for piece in self._pieces if piece.until > now and piece.is_missed_in(found)] + fresh
        for piece in fresh:
            piece.draw(group[-1].opacity)
        self._report(group[-1])

    def _cover_earlier(
        self, key: Detections, earlier: Float32Array, group: Sequence[PendingFrame], before: Sequence[PendingFrame]
    ) -> None:
        """Track people who are new in a keyframe back in time, and cover them in the frames `before` the group."""
        now = group[-1].pts
        first = now - Fraction(self._look_back).limit_denominator(10_000)
        everything = [*before, *group]
        for piece in [*appeared(key.heads, earlier, now), *appeared(key.people, earlier, now)]:
            for index in range(len(everything) - 1, 0, -1):
                flow, frame = everything[index].flow, everything[index - 1]
                if flow is None or frame.pts < first:
                    break
                piece.backward(flow)
                if index - 1 < len(before):
                    if not piece.is_missed_in(frame.opacity):
                        break
                    piece.draw(frame.opacity)

    def _report(self, frame: PendingFrame) -> None:
        """Report each person who has been missed for `_REPORT_AFTER`, once."""
        self._reported &= {id(piece) for piece in self._pieces}
        for piece in self._pieces:
            if not piece.doubtful or id(piece) in self._reported or frame.pts - piece.found < _REPORT_AFTER:
                continue
            self._reported.add(id(piece))
            part, mask = piece.within(frame.opacity)
            if self._on_doubt is not None and mask.any():
                (height, width), (stride, offset) = part.shape, frame.cells
                x = round(offset.x + (max(0, round(piece.x)) - 0.5) * stride.x)
                y = round(offset.y + (max(0, round(piece.y)) - 0.5) * stride.y)
                box = (max(0, x), max(0, y), round(width * stride.x), round(height * stride.y))
                self._on_doubt(Doubt(piece.found, box))
