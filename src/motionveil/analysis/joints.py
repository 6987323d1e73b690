"""Gives somebody the joints that DINOv2 sees in a close look at them. Whatever that moves stays covered.

The pose network cannot be told whom to look at, and is as sure of a guess as of what it sees. Where both agree, it adds
depths, hands and feet. Points are complex numbers x + iy in cells, and lengths are in upper arms.
"""

from dataclasses import replace
from typing import NamedTuple

import numpy as np

from .._core.types import Float32Array
from ..networks.landmarks import Square
from ..scene.keypoints import (
    ANKLE,
    BODY,
    ELBOW,
    HEEL,
    HIP,
    KEYPOINTS,
    KNEE,
    LIMBS,
    PINKY,
    SHOULDER,
    UPPER_ARM,
    VISIBLE,
    WRIST,
    Head,
    direction,
    reach_of,
    with_sides_of,
)
from ..scene.scene import HEAD, Detection
from .heads import radius_of_head
from .landmarks import with_more_hands
from .plausibility import has_face, with_covered, with_former_head, without_joints
from .squares import pieces_of, points_of

_MAIN = np.r_[:PINKY, HIP:HEEL]  # the joints that COCO has after the five of a face
_LOCATED = 0.35  # probability from which the place of a joint is more than a guess
_SMALLEST = 3.0  # upper arm of somebody who gets joints, in cells
_SAME, _NEAR = 0.3, 0.6  # distances up to which both networks mean the same joint, and the same limb or trunk
_TRUNK, _WIDTHS = 1.9, (0.55, 0.35)  # the usual length of a trunk, and half the width of shoulders and hips
_BONES = {ELBOW: 0.95, WRIST: 0.85, KNEE: 1.4, ANKLE: 1.35}  # usual distances from the joint before
_HAND = 0.28 + 0.05j, 0.28 - 0.05j, 0.2 - 0.08j  # little finger, index and thumb from the wrist, along the forearm
_FEET = 0.3, 0.42, 0.55  # distances from an ankle at which its toes are looked for


class _Seen(NamedTuple):
    """Joints (n,), the probabilities that they are there, and that they are also visible."""

    points: np.ndarray
    located: Float32Array
    visible: Float32Array


def with_joints(
    person: Detection, joints: Float32Array, square: Square, outline: Detection, grid: tuple[int, int]
) -> Detection:
    """Somebody with `Individual.joints` of a square, or with none if these show no trunk. outline: of the same look."""
    points = complex(*square.centre) + square.side * (joints[:, :2] @ (1, 1j) - 0.5 - 0.5j)
    face, body = (_Seen(points[at], joints[at, 2:].sum(1), joints[at, 3]) for at in (np.s_[:5], np.s_[5:]))
    skull = next(pieces_of(outline, HEAD), np.zeros((0, 2), np.float32)) @ (1, 1j)
    if (keypoints := _body_of(body, skull, outline)) is None:
        if not person.has_joints:
            return person
        covered = with_former_head(with_covered(person, person.keypoints, None, grid), person.head, grid)
        return without_joints(with_covered(covered, person.doubted, None, grid))
    found = person
    if person.has_joints:
        keypoints, former = _blended(keypoints, with_sides_of(np.array(person.keypoints), keypoints))
        found = with_covered(person, former, None, grid) if former[:, 2].any() else person
    found = replace(found, keypoints=np.vstack([keypoints[BODY], np.zeros_like(keypoints[BODY.stop :])]))
    found = with_more_hands(found, person.hands, grid[1])
    return found if has_face(person) else _with_head(found, _head_of(face, skull, keypoints), grid)


