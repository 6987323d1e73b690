"""Keyframes, on which networks run, and propagation of their results to the frames in between by optical flow."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from fractions import Fraction
from itertools import islice
from typing import Any, Literal, NamedTuple, TypeVar

import numpy as np

from .. import ops
from .._core.concurrency import fork
from .._core.sections import DETECTION_LEAD, Sections
from .._core.types import Clip, DeviceFloats, DeviceImage, Float32Array, Person
from ..flow import FlowEstimator

Item = TypeVar("Item")
Between = Literal["greatest", "mixed"]
"""How opacity between two keyframes is computed: the greatest of both predictions, which covers most, or a blend
weighted by temporal distance (mixed), which is closest to running the network on the frame.
"""
Positions = list[tuple[DeviceFloats | None, ...]]

_SHORTEST = Fraction(1, 1000)  # minimum seconds between frames; with broken timestamps, groups would fill the memory
_SMALL_SIDE = 120  # short side in pixels for change detection
_CHANGED = 24.0  # minimum difference of a changed pixel, in grey levels


class Frame(NamedTuple):
    """A single frame and its slice of each `Clip` attribute.

    pts: seconds, at least a millisecond after the previous frame. begins: whether this is the first frame of a scene or
    of a section of a long video. section: the number of the section that begins, if any. new: see `new_pixels`.
    """

    image: DeviceImage
    pts: Fraction
    flow: DeviceFloats | None
    begins: bool
    section: int | None = None
    people: tuple[Person, ...] = ()
    hints: Float32Array | None = None
    new: ops.Mask | None = None


def frames_of(clips: Iterable[Clip], section: float) -> Iterator[Frame]:
    """Yield the frames of clips (with `flow_to_previous`). section: length in seconds, see `_core.sections`."""
    sections, earliest = Sections(section, DETECTION_LEAD), None
    for clip in clips:
        unknown = (None,) * len(clip)
        flows, people, hints = clip.flow_to_previous or unknown, clip.people or ((),) * len(clip), clip.hints or unknown
        for image, pts, flow, present, boxes in zip(clip.frames, clip.pts, flows, people, hints, strict=True):
            number = sections.begins(pts)
            time = pts if earliest is None else max(pts, earliest)
            earliest = time + _SHORTEST
            yield Frame(image, time, flow, number is not None or flow is None, number, present, boxes)


def groups_of(
    clips: Iterable[Clip],
    section: float,
    *,
    seconds: float | Fraction = Fraction(1, 2),
    every: int | None = None,
    surprise: float | None = None,
    recheck: float | None = None,
    checker: FlowEstimator | None = None,
) -> Iterator[list[Frame]]:
    """Yield the frames of clips in groups, each of which ends with a keyframe.

    Args:
        clips: Clips with `flow_to_previous`.
        section: See `frames_of`.
        seconds: Maximum time between keyframes. The first frame of each scene is a keyframe too.
        every: Maximum distance of keyframes, in frames.
        surprise: See `Coverage`, also for `recheck`.
        checker: Flow estimator for `recheck`, see `InvalidFlow`.
    """
    group: list[Frame] = []
    last: Fraction | None = None
    image: DeviceFloats | None = None
    invalid = None if recheck is None or checker is None or every == 1 else InvalidFlow(checker)
    for frame in frames_of(clips, section):
        if frame.begins and group:
            yield group
            group = []
        group.append(frame)
        is_due = frame.begins or last is None or frame.pts - last >= seconds or len(group) == every
        if invalid is not None and recheck is not None:
            is_due |= invalid.advance(frame.image, frame.flow, reset=len(group) == 1) > recheck
        if surprise is not None and every != 1:
            before, image = image, small_grey(frame.image)
            if before is not None and frame.flow is not None:
                new = new_pixels(before, image, frame.flow)
                group[-1] = frame._replace(new=new)
                is_due |= bool(new.mean() > surprise)
        if is_due:
            yield group
            group, last = [], frame.pts
    if group:
        yield group


def per_clip(
    clips: Iterable[Clip], process: Callable[[Iterable[Clip]], Iterator[Item]]
) -> Iterator[tuple[Clip, list[Item]]]:
    """Yield each clip with the results for its frames. process: yields one result per frame, and may read ahead."""
    originals, inputs = fork(clips)
    results = process(inputs)
    for clip in originals:
        yield clip, list(islice(results, len(clip)))


def positions(size: tuple[int, int], flows: Sequence[DeviceFloats | None], *, device: ops.Device = None) -> Positions:
    """Locate the points of each frame of a group in the last keyframe, and in the next one.

    Displacements are accumulated and each keyframe is sampled once, because repeated interpolation erodes the edges of
    a map.

    Args:
        size: (height, width) of the maps to be propagated.
        flows: For each frame of the group, the flow to the previous one, in cells of these maps.
        device: See `ops.Device`.

    Returns:
        For each frame, coordinates (height, width, 2) in both keyframes; None where a cut lies in between.
    """
    grid = ops.pixel_grid(*size, device=device)
    in_last: list[DeviceFloats | None] = [None for _ in flows]
    in_next = in_last.copy()
    moved = ops.zeros((*size, 2), device=device)
    for index, flow in enumerate(flows):
        if flow is None:
            break
        moved = ops.warp(moved, flow) + flow
        in_last[index] = grid + moved
    moved = ops.zeros((*size, 2), device=device)
    for index in range(len(flows) - 1, 0, -1):
        flow = flows[index]
        if flow is None:
            break
        # Approximate the forward displacement by inverting the backward flow.
        moved = ops.warp(moved, -flow) - flow
        in_next[index - 1] = grid + moved
    return list(zip(in_last, in_next, strict=True))


def propagated(places: Positions, last: DeviceFloats, key: DeviceFloats, how: Between) -> list[DeviceFloats]:
    """Propagate maps (h, w) or (h, w, C) of two keyframes to the frames in between.

    places: see `positions`. Returns a map for each frame of the group, the last of which is `key`.
    """
    found = []
    for index, (in_last, in_key) in enumerate(places[:-1]):
        known = [ops.sample(image, points) for image, points in ((last, in_last), (key, in_key)) if points is not None]
        if len(known) == 2 and how == "mixed":
            weight = np.float32((index + 1) / len(places))
            known = [known[0] * (1 - weight) + known[1] * weight]
        found.append(ops.greatest(known) if known else ops.zeros(key.shape, device=ops.device_of(key)))
    return [*found, key]


class InvalidFlow:
    """The fraction of a frame where flow from the last keyframe is invalid: content that entered the frame or was
    disoccluded, and violations of forward-backward consistency (Sundaram et al., ECCV 2010, Eq. 5).
    """

    def __init__(self, checker: FlowEstimator) -> None:
        self._checker = checker
        self._before: Any = None
        self._map: Float32Array | None = None

    def advance(self, image: DeviceImage, flow_to_previous: DeviceFloats | None, *, reset: bool = False) -> float:
        """Advance to the next frame, and return the fraction of it where flow is invalid.

        reset: whether the previous frame is a keyframe.
        """
        before, self._before = self._before, self._checker.prepare(image)
        self._map = None if reset else self._map
        if before is None or flow_to_previous is None:
            return 0.0
        forward = self._checker.between(before, self._before)
        height, width = size = (forward.shape[0], forward.shape[1])
        flow = ops.resize_flow(flow_to_previous, size)
        back = ops.warp(forward, flow)
        error = ((flow + back) ** 2).sum(-1)
        places = ops.pixel_grid(*size, device=ops.device_of(flow)) + flow
        x, y = places[..., 0], places[..., 1]
        outside = (x < -0.5) | (x > width - 0.5) | (y < -0.5) | (y > height - 0.5)
        invalid = (error > 0.01 * ((flow**2).sum(-1) + (back**2).sum(-1)) + 0.5) | outside
        now = ops.as_float32(invalid)
        self._map = now if self._map is None else ops.greatest([ops.warp(self._map, flow), now])
        return float(self._map.mean())


def small_grey(image: DeviceImage) -> DeviceFloats:
    """Downsample a frame (H, W, 3) to a grey image (h, w), in which changes are detected."""
    scale = _SMALL_SIDE / min(image.shape[:2])
    size = (max(1, round(image.shape[0] * scale)), max(1, round(image.shape[1] * scale)))
    return ops.as_float32(ops.resize_grey(image, size))


def new_pixels(before: DeviceFloats, now: DeviceFloats, flow_to_previous: DeviceFloats) -> ops.Mask:
    """Return a mask (h, w) of the pixels that differ from the motion-compensated previous frame.

    This detects people who step out from behind something, or appear for a few frames only. Both frames are given by
    `small_grey`. One-pixel flow errors, global brightness changes and isolated pixels are ignored.
    """
    expected = ops.warp(before, ops.resize_flow(flow_to_previous, (now.shape[0], now.shape[1])))
    expected = expected + (now.mean() - expected.mean())
    above, below = now - ops.dilate(expected, 1.5), -ops.dilate(-expected, 1.5) - now
    return ~ops.dilate_mask(ops.to_host(ops.greatest([above, below])) <= _CHANGED, 1)
