"""The forearm of a hand without joints is traced in the silhouettes. It belongs to whoever it leads to."""

from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

import cv2
import numpy as np

from .._core.types import BODY_PARTS, Float32Array, Mask, Silhouette
from ..scene.keypoints import BODY, VISIBLE, direction, size_of_hand
from ..scene.scene import has_values
from .posture import posture_of

_HAND, _ARM = (1 + BODY_PARTS.index(name) for name in ("hand", "arm"))
_RAYS, _SAMPLES = 72, 12  # around a hand, and along each ray
_ELSEWHERE = 0.5  # evidence of a forearm on parts other than arms and hands
_STIFFNESS = 3.0  # of a wrist: the concentration of a von Mises prior around the axis of its hand
_CLASP = 0.3, 0.55  # evidence with which a second forearm stays, and with which it appears
_ALONE = 0.04  # claim of a lone hand to its own sleeve
_JOINTED = 0.5  # that of somebody to a forearm that their joints have shown
_SETTLING, _OWNING = 0.06, 1.5  # seconds over which directions and claims are averaged
# These lengths are in palms.
_LENGTH, _RADIUS = 2.4, 0.27  # of a forearm
_WRIST, _NEAR = 0.75, 0.9  # from the middle of a hand to its wrist, and from a forearm to what is beside it


class Forearm(NamedTuple):
    """Places and lengths are in cells.

    Attributes:
        hand: Its keypoints (21, 4); None if the hand that it clasps hides it.
        wrist: Where it begins.
        back: The unit vector towards the elbow.
        length: How far silhouettes bear it out.
        palm: See `size_of_hand`.
        claims: By the numbers of people, the evidence that it is theirs.
    """

    hand: Float32Array | None
    wrist: complex
    back: complex
    length: float
    palm: float
    claims: Mapping[int, float]

    @property
    def end(self) -> complex:
        return self.wrist + self.length * self.back

    @property
    def has_sleeve(self) -> bool:
        return self.length > 0.7 * self.palm

    @property
    def owner(self) -> int:
        return max(self.claims, key=lambda number: self.claims[number])


class Forearms:
    """Traces the forearms of one video. Call it once per frame."""

    def __init__(self) -> None:
        self._last: list[Forearm] = []
        self._jointed: list[Forearm] = []
        self._time = -np.inf

    def __call__(self, people: Sequence[Silhouette], time: float, *, is_cut: bool) -> list[list[Forearm]]:
        """For each person, from back to front, the forearms that their joints lack. time: in seconds."""
        found, seconds = {each.number: list[Forearm]() for each in people}, abs(time - self._time) or np.inf
        last = [] if is_cut else self._last + [arm for arm in self._jointed if arm.owner in found]
        for person in filter(shows_fingers, people):
            for arm in (_after(each, last, seconds) for each in _forearms(person, people, last)):
                # A hand in front of somebody else often lies in their silhouette.
                owner = arm.owner if arm.owner in found and not is_lone_hand(person) else person.number
                if owner != person.number or not posture_of(person, None, ()).has_joints:  # or it is out of their reach
                    found[max(owner, person.number, key=[*found].index)].append(arm)  # neither may hide it
        self._last = [arm for each in found.values() for arm in each]
        self._jointed = [arm for person in filter(shows_fingers, people) for arm in _jointed(person, seconds)]
        self._time = time
        return [found[each.number] for each in people]


def is_lone_hand(person: Silhouette) -> bool:
    """Whether a silhouette has no head, and is all hand or arm. See `Detection.as_drawn`."""
    is_bare = person.head is None and bool(has_values(person.parts, (0, _HAND, _ARM)).all())
    return is_bare and bool(person.shares[person.parts == _HAND].sum() > 0.2 * person.shares.sum())


def shows_fingers(person: Silhouette) -> bool:
    """Whether one of somebody's hands has landmarks."""
    return person.keypoints is not None and bool(person.keypoints[BODY.stop :, 2].max() >= VISIBLE)


def _jointed(person: Silhouette, seconds: float) -> Iterator[Forearm]:
    """Yield the forearms that joints show, so that their hands keep their owner when the joints are lost."""
    for side in posture_of(person, None, ()).limbs:
        if side.hand is not None and side.opacity:
            _, elbow, wrist, _ = side.arm
            palm, claims = max(size_of_hand(side.hand), 1.0), {person.number: _JOINTED * _OWNING / seconds}
            yield Forearm(
                side.hand, wrist, direction(elbow - wrist), min(abs(elbow - wrist), _LENGTH * palm), palm, claims
            )


def _forearms(person: Silhouette, people: Sequence[Silhouette], last: Sequence[Forearm]) -> Iterator[Forearm]:
    hands = [each.hand for each in posture_of(person, None, ()).limbs if each.hand is not None and not each.opacity]
    for hand in hands:
        near = [each for each in people if each is person or not is_lone_hand(each)]
        wrist, palm = complex(*hand[0, :2]), max(size_of_hand(hand), 1.0)
        rays = _rays(direction(wrist - complex(*hand[9, :2])))
        if not person.has_arms:
            yield Forearm(hand, wrist, complex(rays[0]), 0.35 * palm, palm, {person.number: 1})
            continue
        # No wrist bends further than a right angle, but a hand may be misread while its forearm stays.
        former = [each.back for each in last if each.hand is not None and abs(each.wrist - wrist) < 1.5 * each.palm]
        rays = rays[((rays / rays[0]).real > -0.1) | ((rays[:, None] / former).real > 0.9).any(1)]
        evidence = _evidence(wrist, palm * rays, near, beyond=0.8).mean(1)
        back = _mode(rays, (evidence + 0.1) ** 6 * np.exp(_STIFFNESS * (rays / rays[0]).real))
        own = Forearm(hand, wrist, back, 0, palm, {})
        if len(hands) == 1 and is_lone_hand(person):
            other, certainty = _clasping(own, complex(*hand[:, :2].mean(0)), person, near)
            if certainty > _CLASP[_same(other, last) is None]:
                yield _traced(other, person, near)
        yield _traced(own, person, near)


