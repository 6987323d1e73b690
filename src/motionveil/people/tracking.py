"""Tracking by detection: finds people in keyframes, estimates their poses in between, and assigns numbers to them."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from fractions import Fraction
from functools import cached_property
from itertools import combinations
from typing import Any, NamedTuple

import numpy as np

from .. import ops
from .._core.concurrency import share_of_cores
from .._core.types import DeviceImage, Float32Array, Person, UInt8Array
from ..detection.frames import Frame
from ..detection.people import Body, PersonDetector, PoseEstimator, Square, non_maximum_suppression, overlap
from .body import (
    JOINTS,
    TRUNK,
    box_of,
    fraction_within,
    is_certain,
    pose_distance,
    stabilised,
    torso_of,
    trunk_distance,
    upright_in,
)

# Detection.
_SHORT_SIDE = 480  # maximum short side of the images in which poses are estimated, in pixels
_POSE_INTERVAL = Fraction(1, 10)  # seconds between poses; joints are interpolated in between
_MIN_CERTAINTY = 0.5  # minimum certainty of a pose
_MIN_OVERLAP = 0.3  # minimum intersection over union of a detected box and a track
_CUT_OFF = 0.9  # relative to the frame's height: boxes that end below are cut off by the frame
_SECOND_INTERVAL, _SMALL_INTERVAL = 1, 3  # seconds between runs of the second detector, and searches for small people
_SMALL_SIDES = (640, 1280)  # short sides in pixels of the detector's input for small people; the second for images only
_SMALL = 0.4  # maximum height of small people, relative to the frame
_HINT, _LIKELY = 0.02, 0.15  # minimum scores of boxes: of hints, and to start or continue a track
_WEAK, _CLEAR_POSE = 0.2, 0.9  # boxes below this score start a track only with a pose of this certainty
_OBVIOUS = 0.6  # minimum score of people without a pose, who are small or mostly occluded
_PAINTED_SIDE = 60  # short side in pixels at which people are painted over
_PART = 0.7  # minimum fraction of a silhouette within others for it to be a part of another person

# Tracking. Distances between people are relative to a torso.
_MAX_NUMBERS = 1000  # people per section of a long video
_SAME_POSE = 0.4  # maximum `pose_distance` of two poses of the same person
_SAME_HEIGHT = 1.3  # maximum ratio of the heights of two boxes of the same person
_SAME_SIZE = 1.6  # maximum ratio of the torsos of two people who may be confused
_NEAR = 0.8  # maximum distance of people who may occlude each other, or be confused
_LOST_SECONDS, _LOST_SPEED = Fraction(3), 2.0  # for which a lost person keeps their number; maximum speed per second
_OCCLUDED_SECONDS = 1  # for which an occluded person may have moved
_MAX_MISSED, _MAX_MISSED_WITHOUT_POSE = 6, 2  # consecutive missed detections before a track ends
_REST = 0.08  # maximum motion of all joints between two poses of a person at rest
_DAMPING = 0.6  # factor on the speed of an occluded person from one pose to the next

# Re-identification by the colours of clothes.
_ACROSS = np.linspace(0.25, 0.75, 5, dtype=np.float32)  # sampling positions from the left to the right side of a body
_SHIRT, _TROUSERS = (0.15, 0.35, 0.55, 0.75), (0.2, 0.4, 0.6)  # the same from shoulders to hips, and from hips to knees
_LEARNING_RATE = 0.1  # weight of the latest colours in the running average
_SWITCH_MARGIN = 15.0  # by how much colours must match better after a switch of numbers, in levels of 255
_UNKNOWN_DIFFERENCE = 40.0  # difference that is assumed for people without known colours

Detector = Callable[[Any], Float32Array]
"""Detects people, see `PersonDetector`."""
Pose = Callable[..., Body]
"""Estimates the pose of one person, see `PoseEstimator`."""
OnFound = Callable[[int, Fraction, Float32Array], None]
"""Called for each person whom only the second detector has found: number, time in seconds, and box (4,) in pixels."""


class PeopleNetworks:
    """The networks of `People`, loaded on first use."""

    def __init__(self, detector: Detector | None, pose: Pose | None, second: Detector | None, *, still: bool) -> None:
        self._custom, self._pose, self.second, self._still = detector, pose, second, still

    def detect(self, frame: DeviceImage, *, small: bool) -> Float32Array:
        """Detect whole people: boxes (n, 5), also with very low scores.

        small: detect small people too, which takes five times as long.
        """
        if self._custom is not None:
            return self._custom(frame)
        found = [self._detector(frame, _HINT)]
        for short_side in _SMALL_SIDES[: 1 + self._still] if small else ():
            if short_side / 2 < min(frame.shape[:2]):
                boxes = self._detector.at(short_side)(frame, _HINT)
                # Of larger people, only parts are detected at this size.
                found.append(boxes[boxes[:, 3] - boxes[:, 1] < _SMALL * frame.shape[0]])
        return non_maximum_suppression(np.concatenate(found), _MIN_OVERLAP)

    @cached_property
    def _detector(self) -> PersonDetector:
        return PersonDetector(threads=share_of_cores(2))

    @cached_property
    def pose(self) -> Pose:
        return self._pose or PoseEstimator(threads=share_of_cores(2))


@dataclass
class Track:
    """A tracked person.

    Attributes:
        time: Seconds, of the latest joints.
        joints: See `Body`, by the index of the frame in the current group; -1 is the last frame of the previous one.
        outlines: See `Body`, likewise.
        speed: (x, y) in pixels per second.
        has_pose: Whether a pose was found. Without one, the person is assumed to be upright in their box.
        missed: Number of consecutive detections that missed the person.
        is_occluded: Whether somebody is in front of them, so that the joints are extrapolated.
        colours: Of their clothes, see `clothes_colours`.
        is_recognised: Whether `colours` were compared since the person was last near somebody.
        is_at_rest: Whether the next pose can be skipped.
    """

    number: int
    time: Fraction
    joints: dict[int, Float32Array]
    outlines: dict[int, Float32Array] = field(default_factory=dict)
    speed: Float32Array = field(default_factory=lambda: np.zeros(2, np.float32))
    has_pose: bool = True
    missed: int = 0
    is_occluded: bool = False
    colours: Float32Array | None = None
    is_recognised: bool = False
    is_at_rest: bool = False

    @property
    def last(self) -> Float32Array:
        """The latest joints."""
        return self.joints[max(self.joints)]

    def predict(self, time: Fraction) -> Float32Array:
        """Extrapolate the joints with constant velocity."""
        moved = self.last.copy()
        moved[:, :2] += self.speed * np.float32(time - self.time)
        moved[:, 3] = 0
        return moved

    def update(
        self, index: int, time: Fraction, joints: Float32Array | None, outline: Float32Array | None = None
    ) -> None:
        """Add joints and an outline. Joints are None while the person is occluded."""
        if joints is not None and outline is not None and len(outline):
            self.outlines[index] = outline
        self.is_occluded = joints is None
        if joints is None:
            joints, speed = self.predict(time), _DAMPING * self.speed
        else:
            moved = (joints - self.last)[:JOINTS, :2]
            self.is_at_rest = float(np.linalg.norm(moved, axis=1).max()) < _REST * torso_of(joints)
            speed = (self.speed + moved[TRUNK].mean(0) / np.float32(max(time - self.time, _POSE_INTERVAL / 4))) / 2
        self.joints[index], self.speed, self.time = joints, speed, time

    def is_tracked(self, index: int) -> bool:
        """Whether the track includes a frame, and was not missed too often."""
        return index in self.joints and self.missed <= (_MAX_MISSED if self.has_pose else _MAX_MISSED_WITHOUT_POSE)

    def at(self, index: int) -> Float32Array | None:
        """The joints in a frame, interpolated between poses; None outside the track."""
        before, after = _neighbours(self.joints, index)
        if before is None or after is None:
            return None
        if before == after:
            return self.joints[index]
        share = np.float32((index - before) / (after - before))
        return self.joints[before] * (1 - share) + self.joints[after] * share


def _neighbours(known: dict[int, Float32Array], index: int) -> tuple[int | None, int | None]:
    """The nearest indices with a value at or before `index`, and at or after it."""
    before = max((each for each in known if each <= index), default=None)
    return before, min((each for each in known if each >= index), default=None)


class FramePeople(NamedTuple):
    """The entries of `Clip.people` and `Clip.hints` for one frame."""

    people: tuple[Person, ...]
    hints: Float32Array


class PeopleTracker:
    """Tracks the people in one video. Call `advance` for each group of frames, see `groups_of`."""

    def __init__(self, networks: PeopleNetworks, on_found: OnFound | None = None) -> None:
        self._networks, self._on_found = networks, on_found
        self._scale, self._count = 1.0, 0
        self._tracks: list[Track] = []
        self._lost: list[tuple[Track, Fraction]] = []
        self._last_second: Fraction | None = None  # time of the last run of the second detector
        self._last_small: Fraction | None = None  # and of the last search for small people
        self._hints = np.zeros((0, 5), np.float32)

    def advance(self, group: Sequence[Frame]) -> list[FramePeople]:
        """Return the people in each frame of a group. They are detected in its last frame."""
        if group[0].begins:
            self._tracks, self._lost = [], []
            self._last_second = self._last_small = None
            self._hints = self._hints[:0]
        if group[0].section is not None:
            self._count = _MAX_NUMBERS * group[0].section
        last, now = len(group) - 1, group[-1].pts
        height, width = group[-1].image.shape[:2]
        scale = max(1.0, min(height, width) / _SHORT_SIDE)
        size = max(1, round(height / scale)), max(1, round(width / scale))
        self._scale = height / size[0]
        # Planar frames are converted before they are resized, so that numbers do not depend on how a video is read.
        images = {index: ops.resize_image(ops.to_host(group[index].image), size) for index in _pose_frames(group)}
        for remaining, (index, image) in zip(reversed(range(len(images))), images.items(), strict=True):
            self._update_poses(index, image, group[index].pts, remaining=remaining)
        boxes = self._boxes(group[-1]._replace(image=ops.to_host(group[-1].image)))
        hints, self._hints = np.concatenate([self._hints, boxes[:, :5]]), boxes[:, :5].copy()
        boxes = boxes[boxes[:, 4] >= _LIKELY]
        boxes[:, :4] /= self._scale
        self._match_detections(boxes, images, now)
        factors = np.array([width / size[1], height / size[0], height / size[0], 1], np.float32)
        # Scaled once, as frames share them.
        outlines = {id(each): each * factors[:2] for track in self._tracks for each in track.outlines.values()}
        found = []
        for index in range(len(group)):
            people = []
            for track in self._tracks:
                if (joints := track.at(index)) is not None:
                    nearest = (each for each in dict.fromkeys(_neighbours(track.outlines, index)) if each is not None)
                    scaled = tuple(outlines[id(track.outlines[each])] for each in nearest)
                    people.append(Person(track.number, joints[:JOINTS] * factors, scaled))
            found.append(FramePeople(tuple(people), hints))
        self._lost += [(track, now) for track in self._tracks if not track.is_tracked(last)]
        self._tracks = [track for track in self._tracks if track.is_tracked(last)]
        for track in self._tracks:
            track.joints = {-1: track.joints[last]}
            track.outlines = {-1: track.outlines[last]} if last in track.outlines else {}
        return found

    def _boxes(self, frame: Frame) -> Float32Array:
        """Detect people: x0, y0, x1, y1 in pixels, score, and 1 if only the second detector found them, (n, 6)."""
        small = self._last_small is None or frame.pts - self._last_small >= _SMALL_INTERVAL
        boxes, second = self._networks.detect(frame.image, small=small), self._networks.second
        boxes = np.column_stack([boxes, np.zeros(len(boxes), np.float32)])
        self._last_small = frame.pts if small else self._last_small
        if second is None or (self._last_second is not None and frame.pts - self._last_second < _SECOND_INTERVAL):
            return boxes
        self._last_second = frame.pts
        more = [[*box, not len(boxes) or overlap(box, boxes).max() < _MIN_OVERLAP] for box in second(frame.image)]
        return non_maximum_suppression(np.concatenate([np.array(more, np.float32).reshape(-1, 6), boxes]), _MIN_OVERLAP)

    def _update_poses(self, index: int, image: UInt8Array, now: Fraction, *, remaining: int) -> None:
        """Estimate the poses of all tracked people in a frame, and their outlines in every other frame with poses.

        remaining: number of frames with poses after this one in the group.
        """
        found, uncertain = [], []
        for track in self._tracks:
            if not track.has_pose:
                track.joints[index] = track.last
            elif track.is_at_rest and remaining:
                track.is_at_rest = False
            else:
                expected = track.predict(now)
                body = self._networks.pose(image, Square.of(expected), outline=remaining % 2 == 0)
                if body.certainty >= _MIN_CERTAINTY:
                    found.append((pose_distance(body.joints, expected), body, track))
                else:
                    uncertain.append(track)
        # For an occluded person, the network returns the pose of the person in front of them.
        for _, body, track in sorted(found, key=lambda each: each[0]):
            is_occluded = self._is_tracked(body.joints, index)
            track.update(index, now, None if is_occluded else stabilised(body.joints, track.last), body.outline)
        for track in uncertain:
            others = (other.joints[index] for other in self._tracks if other is not track and index in other.joints)
            if any(trunk_distance(track.predict(now), other) < _NEAR for other in others):
                track.update(index, now, None)

    def _is_tracked(self, joints: Float32Array, index: int) -> bool:
        """Whether a track has this pose in a frame."""
        known = (track.joints[index] for track in self._tracks if index in track.joints)
        return any(pose_distance(joints, other) < _SAME_POSE for other in known)

    def _match_detections(self, boxes: Float32Array, images: dict[int, UInt8Array], now: Fraction) -> None:
        """Assign the boxes detected in the last frame to tracks, and start tracks for the others."""
        last, image = max(images), images[max(images)]
        tracks = [track for track in self._tracks if last in track.joints]
        overlaps = np.array([overlap(box_of(track.joints[last], image), boxes) for track in tracks])
        overlaps = overlaps.reshape(len(tracks), len(boxes))
        for track in tracks:
            track.missed += 1
        unmatched = set(range(len(boxes)))
        while overlaps.size and overlaps.max() >= _MIN_OVERLAP:
            row, column = (int(each) for each in np.unravel_index(int(overlaps.argmax()), overlaps.shape))
            track, box = tracks[row], boxes[column]
            if not track.has_pose:
                body, track.has_pose = self._body_in(box, image)
                track.joints[last], track.outlines[last] = body.joints, body.outline
            elif track.is_occluded:
                track.joints[last] = _centred_in(box, track.joints[last])
            overlaps[row], overlaps[:, column] = 0, 0
            track.missed = 0
            unmatched.discard(column)
        for column in sorted(unmatched):
            self._start_track(boxes[column], images, now)
        fix_identity_switches([track for track in self._tracks if last in track.joints], last, image)

    def _body_in(self, box: Float32Array, image: UInt8Array) -> tuple[Body, bool]:
        """Estimate the pose of a person in a box. Returns False with an assumed pose if that fails."""
        body = self._networks.pose(image, Square.around(box))
        if box[3] > _CUT_OFF * image.shape[0]:
            below = self._networks.pose(image, Square.below(box))
            body = below if below.certainty > body.certainty else body
        if body.certainty >= _MIN_CERTAINTY / 2:  # repeat it with a square that fits better
            body = self._networks.pose(image, Square.of(body.joints))
        if body.certainty >= _MIN_CERTAINTY and overlap(box, box_of(body.joints, image)[None])[0] >= _MIN_OVERLAP:
            return body, True
        return Body(upright_in(box), 0.0, np.zeros((0, 2), np.float32)), False

    def _body_behind(self, box: Float32Array, image: UInt8Array, index: int) -> Body | None:
        """Estimate the pose of a partly occluded person in a box; None if that fails.

        The network prefers the most prominent person that it sees, so the others are painted over.
        """
        others = [track for track in self._tracks if index in track.outlines]
        others = [track for track in others if overlap(box, box_of(track.joints[index])[None])[0] > 0]
        if not others:
            return None
        mask = np.zeros(image.shape[:2], np.uint8)
        for track in others:
            ops.draw_shape(mask, track.outlines[index], 1)
        body, has_pose = self._body_in(box, ops.inpaint(image, ops.dilate_mask(mask > 0, 2), _PAINTED_SIDE))
        is_other = any(pose_distance(body.joints, track.joints[index]) < _SAME_POSE for track in others)
        return body if has_pose and not is_other else None

    def _start_track(self, box: Float32Array, images: dict[int, UInt8Array], now: Fraction) -> None:
        """Start a track with a box detected in the last frame, or resume one, and extend it to the frames before."""
        last, image = max(images), images[max(images)]
        body, has_pose = self._body_in(box, image)
        if (not has_pose or self._is_tracked(body.joints, last)) and (behind := self._body_behind(box, image, last)):
            body, has_pose = behind, True
        joints = body.joints
        if not (has_pose or box[4] >= _OBVIOUS) or self._is_tracked(joints, last):
            return
        if box[4] < _WEAK and body.certainty < _CLEAR_POSE:  # such as a flag
            return
        known = [track.outlines[last] for track in self._tracks if last in track.outlines]
        if fraction_within(body.outline, known, image.shape[:2]) >= _PART:  # an arm, or a leg that kicks
            return
        # This may be a person who was lost for a moment, or whose position was extrapolated while they were occluded.
        missing = [(track, track.time) for track in self._tracks if last not in track.joints]
        missing += [(track, now - _OCCLUDED_SECONDS) for track in self._tracks if self._is_out_of_sight(track)]
        distances = _distances(missing, joints, now)
        if min(distances, default=1) < 1:
            track, _ = missing[int(np.argmin(distances))]
            if has_pose:
                joints[:, 3] = 0  # marks the identity as uncertain, see `is_certain`
            track.update(last, now, joints, body.outline)
            track.missed, track.has_pose, track.speed = 0, has_pose, np.zeros(2, np.float32)  # a jump is not motion
            return
        number, colours = self._reidentify(joints, now, image)
        track = Track(number, now, {last: joints}, {last: body.outline}, has_pose=has_pose, colours=colours)
        for index in sorted(images, reverse=True)[1:]:
            if has_pose:
                body = self._networks.pose(images[index], Square.of(joints))
                joints = body.joints
                if body.certainty < _MIN_CERTAINTY or self._is_tracked(joints, index):
                    break
                track.outlines[index] = body.outline
            track.joints[index] = joints
        self._tracks.append(track)
        if box[5] and self._on_found is not None:
            self._on_found(number, now, box[:4] * self._scale)

    def _is_out_of_sight(self, track: Track) -> bool:
        """Whether a person is occluded, and has no box, or one that may belong to the person in front."""
        missed = (other for other in self._tracks if other.missed)
        return track.is_occluded and any(trunk_distance(track.last, other.last) < _NEAR for other in missed)

    def _reidentify(self, joints: Float32Array, now: Fraction, image: UInt8Array) -> tuple[int, Float32Array | None]:
        """Return the number and colours of a person who was recently lost nearby; otherwise a new number, and None."""
        self._lost = [(track, since) for track, since in self._lost if now - since <= _LOST_SECONDS]
        near = [index for index, distance in enumerate(_distances(self._lost, joints, now)) if distance < 1]
        if near:
            colours = clothes_colours(image, joints)
            before, _ = self._lost.pop(
                min(near, key=lambda index: colour_difference(colours, self._lost[index][0].colours))
            )
            return before.number, before.colours
        self._count += 1
        return self._count, None


def _centred_in(box: Float32Array, joints: Float32Array) -> Float32Array:
    """Move joints to the centre of a box (x0, y0, x1, y1), unless its height differs too much."""
    own = box_of(joints)
    moved = joints.copy()
    if 1 / _SAME_HEIGHT < (box[3] - box[1]) / max(1.0, own[3] - own[1]) < _SAME_HEIGHT:
        moved[:, :2] += (box[:2] + box[2:4] - own[:2] - own[2:]) / 2
    return moved


def _distances(lost: Sequence[tuple[Track, Fraction]], joints: Float32Array, now: Fraction) -> list[float]:
    """The distances of a pose from lost tracks, minus what each person could have moved since, relative to a torso."""
    return [trunk_distance(track.last, joints) - _LOST_SPEED * float(now - since) for track, since in lost]


def _pose_frames(group: Sequence[Frame]) -> list[int]:
    """The indices of the frames in which poses are estimated, which always include the last one."""
    found, due = list[int](), group[-1].pts
    for index in range(len(group) - 1, -1, -1):
        if group[index].pts <= due:
            found.append(index)
            due = group[index].pts - _POSE_INTERVAL
    return found[::-1]


def clothes_colours(image: UInt8Array, joints: Float32Array) -> Float32Array:
    """Sample the colours (7, 3) of a person's clothes, from the shoulders to the knees, in an RGB image (H, W, 3)."""
    shoulders, hips, knees = (joints[[left, left + 1], :2] for left in (11, 23, 25))
    rows = [shoulders + share * (hips - shoulders) for share in _SHIRT]
    rows += [hips + share * (knees - hips) for share in _TROUSERS]
    left, right = np.array(rows, np.float32).transpose(1, 0, 2)[:, :, None]
    places = (left + _ACROSS[:, None] * (right - left)).round().astype(int)
    x, y = (places[..., axis].clip(0, image.shape[1 - axis] - 1) for axis in (0, 1))
    return np.asarray(np.median(image[y, x], axis=1), np.float32)


