"""What looks the same from one keyframe to the next keeps its owner. The networks judge each keyframe anew.

Flow carries the silhouettes of neighbouring keyframes into this one, where they vote on each cell, as in label
propagation (Badrinarayanan et al., CVPR 2010). This decides only what is drawn: what was found stays as it is.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from typing import NamedTuple

import cv2
import numpy as np

from .. import imaging
from .._core.types import Float32Array, Mask
from ..scene.motion import grown, is_small, leads_outside, warped
from ..scene.scene import FRINGE, UNDRAWN, UNSEEN, Detection, Keyframe, cropped, slices, union
from .context import Step, with_context

_SECONDS, _SPACING = 1.0, 0.15  # before and after; and between two keyframes that vote, at least
_AGE = 0.7  # seconds in which a vote loses a factor of e
_DOUBT = 4.0  # factors of e that it loses in a step over a cell of the flow in which everything looks different
_GRAIN = 0.016  # distance between votes, relative to the root of the area of somebody


class _Voter(NamedTuple):
    """Another keyframe. maps: (h, w, 3) spanning the grid: the flow to it in cells, and the weight of its votes."""

    keyframe: Keyframe
    maps: Float32Array


def with_calm_outlines(keyframes: Iterable[Keyframe]) -> Iterator[Keyframe]:
    """Yield keyframes in which people are drawn where most votes put them, within the cover."""
    for (_, keyframe, _), near in with_context(map(Step.of, keyframes), _SECONDS):
        people = {each: each for each in keyframe.detections}
        if drawn := [each for each in people if _is_drawn(each) and not is_small(each)]:
            index = [each.keyframe for each in near].index(keyframe)
            voters, covered = [*_voters(near, index, 1), *_voters(near, index, -1)], union(people, keyframe.grid)
            people |= {each: _elected(each, voters, covered) for each in drawn}
        yield replace(keyframe, detections=tuple(people.values()), unexplained=None)


def _is_drawn(person: Detection) -> bool:
    return bool(person.number and not person.is_glimpse and person.silhouette.any())


def _voters(near: Sequence[Step], index: int, way: int) -> Iterator[_Voter]:
    """Yield keyframes of the same shot before (way -1) or after (1) the one at an index."""
    now, grid, last = near[index].time, near[index].keyframe.grid, 0.0
    flow = np.zeros((*next((each.flows[0].shape[:2] for each in near if each.flows), (1, 1)), 2), np.float32)
    doubt, scale = np.zeros(flow.shape[:2], np.float32), np.divide(grid, flow.shape[:2], dtype=np.float32)[::-1]
    for other in range(index + way, len(near) if way > 0 else -1, way):
        later = near[max(other, other - way)]  # it holds what happened between the two
        if not later.flows:
            return
        onwards = flow + warped(later.flows[way < 0], flow)
        flow, doubt = onwards, doubt + warped(_unexplained(later), onwards if way > 0 else flow)
        if (age := abs(near[other].time - now)) - last >= _SPACING:
            weights, last = np.exp(-_DOUBT * doubt - np.float32(age / _AGE)) * ~leads_outside(flow), age
            yield _Voter(near[other].keyframe, np.dstack([flow * scale, weights]))


def _unexplained(step: Step) -> Float32Array:
    """The share of each cell of the flow that looks like nothing that flow brings from the keyframe before."""
    mask = step.keyframe.changed if step.keyframe.unexplained is None else step.keyframe.unexplained
    return cv2.resize(mask.astype(np.float32), step.flows[0].shape[1::-1], interpolation=cv2.INTER_AREA)


def _elected(person: Detection, voters: Sequence[_Voter], covered: Mask) -> Detection:
    """Somebody who is drawn in the cells of a cover (rows, columns) that they have in most keyframes."""
    size = float(np.sqrt(person.silhouette.sum()))
    if (box := grown(person.box, round(size / 2), covered.shape)) is None:
        return person
    own, is_own = person.within(box), person.silhouette_in(box)
    # Votes are cast at a lattice of places, which is as fine for somebody near as for somebody distant.
    shape = np.ceil(np.divide(own.shape, max(1.0, _GRAIN * size))).astype(int).tolist()
    places = imaging.resize_map(imaging.pixel_grid(*own.shape), shape) + np.array(box[:2], np.float32)
    balance = imaging.resize_map(np.where(is_own, np.float32(1), np.float32(-1)), shape).copy()
    parts = np.zeros(shape, np.uint8)
    for keyframe, maps in voters:
        for other in (each for each in keyframe.detections if each.track == person.track and _is_drawn(each)):
            scale = np.divide(maps.shape[:2], covered.shape, dtype=np.float32)[::-1]
            x, y, weights = cv2.split(imaging.sample(maps, (places + 0.5) * scale - 0.5))
            there = places + cv2.merge([x - other.left, y - other.top])
            theirs = cv2.remap(other.cells, there, None, cv2.INTER_NEAREST)
            theirs[theirs == FRINGE] = 0
            balance += np.where(theirs, weights, -weights) * (0.5 if other.is_assumed else 1)
            parts = np.where(parts, parts, theirs)
    parts = np.where(is_own, own, imaging.resize_map(imaging.nearest_values(parts), own.shape))
    is_drawn = (imaging.resize_map(imaging.smooth(balance, 0.8), own.shape) > 0) & covered[slices(box)] & (parts > 0)
    cells = np.select([is_own & ~is_drawn, is_drawn & ~is_own], [own + UNDRAWN, parts + UNSEEN], own)
    new = cropped(cells, box, 0)
    if new is None or not is_drawn.any():  # their landmarks are covered only with a figure
        return person
    return replace(person, left=new.left, top=new.top, cells=new.cells)
