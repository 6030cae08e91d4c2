"""Limits size and time of the HTTP answers that a block of code gets through `requests`.

Apprise's plug-ins call `requests.post` themselves, which reads and decompresses any answer whole,
and whose timeouts begin anew with each byte. Neither library has an option against that, so two of
their functions are wrapped. Other code is not affected.
"""

import functools
import socket
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from dataclasses import dataclass, field
from typing import Any

MAX_ANSWER_BYTES = 4_000_000
"""Limit for all HTTP answers to one message together, after decompression. Some plug-ins list
channels or users first."""
_current = ContextVar["_Allowance | None"]("allowance", default=None)
"""The limits of the message that is being sent. Apprise passes the context on to its threads."""
_wrapping = threading.Lock()


@dataclass(slots=True)
class _Allowance:
    bytes_left: int = MAX_ANSWER_BYTES
    is_late: bool = False
    sockets: list[socket.socket] = field(default_factory=list)
    """Duplicates of the opened sockets, to shut them down at the time limit; TLS takes over the
    originals."""

    def end(self) -> None:
        self.is_late = True
        for each in self.sockets:
            with suppress(OSError):
                each.shutdown(socket.SHUT_RDWR)


@contextmanager
def limited_answers(limit_s: float) -> Iterator[None]:
    """Within the block, requests fail beyond `MAX_ANSWER_BYTES` or `limit_s`."""
    with _wrapping:
        _wrap_libraries()
    allowance = _Allowance()
    token = _current.set(allowance)
    timer = threading.Timer(limit_s, allowance.end)
    timer.daemon = True
    timer.start()
    try:
        yield
    finally:
        _current.reset(token)
        timer.cancel()
        timer.join()
        for each in allowance.sockets:
            each.close()


@functools.cache
def _wrap_libraries() -> None:
    import requests
    from urllib3.util import connection

    iter_content, create_connection = requests.Response.iter_content, connection.create_connection

    def count(response: requests.Response, chunks: Any, allowance: _Allowance) -> Iterator[bytes]:
        for chunk in chunks:
            allowance.bytes_left -= len(chunk)
            if allowance.bytes_left < 0:
                response.close()
                raise requests.ConnectionError("the answer is too large")
            yield chunk

    def read_limited(response: requests.Response, *args: Any, **options: Any) -> Any:
        chunks = iter_content(response, *args, **options)
        allowance = _current.get()
        return count(response, chunks, allowance) if allowance else chunks

    def connect_limited(*args: Any, **options: Any) -> socket.socket:
        connected = create_connection(*args, **options)
        if allowance := _current.get():
            allowance.sockets.append(connected.dup())
            if allowance.is_late or allowance.bytes_left < 0:
                allowance.end()
        return connected

    requests.Response.iter_content = read_limited  # type: ignore[method-assign, assignment]  # see above
    connection.create_connection = connect_limited
