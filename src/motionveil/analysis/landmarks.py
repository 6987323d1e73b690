"""What describes a person besides their mask: the colours of their clothes, their joints, fingers and head.

Nothing is kept that contradicts their silhouette.
"""

import math
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cached_property, reduce
from itertools import chain, product

import cv2
import numpy as np

from .. import imaging
from .._core.types import BODY_PARTS, Float32Array, Mask, Picture, UInt8Array
from ..networks.landmarks import LandmarkEstimator, Pose, Square
from ..scene.keypoints import (
    ANKLE,
    BODY,
    HANDS,
    HEEL,
    HIP,
    KEYPOINTS,
    KNEE,
    TOE,
    VISIBLE,
    WRIST,
    Head,
    distance_of_hands,
    reach_of,
    size_of_hand,
)
from ..scene.motion import grown
from ..scene.scene import FRINGE, HEAD, Detection, cropped, grid_of, has_values, slices, united, whole
from .heads import FACE_JOINTS, FACE_SIZE, head_of_face, head_of_pose, head_of_profile, is_at_head, yaw_of_profile
from .squares import (
    angle_of,
    body_squares,
    pieces_of,
    points_of,
    proposed_square,
    square_of_face,
    square_of_hand,
    square_of_head,
    squares_at_wrists,
    squares_of_parts,
)
from .tracking import best_pairs

_BODY_SIZE = 24  # in pixels, from which people get joints
_HAND_SIZE = 32  # in pixels, from which hands get landmarks
_LARGE_HEAD = 0.03  # share of the frame from which a head gets a close look, although joints show it
_ON_HEAD = 0.8  # radii between two estimates of the middle of one head
_FITTING = 0.8  # share of the visible landmarks that must lie on the mask
_AGREEING = 0.45, 0.7  # least IoU of the two silhouettes, if their heads agree, and if only torso and legs do
_ALIGNED = 0.15  # see `Square.distance`: a square this near to the proposed one is good enough
_FADED = 0.7  # contrast that neighbours lose; the rest shows an arm that was wrongly given to them
_CLEAR, _LARGE, _LEGS = 0.7, 0.4, 0.15  # least score, relative length and share of legs of somebody in plain view
_REACH = 1.33, 4.45  # least and greatest length of an upper arm, in radii of a head
_CONFIRMED = 0.6  # least score of somebody whose face or fingers are found
_SURE_HAND = 0.95  # confidence of a hand that needs no confirmation by a second look
_FOLLOWED = 0.9  # least confidence of a hand that nothing but its last place points to
_BANDWIDTH = 1.4  # in bins of hue, for a single cell; it shrinks with the fifth root of their number
_FACE_PART, _HAND_PART, _LEG_PART = (1 + BODY_PARTS.index(name) for name in ("cheek", "hand", "leg"))
_TORSO_AND_LEGS = slice(1 + BODY_PARTS.index("torso"), 2 + BODY_PARTS.index("leg"))


def with_colours(person: Detection, picture: UInt8Array) -> Detection:
    """Set the colours of somebody, given the frame on the grid, (rows, columns, 3) uint8 RGB."""
    mask = person.silhouette if person.silhouette.any() else person.cells > 0
    counts = np.bincount(colour_bins(picture[slices(person.box)])[mask], minlength=1024).reshape(4, 16, 16)
    return replace(person, colours=np.sqrt(_density(counts).ravel(), dtype=np.float32))


