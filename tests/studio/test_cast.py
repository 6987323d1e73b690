"""Everybody in a film is listed, and hidden or shown by their numbers: in previews as in the result."""

from __future__ import annotations

import io
import zipfile
from pathlib import Path

import numpy as np
import pytest

from motionveil import OptionError
from motionveil.rendering.selection import Where
from motionveil.studio.cast import Cast

from ..analysis import world
from ..pipeline.test_obfuscation import read, write
from .conftest import ONLY_AN_AREA, Visitor, moving
from .test_projects import people_in, picture


def test_what_is_shown_before_is_what_is_made(studio: Visitor, juggler: Path, tmp_path: Path) -> None:
    project = studio.upload(juggler)
    place = f"/api/projects/{project['id']}"
    assert studio.ask(f"{place}/people").status == 404
    (person,) = people_in(studio, project)
    assert (person["number"], person["start"], person["met"]) == (1, 0, {})
    assert picture(studio.ask(f"{place}/people/1").body).ndim == 3
    assert studio.ask(f"{place}/people/2").status == 404
    ((left, top, width, height),) = [each["box"] for each in studio.ask(f"{place}/people?time=0.1").json]
    body = np.s_[top + height // 3 : top + height // 2, left + width // 2 - 5 : left + width // 2 + 5]
    original = picture(studio.ask(f"{place}/frame?time=0.2&view=original").body).astype(int)
    results = {}
    for who in ("only", "except"):
        project = studio.choose(project, who=who, people=[1], seed=3)
        results[who] = picture(studio.ask(f"{place}/frame?time=0.2&view=result").body).astype(int)
    assert np.abs(results["only"] - original)[body].mean() > 20
    assert np.abs(results["except"] - original)[body].mean() < 3

    project = studio.choose(project, who="only", people=[1], seed=3)
    played = tmp_path / "played.mp4"
    answer = studio.ask(f"{place}/play?time=0.2")
    assert answer.status == 200, answer.body
    played.write_bytes(answer.body)
    studio.ask(f"{place}/runs", "POST", {})
    run = studio.wait(project["id"], "done", "failed")["runs"][0]
    assert run["state"] == "done", run["error"]
    (tmp_path / "made.mp4").write_bytes(studio.ask(f"{place}/runs/{run['id']}/result").body)
    made, _ = read(tmp_path / "made.mp4")
    before, _ = read(played)
    assert np.abs(made.astype(int) - before).mean() < 3  # the excerpt passes through RGB
    assert np.abs(made[5].astype(int) - before[5])[body].mean() < 3
    assert np.abs(made[5].astype(int) - results["only"])[body].mean() < 12


def test_a_run_does_not_wait_for_the_search(studio: Visitor, tmp_path: Path, rng: np.random.Generator) -> None:
    long = studio.choose(studio.upload(write(tmp_path / "long.mp4", moving(rng, 400))), **ONLY_AN_AREA)
    place = f"/api/projects/{long['id']}"
    studio.ask(f"{place}/people", "POST")
    assert studio.ask(f"{place}/runs", "POST", {}).status == 201
    done = studio.wait(long["id"], "done")
    assert done["people"] == "unknown"
    people_in(studio, long)  # it goes on afterwards
    assert studio.ask(place, "DELETE").status == 204


def test_nobody_is_shown_before_people_are_known(studio: Visitor, juggler: Path) -> None:
    project = studio.choose(studio.upload(juggler), who="except", people=[1])
    place = f"/api/projects/{project['id']}/frame?time=0.2&view="
    original, result = (picture(studio.ask(place + view).body).astype(int) for view in ("original", "result"))
    assert np.abs(original - result).max() > 60


def test_many_videos_are_set_alike_and_downloaded_at_once(studio: Visitor, film: Path) -> None:
    first = studio.choose(studio.upload(film, "a.mp4"), **ONLY_AN_AREA)
    second = studio.choose(studio.upload(film, "a.mp4"), areas=ONLY_AN_AREA["areas"], who="except", people=[4])
    place = f"/api/projects/{first['id']}"
    assert studio.ask(f"{place}/apply", "POST").json == {"changed": 1}
    settings = studio.ask(f"/api/projects/{second['id']}").json["settings"]
    assert (settings["hide"], settings["seed"]) == ([], 7)
    assert (settings["who"], settings["people"]) == ("except", [4])
    studio.choose(studio.ask(f"/api/projects/{second['id']}").json, **ONLY_AN_AREA)
    for project in (first, second):
        studio.ask(f"/api/projects/{project['id']}/runs", "POST", {})
    for project in (first, second):
        studio.wait(project["id"], "done")
    with zipfile.ZipFile(io.BytesIO(studio.ask("/api/results").body)) as archive:
        assert archive.testzip() is None
        assert sorted(archive.namelist()) == ["a_veiled.mp4", "a_veiled_2.mp4"]
        run = studio.ask(place).json["runs"][0]["id"]
        result = studio.ask(f"{place}/runs/{run}/result").body
        assert result in [archive.read(name) for name in archive.namelist()]


def test_numbers_are_translated_to_another_scene_of_the_video() -> None:
    frames = world.film(30, (world.RED, lambda t: 50), (world.BLUE, lambda t: 200 if t > 5 else None))
    everybody = world.scene_of(frames)
    fewer = world.scene_of(frames, world.ColourFinder(lambda left: 0.9 * (left > 100)))
    assert Cast(fewer, {}).translated(Where(keep_people=(1,)), everybody).keep_people == (2,)
    with pytest.raises(OptionError, match="person 1 is not found"):
        Cast(everybody, {}).translated(Where(keep_people=(1,)), fewer)
