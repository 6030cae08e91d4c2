"""Cuts the data of one read into pieces, by packet headers only.

It reads the framing (RFC 2326 section 10.12), RTP headers (RFC 3550 section 5.1), and starts of
access units. It recognises key frames with the codec's activity meter, which also samples the
quantiser of some other frames. `rtsp.resync` handles everything else: RTSP messages, garbage,
unknown channels. Packets on the video's channel that do not belong to it (`rtsp.TrackPacketFilter`)
are stored but not counted.

`_packet_loop.c` is the same loop in C, used where it is built. The loop here is its reference.
"""

import struct
from collections.abc import Callable
from dataclasses import dataclass
from functools import lru_cache, partial
from typing import NamedTuple

from kilocam.cameras.ingest.activity.frame_complexity import (
    BEGIN,
    NO_COMPLEXITY,
    NO_SKIPPABLE_PACKETS,
    OTHER,
    UNDECIDED,
    ActivityMeter,
    ComplexitySampler,
    SkippablePackets,
)
from kilocam.cameras.ingest.activity.h264 import H264ActivityMeter
from kilocam.cameras.ingest.activity.h265 import H265ActivityMeter, NumberedH265ActivityMeter
from kilocam.cameras.ingest.activity.jpeg import KEY_SPACING_S, JpegKeyFrames
from kilocam.cameras.ingest.activity.mpeg4 import Mpeg4ActivityMeter
from kilocam.cameras.ingest.compiled_loop import choose_loop, compiled_packet_loop
from kilocam.cameras.ingest.errors import EndlessGarbage
from kilocam.core import PieceFlag, Track
from kilocam.core.compiled import shared_with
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
"""Maximum media time of a piece, unless it is changed."""
_HEAD = struct.Struct(">HHBBHI").unpack_from
"""`$` with channel, length, and RTP up to the timestamp. Fewer values are faster to unpack."""
_REST = struct.Struct(">HII").unpack_from
_HEAD_SIZE = 16
_FRAME_SIZE = 4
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
"""A camera may state any number. All higher ones have the same effect on timestamps of 32 bits."""
_DOLLAR = 0x2400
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


@dataclass(slots=True)
class _Scan:
    """A piece while it is scanned. The scanner takes over its first six values at its end."""

    expected: int
    last_ts: int
    last_type: int
    slice_search: int
    au_bytes: int
    """Bytes of the current access unit in earlier pieces."""
    flags: int
    data: bytes
    start: int
    pos: int
    au_start: int
    packets: int = 0
    frames: int = 0
    au_ts: int = -1
    first_ts: int = -1
    key_ts: int = -1
    key_offset: int = -1
    loss_at: int = -1
    flags_before_loss: int = 0

    def au_size(self) -> int:
        """Bytes of the current access unit so far."""
        return self.au_bytes + self.pos - self.au_start

    def is_in_key_frame(self) -> bool:
        """Whether the current access unit is the piece's first key frame."""
        return self.key_offset == self.au_start - self.start


@shared_with(compiled_packet_loop())
class ScannerState:
    """The numbers of a `PieceScanner` that its loop uses."""

    __slots__ = (
        "_au_bytes", "_back", "_expected", "_extended", "_flags", "_gop_frames", "_jump",
        "_last_ts", "_last_type", "_limit", "_marked_type", "_piece_limit", "_plain_type",
        "_reference", "_reports", "_slice_search",
    )  # fmt: skip


