"""Views of people among things. Without them, whatever is held, or stands near somebody, is taken for a person."""

from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path

import cv2
import numpy as np

from ..encoder.data import HEAD, IGNORE, MEMBERS, Photo, UInt8Array, is_person, read_labels
from ..encoder.silhouettes import load_segmenter
from .owners import ANYBODY, logits_in
from .views import View, coarse, degraded, on_cells, sharp_view

_FIRST_ARTEFACT = "n0266"  # the synsets of ImageNet before it are animals
_HAND = 6
_BOXES = np.array([[margin, margin, 1 - margin, 1 - margin] for margin in (0.08, 0.22)])


def cut_outs(empty: Iterable[Photo], folder: Path) -> Iterator[UInt8Array]:
    """Yield the subjects (h, w, 4) RGBA of the photographs of ImageNet. folder: keeps the results of SAM."""
    folder.mkdir(parents=True, exist_ok=True)
    segmenter = None
    for index, photo in enumerate(each for each in empty if each.name.startswith("imagenet")):
        if (name := photo.name.split("/")[1]) < _FIRST_ARTEFACT and index % 4:
            continue
        if not (path := folder / f"{name}.png").exists():
            segmenter = segmenter or load_segmenter().float()
            logits = logits_in(segmenter, photo.images[0], _BOXES * np.tile(photo.labels.shape[::-1], 2))
            cv2.imwrite(str(path), max(map(_subject, logits.numpy() > 0), key=np.count_nonzero))
        x, y, width, height = cv2.boundingRect(mask := read_labels(path))
        if np.count_nonzero(mask) > 0.02 * mask.size:
            yield np.dstack([photo.images[0], mask])[y : y + height, x : x + width]


def _subject(mask: np.ndarray) -> UInt8Array:
    """The largest piece of a mask, as 255. SAM sometimes outlines the background instead."""
    is_background = np.r_[mask[[5, -5]].ravel(), mask[:, [5, -5]].ravel()].mean() > 0.5
    _, pieces = cv2.connectedComponents(cv2.medianBlur((mask != is_background).view(np.uint8), 5))
    return np.asarray((pieces == 1 + np.bincount(pieces.ravel(), minlength=2)[1:].argmax()) * np.uint8(255))


def cluttered_views(photos: Sequence[Photo], empty: Sequence[Photo], things: Sequence[UInt8Array]) -> Iterator[View]:
    """Views with things, shadows, distant people and black bars. The varied photographs of ImageNet get more."""
    varied, street = (
        [each for each in photos if each.name.startswith("imagenet_people")],
        [each for each in photos if each.domain == "street"],
    )
    for index, photo in enumerate([*(each for each in photos if each.domain != "empty"), *varied * 5, *empty[::2]]):
        yield cluttered_view(photo, street, empty, things, np.random.default_rng([1, index]))


def cluttered_view(
    photo: Photo,
    street: Sequence[Photo],
    empty: Sequence[Photo],
    things: Sequence[UInt8Array],
    random: np.random.Generator,
) -> View:
    """One of `cluttered_views`. street: the photographs from which distant people are cut out."""
    image, labels, angle = sharp_view(photo, empty, random, 0.1)
    for _ in range(0 if angle or random.random() < 0.5 else random.integers(1, 4)):
        _add_person(street[int(random.integers(len(street)))], image, labels, random)
    if random.random() < 0.3:
        _add_shadow(image, labels, random)
    for _ in range(random.integers(1, 7)):
        _add_thing(things[int(random.integers(len(things)))], image, labels, random)
    if random.random() < 0.1:
        bars = np.arange(-(height := random.integers(8, 28)), height)
        image[bars], labels[bars] = 0, 0
    return View(degraded(coarse(image, max(1.0, random.uniform(0.3, 2))), random), on_cells(labels), angle)


def room_view(outlined: Sequence[Photo], rooms: Sequence[Photo], random: np.random.Generator) -> View:
    """A room with people in its colours, half hidden or half out of the frame. outlined: see `with_outlines`."""
    image, labels, _ = sharp_view(rooms[int(random.integers(len(rooms)))], (), random, 0)
    size, count = labels.shape[::-1], random.integers(1, 6)
    for photo in (outlined[index] for index in random.integers(len(outlined), size=count)):
        if (mask := somebody_in(photo, random)) is None:
            continue
        x, y, width, height = cv2.boundingRect(mask.view(np.uint8))
        box = np.s_[y : y + min(height, 1 + int(width * random.uniform(0.9, 3))), x : x + width]
        centre = random.uniform((-0.15, 0.25), (1.15, 0.95)).clip(0, 1) * size
        place = float(np.exp(random.uniform(np.log(28), np.log(140)))), centre, random.normal(0, 15), size
        pixels = placed(np.dstack([photo.images[0], mask * np.uint8(255)])[box], *place)
        parts, alpha = placed((photo.labels * mask)[box], *place), cv2.GaussianBlur(pixels[..., 3:] / 255, (0, 0), 0.6)
        if parts.any():
            own, around = pixels[parts > 0, :3], image[::4, ::4].reshape(-1, 3)
            mean = np.average([own.mean(0), around.mean(0), image[parts > 0].mean(0)], 0, random.dirichlet((1, 1, 1)))
            colours = mean + (pixels[..., :3] - own.mean(0)) * np.sqrt(around.std() / (own.std() + 9))
            alpha = np.minimum(alpha, pixels[..., 3] / 255)[..., None]
            image[:], labels[parts > 0] = (image + alpha * (colours - image)).clip(0, 255), parts[parts > 0]
    return View(degraded(coarse(image, max(1.0, random.uniform(0.3, 2))), random), on_cells(labels), 0.0)


