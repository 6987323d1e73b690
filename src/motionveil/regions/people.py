"""Regions that use the tracked people of `Clip.people`: everybody, heads, and people who stay visible."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from fractions import Fraction
from math import inf
from typing import NamedTuple

import numpy as np

from .. import ops
from .._core.concurrency import fork
from .._core.errors import OptionError
from .._core.types import Clip, DeviceFloats, DeviceImage, Float32Array, Part, Person, UInt8Array
from ..detection.people import overlap
from ..people.body import FACE, TRUNK, box_of, head_of, is_certain, occupied, torso_of
from ..people.tracking import clothes_colours, colour_difference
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
_RIVAL, _CLEARER = 0.2, 0.8  # minimum score of a box that may show somebody else: absolute, and relative to their own

# Lengths relative to a torso.
_CLOTHES = 0.12  # margin around limbs for clothes
_HEAD, _NECK = 0.32, 0.5  # distances from the centre of the face at which the head and the neck end
_KEPT_MARGIN, _HIDDEN_MARGIN = 0.2, 0.35  # around the limbs of kept people without an outline, and of hidden people
_BORDER = 0.12  # width of the border around kept people that stays visible too
_SAME_HEAD = 0.5  # maximum distance of a detected head from that of a kept person for it to be theirs
_SWITCH = 0.6  # maximum distance of two people at which an identity switch is possible
_OCCLUSION, _CONFUSION = 0.8, 1.2  # the same at which one may occlude the other, or be confused with them later

# Recognition by the colours of clothes, see `colour_difference`.
_SAME_CLOTHES, _OTHER_CLOTHES = 35.0, 15.0  # maximum difference of the same clothes; by how much others differ more
_LEARNING_RATE = 0.1  # weight of the latest colours in the running average
_INTERVAL, _DURATION = Fraction(1, 5), Fraction(2, 5)  # seconds between comparisons, and for which they must succeed
_SHORT_SIDE = 360  # maximum short side of the images for that, in pixels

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

    Areas near other people, and heads that may belong to others, are excluded. Identity switches are possible where
    people meet. Therefore, a person who comes close to a hidden one, or was lost, is hidden until they are recognised
    by their clothes, see `Recognition`. Needs `Clip.people`.

    Args:
        heads: The region of all heads, without margins.
        numbers: Numbers of the people who stay visible, see `Person`.
        others: Keep everybody except these numbers visible instead.
        picks: Further people who stay visible, from the selected time on.
        on_doubt: Called with each moment at which a person who should stay visible is hidden.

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
    ) -> None:
        for pick in picks:
            check_times(pick)
        self.parts = (heads,)
        self.numbers, self.others, self.picks, self.on_doubt = frozenset(numbers), others, tuple(picks), on_doubt

    def __repr__(self) -> str:
        chosen = [*sorted(self.numbers), *(f"{pick.x:g},{pick.y:g}@{pick.time:g}" for pick in self.picks)]
        return f"KeptPeople({chosen}{', others=True' if self.others else ''})"

    def derive(self, clips: Iterator[Clip], opacities: Sequence[Iterator[DeviceFloats]]) -> Iterator[DeviceFloats]:
        """Opacity (T, H, W) of each clip."""
        selection = _Selection(self)
        for clip, heads_of in zip(clips, *opacities, strict=True):
            found = []
            everybody, hints = clip.people or ((),) * len(clip), clip.hints or (None,) * len(clip)
            for frame, people, boxes, time, heads in zip(
                clip.frames, everybody, hints, clip.pts, heads_of, strict=True
            ):
                kept = selection.advance(frame, people, time)
                kept = [each for each in kept if boxes is None or selection.confirm(each, people, boxes, frame, time)]
                found.append(_visible(people, kept, heads))
            yield ops.stack(found)
        selection.finish()


class _Selection:
    """Decides which people stay visible in each frame of one video."""

    def __init__(self, region: KeptPeople) -> None:
        self._region = region
        self._pending = list(region.picks)
        self._until: dict[int, float] = {}  # the end of each pick, by the number of the person
        # Numbers of people: whose identity is in doubt; who were lost and returned; seen so far; in the last frame.
        self._doubtful, self._returned = set[int](), set[int]()
        self._known, self._before = set[int](), set[int]()
        self._confirmed: dict[int, bool] = {}  # by number, see `confirm`
        self._recognition = Recognition()

    def advance(self, frame: DeviceImage, people: Sequence[Person], time: Fraction) -> list[Person]:
        """Return the people who stay visible in the next frame (H, W, 3)."""
        size = (frame.shape[0], frame.shape[1])
        for pick in [pick for pick in self._pending if time >= pick.time - _TOLERANCE]:
            self._pending.remove(pick)
            check_place(pick, time, size)
            number = _person_at(pick, people, size).number
            self._until[number] = inf if pick.end is None else pick.end
            self._doubtful.discard(number)  # the user has identified this person
            self._returned.discard(number)
            self._before.add(number)
        selected = {*self._region.numbers, *(number for number, end in self._until.items() if time < end)}
        is_kept = np.array([(person.number in selected) != self._region.others for person in people], bool)
        meets_hidden = (_close(people) & ~is_kept).any(axis=1)
        kept = [person for person, keep in zip(people, is_kept, strict=True) if keep]
        absent = self._known - self._before
        self._before = {person.number for person in people}
        self._known |= self._before
        self._returned |= absent & self._before  # this may be another person
        in_doubt = {
            person.number
            for person, meets in zip(kept, meets_hidden[is_kept], strict=True)
            if meets or _is_lost(person, absent)
        }
        recognised = self._recognition.advance(frame, people, time, self._doubtful | in_doubt) - self._returned
        for person in kept:
            if person.number in in_doubt - self._doubtful - recognised:
                self._report(person, time)
        self._doubtful = (self._doubtful - recognised) | in_doubt
        return [person for person in kept if person.number not in self._doubtful - recognised]

    def confirm(
        self, person: Person, people: Sequence[Person], hints: Float32Array, frame: UInt8Array, time: Fraction
    ) -> bool:
        """Whether a person was ever detected more clearly than all untracked people who overlap them.

        In a crowd, a pose may be made up of the limbs of several people, all of whom it would uncover.
        """
        if self._confirmed.get(person.number):
            return True
        overlaps = {each.number: overlap(box_of(each.joints, frame), hints) for each in people}
        own, is_tracked = overlaps[person.number], np.max([*overlaps.values()], 0) >= _SAME_BOX
        score, rival = (hints[each, 4].max(initial=0) for each in (own >= _SAME_BOX, (own > 0) & ~is_tracked))
        if max(score, rival) < _RIVAL:  # no evidence either way
            return self._confirmed.get(person.number, True)
        is_clear = bool(rival < max(_CLEARER * score, _RIVAL))
        if not is_clear and person.number not in self._confirmed:
            self._report(person, time)
        self._confirmed[person.number] = is_clear
        return is_clear

    def finish(self) -> None:
        """Raise OptionError if there are picks after the end of the video."""
        if self._pending:
            raise OptionError(
                f"there is no frame at {self._pending[0].time:g} s to select a person in; choose an earlier time"
            )

    def _report(self, person: Person, time: Fraction) -> None:
        if self._region.on_doubt is not None:
            left, top, right, bottom = (max(0, round(float(value))) for value in box_of(person.joints))
            message = f"person {person.number} is hidden from {float(time):.1f} s on, until they are recognised"
            self._region.on_doubt(Doubt(time, (left, top, right - left, bottom - top), message))


class Recognition:
    """Recognises people by the colours of their clothes after they may have been confused with others."""

    def __init__(self) -> None:
        # By number: colours of clothes; people with whom they may be confused; time since when they are recognised.
        self._colours: dict[int, Float32Array] = {}
        self._near: dict[int, set[int]] = {}
        self._since: dict[int, Fraction] = {}
        self._next = Fraction(0)  # time of the next comparison

    def advance(
        self, frame: DeviceImage, people: Sequence[Person], time: Fraction, doubtful: Collection[int]
    ) -> set[int]:
        """Return the numbers of people who are recognised in the next frame (H, W, 3).

        doubtful: numbers of people whose identity is in doubt. Without any, the result may be empty.
        """
        if time < self._next and not any(person.number in doubtful for person in people):
            return set()
        self._next = time + _INTERVAL
        visible = self._visible_colours(frame, people)
        for person, row in zip(people, _close(people, _CONFUSION), strict=True):
            number, colours = person.number, visible.get(person.number)
            others = [people[index] for index in np.flatnonzero(row).tolist()]
            near = {other.number for other in others}
            self._near[number] = near | self._near.get(number, set()) if number in doubtful else near
            if colours is not None and number not in doubtful:
                known = self._colours.setdefault(number, colours.copy())
                known += np.float32(_LEARNING_RATE) * (colours - known)
            # People with extrapolated positions cannot be hidden reliably next to this one.
            is_clear = all(is_certain(other.joints) for other in others)
            if colours is not None and is_clear and self._matches(number, colours):
                self._since.setdefault(number, time)
            else:
                self._since.pop(number, None)
        return {number for number, since in self._since.items() if number in visible and time - since >= _DURATION}

    def _visible_colours(self, frame: DeviceImage, people: Sequence[Person]) -> dict[int, Float32Array]:
        """The `clothes_colours` of all people who are not occluded, by number."""
        scale = min(1.0, _SHORT_SIDE / min(frame.shape[:2]))
        size = max(1, round(frame.shape[0] * scale)), max(1, round(frame.shape[1] * scale))
        image = ops.to_host(ops.resize_image(frame, size))
        factors = np.array([size[1] / frame.shape[1], size[0] / frame.shape[0], 1, 1], np.float32)
        feet = np.array([person.joints[:, 1].max() for person in people])
        is_behind = np.any(_close(people, _OCCLUSION) & (feet[:, None] < feet), axis=1).tolist()
        return {
            person.number: clothes_colours(image, person.joints * factors)
            for person, is_occluded in zip(people, is_behind, strict=True)
            if not is_occluded and is_certain(person.joints)
        }

    def _matches(self, number: int, colours: Float32Array) -> bool:
        """Whether these colours match the clothes of a person, and of nobody with whom they may be confused."""
        others = self._near[number]
        if not self._colours.keys() >= {number, *others}:
            return False
        own = colour_difference(colours, self._colours[number])
        least = own + _OTHER_CLOTHES
        return own < _SAME_CLOTHES and all(colour_difference(colours, self._colours[n]) > least for n in others)


class Encounters:
    """Records when each person could first be confused with another, regardless of who stays visible.

    Attributes:
        lost: The time at which a person was first occluded, or returned after they were lost; by number.
        met: The times at which a person first came close to others, by their numbers; by number.
    """

    def __init__(self) -> None:
        self.lost: dict[int, Fraction] = {}
        self.met: dict[int, dict[int, Fraction]] = {}
        self._known, self._before = set[int](), set[int]()

    def advance(self, people: Sequence[Person], time: Fraction) -> None:
        """Add the people in the next frame."""
        close = _close(people)
        for person, row in zip(people, close, strict=True):
            if _is_lost(person, self._known - self._before):
                self.lost.setdefault(person.number, time)
            for index in np.flatnonzero(row).tolist():
                self.met.setdefault(person.number, {}).setdefault(people[index].number, time)
        self._before = {person.number for person in people}
        self._known |= self._before


def _is_lost(person: Person, absent: Collection[int]) -> bool:
    """Whether a person is occluded, or was lost: absent are the numbers of known people not in the last frame."""
    return person.number in absent or not is_certain(person.joints)


def _close(people: Sequence[Person], limit: float = _SWITCH) -> ops.Mask:
    """Which pairs of people are closer than `limit` torsos, (n, n); False on the diagonal."""
    centres = np.array([person.joints[TRUNK, :2].mean(0) for person in people], np.float32).reshape(-1, 2)
    torsos = np.array([torso_of(person.joints) for person in people], np.float32)
    distances = np.linalg.norm(centres[:, None] - centres, axis=2)
    close = distances < limit * np.minimum(torsos[:, None], torsos)
    return np.asarray(close & ~np.eye(len(people), dtype=bool))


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
    return min(candidates, key=lambda person: float(np.linalg.norm(person.joints[TRUNK, :2].mean(0) - pick[:2])))


def _visible(people: Sequence[Person], kept: Sequence[Person], heads: DeviceFloats) -> DeviceFloats:
    """Opacity (H, W), 1 on the `kept` people, and 0 on all others. heads: opacity of all heads, (H, W)."""
    size = -(-heads.shape[0] // _CELL), -(-heads.shape[1] // _CELL)
    visible = np.zeros(size, bool)
    for person in kept:
        own = occupied([person], size, cell=_CELL, margin=0.0 if person.outlines else _KEPT_MARGIN)
        visible |= ops.dilate(own.astype(np.float32), _BORDER * torso_of(person.joints) / _CELL) > 0
    if visible.any():
        numbers = {person.number for person in kept}
        others = occupied([p for p in people if p.number not in numbers], size, cell=_CELL, margin=_HIDDEN_MARGIN)
        visible &= ~(others | _unknown_heads(ops.to_host(ops.resize_map(heads, size)), people, kept))
    opacity = ops.resize_map(visible.astype(np.float32), (heads.shape[0], heads.shape[1]))
    return ops.to_device(opacity, ops.device_of(heads))


def _unknown_heads(heads: Float32Array, people: Sequence[Person], kept: Sequence[Person]) -> ops.Mask:
    """A mask (h, w) of the heads that belong to none of the `kept` people, with a margin. heads: opacity (h, w).

    Below heads that belong to nobody in `people`, it includes the place of a body.
    """
    count, numbers = ops.pieces(heads >= 0.5)
    own, known = (
        [(head_of(person.joints) / _CELL, _SAME_HEAD * torso_of(person.joints) / _CELL) for person in group]
        for group in (kept, people)
    )
    found = np.zeros(heads.shape, np.float32)
    for number in range(1, count + 1):
        mask = numbers == number
        rows, columns = np.nonzero(mask)
        centre = np.array([columns.mean(), rows.mean()])
        if all(np.linalg.norm(centre - head) > limit for head, limit in own):
            height = float(np.ptp(rows))
            found = np.maximum(found, ops.dilate(mask.astype(np.float32), height / 2 + 2))
            if all(np.linalg.norm(centre - head) > limit for head, limit in known):
                (left, top), (right, bottom) = centre - (1.5 * height, 0), centre + np.array((1.5, 7)) * height
                found[max(0, int(top)) : int(bottom) + 1, max(0, int(left)) : int(right) + 1] = 1
    return found > 0
