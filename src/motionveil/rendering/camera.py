"""Measures the motion of the camera from corners in the background. A scene's flow is too coarse for a slow pan."""

from functools import cached_property

import cv2
import numpy as np

from .. import imaging
from .._core.types import Float32Array, Mask, UInt8Array

_CORNERS = 12, 120  # least and most
_SPREAD = 0.15  # least share of the frame that they span; a small group may be a caption or a thing that moves
_WINDOW = 13  # cells around a corner that are matched
_MISMATCH = 12.0  # mean difference of a window in grey levels
_SLOPE, _EDGES = 2.0, 100  # of an edge, in grey levels per cell, and the least number of such cells along each axis
_SHIFT, _STAYING = 0.7, 0.95  # cells within which an edge is in its place, and the share of such edges at rest


class View:
    """What is visible of an image (H, W, 3 or 4), on the grid of its hidden cells (rows, columns)."""

    def __init__(self, image: UInt8Array, hidden: Mask) -> None:
        grey = cv2.cvtColor(image, cv2.COLOR_RGB2GRAY)
        visible = cv2.resize((~hidden).view(np.uint8), grey.shape[::-1], interpolation=cv2.INTER_NEAREST_EXACT)
        self._grey = cv2.resize(cv2.copyTo(grey, visible, np.full_like(grey, 128)), hidden.shape[::-1])
        self._clear = cv2.erode((~hidden).view(np.uint8), np.ones((_WINDOW + 2,) * 2, np.uint8))

    @cached_property
    def _corners(self) -> Float32Array:
        half, clear = cv2.pyrDown(self._grey), np.ascontiguousarray(self._clear[::2, ::2])
        corners = cv2.goodFeaturesToTrack(half, _CORNERS[1], 0.002, min(half.shape) / 14, mask=clear)
        return 2 * np.array([] if corners is None else corners, np.float32).reshape(-1, 1, 2)

    @cached_property
    def _details(self) -> Float32Array:
        """The picture without its noise, and without soft shadows."""
        return np.asarray(cv2.boxFilter(self._grey, cv2.CV_32F, (3, 3)) - cv2.boxFilter(self._grey, cv2.CV_32F, (9, 9)))

    def _is_in_place(self, later: View) -> bool:
        """Whether two views share enough edges along either axis, and nearly all of these have not moved."""
        changes, is_clear = cv2.absdiff(self._details, later._details), (self._clear & later._clear).view(bool)
        slopes = abs(np.stack([cv2.Sobel(self._details, -1, dx, 1 - dx, scale=1 / 8) for dx in (1, 0)]))
        is_edge = is_clear & (slopes > _SLOPE)
        in_place = is_edge & (changes < _SHIFT * slopes)
        counts = [(np.count_nonzero(one), np.count_nonzero(two)) for one, two in zip(in_place, is_edge, strict=True)]
        if any(edges < _EDGES or staying < _STAYING * edges for staying, edges in counts):
            return False
        *_, width, height = cv2.boundingRect((in_place[0] | in_place[1]).view(np.uint8))
        return bool(width * height >= _SPREAD * changes.size)

    def map_from(self, later: View, guess: Float32Array, tolerance: float = 1.0) -> Float32Array | None:
        """The affine map (3, 3) from the cells of another view to those of this one; None if few corners agree.

        guess: the same, to within about ten cells. tolerance: in cells, for parallax.
        Corners are followed as by Lucas and Kanade (1981).
        """
        if self._is_in_place(later):  # plain walls have few corners, and flow follows the shadows on them
            return np.eye(3, dtype=np.float32)
        if len(starts := self._corners) < _CORNERS[0]:
            return None
        ends = cv2.transform(starts, cv2.invertAffineTransform(guess[:2]))
        ends, is_found, errors = cv2.calcOpticalFlowPyrLK(
            self._grey,
            later._grey,
            starts,
            ends,
            winSize=(_WINDOW,) * 2,
            maxLevel=2,
            flags=cv2.OPTFLOW_USE_INITIAL_FLOW,
        )
        is_clear = imaging.sample(later._clear, ends) > 0
        good = is_clear & (is_found > 0) & (errors < _MISMATCH)
        if good.sum() < _CORNERS[0]:
            return None
        matrix, fits = cv2.estimateAffine2D(ends[good], starts[good], ransacReprojThreshold=tolerance)
        if matrix is None or fits.sum() < max(_CORNERS[0], is_clear.sum() / 3):
            return None
        spread = cv2.contourArea(cv2.convexHull(starts[good][fits[:, 0] > 0])) / self._grey.size
        return np.vstack([matrix, [0, 0, 1]]).astype(np.float32) if spread >= _SPREAD else None


def rescaled(matrix: Float32Array, grid: tuple[int, ...], size: tuple[int, ...]) -> Float32Array:
    """A map (3, 3) between the cells of two grids, for pictures of another (height, width)."""
    y, x = np.divide(size[:2], grid[:2])
    scale = np.array([[x, 0, (x - 1) / 2], [0, y, (y - 1) / 2], [0, 0, 1]])
    return np.asarray(scale @ matrix @ np.linalg.inv(scale), np.float32)


def largest_shift(matrix: Float32Array, grid: tuple[int, ...]) -> float:
    """How far a map (3, 3) moves any cell of a grid along an axis."""
    corners = np.array([[0, grid[1], 0, grid[1]], [0, 0, grid[0], grid[0]], [1, 1, 1, 1]])
    return float(np.abs(matrix @ corners - corners).max())
