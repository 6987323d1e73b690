"""The clean plate: what is behind the cover. It depends only on pixels that were visible, and on the scene's motion."""

from __future__ import annotations

import cv2
import numpy as np

from .._core.types import Float32Array, UInt8Array
from ..scene.motion import sampled, source_points
from ..scene.scene import Mask

_GREY = 115.0  # of frames that are covered completely
_SPARSE = np.s_[::4, ::4]  # pixels at which a plate is compared with a frame
_RIM = 9  # width in pixels of the visible rim around the cover, in which they must agree
_SAME, _OTHER = 8.0, 20.0  # differences there, in levels, up to which a plate is trusted, and from which it is not


class CleanPlate:
    """The background of one video, as it was last seen. Call it once per frame."""

    def __init__(self) -> None:
        self._plate: UInt8Array | None = None  # (h, w, 4): colours, and 255 where they are known

    def __call__(
        self, image: UInt8Array, hidden: Mask, camera: Float32Array | None, *, cut: bool, forget: Mask
    ) -> UInt8Array:
        """Replace the hidden pixels (h, w) of an image (h, w, 3) by the background.

        camera: the flow of the background to the previous frame, on any grid; None for a static camera. cut: whether
        a shot begins. forget: hidden pixels that are filled from their surroundings, whatever was seen there.
        """
        plate = np.zeros((*hidden.shape, 4), np.uint8) if cut or self._plate is None else self._plate
        if camera is not None:
            points = source_points(camera, hidden.shape)
            plate = sampled(plate, points)
            plate[((points < 0) | (points > np.array(hidden.shape[::-1]) - 1)).any(2) | (plate[..., 3] < 255)] = 0
        if forget.any():
            plate[cv2.dilate(forget.view(np.uint8), np.ones((_RIM, _RIM), np.uint8)) > 0] = 0
        filled = fill(image, hidden, plate) if hidden.any() else image
        self._plate = np.asarray(cv2.copyTo(cv2.cvtColor(image, cv2.COLOR_RGB2RGBA), (~hidden).view(np.uint8), plate))
        return filled


def fill(image: UInt8Array, hidden: Mask, plate: UInt8Array) -> UInt8Array:
    """Fill the hidden pixels of an image from a plate (h, w, 4) where that is known and fits, else by inpainting.

    A plate fits where it agrees with the image around the cover. It does not behind a car that has moved, for instance.
    """
    known = plate[..., 3] > 0
    rim = (cv2.dilate(hidden.view(np.uint8), np.ones((_RIM, _RIM), np.uint8)) > 0) & ~hidden & known
    difference = image[_SPARSE].astype(np.float32) - plate[_SPARSE][..., :3]
    offset_and_error = np.dstack([difference, np.abs(difference).mean(2)])
    around = cv2.resize(inpainted(offset_and_error, rim[_SPARSE].astype(np.float32), _OTHER), hidden.shape[::-1])
    trust = ((_OTHER - around[..., 3]) / (_OTHER - _SAME)).clip(0, 1) * (known & hidden)
    colours = np.where(hidden[..., None], plate[..., :3] + around[..., :3].clip(-_SAME, _SAME), image)
    return np.asarray(inpainted(colours, trust + ~hidden, _GREY).clip(0, 255).round(), np.uint8)


def inpainted(values: Float32Array, weights: Float32Array, default: float) -> Float32Array:
    """Continue values (h, w, C) smoothly to where their weights (h, w) are below 1 (push-pull: Gortler et al., 1996).

    Nothing comes from pixels of weight 0. If all are, the result is `default`.
    """
    values, weights = values.astype(np.float32, copy=False), weights.astype(np.float32, copy=False)
    if min(weights.shape) <= 2:
        total = float(weights.sum())
        around = np.full_like(values, np.tensordot(weights, values, 2) / total if total > 1e-6 else default)
    else:
        half = np.asarray(cv2.pyrDown(weights), np.float32)
        coarse = cv2.pyrDown(values * weights[..., None]) / (half[..., None] + np.float32(1e-9))
        around = np.asarray(cv2.resize(inpainted(coarse, (3 * half).clip(0, 1), default), weights.shape[::-1]))
    return np.asarray(around + weights[..., None] * (values - around), np.float32)
