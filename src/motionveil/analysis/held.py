"""What people hold, throw or kick. It stays visible, so it is outlined in every frame, and never guessed."""

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from heapq import nlargest
from itertools import takewhile
from typing import NamedTuple

import cv2
import numpy as np

from .. import imaging
from .._core.types import Float32Array, Mask, UInt8Array
from ..scene.keypoints import ELBOW, HANDS, VISIBLE, WRIST, middle_of_hand, reach_of, size_of_hand
from ..scene.motion import grown
from ..scene.scene import (
    PERSON,
    Box,
    Detection,
    Keyframe,
    area,
    shared_cells,
    slices,
    union,
)
from .keyframes import Frame

_VETO, _HINT = -3.0, 1.0  # logits in a look at somebody: below which a thing is given up, and from which one is tried
_AGAIN, _SURE = 1.8, 2.6  # those in close looks: the least in any, and the least median in a stretch
_NEW, _PROOF = 3.6, 7.0  # the latter for a new thing, and its sum with the first look; below, cuffs and hair pass
_SEARCH, _CLOSE, _AT_HAND = 200, 81, 100  # patches of these looks, and of one at a hand
_AROUND, _CONTEXT = 2.2, 0.4  # least sides of a close look, relative to the lengths of a thing and of its owner
_SIDE = 56  # the same in cells
_LONG = 113  # cells from which a thing gets the finer look; a coarse outline takes in fingers, cloth and other things
_PEOPLE, _THINGS = 4, 6  # the most who are searched, and the most that are followed
_HANDS, _PALM, _REACH = 4, 6, 2.2  # the most hands that get a look, their least palm in cells, and its radius in palms
_LARGE, _LEAST = 0.25, 20  # least length of somebody who is searched, relative to the short side; and cells of a thing
_GROWTH = 2.5  # factor by which the area of a thing may grow within a stretch, or else its outline has spilled
_ALIKE, _SAME = 18, 0.99  # levels by which a cell may change, and the share of such cells from which no look is needed
_MEMORY, _ROOM = 0.65, 3  # weight of the last logits in these cells, and the cells around a thing that have any
_ELSEWHERE = 4.0  # logits by which a thing is less likely where it is not expected
_EDGE, _RIM = 45, 4  # least `_contrast`, as an outline that follows no edge is a guess; and the cells across a rim
_BADGE, _ENCLOSED = 0.2, 0.75  # of what is worn: its size relative to its owner's, and their share of its surroundings
_WITNESSES, _FRAMES = 3, 30  # least number of looks for that median; or of frames, in slow motion
_PAUSE, _PATIENCE = 0.13, 0.3  # the most seconds between looks; and those for which a thing may be lost, and must last
Look = Callable[[UInt8Array, Box, int], Float32Array]  # the logits of things in a window, seen with so many patches
LookInFrame = Callable[[Box, int], Float32Array]  # the same in one frame, which is brightened only once


class _Seen(NamedTuple):
    """A thing in a frame.

    Attributes:
        thing: With room around it. Its score is its highest logit, or 0 if it was only matched.
        logits: Those of its box.
        context: The least side of a look at it. Without its owner, a shoe or a watch passes for a thing.
    """

    thing: Detection
    logits: Float32Array
    frame: Frame
    context: int


