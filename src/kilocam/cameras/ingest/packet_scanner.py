"""Cuts the data of one read into pieces, by packet headers only.

It reads the framing (RFC 2326 section 10.12), RTP headers (RFC 3550 section 5.1), and starts of
access units. It recognises key frames with the codec's activity meter, which also samples the
quantiser of some other frames. `rtsp.resync` handles everything else: RTSP messages, garbage,
unknown channels. Packets on the video's channel that do not belong to it (`rtsp.TrackPacketFilter`)
are stored but not counted.

This module is compiled (`core.compiled`), so its loop reads single bytes instead of unpacking them.
"""

import struct
from functools import lru_cache
from typing import NamedTuple

from kilocam.cameras.ingest.activity.frame_complexity import (
    BEGIN,
    NO_COMPLEXITY,
    OTHER,
    UNDECIDED,
    ActivityMeter,
)
from kilocam.cameras.ingest.activity.h264 import H264ActivityMeter
from kilocam.cameras.ingest.activity.h265 import H265ActivityMeter, NumberedH265ActivityMeter
from kilocam.cameras.ingest.activity.jpeg import KEY_SPACING_S, JpegKeyFrames
from kilocam.cameras.ingest.activity.mpeg4 import Mpeg4ActivityMeter
from kilocam.cameras.ingest.errors import EndlessGarbage
from kilocam.core import PieceFlag, Track
from kilocam.media.rtsp import (
    RTCP,
    TrackPacketFilter,
    h265_parameter_sets,
    has_decoding_order_numbers,
    has_rtcp_bye,
    resync,
    signed_step,
    sprop_parameter_sets,
)
from kilocam.media.rtsp.depacketize_mpeg4 import mpeg4_parameter_sets
from kilocam.media.rtsp.interleaved import UNLIMITED_STEPS, garbage_before_last_frame

MAX_PIECE_S = 0.5
"""Maximum media time of a piece, until `PieceScanner.limit_pieces` sets another."""
_SEQ_TS_SSRC = struct.Struct(">HII").unpack_from
_FRAME_SIZE = 4
"""Bytes of the interleaved frame's header: `$`, channel and length."""
_HEAD_SIZE = 16
"""Bytes of the interleaved frame's header and the fixed part of the RTP header."""
_NO_CHANNEL = 256
"""No packet has this channel, as the frame's header has only one byte for it."""
_MARKER = 0x80
_BYE = 203
"""The RTCP packet type (RFC 3550 section 6.6)."""
_JUMP_S = 10
"""A larger step of media time between two frames is a discontinuity."""
_MAX_REORDERED = 17
"""B-frames step back by fewer frames than this; a larger step back is a discontinuity, too."""
_SETS_BYTES = 4096
"""More than the size of parameter sets and SEI before a frame."""
_MAX_CLOCK_RATE = 1 << 40
"""Higher clock rates, which a camera may state, have the same effect on 32-bit timestamps."""
_DOLLAR = 0x24
_MASK = 0xFFFFFFFF
_HALF = 0x80000000

_KEY, _DISCONTINUITY = int(PieceFlag.KEY), int(PieceFlag.DISCONTINUITY)
_LOST, _DAMAGED = int(PieceFlag.LOST), int(PieceFlag.DAMAGED)
"""Enum members are slow to access, and flags are slow to combine."""
_FLAG_VALUES = tuple(PieceFlag(value) for value in range(16))
_NEED_MORE, _FULL, _OTHER = range(3)
# The access unit's first slice was seen; is expected; is expected and belongs to a key frame.
_SLICE_SEEN, _SLICE_EXPECTED, _KEY_EXPECTED = range(3)


class ScannedPiece(NamedTuple):
    """A piece before its media time is mapped to wall time; timestamps are extended.

    A tuple, because one is created for each piece. The timestamps are valid only if `media` is set:
    the piece has a packet of the reference track.
    """

    payload: bytes
    media: bool
    first_ts: int
    last_ts: int
    key_offset: int
    key_ts: int
    flags: PieceFlag
    packets: int
    frames: int
    complexity: float
    sampled: int
    onset: float


