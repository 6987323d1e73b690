"""DINOv2's second opinion on landmarks. The pose network takes backs for fronts, and makes up arms that it cannot see.

It decides only what is drawn: no cover shrinks.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import replace

import numpy as np

from .._core.types import UInt8Array
from ..networks.landmarks import Square
from ..networks.probes import Probe
from ..scene.keypoints import BODY, ELBOW, FAINT, HANDS, HIP, VISIBLE, WRIST, Head, reach_of, unit
from ..scene.scene import Detection
from .bodies import with_covered_limb
from .heads import with_head
from .landmarks import Finder
from .plausibility import has_face, with_outstanding_head
from .squares import square_of_bust, square_of_forearm

_MOST = 12  # people in a frame who are judged, the largest first
_CROP, _RADIUS, _REACH = 196, 3.5, 14  # in pixels: the side of a crop, and the least head and upper arm that get one
_SEEN, _SURE = 1.0, 3.5  # logits of a head from which its turn counts, and from which it needs no landmarks
_PRIOR = -0.9  # the logit of being turned away, for a crop that tells nothing
_WEIGHT = 2.5  # of DINOv2 against landmarks on the turn of a head, when it is sure
_PROFILE = 0.3  # `Head.ahead_z` up to which a head is seen from the side
_DOUBT = -2.0, -0.5  # logits between which a forearm comes to be believed
_Look = Callable[[Probe, Square], list[float]]


def verified(
    people: Sequence[Detection], probe: Callable[[Probe, UInt8Array], list[float]], finder: Finder
) -> list[Detection]:
    """The people in a frame after a look at their heads and forearms. probe: see `PersonClassifier.probe`."""

    def look(name: Probe, square: Square) -> list[float]:
        return probe(name, finder.crop(square, _CROP))

    largest = sorted(people, key=lambda each: -each.cells.size)[:_MOST]
    return [_with_arms(_with_bust(each, look, finder), look, finder) if each in largest else each for each in people]


def _with_bust(person: Detection, look: _Look, finder: Finder) -> Detection:
    """Somebody whose head is turned as DINOv2 sees it. One that only the parts show gets a face if it is sure."""
    guess = None if has_face(person) else with_outstanding_head(with_head(person)).head
    if guess is None or (head := Head(*guess.tolist())).radius * finder.scale < _RADIUS:
        return person
    is_head, right, away = look("bust", square_of_bust(head))
    if is_head < (_SEEN if head.eyes >= 0 else _SURE):
        return person
    # The less certain DINOv2 is, the shorter its vector.
    across, rightwards = np.tanh(right), unit(np.array([head.down_y, -head.down_x]))
    seen = np.r_[across * rightwards, np.tanh((away - _PRIOR) / 1.5) * np.sqrt(1 - across**2)]
    ahead = unit(_WEIGHT * seen + np.multiply(head[5:8], head.eyes >= 0))
    is_reversed = head.ahead_z * ahead[2] < 0 and min(abs(head.ahead_z), abs(ahead[2])) > _PROFILE
    if is_reversed and person.keypoints is not None:
        person = replace(person, keypoints=(keypoints := person.keypoints.copy()))
        keypoints[BODY, 3] *= -1  # front and back of the body were confused too
    return replace(person, head=np.array([*head[:5], *ahead, 1, 0], np.float32))


def _with_arms(person: Detection, look: _Look, finder: Finder) -> Detection:
    """Somebody whose wrists are as certain as DINOv2 is of their forearms, unless fingers confirm them."""
    if not person.has_joints or (reach := reach_of(keypoints := np.array(person.keypoints))) * finder.scale < _REACH:
        return person
    for side, hand in enumerate(HANDS):
        elbow, wrist = keypoints[ELBOW + side], keypoints[WRIST + side]
        is_in_frame = ((wrist[:2] >= 0) & (wrist[:2] < finder.grid[::-1])).all()
        if wrist[2] >= VISIBLE and is_in_frame and not keypoints[hand].any():
            (logit,) = look("forearm", square_of_forearm(elbow[:2], wrist[:2], reach))
            wrist[2] = min(wrist[2], np.interp(logit, _DOUBT, (FAINT, 1)))
            person = with_covered_limb(person, keypoints[side:HIP:2], finder.grid) if wrist[2] < VISIBLE else person
    return replace(person, keypoints=keypoints)
