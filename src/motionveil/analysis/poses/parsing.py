"""From DINOv2's heatmaps and affinity fields to a trunk and limbs. Points are complex numbers x + iy, in cells."""

from itertools import product
from typing import Any, NamedTuple

import cv2
import numpy as np
import numpy.typing as npt

from ..._core.types import Float32Array
from ...networks.landmarks import Square
from ...scene.keypoints import ANKLE, HIP, KNEE, SHOULDER, direction
from .affinity import KINDS, PARENTS, SKULL

Points = npt.NDArray[np.complexfloating[Any, Any]]
_PEAKS = 4  # of each heatmap that are tried
_SECOND = 0.4  # least height of the peak of a second shoulder or hip, relative to the first
_SHARED = 0.25  # what a joint counts for a second limb
_SAME = {SHOULDER: 0.5, HIP: 0.3}  # distances in upper arms up to which two joints of arms or legs are one
_LONGEST = {SHOULDER: 1.4, HIP: 2.1}  # of their bones, in the same unit


class JointMaps(NamedTuple):
    """The maps (n, n, 22) of an upright square, see `PersonClassifier.joints`."""

    values: Float32Array
    square: Square

    def with_mirror_image(self, values: Float32Array) -> JointMaps:
        """The mean of these maps and those of the same square in a mirror."""
        signs = np.array([1] * len(KINDS) + [-1, 1] * len(PARENTS), np.float32)
        return self._replace(values=np.mean([self.values, signs * values[:, ::-1]], 0))

    def heat(self, joint: int, points: Points) -> Float32Array:
        """From 0 to 1, the heatmap of one of `KINDS` at points of any shape."""
        return self._at(KINDS.index(joint), points)

    def affinity(self, joint: int, starts: Points, ends: Points) -> Float32Array:
        """From 0 to about 1, line integrals along bones that lead to one of `PARENTS` (after Cao et al., Eq. 10)."""
        first, points = len(KINDS) + 2 * [*PARENTS].index(joint), np.linspace(starts, ends, 7)[1:-1]
        field = (self._at(first, points) + 1j * self._at(first + 1, points)) * np.exp(-1j * np.angle(ends - starts))
        # With a plain mean, a long bone would live on any other that it crosses.
        return np.asarray(np.exp(np.log((field.real - abs(field.imag) / 2).clip(0.003)).mean(0)), np.float32)

    def support(self, root: int, limbs: Points) -> Float32Array:
        """(..., 2) from 0 to 1, for both bones of limbs (..., 3) from a shoulder or a hip. Both maps must show them."""
        bones = ((root + 2 * each, limbs[..., each - 1], limbs[..., each]) for each in (1, 2))
        return np.sqrt(
            np.stack([self.heat(joint, end) * self.affinity(joint, start, end) for joint, start, end in bones], -1)
        )

    def peaks(self, joint: int) -> Points:
        """The few highest local maxima of a heatmap, the highest first."""
        heat = cv2.GaussianBlur(self.values[..., KINDS.index(joint)], (3, 3), 0.7)
        is_peak = heat >= cv2.dilate(heat, np.ones((3, 3), np.uint8))
        peaks = self._places[is_peak][np.argsort(-heat[is_peak])[:_PEAKS]]
        return self.settled(joint, peaks, 2 * self._step)

    def settled(self, joint: int, points: Points, radius: float) -> Points:
        """Points (n,) after mean shift in a heatmap. Each gets the cells nearest to it, so two share a peak."""
        heat, places = self.values[..., KINDS.index(joint)].ravel() ** 2, self._places.ravel()
        for _ in range(3):
            distances = abs(points[:, None] - places)
            weights = heat * np.exp(-((distances / radius) ** 2)) * (distances <= distances.min(0))
            points = (weights @ places + 1e-9 * points) / (weights.sum(1) + 1e-9)
        return points

    @property
    def _step(self) -> float:
        return self.square.side / len(self.values)

    @property
    def _places(self) -> Points:
        offsets = (np.arange(len(self.values)) - (len(self.values) - 1) / 2) * self._step
        return np.asarray(complex(*self.square.centre) + offsets + 1j * offsets[:, None])

    def _at(self, channel: int, points: Points) -> Float32Array:
        cells = ((np.ravel(points) - self._places[0, 0]) / self._step).astype(np.complex64)
        found = cv2.remap(self.values[..., channel], cells.real[None], cells.imag[None], cv2.INTER_LINEAR)
        return np.asarray(found, np.float32).reshape(np.shape(points))