class _Scan:
    """The state of a piece while it is scanned; `au` is the current access unit (a frame).

    It works on a copy of the scanner's numbers, because a scan may be dropped and repeated.
    """

    __slots__ = (
        "au_bytes", "au_start", "au_ts", "data", "expected", "first_ts", "flags",
        "flags_before_loss", "frames", "key_offset", "key_ts", "last_ts", "last_type", "loss_at",
        "packets", "pos", "slice_search", "start", "stop",
    )  # fmt: skip

    def __init__(self, data: bytes, pos: int) -> None:
        self.expected = self.last_ts = self.last_type = self.slice_search = self.flags = 0
        self.au_bytes = 0
        """Bytes of the current access unit in earlier pieces."""
        self.data = data
        self.start = self.pos = self.au_start = pos
        self.packets = self.frames = self.flags_before_loss = 0
        self.au_ts = self.first_ts = self.key_ts = self.key_offset = self.loss_at = -1
        self.stop = _NEED_MORE
        """Why the piece has ended."""

    def au_size(self) -> int:
        """Bytes of the current access unit so far."""
        return self.au_bytes + self.pos - self.au_start

    def is_in_key_frame(self) -> bool:
        """Whether the current access unit is the piece's first key frame."""
        return self.key_offset == self.au_start - self.start


