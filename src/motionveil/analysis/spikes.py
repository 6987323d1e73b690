"""No limb darts away and back within an instant. The votes cannot mend that, as whatever moves has only its own."""

from collections.abc import Sequence
from dataclasses import replace
from typing import NamedTuple

import numpy as np

from .._core.types import Float32Array
from ..scene.keypoints import ELBOW, HANDS, HIP, LIMBS, VISIBLE, reach_of, with_sides_of
from ..scene.scene import Detection, Keyframe
from .limbs import is_stretched_out
from .plausibility import corrected
from .spins import turn_between

SPIKE_SECONDS = 0.45  # before and after, which hold two keyframes each
_DETOUR, _ACCELERATION = 0.4, 120.0  # of a spike, at least: in upper arms, and in these per square second (about 4 g)
_GRAVITY = _ACCELERATION / 4  # a shrug is slower
_SPIN = 1.0  # radians by which a trunk turns, from which its limbs go round with it, and only seem to dart
_JERK = 0.2, 1.0  # detours of shoulders under a steady head that are errors; beyond them, it is another person


class _Sample(NamedTuple):
    time: float
    keypoints: Float32Array
    head: Float32Array | None


def without_spikes(keyframe: Keyframe, near: Sequence[Keyframe]) -> Keyframe:
    """Put such limbs and shoulders on the way between their places before and after. They stay covered."""
    index = near.index(keyframe)
    window = [near[each] if 0 <= each < len(near) else None for each in range(index - 2, index + 3)]
    people = (_mended(each, window, keyframe.grid) if each.has_joints else each for each in keyframe.detections)
    return replace(keyframe, detections=tuple(people))


def _mended(person: Detection, window: Sequence[Keyframe | None], grid: tuple[int, int]) -> Detection:
    keypoints, samples = np.array(person.keypoints), [_sample_of(person, each) for each in window]
    first, now, last = samples[1:4]
    if not (first and now and last):
        return person
    turns = turn_between(first.keypoints, now.keypoints), turn_between(now.keypoints, last.keypoints)
    if turns[0] * turns[1] > 0 and abs(sum(turns)) > _SPIN:
        return person
    before, after = now.time - first.time, last.time - now.time
    keypoints[:ELBOW, :2] -= _jerk([first, now, last], samples)
    for limb in LIMBS:
        detours = [_detour(samples[start : start + 3], limb) for start in range(3)]
        # Beside a spike, a true place looks like a smaller one.
        is_spike = detours[1] >= max(*detours, _DETOUR, _ACCELERATION * before * after / 2)
        has_fingers = limb[0] < HIP and keypoints[HANDS[limb[0] % 2].start, 2] >= VISIBLE
        if is_spike and not (has_fingers or is_stretched_out(person, limb, grid)):
            between = first.keypoints + before / (before + after or 1) * (last.keypoints - first.keypoints)
            keypoints[limb, :2] = between[limb, :2] + _root(keypoints - between, limb)
            keypoints[limb, 3] = between[limb, 3]
    return corrected(person, keypoints, grid)


def _jerk(samples: Sequence[_Sample], around: Sequence[_Sample | None]) -> Float32Array:
    """The x and y by which shoulders leave a steady head in the middle one of three samples. around: a few more."""
    (times, poses, heads), none = zip(*samples, strict=True), np.zeros(2, np.float32)
    if any(each is None for each in heads):
        return none
    least = max(_JERK[0], _GRAVITY * np.diff(times).prod() / 2) + 2 * _out_and_back(np.array(heads)[:, :2], poses)
    if not least < _out_and_back(np.array(poses)[:, :ELBOW, :2].mean(1), poses) < _JERK[1]:
        return none
    necks = _necks(samples) - np.median(_necks(around), 0)
    between = [np.interp(times[1], times[::2], each) for each in necks[::2].T]
    # Between two jerks, the true place looks like one.
    return np.asarray(necks[1] - between) if np.hypot(*between) < np.hypot(*necks[1]) else none


def _necks(samples: Sequence[_Sample | None]) -> Float32Array:
    """The ways (n, 2) from the head to the middle of the shoulders, in the samples that have both."""
    return np.array(
        [each.keypoints[:ELBOW, :2].mean(0) - each.head[:2] for each in samples if each and each.head is not None]
    )


def _sample_of(person: Detection, keyframe: Keyframe | None) -> _Sample | None:
    for other in keyframe.detections if keyframe else ():
        if keyframe and other.track == person.track and other.has_joints:
            return _Sample(
                keyframe.time, with_sides_of(np.array(other.keypoints), np.array(person.keypoints)), other.head
            )
    return None


def _root(keypoints: Float32Array, limb: Sequence[int]) -> Float32Array:
    """The x and y of the middle of the shoulders, or of the hips."""
    return np.asarray(keypoints[[limb[0] - 2, (limb[0] - 2) ^ 1], :2].mean(0))


def _detour(samples: Sequence[_Sample | None], limb: Sequence[int]) -> float:
    """How many upper arms the wrist or ankle of a limb goes out and back in three samples; 0 unless all show it."""
    seen = [each.keypoints for each in samples if each and each.keypoints[limb[1], 2] >= VISIBLE]
    if len(seen) < 3:
        return 0.0
    return _out_and_back(np.array([each[limb[1], :2] - _root(each, limb) for each in seen]), seen)


def _out_and_back(places: Float32Array, poses: Sequence[Float32Array]) -> float:
    """Half of what the middle one of three places (3, 2) adds to the way, in the upper arms of some poses."""
    one, two, three = places @ (1, 1j)
    return float((abs(two - one) + abs(three - two) - abs(three - one)) / 2 / np.median([*map(reach_of, poses)]))
