"""Noise fillers: independent, static, or moving with the scene."""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field

import numpy as np

from .. import ops
from .._core.types import Clip, DeviceFrames, DeviceImage
from ..noise import NoiseField, NoiseStatistics, Palette, Transport, draw_noise, statistics_of
from ..noise.region import heads_in, hidden_motion, relief, with_stiff_heads
from .filler import Filler


@dataclass(kw_only=True, eq=False)
class MotionNoise(Filler):
    """Noise that moves with the scene. It depends on the video only through its motion.

    Args:
        transport: See `NoiseField`.
        grain: See `NoiseField`.
        statistics: Colour statistics, as an object or a name in `noise.STATISTICS`.
        palette: See `NoiseField`.
        shading: Shade hidden regions like soft surfaces, see `noise.relief`.
        face_motion: Let noise follow motion within faces, such as lips. Otherwise each head in the region moves
            rigidly.
        seed: None draws from the operating system's entropy and stores nothing. With a known seed, results are
            reproducible, and pixels that are not fully covered can be recovered.

    Raises:
        OptionError: For invalid settings.

    Example:
        ```
        obfuscate_video("film.mp4", "out.mp4", filler=MotionNoise(palette="indigo"))
        ```
    """

    transport: Transport = "particles"
    grain: float | None = None
    statistics: NoiseStatistics | str = "wide"
    palette: Palette = "slate"
    shading: bool = True
    face_motion: bool = False
    seed: int | None = field(default=None, repr=False)  # the repr goes into manifests

    def __post_init__(self) -> None:
        self.statistics = statistics_of(self.statistics)

    @property
    def independent(self) -> bool:
        """True, unless the statistics were measured."""
        return not statistics_of(self.statistics).measured

    def stream(self, clips: Iterable[Clip]) -> Iterator[DeviceFrames]:
        """The noise for each clip."""
        noise_field: NoiseField | None = None
        for clip in clips:
            unknown = (None,) * len(clip)
            noise_field = noise_field or NoiseField(
                *clip.frames.shape[1:3],
                transport=self.transport,
                grain=self.grain,
                statistics=statistics_of(self.statistics),
                palette=self.palette,
                generator=np.random.default_rng(self.seed),
                planar=ops.weights_of(clip.frames),
            )
            flows, whats = clip.flow_to_previous or unknown, clip.what or unknown
            opacities = unknown if clip.opacity is None else clip.opacity
            noise = []
            for flow, opacity, what in zip(flows, opacities, whats, strict=True):
                light = None
                # Particles move with the hidden region, and noise images with the whole scene.
                if self.transport == "particles" and opacity is not None:
                    heads = heads_in(what)
                    if self.shading:
                        light = relief(opacity, heads)
                    if flow is not None:
                        flow = hidden_motion(flow if self.face_motion else with_stiff_heads(flow, heads), opacity)
                noise.append(noise_field.advance(flow, opacity, light))
            yield ops.stack(noise)


@dataclass(kw_only=True, eq=False)
class IidNoise(Filler):
    """Noise that is independent in each frame (Fig. 8 of Ilic et al., CVPR 2024); preserves no motion.

    Args:
        grain: See `noise.draw_noise`.
        statistics: Colour statistics, as an object or a name in `noise.STATISTICS`.
        seed: See `MotionNoise`.

    Example:
        ```
        obfuscate_video("film.mp4", "out.mp4", filler=IidNoise(grain=2))
        ```
    """

    grain: float = 1.0
    statistics: NoiseStatistics | str = "kinetics"
    seed: int | None = field(default=None, repr=False)

    def __post_init__(self) -> None:
        self.statistics = statistics_of(self.statistics)

    @property
    def independent(self) -> bool:
        """True, unless the statistics were measured."""
        return not statistics_of(self.statistics).measured

    def stream(self, clips: Iterable[Clip]) -> Iterator[DeviceFrames]:
        """Independent noise for each frame."""
        generator = np.random.default_rng(self.seed)
        for clip in clips:
            yield ops.stack([self._draw(clip, generator) for _ in clip.pts])

    def _draw(self, clip: Clip, generator: np.random.Generator) -> DeviceImage:
        statistics = statistics_of(self.statistics)
        return draw_noise(*clip.frames.shape[1:3], grain=self.grain, statistics=statistics, generator=generator)


class StaticNoise(IidNoise):
    """One noise image for the whole video (Sec. 4.1 of Ilic et al.); it reveals outlines, and does not move.

    Example:
        ```
        obfuscate_video("film.mp4", "out.mp4", filler=StaticNoise())
        ```
    """

    def stream(self, clips: Iterable[Clip]) -> Iterator[DeviceFrames]:
        """The same noise for each frame."""
        generator = np.random.default_rng(self.seed)
        picture: DeviceImage | None = None
        for clip in clips:
            picture = self._draw(clip, generator) if picture is None else picture
            yield ops.stack([picture] * len(clip))
