"""Refines tracks with the whole shot known. These functions read keyframes only: no pixels, and no networks.

`summarise` and `resolve` decide who is who. `keyed`, `carried` and `numbered` then sweep over the keyframes.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import combinations, pairwise

import numpy as np

from .._core.types import BODY_PARTS, Float32Array, Mask
from ..scene.keypoints import HANDS, size_of_hand
from ..scene.motion import displacements, is_small, shift_of, step_between
from ..scene.scene import (
    FRINGE,
    HEAD,
    PERSON,
    Box,
    Detection,
    Doubt,
    Keyframe,
    Sighting,
    Track,
    area,
    cropped,
    has_values,
    intersection,
    joined_spans,
    shared_cells,
    slices,
    united,
    whole,
)
from .tracking import hides, similarity
from .tuning import Tuning

_HAND, _ARM, _TORSO, _LEG = (1 + BODY_PARTS.index(name) for name in ("hand", "arm", "torso", "leg"))
_CERTAIN = 0.65  # score from which a single sighting gets a figure
_INSTANT = 0.42  # seconds
Run = tuple[Sighting, Sighting]  # the first and the last of consecutive keyframes in which a track is detected


@dataclass(eq=False)
class Summary:
    """What is known about a track. Its size does not grow with the length of the track, only with its gaps."""

    label: str
    shot: int  # the index of the first frame of its shot
    runs: list[Run]
    best: Sighting
    last_index: int = -1
    quality: float = 0.0  # of the best sighting
    score: float = 0.0  # the highest
    histogram: Float32Array | None = None  # the sum of those of its detections
    contacts: dict[int, float] = field(default_factory=dict)  # whom it came out of, or vanished in, and first when
    occluded: set[float] = field(default_factory=set)  # the times at which it was last seen before it vanished so
    handedness: float = 0.0  # how much more often it shows fingers alone than a head or a torso
    has_landmarks: bool = False  # whether it ever shows joints, fingers or a face
    is_missed: bool = False  # whether a later keyframe of its shot lacks it
    number: int = 0  # see `Detection.number`

    @property
    def start(self) -> float:
        return self.runs[0][0].time

    @property
    def end(self) -> float:
        return self.runs[-1][1].time

    @property
    def colours(self) -> Float32Array | None:
        return None if self.histogram is None else np.sqrt(self.histogram / max(float(self.histogram.sum()), 1e-6))

    def spans(self, tuning: Tuning) -> tuple[tuple[float, float], ...]:
        return joined_spans(((first.time, last.time) for first, last in self.runs), tuning.gap_seconds)

    def is_convincing(self, tuning: Tuning) -> bool:
        return self.score >= tuning.convincing

    @property
    def is_glimpse(self) -> bool:
        """Whether it is uncertain, and seen just once in the middle of a shot. That is mostly a shadow or a thing."""
        is_once = self.start == self.end and self.is_missed and self.last_index > self.shot
        return bool(is_once and self.score < _CERTAIN)

    def is_fragment(self, others: Mapping[int, Summary], tuning: Tuning) -> bool:
        """What splits off somebody only for instants, or for a moment without their landmarks, gets no figure."""
        seconds = sum(last.time - first.time for first, last in self.runs)
        hosts = [others[key] for key in self.contacts if key in others and others[key].has_landmarks]
        if all(
            last.time - first.time <= _INSTANT
            and last.time in self.occluded
            and any(each.start < first.time and last.time < each.end for each in hosts)
            for first, last in self.runs
        ):
            return True
        return bool(hosts) and not self.has_landmarks and seconds < tuning.patience


def summarise(keyframes: Iterable[Keyframe], summaries: dict[int, Summary], tuning: Tuning) -> Iterator[Keyframe]:
    """Yield tracked keyframes, each after it was added to the summaries of its tracks."""
    before: Keyframe | None = None
    shot = 0
    for keyframe in keyframes:
        before, shot = (None, keyframe.index) if keyframe.flows is None else (before, shot)
        for each in keyframe.detections:
            sighting = Sighting(keyframe.time, each.box)
            summary = summaries.setdefault(each.track, Summary(each.label, shot, [], sighting))
            for other in before.detections if before and not summary.runs else ():
                if other.track != each.track and hides(other, each, tuning):
                    summary.contacts[other.track] = keyframe.time
            continues = before is not None and summary.last_index == before.index
            summary.runs.append((summary.runs.pop()[0] if continues else sighting, sighting))
            summary.last_index, summary.score = keyframe.index, max(summary.score, each.score)
            if (quality := each.score**2 * np.count_nonzero(each.cells)) > summary.quality:
                summary.best, summary.quality = sighting, float(quality)
            summary.handedness += _handedness(each)
            summary.has_landmarks |= each.keypoints is not None or each.head is not None
            if each.colours is not None:
                weighted = each.colours**2 * np.float32(quality)
                summary.histogram = weighted if summary.histogram is None else summary.histogram + weighted
        for each in before.detections if before else ():
            if each.track in summaries and summaries[each.track].last_index < keyframe.index:
                summaries[each.track].is_missed = True
                for other in (other for other in keyframe.detections if hides(other, each, tuning)):
                    summaries[each.track].contacts.setdefault(other.track, keyframe.time)
                    summaries[each.track].occluded.add(summaries[each.track].end)
        before = keyframe
        yield keyframe


def _handedness(person: Detection) -> float:
    """1 if a hand or an arm is seen, and little else; -1 if joints or a face are; else minus the share of the head."""
    if person.head is not None or person.has_joints:
        return -1.0
    size = max(1, int(person.silhouette.sum()))
    shares = np.bincount(person.cells.ravel(), minlength=FRINGE) / size
    palm = 0.0 if person.keypoints is None else max(size_of_hand(person.keypoints[each]) for each in HANDS)
    # Legs, arms, trunks and heads near the camera have a hand beside them, but a small one.
    has_fingers = palm**2 > (0.2 * shares[_LEG] + 0.3 * shares[[*HEAD, _ARM]].sum()) * size and shares[_TORSO] < 0.25
    is_hand = has_fingers or palm**2 > 0.3 * size or shares[_HAND] + shares[_ARM] > 0.8
    return 1.0 if is_hand else -float(shares[[*HEAD]].sum() + (palm > 0))


def resolve(summaries: Mapping[int, Summary], tuning: Tuning) -> dict[int, Summary]:
    """Join the pieces of each track, and number people in the order of their appearance.

    Returns the summaries by track. Pieces of one track share a summary.
    """
    resolved: dict[int, Summary] = {}
    recent: list[Summary] = []
    for key, piece in sorted(summaries.items(), key=lambda item: item[1].start):
        recent = [each for each in recent if each.shot == piece.shot and piece.start - each.end <= tuning.join_seconds]
        earlier = [each for each in recent if _continues(each, piece, tuning)]
        if not earlier:
            resolved[key] = replace(piece, runs=[*piece.runs], contacts={**piece.contacts}, occluded={*piece.occluded})
            recent.append(resolved[key])
            continue
        resolved[key] = track = max(earlier, key=lambda each: similarity(each.colours, piece.colours))
        assert track.histogram is not None and piece.histogram is not None  # noqa: PT018
        track.runs, track.contacts = track.runs + piece.runs, piece.contacts | track.contacts
        track.occluded |= piece.occluded
        track.handedness += piece.handedness
        track.has_landmarks |= piece.has_landmarks
        track.score, track.histogram = max(track.score, piece.score), track.histogram + piece.histogram
        track.quality, track.best = max((track.quality, track.best), (piece.quality, piece.best))
    people = (each for each in dict.fromkeys(resolved.values()) if each.label == PERSON and each.is_convincing(tuning))
    for number, person in enumerate((each for each in people if not each.is_fragment(resolved, tuning)), 1):
        person.number = number
    return resolved


def _continues(track: Summary, piece: Summary, tuning: Tuning) -> bool:
    """Whether a piece begins after a track has ended, near it, and in the same clothes."""
    if track.histogram is None or piece.histogram is None or piece.start <= track.end:
        return False
    last, first = track.runs[-1][1].box, piece.runs[0][0].box
    height = max(last[3] - last[1], first[3] - first[1])
    is_near = np.hypot(*(_centre(last) - _centre(first))) <= tuning.join_distance * height
    return bool(is_near) and similarity(track.colours, piece.colours) >= tuning.same_colours


def _centre(box: Box) -> Float32Array:
    return np.array([(box[0] + box[2]) / 2, (box[1] + box[3]) / 2], np.float32)


def tracks_of(summaries: Mapping[int, Summary], tuning: Tuning) -> dict[int, Track]:
    """The people among numbered summaries, each with those for whom they may be mistaken."""
    people = {each.number: each for each in summaries.values() if each.number}
    colours = {number: each.colours for number, each in people.items()}
    rivals, lookalikes = {number: dict[int, float]() for number in people}, {number: list[int]() for number in people}
    for number, person in people.items():
        for key, time in person.contacts.items():
            other = summaries[key].number if key in summaries else 0
            if other not in (0, number) and similarity(colours[number], colours[other]) >= tuning.rival_colours:
                rivals[number][other] = rivals[other][number] = min(time, rivals[number].get(other, time))
    for one, two in combinations(people.values(), 2):
        is_apart = one.end < two.start or two.end < one.start
        if is_apart and similarity(colours[one.number], colours[two.number]) >= tuning.similar_colours:
            lookalikes[one.number].append(two.number)
            lookalikes[two.number].append(one.number)
    keys = {summary: key for key, summary in reversed([*summaries.items()])}
    return {
        number: Track(number, keys[each], each.spans(tuning), each.best, rivals[number], tuple(lookalikes[number]))
        for number, each in people.items()
    }


def keyed(keyframes: Iterable[Keyframe], summaries: Mapping[int, Summary], tuning: Tuning) -> Iterator[Keyframe]:
    """Give the pieces of a track the identifier of the first. Who is missing gets a copy of their fragment."""
    first = {summary: key for key, summary in reversed([*summaries.items()])}
    for keyframe in keyframes:
        detections = [replace(each, track=first[summaries[each.track]]) for each in keyframe.detections]
        for piece in [each for each in detections if each.has_joints and not summaries[each.track].number]:
            hosts = (summaries[key] for key in summaries[piece.track].contacts)
            absent = (each for each in hosts if each.number and all(first[each] != one.track for one in detections))
            if host := next((each for each in absent if _fills_gap(piece, keyframe.time, each, tuning)), None):
                detections.append(replace(piece, track=first[host]))
        yield replace(keyframe, detections=tuple(detections))


def _fills_gap(piece: Detection, time: float, track: Summary, tuning: Tuning) -> bool:
    """Whether a detection lies between the ends of a gap in a track, and has its colours."""
    gap = _gap_at(time, track, tuning)
    is_between = gap is not None and all(intersection(each.box, piece.box) for each in gap)
    return is_between and similarity(piece.colours, track.colours) >= tuning.same_colours


def numbered(keyframe: Keyframe, summaries: Mapping[int, Summary], tuning: Tuning) -> Keyframe:
    """Give people their numbers, and mark those who look more like somebody else who is there."""
    present = [summaries[each.track] for each in keyframe.detections]
    usual = [each.colours for each in present if each.number]
    detections = []
    for each, summary in zip(keyframe.detections, present, strict=True):
        best = max((similarity(each.colours, colours) for colours in usual), default=0.0)
        is_recognised = similarity(each.colours, summary.colours) >= best - tuning.other_colours
        each = replace(each, is_hand=summary.handedness > 0, is_glimpse=summary.is_glimpse)
        detections.append(replace(each, number=summary.number, is_recognised=is_recognised))
    return replace(keyframe, detections=tuple(detections))


@dataclass(frozen=True)
class _Missing:
    """Somebody who is not detected: their last detection and its time, where it is now, and its unchanged cells."""

    seen: Detection
    time: float
    place: Detection
    unchanged: Mask


def carried(
    keyframes: Iterable[Keyframe], summaries: Mapping[int, Summary], tuning: Tuning, *, backwards: bool = False
) -> Iterator[Keyframe]:
    """Cover those whom the networks missed, in the keyframes that follow a detection, or that precede it.

    Through a gap, they are followed by flow from both ends, and the straight way between these is covered too.
    Otherwise they are still there while their place is unchanged. backwards: whether keyframes come in reverse order.
    """
    missing: dict[int, _Missing] = {}
    before = None
    for keyframe in keyframes:
        later = (before if backwards else keyframe) or keyframe  # it holds what happened between the two
        found = [each for each in keyframe.detections if not each.is_assumed]
        if later.is_fading and later.flows is not None:  # networks see only parts of those who fade
            found = [
                united(each, missing[each.track].place.as_fringe()) if each.track in missing else each for each in found
            ]
        missing = {key: each for key, each in missing.items() if all(key != other.track for other in found)}
        assumed = {each.track: each for each in keyframe.detections if each.is_assumed}
        flow = None
        if missing and later.flows is not None:
            to_earlier, to_later = displacements(later.flows)
            flow = to_earlier[-1] if backwards else to_later[0]
        for key, last in [*missing.items()]:
            del missing[key]
            if flow is not None and (now := _followed(last, keyframe, later, flow, summaries.get(key), tuning)):
                missing[key] = now[0]
                gap = _gap_at(keyframe.time, summaries.get(key), tuning)
                share = abs(keyframe.time - now[0].time) / (gap[1].time - gap[0].time) if gap else 1.0
                both = _between(now[1], assumed[key], min(share, 1.0)) if key in assumed else now[1]
                assumed[key] = replace(both, is_assumed=True, colours=None, keypoints=None, head=None)
        missing |= {each.track: _Missing(each, keyframe.time, each, each.cells > 0) for each in found}
        before = keyframe
        yield replace(keyframe, detections=(*found, *assumed.values()))


def _followed(
    last: _Missing, keyframe: Keyframe, later: Keyframe, flow: Float32Array, summary: Summary | None, tuning: Tuning
) -> tuple[_Missing, Detection] | None:
    """Follow somebody who is missing into a keyframe. Returns what is assumed there too; None if they are gone."""
    gap = _gap_at(keyframe.time, summary, tuning)
    place = last.place.shifted(*shift_of(last.place, flow, keyframe.grid))
    if summary is None or intersection(place.box, whole(keyframe.grid)) is None:
        return None
    cells = place.cells > 0
    is_single = len(later.times) == 1 and not later.is_fading
    if is_single and changed_in(last.place, later)[cells].mean() > tuning.abrupt_share:
        return None  # nothing is carried between unrelated frames
    time = keyframe.time if later.is_fading and gap is None else last.time
    now = _Missing(last.seen, time, place, last.unchanged & ~changed_in(place, later))
    is_at_edge = last.seen.left == 0 or last.seen.top == 0 or np.equal(last.seen.box[2:], keyframe.grid[::-1]).any()
    has_left = is_at_edge and area(last.seen.box) < tuning.sliver * area(summary.best.box)
    is_there = summary.is_convincing(tuning) and not has_left and now.unchanged[cells].mean() >= tuning.unchanged_share
    is_brief = gap is not None and gap[1].time - gap[0].time <= tuning.gap_seconds
    is_behind = _is_behind(place, keyframe, tuning)
    if not (is_there or is_brief or (gap and is_behind) or abs(keyframe.time - now.time) <= tuning.hold):
        return None
    # What is uncertain is covered, but no figure is made up for it.
    is_still = is_there and now.unchanged[cells].mean() >= 1 - tuning.sliver / 2
    is_evident = not is_behind and (is_brief or (is_still and not _may_have_left(last.seen, keyframe.grid[1])))
    is_evident |= gap is not None and gap[1].time - gap[0].time <= tuning.hold  # nobody vanishes for an instant
    assumed = place if is_evident else place.as_fringe()
    if gap is not None:  # flow lags behind those who are small and fast
        way = [
            np.interp(keyframe.time, [each.time for each in gap], axis)
            for axis in np.transpose([_centre(each.box) for each in gap])
        ]
        assumed = united(assumed, place.as_fringe().shifted(*(way - _centre(place.box))))
    return now, assumed


def _may_have_left(person: Detection, width: int) -> bool:
    """Whether a side of the frame cuts somebody's head or, if none is seen, any of them."""
    place = cropped(has_values(person.cells, HEAD).view(np.uint8), person.box, 0) or person
    return place.left <= 0 or place.box[2] >= width


