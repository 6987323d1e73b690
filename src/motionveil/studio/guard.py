"""Access control: ASGI middleware that accepts only browsers that opened the printed URL.

The URL contains a one-time token, which is exchanged for a cookie (HttpOnly, SameSite=Strict); then a new URL is
printed. Cross-site requests are rejected by checking the Origin and Sec-Fetch-Site headers, and DNS rebinding by
checking Host.
"""

import hmac
import secrets
from collections.abc import Callable
from http.cookies import CookieError, SimpleCookie
from urllib.parse import parse_qs

from starlette.datastructures import Headers, MutableHeaders
from starlette.responses import PlainTextResponse, RedirectResponse
from starlette.types import ASGIApp, Message, Receive, Scope, Send

_HEADERS = {  # sent with every response
    "Content-Security-Policy": (
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; media-src 'self'; "
        "connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
    ),
    "Cache-Control": "no-store",
    "Cross-Origin-Opener-Policy": "same-origin",
    "Cross-Origin-Resource-Policy": "same-origin",
    "Referrer-Policy": "no-referrer",
    "X-Content-Type-Options": "nosniff",
    "X-Frame-Options": "DENY",
    "Permissions-Policy": "camera=(), microphone=(), geolocation=()",
}


class Guard:
    """The middleware.

    Args:
        app: The application to protect.
        port: The port of the server.
        session: The session cookie's value.
        on_new_token: Called after a used token is rotated.
    """

    def __init__(self, app: ASGIApp, *, port: int, session: str, on_new_token: Callable[[], None]) -> None:
        self._app, self._session, self._on_new_token = app, session, on_new_token
        self._hosts = {f"127.0.0.1:{port}", f"localhost:{port}"}
        self._cookie = f"motionveil_studio_{port}"  # browsers send cookies to all ports of a host
        self.token = secrets.token_urlsafe(24)

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Handle a request."""
        if scope["type"] != "http":
            return

        async def send_safely(message: Message) -> None:
            if message["type"] == "http.response.start":
                headers = MutableHeaders(scope=message)
                for name, value in _HEADERS.items():
                    headers.setdefault(name, value)
            await send(message)

        await (self._refusal(scope) or self._app)(scope, receive, send_safely)

    def _refusal(self, scope: Scope) -> ASGIApp | None:
        """Return a response that blocks the request, or None to let it through."""
        headers = Headers(scope=scope)
        if headers.get("host") not in self._hosts:
            return PlainTextResponse("Please use the address 127.0.0.1.\n", 403)
        origins: set[str | None] = {f"http://{host}" for host in self._hosts}
        if scope["method"] in ("GET", "HEAD"):
            origins.add(None)
        if headers.get("origin") not in origins or headers.get("sec-fetch-site", "none") not in ("same-origin", "none"):
            return PlainTextResponse("Cross-site requests are not allowed.\n", 403)
        is_known = _same(self._cookie_in(headers), self._session)
        if scope["path"] == "/" and scope["query_string"]:
            token = parse_qs(scope["query_string"].decode("latin-1")).get("token", [""])[0]
            if _same(token, self.token):
                return self._log_in()
            if is_known:
                return RedirectResponse("/", 303)
        if not is_known:
            return PlainTextResponse("Please open the URL that motionveil studio printed in the terminal.\n", 403)
        return None

    def _cookie_in(self, headers: Headers) -> str:
        try:
            return SimpleCookie(headers.get("cookie", ""))[self._cookie].value
        except CookieError, KeyError:
            return ""

    def _log_in(self) -> ASGIApp:
        """Exchange the token for the cookie, and redirect to the URL without it."""
        self.token = secrets.token_urlsafe(24)
        self._on_new_token()
        response = RedirectResponse("/", 303)
        response.set_cookie(self._cookie, self._session, httponly=True, samesite="strict", path="/")
        return response


def _same(given: str, expected: str) -> bool:
    """Compare two strings in constant time."""
    return hmac.compare_digest(given.encode("utf-8", "replace"), expected.encode())
