"""Views of one person each that defeat the pose network: turned, blurred, tiny, and behind or beside others."""

from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

import cv2
import numpy as np

from motionveil import imaging
from motionveil.analysis.poses.affinity import KINDS, PARENTS, SKULL
from motionveil.networks.dinov2 import CONTOUR_CELLS, JOINT_CELLS, JOINT_PIXELS
from motionveil.networks.landmarks import Square
from motionveil.scene.keypoints import ELBOW

from ...encoder.data import Photo, is_person
from ..clutter import blend
from ..contours import OTHER, OWN, compressed, rough_masks, texture_of
from ..views import View, streaked
from .puppets import REACH, distances_from, is_whole, moved, puppet_of
from .teacher import HIDDEN, SEEN, UNKNOWN, Body

GUIDE = 5  # channels of colours and rough masks
_SIZE, _CELLS = (JOINT_PIXELS, JOINT_PIXELS), (JOINT_CELLS, JOINT_CELLS)
_PUPPETS, _NOBODY = 0.42, 0.03  # shares of the views
_WEIGHTS = {"imagenet_people": 3.0, "bike_helmets": 1.3}  # their poses vary most
_SPREAD = 0.17  # of a peak in a heatmap, in upper arms


class _Scene(NamedTuple):
    """image: (n, n, 3). labels: (n, n), `OWN` or `OTHER` on people. For the rest, see `Body`."""

    image: np.ndarray
    labels: np.ndarray
    points: np.ndarray
    states: np.ndarray
    reach: float


def joint_views(
    bodies: Sequence[Body], empty: Sequence[Photo], seeds: Iterable[int], annotated: Sequence[Body] = ()
) -> Iterator[View]:
    """Views whose labels (44, 44, C) uint8 are the guide, and the result of `targets_of`.

    annotated: people to show in turn. Then the other bodies are only their neighbours.
    """
    whole = [each for each in bodies if is_whole(each)]
    odds = np.array([*map(_odds_of, bodies)])
    for seed in seeds:
        kind = (random := np.random.default_rng([5, seed])).random()
        if annotated:
            scene = _photographed(annotated[seed % len(annotated)], random)
        elif kind < _PUPPETS:
            scene = _staged(whole[int(random.integers(len(whole)))], empty, random)
        else:
            scene = _photographed(bodies[random.choice(len(bodies), p=odds / odds.sum())], random)
        if kind > 1 - _NOBODY:  # a mask alone must not give joints
            scene = scene._replace(image=texture_of(empty, random, _SIZE), states=np.full_like(scene.states, HIDDEN))
        for _ in range(random.binomial(2, 0.06 if annotated else 0.22)):
            _add_neighbour(scene, whole[int(random.integers(len(whole)))], random)
        yield _filmed(scene, random)


def _odds_of(body: Body) -> float:
    """Profiles and backs are rare in photographs, and common in videos."""
    is_frontal = (body.points[0] - body.points[1]).real > 0.6 * body.reach
    return (
        int((body.states == SEEN).sum()) * _WEIGHTS.get(body.photo.name.split("/")[0], 0.8) / (2.5 if is_frontal else 1)
    )


def targets_of(points: np.ndarray, states: np.ndarray, reach: float, own: np.ndarray) -> np.ndarray:
    """(n, n, 37) from 0 to 1: 8 heatmaps, 7 fields (x, y) with 0.5 for 0, and the weight of each heatmap and field.

    Lengths are in cells. own: (n, n), their mask, on which an unknown joint may be anywhere.
    """
    places, spread = imaging.pixel_grid(*own.shape) @ (1, 1j), float(np.clip(_SPREAD * reach, 1.0, 2.5))
    around, maps, weights = imaging.dilate(own, 2), list[np.ndarray](), list[np.ndarray]()
    for end, start in (*zip(KINDS, KINDS, strict=True), *PARENTS.items()):
        pairs = np.add([start, end], [[0], [1]])
        shares, field = np.zeros(own.shape), np.zeros(own.shape, complex)
        for one, two in points[pairs[(states[pairs] == SEEN).all(1)]]:
            near = np.exp(-((distances_from(one, two, places) / spread) ** 2) / 2)
            field = np.where(near > shares, near * np.exp(1j * np.angle(two - one)), field)
            shares = np.maximum(shares, near)
        maps += [shares] if start == end else [(1 + field.real) / 2, (1 + field.imag) / 2]
        is_open = (states[pairs] == UNKNOWN).any() or (states[pairs[:, 0]] != states[pairs[:, 1]]).any()
        weights.append(np.where(around & (shares < 0.02) & is_open, 0.15, 1))
    return np.dstack([*maps, *weights])


