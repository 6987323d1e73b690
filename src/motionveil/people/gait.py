"""Gait anonymisation: gives every walking stand-in the same gait."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field, replace
from fractions import Fraction

import numpy as np

from .._core.types import Clip, Float32Array
from .body import LEFT, RIGHT, torso_of

_CADENCE, _STRIDE, _FLEX = 0.95, 0.42, 0.75  # cycles per second; swing of thighs and bend of knees, in radians
_SWING = 0.4  # arm swing, in radians
_SWAY = 0.12  # largest shift of a body, relative to a torso
_THIGH, _SHIN, _UPPER_ARM, _FOREARM = 1.0, 0.95, 0.62, 0.55  # lengths relative to a torso
_WALK = 0.6  # minimum walking speed, in torso lengths per second
_SMOOTHING, _FADE = (
    0.5,
    0.3,
)  # time constants in seconds: of the motion of a body, and of transitions to and from walking
_MEMORY = Fraction(1)  # seconds without detection after which the state of a person is reset


def level_gait(clips: Iterable[Clip]) -> Iterator[Clip]:
    """Set the `stand_in` of all `people` in clips: their own joints, but with a standard gait where they walk.

    The gait consists of the legs, hanging arms, and the sway of the body.
    """
    walks: dict[int, _Walk] = {}
    for clip in clips:
        found = []
        for people, time in zip(clip.people or ((),) * len(clip), clip.pts, strict=True):
            for person in people:
                known = walks.get(person.number)
                if known is None or time - known.time > _MEMORY:
                    walks[person.number] = _Walk(time, _trunk_of(person.joints))
            found.append(tuple(p._replace(stand_in=walks[p.number].advance(p.joints, time)) for p in people))
        yield replace(clip, people=tuple(found))


def _trunk_of(joints: Float32Array) -> Float32Array:
    """The midpoints of the shoulders and of the hips, (2, 2)."""
    return np.stack([joints[[11, 12], :2].mean(0), joints[[23, 24], :2].mean(0)])


@dataclass
class _Walk:
    """The state of one person's gait.

    Attributes:
        time: Time of the last frame, in seconds.
        trunk: The smoothed result of `_trunk_of`.
        speed: Its velocity (2, 2), in pixels per second.
        weight: Blend weight of the standard gait, in [0, 1].
        phase: Phase of the standard gait, in radians.
    """

    time: Fraction
    trunk: Float32Array
    speed: Float32Array = field(default_factory=lambda: np.zeros((2, 2), np.float32))
    weight: float = 0.0
    phase: float = 0.0

    def advance(self, joints: Float32Array, time: Fraction) -> Float32Array:
        """Return the joints (33, 4) to draw at this time, given the detected ones."""
        seconds = float(time - self.time)
        if seconds > 0:
            self._smooth(_trunk_of(joints), seconds)
            self.time = time
            self.phase += 2 * np.pi * _CADENCE * seconds
            fading = np.exp(-seconds / _FADE)
            self.weight = float(fading * self.weight + (1 - fading) * self._is_walking(joints))
        standard = self._with_standard_gait(joints)
        return (joints + np.float32(self.weight) * (standard - joints)).astype(np.float32)

    def _smooth(self, trunk: Float32Array, seconds: float) -> None:
        """Track the steady motion of a trunk, without its sway, by a critically damped alpha-beta filter."""
        keep = np.exp(-seconds / _SMOOTHING)
        predicted = self.trunk + self.speed * np.float32(seconds)
        error = trunk - predicted
        self.trunk = predicted + np.float32(1 - keep**2) * error
        self.speed = self.speed + np.float32((1 - keep) ** 2 / seconds) * error

    def _is_walking(self, joints: Float32Array) -> bool:
        neck, pelvis = _trunk_of(joints)
        torso = torso_of(joints)
        knees, ankles = joints[[25, 26], 1], joints[[27, 28], 1]
        is_upright = pelvis[1] - neck[1] > 2 * abs(pelvis[0] - neck[0])
        stands = (knees > pelvis[1] + 0.5 * torso).all() and (ankles > knees + 0.3 * torso).all()
        return bool(is_upright and stands and np.linalg.norm(self.speed[1]) > _WALK * torso)

    def _with_standard_gait(self, joints: Float32Array) -> Float32Array:
        """The joints for the standard gait at this person's position."""
        torso = torso_of(joints)
        shift = self.trunk - _trunk_of(joints)
        largest = np.float32(_SWAY * torso)
        neck, pelvis = shift * (largest / np.linalg.norm(shift, axis=1, keepdims=True).clip(largest))
        drawn = joints.copy()
        drawn[:23, :2] += neck
        drawn[23:, :2] += pelvis
        ahead = float(np.clip(self.speed[1, 0] / torso, -1, 1))  # 0 for people who walk towards the camera
        length = np.clip(np.median(joints[[27, 28], 1] - joints[[23, 24], 1]) / (_THIGH + _SHIN), 0.3 * torso, torso)
        for side, phase in ((LEFT, self.phase), (RIGHT, self.phase + np.pi)):
            shoulder, elbow, wrist, little, index, hip, knee, ankle, heel, toe = side
            swing, bend = _STRIDE * np.sin(phase), _FLEX * max(0.0, np.sin(phase + 1.2)) ** 2

            def beyond(joint: int, angle: float, distance: float) -> Float32Array:
                step = np.array([ahead * np.sin(angle), np.cos(angle)], np.float32)
                return np.asarray(drawn[joint, :2] + np.float32(distance) * step, np.float32)

            feet = drawn[[heel, toe], :2] - drawn[ankle, :2]
            drawn[knee, :2] = beyond(hip, swing, _THIGH * length)
            drawn[ankle, :2] = beyond(knee, swing - bend, _SHIN * length)
            drawn[[heel, toe], :2] = drawn[ankle, :2] + feet
            if joints[shoulder, 1] + 0.3 * torso < joints[elbow, 1] < joints[wrist, 1] - 0.2 * torso:
                hand = drawn[[little, index], :2] - drawn[wrist, :2]
                swing = -_SWING * np.sin(phase)
                drawn[elbow, :2] = beyond(shoulder, swing, _UPPER_ARM * torso)
                drawn[wrist, :2] = beyond(elbow, swing + 0.2, _FOREARM * torso)
                drawn[[little, index], :2] = drawn[wrist, :2] + hand
        return drawn
