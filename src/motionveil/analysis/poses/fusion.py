"""DINOv2's joints complete and correct those of the pose network.

That network is more exact, but it cannot be told whom to look at, and is as sure of a guess as of what it sees.
"""

from collections.abc import Callable, Sequence
from dataclasses import replace
from heapq import nlargest

import numpy as np

from ..._core.types import BODY_PARTS, Float32Array, Mask, UInt8Array
from ...networks.dinov2 import JOINT_PIXELS
from ...scene.keypoints import (
    BODY,
    ELBOW,
    HIP,
    KEYPOINTS,
    KNEE,
    LIMBS,
    SHOULDER,
    VISIBLE,
    Head,
    direction,
    reach_of,
)
from ...scene.motion import step_between
from ...scene.scene import HEAD, PERSON, Detection, Keyframe
from ..bodies import Trace
from ..contours import masks_in
from ..heads import radius_of_head, with_head
from ..landmarks import Finder, with_more_hands
from ..plausibility import has_face, has_loose_head, share_beyond_bones, with_covered, with_former_head
from ..squares import pieces_of, square_of_silhouette
from ..verification import Prober, with_turn
from .affinity import SKULL
from .grafting import with_limbs_of, with_mapped_limbs, with_settled_joints
from .looks import is_inside
from .parsing import JointMaps, Trunk, as_rows, trunk_in

_MOST, _CELLS = 24, 40  # people in a frame who get a look, the largest first; and their least area
_ROOM = 3  # cells by which that look is wider than usual
_CLOSE_UP = 0.12  # radius of a head, relative to that look, from which too little of a body is in it
_MEMORY = 3.0  # seconds for which joints or a face prove that a track is a person
_TRUNK, _ASTRAY = 0.44, 0.62  # least support of a trunk, and the share of it below which another is misplaced
_SAME = 0.8  # distance up to which two heads are one, in their radii
_IN_VIEW, _UNEXPLAINED = 0.6, 0.22  # the least share of a trunk, and the largest of a torso; see `_fits`
_LITTLE = 0.09  # upper arms; a quarter of the width of the cover of a limb
_GAP = 0.7  # seconds for which lost limbs last, as they would if the gap were bridged
_TORSO = 1 + BODY_PARTS.index("torso")
Mapper = Callable[[UInt8Array, Mask], Float32Array]  # see `PersonClassifier.joints`


class Fusion:
    """Takes DINOv2's trunks and limbs where these are clearly better. Call it once per keyframe of a video.

    It would fill the outline of a bottle with a body. So it is only asked about those who have had joints or a face.
    """

    def __init__(self, mapper: Mapper, probe: Prober) -> None:
        self._mapper, self._probe, self._proven = mapper, probe, dict[int, tuple[float, Detection]]()

    def __call__(self, keyframe: Keyframe, finder: Finder) -> Keyframe:
        people, now = [*keyframe.detections], keyframe.time
        self._proven = {track: each for track, each in self._proven.items() if now - each[0] < _MEMORY}
        proven = (each for each in people if has_face(each) or (each.has_joints and each.head is not None))
        self._proven |= {each.track: (now, each) for each in proven}
        chosen = (each for each in people if each.track in self._proven and _shows_body(each))
        for person in nlargest(_MOST, chosen, lambda each: each.cells.size):
            others = [each for each in people if each is not person and each.label == PERSON]
            found, (time, last) = self._fused(person, others, finder), self._proven[person.track]
            if found.has_joints and last.has_joints and not person.has_joints and now - time < _GAP:
                moved = np.array(last.keypoints) + np.pad(step_between(last, person), (0, 2))
                moved[BODY.stop :] = 0
                found = replace(
                    with_covered(found, moved, None, finder.grid),
                    keypoints=with_limbs_of(np.array(found.keypoints), moved),
                )
            people[people.index(person)] = found if found.head is person.head else with_turn(found, self._probe, finder)
        return replace(keyframe, detections=tuple(people))

    def _fused(self, person: Detection, others: Sequence[Detection], finder: Finder) -> Detection:
        """Before anything is replaced, a look in the mirror must bear it out."""
        square = square_of_silhouette(person, _ROOM)
        crop, masks = finder.crop(square, 2 * JOINT_PIXELS), masks_in(square, person, others)
        maps = JointMaps(self._mapper(crop, masks), square)
        if with_mapped_joints(person, others, maps, finder.grid) is not person:
            maps = maps.with_mirror_image(self._mapper(crop[:, ::-1].copy(), masks[:, ::-1]))
            person = with_mapped_joints(person, others, maps, finder.grid)
        return _settled(person, maps, finder.grid) if person.has_joints else person


def _settled(person: Detection, maps: JointMaps, grid: tuple[int, int]) -> Detection:
    """Somebody `with_settled_joints`. Limbs that move by more than a little stay covered where they were."""
    found = replace(person, keypoints=(keypoints := with_settled_joints(former := np.array(person.keypoints), maps)))
    if has_loose_head(found):
        return person
    has_moved = np.hypot(*(keypoints - former)[:, :2].T) > _LITTLE * reach_of(former)
    still = [limb for limb in LIMBS if not has_moved[[limb[0] - 2, *limb]].any()]
    former[[limb[1] for limb in still], 2] = 0
    covered = replace(with_covered(found, former, None, grid), discarded=found.discarded)
    return found if len(still) == len(LIMBS) else covered.discarding(np.array(person.keypoints))


