"""Parses the Transport and Session headers of cameras (RFC 2326 sections 12.39 and 12.37).

The channels in the response count, not those that the client asked for (quirk 13).
"""

import re
from dataclasses import dataclass

from kilocam.media.rtsp.quirks import Quirk

_CHANNELS = re.compile(
    r"(?i)(?:^|[;,])\s*interleaved\s*=\s*(\d{1,3})(?:\s*-\s*(\d{1,3}))?\s*(?=[;,]|$)"
)
_UDP = re.compile(r"(?i)RTP/AVP/UDP|(?:client|server)_port\s*=|;\s*multicast")
_TIMEOUT = re.compile(r"(?i)timeout\s*=\s*(\d{1,9})")


@dataclass(frozen=True, slots=True, kw_only=True)
class TransportAnswer:
    """The interleaved channels that the camera named in its response to SETUP."""

    rtp_channel: int
    rtcp_channel: int
    quirks: frozenset[Quirk] = frozenset()


def build_transport(channel: int, profile: str = "RTP/AVP") -> str:
    """The Transport header of a SETUP, without `mode`, which breaks some servers (quirk 11)."""
    return f"{profile}/TCP;unicast;interleaved={channel}-{channel + 1}"


def build_udp_transport(port: int, profile: str = "RTP/AVP") -> str:
    """The Transport header of a SETUP for RTP on `port`, and RTCP on the next one."""
    return f"{profile};unicast;client_port={port}-{port + 1}"


def parse_ports(text: str, name: str) -> tuple[int, int] | None:
    """The ports for RTP and RTCP in a parameter; None if missing or invalid (quirk 16)."""
    match = re.search(rf"(?i){name}\s*=\s*(\d{{1,5}})(?:\s*-\s*(\d{{1,5}}))?(?!\d)", text)
    if match is None:
        return None
    ports = int(match[1]), int(match[2] or int(match[1]) + 1)
    return ports if all(0 < port < 65536 for port in ports) else None


def read_transport(text: str | None, requested: int) -> TransportAnswer | None:
    """Read the Transport header of a SETUP response; None if it is not TCP."""
    text = text or ""
    channels = parse_channels(text)
    if channels is None:
        if _UDP.search(text):
            return None
        return TransportAnswer(
            rtp_channel=requested, rtcp_channel=requested + 1, quirks=frozenset({Quirk.NO_CHANNELS})
        )
    rtp, rtcp = channels
    found = {
        Quirk.OTHER_CHANNELS: rtp != requested or rtcp not in (None, requested + 1),
        Quirk.SINGLE_CHANNEL: rtcp is None,
        Quirk.PLAIN_PROFILE: "/TCP" not in text.upper(),
    }
    if rtcp is None or rtcp == rtp:
        rtcp = rtp + 1 if rtp < 255 else rtp - 1
    return TransportAnswer(
        rtp_channel=rtp,
        rtcp_channel=rtcp,
        quirks=frozenset(q for q, applies in found.items() if applies),
    )


def parse_channels(text: str) -> tuple[int, int | None] | None:
    """The channels in `interleaved=`; None if missing or invalid."""
    match = _CHANNELS.search(text)
    if match is None:
        return None
    rtp, rtcp = int(match[1]), int(match[2]) if match[2] else None
    return (rtp, rtcp) if rtp < 256 and (rtcp or 0) < 256 else None


def parse_session(text: str | None) -> tuple[str | None, int | None]:
    """Session ID and timeout in seconds; each None if missing."""
    session, _, rest = (text or "").partition(";")
    timeout = _TIMEOUT.search(rest)
    return session.strip() or None, int(timeout[1]) or None if timeout else None
