"""Who is in a frame. DINOv2 decides whether something is a person; the segmenter says exactly where, and whose."""

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import cache, cached_property, partial, reduce
from itertools import product

import cv2
import numpy as np

from .. import imaging
from .._core.types import BODY_PARTS, Float32Array, Mask, UInt8Array
from ..networks.boxes import box_iou
from ..networks.dinov2 import PATCH, OwnerMaps, PersonClassifier, PersonMaps
from ..networks.fences import FenceSegmenter
from ..networks.sam2 import MaskTracker
from ..networks.segmenter import SIDE, Segmentation, Segmenter
from ..scene.motion import grown
from ..scene.scene import (
    FRINGE,
    HEAD,
    Box,
    Detection,
    area,
    cropped,
    grid_of,
    has_values,
    shared_cells,
    silhouettes,
    slices,
    union,
    united,
    whole,
)
from .faint import with_faint_people
from .opinion import PATCHES, STALE, Opinion
from .tuning import CERTAIN, INDISTINCT, NOISE

_QUICK_PATCHES = 220  # of a look of DINOv2 at a place in doubt, at most
THRESHOLDS = (0.25, 0.5)  # probabilities from which a cell is covered, and from which it is part of a silhouette
_HINT, _LEAST, _SURE = 0.1, 0.2, 0.55  # scores for a close look, for a person, and for one who needs no second opinion
_DISPUTED = 0.35  # score from which DINOv2 must look closely before it overrules the segmenter
_SMALL, _MEDIUM = 0.2, 0.4  # of the short side: people who always get a close look, and the largest who may
_CROP, _CROP_PATCHES, _CONTEXT = 128, 81, 1.7  # a close look: pixels, patches, and its side relative to the person
_GLANCE = 160  # short side of a glance at a large place, in pixels
_SMALLEST, _DETAIL = 40, 1080  # height of people whom the segmenter finds, and its usual short side at full resolution
_TILE = 768, 1408  # the short and the long side of the largest input of the segmenter, in pixels
_MAX_ZOOM = 2.5  # by which whole frames are enlarged for a network
_TRUST = 0.85  # weight of DINOv2's veto, for people who span enough of its patches
_OWNED = 0.03  # least share of a cell for its owner
_SPAN = (2.5, 5.0)  # their lengths in patches from which that weight rises, and at which it is reached
_TURNED = 0.25  # share of the people in a frame that must be turned, for the segmenter to look at all of it turned
_LYING, _HINTS = 0.45, 3  # least score of a hint of somebody who lies, and the most hints that get a close look
_FAR = 0.6  # their greatest length, relative to the short side
_FREE, _SEEN = 0.1, 0.15  # shares of their box: the most that is covered already, and the least that DINOv2 must see
_CLEAR = 0.85  # probability that DINOv2 must reach on somebody whom the segmenter misses
_LIKELY = 0.65  # the same, for a large shape to be covered
_MISSED = 4  # patches of such a person in the frames before and after, from which DINOv2 looks again
_FAINT = 0.3  # bound from which a cell beside somebody uncertain is covered
_APART = 0.3  # half the distance from which pieces are apart, relative to the root of their area
_RIM = 0.4  # patches by which DINOv2 errs at outlines
_OVERLAP = 0.1  # by which the outlines of two looks differ, relative to the root of their area
_ARMS = [BODY_PARTS.index(name) for name in ("hand", "arm")]
_THIN = 0.05  # the height of a ridge of their cosine, and the bound of DINOv2, from which a cell is covered
_CLOSE_UP = 0.5  # root of the area of somebody whose arms are not thin, relative to the short side
_PART, _HEAD_GAIN = 0.35, 1.5  # cosine from which the segmenter names the part, and the factor in favour of heads


