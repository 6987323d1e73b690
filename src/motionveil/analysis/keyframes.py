"""Which frames the networks look at. No frame goes unseen: each is a keyframe, or is explained by its neighbours."""

from collections import deque
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from typing import NamedTuple

import cv2
import numpy as np

from .. import imaging
from .._core.concurrency import fork
from .._core.types import Clip, Float32Array, Mask, Picture, UInt8Array
from ..flow import DISFlow, camera_motion, is_relit, with_motion
from ..imaging import differs
from ..networks.landmarks import LandmarkEstimator
from ..scene.keypoints import ANKLE, VISIBLE, WRIST, reach_of, size_of_hand, with_sides_of
from ..scene.motion import FLOW_STEPS, on_grid, warped
from ..scene.scene import PERSON, Box, Detection, grid_of, slices
from .bodies import TRUNK
from .exposure import Exposure, well_exposed
from .fences import FenceFinder, without_fence
from .landmarks import Finder, shows_legs
from .people import is_cut_off
from .tuning import Tuning

_FLOW_CELL = 5  # side of a cell of the flow, in cells of the grid
_FADE = 5  # frames over which a slow dissolve is measured, in each direction
_SWING, _REACH = 1.0, 14  # upper arms by which a limb that swings moves, and their least length in cells
_TUMBLE = 0.3  # change of `_Shape.elongation`: a turn by ten degrees, but more than a stride
_BODY, _GROWTH = 250, 1.7  # least cells of a body that shows it, and the factor by which they may grow
_BESIDE = 0.3  # largest area of other people in its box, relative to its own
_HIGH_RATE = 75  # frames per second
_MAX_STRETCH = 32  # frames, which bounds the memory at any frame rate

Neighbour = tuple[UInt8Array, UInt8Array, Float32Array]  # a `Frame.picture`, its `owners_of`, and the flow to it


@dataclass(frozen=True, eq=False)
class Frame:
    """A frame.

    Attributes:
        picture: Brightened and on the grid, (rows, columns, 3) YCrCb. A yellow shirt can have the luma of grass.
        flow: See `Keyframe.flows`; None if a shot begins.
    """

    index: int
    time: float
    image: Picture
    picture: UInt8Array
    flow: Float32Array | None
    is_fading: bool
    exposure: Exposure = Exposure()  # noqa: RUF009
    fences: FenceFinder | None = None

    @classmethod
    def alone(cls, image: UInt8Array, index: int, fences: FenceFinder | None) -> Frame:
        """A frame (H, W, 3) uint8 RGB without neighbours."""
        picture = _picture((exposure := Exposure.of(image)).brightened(image), grid_of(*image.shape[:2]))
        return cls(index, 0.0, image, picture, None, False, exposure, fences)

    @property
    def grid(self) -> tuple[int, int]:
        return self.picture.shape[0], self.picture.shape[1]

    @property
    def grey(self) -> UInt8Array:
        return np.asarray(cv2.extractChannel(self.picture, 0))

    @cached_property
    def clear(self) -> Picture:
        """See `without_fence`. Motion is measured in the image: paint that comes and goes would look like a cut."""
        return without_fence(self.image, self.fences) if self.fences else self.image

    @property
    def has_fence(self) -> bool:
        return self.clear is not self.image

    @property
    def clear_picture(self) -> UInt8Array:
        """Like `picture`, without a fence."""
        return _picture(self.exposure.brightened(self.clear), self.grid) if self.has_fence else self.picture

    @property
    def bright(self) -> UInt8Array:
        """The image in which people are looked for."""
        return self.exposure.corrected(self.clear)

    @property
    def versions(self) -> list[UInt8Array]:
        """`bright`, and if that is painted, the same with its fence: a thin limb can pass for a bar."""
        return [self.bright, self.exposure.corrected(self.image)] if self.has_fence else [self.bright]

    @property
    def coloured(self) -> UInt8Array | None:
        """`bright` with its colours; None if it has kept them. In grey, a stranger would pass for somebody kept."""
        return self.exposure.brightened(self.clear) if self.exposure.changes_colours else None

    def finder(self, estimator: LandmarkEstimator) -> Finder:
        """One that is quick to make: it reduces the frame before that is corrected, and ignores fences."""
        finder = Finder.of(self.image, estimator)
        return replace(finder, image=self.exposure.corrected(finder.image))

    def is_relit_since(self, before: Frame) -> bool:
        """Whether the light has changed. In dim video a few levels are enough, as `changes` sees them amplified."""
        images, dimmer = (before.image, self.image), max(before.exposure, self.exposure)
        return is_relit(*images) or (dimmer.gain > 1 and is_relit(*map(dimmer.brightened, images)))


class _Recent(NamedTuple):
    """A frame as a small grey picture, and the sum (h, w, 2) of the flows since its shot began."""

    time: float
    grey: UInt8Array
    way: np.ndarray


