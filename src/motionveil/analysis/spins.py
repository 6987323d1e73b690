"""A body that spins before and after a gap in its joints spins during it, too. On the straight way, it would shrink.

Angles are clockwise, in radians.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import pairwise, product, starmap
from typing import NamedTuple

import numpy as np

from .._core.types import Float32Array
from ..scene.context import with_context
from ..scene.keypoints import ANKLE, BODY, ELBOW, HEEL, HIP, KNEE, LIMBS, SHOULDER, VISIBLE, Head, unit, with_sides_of
from ..scene.scene import FRINGE, Detection, Keyframe
from .plausibility import has_face, share_beyond_bones, with_covered, with_former_head
from .squares import points_of
from .tuning import INSTANT
from .votes.voters import is_drawn

_GAP = 0.75  # the longest that is bridged, in seconds; hardly anybody is in the air for longer
_SLOWEST, _TUCK = 0.7, 6.0  # least rate of a spin, per second; and the factor by which a tuck may speed it up
_ANGLES = 0.8, 5.0  # of a spin: for less, the straight way will do; more is likelier to be a sway back
_UNEXPLAINED = 0.5  # share of a silhouette beyond the bones from which it refutes them
_WHOLE = 0.4  # least share of its usual area; less is only a piece of a body
_TURNS, _BENDS = (-0.5, -0.25, 0, 0.25, 0.5), (-1.2, -0.8, -0.4, 0, 0.4, 0.8, 1.2)  # tried for a body, and for legs
_STIFFNESS = 0.06  # by which each radian of those must improve the fit to a silhouette, in roots of its area
_SAMPLES = 400  # of its cells, at most
_CORE = np.r_[:ELBOW, HIP:ANKLE]  # joints whose mean is about the centre of mass


class _Pose(NamedTuple):
    """The keypoints (64, 4) and the head (10,) of somebody, so many seconds from now."""

    time: float
    keypoints: Float32Array
    head: Float32Array

    @property
    def core(self) -> Float32Array:
        return np.asarray(self.keypoints[_CORE, :2].mean(0))

    def turned(self, angle: float, core: Float32Array) -> _Pose:
        """A copy that is turned, and has its core in this place."""
        keypoints, head, rotation = self.keypoints.copy(), self.head.copy(), _rotation(angle)
        for points in (keypoints[BODY, :2], head[:2]):
            points[:] = (points - self.core) @ rotation + core
        head[3:5], head[5:7] = head[3:5] @ rotation, head[5:7] @ rotation
        return _Pose(self.time, keypoints, head)

    def bent(self, above: int, joint: int, angle: float) -> _Pose:
        """A copy whose legs are both turned at a joint, though not beyond straight. above: the joint before that."""
        keypoints = self.keypoints.copy()
        for side in (0, 1):
            leg = keypoints[joint + side : BODY.stop : 2, :2]
            bend = _angle(leg[0] - keypoints[above + side, :2], leg[1] - leg[0])
            leg[:] = leg[0] + (leg - leg[0]) @ _rotation(angle if (bend + angle) * bend > 0 else -bend)
        return self._replace(keypoints=keypoints)


def _angle(one: Float32Array, two: Float32Array) -> float:
    """The smaller angle from one vector (2,) to another."""
    return float(np.arctan2(one[0] * two[1] - one[1] * two[0], one @ two))


def _rotation(angle: float) -> Float32Array:
    return np.array([[np.cos(angle), np.sin(angle)], [-np.sin(angle), np.cos(angle)]], np.float32)


def turn_between(first: Float32Array, second: Float32Array) -> float:
    """The smaller angle by which the spine turns from some keypoints (64, 4) to others; 0 if hips are a guess."""
    are_seen = all(each[HIP:KNEE, 2].min() >= VISIBLE for each in (first, second))
    return are_seen * _angle(*((each[HIP:KNEE, :2] - each[:ELBOW, :2]).mean(0) for each in (first, second)))


def with_spins(keyframes: Iterable[Keyframe]) -> Iterator[Keyframe]:
    """Yield keyframes with joints and a head for those who have lost theirs in mid-spin.

    No held thing shows until the next keyframe: such a head is a guess, and the real one can pass for a ball.
    """
    was_guessed = False
    for keyframe, near in with_context(keyframes, _GAP + INSTANT / 2):
        people = tuple(_bridged(each, keyframe, near) for each in keyframe.detections)
        is_guessed = people != keyframe.detections
        yield replace(keyframe, detections=people, held=None if is_guessed or was_guessed else keyframe.held)
        was_guessed = is_guessed


def _bridged(person: Detection, keyframe: Keyframe, near: Sequence[Keyframe]) -> Detection:
    keeps_head = has_face(person) or (person.head is not None and person.former_head is not None)
    if person.has_joints or person.is_hand or keeps_head or not is_drawn(person):
        return person
    track = [(other.time, each) for other in near for each in other.detections if each.track == person.track]
    track = [(time - keyframe.time, each) for time, each in track if each.has_joints and each.head is not None]
    poses = [_Pose(time, np.array(each.keypoints), np.array(each.head)) for time, each in track]
    before, after = ([each for each in poses[::side] if side * each.time > 0] for side in (-1, 1))
    if not (before and after and (angle := _angle_across(before, after))):
        return person
    if person.silhouette.sum() <= _WHOLE * np.median([each.silhouette.sum() for _, each in track]):
        return person
    posed = _posed(person, before[0], after[0], angle, keyframe.grid)
    return posed if person.is_assumed or share_beyond_bones(posed, range(1, FRINGE)) < _UNEXPLAINED else person


def _angle_across(before: Sequence[_Pose], after: Sequence[_Pose]) -> float:
    """That by which somebody spins in a gap; 0 if they do not. Both sides have the nearest pose first.

    Whoever falls away from the camera ends up upside down too, but has not turned in the picture before.
    """
    rates, seconds = np.array([_rate_of(before), _rate_of(after)]), after[0].time - before[0].time
    way = float(np.sign(rates[0]))
    angle = way * turn_between(before[0].keypoints, after[0].keypoints) % (2 * np.pi)  # it may be the long way round
    largest = min(_ANGLES[1], _TUCK * abs(rates.mean()) * seconds)
    is_spin = (way * rates).min() > _SLOWEST and _ANGLES[0] < angle < largest
    return way * angle if is_spin and seconds < _GAP else 0.0


def _rate_of(poses: Sequence[_Pose]) -> float:
    """The angle per second by which a spine turns beside the first of its poses. A jitter counts for little."""
    near = [each for each in poses if abs(each.time - poses[0].time) < INSTANT / 2]
    seconds = float(np.copysign(INSTANT / 2, poses[0].time))
    return sum(turn_between(one.keypoints, two.keypoints) for one, two in pairwise(near)) / seconds


def _posed(person: Detection, before: _Pose, after: _Pose, angle: float, grid: tuple[int, int]) -> Detection:
    """Somebody between two poses that are an angle apart. In case that is wrong, the straight way is covered too."""
    share = before.time / (before.time - after.time)
    straight = before.keypoints + share * (with_sides_of(after.keypoints, before.keypoints) - before.keypoints)
    straight[BODY.stop :] = 0
    former = before.head + share * (after.head - before.head) if person.head is None else person.head
    person = with_former_head(with_covered(person, straight, None, grid), former, grid)
    first, second = before.turned(share * angle, before.core), after.turned((share - 1) * angle, after.core)
    body = _bent_between(first.keypoints, with_sides_of(second.keypoints, first.keypoints), share)
    now = _Pose(0, body, first.head + share * (second.head - first.head))
    if not person.is_assumed:  # or else their silhouette is only a copy from one end of the gap
        now = _fitted(now, person)
    now.keypoints[BODY.stop :] = 0 if person.keypoints is None else person.keypoints[BODY.stop :]
    head = Head(*now.head[:3], *unit(now.head[3:5]), *unit(now.head[5:8]))
    return replace(person, keypoints=now.keypoints, head=np.array(head, np.float32))


def _bent_between(first: Float32Array, second: Float32Array, share: float) -> Float32Array:
    """Keypoints (64, 4) at a share of the way between two others. Limbs swing about their joints."""
    keypoints = first + share * (second - first)
    for middle, end, *tips in LIMBS:
        for parent, joint in ((middle - 2, middle), (middle, end), *((end, each) for each in tips)):
            one, two = (each[joint, :2] - each[parent, :2] for each in (first, second))
            one, two = one @ _rotation(share * (angle := _angle(one, two))), two @ _rotation((share - 1) * angle)
            keypoints[joint, :2] = keypoints[parent, :2] + one + share * (two - one)
    return keypoints


def _fitted(guess: _Pose, person: Detection) -> _Pose:
    """The pose near a guess whose bones fill a silhouette best. People tuck, and then spin faster."""
    cells = points_of(person.silhouette, person)
    centre, size, samples = cells.mean(0), len(cells) ** 0.5, cells[:: 1 + len(cells) // _SAMPLES] @ (1, 1j)

    def tried(turn: float, hips: float, knees: float) -> tuple[float, _Pose]:
        pose = guess.bent(SHOULDER, HIP, hips).bent(HIP, KNEE, knees).turned(turn, centre)
        joints = pose.keypoints[:, :2] @ (1, 1j)
        starts, ends = np.r_[:ELBOW, HIP:ANKLE], np.r_[HIP:HEEL]
        bones = np.r_[np.linspace(joints[starts], joints[ends], 5).ravel(), [complex(*pose.head[:2])] * 5]
        distances = abs(bones[:, None] - samples) / size  # the chamfer distance, both ways
        change = 2 * abs(turn) + abs(hips) + abs(knees)
        return float(distances.min(0).mean() + distances.min(1).mean() + _STIFFNESS * change), pose

    return min(starmap(tried, product(_TURNS, _BENDS, _BENDS)), key=lambda each: each[0])[1]
