"""The clean plate: what is behind the cover. It depends only on pixels that are visible, and on the scene's motion."""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from functools import reduce
from itertools import islice, takewhile

import cv2
import numpy as np

from .. import imaging
from .._core.types import Clip, Float32Array, Inset, Mask, Part, Picture, UInt8Array
from ..flow import camera_motion
from ..inpainting import inpainted, inpainted_along_edges
from ..scene.scene import FRINGE, HEAD, Detection, Keyframe, union
from .camera import View, largest_shift, rescaled
from .cover import cells_of, close_slivers, cover_landmarks
from .letterbox import bars_of
from .mosaic import Mosaic, transformed

_ALL = range(1, FRINGE + 1)
_SIDE = 720  # the largest short side of a plate, in pixels
_FULL = 0.95, 0.99  # covered shares of a frame between which the rest ceases to tell anything about the background
_GREY = 115.0  # of frames that are covered completely
_SAME, _OTHER = 14.0, 30.0  # differences around the cover up to which a plate is trusted, and from which it is not
_SHADE = 0.6  # least share of the light on a place that a shadow leaves
_STILL = 0.012  # largest motion of the background per frame, relative to the short side
_CHANGED, _SQUARE = 25, 4  # difference from which a square of so many pixels shows something else
_MEMORY, _TRUSTED = 25, 5  # in frames: the largest lead of a plate over other views, and its lead at first
_PARALLAX = 0.05  # motion of the camera over which a view loses its lead, relative to the short side
# If this share of a frame is covered, its filling depends on a few pixels, and flickers unless it changes slowly.
_CROWDED, _INERTIA = 0.4, 0.9
AHEAD, _STEP = 30.0, 0.45  # seconds for which the future is searched, and between the frames that are used
# Where no background is known yet, nothing outvotes somebody who is missed for a moment. So a place must be free of
# silhouettes for this many keyframes, or frames, before it is first taken for background.
_FREE_KEYFRAMES, _FREE_FRAMES = 4, 12
_LOOSE = 4.0  # cells of parallax up to which a later view still adds to a plate
_SHEAR = 1.06  # ratio of the axes of a map from which it fits only the floor, and would tilt the walls
_SLACK = 0.7  # cells by which a plate may lag behind the camera, so that one at rest is not resampled
_PAN, _HALT = 2.0, 0.4  # cells per frame of a pan, and the share of them below which a measurement is rejected
_ADRIFT = 0.1  # motion that was only guessed, relative to the short side, after which a view is no longer in its place
_RIM = 3  # cells around those silhouettes
_BLEED = 4  # stored pixels that a hidden colour reaches, as chroma is coarse, and narrow frames are stretched


def canvas_of(frame: Picture, grid: tuple[int, ...]) -> UInt8Array:
    """A frame as an RGB array at the size of its plate, and in the shape of its grid, where heads are round."""
    height, width = frame.shape[:2]
    if abs(height * grid[1] - width * grid[0]) > max(height, grid[0]):  # by more than a cell and a pixel
        height, width = imaging.square_size((height, width), height * grid[1] / (width * grid[0]))
    scale = min(1.0, _SIDE / min(height, width))
    return imaging.resize_image(frame, (round(height * scale), round(width * scale)))


def _camera_flow(flow: Float32Array, hidden: Mask) -> Float32Array | None:
    """The part of a flow (h, w, 2) that the camera causes; None if it stands still."""
    return camera_motion(flow, imaging.resize_map(hidden.view(np.uint8), flow.shape).astype(np.float32))


