"""Access log and request metrics.

The log has no query strings, since they contain sign-in links, and no secrets of paths.
"""

import logging
import re
import time
from typing import TextIO

from starlette.types import ASGIApp, Message, Receive, Scope, Send

from kilocam.core.metrics import Metrics
from kilocam.recording.playback.signed_urls import MEDIA_PATH

MEDIA_CHECK_PATH = "/v1/media/check"
HOOK_PATH = "/v1/hook"
_HOOK_SECRET = re.compile(r"(v1/+hook).+", re.IGNORECASE | re.DOTALL)
"""Also in an address that was mistyped in a device."""
_BUCKETS = (0.005, 0.02, 0.1, 0.5, 2.0, 10.0)
_DEBUG_PATHS = frozenset({"/healthz", "/readyz", "/servingz", "/metrics", MEDIA_CHECK_PATH})
_log = logging.getLogger(__name__)


def log_only_warnings_on_terminal(log: TextIO) -> None:
    """Do not log requests on a terminal: the sign-in link would scroll away."""
    if log.isatty():
        _log.setLevel(logging.WARNING)


class RequestMetrics:
    """Metrics of all requests."""

    def __init__(self, metrics: Metrics) -> None:
        self._answers = metrics.counter(
            "requests", "Requests by operation and status.", ("operation", "status")
        )
        self._seconds = metrics.histogram(
            "request_seconds", "Duration of requests.", _BUCKETS, ("operation",)
        )
        self.sockets = metrics.gauge("sockets", "Open WebSockets.")

    def answered(self, endpoint: str, status: int, seconds: float) -> None:
        """Count an answer."""
        self._answers.labels(endpoint, str(status)).inc()
        self._seconds.labels(endpoint).observe(seconds)


class AccessLogMiddleware:
    """ASGI middleware that logs and counts requests."""

    def __init__(self, app: ASGIApp, meter: RequestMetrics) -> None:
        self._app = app
        self._meter = meter

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Pass the request on, then log its result."""
        if scope["type"] not in {"http", "websocket"}:
            await self._app(scope, receive, send)
            return
        status = 500
        started = time.monotonic()

        async def send_and_count(message: Message) -> None:
            nonlocal status
            if message["type"] == "http.response.start":
                status = message["status"]
            elif message["type"] == "websocket.accept":
                status = 101
                self._meter.sockets.inc()
            await send(message)

        try:
            await self._app(scope, receive, send_and_count)
        finally:
            self._log_request(scope, status, time.monotonic() - started)

    def _log_request(self, scope: Scope, status: int, seconds: float) -> None:
        if status == 101:
            self._meter.sockets.dec()
        else:
            self._meter.answered(_endpoint_name(scope), status, seconds)
        method = scope.get("method", "WS")
        path = redact_path(scope["path"])
        actor = scope.get("state", {}).get("actor", "-")
        level = (
            logging.DEBUG if path in _DEBUG_PATHS or path.startswith("/assets/") else logging.INFO
        )
        _log.log(level, "%s %s %d %s %.0f ms", method, path, status, actor, seconds * 1000)


def redact_path(path: str) -> str:
    """The path for the log, on one line and without tokens."""
    if path.startswith(MEDIA_PATH) and path != MEDIA_CHECK_PATH:
        path = f"{MEDIA_PATH}***/{path.removeprefix(MEDIA_PATH).partition('/')[2]}"
    path = _HOOK_SECRET.sub(r"\1/***", path)
    return path.encode("unicode_escape").decode()[:300]


def _endpoint_name(scope: Scope) -> str:
    """The endpoint's name. Paths would make too many labels."""
    return getattr(scope.get("endpoint"), "__name__", "none")
