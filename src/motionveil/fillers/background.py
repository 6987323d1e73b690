"""The background behind hidden regions: as last seen, or else extrapolated from the surroundings."""

from collections.abc import Callable
from typing import Any

import numpy as np

from .. import ops
from .._core.types import Float32Array, UInt8Array

_MARGIN = 3.5  # pixels to dilate the hidden region by, to cover blur and shadows
_FADE = 24.0  # distance in pixels over which extrapolated texture fades into smoothed colours
_SMOOTHING = 2.5  # sigma of that smoothing, in pixels
_SURROUNDINGS = 40  # width in pixels of the border used to measure brightness changes
_STEP = 4  # distance in pixels between these measurements
_MAX_CHANGE = 12  # maximum change of brightness between two frames, in levels
_SIGN_MARGIN = 12  # pixels around a sign from which it is inpainted
_MIN_DEPTH = 0.02  # minimum depth of a newly hidden person, relative to the short side; moving people cover less
_UNCHANGED = 12.0  # maximum median difference, in levels, of pixels that did not change
_GREY = 115  # grey level for fully hidden frames


class Background:
    """The background of one video. Call `advance` once per frame.

    It depends only on pixels that were visible at some time, and on the motion of the camera.
    """

    def __init__(self) -> None:
        self._picture: UInt8Array | None = None
        self._visible = np.zeros((1, 1), bool)
        self._gain = np.ones(3, np.float32)  # per-channel gain not yet applied to `_picture`

    def reset(self, image: UInt8Array) -> None:
        """Replace the background by a frame without hidden pixels, (h, w, 3)."""
        self._picture, self._visible, self._gain = image, np.ones(image.shape[:2], bool), np.ones(3, np.float32)

    def advance(
        self,
        image: UInt8Array,
        hidden: ops.Mask,
        camera: Float32Array | None,
        *,
        cut: bool,
        signs: ops.Mask | None = None,
    ) -> UInt8Array:
        """Replace the hidden pixels of a frame by the background. Returns (h, w, 3).

        Args:
            image: The frame, (h, w, 3).
            hidden: (h, w).
            camera: Flow of the background to the previous frame, on any grid; None for a static camera.
            cut: Whether a scene begins; earlier frames are then ignored.
            signs: Hidden pixels that are always inpainted, (h, w). Text that was missed in earlier frames would
                otherwise stay readable.
        """
        if not hidden.any():
            self.reset(image)
            return image
        visible = ~ops.dilate_mask(hidden, _MARGIN)
        if self._picture is None or cut:
            behind, self._gain = _extrapolated(image, visible), np.ones(3, np.float32)
        else:
            behind = image.copy()
            box = ops.box_of(hidden, _SURROUNDINGS)
            behind[box] = self._propagated(image, visible, camera, box)
        if signs is not None and signs.any():
            behind = _inpainted(behind, ops.dilate_mask(signs, _MARGIN))
        self._picture, self._visible = behind, visible
        return behind

    def _propagated(
        self, image: UInt8Array, visible: ops.Mask, camera: Float32Array | None, box: tuple[slice, slice]
    ) -> UInt8Array:
        """Fill the hidden pixels of a crop from the previous background, compensated for camera motion."""
        assert self._picture is not None
        now, is_visible, was_visible, behind = image[box], visible[box], self._visible[box], self._picture[box]
        if camera is not None:
            points = ops.resize_flow(camera, visible.shape)[box].copy()
            points[..., 0] += np.arange(box[1].start, box[1].stop, dtype=np.float32)
            points[..., 1] += np.arange(box[0].start, box[0].stop, dtype=np.float32)[:, None]
            behind = ops.sample_image(self._picture, points, border="replicate")
        # Changes of brightness are accumulated until they reach one level.
        coarse = np.s_[::_STEP, ::_STEP]
        seen = is_visible[coarse] & was_visible[coarse]
        if seen.any():
            before, after = (np.moveaxis(each[coarse], -1, 0).astype(np.float32, order="C") for each in (behind, now))
            change = (after - before).clip(-_MAX_CHANGE, _MAX_CHANGE)
            self._gain *= 1 + (change * seen).sum((1, 2)) / (before * seen).sum((1, 2)).clip(seen.sum())
        if np.abs(self._gain - 1).max() * 255 >= 1:
            behind, self._gain = ops.scale_image(behind, self._gain), np.ones(3, np.float32)
        # Large, newly hidden regions that did not change are people who are detected late. Remove them.
        new = ~is_visible[coarse] & was_visible[coarse]
        thick = ops.depth(new) >= max(2, _MIN_DEPTH * min(now.shape[:2]) / _STEP)
        if thick.any():
            _, numbers = ops.pieces(new)
            difference = np.abs(now[coarse].astype(np.float32) - behind[coarse]).mean(-1)
            late = [each for each in np.unique(numbers[thick]) if np.median(difference[numbers == each]) < _UNCHANGED]
            if late:
                person = ops.dilate(np.isin(numbers, late).astype(np.float32), 1.0)
                behind = _inpainted(behind, ops.resize_map(person, (now.shape[0], now.shape[1])) > 0)
        return ops.blend(behind, now, is_visible.astype(np.float32))


