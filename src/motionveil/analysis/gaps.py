"""Covers those whom the networks miss, wholly or in part. These functions sweep over keyframes in either order."""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from enum import IntEnum

import numpy as np

from .._core.types import BODY_PARTS, Float32Array, Mask
from ..scene.motion import flow_across, grown, is_small, shift_of, step_between
from ..scene.scene import (
    FRINGE,
    HEAD,
    Detection,
    Keyframe,
    area,
    cropped,
    has_values,
    intersection,
    shared_cells,
    slices,
    united,
    whole,
)
from .people import is_cut_off
from .refinement import Summary, centre_of, gap_at
from .slivers import without_slivers
from .tuning import INDISTINCT, INSTANT, Tuning

_TORSO = 1 + BODY_PARTS.index("torso")
_DISTANT = 0.25  # length, relative to the short side, up to which a passing car can hide somebody at once
_LEAVING = 0.6  # share of their best box below which somebody at the edge of the frame may be on their way out
_RESTING = 0.5  # speed up to which somebody may be at rest, in their lengths per second


@dataclass(frozen=True)
class _Missing:
    """Somebody who is not detected: their last detection and its time, where it is now, and its unchanged cells.

    velocity: theirs before, as x and y in cells per second. was_relit: whether light may have hidden a change.
    """

    seen: Detection
    time: float
    place: Detection
    unchanged: Mask
    velocity: complex = 0j
    was_relit: bool = False


class _Presence(IntEnum):
    """How certain it is that somebody who is missing is still in their place."""

    UNKNOWN = 0  # the place has changed
    POSSIBLE = 1  # it is still in view
    LIKELY = 2  # enough for a cover
    EVIDENT = 3  # enough for a figure


def carried(
    keyframes: Iterable[Keyframe], summaries: Mapping[int, Summary], tuning: Tuning, *, backwards: bool = False
) -> Iterator[Keyframe]:
    """Cover those whom the networks missed, in the keyframes that follow a detection, or that precede it.

    Through a gap, they are followed by flow from both ends, and the straight way between these is covered too.
    Otherwise they are still there while their place is unchanged. backwards: whether keyframes come in reverse order.
    """
    return _with_still_parts(
        _with_missing(keyframes, summaries, tuning, backwards=backwards), tuning, backwards=backwards
    )


def _with_missing(
    keyframes: Iterable[Keyframe], summaries: Mapping[int, Summary], tuning: Tuning, *, backwards: bool
) -> Iterator[Keyframe]:
    missing: dict[int, _Missing] = {}
    before = None
    for keyframe in keyframes:
        later = (before if backwards else keyframe) or keyframe  # it holds what happened between the two
        found = [each for each in keyframe.detections if not each.is_assumed]
        found = [_with_rest(each, missing.get(each.track), later, tuning, backwards=backwards) for each in found]
        seen = {each.track: _sighted(each, keyframe.time, missing.get(each.track)) for each in found}
        missing = {key: each for key, each in missing.items() if key not in seen}
        assumed = {each.track: each for each in keyframe.detections if each.is_assumed}
        flow = flow_across(later, backwards=backwards) if missing else None
        for key, last in [*missing.items()]:
            del missing[key]
            if flow is not None and (now := _followed(last, keyframe, later, flow, summaries.get(key), tuning)):
                missing[key] = now[0]
                gap = gap_at(keyframe.time, summaries.get(key), tuning)
                share = abs(keyframe.time - now[0].time) / (gap[1].time - gap[0].time) if gap else 1.0
                both = _between(now[1], assumed[key], min(share, 1.0)) if key in assumed else now[1]
                assumed[key] = replace(both, is_assumed=True, colours=None).with_landmarks_of(None)
        missing |= seen
        before = keyframe
        yield replace(keyframe, detections=(*found, *assumed.values()))


def _sighted(person: Detection, time: float, last: _Missing | None) -> _Missing:
    """Somebody as they would be if they went missing now. Their velocity is averaged over about an instant."""
    velocity = 0j
    if last is not None and time != last.time:
        step = complex(*step_between(last.seen, person)) / (time - last.time)
        weight = 1 - np.exp(-abs(time - last.time) / INSTANT)
        velocity = last.velocity + weight * (step - last.velocity)
    return _Missing(person, time, person, person.cells > 0, velocity)


