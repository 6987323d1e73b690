"""Choose the photographs to train on: ``python -m recipes.people.pack --data DIR --out DIR``.

DIR holds ``parts``, ``parts_indoor``, ``wild``, and in ``coco`` the folder ``train2017`` and
``person_keypoints_train2017.json`` (Lin et al., ECCV 2014). Shards that exist are kept.
"""

import argparse
import json
from collections import defaultdict
from collections.abc import Iterable, Iterator
from itertools import batched
from pathlib import Path

import cv2
import numpy as np
from tqdm import tqdm

from ..encoder.data import DOMAINS, HEAD, MEMBERS, by_checksum, load_photo, read_image, split_names, split_paths
from .shards import SIDE, Record, write_shard

_LARGE = 0.2  # length of the largest person in a photograph that is used, relative to the frame
_CROWD = 11  # people in a photograph from which annotators may have stopped
_EMPTY, _SHARD = 5000, 2000  # photographs of COCO without people, and those in a file
_NOBODY, _NO_PARTS = np.zeros((0, 55), np.float32), np.zeros((SIDE, SIDE), np.uint8)


def coco_records(folder: Path) -> Iterator[Record]:
    """Yield the photographs that show somebody large, and some that show nobody."""
    content = json.loads((folder / "person_keypoints_train2017.json").read_text("utf-8"))
    photos, people, crowded = {x["file_name"]: x for x in content["images"]}, defaultdict(list), set()
    for each in content["annotations"]:
        if each["iscrowd"]:
            crowded.add(each["image_id"])
        else:
            people[each["image_id"]].append([*each["bbox"], *each["keypoints"]])
    names = by_checksum(iter(photos))
    empty = {*[name for name in names if photos[name]["id"] not in people][:_EMPTY]}
    for name in names:
        key, width, height = (photos[name][each] for each in ("id", "width", "height"))
        rows = np.reshape(people.get(key, []), (-1, 55)) / ([width, height] * 2 + [width, height, 1] * 17)
        if name in empty or rows[:, 2:4].max(initial=0) >= _LARGE:
            rows[:, 2:4] += rows[:, :2]
            image = _squeezed(read_image(folder / "train2017" / name))
            yield Record(image, width / height, rows, key not in crowded and len(rows) < _CROWD, _NO_PARTS)


def part_records(root: Path) -> Iterator[Record]:
    """Yield each photograph whose parts are labelled, and a close view of a head in it."""
    for domain in DOMAINS:
        for photo in (load_photo(root, domain, name) for name in split_names(root, domain)["train"]):
            heads = np.isin(photo.labels, MEMBERS[HEAD]).view(np.uint8)
            boxes = cv2.connectedComponentsWithStats(heads)[2][1:].tolist()
            left, top, width, height, _ = max(boxes, key=lambda box: box[4], default=(0, 0, SIDE, SIDE, 0))
            x, y, half = left + width // 2, top + height, max(64, 2 * width)
            for window in np.s_[:, :], np.s_[max(0, y - half) : y + half, max(0, x - half) : x + half]:
                image, labels = photo.images[0][window], photo.labels[window]
                parts = cv2.resize(labels, (SIDE, SIDE), interpolation=cv2.INTER_NEAREST_EXACT)
                yield Record(_squeezed(image), image.shape[1] / len(image), _NOBODY, False, parts)


def empty_records(root: Path) -> Iterator[Record]:
    """Yield rooms, coats, flags and other things that pass for people."""
    for image in map(read_image, split_paths(root, "empty")["train"]):
        yield Record(_squeezed(image), image.shape[1] / len(image), _NOBODY, True, _NO_PARTS)


def _squeezed(image: np.ndarray) -> np.ndarray:
    return cv2.resize(image, (SIDE, SIDE), interpolation=cv2.INTER_AREA)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--data", type=Path, required=True)
    parser.add_argument("--out", type=Path, required=True)
    options = parser.parse_args()
    options.out.mkdir(parents=True, exist_ok=True)
    sources: dict[str, Iterable[Record]] = {
        "parts": part_records(options.data),
        "empty": empty_records(options.data),
        "coco": coco_records(options.data / "coco"),
    }
    for name, records in sources.items():
        for index, batch in enumerate(batched(tqdm(records, name), _SHARD, strict=False)):
            if not (path := options.out / f"{name}_{index:02}.npz").exists():
                write_shard(path, batch)


if __name__ == "__main__":
    main()
