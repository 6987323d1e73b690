"""What people hold stays visible, and nothing of them."""

from dataclasses import replace
from typing import Any

import numpy as np
import pytest

from motionveil import Rectangle, Where
from motionveil._core.types import BODY_PARTS, Float32Array, Mask, UInt8Array
from motionveil.analysis.held import Look, with_held
from motionveil.analysis.keyframes import Frame
from motionveil.analysis.sources import TORSO
from motionveil.imaging import dilate
from motionveil.pipeline.methods import where_in
from motionveil.rendering.cover import feather
from motionveil.rendering.objects import protected
from motionveil.rendering.selection import Selection, _merged
from motionveil.scene.edits import Edit
from motionveil.scene.frames import SceneFrame, Subject
from motionveil.scene.keypoints import HANDS, HIP, WRIST
from motionveil.scene.scene import FRINGE, HEAD, Box, Detection, Keyframe, slices
from motionveil.scene.storage import Scene, decoded, encoded

from ..conftest import clips_of
from .test_persistence import walker
from .world import RED, THING, TOP, ColourFinder, covered, film, pixels_of, scene_of

COUNT = 50


def juggling(frames: range = range(COUNT), top: int = 60) -> tuple[UInt8Array, Mask]:
    """Somebody with a ball that jumps in front of them in these frames, and the middle of the ball."""
    video, ball = film(COUNT, (RED, lambda t: 100)), np.zeros((COUNT, 120, 240), bool)
    for index in frames:
        row = top + 4 * abs(index % 8 - 4) * (top > TOP + 15)
        video[index, row : row + 10, 105:115], ball[index, row + 2 : row + 8, 107:113] = THING, True
    return video, ball


def with_heads(frames: UInt8Array) -> Scene:
    return scene_of(frames, ColourFinder(has_heads=True))


@pytest.mark.parametrize("first", [0, 7])
def test_a_ball_is_visible_in_every_frame_and_its_owner_in_none(first: int) -> None:
    frames, ball = juggling(range(first, COUNT))
    cover = covered(frames, with_heads(frames))
    assert not cover[ball].any()
    assert cover[pixels_of(frames, RED)].all()


@pytest.mark.parametrize(("colour", "is_visible"), [(np.add(THING, (9, -9, -9)), True), (RED, False)])
def test_a_ball_that_the_network_misses_is_visible_where_it_looks_the_same(colour: Any, is_visible: bool) -> None:
    frames, ball = juggling()
    frames[30][(frames[30] == THING).all(2)] = colour
    cover = covered(frames, with_heads(frames))
    assert (cover[30][ball[30]] != is_visible).all()
    assert cover[pixels_of(frames, RED)].all()


class Doubtful(ColourFinder):
    """Has one logit for things when it looks at their owner, and another in close looks, which it counts."""

    logits, close_looks = (5.0, 5.0), 0

    def held(self, frame: UInt8Array, window: Any, patches: int) -> Any:
        self.close_looks += patches < 100
        return super().held(frame, window, patches).clip(max=self.logits[patches < 100])


@pytest.mark.parametrize(("logits", "is_visible"), [((3, 5), True), ((4, 4), True), ((2, 4), False), ((5, 3), False)])
def test_both_looks_must_bear_out_a_thing(logits: tuple[float, float], is_visible: bool) -> None:
    (frames, ball), finder = juggling(), Doubtful(has_heads=True)
    finder.logits = logits
    assert (covered(frames, scene_of(frames, finder))[ball] != is_visible).all()


def test_a_still_thing_needs_few_looks_but_a_finger_on_it_is_covered_at_once() -> None:
    frames, finder = film(COUNT, (RED, lambda t: 100)), Doubtful(has_heads=True)
    frames[:, 66:82, 112:128] = THING
    frames[30:, 70:76, 112:118] = RED
    cover = covered(frames, scene_of(frames, finder))
    assert finder.close_looks < COUNT / 2
    assert not cover[:30, 69:79, 115:125].any()
    assert cover[30:, 71:75, 112:117].all()


@pytest.mark.parametrize("number", [0, 1])
@pytest.mark.parametrize(("left", "top", "is_free"), [(40, 20, False), (40, 40, False), (0, 20, True)])
def test_a_fringe_may_hide_a_missed_head_unless_that_is_beyond_the_frame(
    number: int, left: int, top: int, is_free: bool
) -> None:
    cells, ball = np.full((60, 20), TORSO, np.uint8), np.zeros((100, 100), bool)
    cells[:10], ball[top : top + 10, left : left + 10] = FRINGE, True
    found = protected([Subject([Detection(left, top, cells, 0.9, number=number)], [1.0])], ball, 0, is_given=False)
    assert (found[ball] != is_free).all()
    assert found[top + 10 : top + 60, left : left + 20].all()


