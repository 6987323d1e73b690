"""Follows each person's mask from their last clear view, while they are missed or touch somebody.

Networks that see one frame lose somebody who is half hidden, and merge those who touch.
SAM 2 remembers what belongs to whom. As in DEVA (Cheng et al., ICCV 2023), detections say who there is, and renew that
memory. No cell loses its cover or an owner, and heads and hands keep their names.
"""

from collections.abc import Callable, Iterable, Mapping
from copy import copy
from dataclasses import replace
from functools import cache
from itertools import combinations
from typing import NamedTuple

import numpy as np

from .. import imaging
from .._core.types import BODY_PARTS, Float32Array, Mask, UInt8Array
from ..networks.boxes import box_iou
from ..networks.dinov2 import PersonMaps
from ..networks.sam2 import Features, MaskTracker
from ..scene.motion import flow_across, grown, shift_of
from ..scene.scene import (
    FRINGE,
    PERSON,
    Box,
    Detection,
    Keyframe,
    cropped,
    has_values,
    shared_cells,
    silhouettes,
    slices,
    union,
    whole,
)
from .close_ups import is_close_up
from .heads import with_head
from .instances import DETAILS
from .landmarks import Finder, shows_legs, with_colours
from .merging import with_landmarks_in
from .opinion import Opinion
from .plausibility import has_face, with_covered, with_former_head, without_joints
from .tracking import Tracker, similarity, untracked
from .tuning import Tuning

_TORSO = 1 + BODY_PARTS.index("torso")
_MOST = 5  # people who are followed in a keyframe
_SECONDS = 2.0  # for which a mask is followed without a detection that bears it out
_LEAST = 0.05  # length of somebody who can be followed, relative to the short side
_CONTEXT = 1.5  # side of a look, relative to their length
_SHARED = 0.65  # IoU from which one look serves for two people
_FAIR, _GOOD = 0.4, 0.6  # qualities of a mask, see `_credible`
_AGREED, _SAME = 0.8, 0.5  # IoU from which a detection bears a mask out, and from which two masks show one person
_RIM = 0.03  # by which two outlines differ, relative to the root of their area
_PATCHES, _POSSIBLE = 144, 0.4  # of the look that names new cells, and their least probability of a person
Classifier = Callable[[UInt8Array, int], PersonMaps]  # see `PersonClassifier`
_Memory = Callable[[], Float32Array]  # most are never needed, so they are computed on first use


class _Followed(NamedTuple):
    """Somebody's last silhouette, moved along by flow. known: the last view that a detection bore out."""

    person: Detection
    recent: _Memory
    known: _Memory
    time: float  # of that view
    length: int  # theirs in it, in cells
    area: int


class _Found(NamedTuple):
    """The logits (rows, columns) of somebody, their quality, and the window outside which they are 0."""

    logits: Float32Array
    quality: float
    window: Box

    @property
    def mask(self) -> Mask:
        return self.logits > 0


