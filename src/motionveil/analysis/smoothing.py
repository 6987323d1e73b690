"""Smooths silhouettes and landmarks over a track: nothing comes and goes or trembles, and a head keeps its owner."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import reduce
from itertools import compress, starmap

import cv2
import numpy as np

from .._core.concurrency import fork
from .._core.types import Float32Array, Mask
from ..scene.bones import hand_between
from ..scene.context import with_context
from ..scene.keypoints import BODY, HANDS, KEYPOINTS, VISIBLE, WRIST, Head, reach_of, size_of_hand, unit, with_sides_of
from ..scene.motion import displacements, grown, is_small, moved, step_between
from ..scene.scene import (
    FRINGE,
    HEAD,
    PERSON,
    Detection,
    Keyframe,
    cropped,
    intersection,
    shared_cells,
    slices,
    united,
    whole,
)
from .bodies import GROWTH
from .doubles import without_double_hands
from .embraces import with_wrapped_arms, without_borrowed_arms
from .enclosure import without_enclosed
from .exits import with_exits
from .expressions import with_steady_faces
from .fingers import with_found_hands, with_lasting_fingers, without_stray_hands, without_unfitting_hands
from .following import followed
from .hand_tracks import with_tracked_hands
from .limbs import with_arms_in_place, with_checked_limbs, with_limbs_in_group
from .persistence import bridged, persistent, unblinking, with_lasting_limbs
from .plausibility import (
    has_face,
    may_have_body,
    plausible,
    share_under,
    with_fitting_joints,
    with_former_head,
    with_heads_apart,
)
from .poles import with_poles
from .props import with_props
from .recovery import with_recovered_limbs
from .remains import with_remains
from .sightings import sightings, with_steady_depths
from .slivers import with_slivers_of, without_slivers
from .spikes import SPIKE_SECONDS, without_spikes
from .spins import with_spins
from .tuning import CERTAIN, INSTANT, NOISE, Tuning
from .turns import turned
from .votes import voted
from .votes.voters import is_drawn

_HAND_AREA = 4.0  # of a hand with its forearm, at most, in squares of the length of its palm
_REACH = 2.1  # keyframes before and after, at their usual distance
_JITTER = 0.05  # of the extent of a group of landmarks: smaller moves are averaged out
_SHRUNK = 1.5  # factor by which the area of somebody must be larger before and after, for parts to be missing
_JUMPS = 0.12, 0.3  # mean share of a silhouette that flow does not explain, from which it is vague, and wholly so
_VAGUE_SECONDS = 1.05  # before and after, over which that mean is taken
_LOST_SECONDS = 1.25  # before and after, within which a piece must have been part of somebody
_SURE = 0.55, 0.72  # scores between which jumps become less likely to be errors, and more likely to be fast limbs
_BUST = 2.0  # area of the least body on which an uncertain head does not float, in squares of its radius
_BARE = 0.8  # vagueness of a steady shape without any landmarks, below those scores
Sample = tuple[float, Float32Array]  # seconds from now, and the values then


def smoothed(keyframes: Iterable[Keyframe], tuning: Tuning, *, is_live: bool = False) -> Iterator[Keyframe]:
    """Yield keyframes whose landmarks last, and agree with those of the same track before and after."""
    complete, others = fork(keyframes)
    refined = _with_guesses(map(without_slivers, others), tuning, is_live=is_live)
    # Side by side, their delays do not add up.
    for keyframe, original in zip(refined, with_steady_faces(complete), strict=True):
        yield replace(with_slivers_of(keyframe, original), faces=original.faces)


def _with_guesses(keyframes: Iterable[Keyframe], tuning: Tuning, *, is_live: bool) -> Iterator[Keyframe]:
    originals, copies = fork(keyframes)
    known = (replace(each, detections=tuple(map(Detection.without_guesses, each.detections))) for each in copies)
    for keyframe, original in zip(_stages(known, tuning, is_live=is_live), originals, strict=True):
        pairs = zip(keyframe.detections, original.detections, strict=True)
        # Guesses get their parts back, so that a head stays covered when only heads are hidden.
        people = (united(old, new) if old.is_glimpse and not new.silhouette.any() else new for new, old in pairs)
        yield replace(keyframe, detections=tuple(map(with_found_hands, people, original.detections, strict=False)))


def _stages(keyframes: Iterable[Keyframe], tuning: Tuning, *, is_live: bool) -> Iterator[Keyframe]:
    seconds = _REACH * tuning.keyframe_seconds
    if is_live:  # the other steps would take ten more seconds
        windows = with_context(turned(plausible(keyframes), tuning, is_live=True), seconds)
        return (_without_flashes(_smoothed(each, near), near) for each, near in windows)
    originals, unsmoothed, views, keyframes = fork(keyframes, 4)
    keyframes = starmap(_without_flashes, with_context(turned(plausible(keyframes), tuning), _LOST_SECONDS))
    keyframes = starmap(_with_lost_pieces, with_context(persistent(keyframes, tuning), _LOST_SECONDS))
    found, keyframes = fork(starmap(_without_dropouts, with_context(keyframes, INSTANT)))
    keyframes = map(with_fitting_joints, starmap(_smoothed, with_context(with_spins(keyframes), seconds)))
    keyframes = map(
        with_recovered_limbs, map(without_double_hands, bridged(keyframes, tuning)), originals, strict=False
    )
    keyframes = unblinking(without_borrowed_arms(map(with_checked_limbs, keyframes)), tuning)
    keyframes = with_tracked_hands(keyframes, found, tuning)
    keyframes = with_lasting_limbs(map(without_stray_hands, voted(keyframes)), tuning)
    keyframes = map(with_arms_in_place, map(with_wrapped_arms, keyframes), unsmoothed, strict=False)
    keyframes = starmap(without_spikes, with_context(keyframes, SPIKE_SECONDS))
    keyframes = starmap(_without_floating_heads, with_context(keyframes, _VAGUE_SECONDS))
    windows = with_context(_with_jumps(keyframes), _VAGUE_SECONDS)
    keyframes = (_with_faces(_with_vagueness(_with_steady_limbs(each, near), near), near) for each, near in windows)
    return with_props(with_exits(with_remains(with_poles(without_enclosed(keyframes))), views), tuning)


def _without_flashes(keyframe: Keyframe, near: Sequence[Keyframe]) -> Keyframe:
    """Nobody appears for an instant within a shot. What does so, and is uncertain, is mostly a shadow or a piece."""

    def is_flash(person: Detection) -> bool:
        drawn = {time: each for time, each in _track_of(person, 0, near) if each.silhouette.any()}
        start = max((each.time for each in near if each.time < keyframe.time and each.time not in drawn), default=None)
        end = min((each.time for each in near if each.time > keyframe.time and each.time not in drawn), default=None)
        if start is None or end is None or any(each.flows is None and start < each.time <= end for each in near):
            return False
        run = {time: each for time, each in drawn.items() if start < time < end}
        is_uncertain = all(each.is_assumed or each.score < CERTAIN for each in run.values())
        return bool(run) and is_uncertain and max(run) - min(run) <= INSTANT / 2

    people = (
        replace(each, is_glimpse=True) if each.number and is_flash(each) else each for each in keyframe.detections
    )
    return replace(keyframe, detections=tuple(people))


def _without_dropouts(keyframe: Keyframe, near: Sequence[Keyframe]) -> Keyframe:
    """Nobody vanishes for an instant. Whoever has a figure just before and after has one now, too."""

    def is_dropout(person: Detection) -> bool:
        drawn = [time for time, each in _track_of(person, keyframe.time, near) if is_drawn(each)]
        start, end = (min((side * time for time in drawn if side * time > 0), default=np.inf) for side in (-1, 1))
        return start + end <= INSTANT

    people = (
        replace(each, is_glimpse=False) if each.is_glimpse and is_dropout(each) else each
        for each in keyframe.detections
    )
    return replace(keyframe, detections=tuple(people))


def _track_of(person: Detection, now: float, keyframes: Iterable[Keyframe]) -> list[tuple[float, Detection]]:
    return [(each.time - now, other) for each in keyframes for other in each.detections if other.track == person.track]


def _with_lost_pieces(keyframe: Keyframe, near: Sequence[Keyframe]) -> Keyframe:
    """People keep what is theirs before and after, if it is a piece of nobody else or, without joints, is still."""
    people, still = [*keyframe.detections], Detection(0, 0, _still(near).view(np.uint8), 0)
    for index, person in enumerate(keyframe.detections):
        if not person.number or person.is_assumed:
            continue
        others = [each for each in keyframe.detections if each is not person and each.label == PERSON]
        pieces = [each for each in others if (each.is_glimpse or not each.number) and not each.is_assumed]
        if not pieces and (person.has_joints or not still.within(person.box)[person.cells == FRINGE].any()):
            continue
        track = [(time, each) for time, each in _track_of(person, keyframe.time, near) if not each.is_assumed]
        before, after = ([each for time, each in track if side * time > 0] for side in (-1, 1))
        if pieces:  # at the ends of a track, one side must do
            before, after = before or after[::-1], after or before[::-1]
        if not (before and after):
            continue
        earlier, later = reduce(united, before[::-1]), reduce(united, after)
        box = earlier.box
        is_theirs = earlier.silhouette & later.silhouette_in(box)
        is_free = still.within(box).view(bool) & (person.within(box) > 0) & (not person.has_joints)
        for other in (each for each in others if intersection(each.box, box)):
            if other in pieces:
                is_free |= other.silhouette_in(box)
            elif other.number:
                is_theirs = is_theirs & ~other.silhouette_in(box)
        people[index] = united(person, cropped(earlier.cells * (is_theirs & is_free), box, 0) or person)
    return replace(keyframe, detections=tuple(people))


def _still(near: Sequence[Keyframe]) -> Mask:
    """The cells that change in none of these keyframes. Single ones amid motion are chance."""
    changed = reduce(np.logical_or, (each.changed for each in near[1:] or near))
    is_one_shot = all(each.flows is not None for each in near[1:] or near)
    return np.asarray(cv2.blur(changed * np.uint8(255), (7, 7)) < 64 * is_one_shot)


def _without_floating_heads(keyframe: Keyframe, near: Sequence[Keyframe]) -> Keyframe:
    """An uncertain head that mostly lacks a body is a plain shape. In a crowd, it may be several people."""

    def floats(person: Detection) -> bool:
        if person.head is None or person.has_joints or person.score >= CERTAIN or has_face(person):
            return False
        return not may_have_body(Head(*person.head), person, keyframe.grid, _BUST)

    def checked(person: Detection) -> Detection:
        if person.head is None or person.has_joints or has_face(person) or person.former_head is not None:
            return person
        track = [each for _, each in _track_of(person, 0, near) if each.head is not None]
        if 2 * sum(map(floats, track)) <= len(track):
            return person
        return replace(with_former_head(person, person.head, keyframe.grid), head=None)

    return replace(keyframe, detections=tuple(map(checked, keyframe.detections)))


def _with_jumps(keyframes: Iterable[Keyframe]) -> Iterator[Keyframe]:
    """Set the vagueness of people to `_jump`, which `_with_vagueness` then averages."""
    before: dict[int, Detection] = {}
    for keyframe in keyframes:
        flow = None if keyframe.flows is None else displacements(keyframe.flows)[0][-1]
        jumps = (
            replace(each, vagueness=_jump(each, before.get(each.track), flow, keyframe.grid))
            for each in keyframe.detections
        )
        yield replace(keyframe, detections=tuple(jumps))
        before = {each.track: each for each in keyframe.detections}


def _jump(person: Detection, last: Detection | None, flow: Float32Array | None, grid: tuple[int, int]) -> float:
    """1 minus the IoU of a silhouette with the last one, in its place or moved by flow; 0 if landmarks bear it out."""
    of_hands = _HAND_AREA * sum(size_of_hand(hand) ** 2 for hand in person.hands)
    if not person.number or person.has_joints or has_face(person) or of_hands > person.silhouette.sum():
        return 0.0
    if last is None or flow is None or not last.silhouette.any():
        return _JUMPS[1]
    now, last = (replace(each, cells=each.as_drawn(is_whole=True).silhouette.view(np.uint8)) for each in (person, last))
    there = last.shifted(*step_between(last, now)) if is_small(now) else moved(last, flow, grid)
    pairs = ((shared_cells(now, each), now.cells.sum() + each.cells.sum()) for each in (last, there))
    return 1 - max(shared / max(1, int(both) - shared) for shared, both in pairs)


def _with_steady_limbs(keyframe: Keyframe, near: Sequence[Keyframe]) -> Keyframe:
    def steadied(person: Detection) -> Detection:
        track = sightings(person, near, near.index(keyframe))
        return with_steady_depths(with_lasting_fingers(person, track), track)

    return replace(
        keyframe, detections=tuple(steadied(each) if each.has_joints else each for each in keyframe.detections)
    )


def _with_vagueness(keyframe: Keyframe, near: Sequence[Keyframe]) -> Keyframe:
    detections = []
    for person in keyframe.detections:
        track = [each for _, each in _track_of(person, keyframe.time, near) if each.silhouette.any()]
        values = [(each.vagueness, each.score, each.head is None and each.keypoints is None) for each in track]
        jump, score, bare = np.mean(values or [(0, 0, False)], 0)
        vagueness = np.interp(jump, _JUMPS, (0, 1)) * np.interp(score, _SURE, (1, 0.45))
        # An uncertain shape with neither head nor limbs may be anything, however steady it is.
        # So may one that has room for a head in the frame: it is mostly several people.
        in_view = float(np.mean([_has_headroom(each, keyframe.grid[1]) for each in track] or 0))
        vagueness = max(vagueness, _BARE * bare * np.interp(score, _SURE, (1, in_view)))
        detections.append(replace(person, vagueness=round(float(vagueness), 2)))
    return replace(keyframe, detections=tuple(detections))


def _has_headroom(person: Detection, width: int) -> bool:
    """Whether a body is upright, and touches neither the top of the frame nor its sides."""
    x, y, columns, rows = cv2.boundingRect(person.silhouette.view(np.uint8))
    room = min(person.top + y, person.left + x, width - person.left - x - columns)
    return not person.is_hand and rows > columns and room > NOISE


def _with_faces(keyframe: Keyframe, near: Sequence[Keyframe]) -> Keyframe:
    """A head that only the parts show gets a face if its turn is mostly known. No other step may rely on that face."""

    def with_face(person: Detection) -> Detection:
        if person.head is None or Head(*person.head).eyes >= 0:
            return person
        track = [(time, each.turn) for time, each in _track_of(person, keyframe.time, near) if not each.is_assumed]
        turns = [np.exp(-abs(time) / INSTANT) * turn for time, turn in track if turn is not None]
        if 3 * len(turns) <= len(track):
            return person
        return replace(person, head=np.array([*person.head[:5], *unit(np.sum(turns, 0)), 1, 0], np.float32))

    return replace(keyframe, detections=tuple(map(with_face, keyframe.detections)))


def _nearest(track: Sequence[tuple[float, Detection]]) -> list[Detection]:
    """The last detection before now and the first after; none unless there are both."""
    before, after = ([each for time, each in track if side * time > 0] for side in (-1, 1))
    return [before[-1], after[0]] if before and after else []


def _smoothed(keyframe: Keyframe, near: Sequence[Keyframe]) -> Keyframe:
    detections, steady, is_still, grid = [], dict[int, Head](), _still(near), keyframe.grid
    for person in keyframe.detections:
        track = _track_of(person, keyframe.time, near)
        person = _with_whole_cover(_with_steady_shape(person, track, is_still), track)
        if all(
            each.track == person.track or not each.number or not shared_cells(each, person)
            for each in keyframe.detections
        ):
            person = _with_whole_body(person, track)
        # A head would make a figure of a guess, even if they have none before and after.
        is_shown = person.silhouette.any() or any(is_drawn(each) for _, each in track)
        if is_shown and (head := _steady_head(track)) is not None:
            has_its_size = person.head is not None and 1 / GROWTH < person.head[2] / head[2] < GROWTH
            is_borne_out = person.has_joints and person.is_recognised and has_its_size
            is_own = person.head is not None and person.head[-2] >= 0 and (is_borne_out or _is_at(person.head, head))
            here = person.head if is_own else _steady_head(_followed(track, keyframe.time, near))
            head = head if here is None else here
            steady[person.track] = Head(*head.tolist())
            track = [(time, each if time else replace(each, head=head)) for time, each in track]
        if not person.has_joints and (person.head is None or any(each.has_joints for _, each in track)):
            track = _followed(track, keyframe.time, near)
        is_bare = all(each.keypoints is None and each.head is None for _, each in track)
        steadied = person if is_bare else _with_doubted_arms(_with_neighbours(person, track), track)
        steadied = without_unfitting_hands(steadied, person)
        detections.append(steadied if person.has_joints else with_limbs_in_group(steadied, keyframe.detections, grid))
    return replace(keyframe, detections=with_heads_apart([_with_own_head(each, steady, grid) for each in detections]))


def _followed(
    track: Sequence[tuple[float, Detection]], now: float, near: Sequence[Keyframe]
) -> list[tuple[float, Detection]]:
    return [(time, followed(each, now + time, now, near)) for time, each in track]


def _with_steady_shape(person: Detection, track: Sequence[tuple[float, Detection]], is_still: Mask) -> Detection:
    """Where nothing changes, what belongs to somebody before and after does so now, and nothing else is drawn."""
    before, after = ([each for time, each in track if side * time > 0 and not each.is_assumed] for side in (-1, 1))
    if person.is_assumed or person.label != PERSON or not (before and after):
        return person
    earlier, later = reduce(united, before[::-1]), reduce(united, after)
    box = grown(united(earlier, person).box, 0, is_still.shape) or person.box
    cells, is_still = np.stack([earlier.within(box), later.within(box)]), is_still[slices(box)]
    is_theirs, now = (cells > 0) & (cells != FRINGE), person.within(box)
    now[is_still & ~is_theirs.any(0) & (now > 0)] = FRINGE
    person = replace(person, left=box[0], top=box[1], cells=now) if now.any() else person
    person = reduce(united, filter(None, [cropped(cells[0] * (is_theirs.all(0) & is_still), box, 0)]), person)
    tight = cropped(person.cells, person.box, 0) or person
    return replace(person, left=tight.left, top=tight.top, cells=tight.cells)


def _with_whole_cover(person: Detection, track: Sequence[tuple[float, Detection]]) -> Detection:
    """Nobody shrinks for a moment. What is theirs just before and after stays covered; all of it, if it is far more."""
    least = _SHRUNK * np.count_nonzero(person.cells)
    larger = [(time, each) for time, each in track if not each.is_assumed and np.count_nonzero(each.cells) > least]
    more = [replace(each.as_fringe(), score=0) for each in _nearest(larger) if not person.is_assumed]
    if (around := _nearest([each for each in track if not each[1].is_assumed])) and not person.is_assumed:
        one, two = around
        shared = cropped((one.silhouette & two.silhouette_in(one.box)) * np.uint8(FRINGE), one.box, 0)
        person = united(person, shared or person)
    return reduce(united, more, person)


def _with_whole_body(person: Detection, track: Sequence[tuple[float, Detection]]) -> Detection:
    """If joints confirm a much larger body before and after, its silhouette is drawn, as far as it is covered now."""
    least = _SHRUNK * np.count_nonzero(person.silhouette)
    larger = [(time, each) for time, each in track if each.has_joints and np.count_nonzero(each.silhouette) > least]
    if person.is_assumed or not _nearest(larger):
        return person
    _, nearest = min(larger, key=lambda each: abs(each[0]))
    if is_small(nearest):  # they move by more than their width, and would be drawn twice
        return person
    return united(person, replace(person, cells=nearest.within(person.box) * (person.cells > 0)))


def _is_at(head: Float32Array, other: Float32Array) -> bool:
    return bool(np.linalg.norm(head[:2] - other[:2]) < other[2])


def _steady_head(track: Sequence[tuple[float, Detection]]) -> Float32Array | None:
    """Where somebody's head is now, if it is in one place before and after, when they are recognised."""
    samples = [(time, each.head) for time, each in track if time and each.head is not None and each.is_recognised]
    samples = [(time, head) for time, head in samples if Head(*head).eyes >= 0]
    usual = np.median([head for _, head in samples], 0) if samples else None
    return _at_present([each for each in samples if usual is not None and _is_at(each[1], usual)], len(track))


