"""Cloth is noise that moves with the person (Eq. 4 of Ilic et al., CVPR 2024): folds, and the grain of the weave."""

from __future__ import annotations

import cv2
import numpy as np

from .._core.types import Float32Array, Silhouette
from ..scene.motion import warped
from .layers import Window, blurred

_SIDE = 256  # of the periodic texture, in pixels; it spans twice the size of a person
_STIFFNESS = 0.12  # share of its distortion that cloth loses in each frame


def draw_texture(generator: np.random.Generator) -> Float32Array:
    """A periodic texture (n, n, 2): the height of folds relative to a person's size, and the grain's brightness."""
    y, x = np.meshgrid(*[np.fft.fftfreq(_SIDE) * _SIDE / 2] * 2, indexing="ij")

    def noise(across: float, along: float, shear: float = 0.0) -> Float32Array:
        spectrum = np.exp(-((across * x) ** 2) - (along * (y + shear * x)) ** 2)
        values = np.fft.ifft2(np.fft.fft2(generator.standard_normal(x.shape)) * spectrum).real
        return np.asarray(values / values.std(), np.float32)

    folds = (
        np.abs(noise(0.2, 1.1, 0.15)) + 0.45 * np.abs(noise(0.7, 0.22, -0.4)) + 0.15 * np.abs(noise(0.07, 0.3, -0.3))
    )
    return np.dstack([0.024 * folds, 0.05 * noise(0.025, 0.025)]).astype(np.float32)


class Cloth:
    """Where a texture lies on one person. Call `advance` once per frame."""

    def __init__(self, texture: Float32Array, person: Silhouette) -> None:
        self.texture, self._grid, self._size = texture, person.grid, 0.0
        self._offsets = np.zeros((1, 1, 2), np.float32)  # from each place to that in the texture, in cells

    def advance(self, person: Silhouette, flow: Float32Array | None) -> None:
        """Move the texture by the flow (h, w, 2) to the previous frame."""
        size, (rows, columns) = float(np.sqrt(person.shares.sum())), self._grid
        self._size = self._size if 0.4 * size < self._size < 2.5 * size else size
        if flow is None:
            return
        scale = np.array([flow.shape[1] / columns, flow.shape[0] / rows], np.float32)
        offsets = warped(cv2.resize(self._offsets, flow.shape[1::-1]), flow) + flow / scale
        matrix = np.column_stack([np.diag(scale), scale * person.box[:2]])
        weights = cv2.warpAffine(person.shares, matrix, flow.shape[1::-1])
        mean = np.tensordot(weights, offsets, 2) / weights.sum() if weights.any() else offsets.mean((0, 1))
        self._offsets = mean + (1 - _STIFFNESS) * blurred((offsets - mean) * weights[..., None], 0.7)

    def sample(self, window: Window) -> tuple[Float32Array, Float32Array]:
        """The height of the folds in pixels of a window, and the grain's brightness around 0."""
        scale = np.divide(self._offsets.shape[1::-1], self._grid[::-1])
        matrix = np.column_stack([np.diag(scale / window.scale), scale * (window.origin + 0.5) - 0.5])
        flags = cv2.INTER_LINEAR | cv2.WARP_INVERSE_MAP
        offsets = cv2.warpAffine(self._offsets, matrix, window.shape[::-1], None, flags, cv2.BORDER_REPLICATE)
        density, (x, y) = np.float32(_SIDE / 2 / self._size), window.offsets(np.zeros(2, np.float32))
        x, y = (offsets[..., 0] + x) * density, (offsets[..., 1] + y) * density
        x, y = x - x[0, 0] // _SIDE * _SIDE, y - y[0, 0] // _SIDE * _SIDE
        folds, grain = cv2.split(cv2.remap(self.texture, x, y, cv2.INTER_LINEAR, borderMode=cv2.BORDER_WRAP))
        return np.asarray(folds * (self._size * window.scale), np.float32), np.asarray(grain, np.float32)