def with_held(keyframes: Iterator[Keyframe], stretches: Iterable[Sequence[Frame]], look: Look) -> Iterator[Keyframe]:
    """Set `Keyframe.held`. stretches: the same frames, see `stretches_of`.

    New things are searched for at the end of each stretch, and are followed from there in both directions.
    """
    known: list[_Seen] = []
    for frames in _with_first_frames(stretches):
        batch, last = [next(keyframes)], frames[-1]
        while batch[-1].index < last.index:
            batch.append(next(keyframes))
        covered = union((one for each in batch for one in each.detections if one.label == PERSON), last.grid)
        hints, vetoed = _searched(last, batch[-1].detections, look)
        paths = [[*_followed(each, frames, look)] for each in known if frames[0].flow is not None]
        paths, known = [_borne_out(each, last, vetoed) for each in paths if each], []
        for path in (each for each in paths if _lasts(each, last) and _is_new(each[-1], known)):
            known += path[-1:] if any(_share(each, covered) for each in path) else ()
        for hint in (each for each in hints if len(known) < _THINGS and _is_new(each, known)):
            least, seen = max(_NEW, _PROOF - hint.thing.score), _looked_at(hint, None, look)
            if seen is None or seen.thing.score < least or not _is_new(seen, known):
                continue
            if _median(path := [seen, *_followed(seen, frames[-2::-1], look)]) >= least:
                known.append(seen)
                paths.append(path if path[-1].frame is frames[0] else _while_sure(path))
        shown = [seen for path in paths for seen in _unless_worn(path, batch)]
        yield from (_with_things(each, shown) for each in batch)


def _with_first_frames(stretches: Iterable[Sequence[Frame]]) -> Iterator[Sequence[Frame]]:
    """Join the first frame of a shot to the next stretch. On its own, it proves nothing."""
    first: Sequence[Frame] = []
    for frames in stretches:
        ready, first = (first, frames) if frames[0].flow is None else ([*first, *frames], [])
        yield from filter(None, [ready])
    yield from filter(None, [first])


def _median(path: Sequence[_Seen]) -> float:
    """That of the scores of a thing; 0 if it was seen too briefly."""
    scores = [each.thing.score for each in path if each.thing.score]
    if len(path) < _FRAMES and (len(scores) < _WITNESSES or abs(path[-1].frame.time - path[0].frame.time) < _PATIENCE):
        return 0.0
    return float(np.median(scores or [0]))


def _lasts(path: Sequence[_Seen], last: Frame) -> bool:
    return _median(path) >= _SURE and last.time - path[-1].frame.time <= _PATIENCE


def _borne_out(path: list[_Seen], last: Frame, vetoed: Mask) -> list[_Seen]:
    """What may be shown of a known thing. If it ends where nothing is held, there is no telling when it slipped."""
    if last.time - path[-1].frame.time <= _PAUSE and _share(path[-1], vetoed) > 0.8:
        return []
    return path if _lasts(path, last) else _while_sure(path)


def _while_sure(path: Sequence[_Seen]) -> list[_Seen]:
    """Before a thing is lost, its outline tends to slip onto whatever is near."""
    sure = [index for index, each in enumerate(path) if each.thing.score >= _SURE]
    end = sure[-1] if _median(path) >= _SURE else 0
    return [*path[:end], *takewhile(lambda each: not 0 < each.thing.score < _SURE, path[end:])]


def _unless_worn(path: Sequence[_Seen], keyframes: Sequence[Keyframe]) -> list[_Seen]:
    """The views in which a thing is not `_is_worn`; none unless they are the most, as a badge can swing out."""
    people = {each.index - back: each.detections for each in keyframes for back in range(len(each.times))}
    free = [each for each in path if not _is_worn(each.thing, people[each.frame.index])]
    return free if 2 * len(free) > len(path) else []


def _is_new(seen: _Seen, known: Iterable[_Seen]) -> bool:
    return _share(seen, union((each.thing for each in known), seen.frame.grid)) < 0.5


def _share(seen: _Seen, mask: Mask) -> float:
    """How much of a thing lies in a mask (rows, columns)."""
    return float(mask[slices(seen.thing.box)][seen.thing.cells > 0].mean())


def _with_things(keyframe: Keyframe, seen: Sequence[_Seen]) -> Keyframe:
    indices = range(keyframe.index + 1 - len(keyframe.times), keyframe.index + 1)
    things = [[each.thing for each in seen if each.frame.index == index] for index in indices]
    masks = np.stack([union(each, keyframe.grid) for each in things]) if any(things) else None
    return replace(keyframe, held=masks)


