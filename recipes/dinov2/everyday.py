"""Views of COCO (Lin et al., ECCV 2014): people at tables, on beds and among their things, or only a limb of them.

DIR/coco holds ``images`` and ``train2017``, with ``person_keypoints_val2017.json`` and
``person_keypoints_train2017.json``. The first set is used with its polygons; the second needs only boxes and joints.
"""

import json
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path
from typing import NamedTuple

import cv2
import numpy as np
import torch
from torch import Tensor
from torch.nn import functional

from motionveil.networks.dinov2 import PATCH

from ..encoder.coco import VALIDATION, Annotation, annotation_of
from ..encoder.data import IGNORE, PERSON, Photo, UInt8Array, by_checksum, make_photo, read_image
from ..encoder.silhouettes import drawn
from .adverse import by_night
from .views import View, coarse, cropped, degraded, on_cells, streaked

FIRST_BOX = 100
"""The label of the cells in the first box of a photograph that may or may not show its person, see `settled`."""
_GRIDS = (10, 18), (12, 16), (14, 14), (16, 12)  # rows and columns of patches
_SHARES = 0.38, 0.47, 0.15  # of views with polygons, with boxes, and without people
_LARGE, _CROWD = 0.25, 11  # least length of somebody relative to the frame; people from whom annotators may stop
_BONES = (0, 0), (5, 6), (5, 7), (7, 9), (6, 8), (8, 10), (5, 11), (6, 12), (11, 13), (13, 15), (12, 14), (14, 16)
_CORE = 0.25  # share of a box that its person fills at least
_OVERLOOKED, _CLEAR = 1.5, 2.0  # logits from which somebody may lack a box, and from which a cell in one is certain


class Entry(NamedTuple):
    """A photograph that has not been read yet. size: (width, height), as its annotations assume it."""

    path: Path
    size: tuple[int, int]
    people: Sequence[Annotation]


def entries(root: Path, name: str, split: str = "train") -> list[Entry]:
    """The photographs of 'val2017' or 'train2017' that are there. split: 'train', or 'validation' for a few."""
    content = json.loads((root / "coco" / f"person_keypoints_{name}.json").read_text(encoding="utf-8"))
    folder, people = root / "coco" / ("images" if name == "val2017" else name), defaultdict[int, list[Annotation]](list)
    for each in content["annotations"]:
        people[each["image_id"]].append(annotation_of(each, is_outlined=name == "val2017"))
    photos = {each["file_name"]: each for each in content["images"] if (folder / each["file_name"]).exists()}
    names = by_checksum(iter(photos))
    chosen = map(photos.__getitem__, names[: 2 * VALIDATION] if split == "validation" else names[2 * VALIDATION :])
    return [Entry(folder / each["file_name"], (each["width"], each["height"]), people[each["id"]]) for each in chosen]


def everyday_views(outlined: Sequence[Entry], boxed: Sequence[Entry], seeds: Iterable[int]) -> Iterator[View]:
    """A view for each seed, whose angle is unknown. outlined, boxed: the `entries` of the two sets."""
    sources = (
        [each for each in outlined if _lengths(each).max(initial=0) > _LARGE / 2],
        [each for each in boxed for _ in range(_interest(each))],
        [each for each in (*outlined, *boxed) if not each.people],
    )
    for random in (np.random.default_rng([4, seed]) for seed in seeds):
        source = sources[random.choice(len(sources), p=_SHARES)]
        rows, columns = _GRIDS[random.integers(len(_GRIDS))]
        angles = np.array([0, random.normal(0, 0.25), random.integers(1, 4) * np.pi / 2, random.uniform(0, 2 * np.pi)])
        photo, angle = photo_of(source[random.integers(len(source))]), random.choice(angles, p=[0.6, 0.2, 0.1, 0.1])
        image, labels = cropped(photo, (columns * PATCH, rows * PATCH), angle, random)
        image = streaked(image, random.integers(-6, 7, 2)) if random.random() < 0.2 else image
        image = coarse(image, max(1.0, random.uniform(-2, 2.5)))
        yield View((by_night if random.random() < 0.15 else degraded)(image, random), on_cells(labels), np.nan)


def _lengths(entry: Entry) -> np.ndarray:
    """(n, 2), the width and height of everybody, relative to the frame."""
    return np.diff(np.reshape([each.box for each in entry.people], (-1, 2, 2)), axis=1)[:, 0] / entry.size


def _interest(entry: Entry) -> int:
    """How often a photograph is drawn. Those who stand in full view are found anyway."""
    if len(entry.people) >= _CROWD or (lengths := _lengths(entry)).max(initial=0) < _LARGE:
        return 0
    largest = entry.people[int(lengths.prod(1).argmax())]
    left, top, right, bottom = largest.box
    return 1 + 2 * (right - left > bottom - top) + 2 * bool((largest.joints[:, 2] == 2).sum() < 10)


def photo_of(entry: Entry) -> Photo:
    """A photograph with its labels: 0, `PERSON`, `IGNORE`, or those from `FIRST_BOX`."""
    return make_photo(entry.path.stem, "coco", cv2.resize(read_image(entry.path), entry.size), labels_of(entry))


def labels_of(entry: Entry) -> UInt8Array:
    """(H, W), see `photo_of`. Without a polygon, only the bones between visible joints are known to be a person."""
    labels = np.zeros(entry.size[::-1], np.uint8)
    people = [entry.people[index] for index in np.argsort(-_lengths(entry).prod(1))]
    for number, each in enumerate((each for each in people if not each.polygons), FIRST_BOX):
        labels[each.window] = IGNORE if each.is_crowd else number
    for each in (each for each in people if not each.polygons):
        bones = [each.joints[[*ends], :2].astype(np.int32) for ends in _BONES if each.joints[[*ends], 2].min() == 2]
        cv2.polylines(labels, bones, False, PERSON, 1 + int(0.03 * np.sqrt(labels[each.window].size)))
    labels[drawn(labels.shape, people) > 0] = PERSON
    return labels


def settled(labels: Tensor, logits: Tensor) -> Tensor:
    """Labels (h, w) of only 0, `PERSON` and `IGNORE`, given the logits (h, w) of a person by an earlier network.

    In each box, the likeliest cells are a person however unlikely they are. Other cells in it or beside it are ignored
    unless that network is sure. So is background that it takes for somebody, as annotators overlook people.
    """
    is_boxed = (labels >= FIRST_BOX) & (labels != IGNORE)
    is_near = functional.max_pool2d(is_boxed.float()[None], 3, 1, 1)[0] > 0
    result = labels.masked_fill(is_boxed, 0)
    result[(result == 0) & (logits > torch.where(is_near, -_CLEAR, _OVERLOOKED))] = IGNORE
    for inside in (labels == number for number in labels[is_boxed].unique()):
        least = logits[inside].quantile(1 - _CORE).clamp(max=_CLEAR)
        is_cut = inside[[0, -1]].any() | inside[:, [0, -1]].any()  # they may be in the part that is out of view
        result[inside & (logits >= torch.where(is_cut, _CLEAR, least))] = PERSON
    return result
