"""Checks arms and legs against the silhouette. The confidence of the pose network says little about them.

A limb is real if it explains a piece of the silhouette that nothing else does. It is made up if it lies where
nobody is. Lengths are in upper arms. Whatever is moved or doubted stays covered, see `corrected`.
"""

from collections.abc import Sequence
from dataclasses import replace
from functools import reduce

import cv2
import numpy as np

from .. import imaging
from .._core.types import BODY_PARTS, Float32Array, Mask
from ..scene.keypoints import (
    ANKLE,
    BODY,
    CLEAR,
    ELBOW,
    FAINT,
    HANDS,
    HIP,
    KNEE,
    LIMBS,
    SHOULDER,
    VISIBLE,
    WRIST,
    reach_of,
)
from ..scene.scene import HEAD, Detection, Keyframe, has_values, intersection, shared_cells, united
from .bodies import TRUNK
from .landmarks import shows_legs
from .plausibility import corrected, share_beyond_bones

_HAND, _ARM, _LEG = (1 + BODY_PARTS.index(name) for name in ("hand", "arm", "leg"))
_ARMS, _LEGS = (np.add(each, [[0], [1]]) for each in ((SHOULDER, ELBOW, WRIST), (HIP, KNEE, ANKLE)))
_REACH = 6  # least length of an upper arm, in cells
_FLESH = 0.7, 0.5  # widths of what the outline of a trunk explains, and of what a limb does
_FOREARM, _THIGH, _SHIN = 0.45, 1.0, 0.85  # least lengths for a confirmation; a shorter bone fits anywhere
_ON_ARM, _ON_LEG = 0.6, 0.8  # least shares of bones that lie on their piece
_SAMPLES = 10  # points along a bone
_LIKELY = 0.6, 0.3  # least confidences of the elbow and the wrist of an arm that protrudes
_BEYOND = 0.12  # largest share of the legs that is far from all bones; with more, both may lie on one leg
_STRETCHED = 1.3, 2.2  # least distances from a shoulder to its wrist, and from a hip to its ankle
_STUNTED = 0.5  # length of a crumpled leg, at most, relative to the other
_ROOM = 0.15  # around a forearm, within which somebody must be
_STRIDE = 2.0  # by which a limb that is only interpolated may be misplaced
_BAGGY = 0.65  # distance from a leg up to which a free piece may be the rest of wide trousers
_SWING, _CALF = 0.6, 0.15  # radians by which the bones of a leg may be turned, and the radius of its shin
_FOUND = 0.35  # by which smoothing moves a wrist that was found
_OFF = 6.0  # cost of an arm's distance from its body, relative to that of moving it


def with_checked_limbs(keyframe: Keyframe) -> Keyframe:
    """Confirm, move or doubt the limbs of everybody who is large enough."""

    def checked(person: Detection) -> Detection:
        if not person.has_joints or reach_of(np.array(person.keypoints)) < _REACH:
            return person
        person = _without_made_up_arms(_without_stunted_leg(person, keyframe.grid), keyframe)
        confidences = np.array(person.keypoints)[_LEGS[:, 1:], 2].sum(1)
        for leg in _LEGS[confidences.argsort()]:  # of two on one piece, the less likely one moves
            person = _with_leg_in_place(person, leg, keyframe)
        return _with_confirmed(person, keyframe.grid)

    return replace(keyframe, detections=tuple(map(checked, keyframe.detections)))


def with_arms_in_place(keyframe: Keyframe, original: Keyframe) -> Keyframe:
    """An arm that is kept through a gap is drawn on its body, not where nobody is. Without it, it would blink.

    original: the keyframe before smoothing. An arm that was found in it stays, as silhouettes miss many.
    """
    joints = (np.array(each.keypoints)[WRIST : WRIST + 2] for each in original.detections if each.has_joints)
    found = [wrist[:2] for each in joints for wrist in each if wrist[2] >= VISIBLE]

    def checked(person: Detection) -> Detection:
        if not person.has_joints or (reach := reach_of(keypoints := np.array(person.keypoints))) < _REACH:
            return person
        for side, hand in enumerate(HANDS if person.silhouette.any() else ()):
            elbow, wrist, _, knuckle, _ = keypoints[LIMBS[side]]
            is_plain = wrist[2] > FAINT and keypoints[hand.start, 2] < VISIBLE
            is_guess = is_plain and all(np.hypot(*(wrist[:2] - each)) > _FOUND * reach for each in found)
            bones = np.array([[elbow, wrist], [wrist, knuckle]])
            if is_guess and any(_is_on_nobody(each, keyframe, round(_ROOM * reach)) for each in bones):
                keypoints[LIMBS[side], :2] = _tucked(keypoints, side, person)
        return corrected(person, keypoints, keyframe.grid)

    return replace(keyframe, detections=tuple(map(checked, keyframe.detections)))


