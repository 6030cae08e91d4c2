"""`kilocam up` on a data directory, as a process of its own, and a client of its API."""

import json
import os
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from urllib.request import HTTPCookieProcessor, OpenerDirector, Request, build_opener

from testlib.http_calls import urlopen

_READY_S = 240.0


@dataclass(frozen=True)
class Server:
    """A running Kilocam and its administrator's token."""

    url: str
    token: str
    opener: OpenerDirector = field(default_factory=build_opener)

    def visitor(self):
        """A client without a token, which keeps cookies."""
        return Server(self.url, "", build_opener(HTTPCookieProcessor()))

    def request(self, path, *, method="GET", body=None, **headers):
        """The answer's bytes."""
        request = Request(
            self.url + path,
            method=method,
            data=None if body is None else json.dumps(body).encode(),
            headers={
                **({"Authorization": f"Bearer {self.token}"} if self.token else {}),
                "Content-Type": "application/json",
                **headers,
            },
        )
        with urlopen(request, timeout=60, opener=self.opener) as answer:
            return answer.read()

    def get(self, path):
        """The JSON value of an answer."""
        return json.loads(self.request(path))

    def send(self, path, body, method="POST"):
        """The JSON value of the answer to a change."""
        return json.loads(self.request(path, method=method, body=body))

    def items(self, path):
        """All items of a list, over all its pages."""
        found, cursor = [], None
        while True:
            more = f"{'&' if '?' in path else '?'}cursor={cursor}" if cursor else ""
            page = self.get(path + more)
            found += page["items"]
            if not (cursor := page.get("next_cursor")):
                return found


@contextmanager
def running(data: Path, config: Path) -> Iterator[Server]:
    """Start it, wait until it is ready, stop it as a user does."""
    log, printed = data.parent / "up.log", data.parent / "up.out"
    environment = {
        k: v for k, v in os.environ.items() if k == "KILOCAM_CACHE" or "KILOCAM" not in k
    }
    with log.open("wb") as errors, printed.open("wb") as output:
        process = subprocess.Popen(
            [
                sys.executable,
                "-m",
                "kilocam",
                "up",
                "--config",
                str(config),
                "--data",
                str(data),
                "--http",
                "127.0.0.1:0",
            ],
            stdout=output,
            stderr=errors,
            env=environment,
        )
    try:
        yield Server(_wait(process, printed, log), (data / "admin-token").read_text().strip())
    finally:
        process.send_signal(signal.SIGTERM)
        try:
            process.wait(90)
        finally:
            process.kill()
            process.wait()


def _wait(process, printed, log):
    deadline = time.monotonic() + _READY_S
    while time.monotonic() < deadline and process.poll() is None:
        for line in printed.read_text().splitlines():
            if line.startswith("ready "):
                return line.split()[1]
        time.sleep(0.1)
    raise AssertionError(f"kilocam up is not ready: {log.read_text()[-2000:]}")
