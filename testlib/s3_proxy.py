"""An HTTP proxy before a real store that counts requests and makes them fail."""

import threading
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager, suppress
from dataclasses import dataclass
from email.message import Message
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

_CODES = {501: "NotImplemented", 503: "SlowDown", 507: "XMinioStorageFull"}


@dataclass(frozen=True)
class Request:
    method: str
    path: str
    headers: Message
    body: bytes


Answer = tuple[int, dict[str, str], bytes]


def refusal(status: int, code: str, message: str = "") -> Answer:
    text = f"<Error><Code>{code}</Code><Message>{message}</Message></Error>".encode()
    return status, {}, text


class S3Proxy(ThreadingHTTPServer):
    """Its attributes may be set at any time."""

    def __init__(self, store_port: int) -> None:
        super().__init__(("127.0.0.1", 0), _Handler)
        self.store_port = store_port
        self.port = self.server_address[1]
        self.requests: list[tuple[str, str]] = []
        """Method and path of the requests that reached the store."""
        self.refuse: Callable[[str, str], int] = lambda _method, _path: 0
        """The status with which a request is refused; 0 lets it pass."""
        self.lose_answer: Callable[[str, str], bool] = lambda _method, _path: False
        self.answer_instead: Callable[[Request], Answer | None] = lambda _request: None
        """Answers in place of the store, as another kind of store would."""
        self.change_answer: Callable[[Request, Answer], Answer] = lambda _request, answer: answer
        self.changes_uploads = False
        self.refuses_conditions = False
        self.flowing = threading.Event()
        """While it is cleared, requests hang."""
        self.flowing.set()


class _Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    server: S3Proxy

    def _relay(self) -> None:
        proxy = self.server
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        proxy.flowing.wait(60)
        status = proxy.refuse(self.command, self.path)
        if proxy.refuses_conditions and (self.headers["If-Match"] or self.headers["If-None-Match"]):
            status = 501
        if status:
            self._refuse(status)
            return
        request = Request(self.command, self.path, self.headers, body)
        if own := proxy.answer_instead(request):
            self._answer(*own)
            return
        if proxy.changes_uploads and self.command == "PUT":
            body = bytes([body[0] ^ 1]) + body[1:]
        proxy.requests.append((self.command, self.path))
        with closing(HTTPConnection("127.0.0.1", proxy.store_port, timeout=60)) as store:
            store.request(self.command, self.path, body, dict(self.headers))
            answer = store.getresponse()
            data = answer.read()
        if proxy.lose_answer(self.command, self.path):
            self._refuse(503)
            return
        headers = {k: v for k, v in answer.getheaders() if k != "Transfer-Encoding"}
        self._answer(*proxy.change_answer(request, (answer.status, headers, data)))

    do_GET = do_PUT = do_POST = do_HEAD = do_DELETE = _relay  # noqa: N815 - names of http.server

    def _refuse(self, status: int) -> None:
        self._answer(*refusal(status, _CODES.get(status, "InternalError")))

    def _answer(self, status: int, headers: dict[str, str], data: bytes) -> None:
        with suppress(ConnectionError):
            self.send_response_only(status)
            for name, value in {"Content-Length": str(len(data)), **headers}.items():
                self.send_header(name, value)
            self.end_headers()
            if self.command != "HEAD":
                self.wfile.write(data)


@contextmanager
def s3_proxy(store_port: int) -> Iterator[S3Proxy]:
    with S3Proxy(store_port) as proxy:
        threading.Thread(target=proxy.serve_forever, args=(0.01,), daemon=True).start()
        try:
            yield proxy
        finally:
            proxy.flowing.set()
            proxy.shutdown()
