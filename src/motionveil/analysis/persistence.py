"""Decides along each track when it has joints, limbs and a head. What is real persists, and moves with the body.

Networks are as confident of what they make up as of what they see. But what they make up differs from one keyframe to
the next, and explains little of the silhouette.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import pairwise, product
from typing import NamedTuple

import cv2
import numpy as np

from .._core.types import BODY_PARTS, Float32Array, Mask
from ..scene.context import with_context
from ..scene.keypoints import (
    ANKLE,
    BODY,
    CLEAR,
    ELBOW,
    FAINT,
    HANDS,
    HIP,
    KEYPOINTS,
    KNEE,
    SHOULDER,
    UPPER_ARM,
    VISIBLE,
    WRIST,
    Head,
    is_mirrored,
    mirrored,
    reach_of,
    unit,
    with_sides_of,
)
from ..scene.motion import flow_at, is_small, shift_of
from ..scene.scene import FRINGE, HEAD, Detection, Keyframe, shared_cells
from .following import followed
from .heads import FACE_SIZE
from .landmarks import shows_legs
from .limbs import protruding_arms, with_limbs_in_group
from .people import is_cut_off
from .plausibility import (
    has_face,
    has_loose_head,
    may_have_body,
    may_lose_head,
    share_beyond_bones,
    share_under,
    with_covered,
    with_former_head,
    within_frame,
    without_joints,
)
from .tuning import INSTANT, NOISE, Tuning

_CONTEXT = 2.0  # seconds before and after
_EMBRACE = 3.5  # the same for gaps in a hug
_SLIP = 0.15, 0.45  # of shoulders against their body, in upper arms: up to which they are borne out, and from which not
_UNEXPLAINED = 0.1, 0.25  # the same limits for the share of a torso that is far from all bones
_HEAD_GROWTH = 1.8  # factor by which two estimates of the size of a head may differ
_SIZE_SECONDS = 1.5  # before and after, over which they are averaged
_ROLL = 0.7  # least cosine of the angle between them
_TWITCH = 35.0  # degrees of tilt, or half those of a turn, from which a head is far from another
_LEAP = 0.75  # the same for its place, in its radii
_AFAR = 3.0  # radii by which a step of a head does not exceed twice the next one
_HAIR = 0.1  # least share of a head that the segmenter calls hair, if it is seen from behind
_MISSED, _ALONE = -0.6, 0.2  # the evidence of a landmark that is not found, and of one with none to compare it to
_SHOULDERS = 0.5  # at most, that of joints without any limb
_OUTLINE = 0.45  # that of a head that only the parts show; they take a dark shoulder for one, for up to a second
_PROTRUDING = 3.0  # that of an arm that sticks out of a body, which hides it for the rest of a stride
_CLOSE_UP = 0.15  # length of an upper arm, relative to the height of the frame, from which its hand should be found
_EDGE = 0.25  # upper arms from the lower edge, within which an elbow may as well lie beyond it
_NECK = 2.3  # usual distance from the centre of a head to between the shoulders, at most, in its radii
_STAYING = 0.8  # largest move of somebody who stays, relative to the root of their area
_TORSO, _LEG = (1 + BODY_PARTS.index(name) for name in ("torso", "leg"))
_LIMBS = [WRIST, WRIST + 1, KNEE, KNEE + 1, ANKLE, ANKLE + 1]


class _Witness(NamedTuple):
    """Somebody in a keyframe, which stands for some seconds. evidence: from -1 against a landmark, to 1 in favour."""

    time: float
    seconds: float
    person: Detection
    centre: Float32Array  # of the silhouette
    grid: tuple[int, int]
    is_mirrored: bool  # whether left and right have been exchanged an odd number of times so far
    others: Sequence[Detection]  # in the same keyframe
    since: float  # the time from which they were seen in every keyframe
    travel: float  # cells by which the picture has moved at their place since then
    evidence: float = 0.0
    near: Sequence[Keyframe] = ()  # known only to the witness who is being decided on
    protruding: Sequence[bool] = False, False  # see `protruding_arms`; known only to `with_lasting_limbs`


class _Weighed(NamedTuple):
    time: float
    keyframe: Keyframe
    witnesses: dict[int, _Witness]  # by track


_Weigh = Callable[[_Witness, _Witness | None, Keyframe], float]  # the evidence, given the witness before
_Decide = Callable[[Sequence[_Witness], int, float], Detection]  # given a track, and see `holds`


def persistent(keyframes: Iterable[Keyframe], tuning: Tuning) -> Iterator[Keyframe]:
    """Yield keyframes without joints and heads that come and go. No mask changes."""
    # Joints come first, as the heads of false ones must not count.
    keyframes = _decided(_weighed(keyframes, _for_joints, tuning), _with_lasting_joints, tuning)
    return _decided(_weighed(keyframes, _for_head, tuning), _with_lasting_head, tuning)


def bridged(keyframes: Iterable[Keyframe], tuning: Tuning) -> Iterator[Keyframe]:
    """Yield keyframes without short gaps in joints and heads. It follows smoothing."""
    for _ in range(2):  # bridging a long gap can leave a short one, where a mask is poor
        keyframes = _decided(_weighed(keyframes, None, tuning), _bridged, tuning, _EMBRACE)
    return iter(keyframes)


def unblinking(keyframes: Iterable[Keyframe], tuning: Tuning) -> Iterator[Keyframe]:
    """Yield bridged keyframes in which no limb or face vanishes, and no head twitches, for an instant."""
    return _decided(_weighed(keyframes, None, tuning), _unblinking, tuning)


def with_lasting_limbs(keyframes: Iterable[Keyframe], tuning: Tuning) -> Iterator[Keyframe]:
    """Yield keyframes whose limbs last again. It follows the votes, which judge each keyframe on its own."""
    return _decided(map(_with_protruding_arms, _weighed(keyframes, None, tuning)), _with_final_limbs, tuning)


def _with_protruding_arms(weighed: _Weighed) -> _Weighed:
    found = {
        track: each._replace(protruding=protruding_arms(each.person, each.grid).tolist())
        for track, each in weighed.witnesses.items()
    }
    return weighed._replace(witnesses=found)


def holds(evidence: Sequence[float], index: int, cost: float) -> bool:
    """Whether a state is on at an index, in the sequence of states that gathers the most evidence while it is on.

    Each change of state has a cost. This is the max-sum algorithm for a chain with two states.
    """
    total = evidence[index]
    for side in (evidence[:index], evidence[:index:-1]):
        message = 0.0
        for each in side:
            message = min(max(message + each, -cost), cost)
        total += message
    return total > 0


def _weighed(keyframes: Iterable[Keyframe], weigh: _Weigh | None, tuning: Tuning) -> Iterator[_Weighed]:
    witnesses, time = dict[int, _Witness](), -np.inf
    for keyframe in keyframes:
        time = -np.inf if keyframe.flows is None else time  # the first of a shot repeats nothing, so it counts in full
        seconds = min(max(keyframe.time - time, 1e-3), tuning.keyframe_seconds)
        before, witnesses, time = witnesses, {}, keyframe.time
        for person in keyframe.detections:
            if (moments := cv2.moments(person.silhouette.view(np.uint8)))["m00"]:
                centre = np.array([moments["m10"], moments["m01"]]) / moments["m00"] + person.box[:2]
                last = before.get(person.track)
                others = [each for each in keyframe.detections if each is not person]
                way = last.since if last else time, _travel(person, centre, last, keyframe)
                now = _Witness(time, seconds, person, centre, keyframe.grid, _is_mirrored(person, last), others, *way)
                witnesses[person.track] = now._replace(evidence=weigh(now, last, keyframe)) if weigh else now
        yield _Weighed(time, keyframe, witnesses)


def _travel(person: Detection, centre: Float32Array, last: _Witness | None, keyframe: Keyframe) -> float:
    if last is None or keyframe.flows is None:
        return 0.0
    step = centre - last.centre if is_small(person) else shift_of(person, keyframe.flows.sum(0), keyframe.grid)
    return last.travel + float(np.hypot(*step))


def _is_mirrored(person: Detection, last: _Witness | None) -> bool:
    if last is None or last.person.keypoints is None or person.keypoints is None:
        return last is not None and last.is_mirrored
    return last.is_mirrored != is_mirrored(person.keypoints, last.person.keypoints)


def _decided(
    weighed: Iterable[_Weighed], decide: _Decide, tuning: Tuning, seconds: float = _CONTEXT
) -> Iterator[Keyframe]:
    for (_, keyframe, witnesses), near in with_context(weighed, seconds):
        people = {}
        for key, now in witnesses.items():
            track = [each.witnesses[key] for each in near if key in each.witnesses]
            index = [each.person for each in track].index(now.person)
            track[index] = now._replace(near=[each.keyframe for each in near])
            people[now.person] = decide(track, index, tuning.lasting_seconds / 2)
        yield replace(keyframe, detections=tuple(people.get(each, each) for each in keyframe.detections))


def _slip(points: Float32Array, last: Float32Array, shift: Float32Array, keyframe: Keyframe) -> float:
    """The distance in cells of points (n, 2) from their last places that neither flow nor the body's shift explains."""
    moved = points
    for flow in () if keyframe.flows is None else keyframe.flows[::-1]:
        moved = moved + flow_at(flow, moved, keyframe.grid)
    pairs = product((points, moved, points - shift), (last, last[::-1]))
    distance = min(np.linalg.norm(one - two, axis=1).mean() for one, two in pairs)
    return float(distance - NOISE - 0.25 * np.linalg.norm(moved - points, axis=1).mean())


