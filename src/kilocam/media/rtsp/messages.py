"""RTSP messages (RFC 2326 sections 4 to 7): an encoder and a tolerant, incremental parser.

The parser accepts LF line ends, unusual case and spaces, and missing reason phrases (quirks 3 and
24). It also accepts interleaved frames between messages (quirk 14). `MessageLimits` limits the
buffer, and the search for a header's end never reads the same bytes twice. Control characters in
header values become spaces, so that an echoed value cannot break a message.
"""

import re
from dataclasses import dataclass, replace
from enum import Enum
from typing import Final, Literal

from kilocam.media.rtsp.errors import LocalProtocolError, RemoteProtocolError, quote_peer_text


class _Need(Enum):
    DATA = "NEED_DATA"

    def __repr__(self) -> str:
        return self.value


NEED_DATA: Final = _Need.DATA
"""Returned in place of an event when more bytes must be received first."""
type_of_need_data = Literal[_Need.DATA]


@dataclass(frozen=True, slots=True, kw_only=True)
class MessageLimits:
    """Limits for the data buffered from a peer."""

    max_head: int = 16_384
    max_body: int = 262_144
    max_unread: int = 1 << 20
    """Maximum bytes of responses that the peer does not read, and of packets that arrive before the
    response to PLAY."""


DEFAULT_LIMITS: Final = MessageLimits()


@dataclass(frozen=True, slots=True)
class Headers:
    """Header fields in order; names are case-insensitive (RFC 2326 section 4.2)."""

    items: tuple[tuple[str, str], ...] = ()

    @classmethod
    def of(cls, **fields: str) -> Headers:
        """Create headers: `Headers.of(content_type="application/sdp")` is `Content-Type: ...`."""
        return cls(tuple((name.replace("_", "-").title(), text) for name, text in fields.items()))

    def get(self, name: str) -> str | None:
        """Value of the first field with this name."""
        return next(iter(self.get_all(name)), None)

    def get_all(self, name: str) -> tuple[str, ...]:
        """Values of all fields with this name, in order."""
        wanted = name.lower()
        return tuple(text for key, text in self.items if key.lower() == wanted)

    @property
    def cseq(self) -> int | None:
        """The sequence number; None if missing or unreadable."""
        text = (self.get("CSeq") or "").strip()
        return int(text) if text.isascii() and text.isdigit() and len(text) < 12 else None


NO_HEADERS: Final = Headers()


@dataclass(frozen=True, slots=True, kw_only=True)
class Request:
    """An RTSP request; `url` never contains credentials."""

    method: str
    url: str
    headers: Headers = NO_HEADERS
    body: bytes = b""
    version: str = "1.0"


@dataclass(frozen=True, slots=True, kw_only=True)
class Response:
    """An RTSP response."""

    status: int
    reason: str = ""
    headers: Headers = NO_HEADERS
    body: bytes = b""
    odd: frozenset[str] = frozenset()
    """How the response deviates from the format: `lf` (no CR at line ends), `case` (CSeq in another
    case), `reason` (no reason phrase)."""


@dataclass(frozen=True, slots=True)
class RawFrame:
    """An interleaved frame, with its header, found between messages."""

    data: bytes

    @property
    def channel(self) -> int:
        """The frame's interleaved channel."""
        return self.data[1]


REASONS = {
    200: "OK",
    400: "Bad Request",
    401: "Unauthorized",
    404: "Not Found",
    406: "Not Acceptable",
    451: "Parameter Not Understood",
    454: "Session Not Found",
    455: "Method Not Valid In This State",
    459: "Aggregate Operation Not Allowed",
    461: "Unsupported Transport",
    500: "Internal Server Error",
    501: "Not Implemented",
    503: "Service Unavailable",
    505: "RTSP Version Not Supported",
    551: "Option Not Supported",
}

_CONTROL = re.compile(r"[\x00-\x1f\x7f]")
_STATUS_LINE = re.compile(r"RTSP/\d+\.\d+\s+(\d{3})(?!\d)\s*(.*)")
_REQUEST_LINE = re.compile(r"([A-Za-z_]{1,32})\s+(\S+)\s+RTSP/(\d+\.\d+)\s*")
_BLANK = re.compile(rb"[\r\n]+")
_END_OF_HEAD = re.compile(rb"\n\r?\n")
_ENCODING = ("utf-8", "surrogateescape")


def encode(message: Request | Response) -> bytes:
    """Encode a message; adds Content-Length if there is a body.

    Raises:
        LocalProtocolError: a name or value contains a control character.
    """
    if isinstance(message, Request):
        first = f"{message.method} {message.url} RTSP/{message.version}"
    else:
        first = f"RTSP/1.0 {message.status} {message.reason}"
    lines = [first, *(f"{name}: {text}" for name, text in message.headers.items)]
    if message.body and message.headers.get("Content-Length") is None:
        lines.append(f"Content-Length: {len(message.body)}")
    if bad := next((line for line in lines if _CONTROL.search(line)), None):
        raise LocalProtocolError(
            f"header {bad.split(':')[0][:40]!a} holds a control character; remove it"
        )
    return "\r\n".join((*lines, "", "")).encode(*_ENCODING) + message.body


