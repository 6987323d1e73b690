"""How much of an object may show in front of people: of one that a user has given, and of what they hold."""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import product
from typing import NamedTuple

import cv2
import numpy as np

from .. import imaging
from .._core.types import Mask
from ..scene.context import with_context
from ..scene.frames import SceneFrame, Subject
from ..scene.scene import FRINGE, HEAD, PERSON, Detection, cropped, union, whole
from .cover import cells_of

FLASH = 0.301
"""The seconds for which a held thing must be visible without a break; a millisecond allows for rounded times."""
_ALL = range(1, FRINGE + 1)
_CUT = 0.35  # share of a held thing from which none of it shows if that must not
_STEP, _SPECK = 1.0, 10  # the largest `_distance` that a thing covers within a frame, and its least number of cells
_SWOLLEN = 1.2  # its area relative to the usual one, from which it is trimmed


class _Shown(NamedTuple):
    """A frame with the held things that may show in it. links: the same thing in the frame before, by thing."""

    time: float
    frame: SceneFrame
    links: dict[Detection, Detection | None]


def with_visible_things(frames: Iterable[SceneFrame], margin: float, seconds: float = FLASH) -> Iterator[SceneFrame]:
    """Reduce `SceneFrame.held` to what is not `protected`, and stays in view for some seconds without swelling.

    Frames are delayed by that time. margin: around people, relative to the short side of a frame.
    """
    for now, near in with_context(_linked(frames, margin), seconds, waits=seconds > 0):
        # Counted in frames, the verdict is the same all along a track.
        least = max(sum(each.time < now.time for each in near), sum(each.time > now.time for each in near))
        things = [_unswollen(each, now.time) for each in _tracks(near) if now.time in each and len(each) > least]
        yield replace(now.frame, held=union(things, now.frame.grid) if things else None)


def _linked(frames: Iterable[SceneFrame], margin: float) -> Iterator[_Shown]:
    links: dict[Detection, Detection | None] = {}
    for frame in frames:
        earlier, links = [*links], dict.fromkeys(_unprotected(frame, margin))
        for old, new in sorted(product(earlier, links), key=lambda pair: _distance(*pair)):
            if links[new] is None and old not in links.values() and _distance(old, new) < _STEP:
                links[new] = old
        yield _Shown(frame.time, frame, links)


def _distance(one: Detection, other: Detection) -> float:
    """The mean distance between the edges of two things, relative to the length of the shorter one."""
    return float(abs(np.subtract(one.box, other.box)).mean() / min(max(one.cells.shape), max(other.cells.shape)))


def _unprotected(frame: SceneFrame, margin: float) -> Iterator[Detection]:
    if frame.held is not None and frame.held.any():
        cells = protected(frame.subjects, frame.held, margin * min(frame.grid), is_given=False)
        pieces = imaging.components(frame.held & ~cells)
        for number in 1 + np.flatnonzero(np.bincount(pieces.ravel())[1:] >= _SPECK):
            yield from filter(None, [cropped((pieces == number).view(np.uint8), whole(frame.grid), 0)])


def _tracks(frames: Iterable[_Shown]) -> Iterable[dict[float, Detection]]:
    """The views of each thing, by time."""
    tracks: dict[Detection | None, dict[float, Detection]] = {}
    for time, _, links in frames:
        for new, old in links.items():
            tracks[new] = tracks.pop(old, {}) | {time: new}
    return tracks.values()


def _unswollen(track: dict[float, Detection], now: float) -> Detection:
    """No thing swells for a moment. If its outline does, it has taken in a shoe or a hand, and gets its usual shape."""
    sides = ([each.cells for time, each in track.items() if side * (time - now) > 0] for side in (-1, 1))
    modest = (sorted(each, key=np.count_nonzero)[len(each) // 4] for each in sides if len(each) >= 4)
    thing = track[now]
    usual = max(modest, key=np.count_nonzero, default=thing.cells)
    if thing.cells.sum() < _SWOLLEN * usual.sum():
        return thing
    room = max(0, *np.subtract(usual.shape, thing.cells.shape).tolist()) + 1
    depths = imaging.distance_transform(np.pad(thing.cells, room) > 0)
    template = imaging.distance_transform(np.pad(usual, 1) > 0)[1:-1, 1:-1]
    *_, (x, y), _ = cv2.minMaxLoc(cv2.matchTemplate(depths, template, cv2.TM_SQDIFF))
    shape = Detection(thing.left + x - room, thing.top + y - room, usual, 0)
    return replace(thing, cells=thing.cells & shape.within(thing.box))


def protected(subjects: Sequence[Subject], objects: Mask, margin: float, *, is_given: bool = True) -> Mask:
    """The cells of people that stay covered whatever a mask of objects (rows, columns) says. It may have slipped.

    These are heads, the fringe of those whose head is unknown, and all of somebody who is mostly in the mask.
    is_given: whether a user has given it. If not, see `_beside_held`.
    """
    people = [each for each in subjects if each.views[0].label == PERSON]
    grid, cells = (objects.shape[0], objects.shape[1]), np.zeros_like(objects)
    hosts = [view for person in people for view in person.views if view.number and view.head is not None]
    for person in people:
        for view in person.views:
            body = view.without_guesses().silhouette_in(whole(grid))
            if not view.number and view.is_assumed:  # it is probably nobody, and gives way to an object that is seen
                cells |= cells_of([view], grid, HEAD, margin)
            elif not is_given:
                cells |= _beside_held(view, body, objects, hosts, margin)
            elif 2 * (body & objects).sum() >= body.sum():
                cells |= cells_of([view], grid, _ALL, margin)
            else:
                cells |= cells_of([view], grid, (*HEAD, FRINGE) if view.head is None else HEAD, margin)
        known = (each for view in person.views for each in (view.head, view.former_head))
        if heads := [each for each in (person.head(), *known) if each is not None]:
            path, radius = np.rint([*heads, heads[0]])[:, :2].astype(np.int32), max(each[2] for each in heads)
            cv2.polylines(cells.view(np.uint8), [path], False, 1, min(9_999, int(2.8 * radius) + 3))
    return cells if is_given else _with_scraps(cells, objects)


def _with_scraps(cells: Mask, held: Mask) -> Mask:
    """Protected cells, and the rest of each thing that they cut up. Its scraps would flicker."""
    things = imaging.components(held)
    is_cut = np.bincount(things.ravel(), cells.ravel()) > _CUT * np.bincount(things.ravel())
    return np.asarray(cells | (held & is_cut[things]))


def _beside_held(view: Detection, body: Mask, held: Mask, hosts: Sequence[Detection], margin: float) -> Mask:
    """The cells of somebody that no held thing uncovers. body: their silhouette. hosts: all who have a known head.

    A head can pass for a ball. So all of somebody stays covered unless it is known where their head is: found, on a
    host of whom they are a piece, or probably beyond the frame. In that last case, their silhouette stays covered.
    """
    grid = held.shape[0], held.shape[1]
    own, heads = body if body.any() else view.within(whole(grid)) > 0, cells_of([view], grid, HEAD, margin)
    is_piece = not view.number and any((own & (each.within(whole(grid)) > 0)).sum() > 0.8 * own.sum() for each in hosts)
    if is_piece:
        return heads
    is_cut_off = view.is_hand or own[:2].any() or own[:, :2].any() or own[:, -2:].any()
    if 4 * (own & held).sum() >= own.sum() or (view.head is None and not is_cut_off):
        return cells_of([view], grid, _ALL, margin)
    return heads | own if view.head is None else heads