def _for_joints(now: _Witness, last: _Witness | None, keyframe: Keyframe) -> float:
    if (keypoints := now.person.keypoints) is None or not now.person.has_joints:
        # Whoever passes somebody else loses their joints, however true these were.
        return _MISSED / 4 if _is_in_touch(now) else _MISSED
    steadiness = _ALONE
    if last and last.person.keypoints is not None and last.person.has_joints:
        pair = np.s_[HIP:KNEE, :2] if now.person.is_truncated else np.s_[:ELBOW, :2]
        slip = _slip(keypoints[pair], last.person.keypoints[pair], now.centre - last.centre, keyframe) / reach_of(
            keypoints
        )
        steadiness = float(np.interp(slip, _SLIP, (1, _MISSED)))
    if now.person.is_truncated:  # the trunk of such a pose is partly a guess
        return steadiness
    if keypoints[_LIMBS, 2].max() < VISIBLE:  # shoulders can be put under any face
        steadiness = min(steadiness, _SHOULDERS)
    steadiness = min(steadiness, _MISSED / 2) if _has_borrowed_arm(now, keypoints) else steadiness
    return min(steadiness, float(np.interp(share_beyond_bones(now.person, [_TORSO]), _UNEXPLAINED, (1, -1))))


def _has_borrowed_arm(now: _Witness, keypoints: Float32Array) -> bool:
    """Whether an arm lies on somebody else from the shoulder on. The pose network mixes people who touch."""
    for arm in (keypoints[side : WRIST + 2 : 2, :2] for side in (0, 1) if keypoints[WRIST + side, 2] >= VISIBLE):
        points = np.array([0.8 * arm[0] + 0.2 * arm[1], arm[:2].mean(0), arm[1], arm[1:].mean(0)]).astype(int).tolist()
        cells = [(x, y, x + 1, y + 1) for x, y in points]
        is_theirs = (all(other.silhouette_in(each) for each in cells) for other in now.others if other.number)
        if not any(now.person.silhouette_in(each) for each in cells) and any(is_theirs):
            return True
    return False


