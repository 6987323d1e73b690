"""The stages of the analysis in their order: keyframes, detection, verification, tracking, refinement."""

from collections import deque
from collections.abc import Container, Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from functools import cache, partial
from itertools import islice
from typing import Any

import numpy as np

from .. import imaging
from .._core.concurrency import fork
from .._core.types import Clip, Float32Array, Inset, Mask, UInt8Array, VideoInfo
from ..networks.landmarks import LandmarkEstimator
from ..scene.motion import displacements, shift_of, simplified, warped
from ..scene.placement import placed, placed_box
from ..scene.scene import PERSON, Box, Detection, Keyframe, Track, grid_of, slices, union, united, whole
from ..scene.storage import Scene
from .bodies import Trace, followed, traces_of, with_limbs
from .close_ups import has_close_ups, with_close_ups
from .completion import completed, with_lost_bodies
from .confirmation import Confirmation
from .contours import with_contours
from .denoising import denoised
from .expressions import with_expressions
from .foreground import Footage, with_lost_people, with_lost_tracks
from .gaps import carried
from .groups import regrouped
from .hand_paths import with_hand_paths, without_finger_spikes
from .held import with_held
from .keyframes import (
    Change,
    Frame,
    changes,
    frames_of,
    gestures,
    owners_of,
    places_of,
    stills_of,
    stretches_of,
    swings,
    tumbles,
    unexplained,
)
from .landmarks import Finder, with_colours, with_landmarks
from .merging import separated
from .opinion import Opinion
from .ownership import reassigned, with_pieces
from .people import PeopleFinder, joined_at_seam, merged
from .plausibility import has_face
from .poses import SecondLook
from .poses.crossing import with_own_arms
from .poses.fusion import Fusion
from .poses.hands import with_exact_hands
from .poses.truncation import Continuation
from .propagation import Propagation
from .props import with_grasped
from .refinement import Summary, doubts_of, gap_at, keyed, numbered, resolve, summarise, tracks_of
from .slivers import Slivers
from .smoothing import smoothed
from .sources import BoxSegmenter, PeopleSource, on_grid, overlooked
from .splits import rejoined
from .things import ThingFinder
from .tracking import Tracker
from .tuning import Tuning
from .verification import verified


@dataclass(frozen=True, eq=False)
class _Look:
    """What the networks have seen in a frame. owners: see `owners_of`. lost: bodies that are still looked for."""

    frame: Frame
    opinion: Opinion | None
    detections: tuple[Detection, ...]
    owners: UInt8Array
    lost: Sequence[Trace] = ()


