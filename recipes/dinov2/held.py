"""Views of people with things that they hold, throw or kick. What they wear is part of them."""

import tomllib
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import product
from pathlib import Path

import cv2
import numpy as np

from motionveil import imaging
from motionveil.networks.dinov2 import FINE_CELLS, PATCH
from motionveil.networks.landmarks import Square

from ..encoder.data import HEAD, IGNORE, MEMBERS, Photo, UInt8Array, is_person
from ..encoder.silhouettes import load_segmenter
from .clutter import blend, cut_outs, placed
from .coco import FIRST_THING, Annotated
from .contours import compressed
from .owners import close_up, logits_in
from .views import View, coarse, streaked

BODY, FACE, HAND, THING = 1, 2, 3, 4  # the labels of these views, besides 0 and `IGNORE`
_CONTEXTS = {9: (1.2, 3.5), 13: (2.5, 9.0)}  # by the patches along a view: its side, relative to a thing in it
_CLOSE = 0.82  # share of the views with fewer patches
_KINDS = (0.56, 0.24, 0.2), (0.15, 0.6, 0.25)  # shares of COCO's things, its people, and the rest; also if poor
_ENDS = [0, 5, 6, 9, 10, 9, 10, 11, 15, 16, 15, 16]  # joints in COCO; hands and shoes look most like things
_SOURCES = {"holding": 0.22, "street": 0.36, "indoor": 0.08, "wild": 0.3, "empty": 0.04}
_GOLDEN = (1 + 5**0.5) / 2


def held_views(
    photos: Sequence[Photo],
    annotated: Sequence[Annotated],
    seeds: Iterable[int],
    folder: Path,
    *,
    is_poor: bool = False,
) -> Iterator[View]:
    """Views with real or pasted things, whose labels (n, n, 4) begin with colours.

    folder: keeps the results of SAM. is_poor: mostly people, blurred and dim, who would otherwise pass for things.
    """
    chosen = tomllib.loads(Path(__file__).with_suffix(".toml").read_text(encoding="utf-8"))
    things = [*cut_outs((each for each in photos if _class_of(each) in chosen["alone"]), folder)]
    holding = [*_with_things(map(_labelled, photos), chosen["boxes"])]
    things += (_cut_out(each, np.array(each.who) == THING) for each in holding)
    sources = {name: list[Photo]() for name in _SOURCES} | {"holding": holding}
    for each in (_labelled(each) for each in photos if _class_of(each) not in (*chosen["alone"], *chosen["boxes"])):
        sources[each.domain].append(each)
    places = [
        [(each, square) for each in annotated for square in squares(each)] for squares in (_of_things, _of_joints)
    ]
    for random in (np.random.default_rng([3, seed]) for seed in seeds):
        patches, kind = int(random.choice([*_CONTEXTS], p=[_CLOSE, 1 - _CLOSE])), random.choice(3, p=_KINDS[is_poor])
        if kind < len(places):
            image, labels = _around(*places[kind][random.integers(len(places[kind]))], patches, random)
        else:
            source = sources[random.choice(np.array([*_SOURCES]), p=[*_SOURCES.values()])]
            image, labels, _ = close_up(source[random.integers(len(source))], (patches * PATCH,) * 2, random, (2, 12))
        if THING not in labels and random.random() < (0.12 if is_poor else 0.55):
            _paste(image, labels, things, sources["street"] + sources["wild"], random)
        if is_poor:
            image = cv2.convertScaleAbs(coarse(image, random.uniform(1, 5.5)), alpha=min(1, random.uniform(0.12, 1.8)))
        image = streaked(image, random.integers(-4, 5, 2)) if random.random() < 0.15 else image
        image, cells = (
            compressed(image, np.exp(random.uniform(-0.5, 1.1)), random),
            (FINE_CELLS * patches, FINE_CELLS * patches),
        )
        labels = cv2.resize(labels, cells, interpolation=cv2.INTER_NEAREST_EXACT)
        yield View(image, np.dstack([imaging.resize_image(image, cells), labels]), 0.0)


def _of_things(photo: Annotated) -> Iterator[Square]:
    """Yield the squares around things; three times if they touch somebody."""
    for number in FIRST_THING + np.flatnonzero(np.bincount(photo.who.ravel())[FIRST_THING:IGNORE] > 120):
        left, top, width, height = cv2.boundingRect((photo.who == number).view(np.uint8))
        near = photo.who[top : top + height, left : left + width]
        square = Square(np.array([left + width / 2, top + height / 2]), max(width, height))
        yield from [square] * (3 if ((near > 0) & (near < FIRST_THING)).any() else 1)


