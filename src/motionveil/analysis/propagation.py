"""Finds those who have merged with a neighbour. Their colours and their last place guide a close look.

This is mask propagation (Perazzi et al., CVPR 2017). No cell loses its cover or an owner. Those whom flow has
followed are left to `separated`: in a hug, their places give calmer shapes than their colours.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from copy import copy
from dataclasses import replace
from typing import NamedTuple

import numpy as np

from .. import imaging
from .._core.types import Float32Array, Mask
from ..scene.motion import flow_across, is_small, shift_of
from ..scene.scene import (
    FRINGE,
    HEAD,
    PERSON,
    Detection,
    Keyframe,
    cropped,
    has_values,
    shared_cells,
    slices,
    united,
    whole,
)
from .contours import Outliner, is_distant, outlined, redrawn
from .landmarks import Finder, colour_bins, with_colours
from .merging import divided_by_place, with_landmarks_in
from .plausibility import has_face, with_covered, without_joints
from .tracking import Tracker, are_at_one_depth, length_of, similarity, untracked
from .tuning import NOISE, Tuning

_MOST, _SECONDS = 4, 1.0  # people who are looked for in a keyframe, and for how long; errors add up
_RARE = 0.002  # probability of a colour that somebody has not shown
_SHARED = 1.2  # log of the odds up to which both have a colour, such as that of hair or jeans
_SLIP = 0.1  # by which flow misplaces them, relative to the root of their area
_RIM = 0.03  # half of that by which two outlines differ, in the same unit
_SIZES = 0.5, 1.6  # the range of their area, relative to the last one that is known
_INSIDE = 0.3  # least share of them that lies in the neighbour
_VISIBLE = 0.25  # least share of both that is theirs; a sliver would creep onto the neighbour
_LOSS = 0.02  # of its similarity to itself, at most, that the neighbour suffers without them
_CRUMB = 0.15  # least share of them in a piece


class _Known(NamedTuple):
    """When somebody was last detected with joints or a face, and their area then in cells."""

    time: float
    area: int


class Propagation:
    """The silhouettes of one video. Call it with each keyframe in turn."""

    def __init__(self, outliner: Outliner, tuning: Tuning) -> None:
        self._outliner, self._tuning, self._tracker = outliner, tuning, Tracker(tuning)
        self._seen, self._known = set[int](), dict[int, _Known]()

    def __call__(self, keyframe: Keyframe, finder: Finder) -> Keyframe:
        """A tracked keyframe in which those who have merged have a silhouette each, if they can be recognised."""
        keyframe = copy(self._tracker)(untracked(keyframe))  # the tracks go on from the result, not from this trial
        found = {each.track: each for each in keyframe.detections}
        self._known = {key: each for key, each in self._known.items() if keyframe.time - each.time <= _SECONDS}
        before = [each for each in self._tracker.expected if each.colours is not None and each.silhouette.any()]
        lost = [each.track for each in before if each.track in (self._seen & {*self._known}) - {*found}]
        if lost and found and (flow := flow_across(keyframe, backwards=False)) is not None:
            expected = {each.track: each.shifted(*shift_of(each, flow, keyframe.grid)) for each in before}
            for key in lost[:_MOST]:
                found |= {each.track: each for each in self._divided(key, found, expected, finder)}
        for each in (each for each in keyframe.detections if found[each.track] is each):
            if each.score >= self._tuning.convincing and (each.has_joints or has_face(each)):
                self._known[each.track] = _Known(keyframe.time, int(each.silhouette.sum()))
        self._seen = {*found}
        # If tracks learnt their colours from a division, it would drift from the two people to dark and light.
        usual = {each.track: each.colours for each in before if found.get(each.track) not in keyframe.detections}
        learnt = (replace(each, colours=usual.get(key, each.colours)) for key, each in found.items())
        self._tracker(replace(keyframe, detections=tuple(learnt)))
        return replace(keyframe, detections=tuple(found.values()))

    def _divided(
        self, key: int, found: Mapping[int, Detection], expected: Mapping[int, Detection], finder: Finder
    ) -> Sequence[Detection]:
        """Somebody who is lost, and the rest of the detection in which they are; or nothing."""
        lost = expected[key]
        host = max(found.values(), key=lambda each: (each.label == PERSON, _share_in(each, lost)))
        former, is_near = expected.get(host.track), are_at_one_depth(length_of(host.box), length_of(lost.box))
        if former is None or not (is_near and shared_cells(host, lost)):
            return ()
        if similarity(lost.colours, former.colours) >= self._tuning.same_colours:  # they must count as `Track.rivals`
            return ()
        if not is_small(lost) and divided_by_place(lost, found, expected, self._tuning):
            return ()
        others = [each for each in found.values() if each is not host and each.label == PERSON]
        odds = _log_odds(host, lost, former, finder)
        if (new := self._recognised(lost, host, odds, others, finder)) is None:
            return ()
        theirs = _with_rim(new.silhouette_in(host.box), host.silhouette)
        rest = with_colours(replace(host, cells=np.where(theirs, np.uint8(FRINGE), host.cells)), finder.picture)
        # If they are hidden, what resembles them is a part of the host, who is less like themselves without it.
        gain = similarity(rest.colours, former.colours) - similarity(host.colours, former.colours)
        if rest.silhouette.sum() < _SIZES[0] * former.silhouette.sum() or gain < -_LOSS:
            return ()
        piece = united(united(_only(host, theirs), new), _only(lost, lost.silhouette).as_fringe())
        piece = cropped(piece.within(whole(finder.grid)), whole(finder.grid), min(host.score, lost.score)) or new
        if has_values(piece.cells, HEAD).sum() < self._tuning.sliver * has_values(lost.cells, HEAD).sum():
            return ()  # while they are missing, the last place of their head stays covered
        piece, rest = _with_landmarks(replace(piece, track=key, colours=new.colours), rest, host, finder.grid)
        is_exact = rest.has_joints and not is_distant(rest, finder.grid)
        return piece, rest if is_exact else redrawn(rest, [piece, *others], self._outliner, finder)

    def _recognised(
        self, lost: Detection, host: Detection, odds: Float32Array, others: Sequence[Detection], finder: Finder
    ) -> Detection | None:
        """The outline of somebody in a host, if it has their size and colours. odds: see `_log_odds`."""
        least, most = np.multiply(_SIZES, self._known[lost.track].area)
        least = max(least, _VISIBLE * host.silhouette.sum())
        guess = _only(host, odds > 0)
        if not is_small(lost):  # the host may lack a part of them
            guess = united(guess, _only(lost, ~host.silhouette_in(lost.box)))
        is_enough = guess.silhouette.sum() > least
        if not (new := is_enough and outlined(guess, [_only(host, odds < 0), *others], self._outliner, finder)):
            return None
        pieces = imaging.components(new.silhouette & ~_only(host, odds < -1).silhouette_in(new.box))
        new = _only(new, (pieces > 0) & (np.bincount(pieces.ravel()) > _CRUMB * new.silhouette.sum())[pieces])
        if new.score < 0.5 or not least < new.silhouette.sum() < most:
            return None
        new = with_colours(new, finder.picture)
        is_inside = _share_in(host, new) >= _INSIDE > sum(_share_in(each, new) for each in others)
        return new if is_inside and similarity(new.colours, lost.colours) >= self._tuning.same_colours else None


def _log_odds(host: Detection, one: Detection, two: Detection, finder: Finder) -> Float32Array:
    """(h, w), that each cell of a host shows the first of two people, given their colours and expected places."""
    size, bins = float(np.sqrt(one.silhouette.sum())), colour_bins(finder.picture[slices(host.box)])
    first, second = (np.log(np.array(each.colours) ** 2 + _RARE)[bins] * host.silhouette for each in (one, two))
    near, far = (imaging.distance_transform(~each.silhouette_in(host.box)).clip(max=size) for each in (one, two))
    by_colour = 1.5 * (first - second - (first - second).clip(-_SHARED, _SHARED))
    return np.asarray(imaging.smooth(by_colour, 0.5 + 0.04 * size) + (far - near) / (_SLIP * size + NOISE))


def _with_rim(piece: Mask, both: Mask) -> Mask:
    """A piece of a mask (h, w), with what is left of the mask along it and is too thin to be anybody else."""
    radius, distance = 1 + _RIM * np.sqrt(piece.sum()), imaging.distance_transform
    is_thin = distance(distance(np.pad(both & ~piece, 1))[1:-1, 1:-1] <= radius) > 1.5 * radius
    return np.asarray(both & (piece | (is_thin & (distance(~piece) <= 2.5 * radius))))


def _with_landmarks(piece: Detection, rest: Detection, host: Detection, grid: tuple[int, int]) -> Sequence[Detection]:
    """The two parts of a host with its landmarks. Those that are a mix of both people are only covered."""
    pair = (with_landmarks_in(each, host, each.silhouette_in(host.box) & host.silhouette) for each in (piece, rest))
    piece, rest = (without_joints(each) if each.has_joints and each.head is None else each for each in pair)
    if piece.keypoints is not host.keypoints and rest.keypoints is not host.keypoints:
        rest = replace(with_covered(rest, host.doubted, None, grid), doubted=host.keypoints)
    return piece, replace(rest, head=host.head) if piece.head is None and rest.head is None else rest


def _only(person: Detection, mask: Mask) -> Detection:
    return replace(person, cells=person.cells * mask)


def _share_in(host: Detection, person: Detection) -> float:
    return float(host.silhouette_in(person.box)[person.silhouette].mean())
