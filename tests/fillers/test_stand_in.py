"""Stand-ins: what figures look like, that nothing hidden is in them, and what is behind them."""

from __future__ import annotations

from dataclasses import replace
from fractions import Fraction

import numpy as np
import pytest

from motionveil import ops
from motionveil._core.types import Clip, Float32Array, Part, Person, UInt8Array
from motionveil.fillers.stand_in import HAIR, SKIN, Background, StandIn, draw_figure, draw_others, wardrobe
from motionveil.flow import DISFlow, with_motion
from motionveil.people.body import occupied

from ..conftest import clips_of, textured
from ..people.bodies import standing

HEIGHT, WIDTH = 120, 160


def person(x: int, number: int = 1) -> Person:
    """Somebody who stands, 96 pixels high, with the middle in this column."""
    return Person(number, standing(x, 12, 96)[:33])


def opacity_of(people: tuple[Person, ...]) -> Float32Array:
    found = np.zeros((HEIGHT, WIDTH), np.float32)
    for each in people:
        middle = round(float(each.joints[0, 0]))
        found[6:114, max(0, middle - 22) : middle + 23] = 1
    return found


def walking(frames: UInt8Array, people: list[tuple[Person, ...]]) -> list[Clip]:
    """Clips of which everything is known."""
    return [
        replace(clip, people=(there,), opacity=opacity_of(there)[None], what=(np.zeros((30, 40), np.uint8),))
        for clip, there in zip(with_motion(clips_of(frames, [1] * len(frames)), DISFlow()), people, strict=True)
    ]


def drawn(clips: list[Clip], **options: object) -> UInt8Array:
    """What a released video shows."""
    filler = StandIn(**{"seed": 3, **options})  # type: ignore[arg-type]
    return np.stack(
        [
            np.asarray(ops.to_host(ops.blend(frame, fill, opacity)))
            for clip, filling in zip(clips, filler.stream(clips), strict=True)
            for frame, fill, opacity in zip(clip.frames, filling, clip.opacity, strict=True)  # type: ignore[arg-type]
        ]
    )


@pytest.fixture(scope="module")
def film() -> list[Clip]:
    """Somebody walks over a textured ground at rest."""
    ground = textured(HEIGHT, WIDTH, np.random.default_rng(1))
    return walking(np.stack([ground] * 12), [(person(30 + 6 * t),) for t in range(12)])


@pytest.mark.parametrize("planar", [False, True])
def test_nothing_hidden_is_in_them(film: list[Clip], planar: bool) -> None:
    generator = np.random.default_rng(7)
    others = []
    for clip in film:
        hidden = clip.opacity[..., None] > 0  # type: ignore[index]
        frames = np.where(hidden, generator.integers(0, 256, clip.frames.shape, np.uint8), ops.to_host(clip.frames))
        others.append(replace(clip, frames=frames))
    shown = []
    for clips in (film, others):
        if planar:
            clips = [
                replace(clip, frames=ops.stack([ops.as_planar(clip.frames[0], (0.2126, 0.0722))])) for clip in clips
            ]
        shown.append([np.stack([ops.to_host(frame) for frame in filling]) for filling in StandIn(seed=3).stream(clips)])
    for clip, first, second in zip(film, *shown, strict=True):
        # Chroma of planar frames is shared with hidden neighbours, which the frames themselves show, not the figures.
        inside = ops.dilate(-clip.opacity[0], 4.0 if planar else 0) < 0
        assert inside.any()
        assert np.array_equal(first[0][inside], second[0][inside])


