"""Sends keep-alive requests to a camera and answers its messages while it plays (quirk 8).

The interval is half of the session timeout, but at most 30 s because of NAT tables. The method is
GET_PARAMETER if offered, else OPTIONS, and SET_PARAMETER only if the camera offers nothing else.
Nothing waits for responses, because some cameras send none.
"""

from kilocam.media.rtsp.client import MatchedResponse, RtspClient
from kilocam.media.rtsp.errors import RemoteProtocolError
from kilocam.media.rtsp.messages import Request, Response, parse_message
from kilocam.media.rtsp.quirks import Quirk

MAX_INTERVAL_S = 30
_SHORT_TIMEOUT_S = 2
"""With a session timeout up to this, keep-alives are sent after a quarter of it. Half would be too
late, because a request waits for the next poll of its connection."""


class KeepAlive:
    """Keep-alive timer of one playing session.

    Args:
        client: the connection's client.
        url: the stream's base URL; cameras do not answer requests for other URLs.
        public: the methods that the camera offers.
        timeout_s: the session's timeout.
    """

    def __init__(
        self, client: RtspClient, url: str, public: frozenset[str], timeout_s: int
    ) -> None:
        self._client = client
        self._url = url
        share = 1 / 2 if timeout_s > _SHORT_TIMEOUT_S else 1 / 4
        self._interval_us = int(min(MAX_INTERVAL_S, timeout_s * share) * 1_000_000)
        self._method = _method(public)
        self._is_retried = False
        self.deadline_us: int | None = None

    def due(self, now_us: int) -> bytes | None:
        """Return a request if one is due; the first call starts the timer."""
        if self.deadline_us is not None and now_us < self.deadline_us:
            return None
        is_first = self.deadline_us is None
        self.deadline_us = now_us + self._interval_us
        self._is_retried = False
        return None if is_first else self._client.send(Request(method=self._method, url=self._url))

    def handle_message(self, message: bytes) -> bytes:
        """Process a message found between frames; return the answer, mostly empty."""
        try:
            event = self._client.take(parse_message(message))
        except RemoteProtocolError:
            self._client.quirks.add(Quirk.GARBAGE)
            return b""
        match event:
            case Request():
                return self._client.answer(event)
            case MatchedResponse():
                return self._handle_response(event.request, event.response)
            case None:
                return b""

    def _handle_response(self, request: Request, response: Response) -> bytes:
        if request.method != self._method or response.status < 400:
            return b""
        if response.status == 401:
            return self._retry_with_new_nonce(request, response)
        if self._method != "OPTIONS":
            self._client.quirks.add(Quirk.KEEP_ALIVE_REFUSED)
            self._method = "OPTIONS"
        return b""

    def _retry_with_new_nonce(self, request: Request, response: Response) -> bytes:
        """Sign the request again with a new nonce, once per keep-alive."""
        authenticator = self._client.authenticator
        if authenticator is None:
            return b""
        self._client.quirks.add(Quirk.STALE_NONCE)
        is_new_nonce = authenticator.challenged(response.headers.get_all("WWW-Authenticate"))
        may_retry, self._is_retried = is_new_nonce and not self._is_retried, True
        return self._client.send(request) if may_retry else b""


def _method(public: frozenset[str]) -> str:
    if "GET_PARAMETER" in public:
        return "GET_PARAMETER"
    only_set = "SET_PARAMETER" in public and "OPTIONS" not in public
    return "SET_PARAMETER" if only_set else "OPTIONS"
