"""Refines tracks with the whole shot known. These functions read keyframes only: no pixels, and no networks.

`summarise` and `resolve` decide who is who. `keyed` and `numbered` then sweep over the keyframes.
"""

from bisect import bisect_left
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import combinations, pairwise

import numpy as np

from .._core.types import BODY_PARTS, Float32Array
from ..scene.keypoints import HANDS, size_of_hand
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
    intersection,
    joined_spans,
)
from .plausibility import has_face
from .tracking import are_at_one_depth, hides, length_of, similarity
from .tuning import CERTAIN, INSTANT, Tuning

_HAND, _ARM, _TORSO, _LEG = (1 + BODY_PARTS.index(name) for name in ("hand", "arm", "torso", "leg"))
_RELIT = 0.6  # least similarity of somebody to themselves in another light
_SUPPORT = 0.25  # of a track that is never certain, per second, below which it gets no figure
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
    support: float = 0.0  # the seconds for which it is seen, weighted by its score unless it has joints or a face
    finds: int = 0  # the keyframes in which more than its mask was followed
    histogram: Float32Array | None = None  # the sum of those of its detections
    first_colours: Float32Array | None = None  # those of its first detection
    last_colours: Float32Array | None = None
    contacts: dict[int, float] = field(default_factory=dict)  # whom it came out of, or vanished in, and first when
    occluded: set[float] = field(default_factory=set)  # the times at which it was last seen before it vanished so
    handedness: float = 0.0  # how much more often it shows fingers alone than a head or a torso
    weighted_handedness: float = 0.0  # the same by size, as a sliver at the edge of the frame tells little
    belonging: int = 0  # how much more often it is a piece of somebody else than not, see `with_pieces`
    has_landmarks: bool = False  # whether it ever shows joints, fingers or a face
    turns: tuple[int, ...] = ()  # pieces that lie within it; they may be a stranger in the same clothes
    doubted: float = np.inf  # the time from which all of it may be, see `rejoined`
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

    def is_doubtful(self, tuning: Tuning) -> bool:
        """Whether it only just convinces, or does so now and then. In time, any hedge gets one high score.

        And SAM 2 follows anything, such as a dog in which the face network once saw a face.
        """
        is_sporadic = self.score < CERTAIN and self.support * (self.finds > 1) < _SUPPORT * (self.end - self.start)
        return is_sporadic or self.score <= tuning.convincing

    def is_fragment(self, others: Mapping[int, Summary], tuning: Tuning) -> bool:
        """A piece of somebody gets no figure, nor does what splits off for instants, or briefly without landmarks."""
        if self.belonging > 0 and not self.has_landmarks:
            return True
        seconds = sum(last.time - first.time for first, last in self.runs)
        hosts = [others[key] for key in self.contacts if key in others and others[key].has_landmarks]
        if all(
            last.time - first.time <= INSTANT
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
            seconds = keyframe.time - before.time if before else tuning.keyframe_seconds
            summary.support += seconds * (1.0 if each.has_joints or has_face(each) else each.score)
            summary.finds += not each.is_followed or each.keypoints is not None or each.head is not None
            if (quality := each.score**2 * np.count_nonzero(each.cells)) > summary.quality:
                summary.best, summary.quality = sighting, float(quality)
            summary.handedness += (handedness := _handedness(each))
            summary.weighted_handedness += handedness * float(each.silhouette.sum() ** 0.5)
            summary.doubted = min(summary.doubted, np.inf if each.is_recognised else keyframe.time)
            summary.belonging += 1 if each.is_glimpse else -1
            summary.has_landmarks |= each.keypoints is not None or each.head is not None
            if each.colours is not None:
                summary.first_colours = each.colours if summary.histogram is None else summary.first_colours
                summary.last_colours = each.colours
                weighted = each.colours**2 * np.float32(quality)
                summary.histogram = weighted if summary.histogram is None else summary.histogram + weighted
        for each in before.detections if before else ():
            if each.track in summaries and summaries[each.track].last_index < keyframe.index:
                for other in (other for other in keyframe.detections if hides(other, each, tuning)):
                    summaries[each.track].contacts.setdefault(other.track, keyframe.time)
                    summaries[each.track].occluded.add(summaries[each.track].end)
        before = keyframe
        yield keyframe


def _handedness(person: Detection) -> float:
    """1 if a hand or an arm is seen, and little else; -1 if joints or a face are; else less for head and legs."""
    if person.head is not None or person.has_joints:
        return -1.0
    size = max(1, int(person.silhouette.sum()))
    shares = np.bincount(person.cells.ravel(), minlength=FRINGE) / size
    palm = 0.0 if person.keypoints is None else max(size_of_hand(person.keypoints[each]) for each in HANDS)
    # Legs, arms, trunks and heads near the camera have a hand beside them, but a small one.
    has_fingers = palm**2 > (0.2 * shares[_LEG] + 0.3 * shares[[*HEAD, _ARM]].sum()) * size and shares[_TORSO] < 0.25
    is_hand = has_fingers or palm**2 > 0.3 * size or shares[_HAND] + shares[_ARM] > 0.8
    return 1.0 if is_hand else -float(shares[[*HEAD]].sum() + shares[_LEG] / 3 + (palm > 0))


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
        track.last_colours = piece.last_colours if piece.end > track.end else track.last_colours
        track.turns += (key,) * int(piece.start <= track.end)
        track.runs, track.contacts = sorted(track.runs + piece.runs), piece.contacts | track.contacts
        track.occluded |= piece.occluded
        track.handedness += piece.handedness
        track.weighted_handedness += piece.weighted_handedness
        track.doubted = min(track.doubted, piece.doubted)
        track.belonging += piece.belonging
        track.support += piece.support
        track.finds += piece.finds
        track.has_landmarks |= piece.has_landmarks
        track.score, track.histogram = max(track.score, piece.score), track.histogram + piece.histogram
        track.quality, track.best = max((track.quality, track.best), (piece.quality, piece.best))
    people = (each for each in dict.fromkeys(resolved.values()) if each.label == PERSON and each.is_convincing(tuning))
    for number, person in enumerate((each for each in people if not each.is_fragment(resolved, tuning)), 1):
        person.number = number
    return resolved


def _continues(track: Summary, piece: Summary, tuning: Tuning) -> bool:
    """Whether a piece begins near the end of a track or takes turns with it, at its depth and in the same clothes."""
    if track.histogram is None or piece.histogram is None:
        return False
    if piece.start <= track.end and not (track.has_landmarks and all(_takes_over(each, track) for each in piece.runs)):
        return False
    before = track.runs[_runs_before(piece.start, track.runs) - 1][1]
    last, first = before.box, piece.runs[0][0].box
    if not any(are_at_one_depth(*map(length_of, each)) for each in ((last, first), (track.best.box, piece.best.box))):
        return False
    # The light changes along a track, and so does what is seen of somebody. Within an instant, neither does.
    is_seamless = 0 < piece.start - track.end <= INSTANT and _share(last, first) >= 0.5
    likeness, at_seam = similarity(track.colours, piece.colours), similarity(track.last_colours, piece.first_colours)
    if is_seamless and likeness >= _RELIT and at_seam >= tuning.same_colours:
        return True
    return _is_reachable(last, first, piece.start - before.time, tuning) and likeness >= tuning.same_colours


def _is_reachable(last: Box, first: Box, seconds: float, tuning: Tuning) -> bool:
    """Whether two boxes are within a height, and a walk of this time. Dark coats are too common to tell by colour."""
    distance = float(np.hypot(*(centre_of(last) - centre_of(first))))
    heights = [each[3] - each[1] for each in (last, first)]
    has_time = intersection(last, first) is not None or distance <= tuning.join_speed * min(heights) * seconds
    return has_time and distance <= max(heights)


def _takes_over(run: Run, track: Summary) -> bool:
    """Whether a run lies within a pause of a track, and is in its place at both ends."""
    index = _runs_before(run[0].time, track.runs)
    return index > 0 and all(
        last.time < first.time and _share(last.box, first.box) >= 0.5
        for (_, last), (first, _) in pairwise([track.runs[index - 1], run, *track.runs[index : index + 1]])
    )


def _share(box: Box, other: Box) -> float:
    """The share of the smaller box that lies in the other."""
    return area(intersection(box, other) or (0, 0, 0, 0)) / max(1, min(area(box), area(other)))


def _runs_before(time: float, runs: Sequence[Run]) -> int:
    return bisect_left(runs, time, key=lambda run: run[0].time)


def centre_of(box: Box) -> Float32Array:
    """The x and y of the middle of a box."""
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
        detections = [
            replace(
                each,
                track=first[summaries[each.track]],
                is_recognised=keyframe.time < summaries[each.track].doubted
                and each.track not in summaries[each.track].turns,
                is_glimpse=False,  # the whole track has decided that
            )
            for each in keyframe.detections
        ]
        for piece in [each for each in detections if each.has_joints and not summaries[each.track].number]:
            hosts = (summaries[key] for key in summaries[piece.track].contacts)
            absent = (each for each in hosts if each.number and all(first[each] != one.track for one in detections))
            if host := next((each for each in absent if _fills_gap(piece, keyframe.time, each, tuning)), None):
                detections.append(replace(piece, track=first[host]))
        yield replace(keyframe, detections=tuple(detections))


def _fills_gap(piece: Detection, time: float, track: Summary, tuning: Tuning) -> bool:
    """Whether a detection lies between the ends of a gap in a track, and has its colours."""
    gap = gap_at(time, track, tuning)
    is_between = gap is not None and all(intersection(each.box, piece.box) for each in gap)
    return is_between and similarity(piece.colours, track.colours) >= tuning.same_colours


def numbered(keyframe: Keyframe, summaries: Mapping[int, Summary], tuning: Tuning) -> Keyframe:
    """Give people their numbers, and mark those who look more like somebody else who is there.

    Those who are doubtful get no figure, see also `Confirmation`.
    """
    present = [summaries[each.track] for each in keyframe.detections]
    usual = [each.colours for each in present if each.number]
    detections = []
    for each, summary in zip(keyframe.detections, present, strict=True):
        best = max((similarity(each.colours, colours) for colours in usual), default=0.0)
        is_recognised = similarity(each.colours, summary.colours) >= best - tuning.other_colours
        each = each.as_glimpse() if summary.number and summary.is_doubtful(tuning) else each
        each = replace(each, is_hand=max(summary.handedness, summary.weighted_handedness) > 0)
        detections.append(replace(each, number=summary.number, is_recognised=each.is_recognised and is_recognised))
    return replace(keyframe, detections=tuple(detections))


def gap_at(time: float, summary: Summary | None, tuning: Tuning) -> Run | None:
    """The sightings before and after a time, if they are close enough to bridge; behind somebody, for longer."""
    runs = summary.runs if summary else []
    index = _runs_before(time, runs)
    if not 0 < index < len(runs):
        return None
    before, after = runs[index - 1][1], runs[index][0]
    is_occluded = summary is not None and before.time in summary.occluded
    longest = tuning.join_seconds if is_occluded and tuning.gap_seconds else tuning.gap_seconds
    return (before, after) if 0 < after.time - before.time <= longest else None


def doubts_of(
    summaries: Iterable[Summary],
    shots: Sequence[tuple[float, float]],
    grid: tuple[int, int],
    picture: tuple[slice, slice],
    tuning: Tuning,
) -> list[Doubt]:
    """The moments at which somebody appears or vanishes in the middle of the picture, the largest people first.

    Those who step out from behind somebody else, or behind them, do not count. shots: the first and last time of each.
    picture: the rows and columns of the frames that the grid spans.
    """
    size, origin = [each.stop - each.start for each in picture], [picture[1].start, picture[0].start] * 2
    boundaries, scale = {time for shot in shots for time in shot}, np.tile(np.divide(size, grid)[::-1], 2)
    doubts = []
    for person in (each for each in dict.fromkeys(summaries) if each.number):
        pauses = (one[1] for one, two in pairwise(person.runs) if two[0].time - one[1].time > tuning.gap_seconds)
        events = {person.runs[0][0]: "appears"} | dict.fromkeys([*pauses, person.runs[-1][1]], "vanishes")
        for (time, box), event in events.items():
            is_inside = (abs(centre_of(box) / grid[::-1] - 0.5) < 0.5 - tuning.border).all()
            is_behind = time in person.occluded or time in person.contacts.values()
            if is_inside and time not in boundaries and not is_behind:
                left, top, right, bottom = np.rint(scale * box + origin).astype(int).tolist()
                place = left, top, right - left, bottom - top
                doubts.append(Doubt(time, place, f"person {person.number} {event}", person.number))
    return sorted(doubts, key=lambda doubt: -doubt.box[2] * doubt.box[3])
