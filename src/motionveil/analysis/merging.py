"""People do not merge: a detection that has grown by somebody who is missing is divided between the two."""

from collections.abc import Callable, Container, Iterable, Iterator, Mapping
from dataclasses import replace

import numpy as np

from .. import imaging
from .._core.types import Mask
from ..scene.keypoints import VISIBLE
from ..scene.motion import flow_across, shift_of
from ..scene.scene import FRINGE, HEAD, PERSON, Detection, Keyframe, cropped, has_values, shared_cells, united
from .landmarks import shows_legs
from .plausibility import with_covered
from .tuning import INSTANT, Tuning

_WHOLE = 0.85  # share of their last view from which somebody is not passing behind another


def separated(
    keyframes: Iterable[Keyframe],
    tuning: Tuning,
    fragments: Container[int] = (),
    returns: Callable[[int, float], bool] = lambda track, time: True,
    *,
    backwards: bool = False,
) -> Iterator[Keyframe]:
    """Yield tracked keyframes in which those who touch have a silhouette each. No cell loses its cover or an owner.

    fragments: tracks that get no figure, so that their hosts are still drawn whole.
    returns: whether a track that is missing at a time is detected soon before and after.
    backwards: whether keyframes come in reverse order. Then those who part are divided, but no fragments.
    """
    before: dict[int, Detection] = {}
    last, times = None, dict[int, float]()  # at which people were last detected
    proven = set[int]()  # who had joints or a head then
    for keyframe in keyframes:
        later, last = (last if backwards else keyframe) or keyframe, keyframe
        found = {each.track: each for each in keyframe.detections}
        whole: dict[int, Detection] = {}
        lost = [key for key, each in before.items() if key not in found and each.score >= tuning.convincing]
        times = {key: times[key] for key in lost} | dict.fromkeys(found, keyframe.time)
        proven = (proven & {*lost}) | {key for key, each in found.items() if each.has_joints or each.head is not None}
        if backwards:  # any earlier, they were mostly hidden
            lost = [key for key in lost if key not in fragments and times[key] - keyframe.time <= INSTANT]
        if lost and found and (flow := flow_across(later, backwards=backwards)) is not None:
            expected = {key: each.shifted(*shift_of(each, flow, keyframe.grid)) for key, each in before.items()}
            for key in sorted(lost, key=lambda key: (key in fragments, -before[key].silhouette.sum())):
                whole = found | whole if key in fragments else whole
                pair = divided_by_place(expected[key], found, expected, tuning)
                pair = pair or _side_by_side(expected[key], found, expected, tuning, keyframe.grid)
                pair = _parted(expected[key], *pair.values()) if backwards and pair else pair
                # A mere shape that does not soon return was mostly a leg or a coat, and would tear its host apart.
                is_guess = key not in proven and not returns(key, keyframe.time)
                if pair and key not in fragments and (is_guess or _is_sliver(before[key], *pair.values())):
                    pair[key] = replace(pair[key], is_glimpse=True)
                    whole = {host: found[host] for host in pair if host != key} | whole
                found |= pair
        before = {key: each for key, each in found.items() if each.label == PERSON}
        yield replace(keyframe, detections=tuple((found | whole).values()))


