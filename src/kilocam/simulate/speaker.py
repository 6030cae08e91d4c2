"""The speaker of a simulated camera: an ONVIF back channel that keeps what it heard."""

from collections import deque

from kilocam.rtsp import RTCP, Description, PlayRequested, RtpPacket, parse_rtp

FEATURE = "www.onvif.org/ver20/backchannel"
G711 = "0 8\r\na=rtpmap:0 PCMU/8000\r\na=rtpmap:8 PCMA/8000"
_CONTROL = "speaker"
_MAX_PACKETS = 3000
"""One minute of G.711."""


class SimulatedSpeaker:
    """A speaker; `formats` is the end of its `m=` line with the lines that describe them.

    Attributes:
        heard: the latest RTP packets.
    """

    def __init__(self, formats: str = G711) -> None:
        self.formats = formats
        self.heard: deque[RtpPacket] = deque(maxlen=_MAX_PACKETS)

    def describe(self, stream: Description) -> Description:
        """A camera's description with the speaker as its last medium."""
        medium = f"m=audio 0 RTP/AVP {self.formats}\r\na=sendonly\r\na=control:{_CONTROL}\r\n"
        return Description(sdp=stream.sdp + medium.encode(), controls=(*stream.controls, _CONTROL))

    def channel_in(self, request: PlayRequested, stream: Description) -> int | None:
        """The interleaved channel of the speaker, if the client has set it up."""
        found = (each for each in request.tracks if each.index == len(stream.controls))
        return next((track.rtp_channel for track in found), None)

    def hear(self, data: bytes) -> None:
        """Take a packet from the speaker's channel."""
        if (packet := parse_rtp(data)) is not None and data[1] not in RTCP:
            self.heard.append(packet)
