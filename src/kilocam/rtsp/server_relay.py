"""Passes a camera's packets on to a client of `RtspServer`. No packet is changed.

Payloads are whole packets, framed as in RFC 2326 section 10.12.
"""

from collections.abc import Iterable

from kilocam.rtsp.access_unit_reader import TrackLike, is_known_codec
from kilocam.rtsp.sdp import SdpMedia, build_sdp
from kilocam.rtsp.server_types import Description, ServedTrack

ChannelMap = tuple[tuple[int, int], ...]
"""Pairs of the camera's channel and the client's channel."""
_FRAME_HEADER = 4


class RelayedMedia:
    """The video and sound among a camera's tracks.

    Attributes:
        description: made anew, because the camera's own SDP may have its address, login and keys.
        has_key_frames: False if a client has to start at any packet.
    """

    def __init__(self, name: str, tracks: Iterable[TrackLike]) -> None:
        self._tracks = [each for each in tracks if each.media in ("video", "audio") and each.codec]
        media = [
            SdpMedia(
                media=each.media, payload_type=each.payload_type, codec=each.codec,
                clock_rate=each.clock_rate, channels=each.channels, fmtp=each.fmtp,
                control=f"track{number}",
            )
            for number, each in enumerate(self._tracks)
        ]  # fmt: skip
        self.description = Description(
            sdp=build_sdp(media, name=name), controls=tuple(each.control for each in media)
        )
        self.has_key_frames = any(m.media == "video" and is_known_codec(m.codec) for m in media)

    def channel_map(self, served: Iterable[ServedTrack]) -> ChannelMap:
        """The channels for a client that has set up these tracks."""
        pairs: list[tuple[int, int]] = []
        for each in served:
            track = self._tracks[each.index]
            pairs += (track.rtcp_channel, each.rtcp_channel), (track.rtp_channel, each.rtp_channel)
        return tuple(pairs)


def map_channels(payload: bytes, channels: ChannelMap) -> bytes:
    """The frames of a payload on the client's channels, up to the first damaged one."""
    targets, data = dict(channels), memoryview(bytearray(payload))
    parts, start, pos, size = [], 0, 0, len(payload)
    while pos + _FRAME_HEADER <= size and payload[pos] == 0x24:
        end = pos + _FRAME_HEADER + (payload[pos + 2] << 8 | payload[pos + 3])
        if end > size:
            break
        if (target := targets.get(payload[pos + 1])) is None:
            parts.append(data[start:pos])
            start = end
        else:
            data[pos + 1] = target
        pos = end
    return b"".join((*parts, data[start:pos]))