class PieceScanner:
    """Cuts the byte stream of a session into pieces of whole packets.

    Args:
        reference: interleaved channel of the reference track's RTP.
        reports: interleaved channel of its RTCP; without it RTCP BYE is not recognised.
        packet_filter: recognises packets of the reference track among others on its channel. By
            default the payload type of the first packet counts.
        channels: all channels of the session.
        clock_rate: of the reference track, in Hz.
        activity_meter: recognises key frames and measures activity; None for codecs without one.
        max_piece_s: maximum media time of a piece.
    """

    __slots__ = (
        "_activity_meter", "_au_bytes", "_back", "_channels", "_expected", "_extended", "_flags",
        "_gop_frames", "_gop_ts", "_is_channel", "_jump", "_key_spacing", "_last_key", "_last_ts",
        "_last_type", "_limit", "_marked_type", "_packet_filter", "_piece_limit", "_plain_type",
        "_reference", "_reports", "_slice_search", "_tail", "bye_received", "messages", "rtcp",
        "skipped", "steps_left",
    )  # fmt: skip

    def __init__(
        self,
        *,
        reference: int,
        reports: int | None = None,
        channels: frozenset[int],
        clock_rate: int,
        activity_meter: ActivityMeter | None,
        packet_filter: TrackPacketFilter | None = None,
        max_piece_s: float = MAX_PIECE_S,
    ) -> None:
        self._reference = min(reference, _NO_CHANNEL)
        self._reports = _NO_CHANNEL if reports is None else min(reports, _NO_CHANNEL)
        self._channels = channels
        self._is_channel = _channel_table(channels)
        self._packet_filter = packet_filter or TrackPacketFilter(None, clock_rate)
        self._plain_type = self._marked_type = -1
        """Second byte of the track's packets, without and with the marker bit."""
        self._activity_meter = activity_meter
        clock_rate = min(clock_rate, _MAX_CLOCK_RATE)
        self._limit = self._piece_limit = int(clock_rate * max_piece_s)
        """`max_piece_s` in ticks. `_limit` tells frames apart, and `limit_pieces` leaves it."""
        self._jump = clock_rate * _JUMP_S
        self._back = _MASK - self._jump
        self._gop_frames = self._gop_ts = 0
        """Frames since the last piece with a key frame, and the timestamp at its end."""
        is_jpeg = isinstance(activity_meter, JpegKeyFrames)
        self._key_spacing = int(clock_rate * KEY_SPACING_S) if is_jpeg else 0
        """Least media time between marked key frames, where each picture is one."""
        self._last_key: int | None = None
        self._tail = b""
        self._expected = -1
        self._last_ts = -1
        self._extended = 0
        self._last_type = 0
        """Second byte of the last packet; with the marker bit it ended its access unit."""
        self._slice_search = _SLICE_SEEN
        self._au_bytes = 0
        self._flags = 0
        self.messages: list[bytes] = []
        """RTSP messages between the packets; the caller empties the list."""
        self.bye_received = False
        """The camera ended the reference track (RTCP BYE)."""
        self.rtcp = b""
        """The last RTCP packet of the reference track; the caller empties it."""
        self.skipped = 0
        """Number of skipped garbage bytes."""
        self.steps_left = UNLIMITED_STEPS
        """Remaining budget for garbage and odd packets; `feed` raises `EndlessGarbage` below 0."""

    def limit_pieces(self, max_piece_s: float) -> None:
        """Change the maximum media time of the next pieces."""
        self._piece_limit = int(self._jump // _JUMP_S * max_piece_s)

    def feed(self, chunk: bytes) -> list[ScannedPiece]:
        """Return the pieces that end in `chunk`; an incomplete packet waits for the next call."""
        data = self._tail + chunk if self._tail else chunk
        size = len(data)
        pos = 0
        pieces: list[ScannedPiece] = []
        while True:
            scan = self._scan_piece(data, pos, size, pieces)
            pos, stop = scan.pos, scan.stop
            if stop == _NEED_MORE:
                break
            self._spend(1)
            if stop == _OTHER:
                before = pos
                pos = self._resync(data, pos)
                if pos == before:
                    break
        self._tail = data[pos:] if pos < size else b""
        # A single RTCP BYE is too short for the loop, and nothing follows it.
        is_short = _FRAME_SIZE < size - pos < _HEAD_SIZE
        if is_short and data[pos] == _DOLLAR and data[pos + 1] == self._reports:
            self.bye_received = self.bye_received or has_rtcp_bye(self._tail[_FRAME_SIZE:])
        return pieces

    def _spend(self, steps: int) -> None:
        self.steps_left -= steps
        if self.steps_left < 0:
            self._tail = b""
            raise EndlessGarbage

    def finish(self) -> list[ScannedPiece]:
        """Return the pieces of the complete packets that wait at the end of the stream."""
        pieces = []
        if garbage := garbage_before_last_frame(self._tail, self._channels):
            self.skipped += garbage
            self._flags |= _DAMAGED
            self._tail = self._tail[garbage:]
            pieces = self.feed(b"")
        return pieces + self._finish_short_packets()

    def _finish_short_packets(self) -> list[ScannedPiece]:
        """Return the last packets as a piece, if they were too short for the loop (RTCP BYE)."""
        data, self._tail = self._tail, b""
        pos = packets = 0
        while pos + _FRAME_SIZE <= len(data) and self._is_frame_start(data, pos):
            end = _frame_end(data, pos)
            if end > len(data):
                break
            pos, packets = end, packets + 1
        if not packets:
            return []
        flags = _FLAG_VALUES[self._flags]
        return [ScannedPiece(data[:pos], False, 0, 0, -1, 0, flags, packets, 0, *NO_COMPLEXITY)]

    def _is_frame_start(self, data: bytes, pos: int) -> bool:
        """Whether an interleaved frame on one of the session's channels begins at `pos`."""
        return data[pos] == _DOLLAR and self._is_channel[data[pos + 1]] != 0

    def _scan_piece(self, data: bytes, pos: int, size: int, pieces: list[ScannedPiece]) -> _Scan:
        """Scan one piece of `data[pos:size]` and add it to `pieces`; the result tells its end."""
        scan = _Scan(data, pos)
        scan.expected, scan.last_ts, scan.last_type = self._expected, self._last_ts, self._last_type
        scan.slice_search, scan.au_bytes = self._slice_search, self._au_bytes
        scan.flags = self._flags
        scan.stop = self._scan_packets(scan, size)
        if scan.loss_at == scan.pos:  # the loss is at the start of the next piece
            scan.flags = scan.flags_before_loss
        if scan.stop == _NEED_MORE and self._awaits_key_frame(scan):
            if self._activity_meter is not None and self._activity_meter.sampled:
                self._activity_meter.take()
            return self._scan_piece(data, pos, scan.au_start, pieces)  # without the parameter sets
        if scan.pos > pos:
            pieces.append(self._end_piece(scan))
            scan.flags = 0
        self._expected, self._last_ts, self._last_type = scan.expected, scan.last_ts, scan.last_type
        self._slice_search, self._au_bytes = scan.slice_search, scan.au_size()
        self._flags = scan.flags
        return scan

    def _scan_packets(self, scan: _Scan, size: int) -> int:
        """Add whole packets to the piece; returns why it ends."""
        data, pos = scan.data, scan.pos
        while pos + _HEAD_SIZE <= size:
            if not self._is_frame_start(data, pos) or data[pos + 4] & 0xC0 != 0x80:
                return _OTHER
            end = _frame_end(data, pos)
            if end > size:
                break
            if data[pos + 1] == self._reference:
                b1, seq, ts = data[pos + 5], data[pos + 6] << 8 | data[pos + 7], _rtp_ts(data, pos)
                if (
                    ts == scan.au_ts
                    and seq == scan.expected
                    and scan.last_type != self._marked_type
                    and not scan.slice_search
                ):  # most packets just continue their frame
                    scan.last_type, scan.expected = b1, seq + 1
                elif not self._follow_track(scan, end, b1, seq, ts):
                    return _FULL
            elif data[pos + 1] == self._reports:
                self._read_report(data, pos + _FRAME_SIZE, end)
            scan.packets += 1
            scan.pos = pos = end
        return _NEED_MORE

    def _follow_track(self, scan: _Scan, end: int, b1: int, seq: int, ts: int) -> bool:
        """Follow a packet on the reference track's channel; False if it begins the next piece."""
        if seq != scan.expected & 0xFFFF:
            if not self._belongs(scan.data, scan.pos, end, scan.expected, scan.last_ts):
                return True
            if scan.expected >= 0:
                scan.loss_at, scan.flags_before_loss = scan.pos, scan.flags
                scan.flags |= _LOST
        # The first condition is also true for the first packet of each piece.
        if ts != scan.au_ts or scan.last_type == self._marked_type:
            is_own_type = b1 in (self._plain_type, self._marked_type)
            if not is_own_type and not self._belongs(
                scan.data, scan.pos, end, scan.expected, scan.last_ts
            ):
                if b1 not in RTCP:  # Geovision numbers RTCP like video (quirk 25)
                    scan.expected = seq + 1
                return True
            if (ts != scan.last_ts and not scan.slice_search) or self._is_new_frame(scan, ts):
                if not self._begin_frame(scan, ts):
                    return False
            elif ts != scan.last_ts:  # parameter sets had the timestamp of the previous frame
                scan.last_ts = ts
                if scan.is_in_key_frame():
                    scan.key_ts = ts
            if scan.first_ts < 0:
                scan.first_ts = ts
            scan.au_ts = ts
        scan.last_type, scan.expected = b1, seq + 1
        if scan.slice_search and self._activity_meter is not None:
            self._find_slice(scan, self._activity_meter, end, ts)
        return True

    def _is_new_frame(self, scan: _Scan, ts: int) -> bool:
        """Whether a packet begins an access unit, if its timestamp does not prove that."""
        if ts == scan.last_ts and scan.last_type != self._marked_type:
            return False
        step = ts - scan.last_ts
        return self._is_new(scan.data, scan.pos, scan.slice_search, scan.au_size(), step)

    def _begin_frame(self, scan: _Scan, ts: int) -> bool:
        """Begin an access unit; False if it belongs to the next piece."""
        if scan.first_ts >= 0 and self._piece_limit < (ts - scan.first_ts) & _MASK < _HALF:
            return False
        if scan.last_ts >= 0 and self._jump < (ts - scan.last_ts) & _MASK < self._back:
            if scan.pos > scan.start:
                return False
            scan.flags |= _DISCONTINUITY
        scan.frames += 1
        meter = self._activity_meter
        if meter is not None:
            if meter.pending:
                meter.add_frame_size(scan.au_size())
            scan.slice_search = _SLICE_EXPECTED
        scan.au_start, scan.au_bytes, scan.last_ts = scan.pos, 0, ts
        return True

    def _find_slice(self, scan: _Scan, meter: ActivityMeter, end: int, ts: int) -> None:
        """Look for the first slice of the access unit in a packet."""
        data, pos = scan.data, scan.pos
        # The RTP header has 12 bytes, unless it has contributing sources or an extension.
        b0 = data[pos + _FRAME_SIZE]
        at = pos + (_HEAD_SIZE if b0 == 0x80 else _header_end(data, pos, b0))
        skippable = meter.skippable
        header = skippable.header
        if at + header < end:
            kind = data[at]
            if meter.skip and (
                kind in skippable.slices
                or (kind in skippable.fragments and data[at + header] in skippable.parts)
            ):
                meter.skip -= 1  # a frame that is not sampled
                scan.slice_search = _SLICE_SEEN
                return
            if kind in skippable.silent:
                return
        result = meter.classify(data, at, end)
        if result == UNDECIDED:
            return
        if result != OTHER and scan.slice_search == _SLICE_EXPECTED and scan.key_offset < 0:
            scan.key_offset, scan.key_ts = scan.au_start - scan.start, ts
            scan.flags |= _KEY
        scan.slice_search = _KEY_EXPECTED if result == BEGIN else _SLICE_SEEN

    def _awaits_key_frame(self, scan: _Scan) -> bool:
        """Whether the piece ends with parameter sets that have the previous frame's timestamp."""
        return (
            scan.slice_search == _KEY_EXPECTED
            and scan.is_in_key_frame()
            and scan.pos - scan.au_start < _SETS_BYTES
            and scan.last_ts == self._newest(scan.data, scan.start, scan.au_start, self._last_ts)
        )

    def _end_piece(self, scan: _Scan) -> ScannedPiece:
        """Make the piece, with extended timestamps."""
        before, meter = self._last_ts, self._activity_meter
        first = newest = key = 0
        if scan.first_ts >= 0:
            first = scan.first_ts
            if before >= 0:
                first = self._extended + signed_step(before, scan.first_ts)
            newest = first + signed_step(scan.first_ts, scan.last_ts)
            self._gop_frames += scan.frames
            if scan.key_offset >= 0:
                key = first + signed_step(scan.first_ts, scan.key_ts)
                if not self._end_gop(key, newest, before):
                    scan.key_offset, key, scan.flags = -1, 0, scan.flags & ~_KEY
            self._extended = newest
        activity = meter.take() if meter is not None and meter.sampled else NO_COMPLEXITY
        complexity, sampled, onset = activity
        return tuple.__new__(
            ScannedPiece,
            (
                scan.data[scan.start : scan.pos],
                scan.first_ts >= 0,
                first,
                newest,
                scan.key_offset,
                key,
                _FLAG_VALUES[scan.flags],
                scan.packets,
                scan.frames,
                complexity,
                sampled,
                onset,
            ),
        )

    def _read_report(self, data: bytes, pos: int, end: int) -> None:
        """Keep an RTCP packet of the reference track, and note if it ends the track (BYE)."""
        self._spend(1)
        self.rtcp = data[pos:end]
        if _BYE in self.rtcp and has_rtcp_bye(self.rtcp):  # most reports need no parsing
            self.bye_received = True

    def _end_gop(self, key: int, newest: int, before: int) -> bool:
        """Note a piece with a key frame; returns whether to mark the key frame."""
        self._limit_reversal(newest, is_first=before < 0)
        return not self._key_spacing or self._is_key_due(key, newest)

    def _limit_reversal(self, newest: int, *, is_first: bool) -> None:
        """Set how far B-frames may step back in time, from the last GOP's frame rate (quirk 21).

        A larger step back counts as a jump of the camera's clock.
        """
        if not is_first and newest > self._gop_ts and self._gop_frames:
            reordered = _MAX_REORDERED * (newest - self._gop_ts) // self._gop_frames
            self._back = _MASK - min(self._jump, max(self._limit, reordered))
        self._gop_frames, self._gop_ts = 0, newest

    def _is_key_due(self, key: int, newest: int) -> bool:
        """Whether to mark the key frame of a piece that ends at `newest`."""
        if self._last_key is not None and 0 <= newest - self._last_key < self._key_spacing:
            return False
        self._last_key = key
        return True

    def _newest(self, data: bytes, pos: int, end: int, newest: int) -> int:
        """The timestamp of the track's last packet before `end`."""
        while pos < end:
            is_own_type = data[pos + 5] in (self._plain_type, self._marked_type)
            if data[pos + 1] == self._reference and is_own_type:
                newest = _rtp_ts(data, pos)
            pos = _frame_end(data, pos)
        return newest

    def _is_new(self, data: bytes, pos: int, slice_search: int, size: int, step: int) -> bool:
        """Whether a packet begins an access unit; markers and timestamps may be wrong (quirk 28).

        Args:
            data: contains the packet.
            pos: offset of the packet.
            slice_search: whether the first slice of the current access unit is still expected.
            size: bytes of the current access unit so far.
            step: timestamp difference to the previous packet.
        """
        if slice_search:
            # Some cameras put a marker on parameter sets, or give them the previous frame's
            # timestamp.
            return size >= _SETS_BYTES or step & _MASK > 4 * self._limit
        if step or self._activity_meter is None:
            return True
        payload_at = pos + _header_end(data, pos, data[pos + 4])
        # some cameras put a marker on each slice
        return not self._activity_meter.continues(data[payload_at : payload_at + 6])

    def _belongs(self, data: bytes, pos: int, end: int, expected: int, newest: int) -> bool:
        """Whether a packet on the reference track's channel is the track's; called if in doubt."""
        self._spend(1)
        if end - pos < _HEAD_SIZE:
            return False
        seq, ts, ssrc = _SEQ_TS_SSRC(data, pos + 6)
        payload_at = pos + _header_end(data, pos, data[pos + 4])
        own = self._packet_filter
        found = own.belongs(
            data[pos + 5], seq, ts, ssrc, data[payload_at:end], expected=expected, newest=newest
        )
        self._plain_type, self._marked_type = own.payload_type, own.payload_type | _MARKER
        return found

    def _resync(self, data: bytes, pos: int) -> int:
        """Skip data that is no packet of this session; returns `pos` if more bytes are needed."""
        found = resync(data, pos, self._channels, max_steps=self.steps_left)
        self._spend(found.steps)
        if found.message is not None:
            self.messages.append(found.message)
        if found.skipped:
            self.skipped += found.skipped
            self._flags |= _DAMAGED
        return found.pos


@lru_cache(maxsize=64)  # most sessions have the same channels, and share the table
def _channel_table(channels: frozenset[int]) -> bytes:
    """For each value of a byte, 1 if it is one of the channels, and otherwise 0."""
    return bytes(byte in channels for byte in range(256))


def _frame_end(data: bytes, pos: int) -> int:
    """Position after the interleaved frame whose `$` is at `pos`."""
    return pos + _FRAME_SIZE + (data[pos + 2] << 8 | data[pos + 3])


def _rtp_ts(data: bytes, pos: int) -> int:
    """The RTP timestamp in the interleaved frame whose `$` is at `pos`."""
    high = data[pos + 8] << 8 | data[pos + 9]
    return high << 16 | data[pos + 10] << 8 | data[pos + 11]


def _header_end(data: bytes, pos: int, b0: int) -> int:
    """Offset of the RTP payload from the `$` at `pos` (RFC 3550 sections 5.1 and 5.3.1)."""
    end = 16 + 4 * (b0 & 15)
    if b0 & 0x10 and pos + end + 4 <= len(data):
        end += 4 + 4 * int.from_bytes(data[pos + end + 2 : pos + end + 4], "big")
    return end


def activity_meter_for(track: Track) -> ActivityMeter | None:
    """Create the activity meter of a track; None for codecs whose key frames are unknown.

    It already knows the parameter sets of the SDP, as some cameras send them nowhere else.
    """
    meter: ActivityMeter
    if track.codec == "h264":
        meter, sets = H264ActivityMeter(), sprop_parameter_sets(track.fmtp)
    elif track.codec == "h265" and has_decoding_order_numbers(track.fmtp):
        return NumberedH265ActivityMeter(h265_parameter_sets(track.fmtp))
    elif track.codec == "h265":
        meter, sets = H265ActivityMeter(), h265_parameter_sets(track.fmtp)
    elif track.codec == "mp4v-es":
        meter, sets = Mpeg4ActivityMeter(), mpeg4_parameter_sets(track.fmtp)
    else:
        return JpegKeyFrames() if track.codec == "jpeg" else None
    for nal in sets:
        meter.classify(nal, 0, len(nal))
    return meter