@pytest.mark.parametrize(("rows", "protected_rows"), [(2, 2), (5, 10)])
def test_of_a_piece_of_somebody_only_a_head_hides_a_thing_and_leaves_no_scraps(rows: int, protected_rows: int) -> None:
    head, ball = np.array([20, 12, 3, 0, 1, 0, 0, -1, 1, 0], np.float32), np.zeros((100, 100), bool)
    host = Detection(10, 10, np.full((60, 20), TORSO, np.uint8), 0.9, number=1, head=head)
    piece = Detection(10, 50, np.full((10, 10), TORSO, np.uint8), 0.4)
    piece.cells[:rows], ball[50:60, 10:20] = HEAD[0], True
    found = protected([Subject([each], [1.0]) for each in (host, piece)], ball, 0, is_given=False)
    assert found[ball].sum() == 10 * protected_rows


@pytest.mark.parametrize("moment", [range(1), range(19, 22)])
def test_what_looks_like_a_thing_for_a_moment_stays_covered(moment: range) -> None:
    frames, _ = juggling(moment)
    assert all(each.held is None for each in scene_of(frames).keyframes())


def test_nothing_shows_in_front_of_somebody_whose_head_is_unknown() -> None:
    body, ball = Detection(0, 0, np.full((60, 20), TORSO, np.uint8), 0.9, number=1), np.zeros((100, 100), bool)
    ball[20:30, 5:15] = True
    assert protected([Subject([body], [1.0])], ball, 0, is_given=False)[ball].all()
    assert not protected([Subject([body], [1.0])], ball, 0, is_given=True).any()


def test_a_head_that_looks_like_a_ball_stays_covered() -> None:
    frames, ball = juggling(top=TOP + 3)
    scene = with_heads(frames)
    assert any(each.held is not None for each in scene.keyframes())
    assert covered(frames, scene)[ball].all()


@pytest.mark.parametrize("where", [{"cover_held": True}, {"areas": (Rectangle(90, 0, 40, 120),)}])
def test_a_ball_can_be_hidden(where: dict[str, Any]) -> None:
    frames, ball = juggling()
    assert covered(frames, with_heads(frames), **where)[ball].all()


def test_an_outline_that_spills_over_its_owner_is_dropped() -> None:
    frames, _ = juggling()
    frames[25:32, 58:90, 100:120] = THING
    assert covered(frames, with_heads(frames))[25:32, 58:90, 100:120].all()


def test_the_choice_in_a_scene_counts_unless_another_is_given() -> None:
    (scene := with_heads(juggling()[0])).edit(Edit("choose", choices={"cover_held": True}))
    assert (where_in(scene, cover_held=None).cover_held, where_in(scene, cover_held=False).cover_held) == (True, False)


def test_a_scene_with_masks_of_the_wrong_shape_is_damaged() -> None:
    *_, keyframe = scene_of(juggling()[0]).keyframes()
    assert keyframe.held is not None
    with pytest.raises(ValueError, match="reshape"):
        decoded(0, encoded(replace(keyframe, held=keyframe.held[:, 1:])))


@pytest.mark.parametrize(("left", "is_worn"), [(107, True), (118, False)])
def test_a_badge_on_a_chest_stays_covered_but_as_small_a_thing_beside_it_does_not(left: int, is_worn: bool) -> None:
    frames = film(COUNT, (RED, lambda t: 100))
    frames[:, 70:77, left : left + 7] = THING
    assert (covered(frames, with_heads(frames))[1:, 73, left + 3] == is_worn).all()


def test_the_outline_of_a_thing_is_softened_only_inwards() -> None:
    mask = np.pad(np.ones((30, 30), np.float32), 20)
    mask[30, 30] = 0
    feather(soft := mask.copy(), 2)
    assert (soft <= mask).all()
    assert 0 < soft[20, 40] < soft[21, 40] < soft[25, 40] == 1


@pytest.mark.parametrize(("step", "is_held"), [(25, False), (90, True)])
def test_an_outline_must_follow_an_edge(step: int, is_held: bool) -> None:
    frames = film(COUNT, (RED, lambda t: 100))
    frames[:, 60:94, 108:142] = np.add(THING, (step, 0, 0))
    frames[:, 67:87, 115:135] = THING
    assert any(each.held is not None for each in with_heads(frames).keyframes()) == is_held


class Retracting(ColourFinder):
    """After its first search, it has this logit for things, except in close looks."""

    logit, searches = 0.0, 0

    def held(self, frame: UInt8Array, window: Any, patches: int) -> Any:
        self.searches += patches > 100
        return super().held(frame, window, patches).clip(max=self.logit if patches > 100 and self.searches > 1 else 5)