def _with_lasting_joints(track: Sequence[_Witness], index: int, cost: float) -> Detection:
    if not (person := track[index].person).has_joints:
        return person
    is_outlier = max(each.evidence for each in track[index : index + 2]) <= _MISSED  # it agrees with neither neighbour
    lasts = holds([each.evidence * each.seconds for each in track], index, cost)
    if not lasts or is_outlier:
        # Neighbours that were corrected may have agreed with it.
        if any(each.person.discarded is not None for each in track[max(0, index - 1) : index + 2]):
            person = with_former_head(
                with_covered(person, person.keypoints, None, track[index].grid), person.head, track[index].grid
            )
        return without_joints(person)
    if _is_flipped(track, index) or (person.head is not None and _is_headless(track, index)):  # may be right
        return with_covered(without_joints(person), person.keypoints, person.head, track[index].grid)
    return person


def _bridged(track: Sequence[_Witness], index: int, cost: float) -> Detection:
    """In a short gap, joints and the head lie between those before and after, if that place is covered."""
    person, head = track[index].person, _bridged_head(track, index, cost)
    if gap := _gap(track, index, [each.person.has_joints for each in track], cost):
        moved = [_followed(track[each], track[index]) for each in (gap[0], index, gap[1])]
        first, now, second = _with_same_sides(moved, 1)
        first, second = first[BODY], with_sides_of(second, first)[BODY]
        now[BODY] = first + gap[2] * (second - first)
        now = _under_head(now, moved[0].person, moved[1]) if gap[0] != gap[1] else now
        is_instant = 0 < moved[2].time - moved[0].time < INSTANT  # then it is the mask that is wrong
        fits = _may_be_held(moved[0].person, moved[1]) if gap[0] == gap[1] else _are_poses_alike(first, second)
        posed = with_limbs_in_group(replace(person, keypoints=now), track[index].others, track[index].grid)
        if fits and (is_instant or any(_is_covered(np.array(each)[BODY], person) for each in (now, posed.keypoints))):
            person = posed
    return replace(person, head=None if head is None else np.array(head, np.float32))


