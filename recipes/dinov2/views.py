"""Training views of photographs: turned by any angle, close-ups, people laid onto furniture, grey, dark and blurred."""

from collections.abc import Sequence
from typing import NamedTuple

import cv2
import numpy as np

from motionveil.networks.dinov2 import PATCH

from ..encoder.data import IGNORE, SURE, Photo, is_person

CELLS = 4  # per side of a patch
_GRIDS = ((12, 20), (14, 18), (16, 16), (18, 14))  # rows and columns of patches
_CLOSE = 9  # patches per side of a close look
_HAND = 6


class View(NamedTuple):
    """image: (H, W, 3) uint8 RGB. labels: like it, see `data.MEMBERS`. angle: of people, clockwise, in radians."""

    image: np.ndarray
    labels: np.ndarray
    angle: float


def random_view(photo: Photo, empty: Sequence[Photo], random: np.random.Generator) -> View:
    """A view of a photograph, with one label per cell. empty: photographs without people, as backgrounds."""
    image, labels, angle = sharp_view(photo, empty, random, 0.3)
    return View(degraded(image, random), on_cells(labels), angle)


def sharp_view(photo: Photo, empty: Sequence[Photo], random: np.random.Generator, turned: float) -> View:
    """The same in full quality, with a label per pixel. turned: the probability of a right angle, and of any angle."""
    rows, columns = _GRIDS[random.integers(len(_GRIDS))]
    size, angles = (columns * PATCH, rows * PATCH), [0, random.integers(1, 4) * np.pi / 2, random.uniform(0, 2 * np.pi)]
    angle = random.choice(angles, p=[1 - 2 * turned, turned, turned])
    # Only these photographs have exact outlines. In an upright room, the angle must be read from the person.
    is_pasted = photo.domain in ("street", "indoor") and random.random() < 0.4
    if is_pasted:
        angle = random.uniform(0, 2 * np.pi)
    image, labels = cropped(photo, size, angle, random, is_pasted=is_pasted)
    if is_pasted:
        room, _ = cropped(empty[int(random.integers(len(empty)))], size, 0.0, random)
        alpha = cv2.blur(is_person(labels).astype(np.float32), (2, 2))[..., None]
        image = (room + alpha * (image.astype(np.float32) - room)).astype(np.uint8)
        labels = np.where(is_person(labels), labels, 0).astype(np.uint8)
    return View(image, labels, float(angle))


def blurred_view(photo: Photo, empty: Sequence[Photo], random: np.random.Generator) -> View:
    """Somebody who tumbles through a room: small, blurred by motion, and in its light. Arguments as `random_view`."""
    rows, columns = _GRIDS[random.integers(len(_GRIDS))]
    size, angle = (
        (columns * PATCH, rows * PATCH),
        random.choice(np.array([0, random.uniform(0, 2 * np.pi)]), p=[0.3, 0.7]),
    )
    rooms = [each for each in empty if each.name.startswith("nyu")] if random.random() < 0.7 else empty
    room, _ = cropped(rooms[int(random.integers(len(rooms)))], size, 0.0, random)
    image, labels = cropped(photo, size, angle, random, is_pasted=True)
    scale = random.uniform(0.55, 1)
    matrix = np.column_stack([np.diag(scale * random.uniform(0.75, 1, 2)), (1 - scale) * random.random(2) * size])
    image, labels = cv2.warpAffine(image, matrix, size), cv2.warpAffine(labels, matrix, size, flags=cv2.INTER_NEAREST)
    labels = labels.astype(np.uint8)
    alpha = is_person(labels).astype(np.float32)[..., None]
    light = random.uniform(0, 0.5)
    figure = (1 - light) * image * random.uniform(0.5, 1) + light * (room * alpha).sum((0, 1)) / (alpha.sum() + 1)
    step = random.integers(-6, 7, 2) * (random.random() < 0.7)
    layer = streaked(np.dstack([figure * alpha, alpha]).astype(np.float32), step)
    image = coarse((room * (1 - layer[..., 3:]) + layer[..., :3]).clip(0, 255).astype(np.uint8), random.uniform(1, 2.5))
    labels = np.where(is_person(labels), labels, 0).astype(np.uint8)
    return View(degraded(image, random), on_cells(labels), float(angle))