def test_bodies_have_the_same_colours_for_everybody_and_clothes_differ() -> None:
    frame = np.full((1, HEIGHT, WIDTH, 3), 90, np.uint8)
    clips = walking(frame, [(person(40), person(120, 2))])
    (picture,) = drawn(clips)
    (alike,) = drawn(clips, same_colours=True)

    def colour(picture: UInt8Array, x: int, y: int) -> UInt8Array:
        return picture[y - 1 : y + 2, x - 1 : x + 2].astype(float).mean((0, 1))

    for x in (40, 120):  # but for the grain
        face = colour(picture, x, 22)
        assert np.abs(face / face.max() - np.array(SKIN) / max(SKIN)).max() < 0.05
        assert colour(picture, x, 13).mean() < 2 * np.mean(HAIR) < face.mean()
    assert np.abs(colour(picture, 40, 45) - colour(picture, 120, 45)).max() > 25
    assert np.abs(colour(alike, 40, 45) - colour(alike, 120, 45)).max() < 4
    assert (picture[:, 70:90] == 90).all()


def test_only_limbs_that_are_hidden_are_drawn() -> None:
    joints, colours = person(80).joints, wardrobe(np.random.default_rng(1))[0]
    head = draw_figure(joints, colours, (HEIGHT, WIDTH), lambda point: point[1] < 25)
    whole = draw_figure(joints, colours, (HEIGHT, WIDTH), lambda point: True)
    assert head is not None
    assert whole is not None
    assert head.box[0].stop < 60 < whole.box[0].stop
    assert draw_figure(joints, colours, (HEIGHT, WIDTH), lambda point: False) is None
    assert draw_figure(joints + np.float32(1000), colours, (HEIGHT, WIDTH), lambda point: True) is None


def test_who_looks_away_shows_hair_and_who_looks_here_a_face() -> None:
    colours = wardrobe(np.random.default_rng(1))[0]
    shares = []
    for from_behind in (False, True):
        joints = person(80).joints.copy()
        if from_behind:
            pairs = [(2, 5), (7, 8), *((left, left + 1) for left in range(11, 33, 2))]
            for left, right in pairs:
                joints[[left, right]] = joints[[right, left]]
        drawn_at = draw_figure(joints, colours, (HEIGHT, WIDTH), lambda point: point[1] < 25)
        assert drawn_at is not None
        inside = drawn_at.colours[drawn_at.opacity > 0.9]
        shares.append(float((inside.mean(1) < 90).mean()))
    assert shares[0] < 0.5 < shares[1]


def test_what_belongs_to_nobody_is_drawn_by_its_parts() -> None:
    what = np.zeros((30, 40), np.uint8)
    what[5:10, 5:10], what[10:20, 5:10] = Part.FACE, Part.TORSO
    what[5:20, 25:32] = Part.LEG  # alone: what is left of somebody who moved
    colours = wardrobe(np.random.default_rng(1))[0]
    rest = draw_others(what, np.zeros((30, 40), np.float32), colours, (HEIGHT, WIDTH))
    assert rest is not None
    opacity = np.zeros((HEIGHT, WIDTH))
    opacity[rest.box] = rest.opacity
    assert opacity[60, 30] == 1
    assert opacity[:, 90:].max() == 0
    assert draw_others(what, np.ones((30, 40), np.float32), colours, (HEIGHT, WIDTH)) is None


def test_the_background_comes_back_where_it_was_seen(film: list[Clip]) -> None:
    picture = drawn(film)[-1].astype(int)
    ground = film[0].frames[0].astype(int)
    covered = film[-1].opacity[0] > 0  # type: ignore[index]
    before = film[0]
    was_seen = (ops.dilate(before.opacity[0], 6) == 0) & ~occupied(before.people[0], covered.shape)  # type: ignore[index]
    now = film[-1].people[0]  # type: ignore[index]
    beside = covered & was_seen & ~occupied(now, covered.shape)
    assert beside.sum() > 100
    assert np.abs(picture - ground)[beside].mean() < 3


def test_the_background_moves_with_the_camera_and_its_brightness() -> None:
    wide = textured(90, 200, np.random.default_rng(2))
    background, hidden = Background(), np.zeros((90, 120), bool)
    background.advance(wide[:, 20:140], hidden, None, cut=True)
    hidden[30:60, 40:80] = True
    pan = np.zeros((90, 120, 2), np.float32) + np.array([2, 0], np.float32)
    for step in range(1, 9):
        now = (wide[:, 20 + 2 * step : 140 + 2 * step] * (1 - 0.02 * step)).astype(np.uint8)
        shown = np.where(hidden[..., None], 255, now).astype(np.uint8)
        found = background.advance(shown, hidden, pan, cut=False)
    assert np.abs(found.astype(int) - now)[hidden].mean() < 7