class _Frame:
    """The looks at one frame. People in about the same place share them."""

    def __init__(self, finder: Finder, network: MaskTracker, classifier: Classifier) -> None:
        self.finder, self._network, self._classifier = finder, network, classifier
        self._features: dict[Box, Features] = {}

    def find(self, followed: _Followed) -> _Found:
        window, logits = self.window(followed.person, followed.length), np.zeros(self.finder.grid, np.float32)
        near, quality = self._network.predict(self._encoded(window), followed.known(), followed.recent())
        logits[slices(window)] = imaging.resize_map(near, logits[slices(window)].shape)
        return _Found(logits, quality, window)

    def memory(self, mask: Mask, window: Box) -> _Memory:
        inside = mask[slices(window)].copy()
        return cache(lambda: self._network.remember(self._encoded(window), inside.astype(np.float32)))

    def parts(self, window: Box, likely: Mask) -> UInt8Array:
        """The parts (rows, columns) in a window: of cells that are likely to show a person, or do so to DINOv2."""
        parts, inside = np.zeros(self.finder.grid, np.uint8), slices(window)
        opinion = Opinion.of(self._classifier(self._crop(window), _PATCHES), parts[inside].shape)
        parts[inside] = opinion.parts * (likely[inside] | (opinion.person >= _POSSIBLE))
        return parts

    def window(self, person: Detection, least: int) -> Box:
        """The part within the frame of a square around somebody, who is taken to be at least so long."""
        grid = self.finder.grid
        x, y = np.clip(np.reshape(person.box, (2, 2)).sum(0) // 2, 0, grid[::-1]).tolist()
        own = grown((x, y, x, y), round(_CONTEXT * max(*person.cells.shape, least) / 2), grid) or whole(grid)
        alike = (each for each in self._features if box_iou(np.array(own), np.array([each]))[0] >= _SHARED)
        return next(alike, own)

    def _encoded(self, window: Box) -> Features:
        if window not in self._features:
            self._features[window] = self._network.encode(self._crop(window))
        return self._features[window]

    def _crop(self, window: Box) -> UInt8Array:
        left, top, right, bottom = (round(self.finder.scale * each) for each in window)
        return self.finder.image[top:bottom, left:right]


class Propagation:
    """The silhouettes of one video. Call it with each keyframe in turn."""

    def __init__(self, network: MaskTracker, classifier: Classifier, tuning: Tuning) -> None:
        self._network, self._classifier, self._tuning, self._tracker = network, classifier, tuning, Tracker(tuning)
        self._followed: dict[int, _Followed] = {}
        self._present: dict[int, Detection] = {}  # everybody in the last keyframe
        self._settled = set[int]()  # those of them who were in the one before, too

    def __call__(self, keyframe: Keyframe, finder: Finder) -> Keyframe:
        """A tracked keyframe with the masks of those who were missed, or have merged."""
        self._advance(keyframe)
        frame, (keyframe, seen) = _Frame(finder, self._network, self._classifier), self._trial(keyframe, {})
        sought = {key: frame.find(self._followed[key]) for key in self._in_doubt(seen, keyframe.grid)}
        found = self._distinct(_credible(sought, seen))
        # A mask that has jumped to somebody else must not hand them its track.
        places, by_flow = _divided(found, {key: seen[key] for key in self._settled & {*seen}}), [*seen]
        keyframe, seen = self._trial(keyframe, places)
        seen = {key: self._checked(each, other) for (key, each), other in zip(seen.items(), by_flow, strict=True)}
        found = {key: each for key, each in found.items() if key in seen or self._is_recognised(key, each.mask, finder)}
        found = _divided({key: each for key, each in found.items() if self._is_apart(key, found, seen)}, seen)
        people = self._redrawn(seen, found, frame) if found else seen
        for person in people.values():
            self._remember(person, seen, found, frame, keyframe.time)
        self._present, self._settled = people, {*self._present} & {*people}
        result = *people.values(), *(each for each in keyframe.detections if each.label != PERSON)
        # If tracks learnt their colours from a division, it could drift from one person to the other.
        usual = {key: each.person.colours for key, each in self._followed.items() if key in found}
        learnt = tuple(replace(each, colours=usual.get(each.track, each.colours)) for each in result)
        self._tracker(replace(keyframe, detections=learnt))
        return replace(keyframe, detections=result)

    def _trial(self, keyframe: Keyframe, found: Mapping[int, _Found]) -> tuple[Keyframe, dict[int, Detection]]:
        """A tracked keyframe, and its people by track. The tracks go on from the final result, not from this."""
        masks = {key: cropped(each.mask.view(np.uint8), whole(keyframe.grid), 0) for key, each in found.items()}
        keyframe = copy(self._tracker)(untracked(keyframe), {key: each for key, each in masks.items() if each})
        return keyframe, {each.track: each for each in keyframe.detections if each.label == PERSON}

    def _checked(self, person: Detection, by_flow: int) -> Detection:
        """Doubt a track that a mask gives somebody against the flow, if it has jumped or a neighbour looks the same."""
        if by_flow == person.track or person.track not in self._followed:
            return person
        last, rival, alike = self._followed[person.track].person, self._present.get(by_flow), self._tuning.same_colours
        if rival and by_flow in self._settled:  # refinement tells those in other clothes apart
            is_in_doubt = similarity(last.colours, rival.colours) >= alike
        else:
            own, theirs = (similarity(person.colours, each.colours) for each in (last, rival or person))
            is_in_doubt = self._has_jumped(person) and own - theirs <= 1 - alike
        return replace(person, is_recognised=False) if is_in_doubt else person

    def _has_jumped(self, person: Detection) -> bool:
        """Whether no more than a sliver of somebody who is followed lies where flow expects them."""
        last = self._followed[person.track].person
        shared = (last.silhouette_in(person.box) & person.silhouette).sum()
        return bool(shared < self._tuning.sliver * min(last.silhouette.sum(), person.silhouette.sum()))

    def _advance(self, keyframe: Keyframe) -> None:
        flow = flow_across(keyframe, backwards=False)
        self._followed = {
            key: each._replace(person=each.person.shifted(*shift_of(each.person, flow, keyframe.grid)))
            for key, each in self._followed.items()
            if flow is not None and keyframe.time - each.time <= _SECONDS
        }

    def _in_doubt(self, seen: Mapping[int, Detection], grid: tuple[int, int]) -> list[int]:
        """Who is missed, and their neighbours; then others who touch. Of anybody else, the detection is better."""
        places = {key: silhouettes([seen.get(key, each.person)], grid) for key, each in self._followed.items()}
        near = {key: {other for other, each in places.items() if _touch(own, each)} for key, own in places.items()}
        doubts = (key for key, each in near.items() if each and (key not in seen or len(each) > 1))
        return sorted(doubts, key=lambda key: (near[key] <= {*seen}, -places[key].sum()))[:_MOST]

    def _distinct(self, found: Mapping[int, _Found]) -> dict[int, _Found]:
        """Of two masks that show the same person, the less certain one goes. If it was lost already, that is final."""
        ranked = sorted(found, key=lambda key: (key in self._present, found[key].quality), reverse=True)
        doubles = {two for one, two in combinations(ranked, 2) if _iou(found[one].mask, found[two].mask) > _SAME}
        self._followed = {key: each for key, each in self._followed.items() if key not in doubles - {*self._present}}
        return {key: found[key] for key in ranked if key not in doubles}

    def _is_recognised(self, key: int, mask: Mask, finder: Finder) -> bool:
        """Whether a mask has the colours of somebody who is missing, and is more than a sliver of them."""
        last, shape = self._followed[key], Detection(0, 0, mask.view(np.uint8), 0)
        if mask.sum() < self._tuning.sliver * last.area:
            return False
        likeness = similarity(with_colours(shape, finder.picture).colours, last.person.colours)
        return likeness >= self._tuning.similar_colours

    def _is_apart(self, key: int, found: Mapping[int, _Found], seen: Mapping[int, Detection]) -> bool:
        """Whether somebody can be told from the detection in which they lie. If not, they become `Track.rivals`."""
        if key in seen or (host := _host_of(found[key].mask, seen.values())) is None:
            return True
        colours = (self._followed[each].person.colours for each in (key, host.track))
        return host.track in found and similarity(*colours) < self._tuning.same_colours

    def _redrawn(
        self, seen: Mapping[int, Detection], found: Mapping[int, _Found], frame: _Frame
    ) -> dict[int, Detection]:
        """Everybody by track, with the masks that were found."""
        grid = frame.finder.grid
        parts, taken = _parts_of(seen.values(), grid), np.any([each.mask for each in found.values()], 0)
        people = {**seen}
        for key, each in found.items():
            last, rim = self._followed[key].person, _rim_of(each.mask)
            # Whoever is missing keeps the cover of their last place, as the mask may be only a part of them.
            person = seen.get(key) or replace(last.as_fringe(), score=min(last.score, each.quality), is_followed=True)
            is_new = _thick(each.mask & (parts == 0), rim if key in seen else 0)
            likely = union(seen.values(), grid) | imaging.dilate(union([person], grid), 0 if key in seen else rim)
            named = np.where(is_new, frame.parts(each.window, likely), parts) if is_new.any() else parts
            person = _with_mask(person, each, named, taken & ~each.mask)
            if key in seen or person.silhouette.any():
                people[key] = with_colours(person, frame.finder.picture)
        gone = [each for key, each in self._present.items() if key not in people]
        for key in (key for key in people if key not in seen):
            if self._has_jumped(people[key]) and _host_of(found[key].mask, gone):  # they may be missed too
                people[key] = replace(people[key], is_recognised=False)
            host = _host_of(found[key].mask, (each for each in seen.values() if each.track in found))
            if host is not None:
                host = host.with_landmarks_of(people[host.track])
                people[key], people[host.track] = _with_landmarks(people[key], people[host.track], host, grid)
            people[key] = with_former_head(people[key], with_head(self._followed[key].person).head, grid)
        return people

    def _remember(
        self, person: Detection, seen: Mapping[int, Detection], found: Mapping[int, _Found], frame: _Frame, time: float
    ) -> None:
        """Go on from somebody's mask, or from a clear view: one that the mask bears out, apart from everybody else."""
        key, box = person.track, whole(frame.finder.grid)
        mask, last = person.silhouette_in(box), self._followed.get(key)
        if (place := cropped(person.within(box) * mask, box, person.score)) is None:
            return
        place, length = replace(place, track=key, colours=person.colours), max(place.cells.shape)
        size = length, int(mask.sum())
        is_alone = not any(_touch(mask, each.mask) for other, each in found.items() if other != key)
        if is_close_up(person, frame.finder.grid) and not shows_legs(person):  # these are detected in pieces
            self._followed.pop(key, None)
            return
        if last is None or key not in found:
            lost = (each.person for other, each in self._followed.items() if other not in seen)
            is_host = any(shared_cells(each, place) > self._tuning.sliver * each.silhouette.sum() for each in lost)
            is_known = person.score >= self._tuning.convincing and _is_person(person)
            if is_known and not is_host and length >= _LEAST * min(mask.shape):
                memory = frame.memory(mask, frame.window(place, length))
                self._followed[key] = _Followed(place, memory, memory, time, *size)
            return
        is_agreed = key in seen and seen[key].score >= self._tuning.convincing
        is_agreed = is_agreed and _iou(seen[key].silhouette_in(box), found[key].mask) >= _AGREED
        if is_agreed and is_alone:
            memory = frame.memory(seen[key].silhouette_in(box), found[key].window)
            self._followed[key] = _Followed(place, memory, memory, time, *size)
        else:
            place = replace(place, score=last.person.score, colours=last.person.colours)
            memory = frame.memory(found[key].mask & mask, found[key].window)
            self._followed[key] = last._replace(person=place, recent=memory, time=time if is_agreed else last.time)


def _is_person(found: Detection) -> bool:
    """Whether landmarks bear a detection out. Lone hands and arms are left to `hand_tracks`."""
    has_trunk = 4 * (found.cells == _TORSO).sum() >= found.silhouette.sum()
    return found.has_joints or has_face(found) or bool(found.hands and has_trunk and with_head(found).head is not None)


def _iou(one: Mask, other: Mask) -> float:
    return int((one & other).sum()) / max(1, int((one | other).sum()))


def _touch(one: Mask, other: Mask) -> bool:
    return bool((imaging.dilate(one, 2) & other).any())


def _rim_of(mask: Mask) -> float:
    return float(1 + _RIM * np.sqrt(mask.sum()))


def _thick(mask: Mask, radius: float) -> Mask:
    """A mask without what is thinner than twice a radius. A coarse outline closes the gaps between limbs."""
    core = imaging.distance_transform(mask) > radius
    return np.asarray(mask & (imaging.distance_transform(~core) <= 2 * radius) & core.any())


def _host_of(mask: Mask, people: Iterable[Detection]) -> Detection | None:
    """Whose silhouette has most of a mask (rows, columns)."""
    shared = {each: int(each.silhouette_in(whole(mask.shape))[mask].sum()) for each in people}
    return max((each for each in shared if shared[each]), key=lambda each: shared[each], default=None)


def _parts_of(people: Iterable[Detection], grid: tuple[int, int]) -> UInt8Array:
    """(rows, columns), the parts of all silhouettes. Where these overlap, heads and hands prevail."""
    parts = np.zeros(grid, np.uint8)
    for each in people:
        np.copyto(parts, each.within(whole(grid)), where=each.silhouette_in(whole(grid)) & ~has_values(parts, DETAILS))
    return parts


def _credible(sought: Mapping[int, _Found], seen: Mapping[int, Detection]) -> dict[int, _Found]:
    """The masks of fair quality. Unless it is good, they only tell whose the cells of silhouettes are."""
    return {
        key: each._replace(
            logits=each.logits * (each.quality >= _GOOD or silhouettes(seen.values(), each.logits.shape))
        )
        for key, each in sought.items()
        if each.quality >= _FAIR
    }


def _divided(found: Mapping[int, _Found], seen: Mapping[int, Detection]) -> dict[int, _Found]:
    """Give each cell to its likeliest owner. Other detections keep theirs, as a mask may have begun with two people."""
    divided, known = {}, [each for key, each in seen.items() if key not in found]
    for key, each in found.items():
        is_free = each.logits >= np.max([other.logits for other in found.values()], 0)
        divided[key] = each._replace(logits=each.logits * (is_free & ~silhouettes(known, is_free.shape)))
    return {key: each for key, each in divided.items() if each.mask.any()}


def _with_mask(person: Detection, found: _Found, parts: UInt8Array, theirs: Mask) -> Detection:
    """Somebody with the mask that was found. parts, theirs: (rows, columns), the names of cells and others' masks.

    They lose only what is another's, as a mask is too coarse for thin or fast limbs. That becomes their fringe.
    """
    cells = person.within(box := whole(parts.shape))
    is_own = person.silhouette_in(box) & ~(theirs | (found.mask & has_values(parts, DETAILS)))
    cells = np.where(is_own, cells, np.where(found.mask & (parts > 0), parts, (cells > 0) * np.uint8(FRINGE)))
    new = cropped(cells, box, 0) or person
    return replace(person, left=new.left, top=new.top, cells=new.cells)


def _with_landmarks(piece: Detection, rest: Detection, host: Detection, grid: tuple[int, int]) -> Iterable[Detection]:
    """The two parts of a host with its landmarks. Those that are a mix of both people are only covered."""
    pair = (with_landmarks_in(each, host, each.silhouette_in(host.box) & host.silhouette) for each in (piece, rest))
    piece, rest = (without_joints(each) if each.has_joints and each.head is None else each for each in pair)
    if piece.keypoints is not host.keypoints and rest.keypoints is not host.keypoints:
        rest = replace(with_covered(rest, host.doubted, None, grid), doubted=host.keypoints)
    return piece, replace(rest, head=host.head) if piece.head is None and rest.head is None else rest