def _with_own_head(person: Detection, steady: Mapping[int, Head], grid: tuple[int, int]) -> Detection:
    """A head does not change its owner for a moment: whoever has a steady head has that one, and nobody else's."""
    own, others = steady.get(person.track), [head for track, head in steady.items() if track != person.track]
    if own is None or not others:
        return person
    mine, theirs = _outlines([own], grid), _outlines(others, grid)
    cells = person.cells * ~Detection(0, 0, (theirs & ~mine).view(np.uint8), 0).within(person.box).view(bool)
    face = cropped((mine & ~theirs) * np.uint8(HEAD[-1]), whole(grid), 0)
    return person if face is None else united(replace(person, cells=cells, is_recognised=True), face)


def _outlines(heads: Iterable[Head], grid: tuple[int, int]) -> Mask:
    mask = np.zeros(grid, np.uint8)
    for head in heads:
        angle = np.degrees(np.arctan2(head.down_y, head.down_x))
        cv2.ellipse(mask, (head[:2], (2.5 * head.radius, 2 * head.radius), angle), 1, cv2.FILLED)
    return mask.view(bool)


def _with_neighbours(person: Detection, track: Sequence[tuple[float, Detection]]) -> Detection:
    keypoints = np.zeros((len(KEYPOINTS), 4), np.float32)
    known = [(time, each.keypoints) for time, each in track if each.keypoints is not None]
    _, nearest = min(known, key=lambda each: (not each[1][BODY].any(), abs(each[0])), default=(0, keypoints))
    known = [(time, with_sides_of(values, nearest)) for time, values in known]
    for group in (BODY, *HANDS):
        samples = [(time, values[group]) for time, values in known if values[group].any()]
        if group == BODY and samples:  # nobody changes their size within a second
            sizes = np.log([reach_of(values) for _, values in samples])
            samples = [*compress(samples, abs(sizes - np.median(sizes)) < np.log(GROWTH))]
        if (now := _at_present(samples, len(track), is_hand=group != BODY)) is not None:
            keypoints[group] = _steadied(now, samples, _JITTER * float(np.ptp(now[:, :2], axis=0).max()) + 0.5)
        if now is not None and group != BODY and all(time for time, _ in samples):
            places = keypoints[group, :2], keypoints[group, :2] + _swing(known, WRIST + HANDS.index(group), group)
            keypoints[group, :2] = max(places, key=lambda each: _on_silhouette(each, person))
    samples = [(time, each.head[None]) for time, each in track if each.head is not None]
    with_faces = [(time, values) for time, values in samples if Head(*values[0]).eyes >= 0]
    samples = samples if _at_present(with_faces, len(track)) is None else with_faces
    head = _at_present(samples, len(track))
    if head is not None:
        expression = head[0, -2:]
        head = _steadied(head, samples, 0.25 * float(head[0, 2]))[0]
        head[2], head[-2:] = np.median([values[0, 2] for _, values in samples]), expression
        is_bridged = all(time for time, _ in samples)
        head = head if not is_bridged or share_under(Head(*head.tolist()), person, range(1, FRINGE + 1)) > 0.4 else None
    return replace(person, keypoints=keypoints if keypoints.any() else None, head=head)