def _matrix(motion: Float32Array | None, size: tuple[int, ...]) -> Float32Array:
    """The map (3, 3) to the previous frame that `_camera_flow` describes, for a picture of this size."""
    if motion is None:
        return np.eye(3, dtype=np.float32)
    corners = np.array([[0, 0], [motion.shape[1] - 1, 0], [0, motion.shape[0] - 1]])
    scale, moved = np.divide(size[:2], motion.shape[:2])[::-1], corners + motion[corners[:, 1], corners[:, 0]]
    matrix = cv2.getAffineTransform(*(((each + 0.5) * scale - 0.5).astype(np.float32) for each in (corners, moved)))
    return np.vstack([matrix, [0, 0, 1]]).astype(np.float32)


def _seen(image: UInt8Array, hidden: Mask, plate: UInt8Array) -> UInt8Array:
    """Copy what is visible of an image (H, W, 3) into a plate (H, W, 4), whose last channel is 255 where known."""
    visible = imaging.resize_map((~hidden).view(np.uint8), (image.shape[0], image.shape[1]))
    return cv2.copyTo(cv2.cvtColor(image, cv2.COLOR_RGB2RGBA), visible, plate)


def _warped[Map: np.ndarray](values: Map, matrix: Float32Array, grid: tuple[int, ...]) -> Map:
    """A picture of any size, moved by a map (3, 3) to its cells."""
    return transformed(values, rescaled(matrix, grid, values.shape), values.shape)


def future_plates(
    clips: Iterable[Clip], keyframes: Iterable[Keyframe], margin: float, inset: Inset | None = None
) -> Iterator[UInt8Array]:
    """Yield a plate for the first frame of each shot, from the frames that follow it.

    margin: around everybody and everything in the keyframes, as a fraction of the short side.
    """
    frames = ((float(time), frame) for clip in clips for time, frame in zip(clip.pts, clip.frames, strict=True))
    time, frame = next(frames, (np.inf, None))
    plate, start, last, matrix, is_open = None, 0.0, 0.0, np.eye(3, dtype=np.float32), False
    remaining = (each for each in keyframes if each.time >= time - 1e-4)
    following = [*islice(remaining, _FREE_KEYFRAMES - 1)]
    while following:
        keyframe, *following = [*following, *islice(remaining, 1)]
        if is_open and plate is not None and (keyframe.flows is None or max(last, keyframe.time) > start + AHEAD):
            yield plate
            is_open = False
        if plate is not None and keyframe.flows is not None and not is_open:
            continue
        while time < keyframe.time - 1e-4:
            time, frame = next(frames, (np.inf, None))
        if frame is None:
            break
        if plate is not None and keyframe.flows is not None:
            motion = _camera_flow(keyframe.flows.sum(0), union(keyframe.detections, keyframe.grid))
            matrix = matrix @ _matrix(motion, keyframe.grid)
            if time - last < _STEP:
                continue
        view = _background(frame, keyframe, following, margin)
        view[bars_of(inset, view.shape)] = 0
        if plate is None or keyframe.flows is None:
            plate, start, last, matrix, is_open = view, time, time, np.eye(3, dtype=np.float32), True
        else:
            matrix = _add_view(plate, view, matrix, keyframe.grid)
            known = plate[inset.slices_in(plate.shape) if inset else ...][::4, ::4, 3]
            last = time if known.min() < 255 else np.inf  # a complete plate is yielded at once
    if is_open and plate is not None:
        yield plate


def _background(frame: Picture, keyframe: Keyframe, following: Sequence[Keyframe], margin: float) -> UInt8Array:
    """The plate (H, W, 4) of what is surely background in a keyframe."""
    grid, soon = keyframe.grid, [*takewhile(lambda each: each.flows is not None, following)]
    limbs, room = np.zeros(grid, bool), margin * min(grid)
    for each in keyframe.detections:  # they can reach far beyond a silhouette
        for pose in (None, *each.poses):
            cover_landmarks(limbs, replace(each, keypoints=pose))
    hidden = cells_of([*keyframe.detections, Detection(0, 0, limbs * np.uint8(FRINGE), 0)], grid, _ALL, room)
    hidden |= cells_of(keyframe.detections, grid, HEAD, room)  # even a guessed one has a wide margin if hidden alone
    hidden |= cells_of((each for other in soon for each in other.detections), grid, _ALL[:-1])
    close_slivers(hidden, room)
    hidden = imaging.dilate(hidden, max(_RIM, _BLEED * max(np.divide(grid, frame.shape[:2]))))
    if soon and (flows := soon[0].flows) is not None:  # what passes by is no background
        hidden |= _moving(flows[0], _camera_flow(flows[0], hidden), grid)
    image = canvas_of(frame, grid)
    return _seen(image, hidden, np.zeros((*image.shape[:2], 4), np.uint8))