def _gap(track: Sequence[_Witness], index: int, is_found: Sequence[bool], cost: float) -> tuple[int, int, float] | None:
    """If something is missing for a short time: the indices before and after, and how much of that time has passed.

    Where somebody comes into view or leaves it, one side must do.
    """
    found = np.flatnonzero(is_found)
    if is_found[index] or not len(found):
        return None
    if 0 < (place := np.searchsorted(found, index)) < len(found):
        before, after = found[place - 1 : place + 1].tolist()
        seconds, is_unbroken = track[after].time - track[before].time, track[before].since == track[after].since
        longest = min(14 * cost, _EMBRACE if is_unbroken else _CONTEXT)
        if seconds < 3 * cost or (seconds < longest and _is_embraced(track[before : after + 1])):
            return (before, after, (track[index].time - track[before].time) / seconds) if seconds else None
    run = [number for number, each in enumerate(track) if each.since == track[index].since]
    if not (known := [each for each in run if is_found[each]]) or known[0] < index < known[-1]:
        return None
    nearest, end = (known[0], run[0]) if index < known[0] else (known[-1], run[-1])
    return (nearest, nearest, 0.0) if abs(track[end].time - track[nearest].time) < 1.5 * cost else None


def _is_embraced(track: Sequence[_Witness]) -> bool:
    """Whether somebody stands in one place, in touch with another. The networks take the two for one, for seconds."""
    travel, size = np.ptp([each.centre for each in track], axis=0).max(), track[0].person.silhouette.sum() ** 0.5
    return bool(travel < _STAYING * size) and all(_is_in_touch(each) for each in track[1:-1])


def _is_in_touch(now: _Witness) -> bool:
    return shows_legs(now.person) and any(shared_cells(now.person, each) for each in now.others if each.number)


def _under_head(keypoints: Float32Array, then: Detection, now: _Witness) -> Float32Array:
    """Interpolated keypoints (64, 4), moved to a head that has left them if they fit there, as in a jump."""
    if then.head is None or now.person.head is None or not has_loose_head(replace(now.person, keypoints=keypoints)):
        return keypoints
    moved = keypoints.copy()
    moved[BODY, :2] += (now.person.head - then.head)[:2] + (np.array(then.keypoints) - keypoints)[:ELBOW, :2].mean(0)
    errors = [share_beyond_bones(replace(now.person, keypoints=each), range(1, FRINGE)) for each in (moved, keypoints)]
    return moved if errors[0] <= errors[1] else keypoints


def _may_be_held(then: Detection, now: _Witness) -> bool:
    """Whether the joints of one other time lead to somebody's head, and explain their body. They may have moved on."""
    head, posed = now.person.head, replace(now.person, keypoints=then.keypoints)
    if head is None:
        is_in_place = not is_cut_off(now.person, now.grid)
    else:
        is_in_place = bool(np.linalg.norm(np.array(then.keypoints)[:ELBOW, :2].mean(0) - head[:2]) < _NECK * head[2])
    return is_in_place and share_beyond_bones(posed, [_TORSO, _LEG]) < _UNEXPLAINED[1]