def _framing(mask: np.ndarray, points: np.ndarray, random: np.random.Generator) -> np.ndarray:
    """The affine map (2, 3) to a view of somebody, or of their upper part."""
    left, top, *size = cv2.boundingRect(mask.view(np.uint8))
    centre, side = (left, top) + random.normal(0.5, 0.05, 2) * size, max(size) * random.uniform(1.08, 1.45)
    if random.random() < 0.12:
        neck, share = points[:ELBOW].mean(), random.uniform(0.55, 0.9)
        centre, side = centre + 1.5 * (1 - share) * ((neck.real, neck.imag) - centre), side * share
    angle = random.choice(
        np.array([random.normal(0, 0.08), random.normal(0, 0.5), random.uniform(0, 7)]), p=[0.55, 0.25, 0.2]
    )
    matrix = cv2.invertAffineTransform(Square(centre, side, angle).matrix(JOINT_PIXELS))
    stretch = random.choice([-1, 1]) * random.uniform(0.88, 1.2)
    matrix[0] = stretch * matrix[0] + (0, 0, (1 - stretch) * (JOINT_PIXELS - 1) / 2)
    return matrix


def _warped(pixels: np.ndarray, matrix: np.ndarray, border: int = cv2.BORDER_CONSTANT) -> np.ndarray:
    large = cv2.warpAffine(pixels, 2 * matrix + (0, 0, 0.5), (2 * JOINT_PIXELS,) * 2, borderMode=border)
    return imaging.resize_image(large, _SIZE).copy()


def _zoom(matrix: np.ndarray) -> float:
    return float(abs(np.linalg.det(matrix[:, :2])) ** 0.5)


def _photographed(body: Body, random: np.random.Generator) -> _Scene:
    matrix = _framing(mask := body.mask, body.points, random)
    own, people = (_warped(each * np.uint8(255), matrix) > 127 for each in (mask, is_person(body.photo.labels)))
    labels = np.select([own, people & ~imaging.dilate(own, 3)], [OWN, OTHER]).astype(np.uint8)
    image = _warped(body.photo.images[0], matrix, int(random.choice([cv2.BORDER_CONSTANT, cv2.BORDER_REPLICATE])))
    return _Scene(image, labels, moved(body.points, matrix), body.states, body.reach * _zoom(matrix))


def _staged(body: Body, empty: Sequence[Photo], random: np.random.Generator) -> _Scene:
    puppet = puppet_of(body, random.uniform(0.3, 1.1), random)
    pixels = _warped(puppet.pixels, matrix := _framing(puppet.pixels[..., 3] > 127, puppet.points, random))
    image, labels = texture_of(empty, random, _SIZE), (pixels[..., 3] > 127) * np.uint8(OWN)
    pixels[..., :3] = pixels[..., :3] + random.uniform(0, 0.15) * (image.mean((0, 1)) - pixels[..., :3])
    blend(image, pixels, labels >= 0, random, (0.8, 1.4))
    return _Scene(image, labels, moved(puppet.points, matrix), puppet.states, REACH * _zoom(matrix))


def _add_neighbour(scene: _Scene, body: Body, random: np.random.Generator) -> None:
    puppet, zoom = puppet_of(body, max(0, random.uniform(-0.4, 0.8)), random), random.uniform(0.8, 1.3) * scene.reach
    offset = complex(random.choice([-1, 1]) * random.uniform(0.5, 2), random.normal(0, 0.5))
    shift = scene.points[SKULL] + scene.reach * offset - puppet.points[SKULL] * zoom / REACH
    pixels = _warped(puppet.pixels, np.array([[zoom / REACH, 0, shift.real], [0, zoom / REACH, shift.imag]]))
    is_theirs, is_own = pixels[..., 3] > 127, scene.labels == OWN
    is_free = ~is_own | (random.random() < 0.6 and (is_theirs & is_own).sum() < 0.55 * is_own.sum())
    blend(scene.image, pixels, is_free, random, (0.7, 1.3))
    scene.labels[is_free & is_theirs] = OTHER


def _filmed(scene: _Scene, random: np.random.Generator) -> View:
    image, labels, points, states, reach = scene
    image = streaked(image, random.integers(-4, 5, 2)) if random.random() < 0.13 else image
    image = compressed(image, np.exp(random.uniform(-0.4, 1.35)), random)
    if random.random() < 0.15:  # the edge of the frame
        turns, width = int(random.choice([0, 1, 2, 2, 3])), int(random.integers(15, 55))
        np.rot90(image, turns)[:width], np.rot90(labels, turns)[:width] = 0, 0
    masks = rough_masks(imaging.resize_map(labels, (CONTOUR_CELLS,) * 2), random) * np.uint8(255)
    zoom = JOINT_CELLS / JOINT_PIXELS
    points, own = (points + 0.5 + 0.5j) * zoom - 0.5 - 0.5j, imaging.resize_map(labels, _CELLS) == OWN
    guide = (imaging.resize_image(each, _CELLS) for each in (image, masks))
    targets = np.rint(254 * targets_of(points, states, reach * zoom, own)).astype(np.uint8)
    return View(image, np.dstack([*guide, targets]), 0.0)