def _inpainted(image: UInt8Array, mask: ops.Mask) -> UInt8Array:
    """Replace each connected component of a mask (h, w) in an image (h, w, 3) by its extrapolated surroundings."""
    image = image.copy()
    count, numbers = ops.pieces(mask)
    for number in range(1, count + 1):
        box = ops.box_of(numbers == number, _SIGN_MARGIN)
        image[box] = _extrapolated(image[box], ~mask[box])
    return image


def _extrapolated(image: UInt8Array, visible: ops.Mask) -> UInt8Array:
    """Extrapolate the visible pixels of an image (h, w, 3) to all others; grey if there are none.

    Pixels are extrapolated sideways and downwards, with weights that decrease with the distance: mirrored at the border
    of the visible region, and as smoothed colours further away.
    """
    if not visible.any():
        return np.full_like(image, _GREY)
    if visible.all():
        return image
    weights = visible.astype(np.float32)
    smoothed = ops.smooth(image * weights[..., None], _SMOOTHING)
    smoothed = smoothed / ops.smooth(weights, _SMOOTHING).clip(1e-3)[..., None]
    total, found = np.full(visible.shape, 1e-9, np.float32), np.zeros(image.shape, np.float32)
    found += np.float32(1e-9) * image[visible].mean(0)
    # Never upwards: the floor below a person is rarely what is behind them.
    directions: tuple[Callable[[Any], Any], ...] = (np.asarray, np.fliplr, lambda values: values.swapaxes(0, 1))
    for turned in directions:
        weight, colours = _extrapolated_rightwards(turned(image), turned(smoothed), turned(visible))
        total, found = total + turned(weight), found + turned(weight[..., None] * colours)
    return np.where(visible[..., None], image, ops.as_uint8(found / total[..., None]))


def _extrapolated_rightwards(
    image: UInt8Array, smoothed: Float32Array, visible: ops.Mask
) -> tuple[Float32Array, Float32Array]:
    """Extrapolate each row from left to right. Returns weights (h, w) and colours (h, w, 3)."""
    columns = np.broadcast_to(np.arange(image.shape[1]), visible.shape)
    nearest = np.maximum.accumulate(np.where(visible, columns, -1), 1)
    edge = nearest.clip(0)
    distance = (columns - edge).astype(np.float32)
    mirrored = (2 * edge - columns).clip(0)
    mirrored = np.where(np.take_along_axis(visible, mirrored, 1), mirrored, edge)
    far, near = np.take_along_axis(smoothed, edge[..., None], 1), np.take_along_axis(image, mirrored[..., None], 1)
    colours = far + (1 - distance / _FADE).clip(0, 1)[..., None] * (near - far)
    return ((nearest >= 0) / (1 + distance) ** 2).astype(np.float32), colours.astype(np.float32)
