"""What people hold, throw or kick. It stays visible, so it is outlined in every frame, and never guessed."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from typing import NamedTuple

import cv2
import numpy as np

from .. import imaging
from .._core.types import Float32Array, UInt8Array
from ..scene.motion import grown
from ..scene.scene import PERSON, Box, Detection, Keyframe, area, cropped, shared_cells, slices, union, united
from .keyframes import Frame

_HINT, _OUTLINE, _AGAIN, _SURE = -1.0, 0.0, 0.8, 2.2  # logits: for a close look, of outlines, of known and new things
_SEARCH, _CLOSE = 200, 81  # patches of a look at somebody, and of one at a thing
_WIDE, _NARROW, _LEAST = 2.6, 1.7, 28  # sides of the latter, relative to the length of the thing, and at least in cells
_PEOPLE, _THINGS = 2, 2  # the most who are searched, and the most that are followed
_LARGE = 0.25  # least length of somebody who is searched, relative to the short side
_GROWTH = 2.5  # factor by which the area of a thing may grow within a stretch, or else its outline has spilled
_WHOLE = 0.75  # share of its last view that must be found again
_RIM, _ALIKE = 0.15, 36  # share of its radius that may show its surroundings; and levels by which it may differ
_SNAP = 0.3  # distance over which an outline follows edges, relative to the root of its area
_BADGE, _ENCLOSED = 0.2, 0.75  # of what is worn: its size relative to its owner's, and their share of its surroundings
_WITNESSES = 4  # frames of a stretch in which a thing must be sure
_PATIENCE, _BLURRED = 0.3, 0.13  # seconds for which a lost thing is looked for, and for which a match is enough
Look = Callable[[UInt8Array, Box, int], Float32Array]  # the logits of things in a window, seen with so many patches


class _Seen(NamedTuple):
    """A thing, whose score is its highest logit, and the frame that shows it."""

    thing: Detection
    frame: Frame


def with_held(keyframes: Iterator[Keyframe], stretches: Iterable[Sequence[Frame]], look: Look) -> Iterator[Keyframe]:
    """Set `Keyframe.held`. stretches: the same frames, see `stretches_of`.

    New things are searched for at the end of each stretch, and are followed from there in both directions.
    """
    known: list[_Seen] = []
    for frames in stretches:
        batch, last = [next(keyframes)], frames[-1]
        while batch[-1].index < last.index:
            batch.append(next(keyframes))
        people = [each for each in batch[-1].detections if each.label == PERSON]
        paths = [[*_followed(each, frames, look)] for each in known if frames[0].flow is not None]
        recent = (path[-1] for path in paths if _is_sure(path) and last.time - path[-1].frame.time <= _PATIENCE)
        known = [each for each in recent if _is_near(each.thing, people)]
        for hint in _hints(last, people, look) if len(known) < _THINGS else ():
            if len(known) < _THINGS and (seen := _new(hint, last, known, look)):
                known.append(seen)
                paths.append([seen, *_followed(seen, frames[-2::-1], look)])
        shown = [seen for path in paths if _is_sure(path) for seen in path]
        yield from (_with_things(each, shown) for each in batch)


def _is_sure(path: Iterable[_Seen]) -> bool:
    return sum(each.thing.score >= _SURE for each in path) >= _WITNESSES


def _is_near(thing: Detection, people: Iterable[Detection]) -> bool:
    """Whether a thing is within its own length of anybody."""
    (left, top, right, bottom), reach = thing.box, max(thing.cells.shape)
    return any(each.within((left - reach, top - reach, right + reach, bottom + reach)).any() for each in people)


def _with_things(keyframe: Keyframe, seen: Sequence[_Seen]) -> Keyframe:
    indices = range(keyframe.index + 1 - len(keyframe.times), keyframe.index + 1)
    seen = [each for each in seen if each.frame.index in indices and not _is_worn(each.thing, keyframe.detections)]
    things = [[_outlined(each) for each in seen if each.frame.index == index] for index in indices]
    masks = np.stack([union(each, keyframe.grid) for each in things]) if any(things) else None
    return replace(keyframe, held=masks)


def _is_worn(thing: Detection, people: Iterable[Detection]) -> bool:
    """Whether a thing is small, and has somebody all around it. The network takes name badges for held things."""
    size = float(np.sqrt(np.count_nonzero(thing.cells)))
    (left, top, right, bottom), room = thing.box, round(size / 2) + 1
    is_around = np.pad(thing.cells == 0, room, constant_values=True)
    box = left - room, top - room, right + room, bottom + room
    larger = (each for each in people if each.label == PERSON and size**2 < _BADGE**2 * each.silhouette.sum())
    return any((each.within(box) > 0)[is_around].mean() > _ENCLOSED for each in larger)


def _outlined(seen: _Seen) -> Detection:
    """A thing whose outline follows the edges in its frame. The network's wobbles, and takes in bits of people."""
    radius = max(2, round(_SNAP * np.sqrt(seen.thing.cells.sum())))
    window = grown(seen.thing.box, radius, seen.frame.grid) or seen.thing.box
    picture = _pixels(seen.frame, window)
    shares = imaging.guided_filter(seen.thing.within(window).astype(np.float32), picture, radius)
    return replace(seen.thing, left=window[0], top=window[1], cells=(imaging.smooth(shares, 0.7) > 0.5).view(np.uint8))


