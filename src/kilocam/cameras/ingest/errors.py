"""Errors of camera connections.

IngestError             a KilocamError
├── HttpAnswerInvalid   a camera's web server sends no complete HTTP answer
├── HttpAnswerTooLarge  a camera's web server sends more than the limit
└── ConnectFailed       a camera sends no footage; has the cause of the gap
    ├── TransportRefused    another transport may work
    ├── EndlessGarbage      a camera that plays sends too much that is no video
    ├── NoVideo             a camera answers, but sends no video
    └── NotRtsp             the port may be that of a web server
"""

from kilocam.core import GapCause, KilocamError


class IngestError(KilocamError):
    """Base class of the errors in this package."""


class HttpAnswerInvalid(IngestError):
    """The answer of a camera's web server is incomplete or not HTTP."""


class HttpAnswerTooLarge(IngestError):
    """The answer of a camera's web server exceeds its limit."""


class ConnectFailed(IngestError):
    """A camera does not play; `cause` is the cause of the gap that follows.

    `answered` is true if the host speaks RTSP, so that only this camera failed and not the host.
    `status` is that of the camera's refusal, or 0.
    """

    def __init__(
        self, cause: GapCause, text: str, *, answered: bool = False, status: int = 0
    ) -> None:
        super().__init__(text)
        self.cause = cause
        self.answered = answered
        self.status = status


class TransportRefused(ConnectFailed):
    """A camera does not play with this transport, but may with another one."""


class EndlessGarbage(ConnectFailed):
    """A camera sends so much garbage that reading it would delay the other cameras."""

    def __init__(self) -> None:
        text = "the camera sends garbage instead of video; restart it, or update its firmware"
        super().__init__(GapCause.PROTOCOL, text)


class NoVideo(ConnectFailed):
    """A camera answers, but offers or sends no video that can be decoded."""

    def __init__(self, text: str, cause: GapCause = GapCause.SILENT) -> None:
        super().__init__(cause, text, answered=True)


class NotRtsp(ConnectFailed):
    """The peer did not answer the first request in RTSP; it may be a web server with a tunnel."""