@dataclass(frozen=True, eq=False)
class Analyser:
    """Turns frames into keyframes. Holds networks and settings only, so that it can analyse several videos at once.

    Attributes:
        people: Finds people; None if they are not needed.
        landmarks: Finds their joints, fingers and heads.
        sources: Say where else there are people.
        segmenter: Finds the masks of those whom only the sources know. Without one, their boxes are covered.
        things: Find everything else.
        every: The largest distance between keyframes, in frames.
        wraps: Whether the left and the right edge of the frames meet, as in 360° video.
        stretch: The width / height of their pixels. Networks and rules need square ones, and the grid has square cells.
        inset: The part of the frames to look at, see `Description.inset`.
    """

    people: PeopleFinder | None
    landmarks: LandmarkEstimator | None = None
    sources: Sequence[PeopleSource] = ()
    segmenter: BoxSegmenter | None = None
    things: Sequence[ThingFinder] = ()
    tuning: Tuning = field(default_factory=Tuning)
    every: int = 1_000
    wraps: bool = False
    stretch: float = 1.0
    inset: Inset | None = None

    def for_video(self, info: VideoInfo | None) -> Analyser:
        """A copy for the geometry of a source, if that is known."""
        return self if info is None else replace(self, wraps=info.is_spherical, stretch=info.stretch)

    def keyframes(self, clips: Iterable[Clip]) -> Iterator[Keyframe]:
        """Yield the tracked keyframes of a video, without refinement."""
        return without_finger_spikes(self._at_second_look(clips))

    def _at_second_look(self, clips: Iterable[Clip]) -> Iterator[Keyframe]:
        if self.people is None or self.landmarks is None:
            yield from self._at_first_look(self._frames(clips))
            return
        (frames, copies), classifier = fork(self._frames(clips)), self.people.classifier
        propagated = Propagation(self.people.mask_tracker, classifier, self.tuning)
        with_second_look, confirmed = SecondLook(classifier.probe), Confirmation(classifier, self.tuning)
        continued, fused = Continuation(classifier.probe), Fusion(classifier.joints, classifier.probe)
        before, steps = None, list[Frame]()
        for keyframe in self._at_first_look(frames):
            steps = [*steps[-1:], *islice(copies, len(keyframe.times))]
            finder = Finder.of(steps[-1].bright, self.landmarks, steps[-1].coloured)
            exact = propagated(with_contours(keyframe, classifier.contour, finder), finder)
            posed = with_own_arms(continued(with_second_look(exact, finder), finder), finder)
            found = confirmed(with_exact_hands(fused(posed, finder), finder), finder)
            found = with_grasped(found, steps[-1], self.people.held)
            yield (before := with_hand_paths(found, before, steps, self.landmarks))
            del steps[:-1]

    def stills(self, clips: Iterable[Clip], times: Container[float]) -> Iterator[Frame]:
        """Yield the frames at these times without their motion, and at most twice as large as the grid."""
        pictures = (_reduced(self._pictures(each)) for each in clips)
        return stills_of(denoised(pictures, times), self.people.fences if self.people else None)

    def _frames(self, clips: Iterable[Clip]) -> Iterator[Frame]:
        pictures = clips if self.stretch == 1 and self.inset is None else map(self._pictures, clips)
        return frames_of(denoised(pictures), self.tuning, self.people.fences if self.people else None)

    def _pictures(self, clip: Clip) -> Clip:
        """A clip with square pixels, and without its bars."""
        frames = [imaging.with_square_pixels(each, self.stretch) for each in clip.frames]
        if self.inset is not None:
            frames = [np.ascontiguousarray(each[self.inset.slices_in(each.shape)]) for each in frames]
        return replace(clip, frames=imaging.stack(frames))

    def _at_first_look(self, frames: Iterable[Frame]) -> Iterator[Keyframe]:
        if self.landmarks is None:
            return self._with_held(frames)
        own, copies = fork(frames)
        return with_expressions(self._with_held(own), copies, self.landmarks)

    def _with_held(self, frames: Iterable[Frame]) -> Iterator[Keyframe]:
        stretches = stretches_of(frames, self.tuning)
        if self.people is None:
            return self._tracked(stretches, Tracker(self.tuning))
        own, copies = fork(stretches)
        return with_held(self._tracked(own, Tracker(self.tuning)), copies, self.people.held)

    def live(self, clips: Iterable[Clip], tracks: dict[int, Track]) -> Iterator[Keyframe]:
        """Yield the refined keyframes of a video that can be read only once, about a second late.

        Pieces of tracks are not joined. tracks: is kept up to date with the people in the last keyframe.
        """
        return smoothed(self._live(clips, tracks), self.tuning, is_live=True)

    def _live(self, clips: Iterable[Clip], tracks: dict[int, Track]) -> Iterator[Keyframe]:
        tuning, summaries, count = self.tuning, dict[int, Summary](), 0
        tracked = separated(self._at_first_look(self._frames(clips)), tuning)
        windows, firsts = fork(_with_future(summarise(tracked, summaries, tuning), tuning.look_ahead))
        for window, keyframe in zip(windows, carried((each[0] for each in firsts), summaries, tuning), strict=True):
            *_, keyframe = carried(reversed([keyframe, *window[1:]]), summaries, tuning, backwards=True)
            present = {each.track: summaries[each.track] for each in keyframe.detections}
            for each in present.values():
                if not each.number and each.label == PERSON and each.is_convincing(tuning):
                    each.number = count = count + 1
            for key in [key for key, each in summaries.items() if each.end < keyframe.time - tuning.join_seconds]:
                if key not in present:
                    del summaries[key]
            tracks.clear()
            tracks.update(tracks_of(summaries, tuning))
            yield numbered(keyframe, summaries, tuning)

    def _tracked(self, stretches: Iterable[Sequence[Frame]], tracker: Tracker) -> Iterator[Keyframe]:
        last: _Look | None = None
        with_slivers = Slivers(self.people.classifier, self.tuning) if self.people and self.landmarks else None

        def tracked(keyframe: Keyframe, frame: Frame) -> Keyframe:
            return tracker(with_slivers(keyframe, frame) if with_slivers else keyframe)

        for stretch in stretches:
            if last is None or stretch[0].flow is None:
                last = self._verified(self._look(stretch[0]))
                reference, unchanged = last.frame.grey, np.zeros(last.frame.grid, bool)
                keyframe = Keyframe(last.frame.index, (last.frame.time,), None, unchanged, last.detections)
                yield tracked(keyframe, last.frame)
                continue
            onwards = displacements(_flows(stretch))[1][0]
            end = self._look(stretch[-1], places=_moved(tracker.expected, onwards, last.frame.grid))
            for found in [*self._between(last, stretch, end), end]:
                steps = [frame for frame in stretch if last.frame.index < frame.index <= found.frame.index]
                look = self._verified(self._followed(found, last, steps))
                people = (last.owners | look.owners) > 0
                flows = simplified(_flows(steps), union([*last.detections, *look.detections], last.frame.grid))
                backwards = displacements(flows)[0][-1]
                changed, reference = changes(look.frame.grey, reference, backwards, people, self.tuning)
                times, is_fading = tuple(each.time for each in steps), any(each.is_fading for each in steps)
                expected = warped(last.frame.picture, backwards)
                missed = imaging.differs(look.frame.picture, expected, self.tuning.changed_level)
                keyframe = Keyframe(look.frame.index, times, flows, changed, look.detections, is_fading, missed)
                yield tracked(replace(keyframe, is_relit=look.frame.is_relit_since(last.frame)), look.frame)
                last = look

    def _followed(self, look: _Look, before: _Look, steps: Sequence[Frame]) -> _Look:
        """Add the bodies and hands that were there a moment ago. steps: the frames since the keyframe before."""
        waiting = (each for each in before.lost if look.frame.time - each.time <= self.tuning.patience)
        if self.landmarks is None or not (traces := [*traces_of(before.detections, before.frame.time), *waiting]):
            return look
        people, things = ([each for each in look.detections if (each.label == PERSON) == is_] for is_ in (True, False))
        grid, flow = look.frame.grid, displacements(_flows(steps))[1][0]
        if not (lost := [moved for each in traces if (moved := each.moved(flow, grid)).is_lost(people)]):
            return look
        finder = Finder.of(image := look.frame.bright, self.landmarks, look.frame.coloured)
        people = followed(people, lost, finder)
        lost = [each for each in lost if each.is_body and each.is_lost(people)]
        if self.people is not None:
            people = with_lost_bodies(people, (each.points for each in lost), partial(self.people.owners, image), grid)
        people = [each if each.colours is not None else with_colours(each, finder.picture) for each in people]
        return _Look(look.frame, look.opinion, (*people, *things), owners_of(people, grid), lost)

    def _verified(self, look: _Look) -> _Look:
        if self.people is None or self.landmarks is None or not look.detections:
            return look
        finder = Finder.of(look.frame.bright, self.landmarks)
        return replace(look, detections=tuple(verified(look.detections, self.people.classifier.probe, finder)))

    def _between(self, first: _Look, frames: Sequence[Frame], last: _Look) -> list[_Look]:
        """Look at frames between two keyframes, until all are explained. frames: those after the first keyframe."""
        if len(frames) < 2:
            return []
        (to_first, to_last), both = displacements(_flows(frames)), (first.frame, *frames)

        @cache
        def check(index: int) -> Change:
            # The two keyframes are compared with each other, and other frames with the nearer one first.
            order = 1 if 0 < 2 * index <= len(frames) or index == len(frames) else -1
            sides = [(first, to_first[index]), (last, to_last[index])][::order]
            neighbours = [(each.frame.picture, each.owners, flow) for each, flow in sides]
            return unexplained(both[index], neighbours, self.tuning)

        # A millisecond allows for rounded times.
        seconds, index = last.frame.time - first.frame.time - 1e-3, len(frames) // 2
        is_long, grid = len(frames) > self.every, first.frame.grid
        is_fast = (each(first.detections, last.detections) for each in (gestures, swings))
        is_long |= 2 * seconds > self.tuning.keyframe_seconds and any(is_fast)
        is_long |= 3 * seconds > self.tuning.keyframe_seconds and tumbles(first.detections, last.detections, grid)
        moves = (imaging.differs(each.picture, first.frame.picture, self.tuning.changed_level).any() for each in frames)
        is_long = is_long or (seconds > self.tuning.keyframe_seconds and any(moves))
        if not is_long and not any(check(each).is_gone for each in range(len(both))):
            order = sorted(range(1, len(frames)), key=lambda index: -np.count_nonzero(check(index).new))
            if not (index := next((each for each in order if self._may_show_more(both[each], check(each).new)), 0)):
                return []
        change, opinion = check(index), None
        if first.opinion and last.opinion:
            sides = (first.opinion, to_first[index]), (last.opinion, to_last[index])
            opinion = Opinion.between(sides, change.other, change.new)
        expected = [*_moved(first.detections, -to_first[index], grid), *_moved(last.detections, -to_last[index], grid)]
        look = self._look(both[index], opinion, [*expected, *places_of(change.new, self.tuning.close_looks)])
        return [*self._between(first, frames[:index], look), look, *self._between(look, frames[index:], last)]

    def _may_show_more(self, frame: Frame, new: Mask) -> bool:
        """Whether the unexplained cells of a frame may show anything to hide. Cars and leaves need no keyframes."""
        if not new.any() or self.people is None or self.things or self.sources:
            return bool(new.any())
        most = self.tuning.close_looks
        places = places_of(new, most + 1)
        if len(places) > most or new.mean() >= self.tuning.unexplained_share:
            places = [whole(new.shape), *places[:most]]
        return any(self.people.glance(each, places, new) for each in frame.versions)

    def detect(self, image: UInt8Array, index: int = 0) -> list[Detection]:
        """Who and what is in a single frame (H, W, 3) uint8 RGB with square pixels."""
        people, _ = self._people(Frame.alone(image, index, self.people.fences if self.people else None), None, ())
        return [*people, *(each for finder in self.things for each in finder(image))]

    def _look(self, frame: Frame, opinion: Opinion | None = None, places: Sequence[Box] = ()) -> _Look:
        """Run the networks on a frame; thoroughly, unless there is an opinion on it. places: see `PeopleFinder`."""
        people, opinion = self._people(frame, opinion, places)
        if people:
            picture = imaging.resize_image(frame.exposure.brightened(frame.clear), frame.grid)
            people = [with_colours(each, picture) for each in people]
        things = [each for finder in self.things for each in finder(np.asarray(frame.image))]
        return _Look(frame, opinion, (*people, *things), owners_of(people, frame.grid))

    def _people(
        self, frame: Frame, opinion: Opinion | None, places: Sequence[Box]
    ) -> tuple[list[Detection], Opinion | None]:
        if self.people is None:
            return [], None
        (image, *unpainted), grid, is_thorough = frame.versions, frame.grid, opinion is None
        boxes = [
            box
            for source in self.sources  # the audit relies on them, so they do not share the errors of `without_fence`
            for box in on_grid(source(frame.exposure.corrected(frame.image), frame.index, is_thorough), image)
        ]
        places, former = [*(box for box, _ in boxes), *places], opinion
        people, opinion = self.people.find(image, places, former)
        if unpainted:  # parts that were painted over keep their labels, as they may be all that is to be hidden
            more, second = self.people.find(unpainted[0], () if is_thorough else places, former)
            people, opinion = merged(people, more, united), opinion.with_people_of(second)
        if is_thorough and frame.exposure.changes_colours:  # a trace of colour can set somebody off from a bed
            more, second = self.people.find(frame.exposure.brightened(frame.image))
            people, opinion = merged(people, more), opinion.with_people_of(second)
        people += overlooked(image, boxes, union(people, grid), self.segmenter)
        if self.landmarks is not None:
            people = self._described(people, image, opinion)
        return joined_at_seam(people, grid) if self.wraps else people, opinion

    def _described(self, found: Sequence[Detection], image: UInt8Array, opinion: Opinion) -> list[Detection]:
        """Add landmarks. Where that fails, DINOv2 corrects owners or outlines, and it is tried again."""
        assert self.people is not None and self.landmarks is not None  # noqa: PT018
        finder = Finder.of(image, self.landmarks)
        people, look = with_limbs(with_landmarks(found, finder), opinion.grid), partial(self.people.owners, image)
        if not has_close_ups(people, opinion):
            people = finder.with_missed_hands(regrouped(completed(people, look, finder), look, finder))
            return [finder.with_profile(each) if each.head is None else each for each in people]
        quick, owners = look()
        faces = (each.head for each in people if each.head is not None and has_face(each))
        if (corrected := reassigned(found, owners, opinion.grid, faces)) != found:
            people = with_limbs(with_landmarks(corrected, finder), opinion.grid)
        people = regrouped(with_close_ups(people, opinion.refreshed(quick), owners), look, finder)
        people = finder.with_missed_hands(people)
        people = [each if has_face(each) else finder.with_profile(each) for each in people]
        return with_pieces(people, owners, opinion.grid)


