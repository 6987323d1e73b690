"""Tracking by detection: matches the silhouettes found in keyframes to tracks, and estimates a pose for each.

`People` is the stage that does this for a stream, and `KnownPeople` stores its results.
"""

from __future__ import annotations

import io
import json
import zipfile
from bisect import bisect_right
from collections.abc import Callable, Iterable, Iterator, Sequence
from copy import copy
from dataclasses import dataclass, field, replace
from fractions import Fraction
from functools import cached_property
from itertools import combinations, pairwise
from pathlib import Path
from typing import NamedTuple, Self

import numpy as np
import numpy.typing as npt

from .. import ops
from .._core.atomic_files import write_file
from .._core.concurrency import share_of_cores
from .._core.errors import InputError, OptionError
from .._core.sections import SECTION
from .._core.types import Clip, Float32Array, Person, UInt8Array
from ..detection.frames import Frame, groups_of, per_clip
from ..detection.people import SIDE, Body, PersonDetector, PoseEstimator, Segmentation, Square, overlap, size_of
from .body import JOINTS, TRUNK, box_of, occupied, pose_distance, silhouette, stabilised, torso_of, upright_in
from .identity import DIFFERENT, Identities, Identity, colour_distance, colours_of

_FORMAT = "motionveil-people-5"
_FOREVER = 1e12  # seconds
_TOLERANCE = Fraction(1, 200)  # timestamp tolerance when a frame is re-read, in seconds

# Detection.
_DETECTION_INTERVAL = Fraction(1, 5)  # seconds between keyframes
_SHORT_SIDE, _CELL = 480, 4  # maximum short side of the images in which people are tracked; side of a cell of masks
_SECOND_INTERVAL, _SMALL_INTERVAL = 1, 3  # seconds between runs of the second detector, and searches for small people
_SMALL_SIDES = (640, 1280)  # short sides in pixels of the detector's input for small people; the second for images only
_FINER = 1.4  # minimum ratio of such a size to the usual one
_CLOSE = 0.7  # minimum `size_of` people for whom half of the usual input suffices, relative to the short side
_SMALL = 0.3  # maximum height of small people, relative to the frame
_SAME_BOX = 0.3  # minimum intersection over union of the boxes of one person from two detectors, or resolutions
_HINT, _CONTINUE = 0.02, 0.2  # minimum scores: of hints, and to continue a track
_START, _START_WITHOUT_POSE = 0.35, 0.45  # and to start one
_START_COARSE = 0.6  # the same at half of the usual input, where flags and furniture score higher

# Matching, see `_continuity` and `colour_distance`.
_MIN_CONTINUITY, _MIN_MATCH = 0.05, 0.4
_AMBIGUOUS = 0.25  # by how much two tracks must fit their own detections better than each other's
_OCCLUDED = 0.15  # by how much a missed person must fit the detection of another to be behind them
_GROWTH, _CHANGE = 1.4, 0.4  # of the width and the colours of a silhouette that has merged with another
_SAME_SIZE = 1.8  # maximum ratio of the heights of two people who may be confused
_RESPONSE = np.float32(2 / 3)  # weight of the latest motion in the speed of a person
_DAMPING = 0.6  # factor on the speed of a person who is missed, per keyframe
# Seconds for which a missed person is tracked, by the pass that found them: without a pose, and with one.
_HELD, _HELD_WITH_POSE = {"usual": 0.5, "small": 1.1, "second": 1.1}, {"usual": 1.5, "small": 3.3, "second": 3.3}

# Poses.
_POSE_INTERVAL, _RETRY = Fraction(1, 10), 1  # seconds between poses, and between searches for one that was not found
_MIN_CERTAINTY = 0.5  # of a pose
_LARGE, _ON_LARGE = 0.6, 0.7  # `size_of` people, relative to the short side, who need this `_share_on` their mask
_SAME_POSE = 0.4  # maximum `pose_distance` of two poses of the same person
_REST = 0.08  # maximum motion of all joints between two keyframes of a person at rest, relative to a torso
_PART, _SLEEVES = 0.7, 0.1  # minimum fraction of a part of somebody on their limbs; margin around these, in torsos
_CUT_OFF = 0.9  # relative to the frame's height: boxes that end below are cut off by the frame
_PAINTED_SIDE = 60  # short side in pixels at which people are painted over

Detector = Callable[[UInt8Array], Segmentation | Float32Array]
"""Detects people, see `PersonDetector`. May return their boxes (n, 5) alone."""
Pose = Callable[[UInt8Array, Square], Body]
"""Estimates the pose of one person, see `PoseEstimator`."""
OnFound = Callable[[int, Fraction, Float32Array], None]
"""Called for each person whom only the second detector has found: number, time in seconds, and box (4,) in pixels."""


