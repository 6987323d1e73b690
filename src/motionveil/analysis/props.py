"""A brush at the eye or a microphone at the lips must stay covered, but tells the action. So a figure gets a prop.

That is a plain capsule of five numbers, which change no cover. Points are complex numbers x + iy, in cells.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from itertools import starmap, takewhile
from typing import NamedTuple

import numpy as np

from .. import imaging
from .._core.types import Float32Array
from ..scene.context import with_context
from ..scene.keypoints import HANDS, VISIBLE, Capsule, direction, middle_of_hand, size_of_hand
from ..scene.motion import grown
from ..scene.scene import Detection, Keyframe
from .held import Look, LookInFrame
from .keyframes import Frame
from .persistence import holds
from .tuning import INSTANT, Tuning

_HANDS, _PALM = 4, 10  # the most hands that get a look, the largest first; and their least palm in cells
_PATCHES, _HALF = 100, 1.7  # of that look, and half its side in palms
_HINT, _BLUR = 1.0, 0.04  # logit that a piece of a thing must reach, and the palms by which its outline is too wide
_GRIP, _THICKEST = 0.3, 0.3  # largest distance of a thing from the fingers, and its largest radius; in palms
_SLENDER = 2.5  # least ratio of its length to its width
_GROWTH = 1.3  # factor by which its radius may grow with a further piece, such as one on the other side of a fist
_CONTEXT, _MEMORY = 1.5, 0.2  # seconds before and after that vote, and in which a vote on the shape loses a factor e
_MISSED = -0.5  # the evidence of a keyframe without it, against 1 of one with it
_STEP, _SAME = 2.0, 1.5  # in palms: the farthest move of a hand between keyframes; and within which two props are one
_CLASPED = 1.0  # palms by which a hand may be nearer to where the other was, as both move together


class _Vote(NamedTuple):
    """A hand (21, 4) in a keyframe, at a time in seconds from now, and what was seen in it."""

    time: float
    hand: Float32Array
    capsule: Capsule | None


class _Prop(NamedTuple):
    """What is in one of somebody's hands, relative to the middle of that. support: the seconds for which it is seen."""

    support: float
    owner: Detection
    side: int
    capsule: Capsule


def with_grasped(keyframe: Keyframe, frame: Frame, look: Look) -> Keyframe:
    """Set `Keyframe.grasped`. Seen from close to a hand, far smaller things are found than in all of somebody."""
    hands = sorted((hand for each in keyframe.detections for hand in each.hands), key=size_of_hand)[-_HANDS:]
    if not (hands := [each for each in hands if size_of_hand(each) >= _PALM]):
        return keyframe
    in_frame = partial(look, frame.bright)
    found = [each for hand in hands if (each := _capsule_in(hand, frame.grid, in_frame))]
    return replace(keyframe, grasped=np.stack([each.row for each in found]) if found else None)


def _capsule_in(hand: Float32Array, grid: tuple[int, int], look: LookInFrame) -> Capsule | None:
    palm, (x, y) = size_of_hand(hand), hand[[4, 5, 8, 9, 12], :2].mean(0).astype(int).tolist()
    if (window := grown((x, y, x, y), round(_HALF * palm), grid)) is None:
        return None
    logits = look(window, _PATCHES)
    pieces, cells, capsule = imaging.components(logits > 0), np.zeros(0, complex), None
    for number in sorted(np.unique(pieces[logits >= _HINT]), key=lambda each: -logits[pieces == each].sum()):
        piece = np.argwhere(pieces == number) @ (1j, 1) + complex(*window[:2])
        if _gap(piece, hand) < _GRIP * palm:
            fitted = _fitted(both := np.r_[cells, piece])
            if capsule is None or fitted.radius < _GROWTH * capsule.radius:
                cells, capsule = both, fitted
    return capsule and _gripped(capsule, hand)


def _gripped(capsule: Capsule, hand: Float32Array) -> Capsule | None:
    """A capsule that goes on into the fingers; None unless it is slender, and points at them.

    Other things beside a hand are mostly a badge, or lie on a table.
    """
    length, axis, palm = abs(capsule.half), direction(capsule.half), size_of_hand(hand)
    grip = (middle_of_hand(hand[2:]) - capsule.centre) / axis
    if capsule.radius > min(_THICKEST * palm, length / (_SLENDER - 1)) or abs(grip.imag) > _GRIP * palm:
        return None
    first, last, radius = min(-length, grip.real), max(length, grip.real), capsule.radius - _BLUR * palm
    return Capsule(capsule.centre + axis * (first + last) / 2, axis * (last - first) / 2, max(radius, _BLUR * palm))


def _gap(points: np.ndarray, hand: Float32Array) -> float:
    """The least distance between points (n,) and the fingers of a hand. A watch is at its wrist."""
    return float(abs(points[:, None] - hand[2:, :2] @ (1, 1j)).min())


def _fitted(cells: np.ndarray) -> Capsule:
    """The capsule along the main axis of cells (n,)."""
    offsets = cells - cells.mean()
    along = offsets / (axis := np.exp(0.5j * np.angle((offsets**2).sum())))
    radius, (first, last) = max(0.5, 1.7 * float(along.imag.std())), (along.real.min(), along.real.max())
    return Capsule(cells.mean() + axis * (first + last) / 2, axis * max(0, (last - first) / 2 - radius), radius)


