"""What fingers do between two keyframes. A tap or a wave can begin and end there."""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from functools import cache
from itertools import product

import numpy as np

from .._core.types import Float32Array
from ..networks.landmarks import LandmarkEstimator
from ..scene.keypoints import HANDS, distance_of_hands, size_of_hand
from ..scene.scene import Detection, Keyframe
from .keyframes import Frame
from .landmarks import Finder
from .poses.hands import with_former_fingers

_SURE = 0.8  # least confidence of each look
_NEAR = 2.5  # palms between the ends of a path, at most
_ARRIVED = 0.2  # palms by which it may miss its end
_TREMBLE = 0.06, 0.12  # palms of a detour, between which it is less and less likely to be noise
_SPIKE = 0.2  # palms from which a finger in a keyframe is moved to where it is just before and after


def with_hand_paths(
    keyframe: Keyframe, before: Keyframe | None, frames: Sequence[Frame], estimator: LandmarkEstimator
) -> Keyframe:
    """Set `Keyframe.hand_paths`. frames: those from the keyframe before to this one.

    A path counts only if it leads from a hand of one keyframe to a hand of the other. Otherwise, the network has lost
    that hand, or slipped onto another.
    """
    if before is None or keyframe.flows is None or len(frames) < 3:
        return keyframe
    finder, paths = cache(lambda index: frames[index].finder(estimator)), list[Float32Array]()
    starts, ends = ([hand for each in one.detections for hand in each.hands] for one in (before, keyframe))
    for own, others, way in ((starts, ends, 1), (ends, starts, -1)):
        for hand in own:
            taken = [path[::way][index] for path in paths for index in (0, -1)]
            if any(np.array_equal(hand, each) for each in taken):
                continue
            free = [x for x in others if not any(np.array_equal(x, each) for each in taken)]
            path = _path(hand, free, map(finder, range(len(frames))[::way][1:]))
            paths += [] if path is None else [path[::way]]
    return replace(keyframe, hand_paths=np.stack(paths)) if paths else keyframe


def _path(start: Float32Array, ends: Sequence[Float32Array], finders: Iterable[Finder]) -> Float32Array | None:
    """A hand (21, 4), and the same in each further frame; None unless it arrives at one of several."""
    if not (ends := [each for each in ends if distance_of_hands(start, each) < _NEAR]):
        return None
    hands = [start]
    for finder in finders:
        hand, confidence = finder.hand_again(hands[-1])
        if not (confidence >= _SURE and np.isfinite(hand).all()):
            return None
        hands.append(hand)
    end = min(ends, key=lambda each: distance_of_hands(hands[-1], each))
    if distance_of_hands(hands[-1], end) > _ARRIVED:
        return None
    hands[1:-1] = map(_median, hands, hands[1:], hands[2:], strict=False)
    detours = hands - np.linspace(start, hands[-1], len(hands))
    lengths = np.hypot(detours[..., :1], detours[..., 1:2]).max(0) / max(1, size_of_hand(start))
    return np.asarray(np.linspace(start, end, len(hands)) + detours * np.interp(lengths, _TREMBLE, (0, 1)), np.float32)


def _median(before: Float32Array, now: Float32Array, after: Float32Array) -> Float32Array:
    """A hand (21, 4) between two others. No finger moves out and back within a single frame."""
    points = np.stack([before, now, after])[..., :2]
    aligned = points - np.median(points - now[:, :2], 1, keepdims=True)
    return np.column_stack([np.median(aligned, 0), now[:, 2:]])


def without_finger_spikes(keyframes: Iterable[Keyframe]) -> Iterator[Keyframe]:
    """Apply `_median` where two paths meet in a keyframe. Fingers stay covered where they were found."""
    last = None
    for keyframe in keyframes:
        if last is not None:
            last, keyframe = _joined(last, keyframe)
            yield last
        last = keyframe
    yield from filter(None, [last])


def _joined(keyframe: Keyframe, following: Keyframe) -> tuple[Keyframe, Keyframe]:
    if keyframe.hand_paths is None or following.hand_paths is None:
        return keyframe, following
    arriving, leaving = keyframe.hand_paths.copy(), following.hand_paths.copy()

    def steadied(person: Detection) -> Detection:
        keypoints = np.array(person.keypoints)
        for hand, one, two in product((keypoints[each] for each in HANDS), arriving, leaving):
            if np.array_equal(hand, one[-1]) and np.array_equal(hand, two[0]):
                median = _median(one[-2], hand, two[1])
                if np.hypot(*(median - hand)[:, :2].T).max() > _SPIKE * size_of_hand(hand):
                    hand[:] = one[-1] = two[0] = median
        return replace(with_former_fingers(person, keypoints, keyframe.grid), keypoints=keypoints)

    people = tuple(steadied(each) if each.hands else each for each in keyframe.detections)
    return replace(keyframe, detections=people, hand_paths=arriving), replace(following, hand_paths=leaving)
