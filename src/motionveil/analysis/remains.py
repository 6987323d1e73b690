"""What a keyframe lacks of the cover before and after it. It joins the fringe, so no figure changes.

Other frames have the covers of two keyframes. With its own alone, each keyframe would be a flash of something else.
And a limb that moves on, and looks the same, does not turn into background when the networks lose it.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import pairwise
from typing import NamedTuple

import cv2
import numpy as np

from .. import imaging
from .._core.types import Float32Array, Mask
from ..scene.context import with_context
from ..scene.motion import displacements, is_small, leads_outside, moved, warped
from ..scene.scene import FRINGE, PERSON, Detection, Keyframe, cropped, union, united, whole

_CONTEXT = 1.0  # seconds before and after; keyframes are nearer than that, even if nothing moves
_SECONDS = 0.25  # for which a limb is followed; over more, flow drags the background along
_SCORE = 0.55  # from which a silhouette is trusted
_RIM, _AREA = 3, 25  # cells by which flow may miss an outline, and the least that a limb has beyond them
_MOVING = 0.2  # least share of it that changes


class _Step(NamedTuple):
    """A keyframe.

    Attributes:
        tracks: (rows, columns), those of the trusted silhouettes; 0 elsewhere.
        flows: To the keyframe before, and from there; none at a cut.
        is_alike: The cells that look as they did in that one.
    """

    time: float
    keyframe: Keyframe
    tracks: Float32Array
    flows: tuple[Float32Array, ...]
    is_alike: Mask


def with_remains(keyframes: Iterable[Keyframe]) -> Iterator[Keyframe]:
    """Yield keyframes with both added. This is the last use of `Keyframe.unexplained`."""
    for now, near in with_context(map(_step, keyframes), _CONTEXT):
        keyframe, index = now.keyframe, [each.keyframe for each in near].index(now.keyframe)
        tracks = np.maximum(_carried(near[index::-1]), _carried(near[index:], backwards=True))
        changes = [each.keyframe.changed for each in near[index : index + 2] if each.flows]
        people = [*keyframe.detections]
        taken = union(people, keyframe.grid) | (False if keyframe.held is None else keyframe.held[-1])
        gaps = _gaps(near[index - 1], now, near[index + 1], taken) if 0 < index < len(near) - 1 else ()
        for piece in (*gaps, *_limbs(tracks, changes, taken)):
            people = [united(each, piece) if each.track == piece.track else each for each in people]
        yield replace(keyframe, detections=tuple(people), unexplained=None)


def _step(keyframe: Keyframe) -> _Step:
    tracks = np.zeros(keyframe.grid, np.float32)
    for person in (each for each in keyframe.detections if each.number and each.score >= _SCORE):
        if not person.is_assumed:
            tracks[person.silhouette_in(whole(keyframe.grid))] = person.track
    if keyframe.flows is None or keyframe.unexplained is None:
        return _Step(keyframe.time, keyframe, tracks, (), np.zeros(keyframe.grid, bool))
    to_first, to_last = displacements(keyframe.flows)
    return _Step(keyframe.time, keyframe, tracks, (to_first[-1], to_last[0]), ~keyframe.unexplained)


def _gaps(before: _Step, now: _Step, after: _Step, taken: Mask) -> Iterator[Detection]:
    """Yield for each person the cells that are covered before and after a keyframe, and not taken in it."""
    grid = now.keyframe.grid

    def people(step: _Step, flow: Float32Array) -> Iterator[Detection]:
        found = (each for each in step.keyframe.detections if each.label == PERSON and not is_small(each))
        return (moved(each, flow, grid) for each in found)

    if now.flows and after.flows:
        bare = Detection(0, 0, (union(people(after, after.flows[1]), grid) & ~taken) * np.uint8(FRINGE), 0)
        for person in people(before, now.flows[0]):
            if gap := cropped(bare.within(person.box) * (person.cells > 0), person.box, 0):
                yield replace(gap, track=person.track)


def _carried(steps: Sequence[_Step], *, backwards: bool = False) -> Float32Array:
    """The tracks that flow brings into the first of these keyframes from the others."""
    tracks = np.zeros_like(steps[0].tracks)
    for last, now in pairwise(each for each in steps[::-1] if abs(each.time - steps[0].time) <= _SECONDS):
        later, tracks = last if backwards else now, np.where(last.tracks, last.tracks, tracks)
        if not (later.flows and tracks.any()):
            tracks[:] = 0
        elif backwards:
            tracks = _moved(tracks * later.is_alike, later.flows[1])
        else:
            tracks = _moved(tracks, later.flows[0]) * later.is_alike
    return tracks


def _moved(tracks: Float32Array, flow: Float32Array) -> Float32Array:
    is_inside = imaging.resize_map(leads_outside(flow).view(np.uint8), tracks.shape) == 0
    return warped(tracks, flow, nearest=True) * is_inside


def _limbs(tracks: Float32Array, changes: Sequence[Mask], taken: Mask) -> Iterator[Detection]:
    """Yield the pieces of carried tracks that stick out of the cover, and change both before and after a keyframe."""
    bare = (tracks > 0) & ~imaging.dilate(taken, _RIM)
    pieces = imaging.components(cv2.morphologyEx(bare.view(np.uint8), cv2.MORPH_OPEN, np.ones((3, 3))) > 0)
    for piece in (pieces == number for number in np.flatnonzero(np.bincount(pieces[pieces > 0]) >= _AREA)):
        # If the camera travels, the background changes too.
        is_moving = all(each[piece].mean() >= _MOVING + 2 * each[~taken].mean() for each in changes)
        if is_moving and (imaging.dilate(piece, 2 * _RIM) & taken).any():
            cells = (imaging.dilate(piece, _RIM) & ~taken) * np.uint8(FRINGE)
            if limb := cropped(cells, whole(taken.shape), 0):
                yield replace(limb, track=int(np.quantile(tracks[piece], 0.5, method="nearest")))
