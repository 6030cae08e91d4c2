"""Send pictures and sound to a browser by WebRTC, without transcoding.

This module is loaded for the first WebRTC viewer (docs/design/playback.md, "WebRTC").
"""

import asyncio
from collections import deque
from collections.abc import Sequence
from fractions import Fraction
from typing import override

import av
from aiortc import (
    MediaStreamTrack,
    RTCConfiguration,
    RTCPeerConnection,
    RTCRtpSender,
    RTCSessionDescription,
)
from av.packet import Packet
from av.stream import Stream

from kilocam.media.bitstream import H264NalKind, h264_nal_kind, parse_avc_config, split_avcc
from kilocam.media.codecs.errors import MediaError
from kilocam.media.codecs.samples import H264Format, MediaTrack, OpusFormat, Sample

type _Packet = "Packet[Stream]"
_START = b"\x00\x00\x00\x01"
_MAX_OFFER_LENGTH = 32 << 10
"""Longest offer, because it is parsed on the event loop. Offers for video take a third of this."""
_CATCH_UP_TICKS = 90
"""Ticks between pictures that are sent together at the start: 1 ms."""
_VIDEO_CODECS = ("video/h264", "video/rtx")
_ADDRESSES = ("a=candidate:", "a=end-of-candidates")


class Peer:
    """The connection to one browser; close it at the end.

    The browser must connect to this server. Addresses in its offer are ignored, so that nobody can
    direct packets to other hosts or cause DNS lookups.

    Args:
        tracks: the tracks to send; only Opus is supported for sound.
    """

    def __init__(self, tracks: Sequence[MediaTrack]) -> None:
        # With the default list, the library would contact a STUN server on the internet.
        self._connection = RTCPeerConnection(RTCConfiguration(iceServers=[]))
        self._tracks = {
            track.id: _Track(track)
            for track in tracks
            if isinstance(track.formats[0], H264Format | OpusFormat)
        }

    async def answer(self, offer: str) -> str:
        """Answer a browser's offer (SDP).

        Raises:
            MediaError: the offer is not valid, or the browser does not support H.264.
        """
        if len(offer) > _MAX_OFFER_LENGTH:
            raise MediaError("the offer is longer than 32 KiB; request only video and audio")
        lines = [line for line in offer.splitlines() if not line.startswith(_ADDRESSES)]
        described = RTCSessionDescription("\r\n".join(lines) + "\r\n", "offer")
        requested = {line[2:].partition(" ")[0] for line in lines if line.startswith("m=")}
        if "video" not in requested:
            raise MediaError("the offer has no video; add an 'm=video' section")
        self._tracks = {
            id_: track for id_, track in self._tracks.items() if track.kind in requested
        }
        known = RTCRtpSender.getCapabilities("video").codecs
        try:
            for track in self._tracks.values():
                way = self._connection.addTransceiver(track, "sendonly")
                if track.kind == "video":
                    way.setCodecPreferences(
                        [c for c in known if c.mimeType.lower() in _VIDEO_CODECS]
                    )
            await self._connection.setRemoteDescription(described)
            await self._connection.setLocalDescription(await self._connection.createAnswer())
        except Exception as error:
            raise MediaError(f"the offer cannot be answered: {error}") from error
        return str(self._connection.localDescription.sdp)

    @property
    def connected(self) -> bool:
        """Whether the browser is connected; it was heard from within the last 30 s."""
        return bool(self._connection.connectionState == "connected")

    @property
    def over(self) -> bool:
        """Whether the connection was closed or lost."""
        return self._connection.connectionState in {"closed", "failed"}

    def change(self, tracks: Sequence[MediaTrack]) -> None:
        """Set the formats of the samples that follow; tracks cannot be added."""
        for track in tracks:
            if track.id in self._tracks:
                self._tracks[track.id].change(track)

    def send(self, sample: Sample) -> None:
        """Queue a sample; it is sent as soon as the browser is connected."""
        if sample.track in self._tracks:
            self._tracks[sample.track].push(sample)

    async def close(self) -> None:
        """Close the connection."""
        await self._connection.close()


class _Track(MediaStreamTrack):
    """Queue of one track; aiortc reads it once the browser is connected."""

    def __init__(self, track: MediaTrack) -> None:
        super().__init__()
        self.kind = "video" if track.video else "audio"
        self._timescale = Fraction(1, track.timescale)
        self._sets: tuple[bytes, ...] = ()
        self.change(track)
        self._queue: deque[_Packet] = deque()
        self._ready = asyncio.Event()
        self._begun = False

    def change(self, track: MediaTrack) -> None:
        entry = track.formats[0]
        if isinstance(entry, H264Format):
            self._sets = parse_avc_config(entry.config)[1]

    def push(self, sample: Sample) -> None:
        if sample.key and not self._begun:
            self._queue.clear()  # playback begins with the newest key frame
        packet = av.Packet(self._annex_b(sample) if self._sets else sample.data)
        packet.pts, packet.time_base = sample.pts, self._timescale
        self._queue.append(packet)
        self._ready.set()

    @override
    async def recv(self) -> _Packet:
        if not self._begun:
            self._begun = True
            self._catch_up()
        while not self._queue:
            self._ready.clear()
            await self._ready.wait()
        return self._queue.popleft()

    def _catch_up(self) -> None:
        """Set the times of queued pictures close together, so that the browser catches up."""
        newest = self._queue[-1].pts or 0 if self._queue else 0
        for age, packet in enumerate(reversed(self._queue)):
            packet.pts = newest - age * _CATCH_UP_TICKS

    def _annex_b(self, sample: Sample) -> bytes:
        units = split_avcc(sample.data)
        if sample.key and not any(h264_nal_kind(unit) == H264NalKind.SPS for unit in units):
            units = [*self._sets, *units]
        return b"".join(_START + unit for unit in units)
