"""Regions that use the tracked people of `Clip.people`: everybody, heads, and people who stay visible."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from fractions import Fraction
from functools import cached_property
from math import inf
from typing import NamedTuple

import numpy as np

from .. import ops
from .._core.concurrency import fork, share_of_cores
from .._core.errors import OptionError
from .._core.types import STRANGER, Clip, DeviceFloats, DeviceImage, Float32Array, Part, Person, UInt8Array
from ..detection.people import PersonDetector, Segmentation, overlap
from ..people.body import (
    FACE,
    TRUNK,
    body_model,
    box_of,
    has_figure,
    head_of,
    is_certain,
    occupied,
    silhouette,
    torso_of,
)
from .following import Doubt
from .region import Derived, Region, Seen
from .template_saliency import TemplateSaliency

_CELL = 4  # side of the cells of masks of people, in pixels
_HELD = Fraction(2)  # seconds for which an occluded person stays covered at their last visible position
_HEADS = (Part.HAIR, Part.FACE)
_HEADS_MARGIN = 4.0  # margin around heads in `Clip.what`, in cells

# Confirmation of poses by the detector.
_RELIABLE = 0.3  # minimum score of a person on whose body detections of heads are ignored
_SAME_BOX = 0.3  # minimum intersection over union of a box that shows a tracked person

# Lengths relative to a torso.
_CLOTHES = 0.08  # margin around limbs for clothes
_HEAD, _NECK = 0.32, 0.5  # distances from the centre of the face at which the head and the neck end
_SAME_HEAD = 0.5  # maximum distance of a detected head from that of a kept person for it to be theirs

# People who stay visible. Lengths are relative to the root of their area.
_OWN, _FOREIGN = 0.5, 0.3  # probabilities from which a cell shows them, and somebody else
_SAME_MASK = 0.3  # minimum intersection over union of their track and a mask
_TOUCHING, _LATELY = 0.03, 4  # minimum IoU of the boxes of people who overlap; seconds for which one may hide the other
_BORDER, _GAP = 0.3, 0.03  # width of the background around them that stays visible too; distance kept from others

_TOLERANCE, _LATE = Fraction(1, 10_000), Fraction(1, 2)  # seconds by which a frame may come before a pick, and after it


class Everybody:
    """Opacity 1 on all tracked people, with their clothes. Needs `Clip.people`.

    This covers people and limbs that `TemplateSaliency` misses. People who are occluded stay covered at their last
    visible position for two seconds.
    """

    def __repr__(self) -> str:
        return "Everybody()"

    def stream(self, clips: Iterable[Clip]) -> Iterator[DeviceFloats]:
        """Opacity (T, H, W) of each clip."""
        visible: dict[int, tuple[Person, Fraction]] = {}  # by number: the last visible position, and its time
        for clip in clips:
            size = (clip.frames.shape[1], clip.frames.shape[2])
            small = -(-size[0] // _CELL), -(-size[1] // _CELL)
            found = []
            for people, time in zip(clip.people or ((),) * len(clip), clip.pts, strict=True):
                visible |= {person.number: (person, time) for person in people if is_certain(person.joints)}
                present = {person.number for person in people}
                visible = {n: last for n, last in visible.items() if n in present and time - last[1] <= _HELD}
                mask = occupied(
                    [person for person, _ in visible.values()], small, cell=_CELL, margin=_CLOTHES, visible=True
                )
                found.append(ops.resize_map(mask.astype(np.float32), size))
            yield ops.to_device(np.stack(found), ops.device_of(clip.frames))


class HeadSaliency(TemplateSaliency):
    """`TemplateSaliency` for templates of heads, corrected by the tracked people. Needs `Clip.people`.

    Their heads are covered completely, and false detections on their bodies, such as hands and collars, are removed.
    """

    def see(self, clips: Iterable[Clip]) -> Iterator[Seen]:
        """Opacity (T, H, W) of each clip, with the part that each cell shows."""
        own, given = fork(clips)
        for clip, found in zip(own, super().see(given), strict=True):
            people = clip.people or ((),) * len(clip)
            whats = found.what or (None,) * len(clip)
            size = (clip.frames.shape[1], clip.frames.shape[2])
            hints = clip.hints or (None,) * len(clip)
            maps = [_heads_and_bodies(*frame, size) for frame in zip(people, hints, whats, strict=True)]
            heads, bodies = (
                ops.to_device(np.stack([ops.resize_map(each, size) for each in part]), ops.device_of(found.opacity))
                for part in zip(*maps, strict=True)
            )
            yield Seen(ops.greatest([found.opacity * (1 - bodies), heads]), found.what)


def _heads_and_bodies(
    people: Sequence[Person], hints: Float32Array | None, what: UInt8Array | None, size: tuple[int, int]
) -> tuple[Float32Array, Float32Array]:
    """Masks (h, w) of the heads of people, and of their bodies without cells in which `what` shows a head.

    hints, what: see `Clip`. size: (height, width) of the frame.
    """
    small = -(-size[0] // _CELL), -(-size[1] // _CELL)
    points = (ops.pixel_grid(*small) + 0.5) * _CELL
    nearest = np.full(small, np.inf, np.float32)
    people = [person for person in people if has_figure(person)]
    for person in people:
        distances = np.linalg.norm(points - person.joints[FACE, :2].mean(0), axis=-1) / torso_of(person.joints)
        nearest = np.minimum(nearest, distances)
    certain = [person for person in people if is_certain(person.joints)]
    if hints is not None:  # the pose of a weak detection may have its body where the head is
        boxes, limits = hints[hints[:, 4] >= _RELIABLE], size[::-1] * 2
        certain = [each for each in certain if (overlap(box_of(each.joints).clip(0, limits), boxes) >= _SAME_BOX).any()]
    bodies = occupied(certain, small, cell=_CELL, margin=_CLOTHES) & (nearest > _NECK)
    if what is not None:
        heads = ops.dilate(np.isin(what, _HEADS).astype(np.float32), _HEADS_MARGIN)
        bodies &= ops.resize_map(heads, small) < 0.5
    return (nearest < _HEAD).astype(np.float32), bodies.astype(np.float32)


class Pick(NamedTuple):
    """A person or object selected by a point (x, y) in pixels of the frame as it is read, at a time in seconds.

    end: time until which the selection applies; None for the end of the video.
    """

    x: float
    y: float
    time: float = 0.0
    end: float | None = None

    @property
    def place(self) -> str:
        """The point and time as text, for messages."""
        return f"{self.x:g},{self.y:g} at {self.time:.2f} s"


class KeptPeople(Derived):
    """Opacity 1 on people who stay visible: `Difference(everyone, this)` shows them, and nobody else.

    Every frame is segmented. Cells that may show other people, and heads that may belong to others, are excluded. A
    person is hidden while they may have been exchanged with a hidden one, see `Person.rivals`. Needs `Clip.people`.

    Args:
        heads: The region of all heads, without margins.
        numbers: Numbers of the people who stay visible, see `Person`.
        others: Keep everybody visible instead, except these numbers and their `Person.lookalikes`.
        picks: Further people who stay visible, from the selected time on.
        on_doubt: Called with each moment at which a person who should stay visible is hidden.
        detector: Segments people in a frame (H, W, 3). Default: the embedded `PersonDetector`.

    Raises:
        OptionError: While streaming, if there is nobody at a selected point.
    """

    def __init__(
        self,
        heads: Region,
        numbers: Collection[int] = (),
        *,
        others: bool = False,
        picks: Sequence[Pick] = (),
        on_doubt: Callable[[Doubt], None] | None = None,
        detector: Callable[[DeviceImage], Segmentation] | None = None,
    ) -> None:
        for pick in picks:
            check_times(pick)
        self.parts, self._custom = (heads,), detector
        self.numbers, self.others, self.picks, self.on_doubt = frozenset(numbers), others, tuple(picks), on_doubt

    def __repr__(self) -> str:
        chosen = [*sorted(self.numbers), *(f"{pick.x:g},{pick.y:g}@{pick.time:g}" for pick in self.picks)]
        return f"KeptPeople({chosen}{', others=True' if self.others else ''})"

    def derive(self, clips: Iterator[Clip], opacities: Sequence[Iterator[DeviceFloats]]) -> Iterator[DeviceFloats]:
        """Opacity (T, H, W) of each clip."""
        selection = _Selection(self)
        for clip, heads_of in zip(clips, *opacities, strict=True):
            found = []
            everybody = clip.people or ((),) * len(clip)
            for frame, people, time, heads in zip(clip.frames, everybody, clip.pts, heads_of, strict=True):
                size = frame.shape[0], frame.shape[1]
                opacity = np.zeros(size, np.float32)
                if kept := selection.advance(people, time, size):
                    opacity = _visible(
                        people, kept, selection.neighbours(people, kept, time), self._detector(frame), heads
                    )
                found.append(ops.to_device(opacity, ops.device_of(heads)))
            yield ops.stack(found)
        selection.finish()

    @cached_property
    def _detector(self) -> Callable[[DeviceImage], Segmentation]:
        return self._custom or PersonDetector(threads=share_of_cores(2))


def may_be_visible(person: Person, numbers: Collection[int], *, others: bool = False) -> bool:
    """Whether a person is certainly one of `numbers`; with `others`, certainly none of them."""
    possible = {person.number, *dict(person.rivals), *(() if person.is_recognised else (STRANGER,))}
    if others:
        return STRANGER not in possible and (possible | person.lookalikes).isdisjoint(numbers)
    return possible <= set(numbers)


class _Selection:
    """Decides which people stay visible in each frame of one video."""

    def __init__(self, region: KeptPeople) -> None:
        self._region = region
        self._pending = list(region.picks)
        self._picked: dict[int, tuple[Person, float]] = {}  # by number: the person as they were picked, and until when
        self._met: dict[int, Fraction] = {}  # see `neighbours`, with the latest time
        self._in_doubt = set[int]()  # numbers of people who should be visible, but were hidden when last seen

    def advance(self, people: Sequence[Person], time: Fraction, size: tuple[int, int]) -> list[Person]:
        """Return the people who stay visible in the next frame. size: its (height, width)."""
        for pick in [pick for pick in self._pending if time >= pick.time - _TOLERANCE]:
            self._pending.remove(pick)
            check_place(pick, time, size)
            person = _person_at(pick, people, size)
            self._picked[person.number] = person, inf if pick.end is None else pick.end
        self._picked = {number: each for number, each in self._picked.items() if time < each[1]}
        # Who was picked while in doubt may be anybody, and tells nothing of other people with doubtful numbers.
        certain = {*self._region.numbers, *(number for number, (each, _) in self._picked.items() if not each.rivals)}
        others, kept = self._region.others, []
        for person in people:
            numbers = {*certain, person.number} if person.number in self._picked else certain
            if (person.number in numbers) == others:
                continue
            if person.number in self._picked and (earlier := self._picked[person.number][0].rivals):
                if set(person.rivals) <= set(earlier):
                    person = person._replace(rivals=())
                else:  # another meeting
                    numbers = certain
                    del self._picked[person.number]
            if may_be_visible(person, numbers, others=others):
                kept.append(person)
                self._in_doubt.discard(person.number)
            elif person.number not in self._in_doubt and (person.rivals or is_certain(person.joints)):
                self._in_doubt.add(person.number)
                self._report(person, time)
        return kept

    def neighbours(self, people: Sequence[Person], kept: Sequence[Person], time: Fraction) -> set[int]:
        """The numbers of the hidden people who have lately overlapped a kept one."""
        boxes, numbers = np.array([box_of(each.joints) for each in kept]), {person.number for person in kept}
        for person in people:
            self._met.pop(person.number, None)
            if person.number not in numbers and overlap(box_of(person.joints), boxes).max() > _TOUCHING:
                self._met[person.number] = time
        self._met = {number: last for number, last in self._met.items() if time - last < _LATELY}
        return set(self._met)

    def finish(self) -> None:
        """Raise OptionError if there are picks after the end of the video."""
        if self._pending:
            raise OptionError(
                f"there is no frame at {self._pending[0].time:g} s to select a person in; choose an earlier time"
            )

    def _report(self, person: Person, time: Fraction) -> None:
        if self._region.on_doubt is not None:
            left, top, right, bottom = (max(0, round(float(value))) for value in box_of(person.joints))
            hidden = f"person {person.number} is hidden from {float(time):.1f} s on"
            message = f"{hidden}, until they are recognised"
            if STRANGER in dict(person.rivals):
                message = f"{hidden}, as somebody else may have taken their place"
            if self._region.others and (same := person.lookalikes & self._region.numbers):
                message = f"{hidden}, as they may be person {min(same)}"
            self._region.on_doubt(Doubt(time, (left, top, right - left, bottom - top), message))


def check_times(pick: Pick) -> None:
    """Raise OptionError if the times of a pick are invalid."""
    if pick.time < 0:
        raise OptionError(f"the time of a person must be at least 0 seconds, not {pick.time:g}")
    if pick.end is not None and pick.end <= pick.time:
        raise OptionError(f"the end ({pick.end:g} s) must come after the time of the selection ({pick.time:g} s)")


def check_place(pick: Pick, time: Fraction, size: tuple[int, int]) -> None:
    """Raise OptionError if a pick lies outside the frame, or before the processed part.

    time, size: those of the first frame from the time of the pick on.
    """
    if 0 < pick.time < time - _LATE:
        raise OptionError(
            f"{pick.time:g} s is before the start of the processed part at {float(time):g} s; choose a time within it"
        )
    if not (0 <= pick.x < size[1] and 0 <= pick.y < size[0]):
        raise OptionError(f"the point {pick.x:g},{pick.y:g} is outside the {size[1]}x{size[0]} frame")


def _person_at(pick: Pick, people: Sequence[Person], size: tuple[int, int]) -> Person:
    """The person at a selected point; the nearest one if there are several."""
    cell = int(pick.y) // _CELL, int(pick.x) // _CELL
    small = -(-size[0] // _CELL), -(-size[1] // _CELL)
    candidates = [person for person in people if occupied([person], small, cell=_CELL, margin=_CLOTHES)[cell]]
    if not candidates:
        raise OptionError(
            f"nobody was found at {pick.place}; choose a point in the middle of a person, in a frame where the "
            "`preview` shows that they are found"
        )
    shown = [person for person in candidates if silhouette(person, small, _CELL)[cell]] or candidates
    return min(shown, key=lambda person: float(np.linalg.norm(person.joints[TRUNK, :2].mean(0) - pick[:2])))


def _visible(
    people: Sequence[Person],
    kept: Sequence[Person],
    neighbours: Collection[int],
    found: Segmentation,
    heads: DeviceFloats,
) -> Float32Array:
    """Opacity (H, W), 1 on the `kept` people, and 0 on all others.

    neighbours: see `_Selection.neighbours`. heads: opacity of all heads, (H, W).
    """
    size = heads.shape[0], heads.shape[1]
    cell = max(1.0, min(size) / (2 * min(found.somebody.shape)))
    shape = round(size[0] / cell), round(size[1] / cell)
    masks = [ops.resize_map(each, shape) for each in found.masks]
    tracks = {person.number: silhouette(person, shape, cell) for person in people}
    owners = _owners(tracks, [each >= _OWN for each in masks])
    theirs = np.zeros(shape, np.float32)
    for person in kept:
        others = [each for number, each in tracks.items() if number != person.number]
        others += [each >= _FOREIGN for index, each in enumerate(masks) if index != owners.get(person.number)]
        is_free = ~np.any([np.zeros(shape, bool), *others], axis=0)
        if person.number in owners:  # thin limbs are often missing from masks
            theirs += np.maximum(masks[owners[person.number]], _arms(person, shape, cell, 0) & is_free)
        elif is_free[tracks[person.number]].all():  # too small to be segmented, but alone
            theirs += tracks[person.number]
    own = theirs >= _OWN
    if not own.any():
        return np.zeros(size, np.float32)
    # Somebody who has vanished behind a kept person may show anywhere around them, as part of their mask.
    foreign = np.full(shape, any(number not in owners for number in neighbours))
    for person in kept if foreign.any() else ():
        limbs = occupied([Person(0, person.joints)], shape, cell=cell, margin=_CLOTHES)
        foreign &= ~(limbs if person.has_pose else own & tracks[person.number])
    foreign |= ops.resize_map(found.somebody, shape) - theirs >= _FOREIGN
    for person in people:
        if all(person.number != each.number for each in kept):
            foreign |= (tracks[person.number] & ~own) | _arms(person, shape, cell, _CLOTHES / 2)
    foreign |= _other_heads((ops.to_host(ops.resize_map(heads, shape)) >= 0.5) & ~foreign, own, kept, cell)
    to_own, to_foreign, length = ops.depth(~own), ops.depth(~foreign), float(own.sum() / len(kept)) ** 0.5
    visible = (to_own <= _BORDER * length + 2) & (to_foreign > 1 + _GAP * length + 2 * to_own)
    return ops.resize_map(visible.astype(np.float32), size)


def _arms(person: Person, shape: tuple[int, int], cell: float, margin: float) -> ops.Mask:
    """A mask of the visible arms and hands of a person, which are often segmented with somebody behind them."""
    mask, model = np.zeros(shape, np.uint8), body_model()
    is_arm = np.isin(model.colours, (Part.ARM, Part.HAND)) & model.visible(person.joints) & person.has_pose
    ops.draw_polygons(mask, model.outlines(person.joints, margin)[is_arm] / cell, 1)
    return mask > 0


def _owners(tracks: Mapping[int, ops.Mask], masks: Sequence[ops.Mask]) -> dict[int, int]:
    """The index of the mask of each tracked person, by number, where neither fits anybody else nearly as well."""
    overlaps = np.array([[(a & b).sum() / max(1, (a | b).sum()) for b in masks] for a in tracks.values()])
    found = {}
    for row, number in enumerate(tracks if masks else ()):
        index = int(overlaps[row].argmax())
        if overlaps[row, index] >= max(_SAME_MASK, 1.5 * np.delete(overlaps[:, index], row).max(initial=0)):
            found[number] = index
    return found


def _other_heads(heads: ops.Mask, own: ops.Mask, kept: Sequence[Person], cell: float) -> ops.Mask:
    """The pieces of a mask of heads (h, w) that belong to none of the `kept` people, whose cells are `own`.

    Two people may be segmented as one, such as somebody who carries a child.
    """
    count, numbers = ops.pieces(heads)
    is_other = np.arange(count + 1) > 0
    sizes = np.bincount(numbers[own], minlength=count + 1) * is_other
    rows, columns = np.indices(heads.shape) * cell
    for person in kept:
        if person.has_pose:
            x, y = head_of(person.joints)
            near = np.hypot(columns - x, rows - y) < _SAME_HEAD * torso_of(person.joints)
        else:
            near = silhouette(person, heads.shape, cell)
        # One head for each person.
        is_other[(np.bincount(numbers[near], minlength=count + 1) * (sizes > 0)).argmax()] = False
    return np.asarray(is_other[numbers])
