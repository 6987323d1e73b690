"""Views of people who touch, as `motionveil.analysis.groups` looks at them, labelled with the owner of each cell."""

from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

import cv2
import numpy as np

from motionveil import imaging
from motionveil.networks.dinov2 import PATCH

from ..encoder.data import IGNORE, PERSON, Photo
from .adverse import by_night
from .owners import ANYBODY, ARMS
from .views import View, coarse, degraded, on_cells, streaked

_GRIDS = ((11, 20), (13, 17), (15, 15), (18, 12))  # rows and columns of patches
_LEAST, _ZOOM = 45, 2.5  # least root of the area of somebody, in pixels, and the most by which they are enlarged


class Somebody(NamedTuple):
    """A person in a photograph. size: the root of their area. contact: their border with others, relative to it."""

    photo: Photo
    number: int
    centre: np.ndarray
    size: float
    contact: float
    is_whole: bool


def people_in(photo: Photo) -> Iterator[Somebody]:
    """Those who are large in a photograph with `Photo.who`."""
    who = np.array(photo.who)
    for number in (1 + np.flatnonzero(np.bincount(who.ravel())[1:ANYBODY] > _LEAST**2)).tolist():
        own = who == number
        size, around = float(np.sqrt(own.sum())), who[imaging.dilate(own, 4) & ~own]
        contact = float(((around > 0) & (around < ANYBODY)).sum() / (4 * size))
        is_whole = contact < 0.1 and own[3:-3, 3:-3].sum() == own.sum()
        yield Somebody(photo, number, np.argwhere(own).mean(0)[::-1], size, contact, bool(is_whole))


def group_views(photos: Iterable[Photo], seeds: Iterable[int], *, pasted: float = 0.6) -> Iterator[View]:
    """A view for each seed, mostly of real groups. pasted: the probability that somebody alone gets a neighbour."""
    people = [each for photo in photos for each in people_in(photo)]
    donors = [each for each in people if each.is_whole and each.size > 1.5 * _LEAST]
    hosts = [each for each in people if each.photo.domain != "street"]  # passers-by are not outlined there
    weights = np.array([min(each.size, 150) * (1 + min(each.contact, 1.5)) for each in hosts])
    for random in (np.random.default_rng([7, seed]) for seed in seeds):
        host = hosts[random.choice(len(hosts), p=weights / weights.sum())]
        # A twin shows that people in the same clothes can be two.
        donor = host if host.is_whole and random.random() < 0.2 else donors[random.integers(len(donors))]
        yield _view(host, donor if host.contact < 0.2 and random.random() < pasted else None, random)


def _view(host: Somebody, donor: Somebody | None, random: np.random.Generator) -> View:
    width, height = cv2.boundingRect((np.array(host.photo.who) == host.number).view(np.uint8))[2:]
    extent = PATCH * np.array(_GRIDS[random.integers(2 * (height > 1.5 * width), len(_GRIDS))][::-1])
    size = min(_ZOOM * host.size, PATCH * np.exp(random.normal(np.log(7 if donor is None else 6.3), 0.25)))
    whole = np.array(host.photo.labels.shape[::-1])
    scale = max(size / host.size, 0.9 * (extent / whole).max())
    centre = (extent * random.normal(0.5, 0.1, 2)).clip(extent - scale * (whole - host.centre), scale * host.centre)
    angle = random.choice(np.array([0, random.normal(0, 12), random.uniform(0, 360)]), p=[0.68, 0.24, 0.08])
    image, who, parts = _placed(host, centre, scale, angle, extent)
    if donor is not None:
        size, side = scale * host.size, np.sign(extent[0] * random.uniform(0.3, 0.7) - centre[0])
        x, y = centre + size * np.array([side * random.uniform(0.2, 0.75), random.normal(0, 0.12)])
        scale, angle = size * random.uniform(0.8, 1.25) / donor.size, random.normal(-angle, 10)
        other, whose, theirs = map(np.fliplr, _placed(donor, np.array([extent[0] - x, y]), scale, angle, extent))
        # In an embrace, the arms of the one behind are in front.
        layerings = who < 0, who >= 0, _arms(theirs * (whose == donor.number)), ~_arms(parts)
        is_seen = (whose == donor.number) & (layerings[random.integers(4)] | (who == 0) | (who == IGNORE))
        lit = other * np.sqrt((image.mean((0, 1)) + 9) / (other.mean((0, 1)) + 9))
        image = cv2.convertScaleAbs(image + imaging.smooth(is_seen.astype(np.float32), 0.7)[..., None] * (lit - image))
        who[is_seen] = ANYBODY - 1
    if random.random() < 0.5:
        image, who = image[:, ::-1].copy(), who[:, ::-1].copy()
    if random.random() < 0.15:
        image = streaked(image, random.integers(-4, 5, 2))
    image = coarse(image, max(1.0, random.uniform(-0.5, 2.8)))
    return View((by_night if random.random() < 0.15 else degraded)(image, random), on_cells(who), 0.0)


def _placed(
    person: Somebody, centre: np.ndarray, scale: float, angle: float, extent: np.ndarray
) -> Sequence[np.ndarray]:
    """The pixels, owners and parts of a window of (width, height) with somebody at a point. angle: in degrees."""
    matrix, photo = cv2.getRotationMatrix2D(person.centre.tolist(), angle, float(scale)), person.photo
    matrix[:, 2] += centre - person.centre
    source = cv2.GaussianBlur(photo.images[0], (0, 0), max(0.3, 0.3 / scale))
    labels = (
        cv2.warpAffine(each, matrix, extent.tolist(), flags=cv2.INTER_NEAREST, borderValue=IGNORE)
        for each in (np.array(photo.who), photo.labels)
    )
    return cv2.warpAffine(source, matrix, extent.tolist(), borderValue=cv2.mean(source)), *labels


def _arms(parts: np.ndarray) -> np.ndarray:
    """The pixels that are nearer to an arm than to any other known part."""
    is_arm = np.isin(parts, ARMS)
    is_other = (parts > 0) & (parts < PERSON) & ~is_arm
    return np.asarray(imaging.distance_transform(~is_arm) < imaging.distance_transform(~is_other))