def _are_poses_alike(first: Float32Array, second: Float32Array) -> bool:
    """Whether joints (22, 4) can be interpolated. Between poses that differ much, they would collapse."""
    one, two = (each[:, :2] - each[:, :2].mean(0) for each in (first, second))
    return bool(np.linalg.norm(one - two) < 0.4 * np.linalg.norm(one + two))


def _is_covered(joints: Float32Array, person: Detection) -> bool:
    seen = joints[joints[:, 2] >= VISIBLE, :2].astype(int).tolist()
    covered = sum(person.within((x - 2, y - 2, x + 3, y + 3)).any() for x, y in seen)
    return bool(covered > 0.6 * len(seen))


def _unblinking(track: Sequence[_Witness], index: int, cost: float) -> Detection:
    person, former = track[index].person, None
    head = None if person.head is None else _with_lasting_face(track, index, cost)
    if head is not None and not has_face(person):
        head = _without_leap(found := _without_twitch(head, track, index), track, index)
        former = None if head is found else person.head
    if head is not None and not (has_face(person) and head.radius > FACE_SIZE):
        head = head._replace(radius=_lasting_radius(track, index))
    person = _with_bridged_arms(_with_lasting_limbs(track, index, cost), track, index, cost)
    person = person if former is None else with_covered(person, None, former, track[index].grid)
    return replace(person, head=None if head is None else np.array(head, np.float32))


def _lasting_radius(track: Sequence[_Witness], index: int) -> float:
    """Heads do not swell and shrink, but their estimates do. The interquartile mean of their radii around a time.

    The period is symmetric, so that the head of somebody who approaches grows in time.
    """
    now, seen = track[index].time, [each for each in track if each.person.head is not None]
    reach = min(_SIZE_SECONDS, now - seen[0].time, seen[-1].time - now) + 1e-3
    times, radii = [each.time for each in seen], [_head_of(each).radius for each in seen]
    return float(np.sort(np.interp(now + np.linspace(-reach, reach, 25), times, radii))[6:-6].mean())


def _with_lasting_limbs(track: Sequence[_Witness], index: int, cost: float) -> Detection:
    """Limbs that are found only now and then are covered, but not drawn. Those that are missed for a moment stay."""
    if (person := track[index].person).keypoints is None or not person.has_joints:
        return person
    keypoints, points = person.keypoints.copy(), _with_same_sides(track, index)
    seconds, has_joints = np.array([each.seconds for each in track]), points[:, BODY].any((1, 2))
    has_hands = points[:, [hand.start for hand in HANDS], 2] >= VISIBLE
    evidence = (4 * (points[:, _LIMBS, 2] - VISIBLE)).clip(-1, 1)
    evidence[:, 2:4] = np.maximum(evidence[:, 2:4], evidence[:, 4:])  # a knee behind the other still leads to its foot
    protrudes = [each.protruding[:: 1 if each.is_mirrored == track[index].is_mirrored else -1] for each in track]
    evidence[:, :2] = np.where(protrudes, _PROTRUDING, evidence[:, :2])
    is_beyond = _enters_from_below(points, person, track[index].grid[0])
    evidence[:, :2] = np.where(has_hands, evidence[:, :2].clip(1), np.where(is_beyond, -1, evidence[:, :2]))
    for joint, each in zip(_LIMBS, evidence.T * seconds * has_joints, strict=True):
        seen = keypoints[joint, 2]
        keypoints[joint, 2] = max(seen, CLEAR) if holds(each.tolist(), index, cost) else min(seen, FAINT)
    return replace(person, keypoints=keypoints)


def _enters_from_below(points: Float32Array, person: Detection, rows: int) -> Mask:
    """(n, 2), the forearms of a track (n, 64, 4) that enter a close-up from below. Without hands, they are guesses.

    The pose network shrinks a body to fit it into the frame, so the head tells its least size.
    """
    own, least = np.array(person.keypoints), 0 if person.head is None else UPPER_ARM * Head(*person.head).radius
    arms, reach = (points[:, ELBOW:WRIST, :2] - points[:, :ELBOW, :2]) @ (1, 1j), max(reach_of(own), least)
    elbows = points[:, :ELBOW, 1] + arms.imag * np.maximum(1, least / (abs(arms) + 1))
    hips = own[:ELBOW, 1] + (own[HIP:KNEE, 1] - own[:ELBOW, 1]) * reach / reach_of(own)
    return np.asarray((reach > _CLOSE_UP * rows and hips.min() > rows) & (elbows > rows - _EDGE * reach))