def _with_doubted_arms(person: Detection, track: Sequence[tuple[float, Detection]]) -> Detection:
    """Arms that are rejected just before or after would have vouched for faint ones now. So these are covered too."""
    if not person.has_joints or all(each.doubted is None for _, each in track):
        return person
    _, found = min((each for each in track if each[1].has_joints), key=lambda each: abs(each[0]))
    doubted = np.array(found.keypoints if found.doubted is None else found.doubted)
    doubted[WRIST : WRIST + 2, 2] = 1
    return replace(person, doubted=doubted)


def _swing(known: Sequence[Sample], wrist: int, hand: slice) -> Float32Array:
    """The x and y by which a wrist is off the straight way between the keyframes that have its hand; 0 if unknown."""
    samples = [(time, values[wrist]) for time, values in known if values[hand].any() and values[wrist, 2] >= VISIBLE]
    now, between = [values[wrist] for time, values in known if not time], _at_present(samples, 0)
    is_known = between is not None and now and now[0][2] >= VISIBLE
    return (now[0] - between)[:2] if is_known else np.zeros(2, np.float32)


def _on_silhouette(points: Float32Array, person: Detection) -> int:
    """How many points (n, 2) lie on somebody."""
    return sum(bool(person.silhouette_in((x, y, x + 1, y + 1))) for x, y in points.astype(int).tolist())


def _at_present(samples: Sequence[Sample], count: int, *, is_hand: bool = False) -> Float32Array | None:
    """The values now, or between those before and after; None if few of `count` keyframes have any."""
    before, after = [each for each in samples if each[0] <= 0], [each for each in samples if each[0] >= 0]
    if not before or not after or 3 * len(samples) < count:
        return None
    (start, first), (end, second) = before[-1], after[0]
    share = start / (start - end) if end > start else 0
    return hand_between(first, second, share) if is_hand and share else first + np.float32(share) * (second - first)


def _steadied(now: Float32Array, samples: Sequence[Sample], jitter: float) -> Float32Array:
    """A bilateral filter of points (n, 2 or more) over time: only those within about `jitter` cells are averaged."""
    values = np.stack([now, *(each for time, each in samples if time)])
    weights = np.exp(-((values - now)[..., :2] ** 2).sum(2, keepdims=True) / jitter**2)
    return np.asarray((weights * values).sum(0) / weights.sum(0), np.float32)
