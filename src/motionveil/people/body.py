"""A body model: limbs between joints, with the same proportions for everybody."""

from __future__ import annotations

from collections.abc import Sequence
from functools import cache
from math import dist
from typing import NamedTuple

import numpy as np

from .. import ops
from .._core.types import DeviceImage, Float32Array, Part, Person, UInt8Array
from ..ops import Mask

JOINTS = 33  # see `Person`
SHOE = len(Part)  # colour table row after the body parts
LEFT, RIGHT = (11, 13, 15, 17, 19, 23, 25, 27, 29, 31), (12, 14, 16, 18, 20, 24, 26, 28, 30, 32)
"""Joint indices: shoulder, elbow, wrist, little finger, index finger, hip, knee, ankle, heel and toe."""
EARS, FACE, TRUNK = (7, 8), slice(0, 11), [11, 12, 23, 24]  # face: with nose, eyes and mouth; trunk: shoulders and hips
_BODY = [0, *TRUNK]  # with the nose
# Lengths are in torso lengths.
_AROUND = 0.3  # margin for hair, clothes and shadows around limbs
_CLOTHES = 0.05  # margin for clothes alone
_HEAD = 0.17  # half the width of a head
_SEEN = 0.75  # a person counts as detected if any joint is this visible
_ARC = np.linspace(np.pi / 2, -np.pi / 2, 9, dtype=np.float32)  # angles at the ends of limbs
_STEADY = 0.5  # weight of the previous joints for a person at rest
_STILL = 0.06  # motion at which that weight decays to 1/e
_SLIM = 0.31  # width of an upright person, relative to their height
_WIDEST = 0.5  # the same at most, of people who are taken for upright
_UPRIGHT = np.array(
    [
        (0, 0.08), (0.01, 0.065), (0.02, 0.065), (0.03, 0.065), (-0.01, 0.065), (-0.02, 0.065), (-0.03, 0.065),
        (0.04, 0.07), (-0.04, 0.07), (0.01, 0.1), (-0.01, 0.1), (0.1, 0.19), (-0.1, 0.19), (0.13, 0.34), (-0.13, 0.34),
        (0.14, 0.48), (-0.14, 0.48), (0.145, 0.53), (-0.145, 0.53), (0.135, 0.53), (-0.135, 0.53), (0.13, 0.51),
        (-0.13, 0.51), (0.06, 0.5), (-0.06, 0.5), (0.06, 0.73), (-0.06, 0.73), (0.06, 0.94), (-0.06, 0.94),
        (0.06, 0.97), (-0.06, 0.97), (0.08, 0.99), (-0.08, 0.99), (0, 0.5), (0, -0.05),
    ],
    np.float32,
)  # fmt: skip
"""Joints of an upright person who faces the camera, in the order of `Body.joints`. (x, y) relative to the crown, in
units of their height.
"""


class Limbs(NamedTuple):
    """The n limbs of the body model, the head last. Each is a line between two weighted sums of joints."""

    ends: Float32Array  # (n, 2, 33), the weights of both ends
    radii: Float32Array  # (n, 2) at these ends, relative to a torso
    colours: UInt8Array  # (n,), a `Part` or `SHOE`
    centres: Float32Array  # (n, 33), the weights of the point that determines the depth
    nearer: Float32Array  # (n,), subtracted from that depth; relative to a torso
    joints: UInt8Array  # (n,), the joint that must be visible; 0 for the trunk and the head, which always are

    def outlines(self, joints: Float32Array, margin: float = 0.0) -> Float32Array:
        """Polygons (n, 18, 2) in pixels, given `Person.joints`. margin: added to the radii, relative to a torso."""
        ends = (self.ends @ joints[:JOINTS, :2]) @ np.array([1, 1j])
        arc = np.exp(1j * (np.angle(ends[:, 1:] - ends[:, :1]) + _ARC))
        radii = torso_of(joints) * (self.radii + margin) * (-1, 1)
        points = ends[..., None] + radii[..., None] * arc[:, None]
        return np.asarray(points, np.complex64).view(np.float32).reshape(len(ends), -1, 2)

    def depths(self, joints: Float32Array) -> Float32Array:
        """The depth of each limb, (n,), in torso lengths; smaller is nearer."""
        return self.centres @ joints[:JOINTS, 2] / torso_of(joints) - self.nearer

    def visible(self, joints: Float32Array) -> Mask:
        """Whether each limb is visible, (n,)."""
        return np.asarray((self.joints == 0) | (joints[self.joints, 3] > 0.5))