def _body_of(seen: _Seen, skull: np.ndarray, outline: Detection) -> Float32Array | None:
    """The keypoints (64, 4) of COCO's joints (12,). Limbs that are not seen hang down. skull: the cells of the head."""
    points, located, visible = np.zeros((3, BODY.stop), complex)
    points[_MAIN], located[_MAIN], visible[_MAIN] = seen
    located, visible = located.real, visible.real
    is_known = located >= _LOCATED
    reach = _reach_of(points, is_known, len(skull))
    if reach < _SMALLEST or (trunk := _trunk_of(points, is_known, reach, skull, outline)) is None:
        return None
    points[:ELBOW], points[HIP:KNEE] = trunk
    down = direction((trunk[1] - trunk[0]).mean())
    for joint, length in _BONES.items():
        for each in (each for each in (joint, joint + 1) if not is_known[each]):
            points[each] = points[each - 2] + length * reach * down
    # Whatever hides a wrist also hides its hand. A leg behind the other still has to be drawn.
    confidences = visible + (located - visible) * np.where(np.isin(np.arange(BODY.stop), (WRIST, WRIST + 1)), 0.3, 0.6)
    confidences[:ELBOW], confidences[HIP:KNEE] = 1, located[HIP:KNEE]
    for side in (0, 1):
        wrist, ankle = WRIST + side, ANKLE + side
        points[wrist + 2 : HIP : 2] = (
            points[wrist] + reach * direction(points[wrist] - points[wrist - 2]) * np.r_[_HAND]
        )
        points[ankle + 2 :: 2] = _foot_of(points[ankle], reach * direction(points[ankle] - points[ankle - 2]), outline)
        confidences[wrist:HIP:2], confidences[ankle::2] = confidences[wrist], confidences[ankle]
    keypoints = np.zeros((len(KEYPOINTS), 4), np.float32)
    keypoints[BODY, :3] = np.column_stack([points.real, points.imag, confidences])
    return keypoints


def _reach_of(points: np.ndarray, is_known: np.ndarray, area: int) -> float:
    """Like `reach_of`, from those joints (22,) that are known, and from the area of a head."""
    bones = [(SHOULDER, SHOULDER + 1, 0.8)]
    for side in (0, 1):
        bones += [
            (a + side, b + side, x) for a, b, x in ((SHOULDER, ELBOW, 0.9), (SHOULDER, HIP, 0.52), (HIP, KNEE, 0.65))
        ]
    lengths = (factor * abs(points[a] - points[b]) for a, b, factor in bones if is_known[a] and is_known[b])
    return float(max([*lengths, 0.4 * UPPER_ARM * area**0.5]))


def _trunk_of(
    points: np.ndarray, is_known: np.ndarray, reach: float, skull: np.ndarray, outline: Detection
) -> tuple[np.ndarray, np.ndarray] | None:
    """Both shoulders and both hips. Hips are often out of view; shoulders may be only if they are above the frame."""
    shoulders, hips = (points[each : each + 2][is_known[each : each + 2]] for each in (SHOULDER, HIP))
    if len(shoulders) and len(hips):
        neck, seat = shoulders.mean(), hips.mean()
    elif len(shoulders) == 2 and len(skull):
        neck = shoulders.mean()
        cells = points_of(outline.silhouette, outline) @ (1, 1j)
        seat = neck + _TRUNK * reach * direction(direction(cells.mean() - skull.mean()) + 0.7j)
    elif len(hips) == 2 and not len(skull) and outline.top <= 2 and hips.mean().imag < 2 * _TRUNK * reach:
        seat = hips.mean()
        neck = seat - _TRUNK * reach * 1j
    else:
        return None
    across = reach * direction(seat - neck) / 1j * np.array([1, -1])
    if len(hips) == 2 and len(shoulders) < 2:
        across = across * ((hips[0] - hips[1]) / across[0]).real / (2 * _WIDTHS[1])
    elif len(shoulders) == 2:
        across = across * ((shoulders[0] - shoulders[1]) / across[0]).real / (2 * _WIDTHS[0])
    else:  # a profile
        across = 0.2 * across
    first, second = (
        np.where(is_known[joint : joint + 2], points[joint : joint + 2], middle + width * across)
        for joint, middle, width in zip((SHOULDER, HIP), (neck, seat), _WIDTHS, strict=True)
    )
    return first, second


