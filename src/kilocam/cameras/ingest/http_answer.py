"""Reads the answer of a camera's web server, which may bend HTTP.

Dahua and Lorex announce a wrong length, and put a blank before the colon of a header. So faulty
header lines are repaired or dropped, and the content's own format decides where it ends, not the
announced length.
"""

import asyncio
import re
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass

import h11

from kilocam.cameras.ingest.errors import HttpAnswerTooLarge
from kilocam.cameras.ingest.transport.links import Link, receive

_READ_BYTES = 1 << 16
_MAX_HEAD_BYTES = 1 << 16
_MAX_EVENTS = 20_000
"""Maximum number of parts of a chunked answer. It limits the work if each chunk has one byte."""
_PAUSE_S = 0.1
"""Content that is complete by its format ends after this pause, even if more was announced."""
_SURPLUS_S = 0.5
"""How long to wait for data beyond the announced length, if the content is still incomplete."""
_POLL_S = 0.02
_END_OF_HEAD = re.compile(rb"[^\r\n]\r*\n\r?\n")
"""Matches the empty line that ends an answer's head. Empty lines before the status line, left over
from the previous answer, do not match."""
_STATUS = re.compile(rb"HTTP/(1\.[01]) +([1-9][0-9][0-9])\b", re.IGNORECASE)
_FIELD = re.compile(rb"([\w-]+)[ \t]*:([^\0-\x08\x0a-\x1f\x7f]*)")


@dataclass(frozen=True, slots=True, kw_only=True)
class HttpHead:
    """Status and fields of an answer; the names of the fields are in lower case."""

    status: int
    is_http_1_1: bool
    fields: tuple[tuple[bytes, bytes], ...]

    def values(self, name: bytes) -> list[bytes]:
        """The values of all fields of a name."""
        return [value for each, value in self.fields if each == name]

    def has(self, name: bytes, word: bytes) -> bool:
        """Whether a header field of this name contains `word`, ignoring case."""
        return any(word in value.lower() for value in self.values(name))

    @property
    def length(self) -> int | None:
        """The announced length of the content."""
        if self.status in (204, 304):
            return 0
        lengths = (value for value in self.values(b"content-length") if len(value) < 12)
        return next((int(value) for value in lengths if value.isdigit()), None)


def parse_head(head: bytes) -> HttpHead:
    """The lines before the content; raises `h11.ProtocolError` if they are not HTTP."""
    first, *lines = re.split(rb"\r?\n", re.sub(rb"\r?\n[ \t]+", b" ", head.strip()))
    if (status := _STATUS.match(first)) is None:
        raise h11.RemoteProtocolError("no status line")
    found = (field for line in lines if (field := _FIELD.fullmatch(line)))
    fields = tuple((field[1].lower(), field[2].strip()) for field in found)
    return HttpHead(status=int(status[2]), is_http_1_1=status[1] == b"1.1", fields=fields)


