"""Views of one person each, and rough masks of them with the faults of the segmenter (Cheng et al., CVPR 2020)."""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace

import cv2
import numpy as np

from motionveil import imaging
from motionveil.networks.dinov2 import CONTOUR_CELLS, CONTOUR_PIXELS
from motionveil.networks.landmarks import Square

from ..encoder.data import IGNORE, PERSON, Photo
from .clutter import blend, placed
from .owners import ANYBODY
from .views import View, coarse, degraded, streaked

OWN, OTHER = 1, 2  # the labels of these views, besides 0 and `IGNORE`
_SIZE = CONTOUR_PIXELS, CONTOUR_PIXELS
_SOURCES = {"street": 0.32, "imagenet_people": 0.16, "bike_helmets": 0.27, "face_mask_crowds": 0.25}
_LEAST = 500  # pixels of somebody in a photograph
_Somebody = tuple[Photo, int, Sequence[int]]  # with their number in it, and their left, top, width and height


def contour_views(outlined: Iterable[Photo], empty: Sequence[Photo], seeds: Iterable[int]) -> Iterator[View]:
    """Views of the results of `with_owners`. Their labels (n, n, 4) begin with the colours of each cell."""
    sources = {name: list[_Somebody]() for name in _SOURCES}
    for photo in outlined:
        who = np.array(photo.who)
        if photo.domain == "street":  # passers-by are not outlined
            who[photo.labels == PERSON] = ANYBODY
        photo = replace(photo, who=who)
        for number in 1 + np.flatnonzero(np.bincount(who.ravel())[1:ANYBODY] > _LEAST):
            source = sources.get(photo.name.split("/")[0], sources["street"])
            source.append((photo, int(number), cv2.boundingRect((who == number).view(np.uint8))))
    for random in (np.random.default_rng([4, seed]) for seed in seeds):
        source = sources[random.choice(np.array([*_SOURCES]), p=[*_SOURCES.values()])]
        yield _view([source[each] for each in random.integers(len(source), size=2)], empty, random)


def _view(people: Sequence[_Somebody], empty: Sequence[Photo], random: np.random.Generator) -> View:
    image, labels = _cropped(people[0], random)
    if is_pasted := people[0][0].domain == "street" and random.random() < 0.6:
        pixels = _doll(empty, random) if random.random() < 0.45 else _cut_out(image, labels)
        image, labels = texture_of(empty, random), (pixels[..., 3] > 127) * np.uint8(OWN)
        pixels[..., :3] = pixels[..., :3] + random.uniform(0, 0.3) * (image.mean((0, 1)) - pixels[..., :3])
        blend(image, pixels, labels >= 0, random, (0.7, 1.3))
    if random.random() < (0.3 if people[0][0].domain == "street" else 0.08):
        centre = CONTOUR_PIXELS * (0.5 + np.array([random.choice([-1, 1]) * random.uniform(0.1, 0.3), 0]))
        place = CONTOUR_PIXELS * random.uniform(0.8, 1.3), centre + random.normal(0, (1, 14)), 0.0, _SIZE
        _add(placed(_cut_out(*_cropped(people[1], random)), *place), OTHER, image, labels, random)
    for _ in range(random.binomial(2, 0.3 if is_pasted else 0.1)):  # poles, lines on a pitch, and tables
        middle, way = random.uniform(20, 110, 2), 200 * random.normal(0, random.permutation([0.2, 1]))
        ends, width = np.rint([middle - way, middle + way]).astype(np.int32), int(np.exp(random.uniform(0.5, 2.7)))
        bar = cv2.polylines(np.zeros(_SIZE, np.uint8), [ends], False, 255, width, cv2.LINE_AA)
        _add(np.dstack([texture_of(empty, random), bar]), 0, image, labels, random)
    if random.random() < 0.15:
        image = streaked(image, random.integers(-3, 4, 2))
    image = compressed(image, random.uniform(0.2, 4.2 if people[0][0].domain == "street" else 3), random)
    if random.random() < 0.2:  # the edge of the frame
        turns, width = int(random.integers(4)), int(random.integers(10, 50))
        np.rot90(image, turns)[:width], np.rot90(labels, turns)[:width] = 0, 0
    cells = CONTOUR_CELLS, CONTOUR_CELLS
    labels = cv2.resize(labels, cells, interpolation=cv2.INTER_NEAREST_EXACT)
    return View(image, np.dstack([imaging.resize_image(image, cells), labels]), 0.0)


