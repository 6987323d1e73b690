"""A second opinion on heads whose face was not found. The pose network takes many backs for fronts."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import replace

import numpy as np

from .._core.types import UInt8Array
from ..networks.dinov2 import BUST, Bust
from ..scene.keypoints import Head, unit
from ..scene.scene import Detection
from .heads import with_head
from .landmarks import Finder
from .plausibility import has_face, with_outstanding_head
from .squares import square_of_bust

_RADIUS, _MOST = 3.5, 12  # the least radius in pixels of a head that gets a look, and the most looks in a frame
_SEEN, _SURE = 1.0, 3.5  # logits of a head from which its turn counts, and from which it needs no landmarks
_PRIOR = -0.9  # the logit of being turned away, for a crop that tells nothing
_WEIGHT = 2.5  # of DINOv2 against landmarks, when it is sure
Judge = Callable[[UInt8Array], Bust]  # see `PersonClassifier.bust`


def with_busts(people: Sequence[Detection], judge: Judge, finder: Finder) -> list[Detection]:
    """Turn heads as DINOv2 sees them, and add those that it confirms where only the parts show one. No mask changes."""
    guesses = {each: with_outstanding_head(with_head(each)).head for each in people if not has_face(each)}
    heads = {each: Head(*head.tolist()) for each, head in guesses.items() if head is not None}
    changed = dict[Detection, Detection]()
    for person, head in sorted(heads.items(), key=lambda item: -item[1].radius)[:_MOST]:
        if head.radius * finder.scale >= _RADIUS:
            bust = judge(finder.crop(square_of_bust(head), 2 * BUST))
            if bust.is_head >= (_SEEN if head.eyes >= 0 else _SURE):
                changed[person] = replace(person, head=np.array(_turned(head, bust), np.float32))
    return [changed.get(each, each) for each in people]


def _turned(head: Head, bust: Bust) -> Head:
    """A head with the weighted mean of both directions. The less certain DINOv2 is, the shorter its vector."""
    across, right = np.tanh(bust.right), unit(np.array([head.down_y, -head.down_x]))
    seen = np.r_[across * right, np.tanh((bust.away - _PRIOR) / 1.5) * np.sqrt(1 - across**2)]
    x, y, z = unit(_WEIGHT * seen + np.multiply(head[5:8], head.eyes >= 0)).tolist()
    return head._replace(ahead_x=x, ahead_y=y, ahead_z=z, eyes=1)
