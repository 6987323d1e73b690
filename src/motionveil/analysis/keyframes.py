"""Which frames the networks look at. No frame goes unseen: each is a keyframe, or is explained by its neighbours."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass

import cv2
import numpy as np

from .. import ops
from .._core.types import Clip, DeviceImage, Float32Array, UInt8Array
from ..flow import DISFlow, camera_motion, with_motion
from ..scene.motion import FLOW_STEPS, sampled, source_points, warped
from ..scene.scene import Box, Mask, grid_of
from .tuning import Tuning

_FLOW_CELL = 5  # side of a cell of the flow, in cells of the grid
_MAX_STRETCH = 32  # frames, which bounds the memory at any frame rate


@dataclass(frozen=True, eq=False)
class Frame:
    """A frame, with its luma on the grid of the scene. flow: see `Keyframe.flows`; None if a shot begins."""

    index: int
    time: float
    image: DeviceImage
    grey: UInt8Array
    flow: Float32Array | None
    is_fading: bool


def frames_of(clips: Iterable[Clip], tuning: Tuning) -> Iterator[Frame]:
    """Yield the frames of clips with their motion, which is rounded as a scene stores it."""
    before, last_change = None, None
    for clip in with_motion(clips, DISFlow().for_masks()):
        grid = grid_of(*clip.frames.shape[1:3])
        coarse = -(-grid[0] // _FLOW_CELL), -(-grid[1] // _FLOW_CELL)
        for index, (image, flow) in enumerate(zip(clip.frames, clip.flow_to_previous or (), strict=True)):
            grey, motion, change = ops.to_host(ops.resize_grey(image, grid)), None, None
            small = np.asarray(cv2.resize(grey.astype(np.float32), coarse[::-1], interpolation=cv2.INTER_AREA))
            if flow is not None and before is not None:
                motion = np.rint(ops.resize_flow(ops.to_host(flow), coarse) * FLOW_STEPS) / np.float32(FLOW_STEPS)
                change = _without_gain(small - warped(before, motion), small)
            is_fading = change is not None and last_change is not None and _is_steady(change, last_change, tuning)
            yield Frame(clip.start + index, float(clip.pts[index]), image, grey, motion, is_fading)
            before, last_change = small, change


def _without_gain(change: Float32Array, picture: Float32Array) -> Float32Array:
    """The part of a change (h, w) that no change of exposure explains."""
    change, picture = change - change.mean(), picture - picture.mean()
    return np.asarray(change - picture * (change * picture).sum() / ((picture**2).sum() + 1), np.float32)


def _is_steady(change: Float32Array, before: Float32Array, tuning: Tuning) -> bool:
    """Whether most of the picture changes in the same way twice, as in a dissolve."""
    agreement = float((np.sign(change) * np.sign(before)).mean())
    return agreement >= tuning.fading_steadiness and float(np.median(np.abs(change))) >= tuning.fading_level


def stretches_of(frames: Iterable[Frame], tuning: Tuning) -> Iterator[list[Frame]]:
    """Group frames so that each group ends with one that gets a thorough look. Shots begin and end with one."""
    stretch: list[Frame] = []
    last = 0.0
    for frame in frames:
        if frame.flow is None and stretch:
            yield stretch
            stretch = []
        stretch.append(frame)
        if frame.flow is None or frame.time - last >= tuning.thorough_seconds or len(stretch) == _MAX_STRETCH:
            yield stretch
            stretch, last = [], frame.time
    if stretch:
        yield stretch


def differs(grey: UInt8Array, expected: UInt8Array, level: int) -> Mask:
    """Where a picture (h, w) differs by more than `level` from all pixels around the same place in another."""
    around = np.ones((3, 3), np.uint8)
    above, below = cv2.subtract(grey, cv2.dilate(expected, around)), cv2.subtract(cv2.erode(expected, around), grey)
    return np.asarray(cv2.max(above, below) > level)


def unexplained(frame: Frame, neighbours: Sequence[tuple[UInt8Array, Mask, Float32Array]], tuning: Tuning) -> Mask:
    """The cells of a frame that are not covered, and look like nothing that the networks have seen there.

    neighbours: for each keyframe, its luma, the cells of its detections, and the flow from the frame to it.
    """
    new = np.ones(frame.grey.shape, bool)
    for grey, covered, flow in neighbours:
        points = source_points(flow, grey.shape)
        new &= differs(frame.grey, sampled(grey, points), tuning.unexplained_level)
        new &= sampled(covered.view(np.uint8), points, nearest=True) == 0
        # Beside whatever moves, flow drags the background along.
        new &= covered | differs(frame.grey, grey, tuning.unexplained_level)
    return np.asarray(cv2.morphologyEx(new.view(np.uint8), cv2.MORPH_OPEN, np.ones((3, 3), np.uint8)) > 0)


def places_of(mask: Mask, count: int) -> list[Box]:
    """The boxes of the largest groups of cells in a mask (h, w)."""
    joined = cv2.dilate(mask.view(np.uint8), np.ones((2 * _FLOW_CELL + 1,) * 2, np.uint8))
    pieces = sorted(cv2.connectedComponentsWithStats(joined)[2][1:].tolist(), key=lambda piece: -piece[4])
    return [(x, y, x + width, y + height) for x, y, width, height, _ in pieces[:count]]


def changes(
    grey: UInt8Array, reference: UInt8Array, flow: Float32Array, covered: Mask, tuning: Tuning
) -> tuple[Mask, UInt8Array]:
    """Where a keyframe has changed, apart from camera motion and exposure, and the reference for the next one.

    The reference (h, w) keeps what each cell looked like when it last changed, so that slow changes add up. flow: from
    the keyframe to the previous one. covered: its detections, which do not move with the camera.
    """
    camera = camera_motion(flow, covered.astype(np.float32))
    reference = reference if camera is None else warped(reference, camera)
    gain = float(np.median((grey[::8, ::8] + 1.0) / (reference[::8, ::8] + 1.0)))
    reference = np.asarray(cv2.convertScaleAbs(reference, alpha=gain), np.uint8)
    changed = differs(grey, reference, tuning.changed_level)
    # Resampling blurs, so that a reference cannot follow a moving camera for long.
    return changed, np.where(changed, grey, reference) if camera is None else grey
