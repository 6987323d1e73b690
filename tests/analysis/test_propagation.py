"""Masks are followed through frames in which people are missed, or have merged."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any, cast

import numpy as np
import pytest
from scripts.fidelity import frames_at, references_of

from motionveil import Where, imaging
from motionveil._core.types import BODY_PARTS
from motionveil.analysis.analyser import refine
from motionveil.analysis.landmarks import with_colours
from motionveil.analysis.propagation import Propagation
from motionveil.analysis.refinement import Summary, summarise
from motionveil.analysis.tuning import Tuning
from motionveil.networks.dinov2 import PersonMaps
from motionveil.networks.sam2 import MaskTracker, Prediction
from motionveil.rendering.selection import Selection
from motionveil.scene.keypoints import BODY, HANDS, KEYPOINTS
from motionveil.scene.scene import FRINGE, HEAD, Detection, Keyframe, has_values, union, united, whole
from motionveil.scene.storage import Description, Scene

from ..conftest import clips_of
from .test_contours import BLUE, GRID, LEG, RED, finder_of, iou, mask_of, person

GREEN, HAND = (30, 200, 30), 1 + BODY_PARTS.index("hand")
Colour = tuple[int, int, int]
View = tuple[Sequence[Detection], Sequence[tuple[Detection, Colour]]]  # what is detected, and what is really there


class ColourTracker:
    """Finds whatever has the main colour of the known view."""

    def __init__(self, quality: float = 0.9) -> None:
        self.quality, self.looks = quality, 0

    def encode(self, image: np.ndarray) -> tuple[np.ndarray]:
        self.looks += 1
        return (image,)

    def remember(self, features: tuple[np.ndarray], mask: np.ndarray) -> Any:
        return np.median(features[0][mask > 0.5], 0)

    def predict(self, features: tuple[np.ndarray], known: np.ndarray, recent: np.ndarray) -> Prediction:
        return Prediction((features[0] == known).all(2) - np.float32(0.5), self.quality)


def keyframes_of(
    views: Sequence[View], network: ColourTracker | None = None, probability: float = 0.9
) -> Iterator[Keyframe]:
    """Yield keyframes with followed masks, 0.2 s apart. probability: that of a person to DINOv2, everywhere."""
    ones = np.ones((48, 48), np.float32)
    maps = PersonMaps(probability * ones, ones[..., None] * np.eye(10)[LEG - 1], np.zeros((48, 48, 2), np.float32))
    propagated = Propagation(cast("MaskTracker", network or ColourTracker()), lambda *_: maps, Tuning())
    for index, (detections, truth) in enumerate(views):
        finder, flows = finder_of(*truth), np.zeros((1, 25, 25, 2), np.float32) if index else None
        people = tuple(with_colours(each, finder.picture) for each in detections)
        yield propagated(Keyframe(index, (0.2 * index,), flows, np.zeros(GRID, bool), people), finder)


def followed(views: Sequence[View], network: ColourTracker | None = None, probability: float = 0.9) -> list[Detection]:
    """The people in the last of `keyframes_of`."""
    *_, result = keyframes_of(views, network, probability)
    return sorted(result.detections, key=lambda each: each.track)


def clear(*people: tuple[Detection, Colour]) -> View:
    return [each for each, _ in people], people


def meeting(merged: Detection | None = None, colour: Colour = BLUE) -> list[View]:
    one, two = person(44, width=36), person(80)
    return [
        clear((person(40, width=36), RED), (person(86), colour)),
        ([merged or united(one, two)], [(one, RED), (two, colour)]),
    ]


def test_people_who_have_merged_are_divided_and_no_cell_loses_its_owner() -> None:
    views = meeting()
    host, found = followed(views)
    assert (host.track, found.track) == (1, 2)
    assert [iou(mask_of(one), mask_of(two)) for one, (two, _) in zip((host, found), views[1][1], strict=True)] == [1, 1]
    assert union([host], GRID)[mask_of(views[1][0][0])].all()
    assert has_values(found.within(whole(GRID)), HEAD)[50:62, 80:110].all()


def test_people_in_the_same_clothes_are_not_divided_as_they_could_be_exchanged_unnoticed() -> None:
    assert len(followed(meeting(colour=(201, 30, 30)))) == 1


def test_fingers_that_lie_on_both_stay_covered() -> None:
    keypoints = np.zeros((len(KEYPOINTS), 4), np.float32)
    keypoints[HANDS[0], :3] = np.linspace((68, 90, 1), (92, 90, 1), 21)
    host, _ = followed(meeting(replace(meeting()[1][0][0], keypoints=keypoints)))
    assert host.doubted is keypoints


@pytest.mark.parametrize(("misses", "count"), [(1, 1), (9, 1), (12, 0)])
def test_somebody_who_is_missed_is_followed_for_two_seconds(misses: int, count: int) -> None:
    missed: View = [], [(person(50), RED)]
    found = followed([clear((person(50), RED)), *[missed] * misses], probability=0)
    assert [(each.track, iou(mask_of(each), mask_of(person(50)))) for each in found] == [(1, 1)] * count


@pytest.mark.parametrize("quality", [0.2, 0.5])
def test_a_poor_mask_makes_nobody_up(quality: float) -> None:
    assert not followed([clear((person(50), RED)), ([], [(person(50), RED)])], ColourTracker(quality))


def test_a_shape_without_landmarks_is_not_followed() -> None:
    assert not followed([clear((replace(person(50), head=None), RED)), ([], [(person(50), RED)])])


@pytest.mark.parametrize(("probability", "width"), [(0.9, 50), (0.1, 30)])
def test_a_mask_grows_only_where_dinov2_sees_a_person(probability: float, width: int) -> None:
    one, two = person(50), person(80)
    views = [clear((one, RED), (two, BLUE)), ([one, two], [(person(30, width=50), RED), (two, BLUE)])]
    assert mask_of(followed(views, probability=probability)[0])[100].sum() == width


def test_a_limb_that_no_mask_has_stays_and_a_hand_that_changes_owner_keeps_its_name() -> None:
    one, two = person(50), person(80)
    hand = Detection(80, 90, np.full((10, 10), HAND, np.uint8), 0.8)
    reaching = united(united(one, Detection(20, 80, np.full((6, 30), LEG, np.uint8), 0.8)), hand)
    views = [clear((one, RED), (two, BLUE)), ([reaching, two], [(reaching, GREEN), (one, RED), (two, BLUE)])]
    first, second = (each.within(whole(GRID)) for each in followed(views))
    assert (first[82, 25], first[95, 85], second[95, 85]) == (LEG, FRINGE, HAND)


def test_somebody_alone_and_in_plain_view_costs_no_look() -> None:
    keypoints, network = np.zeros((len(KEYPOINTS), 4), np.float32), ColourTracker()
    keypoints[BODY] = 65, 90, 1, 0
    followed([clear((replace(person(50), keypoints=keypoints), RED))] * 3, network)
    assert network.looks == 0


def test_the_network_finds_each_of_two_people_again(data_dir: Path) -> None:
    clip = next((data_dir / "judge" / "clips").glob("pexels_family.*"))
    references, network = references_of(data_dir, clip), MaskTracker()
    first, _, later, *_ = references
    before, after = (network.encode(each) for each in frames_at(clip, [first, later]).values())
    for mask in references[first].people():
        memory = network.remember(before, mask.astype(np.float32))
        logits, quality = network.predict(after, memory, memory)
        found = imaging.resize_map(logits, mask.shape) > 0
        assert quality > 0.8
        assert max(iou(found, each) for each in references[later].people()) > 0.8


def test_the_rest_and_the_head_of_somebody_who_is_found_in_part_stay_covered() -> None:
    one = person(50, width=20)
    legs = Detection(50, 100, one.cells[50:], 0.8)
    (found,) = followed([clear((one, RED)), ([], [(one, GREEN), (legs, RED)])])
    assert iou(mask_of(found), mask_of(legs)) == 1
    assert union([found], GRID)[mask_of(one)].all()
    assert found.former_head is not None
    assert np.allclose(found.former_head[:2], (60, 56), atol=1)


def test_a_sliver_is_left_to_refinement() -> None:
    assert not followed([clear((person(50), RED)), ([], [(person(50, width=5), RED)])])


def test_a_stranger_without_landmarks_does_not_inherit_a_track() -> None:
    stranger = replace(person(90), head=None)
    views = [clear((stranger, RED)), clear((stranger, RED), (person(50), RED)), clear((stranger, RED))]
    assert [(each.track, iou(mask_of(each), mask_of(stranger))) for each in followed(views)] == [(1, 1)]


@pytest.mark.parametrize("trousers", [RED, BLUE])
@pytest.mark.parametrize(("together", "missed"), [(0, 0), (1, 0), (5, 1)])
def test_a_stranger_to_whom_a_mask_jumps_is_not_kept(trousers: Colour, together: int, missed: int) -> None:
    kept, stranger = person(50), replace(person(90), head=None)
    clothes = [(stranger, RED), (Detection(90, 110, stranger.cells[60:], 0.8), trousers)]
    views = [clear((kept, RED))] * (5 - together) + [([kept, stranger], [(kept, RED), *clothes])] * together
    views += [([], clothes)] * missed + [([stranger], clothes)] * 6
    with Scene.begin(Description(None, *GRID, {"person": ""})) as scene:
        scene.add(keyframes_of(views))
        refine(scene, Tuning())
        selection = Selection(Where(keep_people=(1,)), scene, labels=BODY_PARTS, margin=0.02)
        cover = np.concatenate([*selection.stream(clips_of(np.zeros((len(views), *GRID, 3), np.uint8), rate=5))])
    assert not cover[0][mask_of(kept)].any()
    assert cover[-6:, mask_of(stranger)].all()


def test_a_mask_keeps_the_tracks_of_people_whom_flow_would_exchange() -> None:
    before, (one, two) = clear((person(50), RED), (person(80), BLUE)), (person(80), person(50))
    people = followed([before, clear((one, RED), (two, BLUE))])
    assert [(each.track, each.left, each.is_recognised) for each in people] == [(1, 80, True), (2, 50, True)]


@pytest.mark.parametrize(("part", "count"), [("torso", 1), ("arm", 0)])
def test_fingers_vouch_only_for_a_shape_with_a_trunk(part: str, count: int) -> None:
    keypoints = np.zeros((len(KEYPOINTS), 4), np.float32)
    keypoints[HANDS[0], :3] = np.linspace((55, 90, 1), (70, 90, 1), 21)
    shape = replace(person(50, width=20), head=None, keypoints=keypoints)
    shape.cells[12:] = 1 + BODY_PARTS.index(part)
    assert len(followed([clear((shape, RED)), ([], [(shape, RED)])])) == count


@pytest.mark.parametrize(("score", "views", "has_figure"), [(0.6, 1, False), (0.6, 2, True), (0.7, 1, True)])
def test_what_is_followed_from_one_uncertain_view_is_covered_but_not_drawn(
    score: float, views: int, has_figure: bool
) -> None:
    seen = clear((replace(person(50), score=score), RED))
    missed: View = [], [(person(50), RED)]
    summaries = dict[int, Summary]()
    *_, last = summarise(keyframes_of([([], []), *[seen] * views, *[missed] * 9]), summaries, Tuning())
    assert union(last.detections, GRID)[mask_of(person(50))].all()
    assert [not each.is_doubtful(Tuning()) for each in summaries.values()] == [has_figure]
