"""Somebody moves to the right by 5 cells per keyframe, with a leg that trails, and that the networks lose."""

from collections.abc import Collection
from dataclasses import replace

import numpy as np
import pytest

from motionveil.analysis.remains import with_remains
from motionveil.scene.scene import Detection, Keyframe, union, whole

from .test_limbs import LEG, TORSO

GRID = 200, 200


def glide(seen: Collection[int]) -> list[Keyframe]:
    """Seven keyframes, a tenth of a second apart. seen: those in which the leg is found."""
    keyframes = []
    for index in range(7):
        cells = np.zeros((90, 70), np.uint8)
        cells[:, 45:], cells[60:70, :45] = TORSO, LEG * (index in seen)
        person, changed = Detection(20 + 5 * index, 40, cells, 0.9, track=4, number=1), np.zeros(GRID, bool)
        changed[100:110] = True
        flows = np.full((1, 40, 40, 2), (-1, 0), np.float32) if index else None
        keyframes.append(Keyframe(index, (index / 10,), flows, changed, (person,), unexplained=np.zeros(GRID, bool)))
    return keyframes


def with_leg(keyframes: list[Keyframe]) -> list[int]:
    """The keyframes in which all of it is covered."""
    results = [*with_remains(keyframes)]
    for pair in zip(keyframes, results, strict=True):
        before, after = (each.detections[0].silhouette_in(whole(GRID)) for each in pair)
        assert np.array_equal(before, after)
    return [n for n, each in enumerate(results) if union(each.detections, GRID)[100:110, 20 + 5 * n :][:, :45].all()]


def test_a_limb_that_moves_on_stays_covered_for_a_moment_before_and_after() -> None:
    assert with_leg(glide({3})) == [1, 2, 3, 4, 5]


@pytest.mark.parametrize(
    ("name", "value"),
    [("unexplained", True), ("changed", False), ("changed", True)],
    ids=["it is gone", "it is furniture", "the camera travels"],
)
def test_anything_else_is_covered_only_between_two_keyframes_that_have_it(name: str, value: bool) -> None:
    keyframes = glide({2, 4})
    for each in keyframes:
        getattr(each, name)[:] = value
    assert with_leg(keyframes) == [2, 3, 4]


def test_nothing_is_carried_over_a_cut() -> None:
    keyframes = [replace(each, flows=None) if each.index in (3, 4) else each for each in glide({2, 4})]
    assert with_leg(keyframes) == [0, 1, 2, 4, 5, 6]


def test_what_they_hold_stays_visible() -> None:
    assert with_leg([replace(each, held=each.changed[None]) for each in glide({2, 4})]) == [2, 4]
