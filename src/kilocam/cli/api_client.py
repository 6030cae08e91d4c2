"""Client of the API for commands, with address and token from options or the data directory."""

import json
import time
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any
from urllib.parse import urlencode, urlsplit

from kilocam.core import ConfigError, KilocamError, is_loopback
from kilocam.core.data_dir import DataDir
from kilocam.core.files import read_text_or_empty
from kilocam.core.network.streamed_answer import EVENT_STREAM, STREAMED_PATHS, read_outcome
from kilocam.run.supervisor.status import running_supervisor

_TIMEOUT_S = 30.0
_RETRY_S = 0.3
_MAX_SILENCE_S = 120.0


class ServerError(KilocamError):
    """The server refused, or could not be reached; then `status` is 0."""

    def __init__(self, text: str, status: int = 0) -> None:
        super().__init__(text)
        self.status = status


def one_line(text: object) -> str:
    """The text with control characters escaped: a line break in a name could fake a row."""
    return "".join(each if each.isprintable() else repr(each)[1:-1] for each in str(text))


def table_lines(rows: Sequence[Sequence[str]]) -> list[str]:
    """The rows with their columns aligned."""
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    return ["  ".join(map(str.ljust, row, widths, strict=False)).rstrip() for row in rows]


class ApiClient:
    """Sends JSON requests to one server."""

    def __init__(self, server: str, token: str) -> None:
        if not server.startswith(("http://", "https://")):
            raise ConfigError(f"server {server!r} is not valid: write it as http://host:port")
        if not token.isascii() or not token.isprintable():
            raise ConfigError("the token contains characters that no token has: copy it again")
        self._server = server.rstrip("/")
        self.token = token
        # A proxy of the environment would get the token, and cannot reach this machine's loopback.
        self._proxy = "" if is_loopback(urlsplit(server).hostname or "") else None

    @classmethod
    def from_options(cls, server: str | None, token: str | None, data: Path) -> ApiClient:
        """A client from options; missing ones are read from the data directory.

        Raises:
            ConfigError: address or token are unknown.
        """
        here = DataDir(data)
        own_address = read_text_or_empty(here.api_address).strip()
        server = (server or own_address).strip()  # variables may end in a CR
        if not server and running_supervisor(here.run) is not None:
            raise ConfigError(
                f"Kilocam runs with {data}, but without the role api: run this command on a "
                "machine with that role, or name one with --server and --token"
            )
        if not server:
            raise ConfigError(
                f"no server found: none uses {data}; start one with `kilocam up`, or name "
                "one with --server and --token, or its data directory with --data"
            )
        if not token and _is_on_this_machine(server, own_address):
            token = read_text_or_empty(here.admin_token)
        token = (token or "").strip()
        if not token:
            raise ConfigError(
                f"no token for {server}: create one there with `kilocam token create "
                "--role viewer`, and pass it with --token or in the variable KILOCAM_TOKEN"
            )
        return cls(server, token)

    def address(self, path: str) -> str:
        """The URL of `path`."""
        return f"{self._server}{path}"

    def call(
        self,
        method: str,
        path: str,
        *,
        query: Mapping[str, object] | None = None,
        body: Mapping[str, object] | None = None,
        content: bytes | Iterable[bytes] | None = None,
        headers: Mapping[str, str] | None = None,
        wait_s: float = _TIMEOUT_S,
    ) -> Any:
        """Send a request with JSON `body` or other `content`; returns the JSON answer, if any.

        Raises:
            ServerError: the server refused, or cannot be reached.
        """
        from kilocam.core.network import http_clients  # slow, and most commands send nothing

        wanted = {k: v for k, v in (query or {}).items() if v is not None}
        url = self.address(path) + (f"?{urlencode(wanted, doseq=True)}" if wanted else "")
        usual = {"Authorization": f"Bearer {self.token}", "Content-Type": "application/json"}
        usual |= {"Accept": EVENT_STREAM} if path in STREAMED_PATHS else {}
        try:
            with http_clients.open_blocking_client(wait_s, proxy=self._proxy) as client:
                answer = client.request(
                    method,
                    url,
                    content=content if body is None else json.dumps(body).encode(),
                    headers={**usual, **(headers or {})},
                    follow_redirects=method == "GET",  # a redirect turns a change into a read
                )
        except http_clients.REQUEST_ERRORS as error:
            reason = http_clients.describe_request_error(error)
            raise ServerError(
                f"{self._server} cannot be reached ({reason}); is the server running?"
            ) from None
        if answer.is_redirect:
            raise ServerError(
                f"{self._server} redirects to another address: give that one as the server",
                answer.status_code,
            )
        text = answer.content
        if not answer.is_success:
            status = f"the server answered {answer.status_code} {answer.reason_phrase}"
            raise ServerError(_detail(text) or status, answer.status_code)
        if answer.headers.get("Content-Type", "").startswith(EVENT_STREAM):
            is_answer, outcome = read_outcome(text)
            if not is_answer:
                raise ServerError(outcome["detail"], outcome["status"])
            return outcome
        return json.loads(text) if text else None

    def pages(self, path: str, **query: object) -> Iterator[Any]:
        """The items of all pages of a list."""
        cursor: str | None = None
        while True:
            page = self.call("GET", path, query={**query, "cursor": cursor})
            yield from page["items"]
            cursor = page["next_cursor"]
            if cursor is None:
                return


def call_patiently(call: Callable[[], Any]) -> Any:
    """Repeat a call while the server is busy or restarts, for up to two minutes."""
    deadline_s = None
    while True:
        try:
            return call()
        except ServerError as error:
            deadline_s = deadline_s or time.monotonic() + _MAX_SILENCE_S
            if error.status not in (0, 429, 502, 503, 504) or time.monotonic() > deadline_s:
                raise
        time.sleep(_RETRY_S)


def _is_on_this_machine(server: str, own_address: str) -> bool:
    """Whether `server` may get the administrator's token of this machine's data directory."""
    host = urlsplit(server).hostname or ""
    return server.rstrip("/") == own_address.rstrip("/") or is_loopback(host)


def _detail(problem: bytes) -> str:
    try:
        return str(json.loads(problem)["detail"])
    except ValueError, KeyError, TypeError:
        return ""