def refine(scene: Scene, tuning: Tuning, footage: Footage | None = None) -> None:
    """Complete a scene whose keyframes are tracked. footage: its video, in which to look for those who were lost."""
    summaries, shots, grid = dict[int, Summary](), list[tuple[float, float]](), (1, 1)
    for keyframe in summarise(rejoined(scene.keyframes(), tuning), summaries, tuning):
        shots.append((keyframe.time if keyframe.flows is None else shots.pop()[0], keyframe.time))
        grid = keyframe.grid
    summaries, size = resolve(summaries, tuning), (scene.description.height, scene.description.width)
    fragments, inset = {key for key, each in summaries.items() if not each.number}, scene.description.inset

    def returns(track: int, time: float) -> bool:
        return gap_at(time, summaries[track], replace(tuning, join_seconds=tuning.gap_seconds)) is not None

    meeting = separated(keyed(rejoined(scene.keyframes(), tuning), summaries, tuning), tuning, fragments, returns)
    vague = fragments | {key for key, each in summaries.items() if not each.has_landmarks}
    parting = separated(scene.keyframes(backwards=True), tuning, vague, returns, backwards=True)
    forwards = carried(scene.keyframes(), summaries, tuning)
    backwards = carried(scene.keyframes(backwards=True), summaries, tuning, backwards=True)
    with_numbers = (numbered(each, summaries, tuning) for each in backwards)
    tracks, final = [*tracks_of(summaries, tuning).values()], smoothed(scene.keyframes(), tuning)
    if inset is not None:
        tracks = [replace(x, best=x.best._replace(box=placed_box(x.best.box, grid, inset))) for x in tracks]
        final = (placed(each, inset) for each in final)
    doubts = doubts_of(summaries.values(), shots, grid, inset.slices_in(size) if inset else slices(whole(size)), tuning)
    results: dict[str, Sequence[Any]] = {"tracks": tracks, "doubts": doubts, "shots": [start for start, _ in shots]}
    has_joints = any(each.has_landmarks for each in summaries.values())
    lost = _sweeps_for_lost(scene, footage, max(summaries), tuning) if footage and has_joints else []
    scene.finish([meeting, parting, forwards, with_numbers, *lost, final], results)


