"""What faces do in every frame: syllables, blinks, nods and shakes of the head all fit between keyframes."""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property
from itertools import islice, starmap
from typing import NamedTuple

import numpy as np

from .._core.concurrency import fork
from .._core.types import Float32Array
from ..networks.landmarks import LandmarkEstimator, Square
from ..scene.context import with_context
from ..scene.keypoints import AHEAD, CONFIRMED, Head, unit
from ..scene.scene import Keyframe
from .heads import head_of_face
from .keyframes import Frame
from .landmarks import Finder
from .plausibility import has_face, share_under
from .squares import square_of_face, square_of_head

_EYES = (33, 145, 133, 159), (263, 374, 362, 386)  # the outer corner, lower lid, inner corner and upper lid of each
# The gaps between lids and between lips when shut and when open, in widths of an eye and of the face. Narrow eyes are
# above their range and resting lips are below theirs, so that the shape of a face is lost.
_LIDS, _LIPS = (0.1, 0.14), (0.02, 0.2)
_PLAY = 0.04  # share of that range by which lips tremble in the network's results
_RADIUS = 20  # in pixels, the least of a head in which lids and lips can be told from noise
_MISSES = 2  # frames in a row for which a face may be doubted
_TREMBLE, _FADE = 0.035, 0.25  # seconds over which a turn is averaged, and over which it takes over from keyframes


class _Face(NamedTuple):
    """Where to look for a face next, its head as it was last seen, and how many frames ago that was."""

    square: Square
    head: Head
    misses: int = 0


class _Moment(NamedTuple):
    """The heads of the faces in a frame. shot: the time at which it began."""

    time: float
    shot: float
    heads: list[Head]


@dataclass(frozen=True)
class _View:
    """A frame, and the faces that have been found in it."""

    frame: Frame
    estimator: LandmarkEstimator
    faces: list[_Face] = field(default_factory=list)

    @cached_property
    def finder(self) -> Finder:
        return self.frame.finder(self.estimator)

    def wants(self, head: Head) -> bool:
        """Whether a head is large enough, and none of its faces lies on it."""
        is_new = not any(_is_on(each.head, head) for each in self.faces)
        return is_new and head.radius * self.finder.scale >= _RADIUS


def with_expressions(
    keyframes: Iterable[Keyframe], frames: Iterator[Frame], estimator: LandmarkEstimator
) -> Iterator[Keyframe]:
    """Set `Keyframe.faces`, given all their frames.

    A face that a keyframe has found is followed back to the keyframe before, and onwards while it lies on somebody.
    """
    known: list[_Face] = []
    for keyframe in keyframes:
        found = _faces_in([_View(each, estimator) for each in islice(frames, len(keyframe.times))], keyframe, known)
        known = [
            face
            for face in found[-1]
            if any(share_under(face.head, each, grid=keyframe.grid) > 0.5 for each in keyframe.detections)
        ]
        yield replace(keyframe, faces=_table_of([[each.head for each in faces] for faces in found]))


def _faces_in(views: Sequence[_View], keyframe: Keyframe, known: Iterable[_Face]) -> list[list[_Face]]:
    for face in known if keyframe.flows is not None else ():
        _follow(face, views)
    for head in (Head(*np.array(each.head).tolist()) for each in keyframe.detections if has_face(each)):
        if views[-1].wants(head):  # the network doubts a face in so rough a square, but locates it
            points, _ = views[-1].finder.fine_face(square_of_head(head))
            _follow(_Face(square_of_face(points), head, _MISSES), views[::-1])
    return [each.faces for each in views]


def _follow(face: _Face, views: Iterable[_View]) -> None:
    """Add a face to each view in turn, until it is lost or no longer wanted."""
    for view in views:
        points, confidence = view.finder.fine_face(face.square)
        if confidence > 0.5 and np.isfinite(points).all():
            face = _Face(square_of_face(points), Head(*head_of_face(points)[:-2], *expression_of(points, face.head)))
        else:
            face = face._replace(misses=face.misses + 1)
        if face.misses > _MISSES or not view.wants(face.head):
            return
        view.faces.append(face)


def _is_on(other: Head, head: Head) -> bool:
    return bool(np.hypot(other.x - head.x, other.y - head.y) <= head.radius)


def _table_of(frames: Sequence[Sequence[Head]]) -> Float32Array | None:
    table = np.zeros((len(frames), max(map(len, frames)), len(Head._fields)), np.float32)
    for rows, heads in zip(table, frames, strict=True):
        rows[: len(heads)] = np.reshape(heads, (-1, len(Head._fields)))
    return table if table.size else None


def expression_of(face: Float32Array, last: Head) -> tuple[float, float]:
    """How far the eyes and the mouth of a face (468, 3) are open, see `Head`. last: its head a frame ago.

    Both stay as they were until they have clearly moved, so that noise is not drawn as blinks or as speech. The wider
    eye counts, as the other one may be covered or turned away.
    """
    outer, lower, inner, upper = (face[_EYES, :2] @ (1, 1j)).T
    lids = (((lower - upper) / (inner - outer + 1e-6)).imag * (1, -1)).max()
    lips = np.linalg.norm(face[13, :2] - face[14, :2]) / np.linalg.norm(face[454] - face[234])
    opening = (lips - _LIPS[0]) / (_LIPS[1] - _LIPS[0])
    mouth = np.clip(last.mouth, opening - _PLAY, opening + _PLAY).clip(0, 1)
    return CONFIRMED * float(lids > _LIDS[0 if last.eyes else 1]), float(mouth)


def with_steady_faces(keyframes: Iterable[Keyframe]) -> Iterator[Keyframe]:
    """Smooth the turns in `Keyframe.faces`, and fade them in and out where a face is found and lost."""
    keyframes, copies = fork(keyframes)
    frames = starmap(_steadied, with_context(_moments(copies), _FADE))
    return (replace(each, faces=_table_of([*islice(frames, len(each.times))])) for each in keyframes)


def _moments(keyframes: Iterable[Keyframe]) -> Iterator[_Moment]:
    shot = 0.0
    for keyframe in keyframes:
        shot = keyframe.time if keyframe.flows is None else shot
        for index, time in enumerate(keyframe.times):
            rows = [] if keyframe.faces is None else keyframe.faces[index].tolist()
            yield _Moment(time, shot, [Head(*each) for each in rows if any(each)])


def _nearest(moment: _Moment, head: Head) -> list[Head]:
    """The same head in another frame, if it is there."""
    return sorted((x for x in moment.heads if _is_on(x, head)), key=lambda x: np.hypot(x.x - head.x, x.y - head.y))[:1]


def _steadied(now: _Moment, near: Sequence[_Moment]) -> list[Head]:
    near = [each for each in near if each.shot == now.shot]

    def steadied(head: Head) -> Head:
        track = {each.time - now.time: other[AHEAD] for each in near for other in _nearest(each, head)}
        weights = np.exp(-0.5 * (np.array([*track]) / _TREMBLE) ** 2)
        lost = min({abs(each.time - now.time) for each in near if each.time - now.time not in track} | {_FADE})
        x, y, z = unit(weights @ [*track.values()]) * lost / _FADE
        return head._replace(ahead_x=x, ahead_y=y, ahead_z=z)

    return [*map(steadied, now.heads)]