class Found(NamedTuple):
    """A result of a detector: box (5,) with score, and outlines, see `Person`. source: the pass that found it."""

    box: Float32Array
    outlines: tuple[Float32Array, ...]
    source: str


class PeopleNetworks:
    """The networks of `People`, loaded on first use."""

    def __init__(self, detector: Detector | None, pose: Pose | None, second: Detector | None, *, still: bool) -> None:
        self._custom, self._pose, self._second, self._still = detector, pose, second, still

    def detect(self, frame: UInt8Array, side: int, *, small: bool, second: bool) -> list[Found]:
        """Detect people in a frame (H, W, 3), also with very low scores. side: see `PersonDetector`.

        small: detect small people too, which takes five times as long. second: use the second detector too, if any.
        """
        found = _listed(self._custom(frame) if self._custom else self._detector(frame, _HINT, side), frame, "usual")
        finer = {min(each, 2 * min(frame.shape[:2])) for each in _SMALL_SIDES[: 1 + self._still]}
        for larger in sorted(finer) if small and self._custom is None else ():
            if larger > _FINER * SIDE:
                more = _listed(self._detector(frame, _HINT, larger, close=False), frame, "small")
                # Of larger people, only parts are detected at this size.
                found = _joined(found, [each for each in more if each.box[3] - each.box[1] < _SMALL * len(frame)])
        return _joined(found, _listed(self._second(frame), frame, "second")) if second and self._second else found

    @cached_property
    def _detector(self) -> PersonDetector:
        return PersonDetector(threads=share_of_cores(2))

    @cached_property
    def pose(self) -> Pose:
        return self._pose or PoseEstimator(threads=share_of_cores(2))


def _listed(found: Segmentation | Float32Array, frame: UInt8Array, source: str) -> list[Found]:
    if not isinstance(found, Segmentation):
        limits = [*frame.shape[1::-1] * 2, 1]
        return [Found(box, (), source) for box in found.clip(0, np.array(limits, np.float32))]
    size = frame.shape[0], frame.shape[1]
    return [Found(box, found.outlines(index, size), source) for index, box in enumerate(found.boxes)]


def _joined(found: list[Found], more: list[Found]) -> list[Found]:
    """Add the results of another pass. For people whom both have found, they replace weak results only."""
    joined, boxes = list(found), np.array([each.box for each in found], np.float32).reshape(-1, 5)
    for new in more:
        overlaps = overlap(new.box, boxes)
        if overlaps.max(initial=0) < _SAME_BOX:
            joined.append(new)
            continue
        index = int(overlaps.argmax())
        if boxes[index, 4] < min(new.box[4], _START_WITHOUT_POSE):
            joined[index] = new._replace(outlines=new.outlines or found[index].outlines)
        boxes[index] = 0  # so that a neighbour is not taken for the same person too
    return joined


@dataclass(eq=False)
class Detection:
    """A person in a keyframe, in pixels of the image in which people are tracked.

    Attributes:
        box: (5,), with the score.
        outlines: See `Person`.
        source: The pass that found them: usual, small or second.
        mask: (h, w), their cells.
        colours: See `colours_of`.
    """

    box: Float32Array
    outlines: tuple[Float32Array, ...]
    source: str
    mask: ops.Mask
    colours: Float32Array

    @classmethod
    def of(cls, found: Found, factors: Float32Array, cells: UInt8Array) -> Detection:
        """Describe a result. factors: (x, y), from the frame to the image. cells: their colours, (h, w, 3)."""
        box, outlines = found.box * np.array([*factors, *factors, 1], np.float32), found.outlines
        outlines = tuple(each * factors for each in outlines)
        mask = silhouette(Person(0, upright_in(box), outlines), (cells.shape[0], cells.shape[1]), _CELL)
        # The cells on the outline are partly background.
        inner = ~ops.dilate_mask(~mask, 1)
        return cls(
            box, outlines, found.source, mask, colours_of(cells, inner if 2 * inner.sum() > mask.sum() else mask)
        )


