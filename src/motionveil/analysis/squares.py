"""Where the landmark networks look. Each needs a square with the place, size and angle that it was trained on."""

from collections.abc import Iterator, Sequence
from itertools import islice

import cv2
import numpy as np

from .. import imaging
from .._core.types import BODY_PARTS, Float32Array, Mask
from ..networks.landmarks import Square
from ..scene.keypoints import ELBOW, HIP, INDEX, PINKY, VISIBLE, WRIST, Head, reach_of, unit
from ..scene.scene import FRINGE, HEAD, Detection, has_values

_TURNED = 0.2  # of the short side, from which parts tell reliably which way is up
_BODY = 22.0  # side of the square around a body, in radii of its head
_FILLED = 0.42  # least share of that side that somebody in close-up should fill
_WHOLE = 0.25  # share of legs from which somebody's outline tells their size better than their face
_HAND, _ARM, _TORSO, _LEG = (1 + BODY_PARTS.index(name) for name in ("hand", "arm", "torso", "leg"))


def body_squares(person: Detection, head: Float32Array, grid: tuple[int, int], face: Head | None) -> list[Square]:
    """Squares in which somebody may be upright, the likeliest first. head: its cells (n, 2)."""
    size, height = max(person.cells.shape), 7.5 * float(np.sqrt(len(head)))
    if face is not None and (person.cells == _LEG).sum() < _WHOLE * person.silhouette.sum():
        # In too small a square, the network folds a whole body into the trunk. In too large a one, it sees no detail.
        height = max(height, min(_BODY * float(face.radius), size / _FILLED))
    upright = Square(np.reshape(person.box, (2, 2)).mean(0), 1.25 * size)
    if not len(head) or size < _TURNED * min(grid):
        return [upright]
    upwards = head.mean(0) - points_of(person.silhouette, person).mean(0)
    angle = float(np.rint(angle_of(upwards) / (np.pi / 2)) * np.pi / 2)
    # The network expects the hips in the middle, even if they are outside the frame.
    cut_off = Square(head.mean(0) + 0.37 * height * np.array([-np.sin(angle), np.cos(angle)]), height, angle)
    is_cut_off = height > (1.15 if not angle and person.box[3] >= grid[0] - 1 else 1.5) * size
    return [cut_off] * is_cut_off + [upright._replace(angle=angle)] + [upright] * (angle != 0)


def square_of_silhouette(person: Detection, room: float = 0.0) -> Square:
    """The upright square around somebody without their fringe. room: further cells along a side."""
    left, top, *size = cv2.boundingRect(person.silhouette.view(np.uint8))
    return Square(np.add((left, top), person.box[:2]) + np.subtract(size, 1) / 2, 1.3 * max(size) + room)


def square_of_head(head: Head) -> Square:
    """The square in which the face of a head probably is."""
    centre = np.array([head.x + 0.4 * head.radius * head.ahead_x, head.y], np.float32)
    return Square(centre, 3.2 * head.radius, angle_of(-np.array(head[3:5])))


def square_of_face(face: Float32Array) -> Square:
    """The square around the landmarks (468, 3) of a face."""
    side = float(1.5 * np.ptp(face[:, :2], axis=0).max())
    return Square(face[:, :2].mean(0), side, angle_of(face[10] - face[152]))


def proposed_square(joints: Float32Array) -> Square:
    """The square in which the pose network would rather look, given `Pose.joints`."""
    hips, upwards = joints[33, :2], joints[34, :2] - joints[33, :2]
    return Square(hips, 2.5 * float(np.linalg.norm(upwards)) + 1, angle_of(upwards))


def square_of_body(joints: Float32Array, side: float) -> Square:
    """The square for the pose network around joints (22 or more, 4). side: in upper arms."""
    hips = joints[HIP : HIP + 2, :2].mean(0)
    return Square(hips, side * reach_of(joints), angle_of(joints[:ELBOW, :2].mean(0) - hips))


def square_of_hand(hand: Float32Array, least: float) -> Square:
    """The square for the landmarks (21, 2 or more) of a hand. least: its shortest side."""
    points = hand[:, :2]
    side = max(2 * float(np.ptp(points, axis=0).max()), least)
    return Square((points.min(0) + points.max(0)) / 2, side, angle_of(points[9] - points[0]))


def square_of_bust(head: Head) -> Square:
    """The square around a head and its shoulders, for the probe of that name."""
    down = unit(np.array(head[3:5], np.float32))
    return Square(head[:2] + 0.6 * head.radius * down, 5 * head.radius, angle_of(-down))


def square_of_forearm(elbow: Float32Array, wrist: Float32Array, reach: float) -> Square:
    """The square for the probe of that name, in which the hand points up. reach: see `reach_of`."""
    return Square(0.9 * wrist + 0.1 * elbow, 2.8 * reach, angle_of(wrist - elbow))


def squares_at_wrists(keypoints: Float32Array) -> Iterator[tuple[int, Square]]:
    """Yield the side and the square of the hand at each wrist, the more visible first."""
    for side in sorted((0, 1), key=lambda side: -keypoints[WRIST + side, 2]):
        elbow, wrist = keypoints[[ELBOW + side, WRIST + side], :2]
        knuckles = keypoints[[PINKY + side, INDEX + side], :2].mean(0)
        if keypoints[WRIST + side, 2] >= VISIBLE / 2:
            yield side, Square(knuckles, 1.25 * reach_of(keypoints), angle_of(knuckles - 0.8 * wrist - 0.2 * elbow))


def squares_of_parts(person: Detection, grid: tuple[int, int]) -> Iterator[Square]:
    """Yield the squares of up to two hands that the parts show, from left to right.

    A hand points away from its arm, or else from the edge at which it enters the frame.
    """
    arms = points_of(person.cells == _ARM, person)
    # Whoever shows neither head nor torso is a hand, whatever the parts say.
    is_lone = has_values(person.cells, [*HEAD, _TORSO]).sum() < 0.1 * person.silhouette.sum()
    parts = [_HAND] if (person.cells == _HAND).any() or not is_lone else range(1, FRINGE)
    hands = [*islice(pieces_of(person, parts), 2)]
    for cells in sorted(hands, key=lambda cells: cells[:, 0].mean()):
        centre, size = cells.mean(0), float(np.sqrt(len(cells)))
        near = arms[np.linalg.norm(arms - centre, axis=1) < 1.5 * size]
        if len(near) < 0.2 * len(cells) and (is_cut := ((cells < 2) | (cells + 2 >= grid[::-1])).any(1)).any():
            near = cells[is_cut]
        yield Square(centre, 2.6 * size, angle_of(centre - near.mean(0)) if len(near) else 0.0)


def angle_of(upwards: Float32Array) -> float:
    """The clockwise angle of a vector (x, y) from the top of the picture."""
    return float(np.arctan2(upwards[0], -upwards[1]))


def points_of(mask: Mask, person: Detection) -> Float32Array:
    """The cells (n, 2), as x and y, of a mask of somebody's box."""
    return np.asarray(np.argwhere(mask)[:, ::-1] + person.box[:2], np.float32)


def pieces_of(person: Detection, parts: Sequence[int]) -> Iterator[Float32Array]:
    """Yield the cells (n, 2), as x and y, of each connected piece of these parts, the largest first."""
    numbers = imaging.components(has_values(person.cells, parts))
    for index in np.argsort(-np.bincount(numbers.ravel())[1:]):
        yield points_of(numbers == index + 1, person)
