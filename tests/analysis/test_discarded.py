"""A correction may be wrong, so every place of a limb stays covered, also if nothing else is hidden."""

from dataclasses import replace
from fractions import Fraction

import numpy as np
import pytest

from motionveil import Clip, Where
from motionveil.analysis.plausibility import corrected
from motionveil.rendering.selection import Selection
from motionveil.scene.scene import Detection
from motionveil.scene.storage import decoded, encoded

from .test_limbs import GRID, LEFT_ARM, LEFT_LEG, body, keyframe_of


def cover_of(person: Detection, part: str) -> np.ndarray:
    """(3, rows, columns): in two keyframes that were stored, and between them."""
    first = keyframe_of(person)
    again = person.discarding(np.array(person.keypoints))  # the two lists are seldom alike
    last = replace(keyframe_of(again), index=2, times=(1.0, 2.0), flows=np.zeros((2, 9, 9, 2), np.float32))
    keyframes = (decoded(each.index, encoded(each)) for each in (first, last))
    clip = Clip(np.zeros((3, *GRID, 3), np.uint8), 0, tuple(map(Fraction, range(3))))
    return next(Selection(Where(part), live=lambda *_: keyframes, labels=[part]).stream([clip])) > 0


@pytest.mark.parametrize(("part", "limb"), [("hand", LEFT_ARM), ("arm", LEFT_ARM), ("leg", LEFT_LEG)])
def test_every_place_of_a_limb_stays_covered(part: str, limb: list[int]) -> None:
    poses = [np.array(body(limb, shift).keypoints) for shift in ((0, 0), (50, -10), (100, -50), (0, 0))]
    person = body(limb)
    for pose in poses:
        person = corrected(person, pose, GRID)
    columns, rows = np.array(poses)[:, limb[1], :2].astype(int).T
    assert cover_of(person, part)[:, rows, columns].all()
    assert not cover_of(replace(person, discarded=None), part)[:, rows[1:3], columns[1:3]].any()
    assert not cover_of(person, "hair")[:, rows, columns].any()
