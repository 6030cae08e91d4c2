"""The SETUP requests of a handshake: channels, UDP ports and SRTP keys of each medium.

Media over UDP get channels, too. So the packets of all transports are stored in the same framing.
"""

import hashlib
from collections.abc import Callable
from dataclasses import dataclass, field

from kilocam.media.rtsp.handshake_result import MediaSetup, SrtpChannels
from kilocam.media.rtsp.messages import Headers, Response
from kilocam.media.rtsp.mikey import SrtpKey, SrtpSuite, build_mikey, parse_key_header
from kilocam.media.rtsp.quirks import Quirk
from kilocam.media.rtsp.rtcp import RECEIVER_SSRC
from kilocam.media.rtsp.sdp import SdpMedia
from kilocam.media.rtsp.sdp_keys import MediumProtection
from kilocam.media.rtsp.transport import (
    build_transport,
    build_udp_transport,
    parse_channels,
    parse_ports,
    read_transport,
)

_MKI = b"\0\0\0\1"


@dataclass(frozen=True, slots=True, kw_only=True)
class TransportRequest:
    """The transport that a handshake asks the camera for: TCP, UDP or a tunnel, and SRTP."""

    open_ports: Callable[[int], int] | None = None
    """For UDP: opens two ports for a pair of channels, and returns the first. None for TCP."""
    is_tunnel: bool = False
    """Whether the connection is a tunnel, in which URLs always begin with `rtsp://`."""
    secret: bytes = field(default=b"", repr=False)
    """Random bytes for the client's SRTP keys; without them encrypted media are left out."""
    wall_us: int = 0
    """The current time, for MIKEY messages."""


class MediaSetups:
    """The media of one connection that are set up so far."""

    def __init__(self, transport: TransportRequest) -> None:
        self._transport = transport
        self._own_key: SrtpKey | None = None
        self.media: list[MediaSetup] = []
        self.others: list[MediaSetup] = []
        self.srtp: list[SrtpChannels] = []
        self.server_ports: dict[int, int] = {}
        """The camera's UDP port for each channel, if it named one."""
        self.quirks: set[Quirk] = set()
        self.uses_mki = False
        """Whether the client's keys always get an identifier (quirk 19)."""

    @property
    def channels(self) -> set[int]:
        """The interleaved channels of all media that are set up."""
        return {c for m in self.media for c in (m.rtp_channel, m.rtcp_channel)}

    def _free_channel(self) -> int:
        """The RTP channel for the next medium: the next pair in order, or else the first free pair.

        One is always free, because a session has at most 32 media and there are 128 pairs.
        """
        taken = self.channels
        pairs: list[int] = [2 * len(self.media), *range(0, 256, 2)]
        return next(channel for channel in pairs if not taken & {channel, channel + 1})

    def headers(self, url: str, protection: MediumProtection | None) -> Headers:
        """The headers of the next SETUP."""
        channel, open_ports = self._free_channel(), self._transport.open_ports
        profile = protection.profile if protection else "RTP/AVP"
        if open_ports is None:
            fields = [("Transport", build_transport(channel, profile))]
        else:
            fields = [("Transport", build_udp_transport(open_ports(channel), profile))]
        self._own_key = None
        if protection and protection.is_mikey and protection.is_required:
            random = hashlib.sha512(self._transport.secret + bytes((channel,))).digest()
            offered = protection.key
            suite = offered.suite if offered else SrtpSuite.AES_80
            self._own_key = SrtpKey(
                suite=suite,
                material=random[: suite.material_bytes],
                # A camera without a key of its own takes ours, and ONVIF demands an MKI for it.
                mki=_MKI if offered is None or offered.mki or self.uses_mki else b"",
                rollovers=((RECEIVER_SSRC, 0),),
            )
            data = build_mikey(self._own_key, random=random[44:], wall_us=self._transport.wall_us)
            fields.append(("KeyMgmt", f'prot=mikey;uri="{url}";data="{data}"'))
        return Headers(tuple(fields))

    def accept(
        self, medium: SdpMedia, protection: MediumProtection | None, response: Response
    ) -> bool:
        """Add a medium; false if the camera answered with another transport than requested."""
        channels = self._read_channels(response.headers.get("Transport") or "")
        if channels is None:
            return False
        first, *others = (
            MediaSetup(
                index=len(self.media),
                media=medium_format.media,
                codec=medium_format.codec,
                payload_type=medium_format.payload_type,
                clock_rate=medium_format.clock_rate,
                channels=medium_format.channels,
                rtp_channel=channels[0],
                rtcp_channel=channels[1],
                fmtp=medium_format.fmtp,
            )
            for medium_format in (medium, *medium.others)
        )
        self.media.append(first)
        self.others += others
        if protection is not None:
            answered = parse_key_header(response.headers.get("KeyMgmt"))
            keys = tuple(key for key in (answered, protection.key, self._own_key) if key)
            self.srtp.append(
                SrtpChannels(
                    channels=channels,
                    camera_keys=keys,
                    own_key=keys[-1],
                    is_required=protection.is_required,
                )
            )
        return True

    def _read_channels(self, header: str) -> tuple[int, int] | None:
        requested = self._free_channel()
        if self._transport.open_ports is not None:
            if parse_channels(header) is not None or "/TCP" in header.upper():
                return None
            if ports := parse_ports(header, "server_port"):
                self.server_ports |= {requested: ports[0], requested + 1: ports[1]}
            return requested, requested + 1
        answered = read_transport(header, requested)
        if answered is None:
            return None
        self.quirks |= answered.quirks
        if self.channels & {answered.rtp_channel, answered.rtcp_channel}:
            return requested, requested + 1
        return answered.rtp_channel, answered.rtcp_channel
