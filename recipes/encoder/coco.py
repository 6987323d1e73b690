"""Photographs of COCO (Lin et al., ECCV 2014), with labels made from silhouettes and joints."""

import json
from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any, NamedTuple

import cv2
import numpy as np
import numpy.typing as npt

from .data import DOUBTFUL, HEAD, IGNORE, PERSON, Photo, UInt8Array, by_checksum, make_photo, read_image, read_labels

VALIDATION = 150  # photographs
_MANY = 8  # people in a photograph from which some may have been overlooked
_HARDLY = 0.15  # fraction of a box below which its silhouette is incomplete
_HOLE = 0.15  # width of gaps in a silhouette that may belong to it, relative to the root of its area
_ARM, _TORSO, _LEG = 7, 8, 9
# Two joints, and the length of a torso relative to their distance. Foreshortening only makes distances shorter.
_PROPORTIONS = (
    (5, 11, 1.0), (6, 12, 1.0), (5, 6, 1.25), (11, 13, 1.1), (12, 14, 1.1), (5, 7, 1.5), (6, 8, 1.5), (1, 2, 7.0),
    (3, 4, 3.0), (0, 3, 3.6), (0, 4, 3.6),
)  # fmt: skip
# Two joints, the radius around the line between them relative to a torso, and its label.
_BONES = (
    (5, 7, 0.1, _ARM), (7, 9, 0.08, _ARM), (6, 8, 0.1, _ARM), (8, 10, 0.08, _ARM), (5, 11, 0.16, _TORSO),
    (6, 12, 0.16, _TORSO), (5, 12, 0.16, _TORSO), (6, 11, 0.16, _TORSO), (5, 6, 0.08, _TORSO), (11, 13, 0.17, _LEG),
    (13, 15, 0.14, _LEG), (12, 14, 0.17, _LEG), (14, 16, 0.14, _LEG),
)  # fmt: skip


class Annotation(NamedTuple):
    """A person, or a crowd. box: x0, y0, x1, y1. joints: (17, 3), x, y, and 0 unknown, 1 occluded, 2 visible."""

    box: tuple[float, float, float, float]
    joints: npt.NDArray[np.float32]
    polygons: list[list[float]]
    is_crowd: bool

    @property
    def window(self) -> tuple[slice, slice]:
        """The rows and columns of the box."""
        x0, y0, x1, y1 = (max(0, int(edge)) for edge in self.box)
        return slice(y0, y1 + 2), slice(x0, x1 + 2)


def annotation_of(record: Mapping[str, Any], *, is_outlined: bool = True) -> Annotation:
    """A record of a file of keypoints. is_outlined: whether to read its polygons."""
    (x, y, width, height), is_crowd = record["bbox"], bool(record["iscrowd"])
    joints = np.array(record["keypoints"], np.float32).reshape(17, 3)
    polygons = record["segmentation"] if is_outlined and not is_crowd else []
    return Annotation((x, y, x + width, y + height), joints, polygons, is_crowd)


def annotations_by_photo(folder: Path) -> dict[str, list[Annotation]]:
    """The annotations of all photographs with people, by file stem."""
    found = defaultdict[str, list[Annotation]](list)
    for each in json.loads((folder / "person_keypoints_val2017.json").read_text(encoding="utf-8"))["annotations"]:
        found[f"{each['image_id']:012d}"].append(annotation_of(each))
    return dict(found)


def part_labels(who: UInt8Array, people: Sequence[Annotation]) -> UInt8Array:
    """Labels (H, W) as in `data`, given the silhouettes of `silhouettes`.

    Crowds, holes in silhouettes, and boxes with hardly any silhouette are ignored.
    """
    labels = np.full(who.shape, DOUBTFUL if len(people) > _MANY else 0, np.uint8)
    for number, person in enumerate(people, 1):
        own, around = who[person.window] == number, labels[person.window]
        if not own.size:
            continue
        if own.mean() < _HARDLY:
            around[:] = IGNORE
        elif not person.polygons:  # the segmenter leaves out patterns on clothes
            side = max(3, round(_HOLE * float(own.sum()) ** 0.5)) | 1
            closed = cv2.morphologyEx(np.pad(own, side).astype(np.uint8), cv2.MORPH_CLOSE, np.ones((side, side)))
            around[closed[side:-side, side:-side] > 0] = IGNORE
    for number, person in enumerate(people, 1):
        rows, columns = np.divmod(np.flatnonzero(who == number), who.shape[1])
        labels[rows, columns] = _parts_at((columns + 1j * rows).astype(np.complex64), person.joints)
    return labels


def _parts_at(points: npt.NDArray[np.complex64], joints: npt.NDArray[np.float32]) -> UInt8Array:
    """The label of each point x + iy of a person: that of the nearest bone, or `PERSON` where that is not clear."""
    known, places = joints[:, 2] > 0, joints[:, 0] + np.complex64(1j) * joints[:, 1]
    lengths = [factor * abs(places[a] - places[b]) for a, b, factor in _PROPORTIONS if known[a] and known[b]]
    if not lengths:
        return np.full(len(points), PERSON, np.uint8)
    torso = max(*lengths, 1.0)
    bones = [(places[a], places[b], radius, label) for a, b, radius, label in _BONES if known[a] and known[b]]
    if known[:5].any():
        head = places[:5][known[:5]].mean()
        bones.append((head, head, 0.24, HEAD))
    distances = {label: np.full(len(points), np.inf, np.float32) for label in (HEAD, _ARM, _TORSO, _LEG)}
    for start, end, radius, label in bones:
        along = ((points - start) / ((end - start) or 1)).real.clip(0, 1)
        distances[label] = np.minimum(distances[label], abs(points - start - along * (end - start)) / (radius * torso))
    labels = np.full(len(points), PERSON, np.uint8)
    for label, own in distances.items():
        others = np.min([each for each in distances.values() if each is not own], axis=0)
        labels[(own < 1) & (others > 1.5 * own)] = label
    return labels


def load_coco(root: Path, split: str) -> list[Photo]:
    """The photographs of a split, 'validation' or 'train'."""
    folder = root / "coco"
    annotations = annotations_by_photo(folder)
    names = by_checksum(iter(annotations))
    photos = []
    for name in names[:VALIDATION] if split == "validation" else names[VALIDATION:]:
        people, who = annotations[name], read_labels(folder / "who" / f"{name}.png")
        image = read_image(folder / "images" / f"{name}.jpg")
        photo = make_photo(f"coco/{name}", "coco", image, part_labels(who, people))
        boxes = np.array([[0.0 if person.is_crowd else 1.0, *person.box] for person in people], np.float32)
        photos.append(replace(photo, persons=boxes, who=who))
    return photos