def _with_rest(
    person: Detection, last: _Missing | None, later: Keyframe, tuning: Tuning, *, backwards: bool
) -> Detection:
    """Add their last place to somebody who fades or is indistinct: networks see only a part of them."""
    if last is None or later.flows is None:
        return person
    if person.score > INDISTINCT:
        return united(person, last.place.as_fringe()) if later.is_fading else person
    flow, reach = flow_across(later, backwards=backwards), grown(person.box, 2 * max(person.cells.shape), later.grid)
    if flow is None or reach is None:
        return person
    place = last.place.shifted(*shift_of(last.place, flow, later.grid))
    cells, is_head = place.cells.copy(), has_values(place.cells, HEAD)
    # A head or a body that has not moved keeps its parts, so that these stay hidden.
    for part in (is_head, place.silhouette & ~is_head):
        if (part & (_stirred_in(place, later) | ~last.unchanged)).sum() > tuning.sliver * part.sum():
            cells[part] = FRINGE
    own, both = person.within(reach), united(replace(place, cells=cells), person).within(reach)
    rest = cropped(np.where(has_values(own, HEAD), own, both), reach, 0) or person
    return replace(person, left=rest.left, top=rest.top, cells=rest.cells)


def _followed(
    last: _Missing, keyframe: Keyframe, later: Keyframe, flow: Float32Array, summary: Summary | None, tuning: Tuning
) -> tuple[_Missing, Detection] | None:
    """Follow somebody who is missing into a keyframe. Returns what is assumed there too; None if they are gone."""
    gap = gap_at(keyframe.time, summary, tuning)
    place = last.place.shifted(*shift_of(last.place, flow, keyframe.grid))
    if summary is None or intersection(place.box, whole(keyframe.grid)) is None:
        return None
    is_distant = max(place.cells.shape) < _DISTANT * min(keyframe.grid)
    # In a single frame, a car can hide somebody distant, and the rest of somebody can leave the picture.
    is_elusive = is_distant or _is_leaving(last.seen, summary, keyframe.grid, _LEAVING)
    is_single = len(later.times) == 1 and not later.is_fading and not is_elusive
    if is_single and _stirred_in(last.place, later)[place.cells > 0].mean() > tuning.abrupt_share:
        return None  # nothing is carried between unrelated frames
    time = keyframe.time if later.is_fading and gap is None else last.time
    unchanged = last.unchanged & ~_stirred_in(place, later)
    now = replace(last, time=time, place=place, unchanged=unchanged, was_relit=last.was_relit or later.is_relit)
    presence, is_behind = _presence(now, keyframe, summary, tuning), _is_behind(place, keyframe, tuning)
    pause = np.inf if gap is None else gap[1].time - gap[0].time
    is_brief, is_held = pause <= tuning.gap_seconds, abs(keyframe.time - time) <= tuning.hold
    if not (presence >= _Presence.LIKELY or is_brief or is_held or (gap and is_behind)):
        return None
    # What is uncertain is covered, but no figure is made up for it.
    is_evident = not is_behind and presence >= (_Presence.POSSIBLE if is_brief else _Presence.EVIDENT)
    is_evident |= pause <= min(INSTANT, tuning.gap_seconds)  # nobody vanishes for an instant
    assumed = place = replace(_with_named_head(place, last.seen), is_glimpse=place.is_glimpse or not is_evident)
    ways = []
    if gap is not None:  # flow lags behind those who are small and fast
        centres = np.transpose([centre_of(each.box) for each in gap])
        ways.append([np.interp(keyframe.time, [each.time for each in gap], axis) for axis in centres])
    is_recent = abs(keyframe.time - time) <= min(tuning.hold, INSTANT)
    if is_recent and is_elusive and presence == _Presence.UNKNOWN:  # it may follow the car, or stop at the edge
        step = last.velocity * (keyframe.time - time)
        ways.append([*centre_of(last.seen.box) + np.array([step.real, step.imag])])
    for way in ways:
        assumed = united(assumed, (place.as_fringe() if is_evident else place).shifted(*(way - centre_of(place.box))))
    return now, assumed


def _presence(person: _Missing, keyframe: Keyframe, summary: Summary, tuning: Tuning) -> _Presence:
    """What the unchanged cells of somebody who is missing say."""
    seen, place = person.seen, person.place
    has_left = _is_leaving(seen, summary, keyframe.grid, tuning.sliver)
    # The fringe is mostly background, which stays when they go. It changes when something passes in front of them.
    around, returns = person.unchanged[place.cells > 0].mean(), summary.start < keyframe.time < summary.end
    own = [person.unchanged[each].mean() for each in (place.silhouette, has_values(place.cells, HEAD)) if each.any()]
    if has_left or not around >= tuning.unchanged_share:
        return _Presence.UNKNOWN
    if not (summary.is_convincing(tuning) and (returns or max(own, default=1) >= tuning.unchanged_share)):
        return _Presence.POSSIBLE
    is_still = min(own, default=0) >= 1 - tuning.sliver and (returns or around >= 1 - tuning.sliver / 2)
    is_still &= abs(person.velocity) < _RESTING * max(seen.cells.shape)  # who was on the move has hardly stayed
    is_evident = is_still and summary.end - summary.start >= INSTANT and not _may_have_left(seen, keyframe.grid[1])
    is_evident &= not person.was_relit
    is_evident |= min(own, default=0) >= tuning.unchanged_share and _comes_back(summary, keyframe.time, tuning)
    return _Presence.EVIDENT if is_evident else _Presence.LIKELY