@dataclass(eq=False)
class Track:
    """A tracked person.

    Attributes:
        detection: Their latest one.
        seen: Its time in seconds.
        began: That of their first one.
        shift: (x, y), pixels by which they are assumed to have moved since.
        speed: (x, y) in pixels per second.
        joints: See `Body`, by the index of the frame in the current group; -1 is the last frame of the previous one.
        posed: Time at which a pose was last found; None if they are assumed to be upright in their box.
        searched: Time of the last search for a pose.
        usual: Their latest box with their usual colours. Later ones may show a foot only, or somebody else too.
        earlier: How they were described in the last frame of the previous group.
    """

    identity: Identity
    detection: Detection
    seen: Fraction
    began: Fraction
    shift: Float32Array = field(default_factory=lambda: np.zeros(2, np.float32))
    speed: Float32Array = field(default_factory=lambda: np.zeros(2, np.float32))
    joints: dict[int, Float32Array] = field(default_factory=dict)
    posed: Fraction | None = None
    searched: Fraction | None = None
    usual: Float32Array | None = None
    earlier: Person | None = None

    @property
    def box(self) -> Float32Array:
        """Their assumed box, (4,)."""
        return self.detection.box[:4] + np.tile(self.shift, 2)

    def at(self, index: int) -> Float32Array | None:
        """The joints in a frame, interpolated between poses; None outside the track."""
        before = max((each for each in self.joints if each <= index), default=None)
        after = min((each for each in self.joints if each >= index), default=None)
        if before is None or after is None:
            return None
        share = np.float32((index - before) / max(1, after - before))
        return self.joints[before] * (1 - share) + self.joints[after] * share


class FramePeople(NamedTuple):
    """The entries of `Clip.people` and `Clip.hints` for one frame."""

    people: tuple[Person, ...]
    hints: Float32Array


