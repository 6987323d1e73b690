"""Where to replace, as it is said in Python and on the command line."""

import json
from collections.abc import Iterable, Iterator
from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest

import motionveil
from motionveil import drawing
from motionveil._core.errors import OptionError
from motionveil._core.types import BODY_PARTS, Clip, UInt8Array
from motionveil.cli.obfuscate import _area
from motionveil.fillers.stand_in import StandIn
from motionveil.rendering.areas import Polygon, Rectangle, Shape
from motionveil.rendering.selection import Selection, Where
from motionveil.scene.scene import AREA, Detection, Keyframe

from ..analysis.world import RED, film, scene_of
from ..cli.test_commands import Run, complaint, run
from ..conftest import clips_of, textured
from ..pipeline.test_obfuscation import read, write

__all__ = ["run"]

LEFT, RIGHT = Rectangle(0, 0, "50%", "100%"), Rectangle("50%", 0, "50%", "100%")
SIZE = (64, 96)


@pytest.fixture
def video(tmp_path: Path, rng: np.random.Generator) -> Path:
    return write(tmp_path / "in.mp4", np.stack([textured(*SIZE, rng)] * 8))


def hidden(where: Where, frames: UInt8Array | None = None) -> UInt8Array:
    """Where a description without templates hides, in percent, (H, W) of the first frame."""
    clips = clips_of(np.zeros((1, *SIZE, 3), np.uint8) if frames is None else frames)
    (found,) = Selection(where).stream(clips)
    return np.rint(100 * found[0]).astype(np.uint8)