def with_props(keyframes: Iterable[Keyframe], tuning: Tuning) -> Iterator[Keyframe]:
    """Yield keyframes with `Detection.props`: what is seen in a hand time and again. Its gaps are bridged."""
    voted = (_voted(keyframe, near, tuning) for keyframe, near in with_context(keyframes, _CONTEXT))
    return starmap(_without_flashes, with_context(voted, _CONTEXT))


def _voted(keyframe: Keyframe, near: Sequence[Keyframe], tuning: Tuning) -> Keyframe:
    """Of props that are close to each other, only the likeliest stays: two hands hold one thing, or hand it over."""
    owners = keyframe.detections if any(each.grasped is not None for each in near) else ()
    found = (one for each in owners for one in _lasting(each, near, near.index(keyframe), tuning))
    props, places = dict[Detection, Float32Array](), list[complex]()
    for _, owner, side, capsule in sorted(found, key=lambda each: -each.support):
        hand = np.array(owner.keypoints)[HANDS[side]]
        palm, place = size_of_hand(hand), middle_of_hand(hand) + capsule.centre
        if all(abs(place - each) >= _SAME * palm for each in places):
            props.setdefault(owner, np.zeros((len(HANDS), 5), np.float32))[side] = capsule.row / palm
            places.append(place)
    people = (replace(each, props=props[each]) if each in props else each for each in keyframe.detections)
    return replace(keyframe, detections=tuple(people), grasped=None)


def _without_flashes(keyframe: Keyframe, near: Sequence[Keyframe]) -> Keyframe:
    """Nobody has a prop for just an instant, however many keyframes that has."""

    def lasts(track: int) -> bool:
        def has_prop(other: Keyframe) -> bool:
            return any(each.track == track and each.props is not None for each in other.detections)

        times = [each.time for way in (-1, 1) for each in takewhile(has_prop, near[near.index(keyframe) :: way])]
        return max(times) - min(times) > INSTANT

    people = (x if x.props is None or lasts(x.track) else replace(x, props=None) for x in keyframe.detections)
    return replace(keyframe, detections=tuple(people))


def _lasting(person: Detection, near: Sequence[Keyframe], index: int, tuning: Tuning) -> Iterator[_Prop]:
    for side, group in enumerate(HANDS):
        if person.keypoints is None or (hand := person.keypoints[group])[0, 2] < VISIBLE or size_of_hand(hand) < 1:
            continue
        before = [*_votes(hand, person.track, near[index::-1])]
        votes = [*before[:0:-1], *_votes(hand, person.track, near[index:])]
        seconds = np.diff([each.time for each in votes], prepend=-np.inf).clip(max=tuning.keyframe_seconds)
        evidence, cost = seconds * [1 if each.capsule else _MISSED for each in votes], tuning.lasting_seconds
        if (support := evidence.clip(0).sum()) > cost and holds(evidence.tolist(), len(before) - 1, cost):
            yield _Prop(support, person, side, _mean(votes, hand))


def _votes(hand: Float32Array, track: int, keyframes: Sequence[Keyframe]) -> Iterator[_Vote]:
    """Follow a hand from the first of some keyframes through those in which it is found, and not just the other."""
    both = [hand]
    for keyframe in keyframes:
        own = [one for each in keyframe.detections if each.track == track for one in each.hands]
        found, palm = min(own, key=partial(_step, hand), default=None), size_of_hand(hand)
        if found is None or _step(hand, found) > min(_STEP * palm, *(_step(x, found) + _CLASPED * palm for x in both)):
            continue
        hand, both, capsules = found, own, map(Capsule.of, () if keyframe.grasped is None else keyframe.grasped)
        gaps = ((_gap(np.linspace(*each.ends, 9), found) - each.radius, each) for each in capsules)
        gap, capsule = min(gaps, key=lambda each: each[0], default=(np.inf, None))
        yield _Vote(keyframe.time - keyframes[0].time, hand, capsule if gap < _GRIP * size_of_hand(hand) else None)


def _step(hand: Float32Array, other: Float32Array) -> float:
    return abs(middle_of_hand(hand) - middle_of_hand(other))


def _mean(votes: Iterable[_Vote], hand: Float32Array) -> Capsule:
    """The mean of capsules, each moved and turned with its hand to this one, and relative to the middle of that."""
    moved, weights = list[tuple[complex, complex, float]](), list[float]()
    for time, then, capsule in votes:
        if capsule:
            old, new = (each[:, :2] @ (1, 1j) - middle_of_hand(each) for each in (then, hand))
            turn = np.exp(1j * np.angle(np.vdot(old, new)))
            moved.append(((capsule.centre - middle_of_hand(then)) * turn, capsule.half * turn, capsule.radius))
            weights.append(np.exp(-abs(time) / _MEMORY) * (abs(capsule.half) + 1) ** 2)  # short ones are pieces
    centres, halves, radii = np.transpose(moved)
    centre, square, length, radius = np.average([centres, halves**2, abs(halves), radii], 1, weights)
    return Capsule(centre, length.real * np.exp(0.5j * np.angle(square)), radius.real)  # an axis has no sign
