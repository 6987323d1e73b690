"""A linear probe on frozen DINOv2: whether a crop shows a head, and which way it is turned.

Teachers label photographs in full quality, and the probe sees degraded crops. The face detector is right when it finds
a face. The pose network takes many backs for fronts, but is mostly right when it says that a head is turned away.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import NamedTuple

import numpy as np
import torch
from torch.nn import functional

from motionveil.analysis.heads import head_of_pose, head_of_profile
from motionveil.analysis.landmarks import body_of
from motionveil.analysis.squares import proposed_square, square_of_bust
from motionveil.imaging import resize_image
from motionveil.networks.dinov2 import BUST
from motionveil.networks.landmarks import LandmarkEstimator, Square
from motionveil.scene.keypoints import Head, reach_of

from ..encoder.data import CLASSES, HEAD, MEMBERS, Photo, is_person
from .views import coarse, degraded

_SURE, _SMALLEST = 0.9, 48  # least score of a person, and their least length in pixels
_BACK, _FRONT = 0.95, 0.1  # probabilities that a head without a face is turned away, by what the pose network says
_DECAYS = 0.01, 0.08, 0.1  # of the weights of each output


class Place(NamedTuple):
    """A place in a photograph, and the probabilities of what `Bust` says of it; NaN where they are unknown."""

    photo: Photo
    head: Head
    labels: tuple[float, float, float]


def heads_in(photo: Photo, estimator: LandmarkEstimator) -> Iterator[Place]:
    """Yield the heads that the pose network finds in the boxes of people."""
    image = photo.images[0]
    for box in photo.persons[photo.persons[:, 0] >= _SURE, 1:].reshape(-1, 2, 2):
        if (length := float(np.ptp(box, axis=0).max())) < _SMALLEST:
            continue
        first = estimator.pose(image, Square(box.mean(0), 1.25 * length))
        if first.confidence < 0.5 or (pose := estimator.pose(image, proposed_square(first.joints))).confidence < 0.5:
            continue
        reach = reach_of(body_of(pose.joints))
        head = head_of_pose(pose.joints[:, :3], reach, round(0.7 * reach**2))
        is_on_top = ((box[0] < head[:2]) & (head[:2] < box[0] + (1, 0.5) * (box[1] - box[0]))).all()
        if not is_on_top or _share_of_head(photo, head, 2.5) > 0.55:  # it folds a body into a face in close-up
            continue
        found = estimator.faces(image, Square(np.array(head[:2]), 10 * head.radius))
        faces = (head_of_profile(points, 0.37 * square.side) for square, points in found)
        if face := next((each for each in faces if np.hypot(each.x - head.x, each.y - head.y) < head.radius), None):
            yield Place(photo, head, (1, (1 + face.ahead_x) / 2, 0))
        else:
            away = _BACK if head.ahead_z > 0.3 else _FRONT if head.ahead_z < -0.3 else np.nan
            is_head = 1 if _share_of_head(photo, head, 0.7) > 0.3 else np.nan
            yield Place(photo, head, (is_head, (1 + head.ahead_x) / 2, away))


def _share_of_head(photo: Photo, head: Head, radii: float) -> float:
    """The share of the square around a head that is labelled as one."""
    (left, top), (right, bottom) = np.rint(np.add(head[:2], [[-radii * head.radius], [radii * head.radius]])).clip(0)
    labels = photo.labels[int(top) : int(bottom) + 1, int(left) : int(right) + 1]
    return float(np.isin(labels, (HEAD, *MEMBERS[HEAD])).mean()) if labels.size else 0.0


def _elsewhere(place: Place, empty: Sequence[Photo], random: np.random.Generator) -> Iterator[Place]:
    """Yield a random place unless it has a head: on a body, on a hand, or in a photograph without people."""
    photo, radius, kind = place.photo, place.head.radius * np.exp(random.normal(0, 0.4)), random.random()
    labels = photo.labels[::4, ::4]
    points = 4 * np.argwhere(labels == CLASSES.index("hand") if kind < 0.25 else is_person(labels))
    if kind > 0.8 or not len(points):
        photo = empty[random.integers(len(empty))]
        points, radius = random.uniform(0.2, 0.8, (1, 2)) * photo.labels.shape, random.uniform(8, 50)
    (y, x), angle = points[random.integers(len(points))].tolist(), random.normal(0, 0.5)
    head = Head(x, y, radius / (1 + (kind < 0.25)), np.sin(angle), np.cos(angle), 0, 0, 0)
    if _share_of_head(photo, head, 1) < 0.03:
        yield Place(photo, head, (0, np.nan, np.nan))


def view_of(place: Place, random: np.random.Generator) -> tuple[np.ndarray, np.ndarray]:
    """A crop (`BUST`, `BUST`, 3) that is misplaced, cut off and degraded as in a video, and its labels (3,)."""
    (centre, side, angle), errors = square_of_bust(place.head), random.normal(0, (0.045, 0.045, 0.17, 0.17))
    square = Square(centre + side * errors[:2], side * np.exp(errors[2]), angle + errors[3])
    image = resize_image(square.crop(place.photo.images[0], 2 * BUST), (BUST, BUST))
    image = coarse(image, np.exp(random.uniform(0, 1.8))) if random.random() < 0.6 else image
    for turn in np.flatnonzero(random.random(4) < (0.6 if random.random() < 0.15 else 0.03)).tolist():
        np.rot90(image, turn)[: random.integers(5, 32)] = 0
    is_head, right, away = place.labels
    if random.random() < 0.5:
        image, right = image[:, ::-1], 1 - right
    return degraded(image, random), np.array([is_head, right, away], np.float32)


def bust_views(photos: Sequence[Photo], empty: Sequence[Photo]) -> Iterator[tuple[np.ndarray, np.ndarray]]:
    """Yield the results of `view_of` for photographs. Backs and profiles are rare, and are seen more often."""
    estimator, random = LandmarkEstimator(), np.random.default_rng(0)
    for place in (each for photo in photos for each in heads_in(photo, estimator)):
        count = 9 if place.labels[2] == _BACK else 2 if abs(place.labels[1] - 0.5) > 0.35 else 1
        yield from (view_of(each, random) for each in (*[place] * count, *_elsewhere(place, empty, random)))


def fitted(features: np.ndarray, labels: np.ndarray) -> np.ndarray:
    """The weights (n, 3) of logistic regressions from features (N, n), of which the last is 1, to labels (N, 3)."""
    inputs, targets = torch.from_numpy(features), torch.from_numpy(labels)
    weights, is_known = torch.zeros(inputs.shape[1], len(_DECAYS), requires_grad=True), ~targets.isnan()
    optimiser = torch.optim.LBFGS([weights], max_iter=150, line_search_fn="strong_wolfe")

    def loss() -> torch.Tensor:
        optimiser.zero_grad()
        errors = functional.binary_cross_entropy_with_logits(
            inputs @ weights, targets.nan_to_num(), is_known / is_known.sum(0), reduction="sum"
        )
        total = errors + (torch.tensor(_DECAYS) * weights[:-1] ** 2).sum()
        total.backward()  # type: ignore[no-untyped-call]
        return total

    optimiser.step(loss)  # type: ignore[no-untyped-call]
    return weights.detach().numpy()
