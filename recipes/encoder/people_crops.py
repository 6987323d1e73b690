"""What the detector of people learns from: random crops of photographs, and whose boxes are in them."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, NamedTuple

import cv2
import numpy as np
import torch

from .crops import OUTSIDE, SOURCES, CropMaker, Mixture
from .data import DOUBTFUL, IGNORE, SURE, Photo, UInt8Array, is_person

STRIDE = 8
"""Pixels of a cell."""
SIZE = 320
"""Side of a crop, in pixels."""
PEOPLE_BATCH = 6
"""Crops of whole people in a batch."""
REACH = 64.0
"""Pixels of one unit in which distances to the sides of a box are learnt."""
MAX_PEOPLE = 32
"""People in a crop that are learnt."""
_TINY = 10  # pixels
Array = np.ndarray[Any, Any]


class Target(NamedTuple):
    """What a crop shows, on a grid (h, w) of cells. Arrays; in a `Batch`, tensors with another axis before these.

    Attributes:
        who: The number of the person in each cell, up to `MAX_PEOPLE`; 0 for nobody, and where that is not known.
        heat: 1 in the cell of each person that is nearest to their centroid, falling towards their outline.
        heat_weight: Weight of that; lower on large people, who have many cells.
        sides: (4, h, w), distances to the sides of the box of the person, in units of `REACH`.
        somebody: The fraction of each cell that shows people; negative if that is not known.
    """

    who: Any
    heat: Any
    heat_weight: Any
    sides: Any
    somebody: Any


class Placed(NamedTuple):
    """A crop: image, labels, and `who` with the boxes (n, 5) that its numbers refer to, see `Photo`."""

    image: UInt8Array
    labels: UInt8Array
    who: UInt8Array
    boxes: Array


def target(boxes: Array, who: UInt8Array, labels: UInt8Array) -> Target:
    """What to learn from a square crop, see `Placed`. Nothing is learnt of uncertain or tiny people."""
    cells = len(who) // STRIDE
    y, x = np.mgrid[:cells, :cells].astype(np.float32) * STRIDE + (STRIDE - 1) / 2

    def fraction(mask: Array) -> Array:
        return cv2.resize(mask.astype(np.float32), (cells, cells), interpolation=cv2.INTER_AREA)

    somebody, is_unknown = fraction(is_person(labels)), fraction(labels == IGNORE) > 0.3
    numbers, largest = np.zeros((cells, cells), np.int64), np.zeros((cells, cells), np.float32)
    heat, sides = np.zeros((cells, cells), np.float32), np.zeros((4, cells, cells), np.float32)
    weight = 1 - (is_unknown | (somebody > 0.3)).astype(np.float32)
    count = 0
    for number, (score, x0, y0, x1, y1) in enumerate(boxes, 1):
        share = fraction(who == number)
        if score < SURE or max(x1 - x0, y1 - y0) < _TINY or not share.any() or count == MAX_PEOPLE:
            is_inside = (x > x0 - STRIDE / 2) & (x < x1 + STRIDE / 2) & (y > y0 - STRIDE / 2) & (y < y1 + STRIDE / 2)
            weight[is_inside & (numbers == 0)] = 0
            continue
        own = (share >= min(0.25, share.max())) & (share > largest)
        if own.any():
            count += 1
            bell = share * _bell(x, share) * _bell(y, share)
            heat[own] = bell[own] / bell[own].max()
            numbers[own], largest[own], weight[own] = count, share[own], max(0.2, float(heat[own].sum()) ** -0.5)
            sides[:, own] = np.stack([x - x0, y - y0, x1 - x, y1 - y])[:, own] / REACH
    return Target(numbers, heat, weight, sides, np.where(is_unknown, -1, somebody).astype(np.float32))


def _bell(places: Array, share: Array) -> Array:
    """A Gaussian around the centroid of a silhouette along one axis, narrower than the silhouette."""
    centre = np.average(places, weights=share)
    variance = np.average((places - centre) ** 2, weights=share)
    return np.asarray(np.exp(-((places - centre) ** 2) / (2 * (0.5 * variance + 9))) + 1e-6)


def owners(boxes: Array, person: Array) -> UInt8Array:
    """Estimate `Photo.who` from boxes (n, 5) and a mask of people: that of the clearly nearest centre."""
    y, x = np.ogrid[: person.shape[0] : 2, : person.shape[1] : 2]
    nearest, second = np.full((2, y.size, x.size), 9, np.float32)
    who = np.zeros(nearest.shape, np.uint8)
    for number, (score, x0, y0, x1, y1) in enumerate(boxes, 1):
        if score >= SURE:
            across, down = abs(2 * x - x0 - x1) / max(x1 - x0, 1), abs(2 * y - y0 - y1) / max(y1 - y0, 1)
            far = np.maximum(across.astype(np.float32), down.astype(np.float32))
            who[far < nearest] = number
            nearest, second = np.minimum(nearest, far), np.minimum(second, np.maximum(nearest, far))
    who *= (nearest < 1) & ((second > 1) | (nearest < 0.5 * second))
    return np.asarray(cv2.resize(who, person.shape[::-1], interpolation=cv2.INTER_NEAREST) * person, np.uint8)


class Sampler(CropMaker):
    """Random crops of photographs with boxes, besides those of parts."""

    def sample(self, size: int = SIZE) -> tuple[UInt8Array, UInt8Array, Target]:
        """An image (size, size, 3), labels at a quarter of its size, and who is where."""
        image, labels, who, boxes = self._placed(size, self._domain())
        for _ in range(3):  # what a small photograph leaves free shows others
            if (labels != OUTSIDE).all():
                break
            other = self._placed(size, self._domain())
            new = (labels == OUTSIDE) & (other.labels != OUTSIDE)
            if new.any() and len(boxes) + len(other.boxes) < 255:
                image, labels = np.where(new[..., None], other.image, image), np.where(new, other.labels, labels)
                who = np.where(new & (other.who > 0), other.who + np.uint8(len(boxes)), who)
                more = [_clipped(box, new) for box in other.boxes]
                boxes = np.concatenate([boxes, np.reshape(more, (-1, 5))])
        if (labels == OUTSIDE).any():
            image = np.where((labels != OUTSIDE)[..., None], image, self._background(size))
            labels = np.where(labels == OUTSIDE, 0, labels)
        if self._chance(0.4):
            image, labels, who, boxes = self._with_partner(Placed(image, labels, who, boxes))
        if self._chance(0.1):
            image = self._hang_flags(np.ascontiguousarray(image), labels)
        if self._chance(0.5):
            image = self._tint(np.ascontiguousarray(image))
        if self._chance(0.18):
            image = self._darken(image)
        if self._chance(0.5):
            image = self._degrade(np.ascontiguousarray(image))
        return image, np.ascontiguousarray(labels[2::4, 2::4]), target(boxes, who, labels)

    def _with_partner(self, crop: Placed) -> Placed:
        """Paste somebody of similar height in front of a person, or behind them (Ghiasi et al., CVPR 2021).

        Few photographs show people who hug, dance or pass each other.
        """
        size, heights = len(crop.image), crop.boxes[:, 4] - crop.boxes[:, 2]
        candidates = np.flatnonzero((crop.boxes[:, 0] >= SURE) & (heights >= 40))
        photo = self._photo("coco")
        number = int(np.argmax(photo.persons[:, 0] * (photo.persons[:, 4] - photo.persons[:, 2]))) + 1
        _, left, top, right, bottom = photo.persons[number - 1]
        if not len(candidates) or len(crop.boxes) > 250 or photo.who is None or bottom - top < max(80, right - left):
            return crop
        _, x0, y0, x1, y1 = crop.boxes[self.generator.choice(candidates)]
        scale = min(2.0, self._log_uniform(0.7, 1.2) * (y1 - y0) / (bottom - top))
        side = self.generator.choice([-1, 1]) * self._uniform(0.2, 0.8) * (x1 - x0 + scale * (right - left)) / 2
        feet = (x0 + x1) / 2 + side, y1 + self._uniform(-0.08, 0.08) * (y1 - y0)
        matrix = np.array([[scale, 0, feet[0] - scale * (left + right) / 2], [0, scale, feet[1] - scale * bottom]])
        source = cv2.GaussianBlur(photo.images[0], (0, 0), 0.4 / scale) if scale < 0.7 else photo.images[0]
        image = cv2.warpAffine(source, matrix, (size, size))
        labels, who = (
            cv2.warpAffine(each, matrix, (size, size), flags=cv2.INTER_NEAREST) for each in (photo.labels, photo.who)
        )
        mask = who == number
        area = mask.sum()
        if self._chance(0.5):
            mask &= (crop.labels == 0) | (crop.labels == DOUBTFUL)
        if mask.sum() <= 0.25 * area:
            return crop
        alpha = cv2.GaussianBlur(mask.astype(np.float32), (0, 0), self._uniform(0.6, 1.5))[..., None]
        boxes = [_clipped(box, ~mask) for box in crop.boxes] + [_clipped(np.array([1, 0, 0, size, size]), mask)]
        boxes[-1][0] = 1
        image = (crop.image * (1 - alpha) + image * alpha).astype(np.uint8)
        return Placed(image, np.where(mask, labels, crop.labels), np.where(mask, len(boxes), crop.who), np.array(boxes))

    def _domain(self) -> str:
        return str(self.generator.choice(SOURCES, p=[0.04, 0.03, 0.2, 0.63, 0.1]))

    def _placed(self, size: int, domain: str) -> Placed:
        """A photograph somewhere in a crop. Labels are `OUTSIDE` where it is not shown."""
        photo = self._photo(domain)
        boxes = photo.persons
        sure = boxes[boxes[:, 0] >= SURE]
        height, width = photo.labels.shape
        if len(sure) and self._chance(0.6):
            _, x0, y0, x1, y1 = sure[self.generator.integers(len(sure))]
            tall = self._log_uniform(40, 2.5 * size) if self._chance(0.65) else self._log_uniform(16, 60)
            scale = min(3.0, tall / max(y1 - y0, 0.8 * (x1 - x0), 4))
            centre = (self._uniform(x0, x1), self._uniform(y0, y1))
        else:
            scale = size / min(height, width) * self._log_uniform(0.7, 1.6)
            centre = (self._uniform(0.2, 0.8) * width, self._uniform(0.2, 0.8) * height)
        scale = max(scale, 0.4 * size / max(height, width))
        flip = (-1.0 if self._chance(0.5) else 1.0) * self._log_uniform(0.78, 1.2)  # videos may be squeezed
        turns = 0 if self._chance(0.95) else int(self.generator.integers(1, 4))
        c, s = round(np.cos(turns * np.pi / 2)), round(np.sin(turns * np.pi / 2))
        matrix = scale * np.array([[c * flip, -s], [s * flip, c]], np.float64)
        shift = self.generator.uniform(0.2 * size, 0.8 * size, 2) - matrix @ np.array(centre)
        ends = np.array([[0, 0], [width, height]]) @ matrix.T + shift
        first, last = ends.min(0), ends.max(0)
        if self._chance(0.9):  # as much of the photograph as there is
            free = np.where(
                last - first >= size,
                np.maximum(first, 0) - np.maximum(size - last, 0),
                np.minimum(first, 0) + np.maximum(last - size, 0),
            )
            shift -= free
        level = int(np.clip(np.floor(np.log2(1 / max(scale, 1e-6))), 0, len(photo.images) - 1))
        factor = 2.0**level
        inner = np.column_stack([matrix * factor, shift + matrix @ np.full(2, (factor - 1) / 2)])
        outer = np.column_stack([matrix, shift])
        image = np.asarray(cv2.warpAffine(photo.images[level], inner, (size, size), flags=cv2.INTER_LINEAR), np.uint8)
        labels = cv2.warpAffine(
            photo.labels, outer, (size, size), flags=cv2.INTER_NEAREST, borderMode=cv2.BORDER_CONSTANT,
            borderValue=OUTSIDE,
        )  # fmt: skip
        moved = []
        for score, x0, y0, x1, y1 in boxes:
            corners = np.array([[x0, y0], [x1, y1]]) @ matrix.T + shift
            moved.append(_clipped(np.array([score, *corners.min(0), *corners.max(0)]), labels != OUTSIDE))
        boxes = np.reshape(moved, (-1, 5))
        if photo.who is None:
            return Placed(
                image, np.asarray(labels, np.uint8), owners(boxes, is_person(np.asarray(labels, np.uint8))), boxes
            )
        who = np.asarray(cv2.warpAffine(photo.who, outer, (size, size), flags=cv2.INTER_NEAREST), np.uint8)
        for number, box in enumerate(boxes, 1):
            if box[0] >= SURE and (box[1:3].min() <= 0 or box[3:].max() >= size):  # cut off, and narrower than before
                left, top, width, height = cv2.boundingRect((who == number).astype(np.uint8))
                box[1:] = left, top, left + width, top + height
        return Placed(image, np.asarray(labels, np.uint8), who, boxes)


def _clipped(box: Array, shown: Array) -> Array:
    """Clip a box (5,) to the part that a mask shows. People who are hardly shown become uncertain."""
    x0, y0, x1, y1 = (max(0, round(edge)) for edge in box[1:])
    inside = shown[y0 : y1 + 1, x0 : x1 + 1]
    if not inside.any():
        return np.array([0, -STRIDE, -STRIDE, -STRIDE, -STRIDE], np.float32)
    left, top, width, height = cv2.boundingRect(inside.astype(np.uint8))
    is_enough = inside.sum() > min(0.2 * (box[3] - box[1]) * (box[4] - box[2]), 0.05 * shown.size)
    return np.array([box[0] * is_enough, x0 + left, y0 + top, x0 + left + width, y0 + top + height], np.float32)


class Batch(NamedTuple):
    """images (N, 3, H, W) uint8, labels on a coarser grid, and for crops of whole people, who is where, stacked."""

    images: torch.Tensor
    labels: torch.Tensor
    people: Target | None


class Stream(torch.utils.data.IterableDataset[Batch]):
    """A batch of parts, of a size, then two of whole people; every worker and every start draws its own crops."""

    def __init__(
        self, photos: list[Photo], *, size: int, batch: int, mixture: Mixture, hardness: Mapping[str, float], seed: int
    ) -> None:
        self.photos, self.size, self.batch = photos, size, batch
        self.mixture, self.hardness, self.seed = mixture, hardness, seed

    def __iter__(self) -> Iterator[Batch]:
        cv2.setNumThreads(1)
        info = torch.utils.data.get_worker_info()
        seed = self.seed * 1000 + (info.id if info else 0)
        sampler = Sampler(self.photos, seed=seed, mixture=self.mixture, hardness=self.hardness)
        while True:
            yield _batch([(*sampler.crop(self.size), None) for _ in range(self.batch)])
            for _ in range(2):
                yield _batch([sampler.sample() for _ in range(PEOPLE_BATCH)])


def _batch(crops: Sequence[tuple[UInt8Array, UInt8Array, Target | None]]) -> Batch:
    images, labels, people = zip(*crops, strict=True)
    known = [each for each in people if each is not None]
    return Batch(
        torch.from_numpy(np.stack(images)).permute(0, 3, 1, 2),
        torch.from_numpy(np.stack(labels)),
        Target(*(torch.from_numpy(np.stack(part)) for part in zip(*known, strict=True))) if known else None,
    )
