"""The pixels of people who stay visible: from the embedded detector, or from a segmenter that follows them."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass
from fractions import Fraction
from typing import Any, NamedTuple

import numpy as np

from .. import ops
from .._core.types import DeviceFloats, Float32Array, Person
from ..detection.frames import Frame
from ..detection.people import Segmentation, Segmenter
from ..people.body import arms_of, body_model, head_of, occupied, silhouette, torso_of
from ..people.identity import DIFFERENT, colour_distance, colours_of
from .people import CLOTHES

_OWN, _FOREIGN = 0.5, 0.3  # probabilities from which a cell shows a kept person, and somebody else
_FOREIGN_NEAR = 0.15  # the latter while others are near; alone, their own rim would count
_CARRIED = 0.9  # minimum probability of a cell that optical flow has carried from an earlier mask
_SAME_MASK = 0.3  # minimum intersection over union of a track and its mask
_APART, _MOSTLY = 0.2, 0.6  # fractions of a mask inside another: at most if it is beside it, at least if part of it
_TRUNK_MARGIN = 0.1  # around the trunk and head of a pose, in torsos; limbs get none, as they may be somebody else's
_CLEAR, _THEIRS = 0.7, 0.6  # probabilities: of cells whose colours are learnt, and that a colour is a neighbour's
_PACE = 0.1  # weight of a frame in the colours of a person
_RIM = 4  # cells by which the detector's masks may exceed a person
# Relative to the root of their area: the background around people that stays visible too; the distance from others.
_BORDER, _GAP = 0.3, 0.03

_SAME_HEAD = 0.5  # maximum distance of a detected head from that of a kept person for it to be theirs, in torsos
_FRAGMENT, _AROUND_HEAD = 0.4, 0.3  # maximum area of a fragment of a head, and distance from it; relative to the head

_OCCLUDED = 1  # seconds for which a segmenter may miss somebody
_LEARNING_RATE = np.float32(0.03)  # weight of a frame in their usual colours


class Kept(NamedTuple):
    """Who stays visible in a frame.

    Attributes:
        people: Those who are certain.
        wants: Whether somebody with a number should be visible.
        neighbours: The numbers of the hidden people who have lately overlapped them.
    """

    people: Sequence[Person]
    wants: Callable[[int], bool]
    neighbours: Collection[int]


class Shown(NamedTuple):
    """The cells of each person who is shown, by number; those of all; and those that may show anybody else.

    gap: the distance to keep from these, relative to the root of the area of a person.
    """

    masks: Mapping[int, ops.Mask]
    own: ops.Mask
    foreign: ops.Mask
    gap: float


class Scene:
    """The tracked people of a frame, its segmentation, and the opacity (H, W) of all heads, on a grid of `shape`."""

    def __init__(self, frame: Frame, found: Segmentation, heads: DeviceFloats) -> None:
        self.frame, self.cell = frame, max(1.0, min(heads.shape) / (2 * min(found.somebody.shape)))
        self.shape = round(heads.shape[0] / self.cell), round(heads.shape[1] / self.cell)
        self.heads = ops.to_host(ops.resize_map(heads, self.shape)) >= 0.5
        self.somebody = ops.resize_map(found.somebody, self.shape)
        self.masks = [ops.resize_map(each, self.shape) for each in found.masks]
        self.tracks = {person.number: silhouette(person, self.shape, self.cell) for person in frame.people}
        self.owners = _owners(self.tracks, [each >= _OWN for each in self.masks])

    def probability(self, person: Person) -> Float32Array:
        """For each cell, that it shows a tracked person."""
        others = [each for number, each in self.tracks.items() if number != person.number]
        others += [each >= _FOREIGN for index, each in enumerate(self.masks) if index != self.owners.get(person.number)]
        is_free, track = ~np.any([np.zeros(self.shape, bool), *others], axis=0), self.tracks[person.number]
        if person.number in self.owners:  # thin limbs are often missing from masks
            arms = arms_of(person, self.shape, self.cell, 0) & is_free
            return ops.greatest([self.masks[self.owners[person.number]], arms.astype(np.float32)])
        return np.asarray(track & is_free[track].all(), np.float32)  # too small to be segmented, but alone

    def covered(self, people: Sequence[Person]) -> ops.Mask:
        """The silhouettes and visible limbs of people."""
        return occupied(people, self.shape, cell=self.cell, margin=CLOTHES / 2, visible=True)

    def around_head(self, person: Person) -> ops.Mask:
        """The cells in which the head of a tracked person may be."""
        if not person.has_pose:
            return self.tracks[person.number]
        offsets = ops.pixel_grid(*self.shape) * self.cell - head_of(person.joints)
        return np.asarray(np.linalg.norm(offsets, axis=-1) < _SAME_HEAD * torso_of(person.joints))

    def body(self, person: Person) -> ops.Mask:
        """The cells that a person's pose accounts for; their track if they have none."""
        if not person.has_pose:
            return self.tracks[person.number]
        mask, model = np.zeros(self.shape, np.uint8), body_model()
        trunk = model.outlines(person.joints, _TRUNK_MARGIN)[model.joints == 0]
        ops.draw_polygons(mask, np.concatenate([model.outlines(person.joints), trunk]) / self.cell, 1)
        return mask > 0


