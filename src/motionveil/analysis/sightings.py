"""Somebody's joints just before and after a keyframe, and the depths that these agree on."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import NamedTuple

import numpy as np

from .._core.types import Float32Array
from ..scene.keypoints import BODY, ELBOW, HIP, VISIBLE, WRIST, hands_overlap, reach_of, with_sides_of
from ..scene.scene import Detection, Keyframe

_SPAN = 0.2  # longest time for which a sighting stands, in seconds
_DEPTH_SECONDS = 0.25  # standard deviation of the Gaussian over which depths are averaged
_CONTACT = 10  # weight of the depths of hands that overlap; only then does the picture show their order


class Sighted(NamedTuple):
    """Somebody's keypoints (64, 4) at a time in seconds from now, and the seconds for which they stand."""

    time: float
    seconds: float
    keypoints: Float32Array


def sightings(person: Detection, near: Sequence[Keyframe], index: int) -> list[Sighted]:
    """The joints of somebody in the keyframe at an index and in the others, with left and right as they are there."""
    return [*_onwards(person, near, index, -1)][::-1] + [*_onwards(person, near, index, 1)][1:]


def _onwards(person: Detection, near: Sequence[Keyframe], index: int, way: int) -> Iterator[Sighted]:
    last = np.array(person.keypoints)
    for other in range(index, len(near) if way > 0 else -1, way):
        found = (each for each in near[other].detections if each.track == person.track and each.has_joints)
        if (same := next(found, None)) is not None:
            last = with_sides_of(np.array(same.keypoints), last)
            seconds = np.clip(near[other].time - near[other - 1].time, 1e-3, _SPAN) if other else _SPAN
            yield Sighted(near[other].time - near[index].time, float(seconds), last)


def with_steady_depths(person: Detection, track: Sequence[Sighted]) -> Detection:
    """Limbs do not pass through the body or each other. By the depths of single keyframes, they do so every second.

    The confidence of an elbow without a wrist is averaged too, or its sleeve would blink.
    """
    keypoints, poses = np.array(person.keypoints), [each.keypoints for each in track]
    depths = [(each[BODY, 3] - each[:ELBOW, 3].mean()) / reach_of(each) for each in poses]
    weights = [each.seconds * np.exp(-0.5 * (each.time / _DEPTH_SECONDS) ** 2) for each in track]
    shares = np.outer(weights, np.ones(BODY.stop))
    shares[[*map(hands_overlap, poses)], WRIST:HIP] *= _CONTACT
    keypoints[BODY, 3] = keypoints[:ELBOW, 3].mean() + reach_of(keypoints) * np.average(depths, 0, shares)
    elbows = ELBOW + np.flatnonzero(keypoints[WRIST : WRIST + 2, 2] < VISIBLE)
    keypoints[elbows, 2] = np.average([each[:, 2] for each in poses], 0, weights)[elbows] * (keypoints[elbows, 2] > 0)
    return replace(person, keypoints=keypoints)