def colour_difference(now: Float32Array | None, known: Float32Array | None) -> float:
    """The mean difference between current and known colours, in levels of 255; 0 if a person is not visible now."""
    if now is None:
        return 0.0
    return _UNKNOWN_DIFFERENCE if known is None else float(np.abs(now - known).mean())


def fix_identity_switches(tracks: Sequence[Track], index: int, image: UInt8Array) -> None:
    """Correct identity switches after people have occluded each other, by the colours of their clothes.

    tracks: those in a keyframe (H, W, 3), which has this index in its group.
    """

    def is_near(track: Track, others: Sequence[Track]) -> bool:
        joints = track.joints[index]
        return any(other is not track and trunk_distance(joints, other.joints[index]) < _NEAR for other in others)

    seen = [track for track in tracks if not track.missed and not track.is_occluded and is_certain(track.joints[index])]
    now = {id(track): clothes_colours(image, track.joints[index]) for track in seen if not is_near(track, seen)}
    for track in tracks:
        track.is_recognised &= id(track) in now and not is_near(track, tracks)
    for one, other in combinations(tracks, 2):
        smaller, larger = sorted(torso_of(track.joints[index]) for track in (one, other))
        if larger > _SAME_SIZE * smaller and (one.colours is None or other.colours is None):
            continue  # a newcomer of another size
        if any(id(track) in now and not track.is_recognised for track in (one, other)):
            kept = sum(colour_difference(now.get(id(track)), track.colours) for track in (one, other))
            pairs = ((one, other), (other, one))
            switched = sum(colour_difference(now.get(id(track)), another.colours) for track, another in pairs)
            if switched + _SWITCH_MARGIN < kept:
                _swap_identities(one, other)
                for track in (one, other):
                    if track.colours is None and track.missed:  # nobody was ever seen at this position: end the track
                        track.missed = _MAX_MISSED + 1
    for track in seen:
        if (colours := now.get(id(track))) is not None:
            before = colours if track.colours is None else track.colours
            track.colours, track.is_recognised = before + np.float32(_LEARNING_RATE) * (colours - before), True


def _swap_identities(one: Track, other: Track) -> None:
    """Exchange the numbers of two tracks, starting at the frame of the current group in which they were closest."""
    one.number, other.number = other.number, one.number
    one.colours, other.colours = other.colours, one.colours
    shared = sorted(one.joints.keys() & other.joints.keys())
    closest = min(shared, key=lambda index: trunk_distance(one.joints[index], other.joints[index]))
    if trunk_distance(one.joints[closest], other.joints[closest]) < _NEAR:
        for first, second in ((one.joints, other.joints), (one.outlines, other.outlines)):
            earlier = [{index: each.pop(index) for index in list(each) if index < closest} for each in (first, second)]
            first.update(earlier[1])
            second.update(earlier[0])
