"""Drops landmarks that no body can have. Networks make them up for people who overlap, or are cut off by the frame."""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace

import cv2
import numpy as np

from .. import imaging
from .._core.types import BODY_PARTS, Float32Array
from ..scene.keypoints import (
    ANKLE,
    BODY,
    ELBOW,
    FAINT,
    HANDS,
    HIP,
    KNEE,
    SHOULDER,
    VISIBLE,
    WRIST,
    Head,
    reach_of,
    size_of_hand,
)
from ..scene.scene import FRINGE, HEAD, Detection, Keyframe, cropped, has_values, intersection, united, whole
from ..scene.strokes import cover_limbs
from .heads import with_head
from .landmarks import hull_of
from .tuning import NOISE

_HAND = 1 + BODY_PARTS.index("hand")
_BONES = (SHOULDER, HIP), (SHOULDER, ELBOW), (ELBOW, WRIST), (HIP, KNEE), (KNEE, ANKLE)
_FLESH = 0.6  # around bones, in upper arms
_NECK = 3.4  # longest distance from the centre of a head to between the shoulders, in its radii
_AT_WRIST, _ASTRAY = 0.6, 1.6  # distances in upper arms up to which a hand is at a wrist, and from which it is not
_SURE = 0.85  # confidence from which a wrist overrules a hand
_CHIN = 1.2  # distance from the centre of a head, in its radii
_CROWN = 1.6  # width of the top of a head, in its radii
_SMALL = 0.14  # radius of the head of an adult who is seen whole, relative to the root of their area
_ON_PARTS = 0.3  # least share of a head that lies on the parts of one
_ENCLOSED = 0.6  # largest share of a ring around a head that lies on its silhouette
_ABOVE = 0.2  # largest share of that silhouette above its crown


def plausible(keyframes: Iterable[Keyframe]) -> Iterator[Keyframe]:
    """Yield keyframes in which people have a head if their parts show one, and no impossible landmarks."""
    for keyframe in keyframes:
        people = (_in_one_piece(within_frame(with_outstanding_head(with_head(each)))) for each in keyframe.detections)
        yield replace(keyframe, detections=_with_own_hands([*map(_with_free_face, people)], keyframe.grid))


def share_under(
    head: Head, person: Detection, parts: Iterable[int] = range(1, FRINGE), grid: tuple[int, int] | None = None
) -> float:
    """The share of the middle of a head that lies on these parts of somebody. Given a grid, of its cells in that."""
    x, y, reach = round(head.x), round(head.y), round(0.7 * head.radius)
    box = x - reach, y - reach, x + reach + 1, y + reach + 1
    return float(has_values(person.within((grid and intersection(box, whole(grid))) or box), parts).mean())


