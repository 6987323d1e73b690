"""Gives somebody a new pose. Their first limbs and head stay covered."""

from collections.abc import Sequence
from dataclasses import replace

import numpy as np

from ... import imaging
from ..._core.types import BODY_PARTS
from ...scene.keypoints import BODY, Head, reach_of
from ...scene.scene import HEAD, Detection, cropped, union, united, whole
from ..bodies import parts_of
from ..heads import head_of_pose, with_head
from ..instances import attached
from ..landmarks import shows_legs, with_more_hands, with_true_legs
from ..plausibility import has_face, share_under, with_covered
from ..squares import pieces_of
from .looks import Look

_HAND = 1 + BODY_PARTS.index("hand")
_ROOM = 0.025  # around neighbours, relative to the short side


def with_body(look: Look, person: Detection) -> Detection:
    """Somebody with new joints, and with their own head and fingers."""
    keypoints = look.keypoints[:, :4]
    keypoints[BODY] = with_true_legs(keypoints[BODY], person, look.grid)
    return with_more_hands(replace(person, keypoints=keypoints, doubted=None), person.hands, look.grid[1])


def posed(look: Look, person: Detection) -> Detection:
    """Somebody with new joints, and with the head of these unless they have a better one."""
    keypoints, grid, is_rough = look.keypoints, look.grid, person.has_joints and not has_face(person)
    # A head that is given up is stamped into the parts, which would unname a hand in front of it.
    if person.head is None or (is_rough and not share_under(Head(*person.head.tolist()), person, [_HAND])):
        head = head_of_pose(look.pose.joints[:, :3], reach_of(keypoints), len(next(pieces_of(person, HEAD), ())))
        person = replace(with_covered(person, None, with_head(person).head, grid), head=np.array(head, np.float32))
    return with_body(look, person)


def completed_by(look: Look, person: Detection, others: Sequence[Detection]) -> Detection:
    """Like `posed`, and with the limbs that their silhouette lacks. It is often these that misled the first look."""
    found, everywhere = posed(look, person), whole(look.grid)
    if person.head is not None and np.linalg.norm((np.array(found.head) - person.head)[:2]) < person.head[2]:
        found = replace(found, head=person.head)  # with `--hide head`, it covers what the silhouette lacks
    if not shows_legs(person):  # the network continues a trunk through the table in front of it
        return found
    # If they are kept visible, their cells would uncover the margin of a neighbour.
    theirs = union([with_covered(each, each.keypoints, each.head, look.grid) for each in others], look.grid)
    free = look.silhouette & ~imaging.dilate(theirs, _ROOM * min(look.grid))
    parts = parts_of(look.keypoints, np.array(found.head), look.grid) * attached(free, person.silhouette_in(everywhere))
    return united(found, cropped(parts, everywhere, 0) or found)


def with_former(person: Detection, former: Detection, grid: tuple[int, int]) -> Detection:
    """Somebody with new joints, whose former and rejected limbs stay covered."""
    if former.doubted is None and not former.has_joints:
        return person
    likeliest, other = (former.keypoints, former.doubted) if former.has_joints else (former.doubted, None)
    return replace(with_covered(with_covered(person, person.doubted, None, grid), other, None, grid), doubted=likeliest)