def _is_behind(place: Detection, keyframe: Keyframe, tuning: Tuning) -> bool:
    """Whether people who are detected leave no more than a sliver of a place visible."""
    hidden = sum(shared_cells(place, each) for each in keyframe.detections if not each.is_assumed)
    return bool(hidden >= (1 - tuning.sliver) * np.count_nonzero(place.cells))


def changed_in(place: Detection, keyframe: Keyframe) -> Mask:
    """`Keyframe.changed` inside the box of a detection; true outside the frame."""
    changed = np.ones(place.cells.shape, bool)
    if (inside := intersection(place.box, whole(keyframe.grid))) is not None:
        changed[slices(inside, place.box)] = keyframe.changed[slices(inside)]
    return changed


def _gap_at(time: float, summary: Summary | None, tuning: Tuning) -> Run | None:
    """The sightings before and after a time, if they are close enough to bridge; behind somebody, for longer."""
    runs = summary.runs if summary else []
    index = bisect_left(runs, time, key=lambda run: run[0].time)
    if not 0 < index < len(runs):
        return None
    before, after = runs[index - 1][1], runs[index][0]
    is_occluded = summary is not None and before.time in summary.occluded
    longest = tuning.join_seconds if is_occluded and tuning.gap_seconds else tuning.gap_seconds
    return (before, after) if 0 < after.time - before.time <= longest else None