class MessageReader:
    """Extracts messages and interleaved frames from a byte stream."""

    def __init__(self, limits: MessageLimits) -> None:
        self._limits = limits
        self._buffer = bytearray()
        self._searched = 0
        self._head: Request | Response | None = None
        self._body_size = 0

    def receive_data(self, data: bytes) -> None:
        """Add received bytes."""
        self._buffer += data

    def take_rest(self) -> bytes:
        """Return all remaining bytes and clear the buffer."""
        return self._cut(len(self._buffer))

    def next_message(self) -> Request | Response | RawFrame | type_of_need_data:
        """The next complete message or frame.

        Raises:
            RemoteProtocolError: the data is not RTSP, or exceeds a limit.
        """
        if self._head is None:
            self._skip_blank()
            if self._buffer[:1] == b"$":
                return self._next_frame()
            if not self._find_head():
                return NEED_DATA
        if len(self._buffer) < self._body_size:
            return NEED_DATA
        head, self._head = self._head, None
        assert head is not None
        return replace(head, body=self._cut(self._body_size))

    def _skip_blank(self) -> None:
        """Skip CR and LF before a message (RFC 2326 section 4, quirk 15)."""
        if blank := _BLANK.match(self._buffer):
            del self._buffer[: blank.end()]
            self._searched = 0

    def _next_frame(self) -> RawFrame | type_of_need_data:
        end = 4 + int.from_bytes(self._buffer[2:4], "big")
        return NEED_DATA if len(self._buffer) < end else RawFrame(self._cut(end))

    def _find_head(self) -> bool:
        if self._buffer and not self._buffer[:1].isalpha():
            raise RemoteProtocolError(
                f"the peer sent {quote_peer_text(bytes(self._buffer[:24]))} instead of an RTSP "
                "message; check that it is an RTSP server"
            )
        found = _END_OF_HEAD.search(self._buffer, max(0, self._searched - 2))
        self._searched = len(self._buffer)
        if (found.end() if found else len(self._buffer)) > self._limits.max_head:
            raise RemoteProtocolError(
                f"the peer's message header is longer than {self._limits.max_head} bytes "
                "(max_head); check that it is an RTSP server"
            )
        if found is None:
            self._check_first_line()
            return False
        self._head = parse_head(self._cut(found.end()))
        self._body_size = self._content_length(self._head.headers)
        return True

    def _check_first_line(self) -> None:
        """Check the first line at once: with another protocol, the rest may never arrive."""
        line, newline, _ = self._buffer[:1024].partition(b"\n")
        if newline:
            _parse_first_line(line.decode(*_ENCODING).strip())

    def _content_length(self, headers: Headers) -> int:
        text = (headers.get("Content-Length") or "0").strip()
        if not (text.isascii() and text.isdigit()):
            raise RemoteProtocolError(
                f"the peer's Content-Length {quote_peer_text(text)} is not a number"
            )
        if len(text) > 12 or int(text) > self._limits.max_body:
            raise RemoteProtocolError(
                f"the peer announced a body of {quote_peer_text(text, 20)} bytes; "
                f"{self._limits.max_body} is the limit (max_body)"
            )
        return int(text)

    def _cut(self, end: int) -> bytes:
        data = bytes(self._buffer[:end])
        del self._buffer[:end]
        self._searched = 0
        return data


def parse_message(data: bytes) -> Request | Response:
    """Parse one whole message, as returned by `resync`.

    Raises:
        RemoteProtocolError: the data is not an RTSP message.
    """
    found = _END_OF_HEAD.search(data)
    if found is None:
        raise RemoteProtocolError(f"{quote_peer_text(data)} is no whole RTSP message")
    return replace(parse_head(data[: found.end()]), body=data[found.end() :])


def parse_head(data: bytes) -> Request | Response:
    """Parse the first line and the header fields; `data` ends with the empty line."""
    text = data.decode(*_ENCODING)
    first, *lines = text.split("\n")
    start = _parse_first_line(first.strip())
    headers = Headers(tuple(_fields(lines)))
    if isinstance(start, Request):
        return replace(start, headers=headers)
    oddities = {
        "lf": "\r\n" not in text,
        "reason": not start.reason,
        "case": any(name != "CSeq" for name, _ in headers.items if name.lower() == "cseq"),
    }
    odd = frozenset(name for name, applies in oddities.items() if applies)
    return replace(start, headers=headers, odd=odd)


def _fields(lines: list[str]) -> list[tuple[str, str]]:
    fields: list[tuple[str, str]] = []
    for line in lines:
        name, colon, value = line.partition(":")
        if line[:1] in (" ", "\t") and fields:  # folded line, RFC 2068 section 4.2
            fields[-1] = (
                fields[-1][0],
                f"{fields[-1][1]} {_CONTROL.sub(' ', line).strip()}".strip(),
            )
        elif colon and name.strip():
            fields.append((name.strip(), _CONTROL.sub(" ", value).strip()))
    return fields


def _parse_first_line(line: str) -> Request | Response:
    if match := _STATUS_LINE.fullmatch(line):
        return Response(status=int(match[1]), reason=match[2].strip())
    if match := _REQUEST_LINE.fullmatch(line):
        return Request(method=match[1].upper(), url=match[2], version=match[3])
    raise RemoteProtocolError(
        f"the peer sent {quote_peer_text(line)}, which is not RTSP; check host and port, and "
        "whether it is a camera"
    )
