"""Converts stored RTP and RTCP packets to access units, for playback, export and analysis.

Payloads are whole packets in arrival order, framed as in RFC 2326 section 10.12.
"""

import struct
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass

from kilocam.media.rtsp.decoding_order import NumberedH265Depacketizer, split_numbered
from kilocam.media.rtsp.depacketize import (
    AccessUnit,
    Depacketizer,
    G723Depacketizer,
    RawDepacketizer,
    UnitKind,
)
from kilocam.media.rtsp.depacketize_aac import AacDepacketizer, aac_config
from kilocam.media.rtsp.depacketize_h264 import H264Depacketizer, is_key_start, sprop_parameter_sets
from kilocam.media.rtsp.depacketize_h265 import (
    H265Depacketizer,
    h265_parameter_sets,
    has_decoding_order_numbers,
    is_h265_key_start,
)
from kilocam.media.rtsp.depacketize_jpeg import JpegDepacketizer, is_jpeg_start
from kilocam.media.rtsp.depacketize_latm import LatmDepacketizer, latm_config
from kilocam.media.rtsp.depacketize_mpeg4 import (
    Mpeg4Depacketizer,
    is_mpeg4_key_start,
    mpeg4_parameter_sets,
)
from kilocam.media.rtsp.depacketize_nal import NalDepacketizer
from kilocam.media.rtsp.packet_filter import RTCP, TrackPacketFilter
from kilocam.media.rtsp.rtcp import parse_sender_reports
from kilocam.media.rtsp.rtp import (
    RtpPacket,
    SequenceTracker,
    TimestampUnwrapper,
    parse_rtp,
    rtp_extension,
    signed_step,
)
from kilocam.media.rtsp.sdp import TrackLike

_FRAME_HEADER = 4
_RTP_HEADER = struct.Struct(">xBHII")
_PLAIN_RTP = 0x80
"""First byte of an RTP packet without padding, header extension or CSRC list."""
_PAYLOAD_AT = _FRAME_HEADER + _RTP_HEADER.size
_FRAGMENT_HEADS = {size: struct.Struct(f">6sH{size - 8}s") for size in (18, 19)}
"""Unpackers for the headers of a framed H.264 (18 bytes) or H.265 (19 bytes) fragment. Each gives
the bytes before the RTP sequence number, the number, and the bytes after it."""
_MASK = 0xFFFFFFFF
_JUMP_S = 10
"""A step of more seconds than this between two packets' timestamps is a discontinuity."""
_UNKNOWN_LOSS = 1 << 16
"""Number of lost packets to report when the real number is unknown."""
_AUDIO_KINDS = {
    "pcmu": UnitKind.PCMU, "pcma": UnitKind.PCMA, "opus": UnitKind.OPUS, "l16": UnitKind.L16,
    "g722": UnitKind.G722, **{f"g726-{kbps}": UnitKind.G726 for kbps in (16, 24, 32, 40)},
    "pcm": UnitKind.PCM,
}  # fmt: skip
"""Audio codecs whose packets decode independently, by their SDP names."""
_KEY_STARTS = {
    "h264": is_key_start,
    "h265": is_h265_key_start,
    "jpeg": is_jpeg_start,
    "mp4v-es": is_mpeg4_key_start,
}
SDP_PARAMETER_SETS: dict[str, Callable[[str], tuple[bytes, ...]]] = {
    "h264": sprop_parameter_sets,
    "h265": h265_parameter_sets,
    "mp4v-es": mpeg4_parameter_sets,
}
"""For each codec, the function that reads the parameter sets from a track's `fmtp`."""
_VIDEO_DEPACKETIZERS: dict[str, Callable[[int, str], Depacketizer]] = {
    "h264": H264Depacketizer,
    "jpeg": JpegDepacketizer,
    "mp4v-es": Mpeg4Depacketizer,
}


@dataclass(frozen=True, slots=True, kw_only=True)
class SenderClock:
    """The latest RTCP sender report of a track: it maps timestamp `ts` to wall time `ntp_us`."""

    ntp_us: int
    """Microseconds since 1970, by the camera's clock."""
    ts: int
    """The report's RTP timestamp, extended beyond 32 bits like those of the access units."""
    clock_rate: int

    def ts_of(self, ntp_us: int) -> int:
        """Convert a nearby wall time of the camera to a timestamp."""
        return self.ts + (ntp_us - self.ntp_us) * self.clock_rate // 1_000_000


