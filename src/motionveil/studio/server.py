"""The server of the studio. It listens on localhost only."""

import logging
import re
import secrets
import socket
import threading
import webbrowser
from collections.abc import Callable, Sequence
from contextlib import closing, suppress
from pathlib import Path
from types import FrameType
from typing import Any

import platformdirs
import uvicorn
from starlette.applications import Starlette

from .._core.atomic_files import locked, read_small_text, write_file
from .._core.errors import MotionveilError, OptionError
from .app import Studio
from .guard import Guard
from .workspace import Workspace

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
        quiet: dict[str, Any] = {
            "log_level": "warning",
            "access_log": False,
            "server_header": False,
            "date_header": False,
        }
        config = uvicorn.Config(
            self._guard, ws="none", lifespan="off", timeout_graceful_shutdown=2, http="h11", **quiet
        )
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
    paths: Sequence[Path],
    *,
    port: int,
    browser: bool,
    workspace: Path | None,
    keep_days: float,
    say: Callable[[str], None],
) -> None:
    """Run the studio until the process receives a signal. The arguments are those of `motionveil studio`.

    Raises:
        MotionveilError: If a path is no video, the port is taken, or the workspace cannot be written or is in use.
    """
    folder = (workspace or Path(platformdirs.user_data_dir("motionveil")) / "studio").absolute()
    folder.mkdir(parents=True, exist_ok=True, mode=0o700)
    with locked(folder / "studio", seconds=1), closing(Workspace(folder, keep_days)) as opened:
        opened.add_paths(paths)
        last_port, session = 0, secrets.token_urlsafe(32)
        with suppress(MotionveilError):
            if found := re.fullmatch(r"(\d{1,5}) ([\w-]{43})", read_small_text(folder / SESSION_FILE)):
                last_port, session = int(found[1]), found[2]
        with listen(port, last_port) as listener:
            application = Studio(opened).application()
            server = Server(
                application, listener, session=session, on_new_url=lambda url: say(f"for another browser: {url}")
            )
            write_file(folder / SESSION_FILE, f"{server.port} {session}".encode(), private=True)
            say(f"motionveil studio: {server.url}")
            say(f"scenes and results: {folder}; press Ctrl-C to stop")
            server.serve_pages(browser=browser)
