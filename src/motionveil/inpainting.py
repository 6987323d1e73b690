"""Fills holes from their surroundings. Nothing depends on the values in a hole."""

import cv2
import numpy as np

from . import imaging
from ._core.types import Float32Array, Mask

_REACH = 40.0  # distance in pixels at which a straight edge counts as much as the smooth fill
_DEEPEST = 24  # depth in pixels to which edges are followed; figures hide most of what lies deeper
_LEAPS = 3  # from a pixel in a hole to its rim


def inpainted(values: Float32Array, weights: Float32Array | Mask, default: float, gain: float = 3.0) -> Float32Array:
    """Continue values (h, w, C) smoothly to where their weights (h, w) are below 1 (push-pull: Gortler et al., 1996).

    Nothing comes from pixels of weight 0. If all are, the result is `default`. gain: favours near values over far ones.
    """
    shares = weights.astype(np.float32, copy=False)
    each = cv2.merge([shares] * values.shape[2])
    if min(shares.shape) <= 2:
        total = float(shares.sum())
        around = np.full_like(values, np.tensordot(shares, values, 2) / total if total > 1e-6 else default)
    else:
        half = cv2.pyrDown(each)
        coarse = cv2.pyrDown(values * each) / (half + np.float32(1e-9))
        coarse = inpainted(coarse, (gain * half[..., 0]).clip(0, 1), default, gain)
        around = np.asarray(cv2.pyrUp(coarse, dstsize=shares.shape[::-1]))
    return np.asarray(around + each * (values - around), np.float32)


def inpainted_along_edges(image: Float32Array, weights: Float32Array, default: float) -> Float32Array:
    """Like `inpainted` for an RGB image (h, w, 3) from 0 to 255, but straight edges go on into the holes.

    Each pixel takes the colours at which the local direction of edges leaves its hole. After coherence transport
    (Bornemann and März, 2007), but for all pixels at once.
    """
    smooth, is_hole = inpainted(image, weights, default, gain=8.0), weights < 0.5
    if is_hole.all() or not is_hole.any():
        return smooth
    depths, (height, width) = imaging.distance_transform(is_hole).ravel(), is_hole.shape
    places = np.flatnonzero((depths > 0) & (depths < _DEEPEST))
    cosine, sine, energy = _structure(smooth, is_hole).reshape(-1, 3).take(places, 0).T
    angle, coherence = np.arctan2(sine, cosine) / 2, (cosine**2 + sine**2) / (energy + 1) ** 2
    ways = np.array([[1], [-1]], np.float32)
    down, right = ways * np.cos(angle), -ways * np.sin(angle)
    rows, columns = np.array(np.divmod(places, width), np.float32) + 0.5
    ends, lengths = places, np.zeros_like(down)
    for _ in range(_LEAPS + 1):
        lengths += 1.3 * depths.take(ends)
        ends = (rows + lengths * down).clip(0, height - 1).astype(np.intp) * width
        ends += (columns + lengths * right).clip(0, width - 1).astype(np.intp)
    shares = (coherence * _REACH / (lengths + 2)) ** 2 * (depths.take(ends) == 0) * (1 - depths[places] / _DEEPEST)
    colours, shares = smooth.reshape(-1, 3), shares[..., None]
    colours[places] = (colours.take(places, 0) + (shares * colours.take(ends, 0)).sum(0)) / (1 + shares.sum(0))
    return np.asarray(cv2.GaussianBlur(colours.reshape(smooth.shape), (3, 3), 0.7))


def _structure(image: Float32Array, is_hole: Mask) -> Float32Array:
    """The structure tensor (h, w, 3) around holes, continued into them: x² - y², 2xy and x² + y² of the gradient."""
    grey, known = cv2.cvtColor(image, cv2.COLOR_RGB2GRAY), (~imaging.dilate(is_hole, 1.5)).astype(np.float32)
    x, y = (known * cv2.Scharr(grey, -1, *order, scale=1 / 32) for order in ((1, 0), (0, 1)))
    tensor, weights = cv2.pyrDown(cv2.merge([x * x - y * y, 2 * x * y, x * x + y * y])), cv2.pyrDown(known)
    tensor = inpainted(tensor / cv2.merge([weights + np.float32(1e-9)] * 3), weights, 0.0)
    return np.asarray(cv2.pyrUp(cv2.blur(tensor, (3, 3)), dstsize=is_hole.shape[::-1]))