def close_view(photo: Photo, empty: Sequence[Photo], random: np.random.Generator) -> View:
    """A close look at somebody far away, or at a thing: few patches, and fewer pixels. Arguments as `random_view`."""
    boxes, size = photo.persons[photo.persons[:, 0] >= SURE, 1:], np.array(photo.labels.shape[::-1])
    if len(boxes):
        box = boxes[random.integers(len(boxes))]
        centre, side = (box[:2] + box[2:]) / 2, (box[2:] - box[:2]).max() * random.uniform(1.1, 2.2)
    else:
        centre, side = size * random.uniform(0.3, 0.7, 2), size.min() * random.uniform(0.15, 1)
    angle, pixels = random.choice([0, random.uniform(0, 360)], p=[0.75, 0.25]), _CLOSE * PATCH
    matrix = cv2.getRotationMatrix2D(centre.tolist(), -angle, pixels / side)
    matrix[:, 2] += pixels / 2 - centre
    source = cv2.GaussianBlur(photo.images[0], (0, 0), max(0.3, 0.3 * side / pixels))
    image = cv2.warpAffine(source, matrix, (pixels, pixels), borderValue=source.mean((0, 1)).tolist())
    labels = cv2.warpAffine(photo.labels, matrix, (pixels, pixels), flags=cv2.INTER_NEAREST, borderValue=IGNORE)
    return View(degraded(coarse(image, random.uniform(1, 4)), random), on_cells(labels), float(np.radians(angle)))


def on_cells(labels: np.ndarray) -> np.ndarray:
    size = labels.shape[1] // PATCH * CELLS, labels.shape[0] // PATCH * CELLS
    return cv2.resize(labels, size, interpolation=cv2.INTER_NEAREST_EXACT)


def streaked(image: np.ndarray, step: np.ndarray) -> np.ndarray:
    """An image blurred by a motion of up to 7 pixels (x, y) either way."""
    streak = cv2.line(np.zeros((15, 15), np.float32), (7 - step).tolist(), (7 + step).tolist(), 1)
    return cv2.filter2D(image, -1, streak / streak.sum())


def coarse(image: np.ndarray, factor: float) -> np.ndarray:
    """An image as if it had been enlarged by this factor."""
    return cv2.resize(
        cv2.resize(image, None, fx=1 / factor, fy=1 / factor, interpolation=cv2.INTER_AREA), image.shape[1::-1]
    )


def cropped(
    photo: Photo, size: tuple[int, int], angle: float, random: np.random.Generator, *, is_pasted: bool = False
) -> tuple[np.ndarray, np.ndarray]:
    """A turned window of (width, height): most of the photograph, or a close-up of a part of somebody."""
    height, width = photo.labels.shape
    scale, centre = np.sqrt(size[0] * size[1] / (height * width)), np.array([width, height]) / 2
    if random.random() < 0.3:
        hands = photo.labels == _HAND
        places = np.argwhere(hands if hands.any() and random.random() < 0.4 else is_person(photo.labels))
        centre = places[random.integers(len(places))][::-1] if len(places) else centre * random.uniform(0.5, 1.5, 2)
        scale *= random.uniform(1.7, 4)
    else:
        scale *= random.uniform(0.55, 1.3) if is_pasted else random.uniform(0.95, 1.4)
        centre = centre * random.uniform(0.85, 1.15, 2)
    turn = np.array([[np.cos(angle), -np.sin(angle)], [np.sin(angle), np.cos(angle)]])
    linear = scale * turn * [random.choice([-1, 1]), 1]
    matrix = np.column_stack([linear, (np.array(size) - 1) / 2 - linear @ centre])
    level = int(np.clip(np.round(-np.log2(scale) - 0.3), 0, len(photo.images) - 1))
    source = photo.images[level]
    halved = np.column_stack([linear * 2**level, matrix[:, 2] + linear.sum(1) * (2**level - 1) / 2])
    # Mirrored people would point the wrong way, so the margin is a plain colour.
    image = cv2.warpAffine(source, halved, size, borderValue=source.mean((0, 1)).tolist())
    labels = cv2.warpAffine(photo.labels, matrix, size, flags=cv2.INTER_NEAREST, borderValue=IGNORE)
    return image, labels


def degraded(image: np.ndarray, random: np.random.Generator) -> np.ndarray:
    pixels: np.ndarray = image.astype(np.float32) * random.uniform(0.85, 1.15, 3).astype(np.float32)
    if random.random() < 0.15:
        pixels[:] = pixels.mean(2, keepdims=True)
        if random.random() < 0.25:  # as in thermal images, skin may be brighter or darker than anything
            pixels = 255 - pixels
    if random.random() < 0.2:
        pixels = cv2.GaussianBlur(pixels, (0, 0), random.uniform(0.6, 1.8), sigmaY=random.uniform(0.3, 1.8))
    if random.random() < 0.2:
        pixels = random.uniform(70, 220) * (pixels.clip(0) / 255) ** random.uniform(1, 2)
        pixels += random.normal(0, random.uniform(0, 4), pixels.shape)
    image = pixels.clip(0, 255).astype(np.uint8)
    if random.random() < 0.3:
        _, data = cv2.imencode(".jpg", image, [cv2.IMWRITE_JPEG_QUALITY, int(random.integers(25, 80))])
        image = np.asarray(cv2.imdecode(data, cv2.IMREAD_COLOR), np.uint8)
    return image
