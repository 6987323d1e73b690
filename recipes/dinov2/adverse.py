"""Views of people who are hard to see: they lie, tumble or stand behind things, in grey, flat and noisy video."""

from collections.abc import Iterator, Sequence

import cv2
import numpy as np

from ..encoder.data import IGNORE, Photo, UInt8Array, is_person
from .clutter import cluttered_view, placed, room_view, somebody_in
from .views import View, close_view, coarse, degraded, on_cells, random_view, sharp_view, streaked


def mixed_views(
    photos: Sequence[Photo], empty: Sequence[Photo], things: Sequence[UInt8Array], seeds: range
) -> Iterator[View]:
    """A view for each seed. Half are adverse; the others are of the kinds that the head must not forget."""
    people = [each for each in photos if each.domain != "empty"]
    outlined, rooms = [each for each in people if each.who is not None], [e for e in empty if e.name.startswith("nyu")]
    varied = [*people[::2], *outlined, *[each for each in people if each.name.startswith("imagenet")] * 3]
    wild, street = ([each for each in people if each.domain == domain] for domain in ("wild", "street"))
    for seed in seeds:
        random = np.random.default_rng([3, seed])
        if (kind := random.random()) < 0.5:
            yield adverse_view(varied, empty, random)
        elif kind < 0.68:
            yield random_view(_one_of([*varied, *empty, *empty], random), empty, random)
        elif kind < 0.82:
            yield cluttered_view(_one_of(varied, random), street, empty, things, random)
        elif kind < 0.96:
            view = close_view(_one_of([*wild, *empty, *empty], random), empty, random)
            yield view._replace(image=by_night(view.image, random)) if random.random() < 0.2 else view
        else:
            yield room_view(outlined, rooms, random)


def adverse_view(photos: Sequence[Photo], empty: Sequence[Photo], random: np.random.Generator) -> View:
    """A view of one of these photographs, or of a room with people out of them. photos: see `with_outlines`."""
    if random.random() < 0.4:
        image, labels, angle = sharp_view(_one_of(photos, random), empty, random, 0.1)
    else:
        rooms = [each for each in empty if each.name.startswith("nyu")] if random.random() < 0.65 else empty
        image, labels, _ = sharp_view(_one_of(rooms, random), (), random, 0)
        angle = random.choice([0, random.choice([-0.5, 0.5]) + random.normal(0, 0.06), random.uniform(0, 2)]) * np.pi
        for photo in _sitters(photos, random):
            _add_shape(photo, _one_of(empty, random), View(image, labels, angle), random)
    if random.random() < 0.1:
        image, labels = _with_blank(image, labels, random)
    for _ in range(random.integers(1, 5) * (random.random() < 0.2)):
        _add_pole(image, labels, random)
    image = coarse(image, max(1.0, random.uniform(0, 2)))
    return View(by_night(image, random) if random.random() < 0.55 else degraded(image, random), on_cells(labels), angle)


def by_night(image: np.ndarray, random: np.random.Generator) -> np.ndarray:
    """An image (H, W, 3) uint8 as a poor camera shows it: pale or grey, flat, noisy, compressed, perhaps brightened."""
    grey = (image @ random.dirichlet((2, 2, 2)))[..., None]
    colour, contrast = max(0.0, random.uniform(-1.2, 1)), random.uniform(0.25, 1)
    pixels = ((grey + colour * (image - grey)) / 255) ** random.uniform(0.7, 1.5) * contrast
    pixels = 255 * (pixels + max(0.0, random.uniform(-0.4, 0.7)) * (1 - contrast))
    pixels += random.normal(0, random.uniform(0, 3), image.shape if colour else grey.shape)
    quality = [cv2.IMWRITE_JPEG_QUALITY, int(random.integers(60, 100))]
    decoded = np.asarray(cv2.imdecode(cv2.imencode(".jpg", cv2.convertScaleAbs(pixels), quality)[1], cv2.IMREAD_COLOR))
    return cv2.convertScaleAbs(decoded, alpha=float(np.clip(random.uniform(60, 220) / (1.0 + decoded.max()), 1, 3.5)))


def _one_of(photos: Sequence[Photo], random: np.random.Generator) -> Photo:
    return photos[int(random.integers(len(photos)))]


def _sitters(photos: Sequence[Photo], random: np.random.Generator) -> Iterator[Photo]:
    """Up to three photographs with outlines. Those of ImageNet have the most varied poses."""
    outlined = [each for each in photos if each.who is not None]
    groups = [each for each in outlined if each.domain == "street"], [e for e in outlined if "imagenet" in e.name]
    for _ in range(random.integers(4)):
        yield _one_of((*groups, outlined)[random.integers(3)] or outlined, random)