def _clasping(own: Forearm, centre: complex, person: Silhouette, people: Sequence[Silhouette]) -> tuple[Forearm, float]:
    """The likeliest second forearm at the centre of a hand, and its evidence. Of clasped hands, only one is found."""
    rays = _rays(direction(own.wrist + own.palm * own.back - centre))
    wrists = centre + _WRIST * own.palm * rays
    evidence = _evidence(wrists, 0.6 * own.palm * rays, people, beyond=0).mean(1) * _at(person, wrists[None])[0]
    # There is a gap between two arms. Without one, this is a wide sleeve, or a body behind the hand.
    ring = np.max([_at(each, centre + own.palm * np.outer([1.5, 1.8, 2.1], rays)) for each in people], 0).mean(0)
    filled = np.maximum(np.minimum.accumulate(ring), np.minimum.accumulate(ring[::-1])[::-1])
    evidence *= (filled < 0.8) & ((rays / rays[0]).real < 0.85)
    back = _mode(rays, evidence**8)
    return Forearm(None, centre + _WRIST * own.palm * back, back, 0, own.palm, {}), float(evidence.max())


def _rays(first: complex) -> np.ndarray:
    return np.asarray(first * np.exp(2j * np.pi * np.arange(_RAYS) / _RAYS))


def _mode(rays: np.ndarray, weights: np.ndarray) -> complex:
    """The direction around which unit vectors (n,) have most weight, by mean shift."""
    mode = rays[weights.argmax()]
    for _ in range(3):
        mode = direction((weights * np.exp(6 * (rays / mode).real)) @ rays)
    return complex(mode)


def _traced(arm: Forearm, person: Silhouette, people: Sequence[Silhouette]) -> Forearm:
    """A forearm with its length, and with the claims of the people at its end."""
    evidence = _evidence(arm.wrist, np.array([step := arm.palm * arm.back]), people, beyond=1)
    arm = arm._replace(length=_LENGTH * arm.palm * float((evidence / _ELSEWHERE).clip(0, 1).mean()))
    around = arm.end + _NEAR * step * np.outer([0.5, 1], 1j ** np.arange(0, 4, 0.25))
    count = max(around.size / 4, _in_frame(around, person.grid).sum())
    claims = {each.number: float(_at(each, around).sum() / count) for each in people}
    if is_lone_hand(person):  # it is not the arm of somebody across whom it reaches
        flanks = np.linspace(arm.wrist, arm.end, _SAMPLES) + _NEAR * step * np.array([[-1j], [1j]])
        claims = {each.number: claims[each.number] - float(_at(each, flanks).mean(1).min()) for each in people}
    return arm._replace(claims=claims | {person.number: _ALONE + claims[person.number] * (not is_lone_hand(person))})


def _same(arm: Forearm, last: Sequence[Forearm]) -> Forearm | None:
    """Which of the last forearms this one continues, if any."""

    def distance(other: Forearm) -> float:
        return abs(other.wrist - arm.wrist) + arm.palm * abs(other.back - arm.back)

    return min((each for each in last if distance(each) < 1.3 * min(arm.palm, each.palm)), key=distance, default=None)


def _after(arm: Forearm, last: Sequence[Forearm], seconds: float) -> Forearm:
    """The mean of a forearm and itself so many seconds ago."""
    if (before := _same(arm, last)) is None:
        return arm
    short, long = (float(np.exp(-seconds / each)) for each in (_SETTLING, _OWNING))
    numbers = arm.claims.keys() | {before.owner}
    return arm._replace(
        back=direction(arm.back + short * (before.back - arm.back)),
        length=arm.length + short * (before.length - arm.length),
        claims={each: arm.claims.get(each, 0) + long * before.claims.get(each, 0) for each in numbers},
    )


def _evidence(
    starts: complex | np.ndarray, steps: np.ndarray, people: Sequence[Silhouette], *, beyond: float
) -> np.ndarray:
    """(rays, samples), from 0 to 1, the evidence of an unbroken forearm along rays.

    steps: a palm on each ray. beyond: the evidence outside the frame.
    """
    places = np.linspace(0.2, _LENGTH, _SAMPLES)[:, None] + _RADIUS * np.linspace(-1j, 1j, 5)
    points = np.reshape(starts, (-1, 1)) + steps[:, None] * places.ravel()
    weights = (np.where(has_values(each.parts, (_HAND, _ARM)), 1, np.float32(_ELSEWHERE)) for each in people)
    arms = [_at(each._replace(shares=each.shares * by), points) for each, by in zip(people, weights, strict=True)]
    found = np.where(_in_frame(points, people[0].grid), np.max(arms, 0), beyond).reshape(-1, *places.shape)
    return np.asarray(found.mean(2) * np.minimum.accumulate((2.5 * (found > 0.2).mean(2)).clip(0, 1), 1))


def _in_frame(points: np.ndarray, grid: tuple[int, int]) -> Mask:
    return np.asarray((abs(2 * points.real - grid[1]) < grid[1] - 3) & (abs(2 * points.imag - grid[0]) < grid[0] - 3))


def _at(person: Silhouette, points: np.ndarray) -> Float32Array:
    """Somebody's shares at points (m, n)."""
    places = np.stack([points.real, points.imag], 2) - person.box[:2]
    return np.asarray(cv2.remap(person.shares, places.astype(np.float32), None, cv2.INTER_LINEAR))
