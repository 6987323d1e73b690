"""People cut out and bent at their joints (Park and Ramanan, 2015). Few in the photographs run, kick or reach."""

from typing import NamedTuple

import cv2
import numpy as np

from motionveil import imaging
from motionveil.analysis.poses.affinity import SKULL
from motionveil.inpainting import inpainted
from motionveil.networks.landmarks import Square
from motionveil.scene.keypoints import ANKLE, ELBOW, HIP, INDEX, KNEE, SHOULDER, WRIST

from ...encoder.data import CLASSES, PERSON
from .teacher import SEEN, Body

SIDE, REACH = 256, 27.0  # of a puppet's picture, and of its upper arm, in pixels
_ARMS = CLASSES.index("hand"), CLASSES.index("arm")
_ROOTS = SHOULDER, SHOULDER + 1, HIP, HIP + 1
_FLAT = 1e-3  # squared length below which a bone has no direction


class Puppet(NamedTuple):
    """pixels: (256, 256, 4) uint8 RGBA. For the rest, see `Body`."""

    pixels: np.ndarray
    points: np.ndarray
    states: np.ndarray


def is_whole(body: Body) -> bool:
    """Whether somebody has exact parts, and all that `puppet_of` needs."""
    if body.photo.domain != "street" or not (body.states[np.r_[:ELBOW, HIP : ANKLE + 2]] == SEEN).all():
        return False
    is_outlined = (body.photo.labels > 0) & (body.photo.labels < PERSON)  # passers-by are not
    overlap = (body.mask & is_outlined).sum() / (body.mask | is_outlined).sum()
    return bool((body.states[ELBOW : WRIST + 2] == SEEN).sum() > 1 and overlap > 0.8)


def moved(points: np.ndarray, matrix: np.ndarray) -> np.ndarray:
    """Points x + iy after an affine map (2, 3)."""
    return np.asarray((1, 1j) @ matrix @ [points.real, points.imag, np.ones(len(points))])


def distances_from(start: complex, end: complex, places: np.ndarray) -> np.ndarray:
    """Those of points x + iy from a bone."""
    share = ((places - start) * np.conj(end - start)).real / (abs(end - start) ** 2 + _FLAT)
    return np.asarray(abs(places - start - share.clip(0, 1) * (end - start)))


def puppet_of(body: Body, liveliness: float, random: np.random.Generator) -> Puppet:
    """Somebody in a random pose. liveliness: from 0 for their own, to 1 for an acrobat's."""
    hips = body.points[HIP : HIP + 2].mean()
    square = Square(np.array([hips.real, hips.imag]), SIDE * body.reach / REACH)
    image = imaging.resize_image(square.crop(body.photo.images[0], 2 * SIDE), (SIDE, SIDE))
    matrix = cv2.invertAffineTransform(square.matrix(SIDE))
    labels = cv2.warpAffine(body.photo.labels, matrix, (SIDE, SIDE), flags=cv2.INTER_NEAREST)
    points, is_body = moved(body.points, matrix), (labels > 0) & (labels < PERSON)
    if not liveliness:
        return Puppet(cv2.merge([image, is_body * np.uint8(255)]), points, body.states)
    roots = [each for each in _ROOTS if (body.states[each : each + 6 : 2] == SEEN).all()]
    trunk, pieces = _pieces(image, labels * is_body, points, roots)
    hips, lean = points[HIP : HIP + 2].mean(), random.normal(0, 0.45 * liveliness)
    matrix = _bent(hips, 1, hips, lean, random.choice(np.array([1, random.uniform(0.6, 1.25)])))
    layers, posed = [(0.0, trunk, matrix)], moved(points, matrix)
    angles = _angles(liveliness, random)
    for root in roots:
        depth = random.uniform(-0.3, 1) if root < HIP else random.uniform(-1, 0.1)
        for joint, angle in zip((root, root + 2), angles[_ROOTS.index(root)], strict=True):
            length = 1 - 0.5 * liveliness * random.random() ** 4
            matrix = _bent(points[joint], points[joint + 2] - points[joint], posed[joint], angle, length)
            rest = slice(joint + 2, HIP if root < HIP else SKULL, 2)
            posed[rest] = moved(points[rest], matrix)
            layers.append((depth, cv2.merge([image, pieces[joint]]), matrix))
    pixels = np.zeros((SIDE, SIDE, 4), np.uint8)
    for _, layer, matrix in sorted(layers, key=lambda each: each[0]):
        placed = cv2.warpAffine(layer, matrix, (SIDE, SIDE))
        new, old = (cv2.extractChannel(each, 3) for each in (placed, pixels))
        cv2.insertChannel(cv2.max(new, old), cv2.copyTo(placed, (new > old.clip(max=160)).view(np.uint8), pixels), 3)
    return Puppet(pixels, posed, body.states)