def depacketizer_for(track: TrackLike) -> Depacketizer:
    """Create the depacketizer for a track's codec; unknown codecs give one unit per packet."""
    if track.codec in _VIDEO_DEPACKETIZERS:
        return _VIDEO_DEPACKETIZERS[track.codec](track.index, track.fmtp)
    if track.codec == "h265" and has_decoding_order_numbers(track.fmtp):
        return NumberedH265Depacketizer(track.index, track.fmtp)
    if track.codec == "h265":
        return H265Depacketizer(track.index, track.fmtp)
    if track.codec == "mpeg4-generic" and track.clock_rate > 0:
        return AacDepacketizer(track.index, track.fmtp, track.clock_rate)
    if track.codec == "mp4a-latm" and track.clock_rate > 0:
        return LatmDepacketizer(track.index, track.fmtp, track.clock_rate)
    if track.codec == "g723":
        return G723Depacketizer(track.index)
    kind = _AUDIO_KINDS.get(track.codec, UnitKind.RAW)
    return RawDepacketizer(track.index, key=track.media != "video", kind=kind)


def is_known_codec(codec: str) -> bool:
    """Whether `depacketizer_for` understands the packets of a codec."""
    others = ("h265", "mpeg4-generic", "mp4a-latm", "g723")
    return codec in _VIDEO_DEPACKETIZERS or codec in _AUDIO_KINDS or codec in others


def packet_filter_for(track: TrackLike) -> TrackPacketFilter:
    """Create the filter that separates the track's packets from others on its channel."""
    begins = _KEY_STARTS.get(track.codec)
    if track.codec == "h265" and has_decoding_order_numbers(track.fmtp):
        begins = _is_numbered_key_start
    return TrackPacketFilter(track.payload_type, track.clock_rate, begins)


def _is_numbered_key_start(payload: bytes) -> bool:
    return any(is_h265_key_start(plain) for _, plain in split_numbered(payload))


def aac_config_of_track(track: TrackLike) -> bytes:
    """The AudioSpecificConfig from the SDP of an AAC track; empty for other tracks."""
    if track.codec == "mp4a-latm":
        return latm_config(track.fmtp)
    return aac_config(track.fmtp) if track.codec == "mpeg4-generic" else b""


class _TrackState:
    """The state of one track while it is read."""

    __slots__ = (
        "batchable_fragments",
        "depacketizer",
        "order",
        "own",
        "report",
        "skipping",
        "times",
        "track",
    )

    def __init__(self, track: TrackLike, depacketizer: Depacketizer, *, skipping: bool) -> None:
        self.track = track
        self.own = packet_filter_for(track)
        self.depacketizer = depacketizer
        self.order = SequenceTracker()
        self.times = TimestampUnwrapper()
        self.report: SenderClock | None = None
        self.skipping = skipping
        """Whether units are dropped until the next key frame."""
        self.batchable_fragments = 0
        """Number of middle fragments of the current NAL unit that may be added in one batch."""

    def accepts(self, packet: RtpPacket) -> bool:
        """Whether a packet on the track's channel belongs to the track."""
        own, order = self.own, self.order
        if packet.payload_type == own.payload_type and packet.ssrc == own.ssrc:
            return True
        if packet.payload_type == own.payload_type and order.expects(packet.sequence):
            return True
        return own.belongs(
            packet.payload_type | (0x80 if packet.marker else 0),
            packet.sequence,
            packet.timestamp,
            packet.ssrc,
            packet.payload,
            expected=order.highest + 1 if order.highest >= 0 else -1,
            newest=self.times.last or 0,
        )

    def take_middle_fragments(self, payload: bytes, start: int, stop: int) -> int:
        """Add in one batch the fragments that follow the packet `payload[start:stop]`.

        They must have the same size and headers, and consecutive sequence numbers. Most of a key
        frame consists of such packets, so this saves parsing each one. Returns the position after
        the last one.
        """
        assert isinstance(self.depacketizer, NalDepacketizer)
        size, data_at = stop - start, _PAYLOAD_AT + self.depacketizer.header_bytes + 1
        unpack = _FRAGMENT_HEADS[data_at].unpack_from
        before, sequence, after = unpack(payload, start)
        parts = []
        for pos in range(stop, len(payload) - size + 1, size)[: self.batchable_fragments]:
            sequence = (sequence + 1) & 0xFFFF
            if unpack(payload, pos) != (before, sequence, after):
                break
            parts.append(payload[pos + data_at : pos + size])
        self.depacketizer.extend(parts)
        self.order.push_next(len(parts))
        self.batchable_fragments = 0
        return stop + len(parts) * size

    def find_first_packet(self, payload: bytes, media_ts: int) -> bool | None:
        """Find the track's first packet in a payload by its timestamp, and follow its SSRC.

        Returns:
            Whether that packet continues the previous one; None if there is no such packet.
        """
        first_ts, channel = media_ts & _MASK, self.track.rtp_channel
        pos, end = 0, len(payload) - _FRAME_HEADER - _RTP_HEADER.size
        while pos <= end and payload[pos] == 0x24:
            if payload[pos + 1] == channel:
                second, sequence, timestamp, ssrc = _RTP_HEADER.unpack_from(
                    payload, pos + _FRAME_HEADER
                )
                if timestamp == first_ts and self.own.has_sdp_type(second):
                    self.own.follow(ssrc)
                    return self._continues(sequence, timestamp)
            pos += _FRAME_HEADER + (payload[pos + 2] << 8 | payload[pos + 3])
        return None

    def _continues(self, sequence: int, timestamp: int) -> bool:
        if self.times.last is None or not self.order.expects(sequence):
            return False
        step = signed_step(self.times.last & _MASK, timestamp)
        return abs(step) < _JUMP_S * self.track.clock_rate


