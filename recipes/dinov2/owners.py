"""Views of people near the camera, labelled with the owner of each cell.

Outlines come from SAM 2.1 (Ravi et al., 2024), prompted with boxes: hf download facebook/sam2.1-hiera-tiny.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

import cv2
import numpy as np
import torch
from torch.nn import functional

from motionveil.networks.dinov2 import PATCH

from ..encoder.data import HEAD, IGNORE, PERSON, Photo, UInt8Array, is_person, read_labels
from ..encoder.silhouettes import load_segmenter
from .views import View, degraded, on_cells, streaked

ANYBODY = 254  # the label of a person who is not told from others
_SIDE, _MOST, _SURE = 512, 8, 0.85  # pixels of SAM's input; people per photograph, and their least score
_LARGE = 130  # least root of the area of the largest box in a photograph, in pixels
_GRIDS = ((11, 20), (11, 20), (13, 17), (13, 17), (18, 12))  # rows and columns of patches
Sizes = tuple[float, float]  # the range of the root of the area of somebody, in patches
_USUAL, _NEAR = (3.5, 16.0), (7.0, 40.0)
ARMS = _HAND, _ARM = 6, 7


def chosen_photos(photos: Sequence[Photo]) -> list[Photo]:
    """Those with somebody large, shuffled. Of the indoor ones, which are much alike, every eighth."""
    steps = {"wild": 1, "street": 3, "indoor": 8}
    some = [photo for name, step in steps.items() for photo in [each for each in photos if each.domain == name][::step]]
    some = [each for each in some if _sizes(each).max(initial=0) >= _LARGE]
    return [some[index] for index in np.random.default_rng(0).permutation(len(some))]


def _sizes(photo: Photo) -> np.ndarray:
    boxes = photo.persons
    return np.asarray(np.sqrt((boxes[:, 3:] - boxes[:, 1:3]).prod(1)) * (boxes[:, 0] >= _SURE))


def with_owners(photos: Iterable[Photo], folder: Path) -> Iterator[Photo]:
    """Set `Photo.who`, with `ANYBODY` and `IGNORE` among its values. folder: keeps the results of SAM."""
    folder.mkdir(parents=True, exist_ok=True)
    segmenter = None
    for photo in photos:
        if photo.domain == "street":  # one person, outlined by hand
            who = is_person(photo.labels) * np.uint8(1 + _sizes(photo).argmax())
        elif (path := folder / f"{photo.name.replace('/', '-')}.png").exists():
            who = read_labels(path)
        else:
            segmenter = segmenter or load_segmenter().float()
            cv2.imwrite(str(path), who := _segmented(segmenter, photo))
        yield replace(photo, who=_checked(who, photo))


@torch.inference_mode()
def logits_in(segmenter: Any, image: UInt8Array, boxes: np.ndarray) -> torch.Tensor:
    """The logits (n, H, W) of what SAM sees in each of the boxes (n, 4) of an image."""
    size = image.shape[:2]
    pixels = (cv2.resize(image, (_SIDE, _SIDE)) / 255 - (0.485, 0.456, 0.406)) / (0.229, 0.224, 0.225)
    logits = segmenter(
        pixel_values=torch.from_numpy(pixels).permute(2, 0, 1)[None].float(),
        input_boxes=torch.from_numpy(boxes * _SIDE / np.tile(size[::-1], 2))[None].float(),
        multimask_output=False,
    ).pred_masks[0]
    return functional.interpolate(logits, size, mode="bilinear")[:, 0]


def _segmented(segmenter: Any, photo: Photo) -> UInt8Array:
    chosen = np.argsort(-_sizes(photo))[: min(_MOST, np.count_nonzero(_sizes(photo)))]
    best, index = logits_in(segmenter, photo.images[0], photo.persons[chosen, 1:]).max(0)
    return np.asarray((1 + chosen[index.numpy()]) * (best.numpy() > 0), np.uint8)


def _checked(who: UInt8Array, photo: Photo) -> UInt8Array:
    """Speckled masks are failures of SAM. What it leaves out is background only where nobody else may be."""
    clean, in_doubt = cv2.medianBlur(who, 5), np.zeros(who.shape, bool)
    for number, (score, *box) in enumerate(photo.persons.clip(0), 1):
        own = who == number
        if (own != (clean == number)).sum() >= 3 * np.sqrt(own.sum()):
            who = np.where(own, np.uint8(0), who)
            in_doubt[int(box[1]) : int(box[3]) + 1, int(box[0]) : int(box[2]) + 1] |= score > 0.5
    in_doubt &= is_person(photo.labels) | (photo.labels == IGNORE)
    rest = is_person(photo.labels) & (who == 0)
    thick = cv2.morphologyEx(rest.view(np.uint8), cv2.MORPH_OPEN, np.ones((7, 7), np.uint8)) > 0
    return np.select([who > 0, rest & in_doubt, thick | in_doubt], [who.astype(int), ANYBODY, IGNORE]).astype(np.uint8)


def with_outlines(photo: Photo) -> Photo:
    """A result of `with_owners` whose labels end at the outlines of SAM. The others take in what people hold."""
    if photo.who is None or photo.domain != "wild":
        return photo
    labels, outlined = photo.labels, (photo.who > 0) & (photo.who < ANYBODY)
    # SAM may leave out helmets and masks, and those who are too small for a box.
    is_rim = cv2.dilate(outlined.view(np.uint8), np.ones((13, 13), np.uint8)) > 0
    is_left_out = ~outlined & (labels != HEAD) & (photo.who != ANYBODY)
    cases = outlined & ~is_person(labels), is_left_out & is_rim & (photo.who == 0), is_left_out & (photo.who == IGNORE)
    return replace(photo, labels=np.select(cases, np.array([PERSON, 0, IGNORE], np.uint8), labels))


def owners_views(photos: Iterable[Photo], empty: Sequence[Photo]) -> Iterator[View]:
    """Views of the results of `with_owners`; more of them where there are several people, or hands."""
    seen, random = [], np.random.default_rng(0)
    for photo in photos:
        people = np.setdiff1d(np.array(photo.who), (0, ANYBODY, IGNORE))
        for _ in range(min(len(people), 2) * (2 + 2 * (photo.labels == _HAND).any())):
            seen.append(photo)
            yield _view(seen, empty, random)


def things_views(photos: Sequence[Photo], empty: Sequence[Photo]) -> Iterator[View]:
    """Close, dim views of things, in most of which somebody reaches in. Without them, any dark shape is a person."""
    random = np.random.default_rng(1)
    with_hands = [each for each in photos if (each.labels == _HAND).any()]
    for photo in (*empty, *empty):
        rows, columns = _GRIDS[random.integers(len(_GRIDS))]
        image, who, _ = close_up(photo, (columns * PATCH, rows * PATCH), random, _NEAR)
        for number in range(random.choice(3, p=[0.25, 0.55, 0.2])):
            image = _pasted(with_hands[int(random.integers(len(with_hands)))], image, who, number, random, _NEAR)
        yield _finished((image * random.uniform(0.25, 1)).astype(np.uint8), who, random)


def _view(photos: Sequence[Photo], empty: Sequence[Photo], random: np.random.Generator) -> View:
    """A view of the last of these photographs or of an empty one, perhaps behind people cut out of the others."""
    rows, columns = _GRIDS[random.integers(len(_GRIDS))]
    size, is_empty = (columns * PATCH, rows * PATCH), random.random() < 0.22
    image, who = close_up(empty[int(random.integers(len(empty)))] if is_empty else photos[-1], size, random)[:2]
    for number in range(random.choice(3, p=[0.15, 0.35, 0.5] if is_empty else [0.75, 0.25, 0])):
        image = _pasted(photos[int(random.integers(len(photos)))], image, who, number, random, _USUAL)
    return _finished(image, who, random)


def _pasted(
    photo: Photo, image: np.ndarray, who: np.ndarray, number: int, random: np.random.Generator, sizes: Sizes
) -> np.ndarray:
    """An image with somebody from a photograph in front, in the same light. Its owners are updated."""
    other, labels, chosen = close_up(photo, who.shape[::-1], random, sizes, is_pasted=True)
    alpha = cv2.blur((labels == chosen).astype(np.float32), (3, 3))[..., None]
    other = other * np.sqrt((image.mean((0, 1)) + 9) / (other.mean((0, 1)) + 9))
    who[labels == chosen] = ANYBODY - 1 - number
    return np.asarray((image + alpha * (other - image)).clip(0, 255), np.uint8)


def _finished(image: np.ndarray, who: np.ndarray, random: np.random.Generator) -> View:
    if random.random() < 0.2:
        image = streaked(image, random.integers(-6, 7, 2))
    return View(degraded(image, random), on_cells(who), 0.0)


def close_up(
    photo: Photo, size: tuple[int, int], random: np.random.Generator, sizes: Sizes = _USUAL, *, is_pasted: bool = False
) -> tuple[np.ndarray, np.ndarray, int]:
    """A window of (width, height) that shows somebody or their arm: its pixels, its owners, and who that is."""
    who = photo.labels if photo.who is None else photo.who
    known, extent = (who > 0) & (who < ANYBODY), np.array(who.shape[::-1])
    arms = known & np.isin(photo.labels, ARMS)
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
