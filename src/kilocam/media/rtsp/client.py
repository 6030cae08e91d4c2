"""RTSP client for one connection: numbers and signs requests, and matches responses to them.

`Handshake` decides which request to send. Responses are matched by CSeq. If a camera's CSeq is
wrong or missing, they are matched by order, as ffmpeg does with a warning.
"""

from collections import deque
from dataclasses import dataclass, replace

from kilocam.media.rtsp.auth import Authenticator
from kilocam.media.rtsp.messages import (
    Headers,
    MessageLimits,
    MessageReader,
    RawFrame,
    Request,
    Response,
    encode,
    type_of_need_data,
)
from kilocam.media.rtsp.quirks import Quirk

MAX_PENDING = 8
"""Maximum number of unanswered requests: some cameras never answer keep-alives (quirk 8)."""

_FORMAT_QUIRKS = {"lf": Quirk.LF_ONLY, "reason": Quirk.EMPTY_REASON, "case": Quirk.ODD_HEADERS}


@dataclass(frozen=True, slots=True, kw_only=True)
class MatchedResponse:
    """A response and its request."""

    request: Request
    response: Response


class RtspClient:
    """Requests and responses of one connection.

    Args:
        user_agent: sent with each request; some cameras answer 401 without one (quirk 2).
        authenticator: signs requests after the first challenge; None without credentials.
        limits: limits for buffered data.
    """

    def __init__(
        self, *, user_agent: str, authenticator: Authenticator | None, limits: MessageLimits
    ) -> None:
        self.authenticator = authenticator
        self.quirks: set[Quirk] = set()
        self.session: str | None = None
        self._user_agent = user_agent
        self._reader = MessageReader(limits)
        self._cseq = 0
        self._pending: deque[tuple[int, Request]] = deque(maxlen=MAX_PENDING)

    def send(self, request: Request) -> bytes:
        """Encode a request. Its response is returned later as `MatchedResponse`."""
        self._cseq += 1
        fields = [("CSeq", str(self._cseq)), ("User-Agent", self._user_agent)]
        if self.session is not None:
            fields.append(("Session", self.session))
        if self.authenticator and (login := self.authenticator.header(request.method, request.url)):
            fields.append(("Authorization", login))
        self._pending.append((self._cseq, request))
        return encode(replace(request, headers=Headers((*fields, *request.headers.items))))

    def receive_data(self, data: bytes) -> None:
        """Add received bytes."""
        self._reader.receive_data(data)

    def next_event(self) -> MatchedResponse | Request | RawFrame | type_of_need_data:
        """The next response, camera request or frame; NEED_DATA if none is complete.

        Raises:
            RemoteProtocolError: the bytes are not RTSP, or a limit was exceeded.
        """
        while isinstance(message := self._reader.next_message(), Response | Request):
            if event := self.take(message):
                return event
        return message

    def take(self, message: Request | Response) -> MatchedResponse | Request | None:
        """Pair a response with its request; a request of the camera is returned as it is.

        Returns None for a provisional (1xx) response, and for a response without a request.
        """
        if isinstance(message, Request):
            self.quirks.add(Quirk.CALLS_CLIENT)
            return message
        if message.status < 200:
            return None
        self.quirks.update(_FORMAT_QUIRKS[name] for name in message.odd)
        request = self._match(message)
        return None if request is None else MatchedResponse(request=request, response=message)

    def _match(self, response: Response) -> Request | None:
        cseq = response.headers.cseq
        numbers = [number for number, _ in self._pending]
        if cseq in numbers:
            while self._pending[0][0] != cseq:
                self._pending.popleft()
            return self._pending.popleft()[1]
        self.quirks.add(Quirk.WRONG_CSEQ)
        return self._pending.popleft()[1] if self._pending else None

    def take_rest(self) -> bytes:
        """Remove and return the received bytes that are not yet part of a message."""
        return self._reader.take_rest()

    def answer(self, request: Request) -> bytes:
        """Answer the camera's own request: 200 for keep-alive methods, otherwise 501."""
        is_keep_alive = request.method in ("OPTIONS", "GET_PARAMETER")
        fields = [("CSeq", request.headers.get("CSeq") or "0")]
        if session := request.headers.get("Session"):
            fields.append(("Session", session))
        if request.method == "OPTIONS":
            fields.append(("Public", "OPTIONS, GET_PARAMETER"))
        return encode(
            Response(
                status=200 if is_keep_alive else 501,
                reason="OK" if is_keep_alive else "Not Implemented",
                headers=Headers(tuple(fields)),
            )
        )
