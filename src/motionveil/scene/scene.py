"""The contents of a scene.

Masks, boxes and keypoints lie on one grid of cells that spans the frame, see `grid_of`, so that a scene fits its video
at any size. Times are seconds on the video's clock.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace
from typing import Any, NamedTuple

import cv2
import numpy as np

from .._core.types import BODY_PARTS, Float32Array, Mask, UInt8Array
from .keypoints import BODY, HANDS, HIP, SHOULDER, reach_of

PERSON, OBJECT, SIGNS = "person", "object:", ("word", "plate")
"""Labels: of people, the prefix for the classes of an object detector, and of text."""
AREA, MANUAL = "area", "manual"
"""Labels of the rectangles and the masks that a user has added. They are always hidden."""
FRINGE = len(BODY_PARTS) + 1
"""Among the cells of a detection: one that may belong to it. It is covered, but not drawn, and never left visible."""
UNDRAWN, UNSEEN = 16, 32
"""Added to a part, where figure and detection differ: a part that is not drawn, and fringe that is drawn as one."""
HEAD = tuple(1 + BODY_PARTS.index(name) for name in ("hair", "forehead", "eyes", "cheek", "lips", "other_person"))
"""The values of the cells of a head."""
_GRID_SIDE = 360
_LANDMARKS = "keypoints", "head", "doubted", "turn", "discarded", "former_head", "props"

Box = tuple[int, int, int, int]  # left, top, right and bottom; the last two are exclusive


def grid_of(height: int, width: int) -> tuple[int, int]:
    """The (rows, columns) of the grid for frames of this size: their pixels, up to a short side of 360."""
    scale = min(1.0, _GRID_SIDE / min(height, width), 4 * _GRID_SIDE / max(height, width))
    return max(1, round(height * scale)), max(1, round(width * scale))


@dataclass(frozen=True, eq=False)
class Detection:
    """A person or a thing in a keyframe.

    Attributes:
        left: The column of the first of `cells`.
        top: Its row.
        cells: (h, w) uint8: 0 outside; 1 to 10, one of `BODY_PARTS`, or 1 on a thing; or `FRINGE`. See `UNDRAWN`.
        score: Confidence, from 0 to 1.
        label: `PERSON`, or the name of a template or of an object.
        track: Identifies its track, from 1.
        number: That of the person, see `Track`; 0 for things, and for what is probably nobody.
        colours: (1024,) float32, the root of a colour histogram, so that a dot product is a similarity from 0 to 1.
        keypoints: (64, 4) float32: x, y, confidence and depth of `KEYPOINTS`. The body and each hand are 0 if unknown.
        head: (10,) float32, see `Head`.
        is_assumed: Whether it was carried over from another keyframe, because the networks missed it in this one.
        is_recognised: Whether its colours fit its own track at least as well as any other.
        vagueness: From 0 if its outline is steady or borne out by landmarks, to 1 if it keeps jumping.
        is_hand: Whether its track shows a lone hand. Then all of it counts as one, besides the parts that it has.
        is_glimpse: Whether it is too brief or uncertain for a figure. Its parts are covered like those of anybody.
        is_followed: Whether the detectors missed it, and only its mask was followed into this keyframe.
        doubted: Like `keypoints`, with the limbs and fingers that were rejected. They are covered, but not drawn.
        turn: (3,) float32, which way DINOv2 sees the head facing; the shorter, the less certain. See `Head`.
        discarded: (n, 64, 4) float32, further keypoints that were given up. Their limbs lie in the fringe, which has no
            parts, so these say what to cover if only hands, arms or legs are hidden.
        former_head: Like `head`, one that was given up. It is covered if heads are hidden.
        poles: (n, 4, 2) float32, the corners of poles that they pass behind. Their figure is not drawn there.
        props: (2, 5) float32, the `Capsule` of what is in each hand: from its middle, and in palms. 0 if it is empty.
    """

    left: int
    top: int
    cells: UInt8Array = field(repr=False)
    score: float
    label: str = PERSON
    track: int = 0
    number: int = 0
    colours: Float32Array | None = field(default=None, repr=False)
    keypoints: Float32Array | None = field(default=None, repr=False)
    head: Float32Array | None = field(default=None, repr=False)
    is_assumed: bool = False
    is_recognised: bool = True
    vagueness: float = 0.0
    is_hand: bool = False
    is_glimpse: bool = False
    doubted: Float32Array | None = field(default=None, repr=False)
    turn: Float32Array | None = field(default=None, repr=False)
    discarded: Float32Array | None = field(default=None, repr=False)
    former_head: Float32Array | None = field(default=None, repr=False)
    poles: Float32Array | None = field(default=None, repr=False)
    props: Float32Array | None = field(default=None, repr=False)
    is_followed: bool = False

    @property
    def box(self) -> Box:
        return self.left, self.top, self.left + self.cells.shape[1], self.top + self.cells.shape[0]

    @property
    def silhouette(self) -> Mask:
        """(h, w), its cells without the fringe."""
        return np.asarray((self.cells > 0) & (self.cells != FRINGE) & (self.cells < UNSEEN))

    @property
    def has_joints(self) -> bool:
        return self.keypoints is not None and bool(self.keypoints[BODY].any())

    @property
    def is_truncated(self) -> bool:
        """Whether they have no head because their joints put it above the frame."""
        if self.head is not None or self.keypoints is None or not self.has_joints:
            return False
        shoulders, hips = (
            self.keypoints[each : each + 2, 1].mean() / reach_of(self.keypoints) for each in (SHOULDER, HIP)
        )
        return bool(self.top <= 2 and shoulders < min(0.4, float(hips) - 1))

    @property
    def hands(self) -> list[Float32Array]:
        """The keypoints (21, 4) of each hand that is known."""
        return [] if self.keypoints is None else [self.keypoints[each] for each in HANDS if self.keypoints[each].any()]

    @property
    def poses(self) -> list[Float32Array]:
        """All keypoints (64, 4) that are covered: their own, the doubted and the discarded ones."""
        known = (self.keypoints, self.doubted, *(() if self.discarded is None else self.discarded))
        return [each for each in known if each is not None]

    def within(self, box: Box) -> UInt8Array:
        """Its cells inside any box; 0 where it has none."""
        cells = np.zeros((box[3] - box[1], box[2] - box[0]), np.uint8)
        if (shared := intersection(box, self.box)) is not None:
            cells[slices(shared, box)] = self.cells[slices(shared, self.box)]
        return cells

    def as_fringe(self) -> Detection:
        """A copy that is covered, but not drawn."""
        return replace(self, cells=(self.cells > 0) * np.uint8(FRINGE))

    def as_glimpse(self) -> Detection:
        """A copy with the same cover, and no figure. A guessed place is no longer one, but is never kept visible."""
        if self.is_glimpse:
            return self
        is_recognised = self.is_recognised and not self.is_assumed
        return replace(self, is_glimpse=True, is_assumed=False, is_recognised=is_recognised)

    def without_guesses(self) -> Detection:
        """Itself, or a copy without a silhouette if it is only assumed, and may well be gone."""
        return replace(self.as_fringe(), is_glimpse=False) if self.is_assumed and self.is_glimpse else self

    def silhouette_in(self, box: Box) -> Mask:
        """(h, w), its silhouette in any box."""
        return has_values(self.within(box), range(1, FRINGE))

    def as_drawn(self, *, is_whole: bool = False) -> Detection:
        """A copy with the parts that its figure has: a lone hand is a hand, whatever the networks call its cells.

        is_whole: whether all parts are drawn. Only then do `UNDRAWN` and `UNSEEN` count.
        """
        if not self.is_hand and self.cells.max() <= FRINGE:
            return self
        names, kept = np.minimum(np.arange(256), FRINGE).astype(np.uint8), () if self.head is None else HEAD
        for part in range(1, FRINGE):
            name = 1 + BODY_PARTS.index("hand") if self.is_hand and part not in kept else part
            names[[part, part + (UNSEEN if is_whole else UNDRAWN)]] = name
        return replace(self, cells=cv2.LUT(self.cells, names))

    def shifted(self, x: float, y: float) -> Detection:
        """A copy that is moved by whole cells, without landmarks."""
        return replace(self, left=self.left + round(x), top=self.top + round(y)).with_landmarks_of(None)

    def drawn_with(self, keypoints: Float32Array) -> Detection:
        """A copy with keypoints (64, 4) of other confidences. Limbs and fingers that lose any stay covered."""
        doubted, own = self.doubted, np.array(self.keypoints)
        if (keypoints[:, 2] < own[:, 2]).any():
            is_own = (own[:, 2] > 0) & (np.arange(len(own)) >= HIP)  # other arms than these may be covered already
            doubted = (
                own if doubted is None else np.where((is_own & (own[:, 2] > doubted[:, 2]))[:, None], own, doubted)
            )
        return replace(self, keypoints=keypoints, doubted=doubted)

    def discarding(self, keypoints: Float32Array) -> Detection:
        """A copy that has these keypoints (64, 4) among its `discarded` ones."""
        return replace(self, discarded=np.stack([keypoints, *(() if self.discarded is None else self.discarded)]))

    def with_landmarks_of(self, other: Detection | None) -> Detection:
        """A copy with the landmarks of another detection, or with none."""
        landmarks: dict[str, Any] = {name: other and getattr(other, name) for name in _LANDMARKS}
        return replace(self, **landmarks)


@dataclass(frozen=True, eq=False)
class Keyframe:
    """A frame that networks have looked at, with the motion of the frames that lead up to it.

    Attributes:
        index: The number of the frame, from 0.
        times: Those of the frames after the previous keyframe, up to and including this one.
        flows: For each of them, the flow to the frame before: (n, h, w, 2) float32, in cells of its own coarse grid.
            None if a shot begins with this keyframe.
        changed: (rows, columns), where the picture has changed since the previous keyframe, apart from camera motion.
        detections: Who and what is in it.
        is_fading: Whether one picture dissolves into another in these frames.
        unexplained: Like `changed`, but apart from all motion that the flow has followed. Only refinement needs it.
        held: (n, rows, columns), the cells of things that people hold, at each of `times`. None if there are none.
        is_relit: Whether the light has changed since the previous keyframe, as by a flash or a lamp.
        faces: (n, m, 10) float32, the `Head` of each face that is seen, at each of `times`. Spare rows are 0. None if
            there are none. The length of its `AHEAD` says how far that overrules the turn in the keyframes.
        hand_paths: (m, 1 + n, 21, 4) float32, the keypoints of each hand that was followed: in the previous keyframe,
            and at each of `times`. None if there are none.
        grasped: (m, 5) float32, the `Capsule` of each thing that is seen at a hand. Only refinement needs it.
    """

    index: int
    times: tuple[float, ...]
    flows: Float32Array | None = field(repr=False)
    changed: Mask = field(repr=False)
    detections: tuple[Detection, ...] = ()
    is_fading: bool = False
    unexplained: Mask | None = field(default=None, repr=False)
    held: Mask | None = field(default=None, repr=False)
    is_relit: bool = False
    faces: Float32Array | None = field(default=None, repr=False)
    hand_paths: Float32Array | None = field(default=None, repr=False)
    grasped: Float32Array | None = field(default=None, repr=False)

    @property
    def time(self) -> float:
        return self.times[-1]

    @property
    def grid(self) -> tuple[int, int]:
        return self.changed.shape[0], self.changed.shape[1]


class Sighting(NamedTuple):
    """When and where somebody is seen."""

    time: float
    box: Box


@dataclass(frozen=True)
class Track:
    """A person in a shot.

    Attributes:
        number: From 1, in the order of appearance.
        key: See `Detection.track`.
        spans: The first and the last time of each period in which they are seen.
        best: Their largest, clearest view.
        rivals: Numbers of people in similar clothes with whom they may have been exchanged, and from which time on.
        lookalikes: Numbers of people who are seen at other times, and may be the same person.
        label: See `Detection.label`. What a user has added besides people has the number 0.
    """

    number: int
    key: int
    spans: tuple[tuple[float, float], ...]
    best: Sighting
    rivals: Mapping[int, float] = field(default_factory=dict)
    lookalikes: tuple[int, ...] = ()
    label: str = PERSON

    @property
    def start(self) -> float:
        return self.spans[0][0]

    @property
    def end(self) -> float:
        return self.spans[-1][1]


@dataclass(frozen=True)
class Doubt:
    """A moment to check, because somebody may be visible near it.

    Attributes:
        time: Seconds on the source's clock.
        box: (left, top, width, height) in pixels of the frame.
        message: What happens, such as "person 2 vanishes".
        number: The person concerned, if any.
    """

    time: float
    box: tuple[int, int, int, int]
    message: str = ""
    number: int | None = None


def joined_spans(spans: Iterable[tuple[float, float]], gap: float) -> tuple[tuple[float, float], ...]:
    """Periods in order, joined where they are at most `gap` seconds apart."""
    joined: list[tuple[float, float]] = []
    for start, end in sorted(spans):
        first, last = joined.pop() if joined and start - joined[-1][1] <= gap else (start, end)
        joined.append((first, max(end, last)))
    return tuple(joined)


def has_values(cells: UInt8Array, values: Iterable[int]) -> Mask:
    """Where cells (h, w) have one of these values, however they are drawn; ten times as fast as `numpy.isin`."""
    table = np.zeros(256, np.uint8)
    table[[*values]] = 1
    table[UNDRAWN + 1 : UNDRAWN + FRINGE], table[UNSEEN + 1 : UNSEEN + FRINGE] = table[1:FRINGE], table[FRINGE]
    return np.asarray(cv2.LUT(cells, table)).view(bool)


def intersection(box: Box, other: Box) -> Box | None:
    """The box that two boxes share; None if there is none."""
    shared = max(box[0], other[0]), max(box[1], other[1]), min(box[2], other[2]), min(box[3], other[3])
    return shared if shared[0] < shared[2] and shared[1] < shared[3] else None


def area(box: Box) -> int:
    """The number of cells in a box."""
    return (box[2] - box[0]) * (box[3] - box[1])


def slices(box: Box, origin: Box = (0, 0, 0, 0)) -> tuple[slice, slice]:
    """The index of a box in an array that begins at the top left corner of `origin`."""
    return np.s_[box[1] - origin[1] : box[3] - origin[1], box[0] - origin[0] : box[2] - origin[0]]


def whole(grid: tuple[int, ...]) -> Box:
    """The box of a whole grid of (rows, columns)."""
    return 0, 0, grid[1], grid[0]


def shared_cells(detection: Detection, other: Detection) -> int:
    """The number of cells that two detections have in common."""
    if (box := intersection(detection.box, other.box)) is None:
        return 0
    return int(np.logical_and(*(each.cells[slices(box, each.box)] for each in (detection, other))).sum())


def cropped(cells: UInt8Array, origin: Box, score: float, label: str = PERSON) -> Detection | None:
    """The detection of the cells (h, w) in the box `origin`, without empty rows and columns; None if all are 0."""
    left, top, width, height = cv2.boundingRect(cells.view(np.uint8))
    inside = cells[top : top + height, left : left + width].copy()
    return Detection(origin[0] + left, origin[1] + top, inside, score, label) if width else None


def union(detections: Iterable[Detection], grid: tuple[int, int]) -> Mask:
    """(rows, columns), the cells of all detections."""
    mask = np.zeros(grid, bool)
    for each in detections:
        if (box := intersection(each.box, whole(grid))) is not None:
            mask[slices(box)] |= each.cells[slices(box, each.box)] > 0
    return mask


def silhouettes(detections: Iterable[Detection], grid: tuple[int, int]) -> Mask:
    """Like `union`, but without their fringes."""
    return union((replace(each, cells=each.silhouette.view(np.uint8)) for each in detections), grid)


def united(first: Detection, other: Detection) -> Detection:
    """A detection with the cells of another added, and the higher score."""
    lefts, tops, rights, bottoms = zip(first.box, other.box, strict=True)
    box = min(lefts), min(tops), max(rights), max(bottoms)
    own, new = first.within(box), other.within(box)
    cells = np.where((own == 0) | ((own == FRINGE) & (new > 0)), new, own)
    return replace(first, left=box[0], top=box[1], cells=cells, score=max(first.score, other.score))
