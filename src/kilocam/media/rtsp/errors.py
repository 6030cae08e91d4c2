"""Errors of the RTSP package.

RtspError
├── LocalProtocolError      wrong use of a class, or an invalid URL
└── RemoteProtocolError     the peer violated the protocol or a limit

Messages never contain credentials. This package is independent of `KilocamError`, so it has its own
base class.
"""


class RtspError(Exception):
    """Base class; each message is one line with the problem, the object and the remedy."""


class LocalProtocolError(RtspError):
    """The caller did something that the protocol or the current state does not allow."""


class RemoteProtocolError(RtspError):
    """The peer sent invalid data, or more than a limit allows."""


def quote_peer_text(text: str | bytes, limit: int = 60) -> str:
    """Quote the peer's text so that it is short and safe in a message."""
    if isinstance(text, str):
        text = text.encode("utf-8", "surrogateescape")
    return repr(bytes(text[:limit]))[1:] + ("..." if len(text) > limit else "")