def _pixels(frame: Frame, box: Box) -> UInt8Array:
    """The cells (h, w, 3) of a box in RGB."""
    return imaging.resize_image(frame.bright, frame.grid)[slices(box)]


def _hints(frame: Frame, people: Iterable[Detection], look: Look) -> list[Detection]:
    """What the largest people may hold, the likeliest first."""
    found, grid = list[Detection](), frame.grid
    for person in sorted(people, key=lambda each: -area(each.box))[:_PEOPLE]:
        length = max(person.cells.shape)
        if length >= _LARGE * min(grid) and (window := grown(person.box, length // 8, grid)):
            things = _things(look(frame.bright, window, _SEARCH), window, _HINT)
            found += (each for each in things if shared_cells(each, person))
    return sorted(found, key=lambda each: -each.score)[:_THINGS]


def _new(hint: Detection, frame: Frame, known: Sequence[_Seen], look: Look) -> _Seen | None:
    """The thing at a hint, if a close look is sure of it, and it is not yet known."""
    if any(shared_cells(hint, each.thing) for each in known):
        return None
    thing = _nearest(hint, frame, look, _NARROW)
    is_new = thing is not None and thing.score >= _SURE and not any(shared_cells(thing, each.thing) for each in known)
    return _Seen(thing, frame) if thing and is_new else None


def _followed(last: _Seen, frames: Iterable[Frame], look: Look) -> Iterator[_Seen]:
    """Yield a thing in those of the frames in which it is seen, until it is lost.

    The network misses all or part of a thing that motion blurs. Then it is where the picture matches its last view.
    """
    usual, place, time = last.thing, last.thing, last.frame.time  # at which the network last saw any of it
    for frame in frames:
        thing = _nearest(place, frame, look, _WIDE, usual)
        if thing is None or thing.score < _SURE:  # it is recognised better from nearer
            thing = _nearest(thing or place, frame, look, _NARROW, usual) or thing
        if thing is not None and thing.score < (_AGAIN if shared_cells(thing, place) else _SURE):
            thing = None
        time = frame.time if thing else time
        if abs(frame.time - time) > _PATIENCE:
            return
        is_whole = thing is not None and thing.cells.sum() >= _WHOLE * last.thing.cells.sum()
        match = None if is_whole else _matched(last, place, frame)
        if match is not None and (thing is None or shared_cells(thing, match)):
            place = united(match, thing or match)
            yield from [_Seen(place, frame)] if abs(frame.time - time) <= _BLURRED else ()
        elif thing is not None:
            yield (last := _Seen(place := thing, frame))


def _matched(view: _Seen, place: Detection, frame: Frame) -> Detection | None:
    """The cells near a place that look like the inside of a thing in another frame; None unless nearly all do."""
    height, width = view.thing.cells.shape
    depths = imaging.distance_transform(np.pad(view.thing.cells > 0, 1))[1:-1, 1:-1]
    inside = depths > _RIM * depths.max()
    if (window := grown(place.box, max(height, width), frame.grid)) is None or inside.sum() < _LEAST:
        return None
    template, picture = _pixels(view.frame, view.thing.box), _pixels(frame, window)
    errors = cv2.matchTemplate(picture, template, cv2.TM_SQDIFF, mask=inside.view(np.uint8)) / inside.sum()
    least, _, (x, y), _ = cv2.minMaxLoc(errors)
    if (errors < least + _ALIKE**2 / 2).sum() > inside.sum() / 2:  # a white ball matches anywhere on a white shirt
        return None
    differences = imaging.smooth(cv2.absdiff(picture[y : y + height, x : x + width], template), 1.0).max(2)
    cells = inside & (differences < _ALIKE)
    is_found = cells.sum() >= _WHOLE * inside.sum()
    return cropped(cells.view(np.uint8), (window[0] + x, window[1] + y, 0, 0), 0) if is_found else None


def _nearest(
    place: Detection, frame: Frame, look: Look, context: float, usual: Detection | None = None
) -> Detection | None:
    """What a close look shows at a place. usual: the same thing at another time, which tells its size."""
    left, top, right, bottom = place.box
    length = max(*place.cells.shape, *(usual or place).cells.shape)
    x, y, side = (left + right) // 2, (top + bottom) // 2, max(_LEAST, round(context * length))
    window = grown((x, y, x, y), side // 2, frame.grid) or place.box
    largest = _GROWTH * np.count_nonzero(usual.cells) if usual else np.inf
    found = (
        each for each in _things(look(frame.bright, window, _CLOSE), window, _OUTLINE) if each.cells.sum() <= largest
    )
    return max(found, key=lambda each: (shared_cells(each, place), each.score), default=None)


def _things(logits: Float32Array, window: Box, least: float) -> Iterator[Detection]:
    pieces = imaging.components(logits >= least)
    for piece in (pieces == number for number in range(1, pieces.max() + 1)):
        yield from filter(None, [cropped(piece.view(np.uint8), window, float(logits[piece].max()))])
