"""People who stay visible by their numbers; nobody else ever does."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from fractions import Fraction
from pathlib import Path

import numpy as np
import pytest

import motionveil
from motionveil._core.errors import OptionError
from motionveil._core.types import Clip, Float32Array, Part, Person, Point, UInt8Array
from motionveil.people.body import box_of, occupied
from motionveil.regions import Doubt, Everybody, HeadSaliency, KeptPeople, Pick, TemplateSaliency, Where
from motionveil.regions.region import Seen

from ..conftest import BRIGHT, BrightnessExtractor
from ..people.bodies import standing

SIZE = (120, 240)


class Heads:
    """Knows where heads are: opacity 1 on squares around these points."""

    def __init__(self, *middles: Point) -> None:
        self.middles = middles

    def stream(self, clips: Iterable[Clip]) -> Iterator[Float32Array]:
        for clip in clips:
            found = np.zeros((len(clip), *SIZE), np.float32)
            for x, y in self.middles:
                found[:, round(y) - 6 : round(y) + 7, round(x) - 5 : round(x) + 6] = 1
            yield found


def person(number: int, x: float, *, seen: bool = True) -> Person:
    joints = standing(x)[:33]
    joints[:, 3] = seen
    return Person(number, joints)


def shown(region: KeptPeople | Everybody | HeadSaliency, *people: Person) -> Float32Array:
    clip = Clip(np.zeros((1, *SIZE, 3), np.uint8), 0, (Fraction(0),), people=(people,))
    (found,) = region.stream([clip])
    return found[0]


def test_one_person_is_shown_whole_and_nobody_else() -> None:
    found = shown(KeptPeople(Heads(Point(60, 17)), [1]), person(1, 60), person(2, 180))
    body = occupied([person(1, 60)], SIZE, margin=0.6)
    assert found[20:105, 60].min() == 1
    assert found[~body].max() < 0.05
    assert found[:, 120:].max() == 0


def test_everybody_but_one_is_shown() -> None:
    heads = Heads(Point(60, 17), Point(180, 17))
    found = shown(KeptPeople(heads, [1], others=True), person(1, 60), person(2, 180), person(3, 180, seen=False))
    assert found[:, :120].max() == 0
    assert found[60, 180] == 0  # somebody else is behind them


def test_what_is_near_to_others_stays_hidden() -> None:
    apart = shown(KeptPeople(Heads(), [1]), person(1, 60), person(2, 180))
    touching = shown(KeptPeople(Heads(), [1]), person(1, 60), person(2, 85))
    assert touching.sum() < 0.8 * apart.sum()
    assert touching[:, 75:].max() == 0


def test_a_head_of_nobody_known_stays_hidden() -> None:
    found = shown(KeptPeople(Heads(Point(60, 17), Point(74, 50)), [1]), person(1, 60))
    assert found[17, 60] == 1
    assert found[50, 74] == 0


def test_the_body_below_a_head_of_nobody_known_stays_hidden() -> None:
    alone, beside = (
        shown(KeptPeople(Heads(Point(60, 17), *heads), [1]), person(1, 60)) for heads in ((), (Point(90, 17),))
    )
    assert alone[60, 82] == 1
    assert beside[60, 82] == 0  # perhaps a sleeve of the other one
    assert beside[60, 56] == 1


def test_who_is_behind_somebody_stays_hidden() -> None:
    assert shown(KeptPeople(Heads(), [1]), person(1, 60, seen=False)).max() == 0
    assert shown(KeptPeople(Heads(), [1])).max() == 0


def test_numbers_are_kept_in_records() -> None:
    where = Where(keep_people=(3,), only_people=(2, 5))
    assert Where.from_record(where.as_record()) == where
    assert where.keeps_people


def test_everybody_is_covered_whole_but_for_what_is_behind_something() -> None:
    standing_there, at_a_table = person(1, 60), person(2, 180)
    at_a_table.joints[25:, 3] = 0.1
    found = shown(Everybody(), standing_there, at_a_table)
    assert found[12:108, 54].min() == 1
    assert found[20:60, 180].min() == 1
    assert found[95:, 150:210].max() == 0
    assert found[:, 100:130].max() == 0
    assert shown(Everybody()).max() == 0


def test_heads_are_covered_whole_and_hands_and_collars_are_not(monkeypatch: pytest.MonkeyPatch) -> None:
    points = Point(60, 16), Point(60, 45), Point(60, 80), Point(180, 60)
    (opacity,) = Heads(*points).stream([Clip(np.zeros((1, *SIZE, 3), np.uint8), 0, (Fraction(0),))])
    what = np.zeros((30, 60), np.uint8)
    what[18:22, 13:17] = Part.HAIR  # somebody in front of them
    monkeypatch.setattr(TemplateSaliency, "see", lambda _, clips: (Seen(opacity, (what,)) for _ in clips))
    found = shown(HeadSaliency(BrightnessExtractor(), [BRIGHT]), person(1, 60))
    assert found[12:24, 55:65].min() == 1
    assert found[42:48, 58:62].max() == 0  # a collar
    assert found[76:84, 56:64].min() == 1
    assert found[56:64, 177:183].min() == 1  # the face of somebody whom nobody else has found


def test_who_met_somebody_hidden_or_was_lost_stays_hidden() -> None:
    """Their number may be that of the other one from then on."""
    apart_, together = (person(1, 60), person(2, 180)), (person(1, 60), person(2, 65))
    for meeting in (together, (person(2, 180),), (person(1, 60, seen=False), person(2, 180))):
        doubts: list[Doubt] = []
        people = (apart_, meeting, apart_)
        clip = Clip(np.zeros((3, *SIZE, 3), np.uint8), 0, tuple(map(Fraction, range(3))), people=people)
        (found,) = KeptPeople(Heads(), [1], on_doubt=doubts.append).stream([clip])
        assert [float(each.max()) for each in found] == [1, 0, 0]
        assert len(doubts) == 1
    (found,) = KeptPeople(Heads(), [1, 2]).stream([clip])  # nobody is hidden whom they could be
    assert found[0].max() == 1


def dressed(*people: tuple[Person, tuple[int, int, int]]) -> tuple[UInt8Array, tuple[Person, ...]]:
    """A frame (H, W, 3) with people in clothes of these colours."""
    frame = np.full((*SIZE, 3), 128, np.uint8)
    for each, colour in people:
        frame[occupied([each], SIZE, margin=0.1)] = colour
    return frame, tuple(each for each, _ in people)


def test_who_met_somebody_hidden_is_shown_while_their_clothes_tell() -> None:
    red, blue = (200, 30, 30), (30, 30, 200)
    apart_ = dressed((person(1, 60), red), (person(2, 180), blue))
    near = dressed((person(2, 76), blue), (person(1, 60), red))
    exchanged = dressed((person(1, 60), blue), (person(2, 180), red))
    frames, people = zip(*[apart_] * 6, *[near] * 6, *[exchanged] * 6, *[apart_] * 8, strict=True)
    clip = Clip(np.stack(frames), 0, tuple(Fraction(t, 10) for t in range(len(frames))), people=people)
    doubts: list[Doubt] = []
    (found,) = KeptPeople(Heads(), [1], on_doubt=doubts.append).stream([clip])
    is_shown = [float(each.max()) > 0 for each in found]
    assert is_shown == [True] * 12 + [False] * 10 + [True] * 4


def film(*frames: tuple[Person, ...]) -> list[Clip]:
    """One frame a second."""
    return [Clip(np.zeros((1, *SIZE, 3), np.uint8), t, (Fraction(t),), people=(each,)) for t, each in enumerate(frames)]


def test_who_was_clicked_is_shown_from_then_on_until_the_end() -> None:
    both = (person(1, 60), person(2, 180))
    kept = KeptPeople(Heads(), picks=[Pick(180, 60, 1, 3)])
    left, right = zip(
        *((each[0, :, :120].max(), each[0, :, 120:].max()) for each in kept.stream(film(*[both] * 4))), strict=True
    )
    assert (left, right) == ((0, 0, 0, 0), (0, 1, 1, 0))


def test_who_is_clicked_again_after_a_doubt_is_shown_again() -> None:
    apart_, together = (person(1, 60), person(2, 180)), (person(1, 60), person(2, 65))
    clips = film(apart_, together, apart_, apart_)
    kept = KeptPeople(Heads(), picks=[Pick(60, 60), Pick(60, 60, 3)])
    assert [float(each.max()) for each in kept.stream(clips)] == [1, 0, 0, 1]


@pytest.mark.parametrize(
    ("pick", "says"),
    [
        (Pick(120, 60), "nobody was found at 120,60 at 0.00 s"),
        (Pick(60, 500), "is outside the 240x120 frame"),
        (Pick(60, 60, 99), "no frame at 99 s"),
        (Pick(60, 60, -1), "at least 0 seconds"),
    ],
)
def test_a_click_on_nobody_is_refused(pick: Pick, says: str) -> None:
    with pytest.raises(OptionError, match=says):
        list(KeptPeople(Heads(), picks=[pick]).stream(film((person(1, 60),))))


@pytest.mark.data
@pytest.mark.slow
def test_two_real_people_who_walk_up_to_each_other_and_hug(data_dir: Path) -> None:
    """While anybody is shown, both are in their own half of the picture (looked at by eye)."""
    path = data_dir / "ut_interaction" / "ut-interaction_segmented_set1" / "segmented_set1" / "2_1_1.avi"
    if not path.is_file():
        pytest.skip(f"{path.name} is not there")
    with motionveil.open_source(path, end=2.5) as source:
        clips = list(source)
    everybody = motionveil.build_obfuscator()
    covered = np.concatenate([each.opacity for each in everybody.explain(clips)])
    middle = covered.shape[2] // 2
    for x, y, mine, other in (
        (105, 180, slice(middle), slice(middle, None)),
        (348, 150, slice(middle, None), slice(middle)),
    ):
        method = motionveil.build_obfuscator(where=Where(keep=(Pick(x, y),)))
        kept = np.concatenate([each.opacity for each in method.explain(clips)])
        assert (kept[0][:, mine][covered[0][:, mine] > 0.9] > 0).mean() < 0.05
        for t in range(55):  # then they meet in the middle of the picture
            assert np.array_equal(kept[t][:, other], covered[t][:, other]), t


def test_who_cannot_be_seen_clearly_for_a_moment_stays_covered() -> None:
    seen, guessed = person(1, 60), person(1, 60)
    guessed.joints[:, 3] = 0
    times = tuple(map(Fraction, (0, 1, 5)))
    clip = Clip(np.zeros((3, *SIZE, 3), np.uint8), 0, times, people=((seen,), (guessed,), (guessed,)))
    opacity = next(iter(Everybody().stream([clip])))
    assert opacity[0].max() == 1
    np.testing.assert_array_equal(opacity[0], opacity[1])
    assert opacity[2].max() == 0


def test_a_doubtful_pose_in_a_crowd_stays_hidden_until_it_is_detected_clearly() -> None:
    kept, doubts = person(1, 60), list[Doubt]()
    hints = tuple(
        np.array([[*box_of(kept.joints), score], [70, 10, 100, 50, 0.35]], np.float32) for score in (0.3, 0.3, 0.6, 0.3)
    )
    times = tuple(map(Fraction, range(4)))
    clip = Clip(np.zeros((4, *SIZE, 3), np.uint8), 0, times, people=((kept,),) * 4, hints=hints)
    (found,) = KeptPeople(Heads(), [1], on_doubt=doubts.append).stream([clip])
    assert [float(each.max()) for each in found] == [0, 0, 1, 1]
    assert len(doubts) == 1
