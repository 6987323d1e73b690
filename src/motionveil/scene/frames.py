"""From keyframes to every frame: where each detection is between them."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from itertools import islice, pairwise, product

import cv2
import numpy as np

from .._core.types import BODY_PARTS, Float32Array, Mask, Silhouette, UInt8Array
from ..imaging import distance_transform
from .bones import ON_PATH, along_paths, turned_between
from .keypoints import (
    AHEAD,
    ANKLE,
    BODY,
    COVERED,
    HANDS,
    HIP,
    INDEX,
    KNEE,
    PINKY,
    SHAPED,
    VISIBLE,
    WRIST,
    Capsule,
    Head,
    distance_of_hands,
    is_mirrored,
    middle_of_hand,
    reach_of,
    size_of_hand,
    unit,
    with_sides_of,
)
from .motion import displacements, flow_at, grown, is_small, moved, step_between
from .scene import AREA, FRINGE, HEAD, Box, Detection, Keyframe, has_values, shared_cells
from .storage import Scene

_HAND, _ARM, _TORSO, _LEG = (1 + BODY_PARTS.index(name) for name in ("hand", "arm", "torso", "leg"))
_LIMB = 0.06  # its radius, relative to the root of the area of a body
_AGREEING = 0.7, 0.9  # cosines of the angle between two estimates of a turn
_RIGID = (
    *HANDS,
    *(slice(start + side, stop, 2) for start, stop in ((WRIST, HIP), (ANKLE, BODY.stop)) for side in (0, 1)),
)


@dataclass(frozen=True, eq=False)
class Subject:
    """A person or a thing in one frame, as the keyframes before and after it predict it.

    Attributes:
        views: One or two detections, moved into this frame; the first is that of the nearer keyframe.
        weights: Their shares, by distance in time. The sum is below 1 if one of the keyframes lacks the subject.
        flows: For each view, the flow (h, w, 2) to its keyframe, where its landmarks still are. Empty in a keyframe.
        grid: The rows and columns that these flows span.
        swings: Whether arms and hands turn, or follow their paths. Otherwise, they take the straight way.
        face: Their row of `Keyframe.faces`, if their face is seen in this frame.
        hands: (m, 3, 21, 4), their own `Keyframe.hand_paths`, if any: in the first view, in the second, and now.
    """

    views: Sequence[Detection]
    weights: Sequence[float]
    flows: Sequence[Float32Array] = ()
    grid: tuple[int, int] = (1, 1)
    swings: bool = field(default=True, kw_only=True)
    face: Float32Array | None = field(default=None, kw_only=True)
    hands: Float32Array | None = field(default=None, kw_only=True)

    @property
    def box(self) -> Box:
        lefts, tops, rights, bottoms = zip(*(view.box for view in self.views), strict=True)
        return min(lefts), min(tops), max(rights), max(bottoms)

    def with_doubted(self) -> Iterator[Subject]:
        """Yield itself, and a copy that is not drawn with the limbs that were rejected, if there are any."""
        yield self
        if any(view.doubted is not None for view in self.views):
            yield self._undrawn_with([view.doubted for view in self.views])

    def without_paths(self) -> Iterator[Subject]:
        """Yield a copy that is not drawn, with hands that are interpolated, if any were followed."""
        if self.hands is not None:
            yield self._undrawn_with([None] * len(self.views))

    def as_discarded(self) -> Iterator[Subject]:
        """Yield copies that are not drawn, with each pose that was given up, and the nearest in the other view."""
        for pose in (pose for view in self.views if view.discarded is not None for pose in view.discarded):
            yield self._undrawn_with([_nearest_pose(view, pose) for view in self.views])

    def with_former_head(self) -> Iterator[Subject]:
        """Yield copies that are not drawn, with a head that was given up in one view or in both."""
        heads = ([view.head] if view.former_head is None else [view.head, view.former_head] for view in self.views)
        for chosen in islice(product(*heads), 1, None):
            pairs = zip(self.views, chosen, strict=True)
            yield replace(self, views=[replace(view, head=head, number=0) for view, head in pairs])

    def _undrawn_with(self, keypoints: Sequence[Float32Array | None]) -> Subject:
        pairs = zip(self.views, keypoints, strict=True)
        views = [replace(view, keypoints=view.keypoints if new is None else new, number=0) for view, new in pairs]
        return replace(self, views=views, hands=None)

    def from_either_side(self) -> Iterator[Subject]:
        """Yield copies as if only one of two views had landmarks. Fingers need not be halfway between their places."""
        have_hands = all(any(pose[BODY.stop :].any() for pose in view.poses) for view in self.views)
        for own in self.views if have_hands and len(self.views) > 1 else ():
            views = [view.with_landmarks_of(own if view is own else None) for view in self.views]
            yield from replace(self, views=views).with_doubted()

    def silhouette(self, grid: tuple[int, int], parts: Collection[int]) -> Silhouette | None:
        """The shape of these parts, between its views; None if nothing is to be drawn."""
        box = grown(self.box, 2, grid)
        if box is None or sum(self.weights) < 0.5:
            return None
        is_whole = {*parts} >= {*range(1, FRINGE)}
        drawn = (view.without_guesses().as_drawn(is_whole=is_whole).within(box) for view in self.views)
        cells = [each * has_values(each, parts) for each in drawn]
        if not is_whole:
            marked = self._marked(box, parts)
            cells = [np.where(each, each, marked) for each in cells]
        first, last = ((each > 0).view(np.uint8) for each in (cells[0], cells[-1]))
        shares = _morphed(first, last, max(0.55, self.weights[0] / sum(self.weights)))
        if shares.max() <= 0.5:
            return None
        values, keypoints = cv2.copyTo(cells[0], first, cells[-1]), self.keypoints(parts)
        head = None if set(HEAD).isdisjoint(parts) else self.head()
        vagueness = float(np.average([view.vagueness for view in self.views], weights=self.weights))
        number = 0 if self.views[0].is_glimpse else self.views[0].number
        has_arms, has_trunk = _ARM in parts or self.views[0].is_hand, _TORSO in parts
        poles = next((view.poles for view in self.views if view.poles is not None), None)
        shape = Silhouette(number, box, grid, shares, values, keypoints, head, vagueness, has_arms, poles, has_trunk)
        return shape if keypoints is None or not is_whole else shape._replace(props=tuple(self._props(keypoints)))

    def _props(self, keypoints: Float32Array) -> Iterator[tuple[Float32Array, float]]:
        """Yield `Silhouette.props`, given the keypoints (64, 4) in this frame. One that a view lacks fades."""
        rows = np.zeros((len(self.views), len(HANDS), 5), np.float32)
        first = next(view.keypoints for view in self.views if view.keypoints is not None)
        for own, view in zip(rows, self.views, strict=True):
            if view.props is not None and view.keypoints is not None:
                own[:] = view.props[:: -1 if is_mirrored(view.keypoints, first) else 1]
        for views, hand in zip(rows.swapaxes(0, 1), (keypoints[each] for each in HANDS), strict=True):
            if hand[0, 2] >= VISIBLE and (weights := self.weights * views.any(1)).any():
                views[-1, 2:4] *= np.copysign(1, views[0, 2:4] @ views[-1, 2:4])  # an axis has no sign
                capsule = Capsule.of(size_of_hand(hand) * np.average(views, 0, weights))
                yield capsule._replace(centre=capsule.centre + middle_of_hand(hand)).row, float(weights.sum())

    def _marked(self, box: Box, parts: Collection[int]) -> UInt8Array:
        """The cells in a box at which landmarks show the head, a hand or a leg. Masks often lack their names."""
        cells = np.zeros((box[3] - box[1], box[2] - box[0]), np.uint8)

        def mark(start: Float32Array, end: Float32Array, width: float, value: int) -> None:
            line = np.rint(np.array([start[:2], end[:2]]) - box[:2]).astype(np.int32)
            cv2.polylines(cells, [line], False, value, int(np.clip(width, 1, 9_999)))

        if {*parts} >= {*HEAD} and (head := self.head()) is not None:
            mark(head, head, head[2], HEAD[0])
        if _HAND in parts and (points := self.keypoints()) is not None:
            for side, hand in enumerate(points[each] for each in HANDS):
                wrist, knuckles = points[WRIST + side], points[[INDEX + side, PINKY + side]].mean(0)
                if hand[0, 2] >= COVERED:
                    mark(hand[0], hand[9], size_of_hand(hand) / 2, _HAND)
                if wrist[2] >= COVERED and hand[0, 2] < (1 + SHAPED) / 2:  # the fingers may be from another time
                    mark(wrist, wrist + 1.8 * (knuckles - wrist), 0.28 * reach_of(points), _HAND)
        if _LEG in parts and (points := self.keypoints()) is not None:
            for hip, knee, ankle, _, toe in (points[HIP + side : BODY.stop : 2] for side in (0, 1)):
                for bone in pairwise([(hip + knee) / 2, knee, ankle, toe] if min(knee[2], ankle[2]) >= VISIBLE else []):
                    mark(*bone, 0.3 * reach_of(points), _LEG)
        return cells

    def head(self) -> Float32Array | None:
        """The values of a `Head`; None unless the nearer keyframe has one."""
        heads = [np.zeros(len(Head._fields), np.float32) if view.head is None else view.head for view in self.views]
        head, share = self._interpolated(np.stack(heads)[:, None], ())
        if min(Head(*each).eyes for each in heads) < 0:  # halfway to having no face, eyes would blink
            head[0, -2] = next(each[-2] for each in heads if each.any())
        if self.face is not None and head[0, -2] >= 0:
            head[0, AHEAD], head[0, -2:] = _turned(head[0], self.face), self.face[-2:].clip(0, 1)
        return head[0] if share[0] >= 0.5 else None

    def keypoints(self, parts: Collection[int] = range(FRINGE)) -> Float32Array | None:
        """Those of these parts. What only one view has loses confidence with the distance from it."""
        if not (found := [view.keypoints for view in self.views if view.keypoints is not None]):
            return None
        found[1:] = [with_sides_of(points, found[0]) for points in found[1:]]
        points = np.zeros((len(self.views), *found[0].shape), np.float32)
        points[[view.keypoints is not None for view in self.views]] = found
        keypoints, shares = self._interpolated(points, _RIGID)
        if self.swings and len(found) > 1 and any(self.weights):
            keypoints = turned_between(keypoints, found[0], found[1], share := self.weights[1] / sum(self.weights))
            keypoints = keypoints if self.hands is None else along_paths(keypoints, np.stack(found), self.hands, share)
        keypoints[:, 2] *= shares
        keypoints[BODY] *= _ARM in parts
        keypoints[KNEE : BODY.stop, 2] *= _LEG in parts
        keypoints[BODY.stop :] *= _HAND in parts
        return keypoints if keypoints.any() else None

    def _interpolated(self, points: Float32Array, rigid: Iterable[slice]) -> tuple[Float32Array, Float32Array]:
        """Landmarks (n, 2 or more) from those of each view, and the weights (n,) of the views in which they are not 0.

        Flow bends their paths, so that they stay on the silhouette when the camera shakes or a limb turns back. Where
        flow misses a motion, the path is straight. rigid: groups that it moves as a whole.
        """
        weights = np.array(self.weights, np.float32)[:, None, None] * points.any(2, keepdims=True)
        shares = weights / (weights.sum(0) + 1e-9)
        between = (shares * points).sum(0)
        if self.flows:
            detours = (shares * [flow_at(flow, between[:, :2], self.grid) for flow in self.flows]).sum(0)
            for group in rigid:
                detours[group] = detours[group].mean(0)
            between[:, :2] -= detours
        return between, weights.sum((0, 2))


@dataclass(frozen=True, eq=False)
class SceneFrame:
    """What a scene says about one frame. time: in seconds. flow, held: see `Keyframe`."""

    time: float
    grid: tuple[int, int]
    flow: Float32Array | None
    subjects: Sequence[Subject]
    held: Mask | None = None


def _turned(head: Float32Array, face: Float32Array) -> Float32Array:
    """The direction (3,) of a head, refined by its row of `Keyframe.faces`."""
    usual, seen = head[AHEAD], Head(*head[:5], *unit(face[AHEAD]))
    fine = np.array(seen.towards_profile(Head(*head).yaw)[AHEAD])
    share = min(1, float(np.linalg.norm(face[AHEAD]))) * np.interp(unit(usual) @ seen[AHEAD], _AGREEING, (0, 1))
    return np.asarray(usual + share * (fine - usual), np.float32)


def _nearest_pose(view: Detection, pose: Float32Array) -> Float32Array | None:
    """Of all keypoints (64, 4) that somebody has had in a keyframe, those most like others: by joints, then hands."""

    def distances(other: Float32Array) -> tuple[float, float]:
        errors = abs(with_sides_of(other, pose) - pose)
        return float(errors[BODY].sum()), float(errors.sum())

    return min(view.poses, key=distances, default=None)


def _morphed(first: UInt8Array, last: UInt8Array, weight: float) -> Float32Array:
    """The shares (h, w) of a shape between two masks, of which the first has this weight (Raya and Udupa, 1990).

    Distances count only up to the radius of a limb. Otherwise, one that flow has missed would be gone halfway.
    """
    if weight == 1 or not (first.any() and last.any()):
        return first.astype(np.float32)
    one, two = (distance_transform(each > 0) - distance_transform(each == 0) for each in (first, last))
    reach = min(max(1.0, _LIMB * cv2.countNonZero(first) ** 0.5), float(one.max()))
    between = cv2.addWeighted(one.clip(-reach, reach), weight, two.clip(-reach, reach), 1 - weight, 0.5)
    return np.asarray(between.clip(0, 1) * (first | last), np.float32)


def scene_frames(keyframes: Iterable[Keyframe]) -> Iterator[SceneFrame]:
    """Yield every frame from the first of these keyframes to the last."""
    before = None
    for keyframe in keyframes:
        if before is not None and keyframe.flows is not None and len(keyframe.times) > 1:
            flows = [*zip(*displacements(keyframe.flows), strict=True)][1:-1]
            for index, (to_before, to_next) in enumerate(flows):
                share = (index + 1) / len(keyframe.times)
                sides = [(before, to_before, 1 - share), (keyframe, to_next, share)]
                order = [0, -1, index + 1] if share <= 0.5 else [-1, 0, index + 1]
                paths = [] if keyframe.hand_paths is None else [*keyframe.hand_paths[:, order]]
                yield _frame_of(keyframe, index, [_with_paths(each, paths) for each in _between(sides)])
        yield _frame_of(keyframe, -1, [Subject([each], [1.0]) for each in keyframe.detections])
        before = keyframe


def _with_paths(subject: Subject, paths: Sequence[Float32Array]) -> Subject:
    own = [path for path in paths if any(distance_of_hands(path[0], x) < ON_PATH for x in subject.views[0].hands)]
    return replace(subject, hands=np.stack(own)) if own else subject


def _frame_of(keyframe: Keyframe, index: int, subjects: Sequence[Subject]) -> SceneFrame:
    flow, held = (None if each is None else each[index] for each in (keyframe.flows, keyframe.held))
    subjects = subjects if keyframe.faces is None else _with_faces(subjects, keyframe.faces[index])
    return SceneFrame(keyframe.times[index], keyframe.grid, flow, subjects, held)


def _with_faces(subjects: Sequence[Subject], faces: Float32Array) -> list[Subject]:
    """Give a head the nearest of the faces (m, 10) that lie on it, unless that is nearer to another one."""
    heads = {n: head for n, each in enumerate(subjects) if (head := each.head()) is not None and head[-2] >= 0}
    subjects, faces = [*subjects], faces[faces.any(1)]
    distances = {n: np.linalg.norm(faces[:, :2] - head[:2], axis=1) for n, head in heads.items() if len(faces)}
    for index, own in distances.items():
        nearest = own.argmin()
        if own[nearest] <= min(heads[index][2], *(each[nearest] for each in distances.values())):
            subjects[index] = replace(subjects[index], face=faces[nearest])
    return subjects


def frame_at(scene: Scene, time: float) -> SceneFrame:
    """The last frame at or before a time in seconds, or the first of all."""
    frames = scene_frames(scene.keyframes(time))
    found = next(frames)
    for frame in frames:
        if frame.time > time:
            break
        found = frame
    return found


def _between(sides: Sequence[tuple[Keyframe, Float32Array, float]]) -> list[Subject]:
    """The subjects in a frame, given both keyframes with the flow to them and their weights."""
    views = defaultdict[int, list[tuple[Detection, float, Float32Array]]](list)
    known = {each.track for each in sides[0][0].detections} & {each.track for each in sides[1][0].detections}
    for keyframe, flow, weight in sorted(sides, key=lambda side: -side[2]):
        for each in keyframe.detections:
            stays = each.label == AREA or (each.track in known and is_small(each))
            views[each.track].append((each if stays else moved(each, flow, keyframe.grid), weight, flow))
    subjects = (replace(Subject(*zip(*each, strict=True)), grid=sides[0][0].grid) for each in views.values())
    return [aligned for each in subjects for aligned in _aligned(each)]


def _aligned(subject: Subject) -> list[Subject]:
    """Flow fails for whatever is small or fast. If two views are small, or hardly overlap, it is between them."""
    if len(subject.views) == 1:
        return [subject]
    (one, two), (_, share) = subject.views, subject.weights
    is_apart = 2 * shared_cells(one, two) < min(np.count_nonzero(one.cells), np.count_nonzero(two.cells))
    if not (is_apart or (is_small(one) and is_small(two))):
        return [subject]
    step = step_between(one, two)
    # Landmarks are interpolated anyway.
    views = [
        each.shifted(*(factor * step)).with_landmarks_of(each) for each, factor in ((one, share), (two, share - 1))
    ]
    return [
        replace(subject, views=views, flows=() if is_small(one) else subject.flows),
        replace(subject, weights=(0.0, 0.0)),
    ][: 1 + is_apart]
