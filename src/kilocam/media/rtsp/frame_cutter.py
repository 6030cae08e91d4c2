"""Cuts stored payloads at the borders of frames, for retention and erasure. No packet is changed.

Payloads are whole packets, framed as in RFC 2326 section 10.12.
"""

from collections.abc import Iterable, Iterator
from typing import NamedTuple

from kilocam.media.rtsp.access_unit_reader import AccessUnitReader, packet_filter_for
from kilocam.media.rtsp.av_sync import COMMON_ORIGIN
from kilocam.media.rtsp.rtp import signed_step
from kilocam.media.rtsp.sdp import TrackLike

_FRAME_HEADER = 4
_RTP_HEADER = 12
_VERSION, _MARKER = 0x80, 0x80
_UNASSIGNED_TYPE = 20
"""An RTP payload type that no codec uses (RFC 3551 section 6); it marks an emptied packet."""
_MASK = 0xFFFFFFFF
_MAX_LEADING = 16
"""Maximum number of packets with another timestamp before a key frame. Some cameras send its
parameter sets so (quirk 28)."""


class _VideoPacket(NamedTuple):
    start: int
    end: int
    timestamp: int | None
    """The RTP timestamp; None for a packet of another payload type on the same channel."""
    marker: bool


class RtpFrameCutter:
    """Finds the video frames in stored RTP packets; implements `FrameCutter` of `recording.log`."""

    def key_frame(self, track: TrackLike, payloads: Iterable[bytes], timestamp: int) -> bytes:
        """The packets of the key frame with which `payloads` begin; empty if it is not intact.

        Only the payloads that hold the frame are requested.
        """
        packets, is_complete = _first_frame(track, payloads, timestamp & _MASK)
        if not is_complete:
            return b""
        reader = AccessUnitReader([track], decodable_only=True)
        return packets if reader.feed(packets, timestamp) or reader.flush() else b""

    def whole_frames(self, track: TrackLike, payload: bytes) -> bytes:
        """The payload without a frame at its end that continues in the next payload."""
        own = [each for each in _video_packets(track, payload) if each.timestamp is not None]
        ends = [each.end for each in own if each.marker]
        return payload[: ends[-1]] if ends and not own[-1].marker else payload

    def packet_times(
        self, track: TrackLike, payload: bytes, timestamp: int
    ) -> list[tuple[int, int, int]]:
        """For each video packet: start and end offset, and its clock ticks after `timestamp`."""
        return [
            (each.start, each.end, signed_step(timestamp, each.timestamp))
            for each in _video_packets(track, payload)
            if each.timestamp is not None
        ]

    def sound_times(
        self, sound: TrackLike, video: TrackLike, payload: bytes, timestamp: int
    ) -> list[tuple[int, int]]:
        """For each audio packet: its offset, and its microseconds after the video's `timestamp`.

        The list is empty unless the audio is from a video file, because only there both clocks have
        the same origin.
        """
        if COMMON_ORIGIN not in sound.fmtp:
            return []
        times = self.packet_times(sound, payload, timestamp * sound.clock_rate // video.clock_rate)
        return [(start, ticks * 1_000_000 // sound.clock_rate) for start, _, ticks in times]

    def empty_packet(self, packet: bytes) -> bytes:
        """Strip a packet to its header, with a payload type that readers ignore (quirk 25).

        Its sequence number stays, so readers do not report a lost packet.
        """
        start = bytes((0, _RTP_HEADER, _VERSION, _UNASSIGNED_TYPE))
        return packet[:2] + start + packet[_FRAME_HEADER + 2 : _FRAME_HEADER + _RTP_HEADER]


def _first_frame(track: TrackLike, payloads: Iterable[bytes], timestamp: int) -> tuple[bytes, bool]:
    """The packets up to the end of the frame with a timestamp, and whether that end was seen.

    The next timestamp ends a frame. A marker bit counts only at the end of all payloads, because
    some cameras set it for each slice (quirk 28).
    """
    packets: list[bytes] = []
    has_begun = is_marked = False
    for payload in payloads:
        for packet in _video_packets(track, payload):
            if packet.timestamp == timestamp:
                has_begun, is_marked = True, packet.marker
            elif has_begun and packet.timestamp is not None:
                return b"".join(packets), True
            elif not has_begun and len(packets) >= _MAX_LEADING:
                return b"", False
            packets.append(payload[packet.start : packet.end])
    return b"".join(packets), is_marked


def _video_packets(track: TrackLike, payload: bytes) -> Iterator[_VideoPacket]:
    own = packet_filter_for(track)
    position = 0
    while position + _FRAME_HEADER <= len(payload) and payload[position] == 0x24:
        rtp = position + _FRAME_HEADER
        end = rtp + int.from_bytes(payload[position + 2 : rtp], "big")
        if end > len(payload):
            return
        if payload[position + 1] == track.rtp_channel and end - rtp >= _RTP_HEADER:
            second = payload[rtp + 1]
            timestamp = int.from_bytes(payload[rtp + 4 : rtp + 8], "big")
            is_own = own.has_sdp_type(second)
            yield _VideoPacket(position, end, timestamp if is_own else None, second >= _MARKER)
        position = end