def _of_joints(photo: Annotated) -> Iterator[Square]:
    """Yield squares around the joints of large people, as large as what they might hold."""
    for person in photo.people:
        if (length := max(np.subtract(person.box[2:], person.box[:2]))) > 160:
            yield from (Square(joint[:2], length / 6) for joint in person.joints[_ENDS] if joint[2] == 2)


def _around(
    photo: Annotated, square: Square, patches: int, random: np.random.Generator
) -> tuple[np.ndarray, np.ndarray]:
    """The pixels and the labels of a view of a square with its surroundings."""
    side = np.clip(square.side * np.exp(random.uniform(*np.log(_CONTEXTS[patches]))), 5 * patches, min(photo.who.shape))
    centre = (square.centre + random.normal(0, 0.12 * side, 2)).clip(side / 2, photo.who.shape[::-1] - side / 2)
    angle, pixels = random.choice(np.array([0, random.normal(0, 0.5)])), patches * PATCH
    matrix, flip = Square(centre, side, angle).matrix(3 * pixels), random.choice([-1, 1])
    image, who = (
        cv2.warpAffine(each, matrix, (3 * pixels,) * 2, None, cv2.WARP_INVERSE_MAP | flags, cv2.BORDER_REFLECT)[
            :, ::flip
        ]
        for each, flags in ((photo.image, cv2.INTER_LINEAR), (photo.who, cv2.INTER_NEAREST))
    )
    who = cv2.medianBlur(who, 5)[1::3, 1::3]
    labels = np.select([who == IGNORE, who >= FIRST_THING, who > 0], [IGNORE, THING, BODY]).astype(np.uint8)
    return imaging.resize_image(image.astype(np.uint8), (pixels, pixels)).copy(), labels


def _class_of(photo: Photo) -> str:
    return photo.name.split("/")[1].partition("_")[2] if photo.name.startswith("imagenet") else ""


def _labelled(photo: Photo) -> Photo:
    labels = photo.labels
    cases = labels == IGNORE, np.isin(labels, (*MEMBERS[HEAD], HEAD)), labels == 6, is_person(labels)
    return replace(photo, who=np.select(cases, [IGNORE, FACE, HAND, BODY]).astype(np.uint8))


def _with_things(photos: Iterable[Photo], boxes: dict[str, list[list[int]]]) -> Iterator[Photo]:
    segmenter = load_segmenter().float()
    for photo in (each for each in photos if _class_of(each) in boxes):
        mask = logits_in(segmenter, photo.images[0], np.array(boxes[_class_of(photo)])).numpy().max(0) > 0
        yield replace(photo, who=np.where(mask, np.uint8(THING), np.array(photo.who)))


def _cut_out(photo: Photo, mask: np.ndarray) -> UInt8Array:
    """The largest piece of a mask, as RGBA."""
    _, pieces, boxes, _ = cv2.connectedComponentsWithStats(mask.view(np.uint8))
    x, y, width, height, _ = boxes[largest := 1 + boxes[1:, 4].argmax()]
    return np.dstack([photo.images[0], (pieces == largest) * np.uint8(255)])[y : y + height, x : x + width]


def _paste(
    image: np.ndarray,
    labels: np.ndarray,
    things: Sequence[UInt8Array],
    people: Sequence[Photo],
    random: np.random.Generator,
) -> None:
    """Add kinds of things that COCO lacks. If only things were pasted, they could be told by their edges."""
    for _ in range(random.choice(3, p=[0.45, 0.4, 0.15])):
        _add(_piece(people[int(random.integers(len(people)))], random), BODY, image, labels, random)
    for _ in range(random.choice(3, p=[0.1, 0.55, 0.35])):
        thing = _ball(random) if random.random() < 0.22 else things[int(random.integers(len(things)))]
        if thing.shape[0] != thing.shape[1] and random.random() < 0.35:  # seen from the edge, or as a slender tool
            factors = np.roll([1, random.uniform(0.2, 0.7)], int(thing.shape[0] > thing.shape[1]))
            thing = np.asarray(cv2.resize(thing, np.ceil(factors * thing.shape[1::-1]).astype(int).tolist()))
        _add(thing, THING, image, labels, random)