def _tucked(keypoints: Float32Array, side: int, person: Detection) -> Float32Array:
    """The x and y (5, 2) of an arm from its elbow on, with its bones turned as little as puts it on a silhouette."""
    shoulder, elbow, *hand = keypoints[side:HIP:2, :2] @ (1, 1j)
    turns = np.outer((1, 0.6), np.exp(1j * np.linspace(-np.pi / 2, np.pi / 2, 17))).ravel()  # in depth too
    upper, lower = (each.reshape(-1, 1) for each in np.meshgrid(turns, turns))
    arms = shoulder + upper * (elbow - shoulder) + lower * (np.r_[elbow, hand] - elbow)
    room = min(round(reach := reach_of(keypoints)), max(person.cells.shape))
    around = replace(person, left=person.left - room, top=person.top - room, cells=np.pad(person.cells, room))
    nearness = (1 - imaging.distance_transform(~around.silhouette) / reach).clip(0)
    fits = _values_at(np.linspace(arms[:, 0], arms[:, 2:4].mean(1), _SAMPLES), nearness, around).mean(0)
    best = arms[np.argmax(_OFF * fits - abs(arms - np.r_[elbow, hand])[:, :2].mean(1) / reach)]
    return np.column_stack([best.real, best.imag])


def is_stretched_out(person: Detection, limb: Sequence[int], grid: tuple[int, int]) -> bool:
    """Whether one of `LIMBS` is straight, and lies on a piece of the silhouette of its own, as in a jab or a kick."""
    keypoints, joints = np.array(person.keypoints), np.array([limb[0] - 2, *limb[:2]])
    is_on = _values_at(_along(keypoints[joints[1:]], grid), _unexplained(person, keypoints, joints), person)
    return bool(_length(keypoints, joints[::2]) >= _STRETCHED[limb[0] >= HIP] and is_on.sum() > _ON_ARM * len(is_on))


def protruding_arms(person: Detection, grid: tuple[int, int]) -> Mask:
    """(2,), whether each elbow is seen, and leads to a forearm on a piece of the silhouette of its own."""
    found, keypoints = np.zeros(2, bool), np.array(person.keypoints)
    for side, arm in enumerate(_ARMS if person.has_joints and reach_of(keypoints) >= _REACH else ()):
        if (keypoints[arm[1:], 2] >= _LIKELY).all() and _length(keypoints, arm[1:]) >= _FOREARM:
            free = person.cells * _unexplained(person, keypoints, arm)
            parts = _values_at(_along(keypoints[arm[1:]], grid), free, person)
            found[side] = np.count_nonzero(parts) >= _ON_ARM * _SAMPLES and np.isin(parts, (_HAND, _ARM)).any()
    return found