@pytest.mark.parametrize(("logit", "is_visible"), [(-1, True), (-4, False)])
def test_a_known_thing_outlasts_a_doubtful_search_but_not_a_veto(logit: float, is_visible: bool) -> None:
    (frames, ball), finder = juggling(), Retracting(has_heads=True)
    finder.logit = logit
    cover = covered(frames, scene_of(frames, finder))
    assert not cover[5][ball[5]].any()
    assert (cover[30:][ball[30:]] != is_visible).all()


@pytest.mark.parametrize("is_preview", [False, True])
def test_a_thing_that_flashes_shows_only_in_a_preview(is_preview: bool, monkeypatch: pytest.MonkeyPatch) -> None:
    frames, ball = juggling()
    keyframes = [*(scene := with_heads(frames)).keyframes()]
    brief = [each if each is keyframes[4] else replace(each, held=None) for each in keyframes]
    monkeypatch.setattr(scene, "keyframes", lambda start: iter(brief))
    selection = Selection(Where(), scene, labels=BODY_PARTS, margin=0.02, is_preview=is_preview)
    assert np.concatenate([*selection.stream(clips_of(frames))])[ball].all() != is_preview


@pytest.mark.parametrize("is_glimpse", [False, True])
def test_a_thing_uncovers_no_body_that_is_only_assumed(is_glimpse: bool) -> None:
    body = Detection(40, 0, np.full((100, 70), TORSO, np.uint8), 0.6, number=1, is_assumed=True, is_glimpse=is_glimpse)
    held = np.zeros((120, 240), bool)
    held[60:90, 60:90] = True
    assert protected([Subject([body], [1.0])], held, 2.4, is_given=False)[held].all()


def test_a_thing_uncovers_nobody_whom_another_source_found() -> None:
    held, person = np.ones((20, 20), bool), Detection(0, 0, np.full((20, 8), TORSO, np.uint8), 0.9)
    frames = SceneFrame(0, (20, 20), None, [], held), SceneFrame(0, (20, 20), None, [Subject([person], [1.0])])
    for order in (frames, frames[::-1]):
        assert np.array(_merged(order).held)[10, [4, 16]].tolist() == [False, True]


def held_by(person: Detection, picture: UInt8Array, look: Look) -> Mask:
    """What is held in the last frame of a video in which nothing moves."""
    grid, flow = (picture.shape[0], picture.shape[1]), np.zeros((8, 8, 2), np.float32)
    frames = [replace(Frame.alone(picture, n, None), time=n / 25, flow=flow if n else None) for n in range(12)]
    keyframes = (Keyframe(x.index, (x.time,), None, np.zeros(grid, bool), (person,)) for x in frames)
    *_, last = with_held(keyframes, [frames[:1], frames[1:]], look)
    return np.zeros(grid, bool) if last.held is None else last.held[-1]


@pytest.mark.parametrize(
    ("found", "logits", "length", "is_held"),
    [
        ("fingers", (-1, 5), 180, True),
        ("wrist", (-1, 5), 180, True),
        ("nothing", (-1, 5), 180, False),
        ("fingers", (-1, 3), 180, False),
        ("fingers", (-4, 5), 180, False),
        ("fingers", (-1, 5), 44, False),
    ],
    ids=["fingers", "wrist", "no hand", "doubtful", "vetoed", "distant"],
)
def test_a_look_at_a_hand_finds_a_thing(found: str, logits: tuple[int, int], length: int, is_held: bool) -> None:
    picture, keypoints = np.full((200, 200, 3), 128, np.uint8), np.array(walker().keypoints)
    picture[85:109, 88:112], keypoints[WRIST:HIP] = THING, (100, 110, found == "wrist", 0)
    if found == "fingers":
        keypoints[HANDS[0]] = (100, 110, 1, 0)
        keypoints[HANDS[0]][1:, 1] = 98

    def look(image: UInt8Array, window: Box, patches: int) -> Float32Array:
        seen = {200: logits[0], 100: logits[1]}.get(patches, 5)
        return np.where((image[slices(window)] == THING).all(2), np.float32(seen), np.float32(-5))

    person = Detection(52, 100 - length // 2, np.full((length, 44), TORSO, np.uint8), 0.9, keypoints=keypoints)
    assert held_by(person, picture, look)[100, 100] == is_held


def test_a_large_thing_is_outlined_without_the_cloth_around_it() -> None:
    picture = np.full((360, 360, 3), RED, np.uint8)
    picture[120:240, 120:240] = THING

    def look(image: UInt8Array, window: Box, patches: int) -> Float32Array:
        """Its outlines are too wide by a sixth of a patch."""
        is_thing = (image[slices(window)] == THING).all(2)
        return np.where(dilate(is_thing, (is_thing.size / patches) ** 0.5 / 6), np.float32(5), np.float32(-5))

    held = held_by(Detection(20, 20, np.full((320, 320), TORSO, np.uint8), 0.9), picture, look)
    assert held[120:240, 120:240].all()
    assert held[180].sum() <= 128