def _with_final_limbs(track: Sequence[_Witness], index: int, cost: float) -> Detection:
    """Like `_with_lasting_limbs`, and without the fingers of arms that do not last. They would bring these back."""
    if not (person := track[index].person).has_joints:
        return person
    keypoints = np.array(_with_lasting_limbs(track, index, cost).keypoints)
    for hand in (each for side, each in enumerate(HANDS) if keypoints[WRIST + side, 2] < VISIBLE):
        keypoints[hand, 2] = keypoints[hand, 2].clip(max=FAINT)
    return person.drawn_with(keypoints)


def _with_bridged_arms(person: Detection, track: Sequence[_Witness], index: int, cost: float) -> Detection:
    """An arm that is doubted for a moment is between its places before and after."""
    if person.doubted is None or not person.has_joints:
        return person
    keypoints, points = np.array(person.keypoints), _with_same_sides(track, index)
    for side in (side for side in (0, 1) if points[index, HANDS[side].start, 2] < VISIBLE):
        if gap := _gap(track, index, (points[:, WRIST + side, 2] >= VISIBLE).tolist(), cost):
            one, two = (points[each, side:HIP:2] - points[each, side] for each in gap[:2])
            keypoints[side:HIP:2, [0, 1, 3]] = (keypoints[side] + one + gap[2] * (two - one))[:, [0, 1, 3]]
    return replace(person, keypoints=keypoints)


def _with_same_sides(track: Sequence[_Witness], index: int) -> Float32Array:
    """The keypoints (n, 64, 4) of a track, with left and right as they are at an index; zeros where there are none."""
    points = np.zeros((len(track), len(KEYPOINTS), 4), np.float32)
    for each, witness in zip(points, track, strict=True):
        if (own := witness.person.keypoints) is not None:
            each[:] = own if witness.is_mirrored == track[index].is_mirrored else mirrored(own)
    return points


def _bridged_head(track: Sequence[_Witness], index: int, cost: float) -> Head | None:
    """See `_bridged`."""
    if not (gap := _gap(track, index, [each.person.head is not None for each in track], cost)):
        return None if track[index].person.head is None else _head_of(track[index])
    before, after = (_followed(track[each], track[index]) for each in gap[:2])
    first, second = _head_of(before), _head_of(after)
    head = Head(*(one + gap[2] * (two - one) for one, two in zip(first, second, strict=True)))
    head = head._replace(eyes=1 if min(first.eyes, second.eyes) >= 0 else -1)
    if gap[0] == gap[1]:
        is_own = share_under(head, track[index].person, grid=track[index].grid) > 0.5
        return head if is_own and not _is_taken(before, track[index]) else None
    # If a mask lacks the head only for an instant, it is the mask that is wrong.
    is_covered = share_under(head, track[index].person, range(1, FRINGE + 1), track[index].grid) > 0.25
    fits = after.time - before.time < INSTANT or is_covered
    return head if fits and _are_alike(first, second) else None


def _with_lasting_face(track: Sequence[_Witness], index: int, cost: float) -> Head:
    """Somebody's head. If only its outline is known for a moment, it keeps its face and its turn."""
    head, has_eyes = (
        _head_of(track[index]),
        [each.person.head is not None and _head_of(each).eyes >= 0 for each in track],
    )
    gap = _gap(track, index, has_eyes, cost)
    return Head(*head[:5], *_head_of(track[gap[0]])[5:8]) if gap else head


def _without_twitch(head: Head, track: Sequence[_Witness], index: int) -> Head:
    """A head that is tilted and turned alike just before and after is not far from that in between."""
    near = [(each.time - track[index].time, _head_of(each)) for each in track if each.person.head is not None]
    before, after = ([each for time, each in near if 0 < side * time < INSTANT] for side in (-1, 1))

    def angle(one: Head, two: Head) -> float:
        """The larger of the tilt and half the turn between two heads, in degrees."""
        tilt, turn = (unit(np.array(one[each])) @ unit(np.array(two[each])) for each in (np.s_[3:5], np.s_[5:8]))
        return float((np.degrees(np.arccos(np.clip([tilt, turn], -1, 1))) / (1, 2)).max())

    for one, two in product(before[::-1], after):
        if min(angle(head, one), angle(head, two)) < _TWITCH:
            break
        if angle(one, two) < _TWITCH:
            return Head._make([*head[:3], *np.add(one[3:8], two[3:8]) / 2, *head[8:]])
    return head