def compressed(image: np.ndarray, factor: float, random: np.random.Generator) -> np.ndarray:
    """A square, degraded, and enlarged by a factor from a video. In that, somebody distant has 20 pixels."""
    small = imaging.resize_image(degraded(image, random), (round(len(image) / max(1.0, factor)),) * 2)
    data = cv2.imencode(".jpg", small, [cv2.IMWRITE_JPEG_QUALITY, int(random.integers(55, 98))])[1]
    return cv2.resize(np.array(cv2.imdecode(data, cv2.IMREAD_COLOR)), image.shape[:2])


def _cropped(somebody: _Somebody, random: np.random.Generator) -> tuple[np.ndarray, np.ndarray]:
    """The pixels and the labels of a square around somebody, or around a part of them."""
    photo, number, (left, top, width, height) = somebody
    is_part = random.random() < 0.12
    side = max(width, height) * (random.uniform(0.5, 1) if is_part else random.uniform(1.1, 1.7))
    centre = (left, top) + random.normal(0.5, 0.2 if is_part else 0.07, 2) * (width, height)
    angle = random.choice(np.array([0, random.normal(0, 0.3), random.uniform(0, 2 * np.pi)]), p=[0.55, 0.3, 0.15])
    matrix = Square(centre.astype(np.float32), side, angle).matrix(2 * CONTOUR_PIXELS)
    border = cv2.BORDER_REPLICATE if photo.domain == "street" else cv2.BORDER_CONSTANT  # these are narrow
    image, who = (
        cv2.warpAffine(each, matrix, (2 * CONTOUR_PIXELS,) * 2, flags=cv2.WARP_INVERSE_MAP | flags, borderMode=border)
        for each, flags in ((photo.images[0], cv2.INTER_LINEAR), (np.array(photo.who), cv2.INTER_NEAREST))
    )
    labels = np.select([who == number, who == IGNORE, who > 0], [OWN, IGNORE, OTHER]).astype(np.uint8)[::2, ::2]
    flip = random.choice([-1, 1])
    return imaging.resize_image(image, _SIZE)[:, ::flip].copy(), labels[:, ::flip].copy()


def _cut_out(image: np.ndarray, labels: np.ndarray) -> np.ndarray:
    return np.dstack([image, imaging.smooth((labels == OWN) * np.uint8(255), 0.6)])


def texture_of(empty: Sequence[Photo], random: np.random.Generator, size: tuple[int, int] = _SIZE) -> np.ndarray:
    """A square of a photograph without people. A small one is as plain as a pitch or a shirt."""
    image = empty[int(random.integers(len(empty)))].images[0]
    side = 2 + int((min(image.shape[:2]) - 3) * random.random() ** 2)
    top, left = random.integers(np.subtract(image.shape[:2], side))
    return imaging.resize_image(image[top : top + side, left : left + side], size).copy()


