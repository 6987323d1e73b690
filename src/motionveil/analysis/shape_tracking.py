"""Tracks the content of a shape from frame to frame: MedianFlow on dense optical flow.

Kalal, Mikolajczyk, Matas: Forward-Backward Error: Automatic Detection of Tracking Failures, ICPR 2010. The shape moves
by the median flow of the points inside it, and scales by the median ratio of their distances. Points whose forward and
backward flow disagree are ignored.
"""

from __future__ import annotations

from typing import Literal

import cv2
import numpy as np

from .. import ops
from .._core.types import Float32Array, UInt8Array
from ..flow import DISFlow, shows_another_scene

State = Literal["sure", "unsure", "left", "cut"]
"""State of the tracker after a frame: certain, uncertain, the shape has left the frame, or the scene has changed."""

_POINTS = 400  # minimum number of tracked points, if the shape has as many pixels
_CONSISTENT = 0.35  # minimum fraction of points with consistent flow
_MAX_ERROR = 0.04  # maximum forward-backward error, relative to the size of the shape; at least one pixel
_SAME_COLOURS = 0.4  # minimum intersection of the colour histogram with that of the first frame, in [0, 1]
_SAME_TEXTURE = 0.35  # minimum correlation of the points' brightness with that in the last certain frame
_GONE = 0.15  # minimum fraction of the points inside the frame; with fewer, the shape has left it
_GROWTH = 1.06  # maximum scale change per frame
_LARGE, _MAX_ZOOM = 80.0, 4.0  # smaller shapes are enlarged to this size in pixels before flow is computed, at most 4x
_MARGIN = 16  # minimum search margin around the shape, in pixels


