"""Runs that people start, watch and review on the page, in a real browser."""

from __future__ import annotations

import json
import shutil
import signal
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from motionveil import analyse, drawing
from motionveil.pipeline.people_list import Appearance
from motionveil.pipeline.worker_process import WorkerProcess
from motionveil.rendering.areas import Rectangle
from motionveil.studio.cast import SCENE
from motionveil.studio.workspace import Project, Workspace

from ..analysis.world import ColourFinder, ColourNetworks
from ..cli.test_commands import Run, run
from ..pipeline.test_obfuscation import write
from .conftest import ONLY_AN_AREA, Start, Visitor, moving
from .screen import Screen

__all__ = ["run"]
pytestmark = pytest.mark.browser


def test_five_clicks_to_a_finished_video(screen: Screen, start: Start, someone: Path, run: Run, tmp_path: Path) -> None:
    """A real clip, from the first page to the download; and the same again by the command line."""
    studio, page = start(), screen.page
    screen.enter(studio)
    with page.expect_file_chooser() as chooser:
        page.get_by_text("Choose a video").click()
    chooser.value.set_files(str(someone))
    page.wait_for_selector(".stage")
    # Noise is drawn anew each time, unless somebody asks for a seed. They do so in another window.
    other = Visitor(studio.port, studio.newest_token, studio.folder, []).enter()
    (project,) = other.ask("/api/projects").json["projects"]
    other.choose(project, seed=3)
    screen.settled()
    screen.click("Create video")
    screen.click("Review result")
    with page.expect_download() as started:
        screen.click("Download", "link")
    assert screen.clicks + 1 <= 5
    assert started.value.suggested_filename == "someone_veiled.mp4"
    result = Path(started.value.path()).read_bytes()

    page.get_by_text("More files").click()
    with page.expect_download() as started:
        screen.click("Project file", "link")
    started.value.save_as(tmp_path / "project.json")
    code, _, error = run("obfuscate", someone, "-o", tmp_path / "o.mp4", "--settings", tmp_path / "project.json")
    assert code == 0, error
    assert (tmp_path / "o.mp4").read_bytes() == result


