"""The region that matches templates: detection in keyframes, and propagation to the frames in between."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass, replace
from fractions import Fraction
from math import inf
from typing import Any, get_args

import numpy as np

from .. import ops
from .._core.concurrency import one_ahead
from .._core.errors import OptionError
from .._core.sections import SECTION
from .._core.types import Clip, DeviceFloats, DeviceFrames, DeviceImage, Float32Array, Part, Person, Point, UInt8Array
from ..networks.features import DescriptorGrid, Detailed, FeatureExtractor, Focusing, OrientationAware, mask_of, pooled
from ..detection.frames import Between, Frame, Positions, groups_of, per_clip, positions, propagated, small_grey
from ..detection.templates import (
    GROUPS,
    PARTS,
    Cells,
    Combine,
    Template,
    check_fingerprints,
    clamped_cosines,
    combine,
    matched,
    refine,
    to_frame,
)
from ..flow import DISFlow, FlowEstimator
from ..people.body import box_of
from .following import COVERED, Detections, Doubt, Following, Labels, PendingFrame
from .region import Seen

_WITHIN = 0.375  # interpolated opacity above which a point between cells is covered
_OUTLINE = 1.1  # smoothing of outlines, in half cells; the transition is about one half cell wide
_STILL = 2.0  # maximum difference of an unchanged pixel, in grey levels: camera noise in downsampled images
_CERTAIN = 1.3  # minimum saliency, relative to `Coverage.sure`, of a detection that is tracked when missed
_FINE = 96  # minimum number of cells along the short side of a mask; coarser ones are refined
_HEAD = 0.8  # minimum saliency of heads in a cell that belongs to a head, relative to that of all parts
_HEAD_MARGIN = 3.0  # minimum margin of heads in cells of the descriptors, as small heads are located less accurately
_STEP = 1.25  # ratio of successive radii at which the thickness of a mask is measured
_BOARD = 0.55  # minimum fraction of a rectangle that a piece fills to count as a board, see `Coverage.boards`
_KNOWN = 0.3  # minimum saliency of all parts together, with heads counted twice, of a cell with a known part

# Agreement with the detector of people.
_GAIN = 1.25  # factor on the saliency of single parts, and of pieces in a box that are nearly certain
_POWER = 1.5  # exponent of the saliency of whole people, whose uncertain parts are mostly background
_PROBABLE, _BOX_GAIN = 0.25, 3.2  # minimum score of a box, and the factor on the saliency inside it
_SMALLER = 0.4  # maximum height of such boxes, relative to the frame; larger people are found without help
_ROOM = 0.25  # maximum motion between two detections, relative to the longer side of a box
_HINT = 0.2  # minimum score of a box that confirms a piece, times the fraction of the piece inside the box
_BODY, _SHOWN = (Part.TORSO, Part.LEG), 0.78  # parts that confirm a piece if it has both, and their minimum saliency
_SMALL, _HARDLY = 0.05, 0.15  # pieces below this area, relative to the frame, or certain fraction need confirmation

# Regions of interest.
_FAR = 0.25  # maximum height of people who are far away, relative to the frame
_FAINT, _POSSIBLE = 0.15, 0.1  # minimum saliency, and minimum score of a box, of a place where somebody may be

# Orientation of frames that were recorded sideways or upside down.
_RATIO = 2.0  # by which the fraction of the frame that shows people must exceed that in any other orientation
_MIN_SHARE = 0.01  # minimum of that fraction
_SOONEST, _LATEST = Fraction(1, 2), Fraction(4)  # minimum and maximum seconds until the orientation is checked again

_RANGES = {"sure": (0, 1), "head_gain": (1, inf), "margin": (0, 0.5), "hold": (0, 3600), "look_back": (0, 5)}


@dataclass(frozen=True)
class Coverage:
    """Settings that turn saliency into an opacity mask, in space and over time.

    Attributes:
        combine: How the maps of several templates are combined, see `templates.combine`.
        thresholds: Saliency at which opacity starts to rise above 0, and at which it reaches 1.
        sure: Hysteresis: a connected component counts only if its saliency reaches this value somewhere; 0 disables it.
        head_gain: Factor on the saliency of heads, so that they are covered with less evidence than bodies.
        margin: Dilation of the mask, as a fraction of the frame's short side.
        head_margin: Dilation of heads, as a fraction of their own thickness, where that is larger.
        hold: Seconds for which a detected person or head stays covered after being missed, wherever they move; other
            parts for a quarter of that.
        look_back: Seconds before their first detection for which people are covered; delays the output by as much.
        keyframe_every: Run the network on every N-th frame. Between keyframes, masks are carried by optical flow.
        keyframe_seconds: Maximum time between keyframes, in seconds; whichever comes first counts.
        between: How masks carried from the previous and the next keyframe are joined, see `frames.Between`.
        fine_seconds: Seconds between keyframes that are also processed at full resolution, in addition to scene cuts.
        sweep_seconds: Seconds between keyframes that are processed at full resolution everywhere. In between, only
            places where people may be are, see `KeyframeDetector`. 0 always processes whole frames.
        surprise: Insert a keyframe where this fraction of a frame is new (see `frames.new_pixels`); None disables it.
        recheck: Insert a keyframe where flow from the last one is invalid in more than this fraction of the frame (see
            `frames.InvalidFlow`); None disables it.
        match_first: See `templates.matched`.
        boards: Whether nearly rectangular pieces are extended to rectangles, to cover the whole board of a sign.

    Raises:
        OptionError: For values out of range.
    """

    combine: Combine = "max"
    thresholds: tuple[float, float] = (0.0, 1.0)
    sure: float = 0.0
    head_gain: float = 1.0
    margin: float = 0.0
    head_margin: float = 0.0
    hold: float = 0.0
    look_back: float = 0.0
    keyframe_every: int = 1
    keyframe_seconds: float = 0.15
    fine_seconds: float = 1.0
    between: Between = "greatest"
    surprise: float | None = None
    recheck: float | None = None
    match_first: bool = False
    boards: bool = False
    sweep_seconds: float = 0.0

    def __post_init__(self) -> None:
        low, high = self.thresholds
        if not 0 <= low < high <= 1:
            raise OptionError(
                f"the thresholds {low:g},{high:g} must be two rising numbers from 0 to 1, such as 0.2,0.4"
            )
        if self.keyframe_every < 1:
            raise OptionError(f"keyframes must be at least 1 frame apart, not {self.keyframe_every}")
        for name, (least, most) in _RANGES.items():
            if not least <= getattr(self, name) <= most:
                raise OptionError(f"{name} must be between {least:g} and {most:g}, not {getattr(self, name):g}")
        if self.between not in get_args(Between):
            raise OptionError(f"unknown value {self.between!r} for between; choose from {', '.join(get_args(Between))}")
        if self.recheck is not None and not 0 < self.recheck <= 1:
            raise OptionError(
                f"recheck must be a fraction of the frame above 0 and up to 1 (1: never), not {self.recheck:g}"
            )

    def with_thresholds(self, low: float, high: float) -> Coverage:
        """A copy with other thresholds. `sure` is lowered with them, so that faint detections are kept."""
        return replace(self, thresholds=(low, high), sure=self.sure * min(1.0, high / self.thresholds[1]))

    def as_record(self) -> dict[str, Any]:
        """The settings as JSON-serialisable data. The thresholds are stored as `begin` and `full`."""
        record = asdict(self)
        begin, full = record.pop("thresholds")
        return {"begin": begin, "full": full, **record}

    @classmethod
    def from_record(cls, record: Mapping[str, Any]) -> Coverage:
        """The inverse of `as_record`. Raises TypeError or KeyError if the record is invalid."""
        options = dict(record)
        return cls(thresholds=(options.pop("begin"), options.pop("full")), **options)

    @property
    def follows(self) -> bool:
        """Whether detected people stay covered while the network misses them."""
        return bool(self.hold or self.look_back)

    @property
    def is_plain(self) -> bool:
        """Whether opacity is the saliency itself, as published."""
        plain = (*self.thresholds, self.margin, self.sure, self.head_gain) == (0, 1, 0, 0, 1)
        return plain and not self.follows


class TemplateSaliency:
    """The region that resembles any of several templates.

    Args:
        extractor: Feature extractor. If it is `Detailed`, some keyframes are also processed at full resolution, see
            `Coverage.fine_seconds`.
        templates: Templates made with this extractor.
        coverage: Settings.
        checker: Optical flow estimator for `Coverage.recheck`. Default: DIS.
        on_doubt: Called with moments of doubt while a video is streamed.
        on_turned: Called when people are detected in rotated frames only, with the number of clockwise quarter turns (1
            to 3) after which they are upright.
        section: Length of sections in seconds, see `_core.sections`.

    Raises:
        TemplateError: If a template was made with another extractor.
    """

    def __init__(
        self,
        extractor: FeatureExtractor,
        templates: Sequence[Template],
        *,
        coverage: Coverage | None = None,
        checker: FlowEstimator | None = None,
        on_doubt: Callable[[Doubt], None] | None = None,
        on_turned: Callable[[int], None] | None = None,
        section: float = SECTION,
    ) -> None:
        check_fingerprints(templates, extractor)
        self.extractor, self.templates, self.section = extractor, tuple(templates), section
        self.coverage = coverage or Coverage()
        self.on_doubt, self.on_turned = on_doubt, on_turned
        # reach=0, because the flow of new content must not be replaced by that of its neighbours.
        self.checker = checker or DISFlow(preset="medium", short_side=160, smoothing=1.5, reach=0)

    def __repr__(self) -> str:
        return f"TemplateSaliency({', '.join(template.name for template in self.templates)})"

    def stream(self, clips: Iterable[Clip]) -> Iterator[DeviceFloats]:
        """Opacity (T, H, W) of each clip; reads two keyframes and `look_back` seconds ahead."""
        return (each.opacity for each in self.see(clips))

    def see(self, clips: Iterable[Clip]) -> Iterator[Seen]:
        """The same with `Clip.what`, except for `Coverage.is_plain` and `Coverage.boards`."""
        for _, found in per_clip(clips, self._covered):
            yield Seen(ops.stack([opacity for opacity, _ in found]), tuple(what for _, what in found))

    def _covered(self, clips: Iterable[Clip]) -> Iterator[tuple[DeviceFloats, UInt8Array | None]]:
        """Yield the opacity (H, W) of each frame, and its entry of `Clip.what`."""
        coverage, detector = self.coverage, KeyframeDetector(self)
        following = Following(coverage.hold, coverage.look_back, self.on_doubt)
        last: Detections | None = None
        waiting: deque[PendingFrame] = deque()
        groups = groups_of(
            clips, self.section, seconds=coverage.keyframe_seconds, every=coverage.keyframe_every,
            surprise=coverage.surprise, recheck=coverage.recheck, checker=self.checker,
        )  # fmt: skip
        for group, key in one_ahead(detector, groups):
            shape = (key.opacity.shape[0], key.opacity.shape[1])
            flows = [None if frame.flow is None else ops.resize_flow(frame.flow, shape) for frame in group]
            places = positions(shape, flows, device=ops.device_of(group[-1].image))
            last = key if last is None else last
            opacities = propagated(places, last.opacity, key.opacity, coverage.between)
            whats: list[UInt8Array | None] = [None for _ in group]
            if not (coverage.is_plain or coverage.boards):
                whats = [*_propagated_parts(places, last.parts, key.parts, ops.greatest(opacities))]
            new = [
                PendingFrame(opacity, flow, frame.pts, key.cells, (frame.image.shape[0], frame.image.shape[1]), what)
                for frame, flow, opacity, what in zip(group, flows, opacities, whats, strict=True)
            ]
            if coverage.follows:
                following.advance(last, places[-1][0], key, new, waiting)
            last = key
            waiting.extend(new)
            while waiting and waiting[0].pts <= group[-1].pts - Fraction(coverage.look_back):
                yield self._at_full_size(waiting.popleft(), ops.device_of(group[-1].image))
        for each in waiting:
            yield self._at_full_size(each, ops.device_of(group[-1].image))

    def _at_full_size(self, frame: PendingFrame, device: ops.Device) -> tuple[DeviceFloats, UInt8Array | None]:
        opacity, cells = ops.to_device(frame.opacity, device), frame.cells
        if self.coverage.margin:
            # Detected cells are covered completely, and the transition lies outside: behind partial opacity, the
            # original could be recovered by subtracting the noise.
            opacity, cells = refine(opacity, cells, 2)
            opacity = ops.smooth(ops.as_float32(opacity > _WITHIN), _OUTLINE)
            opacity = opacity_curve(opacity, 0.08, 0.42)
        return to_frame(opacity, cells, frame.size), frame.what


class KeyframeDetector:
    """Runs detection on the keyframes of one video, on some also at full resolution, see `Coverage.fine_seconds`.

    With `Coverage.sweep_seconds`, the other keyframes are processed only where people may be: where they were, where
    the detector of people or a coarse pass sees any, and where something new has appeared.
    """

    def __init__(self, region: TemplateSaliency) -> None:
        self._extractor, self._templates, self._coverage = region.extractor, region.templates, region.coverage
        names, of_people = {template.name for template in region.templates}, set(GROUPS["person"])
        self._hides_people, self._shows_people = names >= of_people, names <= of_people
        # Templates of other things may have been made from rotated frames.
        self._orientation = Orientation(region.extractor if self._shows_people else None, region.on_turned)
        self._quarters = 0
        self._is_first = True
        self._last: Detections | None = None
        self._image: DeviceFloats | None = None
        self._fine_at: Fraction | None = None  # time of the last keyframe at full resolution
        self._swept_at: Fraction | None = None  # and of the last one that was processed like that everywhere
        self._is_complete = False  # whether the last detections are those of such a keyframe
        self._small: list[ops.Mask] = []  # the detections of small people at full resolution since the last sweep
        self._new: list[ops.Mask] = []  # new pixels that were not covered, since the last keyframe at full resolution

    def __call__(self, group: Sequence[Frame]) -> Detections:
        """Return the detections in the last frame of a group; the previous ones if it has not changed since."""
        frame, cut = group[-1], any(frame.begins for frame in group)
        self._swept_at = None if cut else self._swept_at
        fine = cut or self._fine_at is None or frame.pts - self._fine_at >= self._coverage.fine_seconds
        if not self._has_changed(frame.image, cut=cut) and self._last is not None:
            if self._is_complete or not fine:
                return self._last
            self._swept_at = None  # this result may be reused for long
        self._quarters = self._orientation(frame.image, frame.pts, cut=cut)
        is_due = self._swept_at is None or frame.pts - self._swept_at >= self._coverage.sweep_seconds
        self._is_complete = fine and is_due
        new = [each.new for each in group if each.new is not None and each.new.any()]
        if new and self._last is not None and self._can_focus(frame):
            self._new.append(np.any(new, 0) & ~pooled(ops.to_host(self._last.opacity) > 0, new[0].shape))
        self._small = [] if self._is_complete else self._small
        self._last = (None if fine else self._redetect(frame, new)) or self._detect(frame, fine=fine)
        self._new = [] if fine else self._new
        self._swept_at = frame.pts if self._is_complete else self._swept_at
        self._fine_at = frame.pts if fine else self._fine_at
        return self._last

    def _has_changed(self, image: DeviceImage, *, cut: bool) -> bool:
        """Whether a frame differs from the last one that did, so that slow changes add up."""
        if self._coverage.is_plain:
            return True
        now, before = small_grey(image), self._image
        if before is not None and not cut and float(abs(now - before).max()) <= _STILL:
            return False
        self._image = now
        return True

    def _can_focus(self, frame: Frame) -> bool:
        """Whether parts of a frame may be skipped. That needs the detector of people, which needs upright frames."""
        is_enabled = self._coverage.sweep_seconds > 0 and self._shows_people
        return is_enabled and not self._is_complete and not self._quarters and frame.hints is not None

    def _redetect(self, frame: Frame, new: Sequence[ops.Mask]) -> Detections | None:
        """Detect people where they may be, and around `new` pixels; None if the whole frame must be processed."""
        if self._last is None or not self._can_focus(frame):
            return None
        focus = _focus(frame, [ops.to_host(self._last.saliency) > self._coverage.thresholds[0], *new])
        found = self._detect(frame, focus)
        # Without context, more objects are mistaken for people. Only whole frames may therefore add any.
        now, before = (ops.to_host(each.opacity) >= COVERED for each in (found, self._last))
        labels = ops.pieces(now)[1][now]
        is_new = np.bincount(labels, before[now]) < np.bincount(labels) / 2
        return None if is_new.any() else found

    def _detect(self, frame: Frame, focus: ops.Mask | None = None, *, fine: bool = False) -> Detections:
        image, coverage = frame.image, self._coverage
        size, usual = (image.shape[0], image.shape[1]), None
        saliency, parts, cells = self._run(self._extractor, image, focus)
        detailed = self._extractor.in_detail(*size) if fine and isinstance(self._extractor, Detailed) else None
        if detailed is not None:
            usual = ops.greatest([saliency, _heads_in(parts) * coverage.head_gain])
            if self._can_focus(frame):
                focus = _focus(frame, [_distant(ops.to_host(usual) > _FAINT), *self._small, *self._new], _FAR)
            details = self._run(detailed, image, focus)[:2]
            self._small += [_distant(ops.to_host(details[0]) > coverage.thresholds[1])]
            # A detection in one of the passes suffices, however small it is on the coarser grid.
            saliency, parts = (
                ops.greatest([coarse, _coarser(fine_map, (coarse.shape[0], coarse.shape[1]))])
                for coarse, fine_map in zip((saliency, parts), details, strict=True)
            )
        # The detector of people requires upright frames.
        if frame.hints is not None and coverage.sure and self._shows_people and not self._quarters:
            # Agreement can be judged for whole people only. For single parts, it is assumed everywhere.
            gain: DeviceFloats = np.full(saliency.shape, _GAIN, np.float32)
            if self._hides_people:
                saliency, parts = saliency**_POWER, parts**_POWER
                combined = ops.to_host(ops.greatest([saliency, _heads_in(parts) * coverage.head_gain]))
                gain = agreement(combined, ops.to_host(parts), frame.people, frame.hints, size, coverage)
            gain = ops.to_device(gain, ops.device_of(saliency))
            saliency, parts = (saliency * gain).clip(0, 1), (parts * gain[..., None]).clip(0, 1)
        found = detections(saliency, parts, cells, size, coverage)
        if usual is None:
            return found
        resized = ops.to_host(ops.resize_map(usual, (found.opacity.shape[0], found.opacity.shape[1])))
        return found._replace(usual=(resized >= coverage.thresholds[1]).astype(np.int32))

    def _run(
        self, extractor: FeatureExtractor, image: DeviceImage, focus: ops.Mask | None
    ) -> tuple[DeviceFloats, DeviceFloats, Cells]:
        """Compute the saliency (h, w) of all templates, that of each part (h, w, 7), and the position of the cells."""
        if focus is not None and isinstance(extractor, Focusing):
            grid = extractor.within(image[None], focus)
        else:
            grid = described(extractor, image[None], self._quarters)
        if self._is_first and self._coverage.match_first:
            self._templates = tuple(matched(self._templates, grid))
        self._is_first = False
        maps = clamped_cosines(grid, self._templates)[0]
        saliency = combine(maps, self._coverage.combine)
        parts = ops.zeros((*saliency.shape, Part.OTHER), device=ops.device_of(saliency))
        for of_template, template in zip(maps, self._templates, strict=True):
            channel = parts[..., PARTS.get(template.name, Part.OTHER) - 1]
            channel[:] = ops.greatest([channel, of_template])
        return saliency, parts, Cells(grid.stride, grid.offset)


def _propagated_parts(
    places: Positions, last: DeviceFloats, key: DeviceFloats, opacity: DeviceFloats
) -> Iterator[UInt8Array]:
    """Yield the `Part` with the highest saliency in each cell, (h, w) uint8, for each frame of a group.

    last, key: saliency of each part in both keyframes, (h, w, 7). opacity: (h, w), the maximum over the group.
    """
    box = ops.box_of(ops.to_host(opacity) > 0)
    whats = np.zeros((len(places), *opacity.shape), np.uint8)
    if box[0].stop:
        inside = [tuple(None if each is None else each[box] for each in pair) for pair in places]
        before, after = (ops.stack([each[..., index] for index in range(each.shape[-1])]) for each in (last, key))
        maps = [
            ops.stack([*propagated(inside, first, second, "mixed")[:-1], second[box]])
            for first, second in zip(before, after, strict=True)
        ]
        parts = dict(enumerate(ops.to_host(ops.stack(maps)), 1))
        is_known = sum(parts.values()) + np.maximum(parts[Part.HAIR], parts[Part.FACE]) >= _KNOWN
        whats[:, *box] = ops.strongest(parts) * is_known
    yield from whats


def _focus(frame: Frame, masks: Sequence[ops.Mask], tallest: float = inf) -> ops.Mask:
    """Unite masks with the boxes of the people and hints of a frame, on the grid of the first mask.

    tallest: maximum height of boxes, relative to the frame.
    """
    assert frame.hints is not None
    size, shape = (frame.image.shape[0], frame.image.shape[1]), masks[0].shape
    boxes = [*frame.hints[frame.hints[:, 4] >= _POSSIBLE], *(box_of(person.joints) for person in frame.people)]
    focus = mask_of((box for box in boxes if box[3] - box[1] < tallest * size[0]), size, shape)
    for mask in masks:
        focus |= pooled(mask, shape)
    return focus


def _distant(mask: ops.Mask) -> ops.Mask:
    """The pieces of a mask (h, w) that are no taller than people who are far away."""
    count, numbers = ops.pieces(mask)
    in_row = np.zeros((len(mask), count + 1), bool)
    in_row[np.arange(len(mask))[:, None], numbers] = True
    return np.asarray(mask & (in_row.sum(0) < _FAR * len(mask))[numbers])


def _heads_in(parts: DeviceFloats) -> Any:
    """The saliency of heads (h, w), given that of each part, (h, w, 7)."""
    return ops.greatest([parts[..., Part.HAIR - 1], parts[..., Part.FACE - 1]])


def _coarser(values: ops.Floats, shape: tuple[int, int]) -> ops.Floats:
    """Resize a map to a coarser grid. Preserves small maxima."""
    reach = 0.5 * values.shape[0] / shape[0]
    return ops.resize_map(ops.dilate(values, reach) if reach > 0.75 else values, shape)


def detections(
    saliency: DeviceFloats, parts: DeviceFloats, cells: Cells, size: tuple[int, int], coverage: Coverage
) -> Detections:
    """Compute the opacity and pieces of one frame.

    Args:
        saliency: That of all templates, (h, w).
        parts: That of each `Part` but the first, (h, w, 7).
        cells: The position of the cells in the frame.
        size: (height, width) of the frame.
        coverage: Settings.
    """
    nothing = np.zeros((saliency.shape[0], saliency.shape[1]), np.int32)
    if coverage.is_plain:
        return Detections(saliency, saliency, nothing, nothing, cells, parts)
    of_heads = ops.as_float32(_heads_in(parts) >= _HEAD * saliency)
    if coverage.head_gain != 1:
        saliency = ops.greatest([saliency, (_heads_in(parts) * coverage.head_gain).clip(0, 1)])
    factor = 1 if min(saliency.shape[0], saliency.shape[1]) >= _FINE else 2
    if factor > 1:  # finer cells give smooth outlines
        of_heads, parts = (refine(each, cells, factor)[0] for each in (of_heads, parts))
        saliency, cells = refine(saliency, cells, factor)
    heads = (_heads_in(parts) * coverage.head_gain).clip(0, 1)
    low, high = coverage.thresholds
    opacity, values = opacity_curve(saliency, low, high), ops.to_host(saliency)
    if coverage.sure:
        pieces = sure_pieces(values > low, values >= coverage.sure) > 0
        opacity = opacity * ops.to_device(pieces.astype(np.float32), ops.device_of(opacity))
    parts = parts * ops.as_float32(opacity > 0)[..., None]
    # At least one cell of the descriptors, which is the limit of resolution.
    radius = max(coverage.margin * min(size) / min(cells.stride), float(factor)) if coverage.margin else 0.0
    where_heads = ops.to_host(ops.as_float32((opacity >= 1) & (heads >= high) & (of_heads >= 0.5))) > 0
    if coverage.boards:
        boards = ops.rectangles(ops.to_host(opacity) >= 1, _BOARD).astype(np.float32)
        opacity = ops.greatest([opacity, ops.to_device(boards, ops.device_of(opacity))])
    opacity = ops.dilate(opacity, radius)
    if coverage.head_margin:
        grown = grow(where_heads, coverage.head_margin, least=max(radius, _HEAD_MARGIN * factor))
        opacity = ops.greatest([opacity, ops.to_device(grown, ops.device_of(opacity))])
        where_heads = grown > 0
    certain = values >= _CERTAIN * coverage.sure
    people = sure_pieces(ops.to_host(opacity) >= COVERED, certain) if coverage.follows else nothing
    return Detections(opacity, values, people, sure_pieces(where_heads, certain), cells, parts)


def opacity_curve(saliency: ops.Floats, begin: float, full: float) -> ops.Floats:
    """Map saliency to opacity: 0 up to `begin`, rising linearly to exactly 1 at `full`. (0, 1) is the identity."""
    return ((saliency - begin) / (full - begin)).clip(0, 1)


def grow(mask: ops.Mask, share: float, *, least: float) -> Float32Array:
    """Dilate a binary mask (h, w) by `share` of its local thickness, but at least `least` cells.

    Each disc inside the mask grows in proportion to its own size, so that a head gains more than the neck below it.
    """
    depth = ops.depth(mask)
    grown = ops.depth(~mask) <= least
    deepest, radius = min(float(depth.max()), max(mask.shape)), 1.0
    while radius <= deepest:
        grown |= ops.depth(depth < radius) <= radius - 1 + max(least, 2 * share * radius)
        radius *= _STEP
    return grown.astype(np.float32)


def sure_pieces(mask: ops.Mask, certain: ops.Mask) -> Labels:
    """Hysteresis thresholding (Canny, 1986): the labelled pieces of a mask that contain a certain cell."""
    count, numbers = ops.pieces(mask)
    keep = np.zeros(count + 1, bool)
    keep[np.unique(numbers[certain])] = True
    return np.where(keep[numbers], numbers, 0).astype(np.int32)


def agreement(
    saliency: Float32Array,
    parts: Float32Array,
    people: Sequence[Person],
    hints: Float32Array,
    size: tuple[int, int],
    coverage: Coverage,
) -> Float32Array:
    """Compare saliency with the boxes of the detector of people.

    Saliency is raised in small boxes. Small or uncertain pieces are removed unless a box confirms them, even one
    with a low score. Exceptions are pieces at the edge of the frame, as the detector often misses people who are
    cut off, and those with a torso and legs, as it may miss people who lie or bend over.

    Args:
        saliency: Saliency of people, (h, w).
        parts: Saliency of each `Part` but the first, (h, w, 7).
        people: See `Clip`, as for `hints`.
        size: (height, width) of the frame.
        coverage: Settings.

    Returns:
        A factor on the saliency, (h, w), from 0 to 3.2.
    """
    gain = np.ones(saliency.shape, np.float32)
    count, numbers = ops.pieces(saliency > coverage.thresholds[0])
    cells = np.bincount(numbers.ravel(), minlength=count + 1)
    certain, torso, legs = (
        np.bincount(numbers.ravel(), mask.ravel(), count + 1)
        for mask in (saliency >= coverage.sure, *(parts[..., part - 1] >= _SHOWN for part in _BODY))
    )
    doubtful = (cells < _SMALL * saliency.size) | (certain < _HARDLY * cells)
    doubtful &= (torso == 0) | (legs == 0)
    for edge in (numbers[0], numbers[-1], numbers[:, 0], numbers[:, -1]):
        doubtful[edge] = False
    nearly_certain = (_GAIN * saliency >= coverage.sure) & (certain == 0)[numbers]
    known = [[*box_of(person.joints), 1] for person in people]
    boxes = np.concatenate([hints, np.array(known, np.float32).reshape(-1, 5)])
    room = _ROOM * (boxes[:, 2:4] - boxes[:, :2]).max(1, keepdims=True, initial=0)
    wide = boxes[:, :4] + np.concatenate([-room, -room, room, room], 1)
    scale = np.tile(np.array(saliency.shape[::-1]) / size[::-1], 2)
    exact, wide = (np.rint(each * scale).astype(int).clip(0) for each in (boxes[:, :4], wide))
    for score, box, (left, top, right, bottom) in zip(boxes[:, 4], exact, wide, strict=True):
        within = np.bincount(numbers[top : bottom + 1, left : right + 1].ravel(), minlength=count + 1)
        doubtful &= score * within < _HINT * cells
        left, top, right, bottom = box
        if score >= _PROBABLE and bottom - top < _SMALLER * len(gain):
            gain[top : bottom + 1, left : right + 1] = _BOX_GAIN
        elif score >= _HINT:  # a box makes up for a little certainty, such as that of a shoulder at the edge
            inside = np.s_[top : bottom + 1, left : right + 1]
            gain[inside] = np.maximum(gain[inside], _GAIN * nearly_certain[inside])
    doubtful[0] = False
    gain[doubtful[numbers]] = 0
    return gain


class Orientation:
    """Estimates the orientation of the frames of one video, for networks that detect upright people only.

    Without an extractor, or if it is not `OrientationAware`, frames count as upright. on_turned: see
    `TemplateSaliency`.
    """

    def __init__(self, extractor: FeatureExtractor | None, on_turned: Callable[[int], None] | None = None) -> None:
        self._extractor, self._on_turned = extractor, on_turned
        self._quarters = 0
        self._began = Fraction(0)
        self._next: Fraction | None = None

    def __call__(self, image: DeviceImage, pts: Fraction, *, cut: bool) -> int:
        """Return the clockwise quarter turns (0 to 3) after which people in a frame (H, W, 3) are upright.

        The result 0 applies until the next cut. Otherwise the orientation is checked again when the scene has lasted
        twice as long, within limits: there may have been nobody yet, or a person who was lying down.
        """
        if cut:
            self._quarters, self._began, self._next = 0, pts, pts
        if self._next is None or pts < self._next or not isinstance(self._extractor, OrientationAware):
            return self._quarters
        shares = self._extractor.people_by_turn(image)
        *_, second, best = sorted(shares)
        found = shares.index(best) if best >= max(_MIN_SHARE, _RATIO * second) else None
        self._next = None if found == 0 else pts + min(max(pts - self._began, _SOONEST), _LATEST)
        if found is not None and found != self._quarters:
            self._quarters = found
            if found and self._on_turned is not None:
                self._on_turned(found)
        return self._quarters


def described(extractor: FeatureExtractor, frames: DeviceFrames, quarters: int) -> DescriptorGrid:
    """Compute descriptors of frames (T, H, W, 3), which are rotated clockwise by `quarters` for the extractor."""
    if not quarters:
        return extractor(frames)
    turned = ops.turn(frames, quarters)
    grid = extractor(turned)
    rows, columns = grid.descriptors.shape[1:3]
    # Distances from the edges of the rotated frame to the outermost cells, clockwise from the left.
    left, top = grid.offset
    right = turned.shape[2] - 1 - left - grid.stride.x * (columns - 1)
    bottom = turned.shape[1] - 1 - top - grid.stride.y * (rows - 1)
    sides = (left, top, right, bottom) * 2
    stride = Point(grid.stride.y, grid.stride.x) if quarters % 2 else grid.stride
    return DescriptorGrid(ops.turn(grid.descriptors, -quarters), stride, Point(sides[quarters], sides[quarters + 1]))


def sideways(name: str, quarters: int) -> str:
    """The message for the user that a video is not upright. name: that of the source."""
    how = "upside down" if quarters == 2 else "sideways"
    return f"{name}: the picture seems to be {how}: people are looked for in frames turned by {90 * quarters}°"
