"""Stand-ins: hidden people are replaced by drawn figures in front of the background."""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from fractions import Fraction

import numpy as np

from .. import ops
from .._core.sections import SECTION
from .._core.types import Clip, Float32Array, Part, Person, UInt8Array
from ..detection.saliency import things_in
from ..flow import camera_motion
from ..noise import Renewals
from ..people.body import occupied
from .background import Background
from .figures import SETS, Figure, draw_figure, draw_others, wardrobe
from .filler import Filler

_SIDE = 360  # maximum short side for rendering, in pixels; the result is upscaled by an integer factor
_GRAIN = 3.0  # standard deviation of camera noise, in levels; without it, networks classify figures as drawings
_MIDDLE = 128  # mean level of the grain, which is subtracted
_BRIGHT = 100.0  # mean scene level at which figures reach full brightness
_MIN_LIGHT = 0.35  # their minimum brightness, relative to that
_ADAPTATION = 0.1  # brightness adaptation rate per frame
_LIMB_MARGIN = 0.2  # distance from limbs, relative to a torso, that is never background
_COARSE = 4  # grid cell size in pixels, for camera motion and figure margins
_SPARSE = np.s_[::8, ::8]  # pixels at which the brightness of a scene is measured
_FIGURE_MARGIN = 0.8  # distance from limbs, relative to a torso, in which hidden pixels belong to a figure


@dataclass(kw_only=True, eq=False)
class StandIn(Filler):
    """Drawn figures that people and networks recognise as people.

    Figures are drawn from joints (`Clip.people`), in constant or random colours. Other hidden regions are drawn
    roughly, from `Clip.what`. The rest is background: as last seen, or else extrapolated from the surroundings. Text
    and number plates are always extrapolated, and objects have one colour. Nothing depends on hidden pixels.

    Args:
        same_colours: All figures wear the same clothes.
        level_gait: All figures walk with the same gait, as people can be identified by theirs.
        seed: See `MotionNoise`.
        section: See `MotionNoise`.

    Example:
        ```
        obfuscate_video("film.mp4", "out.mp4", filler=StandIn(level_gait=True))
        ```
    """

    independent = True

    same_colours: bool = False
    level_gait: bool = False
    seed: int | None = field(default=None, repr=False)
    """Left out of the repr, which goes into manifests."""
    section: float = field(default=SECTION, repr=False)

    def stream(self, clips: Iterable[Clip]) -> Iterator[UInt8Array]:
        """The background with figures in the hidden regions of each clip; elsewhere the frames as they are."""
        scene: _Scene | None = None
        for clip in clips:
            assert clip.opacity is not None
            scene = scene or _Scene(self, clip)
            unknown = (None,) * len(clip)
            flows, whats = clip.flow_to_previous or unknown, clip.what or unknown
            people = clip.people or ((),) * len(clip)
            frames = zip(clip.frames, clip.opacity, whats, people, flows, clip.pts, strict=True)
            yield ops.stack([scene.draw(*frame) for frame in frames])


class _Scene:
    """The state of one video. Call `draw` once per frame."""

    def __init__(self, settings: StandIn, first: Clip) -> None:
        height, width = first.frames.shape[1], first.frames.shape[2]
        self._factor = -(-min(height, width) // _SIDE)
        self._canvas = -(-height // self._factor), -(-width // self._factor)
        self._cells = -(-self._canvas[0] // _COARSE), -(-self._canvas[1] // _COARSE)
        self._renewals = Renewals(settings.seed, settings.section)
        self._generator = self._renewals.first
        self._wardrobe = wardrobe(self._generator, same=settings.same_colours)
        grain = self._generator.normal(_MIDDLE, _GRAIN, (2 * self._canvas[0], 2 * self._canvas[1], 1))
        self._grain = ops.as_uint8(grain.astype(np.float32)).repeat(3, -1)
        self._background = Background()
        self._empty: UInt8Array | None = None  # the last frame, if there are no people in it
        self._light = 1.0

    def draw(
        self,
        frame: UInt8Array,
        opacity: Float32Array,
        what: UInt8Array | None,
        people: Sequence[Person],
        flow: Float32Array | None,
        pts: Fraction,
    ) -> UInt8Array:
        """The next frame, (H, W, 3). opacity: (H, W). what, people, flow: see `Clip`. pts: in seconds."""
        new = self._renewals.at(pts)
        self._generator, cut = new or self._generator, flow is None or new is not None
        opacity = ops.to_host(opacity)
        hidden = ops.dilate_mask(ops.resize_map(opacity, self._canvas) > 0, 1)
        # Keep people missed by the mask out of the background.
        covered = hidden | occupied(people, self._canvas, cell=self._factor, margin=_LIMB_MARGIN)
        if not covered.any():
            self._empty = frame
            return frame
        if self._empty is not None and not cut:
            self._background.reset(ops.to_host(ops.resize_image(self._empty, self._canvas)))
        self._empty = None
        image = ops.to_host(ops.resize_image(frame, self._canvas))
        signs = None
        if what is not None and what.max() >= Part.SIGN:
            objects = np.isin(what, (Part.SIGN, Part.OBJECT)).astype(np.float32)
            signs = hidden & (ops.resize_map(objects, self._canvas) > 0)
        camera = None if flow is None else camera_motion(ops.resize_flow(ops.to_host(flow), self._cells), opacity)
        picture = self._background.advance(image, covered, camera, cut=cut, signs=signs)
        if not hidden.any():
            return frame
        picture = picture.copy()
        figures = list(self._figures(people, hidden))
        around = occupied(people, self._cells, cell=_COARSE * self._factor, margin=_FIGURE_MARGIN).astype(np.float32)
        rest = draw_others(things_in(opacity) if what is None else what, around, self._wardrobe[0], self._canvas)
        # Figures are as bright as the visible part of the frame.
        if len(visible := image[_SPARSE][~hidden[_SPARSE]]):
            light = float(np.clip(visible.mean() / _BRIGHT, _MIN_LIGHT, 1))
            self._light = light if cut else self._light + _ADAPTATION * (light - self._light)
        for drawn in [rest, *figures] if rest else figures:
            lit = ops.scale_image(drawn.colours, np.full(3, self._light, np.float32))
            picture[drawn.box] = ops.blend(picture[drawn.box], lit, drawn.opacity)
        rows, columns = ops.box_of(hidden)
        small = picture[rows, columns]
        # Each frame uses a different crop of the same grain texture.
        down, across = self._generator.integers(0, self._canvas)
        grain = self._grain[down:, across:][: small.shape[0], : small.shape[1]]
        small = ops.to_device(ops.mix(small, 1.0, grain, self._light, -_MIDDLE * self._light), ops.device_of(frame))
        return ops.enlarge(frame, small, self._factor, rows.start * self._factor, columns.start * self._factor)

    def _figures(self, people: Sequence[Person], hidden: ops.Mask) -> Iterator[Figure]:
        """Draw the hidden people, back to front."""

        def is_hidden(point: Float32Array) -> bool:
            column, row = map(round, point.tolist())
            inside = 0 <= row < hidden.shape[0] and 0 <= column < hidden.shape[1]
            return not inside or bool(hidden[row, column])

        for person in sorted(people, key=lambda each: float(each.joints[:, 1].max())):
            joints = (person.joints if person.stand_in is None else person.stand_in).copy()
            joints[:, :3] /= self._factor
            drawn = draw_figure(joints, self._wardrobe[(person.number - 1) % SETS], self._canvas, is_hidden)
            if drawn is not None:
                yield drawn
