"""A lone hand without landmarks borrows those of another keyframe. Its bare silhouette would be a lump of flesh."""

from collections.abc import Sequence
from dataclasses import replace

import cv2
import numpy as np

from ..._core.types import Float32Array, Mask
from ...scene.keypoints import HANDS, KEYPOINTS, VISIBLE, size_of_hand
from ...scene.scene import Detection, Keyframe, whole
from ..landmarks import is_same_hand
from .voters import Voter, is_drawn

_SLACK = 0.6  # palms by which flow may miss a hand
_FITTING, _LEAST = 0.7, 6  # least share of the landmarks in the frame that lie on the silhouette, and their number


def with_borrowed_hand(person: Detection, voters: Sequence[Voter], keyframe: Keyframe) -> Detection:
    """A lone hand with the likeliest fingers that flow carries onto its silhouette, unless these are drawn already."""
    if not person.is_hand or person.keypoints is not None:
        return person
    votes = list[tuple[float, Float32Array]]()
    for voter in voters:
        if (other := voter.people.get(person.track)) is None or other.keypoints is None:
            continue
        for group in (each for each in HANDS if other.keypoints[each.start, 2] >= VISIBLE):
            hand, palm = other.keypoints[group], size_of_hand(other.keypoints[group])
            points = hand[:, :2] + np.median(voter.fetched(hand[:, :2]) - hand[:, :2], 0)
            if (placed := _placed(points, palm, person.silhouette_in(whole(keyframe.grid)))) is not None:
                keypoints = np.zeros((len(KEYPOINTS), 4), np.float32)
                keypoints[group] = np.column_stack([placed, hand[:, 2:]])
                votes.append((float(voter.at(placed[None], palm)[1].max()), keypoints))
    new = replace(person, keypoints=max(votes, key=lambda each: each[0])[1]) if votes else person
    drawn = (one for each in filter(is_drawn, keyframe.detections) for one in each.hands if one[0, 2] >= VISIBLE)
    return person if any(is_same_hand(own, each) for each in drawn for own in new.hands) else new


def _placed(points: Float32Array, palm: float, mask: Mask) -> Float32Array | None:
    """Landmarks (21, 2), shifted a little so that they lie on a mask (rows, columns); None if they cannot."""
    shifts = np.mgrid[-1:1:9j, -1:1:9j].reshape(2, -1).T
    places = points + (_SLACK * palm * shifts[:, None]).astype(np.float32)
    in_frame = ((places >= 0) & (places < mask.shape[::-1])).all(2).sum(1)
    shares = cv2.remap(mask.view(np.uint8), places, None, cv2.INTER_NEAREST).sum(1) / in_frame.clip(_LEAST)
    best = np.argmax(shares - 0.2 * np.hypot(*shifts.T))
    return places[best] if shares[best] >= _FITTING else None