def somebody_in(photo: Photo, random: np.random.Generator) -> np.ndarray | None:
    """The mask of one of those who are outlined in a photograph, more often a large one. None if nobody is."""
    areas = np.bincount(np.ravel(np.array(photo.who)), minlength=256)[1:ANYBODY]
    return np.asarray(photo.who == 1 + random.choice(len(areas), p=areas / areas.sum())) if areas.any() else None


def _add_person(photo: Photo, image: np.ndarray, labels: np.ndarray, random: np.random.Generator) -> None:
    """Put somebody small behind the others. If only things were pasted, they could be told by their edges."""
    size, mask = labels.shape[::-1], is_person(photo.labels)
    place = random.uniform(35, 130), random.uniform(0.05, 0.95, 2) * size, 0.0, size
    pixels = placed(np.dstack([photo.images[0], mask * np.uint8(255)]), *place)
    parts = placed(photo.labels * mask, *place) * (is_free := ~is_person(labels))
    blend(image, pixels, is_free, random)
    labels[parts > 0] = parts[parts > 0]


def _add_shadow(image: np.ndarray, labels: np.ndarray, random: np.random.Generator) -> None:
    size, mask = labels.shape[::-1], is_person(labels)
    centre = random.uniform(0.2, 0.8, 2) * size
    shadow = placed(mask.view(np.uint8), random.uniform(0.4, 1) * max(size), centre, random.uniform(0, 360), size)
    depth = cv2.GaussianBlur(shadow * np.float32(random.uniform(0.2, 0.55)), (0, 0), random.uniform(1, 3))
    image[:] = image * (1 - depth * ~mask)[..., None]


def _add_thing(thing: UInt8Array, image: np.ndarray, labels: np.ndarray, random: np.random.Generator) -> None:
    """Put a thing, or a round piece of it, at a hand, at an outline or anywhere; never in front of a head."""
    if random.random() < 0.25:
        thing = np.asarray(cv2.resize(thing, (96, 96), interpolation=cv2.INTER_AREA), np.uint8)[16:-16, 16:-16]
        thing[..., 3] = 255 * (np.hypot(*np.ogrid[-31.5:32, -31.5:32]) < 32)
    person = is_person(labels)
    outline = cv2.morphologyEx(person.view(np.uint8), cv2.MORPH_GRADIENT, np.ones((9, 9), np.uint8)) > 0
    where = (labels == _HAND, outline, ~person)[random.integers(3)]
    places, length = np.argwhere(where | ~where.any()), float(np.exp(random.uniform(np.log(14), np.log(100))))
    centre = places[random.integers(len(places))][::-1] + random.normal(0, 0.3 * length, 2)
    pixels = placed(thing, length, centre, random.choice(np.array([0, random.uniform(0, 360)])), labels.shape[::-1])
    is_free = ~(person if random.random() < 0.5 else np.isin(labels, (*MEMBERS[HEAD], HEAD, _HAND)))
    blend(image, pixels, is_free, random)
    mask = is_free & (pixels[..., 3] > 127)
    labels[mask] = IGNORE if (mask & person).sum() > 0.7 * mask.sum() else 0  # it may be a print on their clothes


def placed(pixels: np.ndarray, length: float, centre: np.ndarray, degrees: float, size: tuple[int, ...]) -> np.ndarray:
    """Colours or labels with their longer side at a length, on an empty canvas of (width, height)."""
    shrinking, turning = (
        (cv2.INTER_AREA, cv2.INTER_LINEAR) if pixels.ndim == 3 else (cv2.INTER_NEAREST_EXACT, cv2.INTER_NEAREST)
    )
    extent = np.ceil(np.multiply(pixels.shape[1::-1], length / max(pixels.shape[:2]))).astype(int)
    matrix = cv2.getRotationMatrix2D((extent / 2).tolist(), degrees, 1)
    matrix[:, 2] += centre - extent / 2
    return cv2.warpAffine(cv2.resize(pixels, extent.tolist(), interpolation=shrinking), matrix, size, flags=turning)


def blend(
    image: np.ndarray,
    pixels: np.ndarray,
    is_free: np.ndarray,
    random: np.random.Generator,
    gains: tuple[float, float] = (0.5, 1.2),
) -> None:
    """Lay RGBA over an image, in its light. gains: the range of a factor on that."""
    colours = pixels[..., :3] * np.sqrt(image.mean((0, 1)) / 128) * random.uniform(*gains)
    image[:] = (image + (pixels[..., 3] * is_free / 255)[..., None] * (colours - image)).clip(0, 255)