class AccessUnitReader:
    """Converts the payloads of one session, in order, to access units.

    Timestamps are extended to more than 32 bits. Those of the reference track (video, else the
    first track) match the `media_ts` of the pieces. Those of other tracks start at the first packet
    read; `sender_clock` relates the tracks to each other. Duplicate and late packets are dropped,
    because stored footage came over TCP.

    Args:
        tracks: the session's tracks.
        decodable_only: return only decodable units. Each track starts at a key frame, and after
            damage at the next one. Otherwise all units are returned, and damaged ones are marked.
        depacketize: creates the depacketizer of a track.
    """

    def __init__(
        self,
        tracks: Iterable[TrackLike],
        *,
        decodable_only: bool = False,
        depacketize: Callable[[TrackLike], Depacketizer] = depacketizer_for,
    ) -> None:
        states = [_TrackState(t, depacketize(t), skipping=decodable_only) for t in tracks]
        self._states = {state.track.index: state for state in states}
        self._rtp = {state.track.rtp_channel: state for state in states}
        self._rtcp = {state.track.rtcp_channel: state for state in states}
        videos = [state for state in states if state.track.media == "video"]
        self._reference = next(iter(videos or states), None)
        self._decodable_only = decodable_only
        self._is_interrupted = False
        """Whether a discontinuity was announced and no packet of the reference track has followed
        yet."""
        self.malformed = 0
        """Number of malformed packets and of searches for the next frame."""
        self.ignored = 0
        """Number of packets on other channels or with other payload types."""
        self.withheld = 0
        """Number of undecodable access units that were dropped because of `decodable_only`."""

    @property
    def reference(self) -> int:
        """Index of the reference track; -1 without tracks."""
        return self._reference.track.index if self._reference is not None else -1

    @property
    def lost(self) -> int:
        """Number of lost packets of all tracks."""
        return sum(state.order.lost for state in self._states.values())

    def sender_clock(self, track: int) -> SenderClock | None:
        """The latest sender report of a track, or None."""
        return self._states[track].report

    def feed(
        self, payload: bytes, media_ts: int | None = None, *, discontinuity: bool = False
    ) -> list[AccessUnit]:
        """Read the next payload and return its access units, in order within each track.

        Args:
            payload: whole framed packets.
            media_ts: the extended timestamp of the reference track's first packet in the payload.
                With it, reading can start anywhere.
            discontinuity: the payload does not continue the previous one. It is ignored if the
                packets do continue, because some cameras mix in other packets and cause false
                reports.
        """
        return list(self.read(payload, media_ts, discontinuity=discontinuity))

    def read(
        self, payload: bytes, media_ts: int | None = None, *, discontinuity: bool = False
    ) -> Iterator[AccessUnit]:
        """Like `feed`, but lazy: the caller can stop early without reading the rest."""
        continues: bool | None = False
        if self._reference is not None and media_ts is not None:
            continues = self._reference.find_first_packet(payload, media_ts)
        self._is_interrupted = self._is_interrupted or discontinuity
        if self._is_interrupted and continues is not None:
            self._is_interrupted = False
            if not continues:
                yield from self._finish_units()
        if self._reference is not None and media_ts is not None and continues is not None:
            self._reference.times.seed(media_ts)
        rtp, end, pos = self._rtp, len(payload), 0
        while pos + _FRAME_HEADER <= end:
            start = pos + _FRAME_HEADER
            stop = start + (payload[pos + 2] << 8 | payload[pos + 3])
            if payload[pos] != 0x24 or stop > end:
                pos = self._find_frame(payload, pos + 1)
                continue
            channel = payload[pos + 1]
            if channel in rtp:
                state = rtp[channel]
                yield from self._take_rtp(state, payload[start:stop])
                if state.batchable_fragments:
                    stop = state.take_middle_fragments(payload, pos, stop)
            elif channel in self._rtcp:
                self._take_rtcp(self._rtcp[channel], payload[start:stop])
            else:
                self.ignored += 1
            pos = stop
        for state in self._states.values():
            yield from self._decodable(state, state.depacketizer.settle())

    def flush(self) -> list[AccessUnit]:
        """Return the unfinished access units, marked as damaged where their end is unknown."""
        return [
            unit
            for state in self._states.values()
            for unit in self._decodable(state, state.depacketizer.flush())
        ]

    def _finish_units(self) -> list[AccessUnit]:
        """Finish all units before a discontinuity."""
        out = self.flush()
        for state in self._states.values():
            state.report = None
            state.order.reset_sequence()
        return out

    def _find_frame(self, payload: bytes, pos: int) -> int:
        """Skip malformed bytes: return the position of the next interleaved frame from `pos` on."""
        self.malformed += 1
        while (pos := payload.find(b"$", pos)) >= 0:
            known = payload[pos + 1 : pos + 2]
            length = int.from_bytes(payload[pos + 2 : pos + 4], "big")
            fits = pos + _FRAME_HEADER + length <= len(payload)
            if fits and known and (known[0] in self._rtp or known[0] in self._rtcp):
                return pos
            pos += 1
        return len(payload)

    def _take_rtp(self, state: _TrackState, data: bytes) -> Sequence[AccessUnit]:
        packet = parse_rtp(data)
        if packet is None:
            self.malformed += 1
            return ()
        if not state.accepts(packet):
            # Geovision sends packets of type 50 (quirk 25). Some repeat a sequence number; the
            # others must be counted, or they would look like packet loss.
            if state.order.expects(packet.sequence) and data[1] not in RTCP:
                state.order.push(packet.sequence)
            self.ignored += 1
            return ()
        lost = state.order.push(packet.sequence)
        if lost < 0:
            if lost != SequenceTracker.RESTART:
                return ()
            lost = _UNKNOWN_LOSS
        ts = state.times.unwrap(packet.timestamp)
        if data[0] & 0x10 and isinstance(state.depacketizer, JpegDepacketizer):
            state.depacketizer.set_extension(rtp_extension(data))
        units = state.depacketizer.push(packet.payload, ts, marker=packet.marker, lost=lost)
        if units:
            return self._decodable(state, units)
        is_usual = data[0] == _PLAIN_RTP and data[1] == state.own.payload_type and not lost
        if is_usual and isinstance(state.depacketizer, NalDepacketizer):
            state.batchable_fragments = state.depacketizer.count_batchable_fragments(packet.payload)
        return ()

    def _take_rtcp(self, state: _TrackState, data: bytes) -> None:
        """Store the newest sender report.

        The channel identifies the track, because cameras send wrong SSRCs in reports (quirk 18).
        """
        if state.track.clock_rate <= 0:
            return
        for report in parse_sender_reports(data):
            if state.times.last is None:
                state.times.seed(report.rtp_timestamp)
            state.report = SenderClock(
                ntp_us=report.ntp_us,
                ts=state.times.peek(report.rtp_timestamp),
                clock_rate=state.track.clock_rate,
            )

    def _decodable(self, state: _TrackState, units: list[AccessUnit]) -> list[AccessUnit]:
        """Drop the units that cannot be decoded, if `decodable_only` is set."""
        if not self._decodable_only:
            return units
        out = []
        for unit in units:
            if unit.damaged:
                state.skipping = True
            elif unit.key:
                state.skipping = False
            if state.skipping:
                self.withheld += 1
            else:
                out.append(unit)
        return out


def sound_reader(video: TrackLike, sound: TrackLike) -> AccessUnitReader:
    """Create a reader for audio.

    It does not reassemble pictures, but only yields their timestamps.
    """
    raw = RawDepacketizer(video.index, key=True)
    return AccessUnitReader(
        (video, sound), depacketize=lambda track: raw if track is video else depacketizer_for(track)
    )
