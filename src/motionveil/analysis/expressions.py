"""How far eyes and mouths are open. Faces are followed in every frame, as syllables and blinks fit between keyframes."""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from itertools import chain, islice

import numpy as np

from .. import imaging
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
_LIDS, _LIPS = (0.09, 0.16), (0.022, 0.13)


@dataclass(frozen=True)
class _View:
    """A frame in which faces are looked for."""

    frame: Frame
    estimator: LandmarkEstimator

    @cached_property
    def finder(self) -> Finder:
        scale = min(2.0, self.frame.image.shape[0] / self.frame.grid[0])
        image = imaging.resize_image(self.frame.image, tuple(round(scale * each) for each in self.frame.grid))
        return Finder(self.estimator, self.frame.exposure.corrected(image), scale, self.frame.grid)


def with_expressions(
    keyframes: Iterable[Keyframe], stretches: Iterable[Sequence[Frame]], estimator: LandmarkEstimator
) -> Iterator[Keyframe]:
    """Set `Keyframe.faces`. stretches: the same frames, see `stretches_of`.

    A face that a keyframe has found is followed back to the keyframe before, and onwards while it lies on somebody.
    """
    frames, known = chain.from_iterable(stretches), list[Float32Array]()
    for keyframe in keyframes:
        views = [_View(each, estimator) for each in islice(frames, len(keyframe.times))]
        found: list[list[Float32Array]] = [[] for _ in views]
        for face in known if keyframe.flows is not None else ():
            _follow(square_of_face(face), views, found)
        for head in (Head(*np.array(each.head).tolist()) for each in keyframe.detections if has_face(each)):
            if _is_new(head, found[-1]) and (face := views[-1].finder.fine_face(square_of_head(head))) is not None:
                _follow(square_of_face(face), views[::-1], found[::-1])
        known = [
            face for face in found[-1] if any(share_under(head_of_face(face), x) > 0.5 for x in keyframe.detections)
        ]
        yield replace(keyframe, faces=_table_of(found))


def _follow(square: Square, views: Sequence[_View], found: Sequence[list[Float32Array]]) -> None:
    """Add a face (468, 3) to the list of each view, until it is lost, or is there already."""
    for view, faces in zip(views, found, strict=True):
        if (face := view.finder.fine_face(square)) is None or not _is_new(head_of_face(face), faces):
            return
        faces.append(face)
        square = square_of_face(face)


def _is_new(head: Head, faces: Iterable[Float32Array]) -> bool:
    return all(np.hypot(each.x - head.x, each.y - head.y) > head.radius for each in map(head_of_face, faces))


def _table_of(found: Sequence[Sequence[Float32Array]]) -> Float32Array | None:
    table = np.zeros((len(found), max(map(len, found)), 4), np.float32)
    for rows, faces in zip(table, found, strict=True):
        for row, face in zip(rows, faces, strict=False):
            row[:] = *head_of_face(face)[:2], *expression_of(face)
    return table if table.size else None


def expression_of(face: Float32Array) -> tuple[float, float]:
    """How far the eyes and the mouth of a face (468, 3) are open, from 0 to 1.

    The wider eye counts: the other one may be covered, or turned away.
    """
    outer, lower, inner, upper = (face[_EYES, :2] @ (1, 1j)).T
    lids = (((lower - upper) / (inner - outer + 1e-6)).imag * (1, -1)).max()
    lips = np.linalg.norm(face[13, :2] - face[14, :2]) / np.linalg.norm(face[454] - face[234])
    return float(np.interp(lids, _LIDS, (0, 1))), float(np.interp(lips, _LIPS, (0, 1)))
