"""Sound from the client to the speaker of a camera (ONVIF Streaming Specification, section 5.3).

If a request requires `BACK_CHANNEL`, the camera adds audio media with `a=sendonly` to its SDP.
The client sets one up like any other, and sends RTP on it after PLAY.
"""

import re
from dataclasses import replace

from kilocam.media.rtsp.interleaved import frame
from kilocam.media.rtsp.packetize import packetize_aac
from kilocam.media.rtsp.rtp import RtpPacket, build_rtp
from kilocam.media.rtsp.sdp import Sdp, SdpMedia

BACK_CHANNEL = "www.onvif.org/ver20/backchannel"
AAC = "mpeg4-generic"
_CODECS = ("pcmu", "pcma", AAC)
"""In order of preference: G.711 has the least delay, and ONVIF demands it of each speaker."""
_RATES = frozenset({8_000, 11_025, 12_000, 16_000, 22_050, 24_000, 32_000, 44_100, 48_000})
_AAC_HBR = re.compile(r"mode\s*=\s*aac-hbr", re.IGNORECASE)
_AAC_LC = re.compile(r"config\s*=\s*1[0-7]", re.IGNORECASE)
"""The first five bits of the configuration are the object type, 2 (ISO 14496-3 section 1.6.2.1)."""


def back_channel_formats(sdp: Sdp) -> tuple[SdpMedia, ...]:
    """All formats of the camera's speakers."""
    audio = [medium for medium in sdp.media if medium.media == "audio"]
    if any(medium.media == "video" and medium.direction == "sendonly" for medium in sdp.media):
        audio = audio[1:]  # the camera marks all media, also its microphone (quirk 11)
    return tuple(
        replace(each, others=())
        for medium in audio
        if medium.direction == "sendonly"
        for each in (medium, *medium.others)
    )


def choose_back_channel(sdp: Sdp) -> tuple[SdpMedia, ...]:
    """The medium to set up, in the best format that can be sent; empty if there is none."""
    usable = [each for each in back_channel_formats(sdp) if _can_be_sent(each)]
    usable.sort(key=lambda each: (_CODECS.index(each.codec), each.channels, each.clock_rate))
    return tuple(usable[:1])


def _can_be_sent(medium: SdpMedia) -> bool:
    if medium.codec == AAC and not (_AAC_HBR.search(medium.fmtp) and _AAC_LC.search(medium.fmtp)):
        return False
    return medium.codec in _CODECS and medium.clock_rate in _RATES and medium.channels <= 2


class BackChannelPacketiser:
    """Packs encoded sound into interleaved RTP packets.

    Args:
        codec, payload_type, channel: of the back channel that was set up.
        ssrc, sequence, timestamp: random first values (RFC 3550 section 5.1).
    """

    def __init__(
        self,
        codec: str,
        payload_type: int,
        channel: int,
        *,
        ssrc: int,
        sequence: int,
        timestamp: int,
    ) -> None:
        self._codec, self._payload_type, self._channel = codec, payload_type, channel
        self._ssrc, self._sequence, self._timestamp = ssrc, sequence, timestamp
        self._follows_silence = True

    def pack(self, sound: bytes, sample_count: int) -> bytes:
        """The packets of one frame of sound.

        G.711 marks the first packet after silence (RFC 3551 section 4.1), AAC the last packet of
        each frame (RFC 3640 section 3.1).
        """
        is_aac = self._codec == AAC
        payloads = packetize_aac(sound) if is_aac else [sound]
        packets = []
        for number, payload in enumerate(payloads, 1):
            marker = number == len(payloads) if is_aac else self._follows_silence
            packet = RtpPacket(
                self._payload_type,
                marker,
                self._sequence & 0xFFFF,
                self._timestamp & 0xFFFFFFFF,
                self._ssrc,
                payload,
            )
            packets.append(frame(self._channel, build_rtp(packet)))
            self._sequence += 1
        self._timestamp += sample_count
        self._follows_silence = False
        return b"".join(packets)

    def skip(self, sample_count: int) -> None:
        """Note a time in which nothing was sent."""
        self._timestamp += sample_count
        self._follows_silence = True
