"""People do not split. Whoever is detected in two pieces for an instant, as on both sides of a pole, stays one person.

The tracker cannot know that, as it does not look ahead. It gives a piece to another track, which may then take over.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import permutations

from ..scene.context import with_context
from ..scene.scene import Detection, Keyframe, intersection, united
from .plausibility import with_covered
from .tracking import similarity
from .tuning import INSTANT, Tuning

_GROWTH = 1.6  # factor by which the area of somebody may change meanwhile


def rejoined(keyframes: Iterable[Keyframe], tuning: Tuning) -> Iterator[Keyframe]:
    """Yield tracked keyframes in which such people are whole, and keep their tracks.

    From then on, neither track is recognised, and thus shown: one may be a stranger in the same clothes.
    """
    heirs = dict[int, int]()  # the tracks that have taken over, and from which
    doubted = set[int]()
    for keyframe, near in with_context(keyframes, tuning.patience):
        found, handovers = {each.track: each for each in keyframe.detections}, dict[int, int]()
        for main, piece in permutations(keyframe.detections, 2):
            is_free = found.get(main.track) is main and found.get(piece.track) is piece
            if is_free and (tracks := _handover(main, piece, keyframe, near, tuning)):
                first, last = tracks
                found[first] = _joined(main, piece, keyframe.grid)
                doubted.update(tracks)
                handovers[last] = heirs.get(first, first)
                del found[last]
        names = {key: key for key in found}
        for new, old in [*heirs.items()]:
            if new in found and old not in names.values():
                names[new] = old
            elif new not in handovers:  # from here on, it may be anybody
                del heirs[new]
        named = (
            replace(each, track=names[key], is_recognised=each.is_recognised and key not in doubted)
            for key, each in found.items()
        )
        yield replace(keyframe, detections=tuple(named))
        heirs |= handovers


def _joined(main: Detection, piece: Detection, grid: tuple[int, int]) -> Detection:
    """Both as one. The fingers of the piece stay covered, and so do the landmarks that it has given up."""
    both = with_covered(united(main, piece), None, piece.former_head, grid)
    for pose in piece.poses:
        both = with_covered(both, pose, None, grid)
    return both


def _handover(
    main: Detection, piece: Detection, now: Keyframe, near: Sequence[Keyframe], tuning: Tuning
) -> tuple[int, int] | None:
    """If two detections are one body just before and just after, and it changes its track: these two tracks."""
    if _rank(piece) > _rank(main) or not intersection(main.box, piece.box):
        return None
    ends, times, index = list[Detection](), list[float](), near.index(now)
    for side in (near[index::-1], near[index:]):
        for keyframe in side:
            pair = [each for each in keyframe.detections if each.track in (main.track, piece.track)]
            if len(pair) < 2 or all(map(_has_landmarks, pair)):
                break
            times.append(keyframe.time)
        if len(pair) != 1 or not pair[0].has_joints:
            return None
        ends += pair
    (first, last), areas = ends, [each.silhouette.sum() for each in (*ends, united(main, piece))]
    is_same = max(areas) < _GROWTH * min(areas) and similarity(first.colours, last.colours) >= tuning.rival_colours
    is_brief = max(times) - min(times) <= INSTANT
    return (first.track, last.track) if is_same and is_brief and first.track != last.track else None


def _has_landmarks(person: Detection) -> bool:
    return person.has_joints or person.head is not None


def _rank(person: Detection) -> tuple[bool, int]:
    return _has_landmarks(person), int(person.silhouette.sum())