def _add_shape(photo: Photo, other: Photo, view: View, random: np.random.Generator) -> None:
    """Paste somebody, or a decoy that is cut out of the other photograph: else pasted edges would give people away."""
    (image, labels, angle), mask = view, somebody_in(photo, random)
    if mask is None:
        return
    x, y, width, height = cv2.boundingRect(mask.view(np.uint8))
    layers = np.dstack([photo.images[0], mask * np.uint8(255), photo.labels * mask])[y : y + height, x : x + width]
    if random.random() < 0.2:
        oval = np.hypot(*np.meshgrid(np.linspace(-1, 1, width), np.linspace(-1, 1, height)))
        layers[..., :3], layers[..., 4] = cv2.resize(other.images[0], (width, height)), 0
        layers[..., 3] = 255 * (oval + 0.2 * _waves(oval.shape, 4, random) < 0.8)
    # Whoever lies is foreshortened, and whoever tumbles is bent.
    rows, columns = np.mgrid[: height : random.uniform(1, 1.3), -0.3 * width : 1.3 * width : random.uniform(0.9, 1.35)]
    columns += (
        min(0.3 * width, 0.08 * height)
        * random.random()
        * bool(angle)
        * np.sin(rows / height * 7 + random.uniform(0, 2 * np.pi))
    )
    layers = cv2.remap(layers, columns.astype(np.float32), rows.astype(np.float32), cv2.INTER_NEAREST)
    size, length = labels.shape[::-1], float(np.exp(random.uniform(np.log(70), np.log(220))))
    place = length, random.uniform((0.1, 0.35), (0.9, 0.85)) * size, -np.degrees(angle), size
    pixels, parts = placed(layers[..., :4], *place).astype(np.float32), placed(layers[..., 4], *place)
    is_visible = _waves(labels.shape, 9, random) < random.choice([0.8, np.inf], p=[0.2, 0.8])
    if (inside := is_visible & (pixels[..., 3] > 127)).any():
        own, around = pixels[inside, :3], image[inside]
        mean = np.average([own.mean(0), around.mean(0)], 0, random.dirichlet((1.6, 1))) * random.uniform(0.55, 1.05)
        colours = mean + (pixels[..., :3] - own.mean(0)) * random.uniform(0.45, 1)
        layer = np.dstack([colours, np.ones(labels.shape)]) * (pixels[..., 3] * is_visible / 255)[..., None]
        layer = streaked(layer, random.integers(-4, 5, 2) * (random.random() < 0.35))
        layer = cv2.GaussianBlur(layer, (0, 0), 0.5)
        image[:], labels[inside] = (image * (1 - layer[..., 3:]) + layer[..., :3]).clip(0, 255), parts[inside]


def _waves(shape: tuple[int, ...], count: int, random: np.random.Generator) -> np.ndarray:
    """Smooth noise with a deviation of about 1."""
    return cv2.resize(random.normal(size=(count, count)), shape[::-1], interpolation=cv2.INTER_CUBIC)


def _with_blank(image: np.ndarray, labels: np.ndarray, random: np.random.Generator) -> tuple[np.ndarray, np.ndarray]:
    """Wipe the detail off part of the background, or all of it, as on a bare wall or in the dark."""
    is_far = cv2.dilate(is_person(labels).view(np.uint8), np.ones((9, 9), np.uint8)) == 0
    weight = (_waves(labels.shape, 3, random) + random.uniform(0, 3)).clip(0, 1) * cv2.blur(1.0 * is_far, (9, 9))
    blank = image.mean((0, 1)) * random.random() ** 2 * (1.3 + 0.1 * _waves(labels.shape, 3, random)[..., None])
    return cv2.convertScaleAbs(image + weight[..., None] * (blank - image)), labels * (weight < 0.95)


def _add_pole(image: np.ndarray, labels: np.ndarray, random: np.random.Generator) -> None:
    """Draw a post or a rail, often across somebody. What it hides of them may be covered or not."""
    person = is_person(labels)
    places = np.argwhere(person | (not person.any() or random.random() < 0.4))
    rows, columns = np.indices(labels.shape) - places[random.integers(len(places))][:, None, None]
    angle, half = random.choice([0, 0, np.pi / 2]) + random.normal(0, 0.05), random.uniform(1, 6)
    across = ((columns * np.cos(angle) + rows * np.sin(angle)) / half)[..., None]
    colour = image[random.integers(len(image)), random.integers(image.shape[1])] * (
        0.8 + random.normal(0, 0.2) * across
    )
    alpha = (half * (1 - abs(across)) + 0.5).clip(0, 1)
    image[:] = (image + alpha * (colour - image)).clip(0, 255)
    labels[person & (alpha[..., 0] > 0.5)] = IGNORE
