"""Which way each head is turned: the likeliest path of its yaw, given all networks and that heads turn gradually.

Each network is far off at times. Their mean would then point where none of them has seen the head.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import pairwise
from typing import NamedTuple

import numpy as np

from .._core.types import Float32Array
from ..scene.context import with_context
from ..scene.keypoints import AHEAD, BODY, Head, unit
from ..scene.scene import Detection, Keyframe
from .plausibility import has_face
from .tuning import Tuning

_SECONDS = 1.5  # before and after
_STEPS = 72  # of the yaw, in a full turn
_DIFFUSION = 1.2  # standard deviation by which it changes within a second, in radians
# Concentrations of von Mises distributions: for the face network, the pose network, and DINOv2 when it is sure.
_FACE, _POSE, _PROBE = 20.0, 6.0, 2.0
_WRONG, _BACK = 0.03, 0.25  # likelihoods of landmarks that are far off, and of a front where there is a back
_PROFILE = 0.3  # `Head.ahead_z` up to which a head is seen from the side


class _Views(NamedTuple):
    """A keyframe, and the log-likelihoods (`_STEPS`,) of the yaws of its heads, by track."""

    time: float
    keyframe: Keyframe
    evidence: dict[int, Float32Array]


def turned(keyframes: Iterable[Keyframe], tuning: Tuning, *, is_live: bool = False) -> Iterator[Keyframe]:
    """Yield keyframes whose heads without a face are turned as their tracks suggest. is_live: from the past alone."""
    for now, near in with_context(_views(keyframes, tuning), _SECONDS, waits=not is_live):
        people = []
        for person in now.keyframe.detections:
            if _is_seen(person) and not has_face(person):
                track = [(each.time, each.evidence[person.track]) for each in near if person.track in each.evidence]
                person = with_yaw(person, likeliest_yaw(track, [time for time, _ in track].index(now.time)))
            people.append(person)
        yield replace(now.keyframe, detections=tuple(people))


def likeliest_yaw(track: Sequence[tuple[float, Float32Array]], index: int) -> float:
    """The yaw at an index on the likeliest path of a random walk, by the max-sum algorithm.

    track: times, and the log-likelihoods (n,) of yaws at equal steps from 0. Yaws are radians from facing the camera,
    towards the right of an upright head in the picture.
    """
    total, count = track[index][1], len(track[index][1])
    steps = (np.arange(count)[:, None] - np.arange(count) + count // 2) % count - count // 2
    costs = (steps * (2 * np.pi / count / _DIFFUSION)).astype(np.float32) ** 2 / 2
    for side in (track[: index + 1], track[index:][::-1]):
        message = np.zeros(count, np.float32)
        for (time, evidence), (following, _) in pairwise(side):
            message = (message + evidence - costs / np.float32(abs(following - time) + 1e-3)).max(1)
        total = total + message
    return float(2 * np.pi * total.argmax() / count)


def _views(keyframes: Iterable[Keyframe], tuning: Tuning) -> Iterator[_Views]:
    time = -np.inf
    for keyframe in keyframes:
        # Errors last, so that keyframes in quick succession tell no more than one.
        weight, time = np.float32(np.clip((keyframe.time - time) / tuning.keyframe_seconds, 1e-2, 1)), keyframe.time
        seen = (each for each in keyframe.detections if _is_seen(each))
        yield _Views(time, keyframe, {each.track: weight * _evidence(each) for each in seen})


def _is_seen(person: Detection) -> bool:
    return person.head is not None and (person.turn is not None or Head(*person.head).eyes >= 0)


def _evidence(person: Detection) -> Float32Array:
    head, yaws = Head(*np.array(person.head).tolist()), np.linspace(0, 2 * np.pi, _STEPS, endpoint=False)
    directions, evidence = np.column_stack([np.sin(yaws), -np.cos(yaws)]), np.zeros(_STEPS)
    if person.turn is not None:
        evidence += _PROBE * directions @ _level(person.turn, head)
    if head.eyes >= 0:
        own = unit(_level(np.array(head[5:8]), head))
        is_pose = not has_face(person)
        wrong = _WRONG + is_pose * _BACK * directions[:, 1].clip(0) * max(0, -own[1])
        evidence += np.log(np.exp((_POSE if is_pose else _FACE) * (directions @ own - 1)) + wrong)
    return evidence.astype(np.float32)


def _level(ahead: Float32Array, head: Head) -> Float32Array:
    """The parts (2,) of a direction (3,) that point to the right of a head in the picture, and away from the camera."""
    return np.array([ahead[0] * head.down_y - ahead[1] * head.down_x, ahead[2]], np.float32)


def with_yaw(person: Detection, yaw: float) -> Detection:
    """Somebody whose head has this `Head.yaw`. If only its outline is known, that is kept in `Detection.turn`."""
    head = Head(*np.array(person.head).tolist())
    new = np.array(head.with_yaw(yaw), np.float32)
    if head.eyes < 0:
        return replace(person, turn=new[AHEAD])
    depths = head.ahead_z, Head(*new).ahead_z
    is_reversed = min(depths) < -_PROFILE and max(depths) > _PROFILE
    if is_reversed and person.keypoints is not None:
        person = replace(person, keypoints=(keypoints := person.keypoints.copy()))
        keypoints[BODY, 3] *= -1  # front and back of the body were confused too
    return replace(person, head=new, turn=None)
