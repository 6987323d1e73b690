"""Who is who: numbers of people, their colours, and with whom they may have been confused.

Colours are held in memory only.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field
from fractions import Fraction

import numpy as np

from .. import ops
from .._core.types import STRANGER, Float32Array, UInt8Array
from ..detection.people import overlap

_MAX_NUMBERS = 1000  # people per section of a long video
_BINS = 8  # per axis of a histogram: lightness, red against green, yellow against blue
_OPPONENT = np.array([[1, 1, 1], [1, -1, 0], [0.5, 0.5, -1]], np.float32).T / np.array([765, 180, 180], np.float32)
_LEARNING_RATE = 0.15  # weight of the latest colours in the running average

# Values of `colour_distance`.
_SAME, _ALIKE = 0.25, 0.45  # maximum across a cut, and of a lookalike
_SIMILAR, _USUAL = 0.55, 0.3  # maximum from the usual colours of a person, and the same after a suspected merger
DIFFERENT = 0.75  # minimum of two people who are certainly not the same
_CLEARER, _CLEARER_SHARE = 0.08, 0.35  # by which colours must fit one of two people better: absolute, and of theirs

_MAX_KNOWN = 2000  # people whose colours are remembered
_BRIEF = 1  # seconds in which nobody else takes the place of a person
_LOST_SECONDS, _LOST_SPEED = 4, 0.7  # for which a lost person keeps their number; their heights per second meanwhile
_NEARBY = 0.4  # distance from their last position that needs no time, relative to their height
_SAME_HEIGHT = 2.0  # maximum ratio of the heights of two boxes of one person
_EDGE, _VIEW_STEP = 4, 16  # pixels: from the edge of a frame, to touch it; between the samples of its colours
_CUT_SECONDS, _SAME_PLACE = 120, 0.5  # after a cut back to a view: maximum absence, and minimum IoU of their boxes


def colours_of(image: UInt8Array, mask: ops.Mask) -> Float32Array:
    """Describe the pixels of a mask (h, w) in an RGB image (h, w, 3) by two colour histograms: upper and lower half.

    Returns (2, 512) float32 with a sum of 1 per row; 0 for an empty mask.
    """
    # Each colour is shared among the two nearest bins of each axis, so that a little more light changes little.
    places = ((image[mask] @ _OPPONENT + (0, 0.5, 0.5)).clip(0, 1) * (_BINS - 1)).astype(np.float32)
    light, red, yellow = (1 - abs(places.T[..., None] - np.arange(_BINS, dtype=np.float32))).clip(0)
    hue = (red[:, :, None] * yellow[:, None]).reshape(-1, _BINS**2)
    halves = (np.s_[: (len(places) + 1) // 2], np.s_[len(places) // 2 :])
    return np.stack([(light[half].T @ hue[half]).ravel() / max(1, len(hue[half])) for half in halves]).astype(
        np.float32
    )


def colour_distance(first: Float32Array, second: Float32Array) -> float:
    """The Hellinger distance of two results of `colours_of`, from 0 to 1."""
    return float(np.sqrt(max(0.0, 1 - float(np.sqrt(first * second).sum(1).mean()))))


@dataclass(eq=False)
class Identity:
    """What is known of a person.

    Attributes:
        colours: The running average of `colours_of`.
        rivals: See `Person`; times by number.
        lookalikes: See `Person`.
        unusual_since: Time since which they have had other colours; None if they have their usual ones.
        tolerance: Maximum distance of their usual colours.
        former: Their colours before these changed for long, and when they did; None if they have not.
    """

    number: int
    colours: Float32Array
    rivals: dict[int, float] = field(default_factory=dict)
    lookalikes: frozenset[int] = frozenset()
    unusual_since: Fraction | None = None
    tolerance: float = _SIMILAR
    former: tuple[Float32Array, Fraction] | None = None

    def learn(self, colours: Float32Array, time: Fraction) -> None:
        """Add their latest colours, unless those may be somebody else's."""
        if self.former and time - self.former[1] < _LOST_SECONDS and colour_distance(colours, self.former[0]) < _USUAL:
            self.colours, self.former = self.former[0], None  # they were segmented together with somebody else
            self.rivals.pop(STRANGER, None)
        is_alone = self.rivals.keys() <= {STRANGER}
        if colour_distance(colours, self.colours) < self.tolerance:
            self.unusual_since, self.tolerance = None, _SIMILAR
            self.colours = self.colours + is_alone * np.float32(_LEARNING_RATE) * (colours - self.colours)
        elif self.unusual_since is None:
            self.unusual_since = time
        elif is_alone and time - self.unusual_since > _BRIEF:  # other light, other clothes, or somebody else
            self.former = self.former if self.rivals else (self.colours, time)
            self.colours, self.unusual_since, self.rivals = colours, None, {STRANGER: float(time)}

    def suspect(self, time: Fraction) -> None:
        """Doubt that they are alone in their silhouette, until they have their usual colours."""
        self.unusual_since = time if self.unusual_since is None else self.unusual_since
        self.tolerance = _USUAL

    def fits_better(self, colours: Float32Array, other: Identity) -> bool:
        """Whether colours are clearly those of this person, and neither those of another nor a mixture of both."""
        margin = max(_CLEARER, _CLEARER_SHARE * colour_distance(self.colours, other.colours))
        return colour_distance(colours, self.colours) + margin < colour_distance(colours, other.colours)

    def confuse(self, other: Identity, time: Fraction) -> None:
        """Record that this person and another may have been exchanged."""
        numbers = {self.number, other.number, *self.rivals, *other.rivals} - {STRANGER}
        for each in (self, other):
            each.rivals |= dict.fromkeys(numbers - {each.number}, float(time))


