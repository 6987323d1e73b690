"""Training photographs in a few compact files. Each is squeezed into a square, and its shape is noted."""

from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import NamedTuple

import cv2
import numpy as np

SIDE = 256
_QUALITY = 62


class Record(NamedTuple):
    """One photograph.

    Attributes:
        image: (256, 256, 3) uint8 RGB.
        aspect: Its true width over its height.
        people: (n, 55): corners of a box, and COCO's joints (17, 3). Coordinates are shares of width and height.
        is_complete: Whether everybody in it is among these.
        parts: (256, 256) uint8, labels as in `recipes.encoder.data`; 0 if there are none.
    """

    image: np.ndarray
    aspect: float
    people: np.ndarray
    is_complete: bool
    parts: np.ndarray


def write_shard(path: Path, records: Sequence[Record]) -> None:
    """Write a file that `read_shard` reads."""
    images = [cv2.imencode(".webp", x.image[..., ::-1], [cv2.IMWRITE_WEBP_QUALITY, _QUALITY])[1] for x in records]
    parts = np.stack([each.parts for each in records])
    np.savez_compressed(
        path,
        images=np.concatenate(images),
        lengths=[*map(len, images)],
        aspects=[each.aspect for each in records],
        people=np.concatenate([each.people for each in records]).astype(np.float16),
        counts=[len(each.people) for each in records],
        are_complete=[each.is_complete for each in records],
        parts=parts if parts.any() else parts[:, :1, :1],
    )


def read_shard(path: Path) -> list[Record]:
    """The photographs in a file."""
    with np.load(path) as shard, ThreadPoolExecutor() as pool:
        files = np.split(shard["images"], shard["lengths"].cumsum()[:-1])
        images = pool.map(lambda data: cv2.imdecode(data, cv2.IMREAD_COLOR_RGB), files)
        people = np.split(shard["people"].astype(np.float32), shard["counts"].cumsum()[:-1])
        parts = np.broadcast_to(shard["parts"], (len(files), SIDE, SIDE))
        fields = images, shard["aspects"].tolist(), people, shard["are_complete"].tolist(), parts
        return [Record(*each) for each in zip(*fields, strict=True)]
