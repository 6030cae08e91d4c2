"""Results of a handshake: a playing session, a redirect or a failure."""

from dataclasses import dataclass, field
from enum import StrEnum

from kilocam.media.rtsp.messages import NO_HEADERS, Headers
from kilocam.media.rtsp.mikey import SrtpKey
from kilocam.media.rtsp.packet_filter import RTCP

_MAX_PACKETS = 200
"""After this number of packets `detect_formats` stops waiting: a medium that has sent nothing gets
the first format of its SDP."""


class FailureReason(StrEnum):
    """Why the handshake failed."""

    UNAUTHORIZED = "unauthorized"
    NOT_FOUND = "not_found"
    REFUSED = "refused"
    UNSUPPORTED = "unsupported"
    PROTOCOL = "protocol"
    REDIRECT_LOOP = "redirect_loop"


@dataclass(frozen=True, slots=True, kw_only=True)
class MediaSetup:
    """One track of the session, as agreed by SETUP. `index` is its position among the tracks."""

    index: int
    media: str
    codec: str
    payload_type: int
    clock_rate: int
    channels: int
    rtp_channel: int
    rtcp_channel: int
    fmtp: str


@dataclass(frozen=True, slots=True, kw_only=True)
class SrtpChannels:
    """The interleaved channels and the SRTP keys of an encrypted medium."""

    channels: tuple[int, int]
    camera_keys: tuple[SrtpKey, ...]
    """Keys with which the camera may encrypt; its packets show which one it uses."""
    own_key: SrtpKey
    is_required: bool
    """False if the camera names a key, but may send plain RTP."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Playing:
    """The result of a successful handshake: the camera has accepted PLAY and sends these media."""

    sdp: bytes
    """The camera's SDP without its SRTP keys, as if the media were not encrypted."""
    media: tuple[MediaSetup, ...]
    session_timeout_s: int
    others: tuple[MediaSetup, ...] = ()
    """Other possible formats of the media, with the same `index`; see `detect_formats`."""
    headers: Headers = field(default=NO_HEADERS, compare=False)
    """Headers of the response to PLAY."""
    srtp: tuple[SrtpChannels, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class Redirected:
    """The camera redirects the client.

    Close the connection, connect to `address`, call `start()`.
    """

    address: tuple[str, int]
    tls: bool
    url: str


@dataclass(frozen=True, slots=True, kw_only=True)
class Failed:
    """The handshake failed; `text` is one line for people."""

    reason: FailureReason
    text: str
    status: int = field(default=0, compare=False)
    """Status of the camera's refusal; 0 for other failures."""
    is_transport: bool = field(default=False, compare=False)
    """Whether another transport may work."""


def detect_formats(playing: Playing, data: bytes) -> tuple[MediaSetup, ...] | None:
    """Choose each medium's format by its first packets; None while more packets are needed.

    Args:
        playing: result of the handshake.
        data: all bytes received since, framed as in RFC 2326 section 10.12.
    """
    open_channels = {other.rtp_channel for other in playing.others}
    sent: dict[int, int] = {}
    pos = packets = 0
    while open_channels and packets < _MAX_PACKETS and pos + 6 <= len(data) and data[pos] == 0x24:
        channel, second = data[pos + 1], data[pos + 5]
        if channel in open_channels and second not in RTCP:
            sent[channel] = second & 0x7F
            open_channels.discard(channel)
        pos += 4 + (data[pos + 2] << 8 | data[pos + 3])
        packets += 1
    if open_channels and packets < _MAX_PACKETS:
        return None
    formats = {
        (medium.index, medium.payload_type): medium for medium in (*playing.others, *playing.media)
    }
    return tuple(
        formats.get((medium.index, sent.get(medium.rtp_channel, -1)), medium)
        for medium in playing.media
    )
