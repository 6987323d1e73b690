"""Corrections in the studio, through its HTTP interface."""

import time
from contextlib import nullcontext
from dataclasses import dataclass
from fractions import Fraction
from functools import partial
from pathlib import Path
from typing import Any
from unittest import mock

import cv2
import numpy as np
import pytest

from motionveil import Scene, ViTEncoder
from motionveil._core.types import VideoInfo
from motionveil.networks.engine.openvino import OpenVINONetwork

from ..analysis import world
from ..pipeline.test_obfuscation import read
from .conftest import Start, Visitor


@dataclass
class Editor:
    visitor: Visitor
    path: str

    def state(self) -> Any:
        """That after the current task."""
        while (state := self.visitor.ask(self.path).json)["task"]:
            time.sleep(0.02)
        assert state["error"] is None
        return state

    def act(self, kind: str, person: int = 0, other: int = 0, **more: Any) -> Any:
        keys = {0: 0} | {each["number"]: each["key"] for each in self.state()["tracks"]}
        body = {"kind": kind, "track": keys[person], "other": keys[other] * bool(other), **more}
        answer = self.visitor.ask(f"{self.path}/actions", "POST", body)
        assert answer.status == 200, answer.body
        return {each["number"]: np.round(each["spans"], 1).tolist() for each in self.state()["tracks"]}

    def covered(self) -> Any:
        """(T, H, W), what `obfuscate --scene` covers."""
        (folder,) = self.visitor.folder.glob("*/film.scene")
        with Scene.open(folder) as scene:
            return world.covered(read(folder.with_suffix(".mkv"))[0], scene)

    def preview(self, time: float) -> Any:
        data = self.visitor.ask(f"{self.path}/frame?time={time}&view=result").body
        return cv2.imdecode(np.frombuffer(data, np.uint8), cv2.IMREAD_COLOR)[..., ::-1]


@pytest.fixture
def editor(film: Path, start: Start) -> Editor:
    visitor = start().enter()
    editor = Editor(
        visitor, f"/api/videos/{visitor.ask('/api/videos?name=a.mkv', 'POST', film.read_bytes()).json['id']}"
    )
    visitor.ask(f"{editor.path}/scene", "POST")
    editor.state()
    return editor


def test_a_deleted_person_is_found_again(editor: Editor, film: Path) -> None:
    red = world.pixels_of(read(film)[0], world.RED)
    assert editor.act("delete", 1) == {2: [[0, 2]]}
    assert not editor.covered()[red].any()
    assert editor.act("person", time=1, box=[80 / 240, 0.5] * 2) == {2: [[0, 2]], 3: [[0, 2]]}
    assert editor.covered()[red].all()


@pytest.mark.parametrize("choices", [{"keep_people": [2]}, {"only_people": [1]}])
def test_a_missed_person_is_hidden_whatever_was_chosen(editor: Editor, choices: Any) -> None:
    editor.act("choose", choices=choices)
    editor.act("delete", 2)
    assert world.pixels_of(editor.preview(1), world.BLUE).any()
    editor.act("person", time=1, box=[210 / 240, 0.5] * 2)
    assert not world.pixels_of(editor.preview(1), world.BLUE).any()


def test_tracks_are_split_merged_cut_and_extended(editor: Editor, film: Path) -> None:
    assert editor.act("split", 1, time=1) == {1: [[0, 1]], 2: [[0, 2]], 3: [[1, 2]]}
    assert editor.act("merge", 3, 1) == {1: [[0, 2]], 2: [[0, 2]]}
    assert editor.act("end", 1, time=1)[1] == [[0, 1]]
    assert editor.act("extend", 1, time=1.96)[1] == [[0, 2]]
    assert editor.covered()[world.pixels_of(read(film)[0], world.RED)].all()
    assert editor.act("undo")[1] == [[0, 1]]
    assert editor.act("redo")[1] == [[0, 2]]


