"""A studio that runs, and a browser of a few lines that talks to it."""

from __future__ import annotations

import http.client
import json
import os
import shutil
import threading
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from functools import lru_cache
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from motionveil import Networks
from motionveil._core.types import UInt8Array

from ..conftest import ROOT, textured
from ..pipeline.test_obfuscation import read, write

pytest.importorskip("starlette", reason="this needs starlette: pip install 'motionveil[studio]'")
pytest.importorskip("uvicorn", reason="this needs uvicorn: pip install 'motionveil[studio]'")

from motionveil.studio import preview, server
from motionveil.studio.server import SESSION_FILE, Server, serve

AREA = {"x": 8, "y": 8, "width": 40, "height": 30, "start": None, "end": None}
ONLY_AN_AREA = {"hide": [], "areas": [AREA], "seed": 7}
"""Settings that need no network."""


@dataclass
class Answer:
    status: int
    headers: dict[str, str]
    body: bytes

    @property
    def json(self) -> Any:
        return json.loads(self.body)


@dataclass
class Visitor:
    """Asks the studio; with the cookie that a browser would have, once it has entered."""

    port: int
    token: str
    folder: Path
    said: list[str]
    cookie: str | None = None
    headers: dict[str, str] = field(default_factory=dict)

    @property
    def newest_token(self) -> str:
        """The one that was printed last, as each is good for one visit."""
        return next(line.split("token=")[1] for line in reversed(self.said) if "token=" in line)

    @property
    def origin(self) -> str:
        return f"http://127.0.0.1:{self.port}"

    def ask(self, path: str, method: str = "GET", body: Any = None, **headers: str) -> Answer:
        given = {"Cookie": self.cookie} if self.cookie else {}
        if method != "GET":
            given["Origin"] = self.origin
        given |= {name.replace("_", "-"): value for name, value in headers.items()}
        data = body if isinstance(body, bytes) or body is None else json.dumps(body).encode()
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=240)
        try:
            connection.request(method, path, data, {name: value for name, value in given.items() if value})
            answer = connection.getresponse()
            return Answer(answer.status, {k.lower(): v for k, v in answer.getheaders()}, answer.read())
        finally:
            connection.close()

    def enter(self) -> Visitor:
        answer = self.ask(f"/?token={self.token}")
        assert answer.status == 303
        self.cookie = answer.headers["set-cookie"].split(";")[0]
        return self

    def upload(self, path: Path, name: str = "film.mp4") -> Any:
        from urllib.parse import quote

        answer = self.ask(f"/api/projects?name={quote(name)}", "POST", path.read_bytes())
        assert answer.status == 201, answer.body
        return answer.json

    def choose(self, project: Any, **settings: Any) -> Any:
        answer = self.ask(
            f"/api/projects/{project['id']}/settings", "PUT", {"revision": project["revision"], "settings": settings}
        )
        assert answer.status == 200, answer.body
        return answer.json

    def wait(self, identifier: str, *states: str, seconds: float = 300) -> Any:
        """The project, once its last run is in one of these states."""
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            answer = self.ask(f"/api/projects/{identifier}")
            assert answer.status == 200, answer.body
            project = answer.json
            if project["runs"] and project["runs"][-1]["state"] in states:
                return project
            time.sleep(0.05)
        raise AssertionError(f"still {project['runs']}")


@pytest.fixture(scope="session", autouse=True)
def _networks_are_loaded_once() -> Iterator[None]:
    """All studios of the tests look at frames with the same networks."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(preview, "Networks", lru_cache(2)(Networks))
        yield


Start = Callable[..., Visitor]


@pytest.fixture
def start(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Start]:
    """Starts a studio; all of them end with the test."""
    running: list[tuple[Server, threading.Thread]] = []

    def begin(*places: Path, workspace: Path | None = None, **options: Any) -> Visitor:
        folder = workspace or tmp_path / "workspace"
        ready = threading.Event()
        servers: list[Server] = []
        errors: list[Exception] = []
        said: list[str] = []

        class Known(Server):
            def serve_pages(self, *, browser: bool = True) -> None:
                servers.append(self)
                ready.set()
                super().serve_pages(browser=browser)

        def run() -> None:
            try:
                serve(places, browser=False, workspace=folder, say=said.append, **options)
            except Exception as error:
                errors.append(error)
            finally:
                ready.set()

        monkeypatch.setattr(server, "Server", Known)
        thread = threading.Thread(target=run, daemon=True)
        thread.start()
        assert ready.wait(240)
        if errors:
            raise errors[0]
        running.append((servers[0], thread))
        return Visitor(servers[0].port, servers[0].url.split("=")[1], folder, said)

    yield begin
    for each, thread in running:
        each.should_exit = True
        thread.join(120)
        assert not thread.is_alive()


@pytest.fixture
def studio(start: Start) -> Visitor:
    """A visitor who has entered."""
    return start().enter()


@pytest.fixture
def film(tmp_path: Path, rng: np.random.Generator) -> Path:
    """Twelve frames of 128x96."""
    return write(tmp_path / "film.mp4", moving(rng, 12))


@pytest.fixture(scope="module")
def browser() -> Iterator[Any]:
    """Chromium of the system, driven by Playwright."""
    playwright = pytest.importorskip("playwright.sync_api", reason="this needs playwright: pip install playwright")
    found = os.environ.get("MOTIONVEIL_TEST_CHROMIUM") or next(
        filter(None, map(shutil.which, ("chromium", "chromium-browser", "google-chrome", "chrome"))), None
    )
    if found is None:
        pytest.skip("no Chromium; install it, or name it in MOTIONVEIL_TEST_CHROMIUM")
    with playwright.sync_playwright() as driver:
        opened = driver.chromium.launch(executable_path=found, args=["--no-sandbox", "--disable-gpu"])
        yield opened
        opened.close()


@pytest.fixture
def screen(browser: Any) -> Iterator[Any]:
    """A `Screen` on which nothing goes wrong unseen."""
    from .screen import Screen

    # Without a GPU, what moves on the page while it waits takes a whole core.
    context = browser.new_context(viewport={"width": 1280, "height": 800}, reduced_motion="reduce")
    opened = Screen(context.new_page())
    yield opened
    context.close()
    assert opened.wrong == []


@pytest.fixture(scope="session")
def someone(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A real person for a second and a half: the left third of the film in the documentation."""
    demo = ROOT / "docs" / "images" / "demo.mp4"
    if not demo.is_file():
        pytest.skip("the documentation is not here; it is in the repository")
    frames, _ = read(demo)
    return write(tmp_path_factory.mktemp("someone") / "someone.mp4", frames[:24, :, : frames.shape[2] // 3])


@pytest.fixture(scope="session")
def juggler(data_dir: Path, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Somebody who stands alone, all of them in the picture, for half a second."""
    frames, _ = read(data_dir / "clips" / "juggle_720p.mp4")
    return write(tmp_path_factory.mktemp("juggler") / "juggler.mp4", frames[:12, ::2, 380:1100:2])


def moving(rng: np.random.Generator, count: int) -> UInt8Array:
    picture = textured(96, 128, rng)
    return np.stack([np.roll(picture, t, axis=1) for t in range(count)])


def files_in(folder: Path) -> set[str]:
    """Everything in a workspace but what belongs to the studio itself."""
    own = (".studio.lock", SESSION_FILE)
    # Unlike Path.rglob, os.walk accepts that the studio deletes folders meanwhile.
    found = (Path(parent, name) for parent, folders, files in os.walk(folder) for name in (*folders, *files))
    return {path.relative_to(folder).as_posix() for path in found if path.name not in own}
