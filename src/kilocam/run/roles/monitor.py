"""The role `monitor`: serves the probes and metrics of one machine at `metrics.listen`.

The API has the same paths, but not every machine runs it, and its tokens need the database. This
process only reads files that the other processes write.
"""

import asyncio
import json
import logging
import socket
from collections.abc import Iterable
from contextlib import suppress
from functools import partial
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler
from pathlib import Path
from socketserver import ThreadingTCPServer
from typing import override

from kilocam.core import ConfigError
from kilocam.core.background import start_in_thread
from kilocam.core.metrics import collect_metrics
from kilocam.run.supervisor.child_spec import RoleChild
from kilocam.run.supervisor.role_process import RoleProcess
from kilocam.run.supervisor.status import read_readiness

_POLL_S = 0.2
"""The server notices a stop within this time."""
_PROMETHEUS_TEXT = "text/plain; version=0.0.4; charset=utf-8"
_log = logging.getLogger(__name__)


class MonitorServer(ThreadingTCPServer):
    """Answers `/healthz`, `/readyz` and `/metrics` from the files in `run_dir`.

    Raises:
        ConfigError: it cannot listen at this address.
    """

    allow_reuse_address = True
    daemon_threads = True

    def __init__(self, listen: str, run_dir: Path) -> None:
        host, _, port = listen.rpartition(":")
        self.address_family = socket.AF_INET6 if ":" in host else socket.AF_INET
        self._run_dir = run_dir
        try:
            super().__init__((host.strip("[]"), int(port)), _Handler)
        except OSError as error:
            raise ConfigError(
                f"metrics.listen {listen}: {error.strerror}; choose a free port and an address of "
                "this machine"
            ) from None

    def answer(self, path: str) -> tuple[HTTPStatus, str]:
        """Status and text for a path."""
        match path.partition("?")[0]:
            case "/healthz":
                return HTTPStatus.OK, "ok\n"
            case "/readyz":
                return self._readiness()
            case "/metrics":
                return HTTPStatus.OK, collect_metrics(self._run_dir / "metrics")
            case _:
                return HTTPStatus.NOT_FOUND, "this port has /healthz, /readyz and /metrics\n"

    def _readiness(self) -> tuple[HTTPStatus, str]:
        try:
            children = read_readiness(self._run_dir)
        except OSError, ValueError, KeyError:
            problem = "the state of the processes cannot be read: is the data directory full?\n"
            return HTTPStatus.SERVICE_UNAVAILABLE, problem
        if waiting := sorted(name for name, is_ready in children.items() if not is_ready):
            return HTTPStatus.SERVICE_UNAVAILABLE, f"not ready: {', '.join(waiting)}\n"
        return HTTPStatus.OK, "ok\n"

    @override
    def handle_error(self, request: object, client_address: object) -> None:
        _log.debug("request of %s failed", client_address, exc_info=True)


class _Handler(BaseHTTPRequestHandler):
    server: MonitorServer
    timeout = 5

    def do_GET(self) -> None:
        status, text = self.server.answer(self.path)
        body = text.encode()
        self.send_response_only(status)
        self.send_header("Content-Type", _PROMETHEUS_TEXT)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(body)

    def do_HEAD(self) -> None:
        self.do_GET()

    @override
    def log_message(self, format: str, *args: object) -> None:
        """Log nothing: probes come every few seconds."""


def monitor_child(listen: str, run_dir: Path) -> RoleChild:
    """The process for the supervisor; it gets no settings, so it knows no secret.

    Raises:
        ConfigError: it could not listen at this address.
    """
    MonitorServer(listen, run_dir).server_close()
    return RoleChild(
        name="monitor-0", role="monitor", entry=f"{__name__}:main", config={"listen": listen}
    )


async def main(child: RoleProcess) -> None:
    """Serve until the process must stop."""
    listen = str(child.config["listen"])
    _show_metrics(child)
    with MonitorServer(listen, child.run_dir) as server:
        child.report(f"serving probes and metrics at {listen}", ready=True)
        await child.until_stopped({"serving probes and metrics": partial(_serve, server)})


async def _serve(server: MonitorServer) -> None:
    serving = start_in_thread(partial(server.serve_forever, _POLL_S), "monitor")
    try:
        await asyncio.wrap_future(serving)
    finally:
        await asyncio.to_thread(server.shutdown)


def _show_metrics(child: RoleProcess) -> None:
    """Show what the supervisor knows; it has no metrics of its own."""

    def read(field: str) -> Iterable[tuple[tuple[str], float]]:
        with suppress(OSError, ValueError, KeyError):
            children = json.loads((child.run_dir / "status.json").read_text())["children"]
            return [((each["name"],), float(each[field])) for each in children]
        return []

    metrics = child.metrics("supervisor")
    metrics.watch_gauges(
        "ready",
        "1 while a process does its work. Only with `metrics.listen`.",
        ("child",),
        lambda: read("ready"),
    )
    metrics.watch_counters(
        "restarts",
        "Replacements of a process. Only with `metrics.listen`.",
        ("child",),
        lambda: read("restarts"),
    )