def frames_of(clips: Iterable[Clip], tuning: Tuning, fences: FenceFinder | None = None) -> Iterator[Frame]:
    """Yield the frames of clips with their motion, which is rounded as a scene stores it."""
    recent = deque[_Recent](maxlen=2 * _FADE + 1)
    originals, copies = fork(clips)
    exposed, pairs = fork(well_exposed(copies))
    moving = with_motion((each for each, _ in pairs), DISFlow(short_side=144, refinements=1))
    for original, (_, exposures), clip in zip(originals, exposed, moving, strict=True):
        grid = grid_of(*clip.frames.shape[1:3])
        coarse = -(-grid[0] // _FLOW_CELL), -(-grid[1] // _FLOW_CELL)
        for index, (image, flow) in enumerate(zip(original.frames, clip.flow_to_previous or (), strict=True)):
            picture, motion, way = _picture(image, grid), None, np.zeros((*coarse, 2))
            time = float(clip.pts[index])
            if flow is None:
                recent.clear()
            else:
                way = recent[-1].way + imaging.resize_flow(flow, coarse)
                motion = _rounded(recent[-1].way, way, time - recent[-1].time)
            grey = imaging.resize_image(cv2.extractChannel(picture, 0), (2 * coarse[0], 2 * coarse[1]))
            recent.append(_Recent(time, grey, way))
            triples = ((recent[-1 - 2 * n], recent[-1 - n], recent[-1]) for n in (1, _FADE) if len(recent) > 2 * n)
            is_fading = any(_is_mix(*triple, tuning) for triple in triples)
            if (exposure := exposures[index]).gain > 1:  # only now, as the gain would undo a fade
                picture = _picture(clip.frames[index], grid)
            yield Frame(clip.start + index, time, image, picture, motion, is_fading, exposure, fences)


def stills_of(clips: Iterable[Clip], fences: FenceFinder | None) -> Iterator[Frame]:
    """Like `frames_of`, without motion. The frames need not be consecutive."""
    originals, copies = fork(clips)
    for original, (clip, exposures) in zip(originals, well_exposed(copies), strict=True):
        for index, (image, exposure) in enumerate(zip(original.frames, exposures, strict=True)):
            picture = _picture(clip.frames[index], grid_of(*image.shape[:2]))
            yield Frame(clip.start + index, float(clip.pts[index]), image, picture, None, False, exposure, fences)


def _rounded(before: np.ndarray, now: np.ndarray, seconds: float) -> Float32Array:
    """The flow between two values of `_Recent.way`, in whole steps.

    At high frame rates, slow motion would be rounded away in each frame, so the remainder carries over. That takes
    several times the space.
    """
    first, last = before * FLOW_STEPS, now * FLOW_STEPS
    steps = np.rint(last) - np.rint(first) if seconds < 1 / _HIGH_RATE else np.rint(last - first)
    return np.asarray(steps / FLOW_STEPS, np.float32)


def _picture(image: Picture, grid: tuple[int, int]) -> UInt8Array:
    return np.asarray(cv2.cvtColor(imaging.resize_image(image, grid), cv2.COLOR_RGB2YCrCb))


def _is_mix(first: _Recent, middle: _Recent, last: _Recent, tuning: Tuning) -> bool:
    """Whether much of a picture changes, and is halfway there in the middle, as in a dissolve.

    That holds in a slow pan too, but there flow explains most of the change.
    """
    changed = differs(last.grey, first.grey, tuning.changed_level // 3)
    step = last.grey.astype(np.float32) - first.grey
    is_halfway = np.abs(middle.grey - (first.grey + step / 2)) < np.abs(step) / 5
    if changed.mean() < tuning.fading_share or is_halfway[changed].mean() < tuning.fading_purity:
        return False
    rest = cv2.absdiff(last.grey, warped(first.grey, (last.way - first.way).astype(np.float32)))
    return bool(rest[changed].mean() > np.abs(step[changed]).mean() / 2)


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


class Change(NamedTuple):
    """What the neighbouring keyframes do not explain in a frame.

    Attributes:
        other: (rows, columns), the cells that look like nothing that flow brings there.
        new: Those of them that lie outside of all people.
        is_gone: Whether somebody large is gone.
    """

    other: Mask
    new: Mask
    is_gone: bool


def unexplained(frame: Frame, neighbours: Iterable[Neighbour], tuning: Tuning) -> Change:
    """Compare a frame with keyframes, the nearest first, until it is explained."""
    other, new, is_gone = np.ones(frame.grid, bool), np.ones(frame.grid, bool), False
    for picture, owners, coarse in neighbours:
        flow = on_grid(coarse, frame.grid)
        is_other = differs(frame.picture, warped(picture, flow), tuning.unexplained_level)
        moved = warped(owners, flow, nearest=True)
        # Beside whatever moves, flow drags the background along.
        new &= is_other & (moved == 0) & ((owners > 0) | differs(frame.picture, picture, tuning.unexplained_level))
        other &= is_other
        before, after = (np.bincount(each[::4, ::4].ravel(), minlength=256)[1:] for each in (owners, moved * ~is_other))
        is_large = 16 * before >= tuning.large_share * owners.size
        is_gone |= bool((after < (1 - tuning.abrupt_share) * before)[is_large].any())
        new = cv2.morphologyEx(new.view(np.uint8), cv2.MORPH_OPEN, np.ones((3, 3), np.uint8)).view(bool)
        if not (is_gone or new.any()):
            break
    return Change(other, new, is_gone)


def gestures(first: Sequence[Detection], last: Sequence[Detection]) -> bool:
    """Whether a hand in one of two keyframes is not within its own size in the other: flow cannot follow fingers."""
    hands = [[hand for each in found for hand in each.hands] for found in (first, last)]
    return any(
        all(np.linalg.norm((hand - other)[:, :2], axis=1).max() > size_of_hand(hand) for other in others)
        for own, others in (hands, hands[::-1])
        for hand in own
    )


def swings(first: Sequence[Detection], last: Sequence[Detection]) -> bool:
    """Whether a limb moves far between two keyframes. It goes along an arc, and may turn back on the way."""
    before, after = [*_free_bodies(first)], [*_free_bodies(last)]
    for own in before if after else ():
        steps = np.array([(each - own)[TRUNK, :2].mean(0) for each in after])
        nearest, reach = int(np.linalg.norm(steps, axis=1).argmin()), reach_of(own)
        if reach >= _REACH and np.linalg.norm(steps[nearest]) < 2 * reach:
            ends = np.stack([own, with_sides_of(after[nearest], own)])[:, [WRIST, WRIST + 1, ANKLE, ANKLE + 1]]
            ways = np.linalg.norm(ends[1, :, :2] - ends[0, :, :2] - steps[nearest], axis=1)
            if (ways[ends[..., 2].min(0) >= VISIBLE] > _SWING * reach).any():
                return True
    return False


def tumbles(first: Sequence[Detection], last: Sequence[Detection], grid: tuple[int, int]) -> bool:
    """Whether a whole body turns or folds between two keyframes. Outlines decide, as its joints are often wrong then.

    The pose network follows somebody upside down only if it has seen them turn over in small steps.
    """
    before, after = ([*_free_shapes(each, grid)] for each in (first, last))
    for own in before if after else ():
        other = min(after, key=lambda each: abs(each.centre - own.centre))
        small, large = sorted((own.area, other.area))
        is_same = large < _GROWTH * small and abs(other.centre - own.centre) ** 2 < large
        if is_same and abs(other.elongation - own.elongation) > _TUMBLE:
            return True
    return False


class _Shape(NamedTuple):
    """A silhouette, in cells. elongation: from 0 if it is round to 1 for a line, at twice the angle of its axis."""

    area: float
    centre: complex
    elongation: complex

    @classmethod
    def of(cls, person: Detection) -> _Shape:
        cells = np.argwhere(person.silhouette) @ (1j, 1) + complex(person.left, person.top)
        offsets = cells - cells.mean()
        return cls(len(cells), complex(cells.mean()), complex((offsets**2).sum() / (abs(offsets) ** 2).sum()))


def _free_shapes(found: Sequence[Detection], grid: tuple[int, int]) -> Iterator[_Shape]:
    """Yield those of whole bodies. At the edge of the frame or beside others, outlines jump without any motion."""
    people = [each for each in found if each.label == PERSON]
    for person in (each for each in people if not is_cut_off(each, grid)):
        if (area := np.count_nonzero(person.silhouette)) >= _BODY and shows_legs(person):
            beside = sum(each.silhouette_in(person.box).sum() for each in people if each is not person)
            if beside < _BESIDE * area:
                yield _Shape.of(person)


def _free_bodies(found: Sequence[Detection]) -> Iterator[Float32Array]:
    """Yield the keypoints of those with nobody at their trunk. In an embrace, joints jump without any motion."""
    for person in (each for each in found if each.has_joints):
        room = round(reach_of(keypoints := np.array(person.keypoints)))
        x, y = keypoints[TRUNK, :2].mean(0).astype(int).tolist()
        others = (each for each in found if each is not person and each.label == PERSON)
        if all(each.silhouette_in((x - room, y - room, x + room, y + room)).sum() <= room**2 / 4 for each in others):
            yield keypoints


def owners_of(people: Sequence[Detection], grid: tuple[int, int]) -> UInt8Array:
    """(rows, columns): 0 where nobody is, and another value for each person."""
    owners = np.zeros(grid, np.uint8)
    for index, person in enumerate(people):
        owners[slices(person.box)][person.cells > 0] = 1 + index % 255
    return owners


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

    Only luma counts. A change ends the cover of somebody who is missed, and a shift of white balance must not.
    """
    gain = float(np.median((grey[::8, ::8] + 1.0) / (reference[::8, ::8] + 1.0)))
    reference = cv2.convertScaleAbs(reference, alpha=gain)
    changed = differs(grey, reference, tuning.changed_level)
    if (camera := camera_motion(flow, covered.astype(np.float32))) is not None:
        moving = differs(grey, warped(reference, camera), tuning.changed_level)
        if moving[~covered].sum() < changed[~covered].sum():
            return moving, grey  # resampling blurs, so that a reference cannot follow a moving camera for long
    return changed, np.where(changed | (cv2.absdiff(grey, reference) > 2 * tuning.changed_level), grey, reference)