class Trunk(NamedTuple):
    """The middle of a head, and both shoulders (2,) and hips (2,)."""

    skull: complex
    shoulders: Points
    hips: Points


def as_rows(points: Points) -> Float32Array:
    """Points (n,) as x and y (n, 2)."""
    return np.column_stack([points.real, points.imag]).astype(np.float32)


def trunk_in(maps: JointMaps) -> Trunk:
    """The likeliest trunk."""
    skulls, shoulders, hips = np.array([*product(*map(maps.peaks, (SKULL, SHOULDER, HIP)))]).T
    scores = maps.heat(SKULL, skulls) * maps.heat(SHOULDER, shoulders) * maps.affinity(SHOULDER, skulls, shoulders)
    best = (scores * (0.01 + maps.heat(HIP, hips) * maps.affinity(HIP, shoulders, hips))).argmax()
    neck = abs(shoulders[best] - skulls[best]) + 0.1
    across = neck * direction(hips[best] - skulls[best]) / 1j
    return Trunk(
        skulls[best], _pair(maps, SHOULDER, shoulders[best], across), _pair(maps, HIP, hips[best], 0.7 * across)
    )


def _pair(maps: JointMaps, joint: int, first: complex, across: complex) -> Points:
    """A shoulder or hip and its partner. across: roughly from the second of them to the first."""
    peaks = maps.peaks(joint)
    offsets = (peaks - first) / across
    fits = (abs(offsets.real) > abs(offsets.imag)) & (abs(offsets) < 2)
    others = peaks[fits & (maps.heat(joint, peaks) > _SECOND * maps.heat(joint, np.array(first)))]
    pair = np.array([first, others[0]]) if len(others) else first + across * np.array([-0.1, 0.1])
    return maps.settled(joint, pair[np.argsort(-(pair / across).real)], 0.5 * abs(across))


def limbs_in(maps: JointMaps, root: int, own: Points, leads: Float32Array, reach: float) -> tuple[Points, Float32Array]:
    """The likeliest two arms or legs (2, 3), and their `JointMaps.support` (2, 2), which one joint gives only once.

    own: (2, 3), the limbs so far; new ones begin where they do.
    leads: (2,), the support that others must exceed theirs by.
    """
    ends = [*product(maps.peaks(root + 2), maps.peaks(root + 4))]
    options = np.array([[limb, *([limb[0], *each] for each in ends)] for limb in own])
    first, second = np.indices((options.shape[1],) * 2).reshape(2, -1)
    pairs, chosen = np.stack([options[0, first], options[1, second]], 1), np.stack([first, second], 1)
    bones = np.diff(pairs)
    support = maps.support(root, options)[[0, 1], chosen] * (abs(bones) < _LONGEST[root] * reach).all(2, keepdims=True)
    is_shared = abs(pairs[:, 0] - pairs[:, 1])[:, 1:] < _SAME[root] * reach
    # Hands are often together, but then the forearms come from two sides.
    is_shared[:, 1] &= abs(np.angle(bones[:, 0, 1] * bones[:, 1, 1].conj())) < 1.2
    priors = leads * (chosen == 0)
    support[np.arange(len(pairs)), (support.mean(2) + priors).argmin(1)] *= np.where(is_shared, _SHARED, 1)
    best = (support.mean(2) + priors).sum(1).argmax()
    return pairs[best], support[best]


def side_by_side(maps: JointMaps, legs: Points, reach: float) -> Points:
    """Two legs (2, 3) that divide each peak that they share. Those of knees or ankles merge if they are close."""
    apart = legs + 0.1 * (legs - legs[::-1])[:, :1]
    return np.column_stack(
        [legs[:, 0], maps.settled(KNEE, apart[:, 1], 0.4 * reach), maps.settled(ANKLE, apart[:, 2], 0.4 * reach)]
    )