@dataclass(frozen=True, eq=True)
class PeopleFinder:
    """Finds people of any size and pose in single frames. Networks are loaded on first use.

    Attributes:
        thresholds: See `THRESHOLDS`.
        side: The short side at which the segmenter looks at whole frames, in pixels.
        smallest_person: Height in pixels of the smallest people to find. None: 40, in frames of up to 1080 rows.
        threads: See `load_network`.
    """

    thresholds: tuple[float, float] = THRESHOLDS
    side: int = SIDE
    smallest_person: float | None = None
    threads: int | None = None

    @cached_property
    def segmenter(self) -> Segmenter:
        return Segmenter(threads=self.threads)

    @cached_property
    def classifier(self) -> PersonClassifier:
        return PersonClassifier(threads=self.threads)

    @cached_property
    def fences(self) -> FenceSegmenter:
        return FenceSegmenter(threads=self.threads)

    @cached_property
    def mask_tracker(self) -> MaskTracker:
        return MaskTracker(threads=self.threads)

    def __call__(self, frame: UInt8Array) -> list[Detection]:
        """Find everybody in a frame (H, W, 3) uint8 RGB. Returns a score, a mask and parts for each, on `grid_of`."""
        return self.find(frame)[0]

    def find(
        self, frame: UInt8Array, places: Iterable[Box] = (), opinion: Opinion | None = None
    ) -> tuple[list[Detection], Opinion]:
        """Like a call, but also returns what DINOv2 has seen.

        Args:
            frame: (H, W, 3) uint8 RGB.
            places: Boxes in which somebody may be. If nobody is found there, they get a close look.
            opinion: What DINOv2 saw in neighbouring frames. Then there is no pass at full resolution, and DINOv2 runs
                only if the segmenter needs it.
        """
        grid, is_thorough, places = grid_of(*frame.shape[:2]), opinion is None, [*places]
        patches = int(np.clip(frame.shape[0] * frame.shape[1] * (_MAX_ZOOM / PATCH) ** 2, 4, PATCHES))
        side = min(self.side, round(_MAX_ZOOM * min(frame.shape[:2])))
        segment = cache(lambda turn: self._segment(frame, whole(grid), turn, side))
        found, seen = self._everybody(segment, opinion, patches) if opinion else ([], np.zeros(grid, bool))
        window = whole(grid) if opinion is None else _in_doubt(found, seen, places, opinion)
        if window is not None:
            if opinion is None:
                opinion = self._opinion(frame, window, patches)
            else:
                count = min(_QUICK_PATCHES, round(2 * patches * area(window) / seen.size))
                opinion = opinion.renewed(self._opinion(frame, window, max(4, count)), window)
                patches = min(patches, count * seen.size // area(window) + 1)
            found, _ = self._everybody(segment, opinion, patches)
            if (second := self._reconsidered(frame, segment(0).boxes, found, opinion)) is not opinion:
                opinion, found = second, self._everybody(segment, second, patches)[0]
        assert opinion is not None
        small = [each for each in found if _is_small(each.box, grid)]
        found, looked = [each for each in found if each not in small], np.zeros((0, 4), np.float32)
        for box in [*(each.box for each in small), *places, *(self._distant(frame) if is_thorough else ())]:
            if box_iou(np.array(box, np.float32), looked).max(initial=0) < 0.4 and not _is_taken(box, found):
                looked = np.vstack([looked, np.array(box, np.float32)])
                people, opinion = self._close_look(frame, box, opinion, may_ask=is_thorough)
                found = merged(found, people)
        found = merged(found, [each for each in small if each.score >= _SURE])
        for box, turn in self._lying(frame, found) if is_thorough else ():
            people, opinion = self._turned_look(frame, box, turn, opinion)
            found = merged(found, people)
        found = [_with_room(each, opinion) for each in (*found, *_indistinct(found, opinion, self.thresholds))]
        found = with_faint_people(found, opinion, partial(self.turned_opinion, frame)) if is_thorough else found
        # Moved to other frames, DINOv2's view of somebody would smear. It is needed only where the segmenter fails.
        certain = union((each for each in found if each.score >= CERTAIN), grid)
        return found, opinion._replace(alone=opinion.alone * ~certain)

    def owners(
        self, frame: UInt8Array, window: Box | None = None, patches: int = _QUICK_PATCHES
    ) -> tuple[Opinion, OwnerMaps]:
        """What DINOv2 sees of those who are large in a frame, or in a window of it, and who of them is who."""
        left, top, right, bottom = window or whole(grid_of(*frame.shape[:2]))
        maps, owners = self.classifier.with_owners(_crop(frame, window) if window else frame, patches)
        return Opinion.of(maps, (bottom - top, right - left)), owners

    def held(self, frame: UInt8Array, window: Box, patches: int) -> Float32Array:
        """The logits of things that people can hold, in the cells of a window of a frame."""
        logits = self.classifier.things(_crop(frame, window), patches)
        return imaging.resize_map(logits, (window[3] - window[1], window[2] - window[0]))

    def glance(self, frame: UInt8Array, places: Iterable[Box], cells: Mask) -> bool:
        """Whether the segmenter, looking at these boxes of a frame, takes any of the cells of a mask for a person."""
        for box in places:
            window, half = window_around(box, cells.shape)
            if window is not None:
                side = _side_of(window, half) if _is_small(box, cells.shape) else _GLANCE
                person, inside = self._segment(frame, window, 0, side).person, cells[slices(window)]
                if (imaging.resize_map(person, inside.shape)[inside] >= self.thresholds[0]).any():
                    return True
        return False

    def _everybody(
        self, segment: Callable[[int], Segmentation], opinion: Opinion, patches: int
    ) -> tuple[list[Detection], Mask]:
        """The people in a whole frame, and the cells that the segmenter takes for people before DINOv2 objects."""
        shares, found, seen = opinion.turns(), list[Detection](), np.zeros(opinion.grid, bool)
        for turn in sorted({0, *np.flatnonzero(shares >= _TURNED).tolist()}, key=lambda turn: -shares[turn]):
            found = merged(found, _mixed(segment(turn), opinion, whole(opinion.grid), self.thresholds))
            seen |= imaging.resize_map(segment(turn).person, opinion.grid) >= self.thresholds[1]
        found = _with_unclaimed(found, opinion, patches, self.thresholds)
        return [self._with_head(each, segment, opinion) if _lies(each, opinion.grid) else each for each in found], seen

    def _with_head(self, person: Detection, segment: Callable[[int], Segmentation], opinion: Opinion) -> Detection:
        """Label the head of somebody who lies, in the turned frame. Outlines there take in what they lie on."""
        turn = 1 if opinion.up[slices(person.box)][..., 0].sum() > 0 else 3
        for each in _mixed(segment(turn), opinion, whole(opinion.grid), self.thresholds):
            cells = each.within(person.box) * (person.cells > 0)
            person = replace(person, cells=np.where(has_values(cells, HEAD), cells, person.cells))
        return person

    def _reconsidered(
        self, frame: UInt8Array, boxes: Float32Array, found: Sequence[Detection], opinion: Opinion
    ) -> Opinion:
        """Look closely at the segmenter's boxes (n, 5) that DINOv2 has overruled. A head ends its objection."""
        covered, scale = union(found, opinion.grid), opinion.grid[0] / len(frame)
        for left, top, right, bottom in np.rint(boxes[boxes[:, 4] >= _DISPUTED, :4] * scale).astype(int).tolist():
            box = left, top, right, bottom
            window = window_around(box, opinion.grid)[0]
            if window and area(box) and not _is_small(box, opinion.grid) and covered[slices(box)].mean() < 0.3:
                close = self._opinion(frame, window, 2 * _CROP_PATCHES)
                if ((close.person >= 0.5) & has_values(close.parts, HEAD))[slices(box, window)].mean() > 0.02:
                    opinion = opinion.with_close_look(close, window, box)
                    opinion.bound[slices(box)] = 1
        return opinion

    def _opinion(self, frame: UInt8Array, window: Box, patches: int) -> Opinion:
        """Let DINOv2 look at a window; again upright, if most people in it are not."""
        image, shape = _crop(frame, window), (window[3] - window[1], window[2] - window[0])
        maps = self.classifier(image, patches)
        shares = Opinion.of(maps, maps.person.shape).turns()
        if (turn := int(shares.argmax())) and shares[turn] > 0.5:
            upright = self.classifier(np.ascontiguousarray(np.rot90(image, turn)), patches)
            person, parts = (np.rot90(each, -turn) for each in upright[:2])
            both = Opinion.of(maps._replace(person=(maps.person + person) * np.float32(0.5), parts=parts), shape)
            return both._replace(head=np.maximum(both.head, Opinion.of(maps, shape).head))
        return Opinion.of(maps, shape)

    def turned_opinion(self, frame: UInt8Array, window: Box, patches: int, turn: int) -> Opinion:
        """Let DINOv2 look at a window that is turned by quarters. The maps are turned back, but not their vectors."""
        maps = self.classifier(np.ascontiguousarray(np.rot90(_crop(frame, window), turn)), patches)
        back = PersonMaps(*(np.ascontiguousarray(np.rot90(each, -turn)) for each in maps))
        return Opinion.of(back, (window[3] - window[1], window[2] - window[0]))

    def _segment(self, frame: UInt8Array, window: Box, turn: int, side: int) -> Segmentation:
        """Run the segmenter on a window in which people are turned by quarters. Its boxes are not turned back."""
        image = np.ascontiguousarray(np.rot90(_crop(frame, window), turn))
        boxes, shares, person, parts = self.segmenter(image, _LEAST, side, close_ups=side > _GLANCE)
        return Segmentation(boxes, np.rot90(shares, -turn, (1, 2)), np.rot90(person, -turn), np.rot90(parts, -turn))

    def _distant(self, frame: UInt8Array) -> list[Box]:
        """The boxes of small people at full resolution."""
        height, width = frame.shape[:2]
        side, grid = min(height, width, _DETAIL), grid_of(height, width)
        if self.smallest_person is not None:
            side = min(round(min(height, width) * _SMALLEST / self.smallest_person), 4 * _DETAIL)
        side = max(side, min(self.side * 3 // 2, round(_MAX_ZOOM * min(height, width))))
        zoom, found = side / min(height, width), []
        # Tiles bound the memory.
        for rows, columns in product(
            *map(_tiles, (height, width), np.divide(sorted(_TILE, reverse=height > width), zoom), strict=False)
        ):
            tile = frame[rows, columns]
            boxes = self.segmenter(tile, _HINT, round(zoom * min(tile.shape[:2]))).boxes
            found.append(boxes[:, :4] + (columns.start, rows.start) * 2)
        boxes = np.vstack(found) * grid[0] / height
        boxes = boxes[(boxes[:, 2:] - boxes[:, :2]).max(1, initial=0) < _MEDIUM * min(grid)]
        return [(left, top, right + 1, bottom + 1) for left, top, right, bottom in boxes.astype(int).tolist()]

    def _lying(self, frame: UInt8Array, found: Sequence[Detection]) -> list[tuple[Box, int]]:
        """The boxes in which somebody distant may lie in full view, and their turns.

        The segmenter knows only those who are upright, and they are too small for DINOv2 to tell it how to turn.
        A wide, uncertain find in such a box does not end the search, as it is often only their legs.
        """
        rows, columns = grid = grid_of(*frame.shape[:2])
        side, hints = min(self.side * 3 // 2, round(_MAX_ZOOM * min(frame.shape[:2]))), []
        for turn in (1, 3):
            for *corners, score in self.segmenter(np.ascontiguousarray(np.rot90(frame, turn)), _LYING, side).boxes:
                x0, y0, x1, y1 = np.rint(np.multiply(corners, rows / len(frame))).astype(int).tolist()
                box = (columns - y1, x0, columns - y0, x1) if turn == 1 else (y0, rows - x1, y1, rows - x0)
                is_inside = min(*box[:2], columns - box[2], rows - box[3]) > NOISE  # things at the edge mislead
                if is_inside and 0 < x1 - x0 < y1 - y0 < _FAR * min(grid) and _is_free(box, found, grid):
                    hints.append((score, box, turn))
        return [(box, turn) for _, box, turn in sorted(hints, reverse=True)[:_HINTS]]

    def _turned_look(self, frame: UInt8Array, box: Box, turn: int, opinion: Opinion) -> tuple[list[Detection], Opinion]:
        """Like `_close_look`, for a hint of `_lying`. DINOv2 must see somebody there, as they lie or turned upright."""
        window, half = window_around(box, opinion.grid)
        assert window is not None
        plain, close = (self.turned_opinion(frame, window, _CROP_PATCHES, each) for each in (0, turn))
        person, bound = np.maximum(plain.person, close.person), np.maximum(plain.bound, close.bound)
        close = close._replace(person=person, bound=bound)
        if (close.person[slices(box, window)] >= self.thresholds[1]).mean() < _SEEN:
            return [], opinion
        opinion = opinion.with_close_look(close, window, box)
        opinion.bound[slices(box)] = 1
        people = _mixed(self._segment(frame, window, turn, _side_of(window, half)), opinion, window, self.thresholds)
        return _within(people, box), opinion

    def _close_look(
        self, frame: UInt8Array, box: Box, opinion: Opinion, *, may_ask: bool, is_widened: bool = False
    ) -> tuple[list[Detection], Opinion]:
        """The people in a box, from a crop around it. may_ask: whether DINOv2 adds to its opinion in case of doubt.

        Without its surroundings, a wheel passes for a face. So a crop that cuts through all that it finds is widened.
        """
        (window, half), inside = window_around(box, opinion.grid), grown(box, 2, opinion.grid)
        if window is None or inside is None:
            return [], opinion
        segmentation = self._segment(frame, window, int(opinion.turns(window).argmax()), _side_of(window, half))
        people = _within(_mixed(segmentation, opinion, window, self.thresholds), inside)
        is_unsure = all(each.score < _SURE for each in people)
        if people and is_unsure and not is_widened and all(_is_cut(each, window, opinion.grid) for each in people):
            return self._close_look(frame, window, opinion, may_ask=may_ask, is_widened=True)
        if people and is_unsure and (is_widened or (may_ask and _is_small(box, opinion.grid))):
            opinion = opinion.with_close_look(self._opinion(frame, window, _CROP_PATCHES), window, inside)
            people = _within(_mixed(segmentation, opinion, window, self.thresholds), inside)
            people = [each for each in people if opinion.person[slices(each.box)][each.silhouette].mean() >= 0.5]
            opinion = opinion if people or is_widened else opinion.without(inside)
        return people, opinion


def _within(people: Iterable[Detection], box: Box) -> list[Detection]:
    """Those of whom at least a third is in a box."""
    return [each for each in people if 3 * np.count_nonzero(each.within(box)) >= np.count_nonzero(each.cells)]


def _is_free(box: Box, found: Sequence[Detection], grid: tuple[int, int]) -> bool:
    """Whether nobody is in a box, apart from uncertain finds in full view that are wider than tall."""
    others = [x for x in found if x.score >= _SURE or x.cells.shape[0] >= x.cells.shape[1] or is_cut_off(x, grid)]
    return not others or float(np.any([each.within(box) for each in others], 0).mean()) < _FREE


def _tiles(length: int, most: float) -> list[slice]:
    """Equal pieces of a length, of about `most` at most, which overlap by a tenth."""
    count = int(np.ceil(length / most))
    size = length / (0.9 * count + 0.1)
    return [slice(round(0.9 * size * index), round(0.9 * size * index + size)) for index in range(count)]


def window_around(box: Box, grid: tuple[int, int]) -> tuple[Box | None, int]:
    """The part within a grid of the square for a close look at a box, and half of its side."""
    half = max(12, round(_CONTEXT * max(box[2] - box[0], box[3] - box[1]) / 2))
    x, y = (box[0] + box[2]) // 2, (box[1] + box[3]) // 2
    return grown((x, y, x, y), half, grid), half


def _side_of(window: Box, half: int) -> int:
    """The short side in pixels of a close look at the result of `window_around`."""
    return round(_CROP * min(window[2] - window[0], window[3] - window[1]) / (2 * half))


def _is_cut(person: Detection, window: Box, grid: tuple[int, int]) -> bool:
    """Whether somebody small reaches two sides of a window. At the edge of the frame, there is no more to be seen."""
    is_inside = np.not_equal(window, whole(grid)).all()
    return _is_small(person.box, grid) and bool(is_inside and np.equal(person.box, window).sum() >= 2)


def _is_small(box: Box, grid: tuple[int, ...]) -> bool:
    return max(box[2] - box[0], box[3] - box[1]) < _SMALL * min(grid)


def _in_doubt(found: Sequence[Detection], seen: Mask, places: Iterable[Box], opinion: Opinion) -> Box | None:
    """The window in which an opinion from other frames is not enough; None if there is none.

    Where the picture has changed, flow can misplace it. There it may neither overrule the segmenter, nor vouch for
    anybody large of whom the segmenter is unsure. And whom it saw before and after is not just gone.
    """
    grid, is_stale, free = opinion.grid, opinion.is_stale, ~union(found, opinion.grid)
    certain = np.array([each.box for each in found if each.score >= CERTAIN], np.float32).reshape(-1, 4)
    large = (box for box in (*places, *(each.box for each in found)) if not _is_small(box, grid))
    unsure = (box for box in large if box_iou(np.array(box, np.float32), certain).max(initial=0) < 0.1)
    doubtful = seen & free
    doubtful &= doubtful.mean() > 1 / PATCHES and is_stale[doubtful].mean() > STALE
    doubtful |= (missed := free & (opinion.person >= _CLEAR)) & (missed.mean() > _MISSED / PATCHES)
    for box in filter(None, (grown(each, 0, grid) for each in unsure)):
        doubtful[slices(box)] |= is_stale[slices(box)].mean() > STALE
    rows, columns = imaging.box_of(doubtful, min(grid) // 6)
    return (columns.start, rows.start, columns.stop, rows.stop) if doubtful.any() else None


def _crop(frame: UInt8Array, window: Box) -> UInt8Array:
    scale = np.tile(np.divide(frame.shape[:2], grid_of(*frame.shape[:2]))[::-1], 2)
    left, top, right, bottom = np.rint(np.array(window) * scale).astype(int).tolist()
    return frame[top:bottom, left:right]


def _mixed(found: Segmentation, opinion: Opinion, window: Box, thresholds: tuple[float, float]) -> list[Detection]:
    """Lower the segmenter's probabilities in a window where DINOv2 objects, and give each cell its likeliest owner."""
    if not len(found.boxes):
        return []
    shape, local, people = (window[3] - window[1], window[2] - window[0]), opinion.within(window), list[Detection]()
    person, shares = imaging.resize_map(found.person, shape), [imaging.resize_map(each, shape) for each in found.shares]
    strongest = reduce(np.maximum, shares).clip(_OWNED)
    cosines = found.parts * np.where(np.isin(np.arange(1, FRINGE), HEAD), np.float32(_HEAD_GAIN), np.float32(1))
    parts = imaging.resize_map(np.where(cosines.max(2) >= _PART, 1 + cosines.argmax(2), 0).astype(np.uint8), shape)
    parts, patch = np.where(parts, parts, local.parts), opinion.patch
    is_arm = _thin_arms(found.parts, shape) & (local.bound >= _THIN) & (person >= _OWNED)
    for score, whole_share in zip(found.boxes[:, 4].tolist(), shares, strict=True):
        is_possible = whole_share >= strongest / 2
        near = imaging.box_of(is_possible)
        share, seen, second = whole_share[near], person[near], local.person[near]
        own = share * seen
        trust = _TRUST * np.maximum(np.interp(max(own.shape) / patch, _SPAN, (0, 1)), local.is_sharp[near])
        probability = seen + trust * (local.bound[near] - seen).clip(max=0)
        silhouette = (probability >= thresholds[1]) & (share >= strongest[near])
        fringe = is_possible[near] & ((probability >= thresholds[0]) | (local.alone[near] >= thresholds[1]))
        if silhouette.any():
            # DINOv2 adds to the score as far as it agrees, and takes from it as far as it is trusted.
            agreement = float((second * own).sum() / (own.sum() + 1e-6))
            score += (1 - score) * agreement**2 / 2 - score * float(trust.mean()) * (1 - agreement) ** 2
            if score >= CERTAIN and silhouette.sum() < (_CLOSE_UP * min(opinion.grid)) ** 2:
                fringe |= (share >= strongest[near]) & is_arm[near]
            cells = np.where(silhouette, parts[near], fringe * np.uint8(FRINGE))
            origin = window[0] + near[1].start, window[1] + near[0].start, 0, 0
            people += _apart(cells, origin, score) if score >= _LEAST else ()
    return people


def _thin_arms(cosines: Float32Array, shape: tuple[int, int]) -> Mask:
    """The ridges of arms and hands in `Segmentation.parts`. The other maps are too coarse to show a thin arm."""
    arms = cosines[..., _ARMS].max(2).clip(0)
    ridges = cv2.morphologyEx(arms, cv2.MORPH_TOPHAT, np.ones((7, 7), np.uint8)) * (
        arms > 0.6 * imaging.dilate(arms, 2)
    )
    return imaging.resize_map((ridges >= _THIN).view(np.uint8), shape) > 0


def _apart(cells: UInt8Array, origin: Box, score: float) -> Iterator[Detection]:
    """Nobody is in two places: pieces far from the largest become less certain detections of their own."""
    body = (cells > 0) & (cells != FRINGE)
    numbers = imaging.components(imaging.distance_transform(cells == 0) <= _APART * np.sqrt(body.sum()))
    sizes = np.bincount(numbers[body], minlength=numbers.max() + 1)
    for number in range(1, len(sizes)):
        certainty = (
            score if sizes[number] == sizes.max() else max(_LEAST, score * float(sizes[number] / sizes.max()) ** 0.5)
        )
        yield from filter(None, [cropped(cells * (numbers == number), origin, certainty) if sizes[number] else None])


def _with_unclaimed(
    found: Sequence[Detection], opinion: Opinion, patches: int, thresholds: tuple[float, float]
) -> list[Detection]:
    """Add what only DINOv2 sees with so many patches: to a person whom it touches, or as somebody of its own."""
    people, window = list(found), whole(opinion.grid)
    free = ~silhouettes(found, opinion.grid)
    # DINOv2's outlines are coarse, so that it always sees a rim around what the segmenter has drawn.
    rim = _RIM * (opinion.alone.size / patches) ** 0.5
    seen = free & (opinion.alone >= thresholds[1])
    if not (seen & (opinion.alone >= _CLEAR)).any():
        return people
    thick = (imaging.distance_transform(seen) > rim) | (seen & (imaging.distance_transform(free) > 3 * rim))
    pieces = imaging.components(imaging.dilate(thick, 2 * rim) & free & (opinion.alone >= thresholds[0]))
    for number in np.unique(pieces[thick & (opinion.alone >= _CLEAR)]):
        piece = pieces == number
        core = piece & seen & imaging.dilate(thick, rim)
        new = cropped(
            np.where(core, opinion.parts, piece * np.uint8(FRINGE)), window, float(opinion.alone[core].mean()) * 0.6
        )
        if new is not None:
            grown_cells = imaging.dilate(np.pad(new.cells, 1) > 0, 1)
            around = replace(new, left=new.left - 1, top=new.top - 1, cells=grown_cells.view(np.uint8))
            owner = max(people, key=lambda each: shared_cells(each, around), default=None)
            if owner is not None and shared_cells(owner, around) and not (_has_head(owner) and _has_head(new)):
                people[people.index(owner)] = _extended(owner, new)
            else:
                people.append(new)
    return people


def _indistinct(found: Sequence[Detection], opinion: Opinion, thresholds: tuple[float, float]) -> Iterator[Detection]:
    """Yield large shapes apart from everybody that DINOv2 tends to take for people, such as those on a bed in grey."""
    free = ~union(found, opinion.grid)
    if not (is_likely := free & (opinion.alone >= _LIKELY)).any():
        return
    pieces = imaging.components(opinion.person >= thresholds[0])
    for piece in (pieces == number for number in np.unique(pieces[is_likely]) if number):
        if piece.mean() > _MISSED / PATCHES and free[piece].mean() > 0.9:
            cells = np.where(opinion.person >= thresholds[1], opinion.parts, np.uint8(FRINGE))
            yield from filter(None, [cropped(cells * (piece & free), whole(opinion.grid), INDISTINCT)])


def _with_room(person: Detection, opinion: Opinion) -> Detection:
    """Of somebody uncertain, the segmenter often has only a part. Cover half a patch more, unless DINOv2 objects."""
    room = min(opinion.patch / 2, max(person.cells.shape) / 6)
    box, is_small = grown(person.box, int(room) + 1, opinion.grid), _is_small(person.box, opinion.grid)
    if box is None or person.score >= (_SURE if is_small else CERTAIN):
        return person
    near = imaging.distance_transform(person.within(box) == 0) <= room
    more = cropped((near & (is_small | (opinion.bound[slices(box)] >= _FAINT))) * np.uint8(FRINGE), box, 0.0)
    return person if more is None else united(person, more)


def _extended(person: Detection, more: Detection) -> Detection:
    """Add cells to somebody. If the segmenter is certain of their outline, these are only covered."""
    return united(person, more.as_fringe() if person.score >= CERTAIN else more)


def _has_head(person: Detection) -> bool:
    return bool(has_values(person.cells, HEAD).sum() > 0.05 * person.silhouette.sum())


def is_cut_off(person: Detection, grid: tuple[int, int]) -> bool:
    """Whether somebody may go on beyond the frame."""
    return bool(min(*person.box[:2], *np.subtract(grid[::-1], person.box[2:])) <= 0)


def _lies(person: Detection, grid: tuple[int, int]) -> bool:
    """Whether somebody in full view is wider than tall, and shows no head."""
    (height, width), is_inside = person.cells.shape, not is_cut_off(person, grid)
    return bool(is_inside and width > height and not _is_small(person.box, grid) and not _has_head(person))


def _is_taken(box: Box, found: Sequence[Detection]) -> bool:
    """Whether those who were found already fill a box as one person would."""
    return bool(found) and float(np.any([each.within(box) for each in found], 0).mean()) > 0.45


def merged(
    found: Sequence[Detection],
    others: Iterable[Detection],
    extended: Callable[[Detection, Detection], Detection] = _extended,
) -> list[Detection]:
    """Add the detections of another look. One that shares half its cells with an earlier one is the same person."""
    people = list(found)
    for other in others:
        size = np.count_nonzero(other.cells)
        shares = [shared_cells(each, other) / min(size, np.count_nonzero(each.cells)) for each in found]
        if max(shares, default=0) < 0.5:
            people.append(other)
        else:
            index = int(np.argmax(shares))
            for number, each in enumerate(people if people[index].score < CERTAIN else ()):
                if number != index and shared_cells(each, other):
                    other, people[number] = _giving_way(other, each)
            people[index] = extended(people[index], other)
    return people


def _giving_way(person: Detection, neighbour: Detection) -> tuple[Detection, Detection]:
    """Both, if one silhouette leaves out the other. A look that takes two people for one would draw one twice.

    The neighbour takes over heads and hands, which must stay covered if only these are hidden.
    """
    rim, parts = _OVERLAP * np.sqrt(person.silhouette.sum()), [*HEAD, 1 + _ARMS[0]]
    is_lost = person.silhouette & (imaging.distance_transform(~neighbour.silhouette_in(person.box)) <= rim)
    is_new = is_lost & has_values(person.cells, parts) & ~has_values(neighbour.within(person.box), parts)
    neighbour = united(cropped(person.cells * is_new, person.box, 0) or neighbour, neighbour)
    return replace(person, cells=np.where(is_lost, np.uint8(FRINGE), person.cells)), neighbour


def joined_at_seam(people: Sequence[Detection], grid: tuple[int, int]) -> list[Detection]:
    """Join those who leave a 360° frame on the right with those who enter it on the left, in the same rows."""
    joined = list(people)
    for right in people:
        rows = right.within((grid[1] - 2, 0, grid[1], grid[0])).any(1)
        shared = {each: (rows & each.within((0, 0, 2, grid[0])).any(1)).sum() for each in joined if each is not right}
        if right in joined and max(shared.values(), default=0) > 0:
            left = max(shared, key=lambda each: shared[each])
            joined = [*(each for each in joined if each not in (left, right)), united(left, right)]
    return joined