def test_who_was_there_before_they_were_found_is_not_in_the_background(rng: np.random.Generator) -> None:
    image = np.full((90, 120, 3), 90, np.uint8)
    image[30:70, 40:64] = textured(40, 24, rng) // 3 + 150  # somebody who sits still
    hidden, background = np.zeros((90, 120), bool), Background()
    for _ in range(3):
        background.advance(image, hidden, None, cut=False)
    hidden[27:73, 37:67] = True
    for _ in range(3):
        found = background.advance(image, hidden, None, cut=False)
    assert np.abs(found.astype(int) - 90).max() < 12


def test_what_was_never_seen_continues_what_is_around() -> None:
    image = np.zeros((60, 80, 3), np.uint8)
    image[:, :40], image[:, 40:] = (200, 40, 40), (40, 40, 200)
    hidden = np.zeros((60, 80), bool)
    hidden[20:40, 10:70] = True
    found = Background().advance(np.where(hidden[..., None], 0, image).astype(np.uint8), hidden, None, cut=True)
    assert (found[30, 15, 0] > 150) & (found[30, 65, 2] > 150)
    assert (Background().advance(image, hidden | True, None, cut=True) == 115).all()


def test_letters_that_were_missed_at_first_do_not_stay_in_the_background() -> None:
    frames = np.full((3, HEIGHT, WIDTH, 3), 120, np.uint8)
    frames[:, 50:70, 40:100] = 240
    frames[:, 52:68, 44:96:6] = 10  # strokes on a board
    opacity, what = np.zeros((1, HEIGHT, WIDTH), np.float32), np.zeros((30, 40), np.uint8)
    covered, sign = opacity.copy(), what.copy()
    covered[:, 46:74, 36:104] = 1
    sign[11:19, 9:26] = Part.SIGN
    clips = [
        replace(clip, opacity=hidden, what=(shown,))
        for clip, hidden, shown in zip(
            with_motion(clips_of(frames, [1, 1, 1]), DISFlow()), (opacity, covered, covered), (what, sign, sign),
            strict=True,
        )
    ]  # fmt: skip
    found = drawn(clips).astype(int)
    assert np.array_equal(found[0], frames[0])
    assert abs(found[1:, 50:70, 40:100] - 120).max() < 25  # the grain of a camera


def test_clothes_are_drawn_by_lot() -> None:
    first, second, again = (wardrobe(np.random.default_rng(seed)) for seed in (1, 2, 1))
    assert np.array_equal(first, again)
    assert not np.array_equal(first, second)
    alike = wardrobe(np.random.default_rng(1), same=True)
    assert (alike == alike[0]).all()


def test_two_who_hug_and_are_found_as_one_keep_both_figures() -> None:
    one, other = (Person(number, standing(x)[:33]) for number, x in ((1, 60), (2, 68)))
    frames, still = np.zeros((2, 120, 160, 3), np.uint8), np.zeros((1, 1, 2), np.float32)
    pictures = []
    for later in ((one, other), (one._replace(rivals=((2, 1.0),)),), (one,)):
        opacity = np.ones(frames.shape[:3], np.float32)
        clip = Clip(frames, 0, (Fraction(0), Fraction(1)), (None, still), opacity, people=((one, other), later))
        pictures.append(next(iter(StandIn(seed=1).stream([clip])))[1])
    np.testing.assert_array_equal(pictures[0], pictures[1])
    assert not np.array_equal(pictures[0], pictures[2])


def test_people_who_stay_visible_get_no_figure() -> None:
    (clip,) = walking(np.zeros((1, HEIGHT, WIDTH, 3), np.uint8), [(person(40), person(120, 2))])
    (picture,) = drawn([replace(clip, shown=(frozenset({1}),))])
    assert picture[:, :80].max() < 10 < picture[:, 80:].max()
