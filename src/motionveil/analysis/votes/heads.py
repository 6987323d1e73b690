"""The vote on the place, size and turn of a head. Estimates from a face, from joints and from the parts all differ."""

from collections.abc import Sequence
from dataclasses import replace

import cv2
import numpy as np

from ..._core.types import Float32Array
from ...scene.keypoints import Head, unit
from ...scene.scene import FRINGE, HEAD, UNDRAWN, Detection, cropped, has_values, united, whole
from ..plausibility import has_face
from .voters import Voter

_TRAVEL = 0.12  # radii over which a vote loses a factor of e; a nod moves a face by more
_AGREEING = 0.7  # radii between votes for the same place
_FACE, _OUTLINE = 5.0, 0.3  # weights of heads that the face network confirmed, and of those from the parts alone
_SLACK = 0.15  # radii by which the cover of a head exceeds it
_PLACES = np.array([[0, 0], [-0.6, 0], [0.6, 0], [0, -0.6], [0, 0.6]], np.float32)  # at which the picture is compared


def with_calm_head(person: Detection, voters: Sequence[Voter], grid: tuple[int, int]) -> Detection:
    """Somebody whose head is the mean of the votes around the densest one. Its old place stays covered."""
    if person.head is None:
        return person
    own, radius = person.head, float(person.head[2])
    heads, weights = [own], [_weight(person)]
    for voter in voters:
        if (other := voter.people.get(person.track)) is not None and other.head is not None:
            heads.append(np.r_[voter.fetched(other.head[None, :2])[0], other.head[2:]])
            places = np.stack([each[:2] + each[2] * _PLACES for each in (own, heads[-1])])
            weights.append(_weight(other) * np.exp(voter.at(places, _TRAVEL * radius)[1].mean(1).min()))
    votes = np.stack(heads)
    apart = np.linalg.norm(votes[:, None, :2] - votes[:, :2], axis=2) / (_AGREEING * radius)
    support = np.array(weights) * np.exp(-(apart**2))
    mean = np.average(votes, 0, support[0 if has_face(person) else support.sum(1).argmax()]).astype(np.float32)
    mean[2] = max(mean[2], radius * has_face(person))
    person = replace(person, head=np.r_[mean[:3], unit(mean[3:5]), unit(mean[5:8]), own[8:]])
    if np.hypot(*(mean - own)[:2]) + radius - mean[2] < _SLACK * radius:
        return person
    return _with_cells_of(own, person, grid)


def _with_cells_of(head: Float32Array, person: Detection, grid: tuple[int, int]) -> Detection:
    """Somebody whose parts include a head, so that it is covered if only heads are. Their outline stays as it is."""
    disc = cv2.circle(np.zeros(grid, np.uint8), head[:2].astype(int).tolist(), round(1.15 * head[2]), FRINGE, -1)
    if (piece := cropped(disc, whole(grid), 0)) is None:
        return person
    both = united(person, piece)
    is_drawn = both.as_drawn(is_whole=True).silhouette
    is_new = (piece.within(both.box) > 0) & ~has_values(both.cells, HEAD)
    return replace(both, cells=np.where(is_new, HEAD[-1] + UNDRAWN * ~is_drawn, both.cells).astype(np.uint8))


def _weight(person: Detection) -> float:
    return _FACE if has_face(person) else 1.0 if Head(*np.array(person.head)).eyes >= 0 else _OUTLINE
