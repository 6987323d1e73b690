"""People who stay visible: who they are in each frame. `kept_masks` says which pixels show them."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from fractions import Fraction
from functools import cached_property
from math import inf
from typing import NamedTuple

import numpy as np

from .. import ops
from .._core.concurrency import share_of_cores
from .._core.errors import OptionError
from .._core.types import STRANGER, Clip, DeviceImage, Person
from ..detection.frames import Frame
from ..detection.people import PersonDetector, Segmentation, Segmenter, overlap
from ..people.body import TRUNK, box_of, is_certain, occupied, silhouette
from .following import Doubt
from .kept_masks import DetectedMasks, FollowedMasks, Kept, Scene, with_border
from .people import CELL, CLOTHES
from .region import Derived, Region, Seen, beside

_TOUCHING, _LATELY = 0.03, 4  # minimum IoU of the boxes of people who overlap; seconds for which one may hide the other
_TOLERANCE, _LATE = Fraction(1, 10_000), Fraction(1, 2)  # seconds by which a frame may come before a pick, and after it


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
        segmenter: Follows their silhouettes from a frame in which they are certain, also while they touch others.
            Not with `others`.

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
        segmenter: Segmenter | None = None,
    ) -> None:
        for pick in picks:
            check_times(pick)
        if others and segmenter is not None:
            raise OptionError("a segmenter follows selected people only; omit `segmenter`")
        self.parts, self._custom, self._segmenter = (heads,), detector, segmenter
        self.numbers, self.others, self.picks, self.on_doubt = frozenset(numbers), others, tuple(picks), on_doubt

    def __repr__(self) -> str:
        chosen = [*sorted(self.numbers), *(f"{pick.x:g},{pick.y:g}@{pick.time:g}" for pick in self.picks)]
        return f"KeptPeople({chosen}{', others=True' if self.others else ''})"

    def see(self, clips: Iterable[Clip]) -> Iterator[Seen]:
        selection = _Selection(self)
        masks = DetectedMasks() if self._segmenter is None else FollowedMasks(self._segmenter)
        for clip, (heads, *_) in beside(self.parts[0], clips):
            opacity, shown = np.zeros(clip.frames.shape[:3], np.float32), [frozenset[int]()] * len(clip)
            size = opacity.shape[1], opacity.shape[2]
            flows, everybody = clip.flow_to_previous or (None,) * len(clip), clip.people or ((),) * len(clip)
            for index, (time, flow, people) in enumerate(zip(clip.pts, flows, everybody, strict=True)):
                frame = Frame(clip.frames[index], time, flow, flow is None, people=people)
                kept = selection.advance(people, time, size)
                if masks.resume(frame, kept):
                    scene = Scene(frame, self._detector(frame.image), heads[index])
                    cells, shown[index] = with_border(masks.shown(scene, kept))
                    opacity[index] = ops.resize_map(cells.astype(np.float32), size)
                selection.report(people, kept, shown[index], time)
            yield Seen(ops.to_device(opacity, ops.device_of(heads)), shown=tuple(shown))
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
        self._met: dict[int, Fraction] = {}  # see `Kept.neighbours`, with the latest time
        self._last: dict[int, Person] = {}  # those who are tracked, or shown though the tracker has lost them
        self._in_doubt: dict[int, bool] = {}  # who was not certain when last seen, and whether they were shown

    def advance(self, people: Sequence[Person], time: Fraction, size: tuple[int, int]) -> Kept:
        """Return who stays visible in the next frame. size: its (height, width)."""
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
        return Kept(kept, self._wants, self._neighbours(people, kept, time) if kept else ())

    def _wants(self, number: int) -> bool:
        """Whether a person should be visible."""
        return (number in self._region.numbers or number in self._picked) != self._region.others

    def report(self, people: Sequence[Person], kept: Kept, shown: Collection[int], time: Fraction) -> None:
        """Tell who should be visible, but has become uncertain. shown: the numbers of those who are visible."""
        lost = {number: each for number, each in self._last.items() if number in shown or self._in_doubt.get(number)}
        self._last = lost | {person.number: person for person in people}
        for number, person in self._last.items():
            is_shown = number in shown
            if any(each.number == number for each in kept.people):
                self._in_doubt.pop(number, None)
            elif self._wants(number) and (
                is_shown or number in self._in_doubt or person.rivals or is_certain(person.joints)
            ):
                if self._in_doubt.get(number) != is_shown:
                    self._report(person, time, is_shown=is_shown)
                self._in_doubt[number] = is_shown

    def _neighbours(self, people: Sequence[Person], kept: Sequence[Person], time: Fraction) -> set[int]:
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

    def _report(self, person: Person, time: Fraction, *, is_shown: bool) -> None:
        if self._region.on_doubt is not None:
            left, top, right, bottom = (max(0, round(float(value))) for value in box_of(person.joints))
            hidden = f"person {person.number} is hidden from {float(time):.1f} s on"
            message = f"{hidden}, until they are recognised"
            if STRANGER in dict(person.rivals):
                message = f"{hidden}, as somebody else may have taken their place"
            if self._region.others and (same := person.lookalikes & self._region.numbers):
                message = f"{hidden}, as they may be person {min(same)}"
            if is_shown:
                message = f"person {person.number} is recognised by the segmenter alone from {float(time):.1f} s on"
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
    cell = int(pick.y) // CELL, int(pick.x) // CELL
    small = -(-size[0] // CELL), -(-size[1] // CELL)
    candidates = [person for person in people if occupied([person], small, cell=CELL, margin=CLOTHES)[cell]]
    if not candidates:
        raise OptionError(
            f"nobody was found at {pick.place}; choose a point in the middle of a person, in a frame where the "
            "`preview` shows that they are found"
        )
    shown = [person for person in candidates if silhouette(person, small, CELL)[cell]] or candidates
    return min(shown, key=lambda person: float(np.linalg.norm(person.joints[TRUNK, :2].mean(0) - pick[:2])))