def _add_view(plate: UInt8Array, later: UInt8Array, guess: Float32Array, grid: tuple[int, int]) -> Float32Array:
    """Fill what a plate (H, W, 4) lacks from a later one. Returns the map (3, 3) from there, given a guess at it.

    Views are aligned with the plate itself, as errors would add up from one to the next.
    """

    def view(each: UInt8Array) -> View:
        return View(each, imaging.resize_map(cv2.extractChannel(each, 3), grid) < 255)

    def moved(matrix: Float32Array) -> UInt8Array:
        return _warped(later, np.linalg.pinv(matrix), grid) if largest_shift(matrix, grid) > _SLACK else later

    first, still = view(plate), np.eye(3, dtype=np.float32)
    tries = ((first.map_from(view(moved(each)), still, cells), each) for each, cells in ((still, 1), (guess, _LOOSE)))
    matrix = next((rest @ each for rest, each in tries if rest is not None), None)
    if matrix is not None and np.linalg.cond(matrix[:2, :2]) > _SHEAR:
        return matrix
    if matrix is not None or largest_shift(guess, grid) < _PARALLAX * min(grid):
        aligned = moved(guess if matrix is None else matrix)
        cv2.copyTo(aligned, ((plate[..., 3] < aligned[..., 3]) & _agree(plate, aligned)).view(np.uint8), plate)
    return guess if matrix is None else matrix


