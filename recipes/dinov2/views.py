"""Training views of photographs: close-ups that are turned by any angle, grey, dark and blurred."""

from typing import NamedTuple

import cv2
import numpy as np

from motionveil import imaging
from motionveil.networks.dinov2 import PATCH

from ..encoder.data import CLASSES, IGNORE, Photo

Sizes = tuple[float, float]  # the range of the root of the area of somebody, in patches
_USUAL, _ARMS = (3.5, 16.0), (CLASSES.index("hand"), CLASSES.index("arm"))


class View(NamedTuple):
    """image: (H, W, 3) uint8 RGB. labels: on a coarser grid, see `held_views`."""

    image: np.ndarray
    labels: np.ndarray


def close_up(
    photo: Photo, size: tuple[int, int], random: np.random.Generator, sizes: Sizes = _USUAL, *, is_pasted: bool = False
) -> tuple[np.ndarray, np.ndarray, int]:
    """A window of (width, height) that shows somebody or their arm: its pixels, its owners, and who that is."""
    who = photo.labels if photo.who is None else photo.who
    known, extent = (who > 0) & (who != IGNORE), np.array(who.shape[::-1])
    arms = known & np.isin(photo.labels, _ARMS)
    places = np.argwhere(arms if arms.any() and random.random() < 0.4 else known | ~known.any())
    row, column = places[random.integers(len(places))]
    least, length = (size / extent).max(), np.sqrt((who == who[row, column]).sum())
    scale = np.clip(PATCH * np.exp(random.uniform(*np.log(sizes))) / length, least, max(least, 3))
    half = np.divide(size, 2 * scale)
    centre = np.array([column, row]) + half * random.uniform(-0.8, 0.8, 2)
    centre = centre if is_pasted and photo.domain == "street" else centre.clip(half, extent - half)
    angle = random.choice([0, random.normal(0, 20), random.uniform(0, 360)], p=[0.55, 0.3, 0.15])
    matrix = cv2.getRotationMatrix2D(centre.tolist(), angle, float(scale))
    matrix[:, 2] += np.divide(size, 2) - centre
    source, flip = cv2.GaussianBlur(photo.images[0], (0, 0), max(0.3, 0.3 / scale)), random.choice([-1, 1])
    image = cv2.warpAffine(source, matrix, size, borderValue=source.mean((0, 1)).tolist())
    labels = cv2.warpAffine(who, matrix, size, flags=cv2.INTER_NEAREST, borderValue=IGNORE)
    return image[:, ::flip].copy(), labels[:, ::flip].copy(), int(who[row, column]) if known.any() else -1


def streaked(image: np.ndarray, step: np.ndarray) -> np.ndarray:
    """An image blurred by a motion of up to 7 pixels (x, y) either way."""
    streak = cv2.line(np.zeros((15, 15), np.float32), (7 - step).tolist(), (7 + step).tolist(), 1)
    return cv2.filter2D(image, -1, streak / streak.sum())


def coarse(image: np.ndarray, factor: float) -> np.ndarray:
    """An image as if it had been enlarged by this factor."""
    return cv2.resize(
        cv2.resize(image, None, fx=1 / factor, fy=1 / factor, interpolation=cv2.INTER_AREA), image.shape[1::-1]
    )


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


def compressed(image: np.ndarray, factor: float, random: np.random.Generator) -> np.ndarray:
    """A square, degraded, and enlarged by a factor from a video. In that, somebody distant has 20 pixels."""
    small = imaging.resize_image(degraded(image, random), (round(len(image) / max(1.0, factor)),) * 2)
    data = cv2.imencode(".jpg", small, [cv2.IMWRITE_JPEG_QUALITY, int(random.integers(55, 98))])[1]
    return cv2.resize(np.array(cv2.imdecode(data, cv2.IMREAD_COLOR)), image.shape[:2])
