"""A camera's web server that answers each request with the next JPEG picture."""

import asyncio
import ssl
from collections import deque
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass, field
from functools import cache
from hashlib import md5
from urllib.request import parse_http_list, parse_keqv_list

from tests.fakes.listening import listening

from kilocam.media.codecs import PatternSpec, draw_pattern, encode_jpeg

LOGIN = "admin:p%40ss"
_BASIC = "Basic YWRtaW46cEBzcw=="


@cache
def numbered_pictures() -> tuple[bytes, ...]:
    pictures = draw_pattern(PatternSpec(width=320, height=96, fps=10, seconds=3))
    return tuple(encode_jpeg(each) for each in pictures)


def answer(status: int, body: bytes = b"", header: str = "Content-Type: image/jpeg") -> bytes:
    return f"HTTP/1.1 {status} X\r\n{header}\r\nContent-Length: {len(body)}\r\n\r\n".encode() + body


@dataclass
class SnapshotCamera:
    login: str = ""
    """`basic`, `digest` or empty."""
    keeps_connections: bool = True
    faults: deque[bytes | None] = field(default_factory=deque)
    """Answers to the next requests; None gives the picture."""
    port: int = 0
    connections: int = 0
    targets: list[str] = field(default_factory=list)
    sent: list[bytes] = field(default_factory=list)

    def url(self, rest: str = "/snapshot.jpg", login: str = LOGIN) -> str:
        return f"http://{login}@127.0.0.1:{self.port}{rest}"

    @asynccontextmanager
    async def serving(self, tls: ssl.SSLContext | None = None) -> AsyncIterator[SnapshotCamera]:
        async with listening(self._serve, ssl=tls) as self.port:
            yield self

    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self.connections += 1
        with suppress(asyncio.IncompleteReadError, OSError):
            while True:
                writer.write(self._answer((await reader.readuntil(b"\r\n\r\n")).decode()))
                await writer.drain()
                if not self.keeps_connections:
                    break

    def _answer(self, request: str) -> bytes:
        first, *lines = request.strip().split("\r\n")
        self.targets.append(first.split()[1])
        given = dict(line.split(": ", 1) for line in lines).get("Authorization", "")
        if self.login == "basic" and given != _BASIC:
            return answer(401, b"no", 'WWW-Authenticate: Basic realm="cam"')
        if self.login == "digest" and not self._is_digest_right(given):
            return answer(401, b"no", 'WWW-Authenticate: Digest realm="cam", nonce="n", qop="auth"')
        if self.faults and (fault := self.faults.popleft()) is not None:
            return fault
        pictures = numbered_pictures()
        self.sent.append(pictures[len(self.sent) % len(pictures)])
        return answer(200, self.sent[-1])

    def _is_digest_right(self, given: str) -> bool:
        def hashed(text: str) -> str:
            return md5(text.encode(), usedforsecurity=False).hexdigest()

        fields = parse_keqv_list(parse_http_list(given.removeprefix("Digest ")))
        secret, request = hashed("admin:cam:p@ss"), hashed(f"GET:{self.targets[-1]}")
        expected = hashed(f"{secret}:n:{fields.get('nc')}:{fields.get('cnonce')}:auth:{request}")
        return fields.get("response") == expected