def _shows_body(person: Detection) -> bool:
    if person.is_truncated or person.silhouette.sum() < _CELLS:
        return False
    return (head := with_head(person).head) is None or bool(head[2] < _CLOSE_UP * square_of_silhouette(person).side)


def with_mapped_joints(
    person: Detection, others: Sequence[Detection], maps: JointMaps, grid: tuple[int, int]
) -> Detection:
    """Somebody with a new body, if they have none or a misplaced one; or else with corrected limbs and head."""
    support = _support(maps, trunk := trunk_in(maps))
    is_clear = support >= _TRUNK and is_inside(as_rows(np.array([trunk.skull])), grid).all()
    if person.has_joints:
        points = (own := np.array(person.keypoints))[:, :2] @ (1, 1j)
        if _support(maps, Trunk(trunk.skull, points[:ELBOW], points[HIP:KNEE])) > _ASTRAY * support:
            keypoints = with_mapped_limbs(person, others, maps, grid)
            person = person if np.array_equal(keypoints[:, :2], own[:, :2]) else with_covered(person, own, None, grid)
            person = person if np.array_equal(keypoints, own) else replace(person, keypoints=keypoints)
            return (is_clear and _with_skull(person, trunk, others, grid)) or person
    if not is_clear:
        return person
    keypoints = with_mapped_limbs(replace(person, keypoints=_body_of(trunk)), others, maps, grid)
    if all(keypoints[limb[1], 2] < VISIBLE for limb in LIMBS):  # a bare trunk would vote against the limbs of its track
        return person
    keypoints = with_limbs_of(keypoints, np.array(person.keypoints)) if person.has_joints else keypoints
    found = with_more_hands(replace(person, keypoints=keypoints, doubted=None), person.hands, grid[1])
    for former in (person.keypoints, person.doubted):
        found = with_covered(found, former, None, grid)
    is_theirs = _fits(found, trunk) and Trace(0, keypoints[BODY]).is_lost(others)
    return (is_theirs and _with_skull(found, trunk, others, grid)) or person


def _fits(person: Detection, trunk: Trunk) -> bool:
    """Whether most of a new trunk is in view, and explains somebody's torso. Otherwise, it jumps about."""
    cells = as_rows(np.linspace(trunk.shoulders, trunk.hips, 6).ravel()).astype(int).tolist()
    in_view = np.mean([person.silhouette_in((x - 1, y - 1, x + 2, y + 2)).any() for x, y in cells])
    return bool(in_view > _IN_VIEW) and share_beyond_bones(person, [_TORSO]) < _UNEXPLAINED


def _with_skull(
    person: Detection, trunk: Trunk, others: Sequence[Detection], grid: tuple[int, int]
) -> Detection | None:
    """Somebody whose head is that of a trunk; None if their face is elsewhere, or that head is a neighbour's."""
    head = _head_of(trunk, reach_of(np.array(person.keypoints)), len(next(pieces_of(person, HEAD), ())))

    def has_it(each: Detection) -> bool:
        return each.head is not None and bool(np.hypot(*(each.head - head)[:2]) < _SAME * max(head[2], each.head[2]))

    if not has_it(person):
        if has_face(person) or any(map(has_it, others)):
            return None
        person = replace(with_former_head(person, person.head, grid), head=head, turn=None)
    return None if has_loose_head(person) else person


def _support(maps: JointMaps, trunk: Trunk) -> float:
    """From 0 to 1, how clearly the maps show a trunk. Hips are often hidden, so only their direction counts."""
    waist = 0.3 * trunk.shoulders + 0.7 * trunk.hips
    evidence = (
        maps.heat(SKULL, np.array(trunk.skull)),
        maps.heat(SHOULDER, trunk.shoulders),
        maps.affinity(HIP, trunk.shoulders, waist),
    )
    return float(np.cbrt(np.prod([each.mean() for each in evidence])))


def _body_of(trunk: Trunk) -> Float32Array:
    """The keypoints (64, 4) of a trunk, whose limbs are unseen and hang down."""
    keypoints, spine = np.zeros((len(KEYPOINTS), 4), np.float32), (trunk.hips - trunk.shoulders).mean()
    arms = trunk.shoulders + spine * np.array([0, 0.5, 0.95, 1.1, 1.1, 1.05])[:, None]
    legs = trunk.hips + spine * np.array([0, 0.75, 1.45, 1.5, 1.6])[:, None]
    keypoints[BODY, :2], keypoints[:ELBOW, 2], keypoints[HIP:KNEE, 2] = as_rows(np.r_[arms, legs].ravel()), 1, 1
    return keypoints


def _head_of(trunk: Trunk, reach: float, area: int) -> Float32Array:
    """A head whose turn is left to `turned`. area: its cells."""
    down, radius = (
        direction(complex(0.8 * trunk.shoulders.mean() + 0.2 * trunk.hips.mean() - trunk.skull)),
        radius_of_head(reach, area),
    )
    centre = trunk.skull - 0.1 * radius * down
    return np.array(Head(centre.real, centre.imag, radius, down.real, down.imag, 0, 0, 0), np.float32)
