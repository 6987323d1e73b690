"""People who stay visible by their numbers; nobody else ever does."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from fractions import Fraction
from pathlib import Path
from typing import Any

import numpy as np
import pytest

import motionveil
from motionveil._core.errors import OptionError
from motionveil._core.types import STRANGER, Clip, Float32Array, Part, Person, Point
from motionveil.detection.people import Segmentation
from motionveil.people.body import occupied
from motionveil.regions import Difference, Doubt, Everybody, HeadSaliency, KeptPeople, Pick, TemplateSaliency, Where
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


def segmenting(*people: tuple[int, int], unknown: tuple[int, int] = (0, 0)) -> Callable[[object], Segmentation]:
    """A detector that finds people between these columns, and somebody without a box between those of `unknown`."""
    masks = np.zeros((len(people) + 1, *SIZE), np.float32)
    for mask, (left, right) in zip(masks, (*people, unknown), strict=True):
        mask[8:112, left:right] = 1
    cells = masks[:, ::4, ::4]
    return lambda frame: Segmentation(np.zeros((len(people), 5), np.float32), cells[:-1], cells.sum(0))


def keeping(heads: Heads, numbers: Sequence[int] = (), **options: Any) -> KeptPeople:
    """With a detector that finds nobody, unless another one is given."""
    return KeptPeople(heads, numbers, **{"detector": segmenting(), **options})


def shown(region: KeptPeople | Everybody | HeadSaliency, *people: Person) -> Float32Array:
    clip = Clip(np.zeros((1, *SIZE, 3), np.uint8), 0, (Fraction(0),), people=(people,))
    (found,) = region.stream([clip])
    return found[0]


def test_one_person_is_shown_whole_and_nobody_else() -> None:
    found = shown(keeping(Heads(Point(60, 17)), [1]), person(1, 60), person(2, 180))
    body = occupied([person(1, 60)], SIZE, margin=0.8)
    assert found[20:105, 60].min() == 1
    assert found[~body].max() < 0.05
    assert found[:, 120:].max() == 0


def test_fillers_are_told_who_is_shown() -> None:
    region = Difference(Everybody(), keeping(Heads(), [1]))
    clips = film((person(1, 60), person(2, 180)), in_doubt(1))
    assert [each.shown for each in region.see(clips)] == [(frozenset({1}),), (frozenset(),)]


def test_everybody_but_one_is_shown() -> None:
    heads = Heads(Point(60, 17), Point(180, 17))
    found = shown(keeping(heads, [1], others=True), person(1, 60), person(2, 180), person(3, 180, seen=False))
    assert found[:, :120].max() == 0
    assert found[60, 180] == 0  # somebody else is behind them


def test_of_two_who_touch_only_one_is_shown() -> None:
    found = shown(keeping(Heads(), [1], detector=segmenting((44, 72), (72, 100))), person(1, 60), person(2, 85))
    assert found[20:100, 40:60].min() == 1
    assert found[:, 71:].max() == 0


def test_somebody_who_is_neither_detected_nor_tracked_stays_hidden_beside_them() -> None:
    alone, beside = (
        shown(keeping(Heads(), [1], detector=segmenting((44, 76), unknown=other)), person(1, 60))
        for other in ((0, 0), (76, 84))
    )
    assert alone[60, 80] == 1
    assert beside[:, 78:].max() == beside[70:, 75:].max() == 0  # but for a hand
    assert beside[60, 56] == 1


def test_two_who_are_segmented_as_one_are_both_hidden() -> None:
    assert shown(keeping(Heads(), [1], detector=segmenting((44, 96))), person(1, 60), person(2, 80)).max() == 0


def test_somebody_who_has_vanished_behind_them_may_be_part_of_their_mask() -> None:
    alone, both = (person(1, 60),), (person(1, 60), person(2, 80))
    found = keeping(Heads(), [1], detector=segmenting((44, 92))).stream(film(alone, both, *[alone] * 5))
    shares = [each[0, 50, [60, 88]].tolist() for each in found]
    assert shares[:1] + shares[2:] == [[1, 1], [1, 0], [1, 0], [1, 0], [1, 1], [1, 1]]


def test_what_was_theirs_before_somebody_vanished_behind_them_stays_visible() -> None:
    alone, both = (person(1, 60),), (person(1, 60), person(2, 95))
    found = iter([segmenting((20, 76), (80, 110)), segmenting((20, 92))])
    *_, last = keeping(Heads(), [1], detector=lambda frame: next(found)(frame)).stream(film(both, alone, still=True))
    assert last[0, 50, [28, 60, 88]].tolist() == [1, 1, 0]


def test_the_colours_of_somebody_who_has_vanished_stay_hidden_on_their_body() -> None:
    far = person(3, 200)._replace(has_pose=False)
    alone, both = (person(1, 60), far), (person(1, 60), person(2, 95), far)
    first, second = film(both, alone, still=True)
    np.asarray(first.frames)[..., 78:, 0] = 255  # a red shirt
    np.asarray(second.frames)[:, 42:56, :, 0] = 255  # a red arm across the chest
    found = iter([segmenting((44, 76), (80, 110)), segmenting((44, 76))])
    *_, last = keeping(Heads(), [1, 3], detector=lambda frame: next(found)(frame)).stream([first, second])
    assert last[0, [28, 49], 60].tolist() == [1, 0]


def test_who_is_tracked_late_inside_their_mask_is_hidden() -> None:
    alone, both = (person(1, 60),), (person(1, 60), person(2, 80))
    *_, last = keeping(Heads(), [1], detector=segmenting((44, 92))).stream(film(alone, both, alone, still=True))
    assert last[0, 50, [60, 88]].tolist() == [1, 0]


class Script:
    """A segmenter that finds somebody between the next pair of columns."""

    def __init__(self, *columns: tuple[int, int]) -> None:
        self.columns, self.prompts = list(columns), list[Float32Array]()

    def start(self, points: Float32Array) -> None:
        self.prompts.append(points)

    def __call__(self, frame: object, memories: Sequence[None]) -> list[Float32Array]:
        logits = np.full(SIZE, -9, np.float32)
        logits[8:112, slice(*self.columns.pop(0))] = 9
        return [logits] * len(memories)


LEFT, RIGHT, NOWHERE = (44, 76), (164, 196), (0, 0)


def followed(clips: list[Clip], script: Script, numbers: Sequence[int] = (1,), **options: Any) -> list[list[float]]:
    """For each frame, whether the left and the right person are shown."""
    region = keeping(Heads(), numbers, detector=segmenting(LEFT, RIGHT), segmenter=script, **options)
    return [each[0, 60, [60, 180]].tolist() for each in region.stream(clips)]


def test_a_segmenter_shows_them_while_the_tracker_is_in_doubt() -> None:
    certain, script, doubts = (person(1, 60), person(2, 180)), Script(LEFT, LEFT, NOWHERE), list[Doubt]()
    clips = film(in_doubt(0), certain, in_doubt(2), in_doubt(2), still=True)
    assert followed(clips, script, on_doubt=doubts.append) == [[0, 0], [1, 0], [1, 0], [0, 0]]
    (prompt,) = script.prompts
    assert (prompt * SIZE[::-1])[:, 0] == pytest.approx([44, 76, 60], abs=5)
    assert [doubt.message for doubt in doubts][1:] == [
        "person 1 is recognised by the segmenter alone from 2.0 s on",
        "person 1 is hidden from 3.0 s on, until they are recognised",
    ]


def test_a_segmenter_that_goes_on_with_a_hidden_person_begins_anew() -> None:
    clips, script = (
        film(*[(person(1, 60), person(2, 180))] * 5, still=True),
        Script(LEFT, (44, 196), RIGHT, RIGHT, LEFT),
    )
    assert followed(clips, script) == [[1, 0], [1, 0], [0, 0], [0, 0], [1, 0]]
    assert len(script.prompts) == 2


def test_a_segmenter_shows_neither_a_second_head_nor_a_neighbour_whom_the_detector_misses() -> None:
    region = keeping(Heads(Point(60, 17), Point(60, 90)), [1], detector=segmenting(LEFT), segmenter=Script(LEFT))
    assert shown(region, person(1, 60), person(2, 88))[[17, 90, 50], [60, 60, 84]].tolist() == [1, 0, 0]


def test_a_segmenter_that_goes_on_without_the_tracker_is_reported() -> None:
    doubts = list[Doubt]()
    clips = film((person(1, 60),), (person(5, 60),), still=True)
    assert followed(clips, Script(LEFT, LEFT), on_doubt=doubts.append) == [[1, 0], [1, 0]]
    assert [doubt.message for doubt in doubts] == ["person 1 is recognised by the segmenter alone from 1.0 s on"]


def test_a_segmenter_shows_nobody_in_other_colours() -> None:
    clips = film((person(1, 60),), (), still=True)
    np.asarray(clips[1].frames)[:] = 255
    assert followed(clips, Script(LEFT, RIGHT)) == [[1, 0], [0, 0]]


def test_a_segmenter_stops_at_a_cut_and_at_the_end_of_a_pick() -> None:
    assert followed(film((person(1, 60),), (person(3, 60),)), Script(LEFT, LEFT)) == [[1, 0], [0, 0]]
    clips = film(*[(person(1, 60),)] * 2, still=True)
    assert followed(clips, Script(LEFT, LEFT), (), picks=[Pick(60, 60, 0, 1)]) == [[1, 0], [0, 0]]


def test_a_second_head_on_their_silhouette_stays_hidden() -> None:
    found = shown(keeping(Heads(Point(60, 17), Point(68, 50)), [1], detector=segmenting((44, 76))), person(1, 60))
    assert found[17, 60] == 1
    assert found[44:57, 63:74].max() == 0


def test_a_fragment_of_their_own_head_is_shown() -> None:
    class WithEar(Heads):
        def stream(self, clips: Iterable[Clip]) -> Iterator[Float32Array]:
            for found in super().stream(clips):
                found[:, 8:36, 44:64] = found[:, 16:20, 66:70] = 1
                yield found

    assert shown(keeping(WithEar(), [1], detector=segmenting((44, 76))), person(1, 60))[18, 68] == 1


def test_who_is_behind_somebody_stays_hidden() -> None:
    found = shown(keeping(Heads(), [1], detector=segmenting((44, 76))), person(1, 62, seen=False), person(2, 60))
    assert found.max() == 0
    assert shown(keeping(Heads(), [1])).max() == 0


def test_numbers_are_kept_in_records() -> None:
    where = Where(keep_people=(3,), only_people=(2, 5))
    assert Where.from_record(where.as_record()) == where
    assert where.keeps_people


def test_everybody_is_covered_whole_but_for_what_is_behind_something() -> None:
    standing_there, at_a_table = person(1, 60), person(2, 180)
    at_a_table.joints[25:, 3] = 0.1
    found = shown(Everybody(), standing_there, at_a_table)
    assert found[14:108, 54].min() == 1
    assert found[20:60, 180].min() == 1
    assert found[95:, 150:210].max() == 0
    assert found[:, 100:130].max() == 0
    assert shown(Everybody()).max() == 0


def test_in_a_close_up_only_the_silhouette_and_the_arms_are_covered() -> None:
    outline = np.array([[40, 0], [80, 0], [80, 60], [40, 60]], np.float32)
    small, large = (Person(1, standing(60, 10, height)[:33], (outline,)) for height in (100, 200))
    assert shown(Everybody(), small)[100, 54] == 1
    assert shown(Everybody(), large)[30, 60] == 1
    assert shown(Everybody(), large)[100, 60] == 0
    assert shown(Everybody(), large)[*large.joints[15, 1::-1].astype(int)] == 1  # a wrist


def test_who_is_not_recognised_is_covered_with_or_without_a_pose() -> None:
    for has_pose in (True, False):
        assert shown(Everybody(), person(1, 60)._replace(has_pose=has_pose, is_recognised=False))[50, 60] == 1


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


def in_doubt(time: float, rival: int = 2) -> tuple[Person, Person]:
    """Two people, of whom the first may have been exchanged with a rival at this time."""
    return person(1, 60)._replace(rivals=((rival, time),)), person(2, 180)


@pytest.mark.parametrize("options", [{"numbers": [1]}, {"numbers": [2], "others": True}])
@pytest.mark.parametrize("rival", [2, STRANGER])
def test_who_may_be_somebody_else_is_hidden_until_they_are_recognised(options: dict[str, Any], rival: int) -> None:
    certain, doubts = (person(1, 60), person(2, 180)), list[Doubt]()
    clips = film(certain, in_doubt(1, rival), in_doubt(1, rival), certain)
    found = keeping(Heads(), **options, on_doubt=doubts.append).stream(clips)
    assert [float(each.max()) for each in found] == [1, 0, 0, 1]
    reason = "as somebody else may have taken their place" if rival == STRANGER else "until they are recognised"
    assert [doubt.message for doubt in doubts] == [f"person 1 is hidden from 1.0 s on, {reason}"]


def test_a_click_on_one_of_two_who_may_be_each_other_does_not_show_the_other() -> None:
    both = in_doubt(0)[0], person(2, 180)._replace(rivals=((1, 0.0),))
    assert shown(keeping(Heads(), [1], picks=[Pick(180, 60)]), *both)[60, [60, 180]].tolist() == [0, 1]


def test_who_is_not_recognised_is_hidden() -> None:
    assert shown(keeping(Heads(), [1]), person(1, 60)._replace(is_recognised=False)).max() == 0


def test_two_who_may_be_each_other_can_both_stay_visible() -> None:
    assert shown(keeping(Heads(), [1, 2]), *in_doubt(0))[60, [60, 180]].min() == 1


def test_who_looks_like_the_one_to_hide_is_hidden_too() -> None:
    """After a cut, the one to hide may have a new number."""
    later, doubts = person(3, 60)._replace(lookalikes=frozenset({1})), list[Doubt]()
    assert shown(keeping(Heads(), [1], others=True, on_doubt=doubts.append), later).max() == 0
    assert [doubt.message for doubt in doubts] == ["person 3 is hidden from 0.0 s on, as they may be person 1"]
    assert shown(keeping(Heads(), [2], others=True), later).max() == 1
    assert shown(keeping(Heads(), [3]), later).max() == 1


def film(*frames: tuple[Person, ...], still: bool = False) -> list[Clip]:
    """One frame a second, with cuts in between, or without any motion."""
    flow = (np.zeros((*SIZE, 2), np.float32),) if still else None
    return [
        Clip(np.zeros((1, *SIZE, 3), np.uint8), t, (Fraction(t),), flow, people=(each,))
        for t, each in enumerate(frames)
    ]


def test_who_was_clicked_is_shown_from_then_on_until_the_end() -> None:
    both = (person(1, 60), person(2, 180))
    kept = keeping(Heads(), picks=[Pick(180, 60, 1, 3)])
    left, right = zip(
        *((each[0, :, :120].max(), each[0, :, 120:].max()) for each in kept.stream(film(*[both] * 4))), strict=True
    )
    assert (left, right) == ((0, 0, 0, 0), (0, 1, 1, 0))


def test_who_is_clicked_again_after_a_doubt_is_shown_again() -> None:
    """Until the next meeting. Whoever is recognised by that number afterwards need not be the one who was clicked."""
    certain = (person(1, 60), person(2, 180))
    clips = film(certain, in_doubt(1), in_doubt(1), in_doubt(1), in_doubt(1), in_doubt(5), certain)
    kept = keeping(Heads(), picks=[Pick(60, 60), Pick(60, 60, 3)])
    assert [float(each.max()) for each in kept.stream(clips)] == [1, 0, 0, 1, 1, 0, 0]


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
        list(keeping(Heads(), picks=[pick]).stream(film((person(1, 60),))))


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
        (105, 180, slice(middle), slice(middle + 25, None)),  # the background around a hand is shown too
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