def divided_by_place(
    lost: Detection, found: Mapping[int, Detection], expected: Mapping[int, Detection], tuning: Tuning
) -> dict[int, Detection]:
    """Somebody who is lost, and the detection in which they are, by their tracks; empty if they are in none."""
    host = _host_of(lost, found)
    if host.track not in expected:
        return {}
    own, theirs = (each.silhouette_in(host.box) for each in (expected[host.track], lost))
    is_theirs = host.silhouette & (imaging.distance_transform(~theirs) < imaging.distance_transform(~own))
    piece, rest = cropped(host.cells * is_theirs, host.box, lost.score), host.silhouette & ~is_theirs
    shares = is_theirs.sum() / max(1, int(lost.silhouette.sum())), rest.sum() / max(1, int(own.sum()))
    if piece is None or not tuning.merged_share <= min(shares) <= max(shares) <= 1 / tuning.merged_share:
        return {}
    # The host keeps these cells as fringe, so that doubt about their owner means covered.
    pair = replace(piece, track=lost.track), replace(host, cells=np.where(is_theirs, np.uint8(FRINGE), host.cells))
    people = [with_landmarks_in(each, host, mask) for each, mask in zip(pair, (is_theirs, rest), strict=True)]
    # Nobody is divided from their own head.
    if host.has_joints and host.head is not None and any(each.has_joints and each.head is None for each in people):
        return {}
    if host.keypoints is not None and all(each.keypoints is None for each in people):  # each limb may be either's
        people = [each.discarding(host.keypoints) for each in people]
    return {each.track: each for each in people}


def _host_of(lost: Detection, found: Mapping[int, Detection]) -> Detection:
    return max(found.values(), key=lambda each: (each.label == lost.label, shared_cells(each, lost)))


def _side_by_side(
    lost: Detection,
    found: Mapping[int, Detection],
    expected: Mapping[int, Detection],
    tuning: Tuning,
    grid: tuple[int, int],
) -> dict[int, Detection]:
    """Like `divided_by_place`, for two who stand with nearly all of both in view. No joints overrule that.

    In a hug, the pose network puts the head of one on the body of the other. These joints are only covered.
    """
    host = _host_of(lost, found)
    bare = {host.track: replace(host, keypoints=None, doubted=None)}
    pair = divided_by_place(lost, bare, expected, tuning)
    if any(each.silhouette.sum() < _WHOLE * expected[key].silhouette.sum() for key, each in pair.items()):
        return {}
    for pose in (host.keypoints, host.doubted):  # each limb may be that of either
        pair = {key: with_covered(each, pose, None, grid) for key, each in pair.items()}
    return pair if all(map(shows_legs, pair.values())) else {}


def _is_sliver(last: Detection, piece: Detection, rest: Detection) -> bool:
    """Whether a piece is so small that its owner is probably behind the host. It is covered, but not drawn.

    If its last view was a sliver, so is this one: it rides along with the host, and grows by mere guesses.
    """
    is_small = last.is_glimpse or bool(8 * piece.silhouette.sum() < rest.silhouette.sum())
    return is_small and piece.head is None and piece.keypoints is None


def _parted(expected: Detection, piece: Detection, rest: Detection) -> dict[int, Detection]:
    """The result of `divided_by_place` before people part; empty if the piece is its host's only head."""
    theirs, own = (has_values(each.cells, HEAD).sum() for each in (piece, rest))
    if theirs > max(2 * own, piece.silhouette.sum() / 2):
        return {}
    # A mere guess must neither show anybody nor shrink the cover.
    return {piece.track: replace(united(piece, expected.as_fringe()), is_recognised=False), rest.track: rest}


def with_landmarks_in(person: Detection, host: Detection, mask: Mask) -> Detection:
    """Give somebody those landmarks of a host that lie in their part (h, w) of its box."""

    def are_inside(points: np.ndarray) -> bool:
        columns, rows = (points[:, :2] - host.box[:2]).clip(0, np.array(mask.shape[::-1]) - 1).astype(int).T
        return bool(mask[rows, columns].sum() > 0.7 * host.silhouette[rows, columns].sum())

    has_keypoints = host.keypoints is not None and are_inside(host.keypoints[host.keypoints[:, 2] >= VISIBLE])
    has_head = host.head is not None and are_inside(host.head[None])
    keypoints, doubted = (host.keypoints, host.doubted) if has_keypoints else (None, None)
    head, turn = (host.head, host.turn) if has_head else (None, person.turn if host.head is None else None)
    return replace(
        person,
        keypoints=keypoints,
        doubted=doubted,
        head=head,
        turn=turn,
        discarded=host.discarded,
        former_head=host.former_head,
    )
