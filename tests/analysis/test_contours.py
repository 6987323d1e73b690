"""Exact outlines."""

from pathlib import Path

import cv2
import numpy as np
import pytest
from scripts.fidelity import frames_at, references_of

from motionveil import imaging
from motionveil._core.types import BODY_PARTS
from motionveil.analysis.contours import Outliner, outlined, redrawn
from motionveil.analysis.landmarks import Finder
from motionveil.networks.dinov2 import PersonClassifier, PersonMaps
from motionveil.networks.landmarks import LandmarkEstimator
from motionveil.scene.keypoints import Head
from motionveil.scene.scene import FRINGE, HEAD, Detection, cropped, whole

GRID = 200, 200
LEG = 1 + BODY_PARTS.index("leg")
RED, BLUE = (200, 30, 30), (30, 30, 200)


def person(left: int, top: int = 50, height: int = 90, width: int = 30) -> Detection:
    cells = np.full((height, width), LEG, np.uint8)
    cells[:12] = HEAD[0]
    head = Head(left + width / 2, top + 6, 6, 0, 1, 0, 0, -1, 0.5)
    return Detection(left, top, cells, 0.8, head=np.array(head, np.float32))


def finder_of(*people: tuple[Detection, tuple[int, int, int]]) -> Finder:
    image = np.zeros((*GRID, 3), np.uint8)
    for each, colour in people:
        image[mask_of(each)] = colour
    return Finder.of(image, LandmarkEstimator())


def mask_of(detection: Detection) -> np.ndarray:
    return detection.silhouette_in(whole(GRID))


def iou(one: np.ndarray, two: np.ndarray) -> float:
    return float((one & two).sum() / (one | two).sum())


def outliner(probability: float = 0.9, *, knows_owners: bool = True) -> Outliner:
    """Outlines whatever is not black, and calls it a leg."""

    def outline(crop: np.ndarray, masks: np.ndarray) -> tuple[np.ndarray, PersonMaps]:
        own = (imaging.resize_image(crop, masks.shape).max(2) > 100) & ~(masks[..., 1] & knows_owners)
        ones = np.ones((36, 36), np.float32)
        return own - np.float32(0.5), PersonMaps(probability * ones, ones[..., None] * np.eye(10)[LEG - 1], ones)

    return outline


def test_an_outline_gains_shins_and_loses_neither_cover_nor_head() -> None:
    rough, true = person(45, height=80, width=40), person(50)
    cells = redrawn(rough, [], outliner(), finder_of((true, RED))).within(whole(GRID))
    assert cells[mask_of(rough)].all()
    assert (cells[136, 65], cells[100, 46], cells[55, 46]) == (LEG, FRINGE, HEAD[0])


def test_an_outline_that_shows_the_neighbour_is_refused() -> None:
    piece, neighbour = person(50, width=20), person(70)
    finder = finder_of((person(50, width=58), RED))
    assert redrawn(piece, [neighbour], outliner(knows_owners=False), finder) is piece


def test_nothing_is_outlined_beyond_the_frame() -> None:
    assert outlined(person(400), [], lambda *_: pytest.fail("it has looked"), finder_of()) is None


def test_the_network_restores_the_limbs_of_distant_players(data_dir: Path) -> None:
    clip = next((data_dir / "judge" / "clips").glob("team_sport.*"))
    finder, network = Finder.of(frames_at(clip, [37])[37], LandmarkEstimator()), PersonClassifier().contour
    labels = cv2.resize(
        references_of(data_dir, clip)[37].labels, finder.grid[::-1], None, 0, 0, cv2.INTER_NEAREST_EXACT
    )
    gains, box = [], whole(finder.grid)
    for true in (labels == number for number in 1 + np.argsort(-np.bincount(labels.ravel())[1:255])[:6]):
        blob = imaging.smooth(true.astype(np.float32), 2) > 0.5
        blob[int(np.quantile(np.nonzero(true)[0], 0.8)) :] = False
        rough = cropped(blob * np.uint8(LEG), box, 0.8)
        assert rough is not None
        gains.append(iou(redrawn(rough, [], network, finder).silhouette_in(box), true) - iou(blob, true))
    assert np.mean(gains) > 0.05