def with_limbs_in_group(person: Detection, people: Sequence[Detection], grid: tuple[int, int]) -> Detection:
    """Somebody whose joints are only interpolated, moved sideways: the trunk onto their own, limbs onto their group.

    Feet come together and arms wrap around, so the last stride or reach would stick out of the group.
    """
    others = [each for each in people if each.number not in (0, person.number) and shared_cells(each, person)]
    if not (others and person.has_joints and shows_legs(person)):
        return person
    keypoints, group = np.array(person.keypoints), reduce(united, others, person)
    depths, reach = imaging.distance_transform(np.pad(group.silhouette, 1))[1:-1, 1:-1], reach_of(keypoints)
    shifts = np.array(sorted(np.linspace(-_STRIDE, _STRIDE, 61) * reach, key=abs))
    trunk = person.silhouette & ~has_values(person.cells, HEAD)
    own = imaging.distance_transform(np.pad(trunk, 1))[1:-1, 1:-1]
    for half in (np.s_[:HIP], np.s_[HIP : BODY.stop]) if not person.hands else ():
        places = complex(*keypoints[half][:2, :2].mean(0)) + shifts[abs(shifts) <= reach]
        keypoints[half, 0] += shifts[_values_at(places, own, person).clip(max=_FLESH[0] / 2 * reach).argmax()]
    for middle, *ends in (each for each in LIMBS if each[0] >= HIP or not keypoints[HANDS[each[0] % 2]].any()):
        for joints in ([middle], ends):
            places = complex(*keypoints[joints, :2].mean(0)) + shifts
            keypoints[joints, 0] += shifts[(_values_at(places, depths, group) > _CALF / 2 * reach).argmax()]
    return corrected(person, keypoints, grid)


def _without_stunted_leg(person: Detection, grid: tuple[int, int]) -> Detection:
    """A leg that the network has crumpled is mostly hidden behind the other. Its foot would grow out of the hip."""
    keypoints = np.array(person.keypoints)
    short, long = sorted(_LEGS, key=lambda each: _length(keypoints, each))
    if keypoints[long[2], 2] < VISIBLE or _length(keypoints, short) >= _STUNTED * _length(keypoints, long):
        return person
    is_on = _values_at(_along(keypoints[short[1:]], grid), _unexplained(person, keypoints, short), person)
    if is_on.sum() >= _ON_LEG * _SAMPLES and _length(keypoints, short[1:]) >= _SHIN:  # its thigh points at the camera
        return person
    keypoints[short[1] : BODY.stop : 2] = keypoints[long[1] : BODY.stop : 2]
    return corrected(person, keypoints, grid)


def _with_leg_in_place(person: Detection, leg: np.ndarray, keyframe: Keyframe) -> Detection:
    """Turn a leg that lies on nobody or on the other onto a free one in the silhouette. Figures have two."""
    reach = reach_of(keypoints := np.array(person.keypoints))
    if keypoints[leg[2], 2] < VISIBLE or not len(shin := _along(keypoints[leg[1:]], keyframe.grid)):
        return person
    if _values_at(shin, rest := _unexplained(person, keypoints, leg), person).mean() >= 0.5:
        return person
    (hip, knee, ankle), turns = keypoints[leg, :2] @ (1, 1j), np.exp(1j * np.linspace(-_SWING, _SWING, 13))
    knees = np.repeat(hip + (knee - hip) * turns, len(turns))
    ankles = knees + np.tile((ankle - knee) * turns, len(turns))
    free = np.pad(rest & (person.cells == _LEG), 1)
    depths = (imaging.distance_transform(free)[1:-1, 1:-1] / (_CALF * reach)).clip(max=1)
    fits = _values_at(np.linspace(knees, ankles, 10), depths, person).mean(0)
    best = np.argmax(fits - 0.05 * (abs(knees - knee) + abs(ankles - ankle)) / reach)
    shifts = np.array([knees[best] - knee, *[ankles[best] - ankle] * 3])
    is_astray = abs(shifts).max() > _BAGGY * reach or _is_on_nobody(keypoints[leg[1:]], keyframe, 0)
    if fits[best] < _ON_LEG or not is_astray:
        return person
    keypoints[leg[1] : BODY.stop : 2, :2] += np.column_stack([shifts.real, shifts.imag])
    return corrected(person, keypoints, keyframe.grid)


def _without_made_up_arms(person: Detection, keyframe: Keyframe) -> Detection:
    """Arms with fingers need no proof."""
    keypoints = np.array(person.keypoints)
    room = round(_ROOM * reach_of(keypoints))
    for arm in (each for each, hand in zip(_ARMS, HANDS, strict=True) if keypoints[hand.start, 2] < VISIBLE):
        if _is_on_nobody(keypoints[arm[1:]], keyframe, room):
            keypoints[arm[2], 2] = min(keypoints[arm[2], 2], FAINT)
    return corrected(person, keypoints, keyframe.grid)


