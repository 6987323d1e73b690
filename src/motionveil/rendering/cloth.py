"""Cloth is noise that moves with the person (Eq. 4 of Ilic et al., CVPR 2024): folds, and the grain of the weave."""

from collections.abc import Sequence
from typing import NamedTuple

import cv2
import numpy as np

from .. import imaging
from .._core.types import BODY_PARTS, Float32Array, Silhouette, UInt8Array
from ..scene.keypoints import direction
from ..scene.motion import warped
from ..scene.scene import has_values
from .layers import Window, blurred, lit, slopes
from .posture import posture_of

_SIDE = 256  # of the periodic texture, in pixels; it spans twice the size of a person
_STIFFNESS = 0.12  # share of its distortion that cloth loses in each frame
_DEEPEST = 0.25  # change of brightness in a fold; deeper ones look like stains
_STEP = 5  # cells between the samples of its maps, until a flow has its own
_SETTLING = 0.25  # seconds over which a waist, sleeves and the build are averaged
_GROWTH = 1.6  # factor from which a change of build is no noise
_TURN = 0.7  # cosine of the most by which a body turns within a frame
_FULL = 0.45, 0.6  # shares of the frame between which somebody comes to fill it
_HAND, _ARM, _LEG = (1 + BODY_PARTS.index(name) for name in ("hand", "arm", "leg"))


def draw_texture(generator: np.random.Generator) -> list[UInt8Array]:
    """The brightness of lit cloth, 128 on average: three periods a side, at four resolutions from the highest."""
    y, x = np.meshgrid(*[np.fft.fftfreq(_SIDE) * _SIDE / 2] * 2, indexing="ij")

    def noise(across: float, along: float, shear: float = 0.0) -> Float32Array:
        spectrum = np.exp(-((across * x) ** 2) - (along * (y + shear * x)) ** 2)
        values = np.fft.ifft2(np.fft.fft2(generator.standard_normal(x.shape)) * spectrum).real
        return np.tile(np.asarray(values / values.std(), np.float32), (3, 3))

    # Folds do not cross. In each place, one direction prevails.
    shares = np.exp([2 * noise(1.0, 1.3) + bias for bias in (1.5, 0, 0)])
    folds = [np.sqrt(noise(*each) ** 2 + 0.03) for each in ((0.2, 1.1, 0.1), (0.28, 1.0, -0.6), (0.3, 1.0, 0.7))]
    height = np.asarray(np.average(folds, 0, shares) + 0.07 * abs(noise(0.07, 0.3, -0.3)), np.float32)
    dx, dy = slopes(np.float32(0.014 * _SIDE) * height)
    light = lit(-dx, -dy, 1.0) * (1 + 0.2 * (height - blurred(height, 4))) + 0.018 * noise(0.012, 0.012)
    levels = [cv2.convertScaleAbs(1 + _DEEPEST * np.tanh((light / light.mean() - 1) / _DEEPEST), alpha=128)]
    for _ in range(3):
        levels.append(cv2.pyrDown(levels[-1]))
    return levels


def _trust_in_parts(person: Silhouette) -> float:
    """From 1 to 0 as somebody fills the frame. So near, an arm passes for a leg, and bulges for arms."""
    return float(np.interp(person.shares.sum() / np.prod(person.grid), _FULL, (1, 0)))


class Waist(NamedTuple):
    """What the parts of a silhouette say of its trousers. Places are x + iy, in cells.

    Attributes:
        centre: Of the silhouette.
        share: Of legs in it; 0 if it fills the frame.
        axis: From the centre of the rest to that of the legs.
        spine: The unit vector from the head to the centre; 0 if there is no head.
    """

    centre: complex
    share: float
    axis: complex
    spine: complex = 0j

    @classmethod
    def of(cls, person: Silhouette) -> Waist:
        """That of a single frame."""
        top, legs = (cv2.moments(person.shares * ((person.parts == _LEG) == each)) for each in (False, True))
        above, below = (complex(each["m10"], each["m01"]) / (each["m00"] or 1) for each in (top, legs))
        share = legs["m00"] / (top["m00"] + legs["m00"] or 1)
        centre = complex(*person.box[:2]) + above + share * (below - above)
        spine = 0j if person.head is None else direction(centre - complex(*person.head[:2]))
        return cls(centre, share * _trust_in_parts(person), below - above, spine)

    @property
    def middle(self) -> complex:
        return self.centre + (1 - 2 * self.share) * self.axis

    def after(self, last: Waist, memory: float) -> Waist:
        """The mean with an earlier one of this weight. Parts change from one keyframe to the next; clothes do not."""
        now, then = (weight * each.share * (1 - each.share) for each, weight in ((self, 1 - memory), (last, memory)))
        # Clothes turn with somebody who falls or tumbles, but not with a head that jumps.
        turn = self.spine * last.spine.conjugate()
        turn = turn if turn.real > _TURN else 1
        axis = (now * self.axis + then * last.axis * turn) / (now + then) if now + then else 1j
        return self._replace(share=self.share + memory * (last.share - self.share), axis=axis)