class _Colours:
    """Colour histograms of the people in one video, by number. They are held in memory only."""

    def __init__(self) -> None:
        self._known, self._bins = dict[int, Any](), np.zeros((0, 0), int)

    def learn(self, scene: Scene, absent: Collection[int]) -> None:
        """Advance to the next frame. absent: numbers of people who are not tracked in it, but remembered."""
        self._bins = (ops.resize_image(ops.to_host(scene.frame.image), scene.shape) // 32).astype(int) @ [64, 8, 1]
        self._known = {n: each for n, each in self._known.items() if n in absent or n in scene.tracks}
        for number, index in scene.owners.items():
            if (mask := scene.masks[index] >= _CLEAR).any():
                now = np.bincount(self._bins[mask], minlength=512) / mask.sum()
                self._known[number] = (1 - _PACE) * self._known.get(number, now) + _PACE * now

    def rather(self, some: Collection[int], others: Collection[int]) -> ops.Mask:
        """The cells whose colours are more typical of some people than of others (Swain and Ballard, 1991)."""
        first, second = ([self._known[n] for n in numbers if n in self._known] for numbers in (some, others))
        if not (first and second):
            return np.zeros(self._bins.shape, bool)
        share = np.max(first, 0) / (np.max(first, 0) + np.max(second, 0) + 1e-3)
        return np.asarray(ops.smooth(share[self._bins].astype(np.float32), 1.0) > _THEIRS)


class DetectedMasks:
    """Shows the people of one video while they are certain, by the masks of the detector."""

    def __init__(self) -> None:
        self._carried: Float32Array | None = None  # their last mask without anybody behind them, moved along
        self._neighbours, self._colours = set[int](), _Colours()

    def resume(self, frame: Frame, kept: Kept) -> bool:
        """Advance to the next frame. Returns whether anybody may be shown in it; then call `shown`."""
        if not kept.people or frame.flow is None:
            self._carried = None
        elif self._carried is not None:
            flow = ops.resize_flow(frame.flow, (self._carried.shape[0], self._carried.shape[1]))
            self._carried = ops.warp(self._carried, ops.to_host(flow))
        return bool(kept.people)

    def shown(self, scene: Scene, kept: Kept) -> Shown:
        """Who is shown in this frame, and where."""
        probabilities = {person.number: scene.probability(person) for person in kept.people}
        masks, theirs = {n: each >= _OWN for n, each in probabilities.items()}, np.sum([*probabilities.values()], 0)
        own, foreign = theirs >= _OWN, scene.somebody - theirs >= (_FOREIGN_NEAR if kept.neighbours else _FOREIGN)
        vanished = set(kept.neighbours) - scene.owners.keys()
        new = [person for person in scene.frame.people if person.number in vanished - self._neighbours]
        if new and self._carried is not None:  # they may have been part of that mask all along
            self._carried[ops.dilate_mask(scene.covered(new), 2 * _RIM)] = 0
        self._neighbours = set(kept.neighbours)
        self._colours.learn(scene, kept.neighbours)
        if not vanished:
            self._carried = ops.as_float32(own)
        else:  # somebody who has vanished behind a kept person may show anywhere around them, as part of their mask
            self._carried = own * (np.float32(0) if self._carried is None else self._carried)
            foreign |= ~(own & np.any([self._carried >= _CARRIED, *map(scene.body, kept.people)], axis=0))
            for person in (each for each in kept.people if each.has_pose):  # a pose may run through both
                foreign |= masks[person.number] & self._colours.rather(vanished, [person.number])
        others = [person for person in scene.frame.people if person.number not in masks]
        foreign |= scene.covered(others) & ~own
        for person in others:  # their arms are often segmented with somebody behind them
            foreign |= arms_of(person, scene.shape, scene.cell, CLOTHES / 2)
        heads = _other_heads(scene.heads & ~foreign, own, map(scene.around_head, kept.people))
        return Shown(masks, own, foreign | heads, _GAP)


@dataclass
class _Followed:
    """Somebody whom a segmenter follows: its memory, when it last found them, and their usual colours.

    others: the numbers of people who are somebody else. A kept person whom the tracker has lost gets a new number.
    """

    memory: Any
    seen: Fraction
    colours: Float32Array
    others: set[int]


class FollowedMasks:
    """Like `DetectedMasks`, with a segmenter that follows people from a frame in which they are certain.

    It may go on with somebody else after losing a person. A silhouette is therefore hidden if it has other colours, or
    is that of a hidden person. After a second of that, and after cuts, it begins anew when the tracker is certain.
    """

    def __init__(self, segmenter: Segmenter) -> None:
        self._segmenter, self._people = segmenter, dict[int, _Followed]()

    def resume(self, frame: Frame, kept: Kept) -> bool:
        self._people = {n: each for n, each in self._people.items() if kept.wants(n) and frame.flow is not None}
        return bool(kept.people or self._people)

    def shown(self, scene: Scene, kept: Kept) -> Shown:
        masks = self._masks(scene, kept)
        own = np.any([np.zeros(scene.shape, bool), *masks.values()], axis=0)
        foreign = (scene.somebody >= _FOREIGN) & ~own
        if len(masks) == len(kept.people) and not kept.neighbours:  # then a thin rim is their own
            foreign &= ops.dilate_mask(foreign & ~ops.dilate_mask(own, _RIM), _RIM)
        foreign |= scene.covered([person for person in scene.frame.people if person.number not in masks]) & ~own
        foreign |= scene.heads & ~ops.dilate_mask(own, _RIM / 2)
        return Shown(masks, own, foreign | _other_heads(scene.heads & ~foreign, own, masks.values()), 0.0)

    def _masks(self, scene: Scene, kept: Kept) -> dict[int, ops.Mask]:
        """The silhouettes that may be shown, by number."""
        image, now, masks = ops.to_host(scene.frame.image), scene.frame.pts, {}
        small = ops.resize_image(image, scene.shape)
        hidden = {
            person.number: scene.masks[scene.owners[person.number]] >= _OWN
            for person in scene.frame.people
            if person.number in scene.owners and person.is_recognised
            and not any(map(kept.wants, (person.number, *dict(person.rivals))))
        }  # fmt: skip
        for person in kept.people:
            if person.number not in self._people and (mask := scene.probability(person) >= _OWN).any():
                memory = self._segmenter.start(_prompt(mask))
                self._people[person.number] = _Followed(memory, now, colours_of(small, mask), set())
            if person.number in self._people:
                self._people[person.number].others.update(hidden)
        found = self._segmenter(image, [each.memory for each in self._people.values()])
        for (number, each), logits in zip(list(self._people.items()), found, strict=True):
            mask = whole = ops.resize_map(logits, scene.shape) > 0
            for other, theirs in hidden.items():
                if whole[theirs].mean() < _APART:
                    each.others.add(other)
                elif other in each.others:
                    mask = mask & ~theirs
            colours = colours_of(small, mask)
            if 2 * mask.sum() > whole.sum() and colour_distance(colours, each.colours) < DIFFERENT:
                masks[number], each.seen = mask, now
                each.colours = each.colours + _LEARNING_RATE * (colours - each.colours)
            elif now - each.seen > _OCCLUDED:
                del self._people[number]
        return masks


def with_border(shown: Shown) -> tuple[ops.Mask, frozenset[int]]:
    """The cells of people and of the background around them, at a distance from anybody else; and who is visible."""
    if not shown.own.any():
        return shown.own, frozenset()
    to_own, to_foreign = ops.depth(~shown.own), ops.depth(~shown.foreign)
    length = float(shown.own.sum() / len(shown.masks)) ** 0.5
    cells = (to_own <= _BORDER * length + 2) & (to_foreign > 1 + shown.gap * length + 2 * to_own)
    return cells, frozenset(n for n, mask in shown.masks.items() if (cells & mask).sum() > _APART * mask.sum())


def _prompt(mask: ops.Mask) -> Float32Array:
    """The box of a mask and its innermost point, see `Segmenter.start`."""
    rows, columns = ops.box_of(mask)
    y, x = divmod(int(ops.depth(np.pad(mask, 1))[1:-1, 1:-1].argmax()), mask.shape[1])
    points = [(columns.start, rows.start), (columns.stop, rows.stop), (x + 0.5, y + 0.5)]
    return np.asarray(np.divide(points, mask.shape[::-1]), np.float32)


def _owners(tracks: Mapping[int, ops.Mask], masks: Sequence[ops.Mask]) -> dict[int, int]:
    """The index of the mask of each tracked person, by number, where neither fits anybody else nearly as well."""
    overlaps = np.array([[(a & b).sum() / max(1, (a | b).sum()) for b in masks] for a in tracks.values()])
    found = {}
    for row, number in enumerate(tracks if masks else ()):
        index = int(overlaps[row].argmax())
        if overlaps[row, index] >= max(_SAME_MASK, 1.5 * np.delete(overlaps[:, index], row).max(initial=0)):
            found[number] = index
    return found


def _other_heads(heads: ops.Mask, own: ops.Mask, places: Iterable[ops.Mask]) -> ops.Mask:
    """The pieces of a mask of heads (h, w) that belong to none of the kept people, whose cells are `own`.

    Two people may be segmented as one, such as somebody who carries a child. places: where each has their head.
    """
    count, numbers = ops.pieces(heads)
    is_other = np.arange(count + 1) > 0
    areas = np.bincount(numbers.ravel(), minlength=count + 1)
    sizes = np.bincount(numbers[own], minlength=count + 1) * is_other
    for near in places:
        # One head for each person.
        head = int((np.bincount(numbers[near], minlength=count + 1) * (sizes > 0)).argmax())
        if head:  # with its fragments, such as an ear
            box = ops.box_of(numbers == head, int(_AROUND_HEAD * areas[head] ** 0.5))
            is_inside = np.bincount(numbers[box][own[box]], minlength=count + 1) > _MOSTLY * areas
            is_other[is_inside & (areas < _FRAGMENT * areas[head])] = is_other[head] = False
    return np.asarray(is_other[numbers])