class ShapeTracker:
    """Tracks what a non-empty mask (h, w) covers in a frame (h, w, 3). All frames must have this size.

    Attributes:
        x, y: Displacement since the first frame, in pixels.
        scale: Size relative to the first frame, about the centre.
    """

    def __init__(self, frame: UInt8Array, mask: ops.Mask) -> None:
        rows, columns = np.nonzero(mask)
        points = np.stack([columns, rows], axis=-1)
        self._centre = ((points.min(axis=0) + points.max(axis=0)) / 2).astype(np.float32)
        self._points = points[:: max(1, len(points) // _POINTS)].astype(np.float32) - self._centre
        self._size = float(max(4.0, np.sqrt(len(points))))
        self._last = frame
        self._sure_frame = frame  # last confidently tracked frame
        self._missed = 0  # number of frames since then
        self._flow = DISFlow(preset="fast", short_side=240, reach=0)
        self.x = self.y = 0.0
        self.scale = 1.0
        self._velocity = np.zeros(2, np.float32)
        self._brightness, self._colours = self._appearance_in(frame)

    def _positions(self) -> Float32Array:
        """The current positions (x, y) of the points, (N, 2)."""
        shift = np.array([self.x, self.y], np.float32)
        return np.asarray(self._centre + shift + np.float32(self.scale) * self._points, np.float32)

    def _inside(self) -> ops.Mask:
        """Which points are inside the frame."""
        places = np.rint(self._positions())
        return np.asarray(((places >= 0) & (places < self._last.shape[1::-1])).all(axis=1), bool)

    def _appearance_in(self, frame: UInt8Array) -> tuple[Float32Array, Float32Array]:
        """The brightness of a frame at the points, (N,), NaN outside the frame; and the histogram of their colours."""
        inside = self._inside()
        brightness = np.full(len(inside), np.nan, np.float32)
        columns, rows = np.rint(self._positions()[inside]).astype(int).T
        colours = np.ascontiguousarray(frame[rows, columns][None])
        brightness[inside] = colours[0].mean(axis=-1)
        lab = cv2.cvtColor(colours, cv2.COLOR_RGB2Lab)
        histogram = cv2.calcHist([lab], [0, 1, 2], None, [4, 16, 16], [0, 256, 64, 192, 64, 192]).ravel()
        return brightness, np.asarray(histogram / max(1.0, float(histogram.sum())), np.float32)

    def _has_same_texture(self, now: Float32Array) -> bool:
        """Whether the brightness of the points correlates with that in the last certain frame."""
        both = np.isfinite(now) & np.isfinite(self._brightness)
        if both.sum() < 8:
            return False
        first, second = (each[both] - each[both].mean() for each in (self._brightness, now))
        scale = float(np.sqrt((first * first).sum() * (second * second).sum()))
        # A surface without texture always matches.
        return scale < 4 * both.sum() or float((first * second).sum()) >= _SAME_TEXTURE * scale

    def advance(self, frame: UInt8Array) -> State:
        """Advance to the next frame, or to the previous one when tracking backwards."""
        before, self._last = self._last, frame
        if shows_another_scene(before, frame):
            return "cut"
        self._missed += 1
        here, is_whole = (self.x, self.y, self.scale), bool(self._inside().all())
        # Assume constant velocity first, then that the shape has stopped.
        for velocity in (self._velocity * self._missed, np.zeros(2, np.float32)):
            shift = self._move(frame, velocity)
            if shift is None:
                continue
            if self._inside().mean() < _GONE:
                return "left"
            brightness, colours = self._appearance_in(frame)
            if float(np.minimum(self._colours, colours).sum()) >= _SAME_COLOURS and self._has_same_texture(brightness):
                self._velocity = np.asarray(shift / self._missed, np.float32)
                self._sure_frame, self._brightness, self._missed = frame, brightness, 0
                return "sure"
            self.x, self.y, self.scale = here
        if not is_whole:
            # A shape that is leaving the frame keeps its velocity.
            self.x, self.y = here[0] + float(self._velocity[0]), here[1] + float(self._velocity[1])
            self._sure_frame, self._missed = frame, 0
        return "left" if self._inside().mean() < _GONE else "unsure"

    def _move(self, now: UInt8Array, velocity: Float32Array) -> Float32Array | None:
        """Move the points with their content, from the last certain frame to `now`.

        velocity: expected displacement (x, y) in pixels, which centres the search. Returns the actual displacement, or
        None (leaving the points in place) if too few have consistent flow.
        """
        before = self._sure_frame
        places = self._positions()[self._inside()]
        if len(places) < 4:
            return None
        size = self._size * self.scale
        pad = max(_MARGIN, size)
        height, width = before.shape[:2]
        left, top = np.floor(places.min(axis=0) - pad).astype(int)
        right, bottom = np.ceil(places.max(axis=0) + pad + 1).astype(int)
        by_x, by_y = (round(float(each)) for each in velocity)
        # Clip both windows to the frame.
        left, top = max(left, 0, -by_x), max(top, 0, -by_y)
        right, bottom = min(right, width, width - by_x), min(bottom, height, height - by_y)
        if right - left < _MARGIN or bottom - top < _MARGIN:
            return None
        shape = (int(bottom - top), int(right - left))
        # The flow of small objects is otherwise dominated by their surroundings.
        zoom = min(_MAX_ZOOM, max(1.0, _LARGE / size))
        grid = (round(shape[0] * zoom), round(shape[1] * zoom))
        windows = (before[top:bottom, left:right], now[top + by_y : bottom + by_y, left + by_x : right + by_x])
        first, second = (ops.resize_image(np.ascontiguousarray(window), grid) for window in windows)
        forward, back = (ops.resize_flow(self._flow(a, b), shape) for a, b in ((first, second), (second, first)))
        local = places - np.array([left, top], np.float32)
        moved = ops.sample(forward, local[None])[0]
        error = np.linalg.norm(moved + ops.sample(back, (local + moved)[None])[0], axis=1)
        good = error <= max(1.0, _MAX_ERROR * size)
        if good.mean() < _CONSISTENT:
            return None
        shift, growth = np.median(moved[good], axis=0), 1.0
        if size >= 12:
            centre = np.median(local[good], axis=0)
            old_radius = np.linalg.norm(local[good] - centre, axis=1)
            new_radius = np.linalg.norm(local[good] + moved[good] - centre - shift, axis=1)
            far = old_radius > 0.3 * size
            if far.sum() >= 8:
                growth = float(np.clip(np.median(new_radius[far] / old_radius[far]), 1 / _GROWTH, _GROWTH))
        # `shift` is the median point's motion. Scaling also moves the shape's centre relative to that point.
        middle = np.median(places[good], axis=0)
        own = self._centre + np.array([self.x, self.y], np.float32)
        shift = shift + np.array([by_x, by_y], np.float32)
        self.x += float(shift[0] + (growth - 1) * (own[0] - middle[0]))
        self.y += float(shift[1] + (growth - 1) * (own[1] - middle[1]))
        self.scale *= growth
        return np.asarray(shift, np.float32)