class HttpAnswerReader:
    """Reads one answer: first its head, then its content. The caller sets the deadline.

    Its methods raise `OSError`, `h11.ProtocolError` and `HttpAnswerTooLarge`.

    Attributes:
        is_link_reusable: the answer ended as announced, and the camera keeps the connection.
    """

    def __init__(self, link: Link, max_bytes: int) -> None:
        self.is_link_reusable = False
        self._link = link
        self._bytes_left = max_bytes
        self._data = bytearray()

    async def read_head(self) -> HttpHead:
        """Read up to the content; interim answers are skipped."""
        for _ in range(8):
            while not (end := _END_OF_HEAD.search(self._data)):
                if len(self._data) > _MAX_HEAD_BYTES:
                    raise h11.RemoteProtocolError("the head does not end")
                if await self._receive():
                    continue
                if self._data:
                    raise h11.RemoteProtocolError("the head is incomplete")
                raise ConnectionResetError("the connection was closed without an answer")
            head, self._data = parse_head(bytes(self._data[: end.end()])), self._data[end.end() :]
            if head.status >= 200:
                return head
        raise h11.RemoteProtocolError("only interim answers")

    async def read_content(self, head: HttpHead, is_whole: Callable[[bytes], bool]) -> bytes:
        """Read the content; `is_whole` tells by its format whether it has ended."""
        if head.has(b"transfer-encoding", b"chunked"):
            content, is_exact = await self._read_chunks(is_whole)
        else:
            content = await self._read_plain(head, is_whole)
            is_exact = len(content) == head.length
        is_kept = head.is_http_1_1 and not head.has(b"connection", b"close")
        self.is_link_reusable = is_exact and is_kept
        return content

    async def _read_plain(self, head: HttpHead, is_whole: Callable[[bytes], bool]) -> bytes:
        length = head.length
        while length is None or len(self._data) < length:
            has_more = await self._receive_within(_PAUSE_S)
            # Of a request for the login, only the head matters.
            if not has_more and (head.status == 401 or is_whole(bytes(self._data))):
                return bytes(self._data)
            if not (await self._receive_rest() if has_more is None else has_more):
                if length is not None and head.status == 200:
                    raise h11.RemoteProtocolError("the content is incomplete")
                return bytes(self._data)
        if head.status == 200 and not is_whole(bytes(self._data)):
            await self._read_surplus(is_whole)
        return bytes(self._data)

    async def _read_surplus(self, is_whole: Callable[[bytes], bool]) -> None:
        while (has_more := await self._receive_within(_PAUSE_S)) is not False:
            if has_more:
                continue
            if is_whole(bytes(self._data)) or not await self._receive_within(_SURPLUS_S):
                return

    async def _read_chunks(self, is_whole: Callable[[bytes], bool]) -> tuple[bytes, bool]:
        protocol, content = h11.Connection(h11.CLIENT), bytearray()
        protocol.send(h11.Request(method="GET", target="/", headers=[("Host", "camera")]))
        protocol.receive_data(b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n" + self._data)
        for _ in range(_MAX_EVENTS):
            try:
                event = protocol.next_event()
            except h11.ProtocolError:  # such as no last chunk
                if is_whole(bytes(content)):
                    return bytes(content), False
                raise
            if isinstance(event, h11.EndOfMessage):
                return bytes(content), not protocol.trailing_data[0]
            if isinstance(event, h11.Data):
                content += event.data
            elif not isinstance(event, h11.Response):
                self._data.clear()
                await self._receive_rest()
                protocol.receive_data(bytes(self._data))
        raise HttpAnswerTooLarge("the answer has too many parts")

    async def _receive_within(self, wait_s: float) -> bool | None:
        """Receive more data: True if some came, False at the connection's end, None after `wait_s`.

        It polls, because a cancelled read could lose data.
        """
        buffer = memoryview(bytearray(_READ_BYTES))
        for pause_s in (0, 0.002, 0.008, *[_POLL_S] * round(wait_s / _POLL_S)):
            await asyncio.sleep(pause_s)
            try:
                return self._take(buffer[: self._link.recv_into(buffer)])
            except BlockingIOError:
                continue
            except ConnectionResetError:
                return False
        return None

    async def _receive_rest(self) -> bool:
        """Like `_receive`, but a reset counts as the end, as some cameras end answers so."""
        with suppress(ConnectionResetError):
            return await self._receive()
        return False

    async def _receive(self) -> bool:
        """Wait for more data and add it to the buffer; False at the end of the connection."""
        await asyncio.sleep(0)  # a read returns at once while there is data
        return self._take(await receive(self._link, _READ_BYTES))

    def _take(self, data: bytes | memoryview) -> bool:
        self._data += data
        self._bytes_left -= len(data)
        if self._bytes_left <= 0:
            raise HttpAnswerTooLarge("the answer has too many bytes")
        return bool(data)
