"""An HTTP server on 127.0.0.1 that gives one file under every path, and can fail in set ways."""

import hashlib
import socket
import threading
from contextlib import suppress
from dataclasses import dataclass
from email.message import Message
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Self

from kilocam.analysis.model_catalogue.download.http_download import RemoteFile


def _hold_closed_port() -> int:
    """A port that refuses connections, and that no other program gets while this process lives."""
    held = socket.socket()
    held.bind(("127.0.0.1", 0))
    port = held.getsockname()[1]
    held.detach()
    return port


CLOSED_PORT = f"http://127.0.0.1:{_hold_closed_port()}"


@dataclass
class FileRequest:
    path: str
    headers: Message


class FileServer:
    """A context manager. Paths below `/moved` redirect."""

    def __init__(self, content: bytes) -> None:
        self.content = content
        self.requests: list[FileRequest] = []
        self.status = 200
        self.faults: list[int] = []
        """For each of the next answers: its status; 0 drops the connection."""
        self.retry_after = ""
        self.moved_to = ""
        """The server to which redirects lead; empty: this one."""
        self.has_ranges = True
        self.cut_after: list[int] = []
        """For each of the next answers: the bytes after which the connection ends."""
        self.endless_bytes = 0
        """Announce a file of this size, and send it slowly."""
        self.may_answer = threading.Event()
        self.may_answer.set()
        self._closed = threading.Event()
        outer = self

        class Handler(BaseHTTPRequestHandler):
            def do_GET(self) -> None:
                with suppress(ConnectionError):
                    outer._answer(self)

            def log_message(self, *_: object) -> None:
                pass

        self._server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self._server.server_port}"

    def __enter__(self) -> Self:
        threading.Thread(target=self._server.serve_forever, args=[0.01], daemon=True).start()
        return self

    def __exit__(self, *_: object) -> None:
        self._closed.set()
        self.may_answer.set()
        self._server.shutdown()
        self._server.server_close()

    def remote(self, path: str = "/network.onnx") -> RemoteFile:
        sha256 = hashlib.sha256(self.content).hexdigest()
        return RemoteFile(url=self.url + path, sha256=sha256, size_bytes=len(self.content))

    def _answer(self, handler: BaseHTTPRequestHandler) -> None:
        self.requests.append(FileRequest(handler.path, handler.headers))
        self.may_answer.wait()
        if self._closed.is_set():
            return
        if self.faults:
            if status := self.faults.pop(0):
                handler.send_response(status)
                handler.send_header("Retry-After", self.retry_after)
                handler.end_headers()
            return
        if handler.path.startswith("/moved"):
            handler.send_response(302)
            handler.send_header("Location", self.moved_to + handler.path.removeprefix("/moved"))
            handler.end_headers()
            return
        wanted = handler.headers.get("Range", "") if self.has_ranges else ""
        start = int(wanted.removeprefix("bytes=").rstrip("-") or 0)
        size = self.endless_bytes or len(self.content)
        handler.send_response(206 if start and self.status == 200 else self.status)
        handler.send_header("Content-Length", str(size - start))
        handler.end_headers()
        handler.wfile.write(
            self.content[start:][: self.cut_after.pop(0) if self.cut_after else None]
        )
        while self.endless_bytes and not self._closed.wait(0.02):
            handler.wfile.write(bytes(100))
