"""DINOv2's second opinion on landmarks. The pose network takes backs for fronts, and makes up arms that it cannot see.

It decides only what is drawn. Arms that it rejects stay covered, see `Detection.doubted`.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from functools import cache

import numpy as np

from .._core.types import Float32Array, UInt8Array
from ..networks.landmarks import POSE_PIXELS, Square
from ..networks.probes import Probe
from ..scene.keypoints import AHEAD, ELBOW, FAINT, HANDS, HIP, VISIBLE, WRIST, Head, reach_of, unit
from ..scene.scene import PERSON, Detection
from .heads import with_head
from .landmarks import Finder, body_of
from .plausibility import has_face, with_outstanding_head
from .squares import square_of_body, square_of_bust, square_of_forearm
from .turns import with_yaw

_MOST = 12  # people in a frame who are judged, the largest first
CROP, _RADIUS, _REACH = 196, 3.5, 14  # in pixels: the side of a crop, and the least head and upper arm that get one
_SEEN, _SURE = 1.0, 3.5  # logits of a head from which its turn counts, and from which it needs no landmarks
_PRIOR = -0.9  # the logit of being turned away, for a crop that tells nothing
_DOUBT = -2.8, -1.0  # logits between which a forearm comes to be believed
_BETTER, _MISSED = 1.0, 2.5  # logits from which one replaces an unlikely one, and overrules a low confidence
_HINT, _FOUND = 0.15, 0.75  # the least of those confidences, and what it then becomes
_APART = 0.45  # upper arms from which two joints are not the same
_SIDES = 9.0, 6.5  # of the squares for other poses, in upper arms
Prober = Callable[[Probe, UInt8Array], list[float]]  # see `PersonClassifier.probe`
_Look = Callable[[Probe, Square], list[float]]


def verified(found: Sequence[Detection], probe: Prober, finder: Finder) -> list[Detection]:
    """The detections of a frame after a look at heads and forearms."""

    def look(name: Probe, square: Square) -> list[float]:
        return probe(name, finder.crop(square, CROP))

    people, changed = [each for each in found if each.label == PERSON], dict[Detection, Detection]()
    for person in sorted(people, key=lambda each: -each.cells.size)[:_MOST]:
        others = [each for each in people if each is not person]
        changed[person] = with_turn(_with_arms(person, others, look, finder), probe, finder)
    return [changed.get(each, each) for each in found]


def with_turn(person: Detection, probe: Prober, finder: Finder) -> Detection:
    """Somebody with the turn of their head. Faces tell small turns, the face detector profiles, and DINOv2 backs."""
    guess = with_outstanding_head(with_head(person)).head
    if guess is None or (head := Head(*guess.tolist())).radius * finder.scale < _RADIUS:
        return person
    yaw = finder.yaw_at(head)
    if has_face(person):
        return person if yaw is None else replace(person, head=np.array(head.towards_profile(yaw), np.float32))
    if yaw is not None:
        person = with_yaw(person, yaw) if head.eyes >= 0 else person
        return replace(person, turn=np.array(head.with_yaw(yaw)[AHEAD], np.float32))
    is_head, right, away = probe("bust", finder.crop(square_of_bust(head), CROP))
    if is_head < (_SURE if person.head is None else _SEEN):
        return person
    # The less certain DINOv2 is, the shorter its vector.
    across, rightwards = np.tanh(right), unit(np.array([head.down_y, -head.down_x]))
    seen = np.r_[across * rightwards, np.tanh((away - _PRIOR) / 1.5) * np.sqrt(1 - across**2)]
    return replace(person, turn=seen.astype(np.float32))


def _with_arms(person: Detection, others: Sequence[Detection], look: _Look, finder: Finder) -> Detection:
    """Somebody with the likeliest arms, whose wrists are as certain as DINOv2 is of them. Fingers need no proof."""
    if not person.has_joints or (reach := reach_of(keypoints := np.array(person.keypoints))) * finder.scale < _REACH:
        return person
    original = keypoints.copy()
    poses = cache(lambda: _other_poses(original, finder))

    def logit_of(arm: Float32Array) -> float:
        return look("forearm", square_of_forearm(arm[1, :2], arm[2, :2], reach))[0]

    def is_free(arm: Float32Array, side: int) -> bool:
        """Whether an arm is neither their other one, nor that of a neighbour. The probe would confirm these too."""
        x, y = arm[1:3, :2].mean(0).astype(int).tolist()
        is_theirs = any(each.silhouette_in((x, y, x + 1, y + 1)) for each in others)
        return not is_theirs and bool(np.linalg.norm((arm[2] - keypoints[WRIST + 1 - side])[:2]) > _APART * reach)

    for side, hand in enumerate(HANDS):
        arm = keypoints[side:HIP:2]
        if keypoints[hand].any() or arm[2, 2] < _HINT or not _is_in_frame(arm, finder):
            continue
        if arm[2, 2] < VISIBLE:
            arm[1:3, 2] = arm[1:3, 2].clip(_FOUND if is_free(arm, side) and logit_of(arm) > _MISSED else 0)
        elif (logit := logit_of(arm)) < 0:
            arms = (each for each in _arms_at(arm[0], poses(), reach) if _is_in_frame(each, finder))
            better = (each for each in arms if is_free(each, side) and logit_of(each) > _BETTER)
            arm[2, 2] = min(arm[2, 2], np.interp(logit, _DOUBT, (FAINT, 1)))
            arm[1:] = next(better, arm)[1:]
            person = person if np.array_equal(keypoints, original) else replace(person, doubted=original)
    return replace(person, keypoints=keypoints)


def _is_in_frame(arm: Float32Array, finder: Finder) -> bool:
    return bool(((arm[2, :2] >= 0) & (arm[2, :2] < finder.grid[::-1])).all())


def _other_poses(joints: Float32Array, finder: Finder) -> list[Float32Array]:
    """The joints (22, 4) of the same body in a mirror, and from nearer. The pose network errs differently there."""
    whole, near = (square_of_body(joints, side) for side in _SIDES)
    mirrored = (finder.pose_in(finder.crop(each, POSE_PIXELS), each, in_mirror=True) for each in (whole, near))
    return [body_of(each.joints) for each in (*mirrored, finder.pose(near))]


def _arms_at(shoulder: Float32Array, poses: Iterable[Float32Array], reach: float) -> Iterator[Float32Array]:
    """Yield the arm (6, 4) of each pose that begins at a shoulder (4,), if its wrist is seen."""
    for joints in poses:
        distances = np.linalg.norm((joints[:ELBOW] - shoulder)[:, :2], axis=1)
        arm = joints[distances.argmin() : HIP : 2]
        if distances.min() < _APART * reach and arm[2, 2] >= VISIBLE:
            yield arm + np.array([0, 0, 0, shoulder[3] - arm[0, 3]], np.float32)