def _angles(liveliness: float, random: np.random.Generator) -> np.ndarray:
    """(4, 2), by which the two bones at each of `_ROOTS` turn. Limbs often move alike, or as mirror images."""
    upper = random.normal(0, (2.0, 2.0, 0.85, 0.85))
    bends = np.r_[random.normal(0, 1.2, 2), -np.sign(upper[2:]) * random.normal(0.5, 0.9, 2)].clip(-2.4, 2.4)
    angles = liveliness * np.column_stack([upper, upper + bends])
    for first in (0, 2):
        if way := random.choice([-1, 0, 0, 1]):
            angles[first + 1] = way * angles[first] + random.normal(0, 0.15, 2)
    return angles


def _bent(pivot: complex, bone: complex, place: complex, angle: float, length: float) -> np.ndarray:
    """The affine map (2, 3) that stretches along a bone, turns about a pivot, and puts that at a place."""
    corners = np.array([0, 1, 1j]) * REACH * np.exp(1j * np.angle(bone))
    pair = pivot + corners, place + corners * (1, length, 1) * np.exp(1j * angle)
    return cv2.getAffineTransform(*(each.view(float).reshape(3, 2).astype(np.float32) for each in pair))


def _pieces(
    image: np.ndarray, labels: np.ndarray, points: np.ndarray, roots: list[int]
) -> tuple[np.ndarray, dict[int, np.ndarray]]:
    """The trunk as RGBA, filled in behind the arms, and the mask of the bone that begins at each joint."""
    places, parts = np.argwhere(labels) @ (1j, 1), labels[labels > 0]
    starts = np.array([root + step for root in _ROOTS for step in (0, 2)])
    ends = np.where(starts // 2 == ELBOW // 2, INDEX + starts % 2, starts + 2)
    distances = np.array([distances_from(*bone, places) for bone in zip(points[starts], points[ends], strict=True)])
    is_arm = np.isin(parts, _ARMS)
    is_leg = ~is_arm & (places.imag > (0.9 * points[HIP:KNEE] + 0.1 * points[KNEE:ANKLE]).imag.mean())
    owners = np.select([is_arm, is_leg], [starts[distances[:4].argmin(0)], starts[4 + distances[4:].argmin(0)]], -1)

    def mask(chosen: np.ndarray) -> np.ndarray:
        np.place(cells := np.zeros_like(labels), labels > 0, chosen * np.uint8(255))
        return cells

    pieces = {
        joint: mask((owners == joint) | (abs(places - points[joint]) < REACH * (0.17 if root < HIP else 0.24)))
        for root in roots
        for joint in (root, root + 2)
    }
    rest = mask(~np.isin(owners, [*pieces]))
    corners = points[[SHOULDER, SHOULDER + 1, HIP + 1, HIP]].view(float).reshape(4, 2).astype(np.int32)
    filled = cv2.convertScaleAbs(inpainted(image.astype(np.float32), rest > 0, 0))
    rest = cv2.polylines(cv2.fillPoly(rest, [corners], 255), [corners], True, 255, round(0.3 * REACH))
    return cv2.merge([filled, rest]), pieces
