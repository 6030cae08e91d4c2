"""Reads the frames of a replay with their times (ONVIF Streaming Specification, section 6.3).

Bytes in, frames out. The first packet of each frame has a header extension with the time at which
the camera recorded it. No packet is changed; RTCP is left out, as its times are 0 in a replay.
"""

import struct
from collections.abc import Sequence
from typing import NamedTuple

from kilocam.cameras.onvif.card.errors import ReplayFailed
from kilocam.core import Track
from kilocam.media.rtsp import SenderReport, has_rtcp_bye, resync, signed_step

MAX_FRAME_BYTES = 8 << 20
MAX_MESSAGES = 100
"""Limit for RTSP messages that wait for the caller; further ones are dropped."""
_REPLAY_EXTENSION = 0xABAC
_EXTENSION = struct.Struct(">HHQB")
"""Profile, length in words, NTP time, flags."""
_TERMINAL = 0x10
_RTP_END = 16
"""End of the fixed RTP header in a framed packet."""


class ReplayFrame(NamedTuple):
    """The packets of one picture, or one packet of sound."""

    is_video: bool
    card_us: int
    """When it was recorded, by the camera's clock."""
    timestamp: int
    payload: bytes
    """Framed as in RFC 2326 section 10.12."""


class _TrackFrames:
    """The unfinished frame of a track."""

    def __init__(self, track: Track) -> None:
        self.track = track
        self.is_video = track.media == "video"
        self.packets = bytearray()
        self.card_us: int | None = None
        self.timestamp = 0
        self.is_marked = False
        self.has_ended = False

    def add(self, packet: bytes, out: list[ReplayFrame]) -> None:
        timestamp = int.from_bytes(packet[8:12], "big")
        card_us, flags = _read_extension(packet)
        if card_us is None:
            if self.card_us is None:
                raise ReplayFailed(
                    "its replay has no times of recording (RTP header extension 0xABAC); "
                    "update the camera's firmware"
                )
            step = signed_step(self.timestamp, timestamp)
            card_us = self.card_us + step * 1_000_000 // max(1, self.track.clock_rate)
        if timestamp != self.timestamp:
            self.finish(out)
        if not self.packets:
            self.card_us, self.timestamp = card_us, timestamp
        self.packets += packet
        self.is_marked = packet[5] >= 0x80 or not self.is_video
        self.has_ended = self.has_ended or bool(flags & _TERMINAL)
        if len(self.packets) > MAX_FRAME_BYTES:
            raise ReplayFailed(f"its replay has a picture of over {MAX_FRAME_BYTES >> 20} MiB")
        if not self.is_video:
            self.finish(out)

    def finish(self, out: list[ReplayFrame]) -> None:
        if self.packets and self.card_us is not None:
            out.append(
                ReplayFrame(self.is_video, self.card_us, self.timestamp, bytes(self.packets))
            )
        self.packets.clear()


class ReplayFrameReader:
    """Cuts the interleaved data of a replay into frames, in order within each track."""

    def __init__(self, tracks: Sequence[Track]) -> None:
        self._rtp = {track.rtp_channel: _TrackFrames(track) for track in tracks}
        self._rtcp = {track.rtcp_channel: self._rtp[track.rtp_channel] for track in tracks}
        self._channels = frozenset((*self._rtp, *self._rtcp))
        self._tail = b""
        self.messages: list[bytes] = []
        """RTSP messages between the packets; the caller empties the list."""

    def has_ended(self, *, video: bool) -> bool:
        """Whether the camera has said that no more video, or no more sound, follows."""
        tracks = (each for each in self._rtp.values() if each.is_video == video)
        return all(each.has_ended and (each.is_marked or not each.packets) for each in tracks)

    def feed(self, chunk: bytes) -> list[ReplayFrame]:
        """The frames that end in `chunk`. A picture ends when the next one begins.

        Raises:
            ReplayFailed: the packets have no times, or a picture is too large.
        """
        data, pos = self._tail + chunk, 0
        frames: list[ReplayFrame] = []
        while pos + 5 <= len(data):
            if data[pos] == 0x24 and data[pos + 1] in self._channels and data[pos + 4] >> 6 == 2:
                end = pos + 4 + (data[pos + 2] << 8 | data[pos + 3])
                if end > len(data):
                    break
                self._take(data[pos:end], frames)
                pos = end
                continue
            found = resync(data, pos, self._channels)
            if found.message is not None and len(self.messages) < MAX_MESSAGES:
                self.messages.append(found.message)
            if found.pos == pos:
                break
            pos = found.pos
        self._tail = data[pos:]
        return frames

    def finish(self) -> list[ReplayFrame]:
        """The last picture, if its marker bit says that it is complete."""
        frames: list[ReplayFrame] = []
        for track in self._rtp.values():
            if track.is_marked:
                track.finish(frames)
        return frames

    def _take(self, packet: bytes, out: list[ReplayFrame]) -> None:
        track = self._rtp.get(packet[1])
        if track is None:
            if has_rtcp_bye(packet[4:]):
                self._rtcp[packet[1]].has_ended = True
        elif len(packet) >= _RTP_END and packet[5] & 0x7F == track.track.payload_type:
            track.add(packet, out)


def _read_extension(packet: bytes) -> tuple[int | None, int]:
    """Time and flags of a framed packet; None and 0 without the extension."""
    at = _RTP_END + 4 * (packet[4] & 15)
    if not packet[4] & 0x10 or at + _EXTENSION.size > len(packet):
        return None, 0
    profile, words, ntp, flags = _EXTENSION.unpack_from(packet, at)
    if profile != _REPLAY_EXTENSION or words < 3:  # a JPEG extension may follow in further words
        return None, 0
    return SenderReport(ntp=ntp, rtp_timestamp=0).ntp_us, flags
