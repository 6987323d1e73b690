"""How far eyes and mouths are open, in every frame: syllables and blinks fit between keyframes."""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property
from itertools import chain, islice
from typing import NamedTuple

import numpy as np

from .._core.types import Float32Array
from ..networks.landmarks import LandmarkEstimator, Square
from ..scene.keypoints import Head
from ..scene.scene import Keyframe
from .heads import head_of_face
from .keyframes import Frame
from .landmarks import Finder
from .plausibility import has_face, share_under
from .squares import square_of_face, square_of_head

_EYES = (33, 145, 133, 159), (263, 374, 362, 386)  # the outer corner, lower lid, inner corner and upper lid of each
# The gaps between lids and between lips when shut and when open, in widths of an eye and of the face. Narrow eyes are
# above their range and resting lips are below theirs, so that the shape of a face is lost.
_LIDS, _LIPS = (0.1, 0.15), (0.02, 0.2)
_PLAY = 0.04  # share of that range by which lips tremble in the network's results
_RADIUS = 20  # in pixels, the least of a head in which lids and lips can be told from noise


class _Face(NamedTuple):
    """Where to look for a face next, and its head as it was last seen."""

    square: Square
    head: Head


@dataclass(frozen=True)
class _View:
    """A frame, and the faces that have been found in it."""

    frame: Frame
    estimator: LandmarkEstimator
    faces: list[_Face] = field(default_factory=list)

    @cached_property
    def finder(self) -> Finder:
        """Reduces the frame before it is corrected, and ignores fences, or it would take longer than the network."""
        finder = Finder.of(self.frame.image, self.estimator)
        return replace(finder, image=self.frame.exposure.corrected(finder.image))

    def wants(self, head: Head) -> bool:
        """Whether a head is large enough, and none of its faces lies on it."""
        is_new = all(np.hypot(each.x - head.x, each.y - head.y) > head.radius for _, each in self.faces)
        return is_new and head.radius * self.finder.scale >= _RADIUS


def with_expressions(
    keyframes: Iterable[Keyframe], stretches: Iterable[Sequence[Frame]], estimator: LandmarkEstimator
) -> Iterator[Keyframe]:
    """Set `Keyframe.faces`. stretches: the same frames, see `stretches_of`.

    A face that a keyframe has found is followed back to the keyframe before, and onwards while it lies on somebody.
    """
    frames, known = chain.from_iterable(stretches), list[_Face]()
    for keyframe in keyframes:
        views = [_View(each, estimator) for each in islice(frames, len(keyframe.times))]
        for face in known if keyframe.flows is not None else ():
            _follow(face, views)
        for head in (Head(*np.array(each.head).tolist()) for each in keyframe.detections if has_face(each)):
            if views[-1].wants(head):  # the network doubts a face in so rough a square, but locates it
                points, _ = views[-1].finder.fine_face(square_of_head(head))
                _follow(_Face(square_of_face(points), head), views[::-1])
        known = [
            face
            for face in views[-1].faces
            if any(share_under(face.head, each, grid=keyframe.grid) > 0.5 for each in keyframe.detections)
        ]
        yield replace(keyframe, faces=_table_of(views))


def _follow(face: _Face, views: Iterable[_View]) -> None:
    """Add a face to each view in turn, until it is lost or no longer wanted."""
    for view in views:
        points, confidence = view.finder.fine_face(face.square)
        head = Head(*head_of_face(points)[:-2], *expression_of(points, face.head))
        if confidence <= 0.5 or not view.wants(head):
            return
        view.faces.append(face := _Face(square_of_face(points), head))


def _table_of(views: Sequence[_View]) -> Float32Array | None:
    table = np.zeros((len(views), max(len(each.faces) for each in views), 4), np.float32)
    for rows, view in zip(table, views, strict=True):
        for row, (_, head) in zip(rows, view.faces, strict=False):
            row[:] = head.x, head.y, head.eyes, head.mouth
    return table if table.size else None


def expression_of(face: Float32Array, last: Head) -> tuple[float, float]:
    """How far the eyes and the mouth of a face (468, 3) are open, from 0 to 1. last: its head a frame ago.

    Both stay as they were until they have clearly moved, so that noise is not drawn as blinks or as speech. The wider
    eye counts, as the other one may be covered or turned away.
    """
    outer, lower, inner, upper = (face[_EYES, :2] @ (1, 1j)).T
    lids = (((lower - upper) / (inner - outer + 1e-6)).imag * (1, -1)).max()
    lips = np.linalg.norm(face[13, :2] - face[14, :2]) / np.linalg.norm(face[454] - face[234])
    opening = (lips - _LIPS[0]) / (_LIPS[1] - _LIPS[0])
    mouth = np.clip(last.mouth, opening - _PLAY, opening + _PLAY).clip(0, 1)
    return float(lids > _LIDS[0 if last.eyes else 1]), float(mouth)