def test_an_area_is_resized_and_stays_so(editor: Editor) -> None:
    editor.act("area", box=[0, 0, 0.1, 0.1])
    editor.act("resize", time=1, box=[0, 0, 0.5, 0.1])
    editor.act("resize", time=1, box=[0, 0, 0.3, 0.1])
    assert editor.covered()[[0, 25, 49], 4].sum(1) == pytest.approx([24, 72, 72], abs=6)


@pytest.mark.parametrize(
    "action", [{"kind": "moving", "box": [0.25, 0.2, 0.41, 0.9]}, {"kind": "similar", "box": [80 / 240, 0.5] * 2}]
)
def test_a_thing_is_covered_wherever_it_goes(
    editor: Editor, film: Path, action: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("motionveil.studio.editing.ViTEncoder", partial(ViTEncoder, short_side=224))
    editor.act("delete", 1)
    editor.act(**action, time=1)
    assert editor.covered()[world.pixels_of(read(film)[0], world.RED)].mean() > 0.7  # in one place: 0.2


def test_previews_follow_choices_without_networks(editor: Editor, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(OpenVINONetwork, "__call__", None)
    monkeypatch.setattr(world.ColourFinder, "find", None)
    assert not world.pixels_of(editor.preview(1), world.RED).any()
    editor.act("choose", choices={"keep_people": [1], "filler": "solid"})
    assert world.pixels_of(editor.preview(1), world.RED).sum() > 800
    editor.visitor.ask(f"{editor.path}/result", "POST")
    assert editor.state()["hasResult"]
    (result,) = editor.visitor.folder.glob("*/result.mp4")
    assert np.abs(read(result)[0][25].astype(int) - editor.preview(1)).mean() < 4
    editor.act("undo")
    assert editor.visitor.ask(f"{editor.path}/files/result").status == 404, "it lacks the last edit"


@pytest.mark.parametrize(
    "body",
    [
        {"kind": "format"},
        {"kind": "split", "track": 77},
        {"kind": "area", "box": [1, 2]},
        {"kind": "end", "time": "nan"},
        {"kind": "choose", "choices": {"filler": "fog"}},
        {"kind": "choose", "choices": {"hide": "person"}},
    ],
)
def test_invalid_actions_change_nothing(editor: Editor, body: Any) -> None:
    assert editor.visitor.ask(f"{editor.path}/actions", "POST", body).status == 422
    assert editor.state()["edits"] == 0


def test_a_bad_upload_leaves_nothing(studio: Visitor) -> None:
    answer = studio.ask("/api/videos?name=notes.mp4", "POST", b"no video" * 99)
    assert (answer.status, answer.json["error"][:9]) == (422, "notes.mp4")
    assert not [each for each in studio.folder.iterdir() if each.is_dir()]


@pytest.mark.parametrize("is_outdated", [False, True])
def test_somebody_is_found_in_anamorphic_video(film: Path, start: Start, is_outdated: bool) -> None:
    source = world.written(film.with_suffix(".mp4"), np.ascontiguousarray(read(film)[0][:10, :, ::2]), Fraction(2))
    visitor = start().enter()
    identifier = visitor.ask("/api/videos?name=a.mp4", "POST", source.read_bytes()).json["id"]
    editor = Editor(visitor, f"/api/videos/{identifier}")
    with mock.patch.object(VideoInfo, "stretch", 1.0) if is_outdated else nullcontext():
        visitor.ask(f"{editor.path}/scene", "POST")
        editor.act("delete", 2)
    assert world.pixels_of(preview := editor.preview(0.2), world.BLUE).any()
    assert preview.shape[:2] == world.SIZE
    visitor.ask(f"{editor.path}/actions", "POST", {"kind": "person", "time": 0.2, "box": [210 / 240, 0.5] * 2})
    while (state := visitor.ask(editor.path).json)["task"]:
        time.sleep(0.02)
    assert ("add it again" in str(state["error"])) == is_outdated
    assert world.pixels_of(editor.preview(0.2), world.BLUE).any() == is_outdated