class Cloth:
    """Where a texture, a waist and sleeves lie on one person. Call `advance` once per frame."""

    def __init__(self, texture: Sequence[UInt8Array], person: Silhouette) -> None:
        self._texture, self._grid, self._size = texture, person.grid, 0.0
        self._offsets = np.zeros((1, 1, 2), np.float32)  # from each place to that in the texture, in cells
        self._arms = np.zeros((1, 1), np.float32)  # by place, the share of the recent past in which it was an arm
        self.waist, self._time = Waist.of(person), -np.inf
        self.reach = posture_of(person, None, ()).reach  # it sets the width of limbs, which must not pulse

    def advance(self, person: Silhouette, flow: Float32Array | None, time: float) -> None:
        """Move the texture by the flow (h, w, 2) to the previous frame. time: in seconds."""
        memory = float(np.exp((self._time - time) / _SETTLING)) if flow is not None and time > self._time else 0.0
        self.waist, self._time = Waist.of(person).after(self.waist, memory), time
        reach = posture_of(person, None, ()).reach
        self.reach = reach + memory * (self.reach - reach) * (1 / _GROWTH < self.reach / reach < _GROWTH)
        size, (rows, columns) = float(np.sqrt(person.shares.sum())), self._grid
        self._size = self._size if 0.4 * size < self._size < 2.5 * size else size
        if flow is None:
            flow = np.zeros((-(-rows // _STEP), -(-columns // _STEP), 2), np.float32)
        x, y = flow.shape[1] / columns, flow.shape[0] / rows
        offsets = warped(cv2.resize(self._offsets, flow.shape[1::-1]), flow) + cv2.multiply(flow, (1 / x, 1 / y, 0, 0))
        matrix = np.array([[x, 0, x * person.box[0]], [0, y, y * person.box[1]]])
        weights = cv2.warpAffine(person.shares, matrix, flow.shape[1::-1])
        arms = has_values(person.parts, (_HAND, _ARM)) * person.shares * np.float32(_trust_in_parts(person))
        arms = cv2.warpAffine(blurred(arms, 0.5 / x), matrix, flow.shape[1::-1])
        self._arms = arms + np.float32(memory) * (warped(cv2.resize(self._arms, flow.shape[1::-1]), flow) - arms)
        mean = cv2.mean(offsets, (weights > 0.5).view(np.uint8) if weights.max() > 0.5 else None)
        distortion = cv2.subtract(offsets, mean) * cv2.merge([(1 - _STIFFNESS) * weights] * 2)
        self._offsets = cv2.add(blurred(distortion, 0.7), mean)

    def sample(self, window: Window) -> UInt8Array:
        """The brightness (h, w) in a window, 128 on average."""
        level = int(np.clip(np.log2(_SIDE / 2 / self._size / window.scale), 0, len(self._texture) - 1))
        period, origin = _SIDE >> level, window.origin + 0.5 + 0.5j
        points = self._within(self._offsets * (density := period / 2 / self._size), window)
        points += imaging.pixel_grid(*window.shape) * (density / window.scale)
        first, start = points[0, 0].astype(float), density * np.array([origin.real, origin.imag])
        points = cv2.add(points, (*((first + start) % period - first), 0, 0))
        return np.asarray(cv2.remap(self._texture[level], points, None, cv2.INTER_LINEAR, None, cv2.BORDER_WRAP))

    def on_sleeve(self, window: Window, elbow: complex, wrist: complex, reach: float) -> UInt8Array:
        """The same for a sleeve, whose folds wind around the forearm and move with it. reach: see `reach_of`."""
        level = int(np.clip(np.log2(_SIDE / 3 / reach / window.scale), 0, len(self._texture) - 1))
        density = (_SIDE >> level) / 3 / reach / direction(wrist - elbow) * 1j**0.5
        step, start = density / window.scale, density * (window.origin - elbow)
        matrix = np.array([[step.real, -step.imag, start.real], [step.imag, step.real, start.imag]])
        flags, size = cv2.INTER_LINEAR | cv2.WARP_INVERSE_MAP, window.shape[::-1]
        return np.asarray(cv2.warpAffine(self._texture[level], matrix, size, None, flags, cv2.BORDER_WRAP))

    def arms(self, window: Window) -> Float32Array:
        """(h, w), from 0 to 1, where the parts have lately shown arms in a window."""
        return self._within(self._arms, window)

    def _within(self, values: Float32Array, window: Window) -> Float32Array:
        """The part in a window of a map that spans the grid."""
        (x, y), origin = np.divide(values.shape[1::-1], self._grid[::-1]), window.origin + 0.5 + 0.5j
        matrix = np.array([[x / window.scale, 0, x * origin.real - 0.5], [0, y / window.scale, y * origin.imag - 0.5]])
        flags = cv2.INTER_LINEAR | cv2.WARP_INVERSE_MAP
        return np.asarray(cv2.warpAffine(values, matrix, window.shape[::-1], None, flags, cv2.BORDER_REPLICATE))