def _between(one: Detection, two: Detection, share: float) -> Detection:
    """Somebody who was followed from both ends of a gap, at this share of the way. The nearer end is drawn."""
    near, far = (one, two) if share < 0.5 else (two, one)
    if is_small(near) and near.silhouette.any() and far.silhouette.any():  # flow has followed only the camera
        near = united(near.shifted(*(min(share, 1 - share) * step_between(near, far))), near.as_fringe())
    return united(near, replace(far.as_fringe(), score=0))


def doubts_of(
    summaries: Iterable[Summary],
    shots: Sequence[tuple[float, float]],
    grid: tuple[int, int],
    size: tuple[int, int],
    tuning: Tuning,
) -> list[Doubt]:
    """The moments at which somebody appears or vanishes in the middle of the picture, the largest people first.

    Those who step out from behind somebody else, or behind them, do not count. shots: the first and last time of each.
    size: the (height, width) of the frames.
    """
    boundaries, scale = {time for shot in shots for time in shot}, np.tile(np.divide(size, grid)[::-1], 2)
    doubts = []
    for person in (each for each in dict.fromkeys(summaries) if each.number):
        pauses = (one[1] for one, two in pairwise(person.runs) if two[0].time - one[1].time > tuning.gap_seconds)
        events = {person.runs[0][0]: "appears"} | dict.fromkeys([*pauses, person.runs[-1][1]], "vanishes")
        for (time, box), event in events.items():
            is_inside = (abs(_centre(box) / grid[::-1] - 0.5) < 0.5 - tuning.border).all()
            is_behind = time in person.occluded or time in person.contacts.values()
            if is_inside and time not in boundaries and not is_behind:
                left, top, right, bottom = np.rint(box * scale).astype(int).tolist()
                place = left, top, right - left, bottom - top
                doubts.append(Doubt(time, place, f"person {person.number} {event}", person.number))
    return sorted(doubts, key=lambda doubt: -doubt.box[2] * doubt.box[3])