class PeopleTracker:
    """Tracks the people in one video. Call `advance` for each group of frames, see `groups_of`."""

    def __init__(self, networks: PeopleNetworks, on_found: OnFound | None = None) -> None:
        self._networks, self._on_found = networks, on_found
        self._identities = Identities()
        self._tracks: list[Track] = []
        self._due = {"small": Fraction(0), "second": Fraction(0)}  # times of the next passes
        self._hints = np.zeros((0, 5), np.float32)
        self._time = Fraction(0)  # of the last keyframe
        self._side = SIDE  # of the detector's input in it

    def advance(self, group: Sequence[Frame]) -> list[FramePeople]:
        """Return the people in each frame of a group. They are detected in its last frame."""
        last, now = len(group) - 1, group[-1].pts
        if group[0].begins:
            self._end(self._tracks)
            self._identities.begin(group[0].section)
            self._due, self._hints = dict.fromkeys(self._due, now), self._hints[:0]
        # Planar frames are converted before they are resized, so that numbers do not depend on how a video is read.
        frame = ops.to_host(group[-1].image)
        scale = max(1.0, min(frame.shape[:2]) / _SHORT_SIDE)
        size = max(1, round(frame.shape[0] / scale)), max(1, round(frame.shape[1] / scale))
        factors = np.array([size[1] / frame.shape[1], size[0] / frame.shape[0]], np.float32)
        image = ops.resize_image(frame, size)
        cells = ops.resize_image(image, (-(-size[0] // _CELL), -(-size[1] // _CELL)))
        self._identities.see(image)

        found = self._detect(frame, now)
        boxes = np.array([each.box for each in found], np.float32).reshape(-1, 5)
        hints, self._hints = np.concatenate([self._hints, boxes]), boxes
        detections = [
            Detection.of(each, factors, cells)
            for each in found
            if each.box[4] >= _CONTINUE and (each.box[2:4] - each.box[:2]).min() >= 1
        ]
        for track in self._update(detections, _Poses(self._networks.pose, image, last), now):
            if track.detection.source == "second" and self._on_found is not None:
                self._on_found(track.identity.number, now, (track.box / np.tile(factors, 2)).astype(np.float32))
        for index in _pose_frames(group):
            if moving := [track for track in self._tracks if track.posed == now and not _is_at_rest(track, last)]:
                poses = _Poses(self._networks.pose, ops.resize_image(ops.to_host(group[index].image), size), index)
                for track in moving:
                    poses.interpolate(track)
        people = [_described(track, self._identities, last, now, factors) for track in self._tracks]
        self._end([track for track in self._tracks if last not in track.joints])
        for track in self._tracks:
            track.joints = {-1: track.joints[last]}
        self._time = now
        return [
            FramePeople(tuple(each[index] for each in people if index in each), hints) for index in range(len(group))
        ]

    def _detect(self, frame: UInt8Array, now: Fraction) -> list[Found]:
        is_due = {name: now >= time for name, time in self._due.items()}
        for name, interval in (("small", _SMALL_INTERVAL), ("second", _SECOND_INTERVAL)):
            self._due[name] = now + interval if is_due[name] else self._due[name]
        sizes = size_of(self._hints[self._hints[:, 4] >= _CONTINUE]) / min(frame.shape[:2])
        # Never twice in a row, as somebody may appear far away.
        is_close = self._side == SIDE and not is_due["small"] and len(sizes) > 0 and sizes.min() >= _CLOSE
        self._side = SIDE // 2 if is_close else SIDE
        return self._networks.detect(frame, self._side, **is_due)

    def _update(self, detections: list[Detection], poses: _Poses, now: Fraction) -> list[Track]:
        """Continue the tracks into a keyframe, and start tracks for new people. Returns the new tracks."""
        seconds = np.float32(now - self._time)
        before = {track: track.box for track in self._tracks}
        for track in self._tracks:
            track.shift = track.shift + track.speed * seconds
        continuity = {(track, each): _continuity(track, each) for track in self._tracks for each in detections}
        matches = _matched(continuity)
        for track, detection in matches.items():
            if _has_merged(track.detection, detection):
                track.identity.suspect(now)
            moved = _displacement(before[track], detection.box)
            track.speed = track.speed + _RESPONSE * (moved / seconds - track.speed)
            track.detection, track.seen, track.shift = detection, now, np.zeros(2, np.float32)
            poses.update(track, moved, detections, now)
        new = []
        for detection in sorted(detections, key=lambda each: -each.box[4]):
            started = None if detection in matches.values() else self._start(detection, detections, poses, now, matches)
            if started is not None:
                matches[started] = detection
                new.append(started)
        for track in self._tracks:
            # Who was seen once, where there is somebody else now, was a second detection of that person.
            is_single = track.seen == track.began and track.detection.source == "usual"
            is_double = is_single and any(continuity[track, each] > _OCCLUDED for each in matches.values())
            if track not in matches and not is_double:
                poses.extrapolate(track, seconds, list(matches.values()), now)
        self._tracks += new
        self._check_identities(continuity, matches, now)
        for track in matches:
            track.usual = track.box if track.identity.unusual_since is None else track.usual
        return new

    def _start(
        self,
        detection: Detection,
        everybody: list[Detection],
        poses: _Poses,
        now: Fraction,
        seen: dict[Track, Detection],
    ) -> Track | None:
        """Start a track, unless the detection is too weak. seen: the tracks that are detected in this frame."""
        least = _START if self._side == SIDE else _START_COARSE
        if detection.box[4] < (least if detection.source == "usual" else _START_WITHOUT_POSE):
            return None
        joints = poses.search(detection, everybody)
        if joints is None and (detection.box[4] < _START_WITHOUT_POSE or poses.explain(detection)):
            return None
        present = {track.identity.number for track in seen}
        identity = self._identities.identify(detection.colours, now, detection.box[:4], present)
        track = Track(identity, detection, now, now, posed=None if joints is None else now, searched=now)
        poses.add(track, upright_in(detection.box) if joints is None else joints)
        return track

    def _check_identities(
        self, continuity: dict[tuple[Track, Detection], float], matches: dict[Track, Detection], now: Fraction
    ) -> None:
        """Find people who may have been exchanged, and tell them apart by their colours where that is possible."""

        def fit(track: Track, other: Track) -> float:
            return continuity.get((track, other.detection), 0.0) if other in matches else 0.0

        def looks_like(track: Track, other: Track) -> bool:
            return track in matches and other.identity.fits_better(track.detection.colours, track.identity)

        exchanged = set[Track]()
        for one, other in combinations(self._tracks, 2):
            shorter, taller = sorted(float(each.box[3] - each.box[1]) for each in (one, other))
            crossed, straight = fit(one, other) + fit(other, one), fit(one, one) + fit(other, other)
            is_near = crossed > 0 and taller < _SAME_SIZE * shorter
            is_odd = looks_like(one, other) or looks_like(other, one)
            is_occluded = (one not in matches or other not in matches) and crossed > _OCCLUDED
            if (is_near and (is_odd or is_occluded)) or crossed > max(straight - _AMBIGUOUS, _AMBIGUOUS):
                one.identity.confuse(other.identity, now)
            are_rivals = other.identity.number in one.identity.rivals or one.identity.number in other.identity.rivals
            agree = all(looks_like(a, b) or a not in matches for a, b in ((one, other), (other, one)))
            if are_rivals and is_odd and agree and not exchanged & {one, other}:
                one.identity, other.identity = other.identity, one.identity
                one.identity.confuse(other.identity, now)
                exchanged |= {one, other}
        seen = [(track.identity, detection.colours) for track, detection in matches.items() if track not in exchanged]
        self._identities.recognise(seen, now)

    def _end(self, tracks: Sequence[Track]) -> None:
        for track in tracks:
            self._identities.lose(track.identity, track.seen, track.box if track.usual is None else track.usual)
        self._tracks = [track for track in self._tracks if track not in tracks]


def _continuity(track: Track, detection: Detection) -> float:
    """How well a detection fits the assumed place of a person: the mean IoU of their masks and of their boxes."""
    of_boxes = float(overlap(track.box, detection.box[None])[0])
    if not of_boxes:
        return 0.0
    across, down = np.rint(track.shift / _CELL).astype(int)
    mask = np.roll(track.detection.mask, (down, across), (0, 1))
    return (of_boxes + float((mask & detection.mask).sum()) / max(1, int((mask | detection.mask).sum()))) / 2


def _matched(continuity: dict[tuple[Track, Detection], float]) -> dict[Track, Detection]:
    """Assign detections to tracks greedily: by place, colours and score."""
    scores = {}
    for (track, detection), value in continuity.items():
        if value < _MIN_CONTINUITY:
            continue
        # The colours of people in motion change faster than their running average.
        known = track.identity.colours, *[track.detection.colours] * (track.identity.unusual_since is None)
        distance = min(colour_distance(detection.colours, each) for each in known)
        if distance < DIFFERENT:
            scores[track, detection] = value + 1 - 1.2 * distance
    matches: dict[Track, Detection] = {}
    for track, detection in sorted(scores, key=lambda pair: -scores[pair] - 0.5 * float(pair[1].box[4])):
        if scores[track, detection] >= _MIN_MATCH and track not in matches and detection not in matches.values():
            matches[track] = detection
    return matches


def _has_merged(before: Detection, now: Detection) -> bool:
    """Whether a silhouette has grown sideways and changed colour, as if it included somebody else."""
    is_entering = before.mask[:, [0, -1]].any()
    is_wider = now.mask.sum() / now.mask.any(1).sum() > _GROWTH * before.mask.sum() / before.mask.any(1).sum()
    return bool(is_wider and not is_entering and colour_distance(before.colours, now.colours) > _CHANGE)


def _displacement(before: Float32Array, now: Float32Array) -> Float32Array:
    """The motion (x, y) between two boxes. Only what opposite sides share counts, as limbs move one side alone."""
    moved = now[:4] - before[:4]
    return np.asarray(np.median([moved[:2], moved[2:], np.zeros(2)], axis=0), np.float32)


def _is_at_rest(track: Track, last: int) -> bool:
    if -1 not in track.joints:
        return False
    moved = (track.joints[last] - track.joints[-1])[:JOINTS, :2]
    return float(np.linalg.norm(moved, axis=1).max()) < _REST * torso_of(track.joints[last])


def _pose_frames(group: Sequence[Frame]) -> list[int]:
    """The indices of the frames before the keyframe in which poses are estimated, the latest first."""
    found, due = list[int](), group[-1].pts - _POSE_INTERVAL
    for index in range(len(group) - 2, -1, -1):
        if group[index].pts <= due and index + 1 >= (len(group) - 1 - index) / 2:  # not right after the last keyframe
            found.append(index)
            due = group[index].pts - _POSE_INTERVAL
    return found


def _described(
    track: Track, identities: Identities, last: int, now: Fraction, factors: Float32Array
) -> dict[int, Person]:
    """A person in the frames of a group that their track spans, by index, in pixels of the frame. Sets `earlier`."""
    identity, earlier = track.identity, track.earlier
    outlines = tuple(each / factors for each in track.detection.outlines)
    if track.seen != now:  # people without a pose are known by their outlines alone
        outlines = () if track.posed is not None else tuple(each + track.shift / factors for each in outlines)
    person = Person(
        identity.number, np.zeros(0, np.float32), outlines, None, track.posed is not None,
        tuple(sorted(identities.doubts_of(identity).items())), identities.lookalikes_of(identity),
        is_recognised=identity.unusual_since is None and (track.seen == now or track.detection.source != "usual"),
    )  # fmt: skip
    between, track.earlier = person, person
    if earlier is not None:
        rivals = dict(earlier.rivals + person.rivals)
        between = person._replace(outlines=earlier.outlines + outlines, rivals=tuple(sorted(rivals.items())))
    scale = np.array([*factors, factors[1], 1], np.float32)
    joints = {index: each for index in range(last + 1) if (each := track.at(index)) is not None}
    return {i: (person if i == last else between)._replace(joints=each[:JOINTS] / scale) for i, each in joints.items()}


class _Poses:
    """Estimates the poses of the people in one image, which has this index in its group.

    The network prefers the most prominent person that it sees, so each pose is checked against the silhouettes.
    """

    def __init__(self, pose: Pose, image: UInt8Array, index: int) -> None:
        self._pose, self._image, self._index = pose, image, index
        self._taken: list[Float32Array] = []

    def add(self, track: Track, joints: Float32Array) -> None:
        """Give a track its joints in this image."""
        track.joints[self._index] = joints
        if track.posed is not None and joints[:, 3].any():
            self._taken.append(joints)

    def update(self, track: Track, moved: Float32Array, everybody: Sequence[Detection], now: Fraction) -> None:
        """Find the pose of a detected person, who has moved by (x, y) since the last keyframe."""
        expected, joints = _shifted(track.joints[-1], moved), None
        if track.posed is not None:
            body = self._pose(self._image, Square.of(expected))
            joints = stabilised(body.joints, track.joints[-1]) if self._fits(body, track.detection, everybody) else None
        if joints is None and (track.posed is not None or track.searched is None or now - track.searched >= _RETRY):
            joints, track.searched = self.search(track.detection, everybody), now
        if joints is not None:
            track.posed = now
        elif track.posed is not None and now - track.posed <= _HELD["usual"]:
            joints = expected
        else:
            joints, track.posed = upright_in(track.detection.box), None
        self.add(track, joints)

    def extrapolate(self, track: Track, seconds: np.float32, others: Sequence[Detection], now: Fraction) -> None:
        """Follow a person whom the detector has missed: by their pose, or for a moment by their speed."""
        expected = _shifted(track.joints[-1], track.speed * seconds)
        if track.posed is not None and now - track.seen <= _HELD_WITH_POSE[track.detection.source]:
            body = self._pose(self._image, Square.of(expected))
            is_theirs = self._is_new(body) and pose_distance(body.joints, expected) < 2 * _SAME_POSE
            if is_theirs and sum(_share_on(body.joints, each.mask) for each in others) < 0.5:
                moved = (body.joints - expected)[TRUNK, :2].mean(0)
                track.shift, track.speed, track.posed = track.shift + moved, track.speed + moved / seconds / 2, now
                self.add(track, stabilised(body.joints, track.joints[-1]))
                return
        if track.posed is None and track.detection.box[4] < _START_WITHOUT_POSE:
            return  # too little to start a track is too little to assume one
        if now - max(track.seen, track.posed or track.seen) <= _HELD[track.detection.source]:
            expected[:, 3] *= track.posed is None
            track.speed = _DAMPING * track.speed
            self.add(track, expected)

    def interpolate(self, track: Track) -> None:
        """Find the pose of a person between two keyframes, or before their first one."""
        expected = track.at(self._index)
        expected = track.joints[min(track.joints)] if expected is None else expected
        body = self._pose(self._image, Square.of(expected))
        if self._is_new(body) and pose_distance(body.joints, expected) < 2 * _SAME_POSE:
            self.add(track, stabilised(body.joints, expected))

    def search(self, detection: Detection, everybody: Sequence[Detection]) -> Float32Array | None:
        """The joints of a person without an earlier pose; None if there are none. Others are painted over."""
        image, box = self._image, detection.box
        around = ops.dilate_mask(detection.mask, 2)
        near = [each.mask for each in everybody if each is not detection and (each.mask & around).any()]
        if near:
            others = (ops.dilate_mask(np.any(near, axis=0), 1) & ~detection.mask).astype(np.float32)
            image = ops.inpaint(image, ops.resize_map(others, (image.shape[0], image.shape[1])) > 0.3, _PAINTED_SIDE)
        body = self._pose(image, Square.around(box))
        if box[3] > _CUT_OFF * len(image) or box[3] - box[1] < 2 * (box[2] - box[0]):  # their legs may be out of sight
            body = max(body, self._pose(image, Square.below(box)), key=lambda each: each.certainty)
        if body.certainty >= _MIN_CERTAINTY / 2:  # repeat it with a square that fits better
            body = self._pose(image, Square.of(body.joints))
        return body.joints if self._fits(body, detection, everybody) else None

    def explain(self, detection: Detection) -> bool:
        """Whether a detection lies on the poses found so far, such as a hand, or a shoulder in a close-up."""
        limbs = occupied([Person(0, each) for each in self._taken], detection.mask.shape, cell=_CELL, margin=_SLEEVES)
        return bool((limbs & detection.mask).sum() > _PART * detection.mask.sum())

    def _is_new(self, body: Body) -> bool:
        """Whether a pose is certain, and nobody else's."""
        is_taken = any(pose_distance(body.joints, other) < _SAME_POSE for other in self._taken)
        return body.certainty >= _MIN_CERTAINTY and not is_taken

    def _fits(self, body: Body, detection: Detection, everybody: Sequence[Detection]) -> bool:
        """Whether a pose is that of a detected person."""
        if not self._is_new(body) or overlap(box_of(body.joints, self._image), detection.box[None])[0] < 0.25:
            return False
        # In close-ups, it finds whole bodies in arms and hair.
        is_large = size_of(detection.box[None])[0] >= _LARGE * min(self._image.shape[:2])
        if is_large and _share_on(body.joints, ops.dilate_mask(detection.mask, 2)) < _ON_LARGE:
            return False
        return _share_on(body.joints, detection.mask) >= max(_share_on(body.joints, each.mask) for each in everybody)


def _shifted(joints: Float32Array, shift: Float32Array) -> Float32Array:
    return joints + np.array([*shift, 0, 0], np.float32)


def _share_on(joints: Float32Array, mask: ops.Mask) -> float:
    """The fraction of the joints of head and trunk in a frame that lie on a mask of cells, (h, w)."""
    columns, rows = np.floor(joints[[0, 7, 8, *TRUNK], :2].T / _CELL).astype(int)
    inside = (rows >= 0) & (rows < mask.shape[0]) & (columns >= 0) & (columns < mask.shape[1])
    return float(mask[rows[inside], columns[inside]].mean()) if inside.any() else 0.0


class People:
    """Detects and tracks the people in a video, and sets `Clip.people`.

    Holds networks only; one object can process several videos at once.

    Args:
        detector: Detects people. Default: the embedded `PersonDetector`.
        pose: Estimates their poses. Default: the embedded `PoseEstimator`.
        second: An additional detector, such as `HubDetector`, which runs once a second and at cuts.
        still: Single-image mode, which detects smaller people.
    """

    def __init__(
        self,
        detector: Detector | None = None,
        pose: Pose | None = None,
        *,
        second: Detector | None = None,
        still: bool = False,
    ) -> None:
        self._networks = PeopleNetworks(detector, pose, second, still=still)
        self._section = SECTION
        self._on_found: OnFound | None = None
        # For `KnownPeople`; shared with the copies that `for_video` returns.
        self._times: list[Fraction] = []
        self._frames: list[FramePeople] = []

    def for_video(self, *, section: float = SECTION, on_found: OnFound | None = None) -> People:
        """A copy with settings for one video.

        Args:
            section: Length of sections in seconds, see `_core.sections`.
            on_found: See `OnFound`.
        """
        other = copy(self)
        other._section, other._on_found = section, on_found
        return other

    def without_sections(self) -> People:
        """A copy whose numbers last from the first frame to the last, however long a video is."""
        return self.for_video(section=_FOREVER, on_found=self._on_found)

    def stream(self, clips: Iterable[Clip]) -> Iterator[Clip]:
        """Set `people` and `hints` of clips (with `flow_to_previous`). Reads a fifth of a second ahead."""

        def track(clips: Iterable[Clip]) -> Iterator[FramePeople]:
            tracker = PeopleTracker(self._networks, self._on_found)
            for group in groups_of(clips, self._section, seconds=_DETECTION_INTERVAL):
                yield from tracker.advance(group)

        for clip, frames in per_clip(clips, track):
            people, hints = zip(*frames, strict=True)
            yield replace(clip, people=people, hints=hints)


class KnownPeople(People):
    """Caches the people found in the first pass over a video, and reuses them in later passes.

    Pass the same object to `list_people` and `obfuscate_video`: both then use the same numbers, and the networks run
    only once. The arguments are those of `People`.

    Example:
        ```
        people = KnownPeople()
        list_people("film.mp4", people=people)
        obfuscate_video("film.mp4", "out.mp4", where=Where(keep_people=(3,)), people=people)
        ```
    """

    def __repr__(self) -> str:
        return f"KnownPeople({len(self._times)} frames)"

    @property
    def is_complete(self) -> bool:
        """Whether the video has been processed."""
        return bool(self._times)

    def stream(self, clips: Iterable[Clip]) -> Iterator[Clip]:
        """Set `people` and `hints` of clips, see `People.stream`.

        Raises OptionError for frames that were not processed the first time.
        """
        if self.is_complete:
            for clip in clips:
                people, hints = zip(*map(self._frame_at, clip.pts), strict=True)
                yield replace(clip, people=people, hints=hints)
            return
        times, frames = list[Fraction](), list[FramePeople]()
        for clip in super().stream(clips):
            times += clip.pts
            frames += map(FramePeople, clip.people or (), clip.hints or ())
            yield clip
        self._times += times
        self._frames += frames

    def at(self, time: Fraction | float) -> tuple[Person, ...]:
        """The people in the frame that is shown at a time in seconds."""
        index = bisect_right(self._times, time + _TOLERANCE) - 1
        return self._frames[index].people if index >= 0 else ()

    def between(self, start: Fraction | float, end: Fraction | float) -> Iterator[tuple[Fraction, tuple[Person, ...]]]:
        """Yield the time of each frame from `start` to `end` (inclusive, in seconds), and the people in it."""
        first, last = bisect_right(self._times, start - _TOLERANCE), bisect_right(self._times, end + _TOLERANCE)
        yield from zip(self._times[first:last], (frame.people for frame in self._frames[first:last]), strict=True)

    def _frame_at(self, time: Fraction) -> FramePeople:
        """The stored result for the frame with exactly this time."""
        index = bisect_right(self._times, time + _TOLERANCE) - 1
        if index < 0 or time - self._times[index] > _TOLERANCE:
            raise OptionError(
                f"it is not known who is in the frame at {float(time):.2f} s; find the people anew, in all of the "
                "part that is processed"
            )
        return self._frames[index]

    def save(self, path: str | Path) -> None:
        """Write the people to a file. It reveals how they move, and is readable only by its owner."""
        people = [person for frame in self._frames for person in frame.people]
        hints, hint_ends, hint_indices = _deduplicated([frame.hints for frame in self._frames], 5)
        outlines, ends, outline_indices = _deduplicated([outline for each in people for outline in each.outlines], 2)
        described = [
            (each.number, [outline_indices[id(outline)] for outline in each.outlines], each.has_pose, each.rivals,
             sorted(each.lookalikes), each.is_recognised)
            for each in people
        ]  # fmt: skip
        data = io.BytesIO()
        np.savez(
            data,
            format=np.array(_FORMAT),
            times=np.array([(time.numerator, time.denominator) for time in self._times], np.int64).reshape(-1, 2),
            counts=np.array([len(frame.people) for frame in self._frames], np.int64),
            hints=hints,
            hint_ends=hint_ends,
            hinted=np.array([hint_indices[id(frame.hints)] for frame in self._frames], np.int64),
            people=np.frombuffer(json.dumps(described, separators=(",", ":")).encode(), np.uint8),
            joints=np.array([person.joints for person in people], np.float32).reshape(-1, 33, 4),
            outlines=outlines,
            ends=ends,
        )
        write_file(Path(path), data.getvalue(), private=True)

    @classmethod
    def load(cls, path: str | Path) -> Self:
        """Read a file written by `save`. Raises InputError if it is invalid."""
        known = cls()
        try:
            with np.load(path, allow_pickle=False) as data:
                if str(data["format"]) != _FORMAT:
                    raise ValueError("another format")
                outlines = np.split(data["outlines"], data["ends"])
                everybody = [
                    Person(
                        number, joints, tuple(outlines[index] for index in shown), None, has_pose,
                        tuple(map(tuple, rivals)), frozenset(lookalikes), is_recognised,
                    )
                    for (number, shown, has_pose, rivals, lookalikes, is_recognised), joints in zip(
                        json.loads(data["people"].tobytes()), data["joints"], strict=True
                    )
                ]  # fmt: skip
                hints = np.split(data["hints"], data["hint_ends"])
                ends = np.cumsum(data["counts"]).tolist()
                known._times += [Fraction(*pair) for pair in data["times"].tolist()]
                for (start, end), index in zip(pairwise([0, *ends]), data["hinted"].tolist(), strict=True):
                    known._frames.append(FramePeople(tuple(everybody[start:end]), hints[index]))
            if not len(known._times) == len(known._frames) or (ends and ends[-1] != len(everybody)):
                raise ValueError("its parts do not fit together")
        except (OSError, ValueError, TypeError, LookupError, EOFError, ZeroDivisionError, zipfile.BadZipFile) as error:
            raise InputError(f"{path} does not tell who is in a video ({error}); find them anew") from error
        return known


def _deduplicated(
    arrays: Sequence[Float32Array], columns: int
) -> tuple[Float32Array, npt.NDArray[np.int64], dict[int, int]]:
    """Concatenate arrays (n, columns), storing those shared between frames only once.

    Returns the rows, the end of each array in them, and the index of each array by its `id`.
    """
    unique = {id(array): array for array in arrays}
    rows = np.concatenate([*unique.values(), np.zeros((0, columns), np.float32)])
    ends = np.cumsum([len(array) for array in unique.values()], dtype=np.int64)
    return rows, ends, {key: index for index, key in enumerate(unique)}
