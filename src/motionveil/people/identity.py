"""Who is who: numbers of people, their colours, and with whom they may have been confused.

Colours are held in memory only.
"""

from __future__ import annotations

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
_SAME, _SIMILAR, _ALIKE = 0.25, 0.5, 0.45  # maximum: across a cut; of somebody who was lost nearby; of a lookalike
_CLEARER, _CLEARER_SHARE = 0.08, 0.35  # by which colours must fit one of two people better: absolute, and of theirs

_LOST_SECONDS, _LOST_SPEED = 4, 0.7  # for which a lost person keeps their number; their heights per second meanwhile
_NEARBY = 0.4  # distance from their last position that needs no time, relative to their height
_SAME_HEIGHT = 2.0  # maximum ratio of the heights of two boxes of one person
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
        rivals: See `Person`, as for `lookalikes`.
    """

    number: int
    colours: Float32Array
    rivals: dict[int, float] = field(default_factory=dict)
    lookalikes: frozenset[int] = frozenset()

    def learn(self, colours: Float32Array) -> None:
        """Add their latest colours, unless those may be somebody else's."""
        if self.rivals.keys() <= {STRANGER}:
            self.colours = self.colours + np.float32(_LEARNING_RATE) * (colours - self.colours)

    def fits_better(self, colours: Float32Array, other: Identity) -> bool:
        """Whether colours are clearly those of this person, and neither those of another nor a mixture of both."""
        margin = max(_CLEARER, _CLEARER_SHARE * colour_distance(self.colours, other.colours))
        return colour_distance(colours, self.colours) + margin < colour_distance(colours, other.colours)

    def confuse(self, other: Identity, time: Fraction) -> None:
        """Record that this person and another may have been exchanged."""
        numbers = {self.number, other.number, *self.rivals, *other.rivals}
        for each in (self, other):
            each.rivals = dict.fromkeys(numbers - {each.number}, float(time))


@dataclass(eq=False)
class _Absent:
    """A person who is not seen any more, with the time, box (x0, y0, x1, y1) and scene of their last appearance.

    view: `colours_of` the whole frame. has_left: whether they may have left the frame.
    """

    identity: Identity
    time: Fraction
    box: Float32Array
    scene: int
    view: Float32Array
    has_left: bool


class Identities:
    """Gives numbers to the people in one video, and recognises those who return."""

    def __init__(self) -> None:
        self._count, self._scene = 0, 0
        self._known: dict[int, Identity] = {}
        self._absent: list[_Absent] = []

    def begin(self, section: int | None) -> None:
        """Begin a scene, or a section of a long video, whose numbers must not depend on earlier ones."""
        self._scene += 1
        if section is not None:
            self._count, self._absent = _MAX_NUMBERS * section, []

    def lose(
        self, identity: Identity, time: Fraction, box: Float32Array, view: Float32Array, *, has_left: bool
    ) -> None:
        """Remember a person who is not seen any more, see `_Absent`."""
        self._absent.append(_Absent(identity, time, box, self._scene, view, has_left))

    def identify(
        self, colours: Float32Array, time: Fraction, box: Float32Array, view: Float32Array, present: set[int]
    ) -> Identity:
        """The identity of a person who appears: that of an absent one if place and colours agree, or a new one.

        present: numbers of the people who are seen at the same time.
        """
        self._absent = [each for each in self._absent if time - each.time <= _CUT_SECONDS]
        possible = [each for each in self._absent if self._may_be(each, colours, time, box, view)]
        if not possible:
            self._count += 1
            lookalikes = frozenset(self._alike(colours, _ALIKE) - present)
            self._known[self._count] = Identity(self._count, colours, lookalikes=lookalikes)
            return self._known[self._count]
        best = min(possible, key=lambda each: colour_distance(colours, each.identity.colours))
        self._absent.remove(best)
        for other in possible:
            if other is not best:
                best.identity.confuse(other.identity, time)
        if best.has_left and best.scene == self._scene:  # anybody in the same clothes may have come in
            best.identity.rivals[STRANGER] = float(time)
        return best.identity

    def share_doubts(self, identity: Identity, time: Fraction) -> None:
        """If a person who is seen may be somebody else, that one may be them."""
        for number in identity.rivals.keys() - {STRANGER}:
            self._known[number].rivals.setdefault(identity.number, float(time))

    def recognise(self, identity: Identity, colours: Float32Array) -> None:
        """Drop the rivals of a person whom their latest colours rule out."""
        for number in identity.rivals.keys() - {STRANGER}:
            if identity.fits_better(colours, self._known[number]):
                del identity.rivals[number]

    def _may_be(
        self, absent: _Absent, colours: Float32Array, time: Fraction, box: Float32Array, view: Float32Array
    ) -> bool:
        distance = colour_distance(colours, absent.identity.colours)
        if absent.scene != self._scene:
            # Colours cannot tell people in uniforms apart. Those get new numbers.
            is_same_view = colour_distance(view, absent.view) < _SAME and overlap(box, absent.box[None]) >= _SAME_PLACE
            return bool(is_same_view and distance < _SAME and self._alike(colours, _SAME) == {absent.identity.number})
        shorter, taller = sorted(float(max(each[2:4] - each[:2])) for each in (box, absent.box))
        moved = float(np.linalg.norm(box[:2] + box[2:4] - absent.box[:2] - absent.box[2:4])) / 2
        seconds = float(time - absent.time)
        is_near = seconds <= _LOST_SECONDS and moved < taller * (_NEARBY + _LOST_SPEED * seconds)
        return is_near and taller < _SAME_HEIGHT * shorter and distance < _SIMILAR

    def _alike(self, colours: Float32Array, limit: float) -> set[int]:
        """The numbers of all people so far with such colours."""
        return {number for number, each in self._known.items() if colour_distance(colours, each.colours) < limit}
