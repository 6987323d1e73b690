"""DINOv2 must once see somebody where only the segmenter does."""

from collections.abc import Sequence
from dataclasses import replace

import numpy as np
import pytest

from motionveil.analysis.confirmation import Confirmation
from motionveil.analysis.gaps import carried
from motionveil.analysis.refinement import Summary, numbered, resolve, summarise
from motionveil.analysis.tuning import Tuning
from motionveil.analysis.votes.voters import is_drawn
from motionveil.networks.dinov2 import PersonMaps
from motionveil.scene.scene import Detection

from .test_contours import finder_of
from .test_plausibility import standing
from .test_smoothing import TORSO, keyframes_of

BOTTLE = Detection(90, 120, np.full((30, 10), TORSO, np.uint8), 0.55, track=1)


def outcome(shape: Detection, probabilities: Sequence[float]) -> tuple[bool, int, Detection]:
    """Whether a shape that is seen ten times is drawn, the looks at it, and its cover two seconds after it is lost."""
    looks = list[float]()

    def classifier(crop: np.ndarray, patches: int) -> PersonMaps:
        looks.append(probabilities[min(len(looks), len(probabilities) - 1)])
        return PersonMaps(np.full((36, 36), looks[-1], np.float32), *np.zeros((2, 36, 36, 10), np.float32))

    confirmed, summaries = Confirmation(classifier, Tuning()), dict[int, Summary]()
    seen = (each if each.index < 10 else replace(each, detections=()) for each in keyframes_of([shape] * 30))
    keyframes = [*summarise((confirmed(each, finder_of()) for each in seen), summaries, Tuning())]
    summaries = resolve(summaries, Tuning())
    found = [numbered(each, summaries, Tuning()).detections[0] for each in carried(keyframes, summaries, Tuning())]
    return any(map(is_drawn, found)), len(looks), found[-1]


def test_what_dinov2_never_sees_gets_no_figure_but_stays_covered() -> None:
    has_figure, looks, cover = outcome(BOTTLE, [0.1])
    assert (has_figure, looks) == (False, 10)
    assert cover.number == 1  # or it would be nobody's rival, and held things could uncover it
    assert cover.within(BOTTLE.box).all()


def test_one_confirmation_holds_for_the_whole_track() -> None:
    assert outcome(BOTTLE, [0.1] * 7 + [0.6, 0.1])[:2] == (True, 8)


@pytest.mark.parametrize(
    "person",
    [
        replace(BOTTLE, score=0.7),
        replace(BOTTLE, cells=np.full((30, 100), TORSO, np.uint8)),
        replace(BOTTLE, head=standing(eyes=0.5).head),
        replace(BOTTLE, keypoints=standing().keypoints),
    ],
    ids=["certain", "large, as under a blanket", "with a face", "with fingers"],
)
def test_other_evidence_needs_no_look(person: Detection) -> None:
    assert outcome(person, [0.0])[:2] == (True, 0)


@pytest.mark.parametrize(
    ("shape", "every", "has_figure"),
    [
        (BOTTLE, 1, True),
        (BOTTLE, 3, False),
        (replace(BOTTLE, score=0.7), 5, True),
        (replace(BOTTLE, keypoints=standing().keypoints), 3, True),
    ],
    ids=["always", "now and then", "certain", "with joints"],
)
def test_what_is_uncertain_and_mostly_missed_is_only_covered(shape: Detection, every: int, has_figure: bool) -> None:
    seen = (replace(each, detections=()) if each.index % every else each for each in keyframes_of([shape] * 61))
    keyframes = [*summarise(seen, summaries := dict[int, Summary](), Tuning())]
    summaries = resolve(summaries, Tuning())
    found = [numbered(each, summaries, Tuning()).detections[0] for each in carried(keyframes, summaries, Tuning())]
    assert {is_drawn(each) for each in found} == {has_figure}
    assert all(each.number and each.without_guesses().silhouette_in(BOTTLE.box).all() for each in found)
