"""Cuts, and what only looks like one."""

from fractions import Fraction

import cv2
import numpy as np
import pytest

from motionveil import Clip
from motionveil.flow import DISFlow, with_motion


@pytest.mark.parametrize(("shift", "is_cut"), [(16, False), (200, True)])
def test_a_fast_pan_is_no_cut(shift: int, is_cut: bool) -> None:
    world = cv2.resize(np.random.default_rng(0).integers(0, 256, (12, 36, 3), np.uint8), (432, 144))
    clip = Clip(np.stack([world[:, :192], world[:, shift : shift + 192]]), 0, (Fraction(0), Fraction(1, 25)))
    _, flow = next(with_motion([clip], DISFlow())).flow_to_previous or ()
    assert (flow is None) == is_cut
