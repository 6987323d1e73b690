"""Things that are cut out of photographs, and pasted into others."""

from collections.abc import Iterable, Iterator
from pathlib import Path

import cv2
import numpy as np

from ..encoder.data import Photo, UInt8Array, read_labels
from ..encoder.silhouettes import load_segmenter, logits_in

_FIRST_ARTEFACT = "n0266"  # the synsets of ImageNet before it are animals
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