def colour_bins(pixels: UInt8Array) -> np.ndarray:
    """The indices (h, w) in `Detection.colours` of pixels (h, w, 3) uint8 RGB."""
    # Coarse in lightness, finer in hue. The most saturated colours share the outermost bins.
    lightness, *hues = cv2.split(cv2.cvtColor(pixels, cv2.COLOR_RGB2Lab))
    a, b = ((each.clip(64, 191) - 64) // 8 for each in hues)
    return np.asarray(np.uint16(256) * (lightness // 64) + 16 * a + b)


def _density(counts: np.ndarray) -> np.ndarray:
    """A histogram (L, a, b) that is smoothed in hue. With plain counts, somebody small hardly resembles themselves."""
    total, bins = max(1.0, float(counts.sum())), np.arange(len(counts[0]))
    kernel = np.exp(-0.5 * ((bins[:, None] - bins) / (_BANDWIDTH * total**-0.2)) ** 2)
    kernel /= kernel.sum(0)
    return np.asarray(kernel @ counts @ kernel.T / total)


def with_landmarks(people: Sequence[Detection], finder: Finder) -> list[Detection]:
    """Set the keypoints and heads of the people in a frame, and refine their silhouettes."""
    people, heads = _with_faces(people, finder.faces(people), finder.grid)
    people, hands = finder.with_hands(people)
    return [
        finder.described(each, heads.get(index), hands[index], [other for other in people if other is not each])
        for index, each in enumerate(people)
    ]


def _with_faces(
    people: Sequence[Detection], faces: Sequence[Float32Array], grid: tuple[int, int]
) -> tuple[list[Detection], dict[int, Head]]:
    """Give each face (468, 3) wholly to one person. Returns the people, and the heads of some by their indices.

    A face in nobody's silhouette is somebody whom the other networks missed, and so is one above another in the same
    silhouette; one below may be printed on a shirt. A face that may be either of two people's stays both of theirs.
    """
    people, outlines = [*people], [hull_of(face, grid) for face in faces]
    shared, affinity = np.zeros((2, len(faces), len(people)))
    for (row, outline), (column, person) in product(enumerate(outlines), enumerate(people)):
        inside, head = outline[slices(person.box)], has_values(person.cells, HEAD)
        shared[row, column] = (inside & person.silhouette).sum() / max(1, int(outline.sum()))
        # Whoever has a head elsewhere is less likely to own it.
        affinity[row, column] = shared[row, column] * (1 + (inside & head).sum()) / (1 + head.sum())
    owners = {row: column for row, column in best_pairs(affinity) if shared[row, column] > 0.1}
    for row, outline in enumerate(outlines):
        face = cropped(outline * np.uint8(_FACE_PART), whole(grid), _CONFIRMED)
        if face is not None and row in owners:
            others = np.any([each for each in outlines if each is not outline], 0)
            claimed = imaging.dilate(outline, 0.1 * np.sqrt(outline.sum())) & ~others
            for column, person in enumerate(people):
                is_rival = column not in owners.values() and affinity[row, column] > 0.7 * affinity[row, owners[row]]
                people[column] = person if column == owners[row] or is_rival else _without(person, claimed)
            rim = cropped(claimed * np.uint8(FRINGE), whole(grid), 0.0) or face
            people[owners[row]] = united(united(people[owners[row]], face), rim)
        elif face is not None and (shared[row].sum() < 0.5 or _is_above(row, faces, owners, shared)):
            owners[row] = len(people)
            people.append(face)
    return people, {column: head_of_face(faces[row]) for row, column in owners.items()}


def _is_above(row: int, faces: Sequence[Float32Array], owners: Mapping[int, int], shared: np.ndarray) -> bool:
    """Whether a face lies wholly above that of the person in whose silhouette it is. See `_with_faces`."""
    theirs = (faces[other] for other, column in owners.items() if column == shared[row].argmax())
    return any(faces[row][:, 1].max() < each[:, 1].min() for each in theirs)


def hull_of(points: Float32Array, grid: tuple[int, int]) -> Mask:
    """The convex hull of landmarks (n, 2 or more) on a grid of (rows, columns)."""
    outline = np.zeros(grid, np.uint8)
    cv2.fillConvexPoly(outline, cv2.convexHull(np.rint(points[:, :2]).astype(np.int32)), 1)
    return outline.view(bool)


def _without(person: Detection, mask: Mask) -> Detection:
    """Somebody without their cells in a mask (rows, columns), unless these are all that they have."""
    cells = person.cells * ~mask[slices(person.box)]
    return replace(person, cells=cells) if ((cells > 0) & (cells != FRINGE)).any() else person


@dataclass(frozen=True)
class Finder:
    """Finds landmarks in one image, which has `scale` pixels per cell. All coordinates are in cells."""

    estimator: LandmarkEstimator
    image: UInt8Array
    scale: float
    grid: tuple[int, int]
    coloured: UInt8Array | None = None

    @classmethod
    def of(cls, frame: Picture, estimator: LandmarkEstimator, coloured: UInt8Array | None = None) -> Finder:
        """The finder for a frame (H, W, 3) uint8 RGB. coloured: the same with its colours, if it was turned grey."""
        grid = grid_of(*frame.shape[:2])
        scale = min(2.0, frame.shape[0] / grid[0])
        image = imaging.resize_image(frame, (round(grid[0] * scale), round(grid[1] * scale)))
        return cls(estimator, image, scale, grid, coloured)

    @cached_property
    def picture(self) -> UInt8Array:
        """The colours of the image on the grid, (rows, columns, 3)."""
        return imaging.resize_image(self.image if self.coloured is None else self.coloured, self.grid)

    def crop(self, square: Square, size: int) -> UInt8Array:
        """See `Square.crop`."""
        return self._enlarged(square).crop(self.image, size)

    def pose(self, square: Square) -> Pose:
        """The body whose hips are in the middle of a square."""
        pose = self.estimator.pose(self.image, self._enlarged(square))
        return pose._replace(joints=np.column_stack([self._reduced(pose.joints[:, :3]), pose.joints[:, 3]]))

    def pose_in(self, crop: UInt8Array, square: Square, *, in_mirror: bool) -> Pose:
        """Like `pose`, given the `crop` of the square. The network errs differently in a mirror image."""
        all_of_it = Square(np.full(2, ((size := len(crop)) - 1) / 2, np.float32), size)
        pose = self.estimator.pose(cv2.flip(crop, 1) if in_mirror else crop, all_of_it)
        x, y, depth, seen = (pose := pose.mirrored(size) if in_mirror else pose).joints.T
        x, y = square.matrix(size) @ [x, y, np.ones_like(x)]
        return pose._replace(joints=np.column_stack([x, y, depth * square.side / size, seen]).astype(np.float32))

    def hand_again(self, last: Float32Array) -> tuple[Float32Array, float]:
        """The keypoints (21, 4) of a hand near others, and its confidence. See `LandmarkEstimator.hand_again`."""
        near = np.asarray((last[:, :2] + 0.5) * self.scale - 0.5, np.float32)
        points, confidence = self.estimator.hand_again(self.image, near)
        return np.insert(self._reduced(points), 2, last[:, 2], axis=1), confidence

    def faces(self, people: Sequence[Detection]) -> list[Float32Array]:
        """The landmarks (468, 3) of each large face."""
        size = np.array(self.image.shape[1::-1], np.float32)
        is_filled = any(has_values(each.cells, HEAD).sum() > 0.4 * np.prod(self.grid) for each in people)
        squares = self.estimator.faces(
            self.image, Square((size - 1) * np.float32(0.5), float(size.max()) * (1 + 2 * is_filled))
        )
        found = (self._face(square) for square, _ in squares if square.side >= 1.5 * FACE_SIZE)
        return [face for face in found if face is not None]

    def fine_face(self, square: Square) -> tuple[Float32Array, float]:
        """The landmarks (468, 3) of the face in a square, and its confidence. See `LandmarkEstimator.fine_face`."""
        face, confidence = self.estimator.fine_face(self.image, self._enlarged(square))
        return self._reduced(face), confidence

    def with_profile(self, person: Detection) -> Detection:
        """Look closely at a head for its face. The detector knows profiles; the landmark network does not."""
        least = (FACE_SIZE / self.scale) ** 2 if person.head is None else _LARGE_HEAD * np.prod(self.grid)
        if len(cells := next(pieces_of(person, HEAD), np.zeros((0, 2), np.float32))) < least:
            return person
        centre, size = cells.mean(0), float(np.sqrt(len(cells)))
        for square, points in self.estimator.faces(self.image, self._enlarged(Square(centre, 5 * size))):
            head = head_of_profile(self._reduced(points), 0.37 * square.side / self.scale)
            fits = np.linalg.norm(head[:2] - centre) < 0.45 * size and 0.2 < head.radius / size < 0.8
            if fits and np.linalg.norm(cells - self._reduced(square.centre), axis=1).min() < 1:  # not a neighbour's
                head = head if (face := self._face(square)) is None else head_of_face(face)
                return replace(person, head=np.array(head, np.float32))
        return person

    def yaw_at(self, head: Head) -> float | None:
        """The `Head.yaw` of the face that the detector finds on a head; None if it finds none, or a neighbour's."""
        if 2 * head.radius * self.scale < FACE_SIZE:
            return None
        around = Square(np.array(head[:2], np.float32), 9 * head.radius, angle_of(-np.array(head[3:5])))
        for square, points in self.estimator.faces(self.image, self._enlarged(around)):
            found = head_of_profile(self._reduced(points), 0.37 * square.side / self.scale, head[3:5])
            if math.dist(found[:2], head[:2]) < _ON_HEAD * head.radius and 0.5 < found.radius / head.radius < 2:
                return yaw_of_profile(points)
        return None

    def with_hands(self, people: Sequence[Detection]) -> tuple[list[Detection], list[list[Float32Array]]]:
        """Give each large hand (21, 4) to the person on whom it lies. Returns the people, and up to two hands of each.

        A hand that lies on nobody may be somebody whom the other networks missed. It is covered, but not drawn.
        """
        people, hands = [*people], [list[Float32Array]() for _ in people]
        if all(each.silhouette.sum() * self.scale**2 < (4 * _HAND_SIZE) ** 2 for each in people):
            return people, hands
        size = np.array(self.image.shape[1::-1], np.float32)
        for palm in self.estimator.palms(self.image, Square((size - 1) * np.float32(0.5), float(size.max()))):
            hand = self._hand(Square(self._reduced(palm.centre), palm.side / self.scale, palm.angle))
            if hand is None or any(is_same_hand(hand, other) for each in hands for other in each):
                continue
            shares = [self._share_on(hand, each, round(0.3 * size_of_hand(hand))) for each in people]
            if max(shares) >= 0.5 and len(own := hands[int(np.argmax(shares))]) < 2:
                own.append(hand)
            elif max(shares) < 0.5 and (
                new := cropped(hull_of(hand, self.grid) * np.uint8(FRINGE), whole(self.grid), 0.3)
            ):
                people, hands = [*people, new], [*hands, []]
        return people, hands

    def described(
        self, person: Detection, face: Head | None, hands: Sequence[Float32Array], others: Sequence[Detection]
    ) -> Detection:
        """Somebody with their landmarks. face, hands: their head and hands, as far as these are known."""
        keypoints, head = np.zeros((len(KEYPOINTS), 4), np.float32), None
        cells = next(pieces_of(person, HEAD), np.zeros((0, 2), np.float32))
        if face is not None:
            cells = points_of(person.silhouette, person)
            cells = cells[np.linalg.norm(cells - face[:2], axis=1) <= 1.2 * face.radius]
        area = max(1, int(np.count_nonzero(person.silhouette)))
        shares = np.bincount(person.cells.ravel(), minlength=FRINGE) / area
        # A pair of legs alone would be taken for a whole body.
        is_whole = min(person.box[:2]) > 0 and person.box[2] < self.grid[1]
        has_trunk = is_whole and shares[_TORSO_AND_LEGS].sum() > 0.5
        of_hands = max(shares[_HAND_PART], sum(1.5 * size_of_hand(hand) ** 2 for hand in hands) / area)
        has_body = len(cells) / area + of_hands < 0.6 and (len(cells) or has_trunk)
        if has_body and max(person.cells.shape) * self.scale >= _BODY_SIZE:
            for joints, refined, iou in self._poses(person, body_squares(person, cells, self.grid, face), others):
                body = body_of(joints)
                agrees = (is_at_head(joints, cells) and iou >= _AGREEING[0]) or (has_trunk and iou >= _AGREEING[1])
                if agrees and _is_in_proportion(body, face, hands):
                    keypoints[BODY], person = with_true_legs(body, person, self.grid), refined
                    head = head_of_pose(joints[:, :3], reach_of(keypoints), len(cells))
                    break
        head = face or (head and self._with_face(head))
        self._add_hands(keypoints, person, hands)
        found = None if head is None else np.array(head, np.float32)
        score = max(person.score, _CONFIRMED) if face is not None or keypoints[BODY.stop :].any() else person.score
        return replace(person, score=score, keypoints=keypoints if keypoints.any() else None, head=found)

    def _poses(
        self, person: Detection, guesses: Sequence[Square], others: Sequence[Detection]
    ) -> Iterator[tuple[Float32Array, Detection, float]]:
        """Yield joints (35, 4) that lie on somebody, and the results of `_refined`."""
        with_limbs = reduce(united, (each for each in others if may_be_limb(each, person)), person)
        finder = self.focused_on(person, others)
        for guess in guesses:
            for pose, square in finder._looks(guess):
                if self._share_on(pose.joints[:33][pose.joints[:33, 3] >= VISIBLE], with_limbs) >= _FITTING:
                    yield pose.joints, *self._refined(person, others, pose, square)

    def _looks(self, square: Square, retries: int = 2) -> Iterator[tuple[Pose, Square]]:
        """Yield the poses in a square and in those that the network proposes instead, the most accurate first.

        It was trained on squares that are aligned with the spine, and misplaces limbs in others.
        """
        if (pose := self.pose(square)).confidence > 0.5:
            proposed = proposed_square(pose.joints)
            more = self._looks(proposed, retries - 1) if retries else ()
            is_aligned = proposed.distance(square) < _ALIGNED
            yield from chain([(pose, square)], more) if is_aligned else chain(more, [(pose, square)])

    def focused_on(self, person: Detection, others: Sequence[Detection]) -> Finder:
        """The finder for an image in which somebody's neighbours are faint. The pose network expects one person."""
        # For somebody who is seen only in part, it would make up the rest where the neighbours were.
        if not (shows_legs(person) and person.score >= _CLEAR and max(person.cells.shape) >= _LARGE * min(self.grid)):
            return self
        box = grown(person.box, max(person.cells.shape) // 2, self.grid) or person.box
        near = [each.within(box) for each in others if has_values(each.cells, HEAD).any()]  # or it may be a limb
        if not (mask := np.any([has_values(each, range(1, FRINGE)) for each in near], 0)).any():
            return self
        image, (left, top, right, bottom) = self.image.copy(), (round(self.scale * each) for each in box)
        inside = image[top:bottom, left:right]
        fading = imaging.resize_map(imaging.smooth(mask * np.float32(_FADED), 1.5), inside.shape)
        cv2.blendLinear(cv2.add(np.zeros_like(inside), cv2.mean(inside)), inside, fading, 1 - fading, inside)
        return replace(self, image=image)

    def with_hand_again(self, people: Sequence[Detection], last: Float32Array) -> list[Detection]:
        """Look for a hand where it just was, at (21, 4), and give it to the person on whom it lies."""
        hand = self._hand(square_of_hand(last, 2 * size_of_hand(last)), _FOLLOWED)
        if hand is None or any(is_same_hand(hand, other) for each in people for other in each.hands):
            return [*people]
        owner = max(people, key=lambda each: self._share_on(hand, each), default=None)
        is_theirs = owner is not None and len(owner.hands) < 2 and self._share_on(hand, owner) >= _FITTING
        return [with_more_hands(each, [hand], self.grid[1]) if each is owner and is_theirs else each for each in people]

    def with_missed_hands(self, people: Sequence[Detection]) -> list[Detection]:
        """Look for fingers wherever the parts show a large hand that has none."""
        people = [*people]
        for index, person in enumerate(people):
            for square in squares_of_parts(person, self.grid):
                known = [hand for each in people for hand in each.hands]
                is_known = any(np.linalg.norm(each[:, :2].mean(0) - square.centre) < square.side / 3 for each in known)
                if is_known or len(people[index].hands) > 1 or square.side * self.scale < 2.5 * _HAND_SIZE:
                    continue
                hand = self._hand(square, _FOLLOWED)
                is_new = hand is not None and not any(is_same_hand(hand, each) for each in known)
                if hand is not None and is_new and self._share_on(hand, person) >= _FITTING:
                    people[index] = with_more_hands(people[index], [hand], self.grid[1])
        return people

    def _add_hands(self, keypoints: Float32Array, person: Detection, hands: Sequence[Float32Array]) -> None:
        """Set the hands that are known, and look for the others."""
        squares = dict(
            squares_at_wrists(keypoints) if keypoints[BODY].any() else enumerate(squares_of_parts(person, self.grid))
        )
        _set_hands(keypoints, hands, self.grid[1])
        for side, square in squares.items():
            if square.side * self.scale >= 2.5 * _HAND_SIZE and not keypoints[HANDS[side]].any():
                hand, other = self._hand(square), keypoints[HANDS[1 - side]]
                is_own = hand is not None and not (other.any() and is_same_hand(hand, other))
                if hand is not None and is_own and self._share_on(hand, person, round(size_of_hand(hand))) >= _FITTING:
                    keypoints[HANDS[side]] = hand

    def _enlarged(self, square: Square) -> Square:
        centre = np.asarray((square.centre + 0.5) * self.scale - 0.5, np.float32)
        return Square(centre, square.side * self.scale, square.angle)

    def _reduced(self, points: Float32Array) -> Float32Array:
        return np.asarray((points + 0.5) / self.scale - 0.5, np.float32)

    def _share_on(self, points: Float32Array, person: Detection, room: int = 2) -> float:
        """The share of those of the points (n, 2 or more) that are in the frame that lie on a mask, or near it."""
        inside = points[((points[:, :2] >= 0) & (points[:, :2] < self.grid[::-1])).all(1), :2].astype(int).tolist()
        near = [person.within((x - room, y - room, x + room + 1, y + room + 1)).any() for x, y in inside]
        return float(np.mean(near)) if near else 0.0

    def _refined(
        self, person: Detection, others: Sequence[Detection], pose: Pose, square: Square
    ) -> tuple[Detection, float]:
        """Somebody with the finer silhouette of the pose network, and its IoU. What it leaves out stays covered."""
        box = grown(person.box, round(0.1 * max(person.cells.shape)), self.grid) or person.box
        cells, matrix = person.within(box), square.matrix(len(pose.silhouette))
        matrix[:, 2] -= box[:2]
        own = (cells > 0) & (cells != FRINGE)
        finer = cv2.warpAffine(pose.silhouette, matrix, cells.shape[::-1], borderValue=0.5)
        mixed = 0.75 * finer + 0.25 * imaging.smooth(own.astype(np.float32), 1.5) > 0.5
        for other in others:
            mixed &= own | ~other.silhouette_in(box)
        iou = (mixed & own).sum() / (mixed | own).sum()
        # It refines the outline. It knows neither wide clothes nor close-ups, so it takes nothing from the inside.
        mixed |= imaging.distance_transform(own) > 0.04 * np.sqrt(own.sum())
        parts = imaging.nearest_values(cells * own) * mixed
        if (cells == _LEG_PART).sum() < _LEGS * own.sum() and body_of(pose.joints)[ANKLE:, 2].max() < VISIBLE:
            below = parts[imaging.box_of(own, 2)[0].stop :]  # it continues a trunk through the table in front of it
            below[(below > 0) & ~np.isin(below, [*HEAD, _HAND_PART])] = FRINGE
        found = cropped(parts, box, person.score)
        return (person, 0.0) if found is None else (united(person.as_fringe(), found), iou)

    def _with_face(self, head: Head) -> Head:
        """A head of the pose network, with the finer estimate from its face if that can be seen."""
        if head.ahead_z > 0.3 or 2 * head.radius * self.scale < FACE_SIZE:
            return head
        face = self._face(self._enlarged(square_of_head(head)))
        finer = head if face is None else head_of_face(face)
        return finer if np.dot(finer[3:5], head[3:5]) > 0 else head  # the network can turn a small face over

    def _face(self, square: Square) -> Float32Array | None:
        """The landmarks (468, 3) of the face in a square of the image; None if there is none."""
        for _ in range(2):
            face, confidence = self.estimator.face(self.image, square)
            square = square_of_face(face)
        return self._reduced(face) if confidence > 0.5 else None

    def _hand(self, square: Square, least: float = 0.6) -> Float32Array | None:
        """The keypoints (21, 4) of the hand in a square; None if there is none. A poor square is corrected."""
        first, best = square, None
        for _ in range(3):
            points, confidence = self.estimator.hand(self.image, self._enlarged(square))
            hand, depth = np.hsplit(self._reduced(points), [2])
            last, square = square, square_of_hand(hand, 0.55 * first.side)
            if last is first and 0.02 < confidence < _SURE_HAND:
                continue
            is_near = np.linalg.norm(square.centre - first.centre) < 0.4 * first.side
            if not is_near or confidence < (least if best is None else _SURE_HAND):
                break
            best = np.column_stack([hand, np.ones(len(hand), np.float32), depth])
            if square.distance(last) < _ALIGNED:
                break
        return best


def body_of(joints: Float32Array) -> Float32Array:
    """The keypoints (22, 4) among `Pose.joints`."""
    return joints[FACE_JOINTS:33, [0, 1, 3, 2]]


def shows_legs(person: Detection) -> bool:
    """Whether so much of a silhouette is leg that it is probably that of a whole body."""
    return bool((person.cells == _LEG_PART).sum() >= _LEGS * person.silhouette.sum())


def may_be_limb(piece: Detection, person: Detection) -> bool:
    """Whether a detection is much smaller than somebody, and has neither joints nor a face."""
    is_small = np.count_nonzero(piece.cells) < 0.4 * np.count_nonzero(person.cells)
    return bool(is_small) and piece.head is None and not piece.has_joints


def with_more_hands(person: Detection, hands: Sequence[Float32Array], width: int) -> Detection:
    """Somebody with further hands (21, 4); with two at most. width: of the grid."""
    keypoints = np.zeros((len(KEYPOINTS), 4), np.float32)
    keypoints[BODY] = 0 if person.keypoints is None else person.keypoints[BODY]
    _set_hands(
        keypoints,
        [*person.hands, *(new for new in hands if not any(is_same_hand(new, own) for own in person.hands))],
        width,
    )
    return replace(person, keypoints=keypoints if keypoints.any() else None)


def _set_hands(keypoints: Float32Array, hands: Sequence[Float32Array], width: int) -> None:
    """Give each hand to the nearest wrist. Without joints, the left hand is the one that is further left."""
    wrists = keypoints[WRIST : WRIST + 2, :2] if keypoints[BODY].any() else np.array([[0, 0], [width, 0]])
    distances = np.linalg.norm(np.reshape([hand[0, :2] for hand in hands], (-1, 1, 2)) - wrists, axis=2)
    for index, side in best_pairs(-(distances**2)):
        keypoints[HANDS[side]] = hands[index]


def is_same_hand(hand: Float32Array, other: Float32Array) -> bool:
    """Whether the landmarks (21, 4) of two hands are about in the same places."""
    return distance_of_hands(hand, other) < 0.6


def _is_in_proportion(joints: Float32Array, face: Head | None, hands: Sequence[Float32Array]) -> bool:
    """Whether a body fits its face and hands. In close-ups, the pose network makes up small or inverted ones."""
    reach = reach_of(joints)
    is_above = face is not None and (joints[HIP:KNEE, :2].mean(0) - face[:2]) @ face[3:5] < -3.5 * face.radius
    fits_face = face is None or (_REACH[0] < reach / face.radius < _REACH[1] and not is_above)
    return fits_face and all(size_of_hand(hand) < 0.8 * reach for hand in hands)


def with_true_legs(joints: Float32Array, person: Detection, grid: tuple[int, int]) -> Float32Array:
    """Joints (22, 4) whose legs count as unseen where the silhouette goes on beyond them, or leaves the frame."""
    joints, reach = joints.copy(), reach_of(joints)
    legs = points_of(person.cells[::2, ::2] == _LEG_PART, replace(person, left=0, top=0)) * 2 + person.box[:2]
    bones = np.linspace(joints[HIP:HEEL, :2], joints[KNEE:TOE, :2], 4).reshape(-1, 1, 2)
    if len(legs) and (np.linalg.norm(bones - legs, axis=2).min(0) > 0.6 * reach).mean() > 0.25:
        joints[KNEE:, 2] = 0
    if person.box[3] >= grid[0] - 1:
        joints[ANKLE:, 2] *= joints[ANKLE:, 1] < grid[0] - 0.6 * reach
    return joints
