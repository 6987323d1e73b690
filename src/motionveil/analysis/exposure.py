"""Corrects dim light, coloured light and haze for the analysis. Otherwise the networks miss people."""

from collections.abc import Iterable, Iterator
from dataclasses import replace
from functools import reduce
from typing import NamedTuple

import cv2
import numpy as np

from .. import imaging
from .._core.types import Clip, Picture, UInt8Array

_THUMBNAIL = 90, 160
_WHITES, _GAINS = (48, 80, 120), (3.5, 2.1, 1.0)  # by the 99th percentile of a frame; more gain would raise only noise
_LAMP, _LAMPS = 230, 0.25  # the level of a lamp or a window, and the most of a frame that these take with their glow
_BALANCES = 0.6, 0.68  # edges in the weakest channel relative to the strongest: in coloured light, and in white
_EDGE = 25  # step in levels beyond which an edge gains little weight, or white captions would prevail
_BLACK = 2  # the highest level in the bars around a picture
_HAZY, _CLEAR = (40, 60), 20  # the darkest level of a frame from which it is stretched, and in full; and to what
_ROOM = 9  # pixels of the thumbnail over which the gain falls off
_DOUBLING = 4.0  # seconds in which the gain may double in steady light


class Exposure(NamedTuple):
    """How to correct a frame.

    Attributes:
        gain: The factor, 1 or more, by which it is too dark.
        saturation: From 0 to 1, the share of its colour that is kept. Under a sodium lamp or through night vision, the
            networks do better in grey than with a white balance, which amplifies the noise of the weak channels.
        loss: The factor, 1 or more, by which that darkens it.
        haze: From 0 to 1, the share of its contrast that fog or a dirty lens has taken.
    """

    gain: float = 1.0
    saturation: float = 1.0
    loss: float = 1.0
    haze: float = 0.0

    @classmethod
    def of(cls, frame: Picture) -> Exposure:
        """That of a single frame (H, W, 3) uint8 RGB."""
        return _measured(frame)[0]

    @property
    def changes_colours(self) -> bool:
        """Whether `corrected` differs from `brightened`."""
        return self.saturation < 1 or self.haze > 0

    def brightened(self, frame: Picture) -> UInt8Array:
        """A frame (H, W, 3) uint8 RGB with all its colour, which reveals changes and tells people apart."""
        return _brightened(frame, self.gain)

    def corrected(self, frame: Picture) -> UInt8Array:
        """A frame (H, W, 3) uint8 RGB as the networks see it."""
        image = _desaturated(_dehazed(np.asarray(frame), self.haze), self.saturation)
        return _brightened(image, min(self.gain * self.loss, _GAINS[0]))


def _brightened(frame: Picture, gain: float) -> UInt8Array:
    """A frame times a gain, which falls off around what is well lit: it may be a face."""
    if gain == 1:
        return np.asarray(frame)
    levels = _levels(imaging.resize_image(frame, _THUMBNAIL)).clip(1)
    gains = (255 / cv2.dilate(levels, np.ones((_ROOM + 2,) * 2, np.uint8))).clip(1, gain)
    steps = cv2.convertScaleAbs(cv2.blur(gains, (_ROOM, _ROOM)), alpha=64)
    factors = imaging.resize_image(cv2.merge([steps] * 3), frame.shape)
    return np.asarray(cv2.multiply(np.asarray(frame), factors, scale=1 / 64))


def _measured(frame: Picture) -> tuple[Exposure, float]:
    """The result of `Exposure.of`, and the median level between black bars."""
    levels = _levels(thumbnail := imaging.resize_image(frame, _THUMBNAIL))
    picture = levels[levels.max(1) > _BLACK][:, levels.max(0) > _BLACK]
    median = float(np.median(picture)) if picture.size else 0
    lamps = imaging.dilate(levels >= _LAMP, _ROOM)  # they say nothing about the light on people
    gain = np.interp(np.percentile(levels[~lamps] if lamps.mean() <= _LAMPS else levels, 99), _WHITES, _GAINS)
    saturation = float(np.interp(_balance(thumbnail), _BALANCES, (0, 1)))
    loss = (levels.mean() + 1) / (_levels(_desaturated(thumbnail, saturation)).mean() + 1)
    return Exposure(float(gain), saturation, float(loss), _haze(thumbnail)), max(1.0, median)


def _haze(thumbnail: UInt8Array) -> float:
    """By the dark channel prior (He et al., CVPR 2009): in clear air, something is nearly black in some channel."""
    darkest, brightest = int(thumbnail.min()), int(thumbnail.max())
    if darkest <= _HAZY[0] or brightest - darkest <= _BLACK:  # clear, or blank
        return 0.0
    black = float(np.interp(darkest, _HAZY, (_HAZY[0], _CLEAR)))
    return min((darkest - black) / (brightest - black), 1 - 1 / _GAINS[0])


def _dehazed(frame: UInt8Array, haze: float) -> UInt8Array:
    """A frame without a veil of its brightest level."""
    if not haze:
        return frame
    veil = haze * int(imaging.resize_image(frame, _THUMBNAIL).max())
    return np.asarray(cv2.addWeighted(frame, 1 / (1 - haze), frame, 0, -veil / (1 - haze)), np.uint8)


def _balance(thumbnail: UInt8Array) -> float:
    """From 0 to 1, how white the light is, by the grey-edge hypothesis (van de Weijer et al., TIP 2007).

    A lawn or a painted wall has one colour too, but the edges of what is on it are grey on average.
    """
    edges = cv2.morphologyEx(thumbnail, cv2.MORPH_GRADIENT, np.ones((2, 2), np.uint8))
    means = cv2.mean(edges / (_levels(edges)[..., None] + np.float32(_EDGE)))[:3]
    return min(means) / max(means) if max(means) else 1.0


def _desaturated(frame: UInt8Array, saturation: float) -> UInt8Array:
    if saturation == 1:
        return frame
    grey = cv2.merge([cv2.cvtColor(frame, cv2.COLOR_RGB2GRAY)] * 3)
    return np.asarray(cv2.addWeighted(frame, saturation, grey, 1 - saturation, 0))


def _levels(image: UInt8Array) -> UInt8Array:
    """The brightest channel."""
    return reduce(np.maximum, np.moveaxis(image, 2, 0))


def well_exposed(clips: Iterable[Clip]) -> Iterator[tuple[Clip, list[Exposure]]]:
    """Yield each clip of a video with brightened frames, and their exposures.

    The gain jumps only as far as the light does. Any other jump would look like a cut, and like other clothes.
    """
    last: tuple[float, float, float] | None = None
    for clip in clips:
        exposures = list[Exposure]()
        for time, (wanted, median) in zip(map(float, clip.pts), map(_measured, clip.frames), strict=True):
            then, gain, light = last or (time, wanted.gain, median)
            (low, high), drift = sorted((gain, gain * light / median)), 2 ** min(abs(time - then) / _DOUBLING, 2)
            exposures.append(wanted._replace(gain=min(max(wanted.gain, low / drift), high * drift)))
            last = time, exposures[-1].gain, median
        frames, is_dim = (
            map(Exposure.brightened, exposures, clip.frames, strict=False),
            any(each.gain > 1 for each in exposures),
        )
        yield replace(clip, frames=np.stack([*frames])) if is_dim else clip, exposures
