"""Regions that use the tracked people of `Clip.people`: everybody, and their heads."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from fractions import Fraction

import numpy as np

from .. import ops
from .._core.concurrency import fork
from .._core.types import Clip, DeviceFloats, Float32Array, Part, Person, UInt8Array
from ..detection.people import overlap
from ..people.body import FACE, arms_of, box_of, has_figure, is_certain, occupied, silhouette, torso_of
from .region import Seen
from .template_saliency import TemplateSaliency

CELL = 4  # side of the cells of masks of people, in pixels
_HELD = Fraction(2)  # seconds for which an occluded person stays covered at their last visible position
_CLOSE = 0.4  # length of a torso, relative to the short side, from which a pose covers much background
_HEADS = (Part.HAIR, Part.FACE)
_HEADS_MARGIN = 4.0  # margin around heads in `Clip.what`, in cells

# Confirmation of poses by the detector.
_RELIABLE = 0.3  # minimum score of a person on whose body detections of heads are ignored
_SAME_BOX = 0.3  # minimum intersection over union of a box that shows a tracked person

# Lengths relative to a torso.
CLOTHES = 0.08  # margin around limbs for clothes
_HEAD, _NECK = 0.32, 0.5  # distances from the centre of the face at which the head and the neck end


class Everybody:
    """Opacity 1 on all tracked people, with their clothes. Needs `Clip.people`.

    This covers people and limbs that `TemplateSaliency` misses. People who are occluded stay covered at their last
    visible position for two seconds. In close-ups, only silhouettes and arms count.
    """

    def __repr__(self) -> str:
        return "Everybody()"

    def stream(self, clips: Iterable[Clip]) -> Iterator[DeviceFloats]:
        """Opacity (T, H, W) of each clip."""
        visible: dict[int, tuple[Person, Fraction]] = {}  # by number: the last visible position, and its time
        for clip in clips:
            size = (clip.frames.shape[1], clip.frames.shape[2])
            small = -(-size[0] // CELL), -(-size[1] // CELL)
            found = []
            for people, time in zip(clip.people or ((),) * len(clip), clip.pts, strict=True):
                visible |= {person.number: (person, time) for person in people if is_certain(person.joints)}
                present = {person.number for person in people}
                visible = {n: last for n, last in visible.items() if n in present and time - last[1] <= _HELD}
                mask = np.zeros(small, bool)
                for person, _ in visible.values():
                    if person.outlines and torso_of(person.joints) > _CLOSE * min(size):
                        mask |= ops.dilate_mask(silhouette(person, small, CELL), 1)
                        mask |= arms_of(person, small, CELL, CLOTHES)
                    else:
                        mask |= occupied([person], small, cell=CELL, margin=CLOTHES, visible=True)
                found.append(ops.resize_map(mask.astype(np.float32), size))
            yield ops.to_device(np.stack(found), ops.device_of(clip.frames))


class HeadSaliency(TemplateSaliency):
    """`TemplateSaliency` for templates of heads, corrected by the tracked people. Needs `Clip.people`.

    Their heads are covered completely, and false detections on their bodies, such as hands and collars, are removed.
    """

    def see(self, clips: Iterable[Clip]) -> Iterator[Seen]:
        """Opacity (T, H, W) of each clip, with the part that each cell shows."""
        own, given = fork(clips)
        for clip, found in zip(own, super().see(given), strict=True):
            people = clip.people or ((),) * len(clip)
            whats = found.what or (None,) * len(clip)
            size = (clip.frames.shape[1], clip.frames.shape[2])
            hints = clip.hints or (None,) * len(clip)
            maps = [_heads_and_bodies(*frame, size) for frame in zip(people, hints, whats, strict=True)]
            heads, bodies = (
                ops.to_device(np.stack([ops.resize_map(each, size) for each in part]), ops.device_of(found.opacity))
                for part in zip(*maps, strict=True)
            )
            yield Seen(ops.greatest([found.opacity * (1 - bodies), heads]), found.what)


def _heads_and_bodies(
    people: Sequence[Person], hints: Float32Array | None, what: UInt8Array | None, size: tuple[int, int]
) -> tuple[Float32Array, Float32Array]:
    """Masks (h, w) of the heads of people, and of their bodies without cells in which `what` shows a head.

    hints, what: see `Clip`. size: (height, width) of the frame.
    """
    small = -(-size[0] // CELL), -(-size[1] // CELL)
    points = (ops.pixel_grid(*small) + 0.5) * CELL
    nearest = np.full(small, np.inf, np.float32)
    people = [person for person in people if has_figure(person)]
    for person in people:
        distances = np.linalg.norm(points - person.joints[FACE, :2].mean(0), axis=-1) / torso_of(person.joints)
        nearest = np.minimum(nearest, distances)
    certain = [person for person in people if is_certain(person.joints)]
    if hints is not None:  # the pose of a weak detection may have its body where the head is
        boxes, limits = hints[hints[:, 4] >= _RELIABLE], size[::-1] * 2
        certain = [each for each in certain if (overlap(box_of(each.joints).clip(0, limits), boxes) >= _SAME_BOX).any()]
    bodies = occupied(certain, small, cell=CELL, margin=CLOTHES) & (nearest > _NECK)
    if what is not None:
        heads = ops.dilate(np.isin(what, _HEADS).astype(np.float32), _HEADS_MARGIN)
        bodies &= ops.resize_map(heads, small) < 0.5
    return (nearest < _HEAD).astype(np.float32), bodies.astype(np.float32)