def share_beyond_bones(person: Detection, parts: Iterable[int]) -> float:
    """The share of these parts of somebody with joints that is far from their head and from all bones."""
    keypoints, step = np.array(person.keypoints), 1 + max(person.cells.shape) // 32
    cells = (np.argwhere(has_values(person.cells[::step, ::step], parts)) * step + (person.top, person.left)) @ (1j, 1)
    starts, ends = ((keypoints[BODY, :2] @ (1, 1j)).reshape(-1, 2)[each // 2] for each in np.transpose(_BONES))
    if keypoints[ANKLE : ANKLE + 2, 2].max() < VISIBLE:  # the hips are a guess then, and the torso may go on
        ends[0] += (ends[0] - starts[0]).mean()
    neck, hips = starts[0].mean(), ends[0].mean()
    head = neck if person.head is None else complex(*person.head[:2])
    bones = np.linspace(np.r_[starts.ravel(), neck, neck], np.r_[ends.ravel(), hips, head], 10).reshape(-1, 1)
    return float((abs(bones - cells).min(0) > _FLESH * reach_of(keypoints) + NOISE).sum() / max(1, len(cells)))


def has_face(person: Detection) -> bool:
    """Whether the face network confirmed somebody's head."""
    return person.head is not None and 0 <= Head(*person.head).eyes < 1


def may_lose_head(person: Detection, grid: tuple[int, int]) -> bool:
    """Whether somebody's head, if any, has no face and lies on their silhouette, where `with_covered` keeps it."""
    return person.head is None or (not has_face(person) and share_under(Head(*person.head), person, grid=grid) > 0.9)


def may_have_body(head: Head, person: Detection, grid: tuple[int, int], least: float = 1.0) -> bool:
    """Whether there is more of somebody than a head, or the rest is below the frame. If not, that head would float.

    least: the area of that rest, in squares of the head's radius.
    """
    rest = person.silhouette & ~has_values(person.cells, HEAD)
    return bool(rest.sum() >= least * head.radius**2 or head.y + _NECK * head.radius > grid[0])


def without_joints(person: Detection) -> Detection:
    """Somebody with their hands alone, and with their head unless it came from the joints."""
    hands = np.array(person.keypoints)
    hands[BODY] = 0
    person = replace(person, keypoints=hands if hands.any() else None, doubted=None)
    return person if has_face(person) else within_frame(with_outstanding_head(with_head(replace(person, head=None))))


def within_frame(person: Detection) -> Detection:
    """Networks put a small head on a trunk that the top of the frame cuts through. The cut is too wide for a crown."""
    if person.head is None or has_face(person) or person.top > 0:
        return person
    head, width = Head(*person.head), person.silhouette[-person.top : 3 - person.top].any(0).sum()
    is_small = head.radius < _SMALL * np.sqrt(person.silhouette.sum())
    if not (is_small and head.y < _NECK * head.radius and width > _CROWN * head.radius):
        return person
    return replace(without_joints(person) if person.has_joints else person, head=None)


def with_outstanding_head(person: Detection) -> Detection:
    """A head that only the parts show must lie on them, and stand out at the top. A dark sleeve does not."""
    if person.head is None or (head := Head(*person.head.tolist())).eyes >= 0:
        return person
    x, y, reach = round(head.x), round(head.y), round(2 * head.radius) + 1
    cells = person.within((x - reach, y - reach, x + reach + 1, y + reach + 1))
    distances = np.hypot(*np.ogrid[-reach : reach + 1, -reach : reach + 1]) / reach
    on_parts = has_values(cells, HEAD)[distances <= 0.5].mean()
    enclosed = has_values(cells, range(1, FRINGE))[(distances > 0.8) & (distances <= 1)].mean()
    above = person.silhouette[: max(0, round(head.y - 1.2 * head.radius) - person.top)].sum()
    is_on_top = above < _ABOVE * person.silhouette.sum()
    return person if on_parts > _ON_PARTS and enclosed < _ENCLOSED and is_on_top else replace(person, head=None)


def _in_one_piece(person: Detection) -> Detection:
    """A head sits on its shoulders."""
    return without_joints(person) if has_loose_head(person) else person


def with_fitting_joints(keyframe: Keyframe) -> Keyframe:
    """Once smoothing has put heads in their places, joints that do not lead to them are covered, but not drawn."""

    def checked(person: Detection) -> Detection:
        if not has_loose_head(person):
            return person
        hands = np.array(person.keypoints)
        hands[BODY] = 0
        person = with_covered(person, person.doubted, None, keyframe.grid)
        return replace(person, keypoints=hands if hands.any() else None, doubted=person.keypoints)

    return replace(keyframe, detections=tuple(map(checked, keyframe.detections)))


def with_covered(
    person: Detection, keypoints: Float32Array | None, head: Float32Array | None, grid: tuple[int, int]
) -> Detection:
    """Somebody whose fringe includes limbs (64, 4) and a head that are given up. These may be right after all."""
    cells = np.zeros(grid, np.uint8)
    if keypoints is not None:
        cover_limbs(cells.view(bool), keypoints, is_doubted=True)
        cells *= FRINGE
        person = person.discarding(keypoints)
    if head is not None:  # on the silhouette, it stays covered if only heads are
        disc = cv2.circle(np.zeros_like(cells), head[:2].astype(int).tolist(), round(1.2 * head[2]), 1, cv2.FILLED) > 0
        cells[disc] = np.where(person.silhouette_in(whole(grid)), HEAD[-1], FRINGE)[disc]
    if (piece := cropped(cells, whole(grid), 0)) is None:
        return person
    both = united(person, piece)
    is_head = (piece.within(both.box) == HEAD[-1]) & ~has_values(both.cells, HEAD)
    return replace(both, cells=np.where(is_head, np.uint8(HEAD[-1]), both.cells))


def with_former_head(person: Detection, head: Float32Array | None, grid: tuple[int, int]) -> Detection:
    """Somebody who keeps a head that is given up covered. Unlike with `with_covered`, no limb there loses its name."""
    if head is None or person.former_head is not None:
        return person
    disc = cv2.circle(np.zeros(grid, np.uint8), head[:2].astype(int).tolist(), round(1.4 * head[2]), FRINGE, cv2.FILLED)
    return replace(united(person, cropped(disc, whole(grid), 0) or person), former_head=head)


def corrected(person: Detection, keypoints: Float32Array, grid: tuple[int, int]) -> Detection:
    """Somebody with other keypoints (64, 4). Their former limbs stay covered."""
    if np.array_equal(keypoints, np.array(person.keypoints)):
        return person
    if person.doubted is None:
        return replace(person, keypoints=keypoints, doubted=person.keypoints)
    return replace(with_covered(person, person.keypoints, None, grid), keypoints=keypoints)


def has_loose_head(person: Detection) -> bool:
    """Whether a head is too far from its shoulders, if both are known."""
    if person.keypoints is None or person.head is None or not person.has_joints:
        return False
    return bool(np.linalg.norm(person.keypoints[SHOULDER:ELBOW, :2].mean(0) - person.head[:2]) > _NECK * person.head[2])


def _with_free_face(person: Detection) -> Detection:
    """The hand network takes faces for fists. A hand that lies on a head, wrist and all, is covered but not drawn."""
    if person.keypoints is None or person.head is None:
        return person
    keypoints = person.keypoints.copy()
    for hand in (keypoints[each] for each in HANDS):
        if np.linalg.norm(hand[0, :2] - person.head[:2]) < _CHIN * Head(*person.head).radius:
            parts = [person.within((x, y, x + 1, y + 1)) for x, y in hand[:, :2].astype(int).tolist()]
            hand[:, 2] = hand[:, 2].clip(max=FAINT if np.isin(parts, HEAD).mean() > 0.9 else 1)
    return replace(person, keypoints=keypoints)


def _with_own_hands(people: Sequence[Detection], grid: tuple[int, int]) -> tuple[Detection, ...]:
    """A hand belongs to the wrist at which it is, not to whom it is in front of. It stays in their cover, too."""
    changed = dict[Detection, Detection]()
    points = {each: each.keypoints.copy() for each in people if each.keypoints is not None}
    wrists = [(each, side) for each in points for side in (0, 1) if points[each][WRIST + side, 2] >= VISIBLE]
    hands = {(each, side): points[each][HANDS[side]].copy() for each in points for side in (0, 1)}
    moves = []
    for (person, side), hand in ((key, each) for key, each in hands.items() if each.any()):
        distances = {
            (each, own): np.linalg.norm(points[each][WRIST + own, :2] - hand[0, :2]) / reach_of(points[each])
            for each, own in wrists
        }
        near = sorted((key for key, each in distances.items() if each < _AT_WRIST), key=lambda key: distances[key])
        is_astray = points[person][WRIST + side, 2] > _SURE and distances[person, side] > _ASTRAY
        # In front of a head, only its landmarks can cover it.
        is_astray = is_astray and not np.isin(person.within(whole(grid))[hull_of(hand, grid)], HEAD).any()
        if is_astray or (near and all(each is not person for each, _ in near)):
            points[person][HANDS[side]] = 0
            for each in (person, *(owner for owner, _ in near[:1])):
                changed[each] = _with_cells_of(hand, changed.get(each, each), grid)
            moves += [(*each, hand) for each in near[:1]]
    for owner, side, hand in moves:
        if not points[owner][HANDS[side]].any():
            points[owner][HANDS[side]] = hand
    found = {each: values for each, values in points.items() if values.any()}
    return tuple(replace(changed.get(each, each), keypoints=found.get(each)) for each in people)


def _with_cells_of(hand: Float32Array, person: Detection, grid: tuple[int, int]) -> Detection:
    """Somebody whose parts include a hand (21, 4), so that it is covered even without landmarks. Their head stays."""
    mask = imaging.distance_transform(~hull_of(hand, grid)) <= 0.22 * size_of_hand(hand)
    if (piece := cropped(mask * np.uint8(_HAND), whole(grid), 0.0)) is None:
        return person
    both = united(person, piece)
    is_hand = (piece.within(both.box) > 0) & ~has_values(both.cells, HEAD)
    return replace(both, cells=np.where(is_hand, np.uint8(_HAND), both.cells))


def with_heads_apart(people: Sequence[Detection]) -> tuple[Detection, ...]:
    """Two heads are not in one place. One that neither a face nor joints confirm gives way to a likelier one."""
    heads, doubles = list[Float32Array](), set[Detection]()
    for each in sorted(people, key=lambda each: (has_face(each), each.has_joints, each.score), reverse=True):
        if (head := each.head) is not None and each.number:
            is_taken = any(np.linalg.norm(head[:2] - other[:2]) < 0.6 * (head[2] + other[2]) for other in heads)
            if is_taken and not (has_face(each) or each.has_joints):
                doubles.add(each)
            else:
                heads.append(head)
    return tuple(replace(each, head=None) if each in doubles else each for each in people)
