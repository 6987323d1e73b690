"""Two people to whom the pose network gives the same forearm."""

from dataclasses import replace
from types import SimpleNamespace
from typing import Any

import cv2
import numpy as np
import pytest

from motionveil.analysis.landmarks import Finder
from motionveil.analysis.poses import crossing
from motionveil.scene.keypoints import BODY

from .test_limbs import GRID, LEFT_ARM, body, keyframe_of, true_joints


@pytest.mark.parametrize(
    ("elbow", "found", "peak", "is_adopted"),
    [
        (240, (240, 160), 0.8, True),
        (240, (240, 160), 0.2, False),
        (240, (215, 125), 0.8, False),
        (130, (240, 160), 0.8, False),
    ],
    ids=["elsewhere", "indistinct", "only shorter", "handshake"],
)
def test_the_true_arm_shows_without_the_neighbours(
    monkeypatch: pytest.MonkeyPatch, elbow: int, found: tuple[int, int], peak: float, is_adopted: bool
) -> None:
    own, theirs, new = true_joints(), true_joints(), true_joints()
    theirs[BODY, 0] += 80
    own[LEFT_ARM[1:], :2] = theirs[LEFT_ARM[1:], :2] = 185, 125
    theirs[LEFT_ARM[0], 0], new[LEFT_ARM[1:], :2] = elbow, found
    person, neighbour = replace(body([]), keypoints=own), replace(body([]).shifted(80, 0), keypoints=theirs)
    image = cv2.line(np.zeros((*GRID, 3), np.uint8), (elbow, 125), (185, 125), (255, 255, 255), 12)

    def look_at(_: object, finder: Finder, **options: Any) -> Any:
        keypoints = options["only"].keypoints if finder.image.max() > 99 else new
        return SimpleNamespace(keypoints=np.pad(keypoints, ((0, 0), (0, 1)), constant_values=peak))

    monkeypatch.setattr(crossing, "look_at", look_at)
    estimator: Any = None
    one, two = crossing.with_own_arms(keyframe_of(person, neighbour), Finder.of(image, estimator)).detections
    assert np.array_equal(np.array(one.keypoints), new if is_adopted else own)
    assert one.doubted is (own if is_adopted else None)
    assert two is neighbour
