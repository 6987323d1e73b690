"""Close and turned looks at people in COCO, and at what is taken for them: a bottle from close by, a bed on its end.

The analysis looks in these ways wherever it is in doubt. Besides the files of `everyday`, DIR/coco holds
``instances_train2017.json``.
"""

import json
from collections.abc import Callable, Iterable, Iterator, Sequence
from pathlib import Path
from typing import NamedTuple

import cv2
import numpy as np

from motionveil._core.types import UInt8Array
from motionveil.networks.dinov2 import PATCH, PersonMaps

from ..encoder.data import IGNORE
from .adverse import by_night
from .everyday import CROWD, THING, Entry, photo_of
from .views import View, coarse, degraded, on_cells

# Vehicles and screens are left out, as they may show somebody whom the annotators overlooked.
_SMALL = (
    "backpack", "bicycle", "bottle", "chair", "clock", "cup", "fire hydrant", "handbag", "motorcycle", "parking meter",
    "potted plant", "stop sign", "suitcase", "toilet", "traffic light", "umbrella", "vase", "wine glass",
)  # fmt: skip
_LARGE = "bed", "bench", "chair", "couch"
# Of views of small things, small people with boxes and with polygons, large things, and wide people.
_SHARES = 0.42, 0.18, 0.14, 0.16, 0.1
_CLOSE, _TURNED = 9, 14  # patches along a side of the two looks
_LEAST, _LONG = 0.06, 0.4  # least lengths of what gets a close look, and a turned one, relative to the photograph
_CONFUSING, _EASY = 0.15, 12  # probability of a person from which a thing is worth learning; of the others, one in this


class Subject(NamedTuple):
    """What a view is centred on. box: x0, y0, x1, y1. name: that of its category."""

    entry: Entry
    box: tuple[float, float, float, float]
    name: str

    @property
    def sides(self) -> tuple[float, float]:
        """Its width and height, relative to the longer side of the photograph."""
        left, top, right, bottom = (each / max(self.entry.size) for each in self.box)
        return right - left, bottom - top


def things_in(root: Path, photos: Iterable[Entry]) -> list[Subject]:
    """The things in those photographs of train2017 that have no people."""
    content = json.loads((root / "coco" / "instances_train2017.json").read_text(encoding="utf-8"))
    names, found = {each["id"]: each["name"] for each in content["categories"]}, []
    empty = {int(each.path.stem): each for each in photos if not each.people}
    for each in (each for each in content["annotations"] if each["image_id"] in empty):
        x, y, width, height = each["bbox"]
        found.append(Subject(empty[each["image_id"]], (x, y, x + width, y + height), names[each["category_id"]]))
    return found


def lookalike_views(
    outlined: Sequence[Entry], boxed: Sequence[Entry], things: Sequence[Subject], seeds: Iterable[int]
) -> Iterator[View]:
    """A view for each seed, whose angle is unknown. outlined, boxed: see `everyday_views`. things: see `things_in`."""
    exact, rough = _people_in(outlined), _people_in(boxed)
    small = [each for each in things if each.name in _SMALL], rough, exact
    large = [each for each in things if each.name in _LARGE], [each for each in (*rough, *exact) if _is_wide(each)]
    sources = [
        *(([each for each in source if _LEAST <= max(each.sides) < _LONG], _CLOSE) for source in small),
        *(([each for each in source if max(each.sides) >= _LONG], _TURNED) for source in large),
    ]
    for random in (np.random.default_rng([6, seed]) for seed in seeds):
        source, patches = sources[random.choice(len(sources), p=_SHARES)]
        yield view_of(source[random.integers(len(source))], patches, random)


def confusing(views: Iterable[View], classifier: Callable[[UInt8Array, int], PersonMaps]) -> Iterator[View]:
    """The views without most things that a classifier already knows (hard negative mining: Sung and Poggio, 1998)."""
    for index, view in enumerate(views):
        is_thing, patches = view.labels == THING, (len(view.image) // PATCH) ** 2
        if (
            index % _EASY == 0
            or not is_thing.any()
            or classifier(view.image, patches).person[is_thing].max() >= _CONFUSING
        ):
            yield view


def _people_in(photos: Iterable[Entry]) -> list[Subject]:
    people = ((photo, each) for photo in photos if len(photo.people) < CROWD for each in photo.people)
    return [Subject(photo, each.box, "person") for photo, each in people if not each.is_crowd]


def _is_wide(subject: Subject) -> bool:
    return subject.sides[0] > subject.sides[1]


def view_of(subject: Subject, patches: int, random: np.random.Generator) -> View:
    """A square around a subject. Those that are wide are often turned by a quarter, as if they were lying."""
    photo, (left, top, right, bottom), pixels = photo_of(subject.entry), subject.box, patches * PATCH
    if subject.name != "person":
        photo.labels[int(top) : int(bottom), int(left) : int(right)] = THING
    length = max(right - left, bottom - top)
    side = length * random.uniform(*(1.1, 2.2) if patches == _CLOSE else (0.6, 1.5))
    centre = np.array([left + right, top + bottom]) / 2 + random.normal(0, 0.1 * length, 2)
    degrees = random.choice([-90, 90]) * (random.random() < (0.6 if _is_wide(subject) else 0.1)) + random.normal(0, 5)
    matrix = cv2.getRotationMatrix2D(centre.tolist(), degrees, pixels / side)
    matrix[:, 2] += pixels / 2 - centre
    source = cv2.GaussianBlur(photo.images[0], (0, 0), max(0.3, 0.3 * side / pixels))
    image = cv2.warpAffine(source, matrix, (pixels, pixels), borderValue=source.mean((0, 1)).tolist())
    labels = cv2.warpAffine(photo.labels, matrix, (pixels, pixels), flags=cv2.INTER_NEAREST, borderValue=IGNORE)
    image = coarse(image, max(1.0, 2 ** random.uniform(-0.4, 2)))
    return View((by_night if random.random() < 0.1 else degraded)(image, random), on_cells(labels), np.nan)
