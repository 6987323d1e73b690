"""Joints for those whose head is above the frame. Without a head, the pose network folds a body into what it sees.

So it looks where the whole body would be, with and without a chest and a head painted in. The paint finds more people,
but bends their legs more often. Lengths are relative to their full height.
"""

from dataclasses import replace
from functools import cache
from heapq import nlargest
from itertools import product
from typing import NamedTuple

import cv2
import numpy as np

from ..._core.types import Float32Array, Mask, UInt8Array
from ...networks.landmarks import POSE_PIXELS, Square
from ...scene.keypoints import FAINT, PINKY, WRIST, size_of_hand
from ...scene.scene import HEAD, PERSON, Detection, Keyframe, has_values, whole
from ..heads import with_head
from ..landmarks import Finder, with_more_hands
from ..plausibility import has_face, may_lose_head, with_covered, with_outstanding_head, within_frame
from ..verification import Prober, verified
from .adoption import with_former
from .looks import JOINTS, Look, crop_of, is_inside

_MOST = 4  # people in a frame, the largest first
_CUTS = 0.2, 0.27, 0.35, 0.43  # how much may be above the frame: from the shoulders to the waist
_SIDE, _SHOULDERS, _WIDTH = 1.3, 0.2, 0.23  # of the square, from crown to shoulders, and across a trunk with its arms
_EDGE, _SIZE = 0.15, 0.15  # least width at the edge, relative to the root of the area; and that to the short side
_FIT, _DISTINCT = 0.6, 0.4  # least IoU with the network's silhouette, and least mean of `Pose.peaks` in the frame
_OF_HEAD = 0.4  # largest share of a trunk that the parts mistake for a head
_NECK = 0.6  # its greatest width, relative to a trunk
_PLAIN = 1.2  # weight of a look without paint
_MEMORY = 0.75  # weight of earlier keyframes
_GOOD, _SETTLED = 0.52, 1.2  # products of IoU and peaks, now and summed so far, from which no other guess is tried
_SKIN, _HAIR = (150, 110, 90), (40, 30, 30)


class _Guesses(NamedTuple):
    """The ways in which somebody may go on beyond the frame.

    Attributes:
        heights: Their height in cells for each.
        scores: How well each has fitted, first with paint and then without.
        width: See `_width_at_top`, when one last fitted; infinite if none has.
    """

    heights: np.ndarray
    scores: np.ndarray
    width: float


class Continuation:
    """Finds the joints of truncated people. Call it once per keyframe of a video. probe: see `verified`."""

    def __init__(self, probe: Prober) -> None:
        self._probe, self._guesses = probe, dict[int, _Guesses]()  # by track

    def __call__(self, keyframe: Keyframe, finder: Finder) -> Keyframe:
        last, self._guesses, people, grid = self._guesses, {}, [*keyframe.detections], finder.grid
        truncated = (each for each in people if _is_truncated(each, last.get(each.track), grid))
        for person in nlargest(_MOST, truncated, lambda each: each.cells.size):
            look, self._guesses[person.track] = _best_look(person, last.get(person.track), finder)
            if look is not None:
                found = verified([_posed(look, person)], self._probe, finder)[0]
                people[people.index(person)] = with_former(found, person, grid)
        return replace(keyframe, detections=tuple(people))


def _is_truncated(person: Detection, last: _Guesses | None, grid: tuple[int, int]) -> bool:
    """Whether the top of the frame cuts through somebody large who shows no head, and who is more than a hand."""
    if person.label != PERSON or person.top > 2 or has_face(person):
        return False
    size, width = float(np.sqrt(person.silhouette.sum())), _width_at_top(person)
    if size < _SIZE * min(grid) or width < _EDGE * size or any(size_of_hand(each) > size / 3 for each in person.hands):
        return False
    if has_values(person.cells, HEAD).sum() > _OF_HEAD * size**2:  # a head in close-up can fit a body too
        return False
    # Unless somebody bends, no head comes into view before the cut has narrowed to a neck.
    is_still_cut = last is not None and width > _NECK * last.width and may_lose_head(person, grid)
    return is_still_cut or _head_of(person) is None


def _width_at_top(person: Detection) -> int:
    """In how many columns a silhouette touches the top of the frame."""
    return int(person.silhouette_in((person.left, 0, person.box[2], 3)).any(0).sum())


def _head_of(person: Detection) -> Float32Array | None:
    return within_frame(with_outstanding_head(with_head(person))).head