def torso_of(joints: Float32Array) -> float:
    """Estimate torso length in pixels, even if the person leans towards the camera.

    Foreshortening only makes limbs shorter. The estimate is therefore the maximum over several limbs, each scaled by
    its usual proportion to the torso.
    """
    places, visibility = joints[:, :2].tolist(), joints[:, 3].tolist()

    def length(*pairs: tuple[int, int]) -> float:
        return sum(dist(places[a], places[b]) for a, b in pairs) / len(pairs)

    trunk = dist(joints[11, :2] + joints[12, :2], joints[23, :2] + joints[24, :2]) / 2
    estimates = [1.0, 1.07 * trunk, 1.25 * length((11, 12))]
    if min(visibility[25:27]) > 0.5:
        estimates.append(length((23, 25), (24, 26)))
    if min(visibility[27:29]) > 0.5:
        estimates.append(1.05 * length((25, 27), (26, 28)))
    return max(estimates)


@cache
def body_model() -> Limbs:
    """The limbs that everybody is drawn with."""
    weights = np.eye(JOINTS, dtype=np.float32)
    shoulder, elbow, wrist, little, index, hip, knee, ankle, heel, toe = weights[[LEFT, RIGHT], :].swapaxes(0, 1)
    neck, pelvis = shoulder.mean(0), hip.mean(0)
    down = pelvis - neck
    begin = shoulder + 0.05 * down + 0.12 * (neck - shoulder)
    sleeve = begin + 0.6 * (elbow - begin)
    fingers = 1.25 * ((little + index) / 2 - wrist)
    chest, waist = neck + 0.1 * down + 0.8 * (shoulder - neck), pelvis + 0.45 * (hip - pelvis)
    pairs = (
        (begin, sleeve, (0.095, 0.088), Part.TORSO, 0.2, 1),
        (sleeve, elbow, (0.064, 0.06), Part.ARM, 0.19, 1),
        (elbow, wrist, (0.06, 0.044), Part.ARM, 0.21, 2),
        (wrist + 0.35 * fingers, wrist + fingers, (0.053, 0.042), Part.HAND, 0.22, 2),
        (pelvis + 0.95 * (hip - pelvis), knee, (0.135, 0.095), Part.LEG, 0.0, 6),
        (knee, ankle, (0.092, 0.06), Part.LEG, 0.005, 7),
        (heel, toe, (0.055, 0.045), SHOE, 0.01, 9),
    )
    limbs = [
        ((a, b), radii, colour, (a + b) / 2, nearer, side[joint])
        for first, second, radii, colour, nearer, joint in pairs
        for a, b, side in zip(first, second, (LEFT, RIGHT), strict=True)
    ]
    centre, ears = (neck + pelvis) / 2, weights[list(EARS)].mean(0)
    for share in (0.0, 0.25, 0.5, 0.75, 1.0):
        top, bottom = (share * each[0] + (1 - share) * each[1] for each in (chest, waist))
        # In front of the trousers, as shirts hang over them.
        limbs.append(((top, bottom), (0.13, 0.15), Part.TORSO, centre, 0.15, 0))
    limbs += [
        (pelvis + 0.7 * (hip - pelvis), (0.15, 0.15), Part.LEG, centre, 0.01, 0),
        ((neck, ears), (0.075, 0.07), Part.FACE, centre, 0.02, 0),
        ((ears, ears + (ears - neck) / 4), (_HEAD, _HEAD), Part.HAIR, ears, 0.0, 0),
    ]
    types = (np.float32, np.float32, np.uint8) * 2
    return Limbs._make(map(np.array, zip(*limbs, strict=True), types))


def is_certain(joints: Float32Array) -> bool:
    """Whether joints were detected. Those of occluded people are extrapolated."""
    return float(joints[:, 3].max()) > _SEEN


