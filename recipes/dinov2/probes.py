"""The linear probes on frozen DINOv2. Teachers label photographs in full quality, and the probes see degraded crops.

The face detector is right when it finds a face. The pose network takes many backs for fronts, but is mostly right when
it says that a head is turned away. A forearm is real if that network finds it twice, on what is labelled as an arm.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

import numpy as np
import torch
from torch.nn import functional
from tqdm import tqdm

from motionveil.analysis.heads import head_of_pose, head_of_profile
from motionveil.analysis.landmarks import body_of
from motionveil.analysis.squares import proposed_square, square_of_bust, square_of_forearm
from motionveil.imaging import resize_image
from motionveil.networks.dinov2 import PATCH, TRUNK_PATH
from motionveil.networks.engine import FileSource, load_network
from motionveil.networks.landmarks import LandmarkEstimator, Square
from motionveil.networks.probes import PROBE_PATCHES, PROBE_TOKENS, Probe, features_of
from motionveil.scene.keypoints import ELBOW, SHOULDER, WRIST, Head, reach_of

from ..encoder.data import CLASSES, HEAD, MEMBERS, Photo, is_person
from .views import coarse, degraded

_SIDE = PROBE_PATCHES * PATCH
_SURE, _SMALLEST, _REACH = 0.9, 48, 14  # least score and length of a person, and of an upper arm, in pixels
_BACK, _FRONT = 0.95, 0.1  # probabilities that a head without a face is turned away, by what the pose network says
_HAND, _ARM = CLASSES.index("hand"), CLASSES.index("arm")
_DECAYS = {"bust": (0.02, 0.15, 0.2), "forearm": (0.04,)}  # of the weights of each output
_ERRORS = 0.045, 0.045, 0.15, 0.18  # of landmarks in a video: x, y and size relative to a square, and its angle


class Place(NamedTuple):
    """A square in a photograph. labels: the probability for each output of a probe; NaN where it is unknown."""

    probe: Probe
    photo: Photo
    square: Square
    labels: tuple[float, ...]


def places_in(
    photo: Photo, empty: Sequence[Photo], estimator: LandmarkEstimator, random: np.random.Generator
) -> Iterator[Place]:
    """Yield the heads and forearms of a photograph, and about as many places without any."""
    image = photo.images[0]
    for box in photo.persons[photo.persons[:, 0] >= _SURE, 1:].reshape(-1, 2, 2):
        if (length := float(np.ptp(box, axis=0).max())) < _SMALLEST:
            continue
        first = estimator.pose(image, Square(box.mean(0), 1.25 * length))
        if first.confidence < 0.5 or (pose := estimator.pose(image, proposed_square(first.joints))).confidence < 0.5:
            continue
        reach = reach_of(joints := body_of(pose.joints))
        head = head_of_pose(pose.joints[:, :3], reach, round(0.7 * reach**2))
        is_on_top = ((box[0] < head[:2]) & (head[:2] < box[0] + (1, 0.5) * (box[1] - box[0]))).all()
        if is_on_top and _share_of_head(photo, head, 2.5) < 0.55:  # in a close-up, it folds a body into the face
            yield from _busts(photo, head, estimator)
            yield from _headless(photo, head.radius, empty, random)
            if reach >= _REACH:
                yield from _forearms(photo, joints, body_of(first.joints), random)


def _busts(photo: Photo, head: Head, estimator: LandmarkEstimator) -> list[Place]:
    """The place of a head. Backs and profiles are rare, and are repeated."""
    found = estimator.faces(photo.images[0], Square(np.array(head[:2]), 10 * head.radius))
    faces = (head_of_profile(points, 0.37 * square.side) for square, points in found)
    face = next((each for each in faces if np.hypot(each.x - head.x, each.y - head.y) < head.radius), None)
    is_head = 1 if face or _share_of_head(photo, head, 0.7) > 0.3 else np.nan  # passers-by have no labels
    away = 0 if face else _BACK if head.ahead_z > 0.3 else _FRONT if head.ahead_z < -0.3 else np.nan
    count = 9 if away == _BACK else 2 if abs((face or head).ahead_x) > 0.7 else 1
    return count * [Place("bust", photo, square_of_bust(head), (is_head, (1 + (face or head).ahead_x) / 2, away))]


def _headless(photo: Photo, radius: float, empty: Sequence[Photo], random: np.random.Generator) -> Iterator[Place]:
    """Yield a random place unless it has a head: on a hand, on a body, or in a photograph without people."""
    labels, kind, radius = photo.labels[::4, ::4], random.random(), radius * np.exp(random.normal(0, 0.4))
    points, radius = (labels == _HAND, radius / 2) if kind < 0.25 else (is_person(labels), radius)
    if not len(places := 4.0 * np.argwhere(points)) or kind > 0.8:
        photo = empty[int(random.integers(len(empty)))]
        places, radius = random.uniform(0.2, 0.8, (1, 2)) * photo.labels.shape, random.uniform(8, 50)
    (y, x), angle = places[random.integers(len(places))].tolist(), random.normal(0, 0.5)
    if _share_of_head(photo, head := Head(x, y, radius, np.sin(angle), np.cos(angle), 0, 0, 0), 1) < 0.03:
        yield Place("bust", photo, square_of_bust(head), (0, np.nan, np.nan))


def _share_of_head(photo: Photo, head: Head, radii: float) -> float:
    """The share of the square around a head that is labelled as one."""
    (left, top), (right, bottom) = np.rint(np.add(head[:2], [[-radii * head.radius], [radii * head.radius]])).clip(0)
    labels = photo.labels[int(top) : int(bottom) + 1, int(left) : int(right) + 1]
    return float(np.isin(labels, (HEAD, *MEMBERS[HEAD])).mean()) if labels.size else 0.0


def _forearms(photo: Photo, joints: np.ndarray, others: np.ndarray, random: np.random.Generator) -> Iterator[Place]:
    """Yield each forearm on which two sets of joints (22, 4) agree, and one that the same shoulder does not have."""
    reach, points, (rows, columns) = reach_of(joints), joints[:, :2] @ (1, 1j), photo.labels.shape

    def share_of_arm(elbow: complex, wrist: complex) -> float:
        line = wrist + np.linspace(-0.5, 0.25, 8) * (wrist - elbow)
        labels = photo.labels[line.imag.astype(int).clip(0, rows - 1), line.real.astype(int).clip(0, columns - 1)]
        return float(
            np.isin(labels, (_HAND, _ARM)).mean() if 0 < wrist.real < columns and 0 < wrist.imag < rows else np.nan
        )

    def place(elbow: complex, wrist: complex, label: int) -> Place:
        ends = (np.array([each.real, each.imag], np.float32) for each in (elbow, wrist))
        return Place("forearm", photo, square_of_forearm(next(ends), next(ends), reach), (label,))

    for side in (0, 1):
        shoulder, elbow, wrist = points[[SHOULDER + side, ELBOW + side, WRIST + side]]
        is_repeated = abs(others[WRIST : WRIST + 2, :2] @ (1, 1j) - wrist).min() < 0.3 * reach
        if not (is_repeated and joints[WRIST + side, 2] > 0.8 and share_of_arm(elbow, wrist) > 0.6):
            continue
        yield place(elbow, wrist, 1)
        for _ in range(6):
            start = shoulder + (elbow - shoulder) * np.exp(1j * random.normal(0, 1.3) * random.integers(2))
            end = start + reach * random.uniform(0.5, 1.05) * np.exp(2j * np.pi * random.random())
            if abs(points[WRIST : WRIST + 2] - end).min() > 0.6 * reach and share_of_arm(start, end) < 0.2:
                yield place(start, end, 0)
                break


def view_of(place: Place, random: np.random.Generator) -> tuple[np.ndarray, np.ndarray]:
    """A crop (98, 98, 3) that is misplaced, cut off and degraded as in a video, and its labels."""
    (centre, side, angle), errors, labels = place.square, random.normal(0, _ERRORS), np.array(place.labels, np.float32)
    square = Square((centre + side * errors[:2]).astype(np.float32), side * np.exp(errors[2]), angle + errors[3])
    image = resize_image(square.crop(place.photo.images[0], 2 * _SIDE), (_SIDE, _SIDE))
    image = coarse(image, np.exp(random.uniform(0, 1.8))) if random.random() < 0.6 else image
    for turn in np.flatnonzero(random.random(4) < (0.6 if random.random() < 0.15 else 0.03)).tolist():
        np.rot90(image, turn)[: random.integers(5, 32)] = 0
    if random.random() < 0.5:
        image, labels[1:2] = image[:, ::-1], 1 - labels[1:2]
    return degraded(image, random), labels


def fitted(samples: Iterable[tuple[np.ndarray, np.ndarray]], decays: Sequence[float]) -> np.ndarray:
    """The weights (n, k) of logistic regressions from features (n,), of which the last is 1, to labels (k,)."""
    inputs, targets = (torch.from_numpy(np.stack(each)) for each in zip(*samples, strict=True))
    weights, is_known = torch.zeros(inputs.shape[1], len(decays), requires_grad=True), ~targets.isnan()
    optimiser = torch.optim.LBFGS([weights], max_iter=150, line_search_fn="strong_wolfe")

    def loss() -> torch.Tensor:
        optimiser.zero_grad()
        errors = functional.binary_cross_entropy_with_logits(
            inputs @ weights, targets.nan_to_num(), is_known / is_known.sum(0), reduction="sum"
        )
        total = errors + (torch.tensor(decays) * weights[:-1] ** 2).sum()
        total.backward()
        return total

    optimiser.step(loss)
    return weights.detach().numpy()


def trained_probes(photos: Sequence[Photo]) -> dict[str, np.ndarray]:
    """The weights of each probe. Most indoor photographs are left out, as they all show the same few people."""
    trunk, estimator = load_network(FileSource(TRUNK_PATH, PROBE_TOKENS, dynamic=True)), LandmarkEstimator()
    empty, random = [each for each in photos if each.domain == "empty"], np.random.default_rng(0)
    samples = defaultdict[str, list[tuple[np.ndarray, np.ndarray]]](list)
    for photo in tqdm(
        [each for index, each in enumerate(photos) if each.domain != "indoor" or index % 4 == 0], "probes"
    ):
        for place in places_in(photo, empty, estimator, random):
            image, labels = view_of(place, random)
            samples[place.probe].append((features_of(place.probe, trunk(image[None])), labels))
    return {name: fitted(samples[name], decays) for name, decays in _DECAYS.items()}