def halves(left: int, right: int) -> UInt8Array:
    return np.repeat(np.array([left, right], np.uint8), SIZE[1] // 2)[None].repeat(SIZE[0], 0)


@pytest.mark.parametrize(
    ("where", "expected"),
    [
        (Where(hide=(), areas=(LEFT,)), halves(100, 0)),
        (Where(hide=(), areas=(LEFT, RIGHT)), halves(100, 100)),
        (Where(hide=(), areas=(LEFT,), inverse=True), halves(0, 100)),
        (Where(whole_frame=True), halves(100, 100)),
        (Where(whole_frame=True, except_areas=(RIGHT,)), halves(100, 0)),
        (Where(whole_frame=True, except_areas=(RIGHT,), strength=0.3), halves(30, 0)),
        (Where(hide=(), areas=(LEFT,), inverse=True, except_areas=(LEFT,)), halves(0, 100)),
    ],
)
def test_all_apply_in_their_order(where: Where, expected: UInt8Array) -> None:
    assert np.array_equal(hidden(where), expected)


def test_masks_hide(tmp_path: Path) -> None:
    drawing.write_image(tmp_path / "left.png", np.repeat(halves(255, 0)[..., None], 3, 2))
    mask = tmp_path / "left.png"
    assert np.array_equal(hidden(Where(hide=(), masks=(mask,))), halves(100, 0))


def test_no_network_is_loaded_where_none_is_needed(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(motionveil.Networks, "analyser", None)
    for where in (Where(whole_frame=True), Where(hide=(), areas=(LEFT,))):
        assert len([*motionveil.obfuscate_frames([np.zeros((*SIZE, 3), np.uint8)], where=where)]) == 1
    with pytest.raises(TypeError):
        motionveil.obfuscate_frames([], where=Where(areas=(LEFT,)))


def test_what_hides_nothing_is_refused() -> None:
    for wrong in (
        {"hide": ()},
        {"hide": (), "inverse": True},
        {"whole_frame": True, "inverse": True},
        {"strength": 0.0},
    ):
        with pytest.raises(OptionError):
            Where(**wrong)
    with pytest.raises(OptionError, match="either"):
        motionveil.Options(hide="head", where=Where())


@pytest.mark.parametrize(
    ("text", "area"),
    [
        ("rect:1,2,3,4", Rectangle(1, 2, 3, 4)),
        ("rect:10%,2.5,3,40%@2-5.5", Rectangle("10%", 2.5, 3, "40%", 2, 5.5)),
        ("rect:-5,2,30,4@3-", Rectangle(-5, 2, 30, 4, 3, None)),
        ("rect:1,2,3,4@-5", Rectangle(1, 2, 3, 4, None, 5)),
        ("polygon:0,0, 50%,0, 0,50%@0-1", Polygon(((0, 0), ("50%", 0), (0, "50%")), 0, 1)),
    ],
)
def test_areas_are_read(text: str, area: Shape) -> None:
    found = _area(text)
    assert np.array_equal(found.drawn(*SIZE), area.drawn(*SIZE))
    assert (found.times, type(found)) == (area.times, type(area))


@pytest.mark.parametrize(
    ("options", "says"),
    [
        (("--area", "circle:1,2,3"), "invalid area"),
        (("--area", "rect:1,2,3"), "invalid area"),
        (("--area", "rect:1,2,3,x"), "invalid length"),
        (("--area", "rect:1,2,3,4@5-2"), "must come after"),
        (("--area", "rect:1,2,3,4@5"), "invalid time range"),
        (("--area", "rect:1,2,3,4@"), "invalid time range"),
        (("--area", "polygon:1,2,3,4"), "invalid area"),
        (("--area", "rect:500,2,30,4"), "is outside the "),
        (("--mask", "none.png"), "does not exist"),
        (("--hide", "nothing"), "nothing would be hidden"),
        (("--hide", "nothing,head"), "cannot be combined with other names"),
        (("--keep-person", "4,"), "expected a number, or X,Y@SECONDS"),
        (("--keep-person", "4,5@-2"), "is not a number from 0"),
    ],
)
def test_what_a_person_may_get_wrong(run: Run, video: Path, options: tuple[str, ...], says: str) -> None:
    before = set(video.parent.iterdir())
    code, out, err = run("obfuscate", video, *options)
    assert (code, out) == (2, ""), err
    last = err.strip().splitlines()[-1]
    assert last.startswith("motionveil: error: ")
    assert says in last
    assert set(video.parent.iterdir()) == before


def test_a_click_on_nobody_leaves_nothing(run: Run, video: Path) -> None:
    code, _, err = run("obfuscate", video, "--keep-person", "40,30")
    assert code == 2
    assert "nobody was found at 40,30" in err
    assert [path.name for path in video.parent.iterdir() if "veiled" in path.name] == []


def test_an_area_for_a_while(run: Run, video: Path) -> None:
    target = video.with_name("out.mkv")
    code, _, err = run(
        "obfuscate", video, "-o", target, "--hide", "nothing", "--area", "rect:0,0,50%,100%@0.16-0.24",
        "--codec", "ffv1", "--filler", "solid", "-q",
    )  # fmt: skip
    assert code == 0, err
    (before, _), (after, _) = read(video), read(target)
    changed = np.abs(before.astype(int) - after).max(-1) > 3
    assert np.flatnonzero(changed.any((1, 2))).tolist() == [4, 5]
    assert changed[4, :, : SIZE[1] // 2].mean() > 0.9
    # Chroma has half the resolution: its samples at the border are interpolated into the next two columns.
    assert not changed[4, :, SIZE[1] // 2 + 2 :].any()
    settings = json.loads(target.with_name("out.mkv.json").read_text())["settings"]
    assert settings["where"]["areas"][0]["width"] == "50%"


def test_times_and_masks_with_a_later_start(run: Run, video: Path, tmp_path: Path) -> None:
    """Times are the source's, and masks begin where the video does."""
    folder = tmp_path / "masks"
    folder.mkdir()
    for index in range(8):
        drawing.write_image(folder / f"{index}.png", np.full((*SIZE, 3), 255 * (index == 5), np.uint8))
    for name, options in (("area", ("--area", "rect:0,0,100%,100%@0.2-0.24")), ("mask", ("--mask", folder))):
        target = video.with_name(f"{name}.mkv")
        code, _, err = run(
            "obfuscate", video, "-o", target, "--hide", "nothing", *options, "--start", "0.12", "--codec", "ffv1",
            "--filler", "solid", "-q",
        )  # fmt: skip
        assert code == 0, err
        changed = np.abs(read(video)[0][3:].astype(int) - read(target)[0]).max((1, 2, 3)) > 5
        assert np.flatnonzero(changed).tolist() == [2], name
    settings = json.loads(video.with_name("mask.mkv.json").read_text())["settings"]
    assert settings["where"]["masks"] == ["masks"]


def test_a_mask_that_does_not_fit_leaves_nothing(run: Run, video: Path, tmp_path: Path) -> None:
    folder = tmp_path / "masks"
    folder.mkdir()
    for index in range(7):
        drawing.write_image(folder / f"{index}.png", np.zeros((*SIZE, 3), np.uint8))
    assert "has 7 frames, fewer than the video" in complaint(
        run("obfuscate", video, "--mask", folder, "--hide", "nothing")
    )
    assert [path.name for path in tmp_path.iterdir() if "veiled" in path.name] == []


def test_a_mask_is_never_replaced(run: Run, video: Path, tmp_path: Path) -> None:
    mask = tmp_path / "mask.png"
    drawing.write_image(mask, np.full((*SIZE, 3), 255, np.uint8))
    before = mask.read_bytes()
    picture = tmp_path / "picture.png"
    drawing.write_image(picture, textured(*SIZE, np.random.default_rng(0)))
    code, _, _ = run("obfuscate", picture, "-o", mask, "--hide", "nothing", "--mask", mask, "--overwrite")
    assert code == 2
    assert mask.read_bytes() == before
    assert run("obfuscate", picture, "--hide", "nothing", "--mask", mask)[0] == 0


def test_an_area_that_begins_later_has_one_colour_among_figures() -> None:
    """The clean plate knows what was there, and would keep a screen in view."""
    frames, screen = film(20, (RED, lambda t: 20)), np.s_[30:70, 140:200]
    frames[:, 30:70, 140:200:2] = 20
    where = Where(areas=(Rectangle(140, 30, 60, 40, start=0.6),))
    with scene_of(frames) as scene:
        (result,) = StandIn().stream(Selection(where, scene, labels=BODY_PARTS).covered(clips_of(frames)))
    assert np.ptp(np.asarray(result[14])[screen], axis=(0, 1)).min() > 100
    assert np.ptp(np.asarray(result[15])[screen], axis=(0, 1)).max() == 0


@pytest.mark.parametrize("is_edit", [False, True])
def test_an_area_has_its_colour_behind_a_figure_too(is_edit: bool) -> None:
    frames = film(40, (RED, lambda t: 40 + 3 * t))
    area = Detection(140, 30, np.ones((40, 60), np.uint8), 1, label=AREA, track=99)

    def live(clips: Iterable[Clip], tracks: object) -> Iterator[Keyframe]:
        for time in (float(each) for clip in clips for each in clip.pts):
            yield Keyframe(round(25 * time), (time,), None, np.zeros(frames.shape[1:3], bool), (area,) * (time > 1))

    where = Where() if is_edit else Where(areas=(Rectangle(140, 30, 60, 40, start=1.0),))
    with scene_of(frames) as scene:
        clips = Selection(where, scene, live if is_edit else None, BODY_PARTS).covered(clips_of(frames))
        *_, result = StandIn().stream(replace(each, people=None) for each in clips)  # draws only what is behind them
    assert np.ptp(np.asarray(result[-1])[30:70, 140:200], axis=(0, 1)).max() == 0