def _is_worn(thing: Detection, people: Iterable[Detection]) -> bool:
    """Whether a thing is small, and has somebody all around it. The network takes name badges for held things."""
    size = float(np.sqrt(np.count_nonzero(thing.cells)))
    (left, top, right, bottom), room = thing.box, max(0, round(size / 2) + 1 - _ROOM)
    is_around = np.pad(thing.cells == 0, room, constant_values=True)
    box = left - room, top - room, right + room, bottom + room
    larger = (each for each in people if each.label == PERSON and size**2 < _BADGE**2 * each.silhouette.sum())
    return any((each.within(box) > 0)[is_around].mean() > _ENCLOSED for each in larger)


def _searched(frame: Frame, detections: Iterable[Detection], look: Look) -> tuple[list[_Seen], Mask]:
    """What the largest people may hold, the likeliest first; and the cells in which they clearly hold nothing."""
    people, hints = [each for each in detections if each.label == PERSON], list[_Seen]()
    best, covered = np.full(frame.grid, np.nan, np.float32), union(people, frame.grid)
    largest, in_frame = nlargest(_PEOPLE, people, lambda each: area(each.box)), partial(look, frame.bright)
    for person in (searched := [each for each in largest if max(each.cells.shape) >= _LARGE * min(frame.grid)]):
        if window := grown(person.box, max(person.cells.shape) // 8, frame.grid):
            best[slices(window)] = np.fmax(best[slices(window)], logits := in_frame(window, _SEARCH))
            hints += (_Seen(*each, frame, _context_of(person)) for each in _things(logits, window))
    hints += (each for each in _in_hands(frame, searched, in_frame) if _share(each, best >= _VETO) > 0.5)
    hints = [each for each in hints if each.thing.score >= _HINT and _share(each, covered)]
    return nlargest(2 * _THINGS, hints, lambda each: each.thing.score), best < _VETO


def _in_hands(frame: Frame, people: Iterable[Detection], look: LookInFrame) -> Iterator[_Seen]:
    """Yield what is surely a thing near the largest hands. A look at all of somebody misses the glass in one."""
    hands = ((*hand, person) for person in people for hand in _hands(person))
    for palm, middle, person in nlargest(_HANDS, hands, lambda each: each[0]):
        x, y, radius = round(middle.real), round(middle.imag), round(_REACH * palm)
        if palm >= _PALM and (window := grown((x, y, x, y), max(radius, _SIDE // 3), frame.grid)):
            things = _things(look(window, _AT_HAND), window)
            yield from (_Seen(*each, frame, _context_of(person)) for each in things if each[0].score >= _NEW)


def _context_of(person: Detection) -> int:
    return max(_SIDE, round(_CONTEXT * max(person.cells.shape)))


def _hands(person: Detection) -> Iterator[tuple[float, complex]]:
    """Yield the length of the palm and the middle of each hand, in cells. A thing often hides the fingers."""
    if (keypoints := person.keypoints) is None:
        return
    for side, group in enumerate(HANDS):
        if (hand := keypoints[group]).any():
            yield size_of_hand(hand), middle_of_hand(hand[2:])
        elif keypoints[WRIST + side, 2] >= VISIBLE:
            wrist, elbow = (complex(*keypoints[each + side, :2]) for each in (WRIST, ELBOW))
            yield 0.4 * reach_of(keypoints), wrist + 0.35 * (wrist - elbow)


def _followed(last: _Seen, frames: Iterable[Frame], look: Look) -> Iterator[_Seen]:
    """Yield a thing in those of the frames in which it is seen, until it is lost."""
    largest, place = _GROWTH * last.thing.cells.sum(), last.thing.box
    for frame in frames:
        if (seconds := abs(frame.time - last.frame.time)) > _PATIENCE:
            return
        expected, is_alike = _matched(last, place, frame)
        if seconds < _PAUSE and is_alike[last.thing.cells > 0].mean() >= _SAME:
            place = expected.thing.box
            yield expected._replace(thing=replace(expected.thing, cells=last.thing.cells * is_alike, score=0))
        elif (seen := _looked_at(expected, is_alike, look)) and seen.thing.cells.sum() <= largest:
            place = seen.thing.box
            yield (last := seen)


def _matched(last: _Seen, place: Box, frame: Frame) -> tuple[_Seen, Mask]:
    """A thing moved to its best match near a place in another frame, and which of its cells look the same."""
    box, template = last.thing.box, last.frame.picture[slices(last.thing.box)]
    window = grown(place, reach := max(last.logits.shape) // 2 + _ROOM, frame.grid) or box
    mask = imaging.dilate(last.thing.cells > 0, 1).view(np.uint8)
    errors = cv2.matchTemplate(frame.picture[slices(window)], template, cv2.TM_SQDIFF, mask=mask) / mask.sum()
    steps = (imaging.pixel_grid(*errors.shape) + window[:2] - box[:2]).reshape(-1, 2)
    # What is plain matches in many places.
    thing = last.thing.shifted(
        *steps[np.argmin(errors.ravel() + _ALIKE * np.hypot(*steps.T) / reach)].astype(int).tolist()
    )
    is_alike = cv2.absdiff(frame.picture[slices(thing.box)], template).max(2) < _ALIKE
    return last._replace(thing=thing, frame=frame), cv2.medianBlur(is_alike.view(np.uint8), 3) > 0


def _looked_at(expected: _Seen, is_alike: Mask | None, look: Look) -> _Seen | None:
    """What a close look shows of a thing. is_alike: see `_matched`; None for a new one."""
    place, former, frame, context = expected
    (left, top, right, bottom), side = place.box, max(context, round(_AROUND * max(former.shape)))
    x, y = (left + right) // 2, (top + bottom) // 2
    window = grown((x, y, x, y), side // 2, frame.grid) or place.box
    logits = look(frame.bright, window, _SEARCH if max(former.shape) > _LONG else _CLOSE)
    if is_alike is not None:  # its last view calms its outline, bridges a blur, and keeps it from what it touches
        distances = imaging.distance_transform(place.within(window) == 0) / np.sqrt(place.cells.sum())
        logits -= _ELSEWHERE * (3 * distances).clip(max=1)
        inside = logits[slices(place.box, window)]
        inside += _MEMORY * imaging.smooth(is_alike.astype(np.float32), 1.5) * (former - inside)
    found = [_Seen(*each, frame, context) for each in _things(logits, window)]
    found = [each for each in found if each.thing.score >= _AGAIN and shared_cells(each.thing, place)]
    best = max(found, key=lambda each: shared_cells(each.thing, place), default=None)
    return best if best and _contrast(best.thing, frame.clear_picture) >= _EDGE else None


def _contrast(thing: Detection, picture: UInt8Array) -> float:
    """That in the clearest fifth of the rim of a thing, in levels of RGB. picture: see `Frame`."""
    own, colours = thing.cells > 0, cv2.cvtColor(picture[slices(thing.box)], cv2.COLOR_YCrCb2RGB)
    steps = cv2.morphologyEx(colours, cv2.MORPH_GRADIENT, np.ones((5, 5), np.uint8)).max(2)
    rim = own & imaging.dilate(~own, _RIM)
    return float(np.quantile(steps[rim], 0.8)) if rim.any() else 0.0


def _things(logits: Float32Array, window: Box) -> Iterator[tuple[Detection, Float32Array]]:
    """Yield `_Seen.thing` and `_Seen.logits` of each thing in a window."""
    pieces = imaging.components(logits > 0)
    for number in 1 + np.flatnonzero(np.bincount(pieces.ravel())[1:] >= _LEAST):
        rows, columns = box = imaging.box_of(piece := pieces == number, _ROOM)
        cells, score = piece[box].astype(np.uint8), float(logits[piece].max())
        yield Detection(window[0] + columns.start, window[1] + rows.start, cells, score), logits[box].copy()