def _sweeps_for_lost(scene: Scene, footage: Footage, last_track: int, tuning: Tuning) -> list[Iterator[Keyframe]]:
    times, (frames, look) = scene.keyframe_times(), footage
    rising = with_lost_people(scene.keyframes(backwards=True), frames(times[::-1]), look, tuning, backwards=True)
    lying = with_lost_people(scene.keyframes(), frames(times), look, tuning, backwards=False)
    return [rising, with_lost_tracks(lying, last_track, tuning)]


def _reduced(clip: Clip) -> Clip:
    rows, columns = grid_of(*clip.frames.shape[1:3])
    if clip.frames.shape[1] <= 2 * rows:
        return clip
    return replace(clip, frames=np.stack([imaging.resize_image(x, (2 * rows, 2 * columns)) for x in clip.frames]))


def _flows(frames: Iterable[Frame]) -> Float32Array:
    return np.stack([frame.flow for frame in frames if frame.flow is not None])


def _moved(detections: Iterable[Detection], flow: Float32Array, grid: tuple[int, int]) -> list[Box]:
    """The boxes of people, moved along a flow."""
    return [each.shifted(*shift_of(each, flow, grid)).box for each in detections if each.label == PERSON]


def _with_future(keyframes: Iterable[Keyframe], seconds: float) -> Iterator[list[Keyframe]]:
    """Yield each keyframe in a list with those that follow it within about this time."""
    waiting = deque[Keyframe]()
    for keyframe in keyframes:
        waiting.append(keyframe)
        while keyframe.time - waiting[0].time >= seconds or len(waiting) > 100:
            yield [*waiting]
            waiting.popleft()
    while waiting:
        yield [*waiting]
        waiting.popleft()
