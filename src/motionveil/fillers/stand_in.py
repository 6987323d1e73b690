"""Stand-ins: hidden people are replaced by drawn figures in front of the background.

`StandIn` is the filler. `Background` remembers what is behind hidden regions, `draw_figure` draws a person from their
joints, and `draw_others` draws everything else that is hidden from a map of parts.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from fractions import Fraction
from functools import reduce
from typing import Any, NamedTuple, Self

import numpy as np
import numpy.typing as npt

from .. import ops
from .._core.sections import SECTION, Renewals
from .._core.types import Clip, DeviceFloats, DeviceFrames, DeviceImage, Float32Array, Part, Person, UInt8Array
from ..detection.templates import things_in
from ..flow import camera_motion
from ..people.body import EARS, JOINTS, TRUNK, body_model, has_figure, is_certain, occupied, pose_distance, torso_of
from .filler import Filler

_SIDE = 360  # maximum short side for rendering, in pixels; the result is upscaled by an integer factor
_GRAIN = 3.0  # standard deviation of camera noise, in levels; without it, networks classify figures as drawings
_MIDDLE = 128  # mean level of the grain, which is subtracted
_BRIGHT = 100.0  # mean scene level at which figures reach full brightness
_MIN_LIGHT = 0.35  # their minimum brightness, relative to that
_ADAPTATION = 0.1  # brightness adaptation rate per frame
_LIMB_MARGIN = 0.2  # distance from limbs, relative to a torso, that is never background
_COARSE = 4  # grid cell size in pixels, for camera motion and figure margins
_HUG = 5  # maximum seconds for which somebody is drawn in the arms of another person
_NEAR, _EMBRACE = 1.5, 0.3  # maximum distance of the two when last seen, and as drawn; relative to a torso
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

    def stream(self, clips: Iterable[Clip]) -> Iterator[DeviceFrames]:
        """The background with figures in the hidden regions of each clip; elsewhere the frames as they are."""
        scene: _Scene | None = None
        for clip in clips:
            assert clip.opacity is not None
            scene = scene or _Scene(self, clip)
            unknown = (None,) * len(clip)
            flows, whats = clip.flow_to_previous or unknown, clip.what or unknown
            people, shown = clip.people or ((),) * len(clip), clip.shown or (frozenset[int](),) * len(clip)
            frames = zip(clip.frames, clip.opacity, whats, people, shown, flows, clip.pts, strict=True)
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
        self._empty: DeviceImage | None = None  # the last frame, if there are no people in it
        self._light = 1.0
        self._last: dict[int, tuple[Person, Fraction]] = {}  # by number: where and when they were last seen

    def draw(
        self,
        frame: DeviceImage,
        opacity: DeviceFloats,
        what: UInt8Array | None,
        people: Sequence[Person],
        shown: frozenset[int],
        flow: DeviceFloats | None,
        pts: Fraction,
    ) -> DeviceImage:
        """The next frame, (H, W, 3). opacity: (H, W). what, people, shown, flow: see `Clip`. pts: in seconds."""
        new = self._renewals.at(pts)
        self._generator, cut = new or self._generator, flow is None or new is not None
        merged = self._merged(people, pts, cut=cut)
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
        people = [*filter(has_figure, people), *merged]
        figures = list(self._figures([each for each in people if each.number not in shown], hidden))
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
        grainy = ops.to_device(ops.mix(small, 1.0, grain, self._light, -_MIDDLE * self._light), ops.device_of(frame))
        return ops.enlarge(frame, grainy, self._factor, rows.start * self._factor, columns.start * self._factor)

    def _merged(self, people: Sequence[Person], pts: Fraction, *, cut: bool) -> list[Person]:
        """People whose silhouette has merged with somebody else's, in their last pose: a hug needs two figures."""
        self._last = {} if cut else {number: last for number, last in self._last.items() if pts - last[1] <= _HUG}
        self._last |= {each.number: (each, pts) for each in people if each.has_pose and is_certain(each.joints)}
        merged = []
        for number in sorted(self._last.keys() - {person.number for person in people}):
            last = self._last[number][0]
            rivals = (each for each in people if number in dict(each.rivals))
            partner = next((each for each in rivals if pose_distance(each.joints, last.joints) < _NEAR), None)
            if partner is not None:
                offset, limit = (last.joints - partner.joints)[TRUNK, 0].mean(), _EMBRACE * torso_of(partner.joints)
                shift = np.array([offset.clip(-limit, limit) - offset, 0, 0, 0], np.float32)
                merged.append(last._replace(joints=last.joints + shift, stand_in=None))
        return merged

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
        """Replace the background with a frame without hidden pixels, (h, w, 3)."""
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
        """Replace the hidden pixels of a frame with the background. Returns (h, w, 3).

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
    """Replace each connected component of a mask (h, w) in an image (h, w, 3) with its extrapolated surroundings."""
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


# Muted colours, because networks classify bright ones as drawings. Skin and hair are the same for all figures.
SKIN, HAIR = (196, 150, 122), (56, 42, 35)
_THING = (112, 116, 122)  # hidden objects
_SHIRTS = ((118, 54, 50), (196, 192, 184), (56, 78, 120), (82, 102, 74), (160, 126, 74), (134, 98, 128), (62, 64, 70))
_TROUSERS = ((46, 50, 66), (62, 76, 106), (64, 60, 55), (98, 90, 78))
_SHOES = (44, 42, 42)
SETS = 8  # number of outfits; reused in larger groups

# Lengths are relative to a torso, unless noted otherwise.
_NOSE, _EYES = 0, (2, 5)  # joint indices
_HEAD, _TALL = 0.165, 1.28  # half the width of a head, and its height relative to its width
_ABOVE = 0.42  # half the width of a head relative to its height above the shoulders
_AHEAD = 0.12  # distance from the ears to the middle of a head, relative to half its width
_HAIRLINE = 0.5  # height above the middle of a head at which hair begins, relative to half its height
_IN_FRONT = 0.4  # how far in front of the head a limb must be to occlude it
_TRUNK, _FACE, _HAIR = 253, 254, 255  # labels of bodies that consist of several pieces; limbs are numbered from 1

_SHADE, _LEVEL = 0.5, 0.62  # contrast of light and shadow, and the light on a flat surface
_STEEP = 0.75  # vertical component of surface normals; lower values exaggerate the relief
_LIGHT = (-0.295, -0.738, 0.59)  # direction of the light: from above, and a little from the left
_SOFT = 0.7  # smoothing of outlines, in pixels
_ROOM = 4  # pixels around a figure, for that smoothing

# Regions without a figure are drawn only if they contain one of these parts; in frames without figures, also a hand.
_DISTINCTIVE = (Part.HAIR, Part.FACE, Part.OTHER)
_MIN_REGION = 0.004  # minimum area of such a region, relative to the picture
_MIN_TOTAL = 0.002  # minimum total area


def wardrobe(generator: np.random.Generator, *, same: bool = False) -> UInt8Array:
    """Colours (`SETS`, 11, 3) uint8 RGB: for each set, by `Part`, and then of shoes. same: all sets are equal."""
    colours = np.zeros((SETS, len(Part) + 1, 3), np.uint8)
    colours[:, Part.HAIR] = HAIR
    colours[:, [Part.FACE, Part.HAND, Part.ARM]] = SKIN
    shirts, trousers = generator.permutation(_SHIRTS), generator.permutation(_TROUSERS)
    chosen = np.arange(SETS) * (not same)
    colours[:, Part.TORSO], colours[:, Part.LEG] = shirts[chosen % len(_SHIRTS)], trousers[chosen % len(_TROUSERS)]
    colours[:, [Part.OTHER, Part.OBJECT]], colours[:, -1] = _THING, _SHOES
    return colours


class Figure(NamedTuple):
    """A drawn figure."""

    box: tuple[slice, slice]  # its rows and columns in the picture
    colours: UInt8Array  # (h, w, 3) RGB
    opacity: Float32Array  # (h, w) in [0, 1]


def draw_figure(
    joints: Float32Array, colours: UInt8Array, size: tuple[int, int], is_hidden: Callable[[Float32Array], bool]
) -> Figure | None:
    """Draw one person; None if no limb is hidden.

    Proportions and haircut are the same for all figures.

    Args:
        joints: See `Person.joints`, in pixels of the picture.
        colours: One set of `wardrobe`.
        size: (height, width) of the picture.
        is_hidden: Whether a point (x, y) is hidden. Limbs are drawn if their middle is.
    """
    torso, limbs = torso_of(joints), body_model()
    head, depths, outlines = _Head.of(joints, torso), limbs.depths(joints), limbs.outlines(joints)
    has_head, middles = is_hidden(head.middle), limbs.ends.mean(1) @ joints[:JOINTS, :2]
    order = [index for index in np.argsort(-depths[:-1], kind="stable").tolist() if is_hidden(middles[index])]
    if not order and not has_head:
        return None
    corners = head.middle + 1.5 * head.radius * np.array([[-1], [1]])
    reach = np.concatenate([outlines[order].reshape(-1, 2), corners[: 2 * has_head]])
    first = np.floor(reach.min(0) - _ROOM).clip(0).astype(int)
    last = np.minimum(np.ceil(reach.max(0) + _ROOM).astype(int), size[::-1])
    if (first >= last).any():
        return None
    what, table = np.zeros((last[1] - first[1], last[0] - first[0]), np.uint8), np.zeros((256, 3), np.uint8)
    table[_TRUNK], table[_FACE], table[_HAIR] = colours[[Part.TORSO, Part.FACE, Part.HAIR]]
    table[1 : len(depths) + 1] = colours[limbs.colours]
    is_trunk = (limbs.colours == Part.TORSO) & (limbs.joints == 0)
    labels, polygons = np.where(is_trunk, _TRUNK, np.arange(len(depths)) + 1)[order], outlines[order] - first
    behind = depths[order] >= head.depth - _IN_FRONT
    ops.draw_polygons(what, polygons[behind], labels[behind])
    if has_head:
        head.draw(what, first)
    ops.draw_polygons(what, polygons[~behind], labels[~behind])
    box = slice(int(first[1]), int(last[1])), slice(int(first[0]), int(last[0]))
    return Figure(box, *_shaded(what, table, softness=max(0.8, 0.02 * torso)))


class _Head(NamedTuple):
    """The position and orientation of a head."""

    middle: Float32Array  # (x, y)
    radius: float  # half its width
    up: Float32Array  # direction of its crown, (x, y)
    face: tuple[float, float, float]  # direction of its face: components to the right, to the crown, to the camera
    depth: float  # in torso lengths; smaller is nearer

    @classmethod
    def of(cls, joints: Float32Array, torso: float) -> Self:
        """The head of a person with these joints."""
        ears, neck, pelvis = (joints[list(pair), :2].mean(0) for pair in (EARS, (11, 12), (23, 24)))
        up = _unit(_unit(ears - neck) + 0.6 * _unit(neck - pelvis))
        right = np.array([-up[1], up[0]], np.float32)
        # In close-ups, heads appear larger relative to the torso.
        radius = float(np.clip(_ABOVE * np.linalg.norm(ears - neck), _HEAD * torso, 2 * _HEAD * torso))
        nose = (joints[_NOSE, :2] - ears) / radius
        turned, nods = float((nose @ right).clip(-1, 1)), float((0.35 * (nose @ up) + 0.12).clip(-0.35, 0.35))
        # From the front, the left eye and ear are on the right.
        sides = sum(joints[left, :2] - joints[other, :2] for left, other in (_EYES, EARS))
        towards = float(np.sqrt(max(0.0, 1 - turned**2 - nods**2))) * (1 if sides @ right > 0 else -1)
        depth = float(joints[[_NOSE, *EARS], 2].min()) / torso
        return cls(ears + _AHEAD * radius * up, radius, up, (turned, nods, towards), depth)

    def draw(self, what: UInt8Array, first: npt.NDArray[np.int_]) -> None:
        """Draw hair and face into a map of labels, in place. first: (column, row) of its corner in the picture."""
        x, y = self.middle - first
        reach = 1.5 * self.radius + 1
        rows, columns = (slice(max(0, int(at - reach)), max(0, int(at + reach) + 1)) for at in (y, x))
        patch = what[rows, columns]
        down, across = np.indices(patch.shape, np.float32)
        across, down = (across + columns.start - x) / self.radius, (down + rows.start - y) / self.radius
        right = -self.up[1] * across + self.up[0] * down
        high = (self.up[0] * across + self.up[1] * down) / _TALL
        right = right * (1 + 0.22 * (-high).clip(0, 1))  # a chin is narrower
        towards = 1 - right**2 - high**2
        in_front = right * self.face[0] + high * self.face[1] + np.sqrt(towards.clip(0)) * self.face[2]
        # Seen from the front, a face reaches to the outline.
        is_face = (in_front > 0.15 - 0.2 * max(0.0, self.face[2])) & (high < _HAIRLINE + 0.1 * in_front)
        patch[towards >= 0] = np.where(is_face, _FACE, _HAIR)[towards >= 0]


def _unit(vector: Float32Array) -> Float32Array:
    return vector / max(1e-6, float(np.linalg.norm(vector)))


def draw_others(what: UInt8Array, drawn: Float32Array, colours: UInt8Array, size: tuple[int, int]) -> Figure | None:
    """Draw hidden regions without a figure: objects, and people whose joints are unknown. None if there are none.

    Args:
        what: (h, w), see `Clip.what`.
        drawn: Where figures are, with a margin, in [0, 1]; any size.
        colours: One set of `wardrobe`.
        size: (height, width) of the picture.
    """
    objects = what == Part.OBJECT
    what = np.where(objects | (what == Part.SIGN), Part.NOTHING, what)  # signs are inpainted
    own = np.where((what == Part.OTHER) | (ops.resize_map(drawn, what.shape) < 0.5), what, 0).astype(np.uint8)
    if np.count_nonzero(own) < _MIN_REGION * own.size and not objects.any():
        return None
    # A torso or a leg alone is usually a false detection, unless the rest is outside the frame.
    numbers = ops.pieces(own > 0)[1]
    distinctive = np.isin(own, _DISTINCTIVE if drawn.any() else (*_DISTINCTIVE, Part.HAND))
    distinctive[[0, -1]], distinctive[:, [0, -1]] = True, True
    # Small regions are usually false detections too.
    large = np.flatnonzero(np.bincount(numbers.ravel()) >= _MIN_REGION * own.size)
    own[~np.isin(numbers, np.intersect1d(numbers[distinctive], large))] = 0
    own[objects] = Part.OBJECT
    if (own > 0).mean() < _MIN_TOTAL and not objects.any():
        return None
    present = np.flatnonzero(np.bincount(own.ravel())[1:]) + 1
    parts = {part: ops.resize_map(ops.smooth((own == part).astype(np.float32), 1.0), size) for part in present.tolist()}
    inside = reduce(np.add, parts.values()) >= 0.5
    if not inside.any():
        return None
    box = ops.box_of(inside, _ROOM)
    shown = ops.strongest({part: values[box] for part, values in parts.items()}) * inside[box]
    table = np.zeros((256, 3), np.uint8)
    table[: len(colours)] = colours
    return Figure(box, *_shaded(shown, table, softness=1.5))


def _shaded(what: UInt8Array, table: UInt8Array, *, softness: float) -> tuple[UInt8Array, Float32Array]:
    """Shade bodies as soft surfaces lit from above. Returns colours (h, w, 3) and opacity (h, w).

    The height of each body is the square root of the distance to its border (similar to Johnston, *Lumo*, NPAR 2002),
    so that an arm in front of a chest stands out.

    Args:
        what: Labels of bodies, (h, w); 0 for none.
        table: Colours of the labels, (256, 3).
        softness: Smoothing of the relief, in pixels.
    """
    bodies = np.minimum(what, _FACE)  # hair and face are one body
    inner = what > 0
    across, down = bodies[:, 1:] == bodies[:, :-1], bodies[1:] == bodies[:-1]
    inner[:, 1:] &= across
    inner[:, :-1] &= across
    inner[1:] &= down
    inner[:-1] &= down
    height = ops.smooth(np.sqrt(ops.depth(inner)), softness)
    x, y = np.zeros_like(height), np.zeros_like(height)
    x[:, 1:-1], y[1:-1] = (height[:, 2:] - height[:, :-2]) / 2, (height[2:] - height[:-2]) / 2
    light = (_STEEP * _LIGHT[2] - x * _LIGHT[0] - y * _LIGHT[1]) / np.sqrt(x**2 + y**2 + np.float32(_STEEP**2))
    weight = (what > 0).astype(np.float32)
    bright = (1 + _SHADE * (light - _LEVEL)) * weight
    coverage = ops.smooth(weight, _SOFT)
    shades = ops.smooth(ops.scale_image(ops.paint(what, table), ops.as_float32(bright)), _SOFT)
    colours = ops.scale_image(shades, np.reciprocal(coverage.clip(0.02)))
    return colours, (1.6 * (coverage - 0.5) + 0.5).clip(0, 1)