def _doll(empty: Sequence[Photo], random: np.random.Generator) -> np.ndarray:
    """Somebody made of strokes, as RGBA. Nobody in the photographs runs, or stretches out their limbs."""
    top, trousers, shoes = (np.dstack([texture_of(empty, random), np.full(_SIZE, 255, np.uint8)]) for _ in range(3))
    skin = np.r_[np.array([235, 185, 160]) * random.uniform(0.25, 1), 255]
    pixels, unit, build = np.zeros((*_SIZE, 4), np.uint8), random.uniform(16, 22), random.uniform(0.8, 1.25)

    def bone(start: complex, angle: float, length: float, width: float, paint: np.ndarray) -> complex:
        end = complex(start + 1j * np.exp(1j * angle) * length * unit)
        line = np.rint([[each.real, each.imag] for each in (start, end)]).astype(np.int32)
        mask = cv2.polylines(np.zeros(_SIZE, np.uint8), [line], False, 1, max(2, round(width * build * unit))) > 0
        pixels[mask] = np.broadcast_to(paint, pixels.shape)[mask] * [*[random.uniform(0.75, 1)] * 3, 1]
        return end

    hips, lean, half = complex(*random.normal(64, 4, 2)), np.pi + random.normal(0, 0.25), random.uniform(0.03, 0.19)
    shin, forearm = (trousers, skin, top)[random.integers(3)], (top, skin)[random.integers(2)]
    for side in (-half * unit, half * unit):
        knee = bone(hips + side, angle := random.normal(0, 0.4), 1.0, 0.38, trousers)
        ankle = bone(knee, angle := angle + random.normal(0, 0.5), random.uniform(0.8, 1.1), 0.22, shin)
        bone(ankle, angle + random.uniform(-1.6, 1.6), 0.3, 0.17, shoes)
    for side in (-half * unit, half * unit):
        chest = bone(hips + side - 0.2j * unit, lean, 1.0, 0.5, top)
        elbow = bone(chest + side, angle := random.normal(0, 1.0), 0.7, 0.22, top)
        bone(bone(elbow, angle := angle + random.normal(0, 0.8), 0.6, 0.16, forearm), angle, 0.2, 0.16, skin)
    head = bone(bone(chest - side - 0.2j * unit, lean, 0.3, 0.22, skin), lean, 0.2, 0.38, skin)
    bone(head, lean, 0.05, 0.4, skin * [*[random.uniform(0.1, 0.7)] * 3, 1])
    return coarse(pixels, 1.3)


def _add(pixels: np.ndarray, label: int, image: np.ndarray, labels: np.ndarray, random: np.random.Generator) -> None:
    """Paste RGBA in front of somebody, or behind them."""
    is_free = (labels != OWN) | (random.random() < 0.5)
    blend(image, pixels, is_free, random, (0.7, 1.3))
    labels[is_free & (pixels[..., 3] > 127)] = label


def rough_masks(labels: np.ndarray, random: np.random.Generator) -> np.ndarray:
    """Those (n, n, 2) of somebody and of all others: without thin limbs, cut short, or spilled onto what is near."""

    def noise(cells: int) -> np.ndarray:
        return cv2.resize(random.standard_normal((cells, cells), np.float32), labels.shape)

    own, others = labels == OWN, labels > OWN
    mask, size = own.copy(), float(np.sqrt(own.sum()))
    if size and random.random() < 0.35:
        angle = random.choice([random.normal(np.pi / 2, 0.3), random.uniform(0, 2 * np.pi)])
        along = imaging.pixel_grid(*labels.shape) @ [np.cos(angle), np.sin(angle)] + 2 * noise(5)
        mask &= along < np.quantile(along[own], random.uniform(0.7, 0.97))
    if size and random.random() < 0.25:
        mask &= noise(5) < 0.6
    if size and random.random() < 0.5:
        mask |= imaging.distance_transform(~own) < size * noise(4) * np.where(others, 0.5, random.uniform(0, 0.25))
    blur = random.uniform(0.7, 4)
    field = imaging.smooth(mask.astype(np.float32), blur) * (1 + random.uniform(0, 0.35) * noise(8))
    mask = np.roll(field > random.uniform(0.3, 0.65), np.rint(random.normal(0, 0.4 * blur, 2)).astype(int), (0, 1))
    taken = own & (imaging.distance_transform(~others) < 0.4 * size * noise(4))
    theirs = imaging.smooth((others | taken).astype(np.float32), blur) * (1 + 0.3 * noise(6)) > 0.5
    return np.dstack([mask, theirs & ~mask & (random.random() < 0.75)])
