"""A studio that runs, and a browser of a few lines that talks to it."""

import http.client
import json
import os
import shutil
import threading
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import pytest

from ..analysis import world

pytest.importorskip("starlette", reason="this needs starlette: pip install 'motionveil[studio]'")
pytest.importorskip("uvicorn", reason="this needs uvicorn: pip install 'motionveil[studio]'")

from motionveil.studio import server
from motionveil.studio.server import Server, serve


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


@pytest.fixture
def film(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Two seconds in which one person walks and another stands, and networks for the studio that find them."""
    monkeypatch.setattr("motionveil.studio.workspace.Networks", world.ColourNetworks)
    frames = world.film(50, (world.RED, lambda t: 20 + 2 * t), (world.BLUE, lambda t: 200))
    return world.written(tmp_path / "film.mkv", frames)


Start = Callable[..., Visitor]


@pytest.fixture
def start(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Start]:
    """Starts a studio; all of them end with the test."""
    running: list[tuple[Server, threading.Thread]] = []

    def begin(*places: Path, workspace: Path | None = None) -> Visitor:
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
                serve(places, browser=False, workspace=folder, say=said.append, port=0, keep_days=30)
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
