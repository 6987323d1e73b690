"""Photographs of COCO (Lin et al., ECCV 2014), in which SAM 2.1 outlines the boxes of people and of what they hold.

DIR/coco holds ``images``, ``person_keypoints_val2017.json`` and ``instances_val2017.json``.
"""

import json
from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from functools import cache
from pathlib import Path
from typing import Any, NamedTuple

import cv2
import numpy as np

from ..encoder.coco import VALIDATION, Annotation, annotations_by_photo, part_labels
from ..encoder.data import DOUBTFUL, IGNORE, Photo, UInt8Array, by_checksum, make_photo, read_image, read_labels
from ..encoder.silhouettes import drawn, load_segmenter
from .owners import ANYBODY, logits_in

FIRST_THING = 100
# The categories of umbrellas, sports gear, tableware, food, gadgets, books and toys. Bags, ties and gloves are worn.
_PORTABLE = {28, *range(34, 40), *range(41, 62), *range(73, 78), 84, *range(86, 91)}
_MOST, _TALL, _LONG = 6, 90, 20  # people and things that are outlined in a photograph, and their least lengths
_CROWD = 13  # people in a photograph after whom annotators stopped
_ROOM = 24  # pixels around them that SAM sees


class Annotated(NamedTuple):
    """A photograph. who: (H, W), n on the n-th person, from `FIRST_THING` on things, and `IGNORE` in other boxes."""

    name: str
    image: UInt8Array
    people: Sequence[Annotation]
    who: UInt8Array


def annotated_photos(root: Path, split: str, folder: Path) -> Iterator[Annotated]:
    """Yield those of 'train' or 'validation' that show somebody large. folder: keeps the results of SAM."""
    people, things = annotations_by_photo(root / "coco"), things_by_photo(root / "coco")
    names, segmenter = by_checksum(iter(people)), cache(lambda: load_segmenter().float())
    folder.mkdir(parents=True, exist_ok=True)
    for name in names[:VALIDATION] if split == "validation" else names[VALIDATION:]:
        if _largest(people[name], _TALL):
            image, path = read_image(root / "coco" / "images" / f"{name}.jpg"), folder / f"{name}.png"
            if not path.exists():
                cv2.imwrite(str(path), outlined(image, people[name], things[name], segmenter))
            yield Annotated(name, image, people[name], read_labels(path))


def as_photo(annotated: Annotated) -> Photo:
    """A photograph with parts and owners. Things are background; that of a crowd is ignored, as it may show more."""
    name, image, people, who = annotated
    labels = part_labels(who, people)
    labels[labels == DOUBTFUL] = IGNORE if len(people) >= _CROWD else 0
    labels[who == IGNORE] = IGNORE
    failed = {number: each for number, each in enumerate(people, 1) if _has_failed(each, who == number)}
    for each in failed.values():
        labels[each.window][labels[each.window] == 0] = IGNORE
    labels[(who >= FIRST_THING) & (who != IGNORE)] = 0
    owners = np.where(labels == IGNORE, labels, who * (who < FIRST_THING))
    owners[np.isin(who, [*failed])] = ANYBODY
    boxes = np.array([[not each.is_crowd, *each.box] for each in people], np.float32)
    return replace(make_photo(f"coco/{name}", "coco", image, labels), persons=boxes, who=owners)


def _has_failed(person: Annotation, mask: np.ndarray) -> bool:
    """Whether the mask (H, W) that SAM has made of somebody is speckled, or misses their visible joints."""
    if person.polygons or not mask.any():
        return False
    pixels = mask.view(np.uint8)
    x, y = person.joints[person.joints[:, 2] == 2, :2].clip(0, np.subtract(mask.shape[::-1], 1)).astype(int).T
    found = cv2.dilate(pixels, np.ones((7, 7), np.uint8))[y, x].sum()
    return bool(found < 0.85 * len(x) or (pixels != cv2.medianBlur(pixels, 7)).sum() > 2.5 * np.sqrt(mask.sum()))


def things_by_photo(folder: Path) -> defaultdict[str, list[Annotation]]:
    """The boxes of portable things, by file stem."""
    found = defaultdict[str, list[Annotation]](list)
    for each in json.loads((folder / "instances_val2017.json").read_text(encoding="utf-8"))["annotations"]:
        if each["category_id"] in _PORTABLE:
            x, y, width, height = each["bbox"]
            thing = Annotation((x, y, x + width, y + height), np.zeros((0, 3), np.float32), [], bool(each["iscrowd"]))
            found[f"{each['image_id']:012d}"].append(thing)
    return found


def _largest(annotations: Sequence[Annotation], least: float) -> list[int]:
    lengths = [max(np.subtract(each.box[2:], each.box[:2])) * (not each.is_crowd) for each in annotations]
    return [each for each in np.argsort(lengths)[::-1][:_MOST].tolist() if lengths[each] >= least]


def outlined(
    image: UInt8Array, people: Sequence[Annotation], things: Sequence[Annotation], segmenter: Callable[[], Any]
) -> UInt8Array:
    """`Annotated.who`. People keep their polygons, if they have any."""
    who = drawn(image.shape, people)
    asked = {1 + each: people[each] for each in _largest(people, _TALL) if not people[each].polygons}
    asked |= dict(enumerate((things[each] for each in _largest(things, _LONG)), FIRST_THING))
    for each in (*people, *things):
        if not each.polygons and all(each is not other for other in asked.values()):
            who[each.window][who[each.window] == 0] = IGNORE
    if not asked:
        return who
    boxes, best = np.array([each.box for each in asked.values()]), np.zeros(who.shape, np.float32)
    left, top, right, bottom = np.r_[boxes[:, :2].min(0) - _ROOM, boxes[:, 2:].max(0) + _ROOM].clip(0).astype(int)
    found = logits_in(segmenter(), image[top:bottom, left:right], boxes - (left, top, left, top)).numpy()
    for (number, each), inside in zip(asked.items(), found, strict=True):
        (logits := np.zeros_like(best))[top:bottom, left:right] = inside
        wins = (logits > best * (number < FIRST_THING))[each.window]  # the mask of a person takes in what they hold
        who[each.window][wins], best[each.window][wins] = number, logits[each.window][wins]
    return who
