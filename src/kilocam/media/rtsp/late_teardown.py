"""Ends a session on a new connection, after its own connection broke (quirk 10).

Over UDP a camera goes on sending until the session's timeout. Old versions of live555 do so over
TCP too, to whichever new connection gets the same file descriptor.
"""

import re

from kilocam.media.rtsp.auth import Authenticator
from kilocam.media.rtsp.client import MatchedResponse, RtspClient
from kilocam.media.rtsp.errors import RtspError
from kilocam.media.rtsp.messages import DEFAULT_LIMITS, NEED_DATA, Request

_LIVE555 = re.compile(rb"a=tool:LIVE555 Streaming Media v(\d{4}\.\d\d\.\d\d)")
_FIRST_GOOD_VERSION = b"2017.06.04"


def outlives_connection(sdp: bytes) -> bool:
    """Whether this SDP is from an old live555, which keeps sending after its connection broke."""
    found = _LIVE555.search(sdp)
    return found is not None and found[1] < _FIRST_GOOD_VERSION


class LateTeardown:
    """Sends one TEARDOWN on a new connection, and repeats it with credentials after a 401."""

    def __init__(
        self, url: str, session: str, *, user_agent: str, authenticator: Authenticator | None
    ) -> None:
        self._client = RtspClient(
            user_agent=user_agent, authenticator=authenticator, limits=DEFAULT_LIMITS
        )
        self._client.session = session
        self._request = Request(method="TEARDOWN", url=url)
        self._may_sign = True

    def start(self) -> bytes:
        """Return the TEARDOWN request to send."""
        return self._client.send(self._request)

    def receive_data(self, data: bytes) -> bytes | None:
        """Process received bytes; return those to send, or None when all is done."""
        self._client.receive_data(data)
        try:
            while (event := self._client.next_event()) is not NEED_DATA:
                if isinstance(event, MatchedResponse):
                    return self._sign_again(event)
        except RtspError:
            return None
        return b"" if data else None

    def _sign_again(self, answer: MatchedResponse) -> bytes | None:
        authenticator, response = self._client.authenticator, answer.response
        if response.status != 401 or authenticator is None or not self._may_sign:
            return None
        self._may_sign = False
        is_new = authenticator.challenged(response.headers.get_all("WWW-Authenticate"))
        return self.start() if is_new else None
