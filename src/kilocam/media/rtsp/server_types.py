"""The values that `RtspServer` takes, and its events."""

from collections.abc import Callable
from dataclasses import dataclass, field

from kilocam.media.rtsp.messages import NO_HEADERS, Headers


@dataclass(frozen=True, slots=True, kw_only=True)
class Description:
    """The stream at a path: its SDP and the control names of its media, in order."""

    sdp: bytes
    controls: tuple[str, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class ServedTrack:
    """A medium that the client set up; `index` is its place in `Description.controls`."""

    index: int
    rtp_channel: int
    rtcp_channel: int
    client_ports: tuple[int, int] | None = None
    """The client's ports if it asked for UDP; the channels only name them then."""
    key_header: str = field(default="", repr=False)
    """The KeyMgmt header of the SETUP."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ServerTransports:
    """How a server can send its packets."""

    interleaved: bool = True
    udp_ports: tuple[int, int] | None = None
    """The server's ports for RTP and RTCP; None without UDP."""
    accepts_key: Callable[[str], bool] | None = None
    """Checks the KeyMgmt header of each SETUP, which is empty if missing."""


@dataclass(frozen=True, slots=True, kw_only=True)
class AccessRequested:
    """The client sent DESCRIBE or SETUP to a server that asks: answer with `admit` or `refuse`."""

    path: str
    """That of a SETUP may end with a control name."""
    query: str = field(repr=False)
    password: str = field(repr=False)
    """Of Basic authentication; empty without one."""


@dataclass(frozen=True, slots=True, kw_only=True)
class PlayRequested:
    """The client sent PLAY: answer with `play()` or `refuse()`."""

    path: str
    tracks: tuple[ServedTrack, ...]
    headers: Headers = field(default=NO_HEADERS, compare=False)


@dataclass(frozen=True, slots=True, kw_only=True)
class TornDown:
    """The client ended the session: stop sending packets."""

    path: str


@dataclass(frozen=True, slots=True, kw_only=True)
class RtpInfo:
    """Sequence number and timestamp of the first packet of a medium (RFC 2326 section 12.33)."""

    index: int
    seq: int
    rtptime: int


ServerEvent = AccessRequested | PlayRequested | TornDown
