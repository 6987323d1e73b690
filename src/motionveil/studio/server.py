"""Servers for the studio and the point picker. Both listen on localhost only."""

import logging
import re
import secrets
import socket
import threading
import webbrowser
from collections.abc import Callable, Sequence
from contextlib import suppress
from pathlib import Path
from platform import node
from types import FrameType

import uvicorn
from starlette.applications import Starlette
from starlette.requests import Request
from starlette.responses import HTMLResponse, PlainTextResponse, Response
from starlette.routing import Route

from .._core.atomic_files import read_small_text, write_file
from .._core.errors import MotionveilError, OptionError
from .._core.types import Point, UInt8Array
from .app import Studio
from .guard import Guard
from .preview import as_jpeg
from .queue import Queue
from .workspace import Workspace, find_videos

HOST = "127.0.0.1"
SESSION_FILE = "session"
"""Stores the workspace's last port and session key, so that open pages can reconnect after a restart."""


class Server(uvicorn.Server):
    """Serves an application to browsers that opened a printed URL, until it is stopped by a signal.

    Args:
        application: The application.
        listener: The socket.
        session: See `Guard`.
        on_new_url: Called with a fresh URL each time one is used.
    """

    def __init__(
        self,
        application: Starlette,
        listener: socket.socket,
        *,
        session: str,
        on_new_url: Callable[[str], None] = lambda url: None,
    ) -> None:
        self.port = int(listener.getsockname()[1])
        self._listener = listener
        self._guard = Guard(application, port=self.port, session=session, on_new_token=lambda: on_new_url(self.url))
        config = uvicorn.Config(
            self._guard, log_level="warning", access_log=False, server_header=False, date_header=False, ws="none",
            lifespan="off", timeout_graceful_shutdown=2, http="h11",
        )  # fmt: skip
        super().__init__(config)

    @property
    def url(self) -> str:
        """The current one-time login URL."""
        return f"http://{HOST}:{self.port}/?token={self._guard.token}"

    def serve_pages(self, *, browser: bool = True) -> None:
        """Serve until a signal arrives, or `should_exit` is set. browser: open the page in the default browser."""
        if browser:  # may block until the browser exits
            threading.Thread(target=webbrowser.open, args=(self.url,), daemon=True).start()
        self.run(sockets=[self._listener])

    def handle_exit(self, sig: int, frame: FrameType | None) -> None:
        """Stop the server on a signal. Unlike uvicorn's version, this does not raise it again afterwards."""
        self.should_exit = True
        logging.getLogger("uvicorn.error").setLevel(logging.CRITICAL)  # don't log aborted requests


def listen(port: int = 0, preferred: int = 0) -> socket.socket:
    """Listen on this port. For port 0, try the preferred port, then any free one.

    Raises:
        OptionError: If the port is not available.
    """
    try:
        return socket.create_server((HOST, port or preferred))
    except (OSError, OverflowError) as error:
        if port:
            raise OptionError(f"port {port} cannot be used ({error}); choose another, or omit --port") from error
    return socket.create_server((HOST, 0))


def serve(
    paths: Sequence[str | Path] = (),
    *,
    port: int = 0,
    browser: bool = True,
    workspace: Path | None = None,
    keep_days: float = 30,
    say: Callable[[str], None],
) -> None:
    """Run the studio until the process receives a signal.

    Args:
        paths: Videos to open, and folders with videos to choose from.
        port: The port. 0: the last one if it is free, otherwise any.
        browser: Open the page in the default browser.
        workspace: See `Workspace.open`.
        keep_days: See `Workspace`.
        say: Prints a line.

    Raises:
        InputError: If a path does not exist, or is not a video.
        OptionError: If the port is not available.
        OutputError: If the workspace cannot be written, or another studio uses it.
    """
    named, inside = find_videos([Path(path) for path in paths])
    with Workspace.open(workspace, keep_days=keep_days) as opened:
        for path in reversed(named):
            opened.add_path(path)
        last_port, session = 0, secrets.token_urlsafe(32)
        with suppress(MotionveilError):
            if found := re.fullmatch(r"(\d{1,5}) ([\w-]{43})", read_small_text(opened.folder / SESSION_FILE)):
                last_port, session = int(found[1]), found[2]
        queue = Queue(opened)
        try:
            with listen(port, last_port) as listener:
                studio = Studio(opened, queue, inside, is_closing=lambda: server.should_exit)
                server = Server(
                    studio.application(), listener, session=session,
                    on_new_url=lambda url: say(f"for another browser: {url}"),
                )  # fmt: skip
                write_file(opened.folder / SESSION_FILE, f"{server.port} {session}".encode(), private=True)
                say(f"motionveil studio: {server.url}")
                say(f"projects and results: {opened.folder}; press Ctrl-C to stop")
                server.serve_pages(browser=browser)
        finally:
            queue.close()


def pick_point(picture: UInt8Array, *, say: Callable[[str], None]) -> Point:
    """Show a picture in the browser, and wait for a click on it.

    Args:
        picture: (H, W, 3) uint8 RGB.
        say: Prints a line.

    Returns:
        The point in pixels of the picture.

    Raises:
        KeyboardInterrupt: If the server is stopped before the click.
    """
    height, width = picture.shape[:2]
    scale = min(1.0, 1200 / width, 700 / height)
    image = as_jpeg(picture)
    found: list[Point] = []

    def page(request: Request) -> Response:
        # Because of `ismap`, the browser adds the point to the URL of the link.
        size = f'width="{round(width * scale)}" height="{round(height * scale)}"'
        return HTMLResponse(
            '<!doctype html><html lang="en"><meta charset="utf-8"><title>motionveil template</title>'
            "<p>Click on the object that the template should find.</p>"
            f'<a href="/point"><img src="/picture" {size} ismap alt=""></a>'
        )

    def clicked(request: Request) -> Response:
        place = re.fullmatch(r"(\d{1,5}),(\d{1,5})", request.url.query)
        if place is None:
            return PlainTextResponse("Please go back, and click on the picture.\n", 422)
        found.append(Point(int(place[1]) / scale, int(place[2]) / scale))
        server.should_exit = True
        return PlainTextResponse("Done. You can close this page and return to the terminal.\n")

    show = Route("/picture", lambda request: Response(image, media_type="image/jpeg"))
    with listen() as listener:
        application = Starlette(routes=[Route("/", page), show, Route("/point", clicked)])
        server = Server(application, listener, session=secrets.token_urlsafe(32))
        say(f"click on the object in the browser: {server.url}")
        try:
            webbrowser.get()
        except webbrowser.Error:
            tunnel = f"ssh -L {server.port}:{HOST}:{server.port} {node()}"
            say(f"there is no browser here; to use that of another computer, run there: {tunnel}")
        server.serve_pages()
    if not found:
        raise KeyboardInterrupt
    return found[0]
