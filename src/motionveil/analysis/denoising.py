"""Removes sensor noise for the analysis. In noise, the networks miss many more people, above all those who lie.

Align, merge, then denoise in space (Hasinoff et al., Burst Photography for High Dynamic Range and Low-Light Imaging on
Mobile Cameras, TOG 2016).
"""

from collections import deque
from collections.abc import Container, Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property
from itertools import chain, repeat

import cv2
import numpy as np

from .. import imaging
from .._core.types import Clip, Float32Array, Picture
from ..flow import DISFlow
from ..flow.cuts import Transition, thumbnail_of, transition_between
from ..scene.motion import warped
from ..scene.scene import grid_of
from .exposure import Exposure

_RADIUS = 3  # frames before and after
_NOISY = 2.0, 3.0  # values of `_noise` after the gain of dim video: from which it is removed, and from which in full
_REPEATED = 1.0  # the same for the difference up to which a frame is a copy of another
_COARSE_ERRORS, _FINE_ERRORS = ((0.07, 0.6), (2.5, 6.0)), ((1.5, 3.0), (1.5, 2.5))  # see `_agreement`
_REMAINING = 0.75  # the strength of non-local means after merging, relative to the noise
_COARSE, _BLOCK = 1.5, 16  # in cells: the scale that divides coarse from fine, and the side of a sample of noise
_QUIET = 15  # the percentile of these samples that shows noise alone
_CLIPPED = 3, 245  # grey levels beyond which they cannot show it


@dataclass(frozen=True, eq=False)
class _Frame:
    """A clip of one frame, and two bands (rows, columns, 3) that add up to it on the grid."""

    clip: Clip

    @property
    def image(self) -> Picture:
        return self.clip.frames[0]

    @property
    def coarse(self) -> Float32Array:
        return self._bands[0]

    @property
    def fine(self) -> Float32Array:
        return self._bands[1]

    @cached_property
    def _bands(self) -> tuple[Float32Array, Float32Array]:
        small = imaging.resize_image(self.image, grid_of(*self.image.shape[:2])).astype(np.float32)
        coarse = imaging.smooth(small, _COARSE)
        return coarse, small - coarse


def denoised(clips: Iterable[Clip], times: Container[float] | None = None) -> Iterator[Clip]:
    """Yield the frames of clips one by one, three frames late. Those with little noise, and stills, are unchanged.

    times: those of the frames to yield; None for all.
    """
    window, estimator = deque[_Frame | None]([None] * _RADIUS, 2 * _RADIUS + 1), DISFlow(short_side=144, refinements=1)
    for last in chain(_frames_of(clips), repeat(None, _RADIUS)):
        window.append(last)
        if len(window) == window.maxlen and (frame := window[_RADIUS]):
            if times is not None and float(frame.clip.pts[0]) not in times:
                continue
            around = (window[_RADIUS + way * step] for step in range(1, _RADIUS + 1) for way in (-1, 1))
            yield Clip(_denoised(frame, filter(None, around), estimator)[None], frame.clip.start, frame.clip.pts)


def _frames_of(clips: Iterable[Clip]) -> Iterator[_Frame]:
    for clip in clips:
        for index, (image, time) in enumerate(zip(clip.frames, clip.pts, strict=True)):
            yield _Frame(Clip(image[None], clip.start + index, (time,)))


def _denoised(frame: _Frame, neighbours: Iterable[_Frame], estimator: DISFlow) -> Picture:
    """Average a frame with its neighbours, which come in the order of their distance."""
    gain, least = Exposure.of(frame.image).gain, _REPEATED * frame.fine.size**0.5
    alike = (each for each in neighbours if each.image.shape == frame.image.shape)
    distinct = (each for each in alike if gain * cv2.norm(frame.fine, each.fine) > least)
    if not (nearest := next(distinct, None)) or gain * _noise(frame, [nearest.fine]) <= _NOISY[0]:  # spares the flow
        return frame.image
    others = [nearest, *distinct]
    own = thumbnail_of(frame.image)  # compared with another shot, texture would pass for noise
    if not (others := [x for x in others if transition_between(own, thumbnail_of(x.image)) is not Transition.CUT]):
        return frame.image
    prepared = estimator.prepare(frame.image)
    flows = [estimator.between(prepared, estimator.prepare(each.image)) for each in others]
    details = [warped(each.fine, flow) for each, flow in zip(others, flows, strict=True)]
    noise = _noise(frame, details)
    if not (strength := float(np.interp(gain * noise, _NOISY, (0, 1)))):
        return frame.image
    image, total = np.asarray(frame.image), np.ones(frame.image.shape[:2], np.float32)
    for other, flow, fine in zip(others, flows, details, strict=True):
        moved = warped(other.coarse, flow)
        light = float(np.median((frame.coarse[::4, ::4] + 1) / (moved[::4, ::4] + 1)))  # flicker is no noise either
        coarse = _agreement(np.asarray(frame.coarse - light * moved, np.float32) / noise, *_COARSE_ERRORS)
        weight = strength * np.minimum(coarse, _agreement((frame.fine - fine) / noise, *_FINE_ERRORS))
        weight = imaging.resize_map(weight, total.shape)
        aligned = cv2.convertScaleAbs(warped(np.asarray(other.image), flow), alpha=light)
        image = cv2.blendLinear(image, aligned, total, weight)
        total += weight
    return np.asarray(cv2.fastNlMeansDenoising(image, None, strength * _REMAINING * noise, 3, 9), np.uint8)


def _agreement(difference: Float32Array, usual: tuple[float, float], limits: tuple[float, float]) -> Float32Array:
    """From 0 to 1, how well noise explains a difference (h, w, 3). Whoever is faint and fast must not be averaged away.

    usual: the range of its median square, from white noise to that which a codec has made coarse. limits: multiples of
    the median, up to which places agree, and from which they do not.
    """
    error = imaging.smooth(_power(difference), _COARSE)
    error /= np.clip(np.median(error[::4, ::4]), *usual)
    return ((limits[1] - error) / (limits[1] - limits[0])).clip(0, 1)


def _noise(frame: _Frame, others: Sequence[Float32Array]) -> float:
    """The standard deviation of the noise in the fine band of a frame, given that band of its neighbours.

    Texture is the same in all of them, and motion leaves plain places plain. Only noise is everywhere, and always new.
    """
    size = max(1, frame.fine.shape[1] // _BLOCK), max(1, frame.fine.shape[0] // _BLOCK)

    def blocks(values: Float32Array) -> Float32Array:
        return np.asarray(cv2.resize(values, size, interpolation=cv2.INTER_AREA))

    changes = np.median([blocks(_power(frame.fine - each)) for each in others], 0) / 2
    levels = cv2.cvtColor(frame.coarse, cv2.COLOR_RGB2GRAY)
    clipped = blocks(((levels < _CLIPPED[0]) | (levels > _CLIPPED[1])).astype(np.float32))
    samples = np.minimum(blocks(_power(frame.fine)), changes)[clipped < 0.25]
    return float(np.percentile(samples, _QUIET)) ** 0.5 if samples.size else 0.0


def _power(values: Float32Array) -> Float32Array:
    """The mean square over the channels of (h, w, 3)."""
    return np.asarray(cv2.transform(values * values, np.full((1, 3), 1 / 3, np.float32)))