def _without_leap(head: Head, track: Sequence[_Witness], index: int) -> Head | None:
    """A head does not leap from its way for an instant, unless a body with joints does too.

    Without joints, it does not come from afar either: the mask has passed to somebody else.
    """
    now, near = track[index], [each for each in track[max(0, index - 1) : index + 2] if each.person.head is not None]
    if len(near) == 2 and not now.person.has_joints:
        onwards = track[index :: 1 if near[0] is now else -1][:3]
        return None if _is_from_afar([_head_of(each) for each in onwards if each.person.head is not None]) else head
    if len(near) < 3 or near[2].time - near[0].time > 2 * INSTANT:
        return head
    places = np.array([_head_of(each)[:2] for each in near])
    on_body = places - [each.centre * now.person.has_joints for each in near]
    for one, here, two in (places / head.radius, on_body / head.radius):
        if not max(np.hypot(*(one - two)), _LEAP) < min(np.hypot(*(here - one)), np.hypot(*(here - two))):
            return head
    x, y = (float(np.interp(near[1].time, [near[0].time, near[2].time], each)) for each in places[::2].T)
    return head._replace(x=x, y=y)


def _is_from_afar(heads: Sequence[Head]) -> bool:
    """Whether the first of three heads is much farther from the second than their pace explains."""
    steps = [np.hypot(one.x - two.x, one.y - two.y) for one, two in pairwise(heads)]
    return len(steps) == 2 and bool(steps[0] > 2 * steps[1] + _AFAR * heads[0].radius)


def _is_headless(track: Sequence[_Witness], index: int) -> bool:
    """Whether somebody reaches the top of the frame without a face, and far more often than not has no head in it."""
    balance = sum(each.seconds * (each.person.is_truncated - 2 * (each.person.head is not None)) for each in track)
    person, grid = track[index].person, track[index].grid
    is_likely = person.is_truncated or (balance > 0 and person.top <= 0 and may_lose_head(person, grid))
    return is_likely and not any(has_face(each.person) for each in track)


def _is_flipped(track: Sequence[_Witness], index: int) -> bool:
    """Whether a trunk points the other way just before and just after. Nobody turns over for an instant."""

    def trunk(witness: _Witness) -> Float32Array:
        points = np.array(witness.person.keypoints)[:, :2]
        return np.asarray(points[HIP : HIP + 2].sum(0) - points[SHOULDER : SHOULDER + 2].sum(0))

    now, sides = track[index], (track[:index][::-1], track[index + 1 :])
    near = (next((each for each in side if each.person.has_joints), now) for side in sides)
    return all(abs(each.time - now.time) < 2 * INSTANT and trunk(each) @ trunk(now) < 0 for each in near)


def _for_head(now: _Witness, last: _Witness | None, keyframe: Keyframe) -> float:
    if (head := now.person.head) is None:
        return _MISSED / 2
    if now.person.has_joints:
        return 1.0
    if last is None or (before := last.person.head) is None:
        return _ALONE
    if Head(*head).eyes < 0 and (now.person.is_assumed or last.person.is_assumed):  # a copy confirms no guess
        return _ALONE
    slip = _slip(head[None, :2], before[None, :2], now.centre - last.centre, keyframe)
    if slip < min(head[2], before[2]) and _are_alike(Head(*head), Head(*before)):
        return 1.0 if Head(*head).eyes >= 0 else _OUTLINE
    return _MISSED


def _are_alike(head: Head, other: Head) -> bool:
    """Whether two heads have about the same size, and are the same way up."""
    return 1 / _HEAD_GROWTH < head.radius / other.radius < _HEAD_GROWTH and np.dot(head[3:5], other[3:5]) > _ROLL


