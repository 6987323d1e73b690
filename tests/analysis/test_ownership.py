"""Cells go to the person whom DINOv2 takes for their owner, and nobody loses cover."""

from collections.abc import Iterator
from dataclasses import replace
from fractions import Fraction

import numpy as np
import pytest

from motionveil import Clip
from motionveil.analysis.ownership import reassigned, with_pieces
from motionveil.analysis.refinement import Summary, keyed, resolve, summarise
from motionveil.analysis.tuning import Tuning
from motionveil.networks.dinov2 import OwnerMaps
from motionveil.rendering.selection import Selection, Where
from motionveil.scene.scene import FRINGE, Detection, Keyframe, Sighting, Track, union, whole

from .test_close_ups import CHEEK, HAIR, LEG, TORSO
from .test_smoothing import keyframes_of

GRID = 100, 200


def maps_of(distance: float, logit: float = 5.0) -> OwnerMaps:
    """Two people who meet in the middle of the frame, with embeddings at this distance."""
    embeddings = np.zeros((20, 40, 16), np.float32)
    embeddings[:, 20:, 0] = distance
    return OwnerMaps(np.full((40, 80), logit, np.float32), embeddings)


def pair(part: int = LEG) -> list[Detection]:
    """The one on the left has a part of the one on the right."""
    left, right = (Detection(x, 9, np.full((90, width), TORSO, np.uint8), 0.8) for x, width in ((9, 131), (140, 50)))
    left.cells[:, 91:] = part
    return [left, right]


def test_a_leg_goes_to_its_owner_and_stays_in_the_cover_of_both() -> None:
    people = reassigned(pair(), maps_of(2), GRID)
    assert [each.within(whole(GRID))[50, [50, 120]].tolist() for each in people] == [[TORSO, FRINGE], [0, LEG]]
    assert np.array_equal(union(people, GRID), union(pair(), GRID))


@pytest.mark.parametrize(("distance", "logit"), [(0.4, 5), (2, -5)])
def test_the_segmenter_prevails_if_dinov2_sees_one_person_or_none(distance: float, logit: float) -> None:
    assert reassigned(people := pair(), maps_of(distance, logit), GRID) == people


def test_small_people_neither_gain_nor_lose() -> None:
    small = Detection(0, 0, np.full((8, 8), TORSO, np.uint8), 0.8)
    assert reassigned([small, *pair()], maps_of(2), GRID)[0] is small


def test_a_face_keeps_its_owner() -> None:
    left, _ = reassigned(pair(CHEEK), maps_of(2), GRID, [np.array([120, 30, 12], np.float32)])
    assert left.within(whole(GRID))[[30, 80], 120].tolist() == [CHEEK, FRINGE]


def test_a_part_that_both_have_keeps_both_names() -> None:
    people = [pair(HAIR)[0], Detection(100, 9, np.full((90, 90), TORSO, np.uint8), 0.8)]
    assert reassigned(people, maps_of(2), GRID) == people


def test_hair_that_passes_to_somebody_who_is_kept_stays_hidden() -> None:
    people = (replace(each, number=n, track=n) for n, each in enumerate(reassigned(pair(HAIR), maps_of(2), GRID), 1))

    def live(clips: object, tracks: dict[int, Track]) -> Iterator[Keyframe]:
        tracks[2] = Track(2, 2, ((0, 1),), Sighting(0, whole(GRID)))
        yield Keyframe(0, (0,), None, np.zeros(GRID, bool), tuple(people))

    selection = Selection(Where("hair", keep_people=(2,)), live=live, labels=["hair"])
    (opacity,) = selection.stream([Clip(np.zeros((1, *GRID, 3), np.uint8), 0, (Fraction(0),))])
    assert opacity[0, 50, [120, 170]].tolist() == [1, 0]


def with_shoulder(distance: float) -> list[Detection]:
    """Somebody with a head, and a shape without landmarks beside them whose embedding is at this distance."""
    host = Detection(0, 9, np.full((90, 104), TORSO, np.uint8), 0.8, track=1, head=np.ones(10, np.float32))
    return with_pieces(
        [host, Detection(100, 9, np.full((90, 60), TORSO, np.uint8), 0.8, track=2)], maps_of(distance), GRID
    )


@pytest.mark.parametrize(("distance", "is_theirs"), [(0.5, True), (2, False)])
def test_a_shoulder_is_drawn_as_its_owners_and_keeps_a_cover_of_its_own(distance: float, is_theirs: bool) -> None:
    host, piece = with_shoulder(distance)
    assert host.silhouette_in(whole(GRID))[50, 150] == piece.is_glimpse == is_theirs
    assert piece.silhouette.sum() == 90 * 60


@pytest.mark.parametrize(("count", "number"), [(2, 2), (8, 0)])
def test_the_whole_track_decides_whether_it_is_a_piece(count: int, number: int) -> None:
    pairs, summaries = [with_shoulder(0.5 if index < count else 2) for index in range(10)], dict[int, Summary]()
    keyframes = [
        replace(each, detections=tuple(pair))
        for each, pair in zip(keyframes_of([a for a, _ in pairs]), pairs, strict=True)
    ]
    keyframes = [replace(each, times=(each.index / 2,)) for each in keyframes]
    list(summarise(keyframes, summaries, Tuning()))
    tracks = resolve(summaries, Tuning())
    assert tracks[2].number == number
    assert not any(each.detections[1].is_glimpse for each in keyed(keyframes, tracks, Tuning()))
