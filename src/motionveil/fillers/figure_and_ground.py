"""Figure and ground: two kinds of noise that replace whole frames, and preserve only outlines and motion."""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from fractions import Fraction
from functools import partial
from typing import Literal, get_args

import numpy as np

from .. import ops
from .._core.errors import OptionError
from .._core.types import Clip, DeviceFrames, DeviceImage, Float32Array, UInt8Array
from ..flow import camera_motion
from ..noise import NoiseField, NoiseStatistics, default_grain, hidden_motion, with_stiff_heads
from ..noise.region import heads_in
from .filler import Filler

Ground = Literal["camera", "still"]

# Figures are light and warm. The ground is dark and cold, with little contrast, and nowhere as light as a figure.
_FIGURE = NoiseStatistics((0.82, 0.78, 0.70), (0.17, 0.18, 0.19))
_GROUND = NoiseStatistics((0.10, 0.12, 0.16), (0.045, 0.05, 0.06))
_RESTING = (0.30, 0.35, 0.43)  # colour of figures at rest
_HEAD = (0.60, 0.65, 0.73)  # colour of heads at rest, so that they can be told apart from bodies
_GRAIN, _GROUND_GRAIN = 0.75, 2.0  # relative to the grain at which noise carries motion best
_AT_REST = 0.25  # contrast of the noise of figures at rest, which shows slight motion
_FAST = 0.25  # speed, in short sides per second, at which figures have two thirds of the full contrast
_AFTERGLOW = 0.12  # half-life of that contrast, in seconds
_OUTLINE = 0.006  # smoothing of outlines relative to the short side; removes specks, hairstyles and collars
_EDGE = 1.0  # softness of outlines: standard deviation in pixels, at a short side of 480


@dataclass(kw_only=True, eq=False)
class FigureAndGround(Filler):
    """Light, fine noise where people are, and dark, coarse noise elsewhere; both depend on motion alone.

    The shape of the figures is `Clip.what`, or the opacity where that is unknown: binary, without any margin. Their
    noise moves like that of `MotionNoise`, and is brighter where they move relative to the camera, so that a hand in
    front of a body is visible. Heads are lighter than bodies. The ground reveals nothing about the background, not even
    its depth.

    Args:
        ground: ``camera`` moves the ground with the camera, as one plane; ``still`` does not move it.
        light: Whether brightness depends on motion; otherwise figures are equally light all over.
        grain: Grain of the figures, see `noise.NoiseField`; that of the ground is coarser.
        face_motion: See `MotionNoise`.
        seed: See `MotionNoise`.

    Raises:
        OptionError: For an unknown ground.

    Example:
        ```
        obfuscate_video("film.mp4", "out.mp4", preset="figure_ground", filler=FigureAndGround(ground="still"))
        ```
    """

    draws_ground = True
    independent = True

    ground: Ground = "camera"
    light: bool = True
    grain: float | None = None
    face_motion: bool = False
    seed: int | None = field(default=None, repr=False)  # the repr goes into manifests

    def __post_init__(self) -> None:
        if self.ground not in get_args(Ground):
            raise OptionError(f"no ground {self.ground!r}; choose from {', '.join(get_args(Ground))}")

    def stream(self, clips: Iterable[Clip]) -> Iterator[DeviceFrames]:
        """Frames of figures on a ground."""
        scene: _Scene | None = None
        for clip in clips:
            scene = scene or _Scene(self, clip)
            unknown = (None,) * len(clip)
            assert clip.opacity is not None
            frames = zip(clip.opacity, clip.what or unknown, clip.flow_to_previous or unknown, clip.pts, strict=True)
            yield ops.stack([scene.draw(*frame) for frame in frames])


class _Scene:
    """The state of one video. Call `draw` once per frame."""

    def __init__(self, settings: FigureAndGround, first: Clip) -> None:
        self._settings = settings
        height, width = self._size = first.frames.shape[1], first.frames.shape[2]
        generator = np.random.default_rng(settings.seed)
        usual = default_grain(height, width)
        noise = partial(NoiseField, height, width, palette="calm", generator=generator)
        self._figure = noise(grain=settings.grain or max(4.0, _GRAIN * usual), statistics=_FIGURE)
        self._ground = noise(grain=_GROUND_GRAIN * usual, statistics=_GROUND)
        self._resting, self._head = (
            ops.as_uint8(np.full((height, width, 3), colour, np.float32) * 255) for colour in (_RESTING, _HEAD)
        )
        self._ground_image: DeviceImage | None = None
        self._light: Float32Array | None = None
        self._last_pts: Fraction | None = None

    def draw(
        self, opacity: Float32Array, what: UInt8Array | None, flow: Float32Array | None, pts: Fraction
    ) -> DeviceImage:
        """The next frame, (H, W, 3). opacity: (H, W). what, flow: see `Clip`. pts: in seconds."""
        side, heads = min(self._size), heads_in(what)
        if what is not None:
            opacity = ops.resize_map((what > 0).astype(np.float32), self._size)
        # Binarise the figures: confidence values would leak information about the original.
        shape = ops.smooth(np.asarray(opacity >= 0.5, np.float32), _OUTLINE * side)
        shape = ops.smooth(np.asarray(shape >= 0.5, np.float32), max(0.7, _EDGE * side / 480))
        seconds = 0.0 if self._last_pts is None else float(pts - self._last_pts)
        self._last_pts = pts
        if flow is None:
            self._light, self._ground_image = None, self._ground.advance(None)
            noise = self._figure.advance(None, shape)
        else:
            flow = flow if self._settings.face_motion else with_stiff_heads(flow, heads)
            camera, own = camera_motion(flow, shape), hidden_motion(flow, shape)
            moving = camera if self._settings.ground == "camera" else None
            if self._ground_image is None or moving is not None:
                self._ground_image = self._ground.advance(moving)
            noise = self._figure.advance(own, shape)
            if self._settings.light:
                self._light = self._lighting(own, camera, seconds)
        if self._settings.light:
            resting: DeviceImage = self._resting
            strength = np.zeros(self._size, np.float32) + _AT_REST
            if heads is not None:
                of_heads = ops.smooth(ops.resize_map(heads, self._size), _OUTLINE * side)
                resting = ops.blend(resting, self._head, of_heads)
            if self._light is not None:
                strength = ops.resize_map(_AT_REST + (1 - _AT_REST) * ops.smooth(self._light, 1.0), self._size)
            noise = ops.blend(resting, noise, strength)
        assert self._ground_image is not None
        return ops.blend(self._ground_image, noise, shape)

    def _lighting(self, own: Float32Array, camera: Float32Array | None, seconds: float) -> Float32Array:
        """Brightness from motion, (h, w) in [0, 1]: rises at once, and then decays while it moves with the flow."""
        step = own if camera is None else own - camera
        speed = (step * step).sum(-1) ** 0.5 / (min(own.shape[0], own.shape[1]) * max(seconds, 1e-3))
        now: Float32Array = speed / (speed + _FAST / 2)
        if self._light is None or self._light.shape != now.shape:
            return now
        fading: float = 0.5 ** (seconds / _AFTERGLOW)
        return ops.greatest([now, ops.warp(self._light, own) * fading])