def _foot_of(ankle: complex, onwards: complex, outline: Detection) -> tuple[complex, complex]:
    """A heel and a toe. The toes are where the outline goes on farthest beyond an ankle. onwards: along the shin."""
    toes = ankle + onwards * np.outer(_FEET, np.exp(1j * np.linspace(-1.7, 1.7, 15))).ravel()
    cells = np.rint([toes.imag - outline.top, toes.real - outline.left]).astype(int).T
    is_inside = ((cells >= 0) & (cells < outline.cells.shape)).all(1)
    is_inside[is_inside] = outline.cells[*cells[is_inside].T] > 0
    toe = np.average(toes, weights=(is_inside + 1e-6) * abs((toes - ankle) / onwards) ** 4)
    return ankle + 0.18 * onwards - 0.2 * (toe - ankle), toe


def _blended(new: Float32Array, old: Float32Array) -> tuple[Float32Array, Float32Array]:
    """Keypoints (64, 4) with what the pose network adds to them, and those of its limbs that they leave uncovered."""
    keypoints, former, reach = new.copy(), old.copy(), reach_of(new)
    distances = np.hypot(*(new - old)[:, :2].T) / reach
    former[BODY.stop :] = 0
    if distances[:ELBOW].mean() > _NEAR:
        return keypoints, former
    keypoints[BODY, 3] = old[BODY, 3]
    same = _MAIN[distances[_MAIN] < _SAME]
    keypoints[same, :2] = (new + old)[same, :2] / 2  # the two networks err in different ways
    for middle, end, *tips in LIMBS:
        if distances[end] < _NEAR and old[end, 2] >= VISIBLE:
            keypoints[tips, :2] = old[tips, :2] - old[end, :2] + keypoints[end, :2]
        elif new[end, 2] >= VISIBLE:
            keypoints[[middle, end, *tips], 3] = old[middle - 2, 3]
        if distances[[middle, end]].max() < _SAME and new[[middle, end], 2].min() >= VISIBLE:
            former[[middle, end, *tips], 2] = 0
    former[np.r_[:ELBOW, HIP:KNEE], 2] *= former[np.concatenate(LIMBS), 2].any()
    return keypoints, former


def _head_of(face: _Seen, skull: np.ndarray, keypoints: Float32Array) -> Head | None:
    """A head from the cells that show it, turned towards its nose. face: the nose, the eyes and the ears."""
    if not len(skull):
        return None
    centre, radius = skull.mean(), radius_of_head(reach_of(keypoints), len(skull))
    neck, seat = (complex(*keypoints[each : each + 2, :2].mean(0)) for each in (SHOULDER, HIP))
    down = direction(direction(neck - centre) + 0.5 * direction(seat - neck))
    nose, right = (face.points[0] - centre) / (down / 1j) / radius, down / 1j
    across = float(np.clip(nose.real, -1, 1)) * (face.located[0] >= _LOCATED)
    depth = (1 - across**2) ** 0.5 * (-1 if face.visible[:3].max() >= VISIBLE else 1)
    return Head(centre.real, centre.imag, radius, down.real, down.imag, across * right.real, across * right.imag, depth)


def _with_head(person: Detection, head: Head | None, grid: tuple[int, int]) -> Detection:
    """Somebody with this head, unless theirs is in the same place."""
    own = None if person.head is None else Head(*person.head.tolist())
    if head is not None and own is not None and np.hypot(head.x - own.x, head.y - own.y) < _NEAR * own.radius:
        return person
    if head is None and (own is None or not replace(person, head=None).is_truncated):
        return person
    return replace(with_former_head(person, person.head, grid), head=head and np.array(head, np.float32), turn=None)
