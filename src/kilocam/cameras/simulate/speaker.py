"""The speaker of a simulated camera: an ONVIF back channel that keeps what it heard."""

from collections import deque
from dataclasses import replace

from kilocam.media.rtsp import RTCP, Description, PlayRequested, RtpPacket, parse_rtp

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

    def hear(self, data: bytes) -> None:
        """Take a packet from the speaker's channel."""
        if (packet := parse_rtp(data)) is not None and data[1] not in RTCP:
            self.heard.append(packet)


class BackChannel:
    """The way from one client to the speaker of a camera, which may have none."""

    def __init__(self, speaker: SimulatedSpeaker | None) -> None:
        self.features = frozenset({FEATURE} if speaker else ())
        self._speaker = speaker
        self._channels: set[int] = set()

    def describe(self, stream: Description) -> Description:
        """The description for a client that requires the back channel."""
        return self._speaker.describe(stream) if self._speaker else stream

    def take_track(self, request: PlayRequested, stream: Description) -> PlayRequested:
        """Begin to listen; gives the request with the tracks of `stream` alone."""
        sent = tuple(each for each in request.tracks if each.index < len(stream.controls))
        self._channels = {each.rtp_channel for each in request.tracks if each not in sent}
        return replace(request, tracks=sent)

    def receive(self, channel: int, packet: bytes) -> None:
        """Take an interleaved frame from the client."""
        if self._speaker and channel in self._channels:
            self._speaker.hear(packet)
