"""Objects are followed, and stay visible in front of people. No mask uncovers who somebody is."""

from collections.abc import Sequence
from dataclasses import replace
from fractions import Fraction
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import numpy as np
import pytest

from motionveil import (
    Clip,
    Encoding,
    OptionError,
    Rectangle,
    VideoWriter,
    WeightsError,
    Where,
    Window,
    drawing,
    obfuscate_video,
    open_source,
    run_batch,
)
from motionveil._core.types import Float32Array, UInt8Array
from motionveil.analysis.sources import TORSO
from motionveil.networks.hub_detector import FILES, folder_of
from motionveil.pipeline.following import FOLLOWER, follow_objects
from motionveil.rendering.objects import protected
from motionveil.rendering.selection import Pick
from motionveil.scene.frames import Subject
from motionveil.scene.scene import FRINGE, Detection

from ..analysis.world import RED, SIZE, ColourNetworks, covered, film, pixels_of, scene_of, written
from .test_obfuscation import read

BALL = (250, 250, 0)


def juggling() -> UInt8Array:
    frames = film(8, (RED, lambda t: 100))[:, :119, :239]
    for index, frame in enumerate(frames):
        frame[56 + 4 * index : 66 + 4 * index, 104:114] = BALL
    return frames


@pytest.fixture
def video(tmp_path: Path) -> Path:
    """A film of odd size whose frame rate varies."""
    times = tuple(Fraction(each, 25) for each in (0, 1, 2, 3, 6, 9, 12, 15))
    with (
        open_source(written(tmp_path / "even.mkv", juggling())) as even,
        VideoWriter(tmp_path / "film.mkv", even.info, encoding=Encoding(codec="ffv1")) as writer,
    ):
        writer.write(Clip(juggling(), 0, times))
    return tmp_path / "film.mkv"


@pytest.fixture
def prompts(monkeypatch: pytest.MonkeyPatch) -> list[object]:
    """Replaces SAM 2 by a search for the ball's colour. Collects the points of each frame."""
    given = list[object]()

    def follow(frame: UInt8Array, points: Sequence[object]) -> Float32Array:
        given.append(points)
        return pixels_of(frame, BALL) - np.float32(0.5)

    monkeypatch.setattr("motionveil.pipeline.following.load_follower", lambda _: SimpleNamespace(begin=lambda: follow))
    return given


def test_an_object_is_followed_between_its_times(video: Path, tmp_path: Path, prompts: list[object]) -> None:
    assert follow_objects(video, tmp_path / "mask.mp4", [Pick(109, 69, 0.08)], until=0.3) == 3
    assert prompts == [[(109 / 239, 69 / 119)], [], []]
    assert [each.max() > 127 for each in read(tmp_path / "mask.mp4")[0]] == [0, 0, 1, 1, 1, 0, 0, 0]


@pytest.mark.usefixtures("prompts")
@pytest.mark.parametrize("points", [[], [Pick(239, 5)], [Pick(5, 5, -1)], [Pick(5, 5), Pick(5, 5, 9)]])
def test_a_wrong_point_leaves_no_mask(video: Path, tmp_path: Path, points: list[Pick]) -> None:
    with pytest.raises(OptionError):
        follow_objects(video, tmp_path / "out" / "mask.mp4", points)
    assert not (tmp_path / "out").exists()


@pytest.mark.usefixtures("prompts")
@pytest.mark.parametrize(("start", "first"), [(None, 0), (0.24, 4)])
def test_the_ball_stays_and_nothing_of_its_owner(video: Path, tmp_path: Path, start: float | None, first: int) -> None:
    follow_objects(video, mask := tmp_path / "mask.mp4", [Pick(109, 61)])
    obfuscate_video(
        video,
        tmp_path / "out.mkv",
        where=Where(keep_masks=(mask,)),
        window=Window(start=start),
        networks=ColourNetworks(),
        encoding=Encoding(codec="ffv1"),
        seed=1,
    )
    result = read(tmp_path / "out.mkv")[0]
    assert np.array_equal(pixels_of(result, BALL), pixels_of(juggling()[first:], BALL))
    assert not pixels_of(result, RED).any()


@pytest.mark.parametrize(
    ("rows", "more", "is_shown"),
    [
        ((60, 70), {}, True),
        ((30, 45), {}, False),
        ((45, 100), {}, False),
        ((60, 70), {"areas": (Rectangle(90, 50, 40, 30),)}, False),
    ],
    ids=["ball", "head", "body", "area"],
)
def test_what_a_mask_uncovers(tmp_path: Path, rows: tuple[int, int], more: dict[str, Any], is_shown: bool) -> None:
    frames, mask = film(4, (RED, lambda t: 100)), np.zeros((*SIZE, 3), np.uint8)
    mask[slice(*rows), 100:120] = 255
    drawing.write_image(tmp_path / "mask.png", mask)
    with scene_of(frames) as scene:
        assert (
            covered(frames, scene, keep_masks=(tmp_path / "mask.png",), **more)[:, mask[..., 0] > 0] != is_shown
        ).all()


def test_heads_without_labels_are_protected() -> None:
    body, mask = Detection(0, 0, np.full((100, 100), TORSO, np.uint8), 0.9), np.zeros((100, 100), bool)
    mask[10:20, 45:55] = True
    moving = [replace(body, head=np.array([x, 15, 6, 0, 1, 0, 0, -1, 1, 0], np.float32)) for x in (10, 90)]
    missed = replace(body, cells=np.where(mask, np.uint8(FRINGE), body.cells))
    assert not protected([Subject([body], [1])], mask, 0).any()
    for subject in (Subject(moving, [0.5, 0.5]), Subject([missed], [1]), Subject([body.as_fringe()], [1])):
        assert protected([subject], mask, 0)[mask].all()
    shaken = Subject(moving[:1], [0.5], [np.full((20, 20, 2), (-8, 0), np.float32)], (100, 100))
    assert protected([shaken], mask, 0)[mask].all()


def test_a_mask_belongs_to_one_video(video: Path, tmp_path: Path) -> None:
    with pytest.raises(OptionError, match="belongs to one video"):
        run_batch([(video, tmp_path / name) for name in ("a.mp4", "b.mp4")], where=Where(keep_masks=(video,)))


@pytest.mark.parametrize(
    ("size", "more", "message"),
    [((120, 160), {}, "does not fit"), ((60, 120), {"inverse": True}, "only if people are hidden")],
)
def test_a_useless_mask_is_refused_before_the_analysis(
    video: Path, tmp_path: Path, size: tuple[int, int], more: dict[str, Any], message: str
) -> None:
    drawing.write_image(mask := tmp_path / "mask.png", np.zeros((*size, 3), np.uint8))
    no_networks: Any = SimpleNamespace()
    with pytest.raises(OptionError, match=message):
        obfuscate_video(video, tmp_path / "out.mp4", where=Where(keep_masks=(mask,), **more), networks=no_networks)


@pytest.mark.slow
@pytest.mark.weights
def test_sam_follows_the_ball(video: Path, tmp_path: Path) -> None:
    pytest.importorskip("transformers")
    try:
        folder_of(FOLLOWER, "segmenter", FILES[::2])
    except WeightsError as error:
        pytest.skip(str(error))
    follow_objects(video, tmp_path / "mask.mp4", [Pick(109, 61)])
    found, ball = read(tmp_path / "mask.mp4")[0][:, :119, :239, 0] > 127, pixels_of(juggling(), BALL)
    assert (found & ball).sum() > 0.7 * (found | ball).sum()