def _is_leaving(person: Detection, summary: Summary, grid: tuple[int, int], share: float) -> bool:
    """Whether the frame cuts somebody down to less than this share of their best box."""
    return is_cut_off(person, grid) and area(person.box) < share * area(summary.best.box)


def _comes_back(summary: Summary, time: float, tuning: Tuning) -> bool:
    """Whether somebody is in one place before and after a pause. Then they have stayed, even if they fidget."""
    gap = gap_at(time, summary, replace(tuning, gap_seconds=tuning.join_seconds))
    shared = gap and intersection(gap[0].box, gap[1].box)
    return bool(gap and shared and summary.has_landmarks and 2 * area(shared) > max(area(each.box) for each in gap))


def _with_named_head(place: Detection, seen: Detection) -> Detection:
    """A place has no landmarks, so its parts take over the head that these have shown."""
    cells = place.cells
    if seen.head is not None:
        x, y, radius = seen.head[:3] - (seen.left, seen.top, 0)
        is_head = np.hypot(np.arange(len(cells))[:, None] - y, np.arange(cells.shape[1]) - x) <= 1.2 * radius
        cells = np.where(is_head & has_values(cells, (_TORSO, FRINGE)), np.uint8(HEAD[0]), cells)
    return replace(place, cells=cells)


def _may_have_left(person: Detection, width: int) -> bool:
    """Whether a side of the frame cuts somebody's head or, if none is seen, any of them."""
    place = cropped(has_values(person.cells, HEAD).view(np.uint8), person.box, 0) or person
    return place.left <= 0 or place.box[2] >= width


def _is_behind(place: Detection, keyframe: Keyframe, tuning: Tuning) -> bool:
    """Whether people who are detected leave no more than a sliver of a place visible."""
    seen = (each for each in without_slivers(keyframe).detections if not each.is_assumed)
    hidden = sum(shared_cells(place, each) for each in seen)
    return bool(hidden >= (1 - tuning.sliver) * np.count_nonzero(place.cells))


def changed_in(place: Detection, keyframe: Keyframe) -> Mask:
    """`Keyframe.changed` inside the box of a detection; true outside the frame."""
    changed = np.ones(place.cells.shape, bool)
    if (inside := intersection(place.box, whole(keyframe.grid))) is not None:
        changed[slices(inside, place.box)] = keyframe.changed[slices(inside)]
    return changed


def _stirred_in(place: Detection, keyframe: Keyframe) -> Mask:
    """Like `changed_in`, but a change of light does not show that anybody has left."""
    return changed_in(place, replace(keyframe, changed=keyframe.changed & False) if keyframe.is_relit else keyframe)


def _between(one: Detection, two: Detection, share: float) -> Detection:
    """Somebody who was followed from both ends of a gap, at this share of the way. The nearer end is drawn."""
    near, far = (one, two) if share < 0.5 else (two, one)
    if is_small(near) and near.silhouette.any() and far.silhouette.any():  # flow has followed only the camera
        near = united(near.shifted(*(min(share, 1 - share) * step_between(near, far))), near.as_fringe())
    return united(near, replace(far if near.is_glimpse else far.as_fringe(), score=0))


def _with_still_parts(keyframes: Iterable[Keyframe], tuning: Tuning, *, backwards: bool) -> Iterator[Keyframe]:
    """If only a part is found of a body that joints have confirmed, cover the rest while its place is unchanged."""
    bodies, before = dict[int, tuple[Detection, Mask]](), None  # each with its unchanged cells
    since: dict[int, float] = {}  # when people have had joints; those of a moment may be made up
    for keyframe in keyframes:
        later = (before if backwards else keyframe) or keyframe
        found = {each.track: each for each in keyframe.detections}
        known, bodies = bodies, {}
        since = {key: since.get(key, keyframe.time) for key, each in found.items() if each.has_joints}
        for key, person in found.items():
            if key in since and abs(keyframe.time - since[key]) >= tuning.lasting_seconds:
                bodies[key] = replace(person, score=0), person.silhouette
            elif key in known and later.flows is not None:
                body, unchanged = bodies[key] = known[key][0], known[key][1] & ~_stirred_in(known[key][0], later)
                rest = body.silhouette & (person.within(body.box) == 0)
                is_inside = body.silhouette_in(person.box)[person.silhouette].sum() > 0.7 * person.silhouette.sum()
                is_part = is_inside and rest.sum() > tuning.sliver * body.silhouette.sum()
                if is_part and unchanged[rest].mean() >= tuning.unchanged_share:
                    found[key] = united(person, body.as_fringe())
        before = keyframe
        yield replace(keyframe, detections=tuple(found.values()))