class PieceScanner(ScannerState):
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
        "_activity_meter", "_bye_prefix", "_channels", "_frame_starts", "_gop_ts", "_key_spacing",
        "_last_key", "_packet_filter", "_scan", "_tail", "bye_received", "messages", "rtcp",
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
        self._reference = _DOLLAR | reference
        self._reports = -1 if reports is None else _DOLLAR | reports
        self._bye_prefix = self._reports.to_bytes(2, "big", signed=True)
        self._channels = channels
        self._frame_starts = frozenset(_DOLLAR | channel for channel in channels)
        self._packet_filter = packet_filter or TrackPacketFilter(None, clock_rate)
        self._plain_type = self._marked_type = -1
        """Second byte of the track's packets, without and with the marker bit."""
        self._activity_meter = activity_meter
        clock_rate = min(clock_rate, _MAX_CLOCK_RATE)
        self._limit = self._piece_limit = int(clock_rate * max_piece_s)
        """The first one is for telling frames apart, and stays if the second one is changed."""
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
        """Work for unusual data, after which `feed` raises `EndlessGarbage`; the caller sets it."""
        self._scan = self._choose_scan(reference)

    def _choose_scan(self, reference: int) -> Callable[..., tuple[int, int]]:
        """The function `_piece`, or its compiled version if that can handle the session."""
        scan_piece, meter = choose_loop().scan_piece, self._activity_meter
        if (
            scan_piece is None
            or not isinstance(meter, ComplexitySampler | None)
            # A camera may state any numbers, but those of C are limited.
            or not all(0 <= ticks <= _MASK for ticks in (self._limit, self._jump))
            or not all(0 <= channel <= 0xFF for channel in self._channels)
            or reference not in self._channels
        ):
            return PieceScanner._piece
        skippable = meter.skippable if meter is not None else NO_SKIPPABLE_PACKETS
        return _bind_loop(scan_piece, self._channels, skippable)

    def limit_pieces(self, max_piece_s: float) -> None:
        """Change the maximum media time of the next pieces."""
        self._piece_limit = int(self._jump // _JUMP_S * max_piece_s)

    def feed(self, chunk: bytes) -> list[ScannedPiece]:
        """Return the pieces that end in `chunk`; an incomplete packet waits for the next call."""
        data = self._tail + chunk if self._tail else chunk
        size = len(data)
        pos = 0
        pieces: list[ScannedPiece] = []
        scan = self._scan
        while True:
            pos, stop = scan(self, data, pos, size, pieces)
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
        if _FRAME_SIZE < len(self._tail) < _HEAD_SIZE and self._tail.startswith(self._bye_prefix):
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
        while pos + 4 <= len(data) and data[pos] << 8 | data[pos + 1] in self._frame_starts:
            end = pos + 4 + (data[pos + 2] << 8 | data[pos + 3])
            if end > len(data):
                break
            pos, packets = end, packets + 1
        if not packets:
            return []
        flags = _FLAG_VALUES[self._flags]
        return [ScannedPiece(data[:pos], False, 0, 0, -1, 0, flags, packets, 0, *NO_COMPLEXITY)]

    def _piece(
        self, data: bytes, pos: int, size: int, pieces: list[ScannedPiece]
    ) -> tuple[int, int]:
        """Scan one piece from `pos` and add it to `pieces`; return its end and why it ended."""
        scan = _Scan(
            self._expected,
            self._last_ts,
            self._last_type,
            self._slice_search,
            self._au_bytes,
            self._flags,
            data,
            pos,
            pos,
            pos,
        )
        stop = self._scan_packets(scan, size)
        if scan.loss_at == scan.pos:  # the loss is at the start of the next piece
            scan.flags = scan.flags_before_loss
        if stop == _NEED_MORE and self._awaits_key_frame(scan):
            if self._activity_meter is not None and self._activity_meter.sampled:
                self._activity_meter.take()
            if scan.au_start == pos:
                return pos, stop
            return self._piece(data, pos, scan.au_start, pieces)  # without the parameter sets
        if scan.pos > pos:
            pieces.append(self._end_piece(scan))
            scan.flags = 0
        self._expected, self._last_ts, self._last_type = scan.expected, scan.last_ts, scan.last_type
        self._slice_search, self._au_bytes = scan.slice_search, scan.au_size()
        self._flags = scan.flags
        return scan.pos, stop

    def _scan_packets(self, scan: _Scan, size: int) -> int:
        """Add packets to the piece; returns why it ends."""
        data, pos, reference = scan.data, scan.pos, self._reference
        while pos + _HEAD_SIZE <= size:
            start_of_frame, length, b0, b1, seq, ts = _HEAD(data, pos)
            if start_of_frame not in self._frame_starts or b0 & 0xC0 != 0x80:
                return _OTHER
            end = pos + _FRAME_SIZE + length
            if end > size:
                break
            if start_of_frame != reference:
                if start_of_frame == self._reports:
                    self._read_report(data, pos + _FRAME_SIZE, end)
            elif (
                ts == scan.au_ts
                and seq == scan.expected
                and scan.last_type != self._marked_type
                and not scan.slice_search
            ):  # most packets just continue their frame
                scan.last_type, scan.expected = b1, seq + 1
            elif not self._follow_track(scan, end, b1, seq, ts):
                return _FULL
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
        if at + skippable.header < end:
            kind = data[at]
            if meter.skip and (
                kind in skippable.slices
                or (kind in skippable.fragments and data[at + skippable.header] in skippable.parts)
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
                *activity,
            ),
        )

    def _read_report(self, data: bytes, pos: int, end: int) -> bool:
        """Keep an RTCP packet of the reference track; returns whether the track has ended."""
        self._spend(1)
        self.rtcp = data[pos:end]
        if _BYE in self.rtcp and has_rtcp_bye(self.rtcp):  # most reports need no parsing
            self.bye_received = True
        return self.bye_received

    def _end_gop(self, key: int, newest: int, before: int) -> bool:
        """Note a piece with a key frame; returns whether to mark the key frame."""
        self._limit_reversal(newest, is_first=before < 0)
        return not self._key_spacing or self._is_key_due(key, newest)

    def _limit_reversal(self, newest: int, *, is_first: bool) -> None:
        """Take the longest step back that is no jump from the last GOP's frame rate (quirk 21)."""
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
            start_of_frame, length, _, b1, _, ts = _HEAD(data, pos)
            if start_of_frame == self._reference and b1 in (self._plain_type, self._marked_type):
                newest = ts
            pos += 4 + length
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
        seq, ts, ssrc = _REST(data, pos + 6)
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


@lru_cache(maxsize=64)
def _bind_loop(
    scan_piece: Callable[..., tuple[int, int]],
    channels: frozenset[int],
    skippable: SkippablePackets,
) -> Callable[..., tuple[int, int]]:
    """The compiled loop with its first arguments; similar sessions share it."""
    kinds = _byte_kinds(channels, skippable)
    return partial(scan_piece, ScannedPiece, _FLAG_VALUES, kinds, skippable.header)


def _byte_kinds(channels: frozenset[int], skippable: SkippablePackets) -> bytes:
    """For each value of a byte, the sets that contain it, as the bits `IS_...` of the C source."""
    sets = (channels, skippable.slices, skippable.fragments, skippable.parts, skippable.silent)
    return bytes(
        sum(1 << bit for bit, values in enumerate(sets) if byte in values) for byte in range(256)
    )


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