def _posed(look: Look, person: Detection) -> Detection:
    """Somebody with these joints. What was taken for their head stays covered."""
    keypoints = look.keypoints
    for wrist in keypoints[WRIST:PINKY]:  # the network hangs an arm from each painted shoulder
        wrist[2] = wrist[2] if wrist[4] >= _DISTINCT and wrist[1] > 0 else min(wrist[2], FAINT / 2)
    found = with_covered(person, None, _head_of(person), look.grid)
    found = replace(found, keypoints=keypoints[:, :4].copy(), head=None, doubted=None)
    return with_more_hands(found, person.hands, look.grid[1])


def _best_look(person: Detection, last: _Guesses | None, finder: Finder) -> tuple[Look | None, _Guesses]:
    """The look by the guess that has fitted best, unless it fails now; and the guesses for the next keyframe."""
    mask, cuts = person.silhouette_in(whole(finder.grid)), np.array(_CUTS)
    bottom = np.flatnonzero(mask.any(1))[-1] + 1
    # Their feet may be hidden too. Then only their width tells their size.
    by_feet, by_width = bottom / (1 - cuts), np.median(mask[: bottom // 2 + 1].sum(1)) / _WIDTH
    heights = np.r_[by_feet, np.maximum(by_feet * (1.25 if bottom > len(mask) - 3 else 1), by_width)]
    last = last or _Guesses(heights, np.zeros(2 * len(heights)), np.inf)
    heights = heights + _MEMORY * (last.heights - heights)
    guesses = [*product((True, False), zip(heights.round(), 2 * _CUTS, strict=True))]
    look = cache(lambda guess: _look(person, mask, guess[1][0], guess[1][1], finder, is_painted=guess[0]))
    if last.scores.max() > _SETTLED and np.prod(_fit(usual := look(guesses[last.scores.argmax()]), person)) > _GOOD:
        return usual, _Guesses(heights, last.scores, _width_at_top(person))
    fits = np.array([_fit(look(each), person) for each in guesses])
    best = int((scores := fits.prod(1) * np.repeat([1, _PLAIN], len(heights)) + _MEMORY * last.scores).argmax())
    if (fits[best] < (_FIT, _DISTINCT)).any():
        return None, _Guesses(heights, scores, last.width)
    return look(guesses[best]), _Guesses(heights, scores, _width_at_top(person))


def _look(person: Detection, mask: Mask, height: float, cut: float, finder: Finder, *, is_painted: bool) -> Look:
    middle = np.nonzero(mask[: 3 + int(0.12 * height)])[1].mean()
    square = Square(np.array([middle, (0.5 - cut) * height]), _SIDE * height)
    crop = crop_of(square, finder, only=person)
    if is_painted:
        _paint_bust(crop, square.crop(mask.view(np.uint8), POSE_PIXELS), cut)
    return Look(finder.pose_in(crop, square, in_mirror=False), square, finder.grid)


def _paint_bust(crop: UInt8Array, mask: UInt8Array, cut: float) -> None:
    """Continue a trunk in its own colour, in the picture (n, n, 3) and with the mask (n, n) of its square."""
    height = len(crop) / _SIDE
    crown = (len(crop) - height) / 2
    edge = int(crown + cut * height) + 2
    if not len(columns := np.flatnonzero(mask[edge : edge + 4].any(0))):
        return
    colour, middle = crop[edge : edge + 4, columns].mean((0, 1)), int(columns.mean())
    half = min(_WIDTH / 2, 0.45 * np.ptp(columns) / height)
    shoulders = height * np.array([(-half, _SHOULDERS), (-0.03, 0.16), (0.03, 0.16), (half, _SHOULDERS)])
    outline = np.array([(columns[0], edge), *np.add(shoulders, (middle, crown)), (columns[-1], edge)], np.int32)
    head, radius = int(crown + 0.07 * height), round(0.05 * height)
    crop[:edge] = 170 if colour.mean() < 120 else 70
    cv2.line(crop, (middle, head), (middle, head + 2 * radius), _SKIN, radius)
    cv2.fillPoly(crop, [outline], colour.tolist())
    cv2.ellipse(crop, (middle, head), (radius, round(1.3 * radius)), 0, 0, 360, _SKIN, cv2.FILLED)
    cv2.ellipse(crop, (middle, head - radius // 2), (radius, radius), 0, 180, 360, _HAIR, cv2.FILLED)


def _fit(look: Look, person: Detection) -> tuple[float, float]:
    """`Look.overlap`, and how distinct its joints are in the frame."""
    joints = look.keypoints[JOINTS[2:]]  # shoulders are painted
    peaks = joints[is_inside(joints, look.grid), 4]
    return look.overlap(person), float(peaks.sum() / max(4, len(peaks)))