def has_figure(person: Person) -> bool:
    """Whether the joints of a person describe them. Without a pose, they do only if the person may stand upright."""
    if person.has_pose or not person.outlines:
        return True
    width, height = np.ptp(person.joints[:JOINTS, :2], axis=0)
    return bool(width < _WIDEST * height)


def head_of(joints: Float32Array) -> Float32Array:
    """The centre of the head, (x, y)."""
    return np.asarray(joints[list(EARS), :2].mean(0), np.float32)


def occupied(
    people: Sequence[Person],
    size: tuple[int, int],
    *,
    cell: float = 1.0,
    margin: float = _AROUND,
    visible: bool = False,
) -> Mask:
    """Draw a mask (h, w) of people, with clothes and hair.

    Args:
        people: The people, with their stand-ins.
        size: (h, w).
        cell: Side of a cell of the mask, in pixels of the frame.
        margin: Margin around limbs, relative to a torso.
        visible: Leave out occluded limbs.
    """
    mask, limbs = np.zeros(size, np.uint8), body_model()
    for person in people:
        for joints in (person.joints, person.stand_in):
            if joints is not None and has_figure(person):
                polygons = limbs.outlines(joints, margin) / cell
                ops.draw_polygons(mask, polygons[limbs.visible(joints)] if visible else polygons, 1)
        for outline in person.outlines:
            ops.draw_shape(mask, (outline + 0.5) / cell - 0.5, 1)
    return mask > 0


def arms_of(person: Person, size: tuple[int, int], cell: float, margin: float) -> Mask:
    """Draw a mask (h, w) of the visible arms and hands of a pose, which silhouettes often lack. See `occupied`."""
    mask, limbs = np.zeros(size, np.uint8), body_model()
    is_arm = np.isin(limbs.colours, (Part.ARM, Part.HAND)) & limbs.visible(person.joints) & person.has_pose
    ops.draw_polygons(mask, limbs.outlines(person.joints, margin)[is_arm] / cell, 1)
    return mask > 0


def silhouette(person: Person, size: tuple[int, int], cell: float) -> Mask:
    """Draw a mask (h, w) of the outlines of a person, or else of their limbs. cell: see `occupied`."""
    if not person.outlines:
        return occupied([person], size, cell=cell, margin=_CLOTHES)
    mask = np.zeros(size, np.uint8)
    for outline in person.outlines:
        ops.draw_shape(mask, (outline + 0.5) / cell - 0.5, 1)
    return mask > 0


def box_of(joints: Float32Array, image: DeviceImage | None = None) -> Float32Array:
    """The bounding box (x0, y0, x1, y1) of a person with these joints, clipped to `image` if it is given."""
    places = joints[:JOINTS, :2]
    room = 0.2 * torso_of(joints)
    box = np.concatenate([places.min(0) - room, places.max(0) + room])
    return box if image is None else box.clip(0, [*image.shape[1::-1], *image.shape[1::-1]])


def upright_in(box: Float32Array) -> Float32Array:
    """Joints (35, 4), see `Body`, of an upright person who fills a box, for people without a pose."""
    x0, y0, x1, y1 = (float(value) for value in box[:4])
    joints = np.ones((len(_UPRIGHT), 4), np.float32)
    joints[:, :2] = _UPRIGHT * (y1 - y0) + np.array([0, y0], np.float32)
    joints[:, 0] = (x0 + x1) / 2 + joints[:, 0] * np.float32(max(1.0, (x1 - x0) / (y1 - y0) / _SLIM))
    joints[:, 2] = 0
    return joints


def pose_distance(first: Float32Array, second: Float32Array) -> float:
    """The mean distance between the noses, shoulders and hips of two poses, relative to the shorter torso."""
    pixels = np.linalg.norm((first - second)[_BODY, :2], axis=1).mean()
    return float(pixels) / min(torso_of(first), torso_of(second))


def stabilised(joints: Float32Array, before: Float32Array) -> Float32Array:
    """Remove jitter from joints at rest, given those of the previous pose."""
    moved = np.linalg.norm((joints - before)[:, :2], axis=1) / (_STILL * torso_of(joints))
    weight = (_STEADY * np.exp(-(moved**2)))[:, None].astype(np.float32)
    return np.asarray(joints + weight * (before - joints), np.float32)