def _agree(plate: UInt8Array, other: UInt8Array) -> Mask:
    """Where two plates (H, W, 4) look alike nearby. They do not if the exposure has changed, or the camera was lost."""
    size = max(1, len(plate) // 16), max(1, plate.shape[1] // 16)
    one, two = (imaging.resize_image(each, size).astype(np.float32) for each in (plate, other))
    around = inpainted(one - two, np.minimum(one, two)[..., 3] > 254, 0.0)
    return np.asarray(imaging.resize_map(np.abs(around[..., :3]).max(2), plate.shape) < _SAME)


class CleanPlate:
    """The background of one video, as it was mostly seen. Call it once per frame.

    What was seen last before a place was covered is often a shadow, or a limb that the cover missed. So each place has
    a majority vote over time (Boyer and Moore, 1991).
    """

    def __init__(self) -> None:
        self._plate: UInt8Array | None = None
        self._mosaic = Mosaic((1, 1))
        self._view: View | None = None  # that to which the plate is aligned
        self._last: tuple[UInt8Array, Mask] | None = None  # the last result, and what was filled in it
        self._leads = np.zeros((1, 1), np.float32)  # by square, in frames
        self._free = np.zeros((1, 1), np.uint8)  # by cell, in frames
        self._drift = np.zeros((1, 1), np.float32)  # by cell, the guessed motion since it was last seen, in cells
        self._speed = 0.0  # of the camera in the last frame, in cells

    def within(
        self,
        inset: Inset,
        image: UInt8Array,
        hidden: Mask,
        flow: Float32Array | None,
        future: UInt8Array | None,
        what: UInt8Array,
    ) -> UInt8Array:
        """Like a call, for a picture between bars. Their black would spread into it, and move with the camera."""

        def own(values: np.ndarray) -> np.ndarray:
            return values[inset.slices_in(values.shape)].copy()

        hidden = imaging.dilate(own(hidden), 1)  # cells and pixels are cut at slightly different places
        flow, future = None if flow is None else own(flow), None if future is None else own(future)
        filled = np.zeros_like(image)
        filled[inset.slices_in(image.shape)] = self(own(image), hidden, flow, future, own(what))
        return filled

    def __call__(
        self, image: UInt8Array, hidden: Mask, flow: Float32Array | None, future: UInt8Array | None, what: UInt8Array
    ) -> UInt8Array:
        """A copy of an image (H, W, 3) with the background in place of the hidden cells (rows, columns).

        flow: to the previous frame; None if a shot begins. future: see `future_plates`. what: see `Clip.what`.
        """
        forget = what == Part.SIGN  # text that was missed in earlier frames would stay readable
        plate, size, unseen = self._plate, (image.shape[0], image.shape[1]), hidden
        if plate is None or flow is None:
            plate = np.zeros((*size, 4), np.uint8) if future is None else future.copy()
            self._view, self._last, self._free = View(image, hidden), None, np.zeros(hidden.shape, np.uint8)
            self._leads = np.full([max(1, each // _SQUARE) for each in size], _TRUSTED, np.float32)
            self._mosaic, self._drift, self._speed = Mosaic(size), np.zeros(hidden.shape, np.float32), 0.0
        else:
            motion = _camera_flow(flow, hidden)
            plate = self._moved(plate, View(image, hidden), _matrix(motion, hidden.shape))
            unseen = hidden | _moving(flow, motion, hidden.shape)  # what passes by is no background
        self._drift *= hidden
        self._free = np.minimum(self._free + 1, _FREE_FRAMES) * ~imaging.dilate(what > 0, _RIM)
        is_new = imaging.dilate(imaging.resize_map(cv2.extractChannel(plate, 3), hidden.shape) < 255, 1)
        unseen = unseen | (is_new & (self._free < _FREE_FRAMES))
        if forget.any():
            plate[imaging.resize_map(imaging.dilate(forget, 4).view(np.uint8), size) > 0] = 0
        filled = fill(image, hidden, plate) if hidden.any() else image.copy()
        self._plate = _seen(image, unseen | self._outvoted(filled, unseen, plate), plate)
        if self._last:
            now, before = (imaging.resize_image(each, hidden.shape) for each in (filled, self._last[0]))
            is_guess = is_new | imaging.dilate(imaging.differs(now, before, _CHANGED), _RIM)
            last, was_filled = _continued(*self._last, hidden & is_guess)
            _steady(filled, last, hidden & was_filled & ~forget)
        self._last = (filled.copy(), hidden) if hidden.mean() > _CROWDED else None
        return filled

    def _moved(self, plate: UInt8Array, view: View, guess: Float32Array) -> UInt8Array:
        """Move a plate, and all that is known of it, into a view. guess: see `View.map_from`."""
        measured, grid = self._view.map_from(view, guess) if self._view else None, self._free.shape
        # On ice or a pitch, most corners are those of captions. These stand still, while the pan goes on.
        pan = min(largest_shift(guess, grid), self._speed)
        if measured is not None and pan > _PAN and largest_shift(measured, grid) < _HALT * pan:
            measured = None
        matrix = guess if measured is None else measured
        shift = self._speed = largest_shift(matrix, grid)
        if measured is not None and shift < _SLACK:
            return plate
        self._view = view
        if not shift:
            return plate
        self._leads = _warped(self._leads, matrix, grid) * np.float32(np.exp(-shift / min(grid) / _PARALLAX))
        if self._last:
            self._last = (
                _warped(self._last[0], matrix, grid),
                _warped(self._last[1] * np.uint8(255), matrix, grid) == 255,
            )
        plate = self._mosaic.moved(plate, rescaled(matrix, grid, plate.shape))
        self._drift = _warped(self._drift, matrix, grid) + np.float32(shift if measured is None else 0)
        # What was moved far by guesses is forgotten. It would be a ghost, as `_trust` checks only the rim of a cover.
        if (is_adrift := self._drift > _ADRIFT * min(grid)).any():
            plate[imaging.resize_map(is_adrift.view(np.uint8), plate.shape) > 0] = 0
        return plate

    def _outvoted(self, image: UInt8Array, unseen: Mask, plate: UInt8Array) -> Mask:
        """Count the vote of an image. Returns the cells in which the plate differs from it, and still leads."""
        now, then = (cv2.resize(each, self._leads.shape[::-1]) for each in (image, plate))
        differs = imaging.differs(now, cv2.cvtColor(then, cv2.COLOR_RGBA2RGB), _CHANGED)
        votes = (1 - np.float32(2) * differs) * imaging.resize_map((~unseen).view(np.uint8), now.shape)
        self._leads = (self._leads + votes).clip(0, _MEMORY) * (then[..., 3] == 255)
        return imaging.resize_map(imaging.dilate(differs & (self._leads > 0), 2).view(np.uint8), unseen.shape) > 0


def _continued(last: UInt8Array, filled: Mask, unknown: Mask) -> tuple[UInt8Array, Mask]:
    """The last picture and its filled cells, continued into unknown ones. These would be spots of another colour."""
    if not ((is_added := unknown & ~filled).any() and filled[::4, ::4].any()):
        return last, filled
    small = imaging.resize_image(last, filled.shape)[::4, ::4].astype(np.float32)
    around = imaging.resize_image(cv2.convertScaleAbs(inpainted(small, filled[::4, ::4], _GREY)), last.shape)
    return cv2.copyTo(around, imaging.resize_map(is_added.view(np.uint8), last.shape), last), filled | unknown


def _steady(filled: UInt8Array, last: UInt8Array, hidden: Mask) -> None:
    """Mix the last filling into this one, deep inside the cells that were filled in both."""
    depth = imaging.distance_transform(hidden[::4, ::4]).clip(1, 5) - 1
    inertia = np.interp(hidden.mean(), _FULL, (_INERTIA, 1))
    if (detail := float(_INERTIA / inertia)) < 1:  # only the colour lasts, as details may be somebody who was missed
        last = np.rint(detail * last + (1 - detail) * last.mean((0, 1))).astype(np.uint8)
    share = imaging.resize_map(depth * np.float32(inertia / 4), filled.shape)
    cv2.blendLinear(last, filled, share, 1 - share, filled)


def _moving(flow: Float32Array, camera: Float32Array | None, grid: tuple[int, ...]) -> Mask:
    """The cells that move against the camera, or are next to some that do."""
    is_fast = cv2.magnitude(*cv2.split(flow if camera is None else flow - camera)) > _STILL * min(flow.shape[:2])
    return imaging.resize_map(imaging.dilate(is_fast, 2).view(np.uint8), grid) > 0


def fill(image: UInt8Array, hidden: Mask, plate: UInt8Array) -> UInt8Array:
    """Fill the hidden cells of an image from a plate where that is known and fits, and elsewhere by inpainting.

    A plate fits where it agrees with the image around the cover. It does not behind a car that has moved, for instance.
    """
    filled, step = image.copy(), 2 ** int(np.clip(np.log2(min(image.shape[:2]) / 75), 1, 3))
    covered = cv2.resize(hidden.view(np.uint8), image.shape[1::-1], interpolation=cv2.INTER_NEAREST_EXACT)
    for box in _boxes(covered, 8 * step):
        cv2.copyTo(_filling(image[box], covered[box], plate[box], step), covered[box], filled[box])
    return filled


def _boxes(mask: UInt8Array, tile: int) -> Iterator[tuple[slice, slice]]:
    """Yield boxes with room around the groups of columns in which a mask (H, W) is not 0.

    They consist of whole tiles. Otherwise all samples would move with the mask, and the fill would flicker.
    """

    def tiles(first: int, last: int) -> slice:
        return slice(max(0, first - tile // 2) // tile * tile, ((last + tile // 2) // tile + 1) * tile)

    columns = np.flatnonzero(cv2.reduce(mask, 0, cv2.REDUCE_MAX))
    gap = max(len(mask) // 3, 2 * tile)
    for group in np.split(columns, 1 + np.flatnonzero(np.diff(columns) > gap)) if len(columns) else ():
        across = tiles(group[0], group[-1])
        rows = imaging.box_of(mask[:, across])[0]
        yield tiles(rows.start, rows.stop), across


def _trust(now: UInt8Array, plate: UInt8Array) -> tuple[Float32Array, Float32Array]:
    """How well a plate (h, w, 4) fits that of this frame, (h, w) from 0 to 1, and what to add to its colours.

    A shadow, or another exposure, changes the light on a place and leaves its pattern. So it costs no trust.
    """
    # A narrow piece was seen between two covers, and is often a bag or a sleeve.
    is_hidden, known = now[..., 3] < 255, imaging.dilate(~imaging.dilate(plate[..., 3] < 254, 2), 2)
    rim = (imaging.dilate(is_hidden, 4) & ~is_hidden & known).view(np.uint8)
    sums = [cv2.pyrDown(cv2.copyTo(each, rim).astype(np.float32)) for each in (now, plate)]
    shares = sums[0][..., 3] / 255
    new, old = (each[..., :3] / (shares[..., None] + 1e-6) for each in sums)
    lights = [imaging.smooth(cv2.cvtColor(each, cv2.COLOR_RGBA2GRAY), 1.0) + 0.01 for each in sums]
    lit = old * (lights[0] / lights[1]).clip(_SHADE, 1 / _SHADE)[..., None]
    offset, error = lit - old + (new - lit).clip(-_SAME, _SAME), reduce(cv2.max, cv2.split(abs(new - lit)))
    around = imaging.resize_map(inpainted(cv2.merge([offset, error]), shares, _OTHER), now.shape)
    trust = ((_OTHER - around[..., 3]) / (_OTHER - _SAME)).clip(0, 1) * known
    return np.minimum(trust, imaging.smooth(trust, 1.5)), np.ascontiguousarray(around[..., :3])


def _filling(image: UInt8Array, covered: UInt8Array, plate: UInt8Array, step: int) -> UInt8Array:
    """See `fill`. Trust and inpainting are computed for squares of half a `step` in pixels."""
    fine = tuple(max(1, each // (step // 2)) for each in covered.shape)
    # Hidden pixels are erased first, as resampling would mix traces of them into their neighbours.
    visible = cv2.copyTo(cv2.cvtColor(image, cv2.COLOR_RGB2RGBA), 1 - covered)
    now, then = (imaging.resize_image(each, fine) for each in (visible, plate))
    trust, offset = _trust(now, then)
    is_hidden = now[..., 3] < 255
    values = cv2.copyTo(_colours(then) + offset, is_hidden.view(np.uint8), _colours(now))
    smooth = inpainted_along_edges(values, np.maximum(trust, ~is_hidden), _GREY)
    rest = imaging.resize_image(cv2.convertScaleAbs(smooth.clip(0)), image.shape)
    if not trust[is_hidden].any():
        return rest
    lit = cv2.add(cv2.cvtColor(plate, cv2.COLOR_RGBA2RGB), imaging.resize_map(offset, image.shape), dtype=cv2.CV_8U)
    shares = imaging.resize_map(trust, image.shape) * (cv2.extractChannel(plate, 3) == 255)
    return np.asarray(cv2.blendLinear(lit, rest, shares, 1 - shares))


def _colours(plate: UInt8Array) -> Float32Array:
    return cv2.cvtColor(plate, cv2.COLOR_RGBA2RGB).astype(np.float32)
