"""Bones keep their lengths as they turn. On the straight way between two poses, arms and hands would shrivel."""

import cv2
import numpy as np

from .._core.types import Float32Array
from .keypoints import BODY, ELBOW, HANDS, HIP, WRIST, distance_of_hands

_SPACE = [0, 1, 3]  # the columns of x, y and depth
_DEPTH = 0.5  # factor of the depths of the pose network, which exaggerates them
ON_PATH = 0.3  # palms by which the end of a path may differ from a hand
_STRETCH = 4.0  # by which a bone is lengthened at most; between opposite directions, its own is unknown


def turned_between(between: Float32Array, first: Float32Array, second: Float32Array, share: float) -> Float32Array:
    """Keypoints (64, 4) at a share of the straight way between two others, with arms and hands that swing instead."""
    keypoints = between.copy()
    for side, hand in enumerate(HANDS):
        if first[BODY].any() and second[BODY].any():
            for joint in (ELBOW + side, WRIST + side):
                one, two = ((each[joint] - each[joint - 2])[_SPACE] * (1, 1, _DEPTH) for each in (first, second))
                shift = (_unshrunk(one, two, share) - (one + share * (two - one)))[:2]
                keypoints[joint:HIP:2, :2] += shift
                keypoints[hand, :2] += shift * keypoints[hand].any()
        if first[hand].any() and second[hand].any():
            shape = hand_between(first[hand], second[hand], share)
            keypoints[hand, _SPACE] = (shape + (keypoints[hand] - shape).mean(0))[:, _SPACE]
    return keypoints


def along_paths(between: Float32Array, ends: Float32Array, paths: Float32Array, share: float) -> Float32Array:
    """Keypoints (64, 4) at a share of the way between two others (2, 64, 4), with hands where they were followed.

    paths: (m, 3, 21, 4), hands at both ends and now. Refinement has moved the ends a little, and so moves all between.
    """
    keypoints = between.copy()
    for hand in (each for each in HANDS if ends[:, each].any((1, 2)).all()):
        errors = [max(map(distance_of_hands, path[:2], ends[:, hand], strict=True)) for path in paths]
        if min(errors, default=ON_PATH) < ON_PATH:
            path = paths[np.argmin(errors)]
            first, second = ends[:, hand] - path[:2]
            keypoints[hand, _SPACE] = (path[2] + first + share * (second - first))[:, _SPACE]
    return keypoints


def hand_between(first: Float32Array, second: Float32Array, share: float) -> Float32Array:
    """The hand (21, 4) at a share of the way between two, by the rotation that aligns them best (Kabsch, 1976)."""
    one, two = ((each - each.mean(0))[:, _SPACE].astype(float) for each in (first, second))
    left, _, right = np.linalg.svd(one.T @ two)
    left[:, 2] *= np.linalg.det(left @ right)
    if np.trace(rotation := left @ right) < 0:  # beyond 120 degrees, the network has mostly confused palm and back
        shape = one if share <= 0.5 else two
    else:
        shape = _unshrunk(one, two @ rotation.T, share) @ cv2.Rodrigues(share * cv2.Rodrigues(rotation)[0])[0]
    hand = first + np.float32(share) * (second - first)
    hand[:, _SPACE] = hand[:, _SPACE].mean(0) + shape
    return hand


def _unshrunk(one: np.ndarray, two: np.ndarray, share: float) -> np.ndarray:
    """A mix of two arrays whose norm is the same mix of theirs."""
    mix, norm = one + share * (two - one), (1 - share) * np.linalg.norm(one) + share * np.linalg.norm(two)
    return np.asarray(mix * min(_STRETCH, float(norm / (np.linalg.norm(mix) + 1e-9))))