def _with_lasting_head(track: Sequence[_Witness], index: int, cost: float) -> Detection:
    """A head keeps its size, its turn and its place on the body, until better evidence says otherwise."""
    now, evidence = track[index], [each.evidence * each.seconds for each in track]
    if _is_headless(track, index):
        return replace(with_covered(now.person, None, now.person.head, now.grid), head=None)
    own = None if now.person.head is None else Head(*now.person.head)
    is_steady = len(track) == 1 or any(each.evidence > _ALONE for each in track[index : index + 2])
    if own and own.eyes >= 0 and is_steady:
        return now.person
    lasts = holds(evidence, index, cost)
    nearest = sorted((each for each in track if each.evidence > _ALONE), key=lambda each: abs(each.time - now.time))
    known = next((each for each in nearest if _head_of(each).eyes >= 0), None)
    if known and not has_face(now.person) and _is_taken(known, now):
        return replace(now.person, head=None)
    # From the best to the worst: a face, the head that landmarks showed at another time, and guesses from the parts.
    heads = [own if has_face(now.person) and own and (not known or _are_alike(own, _head_of(known))) else None]
    heads += [known and _carried(known, now, own if is_steady else None)]
    if lasts:
        guesses = filter(None, [own if is_steady else None, *(_carried(each, now, None) for each in nearest[:1])])
        heads += [each for each in guesses if each.eyes >= 0 or _is_credible(each, known, track)]
    head = next(filter(None, heads), None)
    is_loose = own is not None and lasts and not may_have_body(own, now.person, now.grid)
    may_be_real = head is None and (is_loose or (is_steady and not lasts))
    person = with_former_head(now.person, now.person.head if may_be_real else None, now.grid)
    return within_frame(replace(person, head=None if head is None else np.array(head, np.float32)))


def _is_credible(guess: Head, known: _Witness | None, track: Sequence[_Witness]) -> bool:
    """Whether a head from the parts has its usual size. If no face is known, it needs a body, and hair if large."""
    heads = [(_head_of(each), each.person) for each in ([known] if known else track) if each.person.head is not None]
    if not 1 / _HEAD_GROWTH < guess.radius / np.median([head.radius for head, _ in heads]) < _HEAD_GROWTH:
        return False
    has_hair = (share_under(head, person, HEAD[:1]) > _HAIR for head, person in heads)
    has_body = 2 * sum(may_have_body(head, person, track[0].grid) for head, person in heads) >= len(heads)
    return bool(known) or (has_body and (guess.radius <= FACE_SIZE or any(has_hair)))


def _is_taken(then: _Witness, now: _Witness) -> bool:
    """Whether somebody has stayed, and another figure has a face where theirs was. It is theirs, or it hides theirs."""
    head = _head_of(then)
    faces = (Head(*each.head.tolist()) for each in now.others if each.number and each.head is not None)
    is_there = any(each.eyes >= 0 and np.hypot(each.x - head.x, each.y - head.y) < head.radius for each in faces)
    return is_there and bool(np.linalg.norm(now.centre - then.centre) < 3 * head.radius)


def _head_of(witness: _Witness) -> Head:
    return Head(*np.array(witness.person.head).tolist())


def _followed(then: _Witness, now: _Witness) -> _Witness:
    return then._replace(person=followed(then.person, then.time, now.time, now.near))


def _carried(then: _Witness, now: _Witness, guess: Head | None) -> Head | None:
    """The head of another time: where flow takes it, in the place of a guess, or else in its old place on the body."""
    head, person = _head_of(then), now.person.as_drawn()
    head = head._replace(eyes=1 if head.eyes >= 0 else -1, mouth=0)

    def fits(each: Head) -> bool:
        return share_under(each, person, HEAD, now.grid) > 0.25 and share_under(each, person, grid=now.grid) > 0.6

    here = _followed(then, now)
    if here.person is not then.person and fits(moved := Head(*_head_of(here)[:2], *head[2:])):
        return moved
    # A head that is farther away than the picture has moved is something else, to which the mask has passed.
    travel = abs(now.travel - then.travel) if now.since == then.since else np.inf
    reach = 2 * (head.radius if head.radius > _CLOSE_UP * now.grid[0] else head.radius + travel)
    if guess and _are_alike(guess, head) and np.hypot(guess.x - head.x, guess.y - head.y) < reach:
        return head._replace(x=guess.x, y=guess.y)
    x, y = head[:2] + (now.centre - then.centre) * (np.linalg.norm(now.centre - then.centre) < reach)
    head = max(head, head._replace(x=x, y=y), key=lambda each: share_under(each, person, HEAD))
    return head if fits(head) else None