def test_a_run_is_cancelled(screen: Screen, start: Start, film: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    # However long the page takes, the run is not done before.
    forever = (sys.executable, "-c", "import time; time.sleep(3600)")
    monkeypatch.setattr(WorkerProcess, "command", forever)
    studio = start(film)
    screen.enter(studio, first=True)
    screen.click("Whole frame")
    screen.click("Create video")
    screen.click("Cancel")
    screen.page.get_by_role("button", name="Create video").wait_for()
    assert not list(studio.folder.glob("*/runs/*"))


@pytest.mark.slow
def test_an_audit_is_run_and_read(screen: Screen, start: Start, someone: Path) -> None:
    screen.enter(start(someone), first=True)
    screen.click("Create video")
    screen.click("Review result")
    screen.click("Run the audit")
    screen.page.get_by_role("link", name="Open the report").wait_for(timeout=400_000)
    screen.page.get_by_text("How much of each part is covered").click()
    torso = screen.page.locator(".covered li", has_text="Torso")
    assert int(torso.inner_text().split()[1]) > 90
    torso.get_by_role("button").click()
    with screen.page.expect_popup() as opened:
        screen.click("Open the report", "link")
    opened.value.wait_for_selector("h1")
    assert "someone" in opened.value.content()
    assert opened.value.locator("img").count()


@contextmanager
def process(*arguments: object) -> Iterator[tuple[subprocess.Popen[str], Visitor]]:
    """A studio as people start it."""
    command = [sys.executable, "-m", "motionveil", "studio", "--no-browser", *map(str, arguments)]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as started:
        try:
            assert started.stdout is not None
            address = next(line for line in started.stdout if "?token=" in line).split()[-1]
            port, token = address.removeprefix("http://127.0.0.1:").split("/?token=")
            yield started, Visitor(int(port), token, Path(str(arguments[-1])), [address])
        finally:
            started.terminate()


@pytest.mark.skipif(not hasattr(signal, "SIGKILL"), reason="there is no SIGKILL here")
def test_a_killed_studio_goes_on(screen: Screen, tmp_path: Path, rng: np.random.Generator) -> None:
    film, folder = write(tmp_path / "long.mp4", moving(rng, 400)), tmp_path / "workspace"
    with process(film, "--workspace", folder) as (first, studio):
        screen.enter(studio, first=True)
        screen.click("Whole frame")
        screen.click("Create video")
        # On the disk, not on the page, which may be slower than the run.
        (place,) = folder.glob("*/project.json")
        screen.until(
            lambda: json.loads(place.read_text("utf-8"))["runs"], lambda runs: runs and runs[0]["state"] != "waiting"
        )
        first.kill()
        screen.sees("The studio does not respond")
    with process("--workspace", folder):
        # The page that is still open finds it again, with the run that it was waiting for.
        screen.click("Review result")
        screen.page.get_by_role("link", name="Download").wait_for()
    (result,) = folder.glob("*/runs/*/result.mp4")
    assert len(list(folder.glob("*/runs/*"))) == 1
    assert result.stat().st_size > 10_000


def test_moments_are_looked_at(screen: Screen, start: Start, film: Path, tmp_path: Path) -> None:
    folder, page = tmp_path / "workspace", screen.page
    with Workspace.open(folder) as workspace:
        project = workspace.add_path(film)
        record = project.as_record()
        moments = [{"time": 0.12, "box": [20, 20, 30, 40], "person": 2}, {"time": 0.32, "box": [60, 30, 30, 60]}]
        people = [
            Appearance(number, 0.1 * number, 0.4, 0.2, (20, 20, 30, 40), np.zeros((9, 9, 3), np.uint8))
            for number in (1, 2)
        ]
        analyse(
            film, workspace.people_folder(project) / SCENE, networks=ColourNetworks(ColourFinder(lambda _: 0))
        ).close()
        for person in people:
            drawing.write_image(workspace.people_folder(project) / f"{person.number}.jpg", person.picture)
        (workspace.people_folder(project) / "people.json").write_text(json.dumps([each.as_record() for each in people]))
        record["people"] = "found"
        record["runs"] = [
            {
                "id": "a" * 16, "state": "done", "created": project.created, "settings": project.settings.as_record(),
                "notices": [], "moments": moments, "output": "result.mp4",
            }
        ]  # fmt: skip
        changed = workspace.change(project.id, lambda old: Project.from_record(record))
        place = workspace.run_folder(changed, "a" * 16)
        place.mkdir(parents=True)
        shutil.copy(film, place / "result.mp4")
    screen.enter(start(workspace=folder))
    page.click(".card a")
    page.wait_for_selector(".moments img")
    assert page.locator(".group summary").first.inner_text().startswith("Somebody else")  # who is larger
    row = page.get_by_role("button", name="Person 2, 0:00.2 to 0:00.4: Hidden")
    row.focus()
    screen.keys("Enter")
    assert page.get_by_label("Time in the video").input_value() == "0.2"
    assert row.locator(".tick").count() == 1
    page.fill("text=Your name", "Ada")
    page.locator("h2").first.click()
    screen.keys("n")
    page.wait_for_selector(".moments li.chosen")
    screen.keys("x")  # leads to the frame, with an area where somebody was missed
    page.wait_for_selector(".area.chosen")
    screen.saved(lambda now: now["areas"])
    found = Project.from_record(json.loads((folder / project.id / "project.json").read_text("utf-8")))
    assert [(mark.moment, mark.mark, mark.who) for mark in found.marks] == [(1, "fixed", "Ada")]
    (area,) = found.settings.areas
    assert isinstance(area, Rectangle)
    assert (area.x, area.y, area.width, area.height, area.start) == (60, 30, 30, 60, 0)
    page.go_back()
    page.get_by_text("Person 2", exact=False).first.click()
    screen.click("Person 2 looks good")
    screen.sees("2 of 2 checked")


def beside(screen: Screen, studio: Visitor) -> Visitor:
    """Another visitor, while the page shows the original of the first video."""
    screen.enter(studio, first=True)
    screen.keys("1")
    screen.settled()
    return Visitor(studio.port, studio.newest_token, studio.folder, []).enter()


def held(screen: Screen, place: str) -> list[Callable[[], None]]:
    """The answer to the next request for this place: the server gives it at once, the page when it is called."""
    answers: list[Callable[[], None]] = []
    asked: list[Any] = []

    def hold(route: Any) -> None:
        asked.append(route)
        if len(asked) > 1:
            route.continue_()
            return
        answer = route.fetch()
        answers.append(lambda: route.fulfill(response=answer))

    screen.page.route(place, hold)
    return answers


def test_news_that_come_while_choices_are_saved_are_not_missed(screen: Screen, start: Start, film: Path) -> None:
    other = beside(screen, start(film))
    answers = held(screen, "**/settings")
    screen.click("Face")
    screen.until(lambda: answers, bool)
    (project,) = other.ask("/api/projects").json["projects"]
    project = other.choose(project, **ONLY_AN_AREA)
    assert other.ask(f"/api/projects/{project['id']}/runs", "POST", {}).status == 201
    other.wait(project["id"], "done")
    screen.page.wait_for_timeout(1000)  # the page has heard of all that
    answers[0]()
    screen.page.get_by_role("button", name="Review result").wait_for()


def test_a_late_answer_does_not_bring_back_old_choices(screen: Screen, start: Start, film: Path) -> None:
    other = beside(screen, start(film))
    (project,) = other.ask("/api/projects").json["projects"]
    project = other.choose(project, **ONLY_AN_AREA)
    screen.page.wait_for_selector(".area")
    answers = held(screen, f"**/api/projects/{project['id']}")
    assert other.ask(f"/api/projects/{project['id']}/runs", "POST", {}).status == 201
    screen.until(lambda: answers, bool)
    screen.click("Face")
    screen.saved(lambda now: now["hide"] == ["face"])
    other.wait(project["id"], "done")
    screen.page.wait_for_timeout(1000)
    answers[0]()
    screen.page.get_by_role("button", name="Review result").wait_for()
    assert screen.page.get_by_role("button", name="Face", exact=True).get_attribute("aria-pressed") == "true"