def _piece(photo: Photo, random: np.random.Generator) -> UInt8Array:
    """A round piece of somebody, as RGBA: a helmet, a fist, a shoe or some cloth."""
    who = np.array(photo.who)
    where = who == random.choice([BODY, BODY, FACE, HAND])
    places = np.argwhere(where | ~where.any())
    row, column = places[-1 if random.random() < 0.2 else random.integers(len(places))].tolist()
    disc = cv2.circle(np.zeros_like(who), (column, row), int(random.uniform(0.04, 0.12) * len(who)), 1, -1) > 0
    own = disc & (who > 0) & (who < THING)
    return _cut_out(photo, own) if own.sum() > 50 else np.zeros((8, 8, 4), np.uint8)


def _ball(random: np.random.Generator) -> UInt8Array:
    """A lit ball (96, 96, 4) RGBA: plain, or with the patches, seams or stripes of one for sport."""
    y, x = np.mgrid[-1:1:96j, -1:1:96j]
    normals = np.dstack([x, y, np.sqrt((1 - x * x - y * y).clip(0))])
    points = normals @ np.linalg.qr(random.normal(size=(3, 3)))[0]
    corners = [np.roll([0, a, b * _GOLDEN], shift) for a, b, shift in product((-1, 1), (-1, 1), range(3))]
    patterns = (
        x > 1,
        (points @ np.transpose(corners)).max(2) / np.hypot(1, _GOLDEN) > random.uniform(0.94, 0.97),
        np.minimum(abs(points[..., :2]).min(2), abs(abs(points[..., 0]) - 0.7)) < 0.025,
        np.sin(random.uniform(3, 9) * points[..., 0] + 2 * np.sin(3 * points[..., 1])) > 0.4,
    )
    usual = np.array([(235, 235, 230), (235, 235, 230), (190, 90, 45), (215, 225, 70), random.uniform(20, 255, 3)])
    ground, ink = usual[random.integers(len(usual))], random.uniform(0, 230, 3) * random.random()
    colours = np.where(patterns[random.integers(len(patterns))][..., None], ink, ground)
    light = np.array([random.normal(0, 0.5), random.uniform(-1.2, 0), 0.8])
    facing = (normals @ (light / np.linalg.norm(light))).clip(0)[..., None]
    ambient = random.uniform(0.35, 0.8)
    colours = colours * (ambient + (1.1 - ambient) * facing) + random.uniform(0, 70) * facing**30
    return np.asarray(np.dstack([colours, 255 * (np.hypot(x, y) < 1)]).clip(0, 255), np.uint8)


def _add(pixels: UInt8Array, label: int, image: np.ndarray, labels: np.ndarray, random: np.random.Generator) -> None:
    """Paste RGBA at a hand, on a body or at its outline; in front of them, or behind their hands or all of them."""
    person = (labels > 0) & (labels < THING)
    outline = cv2.morphologyEx(person.view(np.uint8), cv2.MORPH_GRADIENT, np.ones((9, 9), np.uint8)) > 0
    where = (labels == HAND, labels == BODY, outline)[random.integers(3)]
    places, root = np.argwhere(where | ~where.any()), np.exp(random.uniform(np.log(13), np.log(55)))
    length = min(120.0, root * max(pixels.shape[:2]) / (1 + np.count_nonzero(pixels[..., 3])) ** 0.5)
    centre = places[random.integers(len(places))][::-1] + random.normal(0, 0.2 * length, 2)
    pixels = placed(pixels, length, centre, random.choice(np.array([0, random.uniform(0, 360)])), labels.shape[::-1])
    if random.random() < 0.3:
        pixels = streaked(pixels, np.rint(random.normal(0, 0.06 * root, 2)).clip(-6, 6).astype(int))
    is_free = ~(labels == HAND, person)[int(random.random() < 0.15)]
    shadow = cv2.GaussianBlur(np.roll(pixels[..., 3] / 255, int(0.12 * root), 0), (0, 0), 0.12 * root)
    image[:] = image * (1 - random.uniform(0, 0.5) * shadow * is_free)[..., None]
    blend(image, pixels, is_free, random, (0.6, 1.4))
    labels[is_free & (pixels[..., 3] > 127)] = label