@dataclass(eq=False)
class _Absent:
    """A person who is not seen any more, with the time, box (x0, y0, x1, y1) and scene of their last appearance.

    view: `colours_of` the whole frame.
    """

    identity: Identity
    time: Fraction
    box: Float32Array
    scene: int
    view: Float32Array


class Identities:
    """Gives numbers to the people in one video, and recognises those who return."""

    def __init__(self) -> None:
        self._count, self._first, self._scene = 0, 1, 0  # the last number, and the first of the section
        self._known: dict[int, Identity] = {}
        self._absent: list[_Absent] = []
        self._view, self._size = np.zeros(0, np.float32), (0, 0)

    def begin(self, section: int | None) -> None:
        """Begin a scene, or a section of a long video, whose numbers must not depend on earlier ones."""
        self._scene += 1
        if section is not None:
            self._count, self._absent = max(self._count, _MAX_NUMBERS * section), []
            self._first = self._count + 1

    def see(self, image: UInt8Array) -> None:
        """Advance to the next keyframe, (h, w, 3). Boxes are in its pixels."""
        some = image[::_VIEW_STEP, ::_VIEW_STEP]
        self._view, self._size = colours_of(some, np.ones(some.shape[:2], bool)), (image.shape[1], image.shape[0])

    def lose(self, identity: Identity, time: Fraction, box: Float32Array) -> None:
        """Remember a person who was last seen at this time, in this box (4,)."""
        self._absent.append(_Absent(identity, time, box, self._scene, self._view))

    def identify(self, colours: Float32Array, time: Fraction, box: Float32Array, present: set[int]) -> Identity:
        """The identity of a person who appears: that of an absent one if place and colours agree, or a new one.

        present: numbers of the people who are seen at the same time.
        """
        self._absent = [each for each in self._absent if time - each.time <= _CUT_SECONDS]
        possible = [each for each in self._absent if self._may_be(each, colours, time, box)]
        if not possible:
            self._count += 1
            lookalikes = frozenset(self._alike(colours, _ALIKE) - present)
            self._known[self._count] = Identity(self._count, colours, lookalikes=lookalikes)
            if len(self._known) > _MAX_KNOWN:
                del self._known[min(self._known.keys() - present)]
            return self._known[self._count]
        best = min(possible, key=lambda each: colour_distance(colours, each.identity.colours))
        self._absent.remove(best)
        for other in possible:
            if other is not best:
                best.identity.confuse(other.identity, time)
        is_at_edge = any(min(*each[:2], *(self._size - each[2:4])) < _EDGE for each in (box, best.box))
        if is_at_edge and best.scene == self._scene and time - best.time > _BRIEF:
            # Anybody in the same clothes may have come in.
            best.identity.rivals[STRANGER], best.identity.former = float(time), None
        return best.identity

    def recognise(self, seen: Sequence[tuple[Identity, Float32Array]], time: Fraction) -> None:
        """Drop the rivals of the people in a keyframe whom their colours rule out, and learn these."""
        for identity, _ in seen:
            for rival in self._rivals_of(identity):  # if one may be the other, the other may be the one
                rival.rivals.setdefault(identity.number, float(time))
        for identity, colours in seen:
            for rival in self._rivals_of(identity):
                if identity.fits_better(colours, rival):
                    del identity.rivals[rival.number]
        for identity, colours in seen:
            identity.learn(colours, time)

    def doubts_of(self, identity: Identity) -> dict[int, float]:
        """The `rivals` of a person. As long as they may be somebody who may be a stranger, so may they."""
        times = [each.rivals[STRANGER] for each in self._rivals_of(identity) if STRANGER in each.rivals]
        return ({STRANGER: max(times)} if times else {}) | identity.rivals

    def lookalikes_of(self, identity: Identity) -> frozenset[int]:
        """The lookalikes of a person, and of all whom they may be."""
        return identity.lookalikes.union(*(each.lookalikes for each in self._rivals_of(identity)))

    def _rivals_of(self, identity: Identity) -> list[Identity]:
        return [self._known[number] for number in identity.rivals if number in self._known]

    def _may_be(self, absent: _Absent, colours: Float32Array, time: Fraction, box: Float32Array) -> bool:
        distance = colour_distance(colours, absent.identity.colours)
        if absent.scene != self._scene:
            if max(distance, colour_distance(self._view, absent.view)) >= _SAME:
                return False
            # Colours cannot tell people in uniforms apart. Once two were seen, all get new numbers.
            is_unique = {each for each in self._alike(colours, _SAME) if each >= self._first} == {
                absent.identity.number
            }
            return is_unique and bool(overlap(box, absent.box[None])[0] >= _SAME_PLACE)
        shorter, taller = sorted(float(max(each[2:4] - each[:2])) for each in (box, absent.box))
        moved = float(np.linalg.norm(box[:2] + box[2:4] - absent.box[:2] - absent.box[2:4])) / 2
        seconds = float(time - absent.time)
        is_near = seconds <= _LOST_SECONDS and moved < taller * (_NEARBY + _LOST_SPEED * seconds)
        # After a hug, the one who is tracked may have their number. Then this is the other one, see `rivals`.
        distance = min(
            [distance, *(colour_distance(colours, each.colours) for each in self._rivals_of(absent.identity))]
        )
        return is_near and taller < _SAME_HEIGHT * shorter and distance < _SIMILAR

    def _alike(self, colours: Float32Array, limit: float) -> set[int]:
        """The numbers of all people so far with such colours."""
        return {number for number, each in self._known.items() if colour_distance(colours, each.colours) < limit}