def _is_on_nobody(bone: Float32Array, keyframe: Keyframe, room: int) -> bool:
    """Whether most of a bone (2, 4) is more than so many cells from everybody. Neighbours often get one's limbs."""
    cells = ((round(each.real), round(each.imag)) for each in _along(bone, keyframe.grid)[::-2])
    boxes = ((x - room, y - room, x + room + 1, y + room + 1) for x, y in cells)
    near = (
        (each.silhouette_in(box).any() for each in keyframe.detections if intersection(each.box, box)) for box in boxes
    )
    is_near = [*map(any, near)]
    return 2 * sum(is_near) < len(is_near)


def _with_confirmed(person: Detection, grid: tuple[int, int]) -> Detection:
    """The silhouette overrules earlier doubts, such as that about a foot at the edge of the frame."""
    keypoints = np.array(person.keypoints)

    def share_on(mask: Mask, bone: np.ndarray, least: float) -> float:
        is_on = _values_at(_along(keypoints[bone], grid), mask, person)
        return float(is_on.mean()) if len(is_on) and _length(keypoints, bone) >= least else 0.0

    legs, is_leg = [each for each in _LEGS if keypoints[each[1:], 2].min() < CLEAR], person.cells == _LEG
    for leg in legs if legs and share_beyond_bones(person, [_LEG]) < _BEYOND else ():
        if min(share_on(person.silhouette, leg[:2], _THIGH), share_on(is_leg, leg[1:], _SHIN)) >= _ON_LEG:
            keypoints[leg[1:], 2] = keypoints[leg[1:], 2].clip(CLEAR)
    arms = (each for each in _ARMS if keypoints[each[2], 2] < CLEAR)
    for arm in sorted(arms, key=lambda each: -keypoints[each[2], 2]):  # of two on one piece, the likelier gets it
        if share_on(_unexplained(person, keypoints, arm), arm[1:], _FOREARM) >= _ON_ARM:
            keypoints[arm[1:], 2] = keypoints[arm[1:], 2].clip(CLEAR)
    return replace(person, keypoints=keypoints)


def _unexplained(person: Detection, keypoints: Float32Array, limb: np.ndarray) -> Mask:
    """The silhouette (h, w) without head and trunk, and without the limbs that are seen, apart from one."""
    points, reach = np.rint(keypoints[:, :2] - person.box[:2]).astype(np.int32), min(reach_of(keypoints), 9_999)
    rest = (person.silhouette & ~has_values(person.cells, HEAD)).view(np.uint8)
    others = [points[each] for each in (*_ARMS, *_LEGS) if each[2] != limb[2] and keypoints[each[2], 2] >= VISIBLE]
    cv2.fillConvexPoly(rest, trunk := cv2.convexHull(points[TRUNK]), 0)
    cv2.polylines(rest, [trunk], True, 0, round(_FLESH[0] * reach))
    cv2.polylines(rest, others, False, 0, round(_FLESH[1] * reach))
    return rest.view(bool)


def _length(keypoints: Float32Array, joints: np.ndarray) -> float:
    return float(np.linalg.norm(np.diff(keypoints[joints, :2], axis=0), axis=1).sum()) / reach_of(keypoints)


def _along(bone: Float32Array, grid: tuple[int, int]) -> np.ndarray:
    """The points x + iy of a bone (2, 4) that are in the frame; none if hardly any of it is."""
    points = np.linspace(bone[0, :2], bone[1, :2], _SAMPLES)
    is_inside = ((points >= 0) & (points + 1 < grid[::-1])).all(1)
    return np.asarray(points[is_inside & (is_inside.sum() >= 3)] @ (1, 1j))


def _values_at(points: np.ndarray, values: np.ndarray, person: Detection) -> np.ndarray:
    """The values of a map (h, w) of somebody's box at points x + iy; 0 outside it."""
    cells, (height, width) = np.rint(points - complex(*person.box[:2])), values.shape
    rows, columns = cells.imag.clip(-1, height).astype(int), cells.real.clip(-1, width).astype(int)
    return np.asarray(np.pad(values, (0, 1))[rows, columns])
